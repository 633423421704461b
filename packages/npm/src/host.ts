import { Activity, type CallKind, type RunningConsumer } from './activity.js';
import { TEST, callUntilStopped, currentCaller, runAs } from './caller.js';
import { ClosedError, CoreFailedError, InvalidOptionError, StoreFailedError, messageOf } from './errors.js';
import type { ClusterCallbacks } from './imports.js';
import type { Platform, Sleep } from './platform.js';
import { Rules } from './rules.js';
import type { ClusterSecurity } from './security.js';
import type { ServiceProcess, Supervisor } from './service.js';
import { Stopwatch } from './stopwatch.js';
import type { ApplicationFailure } from './types.js';
import { Cluster, takePanicMessage, type ClientEvent, type NodeOptions, type Store } from './wasm/kafka_shore.js';

/** The client's end of a connection. */
export interface Peer {
  data(frame: Uint8Array): void;
  ended(): void;
  /** Stops or resumes reading from the client, if the connection can do that. */
  mute?(isMuted: boolean): void;
}

/** Where a connection leads, and what is known about its client. */
export interface Route {
  readonly broker: number;
  /** The position of the listener among those of its broker. */
  readonly listener: number;
  readonly address: string;
  /** The subject of the client's verified certificate. */
  readonly subject: string | undefined;
}

interface Connection {
  readonly peer: Peer;
  isHeld: boolean;
}

/** A client in the core. */
export interface ClientEntry {
  readonly clientId: string;
  /** For messages: `consumer`, `producer` or `admin client`. */
  readonly kind: string;
  hasPendingCalls(): boolean;
  listener(event: ClientEvent): void;
}

export interface HostEvents {
  log(line: string): void;
  failed(error: CoreFailedError): void;
  applicationFailed?(failure: ApplicationFailure): void;
}

/** A request to the service in its Host header. */
export interface HttpRequest {
  readonly method: string;
  readonly path: string;
  /** Names and values in turn. */
  readonly headers: string[];
  readonly body: Uint8Array;
  readonly signal?: AbortSignal | null;
  /** The sender lives in real time, so the clock must not skip. */
  readonly isFromSocket?: boolean;
}

/** A response of the REST proxy or the schema registry. */
export interface HttpResponse {
  readonly status: number;
  readonly body: string;
}

/** A timer on the cluster's clock. */
export interface Timer {
  /** Also resolves when the cluster stops or restarts. */
  readonly done: Promise<void>;
  /** Fires the timer now. */
  finish(): void;
}

/** How long clients may take to finish before the cluster stops. */
const MAX_CLOSE_MILLIS = 1_000;
/** Yield to the event loop after this many early iterations, or a loop of awaited sends would starve I/O and timers. */
const MAX_EARLY_ITERATIONS = 32;
/** After this time without a call, a warning names the clients that keep the process alive. */
const IDLE_WARNING_MILLIS = 5_000;

/** Connects one cluster in the wasm core to sockets and timers. */
export class ClusterHost implements ClusterCallbacks {
  /** Set if the clock skips idle time. */
  readonly activity: Activity | undefined;
  readonly rules = new Rules(this);
  readonly consumers = new Set<RunningConsumer>();
  readonly services = new Map<string, Supervisor>();
  /** The last error of each handler and service, by its description. It often explains why a wait has timed out. */
  readonly programErrors = new Map<string, string>();
  /** Unknown if the cluster runs in another worker. */
  security: ClusterSecurity | undefined;
  readonly #platform: Platform;
  readonly #store: Store;
  readonly #events: HostEvents;

  #cluster: Cluster = new Cluster(this);
  /** How far fast-forwarding has moved the cluster's wall clock ahead of the real one, in milliseconds. */
  #wallOffsetMillis = 0;
  #sleep: Sleep | undefined;
  readonly #sleepTime = new Stopwatch();
  /** When the clients were first seen idle. */
  #idleSince: number | undefined;
  #hasWarnedAboutIdleClients = false;
  #iterations = 0;
  #isIterationScheduled = false;
  #isEarlyIterationScheduled = false;
  #earlyIterations = 0;

  #booting: PromiseWithResolvers<string | undefined> | undefined;
  #stopping: PromiseWithResolvers<void> | undefined;
  #fastForwarding: PromiseWithResolvers<void> | undefined;

