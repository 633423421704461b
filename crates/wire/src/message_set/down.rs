//! Converts record batches for old clients that only understand message sets.

use super::{LOG_APPEND_TIME, Message, write_message};
use crate::batch::{BatchError, BatchView, TimestampType, batches};
use crate::codec::Writer;
use crate::compress::{Codec, MAX_DECOMPRESSED};

/// Why batches could not be converted to messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DownConvertError {
    /// The first batch is compressed with zstd, which message sets do not support.
    Zstd,
    /// A batch is invalid.
    Batch(BatchError),
}

impl From<BatchError> for DownConvertError {
    fn from(error: BatchError) -> Self {
        Self::Batch(error)
    }
}

/// Converts the batches in `bytes` to messages of format 0 or 1. Leaves out record headers and control batches, and the
/// records of uncompressed batches before `first_offset`.
///
/// The result is at most as long as `bytes`, or as the messages of the first batch if they are longer. To respect that
/// limit, the last message may be truncated; clients ignore it then. Conversion stops at the first batch that cannot be
/// converted, and fails if that is the first one.
pub fn down_convert(bytes: &[u8], magic: i8, first_offset: i64) -> Result<Vec<u8>, DownConvertError> {
    let mut out = Writer::new();
    let mut limit = bytes.len();
    let mut has_batches = false;
    for view in batches(bytes) {
        let view = match view {
            Ok(view) => view,
            Err(BatchError::Torn { .. }) => break,
            Err(error) if out.is_empty() => return Err(error.into()),
            Err(_) => break,
        };
        has_batches = true;
        if view.is_control() {
            continue;
        }
        let is_first = out.is_empty();
        match write_batch(&mut out, &view, magic, first_offset) {
            Err(error) if is_first => return Err(error),
            Err(_) => break,
            Ok(()) => {}
        }
        if is_first {
            limit = limit.max(out.len());
        }
        if out.len() >= limit {
            break;
        }
    }
    if out.is_empty() && has_batches {
        return Ok(TRUNCATED_MESSAGE.to_vec());
    }
    let mut messages = out.into_vec();
    messages.truncate(limit);
    Ok(messages)
}

/// Offset and size of a message that is truncated. Sent if none of the records can be delivered, because an empty
/// response would mean that the client has reached the end of the log.
const TRUNCATED_MESSAGE: [u8; 12] = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0, 0, 0, 61];

fn write_batch(out: &mut Writer, view: &BatchView<'_>, magic: i8, first_offset: i64) -> Result<(), DownConvertError> {
    let codec = view.codec().unwrap_or_default();
    if codec == Codec::Zstd {
        return Err(DownConvertError::Zstd);
    }
    let is_log_append_time = magic > 0 && view.timestamp_type() == TimestampType::LogAppendTime;
    let attributes = if is_log_append_time { LOG_APPEND_TIME } else { 0 };
    let records = view.records(MAX_DECOMPRESSED)?;
    let mut inner = Writer::new();
    let mut first = None;
    let mut last = 0;
    let mut max_timestamp = -1;
    for record in &records {
        let record = record?;
        if codec == Codec::None && record.offset < first_offset {
            continue;
        }
        let base = *first.get_or_insert(record.offset);
        let offset = if codec != Codec::None && magic > 0 { record.offset - base } else { record.offset };
        let timestamp = record.timestamp;
        let key = record.key;
        let value = record.value;
        let target = if codec == Codec::None { &mut *out } else { &mut inner };
        write_message(target, &Message { offset, magic, attributes, timestamp, key, value });
        last = record.offset;
        max_timestamp = timestamp.max(max_timestamp);
    }
    if !inner.is_empty() {
        let compressed = match magic {
            0 => codec.compress_format_0(inner.as_slice()),
            _ => codec.compress(inner.as_slice(), None),
        };
        let value = compressed.map_err(BatchError::Compression)?;
        let wrapper = Message {
            offset: last,
            magic,
            attributes: attributes | codec.id() as i8,
            timestamp: max_timestamp,
            key: None,
            value: Some(&value),
        };
        write_message(out, &wrapper);
    }
    Ok(())
}
