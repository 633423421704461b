//! Rolls segments, and writes the indexes and producer snapshots.

use std::sync::Arc;

use shore_base::{Random, WallTime};

use crate::index::{Entry, Index, OffsetEntry, TimeEntry};
use crate::log::{Log, Undo};
use crate::segment::{FileKind, Indexes, Segment};
use crate::storage::{FileName, StoreOp};

/// The number of appended bytes between two checkpoints of the indexes and producer state. This limits the number of
/// bytes that recovery has to scan.
pub(crate) const CHECKPOINT_BYTES: u64 = 8 << 20;

impl Log {
    /// Lets the next append begin a new segment, although the active one is not full.
    pub fn roll_before_next_append(&mut self) {
        self.must_roll = self.active().size > 0;
    }

    pub(crate) fn should_roll(&self, size: u64, last_offset: i64, max_timestamp: i64, now: WallTime) -> bool {
        let config = &self.config;
        let active = self.active();
        if active.relative(last_offset).is_none() {
            return true;
        }
        // A new segment would share the empty segment's file, so deleting the empty one would delete the new records.
        if active.size == 0 {
            return false;
        }
        let age = match active.first_timestamp.filter(|&first| first >= 0) {
            Some(first) => max_timestamp.saturating_sub(first),
            None => now.as_millis().saturating_sub(active.created.as_millis()),
        };
        let (offsets, times) = active.index_lens();
        let index_bytes = config.segment_index_bytes as usize;
        active.size + size > u64::from(config.segment_bytes)
            || self.must_roll
            || age > config.max_segment_ms().saturating_sub(self.jitter(active.base_offset))
            || offsets >= index_bytes / OffsetEntry::LEN
            // One entry stays free, because closing the segment may add one.
            || times >= (index_bytes / TimeEntry::LEN).saturating_sub(1)
    }

    /// How many milliseconds before `segment.ms` this segment is rolled. This random jitter keeps many partitions from
    /// rolling their segments at once.
    fn jitter(&self, base_offset: i64) -> i64 {
        let max = self.config.segment_jitter_ms.min(self.config.max_segment_ms());
        if max <= 0 { 0 } else { Random::stream(base_offset as u64, self.dir.as_str()).below(max as u64) as i64 }
    }

    /// Closes the active segment and begins a new one at `base_offset`. Syncs the closed segment, so a crash can only
    /// damage the active one.
    pub(crate) fn roll(&mut self, base_offset: i64, now: WallTime) {
        debug_assert!(base_offset > self.active().base_offset, "two segments would have the same file");
        let mark = self.active().mark();
        self.active_mut().update_time_index();
        self.write_indexes();
        self.write_snapshot(base_offset);
        self.ops.push(StoreOp::Sync { directory: self.dir.clone() });
        self.undo.push_back(Undo::Roll { stored_at: base_offset + 1, segment: mark });
        self.segments.push(Arc::new(Segment::new(&self.dir, base_offset, now)));
        self.flushed_entries = None;
        self.must_roll = false;
        self.bytes_since_checkpoint = 0;
    }

    /// Writes the indexes of the active segment and the state of the producers.
    pub(crate) fn checkpoint(&mut self) {
        self.write_indexes();
        self.write_snapshot(self.end_offset);
        self.bytes_since_checkpoint = 0;
    }

    /// Writes new entries of the active segment's indexes to their files.
    fn write_indexes(&mut self) {
        let base = self.active().base_offset;
        let lens = self.active().index_lens();
        let offsets_file = FileKind::Index.file(&self.dir, base);
        let times_file = FileKind::TimeIndex.file(&self.dir, base);
        let flushed = self.flushed_entries.replace(lens);
        let Indexes::InMemory { offsets, times } = &self.active().indexes else { return };
        let ops = [
            update_index_op(offsets_file, offsets, flushed.map(|flushed| flushed.0)),
            update_index_op(times_file, times, flushed.map(|flushed| flushed.1)),
        ];
        self.ops.extend(ops.into_iter().flatten());
    }

    /// Writes a snapshot of the producers at `offset`, the end of the log. Deletes older snapshots, except those at the
    /// start of a segment.
    fn write_snapshot(&mut self, offset: i64) {
        if self.snapshots.insert(offset) {
            let file = FileKind::Snapshot.file(&self.dir, offset);
            self.ops.push(StoreOp::Replace { file, bytes: self.producers.encode() });
        }
        let segments = &self.segments;
        let is_base = |offset| segments.binary_search_by_key(&offset, |segment| segment.base_offset).is_ok();
        let stale: Vec<i64> = self.snapshots.iter().copied().filter(|&old| old != offset && !is_base(old)).collect();
        for old in stale {
            self.snapshots.remove(&old);
            self.ops.push(StoreOp::Delete { file: FileKind::Snapshot.file(&self.dir, old) });
        }
    }
}

/// Makes an index file match the index in memory. `flushed` is the number of entries in the file. Returns `None` if
/// there is nothing to write.
fn update_index_op<T: Entry>(file: FileName, index: &Index<T>, flushed: Option<usize>) -> Option<StoreOp> {
    match flushed {
        Some(entries) if entries == index.len() => None,
        Some(entries) if entries < index.len() => {
            let position = (entries * T::LEN) as u64;
            Some(StoreOp::Append { file, position, bytes: index.encode_from(entries) })
        }
        _ => Some(StoreOp::Replace { file, bytes: index.encode_from(0) }),
    }
}
