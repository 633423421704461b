//! Finds records that are missing from a log: between its segments, before the first one, and after the last one.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use shore_wire::batch::BATCH_HEADER;

use super::{Recovery, Stage};
use crate::header::BatchHeader;
use crate::index::OffsetEntry;
use crate::storage::{ReadRange, StoreOp};

/// The state that a log should have, according to the node's checkpoints and its clean shutdown file.
#[derive(Clone, Copy, Debug, Default)]
pub struct Expected {
    /// Whether the node was shut down cleanly, so that no write can have been lost.
    pub was_closed: bool,
    /// Whether the log had a directory, which is gone.
    pub has_vanished: bool,
    /// The checkpointed high watermark, or 0.
    pub high_watermark: i64,
    /// Compaction may have removed records before this offset.
    pub cleaned_to: i64,
    /// The base offset of the first segment, if the log has been open until now.
    pub first_segment: Option<i64>,
}

/// A search for the last batch of a closed segment. It follows the headers from the last index entry on.
#[derive(Clone, Copy, Debug)]
pub(super) struct Tail {
    segment: usize,
    position: u64,
    /// The last offset of the batch at `position`, if the position is from the index, which may be wrong.
    indexed_offset: Option<i64>,
    /// The end of the batches before `position`.
    end_offset: i64,
}

/// Twice the default index interval, so that one read usually reaches the last header.
const TAIL_BYTES: u64 = 8 << 10;

impl Recovery {
    /// Starts a search for each closed segment, except in a compacted log, where gaps are normal.
    pub(super) fn start_tails(&self) -> Vec<Tail> {
        let closed = if self.log.config.cleanup_policy.compact { 0 } else { self.log.segments.len() - 1 };
        let tail = |segment: usize| {
            let end_offset = self.log.segments[segment].base_offset;
            let entry: Option<&OffsetEntry> = self.last_index_entries.get(&segment);
            let entry = entry.filter(|entry| u64::from(entry.position) < self.log.segments[segment].size);
            let indexed_offset = entry.map(|entry| end_offset.saturating_add(entry.relative_offset.into()));
            Tail { segment, position: entry.map_or(0, |entry| entry.position.into()), indexed_offset, end_offset }
        };
        (0..closed).map(tail).collect()
    }

    pub(super) fn tail_read(&self, tail: &Tail) -> ReadRange {
        ReadRange { file: self.log.segments[tail.segment].log.clone(), position: tail.position, len: TAIL_BYTES }
    }

    /// Continues the searches, or begins the next stage if there are none.
    pub(super) fn search_tails(&mut self, tails: Vec<Tail>) {
        if tails.is_empty() {
            self.next_snapshot();
        } else {
            self.stage = Stage::Tails(tails);
        }
    }

    /// Follows the headers in the loaded bytes. Returns the search if it needs more.
    pub(super) fn follow_tail(&mut self, mut tail: Tail, bytes: &Bytes) -> Option<Tail> {
        let segment = Arc::make_mut(&mut self.log.segments[tail.segment]);
        let start = tail.position;
        while tail.position < segment.size {
            let rest = bytes.get((tail.position - start) as usize..).unwrap_or_default();
            if rest.len() < BATCH_HEADER && tail.position > start {
                return Some(tail);
            }
            let header = rest.first_chunk().and_then(BatchHeader::parse);
            if let Some(indexed) = tail.indexed_offset.take() {
                match header.filter(|header| header.last_offset == indexed) {
                    // The search has not seen the batches before this one, but they are not missing.
                    Some(header) => tail.end_offset = header.base_offset.max(segment.base_offset),
                    None => return Some(Tail { position: 0, ..tail }),
                }
            }
            let Some(header) = header.filter(|header| tail.position + u64::from(header.size) <= segment.size) else {
                // Intact batches may follow, so this is no gap.
                let offset = tail.end_offset.min(segment.end_offset - 1);
                if segment.end_offset > self.start_offset {
                    self.damaged_batches.insert(offset);
                }
                return None;
            };
            // The time index has no checksum. With too old a timestamp, retention would delete the segment early.
            if header.max_timestamp > segment.max_timestamp {
                segment.max_timestamp = header.max_timestamp;
                segment.max_timestamp_offset = header.last_offset;
            }
            tail.position += u64::from(header.size);
            tail.end_offset = header.last_offset.saturating_add(1).max(segment.base_offset);
        }
        if tail.end_offset < segment.end_offset {
            self.gaps.push(tail.end_offset..segment.end_offset);
        }
        None
    }

