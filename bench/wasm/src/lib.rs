//! Measurements that run natively and as WebAssembly.

#[cfg(not(target_arch = "wasm32"))]
pub mod cluster;
#[cfg(not(target_arch = "wasm32"))]
pub mod growth;
#[cfg(not(target_arch = "wasm32"))]
pub mod heartbeats;
pub mod node;
#[cfg(target_arch = "wasm32")]
mod page;
pub mod wire;

/// The allocator of the page and the npm package.
#[cfg(target_arch = "wasm32")]
#[global_allocator]
static ALLOCATOR: talc::wasm::WasmDynamicTalc = talc::wasm::new_wasm_dynamic_allocator();

/// The result of a case in one round.
pub struct Measured {
    pub name: String,
    pub megabytes_per_second: f64,
}

/// Runs one round of a benchmark. `now` is a clock in milliseconds.
pub fn round(bench: &str, now: &dyn Fn() -> f64) -> Vec<Measured> {
    match bench {
        "wire" => wire::round(now),
        "wasm" => node::round(now),
        unknown => panic!("there is no benchmark `{unknown}`"),
    }
}
