//! `kafka-avro-console-producer` and `kafka-avro-console-consumer`: the console tools, with a conversion between Avro's
//! JSON encoding and the registry's wire format. They need HTTP, which only the shell provides.

use std::task::{Poll, ready};

use bytes::Bytes;
use shore_client::{ConsumedRecord, Record};
use shore_registry::RegistryClient;
use shore_registry::schema::{Format, Schema, prepend_schema_id, split_schema_id};

use super::{console_consumer, console_producer};
use crate::failure::{Failure, Stop};
use crate::options::{Args, Tool, parse_number};
use crate::process::Io;
use crate::properties::Properties;

pub const PRODUCER: Tool = Tool {
    name: "avro-console-producer",
    about: "Sends each line of JSON as an Avro record.",
    more_options: "
--property KEY=VALUE  Required: value.schema, value.schema.file or value.schema.id. With parse.key, the same for the key, or key.serializer. Also schema.registry.url, auto.register.schemas, and each --reader-property.",
    renamed: (
        &[("producer.config", "command-config"), ("producer-property", "command-property")],
        console_producer::TOOL.renamed.1,
    ),
    implied_files: |args| {
        let mut properties = Properties::of_format(args, "reader").unwrap_or_default();
        ["key.schema.file", "value.schema.file"].into_iter().filter_map(|key| properties.take(key)).collect()
    },
    ..console_producer::TOOL
};

pub const CONSUMER: Tool = Tool {
    name: "avro-console-consumer",
    about: "Prints Avro records as JSON.",
    more_options: "
--property KEY=VALUE  schema.registry.url, print.schema.ids, schema.id.separator, key.deserializer, and each --formatter-property.",
    renamed: (
        &[("consumer.config", "command-config"), ("consumer-property", "command-property")],
        console_consumer::TOOL.renamed.1,
    ),
    ..console_consumer::TOOL
};

const STRING_SERIALIZER: &str = "org.apache.kafka.common.serialization.StringSerializer";
const STRING_DESERIALIZER: &str = "org.apache.kafka.common.serialization.StringDeserializer";

type Converted<T> = Poll<Result<T, Failure>>;

#[derive(Clone)]
pub(super) struct AvroWriter {
    /// `None` for keys that are sent as text.
    key: Option<SchemaSource>,
    value: SchemaSource,
    registers_schemas: bool,
}

#[derive(Clone)]
enum SchemaSource {
    Id(i32),
    Text { subject: String, text: String },
}

#[derive(Clone)]
pub(super) struct AvroReader {
    decodes_keys: bool,
    decodes_values: bool,
    /// Only if the schema ids are printed.
    id_separator: Option<String>,
}

impl AvroWriter {
    /// Takes its own properties. `None` for the plain console producer.
    pub fn of(args: &Args, properties: &mut Properties, io: &mut Io) -> Result<Option<Self>, Stop> {
        if args.tool.name != PRODUCER.name {
            return Ok(None);
        }
        take_registry_url(properties, io);
        let key = match properties.take("key.serializer").as_deref() {
            None if peek_flag(properties, "parse.key")? => Some(SchemaSource::take("key", args, properties)?),
            None | Some(STRING_SERIALIZER) => None,
            Some(class) => {
                let failure = Failure::terse(format!("The key.serializer {class} is not supported."));
                return Err(failure.with_hint(format!("Use {STRING_SERIALIZER}, or key.schema for Avro.")).into());
            }
        };
        let value = SchemaSource::take("value", args, properties)?;
        let registers_schemas = properties.flag("auto.register.schemas")?.or(properties.flag("auto.register")?);
        Ok(Some(Self { key, value, registers_schemas: registers_schemas.unwrap_or(true) }))
    }

    pub fn encode(&self, io: &mut Io, record: &Record) -> Converted<Record> {
        let mut record = record.clone();
        for (source, part) in [(self.key.as_ref(), &mut record.key), (Some(&self.value), &mut record.value)] {
            if let (Some(source), Some(json)) = (source, part) {
                *json = ready!(self.encode_part(&mut io.registry, source, json))?;
            }
        }
        Poll::Ready(Ok(record))
    }

