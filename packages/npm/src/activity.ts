// With `clock: 'auto'`, `Activity` counts the program's pending calls and its running handlers. The host skips to the
// world's next event while a call is pending and every running handler has a pending call.
import { TEST, callUntilStopped, followsAwaits, isStopped, never, runAs, type Caller } from './caller.js';
import type { ExternalPoint } from './external.js';
import type { CoreClient } from './kafka/core-client.js';
import type { Member } from './kafka/member.js';
import type { Session } from './kafka/session.js';
import type { TopicPartition } from './kafka/types/common.js';
import type { ServiceProcess } from './service.js';

/** One start of a consumer, until it crashes. */
export class Incarnation {
  hasCrashed = false;
  /** The handlers that are running or still have a pending call. Only with `clock: 'auto'`. */
  readonly handlers = new Set<Handler>();
}

/** One call of `eachMessage` or `eachBatch`. */
export interface Handler {
  readonly consumer: RunningConsumer;
  readonly incarnation: Incarnation;
  readonly delivery: Delivery;
  isRunning: boolean;
  /** Whether a crash has interrupted the handler. */
  isStopped: boolean;
  pendingCalls: number;
}

/** The records that a handler gets. */
export interface Delivery extends TopicPartition {
  readonly offsets: readonly string[];
}

/** A consumer from `run` until `stop`. */
export interface RunningConsumer {
  readonly clientId: string;
  readonly groupId: string;
  readonly process: ServiceProcess | undefined;
  readonly session: Session;
  readonly sessionTimeout: number;
  /** The subscribed topics, with their `fromBeginning` setting. */
  readonly topics: ReadonlyMap<string, boolean>;
  /** Where the consumer has started to read partitions without a committed offset, by `topic-partition`. */
  readonly startOffsets: ReadonlyMap<string, number>;
  /** The consumer's current group member. Each restart creates a new member. */
  member(): Pick<Member, 'id' | 'lastHeartbeat' | 'client'> | undefined;
  phase(): ConsumerPhase;
  /** Ends the consumer at once. Returns the interrupted handlers. */
  kill(options: { restarts: boolean }): Handler[];
}

/** A consumer is `between-handlers` while it commits or sends a heartbeat in the middle of a batch. */
export type ConsumerPhase = 'idle' | 'in-handler' | 'between-handlers';

/** The hooks through which `explore` follows the program. */
export interface Observer {
  calling(caller: Caller): void;
  rejecting(caller: Caller, error: unknown): void;
  /** Returns whether a fault makes every attempt of this send fail. */
  sending(caller: Caller, client: CoreClient, destination: TopicPartition): boolean;
  /** `substitute` makes one send for the program's producer `original`, and then closes. */
  substituted(original: CoreClient, substitute: CoreClient, closed: Promise<unknown>): void;
  handling(handler: Handler): void;
  handled(handler: Handler): void;
  finishedExternalCall(point: ExternalPoint): void;
  /** A method of a fake has returned no promise, so nothing could interrupt the program there. */
  calledSynchronously(method: string): void;
  /** The program continues when the result resolves. */
  reached(point: ExternalPoint): Promise<unknown>;
  /** A consumer has emitted `CRASH`, and does not restart. */
  stoppedForGood(consumer: RunningConsumer, error: Error): void;
  /** A client has opened in the core. */
  opened(session: Session): void;
  /** Whether a group's leader should assign no partitions to this member. */
  isDrained(memberId: string): boolean;
  assigned(consumer: RunningConsumer, partitions: readonly TopicPartition[]): void;
  /** The consumer begins at this offset instead of a committed one. */
  positioned(consumer: RunningConsumer, partition: TopicPartition, offset: number): void;
  crashed(process: ServiceProcess, interrupted: readonly Handler[], cause: string | undefined): void;
  restarted(process: ServiceProcess): void;
  /** A program continues a transaction after its timeout. */
  transactionOverdue(producer: CoreClient, openMillis: number): void;
}

/** What the clock needs to know about a transaction of the program. */
export interface Transaction {
  readonly owner: Caller;
  isOpen(): boolean;

  isPastHalfTimeout(): boolean;
}

/** For how many real milliseconds an old transaction can keep the clock from skipping. */
const TRANSACTION_WAIT_MILLIS = 2_000;

/**
 * - `work`: a call of the program, such as a send
 * - `wait`: a test helper, such as `waitForRecords`
 * - `sleep`: counts as `wait` if the test makes it, and otherwise as `work`
 */
export type CallKind = 'work' | 'sleep' | 'wait';

interface Call {
  readonly caller: Caller;
  readonly isWork: boolean;
}

