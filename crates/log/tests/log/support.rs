//! A log with a store in memory, and functions that build batches.

use std::ops::Range;

use bytes::Bytes;
use shore_base::WallTime;
use shore_log::storage::{FileName, ReadRange, StoreCall, StoreOp, StoreReply, Token};
use shore_log::{AppendError, Appended, Log, LogConfig, Lookup, Origin, Read, ReadError, Recovery, RecoveryReport};
use shore_wire::batch::{self, BatchBuilder, BatchOptions};

use crate::crashing_store::CrashingStore;

pub const NOW: WallTime = WallTime::from_millis(1_700_000_000_000);

pub fn at(millis_after_now: i64) -> WallTime {
    WallTime::from_millis(NOW.as_millis() + millis_after_now)
}

pub fn dir() -> FileName {
    FileName::from("n1/d0/orders-0")
}

/// A log with its store.
#[derive(Clone)]
pub struct Disk {
    pub log: Log,
    pub store: CrashingStore,
}

impl Disk {
    pub fn new(config: LogConfig) -> Self {
        let mut disk = Self { log: Log::create(dir(), config, NOW), store: CrashingStore::default() };
        disk.flush();
        disk
    }

    /// Stores all pending ops of the log.
    pub fn flush(&mut self) {
        let ops = self.log.take_ops();
        let end = self.log.end_offset();
        stored(self.store.execute(StoreCall::Store { token: Token(0), ops }));
        self.log.mark_stored(end);
    }

    pub fn append(&mut self, batch: &[u8]) -> Result<Appended, AppendError> {
        self.log.append(batch, Origin::Client { leader_epoch: 0, guard: None }, NOW)
    }

    pub fn append_in_epoch(&mut self, epoch: i32, batch: &[u8]) -> Appended {
        self.log.append(batch, Origin::Client { leader_epoch: epoch, guard: None }, NOW).expect("a valid batch")
    }

    pub fn load(&mut self, ranges: &[ReadRange]) {
        let request = StoreCall::Load { token: Token(0), reads: ranges.to_vec() };
        let StoreReply::Loaded { result, .. } = self.store.execute(request) else { panic!("a load") };
        self.log.add_loaded(ranges, &result.expect("loaded"));
    }

    /// Reads batches and loads them if necessary. Returns the bytes with the next offset, and the number of loads.
    pub fn read(&mut self, from: i64, end: i64, max: usize, whole: bool) -> (Result<(Vec<u8>, i64), ReadError>, usize) {
        for loads in 0.. {
            match self.log.read(from, end, max, whole) {
                Ok(Read::Ready { slices, bytes, next_offset }) => {
                    let joined = slices.concat();
                    assert_eq!(joined.len(), bytes);
                    return (Ok((joined, next_offset)), loads);
                }
                Ok(Read::Load(ranges)) => self.load(&ranges),
                Err(error) => return (Err(error), loads),
            }
            assert!(loads < 1000, "a load did not help");
        }
        unreachable!()
    }

    /// Returns the bytes of all batches.
    pub fn contents(&mut self) -> Vec<u8> {
        let mut from = self.log.start_offset();
        let end = self.log.end_offset();
        let mut contents = Vec::new();
        while from < end {
            let (bytes, next) = self.read(from, end, 1 << 20, true).0.expect("within the log");
            assert!(next > from, "the next offset must increase");
            contents.extend(bytes);
            from = next;
        }
        contents
    }

    pub fn look_up<T>(&mut self, query: impl Fn(&Log) -> Result<Lookup<T>, ReadError>) -> T {
        for _ in 0..1000 {
            match query(&self.log).expect("an undamaged log") {
                Lookup::Ready(found) => return found,
                Lookup::Load(ranges) => self.load(&ranges),
            }
        }
        panic!("a load did not help")
    }

    /// Opens the log again from the files in its store.
    pub fn reopen(&self) -> (Self, RecoveryReport) {
        recover(self.store.clone(), self.log.config().clone())
    }
}

