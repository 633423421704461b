//! A world, and its built-in applications.

mod catalogue;
mod control;
mod link;
mod second_cluster;
#[cfg(test)]
mod tests;

use std::ops::{Deref, DerefMut};

use shore_app::Host;
use shore_engine::action::Ticket;
use shore_engine::{ActorId, Engine};
use shore_registry::Registry;
use shore_tools::rest::RestProxy;
use shore_tools::shell::Shell;

pub(crate) use self::catalogue::Applications;
pub use self::link::LinkState;
use self::second_cluster::SecondCluster;
pub use self::second_cluster::{SecondClusterOptions, Side};

// The ids of the built-in applications are part of the trace, and decide the order of simultaneous wake-ups.
pub(crate) const REGISTRY: ActorId = ActorId(u32::MAX - 2);
pub(crate) const REST_PROXY: ActorId = ActorId(u32::MAX - 1);
pub(crate) const SHELL: ActorId = ActorId(u32::MAX);

/// The host name that leads to the oldest worker of Kafka Connect.
pub const CONNECT_SERVICE: &str = "kafka-connect";

/// The name of the client that sends admin requests. It is created on first use.
pub(crate) const ADMIN: &str = "admin";
/// The name of the producer that sends the records of actions. It is created on first use.
pub(crate) const CONSOLE: &str = "console";

/// An [`Engine`] that knows all applications and actions. It has all methods of the engine.
///
/// A host calls `advance`, `receive`, `store_reply` and `act`, then [`World::poll`] until it returns `None`, and then
/// waits until [`Engine::next_due`]. Cloning a world is cheap; both continue independently.
#[derive(Clone)]
pub struct World {
    engine: Engine,
    /// The requests to `/actions` that have no response yet, by the host's numbers.
    control_requests: Vec<(u32, Ticket)>,
    /// `None` if the host allows no second cluster.
    pub(crate) second_options: Option<SecondClusterOptions>,
    pub(crate) second: Option<Box<SecondCluster>>,
}

impl World {
    /// Creates a world without nodes. The same seed and the same inputs give the same events.
    pub fn new(seed: u64) -> Self {
        let mut engine = Engine::new(seed, Applications::default());
        let rest_proxy = RestProxy::new(engine.host().environment("tools"));
        engine.add_built_in(REGISTRY, shore_registry::NAME, Registry::default());
        engine.add_built_in(REST_PROXY, "rest", rest_proxy);
        engine.add_built_in(SHELL, "terminal", Shell::default());
        Self { engine, control_requests: Vec::new(), second_options: None, second: None }
    }

    /// Creates a world for the clients of a program whose cluster runs in another world. Only [`Engine::follow`]
    /// advances its clock.
    pub fn without_nodes(seed: u64) -> Self {
        let mut world = Self::new(seed);
        world.open_uplink();
        world
    }
}

impl Deref for World {
    type Target = Engine;

    fn deref(&self) -> &Engine {
        &self.engine
    }
}

impl DerefMut for World {
    fn deref_mut(&mut self) -> &mut Engine {
        &mut self.engine
    }
}
