import type { Kafka } from './kafka/kafka.js';
import type { AclEntry } from './kafka/types/admin.js';
import type { KafkaConfig, SASLOptions } from './kafka/types/config.js';
import type { CoreFailedError } from './errors.js';
import type { ApiName } from './generated/actions.js';
import type { IHeaders } from './kafka/types/common.js';
import type { ShoreSocket } from './socket.js';

export interface CreateOptions {
  /** The number of brokers. By default as many as the store has, or 1. With 3 or more, topics have three replicas. */
  readonly brokers?: number;
  /**
   * With `auto`, the cluster skips idle time while a call such as `send` or `waitForRecords` is pending and every
   * running handler awaits such a call. The default is `real`.
   */
  readonly clock?: 'real' | 'auto';
  /** Broker configs, as in `server.properties`. */
  readonly config?: Readonly<Record<string, string | number | boolean>>;
  /**
   * What acknowledged records survive: `memory` nothing, `written` a killed process, `synced` a power loss. The default
   * is `memory` for `memory://` and `written` for other stores.
   */
  readonly durability?: 'memory' | 'written' | 'synced';
  /**
   * For `memory://`, the size of all logs, by default 1 GiB; above it, the oldest segments are deleted. For other
   * stores, the size of the cache, by default 256 MiB.
   */
  readonly memoryBytes?: number;
  /** Logins, TLS and ACLs. By default, the cluster has none of them. */
  readonly security?: SecurityOptions;
  /**
   * Makes a cluster in `memory://` and its own clients deterministic: a program that waits only for them gets the same
   * ids, times and order of events in each run. The clock starts at 2026-01-01T00:00:00Z.
   */
  readonly seed?: number;
  /**
   * The code of `kafka-shore/kafka-shore.wasm`. Only `kafka-shore/slim` needs it. All clusters of a process share the
   * code of the first call; a later call with other code fails.
   */
  readonly wasm?: WasmSource;
}

/** How a cluster is secured. The methods of `KafkaShore` need no login and no ACLs. */
export interface SecurityOptions {
  /** Passwords by user name. Clients must log in with PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512. */
  readonly users?: Readonly<Record<string, string>>;
  /** Denies everything that no ACL allows. An array has the initial ACLs, such as those of `neededAcls`. */
  readonly acls?: boolean | readonly AclEntry[];
  /** The names of the users to which ACLs do not apply. By default none. */
  readonly superUsers?: readonly string[];
  /** Clients must use TLS. `true` creates a CA and certificates. Only the ports of `listen` really encrypt. */
  readonly tls?: boolean | TlsOptions;
  /**
   * Clients must use TLS with a certificate, and each of these names gets one. Without a login, the principal is
   * `User:CN=NAME`.
   */
  readonly clientCertificates?: readonly string[];
  /** Clients can log in with any OAUTHBEARER token. Signatures are not checked, so each can claim to be any user. */
  readonly oauthWithoutSignatureCheck?: boolean;
}

/** The contents of PEM files. */
export interface TlsOptions {
  /** The certificate chain of the brokers. */
  readonly cert: string | Uint8Array;
  /** Its private key, not encrypted. */
  readonly key: string | Uint8Array;
  /** The CA of `cert`. The brokers also accept client certificates of this CA. */
  readonly ca?: string | Uint8Array;
}

export interface ClientSettingsOptions {
  /** By default `scram-sha-512` if the user has a password. */
  readonly mechanism?: 'plain' | 'scram-sha-256' | 'scram-sha-512' | 'oauthbearer';
  /** A name from the config `listeners`. By default the first. */
  readonly listener?: string;
}

/** What a client needs to connect. It includes the user's password and key. */
export interface ClientSettings {
  /** For `new Kafka` of this package and of kafkajs. */
  readonly kafkajs: {
    brokers: string[];
    ssl?: true | { ca?: string; cert?: string; key?: string };
    sasl?: SASLOptions;
  };
  /** For librdkafka, and the clients that are built on it. */
  readonly librdkafka: Record<string, string>;
  readonly java: Record<string, string>;
}

/** The smallest set of ACLs that allows what clients have tried, sorted by principal. */
export interface NeededAcls {
  /** For `security.acls` and `createAcls`. */
  readonly acls: AclEntry[];
  /** The `kafka-acls` command for each ACL. Append `--bootstrap-server` and `--command-config`. */
  readonly commands: string[];
}

/** The option `socketFactory` of kafkajs. */
export type SocketFactory = (options: {
  readonly host: string;
  readonly port: number;
  readonly ssl?: unknown;
  readonly onConnect: () => void;
}) => KafkaSocket;

/** The parts of `net.Socket` that Kafka clients use. The loose type is accepted where a `net.Socket` is expected. */
// biome-ignore lint/suspicious/noExplicitAny: the declarations must compile without Node's types.
export type KafkaSocket = ShoreSocket & any;

