//! A node in the world: its state machine while it runs, and its disk, which survives restarts.

use std::collections::BTreeMap;

use shore_base::{ConnId, Duration, Instant, Random, WallTime};
use shore_broker::{ConfigError, Durability, ListenerId, Node, NodeConfig, Role};
use shore_log::memory::MemoryStore;
use shore_log::storage::StoreCall;
use shore_wire::security::SecurityProtocol;

use crate::action::ActionError;
use crate::disk::{Completion, Disk, DiskFault, ExternalDisk, ModelDisk, Submission};
use crate::drift::NodeClock;
use crate::links::LocalId;

#[derive(Clone)]
pub(crate) struct NodeSlot {
    pub config: NodeConfig,
    is_broker: bool,
    pub lifecycle: Lifecycle,
    /// The number of starts. Store calls of an earlier incarnation are ignored.
    pub incarnation: u32,
    pub disk: NodeDisk,
    pub clock: NodeClock,
    /// The connections to other nodes: a map from the node's local ids to the world's ids.
    pub conns: BTreeMap<LocalId, ConnId>,
    /// Whether the crash planned by `crash-in-calls` is a power loss.
    pub crash_is_power_loss: bool,
    /// The node starts again this long after it has stopped: in a rolling restart, or to read a new static config.
    pub restarts_after: Option<Duration>,
    /// Overrides the advertised host and port, but not those at which the broker listens.
    pub advertised: Option<(String, u16)>,
}

/// The broker config with the name of a node's rack.
pub const RACK_CONFIG: &str = "broker.rack";

/// Down -> Up -> Stopping -> Down; a kill goes from any of them to Down.
#[derive(Clone)]
pub(crate) enum Lifecycle {
    Down,
    Up { node: Box<Node>, ready: bool },
    Stopping { node: Box<Node> },
}

#[derive(Clone)]
pub(crate) enum NodeDisk {
    Model(Box<ModelDisk>),
    External(ExternalDisk),
}

impl NodeSlot {
    pub fn new(config: NodeConfig, disk: Disk) -> Self {
        let disk = match disk {
            Disk::Model(model) => NodeDisk::Model(Box::new(ModelDisk::new(model, MemoryStore::new()))),
            Disk::Files(model, files) => NodeDisk::Model(Box::new(ModelDisk::new(model, files))),
            Disk::External => NodeDisk::External(ExternalDisk::default()),
        };
        Self {
            is_broker: config.has_role(Role::Broker),
            config,
            lifecycle: Lifecycle::Down,
            incarnation: 0,
            disk,
            clock: NodeClock::EXACT,
            conns: BTreeMap::new(),
            crash_is_power_loss: false,
            restarts_after: None,
            advertised: None,
        }
    }

    /// The files of the node, if its disk is modelled.
    pub fn files(&self) -> Option<&MemoryStore> {
        match &self.disk {
            NodeDisk::Model(disk) => Some(disk.files()),
            NodeDisk::External(_) => None,
        }
    }

    pub fn is_broker(&self) -> bool {
        self.is_broker
    }

    pub fn rack(&self) -> Option<String> {
        self.config.static_configs.get(RACK_CONFIG).cloned()
    }

    pub fn advertised_address(&self) -> String {
        match &self.advertised {
            Some((host, port)) => format!("{host}:{port}"),
            None => format!("{}:{}", self.config.advertised_host, self.config.advertised_port),
        }
    }

    /// How long a small write takes. `None` if writes fail.
    pub fn write_latency(&self) -> Option<Duration> {
        match (self.disk_fault(), &self.disk) {
            (Some(DiskFault::Slow { latency }), _) => Some(latency),
            (Some(_), _) => None,
            (None, NodeDisk::Model(disk)) => Some(disk.model.latency),
            (None, NodeDisk::External(_)) => Some(Duration::ZERO),
        }
    }

    /// The listener at an address, if it is one of this node's.
    pub fn listener(&self, host: &str, port: u16) -> Option<ListenerId> {
        let config = &self.config;
        let is_at_address = |listener: &shore_broker::Listener| {
            let own_host = &*listener.advertised_host;
            port == listener.advertised_port && (host == own_host || (host, own_host) == ("127.0.0.1", "localhost"))
        };
        if let Some(index) = config.listeners().iter().position(is_at_address).filter(|_| self.is_broker()) {
            return Some(ListenerId::Broker(index as u8));
        }
        let voter = config.voters().into_iter().find(|voter| voter.id == config.node_id)?;
        ((&*voter.host, voter.port) == (host, port)).then_some(ListenerId::Controller)
    }

