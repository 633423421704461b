//! The header of a record batch, parsed without the rest of the batch.

use shore_wire::batch::{BATCH_HEADER as HEADER_LEN, LOG_OVERHEAD, increment_sequence};

/// The header fields of a record batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchHeader {
    pub base_offset: i64,
    /// The size of the whole batch in bytes.
    pub size: u32,
    pub leader_epoch: i32,
    pub attributes: i16,
    /// Inclusive.
    pub last_offset: i64,
    pub base_timestamp: i64,
    pub max_timestamp: i64,
    pub producer_id: i64,
    pub producer_epoch: i16,
    pub base_sequence: i32,
    pub count: i32,
}

impl BatchHeader {
    /// Parses the fields at the positions that [`shore_wire::batch`] lists. Returns `None` if the bytes are not the
    /// header of a record batch.
    pub(crate) fn parse(bytes: &[u8; HEADER_LEN]) -> Option<Self> {
        let base_offset = i64::from_be_bytes(field(bytes, 0));
        let size = i64::from(i32::from_be_bytes(field(bytes, 8))) + LOG_OVERHEAD as i64;
        let last_offset_delta = i32::from_be_bytes(field(bytes, 23));
        if size < HEADER_LEN as i64 || bytes[16] != 2 || base_offset < 0 || last_offset_delta < 0 {
            return None;
        }
        Some(Self {
            base_offset,
            size: u32::try_from(size).ok()?,
            leader_epoch: i32::from_be_bytes(field(bytes, 12)),
            attributes: i16::from_be_bytes(field(bytes, 21)),
            last_offset: base_offset.checked_add(i64::from(last_offset_delta))?,
            base_timestamp: i64::from_be_bytes(field(bytes, 27)),
            max_timestamp: i64::from_be_bytes(field(bytes, 35)),
            producer_id: i64::from_be_bytes(field(bytes, 43)),
            producer_epoch: i16::from_be_bytes(field(bytes, 51)),
            base_sequence: i32::from_be_bytes(field(bytes, 53)),
            count: i32::from_be_bytes(field(bytes, 57)),
        })
    }

    /// Offsets within a segment differ by less than 2^31. In a search for batches, this rules out most positions
    /// without a checksum.
    pub(crate) fn fits_segment(&self, segment_offset: i64) -> bool {
        self.base_offset - segment_offset <= i32::MAX.into()
    }

    /// Whether the batch belongs to a transaction. Transaction markers do too.
    pub fn is_transactional(&self) -> bool {
        self.attributes & TRANSACTIONAL != 0
    }

    /// Whether the batch has control records, such as a transaction marker, which applications never see.
    pub fn is_control(&self) -> bool {
        self.attributes & CONTROL != 0
    }

    /// Whether the broker set the timestamps of the records.
    pub fn has_log_append_time(&self) -> bool {
        self.attributes & LOG_APPEND_TIME != 0
    }

    pub(crate) fn set_log_append_time(&mut self, on: bool) {
        self.attributes = if on { self.attributes | LOG_APPEND_TIME } else { self.attributes & !LOG_APPEND_TIME };
    }

    /// The sequence number of the last record, or -1 if there is none.
    pub fn last_sequence(&self) -> i32 {
        if self.base_sequence < 0 {
            return -1;
        }
        increment_sequence(self.base_sequence, (self.last_offset - self.base_offset) as i32)
    }
}

// The attributes, as [`shore_wire::batch`] describes them.
const LOG_APPEND_TIME: i16 = 0x08;
const TRANSACTIONAL: i16 = 0x10;
const CONTROL: i16 = 0x20;

fn field<const N: usize>(bytes: &[u8; HEADER_LEN], at: usize) -> [u8; N] {
    bytes[at..at + N].try_into().expect("the field is within the header")
}
