// The learner's program, in either language.

import { currentCaller } from '#npm/caller.js';
import type { ServiceContext } from '#npm/entry/api.js';
import type { ClusterHost } from '#npm/host.js';
import type { Python } from '../python/python.js';
import type { PythonException } from '../python/types.js';
import { compile, programLineOf } from '../sandbox/compile.js';
import { formatValues } from '../sandbox/format.js';
import { createEnvironment } from './process.js';
import type { OutsideSystem } from './system.js';
import type { SourceFile } from './types.js';

const MAX_SUMMARY_LENGTH = 300;

/** Starts the program once. Rejects if an exception ends it. */
export type LearnerProgram = (start: ProgramStart) => Promise<unknown>;

export interface ProgramStart {
  readonly service: ServiceContext;
  readonly host: ClusterHost;
  readonly system: OutsideSystem;
  /** The files through which Python calls the system. */
  readonly modules: readonly SourceFile[];
  print(text: string): void;
  /** For an error that does not end the program. */
  printError(error: unknown): void;
}

/** Throws on a syntax error. */
export function inJavaScript([, source]: SourceFile): LearnerProgram {
  const program = compile(source);
  return ({ service, host, system, print, printError }) => {
    const { imports, globals } = createEnvironment(service, { now: () => host.wall, print, printError });
    return program({ ...imports, ...system.programImports(service.sleep) }, globals);
  };
}

/** Throws on a syntax error. */
export function inPython(python: Python, file: SourceFile): LearnerProgram {
  const syntaxError = python.check(...file);
  if (syntaxError) throw new PythonError(syntaxError);
  return async ({ service, host, system, modules, print }) => {
    const surroundings = { host, process: currentCaller().process, system: system.calls, print };
    const { status, exception } = await python.run({ file, arguments: [], modules }, surroundings);
    if (exception) throw new PythonError(exception);
    if (status !== 0) service.crash(`it exited with the status ${status}`);
  };
}

export class PythonError extends Error {
  readonly exception: PythonException;

  constructor(exception: PythonException) {
    super(shorten(exception.summary));
    this.exception = exception;
  }
}

/** The type and the message of an error, its line in the program, and its text for the program's output. */
export function describeError(error: unknown): { summary: string; line: number | undefined; output: string } {
  if (error instanceof PythonError) {
    const { line, traceback } = error.exception;
    return { summary: error.message, line: line ?? undefined, output: traceback };
  }
  const text = formatValues([error]);
  const line = error instanceof Error ? programLineOf(error) : undefined;
  return { summary: shorten(text), line, output: line ? `${text} (line ${line})` : text };
}

function shorten(text: string): string {
  return text.length > MAX_SUMMARY_LENGTH ? `${text.slice(0, MAX_SUMMARY_LENGTH)}…` : text;
}
