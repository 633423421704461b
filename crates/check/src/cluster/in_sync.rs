//! Invariant 7: each in-sync replica really holds the committed records, and so does each eligible leader replica.
//!
//! The invariant looks into the replicas' logs at every acknowledgement, every rise of a high watermark and every
//! change of a partition. It uses the controller's ISR and ELR, because the controller elects the leader from them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use shore_base::{NodeId, SmallMap, Uuid};
use shore_broker::event::Event as NodeEvent;
use shore_broker::{Durability, node_directory};
use shore_log::Log;
use shore_log::storage::ReadRange;
use shore_sim::{Action, Event, EventKind, World};
use shore_wire::batch::batches;
use shore_wire::records::metadata::{MetadataRecord, PartitionRecord};

use super::Partition;
use super::effects::is_loss_of_files;
use crate::checker::BrokenInvariant;

const INVARIANT: &str = "7: each in-sync replica holds the committed records";
/// The value of `leader_recovery_state` after an unclean election.
const RECOVERING: i8 = 1;

pub(super) struct InSyncChecker {
    durability: Durability,
    /// The newest epoch of the quorum that has had a controller, and that controller.
    controller: (i32, NodeId),
    topics: SmallMap<Arc<str>, Uuid>,
    partitions: BTreeMap<Partition, State>,
    /// Brokers that have lost files, and are not ready again. The controller may not know of the loss yet.
    unreported_losses: BTreeSet<NodeId>,
    /// Whether records were lost in the one way that Apache Kafka's design allows here. If no replica is known to be
    /// complete, the election is unclean. Only the last leader surely has all records, unless it lost its files.
    pub has_allowed_loss: bool,
}

#[derive(Default)]
struct State {
    name: String,
    /// The partition as the newest controller has it, or had it before it stopped.
    record: PartitionRecord,
    /// The broker that gave up the leadership last.
    last_leader: Option<NodeId>,
    committed: Option<Prefix>,
    /// Brokers that have lost files since they last held the committed records.
    damaged: BTreeSet<NodeId>,
    /// Brokers in whose replica a bit has flipped. Its batch headers may be wrong.
    flipped: BTreeSet<NodeId>,
    /// Brokers that a reassignment has removed, and that have not been in sync since.
    removed: BTreeSet<i32>,
    /// Compaction has begun to rewrite batches.
    is_cleaned: bool,
    /// A replica has deleted the records before this offset. If that replica leads, its followers cannot compare
    /// those records with the leader's, and delete them after the next fetch response.
    deleted_before: i64,
}

pub(super) struct Committed {
    pub end: i64,
    /// The replicas that must have the committed records. Others can have different records at the same offsets.
    pub replicas: Vec<NodeId>,
}

/// The records of a log before `end`. Logs whose last record has the same leader epoch agree in all earlier ones.
#[derive(Clone, Copy, Debug)]
struct Prefix {
    end: i64,
    /// The leader epoch of the last record. `None` if the log starts after it.
    epoch: Option<i32>,
    /// The timestamp, the producer id and the sequence number of the last batch. `None` if it is not in memory.
    batch: Option<(i64, i64, i32)>,
}

impl InSyncChecker {
    /// A single voter leads without an election, so `first_voter` counts as the controller until one is elected.
    pub fn new(durability: Durability, first_voter: NodeId) -> Self {
        Self {
            durability,
            controller: (0, first_voter),
            topics: SmallMap::new(),
            partitions: BTreeMap::new(),
            unreported_losses: BTreeSet::new(),
            has_allowed_loss: false,
        }
    }

    /// `world` is the state after the simulation step that had this event.
    pub fn observe(&mut self, world: &World, event: &Event) -> Option<BrokenInvariant> {
        if let Some(node) = self.node_that_loses_files(event) {
            self.on_files_lost(node);
        }
        match &event.kind {
            EventKind::NodeReady { node } => {
                self.unreported_losses.remove(node);
            }
            EventKind::Node { node, event } => return self.observe_node(world, *node, event),
            _ => {}
        }
        None
    }

    pub fn node_that_loses_files(&self, event: &Event) -> Option<NodeId> {
        match event.kind {
            EventKind::Acted(ref action)
                if let Some(Action::Node(node, action)) = action.downcast_ref()
                    && is_loss_of_files(action) =>
            {
                Some(*node)
            }
            EventKind::NodeKilled { node, is_power_loss: true } if self.durability != Durability::Synced => Some(node),
            _ => None,
        }
    }

    /// The committed records of a partition, such as `source-0`.
    pub fn committed(&self, partition: &str) -> Option<Committed> {
        let state = self.partitions.values().find(|state| state.name == partition)?;
        let PartitionRecord { isr, eligible_leader_replicas: eligible, .. } = &state.record;
        let replicas = isr.iter().chain(eligible.iter().flatten()).map(|id| NodeId(*id)).collect();
        Some(Committed { end: state.committed?.end, replicas })
    }

