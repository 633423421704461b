//! The state of a world as plain data, for the page and tests.

use shore_base::{Instant, WallTime};
use shore_engine::action::Speed;
use shore_engine::{ActorId, Zone};

use crate::{ClientSpec, World};

pub use shore_app::{ActorState, BufferSnapshot, PartitionSnapshot, TransactionsSnapshot};
pub use shore_engine::{NodeSnapshot, NodeState, ZoneSnapshot};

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

/// An actor in a [`Snapshot`].
#[derive(Clone, Debug)]
pub struct ActorSnapshot {
    pub id: ActorId,
    pub name: String,
    /// The client's current settings. `None` for the admin client and for the clients of programs and tools.
    pub spec: Option<ClientSpec>,
    /// The settings with which the client restarts when it has stopped.
    pub next_spec: Option<ClientSpec>,
    pub state: ActorState,
    pub zone: Option<Zone>,
}

impl World {
    /// Copies the current state. The snapshot has neither topics nor logs; the views of the nodes have these.
    pub fn snapshot(&self) -> Snapshot {
        Snapshot {
            now: self.now(),
            wall: self.wall(),
            is_paused: self.is_paused(),
            speed: self.allows_speed_changes().then(|| self.speed()),
            nodes: self.node_snapshots(),
            actors: self.actor_snapshots().collect(),
        }
    }

    /// The actors of [`Self::snapshot`].
    pub fn actor_snapshots(&self) -> impl Iterator<Item = ActorSnapshot> {
        self.actors().map(|(id, actor)| ActorSnapshot {
            id,
            name: actor.name.clone(),
            spec: ClientSpec::of_actor(actor),
            next_spec: ClientSpec::of_successor(actor),
            state: actor.state(),
            zone: self.zone_of_actor(id).cloned(),
        })
    }
}
