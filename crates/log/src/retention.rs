//! Deletes old records: by retention time, retention size or on request. Only whole segments are deleted, the oldest
//! first.

use std::sync::Arc;

use bytes::Bytes;
use shore_base::WallTime;
use shore_wire::error::ErrorCode;

use crate::log::{DELETED_SUFFIX, Log, Undo};
use crate::segment::{FileKind, Segment};
use crate::storage::{FileName, StoreOp};

/// The interval between checks for expired producers.
const PRODUCER_CHECK_MS: i64 = 600_000;

impl Log {
    /// Applies the retention configs, deletes files whose deletion is due, and removes expired producers. Returns the
    /// number of deleted segments.
    pub fn maintain(&mut self, now: WallTime) -> usize {
        self.delete_due_files(now);
        if now.as_millis() - self.last_producer_expiry_check.as_millis() >= PRODUCER_CHECK_MS {
            self.last_producer_expiry_check = now;
            self.producers.expire(now.as_millis(), self.config.producer_id_expiration_ms);
        }
        let deleted = self.delete_segments_before_start(now);
        if !self.config.cleanup_policy.delete {
            return deleted;
        }
        deleted + self.apply_retention_bytes(now) + self.apply_retention_ms(now)
    }

    /// Deletes the records before an offset, or before the high watermark if `before` is -1. Returns the new start
    /// offset, which never decreases. The next [`Log::maintain`] deletes the segments that are completely before it.
    pub fn delete_records(&mut self, before: i64) -> Result<i64, ErrorCode> {
        let before = if before == -1 { self.high_watermark } else { before };
        // Records that may still be undone because they are not stored cannot be deleted.
        if before < 0 || before > self.high_watermark.min(self.durable_end) {
            return Err(ErrorCode::OffsetOutOfRange);
        }
        if before > self.start_offset {
            self.start_offset = before;
            if self.epochs.truncate_from_start(before) {
                self.write_epochs();
            }
        }
        Ok(self.start_offset)
    }

    /// The start offset if it is within the first segment. The caller has to persist it, because no file name contains
    /// it.
    pub fn start_within_segment(&self) -> Option<i64> {
        Some(self.start_offset).filter(|&start| start > self.segments[0].base_offset)
    }

    /// Frees the memory of the records before the start offset, without waiting for retention. Those in the active
    /// segment are freed by a later call.
    pub fn free_deleted_records(&mut self, now: WallTime) {
        self.delete_segments_before_start(now);
        self.delete_pending_files();
        if self.start_offset > self.active().base_offset {
            self.roll_before_next_append();
        }
    }

    fn delete_segments_before_start(&mut self, now: WallTime) -> usize {
        let start = self.start_offset;
        let end = self.active().base_offset;
        self.delete_oldest_while(now, |segment| segment.end_offset <= start && segment.base_offset < end)
    }

    /// Deletes the files of deleted segments after `file.delete.delay.ms`.
    pub fn delete_due_files(&mut self, now: WallTime) {
        while self.pending_deletions.front().is_some_and(|(due, _)| *due <= now) {
            let (_, files) = self.pending_deletions.pop_front().expect("a deletion is due");
            self.ops.extend(files.into_iter().map(|file| StoreOp::Delete { file }));
        }
    }

    /// The time of the next file deletion.
    pub fn next_deletion(&self) -> Option<WallTime> {
        self.pending_deletions.front().map(|(due, _)| *due)
    }

    fn apply_retention_bytes(&mut self, now: WallTime) -> usize {
        let Ok(retention) = u64::try_from(self.config.retention_bytes) else { return 0 };
        let mut excess = self.size_bytes().saturating_sub(retention);
        self.delete_oldest_while(now, |segment| {
            let fits = segment.size <= excess;
            excess = excess.saturating_sub(segment.size);
            fits
        })
    }

    fn apply_retention_ms(&mut self, now: WallTime) -> usize {
        let retention = self.config.retention_ms;
        if retention < 0 {
            return 0;
        }
        self.delete_oldest_while(now, |segment| {
            now.as_millis().saturating_sub(segment.retention_timestamp()) > retention
        })
    }

    /// Deletes the oldest segment and its files at once, to free memory on a host without a disk. Returns its size, or
    /// `None` if it must stay, for example because its records are not all stored and below the high watermark.
    pub fn delete_oldest_segment(&mut self, now: WallTime) -> Option<u64> {
        let size = self.segments[0].size;
        let mut is_first = true;
        let deleted = self.delete_oldest_while(now, |_| std::mem::take(&mut is_first));
        if deleted == 0 {
            return None;
        }
        self.delete_pending_files();
        Some(size)
    }

