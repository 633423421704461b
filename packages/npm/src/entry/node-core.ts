// scripts/build.mjs writes the entry points for Node, which are thin wrappers around this module.
import { readFile } from 'node:fs/promises';

import { node } from '../node.js';
import { providePage } from '../page-server.js';
import { providePlatform, provideWasm } from '../platform.js';

providePlatform(node);

export function provideWasmFile(url: string): void {
  providePage(url);
  provideWasm(() => readFile(new URL(url)));
}

export * from './api.js';
