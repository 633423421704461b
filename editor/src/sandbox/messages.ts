// The messages between the page and a sandbox. Ticks and their replies are binary: see crates/engine/src/remote.

import type { ProgramChallenge, SourceFile } from '../challenge/types.js';
import type { PythonFiles } from '../python/types.js';

/**
 * The first message to the frame, and from there to its worker. The frame also gets a port to the page and, unless it
 * runs a test, one to the cluster.
 */
export interface Start extends Task {
  readonly runtime: ArrayBuffer;
  readonly wasm: ArrayBuffer;
  /** The second part of the core, if this build has split it. */
  readonly rest: ArrayBuffer | undefined;
  /** Set if the file is in Python. */
  readonly python: PythonFiles | undefined;
}

/** What a sandbox runs. */
export interface Task {
  readonly file: SourceFile;
  /** The arguments from a terminal. */
  readonly arguments?: readonly string[];
  /** A test starts clusters of its own. */
  readonly isTest: boolean;
  /** The outside system that a program on the stage can import, as in `ProgramChallenge`. */
  readonly systems?: readonly SourceFile[] | undefined;
  /** The challenge that tests `file`, and the numbers of the runs. */
  readonly challenge?: ProgramChallenge;
  readonly runs?: readonly number[];
}

/**
 * An outside system adds `row` and `problem`, and the test of a challenge adds a `report` for each run. Python needs some
 * seconds until it is `ready`.
 */
export const OUTPUTS = ['info', 'warn', 'error', 'note', 'row', 'problem', 'report', 'ready'] as const;
export const ENDS = ['finished', 'failed', 'stopped'] as const;

/** An entry of a program's output. An entry whose kind is in `ENDS` ends the output. */
export interface Entry {
  readonly kind: (typeof OUTPUTS)[number] | (typeof ENDS)[number];
  readonly text: string;
  /** The line of the program that has caused an error. */
  readonly line?: number | undefined;
  /** The JSON of a report, or the recording of a failed `explore` in URL-safe base64. */
  readonly payload?: string | undefined;
}

export const isEnd = ({ kind }: Entry): boolean => ENDS.some((end) => end === kind);

export const MAX_TEXT_LENGTH = 5_000;
/** The total length of the payloads of one sandbox. */
export const MAX_PAYLOAD_LENGTH = 50_000_000;
export const ENTRIES_PER_SECOND = 100;
export const ENTRIES_PER_TICK = 250;

/** A token bucket that holds up to ten seconds' worth of tokens. */
export class RateLimiter {
  readonly #perSecond: number;
  #tokens = Infinity;
  #lastMillis = performance.now();

  constructor(perSecond: number) {
    this.#perSecond = perSecond;
  }

  take(): boolean {
    const now = performance.now();
    const elapsedSeconds = (now - this.#lastMillis) / 1_000;
    const capacity = 10 * this.#perSecond;
    this.#tokens = Math.min(this.#tokens + elapsedSeconds * this.#perSecond, capacity);
    this.#lastMillis = now;
    if (this.#tokens < 1) return false;
    this.#tokens -= 1;
    return true;
  }
}
