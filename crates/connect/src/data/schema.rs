//! The schemas of Connect's data.

use std::rc::Rc;

use shore_app::external::database::Decimal;

use super::{Data, Name, Value};

/// The names of the logical types. Their values are stored as those of the underlying kind.
pub const DATE: &str = "org.apache.kafka.connect.data.Date";
pub const TIME: &str = "org.apache.kafka.connect.data.Time";
pub const TIMESTAMP: &str = "org.apache.kafka.connect.data.Timestamp";
pub const DECIMAL: &str = "org.apache.kafka.connect.data.Decimal";

#[derive(Clone, PartialEq)]
pub struct Schema {
    pub kind: Kind,
    pub is_optional: bool,
    pub name: Option<String>,
    pub version: Option<i64>,
    /// A map of strings, or null.
    pub parameters: Value,
    pub default: Value,
}

#[derive(Clone, PartialEq)]
pub enum Kind {
    Int8,
    Int16,
    Int32,
    Int64,
    Float32,
    Float64,
    Boolean,
    String,
    Bytes,
    Array(Rc<Schema>),
    /// The schema of the values. The keys are strings.
    Map(Rc<Schema>),
    Struct(Vec<(Name, Rc<Schema>)>),
}

impl Schema {
    pub fn new(kind: Kind) -> Self {
        Self { kind, is_optional: false, name: None, version: None, parameters: Value::Null, default: Value::Null }
    }

    /// The schema of a struct's field, or of any item of an array or a map.
    pub fn child(&self, name: &str) -> Option<&Rc<Self>> {
        match &self.kind {
            Kind::Array(items) | Kind::Map(items) => Some(items),
            Kind::Struct(fields) => fields.iter().find(|(known, _)| **known == *name).map(|(_, schema)| schema),
            _ => None,
        }
    }

    pub fn decimal_scale(&self) -> Option<u32> {
        let scale = self.parameters.get("scale").as_str()?.parse().ok()?;
        (self.name.as_deref() == Some(DECIMAL) && scale <= Decimal::MAX_DIGITS).then_some(scale)
    }

    /// Converts each part of an array, a map or a struct, with that part's schema. Returns other values unchanged.
    pub fn map_children<E>(
        &self,
        value: &Value,
        mut convert: impl FnMut(&Self, &Value) -> Result<Value, E>,
    ) -> Result<Value, E> {
        Ok(match (&self.kind, value) {
            (Kind::Array(schema), Value::Array(items)) => {
                Value::Array(items.iter().map(|item| convert(schema, item)).collect::<Result<_, E>>()?)
            }
            (Kind::Map(schema), Value::Map(entries)) => {
                let entries = entries.iter().map(|(name, item)| Ok((name.clone(), convert(schema, item)?)));
                Value::Map(entries.collect::<Result<_, E>>()?)
            }
            (Kind::Struct(fields), Value::Map(_)) => {
                let entries = fields.iter().map(|(name, schema)| Ok((name.clone(), convert(schema, value.get(name))?)));
                Value::Map(entries.collect::<Result<_, E>>()?)
            }
            _ => value.clone(),
        })
    }
}

impl Kind {
    pub const SCALARS: [Self; 9] = [
        Self::Int8,
        Self::Int16,
        Self::Int32,
        Self::Int64,
        Self::Float32,
        Self::Float64,
        Self::Boolean,
        Self::String,
        Self::Bytes,
    ];

    /// A required value of this kind.
    pub fn of(self, value: impl Into<Value>) -> Data {
        Data { schema: Some(Rc::new(Schema::new(self))), value: value.into() }
    }

    pub fn name(&self) -> &'static str {
        match self {
            Self::Int8 => "int8",
            Self::Int16 => "int16",
            Self::Int32 => "int32",
            Self::Int64 => "int64",
            Self::Float32 => "float32",
            Self::Float64 => "float64",
            Self::Boolean => "boolean",
            Self::String => "string",
            Self::Bytes => "bytes",
            Self::Array(_) => "array",
            Self::Map(_) => "map",
            Self::Struct(_) => "struct",
        }
    }

    /// Narrows a number as a Java cast does. `None` unless this is an integer type.
    pub fn wrap(&self, number: i64) -> Option<i64> {
        match self {
            Self::Int8 => Some(i64::from(number as i8)),
            Self::Int16 => Some(i64::from(number as i16)),
            Self::Int32 => Some(i64::from(number as i32)),
            Self::Int64 => Some(number),
            _ => None,
        }
    }
}
