//! Transforms that change types and schemas.

use base64::prelude::{BASE64_STANDARD, Engine};

use super::{Apply, Side, change_field};
use crate::config::{MAX_INT, Reader};
use crate::data::time::{DAY_MILLIS, Pattern};
use crate::data::{DATE, Data, Kind, TIME, TIMESTAMP, Value};
use crate::error::{Error, Result};

const CAST_TARGETS: &str = "INT8, INT16, INT32, INT64, FLOAT32, FLOAT64, BOOLEAN, STRING";

pub(super) fn cast(config: &mut Reader, side: Side) -> Apply {
    let mut casts = Vec::new();
    for spec in config.required_list("spec") {
        let (field, target) = spec.split_once(':').unwrap_or(("", &spec));
        let target = target.trim().to_uppercase();
        match Kind::SCALARS.into_iter().find(|kind| kind.name().eq_ignore_ascii_case(&target)) {
            None | Some(Kind::Bytes) => {
                config.fail("spec", describe_unsupported_cast(&format!("to {target}"), CAST_TARGETS))
            }
            Some(kind) => casts.push((field.trim().to_owned(), kind)),
        }
    }
    side.map_non_null(move |data, _| {
        casts.iter().try_fold(data, |data, (field, kind)| {
            retype(&data, field, "cast types", |data| Ok(kind.clone().of(cast_value(data, kind)?)))
        })
    })
}

/// Converts a field, or the whole value if `field` is empty. It stays optional or schemaless, and keeps its default.
fn retype(data: &Data, field: &str, purpose: &str, convert: impl Fn(&Data) -> Result<Data>) -> Result<Data> {
    let change = |old: &Data| {
        let new = convert(old)?;
        let Some(schema) = &old.schema else { return Ok(Data::schemaless(new.value)) };
        let default = convert(&Data { schema: old.schema.clone(), value: schema.default.clone() })?.value;
        Ok(new.optional_if(schema.is_optional).with_schema(|schema| schema.default = default))
    };
    if field.is_empty() { change(data) } else { change_field(data, field, purpose, change) }
}

fn cast_value(data: &Data, kind: &Kind) -> Result<Value> {
    let is_float = matches!(kind, Kind::Float32 | Kind::Float64);
    let cast = match (&data.value, kind) {
        (Value::Null, _) => Some(Value::Null),
        (Value::Array(_) | Value::Map(_), _) => {
            let schemaless = if matches!(data.value, Value::Array(_)) { "array" } else { "map" };
            let source = format!("from {}", data.kind().map_or(schemaless, Kind::name).to_uppercase());
            return Err(Error::data(describe_unsupported_cast(&source, &format!("{CAST_TARGETS}, BYTES"))));
        }
        (Value::Bytes(bytes), Kind::String) if data.to_decimal().is_none() => {
            Some(BASE64_STANDARD.encode(bytes).into())
        }
        (_, Kind::String) => Some(data.to_text().into()),
        (Value::Bytes(_), _) => data.to_decimal().and_then(|number| cast_float(number.to_string().parse().ok()?, kind)),
        (Value::String(text), Kind::Boolean) => Some(text.eq_ignore_ascii_case("true").into()),
        (Value::String(text), _) if is_float => text.trim().parse().ok().and_then(|number| cast_float(number, kind)),
        (Value::String(text), _) => {
            text.parse().ok().filter(|number| kind.wrap(*number) == Some(*number)).map(Value::Int)
        }
        (Value::Boolean(is_true), _) => cast_float(f64::from(*is_true), kind),
        (Value::Int(number), _) => kind.wrap(*number).map(Value::Int).or(cast_float(*number as f64, kind)),
        (Value::Float(number), _) => cast_float(*number, kind),
    };
    cast.ok_or_else(|| Error::data(format!("Value ({}) was out of range for requested data type", data.to_text())))
}

fn cast_float(number: f64, kind: &Kind) -> Option<Value> {
    match kind {
        Kind::Boolean => Some((number as i64 != 0).into()),
        // The detour through text keeps 0.1 from printing as 0.10000000149.
        Kind::Float32 => (number as f32).to_string().parse().ok().map(Value::Float),
        Kind::Float64 => Some(number.into()),
        _ => kind.wrap(number as i64).map(Value::Int),
    }
}

fn describe_unsupported_cast(direction: &str, supported: &str) -> String {
    format!("Cast transformation does not support casting {direction}; supported types are [{supported}]")
}

pub(super) fn convert_timestamp(config: &mut Reader, side: Side) -> Apply {
    let field = config.text("field", "");
    let target = config.require("target.type").choice("target.type", &["string", "unix", "Date", "Time", "Timestamp"]);
    let pattern = Pattern::read(config, "format", "");
    let per_second = match config.choice("unix.precision", &["milliseconds", "seconds", "microseconds", "nanoseconds"])
    {
        "seconds" => 1,
        "milliseconds" => 1_000,
        "microseconds" => 1_000_000,
        _ => 1_000_000_000,
    };
    if target == "string" && pattern.text.is_empty() {
        config.fail("format", "TimestampConverter requires format option to be specified when using string timestamps");
    }
    let convert = move |data: &Data| {
        let millis = read_millis(data, &pattern, per_second)?;
        Ok(match target {
            "string" => Kind::String.of(millis.map(|millis| pattern.format(millis))),
            "unix" => Kind::Int64.of(millis.map(|millis| (i128::from(millis) * per_second / 1_000) as i64)),
            "Date" => Kind::Int32.of(millis.map(|millis| millis.div_euclid(DAY_MILLIS))).named(DATE, Some(1)),
            "Time" => Kind::Int32.of(millis.map(|millis| millis.rem_euclid(DAY_MILLIS))).named(TIME, Some(1)),
            _ => Kind::Int64.of(millis).named(TIMESTAMP, Some(1)),
        })
    };
    side.map_non_null(move |data, _| retype(&data, &field, "converting timestamp formats", &convert))
}

fn read_millis(data: &Data, pattern: &Pattern, per_second: i128) -> Result<Option<i64>> {
    match &data.value {
        Value::Null => Ok(None),
        _ if let Some(millis) = data.to_millis() => Ok(Some(millis)),
        Value::Int(number) if data.kind().is_none_or(|kind| *kind == Kind::Int64) => {
            Ok(Some((i128::from(*number) * 1_000 / per_second) as i64))
        }
        Value::String(text) => pattern.parse(text).filter(|_| !pattern.text.is_empty()).map(Some).ok_or_else(|| {
            Error::data(format!("Could not parse timestamp: value ({text}) does not match pattern ({})", pattern.text))
        }),
        _ => Err(Error::data(format!(
            "TimestampConverter does not support class {} objects as timestamps",
            data.java_class()
        ))),
    }
}

pub(super) fn set_schema_metadata(config: &mut Reader, side: Side) -> Apply {
    let name = config.optional("schema.name");
    let version = config.optional("schema.version").map(|_| config.number("schema.version", 0, 0..=MAX_INT));
    if name.is_none() && version.is_none() {
        config.fail("schema.name", "Neither schema name nor version configured");
    }
    side.map_non_null(move |data, _| match data.kind() {
        Some(Kind::Struct(_)) => Ok(data.with_schema(|schema| {
            schema.name = name.clone().or(schema.name.take());
            schema.version = version.or(schema.version);
        })),
        Some(_) => Err(Error::data("Cannot list fields on non-struct type")),
        None => Err(Error::data("Schema required for [updating schema metadata]")),
    })
}
