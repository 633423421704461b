//! Restarts brokers one after the other, as an operator does: the next one stops only when all replicas are in sync
//! again.

use std::collections::VecDeque;

use shore_base::{Duration, Instant, NodeId};
use shore_broker::view::NodeView;

use super::verbs::actions;
use super::{Action, NodeAction};
use crate::event::EventKind;
use crate::node::Lifecycle;
use crate::queue::WakeTarget;
use crate::world::World;

actions! {
    /// Actions that restart several brokers.
    pub enum RestartAction {
        /// Begins to restart the brokers one after the other. Each stops only when all replicas are in sync.
        "rolling-restart" => All,
        /// Divides the brokers among these racks, with a rolling restart. Without `racks`, removes the racks.
        "assign-racks" => AssignRacks { racks: Vec<String> = Vec::new() },
        /// Ends a rolling restart. A broker that is stopping still starts again.
        "cancel-rolling-restart" => Cancel,
    }
}

/// A broker, and its new rack if it gets one.
type Restart = (NodeId, Option<NodeAction>);

const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Between two restarts, so that the events and the metrics show the cluster in sync.
const PAUSE: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, Default)]
pub(crate) struct RollingRestart {
    remaining: VecDeque<Restart>,
    total: usize,
    /// The broker that has been asked to stop.
    stopping: Option<Restart>,
    /// Since when all replicas have been in sync.
    in_sync_since: Option<Instant>,
    /// `None` unless the restart is in progress.
    status: Option<String>,
}

impl World {
    /// What a rolling restart is doing, if one is in progress.
    pub fn rolling_restart_status(&self) -> Option<&str> {
        self.rolling_restart.status.as_deref()
    }

    pub(super) fn act_on_restarts(&mut self, action: RestartAction) -> Result<(), String> {
        let brokers: Vec<i32> = self.nodes.iter().filter(|(_, slot)| slot.is_broker()).map(|(id, _)| id.0).collect();
        let restarts: VecDeque<Restart> = match action {
            RestartAction::Cancel if !self.rolling_restart.is_active() => {
                return Err("no rolling restart is in progress".into());
            }
            RestartAction::Cancel => {
                self.rolling_restart.cancel();
                return Ok(());
            }
            _ if self.rolling_restart.is_active() => {
                return Err("a rolling restart is in progress; wait for its end, or cancel it".into());
            }
            RestartAction::All => brokers.into_iter().map(|id| (NodeId(id), None)).collect(),
            RestartAction::AssignRacks { racks } => {
                let mut racks = divide_among_racks(&brokers, &racks)?;
                racks.retain(|(id, rack)| self.nodes[&NodeId(*id)].rack() != *rack);
                racks.into_iter().map(|(id, rack)| (NodeId(id), Some(NodeAction::SetRack { rack }))).collect()
            }
        };
        let status = (!restarts.is_empty()).then(|| "starting".to_owned());
        self.rolling_restart =
            RollingRestart { total: restarts.len(), remaining: restarts, status, ..RollingRestart::default() };
        self.continue_rolling_restart();
        Ok(())
    }

    pub(crate) fn continue_rolling_restart(&mut self) {
        for (id, action) in self.take_due_restart_steps() {
            if let Err(reason) = self.act(Action::Node(id, action)) {
                self.rolling_restart.cancel();
                let reason = format!("the rolling restart has ended: {reason}");
                self.recorder.add(self.now, || EventKind::ActionFailed { reason });
            }
        }
        let wake = self.rolling_restart.is_active().then_some((self.now + CHECK_INTERVAL, "a rolling restart"));
        self.queue.set_wake(WakeTarget::RollingRestart, wake);
    }

    fn take_due_restart_steps(&mut self) -> Vec<(NodeId, NodeAction)> {
        let has_stopped = |(id, _): &mut Restart| !matches!(self.nodes[id].lifecycle, Lifecycle::Stopping { .. });
        if let Some((id, set_rack)) = self.rolling_restart.stopping.take_if(has_stopped) {
            // Another action may have started it already.
            let start = self.nodes[&id].is_down().then_some(NodeAction::Start);
            return set_rack.into_iter().chain(start).map(|action| (id, action)).collect();
        }
        if self.rolling_restart.stopping.is_some() || self.rolling_restart.status.is_none() {
            return Vec::new();
        }
        let obstacle = self.find_obstacle();
        let next = self.rolling_restart.next_broker(self.now, obstacle);
        next.map(|id| (id, NodeAction::Stop)).into_iter().collect()
    }