    fn encode_part(&self, registry: &mut RegistryClient, source: &SchemaSource, json: &[u8]) -> Converted<Bytes> {
        let invalid =
            |reason: String| failure(format!("Cannot encode '{:.200}': {reason}", String::from_utf8_lossy(json)));
        let value = serde_json::from_slice(json).map_err(|error| {
            invalid(error.to_string()).with_hint("Write one JSON value in each line. A string needs double quotes.")
        })?;
        let id = match source {
            SchemaSource::Id(id) => Ok(*id),
            SchemaSource::Text { subject, text } if self.registers_schemas => ready!(registry.register(subject, text)),
            SchemaSource::Text { subject, text } => ready!(registry.look_up(subject, text)),
        };
        let id = id.map_err(failure)?;
        let payload = ready!(registry.fetch(id)).map_err(failure)?.encode(&value).map_err(|error| invalid(error.0))?;
        Poll::Ready(Ok(prepend_schema_id(id, &payload).into()))
    }
}

impl SchemaSource {
    /// `part` is `key` or `value`.
    fn take(part: &str, args: &Args, properties: &mut Properties) -> Result<Self, Stop> {
        let text = match ["", ".file", ".id"].map(|suffix| properties.take(&format!("{part}.schema{suffix}"))) {
            [Some(text), None, None] => text,
            [None, Some(path), None] => String::from_utf8_lossy(&args.file(&path)?).into_owned(),
            [None, None, Some(id)] => return Ok(Self::Id(parse_number(&format!("{part}.schema.id"), &id)?)),
            _ => {
                let message = format!("Set exactly one of {part}.schema, {part}.schema.file and {part}.schema.id.");
                let hint = format!(r#"For example: --property {part}.schema='{{"type":"string"}}'"#);
                return Err(Failure::terse(message).with_hint(hint).into());
            }
        };
        Schema::parse(Format::Avro, &text, &[])
            .map_err(|reason| Failure::terse(format!("The {part} schema is invalid: {reason}")))?;
        Ok(Self::Text { subject: format!("{}-{part}", args.required("topic")?), text })
    }
}

impl AvroReader {
    /// Takes its own properties. `None` for the plain console consumers.
    pub fn of(args: &Args, properties: &mut Properties, io: &mut Io) -> Result<Option<Self>, Stop> {
        if args.tool.name != CONSUMER.name {
            return Ok(None);
        }
        take_registry_url(properties, io);
        let separator = properties.take("schema.id.separator").unwrap_or_else(|| "\t".to_owned());
        let id_separator = properties.flag("print.schema.ids")?.unwrap_or(false).then_some(separator);
        let has_deserializer = |part: &str| {
            args.has(&format!("{part}-deserializer")) || properties.0.contains_key(&format!("{part}.deserializer"))
        };
        let decodes_keys = peek_flag(properties, "print.key")? && !has_deserializer("key");
        let prints_values = properties.clone().flag("print.value")?.unwrap_or(true);
        Ok(Some(Self { decodes_keys, decodes_values: prints_values && !has_deserializer("value"), id_separator }))
    }

    pub fn decode(&self, io: &mut Io, record: &ConsumedRecord) -> Converted<ConsumedRecord> {
        let mut record = record.clone();
        let parts = [("key", self.decodes_keys, &mut record.key), ("value", self.decodes_values, &mut record.value)];
        for (name, is_avro, part) in parts {
            if let Some(bytes) = part.as_mut().filter(|_| is_avro) {
                *bytes = ready!(self.decode_part(&mut io.registry, name, bytes))?;
            }
        }
        Poll::Ready(Ok(record))
    }

    fn decode_part(&self, registry: &mut RegistryClient, name: &str, bytes: &[u8]) -> Converted<Bytes> {
        // People search for the beginning of this message.
        let (id, payload) = split_schema_id(bytes).ok_or_else(|| {
            failure(format!(
                "Unknown magic byte! If the {name} is text, add --{name}-deserializer {STRING_DESERIALIZER}"
            ))
        })?;
        let invalid = |reason: String| failure(format!("Cannot decode the {name} with schema {id}: {reason}"));
        let schema = ready!(registry.fetch(id)).map_err(|error| invalid(error.message))?;
        let mut json = schema.decode_to_avro_json(payload).map_err(|error| invalid(error.0))?.to_json();
        if let Some(separator) = &self.id_separator {
            json += &format!("{separator}{id}");
        }
        Poll::Ready(Ok(json.into()))
    }
}

fn take_registry_url(properties: &mut Properties, io: &mut Io) {
    if let Some(url) = properties.take("schema.registry.url") {
        io.registry = RegistryClient::new(&url);
    }
}

/// Reads a property that the plain tool takes later.
fn peek_flag(properties: &Properties, key: &str) -> Result<bool, Stop> {
    Ok(properties.clone().flag(key)?.unwrap_or(false))
}

fn failure(message: impl ToString) -> Failure {
    Failure::new("org.apache.kafka.common.errors.SerializationException", message.to_string())
}
