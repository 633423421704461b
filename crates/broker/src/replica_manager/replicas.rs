//! The partitions of this broker, and the changes of their logs that are not stored yet.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use shore_base::Uuid;
use shore_log::storage::{FileName, StoreOp};
use shore_log::{AppendError, Appended, HIGH_WATERMARK_CHECKPOINT, OffsetCheckpoint, START_OFFSET_CHECKPOINT};
use shore_wire::error::ErrorCode;

use crate::env::Env;
use crate::event::Event;
use crate::replica::{Awaits, Extent, Partition, PartitionId, Waiter};

/// The open partitions of this broker. Clones of a node share each partition until one clone changes it.
#[derive(Clone, Debug)]
pub(crate) struct Replicas {
    /// The log directory.
    directory: FileName,
    /// By topic and number. Invariant: no topic is empty.
    partitions: BTreeMap<Uuid, BTreeMap<i32, Arc<Partition>>>,
    /// Partitions with changes that are not yet part of a store call.
    dirty: BTreeSet<PartitionId>,
    /// Partitions with several replicas that may have changed since [`Replicas::take_changed`].
    changed: BTreeSet<PartitionId>,
    /// The high watermarks of partitions with several replicas, as stored in `replication-offset-checkpoint`.
    high_watermarks: OffsetCheckpoint,
    /// Whether `high_watermarks` differs from the file.
    has_unsaved_high_watermarks: bool,
    /// The start offsets of logs that start within a segment, for the file `log-start-offset-checkpoint`.
    start_offsets: OffsetCheckpoint,
    /// Whether `start_offsets` differs from the file.
    has_unsaved_start_offsets: bool,
    /// Whether an entry may have been removed from `start_offsets`. The removal must survive a power loss, or a later
    /// topic with the same name would get the old start offset.
    must_sync_start_offsets: bool,
}

impl Replicas {
    pub fn new(directory: FileName, start_offsets: OffsetCheckpoint, high_watermarks: OffsetCheckpoint) -> Self {
        Self {
            directory,
            partitions: BTreeMap::new(),
            dirty: BTreeSet::new(),
            changed: BTreeSet::new(),
            high_watermarks,
            has_unsaved_high_watermarks: false,
            start_offsets,
            has_unsaved_start_offsets: false,
            must_sync_start_offsets: false,
        }
    }

    /// Returns the last known high watermark of a partition.
    pub fn recorded_high_watermark(&self, name: &str) -> i64 {
        self.high_watermarks.get(name).unwrap_or(0)
    }

    /// Sets or removes the high watermark of a partition that is not open.
    pub fn record_high_watermark(&mut self, name: &str, offset: Option<i64>) {
        self.has_unsaved_high_watermarks |= self.high_watermarks.set(name, offset);
    }

    /// Removes the checkpointed offsets of a directory that is deleted, so that no later topic with its name gets them.
    pub fn forget_checkpoints(&mut self, name: &str) {
        self.record_high_watermark(name, None);
        self.record_start_offset(name, None);
    }

    /// Returns the op that writes the high watermark checkpoint, if it has changed.
    pub fn save_high_watermarks(&mut self) -> Option<StoreOp> {
        let mut has_changed = std::mem::take(&mut self.has_unsaved_high_watermarks);
        for partition in self.partitions.values().flat_map(BTreeMap::values).filter(|partition| partition.is_replicated)
        {
            let name = partition.log.directory().base_name();
            let offset = partition.lost_high_watermark.unwrap_or(partition.log.high_watermark());
            has_changed |= self.high_watermarks.set(name, Some(offset));
        }
        let file = self.directory.join(HIGH_WATERMARK_CHECKPOINT);
        has_changed.then(|| StoreOp::Replace { file, bytes: self.high_watermarks.encode() })
    }

    /// Returns the checkpointed start offset of a log.
    pub fn recorded_start_offset(&self, name: &str) -> i64 {
        self.start_offsets.get(name).unwrap_or(0)
    }

    /// Writes the checkpoint again with the next store call, because a store call failed.
    pub fn mark_start_offsets_unsaved(&mut self) {
        self.has_unsaved_start_offsets = true;
        self.must_sync_start_offsets = true;
    }

