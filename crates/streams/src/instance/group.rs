//! Rebalances. They are eager: all tasks are suspended, and those that come back keep their stores.

use bytes::Bytes;
use shore_app::consumer_event;
use shore_base::java::string_hash;
use shore_base::{Collect, Duration};
use shore_client::consumer::protocol::{Subscription, encode_assignment_with};
use shore_client::{ConsumerEvent, TopicPartition, TransactionState};
use shore_wire::error::ErrorCode;

use super::assignor::{Assignment, Candidate, assign};
use super::{AssignedTask, Instance, Phase, Role, TaskId};
use crate::task::Task;

/// Not Kafka's "stream", because the data differs. So the coordinator keeps the two kinds of instances apart.
const PROTOCOL: &str = "shore-stream";
const RECOVERY_DELAY: Duration = Duration::from_secs(1);

impl Instance {
    pub(super) fn handle_consumer_event(&mut self, event: ConsumerEvent) {
        if !matches!(event, ConsumerEvent::NeedsProtocols | ConsumerEvent::NeedsAssignment { .. }) {
            self.emit(consumer_event(event.clone()));
        }
        match event {
            _ if matches!(self.phase, Phase::Closing) => {}
            ConsumerEvent::NeedsProtocols if !matches!(self.phase, Phase::Preparing) => {
                self.phase = Phase::Preparing;
                self.topics.check_again(self.now);
            }
            ConsumerEvent::NeedsAssignment { generation, members, .. } => self.lead(generation, members),
            ConsumerEvent::Assigned { partitions, .. } => self.take_assignment(&partitions),
            ConsumerEvent::Positioned { tp, offset, .. } => self.handle_new_position(&tp, offset),
            ConsumerEvent::Lost { .. } if !self.commits.is_clean() => {
                self.recover("the group has removed this instance")
            }
            ConsumerEvent::Committed { .. } if self.commits.is_in_flight() => self.finish_commit(),
            ConsumerEvent::CommitFailed { error } if self.commits.is_in_flight() => {
                self.recover(&format!("committing: {error}"))
            }
            ConsumerEvent::Failed { error, .. } if error.code() == Some(ErrorCode::InconsistentGroupProtocol) => {
                let group = &self.config.application_id;
                self.fail_with(format!(
                    "The group {group} has members of another kind. Stop them, or choose another application id."
                ));
            }
            ConsumerEvent::Failed { what, error } if self.consumer.state() == "fatal" => {
                self.fail_with(format!("{what}: {error}"))
            }
            _ => {}
        }
    }

    pub(super) fn join_when_ready(&mut self) {
        if matches!(self.phase, Phase::Starting) && self.check_topics() {
            self.phase = Phase::Preparing;
            self.consumer.subscribe(self.now, &self.input_names());
        }
        // A new producer is ready once the transaction of its predecessor has ended.
        let has_producer = self.producer.transaction_state().is_none_or(|state| *state == TransactionState::Ready);
        let has_committed = self.commits.is_clean() && !self.consumer.is_committing();
        if !matches!(self.phase, Phase::Preparing) || !self.check_topics() || !has_committed || !has_producer {
            return;
        }
        self.phase = Phase::Joining;
        let mut candidate = Candidate { topology: string_hash(&self.topology.describe()), ..Candidate::default() };
        for (id, assigned) in self.tasks.iter_mut().filter(|(_, assigned)| assigned.role != Role::Standby) {
            assigned.role = Role::Suspended;
            candidate.active.insert(*id);
        }
        for changelog in self.changelogs.values() {
            if let Some(task) = changelog.task {
                *candidate.state.entry(task).or_default() += changelog.position;
            }
        }
        let subscription =
            Subscription { topics: self.input_names(), user_data: Some(encode(&candidate)), ..Subscription::default() };
        self.consumer.offer_protocols(self.now, vec![(PROTOCOL.to_owned(), subscription.encode())]);
    }

    /// Gives up the work since the last commit. The stores of running tasks have changes that may never count.
    pub(super) fn recover(&mut self, reason: &str) {
        if matches!(self.phase, Phase::Closing) {
            return;
        }
        self.warn(format!("{reason}; it restarts its tasks from the last commit"));
        self.tasks.retain(|_, assigned| assigned.role != Role::Running);
        self.update_changelogs();
        self.unsent.clear();
        self.commits.discard();
        self.replace_producer();
        self.topics.check_again(self.now + RECOVERY_DELAY);
        if matches!(self.phase, Phase::Assigned) && self.consumer.state() != "fatal" {
            self.phase = Phase::Preparing;
            self.consumer.subscribe(self.now, &self.input_names());
        }
    }

