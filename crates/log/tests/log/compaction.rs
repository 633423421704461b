use shore_base::{Random, WallTime};
use shore_log::storage::{StoreCall, StoreOp, StoreReply, Token};
use shore_log::{CleanStep, Cleaned, CleanupPolicy, Compression, LogConfig, MapLimits, Origin};
use shore_wire::batch::{self, BatchBuilder, BatchOptions, ControlKind, end_transaction_marker};
use shore_wire::compress::Codec;
use std::collections::BTreeMap;

use crate::support::{Disk, NOW, at, dir, recover, stored};

const DAY: i64 = 86_400_000;

fn compacted_topic() -> LogConfig {
    LogConfig {
        cleanup_policy: CleanupPolicy { delete: false, compact: true },
        segment_bytes: 1000,
        index_interval_bytes: 200,
        transaction_verification: false,
        ..LogConfig::default()
    }
}

/// Builds a batch from text: `a=1` is a record with key and value, `a~` a tombstone.
fn records(options: BatchOptions, text: &str) -> bytes::Bytes {
    let mut builder = BatchBuilder::new(options);
    for record in text.split_whitespace() {
        let (key, value) = match record.split_once('=') {
            Some((key, value)) => (key, Some(value.as_bytes())),
            None => (record.trim_end_matches('~'), None),
        };
        builder.append(NOW.as_millis(), Some(key.as_bytes()), value, []);
    }
    builder.finish()
}

fn append(disk: &mut Disk, text: &str) {
    disk.append(&records(BatchOptions::default(), text)).expect("a batch");
}

fn append_transactional(disk: &mut Disk, producer_id: i64, base_sequence: i32, text: &str) {
    let options =
        BatchOptions { producer_id, producer_epoch: 0, base_sequence, transactional: true, ..BatchOptions::default() };
    disk.append(&records(options, text)).expect("the next sequence number");
}

fn append_marker(disk: &mut Disk, producer_id: i64, kind: ControlKind) {
    let marker = end_transaction_marker(kind, producer_id, 0, 0, NOW.as_millis());
    disk.log.append(&marker, Origin::Marker { leader_epoch: 0, transaction_version: 0 }, NOW).expect("a marker");
}

/// Closes the active segment, so that it can be cleaned.
fn roll(disk: &mut Disk) {
    let config = disk.log.config().clone();
    disk.log.set_config(LogConfig { segment_ms: 0, ..config.clone() });
    let mut builder = BatchBuilder::new(BatchOptions::default());
    let later = NOW.as_millis() + disk.log.end_offset();
    builder.append(later, Some(b"last"), Some(b"last"), []);
    disk.append(&builder.finish()).expect("a batch");
    disk.log.set_config(config);
    commit(disk);
}

/// Stores and commits all records.
fn commit(disk: &mut Disk) {
    disk.flush();
    disk.log.set_high_watermark(disk.log.end_offset());
}

/// Runs a round of compaction if anything can be cleaned. Calls `after_op` after each executed op.
fn clean_with(
    disk: &mut Disk,
    from: Option<i64>,
    now: WallTime,
    map_bytes: u64,
    mut after_op: impl FnMut(&Disk),
) -> Option<Cleaned> {
    let range = disk.log.cleanable_range(from, now).filter(|range| range.needs_cleaning(0))?;
    let limits = MapLimits { bytes: map_bytes, load_factor: 900_000_000 };
    let mut cleaning = disk.log.begin_cleaning(range, limits, now);
    loop {
        match cleaning.step(&mut disk.log, &mut 300).expect("undamaged segments") {
            CleanStep::Load(range) => {
                let request = StoreCall::Load { token: Token(0), reads: vec![range.clone()] };
                let StoreReply::Loaded { result, .. } = disk.store.execute(request) else { panic!("a load") };
                cleaning.add_loaded(&range, result.expect("loaded").remove(0));
            }
            CleanStep::Store(ops) => {
                for op in ops {
                    disk.store.apply(op).expect("stored");
                    after_op(disk);
                }
                cleaning.handle_stored(&mut disk.log, now);
            }
            CleanStep::Pause => {}
            CleanStep::Done(cleaned) => return Some(cleaned),
        }
    }
}

