// Downloads both wasm modules while #loading shows the progress, and starts the UI (src/app.rs).
import { assetSize, compile, fetchAsset, fetchLessons } from './assets.js';
import { isServedOffline, keepOffline } from './offline.js';
import * as projects from './projects.js';
import { loadRest } from './rest.js';
import { getUiRest, loadUiRest } from './ui_rest.js';
import { currentPath, isEmbedded, liveToken } from './urls.js';
import { startFirstWorker } from './workers.js';

const CORE = 'worker_bg.wasm';
const UI = 'app_bg.wasm';

const hasProjects = !isEmbedded && !liveToken;
const isParsed = new Promise((resolve) => addEventListener('DOMContentLoaded', resolve));
let receivedBytes = 0;

export async function load() {
  const path = currentPath();
  const opensSandbox = path === '/' && !isEmbedded;
  try {
    if (/^\/(learn|glossary)/.test(path)) fetchLessons();
    // The cluster of a running broker needs no core.
    const core = liveToken ? {} : download(CORE);
    if (hasProjects) await projects.load();
    if (!liveToken) startFirstWorker(core.module, opensSandbox ? projects.current() : undefined);
    // The core gets the whole bandwidth, so that its cluster can start during the download of the UI.
    if (opensSandbox) await core.isAlmostComplete;
    const ui = download(UI);
    // Other routes need the rest of the UI at once, and a later visit has it at hand.
    const startsWithoutRest = opensSandbox && !liveToken && !isServedOffline();
    const rest = startsWithoutRest ? undefined : loadUiRest();
    const [module] = await Promise.all([ui.module, rest, ui.isAlmostComplete, core.isAlmostComplete, isParsed]);
    wasm_bindgen.provideRest?.(getUiRest);
    await wasm_bindgen({ module_or_path: module });
  } catch (error) {
    console.error(error);
    await isParsed;
    showFailure();
  }
}

/** The UI calls this when it has drawn what #loading stands for. */
export function finishLoading() {
  const loading = document.getElementById('loading');
  if (!loading) return;
  const scrollTop = loading.querySelector('.lesson-body')?.scrollTop ?? 0;
  loading.remove();
  document.querySelector('.lesson-body')?.scrollBy(0, scrollTop);
  if (hasProjects) projects.purge();
  // A click can need the rest of the UI, so it comes first. The service worker then finds all parts in the cache.
  Promise.allSettled([loadUiRest()]).then(loadRest).then(keepOffline);
}

function download(name) {
  const response = fetchAsset(name);
  // The browser caches compiled code only for the original response, so a clone counts the bytes.
  const isAlmostComplete = new Promise((resolve, reject) => {
    response.then((original) => countBytes(original.clone(), assetSize(name), resolve)).then(resolve, reject);
  });
  return { module: response.then(compile), isAlmostComplete };
}

async function countBytes(response, size, onAlmostComplete) {
  const reader = response.body.getReader();
  let missing = size;
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    receivedBytes += chunk.value.length;
    missing -= chunk.value.length;
    // The next request needs a round trip, during which the connection should not be idle.
    if (missing < size / 20) onAlmostComplete();
    const bar = document.querySelector('#loading progress');
    if (bar) bar.value = receivedBytes / (assetSize(CORE) + assetSize(UI));
  }
}

function showFailure() {
  const failure = document.querySelector('.loading-failure');
  failure.hidden = false;
  failure.querySelector('button').onclick = () => location.reload();
}
