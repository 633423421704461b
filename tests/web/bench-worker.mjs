// The worker of bench.mjs. Measures both sides in alternating rounds, after a warm-up round.
import init, { Tab, records, request } from './bench_wasm.js';

self.onmessage = ({ data }) =>
  measure(data).then(postMessage, (error) => postMessage({ error: String(error.stack ?? error) }));

/** Returns the milliseconds of each round of both sides, and the size of a batch. */
async function measure({ size, count, rounds }) {
  await init({ module_or_path: 'bench_wasm_bg.wasm' });
  const batch = records(size);
  const frame = request(batch);
  const tab = await Tab.open(`node-${size}`);
  const put = await openRaw(`raw-${size}`);
  const node = [];
  const raw = [];
  // The number of records is at byte 57 of the batch header.
  const perBatch = new DataView(batch.buffer, batch.byteOffset).getInt32(57);
  let expected = 0;
  for (let round = 0; round <= rounds; round++) {
    const nodeStart = performance.now();
    for (let i = 0; i < count; i++) {
      const offset = await tab.append(frame);
      if (offset !== expected) throw new Error(`a batch got offset ${offset}, expected ${expected}`);
      expected += perBatch;
    }
    const rawStart = performance.now();
    for (let i = 0; i < count; i++) await put(batch);
    const rawEnd = performance.now();
    if (round === 0) continue;
    node.push(rawStart - nodeStart);
    raw.push(rawEnd - rawStart);
  }
  return { bytes: batch.length, node, raw };
}

/**
 * Opens a database. Returns a function that stores bytes at the next position, with the same keys as the node's store.
 */
async function openRaw(name) {
  const openRequest = indexedDB.open(name);
  const database = await new Promise((resolve, reject) => {
    openRequest.onupgradeneeded = () => openRequest.result.createObjectStore('chunks');
    openRequest.onsuccess = () => resolve(openRequest.result);
    openRequest.onerror = () => reject(openRequest.error);
  });
  let position = 0;
  return (bytes) =>
    new Promise((resolve, reject) => {
      const transaction = database.transaction('chunks', 'readwrite', { durability: 'relaxed' });
      transaction.objectStore('chunks').put(bytes, [1, position]);
      position += bytes.length;
      transaction.oncomplete = resolve;
      transaction.onabort = () => reject(transaction.error);
    });
}