fn clean(disk: &mut Disk, from: Option<i64>, now: WallTime) -> Option<Cleaned> {
    clean_with(disk, from, now, 1 << 20, |_| {})
}

/// Describes each batch in a line: its offsets, whether it is a marker, its delete horizon and its records.
fn describe(disk: &mut Disk) -> Vec<String> {
    let contents = disk.contents();
    let lines = batch::batches(&contents).map(|view| {
        let view = view.expect("a batch");
        assert!(view.crc_matches());
        let mut line = format!("{}-{}", view.base_offset(), view.last_offset());
        if view.is_control() {
            line.push_str(" marker");
        }
        if let Some(horizon) = view.delete_horizon() {
            line.push_str(&format!(" until +{}", horizon - NOW.as_millis()));
        }
        let found = view.records(1 << 20).expect("records");
        for record in found.iter().map(|record| record.expect("a record")).filter(|_| !view.is_control()) {
            assert_eq!(record.timestamp / DAY, NOW.as_millis() / DAY, "timestamps are kept");
            let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
            let value = record.value.map_or("~".to_owned(), |value| format!("={}", text(value)));
            line.push_str(&format!(" {}:{}{value}", record.offset, text(record.key.unwrap_or_default())));
        }
        line
    });
    lines.collect()
}

#[test]
fn compaction_keeps_the_latest_record_of_each_key_at_its_offset() {
    let mut disk = Disk::new(compacted_topic());
    append(&mut disk, "a=1 b=1 c=1");
    append(&mut disk, "a=2");
    append(&mut disk, "b=2 d=1");
    roll(&mut disk);
    append(&mut disk, "a=3");
    commit(&mut disk);
    let cleaned = clean(&mut disk, None, NOW).expect("the log is dirty");
    assert_eq!(describe(&mut disk), ["0-2 2:c=1", "3-3 3:a=2", "4-5 4:b=2 5:d=1", "6-6 6:last=last", "7-7 7:a=3"]);
    assert_eq!((cleaned.to, cleaned.records_before, cleaned.records_after), (6, 6, 4));
    assert_eq!(clean(&mut disk, Some(cleaned.to), NOW), None, "the log is already clean");
    let (mut reopened, report) = disk.reopen();
    assert_eq!(describe(&mut reopened), describe(&mut disk));
    assert_eq!(report.truncated_bytes, 0);
}

#[test]
fn batches_that_keep_all_records_do_not_change() {
    let mut disk = Disk::new(compacted_topic());
    append(&mut disk, "a=1 b=1");
    append(&mut disk, "c=1 d=1");
    roll(&mut disk);
    let before = disk.contents();
    clean(&mut disk, None, NOW).expect("the log is dirty");
    assert_eq!(disk.contents(), before);
}

#[test]
fn tombstones_are_deleted_after_delete_retention_ms() {
    let mut disk = Disk::new(compacted_topic());
    append(&mut disk, "a=1 b=1");
    append(&mut disk, "a~");
    append(&mut disk, "c=1");
    roll(&mut disk);
    let cleaned = clean(&mut disk, None, at(5)).expect("the log is dirty");
    let horizon = 5 + DAY;
    let until = format!("2-2 until +{horizon} 2:a~");
    assert_eq!(describe(&mut disk), ["0-1 1:b=1", &until, "3-3 3:c=1", "4-4 4:last=last"]);
    let mut before_horizon = disk.clone();
    roll(&mut before_horizon);
    clean(&mut before_horizon, Some(cleaned.to), at(horizon - 1)).expect("the log is dirty");
    assert_eq!(describe(&mut before_horizon)[1], until, "the horizon does not change");
    roll(&mut disk);
    clean(&mut disk, Some(cleaned.to), at(horizon)).expect("the log is dirty");
    assert_eq!(describe(&mut disk), ["0-1 1:b=1", "3-3 3:c=1", "4-4 4:last=last", "5-5 5:last=last"]);
}

