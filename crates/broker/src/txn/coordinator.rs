//! The coordinator's entry points for loading, writes and timers.

use std::collections::BTreeMap;
use std::sync::Arc;

use shore_base::{Instant, WallTime};
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::records::transaction::TransactionRecord;

use super::config::TxnConfig;
use super::effects::{Effects, Timer};
use super::metadata::TransactionMetadata;
use super::output::TxnOutput;
use super::shard::Shard;
use crate::group::{WriteId, partition_for};

/// Holds the transactional ids of all `__transaction_state` partitions that this broker leads.
#[derive(Clone, Debug)]
pub struct TxnCoordinator {
    pub(super) fx: Effects,
    /// By partition of `__transaction_state`. Clones of the coordinator share a shard until one of them changes it.
    pub(super) shards: BTreeMap<i32, Arc<Shard>>,
}

impl TxnCoordinator {
    pub fn new(config: TxnConfig) -> Self {
        Self { fx: Effects::new(config), shards: BTreeMap::new() }
    }

    /// Returns the next output. Call this until it returns `None`, after every call of another method.
    pub fn poll(&mut self) -> Option<TxnOutput> {
        self.fx.outputs.pop_front()
    }

    /// Turns events on or off. They are off at first.
    pub const fn observe(&mut self, observed: bool) {
        self.fx.observed = observed;
    }

    /// The partition of `__transaction_state` that holds a transactional id.
    pub fn partition_for(&self, transactional_id: &str) -> i32 {
        partition_for(transactional_id, self.fx.config.partitions)
    }

    /// Sets the number of partitions of `__transaction_state`. Until the topic exists, the broker config applies.
    pub const fn set_partitions(&mut self, partitions: i32) {
        self.fx.config.partitions = partitions;
    }

    // Loading

    /// Starts to load a partition that this broker now leads. `epoch` is the leader epoch. Until [`Self::finish_load`],
    /// requests for its transactional ids get COORDINATOR_LOAD_IN_PROGRESS.
    pub fn begin_load(&mut self, partition: i32, epoch: i32) {
        self.shards.insert(partition, Arc::new(Shard::new(partition, epoch)));
    }

    /// Replays one record of the partition's log. A malformed record changes nothing.
    pub fn apply(&mut self, partition: i32, key: &[u8], value: Option<&[u8]>) -> Result<(), DecodeError> {
        let TransactionRecord::Transaction { transactional_id, value } = TransactionRecord::decode(key, value)? else {
            return Ok(());
        };
        let metadata = match value {
            Some(value) => {
                let status = i64::from(value.status);
                let invalid = DecodeError::Invalid { what: "state of a transaction", value: status };
                Some(TransactionMetadata::from_value(value).ok_or(invalid)?)
            }
            None => None,
        };
        if let Some(shard) = self.shards.get_mut(&partition) {
            Arc::make_mut(shard).apply(Arc::from(transactional_id.as_str()), metadata);
        }
        Ok(())
    }

    /// Ends the load of a partition and sends the markers of transactions that were in a Prepare state.
    pub fn finish_load(&mut self, now: Instant, wall: WallTime, partition: i32) {
        self.set_time(now, wall);
        if let Some(shard) = self.shards.get_mut(&partition) {
            Arc::make_mut(shard).resume(&mut self.fx);
        }
    }

    /// Drops a partition that this broker no longer leads. Waiting requests get NOT_COORDINATOR.
    pub fn unload(&mut self, now: Instant, wall: WallTime, partition: i32) {
        self.set_time(now, wall);
        if let Some(shard) = self.shards.remove(&partition) {
            Arc::unwrap_or_clone(shard).unload(&mut self.fx);
        }
    }

    // Writes and time

    /// Handles the result of a [`TxnOutput::Append`]. If a write fails, all later writes of its partition fail too.
    pub fn finish_write(&mut self, now: Instant, wall: WallTime, write: WriteId, result: Result<(), ErrorCode>) {
        self.set_time(now, wall);
        if let Some(shard) = self.shards.get_mut(&write.partition) {
            Arc::make_mut(shard).finish_write(&mut self.fx, write, result);
        }
    }

    /// When to call [`Self::wake`], and the reason.
    pub fn next_wake(&self) -> Option<(Instant, &'static str)> {
        let (at, timer) = self.fx.timers.first()?;
        let reason = match timer {
            Timer::AbortTimedOut => "transaction timeout check",
            Timer::ExpireIds => "transactional id expiration check",
            Timer::RetryMarkers { .. } => "transaction marker retry",
        };
        Some((*at, reason))
    }

    /// Runs all timers that are due. `ids` are unused producer ids.
    pub fn wake(&mut self, now: Instant, wall: WallTime, ids: &mut std::ops::Range<i64>) {
        self.set_time(now, wall);
        while self.fx.timers.first().is_some_and(|(at, _)| *at <= now) {
            let Some((_, timer)) = self.fx.timers.pop_first() else { break };
            match timer {
                Timer::AbortTimedOut => self.abort_timed_out(ids),
                Timer::ExpireIds => self.expire(),
                Timer::RetryMarkers { partition, transactional_id } => {
                    if let Some(shard) = self.shards.get_mut(&partition) {
                        Arc::make_mut(shard).retry_markers(&mut self.fx, &transactional_id);
                    }
                }
            }
        }
    }

    pub(super) const fn set_time(&mut self, now: Instant, wall: WallTime) {
        self.fx.now = now;
        self.fx.wall = wall;
    }

    /// The shard that holds a transactional id, or the error for the client if this broker cannot serve it.
    pub(super) fn shard_mut(&mut self, transactional_id: &str) -> Result<(&mut Shard, &mut Effects), ErrorCode> {
        let partition = self.shard(transactional_id)?.partition;
        let shard = self.shards.get_mut(&partition).expect("the shard was just found");
        Ok((Arc::make_mut(shard), &mut self.fx))
    }

    /// Like [`Self::shard_mut`], for reading.
    pub(super) fn shard(&self, transactional_id: &str) -> Result<&Shard, ErrorCode> {
        match self.shards.get(&self.partition_for(transactional_id)) {
            None => Err(ErrorCode::NotCoordinator),
            Some(shard) if shard.loading => Err(ErrorCode::CoordinatorLoadInProgress),
            Some(shard) => Ok(shard),
        }
    }
}
