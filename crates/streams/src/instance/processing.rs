//! Fills the queues of the tasks, runs the tasks, and sends their output.

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};

use shore_app::{ActorEvent, Source};
use shore_base::{Duration, Instant};
use shore_client::{Consumer, Records, SendError, TransactionState};

use super::{AssignedTask, Instance, Partition, Phase, Role, TaskId, time_at_pace};
use crate::task::{Output, Shared};

/// Kafka's `buffered.records.per.partition`.
const MAX_QUEUED_RECORDS: usize = 1_000;
/// The work after which the instance returns to its clients, and the work that takes one virtual microsecond.
const WORK_PER_ITERATION: u64 = 2_000_000;
const WORK_PER_MICROSECOND: u64 = 500;
/// The producer's own limit counts bytes, which allows too many small records.
const MAX_UNFINISHED_RECORDS: u64 = 20_000;
const MAX_STATE_MIB: u64 = 128;

impl Instance {
    /// The consumer always stays in poll, so that it takes part in rebalances. A full queue pauses its partition.
    pub(super) fn fetch_inputs(&mut self) {
        loop {
            for assigned in self.tasks.values() {
                for queue in &assigned.task.inputs.queues {
                    let Some(tp) = assigned.inputs.get(&queue.topic) else { continue };
                    let set_paused = if queue.len() >= MAX_QUEUED_RECORDS { Consumer::pause } else { Consumer::resume };
                    set_paused(&mut self.consumer, self.now, std::slice::from_ref(tp));
                }
            }
            let Some(polled) = self.consumer.poll_records(self.now) else { return };
            for Records { tp, records } in polled {
                if let Some(partition) = self.find_partition(&tp)
                    && let Some(assigned) = self.task_of(partition).and_then(|task| self.tasks.get_mut(&task))
                {
                    assigned.task.inputs.add(&self.topology, partition.0, records);
                }
            }
        }
    }

    pub(super) fn process(&mut self) {
        let has_room = self.unsent.is_empty() && self.producer.unfinished() < MAX_UNFINISHED_RECORDS;
        if !matches!(self.phase, Phase::Assigned)
            || self.processing_until > self.now
            || self.commits.is_under_way()
            || !has_room
        {
            return;
        }
        let Some(id) = self.next_ready_task() else { return };
        self.last_task = Some(id);
        let assigned = self.tasks.get_mut(&id).expect("the task is ready");
        let shared = Shared { topology: &self.topology, config: &self.config, globals: &self.globals, now: self.now };
        let limit = if self.settings.pace == 0 { u64::MAX } else { self.settings.pace.div_ceil(100) };
        let mut output = Output::default();
        let mut consumed: BTreeMap<_, Vec<_>> = BTreeMap::new();
        let mut count = 0;
        let failure = loop {
            match assigned.task.process_next(shared, &mut output) {
                Ok(Some((topic, record))) => consumed.entry(topic).or_default().push((record.offset, record.value)),
                other => break other.err(),
            }
            count += 1;
            if count == limit
                || output.spent >= WORK_PER_ITERATION
                || !assigned.is_ready(&self.consumer, self.config.max_task_idle, self.now)
            {
                break None;
            }
        };
        let work_time = Duration::from_micros(1 + output.spent / WORK_PER_MICROSECOND);
        self.processing_until = self.now + work_time.max(time_at_pace(count, self.settings.pace));
        self.counts.processed += count;
        for (topic, records) in consumed {
            let next = records.last().map_or(0, |(offset, _)| offset + 1);
            self.commits.add((topic, id.partition), next, self.now);
            let topic = self.topology.topics[topic].name.to_string();
            self.emit(ActorEvent::Consumed { topic, partition: id.partition, records });
        }
        self.take_output(output);
        match failure {
            Some(failure) => self.fail(*failure),
            None => self.check_memory(),
        }
    }

