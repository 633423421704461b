// Makes the wasm of a release smaller. The builds of the page and of the npm package both use it.
import { execFile } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { installPackages } from './install-packages.mjs';
import { readFunctionNames } from './wasm-sections.mjs';

const binaryen = fileURLToPath(new URL('../xtask/binaryen', import.meta.url));

/** These take seconds and save 1 % of the download. All of wasm-opt's optimizations take minutes and save 2 %. */
const FAST_OPTIMIZATIONS = [
  '--remove-unused-names',
  '--remove-unused-brs',
  '--optimize-instructions',
  '--vacuum',
  '--reorder-locals',
  '--duplicate-function-elimination',
];

/**
 * Sorts the functions by name, and then removes the names. The copies of a generic function become neighbours, so gzip
 * finds what they share, which saves a tenth of the download. Returns the names of the functions that it defines.
 */
export async function shrinkWasm(path) {
  installPackages(binaryen);
  const fullNames = numberCopies(path);
  const wasmOpt = join(binaryen, 'node_modules/binaryen/bin/wasm-opt');
  const symbols = `${path}.symbols`;
  const order = ['--reorder-functions-by-name', `--symbolmap=${symbols}`];
  const passes = [...FAST_OPTIMIZATIONS, ...order, '--strip-debug', '--strip-producers'];
  await promisify(execFile)(process.execPath, [wasmOpt, path, ...passes, '--output', path]);
  const lines = readFileSync(symbols, 'utf8').trimEnd().split('\n');
  rmSync(symbols);
  const imports = WebAssembly.Module.imports(await WebAssembly.compile(readFileSync(path)));
  const importCount = imports.filter(({ kind }) => kind === 'function').length;
  const findFullName = (name) => fullNames[Number(name.match(/#(\d{6})/)?.[1])] ?? withoutHashes(name);
  return lines
    .slice(importCount)
    .map((line) => line.slice(line.indexOf(':') + 1))
    .map(findFullName);
}

/**
 * Gives the copies of a generic function the same name, followed by a counter. The counter keeps wasm-bindgen's order,
 * which is by size, so similar copies stay together. Returns the name that each counter has replaced.
 */
function numberCopies(path) {
  const wasm = readFileSync(path);
  const names = readFunctionNames(wasm);
  if (names.length === 0) throw new Error(`${path} has no function names; remove \`strip\` from its Cargo profile`);
  const fullNames = names.map((name) => withoutHashes(name.toString()));
  for (const [index, name] of names.entries()) {
    const numbered = `${withoutTypeArguments(fullNames[index])}#${String(index).padStart(6, '0')}`;
    // Padding keeps the name's length, so the sizes of the sections stay valid. A name without room stays as it is.
    if (numbered.length <= name.length) name.fill('#').write(numbered);
  }
  writeFileSync(path, wasm);
  return fullNames;
}

/** Turns `alloc[e55a]::vec` into `alloc::vec`. */
function withoutHashes(name) {
  return name.replace(/(?<=\w)\[[0-9a-f]+\]/g, '');
}

/** Turns `<alloc::vec::Vec<u8>>::push` into `<alloc::vec::Vec>::push`. */
function withoutTypeArguments(name) {
  // The arrow of a function type would look like the end of the arguments.
  const withoutArrows = name.replaceAll(' -> ', ' ');
  let depth = 0;
  let result = '';
  for (const character of withoutArrows) {
    const opensArguments = character === '<' && (depth > 0 || /[\w:]$/.test(result));
    if (opensArguments) depth++;
    else if (depth === 0) result += character;
    else if (character === '>') depth--;
  }
  return result;
}
