//! Compares our encodings with those of an independent codec: `cargo xtask test --long codecs`.

#[path = "../../crates/wire/tests/it/apis.rs"]
mod apis;
mod batches;
mod messages;
