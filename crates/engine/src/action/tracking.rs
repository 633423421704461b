//! Follows actions until their effect is complete, for hosts that report the result of each action.
//!
//! Most actions end later than the call that begins them: a node takes time to stop, and a partition to move.

use core::time::Duration;
use shore_app::{ActionId, ActorEvent};
use shore_base::{Instant, MapValues, NodeId, SmallMap};
use shore_client::TopicPartition;

use super::ActionError;
use crate::actor::ActorId;
use crate::node::Lifecycle;
use crate::world::Engine;

/// After this time an action counts as failed, so that the next one can remove the cause.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Identifies a tracked action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Ticket(pub u32);

#[derive(Clone, Default)]
pub(crate) struct TrackedActions {
    pending: SmallMap<Ticket, TrackedAction>,
    last: u32,
    last_action_id: u64,
}

#[derive(Clone)]
struct TrackedAction {
    conditions: Vec<Condition>,
    error: Option<ActionError>,
    deadline: Instant,
}

/// Something that a tracked action waits for.
#[derive(Clone, PartialEq)]
pub enum Condition {
    /// A client reports the outcome in [`ActorEvent::Done`].
    Reported(ActionId),
    /// The partition has exactly these replicas.
    Moved(TopicPartition, Vec<i32>),
    NodeReady(NodeId),
    /// The node is down, and its files no longer change.
    NodeDown(NodeId),
    /// The application with this name has checked its environment.
    Started(String),
    ClientGone(ActorId),
    Committed(ActorId),
}

impl Engine {
    /// Begins an action whose result [`Self::take_action_result`] returns. It is done when all conditions have held,
    /// from the last to the first.
    pub fn track(
        &mut self,
        conditions: Vec<Condition>,
        begin: impl FnOnce(&mut Self) -> Result<(), ActionError>,
    ) -> Ticket {
        self.tracked.last = self.tracked.last.wrapping_add(1);
        let ticket = Ticket(self.tracked.last);
        self.tracked.pending.insert(ticket, TrackedAction { conditions, error: None, deadline: self.now + TIMEOUT });
        if let Err(error) = begin(self) {
            self.tracked.pending.entry(ticket).and_modify(|tracked| tracked.error = Some(error));
        }
        ticket
    }

    /// The result of a tracked action, once it is done or has failed.
    pub fn take_action_result(&mut self, ticket: Ticket) -> Option<Result<(), ActionError>> {
        let mut tracked = self.tracked.pending.remove(&ticket)?;
        if let Some(error) = tracked.error {
            return Some(Err(error));
        }
        while let Some(condition) = tracked.conditions.last() {
            match self.missing_part(condition) {
                None => tracked.conditions.pop(),
                Some(missing) if self.now >= tracked.deadline => {
                    return Some(Err(format!("{missing} after {} s; the action continues", TIMEOUT.as_secs()).into()));
                }
                Some(_) => {
                    self.tracked.pending.insert(ticket, tracked);
                    return None;
                }
            };
        }
        Some(Ok(()))
    }

    /// Makes the ids of later actions greater than this number.
    pub fn number_actions_from(&mut self, number: u64) {
        self.tracked.last_action_id = number;
    }

    /// The id that [`Self::take_action_id`] returns next.
    pub fn next_action_id(&self) -> ActionId {
        ActionId(self.tracked.last_action_id + 1)
    }

    /// Numbers an action whose outcome a client reports later.
    pub fn take_action_id(&mut self) -> ActionId {
        self.tracked.last_action_id += 1;
        ActionId(self.tracked.last_action_id)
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
            Condition::Started(name) => {
                let app = self.actor(self.find_actor(name)?)?.application()?;
                app.is_starting().then(|| format!("{name} has not started"))
            }
            Condition::ClientGone(actor) => Some(format!("{} has not stopped", self.actors.get(*actor)?.name)),
            Condition::Committed(actor) => {
                let actor = self.actors.get(*actor)?;
                let is_committing = actor.application().is_some_and(|app| app.is_committing());
                is_committing.then(|| format!("{} has not committed", actor.name))
            }
        }
    }

    pub(crate) fn track_actor_event(&mut self, actor: ActorId, event: &ActorEvent) {
        for tracked in self.tracked.pending.values_mut() {
            match event {
                ActorEvent::Done { action, result } if tracked.is_waiting_for(&Condition::Reported(*action)) => {
                    tracked.conditions.pop();
                    tracked.error = result.clone().err().map(ActionError);
                }
                ActorEvent::CommitFailed { error } if tracked.is_waiting_for(&Condition::Committed(actor)) => {
                    tracked.error = Some(error.clone().into());
                }
                _ => {}
            }
        }
    }

    /// Fails the tracked actions that wait for this application to start.
    pub(crate) fn track_application_failure(&mut self, name: &str, reason: &str) {
        let started = Condition::Started(name.to_owned());
        for tracked in self.tracked.pending.values_mut().filter(|tracked| tracked.conditions.contains(&started)) {
            tracked.error.get_or_insert_with(|| format!("{name} has failed: {reason}").into());
        }
    }

    /// Fails the tracked action that waits for this node to start. Returns false if there is no such action.
    pub(crate) fn track_boot_failure(&mut self, node: NodeId, reason: &str) -> bool {
        let mut all = self.tracked.pending.values_mut();
        let tracked = all.find(|action| action.error.is_none() && action.is_waiting_for(&Condition::NodeReady(node)));
        tracked.map(|tracked| tracked.error = Some(format!("node {node} cannot start: {reason}").into())).is_some()
    }
}

impl TrackedAction {
    fn is_waiting_for(&self, condition: &Condition) -> bool {
        self.conditions.last() == Some(condition)
    }
}
