// Splits the core and the UI of a hosted release, each into a first module and the rest. docs/decisions/0003 explains
// the rules.
import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { readFunctionSizes } from './wasm-sections.mjs';

const CORE = 'worker_bg.wasm';
const REST = 'worker_rest.wasm';
const UI = 'app_bg.wasm';
const UI_REST = 'app_rest.wasm';

/** The Rust modules of the UI that a new Sandbox does not run until the visitor opens something. */
const OPENED_LATER = [
  /app::ui::(clusters|code|compare|dialogs|figure|flow|panel|schemas|security|topics)::\w+::/,
  /app::ui::learn::(?!glossary)\w+::/,
  /app::ui::drawer::(events|metrics|requests|runs|terminal|zones)::/,
  /app::ui::live::(advice|connect|overview)::/,
  /app::ui::projects::(add|dialogs|import)::/,
  /app::ui::stage::(partition_row|send_form|topic_list)::/,
  /shore_experiment::(compare|import|report)::|shore_page_model::state::compare::|app::ui::worker_pool::/,
  /shore_lesson::(challenge|code)::|pulldown_cmark::|serde_json::/,
];

/** A hook runs in each render of the page, also while its feature is closed. */
const HOOK = /::use_\w+::(inner_fn|HookProvider)/;

/** A smaller function can have been merged with an identical one of another module. */
const MERGED_FUNCTION_BYTES = 300;

/** A profile has a hash of the module, and then a number for each function, which is 0 unless it was called. */
const PROFILE_HEADER_BYTES = 8;

/**
 * The callbacks of timers and of IndexedDB, and their destructors. Which of them run depends on the browser's timing.
 * The body of a one-shot callback needs its own pattern, because it is called through a vtable, which the call graph
 * does not show.
 */
const CALLBACKS = [/wasm_bindgen::convert::closures::/, /wasm_bindgen::closure::WasmClosureFnOnce/];

/** Whether these run depends on chance and on sizes: a map splits a node, a vector grows, a value is dropped. */
const LIBRARY_FUNCTION = /^<?(core|alloc|std|bytes|smallvec|talc|shore_base|futures_\w+|js_sys|wasm_bindgen\w*)::/;

