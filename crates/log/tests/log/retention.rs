use shore_log::{CleanupPolicy, LogConfig};

use crate::support::{Disk, at, batch, batch_ranges, describe, dir};

fn config() -> LogConfig {
    LogConfig { segment_bytes: 2 * batch(1).len() as u32, ..LogConfig::default() }
}

fn filled_log(config: LogConfig, batches: i32) -> Disk {
    let mut disk = Disk::new(config);
    for n in 0..batches {
        disk.append_in_epoch(n / 3, &batch(1));
    }
    disk.flush();
    disk.log.set_high_watermark(i64::from(batches));
    disk
}

fn names(disk: &Disk) -> Vec<String> {
    disk.store.current().list(&dir()).iter().map(|entry| entry.file.base_name().to_owned()).collect()
}

#[test]
fn retention_bytes_deletes_the_oldest_segments() {
    let size = batch(1).len() as i64;
    for (retention_bytes, start) in [(-1, 0), (10 * size, 0), (9 * size, 0), (8 * size, 2), (size, 8), (0, 10)] {
        let mut disk = filled_log(LogConfig { retention_bytes, retention_ms: -1, ..config() }, 10);
        disk.log.maintain(at(0));
        disk.flush();
        assert_eq!(disk.log.start_offset(), start, "{retention_bytes}");
        assert!(disk.log.high_watermark() >= start && disk.log.end_offset() == 10);
    }
}

#[test]
fn retention_ms_deletes_segments_by_their_largest_timestamp() {
    let mut disk = filled_log(LogConfig { retention_ms: 1000, ..config() }, 10);
    assert_eq!(disk.log.maintain(at(1000)), 0);
    assert_eq!(disk.log.maintain(at(1001)), 5, "the active segment is rolled and deleted too");
    assert_eq!((disk.log.start_offset(), disk.log.end_offset()), (10, 10));
    assert_eq!(disk.log.maintain(at(9999)), 0, "an empty active segment is not deleted");
    disk.flush();
    let (mut reopened, _) = disk.reopen();
    assert_eq!((reopened.log.start_offset(), reopened.log.end_offset()), (10, 10), "offsets continue after a restart");
    assert_eq!(reopened.append_in_epoch(9, &batch(1)).base_offset, 10);
}

#[test]
fn records_above_the_high_watermark_are_not_deleted() {
    for (high_watermark, start) in [(0, 0), (1, 0), (2, 2), (5, 4), (9, 8), (10, 10)] {
        let mut disk = filled_log(LogConfig { retention_ms: 0, ..config() }, 10);
        disk.log.set_high_watermark(high_watermark);
        disk.log.maintain(at(100));
        assert_eq!(disk.log.start_offset(), start, "{high_watermark}");
    }
}

#[test]
fn retention_does_not_apply_to_compacted_topics() {
    let cleanup_policy = CleanupPolicy { delete: false, compact: true };
    let mut disk = filled_log(LogConfig { retention_ms: 0, retention_bytes: 0, cleanup_policy, ..config() }, 10);
    assert_eq!(disk.log.maintain(at(100_000)), 0);
}

#[test]
fn files_are_renamed_at_once_and_deleted_after_a_delay() {
    let mut disk =
        filled_log(LogConfig { retention_bytes: 4 * batch(1).len() as i64, file_delete_delay_ms: 500, ..config() }, 10);
    disk.log.maintain(at(0));
    disk.flush();
    assert_eq!(disk.log.start_offset(), 6);
    assert_eq!(batch_ranges(&disk.contents())[0].0, 6);
    let deleted = names(&disk).iter().filter(|name| name.ends_with(".deleted")).count();
    assert_eq!(deleted, 3 * 3 + 2, "three segments, the first without a snapshot");
    assert_eq!(disk.log.next_deletion(), Some(at(500)));
    assert_eq!(disk.log.end_offset_for_epoch(1), (1, 6), "the first epoch begins at the start offset");
    disk.log.maintain(at(499));
    disk.flush();
    assert!(names(&disk).iter().any(|name| name.ends_with(".deleted")));

    // If the process ends before that, the next start deletes them.
    let (mut reopened, _) = disk.reopen();
    assert!(!names(&reopened).iter().any(|name| name.ends_with(".deleted")));
    assert_eq!(reopened.contents(), disk.contents());

    disk.log.maintain(at(500));
    disk.flush();
    assert_eq!(names(&disk), names(&reopened));
    assert_eq!(disk.log.next_deletion(), None);
}

#[test]
fn a_shorter_delay_does_not_wait_for_earlier_deletions() {
    let mut disk = filled_log(config(), 10);
    for (before, file_delete_delay_ms) in [(2, 9_000), (4, 500)] {
        disk.log.set_config(LogConfig { file_delete_delay_ms, ..config() });
        disk.log.delete_records(before).unwrap();
        disk.log.maintain(at(0));
    }
    assert_eq!(disk.log.next_deletion(), Some(at(500)));
}

#[test]
fn the_last_segment_is_synced_before_all_others_are_deleted() {
    let mut disk = filled_log(LogConfig { retention_ms: 0, ..config() }, 10);
    disk.log.maintain(at(1));
    let ops = describe(&disk.log.take_ops());
    let since_creation = ops.iter().skip_while(|op| *op != "append 00000000000000000010.log 0");
    assert!(since_creation.take_while(|op| !op.starts_with("rename")).any(|op| op == "sync"), "{ops:?}");
}
