// Downloads Python on its first use, and keeps it for offline use. The service worker's precache does not have it.
import { assetSize, assetUrl, fetchAsset, hasAsset } from './assets.js';
import { isEmbedded } from './urls.js';

const FILES = { script: 'python/interpreter.js', wasm: 'python/pyodide.wasm', stdlib: 'python/stdlib.zip' };
const CACHE = 'kafka-shore python';

let files;
const listeners = new Set();

/** A sentence that says why this page cannot run Python, or `undefined` if it can. */
export function whyNoPython() {
  if (!hasAsset(FILES.wasm)) {
    return (
      'This copy of the page leaves out the 14 MB of Python. Run the program on your machine, with ' +
      '"npx kafka-shore" or "shore serve" as its cluster.'
    );
  }
  if (!WebAssembly.Suspending) {
    return 'Python needs a browser with JSPI: Chrome or Edge 137, Firefox 153, Safari 27, or a newer version.';
  }
  return undefined;
}

/** Resolves to the bytes of each file. `onProgress` gets the fraction that has arrived, unless the browser has them. */
export function loadPython(onProgress) {
  const reason = whyNoPython();
  if (reason) return Promise.reject(new Error(reason));
  if (onProgress) listeners.add(onProgress);
  files ??= loadAll().catch(() => {
    files = undefined;
    throw new Error('Python could not be downloaded. Check the connection.');
  });
  return files.finally(() => listeners.delete(onProgress));
}

async function loadAll() {
  const cache = await openCache();
  const names = Object.values(FILES);
  const total = names.reduce((sum, name) => sum + assetSize(name), 0);
  let received = 0;
  const count = (bytes) => {
    received += bytes;
    for (const listener of listeners) listener(received / total);
  };
  const load = async ([key, name]) => {
    const cached = await cache?.match(assetUrl(name));
    if (cached) received += assetSize(name);
    return [key, cached ? await cached.arrayBuffer() : await download(name, count, cache)];
  };
  const loaded = Object.fromEntries(await Promise.all(Object.entries(FILES).map(load)));
  const urls = names.map(assetUrl);
  for (const request of (await cache?.keys()) ?? []) {
    if (!urls.includes(request.url)) await cache.delete(request);
  }
  return loaded;
}

async function download(name, count, cache) {
  const reader = (await fetchAsset(name)).body.getReader();
  const chunks = [];
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    chunks.push(chunk.value);
    count(chunk.value.length);
  }
  const blob = new Blob(chunks);
  // A captive portal responds with its login page, which must not be cached.
  if (blob.size !== assetSize(name)) throw new Error(`${name} has the wrong size`);
  // If the storage is full, the next visit downloads the file again.
  await cache?.put(assetUrl(name), new Response(blob)).catch(() => {});
  return blob.arrayBuffer();
}

/** There is no cache without HTTPS or storage, and an embedded page must not touch the visitor's storage. */
async function openCache() {
  try {
    return isEmbedded ? undefined : await caches.open(CACHE);
  } catch {
    return undefined;
  }
}