#[test]
fn aborted_records_are_deleted_and_later_their_markers() {
    let mut disk = Disk::new(compacted_topic());
    append(&mut disk, "a=1");
    append_transactional(&mut disk, 1, 0, "a=2 b=2");
    append_transactional(&mut disk, 2, 0, "c=2");
    append_marker(&mut disk, 1, ControlKind::Abort);
    append_marker(&mut disk, 2, ControlKind::Commit);
    append(&mut disk, "c=3");
    // Both producers write more batches, so the ones above are not their last and can be deleted.
    append_transactional(&mut disk, 1, 2, "x=1");
    append_transactional(&mut disk, 2, 1, "y=1");
    append_marker(&mut disk, 1, ControlKind::Commit);
    append_marker(&mut disk, 2, ControlKind::Commit);
    roll(&mut disk);
    assert_eq!(disk.log.aborted_transactions(0, 4).len(), 1);
    let first = clean(&mut disk, None, NOW).expect("the log is dirty");
    // The markers stay until a later round, because their transactions still had records in this one.
    assert_eq!(
        describe(&mut disk),
        [
            "0-0 0:a=1",
            "4-4 marker",
            "5-5 marker",
            "6-6 6:c=3",
            "7-7 7:x=1",
            "8-8 8:y=1",
            "9-9 marker",
            "10-10 marker",
            "11-11 11:last=last"
        ]
    );
    roll(&mut disk);
    let second = clean(&mut disk, Some(first.to), at(1)).expect("the log is dirty");
    let horizon = 1 + DAY;
    assert_eq!(describe(&mut disk)[1], format!("4-4 marker until +{horizon}"));
    assert_eq!(disk.log.aborted_transactions(0, 4), []);
    roll(&mut disk);
    clean(&mut disk, Some(second.to), at(horizon)).expect("the log is dirty");
    assert_eq!(describe(&mut disk)[..2], ["0-0 0:a=1", "6-6 6:c=3"]);
    assert!(describe(&mut disk).contains(&"9-9 marker".to_owned()), "the records of these transactions still exist");
}

#[test]
fn the_last_batch_of_a_producer_is_kept_without_records() {
    let mut disk = Disk::new(compacted_topic());
    let idempotent = |sequence| BatchOptions {
        producer_id: 5,
        producer_epoch: 3,
        base_sequence: sequence,
        ..BatchOptions::default()
    };
    disk.append(&records(idempotent(0), "a=1 b=1")).expect("the next sequence number");
    disk.append(&records(idempotent(2), "a=2 b=2")).expect("the next sequence number");
    append(&mut disk, "a=3 b=3");
    roll(&mut disk);
    clean(&mut disk, None, NOW).expect("the log is dirty");
    assert_eq!(describe(&mut disk), ["2-3", "4-5 4:a=3 5:b=3", "6-6 6:last=last"]);
    // Without snapshots, recovery restores the producer from the empty batch.
    for entry in disk.store.current().list(&dir()).iter().filter(|entry| entry.file.as_str().ends_with(".snapshot")) {
        disk.store.apply(StoreOp::Delete { file: entry.file.clone() }).expect("stored");
    }
    let (mut reopened, _) = disk.reopen();
    let appended = reopened.append(&records(idempotent(2), "a=2 b=2")).expect("a retry");
    assert!(appended.duplicate && appended.base_offset == 2);
    assert_eq!(reopened.append(&records(idempotent(4), "z=1")).expect("the next sequence number").base_offset, 7);
}

