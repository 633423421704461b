//! Transforms that add, remove and move fields.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::{Apply, Side, change_field, edit, rebuild, require_field};
use crate::config::Reader;
use crate::data::{Data, Fields, Kind, TIMESTAMP, Value};
use crate::error::{Error, Result};

/// Each flattened name repeats those of its parents, so a small record could become gigabytes.
const MAX_FLATTENED_NAME_BYTES: usize = 4 << 20;

pub(super) fn insert(config: &mut Reader, side: Side) -> Apply {
    let names =
        ["topic", "partition", "offset", "timestamp", "static"].map(|what| config.optional(&format!("{what}.field")));
    if names.iter().all(Option::is_none) {
        config.fail("static.field", "No field insertion configured");
    }
    let constant = config.optional("static.field").map(|_| config.required("static.value"));
    side.map_non_null(move |data, record| {
        let values = [
            Kind::String.of(&record.topic),
            Kind::Int32.of(record.partition),
            Kind::Int64.of(record.origin.as_ref().map(|(_, offset)| *offset)),
            Kind::Int64.of(record.timestamp).named(TIMESTAMP, Some(1)),
            Kind::String.of(constant.as_ref()),
        ];
        let mut fields = data.require_fields("field insertion")?;
        for (name, value) in names.iter().zip(values) {
            if let Some(name) = name {
                fields.push((name.trim_end_matches(['!', '?']).into(), value.optional_if(!name.ends_with('!'))));
            }
        }
        rebuild(&data, fields)
    })
}

pub(super) fn replace(config: &mut Reader, side: Side) -> Apply {
    config.reject(&["blacklist", "whitelist"], "Kafka 4 has exclude and include instead");
    let excluded = config.list("exclude");
    let included = config.list("include");
    let mut renames = BTreeMap::new();
    for mapping in config.list("renames") {
        if let Some((old, new)) = mapping.split_once(':') {
            renames.insert(old.to_owned(), new.to_owned());
        } else {
            config.invalid("renames", &format!("Invalid rename mapping: {mapping}"));
        }
    }
    side.map_non_null(move |data, _| {
        let mut fields = data.require_fields("field replacement")?;
        fields.retain(|(name, _)| !contains(&excluded, name) && (included.is_empty() || contains(&included, name)));
        for (name, _) in &mut fields {
            if let Some(new) = renames.get(&**name) {
                *name = new.as_str().into();
            }
        }
        rebuild(&data, fields)
    })
}

pub(super) fn mask(config: &mut Reader, side: Side) -> Apply {
    let names = config.required_list("fields");
    let replacement = config.optional("replacement");
    side.map(move |data, _| {
        let mask =
            |field: &Data| Ok(Data { schema: field.schema.clone(), value: mask_value(field, replacement.as_deref())? });
        names.iter().try_fold(data, |data, name| change_field(&data, name, "mask fields", mask))
    })
}

fn mask_value(field: &Data, replacement: Option<&str>) -> Result<Value> {
    let number = replacement.unwrap_or("0");
    let not_a_number = || Error::data(format!("Unable to convert {number} (class java.lang.String) to a number"));
    Ok(match (&field.value, replacement) {
        (Value::Null, _) => Value::Null,
        (Value::String(_), _) => replacement.unwrap_or_default().into(),
        (Value::Int(_), _) => Value::Int(number.parse().map_err(|_| not_a_number())?),
        (Value::Float(_), _) => Value::Float(number.parse().map_err(|_| not_a_number())?),
        (Value::Boolean(_), None) => false.into(),
        (Value::Array(_), None) => Value::Array(Vec::new()),
        (Value::Map(_), None) if !field.is_struct() => Value::Map(Vec::new()),
        (Value::Bytes(_), None) if field.to_decimal().is_some() => Value::Bytes(Bytes::from_static(&[0])),
        _ => {
            let detail = replacement.map_or("", |_| " with custom replacement.");
            return Err(Error::data(format!("Cannot mask value of type class {}{detail}", field.java_class())));
        }
    })
}

pub(super) fn to_key(config: &mut Reader) -> Apply {
    let names = config.required_list("fields");
    edit(move |record| {
        record.value.require_fields("copying fields from value to key")?;
        let fields = names.iter().map(|name| Ok((name.as_str().into(), require_field(&record.value, name)?)));
        record.key = wrap(&record.value, fields.collect::<Result<_>>()?);
        Ok(())
    })
}

pub(super) fn hoist(config: &mut Reader, side: Side) -> Apply {
    let name = config.required("field");
    side.map(move |data, _| Ok(wrap(&data, vec![(name.as_str().into(), data.clone())])))
}

/// A new struct if `source` has a schema, and otherwise a map.
fn wrap(source: &Data, fields: Fields) -> Data {
    if source.schema.is_some() { Data::structure(fields) } else { source.with_fields(fields) }
}

pub(super) fn extract(config: &mut Reader, side: Side) -> Apply {
    let path = config.required("field");
    let is_nested = config.choice("field.syntax.version", &["V1", "V2"]) == "V2";
    side.map(move |mut data, _| {
        for name in path.split(|next| is_nested && next == '.') {
            if !data.is_null() {
                data.require_fields("field extraction")?;
            }
            let unknown = || Error::new("java.lang.IllegalArgumentException", format!("Unknown field: {path}"));
            data = data.field(name).ok_or_else(unknown)?;
        }
        Ok(data)
    })
}

pub(super) fn flatten(config: &mut Reader, side: Side) -> Apply {
    let delimiter = config.text("delimiter", ".");
    side.map_non_null(move |data, _| {
        data.require_fields("flattening")?;
        let mut leaves = Leaves::default();
        leaves.collect(&data, "", &delimiter)?;
        rebuild(&data, leaves.fields)
    })
}

#[derive(Default)]
struct Leaves {
    fields: Fields,
    name_bytes: usize,
}

impl Leaves {
    fn collect(&mut self, parent: &Data, prefix: &str, delimiter: &str) -> Result<()> {
        for (name, field) in parent.fields() {
            self.name_bytes += prefix.len() + name.len();
            if self.name_bytes > MAX_FLATTENED_NAME_BYTES {
                return Err(Error::data("The flattened field names exceed 4 MiB. Use shorter names or fewer fields."));
            }
            let field = if parent.is_optional() { field.optional() } else { field };
            let is_schemaless_map = field.schema.is_none() && matches!(field.value, Value::Map(_));
            if field.is_struct() || is_schemaless_map {
                self.collect(&field, &format!("{prefix}{name}{delimiter}"), delimiter)?;
            } else {
                self.fields.push((format!("{prefix}{name}").into(), field));
            }
        }
        Ok(())
    }
}

pub(super) fn to_headers(config: &mut Reader, side: Side) -> Apply {
    let names = config.required_list("fields");
    let headers = config.required_list("headers");
    let operation = config.require("operation").choice("operation", &["move", "copy"]);
    if names.len() != headers.len() {
        config.fail("headers", "'fields' config must have the same number of elements as 'headers' config.");
    }
    side.map(move |data, record| {
        let mut fields = data.require_fields(&format!("header {operation}"))?;
        for (name, header) in names.iter().zip(&headers) {
            record.add_header(header, &require_field(&data, name)?);
        }
        fields.retain(|(name, _)| operation == "copy" || !contains(&names, name));
        Ok(data.with_fields(fields))
    })
}

fn contains(names: &[String], name: &str) -> bool {
    names.iter().any(|known| known == name)
}
