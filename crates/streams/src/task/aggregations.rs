//! `count`, `reduce` and `aggregate`, with and without windows.

use shore_java_interpreter::{Result, Value};

use super::execution::{Execution, NODE_COST, NULL_KEY, NULL_VALUE};
use super::failure::{Interruption, Outcome};
use super::trace::excerpt;
use super::{Effect, Record, StoreKey};
use crate::topology::{Aggregation, NodeId, Side, Window, Windows};

type Flow<T> = std::result::Result<T, Interruption>;

const CLOSED: &str = "its window was closed";

impl Execution<'_> {
    pub fn aggregate(
        &mut self,
        id: NodeId,
        aggregation: &Aggregation,
        windows: Option<Windows>,
        record: Record,
    ) -> Outcome {
        let windows = match windows {
            _ if record.key.is_null() => return self.drop_record(id, NULL_KEY),
            None if record.value.is_null() => return self.drop_record(id, NULL_VALUE),
            None => return self.update_aggregate(id, aggregation, record.key.clone(), &record).map(drop),
            Some(windows) => windows,
        };
        let close_time = self.advance_stream_time(id, record.timestamp) - windows.closing_delay();
        let mut effects = Vec::new();
        match windows {
            Windows::Session { gap, .. } => {
                // Kafka does not pass headers through sessions.
                let headers = std::mem::take(&mut self.headers);
                let effect = self.update_session(id, aggregation, gap, close_time, &record);
                self.headers = headers;
                effects.push(effect?);
            }
            Windows::Time { size, advance, .. } => {
                let mut start = (record.timestamp - size + advance).max(0) / advance * advance;
                while start <= record.timestamp {
                    let window = Window { start, end: start + size };
                    if window.end > close_time {
                        let aggregate =
                            self.update_aggregate(id, aggregation, window.with_key(record.key.clone())?, &record)?;
                        effects.push(Effect::Aggregated { window, aggregate });
                    } else {
                        self.drop_record(id, CLOSED)?;
                        effects.push(Effect::Rejected(window));
                    }
                    start += advance;
                }
            }
        }
        self.trace_arrival(id, Side::Left, &record, effects);
        Ok(())
    }

    /// Adds a record to the row with this key. Returns an excerpt of the new aggregate.
    fn update_aggregate(&mut self, id: NodeId, aggregation: &Aggregation, key: Value, record: &Record) -> Flow<Value> {
        let found = self.read(self.own_store(id), &key)?;
        let before = self.or_initial(aggregation, found.value)?;
        let old = self.keep_old(id, &before)?;
        let value = self.add(aggregation, record, before)?;
        let old = self.old_after_call(old, &value);
        let shown = excerpt(&value);
        let row = Record { key, value, old, timestamp: record.timestamp.max(found.timestamp), origins: record.origins };
        self.update_table(id, record.timestamp, row).map(|()| shown)
    }

    /// Merges a record with all sessions within the gap.
    fn update_session(
        &mut self,
        id: NodeId,
        aggregation: &Aggregation,
        gap: i64,
        close_time: i64,
        record: &Record,
    ) -> Flow<Effect> {
        let store = self.own_store(id);
        let time = record.timestamp;
        let key = self.serialize_key(store, &record.key)?;
        let mut near: Vec<StoreKey> =
            self.store(store).of_key(&key, time - gap..=i64::MAX).map(|(key, _)| key.clone()).collect();
        self.machine.charge(near.len() as u64 * NODE_COST)?;
        near.retain(|session| session.detail <= time + gap);
        let mut window = Window { start: time, end: time };
        let mut aggregate = self.or_initial(aggregation, Value::NULL)?;
        let mut merged = Vec::new();
        for session in near {
            let value = self.read_key(store, &session)?.value;
            merged.push((Window { start: session.detail, end: session.time }, self.keep_old(id, &value)?));
            aggregate = self.merge(aggregation, &record.key, aggregate, value)?;
            window = Window { start: window.start.min(session.detail), end: window.end.max(session.time) };
        }
        if window.end < close_time {
            return self.drop_record(id, CLOSED).map(|()| Effect::Rejected(window));
        }
        let row = |window: Window, value, old| -> Result<Record> {
            Ok(Record {
                key: window.with_key(record.key.clone())?,
                value,
                old,
                timestamp: window.end,
                origins: record.origins,
            })
        };
        if window.start != window.end {
            for (replaced, old) in merged {
                self.update_table(id, time, row(replaced, Value::NULL, old)?)?;
            }
        }
        let aggregate = self.add(aggregation, record, aggregate)?;
        let effect = Effect::Aggregated { window, aggregate: excerpt(&aggregate) };
        self.update_table(id, time, row(window, aggregate, Value::NULL)?).map(|()| effect)
    }

    pub fn aggregate_table(&mut self, id: NodeId, aggregation: &Aggregation, record: Record) -> Outcome {
        let found = self.read(self.own_store(id), &record.key)?;
        let old = self.keep_old(id, &found.value)?;
        let mut value = found.value;
        if !record.old.is_null() && !value.is_null() {
            value = self.subtract(aggregation, &record, value)?;
        }
        if !record.value.is_null() {
            let before = self.or_initial(aggregation, value)?;
            value = self.add(aggregation, &record, before)?;
        }
        let old = self.old_after_call(old, &value);
        self.update_table(
            id,
            record.timestamp,
            Record { value, old, timestamp: record.timestamp.max(found.timestamp), ..record },
        )
    }

    /// A list is copied, because an aggregator cannot change a shared one.
    fn keep_old(&mut self, id: NodeId, aggregate: &Value) -> Result<Value> {
        self.machine.has_changed_argument = false;
        match aggregate {
            _ if !self.node(id).sends_old_values => Ok(Value::NULL),
            Value::Collection(list) => Value::collection(list.kind, list.items.clone()),
            _ => Ok(aggregate.clone()),
        }
    }

    /// In Kafka, an aggregator that adds to its list also changes the old value, which is the same object.
    fn old_after_call(&self, old: Value, new: &Value) -> Value {
        if self.machine.has_changed_argument && matches!(old, Value::Collection(_)) { new.clone() } else { old }
    }

    fn or_initial(&mut self, aggregation: &Aggregation, aggregate: Value) -> Result<Value> {
        match aggregation {
            Aggregation::Count if aggregate.is_null() => Ok(Value::Long(0)),
            Aggregation::Custom { initializer, .. } if aggregate.is_null() => self.call(initializer, []),
            _ => Ok(aggregate),
        }
    }

    fn add(&mut self, aggregation: &Aggregation, record: &Record, aggregate: Value) -> Result<Value> {
        match aggregation {
            Aggregation::Count => Ok(Value::Long(aggregate.long()?.wrapping_add(1))),
            Aggregation::Reduce { .. } => self.merge(aggregation, &record.key, aggregate, record.value.clone()),
            Aggregation::Custom { adder, .. } => {
                self.call(adder, [record.key.clone(), record.value.clone(), aggregate])
            }
        }
    }

    fn subtract(&mut self, aggregation: &Aggregation, record: &Record, aggregate: Value) -> Result<Value> {
        match aggregation {
            Aggregation::Reduce { subtractor: Some(subtractor), .. } => {
                self.call(subtractor, [aggregate, record.old.clone()])
            }
            Aggregation::Custom { combiner: Some(subtractor), .. } => {
                self.call(subtractor, [record.key.clone(), record.old.clone(), aggregate])
            }
            _ => Ok(Value::Long(aggregate.long()?.wrapping_sub(1))),
        }
    }

    fn merge(&mut self, aggregation: &Aggregation, key: &Value, one: Value, other: Value) -> Result<Value> {
        match aggregation {
            Aggregation::Reduce { .. } if one.is_null() => Ok(other),
            Aggregation::Reduce { adder, .. } => self.call(adder, [one, other]),
            Aggregation::Custom { combiner: Some(merger), .. } => self.call(merger, [key.clone(), one, other]),
            _ => Ok(Value::Long(one.long()?.wrapping_add(other.long()?))),
        }
    }
}
