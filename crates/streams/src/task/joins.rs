//! Stream-table, table-table and stream-stream joins.

use bytes::Bytes;
use shore_java_interpreter::{Function, Result, Value};
use shore_wire::codec::{Reader, Writer};

use super::execution::{Execution, NODE_COST, NULL_KEY, NULL_VALUE};
use super::failure::Outcome;
use super::tables::Found;
use super::trace::excerpt;
use super::{Effect, Origins, Record, StoreKey};
use crate::serdes::malformed;
use crate::topology::{JoinKind, NodeId, Side, StoreId, StreamJoin, TableJoin};

impl Execution<'_> {
    pub fn join_with_table(
        &mut self,
        id: NodeId,
        table: NodeId,
        key_selector: Option<&Function>,
        joiner: &Function,
        kind: JoinKind,
        mut record: Record,
    ) -> Outcome {
        let key = key_selector.map_or_else(|| Ok(record.key.clone()), |selector| self.apply(selector, &record))?;
        if record.value.is_null() {
            return self.drop_record(id, NULL_VALUE);
        }
        if key.is_null() && kind == JoinKind::Inner {
            return self.drop_record(id, NULL_KEY);
        }
        let found = self.look_up(table, &key)?;
        if found.value.is_null() && kind == JoinKind::Inner {
            return Ok(());
        }
        record.value = self.call_joiner(joiner, &record.key, [record.value, found.value])?;
        record.origins.joined = found.origin.or(record.origins.joined);
        self.forward(id, record)
    }

    pub fn join_tables(&mut self, id: NodeId, join: &TableJoin, mut record: Record) -> Outcome {
        let other = self.look_up(join.tables[join.side.other() as usize], &record.key)?;
        let has_row = !record.value.is_null() || !record.old.is_null();
        if other.value.is_null() && !(has_row && join.kind.keeps(join.side)) {
            return Ok(());
        }
        record.value = self.join_rows(join, join.side.order(record.value, other.value.clone()))?;
        if self.node(id).sends_old_values {
            record.old = self.join_rows(join, join.side.order(record.old, other.value))?;
        }
        record.timestamp = record.timestamp.max(other.timestamp);
        record.origins.joined = other.origin.or(record.origins.joined);
        self.forward(id, record)
    }

    pub fn look_up_join(&mut self, join: &TableJoin, key: &Value) -> Result<Found> {
        let left = self.look_up(join.tables[0], key)?;
        let right = self.look_up(join.tables[1], key)?;
        let value = self.join_rows(join, [left.value, right.value])?;
        Ok(Found::new(value, left.timestamp.max(right.timestamp), left.origin.or(right.origin)))
    }

    fn join_rows(&mut self, join: &TableJoin, values: [Value; 2]) -> Result<Value> {
        let has_result = match values.each_ref().map(Value::is_null) {
            [false, false] => true,
            [false, true] => join.kind.keeps(Side::Left),
            [true, false] => join.kind.keeps(Side::Right),
            [true, true] => false,
        };
        if has_result { self.call(&join.joiner, values) } else { Ok(Value::NULL) }
    }

    /// A record is joined before it is stored, so that a self-join finds it only once.
    pub fn buffer_for_join(&mut self, id: NodeId, record: Record) -> Outcome {
        self.forward(id, record.clone())?;
        if record.key.is_null() {
            return Ok(());
        }
        let store = self.own_store(id);
        let key = StoreKey {
            key: self.serialize_key(store, &record.key)?,
            time: record.timestamp,
            detail: self.store(store).next_sequence(),
        };
        Ok(self.put(store, key, self.serialize_value(store, &record.value)?, record.timestamp, record.origins)?)
    }

    pub fn join_streams(&mut self, id: NodeId, join: &StreamJoin, record: Record) -> Outcome {
        // Both sides keep their stream time and their trace in the node that merges them.
        let merge = self.node(id).children[0];
        let time = record.timestamp;
        let stream_time = self.advance_stream_time(merge, time);
        let is_kept = join.kind.keeps(join.side);
        let mut effects = Vec::new();
        if record.value.is_null() {
            return self.drop_record(id, NULL_VALUE);
        }
        if record.key.is_null() {
            return if is_kept {
                self.emit_unmatched(id, join, join.side, record, &mut effects)
            } else {
                self.drop_record(id, NULL_KEY)
            };
        }
        if let Some(unmatched) = join.unmatched.filter(|_| time == stream_time) {
            self.emit_expired(id, join, unmatched, &record, &mut effects)?;
        }

        let other_side = join.side.other();
        let buffer = join.buffers[other_side as usize];
        let key = self.serialize_key(buffer, &record.key)?;
        let times = (time - join.windows.reach(other_side)).max(0)..=(time + join.windows.reach(join.side)).max(0);
        let matches: Vec<_> =
            self.store(buffer).of_key(&key, times.clone()).map(|(key, entry)| (key.clone(), entry.origin)).collect();
        for (other, origin) in &matches {
            let waiting = unmatched_key(other_side, &key, other.time);
            if let Some(unmatched) = join.unmatched.filter(|store| self.store(*store).get(&waiting).is_some()) {
                self.put(unmatched, waiting, None, time, record.origins)?;
            }
            let values = join.side.order(record.value.clone(), self.read_key(buffer, other)?.value);
            let value = self.call_joiner(&join.joiner, &record.key, values)?;
            let origins = Origins { joined: Some(*origin), ..record.origins };
            effects.push(Effect::Matched { timestamp: other.time, origin: *origin });
            self.forward(id, Record { value, timestamp: time.max(other.time), origins, ..record.clone() })?;
        }
        if let Some(unmatched) = join.unmatched.filter(|_| is_kept && matches.is_empty()) {
            if *times.end() < stream_time {
                self.emit_unmatched(id, join, join.side, record.clone(), &mut effects)?;
            } else {
                let oldest = &mut self.state(merge).oldest_unmatched;
                *oldest = Some(oldest.unwrap_or(time).min(time));
                self.hold_unmatched(join, unmatched, &key, &record)?;
            }
        }
        self.trace_arrival(merge, join.side, &record, effects);
        Ok(())
    }

    /// Records with the same key and timestamp form a list.
    fn hold_unmatched(&mut self, join: &StreamJoin, unmatched: StoreId, key: &[u8], record: &Record) -> Result<()> {
        let key = unmatched_key(join.side, key, record.timestamp);
        let value = self.serialize_value(join.buffers[join.side as usize], &record.value)?.unwrap_or_default();
        let mut values =
            self.store(unmatched).get(&key).map_or(Ok(Vec::new()), |entry| split_unmatched(&entry.value))?;
        values.push(&value);
        let mut list = Writer::new();
        list.u8(1);
        list.array(&values, |list, value| list.bytes(&[&key.key[..1], value].concat()));
        self.put(unmatched, key, Some(list.into_bytes()), record.timestamp, record.origins)
    }

    /// Emits the records that can no longer get a match. Like Kafka, it remembers the last record that it has looked
    /// at, and does not look again before that one expires.
    fn emit_expired(
        &mut self,
        id: NodeId,
        join: &StreamJoin,
        unmatched: StoreId,
        trigger: &Record,
        effects: &mut Vec<Effect>,
    ) -> Outcome {
        let merge = self.node(id).children[0];
        let is_open = |time: i64, side| time + join.windows.reach(side) + join.windows.grace >= trigger.timestamp;
        if self.state(merge).oldest_unmatched.is_some_and(|time| is_open(time, join.side)) {
            return Ok(());
        }
        self.state(merge).oldest_unmatched = None;
        let waiting = self.store(unmatched).clone();
        let mut open_sides = [false; 2];
        // Kafka deletes an entry only after the next result, which shows if a joiner throws.
        let mut emitted = None;
        'entries: for key in waiting.oldest_first() {
            self.machine.charge(NODE_COST)?;
            let side = if key.key[0] == 1 { Side::Left } else { Side::Right };
            let Some(entry) = waiting.get(key) else { continue };
            let serdes = &self.spec(join.buffers[side as usize]).serdes;
            let origins = Origins { cause: entry.origin, joined: None };
            for value in split_unmatched(&entry.value)? {
                self.state(merge).oldest_unmatched = Some(key.time);
                if open_sides == [true; 2] {
                    break 'entries;
                }
                if is_open(key.time, side) {
                    open_sides[side as usize] = true;
                    continue;
                }
                let record = Record {
                    key: serdes.key.deserialize(Some(&key.key[1..]))?,
                    value: serdes.value.deserialize(Some(value))?,
                    old: Value::NULL,
                    timestamp: key.time,
                    origins,
                };
                self.emit_unmatched(id, join, side, record, effects)?;
                if let Some((key, origins)) =
                    emitted.replace((key.clone(), origins)).filter(|(previous, _)| previous != key)
                {
                    self.put(unmatched, key, None, trigger.timestamp, origins)?;
                }
            }
        }
        if let Some((key, origins)) = emitted {
            self.put(unmatched, key, None, trigger.timestamp, origins)?;
        }
        Ok(())
    }

    fn emit_unmatched(
        &mut self,
        id: NodeId,
        join: &StreamJoin,
        side: Side,
        mut record: Record,
        effects: &mut Vec<Effect>,
    ) -> Outcome {
        let missing = self.spec(join.buffers[side.other() as usize]).serdes.value.null();
        record.value = self.call_joiner(&join.joiner, &record.key, side.order(record.value, missing))?;
        effects.push(Effect::Unmatched { key: excerpt(&record.key), timestamp: record.timestamp });
        self.forward(id, record)
    }

    /// The joiner can take the key too.
    fn call_joiner(&mut self, joiner: &Function, key: &Value, [left, right]: [Value; 2]) -> Result<Value> {
        if joiner.accepts(2) { self.call(joiner, [left, right]) } else { self.call(joiner, [key.clone(), left, right]) }
    }
}

fn unmatched_key(side: Side, key: &[u8], time: i64) -> StoreKey {
    StoreKey { key: Bytes::from([&[u8::from(side == Side::Left)], key].concat()), time, detail: 0 }
}

/// The values in an entry of unmatched records. The list starts with a flag, and each value with its side.
pub(super) fn split_unmatched(list: &[u8]) -> Result<Vec<&[u8]>> {
    let values =
        Reader::new(list.get(1..).unwrap_or_default()).array(|list| Ok(list.bytes()?.get(1..).unwrap_or_default()));
    values.map_err(|_| malformed("the store of unmatched records has an invalid entry; reset the application"))
}
