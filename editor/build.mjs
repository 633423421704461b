// Bundles the editor. Trunk's hook calls this (scripts/post-build.mjs).
import { createHash } from 'node:crypto';
import { copyFileSync, existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { installPackages } from '../scripts/install-packages.mjs';

const here = fileURLToPath(new URL('.', import.meta.url));
const read = (path) => readFileSync(join(here, path), 'utf8');
const PYODIDE = join(here, 'node_modules/pyodide');

/** The npm packages of this folder also build the rest of the page. */
export function importTool(name) {
  installPackages(here);
  return import(name);
}

/** Writes the editor into `editor/` below `assets`, where Trunk has put the core and its bindings. */
export async function buildEditor(assets) {
  const outdir = join(assets, 'editor');
  const { build } = await importTool('esbuild');
  const bundle = (entry, options) =>
    build({
      entryPoints: [join(here, 'src', entry)],
      outdir,
      bundle: true,
      minify: true,
      target: 'es2024',
      logLevel: 'warning',
      ...options,
    });

  const samples = Object.fromEntries(readdirSync(join(here, 'samples')).map((name) => [name, read(`samples/${name}`)]));
  await bundle('pane.ts', { format: 'esm', define: { SAMPLE_SOURCES: JSON.stringify(samples) } });

  // packages/npm/src imports the bindings from packages/npm/src/wasm, which exists only after a build of the npm package.
  const bindings = join(assets, 'worker.js');
  const useTrunkBindings = {
    name: 'use-trunk-bindings',
    setup: (plugin) => plugin.onResolve({ filter: /\/wasm\/kafka_shore\.js$/ }, () => ({ path: bindings })),
  };
  const node = join(here, 'src/sandbox/registry/node.ts');
  // The full avsc also needs streams and zlib, for container files and RPC.
  const alias = { fs: node, util: node, avsc: join(here, 'node_modules/avsc/etc/browser/avsc-types.js') };
  // Programs print class names. The runtime receives the wasm as bytes, so it needs no URL.
  for (const runtime of ['sandbox/runtime.ts', 'sandbox/test-runtime.ts']) {
    await bundle(runtime, {
      alias,
      keepNames: true,
      define: { 'import.meta.url': 'undefined' },
      plugins: [useTrunkBindings],
    });
  }

  // The frame's script is inline, so that its policy allows no URL at all. Workers inherit that policy.
  const script = (await bundle('sandbox/frame.ts', { write: false })).outputFiles[0].text;
  const hash = createHash('sha256').update(script).digest('base64');
  writeFileSync(
    join(outdir, 'sandbox.html'),
    read('src/sandbox/frame.html')
      .replace('{hash}', hash)
      .replace('{script}', () => script),
  );
}

/** Writes the files that www/python.js downloads into `python/` below `assets`. */
export async function buildPython(assets) {
  const outdir = join(assets, 'python');
  const { build } = await importTool('esbuild');
  const paths = readdirSync(join(here, 'python'), { recursive: true }).filter((path) => path.endsWith('.py'));
  const sources = Object.fromEntries(paths.sort().map((path) => [path.replaceAll('\\', '/'), read(`python/${path}`)]));
  await build({
    entryPoints: [join(here, 'src/python/interpreter.ts')],
    outdir,
    bundle: true,
    minify: true,
    // Pyodide finds some of its classes by name.
    keepNames: true,
    globalName: 'bundle',
    target: 'es2024',
    logLevel: 'error',
    // Pyodide imports these only in Node.
    external: ['node:*', 'ws'],
    define: {
      MODULE_SOURCES: JSON.stringify(sources),
      'import.meta.url': '"https://python.invalid/"',
      // All clocks of CPython end in these two calls, so they all follow the cluster.
      'Date.now': 'programClock',
      'performance.now': 'programClock',
    },
  });
  copyFileSync(join(PYODIDE, 'pyodide.asm.wasm'), join(outdir, 'pyodide.wasm'));
  copyFileSync(await precompileStdlib(), join(outdir, 'stdlib.zip'));
}

/**
 * Compiles Python's standard library to bytecode, and returns the path of the archive. Compiling takes seconds, so the
 * archive is cached. It is in Pyodide's folder, so that an upgrade of Pyodide deletes it.
 */
async function precompileStdlib() {
  const script = read('precompile.py');
  const file = join(PYODIDE, `stdlib-${createHash('sha256').update(script).digest('hex')}.zip`);
  if (existsSync(file)) return file;
  const { loadPyodide } = await importTool('pyodide');
  const pyodide = await loadPyodide({ env: { PYTHONHASHSEED: '0' } });
  // An interrupted build must not leave half a file.
  writeFileSync(`${file}.tmp`, pyodide.runPython(script).toJs());
  renameSync(`${file}.tmp`, file);
  return file;
}
