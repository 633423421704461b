use shore_base::Random;
use shore_log::{LogConfig, Read, ReadError};
use shore_wire::batch::{self, BatchOptions};

use crate::support::{Disk, NOW, batch, batch_at, small_segments};

/// Creates a log with random batches in many segments. Returns it with first offset, last offset and bytes of each
/// batch.
fn filled_log(random: &mut Random, batches: usize) -> (Disk, Vec<(i64, i64, Vec<u8>)>) {
    let mut disk = Disk::new(small_segments());
    for _ in 0..batches {
        let records = 1 + random.below(5) as usize;
        let timestamps: Vec<i64> =
            (0..records).map(|_| NOW.as_millis() - 5_000 + random.below(10_000) as i64).collect();
        disk.append_in_epoch(0, &batch_at(&timestamps, BatchOptions::default()));
    }
    disk.flush();
    let contents = disk.contents();
    let stored_batches = batch::batches(&contents)
        .map(|view| view.expect("a batch"))
        .map(|view| (view.base_offset(), view.last_offset(), view.bytes().to_vec()))
        .collect();
    (disk, stored_batches)
}

/// Removes a random part of the log from memory.
fn evict_some(disk: &mut Disk, random: &mut Random) {
    match random.below(4) {
        0 => disk.log.evict(0),
        1 => disk.log.evict(random.below(disk.log.cached_bytes() + 1)),
        2 => *disk = disk.reopen().0,
        _ => {}
    }
}

#[test]
fn reads_return_the_complete_batches_that_fit() {
    let mut random = Random::stream(1, "reads");
    let (mut disk, stored_batches) = filled_log(&mut random, 200);
    let log_end = disk.log.end_offset();
    for _ in 0..3000 {
        evict_some(&mut disk, &mut random);
        let from = random.below(log_end as u64 + 1) as i64;
        let end = stored_batches[random.below(stored_batches.len() as u64) as usize].1 + 1;
        let max = random.below(3000) as usize;
        let whole = random.percent(50);
        let (found, next) = disk.read(from, end, max, whole).0.expect("within the log");

        let mut expected = Vec::new();
        let mut expected_next = from;
        for (base, last, bytes) in stored_batches.iter().filter(|(base, last, _)| *last >= from && *base < end) {
            let fits = expected.len() + bytes.len() <= max || (expected.is_empty() && whole);
            let segment = |offset| disk.log.segments().filter(|segment| segment.base_offset <= offset).count();
            if !fits || from >= end || (!expected.is_empty() && segment(*base) != segment(expected_next - 1)) {
                break;
            }
            expected.extend_from_slice(bytes);
            expected_next = last + 1;
        }
        assert_eq!(found, expected, "{from}..{end}, {max} bytes, {whole}");
        assert_eq!(next, expected_next, "{from}..{end}, {max} bytes, {whole}");
    }
}

#[test]
fn offsets_outside_the_log_are_out_of_range() {
    let mut disk = Disk::new(LogConfig::default());
    disk.append_in_epoch(0, &batch(3));
    for (from, is_valid) in [(-1, false), (0, true), (2, true), (3, true), (4, false)] {
        let outcome = disk.read(from, i64::MAX, 1000, true).0;
        assert_eq!(outcome.is_ok(), is_valid, "{from}");
        if !is_valid {
            assert_eq!(outcome, Err(ReadError::OutOfRange { start: 0, end: 3 }));
        }
    }
    assert_eq!(disk.read(3, 3, 1000, true).0, Ok((Vec::new(), 3)));
    assert_eq!(disk.read(2, 0, 1000, true).0, Ok((Vec::new(), 2)), "the read begins above its upper bound");
}

#[test]
fn reads_load_at_most_an_index_and_one_range() {
    let mut random = Random::stream(2, "reads");
    let (disk, stored_batches) = filled_log(&mut random, 2000);
    for (base, _, bytes) in stored_batches.iter().rev().step_by(97) {
        let mut reopened = disk.reopen().0;
        let (found, loads) = reopened.read(*base, i64::MAX, 1, true);
        assert_eq!(found.expect("within the log").0, *bytes);
        assert!(loads <= 2, "{loads} loads");
    }
}

#[test]
fn one_load_per_read_is_enough_and_its_memory_can_be_freed() {
    let mut disk = Disk::new(LogConfig::default());
    for _ in 0..300 {
        disk.append_in_epoch(0, &batch(200));
    }
    disk.flush();
    let size = disk.log.size_bytes();
    disk.log.evict(0);
    let end = disk.log.end_offset();
    let mut from = 0;
    let mut reads = 0;
    while from < end {
        let read = disk.log.read(from, end, 100_000, true);
        let Ok(Read::Load(ranges)) = read else { panic!("nothing is in memory: {read:?}") };
        disk.load(&ranges);
        let Ok(Read::Ready { next_offset, .. }) = disk.log.read(from, end, 100_000, true) else {
            panic!("one load is enough")
        };
        for range in &ranges {
            disk.log.unload(range);
        }
        assert_eq!(disk.log.cached_bytes(), 0);
        from = next_offset;
        reads += 1;
    }
    assert!(size > 500_000 && reads <= size / 90_000 + 1, "{reads} reads of {size} bytes");
}

