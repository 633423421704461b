//! The wasm module of the npm package: the library, without the page's worker.
//!
//! A `cdylib` would do the same, but Cargo would also link it in each build of the page, which needs only the library.

use shore_js as _;

/// talc is faster than the default allocator.
#[cfg(target_arch = "wasm32")]
#[global_allocator]
static ALLOCATOR: talc::wasm::WasmDynamicTalc = talc::wasm::new_wasm_dynamic_allocator();

fn main() {}