pub fn recover(store: CrashingStore, config: LogConfig) -> (Disk, RecoveryReport) {
    recover_from(store, config, 0)
}

pub fn recover_from(store: CrashingStore, config: LogConfig, start_offset: i64) -> (Disk, RecoveryReport) {
    recover_range(store, config, start_offset..i64::MAX)
}

/// Opens a log and truncates it to these offsets.
pub fn recover_range(store: CrashingStore, config: LogConfig, offsets: Range<i64>) -> (Disk, RecoveryReport) {
    let (mut disk, report) = recover_without_flush(store, config, offsets);
    disk.flush();
    (disk, report)
}

pub fn recover_without_flush(
    mut store: CrashingStore,
    config: LogConfig,
    offsets: Range<i64>,
) -> (Disk, RecoveryReport) {
    let files = store.current().list(&dir());
    let mut recovery = Recovery::truncate(dir(), config, offsets, &files, NOW);
    loop {
        let reads = recovery.next_reads();
        if reads.is_empty() {
            break;
        }
        let reply = store.execute(StoreCall::Load { token: Token(0), reads });
        let StoreReply::Loaded { result, .. } = reply else { panic!("a load") };
        recovery.add_loaded(result.expect("loaded"));
    }
    let (log, report) = recovery.finish();
    (Disk { log, store }, report)
}

pub fn stored(reply: StoreReply) {
    let StoreReply::Stored { result, .. } = reply else { panic!("a store") };
    result.expect("stored");
}

/// Describes ops by their type and file name.
pub fn describe(ops: &[StoreOp]) -> Vec<String> {
    ops.iter()
        .map(|op| match op {
            StoreOp::Append { file, position, .. } => format!("append {} {position}", file.base_name()),
            StoreOp::Truncate { file, len } => format!("truncate {} {len}", file.base_name()),
            StoreOp::Replace { file, .. } => format!("replace {}", file.base_name()),
            StoreOp::Rename { from, to } => format!("rename {} {}", from.base_name(), to.base_name()),
            StoreOp::Delete { file } => format!("delete {}", file.base_name()),
            StoreOp::Sync { .. } => "sync".to_owned(),
            other => format!("{other:?}"),
        })
        .collect()
}

/// A batch with one record per timestamp.
pub fn batch_at(timestamps: &[i64], options: BatchOptions) -> Bytes {
    let mut builder = BatchBuilder::new(options);
    for (index, timestamp) in timestamps.iter().enumerate() {
        let value = format!("value {index} of a batch at {timestamp}");
        builder.append(*timestamp, Some(b"key"), Some(value.as_bytes()), []);
    }
    builder.finish()
}

pub fn batch(records: usize) -> Bytes {
    batch_at(&vec![NOW.as_millis(); records], BatchOptions::default())
}

pub fn idempotent_batch(producer_id: i64, producer_epoch: i16, base_sequence: i32, records: usize) -> Bytes {
    let options = BatchOptions { producer_id, producer_epoch, base_sequence, ..BatchOptions::default() };
    batch_at(&vec![NOW.as_millis(); records], options)
}

pub fn transactional(producer_id: i64, producer_epoch: i16, base_sequence: i32, records: usize) -> Bytes {
    let options =
        BatchOptions { producer_id, producer_epoch, base_sequence, transactional: true, ..BatchOptions::default() };
    batch_at(&vec![NOW.as_millis(); records], options)
}

/// Returns base offset, last offset and leader epoch of each batch. Checks that all batches are valid.
pub fn batch_ranges(bytes: &[u8]) -> Vec<(i64, i64, i32)> {
    batch::batches(bytes)
        .map(|view| {
            let view = view.expect("complete batches");
            assert!(view.crc_matches(), "batch at {}", view.base_offset());
            (view.base_offset(), view.last_offset(), view.leader_epoch())
        })
        .collect()
}

/// A config with small segments and many index entries.
pub fn small_segments() -> LogConfig {
    LogConfig { segment_bytes: 1500, index_interval_bytes: 200, ..LogConfig::default() }
}
