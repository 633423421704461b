// Makes the wasm of a release smaller. The builds of the page and of the npm package both use it.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { installPackages } from './install-packages.mjs';

const binaryen = fileURLToPath(new URL('../xtask/binaryen', import.meta.url));

/**
 * Sorts the functions by name, and then removes the names. The copies of a generic function become neighbours, so gzip
 * finds what they share, which saves a tenth of the download. wasm-opt's optimizations take minutes and save 2 % more.
 */
export function shrinkWasm(path) {
  installPackages(binaryen);
  const wasmOpt = join(binaryen, 'node_modules/binaryen/bin/wasm-opt');
  const passes = ['--reorder-functions-by-name', '--strip-debug', '--strip-producers'];
  execFileSync(process.execPath, [wasmOpt, path, ...passes, '--output', path], { stdio: 'inherit' });
}