    fn lead(&mut self, generation: i32, members: Vec<(String, Bytes)>) {
        let own_topology = string_hash(&self.topology.describe());
        let read = |(member, subscription): (String, Bytes)| {
            let candidate: Candidate =
                postcard::from_bytes(&Subscription::decode(&subscription).ok()?.user_data?).ok()?;
            (candidate.topology == own_topology).then_some((member, candidate))
        };
        // A member id starts with the name of its instance.
        let by_id: std::collections::BTreeMap<String, Candidate> = members.into_iter().filter_map(read).collect_map();
        let (ids, candidates): (Vec<_>, Vec<_>) = by_id.into_iter().unzip();
        let has_changelog = |task: &TaskId| {
            let stores = &self.topology.subtopologies[task.subtopology].stores;
            stores.iter().any(|store| self.topology.stores[*store].changelog.is_some())
        };
        let (stateful, stateless): (Vec<_>, Vec<_>) = self.all_tasks().partition(has_changelog);
        let encode_member = |assignment: Assignment| {
            let partitions: Vec<_> = assignment.active.iter().flat_map(|task| self.input_partitions(*task)).collect();
            encode_assignment_with(&partitions, Some(&encode(&assignment)))
        };
        let assignments = assign(&candidates, &stateful, &stateless, self.config.standby_replicas);
        let encoded = ids.into_iter().zip(assignments.into_iter().map(encode_member)).collect();
        self.consumer.assign_members(self.now, generation, encoded);
    }

    fn take_assignment(&mut self, partitions: &[TopicPartition]) {
        let assignment: Option<Assignment> =
            self.consumer.assignment_user_data().and_then(|data| postcard::from_bytes(data).ok());
        self.phase = if assignment.is_some() { Phase::Assigned } else { Phase::Excluded };
        if assignment.is_none() {
            self.warn(
                "this instance gets no tasks while others run a different topology; restart them with the same code"
                    .to_owned(),
            );
        }
        self.commits.membership = self.consumer.group_metadata();
        let Assignment { active, standby } = assignment.unwrap_or_default();
        let mut previous = std::mem::take(&mut self.tasks);
        for &id in active.union(&standby) {
            let Some(mut assigned) = previous.remove(&id).or_else(|| self.new_task(id)) else { continue };
            assigned.was_standby = assigned.role == Role::Standby;
            assigned.role = if active.contains(&id) { Role::Restoring } else { Role::Standby };
            assigned.task.inputs.clear();
            let inputs = assigned
                .task
                .inputs
                .queues
                .iter()
                .map(|queue| (queue.topic, self.topic_partition((queue.topic, id.partition))));
            assigned.inputs = inputs.filter(|(_, tp)| partitions.contains(tp)).collect_small_map();
            if assigned.role == Role::Standby {
                assigned.task.nodes.clear();
            }
            self.tasks.insert(id, assigned);
        }
        self.update_changelogs();
    }

    pub(super) fn new_task(&self, id: TaskId) -> Option<AssignedTask> {
        let subtopology =
            self.topology.subtopologies.get(id.subtopology).filter(|subtopology| !subtopology.is_global)?;
        let task = Task::new(&self.topology, subtopology, id.partition);
        Some(AssignedTask {
            task,
            role: Role::Suspended,
            was_standby: false,
            inputs: Default::default(),
            idle_until: None,
        })
    }

    /// The tasks of the whole application. Empty until the instance has checked its topics.
    pub fn all_tasks(&self) -> impl Iterator<Item = TaskId> {
        self.topology.subtopologies.iter().enumerate().flat_map(|(subtopology, part)| {
            (0..part.task_count(&self.topics.partition_counts)).map(move |partition| TaskId { subtopology, partition })
        })
    }

    fn input_partitions(&self, task: TaskId) -> impl Iterator<Item = TopicPartition> {
        let topics = self.topology.subtopologies[task.subtopology].inputs.iter().map(|(topic, _)| *topic);
        let existing = topics.filter(move |topic| task.partition < self.topics.partition_counts[*topic]);
        existing.map(move |topic| self.topic_partition((topic, task.partition)))
    }

    fn input_names(&self) -> Vec<String> {
        self.topology.task_inputs().map(|topic| self.topology.topics[topic].name.to_string()).collect()
    }
}

pub(super) fn encode(data: &impl serde::Serialize) -> Bytes {
    postcard::to_vec(data).expect("plain data can always be encoded").into()
}
