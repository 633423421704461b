//! A second cluster: another [`World`] inside the first one, on the same clock (docs/decisions/0005).
//!
//! Each step of the pair is the earliest step of one world, or the arrival of a packet on the [link](super::link).

use std::collections::VecDeque;

use shore_app::ActorEvent;
use shore_base::{Instant, NodeId, Random, Uuid, WallTime};
use shore_broker::{NodeAddress, NodeConfig};
use shore_engine::action::ActionError;
use shore_engine::layout::{Layout, base_config, on_localhost};

use super::World;
use super::link::{ClusterLink, LinkState};
use crate::{Disk, DiskModel, Event, EventKind, WorldOutput};

/// One of the two clusters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub enum Side {
    /// The one with which the world has begun.
    #[default]
    First,
    Second,
}

/// How a host that allows a second cluster wants it.
#[derive(Clone, Copy)]
pub struct SecondClusterOptions {
    /// The capacity of each disk, in bytes.
    pub disk_capacity: Option<u64>,
    /// Gets the new world before its nodes boot, for example to start a ledger.
    pub prepare: fn(&mut World),
}

#[derive(Clone)]
pub(crate) struct SecondCluster {
    pub world: World,
    /// In the order of [`Side`].
    pub names: [String; 2],
    pub link: ClusterLink,
    /// The events that the last call of [`World::events`] has taken from this cluster.
    events: Vec<Event>,
    /// The outputs that the host must see.
    outputs: VecDeque<WorldOutput>,
}

/// The action ids of the second world begin here, so that a host can tell the results of both apart.
const FIRST_ACTION_ID: u64 = 1 << 32;
const CACHE_BYTES: u64 = 8 << 20;

impl Side {
    pub const BOTH: [Self; 2] = [Self::First, Self::Second];

    pub fn other(self) -> Self {
        Self::BOTH[1 - self as usize]
    }
}

impl World {
    /// Allows the action `add-cluster`. The host must drive the world with its own methods, not with the engine's.
    pub fn allow_second_cluster(&mut self, options: SecondClusterOptions) {
        self.second_options = Some(options);
    }

    /// The world of the second cluster. It knows nothing about the first one.
    pub fn second(&self) -> Option<&Self> {
        self.second.as_ref().map(|second| &second.world)
    }

    /// The world of a cluster. Without a second cluster, both sides are this one.
    pub fn side(&self, side: Side) -> &Self {
        self.second().filter(|_| side == Side::Second).unwrap_or(self)
    }

    /// Each cluster with its world.
    pub fn sides(&self) -> impl Iterator<Item = (Side, &Self)> {
        [(Side::First, self)].into_iter().chain(self.second().map(|second| (Side::Second, second)))
    }

    /// Calls the world of one cluster, and sends the packets that result.
    pub fn with_side<T>(&mut self, side: Side, call: impl FnOnce(&mut Self) -> T) -> T {
        let result = match &mut self.second {
            Some(second) if side == Side::Second => call(&mut second.world),
            _ => call(self),
        };
        self.send_packets();
        result
    }

    /// `None` without a second cluster.
    pub fn cluster_name(&self, side: Side) -> Option<&str> {
        Some(&self.second.as_ref()?.names[side as usize])
    }

    /// `None` without a second cluster.
    pub fn cluster_link(&self) -> Option<LinkState> {
        Some(self.second.as_ref()?.link.state)
    }

    /// The cluster with this name.
    pub fn find_cluster(&self, name: &str) -> Result<Side, ActionError> {
        let second = self.second.as_ref().ok_or("there is only one cluster; add another with add-cluster")?;
        let [first_name, second_name] = &second.names;
        let found = Side::BOTH.into_iter().find(|side| second.names[*side as usize] == name);
        found.ok_or_else(|| format!("there is no cluster {name}; use {first_name} or {second_name}").into())
    }

    /// A world without nodes for a second cluster, on this world's clock, and the configs of its nodes.
    pub fn new_second_world(&self, name: &str, brokers: i32) -> (Self, Vec<NodeConfig>) {
        let seed = Random::stream(self.seed(), "second cluster").next_u64();
        let mut world = Self::new(seed);
        world.begin_at(self.now(), 0);
        world.number_actions_from(FIRST_ACTION_ID);
        world.set_wall(self.wall());
        // The id must be the same after a reload, which has another seed.
        let first_id = self.cluster_id().unwrap_or_default();
        let cluster_id = Uuid::random(&mut Random::stream(0, &first_id.to_string()));
        let base = NodeConfig { cache_bytes: CACHE_BYTES, ..base_config(cluster_id, brokers as usize, seed) };
        let address = |id| NodeAddress { host: name.to_owned(), ..on_localhost(NodeId(id)) };
        let addresses: Vec<NodeAddress> = (1..=brokers).map(address).collect();
        (world, base.cluster(&addresses, &NodeAddress::of_controllers(&Layout::new(brokers).controllers)))
    }

