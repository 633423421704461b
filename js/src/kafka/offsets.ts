// Converts offsets between the form of kafkajs, with strings, and that of the core.
import type { GivenOffset, Place } from '../wasm/kafka_shore.js';
import { check, readArray, readName, readNumber, readOffset } from './arguments.js';
import type { Offsets, TopicPartitionOffsetAndMetadata } from './types/common.js';

/** The offsets and timestamps that stand for the end and the beginning of a partition. */
export const [END, BEGINNING] = [-1, -2];

export function readGivenOffset({ topic, partition, offset, metadata }: TopicPartitionOffsetAndMetadata, least = 0): GivenOffset {
  check(metadata == null || typeof metadata === 'string', 'metadata', metadata, 'a string or null');
  return { topic: readName('topic', topic), partition: readNumber('partition', partition), offset: readOffset(offset, least), metadata };
}

export function fromOffsets({ topics }: Offsets, least = 0): GivenOffset[] {
  return readArray('topics', topics).flatMap(({ topic, partitions }) =>
    readArray('partitions', partitions).map((entry) => readGivenOffset({ ...entry, topic }, least)),
  );
}

export function toOffsets(offsets: readonly GivenOffset[]): Offsets {
  return { topics: byTopic(offsets, ({ partition, offset }) => ({ partition, offset: String(offset) })) };
}

/** Lists the partitions of each topic. `describe` returns what the list has for a partition. */
export function byTopic<P extends Place, T>(places: Iterable<P>, describe: (place: P) => T): { topic: string; partitions: T[] }[] {
  const topics = new Map<string, T[]>();
  for (const place of places) {
    const partitions = topics.get(place.topic) ?? [];
    partitions.push(describe(place));
    topics.set(place.topic, partitions);
  }
  return [...topics].map(([topic, partitions]) => ({ topic, partitions }));
}

/** The numbers of the partitions of each topic. */
export function toAssignment(places: Iterable<Place>): Record<string, number[]> {
  return Object.fromEntries(byTopic(places, ({ partition }) => partition).map(({ topic, partitions }) => [topic, partitions]));
}
