// `explore` runs a test many times, each time with other faults.
//
// Each run gets a *sealed* cluster (`crates/fault-search/src/sealed.rs`). It simulates its disks and records the clients'
// requests, so the page can replay the run. `crates/fault-search/src/search.rs` draws the faults, and shrinks a failure.
//
// The `Injector` counts the program's sends, handlers and calls. Each fault begins at one of them, its *trigger*.
// A fault has *fired* if it has had an effect, and only then does the report mention it.
import { FUNCTION, MILLIS, NAME, OBJECT, check, checkName, checkOptions, integer } from '../arguments.js';
import { isSameBytes } from '../bytes.js';
import {
  CoreFailedError,
  InvalidOptionError,
  KafkaShoreError,
  UnsupportedError,
  WaitTimeoutError,
  messageOf,
} from '../errors.js';
import type { ClusterHost } from '../host.js';
import { consoleLog } from '../kafka/logger.js';
import { currentPlatform } from '../platform.js';
import { KafkaShore } from '../shore.js';
import type { CreateOptions } from '../types.js';
import { plural } from '../text.js';
import { Shrinker } from '../wasm/kafka_shore.js';
import { FAILOVER_CONFIG, KINDS, formatFault, formatRun, parseRun, planFaults } from './faults.js';
import type { FaultKind, PlannedFault } from './faults.js';
import { Injector } from './injector.js';
import { formatLine, type Line } from './run-log.js';
import { RunTimeoutError, Watchdog } from './watchdog.js';

export interface ExploreOptions extends Pick<CreateOptions, 'config' | 'security' | 'wasm'> {
  /** By default 100. The first run has no faults. */
  readonly runs?: number;
  /** From 1 to 16, by default 3. */
  readonly brokers?: number;
  /** By default all kinds. */
  readonly faults?: readonly FaultKind[];
  /** The seed of the first run, by default 1. The next runs have the next seeds. */
  readonly seed?: number;
  /**
   * Replays one run, with client logging on. Take the value from `ExploreError.replay`.
   * Each of its faults must fire.
   */
  readonly replay?: string;
  /**
   * A run fails after this many real milliseconds, by default 10000. Only a tenth of the time spent in the simulator
   * counts.
   */
  readonly timeout?: number;
  /** A run also fails this long after its start or its last fault, on the cluster's clock. By default 600000. */
  readonly simulatedTimeout?: number;
  /** Where the file of a failed run is written. By default in the directory for temporary files. */
  readonly directory?: string;
}

export interface ExploreResult {
  readonly runs: number;
  /** The number of faults that have fired in all runs. */
  readonly faults: number;
  /** The faults that this test cannot trigger, each with the reason. A warning names each of them once. */
  readonly skipped: readonly string[];
}

/** A run of `explore` has failed. `cause` is the error of the test. */
export class ExploreError extends KafkaShoreError {
  /** The value of the option `replay` that repeats the run. */
  declare readonly replay: string;
  /** The number of faults that the failure needs. */
  declare readonly faults: number;
  /** The file that opens the run on the page, if it could be written. `recording` always has the file's bytes. */
  declare readonly file: string | undefined;
  declare readonly recording: Uint8Array;
  /** The message without the instructions for opening the file. */
  declare readonly summary: string;

  constructor(
    message: string,
    cause: unknown,
    { recording, summary, ...details }: Pick<ExploreError, 'replay' | 'faults' | 'file' | 'recording' | 'summary'>,
  ) {
    super('RUN_FAILED', message, { cause });
    Object.assign(this, details);
    // Test runners would print enumerable properties in full.
    Object.defineProperties(this, { recording: { value: recording }, summary: { value: summary } });
  }
}

type Test = (shore: KafkaShore) => unknown;

interface Run {
  readonly seed: number;
  readonly faults: readonly PlannedFault[];
}

interface Outcome {
  readonly error: unknown;
  /** Introduces the error in the report. */
  readonly heading: string;
}

/** @internal */
export interface RunRecord {
  readonly log: Line[];
  readonly recording: Uint8Array;
}

interface Failure extends Run, Outcome, RunRecord {
  readonly fired: readonly PlannedFault[];
}

/** @internal */
export interface RunContext {
  readonly seed: number;
  readonly host: ClusterHost;
  /** The cluster's time until which the faults so far can still affect a correct program. */
  faultsEndAt(): number;
}

/** @internal */
export interface FinishedRun extends RunRecord {
  readonly seed: number;
  /** Set if the test has thrown or has not finished. */
  readonly error: unknown;
}

type TestWithContext = (shore: KafkaShore, context: RunContext) => unknown;

