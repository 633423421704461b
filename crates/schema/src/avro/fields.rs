//! The top-level fields of a record.

use apache_avro::Schema;
use apache_avro::schema::RecordField;
use apache_avro::types::Value;
use serde_json::{Map, Value as Json, json};

use super::rewrite::DEFAULT;
use super::{Avro, type_name};
use crate::{MAX_SPANS, Span};

impl Avro {
    pub fn fields(&self) -> &[RecordField] {
        if let Schema::Record(record) = self.root() { &record.fields } else { &[] }
    }

    pub fn locate_fields(&self, mut payload: &[u8]) -> Vec<Span> {
        let locate = |field: &RecordField| {
            let length_before = payload.len();
            let value = self.read_next(&field.schema, &mut payload).ok()?;
            Some(Span::new(&field.name, length_before - payload.len(), &describe_encoding(&value)))
        };
        self.fields().iter().take(MAX_SPANS).map_while(locate).collect()
    }

    pub(crate) fn encode_fields(&self, available: &Map<String, Json>) -> Result<Vec<u8>, String> {
        let mut record = Map::new();
        for field in self.fields() {
            let value = available.get(&field.name).or(field.custom_attributes.get(DEFAULT));
            let value = value.ok_or_else(|| missing_field(&field.name, available))?;
            record.insert(field.name.clone(), name_branch(&field.schema, value));
        }
        self.encode(&record.into())
    }
}

fn missing_field(name: &str, available: &Map<String, Json>) -> String {
    let names: Vec<&str> = available.keys().map(String::as_str).collect();
    format!("there is no value for {name}; give it a default, or use only {}", names.join(", "))
}

/// In a union, chooses the first branch of the value's kind, or else the first that is not null.
fn name_branch(schema: &Schema, value: &Json) -> Json {
    let Schema::Union(union) = schema else { return value.clone() };
    let fits = |branch: &&Schema| match branch {
        Schema::String => value.is_string(),
        Schema::Boolean => value.is_boolean(),
        Schema::Int | Schema::Long => value.is_i64(),
        Schema::Float | Schema::Double => value.is_number(),
        _ => false,
    };
    let mut branches = union.variants().iter().filter(|branch| !matches!(branch, Schema::Null));
    match branches.clone().find(fits).or(branches.next()) {
        Some(branch) if !value.is_null() => json!({ type_name(branch): value }),
        _ => value.clone(),
    }
}

fn describe_encoding(value: &Value) -> String {
    match value {
        Value::Null => "null".to_owned(),
        Value::Boolean(flag) => flag.to_string(),
        Value::Int(number) => format!("{number} as a zigzag varint"),
        Value::Long(number) => format!("{number} as a zigzag varint"),
        Value::Float(number) => format!("{number:?} as a float"),
        Value::Double(number) => format!("{number:?} as a double"),
        Value::String(text) => format!("length {}, then {text}", text.len()),
        Value::Bytes(bytes) => format!("length {}, then the bytes", bytes.len()),
        Value::Fixed(..) => "fixed size".to_owned(),
        Value::Enum(index, symbol) => format!("symbol {index}, {symbol}"),
        Value::Union(index, inner) => format!("branch {index}, {}", describe_encoding(inner)),
        Value::Array(items) => format!("array of {}", items.len()),
        Value::Map(entries) => format!("map of {}", entries.len()),
        _ => "nested record".to_owned(),
    }
}
