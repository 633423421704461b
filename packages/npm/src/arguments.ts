// Checks the arguments of our own API, so that no value of a wrong type reaches the wasm core.
import { InvalidOptionError } from './errors.js';

export interface Check {
  /** Describes the valid values in an error message. */
  readonly expected: string;
  isValid(value: unknown): boolean;
}

export const MIN_INT = -(2 ** 31);
const MAX_INT = 2 ** 31 - 1;
const MAX_LISTED_NAMES = 20;
const MAX_QUOTED_LENGTH = 80;
const MAX_COMPARED_LENGTH = 200;
const MIN_SIMILARITY = 0.4;

export const TEXT: Check = { expected: 'a string', isValid: (value) => typeof value === 'string' };
export const NAME: Check = {
  expected: 'a string of 1 to 10,000 characters',
  isValid: (value) => typeof value === 'string' && value.length >= 1 && value.length <= 10_000,
};
export const NAMES: Check = {
  expected: 'an array of names',
  isValid: (value) => Array.isArray(value) && value.every(NAME.isValid),
};
export const FLAG: Check = { expected: 'true or false', isValid: (value) => typeof value === 'boolean' };
export const FUNCTION: Check = { expected: 'a function', isValid: (value) => typeof value === 'function' };
export const OBJECT: Check = {
  expected: 'an object',
  isValid: (value) => typeof value === 'object' && value !== null && !Array.isArray(value),
};
export const SCALAR: Check = {
  expected: 'a string, a number or a boolean',
  isValid: (value) => ['string', 'number', 'boolean'].includes(typeof value),
};
export const MILLIS: Check = {
  expected: `a number of milliseconds from 0 to ${MAX_INT}`,
  isValid: (value) => typeof value === 'number' && value >= 0 && value < 2 ** 31,
};

export function integer(min: number, max = MAX_INT): Check {
  const expected = `a whole number from ${min} to ${max}`;
  const isInRange = (value: number): boolean => value >= min && value <= max;
  return { expected, isValid: (value) => Number.isInteger(value) && isInRange(value as number) };
}

export function oneOf(...choices: readonly string[]): Check {
  return { expected: choices.map(format).join(' or '), isValid: (value) => choices.includes(value as string) };
}

export function check<T>(what: string, value: T, { expected, isValid }: Check): T {
  if (isValid(value)) return value;
  throw new InvalidOptionError(`${what} must be ${expected}, not ${format(value)}`);
}

/** Throws if an option is unknown or invalid. No option is required. */
export function checkOptions<T extends object>(options: T, checks: { readonly [Name in keyof T]-?: Check }): T {
  check('the argument with the options', options, OBJECT);
  for (const [name, value] of Object.entries(options)) {
    checkName('option', name, Object.keys(checks));
    if (value !== undefined) check(name, value, checks[name as keyof T]);
  }
  return options;
}

/** Returns the values of an object as strings. */
export function readConfigs(configs: object): Record<string, string> {
  const entries = Object.entries(configs).map(([name, value]) => [name, String(check(name, value, SCALAR))]);
  return Object.fromEntries(entries);
}

/** Throws unless `name` is in `names`. The error suggests a similar name if there is one. */
export function checkName(what: string, name: unknown, names: readonly string[]): void {
  const text = check(`the name of the ${what}`, name, TEXT) as string;
  if (names.includes(text)) return;
  let message = `there is no ${what} ${format(text)}`;
  if (names.length === 0) message += '; there are none';
  else if (names.length <= MAX_LISTED_NAMES) message += `; the ${what}s are ${names.join(', ')}`;
  const similar = findSimilar(text, names);
  if (similar) message += `. Did you mean '${similar}'?`;
  throw new InvalidOptionError(message);
}

export function format(value: unknown): string {
  if (typeof value === 'string') {
    return value.length > MAX_QUOTED_LENGTH ? `'${value.slice(0, MAX_QUOTED_LENGTH)}…'` : `'${value}'`;
  }
  if (typeof value === 'function') return 'a function';
  if (Array.isArray(value)) return 'an array';
  return OBJECT.isValid(value) ? 'an object' : String(value);
}

function findSimilar(wanted: string, names: readonly string[]): string | undefined {
  const bigrams = bigramsOf(wanted);
  const candidates = names.map((name) => ({ name, score: diceCoefficient(bigrams, bigramsOf(name)) }));
  const [best] = candidates.sort((one, other) => other.score - one.score);
  return best && best.score >= MIN_SIMILARITY ? best.name : undefined;
}

/** The pairs of neighbouring letters. */
function bigramsOf(name: string): Set<string> {
  const text = name.slice(0, MAX_COMPARED_LENGTH).toLowerCase();
  const bigrams = new Set<string>();
  for (let end = 2; end <= text.length; end += 1) bigrams.add(text.slice(end - 2, end));
  return bigrams;
}

/** From 0 for disjoint sets to 1 for equal ones. */
function diceCoefficient(one: Set<string>, other: Set<string>): number {
  const common = [...one].filter((item) => other.has(item));
  return (2 * common.length) / (one.size + other.size);
}
