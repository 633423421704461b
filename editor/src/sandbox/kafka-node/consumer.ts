import type { Buffer } from 'buffer';
import { EventEmitter } from 'events';

import type { CoreClient } from '#npm/kafka/core-client.js';
import { errorOf } from '#npm/kafka/failures.js';
import { decodeRecords } from '#npm/kafka/records.js';
import type { OffsetEntry } from '#npm/wasm/kafka_shore.js';
import { printer } from '../output.js';
import { namedError, withCallback, type Callback, type KafkaClient } from './client.js';

const DEFAULTS = {
  groupId: 'kafka-node-group',
  autoCommit: true,
  autoCommitIntervalMs: 5_000,
  fetchMaxWaitMs: 100,
  fetchMinBytes: 1,
  fetchMaxBytes: 1 << 20,
  fromOffset: false,
  paused: false,
  encoding: 'utf8',
  keyEncoding: 'utf8',
};

/** Reads the partitions that it is given. It commits offsets for `groupId`, but does not join that group. */
export class Consumer extends EventEmitter {
  readonly options: typeof DEFAULTS;
  /** The next offset of each partition. */
  readonly payloads: OffsetEntry[];
  #core: CoreClient | undefined;
  #lastCommit = -Infinity;
  #sentCommits = 0;

  constructor(
    readonly client: KafkaClient,
    payloads: (string | (Partial<OffsetEntry> & { topic: string }))[],
    options = {},
  ) {
    super();
    if (!Array.isArray(payloads)) throw new Error('Must have payloads');
    this.options = { ...DEFAULTS, ...options };
    this.payloads = payloads.map((payload) => {
      const given = typeof payload === 'string' ? { topic: payload } : payload;
      return { partition: 0, offset: 0, ...given };
    });
    client.attach(this, () => {
      this.#start().catch((error: Error) => this.emit('error', error));
    });
  }

  commit(force?: boolean | Callback, callback?: Callback): void {
    withCallback(this.#commit(), typeof force === 'function' ? force : callback);
  }

  setOffset(topic: string, partition: number, offset: number): void {
    const payload = this.#find(topic, Number(partition));
    if (payload) payload.offset = offset;
    this.#core?.useIfOpen((cluster, id) => cluster.seek(id, topic, partition, offset));
  }

  pause(): void {
    this.options.paused = true;
  }

  resume(): void {
    this.options.paused = false;
    queueMicrotask(() => this.#poll());
  }

  close(commitFirst?: boolean | Callback, callback?: Callback): void {
    const done = typeof commitFirst === 'function' ? commitFirst : callback;
    this.pause();
    const closeClient: Callback = (error) => {
      if (error) done?.(error);
      else this.client.close(done);
    };
    if (commitFirst === true) this.commit(closeClient);
    else closeClient(null);
  }

  async #start(): Promise<void> {
    const { client, options, payloads } = this;
    await client.loadMetadata();
    this.#checkPartitionsExist();
    if (!options.fromOffset) await this.#loadCommittedOffsets();
    let completedCommits = 0;
    const core = await client.session.open(
      (cluster) => cluster.openConsumer(this.#coreOptions()),
      (event) => {
        if (event.type === 'hasRecords') queueMicrotask(() => this.#poll());
        if (event.type === 'committed') core.settle(completedCommits++, event.error && errorOf(event.error));
        if (event.type === 'failed') queueMicrotask(() => this.emit('error', errorOf(event.error)));
      },
    );
    this.#core = core;
    client.closers.push(() => core.close());
    core.use((cluster, id) => cluster.assign(id, payloads));
    this.#poll();
  }

  #checkPartitionsExist(): void {
    const { client, payloads } = this;
    const topics = new Set(payloads.map(({ topic }) => topic));
    const missing = [...topics].filter((topic) => !client.partitionCounts.has(topic));
    if (missing.length > 0) throw namedError('TopicsNotExistError', `The topic(s) ${missing} do not exist`);
    const unknown = payloads.find(({ topic, partition }) => partition >= client.partitionCounts.get(topic)!);
    if (unknown) {
      // The error of kafka-node names neither the partition nor the cause.
      const { topic, partition } = unknown;
      const last = client.partitionCounts.get(topic)! - 1;
      printer('warn')(`Hint: The topic ${topic} has no partition ${partition}. Its last partition is ${last}.`);
      throw namedError('BrokerNotAvailableError', 'Could not find the leader');
    }
  }

  async #loadCommittedOffsets(): Promise<void> {
    const { client, options, payloads } = this;
    const committed = await client.session.call<OffsetEntry[]>({
      type: 'fetchGroupOffsets',
      group: options.groupId,
      partitions: payloads,
    });
    for (const payload of payloads) payload.offset = 0;
    for (const { topic, partition, offset } of committed) {
      this.setOffset(topic, partition, Math.max(Number(offset), 0));
    }
  }

  #coreOptions() {
    const { groupId, fetchMinBytes: minBytes, fetchMaxBytes: maxBytes, fetchMaxWaitMs: maxWaitTime } = this.options;
    const client = this.client.session.context.options;
    const membership = {
      topics: new Map(),
      sessionTimeout: 30_000,
      rebalanceTimeout: 30_000,
      heartbeatInterval: 3_000,
    };
    return {
      client,
      groupId,
      minBytes,
      maxBytes,
      maxBytesPerPartition: maxBytes,
      maxWaitTime,
      maxInFlight: 5,
      readUncommitted: true,
      rackId: '',
      ...membership,
    };
  }

  #poll(): void {
    const { options, client } = this;
    while (this.#core && !this.#core.failure && !options.paused) {
      const bytes = this.#core.use((cluster, id) => cluster.pollRecords(id));
      if (!bytes) return;
      for (const { topic, partition, messages, highWatermark } of decodeRecords(bytes)) {
        for (const { key, value, offset } of messages) {
          client.host.use((cluster) => cluster.reportConsumed(options.groupId, topic, partition, BigInt(offset)));
          this.#find(topic, partition)!.offset = Number(offset) + 1;
          const message = { topic, value: decode(value, options.encoding), offset: Number(offset), partition };
          this.emit('message', { ...message, highWaterOffset: highWatermark, key: decode(key, options.keyEncoding) });
        }
      }
      this.#autoCommit();
    }
  }

  /** Commits now, or when the interval since the last commit has passed. */
  #autoCommit(): void {
    const now = this.client.session.now();
    if (!this.options.autoCommit || this.#lastCommit > now) return;
    this.#lastCommit = Math.max(now, this.#lastCommit + this.options.autoCommitIntervalMs);
    const timer = setTimeout(() => this.commit(), this.#lastCommit - now);
    this.client.closers.push(async () => clearTimeout(timer));
  }

  async #commit(): Promise<void> {
    const offsets = this.payloads.filter(({ offset }) => offset > 0);
    if (!this.#core || offsets.length === 0) return;
    this.#core.use((cluster, id) => cluster.commit(id, offsets));
    await this.#core.expect(this.#sentCommits++);
  }

  #find(topic: string, partition: number): OffsetEntry | undefined {
    return this.payloads.find((payload) => payload.topic === topic && payload.partition === partition);
  }
}

const decode = (bytes: Buffer | null, encoding: string) =>
  bytes && encoding !== 'buffer' ? bytes.toString(encoding as BufferEncoding) : bytes;