/** Methods of the standard library whose names do not begin with a crate: `<str>::split`, `<[u8] as Ord>::cmp`. */
const METHOD_OF_PRIMITIVE = /^<+(\[|\w+[ >])/;

/** A checkpoint clones the world, with whichever requests happen to be in flight. */
const CLONE = / as core::clone::Clone>::clone/;

/** Smaller functions add little to the first module. Most compare, decode or look up a value, in a rare branch. */
const SMALL_FUNCTION_BYTES = 400;

/** Whether Binaryen's native programs are on PATH. Its npm package has no wasm-split. */
export function canSplit() {
  return spawnSync('wasm-split', ['--version']).status === 0;
}

/** Replaces the core in `assets` with its two parts. `names` has the name of each function that the core defines. */
export function splitCore(assets, names, lesson) {
  const folder = mkdtempSync(join(tmpdir(), 'shore-split-'));
  const core = join(assets, CORE);
  try {
    const profile = recordProfile(assets, folder, lesson);
    for (const pattern of CALLBACKS) addMatches(profile, names, pattern);
    const sizes = readFunctionSizes(readFileSync(core));
    const runsByChance = (name) => [LIBRARY_FUNCTION, METHOD_OF_PRIMITIVE, CLONE].some((kind) => kind.test(name));
    const isLikely = (index) => runsByChance(names[index]) || sizes[index] < SMALL_FUNCTION_BYTES;
    addCallees(profile, readCallGraph(core), isLikely);
    writeFileSync(join(folder, 'profile'), profile);
    run('wasm-split', [core, `--profile=${join(folder, 'profile')}`, '-o1', core, '-o2', join(assets, REST)]);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Replaces the UI in `assets` with its two parts. `names` has the name of each function that the UI defines. */
export function splitUi(assets, names) {
  const ui = join(assets, UI);
  const sizes = readFunctionSizes(readFileSync(ui));
  const isOpenedLater = (name) => OPENED_LATER.some((modules) => modules.test(name)) && !HOOK.test(name);
  const later = [...names.keys()].filter(
    (index) => isOpenedLater(names[index]) && sizes[index] >= MERGED_FUNCTION_BYTES,
  );
  run('wasm-split', [ui, `--split-funcs=${later.join()}`, '-o1', ui, '-o2', join(assets, UI_REST)]);

  // These bindings are one function, which returns its exports at the end.
  const extension = readPlaceholders().replace('export function provideRest', 'exports.provideRest = function');
  const end = 'return Object.assign(__wbg_init';
  const bindings = importPlaceholders(join(assets, 'app.js'), 'app');
  writeFileSync(join(assets, 'app.js'), replaceInBindings(bindings, end, `${extension}\n${end}`));
}

/**
 * Lets the bindings load a core in two parts. Each function of the rest is at first a *placeholder*, which adds the rest
 * and then calls that function. A host supplies the rest with `provideRest`.
 */
export function extendBindings(path) {
  writeFileSync(path, importPlaceholders(path, 'worker') + readPlaceholders());
}

function importPlaceholders(path, program) {
  const imports = `"./${program}_bg.js": import0,`;
  return replaceInBindings(readFileSync(path, 'utf8'), imports, `${imports} placeholder: placeholders,`);
}

function replaceInBindings(bindings, from, to) {
  if (!bindings.includes(from)) throw new Error(`wasm-bindgen's output has changed: it lacks ${from}`);
  return bindings.replace(from, () => to);
}

function readPlaceholders() {
  return readFileSync(new URL('../www/placeholders.js', import.meta.url), 'utf8');
}

function recordProfile(assets, folder, lesson) {
  run('wasm-split', [join(assets, CORE), '--instrument', '-o', join(folder, 'core.wasm')]);
  copyFileSync(join(assets, 'worker.js'), join(folder, 'bindings.mjs'));
  run(process.execPath, [fileURLToPath(new URL('first-visits.mjs', import.meta.url)), folder, lesson]);
  return readFileSync(join(folder, 'profile'));
}

/** Marks the functions whose names match, as if they had run. */
function addMatches(profile, names, pattern) {
  if (!names.some((name) => pattern.test(name))) {
    throw new Error(`no function name matches ${pattern}; adapt scripts/split-wasm.mjs to the compiler's names`);
  }
  for (const [index, name] of names.entries()) if (pattern.test(name)) mark(profile, index);
}

/** Marks the likely functions that a marked function can call, as if they had run. */
function addCallees(profile, callees, isLikely) {
  const isMarked = (index) => profile.readUInt32LE(profilePosition(index)) !== 0;
  const remaining = [...callees.keys()].filter(isMarked);
  while (remaining.length > 0) {
    for (const callee of callees.get(remaining.pop()) ?? []) {
      if (isMarked(callee) || !isLikely(callee)) continue;
      mark(profile, callee);
      remaining.push(callee);
    }
  }
}

function mark(profile, index) {
  profile.writeUInt32LE(1, profilePosition(index));
}

function profilePosition(index) {
  return PROFILE_HEADER_BYTES + 4 * index;
}

/** The direct callees of each function. In a module without names, Binaryen names a function by its index. */
function readCallGraph(core) {
  const callees = new Map();
  for (const [, caller, callee] of run('wasm-opt', [core, '--print-call-graph']).matchAll(/"(\d+)" -> "(\d+)"/g)) {
    if (!callees.has(Number(caller))) callees.set(Number(caller), []);
    callees.get(Number(caller)).push(Number(callee));
  }
  return callees;
}

function run(program, args) {
  return execFileSync(program, args, { encoding: 'utf8', maxBuffer: Infinity, stdio: ['ignore', 'pipe', 'inherit'] });
}