#[test]
fn no_byte_is_loaded_twice() {
    let mut disk = Disk::new(LogConfig::default());
    for _ in 0..300 {
        disk.append_in_epoch(0, &batch(200));
    }
    disk.flush();
    disk.log.evict(0);
    let end = disk.log.end_offset();
    let mut from = 0;
    let mut loaded = 0;
    while from < end {
        match disk.log.read(from, end, 100_000, true).expect("within the log") {
            Read::Load(ranges) => {
                loaded += ranges.iter().map(|range| range.len).sum::<u64>();
                disk.load(&ranges);
            }
            Read::Ready { next_offset, .. } => from = next_offset,
        }
    }
    assert_eq!(loaded, disk.log.size_bytes());
}

#[test]
fn lookups_find_the_first_record_at_or_after_a_timestamp() {
    let mut random = Random::stream(3, "times");
    let (mut disk, stored_batches) = filled_log(&mut random, 120);
    let records: Vec<(i64, i64)> = stored_batches
        .iter()
        .flat_map(|(_, _, bytes)| {
            let view = batch::BatchView::parse(bytes).expect("a batch");
            let records = view.records(1 << 20).expect("records");
            records
                .iter()
                .map(|record| record.expect("a record"))
                .map(|record| (record.offset, record.timestamp))
                .collect::<Vec<_>>()
        })
        .collect();
    for round in 0..400 {
        evict_some(&mut disk, &mut random);
        let target = NOW.as_millis() - 5_200 + random.below(10_400) as i64;
        let expected = records.iter().find(|(_, timestamp)| *timestamp >= target).copied();
        let found = disk.look_up(|log| log.offset_for_timestamp(target));
        assert_eq!(found.map(|found| (found.offset, found.timestamp)), expected, "round {round}: {target}");
    }
    let latest = records.iter().map(|(_, timestamp)| *timestamp).max().expect("records");
    let expected = records.iter().find(|(_, timestamp)| *timestamp == latest).copied();
    for _ in 0..4 {
        evict_some(&mut disk, &mut random);
        let found = disk.look_up(shore_log::Log::max_timestamp);
        assert_eq!(found.map(|found| (found.offset, found.timestamp)), expected);
    }
}

#[test]
fn the_record_with_the_largest_timestamp_may_be_before_the_start_offset() {
    let mut disk = Disk::new(LogConfig::default());
    let now = NOW.as_millis();
    for timestamps in [[now, now + 1], [now - 2, now - 1]] {
        disk.append_in_epoch(0, &batch_at(&timestamps, BatchOptions::default()));
    }
    disk.flush();
    let end = disk.log.end_offset();
    disk.log.set_high_watermark(end);
    assert_eq!(disk.log.delete_records(3), Ok(3));
    let found = disk.look_up(shore_log::Log::max_timestamp).expect("a record");
    assert_eq!((found.offset, found.timestamp), (1, now + 1));
    assert_eq!(disk.look_up(|log| log.offset_for_timestamp(now)).map(|found| found.offset), None);
}

#[test]
fn timestamp_lookups_in_an_empty_log_find_nothing() {
    let mut disk = Disk::new(LogConfig::default());
    assert_eq!(disk.look_up(|log| log.offset_for_timestamp(0)), None);
    assert_eq!(disk.look_up(shore_log::Log::max_timestamp), None);
}

#[test]
fn damaged_files_do_not_cause_panics() {
    let mut random = Random::stream(4, "damaged");
    let (disk, stored_batches) = filled_log(&mut random, 30);
    for _ in 0..300 {
        let mut reopened = disk.reopen().0;
        let from = stored_batches[random.below(stored_batches.len() as u64) as usize].0;
        for _ in 0..100 {
            match reopened.log.read(from, i64::MAX, 2000, true) {
                Ok(shore_log::Read::Load(ranges)) => {
                    let garbage: Vec<bytes::Bytes> = ranges
                        .iter()
                        .map(|range| {
                            let mut bytes = vec![0; (range.len as usize).min(4000)];
                            random.fill(&mut bytes);
                            bytes.into()
                        })
                        .collect();
                    reopened.log.add_loaded(&ranges, &garbage);
                }
                _ => break,
            }
        }
    }
}

#[test]
fn clones_are_independent() {
    let mut one = Disk::new(LogConfig::default());
    one.append_in_epoch(0, &batch(3));
    let mut other = one.clone();
    one.append_in_epoch(0, &batch(1));
    other.append_in_epoch(1, &batch(2));
    assert_eq!(crate::support::batch_ranges(&one.contents()), [(0, 2, 0), (3, 3, 0)]);
    assert_eq!(crate::support::batch_ranges(&other.contents()), [(0, 2, 0), (3, 4, 1)]);
}
