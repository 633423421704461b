//! Reads changelogs into stores. An active task reads to the end and then runs. Standbys and global stores never stop.

use shore_base::Duration;
use shore_client::{AdminEvent, CallId, CallOptions, ConsumerEvent, Isolation, Records, calls};
use shore_wire::messages::ListOffsetsResponse;

use super::{Instance, Partition, Phase, Role, TaskId, time_at_pace};
use crate::task::{Origin, Store};
use crate::topology::StoreId;

const FASTEST_PACE: u64 = 500_000;

#[derive(Clone)]
pub(super) struct Changelog {
    /// `None` for a global store.
    pub task: Option<TaskId>,
    pub store: StoreId,
    pub topic_id: [u8; 16],
    /// The store has all changes before this offset.
    pub position: i64,
    /// The position at the last rebalance.
    start: i64,
    end: End,
}

/// The offset that the store must reach before records are processed.
#[derive(Clone, Copy, PartialEq)]
enum End {
    Unknown,
    Requested(CallId),
    Known(i64),
}

/// How many offsets of its changelogs a task has read since the last rebalance.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    pub done: i64,
    pub total: i64,
}

impl Progress {
    /// A standby is always a few records behind a busy task, so a small lag counts as caught up.
    pub fn is_caught_up(self) -> bool {
        const MAX_LAG: i64 = 10;
        self.total - self.done <= MAX_LAG
    }
}

impl Changelog {
    pub fn new(task: Option<TaskId>, store: StoreId, topic_id: [u8; 16], position: i64) -> Self {
        Self { task, store, topic_id, position, start: position, end: End::Unknown }
    }

    fn is_complete(&self) -> bool {
        matches!(self.end, End::Known(end) if self.position >= end)
    }
}

impl Instance {
    pub fn progress(&self, task: TaskId) -> Progress {
        let mut progress = Progress::default();
        for (partition, changelog) in self.changelogs.iter().filter(|(_, changelog)| changelog.task == Some(task)) {
            let end = match changelog.end {
                End::Known(end) => end,
                _ => changelog.position + self.restore_consumer.lag(&self.topic_partition(*partition)).unwrap_or(0),
            };
            progress.done += changelog.position.min(end) - changelog.start;
            progress.total += end - changelog.start;
        }
        progress
    }

    /// Call this when the set of tasks has changed.
    pub(super) fn update_changelogs(&mut self) {
        let mut stores = Vec::new();
        for (id, assigned) in &self.tasks {
            stores.extend(assigned.task.stores.keys().map(|store| (Some(*id), *store)));
        }
        stores.extend(self.globals.keys().map(|store| (None, *store)));
        let previous = std::mem::take(&mut self.changelogs);
        for (task, store) in stores {
            let Some(topic) = self.topology.stores[store].changelog else { continue };
            let topic_id = self.topics.ids[topic];
            for number in task.map_or(0..self.topics.partition_counts[topic], |task| task.partition..task.partition + 1)
            {
                let known = previous.get(&(topic, number));
                self.changelogs.insert(
                    (topic, number),
                    Changelog::new(task, store, topic_id, known.map_or(0, |known| known.position)),
                );
                if known.is_some_and(|known| known.topic_id != topic_id) {
                    self.wipe((topic, number));
                }
            }
        }
        self.assign_changelogs();
    }

    fn assign_changelogs(&mut self) {
        let read = self.changelogs.iter().filter(|(_, changelog)| self.role_of(changelog) != Some(Role::Running));
        let (partitions, positions): (Vec<_>, Vec<_>) =
            read.map(|(partition, changelog)| (self.topic_partition(*partition), changelog.position)).unzip();
        self.restore_consumer.assign(self.now, &partitions);
        // Without a seek, the consumer begins at the log start offset.
        for (tp, position) in partitions.iter().zip(positions).filter(|(_, position)| *position > 0) {
            self.restore_consumer.seek(self.now, tp, position);
        }
    }

    pub(super) fn restore(&mut self) {
        if !matches!(self.phase, Phase::Assigned) || self.restoring_until > self.now {
            return;
        }
        for records in self.restore_consumer.poll_records(self.now).unwrap_or_default() {
            self.apply_changes(&records);
        }
        // Transaction markers and aborted records move the position too.
        for tp in self.restore_consumer.assignment() {
            let changelog = self.find_partition(tp).and_then(|partition| self.changelogs.get_mut(&partition));
            if let (Some(changelog), Some(position)) = (changelog, self.restore_consumer.position(tp)) {
                changelog.position = position;
            }
        }
        let restoring: Vec<TaskId> =
            self.tasks.iter().filter(|(_, assigned)| assigned.role == Role::Restoring).map(|(id, _)| *id).collect();
        let complete: Vec<TaskId> = restoring.into_iter().filter(|id| self.has_restored(*id)).collect();
        for id in &complete {
            self.tasks.entry(*id).and_modify(|assigned| assigned.role = Role::Running);
        }
        if !complete.is_empty() {
            self.assign_changelogs();
        }
    }

