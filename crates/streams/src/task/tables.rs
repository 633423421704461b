//! Reads and writes the rows of tables.

use bytes::Bytes;
use shore_java_interpreter::{Exception, Function, Result, Value};

use super::execution::{Execution, NODE_COST};
use super::failure::{Outcome, streams_exception};
use super::{Entry, Origin, Origins, Outgoing, Record, Store, StoreKey};
use crate::classes::split_pair;
use crate::topology::{NodeId, Operation, StoreId, StoreKind, StoreSpec, Window};

/// The result of a lookup. A missing row has a null value and the timestamp -1.
pub(super) struct Found {
    pub value: Value,
    pub timestamp: i64,
    pub origin: Option<Origin>,
}

impl Found {
    pub fn new(value: Value, timestamp: i64, origin: Option<Origin>) -> Self {
        if value.is_null() { Self { value, timestamp: -1, origin: None } } else { Self { value, timestamp, origin } }
    }
}

impl<'a> Execution<'a> {
    /// The source of a table, its `filter` and its `mapValues`.
    pub fn transform_row(&mut self, id: NodeId, mut record: Record) -> Outcome {
        let node = self.node(id);
        record.value = self.transform_value(id, &record.key, record.value)?;
        record.old = match node.store {
            _ if !node.sends_old_values => Value::NULL,
            Some(store) => self.read(store, &record.key)?.value,
            None => self.transform_value(id, &record.key, record.old)?,
        };
        let is_redundant = node.sends_old_values && record.value.is_null() && record.old.is_null();
        if is_redundant && matches!(node.operation, Operation::TableFilter { .. }) {
            return Ok(());
        }
        self.update_table(id, record.timestamp, record)
    }

    fn transform_value(&mut self, id: NodeId, key: &Value, value: Value) -> Result<Value> {
        match &self.node(id).operation {
            Operation::TableMapValues(_) if value.is_null() => Ok(Value::NULL),
            Operation::TableMapValues(mapper) => self.map_value(mapper, key, &value),
            Operation::TableFilter { predicate, keeps } if !value.is_null() => {
                let is_kept = self.call(predicate, [key.clone(), value.clone()])?.boolean()? == *keeps;
                Ok(if is_kept { value } else { Value::Null(value.scalar()) })
            }
            _ => Ok(value),
        }
    }

    /// Takes the old value of a row out of its group, and adds the new value to its group.
    pub fn regroup(&mut self, id: NodeId, selector: &Function, record: &Record) -> Outcome {
        let mut select = |value: &Value| -> Result<Option<(Value, Value)>> {
            let pair =
                if value.is_null() { Value::NULL } else { self.call(selector, [record.key.clone(), value.clone()])? };
            let pair = (!pair.is_null()).then(|| split_pair(&pair)).transpose()?;
            Ok(pair.filter(|(key, value)| !key.is_null() && !value.is_null()))
        };
        let mut added = select(&record.value)?;
        if let Some((key, old)) = select(&record.old)? {
            let value = added.take_if(|(new_key, _)| *new_key == key).map(|(_, value)| value).unwrap_or_default();
            self.forward(id, Record { key, value, old, ..*record })?;
        }
        added.map_or(Ok(()), |(key, value)| self.forward(id, Record { key, value, old: Value::NULL, ..*record }))
    }

    /// Writes a row to the node's store, if it has one, and forwards it. `input_time` is the timestamp of the record
    /// that the node received.
    pub fn update_table(&mut self, id: NodeId, input_time: i64, mut row: Record) -> Outcome {
        let node = self.node(id);
        if let Some(store) = node.store {
            let spec = self.spec(store);
            let key = self.store_key(store, &row.key)?;
            let value = self.serialize_value(store, &row.value)?;
            let is_session = matches!(spec.kind, StoreKind::Session { .. });
            let logged_time = if value.is_none() || is_session { input_time } else { row.timestamp };

            // A null gets its type, and a number is widened, as if they were read back.
            if matches!(row.value, Value::Null(_) | Value::Int(_) | Value::Long(_)) {
                row.value = spec.serdes.value.deserialize(value.as_deref())?;
            }
            self.put(store, key, value, logged_time, row.origins)?;
        }
        if !node.sends_old_values {
            row.old = Value::NULL;
        }
        self.forward(id, row)
    }

    /// Finds the row of a table. A table without a store computes it from its parents.
    pub fn look_up(&mut self, table: NodeId, key: &Value) -> Result<Found> {
        self.machine.charge(NODE_COST)?;
        let node = self.node(table);
        match (&node.operation, node.store) {
            (Operation::Suppress(_), Some(buffer)) => match self.last_emitted(buffer, key)? {
                Some(value) => Ok(Found::new(value, -1, None)),
                None => self.look_up(node.parents[0], key),
            },
            (_, Some(store)) => self.read(store, key),
            (Operation::TableJoin(join), _) => self.look_up_join(join, key),
            _ => {
                let found = self.look_up(node.parents[0], key)?;
                Ok(Found::new(self.transform_value(table, key, found.value)?, found.timestamp, found.origin))
            }
        }
    }

