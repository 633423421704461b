//! The stores for the files of a cluster that runs as wasm: memory, IndexedDB, or one that JavaScript provides.
//!
//! Modules that need no JavaScript are tested natively.

pub mod archive;
#[cfg(any(target_arch = "wasm32", test))]
mod file_table;

#[cfg(target_arch = "wasm32")]
pub mod browser;
#[cfg(target_arch = "wasm32")]
pub mod layout;
#[cfg(target_arch = "wasm32")]
pub mod store;
