// The most common functions of `node:assert/strict`. The npm package `assert` would add half of Node's `util`.

import { inspect } from 'node-inspect-extracted';

class AssertionError extends Error {
  override name = 'AssertionError';
}

function ok(value: unknown, message = `expected a truthy value, but got ${inspect(value)}`): void {
  if (!value) throw new AssertionError(message);
}

function equal(actual: unknown, expected: unknown, message = describe(actual, expected)): void {
  ok(Object.is(actual, expected), message);
}

function deepEqual(actual: unknown, expected: unknown, message = describe(actual, expected)): void {
  const options = { depth: null, maxArrayLength: null, maxStringLength: null, sorted: true, customInspect: false };
  ok(inspect(actual, options) === inspect(expected, options), message);
}

function describe(actual: unknown, expected: unknown): string {
  return `expected ${inspect(expected)}, but got ${inspect(actual)}`;
}

export const assert = Object.assign(ok, { ok, equal, deepEqual, strictEqual: equal, deepStrictEqual: deepEqual });
