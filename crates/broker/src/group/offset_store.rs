//! Committed offsets, including those whose writes are in flight.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use shore_base::{Uuid, WallTime};
use shore_wire::messages::StrBytes;
use shore_wire::records::group::OffsetCommitValue;

use crate::coordinator::timeline::{Timeline, TimelineMap, Versioned};
use crate::replica::WriteId;

/// The offsets of a shard by group, topic and partition.
#[derive(Clone, Debug, Default)]
pub struct OffsetStore(TimelineMap<Arc<str>, TimelineMap<Arc<str>, ByPartition>>);

type ByPartition = TimelineMap<i32, Versioned<StoredOffset>>;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OffsetKey {
    pub group: Arc<str>,
    pub topic: Arc<str>,
    pub partition: i32,
}

/// A committed offset.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredOffset {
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

impl OffsetStore {
    pub fn set(&mut self, key: &OffsetKey, value: Option<StoredOffset>, write: Option<WriteId>) {
        self.0.update(&key.group, write, |topics| {
            topics.update(&key.topic, write, |partitions| partitions.set(&key.partition, value, write));
        });
    }

    /// The newest value, even if its write is still in flight.
    pub fn latest(&self, group: &str, topic: &str, partition: i32) -> Option<&StoredOffset> {
        self.0.get(group)?.get(topic)?.latest(&partition)
    }

    /// The values of a group, by topic.
    pub fn of_group(&self, group: &str) -> Option<&BTreeMap<Arc<str>, ByPartition>> {
        self.0.get(group).map(TimelineMap::entries)
    }

    /// The newest values of a group, each with its topic and partition.
    pub fn iter_group<'a>(
        &'a self,
        group: &str,
    ) -> impl Iterator<Item = (&'a Arc<str>, i32, &'a StoredOffset)> + use<'a> {
        let topics = self.of_group(group).into_iter().flatten();
        topics.flat_map(|(topic, partitions)| {
            partitions.iter_latest().map(move |(&partition, value)| (topic, partition, value))
        })
    }

    /// The newest values of all groups.
    pub fn iter(&self) -> impl Iterator<Item = (OffsetKey, &StoredOffset)> {
        self.0.entries().keys().flat_map(|group| {
            self.iter_group(group).map(|(topic, partition, value)| {
                (OffsetKey { group: group.clone(), topic: topic.clone(), partition }, value)
            })
        })
    }

    /// The offsets of a topic. Offsets without a topic id are included.
    pub fn of_topic(&self, name: &str, id: Uuid) -> BTreeSet<OffsetKey> {
        let mut keys = BTreeSet::new();
        for (group, topics) in self.0.entries() {
            let Some((topic, partitions)) = topics.entries().get_key_value(name) else { continue };
            for (&partition, stored) in partitions.iter_latest() {
                if stored.belongs_to(Some(id)) {
                    keys.insert(OffsetKey { group: group.clone(), topic: topic.clone(), partition });
                }
            }
        }
        keys
    }
}

impl Timeline for OffsetStore {
    fn commit(&mut self, write: WriteId) {
        self.0.commit(write);
    }

    fn roll_back(&mut self, write: WriteId) {
        self.0.roll_back(write);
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
    /// Whether the offset was committed for the topic with this id. `topic_id` is `None` if the topic does not exist.
    /// An offset without a topic id matches any existing topic.
    pub fn belongs_to(&self, topic_id: Option<Uuid>) -> bool {
        topic_id.is_some_and(|id| self.topic_id == Uuid::ZERO || self.topic_id == id)
    }

    pub fn metadata(&self) -> StrBytes {
        if self.metadata.is_empty() { StrBytes::default() } else { StrBytes::from(&*self.metadata) }
    }
}