/** Knows what a program waits for, so that `clock: 'auto'` can skip idle time. */
export class Activity {
  /** Set in `explore`. */
  observer: Observer | undefined;
  /** Who makes the call that is starting. Valid until that call first awaits. */
  caller: Caller = TEST;
  /** Until this cluster time, the faults of `explore` may stall even a correct program. */
  faultsEndAt = 0;
  /** In `explore`, the cluster's time of the program's last send or handler. */
  progressAt = Infinity;
  readonly #onChange: () => void;
  readonly #running = new Set<Handler>();
  readonly #calls = new Set<Call>();
  /** The program's transactions, with the real time at which the clock began to wait for each. */
  readonly #transactions = new Map<Transaction, number | undefined>();
  #isFrozen = false;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** Whether the clock may skip: usually, when a call is pending and every running handler has a pending call. */
  get maySkipTime(): boolean {
    if (this.#calls.size === 0 || this.#isHeldByTransaction()) return false;
    // A handler without a pending call may wait for a lock whose holder waits for the cluster. `explore` skips anyway,
    // because its faults would take too long in real time.
    if (this.observer && [...this.#calls].some((call) => call.isWork)) return true;
    return [...this.#running].every((handler) => handler.pendingCalls > 0);
  }

  get isIdle(): boolean {
    return this.#calls.size === 0 && this.#running.size === 0;
  }

  /** Runs an explicit call of the program. */
  call<T>(caller: Caller, kind: CallKind, start: () => Promise<T>): Promise<T> {
    if (this.#isFrozen || isStopped(caller)) return never();
    runAs(TEST, () => this.observer?.calling(caller));
    const mayBeProgram = caller !== TEST || !followsAwaits();
    const isWork = kind === 'work' || (kind === 'sleep' && mayBeProgram);
    const call = { caller, isWork };
    return callUntilStopped(caller, async () => {
      try {
        return await this.#startCall(call, start);
      } catch (error) {
        if (!isStopped(caller)) this.observer?.rejecting(caller, error);
        throw error;
      } finally {
        if (this.#calls.delete(call)) this.#updateHandler(caller.handler, -1);
        if (this.#isFrozen) await never();
      }
    });
  }

  async handle(start: Pick<Handler, 'consumer' | 'incarnation' | 'delivery'>, run: () => Promise<void>): Promise<void> {
    if (this.#isFrozen) return never();
    const handler: Handler = { ...start, isRunning: true, isStopped: false, pendingCalls: 0 };
    this.observer?.handling(handler);
    if (handler.incarnation.hasCrashed) return;
    this.#running.add(handler);
    handler.incarnation.handlers.add(handler);
    try {
      await runAs({ process: handler.consumer.process, handler }, run);
    } finally {
      handler.isRunning = false;
      this.#running.delete(handler);
      this.#updateHandler(handler, 0);
    }
    if (!handler.isStopped) this.observer?.handled(handler);
  }

  addTransaction(transaction: Transaction): void {
    this.#transactions.set(transaction, undefined);
  }

  /** Forgets the handlers and calls that a crash has stopped. */
  forgetStopped(): void {
    for (const handler of this.#running) {
      if (handler.isStopped) this.#running.delete(handler);
    }
    for (const call of this.#calls) {
      if (isStopped(call.caller)) this.#calls.delete(call);
    }
    this.#onChange();
  }

  /** Stops the whole program: no call settles any more, and no handler starts. */
  freeze(): void {
    this.#isFrozen = true;
    this.#calls.clear();
  }

  /**
   * Whether an old transaction keeps the clock from skipping. An owner without a pending call may be waiting for a
   * database, and skipping time would expire its transaction.
   */
  #isHeldByTransaction(): boolean {
    for (const [transaction, since] of this.#transactions) {
      const { owner } = transaction;
      if (!transaction.isOpen() || isStopped(owner)) {
        this.#transactions.delete(transaction);
        continue;
      }
      const isOwnCall = ({ caller }: Call): boolean => caller.process === owner.process;
      if (!transaction.isPastHalfTimeout() || [...this.#calls].some(isOwnCall)) continue;
      const now = performance.now();
      const waitingSince = since ?? now;
      this.#transactions.set(transaction, waitingSince);
      if (now - waitingSince < TRANSACTION_WAIT_MILLIS) return true;
    }
    return false;
  }

  #startCall<T>(call: Call, start: () => Promise<T>): Promise<T> {
    this.#calls.add(call);
    this.#updateHandler(call.caller.handler, 1);
    this.caller = call.caller;
    try {
      return start();
    } finally {
      this.caller = TEST;
    }
  }

  #updateHandler(handler: Handler | undefined, addedCalls: number): void {
    if (handler) {
      handler.pendingCalls += addedCalls;
      if (handler.isRunning || handler.pendingCalls > 0) handler.incarnation.handlers.add(handler);
      else handler.incarnation.handlers.delete(handler);
    }
    this.#onChange();
  }
}
