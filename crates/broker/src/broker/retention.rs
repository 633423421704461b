//! Retention and the memory limits: deletes old segments, and drops cached records.

use std::collections::BTreeSet;

use shore_base::Duration;

use super::{Broker, Timer};
use crate::event::Event;
use crate::replica::{Partition, PartitionId};

/// How many partitions retention checks in one step.
const PARTITIONS_PER_STEP: usize = 64;
/// How many bytes are stored between two checks of the memory limits.
const BYTES_BETWEEN_CHECKS: u64 = 1 << 20;

impl Broker {
    /// Keeps cached records within `cache` bytes. If `ceiling` is set, also keeps the total size of all logs within it.
    pub fn limit_memory(&mut self, cache: u64, ceiling: Option<u64>) {
        self.evict_loaded(cache);
        if self.unchecked_bytes < BYTES_BETWEEN_CHECKS {
            return;
        }
        self.unchecked_bytes = 0;
        if let Some(ceiling) = ceiling {
            self.delete_oldest_segments(ceiling);
        }
        let cached: u64 = self.replicas.iter().map(|partition| partition.log.cached_bytes()).sum();
        if cached <= cache {
            return;
        }
        // Each log keeps the same share of its cache.
        for id in self.replicas.ids_after(None).collect::<Vec<_>>() {
            if let Some(partition) = self.replicas.get_mut_in_memory(id) {
                let share = u128::from(partition.log.cached_bytes()) * u128::from(cache) / u128::from(cached);
                partition.log.evict(share as u64);
            }
        }
    }

    /// Deletes the segments with the oldest records until all logs fit into the ceiling.
    fn delete_oldest_segments(&mut self, ceiling: u64) {
        let mut total: u64 = self.replicas.iter().map(|partition| partition.log.size_bytes()).sum();
        if total <= ceiling {
            return;
        }
        let mut oldest: BTreeSet<(i64, PartitionId)> = self
            .replicas
            .iter()
            .filter_map(|partition| Some((oldest_segment_timestamp(partition)?, partition.id)))
            .collect();
        while let Some((_, id)) = oldest.pop_first().filter(|_| total > ceiling) {
            let wall = self.wall;
            let Some(partition) = self.replicas.get_mut(id) else { continue };
            let from = partition.log.start_offset();
            let Some(freed) = partition.log.delete_oldest_segment(wall) else { continue };
            total -= freed;
            let (topic, to) = (partition.topic.clone(), partition.log.start_offset());
            oldest.extend(oldest_segment_timestamp(partition).map(|at| (at, id)));
            self.log_line(format!(
                "the logs exceed the memory ceiling of {ceiling} bytes: {topic}-{} now starts at offset {to}, {freed} \
                 bytes are deleted",
                id.partition
            ));
            self.emit(|| Event::LogStartMoved { topic, partition: id.partition, from, to });
        }
    }

    /// Runs one step of retention for a limited number of partitions. The next step follows at once, or after
    /// `log.retention.check.interval.ms` if this one ended the round.
    pub(super) fn maintain(&mut self) {
        let ids: Vec<PartitionId> = self.replicas.ids_after(self.last_maintained).take(PARTITIONS_PER_STEP).collect();
        for &id in &ids {
            self.maintain_partition(id);
        }
        if ids.len() == PARTITIONS_PER_STEP {
            self.last_maintained = ids.last().copied();
            self.set_timer(self.now + Duration::from_millis(1), Timer::Maintenance);
        } else {
            self.last_maintained = None;
            let interval = self.settings.millis("log.retention.check.interval.ms");
            self.set_timer(self.now + interval, Timer::Maintenance);
        }
    }

    pub(super) fn maintain_partition(&mut self, id: PartitionId) {
        let wall = self.wall;
        let Some(partition) = self.replicas.get_mut(id) else { return };
        let from = partition.log.start_offset();
        let dropped = partition.log.maintain(wall);
        let (topic, to) = (partition.topic.clone(), partition.log.start_offset());
        if dropped > 0 {
            self.emit(|| Event::LogStartMoved { topic, partition: id.partition, from, to });
            self.schedule_deletion(id);
        }
    }

    /// Deletes files that have waited for `file.delete.delay.ms`.
    pub(super) fn delete_due_files(&mut self, id: PartitionId) {
        let wall = self.wall;
        if let Some(partition) = self.replicas.get_mut(id) {
            partition.log.delete_due_files(wall);
            self.schedule_deletion(id);
        }
    }

    pub(super) fn schedule_deletion(&mut self, id: PartitionId) {
        let Some(due) = self.replicas.get(id).and_then(|partition| partition.log.next_deletion()) else { return };
        let wait = u64::try_from(due.as_millis() - self.wall.as_millis()).unwrap_or(0);
        self.set_timer(self.now + Duration::from_millis(wait), Timer::Deletion(id));
    }
}

/// The largest timestamp in a log's oldest segment.
fn oldest_segment_timestamp(partition: &Partition) -> Option<i64> {
    partition.log.segments().next().filter(|segment| segment.size > 0).map(|segment| segment.max_timestamp)
}
