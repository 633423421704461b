//! Changes the records that the auditors read in a run with transactions. The checker must notice.

use std::sync::LazyLock;

use bytes::Bytes;
use shore_base::Instant;
use shore_check::{Checker, ReadRecords, RunReport, RunSpec};

/// The first run with aborted transactions.
static REPORT: LazyLock<RunReport> = LazyLock::new(|| {
    let reports = (0..).map(|seed| RunSpec::single_node(seed).with_trace().run());
    let report = reports
        .into_iter()
        .find(|report| report.counts.transactions_aborted > 0)
        .expect("half of the seeds have transactions");
    assert!(report.has_passed(), "{report}");
    assert!(report.counts.transactions_committed > 5, "{report}");
    report
});

/// Checks the run again with changed records. Returns the numbers of the broken invariants.
fn invariants_broken_by(report: &RunReport, change: impl FnOnce(&mut ReadRecords)) -> Vec<String> {
    let mut checker = Checker::default();
    for event in &report.events {
        checker.observe(event);
    }
    let mut committed = report.committed_records.clone();
    change(&mut committed);
    checker.finish(Instant::ZERO, &report.all_records, &committed, &[]);
    let mut invariants: Vec<String> =
        checker.violations().iter().map(|violation| violation.invariant[..2].to_owned()).collect();
    invariants.sort_unstable();
    invariants.dedup();
    invariants
}

#[test]
fn the_checker_notices_aborted_records() {
    let invariants = invariants_broken_by(&REPORT, |read| *read = REPORT.all_records.clone());
    assert!(invariants.contains(&"42".to_owned()), "{invariants:?}");
}

#[test]
fn the_checker_notices_lost_duplicate_and_reordered_records() {
    assert_eq!(invariants_broken_by(&REPORT, |_| {}), [""; 0]);
    let first_record = |topic: &str, read: &ReadRecords| {
        let topic_partition = read.keys().find(|(name, _)| name == topic).expect("the topic was read").clone();
        let first = *read[&topic_partition].keys().next().expect("the partition has records");
        (topic_partition, first)
    };
    let lose = |topic: &'static str| {
        move |read: &mut ReadRecords| {
            let (topic_partition, first) = first_record(topic, read);
            read.get_mut(&topic_partition).expect("the partition was read").remove(&first);
        }
    };
    assert_eq!(
        invariants_broken_by(&REPORT, lose("copy")),
        ["39", "41"],
        "the transaction and the copy are incomplete"
    );
    assert!(
        invariants_broken_by(&REPORT, lose("source")).contains(&"39".to_owned()),
        "the copy has a record that its source lacks"
    );
    let duplicate = |read: &mut ReadRecords| {
        let (topic_partition, first) = first_record("copy", read);
        let log = read.get_mut(&topic_partition).expect("the partition was read");
        let value = log[&first].clone();
        log.insert(i64::MAX, value);
    };
    assert_eq!(invariants_broken_by(&REPORT, duplicate), ["28", "39"]);
    let reverse = |read: &mut ReadRecords| {
        let (topic_partition, _) = first_record("copy", read);
        let log = read.get_mut(&topic_partition).expect("the partition was read");
        let offsets: Vec<i64> = log.keys().copied().collect();
        let mut values: Vec<Bytes> = log.values().cloned().collect();
        values.reverse();
        *log = offsets.into_iter().zip(values).collect();
    };
    assert_eq!(invariants_broken_by(&REPORT, reverse), ["28"]);
}
