//! The state of the nodes as plain data. [`shore_broker::Node::view`] shows the inside of a node.

use shore_base::{Duration, NodeId};
use shore_broker::Role as NodeRole;

use crate::disk::DiskFault;
use crate::node::{Lifecycle, NodeSlot};
use crate::world::Engine;
use crate::zones::Zone;

/// A node as seen from outside. It may be down.
#[derive(Clone, Debug)]
pub struct NodeSnapshot {
    pub id: NodeId,
    pub is_broker: bool,
    pub is_controller: bool,
    pub state: NodeState,
    pub zone: Option<Zone>,
    /// The `HOST:PORT` that a broker tells clients.
    pub advertised_address: String,
    pub disk_fault: Option<DiskFault>,
    /// How long a small write to the disk takes. `None` if writes fail.
    pub write_latency: Option<Duration>,
    /// The nodes that this node cannot send messages to.
    pub cut_off: Vec<NodeId>,
    /// The shortest latency of its links to other nodes.
    pub latency: Duration,
}

/// The phase of a node's process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeState {
    /// The node has stopped, was killed, or failed to boot.
    Down,
    /// The node runs, but is not ready yet.
    Starting,
    /// The node has finished its start.
    Ready,
    /// A clean shutdown is in progress.
    Stopping,
}

impl Engine {
    pub fn node_snapshots(&self) -> Vec<NodeSnapshot> {
        self.nodes.iter().map(|(&id, slot)| self.node_snapshot(id, slot)).collect()
    }

    fn node_snapshot(&self, id: NodeId, slot: &NodeSlot) -> NodeSnapshot {
        let others = self.nodes.keys().copied().filter(|other| *other != id);
        let link = |other| self.links.between_nodes(id, other);
        NodeSnapshot {
            id,
            is_broker: slot.is_broker(),
            is_controller: slot.config.has_role(NodeRole::Controller),
            state: match slot.lifecycle {
                Lifecycle::Down => NodeState::Down,
                Lifecycle::Up { ready: false, .. } => NodeState::Starting,
                Lifecycle::Up { ready: true, .. } => NodeState::Ready,
                Lifecycle::Stopping { .. } => NodeState::Stopping,
            },
            zone: self.zone_of_node(id).cloned(),
            advertised_address: slot.advertised_address(),
            disk_fault: slot.disk_fault(),
            write_latency: slot.write_latency(),
            cut_off: others.clone().filter(|&other| link(other).cut).collect(),
            latency: others.map(|other| link(other).latency).min().unwrap_or_default(),
        }
    }
}
