//! The wasm core of the npm package: clusters and their stores, driven by the TypeScript in `packages/npm/src`.

mod clients;
mod cluster;
mod command_line;
mod connection;
mod decoder;
mod explore;
mod host;
mod live;
mod options;
mod panics;
mod remote;
mod security;
mod store;
mod tool;
mod values;

pub use cluster::Cluster;
pub use store::{Layout, Store};
