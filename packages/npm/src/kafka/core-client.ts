import { InvalidOptionError } from '../errors.js';
import type { ClientEntry, ClusterHost } from '../host.js';
import type { ClientEvent, Cluster, Retry } from '../wasm/kafka_shore.js';
import {
  KafkaJSConnectionClosedError,
  KafkaJSConnectionError,
  KafkaJSError,
  KafkaJSNonRetriableError,
} from './errors.js';
import { errorOf } from './failures.js';
import { retriesExceeded, totalRetryTime } from './retry.js';

interface Call extends PromiseWithResolvers<unknown> {
  /** When the client first failed to reach a broker during this call. */
  blockedSince?: number;
}

/** A producer, consumer or admin client in the core, and its pending calls. */
export class CoreClient {
  readonly host: ClusterHost;
  /** Set once the client is closed: the error of all its calls. */
  failure: Error | undefined;
  readonly id: number;
  readonly #retry: Retry;
  readonly #calls = new Map<number, Call>();
  readonly #closed = Promise.withResolvers<void>();
  #isClosing = false;

  constructor(
    host: ClusterHost,
    retry: Retry,
    open: (cluster: Cluster) => number,
    owner: Omit<ClientEntry, 'hasPendingCalls'>,
  ) {
    this.host = host;
    this.#retry = retry;
    const listener = (event: ClientEvent): void => {
      if ('call' in event && this.#calls.has(event.call)) {
        this.settle(event.call, event.error && errorOf(event.error), event.result);
        return;
      }
      if (event.type === 'unreachable') this.#abortIfRetriesExhausted(event.broker);
      if (event.type === 'closed') this.#finish();
      owner.listener(event);
    };
    this.id = host.openClient(open, { ...owner, listener, hasPendingCalls: () => this.#calls.size > 0 });
  }

  use<T>(call: (cluster: Cluster, client: number) => T): T {
    // After a restart of the cluster, the id belongs to another client.
    if (this.failure) throw this.failure;
    try {
      return this.host.use((cluster) => call(cluster, this.id));
    } catch (error) {
      throw error instanceof InvalidOptionError ? new KafkaJSNonRetriableError(error) : error;
    }
  }

  /** Like `use`, for a call that does not matter once the client is closed. */
  useIfOpen(call: (cluster: Cluster, client: number) => void): void {
    if (!this.failure) this.use(call);
  }

  /** Waits for the result of the call with this id. */
  expect<T>(callId: number): Promise<T> {
    const call = Promise.withResolvers<unknown>();
    this.#calls.set(callId, call);
    return call.promise as Promise<T>;
  }

  /** Like `expect`, for calls that the core would retry for ever. After this time, the whole client fails. */
  async expectWithin<T>(millis: number, callId: number): Promise<T> {
    const timer = this.host.startTimer(millis);
    let isPending = true;
    void timer.done.then(() => {
      if (!isPending || this.failure) return;
      const cause = new KafkaJSError(`The coordinator has not accepted the request within ${millis} ms`);
      this.settle(callId, retriesExceeded(cause, this.#retry));
      this.abort();
    });
    try {
      return await this.expect(callId);
    } finally {
      isPending = false;
      timer.finish();
    }
  }

  settle(callId: number, error: Error | null, result?: unknown): void {
    const call = this.#calls.get(callId);
    this.#calls.delete(callId);
    if (error) call?.reject(error);
    else call?.resolve(result);
  }

  /** Closes the client at once. Its pending calls fail. */
  abort(): void {
    if (!this.failure) this.host.abortClient(this.id);
  }

  /** Like `abort`, with this error for all calls. */
  fail(error: Error): void {
    if (this.failure) return;
    this.failure = error;
    this.host.abortClient(this.id);
  }

  /** Waits for the pending calls, and closes the client. */
  async close(): Promise<void> {
    this.#isClosing = true;
    await Promise.allSettled([...this.#calls.values()].map(({ promise }) => promise));
    this.useIfOpen((cluster, client) => cluster.closeClient(client));
    await this.#closed.promise;
  }

  /**
   * The core reconnects forever, but a call must fail once its total retry time has elapsed. The whole client is then
   * aborted, so that it cannot deliver a record later whose send has already been rejected.
   */
  #abortIfRetriesExhausted(broker: string): void {
    const now = this.host.wall;
    const calls = [...this.#calls.values()];
    for (const call of calls) call.blockedSince ??= now;
    const retryTime = totalRetryTime(this.#retry);
    const isExhausted = calls.some((call) => now - call.blockedSince! >= retryTime);
    const isOnlyClosing = this.#isClosing && calls.length === 0;
    if (!isExhausted && !isOnlyClosing) return;
    this.useIfOpen((cluster, client) => cluster.abortClient(client));
    const cause = new KafkaJSConnectionError(`Connection error: ${broker} cannot be reached`, { broker });
    this.failure ??= retriesExceeded(cause, this.#retry);
  }

  #finish(): void {
    this.failure ??= new KafkaJSConnectionClosedError('The connection to the cluster is closed.');
    for (const callId of this.#calls.keys()) this.settle(callId, this.failure);
    this.#closed.resolve();
  }
}

/** Opens a client when it is first needed, and again after it has failed or the cluster has restarted. */
export class LazyClient {
  readonly #open: () => Promise<CoreClient>;
  #client: CoreClient | undefined;
  #opening: Promise<CoreClient> | undefined;

  constructor(open: () => Promise<CoreClient>) {
    this.#open = open;
  }

  /** The client, if it is open. */
  get current(): CoreClient | undefined {
    return this.#client?.failure ? undefined : this.#client;
  }

  async get(): Promise<CoreClient> {
    if (this.current) return this.current;
    this.#opening ??= this.#open()
      .then((client) => {
        this.#client = client;
        return client;
      })
      .finally(() => {
        this.#opening = undefined;
      });
    return this.#opening;
  }

  async close(): Promise<void> {
    await this.#opening?.catch(() => undefined);
    const client = this.#client;
    this.#client = undefined;
    await client?.close();
  }
}