    /// Whether the stores of a task and the global stores are complete. Requests their end offsets first.
    fn has_restored(&mut self, task: TaskId) -> bool {
        // The previous owner can commit until the input offsets are settled, so the end is not known before.
        if self.tasks[&task].inputs.values().any(|tp| self.consumer.position(tp).is_none()) {
            return false;
        }
        let mut is_complete = true;
        for ((topic, number), changelog) in
            self.changelogs.iter_mut().filter(|(_, changelog)| changelog.task.is_none_or(|owner| owner == task))
        {
            if changelog.end == End::Unknown {
                let tp = shore_client::TopicPartition::new(&*self.topology.topics[*topic].name, *number);
                // Committed changes can follow an open transaction, so the last stable offset would be too low.
                let call = calls::list_offsets(&[tp], calls::LATEST, Isolation::ReadUncommitted);
                changelog.end = End::Requested(self.admin.call(self.now, call.into(), CallOptions::default()));
            }
            is_complete &= changelog.is_complete();
        }
        is_complete
    }

    pub(super) fn handle_end_offset(&mut self, event: AdminEvent) {
        let Some(changelog) =
            self.changelogs.values_mut().find(|changelog| changelog.end == End::Requested(event.call))
        else {
            return;
        };
        let response = event.result.ok().filter(|response| response.first_error().is_none());
        let end = response.and_then(|response| {
            Some(response.into_message::<ListOffsetsResponse>().topics.pop()?.partitions.pop()?.offset)
        });
        match end {
            Some(end) => changelog.end = End::Known(end),
            None => self.recover("it cannot find the end of a changelog"),
        }
    }

    pub(super) fn handle_restore_event(&mut self, event: ConsumerEvent) {
        match event {
            // The position is no longer in the log, so the store may have missed changes, or have lost ones.
            ConsumerEvent::Positioned { tp, .. } => {
                let partition = self
                    .find_partition(&tp)
                    .filter(|partition| self.changelogs.get(partition).is_some_and(|changelog| changelog.position > 0));
                if let Some(partition) = partition {
                    self.wipe(partition);
                    self.assign_changelogs();
                }
            }
            ConsumerEvent::Failed { what, error } => self.warn(format!("restoring, {what}: {error}")),
            _ => {}
        }
    }

    fn apply_changes(&mut self, Records { tp, records }: &Records) {
        let Some((topic, partition)) = self.find_partition(tp) else { return };
        let count = records.len() as u64;
        let time = time_at_pace(count, self.settings.restore_pace).max(time_at_pace(count, FASTEST_PACE));
        self.restoring_until = self.restoring_until.max(self.now) + time.max(Duration::from_micros(1));
        if self.role_of(&self.changelogs[&(topic, partition)]) == Some(Role::Restoring) {
            self.counts.restored += count;
        }
        let store = self.store_of((topic, partition));
        for record in records {
            if let Err(exception) = store.restore(record, Origin { topic, partition, offset: record.offset }) {
                let hint = "The changelog may be from another topology. Run kafka-streams-application-reset.sh.";
                return self.fail(crate::task::Failure {
                    exception: *exception,
                    record: Some((tp.clone(), record.offset)),
                    hint,
                    lacks_topic: false,
                });
            }
        }
        self.check_memory();
    }

    /// Empties a store, so that it is restored from the start.
    fn wipe(&mut self, partition: Partition) {
        let Changelog { task, store, .. } = self.changelogs[&partition];
        *self.store_of(partition) = Store::new(self.topology.stores[store].kind);
        for changelog in
            self.changelogs.values_mut().filter(|changelog| (changelog.task, changelog.store) == (task, store))
        {
            *changelog = Changelog::new(task, store, changelog.topic_id, 0);
        }
    }

    fn store_of(&mut self, partition: Partition) -> &mut Store {
        let changelog = &self.changelogs[&partition];
        let task = changelog.task.and_then(|task| self.tasks.get_mut(&task));
        let stores = task.map_or(&mut self.globals, |assigned| &mut assigned.task.stores);
        stores.get_mut(&changelog.store).expect("changelogs are updated with the tasks")
    }

    fn role_of(&self, changelog: &Changelog) -> Option<Role> {
        Some(self.tasks.get(&changelog.task?)?.role)
    }
}
