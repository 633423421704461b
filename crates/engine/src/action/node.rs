//! Actions on a node and its disk.

use core::time::Duration;
use shore_base::NodeId;
use shore_broker::Input;

use super::{ActionError, Speed};
use crate::actions;
use crate::disk::DiskFault;
use crate::node::{Lifecycle, RACK_CONFIG};
use crate::world::Engine;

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
        /// Sets the `HOST:PORT` that a broker tells clients, or else restores the address at which it listens. Other
        /// nodes reach the broker at both, and clients only where it listens. A running broker restarts cleanly.
        "advertise" => Advertise { address: Option<String> = None },
    }
}

impl Engine {
    /// The actions that give the brokers of another cluster the same racks and advertised addresses.
    pub fn broker_configs(&self) -> Vec<(NodeId, NodeAction)> {
        let mut actions = Vec::new();
        for (&id, slot) in &self.nodes {
            if let rack @ Some(_) = self.planned_rack(id).or_else(|| slot.rack()) {
                actions.push((id, NodeAction::SetRack { rack }));
            }
            if slot.advertised.is_some() {
                actions.push((id, NodeAction::Advertise { address: Some(slot.advertised_address()) }));
            }
        }
        actions
    }

    pub fn act_on_node(&mut self, id: NodeId, action: NodeAction) -> Result<(), ActionError> {
        let down_zone = self.zone_of_node(id).filter(|zone| self.is_zone_down(zone));
        if let Some(zone) = down_zone.filter(|_| action == NodeAction::Start) {
            return Err(format!("node {id} is in zone {zone}, which is down; start the zone").into());
        }
        let slot = self.nodes.get_mut(&id).ok_or_else(|| format!("there is no node {id}"))?;
        match action {
            NodeAction::Start if slot.is_down() => self.start_node(id),
            NodeAction::Start => return Err(format!("node {id} is running already").into()),
            NodeAction::Kill | NodeAction::LosePower | NodeAction::Stop if slot.is_down() => {
                return Err(format!("node {id} is down").into());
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
            NodeAction::SetRack { .. } | NodeAction::Advertise { .. } if !slot.is_broker() => {
                return Err(format!("node {id} is not a broker").into());
            }
            NodeAction::SetRack { rack } if rack == slot.rack() => {}
            NodeAction::SetRack { rack } => self.set_rack(id, rack)?,
            NodeAction::Advertise { address } => {
                let old = slot.advertised_address();
                slot.advertised = address.as_deref().map(parse_address).transpose()?;
                if slot.advertised_address() != old {
                    self.restart_if_up(id);
                }
            }
            NodeAction::DriftClock { speed } => {
                slot.clock.set_speed(self.now, speed);
                self.drive_node(id, Input::Wake);
            }
        }
        Ok(())
    }

    fn set_rack(&mut self, id: NodeId, rack: Option<String>) -> Result<(), ActionError> {
        self.check_zones_are_healthy()?;
        let configs = &mut self.nodes.get_mut(&id).expect("the caller has found the node").config.static_configs;
        configs.remove(RACK_CONFIG);
        configs.extend(rack.map(|rack| (RACK_CONFIG.to_owned(), rack)));
        self.update_zones();
        self.restart_if_up(id);
        Ok(())
    }

    fn restart_if_up(&mut self, id: NodeId) {
        if let Some(slot) = self.nodes.get_mut(&id).filter(|slot| matches!(slot.lifecycle, Lifecycle::Up { .. })) {
            slot.restarts_after = Some(Duration::ZERO);
            self.stop_node(id);
        }
    }
}

fn parse_address(address: &str) -> Result<(String, u16), String> {
    let (host, port) = address.trim_start_matches("PLAINTEXT://").split_once(':').unwrap_or_default();
    let is_name_byte = |byte: u8| byte.is_ascii_alphanumeric() || b".-_".contains(&byte);
    let is_host = (1..=253).contains(&host.len()) && host.bytes().all(is_name_byte);
    match port.parse() {
        _ if host == "0.0.0.0" => Err("a broker can listen at 0.0.0.0, but clients cannot connect to it".to_owned()),
        Ok(port @ 1..) if is_host => Ok((host.to_owned(), port)),
        _ => Err(format!("\"{address}\" is not an address; write a host and a port, as in HOST:9092")),
    }
}
