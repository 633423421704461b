//! The entry point of libFuzzer. `SHORE_FUZZ_TARGET` names the target, so that one binary serves all of them.
#![no_main]

use std::sync::LazyLock;

use shore_fuzz::{TARGETS, Target};

static TARGET: LazyLock<Target> = LazyLock::new(|| {
    let wanted = std::env::var("SHORE_FUZZ_TARGET").unwrap_or_default();
    let found = TARGETS.iter().find(|(name, _)| *name == wanted);
    found.expect("SHORE_FUZZ_TARGET names a target").1
});

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| TARGET(bytes));
