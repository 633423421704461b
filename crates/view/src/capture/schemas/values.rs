//! Converts between the JSON in the dialog that sends a record, and the bytes of a key or a value.

use shore_registry::Version;
use shore_registry::schema::{prepend_schema_id, split_schema_id};
use shore_sim::World;

use super::Schemas;
use crate::capture::Nodes;
use crate::capture::records::{self, RecoveredLogs};
use crate::message::{Conversion, Direction, RecordFilter, RecordQuery, SchemaChoice, SchemaType, SeekTarget};

/// Some of a topic's newest records can be markers or tombstones.
const SEARCHED_RECORDS: usize = 10;

pub fn choices(world: &World, nodes: &Nodes, recovered: &mut RecoveredLogs) -> Vec<SchemaChoice> {
    let decoder = &nodes.schemas.decoder;
    let mut choices = Vec::new();
    for version in decoder.catalog().active_versions() {
        let schema = decoder.schema(version.id);
        let names = schema.as_ref().map(|schema| schema.message_names()).unwrap_or_default();
        let has_several = names.len() > 1;
        let used = has_several.then(|| newest_message_name(version, world, nodes, recovered)).flatten();
        let default = names.iter().position(|name| Some(name) == used.as_ref()).unwrap_or(0);
        choices.extend((0..names.len().max(1)).map(|message| SchemaChoice {
            value_type: SchemaType { id: version.id, message },
            message_name: names.get(message).filter(|_| has_several).cloned(),
            is_default: message == default,
            subject: version.subject.clone(),
            version: version.version,
            format: version.schema_type,
            fields: schema.as_ref().map(|schema| schema.field_types(message)).unwrap_or_default(),
        }));
    }
    choices
}

/// The message type of the newest record in the topic of a subject.
fn newest_message_name(
    version: &Version,
    world: &World,
    nodes: &Nodes,
    recovered: &mut RecoveredLogs,
) -> Option<String> {
    let (topic, part) = version.subject.rsplit_once('-')?;
    let query = RecordQuery {
        topic: topic.into(),
        partition: None,
        from: SeekTarget::End,
        direction: Direction::Older,
        limit: SEARCHED_RECORDS,
        filter: RecordFilter::default(),
    };
    records::read(&query, world, nodes, recovered)?.records.iter().rev().find_map(|record| {
        let content = if part == "key" { &record.key } else { &record.value };
        let (id, payload) = split_schema_id(&content.as_ref()?.bytes)?;
        let schema = nodes.schemas.decoder.schema(id).ok()?;
        schema.message_names().into_iter().nth(schema.message_of(payload)?)
    })
}

impl Schemas {
    /// The type of a conversion's result.
    pub fn type_of(&self, chosen: SchemaType, conversion: &Conversion) -> SchemaType {
        let Conversion::Decode(bytes) = conversion else { return chosen };
        let message = || self.decoder.schema(chosen.id).ok()?.message_of(payload(bytes, chosen.id)?);
        SchemaType { message: message().unwrap_or(0), ..chosen }
    }

    pub fn convert(&self, SchemaType { id, message }: SchemaType, conversion: &Conversion) -> Result<Vec<u8>, String> {
        let schema = self.decoder.schema(id)?;
        Ok(match conversion {
            Conversion::Sample => schema.sample(message).into(),
            Conversion::Decode(bytes) => schema.decode_text(payload(bytes, id).ok_or("it has another schema")?)?.into(),
            Conversion::Encode { text, original } => {
                let original = original.as_deref().and_then(|bytes| payload(bytes, id));
                prepend_schema_id(id, &schema.encode_text(text, message, original)?)
            }
        })
    }
}

/// `None` unless the bytes have this schema id.
fn payload(bytes: &[u8], id: i32) -> Option<&[u8]> {
    split_schema_id(bytes).filter(|(own, _)| *own == id).map(|(_, payload)| payload)
}
