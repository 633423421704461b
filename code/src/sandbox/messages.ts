// The messages between the page and a sandbox. Ticks and their replies are binary: see crates/sim/src/remote.

/**
 * The first message to the frame, and from there to its worker. The frame also gets ports to the page and to the
 * cluster.
 */
export interface Start {
  readonly runtime: ArrayBuffer;
  readonly wasm: ArrayBuffer;
  readonly source: string;
}

export const OUTPUTS = ['info', 'warn', 'error', 'note'] as const;
export const ENDS = ['finished', 'failed', 'stopped'] as const;

/** An entry of a program's output. An entry whose kind is in `ENDS` ends the output. */
export interface Entry {
  readonly kind: (typeof OUTPUTS)[number] | (typeof ENDS)[number];
  readonly text: string;
  /** The line of the program that has caused an error. */
  readonly line?: number | undefined;
}

export const isEnd = ({ kind }: Entry): boolean => ENDS.some((end) => end === kind);

export const MAX_TEXT_LENGTH = 5_000;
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
