//! Invariants that compare the nodes with each other, from the views of all running nodes.

use std::collections::BTreeMap;

use shore_base::{NodeId, SmallMap};
use shore_broker::event::Event as NodeEvent;
use shore_broker::view::{BrokerView, LogView, NodeView, PartitionView, StoreView};
use shore_log::BatchHeader;
use shore_sim::{Action, Event, EventKind};

use super::effects::is_loss_of_files;
use super::{Partition, partitions_of};
use crate::checker::BrokenInvariant;

#[derive(Default)]
pub(super) struct AgreementChecker {
    /// The leader of each leader epoch.
    leaders: BTreeMap<(Partition, i32), i32>,
    /// The controller of each epoch.
    controllers: SmallMap<i32, NodeId>,
    /// The newest epoch that each node has known.
    epochs: SmallMap<NodeId, i32>,
    /// Like `epochs`, but updated only when the node has stored all its changes. A restart may lose a later epoch.
    stored_epochs: SmallMap<NodeId, i32>,
    /// The batches below the high watermark of any replica, by base offset.
    committed: BTreeMap<Partition, BTreeMap<i64, BatchHeader>>,
}

impl AgreementChecker {
    pub fn observe(&mut self, event: &Event) -> Option<BrokenInvariant> {
        if let EventKind::NodeStarted { node } = &event.kind {
            self.epochs.insert(*node, self.stored_epochs.get(node).copied().unwrap_or(0));
        }
        if let EventKind::Acted(action) = &event.kind
            && let Some(Action::Node(node, action)) = action.downcast_ref()
            && is_loss_of_files(action)
        {
            self.stored_epochs.remove(node);
        }
        let EventKind::Node { node, event: NodeEvent::ControllerElected { epoch } } = &event.kind else { return None };
        let other = self.controllers.insert(*epoch, *node).filter(|other| other != node)?;
        Some(("20: an epoch has one controller", format!("nodes {other} and {node} lead epoch {epoch} of the quorum")))
    }

    /// Checks the state of all running nodes. Call this periodically during a run.
    pub fn check(&mut self, views: &[NodeView]) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        for view in views {
            let epoch = self.epochs.entry(view.node_id).or_default();
            if view.controller.epoch < *epoch && view.controller.epoch > 0 {
                let details = format!("node {} was in epoch {epoch} and is in {}", view.node_id, view.controller.epoch);
                broken.push(("20: the epoch of the quorum never falls", details));
            }
            *epoch = view.controller.epoch.max(*epoch);
            if view.controller.epoch > 0 && view.store == StoreView::default() {
                self.stored_epochs.insert(view.node_id, view.controller.epoch);
            }
            for topic in &view.topics {
                for partition in &topic.partitions {
                    let partition_name = format!("{}-{}", topic.name, partition.partition);
                    let key = (topic.id, partition.partition);
                    broken.extend(self.check_leader(&partition_name, key, partition));
                    // Compaction rewrites batches.
                    if let Some(log) = partition.log.as_ref().filter(|_| !super::is_compacted(topic)) {
                        broken.extend(self.check_committed(view.node_id, &partition_name, key, log));
                    }
                }
            }
        }
        broken.extend(compare_metadata(views));
        broken
    }

    /// Invariants 3 and 12: a leader epoch has one leader, the leader is in the ISR, and the ISR consists of replicas.
    fn check_leader(
        &mut self,
        partition_name: &str,
        key: Partition,
        partition: &PartitionView,
    ) -> Option<BrokenInvariant> {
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

    /// Invariant 6: all replicas have the same committed records, and they never change.
    fn check_committed(
        &mut self,
        node: NodeId,
        partition_name: &str,
        key: Partition,
        log: &LogView,
    ) -> Option<BrokenInvariant> {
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

/// Invariant 23: brokers that have read the metadata log up to the same offset have the same metadata.
fn compare_metadata(views: &[NodeView]) -> Option<BrokenInvariant> {
    let mut first_at: BTreeMap<i64, &NodeView> = BTreeMap::new();
    for view in views.iter().filter(|view| !view.topics.is_empty()) {
        let other = *first_at.entry(view.metadata_end).or_insert(view);
        if let Some((expected, found)) = metadata_of(other).zip(metadata_of(view)).find(|(one, other)| one != other) {
            let end = view.metadata_end;
            let other = other.node_id;
            let node = view.node_id;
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
