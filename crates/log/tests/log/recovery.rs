use std::collections::BTreeMap;

use bytes::Bytes;
use shore_base::{Random, Uuid};
use shore_log::storage::{ReadRange, StoreOp};
use shore_log::{AbortedTransaction, LogConfig, Origin};
use shore_wire::batch::{self, ControlKind, end_transaction_marker};

use crate::support::{
    Disk, NOW, at, batch_ranges, dir, idempotent_batch, recover, recover_range, small_segments, transactional,
};

/// The state of a log by its end offset.
type States = BTreeMap<i64, State>;
/// The producers, the end offset of each epoch, and the aborted transactions.
type State = (Bytes, Vec<(i32, i64)>, Vec<AbortedTransaction>);

fn epochs(disk: &Disk) -> Vec<(i32, i64)> {
    (0..6).map(|epoch| disk.log.end_offset_for_epoch(epoch)).collect()
}

fn state(disk: &Disk) -> State {
    let aborted = disk.log.aborted_transactions(disk.log.start_offset(), disk.log.end_offset());
    (disk.log.producers().encode(), epochs(disk), aborted)
}

/// Writes batches of several producers, epochs and segments, and runs checkpoints, retention and a shutdown in between.
/// Calls `after_op` after each op with the states so far and whether it was the last op of its call.
fn run_workload(seed: u64, mut after_op: impl FnMut(&Disk, &States, bool)) {
    let mut random = Random::stream(seed, "recovery");
    let mut disk = Disk::new(LogConfig { transaction_verification: false, ..small_segments() });
    disk.log.set_topic_id(Uuid([7; 16]));
    let mut states = States::new();
    let mut sequences = [0_i32; 3];
    states.insert(0, state(&disk));
    for step in 0..60 {
        for _ in 0..1 + random.below(3) {
            let producer = random.below(3) as usize;
            let records = 1 + random.below(4) as usize;
            // Producer 0 does not use transactions.
            let batch = if producer == 0 { idempotent_batch } else { transactional };
            let appended = disk.append_in_epoch(step / 12, &batch(producer as i64, 0, sequences[producer], records));
            sequences[producer] += records as i32;
            states.insert(appended.last_offset + 1, state(&disk));
        }
        if random.percent(40) {
            let kind = if random.percent(70) { ControlKind::Abort } else { ControlKind::Commit };
            let marker = end_transaction_marker(kind, 1 + random.below(2) as i64, 0, 0, NOW.as_millis());
            let origin = Origin::Marker { leader_epoch: step / 12, transaction_version: 0 };
            let appended = disk.log.append(&marker, origin, NOW).expect("a marker");
            states.insert(appended.last_offset + 1, state(&disk));
        }
        match step {
            20 => disk.log.close(),
            35 => {
                let mut config = disk.log.config().clone();
                config.retention_bytes = 4000;
                disk.log.set_config(config);
                disk.log.set_high_watermark(disk.log.durable_end());
                assert!(disk.log.maintain(NOW) > 0);
                // A crash may undo the deletion by retention and its effect on the epochs, so do not compare earlier
                // epochs.
                for (_, epochs, _) in states.values_mut() {
                    epochs.clear();
                }
            }
            45 => {
                disk.log.maintain(at(60_000));
                for (_, epochs, _) in states.values_mut() {
                    epochs.clear();
                }
            }
            _ => {}
        }
        let ops = disk.log.take_ops();
        let end = disk.log.end_offset();
        let last = ops.len() - 1;
        for (index, op) in ops.into_iter().enumerate() {
            disk.store.apply(op).expect("stored");
            after_op(&disk, &states, index == last);
        }
        disk.log.mark_stored(end);
    }
}

