import type { Handler, RunningConsumer } from '../activity.js';
import type { ClusterHost, Timer } from '../host.js';
import type { ConsumerOptions } from '../wasm/kafka_shore.js';
import { MAX_INT, check, readArray, readName, readNumber } from './arguments.js';
import { PartitionAssigners } from './assigners.js';
import { Client } from './client.js';
import { clusterOf } from './cluster.js';
import { KafkaJSNonRetriableError, KafkaJSNumberOfRetriesExceeded, type KafkaJSError } from './errors.js';
import { CONSUMER_EVENTS } from './events.js';
import { Member, type Membership } from './member.js';
import { BEGINNING, readOffsetEntry } from './offsets.js';
import { afterRetries } from './retry.js';
import { Runner } from './runner.js';
import type { Context } from './session.js';
import type {
  GroupDescription,
  TopicPartitionOffset,
  TopicPartitionOffsetAndMetadata,
  TopicPartitions,
} from './types/common.js';
import type { RetryOptions } from './types/config.js';
import type {
  Consumer,
  ConsumerConfig,
  ConsumerRunConfig,
  ConsumerSubscribeTopic,
  ConsumerSubscribeTopics,
} from './types/consumer.js';
import type { ConsumerEvents } from './types/events.js';

/** Starts, stops and restarts a `Runner`, which calls the handlers with the records of its `Member`. */
export class ConsumerClient extends Client<ConsumerEvents> implements Consumer {
  readonly #groupId: string;
  /** The subscribed topics, with their `fromBeginning` setting. */
  readonly #topics = new Map<string, boolean>();
  readonly #membership: Membership;
  readonly #restartOnFailure: RetryOptions['restartOnFailure'];
  readonly #runningConsumer: RunningConsumer;
  /** The cluster that lists this consumer as running. */
  #host: ClusterHost | undefined;
  #runner: Runner | undefined;
  #started: Promise<void> | undefined;
  /** The settings of the last `run`, until `stop`. A pending restart is dropped if this field has changed. */
  #runConfig: ConsumerRunConfig | undefined;
  #restartTimer: Timer | undefined;

