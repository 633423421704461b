// Starts the workers that run clusters. They share one compiled module.
import { assetUrl } from './assets.js';
import { awaitRest, reportRestCached, rest, restUrl } from './rest.js';

let core;
let unclaimed;

/** The first worker does not wait for the UI. `module` is a promise of the core, which opens `store` at once. */
export function startFirstWorker(module, store) {
  core = module;
  unclaimed = spawn(store);
}

/** Returns a worker, and the events that it has sent so far. A headless one needs the whole core. */
export function startWorker(store, isHeadless) {
  if (isHeadless) return spawn(undefined, awaitRest());
  const first = unclaimed;
  unclaimed = undefined;
  if (first && (!first.store || first.store === store)) return first;
  first?.worker.terminate();
  return spawn();
}

function spawn(store, awaitedRest) {
  const worker = new Worker(assetUrl('worker_loader.js'), { type: 'module' });
  const events = [];
  worker.onmessage = worker.onerror = (event) => events.push(event);
  worker.addEventListener('message', ({ data }) => {
    if (data === 'awaits rest') awaitRest();
    if (data === 'has rest') reportRestCached();
  });
  rest.then((module) => module && worker.postMessage({ rest: module }));
  Promise.all([core, awaitedRest]).then(
    ([module]) => worker.postMessage({ module, restUrl, store }),
    () => worker.dispatchEvent(new Event('error')),
  );
  return { worker, events, store };
}