/// Checks a log that was opened after a crash. `written` is the log before the crash.
fn check(disk: &Disk, written: &mut Disk, states: &States) {
    let end = disk.log.end_offset();
    let mut disk = disk.clone();
    let contents = disk.contents();
    let everything = written.contents();
    let from = batch::batches(&everything)
        .take_while(|view| view.as_ref().is_ok_and(|view| view.base_offset() < disk.log.start_offset()))
        .map(|view| view.expect("a batch").size())
        .sum::<usize>();
    // If the crash undid a deletion by retention, the log has more batches at its start.
    if disk.log.start_offset() >= written.log.start_offset() {
        assert!(everything[from..].starts_with(&contents), "the batches differ");
    }
    let batches = batch_ranges(&contents);
    assert!(batches.windows(2).all(|pair| pair[0].1 + 1 == pair[1].0), "{batches:?}");
    let (producers, epochs, aborted) = states.get(&end).expect("the log ends at the end of a batch");
    assert_eq!(disk.log.producers().encode(), *producers, "producers at {end}");
    let in_log = |found: &&AbortedTransaction| found.last_offset >= disk.log.start_offset();
    assert!(state(&disk).2.iter().eq(aborted.iter().filter(in_log)), "aborted at {end}: {aborted:?}");
    if !epochs.is_empty() {
        let found = self::epochs(&disk);
        // Epochs without remaining records are missing. The others have the same end offset.
        let latest = disk.log.latest_epoch();
        for (epoch, (found, expected)) in (0..).zip(found.iter().zip(epochs)) {
            if latest.is_some_and(|latest| epoch <= latest) {
                assert_eq!(found, expected, "epoch {epoch} at {end}");
            }
        }
    }
}

#[test]
fn a_log_can_be_opened_after_a_crash_at_any_point() {
    for seed in 0..2 {
        let mut cases = 0;
        let mut synced_end = 0;
        run_workload(seed, |disk, states, is_last_op| {
            let mut written = disk.clone();
            let mut last_end = synced_end;
            let unsynced = disk.store.unsynced();
            for kept in unsynced.saturating_sub(4)..=unsynced {
                for torn in [0, 1, 60, 100] {
                    let mut store = disk.store.clone();
                    store.crash_at(kept, torn);
                    let (reopened, _) = recover(store, small_segments());
                    assert!(reopened.log.end_offset() >= last_end, "more surviving ops must not lead to a shorter log");
                    last_end = reopened.log.end_offset();
                    check(&reopened, &mut written, states);
                    // After a recovery there is nothing left to repair.
                    let (reopened_twice, report) = reopened.reopen();
                    assert_eq!(report.truncated_bytes, 0);
                    assert_eq!(reopened_twice.log.end_offset(), reopened.log.end_offset());
                    cases += 1;
                }
            }
            if unsynced == 0 {
                synced_end = last_end;
            }
            if is_last_op {
                assert_eq!(last_end, disk.log.end_offset(), "stored batches survive the end of the process");
            }
        });
        assert!(cases > 1000, "{cases}");
    }
}

#[test]
fn a_log_can_be_truncated_at_any_offset() {
    for seed in 0..3 {
        let mut last = None;
        run_workload(seed, |disk, states, is_last_op| {
            if is_last_op {
                last = Some((disk.clone(), states.clone()));
            }
        });
        let (mut written, states) = last.expect("a store call");
        let start = written.log.start_offset();
        for limit in start..=written.log.end_offset() {
            let (reopened, _) = recover_range(written.store.clone(), small_segments(), start..limit);
            let whole_batches = states.keys().copied().filter(|&end| end <= limit).max();
            assert_eq!(Some(reopened.log.end_offset()), whole_batches, "truncated at {limit}");
            // An empty log has no producer state.
            if reopened.log.end_offset() > start {
                check(&reopened, &mut written, &states);
            }
            let (mut reopened_twice, report) = reopened.reopen();
            assert_eq!((reopened_twice.log.end_offset(), report.truncated_bytes), (reopened.log.end_offset(), 0));
            let next = reopened_twice.log.end_offset();
            assert_eq!(reopened_twice.append_in_epoch(9, &idempotent_batch(7, 0, 0, 1)).base_offset, next);
        }
        // The leader has none of these records: the log becomes empty.
        for (offsets, expected) in [(3..3, 3), (5_000..i64::MAX, 5_000)] {
            let (reopened, _) = recover_range(written.store.clone(), small_segments(), offsets);
            assert_eq!((reopened.log.start_offset(), reopened.log.end_offset()), (expected, expected));
            assert_eq!(reopened.reopen().0.log.end_offset(), expected);
            assert_eq!((reopened.log.latest_epoch(), reopened.reopen().0.log.latest_epoch()), (None, None));
        }
    }
}

