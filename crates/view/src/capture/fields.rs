//! Splits batches and messages into fields, for the panel.

use bytes::Bytes;
use shore_wire::fields::{self as wire, Label, Value};

use crate::message::Field;
use crate::text;

/// The header of a record batch (format 2).
pub fn batch_header(bytes: &[u8]) -> Vec<Field> {
    let mut lines = Vec::new();
    let mut position = 0;
    for &(name, len) in &BATCH_HEADER {
        let Some(raw) = bytes.get(position..position + len) else { break };
        let value =
            raw.iter().fold(if raw[0] & 0x80 == 0 { 0 } else { -1_i64 }, |sum, &byte| (sum << 8) | i64::from(byte));
        lines.push(Field {
            depth: 0,
            name: name.into(),
            value: batch_value(name, value).into(),
            meaning: batch_meaning(name, value, bytes).into(),
            bytes: Some((position as u32, len as u32)),
        });
        position += len;
    }
    lines
}

const BATCH_HEADER: [(&str, usize); 13] = [
    ("baseOffset", 8),
    ("batchLength", 4),
    ("partitionLeaderEpoch", 4),
    ("magic", 1),
    ("crc", 4),
    ("attributes", 2),
    ("lastOffsetDelta", 4),
    ("baseTimestamp", 8),
    ("maxTimestamp", 8),
    ("producerId", 8),
    ("producerEpoch", 2),
    ("baseSequence", 4),
    ("recordsCount", 4),
];

fn batch_value(name: &str, value: i64) -> String {
    match name {
        "crc" => format!("0x{:08x}", value as u32),
        "attributes" => format!("0b{:08b}", value as u16),
        _ => text::format_number(value),
    }
}

fn batch_meaning(name: &str, value: i64, bytes: &[u8]) -> String {
    match name {
        "baseOffset" => "offset of the first record, set by the broker".into(),
        "batchLength" => "bytes after this field".into(),
        "partitionLeaderEpoch" => "epoch of the leader that appended the batch".into(),
        "magic" => format!("format {value}"),
        "crc" => match bytes.get(21..).filter(|_| bytes.len() as i64 >= declared_size(bytes)) {
            Some(covered) if shore_wire::checksum::crc32c(covered) == value as u32 => {
                "CRC-32C of the bytes after this field: matches".into()
            }
            Some(_) => "CRC-32C of the bytes after this field: does not match".into(),
            None => "CRC-32C of the bytes after this field".into(),
        },
        "attributes" => attributes(value),
        "lastOffsetDelta" => "last offset minus base offset".into(),
        "baseTimestamp" | "maxTimestamp" if value >= 0 => text::timestamp(value),
        "producerId" | "producerEpoch" | "baseSequence" if value < 0 => {
            "none, because the producer is not idempotent".into()
        }
        "producerId" => "id of the idempotent producer".into(),
        "producerEpoch" => "increases when the producer is fenced".into(),
        "baseSequence" => "lets the broker detect duplicates".into(),
        _ => String::new(),
    }
}

fn declared_size(bytes: &[u8]) -> i64 {
    let length = bytes.get(8..12).and_then(|raw| raw.try_into().ok()).map_or(0, i32::from_be_bytes);
    i64::from(length) + 12
}

fn attributes(value: i64) -> String {
    let codec = ["no compression", "gzip", "snappy", "lz4", "zstd"].get((value & 7) as usize).copied();
    let mut parts = vec![codec.unwrap_or("unknown compression")];
    parts.push(if value & 8 == 0 { "create time" } else { "log append time" });
    if value & 16 != 0 {
        parts.push("transactional");
    }
    if value & 32 != 0 {
        parts.push("control");
    }
    parts.join(", ")
}

const MAX_VALUE_BYTES: usize = 160;

/// Formats a field of a request or a response.
pub fn message_field(field: &wire::Field<'_>) -> Field {
    let name = match field.label {
        Label::Name(name) => name.into(),
        Label::Index(index) => format!("[{index}]").into(),
    };
    let value = match field.value {
        Value::Null => "null".into(),
        Value::Bool(value) => value.to_string(),
        Value::Integer(value) => value.to_string(),
        Value::Float(value) => value.to_string(),
        Value::Uuid(id) => id.to_string(),
        Value::String(string) => byte_literal(string.as_bytes()).trim_start_matches('b').into(),
        Value::Bytes(bytes) => byte_literal(bytes),
        Value::Array(0) => "[]".into(),
        Value::Array(1) => "1 entry".into(),
        Value::Array(len) => format!("{len} entries"),
        Value::Struct => String::new(),
    };
    Field { depth: field.depth, name, value: shorten(&value).into(), ..Field::default() }
}

/// Cuts off a long value with an ellipsis.
pub fn shorten(value: &str) -> String {
    text::escape(value.as_bytes(), MAX_VALUE_BYTES)
}

/// Formats as many bytes as can be shown, like `b"key\x01"`.
fn byte_literal(bytes: &[u8]) -> String {
    format!("{:?}", Bytes::copy_from_slice(&bytes[..bytes.len().min(MAX_VALUE_BYTES)]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strings_and_bytes_are_quoted_and_shortened() {
        let cases = [
            (Value::String("b, \"c\""), r#""b, \"c\"""#.to_owned()),
            (Value::Bytes(b"\0\x01a"), r#"b"\0\x01a""#.to_owned()),
            (Value::Bytes(&[b'a'; 1_000]), format!("b\"{}…", "a".repeat(MAX_VALUE_BYTES - 2))),
        ];
        for (value, expected) in cases {
            assert_eq!(*message_field(&wire::Field { depth: 0, label: Label::Index(0), value }).value, expected);
        }
    }

    #[test]
    fn the_fields_of_a_batch_header_are_explained() {
        let mut bytes = vec![0; 61];
        bytes[7] = 42;
        bytes[11] = 49;
        bytes[16] = 2;
        bytes[22] = 0b1010;
        bytes[43..57].fill(0xff);
        let fields = batch_header(&bytes);
        let field = |name: &str| {
            let field = fields.iter().find(|field| &*field.name == name).unwrap();
            (field.value.to_string(), field.meaning.to_string(), field.bytes.unwrap())
        };
        assert_eq!(field("baseOffset").0, "42");
        assert_eq!(field("attributes").1, "snappy, log append time");
        assert_eq!(field("crc").1, "CRC-32C of the bytes after this field: does not match");
        assert_eq!(field("producerId").1, "none, because the producer is not idempotent");
        assert_eq!(field("recordsCount").2, (57, 4));
        assert_eq!(batch_header(&bytes[..20]).len(), 4, "an incomplete header has fewer fields");
    }
}
