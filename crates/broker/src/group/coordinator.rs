//! The coordinator's entry points for loading, writes and timers.

use std::collections::BTreeMap;
use std::sync::Arc;

use shore_base::{Instant, Random, WallTime};
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::records::group::GroupRecord;

use super::classic::Group;
use super::config::GroupConfig;
use super::effects::Effects;
use super::output::{GroupOutput, WriteId};
use super::partitioner::partition_for;
use super::shard::Shard;
use super::timer::{GroupTimer, Timer, TimerId};

/// Holds the groups of all `__consumer_offsets` partitions that this broker leads.
#[derive(Clone, Debug)]
pub struct GroupCoordinator {
    pub(super) fx: Effects,
    /// By partition of `__consumer_offsets`. Clones of the coordinator share a shard until one of them changes it.
    pub(super) shards: BTreeMap<i32, Arc<Shard>>,
    /// The timer of the next offset retention check. Set when the first partition is loaded.
    pub(super) retention: Option<TimerId>,
}

impl GroupCoordinator {
    /// `random` generates the ids of new members.
    pub fn new(config: GroupConfig, random: Random) -> Self {
        Self { fx: Effects::new(config, random), shards: BTreeMap::new(), retention: None }
    }

    /// Returns the next output. Call this until it returns `None`, after every call of another method.
    pub fn poll(&mut self) -> Option<GroupOutput> {
        self.fx.outputs.pop_front()
    }

    /// Turns events on or off. They are off at first.
    pub const fn observe(&mut self, observed: bool) {
        self.fx.observed = observed;
    }

    /// The partition of `__consumer_offsets` that holds a group.
    pub fn partition_for(&self, group: &str) -> i32 {
        partition_for(group, self.fx.config.offsets_topic_partitions)
    }

    /// Sets the number of partitions of `__consumer_offsets`. Until the topic exists, the broker config applies.
    pub const fn set_partitions(&mut self, partitions: i32) {
        self.fx.config.offsets_topic_partitions = partitions;
    }

    // Loading

    /// Starts to load a partition that this broker now leads. Until [`Self::finish_load`], requests for its groups get
    /// COORDINATOR_LOAD_IN_PROGRESS.
    pub fn begin_load(&mut self, now: Instant, wall: WallTime, partition: i32) {
        self.set_time(now, wall);
        self.shards.insert(partition, Arc::new(Shard::new(partition)));
    }

    /// Replays one record of the partition's log. `producer_id` is set if the record is part of a transaction. A
    /// malformed record changes nothing.
    pub fn apply(
        &mut self,
        partition: i32,
        producer_id: Option<i64>,
        key: &[u8],
        value: Option<&[u8]>,
    ) -> Result<(), DecodeError> {
        let record = GroupRecord::decode(key, value)?;
        if let Some(shard) = self.shards.get_mut(&partition) {
            Arc::make_mut(shard).apply(&mut self.fx, record, producer_id, None);
        }
        Ok(())
    }

    /// Replays a commit or abort marker of the partition's log.
    pub fn apply_marker(&mut self, partition: i32, producer_id: i64, commit: bool) {
        if let Some(shard) = self.shards.get_mut(&partition) {
            Arc::make_mut(shard).apply_marker(producer_id, commit, None);
        }
    }

    /// Drops the offsets that wait for a marker, during the load of a partition.
    pub fn drop_pending_offsets(&mut self, partition: i32) {
        if let Some(shard) = self.shards.get_mut(&partition) {
            Arc::make_mut(shard).pending = Default::default();
        }
    }

    /// Ends the load of a partition, and starts the sessions of its members.
    pub fn finish_load(&mut self, now: Instant, wall: WallTime, partition: i32) {
        self.set_time(now, wall);
        let Some(shard) = self.shards.get_mut(&partition) else { return };
        let shard = Arc::make_mut(shard);
        shard.loading = false;
        for group in shard.groups.values_mut() {
            group.resume(&mut self.fx);
        }
        if self.retention.is_none() {
            self.schedule_retention();
        }
    }

