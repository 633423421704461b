//! Kafka's `JsonConverter`. With `schemas.enable`, each value is in an *envelope* together with its schema.

use std::rc::Rc;

use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use shore_app::external::database::Decimal;
use shore_base::java::{sort_like_hash_map, string_hash};

use crate::config::Reader;
use crate::data::{Data, Kind, Schema, Value, object};
use crate::error::{Error, Result};

const NO_ENVELOPE: &str = "JsonConverter with schemas.enable requires \"schema\" and \"payload\" fields and may not contain \
    additional fields. If you are trying to deserialize plain JSON data, set schemas.enable=false in your converter \
    configuration.";
/// Missing fields become values too, so a small record could otherwise fill the memory.
const MAX_VALUES: usize = 100_000;

#[derive(Clone, Copy)]
pub struct JsonConverter {
    has_envelope: bool,
    replaces_null: bool,
    has_numeric_decimals: bool,
}

impl JsonConverter {
    pub const PLAIN: Self = Self { has_envelope: false, replaces_null: true, has_numeric_decimals: false };

    pub fn read(config: &mut Reader) -> Self {
        Self {
            has_envelope: config.flag("schemas.enable", true),
            replaces_null: config.flag("replace.null.with.default", true),
            has_numeric_decimals: config.choice("decimal.format", &["BASE64", "NUMERIC"]) == "NUMERIC",
        }
    }

    pub fn encode(self, data: &Data) -> Result<Option<Bytes>> {
        let mut json = match &data.schema {
            Some(schema) => self.write_value(schema, &data.value)?,
            None if data.is_null() => return Ok(None),
            None => data.value.clone(),
        };
        if self.has_envelope {
            json = object! { "schema": data.schema.as_deref().map(write_schema), "payload": json };
        }
        Ok(Some(json.to_json().into()))
    }

    pub fn decode(self, bytes: &[u8]) -> Result<Data> {
        let json = Value::parse(bytes).map_err(|reason| {
            let error = Error::data("Converting byte[] to Kafka Connect data failed due to serialization error: ");
            error.caused_by(Error::serialization(format!("The data is not JSON: {reason}")))
        })?;
        if !self.has_envelope {
            return Ok(read_schemaless(json));
        }
        let names: Vec<&str> = json.entries().iter().map(|(name, _)| &**name).collect();
        if !matches!(names[..], ["schema", "payload"] | ["payload", "schema"]) {
            return Err(Error::data(NO_ENVELOPE));
        }
        let Some(schema) = json.get("schema").non_null() else {
            return Ok(read_schemaless(json.get("payload").clone()));
        };
        let mut count = 0;
        let schema = self.read_schema(schema, &mut count)?;
        Ok(Data { value: self.read_value(&schema, json.get("payload"), &mut count)?, schema: Some(schema) })
    }

    fn write_value(self, schema: &Schema, value: &Value) -> Result<Value> {
        match value {
            Value::Null if self.uses_default(schema) => self.write_value(schema, &schema.default),
            Value::Null if !schema.is_optional => {
                Err(Error::data("Conversion error: null value for field that is required and has no default value"))
            }
            Value::Bytes(_) if self.has_numeric_decimals && schema.decimal_scale().is_some() => {
                let data = Data { schema: Some(Rc::new(schema.clone())), value: value.clone() };
                let json = Value::parse(data.to_text().as_bytes()).map_err(|error| Error::data(error.to_string()))?;
                read_decimal(&json).map(|_| json)
            }
            _ => schema.map_children(value, |schema, value| self.write_value(schema, value)),
        }
    }

    fn read_value(self, schema: &Schema, json: &Value, count: &mut usize) -> Result<Value> {
        *count += 1;
        if *count > MAX_VALUES {
            return Err(Error::data(format!("A record can have at most {MAX_VALUES} values here")));
        }
        let value = match (&schema.kind, json) {
            (_, Value::Null) if self.uses_default(schema) => return self.read_value(schema, &schema.default, count),
            (_, Value::Null) => schema.is_optional.then_some(Value::Null),
            (Kind::Bytes, Value::String(text)) => {
                BASE64_STANDARD.decode(&**text).ok().map(|bytes| Value::Bytes(bytes.into()))
            }
            (Kind::Bytes, Value::Int(_) | Value::Float(_)) => {
                let number = read_decimal(json)?;
                schema.decimal_scale().and_then(|scale| Data::decimal(number, scale).value.non_null().cloned())
            }
            (Kind::Float32 | Kind::Float64, Value::String(text)) => text.parse().ok().map(Value::Float),
            (Kind::Float32 | Kind::Float64, Value::Int(number)) => Some(Value::Float(*number as f64)),
            (Kind::Float32 | Kind::Float64, Value::Float(_))
            | (Kind::Boolean, Value::Boolean(_))
            | (Kind::String, Value::String(_))
            | (Kind::Bytes, Value::Bytes(_))
            | (Kind::Array(_), Value::Array(_))
            | (Kind::Map(_) | Kind::Struct(_), Value::Map(_)) => {
                return schema.map_children(json, |schema, json| self.read_value(schema, json, count));
            }
            (kind, Value::Int(number)) => kind.wrap(*number).map(Value::Int),
            _ => None,
        };
        let kind = || schema.kind.name().to_uppercase();
        value.ok_or_else(|| Error::data(format!("Invalid {} value for required {} field", json.to_json(), kind())))
    }

