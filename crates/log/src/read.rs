//! Reads a log by offset or timestamp, and describes its segments and batches.

use bytes::Bytes;
use shore_wire::error::ErrorCode;

use crate::header::BatchHeader;
use crate::log::Log;
use crate::segment::{Blocked, Segment};
use crate::storage::{FileName, ReadRange};

/// The result of a read: records, or the ranges that must be loaded first. In the latter case the caller loads them,
/// passes them to [`Log::add_loaded`] and repeats the read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Read {
    /// Everything that was needed is in memory.
    Ready {
        /// Consecutive complete batches. A batch may span several slices.
        slices: Vec<Bytes>,
        /// The total length of the slices.
        bytes: usize,
        /// The offset of the next read.
        next_offset: i64,
    },
    /// These ranges must be loaded from the store first.
    Load(Vec<ReadRange>),
}

/// Like [`Read`], for results other than records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Lookup<T> {
    /// Everything that was needed is in memory.
    Ready(T),
    /// These ranges must be loaded from the store first.
    Load(Vec<ReadRange>),
}

/// Why a log cannot be read at an offset.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReadError {
    OutOfRange {
        start: i64,
        end: i64,
    },
    /// The file is damaged at this position.
    Corrupt {
        file: FileName,
        position: u64,
    },
}

impl ReadError {
    /// The error for the Fetch response.
    pub fn code(&self) -> ErrorCode {
        match self {
            Self::OutOfRange { .. } => ErrorCode::OffsetOutOfRange,
            Self::Corrupt { .. } => ErrorCode::CorruptMessage,
        }
    }
}

/// A record that was found by its timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimestampOffset {
    /// The record's own timestamp, in Unix milliseconds.
    pub timestamp: i64,
    pub offset: i64,
    pub leader_epoch: i32,
}

/// Describes a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentInfo {
    pub base_offset: i64,
    /// Exclusive.
    pub end_offset: i64,
    /// In bytes.
    pub size: u64,
    pub max_timestamp: i64,
    pub cached_bytes: u64,
}

/// The steps by which a read finds an offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SeekPath {
    /// The index of the segment, and its base offset.
    pub segment: (usize, i64),
    /// The number of entries in the segment's offset index.
    pub index_entries: usize,
    /// The number of the nearest entry that is not after the offset, counted from 1, with its offset and position.
    pub entry: Option<(usize, i64, u32)>,
    /// The position of the batch with the offset, and its header.
    pub batch: (u64, BatchHeader),
}

impl Log {
    /// How a read finds `offset`. `None` if the offset is not in the log, or if its segment is not in memory.
    pub fn seek_path(&self, offset: i64) -> Option<SeekPath> {
        let index = self.segment_at(offset);
        let segment = &self.segments[index];
        let (entries, _) = segment.indexes(&self.dir).ok()?;
        let offset_of = |relative: u32| segment.base_offset + i64::from(relative);
        let number = entries.count_matching(|entry| offset_of(entry.relative_offset) <= offset);
        let entry = number.checked_sub(1).and_then(|index| entries.get(index));
        Some(SeekPath {
            segment: (index, segment.base_offset),
            index_entries: entries.len(),
            entry: entry.map(|entry| (number, offset_of(entry.relative_offset), entry.position)),
            batch: self.reader(segment).seek(offset).ok()?.filter(|_| offset >= self.start_offset())?,
        })
    }

    /// Reads batches, beginning with the one that contains `from`. Returns only batches below `end`, which is the high
    /// watermark, the last stable offset or the end of the log, and at most `max_bytes`. With `whole_first_batch`, the
    /// first batch may be larger than that. As in Kafka, a read does not cross the end of a segment.
    pub fn read(&self, from: i64, end: i64, max_bytes: usize, whole_first_batch: bool) -> Result<Read, ReadError> {
        if from < self.start_offset || from > self.end_offset {
            return Err(ReadError::OutOfRange { start: self.start_offset, end: self.end_offset });
        }
        match self.find_records(from, end.min(self.end_offset), max_bytes as u64, whole_first_batch) {
            Ok((slices, next_offset)) => {
                let bytes = slices.iter().map(Bytes::len).sum();
                Ok(Read::Ready { slices, bytes, next_offset })
            }
            Err(Blocked::Load(ranges)) => Ok(Read::Load(ranges)),
            Err(Blocked::Corrupt { file, position }) => Err(ReadError::Corrupt { file, position }),
        }
    }

