// This folder checks arguments, calls the program's partitioners, assigners and handlers, and gives results and errors
// the shapes of kafkajs. The state machines of `crates/client` implement the protocol, and run as actors in the
// cluster's world. A call returns an id, and a later event with that id carries the result. Options and events cross
// the wasm boundary through serde-wasm-bindgen, and the records of a batch as one buffer. Backoffs use the world's
// timers, so they pause and replay with it.
import { currentCaller } from '../caller.js';
import type { ClusterHost } from '../host.js';
import { AdminClient } from './admin.js';
import { MAX_INT, readName, readNumber } from './arguments.js';
import { Client } from './client.js';
import { ConsumerClient } from './consumer.js';
import { ADMIN_EVENTS } from './events.js';
import { notImplemented } from './failures.js';
import { createLogger, logLevel, type Logger } from './logger.js';
import { ProducerClient } from './producer.js';
import { readRetry } from './retry.js';
import { Session, type ClusterSource, type Context } from './session.js';
import type { Admin, AdminConfig } from './types/admin.js';
import type { KafkaConfig } from './types/config.js';
import type { Consumer, ConsumerConfig } from './types/consumer.js';
import type { Producer, ProducerConfig } from './types/producer.js';

let processClusters: ClusterSource;

/** This is not a private field, because that would make the type of `Kafka` incompatible with kafkajs's. */
const factories = new WeakMap<Kafka, ContextFactory>();

/** Clients of a cluster in this process, with the API of kafkajs. */
export class Kafka {
  /** Uses the newest cluster of this process, or starts one in memory. `shore.kafka()` uses a specific cluster. */
  constructor(config: Partial<KafkaConfig> = {}) {
    factories.set(this, new ContextFactory(config));
  }

  producer(config: ProducerConfig = {}): Producer {
    const context = factories.get(this)!.create('Producer', config);
    return Client.toPlainObject(new ProducerClient(context, config));
  }

  consumer(config: ConsumerConfig): Consumer {
    const factory = factories.get(this)!;
    const context = factory.create('Consumer', { ...config });
    const retry = { ...factory.config.retry, ...config?.retry };
    return Client.toPlainObject(new ConsumerClient(context, { ...config, retry }));
  }

  admin(config: AdminConfig = {}): Admin {
    const context = factories.get(this)!.create('Admin', config);
    return Client.toPlainObject(new AdminClient(context, ADMIN_EVENTS));
  }

  logger(): Logger {
    return factories.get(this)!.logger;
  }
}

/**
 * Creates a `Kafka` whose clients use this cluster.
 *
 * @internal
 */
export function kafkaOf(config: Partial<KafkaConfig>, host: ClusterHost): Kafka {
  const kafka = new Kafka(config);
  factories.get(kafka)!.clusters = onlyCluster(host);
  return kafka;
}

/**
 * Creates a session for the admin calls of a client without `ssl` and `sasl`.
 *
 * @internal
 */
export function sessionOf(host: ClusterHost, clientId = 'kafka-shore'): Session {
  const kafka = kafkaOf({ clientId }, host);
  const context = factories.get(kafka)!.create('Admin', {});
  return new Session(context, ADMIN_EVENTS);
}

/**
 * Creates a session for the package's own admin calls, which need no login and no ACLs.
 *
 * @internal
 */
export function hostSessionOf(host: ClusterHost): Session {
  const context = factories.get(kafkaOf({ clientId: 'kafka-shore' }, host))!.create('Admin', {});
  return new Session({ ...context, credentials: undefined }, ADMIN_EVENTS);
}

/**
 * The cluster that a new client would use.
 *
 * @internal
 */
export const newestCluster = (): Promise<ClusterHost> => processClusters.find();

/** @internal */
export const onlyCluster = (host: ClusterHost): ClusterSource => ({ peek: () => host, find: async () => host });

/**
 * Sets where `new Kafka` finds its cluster.
 *
 * @internal
 */
export function provideCluster(source: ClusterSource): void {
  processClusters = source;
}

const SHARED_OPTIONS = ['retry', 'metadataMaxAge', 'allowAutoTopicCreation', 'maxInFlightRequests'];
const OPTIONS = {
  Kafka: [
    'brokers',
    'clientId',
    'connectionTimeout',
    'requestTimeout',
    'enforceRequestTimeout',
    'retry',
    'logLevel',
    'logCreator',
    'authenticationTimeout',
    'reauthenticationThreshold',
    'ssl',
    'sasl',
    'socketFactory',
  ],
  Producer: ['createPartitioner', 'idempotent', 'transactionalId', 'transactionTimeout', ...SHARED_OPTIONS],
  Consumer: [
    'groupId',
    'partitionAssigners',
    'sessionTimeout',
    'rebalanceTimeout',
    'heartbeatInterval',
    'minBytes',
    'maxBytes',
    'maxBytesPerPartition',
    'maxWaitTimeInMs',
    'readUncommitted',
    'rackId',
    ...SHARED_OPTIONS,
  ],
  Admin: ['retry'],
};

class ContextFactory {
  readonly config: Partial<KafkaConfig>;
  readonly logger: Logger;
  clusters = processClusters;
  readonly #process = currentCaller().process;
  readonly #offsetListeners: Context['offsetListeners'] = new Set();

  constructor(config: Partial<KafkaConfig>) {
    if (config.socketFactory) throw notImplemented("The option 'socketFactory'");
    this.config = config;
    this.logger = createLogger(config.logLevel ?? logLevel.INFO, config.logCreator);
    this.#warnAboutUnknownOptions('Kafka', config);
  }

  create(kind: 'Producer' | 'Consumer' | 'Admin', clientConfig: Partial<ConsumerConfig>): Context {
    this.#warnAboutUnknownOptions(kind, clientConfig);
    const { clientId, connectionTimeout, requestTimeout, enforceRequestTimeout = true, retry } = this.config;
    return {
      kind: kind === 'Admin' ? 'admin client' : kind.toLowerCase(),
      options: {
        clientId: readName('clientId', clientId || 'kafkajs'),
        connectionTimeout: readNumber('connectionTimeout', connectionTimeout ?? 1_000, 1),
        requestTimeout: enforceRequestTimeout ? readNumber('requestTimeout', requestTimeout ?? 30_000, 1) : MAX_INT,
        metadataMaxAge: readNumber('metadataMaxAge', clientConfig.metadataMaxAge ?? 300_000),
        allowAutoTopicCreation: kind !== 'Admin' && Boolean(clientConfig.allowAutoTopicCreation ?? true),
      },
      credentials: { ssl: this.config.ssl, sasl: this.config.sasl },
      retry: readRetry({ ...retry, ...clientConfig.retry }),
      logger: this.logger.namespace(kind),
      offsetListeners: this.#offsetListeners,
      clusters: this.clusters,
      process: currentCaller().process ?? this.#process,
    };
  }

  /** kafkajs ignores unknown options, so they must not be errors here. */
  #warnAboutUnknownOptions(kind: keyof typeof OPTIONS, config: object): void {
    const validNames = OPTIONS[kind];
    for (const name of Object.keys(config)) {
      if (!validNames.includes(name)) {
        this.logger.warn(
          `${kind} has no option '${name}', so it has no effect. The options are ${validNames.join(', ')}.`,
        );
      }
    }
  }
}
