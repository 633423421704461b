// Starts the workers that run clusters. They share one compiled module.
import { assetUrl } from './assets.js';
import { awaitRest, reportRestCached, rest, restUrl } from './rest.js';

let core;
let unclaimed;

/** The first worker does not wait for the UI. `module` is a promise of the compiled core. */
export function startFirstWorker(module, opensSandbox) {
  core = module;
  unclaimed = spawn(opensSandbox);
}

/** Returns a worker, and the events that it has sent so far. One that tests a challenge needs the whole core. */
export function startWorker(isForSandbox, isForTest) {
  if (isForTest) return spawn(false, awaitRest());
  const first = unclaimed;
  unclaimed = undefined;
  if (first && (isForSandbox || !first.opensSandbox)) return first;
  first?.worker.terminate();
  return spawn(false);
}

function spawn(opensSandbox, awaitedRest) {
  const worker = new Worker(assetUrl('worker_loader.js'), { type: 'module' });
  const events = [];
  worker.onmessage = worker.onerror = (event) => events.push(event);
  worker.addEventListener('message', ({ data }) => {
    if (data === 'awaits rest') awaitRest();
    if (data === 'has rest') reportRestCached();
  });
  rest.then((module) => module && worker.postMessage({ rest: module }));
  Promise.all([core, awaitedRest]).then(
    ([module]) => worker.postMessage({ module, restUrl, opensSandbox }),
    () => worker.dispatchEvent(new Event('error')),
  );
  return { worker, events, opensSandbox };
}
