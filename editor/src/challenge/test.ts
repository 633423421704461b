// Tests the learner's program with `explore`. The program runs as a service, so a crash evaluates its file again.

import { currentCaller } from '#npm/caller.js';
import type { FaultKind, KafkaShore, ServiceContext } from '#npm/entry/api.js';
import { exploreEach, type FinishedRun, type RunContext } from '#npm/explore/explore.js';
import { currentPlatform } from '#npm/platform.js';
import type { ServiceProcess } from '#npm/service.js';
import { SEEDED_START } from '#npm/shore.js';
import { compile } from '../sandbox/compile.js';
import { formatValues } from '../sandbox/format.js';
import { PythonError, describeError, type LearnerProgram } from './program.js';
import { startSystem, stemOf, type OutsideSystem } from './system.js';
import type { ProgramChallenge, ProgramException, ProgramLine, RunReport, RunStep } from './types.js';

/** The default export of a challenge's test. It returns the violations of each guarantee. */
type Test = (shore: KafkaShore, tools: TestTools) => Promise<Record<string, string[]>>;

interface TestTools {
  readonly seed: number;
  /** Starts the program. Resolves when it is done and has recovered from all faults, or when it makes no progress. */
  runProgram(isDone: () => boolean | Promise<boolean>): Promise<void>;
}

const POLL_MILLIS = 500;
/** A program that is done keeps running for this long after the faults, in which it may repeat some work. */
const SETTLE_MILLIS = 5_000;
/** A program is stuck if it has not changed the outside system for this long after the faults: over two request timeouts. */
const STUCK_MILLIS = 70_000;
const MAX_RUN_MILLIS = 300_000;
/** The most lines of each kind in a report. */
const MAX_LINES = 300;

/** Takes the runs with these numbers. Throws if the program or the challenge cannot run at all. */
export async function testProgram(
  challenge: ProgramChallenge,
  program: LearnerProgram,
  numbers: readonly number[],
  report: (run: RunReport) => void,
): Promise<void> {
  // The test shares these with the program, which could otherwise patch them to hide its violations.
  for (const shared of [Array, Map, Set, String]) Object.freeze(shared.prototype);
  let run: Run;
  const test = (shore: KafkaShore, context: RunContext) => {
    run = new Run(challenge, program, shore, context);
    return run.execute();
  };
  const release = currentPlatform().catchRejections((error) => {
    run.crashOn(error);
    return true;
  });
  const options = { brokers: challenge.brokers, faults: challenge.faults as FaultKind[], timeout: 30_000 };
  await exploreEach(options, numbers, test, (finished) => report(run.report(finished))).finally(release);
}

class Run {
  readonly #challenge: ProgramChallenge;
  readonly #program: LearnerProgram;
  readonly #shore: KafkaShore;
  readonly #context: RunContext;
  readonly #lines: ProgramLine[] = [];
  readonly #lineCounts = { output: 0, row: 0, problem: 0 };
  #process: ServiceProcess | undefined;
  #progressAt = 0;
  #firstException: (ProgramException & { atMicros: number }) | undefined;
  #endMicros = 0;
  #violations: Record<string, string[]> = {};

  constructor(challenge: ProgramChallenge, program: LearnerProgram, shore: KafkaShore, context: RunContext) {
    this.#challenge = challenge;
    this.#program = program;
    this.#shore = shore;
    this.#context = context;
  }

