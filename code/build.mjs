// Builds the Code tab: node build.mjs DIRECTORY. The npm package in ../js must be built.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const here = fileURLToPath(new URL('.', import.meta.url));
const outdir = resolve(process.argv[2]);
const read = (path) => readFileSync(join(here, path), 'utf8');
const bundle = (entry, options) =>
  build({ entryPoints: [join(here, 'src', entry)], outdir, bundle: true, minify: true, target: 'es2022', logLevel: 'warning', ...options });

execFileSync(process.execPath, [join(here, 'node_modules/typescript/bin/tsc'), '--project', here], { stdio: 'inherit' });

const samples = Object.fromEntries(readdirSync(join(here, 'samples')).map((name) => [name, read(`samples/${name}`)]));
await bundle('tab.ts', { format: 'esm', define: { SAMPLE_SOURCES: JSON.stringify(samples) } });
// Programs print the names of classes. The wasm comes as bytes, so the runtime needs no address.
await bundle('sandbox/runtime.ts', { keepNames: true, define: { 'import.meta.url': 'undefined' } });
cpSync(join(here, '../js/dist/kafka-shore.wasm'), join(outdir, 'kafka-shore.wasm'));

// The script of the frame is inline, so that its policy allows no address at all. Workers inherit that policy.
const script = (await bundle('sandbox/frame.ts', { write: false })).outputFiles[0].text;
const hash = createHash('sha256').update(script).digest('base64');
writeFileSync(join(outdir, 'sandbox.html'), read('src/sandbox/frame.html').replace('{hash}', hash).replace('{script}', () => script));
