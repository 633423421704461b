//! Tracks the missing and damaged records of a log.

use std::collections::BTreeSet;
use std::ops::Range;

use bytes::Bytes;
use shore_wire::batch::{BatchBuilder, BatchOptions};

use crate::log::Log;
use crate::read::Lookup;
use crate::segment::Blocked;
use crate::storage::{FileName, StoreOp};

const SUFFIX: &str = "needs-repair";
const SUFFIX_IN_TRANSACTION: &str = "transactions.needs-repair";

#[derive(Clone, Debug, Default)]
pub(crate) struct Damage {
    /// The base offsets of the damaged segments, and the starts of the gaps.
    offsets: BTreeSet<i64>,
    /// Offsets whose records were missing when the log was opened.
    gaps: Vec<Range<i64>>,
    /// From this offset on, the offsets or the leader epochs of the batches may be wrong. No checksum covers them.
    untrusted_from: Option<i64>,
    /// The offsets of missing or damaged batches at the end of a leader epoch, if the epochs were rebuilt from the
    /// batches.
    pub unknown_epochs: Vec<Range<i64>>,
    /// Whether reads must also correct the leader epochs of appended batches that are still cached.
    pub has_appended_wrong_epochs: bool,
    /// Whether recovery has passed damaged or missing batches while a transaction was open.
    pub may_lack_marker: bool,
}

/// An empty file whose name says where a log is damaged. The next recovery might not find the damage, or might
/// attribute it to compaction.
#[derive(Clone, Debug)]
pub(crate) struct DamageFile {
    pub name: FileName,
    pub offset: i64,
    pub may_lack_marker: bool,
}

impl Log {
    /// If the log is damaged, the offset to which it must be truncated to remove the damage.
    pub fn damaged_from(&self) -> Option<i64> {
        self.damage.offsets.first().copied()
    }

    /// Returns the ops that store the known damage in `.needs-repair` files.
    pub fn store_damage(&self) -> impl Iterator<Item = StoreOp> {
        let suffix = if self.damage.may_lack_marker { SUFFIX_IN_TRANSACTION } else { SUFFIX };
        let files = self.damage.offsets.iter().map(move |offset| self.dir.join(&format!("{offset:020}.{suffix}")));
        files.map(|file| StoreOp::Replace { file, bytes: Bytes::new() })
    }

    /// The offsets whose records are missing, although nothing has deleted them. Reads skip them.
    pub fn gaps(&self) -> &[Range<i64>] {
        &self.damage.gaps
    }

    /// The next offset at which a read can succeed, after a read at `offset` has found damage.
    pub fn offset_after_damage(&self, offset: i64) -> Lookup<i64> {
        let index = self.segment_at(offset);
        let next_segment = self.segments.get(index + 1).map_or(self.end_offset, |segment| segment.base_offset);
        match self.reader(&self.segments[index]).offset_after_damage(offset) {
            Ok(next) if next > offset => Lookup::Ready(next),
            Err(Blocked::Load(ranges)) => Lookup::Load(ranges),
            Ok(_) | Err(Blocked::Corrupt { .. }) => Lookup::Ready(next_segment),
        }
    }

    /// A batch without records that takes the place of lost offsets, like those that compaction leaves. Without it, a
    /// follower's next recovery would find a gap. At the end of the log, consumers would also wait for these offsets
    /// for ever, and a follower would use them again as a leader.
    ///
    /// The log may have lost the epoch of these offsets too. So the batch gets at least `previous_epoch`, the epoch of
    /// the fetcher's last batch.
    pub fn empty_batch(&self, offsets: Range<i64>, previous_epoch: i32) -> Bytes {
        let last_offset = offsets.end - 1;
        let last_offset_delta = i32::try_from(last_offset - offsets.start).unwrap_or(i32::MAX);
        let options = BatchOptions {
            base_offset: last_offset - i64::from(last_offset_delta),
            leader_epoch: self.epoch_at(last_offset).unwrap_or(0).max(previous_epoch),
            ..BatchOptions::default()
        };
        BatchBuilder::new(options).finish_with_last_offset(last_offset_delta)
    }

    /// The files that may have intact batches which no other replica has: the kept files, and the segments from the
    /// first damaged one on.
    pub fn irreplaceable_files(&self) -> Vec<FileName> {
        let damaged = self.damaged_from().map_or(&[][..], |offset| &self.segments[self.segment_at(offset)..]);
        let segments = damaged.iter().filter(|segment| segment.size > 0).map(|segment| &segment.log);
        segments.chain(self.kept_files()).cloned().collect()
    }

    /// The known gap that contains this offset.
    pub fn gap_at(&self, offset: i64) -> Option<&Range<i64>> {
        self.damage.gaps.iter().find(|gap| gap.contains(&offset))
    }

    /// Whether records after the start offset may be damaged or missing in a closed segment.
    pub(crate) fn lacks_records_of_segment(&self, index: usize) -> bool {
        let Some(end) = self.segments.get(index + 1).map(|next| next.base_offset) else { return false };
        let ends_early = self.damaged_from().is_some() && self.segments[index].end_offset < end;
        let offsets = self.segments[index].base_offset..end;
        let has_damage = self.damage.offsets.range(offsets).next().is_some();
        end > self.start_offset && (has_damage || ends_early || self.gap_at(end - 1).is_some())
    }

    /// Whether the last records are missing. The log does not know how many, so its end offset may be too low.
    pub fn has_lost_end(&self) -> bool {
        self.damage.gaps.iter().any(|gap| gap.end >= self.durable_end)
    }

    /// Whether missing or damaged batches may have had a leader epoch that the log does not know.
    pub fn may_lack_epochs(&self) -> bool {
        !self.damage.unknown_epochs.is_empty()
    }

    /// Whether the list of aborted transactions may be wrong, because a damaged batch may be a transaction marker.
    pub fn may_lack_marker(&self) -> bool {
        self.damage.may_lack_marker && self.damaged_from().is_some()
    }

    /// Whether the log has lost the leader epoch of the record before `end`.
    pub fn has_lost_epoch_before(&self, end: i64) -> bool {
        self.damage.unknown_epochs.iter().any(|offsets| offsets.start < end && end <= offsets.end)
    }

    /// The end of the durable batches whose offsets and leader epochs can be compared with those of other replicas.
    pub fn trusted_end(&self) -> i64 {
        let end = self.end_of_batches().min(self.damage.untrusted_from.unwrap_or(i64::MAX));
        self.damage.unknown_epochs.iter().find(|offsets| offsets.end == end).map_or(end, |offsets| offsets.start)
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

    pub(crate) fn extend_damage(&mut self, offset: i64) -> bool {
        self.damage.offsets.insert(offset)
    }
}

impl DamageFile {
    pub fn parse(name: &FileName) -> Option<Self> {
        let (offset, suffix) = name.base_name().split_once('.')?;
        let offset = offset.parse().ok().filter(|offset| *offset >= 0)?;
        let may_lack_marker = suffix == SUFFIX_IN_TRANSACTION;
        (may_lack_marker || suffix == SUFFIX).then(|| Self { name: name.clone(), offset, may_lack_marker })
    }
}
