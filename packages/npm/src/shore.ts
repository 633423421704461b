/// <reference lib="esnext.disposable" preserve="true" />
import './symbols.js';
import { actionMethods, actionText, ruleText } from './actions.js';
import {
  MAX_BROKERS,
  brokersOf,
  closeAll,
  findListener,
  inProcessAddresses,
  openPorts,
  type Addresses,
} from './addresses.js';
import {
  FLAG,
  FUNCTION,
  MILLIS,
  MIN_INT,
  NAME,
  NAMES,
  OBJECT,
  TEXT,
  check,
  checkName,
  checkOptions,
  format,
  integer,
  oneOf,
  readConfigs,
} from './arguments.js';
import { toBuffer } from './bytes.js';
import { createClientSettings } from './client-settings.js';
import { groupHasConsumed, querySucceeds, readTotalLag, topicExists, topicHasRecords } from './conditions.js';
import { decodeRecords } from './decode.js';
import {
  ClosedError,
  InvalidOptionError,
  ListenError,
  StoreFailedError,
  UnsupportedError,
  messageOf,
  type CoreFailedError,
} from './errors.js';
import { wrapExternal } from './external.js';
import { createFetch } from './fetch.js';
import type { Actions, ApiName, ErrorName } from './generated/actions.js';
import { ClusterHost } from './host.js';
import { Inspector } from './inspector.js';
import { listGroups } from './kafka/admin.js';
import { hostSessionOf, kafkaOf, provideCluster, type Kafka } from './kafka/kafka.js';
import type { KafkaConfig } from './kafka/types/config.js';
import { currentPlatform, loadCore, type HttpListener, type Platform } from './platform.js';
import { ClusterSecurity, neededAclsOf } from './security.js';
import { Supervisor } from './service.js';
import { ShoreSocket } from './socket.js';
import type {
  ApplicationFailure,
  BrokerControl,
  ClientControl,
  ClientSettings,
  ClientSettingsOptions,
  CreateOptions,
  Fault,
  Finding,
  GroupControl,
  HttpPortOptions,
  HttpRuleOptions,
  KafkaShoreEvents,
  Listener,
  ListenOptions,
  NeededAcls,
  ProducerState,
  RecordsOptions,
  RuleOptions,
  Service,
  ServiceContext,
  Snapshot,
  SocketFactory,
  StoredRecord,
  TopicOptions,
  TransactionState,
  UiOptions,
  WaitForRecordsOptions,
  WaitOptions,
} from './types.js';
import { parseUri } from './uri.js';
import { waitFor, type Condition } from './waiting.js';
import { Store, brokerConfigNames, type Layout, type NodeOptions } from './wasm/kafka_shore.js';

/** The advertised host of the brokers before `listen`. */
const IN_PROCESS_HOST = 'kafka-shore';
/** A broker that has crashed more often than this is not started again. */
const MAX_CRASHES = 3;
const MAX_FAST_FORWARD_MILLIS = 10 * 365 * 24 * 3_600_000;
/**
 * The time at which a cluster with a seed starts.
 *
 * @internal
 */
export const SEEDED_START = Date.UTC(2026, 0, 1);
/** `explore` repeats a failing run many times, so a wait that has failed in simulated time gives up early. */
const SEALED_WAIT_MILLIS = 200;
const PARTITION = integer(0);
const PORT = integer(0, 65_535);
const CREDENTIALS = {
  expected: '{ user, password }',
  isValid: (value: unknown) => ['user', 'password'].every((name) => NAME.isValid(Object(value)[name])),
};
const FAKE = {
  expected: 'a function or a mutable object (without Object.freeze)',
  isValid: (value: unknown) => !Object.isFrozen(value),
};
const CONNECT_SERVICE = 'kafka-connect';
const PAGE_SERVICE = 'page';
const LISTENER_PREFIX = /^listener\.name\.[^.]+\.((plain|scram-sha-256|scram-sha-512|oauthbearer)\.)?/;
const SECRET_BYTES = 32;
const METADATA_POLL_MILLIS = 5;

/** The clusters of this process, oldest first. */
const clusters = new Set<KafkaShore>();
/** The default cluster while it starts. Clients create it if the process has no cluster. */
let starting: Promise<KafkaShore> | undefined;
/** The cluster that `new Kafka` has started because there was none. */
let implicitCluster: KafkaShore | undefined;
let configNames: string[] | undefined;

