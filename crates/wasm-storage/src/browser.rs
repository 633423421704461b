//! Clocks, memory and randomness of the JavaScript environment: a page, a worker or Node.

use std::arch::wasm32::memory_size;
use std::cell::Cell;

use wasm_bindgen::prelude::*;

#[wasm_bindgen]
extern "C" {
    /// Milliseconds on a monotonic clock.
    #[wasm_bindgen(js_namespace = performance, js_name = now)]
    fn performance_now() -> f64;
}

/// Microseconds on a monotonic clock.
pub fn now_micros() -> u64 {
    (performance_now() * 1_000.0) as u64
}

/// Grows the wasm memory by a large step if the last one is used up. A host calls this in each iteration of its loop.
///
/// The allocator grows the memory by only 64 KiB at a time. Once the memory is large, each of these steps makes V8 collect
/// all garbage, which halves the speed.
pub fn reserve_memory() {
    const STEP_BYTES: usize = 8 << 20;
    thread_local!(static RESERVED_PAGES: Cell<usize> = const { Cell::new(0) });
    if memory_size::<0>() > RESERVED_PAGES.get() {
        let mut block = Vec::<u8>::new();
        // If this fails, smaller allocations may still succeed.
        let _ = block.try_reserve_exact(STEP_BYTES);
        drop(std::hint::black_box(block));
        RESERVED_PAGES.set(memory_size::<0>());
    }
}

/// A random seed. Everything random in a cluster derives from one of these.
pub fn entropy() -> u64 {
    let random = || (js_sys::Math::random() * f64::from(u32::MAX)) as u64;
    (random() << 32) ^ random() ^ (js_sys::Date::now() as u64)
}
