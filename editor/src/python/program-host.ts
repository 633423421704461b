// Connects one start of a Python program to the clients of the core. `editor/python/_shore/host.py` is the other side.
//
// Arguments, results and events cross as JSON, and records in the format of crates/npm-bindings/src/clients/records.rs.
import type { Delivery } from '#npm/activity.js';
import { TEST, never, runAs, type Caller } from '#npm/caller.js';
import type { ClusterHost, Timer } from '#npm/host.js';
import type { CoreClient } from '#npm/kafka/core-client.js';
import { ADMIN_EVENTS } from '#npm/kafka/events.js';
import { onlyCluster } from '#npm/kafka/kafka.js';
import { createLogger, logLevel } from '#npm/kafka/logger.js';
import { readRetry } from '#npm/kafka/retry.js';
import { Session } from '#npm/kafka/session.js';
import type { ServiceProcess } from '#npm/service.js';
import * as core from '#npm/wasm/kafka_shore.js';
import type { SystemCalls } from '../challenge/system.js';
import { PollingConsumer } from './polling-consumer.js';

export interface Surroundings {
  readonly host: ClusterHost;
  /** Set in the test of a challenge, where the program is a service that can crash. */
  readonly process?: ServiceProcess | undefined;
  /** The outside system of a challenge. Its calls wait with `sleep`. */
  system?(sleep: (millis: number) => Promise<void>): SystemCalls;
  print(text: string, isError: boolean): void;
}

/** The methods of the core whose first argument is a client, and that Python calls as they are. */
const CLIENT_METHODS = [
  'assign',
  'callAdmin',
  'closeClient',
  'commit',
  'confirmRevocation',
  'endPoll',
  'flush',
  'groupMember',
  'pollRecords',
  'progress',
  'seek',
  'setPaused',
  'subscribe',
  'transact',
  'transactionFailure',
] as const;

/** Events about single requests, which the adapters do not need. */
const NETWORK_EVENTS = ['requestSent', 'requestCompleted', 'requestTimedOut', 'queueSize', 'unreachable'];

export class ProgramHost {
  readonly #surroundings: Surroundings;
  readonly #host: ClusterHost;
  readonly #runThread: () => Promise<void>;
  readonly #clients = new Map<number, CoreClient>();
  readonly #consumers = new Map<number, PollingConsumer>();
  /** One timer for each thread that waits. */
  readonly #waits = new Set<Timer>();
  #events: [client: number, event: core.ClientEvent][] = [];
  #hasExited = false;

  constructor(surroundings: Surroundings, runThread: () => Promise<void>) {
    this.#surroundings = surroundings;
    this.#host = surroundings.host;
    this.#runThread = runThread;
  }

