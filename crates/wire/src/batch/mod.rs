//! Record batches, the record format that Kafka has used since 0.11 (magic 2), read without copying.
//!
//! ```text
//!  0 base offset            i64   assigned by the broker, not covered by the CRC
//!  8 batch length           i32   number of bytes after this field
//! 12 partition leader epoch i32   assigned by the broker, not covered by the CRC
//! 16 magic                  i8    2
//! 17 CRC                    u32   CRC-32C of all bytes from the attributes to the end
//! 21 attributes             i16   bits: 0-2 codec, 3 timestamp type, 4 transactional, 5 control, 6 delete horizon
//! 23 last offset delta      i32
//! 27 base timestamp         i64   the delete horizon if bit 6 is set
//! 35 max timestamp          i64
//! 43 producer id            i64
//! 51 producer epoch         i16
//! 53 base sequence          i32
//! 57 record count           i32
//! 61 records                     compressed together
//! ```

mod build;
mod control;
mod record;
mod records;
#[cfg(test)]
mod tests;

use std::fmt;

pub use build::{BatchBuilder, BatchOptions};
pub use control::{ControlKind, end_transaction_marker};
pub use record::{Header, Headers};
pub use records::{Record, RecordIter, RecordSummary, Records};

use crate::checksum::crc32c;
use crate::compress::{Codec, CompressError};

/// The size of base offset and batch length, which the batch length does not count.
pub const LOG_OVERHEAD: usize = 12;
/// The size of the header, which ends where the records begin.
pub const BATCH_HEADER: usize = 61;
/// The version of the record batch format. Versions 0 and 1 are message sets.
pub const MAGIC: i8 = 2;

const LEADER_EPOCH_AT: usize = 12;
const MAGIC_AT: usize = 16;
const CRC_AT: usize = 17;
const ATTRIBUTES_AT: usize = 21;
const LAST_OFFSET_DELTA_AT: usize = 23;
const BASE_TIMESTAMP_AT: usize = 27;
const MAX_TIMESTAMP_AT: usize = 35;
const PRODUCER_ID_AT: usize = 43;
const PRODUCER_EPOCH_AT: usize = 51;
const BASE_SEQUENCE_AT: usize = 53;
const COUNT_AT: usize = 57;

const CODEC_MASK: i16 = 0x07;
const LOG_APPEND_TIME: i16 = 0x08;
const TRANSACTIONAL: i16 = 0x10;
const CONTROL: i16 = 0x20;
const DELETE_HORIZON: i16 = 0x40;

/// The smallest length in any format: that of a message of format 0 without key and value.
const MIN_LENGTH: i32 = 14;

/// The reason why bytes are not a valid batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BatchError {
    /// The batch is truncated.
    Torn {
        needed: usize,
        remaining: usize,
    },
    /// The length field holds less than the size of the smallest batch.
    BadLength {
        length: i32,
    },
    /// Not format 2: an old message set or an unknown format.
    Magic {
        magic: i8,
    },
    Crc {
        stored: u32,
        computed: u32,
    },
    UnknownCodec {
        id: i16,
    },
    Compression(CompressError),
    BadRecord {
        index: i32,
        problem: &'static str,
    },
    /// The header's record count does not match the records.
    BadCount {
        count: i32,
    },
}

impl fmt::Display for BatchError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Torn { needed, remaining } => write!(f, "the batch is truncated: {remaining} of {needed} bytes"),
            Self::BadLength { length } => write!(f, "batch length {length} is too small"),
            Self::Magic { magic } => write!(f, "record format {magic}, expected 2"),
            Self::Crc { stored, computed } => {
                write!(f, "CRC mismatch: the batch has {stored:#010x}, its bytes have {computed:#010x}")
            }
            Self::UnknownCodec { id } => write!(f, "unknown compression codec {id}"),
            Self::Compression(error) => error.fmt(f),
            Self::BadRecord { index, problem } => write!(f, "record {index}: {problem}"),
            Self::BadCount { count } => {
                write!(f, "the record count is {count}, but the batch holds a different number")
            }
        }
    }
}

