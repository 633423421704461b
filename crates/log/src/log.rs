//! The state of a log and its offsets.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{Uuid, WallTime};

use crate::config::LogConfig;
use crate::damage::Damage;
use crate::epochs::EpochCache;
use crate::kept::KeptFiles;
use crate::producers::{ProducerStates, ProducerUndo};
use crate::segment::{FileKind, Segment, SegmentMark};
use crate::storage::{FileName, ReadRange, StoreOp};

/// The log of a partition.
///
/// A log does no I/O. It collects its changes as ops for the store, which the caller takes with [`Log::take_ops`]. The
/// caller then reports whether they were stored ([`Log::mark_stored`]) or not ([`Log::store_failed`]). A read of
/// records that are not in memory returns the ranges to load.
///
/// Invariants: `start_offset <= high_watermark <= end_offset` and `durable_end <= end_offset`. There is at least one
/// segment, and the last one is the active segment.
#[derive(Clone, Debug)]
pub struct Log {
    pub(crate) dir: FileName,
    pub(crate) config: LogConfig,
    pub(crate) topic_id: Option<Uuid>,
    pub(crate) segments: Vec<Arc<Segment>>,
    pub(crate) start_offset: i64,
    pub(crate) end_offset: i64,
    pub(crate) durable_end: i64,
    pub(crate) high_watermark: i64,
    pub(crate) epochs: EpochCache,
    pub(crate) producers: ProducerStates,
    pub(crate) damage: Damage,
    pub(crate) kept: KeptFiles,
    /// Ops that the caller has not taken yet.
    pub(crate) ops: Vec<StoreOp>,
    /// Ops that the caller has taken and not yet reported as stored.
    pub(crate) in_flight_ops: Vec<StoreOp>,
    /// How to undo the changes that are not stored yet, oldest first.
    pub(crate) undo: VecDeque<Undo>,
    /// A store call failed and none has succeeded since, so the files may differ from the state in memory.
    pub(crate) is_repairing: bool,
    /// Files of segments that were undone. The failed store call may have created them nevertheless.
    pub(crate) maybe_created: Vec<FileName>,
    /// The offsets of the producer snapshots on disk.
    pub(crate) snapshots: BTreeSet<i64>,
    /// The number of entries of the active segment's offset and time index that are on disk, or `None` if the files
    /// must be replaced.
    pub(crate) flushed_entries: Option<(usize, usize)>,
    pub(crate) bytes_since_checkpoint: u64,
    /// The next append begins a new segment.
    pub(crate) must_roll: bool,
    /// The log is being compacted. Its segments must not be deleted meanwhile.
    pub(crate) is_cleaning: bool,
    /// Files to delete, with the time at which each deletion is due.
    pub(crate) pending_deletions: VecDeque<(WallTime, Vec<FileName>)>,
    /// When expired producers were last removed.
    pub(crate) last_producer_expiry_check: WallTime,
}

/// The state before an append or a roll. Changes are undone in reverse order.
#[derive(Clone, Debug)]
pub(crate) enum Undo {
    Append {
        /// The change is stored once the log is stored up to this offset.
        stored_at: i64,
        end_before: i64,
        segment: SegmentMark,
        producers: Vec<ProducerUndo>,
        /// The previous epochs if the append began a new one.
        epochs: Option<EpochCache>,
    },
    Roll {
        stored_at: i64,
        segment: SegmentMark,
    },
}

impl Undo {
    fn stored_at(&self) -> i64 {
        match self {
            Self::Append { stored_at, .. } | Self::Roll { stored_at, .. } => *stored_at,
        }
    }
}

/// The file in a partition's directory with the start offset of each leader epoch.
pub const EPOCHS_FILE: &str = "leader-epoch-checkpoint";
/// The file in a partition's directory with its topic id.
pub const METADATA_FILE: &str = "partition.metadata";
pub(crate) const DELETED_SUFFIX: &str = ".deleted";

impl Log {
    /// Creates an empty log.
    pub fn create(dir: FileName, config: LogConfig, now: WallTime) -> Self {
        Self::create_at(dir, config, 0, now)
    }

