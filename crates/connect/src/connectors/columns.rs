//! Translates between SQL values and Connect's data.

use shore_app::external::database::{Column, Datum, Type};

use crate::data::time::DAY_MILLIS;
use crate::data::{DATE, DECIMAL, Data, Kind, TIMESTAMP, Value};
use crate::error::{Error, Result};

/// The value of a column with Connect's own logical types, as JDBC reads it.
pub(super) fn to_data(kind: Type, datum: &Datum) -> Data {
    let value = match datum {
        Datum::Null => Value::Null,
        Datum::Boolean(is_true) => Value::Boolean(*is_true),
        Datum::Integer(number) => Value::Int(*number),
        Datum::Float(number) => Value::Float(*number),
        Datum::Numeric(number) => number.to_string().into(),
        Datum::Text(text) => Value::String(text.clone()),
        Datum::Time(micros, Type::Date) => Value::Int(micros.div_euclid(DAY_MILLIS * 1_000)),
        Datum::Time(micros, _) => Value::Int(micros.div_euclid(1_000)),
    };
    match (kind, datum) {
        (Type::Boolean, _) => Kind::Boolean.of(value),
        (Type::SmallInt, _) => Kind::Int16.of(value),
        (Type::Integer, _) => Kind::Int32.of(value),
        (Type::BigInt, _) => Kind::Int64.of(value),
        (Type::Real, _) => Kind::Float32.of(value),
        (Type::Double, _) => Kind::Float64.of(value),
        (Type::Numeric(Some((_, scale))), Datum::Numeric(number)) => Data::decimal(Some(*number), scale),
        (Type::Numeric(Some((_, scale))), _) => Data::decimal(None, scale),
        (Type::Date, _) => Kind::Int32.of(value).named(DATE, Some(1)),
        (Type::Timestamp | Type::TimestampTz, _) => Kind::Int64.of(value).named(TIMESTAMP, Some(1)),
        // A Decimal has a fixed scale, so it would round the values of a plain numeric column.
        (Type::Numeric(None) | Type::Text | Type::Varchar(_) | Type::Uuid | Type::Json | Type::Jsonb, _) => {
            Kind::String.of(value)
        }
    }
}

/// The column that a sink would create for a field, and the field's value.
pub(super) fn to_column(name: &str, data: &Data) -> Result<(Column, Datum)> {
    let kind = match (data.name(), data.kind()) {
        (DECIMAL, _) if data.is_null() || data.to_decimal().is_some() => Type::Numeric(None),
        (DATE, _) => Type::Date,
        (TIMESTAMP, _) => Type::Timestamp,
        (_, Some(Kind::Int8 | Kind::Int16)) => Type::SmallInt,
        (_, Some(Kind::Int32)) => Type::Integer,
        (_, Some(Kind::Int64)) => Type::BigInt,
        (_, Some(Kind::Float32)) => Type::Real,
        (_, Some(Kind::Float64)) => Type::Double,
        (_, Some(Kind::Boolean)) => Type::Boolean,
        (_, Some(Kind::String)) => Type::Text,
        (_, other) => {
            return Err(Error::connect(format!(
                "The field {name} has the type {}, which no column can hold. Use the transform ExtractNewRecordState for \
                 change events, and Flatten for other structs.",
                other.map_or("null", Kind::name)
            )));
        }
    };
    let datum = match (kind, &data.value) {
        (Type::Date | Type::Timestamp, _) => {
            data.to_millis().map(|millis| Datum::Time(millis.saturating_mul(1_000), kind))
        }
        (_, Value::Boolean(is_true)) => Some(Datum::Boolean(*is_true)),
        (_, Value::Int(number)) => Some(Datum::Integer(*number)),
        (_, Value::Float(number)) => Some(Datum::Float(*number)),
        (_, Value::String(text)) => Some(Datum::Text(text.clone())),
        _ => data.to_decimal().map(Datum::Numeric),
    };
    Ok((
        Column { is_required: !data.is_optional(), ..Column::new(name.to_owned(), kind) },
        datum.unwrap_or(Datum::Null),
    ))
}