  /** Calls a method of this class for Python. A program that has ended gets a promise that never settles. */
  call(method: keyof ProgramHost, json: string, bytes?: Uint8Array): unknown {
    if (this.#hasEnded) return never();
    const result: unknown = Reflect.apply(this[method], this, [...JSON.parse(json), bytes]);
    const encode = (value: unknown) => {
      if (this.#hasEnded) return never();
      return value instanceof Uint8Array ? value : JSON.stringify(value ?? null);
    };
    return result instanceof Promise ? result.then(encode) : encode(result);
  }

  exit(): void {
    this.#hasExited = true;
    for (const consumer of this.#consumers.values()) consumer.kill();
    for (const client of this.#clients.values()) client.abort();
    this.wake();
  }

  now(): number {
    return this.#host.wall;
  }

  print(text: string, isError: boolean): void {
    this.#surroundings.print(text, isError);
  }

  startThread(): void {
    queueMicrotask(() => {
      if (!this.#hasEnded) void this.#runThread();
    });
  }

  /**
   * Blocks the thread until an event, `wake` or the timeout. `explore` crashes a program at one of its steps, so the
   * many waits of an idle program must not count as steps.
   */
  async wait(millis: number, isIdle: boolean): Promise<void> {
    if (this.#events.length > 0) return;
    const timer = this.#host.startTimer(millis);
    this.#waits.add(timer);
    await runAs(isIdle ? TEST : this.#caller, () => this.#host.track(() => timer.done));
    this.#waits.delete(timer);
  }

  /** Ends the waits of all threads. */
  wake(): void {
    for (const timer of this.#waits) timer.finish();
    this.#waits.clear();
  }

  takeEvents(): unknown[] {
    return this.#events.splice(0);
  }

  errorCodes(): string[] {
    return core.Cluster.errorCodes();
  }

  /** The protocol and the SASL mechanisms of the listener to which the clients connect. */
  listener(): object {
    const { protocol = 'PLAINTEXT', mechanisms = [] } = this.#host.security?.listeners[0] ?? {};
    return { protocol, mechanisms };
  }

  openAdmin(options: core.ClientOptions): number {
    return this.#open('admin client', options, (cluster) => cluster.openAdmin(options)).client.id;
  }

  openProducer(options: core.BatchingOptions): number {
    return this.#open('producer', options.client, (cluster) => cluster.openBatchingProducer(options)).client.id;
  }

  openConsumer(options: core.PollingOptions): number {
    const { client, session } = this.#open('consumer', options.client, (it) => it.openPollingConsumer(options));
    this.#consumers.set(client.id, new PollingConsumer(client, session, options));
    return client.id;
  }

  callClient(id: number, method: (typeof CLIENT_METHODS)[number], values: unknown[]): unknown {
    if (!CLIENT_METHODS.includes(method)) throw new Error(`a client has no method ${method}`);
    return this.#clients.get(id)?.use((cluster) => Reflect.apply(cluster[method], cluster, [id, ...values]));
  }

  abortClient(id: number): void {
    this.#clients.get(id)?.abort();
  }

  produce(id: number, topic: string, partition: number, keyHash: number | null, record: Uint8Array): unknown {
    const client = this.#clients.get(id)!;
    const observer = this.#host.activity?.observer;
    observer?.calling(this.#caller);
    if (this.#hasEnded) return undefined;
    observer?.sending(this.#caller, client, { topic, partition: Math.max(partition, 0) });
    const started = client.use((cluster) => cluster.produce(id, record, topic, keyHash));
    if (Array.isArray(started)) this.#countPendingSends(1);
    return started;
  }

  /** The program has received these records, and works on them until `finishRecords`. */
  beginRecords(id: number, deliveries: Delivery[]): void {
    this.#consumers.get(id)?.beginHandlers(deliveries);
  }

  finishRecords(id: number): Promise<unknown> | undefined {
    return this.#consumers.get(id)?.finishHandlers();
  }

  /** Returns `{ value }`, or `{ error }` with the message of the system's exception. */
  async callSystem(method: string, values: unknown[]): Promise<object> {
    const sleep = (millis: number) => runAs(this.#caller, () => this.#host.sleep(millis, 'work'));
    const call = this.#surroundings.system?.(sleep)[method];
    if (!call) return { error: `the outside system has no method ${method}` };
    return call(...values).then(
      (value) => ({ value }),
      (error: Error) => ({ error: error.message }),
    );
  }

  get #hasEnded(): boolean {
    return this.#hasExited || Boolean(this.#surroundings.process?.hasEnded);
  }

  get #caller(): Caller {
    const { process } = this.#surroundings;
    const handler = [...this.#consumers.values()].find((consumer) => consumer.handler)?.handler;
    return process ? { process, handler } : TEST;
  }

  #open(kind: string, options: core.ClientOptions, open: (cluster: core.Cluster) => number) {
    const host = this.#host;
    const context = {
      kind,
      // The session would overwrite the login, which the adapter has set.
      options: { ...options },
      credentials: undefined,
      retry: readRetry({}),
      logger: createLogger(logLevel.NOTHING),
      offsetListeners: new Set<never>(),
      clusters: onlyCluster(host),
      process: this.#surroundings.process,
    };
    const session = new Session(context, ADMIN_EVENTS);
    const client: CoreClient = session.openOn(host, open, (event) => this.#handle(client.id, kind, event));
    this.#clients.set(client.id, client);
    return { client, session };
  }

  #handle(id: number, kind: string, event: core.ClientEvent): void {
    this.#consumers.get(id)?.handle(event);
    if (event.type === 'closed') {
      this.#clients.delete(id);
      this.#consumers.delete(id);
    }
    if ('call' in event && kind === 'producer') this.#observeResult(event);
    if (NETWORK_EVENTS.includes(event.type ?? '')) return;
    this.#events.push([id, event]);
    this.wake();
  }

  #observeResult({ result, error }: core.Completion): void {
    // The numbers of a batch end with pairs of a first id and a count.
    const ranges = Array.isArray(result) ? (result.slice(4) as number[]) : [];
    for (let index = 1; index < ranges.length; index += 2) this.#countPendingSends(-ranges[index]!);
    // A fault that refuses sends ends when the program gets an error.
    if (error) this.#host.activity?.observer?.rejecting(this.#caller, error);
  }

  #countPendingSends(added: number): void {
    const { process } = this.#surroundings;
    if (process) process.pendingSends += added;
  }
}
