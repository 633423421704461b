//! Decides whether an application with an Avro reader schema can read a value.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::task::{Poll, ready};

use shore_registry::RegistryClient;
use shore_registry::schema::{Format, Schema, split_schema_id};

#[derive(Clone)]
pub(super) struct Deserializer {
    pub registry: RegistryClient,
    reader: Arc<Schema>,
    readable_ids: BTreeSet<i32>,
}

impl Deserializer {
    pub fn new(text: &str) -> Result<Self, String> {
        let reader =
            Schema::parse(Format::Avro, text, &[]).map_err(|reason| format!("the schema is invalid: {reason}"))?;
        let registry = RegistryClient::new(shore_registry::URL);
        Ok(Self { registry, reader: Arc::new(reader), readable_ids: BTreeSet::new() })
    }

    /// Pending while the writer's schema is being fetched.
    pub fn read(&mut self, value: &[u8]) -> Poll<Result<(), String>> {
        let (id, payload) = split_schema_id(value).ok_or("the value has no schema id")?;
        let writer = ready!(self.registry.fetch(id)).map_err(|error| error.message)?;
        if !self.readable_ids.contains(&id) {
            let conflicts = self.reader.check_reading(&writer).map_err(|_| "the schemas are too complex to compare")?;
            if let Some(conflict) = conflicts.first() {
                return Poll::Ready(Err(format!("{} {}", conflict.path, conflict.problem)));
            }
            self.readable_ids.insert(id);
        }
        Poll::Ready(writer.decode(payload).map(drop))
    }
}