/** A Kafka cluster in this process. */
export class KafkaShore implements AsyncDisposable {
  /** A method for each action, which resolves when the action is done. See `docs/reference/actions.md`. */
  readonly actions: Actions = actionMethods((action) => this.#hostOrThrow().track(() => this.#host.actAndWait(action)));
  /**
   * Reaches the cluster's HTTP services without a port, also in a browser and in `explore`. The schema registry is at
   * `http://localhost:8081`, and a worker of Kafka Connect at `http://localhost:8083`.
   */
  readonly fetch: typeof fetch = async (input, init) => {
    // The world does not know the real ports.
    let target = input;
    for (const [name, { url }] of this.#httpPorts) {
      if (String(input).startsWith(`${url}/`)) target = String(input).replace(url, `http://${name}`);
    }
    return createFetch(this.#hostOrThrow(), this.#platform.globals)(target, init);
  };
  #clusterId: string;
  readonly #platform: Platform;
  readonly #host: ClusterHost;
  readonly #store: Store;
  readonly #options: ClusterOptions;
  readonly #layout: Layout;
  readonly #listeners: { [E in keyof KafkaShoreEvents]: Set<KafkaShoreEvents[E]> } = {
    log: new Set(),
    applicationFailed: new Set(),
    error: new Set(),
  };
  readonly #security: ClusterSecurity;
  #addresses: Addresses;
  #listener: Listener | undefined;
  /** By the host name of their service within the cluster. */
  readonly #httpPorts = new Map<string, HttpListener>();
  readonly #httpCredentials = new Map<string, string>();
  /** Settles when the last call that starts or stops the broker is done. Such calls run one after the other. */
  #work: Promise<unknown> = Promise.resolve();
  #closed: Promise<void> | undefined;
  /** Why no broker runs, if it crashed too often or could not start. */
  #crash: Error | undefined;
  #crashes = 0;
  #ruleCount = 0;
  #pageUrl: string | undefined;
  readonly #hasClosed = Promise.withResolvers<void>();

  private constructor(
    platform: Platform,
    store: Store,
    layout: Layout,
    options: ClusterOptions,
    security: ClusterSecurity,
  ) {
    if (!(store instanceof Store)) {
      throw new InvalidOptionError('KafkaShore has no public constructor; use await KafkaShore.create()');
    }
    this.#platform = platform;
    this.#store = store;
    this.#options = options;
    this.#layout = layout;
    this.#security = security;
    this.#addresses = inProcessAddresses(security, layout.brokers, options.isSealed ? 'localhost' : IN_PROCESS_HOST);
    this.#clusterId = store.clusterId;
    const events = {
      log: (line: string) => this.#emit('log', line),
      failed: (error: CoreFailedError) => this.#recover(error),
      applicationFailed: (failure: ApplicationFailure) => this.#reportFailure(failure),
    };
    this.#host = new ClusterHost(platform, store, events, options.skipsIdleTime);
    this.#host.security = security;
  }

  /** Starts a cluster in memory. */
  static create(options?: CreateOptions): Promise<KafkaShore>;
  /**
   * Opens or creates a store and starts a cluster on it. `uri` is `memory://`, `file://directory` (Node) or
   * `idb://name` (browser).
   */
  static create(uri: string, options?: CreateOptions): Promise<KafkaShore>;
  static async create(first?: string | CreateOptions, options?: CreateOptions): Promise<KafkaShore> {
    if (options !== undefined) return KafkaShore.#start(first ?? 'memory://', options);
    if (OBJECT.isValid(first)) return KafkaShore.#start('memory://', first as CreateOptions);
    return KafkaShore.#start(first ?? 'memory://', {});
  }

  /**
   * Starts a *sealed* cluster for one run of `explore`: it has modelled disks, and records its run.
   *
   * @internal
   */
  static async seal(options: CreateOptions): Promise<{ shore: KafkaShore; host: ClusterHost; discard(): void }> {
    const shore = await KafkaShore.#start('memory://', { ...options, clock: 'auto' }, { isSealed: true });
    const discard = (): void => {
      clusters.delete(shore);
      shore.#closed = Promise.resolve();
      shore.#endServices();
      for (const consumer of [...shore.#host.consumers]) consumer.kill({ restarts: false });
      shore.#host.setTerminalError(new ClosedError('This cluster belongs to an earlier run of explore().'));
      shore.#host.kill();
      shore.#store.free();
    };
    return { shore, host: shore.#host, discard };
  }

  static async #start(uri: unknown, options: CreateOptions, { isSealed = false } = {}): Promise<KafkaShore> {
    const location = parseUri(uri);
    const clusterOptions = { ...readOptions(options), isSealed };
    if (options.seed !== undefined && location.kind !== 'memory') {
      throw new InvalidOptionError(
        `a seed needs memory://, because writes to ${location.text} take a different time in each run`,
      );
    }
    await loadCore(options.wasm);
    for (const name of Object.keys(clusterOptions.configs)) {
      configNames ??= brokerConfigNames();
      checkName('broker config', name.replace(LISTENER_PREFIX, ''), configNames);
    }
    const security = new ClusterSecurity(options.security ?? {}, clusterOptions.configs);
    if (isSealed && security.hasClientAuth) {
      throw new UnsupportedError('explore() cannot record client certificates. Let the clients log in as users.');
    }
    const platform = currentPlatform();
    const store =
      location.kind === 'memory'
        ? Store.inMemory(options.seed)
        : await platform.openStore(location, security.isRestricted);
    try {
      const layout = await store.layout(options.brokers).catch((error: unknown) => {
        throw new StoreFailedError(`${location.text} cannot be opened: ${messageOf(error)}`, error);
      });
      const shore = new KafkaShore(platform, store, layout, clusterOptions, security);
      await shore.#boot({ removesMembers: store.isReloaded, addsUsers: true }).catch((error: unknown) => {
        shore.#host.kill();
        throw error;
      });
      clusters.add(shore);
      KafkaShore.#warnAboutEarlyClients();
      return shore;
    } catch (error) {
      await store.close();
      throw error;
    }
  }

  static #warnAboutEarlyClients(): void {
    if (!implicitCluster) return;
    const clientIds = [...implicitCluster.#host.clientIds];
    implicitCluster = undefined;
    if (clientIds.length === 0) return;
    const problem = 'these clients connected before KafkaShore.create(), so they use another cluster';
    console.warn(`kafka-shore: ${problem}: ${clientIds.join(', ')}`);
  }

  // Tells `new Kafka` where to find its cluster.
  static {
    const peek = (): ClusterHost | undefined => {
      const newest = [...clusters].at(-1);
      return newest ? newest.#host : undefined;
    };
    const find = async (): Promise<ClusterHost> => {
      const host = peek();
      if (host) return host;
      starting ??= KafkaShore.create();
      try {
        implicitCluster = await starting;
        return implicitCluster.#host;
      } finally {
        starting = undefined;
      }
    };
    provideCluster({ peek, find });
  }

  /** Clients of this cluster, with the API of kafkajs. */
  kafka(config: Partial<KafkaConfig> = {}): Kafka {
    return kafkaOf(check('the config', config, OBJECT), this.#host);
  }

  /**
   * Runs a part of the program like a process that can crash: a crash ends the clients that `start` has created, and
   * calls `start` again. So does an error that `start` throws. Resolves when a `start` has resolved.
   */
  async service<T>(name: string, start: (context: ServiceContext) => T | Promise<T>): Promise<Service<T>> {
    check('the name of a service', name, NAME);
    check('the start of a service', start, FUNCTION);
    if (this.#hostOrThrow().services.has(name)) {
      throw new InvalidOptionError(`there is a service '${name}' already; give each instance a name of its own`);
    }
    return new Supervisor(this.#host, name, start).run();
  }

  /**
   * Wraps the fake of a database or another system. `explore` can crash or pause a service before and after each call
   * of an asynchronous method, and a crashed service makes no more such calls. `name` appears in reports.
   */
  external<T extends object>(name: string, fake: T): T {
    check('the name of an external system', name, NAME);
    return wrapExternal(this.#hostOrThrow(), name, check('the fake', fake, FAKE));
  }

  /** The id of the cluster, as Kafka writes it. */
  get clusterId(): string {
    return this.#clusterId;
  }

  /** The broker addresses for a client. */
  get brokers(): string[] {
    return this.brokersOfListener(0);
  }

  /** @internal */
  brokersOfListener(index: number): string[] {
    return brokersOf(this.#addresses, index);
  }

  /** The settings with which kafkajs, librdkafka and Java connect as this user. `listen` changes their addresses. */
  clientSettings(user?: string, options: ClientSettingsOptions = {}): ClientSettings {
    return createClientSettings(this.#security, this.#addresses, user, options);
  }

  /**
   * The fewest ACLs that allow all that a user has tried since the cluster was created, reset or restored. By default
   * for all users. Run the test without `security.acls`, because a denied client does not get to its later requests.
   */
  async neededAcls(user?: string): Promise<NeededAcls> {
    if (user !== undefined) check('a user', user, NAME);
    this.#refuseIfSealed('neededAcls', 'Call it in a test without explore().');
    if (!this.#security.isRestricted) {
      throw new InvalidOptionError('neededAcls() needs clients with names; create the cluster with security.users');
    }
    return neededAclsOf(
      this.#hostOrThrow().use((cluster) => cluster.neededAcls()),
      user,
    );
  }

  /** One of the brokers, whose ids are 1 and up. */
  broker(id: number): BrokerControl {
    if (!integer(1, this.#layout.brokers).isValid(id)) {
      throw new InvalidOptionError(`there is no broker ${format(id)}; the brokers are 1 to ${this.#layout.brokers}`);
    }
    return {
      id,
      kill: () => this.act(`kill-node node=${id}`),
      stop: () => this.act(`stop-node node=${id}`),
      start: () => this.act(`start-node node=${id}`),
    };
  }

  /** A consumer group, to start a rebalance. */
  group(groupId: string): GroupControl {
    check('a group id', groupId, NAME);
    return { rebalance: () => this.act(actionText('rebalance', { group: groupId })) };
  }

  /** This package's clients with this `clientId`, to crash them. */
  client(clientId: string): ClientControl {
    check('a client id', clientId, NAME);
    return { crash: () => this.#hostOrThrow().crashClients(clientId) };
  }

  /** Responds to requests with an error. With `applied`, the broker executes them nevertheless. */
  fail(rule: RuleOptions & { readonly api: ApiName; readonly error: ErrorName; readonly applied?: boolean }): Fault {
    return this.#addRule('failRequest', rule);
  }

  /** Holds requests back for `delay` milliseconds, and with them the later requests of their connections. */
  delay(rule: RuleOptions & { readonly delay: number }): Fault {
    return this.#addRule('delayRequest', rule);
  }

  /** Loses requests before they reach the broker. The client waits for its `requestTimeout`. */
  dropRequest(rule: RuleOptions): Fault {
    return this.#addRule('dropRequest', rule);
  }

  /** Executes requests, but loses their responses. The client waits for its `requestTimeout`. */
  dropResponse(rule: RuleOptions): Fault {
    return this.#addRule('dropResponse', rule);
  }

  /** Responds to HTTP requests with `status`, without executing them. */
  failHttp(rule: HttpRuleOptions & { readonly status: number }): Fault {
    return this.#addRule('failHttp', rule);
  }

  /** Holds HTTP requests back for `delay` milliseconds. */
  delayHttp(rule: HttpRuleOptions & { readonly delay: number }): Fault {
    return this.#addRule('delayHttp', rule);
  }

  /** Breaks the connections of requests. With `applied`, the broker executes them first. */
  closeConnection(rule: RuleOptions & { readonly applied?: boolean }): Fault {
    return this.#addRule('closeConnection', rule);
  }

  /** Begins an action, such as `cut-link from=1 to=2`. Throws if the action is invalid or not applicable. */
  act(action: string): void {
    this.#hostOrThrow().act(check('an action', action, TEXT));
  }

  /**
   * For kafkajs: `new Kafka({ brokers: shore.brokers, socketFactory: shore.socketFactory() })`. Its connections stay
   * inside the process, whatever the host and port. On a cluster with TLS they need `ssl`, but are not encrypted.
   */
  socketFactory(): SocketFactory {
    this.#refuseIfSealed('socketFactory');
    return ({ host, port, ssl, onConnect }) => {
      const socket = this.#connect(findListener(this.#addresses, host, port), ssl);
      queueMicrotask(() => {
        if (!socket.destroyed) onConnect();
      });
      return socket;
    };
  }

  /**
   * Listens on a TCP port for each listener and broker, and advertises them. The brokers restart to change their
   * `advertised.listeners`: open connections end, records stay.
   */
  async listen(options: ListenOptions = {}): Promise<Listener> {
    this.#refuseIfSealed('listen');
    checkOptions(options, {
      port: PORT,
      host: NAME,
      advertisedHost: NAME,
      advertisedPort: PORT,
      maxConnections: integer(1),
      idleMillis: MILLIS,
    });
    return this.#exclusively(async () => {
      if (this.#listener) {
        throw new ListenError(
          `This cluster already listens on ${this.#listener.host}:${this.#listener.port}; close that listener first.`,
        );
      }
      const { ports, addresses } = await openPorts(this.#host, this.#security, this.#layout.brokers, options);
      const [first] = ports as [Listener];
      const close = async (): Promise<void> => {
        if (this.#listener === listener) this.#listener = undefined;
        await closeAll(ports);
      };
      const listener: Listener = { host: first.host, port: first.port, close };
      this.#listener = listener;
      this.#addresses = addresses;
      const timeBeforeStop = this.now();
      await this.#host.stop();
      await this.#boot({ wall: this.#options.seed === undefined ? this.now() : timeBeforeStop });
      return listener;
    });
  }

  /** Opens a port for the cluster's schema registry, and returns its URL. The URL stays valid until `close`. */
  async schemaRegistry(options: HttpPortOptions = {}): Promise<string> {
    const remedy = 'Let the client use shore.fetch; see kafka-shore/guides/schema-registry.md.';
    this.#refuseIfSealed('schemaRegistry', remedy);
    return this.#exclusively(() => this.#openHttpPort('schema-registry', 'the schema registry', options, remedy));
  }

  /** Starts a worker of Kafka Connect unless one is running, opens a port for its REST API, and returns its URL. */
  async kafkaConnect(options: HttpPortOptions = {}): Promise<string> {
    const remedy = 'Use shore.actions.addConnectWorker(), and shore.fetch with http://localhost:8083.';
    this.#refuseIfSealed('kafkaConnect', remedy);
    return this.#exclusively(async () => {
      const url = await this.#openHttpPort(CONNECT_SERVICE, 'Kafka Connect', options, remedy);
      this.#host.use((cluster) => cluster.ensureConnectWorker());
      return url;
    });
  }

  /**
   * Serves the page, which shows this cluster, its clients and the advice about them. Prints its URL and returns it. The
   * URL stays valid until `close`.
   */
  async ui(options: UiOptions = {}): Promise<string> {
    this.#refuseIfSealed('ui', 'If a run fails, its error has the command that opens it on the page.');
    const { wait, ...portOptions } = checkOptions(options, { port: PORT, host: NAME, allowedHosts: NAMES, wait: FLAG });
    const url = await this.#exclusively(() => this.#openPage(portOptions));
    if (wait) {
      this.#httpPorts.get(PAGE_SERVICE)!.hold();
      await this.#hasClosed.promise;
    }
    return url;
  }

  /**
   * The mistakes that clients have made since the cluster was created, reset or restarted by `listen`. A test can assert
   * that there are none.
   */
  async advice(): Promise<Finding[]> {
    this.#refuseIfSealed('advice', 'Call it in a test without explore().');
    await this.#work.catch(() => undefined);
    return JSON.parse(this.#hostOrThrow().use((cluster) => cluster.advice()));
  }

  /** Creates a topic with a CreateTopics request. */
  async createTopic(name: string, options: TopicOptions = {}): Promise<void> {
    check('a topic', name, NAME);
    checkOptions(options, { partitions: integer(MIN_INT), replication: integer(-1, 32_767), configs: OBJECT });
    const configs = readConfigs(options.configs ?? {});
    await this.#inspect((inspector) => inspector.createTopic(name, options, configs));
    // Metadata takes time to reach the brokers of a sealed cluster.
    if (this.#options.isSealed) await this.#wait(topicExists(this.#host, name));
  }

  /**
   * The records of a topic, by partition and offset. Needs no consumer group, and works while the cluster is paused.
   */
  async records(topic: string, options: RecordsOptions = {}): Promise<StoredRecord[]> {
    check('a topic', topic, NAME);
    checkOptions(options, { partition: PARTITION, readUncommitted: FLAG, decode: FLAG });
    const records = await this.#inspect((inspector) => inspector.records(topic, options));
    return options.decode ? this.#decode(records) : records;
  }

  /** Waits until a topic has at least `count` records, and returns them all. The topic need not exist yet. */
  async waitForRecords(topic: string, options: WaitForRecordsOptions = {}): Promise<StoredRecord[]> {
    checkOptions(options, {
      count: integer(0),
      partition: PARTITION,
      readUncommitted: FLAG,
      decode: FLAG,
      timeout: MILLIS,
    });
    check('a topic', topic, NAME);
    const records = await this.#wait(topicHasRecords(topic, options), options);
    return options.decode ? this.#decode(records) : records;
  }

  /** Waits until a group has committed all records that `read_committed` can read, and its handlers have returned. */
  async waitUntilConsumed(groupId: string, options: WaitOptions = {}): Promise<void> {
    const host = this.#hostOrThrow();
    check('a group id', groupId, NAME);
    checkOptions(options, { timeout: MILLIS });
    await this.#wait(groupHasConsumed(host, groupId), options);
  }

  /**
   * The number of records that a group has not committed. Only those count that `read_committed` can read. In a share
   * group, it is the number of offsets that are neither acknowledged nor archived.
   */
  async lag(groupId: string): Promise<number> {
    check('a group id', groupId, NAME);
    const goal = `the coordinator of '${groupId}'`;
    return this.#wait(querySucceeds(goal, (inspector) => readTotalLag(inspector, groupId)));
  }

  /** The id of the broker that leads a partition. */
  async leaderOf(topic: string, partition = 0): Promise<number> {
    check('a topic', topic, NAME);
    check('a partition', partition, PARTITION);
    return this.#inspect(async (inspector) => inspector.leaderOf(topic, partition));
  }

  /** Waits on the cluster's clock. In a handler it stands for work that takes time, and `clock: 'auto'` skips it. */
  async sleep(millis: number): Promise<void> {
    check('the time', millis, MILLIS);
    await this.#hostOrThrow().sleep(millis, 'sleep');
  }

  /** The producers that have written to a partition, and where their open transactions start. */
  async describeProducers(topic: string, partition = 0): Promise<ProducerState[]> {
    check('a topic', topic, NAME);
    check('a partition', partition, PARTITION);
    return this.#inspect((inspector) => inspector.producers(topic, partition));
  }

  /** All transactional ids of the cluster and the states of their transactions. */
  async describeTransactions(): Promise<TransactionState[]> {
    return this.#inspect((inspector) => inspector.transactions());
  }

  /** Runs a `SELECT` in the simulated database of Kafka Connect. Decimals and times are strings. */
  async query(select: string): Promise<Record<string, string | number | boolean | null>[]> {
    check('a query', select, NAME);
    return JSON.parse(this.#hostOrThrow().use((cluster) => cluster.query(select)));
  }

  /** The text of the simulated files of Kafka Connect by path, and of its objects by `s3://bucket/key`. */
  async files(): Promise<Record<string, string>> {
    return JSON.parse(this.#hostOrThrow().use((cluster) => cluster.externalFiles()));
  }

  /** The cluster's wall clock, in milliseconds since 1970. `fastForward` puts it ahead of `Date.now()`. */
  now(): number {
    return this.#host.wall;
  }

  /**
   * Advances the cluster's clock as fast as possible, and runs retention, compaction and timeouts on the way. The
   * clients of `kafka()` share this clock. Other clients run in real time, so their group sessions expire.
   */
  async fastForward(millis: number): Promise<void> {
    const isValid = typeof millis === 'number' && millis >= 0 && millis <= MAX_FAST_FORWARD_MILLIS;
    if (!isValid) {
      throw new InvalidOptionError(
        `fastForward takes milliseconds, at most ${MAX_FAST_FORWARD_MILLIS} (10 years), not ${format(millis)}`,
      );
    }
    await this.#exclusively(() => this.#host.fastForward(millis));
  }

  /**
   * Stops the clock, and all messages between the nodes and the clients of `kafka()`. Clients of other packages still
   * get the responses that need no waiting.
   */
  pause(): void {
    this.#refuseIfSealed('pause');
    this.#hostOrThrow().pause(true);
  }

  /** Continues after `pause`. */
  resume(): void {
    this.#hostOrThrow().pause(false);
  }

  /** Runs the next event of a paused cluster, and returns its description, such as "a request arrives". */
  async step(): Promise<string | undefined> {
    return this.#exclusively(() => this.#host.step());
  }

  /**
   * Copies the topics, configs, committed offsets and applications of an in-memory cluster, without disturbing its clients.
   */
  async snapshot(): Promise<Snapshot> {
    this.#refuseIfSealed('snapshot');
    return this.#exclusively(async () => {
      const store = this.#storeInMemory();
      this.#host.use((cluster) => cluster.saveApplications());
      return { ...store.contents()!, brokers: this.#layout.brokers, now: this.now() };
    });
  }

  /**
   * Restarts the cluster from a snapshot, of this cluster or another with the same number of brokers. Open connections
   * end. Faults and group members are not restored.
   */
  async restore(snapshot: Snapshot): Promise<void> {
    this.#refuseIfSealed('restore');
    await this.#exclusively(async () => {
      const store = this.#storeInMemory();
      try {
        if (!Number.isFinite(snapshot?.now)) throw new Error('it is not a result of snapshot()');
        if (snapshot.brokers !== this.#layout.brokers) {
          throw new Error(`it needs a cluster with { brokers: ${format(snapshot.brokers)} }`);
        }
        store.replace(snapshot);
      } catch (error) {
        throw new InvalidOptionError(`the snapshot cannot be restored: ${messageOf(error)}`);
      }
      this.#clusterId = store.clusterId;
      this.#endServices();
      this.#stopForgottenConsumers('restore');
      this.#reportUnusedRules();
      this.#host.kill();
      // Other packages' clients use the real time, and brokers refuse timestamps far ahead of the cluster's clock.
      const wall = this.#options.seed === undefined ? Math.max(snapshot.now, Date.now()) : snapshot.now;
      await this.#bootFresh({ wall, removesMembers: true });
    });
  }

  /** Deletes everything and starts an empty cluster for the next test. Open connections end. */
  async reset(): Promise<void> {
    this.#refuseIfSealed('reset');
    await this.#exclusively(async () => {
      this.#endServices();
      this.#stopForgottenConsumers('reset');
      this.#reportUnusedRules();
      this.#host.kill();
      // A pending write would recreate files.
      await this.#store.waitUntilIdle();
      await this.#store.clear(this.#layout);
      await this.#bootFresh({ addsUsers: true });
    });
  }

  /**
   * Ends connections, stops the applications and brokers, and closes the store. Further calls return the same promise.
   * `await using shore = ...` calls it, too.
   */
  close(): Promise<void> {
    // `explore` still needs its cluster after the test.
    if (this.#options.isSealed) return Promise.resolve();
    this.#closed ??= this.#shutDown();
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Adds a listener for one of the {@link KafkaShoreEvents}. */
  on<E extends keyof KafkaShoreEvents>(event: E, listener: KafkaShoreEvents[E]): this {
    checkName('event', event, Object.keys(this.#listeners));
    this.#listeners[event].add(check('a listener', listener, FUNCTION));
    return this;
  }

  /** Removes a listener. */
  off<E extends keyof KafkaShoreEvents>(event: E, listener: KafkaShoreEvents[E]): this {
    checkName('event', event, Object.keys(this.#listeners));
    this.#listeners[event].delete(listener);
    return this;
  }

  #hostOrThrow(): ClusterHost {
    if (this.#closed) throw new ClosedError();
    return this.#host;
  }

  async #openHttpPort(name: string, title: string, options: HttpPortOptions, remedy: string): Promise<string> {
    // An error would quote a string, which has a password here.
    if (typeof options?.credentials === 'string')
      throw new InvalidOptionError(`credentials must be ${CREDENTIALS.expected}`);
    const checks = { port: PORT, host: NAME, allowedHosts: NAMES, credentials: CREDENTIALS };
    const { port, host, allowedHosts, credentials } = checkOptions(options, checks);
    const open = this.#httpPorts.get(name);
    const login = options.credentials && `${options.credentials.user}:${options.credentials.password}`;
    const hasOtherLogin = login && login !== this.#httpCredentials.get(name);
    const hasOtherOptions = (port && port !== open?.port) || host || allowedHosts || hasOtherLogin;
    if (open && hasOtherOptions) throw new ListenError(`${title} already listens on ${open.url}; use that URL`);
    if (!open && !credentials && this.#security.isRestricted) {
      const problem = `a port for ${title} would be a way around the logins and ACLs`;
      throw new InvalidOptionError(`${problem}; pass { credentials: { user, password } }, or use shore.fetch`);
    }
    const listener = open ?? (await this.#platform.listenForHttp?.(this.#host, { ...options, name, title }));
    if (!listener) throw new UnsupportedError(`A browser cannot listen on a port. ${remedy}`);
    this.#httpPorts.set(name, listener);
    if (login) this.#httpCredentials.set(name, login);
    return listener.url;
  }

  async #openPage(options: HttpPortOptions): Promise<string> {
    if (this.#pageUrl) {
      const hasOtherPort = options.port && options.port !== this.#httpPorts.get(PAGE_SERVICE)!.port;
      if (!hasOtherPort && !options.host && !options.allowedHosts) return this.#pageUrl;
      throw new ListenError(`the page is already at ${this.#pageUrl}; use that URL`);
    }
    const page = this.#platform.openPage?.(options.port ?? 0);
    if (!page) throw new UnsupportedError('A browser cannot serve the page. Call ui() in Node.');
    const service = { ...options, name: PAGE_SERVICE, title: 'the page', page };
    const listener = await this.#platform.listenForHttp!(this.#host, service);
    this.#httpPorts.set(PAGE_SERVICE, listener);
    this.#pageUrl = `${listener.url}/?token=${page.token}`;
    this.#enablePage();
    console.warn(`kafka-shore: open the page at ${this.#pageUrl}`);
    return this.#pageUrl;
  }

  #enablePage(): void {
    const { protocol, mechanisms } = this.#security.listeners[0]!;
    const [mechanism] = mechanisms;
    this.#host.use((cluster) => cluster.enablePage({ bootstrap: this.brokers[0]!, protocol, mechanism }));
  }

  #reportFailure(failure: ApplicationFailure): void {
    if (this.#listeners.applicationFailed.size > 0) this.#emit('applicationFailed', failure);
    else console.warn(`kafka-shore: the application '${failure.application}' has failed: ${failure.reason}`);
  }

  #refuseIfSealed(
    method: string,
    remedy = 'Each run gets a new cluster; use the clients of this package with it.',
  ): void {
    if (!this.#options.isSealed) return;
    throw new UnsupportedError(`explore() cannot record a run that uses ${method}(). ${remedy}`);
  }

  #addRule(method: keyof Actions, options: RuleOptions): Fault {
    const { rules } = this.#hostOrThrow();
    this.#ruleCount += 1;
    const name = `fault-${this.#ruleCount}`;
    const action = ruleText(method, options, name);
    return rules.add(name, action, `${method} ${JSON.stringify(options)}`);
  }

  /** A test whose rule has hit nothing passes without testing anything. */
  #reportUnusedRules(): void {
    const unused = this.#host.rules.takeUnused();
    if (unused.length > 0) {
      console.warn(
        `kafka-shore: these rules have hit no request: ${unused.join(', ')}. If that is intended, remove() them.`,
      );
    }
  }

  #endServices(): void {
    for (const service of [...this.#host.services.values()]) service.end();
  }

  /** Consumers that a test has left running would restart, and read the records of the next test. */
  #stopForgottenConsumers(method: string): void {
    const consumers = [...this.#host.consumers];
    if (consumers.length === 0) return;
    for (const consumer of consumers) consumer.kill({ restarts: false });
    const names = consumers.map(({ clientId, groupId }) => `'${clientId}' in the group '${groupId}'`).join(', ');
    const problem = `${method}() has stopped these consumers, which were still running: ${names}`;
    console.warn(`kafka-shore: ${problem}. Disconnect them at the end of their test.`);
  }

  #wait<T>(condition: Condition<T>, { timeout }: WaitOptions = {}): Promise<T> {
    const givesUpEarly = this.#options.isSealed && timeout === undefined;
    const timeoutAfterSkipping = givesUpEarly ? SEALED_WAIT_MILLIS : undefined;
    return waitFor(this.#hostOrThrow(), condition, { timeout, timeoutAfterSkipping });
  }

  #decode(records: StoredRecord[]): Promise<StoredRecord[]> {
    return this.#inspect((inspector) => decodeRecords(inspector, records));
  }

  #storeInMemory(): Store {
    if (!this.#store.isInMemory) throw new UnsupportedError('Snapshots need a cluster in memory://.');
    return this.#store;
  }

  #emit<E extends keyof KafkaShoreEvents>(event: E, value: Parameters<KafkaShoreEvents[E]>[0]): void {
    for (const listener of this.#listeners[event]) (listener as (value: unknown) => void)(value);
  }

  async #inspect<T>(use: (inspector: Inspector) => Promise<T>): Promise<T> {
    await this.#work.catch(() => undefined);
    if (this.#crash) throw this.#crash;
    // Waiting for the end of a failover costs no time with `clock: 'auto'`.
    if (this.#host.activity && !this.#host.isPaused) return this.#wait(querySucceeds('a broker', use));
    const inspector = new Inspector(this.#hostOrThrow());
    try {
      return await use(inspector);
    } finally {
      inspector.close();
    }
  }

  #connect({ broker, index }: { broker: number; index: number }, ssl: unknown): ShoreSocket {
    if (this.#closed) throw new ClosedError();
    let refusal = this.#crash;
    let subject: string | undefined;
    try {
      subject = this.#security.handshake(this.#security.listeners[index]!, ssl);
    } catch (error) {
      refusal ??= error as Error;
    }
    const peer = {
      data: (bytes: Uint8Array) => void socket.emit('data', toBuffer(bytes)),
      ended: () => socket.ended(),
    };
    const connection = this.#host.connect(peer, { broker, listener: index, address: '127.0.0.1', subject }, true);
    const socket: ShoreSocket = new ShoreSocket(this.#host, connection);
    if (refusal) socket.destroy(refusal);
    return socket;
  }

  /** Restarts a crashed broker on its store, as after a killed process. Gives up after several crashes. */
  #recover(error: CoreFailedError): void {
    this.#emit('error', error);
    this.#crashes += 1;
    if (this.#crashes > MAX_CRASHES || this.#options.isSealed) this.#setCrash(error);
    else
      void this.#exclusively(() => this.#boot({ addsUsers: this.#store.isInMemory })).catch(() =>
        this.#setCrash(error),
      );
  }

  #setCrash(error: Error | undefined): void {
    this.#crash = error;
    if (!this.#closed) this.#host.setTerminalError(error);
  }

  /** Boots on new store contents, so earlier crashes no longer count. */
  async #bootFresh(options?: BootOptions): Promise<void> {
    this.#setCrash(undefined);
    this.#crashes = 0;
    this.#host.use((cluster) => cluster.forgetNeededAcls());
    try {
      await this.#boot(options);
    } catch (error) {
      this.#setCrash(error as Error);
      throw error;
    }
  }

  async #boot({ wall, removesMembers, addsUsers }: BootOptions = {}): Promise<void> {
    if (this.#options.seed !== undefined) wall ??= SEEDED_START;
    const controllers = [...this.#layout.controllers];
    const { configs, isRestricted: isAudited } = this.#security;
    // Under jsdom, Node's buffers are not instances of the global Uint8Array, which the core expects.
    const secret = Uint8Array.from(this.#platform.randomBytes(SECRET_BYTES));
    await this.#host.boot(
      { ...this.#options, configs, isAudited, secret, addresses: this.#addresses, controllers },
      wall,
    );
    if (this.#pageUrl) this.#enablePage();
    if (addsUsers) await this.#addUsersAndAcls();
    if (this.#options.isSealed) return;
    await this.#host.resumeApplications(removesMembers ? await this.#listGroups() : []);
    if (this.#httpPorts.has(CONNECT_SERVICE)) this.#host.use((cluster) => cluster.ensureConnectWorker());
  }

  async #addUsersAndAcls(): Promise<void> {
    const { passwords, initialAcls } = this.#security;
    if (passwords.size + initialAcls.length === 0) return;
    const host = this.#host;
    await host.track(async () => {
      for (const [name, password] of passwords) await host.actAndWait(actionText('addUser', { name, password }));
      if (initialAcls.length > 0) {
        const inspector = new Inspector(host);
        await inspector.createAcls([...initialAcls]).finally(() => inspector.close());
      }
      // A client gives up after its first failed login, so all brokers must know the users by then.
      while (!host.use((cluster) => cluster.isMetadataInSync())) await host.startTimer(METADATA_POLL_MILLIS).done;
    });
  }

  async #listGroups(): Promise<string[]> {
    const session = hostSessionOf(this.#host);
    const groups = await this.#host.track(() => listGroups(session).finally(() => session.disconnect()));
    return groups.map(({ groupId }) => groupId);
  }

  /** Runs work that starts or stops the broker, after all earlier work of this kind. */
  async #exclusively<T>(work: () => Promise<T>): Promise<T> {
    if (this.#closed) throw new ClosedError();
    const result = this.#work
      .catch(() => undefined)
      .then(() => {
        if (this.#closed) throw new ClosedError();
        return work();
      });
    this.#work = result;
    return result;
  }

  async #shutDown(): Promise<void> {
    clusters.delete(this);
    this.#endServices();
    this.#reportUnusedRules();
    this.#host.setTerminalError(new ClosedError());
    this.#host.stopFastForward(new ClosedError());
    await this.#work.catch(() => undefined);
    for (const port of this.#httpPorts.values()) port.close();
    await this.#listener?.close();
    this.#listener = undefined;
    await this.#host.stop();
    await this.#store.close();
    this.#store.free();
    this.#hasClosed.resolve();
  }
}

interface BootOptions {
  readonly wall?: number;
  /** The stored group members have ended, and would block their groups until their sessions expire. */
  readonly removesMembers?: boolean;
  /** Creates the users and ACLs of the option `security`. A mere restart keeps the changes that the test has made. */
  readonly addsUsers?: boolean;
}

type ClusterOptions = Omit<NodeOptions, 'addresses' | 'controllers' | 'isAudited' | 'secret'> & {
  readonly skipsIdleTime: boolean;
};

function readOptions(options: CreateOptions): Omit<ClusterOptions, 'isSealed'> {
  checkOptions(options, {
    brokers: integer(1, MAX_BROKERS),
    clock: oneOf('real', 'auto'),
    config: OBJECT,
    durability: oneOf('memory', 'written', 'synced'),
    memoryBytes: integer(1, Number.MAX_SAFE_INTEGER),
    security: OBJECT,
    seed: integer(0, Number.MAX_SAFE_INTEGER),
    wasm: OBJECT,
  });
  const { clock, config = {}, durability, memoryBytes, seed } = options;
  return { durability, memoryBytes, seed, configs: readConfigs(config), skipsIdleTime: clock === 'auto' };
}
