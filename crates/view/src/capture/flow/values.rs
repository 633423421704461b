//! The keys and values of an application, as short texts.

use std::rc::Rc;

use shore_ledger::{KeyHue, Ledger};
use shore_streams::task::{Row, StoreKey};
use shore_streams::topology::{TopicId, TopicKind, Window};
use shore_streams::{Serde, Topology, Value};

use crate::message::{Record, RecordText};
use crate::text;

const MAX_TEXT_BYTES: usize = 200;

/// `None` if the serdes cannot read the record.
pub fn decode(record: &Record, topic: TopicId, topology: &Topology, ledger: &Ledger) -> Option<RecordText> {
    let [key, value] = [&record.key, &record.value].map(|content| content.as_ref().map(|content| &content.bytes[..]));
    let topic = &topology.topics[topic];
    let value = match topic.kind {
        TopicKind::Changelog(store) => {
            let spec = &topology.stores[store];
            let row = spec.decode(&StoreKey::from_changelog(spec.kind, key?, value).ok()?, value).ok()?;
            return Some(row_text(&row, topology, ledger));
        }
        TopicKind::Repartition { has_changes: true, .. } => {
            let (new, old) = topic.serdes.value.deserialize_change(value?).ok()?;
            let [added, removed] = [("+", new), ("−", old)]
                .map(|(sign, value)| value_text(&value).map_or(String::new(), |text| format!("{sign}{text}")));
            text::join_non_empty([&added, &removed]).into()
        }
        _ if matches!(topic.serdes.value, Serde::ByteArray) => return None,
        _ => topic.serdes.value.deserialize(value).ok()?,
    };
    Some(pair_text(&topic.serdes.key.deserialize(key).ok()?, &value, topology, ledger))
}

pub fn pair_text(key: &Value, value: &Value, topology: &Topology, ledger: &Ledger) -> RecordText {
    row_text(&Row { key: key.clone(), window: None, value: value.clone() }, topology, ledger)
}

/// A key is followed by the start of its window.
pub fn row_text(row: &Row, topology: &Topology, ledger: &Ledger) -> RecordText {
    let (key, window) = Window::split(&row.key).map_or((&row.key, row.window), |(key, window)| (key, Some(window)));
    let key = value_text(key);
    let hue = topology.topics.iter().find_map(|topic| match ledger.key_hue(&topic.name, key.as_ref()?.as_bytes()) {
        KeyHue::Known(hue) => Some(hue),
        KeyHue::Unknown => None,
    });
    let suffix = window.map_or(String::new(), |window| format!("@{}", text::time_of_day(window.start)));
    RecordText { key: key.map(|key| format!("{key}{suffix}").into()), value: value_text(&row.value), hue }
}

/// Leaves out the class of a Java record, which would take all the room.
pub fn value_text(value: &Value) -> Option<Rc<str>> {
    let whole = value.to_string();
    let fields = whole.split_once('[').filter(|_| matches!(value, Value::Record(_)));
    let shown = fields.and_then(|(_, fields)| fields.strip_suffix(']')).unwrap_or(&whole);
    (!value.is_null()).then(|| text::escape(shown.as_bytes(), MAX_TEXT_BYTES).into())
}
