// Runs Python programs in the worker of a sandbox. editor/README.md explains how they block.
import { decoder } from '#npm/bytes.js';
import { ProgramHost, type Surroundings } from './program-host.js';
import type { startInterpreter } from './interpreter.js';
import type { Interpreter, PythonEnd, PythonException, PythonFiles, PythonStart } from './types.js';

/**
 * The cluster's time stands still while a program computes. So each reading of the clock costs this much, or a loop
 * that waits for a time would never end.
 */
const CLOCK_READING_MILLIS = 0.02;

export class Python {
  #interpreter!: Interpreter;
  #clusterTime = Date.now;
  #lastReading = 0;

  static async start(files: PythonFiles): Promise<Python> {
    const python = new Python();
    // The build makes the bundle read all clocks from `programClock`, and puts its exports into `bundle`.
    const load = new Function('programClock', `${decoder.decode(files.script)}\nreturn bundle;`);
    const bundle: { startInterpreter: typeof startInterpreter } = load(() => python.#readClock());
    python.#interpreter = await bundle.startInterpreter(files);
    return python;
  }

  /** Returns the syntax error of a file, if it has one. */
  check(name: string, source: string): PythonException | undefined {
    return this.#interpreter.check(name, source);
  }

  /**
   * Never settles if the program crashes. At the end of a service, its clients drop their connections. The clients of
   * any other program stay open, so that the cluster can make its consumers leave their groups.
   */
  async run(start: PythonStart, surroundings: Surroundings): Promise<PythonEnd> {
    this.#clusterTime = () => surroundings.host.wall;
    this.#lastReading = 0;
    const host = new ProgramHost(surroundings, () => this.#interpreter.runThread());
    try {
      return await this.#interpreter.run(host, start);
    } finally {
      if (surroundings.process) host.exit();
    }
  }

  #readClock(): number {
    this.#lastReading = Math.max(this.#clusterTime(), this.#lastReading + CLOCK_READING_MILLIS);
    return this.#lastReading;
  }
}
