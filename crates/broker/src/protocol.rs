//! Conversions between our types and those of the generated messages.

use std::collections::BTreeMap;

use shore_wire::error::ErrorCode;
use shore_wire::frame;
use shore_wire::messages::{ApiVersionsRequest, StrBytes};

use crate::limits::truncate;

pub(crate) use shore_wire::uuid::{from_wire, to_wire};

pub(crate) const MAX_API_VERSIONS_VERSION: i16 = 4;

/// An error code, and the message for responses that have one.
#[derive(Clone, Debug)]
pub struct ResponseError {
    pub code: ErrorCode,
    pub message: Option<StrBytes>,
}

impl ResponseError {
    pub fn new(code: ErrorCode, message: impl AsRef<str>) -> Self {
        Self { code, message: Some(text(message.as_ref())) }
    }

    /// An error with the standard message of its code.
    pub fn described(code: ErrorCode) -> Self {
        Self::new(code, code.message())
    }

    /// The message, or the standard one.
    pub fn text(&self) -> StrBytes {
        self.message.clone().unwrap_or_else(|| self.code.message().into())
    }
}

impl From<ErrorCode> for ResponseError {
    fn from(code: ErrorCode) -> Self {
        Self { code, message: None }
    }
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

/// Whether a client's software name and version are both valid: letters, digits, dots and dashes, with a letter or
/// digit at both ends.
pub(crate) fn has_valid_software_name(request: &ApiVersionsRequest) -> bool {
    [&request.client_software_name, &request.client_software_version].iter().all(|name| {
        let name = name.as_bytes();
        let ends = [name.first(), name.last()];
        ends.iter().all(|end| end.is_some_and(u8::is_ascii_alphanumeric))
            && name.iter().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.'))
    })
}
