//! `suppress` holds back the updates of a row, and later emits only the last one.

use bytes::Bytes;
use shore_java_interpreter::{Result, Value};
use shore_wire::codec::{DecodeError, Reader, Writer};

use super::execution::Execution;
use super::failure::{Outcome, streams_exception};
use super::{Entry, MAX_TIMESTAMP, Origins, Record, StoreKey};
use crate::serdes::malformed;
use crate::topology::{NodeId, StoreId, Suppression, Window};

/// A row that waits. It is stored in version 3 of Kafka's changelog format.
pub(super) struct Buffered<'a> {
    timestamp: i64,
    headers: Vec<(String, Option<Bytes>)>,
    /// The value that was last emitted.
    prior: Option<&'a [u8]>,
    old: Option<&'a [u8]>,
    pub new: Option<&'a [u8]>,
}

impl Execution<'_> {
    pub fn suppress(&mut self, id: NodeId, suppression: &Suppression, record: &Record) -> Outcome {
        let store = self.own_store(id);
        let due = self.advance_stream_time(id, record.timestamp) - suppression.wait;
        let since = if suppression.until_window_closes { Window::split(&record.key)?.1.end } else { record.timestamp };
        self.hold(store, since, record)?;
        loop {
            let buffer = self.store(store);
            let is_full = suppression.limit.max_records.is_some_and(|limit| buffer.size() as i64 > limit);
            let Some(oldest) = buffer.oldest_first().next().filter(|key| key.time <= due || is_full).cloned() else {
                return Ok(());
            };
            if oldest.time > due && !suppression.limit.emits_early {
                let name = &self.node(id).name;
                return Err(
                    streams_exception(format!("{name} buffer exceeded its max capacity. Raise maxRecords.")).into()
                );
            }
            let entry = buffer.get(&oldest).expect("the index has only existing keys").clone();
            self.release(id, suppression, &oldest, &entry)?;
            self.put(store, oldest, None, record.timestamp, Origins { cause: entry.origin, joined: None })?;
        }
    }

    /// `since` counts only for a row that does not wait yet.
    fn hold(&mut self, store: StoreId, since: i64, record: &Record) -> Result<()> {
        let key = self.serialize_key(store, &record.key)?;
        let new = self.serialize_value(store, &record.value)?;
        let old = self.serialize_value(store, &record.old)?;
        let (time, prior) = match self.store(store).of_key(&key, 0..=i64::MAX).next() {
            Some((waiting, entry)) => (waiting.time, Buffered::decode(&entry.value)?.prior),
            None => (since, old.as_deref()),
        };
        let mut writer = Writer::new();
        writer.i64(record.timestamp);
        writer.i64(self.origin.offset);
        writer.bytes(self.shared.topology.topics[self.origin.topic].name.as_bytes());
        writer.i32(self.origin.partition);
        writer.array(&self.headers, |writer, (name, value)| {
            writer.bytes(name.as_bytes());
            writer.nullable_bytes(value.as_deref());
        });
        for value in [prior, old.as_deref(), new.as_deref()] {
            writer.nullable_bytes(value);
        }
        writer.i64(time);
        self.put(store, StoreKey { key, time, detail: 0 }, Some(writer.into_bytes()), record.timestamp, record.origins)
    }

    fn release(&mut self, id: NodeId, suppression: &Suppression, key: &StoreKey, entry: &Entry) -> Outcome {
        let buffered = Buffered::decode(&entry.value)?;
        // A final result is the first that is emitted for its window, so there is nothing to delete.
        if buffered.new.is_none() && suppression.until_window_closes {
            return Ok(());
        }
        let serdes = &self.spec(self.own_store(id)).serdes;
        let record = Record {
            key: serdes.key.deserialize(Some(&key.key))?,
            value: serdes.value.deserialize(buffered.new)?,
            old: serdes.value.deserialize(buffered.old)?,
            timestamp: buffered.timestamp,
            origins: Origins { cause: entry.origin, joined: None },
        };
        let input_headers = std::mem::replace(&mut self.headers, buffered.headers);
        let outcome = self.forward(id, record);
        self.headers = input_headers;
        outcome
    }

    /// The value that lookups see while a row waits.
    pub fn last_emitted(&mut self, store: StoreId, key: &Value) -> Result<Option<Value>> {
        if key.is_null() {
            return Ok(None);
        }
        let key = self.serialize_key(store, key)?;
        let waiting = self.store(store).of_key(&key, 0..=i64::MAX).next();
        waiting
            .map(|(_, entry)| self.spec(store).serdes.value.deserialize(Buffered::decode(&entry.value)?.prior))
            .transpose()
    }
}

impl<'a> Buffered<'a> {
    pub fn decode(bytes: &'a [u8]) -> Result<Self> {
        Self::read(&mut Reader::new(bytes))
            .map_err(|_| malformed("the store of suppress has an invalid entry; reset the application"))
    }

    fn read(reader: &mut Reader<'a>) -> std::result::Result<Self, DecodeError> {
        const SAME_AS_PRIOR: i32 = -2;
        let timestamp = reader.i64()?.clamp(0, MAX_TIMESTAMP);
        // The offset, the topic and the partition of the input.
        reader.i64()?;
        reader.bytes()?;
        reader.i32()?;
        let headers = reader.array(|reader| {
            Ok((
                String::from_utf8_lossy(reader.bytes()?).into_owned(),
                reader.nullable_bytes()?.map(Bytes::copy_from_slice),
            ))
        })?;
        let prior = reader.nullable_bytes()?;
        let old = match reader.i32()? {
            SAME_AS_PRIOR => prior,
            ..0 => None,
            length => Some(reader.take(length as usize)?),
        };
        Ok(Self { timestamp, headers, prior, old, new: reader.nullable_bytes()? })
    }
}
