// Selects the calls of external systems that explain a pause or a crash.

import type { Caller } from '../caller.js';
import type { ExternalPoint } from '../external.js';
import { formatSeconds, plural } from '../text.js';
import { describeConsumer, describeDelivery, type Line } from './run-log.js';

const MAX_CALLS_PER_PAUSE = 3;
const MAX_ARGUMENT_LENGTH = 60;

interface Call {
  readonly at: number;
  readonly caller: Caller;
  /** As text, because the program can change the objects later. */
  readonly args: readonly string[];
  readonly text: string;
}

interface Pause extends Call {
  readonly side: ExternalPoint['side'];
  readonly millis: number;
  readonly earlierCalls: number;
}

export class CallLog {
  readonly #now: () => number;
  readonly #calls: Call[] = [];
  readonly #pauses: Pause[] = [];

  constructor(now: () => number) {
    this.#now = now;
  }

  addCall(point: ExternalPoint): void {
    this.#calls.push(this.#describe(point));
  }

  addPause(point: ExternalPoint, millis: number): void {
    this.#pauses.push({ ...this.#describe(point), side: point.side, millis, earlierCalls: this.#calls.length });
  }

  /** The last finished call of a handler, or of a service outside of its handlers. */
  lastCallOf(caller: Caller): string | undefined {
    return this.#calls.filter((call) => isSameCaller(call.caller, caller)).at(-1)?.text;
  }

  lines(): Line[] {
    return this.#pauses.flatMap((pause) => this.#explain(pause));
  }

  #explain({ at, caller, args, text, side, millis, earlierCalls }: Pause): Line[] {
    const name = describeCaller(caller);
    const work = caller.handler ? `, while it handled ${describeDelivery(caller.handler.delivery)}` : '';
    const lines = [{ at, text: `${name} paused for ${formatSeconds(millis)} ${side} ${text}${work}` }];
    const later = this.#calls.slice(earlierCalls);
    const meanwhile = later.filter((call) => call.at < at + millis);
    // The first argument is usually the key of a row.
    const related = meanwhile.filter((call) => call.args[0] === args[0]);
    const candidates = related.length > 0 ? related : meanwhile;
    const shown = candidates.slice(-MAX_CALLS_PER_PAUSE);
    for (const other of new Set(shown.map((call) => describeCaller(call.caller)))) {
      const calls = shown.filter((call) => describeCaller(call.caller) === other);
      const omitted = meanwhile.filter((call) => describeCaller(call.caller) === other).length - calls.length;
      const rest = omitted > 0 ? `, and made ${plural(omitted, 'other call')}` : '';
      lines.push({
        at: calls[0]!.at,
        text: `meanwhile, ${other} called ${calls.map((call) => call.text).join(', ')}${rest}`,
      });
    }
    const next = later.find((call) => call.at >= at + millis && isSameCaller(call.caller, caller));
    if (next) lines.push({ at: next.at, text: `${name} continued with ${next.text}` });
    return lines;
  }

  #describe({ caller, method, args: values }: ExternalPoint): Call {
    const args = values.map(describeArgument);
    return { at: this.#now(), caller, args, text: `${method}(${args.join(', ')})` };
  }
}

function isSameCaller(one: Caller, other: Caller): boolean {
  return one.process === other.process && one.handler === other.handler;
}

function describeCaller({ process, handler }: Caller): string {
  return handler ? describeConsumer(handler.consumer) : `the service ${process!.name}`;
}

function describeArgument(value: unknown): string {
  if (typeof value === 'bigint' || value === undefined) return String(value);
  try {
    const text = JSON.stringify(value) ?? '…';
    return text.length > MAX_ARGUMENT_LENGTH ? `${text.slice(0, MAX_ARGUMENT_LENGTH)}…` : text;
  } catch {
    // The value has a cycle, or contains a bigint.
    return '…';
  }
}