#[test]
fn open_transactions_and_new_records_are_not_cleaned() {
    let mut disk = Disk::new(compacted_topic());
    append(&mut disk, "a=1");
    roll(&mut disk);
    append_transactional(&mut disk, 1, 0, "b=1");
    roll(&mut disk);
    append(&mut disk, "a=2");
    roll(&mut disk);
    let bounds = |disk: &Disk, now| disk.log.cleanable_range(None, now).map(|range| range.first_uncleanable);
    assert_eq!(bounds(&disk, NOW), Some(1), "the transaction is open");
    append_marker(&mut disk, 1, ControlKind::Commit);
    commit(&mut disk);
    assert_eq!(bounds(&disk, NOW), Some(5));
    disk.log.set_high_watermark(2);
    assert_eq!(bounds(&disk, NOW), Some(1), "only the first segment is committed");
    commit(&mut disk);
    disk.log.set_config(LogConfig { min_compaction_lag_ms: 1000, ..compacted_topic() });
    assert_eq!(bounds(&disk, at(1000)), Some(1), "the second segment has a record with timestamp NOW + 1");
    assert_eq!(bounds(&disk, at(1001)), Some(3), "the third segment has a record with timestamp NOW + 3");
    assert_eq!(bounds(&disk, at(1003)), Some(5));
    assert_eq!(Disk::new(LogConfig::default()).log.cleanable_range(None, NOW), None, "not a compacted topic");
}

#[test]
fn a_log_needs_cleaning_by_dirty_ratio_or_by_age() {
    let mut disk = Disk::new(LogConfig { max_compaction_lag_ms: 1000, ..compacted_topic() });
    append(&mut disk, "a=1 b=2 c=3 d=4");
    roll(&mut disk);
    let all = disk.log.cleanable_range(None, NOW).expect("compacted");
    assert!(all.needs_cleaning(500_000_000) && !all.is_overdue && all.clean_bytes == 0);
    let cleaned = clean(&mut disk, None, NOW).expect("the log is dirty");
    let clean_bytes = disk.log.segments().next().expect("a segment").size;
    append(&mut disk, "a=5");
    roll(&mut disk);
    let some = disk.log.cleanable_range(Some(cleaned.to), NOW).expect("compacted");
    assert_eq!(some.clean_bytes, clean_bytes);
    assert!(all.is_dirtier_than(&some) && !some.is_dirtier_than(&all));
    let ratio = some.dirty_bytes * 1_000_000_000 / (some.dirty_bytes + some.clean_bytes);
    assert!(some.needs_cleaning(ratio - 1) && !some.needs_cleaning(ratio + 1));
    let late = disk.log.cleanable_range(Some(cleaned.to), at(1005)).expect("compacted");
    assert!(late.is_overdue && late.needs_cleaning(1_000_000_000));
    let reopened = disk.reopen().0.log;
    let overdue = |now| reopened.cleanable_range(Some(cleaned.to), now).map(|range| range.is_overdue);
    // After recovery nothing is committed yet, but the age of the records is known.
    assert_eq!((overdue(at(1004)), overdue(at(1005))), (Some(false), Some(true)));
}

#[test]
fn small_adjacent_segments_are_merged() {
    let mut disk = Disk::new(LogConfig { segment_bytes: 400, ..compacted_topic() });
    for n in 0..40 {
        append(&mut disk, &format!("k{}={n}", n % 3));
    }
    roll(&mut disk);
    let before = disk.log.segments().count();
    let cleaned = clean(&mut disk, None, NOW).expect("the log is dirty");
    assert_eq!(cleaned.segments_before, before - 1);
    // The sizes before the compaction determine the groups, so the second round merges more.
    let second_round = clean(&mut disk, None, NOW).expect("the whole log counts as dirty");
    assert_eq!((second_round.segments_before, second_round.segments_after), (cleaned.segments_after, 1));
    assert_eq!(describe(&mut disk), ["37-37 37:k1=37", "38-38 38:k2=38", "39-39 39:k0=39", "40-40 40:last=last"]);
    assert_eq!(disk.log.start_offset(), 0);
    let names: Vec<_> = disk.store.current().list(&dir()).into_iter().map(|entry| entry.file).collect();
    assert!(names.iter().all(|file| !file.as_str().ends_with("cleaned") && !file.as_str().ends_with("swap")));
    disk.log.maintain(at(60_000));
    disk.flush();
    let left = disk.store.current().list(&dir()).len();
    assert_eq!(left, disk.reopen().0.store.current().list(&dir()).len(), "all old files are deleted");
}

