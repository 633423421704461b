//! The state of a world as plain data, for the page and tests. [`shore_broker::Node::view`] shows the inside of a node.

use shore_base::{Duration, Instant, NodeId, WallTime};
use shore_broker::Role as NodeRole;

use crate::action::Speed;
use crate::actor::ActorId;
use crate::apps::ClientSpec;
use crate::disk::DiskFault;
use crate::node::{Lifecycle, NodeSlot};
use crate::world::World;

pub use shore_app::{ActorState, PartitionSnapshot, TransactionsSnapshot};

/// The clock, the nodes and the actors of a world, as plain data.
#[derive(Clone, Debug)]
pub struct Snapshot {
    pub now: Instant,
    pub wall: WallTime,
    pub is_paused: bool,
    /// `None` if actions cannot change the speed.
    pub speed: Option<Speed>,
    pub nodes: Vec<NodeSnapshot>,
    pub actors: Vec<ActorSnapshot>,
}

/// A node as seen from outside. It may be down.
#[derive(Clone, Debug)]
pub struct NodeSnapshot {
    pub id: NodeId,
    pub is_broker: bool,
    pub is_controller: bool,
    pub state: NodeState,
    pub rack: Option<String>,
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

/// An actor in a [`Snapshot`].
#[derive(Clone, Debug)]
pub struct ActorSnapshot {
    pub id: ActorId,
    pub name: String,
    /// The client's current settings. `None` for the admin client and for the clients of programs and tools.
    pub spec: Option<ClientSpec>,
    pub state: ActorState,
}

impl World {
    /// Copies the current state. The snapshot has neither topics nor logs; the views of the nodes have these.
    pub fn snapshot(&self) -> Snapshot {
        Snapshot {
            now: self.now,
            wall: self.wall(),
            is_paused: self.is_paused,
            speed: self.speed,
            nodes: self.nodes.iter().map(|(&id, slot)| self.node_snapshot(id, slot)).collect(),
            actors: self.actor_snapshots().collect(),
        }
    }

    /// The actors of [`Self::snapshot`].
    pub fn actor_snapshots(&self) -> impl Iterator<Item = ActorSnapshot> {
        self.actors.iter().filter_map(|(id, _)| self.actor_snapshot(id))
    }

    /// The current settings of an actor that an action has added.
    pub fn actor_spec(&self, id: ActorId) -> Option<ClientSpec> {
        self.actors.get(id)?.spec()
    }

    /// `None` if the actor is gone.
    pub fn actor_snapshot(&self, id: ActorId) -> Option<ActorSnapshot> {
        let actor = self.actors.get(id)?;
        Some(ActorSnapshot { id, name: actor.name.clone(), spec: actor.spec(), state: actor.state() })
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
            rack: slot.rack(),
            advertised_address: slot.advertised_address(),
            disk_fault: slot.disk_fault(),
            write_latency: slot.write_latency(),
            cut_off: others.clone().filter(|&other| link(other).cut).collect(),
            latency: others.map(|other| link(other).latency).min().unwrap_or_default(),
        }
    }
}
