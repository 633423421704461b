//! The combined views of all nodes. Each broker has its own logs, and coordinates some groups and transactions.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use shore_base::{Instant, NodeId, SmallMap, SmallSort, Uuid};
use shore_broker::group::GroupView;
use shore_broker::txn::TransactionView;
use shore_broker::view::{ControllerView, LogView, NodeView, PartitionView, TopicView};
use shore_sim::World;
use shore_sim::snapshot::{NodeSnapshot, NodeState, Snapshot};

use super::schemas::Schemas;
use super::topic_serdes::TopicSerdes;

/// Clones are cheap.
#[derive(Clone, Debug, Default)]
pub struct Nodes {
    by_id: SmallMap<NodeId, Rc<NodeEntry>>,
    /// The schemas in the logs of these nodes.
    pub(super) schemas: Schemas,
    pub(super) serdes: TopicSerdes,
}

#[derive(Clone, Debug)]
struct NodeEntry {
    node: NodeSnapshot,
    view: NodeView,
}

impl Nodes {
    /// Refreshes the views. A node that is down or starting keeps its last view, which reflects its disk.
    /// The views include the partitions of internal topics only if `internal_partitions` is set.
    pub fn update(&mut self, snapshot: &Snapshot, world: &World, internal_partitions: bool) {
        for node in &snapshot.nodes {
            let view = world.node(node.id).map(|node| node.view_with(internal_partitions));
            let new = match (self.by_id.get(&node.id), view) {
                (Some(_), Some(view)) if view.is_ready || is_handing_over(node, &view) => {
                    NodeEntry { node: node.clone(), view }
                }
                (Some(previous), _) => NodeEntry { node: node.clone(), view: previous.view.clone() },
                (None, Some(view)) => NodeEntry { node: node.clone(), view },
                (None, None) => continue,
            };
            self.by_id.insert(node.id, Rc::new(new));
        }
        self.apply_controller_changes(world);
        self.schemas = self.schemas.updated(world, self);
        self.serdes.update(world);
    }

    /// While no broker runs, only the active controller knows the current fenced brokers, leaders and ISRs. Copies them
    /// into the broker view with the most recent metadata.
    fn apply_controller_changes(&mut self, world: &World) -> Option<()> {
        let broker = self.newest_broker().filter(|broker| !broker.is_running())?;
        let controllers = self.by_id.values().filter(|entry| entry.is_running() && entry.is_active_controller());
        let controller = controllers.max_by_key(|entry| entry.view.controller.epoch)?;
        let node = world.node(controller.node.id)?;
        let mut updated = broker.clone();
        updated.view.brokers.clone_from(&controller.view.brokers);
        for topic in &mut updated.view.topics {
            for partition in &mut topic.partitions {
                let Some(record) = node.controller_partition(topic.id, partition.partition) else { continue };
                partition.leader = record.leader;
                partition.leader_epoch = record.leader_epoch;
                partition.isr.clone_from(&record.isr);
            }
        }
        self.by_id.insert(updated.node.id, Rc::new(updated));
        Some(())
    }

    /// The view of the broker with the most recent metadata. Running brokers take precedence.
    pub fn metadata(&self) -> Option<&NodeView> {
        self.newest_broker().map(|entry| &entry.view)
    }

    fn newest_broker(&self) -> Option<&NodeEntry> {
        let brokers = self.by_id.values().map(Rc::as_ref).filter(|entry| entry.node.is_broker);
        brokers.max_by_key(|entry| (entry.is_running(), entry.view.controller.high_watermark))
    }

    /// The leader, the epoch and the log of the quorum, as a node knows them.
    pub fn quorum(&self, node: NodeId) -> Option<ControllerView> {
        self.by_id.get(&node).map(|entry| entry.view.controller)
    }

    /// The log of a replica.
    pub fn log(&self, broker: i32, topic: &TopicView, partition: i32) -> Option<&LogView> {
        self.partition(broker, topic, partition)?.log.as_ref()
    }

    /// What a broker knows about a partition.
    fn partition(&self, broker: i32, topic: &TopicView, partition: i32) -> Option<&PartitionView> {
        let topics = &self.by_id.get(&NodeId(broker))?.view.topics;
        let index = topics.binary_search_by(|other| other.name.cmp(&topic.name)).ok()?;
        let local = topics.get(index).filter(|local| local.id == topic.id)?;
        local.partitions.get(partition as usize)
    }