    /// Creates an empty log whose first record will have this offset.
    pub fn create_at(dir: FileName, config: LogConfig, offset: i64, now: WallTime) -> Self {
        let mut log = Self::empty(dir, config, now);
        log.start_offset = offset;
        log.end_offset = offset;
        log.durable_end = offset;
        log.high_watermark = offset;
        let first = Segment::new(&log.dir, offset, now);
        log.ops.push(StoreOp::Append { file: first.log.clone(), position: 0, bytes: Bytes::new() });
        log.segments.push(Arc::new(first));
        log
    }

    /// Creates a log without segments. The caller must add one.
    pub(crate) fn empty(dir: FileName, config: LogConfig, now: WallTime) -> Self {
        Self {
            dir,
            config,
            topic_id: None,
            segments: Vec::new(),
            start_offset: 0,
            end_offset: 0,
            durable_end: 0,
            high_watermark: 0,
            epochs: EpochCache::default(),
            producers: ProducerStates::default(),
            damage: Damage::default(),
            kept: KeptFiles::default(),
            ops: Vec::new(),
            in_flight_ops: Vec::new(),
            undo: VecDeque::new(),
            is_repairing: false,
            maybe_created: Vec::new(),
            snapshots: BTreeSet::new(),
            flushed_entries: None,
            bytes_since_checkpoint: 0,
            must_roll: false,
            is_cleaning: false,
            pending_deletions: VecDeque::new(),
            last_producer_expiry_check: now,
        }
    }

    /// Sets the id of the partition's topic and writes it to `partition.metadata`.
    pub fn set_topic_id(&mut self, topic_id: Uuid) {
        self.topic_id = Some(topic_id);
        let text = format!("version: 0\ntopic_id: {topic_id}");
        self.ops.push(StoreOp::Replace { file: self.dir.join(METADATA_FILE), bytes: Bytes::from(text) });
    }

    /// Distinguishes this log from that of a deleted topic with the same name.
    pub fn topic_id(&self) -> Option<Uuid> {
        self.topic_id
    }

    /// The path of the partition's files in the store.
    pub fn directory(&self) -> &FileName {
        &self.dir
    }

    /// The configs that are in effect.
    pub fn config(&self) -> &LogConfig {
        &self.config
    }

    /// Applies to later operations. The call itself changes no segment.
    pub fn set_config(&mut self, config: LogConfig) {
        self.config = config;
    }

    /// The first offset that can be read. It can be in the middle of a segment.
    pub fn start_offset(&self) -> i64 {
        self.start_offset
    }

    /// The offset of the next record.
    pub fn end_offset(&self) -> i64 {
        self.end_offset
    }

    /// The end of the durable records. What durable means depends on the caller: see [`Log::mark_durable`].
    pub fn durable_end(&self) -> i64 {
        self.durable_end
    }

    /// The end of the records that consumers may read. On a leader, it follows the slowest in-sync replica.
    pub fn high_watermark(&self) -> i64 {
        self.high_watermark
    }

    /// Sets the high watermark. The offset is clamped to the range of the log.
    pub fn set_high_watermark(&mut self, offset: i64) {
        self.high_watermark = offset.clamp(self.start_offset, self.end_offset);
        self.producers.remove_stable_transactions(self.high_watermark);
    }

    /// The end of the records that `read_committed` consumers may read.
    pub fn last_stable_offset(&self) -> i64 {
        let unstable = self.producers.first_unstable_offset(self.high_watermark);
        unstable.map_or(self.high_watermark, |offset| offset.clamp(self.start_offset, self.high_watermark))
    }

    /// The offsets at which the state of the producers is saved.
    pub fn snapshot_offsets(&self) -> impl Iterator<Item = i64> {
        self.snapshots.iter().copied()
    }

    /// The state of idempotent and transactional producers at the log end.
    pub fn producers(&self) -> &ProducerStates {
        &self.producers
    }

