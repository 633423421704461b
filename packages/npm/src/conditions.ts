// The conditions behind `waitForRecords`, `waitUntilConsumed` and `lag`.
import { ErrorCode } from './error-codes.js';
import { BrokerError } from './errors.js';
import type { ClusterHost } from './host.js';
import type { GroupProgress, Inspector, ReadResult } from './inspector.js';
import { plural } from './text.js';
import type { StoredRecord, WaitForRecordsOptions } from './types.js';
import type { Condition } from './waiting.js';

export function topicHasRecords(topic: string, options: WaitForRecordsOptions): Condition<StoredRecord[]> {
  const { count = 1, partition, readUncommitted } = options;
  const source = partition === undefined ? topic : `${topic}-${partition}`;
  // Each check continues where the previous one has stopped. The array is sparse if only one partition is read.
  const byPartition: ReadResult[] = [];
  const countRecords = (): number => byPartition.reduce((sum, { records }) => sum + records.length, 0);
  return {
    goal: `${plural(count, 'record')} in ${source}`,
    async check(inspector) {
      for (const index of inspector.partitionsOf(topic, partition)) {
        const earlier = byPartition[index] ?? { records: [], position: 0 };
        const { records, position } = await inspector.read(topic, index, { from: earlier.position, readUncommitted });
        byPartition[index] = { records: earlier.records.concat(records), position };
      }
      if (countRecords() < count) return undefined;
      return { result: byPartition.flatMap(({ records }) => records) };
    },
    async describeState(inspector) {
      const withUncommitted = await inspector.records(topic, { partition, readUncommitted: true });
      const hidden = withUncommitted.length - countRecords();
      const counts = byPartition.flatMap(({ records }, index) => `${records.length} in partition ${index}`);
      let state = `It has ${countRecords()}`;
      if (counts.length > 1) state += ` (${counts.join(', ')})`;
      if (hidden > 0) state += `, and ${hidden} that are aborted, or in or behind an open transaction`;
      return `${state}.`;
    },
  };
}

export function groupHasConsumed(host: ClusterHost, group: string): Condition<void> {
  // A handler may commit its offset before it has finished its work.
  const isBusy = () => host.consumersOf(group).some((consumer) => consumer.phase() !== 'idle');
  return {
    goal: `the group '${group}' to consume everything`,
    async check(inspector) {
      if (isBusy() || (await mayHaveLag(host, inspector, group))) return undefined;
      // A producer learns of its commit before the records become visible, so the lag must be read again after this.
      const transactions = await inspector.transactions();
      if (transactions.some(({ state }) => state === 'PrepareCommit')) return undefined;
      if (await mayHaveLag(host, inspector, group)) return undefined;
      return isBusy() ? undefined : { result: undefined };
    },
    async describeState(inspector) {
      const progress = await inspector.groupProgress(group);
      if (isUnknownGroup(progress)) {
        return 'It has no members and no committed offsets: its consumers have stopped, or have another groupId.';
      }
      const lags = await readLags(inspector, progress);
      const state = `It is ${progress.state} with ${plural(progress.members, 'member')}`;
      if (lags.length === 0) return `${state}.`;
      return `${state}, and has not committed ${lags.map(describeLag).join(', ')}.`;
    },
  };
}

/** Holds as soon as `query` does not fail with a temporary error. */
export function querySucceeds<T>(goal: string, query: (inspector: Inspector) => Promise<T>): Condition<T> {
  return { goal, check: async (inspector) => ({ result: await query(inspector) }) };
}

export function topicExists(host: ClusterHost, topic: string): Condition<void> {
  return {
    goal: topic,
    async check() {
      const leaders = host.use((cluster) => cluster.leaders(topic));
      return leaders.length > 0 ? { result: undefined } : undefined;
    },
  };
}

export async function readTotalLag(inspector: Inspector, group: string): Promise<number> {
  const progress = await inspector.groupProgress(group);
  if (isUnknownGroup(progress)) {
    const message = `The group '${group}' has no members and no committed offsets.`;
    throw new BrokerError(ErrorCode.GROUP_ID_NOT_FOUND, message);
  }
  const lags = await readLags(inspector, progress);
  return lags.reduce((sum, { lag }) => sum + lag, 0);
}

async function mayHaveLag(host: ClusterHost, inspector: Inspector, group: string): Promise<boolean> {
  const isServiceRestarting = [...host.services.values()].some((service) => service.willRejoin(group));
  if (isServiceRestarting) return true;
  const description = await inspector.describeGroup(group);
  // During a rebalance, the members' subscriptions are unknown.
  if (description.state !== 'Stable' && description.state !== 'Empty') return true;
  const progress = await inspector.groupProgress(group, description);
  if (progress.partitions.length === 0) return true;
  if (description.isShared) return progress.partitions.some(({ lag }) => lag !== 0);
  for (const { topic, partition, offset } of progress.partitions) {
    const { records } = await inspector.read(topic, partition, { from: offset, limit: 1 });
    if (records.length > 0) return true;
  }
  return false;
}

function isUnknownGroup({ partitions, members }: GroupProgress): boolean {
  return partitions.length === 0 && members === 0;
}

interface PartitionLag {
  readonly name: string;
  readonly offset: number;
  readonly lag: number;
}

/** The partitions with records that the group has not committed. */
async function readLags(inspector: Inspector, progress: GroupProgress): Promise<PartitionLag[]> {
  const reads = progress.partitions.map(async ({ topic, partition, offset, lag }) => {
    const name = `${topic}-${partition}`;
    if (lag !== undefined) return { name, offset, lag };
    const { records } = await inspector.read(topic, partition, { from: offset });
    return { name, offset, lag: records.length };
  });
  const lags = await Promise.all(reads);
  return lags.filter(({ lag }) => lag > 0);
}

function describeLag({ name, offset, lag }: PartitionLag): string {
  return `${plural(lag, 'record')} of ${name} from offset ${offset} on`;
}
