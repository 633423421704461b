//! Rules about several nodes, from the views of all running nodes and from what clients observe.

use std::collections::BTreeMap;

use shore_base::{NodeId, Uuid};
use shore_broker::event::Event as NodeEvent;
use shore_broker::view::{BrokerView, LogView, NodeView, PartitionView};
use shore_log::BatchHeader;
use shore_sim::{Action, ActorEvent, ActorId, Event, EventKind};

use super::partitions_of;
use crate::checker::BrokenRule;
use crate::checker::node::NodeChecker;
use crate::checker::records::RecordChecker;
use crate::checker::topics::{OffsetKey, Topics};

/// A partition, by the id of its topic.
type Partition = (Uuid, i32);

#[derive(Default)]
pub(super) struct Rules {
    nodes: BTreeMap<NodeId, NodeChecker>,
    /// The leader of each leader epoch.
    leaders: BTreeMap<(Partition, i32), i32>,
    /// The controller of each epoch.
    controllers: BTreeMap<i32, NodeId>,
    /// The newest epoch that each node has known.
    epochs: BTreeMap<NodeId, i32>,
    /// The batches below the high watermark of any replica, by base offset.
    committed: BTreeMap<Partition, BTreeMap<i64, BatchHeader>>,
    records: RecordChecker,
    topics: Topics,
    /// The greatest offset that each group has committed.
    offsets: BTreeMap<OffsetKey, i64>,
}

impl Rules {
    pub fn observe(&mut self, event: &Event) -> Vec<BrokenRule> {
        match &event.kind {
            EventKind::Acted(action) => {
                self.topics.on_action(action);
                if let Action::Add(spec) = action {
                    self.records.add_spec(spec);
                }
            }
            EventKind::ActorAdded { actor, name } => self.records.add_client(*actor, name),
            EventKind::Actor { actor, event } => {
                let mut broken = self.records.observe(&self.topics, *actor, event);
                broken.extend(self.check_offsets(*actor, event));
                return broken;
            }
            EventKind::NodeStarted { node } => self.nodes.entry(*node).or_default().on_start(),
            EventKind::NodeKilled { node, .. } | EventKind::NodeStopped { node } => {
                self.nodes.entry(*node).or_default().clear_node_state();
            }
            EventKind::Node { node, event: NodeEvent::HighWatermarkMoved { topic, partition, from, to } } => {
                let checker = self.nodes.entry(*node).or_default();
                return checker.check_high_watermark(topic, *partition, *from, *to).into_iter().collect();
            }
            EventKind::Node { node, event: NodeEvent::ControllerElected { epoch } } => {
                let other = self.controllers.insert(*epoch, *node).filter(|other| other != node);
                let details = other.map(|other| format!("nodes {other} and {node} lead epoch {epoch} of the quorum"));
                return details.map(|details| ("20: an epoch has one controller", details)).into_iter().collect();
            }
            _ => {}
        }
        Vec::new()
    }

    /// Records that a transactional client writes to this topic.
    pub fn mark_transactional(&mut self, topic: &str) {
        self.topics.mark_transactional(topic);
    }

    /// Rule 36: a group resumes at its committed offsets, even after a coordinator failover.
    fn check_offsets(&mut self, actor: ActorId, event: &ActorEvent) -> Option<BrokenRule> {
        let group = self.records.group(actor).to_owned();
        match event {
            ActorEvent::Committed { offsets } => {
                for (topic, partition, offset) in offsets {
                    let recorded = self.offsets.entry((group.clone(), topic.clone(), *partition)).or_default();
                    *recorded = (*recorded).max(*offset);
                }
                None
            }
            ActorEvent::Positioned { topic, partition, offset, .. } => {
                let recorded = self.offsets.get(&(group.clone(), topic.clone(), *partition))?;
                (offset < recorded).then(|| {
                    let details =
                        format!("{group} committed {recorded} for {topic}-{partition} and continues at {offset}");
                    ("36: a group gets back the offsets that it committed", details)
                })
            }
            _ => None,
        }
    }

    /// Checks the state of all running nodes. Call this periodically during a run.
    pub fn check(&mut self, views: &[NodeView]) -> Vec<BrokenRule> {
        let mut broken = Vec::new();
        for view in views {
            broken.extend(self.nodes.entry(view.node_id).or_default().check_view(view));
            let epoch = self.epochs.entry(view.node_id).or_default();
            if view.controller.epoch < *epoch && view.controller.epoch > 0 {
                let details = format!("node {} was in epoch {epoch} and is in {}", view.node_id, view.controller.epoch);
                broken.push(("20: the epoch of the quorum never falls", details));
            }
            *epoch = view.controller.epoch.max(*epoch);
            for topic in &view.topics {
                for partition in &topic.partitions {
                    let partition_name = format!("{}-{}", topic.name, partition.partition);
                    let key = (topic.id, partition.partition);
                    broken.extend(self.check_leader(&partition_name, key, partition));
                    if let Some(log) = &partition.log {
                        broken.extend(self.check_committed(view.node_id, &partition_name, key, log));
                        if view.is_ready && partition.leader == view.node_id.0 {
                            broken.extend(check_in_sync_replicas(views, &partition_name, key, (partition, log)));
                        }
                    }
                }
            }
        }
        broken.extend(compare_metadata(views));
        broken
    }