    pub fn is_loading(&self, partition: i32) -> bool {
        self.shards.get(&partition).is_some_and(|shard| shard.loading)
    }

    /// Drops a partition that this broker no longer leads. Waiting requests get NOT_COORDINATOR.
    pub fn unload(&mut self, now: Instant, wall: WallTime, partition: i32) {
        self.set_time(now, wall);
        if let Some(shard) = self.shards.remove(&partition) {
            Arc::unwrap_or_clone(shard).unload(&mut self.fx);
        }
    }

    // Writes and time

    /// Handles the result of a [`GroupOutput::Append`] or [`GroupOutput::AppendMarker`]. If a write fails, all later
    /// writes of its partition fail too.
    pub fn finish_write(&mut self, now: Instant, wall: WallTime, write: WriteId, result: Result<(), ErrorCode>) {
        self.set_time(now, wall);
        if let Some(shard) = self.shards.get_mut(&write.partition) {
            Arc::make_mut(shard).finish_write(&mut self.fx, write, result);
        }
    }

    /// When to call [`Self::wake`], and the reason.
    pub fn next_wake(&self) -> Option<(Instant, &'static str)> {
        self.fx.timers.next_due()
    }

    /// Runs all timers that are due.
    pub fn wake(&mut self, now: Instant, wall: WallTime) {
        self.set_time(now, wall);
        while let Some((id, timer)) = self.fx.timers.pop_due(now) {
            match timer {
                Timer::Group { partition, group, kind } => {
                    if let Some(shard) = self.shards.get_mut(&partition) {
                        Arc::make_mut(shard).handle_timeout(&mut self.fx, id, &group, &kind);
                    }
                }
                Timer::Retention => self.expire(),
            }
        }
    }

    pub(super) const fn set_time(&mut self, now: Instant, wall: WallTime) {
        self.fx.now = now;
        self.fx.wall = wall;
    }

    /// The shard that holds a group, or the error for the client if this broker cannot serve it.
    pub(super) fn shard_mut(&mut self, group: &str) -> Result<(&mut Shard, &mut Effects), ErrorCode> {
        let partition = self.shard(group)?.partition;
        let shard = self.shards.get_mut(&partition).expect("the shard was just found");
        Ok((Arc::make_mut(shard), &mut self.fx))
    }

    /// Like [`Self::shard_mut`], for reading.
    pub(super) fn shard(&self, group: &str) -> Result<&Shard, ErrorCode> {
        match self.shards.get(&self.partition_for(group)) {
            None => Err(ErrorCode::NotCoordinator),
            Some(shard) if shard.loading => Err(ErrorCode::CoordinatorLoadInProgress),
            Some(shard) => Ok(shard),
        }
    }
}

impl Shard {
    fn handle_timeout(&mut self, fx: &mut Effects, id: TimerId, group: &str, kind: &GroupTimer) {
        let Some(group) = self.groups.get_mut(group) else { return };
        let proposal = match kind {
            GroupTimer::Session { member } => group.handle_session_timeout(fx, id, member),
            GroupTimer::Join => group.handle_join_timeout(fx),
            GroupTimer::Sync => group.handle_sync_timeout(fx),
        };
        if let Some(proposal) = proposal {
            self.propose(fx, proposal);
        }
    }

    fn unload(mut self, fx: &mut Effects) {
        for group in std::mem::take(&mut self.groups).into_values() {
            group.close(fx, ErrorCode::NotCoordinator, "another broker is now the coordinator");
        }
        self.fail_writes(fx, ErrorCode::NotLeaderOrFollower);
    }
}

impl Group {
    /// Starts the sessions of all members after a load.
    fn resume(&mut self, fx: &mut Effects) {
        for id in self.member_ids() {
            self.reset_session(fx, &id);
        }
        if self.members.len() > fx.config.max_size {
            // The last members to rejoin are rejected. No member has joined yet, so there is nothing to write.
            self.prepare_rebalance(fx, || "the group is larger than group.max.size".to_owned());
        }
    }
}
