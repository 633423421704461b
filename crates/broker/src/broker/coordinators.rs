//! Loads and stores the state of the group coordinator and the transaction coordinator. The broker replays a partition
//! of a coordinator's topic when it becomes the leader, unloads it when it no longer is the leader, and appends the
//! coordinator's records.

use bytes::Bytes;
use shore_base::Uuid;
use shore_log::storage::ReadRange;
use shore_log::{AppendError, Appended, Lookup, Read, ReadError, VerificationGuard};
use shore_wire::batch::{BatchBuilder, BatchOptions, BatchView, ControlKind, batches};
use shore_wire::error::ErrorCode;
use shore_wire::messages::StrBytes;

use super::{Broker, LOAD_BACKOFF, LoadFor, Timer};
use crate::api::{Coordinators, text};
use crate::event::Event;
use crate::group::Records;
use crate::replica::{Awaits, Partition, PartitionId, Waiter};
use crate::topic_name::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

const LOAD_BYTES: usize = 1 << 20;
const MAX_RECORDS_BYTES: usize = 64 << 20;

/// The two coordinators, each with an internal topic for its state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Coordinator {
    Groups,
    Transactions,
}

impl Coordinator {
    const ALL: [Self; 2] = [Self::Groups, Self::Transactions];

    pub const fn topic(self) -> &'static str {
        match self {
            Self::Groups => OFFSETS_TOPIC,
            Self::Transactions => TRANSACTIONS_TOPIC,
        }
    }
}

/// A partition of a coordinator's topic whose records are being replayed.
#[derive(Clone, Debug)]
pub(crate) struct CoordinatorLoad {
    coordinator: Coordinator,
    id: PartitionId,
    /// The leader epoch of this broker. The load is dropped if a later epoch begins.
    epoch: i32,
    next_offset: i64,
    /// The end of the log when the epoch began.
    end: i64,
}

impl Broker {
    /// A partition of a coordinator's topic, if the topic exists.
    pub fn internal_partition(&self, coordinator: Coordinator, partition: i32) -> Option<PartitionId> {
        Some(PartitionId { topic: self.image.topic_id(coordinator.topic())?, partition })
    }

    fn coordinator_of(&self, id: PartitionId) -> Option<Coordinator> {
        Coordinator::ALL.into_iter().find(|&coordinator| self.internal_partition(coordinator, id.partition) == Some(id))
    }

    /// Starts to load a partition of a coordinator's topic, because this broker begins an epoch as its leader.
    /// `was_leader` tells whether it also led the previous epoch.
    pub(super) fn start_leading(&mut self, id: PartitionId, was_leader: bool) {
        let Some(coordinator) = self.coordinator_of(id) else { return };
        let Some(replica) = self.replicas.get(id) else { return };
        let next_offset = replica.log.start_offset();
        let end = replica.log.end_offset();
        let epoch = replica.leader_epoch;
        // The groups stay as they are. A load of the previous epoch is dropped, so it has to begin again.
        if was_leader && coordinator == Coordinator::Groups && !self.groups.is_loading(id.partition) {
            return;
        }
        if was_leader {
            self.unload(coordinator, id.partition);
        }
        let partitions = self.image.topics[&id.topic].partitions.len() as i32;
        match coordinator {
            Coordinator::Groups => {
                self.groups.set_partitions(partitions);
                self.groups.begin_load(self.now, self.wall, id.partition);
            }
            Coordinator::Transactions => {
                self.transactions.set_partitions(partitions);
                self.transactions.begin_load(id.partition, epoch);
            }
        }
        self.load_coordinator(CoordinatorLoad { coordinator, id, epoch, next_offset, end });
    }

    /// Unloads a partition, because this broker is no longer its leader.
    pub(super) fn stop_leading(&mut self, id: PartitionId) {
        self.paused_loads.remove(&id);
        if let Some(topic) = self.replicas.get(id).map(|partition| partition.topic.clone()) {
            self.emit(|| Event::StoppedLeading { topic, partition: id.partition });
        }
        if let Some(coordinator) = self.coordinator_of(id) {
            self.unload(coordinator, id.partition);
        }
    }

    fn unload(&mut self, coordinator: Coordinator, partition: i32) {
        match coordinator {
            Coordinator::Groups => {
                self.groups.unload(self.now, self.wall, partition);
                self.drain_groups();
            }
            Coordinator::Transactions => {
                self.transactions.unload(self.now, self.wall, partition);
                self.drain_transactions();
            }
        }
    }

