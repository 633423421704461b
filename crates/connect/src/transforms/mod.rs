//! Single message transforms and their predicates. Each one is a function that reads configs and returns a closure.

mod debezium;
mod fields;
mod routing;
mod types;

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::config::{Reader, simple_name};
use crate::data::{Data, Fields, Record};
use crate::error::{Error, Result};

const PACKAGE: &str = "org.apache.kafka.connect.transforms";
const MAX_TRANSFORMS: usize = 20;

/// Kafka's transforms that have one class for keys and one for values.
const SIDED: [(&str, ReadSided); 10] = [
    ("Cast", types::cast),
    ("ExtractField", fields::extract),
    ("Flatten", fields::flatten),
    ("HeaderFrom", fields::to_headers),
    ("HoistField", fields::hoist),
    ("InsertField", fields::insert),
    ("MaskField", fields::mask),
    ("ReplaceField", fields::replace),
    ("SetSchemaMetadata", types::set_schema_metadata),
    ("TimestampConverter", types::convert_timestamp),
];

const OTHERS: [(&str, &str, Read); 8] = [
    (PACKAGE, "DropHeaders", routing::drop_headers),
    (PACKAGE, "Filter", |_| Rc::new(|_| Ok(None))),
    (PACKAGE, "InsertHeader", routing::insert_header),
    (PACKAGE, "RegexRouter", routing::by_regex),
    (PACKAGE, "TimestampRouter", routing::by_timestamp),
    (PACKAGE, "ValueToKey", fields::to_key),
    ("io.debezium.transforms", "ExtractNewRecordState", debezium::unwrap),
    ("io.debezium.transforms.outbox", "EventRouter", debezium::route_outbox),
];

pub const PREDICATES: [&str; 3] = [
    "org.apache.kafka.connect.transforms.predicates.HasHeaderKey",
    "org.apache.kafka.connect.transforms.predicates.RecordIsTombstone",
    "org.apache.kafka.connect.transforms.predicates.TopicNameMatches",
];

#[derive(Clone)]
pub struct Transform {
    pub class: String,
    pub apply: Apply,
}

/// Returns `None` to drop the record.
type Apply = Rc<dyn Fn(Record) -> Result<Option<Record>>>;
type Predicate = Rc<dyn Fn(&Record) -> bool>;
type Read = fn(&mut Reader) -> Apply;
type ReadSided = fn(&mut Reader, Side) -> Apply;

#[derive(Clone, Copy, Debug)]
enum Side {
    Key,
    Value,
}

/// Reads the transforms of a connector.
pub fn read_chain(config: &mut Reader) -> Vec<Transform> {
    let mut predicates = BTreeMap::new();
    for alias in config.list("predicates") {
        let predicate = config.within(&format!("predicates.{alias}"), read_predicate);
        predicates.insert(alias, predicate);
    }
    let aliases = config.list("transforms");
    if aliases.len() > MAX_TRANSFORMS {
        config.invalid("transforms", &format!("A connector can have at most {MAX_TRANSFORMS} transforms here"));
    }
    let read = |config: &mut Reader| {
        let Transform { class, apply } = Transform::read(config)?;
        let Some(alias) = config.optional("predicate") else { return Some(Transform { class, apply }) };
        if !predicates.contains_key(&alias) {
            config.invalid("predicate", "Add it to the config predicates");
        }
        let predicate = predicates.get(&alias)?.clone()?;
        let is_negated = config.flag("negate", false);
        let apply =
            Rc::new(move |record| if predicate(&record) == is_negated { Ok(Some(record)) } else { apply(record) });
        Some(Transform { class, apply })
    };
    aliases.iter().filter_map(|alias| config.within(&format!("transforms.{alias}"), read)).collect()
}

