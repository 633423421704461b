import type { Buffer } from '../../types.js';
import type { CompressionTypes } from '../constants.js';
import type { IHeaders, Offsets, PartitionMetadata } from './common.js';
import type { RetryOptions } from './config.js';
import type { KafkaClient, ProducerEvents } from './events.js';

export interface Producer extends KafkaClient<ProducerEvents>, Sender {
  isIdempotent(): boolean;
  /** Begins a transaction. Only the messages that the returned object sends belong to it. */
  transaction(): Promise<Transaction>;
}

export interface Transaction extends Sender {
  /** Commits the offsets of a group together with the messages. */
  sendOffsets(offsets: Offsets & { consumerGroupId: string }): Promise<void>;
  commit(): Promise<void>;
  abort(): Promise<void>;
  isActive(): boolean;
}

/** Each call sends one batch to each partition, and returns the partition and offset of each batch. */
export interface Sender {
  send(record: ProducerRecord): Promise<RecordMetadata[]>;
  sendBatch(batch: ProducerBatch): Promise<RecordMetadata[]>;
}

export interface ProducerConfig {
  createPartitioner?: ICustomPartitioner;
  retry?: RetryOptions;
  metadataMaxAge?: number;
  allowAutoTopicCreation?: boolean;
  idempotent?: boolean;
  transactionalId?: string;
  transactionTimeout?: number;
  maxInFlightRequests?: number;
}

export interface Message {
  key?: Buffer | string | null;
  value: Buffer | string | null;
  partition?: number;
  headers?: IHeaders;
  /** In milliseconds since 1970. Defaults to the cluster's clock. */
  timestamp?: string;
}

interface SendOptions {
  /** -1: all in-sync replicas, 1: the leader, 0: no acknowledgement. */
  acks?: number;
  /** How long the leader may wait for its followers, in milliseconds. */
  timeout?: number;
  compression?: CompressionTypes;
}

export type TopicMessages = { topic: string; messages: Message[] };
export type ProducerRecord = SendOptions & TopicMessages;
export type ProducerBatch = SendOptions & { topicMessages?: TopicMessages[] };

export interface RecordMetadata {
  topicName: string;
  partition: number;
  errorCode: number;
  baseOffset?: string;
  logAppendTime?: string;
  logStartOffset?: string;
  /** Only brokers before 0.11 return these two. */
  offset?: string;
  timestamp?: string;
}

/** Creates a function that chooses the partition of a message. */
export type ICustomPartitioner = () => (args: PartitionerArgs) => number;
export type PartitionerArgs = { topic: string; partitionMetadata: PartitionMetadata[]; message: Message };
export type { ICustomPartitioner as DefaultPartitioner, ICustomPartitioner as LegacyPartitioner };
