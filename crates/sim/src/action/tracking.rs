//! Follows actions until their effect is complete, for hosts that report the result of each action.
//!
//! [`World::act`] only begins most actions: a node takes time to stop, and a partition takes time to move.

use std::collections::BTreeMap;

use core::time::Duration;
use shore_app::{ActionId, ActorEvent};
use shore_base::{Instant, NodeId};
use shore_client::TopicPartition;

use super::{Action, AdminAction, ClientAction, ConnectAction, NodeAction};
use crate::actor::ActorId;
use crate::apps::consumer::ConsumerApp;
use crate::node::Lifecycle;
use crate::world::World;

/// After this time an action counts as failed, so that the next one can remove the cause.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Identifies a tracked action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Ticket(pub u32);

#[derive(Clone, Default)]
pub(crate) struct TrackedActions {
    pending: BTreeMap<Ticket, TrackedAction>,
    last: u32,
    last_action_id: u64,
}

#[derive(Clone)]
struct TrackedAction {
    /// The action is done when all of these have held, from the last to the first.
    conditions: Vec<Condition>,
    error: Option<String>,
    deadline: Instant,
}

#[derive(Clone, PartialEq)]
enum Condition {
    /// A client reports the outcome in [`ActorEvent::Done`].
    Reported(ActionId),
    /// The partition has exactly these replicas.
    Moved(TopicPartition, Vec<i32>),
    NodeReady(NodeId),
    /// The node is down, and its files no longer change.
    NodeDown(NodeId),
    ClientGone(ActorId),
    Committed(ActorId),
}

impl World {
    /// Begins an action whose result [`World::take_action_result`] returns.
    pub fn act_and_track(&mut self, action: Action) -> Ticket {
        let conditions = self.conditions_of(&action);
        self.tracked.last = self.tracked.last.wrapping_add(1);
        let ticket = Ticket(self.tracked.last);
        self.tracked.pending.insert(ticket, TrackedAction { conditions, error: None, deadline: self.now + TIMEOUT });
        if let Err(error) = self.check_partition(&action).and_then(|()| self.act(action)) {
            self.tracked.pending.entry(ticket).and_modify(|tracked| tracked.error = Some(error));
        }
        ticket
    }

    /// The result of a tracked action, once it is done or has failed.
    pub fn take_action_result(&mut self, ticket: Ticket) -> Option<Result<(), String>> {
        let mut tracked = self.tracked.pending.remove(&ticket)?;
        if let Some(error) = tracked.error {
            return Some(Err(error));
        }
        while let Some(condition) = tracked.conditions.last() {
            match self.missing_part(condition) {
                None => tracked.conditions.pop(),
                Some(missing) if self.now >= tracked.deadline => {
                    return Some(Err(format!("{missing} after {} s; the action continues", TIMEOUT.as_secs())));
                }
                Some(_) => {
                    self.tracked.pending.insert(ticket, tracked);
                    return None;
                }
            };
        }
        Some(Ok(()))
    }

    pub(crate) fn next_action_id(&mut self) -> ActionId {
        self.tracked.last_action_id += 1;
        ActionId(self.tracked.last_action_id)
    }

    fn conditions_of(&self, action: &Action) -> Vec<Condition> {
        let reported = Condition::Reported(ActionId(self.tracked.last_action_id + 1));
        let on_client = |name: &str, condition: fn(ActorId) -> Condition| {
            self.find_actor(name).into_iter().map(condition).collect()
        };
        match action {
            Action::Admin(AdminAction::Reassign { topic, partition, replicas }) => {
                vec![Condition::Moved(TopicPartition::new(topic, *partition), replicas.clone()), reported]
            }
            Action::Admin(AdminAction::SpreadPartitions) => {
                let moves = self.spread_partitions().into_iter().map(|(at, replicas)| Condition::Moved(at, replicas));
                moves.chain([reported]).collect()
            }
            Action::Admin(_) | Action::Registry(_) | Action::Send(_) => vec![reported],
            Action::Connect(ConnectAction::Sql { .. } | ConnectAction::AppendLine { .. }) => Vec::new(),
            Action::Connect(_) => vec![reported],
            Action::Node(node, NodeAction::Start) => vec![Condition::NodeReady(*node)],
            Action::Node(node, NodeAction::Stop | NodeAction::Kill | NodeAction::LosePower) => {
                vec![Condition::NodeDown(*node)]
            }
            Action::Restart(client) => on_client(client.name(), Condition::ClientGone),
            Action::Client(name, ClientAction::Stop) => on_client(name, Condition::ClientGone),
            Action::Client(name, ClientAction::Commit) => on_client(name, Condition::Committed),
            Action::Node(..)
            | Action::RollingRestart(_)
            | Action::Link(_)
            | Action::Rule(_)
            | Action::Fault(_)
            | Action::Add(_)
            | Action::Client(..)
            | Action::Clock(_)
            | Action::Terminal(_) => Vec::new(),
        }
    }

