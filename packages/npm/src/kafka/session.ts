import type { Activity } from '../activity.js';
import { toBuffer } from '../bytes.js';
import { TEST, currentCaller, never, runAs, type Caller } from '../caller.js';
import { InvalidOptionError } from '../errors.js';
import type { ClusterHost } from '../host.js';
import type { ServiceProcess } from '../service.js';
import type * as core from '../wasm/kafka_shore.js';
import { check } from './arguments.js';
import { CoreClient, LazyClient } from './core-client.js';
import type { EventNames, Payloads } from './events.js';
import { throwFirst } from './failures.js';
import type { Logger } from './logger.js';
import { fetchToken, readLogin, type Credentials } from './login.js';
import { maxRequestTime, totalRetryTime } from './retry.js';
import type { GroupDescription, TopicPartition } from './types/common.js';
import type { InstrumentationEvent } from './types/events.js';

/** The settings that a `Kafka` hands to one of its clients. */
export interface Context {
  /** For messages: `consumer`, `producer` or `admin client`. */
  readonly kind: string;
  /** The session sets `login` before it opens a client, because it depends on the cluster. */
  readonly options: core.ClientOptions;
  /** Missing if the session makes the package's own calls, which need no login. */
  readonly credentials: Credentials | undefined;
  readonly retry: core.Retry;
  readonly logger: Logger;
  /** The running consumers of the `Kafka` listen here for offsets that its transactions commit. */
  readonly offsetListeners: Set<(groupId: string, offsets: readonly core.OffsetEntry[]) => void>;
  readonly clusters: ClusterSource;
  /** The start of a service that has created the client. */
  readonly process: ServiceProcess | undefined;
}

export interface ClusterSource {
  /** The cluster that a client would use now, if there is one. */
  peek(): ClusterHost | undefined;
  /** Like `peek`, but starts a cluster if none exists. */
  find(): Promise<ClusterHost>;
}

// biome-ignore lint/suspicious/noExplicitAny: the payload depends on the event, which `KafkaClient.on` checks.
export type Listener = (event: InstrumentationEvent<any>) => unknown;

/** These events need a report about each request, which the core makes only on demand. */
const REQUEST_EVENTS = ['REQUEST', 'REQUEST_QUEUE_SIZE', 'FETCH_START', 'FETCH'] as const;
/** Even a client without retries waits this long for a new topic or coordinator, in milliseconds. */
const MIN_RETRY_TIME = 1_000;

/**
 * The part that producers, consumers and admin clients have in common: their cluster, its metadata, and their
 * listeners.
 */
export class Session {
  readonly context: Context;
  readonly #names: EventNames;
  readonly #listeners = new Map<string | undefined, readonly Listener[]>();
  readonly #clients = new Set<CoreClient>();
  readonly #admin = new LazyClient(() => this.open((cluster) => this.#openAdmin(cluster)));
  /** The clients for which `oauthBearerProvider` is running. */
  readonly #awaitingToken = new Set<CoreClient>();
  /** Stays the same until the next `connect`, so that a client whose cluster has closed does not start another one. */
  #host: ClusterHost | undefined;
  #eventCount = 0;

  constructor(context: Context, names: EventNames) {
    this.context = context;
    this.#names = names;
    context.process?.sessions.add(this);
  }

  get clients(): ReadonlySet<CoreClient> {
    return this.#clients;
  }

  /** Whether the client has ended with its service. */
  get hasEnded(): boolean {
    return Boolean(this.context.process?.hasEnded);
  }

