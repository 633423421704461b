// `waitForRecords`, `waitUntilConsumed` and `lag`.
import { BrokerError, ClosedError, WaitTimeoutError } from './errors.js';
import type { ClusterHost } from './host.js';
import { Inspector, UNKNOWN_TOPIC, type GroupProgress, type ReadResult } from './inspector.js';
import type { StoredRecord, WaitForRecordsOptions } from './types.js';

/** Below the 5 seconds after which Jest and Vitest end a test, because their error says nothing about the state. */
const DEFAULT_TIMEOUT_MILLIS = 4_000;
/** One wait skips at most this much time. It is enough for several session and request timeouts in a row. */
const MAX_SKIPPED_MILLIS = 300_000;
/** Errors that end when a failover does: no leader, a timeout, a broken connection, a coordinator that moves or loads. */
const TEMPORARY_ERRORS = [5, 6, 7, 13, 14, 15, 16, 56, 78, 88, 100];

const STUCK_HINT = 'Does it wait for a lock, a fake timer, or a call of a crashed handler?';

export interface Wait<T> {
  /** Completes "Timed out waiting for". */
  readonly goal: string;
  /** Returns the result, or nothing if it is too early. */
  attempt(inspector: Inspector): Promise<{ result: T } | undefined>;
  describeState?(inspector: Inspector): Promise<string>;
}

export interface Patience {
  readonly timeout?: number;
  /** Limits the real time that a wait takes after it has skipped all that it may. */
  readonly afterSkipping?: number;
}

export function recordsWait(
  topic: string,
  { count = 1, partition, readUncommitted }: WaitForRecordsOptions,
): Wait<StoredRecord[]> {
  const readings: ReadResult[] = [];
  const total = (): number => readings.reduce((sum, { records }) => sum + records.length, 0);
  return {
    goal: `${plural(count, 'record')} in ${partition === undefined ? topic : `${topic}-${partition}`}`,
    async attempt(inspector) {
      for (const index of inspector.partitionsOf(topic, partition)) {
        const { records, position } = await inspector.read(topic, index, {
          from: readings[index]?.position,
          readUncommitted,
        });
        readings[index] = { records: readings[index]?.records.concat(records) ?? records, position };
      }
      return total() >= count ? { result: readings.flatMap(({ records }) => records) } : undefined;
    },
    async describeState(inspector) {
      const hidden = (await inspector.records(topic, partition, true)).length - total();
      const details = readings.flatMap(({ records }, index) => `${records.length} in partition ${index}`).join(', ');
      return `It has ${total()}${readings.length > 1 ? ` (${details})` : ''}${hidden > 0 ? `, and ${hidden} in open or aborted transactions` : ''}.`;
    },
  };
}

export function consumedWait(host: ClusterHost, group: string): Wait<void> {
  // A handler may commit before its work.
  const isHandling = (): boolean =>
    [...host.consumers].some((consumer) => consumer.groupId === group && consumer.isHandling());
  const hasNoLag = async (inspector: Inspector): Promise<boolean> => {
    if ([...host.services.values()].some((service) => service.isReturningTo(group))) return false;
    const progress = await inspector.groupProgress(group);
    // During a rebalance, the members' subscriptions are unknown.
    if (progress.partitions.length === 0 || !['Stable', 'Empty'].includes(progress.state)) return false;
    return (await lagsOf(inspector, progress, 1)).length === 0;
  };
  return {
    goal: `the group '${group}' to consume everything`,
    async attempt(inspector) {
      // A producer learns of its commit before the records become visible, so the lag must be read after this.
      const isCommitting = async () => (await inspector.transactions()).some(({ state }) => state === 'PrepareCommit');
      return (await hasNoLag(inspector)) && !(await isCommitting()) && (await hasNoLag(inspector)) && !isHandling()
        ? { result: undefined }
        : undefined;
    },
    async describeState(inspector) {
      const progress = await inspector.groupProgress(group);
      if (progress.partitions.length === 0 && progress.members === 0) {
        return 'It has no members and no committed offsets: its consumers have stopped, or have another groupId.';
      }
      const lags = (await lagsOf(inspector, progress)).map(
        ({ name, offset, lag }) => `${plural(lag, 'record')} of ${name} from offset ${offset} on`,
      );
      return `It is ${progress.state} with ${plural(progress.members, 'member')}${lags.length > 0 ? `, and has not committed ${lags.join(', ')}` : ''}.`;
    },
  };
}

export async function lagOf(inspector: Inspector, group: string): Promise<number> {
  const progress = await inspector.groupProgress(group);
  if (progress.partitions.length === 0 && progress.members === 0) {
    throw new BrokerError(69, `The group '${group}' has no members and no committed offsets.`);
  }
  return (await lagsOf(inspector, progress)).reduce((sum, { lag }) => sum + lag, 0);
}

