//! A flipped bit costs only its own batch.

use bytes::Bytes;
use shore_log::storage::{FileEntry, FileName, ReadRange, StoreOp};
use shore_log::{CleanupPolicy, LogConfig, Lookup, Origin, ReadError, Recovery};
use shore_wire::batch::{BATCH_HEADER, BatchBuilder, BatchOptions, batches};

use crate::support::*;

const BATCHES: i32 = 30;
const END: i64 = BATCHES as i64 * 2;
/// The position of the leader epoch in a batch. A log cannot always notice that it is wrong.
const LEADER_EPOCH: std::ops::Range<usize> = 12..16;

#[test]
fn all_batches_beside_a_damaged_header_can_be_read() {
    // Recovery scans all segments of a log without snapshots, and almost nothing of a closed one.
    for (is_closed, compact) in [(false, false), (true, false), (false, true), (true, true)] {
        let cleanup_policy = CleanupPolicy { compact, delete: !compact };
        let mut disk = Disk::new(LogConfig { cleanup_policy, ..small_segments() });
        for _ in 0..BATCHES {
            disk.append_in_epoch(0, &keyed_batch());
        }
        disk.log.close();
        disk.flush();
        if !is_closed {
            for offset in disk.log.snapshot_offsets() {
                disk.store.apply(StoreOp::Delete { file: dir().join(&format!("{offset:020}.snapshot")) }).unwrap();
            }
        }
        for offset in (0..END).step_by(2) {
            for byte in (0..=BATCH_HEADER).filter(|byte| !LEADER_EPOCH.contains(byte)) {
                // The low bytes of the offset, the length and the offset delta give the most plausible headers.
                let bits = if [7, 11, 26].contains(&byte) { 0..8 } else { 0..1 };
                for bit in bits {
                    let mut damaged = flip(&disk, &[(offset, byte, 1 << bit)]);
                    let expected: Vec<i64> = (0..END).step_by(2).filter(|other| *other != offset).collect();
                    let context = format!("bit {bit} of byte {byte} at offset {offset}, {is_closed}, {compact}");
                    assert_eq!(read_past_damage(&mut damaged), expected, "{context}");
                }
            }
        }
    }
}

#[test]
fn two_damaged_headers_cost_only_their_batches() {
    // The byte and the bits that flip: in the base offset, the length, the format version and the offset delta.
    let damages = [(6, 1), (10, 1), (11, 4), (16, 1), (26, 8)];
    for is_closed in [false, true] {
        let mut disk = Disk::new(LogConfig { index_interval_bytes: 500, ..LogConfig::default() });
        for _ in 0..BATCHES {
            disk.append_in_epoch(0, &keyed_batch());
        }
        if is_closed {
            disk.log.close();
        }
        disk.flush();
        for first in (0..END - 6).step_by(2) {
            for second in [first + 2, first + 4] {
                for ((byte, bits), (second_byte, second_bits)) in damages.iter().flat_map(|a| damages.map(|b| (*a, b)))
                {
                    // Neighbours whose offsets change in the same way confirm each other.
                    if (byte, second_byte, second) == (6, 6, first + 2) {
                        continue;
                    }
                    let mut damaged = flip(&disk, &[(second, second_byte, second_bits), (first, byte, bits)]);
                    let expected: Vec<i64> = (0..END).step_by(2).filter(|it| ![first, second].contains(it)).collect();
                    let context = format!("byte {byte} at {first}, byte {second_byte} at {second}, {is_closed}");
                    assert_eq!(read_past_damage(&mut damaged), expected, "{context}");
                }
            }
        }
    }
}

#[test]
fn a_last_batch_that_really_skips_offsets_is_not_damaged() {
    let mut disk = Disk::new(small_segments());
    for base_offset in [0, 5] {
        let batch = batch_at(&[1], BatchOptions { base_offset, leader_epoch: 0, ..BatchOptions::default() });
        disk.log.append(&batch, Origin::Replica, NOW).unwrap();
    }
    disk.flush();
    let log = disk.reopen().0.log;
    assert_eq!((log.end_offset(), log.damaged_from()), (6, None));
}

