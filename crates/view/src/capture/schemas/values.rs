//! Converts between the JSON in the dialog that sends a record, and the bytes of a key or a value.

use shore_registry::Version;
use shore_registry::schema::{prepend_schema_id, split_schema_id};

use super::Schemas;
use crate::message::{Conversion, SchemaChoice};

impl Schemas {
    pub fn choices(&self) -> Vec<SchemaChoice> {
        let versions = self.decoder.catalog().active_versions();
        let choice = |it: &Version| SchemaChoice {
            id: it.id,
            subject: it.subject.clone(),
            version: it.version,
            format: it.schema_type,
        };
        versions.map(choice).collect()
    }

    pub fn convert(&self, id: i32, conversion: &Conversion) -> Result<Vec<u8>, String> {
        let schema = self.decoder.schema(id)?;
        Ok(match conversion {
            Conversion::Sample => schema.sample().into(),
            Conversion::Decode(bytes) => schema.decode_text(payload(bytes, id).ok_or("it has another schema")?)?.into(),
            Conversion::Encode { text, original } => {
                let original = original.as_deref().and_then(|bytes| payload(bytes, id));
                prepend_schema_id(id, &schema.encode_text(text, original)?)
            }
        })
    }
}

/// `None` unless the bytes have this schema id.
fn payload(bytes: &[u8], id: i32) -> Option<&[u8]> {
    split_schema_id(bytes).filter(|(own, _)| *own == id).map(|(_, payload)| payload)
}
