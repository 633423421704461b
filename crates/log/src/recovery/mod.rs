//! Opens a log from its files.
//!
//! Appends are stored in order, so a crash can only damage the end of the active segment. Up to the latest producer
//! snapshot, all indexes are on disk as well. Recovery scans the records after it and rebuilds the rest. After a clean
//! shutdown, the snapshot is at the end of the log and there is almost nothing to scan.
//!
//! Indexes, snapshots and the epoch checkpoint may be outdated, missing or damaged. Then recovery scans more records.
//!
//! Damage that no crash explains stays in the log, with all records after it, and [`Log::damaged_from`] reports it.

mod epoch_check;
mod files;
mod gaps;
mod scan;
mod swaps;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::WallTime;

use crate::config::LogConfig;
use crate::damage::DamageFile;
use crate::epochs::EpochCache;
use crate::index::OffsetEntry;
use crate::kept::KeptKind;
use crate::log::{EPOCHS_FILE, Log};
use crate::producers::ProducerStates;
use crate::segment::{FileKind, Segment};
use crate::storage::{FileEntry, FileName, ReadRange, StoreOp};
use crate::txn_index::TxnIndex;
use epoch_check::EpochCheck;
use files::SmallRead;
pub use files::parse_topic_id;
pub use gaps::Expected;
use gaps::Tail;
use swaps::{Swapped, Swaps};

/// Opens a log. The caller loads what [`Recovery::next_reads`] returns and passes the bytes to
/// [`Recovery::add_loaded`], until there is nothing more to load. Then it calls [`Recovery::finish`].
#[derive(Clone, Debug)]
pub struct Recovery {
    log: Log,
    now: WallTime,
    stage: Stage,
    /// Records before this offset were deleted.
    start_offset: i64,
    /// Whether `start_offset` comes from a file, which may be wrong.
    is_start_checkpointed: bool,
    /// Recovery truncates the log at the first batch that contains this offset or a later one.
    limit: i64,
    /// Whether the batches from `limit` on move to kept files.
    keeps_removed_batches: bool,
    /// Files that the ops of this recovery will rename, as a map from final name to current name.
    current_names: BTreeMap<FileName, FileName>,
    /// The offsets of the snapshots that were not tried yet.
    snapshots: Vec<i64>,
    /// The offset of the snapshot in use, or `i64::MIN` if there is none.
    snapshot: i64,
    /// The scan must begin at or before this offset, because the indexes after it are unusable.
    rescan_from: i64,
    /// Transaction indexes must be rebuilt from this offset on. That requires the state of the producers at this
    /// offset, so later snapshots cannot be used.
    replay_from: i64,
    /// The transaction index files by base offset: their bytes and their valid entries.
    aborted: BTreeMap<i64, (Bytes, TxnIndex)>,
    /// The contents of `leader-epoch-checkpoint`, if it is valid.
    checkpointed_epochs: Option<EpochCache>,
    /// The index files of the active segment and the header of its first batch.
    active_offset_index: Option<Bytes>,
    active_time_index: Option<Bytes>,
    active_first_header: Option<Bytes>,
    /// The index entry at which the scan of the active segment begins: position and last offset of the batch.
    scan_start: Option<(u64, i64)>,
    /// The sizes of the segment files by base offset.
    sizes: BTreeMap<i64, SegmentFiles>,
    /// The last entry of the offset index of each closed segment, by segment index.
    last_index_entries: BTreeMap<usize, OffsetEntry>,
    /// Offsets for which no records were found.
    gaps: Vec<Range<i64>>,
    /// The offsets of the batches that have a wrong checksum or header, and were kept.
    damaged_batches: BTreeSet<i64>,
    damage_files: Vec<DamageFile>,
    expected: Expected,
    /// The offset of the latest snapshot file, or 0.
    last_snapshot: i64,
    /// Whether the scan has removed bytes that are invalid rather than incomplete.
    has_invalid_tail: bool,
    /// Whether the last batch that the scan has added is damaged, so that its end offset is unknown.
    is_after_damaged_batch: bool,
    epoch_check: EpochCheck,
    report: RecoveryReport,
}

