//! Fuzz targets. `cargo xtask fuzz` runs them under libFuzzer, and `cargo xtask test --long fuzz` replays their corpus.

mod request_generator;
mod server;
mod targets;

pub use targets::{TARGETS, Target};
