// Polls a condition until it holds, and explains a timeout. The conditions are in conditions.ts.
import { ErrorCode } from './error-codes.js';
import { BrokerError, ClosedError, WaitTimeoutError } from './errors.js';
import type { ClusterHost } from './host.js';
import { Inspector } from './inspector.js';
import { formatSeconds } from './text.js';
import type { WaitOptions } from './types.js';

export interface Condition<T> {
  /** Completes "Timed out waiting for". */
  readonly goal: string;
  check(inspector: Inspector): Promise<CheckResult<T>>;
  /** Explains a timeout. Without this method, a missing topic fails at once, and a timeout throws the last error. */
  describeState?(inspector: Inspector): Promise<string>;
}

/** `undefined` if the condition does not hold yet. */
type CheckResult<T> = { result: T } | undefined;

interface PollOptions extends WaitOptions {
  /** Limits the real milliseconds that a wait takes after it has skipped all the time that it may. */
  readonly timeoutAfterSkipping?: number;
}

/** Below the 5 seconds after which Jest and Vitest end a test, because their error says nothing about the state. */
const DEFAULT_TIMEOUT_MILLIS = 4_000;
const REAL_CLOCK_HINT =
  "A session timeout or a commit interval can take 30 s. The option clock: 'auto' skips that time.";
const SKIPPING_HINT =
  'Skipped time fires no real timers. If the program needs one, use shore.sleep(), or give this wait a timeout.';
/** One wait skips at most this much time. It is enough for several session and request timeouts in a row. */
const MAX_SKIPPED_MILLIS = 300_000;
/** A query gets this much time even after the deadline. */
const MIN_QUERY_MILLIS = 100;
const MAX_SKIPPING_INTERVAL_MILLIS = 5_000;
const MAX_REAL_INTERVAL_MILLIS = 20;
/** Temporary errors during a failover. */
const TEMPORARY_ERRORS: readonly number[] = [
  ErrorCode.LEADER_NOT_AVAILABLE,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.NETWORK_EXCEPTION,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.OFFSET_NOT_AVAILABLE,
  ErrorCode.UNSTABLE_OFFSET_COMMIT,
  ErrorCode.UNKNOWN_TOPIC_ID,
];

/** Polls on the cluster's clock, so that a seeded run stays deterministic. */
export function waitFor<T>(host: ClusterHost, condition: Condition<T>, options: PollOptions): Promise<T> {
  return new Poller(host, condition, options).run();
}

class Poller<T> {
  readonly #host: ClusterHost;
  readonly #condition: Condition<T>;
  readonly #timeout: number;
  readonly #hasOwnTimeout: boolean;
  readonly #timeoutAfterSkipping: number;
  /** On the cluster's clock. */
  readonly #startedAt: number;
  /** On the host's `timeoutClock`. */
  #deadline: number;
  #inspector: Inspector | undefined;
  /** Set if the latest query has failed. */
  #lastError: Error | undefined;

  constructor(host: ClusterHost, condition: Condition<T>, options: PollOptions) {
    this.#host = host;
    this.#condition = condition;
    this.#timeout = options.timeout ?? DEFAULT_TIMEOUT_MILLIS;
    this.#hasOwnTimeout = options.timeout !== undefined;
    this.#timeoutAfterSkipping = options.timeoutAfterSkipping ?? Infinity;
    this.#startedAt = host.wall;
    this.#deadline = host.timeoutClock + this.#timeout;
  }

  async run(): Promise<T> {
    const host = this.#host;
    try {
      let done: CheckResult<T>;
      if (host.activity) {
        // The clock skips idle time while a tracked call is pending.
        done = await host.track(() => this.#pollWhileSkipping(), 'wait');
        this.#deadline = Math.min(this.#deadline, host.timeoutClock + this.#timeoutAfterSkipping);
      }
      done ??= await this.#pollInRealTime();
      if (!done) throw await this.#explainTimeout();
      return done.result;
    } finally {
      this.#inspector?.close();
    }
  }

  #pollWhileSkipping(): Promise<CheckResult<T>> {
    return this.#poll(MAX_SKIPPING_INTERVAL_MILLIS, () => this.#millisWithoutFault() >= MAX_SKIPPED_MILLIS);
  }