    /// Rules 3 and 12.
    fn check_leader(&mut self, partition_name: &str, key: Partition, partition: &PartitionView) -> Option<BrokenRule> {
        let PartitionView { leader, leader_epoch: epoch, isr, replicas, .. } = partition;
        if *leader < 0 {
            return None;
        }
        if !isr.contains(leader) || !isr.iter().all(|replica| replicas.contains(replica)) {
            let details = format!("{partition_name} has leader {leader}, ISR {isr:?} and replicas {replicas:?}");
            return Some(("12: the leader is in the ISR, and the ISR consists of replicas", details));
        }
        let other = *self.leaders.entry((key, *epoch)).or_insert(*leader);
        (other != *leader).then(|| {
            let details = format!("brokers {other} and {leader} lead epoch {epoch} of {partition_name}");
            ("3: a leader epoch has one leader", details)
        })
    }

    /// Rule 6: all replicas have the same committed records, and they never change. Compaction rewrites batches.
    fn check_committed(
        &mut self,
        node: NodeId,
        partition_name: &str,
        key: Partition,
        log: &LogView,
    ) -> Option<BrokenRule> {
        if log.cleaning.is_some() {
            return None;
        }
        let committed = self.committed.entry(key).or_default();
        for batch in log.batches.iter().filter(|batch| batch.last_offset < log.high_watermark) {
            let recorded = committed.entry(batch.base_offset).or_insert(*batch);
            if recorded != batch {
                let details = format!("{partition_name} had {recorded:?}, and has {batch:?} on broker {node}");
                return Some(("6: committed records never change", details));
            }
        }
        None
    }
}

/// Rule 7: a leader commits only what all in-sync replicas have. A leader that was cut off may not know that it has a
/// successor, which its followers already fetch from.
fn check_in_sync_replicas<'a>(
    views: &'a [NodeView],
    partition_name: &str,
    key: Partition,
    (partition, log): (&PartitionView, &LogView),
) -> Option<BrokenRule> {
    let find_partition = |view: &'a NodeView| {
        let topic = view.topics.iter().find(|topic| topic.id == key.0)?;
        topic.partitions.get(key.1 as usize)
    };
    let is_behind = |view: &&'a NodeView| {
        let replica = find_partition(view).and_then(|replica| replica.log.as_ref());
        partition.isr.contains(&view.node_id.0)
            && replica.is_some_and(|replica| replica.end_offset < log.high_watermark)
    };
    let follower = views.iter().find(is_behind)?.node_id;
    if views.iter().filter_map(find_partition).any(|other| other.leader_epoch > partition.leader_epoch) {
        return None;
    }
    let details = format!(
        "{partition_name} is committed up to {} in epoch {}, but the log of in-sync replica {follower} ends earlier",
        log.high_watermark, partition.leader_epoch
    );
    Some(("7: records are committed once all in-sync replicas have them", details))
}

/// Rule 23: brokers that have read the metadata log up to the same offset have the same metadata.
fn compare_metadata(views: &[NodeView]) -> Option<BrokenRule> {
    let mut first_at: BTreeMap<i64, &NodeView> = BTreeMap::new();
    for view in views.iter().filter(|view| !view.topics.is_empty()) {
        let other = *first_at.entry(view.metadata_end).or_insert(view);
        if let Some((expected, found)) = metadata_of(other).zip(metadata_of(view)).find(|(one, other)| one != other) {
            let (end, other, node) = (view.metadata_end, other.node_id, view.node_id);
            let details = format!("at offset {end}, node {other} has {expected:?}, and node {node} has {found:?}");
            return Some(("23: the same metadata log gives the same metadata", details));
        }
    }
    None
}

#[derive(Debug, PartialEq)]
enum Metadata<'a> {
    Broker(&'a BrokerView),
    Partition { topic: &'a str, partition: i32, leader: i32, leader_epoch: i32, replicas: &'a [i32], isr: &'a [i32] },
}

fn metadata_of(view: &NodeView) -> impl Iterator<Item = Metadata<'_>> {
    let partitions = partitions_of(view).map(|(topic, partition)| {
        let PartitionView { partition, leader, leader_epoch, ref replicas, ref isr, .. } = *partition;
        Metadata::Partition { topic: &topic.name, partition, leader, leader_epoch, replicas, isr }
    });
    view.brokers.iter().map(Metadata::Broker).chain(partitions)
}
