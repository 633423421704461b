//! Restarts brokers one after the other, as an operator does: the next one stops only when all replicas are in sync
//! again.

use std::collections::VecDeque;

use shore_base::{Duration, Instant, NodeId};
use shore_broker::view::NodeView;
use shore_broker::{RACK_AWARE_SELECTOR, SELECTOR_CONFIG};

use super::{ActionError, NodeAction};
use crate::actions;
use crate::node::Lifecycle;
use crate::queue::WakeTarget;
use crate::world::Engine;

actions! {
    /// Actions that restart several brokers.
    pub enum RestartAction {
        /// Begins to restart the brokers one after the other. Each stops only when all replicas are in sync, and
        /// stays down for the `downtime`.
        "rolling-restart" => All { downtime: Option<Duration> = None },
        /// Divides the brokers among these racks, with a rolling restart. Without `racks`, removes the racks.
        /// If `racks` has one name for each broker, the first broker gets the first name, and so on. Names may
        /// repeat, as in `a,b,c,a,b,c`.
        /// `selector` sets or removes the `replica.selector.class` that lets consumers fetch from followers.
        "assign-racks" => AssignRacks { racks: Vec<String> = Vec::new(), selector: Option<bool> = None },
        /// Ends a rolling restart. A broker that is stopping still starts again.
        "cancel-rolling-restart" => Cancel,
    }
}

const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Between two restarts, so that the events and the metrics show the cluster in sync.
const PAUSE: Duration = Duration::from_secs(1);

#[derive(Clone, Debug)]
pub(crate) struct RollingRestart {
    /// Each broker with the action that stops it.
    remaining: VecDeque<(NodeId, NodeAction)>,
    total: usize,
    downtime: Duration,
    /// Since when all replicas have been in sync.
    in_sync_since: Option<Instant>,
    status: String,
}

impl Engine {
    /// What a rolling restart is doing, if one is in progress.
    pub fn rolling_restart_status(&self) -> Option<&str> {
        self.rolling_restart.as_ref().map(|restart| restart.status.as_str())
    }

    /// Whether the brokers send consumers to followers, at least after their next start.
    pub fn has_replica_selector(&self) -> bool {
        let mut configs = self.nodes.values().filter(|slot| slot.is_broker()).map(|slot| &slot.config.static_configs);
        configs.any(|configs| configs.get(SELECTOR_CONFIG).is_some_and(|class| !class.is_empty()))
    }

    /// The rack that `assign-racks` has yet to give to a broker. A reload restarts all brokers, and so completes that.
    pub(super) fn planned_rack(&self, broker: NodeId) -> Option<String> {
        self.rolling_restart.as_ref()?.remaining.iter().find_map(|(id, action)| match action {
            NodeAction::SetRack { rack } if *id == broker => rack.clone(),
            _ => None,
        })
    }

    pub fn act_on_restarts(&mut self, action: RestartAction) -> Result<(), ActionError> {
        let brokers: Vec<i32> = self.nodes.iter().filter(|(_, slot)| slot.is_broker()).map(|(id, _)| id.0).collect();
        let downtime = if let RestartAction::All { downtime } = action { downtime } else { None };
        let remaining: VecDeque<(NodeId, NodeAction)> = match action {
            RestartAction::Cancel => {
                return self.rolling_restart.take().map(drop).ok_or_else(|| "no rolling restart is in progress".into());
            }
            _ if let Some(status) = self.rolling_restart_status() => {
                return Err(
                    format!("a rolling restart is in progress ({status}); wait for its end, or cancel it").into()
                );
            }
            RestartAction::All { .. } => brokers.into_iter().map(|id| (NodeId(id), NodeAction::Stop)).collect(),
            RestartAction::AssignRacks { racks, selector } => {
                self.check_zones_are_healthy()?;
                let racks = divide_among_racks(&brokers, &racks)?;
                let new_selector = selector.filter(|wanted| *wanted != self.has_replica_selector());
                if let Some(is_set) = new_selector {
                    self.share_node_config(SELECTOR_CONFIG, is_set.then_some(RACK_AWARE_SELECTOR));
                }
                let restart = |(id, rack): (i32, Option<String>)| match self.nodes[&NodeId(id)].rack() == rack {
                    true => new_selector.map(|_| (NodeId(id), NodeAction::Stop)),
                    false => Some((NodeId(id), NodeAction::SetRack { rack })),
                };
                racks.into_iter().filter_map(restart).collect()
            }
        };
        if !remaining.is_empty() {
            let total = remaining.len();
            let downtime = downtime.unwrap_or_default();
            self.rolling_restart =
                Some(RollingRestart { remaining, total, downtime, in_sync_since: None, status: String::new() });
            self.continue_rolling_restart();
        }
        Ok(())
    }

