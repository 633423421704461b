//! Finds and checks the batches of a segment, also behind damaged ones.
//!
//! A search follows the batch headers from an index entry on. It trusts a header that begins where the previous one has
//! ended. Where the offsets do not continue, the checksums show whether compaction or damage is the reason. So a
//! damaged header costs only its own batch.

use bytes::Bytes;
use shore_wire::batch::{BATCH_HEADER, BatchView, batches, patch};

use crate::epochs::EpochCache;
use crate::header::BatchHeader;
use crate::index::OffsetEntry;
use crate::log::Log;
use crate::segment::{Blocked, Segment};
use crate::storage::FileName;

/// A segment, with what a read must know about its log.
pub(crate) struct SegmentReader<'a> {
    segment: &'a Segment,
    dir: &'a FileName,
    epochs: &'a EpochCache,
    is_compacted: bool,
    checks_appended_batches: bool,
}

/// How many index entries a search tries before it begins at the start of the segment.
const MAX_INDEX_ENTRIES: usize = 3;

/// Where a batch should begin, and with which offset.
#[derive(Clone, Copy, Debug)]
struct Boundary {
    position: u64,
    offset: i64,
}

impl Log {
    pub(crate) fn reader<'a>(&'a self, segment: &'a Segment) -> SegmentReader<'a> {
        SegmentReader {
            segment,
            dir: &self.dir,
            epochs: &self.epochs,
            is_compacted: self.config.cleanup_policy.compact,
            checks_appended_batches: self.damage.has_appended_wrong_epochs,
        }
    }
}

