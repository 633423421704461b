import type { RunningConsumer } from '../activity.js';
import { toBuffer } from '../bytes.js';
import type { ClusterHost, Timer } from '../host.js';
import type { ClientEvent, ConsumerOptions, OffsetEntry } from '../wasm/kafka_shore.js';
import { check, readName } from './arguments.js';
import type { CoreClient } from './core-client.js';
import { errorOf } from './failures.js';
import { byTopic, toAssignment, toOffsets } from './offsets.js';
import { decodeRecords, type FetchedRecords } from './records.js';
import { afterRetries } from './retry.js';
import type { Session } from './session.js';
import type { Assigner, Cluster } from './types/assigners.js';
import type { TopicPartition, TopicPartitions } from './types/common.js';

/** The settings that stay the same when a consumer restarts. */
export interface Membership {
  readonly options: ConsumerOptions;
  readonly cluster: Cluster;
  readonly assigners: readonly Assigner[];
  /** Where the consumer has started to read partitions without a committed offset. */
  readonly startOffsets: Map<string, number>;
  readonly consumer: RunningConsumer;
}

/** The consumer's progress in a partition. Both offsets are -1 until it gets messages or seeks. */
export interface Progress extends TopicPartition {
  readonly key: string;
  /** The offset of the first message that is not processed. */
  next: number;
  committed: number;
}

type EventOf<Type> = Extract<ClientEvent, { type: Type }>;

/** The id of the call that waits for the first assignment. Commits count from 0. */
const JOIN_CALL = -1;
/** The retry interval for a heartbeat without a response. The core does not report unsent or lost heartbeats. */
const HEARTBEAT_RETRY_MILLIS = 100;

/** A member of a group: its partitions, their offsets, and its consumer in the core. */
export class Member {
  /** The member has to join again, and waits until the handlers have finished. */
  isRebalancing = true;
  /** The reason why the member cannot continue. */
  failure: Error | undefined;
  /** Called when there are records, or another change that the runner must handle. */
  onChange: () => void = () => undefined;
  generation = -1;
  /** The time of the last commit or assignment. */
  lastCommit = 0;
  /** The time of the last response to a heartbeat, or of the last assignment. */
  lastHeartbeat = 0;
  readonly #session: Session;
  readonly #membership: Membership;
  readonly #ids: { readonly groupId: string; memberId: string };
  readonly #partitions = new Map<string, Progress>();
  /** Pauses and seeks also apply to partitions that are assigned later. */
  readonly #paused = new Map<string, { all: boolean; overrides: Map<number, boolean> }>();
  readonly #seeks = new Map<string, OffsetEntry>();
  #client: CoreClient | undefined;
  #joinStartedAt = 0;
  #isStopping = false;
  #isAborted = false;
  /** One retry timer for each caller that waits for a heartbeat. */
  readonly #heartbeatTimers = new Set<Timer>();
  #sentCommits = 0;
  #completedCommits = 0;

  constructor(session: Session, membership: Membership) {
    this.#session = session;
    this.#membership = membership;
    this.#ids = { groupId: membership.options.groupId, memberId: '' };
  }

  get client(): CoreClient | undefined {
    return this.#client;
  }

