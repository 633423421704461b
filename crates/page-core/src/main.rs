//! The wasm module with the core. The cluster's worker and the programs of the editor both run it, so that a visitor
//! downloads the core only once. Other targets than wasm32 compile to an empty program.

#[cfg(target_arch = "wasm32")]
mod worker;

// This crate is empty, and only selects features. Without this line, Cargo warns that it is unused.
#[cfg(target_arch = "wasm32")]
use kafka_shore as _;
// Links the exports of the npm package, which the editor calls.
#[cfg(target_arch = "wasm32")]
use shore_js as _;

/// Does nothing, because it runs in the editor too. `www/worker_loader.js` calls `runWorker`.
fn main() {}