impl SegmentReader<'_> {
    /// Finds the first batch that ends at or after `offset`. Returns its position and its header. Its checksum may be
    /// wrong.
    pub fn seek(&self, offset: i64) -> Result<Option<(u64, BatchHeader)>, Blocked> {
        if offset >= self.segment.end_offset {
            return Ok(None);
        }
        let mut next = self.start_of_seek(offset)?;
        let mut previous: Option<(u64, BatchHeader)> = None;
        loop {
            let header = self.readable_header(next.position)?;
            if let Some(header) = header.filter(|header| header.base_offset == next.offset) {
                if header.last_offset >= offset && !self.claims_too_many_offsets(next.position, &header, offset)? {
                    return Ok(Some((next.position, header)));
                }
                previous = Some((next.position, header));
                next = Boundary::after(next.position, &header);
                continue;
            }
            let damaged = match (previous.take(), header) {
                (Some((position, previous)), _) if !self.is_intact(position, &previous)? => {
                    Boundary { position, offset: previous.base_offset }
                }
                _ if next.position >= self.segment.size => return Ok(None),
                (_, Some(header)) if self.is_in_order(next.position, &header, next.offset)? => {
                    next.offset = header.base_offset;
                    continue;
                }
                _ => next,
            };
            next = self.end_of_damage(damaged, offset)?;
            if next.offset > offset {
                return Err(Blocked::Corrupt { file: self.segment.log.clone(), position: damaged.position });
            }
        }
    }

    /// The next offset at which a read can succeed, after a read at `offset` has found damage in this segment.
    pub fn offset_after_damage(&self, offset: i64) -> Result<i64, Blocked> {
        let position = match self.seek(offset) {
            Ok(Some((position, _))) | Err(Blocked::Corrupt { position, .. }) => position,
            Ok(None) => self.segment.size,
            Err(load) => return Err(load),
        };
        Ok(self.end_of_damage(Boundary { position, offset }, offset)?.offset)
    }

    /// Returns the batches `from..to`, which end at `next_offset`, and that offset. Batches that were loaded from the
    /// store are checked, and the result ends before the first one with a wrong checksum or base offset. A search
    /// must have found the first batch.
    pub fn checked_slices(&self, from: u64, to: u64, next_offset: i64) -> Result<(Vec<Bytes>, i64), Blocked> {
        let slices = self.segment.slices(from, to)?;
        if !self.checks_appended_batches && !self.segment.cache.has_loaded(from, to) {
            return Ok((slices, next_offset));
        }
        let bytes: Bytes = if let [slice] = &slices[..] { slice.clone() } else { slices.concat().into() };
        // The size of the valid batches, and their end offset.
        let mut valid = 0;
        let mut next = self.segment.header(from)?.base_offset;
        let mut corrected = None;
        for batch in batches(&bytes).map_while(Result::ok) {
            let position = from + valid as u64;
            let header = batch.bytes().first_chunk().and_then(BatchHeader::parse);
            let Some(header) = header.filter(|header| self.segment.contains(position, header)) else { break };
            if !batch.crc_matches() || !self.is_in_order(position, &header, next)? {
                break;
            }
            // No checksum covers the epoch. If it differed from the leader's epoch cache, a follower would truncate the
            // batch and fetch it again, for ever.
            if let Some(epoch) = self.epochs.epoch_at(header.last_offset).filter(|epoch| *epoch != header.leader_epoch)
            {
                let corrected = corrected.get_or_insert_with(|| bytes.to_vec());
                patch(&mut corrected[valid..], header.base_offset, epoch);
            }
            valid += batch.size();
            next = batch.next_offset();
        }
        let bytes = corrected.map_or(bytes, Bytes::from);
        match valid {
            0 => Err(Blocked::Corrupt { file: self.segment.log.clone(), position: from }),
            _ if valid == bytes.len() => Ok((vec![bytes], next_offset)),
            _ => Ok((vec![bytes.slice(..valid)], next)),
        }
    }

    /// The position of an index entry, or `None` if the expected batch is not there. A wrong index makes reads slower,
    /// but does not break them.
    pub fn position_of(&self, entry: Option<OffsetEntry>) -> Result<Option<u64>, Blocked> {
        let Some(entry) = entry else { return Ok(None) };
        let header = self.readable_header(entry.position.into())?;
        Ok(header.is_some_and(|header| header.last_offset == self.offset_of(entry)).then_some(entry.position.into()))
    }

    /// Whether the offsets of a batch are between `min_offset` and those of the next batch. The checksum does not cover
    /// the base offset.
    fn is_in_order(&self, position: u64, header: &BatchHeader, min_offset: i64) -> Result<bool, Blocked> {
        if header.base_offset <= min_offset {
            return Ok(header.base_offset == min_offset);
        }
        let end = Boundary::after(position, header);
        Ok(match self.readable_header(end.position)? {
            Some(next) => next.base_offset >= end.offset,
            // Without compaction, a jump before a damaged header is more likely to be damage too.
            None => self.is_compacted || end.position == self.segment.size,
        })
    }

    /// Whether a batch behind damage has its real offsets, although the batch before it cannot confirm them.
    fn has_real_offsets(&self, position: u64, header: &BatchHeader, min_offset: i64) -> Result<bool, Blocked> {
        let end = Boundary::after(position, header);
        let next = self.readable_header(end.position)?.map(|next| next.base_offset);
        let next = next.or((end.position == self.segment.size).then_some(self.segment.end_offset));
        // Offsets may be missing under any policy, because the topic may have been compacted earlier.
        Ok(header.base_offset >= min_offset && next.is_none_or(|next| next >= end.offset))
    }

    /// `None` at the end of the segment, and where the bytes are not a header.
    pub fn readable_header(&self, position: u64) -> Result<Option<BatchHeader>, Blocked> {
        if position + BATCH_HEADER as u64 > self.segment.size {
            return Ok(None);
        }
        match self.segment.header(position) {
            Ok(header) => Ok(Some(header)),
            Err(Blocked::Corrupt { .. }) => Ok(None),
            Err(load) => Err(load),
        }
    }

    fn start_of_seek(&self, offset: i64) -> Result<Boundary, Blocked> {
        if let Some((first, position)) = self.segment.last_batch.filter(|&(first, _)| first <= offset) {
            return Ok(Boundary { position, offset: first });
        }
        let (entries, _) = self.segment.indexes(self.dir)?;
        let before = entries.count_matching(|entry| self.offset_of(*entry) <= offset);
        for index in (0..before).rev().take(MAX_INDEX_ENTRIES) {
            if let Some(position) = self.position_of(entries.get(index))? {
                return Ok(Boundary { position, offset: self.segment.header(position)?.base_offset });
            }
        }
        Ok(Boundary { position: 0, offset: self.segment.base_offset })
    }

    /// Whether a batch is damaged, and `offset` really belongs to a later one.
    fn claims_too_many_offsets(&self, position: u64, header: &BatchHeader, offset: i64) -> Result<bool, Blocked> {
        let end = position + u64::from(header.size);
        if header.base_offset >= offset || end == self.segment.size {
            return Ok(false);
        }
        // A read loads the next header too, and then searches again.
        let Ok(next) = self.readable_header(end) else { return Ok(false) };
        Ok(next.is_none_or(|next| next.base_offset <= offset) && !self.is_intact(position, header)?)
    }

    fn is_intact(&self, position: u64, header: &BatchHeader) -> Result<bool, Blocked> {
        let end = position + u64::from(header.size);
        // A wrong length could make the check load the rest of the segment.
        let (entries, _) = self.segment.indexes(self.dir)?;
        let next_entry = entries.get(entries.count_matching(|entry| u64::from(entry.position) <= position));
        if self.position_of(next_entry.filter(|entry| u64::from(entry.position) < end))?.is_some() {
            return Ok(false);
        }
        let slices = self.segment.slices(position, end)?;
        let has_checksum = |bytes: &[u8]| BatchView::parse(bytes).is_ok_and(|batch| batch.crc_matches());
        Ok(!self.segment.cache.has_loaded(position, end) || has_checksum(&slices.concat()))
    }

    /// Finds the batch after a damaged one. The index limits the search to the batches around the offset `wanted`, so
    /// that a large damaged range is not loaded as a whole.
    fn end_of_damage(&self, damaged: Boundary, wanted: i64) -> Result<Boundary, Blocked> {
        if let Some(header) = self.readable_header(damaged.position)? {
            let end = Boundary::after(damaged.position, &header);
            let next = self.readable_header(end.position)?;
            if end.offset > damaged.offset && next.is_some_and(|next| next.base_offset == end.offset) {
                return Ok(end);
            }
        }
        let (entries, _) = self.segment.indexes(self.dir)?;
        let is_before =
            |entry: &OffsetEntry| self.offset_of(*entry) < wanted || u64::from(entry.position) <= damaged.position;
        let before = entries.count_matching(is_before);
        let indexed_start = before.checked_sub(1).and_then(|index| entries.get(index)).map(|entry| entry.position);
        let end = match entries.get(before).filter(|entry| u64::from(entry.position) < self.segment.size) {
            Some(entry) => Boundary { position: u64::from(entry.position) + 1, offset: self.offset_of(entry) + 1 },
            None => Boundary { position: self.segment.size, offset: self.segment.end_offset },
        };
        let start = (damaged.position + 1).max(indexed_start.map_or(0, u64::from)).min(end.position);
        let bytes = self.segment.slices(start, self.segment.size.min(end.position + BATCH_HEADER as u64))?.concat();
        for (position, header) in (start..end.position).zip(bytes.array_windows()) {
            let Some(header) = BatchHeader::parse(header) else { continue };
            let is_next = self.segment.contains(position, &header)
                && self.has_real_offsets(position, &header, damaged.offset + 1)?
                && self.is_intact(position, &header)?;
            if is_next {
                return Ok(Boundary { position, offset: header.base_offset });
            }
        }
        Ok(end)
    }

    fn offset_of(&self, entry: OffsetEntry) -> i64 {
        self.segment.base_offset + i64::from(entry.relative_offset)
    }
}

impl Boundary {
    fn after(position: u64, header: &BatchHeader) -> Self {
        Self { position: position + u64::from(header.size), offset: header.last_offset + 1 }
    }
}
