//! JSON values that keep the order of their fields, and configs in JSON. Kafka Connect and the shell share them.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A JSON document, or the value of a record in Kafka Connect.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Value {
    #[default]
    Null,
    Boolean(bool),
    Int(i64),
    Float(f64),
    String(Arc<str>),
    /// Base64 in JSON.
    Bytes(Bytes),
    Array(Vec<Self>),
    /// A map or a struct.
    Map(Vec<(Arc<str>, Self)>),
}

/// The configs of a worker, a connector or a task.
pub type Config = BTreeMap<String, String>;

impl Value {
    pub fn parse(json: &[u8]) -> serde_json::Result<Self> {
        serde_json::from_slice(json)
    }

    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("all keys are strings")
    }

    /// JSON, except that a string has no quotes.
    pub fn to_text(&self) -> String {
        self.as_str().map_or_else(|| self.to_json(), str::to_owned)
    }

    /// The value of a field, or null.
    pub fn get(&self, name: &str) -> &Self {
        self.entries().iter().rfind(|(known, _)| **known == *name).map_or(&Self::Null, |(_, value)| value)
    }

    /// Adds a field to a map, unless the value is null.
    pub fn with(mut self, name: &str, value: impl Into<Self>) -> Self {
        match (&mut self, value.into()) {
            (_, Self::Null) => {}
            (Self::Map(entries), value) => entries.push((name.into(), value)),
            _ => {}
        }
        self
    }

    pub fn entries(&self) -> &[(Arc<str>, Self)] {
        if let Self::Map(entries) = self { entries } else { &[] }
    }

    pub fn items(&self) -> &[Self] {
        if let Self::Array(items) = self { items } else { &[] }
    }

    pub fn as_str(&self) -> Option<&str> {
        if let Self::String(text) = self { Some(text) } else { None }
    }

    pub fn as_int(&self) -> Option<i64> {
        if let Self::Int(number) = self { Some(*number) } else { None }
    }

    pub fn is_true(&self) -> bool {
        *self == Self::Boolean(true)
    }

    pub fn non_null(&self) -> Option<&Self> {
        Some(self).filter(|value| **value != Self::Null)
    }
}

shore_base::message_error! {
    /// Why the config of a worker, a connector or a transform of Kafka Connect is invalid.
    pub struct ConfigError;
}

/// Reads a JSON object of configs, or the whole request that creates a connector.
pub fn parse_json_config(text: &str) -> Result<Config, ConfigError> {
    let json = Value::parse(text.as_bytes()).map_err(|error| format!("This is not valid JSON: {error}."))?;
    let name = json.get("name").as_str().map(|name| ("name".to_owned(), name.to_owned()));
    merge_json(Config::from_iter(name), json.get("config").non_null().unwrap_or(&json))
}

/// Adds the entries of a JSON object to `config`. A null removes its config.
pub fn merge_json(mut config: Config, json: &Value) -> Result<Config, ConfigError> {
    let Value::Map(entries) = json else { return Err("The config must be a JSON object".into()) };
    for (key, value) in entries {
        match value {
            Value::Null => config.remove(&**key),
            Value::Array(_) | Value::Map(_) => {
                return Err(format!("The value of \"{key}\" must be a string. A config is a flat JSON object.").into());
            }
            scalar => config.insert(key.to_string(), scalar.to_text()),
        };
    }
    Ok(config)
}

macro_rules! conversions {
    ($($source:ty => $variant:ident,)*) => {$(
        impl From<$source> for Value {
            fn from(value: $source) -> Self {
                Self::$variant(value.into())
            }
        }
    )*};
}

conversions! {
    bool => Boolean,
    i32 => Int,
    u32 => Int,
    i64 => Int,
    f64 => Float,
    &str => String,
    String => String,
}

impl From<&String> for Value {
    fn from(text: &String) -> Self {
        text.as_str().into()
    }
}

impl From<&Config> for Value {
    fn from(config: &Config) -> Self {
        Self::Map(config.iter().map(|(key, value)| (key.as_str().into(), value.into())).collect())
    }
}

impl<T: Into<Self>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Into::into)
    }
}

impl<T: Into<Self>> FromIterator<T> for Value {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        Self::Array(items.into_iter().map(Into::into).collect())
    }
}

impl Serialize for Value {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Null => serializer.serialize_unit(),
            Self::Boolean(value) => value.serialize(serializer),
            Self::Int(number) => number.serialize(serializer),
            Self::Float(number) if number.is_finite() => number.serialize(serializer),
            Self::Float(number) => number.to_string().replace("inf", "Infinity").serialize(serializer),
            Self::String(text) => text.serialize(serializer),
            Self::Bytes(bytes) => BASE64_STANDARD.encode(bytes).serialize(serializer),
            Self::Array(items) => serializer.collect_seq(items),
            Self::Map(entries) => serializer.collect_map(entries.iter().map(|(name, value)| (name, value))),
        }
    }
}

impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(ValueVisitor)
    }
}

struct ValueVisitor;

/// Fields are found by a linear search.
const MAX_FIELDS: usize = 1_000;

impl<'de> Visitor<'de> for ValueVisitor {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, number: i64) -> Result<Value, E> {
        Ok(number.into())
    }

    fn visit_u64<E>(self, number: u64) -> Result<Value, E> {
        Ok(number.try_into().map_or(Value::Float(number as f64), Value::Int))
    }

    fn visit_f64<E>(self, number: f64) -> Result<Value, E> {
        Ok(number.into())
    }

    fn visit_str<E>(self, text: &str) -> Result<Value, E> {
        Ok(text.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        std::iter::from_fn(|| access.next_element::<Value>().transpose()).collect()
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let entries: Vec<_> = std::iter::from_fn(|| access.next_entry().transpose()).collect::<Result<_, _>>()?;
        if entries.len() > MAX_FIELDS {
            return Err(serde::de::Error::custom(format!("an object can have at most {MAX_FIELDS} fields here")));
        }
        Ok(Value::Map(entries))
    }
}
