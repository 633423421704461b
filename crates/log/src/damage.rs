//! Tracks the missing and damaged records of a log.

use std::ops::Range;

use crate::log::Log;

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

    /// The next offset at which a read can succeed, after a read at `offset` has found damage. If a batch header is
    /// damaged, the batches up to the next index entry are out of reach too.
    pub fn offset_after_damage(&self, offset: i64) -> i64 {
        let segment = &self.segments[self.segment_at(offset)];
        let batch = segment.seek(&self.dir, offset).ok().flatten();
        let batch_end = batch.map(|(_, header)| header.last_offset.saturating_add(1));
        let next_entry = || {
            let (entries, _) = segment.indexes(&self.dir).ok()?;
            let offset_of = |relative: u32| segment.base_offset + i64::from(relative);
            let entry = entries.get(entries.count_matching(|entry| offset_of(entry.relative_offset) <= offset))?;
            Some(offset_of(entry.relative_offset))
        };
        let next = batch_end.filter(|end| *end <= segment.end_offset).or_else(next_entry);
        next.unwrap_or(segment.end_offset).max(offset + 1)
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