    /// The highest leader epoch, or `None` if no epoch has begun.
    pub fn latest_epoch(&self) -> Option<i32> {
        self.epochs.latest()
    }

    /// The leader epochs and their start offsets, oldest first.
    pub fn epochs(&self) -> &[(i32, i64)] {
        self.epochs.entries()
    }

    /// The leader epoch in which this offset was written, if it is known.
    pub fn epoch_at(&self, offset: i64) -> Option<i32> {
        self.epochs.epoch_at(offset)
    }

    /// Returns the largest known epoch that is not above `epoch`, and its end offset. Both are -1 if `epoch` is -1 or
    /// above all known epochs. An epoch below all known ones is returned unchanged, with the first one's start offset.
    pub fn end_offset_for_epoch(&self, epoch: i32) -> (i32, i64) {
        self.epochs.end_offset(epoch, self.end_offset)
    }

    /// Begins the epoch of a new leader at the end of the log. The epoch is written with its first record, so an
    /// election costs no I/O for idle partitions.
    pub fn begin_epoch(&mut self, epoch: i32) {
        self.epochs.assign(epoch, self.end_offset);
    }

    /// Removes the epochs that began at the end of the log, because their leaders appended no records.
    pub fn remove_empty_epochs(&mut self) {
        if self.epochs.truncate_from_end(self.end_offset) {
            self.write_epochs();
        }
    }

    /// Returns the ops that bring the files up to date since the last call.
    pub fn take_ops(&mut self) -> Vec<StoreOp> {
        self.in_flight_ops.extend_from_slice(&self.ops);
        std::mem::take(&mut self.ops)
    }

    /// Marks the records below `end` as durable, even if they are not stored yet. Durable records are kept if a store
    /// call fails.
    pub fn mark_durable(&mut self, end: i64) {
        self.durable_end = self.durable_end.max(end.min(self.end_offset));
    }

    /// Reports that all taken ops are stored. `end` is the end offset of the log when they were taken.
    pub fn mark_stored(&mut self, end: i64) {
        self.mark_durable(end);
        self.in_flight_ops.clear();
        while self.undo.front().is_some_and(|undo| undo.stored_at() <= end) {
            self.undo.pop_front();
        }
        self.is_repairing = false;
        if self.undo.is_empty() {
            self.maybe_created.clear();
        }
    }

    /// Writes indexes and producer state, so that the next recovery does not have to scan the log for them. The
    /// caller syncs them, together with those of its other logs.
    pub fn close(&mut self) {
        self.active_mut().update_time_index();
        self.checkpoint();
    }

    /// Caches loaded bytes, which [`Read::Load`](crate::Read::Load) has asked for. There must be one entry per range.
    pub fn add_loaded(&mut self, ranges: &[ReadRange], bytes: &[Bytes]) {
        for (range, bytes) in ranges.iter().zip(bytes) {
            let Some((segment, kind)) = self.segment_of(range) else { continue };
            if kind == FileKind::Log {
                let len = segment.size.saturating_sub(range.position).min(range.len) as usize;
                segment.cache.insert(range.position, &bytes.slice(..len.min(bytes.len())));
                if bytes.len() < len {
                    // The file was truncated. Zeros make the read fail instead of requesting the range again.
                    segment.cache.insert(range.position + bytes.len() as u64, &vec![0; len - bytes.len()].into());
                }
            } else {
                segment.set_index(kind, bytes);
            }
        }
    }

    /// Removes the loaded records of a range from the cache. Appended records stay.
    pub fn unload(&mut self, range: &ReadRange) {
        if let Some((segment, FileKind::Log)) = self.segment_of(range) {
            segment.cache.drop_loaded(range.position, range.position + range.len);
        }
    }

    /// The segment that a range belongs to, unless it was deleted meanwhile.
    fn segment_of(&mut self, range: &ReadRange) -> Option<(&mut Segment, FileKind)> {
        let (base_offset, kind) = FileKind::parse(range.file.base_name())?;
        let index = self.segments.binary_search_by_key(&base_offset, |segment| segment.base_offset).ok()?;
        Some((Arc::make_mut(&mut self.segments[index]), kind))
    }