    /// Whether a reassignment may have deleted this broker's replica, even if a later reassignment has added it again.
    pub fn was_removed(&self, partition: &str, node: NodeId) -> bool {
        self.partitions.values().any(|state| state.name == partition && state.removed.contains(&node.0))
    }

    fn observe_node(&mut self, world: &World, node: NodeId, event: &NodeEvent) -> Option<BrokenInvariant> {
        match event {
            NodeEvent::ControllerElected { epoch } => {
                self.controller = self.controller.max((*epoch, node));
                return self.check_all(world);
            }
            NodeEvent::MetadataRecord { record: MetadataRecord::Topic { name, topic_id } }
                if node == self.controller.1 =>
            {
                self.topics.insert(name.as_str().into(), *topic_id);
            }
            NodeEvent::MetadataRecord { record: MetadataRecord::Partition(record) } => {
                let (topic, _) = self.topics.iter().find(|(_, id)| **id == record.topic_id)?;
                let name = format!("{topic}-{}", record.partition);
                let state = State { name, record: record.clone(), ..State::default() };
                self.partitions.insert((record.topic_id, record.partition), state);
            }
            NodeEvent::MetadataRecord { record: MetadataRecord::PartitionChange(change) } => {
                return self.check(world, (change.topic_id, change.partition));
            }
            NodeEvent::TopicDeleted { id, .. } => self.partitions.retain(|(topic, _), _| topic != id),
            NodeEvent::CleaningBegan { topic, partition, .. } => {
                let key = self.resolve_key(world, node, topic, *partition)?;
                self.partitions.get_mut(&key)?.is_cleaned = true;
            }
            NodeEvent::LogStartMoved { topic, partition, to, .. } => {
                let key = self.resolve_key(world, node, topic, *partition)?;
                let state = self.partitions.get_mut(&key)?;
                state.deleted_before = state.deleted_before.max(*to);
            }
            NodeEvent::HighWatermarkMoved { topic, partition, to, .. } => {
                return self.check_commit(world, node, self.resolve_key(world, node, topic, *partition)?, *to);
            }
            _ => {}
        }
        None
    }

    /// Resolves a topic name with the broker's own metadata, which may still have an earlier topic of that name. Falls
    /// back to the controller's topic id if the broker has crashed in this step.
    fn resolve_key(&self, world: &World, node: NodeId, topic: &str, partition: i32) -> Option<Partition> {
        let topic_id = match world.node(node) {
            Some(node) => node.partition(topic, partition)?.topic_id,
            None => *self.topics.get(topic)?,
        };
        Some((topic_id, partition))
    }

    /// Describes the result of a record that changes a partition, for the log of a run.
    pub fn describe(&self, record: &MetadataRecord) -> Option<String> {
        let MetadataRecord::PartitionChange(change) = record else { return None };
        let State { name, record, .. } = self.partitions.get(&(change.topic_id, change.partition))?;
        let PartitionRecord { leader, leader_epoch, replicas, isr, eligible_leader_replicas: eligible, .. } = record;
        let eligible = eligible.as_deref().unwrap_or_default();
        Some(format!("{name}: leader {leader} in epoch {leader_epoch}, ISR {isr:?}, ELR {eligible:?} of {replicas:?}"))
    }

    pub fn on_bit_flipped(&mut self, node: NodeId, partition: &str) {
        self.on_files_lost(node);
        for state in self.partitions.values_mut().filter(|state| state.name == partition) {
            state.flipped.insert(node);
        }
    }

    fn on_files_lost(&mut self, node: NodeId) {
        self.unreported_losses.insert(node);
        for state in self.partitions.values_mut() {
            state.damaged.insert(node);
        }
    }

    /// Checks a partition whose `leader` has committed or acknowledged the records before `end`.
    pub fn check_commit(&mut self, world: &World, leader: NodeId, key: Partition, end: i64) -> Option<BrokenInvariant> {
        let state = self.partitions.get_mut(&key)?;
        if state.committed.is_none_or(|committed| committed.end < end) {
            let log = world.node(leader).and_then(|node| node.log(key.0, key.1));
            state.committed = Some(log.map_or(Prefix { end, epoch: None, batch: None }, |log| Prefix::of(log, end)));
        }
        self.check(world, key)
    }

    /// Finds replicas that have lost records since they were committed. Call this periodically during a run.
    pub fn check_all(&mut self, world: &World) -> Option<BrokenInvariant> {
        let keys: Vec<Partition> = self.partitions.keys().copied().collect();
        keys.into_iter().find_map(|key| self.check(world, key))
    }

