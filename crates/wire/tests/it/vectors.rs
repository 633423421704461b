//! Compares requests and responses with the encoding of Apache Kafka (tests/wire/messages, written by Messages.java).
//!
//! Messages.java fills every field with a value that is derived from the field's name. So a test can check a decoded
//! message without knowing its schema: each value must match the name of the field that holds it.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::path::Path;

use bytes::Bytes;
use kafka_wire_core::{ApiVersion, DecodeLimits};
use shore_wire::api::{ApiKey, Versions};
use shore_wire::frame::{decode_request, encode_response};
use shore_wire::messages::{KafkaMessage, KafkaRequest, KafkaResponse};

use crate::apis::{Visitor, visit};
use crate::recorded::parse_hex;

#[test]
fn requests_and_responses_match_apache_kafkas_encoding() {
    let mut comparison = Comparison::default();
    visit(&mut comparison);
    let Comparison { checked, fields, removed } = comparison;
    assert!(checked >= 600, "only {checked} messages");
    assert!(fields >= 2_000, "only {fields} fields");
    assert!(removed >= 100, "only {removed} messages in versions that Apache Kafka 4 removed");
}

#[derive(Default)]
struct Comparison {
    /// The number of messages in versions that Apache Kafka 4 kept.
    checked: usize,
    /// The number of fields whose value was checked.
    fields: usize,
    /// The number of messages in versions that Apache Kafka 4 removed.
    removed: usize,
}

impl Visitor for Comparison {
    fn api<Q: KafkaRequest + PartialEq + Debug, S: KafkaResponse + PartialEq + Debug>(
        &mut self,
        api: ApiKey,
        versions: Versions,
    ) {
        let vectors = vectors(&format!("messages/{:02}-{api}.hex", api.key()));
        // The generated messages have some versions that Apache Kafka 4.3.1 does not have yet.
        let newest = vectors.keys().map(|(version, ..)| *version).max().expect("a vector");
        for version in versions.min..=versions.max.min(newest) {
            for direction in ["request", "response"] {
                let has = |content| vectors.contains_key(&(version, direction.to_owned(), content));
                assert!(
                    has(Content::Default),
                    "{api} v{version} has no {direction}: run `node tests/wire/messages.mjs`"
                );
            }
        }
        for ((version, direction, content), bytes) in vectors.clone() {
            let label = format!("{api} v{version} {direction} {content:?}");
            if version < versions.min && !NOT_CONVERTED.contains(&api) {
                match &*direction {
                    "request" => {
                        self.fields += check_removed_version_request::<Q>(&label, version, content, bytes.clone())
                    }
                    _ => {
                        // Messages without nullable fields have no `Nulls` vector.
                        let kept = [content, Content::Filled]
                            .into_iter()
                            .find_map(|content| vectors.get(&(versions.min, direction.clone(), content)).cloned());
                        check_removed_version_response::<S>(&label, version, versions.min, kept.expect(&label), &bytes);
                    }
                }
                self.removed += 1;
            }
            if versions.contains(version) {
                self.fields += match &*direction {
                    "request" => check::<Q>(&label, version, content, bytes),
                    _ => check::<S>(&label, version, content, bytes),
                };
                self.checked += 1;
            }
        }
    }
}

/// The content of a test message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Content {
    /// All fields have their default value.
    Default,
    /// All fields have a value derived from their name.
    Filled,
    /// Like `Filled`, but nullable fields are null.
    Nulls,
}

/// Decodes and encodes a message. Returns the number of fields whose value was checked.
fn check<M: KafkaMessage + PartialEq + Debug>(label: &str, version: i16, content: Content, bytes: Bytes) -> usize {
    let version = ApiVersion::new(version);
    let message = M::decode_from_bytes(bytes.clone(), version, DecodeLimits::default()).expect(label);
    assert_eq!(message.encode_to_bytes(version).expect(label), bytes, "{label}");
    if content == Content::Default { 0 } else { check_named_values(&format!("{message:?}"), label) }
}

/// Fields that are named differently in Messages.java, as pairs of our name and the Java name.
const RENAMED: [(&str, &str); 12] = [
    ("generationidormemberepoch", "generationid"),
    ("commitoffset", "offset"),
    ("lastupdatetimestamp", "transactionlastupdatetimestampms"),
    ("level", "featurelevel"),
    ("max", "maxsupportedversion"),
    ("min", "minsupportedversion"),
    ("partition", "partitionid"),
    ("partitions", "partitionids"),
    ("starttimestamp", "transactionstarttimestampms"),
    ("status", "transactionstatus"),
    ("timeoutms", "transactiontimeoutms"),
    ("topic", "topicname"),
];

/// APIs with removed versions that this crate does not convert. The broker handles ListOffsets 0 itself.
/// WriteTxnMarkers 0 is not supported, because only brokers sent it.
const NOT_CONVERTED: [ApiKey; 2] = [ApiKey::ListOffsets, ApiKey::WriteTxnMarkers];