    /// Ignores a checkpointed start offset that would hide records. A deletion updates the leader epochs before the
    /// checkpoint, so no epoch begins before a correct start offset.
    pub(super) fn check_start_offset(&mut self) {
        let first_epoch = self.log.epochs.entries().first().filter(|_| self.is_start_checkpointed);
        if let Some(&(_, start)) = first_epoch.filter(|(_, start)| *start < self.start_offset) {
            self.report.ignored_start_offset = Some(std::mem::replace(&mut self.start_offset, start));
        }
    }

    /// Returns the offset at which the log should start. Retention updates the leader epochs before it deletes
    /// segments, so an epoch before the first segment means that another program has deleted segments.
    pub(super) fn expected_start(&mut self) -> i64 {
        let first = self.log.segments[0].base_offset;
        let checkpointed = self.checkpointed_epochs.as_ref().and_then(|epochs| epochs.entries().first());
        let first_epoch = checkpointed.filter(|_| self.is_start_checkpointed);
        // Without the epochs, nothing says that retention has deleted the earlier records. A directory that was deleted
        // under a running broker also comes back like this, with only the segments written since.
        let may_have_epochs = self.log.topic_id.is_none() || self.log.active().end_offset > first;
        let was_deleted = self.is_start_checkpointed && may_have_epochs && self.checkpointed_epochs.is_none();
        let first_written = if was_deleted { 0 } else { first_epoch.map_or(first, |&(_, start)| start.min(first)) };
        let first_written = first_written.min(self.expected.first_segment.unwrap_or(first));
        let start = first_written.max(self.start_offset);
        if start < first {
            self.log.add_gap(start..first);
        }
        start
    }

    /// Restores the end offset of a log whose last records are missing, unless a crash can explain that. Otherwise the
    /// log would reuse their offsets, and as a leader it would make complete replicas truncate them too.
    pub(super) fn restore_end(&mut self) {
        let Expected { was_closed, high_watermark, .. } = self.expected;
        let expected_end = match (was_closed, self.has_invalid_tail) {
            (true, _) => high_watermark.max(self.last_snapshot),
            (false, true) => high_watermark,
            (false, false) => return,
        };
        if self.log.end_offset < expected_end {
            self.log.add_gap(self.log.end_offset..expected_end);
            if self.epoch_checkpoint().is_none() {
                self.log.damage.unknown_epochs.push(self.log.end_offset..expected_end);
            }
            self.log.end_offset = expected_end;
            self.log.roll_empty(self.now);
        } else if self.expected.has_vanished {
            // No checkpoint says how many records are missing.
            self.log.add_gap(self.log.end_offset..self.log.end_offset);
        }
    }

    /// Applies the `.needs-repair` files, and deletes those whose records a repair has removed.
    pub(super) fn restore_damage(&mut self) {
        for file in std::mem::take(&mut self.damage_files) {
            if file.offset >= self.log.end_offset {
                self.log.ops.push(StoreOp::Delete { file: file.name });
                continue;
            }
            self.log.damage.may_lack_marker |= file.may_lack_marker;
            self.log.extend_damage(file.offset.max(self.log.start_offset));
            if let Some(gap) = self.unnoticed_gap_at(file.offset) {
                self.log.add_gap(gap);
            }
        }
    }

    /// Recovery does not search a compacted log for gaps. But if no segment begins at the offset of known damage, the
    /// records up to the next segment are missing.
    fn unnoticed_gap_at(&self, offset: i64) -> Option<Range<i64>> {
        let log = &self.log;
        let next_segment = log.segments.iter().find(|segment| segment.base_offset >= offset)?;
        let gap = offset..next_segment.base_offset;
        let is_unnoticed = log.config.cleanup_policy.compact && log.gap_at(offset).is_none();
        (is_unnoticed && offset > log.start_offset && !gap.is_empty()).then_some(gap)
    }

    /// Passes the gaps that compaction and deletions do not explain to the log.
    pub(super) fn report_gaps(&mut self) {
        if self.log.config.cleanup_policy.compact {
            // Only its indexes show that a compacted segment was longer.
            let closed = self.log.segments.iter().enumerate().take(self.log.segments.len() - 1);
            let short = closed.filter(|(index, segment)| {
                let last_entry = self.last_index_entries.get(index);
                (segment.size == 0 && segment.max_timestamp >= 0)
                    || last_entry.is_some_and(|entry| u64::from(entry.position) >= segment.size.max(1))
            });
            let gaps: Vec<_> = short.map(|(_, segment)| segment.base_offset..segment.end_offset).collect();
            for gap in gaps {
                self.log.add_gap(gap);
            }
        }
        let from = self.log.start_offset.max(self.expected.cleaned_to);
        let end = self.log.end_offset;
        for gap in self.gaps.drain(..).filter(|gap| from < gap.end && gap.end <= end) {
            self.log.add_gap(gap);
        }
    }
}