    /// Replays the records in memory, and loads the others.
    pub fn load_coordinator(&mut self, mut load: CoordinatorLoad) {
        let coordinator = load.coordinator;
        let partition = load.id.partition;
        let is_still_leader =
            |partition: &&Partition| partition.leadership().is_some() && partition.leader_epoch == load.epoch;
        let Some(Partition { log, .. }) = self.replicas.get(load.id).filter(is_still_leader) else { return };
        // The transaction coordinator acts on loaded state without another write: it admits records to a transaction,
        // and sends markers. So the next leader must be certain to have that state too.
        if coordinator == Coordinator::Transactions && log.high_watermark() < load.end.min(log.end_offset()) {
            self.paused_loads.insert(load.id, load);
            return;
        }
        while let Some(log) = self.replicas.get(load.id).map(|partition| &partition.log) {
            let end = load.end;
            if load.next_offset >= end {
                break;
            }
            match log.read(load.next_offset, end, LOAD_BYTES, true) {
                Ok(Read::Load(ranges)) => return self.load_for_coordinator(load, ranges),
                Ok(Read::Ready { slices, next_offset, .. }) if next_offset > load.next_offset => {
                    load.next_offset = next_offset;
                    self.replay(coordinator, partition, &slices.concat());
                }
                Ok(Read::Ready { .. }) => break,
                Err(ReadError::Corrupt { .. }) => match log.offset_after_damage(load.next_offset) {
                    Lookup::Load(ranges) => return self.load_for_coordinator(load, ranges),
                    Lookup::Ready(offset) if self.skip_damaged_state(&load, offset) => load.next_offset = offset,
                    // Clients retry until the next leader has loaded the complete state.
                    Lookup::Ready(_) => return,
                },
                Err(error) => {
                    self.log_line(format!("cannot load {}-{partition}: {error:?}", coordinator.topic()));
                    break;
                }
            }
        }
        match coordinator {
            Coordinator::Groups => {
                self.groups.finish_load(self.now, self.wall, partition);
                self.groups.delete_orphaned_offsets(partition, &*self.image);
                self.drain_groups();
            }
            Coordinator::Transactions => {
                self.transactions.finish_load(self.now, self.wall, partition);
                self.drain_transactions();
            }
        }
    }

    fn load_for_coordinator(&mut self, load: CoordinatorLoad, ranges: Vec<ReadRange>) {
        let reads = ranges.clone();
        self.load(LoadFor::Coordinator { load, ranges }, reads);
    }

    /// Gives up the damaged batches before `next_offset`. Returns false if another replica may have them.
    fn skip_damaged_state(&mut self, load: &CoordinatorLoad, next_offset: i64) -> bool {
        let first = load.next_offset;
        self.handle_unreadable_batch(load.id, first);
        let Some(partition) = self.replicas.get(load.id).filter(|partition| !partition.is_replicated) else {
            return false;
        };
        let directory = partition.log.directory().clone();
        let last = next_offset - 1;
        let consequence = match load.coordinator {
            Coordinator::Groups => {
                // The batch may have been the abort marker of any of these transactions.
                self.groups.drop_pending_offsets(load.id.partition);
                "groups may consume records again"
            }
            Coordinator::Transactions => {
                "if a transaction was open, find and abort it with the transactions tool before its producer returns"
            }
        };
        self.log_line(format!(
            "{directory}: the coordinator skips the damaged offsets {first} to {last}; {consequence}"
        ));
        true
    }

    pub(super) fn handle_coordinator_load(&mut self, load: CoordinatorLoad, ranges: Vec<ReadRange>, bytes: &[Bytes]) {
        if let Some(partition) = self.replicas.get_mut_in_memory(load.id) {
            partition.log.add_loaded(&ranges, bytes);
            self.loads.keep(None, ranges.into_iter().map(|range| (load.id, range)).collect());
        }
        self.load_coordinator(load);
    }

    pub(super) fn handle_coordinator_load_failure(&mut self, load: CoordinatorLoad, error: &str) {
        let id = load.id;
        // A load of an earlier epoch must not replace the current one.
        if self.replicas.get(id).is_some_and(|partition| partition.leader_epoch == load.epoch) {
            self.log_line(format!("cannot load {}-{}, retrying: {error}", load.coordinator.topic(), id.partition));
            self.paused_loads.insert(id, load);
            self.set_timer(self.now + LOAD_BACKOFF, Timer::CoordinatorLoad(id));
        }
    }

    pub(super) fn resume_coordinator_load(&mut self, id: PartitionId) {
        if let Some(load) = self.paused_loads.remove(&id) {
            self.load_coordinator(load);
        }
    }

    fn replay(&mut self, coordinator: Coordinator, partition: i32, bytes: &[u8]) {
        let mut unreadable = 0;
        for batch in batches(bytes).map_while(Result::ok) {
            unreadable += match batch.is_control() {
                true => i32::from(!self.replay_marker(coordinator, partition, &batch)),
                false => self.replay_records(coordinator, partition, &batch),
            };
        }
        if unreadable > 0 {
            self.log_line(format!("skipped {unreadable} unreadable records of {}-{partition}", coordinator.topic()));
        }
    }

