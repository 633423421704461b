// Starts the cluster's worker (src/bin/worker.rs).

// The default of 10 frames would only show the code that reports a panic.
Error.stackTraceLimit = 50;
importScripts('./worker.js');
wasm_bindgen({ module_or_path: './worker_bg.wasm' }).catch((error) => {
  // The page gets an event for errors in a worker, but none for rejected promises.
  setTimeout(() => {
    throw error;
  });
});
