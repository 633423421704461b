import { encoder } from '../bytes.js';
import type { ICustomPartitioner } from './types/producer.js';

/**
 * Chooses the partition by a hash of the key. Messages without a key are distributed round-robin, starting at a
 * random partition. An explicit `partition` takes precedence.
 */
function partitionerWith(hash: (key: Uint8Array) => number): ICustomPartitioner {
  return () => {
    const counters = new Map<string, number>();
    return ({ topic, partitionMetadata, message }) => {
      if (message.partition !== undefined && message.partition !== null) return message.partition;
      if (message.key !== undefined && message.key !== null) {
        return (hash(bytesOf(message.key)) & 0x7fffffff) % partitionMetadata.length;
      }
      const counter = counters.get(topic) ?? drawRandom();
      counters.set(topic, counter + 1);
      const isPartlyOffline = !partitionMetadata.every(hasLeader) && partitionMetadata.some(hasLeader);
      const partitions = isPartlyOffline ? partitionMetadata.filter(hasLeader) : partitionMetadata;
      return partitions[counter % partitions.length]!.partitionId;
    };
  };
}

let drawRandom = (): number => Math.floor(Math.random() * 2 ** 32);

/**
 * Makes the built-in partitioners draw from a cluster's seed, even when a custom partitioner calls them.
 *
 * @internal
 */
export function withRandomSource<T>(source: () => number, partition: () => T): T {
  const outer = drawRandom;
  drawRandom = source;
  try {
    return partition();
  } finally {
    drawRandom = outer;
  }
}

const hasLeader = ({ leader }: { leader: number }): boolean => leader >= 0;

const DefaultPartitioner = partitionerWith(murmur2);

export const Partitioners = {
  /** Chooses the same partition for a key as Kafka's Java client. */
  DefaultPartitioner,
  /** The default of kafkajs before version 2. */
  LegacyPartitioner: partitionerWith(legacyMurmur2),
  JavaCompatiblePartitioner: DefaultPartitioner,
};

function bytesOf(key: Uint8Array | string): Uint8Array {
  if (ArrayBuffer.isView(key)) return key;
  // Node's own method is several times as fast for short strings.
  return globalThis.Buffer?.from(String(key)) ?? encoder.encode(key);
}

/** The hash that Kafka's Java client uses for keys. */
function murmur2(bytes: Uint8Array): number {
  const factor = 0x5bd1e995;
  const tailStart = bytes.length & ~3;
  let hash = 0x9747b28c ^ bytes.length;
  for (let position = 0; position < tailStart; position += 4) {
    let word =
      bytes[position]! | (bytes[position + 1]! << 8) | (bytes[position + 2]! << 16) | (bytes[position + 3]! << 24);
    word = Math.imul(word, factor);
    word = Math.imul(word ^ (word >>> 24), factor);
    hash = Math.imul(hash, factor) ^ word;
  }
  if (tailStart < bytes.length) {
    let rest = 0;
    for (let position = bytes.length - 1; position >= tailStart; position -= 1) rest = (rest << 8) | bytes[position]!;
    hash = Math.imul(hash ^ rest, factor);
  }
  hash = Math.imul(hash ^ (hash >>> 13), factor);
  return hash ^ (hash >>> 15);
}

/** The hash of kafkajs before version 2: products are not truncated to 32 bits, and the last bytes count twice. */
function legacyMurmur2(bytes: Uint8Array): number {
  const factor = 0x5bd1e995;
  let hash = 0x9747b28c ^ bytes.length;
  for (let position = 0; position < bytes.length; position += 4) {
    const byte = (index: number): number => bytes[position + index] ?? 0;
    let word = byte(0) + (byte(1) << 8) + (byte(2) << 16) + (byte(3) << 24);
    word *= factor;
    word ^= word >>> 24;
    hash = (hash * factor) ^ (word * factor);
  }
  const tailStart = bytes.length & ~3;
  if (tailStart < bytes.length) {
    for (let position = bytes.length - 1; position >= tailStart; position -= 1) {
      hash ^= bytes[position]! << (8 * (position - tailStart));
    }
    hash *= factor;
  }
  hash ^= hash >>> 13;
  hash *= factor;
  return hash ^ (hash >>> 15);
}
