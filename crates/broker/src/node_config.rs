//! The config of a node.

use std::collections::BTreeMap;
use std::str::FromStr;

use shore_base::{Collect, NodeId, Random, Uuid};
use shore_log::storage::FileName;
use shore_wire::security::Secret;

use crate::config::Settings;
use crate::security::listeners::{configured_listeners, listener_configs};

/// The config of a node.
#[derive(Clone, Debug)]
pub struct NodeConfig {
    /// `node.id`, which is unique in the cluster.
    pub node_id: NodeId,
    /// The same for all nodes of a cluster.
    pub cluster_id: Uuid,
    /// The directory of the node's files, such as `n1/d0`.
    pub directory: FileName,
    /// The host name at which clients reach the first listener of this broker.
    pub advertised_host: String,
    /// The port that belongs to `advertised_host`.
    pub advertised_port: u16,
    /// Static broker configs, as in `server.properties`. In a cluster of several nodes, `process.roles` and
    /// `controller.quorum.voters` say what each of them does.
    pub static_configs: BTreeMap<String, String>,
    /// When a write counts as durable.
    pub durability: Durability,
    /// How many bytes of the logs stay in memory. Older records are loaded from the store when a request reads them.
    pub cache_bytes: u64,
    /// For a store in memory: the largest size of all logs together. Above it, the node deletes the oldest segments,
    /// whatever the retention configs are. It keeps those of internal and compacted topics, and refuses Produce
    /// requests if they leave no room.
    pub memory_ceiling_bytes: Option<u64>,
    /// The seed of all random values, such as ids. Each node of a cluster needs a seed of its own.
    pub seed: u64,
    /// The source of salts, nonces and the passwords that the host gives to its nodes and applications. It is the same
    /// for all nodes of a world.
    pub secret: Secret,
}

/// The two roles that a node can have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Role {
    /// Stores partitions and serves clients.
    Broker,
    /// Is a member of the quorum that keeps the cluster's metadata.
    Controller,
}

/// The listener address of a broker or a controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeAddress {
    pub id: NodeId,
    pub host: String,
    pub port: u16,
}

impl NodeAddress {
    /// Returns internal addresses for controllers. Only nodes of the same world can reach them.
    pub fn of_controllers(ids: &[NodeId]) -> Vec<Self> {
        ids.iter().map(|&id| Self { id, host: format!("controller-{id}"), port: 9093 }).collect()
    }
}

/// The node ids of dedicated controllers. The cluster survives the loss of any one of them.
pub const CONTROLLERS: [NodeId; 3] = [NodeId(101), NodeId(102), NodeId(103)];

/// The directory of a node's files.
pub fn node_directory(node: NodeId) -> FileName {
    FileName::new(format!("n{node}/d0"))
}

impl NodeConfig {
    /// Whether the node has a role. By default, it has both.
    pub fn has_role(&self, role: Role) -> bool {
        let name = match role {
            Role::Broker => "broker",
            Role::Controller => "controller",
        };
        let roles = self.static_configs.get("process.roles");
        roles.is_none_or(|roles| roles.split(',').any(|role_name| role_name.trim() == name))
    }

    /// The voters of `controller.quorum.voters`. Empty for a single-node cluster.
    pub fn voters(&self) -> Vec<NodeAddress> {
        let voter = |text: &str| {
            let (id, address) = text.trim().split_once('@')?;
            let (host, port) = address.rsplit_once(':')?;
            Some(NodeAddress { id: NodeId(id.parse().ok()?), host: host.to_owned(), port: port.parse().ok()? })
        };
        let voters = self.static_configs.get("controller.quorum.voters");
        voters.map(|voters| voters.split(',').filter_map(voter).collect()).unwrap_or_default()
    }

    /// Returns the configs of brokers that join an existing cluster with these controllers.
    pub fn join(&self, brokers: &[NodeAddress], controllers: &[NodeAddress]) -> Vec<Self> {
        let mut nodes = self.cluster(brokers, controllers);
        nodes.retain(|node| node.has_role(Role::Broker));
        nodes
    }

    /// Returns the configs of all nodes of a cluster, with this config as the template. Controllers that are not among
    /// the brokers become dedicated controller nodes.
    pub fn cluster(&self, brokers: &[NodeAddress], controllers: &[NodeAddress]) -> Vec<Self> {
        let quorum: Vec<String> =
            controllers.iter().map(|NodeAddress { id, host, port }| format!("{id}@{host}:{port}")).collect();
        let is_broker = |id| brokers.iter().any(|broker| broker.id == id);
        let share = brokers.len() as u64;
        let config = |node: &NodeAddress| {
            let mut config = self.clone();
            config.node_id = node.id;
            config.directory = node_directory(node.id);
            config.advertised_host = node.host.clone();
            config.advertised_port = node.port;
            config.seed = Random::stream(self.seed, &format!("node {}", node.id)).next_u64();
            config.memory_ceiling_bytes = self.memory_ceiling_bytes.map(|bytes| bytes / share);
            if self.cache_bytes != u64::MAX {
                config.cache_bytes = self.cache_bytes / share;
            }
            let roles = match (is_broker(node.id), controllers.iter().any(|voter| voter.id == node.id)) {
                (true, true) => "broker,controller",
                (true, false) => "broker",
                (false, _) => "controller",
            };
            config.static_configs.insert("process.roles".to_owned(), roles.to_owned());
            config.static_configs.insert("controller.quorum.voters".to_owned(), quorum.join(","));
            config
        };
        controllers.iter().filter(|voter| !is_broker(voter.id)).chain(brokers).map(config).collect()
    }