    pub fn protocol(&self, listener: ListenerId) -> SecurityProtocol {
        match listener {
            ListenerId::Broker(index) => self.config.listeners()[usize::from(index)].protocol,
            ListenerId::Controller => self.config.controller_listener().protocol,
        }
    }

    /// Starts the node. Each start has a seed of its own, so it generates new ids. Fails if the config
    /// is invalid.
    pub fn start(&mut self, now: Instant, wall: WallTime, is_observed: bool) -> Result<(), ConfigError> {
        self.incarnation += 1;
        let mut config = self.config.clone();
        if let Some(address) = self.advertised.clone() {
            let mut listeners = config.listeners();
            (listeners[0].advertised_host, listeners[0].advertised_port) = address;
            config.set_listeners(&listeners);
        }
        if self.incarnation > 1 {
            config.seed = Random::stream(config.seed ^ u64::from(self.incarnation), "life").next_u64();
        }
        let mut node = Box::new(Node::new(config, self.clock.read(now), wall)?);
        node.observe(is_observed);
        self.lifecycle = Lifecycle::Up { node, ready: false };
        self.update_durability();
        Ok(())
    }

    pub fn node(&self) -> Option<&Node> {
        match &self.lifecycle {
            Lifecycle::Down => None,
            Lifecycle::Up { node, .. } | Lifecycle::Stopping { node } => Some(node),
        }
    }

    pub fn node_mut(&mut self) -> Option<&mut Node> {
        match &mut self.lifecycle {
            Lifecycle::Down => None,
            Lifecycle::Up { node, .. } | Lifecycle::Stopping { node } => Some(node),
        }
    }

    /// The node's next wake-up, in world time.
    pub fn next_wake(&self) -> Option<(Instant, &'static str)> {
        self.node()?.next_wake().map(|(at, reason)| (self.clock.to_world_time(at), reason))
    }

    pub fn model_disk(&mut self) -> Result<&mut ModelDisk, ActionError> {
        match &mut self.disk {
            NodeDisk::Model(disk) => Ok(disk),
            NodeDisk::External(_) => Err(format!(
                "this action needs a simulated disk, as on the page, and node {} has none",
                self.config.node_id
            )
            .into()),
        }
    }

    pub fn disk_fault(&self) -> Option<DiskFault> {
        match &self.disk {
            NodeDisk::Model(disk) => disk.model.fault,
            NodeDisk::External(disk) => disk.fault,
        }
    }

    /// Sets the disk fault, or clears it with `None`.
    pub fn set_disk_fault(&mut self, fault: Option<DiskFault>) {
        match &mut self.disk {
            NodeDisk::Model(disk) => disk.model.fault = fault,
            NodeDisk::External(disk) => disk.fault = fault,
        }
        self.update_durability();
    }

    /// Makes responses wait for the host's store while it has a fault. With [`Durability::Memory`] they would not wait,
    /// and the fault would go unnoticed.
    fn update_durability(&mut self) {
        let has_fault = matches!(&self.disk, NodeDisk::External(disk) if disk.fault.is_some());
        let durability = match self.config.durability {
            Durability::Memory if has_fault => Durability::Written,
            configured => configured,
        };
        if let Some(node) = self.node_mut() {
            node.set_durability(durability);
        }
    }

    pub fn is_ready(&self) -> bool {
        matches!(self.lifecycle, Lifecycle::Up { ready: true, .. })
    }

    pub fn is_down(&self) -> bool {
        matches!(self.lifecycle, Lifecycle::Down)
    }

    /// Whether the host has not replied to some store calls yet.
    pub fn has_calls_at_host(&self) -> bool {
        matches!(&self.disk, NodeDisk::External(disk) if disk.has_pending_replies())
    }

    /// Kills the node. The disk may lose some recent writes.
    pub fn kill(&mut self, random: &mut Random, is_power_loss: bool) {
        self.lifecycle = Lifecycle::Down;
        match &mut self.disk {
            NodeDisk::Model(disk) if is_power_loss => disk.lose_power(random),
            NodeDisk::Model(disk) => disk.kill(random),
            NodeDisk::External(disk) => disk.kill(),
        }
    }

