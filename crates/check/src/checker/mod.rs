//! Watches all events of a world, and the state of its node, and reports every broken rule.

mod groups;
pub(crate) mod node;
pub(crate) mod records;
pub(crate) mod topics;
mod transaction_logs;
mod transactions;
mod wire;

use std::fmt;

use core::time::Duration;
use shore_base::{Instant, WallTime};
use shore_broker::NodeView;
use shore_broker::event::Event as NodeEvent;
use shore_broker::group::{GroupEvent, StateName};
use shore_sim::{Action, ActorEvent, ActorId, Event, EventId, EventKind};
use shore_sim::{ClientAction, LinkAction, NodeAction};
use shore_wire::error::ErrorCode;
use std::collections::BTreeSet;

use crate::counts::Counts;
use crate::idle::GroupTopics;
use node::NodeChecker;
use records::RecordChecker;
use transactions::TransactionChecker;
use wire::WireChecker;

pub use records::ReadRecords;

/// The number and the text of a rule, and what broke it.
pub(crate) type BrokenRule = (&'static str, String);

#[derive(Default)]
pub struct Checker {
    violations: Vec<Violation>,
    wire: WireChecker,
    node: NodeChecker,
    records: RecordChecker,
    transactions: TransactionChecker,
    pub counts: Counts,
}

impl Checker {
    /// Call this if the node's `offsets.retention.minutes` and `offsets.retention.check.interval.ms` are not the
    /// defaults.
    pub fn set_offsets_retention(&mut self, retention: Duration, check_interval: Duration) {
        self.wire.groups.set_retention(retention, check_interval);
    }

    pub fn violations(&self) -> &[Violation] {
        &self.violations
    }

    /// The number of records that are neither acknowledged nor failed.
    pub fn unfinished_records(&self) -> usize {
        self.records.unfinished()
    }

    /// Groups in which partitions stay without an owner until the next rebalance, as in Apache Kafka.
    pub fn stuck_groups(&self) -> &BTreeSet<String> {
        self.wire.groups.stuck_groups()
    }

    pub(crate) fn report(&mut self, at: Instant, broken: impl IntoIterator<Item = BrokenRule>) {
        self.violations.extend(broken.into_iter().map(|(rule, details)| Violation { at, rule, details }));
    }

    pub fn observe(&mut self, event: &Event) {
        let at = event.at;
        let broken = self.transactions.observe(event, &mut self.counts);
        self.report(at, broken);
        match &event.kind {
            EventKind::Acted(action) => self.observe_action(action),
            EventKind::ActorAdded { actor, name } => self.records.add_client(*actor, name),
            EventKind::Actor { actor, event } => self.observe_client(at, *actor, event),
            EventKind::Node { event: node_event, .. } => self.observe_node(at, event.cause, node_event),
            EventKind::NodeStarted { .. } => self.node.on_start(),
            EventKind::NodeKilled { reason, .. } => {
                self.counts.crashes += 1;
                self.counts.power_losses += u64::from(*reason == "without power");
                self.wire.on_crash();
                self.clear_node_state();
            }
            EventKind::NodeStopped { .. } => self.clear_node_state(),
            EventKind::NodeBootFailed { reason, .. } => self.report(at, [("nodes start", reason.clone())]),
            EventKind::Request { conn, frame } => self.wire.on_request(at, *conn, frame),
            EventKind::Response { conn, frame } => {
                let broken = self.wire.check_response(at, *conn, &frame.body());
                self.report(at, broken);
                self.counts.storage_errors = self.wire.storage_errors;
                self.counts.out_of_range = self.wire.out_of_range;
            }
            EventKind::StoreDone { error: Some(_), .. } => self.wire.on_store_failure(),
            EventKind::Dropped { .. } => self.counts.dropped_connections += 1,
            EventKind::Closed { conn, .. } => self.wire.remove_connection(*conn),
            _ => {}
        }
    }

    fn clear_node_state(&mut self) {
        self.wire.clear_node_state();
        self.node.clear_node_state();
    }

    fn observe_action(&mut self, action: &Action) {
        self.wire.topics.on_action(action);
        let counts = &mut self.counts;
        match action {
            Action::Add(spec) => self.records.add_spec(spec),
            Action::Node(_, NodeAction::FillDisk) => counts.full_disks += 1,
            Action::Node(_, NodeAction::FailDisk | NodeAction::LockDisk) => counts.failing_disks += 1,
            Action::Node(_, NodeAction::SlowDisk { .. }) => counts.slow_disks += 1,
            Action::Client(_, ClientAction::LimitVersion { .. }) => counts.old_versions += 1,
            Action::Link(LinkAction::Cut { .. }) => counts.cut_links += 1,
            Action::Link(LinkAction::SetLatency { of: Some(_), .. }) => counts.slow_links += 1,
            _ => {}
        }
    }

    fn observe_client(&mut self, at: Instant, actor: ActorId, event: &ActorEvent) {
        let counts = &mut self.counts;
        match event {
            ActorEvent::Produced { values, .. } => counts.produced += values.len() as u64,
            ActorEvent::Acknowledged { numbers, .. } => counts.acknowledged += numbers.len() as u64,
            ActorEvent::Failed { numbers, .. } => counts.failed += numbers.len() as u64,
            ActorEvent::Consumed { records, .. } => counts.consumed += records.len() as u64,
            ActorEvent::Assigned { .. } => counts.rebalances += 1,
            ActorEvent::Committed { .. } => counts.commits += 1,
            ActorEvent::Done { result: Ok(_), .. } => counts.admin_calls += 1,
            _ => {}
        }
        let broken = self.records.observe(&self.wire.topics, actor, event);
        self.report(at, broken);
    }

    fn observe_node(&mut self, at: Instant, cause: Option<EventId>, event: &NodeEvent) {
        match event {
            NodeEvent::HighWatermarkMoved { topic, partition, from, to } => {
                self.wire.record_high_watermark(topic, *partition, *to);
                let broken = self.node.check_high_watermark(topic, *partition, *from, *to);
                self.report(at, broken);
            }
            NodeEvent::LogStartMoved { topic, partition, from, to } => {
                self.wire.record_log_start(topic, *partition, *to);
                self.counts.log_starts += 1;
                let broken = self.node.check_log_start(topic, *partition, *from, *to);
                self.report(at, broken);
            }
            NodeEvent::RequestReceived { conn, correlation_id, .. } => {
                self.wire.on_request_started(*conn, *correlation_id, cause);
            }
            NodeEvent::Appended { topic, partition, last_offset, .. } => {
                self.wire.on_append(topic, *partition, *last_offset, cause);
            }
            NodeEvent::TopicCreated { topic, id, .. } => {
                self.remove_topic(topic);
                self.wire.topics.add(topic, *id);
            }
            NodeEvent::TopicDeleted { topic, id } => {
                self.counts.topics_deleted += 1;
                self.wire.topics.remove(topic, *id);
                self.remove_topic(topic);
            }
            NodeEvent::AppendRefused { topic, partition, error: ErrorCode::OutOfOrderSequenceNumber, .. }
                if self.counts.crashes > 0 =>
            {
                self.records.record_lost_sequence((topic.to_string(), *partition));
            }
            NodeEvent::Transaction(event) => {
                let broken = self.wire.transaction_logs.observe(event);
                self.report(at, broken);
            }
            NodeEvent::LogCleaned { .. } => self.counts.cleanings += 1,
            NodeEvent::Group(event) => {
                let broken = self.wire.groups.observe(at, event);
                self.report(at, broken);
                let broken = self.observe_group(event);
                self.report(at, broken);
            }
            _ => {}
        }
    }

    fn remove_topic(&mut self, topic: &str) {
        self.wire.remove_topic(topic);
        self.node.remove_topic(topic);
    }

    fn observe_group(&mut self, event: &GroupEvent) -> Option<BrokenRule> {
        match event {
            GroupEvent::StateChanged { group, to: StateName::Dead, .. } | GroupEvent::GroupDeleted { group } => {
                self.wire.remove_group(group);
                self.wire.on_offsets_deleted(group);
            }
            GroupEvent::GenerationStarted { group, generation, .. } => {
                return self.wire.check_new_generation(group, *generation);
            }
            GroupEvent::OffsetsExpired { group, .. } => {
                self.counts.expiries += 1;
                self.wire.on_offsets_deleted(group);
            }
            GroupEvent::OffsetsDeleted { group, .. } => self.wire.on_offsets_deleted(group),
            GroupEvent::MemberReplaced { .. } => self.counts.static_returns += 1,
            _ => {}
        }
        None
    }

    /// Checks the state of a node. Call this periodically during a run.
    pub fn check_node(&mut self, at: Instant, wall: WallTime, node: &NodeView) {
        let mut broken = self.wire.groups.check_groups(at, wall, node, &self.wire.topics);
        if node.is_ready {
            broken.extend(self.wire.check_topics(&node.topics));
        }
        broken.extend(self.node.check_view(node));
        self.report(at, broken);
    }

    /// Checks the logs at the end of a run. `all` and `committed` are the records that consumers with
    /// `read_uncommitted` and `read_committed` read from the start of every partition. The groups in `finished` have no
    /// lag.
    pub fn finish(&mut self, at: Instant, all: &ReadRecords, committed: &ReadRecords, finished: &[GroupTopics]) {
        let mut broken = self.records.finish(&self.wire, all, committed, finished, &self.transactions);
        broken.extend(self.transactions.finish(committed, &self.wire.topics));
        broken.extend(self.wire.transaction_logs.finish());
        self.report(at, broken);
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    pub at: Instant,
    /// The rule's number, if it has one, and its text.
    pub rule: &'static str,
    /// What broke the rule.
    pub details: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "at {}: {} (rule \"{}\")", self.at, self.details, self.rule)
    }
}
