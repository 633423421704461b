//! Compares the leader epochs in the batch headers with those in `leader-epoch-checkpoint`. No checksum covers either.
//!
//! If they differ, the neighbours of the batch decide. Either they confirm the checkpoint, and reads correct the
//! header, or the epochs are rebuilt from all headers. Between two epochs, the later one wins: a follower then
//! truncates one batch too many and fetches it again, instead of keeping one that the leader does not have.

use std::ops::Range;

use super::Recovery;
use crate::epochs::EpochCache;
use crate::header::BatchHeader;

#[derive(Clone, Debug, Default)]
pub(super) struct EpochCheck {
    /// The leader epoch in the header of the last intact batch that the scan has added.
    pub previous: Option<i32>,
    /// The end offset of that batch.
    previous_end: i64,
    /// The offsets without an intact batch directly before an epoch that only the headers have.
    skipped: Vec<Range<i64>>,
    /// The first batch that contradicts the checkpoint without a neighbour that confirms the checkpoint.
    contradiction: Option<BatchHeader>,
    /// Whether the scan ignores the checkpoint.
    is_rebuilding: bool,
}

impl Recovery {
    /// Adds the leader epoch of a scanned batch to the epoch cache. `next` is the epoch in the next header.
    pub(super) fn add_epoch(&mut self, header: &BatchHeader, next: Option<i32>) {
        let epoch = header.leader_epoch;
        let previous = self.epoch_check.previous.replace(epoch);
        let previous_end = std::mem::replace(&mut self.epoch_check.previous_end, header.last_offset + 1);
        if self.has_wrong_epoch(header, previous, next) {
            self.epoch_check.previous = self.log.epoch_at(header.base_offset);
            self.report.corrected_epoch.get_or_insert(header.base_offset);
            return;
        }
        let expected = self.epoch_checkpoint().and_then(|epochs| epochs.epoch_at(header.base_offset));
        if epoch >= 0 && expected.is_some_and(|expected| expected != epoch) {
            self.epoch_check.contradiction.get_or_insert(*header);
        }
        if self.log.epochs.latest().is_none_or(|latest| latest < epoch) {
            self.log.epochs.assign(epoch, header.base_offset);
            if expected.is_none() && previous.is_some() && previous_end < header.base_offset {
                self.epoch_check.skipped.push(previous_end..header.base_offset);
            }
        }
        if let Some((cached, start)) = self.log.epochs.entry_at(header.base_offset)
            && (0..cached).contains(&epoch)
        {
            self.report_untrusted(start);
        }
    }

    /// Whether two sources agree on another epoch than the header has.
    fn has_wrong_epoch(&self, header: &BatchHeader, previous: Option<i32>, next: Option<i32>) -> bool {
        let epoch = header.leader_epoch;
        if next == Some(epoch) {
            return false;
        }
        let Some(checkpoint) = self.epoch_checkpoint() else { return next.is_some() && previous == next };
        match checkpoint.entry_at(header.base_offset) {
            None => false,
            Some((expected, _)) if expected == epoch => false,
            Some((expected, _)) if next == Some(expected) => true,
            Some((expected, start)) if epoch < expected => {
                let is_between_epochs = start == header.base_offset && previous == Some(epoch);
                previous == Some(expected) || is_between_epochs
            }
            Some((expected, _)) => {
                let is_listed = checkpoint.entries().iter().any(|(listed, _)| *listed == epoch);
                // After a power loss, the checkpoint can lack the latest epochs.
                previous == Some(expected) && self.expected.was_closed && !is_listed
            }
        }
    }

    pub(super) fn epoch_checkpoint(&self) -> Option<&EpochCache> {
        self.checkpointed_epochs.as_ref().filter(|_| !self.epoch_check.is_rebuilding)
    }

    /// Prepares a scan without the checkpoint, once, if a batch has contradicted it. Returns whether to scan again.
    pub(super) fn begin_epoch_rebuild(&mut self) -> bool {
        if self.epoch_check.contradiction.is_none() || self.epoch_check.is_rebuilding {
            return false;
        }
        self.epoch_check.is_rebuilding = true;
        self.log.epochs = EpochCache::default();
        self.report.corrected_epoch = None;
        self.report.untrusted_from = None;
        true
    }

    /// Trusts an epoch that contradicts the checkpoint only if a neighbouring batch has it too. With an epoch that is
    /// too high, this log would look more complete than the other replicas.
    pub(super) fn check_rebuilt_epochs(&mut self) {
        let Some(header) = self.epoch_check.contradiction else { return };
        let offsets = self.log.segments[0].base_offset..self.log.end_offset;
        let confirms =
            |offset: &i64| offsets.contains(offset) && self.log.epoch_at(*offset) == Some(header.leader_epoch);
        if [header.base_offset - 1, header.last_offset + 1].iter().any(confirms) {
            self.report.has_rebuilt_epochs = true;
        } else {
            self.report_untrusted(header.base_offset);
        }
    }

    /// Tells a damaged log which skipped offsets have no known epoch. Compaction skips offsets too, so only ranges that
    /// end after the first damage count.
    pub(super) fn report_unknown_epochs(&mut self) {
        let Some(damaged_from) = self.log.damaged_from() else { return };
        let skipped = self.epoch_check.skipped.drain(..);
        self.log.damage.unknown_epochs = skipped.filter(|offsets| offsets.end > damaged_from).collect();
    }

    fn report_untrusted(&mut self, from: i64) {
        self.report.untrusted_from = Some(self.report.untrusted_from.map_or(from, |known| known.min(from)));
    }
}
