//! Restarts brokers one after the other, as an operator does: the next one stops only when all replicas are in sync
//! again. It consists of ordinary actions, so a recording replays it.

use std::collections::VecDeque;

use shore_base::NodeId;
use shore_sim::{Action, NodeAction};

use crate::model::{NodeState, Screen};

/// A broker, and the rack that it has after its restart.
pub type Restart = (i32, Option<String>);

/// Between two restarts, so that the events and the metrics show the cluster in sync.
const PAUSE_MICROS: u64 = 1_000_000;

#[derive(Clone, Debug, Default)]
pub struct RollingRestart {
    remaining: VecDeque<Restart>,
    total: usize,
    /// The broker that has been asked to stop.
    stopping: Option<Restart>,
    /// Since when all replicas have been in sync.
    in_sync_since_micros: Option<u64>,
    /// `None` unless the restart is in progress.
    status: Option<String>,
}

impl RollingRestart {
    pub fn begin(&mut self, restarts: Vec<Restart>) -> Result<(), String> {
        if self.is_active() {
            return Err("a rolling restart is in progress; wait for its end, or cancel it".into());
        }
        let status = (!restarts.is_empty()).then(|| "starting".to_owned());
        *self = Self { total: restarts.len(), remaining: restarts.into(), status, ..Self::default() };
        Ok(())
    }

    /// A broker that is stopping still starts again.
    pub fn cancel(&mut self) {
        self.remaining.clear();
        self.status = None;
    }

    pub fn is_active(&self) -> bool {
        self.status.is_some() || self.stopping.is_some()
    }

    pub fn status(&self) -> Option<&str> {
        self.status.as_deref()
    }

    /// The actions that are due. `screen` must be current, and include the partitions of internal topics.
    pub fn advance(&mut self, screen: &Screen) -> Vec<Action> {
        let state_of = |id: i32| screen.node(id).map(|node| node.state);
        if let Some((id, rack)) = self.stopping.take_if(|(id, _)| state_of(*id) != Some(NodeState::Stopping)) {
            let has_new_rack = screen.node(id).is_some_and(|node| node.rack.as_deref() != rack.as_deref());
            let set_rack = has_new_rack.then_some(NodeAction::SetRack { rack });
            // The visitor may have started it already.
            let start = (state_of(id) == Some(NodeState::Down)).then_some(NodeAction::Start);
            return set_rack.into_iter().chain(start).map(|action| Action::Node(NodeId(id), action)).collect();
        }
        if self.stopping.is_some() || self.status.is_none() {
            return Vec::new();
        }
        if let Some(obstacle) = find_obstacle(screen) {
            self.in_sync_since_micros = None;
            self.set_status(&format!("waiting for {obstacle}"));
            return Vec::new();
        }
        let now = screen.clock.now_micros;
        let is_first = self.remaining.len() == self.total;
        if !is_first && now < *self.in_sync_since_micros.get_or_insert(now) + PAUSE_MICROS {
            return Vec::new();
        }
        self.in_sync_since_micros = None;
        self.stopping = self.remaining.pop_front();
        let Some((id, _)) = self.stopping else {
            self.status = None;
            return Vec::new();
        };
        self.set_status(&format!("stopping broker {id}"));
        vec![Action::Node(NodeId(id), NodeAction::Stop)]
    }

    fn set_status(&mut self, step: &str) {
        self.status = Some(format!("{} of {}, {step}", self.total - self.remaining.len(), self.total));
    }
}

/// Why it is not safe to stop a broker now.
fn find_obstacle(screen: &Screen) -> Option<String> {
    if let Some(broker) = screen.brokers().find(|broker| broker.state != NodeState::Running || broker.is_fenced) {
        let reason = if broker.state == NodeState::Down { ", which is down" } else { " to start" };
        return Some(format!("broker {}{reason}", broker.id));
    }
    let partitions = screen.topics.iter().flat_map(|topic| &topic.partitions);
    let behind = partitions.flat_map(|partition| &partition.replicas).find(|replica| !replica.is_in_sync)?;
    Some(format!("broker {} to catch up", behind.broker))
}