interface RunResult {
  readonly injector: Injector;
  readonly fired: PlannedFault[];
  readonly record?: RunRecord;
  readonly failure?: Failure | undefined;
}

const CLUSTER_CONFIG = {
  ...FAILOVER_CONFIG,
  'offsets.topic.num.partitions': 3,
  'transaction.state.log.num.partitions': 3,
};
/** The maximum number of repetitions of a failed run that is not deterministic. */
const REPETITIONS = 10;
/** Large enough for `Date.now()`, and small enough for the 15 digits in the option `replay`. */
const MAX_SEED = 10 ** 14;
/** After this time no further repetition begins, so that the report comes before a test runner gives up. */
const REPETITION_MILLIS = 3_000;
/** After this time no further run begins that removes faults. */
const SHRINK_MILLIS = 20_000;
const NOT_MINIMAL = `The failure may not need all of these faults: explore() stops removing them after ${SHRINK_MILLIS} ms.`;
/** If a report takes longer than this, a warning prints the `replay` value of the failed run. */
const SLOW_REPORT_MILLIS = 10_000;

/** The skipped faults that a warning has named. */
const warned = new Set<string>();

/** Searches run one at a time, because `new Kafka` uses the newest cluster of the process. */
let queue: Promise<unknown> = Promise.resolve();

/**
 * Runs a test on many new clusters, each with different faults. If a run fails, removes faults until the failure
 * needs each of the rest, and throws an `ExploreError` that describes them. It also tries each fault alone.
 */
export function explore(test: Test): Promise<ExploreResult>;
export function explore(options: ExploreOptions, test: Test): Promise<ExploreResult>;
export async function explore(first: ExploreOptions | Test, second?: Test): Promise<ExploreResult> {
  const hasOnlyTest = typeof first === 'function' && second === undefined;
  const options = hasOnlyTest ? {} : (first as ExploreOptions);
  const test = hasOnlyTest ? (first as Test) : second!;
  check('the test', test, FUNCTION);
  const search = new Search(options, (shore) => test(shore));
  const result = queue.then(() => search.run());
  queue = result.catch(() => undefined);
  return result;
}

/**
 * Runs the test once per seed. It reports each run, and neither stops at a failure nor shrinks it.
 *
 * @internal
 */
export function exploreEach(
  options: ExploreOptions,
  seeds: readonly number[],
  test: TestWithContext,
  report: (run: FinishedRun) => void,
): Promise<void> {
  return new Search(options, test).runEach(seeds, report);
}

class Search {
  readonly #options: ExploreOptions;
  readonly #test: TestWithContext;
  /** Returns whether an unhandled rejection belongs to the latest run. */
  #claimRejection = (_error: unknown): boolean => false;

