// Converts offsets between the form of kafkajs, with strings, and that of the core.
import type { OffsetEntry } from '../wasm/kafka_shore.js';
import { check, readArray, readName, readNumber, readOffset } from './arguments.js';
import type { Offsets, TopicPartition, TopicPartitionOffsetAndMetadata } from './types/common.js';

/** Kafka's sentinel offsets and timestamps for the end and the beginning of a partition. */
export const END = -1;
export const BEGINNING = -2;
/** A broker closes the connection of a request with a longer string, and a consumer would retry its commit for ever. */
const MAX_STRING_BYTES = 32_767;

export function readOffsetEntry(
  { topic, partition, offset, metadata }: TopicPartitionOffsetAndMetadata,
  min = 0,
): OffsetEntry {
  check(metadata == null || typeof metadata === 'string', 'metadata', metadata, 'a string or null');
  const metadataBytes = new TextEncoder().encode(metadata ?? '').length;
  check(metadataBytes <= MAX_STRING_BYTES, 'metadata', metadata, `at most ${MAX_STRING_BYTES} bytes`);
  return {
    topic: readName('topic', topic),
    partition: readNumber('partition', partition),
    offset: readOffset(offset, min),
    metadata,
  };
}

export function fromOffsets({ topics }: Offsets, min = 0): OffsetEntry[] {
  return readArray('topics', topics).flatMap(({ topic, partitions }) =>
    readArray('partitions', partitions).map((entry) => readOffsetEntry({ ...entry, topic }, min)),
  );
}

export function toOffsets(offsets: readonly OffsetEntry[]): Offsets {
  return { topics: byTopic(offsets, ({ partition, offset }) => ({ partition, offset: String(offset) })) };
}

/** Groups partitions by topic, and maps each one with `describe`. */
export function byTopic<P extends TopicPartition, T>(
  entries: Iterable<P>,
  describe: (entry: P) => T,
): { topic: string; partitions: T[] }[] {
  const topics = new Map<string, T[]>();
  for (const entry of entries) {
    const partitions = topics.get(entry.topic) ?? [];
    partitions.push(describe(entry));
    topics.set(entry.topic, partitions);
  }
  return [...topics].map(([topic, partitions]) => ({ topic, partitions }));
}

/** The partition ids of each topic. */
export function toAssignment(entries: Iterable<TopicPartition>): Record<string, number[]> {
  const topics = byTopic(entries, ({ partition }) => partition);
  return Object.fromEntries(topics.map(({ topic, partitions }) => [topic, partitions]));
}
