import type { Buffer } from '../../types.js';
import type { Logger } from '../logger.js';
import type { PartitionMetadata, TopicOffsets } from './common.js';

export type PartitionAssigner = (context: { cluster: Cluster; groupId: string; logger: Logger }) => Assigner;

export interface Assigner {
  name: string;
  version: number;
  /** Called in each member before it joins. */
  protocol(subscription: { topics: string[] }): GroupState;
  /** Called in the member that leads the group. */
  assign(group: { members: GroupMember[]; topics: string[] }): Promise<GroupMemberAssignment[]>;
}

export type GroupState = { name: string; metadata: Buffer };
export type GroupMember = { memberId: string; memberMetadata: Buffer };
export type GroupMemberAssignment = { memberId: string; memberAssignment: Buffer };
export type Assignment = Record<string, number[]>;
export type MemberMetadata = { version: number; topics: string[]; userData: Buffer };
export type MemberAssignment = { version: number; assignment: Assignment; userData: Buffer };
export type ISerializer<T> = { encode(value: T): Buffer; decode(bytes: Buffer): T | null };

/** The metadata of the cluster, for assigners. */
export interface Cluster {
  findTopicPartitionMetadata(topic: string): PartitionMetadata[];
  findLeaderForPartitions(topic: string, partitions: number[]): Record<string, number[]>;
  getNodeIds(): number[];
  metadata(): Promise<BrokerMetadata>;
  addTargetTopic(topic: string): Promise<void>;
  addMultipleTargetTopics(topics: string[]): Promise<void>;
  refreshMetadata(): Promise<void>;
  refreshMetadataIfNecessary(): Promise<void>;
  defaultOffset(subscription: { fromBeginning: boolean }): number;
  fetchTopicsOffset(
    topics: { topic: string; partitions: { partition: number }[]; fromBeginning?: boolean; fromTimestamp?: number }[],
  ): Promise<TopicOffsets[]>;
  isConnected(): boolean;
  /** This method and the following ones work on the connections of kafkajs. They throw `KafkaJSNotImplemented`. */
  connect(): Promise<void>;
  disconnect(): Promise<void>;
  removeBroker(address: { host: string; port: number }): void;
  findBroker(node: { nodeId: string }): Promise<Broker>;
  findControllerBroker(): Promise<Broker>;
  findGroupCoordinator(group: { groupId: string }): Promise<Broker>;
  findGroupCoordinatorMetadata(group: { groupId: string }): Promise<CoordinatorMetadata>;
}

type Node = { nodeId: number; host: string; port: number };

export interface BrokerMetadata {
  brokers: (Node & { rack?: string })[];
  topicMetadata: { topic: string; topicErrorCode: number; partitionMetadata: PartitionMetadata[] }[];
}

/** A kafkajs broker connection. These clients never return one. */
export type Broker = any;
export type CoordinatorMetadata = { errorCode: number; coordinator: Node };
export type ConsumerGroup = { groupId: string; generationId: number; memberId: string; coordinator: Broker };
export type ApiVersions = Record<number, { minVersion: number; maxVersion: number }>;
