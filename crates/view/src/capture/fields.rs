//! Splits batches and messages into fields, for the panel.

use std::fmt::Debug;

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

/// Splits a message into fields. The entries of lists are numbered.
///
/// This parses the `Debug` text, because the generated messages have the names of their fields nowhere else: they have
/// no schema, no visitor and no support for serde.
pub fn message(message: &dyn Debug) -> Vec<Field> {
    let text = format!("{message:?}");
    let mut parser = Parser { rest: &text, lines: Vec::new() };
    parser.parse_value(0, "");
    parser.lines
}

/// Longer messages are cut off.
const MAX_LINES: usize = 400;
const MAX_VALUE_BYTES: usize = 160;

struct Parser<'a> {
    rest: &'a str,
    lines: Vec<Field>,
}

impl<'a> Parser<'a> {
    /// Reads a value. A scalar becomes one line, a struct or a list becomes a line for itself and lines for its
    /// children.
    fn parse_value(&mut self, depth: u8, name: &str) {
        let wrapped = ["Some(", "StrBytes(b", "StrBytes("].iter().find_map(|token| self.rest.strip_prefix(token));
        if let Some(inner) = wrapped {
            self.rest = inner;
            self.parse_value(depth, name);
            self.consume(")");
        } else if let Some(id) = self.parse_uuid() {
            self.push_line(depth, name, &id);
        } else if self.rest.starts_with('[') {
            self.parse_list(depth, name);
        } else if let Some(position) = self.struct_body_start() {
            self.rest = &self.rest[position..];
            self.parse_fields(depth, name);
        } else {
            let value = self.parse_scalar();
            self.push_line(depth, name, value);
        }
    }

    /// Reads a topic id or another UUID, and formats it as Kafka does.
    fn parse_uuid(&mut self) -> Option<String> {
        let (numbers, rest) = self.rest.strip_prefix("Uuid([")?.split_once("])")?;
        let bytes: Result<Vec<u8>, _> = numbers.split(", ").map(str::parse).collect();
        let id = shore_base::Uuid(bytes.ok()?.try_into().ok()?);
        self.rest = rest;
        Some(id.to_string())
    }

    /// The position of the first field, if a struct comes next.
    fn struct_body_start(&self) -> Option<usize> {
        let name = self.rest.find(|ch: char| !ch.is_alphanumeric() && ch != '_')?;
        (name > 0 && self.rest[name..].starts_with(" { ")).then_some(name + 3)
    }

    fn parse_fields(&mut self, depth: u8, name: &str) {
        let child_depth = if name.is_empty() {
            depth
        } else {
            self.push_line(depth, name, "");
            depth + 1
        };
        while let Some(colon) = self.rest.find(": ") {
            let field = &self.rest[..colon];
            self.rest = &self.rest[colon + 2..];
            let lines = self.lines.len();
            self.parse_value(child_depth, field.trim_start_matches("r#"));
            // Hide this field, which is nearly always empty.
            if field == "unknown_tagged_fields" {
                self.lines.truncate(lines);
            }
            if !self.consume(", ") {
                break;
            }
        }
        self.consume(" }");
    }

    fn parse_list(&mut self, depth: u8, name: &str) {
        self.rest = &self.rest[1..];
        if self.consume("]") {
            self.push_line(depth, name, "[]");
            return;
        }
        let index = self.lines.len();
        self.push_line(depth, name, "");
        let mut entries = 0;
        loop {
            let label = format!("[{entries}]");
            self.parse_value(depth + 1, &label);
            entries += 1;
            if !self.consume(", ") {
                break;
            }
        }
        self.consume("]");
        if let Some(head) = self.lines.get_mut(index) {
            head.value = format!("{entries} {}", if entries == 1 { "entry" } else { "entries" }).into();
        }
    }