#[test]
fn almost_nothing_is_scanned_after_a_clean_shutdown() {
    let mut disk = Disk::new(small_segments());
    for n in 0..100 {
        disk.append_in_epoch(0, &idempotent_batch(1, 0, n, 1));
    }
    disk.log.close();
    disk.flush();
    let (reopened, report) = disk.reopen();
    assert!(report.scanned_bytes < 500, "{report:?}");
    assert_eq!(reopened.log.end_offset(), 100);
    assert!(reopened.store.unsynced() == disk.store.unsynced(), "there must be nothing to repair");
}

#[test]
fn lost_or_damaged_indexes_and_snapshots_are_rebuilt() {
    let mut disk = Disk::new(small_segments());
    for n in 0..60 {
        disk.append_in_epoch(n / 20, &idempotent_batch(i64::from(n % 2), 0, n / 2, 1));
    }
    disk.log.close();
    disk.flush();
    let contents = disk.contents();
    let expected = state(&disk);
    let entries = disk.store.current().list(&dir());
    for entry in entries.iter().filter(|entry| !entry.file.base_name().ends_with(".log")) {
        let whole = disk
            .store
            .current()
            .read(&ReadRange { file: entry.file.clone(), position: 0, len: entry.len })
            .expect("the file exists");
        let mut flipped = whole.to_vec();
        if let Some(byte) = flipped.first_mut() {
            *byte ^= 0x40;
        }
        // Changes all positions in an offset index, whose entries have 8 bytes.
        let mut shifted = whole.to_vec();
        for byte in shifted.iter_mut().skip(7).step_by(8) {
            *byte = byte.wrapping_add(1);
        }
        let replaced = |bytes: Bytes| StoreOp::Replace { file: entry.file.clone(), bytes };
        let damages = [
            StoreOp::Delete { file: entry.file.clone() },
            replaced(Bytes::new()),
            replaced(whole.slice(..whole.len() / 2)),
            replaced(flipped.into()),
            replaced(shifted.into()),
            replaced(Bytes::from(vec![0xff; whole.len()])),
        ];
        for damage in damages {
            let mut store = disk.store.clone();
            store.apply(damage.clone()).expect("stored");
            let (mut reopened, _) = recover(store, small_segments());
            assert_eq!(reopened.contents(), contents, "{damage:?}");
            assert_eq!(state(&reopened), expected, "{damage:?}");
            reopened.append_in_epoch(9, &idempotent_batch(0, 0, 30, 1));
            reopened.flush();
            assert_eq!(reopened.reopen().0.log.end_offset(), 61, "{damage:?}");
        }
    }
}