  async connect(): Promise<void> {
    if (this.#clients.size === 0) this.#host = undefined;
    await this.call({ type: 'describeCluster' });
    this.emit('CONNECT', null);
  }

  async disconnect(): Promise<void> {
    await this.#admin.close();
    this.emit('DISCONNECT', null);
  }

  /** Drops all connections at once. */
  abort(): void {
    for (const client of [...this.#clients]) client.abort();
  }

  /** The cluster, as soon as it runs. Rejects if it is closed. */
  async host(): Promise<ClusterHost> {
    this.#host ??= await this.context.clusters.find();
    const host = this.#host;
    await host.whenRunning();
    return host;
  }

  /** Runs a call of the program. A service may use the clients of the test, but not for a call that `needsOwner`. */
  track<T>(call: () => Promise<T>, needsOwner = false): Promise<T> {
    const { process, handler } = currentCaller();
    // Programs cache the promise of a lazy connect(), and without a service that cache outlives a crashed handler.
    if (needsOwner && handler && !process) return runAs(TEST, () => this.track(call));
    const isForeign = process && !process.hasEnded && process !== this.context.process;
    const isLeftOver = this.hasEnded && this.context.process?.name === process?.name;
    if (isForeign && (needsOwner || isLeftOver)) return Promise.reject(this.#foreignClientError(process));
    const host = this.#clients.size > 0 ? this.#host : this.context.clusters.peek();
    return host ? host.track(call, 'work', this.context.process) : call();
  }

  /** Runs `disconnect` or `stop`. Unlike `track`, resolves even if the service has crashed, so a test can clean up. */
  trackClosing(close: () => Promise<void>): Promise<void> {
    const { process } = this.context;
    if (!process || !this.#host) return this.track(close);
    return this.#host.track(async () => {
      if (!process.hasEnded) await Promise.race([close(), process.ended.promise]);
    });
  }

  /** Who makes the current call. Valid until that call first awaits. */
  get caller(): Caller {
    return this.activity?.caller ?? TEST;
  }

  /** Set if the cluster's clock skips idle time. */
  get activity(): Activity | undefined {
    return this.#host?.activity;
  }

  get maxRequestTime(): number {
    return maxRequestTime(this.context.retry, this.context.options.requestTimeout);
  }

  get isClusterClosed(): boolean {
    return this.#host?.isClosed ?? false;
  }

  /** The cluster's time, in milliseconds since 1970. */
  now(): number {
    return this.#host?.wall ?? Date.now();
  }

  async open(
    open: (cluster: core.Cluster) => number,
    listener?: (event: core.ClientEvent) => void,
  ): Promise<CoreClient> {
    const host = await this.host();
    return this.hasEnded ? never() : this.openOn(host, open, listener);
  }

  /** Like `open`, on a cluster that is known to run. */
  openOn(
    host: ClusterHost,
    open: (cluster: core.Cluster) => number,
    listener?: (event: core.ClientEvent) => void,
  ): CoreClient {
    const { credentials, options, retry } = this.context;
    options.login = credentials && readLogin(host.security, credentials, retry);
    const client: CoreClient = new CoreClient(host, this.context.retry, open, {
      clientId: this.context.options.clientId,
      kind: this.context.kind,
      listener: (event) => {
        if (event.type === 'closed') this.#clients.delete(client);
        if (event.type === 'needsToken') void this.#provideToken(client);
        this.#emitNetworkEvent(event);
        listener?.(event);
      },
    });
    this.#clients.add(client);
    this.#updateReportLevel();
    host.activity?.observer?.opened(this);
    return client;
  }

  /** Makes an admin call. `timeout` is the broker-side timeout, in milliseconds. */
  async call<T>(call: core.AdminCall, timeout = 5_000): Promise<T> {
    const admin = this.#admin.current ?? (await this.#admin.get());
    const retryFor = Math.max(totalRetryTime(this.context.retry), MIN_RETRY_TIME);
    const callId = admin.use((cluster, id) => cluster.callAdmin(id, call, timeout, retryFor));
    return admin.expect(callId);
  }

  /** Describes these topics, or all of them. Creates missing ones if the client may. */
  async describeTopics(names: string[] | null): Promise<core.TopicDescription[]> {
    const creates = this.context.options.allowAutoTopicCreation;
    const topics = await this.call<core.TopicDescription[]>({ type: 'describeTopics', names, creates });
    throwFirst(topics);
    return topics;
  }

  async listOffsets(partitions: TopicPartition[], timestamp: number): Promise<core.ListedOffset[]> {
    const list = (partition: TopicPartition) =>
      this.call<core.ListedOffset[]>({ type: 'listOffsets', partition, timestamp });
    const responses = await Promise.all(partitions.map(list));
    const offsets = responses.flat().sort((one, other) => one.partition - other.partition);
    throwFirst(offsets);
    return offsets;
  }

  async describeGroup(group: string): Promise<GroupDescription> {
    const description = await this.call<GroupDescription>({ type: 'describeGroup', group });
    for (const member of description.members) {
      member.memberMetadata = toBuffer(member.memberMetadata);
      member.memberAssignment = toBuffer(member.memberAssignment);
    }
    return description;
  }

  on(name: string, listener: Listener): () => void {
    const names = Object.values(this.#names);
    check(names.includes(name), 'event', name, `one of ${names.join(', ')}`);
    // A function can be added twice, and each removal removes one registration.
    const entry: Listener = (event) => listener(event);
    const change = (edit: (listeners: readonly Listener[]) => Listener[]): void => {
      this.#listeners.set(name, edit(this.#listeners.get(name) ?? []));
      this.#updateReportLevel();
    };
    change((listeners) => [...listeners, entry]);
    return () => change((listeners) => listeners.filter((other) => other !== entry));
  }

  emit<Key extends keyof Payloads>(key: Key, payload: Payloads[Key]): void {
    const type = this.#names[key]!;
    const listeners = this.#listeners.get(type);
    if (!listeners || this.hasEnded) return;
    const { process } = this.context;
    const event = { id: String(this.#eventCount++), type, timestamp: this.now(), payload };
    for (const listener of listeners) {
      const called = runAs(process ? { process } : TEST, async () => listener(event));
      called.catch((error?: Error) => {
        this.context.logger.error(`A listener has failed: ${error?.message}`, { eventName: type, stack: error?.stack });
      });
    }
  }

  /**
   * Converts a request to its form in events and errors. The core builds a request when it can send it, so
   * `pendingDuration` is always 0.
   */
  describeRequest({ nodeId: _, ...request }: core.SentRequest): Payloads['REQUEST_TIMEOUT'] {
    const apiName = request.apiName === 'FindCoordinator' ? 'GroupCoordinator' : request.apiName;
    return {
      ...request,
      apiName,
      clientId: this.context.options.clientId,
      createdAt: request.sentAt,
      pendingDuration: 0,
    };
  }

  #openAdmin(cluster: core.Cluster): number {
    return this.context.credentials ? cluster.openAdmin(this.context.options) : cluster.openDirectAdmin();
  }

  /** One token serves all logins of the client that wait for it. */
  async #provideToken(client: CoreClient): Promise<void> {
    if (this.#awaitingToken.has(client)) return;
    this.#awaitingToken.add(client);
    try {
      const token = await client.host.waitInRealTime(fetchToken(this.context.credentials!));
      client.useIfOpen((cluster, id) => cluster.provideToken(id, token));
    } catch (error) {
      client.fail((error as Error | undefined) || new Error('oauthBearerProvider has failed'));
    } finally {
      this.#awaitingToken.delete(client);
    }
  }

  #foreignClientError({ name }: ServiceProcess): Error {
    const { kind, options } = this.context;
    const problem = `the ${kind} '${options.clientId}' was not created by this start of the service '${name}'`;
    return new InvalidOptionError(`${problem}; a crash ends the clients of a service, so create them inside start`);
  }

  #updateReportLevel(): void {
    const isEnabled = REQUEST_EVENTS.some((key) => this.#listeners.get(this.#names[key])?.length);
    for (const client of this.#clients) client.useIfOpen((cluster, id) => cluster.reportRequests(id, isEnabled));
  }

  #emitNetworkEvent(event: core.ClientEvent): void {
    switch (event.type) {
      case 'requestCompleted':
        this.emit('REQUEST', {
          ...this.describeRequest(event.request),
          size: event.size,
          duration: this.now() - event.request.sentAt,
        });
        break;
      case 'requestTimedOut':
        this.emit('REQUEST_TIMEOUT', this.describeRequest(event.request));
        break;
      case 'queueSize':
        this.emit('REQUEST_QUEUE_SIZE', {
          broker: event.broker,
          clientId: this.context.options.clientId,
          queueSize: event.size,
        });
        break;
    }
  }
}