    /// Finds in-sync replicas that lack the oldest records. Call this between two steps, when all deletions are known.
    pub fn check_starts(&self, world: &World) -> Option<BrokenInvariant> {
        for (key, State { name, record, deleted_before, .. }) in &self.partitions {
            for node in record.isr.iter().map(|id| NodeId(*id)).filter(|node| !self.unreported_losses.contains(node)) {
                let log = world.node(node).and_then(|running| running.log(key.0, key.1));
                if let Some(start) = log.map(Log::start_offset).filter(|start| start > deleted_before) {
                    let details = format!("{name} is deleted before {deleted_before}, but starts at {start} on {node}");
                    return Some((INVARIANT, details));
                }
            }
        }
        None
    }

    fn check(&mut self, world: &World, key: Partition) -> Option<BrokenInvariant> {
        let state = self.partitions.get_mut(&key)?;
        if let Some(record) = world.node(self.controller.1).and_then(|node| node.controller_partition(key.0, key.1)) {
            if state.record.leader >= 0 && state.record.leader != record.leader {
                state.last_leader = Some(NodeId(state.record.leader));
            }
            state.removed.extend(state.record.replicas.iter().filter(|id| !record.replicas.contains(id)));
            state.removed.retain(|id| !record.isr.contains(id));
            state.record.clone_from(record);
        }
        let mut committed = state.committed?;
        if committed.end <= state.deleted_before {
            committed = Prefix { end: committed.end, epoch: None, batch: None };
        }
        let PartitionRecord { leader, isr, eligible_leader_replicas: eligible, .. } = &state.record;
        if let Some(removed) = eligible.iter().flatten().find(|id| !state.record.replicas.contains(id)) {
            return Some((
                INVARIANT,
                format!("broker {removed} is eligible to lead {}, but has no replica", state.name),
            ));
        }
        for node in isr.iter().chain(eligible.iter().flatten()).map(|id| NodeId(*id)) {
            let is_flipped = state.flipped.contains(&node);
            let found = match world.node(node).and_then(|running| running.log(key.0, key.1)) {
                Some(log) => Prefix::of(log, committed.end.min(log.durable_end())),
                None if is_flipped => continue,
                None => Prefix::of_files(world, node, &state.name, committed.end),
            };
            let is_reported = !self.unreported_losses.contains(&node);
            if found.matches(&committed, state.is_cleaned || is_flipped) {
                if is_reported {
                    state.damaged.remove(&node);
                }
                continue;
            }
            let name = &state.name;
            let is_unclean_leader = state.record.leader_recovery_state == RECOVERING && node.0 == *leader;
            if is_unclean_leader && state.last_leader.is_some_and(|last| state.damaged.contains(&last)) {
                self.has_allowed_loss = true;
            } else if is_reported {
                let details = format!(
                    "{name} has committed {committed:?} with leader {leader}, ISR {isr:?} and ELR {eligible:?}, but \
                     broker {node} has {found:?}"
                );
                return Some((INVARIANT, details));
            }
        }
        None
    }
}

impl Prefix {
    fn of(log: &Log, end: i64) -> Self {
        if end <= log.start_offset() {
            return Self { end, epoch: None, batch: None };
        }
        let batch = log.batches(end - 1, end, 1).pop();
        let batch = batch.map(|batch| (batch.max_timestamp, batch.producer_id, batch.base_sequence));
        Self { end, epoch: log.epoch_at(end - 1), batch }
    }

    /// Reads the segments of a log that is closed, or whose broker is down. Ends at `max_end` at the latest.
    fn of_files(world: &World, node: NodeId, directory: &str, max_end: i64) -> Self {
        let files = world.files_of(node).expect("the disk is modelled");
        let mut found = Self { end: 0, epoch: None, batch: None };
        for entry in files.list(&node_directory(node).join(directory)) {
            let Some(base) = entry.file.base_name().strip_suffix(".log").and_then(|base| base.parse().ok()) else {
                continue;
            };
            if found.end < max_end && found.end < base {
                found = Self { end: max_end.min(base), epoch: None, batch: None };
            }
            let bytes = files.read(&ReadRange { file: entry.file, position: 0, len: u64::MAX }).expect("it is listed");
            for batch in batches(&bytes).map_while(Result::ok).take_while(|batch| batch.base_offset() < max_end) {
                let identity = (batch.max_timestamp(), batch.producer_id(), batch.base_sequence());
                let end = batch.next_offset().min(max_end);
                found = Self { end, epoch: Some(batch.leader_epoch()), batch: Some(identity) };
            }
        }
        found
    }

    fn matches(&self, other: &Self, ignores_batch: bool) -> bool {
        self.end == other.end
            && self.epoch.zip(other.epoch).is_none_or(|(one, other)| one == other)
            && (ignores_batch || self.batch.zip(other.batch).is_none_or(|(one, other)| one == other))
    }
}