    /// The replica that represents a partition: the leader or, without a leader, the one with the longest log.
    pub fn reference_replica(&self, topic: &TopicView, partition: &PartitionView) -> Option<(NodeId, &LogView)> {
        let replica = |id: i32| Some((NodeId(id), self.log(id, topic, partition.partition)?));
        let longest = || {
            let replicas = partition.replicas.iter().filter_map(|&id| replica(id));
            replicas.max_by_key(|(_, log)| log.end_offset)
        };
        replica(partition.leader).or_else(longest)
    }

    /// When a follower was last caught up with its leader.
    pub fn caught_up_at(&self, topic: &TopicView, partition: &PartitionView, broker: i32) -> Option<Instant> {
        let leader = self.partition(partition.leader, topic, partition.partition)?;
        leader.followers.iter().find(|follower| follower.id == broker)?.caught_up_at
    }

    /// Finds the topic id of a partition, and its reference replica.
    pub fn find(&self, topic: &str, partition: i32) -> Option<(Uuid, NodeId, &LogView)> {
        let topic = self.metadata()?.topics.iter().find(|other| &*other.name == topic)?;
        let partition = topic.partitions.iter().find(|other| other.partition == partition)?;
        let (broker, log) = self.reference_replica(topic, partition)?;
        Some((topic.id, broker, log))
    }

    /// The brokers whose log of a partition has a record at this offset, from this leader epoch.
    pub fn brokers_with(&self, topic: &str, partition: i32, (offset, leader_epoch): (i64, i32)) -> Vec<i32> {
        let Some(topic) = self.metadata().and_then(|view| view.topics.iter().find(|other| &*other.name == topic))
        else {
            return Vec::new();
        };
        let has_record = |log: &LogView| {
            let epoch = log.epochs.iter().rfind(|(_, start)| *start <= offset).map(|(epoch, _)| *epoch);
            (log.start_offset..log.end_offset).contains(&offset) && epoch == Some(leader_epoch)
        };
        self.by_id
            .keys()
            .map(|node| node.0)
            .filter(|&id| self.log(id, topic, partition).is_some_and(has_record))
            .collect()
    }

    /// The groups, each from its coordinator.
    pub fn groups(&self) -> Vec<&GroupView> {
        self.collect_from_coordinators(|view| &view.groups, |group| &group.group)
    }

    /// The transactional ids, each from its coordinator.
    pub fn transactions(&self) -> Vec<&TransactionView> {
        self.collect_from_coordinators(|view| &view.transactions, |transaction| &transaction.transactional_id)
    }

    /// Collects groups or transactions from their coordinators. A broker that is down remains a coordinator until it is
    /// fenced. One that is fenced while it runs may not know of its successor, so brokers with newer metadata come first.
    fn collect_from_coordinators<T>(&self, items: fn(&NodeView) -> &Vec<T>, name: fn(&T) -> &Arc<str>) -> Vec<&T> {
        let registered = self.metadata().map_or(&[][..], |view| &view.brokers);
        let is_fenced = |id: NodeId| registered.iter().any(|broker| broker.id == id.0 && broker.is_fenced);
        let mut running: Vec<_> = self.by_id.values().filter(|entry| entry.is_running()).collect();
        running.small_sort_by_key(|entry| (is_fenced(entry.node.id), Reverse(entry.view.metadata_end)));
        let unfenced_down = self.by_id.values().filter(|entry| !entry.is_running() && !is_fenced(entry.node.id));
        let mut found = BTreeMap::new();
        for item in running.into_iter().chain(unfenced_down).flat_map(|entry| items(&entry.view)) {
            found.entry(name(item)).or_insert(item);
        }
        found.into_values().collect()
    }
}

impl NodeEntry {
    fn is_active_controller(&self) -> bool {
        self.view.controller.leader == Some(self.node.id.0)
    }

    fn is_running(&self) -> bool {
        matches!(self.node.state, NodeState::Ready | NodeState::Stopping)
    }
}

/// Whether a broker that shuts down still has its partitions. It serves them until it has moved their leaders.
fn is_handing_over(node: &NodeSnapshot, view: &NodeView) -> bool {
    node.state == NodeState::Stopping && !view.topics.is_empty()
}
