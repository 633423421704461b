//! DeleteRecords, after which a log can begin in the middle of a segment.

use shore_log::storage::StoreOp;
use shore_log::{AbortedTransaction, LogConfig, ReadError};
use shore_wire::batch;
use shore_wire::error::ErrorCode;

use crate::support::{Disk, at, batch as batch_of_records, recover_from, small_segments};

fn filled_log() -> Disk {
    let mut disk = Disk::new(small_segments());
    for epoch in 0..30 {
        disk.append_in_epoch(epoch / 10, &batch_of_records(2));
    }
    disk.flush();
    disk.log.set_high_watermark(50);
    disk
}

#[test]
fn delete_records_moves_the_start_offset_forward_only() {
    let mut disk = filled_log();
    let out_of_range = Err(ErrorCode::OffsetOutOfRange);
    assert_eq!(disk.log.start_within_segment(), None);
    for (before, start) in [(7, Ok(7)), (3, Ok(7)), (7, Ok(7)), (51, out_of_range), (-2, out_of_range), (-1, Ok(50))] {
        assert_eq!(disk.log.delete_records(before), start, "{before}");
    }
    assert_eq!(disk.log.start_offset(), 50);
    assert_eq!(disk.read(49, 60, 1000, true).0, Err(ReadError::OutOfRange { start: 50, end: 60 }));
    assert_eq!(disk.log.end_offset_for_epoch(1), (1, 50), "the first epoch begins at the start offset");
    assert_eq!(disk.log.aborted_transactions(50, 60), [] as [AbortedTransaction; 0]);
}

#[test]
fn segments_before_the_start_offset_are_deleted_under_every_cleanup_policy() {
    for config in [small_segments(), LogConfig { cleanup_policy: compact_only(), retention_ms: 0, ..small_segments() }]
    {
        let mut disk = filled_log();
        disk.log.set_config(config);
        let bases: Vec<i64> = disk.log.segments().map(|segment| segment.base_offset).collect();
        disk.log.delete_records(bases[2] + 1).expect("below the high watermark");
        assert_eq!(disk.log.segments().count(), bases.len());
        assert_eq!(disk.log.maintain(at(0)), 2);
        assert_eq!((disk.log.start_offset(), disk.log.start_within_segment()), (bases[2] + 1, Some(bases[2] + 1)));
        let first = disk.log.segments().next().expect("a segment").base_offset;
        assert_eq!(first, bases[2]);
    }
}

#[test]
fn retention_keeps_a_second_damaged_segment_as_long_as_its_successor() {
    let mut disk = filled_log();
    let bases: Vec<i64> = disk.log.segments().map(|segment| segment.base_offset).collect();
    disk.log.mark_damaged(bases[0]);
    disk.log.mark_damaged(bases[2]);
    disk.log.set_config(LogConfig { retention_bytes: 0, ..small_segments() });
    // The fourth segment stays, because it is not committed.
    disk.log.set_high_watermark(bases[3]);
    disk.log.maintain(at(0));
    assert_eq!(disk.log.start_offset(), bases[2]);
}

fn compact_only() -> shore_log::CleanupPolicy {
    shore_log::CleanupPolicy { delete: false, compact: true }
}

#[test]
fn the_active_segment_is_kept_after_all_records_were_deleted() {
    let mut disk = Disk::new(LogConfig::default());
    disk.append_in_epoch(0, &batch_of_records(5));
    disk.flush();
    disk.log.set_high_watermark(5);
    assert_eq!(disk.log.delete_records(-1), Ok(5));
    assert_eq!(disk.log.maintain(at(0)), 0);
    assert_eq!((disk.log.segments().count(), disk.log.start_offset(), disk.log.end_offset()), (1, 5, 5));
}

#[test]
fn the_start_offset_survives_a_crash_at_any_point_of_a_deletion() {
    let mut disk = filled_log();
    disk.store.apply(StoreOp::Sync { directory: crate::support::dir() }).expect("stored");
    let start = disk.log.segments().nth(2).expect("a segment").base_offset + 1;
    disk.log.delete_records(start).expect("below the high watermark");
    disk.log.maintain(at(0));
    disk.log.maintain(at(60_000));
    let ops = disk.log.take_ops();
    let expected: Vec<_> = batch::batches(&disk.contents()).map(|view| view.expect("a batch").base_offset()).collect();
    assert!(ops.len() > 8);
    for op in ops {
        disk.store.apply(op).expect("stored");
        for kept in 0..=disk.store.unsynced() {
            let mut store = disk.store.clone();
            store.crash_at(kept, 0);
            let (mut reopened, report) = recover_from(store, small_segments(), start);
            assert_eq!(
                (reopened.log.start_offset(), reopened.log.end_offset(), report.truncated_bytes),
                (start, 60, 0)
            );
            assert_eq!(reopened.log.end_offset_for_epoch(1), disk.log.end_offset_for_epoch(1));
            let contents = reopened.contents();
            let found: Vec<_> = batch::batches(&contents).map(|view| view.expect("a batch").base_offset()).collect();
            assert_eq!(found, expected);
        }
    }
}

#[test]
fn a_log_that_ends_before_its_start_offset_is_replaced_by_an_empty_one() {
    let disk = filled_log();
    let (mut reopened, _) = recover_from(disk.store.clone(), small_segments(), 200);
    assert_eq!((reopened.log.start_offset(), reopened.log.end_offset()), (200, 200));
    assert_eq!(reopened.append_in_epoch(5, &batch_of_records(1)).base_offset, 200);
    reopened.flush();
    let (reopened_twice, report) = recover_from(reopened.store.clone(), small_segments(), 200);
    assert_eq!(
        (reopened_twice.log.start_offset(), reopened_twice.log.end_offset(), report.truncated_bytes),
        (200, 201, 0)
    );
}