    fn record_start_offset(&mut self, name: &str, offset: Option<i64>) {
        if self.start_offsets.set(name, offset) {
            self.has_unsaved_start_offsets = true;
            self.must_sync_start_offsets |= offset.is_none();
        }
    }

    pub fn get(&self, id: PartitionId) -> Option<&Partition> {
        self.partitions.get(&id.topic)?.get(&id.partition).map(Arc::as_ref)
    }

    /// Returns a partition for changes of its log. The next store call includes them.
    pub fn get_mut(&mut self, id: PartitionId) -> Option<&mut Partition> {
        self.get(id)?;
        self.dirty.insert(id);
        self.get_mut_in_memory(id)
    }

    /// Returns a partition for changes that need no store call, such as waiting requests and cached records.
    pub fn get_mut_in_memory(&mut self, id: PartitionId) -> Option<&mut Partition> {
        let partition = self.partitions.get_mut(&id.topic)?.get_mut(&id.partition)?;
        if partition.is_replicated {
            self.changed.insert(id);
        }
        Some(Arc::make_mut(partition))
    }

    /// Returns the replicated partitions that may have changed since the last call. Replication looks only at these, so
    /// that idle partitions cost nothing.
    pub fn take_changed(&mut self) -> BTreeSet<PartitionId> {
        std::mem::take(&mut self.changed)
    }

    pub fn insert(&mut self, partition: Partition) {
        self.dirty.insert(partition.id);
        let PartitionId { topic, partition: number } = partition.id;
        self.partitions.entry(topic).or_default().insert(number, Arc::new(partition));
    }

    pub fn remove(&mut self, id: PartitionId) -> Option<Arc<Partition>> {
        self.dirty.remove(&id);
        let of_topic = self.partitions.get_mut(&id.topic)?;
        let removed = of_topic.remove(&id.partition)?;
        if of_topic.is_empty() {
            self.partitions.remove(&id.topic);
        }
        if removed.is_replicated {
            self.changed.insert(id);
        }
        let name = removed.log.directory().base_name();
        self.record_start_offset(name, None);
        Some(removed)
    }

    pub fn iter(&self) -> impl Iterator<Item = &Partition> {
        self.partitions.values().flat_map(BTreeMap::values).map(Arc::as_ref)
    }

    /// Returns the ids after `after`, or all ids, so that a scan can resume where it stopped.
    pub fn ids_after(&self, after: Option<PartitionId>) -> impl Iterator<Item = PartitionId> {
        use std::ops::Bound::{Included, Unbounded};
        let from = after.map_or(Unbounded, |after| Included(after.topic));
        let ids = self
            .partitions
            .range((from, Unbounded))
            .flat_map(|(_, topic)| topic.values())
            .map(|partition| partition.id);
        ids.skip_while(move |&id| after.is_some_and(|after| id <= after))
    }

    pub fn of_topic(&self, topic: Uuid) -> impl Iterator<Item = &Partition> {
        self.partitions.get(&topic).into_iter().flat_map(BTreeMap::values).map(Arc::as_ref)
    }

    /// Moves all pending writes to `ops`. Returns the extent of each partition that they store.
    pub fn take_ops(&mut self, ops: &mut Vec<StoreOp>) -> Vec<Extent> {
        let mut extents = Vec::with_capacity(self.dirty.len());
        // The checkpoint is written twice. Before the logs: a log that starts at offset 0 is new, and must not get the
        // start offset of a deleted topic with the same name. After the logs: all other start offsets. Otherwise
        // deleted records could come back after a crash between the two writes.
        for id in &self.dirty {
            let log = &self.partitions[&id.topic][&id.partition].log;
            if log.start_offset() == 0 && self.start_offsets.set(log.directory().base_name(), None) {
                self.has_unsaved_start_offsets = true;
                self.must_sync_start_offsets = true;
            }
        }
        self.save_start_offsets(ops);
        while let Some(id) = self.dirty.pop_first() {
            let partition = self.partitions.get_mut(&id.topic).and_then(|topic| topic.get_mut(&id.partition));
            let partition = Arc::make_mut(partition.expect("dirty partitions exist"));
            ops.append(&mut partition.log.take_ops());
            extents.push(partition.extent());
            let directory = partition.log.directory().clone();
            let start = partition.log.start_within_segment();
            self.record_start_offset(directory.base_name(), start);
        }
        self.save_start_offsets(ops);
        extents
    }