/// Statistics about a recovery.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecoveryReport {
    /// How much of the segments the recovery had to check.
    pub scanned_bytes: u64,
    /// The number of bytes that were removed because they were incomplete, damaged or after the truncation offset.
    pub truncated_bytes: u64,
    /// The number of segments that were deleted as a whole.
    pub truncated_segments: usize,
    /// The offset of the first batch that has a wrong checksum or header, and was kept.
    pub damaged_batch: Option<i64>,
    /// From this offset on, the leader epochs of the batches contradict the checkpoint or each other.
    pub untrusted_from: Option<i64>,
    /// The offset of the first batch whose leader epoch is known to be wrong. Reads correct it.
    pub corrected_epoch: Option<i64>,
    /// Whether the batches have shown that `leader-epoch-checkpoint` was wrong or outdated.
    pub has_rebuilt_epochs: bool,
    /// Whether the removed bytes included valid batches, and were therefore kept in files that end with `.damaged`.
    pub kept_damaged_bytes: bool,
    /// Whether valid batches followed a seemingly interrupted write in the same segment.
    pub removed_later_batches: bool,
    /// A checkpointed start offset that the leader epochs contradict.
    pub ignored_start_offset: Option<i64>,
}

/// The sizes of the files of a segment, or `None` if a file is missing.
#[derive(Clone, Copy, Debug, Default)]
struct SegmentFiles {
    log: Option<u64>,
    offsets: Option<u64>,
    times: Option<u64>,
    aborted: Option<u64>,
}

impl SegmentFiles {
    /// The sizes of the offset index and the time index, unless one is missing or too large to be valid.
    fn index_lens(self) -> Option<(u64, u64)> {
        self.offsets.zip(self.times).filter(|&(offsets, times)| offsets.max(times) <= self.max_index_len())
    }

    /// An index is smaller than its segment, unless Apache Kafka has preallocated 10 MiB for it.
    fn max_index_len(self) -> u64 {
        self.log.unwrap_or(0).max(10 << 20)
    }
}

#[derive(Clone, Debug)]
enum Stage {
    /// Completing segment swaps of an interrupted compaction.
    Swaps(Box<Swaps>),
    /// Loading checkpoints, indexes and single headers.
    SmallReads(Vec<(SmallRead, ReadRange)>),
    /// Searching for the ends of the closed segments.
    Tails(Vec<Tail>),
    /// Loading a producer snapshot.
    Snapshot(ReadRange),
    /// Scanning the records.
    Scan {
        segment: usize,
        position: u64,
        len: u64,
    },
    /// Loading the rest of a segment, from an unreadable batch on.
    Remainder {
        segment: usize,
        position: u64,
        len: u64,
    },
    /// Loading the batches that a truncation removes from a segment, in order to keep them.
    RemovedBatches {
        segment: usize,
        position: u64,
        len: u64,
    },
    Done,
}

impl Recovery {
    /// Starts the recovery of the log in `dir`, which contains `files`. `start_offset` comes from the
    /// `log-start-offset-checkpoint` of the disk.
    pub fn start(dir: FileName, config: LogConfig, start_offset: i64, files: &[FileEntry], now: WallTime) -> Self {
        Self { is_start_checkpointed: true, ..Self::truncate(dir, config, start_offset..i64::MAX, files, now) }
    }

    /// Like [`Recovery::start`], but also removes all batches that reach the end of `offsets`. If the log begins after
    /// that offset, it becomes empty and begins at the start of `offsets`.
    pub fn truncate(dir: FileName, config: LogConfig, offsets: Range<i64>, files: &[FileEntry], now: WallTime) -> Self {
        let mut recovery = Self::new(dir, config, offsets, files, now);
        recovery.finish_swaps();
        recovery
    }

    /// Like [`Recovery::truncate`], but the batches after `offsets` stay in files that end with `.truncated`.
    pub fn truncate_and_keep(
        dir: FileName,
        config: LogConfig,
        offsets: Range<i64>,
        files: &[FileEntry],
        now: WallTime,
    ) -> Self {
        let mut recovery = Self { keeps_removed_batches: true, ..Self::new(dir, config, offsets, files, now) };
        recovery.finish_swaps();
        recovery
    }

    fn new(dir: FileName, config: LogConfig, offsets: Range<i64>, files: &[FileEntry], now: WallTime) -> Self {
        let log_files: Vec<FileEntry> =
            files.iter().filter(|entry| entry.file == dir.join(entry.file.base_name())).cloned().collect();
        Self {
            log: Log::empty(dir, config, now),
            now,
            stage: Stage::Swaps(Box::new(Swaps::new(&log_files))),
            start_offset: offsets.start,
            is_start_checkpointed: false,
            limit: offsets.end,
            keeps_removed_batches: false,
            current_names: BTreeMap::new(),
            snapshots: Vec::new(),
            snapshot: 0,
            rescan_from: i64::MAX,
            replay_from: offsets.end,
            aborted: BTreeMap::new(),
            checkpointed_epochs: None,
            active_offset_index: None,
            active_time_index: None,
            active_first_header: None,
            scan_start: None,
            sizes: BTreeMap::new(),
            last_index_entries: BTreeMap::new(),
            gaps: Vec::new(),
            damaged_batches: BTreeSet::new(),
            damage_files: Vec::new(),
            expected: Expected::default(),
            last_snapshot: 0,
            has_invalid_tail: false,
            is_after_damaged_batch: false,
            epoch_check: EpochCheck::default(),
            report: RecoveryReport::default(),
        }
    }