    fn uses_default(self, schema: &Schema) -> bool {
        schema.default != Value::Null && (self.replaces_null || !schema.is_optional)
    }

    fn read_schema(self, json: &Value, count: &mut usize) -> Result<Rc<Schema>> {
        let kind = match json.get("type").as_str().ok_or_else(|| Error::data("Schema must contain 'type' field"))? {
            "array" => Kind::Array(self.read_schema(json.get("items"), count)?),
            "map" if json.get("keys").get("type").as_str() == Some("string") => {
                Kind::Map(self.read_schema(json.get("values"), count)?)
            }
            "map" => return Err(Error::data("The keys of a map must be strings here")),
            "struct" => {
                let fields = json.get("fields").items().iter().map(|field| match field.get("field") {
                    Value::String(name) => Ok((name.clone(), self.read_schema(field, count)?)),
                    _ => Err(Error::data("Struct schema's field name not specified properly")),
                });
                Kind::Struct(fields.collect::<Result<_>>()?)
            }
            name => {
                let kind = Kind::SCALARS.into_iter().find(|kind| type_name(kind) == name);
                kind.ok_or_else(|| Error::data(format!("Unknown schema type: {name}")))?
            }
        };
        let mut schema = Schema {
            is_optional: json.get("optional").is_true(),
            name: json.get("name").as_str().map(str::to_owned),
            version: json.get("version").as_int(),
            parameters: json.get("parameters").clone(),
            ..Schema::new(kind)
        };
        if let Some(default) = json.get("default").non_null() {
            schema.default = self.read_value(&schema, default, count)?;
        }
        Ok(Rc::new(schema))
    }
}

/// A number with a fraction passes through a double, which keeps 15 digits.
fn read_decimal(json: &Value) -> Result<Option<Decimal>> {
    let Value::Float(number) = json else { return Ok(Decimal::parse(&json.to_json())) };
    let decimal =
        Decimal::parse(&number.to_string()).filter(|decimal| decimal.unscaled.unsigned_abs() < 10u128.pow(15));
    decimal
        .map(Some)
        .ok_or_else(|| Error::data(format!("{number} has more than 15 digits; set decimal.format to BASE64")))
}

fn write_schema(schema: &Schema) -> Value {
    let json = object! { "type": type_name(&schema.kind) };
    let json = match &schema.kind {
        Kind::Array(items) => json.with("items", write_schema(items)),
        Kind::Map(values) => {
            json.with("keys", write_schema(&Schema::new(Kind::String))).with("values", write_schema(values))
        }
        Kind::Struct(fields) => {
            let fields = fields.iter().map(|(name, schema)| write_schema(schema).with("field", &**name));
            json.with("fields", Value::from_iter(fields))
        }
        _ => json,
    };
    json.with("optional", schema.is_optional)
        .with("name", schema.name.as_ref())
        .with("version", schema.version)
        .with("parameters", schema.parameters.clone())
        .with("default", schema.default.clone())
}

fn type_name(kind: &Kind) -> &'static str {
    match kind {
        Kind::Float32 => "float",
        Kind::Float64 => "double",
        _ => kind.name(),
    }
}

/// Kafka reads objects into hash maps, whose order a sink then shows.
fn read_schemaless(json: Value) -> Data {
    Data::schemaless(match json {
        Value::Array(items) => items.into_iter().map(|item| read_schemaless(item).value).collect(),
        Value::Map(mut entries) => {
            sort_like_hash_map(&mut entries, |(name, _)| string_hash(name));
            Value::Map(entries.into_iter().map(|(name, value)| (name, read_schemaless(value).value)).collect())
        }
        scalar => scalar,
    })
}
