//! Deletes offsets that have expired or whose topic was deleted, and empty groups that have no offsets left.

use std::collections::BTreeSet;
use std::sync::Arc;

use shore_base::{Collect, Duration, MapValues, Uuid, WallTime};
use shore_wire::records::group::GroupRecord;
use shore_wire::records::modern_group::ModernRecord;

use super::classic::ClassicGroup;
use super::classic::state::StateName;
use super::copy_string;
use super::delete::offset_tombstone;
use super::effects::Effects;
use super::event::GroupEvent;
use super::input::ClusterMetadata;
use super::offset_store::{OffsetKey, StoredOffset};
use super::shard::{FollowUp, Proposal, Shard};
use super::state_machine::GroupCoordinator;
use super::types::Group;
use crate::coordinator::record_batches;

impl GroupCoordinator {
    pub(super) fn expire(&mut self) {
        for shard in self.shards.values_mut().filter(|shard| !shard.is_loading) {
            let tombstones = shard.collect_expired_tombstones(&mut self.fx);
            propose_tombstones(shard, &mut self.fx, &tombstones);
        }
        self.fx.schedule_retention();
    }

    /// Deletes all offsets that groups committed for a deleted topic.
    pub fn delete_topic_offsets(&mut self, name: &str, id: Uuid) {
        for shard in self.shards.values_mut() {
            let mut keys = shard.state.offsets.of_topic(name, id);
            keys.extend(shard.state.pending.of_topic(name, id));
            delete_offsets(shard, &mut self.fx, &keys);
        }
    }

    /// Deletes the offsets for topics that were deleted while this `__consumer_offsets` partition had no coordinator.
    pub fn delete_orphaned_offsets(&mut self, partition: i32, topics: &dyn ClusterMetadata) {
        let Some(shard) = self.shards.get_mut(&partition) else { return };
        let is_orphaned = |key: &OffsetKey, stored: &StoredOffset| !stored.belongs_to(topics.topic_id(&key.topic));
        let orphaned = shard.state.offsets.iter().filter(|(key, stored)| is_orphaned(key, stored)).map(|(key, _)| key);
        let pending =
            shard.state.pending.iter().filter(|(key, stored)| is_orphaned(key, stored)).map(|(key, _)| key.clone());
        let keys = orphaned.chain(pending).collect_set();
        delete_offsets(shard, &mut self.fx, &keys);
    }
}

impl Shard {
    fn collect_expired_tombstones(&self, fx: &mut Effects) -> Vec<GroupRecord> {
        let mut records = Vec::new();
        for group in self.state.groups.latest_values().filter(|group| !group.is_share_group()) {
            let before = records.len();
            let is_fully_expired = self.add_expired_tombstones(fx, group, &mut records);
            let partitions = (records.len() - before) as u32;
            if partitions > 0 {
                fx.emit(|| GroupEvent::OffsetsExpired { group: group.id().clone(), partitions });
            }
            if is_fully_expired && group.is_empty() {
                records.extend(group.tombstones());
            }
        }
        records
    }

    /// Adds tombstones for the expired offsets of a group. Returns true if the group has no offsets left.
    fn add_expired_tombstones(&self, fx: &Effects, group: &Group, records: &mut Vec<GroupRecord>) -> bool {
        // Keep the group while a transaction may still commit offsets for it.
        let is_in_transaction = self.state.pending.has_group(group.id());
        let Some(topics) = self.state.offsets.of_group(group.id()) else { return !is_in_transaction };
        let Some(clock) = group.retention_clock() else { return false };
        let mut is_fully_expired = !is_in_transaction;
        for (topic, partitions) in topics {
            let is_subscribed = group.is_subscribed_to(topic);
            for (partition, stored) in partitions.iter_latest() {
                let is_pending = is_in_transaction && self.state.pending.has(group.id(), topic, *partition);
                if is_subscribed || is_pending || !clock.is_expired(stored, fx.wall, fx.config.offsets_retention) {
                    is_fully_expired = false;
                    continue;
                }
                records.push(offset_tombstone(group.id(), topic, *partition));
            }
        }
        is_fully_expired
    }
}

fn delete_offsets(shard: &mut Arc<Shard>, fx: &mut Effects, keys: &BTreeSet<OffsetKey>) {
    let tombstone = |key: &OffsetKey| offset_tombstone(&key.group, &key.topic, key.partition);
    let tombstones: Vec<GroupRecord> = keys.iter().map(tombstone).collect();
    propose_tombstones(shard, fx, &tombstones);
}

/// Writes tombstones, in several batches if there are many.
pub(super) fn propose_tombstones(shard: &mut Arc<Shard>, fx: &mut Effects, tombstones: &[GroupRecord]) {
    for record in tombstones {
        match record {
            GroupRecord::GroupMetadata { group, .. } => {
                fx.emit(|| GroupEvent::GroupDeleted { group: copy_string(group) })
            }
            GroupRecord::Modern { group, record: ModernRecord::GroupEpoch(_), .. } => {
                fx.emit(|| GroupEvent::GroupDeleted { group: group.clone() })
            }
            _ => {}
        }
    }
    let key_bytes = |record: &GroupRecord| record.encode().map_or(0, |(key, _)| key.len());
    for records in record_batches(tombstones, key_bytes) {
        Arc::make_mut(shard).propose(fx, Proposal { records: records.to_vec(), follow_up: FollowUp::Nothing });
    }
}

/// The start of an offset's retention period.
pub enum RetentionClock {
    SinceCommit,
    /// The time when the group became empty. Applies to all its offsets.
    Since(WallTime),
}

impl RetentionClock {
    /// Returns `None` if the offsets of this group do not expire.
    pub fn of(group: &ClassicGroup) -> Option<Self> {
        match (&group.protocol_type, group.state.name()) {
            (None, _) => Some(Self::SinceCommit),
            (Some(_), StateName::Empty) => Some(group.since.map_or(Self::SinceCommit, Self::Since)),
            // In a stable group, only the offsets of topics that the group no longer subscribes to expire.
            (Some(_), StateName::Stable) if group.uses_consumer_protocol() && group.subscribed.is_some() => {
                Some(Self::SinceCommit)
            }
            (Some(_), _) => None,
        }
    }

    fn is_expired(&self, stored: &StoredOffset, now: WallTime, retention: Duration) -> bool {
        if let Some(expires_at) = stored.expires_at {
            return now >= expires_at;
        }
        let since = match self {
            Self::SinceCommit => stored.committed_at,
            Self::Since(since) => *since,
        };
        now.as_millis() - since.as_millis() >= i64::try_from(retention.as_millis()).unwrap_or(i64::MAX)
    }
}
