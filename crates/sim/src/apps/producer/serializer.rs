//! Writes generated values in Avro or Protobuf, with a schema that it registers under `TOPIC-value`.

use std::sync::Arc;
use std::task::{Poll, ready};

use bytes::Bytes;
use shore_base::{Duration, Instant, Random};
use shore_registry::schema::{Format, Schema, prepend_schema_id};
use shore_registry::{RegistryClient, RegistryError};

use super::ProducerSpec;

const RETRY_BACKOFF: Duration = Duration::from_secs(1);

#[derive(Clone)]
pub(super) struct Serializer {
    pub registry: RegistryClient,
    text: String,
    phase: Phase,
}

#[derive(Clone)]
enum Phase {
    Registering,
    RetryAt(Instant),
    Ready(i32, Arc<Schema>),
    Rejected,
}

impl Serializer {
    /// `None` for a producer of plain values.
    pub(super) fn of(spec: &ProducerSpec) -> Option<Self> {
        let registry = RegistryClient::new(shore_registry::URL).with_format(spec.format?);
        Some(Self { registry, text: spec.schema_text()?, phase: Phase::Registering })
    }

    /// Continues the registration, and returns the result of each attempt once.
    pub(super) fn register(&mut self, now: Instant, topic: &str) -> Option<Result<(), String>> {
        if self.retry_at().is_some_and(|at| at <= now) {
            self.phase = Phase::Registering;
        }
        let Phase::Registering = self.phase else { return None };
        let Poll::Ready(result) = self.try_to_register(topic) else { return None };
        if let Err(error) = &result {
            self.phase = if error.is_retriable { Phase::RetryAt(now + RETRY_BACKOFF) } else { Phase::Rejected };
        }
        let advice = if matches!(self.phase, Phase::Rejected) { ". Restart the producer to try again" } else { "" };
        Some(result.map_err(|error| error.message + advice))
    }

    fn try_to_register(&mut self, topic: &str) -> Poll<Result<(), RegistryError>> {
        let id = ready!(self.registry.register(&format!("{topic}-value"), &self.text))?;
        self.phase = Phase::Ready(id, ready!(self.registry.fetch(id))?);
        Poll::Ready(Ok(()))
    }

    pub(super) fn is_ready(&self) -> bool {
        matches!(self.phase, Phase::Ready(..))
    }

    pub(super) fn retry_at(&self) -> Option<Instant> {
        if let Phase::RetryAt(at) = self.phase { Some(at) } else { None }
    }

    pub(super) fn serialize(&self, object: &[u8]) -> Result<Bytes, String> {
        let Phase::Ready(id, schema) = &self.phase else { unreachable!("no record is due before the registration") };
        Ok(prepend_schema_id(*id, &schema.encode_fields(object)?).into())
    }
}

/// Refuses a schema that does not fit the generated values.
pub(super) fn check(spec: &ProducerSpec) -> Result<(), String> {
    let format = match spec.format {
        None if spec.schema.is_none() => return Ok(()),
        None | Some(Format::Json) => return Err("a producer with a schema needs format=avro or format=protobuf".into()),
        Some(format) => format,
    };
    let text = spec.schema_text().ok_or("noise has no fields for a schema; use another generator")?;
    let schema = Schema::parse(format, &text, &[]).map_err(|reason| format!("the schema is invalid: {reason}"))?;
    let (_, sample) = spec.generator.record(&mut Random::stream(0, "sample"), &spec.name, 0, spec.keys);
    let encoded = schema.encode_fields(&spec.generator.to_object(sample));
    encoded.map_err(|reason| format!("the schema does not fit the records: {reason}"))?;
    let generated: Vec<&str> =
        spec.generator.record_type().iter().flat_map(|(_, fields)| fields.iter().map(|(name, _)| *name)).collect();
    if !schema.field_names().iter().any(|name| generated.contains(&name.as_str())) {
        return Err(format!("the schema needs at least one of the fields {}", generated.join(", ")));
    }
    Ok(())
}

impl ProducerSpec {
    /// The chosen schema, or else one with all fields of the generator.
    fn schema_text(&self) -> Option<String> {
        let (name, fields) = self.generator.record_type()?;
        let default = match self.format? {
            Format::Avro => {
                let fields = fields.iter().map(|(name, kind)| format!(r#"{{"name":"{name}","type":"{kind}"}}"#));
                format!(r#"{{"type":"record","name":"{name}","fields":[{}]}}"#, Vec::from_iter(fields).join(","))
            }
            Format::Protobuf => {
                let mut body = String::new();
                for (number, (name, kind)) in (1..).zip(fields) {
                    body += &format!("{} {name} = {number};", kind.replace("int", "int32"));
                }
                format!("syntax = 'proto3'; message {name} {{ {body} }}")
            }
            Format::Json => return None,
        };
        Some(self.schema.clone().unwrap_or(default))
    }
}
