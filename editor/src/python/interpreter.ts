// Starts Pyodide, and installs the modules of editor/python. This file is bundled apart from the runtimes, because only
// users of Python download it.
import { loadPyodide, type PyodideConfig } from 'pyodide';
// @ts-expect-error: the package has no types for this file.
import createPyodideModule from 'pyodide/pyodide.asm.mjs';
import { info } from 'pyodide/pyodide-lock.json';

import type { Interpreter, PythonFiles } from './types.js';

/** The files of editor/python, by path. The build fills it in. */
declare const MODULE_SOURCES: Record<string, string>;

const MODULE_FOLDER = '/lib/adapters';

export async function startInterpreter({ wasm, stdlib }: PythonFiles): Promise<Interpreter> {
  const pyodide = await withFiles({ 'pyodide.asm.wasm': wasm, 'python_stdlib.zip': stdlib }, () =>
    loadPyodide({
      indexURL: 'https://python.invalid/',
      lockFileContents: { info, packages: {} } as PyodideConfig['lockFileContents'],
      createPyodideModule,
      jsglobals: { queueMicrotask: (callback: () => void) => queueMicrotask(callback) },
      // The order of a set must not differ between two tests of a program.
      env: { PYTHONHASHSEED: '0', PYTHONPATH: MODULE_FOLDER },
    }),
  );
  for (const [name, source] of Object.entries(MODULE_SOURCES)) {
    const path = `${MODULE_FOLDER}/${name}`;
    pyodide.FS.mkdirTree(path.slice(0, path.lastIndexOf('/')));
    pyodide.FS.writeFile(path, source);
  }
  // Python has already seen that the folder does not exist.
  pyodide.runPython('import importlib; importlib.invalidate_caches()');
  const main = pyodide.pyimport('_shore.main');
  return {
    check: (name, source) => JSON.parse(main.check(name, source)) ?? undefined,
    // Only a call through `callPromising` can block.
    run: async (host, start) => JSON.parse(await main.run.callPromising(host, JSON.stringify(start))),
    runThread: () => main.run_thread.callPromising(),
  };
}

/** Pyodide can only fetch its files, and the sandbox has no network. */
async function withFiles<T>(files: Record<string, ArrayBuffer>, load: () => Promise<T>): Promise<T> {
  const { fetch } = globalThis;
  const headers = { 'content-type': 'application/wasm' };
  globalThis.fetch = async (url) => new Response(files[String(url).split('/').at(-1)!], { headers });
  try {
    return await load();
  } finally {
    globalThis.fetch = fetch;
  }
}