  async join(): Promise<void> {
    this.#client = await this.#session.open(
      (cluster) => cluster.openConsumer(this.#membership.options),
      (event) => this.#handle(event),
    );
    if (this.#isAborted) return this.#client.abort();
    this.#session.context.offsetListeners.add(this.#recordCommitted);
    this.#session.emit('CONNECT', null);
    if (!this.#isStopping) await this.#client.expect(JOIN_CALL);
  }

  /** Makes a pending `join` or `heartbeat` return. */
  stopWaiting(): void {
    this.#isStopping = true;
    this.#wakeHeartbeats();
    this.#client?.settle(JOIN_CALL, null);
  }

  async leave(): Promise<void> {
    this.#session.context.offsetListeners.delete(this.#recordCommitted);
    await this.#client?.close();
  }

  /** Drops the connections without leaving the group. */
  abort(): void {
    this.#isAborted = true;
    this.#session.context.offsetListeners.delete(this.#recordCommitted);
    this.#client?.abort();
  }

  get id(): string {
    return this.#ids.memberId;
  }

  get host(): ClusterHost {
    return this.#client!.host;
  }

  get isHeartbeatDue(): boolean {
    return this.#session.now() - this.lastHeartbeat >= this.#membership.options.heartbeatInterval;
  }

  /**
   * Waits for the response, which tells whether the member still has its partitions. As in kafkajs, nothing else sends
   * heartbeats while records are processed.
   */
  async heartbeat(): Promise<void> {
    const { lastHeartbeat } = this;
    while (this.lastHeartbeat === lastHeartbeat && !this.failure) {
      this.#client!.useIfOpen((cluster, id) => cluster.heartbeat(id));
      if (this.isRebalancing || this.#isStopping) return;
      const timer = this.host.startTimer(HEARTBEAT_RETRY_MILLIS);
      this.#heartbeatTimers.add(timer);
      await timer.done;
      this.#heartbeatTimers.delete(timer);
    }
  }

  /** Returns the next records. A pending rebalance proceeds once no records are left. */
  poll(): FetchedRecords[] {
    const bytes = this.#client!.use((cluster, id) => cluster.pollRecords(id));
    return bytes ? decodeRecords(bytes) : [];
  }

  progressOf(topicPartition: TopicPartition): Progress | undefined {
    return this.#partitions.get(keyOf(topicPartition));
  }

  /** Makes the core fetch from this offset. */
  moveTo({ topic, partition }: TopicPartition, offset: number): void {
    this.#client?.useIfOpen((cluster, id) => cluster.seek(id, topic, partition, offset));
  }

  /** Queues a seek. It takes effect when no handler runs. */
  seek(offset: OffsetEntry): void {
    this.#seeks.set(keyOf(offset), offset);
    this.onChange();
  }

  hasSeek({ key }: Progress): boolean {
    return this.#seeks.has(key);
  }

  /** Applies the queued seeks for the assigned partitions, and returns them. */
  applySeeks(): OffsetEntry[] {
    if (this.isRebalancing) return [];
    const seeks = [...this.#seeks.values()].filter((seek) => this.progressOf(seek));
    for (const seek of seeks) {
      this.#seeks.delete(keyOf(seek));
      this.progressOf(seek)!.next = seek.offset;
      this.moveTo(seek, seek.offset);
    }
    return seeks;
  }

  /** Without `partitions`, applies to the whole topic. */
  setPaused(topic: string, partitions: readonly number[] | undefined, isPaused: boolean): void {
    if (partitions) {
      const paused = this.#paused.get(topic) ?? { all: false, overrides: new Map() };
      for (const partition of partitions) paused.overrides.set(partition, isPaused);
      this.#paused.set(topic, paused);
    } else {
      this.#paused.set(topic, { all: isPaused, overrides: new Map() });
    }
    for (const progress of this.#partitions.values()) {
      if (progress.topic === topic) this.#pauseInCore(progress, this.isPaused(progress));
    }
  }

  isPaused({ topic, partition }: TopicPartition): boolean {
    const paused = this.#paused.get(topic);
    return paused !== undefined && (paused.overrides.get(partition) ?? paused.all);
  }

  paused(): TopicPartitions[] {
    const paused = [...this.#partitions.values()].filter((progress) => this.isPaused(progress));
    return byTopic(paused, ({ partition }) => partition);
  }

  uncommitted(): OffsetEntry[] {
    const moved = [...this.#partitions.values()].filter(({ next, committed }) => next >= 0 && next !== committed);
    return moved.map(({ topic, partition, next }) => ({ topic, partition, offset: next }));
  }

  /** How many offsets were processed since the last commit. */
  uncommittedCount(): number {
    let count = 0;
    for (const { next, committed } of this.#partitions.values()) count += Math.max(next - committed, 0);
    return count;
  }

  async commit(offsets: OffsetEntry[]): Promise<void> {
    this.lastCommit = this.#session.now();
    if (offsets.length === 0) return;
    this.#client!.use((cluster, id) => cluster.commit(id, offsets));
    await this.#client!.expectWithin(this.#session.maxRequestTime, this.#sentCommits++);
    this.#recordCommitted(this.#ids.groupId, offsets);
    this.#session.emit('COMMIT_OFFSETS', { ...this.#ids, groupGenerationId: this.generation, ...toOffsets(offsets) });
  }

  readonly #recordCommitted = (groupId: string, offsets: readonly OffsetEntry[]): void => {
    if (groupId !== this.#ids.groupId) return;
    for (const entry of offsets) {
      const progress = this.progressOf(entry);
      if (progress) progress.committed = entry.offset;
    }
  };

  #handle(event: ClientEvent): void {
    switch (event.type) {
      case 'hasRecords':
        this.onChange();
        break;
      case 'needsProtocols':
        this.#offerProtocols().catch((error: Error) => this.#fail(error));
        break;
      case 'needsAssignment':
        this.#assignMembers(event).catch((error: Error) => this.#fail(error));
        break;
      case 'assigned':
        this.#onAssigned(event);
        break;
      case 'startsAt':
        if (event.isCommitted) break;
        this.host.activity?.observer?.positioned(this.#membership.consumer, event.partition, event.offset);
        this.#membership.startOffsets.set(keyOf(event.partition), event.offset);
        break;
      case 'committed':
        this.#client!.settle(this.#completedCommits++, event.error && errorOf(event.error));
        break;
      case 'failed': {
        const error = errorOf(event.error);
        // In kafkajs, a denied fetch passes through the consumer's retrier.
        const isWrapped = event.error.type === 'TOPIC_AUTHORIZATION_FAILED';
        this.#fail(isWrapped ? afterRetries(error, this.#session.context.retry) : error);
        break;
      }
      case 'closed':
        this.#fail(this.#client!.failure!);
        break;
      case 'requestSent':
        if (event.request.apiName === 'Fetch') this.#session.emit('FETCH_START', { nodeId: event.request.nodeId! });
        break;
      case 'requestCompleted': {
        const { apiName, nodeId, sentAt } = event.request;
        // kafkajs always reports 0 batches.
        if (apiName === 'Fetch') {
          this.#session.emit('FETCH', { nodeId: nodeId!, duration: this.#session.now() - sentAt, numberOfBatches: 0 });
        }
        if (apiName === 'Heartbeat') this.#onHeartbeat();
      }
    }
  }

  #onHeartbeat(): void {
    this.lastHeartbeat = this.#session.now();
    this.#session.emit('HEARTBEAT', { ...this.#ids, groupGenerationId: this.generation });
    this.#wakeHeartbeats();
  }

  #wakeHeartbeats(): void {
    for (const timer of this.#heartbeatTimers) timer.finish();
  }

  #fail(error: Error): void {
    this.failure ??= error;
    this.#wakeHeartbeats();
    this.#client!.settle(JOIN_CALL, error);
    this.onChange();
  }

  async #offerProtocols(): Promise<void> {
    if (!this.isRebalancing) this.#session.emit('REBALANCING', { ...this.#ids });
    this.isRebalancing = true;
    this.#joinStartedAt = this.#session.now();
    const protocols = this.#membership.assigners.map((assigner) => assigner.protocol({ topics: this.#topics() }));
    const pairs = protocols.map(({ name, metadata }) => readNamedBytes('protocol', name, metadata));
    this.#client!.useIfOpen((cluster, id) => cluster.offerProtocols(id, pairs));
    this.onChange();
  }

  async #assignMembers({ generation, protocol, members }: EventOf<'needsAssignment'>): Promise<void> {
    if (this.#isStopping) return;
    const assigner = this.#membership.assigners.find(({ name }) => name === protocol);
    check(assigner, 'protocol', protocol, 'the name of one of partitionAssigners');
    await this.#membership.cluster.refreshMetadata();
    const all = members.map(([memberId, metadata]) => ({ memberId, memberMetadata: toBuffer(metadata) }));
    // A fault of `explore` leaves a member out, so that its partitions move to the others.
    const eligible = all.filter(({ memberId }) => !this.host.activity?.observer?.isDrained(memberId));
    const group = { topics: this.#topics(), members: eligible.length > 0 ? eligible : all };
    const assignments = await assigner.assign(group);
    const pairs = assignments.map(({ memberId, memberAssignment }) =>
      readNamedBytes('assignment', memberId, memberAssignment),
    );
    this.#client!.useIfOpen((cluster, id) => cluster.assignMembers(id, generation, pairs));
  }

  #onAssigned({ generation, memberId, leaderId, protocol, partitions }: EventOf<'assigned'>): void {
    this.#ids.memberId = memberId;
    this.generation = generation;
    this.isRebalancing = false;
    this.lastCommit = this.#session.now();
    this.lastHeartbeat = this.lastCommit;
    this.#partitions.clear();
    for (const topicPartition of partitions) {
      const key = keyOf(topicPartition);
      const isSubscribed = this.#membership.options.topics.has(topicPartition.topic);
      if (isSubscribed) this.#partitions.set(key, { ...topicPartition, key, next: -1, committed: -1 });
      if (!isSubscribed || this.isPaused(topicPartition)) this.#pauseInCore(topicPartition, true);
    }
    this.host.activity?.observer?.assigned(this.#membership.consumer, partitions);
    this.#reportUnsubscribed(Object.keys(toAssignment(partitions)));
    const memberAssignment = toAssignment(this.#partitions.values());
    const duration = this.lastCommit - this.#joinStartedAt;
    const joined = {
      ...this.#ids,
      leaderId,
      isLeader: leaderId === memberId,
      memberAssignment,
      groupProtocol: protocol,
      duration,
    };
    this.#session.emit('GROUP_JOIN', joined);
    this.#session.context.logger.info('Consumer has joined the group', joined);
    this.#client!.settle(JOIN_CALL, null);
    this.onChange();
  }

  #reportUnsubscribed(assignedTopics: string[]): void {
    const topicsSubscribed = this.#topics();
    const topicsNotSubscribed = assignedTopics.filter((topic) => !topicsSubscribed.includes(topic));
    if (topicsNotSubscribed.length === 0) return;
    const payload = {
      ...this.#ids,
      generationId: this.generation,
      assignedTopics,
      topicsSubscribed,
      topicsNotSubscribed,
    };
    this.#session.emit('RECEIVED_UNSUBSCRIBED_TOPICS', payload);
    this.#session.context.logger.warn(
      'No member reads some partitions. Subscribe all members of the group to the same topics.',
      payload,
    );
  }

  #pauseInCore({ topic, partition }: TopicPartition, isPaused: boolean): void {
    this.#client?.useIfOpen((cluster, id) => cluster.setPaused(id, topic, partition, isPaused));
  }

  #topics(): string[] {
    return [...this.#membership.options.topics.keys()];
  }
}

function keyOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}

/** Validates a name and bytes that an assigner returned. */
function readNamedBytes(what: string, name: string, bytes: Uint8Array): [string, Uint8Array] {
  check(ArrayBuffer.isView(bytes), `${what} of an assigner`, bytes, 'a Buffer from AssignerProtocol');
  return [readName(`name in the ${what} of an assigner`, name), new Uint8Array(bytes)];
}
