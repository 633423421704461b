// `shore.service`: a part of the program that crashes and restarts like a process.
//
// Each start of a service owns the clients that it creates. A crash closes them, and their calls never settle
// (`caller.ts`), which stops the service's code at its next `await`. This needs no `AsyncLocalStorage`. In Node,
// `AsyncLocalStorage` also finds the owner of calls such as `new Kafka()` and `shore.sleep()`.
import type { Handler, RunningConsumer } from './activity.js';
import { FUNCTION, MILLIS, OBJECT, check } from './arguments.js';
import { TEST, callUntilStopped, currentCaller, runAs } from './caller.js';
import { ClosedError, ServiceCrashedError, messageOf } from './errors.js';
import type { ClusterHost } from './host.js';
import { kafkaOf } from './kafka/kafka.js';
import type { Session } from './kafka/session.js';
import type { Service, ServiceContext } from './types.js';

const RESTART_DELAY_MILLIS = 100;
/** A service whose `start` has thrown this often in a row is not started again. */
const MAX_FAILED_STARTS = 10;

/** Starts a service, and starts it again after each crash. */
export class Supervisor<T = unknown> {
  /** The groups in which the service has run consumers. */
  readonly groups = new Set<string>();
  readonly #host: ClusterHost;
  readonly #name: string;
  readonly #start: (context: ServiceContext) => T | Promise<T>;
  #process!: ServiceProcess;
  /** Resolves when the current `start` has resolved. */
  #ready = Promise.withResolvers<{ process: ServiceProcess; value: T }>();
  #isReady = false;
  /** The `reject` functions of the pending `call`s. */
  readonly #calls = new Set<(error: Error) => void>();
  #starts = 0;
  #failedStarts = 0;
  /** Set when the service has ended for good. */
  #stopReason: Error | undefined;

  constructor(host: ClusterHost, name: string, start: (context: ServiceContext) => T | Promise<T>) {
    this.#host = host;
    this.#name = name;
    this.#start = start;
  }

