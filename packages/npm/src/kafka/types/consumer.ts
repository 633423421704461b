import type { Buffer } from '../../types.js';
import type { PartitionAssigner } from './assigners.js';
import type {
  GroupDescription,
  IHeaders,
  Offsets,
  TopicPartition,
  TopicPartitionOffset,
  TopicPartitionOffsetAndMetadata,
  TopicPartitions,
} from './common.js';
import type { RetryOptions } from './config.js';
import type { ConsumerEvents, KafkaClient } from './events.js';

/** Reads topics as a member of a group. */
export interface Consumer extends KafkaClient<ConsumerEvents> {
  subscribe(subscription: ConsumerSubscribeTopics | ConsumerSubscribeTopic): Promise<void>;
  /** Joins the group and begins to read. Resolves when the consumer has its partitions. */
  run(config?: ConsumerRunConfig): Promise<void>;
  /** Finishes the current messages and leaves the group. */
  stop(): Promise<void>;
  pause(topics: { topic: string; partitions?: number[] }[]): void;
  resume(topics: { topic: string; partitions?: number[] }[]): void;
  paused(): TopicPartitions[];
  /** Seeks to an offset, as soon as the partition is assigned to this member. */
  seek(target: TopicPartitionOffset): void;
  commitOffsets(offsets: TopicPartitionOffsetAndMetadata[]): Promise<void>;
  describeGroup(): Promise<GroupDescription>;
}

export interface ConsumerConfig {
  groupId: string;
  partitionAssigners?: PartitionAssigner[];
  sessionTimeout?: number;
  rebalanceTimeout?: number;
  heartbeatInterval?: number;
  minBytes?: number;
  maxBytes?: number;
  maxBytesPerPartition?: number;
  maxWaitTimeInMs?: number;
  readUncommitted?: boolean;
  rackId?: string;
  retry?: RetryOptions;
  metadataMaxAge?: number;
  allowAutoTopicCreation?: boolean;
  maxInFlightRequests?: number;
}

export type ConsumerSubscribeTopics = { topics: (string | RegExp)[]; fromBeginning?: boolean };
export type ConsumerSubscribeTopic = { topic: string | RegExp; fromBeginning?: boolean };

export interface ConsumerRunConfig {
  eachMessage?: EachMessageHandler;
  eachBatch?: EachBatchHandler;
  /** Whether a batch counts as processed when `eachBatch` returns. */
  eachBatchAutoResolve?: boolean;
  /** Commits after each batch, and within a batch after an interval or a number of messages. */
  autoCommit?: boolean;
  autoCommitInterval?: number | null;
  autoCommitThreshold?: number | null;
  partitionsConsumedConcurrently?: number;
}

export type EachMessageHandler = (payload: EachMessagePayload) => Promise<void>;
export type EachBatchHandler = (payload: EachBatchPayload) => Promise<void>;

interface HandlerPayload {
  /** Rejects if the group rebalances. As in kafkajs, nothing else sends heartbeats while a handler runs. */
  heartbeat(): Promise<void>;
  /** Pauses the partition, and returns a function that resumes it. */
  pause(): () => void;
}

export interface EachMessagePayload extends HandlerPayload, TopicPartition {
  message: KafkaMessage;
}

export interface EachBatchPayload extends HandlerPayload {
  batch: Batch;
  /** Marks the messages up to this one as processed. */
  resolveOffset(offset: string): void;
  commitOffsetsIfNecessary(offsets?: Offsets): Promise<void>;
  uncommittedOffsets(): Offsets;
  isRunning(): boolean;
  /** Whether a seek has made the batch stale. */
  isStale(): boolean;
}

export type { EachBatchPayload as ConsumerEachBatchPayload, EachMessagePayload as ConsumerEachMessagePayload };

/** The messages of a partition that were read together. */
export interface Batch extends TopicPartition {
  highWatermark: string;
  messages: KafkaMessage[];
  isEmpty(): boolean;
  firstOffset(): string | null;
  lastOffset(): string;
  offsetLag(): string;
  offsetLagLow(): string;
}

type Entry = { key: Buffer | null; value: Buffer | null; offset: string; timestamp: string; attributes: number };
export type RecordBatchEntry = Entry & { headers: IHeaders; size?: never };
/** The format of brokers before 0.11. These clients never return it. */
export type MessageSetEntry = Entry & { headers?: never; size: number };
export type KafkaMessage = RecordBatchEntry | MessageSetEntry;
