//! Declared types, and the conversions that they cause.

use std::fmt;
use std::sync::Arc;

use crate::{Exception, Result, Value};

#[derive(Clone, Debug)]
pub enum Type {
    Primitive(Scalar),
    /// A box such as `Long`, or `String`.
    Nullable(Scalar),
    List(Box<Type>),
    Record(Arc<RecordType>),
    /// `var`, or a lambda parameter without a type.
    Inferred,
    /// A type that is not checked.
    Other,
}

/// The numeric types are in the order of widening.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scalar {
    Char,
    Int,
    Long,
    Double,
    Boolean,
    String,
}

/// A `record` of the source, or a class of the host that behaves like one.
#[derive(Debug)]
pub struct RecordType {
    pub name: String,
    pub components: Vec<(String, Type)>,
    /// Replaces the `toString` of records.
    pub print: Option<Print>,
}

type Print = fn(&[Value], &mut fmt::Formatter<'_>) -> fmt::Result;

impl Type {
    pub fn scalar(&self) -> Option<Scalar> {
        match self {
            Self::Primitive(scalar) | Self::Nullable(scalar) => Some(*scalar),
            _ => None,
        }
    }

    /// Converts a value that is assigned to a variable of this type.
    pub fn assign(&self, value: Value) -> Result<Value> {
        match (self, &value) {
            (Self::Primitive(scalar), Value::Null(_)) => Err(value.mismatch(scalar.class())),
            (_, Value::Null(known)) => Ok(Value::Null(self.scalar().or(*known))),
            (Self::Primitive(wanted) | Self::Nullable(wanted), _) => match value.scalar() {
                Some(actual) if actual == *wanted => Ok(value),
                Some(actual) if actual < *wanted && wanted.is_numeric() => wanted.convert(&value),
                _ => Err(value.mismatch(wanted.class())),
            },
            (Self::Record(record), _) => value.components_of(record).map(drop).map(|()| value),
            (Self::List(_), _) => value.items().map(drop).map(|()| value),
            (Self::Inferred | Self::Other, _) => Ok(value),
        }
    }

    pub(crate) fn cast(&self, value: Value) -> Result<Value> {
        match self {
            Self::Primitive(scalar) if scalar.is_numeric() => scalar.convert(&value),
            _ => self.assign(value),
        }
    }
}

impl Scalar {
    pub fn is_numeric(self) -> bool {
        self <= Self::Double
    }

    pub fn class(self) -> &'static str {
        match self {
            Self::Char => "java.lang.Character",
            Self::Int => "java.lang.Integer",
            Self::Long => "java.lang.Long",
            Self::Double => "java.lang.Double",
            Self::Boolean => "java.lang.Boolean",
            Self::String => "java.lang.String",
        }
    }

    /// Widens or narrows a number. Rust's casts round and saturate like Java's.
    pub(crate) fn convert(self, value: &Value) -> Result<Value> {
        Ok(match (self, value) {
            (Self::Char, Value::Double(number)) => Value::Char(*number as i32 as u16),
            (Self::Int, Value::Double(number)) => Value::Int(*number as i32),
            (Self::Long, Value::Double(number)) => Value::Long(*number as i64),
            (Self::Char, _) => Value::Char(value.long()? as u16),
            (Self::Int, _) => Value::Int(value.long()? as i32),
            (Self::Long, _) => Value::Long(value.long()?),
            (Self::Double, _) => Value::Double(value.double()?),
            (Self::Boolean | Self::String, _) => return Err(Exception::invalid("only numbers can be converted")),
        })
    }
}
