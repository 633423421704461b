//! Decides whether an application with an Avro reader schema can read a value.

use std::sync::Arc;
use std::task::{Poll, ready};

use shore_base::SmallMap;
use shore_registry::schema::{Format, Schema, split_schema_id};
use shore_registry::{RegistryClient, RegistryError};

#[derive(Clone)]
pub(super) struct Deserializer {
    pub registry: RegistryClient,
    reader: Arc<Schema>,
    /// Whether the reader can read the schema with each id.
    verdicts: SmallMap<i32, Result<(), String>>,
}

impl Deserializer {
    pub(super) fn new(text: &str) -> Result<Self, String> {
        let reader =
            Schema::parse(Format::Avro, text, &[]).map_err(|reason| format!("the schema is invalid: {reason}"))?;
        let registry = RegistryClient::new(shore_registry::URL);
        Ok(Self { registry, reader: Arc::new(reader), verdicts: SmallMap::new() })
    }

    /// Pending while the writer's schema is being fetched.
    pub(super) fn read(&mut self, value: &[u8]) -> Poll<Result<(), RegistryError>> {
        let (id, payload) =
            split_schema_id(value).ok_or_else(|| RegistryError::permanent("the value has no schema id".to_owned()))?;
        let writer = ready!(self.registry.fetch(id))?;
        let verdict = self.verdicts.entry(id).or_insert_with(|| check_reading(&self.reader, &writer));
        let decoded = verdict.clone().and_then(|()| Ok(writer.decode(payload)?));
        Poll::Ready(decoded.map(drop).map_err(RegistryError::permanent))
    }
}

fn check_reading(reader: &Schema, writer: &Schema) -> Result<(), String> {
    let conflicts = reader.check_reading(writer).map_err(|_| "the schemas are too complex to compare")?;
    conflicts.first().map_or(Ok(()), |conflict| Err(format!("{} {}", conflict.path, conflict.problem)))
}