  async execute(): Promise<void> {
    const system = await startSystem(this.#challenge.systems[0]!, (kind, text) => this.#addLine(kind, text));
    const test = (await compile(this.#challenge.test, 'test')(system.testImports)).default as Test;
    const tools: TestTools = { seed: this.#context.seed, runProgram: (isDone) => this.#runProgram(system, isDone) };
    this.#violations = await test(this.#shore, tools);
    this.#endMicros = this.#nowMicros();
  }

  /** As in Node, an error that nothing handles ends the process. */
  crashOn(error: unknown): void {
    this.#printError(error);
    this.#process?.crash(`nothing handled an error: ${formatValues([error])}`);
  }

  report({ seed, error, log, recording }: FinishedRun): RunReport {
    if (error !== undefined) throw error;
    const steps: RunStep[] = log.map(({ at, text }) => ({
      atMicros: at * 1_000,
      kind: 'Fault',
      text: toSentence(escapeMarkdown(text)),
    }));
    const problem = this.#lines.find(({ kind }) => kind === 'problem');
    if (problem)
      steps.push({ ...problem, kind: 'Note', text: `\`${stemOf(this.#challenge.systems[0]![0])}\`: ${problem.text}` });
    const exception = this.#firstException;
    if (exception) {
      const text = `Line ${exception.line} of the program raised ${escapeMarkdown(exception.text)}`;
      steps.push({ atMicros: exception.atMicros, kind: 'Note', text });
    }
    steps.sort((one, other) => one.atMicros - other.atMicros);

    const values = [];
    for (const check of this.#challenge.checks) {
      const violations = this.#violations?.[check];
      if (!Array.isArray(violations)) throw new Error(`the test returns no list with the name ${check}`);
      values.push(violations.length);
      if (violations.length === 0) continue;
      const others = violations.length > 1 ? ` (and ${violations.length - 1} more like this)` : '';
      const text = `The check at the end of the run fails. ${violations[0]}${others}.`;
      steps.push({ atMicros: this.#endMicros, kind: 'BrokenGuarantee', text });
    }
    return { number: seed, values, costs: [], steps, lines: this.#lines, exception, recording: [...recording] };
  }

  async #runProgram(system: OutsideSystem, isDone: () => boolean | Promise<boolean>): Promise<void> {
    const shore = this.#shore;
    const deadline = shore.now() + MAX_RUN_MILLIS;
    const realGlobals = new Set(Reflect.ownKeys(globalThis));
    const start = (service: ServiceContext) => {
      removeGlobalsExcept(realGlobals);
      return this.#startProcess(service, system);
    };
    this.#progressAt = shore.now();
    // The program may never return. If it keeps throwing, the log has its errors.
    shore.service(stemOf(this.#challenge.programs[0]![0]), start).catch(() => undefined);
    while (shore.now() < deadline) {
      await shore.sleep(POLL_MILLIS);
      if (this.#isSending()) this.#progressAt = shore.now();
      const quietMillis = () => shore.now() - Math.max(this.#progressAt, this.#context.faultsEndAt());
      if (quietMillis() >= STUCK_MILLIS) break;
      if (quietMillis() >= SETTLE_MILLIS && (await isDone())) break;
    }
    removeGlobalsExcept(realGlobals);
  }

  async #startProcess(service: ServiceContext, system: OutsideSystem): Promise<void> {
    const print = (text: string) => this.#addLine('output', text);
    if (this.#process) print('The program has crashed, and starts again');
    this.#process = currentCaller().process;
    const { host } = this.#context;
    const modules = this.#challenge.systems.slice(1);
    const printError = (error: unknown) => this.#printError(error);
    try {
      await this.#program({ service, host, system, modules, print, printError });
    } catch (error) {
      this.#printError(error);
      throw error;
    }
  }

  /** A producer with the defaults of Python's libraries retries for minutes, and outlasts a fault that way. */
  #isSending(): boolean {
    return this.#process !== undefined && !this.#process.hasEnded && this.#process.pendingSends > 0;
  }

  #printError(error: unknown): void {
    const { summary, line, output } = describeError(error);
    this.#addLine('output', output);
    // A client's error during a fault is not the program's mistake. In JavaScript, such an error has no line.
    const isCausedByFault =
      error instanceof PythonError && error.exception.isFromKafka && this.#context.faultsEndAt() > 0;
    if (line && !isCausedByFault) this.#firstException ??= { atMicros: this.#nowMicros(), text: summary, line };
  }

  #addLine(kind: ProgramLine['kind'], text: string): void {
    this.#lineCounts[kind] += 1;
    if (this.#lineCounts[kind] > MAX_LINES) return;
    if (kind === 'row') this.#progressAt = this.#shore.now();
    this.#lines.push({ atMicros: this.#nowMicros(), kind, text });
  }

  #nowMicros(): number {
    return (this.#shore.now() - SEEDED_START) * 1_000;
  }
}

/** A crash also loses what the program has stored in `globalThis`. */
function removeGlobalsExcept(kept: ReadonlySet<string | symbol>): void {
  for (const key of Reflect.ownKeys(globalThis)) {
    if (!kept.has(key)) Reflect.deleteProperty(globalThis, key);
  }
}

/** A line that begins with the name of a client keeps its case. */
function toSentence(text: string): string {
  const sentence = text.replace(/^(the|a|broker|offset) /, (word) => word[0]!.toUpperCase() + word.slice(1));
  return sentence.endsWith('.') ? sentence : `${sentence}.`;
}

/** The steps of a report are CommonMark, and can quote the message of an exception. */
function escapeMarkdown(text: string): string {
  return text.replace(/[\\`*_[<&]/g, '\\$&').replace(/\s+/g, ' ');
}
