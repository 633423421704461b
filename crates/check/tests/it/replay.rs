//! The same seed gives the same run: natively, and twice in one process.

use shore_check::{Settings, run};

use crate::hashes;

#[test]
fn seeds_have_their_known_hashes() {
    hashes::seeds_have_their_known_hashes();
}

#[test]
fn a_seed_gives_the_same_trace_twice() {
    let settings = Settings { keeps_trace: true, ..Settings::of_seed(7) };
    let first = run(7, settings);
    let second = run(7, settings);
    for (index, (one, other)) in first.trace.iter().zip(&second.trace).enumerate() {
        assert_eq!(one, other, "line {index} of the trace");
    }
    assert_eq!(first.trace.len(), second.trace.len());
    assert_eq!(first.hash, second.hash);
    assert_ne!(first.hash, run(8, Settings::of_seed(8)).hash);
}
