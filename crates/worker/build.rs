//! Links the development core without function names. They are two thirds of its size, and slow down each build of
//! `trunk serve`. `SHORE_FUNCTION_NAMES=1` keeps them, for the stack trace of a panic.

use std::env;

fn main() {
    println!("cargo::rerun-if-env-changed=SHORE_FUNCTION_NAMES");
    let is_wasm = env::var("CARGO_CFG_TARGET_ARCH").is_ok_and(|arch| arch == "wasm32");
    // A release needs the names for scripts/shrink-wasm.mjs, which then removes them.
    let is_development = env::var("PROFILE").is_ok_and(|profile| profile == "debug");
    if is_wasm && is_development && env::var_os("SHORE_FUNCTION_NAMES").is_none() {
        println!("cargo::rustc-link-arg-bins=--strip-all");
        // Without this section, wasm-bindgen generates other bindings than for a release. Cargo's `strip` removes it.
        println!("cargo::rustc-link-arg-bins=--keep-section=target_features");
    }
}
