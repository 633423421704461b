// What a program prints, and how it ends.
import { format } from 'node-inspect-extracted';

import { Allowance, ENTRIES_PER_SECOND, ENTRIES_PER_TICK, MAX_TEXT_LENGTH, type Entry } from './messages.js';
import { clusterMillis } from './timers.js';

/** The name of the program in stacks. */
export const FILE = 'shore-program';

const allowance = new Allowance(ENTRIES_PER_SECOND);
let entriesOfTick = 0;
let leftOut = 0;

/** An error that comes with a response has no line of the program in its stack. This has the stack of the call that failed. */
export const callsOfErrors = new WeakMap<Error, Error>();

export function replaceConsole(): void {
  const [log, warn, error] = [printer('info'), printer('warn'), printer('error')];
  Object.assign(console, { log, info: log, debug: log, dir: (value: unknown) => log(value), table: log, trace: log, warn, error });
  const [counts, starts] = [new Map<string, number>(), new Map<string, number>()];
  const logTime = (label = 'default') => log('%s: %dms', label, Math.round(clusterMillis() - (starts.get(label) ?? NaN)));
  Object.assign(console, {
    group: log,
    groupCollapsed: log,
    assert: (holds: unknown, ...values: unknown[]) => void (holds || error('Assertion failed:', ...values)),
    count: (label = 'default') => log('%s: %d', label, counts.set(label, (counts.get(label) ?? 0) + 1).get(label)),
    countReset: (label = 'default') => void counts.delete(label),
    time: (label = 'default') => void starts.set(label, clusterMillis()),
    timeLog: logTime,
    timeEnd: logTime,
  });
}

export function printer(kind: Entry['kind']): (...values: unknown[]) => void {
  return (...values) => {
    if (entriesOfTick++ >= ENTRIES_PER_TICK || !allowance.take()) leftOut += 1;
    else postMessage({ kind, text: textOf(values), line: values.map(lineOf).find(Boolean) } satisfies Entry);
  };
}

export function fail(error: unknown, line?: number): void {
  end({ kind: 'failed', text: textOf([error]), line: lineOf(error) ?? line });
}

/** The frame ends the worker when it gets this entry. */
export function end(entry: Entry): void {
  endOutputOfTick();
  postMessage(entry);
}

export function endOutputOfTick(): void {
  if (leftOut > 0) postMessage({ kind: 'note', text: `Too much output: ${leftOut} left out` } satisfies Entry);
  [entriesOfTick, leftOut] = [0, 0];
}

function textOf(values: unknown[]): string {
  // A stack would mostly show the inside of the runtime.
  const text = format(...values.map((value) => (value instanceof Error ? `${value.name}: ${value.message}` : value)));
  return text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH - 1)}…` : text;
}

function lineOf(error: unknown): number | undefined {
  if (!(error instanceof Error)) return undefined;
  const line = error.stack?.match(`${FILE}:(\\d+)`)?.[1];
  return line ? Number(line) : lineOf(callsOfErrors.get(error));
}
