//! Actions on a node and its disk.

use core::time::Duration;
use shore_base::NodeId;
use shore_broker::Input;

use super::verbs::actions;
use super::{Action, Speed};
use crate::disk::DiskFault;
use crate::node::{Lifecycle, RACK_CONFIG};
use crate::world::World;

actions! {
    /// Actions on a node and its disk.
    pub enum NodeAction {
        /// Kills the node's process.
        "kill-node" => Kill,
        /// Cuts the node's power. Its disk may lose writes that were not synced.
        "lose-power" => LosePower,
        /// Shuts the node down cleanly.
        "stop-node" => Stop,
        /// Starts a node that is down.
        "start-node" => Start,
        /// Kills the node during a later call to its store: 1 is the next one. With `power`, cuts its power instead.
        "crash-in-calls" => CrashInCalls { calls: u64, power: bool = false },
        /// Makes every call to the node's store take this long. Like every disk fault, this replaces the previous one.
        "slow-disk" => SlowDisk { latency: Duration },
        /// Leaves no free space on the disk.
        "fill-disk" => FillDisk,
        /// Fails every call to the node's store.
        "fail-disk" => FailDisk,
        /// Refuses every write to the disk. The node can still read its files.
        "lock-disk" => LockDisk,
        /// Clears the disk fault. A slow call that has already begun still takes its time.
        "heal-disk" => HealDisk,
        /// Gives the node an empty disk. A node that runs is killed first.
        "replace-disk" => ReplaceDisk,
        /// Lets the node's clock run faster or slower than the others. It drives the node's timeouts and timestamps.
        "drift-clock" => DriftClock { speed: Speed },
        /// Sets or removes a broker's `broker.rack`. A running broker restarts cleanly to read it.
        "set-rack" => SetRack { rack: Option<String> = None },
    }
}

impl World {
    /// The actions that give the brokers of another cluster the same racks.
    pub fn rack_actions(&self) -> Vec<Action> {
        let racks = self.nodes.iter().filter_map(|(&id, slot)| Some((id, slot.rack()?)));
        racks.map(|(id, rack)| Action::Node(id, NodeAction::SetRack { rack: Some(rack) })).collect()
    }

    pub(super) fn act_on_node(&mut self, id: NodeId, action: NodeAction) -> Result<(), String> {
        let slot = self.nodes.get_mut(&id).ok_or_else(|| format!("there is no node {id}"))?;
        match action {
            NodeAction::Start if slot.is_down() => self.start_node(id),
            NodeAction::Start => return Err(format!("node {id} is running already")),
            NodeAction::Kill | NodeAction::LosePower | NodeAction::Stop if slot.is_down() => {
                return Err(format!("node {id} is down"));
            }
            NodeAction::Kill => self.kill_node(id, false),
            NodeAction::LosePower => self.kill_node(id, true),
            NodeAction::Stop => self.stop_node(id),
            NodeAction::CrashInCalls { calls, power } => {
                slot.model_disk()?.crash_in(calls);
                slot.crash_is_power_loss = power;
            }
            NodeAction::SlowDisk { latency } => slot.set_disk_fault(Some(DiskFault::Slow { latency })),
            NodeAction::FillDisk => slot.set_disk_fault(Some(DiskFault::Full)),
            NodeAction::FailDisk => slot.set_disk_fault(Some(DiskFault::Failing)),
            NodeAction::LockDisk => slot.set_disk_fault(Some(DiskFault::Locked)),
            NodeAction::HealDisk => slot.set_disk_fault(None),
            NodeAction::ReplaceDisk => {
                slot.model_disk()?.replace();
                if !slot.is_down() {
                    self.kill_node(id, false);
                }
            }
            NodeAction::SetRack { .. } if !slot.is_broker() => return Err(format!("node {id} is not a broker")),
            NodeAction::SetRack { rack } if rack == slot.rack() => {}
            NodeAction::SetRack { rack } => {
                slot.config.static_configs.remove(RACK_CONFIG);
                slot.config.static_configs.extend(rack.map(|rack| (RACK_CONFIG.to_owned(), rack)));
                if matches!(slot.lifecycle, Lifecycle::Up { .. }) {
                    slot.is_restarting = true;
                    self.stop_node(id);
                }
            }
            NodeAction::DriftClock { speed } => {
                slot.clock.set_speed(self.now, speed);
                self.drive_node(id, Input::Wake);
            }
        }
        Ok(())
    }
}