    /// Deletes the files of deleted segments without waiting for `file.delete.delay.ms`.
    pub fn delete_pending_files(&mut self) {
        let files = self.pending_deletions.drain(..).flat_map(|(_, files)| files);
        self.ops.extend(files.map(|file| StoreOp::Delete { file }));
    }

    /// Whether [`Log::roll_early`] is possible and worthwhile. The active segment must be at least half of the log,
    /// which keeps the number of segments small.
    pub fn should_roll_early(&self) -> bool {
        let is_stored = self.undo.is_empty() && self.in_flight_ops.is_empty() && !self.is_repairing;
        is_stored && self.active().size > self.size_bytes() / 2
    }

    /// Closes the active segment although it is not full, so that it can be compacted or deleted.
    pub fn roll_early(&mut self, now: WallTime) {
        let stored_at = self.end_offset;
        let segment = self.active().mark();
        self.roll_empty(now);
        self.undo.push_back(Undo::Roll { stored_at, segment });
    }

    /// Deletes segments from the oldest on while `should_delete` returns true. Returns their number.
    fn delete_oldest_while(&mut self, now: WallTime, mut should_delete: impl FnMut(&Segment) -> bool) -> usize {
        // While files are being repaired or compacted, no segment can be deleted.
        let candidates = if self.is_repairing || self.is_cleaning { &[][..] } else { &self.segments[..] };
        // Segments that are not completely stored stay, because their ops may have to be emitted again.
        let stored = if self.undo.is_empty() { self.segments.len() } else { self.stored_position().0 };
        let mut count = 0;
        for (index, segment) in candidates.iter().enumerate() {
            let next = self.segments.get(index + 1);
            let upper = next.map_or(self.end_offset, |next| next.base_offset);
            let is_empty_active = next.is_none() && segment.size == 0;
            // Only committed and stored segments are deleted, so the start offset never passes the high watermark.
            let is_settled = upper <= self.high_watermark && index < stored;
            if is_empty_active || !is_settled || !should_delete(segment) {
                break;
            }
            count += 1;
        }
        // The age and the size of missing records are unknown, and other replicas would adopt a start offset after
        // them.
        while count > 0 && self.lacks_records_of_segment(count - 1) {
            count -= 1;
        }
        if count == 0 {
            return 0;
        }
        if count == self.segments.len() {
            self.roll_empty(now);
        }
        if count + 1 == self.segments.len() {
            // Otherwise a power loss could leave no segment at all, and the log would begin at offset 0 again.
            self.ops.push(StoreOp::Sync { directory: self.dir.clone() });
        }
        let deleted: Vec<Arc<Segment>> = self.segments.drain(..count).collect();
        self.start_offset = self.start_offset.max(self.segments[0].base_offset);
        self.high_watermark = self.high_watermark.max(self.start_offset);
        if self.epochs.truncate_from_start(self.start_offset) {
            self.write_epochs();
        }
        for segment in deleted {
            let mut files: Vec<_> = [FileKind::Log, FileKind::Index, FileKind::TimeIndex]
                .map(|kind| kind.file(&self.dir, segment.base_offset))
                .into();
            if !segment.aborted.is_empty() {
                files.push(FileKind::TxnIndex.file(&self.dir, segment.base_offset));
            }
            if self.snapshots.remove(&segment.base_offset) {
                files.push(FileKind::Snapshot.file(&self.dir, segment.base_offset));
            }
            self.delete_files(files, now);
        }
        count
    }

    /// Marks files as deleted by renaming them, and deletes them after `file.delete.delay.ms`.
    fn delete_files(&mut self, files: Vec<FileName>, now: WallTime) {
        let mut names = Vec::with_capacity(files.len() * 2);
        for file in files {
            let deleted = FileName::new(format!("{file}{DELETED_SUFFIX}"));
            self.ops.push(StoreOp::Rename { from: file.clone(), to: deleted.clone() });
            // If a failed store call did not rename the file, it still has its old name.
            names.extend([deleted, file]);
        }
        self.delete_after_delay(names, now);
    }

    pub(crate) fn delete_after_delay(&mut self, files: Vec<FileName>, now: WallTime) {
        let due = WallTime::from_millis(now.as_millis().saturating_add(self.config.file_delete_delay_ms));
        // The delay may have been longer for earlier files.
        let index = self.pending_deletions.partition_point(|(other, _)| *other <= due);
        self.pending_deletions.insert(index, (due, files));
    }

    /// Begins an empty segment at the end of the log. Its file name preserves the end offset. Leaves no undo
    /// entry, because the roll must stay if the previous segments are deleted.
    pub(crate) fn roll_empty(&mut self, now: WallTime) {
        self.roll(self.end_offset, now);
        self.undo.pop_back();
        let file = self.active().log.clone();
        self.ops.push(StoreOp::Append { file, position: 0, bytes: Bytes::new() });
    }
}
