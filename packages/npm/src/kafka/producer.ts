import { isStopped, type Caller } from '../caller.js';
import { ErrorCode } from '../error-codes.js';
import type { ClientEvent, ProducerOptions } from '../wasm/kafka_shore.js';
import { check, readArray, readConstant, readName, readNumber } from './arguments.js';
import { Client } from './client.js';
import { CompressionCodecs, CompressionTypes, builtInCodec } from './constants.js';
import { LazyClient, type CoreClient } from './core-client.js';
import {
  KafkaJSConnectionClosedError,
  KafkaJSError,
  KafkaJSNonRetriableError,
  KafkaJSRequestTimeoutError,
  type KafkaJSProtocolError,
} from './errors.js';
import { PRODUCER_EVENTS } from './events.js';
import { callsOf } from './failures.js';
import { Partitioners, withRandomSource } from './partitioners.js';
import { encodeMessages } from './records.js';
import { afterRetries, retriesExceeded } from './retry.js';
import type { Context } from './session.js';
import { ProducerTransaction } from './transaction.js';
import type { PartitionMetadata } from './types/common.js';
import type { ProducerEvents } from './types/events.js';
import type {
  Message,
  PartitionerArgs,
  Producer,
  ProducerBatch,
  ProducerConfig,
  ProducerRecord,
  RecordMetadata,
  Transaction,
} from './types/producer.js';

/** The checked arguments of a send. */
interface SendArgs {
  readonly caller: Caller;
  readonly topics: ReadonlyMap<string, Message[]>;
  readonly acks: number;
  readonly compression: CompressionTypes;
  readonly timeout: number;
}

/** Provides the client for a send. */
type ClientSource = Pick<LazyClient, 'current' | 'get'>;
type SentBatch = [partition: number, baseOffset: number, logAppendTime: number, logStartOffset: number];

/** A producer with more retries is meant to outlast any outage, so `explore` keeps its backoffs. */
const MAX_RETRIES_WITHOUT_BACKOFF = 100;
const DEFAULT_TRANSACTION_TIMEOUT = 60_000;

export class ProducerClient extends Client<ProducerEvents> implements Producer {
  readonly #config: ProducerConfig;
  readonly #partitioner: (args: PartitionerArgs) => number;
  /** A core producer is either transactional or not, so this class may need one of each. */
  readonly #plain: LazyClient;
  readonly #transactional: LazyClient | undefined;
  readonly #topics = new Map<string, { expires: number; partitions: PartitionMetadata[] }>();
  readonly #loading = new Map<string, Promise<void>>();
  /** Settles when the sends that wait for a client or for metadata have started. Later sends queue up behind them. */
  #queuedSends: Promise<unknown> | undefined;
  /** The client that has a producer id for transactions. */
  #initializedClient: CoreClient | undefined;
  #latestTransaction: ProducerTransaction | undefined;
  #state: 'disconnected' | 'connected' | 'disconnecting' = 'disconnected';
  #timeouts = 0;
  /** The latest request timeout. It becomes the cause of the pending sends that fail without a response. */
  #lastTimeout: Error | undefined;
  #hasLoggedCodec = false;

  constructor(context: Context, config: ProducerConfig) {
    super(context, PRODUCER_EVENTS);
    const { retries } = context.retry;
    if (config.idempotent) check(retries > 0, 'retry.retries', retries, 'at least 1 for an idempotent producer');
    this.#config = config;
    this.#partitioner = (config.createPartitioner ?? Partitioners.DefaultPartitioner)();
    this.#plain = this.#lazyClient(null);
    this.#transactional = config.transactionalId
      ? this.#lazyClient(readName('transactionalId', config.transactionalId))
      : undefined;
  }

