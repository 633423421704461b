/** Adds up the real time between each `start` and the next `stop`. */
export class Stopwatch {
  #earlierMillis = 0;
  #runningSince: number | undefined;

  get elapsedMillis(): number {
    if (this.#runningSince === undefined) return this.#earlierMillis;
    return this.#earlierMillis + (performance.now() - this.#runningSince);
  }

  start(): void {
    this.#runningSince ??= performance.now();
  }

  stop(): void {
    this.#earlierMillis = this.elapsedMillis;
    this.#runningSince = undefined;
  }
}
