//! Decodes records by their schema ids. The schemas come from the log of `_schemas`, and not from the registry, which
//! has nothing in memory after a crash or a reload of the page.

mod diff;
pub mod page;
pub(super) mod values;

use std::collections::BTreeSet;
use std::fmt;
use std::rc::Rc;

use shore_base::{Collect, Uuid};
use shore_registry::schema::{Span, locate_json_fields, split_schema_id};
use shore_registry::{Decoder, TOPIC};
use shore_sim::World;

use super::{Nodes, records};
use crate::message::{BatchState, ByteLayout, Content, FieldBytes, RegistryCard};
use crate::text;

const MAX_FIELDS: usize = 40;
const MAX_FIELD_BYTES: usize = 32;
const MAX_NOTE_BYTES: usize = 60;

/// The committed contents of `_schemas`. Clones are cheap.
#[derive(Clone, Default)]
pub(super) struct Schemas {
    decoder: Rc<Decoder>,
    topic_id: Option<Uuid>,
    next_offset: i64,
}

impl Schemas {
    /// Applies the new records of the topic.
    pub fn updated(&self, world: &World, nodes: &Nodes) -> Self {
        let Some((topic_id, _, log)) = nodes.find(TOPIC, 0) else { return Self::default() };
        let is_same_log = self.topic_id == Some(topic_id) && log.end_offset >= self.next_offset;
        let mut next = if is_same_log { self.clone() } else { Self { topic_id: Some(topic_id), ..Self::default() } };
        if log.high_watermark <= next.next_offset {
            return next;
        }
        for record in records::read_first_partition(TOPIC, next.next_offset, world, nodes).unwrap_or_default() {
            match (record.state, &record.key) {
                (BatchState::Open, _) => break,
                (BatchState::Plain | BatchState::Committed, Some(key)) => {
                    let value = record.value.as_ref().map(|value| &value.bytes[..]);
                    Rc::make_mut(&mut next.decoder).apply(&key.bytes, value);
                }
                _ => {}
            }
            next.next_offset = record.offset + 1;
        }
        next
    }

    /// `None` if the cluster does not use the registry.
    pub fn card(&self, world: &World) -> Option<RegistryCard> {
        let registry = world.registry();
        let requests = registry.activity().requests;
        let subjects: BTreeSet<_> =
            self.decoder.catalog().active_versions().map(|version| &version.subject).collect_set();
        (requests > 0 || !subjects.is_empty()).then(|| RegistryCard {
            is_running: registry.catalog().is_some(),
            error: registry.failure().map(Into::into),
            subjects: subjects.len(),
            requests,
            next_offset: self.next_offset,
            last_rejection_micros: registry.activity().rejections.front().map(|(at, _)| at.as_micros()),
        })
    }

    /// `None` unless the bytes match a schema of the registry.
    pub fn to_json(&self, bytes: &[u8]) -> Option<String> {
        self.topic_id?;
        self.decoder.preview(bytes)
    }

    /// Adds the JSON to a complete key or value, and then truncates both forms.
    pub fn decode_and_truncate(&self, content: &mut Content, max_len: usize) {
        if !content.is_truncated() {
            content.decoded = self.to_json(&content.bytes).map(|json| Box::new(Content::new(json.as_bytes(), max_len)));
            content.has_schema = content.decoded.is_some();
        }
        content.bytes.truncate(max_len);
    }

    /// `None` unless the content is complete, and has a known schema id or is a JSON object.
    pub fn layout(&self, content: &Content) -> Option<ByteLayout> {
        let bytes = (!content.is_truncated()).then_some(&content.bytes)?;
        let Some((id, payload)) = split_schema_id(bytes) else {
            let spans = Some(locate_json_fields(bytes)).filter(|spans| !spans.is_empty())?;
            return Some(ByteLayout { format: None, prefix: Vec::new(), payload: split(bytes, spans), error: None });
        };
        let format = self.decoder.catalog().find_id(id)?.schema_type;
        let prefix = vec![Span::new("magic", 1, "byte"), Span::new("schema id", 4, &id.to_string())];
        Some(ByteLayout {
            format: Some(format),
            prefix: split(&bytes[..bytes.len() - payload.len()], prefix),
            payload: split(payload, self.decoder.schema(id).ok()?.locate_fields(payload)),
            error: self.decoder.decode(bytes).err().map(String::from),
        })
    }
}

fn split(mut bytes: &[u8], mut spans: Vec<Span>) -> Vec<FieldBytes> {
    spans.truncate(MAX_FIELDS);
    let rest = bytes.len() - spans.iter().map(|span| span.length).sum::<usize>();
    if rest > 0 {
        spans.push(Span::new(if spans.is_empty() { "data" } else { "the rest" }, rest, &text::count(rest, "byte")));
    }
    let mut fields = Vec::new();
    for Span { name, length, note } in spans {
        let [name, note] = [name, note].map(|label| text::escape(label.as_bytes(), MAX_NOTE_BYTES));
        fields.push(FieldBytes { name, note, first_bytes: bytes[..length.min(MAX_FIELD_BYTES)].to_vec(), length });
        bytes = &bytes[length..];
    }
    fields
}

impl fmt::Debug for Schemas {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{TOPIC} before offset {}", self.next_offset)
    }
}
