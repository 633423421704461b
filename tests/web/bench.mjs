// Compares how fast a node in a tab appends with how fast IndexedDB stores: node bench.mjs DIRECTORY [ROUNDS]
// DIRECTORY has the output of wasm-bindgen for bench/wasm. Prints rows for the table of `cargo xtask bench`.
//
// Both sides run in a worker and repeatedly store the same batch. The node gets it in a Produce request and
// acknowledges it after its store has written it. The reference puts it into an object store of its own. Each batch
// waits for the one before it, all transactions have relaxed durability, and nothing is deleted.
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';
import { EXECUTABLE, FLAGS } from './chromium.mjs';
import { serve } from './server.mjs';

const SIZES = [
  { label: '16 KiB', size: 16 << 10, count: 400 },
  { label: '1 MiB', size: 1 << 20, count: 32 },
];
const GOAL = '>= 0.5x';

const directory = resolve(process.argv[2]);
const rounds = Number(process.argv[3] ?? 7);
writeFileSync(join(directory, 'index.html'), '<!doctype html><title>bench</title><link rel="icon" href="data:,">');
copyFileSync(fileURLToPath(new URL('bench-worker.mjs', import.meta.url)), join(directory, 'bench-worker.js'));
const server = await serve(directory);
const profile = mkdtempSync(join(tmpdir(), 'shore-bench-'));
const browser = await chromium.launchPersistentContext(profile, { executablePath: EXECUTABLE, args: FLAGS });
try {
  const page = await browser.newPage();
  await page.goto(server.url);
  for (const { label, size, count } of SIZES) {
    const { bytes, node, raw } = await page.evaluate(runWorker, { size, count, rounds });
    const rate = (times) => (bytes * count) / median(times) / 1e3;
    const ours = rate(node);
    const reference = rate(raw);
    console.log(
      `| a tab appends batches of ${label}: a node to plain IndexedDB | ` +
        `${ours.toFixed(1)} MB/s | ${reference.toFixed(1)} MB/s | ${(ours / reference).toFixed(2)}x | ${GOAL} |`,
    );
  }
} finally {
  await browser.close();
  await server.close();
  rmSync(profile, { recursive: true, force: true, maxRetries: 5 });
}

/** Runs in the page. Returns the measurements of its worker. */
function runWorker(task) {
  return new Promise((done, failed) => {
    const worker = new Worker('/bench-worker.js', { type: 'module' });
    worker.onerror = (event) => failed(new Error(event.message));
    worker.onmessage = ({ data }) => (data.error ? failed(new Error(data.error)) : done(data));
    worker.postMessage(task);
  });
}

function median(values) {
  return [...values].sort((a, b) => a - b)[values.length >> 1];
}
