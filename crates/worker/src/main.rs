//! The wasm module with the core. The cluster's worker and the programs of the editor both run it, so that a visitor
//! downloads the core only once. Other targets than wasm32 compile to an empty program.

// Links the exports of the worker.
#[cfg(target_arch = "wasm32")]
use shore_worker as _;

/// Does nothing, because it runs in the editor too. `www/worker_loader.js` calls `runWorker`.
fn main() {}
