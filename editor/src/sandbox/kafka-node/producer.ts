import { Buffer } from 'buffer';
import { EventEmitter } from 'events';

import { logLevel, type Producer as OurProducer } from '#npm/entry/api.js';
import { kafkaOf } from '#npm/kafka/kafka.js';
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
    const needsCustom = partitionerType === Producer.PARTITIONER_TYPES.custom;
    const hasCustom = custom !== undefined;
    if (needsCustom !== hasCustom) {
      throw new Error('A custom partitioner and partitionerType 4 need each other.');
    }
    this.#partitioner = custom ?? createPartitioner(partitionerType);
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
    const topicMessages = payloads.map((payload) => ({ topic: payload.topic, messages: this.#messagesOf(payload) }));
    await this.client.connecting;
    if (!this.client.ready) throw namedError('BrokerNotAvailableError', 'Broker not available');
    this.#producer ??= this.#open();
    const producer = await this.#producer;
    const sent = await producer.sendBatch({
      topicMessages,
      acks: this.#acks,
      compression: payloads[0]?.attributes ?? 0,
    });
    const hasNewTopic = payloads.some(({ topic }) => !this.client.partitionCounts.has(topic));
    if (hasNewTopic) await this.client.loadMetadata();
    if (this.#acks === 0) return { result: 'no ack' };
    const offsets: Record<string, Record<number, number>> = {};
    for (const { topicName, partition, baseOffset } of sent) {
      offsets[topicName] ??= {};
      offsets[topicName][partition] = Number(baseOffset);
    }
    return offsets;
  }

  #messagesOf(payload: Payload) {
    const partitionCount = this.client.partitionCounts.get(payload.topic) ?? 0;
    const partitions = Array.from({ length: partitionCount }, (_, index) => index);
    const partition = payload.partition ?? this.#partitioner(partitions, payload.key) ?? 0;
    const timestamp = payload.timestamp ? String(payload.timestamp) : undefined;
    return [payload.messages].flat().map((message) => {
      const { key, value } = message instanceof KeyedMessage ? message : { key: payload.key, value: message };
      return { key: toBytes(key), value: toBytes(value), partition, timestamp };
    });
  }

  async #open(): Promise<OurProducer> {
    const kafka = kafkaOf({ clientId: this.client.clientId, logLevel: logLevel.NOTHING }, this.client.host);
    const producer = kafka.producer();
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

function createPartitioner(type: number): Partitioner {
  const { random, cyclic, keyed } = Producer.PARTITIONER_TYPES;
  let count = 0;
  return (partitions, key) => {
    if (partitions.length === 0) return undefined;
    switch (Number(type)) {
      case random:
        return partitions[Math.floor(Math.random() * partitions.length)];
      case cyclic:
        return partitions[count++ % partitions.length];
      case keyed:
        return partitions[hash(String(key ?? '')) % partitions.length];
      default:
        return partitions[0];
    }
  };
}

function toBytes(value: unknown): Bytes {
  if (value == null) return null;
  return Buffer.isBuffer(value) ? value : String(value);
}

/**
 * Java's hash of strings, in 31 bits and never 0. Other clients use murmur2 or CRC32, so they choose other partitions.
 */
function hash(key: string): number {
  return key.split('').reduce((sum, character) => (sum * 31 + character.charCodeAt(0)) % 2 ** 31, 0) || 1;
}