impl Transform {
    pub fn classes() -> Vec<String> {
        let sided = SIDED
            .iter()
            .flat_map(|(name, _)| [Side::Key, Side::Value].map(|side| format!("{PACKAGE}.{name}${side:?}")));
        sided.chain(OTHERS.map(|(package, name, _)| format!("{package}.{name}"))).collect()
    }

    pub fn read(config: &mut Reader) -> Option<Self> {
        let mut classes = Self::classes();
        let index = config.require("type").class("type", &classes)?;
        let class = classes.swap_remove(index);
        let apply = match simple_name(&class).split_once('$') {
            Some((name, side)) => {
                let (_, read) = SIDED.iter().find(|(known, _)| *known == name)?;
                read(config, if side == "Key" { Side::Key } else { Side::Value })
            }
            None => {
                let (.., read) = OTHERS.iter().find(|(_, known, _)| *known == simple_name(&class))?;
                read(config)
            }
        };
        Some(Self { class, apply })
    }
}

pub fn read_predicate(config: &mut Reader) -> Option<Predicate> {
    Some(match simple_name(PREDICATES[config.require("type").class("type", &PREDICATES)?]) {
        "HasHeaderKey" => {
            let name = config.required("name");
            Rc::new(move |record| record.headers.iter().any(|(key, _)| *key == name))
        }
        "TopicNameMatches" => {
            let pattern = config.require("pattern").regex("pattern")?;
            Rc::new(move |record| pattern.is_match(&record.topic))
        }
        _ => Rc::new(|record| record.value.is_null()),
    })
}

/// A transform that drops no record.
fn edit(change: impl Fn(&mut Record) -> Result<()> + 'static) -> Apply {
    Rc::new(move |mut record| {
        change(&mut record)?;
        Ok(Some(record))
    })
}

impl Side {
    /// A transform that replaces the key or the value.
    fn map(self, change: impl Fn(Data, &mut Record) -> Result<Data> + 'static) -> Apply {
        edit(move |record| {
            let data = core::mem::take(self.of(record));
            *self.of(record) = change(data, record)?;
            Ok(())
        })
    }

    /// Like [`Self::map`], but null stays as it is.
    fn map_non_null(self, change: impl Fn(Data, &mut Record) -> Result<Data> + 'static) -> Apply {
        self.map(move |data, record| if data.is_null() { Ok(data) } else { change(data, record) })
    }

    fn of(self, record: &mut Record) -> &mut Data {
        match self {
            Self::Key => &mut record.key,
            Self::Value => &mut record.value,
        }
    }
}

/// Like [`Data::with_fields`]. A repeated name replaces the value in a map, and is an error in a struct.
fn rebuild(data: &Data, fields: Fields) -> Result<Data> {
    let mut distinct = Fields::new();
    let mut indexes = BTreeMap::new();
    for (name, field) in fields {
        let index = *indexes.entry(name.clone()).or_insert(distinct.len());
        match distinct.get_mut(index) {
            None => distinct.push((name, field)),
            Some((_, earlier)) if data.schema.is_none() => *earlier = field,
            Some(_) => {
                let message = format!("Cannot create field because of field name duplication {name}");
                return Err(Error::new("org.apache.kafka.connect.errors.SchemaBuilderException", message));
            }
        }
    }
    Ok(data.with_fields(distinct))
}

/// Replaces one field. As in Kafka, a map gets a missing field as null, and a struct stays without it.
fn change_field(data: &Data, name: &str, purpose: &str, change: impl FnOnce(&Data) -> Result<Data>) -> Result<Data> {
    let mut fields = data.require_fields(purpose)?;
    match fields.iter_mut().find(|(known, _)| **known == *name) {
        Some((_, field)) => *field = change(field)?,
        None if data.schema.is_none() => fields.push((name.into(), Data::default())),
        None => {}
    }
    Ok(data.with_fields(fields))
}

fn require_field(data: &Data, name: &str) -> Result<Data> {
    data.field(name).ok_or_else(|| Error::data(format!("Field does not exist: {name}")))
}