    pub fn read(&mut self, store: StoreId, key: &Value) -> Result<Found> {
        if key.is_null() {
            return Ok(Found::new(self.spec(store).serdes.value.null(), -1, None));
        }
        let key = self.store_key(store, key)?;
        self.read_key(store, &key)
    }

    pub fn read_key(&mut self, store: StoreId, key: &StoreKey) -> Result<Found> {
        let spec = self.spec(store);
        let Some(entry) = self.store(store).get(key) else { return Ok(Found::new(spec.serdes.value.null(), -1, None)) };
        let value = spec.serdes.value.deserialize(Some(&entry.value)).map_err(|mut exception| {
            let advice = if spec.kind == StoreKind::Global {
                "Correct its topic"
            } else {
                "If its serde has changed, reset the application"
            };
            exception.message += &format!(", in the store {}. {advice}.", spec.name);
            exception
        })?;
        let timestamp = if matches!(spec.kind, StoreKind::Session { .. }) { key.time } else { entry.timestamp };
        let found = Found::new(value, timestamp, Some(entry.origin));
        self.machine.charge(NODE_COST + found.value.weight()).map(|()| found)
    }

    /// Changes a store and its changelog.
    pub fn put(
        &mut self,
        store: StoreId,
        key: StoreKey,
        value: Option<Bytes>,
        timestamp: i64,
        origins: Origins,
    ) -> Result<()> {
        let spec = self.spec(store);
        if let Some(topic) = spec.changelog {
            let headers = match spec.kind {
                StoreKind::Suppression if value.is_some() => vec![("v".to_owned(), Some(Bytes::from_static(&[3])))],
                StoreKind::JoinBuffer { .. } => self.headers.clone(),
                _ => Vec::new(),
            };
            let partition = Some(self.task.partition);
            let record = shore_client::Record {
                partition,
                timestamp,
                key: Some(key.to_changelog(spec.kind)),
                value: value.clone(),
                headers,
            };
            self.send(Outgoing { topic, record, key_hash: None, origins })?;
        }
        self.machine.charge(4 * NODE_COST + value.as_ref().map_or(0, Bytes::len) as u64)?;
        let entry = value.map(|value| Entry { value, timestamp, origin: origins.cause });
        self.task.stores.get_mut(&store).expect("a node writes a store of its task").put(key, entry);
        Ok(())
    }

    fn store_key(&mut self, store: StoreId, key: &Value) -> Result<StoreKey> {
        let (key, time, detail) = match self.spec(store).kind {
            StoreKind::Window { .. } => Window::split(key).map(|(key, window)| (key, window.start, 0))?,
            StoreKind::Session { .. } => Window::split(key).map(|(key, window)| (key, window.end, window.start))?,
            _ => (key, 0, 0),
        };
        Ok(StoreKey { key: self.serialize_key(store, key)?, time, detail })
    }

    pub fn serialize_key(&mut self, store: StoreId, key: &Value) -> Result<Bytes> {
        self.machine.charge(key.weight())?;
        let spec = self.spec(store);
        let bytes = spec.serdes.key.serialize(key).map_err(|_| self.wrong_store_serde(spec, "key", key))?;
        bytes.ok_or_else(|| streams_exception(format!("Record key for the store {} should not be null.", spec.name)))
    }

    pub fn serialize_value(&self, store: StoreId, value: &Value) -> Result<Option<Bytes>> {
        let spec = self.spec(store);
        spec.serdes.value.serialize(value).map_err(|_| self.wrong_store_serde(spec, "value", value))
    }

    pub fn store(&self, id: StoreId) -> &Store {
        self.task.stores.get(&id).unwrap_or_else(|| &self.shared.globals[&id])
    }

    pub fn own_store(&self, node: NodeId) -> StoreId {
        self.node(node).store.expect("this operation always has a store")
    }

    pub fn spec(&self, store: StoreId) -> &'a StoreSpec {
        &self.shared.topology.stores[store]
    }

    fn wrong_store_serde(&self, spec: &StoreSpec, part: &str, actual: &Value) -> Box<Exception> {
        let serde = if part == "key" { &spec.serdes.key } else { &spec.serdes.value };
        if spec.kind == StoreKind::Suppression
            && let Ok((key, _)) = Window::split(actual)
        {
            return streams_exception(format!(
                "ClassCastException: class {} cannot be serialized by {}. suppress needs a stated key serde, so pass \
                 Grouped.with({}, …) to groupBy or groupByKey.",
                actual.class(),
                serde.serializer_class(),
                crate::Serde::suggest(key, self.shared.topology)
            ));
        }
        let class = if matches!(spec.kind, StoreKind::JoinBuffer { .. }) { "StreamJoined" } else { "Materialized" };
        self.wrong_serde(&format!("using the store {}", spec.name), part, serde, actual, class)
    }
}