    /// Lets the recovery notice records that are missing at the start or the end of the log.
    pub fn expecting(self, expected: Expected) -> Self {
        Self { expected, ..self }
    }

    /// Whether the log's directory is gone, so that the recovery creates a new one.
    pub fn has_vanished(&self) -> bool {
        self.expected.has_vanished
    }

    /// Whether the recovery removes valid records.
    pub fn is_truncation(&self) -> bool {
        self.limit != i64::MAX
    }

    /// Continues with the remaining files once all swaps are complete.
    fn finish_swaps(&mut self) {
        let Stage::Swaps(swaps) = &self.stage else { return };
        if swaps.next_read().is_some() {
            return;
        }
        let Stage::Swaps(swaps) = std::mem::replace(&mut self.stage, Stage::Done) else { return };
        let Swapped { files, current_names, ops } = swaps.finish();
        self.current_names = current_names;
        self.log.ops = ops;
        self.classify_files(&files);
        self.create_segments();
        self.stage = Stage::SmallReads(self.small_reads(&files));
        if self.next_reads().is_empty() {
            self.search_tails(self.start_tails());
        }
    }

    /// Returns the ranges to load next, or nothing if the recovery is done.
    pub fn next_reads(&self) -> Vec<ReadRange> {
        let mut reads = self.next_reads_by_final_name();
        for range in &mut reads {
            if let Some(current_name) = self.current_names.get(&range.file) {
                range.file = current_name.clone();
            }
        }
        reads
    }

    /// How many bytes of batches the next reads load. After damage, that can be a whole segment.
    pub fn next_batch_bytes(&self) -> u64 {
        match self.stage {
            Stage::Scan { len, .. } | Stage::Remainder { len, .. } | Stage::RemovedBatches { len, .. } => len,
            Stage::Swaps(_) | Stage::SmallReads(_) | Stage::Tails(_) | Stage::Snapshot(_) | Stage::Done => 0,
        }
    }

    fn next_reads_by_final_name(&self) -> Vec<ReadRange> {
        match &self.stage {
            Stage::Swaps(swaps) => swaps.next_read().into_iter().collect(),
            Stage::SmallReads(reads) => reads.iter().map(|(_, range)| range.clone()).collect(),
            Stage::Tails(tails) => tails.iter().map(|tail| self.tail_read(tail)).collect(),
            Stage::Snapshot(range) => vec![range.clone()],
            Stage::Scan { segment, position, len }
            | Stage::Remainder { segment, position, len }
            | Stage::RemovedBatches { segment, position, len } => {
                let file = self.log.segments[*segment].log.clone();
                vec![ReadRange { file, position: *position, len: *len }]
            }
            Stage::Done => Vec::new(),
        }
    }

    /// Accepts the loaded bytes, one entry per range.
    pub fn add_loaded(&mut self, bytes: Vec<Bytes>) {
        match std::mem::replace(&mut self.stage, Stage::Done) {
            Stage::Swaps(mut swaps) => {
                swaps.add_loaded(&bytes.into_iter().next().unwrap_or_default());
                self.stage = Stage::Swaps(swaps);
                self.finish_swaps();
            }
            Stage::SmallReads(reads) => {
                for ((kind, _), bytes) in reads.into_iter().zip(bytes) {
                    self.add_small_read(kind, bytes);
                }
                if self.checkpointed_epochs.is_none() {
                    self.rescan_from = i64::MIN;
                }
                self.check_start_offset();
                self.search_tails(self.start_tails());
            }
            Stage::Tails(tails) => {
                let tails = tails.into_iter().zip(&bytes).filter_map(|(tail, bytes)| self.follow_tail(tail, bytes));
                let unfinished = tails.collect();
                self.search_tails(unfinished);
            }
            Stage::Snapshot(_) => match bytes.first().and_then(|bytes| ProducerStates::decode(bytes)) {
                Some(producers) => {
                    self.log.producers = producers;
                    self.begin_scan();
                }
                None => {
                    self.drop_snapshot(self.snapshot);
                    self.next_snapshot();
                }
            },
            Stage::Scan { segment, position, len } => {
                self.scan(segment, position, len, bytes.into_iter().next().unwrap_or_default());
            }
            Stage::Remainder { segment, position, .. } => {
                self.scan_remainder(segment, position, bytes.into_iter().next().unwrap_or_default());
            }
            Stage::RemovedBatches { segment, position, .. } => {
                self.keep_remainder(segment, bytes.into_iter().next(), KeptKind::Truncated);
                self.truncate_at(segment, position);
            }
            Stage::Done => {}
        }
    }

