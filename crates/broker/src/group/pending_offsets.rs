//! Offsets that were committed in transactions that are still open.

use std::collections::BTreeSet;
use std::sync::Arc;

use shore_base::Uuid;

use super::offset_store::{OffsetKey, OffsetMap, StoredOffset};
use crate::coordinator::timeline::{Timeline, TimelineMap, Versioned};
use crate::replica::WriteId;

#[derive(Clone, Debug, Default)]
pub struct PendingOffsets {
    by_producer: TimelineMap<i64, TimelineMap<OffsetKey, Versioned<StoredOffset>>>,
    /// An index of `by_producer`: the producers that have a pending offset for each key. Invariant: no set is empty.
    producers: OffsetMap<BTreeSet<i64>>,
}

impl PendingOffsets {
    /// Sets a pending offset of a producer. `None` removes it.
    pub fn set(&mut self, producer_id: i64, key: &OffsetKey, value: Option<StoredOffset>, write: Option<WriteId>) {
        let mut producers = self.producers_of(key);
        let has_changed = if value.is_some() { producers.insert(producer_id) } else { producers.remove(&producer_id) };
        if has_changed {
            self.producers.set(key, (!producers.is_empty()).then_some(producers), write);
        }
        self.by_producer.update(&producer_id, write, |offsets| offsets.set(key, value, write));
    }

    /// Removes the pending offsets of all transactions for a key, after a tombstone.
    pub fn remove(&mut self, key: &OffsetKey, write: Option<WriteId>) {
        for producer_id in self.producers_of(key) {
            self.set(producer_id, key, None, write);
        }
    }

    /// Removes and returns the offsets of a transaction that has ended.
    pub fn take(&mut self, producer_id: i64, write: Option<WriteId>) -> Vec<(OffsetKey, StoredOffset)> {
        let Some(offsets) = self.by_producer.get(&producer_id) else { return Vec::new() };
        let taken: Vec<_> = offsets.iter_latest().map(|(key, value)| (key.clone(), value.clone())).collect();
        for (key, _) in &taken {
            self.set(producer_id, key, None, write);
        }
        taken
    }

    pub fn has(&self, group: &str, topic: &str, partition: i32) -> bool {
        self.producers.latest(group, topic, partition).is_some()
    }

    pub fn has_group(&self, group: &str) -> bool {
        self.of_group(group).next().is_some()
    }

    /// The partitions with pending offsets of a group.
    pub fn of_group(&self, group: &str) -> impl Iterator<Item = (&Arc<str>, i32)> {
        self.producers.iter_group(group).map(|(topic, partition, _)| (topic, partition))
    }

    pub fn iter(&self) -> impl Iterator<Item = (&OffsetKey, &StoredOffset)> {
        self.by_producer.entries().values().flat_map(TimelineMap::iter_latest)
    }

    /// The pending offsets of a topic. Offsets without a topic id are included.
    pub fn of_topic(&self, name: &str, id: Uuid) -> impl Iterator<Item = OffsetKey> {
        let offsets = self.iter().filter(move |(key, value)| *key.topic == *name && value.belongs_to(Some(id)));
        offsets.map(|(key, _)| key.clone())
    }

    fn producers_of(&self, key: &OffsetKey) -> BTreeSet<i64> {
        self.producers.latest(&key.group, &key.topic, key.partition).cloned().unwrap_or_default()
    }
}

impl Timeline for PendingOffsets {
    fn commit(&mut self, write: WriteId) {
        self.by_producer.commit(write);
        self.producers.commit(write);
    }

    fn roll_back(&mut self, write: WriteId) {
        self.by_producer.roll_back(write);
        self.producers.roll_back(write);
    }
}
