//! The state of a cluster at one point in time, from which facts are computed.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::ops::ControlFlow;

use bytes::Bytes;
use shore_base::{Collect, NodeId, SmallSort};
use shore_broker::NodeView;
use shore_broker::group::GroupView;
use shore_broker::view::{LogView, PartitionView, TopicView};
use shore_ledger::WithLedger;
use shore_ledger::{Ledger, RecordEntry};
use shore_sim::snapshot::{ActorSnapshot, NodeSnapshot};
use shore_sim::{Side, World};
use shore_wire::compress::MAX_DECOMPRESSED;

use super::facts::Argument;
use super::{History, Query};

pub(crate) struct ClusterState<'a> {
    pub world: &'a World,
    /// The world of the first cluster, which also has the second one.
    pub both: &'a World,
    pub ledger: &'a Ledger,
    pub history: &'a History,
    pub nodes: Vec<NodeSnapshot>,
    pub actors: Vec<ActorSnapshot>,
    /// They are expensive, and many facts need only the ledger.
    views: OnceCell<Vec<NodeView>>,
}

/// A record below the high watermark.
pub(crate) struct Record<'a> {
    pub partition: i32,
    pub offset: i64,
    pub timestamp: i64,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    /// The record is at or above the last stable offset, so it is in or behind an open transaction.
    pub is_open: bool,
    /// `None` if the ledger does not track the record.
    pub entry: Option<&'a RecordEntry>,
}

impl Record<'_> {
    pub fn is_committed(&self) -> bool {
        !self.is_open && self.entry.is_none_or(|entry| entry.outcome() != shore_ledger::Outcome::Aborted)
    }
}

impl<'a> ClusterState<'a> {
    pub fn new(world: &'a World, history: &'a History) -> Self {
        Self::of_side(world, Side::First, history)
    }

    pub fn of_side(both: &'a World, side: Side, history: &'a History) -> Self {
        let world = both.side(side);
        let snapshot = world.snapshot();
        let ledger = world.ledger().expect("a world with goals keeps a ledger");
        Self { world, both, ledger, history, nodes: snapshot.nodes, actors: snapshot.actors, views: OnceCell::new() }
    }

    /// The views of the running nodes.
    pub fn views(&self) -> &[NodeView] {
        self.views.get_or_init(|| self.world.running_nodes().map(|node| node.view()).collect())
    }

    /// A topic as the broker with the newest metadata knows it.
    pub fn topic(&self, name: &str) -> Option<&TopicView> {
        let brokers = self.views().iter().filter(|view| view.is_ready && !view.topics.is_empty());
        brokers.max_by_key(|view| view.metadata_end)?.topics.iter().find(|topic| &*topic.name == name)
    }

    /// The topic and the partitions of `orders`, `orders-*` or `orders-0`.
    pub fn partitions(&self, name: &str) -> Vec<(&TopicView, &PartitionView)> {
        let (topic, index) = match (self.topic(name), name.rsplit_once('-')) {
            (None, Some((topic, index))) => (self.topic(topic), index),
            (topic, _) => (topic, "*"),
        };
        let all = topic.into_iter().flat_map(|topic| topic.partitions.iter().map(move |partition| (topic, partition)));
        all.filter(|(_, partition)| index == "*" || index.parse() == Ok(partition.partition)).collect()
    }

    /// The first of [`Self::partitions`].
    pub fn named_partition(&self, name: &str) -> Option<&PartitionView> {
        self.partitions(name).first().map(|(_, partition)| *partition)
    }

    /// The log of a partition's leader, if it is running.
    pub fn log(&self, (topic, partition): (&TopicView, &PartitionView)) -> Option<&LogView> {
        let view = self.views().iter().find(|view| view.node_id.0 == partition.leader && view.is_ready)?;
        let topic = view.topics.iter().find(|candidate| candidate.id == topic.id)?;
        topic.partitions.iter().find(|candidate| candidate.partition == partition.partition)?.log.as_ref()
    }