/// Returns the latest committed value of each key, as a `read_committed` consumer sees them.
fn committed_values(disk: &mut Disk) -> BTreeMap<Vec<u8>, Vec<u8>> {
    let aborted = disk.log.aborted_transactions(disk.log.start_offset(), disk.log.end_offset());
    let contents = disk.contents();
    let mut table = BTreeMap::new();
    for view in batch::batches(&contents).map(|view| view.expect("a batch")).filter(|view| !view.is_control()) {
        let is_aborted = aborted.iter().any(|transaction| {
            transaction.producer_id == view.producer_id()
                && (transaction.first_offset..transaction.last_offset).contains(&view.base_offset())
        });
        if view.is_transactional() && is_aborted {
            continue;
        }
        for record in &view.records(1 << 20).expect("records") {
            let record = record.expect("a record");
            let key = record.key.expect("a key").to_vec();
            match record.value {
                Some(value) => table.insert(key, value.to_vec()),
                None => table.remove(&key),
            };
        }
    }
    table
}

/// Appends random batches: transactions, tombstones, compressed batches and markers.
fn append_random(random: &mut Random, disk: &mut Disk, sequences: &mut [i32; 4]) {
    for _ in 0..60 {
        let producer = random.below(4) as usize;
        let text: String = (0..1 + random.below(4))
            .map(|_| match (random.below(12), random.percent(20)) {
                (key, true) => format!("k{key}~ "),
                (key, false) => format!("k{key}={} ", random.below(1000)),
            })
            .collect();
        let count = text.split_whitespace().count() as i32;
        let codec = if random.percent(30) { Codec::Lz4 } else { Codec::None };
        let options = match producer {
            0 => BatchOptions { codec, ..BatchOptions::default() },
            _ => BatchOptions {
                codec,
                producer_id: producer as i64,
                producer_epoch: 0,
                base_sequence: sequences[producer],
                transactional: producer != 1,
                ..BatchOptions::default()
            },
        };
        disk.append(&records(options, &text)).expect("the next sequence number");
        sequences[producer] += count;
        if random.percent(25) {
            let kind = if random.percent(50) { ControlKind::Abort } else { ControlKind::Commit };
            append_marker(disk, 2 + random.below(2) as i64, kind);
        }
    }
    for producer in [2, 3] {
        append_marker(disk, producer, ControlKind::Commit);
    }
    roll(disk);
}

#[test]
fn compaction_does_not_change_the_committed_values() {
    for seed in 0..20 {
        let mut random = Random::stream(seed, "compaction");
        let mut disk = Disk::new(compacted_topic());
        let mut sequences = [0; 4];
        let mut cleaned_to = None;
        let mut now = NOW;
        for round in 0..4 {
            append_random(&mut random, &mut disk, &mut sequences);
            if random.percent(50) {
                disk.log.evict(0);
            }
            let expected = committed_values(&mut disk);
            let producers = disk.log.producers().encode();
            let end = disk.log.end_offset();
            now = WallTime::from_millis(now.as_millis() + random.below(2 * DAY as u64) as i64);
            let before = disk.log.size_bytes();
            let cleaned = clean(&mut disk, cleaned_to, now).expect("the log is dirty");
            assert!(disk.log.size_bytes() < before);
            assert_eq!(committed_values(&mut disk), expected, "seed {seed}, round {round}");
            assert_eq!(disk.log.end_offset(), end);
            // Each key occurs once in the clean part.
            let mut keys = BTreeMap::new();
            let contents = disk.contents();
            for view in batch::batches(&contents).map(|view| view.expect("a batch")) {
                for record in view.records(1 << 20).expect("records").iter().map(|record| record.expect("a record")) {
                    if record.offset < cleaned.to && !view.is_control() {
                        let before = keys.insert(record.key.expect("a key").to_vec(), record.offset);
                        assert_eq!(before, None, "seed {seed}, round {round}, offset {}", record.offset);
                    }
                }
            }
            let (mut reopened, report) = disk.reopen();
            assert_eq!(committed_values(&mut reopened), expected, "seed {seed}, round {round}");
            assert_eq!((reopened.log.producers().encode(), report.truncated_bytes), (producers.clone(), 0));
            // Without snapshots, recovery restores the same producers from the batches.
            let mut without_snapshots = disk.clone();
            let list = without_snapshots.store.current().list(&dir());
            for entry in list.iter().filter(|entry| entry.file.as_str().ends_with(".snapshot")) {
                without_snapshots.store.apply(StoreOp::Delete { file: entry.file.clone() }).expect("stored");
            }
            let (without_snapshots, _) = recover(without_snapshots.store, compacted_topic());
            for (id, producer) in disk.log.producers().iter() {
                let found = without_snapshots.log.producers().get(id).expect("the last batch of the producer is kept");
                assert_eq!(found.last_batch(), producer.last_batch(), "producer {id}");
                assert_eq!(found.epoch, producer.epoch);
                assert_eq!(found.transaction_start, None, "all transactions have ended");
            }
            cleaned_to = Some(cleaned.to);
            if random.percent(30) {
                disk = reopened;
                commit(&mut disk);
            }
        }
    }
}