  constructor(options: ExploreOptions, test: TestWithContext) {
    this.#options = checkOptions(options, {
      runs: integer(1),
      brokers: integer(1, 16),
      faults: { expected: 'an array of names', isValid: Array.isArray },
      seed: integer(0, MAX_SEED),
      replay: NAME,
      timeout: MILLIS,
      simulatedTimeout: MILLIS,
      directory: NAME,
      config: OBJECT,
      security: OBJECT,
      wasm: OBJECT,
    });
    for (const kind of options.faults ?? []) checkName('fault', kind, Object.keys(KINDS));
    this.#test = test;
  }

  run(): Promise<ExploreResult> {
    const { replay } = this.#options;
    return this.#withGlobalHooks(() => (replay === undefined ? this.#search() : this.#replay(parseRun(replay))));
  }

  runEach(seeds: readonly number[], report: (run: FinishedRun) => void): Promise<void> {
    return this.#withGlobalHooks(async () => {
      const first = await this.#runOnce({ seed: 1, faults: [] }, { keepsRecord: true });
      for (const seed of seeds) {
        const faults = planFaults(seed, this.#kinds(), first.injector.counts);
        const { record, failure } = seed === 1 ? first : await this.#runOnce({ seed, faults }, { keepsRecord: true });
        report({ seed, error: failure?.error, ...record! });
      }
    });
  }

  #kinds(): FaultKind[] {
    return [...new Set(this.#options.faults ?? (Object.keys(KINDS) as FaultKind[]))];
  }

  async #withGlobalHooks<T>(work: () => Promise<T>): Promise<T> {
    consoleLog.isMuted = this.#options.replay === undefined;
    const release = currentPlatform().catchRejections((error) => this.#claimRejection(error));
    try {
      return await work();
    } finally {
      release();
      consoleLog.isMuted = false;
    }
  }

  async #search(): Promise<ExploreResult> {
    const { runs = 100, seed: firstSeed = 1 } = this.#options;
    const kinds = this.#kinds();
    // The first run has no faults. It counts the triggers for the later runs.
    let first: Injector | undefined;
    let faults = 0;
    for (let index = 0; index < runs; index += 1) {
      const seed = firstSeed + index;
      const planned = first ? planFaults(seed, kinds, first.counts) : [];
      const result = await this.#runOnce({ seed, faults: planned });
      if (result.failure) throw await this.#investigate(`Run ${index + 1} of ${runs} has failed`, result.failure);
      first ??= result.injector;
      faults += result.fired.length;
      if (first.progress === 0) {
        const problem = "the test has neither sent nor handled a record with this package's clients";
        throw new InvalidOptionError(`${problem}, so no fault can reach it. Does it await its work?`);
      }
    }
    const skipped = first!.describeSkipped(kinds);
    const news = skipped.filter((line) => !warned.has(line));
    for (const line of news) warned.add(line);
    if (news.length > 0) console.warn(['kafka-shore: explore() has skipped', ...news].join('\n  - '));
    return { runs, faults, skipped };
  }

  async #investigate(title: string, found: Failure): Promise<ExploreError> {
    // The test runner may give up before the report is ready.
    const replay = formatRun(found.seed, found.faults);
    const warning = `kafka-shore: ${title}. explore() is still removing faults from replay: '${replay}'`;
    const timer = setTimeout(() => console.warn(warning), SLOW_REPORT_MILLIS);
    try {
      const deadline = performance.now() + SHRINK_MILLIS;
      const hasTime = () => performance.now() < deadline;
      const failure = await this.#shrink(found, hasTime);
      if (!hasTime()) return this.#report(title, failure, NOT_MINIMAL);
      return this.#report(title, failure, await this.#describeRepeatability(failure));
    } finally {
      clearTimeout(timer);
    }
  }

  async #replay(run: Run): Promise<ExploreResult> {
    const { failure, fired } = await this.#runOnce(run);
    if (failure) throw this.#report('The replayed run has failed', failure, '');
    const unfired = run.faults.filter((fault) => !fired.includes(fault)).map(formatFault);
    if (unfired.length > 0) {
      const problem = `the replay proves nothing, because these faults never fired: ${unfired.join(', ')}`;
      throw new InvalidOptionError(`${problem}. If the test has changed, remove the option replay and search again.`);
    }
    return { runs: 1, faults: fired.length, skipped: [] };
  }

  async #shrink(failure: Failure, hasTime: () => boolean): Promise<Failure> {
    const { seed, faults } = failure;
    const shrinker = new Shrinker(faults.length);
    for (let indexes = shrinker.candidate(); indexes && hasTime(); indexes = shrinker.candidate()) {
      const kept = Array.from(indexes, (index) => faults[index]!);
      const { failure: smaller } = await this.#runOnce({ seed, faults: kept });
      shrinker.report(smaller !== undefined);
      failure = smaller ?? failure;
    }
    shrinker.free();
    if (failure.faults.length <= 1) return failure;
    // One fault can hide the effect of another, so removing them one by one can miss a fault that is enough by itself.
    for (const fault of faults) {
      if (!hasTime()) break;
      const { failure: single } = await this.#runOnce({ seed, faults: [fault] });
      if (single) return single;
    }
    return failure;
  }

  /** Empty if the run repeats exactly. */
  async #describeRepeatability(failure: Failure): Promise<string> {
    // Each repetition would take as long again.
    if (failure.error instanceof RunTimeoutError) return '';
    const repeat = async () => (await this.#runOnce(failure)).failure;
    const deadline = performance.now() + REPETITION_MILLIS;
    const repeats = [await repeat()];
    if (performance.now() < deadline) repeats.push(await repeat());
    if (repeats.every((other) => other && isSameFailure(failure, other))) return '';
    while (repeats.length < REPETITIONS && performance.now() < deadline) repeats.push(await repeat());
    const count = `This run failed in ${repeats.filter(Boolean).length} of ${plural(repeats.length, 'repetition')}.`;
    return `The test is not deterministic: it may use real timers, a database, Date or Math.random. ${count}`;
  }

  #report(title: string, failure: Failure, caveat: string): ExploreError {
    const { seed, faults, fired, error, heading, log, recording } = failure;
    const replay = formatRun(seed, faults);
    const { file, problem } = this.#save(failure);
    const faultCount = fired.length > 0 ? `with ${plural(fired.length, 'fault')}` : 'without any fault from explore';
    const lines = [
      `${title}, ${faultCount}:`,
      ...log.map(formatLine),
      `${heading}: ${messageOf(error).trim()}`,
      caveat,
      `To repeat it, add this option: replay: '${replay}'`,
    ];
    const command = `npx kafka-shore open ${file === undefined ? 'FILE' : quoteForShell(file)}`;
    const remark = file === undefined ? ', where FILE has the bytes of error.recording' : '';
    const instructions = [`To rewind and inspect it, run: ${command}${remark}`, problem];
    const summary = lines.filter(Boolean).join('\n');
    const message = [summary, ...instructions].filter(Boolean).join('\n');
    return new ExploreError(message, error, { replay, faults: fired.length, file, recording, summary });
  }

  /** Writes the recording to a file. Returns a write error as `problem`, so that it does not hide the test failure. */
  #save({ seed, recording }: Failure): { file?: string; problem?: string } {
    const checksum = recording.reduce((sum, byte) => (Math.imul(sum, 31) + byte) >>> 0, 0).toString(16);
    const name = `seed-${seed}-${checksum}.shore-run`;
    try {
      return { file: currentPlatform().saveFile?.(this.#options.directory, name, recording) };
    } catch (error) {
      return { problem: `The file could not be written (${messageOf(error)}). Change the option directory.` };
    }
  }

  async #runOnce({ seed, faults }: Run, { keepsRecord = false } = {}): Promise<RunResult> {
    const { brokers = 3, config, security, wasm } = this.#options;
    const configs = { ...CLUSTER_CONFIG, 'min.insync.replicas': brokers >= 3 ? 2 : 1, ...config };
    const { shore, host, discard } = await KafkaShore.seal({ brokers, seed, config: configs, security, wasm });
    const activity = host.activity!;
    const injector = new Injector(host, faults);
    activity.observer = injector;
    try {
      const faultsEndAt = () => Math.max(activity.faultsEndAt, injector.outageEnd);
      const outcome = await this.#runTest(shore, { seed, host, faultsEndAt }, injector);
      activity.freeze();
      activity.observer = undefined;
      // Unhandled rejections are reported only in the next task. Those of this run must not outlive it.
      await new Promise<void>((resolve) => currentPlatform().soon(resolve));
      if (outcome?.error instanceof CoreFailedError || outcome?.error instanceof UnsupportedError) throw outcome.error;
      const refusal = host.use((cluster) => cluster.programError());
      if (refusal) throw new UnsupportedError(`explore() cannot record this test: ${refusal}`);
      if (!outcome && !keepsRecord) return { injector, fired: injector.fired };
      // Finish the failover, so that the log shows any lost records.
      if (injector.outageEnd > host.wall) await host.fastForward(injector.outageEnd - host.wall);
      const { fired, log } = injector;
      const record = { recording: host.use((cluster) => cluster.recording()), log: log.lines() };
      return { injector, fired, record, failure: outcome && { seed, faults, fired, ...outcome, ...record } };
    } finally {
      discard();
    }
  }

  /** Returns nothing if the test has passed. */
  async #runTest(shore: KafkaShore, context: RunContext, injector: Injector): Promise<Outcome | undefined> {
    const outcome = Promise.withResolvers<Outcome | undefined>();
    const endWith = (heading: string) => (error: unknown) => outcome.resolve({ heading, error });
    const { timeout = 10_000, simulatedTimeout = 600_000 } = this.#options;
    const watchdog = new Watchdog(injector, { timeout, simulatedTimeout });
    watchdog.expired.catch(endWith('Then the run was stopped'));
    shore.on('error', endWith('Then the cluster failed'));
    // An unhandled rejection ends a real process. Here it would end the test runner, without a report.
    this.#claimRejection = (error) => {
      const caller = injector.findCaller(error);
      if (caller?.process) caller.process.crash(`nothing handled the error of a call: ${messageOf(error)}`);
      else if (caller) endWith('Then a call failed, and nothing handled its error')(error);
      return caller !== undefined;
    };
    const runTest = async () => this.#test(shore, context);
    runTest().then(() => outcome.resolve(undefined), endWith('Then the test threw'));
    return outcome.promise.finally(() => watchdog.stop());
  }
}

function isSameFailure(one: Failure, other: Failure): boolean {
  // A timeout ends in real time, so even equal runs have recordings of different lengths then.
  if (hasTimedOut(one) && hasTimedOut(other)) return true;
  return isSameBytes(one.recording, other.recording);
}

function hasTimedOut({ error }: Failure): boolean {
  return error instanceof WaitTimeoutError;
}

function quoteForShell(path: string): string {
  return /^[\w./:\\-]+$/.test(path) ? path : `"${path}"`;
}
