//! The trace hashes of a few seeds. They are the same on every machine.

use shore_check::RunSpec;

/// The hashes change whenever nodes or clients behave differently.
const TABLE: &str = include_str!("table.txt");
const UPDATE: &str = "cargo xtask sim hashes > crates/check/tests/hashes/table.txt";

pub fn seeds_have_their_known_hashes() {
    assert!(TABLE.lines().count() >= 4, "the table has at least four seeds");
    for line in TABLE.lines() {
        let seed = line.split(' ').next().and_then(|seed| seed.parse().ok()).expect("each line starts with a seed");
        let hash = RunSpec::single_node(seed).run().trace_hash.expect("runs with one node have a hash");
        let found = format!("{seed} {hash:016x}");
        assert_eq!(found, line, "seed {seed} behaves differently; if that is intended, run: {UPDATE}");
    }
}