  /** A service with a polling loop keeps the clock skipping, so `#deadline` may never come. Two other limits apply. */
  #pollInRealTime(): Promise<CheckResult<T>> {
    const { activity } = this.#host;
    const realDeadline = performance.now() + this.#timeout;
    // A wait with a timeout may need a real timer, so the time that it has skipped so far is no sign of a stall.
    const stallsFrom = this.#hasOwnTimeout ? this.#host.wall : 0;
    return this.#poll(MAX_REAL_INTERVAL_MILLIS, () => {
      // Only `explore` knows whether the program makes progress.
      const millisWithoutProgress = this.#host.wall - Math.max(stallsFrom, activity?.progressAt ?? Infinity);
      const isStalled = Math.min(millisWithoutProgress, this.#millisWithoutFault()) >= MAX_SKIPPED_MILLIS;
      const isOverdue = !activity?.observer && performance.now() >= realDeadline;
      return isStalled || isOverdue;
    });
  }

  async #poll(maxIntervalMillis: number, shouldGiveUp: () => boolean): Promise<CheckResult<T>> {
    const host = this.#host;
    for (;;) {
      const done = await this.#query(this.#condition.check);
      if (done) return done;
      if (host.timeoutClock >= this.#deadline || shouldGiveUp()) return undefined;
      // The interval grows with the elapsed time, so a long wait needs few checks.
      const backoff = Math.max((host.wall - this.#startedAt) / 8, 1);
      const interval = Math.round(Math.min(backoff, maxIntervalMillis));
      await host.whenRunning();
      const timer = host.startTimer(interval);
      await withDeadline(host, this.#deadline, timer.done);
      timer.finish();
    }
  }

  /** Returns nothing after a temporary error, or if no response arrives in time. */
  async #query<Result>(query: (inspector: Inspector) => Promise<Result>): Promise<Result | undefined> {
    const host = this.#host;
    await host.whenRunning();
    try {
      const deadline = Math.max(this.#deadline, host.timeoutClock + MIN_QUERY_MILLIS);
      this.#inspector ??= new Inspector(host);
      const result = await withDeadline(host, deadline, query(this.#inspector));
      this.#lastError = undefined;
      return result;
    } catch (error) {
      if (!this.#isTemporary(error)) throw error;
      this.#lastError = error as Error;
      this.#inspector?.close();
      this.#inspector = undefined;
      return undefined;
    }
  }

  #isTemporary(error: unknown): boolean {
    if (error instanceof ClosedError) return !this.#host.isClosed;
    if (!(error instanceof BrokerError)) return false;
    if (error.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return this.#condition.describeState !== undefined;
    return TEMPORARY_ERRORS.includes(error.errorCode);
  }

  #millisWithoutFault(): number {
    const faultsEndAt = this.#host.activity?.faultsEndAt ?? 0;
    return this.#host.wall - Math.max(this.#startedAt, faultsEndAt);
  }

  async #explainTimeout(): Promise<Error> {
    const { goal, describeState } = this.#condition;
    if (!describeState && this.#lastError) return this.#lastError;
    const described = describeState ? await this.#query(describeState) : undefined;
    const state = described ?? this.#lastError?.message ?? 'The brokers do not respond.';
    const elapsed = formatSeconds(this.#host.wall - this.#startedAt);
    const problem = `Timed out waiting for ${goal}, after ${elapsed} on the cluster's clock.`;
    return new WaitTimeoutError(`${problem} ${state}${describeProgram(this.#host) || this.#describeClock()}`);
  }

  #describeClock(): string {
    if (!this.#host.activity) return `\n${REAL_CLOCK_HINT}`;
    return this.#hasOwnTimeout ? '' : `\n${SKIPPING_HINT}`;
  }
}

/** The running handlers and the last errors. One line for each, with a line break in front. */
export function describeProgram(host: ClusterHost): string {
  const busyGroups = new Set<string>();
  for (const consumer of host.consumers) {
    if (consumer.phase() === 'in-handler') busyGroups.add(consumer.groupId);
  }
  const hint = 'Does it wait for a lock, a real or fake timer, or a call of a crashed handler?';
  let text = '';
  for (const group of busyGroups) text += `\nA handler of the group '${group}' is still running. ${hint}`;
  for (const [source, message] of host.programErrors) text += `\n${source} last threw: ${message}`;
  return text;
}

/** Gives up at a time on the host's `timeoutClock`. That works while the cluster is paused, too. */
async function withDeadline<T>(host: ClusterHost, deadline: number, work: Promise<T>): Promise<T | undefined> {
  const expired = Promise.withResolvers<undefined>();
  let timer: ReturnType<typeof setTimeout> | undefined;
  // `timeoutClock` can be slower than the real one, so one timer may not be enough.
  const checkDeadline = (): void => {
    const remaining = deadline - host.timeoutClock;
    if (remaining > 0) timer = setTimeout(checkDeadline, remaining);
    else timer = setTimeout(() => expired.resolve(undefined), 0);
  };
  checkDeadline();
  return Promise.race([work, expired.promise]).finally(() => clearTimeout(timer));
}
