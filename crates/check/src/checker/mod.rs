//! Watches all events of a world, and the state of its nodes, and reports every broken invariant.

mod groups;
pub(crate) mod modern_groups;
mod node;
mod records;
mod topics;
mod transaction_logs;
mod transactions;
mod wire;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use core::time::Duration;
use shore_base::{ConnId, Instant, NodeId, SmallMap, Uuid, WallTime};
use shore_broker::NodeView;
use shore_broker::event::Event as NodeEvent;
use shore_broker::group::{GroupEvent, StateName};
use shore_broker::share::Change;
use shore_sim::{
    Action, ActorEvent, ActorId, ClientAction, Event, EventId, EventKind, LinkAction, NodeAction, NodeClock,
};
use shore_wire::error::ErrorCode;
use shore_wire::frame::decode_request_head;
use shore_wire::records::metadata::MetadataRecord;

use self::modern_groups::{ModernGroupChecker, is_modern};
use crate::cluster::is_application_client;
use crate::counts::Counts;
use crate::idle::GroupTopics;
use groups::OffsetsRetention;
use node::NodeChecker;
use records::RecordChecker;
use transactions::TransactionChecker;
use wire::WireChecker;

pub use records::ReadRecords;

/// The number and the text of an invariant, and what broke it.
pub(crate) type BrokenInvariant = (&'static str, String);

const OFFSETS_TOPIC: &str = "__consumer_offsets";
const TRANSACTIONS_TOPIC: &str = "__transaction_state";

/// The invariants that all runs share. Pass it every event, check the nodes periodically, and then call
/// [`Self::finish`].
#[derive(Default)]
pub struct Checker {
    violations: Vec<Violation>,
    wire: WireChecker,
    /// The node of each client connection. Requests between nodes are not checked.
    connections: SmallMap<ConnId, NodeId>,
    nodes: SmallMap<NodeId, NodeChecker>,
    /// The highest high watermark that any leader of each partition has had.
    committed: BTreeMap<(Arc<str>, i32), i64>,
    /// The clocks that have drifted.
    clocks: SmallMap<NodeId, NodeClock>,
    /// Whether any node has opened a log again, after a restart or to truncate it.
    has_reopened_log: bool,
    has_memory_ceiling: bool,
    records: RecordChecker,
    modern: ModernGroupChecker,
    application_actors: BTreeSet<ActorId>,
    transactions: TransactionChecker,
    /// What the checker has seen so far.
    pub counts: Counts,
}

impl Checker {
    /// Call this before the run if `offsets.retention.minutes` and `offsets.retention.check.interval.ms` are not the
    /// defaults.
    pub fn set_offsets_retention(&mut self, retention: Duration, check_interval: Duration) {
        self.wire.offsets_retention = OffsetsRetention { time: retention, check_interval };
    }

    /// Call this if the brokers have a memory ceiling, which deletes old records whatever the retention configs are.
    pub fn allow_memory_ceiling(&mut self) {
        self.has_memory_ceiling = true;
    }

    /// The partitions that the last response acknowledged with acks=all, each with its leader and the end of the
    /// records.
    pub(crate) fn take_acknowledged(&mut self) -> Vec<(NodeId, (Uuid, i32), i64)> {
        std::mem::take(&mut self.wire.last_acknowledged)
    }

    /// All violations so far, oldest first.
    pub fn violations(&self) -> &[Violation] {
        &self.violations
    }

    /// The number of records that are neither acknowledged nor failed.
    pub fn unfinished_records(&self) -> usize {
        self.records.unfinished()
    }

    /// Groups in which partitions stay without an owner until the next rebalance, as in Apache Kafka.
    pub fn stuck_groups(&self) -> BTreeSet<String> {
        self.wire.stuck_groups()
    }

    pub(crate) fn report(&mut self, at: Instant, broken: impl IntoIterator<Item = BrokenInvariant>) {
        self.violations.extend(broken.into_iter().map(|(invariant, details)| Violation { at, invariant, details }));
    }

    /// The checker must see all events of the world, in their order.
    pub fn observe(&mut self, event: &Event) {
        let at = event.at;
        if self.belongs_to_application(event) || self.observe_modern_group(event) {
            return;
        }
        let broken = self.transactions.observe(event, &mut self.counts);
        self.report(at, broken);
        match &event.kind {
            EventKind::Acted(action) if let Some(action) = action.downcast_ref() => self.observe_action(at, action),
            EventKind::ActorAdded { actor, name } => self.records.add_client(*actor, name),
            EventKind::Actor { actor, event } => self.observe_client(at, *actor, event),
            EventKind::Node { node, event: node_event } => self.observe_node(*node, at, event.cause, node_event),
            EventKind::NodeStarted { node } => self.node(*node).on_start(),
            EventKind::NodeKilled { node, is_power_loss } => {
                self.counts.crashes += 1;
                self.counts.power_losses += u64::from(*is_power_loss);
                self.wire.on_crash();
                self.clear_node_state(*node);
            }
            EventKind::NodeStopped { node } => self.clear_node_state(*node),
            EventKind::NodeBootFailed { reason, .. } => self.report(at, [("nodes start", reason.clone())]),
            EventKind::Connected { conn, node, from: None, .. } => {
                self.connections.insert(*conn, *node);
            }
            EventKind::Request { conn, frame } => {
                let Some(&node) = self.connections.get(conn) else { return };
                self.wire.on_request(node, self.node_time(node, at), *conn, frame);
            }
            EventKind::Response { conn, frame } => {
                let Some(&node) = self.connections.get(conn) else { return };
                let broken = self.wire.check_response(node, self.node_time(node, at), *conn, &frame.body());
                self.report(at, broken);
                self.counts.storage_errors = self.wire.storage_errors;
                self.counts.out_of_range = self.wire.out_of_range;
            }
            EventKind::StoreDone { node, error: Some(_), .. } => self.wire.broker(*node).on_store_failure(),
            EventKind::Dropped { .. } => self.counts.dropped_connections += 1,
            EventKind::Closed { conn, .. } => {
                self.connections.remove(conn);
                self.wire.remove_connection(*conn);
            }
            _ => {}
        }
    }

    /// The clients of Kafka Streams, the registry and Kafka Connect are judged only by their results.
    fn belongs_to_application(&mut self, event: &Event) -> bool {
        match &event.kind {
            EventKind::Acted(action) if let Some(Action::Add(spec)) = action.downcast_ref() => {
                is_application_client(spec.name())
            }
            EventKind::ActorAdded { actor, name } => {
                is_application_client(name) && self.application_actors.insert(*actor)
            }
            _ if self.application_actors.is_empty() => false,
            EventKind::Actor { actor, .. } => self.application_actors.contains(actor),
            EventKind::Node { event: NodeEvent::Group(event), .. } => is_application_client(event.group()),
            EventKind::Request { frame, .. } => decode_request_head(frame)
                .is_ok_and(|(head, _)| head.client_id.is_some_and(|id| is_application_client(&id))),
            _ => false,
        }
    }

    /// Returns whether the event belongs to the groups of `modern_groups`.
    fn observe_modern_group(&mut self, event: &Event) -> bool {
        match &event.kind {
            EventKind::ActorAdded { actor, name } if is_modern(name) => self.modern.add_member(*actor, name),
            EventKind::Actor { actor, event } if self.modern.has_member(*actor) => {
                self.modern.observe_member(*actor, event)
            }
            EventKind::Node { node, event: NodeEvent::Share(share) } => {
                self.counts.share_deliveries += u64::from(share.change == Change::Acquired);
                self.counts.expired_locks += u64::from(share.change == Change::Expired);
                let broken = self.modern.observe_leader(*node, self.node_time(*node, event.at), share);
                self.report(event.at, broken);
            }
            EventKind::Node { event: NodeEvent::Group(event), .. } if is_modern(event.group()) => {
                self.counts.target_assignments += u64::from(matches!(event, GroupEvent::TargetAssigned { .. }));
            }
            EventKind::Request { frame, .. } if self.modern.has_members() => {
                return decode_request_head(frame)
                    .is_ok_and(|(head, _)| head.client_id.is_some_and(|id| is_modern(&id)));
            }
            _ => return false,
        }
        true
    }

    fn node(&mut self, node: NodeId) -> &mut NodeChecker {
        self.nodes.entry(node).or_default()
    }

    /// What the clock of a node reads at this time.
    fn node_time(&self, node: NodeId, at: Instant) -> Instant {
        self.clocks.get(&node).map_or(at, |clock| clock.read(at))
    }

    fn clear_node_state(&mut self, node: NodeId) {
        self.has_reopened_log = true;
        self.wire.clear_node_state(node);
        self.modern.clear_node_state(node);
        self.node(node).clear_node_state();
    }

    fn observe_action(&mut self, at: Instant, action: &Action) {
        self.wire.topics.on_action(action);
        let counts = &mut self.counts;
        match action {
            Action::Add(spec) => self.records.add_spec(spec),
            Action::Node(_, NodeAction::FillDisk) => counts.full_disks += 1,
            Action::Node(_, NodeAction::FailDisk | NodeAction::LockDisk) => counts.failing_disks += 1,
            Action::Node(_, NodeAction::ReplaceDisk) => counts.replaced_disks += 1,
            Action::Node(_, NodeAction::SlowDisk { .. }) => counts.slow_disks += 1,
            Action::Node(node, NodeAction::DriftClock { speed }) => {
                self.clocks.entry(*node).or_insert(NodeClock::EXACT).set_speed(at, *speed);
            }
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

    fn record_commit(&mut self, topic: &Arc<str>, partition: i32, high_watermark: i64) {
        let committed = self.committed.entry((topic.clone(), partition)).or_default();
        *committed = high_watermark.max(*committed);
    }

    /// A follower knows only an older high watermark, so this compares with those of the leaders.
    fn check_fetch(&self, node: NodeId, topic: &Arc<str>, partition: i32, end: i64) -> Option<BrokenInvariant> {
        let committed = self.committed.get(&(topic.clone(), partition)).copied().unwrap_or(0);
        (end > committed).then(|| {
            let details =
                format!("broker {node} has served {topic}-{partition} up to {end}; it is committed up to {committed}");
            ("no consumer gets a record above the high watermark", details)
        })
    }

    fn observe_node(&mut self, node: NodeId, at: Instant, cause: Option<EventId>, event: &NodeEvent) {
        match event {
            NodeEvent::BecameLeader { topic, partition, leader_epoch, start_offset, high_watermark } => {
                self.record_commit(topic, *partition, *high_watermark);
                let topic_partition = (topic.to_string(), *partition);
                if is_internal(topic) {
                    self.wire.on_coordinator_elected(node, topic_partition.clone(), *leader_epoch);
                }
                self.wire.on_leader_elected(node, topic, *partition, *start_offset);
                let broker = self.wire.broker(node);
                broker.on_leader_epoch(topic_partition, *start_offset, *high_watermark);
                // The transaction coordinator loads its state again in each leader epoch.
                if &**topic == TRANSACTIONS_TOPIC {
                    broker.clear_coordinator(topic);
                }
            }
            NodeEvent::StoppedLeading { topic, partition } => {
                let broker = self.wire.broker(node);
                broker.coordinator_epochs.remove(&(topic.to_string(), *partition));
                broker.clear_coordinator(topic);
                self.node(node).remove_partition(topic, *partition);
            }
            NodeEvent::HighWatermarkMoved { topic, partition, from, to } => {
                self.record_commit(topic, *partition, *to);
                self.wire.broker(node).record_high_watermark(topic, *partition, *to);
                let broken = self.node(node).check_high_watermark(topic, *partition, *from, *to);
                self.report(at, broken);
            }
            NodeEvent::Fetched { topic, partition, offsets, .. } => {
                let broken = self.check_fetch(node, topic, *partition, offsets.end);
                self.report(at, broken);
            }
            NodeEvent::LogStartMoved { topic, partition, from, to } => {
                self.wire.broker(node).record_log_start(topic, *partition, *to);
                self.counts.log_starts += 1;
                let broken = self.node(node).check_log_start(topic, *partition, *from, *to);
                self.report(at, broken);
                let broken = self.check_trimmed_topic(topic, *partition, *to);
                self.report(at, broken);
            }
            NodeEvent::RequestReceived { conn, correlation_id, .. } => {
                self.wire.on_request_started(node, self.node_time(node, at), (*conn, *correlation_id), cause);
            }
            NodeEvent::Appended { topic, partition, last_offset, .. } => {
                self.wire.on_append(node, (topic.to_string(), *partition), last_offset + 1, cause);
            }
            NodeEvent::TopicCreated { topic, id, .. } => self.wire.add_topic(node, topic, *id),
            NodeEvent::TopicDeleted { topic, id } => {
                self.counts.topics_deleted += u64::from(self.wire.topics.id(topic) == Some(*id));
                self.wire.remove_topic(node, topic, *id);
                self.node(node).remove_topic(topic);
            }
            NodeEvent::AppendRefused {
                topic,
                partition,
                error: ErrorCode::OutOfOrderSequenceNumber,
                base_sequence,
                ..
            } => {
                // A recreated topic accepts any first batch, and then rejects the earlier ones that were in flight.
                if self.has_reopened_log || self.wire.topics.changes(topic).deleted {
                    self.records.record_lost_sequence((topic.to_string(), *partition));
                }
                if *base_sequence == Some(0) && self.nodes.len() > 1 {
                    self.records.record_overtaken_first_batch((topic.to_string(), *partition));
                }
            }
            NodeEvent::Transaction(event) => {
                let broken = self.wire.broker(node).transactions.observe(event);
                self.report(at, broken);
            }
            NodeEvent::MetadataRecord { record: MetadataRecord::BrokerRegistrationChange(change) }
                if change.fenced == 1 || change.in_controlled_shutdown == 1 =>
            {
                self.wire.on_broker_inactive(NodeId(change.broker_id));
            }
            // The replica starts again at the leader's log start offset.
            NodeEvent::Truncated { to: i64::MAX, .. } => {}
            NodeEvent::Truncated { .. } | NodeEvent::MetadataTruncated => {
                self.counts.truncations += 1;
                self.has_reopened_log = true;
            }
            NodeEvent::LogCleaned { .. } => self.counts.cleanings += 1,
            NodeEvent::Group(event) => {
                let now = self.node_time(node, at);
                let broken = self.wire.broker(node).groups.observe(now, event);
                self.report(at, broken);
                let broken = self.observe_group(node, event);
                self.report(at, broken);
            }
            _ => {}
        }
    }

    /// Invariant 48: a compacted topic keeps its oldest records, unless retention or a request deletes them. In other
    /// topics, the memory ceiling may also delete the oldest records.
    fn check_trimmed_topic(&mut self, topic: &str, partition: i32, start: i64) -> Option<BrokenInvariant> {
        let changes = self.wire.topics.changes(topic);
        if (changes.compacted || is_internal(topic)) && !changes.trimmed {
            let details = format!("{topic}-{partition} is compacted, and has lost all records before {start}");
            return Some(("48: compaction keeps the last record of each key", details));
        }
        if self.has_memory_ceiling {
            self.wire.topics.mark_trimmed(topic);
        }
        None
    }

    fn observe_group(&mut self, node: NodeId, event: &GroupEvent) -> Option<BrokenInvariant> {
        match event {
            GroupEvent::StateChanged { group, to: StateName::Dead, .. } | GroupEvent::GroupDeleted { group } => {
                self.wire.broker(node).remove_group(group);
                self.wire.on_offsets_deleted(group);
            }
            GroupEvent::GenerationStarted { group, generation, .. } => {
                return self.wire.broker(node).check_new_generation(group, *generation);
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

    /// Checks the state of a node. Call this periodically during a run, for each node.
    pub fn check_node(&mut self, at: Instant, wall: WallTime, view: &NodeView) {
        let now = self.node_time(view.node_id, at);
        let mut broken = if view.is_ready { self.wire.check_topics(view.node_id, &view.topics) } else { Vec::new() };
        broken.extend(self.wire.check_groups(now, wall.offset_from(at).at(now), view));
        broken.extend(view.groups.iter().filter_map(modern_groups::check_owners));
        broken.extend(self.node(view.node_id).check_view(view));
        self.report(at, broken);
    }

    /// Checks the logs at the end of a run. `all` and `committed` are the records that consumers with
    /// `read_uncommitted` and `read_committed` read from the start of every partition. The groups in `finished` have no
    /// lag.
    pub fn finish(&mut self, at: Instant, all: &ReadRecords, committed: &ReadRecords, finished: &[GroupTopics]) {
        let classic: Vec<_> = finished.iter().filter(|(group, _)| !is_modern(group)).cloned().collect();
        let mut broken = self.records.finish(&self.wire, all, committed, &classic, &self.transactions);
        broken.extend(self.transactions.finish(committed, &self.wire.topics));
        broken.extend(self.wire.transaction_logs.finish());
        for topic in finished.iter().filter(|(group, _)| is_modern(group)).flat_map(|(_, topics)| topics) {
            broken.extend(self.modern.finish(topic, all, committed));
        }
        self.report(at, broken);
    }
}

fn is_internal(topic: &str) -> bool {
    [OFFSETS_TOPIC, TRANSACTIONS_TOPIC].contains(&topic)
}

/// An invariant that did not hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// When the checker noticed it. The cause can be earlier.
    pub at: Instant,
    /// The invariant's number, if it has one, and its text.
    pub invariant: &'static str,
    /// What broke the invariant.
    pub details: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "at {}: {} (invariant \"{}\")", self.at, self.details, self.invariant)
    }
}
