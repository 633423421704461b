//! Tests of the checker, and test cases that run under its invariants. They share one binary, because each costs link
//! time.

#![cfg(not(target_arch = "wasm32"))]

mod clients;
mod cluster;
mod cluster_seeds;
mod cooperative;
mod expiry;
#[path = "../hashes/mod.rs"]
mod hashes;
mod invariants;
mod replay;
mod seeds;
mod transaction_seeds;
mod transactions;
