// What a program prints, and how it ends.
import { programLineOf } from './compile.js';
import { formatValues } from './format.js';

import { ENTRIES_PER_SECOND, ENTRIES_PER_TICK, RateLimiter, type Entry } from './messages.js';
import { clusterMillis } from './timers.js';

/** Keeps working after the global `postMessage` was removed. */
export const post: (entry: Entry) => void = postMessage.bind(globalThis);

const rateLimiter = new RateLimiter(ENTRIES_PER_SECOND);
let entriesThisTick = 0;
let droppedEntries = 0;
let hasEnded = false;
let postLast = post;

/** An asynchronous error has no program line in its stack trace. This maps it to the stack trace of the failed call. */
export const callSites = new WeakMap<Error, Error>();

export function replaceConsole(): void {
  const log = printer('info');
  const warn = printer('warn');
  const error = printer('error');
  const counts = new Map<string, number>();
  const starts = new Map<string, number>();
  const logTime = (label = 'default') => {
    const elapsed = clusterMillis() - (starts.get(label) ?? NaN);
    log('%s: %dms', label, Math.round(elapsed));
  };
  Object.assign(console, {
    log,
    info: log,
    debug: log,
    dir: (value: unknown) => log(value),
    table: log,
    trace: log,
    warn,
    error,
    group: log,
    groupCollapsed: log,
    assert(condition: unknown, ...values: unknown[]) {
      if (!condition) error('Assertion failed:', ...values);
    },
    count(label = 'default') {
      const count = (counts.get(label) ?? 0) + 1;
      counts.set(label, count);
      log('%s: %d', label, count);
    },
    countReset: (label = 'default') => void counts.delete(label),
    time: (label = 'default') => void starts.set(label, clusterMillis()),
    timeLog: logTime,
    timeEnd: logTime,
  });
}

export function printer(kind: Entry['kind']): (...values: unknown[]) => void {
  return (...values) => {
    if (hasEnded) return;
    entriesThisTick += 1;
    if (entriesThisTick > ENTRIES_PER_TICK || !rateLimiter.take()) droppedEntries += 1;
    else post({ kind, text: formatValues(values), line: values.map(lineOf).find(Boolean) });
  };
}

/** Ends the program on an error that nothing has caught. */
export function failOnUncaughtErrors(isHandled = (_rejection: unknown) => false): void {
  addEventListener('unhandledrejection', (event) => {
    event.preventDefault();
    if (!isHandled(event.reason)) fail(event.reason);
  });
  addEventListener('error', (event) => {
    event.preventDefault();
    // The stack of a syntax error has no line of the program.
    fail(event.error, event.error instanceof SyntaxError ? event.lineno : undefined);
  });
}

export function fail(error: unknown, line?: number): void {
  end({ kind: 'failed', text: formatValues([error]), line: lineOf(error) ?? line });
}

/** Sends the program's last entry, which makes the frame terminate the worker. */
export function end(entry: Entry): void {
  if (hasEnded) return;
  hasEnded = true;
  finishTickOutput();
  postLast(entry);
}

/** Makes `end` pass the last entry to this function, which has to post it. */
export function deferEnd(handler: (last: Entry) => void): void {
  postLast = handler;
}

export function finishTickOutput(): void {
  if (droppedEntries > 0) {
    post({ kind: 'note', text: `Too much output: ${droppedEntries} left out` });
  }
  entriesThisTick = 0;
  droppedEntries = 0;
}

function lineOf(error: unknown): number | undefined {
  if (!(error instanceof Error)) return undefined;
  return programLineOf(error) ?? lineOf(callSites.get(error));
}