    /// Returns the opened log. All of its records are durable. Its ops repair the files if necessary.
    pub fn finish(mut self) -> (Log, RecoveryReport) {
        debug_assert!(self.next_reads().is_empty(), "there is more to load");
        let keeps_nothing = self.limit <= self.start_offset || self.limit < self.log.segments[0].base_offset;
        if self.start_offset > self.log.active().end_offset || keeps_nothing {
            self.restart_empty();
            self.damaged_batches.clear();
            self.report.untrusted_from = None;
            self.epoch_check = EpochCheck::default();
        }
        self.log.end_offset = self.log.active().end_offset;
        self.log.start_offset = self.expected_start();
        self.report_gaps();
        for &offset in self.damaged_batches.range(..self.log.end_offset) {
            self.report.damaged_batch.get_or_insert(offset);
            self.log.mark_damaged(offset);
        }
        self.report_unknown_epochs();
        self.check_rebuilt_epochs();
        self.report.untrusted_from.take_if(|offset| *offset >= self.log.end_offset);
        if let Some(offset) = self.report.untrusted_from {
            self.log.mark_untrusted(offset);
        }
        self.restore_end();
        self.restore_damage();
        let log = &mut self.log;
        log.durable_end = log.end_offset;
        log.high_watermark = log.start_offset;
        let end_changed = log.epochs.truncate_from_end(log.end_offset);
        let start_changed = log.epochs.truncate_from_start(log.start_offset);
        let is_missing = self.checkpointed_epochs.is_none() && log.latest_epoch().is_some();
        let is_rebuilt = is_missing || self.report.has_rebuilt_epochs;
        if is_rebuilt && log.damaged_from().is_some() {
            // A checkpoint without the epochs of the lost records would hide their loss from the next recovery.
            log.ops.push(StoreOp::Delete { file: log.dir.join(EPOCHS_FILE) });
        } else if end_changed || start_changed || is_rebuilt {
            log.write_epochs();
        }
        log.producers.expire(self.now.as_millis(), log.config.producer_id_expiration_ms);
        if log.start_offset == log.end_offset && log.producers.iter().next().is_some() {
            self.clear_producers();
        }
        if self.is_truncation() {
            // Otherwise a power loss could bring the removed segments back, behind records that are appended later.
            self.log.ops.push(StoreOp::Sync { directory: self.log.dir.clone() });
        }
        (self.log, self.report)
    }

    /// Replaces the log by an empty one at the start offset, because all records after that offset are gone.
    fn restart_empty(&mut self) {
        let log = &mut self.log;
        for segment in std::mem::take(&mut log.segments) {
            for kind in FileKind::ALL {
                log.ops.push(StoreOp::Delete { file: kind.file(&log.dir, segment.base_offset) });
            }
        }
        let first = Segment::new(&log.dir, self.start_offset, self.now);
        log.ops.push(StoreOp::Append { file: first.log.clone(), position: 0, bytes: Bytes::new() });
        log.segments.push(Arc::new(first));
        log.flushed_entries = None;
        // The log never had the records before its new start, so it cannot say which epoch they belong to.
        if log.epochs.truncate_from_end(i64::MIN) {
            log.write_epochs();
        }
        self.clear_producers();
    }

    /// Removes all producers and snapshots. Like Apache Kafka, ignores snapshots if the log has no records, so
    /// producers may continue with any sequence number.
    fn clear_producers(&mut self) {
        for offset in std::mem::take(&mut self.log.snapshots) {
            self.log.ops.push(StoreOp::Delete { file: FileKind::Snapshot.file(&self.log.dir, offset) });
        }
        self.log.producers = ProducerStates::default();
    }

    /// Loads the latest usable snapshot that was not tried yet. Begins the scan if there is none.
    fn next_snapshot(&mut self) {
        while self.snapshots.pop_if(|offset| *offset > self.replay_from).is_some() {}
        match self.snapshots.pop() {
            Some(offset) => {
                self.snapshot = offset;
                let file = FileKind::Snapshot.file(&self.log.dir, offset);
                // 32 MiB are enough for 700,000 producers.
                self.stage = Stage::Snapshot(ReadRange { file, position: 0, len: 32 << 20 });
            }
            None => {
                self.snapshot = i64::MIN;
                self.log.producers = ProducerStates::default();
                self.begin_scan();
            }
        }
    }

    fn drop_snapshot(&mut self, offset: i64) {
        if self.log.snapshots.remove(&offset) {
            self.log.ops.push(StoreOp::Delete { file: FileKind::Snapshot.file(&self.log.dir, offset) });
        }
    }
}
