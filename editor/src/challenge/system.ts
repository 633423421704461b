// The outside system of a challenge, such as a bank. It is an ordinary module whose state survives the program's crashes.

import { compile, type Exports } from '../sandbox/compile.js';
import type { SourceFile } from './types.js';

/** The time of a call's request, and again of its response. The program can crash during either. */
const LATENCY_MILLIS = 10;

export interface OutsideSystem {
  /** The imports of the test, which sees all exports and calls them without latency. */
  readonly testImports: Record<string, Exports>;
  /** The imports of the program: only the export that is named like the file, with asynchronous methods. */
  programImports(sleep: Sleep): Record<string, Exports>;
  /** The asynchronous methods that the program can call. */
  calls(sleep: Sleep): SystemCalls;
}

export type SystemCalls = Record<string, (...values: unknown[]) => Promise<unknown>>;
type Sleep = (millis: number) => Promise<unknown>;
type Method = (...values: unknown[]) => unknown;

/** `addRow` receives what the system shows on the stage. */
export async function startSystem(
  [file, source]: SourceFile,
  addRow: (kind: 'row' | 'problem', text: string) => void,
): Promise<OutsideSystem> {
  const name = stemOf(file);
  const stage = {
    show: (text: unknown) => addRow('row', String(text)),
    showProblem: (text: unknown) => addRow('problem', String(text)),
  };
  const exports = await compile(source, file)({ stage });
  const api = exports[name] as Record<string, Method> | undefined;
  if (!api) throw new Error(`${file} must export an object with the name ${name}`);

  const calls = (sleep: Sleep) => {
    const callRemotely = async (method: Method, values: unknown[]) => {
      const request = throughJson(values);
      await sleep(LATENCY_MILLIS);
      try {
        return throughJson(method.apply(api, request));
      } finally {
        await sleep(LATENCY_MILLIS);
      }
    };
    const remote: SystemCalls = {};
    for (const [key, method] of Object.entries(api)) remote[key] = (...values) => callRemotely(method, values);
    return remote;
  };
  const programImports = (sleep: Sleep) => ({ [`./${name}`]: { [name]: calls(sleep) } });
  return { testImports: { [`./${name}`]: exports }, programImports, calls };
}

export function stemOf(file: string): string {
  return file.replace(/\.ts$/, '');
}

/** The two sides share no objects, as with a real network. */
function throughJson<T>(value: T): T {
  return JSON.parse(JSON.stringify({ value })).value;
}
