//! Tracks the missing and damaged records of a log.

use std::ops::Range;

use crate::index::OffsetEntry;
use crate::log::Log;
use crate::storage::FileName;

#[derive(Clone, Debug, Default)]
pub(crate) struct Damage {
    /// No damage is known before this offset.
    from: Option<i64>,
    /// Offsets whose records were missing when the log was opened.
    gaps: Vec<Range<i64>>,
    /// From this offset on, the offsets or the leader epochs of the batches may be wrong. No checksum covers them.
    untrusted_from: Option<i64>,
}

impl Log {
    /// If the log is damaged, the offset to which it must be truncated to remove the damage.
    pub fn damaged_from(&self) -> Option<i64> {
        self.damage.from
    }

    /// The offsets whose records are missing, although nothing has deleted them. Reads skip them.
    pub fn gaps(&self) -> &[Range<i64>] {
        &self.damage.gaps
    }

    /// The next offset at which a read can succeed, after a read at `offset` has found damage.
    pub fn offset_after_damage(&self, offset: i64) -> i64 {
        self.end_of_damaged_batch(offset).unwrap_or_else(|| self.next_indexed_offset(offset))
    }

    /// `None` if the headers are unreadable or out of order. The damaged header may claim too many offsets, so the
    /// result is at most the start of the next batch.
    fn end_of_damaged_batch(&self, offset: i64) -> Option<i64> {
        let segment = &self.segments[self.segment_at(offset)];
        let (position, header) = segment.seek(&self.dir, offset).ok()??;
        let claimed_end = header.last_offset + 1;
        match segment.start_of_next_batch(position, &header) {
            // One of the two headers has a wrong base offset.
            Some(next_start) if next_start <= offset => None,
            Some(next_start) => Some(next_start.min(claimed_end)),
            None => Some(claimed_end),
        }
    }

    /// The next offset that a read can find without the batch headers from `offset` on.
    fn next_indexed_offset(&self, offset: i64) -> i64 {
        let segment = &self.segments[self.segment_at(offset)];
        let offset_of = |entry: &OffsetEntry| segment.base_offset + i64::from(entry.relative_offset);
        let entries = segment.indexes(&self.dir).ok().map(|(offsets, _)| offsets);
        let next = entries.and_then(|entries| entries.get(entries.count_matching(|entry| offset_of(entry) <= offset)));
        next.as_ref().map_or(segment.end_offset, offset_of).max(offset + 1)
    }

    /// The files that may have intact batches which no other replica has: the kept files, and the segments from the
    /// first damaged one on.
    pub fn irreplaceable_files(&self) -> Vec<FileName> {
        let damaged = self.damaged_from().map_or(&[][..], |offset| &self.segments[self.segment_at(offset)..]);
        let segments = damaged.iter().filter(|segment| segment.size > 0).map(|segment| &segment.log);
        segments.chain(self.kept_files()).cloned().collect()
    }

    pub fn gap_at(&self, offset: i64) -> Option<&Range<i64>> {
        self.damage.gaps.iter().find(|gap| gap.contains(&offset))
    }

    /// The end of the durable batches whose offsets and leader epochs can be compared with those of other replicas.
    pub fn trusted_end(&self) -> i64 {
        self.end_of_batches().min(self.damage.untrusted_from.unwrap_or(i64::MAX))
    }

    /// The durable end, without a gap at the end of the log.
    pub(crate) fn end_of_batches(&self) -> i64 {
        let missing_end = self.damage.gaps.iter().filter(|gap| gap.end >= self.durable_end).map(|gap| gap.start);
        missing_end.fold(self.durable_end, i64::min)
    }

    /// Records that the offsets or the leader epochs from `offset` on may be wrong. Returns whether this is new.
    pub fn mark_untrusted(&mut self, offset: i64) -> bool {
        let is_new = self.damage.untrusted_from.is_none_or(|from| offset < from);
        if is_new {
            self.damage.untrusted_from = Some(offset);
            self.mark_damaged(offset);
        }
        is_new
    }

    /// Records that a read at `offset` has found an invalid batch. Returns whether this damage is new.
    pub fn mark_damaged(&mut self, offset: i64) -> bool {
        // The read may have failed while it searched for the offset, anywhere in the segment.
        self.extend_damage(self.segments[self.segment_at(offset)].base_offset)
    }

    pub(crate) fn add_gap(&mut self, gap: Range<i64>) {
        self.extend_damage(gap.start);
        self.damage.gaps.push(gap);
    }

    fn extend_damage(&mut self, offset: i64) -> bool {
        let is_new = self.damage.from.is_none_or(|from| offset < from);
        if is_new {
            self.damage.from = Some(offset);
        }
        is_new
    }
}