    /// The number of cached bytes.
    pub fn cached_bytes(&self) -> u64 {
        self.segments.iter().map(|segment| segment.cache.bytes()).sum()
    }

    /// Removes the oldest records from the cache until at most `max_bytes` are left. Records that are not stored yet
    /// stay.
    pub fn evict(&mut self, max_bytes: u64) {
        let mut cached = self.cached_bytes();
        let (last, stored) = self.stored_position();
        for (index, segment) in self.segments.iter_mut().enumerate().take(last + 1) {
            let limit = if index == last { stored } else { u64::MAX };
            while cached > max_bytes {
                let Some(freed) = Arc::make_mut(segment).cache.evict_first(limit) else { break };
                cached -= freed;
            }
        }
    }

    /// The size of all segments in bytes.
    pub fn size_bytes(&self) -> u64 {
        self.segments.iter().map(|segment| segment.size).sum()
    }

    /// The memory that the log takes, together with its files, if the store is a [`MemoryStore`](crate::memory).
    pub fn memory_bytes(&self) -> u64 {
        self.segments.iter().map(|segment| segment.size + segment.cache.overhead_bytes()).sum()
    }

    /// The end of the stored part of the log: a segment index and a position in that segment.
    pub(crate) fn stored_position(&self) -> (usize, u64) {
        let size = match self.undo.front() {
            Some(Undo::Append { segment, .. } | Undo::Roll { segment, .. }) => segment.size(),
            None => self.active().size,
        };
        let rolls = self.undo.iter().filter(|undo| matches!(undo, Undo::Roll { .. })).count();
        (self.segments.len() - 1 - rolls, size)
    }

    pub(crate) fn active(&self) -> &Segment {
        self.segments.last().expect("a log has an active segment")
    }

    pub(crate) fn active_mut(&mut self) -> &mut Segment {
        Arc::make_mut(self.segments.last_mut().expect("a log has an active segment"))
    }

    /// Records the epoch of a batch, and writes the epochs if the batch is the first one of its epoch.
    pub(crate) fn assign_epoch(&mut self, epoch: i32, base_offset: i64) {
        // A follower's log can start within its first batch.
        let mut base_offset = base_offset.max(self.start_offset);
        // A salvaged batch can have an epoch that is too high. The epoch cache then assigns that batch to `epoch`.
        let is_later_epoch = |other: i32| (0..other).contains(&epoch);
        let has_later_epoch = self.latest_epoch().is_some_and(is_later_epoch);
        if has_later_epoch && self.epochs.epoch_at(base_offset - 1).is_some_and(is_later_epoch) {
            let entries = self.epochs.entries();
            base_offset = entries[entries.partition_point(|(known, _)| *known < epoch)].1;
            self.epochs.truncate_from_end(base_offset);
            self.damage.has_appended_wrong_epochs = true;
        }
        if self.epochs.assign(epoch, base_offset) || self.epochs.entries().last() == Some(&(epoch, base_offset)) {
            self.write_epochs();
        }
    }

    /// Writes the epochs to a new file. An atomic `Replace` would cost a sync for each partition after an election,
    /// and recovery can rebuild a missing or incomplete file from the records.
    pub(crate) fn write_epochs(&mut self) {
        let file = self.dir.join(EPOCHS_FILE);
        self.ops.push(StoreOp::Delete { file: file.clone() });
        self.ops.push(StoreOp::Append { file, position: 0, bytes: self.epochs.encode() });
    }
}

/// Makes the `.txnindex` file of a segment match the index in memory. An empty index has no file.
pub(crate) fn replace_txn_index_op(dir: &FileName, segment: &Segment) -> StoreOp {
    let file = FileKind::TxnIndex.file(dir, segment.base_offset);
    if segment.aborted.is_empty() {
        StoreOp::Delete { file }
    } else {
        StoreOp::Replace { file, bytes: segment.aborted.encode_from(0) }
    }
}