    /// Makes a world the second cluster. The one whose clock is behind runs alone until it has caught up.
    pub fn join(&mut self, names: [String; 2], mut world: Self) {
        self.advance(world.now());
        world.advance(self.now());
        let link = ClusterLink::default();
        self.second =
            Some(Box::new(SecondCluster { world, names, link, events: Vec::new(), outputs: VecDeque::new() }));
        self.introduce_clusters();
    }

    pub(crate) fn add_second_cluster(&mut self, names: [String; 2], brokers: i32) -> Result<(), ActionError> {
        let SecondClusterOptions { disk_capacity, prepare } = self.second_options.ok_or(crate::action::ONLY_ON_PAGE)?;
        let (mut world, nodes) = self.new_second_world(&names[1], brokers);
        prepare(&mut world);
        for node in nodes {
            world.boot(node, Disk::Model(DiskModel { capacity: disk_capacity, ..DiskModel::default() }));
        }
        self.join(names, world);
        Ok(())
    }

    fn introduce_clusters(&mut self) {
        if let Some(second) = &mut self.second {
            let [first_name, second_name] = &second.names;
            self.engine.introduce(&second.world, [first_name, second_name], false);
            second.world.introduce(&self.engine, [second_name, first_name], true);
        }
    }

    /// Moves the new packets of both worlds to the link.
    pub(crate) fn send_packets(&mut self) {
        let Some(second) = &mut self.second else { return };
        let now = self.engine.now();
        second.link.send(now, Side::First, self.engine.take_packets());
        second.link.send(now, Side::Second, second.world.take_packets());
        // The disks are modelled, and the host has no clients there.
        while let Some(output) = second.world.poll() {
            second.outputs.extend(matches!(output, WorldOutput::BootFailed { .. }).then_some(output));
        }
    }

    pub(super) fn poll_second(&mut self) -> Option<WorldOutput> {
        self.second.as_mut()?.outputs.pop_front()
    }

    /// The events of the second cluster that the last call of [`Self::events`] has taken.
    pub fn second_events(&self) -> &[Event] {
        self.second.as_ref().map_or(&[], |second| &second.events)
    }
}

/// These replace the methods of the engine, and cover both clusters.
impl World {
    /// [`shore_engine::Engine::advance`]
    pub fn advance(&mut self, to: Instant) {
        if self.second.is_none() {
            return self.engine.advance(to);
        }
        let limit = |world: &Self| if world.is_paused() { world.now() } else { to };
        while self.next_due().is_some_and(|(due, _)| due <= limit(self)) {
            self.step();
        }
        self.wait(limit(self));
    }

    /// [`shore_engine::Engine::step`]
    pub fn step(&mut self) -> Option<Instant> {
        if self.second.is_none() {
            return self.engine.step();
        }
        let (due, _) = self.next_due()?;
        self.wait(due);
        let second = self.second.as_mut()?;
        match second.link.take_arrival(due) {
            Some((Side::First, packet)) => self.engine.receive_packet(packet),
            Some((Side::Second, packet)) => second.world.receive_packet(packet),
            None if self.engine.next_due().is_some_and(|(at, _)| at == due) => drop(self.engine.step()),
            None => drop(second.world.step()),
        }
        self.send_packets();
        Some(self.now())
    }

    /// [`shore_engine::Engine::next_due`]
    pub fn next_due(&self) -> Option<(Instant, &'static str)> {
        let Some(second) = &self.second else { return self.engine.next_due() };
        let arrival = second.link.next_arrival().map(|(at, _)| (at, "a packet from the other cluster arrives"));
        [arrival, self.engine.next_due(), second.world.next_due()].into_iter().flatten().min_by_key(|(at, _)| *at)
    }

    /// [`shore_engine::Engine::steps`]
    pub fn steps(&self) -> u64 {
        self.engine.steps() + self.second().map_or(0, Self::steps)
    }

    /// [`shore_engine::Engine::wait`]
    pub fn wait(&mut self, until: Instant) {
        self.engine.wait(until);
        if let Some(second) = &mut self.second {
            second.world.wait(until);
        }
    }

    /// The events of the first cluster, and the results of actions in the second. [`Self::second_events`] has the rest.
    pub fn events(&mut self) -> Vec<Event> {
        let mut events = self.engine.events();
        if let Some(second) = &mut self.second {
            second.events = second.world.events();
            let is_result = |it: &&Event| matches!(it.kind, EventKind::Actor { event: ActorEvent::Done { .. }, .. });
            events.extend(second.events.iter().filter(is_result).cloned());
        }
        events
    }

    /// [`shore_engine::Engine::set_wall`]
    pub fn set_wall(&mut self, reading: WallTime) {
        self.engine.set_wall(reading);
        if let Some(second) = &mut self.second {
            second.world.set_wall(reading);
        }
        self.send_packets();
    }

    /// Adds a node to the first cluster, and starts it.
    pub fn boot(&mut self, config: NodeConfig, disk: Disk) {
        self.engine.boot(config, disk);
        self.introduce_clusters();
    }

    /// [`shore_engine::Engine::file_bytes`]
    pub fn file_bytes(&self) -> u64 {
        self.engine.file_bytes() + self.second().map_or(0, Self::file_bytes)
    }
}
