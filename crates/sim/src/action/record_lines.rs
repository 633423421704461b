//! Records as JSON Lines, and the action that sends them. The page exports and imports this format.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use bytes::Bytes;
use serde_json::{Value, json};
use shore_app::ActionId;
use shore_engine::action::ActionError;
use shore_engine::{Engine, actions};

use super::record::send_records;

/// The console producer's `max.request.size` is 1 MiB. The rest is for the framing of the record and its batch.
const MAX_RECORD_BYTES: usize = 1_048_000;
const HEADER_OVERHEAD_BYTES: usize = 6;

/// The action checks all lines before it sends any, so they must fit into the producer's buffer.
const MAX_TEXT_BYTES: usize = 8 << 20;

const FIELDS: [&str; 6] = ["partition", "offset", "timestamp", "key", "value", "headers"];

actions! {
    /// An action with several records.
    pub enum RecordsAction {
        /// Sends records with any bytes. `text` has one per line, in the JSON that the page exports.
        "send-records" => Send { topic: String, text: String },
    }
}

/// One line. Its bytes are a string if they are UTF-8, and otherwise `{"base64": "…"}`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordLine {
    /// If `None`, the partitioner chooses.
    pub partition: Option<i32>,
    /// Where an exported record was. It has no effect on a send.
    pub offset: Option<i64>,
    /// In milliseconds since 1970. If `None`, it is the time of the send.
    pub timestamp: Option<i64>,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    pub headers: Vec<(String, Option<Bytes>)>,
}

impl RecordsAction {
    /// The action that sends these records.
    pub fn send<'a>(topic: &str, records: impl IntoIterator<Item = &'a RecordLine>) -> Self {
        let lines: Vec<String> = records.into_iter().map(RecordLine::to_json).collect();
        Self::Send { topic: topic.to_owned(), text: lines.join("\n") }
    }

    pub(super) fn perform(self, engine: &mut Engine) -> Result<ActionId, ActionError> {
        let Self::Send { topic, text } = self;
        if text.len() > MAX_TEXT_BYTES {
            return Err(format!("text has more than {MAX_TEXT_BYTES} bytes; send it in parts").into());
        }
        let partitions = (0..).take_while(|&index| engine.running_nodes().any(|it| it.knows_partition(&topic, index)));
        // A record can create its topic.
        let partitions = partitions.count().max(1);
        let mut records = Vec::new();
        for (number, line) in (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty()) {
            let record = RecordLine::parse(line).and_then(|record| record.check(partitions).map(|()| record));
            records.push(record.map_err(|problem| format!("line {number}: {problem}"))?);
        }
        if records.is_empty() {
            return Err("text has no record".into());
        }
        send_records(engine, None, &topic, records)
    }
}

