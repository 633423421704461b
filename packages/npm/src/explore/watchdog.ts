import { describeProgram } from '../waiting.js';
import type { Injector } from './injector.js';

const INTERVAL_MILLIS = 20;
const SKIP_MILLIS = 10_000;
/** Without progress or a fault, at most this much time is skipped. */
const MAX_SKIPPED_MILLIS = 300_000;
/** A handler that takes this many real milliseconds probably waits for another consumer, and not for real I/O. */
const STALL_MILLIS = 1_000;
/** Only this fraction of the simulator's work counts towards the timeout, so that a slow machine fails no test. */
const SIMULATION_WEIGHT = 0.1;
const CRASH_HINT =
  ' The calls of a crashed service never return. Use service.call() for requests, and its signal for locks.';

export interface Limits {
  readonly timeout: number;
  readonly simulatedTimeout: number;
}

/** A run has taken too long. */
export class RunTimeoutError extends Error {}

/** Ends a run that takes too long. Also lets time pass for a program that awaits its own promise instead of a call. */
export class Watchdog {
  readonly #expired = Promise.withResolvers<never>();
  readonly #injector: Injector;
  readonly #limits: Limits;
  readonly #start: { readonly real: number; readonly waited: number; readonly wall: number };
  /** The program's progress, and the clocks at its last change. */
  #seen = { progress: -1, wall: 0, waited: 0 };
  #isSkipping = false;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(injector: Injector, limits: Limits) {
    this.#injector = injector;
    this.#limits = limits;
    this.#start = { real: performance.now(), waited: injector.host.timeoutClock, wall: injector.host.wall };
    this.#check();
  }

  get expired(): Promise<never> {
    return this.#expired.promise;
  }

  stop(): void {
    clearTimeout(this.#timer);
  }

  #check(): void {
    const { host, progress } = this.#injector;
    const waited = host.timeoutClock - this.#start.waited;
    const simulated = performance.now() - this.#start.real - waited;
    const { timeout, simulatedTimeout } = this.#limits;
    if (waited + simulated * SIMULATION_WEIGHT > timeout) {
      this.#expire(`${timeout} ms`, 'timeout');
      return;
    }
    if (host.wall - Math.max(this.#start.wall, host.activity!.faultsEndAt) > simulatedTimeout) {
      this.#expire(`${simulatedTimeout} ms on the cluster's clock`, 'simulatedTimeout');
      return;
    }
    if (progress !== this.#seen.progress) this.#seen = { progress, wall: host.wall, waited: host.timeoutClock };
    else this.#skipIfStuck();
    this.#timer = setTimeout(() => this.#check(), INTERVAL_MILLIS);
  }

  #skipIfStuck(): void {
    const { host } = this.#injector;
    const { isIdle, faultsEndAt } = host.activity!;
    const isStuck = isIdle || host.timeoutClock - this.#seen.waited > STALL_MILLIS;
    const hasSkippedEnough = host.wall - Math.max(this.#seen.wall, faultsEndAt) >= MAX_SKIPPED_MILLIS;
    if (!isStuck || hasSkippedEnough || this.#isSkipping) return;
    this.#isSkipping = true;
    void host.sleep(SKIP_MILLIS, isIdle ? 'wait' : 'work').then(() => {
      this.#isSkipping = false;
    });
  }

  #expire(limit: string, option: keyof Limits): void {
    const { host, hasCrashedService } = this.#injector;
    const problem = `The test has not finished within ${limit}. explore() has an option '${option}'.`;
    const hint = hasCrashedService ? CRASH_HINT : '';
    this.#expired.reject(new RunTimeoutError(problem + hint + describeProgram(host)));
  }
}
