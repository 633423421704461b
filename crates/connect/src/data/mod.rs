//! Connect's data model: values, their schemas, and records.

mod schema;
pub mod time;

use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use shore_app::external::database::Decimal;
use shore_base::java::{sort_like_hash_map, string_hash};
use shore_client::TopicPartition;

pub use shore_app::json::Value;

pub use self::schema::{DATE, DECIMAL, Kind, Schema, TIME, TIMESTAMP};
use crate::error::{Error, Result};

/// A record between a converter and a connector.
#[derive(Clone, Default)]
pub struct Record {
    pub topic: String,
    pub partition: Option<i32>,
    /// Where a sink task has read the record. A transform may have changed `topic` since.
    pub origin: Option<(TopicPartition, i64)>,
    pub timestamp: Option<i64>,
    pub key: Data,
    pub value: Data,
    pub headers: Vec<(String, Option<Bytes>)>,
}

/// A value with its schema, if it has one.
#[derive(Clone, Default)]
pub struct Data {
    pub schema: Option<Rc<Schema>>,
    pub value: Value,
}

pub type Name = Arc<str>;
pub type Fields = Vec<(Name, Data)>;

/// Builds a [`Value::Map`].
macro_rules! object {
    ($($name:literal: $value:expr),* $(,)?) => {
        $crate::data::Value::Map(vec![$(($name.into(), $value.into())),*])
    };
}
pub(crate) use object;

impl Record {
    /// Adds a header as Kafka's `SimpleHeaderConverter` writes it.
    pub fn add_header(&mut self, name: &str, data: &Data) {
        let bytes = match &data.value {
            Value::Null => None,
            Value::Array(_) | Value::Map(_) => Some(data.value.to_json().into()),
            _ => Some(data.to_text().into()),
        };
        self.headers.push((name.to_owned(), bytes));
    }
}

impl Data {
    pub fn schemaless(value: impl Into<Value>) -> Self {
        Self { schema: None, value: value.into() }
    }

    /// A struct without a name. All fields must have schemas.
    pub fn structure(fields: Fields) -> Self {
        Kind::Struct(Vec::new()).of(Value::Null).with_fields(fields)
    }

    pub fn is_null(&self) -> bool {
        self.value == Value::Null
    }

    pub fn is_struct(&self) -> bool {
        matches!(self.kind(), Some(Kind::Struct(_)))
    }

    pub fn kind(&self) -> Option<&Kind> {
        Some(&self.schema.as_ref()?.kind)
    }

    /// The name of the schema, or an empty string.
    pub fn name(&self) -> &str {
        self.schema.as_ref().and_then(|schema| schema.name.as_deref()).unwrap_or_default()
    }

    /// Changes the schema, if there is one.
    pub fn with_schema(mut self, change: impl FnOnce(&mut Schema)) -> Self {
        if let Some(schema) = &mut self.schema {
            change(Rc::make_mut(schema));
        }
        self
    }

    pub fn optional(self) -> Self {
        self.optional_if(true)
    }

    pub fn optional_if(self, is_optional: bool) -> Self {
        self.with_schema(|schema| schema.is_optional = is_optional)
    }

    pub fn is_optional(&self) -> bool {
        self.schema.as_ref().is_none_or(|schema| schema.is_optional)
    }

    pub fn named(self, name: &str, version: Option<i64>) -> Self {
        self.with_schema(|schema| {
            schema.name = Some(name.to_owned());
            schema.version = version;
        })
    }

    /// The fields of a struct or of a map without a schema. Those of a null struct are null.
    pub fn fields(&self) -> Fields {
        match self.kind() {
            Some(Kind::Struct(fields)) => {
                let field = |(index, (name, schema)): (usize, &(Name, Rc<Schema>))| {
                    // The values are usually in the order of the schema. Searching for each would take quadratic time.
                    let value = match self.value.entries().get(index) {
                        Some((known, value)) if known == name => value,
                        _ => self.value.get(name),
                    };
                    (name.clone(), Self { schema: Some(schema.clone()), value: value.clone() })
                };
                fields.iter().enumerate().map(field).collect()
            }
            Some(_) => Vec::new(),
            None => self
                .value
                .entries()
                .iter()
                .map(|(name, value)| (name.clone(), Self::schemaless(value.clone())))
                .collect(),
        }
    }

    pub fn field(&self, name: &str) -> Option<Self> {
        let schema = match self.kind() {
            Some(Kind::Struct(fields)) => Some(fields.iter().find(|(known, _)| **known == *name)?.1.clone()),
            Some(_) => return None,
            None => None,
        };
        Some(Self { schema, value: self.value.get(name).clone() })
    }