export interface KafkaShoreEvents {
  /** A log line of the broker, or of an application that an action has added. */
  log: (line: string) => void;
  /** Such an application, or a task of Kafka Connect, has failed. Without a listener, the console gets a warning. */
  applicationFailed: (failure: ApplicationFailure) => void;
  /** The broker crashed, which is a bug in kafka-shore. It restarts on its store, up to three times. */
  error: (error: CoreFailedError) => void;
}

export interface ApplicationFailure {
  /** The name of the application, or of the task's worker. */
  readonly application: string;
  readonly reason: string;
}

export interface HttpPortOptions {
  /** By default 0: any free port. */
  readonly port?: number;
  /** The address to listen on. By default 127.0.0.1, which other machines cannot reach. */
  readonly host?: string;
  /** The host names that clients may use beside the local ones, such as the name of a container. */
  readonly allowedHosts?: readonly string[];
  /** For HTTP Basic authentication. A cluster with logins or ACLs needs them, or the port would be a way around those. */
  readonly credentials?: { readonly user: string; readonly password: string };
}

export interface ListenOptions {
  /**
   * By default that of the config `listeners`, or else 0: any free port, for all listeners. With several brokers, the
   * port of the first one; the others use consecutive ports.
   */
  readonly port?: number;
  /** The address to listen on. By default 127.0.0.1, which other machines cannot reach. */
  readonly host?: string;
  /**
   * The host and port that clients connect to, if they differ from the address of the listener. With several brokers,
   * the port of the first one.
   */
  readonly advertisedHost?: string;
  readonly advertisedPort?: number;
  /** Further connections are closed at once. By default 1000. */
  readonly maxConnections?: number;
  /** Idle connections are closed after this time. By default 10 minutes, as in Kafka. */
  readonly idleMillis?: number;
}

export interface TopicOptions {
  /** By default the broker's `num.partitions`. */
  readonly partitions?: number;
  /** The number of replicas. By default the number of brokers, but at most 3. */
  readonly replication?: number;
  readonly configs?: Readonly<Record<string, string | number | boolean>>;
}

export interface RecordsOptions {
  /** By default all partitions. */
  readonly partition?: number;
  /** Also returns the records of open and aborted transactions. */
  readonly readUncommitted?: boolean;
  /** Adds `decodedKey` and `decodedValue`, with the schemas of the registry. */
  readonly decode?: boolean;
}

export interface WaitOptions {
  /** In real milliseconds, by default 4000. With `clock: 'auto'`, skipping does not count. */
  readonly timeout?: number;
}

export interface WaitForRecordsOptions extends RecordsOptions, WaitOptions {
  /** By default 1. */
  readonly count?: number;
}

/** Selects requests of clients. A request must match all filters that are set. */
export interface RuleOptions {
  readonly api?: ApiName;
  readonly topic?: string;
  readonly partition?: number;
  readonly group?: string;
  readonly clientId?: string;
  readonly broker?: number;
  /** The rule ends after this many hits. By default 1, or with `probability` Infinity. */
  readonly times?: number;
  /** From 0.01 to 1, in steps of 0.01. */
  readonly probability?: number;
  /** The rule lets this many matching requests pass first. */
  readonly skip?: number;
}

/** Selects the HTTP requests that a rule hits. */
export interface HttpRuleOptions extends Pick<RuleOptions, 'times' | 'probability' | 'skip'> {
  /** `schema-registry`, or the name of a worker of Kafka Connect. */
  readonly service: string;
  readonly method?: string;
  /** The beginning of the path. */
  readonly path?: string;
}

/** A rule that makes requests fail. */
export interface Fault {
  /** The number of requests that the rule has hit. */
  readonly hits: number;
  remove(): void;
}

export interface GroupControl {
  /**
   * Starts a rebalance, which the members notice with their next heartbeat. With `group.protocol=consumer`, it starts a
   * new epoch without moving a partition. Throws for a share group, which has no rebalances.
   */
  rebalance(): void;
}

/** The clients of this package that have one `clientId`. */
export interface ClientControl {
  /**
   * Drops the clients' connections and uncommitted progress, ignores the results of their running handlers, and
   * restarts the consumers. The consumers get partitions again when their old sessions have expired.
   */
  crash(): void;
}

/** What the `start` of a service gets. All of it belongs to this one start. */
export interface ServiceContext {
  /** Clients that end with the service. Their `clientId` is by default the name of the service. */
  kafka(config?: Partial<KafkaConfig>): Kafka;
  /** Like `shore.sleep`, but it never returns after a crash. */
  sleep(millis: number): Promise<void>;
  /** Aborts when the service crashes or stops. Release here what a dying process would: locks, transactions, timers. */
  readonly signal: AbortSignal;
  /** Stands for `process.exit(1)`. In the report of `explore`, `cause` completes "it crashed, because". */
  crash(cause?: string): void;
}