  constructor(context: Context, config: ConsumerConfig) {
    super(context, CONSUMER_EVENTS);
    const options = readConsumerOptions(context, config, this.#topics);
    const { groupId, sessionTimeout } = options;
    this.#groupId = groupId;
    const cluster = clusterOf(this.session);
    const factories = readArray('partitionAssigners', config.partitionAssigners ?? [PartitionAssigners.roundRobin], 1);
    const assigners = factories.map((createAssigner) => createAssigner({ cluster, groupId, logger: context.logger }));
    const startOffsets = new Map<string, number>();
    this.#runningConsumer = {
      clientId: context.options.clientId,
      groupId,
      process: context.process,
      session: this.session,
      sessionTimeout,
      topics: this.#topics,
      startOffsets,
      member: () => this.#runner?.member,
      phase: () => this.#runner?.phase ?? 'idle',
      kill: ({ restarts }) => this.#kill(restarts),
    };
    context.process?.consumers.add(this.#runningConsumer);
    this.#membership = { options, cluster, assigners, startOffsets, consumer: this.#runningConsumer };
    this.#restartOnFailure = config.retry?.restartOnFailure;
  }

  override async disconnect(): Promise<void> {
    await this.stop();
    await super.disconnect();
  }

  async subscribe(subscription: Partial<ConsumerSubscribeTopics & ConsumerSubscribeTopic>): Promise<void> {
    if (this.#runner) throw new KafkaJSNonRetriableError('Cannot subscribe to topic while consumer is running');
    const singleTopic = subscription.topic ? [subscription.topic] : undefined;
    const requested = readArray('topics', subscription.topics ?? singleTopic);
    const hasPattern = requested.some((topic) => topic instanceof RegExp);
    const described = hasPattern ? await this.session.describeTopics(null) : [];
    const existing = described.map(({ name }) => name);
    const names = requested.flatMap((topic) =>
      topic instanceof RegExp ? existing.filter((name) => name.search(topic) >= 0) : readName('topic', topic),
    );
    await this.#membership.cluster.addMultipleTargetTopics(names);
    for (const name of names) this.#topics.set(name, Boolean(subscription.fromBeginning));
  }

  async run(config: ConsumerRunConfig = {}): Promise<void> {
    if (this.#runner) {
      this.logger().warn('run() was called, but the consumer is already running', { groupId: this.#groupId });
      return;
    }
    this.#runningConsumer.process?.groups.add(this.#groupId);
    this.#runConfig = { ...config };
    await this.#start(this.#runConfig);
  }

  async stop(): Promise<void> {
    this.#endRun();
    await this.#stopRunner();
  }

  pause(topics: { topic: string; partitions?: number[] }[] = []): void {
    this.#setPaused(topics, true);
  }

  resume(topics: { topic: string; partitions?: number[] }[] = []): void {
    this.#setPaused(topics, false);
  }

  paused(): TopicPartitions[] {
    return this.#runner?.member.paused() ?? [];
  }

  seek(target: TopicPartitionOffset): void {
    const offset = readOffsetEntry(target, BEGINNING);
    if (!this.session.hasEnded) this.#member().seek(offset);
  }

  async commitOffsets(offsets: TopicPartitionOffsetAndMetadata[] = []): Promise<void> {
    const entries = readArray('offsets', offsets).map((offset) => readOffsetEntry(offset));
    // A program may commit before `run()` resolves, so wait for the join.
    if (this.#member().generation < 0) await this.#started;
    const committed = this.#member().commit(entries);
    await committed.catch((error: Error) => Promise.reject(afterRetries(error, this.session.context.retry)));
  }

  describeGroup(): Promise<GroupDescription> {
    return this.session.describeGroup(this.#groupId);
  }

  #member(): Member {
    if (!this.#runner) {
      throw new KafkaJSNonRetriableError('Consumer group was not initialized, consumer#run must be called first');
    }
    return this.#runner.member;
  }

  #setPaused(topics: { topic: string; partitions?: number[] }[], isPaused: boolean): void {
    // A timer of a crashed service may still call this.
    if (this.session.hasEnded) return;
    const checked = readArray('topics', topics).map((entry) => ({
      topic: readName('topic', entry?.topic),
      partitions: readPartitions(entry.partitions),
    }));
    const member = this.#member();
    for (const { topic, partitions } of checked) member.setPaused(topic, partitions, isPaused);
  }

  /** Resolves when the consumer has joined its group, or has crashed or stopped before that. */
  async #start(config: ConsumerRunConfig): Promise<void> {
    const runner = new Runner(this.session, new Member(this.session, this.#membership), this.#runningConsumer, config);
    this.#runner = runner;
    this.logger().info('Starting', { groupId: this.#groupId });
    const register = (host: ClusterHost) => {
      if (this.#runConfig !== config) return;
      this.#host = host;
      host.consumers.add(this.#runningConsumer);
    };
    this.session.host().then(register, () => undefined);
    const crash = (error: Error) => (runner.incarnation.hasCrashed ? undefined : this.#crash(error, config));
    this.#started = Promise.race([runner.joined, runner.run().catch(crash)]);
    await this.#started;
  }

  #endRun(): void {
    this.#runConfig = undefined;
    this.#restartTimer?.finish();
    this.#host?.consumers.delete(this.#runningConsumer);
  }

  #kill(restarts: boolean): Handler[] {
    const config = this.#runConfig;
    const interrupted = this.#runner?.kill() ?? [];
    this.#runner = undefined;
    this.#endRun();
    this.session.abort();
    if (restarts && config) {
      this.#host?.consumers.add(this.#runningConsumer);
      this.#runConfig = { ...config };
      void this.#start(this.#runConfig);
    }
    return interrupted;
  }

  async #stopRunner(): Promise<void> {
    const runner = this.#runner;
    await runner?.stop();
    if (!runner || this.#runner !== runner) return;
    this.#runner = undefined;
    this.session.emit('STOP', null);
    this.logger().info('Stopped', { groupId: this.#groupId });
  }

  async #crash(error: Error, config: ConsumerRunConfig): Promise<void> {
    const groupId = this.#groupId;
    // A consumer that ends with its cluster has not crashed.
    if (this.#runConfig !== config || this.session.isClusterClosed) return this.#stopRunner();
    this.logger().error(`Crash: ${error.name}: ${error.message}`, { groupId, stack: error.stack });
    await this.#stopRunner();
    await this.session.disconnect();
    const restart = await this.#shouldRestart(error);
    if (!restart) this.#host?.activity?.observer?.stoppedForGood(this.#runningConsumer, error);
    this.session.emit('CRASH', { error, groupId, restart });
    if (restart) {
      const { retryTime } = error as KafkaJSNumberOfRetriesExceeded;
      void this.#restartLater(config, retryTime ?? this.session.context.retry.initialRetryTime);
    } else if (this.#runConfig === config) {
      this.#endRun();
    }
  }

  async #shouldRestart(error: Error): Promise<boolean> {
    let rootCause = error as KafkaJSError;
    // A chain of causes can have a cycle.
    const seen = new Set<unknown>();
    while (rootCause.cause && !seen.has(rootCause)) {
      seen.add(rootCause);
      rootCause = rootCause.cause as KafkaJSError;
    }
    const isRetriable = error instanceof KafkaJSNumberOfRetriesExceeded || rootCause.retriable;
    if (!isRetriable) return false;
    if (!this.#restartOnFailure) return true;
    try {
      return Boolean(await this.#restartOnFailure(error));
    } catch (failure) {
      this.logger().error('restartOnFailure has failed, so the consumer restarts', {
        groupId: this.#groupId,
        error: String(failure),
      });
      return true;
    }
  }

  async #restartLater(config: ConsumerRunConfig, retryTime: number): Promise<void> {
    const host = await this.session.host().catch(() => undefined);
    if (!host || this.#runConfig !== config) return;
    this.logger().error(`Restarting the consumer in ${retryTime}ms`, { groupId: this.#groupId, retryTime });
    this.#restartTimer = host.startTimer(retryTime);
    await this.#restartTimer.done;
    if (this.#runConfig === config) await this.#start(config);
  }
}

function readConsumerOptions(context: Context, config: ConsumerConfig, topics: Map<string, boolean>): ConsumerOptions {
  const readOption = (name: keyof ConsumerConfig, fallback: number, min = 0): number =>
    readNumber(name, config[name] ?? fallback, min);
  const options = {
    client: context.options,
    groupId: readName('groupId', config.groupId),
    topics,
    sessionTimeout: readOption('sessionTimeout', 30_000),
    rebalanceTimeout: readOption('rebalanceTimeout', 60_000),
    heartbeatInterval: readOption('heartbeatInterval', 3_000),
    minBytes: readOption('minBytes', 1),
    maxBytes: readOption('maxBytes', 10_485_760),
    maxBytesPerPartition: readOption('maxBytesPerPartition', 1_048_576),
    maxWaitTime: readOption('maxWaitTimeInMs', 5_000),
    maxInFlight: readOption('maxInFlightRequests', MAX_INT, 1),
    readUncommitted: Boolean(config.readUncommitted),
    rackId: config.rackId ? readName('rackId', config.rackId) : '',
  };
  const { heartbeatInterval, sessionTimeout } = options;
  check(
    heartbeatInterval < sessionTimeout,
    'heartbeatInterval',
    heartbeatInterval,
    `less than sessionTimeout (${sessionTimeout}), ideally a third of it`,
  );
  return options;
}

function readPartitions(partitions: number[] | undefined): number[] | undefined {
  if (partitions === undefined) return undefined;
  return readArray('partitions', partitions).map((partition) => readNumber('partition', partition));
}