    /// Reads a scalar up to the comma or bracket after it. Quoted text and nested brackets may contain these too.
    fn parse_scalar(&mut self) -> &'a str {
        let mut quoted = false;
        let mut escaped = false;
        let mut depth = 0;
        let end = self.rest.char_indices().find(|&(_, ch)| {
            if quoted {
                quoted = escaped || ch != '"';
                escaped = !escaped && ch == '\\';
                return false;
            }
            match ch {
                '"' => quoted = true,
                '(' | '{' | '[' => depth += 1,
                ')' | '}' | ']' if depth > 0 => depth -= 1,
                ',' | ')' | ']' | '}' => return depth == 0,
                _ => {}
            }
            false
        });
        let end = end.map_or(self.rest.len(), |(position, _)| position);
        // The last field of a struct is followed by " }". That space is not part of the value.
        let value = self.rest[..end].trim_end();
        self.rest = &self.rest[value.len()..];
        value
    }

    fn push_line(&mut self, depth: u8, name: &str, value: &str) {
        if self.lines.len() >= MAX_LINES {
            return;
        }
        let value = if value == "None" { "null" } else { value };
        self.lines.push(Field {
            depth,
            name: kafka_name(name).into(),
            value: text::escape(value.as_bytes(), MAX_VALUE_BYTES).into(),
            ..Field::default()
        });
    }

    fn consume(&mut self, token: &str) -> bool {
        match self.rest.strip_prefix(token) {
            Some(rest) => {
                self.rest = rest;
                true
            }
            None => false,
        }
    }
}

/// The name in the protocol's spelling: `MaxWaitMs` for `max_wait_ms`.
fn kafka_name(name: &str) -> String {
    if name.starts_with('[') {
        return name.into();
    }
    let words = name.split('_').map(|word| {
        let mut chars = word.chars();
        chars.next().map_or(String::new(), |first| first.to_uppercase().chain(chars).collect())
    });
    words.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(debug: &str) -> Vec<(u8, String, String)> {
        message(&format_args!("{debug}"))
            .into_iter()
            .map(|field| (field.depth, field.name.to_string(), field.value.to_string()))
            .collect()
    }

    #[test]
    fn a_message_is_split_into_fields() {
        #[derive(Debug)]
        #[expect(dead_code, reason = "read through Debug")]
        struct Topic {
            name: &'static str,
            partitions: Vec<i32>,
        }
        #[derive(Debug)]
        #[expect(dead_code, reason = "read through Debug")]
        struct Request {
            max_wait_ms: i32,
            rack_id: Option<&'static str>,
            topics: Vec<Topic>,
            forgotten: Vec<i32>,
        }
        let request = Request {
            max_wait_ms: 500,
            rack_id: Some("a, \"b\" }"),
            topics: vec![Topic { name: "orders", partitions: vec![0, 2] }],
            forgotten: vec![],
        };
        let expected = [
            (0, "MaxWaitMs", "500"),
            (0, "RackId", "\"a, \\\"b\\\" }\""),
            (0, "Topics", "1 entry"),
            (1, "[0]", ""),
            (2, "Name", "\"orders\""),
            (2, "Partitions", "2 entries"),
            (3, "[0]", "0"),
            (3, "[1]", "2"),
            (0, "Forgotten", "[]"),
        ];
        let expected: Vec<_> =
            expected.iter().map(|&(depth, name, value)| (depth, name.into(), value.into())).collect();
        assert_eq!(lines(&format!("{request:?}")), expected);
    }

    #[test]
    fn uuids_are_printed_like_in_kafka() {
        let text = format!("A {{ topic_id: Uuid({:?}), name: StrBytes(b\"x\") }}", [0_u8; 16]);
        let expected = [(0, "TopicId".into(), "AAAAAAAAAAAAAAAAAAAAAA".into()), (0, "Name".into(), "\"x\"".into())];
        assert_eq!(lines(&text), expected);
    }

    #[test]
    fn parsing_malformed_text_terminates() {
        for debug in ["", "{", "[", "[[[", "Some(", "A { b: ", "A { b: \"", "]", "a, b"] {
            lines(debug);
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
