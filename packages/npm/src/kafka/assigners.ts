// Assigners decide which member of a group reads which partition.
import { decoder, encoder, slicerOf, toBuffer, viewOf } from '../bytes.js';
import type { Buffer } from '../types.js';
import { toAssignment } from './offsets.js';
import type { ISerializer, MemberAssignment, MemberMetadata, PartitionAssigner } from './types/assigners.js';

const NO_DATA = new Uint8Array(0) as Buffer;

/** Assigns partitions round-robin. It has the same name as kafkajs's assigner, so both can be used in one group. */
const roundRobin: PartitionAssigner = ({ cluster }) => ({
  name: 'RoundRobinAssigner',
  version: 0,
  protocol({ topics }) {
    return {
      name: this.name,
      metadata: AssignerProtocol.MemberMetadata.encode({ version: this.version, topics, userData: NO_DATA }),
    };
  },
  async assign({ members, topics }) {
    const partitions = topics.flatMap((topic) =>
      cluster.findTopicPartitionMetadata(topic).map(({ partitionId }) => ({ topic, partition: partitionId })),
    );
    const ids = members.map(({ memberId }) => memberId).sort();
    return ids.slice(0, partitions.length).map((memberId, memberIndex) => {
      const assignment = toAssignment(partitions.filter((_, index) => index % ids.length === memberIndex));
      return {
        memberId,
        memberAssignment: AssignerProtocol.MemberAssignment.encode({
          version: this.version,
          assignment,
          userData: NO_DATA,
        }),
      };
    });
  },
});

export const PartitionAssigners = { roundRobin };

/** Version 0 of Kafka's consumer protocol: the data that members exchange through their coordinator. */
export const AssignerProtocol: {
  MemberMetadata: ISerializer<MemberMetadata>;
  MemberAssignment: ISerializer<MemberAssignment>;
} = {
  MemberMetadata: {
    encode: ({ version, topics, userData }) => encode(version, array(topics, string), userData),
    decode(bytes) {
      const read = readerOf(bytes);
      return { version: read.short(), topics: read.array(read.string), userData: read.bytes() };
    },
  },
  MemberAssignment: {
    encode({ version, assignment, userData }) {
      const topics = array(Object.entries(assignment), ([topic, partitions]) => [
        ...string(topic),
        ...array(partitions, int),
      ]);
      return encode(version, topics, userData);
    },
    decode(bytes) {
      // A member that the leader did not assign anything to gets an empty buffer.
      if (bytes.length < 2) return null;
      const read = readerOf(bytes);
      const topic = () => [read.string(), read.array(read.int)] as const;
      return { version: read.short(), assignment: Object.fromEntries(read.array(topic)), userData: read.bytes() };
    },
  },
};

function encode(version: number, body: number[], userData: Uint8Array | string | null = NO_DATA): Buffer {
  const data = typeof userData === 'string' ? encoder.encode(userData) : userData;
  const nullableBytes = data ? [...int(data.length), ...data] : int(-1);
  return toBuffer(Uint8Array.from([...short(version), ...body, ...nullableBytes]));
}

// These return big-endian bytes. `Uint8Array.from` keeps the low 8 bits of each.
const short = (value: number): number[] => [value >> 8, value];
const int = (value: number): number[] => [...short(value >> 16), ...short(value)];
const array = <T>(items: T[], write: (item: T) => number[]): number[] => [
  ...int(items.length),
  ...items.flatMap(write),
];

function string(text: string): number[] {
  const bytes = encoder.encode(text);
  return [...short(bytes.length), ...bytes];
}

function readerOf(source: Uint8Array) {
  const view = viewOf(source);
  const slice = slicerOf(source);
  let cursor = 0;
  const skip = (length: number): number => {
    if (length < 0 || cursor + length > source.length) throw new RangeError("The assigner's data is truncated.");
    const start = cursor;
    cursor += length;
    return start;
  };
  const take = (length: number) => (length === -1 ? null : slice(skip(length), length)) as Buffer;
  const read = {
    short: () => view.getInt16(skip(2)),
    int: () => view.getInt32(skip(4)),
    bytes: () => take(read.int()),
    string: () => decoder.decode(take(read.short())),
    array<T>(item: () => T): T[] {
      const items = [];
      for (let remaining = read.int(); remaining > 0; remaining -= 1) items.push(item());
      return items;
    },
  };
  return read;
}
