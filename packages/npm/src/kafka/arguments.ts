// Checks the arguments of calls. Each function returns the valid value, or throws an error that names it.
import { KafkaJSNonRetriableError } from './errors.js';

export const MAX_INT = 2 ** 31 - 1;
/** A string of Kafka's protocol has at most 32,767 bytes, and a character takes up to three. */
const MAX_NAME_LENGTH = 10_000;

export function check(isValid: unknown, what: string, value: unknown, expected: string): asserts isValid {
  if (!isValid) throw new KafkaJSNonRetriableError(`Invalid ${what} ${format(value)}: expected ${expected}`);
}

export function readName(what: string, value: unknown): string {
  check(typeof value === 'string' && value !== '', what, value, 'a string that is not empty');
  check(value.length <= MAX_NAME_LENGTH, what, value, `at most ${MAX_NAME_LENGTH} characters`);
  return value;
}

/** Also accepts numeric strings, such as environment variables. Clamps the result to the int32 maximum. */
export function readNumber(what: string, value: unknown, min = 0): number {
  check(value !== null && value !== '' && Number(value) >= min, what, value, `a number of at least ${min}`);
  return Math.min(Math.round(Number(value)), MAX_INT);
}

export function readOffset(value: unknown, min = 0): number {
  const isInteger = /^-?\d+$/.test(String(value));
  check(isInteger && Number(value) >= min, 'offset', value, `a whole number of at least ${min}`);
  return Math.min(Number(value), Number.MAX_SAFE_INTEGER);
}

export function readArray<T>(what: string, value: T[] | undefined, minLength: 0 | 1 = 0): T[] {
  const expected = minLength > 0 ? 'an array that is not empty' : 'an array';
  check(Array.isArray(value) && value.length >= minLength, what, value, expected);
  return value;
}

/** Reads a list with at most one entry for each topic. */
export function readTopics<T extends { topic: string }>(
  what: string,
  value: T[] | undefined,
  minLength: 0 | 1 = 0,
): T[] {
  const entries = readArray(what, value, minLength);
  const names = new Set(entries.map((entry) => readName('topic', entry?.topic)));
  check(names.size === entries.length, what, value, 'each topic once');
  return entries;
}

export function readConstant(what: string, value: unknown, constants: object): number {
  check(typeof value === 'number' && value in constants, what, value, 'one of the exported constants');
  return value;
}

function format(value: unknown): string {
  if (typeof value === 'string') return `'${value.slice(0, 80)}'`;
  return Array.isArray(value) ? `[${value.length} items]` : String(value);
}