    fn next_ready_task(&mut self) -> Option<TaskId> {
        let mut first_ready = |from| {
            let mut tasks = self.tasks.range_mut((from, Unbounded));
            tasks.find_map(|(id, assigned)| {
                assigned.is_ready(&self.consumer, self.config.max_task_idle, self.now).then_some(*id)
            })
        };
        self.last_task.and_then(|last| first_ready(Excluded(last))).or_else(|| first_ready(Unbounded))
    }

    fn take_output(&mut self, output: Output) {
        for line in &output.printed {
            self.print(line);
        }
        self.counts.skipped += output.skipped.len() as u64;
        match output.skipped.as_slice() {
            [] => {
                if let Some(reason) = output.drop_reason {
                    self.print(&format!("WARN Dropped a record, because {reason}. Further ones are only counted."));
                }
            }
            [only] => self.warn(format!("skipped a record: {only}")),
            all @ [.., last] => self.warn(format!("skipped {} records. The last one: {last}", all.len())),
        }
        self.unsent.extend(output.records);
        if self.producer.transaction_state() == Some(&TransactionState::Ready)
            && let Err(error) = self.producer.begin_transaction(self.now)
        {
            return self.recover(&error.to_string());
        }
        self.send_output();
    }

    pub(super) fn send_output(&mut self) {
        while let Some(next) = self.unsent.front() {
            let topics = &self.topology.topics;
            let topic = &topics[next.topic].name;
            match self.producer.send_with_hash(self.now, topic, next.record.clone(), next.key_hash) {
                Ok(id) if self.client.tracks_records => {
                    for origin in [next.origins.cause].into_iter().chain(next.origins.joined) {
                        let topic = topics[origin.topic].name.clone();
                        self.lineage.push((id.0, Source { topic, partition: origin.partition, offset: origin.offset }));
                    }
                }
                Ok(_) => {}
                Err(SendError::BufferFull) => return,
                Err(SendError::Transaction(error)) => return self.recover(&error.to_string()),
                Err(error) => {
                    return self.fail_with(format!("Error encountered sending record to topic {topic}: {error}"));
                }
            }
            self.unsent.pop_front();
        }
    }

    pub(super) fn check_memory(&mut self) {
        let stores =
            self.tasks.values().flat_map(|assigned| assigned.task.stores.values()).chain(self.globals.values());
        if stores.map(|store| store.bytes).sum::<u64>() > MAX_STATE_MIB << 20 {
            self.fail_with(format!(
                "The stores have grown beyond {MAX_STATE_MIB} MiB. Use fewer keys, shorter windows or more instances."
            ));
        }
    }

    /// The offset of the first record that waits in the task of an input partition.
    pub(super) fn next_queued(&self, partition: Partition) -> Option<i64> {
        let queues = &self.tasks.get(&self.task_of(partition)?)?.task.inputs.queues;
        queues.iter().find(|queue| queue.topic == partition.0)?.next_offset()
    }

    fn task_of(&self, (topic, partition): Partition) -> Option<TaskId> {
        let mut subtopologies = self.topology.subtopologies.iter();
        Some(TaskId {
            subtopology: subtopologies.position(|part| part.inputs.iter().any(|(input, _)| *input == topic))?,
            partition,
        })
    }
}

impl AssignedTask {
    /// To keep the order of timestamps, a task waits for records that the brokers already have, and then for
    /// `max.task.idle.ms`.
    fn is_ready(&mut self, consumer: &Consumer, max_idle: Option<Duration>, now: Instant) -> bool {
        if self.role != Role::Running || self.task.inputs.is_empty() {
            self.idle_until = None;
            return false;
        }
        let Some(max_idle) = max_idle else { return true };
        let empty = self.task.inputs.queues.iter().filter(|queue| queue.next_offset().is_none());
        let largest_lag = empty
            .filter_map(|queue| self.inputs.get(&queue.topic))
            .map(|tp| consumer.lag(tp).unwrap_or(i64::MAX))
            .max();
        if largest_lag == Some(0) {
            return *self.idle_until.get_or_insert(now + max_idle) <= now;
        }
        self.idle_until = None;
        largest_lag.is_none()
    }
}
