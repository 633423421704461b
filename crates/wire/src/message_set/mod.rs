//! Message sets, the record formats 0 and 1 that Kafka used before record batches.
//!
//! ```text
//!  0 offset       i64
//!  8 message size i32   number of bytes after this field
//! 12 CRC          u32   CRC-32 of all bytes from the magic to the end
//! 16 magic        i8    0 or 1
//! 17 attributes   i8    bits: 0-2 codec, 3 timestamp type (format 1 only)
//! 18 timestamp    i64   format 1 only
//!    key          i32 length (-1 for null), then the bytes
//!    value        i32 length (-1 for null), then the bytes
//! ```
//!
//! Messages are compressed together and stored as the value of another message, the wrapper, which has the offset of
//! the last of them. The inner offsets are absolute in format 0 and relative to the first message in format 1. The last
//! message of a set may be truncated.

mod down;

use std::borrow::Cow;

use crate::batch::{BatchError, LOG_OVERHEAD, Record, TimestampType};
use crate::checksum::crc32;
use crate::codec::{Reader, Writer};
use crate::compress::{Codec, max_decompressed_size};

pub use down::{DownConvertError, down_convert};

/// The smallest message size: CRC, magic, attributes and the lengths of key and value.
const MIN_SIZE: i32 = 14;
const CRC_AT: usize = 12;
const MAGIC_AT: usize = 16;
const LOG_APPEND_TIME: i8 = 0x08;

/// The format of the first message or batch, or `None` if it is truncated before the magic.
pub fn first_magic(bytes: &[u8]) -> Option<i8> {
    bytes.get(MAGIC_AT).map(|&magic| magic as i8)
}

/// Whether the first message or batch is truncated.
pub fn is_torn(bytes: &[u8]) -> bool {
    let size = Reader::new(bytes.get(8..LOG_OVERHEAD).unwrap_or_default()).i32();
    size.map_or(true, |size| size >= MIN_SIZE && bytes.len() - LOG_OVERHEAD < size as usize)
}

/// A message that borrows key and value from the message set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Message<'a> {
    pub offset: i64,
    pub magic: i8,
    pub attributes: i8,
    /// -1 in format 0.
    pub timestamp: i64,
    pub key: Option<&'a [u8]>,
    /// `None` for a tombstone.
    pub value: Option<&'a [u8]>,
}

impl Message<'_> {
    /// The size in bytes, including the fields for offset and size.
    pub fn size(&self) -> usize {
        let timestamp = if self.magic == 0 { 0 } else { 8 };
        let [key, value] = [self.key, self.value].map(|field| field.map_or(0, <[u8]>::len));
        LOG_OVERHEAD + MIN_SIZE as usize + timestamp + key + value
    }

    /// The codec of the wrapped messages. Returns `None` if it is unknown.
    pub fn codec(&self) -> Option<Codec> {
        Codec::from_attributes(self.attributes.into())
    }

    /// Always `CreateTime` in format 0.
    pub fn timestamp_type(&self) -> TimestampType {
        match self.attributes & LOG_APPEND_TIME {
            0 => TimestampType::CreateTime,
            // The bit has no meaning in format 0.
            _ if self.magic == 0 => TimestampType::CreateTime,
            _ => TimestampType::LogAppendTime,
        }
    }
}

/// Iterates over the consecutive messages in `bytes` and checks their CRC. Returns wrappers as they are. Ends after the
/// first error and before a message that is truncated.
pub fn messages(bytes: &[u8]) -> Messages<'_> {
    Messages { rest: Reader::new(bytes), index: 0 }
}

/// Iterates over consecutive messages, without copying them.
#[derive(Clone, Debug)]
pub struct Messages<'a> {
    rest: Reader<'a>,
    index: i32,
}

impl<'a> Iterator for Messages<'a> {
    type Item = Result<Message<'a>, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        let mut lookahead = self.rest.clone();
        let offset = lookahead.i64().ok()?;
        let size = lookahead.i32().ok()?;
        let message = if size < MIN_SIZE {
            Err(BatchError::BadLength { length: size })
        } else {
            let body = lookahead.take(size as usize).ok()?;
            parse(offset, body, self.index)
        };
        self.index += 1;
        self.rest = if message.is_ok() { lookahead } else { Reader::new(&[]) };
        Some(message)
    }
}

fn parse(offset: i64, body: &[u8], index: i32) -> Result<Message<'_>, BatchError> {
    let magic = body[MAGIC_AT - CRC_AT] as i8;
    if !(0..=1).contains(&magic) {
        return Err(BatchError::Magic { magic });
    }
    let stored = u32::from_be_bytes(*body.first_chunk().expect("a message is longer than its CRC"));
    let computed = crc32(&body[MAGIC_AT - CRC_AT..]);
    if stored != computed {
        return Err(BatchError::Crc { stored, computed });
    }
    let mut reader = Reader::new(&body[MAGIC_AT - CRC_AT + 1..]);
    let mut fields = || {
        let attributes = reader.i8()?;
        let timestamp = if magic == 0 { -1 } else { reader.i64()? };
        let key = reader.nullable_bytes()?;
        let value = reader.nullable_bytes()?;
        Ok(Message { offset, magic, attributes, timestamp, key, value })
    };
    fields().map_err(|_: crate::codec::DecodeError| BatchError::BadRecord { index, problem: "a field is truncated" })
}

