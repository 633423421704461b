//! Runs a cluster in a JavaScript environment: the loop that drives it, and the stores for its files.
//!
//! Modules that need no JavaScript are tested natively.

pub mod archive;
#[cfg(any(target_arch = "wasm32", test))]
mod file_table;

#[cfg(target_arch = "wasm32")]
pub mod browser;
#[cfg(target_arch = "wasm32")]
pub mod host;
#[cfg(target_arch = "wasm32")]
pub mod store;