    /// The records of some [`Self::partitions`], oldest first.
    pub fn records(&self, name: &str) -> Vec<Record<'a>> {
        let mut records = Vec::new();
        for (topic, partition) in self.partitions(name) {
            let leader = NodeId(partition.leader);
            let partition = partition.partition;
            let Some(log) = self.world.node(leader).and_then(|node| node.log(topic.id, partition)) else { continue };
            let offsets = log.start_offset()..log.high_watermark();
            self.world.read_batches(leader, log, offsets.clone(), |batch| {
                let read = batch.records(MAX_DECOMPRESSED).ok().filter(|_| !batch.is_control());
                let read = read.iter().flat_map(|read| read.iter().flatten());
                records.extend(read.filter(|record| offsets.contains(&record.offset)).map(|record| Record {
                    partition,
                    offset: record.offset,
                    timestamp: record.timestamp,
                    key: record.key.map(Bytes::copy_from_slice),
                    value: record.value.map(Bytes::copy_from_slice),
                    is_open: record.offset >= log.last_stable_offset(),
                    entry: self.ledger.record_at(&topic.name, partition, record.offset).map(|(_, entry)| entry),
                }));
                ControlFlow::Continue(())
            });
        }
        records.small_sort_by_key(|record| (record.entry.map(|entry| entry.sent_at), record.offset));
        records
    }

    pub fn group(&self, name: &str) -> Option<&GroupView> {
        self.groups().filter(|group| &*group.group == name).max_by_key(|group| group.generation)
    }

    /// The instances of the Kafka Streams application with this id.
    pub fn instances(&self, id: &str) -> impl Iterator<Item = &shore_streams::Instance> {
        self.world.streams_instances().filter(move |instance| instance.settings.application_id == id)
    }

    pub fn groups(&self) -> impl Iterator<Item = &GroupView> {
        self.views().iter().filter(|view| view.is_ready).flat_map(|view| &view.groups)
    }

    /// Whether an actor or a group member has this name. A crashed consumer stays in its group for a while.
    pub fn has_client(&self, name: &str) -> bool {
        self.actors.iter().any(|actor| actor.name == name)
            || self.groups().flat_map(|group| &group.members).any(|member| *member.client_id == *name)
    }

    /// Fails if the argument of a query names nothing in this cluster.
    pub(crate) fn check_argument(&self, query: &Query) -> Result<(), String> {
        if let Some(name) = query.option(super::IN_CLUSTER) {
            return self.both.find_cluster(name).map(drop).map_err(String::from);
        }
        let topics = || self.views().iter().flat_map(|view| &view.topics).map(|topic| topic.name.to_string());
        let groups = || self.groups().map(|group| group.group.to_string());
        let clients = || self.actors.iter().map(|actor| actor.name.clone());
        // An ACL can name a group that does not exist yet.
        let needs_existing_group = query.fact.name != "allowed";
        if let Some(group) = query.option("group").filter(|group| needs_existing_group && self.group(group).is_none()) {
            return Err(format!("there is no group \"{group}\""));
        }
        let (kind, names): (_, BTreeSet<String>) = match query.fact.argument {
            Argument::Topic if !self.partitions(&query.argument).is_empty() => return Ok(()),
            Argument::Topic => ("topic", topics().filter(|name| !name.starts_with("__")).collect_set()),
            Argument::Group => ("group", groups().collect_set()),
            Argument::Client => ("client", clients().chain(groups()).collect_set()),
            Argument::Other => return Ok(()),
        };
        if names.iter().any(|name| matches(&query.argument, name)) {
            return Ok(());
        }
        let known = if names.is_empty() { "none".to_owned() } else { Vec::from_iter(names).join(", ") };
        Err(format!("there is no {kind} \"{}\"; the cluster has {known}", query.argument))
    }
}

/// Matches a name against a pattern, in which a trailing `*` is a wildcard.
pub(super) fn matches(pattern: &str, name: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == name, |prefix| name.starts_with(prefix))
}