    /// Returns the number of unreadable records.
    fn replay_records(&mut self, coordinator: Coordinator, partition: i32, batch: &BatchView<'_>) -> i32 {
        let Ok(records) = batch.records(MAX_RECORDS_BYTES) else { return batch.count() };
        let producer_id = (batch.producer_id() >= 0).then(|| batch.producer_id());
        let mut unreadable = 0;
        for record in records.iter().map_while(Result::ok) {
            let key = record.key.unwrap_or_default();
            let applied = match coordinator {
                Coordinator::Groups => self.groups.apply(partition, producer_id, key, record.value),
                Coordinator::Transactions => self.transactions.apply(partition, key, record.value),
            };
            unreadable += i32::from(applied.is_err());
        }
        unreadable
    }

    /// Ends a transaction with offset commits. Returns whether the marker is readable.
    fn replay_marker(&mut self, coordinator: Coordinator, partition: i32, batch: &BatchView<'_>) -> bool {
        let Ok(records) = batch.records(MAX_RECORDS_BYTES) else { return false };
        let kind = records.iter().next().and_then(Result::ok).and_then(|record| ControlKind::of(&record));
        match kind {
            Some(kind @ (ControlKind::Commit | ControlKind::Abort)) if coordinator == Coordinator::Groups => {
                self.groups.apply_marker(partition, batch.producer_id(), kind == ControlKind::Commit);
            }
            _ => {}
        }
        true
    }

    /// Deletes the committed offsets of a deleted topic. If it was a coordinator's topic, unloads the coordinator.
    pub(super) fn remove_topic_from_coordinators(&mut self, name: &str, id: Uuid) {
        let Some(coordinator) = Coordinator::ALL.into_iter().find(|coordinator| coordinator.topic() == name) else {
            self.groups.delete_topic_offsets(self.now, self.wall, name, id);
            return self.drain_groups();
        };
        for partition in 0..self.partition_count(coordinator) {
            self.unload(coordinator, partition);
        }
    }

    /// The number of partitions of a coordinator's topic. Falls back to the broker config until the topic exists.
    pub fn partition_count(&self, coordinator: Coordinator) -> i32 {
        let configured = || match coordinator {
            Coordinator::Groups => self.settings.int("offsets.topic.num.partitions"),
            Coordinator::Transactions => self.settings.int("transaction.state.log.num.partitions"),
        };
        self.image.topic(coordinator.topic()).map_or_else(configured, |(_, topic)| topic.partitions.len() as i32)
    }

    /// Appends a coordinator's batch. Once it is committed, `waiter` is completed.
    pub(super) fn append_coordinator_batch(
        &mut self,
        coordinator: Coordinator,
        partition: i32,
        waiter: Waiter,
        append: impl FnOnce(&mut Partition) -> Result<Appended, AppendError>,
    ) -> Result<(), ErrorCode> {
        let id = self.internal_partition(coordinator, partition).ok_or(ErrorCode::NotCoordinator)?;
        let replica = self.leader_partition_mut(id)?;
        if !replica.has_min_isr() {
            return Err(ErrorCode::NotEnoughReplicas);
        }
        let appended = append(replica).map_err(|error| error.code)?;
        replica.wait(appended.last_offset + 1, Awaits::Commit, waiter);
        self.emit(|| Event::Appended {
            topic: coordinator.topic().into(),
            partition,
            base_offset: appended.base_offset,
            last_offset: appended.last_offset,
            bytes: appended.bytes,
            request: None,
        });
        Ok(())
    }

    /// Appends plain or transactional records of a coordinator.
    pub(super) fn append_coordinator_records(
        &mut self,
        coordinator: Coordinator,
        partition: i32,
        records: &Records,
        (options, guard): (BatchOptions, Option<VerificationGuard>),
        waiter: Waiter,
    ) -> Result<(), ErrorCode> {
        let wall = self.wall;
        let mut batch = BatchBuilder::new(options);
        for (key, value) in records {
            batch.append(wall.as_millis(), Some(key), value.as_deref(), []);
        }
        let batch = batch.finish();
        self.append_coordinator_batch(coordinator, partition, waiter, |replica| {
            replica.append_internal(&batch, guard, wall)
        })
    }
}

impl Coordinators for Broker {
    fn partitions(&self, coordinator: Coordinator) -> Option<i32> {
        self.image.topic(coordinator.topic()).map(|(_, topic)| topic.partitions.len() as i32)
    }

    fn leader(&self, coordinator: Coordinator, partition: i32) -> Option<(i32, StrBytes, i32)> {
        let id = self.internal_partition(coordinator, partition)?;
        let leader = self.image.partition(id.topic, partition)?.leader;
        let end_point = self.image.brokers.get(&leader)?.end_points.first()?;
        Some((leader, text(&end_point.host), end_point.port.into()))
    }
}
