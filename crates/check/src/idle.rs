//! Tells whether a cluster is idle: all requests, records and transactions are finished, and consumers have no lag.

use std::collections::{BTreeMap, BTreeSet};

use shore_broker::NodeView;
use shore_broker::view::{LogView, PartitionView, TopicView};
use shore_client::TransactionState;
use shore_sim::World;
use shore_sim::snapshot::{ActorSnapshot, ActorState, NodeState, PartitionSnapshot};

use crate::checker::modern_groups::SHARE_GROUP;

/// A group and the topics that it reads.
pub type GroupTopics = (String, BTreeSet<String>);

struct Member {
    subscription: GroupTopics,
    state: &'static str,
    partitions: Vec<PartitionSnapshot>,
}

/// `limits` has the number of records that each producer sends.
pub(crate) fn is_idle(world: &World, node: &NodeView, limits: &BTreeMap<String, u64>) -> bool {
    let snapshot = world.snapshot();
    snapshot.nodes.iter().all(|node| node.state == NodeState::Ready)
        && snapshot.actors.iter().all(|actor| is_finished(actor, limits))
        && user_topics(node).flat_map(logs).all(|log| log.last_stable_offset == log.high_watermark)
        && members_have_no_lag(snapshot.actors, node)
}

fn is_finished(actor: &ActorSnapshot, limits: &BTreeMap<String, u64>) -> bool {
    let is_ready = |state: &TransactionState| *state == TransactionState::Ready;
    match &actor.state {
        ActorState::Producer { unfinished, sent, acknowledged, failed, transactions, .. } => {
            *unfinished == 0
                && *sent == acknowledged + failed
                && limits.get(&actor.name).is_none_or(|limit| sent == limit)
                && transactions.as_ref().is_none_or(|transactions| is_ready(&transactions.state))
        }
        ActorState::Processor { transactions, .. } => is_ready(&transactions.state),
        ActorState::Admin { pending_calls } => *pending_calls == 0,
        ActorState::Worker { .. } | ActorState::Program => true,
        ActorState::Consumer { .. } | ActorState::Streams { .. } => true,
    }
}

/// Whether every group has read all partitions of its topics to the end.
pub(crate) fn has_no_lag(world: &World, node: &NodeView) -> bool {
    members_have_no_lag(world.snapshot().actors, node)
}

fn members_have_no_lag(actors: Vec<ActorSnapshot>, node: &NodeView) -> bool {
    let mut positions: BTreeMap<(String, String, i32), Option<i64>> = BTreeMap::new();
    let mut subscriptions: BTreeSet<GroupTopics> = BTreeSet::new();
    for member in members(actors) {
        if member.state != "stable" {
            return false;
        }
        let group = &member.subscription.0;
        positions
            .extend(member.partitions.into_iter().map(|at| ((group.clone(), at.topic, at.partition), at.position)));
        subscriptions.insert(member.subscription);
    }
    subscriptions.into_iter().all(|(group, subscribed)| {
        user_topics(node).filter(|topic| subscribed.contains(&*topic.name)).all(|topic| {
            topic.partitions.iter().all(|partition| {
                // The lag that a member reports is as old as its last fetch, so its position is compared with the log.
                let end = partition.log.as_ref().map_or(-1, |log| log.high_watermark);
                positions.get(&(group.clone(), topic.name.to_string(), partition.partition)) == Some(&Some(end))
            })
        })
    })
}

/// All groups that have members, each with the topics that its members read.
pub(crate) fn subscriptions(world: &World) -> Vec<GroupTopics> {
    let mut subscriptions: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for Member { subscription: (group, topics), .. } in members(world.snapshot().actors) {
        subscriptions.entry(group).or_default().extend(topics);
    }
    subscriptions.into_iter().collect()
}

pub(crate) fn user_topics(node: &NodeView) -> impl Iterator<Item = &TopicView> {
    node.topics.iter().filter(|topic| !topic.is_internal)
}

/// Describes all nodes, clients and open transactions, to show why a cluster is not idle.
pub(crate) fn describe(world: &World, node: &NodeView) -> String {
    let snapshot = world.snapshot();
    let nodes = snapshot.nodes.iter().map(|node| format!("node {}: {:?}", node.id, node.state));
    let actors = snapshot.actors.iter().map(|actor| format!("{}: {:?}", actor.name, actor.state));
    let open = |topic: &TopicView, partition: &PartitionView| {
        let log = partition.log.as_ref().filter(|log| log.last_stable_offset < log.high_watermark)?;
        let name = &topic.name;
        let index = partition.partition;
        let start = log.last_stable_offset;
        Some(format!("{name}-{index} has an open transaction from offset {start}"))
    };
    let topics = user_topics(node);
    let open = topics.flat_map(|topic| topic.partitions.iter().filter_map(move |partition| open(topic, partition)));
    nodes.chain(actors).chain(open).collect::<Vec<_>>().join("; ")
}

fn logs(topic: &TopicView) -> impl Iterator<Item = &LogView> {
    topic.partitions.iter().filter_map(|partition| partition.log.as_ref())
}

/// The consumers and processors that have positions.
fn members(actors: Vec<ActorSnapshot>) -> impl Iterator<Item = Member> {
    actors.into_iter().filter_map(|actor| match actor.state {
        ActorState::Consumer { group, .. } if group == SHARE_GROUP => None,
        ActorState::Consumer { group, topics, state, partitions, .. } => {
            Some(Member { subscription: (group, topics.into_iter().collect()), state, partitions })
        }
        ActorState::Processor { group, from, state, partitions, .. } => {
            Some(Member { subscription: (group, BTreeSet::from([from])), state, partitions })
        }
        ActorState::Streams { group, state, partitions, .. } => {
            let topics = partitions.iter().map(|assigned| assigned.topic.clone()).collect();
            Some(Member { subscription: (group, topics), state, partitions })
        }
        ActorState::Producer { .. } | ActorState::Admin { .. } | ActorState::Worker { .. } | ActorState::Program => {
            None
        }
    })
}
