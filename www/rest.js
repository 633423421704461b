// Downloads the rest of the core in the background, if this build has split it (scripts/split-wasm.mjs).
import { assetUrl, compile, fetchAsset, hasAsset } from './assets.js';

const REST = 'worker_rest.wasm';

/** `undefined` if the core is one module. */
export const restUrl = hasAsset(REST) ? assetUrl(REST) : undefined;

let isRequested = false;
let isLoaded = !restUrl;
let hasFailed = false;
let isAwaited = false;
let resolveRest;

/** The compiled rest, or `undefined` without one. After a failure, it waits for the visitor to try again. */
export const rest = new Promise((resolve) => {
  resolveRest = resolve;
  if (isLoaded) resolve(undefined);
});

export function loadRest() {
  if (!isLoaded && !isRequested) download();
  return rest;
}

/** Like `loadRest`, for something that the visitor waits for. */
export function awaitRest() {
  isAwaited = true;
  showNotice();
  return loadRest();
}

/** A worker has got the rest by itself, so the browser's cache has it. */
export function reportRestCached() {
  if (hasFailed) download();
}

async function download() {
  isRequested = true;
  hasFailed = false;
  showNotice();
  try {
    resolveRest(await compile(await fetchAsset(REST)));
    isLoaded = true;
  } catch {
    hasFailed = true;
  }
  showNotice();
}

function showNotice() {
  const failure = document.getElementById('rest-failed');
  failure.hidden = !hasFailed;
  failure.querySelector('button').onclick = download;
  document.getElementById('rest-awaited').hidden = isLoaded || hasFailed || !isAwaited;
}
