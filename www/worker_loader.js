// Starts the cluster's worker (crates/worker/src) with the modules that www/workers.js sends.
import init, { provideRest, runWorker } from 'worker';

const RETRY_MILLIS = 1_000;

let rest;

// The default of 10 frames would only show the code that reports a panic.
Error.stackTraceLimit = 50;
addEventListener('message', async ({ data }) => {
  rest ??= data.rest;
  // The UI repeats its settings once the cluster is open.
  if (!data.module) return;
  try {
    provideRest(() => rest ?? waitForRest(data.restUrl));
    await init({ module_or_path: data.module });
    runWorker(data.store);
  } catch (error) {
    // The page gets an event for errors in a worker, but none for rejected promises.
    reportError(error);
  }
});

/**
 * The core is in the middle of a call, which can neither return nor receive a message. So this blocks until it has the
 * file. The browser's cache lets it share the page's download.
 */
function waitForRest(url) {
  postMessage('awaits rest');
  for (;;) {
    try {
      const request = new XMLHttpRequest();
      request.open('GET', url, false);
      request.responseType = 'arraybuffer';
      request.send();
      const module = new WebAssembly.Module(request.response);
      postMessage('has rest');
      return module;
    } catch {
      // The page shows the failure of its own download.
      sleep(RETRY_MILLIS);
    }
  }
}

/** A site without cross-origin isolation gets a shared buffer only from a memory. */
function sleep(millis) {
  const { buffer } = new WebAssembly.Memory({ initial: 1, maximum: 1, shared: true });
  Atomics.wait(new Int32Array(buffer), 0, 0, millis);
}
