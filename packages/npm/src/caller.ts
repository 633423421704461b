// Code cannot be killed in JavaScript. But the calls of a crashed caller never settle, which stops it at its next
// `await`.
import type { Handler } from './activity.js';
import { currentPlatform, type AsyncContext } from './platform.js';
import type { ServiceProcess } from './service.js';

/** The part of the program that makes a call. The test's own code has neither field. */
export interface Caller {
  readonly process?: ServiceProcess;
  readonly handler?: Handler;
  /** Within a call of a fake of `shore.external`, such as the callback of a transaction. */
  readonly isInExternalCall?: boolean;
}

export const TEST: Caller = {};

/** Runs a call whose result the caller gets only if it has not crashed by then. */
export function callUntilStopped<T>(caller: Caller, start: () => Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    if (isStopped(caller)) return;
    // Calls within this one must not stop halfway.
    runAs(TEST, start).then(
      (value) => {
        if (!isStopped(caller)) resolve(value);
      },
      (error: unknown) => {
        if (!isStopped(caller)) reject(error);
      },
    );
  });
}

export function isStopped({ process, handler }: Caller): boolean {
  return Boolean(process?.hasEnded || handler?.isStopped);
}

export function currentCaller(): Caller {
  return context().getStore() ?? TEST;
}

export function runAs<T>(caller: Caller, run: () => T): T {
  return caller === currentCaller() ? run() : context().run(caller, run);
}

/** Whether `currentCaller` stays valid after an `await`. */
export function followsAwaits(): boolean {
  return context() !== untilFirstAwait;
}

export const never = (): Promise<never> => new Promise(() => undefined);

function context(): AsyncContext<Caller> {
  // The sandbox of the editor provides no platform.
  return currentPlatform()?.asyncContext?.<Caller>() ?? untilFirstAwait;
}

let synchronousCaller: Caller | undefined;

/** The fallback for browsers loses the caller at an `await`. Services still work: their clients know their process. */
const untilFirstAwait: AsyncContext<Caller> = {
  getStore: () => synchronousCaller,
  run(caller, run) {
    const outer = synchronousCaller;
    synchronousCaller = caller;
    try {
      return run();
    } finally {
      synchronousCaller = outer;
    }
  },
};
