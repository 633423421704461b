//! The shards of a coordinator, and their lifecycle.

use std::sync::Arc;

use shore_base::{Instant, SmallMap, WallTime};
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;

use super::effects::{Effects, Output};
use super::shard::Shard;
use super::state_machine::{Origin, StateMachine};
use crate::coordinator_topic::partition_for;
use crate::replica::WriteId;

/// Runs a state machine for each partition that this broker leads. To drive it, call [`Self::set_time`] and another
/// method, and then [`Self::poll`] until it returns `None`.
#[derive(Clone)]
pub struct Runtime<M: StateMachine> {
    pub fx: Effects<M>,
    /// By partition. Clones of the runtime share a shard until one of them changes it.
    pub shards: SmallMap<i32, Arc<Shard<M>>>,
    /// The number of partitions of the topic, as of the last load.
    partition_count: i32,
}

impl<M: StateMachine> Runtime<M> {
    pub fn new(config: M::Config, shared: M::Shared) -> Self {
        Self { fx: Effects::new(config, shared), shards: SmallMap::new(), partition_count: 1 }
    }

    pub const fn set_time(&mut self, now: Instant, wall: WallTime) -> &mut Self {
        self.fx.now = now;
        self.fx.wall = wall;
        self
    }

    pub fn poll(&mut self) -> Option<Output<M>> {
        self.fx.outputs.pop_front()
    }

    /// The shard that holds a key, or the error for the client if this broker cannot serve it.
    pub fn shard(&self, key: &str) -> Result<&Shard<M>, ErrorCode> {
        match self.shards.get(&partition_for(key, self.partition_count)) {
            None => Err(ErrorCode::NotCoordinator),
            Some(shard) if shard.is_loading => Err(ErrorCode::CoordinatorLoadInProgress),
            Some(shard) => Ok(shard),
        }
    }

    /// Like [`Self::shard`], for changes.
    pub fn shard_mut(&mut self, key: &str) -> Result<(&mut Shard<M>, &mut Effects<M>), ErrorCode> {
        let partition = self.shard(key)?.partition;
        self.partition_mut(partition).ok_or(ErrorCode::NotCoordinator)
    }

    /// The shard of a partition, even if it is still loading.
    pub fn partition_mut(&mut self, partition: i32) -> Option<(&mut Shard<M>, &mut Effects<M>)> {
        Some((Arc::make_mut(self.shards.get_mut(&partition)?), &mut self.fx))
    }

    /// Starts to load a partition that this broker now leads. Until [`Self::finish_load`], requests for its keys get
    /// COORDINATOR_LOAD_IN_PROGRESS.
    pub fn begin_load(&mut self, partition: i32, leader_epoch: i32, partition_count: i32) {
        self.partition_count = partition_count;
        self.shards.insert(partition, Arc::new(Shard::new(partition, leader_epoch)));
    }

    pub fn is_loading(&self, partition: i32) -> bool {
        self.shards.get(&partition).is_some_and(|shard| shard.is_loading)
    }

    /// Applies a record of the partition's log. A malformed record changes nothing.
    pub fn replay(
        &mut self,
        partition: i32,
        producer_id: Option<i64>,
        key: &[u8],
        value: Option<&[u8]>,
    ) -> Result<(), DecodeError> {
        if let Some(record) = M::decode_record(key, value)?
            && let Some((shard, fx)) = self.partition_mut(partition)
        {
            M::apply(shard, fx, record, Origin { write: None, producer_id });
        }
        Ok(())
    }

    /// Applies a commit or abort marker of the partition's log.
    pub fn replay_marker(&mut self, partition: i32, producer_id: i64, commit: bool) {
        if let Some((shard, _)) = self.partition_mut(partition) {
            shard.state.apply_marker(producer_id, commit, None);
        }
    }

    pub fn finish_load(&mut self, partition: i32) {
        if let Some((shard, fx)) = self.partition_mut(partition) {
            shard.is_loading = false;
            M::resume(shard, fx);
        }
    }

    /// Drops a partition that this broker no longer leads. Waiting requests get NOT_COORDINATOR.
    pub fn unload(&mut self, partition: i32) {
        if let Some(shard) = self.shards.remove(&partition) {
            Arc::unwrap_or_clone(shard).unload(&mut self.fx);
        }
    }

    /// Handles the result of an [`Output::Append`] or [`Output::AppendMarker`]. A success also applies to all earlier
    /// writes of the partition. A failure applies to all later ones, because the log is truncated to its durable end.
    pub fn finish_write(&mut self, write: WriteId, result: Result<(), ErrorCode>) {
        let Some((shard, fx)) = self.partition_mut(write.partition) else { return };
        match result {
            Ok(()) => shard.commit_writes(fx, write),
            Err(error) => shard.roll_back_writes(fx, write, error),
        }
    }

    /// When to call [`Self::wake`], and the reason.
    pub fn next_wake(&self) -> Option<(Instant, &'static str)> {
        let next = self.fx.timers.first()?;
        Some((next.due, M::describe_timer(&next.timer)))
    }

    pub fn wake(&mut self) {
        M::wake(self);
    }
}
