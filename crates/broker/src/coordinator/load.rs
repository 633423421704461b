//! Replays a partition of a coordinator's topic when this broker becomes its leader.

use shore_log::storage::ReadRange;
use shore_log::{Log, Lookup, Read, ReadError};
use shore_wire::batch::{BatchView, ControlKind, batches};

use super::driver::Coordinator;
use super::state_machine::StateMachine;
use crate::env::{CoordinatorLoad, Env, LOAD_BACKOFF, LoadFor, Timer};
use crate::replica::PartitionId;
use crate::replica_manager::{ReplicaManager, Replicas};

const LOAD_BYTES: usize = 1 << 20;
const MAX_RECORDS_BYTES: usize = 64 << 20;

impl<M: StateMachine> Coordinator<M> {
    /// Starts to load a partition, because this broker begins an epoch as its leader.
    pub(super) fn begin_load(
        &mut self,
        env: &mut Env,
        manager: &mut ReplicaManager,
        id: PartitionId,
        was_leader: bool,
        high_watermark: i64,
    ) {
        let Some(replica) = manager.replicas.get(id) else { return };
        let load = CoordinatorLoad {
            id,
            epoch: replica.leader_epoch,
            next_offset: replica.log.start_offset(),
            end: replica.log.end_offset(),
        };
        if was_leader {
            // A new epoch cancels an unfinished load, so restart it.
            let must_reload = M::LOADS_COMMITTED_STATE || self.runtime.is_loading(id.partition);
            if !must_reload {
                return;
            }
            self.run(env, &mut manager.replicas, |runtime, _| runtime.unload(id.partition));
        }
        let partition_count = M::TOPIC.partition_count(&env.metadata, &env.settings);
        self.runtime.begin_load(id.partition, load.epoch, partition_count);
        self.load_when_committed(env, manager, load, high_watermark >= load.end);
    }

    /// Continues a load if it is paused.
    pub(super) fn resume_load(&mut self, env: &mut Env, manager: &mut ReplicaManager, id: PartitionId) {
        let Some(load) = self.paused_loads.remove(&id) else { return };
        let Some(log) = log_of(&manager.replicas, load) else { return };
        // A failed write can have shortened the log.
        let is_committed = log.high_watermark() >= load.end.min(log.end_offset());
        self.load_when_committed(env, manager, load, is_committed);
    }

    fn load_when_committed(
        &mut self,
        env: &mut Env,
        manager: &mut ReplicaManager,
        load: CoordinatorLoad,
        is_committed: bool,
    ) {
        if M::LOADS_COMMITTED_STATE && !is_committed {
            self.paused_loads.insert(load.id, load);
        } else {
            self.continue_load(env, manager, load);
        }
    }

    /// Replays the records that are in memory, and loads the remaining records from the store.
    pub(super) fn continue_load(&mut self, env: &mut Env, manager: &mut ReplicaManager, mut load: CoordinatorLoad) {
        self.update_clock(env);
        let partition = load.id.partition;
        loop {
            let Some(log) = log_of(&manager.replicas, load) else { return };
            if load.next_offset >= load.end {
                break;
            }
            match log.read(load.next_offset, load.end, LOAD_BYTES, true) {
                Ok(Read::Load(ranges)) => return load_ranges(env, manager, load, ranges),
                Ok(Read::Ready { slices, next_offset, .. }) if next_offset > load.next_offset => {
                    load.next_offset = next_offset;
                    self.replay(env, partition, &slices.concat());
                }
                Ok(Read::Ready { .. }) => break,
                Err(ReadError::Corrupt { .. }) => match log.offset_after_damage(load.next_offset) {
                    Lookup::Load(ranges) => return load_ranges(env, manager, load, ranges),
                    Lookup::Ready(offset) if self.skip_damage(env, manager, load, offset) => load.next_offset = offset,
                    // Clients retry until the next leader has loaded the complete state.
                    Lookup::Ready(_) => return,
                },
                Err(error) => {
                    env.log_line(format!("cannot load {}-{partition}: {error:?}", M::TOPIC.name));
                    break;
                }
            }
        }
        self.run(env, &mut manager.replicas, |runtime, env| {
            runtime.finish_load(partition);
            M::forget_missing_topics(runtime, partition, env);
        });
    }

    pub(super) fn schedule_load_retry(
        &mut self,
        env: &mut Env,
        replicas: &Replicas,
        load: CoordinatorLoad,
        error: &str,
    ) {
        // A load of an earlier epoch must not replace the current one.
        if log_of(replicas, load).is_some() {
            env.log_line(format!("cannot load {}-{}, retrying: {error}", M::TOPIC.name, load.id.partition));
            self.paused_loads.insert(load.id, load);
            env.set_timer(env.now + LOAD_BACKOFF, Timer::CoordinatorLoad(load.id));
        }
    }

    /// Skips the damaged batches before `next_offset`. If another replica may have them, returns false instead.
    fn skip_damage(
        &mut self,
        env: &mut Env,
        manager: &mut ReplicaManager,
        load: CoordinatorLoad,
        next_offset: i64,
    ) -> bool {
        let first = load.next_offset;
        let last = next_offset - 1;
        manager.repairs.handle_unreadable_batch(env, &mut manager.replicas, load.id, first);
        let Some(partition) = manager.replicas.get(load.id).filter(|partition| !partition.is_replicated) else {
            return false;
        };
        let Some((shard, _)) = self.runtime.partition_mut(load.id.partition) else { return false };
        let consequence = shard.state.skip_damaged_records();
        let directory = partition.log.directory();
        env.log_line(format!(
            "{directory}: the coordinator skips the damaged offsets {first} to {last}; {consequence}"
        ));
        true
    }

    fn replay(&mut self, env: &mut Env, partition: i32, bytes: &[u8]) {
        let mut unreadable = 0;
        for batch in batches(bytes).map_while(Result::ok) {
            unreadable += self.replay_batch(partition, &batch);
        }
        if unreadable > 0 {
            env.log_line(format!("skipped {unreadable} unreadable records of {}-{partition}", M::TOPIC.name));
        }
    }

    /// Returns the number of unreadable records.
    fn replay_batch(&mut self, partition: i32, batch: &BatchView<'_>) -> i32 {
        let Ok(records) = batch.records(MAX_RECORDS_BYTES) else { return batch.count() };
        let producer_id = (batch.producer_id() >= 0).then(|| batch.producer_id());
        let mut unreadable = 0;
        for record in records.iter().map_while(Result::ok) {
            if !batch.is_control() {
                let replayed =
                    self.runtime.replay(partition, producer_id, record.key.unwrap_or_default(), record.value);
                unreadable += i32::from(replayed.is_err());
            } else if let Some(kind @ (ControlKind::Commit | ControlKind::Abort)) = ControlKind::of(&record) {
                self.runtime.replay_marker(partition, batch.producer_id(), kind == ControlKind::Commit);
            }
        }
        unreadable
    }
}

/// The log to replay, unless the leader epoch of the load has ended.
fn log_of(replicas: &Replicas, load: CoordinatorLoad) -> Option<&Log> {
    let partition = replicas.get(load.id)?;
    let is_still_leader = partition.leadership().is_some() && partition.leader_epoch == load.epoch;
    is_still_leader.then_some(&partition.log)
}

fn load_ranges(env: &mut Env, manager: &mut ReplicaManager, load: CoordinatorLoad, ranges: Vec<ReadRange>) {
    let reads = ranges.clone();
    manager.load(env, LoadFor::Coordinator { load, ranges }, reads);
}
