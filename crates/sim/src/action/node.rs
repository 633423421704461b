//! Actions on a node and its disk.

use core::time::Duration;
use shore_base::NodeId;
use shore_broker::Input;

use super::Speed;
use super::verbs::actions;
use crate::disk::DiskFault;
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
        /// Clears the disk fault.
        "heal-disk" => HealDisk,
        /// Gives the node an empty disk. A node that runs is killed first.
        "replace-disk" => ReplaceDisk,
        /// Lets the node's clock run faster or slower than the others. It drives the node's timeouts and timestamps.
        "drift-clock" => DriftClock { speed: Speed },
    }
}

impl World {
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
            NodeAction::DriftClock { speed } => {
                slot.clock.set_speed(self.now, speed);
                self.drive_node(id, Input::Wake);
            }
        }
        Ok(())
    }
}
