//! The page (`ui`, started by `bin/app.rs`) and the cluster behind it (`worker`, started by `bin/worker.rs`).
//! Other targets than wasm32 compile to an empty library.

#[cfg(target_arch = "wasm32")]
pub mod ui;
#[cfg(target_arch = "wasm32")]
pub mod worker;
