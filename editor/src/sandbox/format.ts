import { format } from 'node-inspect-extracted';

import { MAX_TEXT_LENGTH } from './messages.js';

/** Formats the arguments of `console.log`. */
export function formatValues(values: unknown[]): string {
  // A stack trace would mostly show runtime internals.
  const text = format(...values.map((value) => (value instanceof Error ? `${value.name}: ${value.message}` : value)));
  return text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH - 1)}…` : text;
}
