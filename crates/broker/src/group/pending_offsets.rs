//! Offsets that were committed in transactions that are still open.

use std::sync::Arc;

use shore_base::Uuid;

use super::offset_store::{OffsetKey, StoredOffset};
use crate::coordinator::timeline::{Timeline, TimelineMap, Versioned};
use crate::replica::WriteId;

#[derive(Clone, Debug, Default)]
pub struct PendingOffsets {
    by_producer: TimelineMap<i64, TimelineMap<OffsetKey, Versioned<StoredOffset>>>,
    /// An index of `by_producer`, by group, topic and partition.
    producers: TimelineMap<Arc<str>, ProducersOfGroup>,
}

type ProducersOfGroup = TimelineMap<Arc<str>, TimelineMap<i32, ProducerIds>>;
type ProducerIds = TimelineMap<i64, Versioned<()>>;

impl PendingOffsets {
    /// Sets a pending offset of a producer. `None` removes it.
    pub fn set(&mut self, producer_id: i64, key: &OffsetKey, value: Option<StoredOffset>, write: Option<WriteId>) {
        let update_index = |ids: &mut ProducerIds| ids.set(&producer_id, value.is_some().then_some(()), write);
        self.producers.update(&key.group, write, |topics| {
            topics.update(&key.topic, write, |partitions| partitions.update(&key.partition, write, update_index));
        });
        self.by_producer.update(&producer_id, write, |offsets| offsets.set(key, value, write));
    }

    /// Removes the pending offsets of all transactions for a key, after a tombstone.
    pub fn remove(&mut self, key: &OffsetKey, write: Option<WriteId>) {
        let Some(ids) = self.producers_of(&key.group, &key.topic, key.partition) else { return };
        let ids: Vec<i64> = ids.iter_latest().map(|(id, ())| *id).collect();
        for producer_id in ids {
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
        self.producers_of(group, topic, partition).is_some_and(has_any)
    }

    pub fn has_group(&self, group: &str) -> bool {
        self.of_group(group).next().is_some()
    }

    /// The partitions with pending offsets of a group.
    pub fn of_group(&self, group: &str) -> impl Iterator<Item = (&Arc<str>, i32)> {
        let topics = self.producers.get(group).into_iter().flat_map(TimelineMap::entries);
        topics.flat_map(|(topic, partitions)| {
            let pending = partitions.entries().iter().filter(|(_, ids)| has_any(ids));
            pending.map(move |(partition, _)| (topic, *partition))
        })
    }

    pub fn iter(&self) -> impl Iterator<Item = (&OffsetKey, &StoredOffset)> {
        self.by_producer.entries().values().flat_map(TimelineMap::iter_latest)
    }

    /// The pending offsets of a topic. Offsets without a topic id are included.
    pub fn of_topic(&self, name: &str, id: Uuid) -> impl Iterator<Item = OffsetKey> {
        let offsets = self.iter().filter(move |(key, value)| *key.topic == *name && value.belongs_to(Some(id)));
        offsets.map(|(key, _)| key.clone())
    }

    fn producers_of(&self, group: &str, topic: &str, partition: i32) -> Option<&ProducerIds> {
        self.producers.get(group)?.get(topic)?.get(&partition)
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

fn has_any(ids: &ProducerIds) -> bool {
    ids.latest_values().next().is_some()
}
