//! Retention and the memory limits: deletes old segments, and drops cached records.

use std::collections::BTreeSet;

use shore_base::Duration;

use super::ReplicaManager;
use super::replicas::Replicas;
use crate::coordinator_topic::CoordinatorTopic;
use crate::env::{Env, Timer};
use crate::event::Event;
use crate::replica::{Partition, PartitionId};
use crate::topic_name;

/// How many partitions retention checks in one step.
const PARTITIONS_PER_STEP: usize = 64;
/// A memory limit is checked each time that `limit / CHECKS_PER_LIMIT` bytes have been stored.
const CHECKS_PER_LIMIT: u64 = 32;
/// Keeps a small cache from being checked after every write.
const MIN_BYTES_BETWEEN_CACHE_CHECKS: u64 = 1 << 20;
/// Caps a fetch response at `limit / FETCHES_PER_LIMIT` bytes of a memory limit, but not below `MIN_FETCH_LIMIT_BYTES`.
const FETCHES_PER_LIMIT: u64 = 8;
const MIN_FETCH_LIMIT_BYTES: u64 = 8 << 20;

#[derive(Clone, Debug, Default)]
pub(crate) struct Retention {
    /// The partition that retention checked last. `None` between rounds.
    last_maintained: Option<PartitionId>,
    /// Bytes stored since the last check of the memory limits.
    pub(super) unchecked_bytes: u64,
    /// Whether the logs exceeded the memory ceiling at the last check, although everything possible was deleted.
    is_memory_full: bool,
}

impl Retention {
    /// Runs one step of retention for a limited number of partitions. The next step follows at once, or after
    /// `log.retention.check.interval.ms` if this one ended the round.
    pub fn maintain(&mut self, env: &mut Env, replicas: &mut Replicas) {
        let ids: Vec<PartitionId> = replicas.ids_after(self.last_maintained).take(PARTITIONS_PER_STEP).collect();
        for &id in &ids {
            maintain_partition(env, replicas, id);
        }
        if ids.len() == PARTITIONS_PER_STEP {
            self.last_maintained = ids.last().copied();
            env.set_timer(env.now + Duration::from_millis(1), Timer::Maintenance);
        } else {
            self.last_maintained = None;
            let interval = env.settings.millis("log.retention.check.interval.ms");
            env.set_timer(env.now + interval, Timer::Maintenance);
        }
    }

    /// Keeps the logs within the node's memory ceiling, and the cached records within its cache size.
    pub fn limit_memory(&mut self, env: &mut Env, replicas: &mut Replicas) {
        let cache = env.node.cache_bytes;
        let cache_interval = (cache / CHECKS_PER_LIMIT).max(MIN_BYTES_BETWEEN_CACHE_CHECKS);
        let ceiling_interval = env.node.memory_ceiling_bytes.map_or(u64::MAX, |ceiling| ceiling / CHECKS_PER_LIMIT);
        if self.unchecked_bytes < cache_interval.min(ceiling_interval) {
            return;
        }
        self.unchecked_bytes = 0;
        self.enforce_ceiling(env, replicas);
        let cached: u64 = replicas.iter().map(|partition| partition.log.cached_bytes()).sum();
        if cached <= cache {
            return;
        }
        // Each log keeps the same share of its cache.
        for id in replicas.ids_after(None).collect::<Vec<_>>() {
            if let Some(partition) = replicas.get_mut_in_memory(id) {
                let share = u128::from(partition.log.cached_bytes()) * u128::from(cache) / u128::from(cached);
                partition.log.evict(share as u64);
            }
        }
    }

    /// The reason why producers must wait, if the logs exceed the memory ceiling and nothing can be deleted.
    pub fn memory_refusal(&mut self, env: &mut Env, replicas: &mut Replicas) -> Option<String> {
        // No records are stored while producers wait, so nothing else would check again.
        if self.is_memory_full {
            self.enforce_ceiling(env, replicas);
        }
        env.node
            .memory_ceiling_bytes
            .filter(|_| self.is_memory_full)
            .map(|ceiling| memory_full_message(env, replicas, ceiling))
    }

