//! Limits that keep a small request from causing a huge or unencodable response.

use std::collections::BTreeMap;

use shore_wire::codec::DecodeError;

/// How often a request may name one entry. The response repeats the entry's state each time.
const MAX_REPEATS: usize = 8;
/// Longer than every valid topic name.
const MAX_QUOTED_BYTES: usize = 300;

/// Fails if a request names one entry too often.
pub(crate) fn check_repeats<K: Ord>(keys: impl Iterator<Item = K>) -> Result<(), DecodeError> {
    let mut counts = BTreeMap::new();
    for key in keys {
        let count = counts.entry(key).or_insert(0);
        *count += 1;
        if *count > MAX_REPEATS {
            return Err(DecodeError::Invalid { what: "number of equal entries", value: *count as i64 });
        }
    }
    Ok(())
}

/// Shortens a topic name for an error message that a response can repeat for each partition.
pub(crate) fn quoted_topic(name: &str) -> &str {
    truncate(name, MAX_QUOTED_BYTES)
}

/// The longest prefix with at most this many bytes.
pub(crate) fn truncate(text: &str, max_bytes: usize) -> &str {
    &text[..text.floor_char_boundary(max_bytes)]
}