    pub fn submit(&mut self, now: Instant, call: StoreCall) -> Submission {
        match &mut self.disk {
            NodeDisk::Model(disk) => disk.submit(now, call),
            NodeDisk::External(disk) => disk.submit(now, call),
        }
    }

    /// Counts a reply of the host. Returns false if the reply belongs to an earlier incarnation.
    pub fn accept_reply(&mut self) -> bool {
        match &mut self.disk {
            NodeDisk::Model(_) => false,
            NodeDisk::External(disk) => disk.accept_reply(),
        }
    }

    pub fn complete(&mut self, random: &mut Random) -> Option<Completion> {
        match &mut self.disk {
            NodeDisk::Model(disk) => disk.complete(random).map(Completion::Reply),
            NodeDisk::External(disk) => disk.complete(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use shore_app::{ApplicationSpec, HttpRequest, HttpResponse};
    use shore_base::{NodeId, Uuid};

    use super::*;
    use crate::action::NodeAction;
    use crate::disk::DiskModel;
    use crate::world::{Engine, WorldOutput};
    use crate::{ActorId, AnyAction, Catalogue, Process};

    #[derive(Clone)]
    struct NoApplications;

    impl Catalogue for NoApplications {
        fn time_per_record(&self, _: &crate::Actor) -> Option<Duration> {
            None
        }

        fn node_action(&self, _: NodeId, _: NodeAction) -> Arc<dyn AnyAction> {
            unreachable!("no node restarts by itself")
        }

        fn launch_action(&self, _: ApplicationSpec, _: Process) -> Arc<dyn AnyAction> {
            unreachable!("there is no application")
        }

        fn find_service(&self, _: &Engine, _: &HttpRequest) -> Result<ActorId, HttpResponse> {
            Err(HttpResponse::error(404, "There is no service."))
        }

        fn is_reserved_name(&self, _: &str) -> bool {
            false
        }

        fn is_exempt_from_general_rules(&self, _: ActorId) -> bool {
            false
        }
    }

    fn config(cluster: u8, configs: &[(&str, &str)]) -> NodeConfig {
        NodeConfig {
            node_id: NodeId(1),
            cluster_id: Uuid([cluster; 16]),
            directory: "n1/d0".into(),
            advertised_host: "localhost".to_owned(),
            advertised_port: 9092,
            static_configs: configs.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect(),
            durability: Durability::Written,
            cache_bytes: 1 << 20,
            memory_ceiling_bytes: None,
            seed: 1,
            secret: Default::default(),
        }
    }

    /// Advances by ten seconds, and returns the reasons of all boot failures.
    fn boot_failures(world: &mut Engine) -> Vec<String> {
        world.advance(world.now() + shore_base::Duration::from_secs(10));
        let outputs = std::iter::from_fn(|| world.poll());
        outputs
            .filter_map(|output| if let WorldOutput::BootFailed { reason, .. } = output { Some(reason) } else { None })
            .collect()
    }

    #[test]
    fn an_invalid_config_is_reported_once_and_the_node_is_down() {
        let mut world = Engine::new(1, NoApplications);
        world.boot(config(1, &[("num.partitions", "many")]), Disk::Model(DiskModel::default()));
        let reason = "Invalid value many for configuration num.partitions: Not a number of type INT";
        assert_eq!(boot_failures(&mut world), [reason]);
        assert!(world.nodes[&NodeId(1)].is_down());
    }

    #[test]
    fn files_of_another_cluster_are_reported_once_and_the_node_is_down() {
        let mut world = Engine::new(1, NoApplications);
        world.boot(config(1, &[]), Disk::Model(DiskModel::default()));
        assert_eq!(boot_failures(&mut world), [""; 0]);
        world.kill_node(NodeId(1), false);
        world.nodes.get_mut(&NodeId(1)).unwrap().config = config(2, &[]);
        world.start_node(NodeId(1));
        let failures = boot_failures(&mut world);
        assert!(failures.len() == 1 && failures[0].contains("cluster.id"), "{failures:?}");
        assert!(world.nodes[&NodeId(1)].is_down());
    }
}
