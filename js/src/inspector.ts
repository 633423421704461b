import { toBuffer } from './bytes.js';
import { BrokerError, ClosedError, InvalidOptionError } from './errors.js';
import type { ClusterHost } from './host.js';
import { AssignerProtocol } from './kafka/assigners.js';
import { CoreClient } from './kafka/core-client.js';
import { BEGINNING, END } from './kafka/offsets.js';
import { decodeRecords } from './kafka/records.js';
import { readRetry } from './kafka/retry.js';
import type { GroupDescription } from './kafka/types/common.js';
import type { ProducerState, StoredRecord, TopicOptions, TransactionState } from './types.js';
import type { AdminCall, CallOutcome, Failure, GroupOffset, ListedOffset } from './wasm/kafka_shore.js';

export const UNKNOWN_TOPIC = 3;
const LEADER_NOT_AVAILABLE = 5;
const NETWORK_EXCEPTION = 13;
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
  readonly partitions: readonly { readonly topic: string; readonly partition: number; readonly offset: number }[];
}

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

  /** Reads one partition or all, up to their current end. */
  async records(topic: string, partition: number | undefined, readUncommitted: boolean): Promise<StoredRecord[]> {
    const readings = this.partitionsOf(topic, partition).map((partition) =>
      this.read(topic, partition, { readUncommitted }),
    );
    return (await Promise.all(readings)).flatMap(({ records }) => records);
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
    return (await Promise.all([...this.#client.host.readyBrokers()].map(describe))).flat();
  }

  /** Includes the partitions that the members have subscribed to, but have not committed an offset for. */
  async groupProgress(group: string): Promise<GroupProgress> {
    const operation = `describe the group '${group}'`;
    const { state, members } = await this.#call<GroupDescription>(operation, { type: 'describeGroup', group });
    const committed = await this.#call<GroupOffset[]>(operation, {
      type: 'fetchGroupOffsets',
      group,
      partitions: null,
    });
    const subscribed = members.flatMap(({ memberMetadata: bytes }) =>
      bytes.length > 0 ? AssignerProtocol.MemberMetadata.decode(toBuffer(bytes))!.topics : [],
    );
    const { host } = this.#client;
    // A consumer whose session has expired is no member, but it will join again.
    const consumers = [...host.consumers].filter(({ groupId }) => groupId === group);
    subscribed.push(...consumers.flatMap(({ topics }) => [...topics.keys()]));
    const offsetOf = (topic: string, partition: number): number => {
      const found = Number(
        committed.find((entry) => entry.topic === topic && entry.partition === partition)?.offset ?? -1,
      );
      const starts = consumers.map(({ startOffsets }) => startOffsets.get(`${topic}-${partition}`) ?? 0);
      return found >= 0 ? found : Math.max(0, ...starts);
    };
    const partitions = [...new Set([...subscribed, ...committed.map(({ topic }) => topic)])].flatMap((topic) =>
      Array.from(this.#leaders(topic), (_, partition) => ({ topic, partition, offset: offsetOf(topic, partition) })),
    );
    return { state, members: members.length, partitions };
  }

  /** All partitions of a topic, or only one. Fails if they do not exist. */
  partitionsOf(topic: string, only: number | undefined): number[] {
    const count = this.#leaders(topic).length;
    if (count === 0) throw new BrokerError(UNKNOWN_TOPIC, `The topic '${topic}' does not exist.`);
    if (only !== undefined && only >= count) {
      throw new InvalidOptionError(`${topic} has no partition ${only}; its partitions are 0 to ${count - 1}`);
    }
    return only === undefined ? Array.from({ length: count }, (_, partition) => partition) : [only];
  }

  leaderOf(topic: string, partition: number): number {
    const leader = this.#leaders(topic)[this.partitionsOf(topic, partition)[0]!]!;
    if (this.#client.host.readyBrokers().includes(leader)) return leader;
    throw new BrokerError(
      LEADER_NOT_AVAILABLE,
      `${topic}-${partition} has no running leader. Start its broker, or let time pass until another one leads.`,
    );
  }

  /** Reads up to the end, or until it has at least `limit` records. Transaction markers are no records. */
  async read(
    topic: string,
    partition: number,
    { from = 0, limit = Infinity, readUncommitted = false },
  ): Promise<ReadResult> {
    const [operation, at, broker] = [
      `read ${topic}-${partition}`,
      { topic, partition },
      this.leaderOf(topic, partition),
    ];
    const list = async (timestamp: number) =>
      Number(
        (await this.#call<ListedOffset[]>(operation, { type: 'listOffsets', partition: at, timestamp, broker }))[0]!
          .offset,
      );
    // A new leader refuses to name its end while that could be below the end of the old one. Only this clock waits for it.
    const [first] = await Promise.all([list(BEGINNING), this.#client.host.activity && list(END)]);
    const records: StoredRecord[] = [];
    from = Math.max(from, first);
    for (let end = Infinity; from < end && records.length < limit; ) {
      const fetched = await this.#call<Uint8Array>(operation, {
        type: 'fetch',
        broker,
        partition: at,
        offset: from,
        readUncommitted,
      });
      const { messages, position, highWatermark } = decodeRecords(fetched)[0]!;
      for (const { offset, timestamp, key, value, headers } of messages) {
        if (Number(offset) >= from) records.push({ partition, offset, timestamp, key, value, headers });
      }
      // An open transaction stops the read before the high watermark.
      if (position <= from) break;
      end = Math.min(end, highWatermark);
      from = position;
    }
    return { records, position: from };
  }

  #leaders(topic: string): Int32Array {
    return this.#client.host.use((cluster) => cluster.leaders(topic));
  }

  /** Turns the errors of kafkajs, and errors within the result, into those of our own API. */
  async #call<T>(operation: string, call: AdminCall): Promise<T> {
    const fail = ({ code, message, name }: { code?: number | null; message: string; name?: string }): never => {
      if (typeof code === 'number') throw new BrokerError(code, `The broker cannot ${operation}: ${message}`);
      if (name === 'KafkaJSNonRetriableError') throw new InvalidOptionError(message);
      throw name?.includes('Connection')
        ? new ClosedError('The broker closed the connection.')
        : new BrokerError(NETWORK_EXCEPTION, `The broker cannot ${operation}: ${message}`);
    };
    const send = async () =>
      this.#client.expect<T>(this.#client.use((cluster, id) => cluster.callAdmin(id, call, TIMEOUT_MILLIS, 0)));
    const result = await send().catch(fail);
    const error = Array.isArray(result) && (result as { error?: Failure }[]).find((entry) => entry.error)?.error;
    return error ? fail(error) : result;
  }
}