/// Decodes a request in a version that Apache Kafka 4 removed. Returns the number of fields whose value was checked.
fn check_removed_version_request<M: KafkaRequest + Debug>(
    label: &str,
    version: i16,
    content: Content,
    bytes: Bytes,
) -> usize {
    for end in 0..bytes.len() {
        assert!(decode_request::<M>(bytes.slice(..end), version).is_err(), "{label} of {end} bytes");
    }
    let message: M = decode_request(bytes, version).expect(label);
    if content == Content::Default { 0 } else { check_named_values(&format!("{message:?}"), label) }
}

/// Decodes the response `kept` in version `min` and encodes it in `version`, which Apache Kafka 4 removed. The values
/// are derived from the field names in both versions, so the result must equal `bytes`.
fn check_removed_version_response<M: KafkaResponse>(label: &str, version: i16, min: i16, kept: Bytes, bytes: &[u8]) {
    let message = M::decode_from_bytes(kept, ApiVersion::new(min), DecodeLimits::default()).expect(label);
    let frame = encode_response(7, version, &message).expect(label).body();
    let (head, body) = frame.split_at(4);
    let mut expected = bytes.to_vec();
    if label == "DescribeConfigs v0 response Filled" || label == "DescribeConfigs v0 response Nulls" {
        // Apache Kafka 3.9 always returns is_default = false, see removed_api_versions.rs.
        let at = expected.len() - 2;
        assert_eq!(std::mem::take(&mut expected[at]), 1, "{label}");
    }
    assert_eq!((head, body), (&[0, 0, 0, 7][..], &expected[..]), "{label}");
}

/// Checks that the values in the debug output of a message are derived from the field names, or defaults. Returns the
/// number of checked values.
pub fn check_named_values(text: &str, label: &str) -> usize {
    let mut count = 0;
    let parts: Vec<&str> = text.split(": ").collect();
    for pair in parts.windows(2) {
        let [before, after] = pair else { unreachable!("a window of two") };
        let name = before.rsplit([' ', '(']).next().unwrap_or_default().replace('_', "");
        let value = after.trim_start_matches("Some(").trim_start_matches('[');
        let other_name = RENAMED.iter().find(|(our_name, _)| *our_name == name).map(|(_, java_name)| *java_name);
        match is_derived_from(value, &name) {
            Some(true) => count += 1,
            Some(false) => {
                let is_renamed = other_name.is_some_and(|name| is_derived_from(value, name) == Some(true));
                assert!(is_renamed, "{label}: {name} holds {value:.40}");
            }
            None => {}
        }
    }
    count
}

/// Whether a value is derived from a field name or a default. `None` for nulls, booleans and structures.
fn is_derived_from(value: &str, name: &str) -> Option<bool> {
    let number = fnv1a(name);
    if let Some(text) = value.trim_start_matches("StrBytes(b").strip_prefix('"') {
        let text = text.split('"').next()?;
        Some(text.is_empty() || text == name)
    } else if let Some(bytes) = value.strip_prefix("Uuid([") {
        let bytes: Option<Vec<u8>> = bytes.split(']').next()?.split(", ").map(|byte| byte.parse().ok()).collect();
        let bytes = bytes?;
        Some(bytes == [0; 16] || bytes == [number.to_be_bytes(), number.to_be_bytes()].concat())
    } else if value.starts_with(|first: char| first.is_ascii_digit()) {
        let digits = value.split([',', ' ', ')', ']']).next()?;
        let widths = [0x7f, 0x7fff, 0xffff, 0x7fff_ffff, 0xffff_ffff, i64::MAX];
        let is_fraction = digits == ((number & 0xffff) as f64 / 4.0).to_string();
        let is_default = ["0", "1", "3", "16", "2147483647", "9223372036854775807"].contains(&digits);
        Some(is_default || is_fraction || widths.iter().any(|width| digits == (number & width).to_string()))
    } else {
        None
    }
}

/// The value of a numeric field is this hash of its name, truncated to the width of the field.
fn fnv1a(name: &str) -> i64 {
    let hash = name
        .bytes()
        .fold(0xcbf2_9ce4_8422_2325, |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3));
    (hash & i64::MAX as u64 | 1) as i64
}

pub fn vectors(file: &str) -> BTreeMap<(i16, String, Content), Bytes> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/wire").join(file);
    let text = std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{file}: {error}"));
    text.lines().map(|line| parse(line).unwrap_or_else(|| panic!("{file}: {line}"))).collect()
}

/// Parses a line such as `v07 request filled 0000..`.
fn parse(line: &str) -> Option<((i16, String, Content), Bytes)> {
    let mut words = line.split(' ');
    let version = words.next()?.strip_prefix('v')?.parse().ok()?;
    let direction = words.next()?.to_owned();
    let content = match words.next()? {
        "default" => Content::Default,
        "filled" => Content::Filled,
        "nulls" => Content::Nulls,
        _ => return None,
    };
    let bytes = parse_hex(words.next().unwrap_or_default())?;
    Some(((version, direction, content), bytes))
}