  override async connect(): Promise<void> {
    await super.connect();
    await (this.#transactional ?? this.#plain).get();
    this.#state = 'connected';
  }

  override async disconnect(): Promise<void> {
    this.#state = 'disconnecting';
    await this.#queuedSends;
    await Promise.all([this.#plain.close(), this.#transactional?.close()]);
    this.#state = 'disconnected';
    await super.disconnect();
  }

  isIdempotent(): boolean {
    return Boolean(this.#config.idempotent);
  }

  send(record: ProducerRecord): Promise<RecordMetadata[]> {
    return this.#send(record, [record], this.#plain);
  }

  sendBatch(batch: ProducerBatch): Promise<RecordMetadata[]> {
    return this.#send(batch, batch?.topicMessages, this.#plain);
  }

  async transaction(): Promise<Transaction> {
    const transaction = await this.#beginTransaction();
    const track = this.#watchTransaction(transaction);
    const send = async (options: ProducerBatch, topicMessages: ProducerBatch['topicMessages']) => {
      const source = { current: transaction.activeClient(), get: async () => transaction.activeClient() };
      return this.#send(options, topicMessages, source);
    };
    return {
      send: (record) => track(() => send(record, [record])),
      sendBatch: (batch) => track(() => send(batch, batch?.topicMessages)),
      sendOffsets: (offsets) => track(() => transaction.sendOffsets(offsets)),
      commit: () => track(() => transaction.end('commit')),
      abort: () => track(() => transaction.end('abort')),
      isActive: () => transaction.isActive,
    };
  }

  async #beginTransaction(): Promise<ProducerTransaction> {
    if (!this.#transactional) {
      throw new KafkaJSNonRetriableError('A transaction needs a producer with the option transactionalId');
    }
    const previous = this.#latestTransaction;
    if (previous && isStopped(previous.owner)) {
      // A restarted process would have a new producer, which fences the one that has crashed.
      this.#transactional.current?.abort();
    } else if (previous?.isActive) {
      throw new KafkaJSNonRetriableError(
        'This producer has an ongoing transaction. End it before you begin another one.',
      );
    }
    const transaction = new ProducerTransaction(this.session, () => this.#queuedSends);
    this.#latestTransaction = transaction;
    try {
      transaction.client = await this.#transactional.get();
      if (this.#initializedClient !== transaction.client) await transaction.runStep({ type: 'init' });
      this.#initializedClient = transaction.client;
      await transaction.runStep({ type: 'begin' });
      return transaction;
    } catch (error) {
      transaction.hasEnded = true;
      throw error;
    }
  }

  /**
   * Tells the clock and `explore` about a transaction that has just begun. Returns the function that runs its calls.
   */
  #watchTransaction(transaction: ProducerTransaction): <T>(call: () => Promise<T>) => Promise<T> {
    const { session } = this;
    const timeout = this.#config.transactionTimeout ?? DEFAULT_TRANSACTION_TIMEOUT;
    const begunAt = session.now();
    const age = (): number => session.now() - begunAt;
    session.activity?.addTransaction({
      owner: transaction.owner,
      isOpen: () => transaction.isActive,
      isPastHalfTimeout: () => age() > timeout / 2,
    });
    let isReported = false;
    return (call) =>
      session.track(() => {
        if (age() > timeout && !isReported) {
          isReported = true;
          session.activity?.observer?.transactionOverdue(transaction.client!, age());
        }
        return call();
      });
  }

  async #send(
    options: ProducerBatch,
    topicMessages: ProducerBatch['topicMessages'],
    source: ClientSource,
  ): Promise<RecordMetadata[]> {
    const isTransactional = source !== this.#plain;
    const send = this.#readSend(options, topicMessages, isTransactional || this.isIdempotent());
    const client = source.current;
    const isReady = client && !this.#queuedSends && this.#topicsNeedingMetadata(send).length === 0;
    const batches = isReady ? this.#startSend(client, send) : await this.#startSendLater(source, send);
    const earlierTimeouts = this.#timeouts;
    const { process } = this.session.context;
    if (process) process.pendingSends += 1;
    try {
      const results = batches.length === 1 ? [await batches[0]!] : await Promise.all(batches);
      return send.acks === 0 ? [] : results;
    } catch (error) {
      // The topic may be gone, or have other partitions.
      for (const topic of send.topics.keys()) this.#topics.get(topic)!.expires = 0;
      throw this.#wrapError(error as KafkaJSProtocolError, earlierTimeouts);
    } finally {
      if (process) process.pendingSends -= 1;
    }
  }

  #readSend(
    options: ProducerBatch,
    topicMessages: ProducerBatch['topicMessages'] = [],
    isIdempotent: boolean,
  ): SendArgs {
    check(options, 'argument', options, 'an object with the messages');
    const { acks = -1, timeout = 30_000, compression = CompressionTypes.None } = options;
    check(acks === -1 || acks === 0 || acks === 1, 'acks', acks, '-1, 0 or 1');
    check(!isIdempotent || acks === -1, 'acks', acks, '-1 in a transaction and for an idempotent producer');
    const topics = new Map<string, Message[]>();
    for (const { topic, messages } of readArray('topicMessages', topicMessages)) {
      readName('topic', topic);
      for (const message of readArray('messages', messages)) {
        check(message?.value !== undefined, 'value', undefined, 'a string, a Buffer or null');
      }
      topics.set(topic, topics.get(topic)?.concat(messages) ?? messages);
    }
    if (this.#state === 'disconnecting') {
      throw new KafkaJSNonRetriableError('The producer is disconnecting and takes no more messages');
    }
    if (this.#state === 'disconnected') throw new KafkaJSError('The producer is disconnected');
    readConstant('compression', compression, CompressionTypes);
    this.#logIgnoredCodec(compression);
    return { caller: this.session.caller, topics, acks, compression, timeout: readNumber('timeout', timeout) };
  }

  #logIgnoredCodec(compression: CompressionTypes): void {
    const hasCustomCodec = compression !== CompressionTypes.None && CompressionCodecs[compression] !== builtInCodec;
    if (!hasCustomCodec || this.#hasLoggedCodec) return;
    this.#hasLoggedCodec = true;
    this.logger().info(
      `The built-in codec for ${CompressionTypes[compression]} is used instead of the one in CompressionCodecs`,
    );
  }

  #topicsNeedingMetadata({ topics }: SendArgs): string[] {
    const now = this.session.now();
    return [...topics.keys()].filter((topic) => (this.#topics.get(topic)?.expires ?? 0) <= now);
  }

  #startSendLater(source: ClientSource, send: SendArgs): Promise<Promise<RecordMetadata>[]> {
    // Sends look up their topics concurrently, so that they also fail together if no broker responds.
    const ready = Promise.all([source.get(), this.#loadTopics(this.#topicsNeedingMetadata(send)), this.#queuedSends]);
    const started = ready.then(([client]) => this.#startSend(client, send));
    const waiting: Promise<unknown> = Promise.allSettled([this.#queuedSends, started]).then(() => {
      if (this.#queuedSends === waiting) this.#queuedSends = undefined;
    });
    this.#queuedSends = waiting;
    return started;
  }

  async #loadTopics(topics: string[]): Promise<void> {
    const load = async (topic: string): Promise<void> => {
      const [found] = await this.session
        .describeTopics([topic])
        .catch((error: Error) => Promise.reject(afterRetries(error, this.session.context.retry)))
        .finally(() => this.#loading.delete(topic));
      this.#topics.set(topic, {
        expires: this.session.now() + this.session.context.options.metadataMaxAge,
        partitions: found!.partitions,
      });
    };
    for (const topic of topics) {
      if (!this.#loading.has(topic)) this.#loading.set(topic, load(topic));
    }
    await Promise.all(topics.map((topic) => this.#loading.get(topic)));
  }

  /** Hands the messages to the core. Returns the result of each batch. */
  #startSend(client: CoreClient, send: SendArgs): Promise<RecordMetadata>[] {
    const { caller, topics, acks, compression, timeout } = send;
    const drawRandom = (): number => client.use((cluster) => cluster.drawRandom());
    // An invalid message must fail the call before any topic gets its messages.
    const encoded = [];
    for (const [topic, messages] of topics) {
      const partitions = withRandomSource(drawRandom, () => this.#partitionsOf(topic, messages));
      const records = encodeMessages(messages, partitions);
      const destination = { topic, partition: partitions[0] ?? 0 };
      const isBoundToFail = client.host.activity?.observer?.sending(caller, client, destination);
      // The next topic would overwrite the bytes, so they are copied.
      encoded.push({ topic, records: topics.size > 1 ? records.slice() : records, isBoundToFail });
    }
    const batches = [];
    for (const { topic, records, isBoundToFail } of encoded) {
      const sender = isBoundToFail ? this.#withoutBackoffs(client) : client;
      const started = sender.use((cluster, id) => cluster.send(id, topic, records, acks, compression, timeout));
      for (const call of callsOf(started)) {
        batches.push(sender.expect<SentBatch>(call).then((sent) => metadataOf(topic, sent)));
      }
      if (sender !== client) {
        const closed = sender.close();
        client.host.activity?.observer?.substituted(client, sender, closed);
      }
    }
    client.host.runEarlyIteration();
    return batches;
  }

  /**
   * A client for one send that `explore` makes fail. Backoffs could outlast the session of the consumer whose handler
   * sends, and the redelivery would then hide a swallowed error. A transaction keeps its client, because a second
   * one with its transactional id would fence it.
   */
  #withoutBackoffs(client: CoreClient): CoreClient {
    const { retry } = this.session.context;
    if (client !== this.#plain.current || retry.retries > MAX_RETRIES_WITHOUT_BACKOFF) return client;
    const options = { ...this.#optionsOf(null), retry: { ...retry, initialRetryTime: 1, maxRetryTime: 1 } };
    return this.session.openOn(client.host, (cluster) => cluster.openProducer(options));
  }

  #partitionsOf(topic: string, messages: readonly Message[]): number[] {
    const partitionMetadata = this.#topics.get(topic)!.partitions;
    return messages.map((message) => {
      const chosen = this.#partitioner({ topic, partitionMetadata, message });
      if (chosen != null && partitionMetadata[Number(chosen)]) return Number(chosen);
      this.#topics.get(topic)!.expires = 0;
      throw new KafkaJSNonRetriableError(
        `${topic} has no partition ${chosen}. Its partitions are 0 to ${partitionMetadata.length - 1}.`,
      );
    });
  }

  /** Wraps a retriable error in `KafkaJSNumberOfRetriesExceeded`, because the core has already given up retrying. */
  #wrapError(error: KafkaJSProtocolError, earlierTimeouts: number): Error {
    if (!error.retriable || error instanceof KafkaJSConnectionClosedError) return error;
    const isDeliveryTimeout = error.type === undefined;
    const isNetworkError = error.type === 'NETWORK_EXCEPTION';
    const hasRequestTimedOut = this.#timeouts > earlierTimeouts;
    let cause: Error = error;
    if (hasRequestTimedOut && (isDeliveryTimeout || isNetworkError)) cause = this.#lastTimeout!;
    else if (isNetworkError) cause = new KafkaJSConnectionClosedError(error);
    return retriesExceeded(cause, this.session.context.retry);
  }

  #lazyClient(transactionalId: string | null): LazyClient {
    const options = this.#optionsOf(transactionalId);
    const listener = (event: ClientEvent): void => this.#handle(event);
    return new LazyClient(() => this.session.open((cluster) => cluster.openProducer(options), listener));
  }

  #optionsOf(transactionalId: string | null): ProducerOptions {
    const { options: client, retry } = this.session.context;
    return {
      client,
      retry,
      transactionalId,
      isIdempotent: transactionalId !== null || this.isIdempotent(),
      deliveryTimeout: this.session.maxRequestTime,
      maxInFlight: readNumber('maxInFlightRequests', this.#config.maxInFlightRequests ?? 100, 1),
      transactionTimeout: readNumber(
        'transactionTimeout',
        this.#config.transactionTimeout ?? DEFAULT_TRANSACTION_TIMEOUT,
      ),
    };
  }

  #handle(event: ClientEvent): void {
    // The next client may connect to another cluster, or one that was reset.
    if (event.type === 'closed') {
      for (const topic of this.#topics.values()) topic.expires = 0;
    }
    if (event.type === 'requestTimedOut') {
      this.#timeouts += 1;
      this.#lastTimeout = new KafkaJSRequestTimeoutError(
        `Request ${event.request.apiName} timed out`,
        this.session.describeRequest(event.request),
      );
    }
  }
}

function metadataOf(
  topicName: string,
  [partition, baseOffset, logAppendTime, logStartOffset]: SentBatch,
): RecordMetadata {
  return {
    topicName,
    partition,
    errorCode: ErrorCode.NONE,
    baseOffset: String(baseOffset),
    logAppendTime: String(logAppendTime),
    logStartOffset: String(logStartOffset),
  };
}
