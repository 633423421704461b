import { ErrorCode } from '../error-codes.js';
import type {
  AdminCall,
  CallOutcome,
  ClusterDescription,
  DeletedAcls,
  FoundAcl,
  GroupOffset,
  Reassignment,
  ResourceConfigs,
  TopicDescription,
} from '../wasm/kafka_shore.js';
import { check, readArray, readConstant, readName, readNumber, readTopics } from './arguments.js';
import { Client } from './client.js';
import {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  ConfigResourceTypes,
  ResourcePatternTypes,
} from './constants.js';
import * as errors from './errors.js';
import { errorOf, throwFirst } from './failures.js';
import { BEGINNING, END, byTopic, fromOffsets } from './offsets.js';
import { afterRetries } from './retry.js';
import type { Session } from './session.js';
import type {
  AclFilter,
  Admin,
  ConfigEntries,
  DescribeAclResource,
  GroupOffsets,
  GroupOverview,
  IResourceConfigEntry,
  ITopicConfig,
  ResourceConfigQuery,
} from './types/admin.js';
import type { TopicPartition } from './types/common.js';
import type { AdminEvents } from './types/events.js';

type Options<Method extends Exclude<keyof Admin, 'events'>> = NonNullable<Parameters<Admin[Method]>[0]>;

const DEFAULT_TIMEOUT = 5_000;
/** Lets the broker choose the partition count or the replication factor. */
const BROKER_DEFAULT = -1;
/** The interval at which `createTopics` polls for leaders, in milliseconds. */
const LEADER_POLL_INTERVAL = 20;

export class AdminClient extends Client<AdminEvents> implements Admin {
  async listTopics() {
    return (await this.session.describeTopics(null)).map(({ name }) => name);
  }

  async createTopics({
    topics,
    validateOnly,
    waitForLeaders = true,
    timeout = DEFAULT_TIMEOUT,
  }: Options<'createTopics'>) {
    const requested = readTopics('topics', topics).map(readNewTopic);
    const call: AdminCall = { type: 'createTopics', topics: requested, validateOnly: Boolean(validateOnly) };
    const outcomes = await this.#alter(call, timeout);
    const failures = outcomes.flatMap(({ name, error }) =>
      error ? new errors.KafkaJSCreateTopicError(errorOf(error), name) : [],
    );
    if (failures.some(({ type }) => type !== 'TOPIC_ALREADY_EXISTS')) {
      throw new errors.KafkaJSAggregateError('Topic creation errors', failures);
    }
    if (failures.length > 0) return false;
    const names = requested.map(({ name }) => name);
    if (waitForLeaders && !validateOnly) await this.#waitForLeaders(names, timeout);
    return true;
  }

