//! Schemas in Avro, Protobuf and JSON Schema: parsing, compatibility checks, encoding and decoding.
//!
//! The *writer* is the schema with which data was encoded, and the *reader* is the schema of the program that decodes
//! it. Libraries parse and decode. The checks are ours, because they must name the field and the rule.

mod avro;
mod comparison;
mod data;
mod json;
mod json_text;
mod protobuf;
mod sample;

use serde::{Deserialize, Serialize};

pub use avro::is_inlined_avro;
pub use comparison::{Budget, Incompatibility, TooComplex};
pub use data::{Data, Span};
pub use json_text::locate_json_fields;

/// With its quotes escaped, a schema of this size still fits into a record of Kafka's default limit.
const MAX_SCHEMA_BYTES: usize = 400_000;
/// The parsers copy a namespace into each name within it.
const MAX_NAME_BYTES: usize = 500;
/// [`Schema::locate_fields`] stops after this many fields.
const MAX_SPANS: usize = 100;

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

shore_base::message_error! {
    /// Why a text is not a schema.
    pub struct InvalidSchema;
}

shore_base::message_error! {
    /// Why data cannot be encoded or decoded with a schema.
    pub struct DataError;
}

impl Schema {
    /// Each import must come after those that it uses. Protobuf may also be a file descriptor in Base64.
    pub fn parse(format: Format, text: &str, imports: &[Import<'_>]) -> Result<Self, InvalidSchema> {
        check_size(text)?;
        let parsed = match format {
            Format::Avro => Parsed::Avro(avro::Avro::parse(text, imports)?),
            Format::Json => Parsed::Json(json::JsonSchema::parse(text, imports)?),
            Format::Protobuf => Parsed::Protobuf(protobuf::Protobuf::parse(text, imports)?),
        };
        let text = match &parsed {
            Parsed::Protobuf(protobuf) => protobuf.text.clone(),
            Parsed::Avro(_) | Parsed::Json(_) => json_text::minify(text),
        };
        Ok(Self { text, parsed })
    }

    /// Refuses an Avro field whose default has another type. [`Self::parse`] accepts it, so that stored schemas stay usable.
    pub fn check_defaults(&self) -> Result<(), InvalidSchema> {
        self.as_avro().map_or(Ok(()), avro::Avro::check_defaults).map_err(InvalidSchema)
    }

    /// The language of this schema.
    pub fn format(&self) -> Format {
        match self.parsed {
            Parsed::Avro(_) => Format::Avro,
            Parsed::Json(_) => Format::Json,
            Parsed::Protobuf(_) => Format::Protobuf,
        }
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
        self.check_reading_within(writer, &mut Budget::default())
    }

    /// Like [`Self::check_reading`], with a limit that several checks share.
    pub fn check_reading_within(&self, writer: &Self, budget: &mut Budget) -> Result<Vec<Incompatibility>, TooComplex> {
        // A check can begin with a pass over both schemas.
        budget.spend((self.text().len() + writer.text().len()) / 32)?;
        match (&self.parsed, &writer.parsed) {
            (Parsed::Avro(reader), Parsed::Avro(writer)) => avro::check_reading(reader, writer, budget),
            (Parsed::Json(reader), Parsed::Json(writer)) => json::check_reading(reader, writer, budget),
            (Parsed::Protobuf(reader), Parsed::Protobuf(writer)) => Ok(protobuf::check_reading(reader, writer)),
            _ => Ok(vec![Incompatibility::new("SCHEMA_TYPE_CHANGED", "the schema", "has another format")]),
        }
    }

    /// Decodes the bytes that follow the schema id.
    pub fn decode(&self, payload: &[u8]) -> Result<Data, DataError> {
        let data = match &self.parsed {
            Parsed::Avro(avro) => avro.decode(payload),
            Parsed::Json(_) => serde_json::from_slice(payload).map(Data::Json).map_err(|error| error.to_string()),
            Parsed::Protobuf(protobuf) => protobuf.decode(payload),
        };
        data.map_err(DataError)
    }

    /// Converts Avro's JSON encoding to the bytes that follow the schema id. Fails for the other formats.
    pub fn encode(&self, value: &serde_json::Value) -> Result<Vec<u8>, DataError> {
        self.as_avro()?.encode(value).map_err(DataError)
    }

    /// The inverse of [`Self::encode`].
    pub fn decode_to_avro_json(&self, payload: &[u8]) -> Result<Data, DataError> {
        self.as_avro()?.decode_to_json(payload).map_err(DataError)
    }

    /// Encodes the members of a flat JSON object for which the schema has a field. The other fields get their
    /// defaults. Fails for a JSON Schema.
    pub fn encode_fields(&self, object: &[u8]) -> Result<Vec<u8>, DataError> {
        let available = serde_json::from_slice(object).map_err(|error| error.to_string())?;
        match &self.parsed {
            Parsed::Protobuf(protobuf) => protobuf.encode_fields(&available).map_err(DataError),
            Parsed::Avro(_) | Parsed::Json(_) => self.as_avro()?.encode_fields(&available).map_err(DataError),
        }
    }

    /// Splits a payload into its top-level fields. The spans may end before the payload does.
    pub fn locate_fields(&self, payload: &[u8]) -> Vec<Span> {
        match &self.parsed {
            Parsed::Avro(avro) => avro.locate_fields(payload),
            Parsed::Json(_) => locate_json_fields(payload),
            Parsed::Protobuf(protobuf) => protobuf.locate_fields(payload),
        }
    }

    /// The top-level fields of the record, of the object, or of the first message.
    pub fn field_names(&self) -> Vec<String> {
        match &self.parsed {
            Parsed::Avro(avro) => avro.fields().iter().map(|field| field.name.clone()).collect(),
            Parsed::Json(_) => {
                let root = parse_json(&self.text).unwrap_or_default();
                root["properties"].as_object().into_iter().flat_map(|properties| properties.keys()).cloned().collect()
            }
            Parsed::Protobuf(protobuf) => protobuf.field_names(),
        }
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
    /// In the order of a menu.
    pub const ALL: [Self; 3] = [Self::Avro, Self::Protobuf, Self::Json];

    /// The inverse of [`Self::name`].
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|format| format.name() == name)
    }

    /// The name in an action.
    pub fn name(self) -> &'static str {
        match self {
            Self::Avro => "avro",
            Self::Json => "json",
            Self::Protobuf => "protobuf",
        }
    }

    /// The name in a sentence.
    pub fn label(self) -> &'static str {
        match self {
            Self::Avro => "Avro",
            Self::Json => "JSON Schema",
            Self::Protobuf => "Protobuf",
        }
    }

    /// Lays out a result of [`Schema::text`] with one line for each field.
    pub fn indent(self, text: &str) -> String {
        match self {
            Self::Avro | Self::Json => json_text::indent(text),
            Self::Protobuf => text.to_owned(),
        }
    }

    /// Maps all results of [`Schema::text`] that spell the same schema to the same text.
    pub fn normalize(self, text: &str) -> String {
        let normalized = match self {
            Self::Avro => avro::normalize(&json_text::quote_long_numbers(text)).ok(),
            Self::Json => parse_json(&json_text::quote_long_numbers(text)).ok(),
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
