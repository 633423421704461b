//! The same seed gives the same run: natively, and twice in one process.

use shore_check::RunSpec;

use crate::hashes;

#[test]
fn seeds_have_their_known_hashes() {
    hashes::seeds_have_their_known_hashes();
}

#[test]
fn a_seed_gives_the_same_trace_twice() {
    let spec = RunSpec::single_node(7).with_trace();
    let first = spec.run();
    let second = spec.run();
    for (index, (one, other)) in first.trace.iter().zip(&second.trace).enumerate() {
        assert_eq!(one, other, "line {index} of the trace");
    }
    assert_eq!(first.trace.len(), second.trace.len());
    assert_eq!(first.trace_hash, second.trace_hash);
    assert_ne!(first.trace_hash, RunSpec::single_node(8).run().trace_hash);
}
