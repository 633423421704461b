//! Handles the results of writes to the store, moves high watermarks, and completes what has waited for them.

use shore_wire::error::ErrorCode;

use super::ReplicaManager;
use crate::env::{CoordinatorNotice, Env, Notice, Timer};
use crate::event::Event;
use crate::replica::{Extent, PartitionId, Waiter};
use crate::request::RequestId;
use crate::topic_name;

impl ReplicaManager {
    /// Handles a successful write.
    pub fn mark_stored(&mut self, env: &mut Env, extents: &[Extent]) {
        for &extent in extents {
            if let Some(partition) = self.replicas.get_mut_in_memory(extent.id) {
                partition.mark_stored(extent);
            }
        }
        self.mark_durable(env, extents);
    }

    /// Marks logs as durable, and completes the requests that waited for that.
    pub fn mark_durable(&mut self, env: &mut Env, extents: &[Extent]) {
        let mut has_follower_partition = false;
        for &extent in extents {
            let Some(partition) = self.replicas.get_mut_in_memory(extent.id) else { continue };
            let (waiters, new_bytes) = partition.mark_durable(extent);
            let is_leader = partition.leadership().is_some();
            self.retention.unchecked_bytes += new_bytes;
            if !is_leader {
                has_follower_partition = true;
                continue;
            }
            for waiter in waiters {
                complete_append(env, waiter);
            }
            for request in self.follower_fetches_of(extent.id) {
                self.advance_fetch(env, request, new_bytes, false);
            }
            self.advance_high_watermark(env, extent.id, new_bytes);
        }
        if has_follower_partition {
            self.continue_fetches(env);
        }
    }

    /// Moves the high watermark of a partition that this broker leads, and completes the requests that waited for it.
    /// `new_bytes` is the number of bytes that became durable.
    pub(super) fn advance_high_watermark(&mut self, env: &mut Env, id: PartitionId, new_bytes: u64) {
        let Some(next_high_watermark) =
            self.replicas.get(id).and_then(|partition| self.next_high_watermark(env, partition))
        else {
            return;
        };
        let Some(partition) = self.replicas.get_mut_in_memory(id) else { return };
        let topic = partition.topic.clone();
        let is_internal = topic_name::is_internal(&topic);
        let from = partition.log.high_watermark();
        let previous_lso = partition.log.last_stable_offset();
        let waiters = partition.commit(next_high_watermark);
        let to = partition.log.high_watermark();
        let has_lso_advanced = partition.log.last_stable_offset() > previous_lso;
        // As in Kafka, a fetch no longer waits for `min_bytes` once the log has a new segment.
        let is_rolled = partition.log.rolls_between(from - 1, to);
        let readable_bytes = if is_rolled { u64::MAX } else { new_bytes };
        let has_min_isr = partition.has_min_isr();
        let is_replicated = partition.is_replicated;
        let has_share_groups = partition.has_share_groups;
        let fetches: Vec<RequestId> = if to > from { partition.fetches.iter().copied().collect() } else { Vec::new() };
        if to > from {
            env.emit(|| Event::HighWatermarkMoved { topic, partition: id.partition, from, to });
        }
        for waiter in waiters {
            match waiter {
                Waiter::Coordinator { checks_isr: false, .. } => complete_append(env, waiter),
                _ if !has_min_isr => fail_append(env, waiter, ErrorCode::NotEnoughReplicasAfterAppend),
                _ => complete_append(env, waiter),
            }
        }
        for request in fetches {
            // The new bytes of a replicated partition were stored earlier, so they are not counted here.
            if is_replicated {
                self.retry_fetch(env, request);
            } else {
                self.advance_fetch(env, request, readable_bytes, has_lso_advanced);
            }
        }
        if has_share_groups && to > from {
            env.notify(Notice::RecordsCommitted(id));
        }
        if is_internal {
            env.notify(Notice::Coordinators(CoordinatorNotice::ResumeLoad(id)));
        }
    }

    /// Removes everything that is not durable from the logs, because a write failed.
    pub fn roll_back(&mut self, env: &mut Env, partitions: &[PartitionId]) {
        self.replicas.mark_start_offsets_unsaved();
        for &id in partitions {
            // The write may have had salvaged batches, so the same offsets may be searched again.
            self.salvages.remove(&id);
            let Some(partition) = self.replicas.get_mut(id) else { continue };
            for waiter in partition.roll_back() {
                fail_append(env, waiter, ErrorCode::KafkaStorageError);
            }
        }
        self.continue_fetches(env);
    }

    /// Schedules the next high watermark checkpoint, unless one is scheduled.
    pub(super) fn schedule_high_watermarks(&mut self, env: &mut Env) {
        if !std::mem::replace(&mut self.is_checkpoint_scheduled, true) {
            let interval = env.settings.interval("replica.high.watermark.checkpoint.interval.ms");
            env.set_timer(env.now + interval, Timer::HighWatermarks);
        }
    }

    pub fn save_high_watermarks(&mut self, env: &mut Env) {
        env.store(self.replicas.save_high_watermarks());
        self.is_checkpoint_scheduled = false;
        if self.replicas.iter().any(|partition| partition.is_replicated) {
            self.schedule_high_watermarks(env);
        }
    }
}

fn complete_append(env: &mut Env, waiter: Waiter) {
    // In the ISR that has committed the records, this broker's id may stand for its replacement.
    let result = if env.is_replaced() { Err(ErrorCode::NotLeaderOrFollower) } else { Ok(()) };
    env.notify(Notice::AppendFinished { waiter, result });
}

pub(super) fn fail_append(env: &mut Env, waiter: Waiter, error: ErrorCode) {
    env.notify(Notice::AppendFinished { waiter, result: Err(error) });
}
