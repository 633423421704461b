// Bundles a program that uses kafkajs for a page, where kafkajs lacks a few of Node's globals and modules.

import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { build } from 'esbuild';

const stubs = fileURLToPath(new URL('./stubs', import.meta.url));
const unused = join(stubs, 'node-modules.cjs');

/** Writes one JavaScript module. `alias` maps names of imported packages to files. */
export async function bundleForPage(entry, outfile, alias = {}) {
  await build({
    entryPoints: [entry],
    outfile,
    bundle: true,
    format: 'esm',
    platform: 'browser',
    nodePaths: [fileURLToPath(new URL('../node_modules', import.meta.url))],
    define: { global: 'globalThis' },
    inject: [join(stubs, 'globals.js')],
    alias: {
      net: unused,
      tls: unused,
      crypto: unused,
      zlib: unused,
      util: unused,
      assert: join(stubs, 'assert.cjs'),
      ...alias,
    },
  });
}