    fn save_start_offsets(&mut self, ops: &mut Vec<StoreOp>) {
        if std::mem::take(&mut self.has_unsaved_start_offsets) {
            let file = self.directory.join(START_OFFSET_CHECKPOINT);
            ops.push(StoreOp::Replace { file, bytes: self.start_offsets.encode() });
        }
        if std::mem::take(&mut self.must_sync_start_offsets) {
            ops.push(StoreOp::Sync { directory: self.directory.clone() });
        }
    }

    /// Whether a log has records that are neither durable nor part of a store call.
    pub fn has_unflushed_records(&self) -> bool {
        let mut logs = self.dirty.iter().filter_map(|&id| Some(&self.get(id)?.log));
        logs.any(|log| log.durable_end() < log.end_offset())
    }

    /// Returns the extents of all partitions with changes that are not stored.
    pub fn dirty_extents(&self) -> Vec<Extent> {
        self.dirty.iter().filter_map(|&id| self.get(id)).map(Partition::extent).collect()
    }

    pub fn dirty_ids(&self) -> Vec<PartitionId> {
        self.dirty.iter().copied().collect()
    }

    /// A partition that this broker leads.
    pub fn leader_partition(&self, env: &Env, id: PartitionId) -> Result<&Partition, ErrorCode> {
        check_leadership(env, id)?;
        self.get(id).ok_or(ErrorCode::NotLeaderOrFollower)
    }

    /// A partition that this broker leads or follows, checked against the client's leader epoch (-1 skips the check).
    pub fn replica(&self, env: &Env, id: PartitionId, leader_epoch: i32) -> Result<&Partition, ErrorCode> {
        let Some(partition) = self.get(id) else {
            let exists = env.metadata.partition(id.topic, id.partition).is_some();
            return Err(if exists { ErrorCode::NotLeaderOrFollower } else { ErrorCode::UnknownTopicOrPartition });
        };
        partition.check_epoch(leader_epoch)?;
        Ok(partition)
    }

    /// A partition that this broker leads, for an append.
    pub fn leader_partition_mut(&mut self, env: &Env, id: PartitionId) -> Result<&mut Partition, ErrorCode> {
        check_leadership(env, id)?;
        self.get_mut(id).ok_or(ErrorCode::NotLeaderOrFollower)
    }

    /// Appends a batch of the broker itself. `waiter` is completed once the batch is committed.
    pub fn append_and_await_commit(
        &mut self,
        env: &mut Env,
        id: PartitionId,
        waiter: Waiter,
        append: impl FnOnce(&mut Partition) -> Result<Appended, AppendError>,
    ) -> Result<(), ErrorCode> {
        let partition = self.leader_partition_mut(env, id)?;
        if !partition.has_min_isr() {
            return Err(ErrorCode::NotEnoughReplicas);
        }
        let Appended { base_offset, last_offset, bytes, .. } = append(partition).map_err(|error| error.code)?;
        partition.wait(last_offset + 1, Awaits::Commit, waiter);
        env.emit(|| Event::Appended {
            topic: partition.topic.clone(),
            partition: id.partition,
            base_offset,
            last_offset,
            bytes,
            request: None,
            sent: bytes::Bytes::new(),
        });
        Ok(())
    }
}

fn check_leadership(env: &Env, id: PartitionId) -> Result<(), ErrorCode> {
    match env.metadata.partition(id.topic, id.partition) {
        None => Err(ErrorCode::UnknownTopicOrPartition),
        Some(record) if record.leader != env.id() => Err(ErrorCode::NotLeaderOrFollower),
        Some(_) if env.is_replaced() => Err(ErrorCode::NotLeaderOrFollower),
        Some(_) => Ok(()),
    }
}