/** Repeats an attempt on the cluster's clock, so that a seeded run stays deterministic. */
export async function waitFor<T>(
  host: ClusterHost,
  wait: Wait<T>,
  { timeout = DEFAULT_TIMEOUT_MILLIS, afterSkipping = Infinity }: Patience,
): Promise<T> {
  const start = host.wall;
  let deadline = host.timeoutClock + timeout;
  let inspector: Inspector | undefined;
  let problem: Error | undefined;

  const inspect = async <Result>(use: (inspector: Inspector) => Promise<Result>): Promise<Result | undefined> => {
    await host.whenRunning();
    try {
      const result = await until(
        host,
        Math.max(deadline, host.timeoutClock + 100),
        use((inspector ??= new Inspector(host))),
      );
      problem = undefined;
      return result;
    } catch (error) {
      if (!isTemporary(error, host) && !(wait.describeState && (error as BrokerError).errorCode === UNKNOWN_TOPIC)) {
        throw error;
      }
      problem = error as Error;
      inspector?.close();
      return (inspector = undefined);
    }
  };
  const repeat = async (maySkip: boolean): Promise<{ result: T } | undefined> => {
    const realDeadline = performance.now() + timeout;
    for (;;) {
      const done = await inspect(wait.attempt);
      const elapsed = host.wall - start;
      const undisturbed = host.wall - Math.max(start, host.activity?.faultsEndAt ?? 0);
      // A service with a polling loop keeps the clock skipping, so that the deadline would never come.
      const stalled = Math.min(undisturbed, host.wall - (host.activity?.progressAt ?? Infinity));
      const hasSkippedEnough = (maySkip ? undisturbed : stalled) >= MAX_SKIPPED_MILLIS;
      // Only `explore` knows whether the program makes progress. Elsewhere, the real time ends such a wait.
      const isOverdue = !maySkip && !host.activity?.observer && performance.now() >= realDeadline;
      if (done || host.timeoutClock >= deadline || hasSkippedEnough || isOverdue) return done;
      await host.whenRunning();
      const timer = host.startTimer(Math.round(Math.min(Math.max(elapsed / 8, 1), maySkip ? 5_000 : 20)));
      await until(host, deadline, timer.done);
      timer.finish();
    }
  };

  try {
    let done = host.activity && (await host.track(() => repeat(true), 'wait'));
    if (host.activity) deadline = Math.min(deadline, host.timeoutClock + afterSkipping);
    done ??= await repeat(false);
    if (done) return done.result;
    const state =
      (wait.describeState && (await inspect(wait.describeState))) ?? problem?.message ?? 'The brokers do not respond.';
    if (problem && !wait.describeState) throw problem;
    const program = describeProgram(host);
    throw new WaitTimeoutError(
      `Timed out waiting for ${wait.goal}, after ${((host.wall - start) / 1_000).toFixed(1)} s on the cluster's clock. ${state}${program}`,
    );
  } finally {
    inspector?.close();
  }
}

/** The running handlers and the last errors. One line for each, with a line break in front. */
export function describeProgram(host: ClusterHost): string {
  const busy = [...host.consumers].filter((consumer) => consumer.hasRunningHandler());
  const handlers = [...new Set(busy.map(({ groupId }) => groupId))].map(
    (group) => `\nA handler of the group '${group}' is still running. ${STUCK_HINT}`,
  );
  const errors = [...host.programErrors].map(([source, message]) => `\n${source} last threw: ${message}`);
  return [...handlers, ...errors].join('');
}

/** The partitions with records that the group has not committed. */
async function lagsOf(
  inspector: Inspector,
  { partitions }: GroupProgress,
  limit = Infinity,
): Promise<{ name: string; offset: number; lag: number }[]> {
  const lags = partitions.map(async ({ topic, partition, offset }) => {
    const { records } = await inspector.read(topic, partition, { from: offset, limit });
    return { name: `${topic}-${partition}`, offset, lag: records.length };
  });
  return (await Promise.all(lags)).filter(({ lag }) => lag > 0);
}

function isTemporary(error: unknown, host: ClusterHost): boolean {
  return error instanceof ClosedError
    ? !host.isClosed
    : error instanceof BrokerError && TEMPORARY_ERRORS.includes(error.errorCode);
}

/** Gives up at a time on the host's `timeoutClock`. That works while the cluster is paused, too. */
async function until<T>(host: ClusterHost, deadline: number, work: Promise<T>): Promise<T | undefined> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const expired = new Promise<undefined>((resolve) => {
    const look = (): void => {
      const left = deadline - host.timeoutClock;
      timer = setTimeout(left > 0 ? look : () => resolve(undefined), Math.max(left, 0));
    };
    look();
  });
  return Promise.race([work, expired]).finally(() => clearTimeout(timer));
}

export function plural(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
