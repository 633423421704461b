//! The records in a response. A small compressed batch can hold huge records, so their size is counted as JSON.

use bytes::Bytes;
use serde::Serialize;
use shore_app::HttpResponse;
use shore_client::{ConsumedRecord, TopicPartition};
use shore_wire::error::ErrorCode;

use super::request::Header;
use crate::failure::Failure;

/// The records that a response returns. The client gets the remaining ones with its next request.
#[derive(Default)]
pub(super) struct Messages {
    all: Vec<Message>,
    json_bytes: usize,
    is_full: bool,
    /// The first record, if no response can hold it.
    oversized: Option<(TopicPartition, i64)>,
}

#[derive(Serialize)]
struct Message {
    topic: String,
    partition: i32,
    offset: i64,
    timestamp: i64,
    key: String,
    value: String,
    headers: Vec<Header>,
}

pub(super) const MAX_RESPONSE_BYTES: usize = 4 << 20;
/// As in Kafka, the first record may exceed the limit of a response, so that a client makes progress.
const MAX_FIRST_RECORD_BYTES: usize = 16 << 20;

impl Messages {
    /// Adds records while they fit, and returns their number.
    pub fn add(&mut self, tp: &TopicPartition, records: &[ConsumedRecord]) -> usize {
        if self.is_full {
            return 0;
        }
        for (index, record) in records.iter().enumerate() {
            let limit = if self.all.is_empty() { MAX_FIRST_RECORD_BYTES } else { MAX_RESPONSE_BYTES };
            self.json_bytes += tp.topic.len() + record_json_bytes(record);
            if self.json_bytes > limit {
                self.is_full = true;
                self.oversized = self.all.is_empty().then(|| (tp.clone(), record.offset));
                return index;
            }
            self.all.push(Message::new(tp, record));
        }
        self.is_full = self.json_bytes >= MAX_RESPONSE_BYTES;
        records.len()
    }

    pub fn is_full(&self) -> bool {
        self.is_full
    }

    pub fn is_empty(&self) -> bool {
        self.all.is_empty() && self.oversized.is_none()
    }

    pub fn into_response(self) -> HttpResponse {
        let Some((tp, offset)) = self.oversized else { return HttpResponse::json(&self.all) };
        let next = offset + 1;
        let message = format!(
            "The record at offset {offset} of {tp} has more than {MAX_FIRST_RECORD_BYTES} bytes as JSON. Read it \
             with a Kafka client, or skip it: commit the offset {next}, or fetch from there."
        );
        Failure::of_code(ErrorCode::MessageTooLarge, message).into()
    }
}

impl Message {
    fn new(tp: &TopicPartition, record: &ConsumedRecord) -> Self {
        let text = |bytes: &Option<Bytes>| String::from_utf8_lossy(bytes.as_deref().unwrap_or_default()).into_owned();
        let header = |(key, value): &(String, Option<Bytes>)| Header { key: key.clone(), value: Some(text(value)) };
        Self {
            topic: tp.topic.clone(),
            partition: tp.partition,
            offset: record.offset,
            timestamp: record.timestamp,
            key: text(&record.key),
            value: text(&record.value),
            headers: record.headers.iter().map(header).collect(),
        }
    }
}

/// An upper bound for the size of a record as JSON, without the topic name.
fn record_json_bytes(record: &ConsumedRecord) -> usize {
    const RECORD_SYNTAX: usize = 140;
    const HEADER_SYNTAX: usize = 24;
    let size = |bytes: &Option<Bytes>| string_json_bytes(bytes.as_deref().unwrap_or_default());
    let headers = record.headers.iter();
    let headers = headers.map(|(key, value)| HEADER_SYNTAX + string_json_bytes(key.as_bytes()) + size(value));
    RECORD_SYNTAX + size(&record.key) + size(&record.value) + headers.sum::<usize>()
}

fn string_json_bytes(bytes: &[u8]) -> usize {
    let escaped = |byte| match byte {
        b'"' | b'\\' | b'\n' | b'\r' | b'\t' => 2,
        ..b' ' => r"\u0000".len(),
        _ => 1,
    };
    let replacement = char::REPLACEMENT_CHARACTER.len_utf8();
    let chunks = bytes.utf8_chunks();
    chunks.map(|chunk| chunk.valid().bytes().map(escaped).sum::<usize>() + chunk.invalid().len() * replacement).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_record_can_exceed_the_limit_and_only_so_far() {
        // The byte that fills two records, their size, and the result. JSON needs six bytes for a zero.
        for (byte, size, count, status) in [(b'x', 1 << 20, 2, 200), (b'x', 15 << 20, 1, 200), (0, 3 << 20, 0, 413)] {
            let record = ConsumedRecord {
                offset: 0,
                timestamp: 0,
                key: None,
                value: Some(vec![byte; size].into()),
                headers: Vec::new(),
                batch_header: Bytes::new(),
            };
            let mut messages = Messages::default();
            assert_eq!(messages.add(&TopicPartition::new("t", 0), &[record.clone(), record]), count);
            assert_eq!(messages.into_response().status, status);
        }
    }
}
