import type { SourceFile } from '../challenge/types.js';

/** The files that the page downloads for Python. */
export interface PythonFiles {
  /** The bundle of `interpreter.ts`. */
  readonly script: ArrayBuffer;
  readonly wasm: ArrayBuffer;
  readonly stdlib: ArrayBuffer;
}

/** The functions of `editor/python/_shore/main.py`. */
export interface Interpreter {
  /** Returns the syntax error of a file, if it has one. */
  check(name: string, source: string): PythonException | undefined;
  /** Runs a program to its end. It replaces the previous one, which must have ended or crashed. */
  run(host: object, start: PythonStart): Promise<PythonEnd>;
  /** Runs the thread that the program has started last. */
  runThread(): Promise<void>;
}

export interface PythonStart {
  readonly file: SourceFile;
  readonly arguments: readonly string[];
  /** Further files that the program can import. */
  readonly modules: readonly SourceFile[];
}

export interface PythonEnd {
  /** The exit status. */
  readonly status: number;
  readonly exception: PythonException | null;
}

export interface PythonException {
  /** The type and the message. */
  readonly summary: string;
  readonly traceback: string;
  /** The innermost line of the program's file. */
  readonly line: number | null;
  /** Whether its class is one of confluent-kafka or kafka-python. */
  readonly isFromKafka: boolean;
}

export const isPython = (fileName: string): boolean => fileName.endsWith('.py');
