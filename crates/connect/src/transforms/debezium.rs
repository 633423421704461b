//! Debezium's transforms of change events.

use std::rc::Rc;

use super::{Apply, rebuild, require_field, routing};
use crate::config::Reader;
use crate::data::{Data, Fields, Kind, Record, Schema, Value};
use crate::error::Error;

/// `ExtractNewRecordState` replaces an event by its row.
pub(super) fn unwrap(config: &mut Reader) -> Apply {
    const MODES: [&str; 5] = ["tombstone", "drop", "rewrite", "rewrite-with-tombstone", "delete-to-tombstone"];
    let mode = config.choice("delete.tombstone.handling.mode", &MODES);
    let added_fields = read_metadata(config, "add.fields");
    let added_headers = read_metadata(config, "add.headers");
    Rc::new(move |mut record| {
        if record.value.is_null() {
            return Ok((mode == "rewrite-with-tombstone").then_some(record));
        }
        if !is_change_event(&record) {
            return Ok(Some(record));
        }
        let event = core::mem::take(&mut record.value);
        for (name, data) in added_headers(&event) {
            record.add_header(&name, &data);
        }
        let operation = event.value.get("op").as_str().unwrap_or_default();
        record.value = match (operation, mode) {
            ("t", _) | ("d", "drop") => return Ok(None),
            ("d", "tombstone") => require_field(&event, "after")?,
            ("d", "delete-to-tombstone") => Data::default(),
            _ => {
                let is_deleted = operation == "d";
                let row = require_field(&event, if is_deleted { "before" } else { "after" })?;
                let mut fields = row.fields();
                if mode.starts_with("rewrite") {
                    fields.push(("__deleted".into(), Kind::String.of(is_deleted.to_string()).optional()));
                }
                fields.extend(added_fields(&event));
                rebuild(&row, fields)?.optional_if(false)
            }
        };
        Ok(Some(record))
    })
}

/// Reads a list such as `op,source.ts_ms:time`. The result selects those fields of an event.
fn read_metadata(config: &mut Reader, key: &str) -> impl Fn(&Data) -> Fields + use<> {
    let specs = config.list(key);
    let prefix = config.text(&format!("{key}.prefix"), "__");
    move |event| {
        let select = |spec: &String| {
            let (path, name) = spec.split_once(':').unwrap_or((spec, spec));
            let (parent, child) = path.split_once('.').unwrap_or(("source", path));
            let data = event.field(path).or_else(|| event.field(parent)?.field(child))?;
            Some((format!("{prefix}{}", name.replace('.', "_")).into(), data.optional()))
        };
        specs.iter().filter_map(select).collect()
    }
}

/// `EventRouter` turns each new row of an outbox table into the record that it describes.
pub(super) fn route_outbox(config: &mut Reader) -> Apply {
    let key_column = config.text("table.field.event.key", "aggregateid");
    let payload_column = config.text("table.field.event.payload", "payload");
    let route_column = config.text("route.by.field", "aggregatetype");
    let expands_json = config.flag("table.expand.json.payload", false);
    let mut headers = vec![(config.text("table.field.event.id", "id"), "id".to_owned())];
    for spec in config.list("table.fields.additional.placement") {
        match spec.split(':').collect::<Vec<_>>()[..] {
            [column @ name, "header"] | [column, "header", name] => headers.push((column.to_owned(), name.to_owned())),
            _ => config.invalid("table.fields.additional.placement", "Only COLUMN:header[:NAME] is supported here"),
        }
    }
    let pattern = config.text("route.topic.regex", "(?<routedByValue>.*)");
    let replacement = config.text("route.topic.replacement", "outbox.event.${routedByValue}");
    let route = routing::replace_topic(config.compile("route.topic.regex", &pattern), replacement);
    Rc::new(move |mut record| {
        if !is_change_event(&record) {
            return Ok(Some(record).filter(|record| !record.value.is_null()));
        }
        if !matches!(record.value.value.get("op").as_str(), Some("c" | "r")) {
            return Ok(None);
        }
        let row = require_field(&record.value, "after")?;
        let missing = || Error::connect(format!("Unable to find payload field {payload_column} in event"));
        let payload = row.field(&payload_column).ok_or_else(missing)?;
        for (column, name) in &headers {
            record.add_header(name, &require_field(&row, column)?);
        }
        let json = payload.value.as_str().filter(|_| expands_json).and_then(|text| Value::parse(text.as_bytes()).ok());
        route(Record {
            topic: require_field(&row, &route_column)?.to_text(),
            partition: None,
            timestamp: record.value.value.get("ts_ms").as_int(),
            key: require_field(&row, &key_column)?,
            value: json.and_then(|json| infer_schema(&json, &payload_column)).unwrap_or(payload),
            ..record
        })
    })
}

/// Returns `None` for a value whose type is unknown: null or an empty array.
fn infer_schema(json: &Value, path: &str) -> Option<Data> {
    let kind = match json {
        Value::Null | Value::Bytes(_) => return None,
        Value::Boolean(_) => Kind::Boolean,
        Value::Int(number) if i32::try_from(*number).is_ok() => Kind::Int32,
        Value::Int(_) => Kind::Int64,
        Value::Float(_) => Kind::Float64,
        Value::String(_) => Kind::String,
        Value::Array(items) => {
            Kind::Array(items.iter().filter_map(|item| infer_schema(item, path)?.schema).reduce(merge)?)
        }
        Value::Map(entries) => {
            let fields = entries
                .iter()
                .filter_map(|(name, value)| Some((name.clone(), infer_schema(value, &format!("{path}.{name}"))?)));
            return Some(Data::structure(fields.collect()).named(path, None).optional());
        }
    };
    Some(kind.of(json.clone()).optional())
}

/// The objects in an array may have different fields, and none of them must get lost.
fn merge(mut one: Rc<Schema>, other: Rc<Schema>) -> Rc<Schema> {
    match (&mut Rc::make_mut(&mut one).kind, &other.kind) {
        (Kind::Array(items), Kind::Array(others)) => *items = merge(items.clone(), others.clone()),
        (Kind::Struct(fields), Kind::Struct(others)) => {
            for (name, schema) in others.iter().cloned() {
                match fields.iter_mut().find(|(known, _)| *known == name) {
                    Some((_, known)) => *known = merge(known.clone(), schema),
                    None => fields.push((name, schema)),
                }
            }
        }
        (Kind::Int32 | Kind::Int64, Kind::Int64 | Kind::Float64) => return other,
        _ => {}
    }
    one
}

fn is_change_event(record: &Record) -> bool {
    record.value.name().ends_with(".Envelope")
}
