// The part of the tests that runs in Chromium, as the page's editor does. `runtime.mjs` bundles and calls it.
import { browser } from '#npm/browser.js';
import { currentCaller } from '#npm/caller.js';
import type { KafkaShore } from '#npm/entry/api.js';
import { exploreEach, type RunContext } from '#npm/explore/explore.js';
import { providePlatform, provideWasm } from '#npm/platform.js';
import { inJavaScript, inPython } from '../src/challenge/program.js';
import type { ProgramChallenge, RunReport, SourceFile } from '../src/challenge/types.js';
import { Python } from '../src/python/python.js';
import { isPython } from '../src/python/types.js';
// @ts-expect-error: Node runs this module too, so it is in JavaScript.
import { CLUSTER_CONFIG, observe } from './observe.mjs';
import { searchRuns, type Search } from './search-runs.js';

const load = async (path: string) => (await fetch(path)).arrayBuffer();
let python: Python;

export async function start(): Promise<void> {
  providePlatform(browser);
  provideWasm(() => load('core.wasm'));
  const files = ['python/interpreter.js', 'python/pyodide.wasm', 'python/stdlib.zip'];
  const [script, wasm, stdlib] = await Promise.all(files.map(load));
  python = await Python.start({ script: script!, wasm: wasm!, stdlib: stdlib! });
}

export function findFailedRuns(challenge: ProgramChallenge, file: SourceFile, search: Search): Promise<RunReport[]> {
  return searchRuns(challenge, isPython(file[0]) ? inPython(python, file) : inJavaScript(file), search);
}

/** Runs a case of `adapters.mjs` on the adapters. */
export async function observeAdapter(testCase: { source: string }): Promise<unknown> {
  let observed: unknown;
  const test = async (shore: KafkaShore, { host }: RunContext) => {
    const startProgram = (print: (line: string, isError: boolean) => void) => {
      const start = { file: ['program.py', testCase.source] as const, arguments: [], modules: [] };
      const ended = new Promise((resolve) => {
        void shore.service('program', async () => {
          const { status, exception } = await python.run(start, { host, process: currentCaller().process, print });
          if (exception) print(exception.traceback, true);
          resolve(status);
        });
      });
      return { ended, kill: () => host.services.get('program')?.end() };
    };
    observed = await observe(shore, testCase, startProgram);
  };
  await exploreEach({ brokers: 1, faults: [], config: CLUSTER_CONFIG }, [1], test, ({ error }) => {
    if (error) throw error;
  });
  return observed;
}
