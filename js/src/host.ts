import { Deferred } from './deferred.js';
import { ClosedError, CoreFailedError, InvalidOptionError, StoreFailedError, messageOf } from './errors.js';
import type { Platform, Sleep } from './platform.js';
import { Cluster, takePanicMessage, type ClientEvent, type NodeOptions, type Owner, type Store } from './wasm/kafka_shore.js';

/** The client's end of a connection. */
export interface Peer {
  data(frame: Uint8Array): void;
  ended(): void;
  /** Stops or resumes reading from the client, if the connection can do that. */
  mute?(isMuted: boolean): void;
}

interface Connection {
  readonly peer: Peer;
  isHeld: boolean;
}

export interface HostEvents {
  log(line: string): void;
  failed(error: CoreFailedError): void;
}

/** A timer on the cluster's clock. */
export interface Timer {
  /** Also resolves when the cluster stops or restarts. */
  readonly done: Promise<void>;
  /** Lets the timer expire now. */
  finish(): void;
}

/** How long clients may take to finish before the cluster stops. */
const MAX_CLOSE_MILLIS = 1_000;
/** After so many early turns, the event loop comes round. A loop of awaited sends would block timers and sockets otherwise. */
const MAX_EARLY_TURNS = 32;

/** Connects one cluster of the core with sockets and timers. */
export class ClusterHost implements Owner {
  readonly #platform: Platform;
  readonly #store: Store;
  readonly #events: HostEvents;

  #cluster: Cluster = new Cluster(this);
  /** How far the cluster's wall clock is ahead of the real one, in milliseconds: what was fast-forwarded. */
  #wallAhead = 0;
  #sleep: Sleep | undefined;
  #isTurnPlanned = false;
  #isEarlyTurnPlanned = false;
  #earlyTurns = 0;

  #booting: Deferred<string | undefined> | undefined;
  #stopping: Deferred | undefined;
  #fastForwarding: Deferred | undefined;

  readonly #connections = new Map<number, Connection>();
  #lastConnection = 0;
  #heldConnections = 0;
  /** The listener of each client of the core. */
  readonly #clients = new Map<number, (event: ClientEvent) => void>();
  #clientsClosed: (() => void) | undefined;
  readonly #timers = new Map<number, Deferred>();
  #lastTimer = 0;
  /** Set from the moment that the nodes begin to stop until they run again. */
  #outage: Deferred | undefined;
  /** Why no nodes will run any more. */
  #end: Error | undefined;
  #isPaused = false;

  constructor(platform: Platform, store: Store, events: HostEvents) {
    this.#platform = platform;
    this.#store = store;
    this.#events = events;
  }