  async deleteTopics({ topics, timeout }: Options<'deleteTopics'>) {
    await this.#alter({ type: 'deleteTopics', names: readNames('topic', topics) }, timeout)
      .then(throwFirst)
      .catch(this.#wrapMissingTopic);
  }

  async createPartitions({ topicPartitions, validateOnly, timeout }: Options<'createPartitions'>) {
    const calls = readTopics('topicPartitions', topicPartitions, 1).map(({ topic, count, assignments }): AdminCall => {
      const replicas = readArray('assignments', assignments ?? []).map(readReplicas);
      return {
        type: 'createPartitions',
        topic,
        total: readNumber('count', count),
        replicas,
        validateOnly: Boolean(validateOnly),
      };
    });
    throwFirst(await this.#alterAll(calls, timeout));
    return true;
  }

  async fetchTopicMetadata({ topics }: Partial<Options<'fetchTopicMetadata'>> = {}) {
    const found = await this.session.describeTopics(topics?.length ? readNames('topic', topics) : null);
    return { topics: found.map(({ name, partitions }) => ({ name, partitions })) };
  }

  describeCluster() {
    return this.session.call<ClusterDescription>({ type: 'describeCluster' });
  }

  async fetchTopicOffsets(topic: string) {
    const partitions = await this.#partitionsOf(topic).catch(this.#wrapMissingTopic);
    const [high, low] = await Promise.all([
      this.session.listOffsets(partitions, END),
      this.session.listOffsets(partitions, BEGINNING),
    ]);
    return high.map(({ partition, offset }, index) => ({ partition, offset, high: offset, low: low[index]!.offset }));
  }

  async fetchTopicOffsetsByTimestamp(topic: string, timestamp?: number) {
    const partitions = await this.#partitionsOf(topic).catch(this.#wrapMissingTopic);
    const time = Number(timestamp ?? END);
    check(Number.isFinite(time), 'timestamp', timestamp, 'milliseconds since 1970');
    const [end, found] = await Promise.all([
      this.session.listOffsets(partitions, END),
      this.session.listOffsets(partitions, time),
    ]);
    return found.map(({ partition, offset }, index) => ({
      partition,
      offset: Number(offset) < 0 ? end[index]!.offset : offset,
    }));
  }

  async deleteTopicRecords({ topic, partitions }: Options<'deleteTopicRecords'>) {
    const requested = fromOffsets({ topics: [{ topic, partitions: readArray('partitions', partitions, 1) }] }, END);
    const { length: count } = await this.#partitionsOf(topic);
    const failureOf = ({ partition, offset }: (typeof requested)[0], error: errors.KafkaJSError) => ({
      partition,
      offset: String(offset),
      error,
    });
    const missing = requested.filter(({ partition }) => partition >= count);
    if (missing.length > 0) {
      const error = new errors.KafkaJSBrokerNotFound(`${topic} has only ${count} partitions.`, { retriable: false });
      throw new errors.KafkaJSDeleteTopicRecordsError({
        topic,
        partitions: missing.map((entry) => failureOf(entry, error)),
      });
    }
    const outcomes = await this.#alterAll(
      requested.map((entry) => ({ type: 'deleteRecords', partition: entry, offset: entry.offset })),
    );
    const failures = outcomes.flatMap(({ error }, index) =>
      error ? failureOf(requested[index]!, errorOf(error)) : [],
    );
    if (failures.length === 0) return;
    const cause = new errors.KafkaJSDeleteTopicRecordsError({ topic, partitions: failures });
    throw new errors.KafkaJSNonRetriableError(cause, { cause });
  }

  async listGroups() {
    return { groups: await listGroups(this.session) };
  }

  async describeGroups(groupIds: string[]) {
    const descriptions = readNames('groupId', groupIds).map((groupId) => this.session.describeGroup(groupId));
    return { groups: await Promise.all(descriptions) };
  }

  async deleteGroups(groupIds: string[]) {
    const groups = readNames('groupId', groupIds);
    const outcomes = await this.#alterAll(groups.map((group) => ({ type: 'deleteGroup', group })));
    const failed = outcomes.flatMap(({ name, error }) =>
      error ? { groupId: name, errorCode: error.code!, error: errorOf(error) } : [],
    );
    if (failed.length > 0) throw new errors.KafkaJSDeleteGroupsError('Error in DeleteGroups', failed);
    return outcomes.map(({ name }) => ({ groupId: name, errorCode: ErrorCode.NONE }));
  }

  async fetchOffsets({ groupId, topics, resolveOffsets }: Options<'fetchOffsets'>) {
    const group = readName('groupId', groupId);
    const names = readNames('topic', topics ?? []);
    const partitionsByTopic = await Promise.all(names.map((topic) => this.#partitionsOf(topic)));
    const partitions = names.length === 0 ? null : partitionsByTopic.flat();
    const found = await this.session.call<GroupOffset[]>({ type: 'fetchGroupOffsets', group, partitions });
    throwFirst(found);
    const offsets = byTopic(found, ({ partition, offset, metadata }) => ({
      partition,
      offset,
      metadata: metadata || null,
    }));
    if (!resolveOffsets) return offsets;
    return Promise.all(offsets.map((topicOffsets) => this.#resolveOffsets(groupId, topicOffsets)));
  }

  async setOffsets({ groupId, topic, partitions }: Options<'setOffsets'>) {
    const group = readName('groupId', groupId);
    const offsets = fromOffsets({ topics: [{ topic, partitions: readArray('partitions', partitions, 1) }] }, BEGINNING);
    const { length: count } = await this.#partitionsOf(topic);
    for (const { partition } of offsets) {
      check(partition < count, 'partition', partition, `one of the ${count} partitions of ${topic}`);
    }
    const { state } = await this.session.describeGroup(group);
    if (state !== 'Empty' && state !== 'Dead') {
      throw new errors.KafkaJSNonRetriableError(
        `The consumer group must have no running instances, current state: ${state}`,
      );
    }
    throwFirst(await this.#alter({ type: 'alterGroupOffsets', group, offsets }));
  }

  async resetOffsets({ groupId, topic, earliest }: Options<'resetOffsets'>) {
    readName('groupId', groupId);
    const offset = String(earliest ? BEGINNING : END);
    const all = await this.#partitionsOf(topic);
    const partitions = all.map(({ partition }) => ({ partition, offset }));
    await this.setOffsets({ groupId, topic, partitions });
  }

  async describeConfigs({ resources, includeSynonyms }: Options<'describeConfigs'>) {
    await this.#checkResources(resources);
    const described = resources.map(async ({ type, name, configNames }) => {
      const names = readArray('configNames', configNames ?? []);
      const found = await this.session.call<ResourceConfigs[]>({ type: 'describeConfigs', kind: type, name });
      throwFirst(found);
      // kafkajs declares `configValue` as a string, but it also returns null.
      const entries = found[0]!.configEntries as ConfigEntries[];
      const selected = entries.filter(({ configName }) => names.length === 0 || names.includes(configName));
      const configEntries = includeSynonyms ? selected : selected.map((entry) => ({ ...entry, configSynonyms: [] }));
      return { errorCode: ErrorCode.NONE, errorMessage: '', resourceType: type, resourceName: name, configEntries };
    });
    return { resources: await Promise.all(described), throttleTime: 0 };
  }

  async alterConfigs({ resources, validateOnly }: Options<'alterConfigs'>) {
    await this.#checkResources(resources);
    const calls = resources.map(({ type, name, configEntries }): AdminCall => {
      return {
        type: 'replaceConfigs',
        kind: type,
        name,
        configs: readConfigs(configEntries),
        validateOnly: Boolean(validateOnly),
      };
    });
    throwFirst(await this.#alterAll(calls));
    return {
      resources: resources.map(({ type, name }) => ({
        errorCode: ErrorCode.NONE,
        errorMessage: null,
        resourceType: type,
        resourceName: name,
      })),
    };
  }

  async alterPartitionReassignments({ topics, timeout }: Options<'alterPartitionReassignments'>) {
    const partitions: [TopicPartition, number[]][] = [];
    for (const { topic, partitionAssignment } of readTopics('topics', topics)) {
      for (const { partition, replicas } of readArray('partitionAssignment', partitionAssignment)) {
        const topicPartition = { topic, partition: readNumber('partition', partition) };
        partitions.push([topicPartition, readReplicas(replicas)]);
      }
    }
    const [topLevel, ...outcomes] = await this.#alter({ type: 'reassign', partitions }, timeout);
    throwFirst([topLevel!]);
    const failures = outcomes.flatMap(({ name, partition, error }) =>
      error ? new errors.KafkaJSAlterPartitionReassignmentsError(errorOf(error), name, partition!) : [],
    );
    if (failures.length > 0) throw new errors.KafkaJSAggregateError('Some partitions were not reassigned', failures);
  }

  async listPartitionReassignments({ topics, timeout = DEFAULT_TIMEOUT }: Options<'listPartitionReassignments'> = {}) {
    for (const { partitions } of readTopics('topics', topics ?? [])) readArray('partitions', partitions);
    const all = await this.session.call<Reassignment[]>({ type: 'listReassignments' }, readNumber('timeout', timeout));
    const isRequested = ({ topic, partition }: Reassignment): boolean =>
      !topics || topics.some((requested) => requested.topic === topic && requested.partitions.includes(partition));
    // kafkajs declares `topic` and `partitionIndex`, but returns `name` and `partition`.
    const found = byTopic(all.filter(isRequested), ({ topic: _, ...reassignment }) => ({
      ...reassignment,
      partitionIndex: reassignment.partition,
    }));
    return { topics: found.map((entry) => ({ ...entry, name: entry.topic })) };
  }

  async createAcls({ acl }: Options<'createAcls'>) {
    const acls = readArray('acl', acl, 1).map((entry) => readAcl(entry, false));
    throwFirst(await this.#alter({ type: 'createAcls', acls }));
    return true;
  }

  async describeAcls(filter: AclFilter) {
    const found = await this.session.call<FoundAcl[]>({ type: 'describeAcls', filter: readAcl(filter, true) });
    const resources = new Map<string, DescribeAclResource>();
    for (const { resourceType, resourceName, resourcePatternType, ...acl } of found) {
      const key = `${resourceType} ${resourcePatternType} ${resourceName}`;
      if (!resources.has(key)) resources.set(key, { resourceType, resourceName, resourcePatternType, acls: [] });
      resources.get(key)!.acls.push(acl);
    }
    return { resources: [...resources.values()], errorCode: ErrorCode.NONE, throttleTime: 0 };
  }

  async deleteAcls({ filters }: Options<'deleteAcls'>) {
    const acls = readArray('filters', filters, 1).map((filter) => readAcl(filter, true));
    const results = await this.session.call<DeletedAcls[]>({ type: 'deleteAcls', acls });
    throwFirst(results);
    const success = { errorCode: ErrorCode.NONE };
    const filterResponses = results.map(({ acls }) => ({
      ...success,
      matchingAcls: acls.map((acl) => ({ ...success, ...acl })),
    }));
    return { filterResponses, throttleTime: 0 };
  }

  #alter(call: AdminCall, timeout = DEFAULT_TIMEOUT): Promise<CallOutcome[]> {
    return this.session.call(call, readNumber('timeout', timeout));
  }

  async #alterAll(calls: AdminCall[], timeout?: number): Promise<CallOutcome[]> {
    const outcomes = await Promise.all(calls.map((call) => this.#alter(call, timeout)));
    return outcomes.flat();
  }

  /**
   * In some calls, kafkajs exhausts its retries on a missing topic. These clients throw the same error without the
   * wait.
   */
  readonly #wrapMissingTopic = (error: errors.KafkaJSProtocolError): never => {
    throw error.type === 'UNKNOWN_TOPIC_OR_PARTITION' ? afterRetries(error, this.session.context.retry) : error;
  };

  async #waitForLeaders(names: string[], timeout: number): Promise<void> {
    const hasLeaders = ({ error, partitions }: TopicDescription) =>
      !error && partitions.every(({ leader }) => leader >= 0);
    const startedAt = this.session.now();
    for (;;) {
      const topics = await this.session.call<TopicDescription[]>({ type: 'describeTopics', names, creates: false });
      if (topics.every(hasLeaders)) return;
      if (this.session.now() - startedAt >= timeout) {
        throw new errors.KafkaJSTimeout(`The new topics have no leaders after ${timeout} ms`);
      }
      const host = await this.session.host();
      await host.startTimer(LEADER_POLL_INTERVAL).done;
    }
  }

  async #partitionsOf(topic: string): Promise<TopicPartition[]> {
    const [described] = await this.session.describeTopics([readName('topic', topic)]);
    return described!.partitions.map(({ partitionId }) => ({ topic, partition: partitionId }));
  }

  /** Replaces the sentinel offsets for the beginning and the end with real offsets, and commits them. */
  async #resolveOffsets(groupId: string, { topic, partitions }: GroupOffsets): Promise<GroupOffsets> {
    const watermarks = await this.fetchTopicOffsets(topic);
    const resolved = partitions.map(({ offset, ...entry }) => {
      const { high, low } = watermarks.find(({ partition }) => partition === entry.partition)!;
      if (offset === String(BEGINNING)) return { ...entry, offset: low };
      if (offset === String(END)) return { ...entry, offset: high };
      return { ...entry, offset };
    });
    await this.setOffsets({ groupId, topic, partitions: resolved });
    return { topic, partitions: resolved };
  }

  async #checkResources(resources: Pick<ResourceConfigQuery, 'type' | 'name'>[]): Promise<void> {
    for (const { type, name } of readArray('resources', resources, 1)) {
      readName('resource name', name);
      readConstant('resource type', type, ConfigResourceTypes);
      const isBroker = type === ConfigResourceTypes.BROKER || type === ConfigResourceTypes.BROKER_LOGGER;
      if (!isBroker) continue;
      const { brokers } = await this.describeCluster();
      const ids = brokers.map(({ nodeId }) => String(nodeId));
      if (!ids.includes(name)) {
        throw new errors.KafkaJSBrokerNotFound(
          `There is no broker ${name}. The running brokers are ${ids.join(', ')}.`,
        );
      }
    }
  }
}

export async function listGroups(session: Session): Promise<GroupOverview[]> {
  const { brokers } = await session.call<ClusterDescription>({ type: 'describeCluster' });
  const calls = brokers.map(({ nodeId }) => session.call<GroupOverview[]>({ type: 'listGroups', broker: nodeId }));
  const groupsByBroker = await Promise.all(calls);
  return groupsByBroker.flat();
}

function readNewTopic({ topic, numPartitions, replicationFactor, replicaAssignment, configEntries }: ITopicConfig) {
  const partitions = readNumber('numPartitions', numPartitions ?? BROKER_DEFAULT, BROKER_DEFAULT);
  const replication = readNumber('replicationFactor', replicationFactor ?? BROKER_DEFAULT, BROKER_DEFAULT);
  const assignments = readArray('replicaAssignment', replicaAssignment ?? []);
  const replicas = assignments.map((entry): [number, number[]] => [entry.partition, readReplicas(entry.replicas)]);
  return { name: topic, partitions, replication, replicas, configs: readConfigs(configEntries ?? []) };
}

function readNames(what: string, names: string[]): string[] {
  return readArray(`${what}s`, names).map((name) => readName(what, name));
}

function readReplicas(replicas: number[]): number[] {
  return readArray('replicas', replicas).map((broker) => readNumber('replica', broker));
}

function readConfigs(entries: IResourceConfigEntry[]): Record<string, string> {
  for (const entry of readArray('configEntries', entries)) {
    const name = readName('config name', entry?.name);
    check(typeof entry.value === 'string', `value of ${name}`, entry.value, 'a string');
  }
  return Object.fromEntries(entries.map(({ name, value }) => [name, value]));
}

function readAcl(acl: AclFilter, isFilter: boolean): AclFilter {
  for (const field of ['resourceName', 'principal', 'host'] as const) {
    const isWildcard = isFilter && acl[field] === undefined;
    check(isWildcard || typeof acl[field] === 'string', field, acl[field], 'a string');
  }
  readConstant('resourceType', acl.resourceType, AclResourceTypes);
  readConstant('resourcePatternType', acl.resourcePatternType, ResourcePatternTypes);
  readConstant('operation', acl.operation, AclOperationTypes);
  readConstant('permissionType', acl.permissionType, AclPermissionTypes);
  return acl;
}
