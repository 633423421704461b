//! Iterating over the records of a batch. No allocation per record.

use std::borrow::Cow;

use super::record::{Headers, RawRecord};
use super::{BatchError, BatchView, TimestampType};
use crate::compress::Codec;

/// The decompressed records of a batch. Iterate over `&records`.
#[derive(Clone, Debug)]
pub struct Records<'a> {
    payload: Cow<'a, [u8]>,
    base_offset: i64,
    base_timestamp: i64,
    /// The timestamp of all records if the broker set it, otherwise `None`.
    log_append_time: Option<i64>,
    count: i32,
}

impl<'a> Records<'a> {
    pub(super) fn open(batch: BatchView<'a>, max_size: usize) -> Result<Self, BatchError> {
        let codec = batch.codec().ok_or(BatchError::UnknownCodec { id: batch.attributes() & super::CODEC_MASK })?;
        let payload = match codec {
            Codec::None => Cow::Borrowed(batch.payload()),
            codec => Cow::Owned(codec.decompress(batch.payload(), max_size).map_err(BatchError::Compression)?),
        };
        let fits = usize::try_from(batch.count()).is_ok_and(|count| count <= payload.len() / RawRecord::MIN_SIZE);
        if !fits {
            return Err(BatchError::BadCount { count: batch.count() });
        }
        Ok(Self {
            payload,
            base_offset: batch.base_offset(),
            base_timestamp: batch.base_timestamp(),
            log_append_time: match batch.timestamp_type() {
                TimestampType::LogAppendTime => Some(batch.max_timestamp()),
                TimestampType::CreateTime => None,
            },
            count: batch.count(),
        })
    }

    /// The number of records according to the batch header.
    pub fn count(&self) -> i32 {
        self.count
    }

    /// The encoded records, decompressed.
    pub fn payload(&self) -> &[u8] {
        &self.payload
    }

    /// Summarizes the records of a CreateTime batch. Returns `None` if the records are malformed.
    pub fn summarize(&self) -> Option<RecordSummary> {
        RecordSummary::of(&self.payload, self.count, self.base_timestamp)
    }

    /// Decodes the records one at a time, without copying them.
    pub fn iter(&self) -> RecordIter<'_> {
        RecordIter { rest: &self.payload, records: self, index: 0 }
    }
}

impl<'r> IntoIterator for &'r Records<'_> {
    type Item = Result<Record<'r>, BatchError>;
    type IntoIter = RecordIter<'r>;

    fn into_iter(self) -> RecordIter<'r> {
        self.iter()
    }
}

/// A summary of all records of a batch. Computing it is cheaper than checking each [`Record`], and it is usually enough
/// to accept the batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordSummary {
    /// The lowest timestamp apart from -1, which means "no timestamp". `i64::MAX` if no record has a timestamp.
    pub min_timestamp: i64,
    /// The highest timestamp, at least -1.
    pub max_timestamp: i64,
    /// Compacted topics require this.
    pub all_have_keys: bool,
    /// Whether the offset deltas are 0, 1, 2 and so on.
    pub has_consecutive_offsets: bool,
}

impl RecordSummary {
    /// Returns `None` unless `records` consists of exactly `count` well-formed records.
    fn of(mut records: &[u8], count: i32, base_timestamp: i64) -> Option<Self> {
        let mut summary =
            Self { min_timestamp: i64::MAX, max_timestamp: -1, all_have_keys: true, has_consecutive_offsets: true };
        for index in 0..count {
            let record = RawRecord::take_from(&mut records).ok()?;
            let timestamp = base_timestamp.wrapping_add(record.timestamp_delta);
            if timestamp != -1 {
                summary.min_timestamp = summary.min_timestamp.min(timestamp);
            }
            summary.max_timestamp = summary.max_timestamp.max(timestamp);
            summary.all_have_keys &= record.key.is_some();
            summary.has_consecutive_offsets &= record.offset_delta == index;
        }
        records.is_empty().then_some(summary)
    }
}

/// A record with its absolute offset and timestamp. Key, value and headers borrow from the batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Record<'a> {
    pub offset: i64,
    pub timestamp: i64,
    pub offset_delta: i32,
    pub attributes: i8,
    pub key: Option<&'a [u8]>,
    /// `None` for a tombstone.
    pub value: Option<&'a [u8]>,
    pub headers: Headers<'a>,
}

/// Iterates over records and ends after the first error.
#[derive(Clone, Debug)]
pub struct RecordIter<'r> {
    rest: &'r [u8],
    records: &'r Records<'r>,
    index: i32,
}

impl<'r> Iterator for RecordIter<'r> {
    type Item = Result<Record<'r>, BatchError>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        if self.index == self.records.count {
            if self.rest.is_empty() {
                return None;
            }
            self.rest = &[];
            return Some(Err(BatchError::BadCount { count: self.records.count }));
        }
        let record = self.read();
        match record {
            Ok(_) => self.index += 1,
            Err(_) => {
                self.rest = &[];
                self.index = self.records.count;
            }
        }
        Some(record)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (0, Some((self.records.count - self.index) as usize + 1))
    }
}

impl<'r> RecordIter<'r> {
    #[inline]
    fn read(&mut self) -> Result<Record<'r>, BatchError> {
        if self.rest.is_empty() {
            return Err(BatchError::BadCount { count: self.records.count });
        }
        let RawRecord { attributes, timestamp_delta, offset_delta, key, value, headers } =
            RawRecord::take_from(&mut self.rest)
                .map_err(|problem| BatchError::BadRecord { index: self.index, problem })?;
        let records = self.records;
        Ok(Record {
            offset: records.base_offset.wrapping_add(i64::from(offset_delta)),
            timestamp: records.log_append_time.unwrap_or_else(|| records.base_timestamp.wrapping_add(timestamp_delta)),
            offset_delta,
            attributes,
            key,
            value,
            headers,
        })
    }
}
