import type { Buffer } from '../../types.js';

export type TopicPartition = { topic: string; partition: number };
export type TopicPartitions = { topic: string; partitions: number[] };
export type PartitionOffset = { partition: number; offset: string };
export type TopicOffsets = { topic: string; partitions: PartitionOffset[] };
export type Offsets = { topics: TopicOffsets[] };
export type OffsetsByTopicPartition = Offsets;
export type TopicPartitionOffset = TopicPartition & PartitionOffset;
export type TopicPartitionOffsetAndMetadata = TopicPartitionOffset & { metadata?: string | null };

/** An array represents several headers with the same name. */
export interface IHeaders {
  [name: string]: Buffer | string | (Buffer | string)[] | undefined;
}

export interface PartitionMetadata {
  partitionErrorCode: number;
  partitionId: number;
  /** -1 if the partition has no leader. */
  leader: number;
  replicas: number[];
  isr: number[];
  offlineReplicas?: number[];
}

export interface GroupDescription {
  groupId: string;
  state: ConsumerGroupState;
  protocolType: string;
  protocol: string;
  members: MemberDescription[];
}

export type ConsumerGroupState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | 'Dead' | 'Unknown';
export type MemberDescription = {
  memberId: string;
  clientId: string;
  clientHost: string;
  memberMetadata: Buffer;
  memberAssignment: Buffer;
};
