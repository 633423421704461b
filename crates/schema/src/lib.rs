//! Schemas in Avro, Protobuf and JSON Schema: parsing, compatibility checks and decoding.
//!
//! The *writer* is the schema with which data was encoded, and the *reader* is the schema of the program that decodes
//! it. Libraries parse and decode. The checks are ours, because they must name the field and the rule.

#![warn(missing_docs)]

mod avro;
mod comparison;
mod data;
mod json;
mod protobuf;

use serde::{Deserialize, Serialize};

pub use comparison::{Incompatibility, TooComplex};
pub use data::Data;

/// With its quotes escaped, a schema of this size still fits into a record of Kafka's default limit.
const MAX_SCHEMA_BYTES: usize = 400_000;
/// The parsers copy a namespace into each name within it.
const MAX_NAME_BYTES: usize = 500;

/// A valid schema, together with the schemas that it imports.
pub struct Schema {
    text: String,
    parsed: Parsed,
}

enum Parsed {
    Avro(avro::Avro),
    Json(json::JsonSchema),
    Protobuf(protobuf::Protobuf),
}

/// The language of a schema, which the registry calls `schemaType`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
#[expect(missing_docs, reason = "the names say it all")]
pub enum Format {
    #[default]
    Avro,
    Json,
    Protobuf,
}

/// A schema that another one uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Import<'a> {
    /// The name of an Avro type, the path in an `import`, or the URL in a `$ref`.
    pub name: &'a str,
    /// The result of [`Schema::text`].
    pub text: &'a str,
}

impl Schema {
    /// Each import must come after those that it uses. Protobuf may also be a file descriptor in Base64.
    pub fn parse(format: Format, text: &str, imports: &[Import<'_>]) -> Result<Self, String> {
        check_size(text)?;
        let parsed = match format {
            Format::Avro => Parsed::Avro(avro::Avro::parse(text, imports)?),
            Format::Json => Parsed::Json(json::JsonSchema::parse(text, imports)?),
            Format::Protobuf => Parsed::Protobuf(protobuf::Protobuf::parse(text, imports)?),
        };
        let text = match &parsed {
            Parsed::Protobuf(protobuf) => protobuf.text.clone(),
            Parsed::Avro(_) | Parsed::Json(_) => minify_json(text),
        };
        Ok(Self { text, parsed })
    }

    /// The text to store, in a standard layout.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The file descriptor of a Protobuf schema, in Base64.
    pub fn descriptor(&self) -> Option<String> {
        match &self.parsed {
            Parsed::Protobuf(protobuf) => Some(protobuf.descriptor()),
            Parsed::Avro(_) | Parsed::Json(_) => None,
        }
    }

    /// Returns the first reasons why this schema cannot read all data of `writer`, or none if it can.
    pub fn check_reading(&self, writer: &Self) -> Result<Vec<Incompatibility>, TooComplex> {
        match (&self.parsed, &writer.parsed) {
            (Parsed::Avro(reader), Parsed::Avro(writer)) => avro::check_reading(reader, writer),
            (Parsed::Json(reader), Parsed::Json(writer)) => json::check_reading(reader, writer),
            (Parsed::Protobuf(reader), Parsed::Protobuf(writer)) => Ok(protobuf::check_reading(reader, writer)),
            _ => Ok(vec![Incompatibility::new("SCHEMA_TYPE_CHANGED", "the schema", "has another format")]),
        }
    }

    /// Decodes the bytes that follow the schema id.
    pub fn decode(&self, payload: &[u8]) -> Result<Data, String> {
        match &self.parsed {
            Parsed::Avro(avro) => avro.decode(payload),
            Parsed::Json(_) => serde_json::from_slice(payload).map(Data::Json).map_err(|error| error.to_string()),
            Parsed::Protobuf(protobuf) => protobuf.decode(payload),
        }
    }

    /// Converts Avro's JSON encoding to the bytes that follow the schema id. Fails for the other formats.
    pub fn encode(&self, value: &serde_json::Value) -> Result<Vec<u8>, String> {
        self.as_avro()?.encode(value)
    }

    /// The inverse of [`Self::encode`].
    pub fn decode_to_avro_json(&self, payload: &[u8]) -> Result<Data, String> {
        self.as_avro()?.decode_to_json(payload)
    }

    fn as_avro(&self) -> Result<&avro::Avro, &'static str> {
        match &self.parsed {
            Parsed::Avro(avro) => Ok(avro),
            Parsed::Json(_) => Err("the schema is a JSON Schema, and not Avro"),
            Parsed::Protobuf(_) => Err("the schema is Protobuf, and not Avro"),
        }
    }
}

impl Format {
    /// Maps all results of [`Schema::text`] that spell the same schema to the same text.
    pub fn normalize(self, text: &str) -> String {
        let normalized = match self {
            Self::Avro => avro::normalize(text).ok(),
            Self::Json => parse_json(text).ok(),
            Self::Protobuf => None,
        };
        normalized.map_or_else(|| text.to_owned(), |value| value.to_string())
    }
}

/// Splits a key or a value in the registry's wire format into its schema id and its payload.
pub fn split_schema_id(bytes: &[u8]) -> Option<(i32, &[u8])> {
    let (id, payload) = bytes.strip_prefix(&[0])?.split_first_chunk()?;
    Some((i32::from_be_bytes(*id), payload))
}

/// The inverse of [`split_schema_id`].
pub fn prepend_schema_id(id: i32, payload: &[u8]) -> Vec<u8> {
    [&[0][..], &id.to_be_bytes(), payload].concat()
}

fn check_size(text: &str) -> Result<(), String> {
    if text.len() > MAX_SCHEMA_BYTES {
        return Err(format!("it has more than {MAX_SCHEMA_BYTES} bytes; move some types into references"));
    }
    Ok(())
}

fn check_name_length(name: &str) -> Result<(), String> {
    if name.len() > MAX_NAME_BYTES {
        return Err(format!("the name {name:.40}... has more than {MAX_NAME_BYTES} bytes; shorten it"));
    }
    Ok(())
}

/// serde_json limits the nesting, and thus the recursion of everything that walks the result.
fn parse_json(text: &str) -> Result<serde_json::Value, String> {
    serde_json::from_str(text).map_err(|error| format!("it cannot be read as JSON: {error}"))
}

/// Keeps the order of the keys, which printing a parsed value would not.
fn minify_json(text: &str) -> String {
    let mut minified = String::new();
    let mut is_in_string = false;
    let mut is_escaped = false;
    for character in text.chars() {
        if is_in_string || !character.is_ascii_whitespace() {
            minified.push(character);
        }
        is_in_string ^= character == '"' && !is_escaped;
        is_escaped = character == '\\' && !is_escaped;
    }
    minified
}