/// The leader's log was compacted before its topic got another cleanup policy.
#[test]
fn fetched_batches_that_skip_offsets_leave_no_gaps_between_segments() {
    let mut disk = Disk::new(small_segments());
    for base_offset in (0..200).step_by(2) {
        let batch = batch_at(&[1], BatchOptions { base_offset, leader_epoch: 0, ..BatchOptions::default() });
        disk.log.append(&batch, Origin::Replica, NOW).unwrap();
        disk.flush();
        let log = disk.reopen().0.log;
        assert_eq!((log.end_offset(), log.damaged_from()), (base_offset + 1, None));
    }
    assert!(disk.log.segments().count() > 1);
}

#[test]
fn an_interrupted_write_of_a_record_that_contains_a_batch_adds_no_records() {
    let mut disk = Disk::new(small_segments());
    let inner = batch_at(&[1], BatchOptions { base_offset: 5, ..BatchOptions::default() });
    let mut outer = BatchBuilder::new(BatchOptions::default());
    outer.append(NOW.as_millis(), None, Some(&inner), []);
    let outer = outer.finish();
    disk.append(&outer).unwrap();
    disk.flush();
    let truncate = StoreOp::Truncate { file: segment_file(0), len: outer.len() as u64 - 1 };
    disk.store.apply(truncate).unwrap();
    assert_eq!(disk.reopen().0.log.end_offset(), 0);
}

#[test]
fn a_clean_restart_does_not_forget_damage_within_a_transaction() {
    let mut disk =
        Disk::new(LogConfig { transaction_verification: false, index_interval_bytes: 1, ..LogConfig::default() });
    for sequence in 0..5 {
        disk.append(&transactional(7, 0, sequence, 1)).unwrap();
    }
    disk.flush();
    let mut damaged = flip(&disk, &[(1, BATCH_HEADER, 1)]);
    for op in damaged.log.store_damage() {
        damaged.store.apply(op).unwrap();
    }
    damaged.log.close();
    damaged.flush();
    assert!(damaged.reopen().0.log.may_lack_marker());
}

#[test]
fn recovery_does_not_load_a_huge_index() {
    let entry = |(suffix, len)| FileEntry { file: dir().join(&format!("{:020}.{suffix}", 0)), len };
    let files = [("index", 3 << 33), ("log", 100), ("timeindex", 3 << 33), ("txnindex", 3 << 33)].map(entry);
    let reads = Recovery::start(dir(), LogConfig::default(), 0, &files, NOW).next_reads();
    assert!(reads.iter().all(|read| read.len <= 10 << 20), "{reads:?}");
}

/// Opens a damaged copy of the log. Each flip has the offset of a batch, a position in it, and the bits. Later batches
/// must come first.
fn flip(disk: &Disk, flips: &[(i64, usize, u8)]) -> Disk {
    let mut store = disk.store.clone();
    for &(offset, byte, bits) in flips {
        let segment = disk.log.segments().find(|segment| segment.end_offset > offset).unwrap();
        let file = segment_file(segment.base_offset);
        let range = ReadRange { file: file.clone(), position: 0, len: u64::MAX };
        let mut bytes = store.current().read(&range).unwrap().to_vec();
        let before = batches(&bytes).flatten().take_while(|batch| batch.base_offset() < offset);
        let position: usize = before.map(|batch| batch.size()).sum();
        bytes[position + byte] ^= bits;
        store.apply(StoreOp::Replace { file, bytes: bytes.into() }).unwrap();
    }
    recover(store, disk.log.config().clone()).0
}

/// Reads as a follower does if no replica has the damaged batch. Returns the base offsets.
fn read_past_damage(disk: &mut Disk) -> Vec<i64> {
    let mut offsets = Vec::new();
    let mut from = 0;
    while from < disk.log.end_offset() {
        match disk.read(from, END, 400, true).0 {
            Ok((bytes, _)) => {
                let read: Vec<_> = batch_ranges(&bytes);
                offsets.extend(read.iter().map(|(first, ..)| first));
                let Some((_, last, _)) = read.last() else { break };
                from = last + 1;
            }
            Err(ReadError::Corrupt { .. }) => match disk.log.offset_after_damage(from) {
                Lookup::Ready(next) => from = next,
                Lookup::Load(ranges) => disk.load(&ranges),
            },
            Err(error) => panic!("{error:?}"),
        }
    }
    offsets
}

fn segment_file(base_offset: i64) -> FileName {
    dir().join(&format!("{base_offset:020}.log"))
}

fn keyed_batch() -> Bytes {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    for key in [b"a", b"b"] {
        builder.append(NOW.as_millis(), Some(key), Some(b"the value of a record"), []);
    }
    builder.finish()
}
