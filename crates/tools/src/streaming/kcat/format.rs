//! How kcat prints a record.

use bytes::Bytes;
use shore_client::{ConsumedRecord, TopicPartition};

use super::fail;
use super::options::Given;
use crate::failure::Stop;
use crate::java::{join, quote};

#[derive(Clone)]
pub(super) enum Format {
    /// `null` replaces a key or a value that is null or empty.
    Text {
        pieces: Vec<Piece>,
        null: &'static [u8],
    },
    Json {
        delimiter: Bytes,
    },
}

#[derive(Clone)]
pub(super) enum Piece {
    Literal(Bytes),
    /// One of [`FIELDS`].
    Field(char),
}

const FIELDS: &str = "sSRkKThtpo";

impl Format {
    pub fn new(given: &Given, delimiter: &Bytes, key_delimiter: Option<&Bytes>) -> Result<Self, Stop> {
        if given.has("-J") {
            return Ok(Self::Json { delimiter: delimiter.clone() });
        }
        let pieces = match given.last("-f") {
            Some(text) => parse_pieces(text)?,
            None => {
                let key =
                    key_delimiter.into_iter().flat_map(|after| [Piece::Field('k'), Piece::Literal(after.clone())]);
                key.chain([Piece::Field('s'), Piece::Literal(delimiter.clone())]).collect()
            }
        };
        Ok(Self::Text { pieces, null: if given.has("-Z") { b"NULL" } else { b"" } })
    }

    pub fn write(&self, output: &mut Vec<u8>, tp: &TopicPartition, broker: i32, record: &ConsumedRecord) {
        match self {
            Self::Json { delimiter } => {
                output.extend(to_json(tp, broker, record).as_bytes());
                output.extend(delimiter);
            }
            Self::Text { pieces, null } => {
                for piece in pieces {
                    match piece {
                        Piece::Literal(bytes) => output.extend(bytes),
                        Piece::Field(letter) => output.extend(field(*letter, tp, record, null)),
                    }
                }
            }
        }
    }
}

fn parse_pieces(mut text: &str) -> Result<Vec<Piece>, Stop> {
    let mut pieces = Vec::new();
    while let Some((literal, rest)) = text.split_once('%') {
        pieces.push(Piece::Literal(unescape(literal).into()));
        let mut rest = rest.chars();
        pieces.push(match rest.next() {
            Some('%') => Piece::Literal(Bytes::from_static(b"%")),
            Some(letter) if FIELDS.contains(letter) => Piece::Field(letter),
            Some(letter) => return fail(format!("Unsupported formatter: %{letter}")),
            None => return fail("Empty formatter"),
        });
        text = rest.as_str();
    }
    pieces.push(Piece::Literal(unescape(text).into()));
    Ok(pieces)
}

fn field(letter: char, tp: &TopicPartition, record: &ConsumedRecord, null: &[u8]) -> Vec<u8> {
    let size = |bytes: &Option<Bytes>| bytes.as_ref().map_or(-1, |bytes| bytes.len() as i32);
    let header =
        |(name, value): &(String, Option<Bytes>)| [name.as_bytes(), b"=", value.as_deref().unwrap_or(b"NULL")].concat();
    let or_null = |bytes: &Option<Bytes>| bytes.as_deref().filter(|bytes| !bytes.is_empty()).unwrap_or(null).to_vec();
    match letter {
        's' => or_null(&record.value),
        'k' => or_null(&record.key),
        'S' => size(&record.value).to_string().into(),
        'K' => size(&record.key).to_string().into(),
        'R' => size(&record.value).to_be_bytes().into(),
        'T' => record.timestamp.to_string().into(),
        'h' => record.headers.iter().map(header).collect::<Vec<_>>().join(&b','),
        't' => tp.topic.clone().into(),
        'p' => tp.partition.to_string().into(),
        _ => record.offset.to_string().into(),
    }
}

fn to_json(tp: &TopicPartition, broker: i32, record: &ConsumedRecord) -> String {
    /// The low byte of a batch's attributes, and its bit for the timestamp type.
    const LOG_APPEND_TIME: (usize, u8) = (22, 0b1000);
    let text =
        |bytes: &Option<Bytes>| bytes.as_ref().map_or("null".to_owned(), |it| quote(&String::from_utf8_lossy(it)));
    let (index, bit) = LOG_APPEND_TIME;
    let time_type = if record.batch_header[index] & bit == 0 { "create" } else { "logappend" };
    let mut json = format!(r#"{{"topic":{},"partition":{},"offset":{}"#, quote(&tp.topic), tp.partition, record.offset);
    json += &format!(r#","tstype":"{time_type}","ts":{},"broker":{broker}"#, record.timestamp);
    if !record.headers.is_empty() {
        let items = record.headers.iter().flat_map(|(name, value)| [quote(name), text(value)]);
        json += &format!(r#","headers":[{}]"#, join(items, ","));
    }
    json + &format!(r#","key":{},"payload":{}}}"#, text(&record.key), text(&record.value))
}

/// Replaces `\n`, `\r`, `\t` and `\xNN`.
pub(super) fn unescape(text: &str) -> Vec<u8> {
    let hex = |digits: &[u8]| u8::from_str_radix(str::from_utf8(digits).ok()?, 16).ok();
    let mut rest = text.as_bytes();
    let mut bytes = Vec::new();
    loop {
        let (byte, length) = match *rest {
            [] => return bytes,
            [b'\\', b'n', ..] => (b'\n', 2),
            [b'\\', b'r', ..] => (b'\r', 2),
            [b'\\', b't', ..] => (b'\t', 2),
            [b'\\', b'x', high, low, ..] if let Some(byte) = hex(&[high, low]) => (byte, 4),
            [byte, ..] => (byte, 1),
        };
        bytes.push(byte);
        rest = &rest[length..];
    }
}