  /** Starts a node on the store, and resolves when it serves clients. `wall` sets its clock. */
  async boot(options: NodeOptions, wall = Date.now() + this.#wallAhead): Promise<void> {
    await this.#store.waitUntilIdle();
    const { promise: booted } = (this.#booting = new Deferred());
    this.#call((cluster) => cluster.boot(this.#store, options, wall));
    this.#turn();
    const refusal = await booted;
    if (refusal !== undefined) {
      this.kill();
      throw new StoreFailedError(`The broker cannot start: ${refusal}`);
    }
    this.#sleep?.hold(this.#isAwaited);
    this.#outage?.resolve();
    this.#outage = undefined;
  }

  /** Waits for a restart that is under way. */
  async whenRunning(): Promise<void> {
    while (this.#outage && !this.#end) await this.#outage.promise;
    if (this.#end) throw this.#end;
  }

  /** Refuses new clients with this error, or accepts them again. */
  setEnd(error: Error | undefined): void {
    this.#end = error;
    this.#outage?.resolve();
    this.#outage &&= new Deferred();
  }

  get isClosed(): boolean {
    return this.#end instanceof ClosedError;
  }

  /** Ends all connections and stops the node, which writes what it would otherwise have to recover. */
  async stop(): Promise<void> {
    this.#outage ??= new Deferred();
    this.pause(false);
    this.#endConnections();
    const wall = this.#cluster.wall();
    if (wall !== undefined) {
      await this.#closeClients();
      this.#wallAhead = wall - Date.now();
      const { promise: stopped } = (this.#stopping = new Deferred());
      this.#call((cluster) => cluster.stop());
      this.#turn();
      await stopped;
    }
    this.#forgetNode();
  }

  /** Ends all connections and the node, as if the process had been killed. */
  kill(): void {
    this.#outage ??= new Deferred();
    this.#endConnections();
    this.#wallAhead = 0;
    this.#forgetNode();
  }

  /** The cluster's wall clock, in milliseconds since 1970. */
  get wall(): number {
    return this.#cluster.wall() ?? Date.now() + this.#wallAhead;
  }

  /** Lets virtual time pass as fast as possible. Clients take part in it. */
  async fastForward(millis: number): Promise<void> {
    const { promise: done } = (this.#fastForwarding = new Deferred());
    this.#call((cluster) => cluster.fastForward(millis));
    this.#plan();
    await done;
  }

  /** Carries out an action such as `kill-node node=2`. */
  act(action: string): void {
    this.use((cluster) => cluster.act(action));
  }

  /** Calls the core for a program, which learns what is wrong with its arguments. */
  use<T>(call: (cluster: Cluster) => T): T {
    try {
      return call(this.#cluster);
    } catch (error) {
      // The core throws strings for invalid arguments, which leave the cluster as it was.
      if (typeof error === 'string') throw new InvalidOptionError(error);
      const failure = panicError(error);
      this.#fail(failure);
      throw failure;
    } finally {
      this.#plan();
    }
  }

  /**
   * Takes a turn as soon as the program waits, because a round of the event loop would take a good part of a small request.
   * The planned turn still follows, and sets the timer.
   */
  turnEarly(): void {
    if (!this.#platform.afterPromises || this.#isEarlyTurnPlanned || this.#earlyTurns++ >= MAX_EARLY_TURNS) return;
    this.#isEarlyTurnPlanned = true;
    this.#plan();
    // Clients rely on getting no event while their promises are still settling.
    this.#platform.afterPromises(() => {
      this.#isEarlyTurnPlanned = false;
      if (!this.#fastForwarding) this.#call((cluster) => cluster.turn(false));
    });
  }

  /** Opens a client in the core. It keeps the process alive until the event `closed`. */
  openClient(open: (cluster: Cluster) => number, listener: (event: ClientEvent) => void): number {
    const client = this.use(open);
    this.#clients.set(client, listener);
    this.#sleep?.hold(this.#isAwaited);
    return client;
  }

  /** The timer keeps the process alive. */
  startTimer(millis: number): Timer {
    const [timer, expired] = [++this.#lastTimer, new Deferred()];
    this.#timers.set(timer, expired);
    this.use((cluster) => cluster.setTimer(timer, millis));
    const finish = (): void => {
      if (this.#timers.has(timer)) this.use((cluster) => cluster.setTimer(timer, undefined));
      this.timerExpired(timer);
    };
    return { done: expired.promise, finish };
  }

  readyBrokers(): Int32Array {
    return this.use((cluster) => cluster.readyBrokers());
  }

  pause(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.use((cluster) => cluster.pause(isPaused));
  }

  /** Does the next thing that is due in a paused cluster, and waits until the clients have reacted. */
  async step(): Promise<string | undefined> {
    if (!this.#isPaused) throw new InvalidOptionError('step() needs a paused cluster; call pause() first');
    const nextRound = (): Promise<void> => new Promise((resolve) => this.#platform.soon(resolve));
    // Calls that the program has just made come first.
    await nextRound();
    const what = this.use((cluster) => cluster.step());
    await nextRound();
    return what;
  }

  stopFastForward(error: ClosedError): void {
    if (!this.#fastForwarding) return;
    this.#fastForwarding.reject(error);
    this.#fastForwarding = undefined;
    this.#call((cluster) => cluster.fastForward(0));
  }

  /** Without an address, the package connects for itself, past all faults of links. `isHeld`: the open connection keeps the process alive. */
  connect(peer: Peer, broker: number, address: string | undefined, isHeld: boolean): number {
    const connection = ++this.#lastConnection;
    this.#connections.set(connection, { peer, isHeld: false });
    this.hold(connection, isHeld);
    this.#call((cluster) => cluster.connect(connection, broker, address));
    this.#plan();
    return connection;
  }

  /** Copies the bytes. */
  write(connection: number, bytes: Uint8Array): void {
    if (!this.#connections.has(connection)) return;
    this.#call((cluster) => cluster.receive(connection, bytes));
    this.#plan();
  }

  disconnect(connection: number): void {
    if (!this.#forget(connection)) return;
    this.#call((cluster) => cluster.disconnect(connection));
    this.#plan();
  }

  hold(connection: number, isHeld: boolean): void {
    const entry = this.#connections.get(connection);
    if (!entry || entry.isHeld === isHeld) return;
    entry.isHeld = isHeld;
    this.#heldConnections += isHeld ? 1 : -1;
    this.#sleep?.hold(this.#isAwaited);
  }

  // The core calls the following methods during a turn.

  wake(): void {
    this.#plan();
  }

  respond(connection: number, frame: Uint8Array): void {
    const entry = this.#connections.get(connection);
    if (entry) callListener(() => entry.peer.data(frame));
  }

  close(connection: number, reason: string): void {
    const entry = this.#forget(connection);
    if (!entry) return;
    this.log(`closed connection ${connection}: ${reason}`);
    callListener(() => entry.peer.ended());
  }

  mute(connection: number, isMuted: boolean): void {
    this.#connections.get(connection)?.peer.mute?.(isMuted);
  }

  clientEvent(client: number, event: ClientEvent): void {
    const listener = this.#clients.get(client);
    if (event.type === 'closed') this.#clients.delete(client);
    if (this.#clients.size === 0) this.#clientsClosed?.();
    if (listener) callListener(() => listener(event));
  }

  timerExpired(timer: number): void {
    this.#timers.get(timer)?.resolve();
    this.#timers.delete(timer);
  }

  log(line: string): void {
    callListener(() => this.#events.log(line));
  }

  booted(refusal: string | undefined): void {
    this.#booting?.resolve(refusal);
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

  /** Takes one turn for everything that happens until the event loop comes round. */
  #plan(): void {
    if (this.#isTurnPlanned) return;
    this.#isTurnPlanned = true;
    this.#platform.soon(() => {
      this.#isTurnPlanned = false;
      this.#earlyTurns = 0;
      this.#turn();
    });
  }

  #turn(hasSlept = false): void {
    this.#sleep?.cancel();
    this.#sleep = undefined;
    const millis = this.#call((cluster) => cluster.turn(hasSlept));
    if (millis === undefined) return;
    if (millis === 0) return this.#plan();
    this.#sleep = this.#platform.sleep(() => this.#isTurnPlanned || this.#turn(true), millis);
    this.#sleep.hold(this.#isAwaited);
  }

  /** Whether the process must not end before the cluster has answered. */
  get #isAwaited(): boolean {
    return this.#heldConnections + this.#clients.size + this.#timers.size > 0 || this.#booting !== undefined || this.#stopping !== undefined;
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

  #forgetNode(): void {
    this.#cluster.kill();
    this.#sleep?.cancel();
    this.#sleep = undefined;
    this.#booting?.reject(new ClosedError('The cluster was closed while it was starting.'));
    this.#booting = undefined;
    this.#fastForwarding?.reject(new ClosedError('The broker ended while time was passing.'));
    this.#fastForwarding = undefined;
    for (const client of [...this.#clients.keys()]) this.clientEvent(client, { type: 'closed' });
    for (const timer of this.#timers.keys()) this.timerExpired(timer);
    this.#isPaused = false;
    this.stopped();
  }

  #forget(connection: number): Connection | undefined {
    const entry = this.#connections.get(connection);
    if (!entry) return undefined;
    this.hold(connection, false);
    this.#connections.delete(connection);
    return entry;
  }

  /** Lets members leave their groups, so that nobody waits for them. Without brokers, that is not possible. */
  async #closeClients(): Promise<void> {
    if (this.#clients.size === 0) return;
    const closed = new Promise<void>((resolve) => (this.#clientsClosed = resolve));
    this.#call((cluster) => [...this.#clients.keys()].forEach((client) => cluster.closeClient(client)));
    this.#plan();
    const patience = this.#platform.sleep(() => this.#clientsClosed?.(), MAX_CLOSE_MILLIS);
    await closed;
    patience.cancel();
  }

  #endConnections(): void {
    for (const [connection, { peer }] of [...this.#connections]) {
      this.#forget(connection);
      callListener(() => peer.ended());
    }
  }
}

function panicError(error: unknown): CoreFailedError {
  return new CoreFailedError(`The broker failed, which is a bug in kafka-shore: ${takePanicMessage() ?? messageOf(error)}`, error);
}

/** Calls a listener of the user. An error that it throws is reported as uncaught and does not disturb the core. */
function callListener(listener: () => void): void {
  try {
    listener();
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}