  readonly #connections = new Map<number, Connection>();
  #lastConnection = 0;
  #heldConnections = 0;
  readonly #clients = new Map<number, ClientEntry>();
  readonly #actions = new Map<number, PromiseWithResolvers<void>>();
  #clientsClosed: PromiseWithResolvers<void> | undefined;
  readonly #timers = new Map<number, PromiseWithResolvers<void>>();
  #lastTimer = 0;
  readonly #httpRequests = new Map<number, { request: HttpRequest; response: PromiseWithResolvers<HttpResponse> }>();
  #lastHttpRequest = 0;
  /** Pending from the start of a shutdown until the nodes run again. */
  #outage: PromiseWithResolvers<void> | undefined;
  /** Set if the cluster is closed or has failed permanently. */
  #terminalError: Error | undefined;
  #isPaused = false;
  #realTimeWaits = 0;

  constructor(platform: Platform, store: Store, events: HostEvents, skipsIdleTime = false) {
    this.activity = skipsIdleTime ? new Activity(() => this.#scheduleIteration()) : undefined;
    this.#platform = platform;
    this.#store = store;
    this.#events = events;
  }

  /** Starts the nodes on the store, and resolves when they serve clients. `wall` sets the wall clock. */
  async boot(options: NodeOptions, wall = Date.now() + this.#wallOffsetMillis): Promise<void> {
    await this.#store.waitUntilIdle();
    const applications = await this.#store.applications().catch((error: unknown) => {
      throw new StoreFailedError(`The broker cannot start: ${messageOf(error)}`);
    });
    this.#booting = Promise.withResolvers();
    const booted = this.#booting.promise;
    this.#call((cluster) => cluster.boot(this.#store, applications, options, wall));
    this.#runIteration();
    const failure = await booted;
    if (failure !== undefined) {
      this.kill();
      throw new StoreFailedError(`The broker cannot start: ${failure}`);
    }
    this.#sleep?.hold(this.#keepsProcessAlive);
    this.#outage?.resolve();
    this.#outage = undefined;
  }

  /** Waits until a restart in progress has finished. */
  async whenRunning(): Promise<void> {
    while (this.#outage && !this.#terminalError) await this.#outage.promise;
    if (this.#terminalError) throw this.#terminalError;
  }

  /** Refuses new clients with this error, or accepts them again. */
  setTerminalError(error: Error | undefined): void {
    this.#terminalError = error;
    this.#outage?.resolve();
    if (this.#outage) this.#outage = Promise.withResolvers<void>();
  }

  get isClosed(): boolean {
    return this.#terminalError instanceof ClosedError;
  }

  /** Closes all connections and stops the applications and nodes cleanly, so that they need no recovery. */
  async stop(): Promise<void> {
    this.#outage ??= Promise.withResolvers<void>();
    this.pause(false);
    this.#endConnections();
    const wall = this.#cluster.wall();
    if (wall !== undefined) {
      await this.#closeClients();
      this.#wallOffsetMillis = wall - Date.now();
      this.#stopping = Promise.withResolvers<void>();
      const stopped = this.#stopping.promise;
      this.#call((cluster) => cluster.stop());
      this.#runIteration();
      await stopped;
    }
    this.#discardNodes();
  }

  /** Ends all connections and nodes, as if the process had been killed. */
  kill(): void {
    this.#outage ??= Promise.withResolvers<void>();
    this.#endConnections();
    this.programErrors.clear();
    this.#wallOffsetMillis = 0;
    this.#discardNodes();
  }

  /** The cluster's wall clock, in milliseconds since 1970. */
  get wall(): number {
    return this.#cluster.wall() ?? Date.now() + this.#wallOffsetMillis;
  }

  /** Advances virtual time as fast as possible, also for the package's own clients. */
  async fastForward(millis: number): Promise<void> {
    this.#fastForwarding = Promise.withResolvers<void>();
    const done = this.#fastForwarding.promise;
    this.#call((cluster) => cluster.fastForward(millis));
    this.#scheduleIteration();
    await done;
  }

  /** Executes an action such as `kill-node node=2`. */
  act(action: string): void {
    this.use((cluster) => cluster.act(action));
  }

  /** Like `act`, but resolves when the action is done. */
  async actAndWait(action: string): Promise<void> {
    await this.#waitForAction(this.use((cluster) => cluster.actAndTrack(action)));
  }

  /** Starts the applications of the store. */
  async resumeApplications(abandonedGroups: string[]): Promise<void> {
    const ticket = this.use((cluster) => cluster.resumeApplications(abandonedGroups));
    if (ticket !== undefined) await this.track(() => this.#waitForAction(ticket));
  }

  async #waitForAction(ticket: number): Promise<void> {
    const done = Promise.withResolvers<void>();
    this.#actions.set(ticket, done);
    await done.promise;
  }

  /** `undefined` if the running nodes have no such rule. */
  ruleHits(name: string): number | undefined {
    return this.#cluster.ruleHits(name);
  }

  /** Runs an explicit call of the program. A call on something that a service owns ends with that `owner`. */
  track<T>(call: () => Promise<T>, kind: CallKind = 'work', owner?: ServiceProcess): Promise<T> {
    const current = currentCaller();
    const caller = owner && owner !== current.process ? { process: owner } : current;
    if (this.activity) return this.activity.call(caller, kind, call);
    return caller === TEST ? call() : callUntilStopped(caller, call);
  }

  /** Waits on the cluster's clock, as a call of the program. */
  sleep(millis: number, kind: CallKind, owner?: ServiceProcess): Promise<void> {
    const wait = async (): Promise<void> => {
      await this.whenRunning();
      await this.startTimer(Math.round(millis)).done;
    };
    return this.track(wait, kind, owner);
  }

  /** Keeps the clock from skipping until a callback of the program has settled, because it may wait for real I/O. */
  async waitInRealTime<T>(result: Promise<T>): Promise<T> {
    this.#realTimeWaits += 1;
    try {
      return await result;
    } finally {
      this.#realTimeWaits -= 1;
    }
  }

  /** The real milliseconds that count towards timeouts. With `clock: 'auto'`, only those in which the host sleeps. */
  get timeoutClock(): number {
    return this.activity ? this.#sleepTime.elapsedMillis : performance.now();
  }

  consumersOf(group: string): RunningConsumer[] {
    return [...this.consumers].filter(({ groupId }) => groupId === group);
  }

  /** The ids of this package's connected clients. */
  get clientIds(): Set<string> {
    return new Set([...this.#clients.values(), ...this.consumers].map((client) => client.clientId));
  }

  /** Drops the connections of all clients with this id, and restarts the consumers. */
  crashClients(clientId: string): void {
    const names = this.clientIds;
    if (!names.has(clientId)) {
      const connected = [...names].join(', ') || 'none';
      throw new InvalidOptionError(`no connected client has the clientId '${clientId}'; there are: ${connected}`);
    }
    for (const consumer of [...this.consumers]) {
      if (consumer.clientId === clientId) consumer.kill({ restarts: true });
    }
    for (const [id, client] of [...this.#clients]) {
      if (client.clientId === clientId) this.abortClient(id);
    }
  }

  /** Closes a client at once. It sends nothing more. */
  abortClient(id: number): void {
    this.use((cluster) => cluster.abortClient(id));
    this.clientEvent(id, { type: 'closed' });
  }

  /** Calls into the wasm core, and turns argument errors into exceptions. */
  use<T>(call: (cluster: Cluster) => T): T {
    this.#idleSince = undefined;
    try {
      return call(this.#cluster);
    } catch (error) {
      // The core throws strings for invalid arguments, which leave the cluster as it was.
      if (typeof error === 'string') throw new InvalidOptionError(error);
      const failure = panicError(error);
      this.#fail(failure);
      throw failure;
    } finally {
      this.#scheduleIteration();
    }
  }

  /**
   * Runs an iteration as soon as the microtask queue is empty, because waiting for the event loop would add noticeable
   * latency to a small request. The scheduled iteration still follows, and sets the timer.
   */
  runEarlyIteration(): void {
    if (!this.#platform.afterMicrotasks || this.#isEarlyIterationScheduled) return;
    if (this.#earlyIterations >= MAX_EARLY_ITERATIONS) return;
    this.#earlyIterations += 1;
    this.#isEarlyIterationScheduled = true;
    this.#scheduleIteration();
    // Clients rely on getting no event while their promises are still settling.
    this.#platform.afterMicrotasks(() => {
      this.#isEarlyIterationScheduled = false;
      if (!this.#fastForwarding) this.#iterate(false);
    });
  }

  /** Opens a client in the core. It keeps the process alive until the event `closed`. */
  openClient(open: (cluster: Cluster) => number, entry: ClientEntry): number {
    const client = this.use(open);
    this.#clients.set(client, entry);
    this.#sleep?.hold(this.#keepsProcessAlive);
    return client;
  }

  /** The timer keeps the process alive. */
  startTimer(millis: number): Timer {
    const timer = ++this.#lastTimer;
    const expired = Promise.withResolvers<void>();
    this.#timers.set(timer, expired);
    this.use((cluster) => cluster.setTimer(timer, millis));
    const finish = (): void => {
      if (this.#timers.has(timer)) this.use((cluster) => cluster.setTimer(timer, undefined));
      this.timerExpired(timer);
    };
    return { done: expired.promise, finish };
  }

  async requestHttp(request: HttpRequest): Promise<HttpResponse> {
    const { method, path, headers, body, signal } = request;
    await this.whenRunning();
    // Older versions of jsdom have neither `throwIfAborted` nor `reason`.
    const abortReason = () => signal?.reason ?? new Error('The request was aborted.');
    if (signal?.aborted) throw abortReason();
    const number = ++this.#lastHttpRequest;
    const response = Promise.withResolvers<HttpResponse>();
    this.use((cluster) => cluster.requestHttp(number, method, path, headers, body));
    this.#httpRequests.set(number, { request, response });
    const abort = () => {
      if (this.#httpRequests.delete(number)) this.use((cluster) => cluster.cancelHttp(number));
      response.reject(abortReason());
    };
    signal?.addEventListener('abort', abort);
    return response.promise.finally(() => signal?.removeEventListener('abort', abort));
  }

  get hasHttpRequests(): boolean {
    return this.#httpRequests.size > 0;
  }

  readyBrokers(): Int32Array {
    return this.use((cluster) => cluster.readyBrokers());
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  pause(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.use((cluster) => cluster.pause(isPaused));
  }

  /** Runs the next scheduled event of a paused cluster, and waits until the clients have reacted. */
  async step(): Promise<string | undefined> {
    if (!this.#isPaused) throw new InvalidOptionError('step() needs a paused cluster; call pause() first');
    const yieldToEventLoop = (): Promise<void> => new Promise((resolve) => this.#platform.soon(resolve));
    // Calls that the program has just made come first.
    await yieldToEventLoop();
    const description = this.use((cluster) => cluster.step());
    await yieldToEventLoop();
    return description;
  }

  stopFastForward(error: ClosedError): void {
    if (!this.#fastForwarding) return;
    this.#fastForwarding.reject(error);
    this.#fastForwarding = undefined;
    this.#call((cluster) => cluster.fastForward(0));
  }

  /** Opens a connection. If `isHeld` is true, the open connection keeps the process alive. */
  connect(peer: Peer, { broker, listener, address, subject }: Route, isHeld: boolean): number {
    const connection = ++this.#lastConnection;
    this.#connections.set(connection, { peer, isHeld: false });
    this.hold(connection, isHeld);
    this.#call((cluster) => cluster.connect(connection, broker, listener, address, subject));
    this.#scheduleIteration();
    return connection;
  }

  /** Passes a copy of a client's bytes to the cluster. */
  write(connection: number, bytes: Uint8Array): void {
    if (!this.#connections.has(connection)) return;
    this.#call((cluster) => cluster.receive(connection, bytes));
    this.#scheduleIteration();
  }

  disconnect(connection: number): void {
    if (!this.#removeConnection(connection)) return;
    this.#call((cluster) => cluster.disconnect(connection));
    this.#scheduleIteration();
  }

  hold(connection: number, isHeld: boolean): void {
    const entry = this.#connections.get(connection);
    if (!entry || entry.isHeld === isHeld) return;
    entry.isHeld = isHeld;
    this.#heldConnections += isHeld ? 1 : -1;
    this.#sleep?.hold(this.#keepsProcessAlive);
  }

  // The core calls the following methods during an iteration.

  wake(): void {
    this.#scheduleIteration();
  }

  respond(connection: number, frame: Uint8Array): void {
    const entry = this.#connections.get(connection);
    if (entry) callListener(() => entry.peer.data(frame));
  }

  close(connection: number, reason: string): void {
    const entry = this.#removeConnection(connection);
    if (!entry) return;
    this.log(`closed connection ${connection}: ${reason}`);
    callListener(() => entry.peer.ended());
  }

  mute(connection: number, isMuted: boolean): void {
    this.#connections.get(connection)?.peer.mute?.(isMuted);
  }

  clientEvent(client: number, event: ClientEvent): void {
    const listener = this.#clients.get(client)?.listener;
    if (event.type === 'closed') this.#clients.delete(client);
    if (this.#clients.size === 0) this.#clientsClosed?.resolve();
    if (listener) callListener(() => listener(event));
  }

  timerExpired(timer: number): void {
    this.#timers.get(timer)?.resolve();
    this.#timers.delete(timer);
  }

  httpResponse(number: number, status: number, body: string): void {
    this.#httpRequests.get(number)?.response.resolve({ status, body });
    this.#httpRequests.delete(number);
  }

  actionDone(ticket: number, error: string | undefined): void {
    const done = this.#actions.get(ticket);
    this.#actions.delete(ticket);
    if (error === undefined) done?.resolve();
    else done?.reject(new InvalidOptionError(error));
  }

  log(line: string): void {
    callListener(() => this.#events.log(line));
  }

  applicationFailed(application: string, reason: string): void {
    this.programErrors.set(`The application '${application}'`, reason);
    callListener(() => this.#events.applicationFailed?.({ application, reason }));
  }

  booted(failure: string | undefined): void {
    this.#booting?.resolve(failure);
    this.#booting = undefined;
  }

  stopped(): void {
    this.#stopping?.resolve();
    this.#stopping = undefined;
  }

  fastForwarded(): void {
    this.#fastForwarding?.resolve();
    this.#fastForwarding = undefined;
  }

  /** Schedules one iteration for all inputs that arrive before the event loop's next task. */
  #scheduleIteration(): void {
    if (this.#isIterationScheduled) return;
    this.#isIterationScheduled = true;
    this.#platform.soon(() => {
      this.#isIterationScheduled = false;
      this.#earlyIterations = 0;
      this.#runIteration();
    });
  }

  #runIteration(hasSlept = false): void {
    this.#cancelSleep();
    const millis = this.#iterate(hasSlept);
    if (millis === undefined) {
      this.#startSleep(undefined);
    } else if (millis === 0) {
      this.#scheduleIteration();
    } else {
      if (hasSlept) this.#warnAboutIdleClients();
      if (this.activity) this.#skipOrSleep(this.activity, millis);
      else this.#startSleep(millis);
    }
  }

  #skipOrSleep(activity: Activity, millis: number): void {
    const iterations = this.#iterations;
    // The program's promise callbacks must run first, because they can start or finish calls.
    this.#platform.soon(() => {
      const isOutdated = this.#isIterationScheduled || iterations !== this.#iterations;
      if (isOutdated) return;
      const isAwaited = activity.maySkipTime || this.#stopping !== undefined;
      const hasSocketRequests = [...this.#httpRequests.values()].some(({ request }) => request.isFromSocket);
      const hasRealTimeClients = this.#connections.size + this.#realTimeWaits > 0 || hasSocketRequests;
      const maySkip = isAwaited && !hasRealTimeClients;
      if (maySkip && this.#call((cluster) => cluster.skip())) this.#runIteration();
      else this.#startSleep(millis);
    });
  }

  #iterate(hasSlept: boolean): number | undefined {
    this.#iterations += 1;
    // The cluster's own work must not be attributed to the caller that has scheduled the iteration.
    return runAs(TEST, () => this.#call((cluster) => cluster.runIteration(hasSlept)));
  }

  /** Without `millis`, sleeps until the next input. */
  #startSleep(millis: number | undefined): void {
    if (this.activity) this.#sleepTime.start();
    if (millis === undefined) return;
    this.#sleep = this.#platform.sleep(() => {
      if (!this.#isIterationScheduled) this.#runIteration(true);
    }, millis);
    this.#sleep.hold(this.#keepsProcessAlive);
  }

  #cancelSleep(): void {
    this.#sleep?.cancel();
    this.#sleep = undefined;
    this.#sleepTime.stop();
  }

  /** A process that hangs because of a forgotten client would not say why. */
  #warnAboutIdleClients(): void {
    if (this.#hasWarnedAboutIdleClients || this.#clients.size === 0) return;
    const clients = [...this.#clients.values()];
    const hasOtherWork = this.#timers.size + this.#actions.size + this.#connections.size > 0;
    if (hasOtherWork || clients.some((client) => client.hasPendingCalls())) return;
    this.#idleSince ??= performance.now();
    if (performance.now() - this.#idleSince < IDLE_WARNING_MILLIS) return;
    const names = new Set(clients.map(({ kind, clientId }) => `the ${kind} '${clientId}'`));
    const problem = `only these clients keep the process alive: ${[...names].join(', ')}`;
    const line = `kafka-shore: ${problem}. Disconnect them, or call shore.close().`;
    this.#hasWarnedAboutIdleClients = this.#platform.warnIfOtherwiseIdle?.(line) ?? false;
  }

  /** Whether someone is waiting for the cluster, so that its timer must keep the process alive. */
  get #keepsProcessAlive(): boolean {
    const isInUse = this.#heldConnections + this.#clients.size + this.#timers.size + this.#actions.size > 0;
    return isInUse || this.hasHttpRequests || this.#booting !== undefined || this.#stopping !== undefined;
  }

  /** Calls the core. A panic ends this cluster and no other. */
  #call<T>(call: (cluster: Cluster) => T): T | undefined {
    try {
      return call(this.#cluster);
    } catch (error) {
      // The core throws strings for invalid arguments.
      this.#fail(typeof error === 'string' ? new InvalidOptionError(error) : panicError(error));
      return undefined;
    }
  }

  #fail(error: InvalidOptionError | CoreFailedError): void {
    // A cluster that panicked must not be touched again, not even to free it.
    this.#cluster = new Cluster(this);
    this.#booting?.reject(error);
    this.#booting = undefined;
    this.kill();
    if (error instanceof CoreFailedError) callListener(() => this.#events.failed(error));
  }

  #discardNodes(): void {
    this.rules.saveFinalHits();
    this.#cluster.kill();
    this.#iterations += 1;
    this.#cancelSleep();
    for (const done of this.#actions.values()) {
      done.reject(new ClosedError('The cluster stopped before the action was done.'));
    }
    this.#actions.clear();
    this.#booting?.reject(new ClosedError('The cluster was closed while it was starting.'));
    this.#booting = undefined;
    this.#fastForwarding?.reject(new ClosedError('The broker ended while time was passing.'));
    this.#fastForwarding = undefined;
    for (const client of [...this.#clients.keys()]) this.clientEvent(client, { type: 'closed' });
    for (const timer of this.#timers.keys()) this.timerExpired(timer);
    for (const number of this.#httpRequests.keys()) {
      this.httpResponse(number, 503, '{"error":"The cluster has stopped.","status":503}');
    }
    this.#isPaused = false;
    this.stopped();
  }

  #removeConnection(connection: number): Connection | undefined {
    const entry = this.#connections.get(connection);
    if (!entry) return undefined;
    this.hold(connection, false);
    this.#connections.delete(connection);
    return entry;
  }

  /** Lets consumers leave their groups, so that no rebalance waits for them. Times out if no broker is running. */
  async #closeClients(): Promise<void> {
    if (this.#clients.size === 0) return;
    const closed = Promise.withResolvers<void>();
    this.#clientsClosed = closed;
    this.#call((cluster) => {
      for (const client of [...this.#clients.keys()]) cluster.closeClient(client);
    });
    this.#scheduleIteration();
    const timeout = this.#platform.sleep(() => closed.resolve(), MAX_CLOSE_MILLIS);
    await closed.promise;
    timeout.cancel();
  }

  #endConnections(): void {
    for (const [connection, { peer }] of [...this.#connections]) {
      this.#removeConnection(connection);
      callListener(() => peer.ended());
    }
  }
}

function panicError(error: unknown): CoreFailedError {
  const reason = takePanicMessage() ?? messageOf(error);
  return new CoreFailedError(`The broker failed, which is a bug in kafka-shore: ${reason}`, error);
}

/** Calls a user's listener. An error that it throws is reported as uncaught and does not affect the core. */
function callListener(listener: () => void): void {
  try {
    listener();
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}