#[test]
fn after_a_crash_either_the_old_or_the_new_segments_exist() {
    for seed in 0..3 {
        let mut random = Random::stream(seed, "crash");
        let mut disk = Disk::new(LogConfig { segment_bytes: 700, ..compacted_topic() });
        append_random(&mut random, &mut disk, &mut [0; 4]);
        disk.store.apply(StoreOp::Sync { directory: crate::support::dir() }).expect("stored");
        disk.log.evict(0);
        let mut uninterrupted = disk.clone();
        clean(&mut uninterrupted, None, NOW).expect("the log is dirty");
        let old = disk.contents();
        let new = uninterrupted.contents();
        let expected = committed_values(&mut disk);
        let end = disk.log.end_offset();
        let mut crashes = 0;
        clean_with(&mut disk, None, NOW, 1 << 20, |disk| {
            let unsynced = disk.store.unsynced();
            for (kept, torn) in [(unsynced, 0), (unsynced.saturating_sub(1), 40)] {
                let mut store = disk.store.clone();
                store.crash_at(kept, torn);
                let (mut reopened, report) = recover(store, disk.log.config().clone());
                assert_eq!(report.truncated_bytes, 0, "seed {seed}");
                assert_eq!(reopened.log.end_offset(), end);
                assert_eq!(committed_values(&mut reopened), expected, "seed {seed}");
                let names = reopened.store.current().list(&dir());
                let is_leftover = |name: &str| ["cleaned", "swap", "deleted"].iter().any(|end| name.ends_with(end));
                assert!(names.iter().all(|entry| !is_leftover(entry.file.as_str())), "{names:?}");
                let contents = reopened.contents();
                let (reopened_twice, report) = reopened.reopen();
                assert_eq!((reopened_twice.log.end_offset(), report.truncated_bytes), (end, 0));
                // After another round, the log is the same as without the crash.
                commit(&mut reopened);
                clean(&mut reopened, None, NOW);
                if contents == old {
                    assert_eq!(reopened.contents(), new, "seed {seed}");
                }
                assert_eq!(committed_values(&mut reopened), expected, "seed {seed}");
                crashes += 1;
            }
        });
        assert!(crashes > 100, "{crashes}");
    }
}