    /// Like [`Self::fields`], but fails for other values.
    pub fn require_fields(&self, purpose: &str) -> Result<Fields> {
        let wanted = match (&self.value, self.kind()) {
            (Value::Map(_), None | Some(Kind::Struct(_))) => return Ok(self.fields()),
            (_, Some(_)) => "Struct objects supported",
            (_, None) => "Map objects supported in absence of schema",
        };
        Err(Error::data(format!("Only {wanted} for [{purpose}], found: {}", self.java_class())))
    }

    /// A struct or a map like this one, with other fields.
    pub fn with_fields(&self, fields: Fields) -> Self {
        let schemas = fields.iter().filter_map(|(name, field)| Some((name.clone(), field.schema.clone()?)));
        let kind = Kind::Struct(schemas.collect());
        let mut values: Vec<_> = fields.into_iter().map(|(name, field)| (name, field.value)).collect();
        if self.schema.is_none() {
            sort_like_hash_map(&mut values, |(name, _)| string_hash(name));
        }
        Self { schema: self.schema.clone(), value: Value::Map(values) }.with_schema(|schema| {
            schema.kind = kind;
            schema.default = Value::Null;
        })
    }

    pub fn decimal(number: Option<Decimal>, scale: u32) -> Self {
        let encode = |unscaled: i128| {
            let sign_bits = unscaled.leading_zeros().max(unscaled.leading_ones()) as usize;
            Value::Bytes(Bytes::copy_from_slice(&unscaled.to_be_bytes()[(sign_bits - 1) / 8..]))
        };
        let bytes = number.and_then(|number| Some(encode(number.rescale(scale)?.unscaled)));
        let data = Kind::Bytes.of(bytes).named(DECIMAL, Some(1));
        data.with_schema(|schema| schema.parameters = object! { "scale": scale.to_string() })
    }

    pub fn to_decimal(&self) -> Option<Decimal> {
        let Value::Bytes(bytes) = &self.value else { return None };
        let scale = self.schema.as_ref()?.decimal_scale().filter(|_| bytes.len() <= 16)?;
        let sign = if *bytes.first()? >= 0x80 { -1 } else { 0 };
        Some(Decimal { unscaled: bytes.iter().fold(sign, |number, byte| number << 8 | i128::from(*byte)), scale })
    }

    /// The Unix milliseconds of one of Connect's types for dates and times.
    pub fn to_millis(&self) -> Option<i64> {
        match self.name() {
            DATE => self.value.as_int()?.checked_mul(time::DAY_MILLIS),
            TIME | TIMESTAMP => self.value.as_int(),
            _ => None,
        }
    }

    /// Java's `toString`.
    pub fn to_text(&self) -> String {
        let list = |items: Vec<String>| items.join(", ");
        let item = |value: &Value| {
            let schema = self.schema.as_ref().and_then(|schema| schema.child("")).cloned();
            Self { schema, value: value.clone() }.to_text()
        };
        match &self.value {
            _ if let Some(number) = self.to_decimal() => number.to_string(),
            _ if let Some(millis) = self.to_millis() => time::to_java_text(millis),
            Value::String(text) => text.to_string(),
            Value::Bytes(bytes) => String::from_utf8_lossy(bytes).into_owned(),
            Value::Array(items) => format!("[{}]", list(items.iter().map(item).collect())),
            Value::Map(_) if self.is_struct() => {
                let fields = self.fields().into_iter().filter(|(_, field)| !field.is_null());
                let texts: Vec<String> = fields.map(|(name, field)| format!("{name}={}", field.to_text())).collect();
                format!("Struct{{{}}}", texts.join(","))
            }
            Value::Map(entries) => {
                format!("{{{}}}", list(entries.iter().map(|(name, value)| format!("{name}={}", item(value))).collect()))
            }
            scalar => scalar.to_json(),
        }
    }

    pub fn java_class(&self) -> &'static str {
        match &self.value {
            Value::Null => "null",
            Value::Boolean(_) => "java.lang.Boolean",
            Value::Int(_) if self.kind() == Some(&Kind::Int32) => "java.lang.Integer",
            Value::Int(_) => "java.lang.Long",
            Value::Float(_) => "java.lang.Double",
            Value::String(_) => "java.lang.String",
            Value::Bytes(_) => "[B",
            Value::Array(_) => "java.util.ArrayList",
            Value::Map(_) if self.is_struct() => "org.apache.kafka.connect.data.Struct",
            Value::Map(_) => "java.util.HashMap",
        }
    }
}

/// Lists [`Fields`].
macro_rules! fields {
    ($($name:literal: $data:expr),* $(,)?) => {
        vec![$(($crate::data::Name::from($name), $data)),*]
    };
}
pub(crate) use fields;