impl std::error::Error for BatchError {}

/// A borrowed batch.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct BatchView<'a> {
    /// Invariant: one whole batch of format 2, at least [`BATCH_HEADER`] bytes long, whose size matches its length
    /// field.
    bytes: &'a [u8],
}

impl<'a> BatchView<'a> {
    /// Parses the header of the batch at the start of `bytes`. Does not check the CRC or the records.
    pub fn parse(bytes: &'a [u8]) -> Result<Self, BatchError> {
        let Some(length) = bytes.get(8..LOG_OVERHEAD) else {
            return Err(BatchError::Torn { needed: LOG_OVERHEAD, remaining: bytes.len() });
        };
        let length = i32::from_be_bytes(length.try_into().expect("four bytes"));
        if length < MIN_LENGTH {
            return Err(BatchError::BadLength { length });
        }
        let size = LOG_OVERHEAD + length as usize;
        let Some(batch) = bytes.get(..size) else {
            return Err(BatchError::Torn { needed: size, remaining: bytes.len() });
        };
        let magic = batch[MAGIC_AT] as i8;
        if magic != MAGIC {
            return Err(BatchError::Magic { magic });
        }
        if size < BATCH_HEADER {
            return Err(BatchError::BadLength { length });
        }
        Ok(Self { bytes: batch })
    }

    /// The whole batch, including the header.
    pub fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// The size of the whole batch in bytes.
    pub fn size(&self) -> usize {
        self.bytes.len()
    }

