//! A decoded key or value.

use base64::prelude::{BASE64_STANDARD, Engine};
use serde::{Serialize, Serializer};
use serde_json::Value;
use shore_base::SmallSort;

/// Like a JSON value, but fields keep the order of their schema.
#[derive(Clone, Debug, PartialEq)]
pub enum Data {
    /// A scalar, or a whole document of a JSON Schema.
    Json(Value),
    /// An array or a repeated field.
    List(Vec<Data>),
    /// A record, a message or a map.
    Fields(Vec<(String, Data)>),
}

/// The next bytes of a payload, which usually are one field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Span {
    /// The name of the field.
    pub name: String,
    /// In bytes.
    pub length: usize,
    /// How to read the bytes, such as `length 3, then tea`.
    pub note: String,
}

impl Span {
    /// Copies the texts.
    pub fn new(name: &str, length: usize, note: &str) -> Self {
        Self { name: name.to_owned(), length, note: note.to_owned() }
    }
}

impl Data {
    /// An integer becomes a string if JavaScript would round it.
    pub(crate) fn integer(number: i128) -> Self {
        if number.abs() < 1 << 53 { Self::Json((number as i64).into()) } else { Self::Json(number.to_string().into()) }
    }

    /// Takes text, so that the `f32` 0.1 stays 0.1. JSON has no NaN and no infinity, so they become strings.
    pub(crate) fn float(text: String) -> Self {
        let number = text.parse().ok().and_then(serde_json::Number::from_f64);
        Self::Json(number.map_or_else(|| text.replace("inf", "Infinity").into(), Value::Number))
    }

    pub(crate) fn bytes(bytes: &[u8]) -> Self {
        Self::Json(BASE64_STANDARD.encode(bytes).into())
    }

    /// Sorts the entries, because the libraries return hash maps.
    pub(crate) fn map(mut entries: Vec<(String, Self)>) -> Self {
        entries.small_sort_by(|one, other| one.0.cmp(&other.0));
        Self::Fields(entries)
    }

    pub(crate) fn from_value(value: Value) -> Self {
        match value {
            Value::Array(items) => Self::List(items.into_iter().map(Self::from_value).collect()),
            Value::Object(members) => {
                Self::Fields(members.into_iter().map(|(name, value)| (name, Self::from_value(value))).collect())
            }
            scalar => Self::Json(scalar),
        }
    }

    /// Loses the order of the fields.
    pub fn to_value(&self) -> Value {
        serde_json::to_value(self).expect("all keys are strings")
    }

    /// The compact JSON text.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("all keys are strings")
    }
}

impl Serialize for Data {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Json(value) => value.serialize(serializer),
            Self::List(items) => serializer.collect_seq(items),
            Self::Fields(fields) => serializer.collect_map(fields.iter().map(|(name, value)| (name, value))),
        }
    }
}