    /// Why it is not safe to stop a broker now.
    fn find_obstacle(&self) -> Option<String> {
        let mut views: Vec<NodeView> = Vec::new();
        for (id, slot) in self.nodes.iter().filter(|(_, slot)| slot.is_broker()) {
            match &slot.lifecycle {
                Lifecycle::Up { node, ready: true } => views.push(node.view_with(false)),
                Lifecycle::Down => return Some(format!("broker {id}, which is down")),
                _ => return Some(format!("broker {id} to start")),
            }
        }
        let newest = views.iter().max_by_key(|view| view.metadata_end)?;
        if let Some(fenced) = newest.brokers.iter().find(|broker| broker.is_fenced) {
            return Some(format!("broker {}, which is fenced", fenced.id));
        }
        let topics = self.node(newest.node_id)?.view().topics;
        let mut partitions = topics.iter().flat_map(|topic| &topic.partitions);
        let behind = partitions.find_map(|it| it.replicas.iter().find(|replica| !it.isr.contains(replica)))?;
        Some(format!("broker {behind} to catch up"))
    }
}

impl RollingRestart {
    fn is_active(&self) -> bool {
        self.status.is_some() || self.stopping.is_some()
    }

    fn cancel(&mut self) {
        self.remaining.clear();
        self.status = None;
    }

    /// The broker to stop now, if there is one.
    fn next_broker(&mut self, now: Instant, obstacle: Option<String>) -> Option<NodeId> {
        if let Some(obstacle) = obstacle {
            self.in_sync_since = None;
            self.set_status(&format!("waiting for {obstacle}"));
            return None;
        }
        let is_first = self.remaining.len() == self.total;
        if !is_first && now < *self.in_sync_since.get_or_insert(now) + PAUSE {
            return None;
        }
        self.in_sync_since = None;
        self.stopping = self.remaining.pop_front();
        let Some((id, _)) = self.stopping else {
            self.status = None;
            return None;
        };
        self.set_status(&format!("stopping broker {id}"));
        Some(id)
    }

    fn set_status(&mut self, step: &str) {
        self.status = Some(format!("{} of {}, {step}", self.total - self.remaining.len(), self.total));
    }
}

/// Gives neighbouring brokers the same rack, and each rack about the same number of them.
pub fn divide_among_racks(brokers: &[i32], names: &[String]) -> Result<Vec<(i32, Option<String>)>, String> {
    if names.len() > brokers.len() {
        return Err(format!("{} racks need at least as many brokers; add brokers, or use fewer racks", names.len()));
    }
    if let Some((_, name)) = names.iter().enumerate().find(|(index, name)| names[..*index].contains(name)) {
        return Err(format!("the rack {name} is listed twice; give each rack its own name"));
    }
    let rack = |index: usize| names.get(index * names.len() / brokers.len()).cloned();
    Ok(brokers.iter().enumerate().map(|(index, broker)| (*broker, rack(index))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brokers_are_divided_evenly() {
        let cases = [
            (6, "a b c", Ok("aabbcc")),
            (4, "a b c", Ok("aabc")),
            (2, "", Ok("--")),
            (2, "a b c", Err("3 racks need at least as many brokers; add brokers, or use fewer racks")),
            (3, "a b a", Err("the rack a is listed twice; give each rack its own name")),
        ];
        for (brokers, names, expected) in cases {
            let names: Vec<String> = names.split_whitespace().map(Into::into).collect();
            let racks = divide_among_racks(&Vec::from_iter(1..=brokers), &names);
            let text =
                racks.map(|racks| String::from_iter(racks.iter().map(|(_, rack)| rack.as_deref().unwrap_or("-"))));
            assert_eq!(text.as_deref().map_err(String::as_str), expected);
        }
    }
}