    /// The records as stored, so possibly compressed.
    pub fn payload(&self) -> &'a [u8] {
        &self.bytes[BATCH_HEADER..]
    }

    /// The records' offsets are relative to this offset, which the checksum does not cover.
    pub fn base_offset(&self) -> i64 {
        self.i64_at(0)
    }

    /// Inclusive. It stays the same if compaction removes the last record.
    pub fn last_offset(&self) -> i64 {
        self.base_offset().wrapping_add(i64::from(self.last_offset_delta()))
    }

    /// The offset after the last record.
    pub fn next_offset(&self) -> i64 {
        self.last_offset().wrapping_add(1)
    }

    /// The last offset minus the base offset.
    pub fn last_offset_delta(&self) -> i32 {
        self.i32_at(LAST_OFFSET_DELTA_AT)
    }

    /// The epoch of the leader that appended the batch. The checksum does not cover it.
    pub fn leader_epoch(&self) -> i32 {
        self.i32_at(LEADER_EPOCH_AT)
    }

    /// The format version, see [`MAGIC`].
    pub fn magic(&self) -> i8 {
        self.bytes[MAGIC_AT] as i8
    }

    /// The checksum as it is stored in the header.
    pub fn crc(&self) -> u32 {
        self.i32_at(CRC_AT) as u32
    }

    /// The raw bits for the codec, the timestamp type and the flags.
    pub fn attributes(&self) -> i16 {
        self.i16_at(ATTRIBUTES_AT)
    }

    /// Returns `None` if the codec is unknown.
    pub fn codec(&self) -> Option<Codec> {
        Codec::from_attributes(self.attributes())
    }

    /// Whether the producer or the broker has set the timestamps.
    pub fn timestamp_type(&self) -> TimestampType {
        if self.attributes() & LOG_APPEND_TIME != 0 { TimestampType::LogAppendTime } else { TimestampType::CreateTime }
    }

    /// Whether the batch belongs to a transaction. Transaction markers do too.
    pub fn is_transactional(&self) -> bool {
        self.attributes() & TRANSACTIONAL != 0
    }

    /// Whether the batch has control records, such as a transaction marker, which applications never see.
    pub fn is_control(&self) -> bool {
        self.attributes() & CONTROL != 0
    }

    /// The time in milliseconds from which compaction may remove the tombstones of this batch.
    pub fn delete_horizon(&self) -> Option<i64> {
        (self.attributes() & DELETE_HORIZON != 0).then(|| self.i64_at(BASE_TIMESTAMP_AT))
    }

    /// In Unix milliseconds. The timestamps of the records are relative to this one.
    pub fn base_timestamp(&self) -> i64 {
        self.i64_at(BASE_TIMESTAMP_AT)
    }

    /// In Unix milliseconds. With `LogAppendTime`, it is the timestamp of all records.
    pub fn max_timestamp(&self) -> i64 {
        self.i64_at(MAX_TIMESTAMP_AT)
    }

    /// -1 if the producer is not idempotent.
    pub fn producer_id(&self) -> i64 {
        self.i64_at(PRODUCER_ID_AT)
    }

    /// Whether the producer is idempotent or transactional.
    pub fn has_producer_id(&self) -> bool {
        self.producer_id() >= 0
    }

    /// -1 without a producer id.
    pub fn producer_epoch(&self) -> i16 {
        self.i16_at(PRODUCER_EPOCH_AT)
    }

    /// -1 in control batches and if the producer is not idempotent.
    pub fn base_sequence(&self) -> i32 {
        self.i32_at(BASE_SEQUENCE_AT)
    }

    /// The sequence number of the last record, or -1 if there is none.
    pub fn last_sequence(&self) -> i32 {
        match self.base_sequence() {
            -1 => -1,
            base => increment_sequence(base, self.last_offset_delta()),
        }
    }

    /// The number of records according to the header.
    pub fn count(&self) -> i32 {
        self.i32_at(COUNT_AT)
    }

    /// The CRC-32C from the attributes to the end of the batch.
    pub fn computed_crc(&self) -> u32 {
        crc32c(&self.bytes[ATTRIBUTES_AT..])
    }

    /// Reads the whole batch to verify its checksum.
    pub fn crc_matches(&self) -> bool {
        self.crc() == self.computed_crc()
    }

    /// Decompresses the records. Fails if they take more than `max_size` bytes.
    pub fn records(&self, max_size: usize) -> Result<Records<'a>, BatchError> {
        Records::open(*self, max_size)
    }

    #[inline]
    fn i16_at(&self, at: usize) -> i16 {
        i16::from_be_bytes(*self.array_at(at))
    }

    #[inline]
    fn i32_at(&self, at: usize) -> i32 {
        i32::from_be_bytes(*self.array_at(at))
    }

    #[inline]
    fn i64_at(&self, at: usize) -> i64 {
        i64::from_be_bytes(*self.array_at(at))
    }

    #[inline]
    fn array_at<const N: usize>(&self, at: usize) -> &'a [u8; N] {
        self.bytes[at..].first_chunk().expect("within the header")
    }
}

impl fmt::Debug for BatchView<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BatchView")
            .field("base_offset", &self.base_offset())
            .field("last_offset", &self.last_offset())
            .field("leader_epoch", &self.leader_epoch())
            .field("attributes", &self.attributes())
            .field("producer_id", &self.producer_id())
            .field("producer_epoch", &self.producer_epoch())
            .field("base_sequence", &self.base_sequence())
            .field("count", &self.count())
            .field("size", &self.size())
            .finish_non_exhaustive()
    }
}

/// Whether the producer or the broker set the timestamps of a batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TimestampType {
    /// The producer set the timestamps.
    #[default]
    CreateTime,
    /// The broker set one timestamp for all records when it appended the batch.
    LogAppendTime,
}

/// Adds `increment` to a sequence number. Sequence numbers wrap to 0 after `i32::MAX`.
pub fn increment_sequence(sequence: i32, increment: i32) -> i32 {
    sequence.wrapping_add(increment) & i32::MAX
}

/// Iterates over the consecutive batches in `bytes`. Ends after the first error.
pub fn batches(bytes: &[u8]) -> Batches<'_> {
    Batches { rest: bytes, position: 0 }
}

/// The iterator that [`batches`] returns.
#[derive(Clone, Debug)]
pub struct Batches<'a> {
    rest: &'a [u8],
    position: usize,
}

impl Batches<'_> {
    /// The position in the input at which the next batch begins.
    pub fn position(&self) -> usize {
        self.position
    }
}