    /// The static configs, completed from the other fields.
    pub(crate) fn server_properties(&self) -> BTreeMap<String, String> {
        let mut properties = self.static_configs.clone();
        let [listeners, advertised_listeners] = listener_configs(&self.listeners());
        if properties.contains_key("listeners") {
            properties.extend([listeners]);
        }
        properties.extend([advertised_listeners]);
        if !properties.contains_key("broker.id") {
            properties.entry("node.id".to_owned()).or_insert_with(|| self.node_id.0.to_string());
        }
        for (name, value) in [("controller.listener.names", "CONTROLLER"), ("process.roles", "broker,controller")] {
            properties.entry(name.to_owned()).or_insert_with(|| value.to_owned());
        }
        if let Some(ceiling) = self.memory_ceiling_bytes {
            // Only whole segments can be deleted, so each must be a small part of the ceiling.
            let segment = (ceiling / 64).clamp(1 << 20, 64 << 20);
            properties.entry("log.segment.bytes".to_owned()).or_insert_with(|| segment.to_string());
        }
        properties
    }
}

/// Returns the static configs that every host sets for a cluster with this many brokers. Users can override them.
pub fn default_configs(brokers: usize) -> BTreeMap<String, String> {
    let replicas = brokers.min(3).to_string();
    let mut configs = vec![
        ("group.initial.rebalance.delay.ms", "0"),
        ("default.replication.factor", &replicas),
        // The metadata log is in memory. Kafka's defaults would let it grow to more than 100 MB on each node.
        ("metadata.log.max.record.bytes.between.snapshots", "1048576"),
        ("metadata.max.retention.bytes", "2097152"),
    ];
    if brokers < 3 {
        configs.extend([
            ("offsets.topic.replication.factor", &*replicas),
            ("share.coordinator.state.topic.min.isr", "1"),
            ("share.coordinator.state.topic.replication.factor", &replicas),
            ("transaction.state.log.min.isr", "1"),
            ("transaction.state.log.replication.factor", &replicas),
        ]);
    }
    if brokers > 1 {
        // Kafka's default of five minutes is longer than most tests and page visits.
        configs.push(("leader.imbalance.check.interval.seconds", "10"));
    }
    // With a single broker, this is Kafka's default.
    configs.retain(|config| *config != ("default.replication.factor", "1"));
    configs.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect_map()
}

shore_base::message_error! {
    /// Why a node cannot start with its static configs.
    pub struct ConfigError;
}

/// Returns an error if a host cannot start its nodes with these static configs.
pub fn check_static_configs(configs: &BTreeMap<String, String>) -> Result<(), ConfigError> {
    check_host_configs(configs)?;
    match configs.get("controller.quorum.voters").filter(|voters| voters.contains(',')) {
        Some(voters) => Err(ConfigError(format!(
            "controller.quorum.voters cannot be {voters}: the host starts the controllers and sets this config"
        ))),
        None => Settings::new(configs.clone()).map(drop).map_err(ConfigError),
    }
}

/// Checks the configs that concern the host: its directories and its listeners.
pub(crate) fn check_host_configs(configs: &BTreeMap<String, String>) -> Result<(), String> {
    if let Some(name) = HOST_CONFIGS.iter().find(|name| configs.contains_key(**name)) {
        return Err(format!("{name} cannot be set as a config: the host has an option for the directory"));
    }
    configured_listeners(configs)?;
    Ok(())
}

/// Configs of Apache Kafka that are options of the host here.
const HOST_CONFIGS: [&str; 3] = ["log.dir", "log.dirs", "metadata.log.dir"];

/// How safely a record must be stored before it is acknowledged and consumers can read it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Durability {
    /// The record is appended in memory.
    Memory,
    /// The store has written the record. It survives a killed process.
    #[default]
    Written,
    /// The store has synced the record to disk. It survives a power loss.
    Synced,
}

/// The text is not the name of a [`Durability`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("durability is memory, written or synced, not `{0}`")]
pub struct UnknownDurability(String);

shore_base::into_string!(UnknownDurability);

impl FromStr for Durability {
    type Err = UnknownDurability;

    fn from_str(text: &str) -> Result<Self, UnknownDurability> {
        match text {
            "memory" => Ok(Self::Memory),
            "written" => Ok(Self::Written),
            "synced" => Ok(Self::Synced),
            _ => Err(UnknownDurability(text.to_owned())),
        }
    }
}