impl RecordLine {
    /// The error says what is wrong with the line.
    pub fn parse(line: &str) -> Result<Self, String> {
        let object = match serde_json::from_str(line) {
            Ok(Value::Object(object)) => object,
            Ok(_) => return Err(r#"it must be an object, such as {"key":"a","value":"b"}"#.to_owned()),
            Err(error) => return Err(format!("it is not valid JSON at column {}", error.column())),
        };
        if let Some(unknown) = object.keys().find(|name| !FIELDS.contains(&name.as_str())) {
            return Err(format!("\"{unknown:.40}\" is no field of a record; they are {}", FIELDS.join(", ")));
        }
        let field = |name| object.get(name).unwrap_or(&Value::Null);
        let number = |name, max: i64| match field(name) {
            Value::Null => Ok(None),
            value => value.as_i64().filter(|it| (0..=max).contains(it)).map(Some).ok_or_else(|| not_a_number(name)),
        };
        let value = object.get("value").ok_or(r#"it has no "value"; write null for a tombstone"#)?;
        Ok(Self {
            partition: number("partition", i32::MAX.into())?.map(|partition| partition as i32),
            offset: number("offset", i64::MAX)?,
            timestamp: number("timestamp", i64::MAX)?,
            key: parse_bytes(field("key"), "the key")?,
            value: parse_bytes(value, "the value")?,
            headers: parse_headers(field("headers"))?,
        })
    }

    /// The line, without a line break.
    pub fn to_json(&self) -> String {
        let numbers =
            [("partition", self.partition.map(i64::from)), ("offset", self.offset), ("timestamp", self.timestamp)];
        let mut line = "{".to_owned();
        for (name, number) in numbers {
            line.extend(number.map(|number| format!("\"{name}\":{number},")));
        }
        line += &format!("\"key\":{},\"value\":{}", bytes_to_json(&self.key), bytes_to_json(&self.value));
        if !self.headers.is_empty() {
            let headers: Value = self.headers.iter().map(|(name, value)| json!([name, bytes_to_json(value)])).collect();
            line += &format!(",\"headers\":{headers}");
        }
        line + "}"
    }

    /// Whether the record can be sent to a topic with this many partitions.
    pub fn check(&self, partitions: usize) -> Result<(), String> {
        if self.size() > MAX_RECORD_BYTES {
            return Err(format!("it has {} bytes, and the limit is {MAX_RECORD_BYTES}; use a producer", self.size()));
        }
        match self.partition.filter(|partition| *partition as usize >= partitions) {
            Some(partition) => Err(format!("the topic has no partition {partition}")),
            None => Ok(()),
        }
    }

    /// About its bytes in a batch.
    pub fn size(&self) -> usize {
        let len = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len);
        let headers = self.headers.iter().map(|(name, value)| name.len() + len(value) + HEADER_OVERHEAD_BYTES);
        len(&self.key) + len(&self.value) + headers.sum::<usize>()
    }
}

fn not_a_number(name: &str) -> String {
    format!("\"{name}\" must be a whole number, and not negative")
}

fn parse_bytes(value: &Value, what: &str) -> Result<Option<Bytes>, String> {
    match value {
        Value::Null => Ok(None),
        Value::String(text) => Ok(Some(text.clone().into())),
        Value::Object(object) if object.len() == 1 && value["base64"].is_string() => {
            let decoded = BASE64_STANDARD.decode(value["base64"].as_str().unwrap_or_default());
            decoded.map(|bytes| Some(bytes.into())).map_err(|_| format!("{what} is not valid base64"))
        }
        _ => Err(format!(r#"{what} must be a string, null or {{"base64":"…"}}; put JSON into a string"#)),
    }
}

fn parse_headers(headers: &Value) -> Result<Vec<(String, Option<Bytes>)>, String> {
    const FORM: &str = r#"the headers must be pairs, such as [["trace-id","42"]]"#;
    let parse = |pair: &Value| match pair.as_array().map(Vec::as_slice) {
        Some([Value::String(name), value]) => Ok((name.clone(), parse_bytes(value, "the value of a header")?)),
        _ => Err(FORM.to_owned()),
    };
    match headers {
        Value::Null => Ok(Vec::new()),
        _ => headers.as_array().ok_or(FORM)?.iter().map(parse).collect(),
    }
}

fn bytes_to_json(bytes: &Option<Bytes>) -> Value {
    let Some(bytes) = bytes else { return Value::Null };
    // A small integer is valid UTF-8, but nobody wants to read it as text.
    match str::from_utf8(bytes).ok().filter(|text| !text.contains('\0')) {
        Some(text) => text.into(),
        None => json!({ "base64": BASE64_STANDARD.encode(bytes) }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_keeps_every_byte() {
        for line in [
            r#"{"key":null,"value":null}"#,
            r#"{"partition":2,"offset":7,"timestamp":1700000000000,"key":"","value":"{\"a\": \"ä\"}\r\n"}"#,
            r#"{"key":{"base64":"AAAABA=="},"value":{"base64":"/w=="},"headers":[["b",null],["a","1"],["a",""]]}"#,
        ] {
            assert_eq!(RecordLine::parse(line).unwrap().to_json(), line);
        }
        assert_eq!(RecordLine::parse(r#"{"value":{"base64":"/wA="}}"#).unwrap().value.unwrap(), [255, 0][..]);
    }

    #[test]
    fn a_bad_line_says_what_is_wrong() {
        for (line, problem) in [
            ("two apples", "not valid JSON at column 2"),
            ("[1]", "must be an object"),
            (r#"{"key":"a"}"#, "write null for a tombstone"),
            (r#"{"value":"a","vlaue":"b"}"#, r#""vlaue" is no field"#),
            (r#"{"value":{"id":1}}"#, "put JSON into a string"),
            (r#"{"value":{"base64":"?"}}"#, "not valid base64"),
            (r#"{"value":"a","partition":-1}"#, "whole number"),
            (r#"{"value":"a","headers":{"a":"b"}}"#, "must be pairs"),
        ] {
            let error = RecordLine::parse(line).unwrap_err();
            assert!(error.contains(problem), "{line}: {error}");
        }
    }
}
