// Starts the cluster's worker (src/worker).
import init, { runWorker } from './page-core.js';

// The default of 10 frames would only show the code that reports a panic.
Error.stackTraceLimit = 50;
init()
  .then(() => runWorker())
  .catch((error) => {
    // The page gets an event for errors in a worker, but none for rejected promises.
    setTimeout(() => {
      throw error;
    });
  });
