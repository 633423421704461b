use shore_base::Random;
use shore_log::storage::StoreOp;
use shore_log::{AbortedTransaction, LogConfig, Origin};
use shore_wire::batch::{ControlKind, end_transaction_marker};

use crate::crashing_store::CrashingStore;
use crate::support::{
    Disk, NOW, at, batch, batch_ranges, idempotent_batch, recover_without_flush, small_segments, transactional,
};

/// Executes a random number of the ops, as a failing store may do.
fn execute_some(disk: &mut Disk, ops: Vec<StoreOp>, random: &mut Random) {
    let kept = random.below(ops.len() as u64 + 1) as usize;
    let mut ops = ops.into_iter();
    for op in ops.by_ref().take(kept) {
        disk.store.apply(op).expect("stored");
    }
    if let Some(StoreOp::Append { file, position, bytes }) = ops.next() {
        let written = random.below(bytes.len() as u64 + 1) as usize;
        if written > 0 {
            disk.store.apply(StoreOp::Append { file, position, bytes: bytes.slice(..written) }).expect("stored");
        }
    }
}

fn aborted(disk: &Disk) -> Vec<AbortedTransaction> {
    disk.log.aborted_transactions(disk.log.start_offset(), disk.log.end_offset())
}

#[test]
fn a_failed_store_call_undoes_appends_and_repairs_the_files() {
    for seed in 0..60 {
        let mut random = Random::stream(seed, "rewind");
        let mut disk = Disk::new(LogConfig {
            producer_id_expiration_ms: i64::MAX,
            transaction_verification: false,
            ..small_segments()
        });
        let mut sequence = 0;
        let mut transactions = 0;
        for step in 0..40 {
            if random.percent(5) {
                // Delete all records. The store may fail to delete the files.
                disk.log.set_high_watermark(disk.log.durable_end());
                disk.log.maintain(at(8 * 86_400_000));
            }
            let before = disk.clone();
            let before_failure = (sequence, transactions);
            for _ in 0..random.below(6) {
                let records = 1 + random.below(4) as i32;
                // Producer 1 is idempotent. Producer 2 begins transactions that are aborted.
                disk.append_in_epoch(step / 10, &idempotent_batch(1, 0, sequence, records as usize));
                sequence += records;
                if random.percent(50) {
                    disk.append_in_epoch(step / 10, &transactional(2, 0, transactions, 1));
                    transactions += 1;
                }
                if random.percent(30) {
                    let marker = end_transaction_marker(ControlKind::Abort, 2, 0, 0, NOW.as_millis());
                    let origin = Origin::Marker { leader_epoch: step / 10, transaction_version: 0 };
                    disk.log.append(&marker, origin, NOW).expect("a marker");
                }
            }
            if random.percent(60) {
                disk.flush();
                continue;
            }
            let ops = disk.log.take_ops();
            execute_some(&mut disk, ops, &mut random);
            disk.log.store_failed();
            (sequence, transactions) = before_failure;
            let mut expected = before;
            assert_eq!(disk.log.end_offset(), expected.log.end_offset());
            assert_eq!(disk.log.producers().encode(), expected.log.producers().encode());
            assert_eq!(disk.log.segments().collect::<Vec<_>>(), expected.log.segments().collect::<Vec<_>>());
            assert_eq!(disk.log.latest_epoch(), expected.log.latest_epoch());
            assert_eq!(aborted(&disk), aborted(&expected));
            // The next calls may fail as well.
            while random.percent(40) {
                let ops = disk.log.take_ops();
                execute_some(&mut disk, ops, &mut random);
                disk.log.store_failed();
            }
            disk.flush();
            assert_eq!(disk.contents(), expected.contents());
            let (mut reopened, report) = disk.reopen();
            assert_eq!(reopened.log.end_offset(), expected.log.end_offset(), "seed {seed}, step {step}");
            assert!(reopened.contents().ends_with(&expected.contents()), "seed {seed}, step {step}");
            assert_eq!(report.truncated_bytes, 0, "the files are repaired");
            assert!(aborted(&reopened).ends_with(&aborted(&expected)), "seed {seed}, step {step}");
            if reopened.log.start_offset() < reopened.log.end_offset() {
                assert_eq!(reopened.log.producers().encode(), expected.log.producers().encode());
            }
        }
        disk.flush();
        disk.log.maintain(at(9 * 86_400_000));
        disk.flush();
        let mut reopened = disk.reopen().0;
        let contents = disk.contents();
        assert_eq!(reopened.log.end_offset(), disk.log.end_offset());
        assert!(reopened.contents().ends_with(&contents), "seed {seed}");
    }
}

#[test]
fn epochs_that_began_before_the_failed_append_are_kept() {
    let mut disk = Disk::new(small_segments());
    disk.append_in_epoch(0, &idempotent_batch(1, 0, 0, 1));
    disk.log.begin_epoch(4);
    disk.flush();
    disk.append_in_epoch(4, &idempotent_batch(1, 0, 1, 1));
    disk.append_in_epoch(6, &idempotent_batch(1, 0, 2, 1));
    disk.log.store_failed();
    assert_eq!((disk.log.end_offset(), disk.log.latest_epoch()), (1, Some(4)));
}

