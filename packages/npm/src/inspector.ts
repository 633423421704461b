import { toBuffer } from './bytes.js';
import { ErrorCode } from './error-codes.js';
import { BrokerError, ClosedError, InvalidOptionError } from './errors.js';
import type { ClusterHost } from './host.js';
import { AssignerProtocol } from './kafka/assigners.js';
import { CoreClient } from './kafka/core-client.js';
import { BEGINNING, END } from './kafka/offsets.js';
import { decodeRecords } from './kafka/records.js';
import { readRetry } from './kafka/retry.js';
import type { AclEntry } from './kafka/types/admin.js';
import type { GroupDescription, MemberDescription } from './kafka/types/common.js';
import type { ProducerState, RecordsOptions, StoredRecord, TopicOptions, TransactionState } from './types.js';
import type {
  AdminCall,
  CallOutcome,
  Failure,
  GroupOffset,
  ListedOffset,
  Membership,
  ShareOffset,
} from './wasm/kafka_shore.js';

const TIMEOUT_MILLIS = 30_000;

/** The records of a partition from some offset on. */
export interface ReadResult {
  readonly records: StoredRecord[];
  /** Where to continue. */
  readonly position: number;
}

/** A group's state, and its next offset in each partition that it reads. */
export interface GroupProgress {
  readonly state: string;
  readonly members: number;
  readonly partitions: readonly PartitionProgress[];
}

interface PartitionProgress {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /** Only in a share group: the records that it has not finished, or -1 before its first fetch. */
  readonly lag?: number;
}

type GroupSummary = Membership & { readonly isShared?: boolean };

/** The calls behind the methods of `KafkaShore`. They never wait for a retry, because the cluster may be paused. */
export class Inspector {
  readonly #client: CoreClient;

  constructor(host: ClusterHost) {
    if (host.readyBrokers().length === 0) throw new ClosedError('No broker is running.');
    const owner = { clientId: 'shore-inspector', kind: 'admin client', listener: () => undefined };
    this.#client = new CoreClient(host, readRetry({ retries: 0 }), (cluster) => cluster.openDirectAdmin(), owner);
  }

  close(): void {
    this.#client.abort();
  }

