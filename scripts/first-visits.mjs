// Plays first visits on an instrumented core, and writes which functions they have called.
//
//   node first-visits.mjs FOLDER LESSON
//
// FOLDER has core.wasm and bindings.mjs, and gets the file `profile`. This process takes the place of the page's worker,
// and crates/worker/src/first_visits.rs has the messages of the page.
import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

const require = createRequire(new URL('../xtask/binaryen/', import.meta.url));

/** Each visit has another seed. */
const ROUNDS = 3;
/** For each message, a cluster at full speed runs a few seconds. */
const MESSAGE_INTERVAL_MILLIS = 30;
const MAX_PROFILE_BYTES = 1 << 20;
const WASM_PAGE_BYTES = 1 << 16;

const [folder, lesson] = process.argv.slice(2);
const module = await WebAssembly.compile(readFileSync(join(folder, 'core.wasm')));
const timers = new Set();
let instanceCount = 0;
let profile;

imitateWorkerScope();
const { firstVisits } = (await instantiate()).bindings;
const visits = firstVisits(readFileSync(lesson, 'utf8'));
for (let round = 0; round < ROUNDS; round++) {
  // A new browser profile
  globalThis.indexedDB = new IDBFactory();
  for (const [index, messages] of visits.entries()) await play(messages, index === 0 ? 'kafka-shore' : undefined);
}
writeFileSync(join(folder, 'profile'), profile);
process.exit();

async function play(messages, store) {
  const { bindings, exports } = await instantiate();
  bindings.runWorker(store);
  for (const message of messages) {
    onmessage({ data: message.buffer });
    await sleep(MESSAGE_INTERVAL_MILLIS);
  }
  for (const timer of timers) clearTimeout(timer);
  // A write that is still under way would set another timer.
  await sleep(MESSAGE_INTERVAL_MILLIS);
  for (const timer of timers) clearTimeout(timer);
  addToProfile(exports);
}

/** The bindings hold one instance, so each needs its own copy of them. */
async function instantiate() {
  const bindings = await import(`${pathToFileURL(join(folder, 'bindings.mjs'))}?${instanceCount++}`);
  return { bindings, exports: bindings.initSync({ module }) };
}

function addToProfile({ memory, __write_profile }) {
  const address = memory.grow(MAX_PROFILE_BYTES / WASM_PAGE_BYTES) * WASM_PAGE_BYTES;
  const bytes = Buffer.from(memory.buffer, address, __write_profile(address, MAX_PROFILE_BYTES));
  profile = bytes.map((byte, index) => byte | (profile?.[index] ?? 0));
}

function imitateWorkerScope() {
  require('fake-indexeddb/auto');
  const nodeSetTimeout = setTimeout;
  Object.assign(globalThis, {
    self: globalThis,
    location: { href: 'http://localhost/assets/worker_loader.js' },
    postMessage: () => {},
    setTimeout: (callback, millis) => {
      const timer = nodeSetTimeout(callback, millis);
      timers.add(timer);
      return timer;
    },
  });
  const locks = { request: async (_name, _options, onGranted) => onGranted() };
  Object.defineProperty(globalThis, 'navigator', { value: { locks } });
}