    /// Refuses an action on an unknown partition, for which a client would wait until its timeout.
    fn check_partition(&self, action: &Action) -> Result<(), String> {
        let knows = |topic: &str, partition| self.running_nodes().any(|node| node.knows_partition(topic, partition));
        let (topic, partition) = match action {
            Action::Admin(AdminAction::DeleteRecords { topic, partition, .. }) => (topic, *partition),
            // A record can create its topic.
            Action::Send(record) if knows(&record.topic, 0) => (&record.topic, record.partition.unwrap_or(0)),
            _ => return Ok(()),
        };
        if knows(topic, partition) { Ok(()) } else { Err(format!("no running broker knows {topic}-{partition}")) }
    }

    /// Says why a condition does not hold yet.
    fn missing_part(&self, condition: &Condition) -> Option<String> {
        match condition {
            Condition::Reported(_) => Some("the cluster has not responded".to_owned()),
            Condition::Moved(at, replicas) => {
                let nodes = self.running_nodes();
                let records = nodes.filter_map(|node| node.partition(&at.topic, at.partition));
                let newest = records.max_by_key(|record| record.partition_epoch);
                let has_moved =
                    newest.is_some_and(|record| record.replicas == *replicas && record.adding_replicas.is_empty());
                (!has_moved).then(|| format!("{at} is still moving"))
            }
            Condition::NodeReady(node) => {
                let is_ready = matches!(self.nodes[node].lifecycle, Lifecycle::Up { ready: true, .. });
                (!is_ready).then(|| format!("node {node} is not ready"))
            }
            Condition::NodeDown(node) => {
                let slot = &self.nodes[node];
                (!slot.is_down() || slot.has_calls_at_host()).then(|| format!("node {node} has not stopped"))
            }
            Condition::ClientGone(actor) => Some(format!("{} has not stopped", self.actors.get(*actor)?.name)),
            Condition::Committed(actor) => {
                let actor = self.actors.get(*actor)?;
                let is_committing = actor.app::<ConsumerApp>().is_some_and(|app| app.consumer.is_committing());
                is_committing.then(|| format!("{} has not committed", actor.name))
            }
        }
    }

    pub(crate) fn track_actor_event(&mut self, actor: ActorId, event: &ActorEvent) {
        for tracked in self.tracked.pending.values_mut() {
            match event {
                ActorEvent::Done { action, result } if tracked.is_waiting_for(&Condition::Reported(*action)) => {
                    tracked.conditions.pop();
                    tracked.error = result.clone().err();
                }
                ActorEvent::CommitFailed { error } if tracked.is_waiting_for(&Condition::Committed(actor)) => {
                    tracked.error = Some(error.clone());
                }
                _ => {}
            }
        }
    }

    /// Fails the tracked action that waits for this node to start. Returns false if there is no such action.
    pub(crate) fn track_boot_failure(&mut self, node: NodeId, reason: &str) -> bool {
        let mut all = self.tracked.pending.values_mut();
        let tracked = all.find(|action| action.error.is_none() && action.is_waiting_for(&Condition::NodeReady(node)));
        tracked.map(|tracked| tracked.error = Some(format!("node {node} cannot start: {reason}"))).is_some()
    }
}

impl TrackedAction {
    fn is_waiting_for(&self, condition: &Condition) -> bool {
        self.conditions.last() == Some(condition)
    }
}
