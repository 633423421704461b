// Turns the arguments of typed methods into the text of actions. docs/reference/actions.md describes the actions.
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

const NUMBER: Check = { expected: 'a number', isValid: (value) => Number.isFinite(value) };
const KINDS: Readonly<Record<string, Check>> = {
  text: TEXT,
  number: NUMBER,
  boolean: FLAG,
  duration: MILLIS,
  map: OBJECT,
  count: {
    expected: 'a whole number of at least 1, or Infinity',
    isValid: (value) => value === Infinity || integer(1).isValid(value),
  },
  'text list': {
    expected: 'an array of strings',
    isValid: (value) => Array.isArray(value) && value.every(TEXT.isValid),
  },
  'number list': {
    expected: 'an array of numbers',
    isValid: (value) => Array.isArray(value) && value.every(NUMBER.isValid),
  },
};
const PROBABILITY: Check = {
  expected: 'a number from 0.01 to 1',
  isValid: (value) => typeof value === 'number' && value >= 0.01 && value <= 1,
};

export function actionMethods(execute: (action: string) => Promise<void>): Actions {
  const methods: Record<string, unknown> = {};
  for (const name of Object.keys(ACTIONS)) {
    methods[name] = async (fields: object = {}) => execute(actionText(name, fields));
  }
  return methods as unknown as Actions;
}

/** The action that adds a rule. `clientId`, `broker` and `probability` become `client`, `node` and `chance`. */
export function ruleText(method: keyof Actions, options: RuleOptions, name: string): string {
  const { client, node, chance, name: _, ...otherChecks } = checksOf(method);
  const kafkaChecks = client && { clientId: client, broker: node };
  const checks = { ...otherChecks, ...kafkaChecks, probability: PROBABILITY };
  const { clientId, broker, probability, ...fields } = checkOptions(options, checks as never);
  const percent = probability === undefined ? undefined : `${Math.round(probability * 100)}%`;
  const kafkaFields = client && { client: clientId, node: broker };
  return actionText(method, { ...fields, ...kafkaFields, chance: percent, name });
}

export function actionText(method: string, fields: object): string {
  checkOptions(fields, checksOf(method));
  const words = [kebabCase(method)];
  for (const [name, value] of Object.entries(fields)) {
    const isEmptyList = Array.isArray(value) && value.length === 0;
    if (value === undefined || isEmptyList) continue;
    const kind = ACTIONS[method]![name]!;
    if (kind === 'map') words.push(...mapEntryWords(name, value));
    else words.push(`${kebabCase(name)}=${quote(valueText(name, kind, value))}`);
  }
  return words.join(' ');
}

function mapEntryWords(name: string, map: object): string[] {
  return Object.entries(readConfigs(map)).map(([key, value]) => {
    const field = quote(`${name}.${key}`);
    return `${field}=${quote(value)}`;
  });
}

function checksOf(method: string): Record<string, Check> {
  const fields = Object.entries(ACTIONS[method]!);
  return Object.fromEntries(fields.map(([name, kind]) => [name, KINDS[kind] ?? SCALAR]));
}

function valueText(name: string, kind: string, value: unknown): string {
  if (kind === 'api') checkName('API', value, API_NAMES);
  if (kind === 'error') checkName('error', value, ERROR_NAMES);
  const isDuration = kind === 'duration' || (kind === 'interval' && value !== 'off');
  if (isDuration) {
    const millis = check(name, value as number, MILLIS);
    return `${Math.round(millis * 1_000)}us`;
  }
  if (kind === 'node or client' && typeof value === 'string') return `client:${value}`;
  return value === Infinity ? 'forever' : String(value);
}

export function quote(text: string): string {
  const escaped = text.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n').replaceAll('\r', '\\r');
  return `"${escaped}"`;
}

function kebabCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}
