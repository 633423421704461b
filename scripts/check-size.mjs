// Prints the download sizes of a release build, and fails if one exceeds its budget. GitHub Pages serves gzip.
//
//   node check-size.mjs page|package
//
// The budgets guard against accidents. If a feature needs more room, raise them.
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';

const MIB = 1024 * 1024;
const root = fileURLToPath(new URL('..', import.meta.url));

if (process.argv[2] === 'package') {
  check("The package's wasm", 4.3 * MIB, [join(root, 'packages/npm/dist/kafka-shore.wasm')]);
  if (existsSync(join(root, 'packages/npm/dist/page/assets/python')))
    throw new Error('The package must not contain Python');
} else {
  const files = [join(root, 'dist/index.html'), ...filesBelow(join(root, 'dist/assets'))];
  const isInEditor = (file) => file.includes(`${sep}editor${sep}`, root.length);
  const isPython = (file) => file.includes(`${sep}python${sep}`, root.length);
  const page = files.filter((file) => !isInEditor(file) && !isPython(file));
  const isRest = (file) => /_rest-\w+\.wasm$/.test(file);
  const untilBrokersRun = page.filter((file) => !isRest(file) && !basename(file).startsWith('lessons-'));
  if (page.some(isRest)) check('A first visit, until the brokers run', 3 * MIB, untilBrokersRun);
  check('The whole page', 6.2 * MIB, page);
  check('The editor', 0.63 * MIB, files.filter(isInEditor));
  check('Python', 7.1 * MIB, files.filter(isPython));
}

function check(what, budget, files) {
  if (files.length === 0) throw new Error(`${what} has no files`);
  const kib = (bytes) => `${(bytes / 1024).toFixed(0)} KiB`;
  const sizes = files.map((file) => ({ name: basename(file), size: gzipSync(readFileSync(file)).length }));
  const total = sizes.reduce((sum, { size }) => sum + size, 0);
  const largest = sizes.filter(({ size }) => size > total / 50).map(({ name, size }) => `${name} ${kib(size)}`);
  console.log(`${what}: ${kib(total)} with gzip, of at most ${kib(budget)} (${largest.join(', ')})`);
  if (total > budget) process.exitCode = 1;
}

function filesBelow(path) {
  return statSync(path).isDirectory() ? readdirSync(path).flatMap((name) => filesBelow(join(path, name))) : [path];
}
