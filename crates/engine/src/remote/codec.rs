//! Encodes the messages between a program and its cluster with postcard. Both sides come from the same build, so the
//! format has no versions.
//!
//! A program can send any bytes. A forged length prefix allocates nothing: postcard checks it against the remaining
//! input first.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{MAX_REPORTS, Reports, Tick};

/// Data that a program's world and its cluster exchange as bytes.
pub trait Message: Serialize + DeserializeOwned {
    /// Returns the bytes that [`Self::decode`] reads.
    fn encode(&self) -> Vec<u8> {
        postcard::to_vec(self).expect("plain data can always be encoded")
    }

    /// Returns `None` if the bytes are malformed, exceed a limit, or continue after the message.
    fn decode(bytes: &[u8]) -> Option<Self> {
        decode_exactly(bytes)
    }
}

impl Message for Tick {}

impl Message for Reports {
    fn decode(bytes: &[u8]) -> Option<Self> {
        // A report of two bytes takes about a hundred in memory, so check the count before decoding any.
        let (count, _) = postcard::take_from_bytes::<usize>(bytes).ok()?;
        if count > MAX_REPORTS { None } else { decode_exactly(bytes) }
    }
}

fn decode_exactly<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    let (message, rest) = postcard::take_from_bytes(bytes).ok()?;
    rest.is_empty().then_some(message)
}

/// Strings that the page may display. The sender truncates a long one, and the receiver rejects it.
pub(super) mod short_string {
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    /// Every topic name fits.
    pub const MAX_BYTES: usize = 255;

    pub fn serialize<S: Serializer>(text: &str, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&text[..text.floor_char_boundary(MAX_BYTES)])
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
        let text = <&str>::deserialize(deserializer)?;
        if text.len() > MAX_BYTES { Err(D::Error::custom("the string is too long")) } else { Ok(text.to_owned()) }
    }
}

/// A Kafka request or response, which is copied as a whole instead of byte by byte.
pub(super) mod frame {
    use bytes::Bytes;
    use serde::{Deserialize, Deserializer, Serializer};

    pub fn serialize<S: Serializer>(frame: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(frame)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Bytes, D::Error> {
        <&[u8]>::deserialize(deserializer).map(Bytes::copy_from_slice)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::{Arrival, Offset, Partition, RecordNumber, Report, Status};

    fn acknowledged(numbers: Vec<RecordNumber>) -> Report {
        Report::Acknowledged { topic: "orders".into(), partition: 1, base_offset: -1, numbers }
    }

    fn reports() -> Reports {
        let partitions = vec![Partition { topic: "orders".into(), partition: 2 }];
        vec![
            (1, Report::Opened { client_id: "café".into(), status: Status::Producer { unfinished: 3 } }),
            (1, Report::Send { conn: u64::MAX, frame: vec![0, 255].into() }),
            (1, acknowledged(vec![RecordNumber(7)])),
            (2, Report::Consumed { topic: "orders".into(), partition: 2, offsets: vec![Offset(9)] }),
            (2, Report::Revoked { partitions }),
            (2, Report::Closed),
        ]
    }

    #[test]
    fn messages_survive_a_round_trip() {
        assert_eq!(Reports::decode(&reports().encode()), Some(reports()));
        let arrivals = vec![(1, Arrival::Response { conn: 2, frame: vec![3].into() })];
        let tick = Tick {
            now_micros: 4,
            wall_millis: -5,
            brokers: vec![("localhost".into(), 9092)],
            secured_listener: None,
            arrivals,
        };
        assert_eq!(Tick::decode(&tick.encode()), Some(tick));
    }

    #[test]
    fn truncated_messages_and_trailing_bytes_are_rejected() {
        let mut bytes = reports().encode();
        for len in 0..bytes.len() {
            assert_eq!(Reports::decode(&bytes[..len]), None, "{len} bytes");
        }
        bytes.push(0);
        assert_eq!(Reports::decode(&bytes), None);
    }

    /// Allocating any of these lengths would abort the test.
    #[test]
    fn forged_length_prefixes_are_rejected() {
        let ending_with_a_list = [
            Report::Send { conn: 1, frame: Vec::new().into() },
            Report::Revoked { partitions: Vec::new() },
            acknowledged(Vec::new()),
        ];
        for len in [usize::MAX, usize::MAX / 64] {
            let prefix = postcard::to_vec(&len).unwrap();
            assert_eq!(Reports::decode(&prefix), None);
            for report in &ending_with_a_list {
                let mut bytes = vec![(1, report.clone())].encode();
                assert_eq!(bytes.pop(), Some(0), "the message ends with the length of an empty list");
                bytes.extend(&prefix);
                assert_eq!(Reports::decode(&bytes), None, "{report:?}");
            }
        }
    }

    #[test]
    fn too_many_reports_are_rejected() {
        assert!(Reports::decode(&vec![(1, Report::Closed); MAX_REPORTS].encode()).is_some());
        assert_eq!(Reports::decode(&vec![(1, Report::Closed); MAX_REPORTS + 1].encode()), None);
    }

    #[test]
    fn long_strings_are_truncated_by_the_sender_and_rejected_by_the_receiver() {
        let opened = |client_id: String| vec![(1, Report::Opened { client_id, status: Status::Admin })];
        assert_eq!(Reports::decode(&opened("é".repeat(200)).encode()), Some(opened("é".repeat(127))));

        // One report of client 1: `Opened`, the client id, and `Admin`.
        let forge = |len| postcard::to_vec(&(1_u8, 1_u8, 0_u8, "x".repeat(len), 0_u8)).unwrap();
        assert!(Reports::decode(&forge(short_string::MAX_BYTES)).is_some());
        assert_eq!(Reports::decode(&forge(short_string::MAX_BYTES + 1)), None);
    }

    #[test]
    fn a_list_of_numbers_is_as_large_in_a_message_as_in_memory() {
        let bytes = vec![(1, acknowledged(vec![RecordNumber(0); 1_000]))].encode();
        assert!(bytes.len() > 1_000 * size_of::<RecordNumber>());
    }
}
