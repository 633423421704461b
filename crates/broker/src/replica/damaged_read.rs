//! Serves fetches from a log that may be damaged.
//!
//! A fetch must not skip offsets while another replica may have their records. Once no follower has them, the followers
//! get an empty batch in their place.

use std::ops::Range;

use shore_log::{Log, Lookup, Read, ReadError};
use shore_wire::batch::BatchView;
use shore_wire::error::ErrorCode;

use super::Partition;
use super::session::RequestedPartition;

pub(crate) struct LogRead<'a> {
    pub partition: &'a Partition,
    pub offset: i64,
    pub last_fetched_epoch: i32,
    /// The reader gets only the records before this offset.
    pub end: i64,
    /// The maximum number of bytes.
    pub limit: usize,
    /// Whether the response has no records yet, so that one batch may exceed the limit.
    pub is_first: bool,
    pub is_follower: bool,
}

impl LogRead<'_> {
    pub fn read(&self) -> Result<Read, ErrorCode> {
        let log = &self.partition.log;
        let offset = self.offset;
        if log.damaged_from().is_none() {
            return self.read_from(offset).map_err(|error| error.code());
        }
        let gap = log.gap_at(offset);
        let damaged_from = gap.map_or(offset, |gap| gap.start);
        let leadership = self.partition.leadership().filter(|_| self.is_follower);
        let skip_limit = leadership.and_then(|leadership| leadership.skip_limit(damaged_from, offset));
        let must_not_skip = self.partition.is_replicated && skip_limit.is_none();
        if gap.is_some() && must_not_skip {
            return Err(ErrorCode::CorruptMessage);
        }
        let read = if skip_limit.is_some() { self.read_after_damage() } else { self.read_from(offset) };
        let read = read.map_err(|error| error.code())?;
        // Without compaction, skipped offsets are a gap, even if a damaged batch has hidden it from recovery.
        let may_be_compacted = log.config().cleanup_policy.compact && gap.is_none() && skip_limit.is_none();
        let Some(skipped) = self.skipped_offsets(&read).filter(|_| !may_be_compacted) else { return Ok(read) };
        if must_not_skip {
            return Err(ErrorCode::CorruptMessage);
        }
        if !self.is_follower && skipped.end != self.end {
            return Ok(read);
        }
        let next_offset = skipped.end.min(skip_limit.unwrap_or(i64::MAX));
        let batch = log.empty_batch(offset..next_offset, self.last_fetched_epoch);
        Ok(Read::Ready { bytes: batch.len(), slices: vec![batch], next_offset })
    }

    fn read_after_damage(&self) -> Result<Read, ReadError> {
        let mut offset = self.offset;
        loop {
            let read = self.read_from(offset);
            if !matches!(read, Err(ReadError::Corrupt { .. })) {
                return read;
            }
            match self.partition.log.offset_after_damage(offset) {
                Lookup::Ready(next) => offset = next,
                Lookup::Load(ranges) => return Ok(Read::Load(ranges)),
            }
        }
    }

    fn read_from(&self, offset: i64) -> Result<Read, ReadError> {
        self.partition.log.read(offset, self.end, self.limit, self.is_first)
    }

    /// The offsets from the fetch offset on that a read has passed over.
    fn skipped_offsets(&self, read: &Read) -> Option<Range<i64>> {
        let Read::Ready { slices, .. } = read else { return None };
        let from = self.offset;
        let to = match slices.first() {
            Some(slice) => BatchView::parse(slice).ok()?.base_offset(),
            // The limits never keep the first batch out of a response.
            None if self.is_first => self.end,
            None => from,
        };
        (from < to).then_some(from..to)
    }
}

/// The epoch with which to check a fetch for divergence: its last fetched epoch, capped at a damaged log's own epoch if
/// that epoch is known. Followers of a damaged log salvage batches, whose leader epochs no checksum covers, and an
/// epoch that is too high would pass the usual comparison.
pub(crate) fn epoch_to_compare(log: &Log, requested: &RequestedPartition) -> i32 {
    let end = requested.fetch_offset;
    let is_known = log.damaged_from().is_some() && end <= log.trusted_end() && !log.has_lost_epoch_before(end);
    let own_epoch = is_known.then(|| log.epoch_at(end.saturating_sub(1))).flatten();
    own_epoch.unwrap_or(i32::MAX).min(requested.last_fetched_epoch)
}
