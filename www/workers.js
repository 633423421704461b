// Starts the workers that run clusters. They share one compiled module.
import { assetUrl } from './assets.js';

let core;
let unclaimed;

/** The first worker does not wait for the UI. `module` is a promise of the compiled core. */
export function startFirstWorker(module, opensSandbox) {
  core = module;
  unclaimed = spawn(opensSandbox);
}

/** Returns a worker, and the events that it has sent so far. */
export function startWorker(isForSandbox) {
  const first = unclaimed;
  unclaimed = undefined;
  if (first && (isForSandbox || !first.opensSandbox)) return first;
  first?.worker.terminate();
  return spawn(false);
}

function spawn(opensSandbox) {
  const worker = new Worker(assetUrl('worker_loader.js'), { type: 'module' });
  const events = [];
  worker.onmessage = worker.onerror = (event) => events.push(event);
  core.then(
    (module) => worker.postMessage({ module, opensSandbox }),
    () => worker.dispatchEvent(new Event('error')),
  );
  return { worker, events, opensSandbox };
}
