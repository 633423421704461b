import { Buffer } from 'buffer';
import { EventEmitter } from 'events';

import { logLevel, type Producer as OurProducer } from '../../../../js/src/entry/api.js';
import { kafkaOf } from '../../../../js/src/kafka/kafka.js';
import { namedError, withCallback, type Callback, type KafkaClient } from './client.js';

type Bytes = string | Buffer | null;
type Partitioner = (partitions: number[], key: Bytes | undefined) => number | undefined;

interface Payload {
  topic: string;
  messages: Bytes | KeyedMessage | (Bytes | KeyedMessage)[];
  key?: Bytes;
  partition?: number;
  /** The compression: 0 for none, 1 for gzip, 2 for Snappy. */
  attributes?: number;
  timestamp?: number;
}

interface Options {
  requireAcks?: number;
  partitionerType?: number;
}

export class KeyedMessage {
  constructor(
    readonly key: Bytes,
    readonly value: Bytes,
  ) {}
}

export class Producer extends EventEmitter {
  static readonly PARTITIONER_TYPES = { default: 0, random: 1, cyclic: 2, keyed: 3, custom: 4 };
  ready = false;
  readonly #acks: number;
  readonly #partitioner: Partitioner;
  #producer: Promise<OurProducer> | undefined;

  constructor(
    readonly client: KafkaClient,
    { requireAcks = 1, partitionerType = 0 }: Options = {},
    custom?: Partitioner,
  ) {
    super();
    if ((custom !== undefined) !== (partitionerType === 4)) {
      throw new Error('A custom partitioner and partitionerType 4 need each other.');
    }
    let count = 0;
    const partitioners: Partitioner[] = [
      (all) => all[0],
      (all) => all[Math.floor(Math.random() * all.length)],
      (all) => all[all.length && count++ % all.length],
      (all, key) => all[hash(String(key ?? '')) % all.length],
    ];
    this.#partitioner = custom ?? partitioners[partitionerType] ?? partitioners[0]!;
    this.#acks = requireAcks;
    client.attach(this, () => {
      this.ready = true;
      this.emit('ready');
    });
  }

  /** The result has the first offset of each partition, by topic. */
  send(payloads: Payload[], callback?: Callback): void {
    withCallback(this.#send(payloads), callback);
  }

  close(callback?: Callback): void {
    this.client.close(callback);
  }

  async #send(payloads: Payload[]): Promise<object> {
    const topicMessages = payloads.map(({ topic, key, partition, timestamp, messages }) => {
      partition ??= this.#partitioner([...Array(this.client.partitionCounts.get(topic) ?? 0).keys()], key) ?? 0;
      const toMessage = (one: Bytes | KeyedMessage) => (one instanceof KeyedMessage ? one : { key, value: one });
      const common = { partition, ...(timestamp && { timestamp: String(timestamp) }) };
      return {
        topic,
        messages: [messages]
          .flat()
          .map(toMessage)
          .map(({ key, value }) => ({ key: toBytes(key), value: toBytes(value), ...common })),
      };
    });
    await this.client.connecting;
    if (!this.client.ready) throw namedError('BrokerNotAvailableError', 'Broker not available');
    const producer = await (this.#producer ??= this.#open());
    const sent = await producer.sendBatch({
      topicMessages,
      acks: this.#acks,
      compression: payloads[0]?.attributes ?? 0,
    });
    if (payloads.some(({ topic }) => !this.client.partitionCounts.has(topic))) await this.client.loadMetadata();
    if (this.#acks === 0) return { result: 'no ack' };
    const offsets: Record<string, Record<number, number>> = {};
    for (const { topicName, partition, baseOffset } of sent) {
      (offsets[topicName] ??= {})[partition] = Number(baseOffset);
    }
    return offsets;
  }

  async #open(): Promise<OurProducer> {
    const producer = kafkaOf(
      { clientId: this.client.clientId, logLevel: logLevel.NOTHING },
      this.client.host,
    ).producer();
    this.client.closers.push(() => producer.disconnect());
    await producer.connect();
    return producer;
  }
}

export class HighLevelProducer extends Producer {
  constructor(client: KafkaClient, options: Options = {}, custom?: Partitioner) {
    super(client, { partitionerType: Producer.PARTITIONER_TYPES.cyclic, ...options }, custom);
  }
}

const toBytes = (value: unknown): Bytes => (value == null ? null : Buffer.isBuffer(value) ? value : String(value));

/** Java's hash of strings, in 31 bits and never 0. Other clients use murmur2 or CRC32, so they choose other partitions. */
function hash(key: string): number {
  return key.split('').reduce((sum, character) => (sum * 31 + character.charCodeAt(0)) % 2 ** 31, 0) || 1;
}