/** A part of the program that crashes and restarts like a process. `T` is what its `start` returns. */
export interface Service<T = unknown> {
  /** How often `start` has been called. */
  readonly starts: number;
  /**
   * Stands for a request to the service. Waits until it has started, and calls `use` with the result of `start`.
   * Rejects with a `ServiceCrashedError` if the service crashes before `use` has finished.
   */
  call<Result>(use: (started: T) => Result | Promise<Result>): Promise<Result>;
  /** Ends the service's clients with their pending sends, aborts its signal, and calls `start` again 100 ms later. */
  crash(): void;
  /** Like `crash`, but without a restart. */
  stop(): void;
}

/** A record of a topic. 64-bit numbers are strings, as in kafkajs. */
export interface StoredRecord {
  readonly partition: number;
  readonly offset: string;
  readonly timestamp: string;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: IHeaders;
  /** Only with the option `decode`. It is null if the key is null. */
  readonly decodedKey?: Decoded | null;
  readonly decodedValue?: Decoded | null;
}

/** A key or a value that was decoded by its schema id, or the reason why that is not possible. */
export type Decoded =
  | { readonly schemaId: number; readonly data: unknown; readonly error?: undefined }
  | { readonly schemaId?: undefined; readonly data?: undefined; readonly error: string };

/** The files and the time of a cluster. It is plain data, which `structuredClone` and `postMessage` can copy. */
export interface Snapshot {
  readonly clusterId: string;
  readonly brokers: number;
  /** In milliseconds since 1970. */
  readonly now: number;
  readonly files: Readonly<Record<string, Uint8Array>>;
}

/** A producer that has written to a partition. 64-bit numbers are strings, as in kafkajs. */
export interface ProducerState {
  readonly producerId: string;
  readonly producerEpoch: number;
  readonly lastSequence: number;
  readonly lastTimestamp: string;
  /** -1 until a transaction of this producer has ended. */
  readonly coordinatorEpoch: number;
  /** The first offset of its open transaction in this partition. */
  readonly currentTransactionStartOffset: string | null;
}

/** A transactional id and its transaction. */
export interface TransactionState {
  readonly transactionalId: string;
  /** `Empty`, `Ongoing`, `PrepareCommit`, `PrepareAbort`, `CompleteCommit`, `CompleteAbort` or `PrepareEpochFence`. */
  readonly state: string;
  readonly timeoutMs: number;
  readonly startTimestamp: string | null;
  readonly producerId: string;
  readonly producerEpoch: number;
  /** The partitions in the open transaction. If the transaction is ending, those that have no marker yet. */
  readonly topics: readonly { readonly topic: string; readonly partitions: readonly number[] }[];
}

/** One of the brokers of a cluster, for failure tests. */
export interface BrokerControl {
  readonly id: number;
  /** Ends the broker like a killed process. Its connections break, and in-sync followers, if any, take over. */
  kill(): void;
  /** Stops the broker cleanly, after it has handed over its partitions. */
  stop(): void;
  /** Starts the broker again. */
  start(): void;
}

/** An open TCP port of a cluster, or one for each listener and broker. `host` and `port` are those of the first. */
export interface Listener {
  readonly host: string;
  readonly port: number;
  close(): Promise<void>;
}

/** Node's `Buffer`. Where that is missing, a `Uint8Array` whose `toString()` returns its text. */
export type Buffer = typeof globalThis extends { Buffer: { isBuffer(value: unknown): value is infer T } }
  ? T
  : Uint8Array;

/** WebAssembly code: bytes, a compiled module or a response of `fetch`. */
export type WasmSource = WasmCode | PromiseLike<WasmCode>;

type WasmCode = ArrayBuffer | ArrayBufferView | WasmModule | WasmResponse;
/** Programs without the type declarations of these globals can use this package, too. */
type WasmModule = typeof globalThis extends { WebAssembly: { Module: { prototype: infer T } } } ? T : never;
type WasmResponse = typeof globalThis extends { Response: { prototype: infer T } } ? T : never;

/** The options of {@link KafkaShore.ui}. */
export interface UiOptions extends Omit<HttpPortOptions, 'credentials'> {
  /** Resolves only when the cluster is closed, so that a test stops here while you look at the page. */
  readonly wait?: boolean;
}

/** A mistake of a client. `docs/features/advice.md` lists the checks. */
export interface Finding {
  /** The name of the mistake, such as `commit-per-record`. */
  readonly check: string;
  /** `warning` if the mistake causes duplicates, loss or downtime. */
  readonly severity: 'warning' | 'info';
  /** The id of the client whose code has to change. */
  readonly client: string;
  readonly group: string | null;
  readonly title: string;
  readonly explanation: string;
  readonly evidence: string;
  /** The code to use, in the spelling of the client's library. Empty if no setting helps. */
  readonly setting: string;
  /** For the Java client: the same in Spring Boot's properties. */
  readonly spring: string;
  /** The record at which a group is stuck. */
  readonly record: { readonly topic: string; readonly partition: number; readonly offset: number } | null;
  readonly note: string;
  /** The path of a lesson, relative to the simulator. */
  readonly lesson: string;
  /** The client has made the mistake earlier, but does not make it now. */
  readonly resolved: boolean;
}