#[test]
fn failed_ops_can_be_repeated() {
    for seed in 0..4 {
        let mut random = Random::stream(seed, "failures");
        let mut disk = Disk::new(LogConfig { segment_bytes: 700, ..compacted_topic() });
        append_random(&mut random, &mut disk, &mut [0; 4]);
        let mut uninterrupted = disk.clone();
        clean(&mut uninterrupted, None, NOW).expect("the log is dirty");
        let range = disk.log.cleanable_range(None, NOW).expect("compacted");
        let mut cleaning = disk.log.begin_cleaning(range, MapLimits { bytes: 1 << 20, load_factor: 900_000_000 }, NOW);
        loop {
            match cleaning.step(&mut disk.log, &mut { u64::MAX }).expect("undamaged segments") {
                CleanStep::Store(ops) => {
                    while random.percent(60) {
                        for op in &ops[..random.below(ops.len() as u64 + 1) as usize] {
                            disk.store.apply(op.clone()).expect("stored");
                        }
                    }
                    stored(disk.store.execute(StoreCall::Store { token: Token(0), ops }));
                    cleaning.handle_stored(&mut disk.log, NOW);
                }
                CleanStep::Done(_) => break,
                CleanStep::Load(_) | CleanStep::Pause => {
                    unreachable!("all records are in memory and the budget is unlimited")
                }
            }
        }
        disk.log.evict(0);
        assert_eq!(disk.contents(), uninterrupted.contents());
        let files = |disk: &Disk| {
            let files = disk.store.current().list(&dir()).into_iter();
            files.filter(|entry| !entry.file.as_str().ends_with(".deleted")).collect::<Vec<_>>()
        };
        assert_eq!(files(&disk), files(&uninterrupted), "seed {seed}");
    }
}

#[test]
fn a_round_ends_early_when_the_key_map_is_full() {
    let mut disk = Disk::new(LogConfig { segment_bytes: 4000, ..compacted_topic() });
    for n in 0..200 {
        append(&mut disk, &format!("key{n}=1"));
    }
    for n in 0..200 {
        append(&mut disk, &format!("key{n}=2"));
    }
    roll(&mut disk);
    let mut from = None;
    let mut rounds = 0;
    // The map has room for 57 keys.
    while let Some(cleaned) = clean_with(&mut disk, from, NOW, 64 * 24, |_| {}) {
        assert!(from.is_none_or(|from| from < cleaned.to), "each round must make progress");
        from = Some(cleaned.to);
        rounds += 1;
    }
    assert!(rounds >= 7, "{rounds}");
    assert_eq!(describe(&mut disk).len(), 200 + 1);
    assert!(describe(&mut disk)[0].starts_with("200-200 200:key0=2"));
}

#[test]
fn a_stored_record_outside_the_offsets_of_its_batch_stops_the_cleaner() {
    let mut builder = BatchBuilder::new(BatchOptions { leader_epoch: 0, ..BatchOptions::default() });
    builder.append_at(1_000, NOW.as_millis(), Some(b"a"), Some(b"old"), []);
    let mut disk = Disk::new(compacted_topic());
    disk.log.append(&builder.finish_with_last_offset(0), Origin::Replica, NOW).unwrap();
    append(&mut disk, "a=new");
    roll(&mut disk);
    let range = disk.log.cleanable_range(None, NOW).unwrap();
    let mut cleaning = disk.log.begin_cleaning(range, MapLimits { bytes: 1 << 20, load_factor: 900_000_000 }, NOW);
    let error = cleaning.step(&mut disk.log, &mut 1_000).unwrap_err();
    assert!(error.problem.contains("out of order"), "{error:?}");
}

#[test]
fn the_cleaner_reads_a_batch_that_the_broker_has_compressed_beyond_the_ratio_for_producers() {
    let mut builder = BatchBuilder::new(BatchOptions { codec: Codec::Lz4, ..BatchOptions::default() });
    builder.append(NOW.as_millis(), Some(b"a"), Some(&vec![0; 17 << 20]), []);
    let compression = Compression::Zstd { level: 3 };
    let mut disk = Disk::new(LogConfig { compression, segment_bytes: 1 << 20, ..compacted_topic() });
    disk.append(&builder.finish()).unwrap();
    append(&mut disk, "a=new");
    roll(&mut disk);
    assert_eq!(clean(&mut disk, None, NOW).unwrap().records_after, 1);
}