    pub(crate) fn continue_rolling_restart(&mut self) {
        let Some(mut restart) = self.rolling_restart.take() else { return };
        if let Some(obstacle) = self.find_obstacle() {
            restart.in_sync_since = None;
            restart.set_status(&format!("waiting for {obstacle}"));
        } else if restart.has_paused(self.now) {
            let Some((id, action)) = restart.remaining.pop_front() else { return };
            restart.in_sync_since = None;
            restart.set_status(&format!("stopping broker {id}"));
            self.restart_broker(id, action, restart.downtime);
        }
        self.rolling_restart = Some(restart);
        self.queue.set_wake(WakeTarget::RollingRestart, Some((self.now + CHECK_INTERVAL, "a rolling restart")));
    }

    fn restart_broker(&mut self, id: NodeId, action: NodeAction, downtime: Duration) {
        // `set-rack` restarts the broker by itself, unless the broker has got that rack meanwhile.
        if let Some(slot) = self.nodes.get_mut(&id).filter(|_| action == NodeAction::Stop) {
            slot.restarts_after = Some(downtime);
        }
        let action = self.catalogue.node_action(id, action);
        self.carry_out_or_report(&*action);
    }

    /// Why it is not safe to stop a broker now.
    fn find_obstacle(&self) -> Option<String> {
        if let Some(zone) = self.faulty_zone() {
            return Some(format!("zone {zone} to be repaired"));
        }
        let mut views: Vec<NodeView> = Vec::new();
        for (id, slot) in self.nodes.iter().filter(|(_, slot)| slot.is_broker()) {
            match &slot.lifecycle {
                Lifecycle::Up { node, ready: true } => views.push(node.view_with(false)),
                Lifecycle::Down => return Some(format!("broker {id}, which is down")),
                Lifecycle::Stopping { .. } => return Some(format!("broker {id} to stop")),
                Lifecycle::Up { .. } => return Some(format!("broker {id} to start")),
            }
        }
        let newest = views.iter().max_by_key(|view| view.metadata_end)?;
        // A broker that has left the cluster stays registered. It matters only if it has replicas.
        let mut local_brokers = newest.brokers.iter().filter(|broker| self.nodes.contains_key(&NodeId(broker.id)));
        if let Some(fenced) = local_brokers.find(|broker| broker.is_fenced) {
            return Some(format!("broker {}, which is fenced", fenced.id));
        }
        let topics = self.node(newest.node_id)?.view().topics;
        let mut partitions = topics.iter().flat_map(|topic| &topic.partitions);
        let behind = partitions.find_map(|it| it.replicas.iter().find(|replica| !it.isr.contains(replica)))?;
        Some(format!("broker {behind} to catch up"))
    }
}

impl RollingRestart {
    /// Whether the pause after the previous restart is over.
    fn has_paused(&mut self, now: Instant) -> bool {
        let is_first = self.remaining.len() == self.total;
        is_first || now >= *self.in_sync_since.get_or_insert(now) + PAUSE
    }

    fn set_status(&mut self, step: &str) {
        self.status = format!("{} of {}, {step}", self.total - self.remaining.len(), self.total);
    }
}

/// With a name for each broker, gives each broker its name. With fewer, gives neighbouring brokers the same rack, and
/// each rack about the same number of them.
pub fn divide_among_racks(brokers: &[i32], names: &[String]) -> Result<Vec<(i32, Option<String>)>, ActionError> {
    if names.len() > brokers.len() {
        return Err(
            format!("{} racks need at least as many brokers; add brokers, or use fewer racks", names.len()).into()
        );
    }
    let repeated = names.iter().enumerate().find(|(index, name)| names[..*index].contains(name));
    if let Some((_, name)) = repeated.filter(|_| names.len() < brokers.len()) {
        return Err(format!("the rack {name} is listed twice; list each rack once, or one rack for each broker").into());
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
            (6, "a b c a b c", Ok("abcabc")),
            (4, "a b a", Err("the rack a is listed twice; list each rack once, or one rack for each broker")),
        ];
        for (brokers, names, expected) in cases {
            let names: Vec<String> = names.split_whitespace().map(Into::into).collect();
            let racks = divide_among_racks(&Vec::from_iter(1..=brokers), &names);
            let text =
                racks.map(|racks| String::from_iter(racks.iter().map(|(_, rack)| rack.as_deref().unwrap_or("-"))));
            assert_eq!(text.as_deref().map_err(|error| error.0.as_str()), expected);
        }
    }
}
