//! Offsets that were committed in transactions that are still open.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use shore_base::Uuid;

use super::offset_store::{OffsetKey, StoredOffset};

/// Invariant: `index` holds exactly the keys of `producers`, and never an empty map.
#[derive(Clone, Debug, Default)]
pub(super) struct PendingOffsets {
    /// The pending offsets of each producer.
    producers: BTreeMap<i64, BTreeMap<OffsetKey, StoredOffset>>,
    /// The producers that have a pending offset for each partition, by group.
    index: BTreeMap<Arc<str>, ProducersByPartition>,
}

/// Producer ids by topic and partition.
type ProducersByPartition = BTreeMap<Arc<str>, BTreeMap<i32, BTreeSet<i64>>>;

/// Rolls back one change.
#[derive(Clone, Debug)]
pub(super) struct PendingUndo {
    pub producer_id: i64,
    pub key: OffsetKey,
    pub before: Option<StoredOffset>,
}

impl PendingOffsets {
    pub fn put(&mut self, producer_id: i64, key: OffsetKey, value: StoredOffset) -> PendingUndo {
        let topics = self.index.entry(key.group.clone()).or_default();
        let producers = topics.entry(key.topic.clone()).or_default().entry(key.partition).or_default();
        producers.insert(producer_id);
        let before = self.producers.entry(producer_id).or_default().insert(key.clone(), value);
        PendingUndo { producer_id, key, before }
    }

    /// Removes the pending offsets of all transactions for a partition, after a tombstone.
    pub fn remove(&mut self, key: &OffsetKey) -> Vec<PendingUndo> {
        let producers = self.producers_of(&key.group, &key.topic, key.partition).cloned().unwrap_or_default();
        let removed = producers.into_iter().map(|producer_id| {
            let before = self.remove_one(producer_id, key);
            PendingUndo { producer_id, key: key.clone(), before }
        });
        removed.collect()
    }

    /// Removes and returns the offsets of a transaction that has ended.
    pub fn take(&mut self, producer_id: i64) -> BTreeMap<OffsetKey, StoredOffset> {
        let taken = self.producers.remove(&producer_id).unwrap_or_default();
        for key in taken.keys() {
            self.remove_from_index(producer_id, key);
        }
        taken
    }

    pub fn undo(&mut self, undo: PendingUndo) {
        match undo.before {
            Some(value) => {
                self.put(undo.producer_id, undo.key, value);
            }
            None => {
                self.remove_one(undo.producer_id, &undo.key);
            }
        }
    }

    pub fn has(&self, group: &str, topic: &str, partition: i32) -> bool {
        self.producers_of(group, topic, partition).is_some()
    }

    pub fn has_group(&self, group: &str) -> bool {
        self.index.contains_key(group)
    }

    /// The partitions with pending offsets of a group.
    pub fn of_group(&self, group: &str) -> impl Iterator<Item = (&Arc<str>, i32)> {
        let topics = self.index.get(group).into_iter().flatten();
        topics.flat_map(|(topic, partitions)| partitions.keys().map(move |partition| (topic, *partition)))
    }

    pub fn iter(&self) -> impl Iterator<Item = (&OffsetKey, &StoredOffset)> {
        self.producers.values().flatten()
    }

    /// The pending offsets of a topic. Offsets without a topic id are included.
    pub fn of_topic(&self, name: &str, id: Uuid) -> impl Iterator<Item = OffsetKey> {
        let is_of_topic =
            move |(key, value): &(&OffsetKey, &StoredOffset)| *key.topic == *name && value.belongs_to(Some(id));
        let keys = self.iter().filter(is_of_topic).map(|(key, _)| key.clone());
        keys.collect::<Vec<_>>().into_iter()
    }

    fn producers_of(&self, group: &str, topic: &str, partition: i32) -> Option<&BTreeSet<i64>> {
        self.index.get(group)?.get(topic)?.get(&partition)
    }

    fn remove_one(&mut self, producer_id: i64, key: &OffsetKey) -> Option<StoredOffset> {
        let keys = self.producers.get_mut(&producer_id)?;
        let removed = keys.remove(key);
        if keys.is_empty() {
            self.producers.remove(&producer_id);
        }
        self.remove_from_index(producer_id, key);
        removed
    }

    fn remove_from_index(&mut self, producer_id: i64, key: &OffsetKey) {
        let Some(topics) = self.index.get_mut(&key.group) else { return };
        let Some(partitions) = topics.get_mut(&key.topic) else { return };
        let Some(producers) = partitions.get_mut(&key.partition) else { return };
        producers.remove(&producer_id);
        if producers.is_empty() {
            partitions.remove(&key.partition);
        }
        if partitions.is_empty() {
            topics.remove(&key.topic);
        }
        if topics.is_empty() {
            self.index.remove(&key.group);
        }
    }
}