    fn find_records(
        &self,
        from: i64,
        end: i64,
        max_bytes: u64,
        whole_first_batch: bool,
    ) -> Result<(Vec<Bytes>, i64), Blocked> {
        let empty = (Vec::new(), from);
        if from >= end || (max_bytes == 0 && !whole_first_batch) {
            return Ok(empty);
        }
        for segment in &self.segments[self.segment_at(from)..] {
            let found =
                self.reader(segment).seek(from).map_err(|blocked| segment.extend_load(blocked, None, max_bytes))?;
            let Some((position, first)) = found else { continue };
            let limit = if whole_first_batch { max_bytes.max(first.size.into()) } else { max_bytes };
            if first.base_offset >= end || u64::from(first.size) > limit {
                return Ok(empty);
            }
            return self
                .find_read_end(segment, position, end, position.saturating_add(limit))
                .and_then(|(stop, next_offset)| self.reader(segment).checked_slices(position, stop, next_offset))
                .map_err(|blocked| segment.extend_load(blocked, Some(position), limit));
        }
        Ok(empty)
    }

    /// Finds the end of the complete batches from `position` on that are below offset `end` and position `limit`.
    /// Returns their end position and the next offset.
    fn find_read_end(&self, segment: &Segment, position: u64, end: i64, limit: u64) -> Result<(u64, i64), Blocked> {
        if segment.size <= limit && segment.end_offset <= end {
            return Ok((segment.size, segment.end_offset));
        }
        // The index skips most of the batches that fit. Only the rest, about one index interval, is read.
        let (offsets, _) = segment.indexes(&self.dir)?;
        let last = end - 1 - segment.base_offset;
        let hint = offsets
            .last_matching(|entry| u64::from(entry.position) <= limit && i64::from(entry.relative_offset) <= last);
        match self.reader(segment).position_of(hint.filter(|hint| u64::from(hint.position) > position))? {
            Some(hinted) => self.scan_to_read_end(segment, hinted, end, limit),
            None => self.scan_to_read_end(segment, position, end, limit),
        }
    }

    fn scan_to_read_end(
        &self,
        segment: &Segment,
        mut position: u64,
        end: i64,
        limit: u64,
    ) -> Result<(u64, i64), Blocked> {
        let mut next_offset = segment.base_offset;
        while position < segment.size {
            // The batches before a damaged header can be read.
            let Some(header) = self.reader(segment).readable_header(position)? else { break };
            let after = position + u64::from(header.size);
            if header.base_offset >= end {
                break;
            }
            if after > limit {
                // If the scan began at an index entry, it is possible that no further batch fits. The read then ends at
                // that entry.
                next_offset = next_offset.max(header.base_offset);
                break;
            }
            position = after;
            next_offset = header.last_offset + 1;
        }
        Ok((position, next_offset))
    }

    /// Finds the first record with a timestamp of at least `timestamp`.
    pub fn offset_for_timestamp(&self, timestamp: i64) -> Result<Lookup<Option<TimestampOffset>>, ReadError> {
        lookup(self.find_timestamp(timestamp))
    }

    fn find_timestamp(&self, timestamp: i64) -> Result<Option<TimestampOffset>, Blocked> {
        let Some(segment) = self.segments.iter().find(|segment| segment.retention_timestamp() >= timestamp) else {
            return Ok(None);
        };
        let (_, times) = segment.indexes(&self.dir)?;
        // No record up to the offset of this entry has a timestamp above that of the entry.
        let earlier = times.last_matching(|entry| entry.timestamp <= timestamp);
        let hint = earlier.map_or(0, |entry| segment.base_offset + i64::from(entry.relative_offset));
        let mut from = hint.max(self.start_offset);
        while let Some((position, batch)) = self.reader(segment).seek(from)? {
            if batch.max_timestamp >= timestamp
                && let Some(found) = self.find_record_in(segment, position, &batch, timestamp, self.start_offset)?
            {
                return Ok(Some(found));
            }
            from = batch.last_offset + 1;
        }
        Ok(None)
    }

