import type {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  ConfigResourceTypes,
  ConfigSource,
  ResourcePatternTypes,
} from '../constants.js';
import type { KafkaJSProtocolError } from '../errors.js';
import type { GroupDescription, PartitionMetadata, PartitionOffset, TopicOffsets, TopicPartitions } from './common.js';
import type { RetryOptions } from './config.js';
import type { AdminEvents, KafkaClient } from './events.js';

export interface Admin extends KafkaClient<AdminEvents> {
  listTopics(): Promise<string[]>;
  /** Returns false if any of the topics exists already. */
  createTopics(options: {
    topics: ITopicConfig[];
    validateOnly?: boolean;
    waitForLeaders?: boolean;
    timeout?: number;
  }): Promise<boolean>;
  deleteTopics(options: { topics: string[]; timeout?: number }): Promise<void>;
  /** Extends topics to `count` partitions. */
  createPartitions(options: {
    topicPartitions: ITopicPartitionConfig[];
    validateOnly?: boolean;
    timeout?: number;
  }): Promise<boolean>;
  fetchTopicMetadata(options?: { topics: string[] }): Promise<{ topics: ITopicMetadata[] }>;
  describeCluster(): Promise<{
    brokers: { nodeId: number; host: string; port: number }[];
    controller: number | null;
    clusterId: string;
  }>;
  fetchTopicOffsets(topic: string): Promise<(PartitionOffset & { high: string; low: string })[]>;
  /** The offsets of the first records at or after this time. Without such a record, the end of the partition. */
  fetchTopicOffsetsByTimestamp(topic: string, timestamp?: number): Promise<PartitionOffset[]>;
  /** Deletes the records before these offsets. -1 means the high watermark. */
  deleteTopicRecords(options: TopicOffsets): Promise<void>;
  /**
   * The committed offsets of a group, by default in all topics. `resolveOffsets` replaces the sentinels of
   * `resetOffsets` with real offsets and commits them, so it fails if the group has members.
   */
  fetchOffsets(options: { groupId: string; topics?: string[]; resolveOffsets?: boolean }): Promise<GroupOffsets[]>;
  /** Sets the offsets of a group without members. */
  setOffsets(options: TopicOffsets & { groupId: string }): Promise<void>;
  /** Resets the offsets of an empty group to the end or the beginning of a topic. */
  resetOffsets(options: { groupId: string; topic: string; earliest: boolean }): Promise<void>;
  /** The groups of all brokers. */
  listGroups(): Promise<{ groups: GroupOverview[] }>;
  describeGroups(groupIds: string[]): Promise<GroupDescriptions>;
  deleteGroups(groupIds: string[]): Promise<DeleteGroupsResult[]>;
  describeConfigs(options: {
    resources: ResourceConfigQuery[];
    includeSynonyms: boolean;
  }): Promise<DescribeConfigResponse>;
  /** Sets these configs, and removes all others from the resources. */
  alterConfigs(options: { resources: IResourceConfig[]; validateOnly: boolean }): Promise<any>;
  alterPartitionReassignments(options: { topics: PartitionReassignment[]; timeout?: number }): Promise<void>;
  listPartitionReassignments(options: {
    topics?: TopicPartitions[];
    timeout?: number;
  }): Promise<ListPartitionReassignmentsResponse>;
  /** On a cluster without ACLs, these three methods fail with SECURITY_DISABLED. */
  createAcls(options: { acl: AclEntry[] }): Promise<boolean>;
  describeAcls(filter: AclFilter): Promise<DescribeAclResponse>;
  deleteAcls(options: { filters: AclFilter[] }): Promise<DeleteAclResponse>;
}

export type AdminConfig = { retry?: RetryOptions };

// Topics

export interface ITopicConfig {
  topic: string;
  numPartitions?: number;
  replicationFactor?: number;
  /** An alternative to `numPartitions` and `replicationFactor`. */
  replicaAssignment?: ReplicaAssignment[];
  configEntries?: IResourceConfigEntry[];
}

export type ITopicPartitionConfig = { topic: string; count: number; assignments?: number[][] };
export type ITopicMetadata = { name: string; partitions: PartitionMetadata[] };
export type ReplicaAssignment = { partition: number; replicas: number[] };
export type PartitionReassignment = { topic: string; partitionAssignment: ReplicaAssignment[] };
export type ListPartitionReassignmentsResponse = { topics: OngoingTopicReassignment[] };
export type OngoingTopicReassignment = { topic: string; partitions: OngoingPartitionReassignment[] };
export type OngoingPartitionReassignment = {
  partitionIndex: number;
  replicas: number[];
  addingReplicas?: number[];
  removingReplicas?: number[];
};

// Groups

export type SeekEntry = PartitionOffset;
export type FetchOffsetsPartition = PartitionOffset & { metadata: string | null };
export type GroupOffsets = { topic: string; partitions: FetchOffsetsPartition[] };
export type GroupOverview = { groupId: string; protocolType: string };
export type GroupDescriptions = { groups: GroupDescription[] };
export type DeleteGroupsResult = { groupId: string; errorCode?: number; error?: KafkaJSProtocolError };

// Configs

type Resource = { type: ConfigResourceTypes; name: string };
export type ResourceConfigQuery = Resource & { configNames?: string[] };
export type IResourceConfig = Resource & { configEntries: IResourceConfigEntry[] };
export type IResourceConfigEntry = { name: string; value: string };
export type ConfigSynonyms = { configName: string; configValue: string; configSource: ConfigSource };
export type ConfigEntries = ConfigSynonyms & {
  isDefault: boolean;
  isSensitive: boolean;
  readOnly: boolean;
  configSynonyms: ConfigSynonyms[];
};

export interface DescribeConfigResponse {
  resources: (Required<Outcome> & {
    resourceType: ConfigResourceTypes;
    resourceName: string;
    configEntries: ConfigEntries[];
  })[];
  throttleTime: number;
}

// ACLs

type Outcome = { errorCode: number; errorMessage?: string };
type AclNames = 'resourceName' | 'principal' | 'host';
export type Acl = { principal: string; host: string; operation: AclOperationTypes; permissionType: AclPermissionTypes };
export type AclResource = {
  resourceType: AclResourceTypes;
  resourceName: string;
  resourcePatternType: ResourcePatternTypes;
};
export type AclEntry = Acl & AclResource;
export type AclFilter = Omit<AclEntry, AclNames> & Partial<Pick<AclEntry, AclNames>>;
export type MatchingAcl = Outcome & AclEntry;
export type DescribeAclResource = AclResource & { acls: Acl[] };
export type DescribeAclResponse = Outcome & { resources: DescribeAclResource[]; throttleTime: number };
export type DeleteAclFilterResponses = Outcome & { matchingAcls: MatchingAcl[] };
export type DeleteAclResponse = { filterResponses: DeleteAclFilterResponses[]; throttleTime: number };
