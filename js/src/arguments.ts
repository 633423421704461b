// Checks the arguments of our own API, so that no value of a wrong type reaches the wasm core.
import { InvalidOptionError } from './errors.js';

export type Check = readonly [expected: string, isValid: (value: unknown) => boolean];

export const TEXT: Check = ['a string', (value) => typeof value === 'string'];
export const NAME: Check = [
  'a string of 1 to 10,000 characters',
  (value) => typeof value === 'string' && value.length >= 1 && value.length <= 10_000,
];
export const FLAG: Check = ['true or false', (value) => typeof value === 'boolean'];
export const FUNCTION: Check = ['a function', (value) => typeof value === 'function'];
export const OBJECT: Check = [
  'an object',
  (value) => typeof value === 'object' && value !== null && !Array.isArray(value),
];
export const SCALAR: Check = [
  'a string, a number or a boolean',
  (value) => ['string', 'number', 'boolean'].includes(typeof value),
];
export const MILLIS: Check = [
  'a number of milliseconds',
  (value) => typeof value === 'number' && value >= 0 && value < 2 ** 31,
];

export function integer(min: number, max = 2 ** 31 - 1): Check {
  const lowerBound = min > -(2 ** 31) ? ` of at least ${min}` : '';
  const expected = max >= 2 ** 31 - 1 ? `a whole number${lowerBound}` : `a number from ${min} to ${max}`;
  return [expected, (value) => Number.isInteger(value) && (value as number) >= min && (value as number) <= max];
}

export function oneOf(...choices: readonly string[]): Check {
  return [choices.map(format).join(' or '), (value) => choices.includes(value as string)];
}

export function check<T>(what: string, value: T, [expected, isValid]: Check): T {
  if (isValid(value)) return value;
  throw new InvalidOptionError(`${what} is ${expected}, not ${format(value)}`);
}

/** Every option may be missing. */
export function checkOptions<T extends object>(options: T, checks: { readonly [Name in keyof T]-?: Check }): T {
  for (const [name, value] of Object.entries(check('the argument with the options', options, OBJECT))) {
    checkName('option', name, Object.keys(checks));
    if (value !== undefined) check(name, value, checks[name as keyof T]);
  }
  return options;
}

/** Returns the values of an object as strings. */
export function readConfigs(configs: object): Record<string, string> {
  return Object.fromEntries(Object.entries(configs).map(([name, value]) => [name, String(check(name, value, SCALAR))]));
}

/** The error suggests the name that was probably meant. */
export function checkName(what: string, name: unknown, names: readonly string[]): void {
  if (names.includes(check(`the name of the ${what}`, name, TEXT) as string)) return;
  const meant = findSimilar(name as string, names);
  const all =
    names.length === 0 ? '; there are none' : names.length <= 20 ? `; the ${what}s are ${names.join(', ')}` : '';
  throw new InvalidOptionError(`there is no ${what} ${format(name)}${all}${meant ? `. Did you mean '${meant}'?` : ''}`);
}

export function format(value: unknown): string {
  if (typeof value === 'string') return `'${value.length > 80 ? `${value.slice(0, 80)}…` : value}'`;
  if (typeof value === 'function') return 'a function';
  return typeof value === 'object' && value !== null
    ? Array.isArray(value)
      ? 'an array'
      : 'an object'
    : String(value);
}

/** Compares the pairs of neighbouring letters (the Dice coefficient). */
function findSimilar(name: string, names: readonly string[]): string | undefined {
  const pairsOf = (text: string): Set<string> =>
    new Set(
      [
        ...text
          .slice(0, 200)
          .toLowerCase()
          .matchAll(/(?=(..))/g),
      ].map(([, pair]) => pair!),
    );
  const wanted = pairsOf(name);
  const similarity = (other: string): number => {
    const pairs = pairsOf(other);
    return (2 * [...pairs].filter((pair) => wanted.has(pair)).length) / (pairs.size + wanted.size);
  };
  const [best] = names
    .map((other) => ({ other, score: similarity(other) }))
    .sort((one, other) => other.score - one.score);
  return best && best.score >= 0.4 ? best.other : undefined;
}