fn write_message(out: &mut Writer, message: &Message<'_>) {
    let mut body = Writer::with_capacity(message.size());
    body.i8(message.magic);
    body.i8(message.attributes);
    if message.magic > 0 {
        body.i64(message.timestamp);
    }
    body.nullable_bytes(message.key);
    body.nullable_bytes(message.value);
    out.i64(message.offset);
    out.i32(i32::try_from(4 + body.len()).expect("a message is shorter than 2 GiB"));
    out.u32(crc32(body.as_slice()));
    out.raw(body.as_slice());
}

/// A message set that was decompressed if necessary. It consists of either uncompressed messages or a single wrapper.
#[derive(Clone, Debug)]
pub struct MessageSet<'a> {
    /// The consecutive messages, without a wrapper.
    payload: Cow<'a, [u8]>,
    /// The format version: 0 or 1.
    pub magic: i8,
    /// The codec of the wrapper, if there was one.
    pub codec: Codec,
    /// Whether the producer or the broker has set the timestamps.
    pub timestamp_type: TimestampType,
    /// The timestamp of all messages if the broker set it on their wrapper, otherwise `None`.
    log_append_time: Option<i64>,
}

impl<'a> MessageSet<'a> {
    /// Reads a set with at least one complete message. Fails if the decompressed messages take more than `max_size`
    /// bytes.
    pub fn open(bytes: &'a [u8], max_size: usize) -> Result<Self, BatchError> {
        let bad_record = |problem| BatchError::BadRecord { index: 0, problem };
        let first = messages(bytes).next().ok_or(bad_record("the message set is empty"))??;
        let mut codec = Codec::None;
        for message in messages(bytes) {
            let message = message?;
            if message.magic != first.magic {
                return Err(bad_record("the messages have different formats"));
            }
            let unknown = BatchError::UnknownCodec { id: i16::from(message.attributes & 0x07) };
            codec = codec.max(message.codec().ok_or(unknown)?);
        }
        let mut set = Self {
            payload: Cow::Borrowed(bytes),
            magic: first.magic,
            codec,
            timestamp_type: first.timestamp_type(),
            log_append_time: None,
        };
        if codec == Codec::None {
            return Ok(set);
        }
        if messages(bytes).nth(1).is_some() {
            return Err(bad_record("a compressed message must be the only one in its set"));
        }
        if codec == Codec::Zstd {
            return Err(bad_record("message sets do not support zstd"));
        }
        let value = first.value.ok_or(bad_record("the compressed message has no value"))?;
        let max_size = max_size.min(max_decompressed_size(value.len()));
        let decompress = if first.magic == 0 { Codec::decompress_format_0 } else { Codec::decompress };
        set.payload = Cow::Owned(decompress(codec, value, max_size).map_err(BatchError::Compression)?);
        set.log_append_time = (set.timestamp_type == TimestampType::LogAppendTime).then_some(first.timestamp);
        let last = messages(&set.payload).last().ok_or(bad_record("the compressed message is empty"))??;
        // Some clients always set the offset of the wrapper to 0.
        if set.magic == 1 && first.offset != 0 && first.offset < last.offset {
            return Err(bad_record(
                "the offset of the compressed message is lower than that of its last inner message",
            ));
        }
        Ok(set)
    }

    /// Whether the messages came in a compressed wrapper.
    pub fn is_compressed(&self) -> bool {
        self.codec != Codec::None
    }

    /// The consecutive messages, without a wrapper.
    pub fn payload(&self) -> &[u8] {
        &self.payload
    }

    /// The messages as records. Their own offsets are ignored and replaced by 0, 1, 2 and so on.
    pub fn records(&self) -> impl Iterator<Item = Result<Record<'_>, BatchError>> {
        messages(&self.payload).zip(0..).map(|(message, index)| {
            let message = message?;
            let bad_record = |problem| BatchError::BadRecord { index, problem };
            if message.magic != self.magic {
                return Err(bad_record("the format differs from that of the surrounding message"));
            }
            if message.codec() != Some(Codec::None) && self.is_compressed() {
                return Err(bad_record("compressed messages cannot be nested"));
            }
            Ok(Record {
                offset: index.into(),
                timestamp: self.log_append_time.unwrap_or(message.timestamp),
                offset_delta: index,
                attributes: 0,
                key: message.key,
                value: message.value,
                headers: Default::default(),
            })
        })
    }
}