    /// Finds the first record with the largest timestamp. As in Kafka, it may be before the start offset if its segment
    /// still exists.
    pub fn max_timestamp(&self) -> Result<Lookup<Option<TimestampOffset>>, ReadError> {
        lookup(self.find_max_timestamp())
    }

    fn find_max_timestamp(&self) -> Result<Option<TimestampOffset>, Blocked> {
        let latest = self.segments.iter().map(|segment| segment.max_timestamp).max().unwrap_or(-1);
        let Some(segment) = self.segments.iter().find(|segment| segment.max_timestamp == latest && latest >= 0) else {
            return Ok(None);
        };
        match self.reader(segment).seek(segment.max_timestamp_offset)? {
            Some((position, batch)) => self.find_record_in(segment, position, &batch, latest, segment.base_offset),
            None => Ok(None),
        }
    }

    /// Finds the first record of a batch with at least this timestamp and offset.
    fn find_record_in(
        &self,
        segment: &Segment,
        position: u64,
        batch: &BatchHeader,
        timestamp: i64,
        offset: i64,
    ) -> Result<Option<TimestampOffset>, Blocked> {
        let bytes = segment.slices(position, position + u64::from(batch.size))?.concat();
        let corrupt = || Blocked::Corrupt { file: segment.log.clone(), position };
        let found = crate::validate::find_record_in_batch(&bytes, timestamp, offset).map_err(|_| corrupt())?;
        Ok(found.map(|(offset, timestamp)| TimestampOffset { timestamp, offset, leader_epoch: batch.leader_epoch }))
    }

    /// Whether a new segment begins between these offsets.
    pub fn rolls_between(&self, from: i64, to: i64) -> bool {
        from < to && self.segment_at(from) < self.segment_at(to)
    }

    /// The index of the segment that contains `offset` or would contain it.
    pub(crate) fn segment_at(&self, offset: i64) -> usize {
        self.segments.partition_point(|segment| segment.base_offset <= offset).saturating_sub(1)
    }

    /// Oldest first, so the last one is the active segment.
    pub fn segments(&self) -> impl Iterator<Item = SegmentInfo> {
        self.segments.iter().map(|segment| SegmentInfo {
            base_offset: segment.base_offset,
            end_offset: segment.end_offset,
            size: segment.size,
            max_timestamp: segment.max_timestamp,
            cached_bytes: segment.cache.bytes(),
        })
    }

    /// Returns the headers of up to `max` batches in `from..to`. Skips batches that are not in memory.
    pub fn batches(&self, from: i64, to: i64, max: usize) -> Vec<BatchHeader> {
        let mut found = Vec::new();
        let mut from = from.max(self.start_offset);
        for segment in &self.segments[self.segment_at(from)..] {
            let start = match self.reader(segment).seek(from) {
                Ok(found) => found.map(|(position, _)| position),
                Err(_) => segment.cache.appended_start(),
            };
            let Some(mut position) = start else { continue };
            while position < segment.size && found.len() < max {
                let Ok(batch) = segment.header(position) else { break };
                if batch.base_offset >= to {
                    return found;
                }
                position += u64::from(batch.size);
                found.extend((batch.last_offset >= from).then_some(batch));
            }
            from = segment.end_offset;
        }
        found
    }
}

fn lookup<T>(result: Result<T, Blocked>) -> Result<Lookup<T>, ReadError> {
    match result {
        Ok(found) => Ok(Lookup::Ready(found)),
        Err(Blocked::Load(ranges)) => Ok(Lookup::Load(ranges)),
        Err(Blocked::Corrupt { file, position }) => Err(ReadError::Corrupt { file, position }),
    }
}