  async run(): Promise<Service<T>> {
    this.#host.services.set(this.#name, this as Supervisor);
    const { promise: ready } = this.#ready;
    this.#startProcess();
    await ready;
    const starts = (): number => this.#starts;
    return {
      get starts() {
        return starts();
      },
      call: (use) => callUntilStopped(currentCaller(), () => this.#call(use)),
      crash: () => this.#process.crash(),
      stop: () => this.#endAndRejectCalls(this.#stoppedError()),
    };
  }

  /** Whether the service is about to consume in this group again. */
  willRejoin(group: string): boolean {
    const hasRejoined = this.#host.consumersOf(group).some(({ process }) => process === this.#process);
    return !this.#isReady && this.groups.has(group) && !hasRejoined;
  }

  /** Ends the service for good. Pending calls stay pending: if the cluster has closed, their test is over. */
  end(reason: Error = this.#stoppedError()): void {
    if (this.#stopReason) return;
    this.#stopReason = reason;
    this.#host.services.delete(this.#name);
    this.#process.end();
    this.#process.release();
  }

  #startProcess(): void {
    const process = new ServiceProcess(this.#host, this.#name, this.groups, (cause) => this.#crash(process, cause));
    this.#process = process;
    this.#starts += 1;
    if (this.#starts > 1) this.#host.activity?.observer?.restarted(process);
    const onReady = (value: T): void => {
      if (process.hasEnded) return;
      this.#failedStarts = 0;
      this.#isReady = true;
      this.#ready.resolve({ process, value });
    };
    const started = runAs({ process }, async () => this.#start(process.context()));
    started.then(onReady, (error: unknown) => this.#handleFailedStart(process, error));
  }

  #handleFailedStart(process: ServiceProcess, error: unknown): void {
    if (process.hasEnded) return;
    const source = `The start of the service '${this.#name}'`;
    const message = messageOf(error);
    this.#host.programErrors.set(source, message);
    this.#failedStarts += 1;
    if (this.#failedStarts >= MAX_FAILED_STARTS) {
      this.#endAndRejectCalls((error as Error | undefined) ?? new Error(`${source} threw ${error}.`));
      return;
    }
    // `explore` has the error in its report.
    if (!this.#host.activity?.observer) {
      console.warn(`kafka-shore: the service '${this.#name}' restarts, because it threw: ${message}`);
    }
    process.crash(`its start threw: ${message}`);
  }

  #crash(process: ServiceProcess, cause: string | undefined): void {
    if (process.hasEnded) return;
    const interrupted = process.end();
    this.#host.activity?.observer?.crashed(process, interrupted, cause);
    this.#interruptCalls(new ServiceCrashedError(this.#name));
    // The process can still be in the middle of a statement. What it does up to its next call happens before the
    // release, or it could take a lock that nobody frees.
    void this.#host.startTimer(0).done.then(() => process.release());
    const pause = runAs(TEST, () => this.#host.sleep(RESTART_DELAY_MILLIS, 'work'));
    const restart = (): void => {
      if (!this.#stopReason) this.#startProcess();
    };
    pause.then(restart, () => this.end());
  }

  #endAndRejectCalls(error: Error): void {
    this.end(error);
    this.#interruptCalls(error);
    this.#ready.reject(error);
  }

  #stoppedError(): Error {
    return new ClosedError(`The service '${this.#name}' is stopped.`);
  }

  #interruptCalls(error: Error): void {
    if (this.#isReady) {
      this.#ready = Promise.withResolvers();
      // Avoids an unhandled rejection if no call awaits this promise.
      this.#ready.promise.catch(() => undefined);
    }
    this.#isReady = false;
    for (const reject of this.#calls) reject(error);
    this.#calls.clear();
  }

  async #call<Result>(use: (value: T) => Result | Promise<Result>): Promise<Result> {
    check('the argument of call', use, FUNCTION);
    if (this.#stopReason) throw this.#stopReason;
    const { process, value } = await this.#ready.promise;
    if (process.hasEnded) return this.#call(use);
    return new Promise((resolve, reject) => {
      this.#calls.add(reject);
      const result = runAs({ process }, async () => use(value));
      void result.then(resolve, reject).then(() => this.#calls.delete(reject));
    });
  }
}

/** One start of a service, until it crashes. It owns the clients that it has created. */
export class ServiceProcess {
  readonly name: string;
  /** Does nothing if the process has ended already. `cause` completes "it crashed, because". */
  readonly crash: (cause?: string) => void;
  readonly groups: Set<string>;
  readonly sessions = new Set<Session>();
  readonly consumers = new Set<RunningConsumer>();
  pendingSends = 0;
  hasEnded = false;
  readonly ended = Promise.withResolvers<void>();
  readonly #host: ClusterHost;
  readonly #controller = new AbortController();

  constructor(host: ClusterHost, name: string, groups: Set<string>, crash: (cause?: string) => void) {
    this.#host = host;
    this.name = name;
    this.groups = groups;
    this.crash = crash;
  }

  context(): ServiceContext {
    return {
      kafka: (config = {}) => {
        check('the config', config, OBJECT);
        return runAs({ process: this }, () => kafkaOf({ clientId: this.name, ...config }, this.#host));
      },
      sleep: async (millis) => this.#host.sleep(check('the time', millis, MILLIS), 'work', this),
      signal: this.#controller.signal,
      // As a callback of `catch`, this gets an error instead of a cause.
      crash: (cause) => this.crash(typeof cause === 'string' ? cause : 'it called crash()'),
    };
  }

  /** Kills the consumers and aborts the clients of this process. Returns the interrupted handlers. */
  end(): Handler[] {
    if (this.hasEnded) return [];
    this.hasEnded = true;
    this.ended.resolve();
    return runAs(TEST, () => {
      const interrupted = [...this.consumers].flatMap((consumer) => consumer.kill({ restarts: false }));
      for (const session of this.sessions) session.abort();
      this.#host.activity?.forgetStopped();
      return interrupted;
    });
  }

  /** Aborts the signal. Its listeners run as the test, so the work that they start outlives this process. */
  release(): void {
    runAs(TEST, () => this.#controller.abort(new ServiceCrashedError(this.name)));
  }
}
