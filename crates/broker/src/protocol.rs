//! Conversions between our types and those of the generated messages.

use std::collections::BTreeMap;

use shore_base::Uuid;
use shore_wire::frame;
use shore_wire::messages::{self, StrBytes};

use crate::limits::truncate;

pub(crate) fn to_wire(id: Uuid) -> messages::Uuid {
    messages::Uuid::from_bytes(id.0)
}

pub(crate) fn from_wire(id: messages::Uuid) -> Uuid {
    Uuid(id.to_bytes())
}

/// Merges items with the same key. Each key keeps the position of its first item.
pub(crate) fn merge_by_key<T, K: Ord>(items: Vec<T>, key: impl Fn(&T) -> K, merge: impl Fn(&mut T, T)) -> Vec<T> {
    let mut merged: Vec<T> = Vec::with_capacity(items.len());
    let mut indexes = BTreeMap::new();
    for item in items {
        let index = *indexes.entry(key(&item)).or_insert(merged.len());
        match merged.get_mut(index) {
            Some(first) => merge(first, item),
            None => merged.push(item),
        }
    }
    merged
}

/// Converts a string to the string type of the generated messages. Truncates it to the protocol's limit, which an error
/// message can exceed if it quotes the request.
pub(crate) fn text(string: &str) -> StrBytes {
    StrBytes::from(truncate(string, frame::MAX_STRING_BYTES))
}
