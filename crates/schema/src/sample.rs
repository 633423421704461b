//! Values that a person edits: a sample to start from, and the conversion between JSON text and the binary form.

use crate::{Data, DataError, Parsed, Schema, parse_json};

impl Schema {
    /// The message types of a Protobuf schema. The other methods take an index into this list as `message`, and ignore
    /// it for other formats.
    pub fn message_names(&self) -> Vec<String> {
        if let Parsed::Protobuf(protobuf) = &self.parsed { protobuf.message_names() } else { Vec::new() }
    }

    /// The message type of the bytes that follow the schema id. They may be truncated.
    pub fn message_of(&self, payload: &[u8]) -> Option<usize> {
        if let Parsed::Protobuf(protobuf) = &self.parsed { protobuf.message_of(payload) } else { None }
    }

    /// A value that fits the schema, as indented JSON. That of a huge or endless schema may need corrections.
    pub fn sample(&self, message: usize) -> String {
        indent(&match &self.parsed {
            Parsed::Avro(avro) => avro.sample(),
            Parsed::Json(json) => json.sample(),
            Parsed::Protobuf(protobuf) => protobuf.sample(message),
        })
    }

    /// The name of each top-level field, and its type in a few words.
    pub fn field_types(&self, message: usize) -> Vec<(String, String)> {
        match &self.parsed {
            Parsed::Avro(avro) => avro.field_types(),
            Parsed::Json(json) => json.field_types(),
            Parsed::Protobuf(protobuf) => protobuf.field_types(message),
        }
    }

    /// The bytes that follow the schema id, as a text for [`Self::encode_text`].
    pub fn decode_text(&self, payload: &[u8]) -> Result<String, DataError> {
        match &self.parsed {
            Parsed::Avro(avro) => {
                let mut data = self.decode_to_avro_json(payload)?;
                avro.logical_types().decode_decimals(&mut data)?;
                Ok(indent(&data))
            }
            Parsed::Json(_) => String::from_utf8(payload.to_vec()).map_err(|error| DataError(error.to_string())),
            Parsed::Protobuf(_) => self.decode(payload).map(|data| indent(&data)),
        }
    }

    /// Converts JSON to the bytes that follow the schema id. Avro needs its own JSON encoding. `original` is the
    /// payload that the text was decoded from.
    pub fn encode_text(&self, text: &str, message: usize, original: Option<&[u8]>) -> Result<Vec<u8>, DataError> {
        let value = parse_json(text)?;
        let payload = match &self.parsed {
            Parsed::Avro(avro) => {
                let mut data = Data::from_value(value);
                avro.logical_types().encode_decimals(&mut data)?;
                avro.encode(&data.to_value())
            }
            Parsed::Json(json) => json.check_value(&value).map(|()| text.into()),
            Parsed::Protobuf(protobuf) => protobuf.encode(&value, message, original),
        };
        payload.map_err(DataError)
    }
}

/// Joins the values or the types that a field can have.
pub(crate) fn alternatives(choices: impl Iterator<Item = impl ToString>) -> String {
    const MAX_LISTED: usize = 8;
    let mut listed: Vec<String> = choices.take(MAX_LISTED + 1).map(|choice| choice.to_string()).collect();
    if let Some(excess) = listed.get_mut(MAX_LISTED) {
        *excess = "others".to_owned();
    }
    listed.join(" or ")
}

fn indent(data: &Data) -> String {
    serde_json::to_string_pretty(data).expect("all keys are strings")
}

/// Limits a sample, because a schema can be recursive, or expand exponentially.
#[derive(Clone, Copy)]
pub(crate) struct SampleBudget {
    depth: u32,
    values: usize,
}

impl SampleBudget {
    pub const FULL: Self = Self { depth: 0, values: 1_000_000 };

    /// The budget for each of so many parts of a value. `None` if it is used up.
    pub fn share(self, parts: usize) -> Option<Self> {
        const MAX_DEPTH: u32 = 30;
        let part = Self { depth: self.depth + 1, values: self.values / parts.max(1) };
        (part.depth < MAX_DEPTH && part.values > 0).then_some(part)
    }

    /// Whether optional fields and collections still get a value.
    pub fn wants_optional(self) -> bool {
        const MAX_OPTIONAL_DEPTH: u32 = 4;
        const MIN_VALUES: usize = 1_000;
        self.depth <= MAX_OPTIONAL_DEPTH && self.values >= MIN_VALUES
    }
}
