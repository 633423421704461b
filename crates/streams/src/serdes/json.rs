//! Records as JSON. The bytes and the errors match those of `export/JsonSerde.java`.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::Value as Json;
use shore_java_interpreter::{CollectionKind, Exception, RecordType, Result, Scalar, Type, Value};

use super::malformed;

/// Checks that all components can be stored.
pub(super) fn check(class: &RecordType) -> Result<()> {
    let mut checked = BTreeSet::new();
    let mut open: Vec<(&String, &Type)> = class.components.iter().map(|(name, declared)| (name, declared)).collect();
    while let Some((name, declared)) = open.pop() {
        match declared {
            Type::List(item) => open.push((name, item)),
            Type::Record(nested) if checked.insert(&nested.name) => {
                open.extend(nested.components.iter().map(|(name, declared)| (name, declared)));
            }
            Type::Record(_) => {}
            _ if declared.scalar().is_some_and(|scalar| scalar != Scalar::Char) => {}
            _ => {
                let supported = "String, int, long, double, boolean, a List or another record";
                return Err(Exception::invalid(format!(
                    "JsonSerde cannot store the component {name}; use {supported}"
                )));
            }
        }
    }
    Ok(())
}

pub(super) fn serialize(class: &Arc<RecordType>, value: &Value) -> Result<Vec<u8>> {
    value.components_of(class)?;
    let mut text = String::new();
    write(value, &mut text);
    Ok(text.into_bytes())
}

fn write(value: &Value, out: &mut String) {
    match value {
        Value::Record(record) => {
            out.push('{');
            for (index, ((name, _), component)) in record.class.components.iter().zip(&record.components).enumerate() {
                out.extend([if index == 0 { "\"" } else { ",\"" }, name, "\":"]);
                write(component, out);
            }
            out.push('}');
        }
        Value::Collection(list) => {
            out.push('[');
            for (index, item) in list.items.iter().enumerate() {
                out.extend((index > 0).then_some(','));
                write(item, out);
            }
            out.push(']');
        }
        Value::Null(_) | Value::Boolean(_) | Value::Int(_) | Value::Long(_) => out.push_str(&value.to_string()),
        Value::Double(number) if number.is_finite() => out.push_str(&value.to_string()),
        _ => out.push_str(&Json::String(value.to_string()).to_string()),
    }
}

pub(super) fn deserialize(class: &Arc<RecordType>, bytes: &[u8]) -> Result<Value> {
    let json = serde_json::from_slice(bytes);
    let json = json.map_err(|error| malformed(format!("the data is not the JSON of {}: {error}", class.name)))?;
    read(&class.name, &Type::Record(class.clone()), &json)
}

/// Unknown fields are ignored, and missing ones are null or zero.
fn read(name: &str, declared: &Type, json: &Json) -> Result<Value> {
    let value = match (declared, json) {
        (Type::Primitive(Scalar::Boolean), Json::Null) => Some(Value::Boolean(false)),
        (Type::Primitive(_), Json::Null) => Some(declared.assign(Value::Int(0))?),
        (_, Json::Null) => Some(Value::Null(declared.scalar())),
        (Type::Record(class), Json::Object(_)) => {
            let components = class.components.iter().map(|(name, declared)| read(name, declared, &json[name]));
            Some(Value::record(class, components.collect::<Result<_>>()?)?)
        }
        (Type::List(declared), Json::Array(items)) => Some(read_list(name, declared, items)?),
        _ => declared.scalar().and_then(|scalar| read_scalar(scalar, json)),
    };
    value.ok_or_else(|| {
        let wanted = match (declared, declared.scalar()) {
            (_, Some(scalar)) => scalar.class(),
            (Type::List(_), _) => "JSON array",
            _ => "JSON object",
        };
        malformed(format!("{name} must be a {wanted}, but is {json}"))
    })
}

/// `{}` can stand for a record with many components, so the size is checked while the list grows.
fn read_list(name: &str, declared: &Type, items: &[Json]) -> Result<Value> {
    let mut values = Vec::new();
    let mut weight = 0;
    for item in items {
        let value = read(name, declared, item)?;
        weight += value.weight();
        shore_java_interpreter::check_size(weight)?;
        values.push(value);
    }
    Value::collection(CollectionKind::ArrayList, values)
}

fn read_scalar(scalar: Scalar, json: &Json) -> Option<Value> {
    Some(match (scalar, json.as_str()) {
        (Scalar::Double, Some(word @ ("NaN" | "Infinity" | "-Infinity"))) => Value::Double(word.parse().ok()?),
        (Scalar::Double, _) => Value::Double(json.as_f64()?),
        (Scalar::Long, _) => Value::Long(json.as_i64()?),
        (Scalar::Int, _) => Value::Int(json.as_i64()?.try_into().ok()?),
        (Scalar::Boolean, _) => Value::Boolean(json.as_bool()?),
        (Scalar::String | Scalar::Char, text) => text?.into(),
    })
}
