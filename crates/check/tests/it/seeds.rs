//! A few simulated runs with crashes and disk faults. `cargo xtask test --long seeds` runs 2,000 seeds.

use shore_broker::Durability;
use shore_check::{Crash, RunSpec, Settings};

/// The first seeds crash at the disk call with their number, and the others at a random one.
#[test]
fn runs_pass_with_crashes_at_disk_calls() {
    let seeds: Vec<u64> = [0..6, 60..66, 120..126, 200..206].into_iter().flatten().collect();
    let count = seeds.len() as u64;
    let mut crashes = 0;
    let mut acknowledged = 0;
    let mut consumed = 0;
    let mut commits = 0;
    let mut with_disk_faults = 0;
    let mut with_storage_errors = 0;
    for seed in seeds {
        let report = RunSpec::single_node(seed).run();
        assert!(report.has_passed(), "{report}");
        crashes += report.counts.crashes;
        acknowledged += report.counts.acknowledged;
        consumed += report.counts.consumed;
        commits += report.counts.commits;
        let disk_faults = report.counts.disk_faults();
        let storage_errors = report.counts.storage_errors;
        assert!(disk_faults > 0 || storage_errors == 0, "a working disk rejects nothing: {report}");
        with_disk_faults += u64::from(disk_faults > 0);
        with_storage_errors += u64::from(storage_errors > 0);
    }
    // Runs in which nothing happens would prove nothing.
    assert!(crashes >= count, "{crashes} crashes in {count} runs");
    assert!(acknowledged >= 100 * count, "{acknowledged} records acknowledged in {count} runs");
    assert!(consumed >= acknowledged, "{consumed} records consumed, {acknowledged} acknowledged");
    assert!(commits >= count, "{commits} commits in {count} runs");
    assert!(with_disk_faults >= count / 4, "{with_disk_faults} of {count} runs had a full or failing disk");
    assert!(
        with_storage_errors >= with_disk_faults / 2,
        "producers got storage errors in {with_storage_errors} of {with_disk_faults} runs with disk faults"
    );
}

/// With this durability no response waits for the disk. The node writes the records once the disk works again.
#[test]
fn memory_durability_keeps_records_when_the_disk_fails() {
    let mut with_disk_faults = 0;
    for seed in 0..16 {
        let settings = Settings { durability: Durability::Memory, crash: Crash::Never, ..Settings::of_seed(seed) };
        let report = RunSpec::with_settings(seed, settings).run();
        assert!(report.has_passed(), "{report}");
        assert_eq!((report.counts.crashes, report.counts.storage_errors), (0, 0), "{report}");
        with_disk_faults += u32::from(report.counts.disk_faults() > 0);
    }
    assert!(with_disk_faults >= 5, "{with_disk_faults} runs had a full or failing disk");
}

/// The node acknowledges records before the disk has synced them, and loses its power.
#[test]
fn the_checker_notices_records_that_are_acknowledged_too_early() {
    let settings = |seed| Settings { durability: Durability::Memory, crash: Crash::Power, ..Settings::of_seed(seed) };
    let caught = (0..20).filter(|seed| {
        let report = RunSpec::with_settings(*seed, settings(*seed)).run();
        report
            .violations
            .iter()
            .any(|violation| violation.invariant.starts_with("6:") || violation.invariant.starts_with("8:"))
    });
    assert!(caught.count() > 0, "no run reported the lost records");
}

#[test]
fn a_fenced_abort_may_pass_for_a_retry_if_the_successor_uses_an_old_version() {
    let report = RunSpec::single_node(692).run();
    assert!(report.has_passed(), "{report}");
}

/// The power loss alone loses the records. Only the repairs of links stay, as they always do.
#[test]
fn shrinking_removes_the_faults_that_a_failure_does_not_need() {
    let settings = Settings { crash_at_call: Some(200), durability: Durability::Memory, crash: Crash::Power };
    let mut specs = (0..20).map(|seed| RunSpec::with_settings(seed, settings));
    let failing = specs.find(|spec| !spec.run().has_passed()).expect("a run loses records");
    let script = failing.shortest_script();
    assert!(script.iter().all(|line| line.contains(" heal-link ")), "{script:?}");
}
