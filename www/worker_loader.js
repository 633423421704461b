// Starts the cluster's worker (src/worker) with the module that www/workers.js sends.
import init, { runWorker } from 'page-core';

// The default of 10 frames would only show the code that reports a panic.
Error.stackTraceLimit = 50;
self.onmessage = async ({ data }) => {
  // The UI repeats its settings once the cluster is open.
  if (!data.module) return;
  try {
    await init({ module_or_path: data.module });
    runWorker(data.opensSandbox);
  } catch (error) {
    // The page gets an event for errors in a worker, but none for rejected promises.
    reportError(error);
  }
};