  async createTopic(
    name: string,
    { partitions = -1, replication = -1 }: TopicOptions,
    configs: Record<string, string>,
  ): Promise<void> {
    const topics = [{ name, partitions, replication, replicas: [], configs }];
    await this.#call<CallOutcome[]>(`create the topic '${name}'`, {
      type: 'createTopics',
      topics,
      validateOnly: false,
    });
  }

  async createAcls(acls: AclEntry[]): Promise<void> {
    await this.#call<CallOutcome[]>('create the ACLs', { type: 'createAcls', acls });
  }

  /** Reads one partition or all, up to their current end. */
  async records(topic: string, { partition, readUncommitted }: RecordsOptions): Promise<StoredRecord[]> {
    const partitions = this.partitionsOf(topic, partition);
    const results = await Promise.all(partitions.map((index) => this.read(topic, index, { readUncommitted })));
    return results.flatMap(({ records }) => records);
  }

  async producers(topic: string, partition: number): Promise<ProducerState[]> {
    const broker = this.leaderOf(topic, partition);
    return this.#call(`describe the producers of ${topic}-${partition}`, {
      type: 'describeProducers',
      broker,
      partition: { topic, partition },
    });
  }

  async transactions(): Promise<TransactionState[]> {
    const describe = async (broker: number): Promise<TransactionState[]> => {
      const ids = await this.#call<string[]>('list transactions', { type: 'listTransactions', broker });
      return this.#call('describe transactions', { type: 'describeTransactions', broker, ids });
    };
    const brokers = [...this.#client.host.readyBrokers()];
    const byBroker = await Promise.all(brokers.map(describe));
    return byBroker.flat();
  }

  /** Each type of group has its own API, to which the other types are unknown. */
  async describeGroup(group: string): Promise<GroupSummary> {
    const operation = `describe the group '${group}'`;
    const { state, members } = await this.#call<GroupDescription>(operation, { type: 'describeGroup', group });
    const classic = { state, members: members.length, topics: members.flatMap(subscribedTopicsOf) };
    if (state !== 'Dead') return classic;
    const [consumerGroup] = await this.#call<Membership[]>(operation, { type: 'describeConsumerGroup', group });
    if (consumerGroup) return consumerGroup;
    const [shareGroup] = await this.#call<Membership[]>(operation, { type: 'describeShareGroup', group });
    return shareGroup ? { ...shareGroup, isShared: true } : classic;
  }

  /** Includes the partitions that the members have subscribed to, but have not committed an offset for. */
  async groupProgress(group: string, description?: GroupSummary): Promise<GroupProgress> {
    const { state, members, topics: subscribed, isShared } = description ?? (await this.describeGroup(group));
    if (isShared) return { state, members, partitions: await this.#shareProgress(group, subscribed) };
    const committed = await this.#call<GroupOffset[]>(`describe the group '${group}'`, {
      type: 'fetchGroupOffsets',
      group,
      partitions: null,
    });
    // A consumer whose session has expired is no longer a member, but it will join again.
    const consumers = this.#client.host.consumersOf(group);
    const topics = new Set([
      ...subscribed,
      ...consumers.flatMap((consumer) => [...consumer.topics.keys()]),
      ...committed.map(({ topic }) => topic),
    ]);
    const nextOffsetOf = (topic: string, partition: number): number => {
      const commit = committed.find((entry) => entry.topic === topic && entry.partition === partition);
      if (commit && Number(commit.offset) >= 0) return Number(commit.offset);
      const starts = consumers.map(({ startOffsets }) => startOffsets.get(`${topic}-${partition}`) ?? 0);
      return Math.max(0, ...starts);
    };
    const partitions = [];
    for (const topic of topics) {
      for (const partition of this.#leaders(topic).keys()) {
        partitions.push({ topic, partition, offset: nextOffsetOf(topic, partition) });
      }
    }
    return { state, members, partitions };
  }

  async #shareProgress(group: string, subscribed: string[]): Promise<PartitionProgress[]> {
    const stored = await this.#call<ShareOffset[]>(`describe the group '${group}'`, {
      type: 'describeShareOffsets',
      group,
    });
    const partitions = stored.filter(({ lag }) => lag >= 0);
    for (const topic of new Set(subscribed)) {
      for (const partition of this.#leaders(topic).keys()) {
        const hasStarted = partitions.some((entry) => entry.topic === topic && entry.partition === partition);
        if (!hasStarted) partitions.push({ topic, partition, offset: -1, lag: -1 });
      }
    }
    return partitions;
  }

  /** All partitions of a topic, or only one. Fails if they do not exist. */
  partitionsOf(topic: string, only: number | undefined): number[] {
    const count = this.#leaders(topic).length;
    if (count === 0) {
      throw new BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `The topic '${topic}' does not exist.`);
    }
    if (only !== undefined && only >= count) {
      throw new InvalidOptionError(`${topic} has no partition ${only}; its partitions are 0 to ${count - 1}`);
    }
    return only === undefined ? Array.from({ length: count }, (_, partition) => partition) : [only];
  }

  leaderOf(topic: string, partition: number): number {
    const [index] = this.partitionsOf(topic, partition);
    const leader = this.#leaders(topic)[index!]!;
    if (this.#client.host.readyBrokers().includes(leader)) return leader;
    throw new BrokerError(
      ErrorCode.LEADER_NOT_AVAILABLE,
      `${topic}-${partition} has no running leader. Start its broker, or let time pass until another one leads.`,
    );
  }

  /** Reads up to the end, or until it has at least `limit` records. Transaction markers are skipped. */
  async read(
    topic: string,
    partition: number,
    { from = 0, limit = Infinity, readUncommitted = false },
  ): Promise<ReadResult> {
    const operation = `read ${topic}-${partition}`;
    const target = { broker: this.leaderOf(topic, partition), partition: { topic, partition } };
    const listOffset = async (timestamp: number): Promise<number> => {
      const [listed] = await this.#call<ListedOffset[]>(operation, { type: 'listOffsets', ...target, timestamp });
      return Number(listed!.offset);
    };
    const queries = [listOffset(BEGINNING)];
    // A new leader refuses this query while its high watermark could be below the old leader's. The error makes the
    // caller retry, which costs no time with `clock: 'auto'`.
    if (this.#client.host.activity) queries.push(listOffset(END));
    const [logStart] = await Promise.all(queries);
    const records: StoredRecord[] = [];
    let next = Math.max(from, logStart!);
    let end = Infinity;
    while (next < end && records.length < limit) {
      const request: AdminCall = { type: 'fetch', ...target, offset: next, readUncommitted };
      const fetched = await this.#call<Uint8Array>(operation, request);
      const { messages, position, highWatermark } = decodeRecords(fetched)[0]!;
      for (const { offset, timestamp, key, value, headers } of messages) {
        if (Number(offset) >= next) records.push({ partition, offset, timestamp, key, value, headers });
      }
      // An open transaction stops the read before the high watermark.
      if (position <= next) break;
      end = Math.min(end, highWatermark);
      next = position;
    }
    return { records, position: next };
  }

  #leaders(topic: string): Int32Array {
    return this.#client.host.use((cluster) => cluster.leaders(topic));
  }

  /** Turns the errors of kafkajs, and errors within the result, into those of our own API. */
  async #call<T>(operation: string, call: AdminCall): Promise<T> {
    let result: T;
    try {
      const callId = this.#client.use((cluster, id) => cluster.callAdmin(id, call, TIMEOUT_MILLIS, 0));
      result = await this.#client.expect<T>(callId);
    } catch (error) {
      throw toOwnError(operation, error as Error);
    }
    const entries: { error?: Failure }[] = Array.isArray(result) ? result : [];
    for (const { error } of entries) {
      if (error) throw toOwnError(operation, error);
    }
    return result;
  }
}

function toOwnError(operation: string, error: { code?: number | null; message: string; name?: string }): Error {
  const message = `The broker cannot ${operation}: ${error.message}`;
  if (typeof error.code === 'number') return new BrokerError(error.code, message);
  if (error.name === 'KafkaJSNonRetriableError') return new InvalidOptionError(error.message);
  if (error.name === 'KafkaJSConnectionError' || error.name === 'KafkaJSConnectionClosedError') {
    return new ClosedError('The broker closed the connection.');
  }
  return new BrokerError(ErrorCode.NETWORK_EXCEPTION, message);
}

function subscribedTopicsOf({ memberMetadata }: MemberDescription): string[] {
  if (memberMetadata.length === 0) return [];
  return AssignerProtocol.MemberMetadata.decode(toBuffer(memberMetadata))!.topics;
}
