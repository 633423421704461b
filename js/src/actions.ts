// Turns the arguments of typed methods into the text of actions. docs/actions.md describes the actions.
import {
  FLAG,
  MILLIS,
  OBJECT,
  SCALAR,
  TEXT,
  check,
  checkName,
  checkOptions,
  integer,
  readConfigs,
  type Check,
} from './arguments.js';
import { ACTIONS, API_NAMES, ERROR_NAMES, type Actions } from './generated/actions.js';
import type { RuleOptions } from './types.js';

const NUMBER: Check = ['a number', (value) => Number.isFinite(value)];
const KINDS: Readonly<Record<string, Check>> = {
  text: TEXT,
  number: NUMBER,
  boolean: FLAG,
  duration: MILLIS,
  map: OBJECT,
  count: ['a whole number of at least 1, or Infinity', (value) => value === Infinity || integer(1)[1](value)],
  'text list': ['an array of strings', (value) => Array.isArray(value) && value.every(TEXT[1])],
  'number list': ['an array of numbers', (value) => Array.isArray(value) && value.every(NUMBER[1])],
};
const PROBABILITY: Check = [
  'a number from 0.01 to 1',
  (value) => typeof value === 'number' && value >= 0.01 && value <= 1,
];

export function actionMethods(execute: (action: string) => Promise<void>): Actions {
  const method =
    (name: string) =>
    async (fields: object = {}) =>
      execute(actionText(name, fields));
  return Object.fromEntries(Object.keys(ACTIONS).map((name) => [name, method(name)])) as unknown as Actions;
}

/** Rules have the names of kafkajs for their filters. */
export function ruleText(method: keyof Actions, options: RuleOptions, name: string): string {
  const { client, node, chance, name: _, ...same } = checksOf(method);
  const { clientId, broker, probability, ...fields } = checkOptions(options, {
    ...same,
    clientId: client,
    broker: node,
    probability: PROBABILITY,
  } as never);
  const percent = probability === undefined ? undefined : `${Math.round(probability * 100)}%`;
  return actionText(method, { ...fields, client: clientId, node: broker, chance: percent, name });
}

export function actionText(method: string, fields: object): string {
  const given = Object.entries(checkOptions(fields, checksOf(method))).filter(([, value]) => value !== undefined);
  const words = given.flatMap(([name, value]) => {
    const kind = ACTIONS[method]![name]!;
    if (kind === 'map') {
      return Object.entries(readConfigs(value)).map(([key, text]) => `${quote(`${name}.${key}`)}=${quote(text)}`);
    }
    return Array.isArray(value) && value.length === 0
      ? []
      : [`${kebabCase(name)}=${quote(valueText(name, kind, value))}`];
  });
  return [kebabCase(method), ...words].join(' ');
}

function checksOf(method: string): Record<string, Check> {
  return Object.fromEntries(Object.entries(ACTIONS[method]!).map(([name, kind]) => [name, KINDS[kind] ?? SCALAR]));
}

function valueText(name: string, kind: string, value: unknown): string {
  if (kind === 'api') checkName('API', value, API_NAMES);
  if (kind === 'error') checkName('error', value, ERROR_NAMES);
  if (kind === 'duration' || (kind === 'interval' && value !== 'off')) {
    return `${Math.round(check(name, value as number, MILLIS) * 1_000)}us`;
  }
  if (kind === 'node or client' && typeof value === 'string') return `client:${value}`;
  return value === Infinity ? 'forever' : String(value);
}

export function quote(text: string): string {
  return `"${text.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n').replaceAll('\r', '\\r')}"`;
}

function kebabCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}