    /// Deletes the segments with the oldest records until all logs fit into the ceiling, as far as that is allowed.
    fn enforce_ceiling(&mut self, env: &mut Env, replicas: &mut Replicas) {
        let Some(ceiling) = env.node.memory_ceiling_bytes else { return };
        free_pruned_share_states(env, replicas);
        let mut total: u64 = replicas.iter().map(|partition| partition.log.memory_bytes()).sum();
        let mut oldest = BTreeSet::new();
        // Logs whose oldest segment has to stay for now.
        let mut kept = Vec::new();
        if total > ceiling {
            for partition in replicas.iter() {
                if is_protected(partition) {
                    kept.push(partition.id);
                } else {
                    oldest.extend(oldest_segment_timestamp(partition).map(|at| (at, partition.id)));
                }
            }
        }
        while let Some((_, id)) = oldest.pop_first().filter(|_| total > ceiling) {
            let Some(partition) = replicas.get_mut(id) else { continue };
            let from = partition.log.start_offset();
            let before = partition.log.memory_bytes();
            let Some(deleted) = partition.log.delete_oldest_segment(env.wall) else {
                kept.push(id);
                continue;
            };
            total -= before - partition.log.memory_bytes();
            let topic = partition.topic.clone();
            let to = partition.log.start_offset();
            oldest.extend(oldest_segment_timestamp(partition).map(|at| (at, id)));
            env.log_line(format!(
                "the logs exceed the memory ceiling of {ceiling} bytes: {topic}-{} now starts at offset {to}, \
                 {deleted} bytes are deleted",
                id.partition
            ));
            env.emit(|| Event::LogStartMoved { topic, partition: id.partition, from, to });
        }
        // An active segment cannot be compacted, nor deleted while records keep arriving.
        for id in kept {
            if replicas.get(id).is_some_and(|partition| partition.log.should_roll_early())
                && let Some(partition) = replicas.get_mut(id)
            {
                partition.log.roll_early(env.wall);
            }
        }
        let was_full = std::mem::replace(&mut self.is_memory_full, total > ceiling);
        if self.is_memory_full && !was_full {
            env.log_line(memory_full_message(env, replicas, ceiling));
        }
    }
}

impl ReplicaManager {
    /// Deletes the files of a partition that have waited for `file.delete.delay.ms`.
    pub fn delete_due_files(&mut self, env: &mut Env, id: PartitionId) {
        if let Some(partition) = self.replicas.get_mut(id) {
            partition.log.delete_due_files(env.wall);
            schedule_deletion(env, &mut self.replicas, id);
        }
    }
}

/// `fetch.max.bytes`, but only a part of the memory limit. A response keeps its records in memory until the client
/// has read it, even if they are evicted or deleted.
pub(super) fn max_fetch_bytes(env: &Env) -> i32 {
    let limit = env.node.memory_ceiling_bytes.unwrap_or(env.node.cache_bytes);
    let part = (limit / FETCHES_PER_LIMIT).max(MIN_FETCH_LIMIT_BYTES);
    env.settings.int("fetch.max.bytes").min(part.try_into().unwrap_or(i32::MAX))
}

/// Each acknowledgement writes a state, so the pruned ones would soon displace the records of other topics.
fn free_pruned_share_states(env: &Env, replicas: &mut Replicas) {
    let is_pruned = |partition: &&Partition| {
        *partition.topic == *CoordinatorTopic::SHARE_STATE.name && partition.log.start_within_segment().is_some()
    };
    let ids: Vec<_> = replicas.iter().filter(is_pruned).map(|partition| partition.id).collect();
    for id in ids {
        if let Some(partition) = replicas.get_mut(id) {
            partition.log.free_deleted_records(env.wall);
        }
    }
}

fn memory_full_message(env: &Env, replicas: &Replicas, ceiling: u64) -> String {
    let protected = replicas.iter().filter(|partition| is_protected(partition));
    let protected: u64 = protected.map(|partition| partition.log.memory_bytes()).sum();
    let cause = if protected > ceiling / 2 {
        format!("{protected} bytes belong to internal and compacted topics. Delete topics")
    } else {
        "the in-sync replicas do not have its records yet. Wait for the followers".to_owned()
    };
    format!(
        "Broker {} refuses records because its memory ceiling of {ceiling} bytes is reached, and {cause}, raise \
         the ceiling, or store the logs on disk.",
        env.id()
    )
}

pub(super) fn maintain_partition(env: &mut Env, replicas: &mut Replicas, id: PartitionId) {
    let Some(partition) = replicas.get_mut(id) else { return };
    let from = partition.log.start_offset();
    let dropped = partition.log.maintain(env.wall);
    let topic = partition.topic.clone();
    let to = partition.log.start_offset();
    if dropped > 0 {
        env.emit(|| Event::LogStartMoved { topic, partition: id.partition, from, to });
        schedule_deletion(env, replicas, id);
    }
}

pub(super) fn schedule_deletion(env: &mut Env, replicas: &mut Replicas, id: PartitionId) {
    let Some(due) = replicas.get(id).and_then(|partition| partition.log.next_deletion()) else { return };
    if env.node.memory_ceiling_bytes.is_some() {
        // The ceiling does not count these files, so they must not wait.
        if let Some(partition) = replicas.get_mut(id) {
            partition.log.delete_pending_files();
        }
        return;
    }
    let wait = u64::try_from(due.as_millis() - env.wall.as_millis()).unwrap_or(0);
    env.set_timer(env.now + Duration::from_millis(wait), Timer::Deletion(id));
}

/// Whether the memory ceiling must not delete a log's segments. Its old records can be the only copy of current state,
/// such as a committed offset.
fn is_protected(partition: &Partition) -> bool {
    topic_name::is_internal(&partition.topic) || partition.log.config().cleanup_policy.compact
}

/// The largest timestamp in a log's oldest segment.
fn oldest_segment_timestamp(partition: &Partition) -> Option<i64> {
    partition.log.segments().next().filter(|segment| segment.size > 0).map(|segment| segment.max_timestamp)
}