impl<'a> Iterator for Batches<'a> {
    type Item = Result<BatchView<'a>, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.is_empty() {
            return None;
        }
        let batch = BatchView::parse(self.rest);
        match &batch {
            Ok(batch) => {
                self.rest = &self.rest[batch.size()..];
                self.position += batch.size();
            }
            Err(_) => self.rest = &[],
        }
        Some(batch)
    }
}

/// Sets base offset and leader epoch of the batch at the start of `bytes`. The CRC covers neither.
///
/// # Panics
/// If `bytes` is shorter than a batch's header.
pub fn patch(bytes: &mut [u8], base_offset: i64, leader_epoch: i32) {
    bytes[..8].copy_from_slice(&base_offset.to_be_bytes());
    bytes[LEADER_EPOCH_AT..MAGIC_AT].copy_from_slice(&leader_epoch.to_be_bytes());
}

/// Makes `bytes` a LogAppendTime batch with this timestamp, and updates the CRC. The base timestamp and
/// the deltas of the records stay as they are; readers ignore them.
///
/// # Panics
/// If `bytes` is shorter than a batch's header.
pub fn set_log_append_time(bytes: &mut [u8], millis: i64) {
    set_timestamps(bytes, LOG_APPEND_TIME, millis);
}

/// Sets the max timestamp of a CreateTime batch, and updates the CRC.
///
/// # Panics
/// If `bytes` is shorter than a batch's header.
pub fn set_max_timestamp(bytes: &mut [u8], millis: i64) {
    set_timestamps(bytes, 0, millis);
}

/// Returns the batch without its records. Compaction keeps such headers where they preserve the epoch and sequence
/// number of a producer or the end offset of a segment. As in Kafka, codec, delete horizon and base timestamp are
/// cleared.
pub fn without_records(batch: &BatchView<'_>) -> [u8; BATCH_HEADER] {
    let mut header: [u8; BATCH_HEADER] = *batch.bytes.first_chunk().expect("a batch is longer than its header");
    let attributes = batch.attributes() & (LOG_APPEND_TIME | TRANSACTIONAL | CONTROL);
    header[8..LOG_OVERHEAD].copy_from_slice(&((BATCH_HEADER - LOG_OVERHEAD) as i32).to_be_bytes());
    header[ATTRIBUTES_AT..LAST_OFFSET_DELTA_AT].copy_from_slice(&attributes.to_be_bytes());
    header[BASE_TIMESTAMP_AT..MAX_TIMESTAMP_AT].copy_from_slice(&(-1_i64).to_be_bytes());
    header[COUNT_AT..].copy_from_slice(&[0; 4]);
    let crc = crc32c(&header[ATTRIBUTES_AT..]);
    header[CRC_AT..ATTRIBUTES_AT].copy_from_slice(&crc.to_be_bytes());
    header
}

/// Whether `bytes` are a batch with a correct checksum. Ignores the length field, which the checksum does not cover.
pub fn has_checksum_despite_length(bytes: &[u8]) -> bool {
    bytes.len() >= BATCH_HEADER && bytes[CRC_AT..ATTRIBUTES_AT] == crc32c(&bytes[ATTRIBUTES_AT..]).to_be_bytes()
}

fn set_timestamps(bytes: &mut [u8], type_bit: i16, max_timestamp: i64) {
    let attributes = i16::from_be_bytes([bytes[ATTRIBUTES_AT], bytes[ATTRIBUTES_AT + 1]]);
    let attributes = (attributes & !LOG_APPEND_TIME) | type_bit;
    bytes[ATTRIBUTES_AT..LAST_OFFSET_DELTA_AT].copy_from_slice(&attributes.to_be_bytes());
    bytes[MAX_TIMESTAMP_AT..PRODUCER_ID_AT].copy_from_slice(&max_timestamp.to_be_bytes());
    let crc = crc32c(&bytes[ATTRIBUTES_AT..]);
    bytes[CRC_AT..ATTRIBUTES_AT].copy_from_slice(&crc.to_be_bytes());
}