/// A segment that stayed would hide the records that are appended before it.
#[test]
fn a_truncation_deletes_its_segments_although_an_append_failed_with_it() {
    let mut disk = Disk::new(small_segments());
    for sequence in 0..100 {
        disk.append_in_epoch(0, &idempotent_batch(1, 0, sequence, 1));
    }
    disk.flush();
    assert!(disk.log.segments().count() > 1);
    let (mut disk, _) = recover_without_flush(disk.store, small_segments(), 0..1);
    disk.append_in_epoch(1, &idempotent_batch(1, 0, 1, 1));
    disk.log.take_ops();
    disk.log.store_failed();
    disk.flush();
    assert_eq!(disk.reopen().0.log.end_offset(), 1);
}

#[test]
fn all_files_are_written_after_the_first_store_call_failed() {
    let mut disk = Disk {
        log: shore_log::Log::create(crate::support::dir(), small_segments(), at(0)),
        ..Disk::new(small_segments())
    };
    disk.store = CrashingStore::default();
    disk.log.set_topic_id(shore_base::Uuid([3; 16]));
    disk.log.take_ops();
    disk.log.store_failed();
    disk.flush();
    let (reopened, _) = disk.reopen();
    assert_eq!(reopened.log.topic_id(), disk.log.topic_id());
    assert_eq!(reopened.store.current().list(&crate::support::dir()).len(), 2, ".log and partition.metadata");
}

/// Records that are marked as durable are kept if a store call fails, and stored later. Until then, the files hold a
/// prefix of the log.
#[test]
fn a_later_append_does_not_let_a_failed_store_call_undo_durable_records() {
    let mut disk = Disk::new(small_segments());
    disk.append(&batch(2)).unwrap();
    disk.log.mark_durable(2);
    disk.append(&batch(1)).unwrap();
    disk.log.store_failed();
    disk.flush();
    assert_eq!(disk.reopen().0.log.end_offset(), 3);
}

#[test]
fn durable_records_are_kept_after_a_failed_store_call() {
    for seed in 0..60 {
        let mut random = Random::stream(seed, "again");
        let mut disk = Disk::new(LogConfig { producer_id_expiration_ms: i64::MAX, ..small_segments() });
        let mut sequence = 0;
        for step in 0..40 {
            if random.percent(5) {
                disk.log.set_high_watermark(disk.log.durable_end());
                disk.log.maintain(at(8 * 86_400_000));
            }
            for _ in 0..random.below(6) {
                let records = 1 + random.below(4) as i32;
                disk.append_in_epoch(step / 10, &idempotent_batch(1, 0, sequence, records as usize));
                sequence += records;
                disk.log.mark_durable(disk.log.end_offset());
            }
            disk.log.evict(0);
            let start = disk.log.start_offset();
            let end = disk.log.end_offset();
            match random.below(10) {
                // More records are appended during a store call, which then fails.
                0..4 => {
                    let ops = disk.log.take_ops();
                    disk.append_in_epoch(step / 10, &idempotent_batch(1, 0, sequence, 2));
                    sequence += 2;
                    disk.log.mark_durable(disk.log.end_offset());
                    execute_some(&mut disk, ops, &mut random);
                    disk.log.store_failed();
                    assert_eq!((disk.log.start_offset(), disk.log.end_offset()), (start, end + 2));
                }
                4..6 => disk.flush(),
                _ => {}
            }
            // A crash at this point only loses records at the end.
            let (mut after, _) = disk.reopen();
            let expected = disk.contents();
            let surviving = after.contents();
            assert!(after.log.end_offset() <= disk.log.end_offset(), "seed {seed}, step {step}");
            assert!(
                is_prefix(&surviving, &expected),
                "seed {seed}, step {step}: the files do not hold a prefix of the log"
            );
        }
        disk.flush();
        let mut reopened = disk.reopen().0;
        let contents = disk.contents();
        assert_eq!(reopened.log.end_offset(), i64::from(sequence));
        assert!(reopened.contents().ends_with(&contents), "seed {seed}");
        assert_eq!(reopened.log.producers().encode(), disk.log.producers().encode());
    }
}

/// Whether the surviving batches are a prefix of the log without gaps. They may include older batches, which the log
/// has deleted.
fn is_prefix(surviving: &[u8], expected: &[u8]) -> bool {
    let surviving = batch_ranges(surviving);
    let expected = batch_ranges(expected);
    let has_no_gaps = surviving.windows(2).all(|pair| pair[0].1 + 1 == pair[1].0);
    let start = expected.first().map_or(i64::MAX, |batch| batch.0);
    let in_log: Vec<_> = surviving.into_iter().filter(|batch| batch.0 >= start).collect();
    has_no_gaps && expected.starts_with(&in_log)
}
