//! A few simulated runs with one node. `cargo xtask test --long seeds` runs 2,000 seeds.

use shore_check::{Counts, RunSpec};

/// The first seeds crash at the disk call with their number, and the others at a random one.
#[test]
fn runs_pass_with_crashes_at_disk_calls() {
    let seeds: Vec<u64> = [0..3, 60..63, 120..123, 200..203].into_iter().flatten().collect();
    let runs = seeds.len() as u64;
    let mut total = Counts::default();
    for seed in seeds {
        let report = RunSpec::single_node(seed).run();
        assert!(report.has_passed(), "{report}");
        let counts = &report.counts;
        assert!(counts.disk_faults() > 0 || counts.storage_errors == 0, "a working disk rejects nothing: {report}");
        total.add(counts);
    }
    // Runs in which nothing happens would prove nothing.
    assert!(total.acknowledged >= 100 * runs && total.consumed >= total.acknowledged, "{total}");
    assert!(total.crashes >= runs && total.commits >= runs, "{total}");
    assert!(total.storage_errors > 0 && total.old_versions > 0, "{total}");
}

/// Seeds that end with 8 have `Durability::Memory`, so no response waits for the disk. The node writes the records once
/// the disk works again.
#[test]
fn memory_durability_keeps_records_when_the_disk_fails() {
    let mut disk_faults = 0;
    for seed in (8..60).step_by(10) {
        let report = RunSpec::single_node(seed).run();
        assert!(report.has_passed(), "{report}");
        assert_eq!((report.counts.crashes, report.counts.storage_errors), (0, 0), "{report}");
        disk_faults += report.counts.disk_faults();
    }
    assert!(disk_faults > 0, "no run had a full or failing disk");
}