#[test]
fn a_damaged_batch_in_the_active_segment_is_reported_or_ends_the_log() {
    let mut disk = Disk::new(small_segments());
    for n in 0..20 {
        disk.append_in_epoch(0, &idempotent_batch(1, 0, n, 1));
    }
    disk.flush();
    let active = disk.log.segments().last().expect("a segment");
    let file = dir().join(&format!("{:020}.log", active.base_offset));
    let whole = disk
        .store
        .current()
        .read(&ReadRange { file: file.clone(), position: 0, len: u64::MAX })
        .expect("the file exists");
    let batches = batch_ranges(&whole);
    for at in (0..whole.len()).step_by(7) {
        let mut bytes = whole.to_vec();
        bytes[at] ^= 0x10;
        let mut store = disk.store.clone();
        store.apply(StoreOp::Replace { file: file.clone(), bytes: bytes.into() }).expect("stored");
        let (reopened, report) = recover(store, small_segments());
        let size = whole.len() / batches.len();
        // The checksum does not cover base offset and leader epoch.
        let is_unchecked = (0..8).contains(&(at % size)) || (12..16).contains(&(at % size));
        if !is_unchecked {
            let offset = batches[at / size].0;
            if report.damaged_batch.is_some() {
                assert_eq!(report.damaged_batch, Some(offset), "byte {at}");
                assert_eq!(reopened.log.damaged_from(), Some(active.base_offset));
                assert!(reopened.clone().read(offset, 20, 1_000, true).0.is_err(), "byte {at}");
            }
            assert!(if offset < 19 { reopened.log.end_offset() == 20 } else { report.truncated_bytes > 0 }, "{at}");
        }
    }
}

#[test]
fn a_wrong_base_offset_neither_moves_the_end_of_the_log_nor_removes_batches() {
    let mut disk = Disk::new(LogConfig::default());
    for n in 0..10 {
        disk.append_in_epoch(0, &idempotent_batch(1, 0, n * 2, 2));
    }
    disk.log.close();
    disk.flush();
    let file = dir().join(&format!("{:020}.log", 0));
    let whole =
        disk.store.current().read(&ReadRange { file: file.clone(), position: 0, len: u64::MAX }).expect("a file");
    // The batch, and the bits that change in the last two bytes of its offset.
    for (batch, bits) in [(0, 0x0001_u16), (3, 0x0004), (3, 0x0008), (8, 0x4000), (9, 0x0001), (9, 0x0010)] {
        let mut bytes = whole.to_vec();
        let mut store = disk.store.clone();
        let position = batch * whole.len() / 10;
        for (byte, bits) in bytes[position + 6..].iter_mut().zip(bits.to_be_bytes()) {
            *byte ^= bits;
        }
        store.apply(StoreOp::Replace { file: file.clone(), bytes: bytes.into() }).expect("stored");
        let (mut reopened, report) = recover(store, LogConfig::default());
        let offset = batch as i64 * 2;
        assert_eq!((reopened.log.end_offset(), report.truncated_bytes, report.damaged_batch), (20, 0, Some(offset)));
        assert!(reopened.read(offset, 20, 100_000, true).0.is_err(), "batch {batch}, bits {bits:#x}");
    }
}

#[test]
fn an_empty_log_keeps_its_topic_id() {
    let mut disk = Disk::new(small_segments());
    disk.log.set_topic_id(Uuid([9; 16]));
    disk.flush();
    let (reopened, report) = disk.reopen();
    assert_eq!(reopened.log.topic_id(), Some(Uuid([9; 16])));
    assert_eq!((reopened.log.start_offset(), reopened.log.end_offset(), report.scanned_bytes), (0, 0, 0));
}

#[test]
fn unknown_files_are_not_touched() {
    let mut disk = Disk::new(small_segments());
    disk.append_in_epoch(0, &idempotent_batch(1, 0, 0, 1));
    disk.flush();
    for name in ["notes.txt", "00000000000000000000.index.bak", "sub/00000000000000000000.log"] {
        disk.store.apply(StoreOp::Replace { file: dir().join(name), bytes: Bytes::from_static(b"x") }).expect("stored");
    }
    let before = disk.store.current().list(&dir());
    let (reopened, _) = disk.reopen();
    assert_eq!(reopened.log.end_offset(), 1);
    let after = reopened.store.current().list(&dir());
    assert!(before.iter().all(|entry| after.contains(entry)));
}
