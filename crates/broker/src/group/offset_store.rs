//! Committed offsets, including those whose writes are in flight.

use std::collections::BTreeMap;
use std::sync::Arc;

use shore_base::{Uuid, WallTime};
use shore_wire::messages::StrBytes;
use shore_wire::records::group::OffsetCommitValue;

use super::output::WriteId;

/// The offsets of all groups of a shard.
#[derive(Clone, Debug, Default)]
pub(super) struct OffsetStore {
    groups: BTreeMap<Arc<str>, GroupOffsets>,
}

/// Offsets by topic and partition.
pub(super) type GroupOffsets = BTreeMap<Arc<str>, BTreeMap<i32, OffsetSlot>>;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct OffsetKey {
    pub group: Arc<str>,
    pub topic: Arc<str>,
    pub partition: i32,
}

/// A committed offset.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct StoredOffset {
    pub offset: i64,
    /// -1 if the client did not send one.
    pub leader_epoch: i32,
    pub metadata: Arc<str>,
    pub committed_at: WallTime,
    /// Set if the client requested a retention time.
    pub expires_at: Option<WallTime>,
    /// Zero in records of old brokers.
    pub topic_id: Uuid,
    /// The position among the offset records of the shard. Of two commits, the later record wins.
    pub order: u64,
}

/// The offset of a group for one partition. Invariant: `in_flight` is in the order of the writes.
#[derive(Clone, Debug, Default)]
pub(super) struct OffsetSlot {
    /// The value after the last successful write.
    written: Option<StoredOffset>,
    /// The values in writes in flight, oldest first. `None` is a tombstone.
    in_flight: Vec<(WriteId, Option<StoredOffset>)>,
}

impl OffsetSlot {
    /// The newest value, even if its write is still in flight.
    pub fn latest(&self) -> Option<&StoredOffset> {
        match self.in_flight.last() {
            Some((_, value)) => value.as_ref(),
            None => self.written.as_ref(),
        }
    }

    /// The value after the last successful write.
    pub const fn written(&self) -> Option<&StoredOffset> {
        self.written.as_ref()
    }

    fn is_vacant(&self) -> bool {
        self.written.is_none() && self.in_flight.is_empty()
    }
}

impl OffsetStore {
    pub fn put(&mut self, key: &OffsetKey, value: Option<StoredOffset>, write: Option<WriteId>) {
        // Copy the names only for new entries.
        let topics = match self.groups.get_mut(&key.group) {
            Some(topics) => topics,
            None => self.groups.entry(key.group.clone()).or_default(),
        };
        let partitions = match topics.get_mut(&key.topic) {
            Some(partitions) => partitions,
            None => topics.entry(key.topic.clone()).or_default(),
        };
        let slot = partitions.entry(key.partition).or_default();
        match write {
            Some(write) => slot.in_flight.push((write, value)),
            None => {
                slot.written = value;
                self.prune(key);
            }
        }
    }

    /// Commits the value of a write that succeeded.
    pub fn confirm_write(&mut self, key: &OffsetKey, write: WriteId) {
        if let Some(slot) = self.slot(key) {
            while slot.in_flight.first().is_some_and(|(id, _)| *id <= write) {
                slot.written = slot.in_flight.remove(0).1;
            }
            self.prune(key);
        }
    }

    /// Drops the values of a write that failed, and of all later ones.
    pub fn roll_back(&mut self, key: &OffsetKey, write: WriteId) {
        if let Some(slot) = self.slot(key) {
            slot.in_flight.retain(|(id, _)| *id < write);
            self.prune(key);
        }
    }

    /// The newest value, even if its write is still in flight.
    pub fn latest(&self, group: &str, topic: &str, partition: i32) -> Option<&StoredOffset> {
        self.groups.get(group)?.get(topic)?.get(&partition)?.latest()
    }

    pub fn of_group(&self, group: &str) -> Option<&GroupOffsets> {
        self.groups.get(group)
    }

    /// The newest value of each offset.
    pub fn iter(&self) -> impl Iterator<Item = (OffsetKey, &StoredOffset)> {
        let topics = self.groups.iter().flat_map(|(group, topics)| topics.iter().map(move |topic| (group, topic)));
        topics.flat_map(|(group, (topic, partitions))| {
            partitions.iter().filter_map(|(&partition, slot)| {
                Some((OffsetKey { group: group.clone(), topic: topic.clone(), partition }, slot.latest()?))
            })
        })
    }

    /// The offsets of a topic. Offsets without a topic id are included.
    pub fn of_topic(&self, name: &str, id: Uuid) -> impl Iterator<Item = OffsetKey> {
        let of_group = move |(group, topics): (&Arc<str>, &GroupOffsets)| {
            let (topic, partitions) = topics.get_key_value(name)?;
            let is_of_topic = |slot: &OffsetSlot| slot.latest().is_some_and(|stored| stored.belongs_to(Some(id)));
            let key = |partition: i32| OffsetKey { group: group.clone(), topic: topic.clone(), partition };
            let keys = partitions.iter().filter(|(_, slot)| is_of_topic(slot)).map(|(partition, _)| key(*partition));
            Some(keys.collect::<Vec<_>>())
        };
        self.groups.iter().filter_map(of_group).flatten()
    }

    fn slot(&mut self, key: &OffsetKey) -> Option<&mut OffsetSlot> {
        self.groups.get_mut(&key.group)?.get_mut(&key.topic)?.get_mut(&key.partition)
    }

    /// Removes empty entries.
    fn prune(&mut self, key: &OffsetKey) {
        let Some(topics) = self.groups.get_mut(&key.group) else { return };
        let Some(partitions) = topics.get_mut(&key.topic) else { return };
        if partitions.get(&key.partition).is_some_and(OffsetSlot::is_vacant) {
            partitions.remove(&key.partition);
            if partitions.is_empty() {
                topics.remove(&key.topic);
            }
            if topics.is_empty() {
                self.groups.remove(&key.group);
            }
        }
    }
}

impl From<OffsetCommitValue> for StoredOffset {
    fn from(value: OffsetCommitValue) -> Self {
        Self {
            offset: value.offset,
            leader_epoch: value.leader_epoch,
            metadata: Arc::from(value.metadata.as_str()),
            committed_at: WallTime::from_millis(value.commit_timestamp),
            expires_at: (value.expire_timestamp != -1).then(|| WallTime::from_millis(value.expire_timestamp)),
            topic_id: value.topic_id,
            order: 0,
        }
    }
}

impl StoredOffset {
    /// Whether the offset was committed for the topic that has its name now. `None` if there is no such topic.
    pub fn belongs_to(&self, topic_id: Option<Uuid>) -> bool {
        topic_id.is_some_and(|id| self.topic_id == Uuid::ZERO || self.topic_id == id)
    }

    pub fn metadata(&self) -> StrBytes {
        if self.metadata.is_empty() { StrBytes::default() } else { StrBytes::from(&*self.metadata) }
    }
}
