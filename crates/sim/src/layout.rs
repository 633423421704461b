//! The layout of a cluster: which nodes are brokers and controllers, and the config of each node. All hosts share it.

use shore_base::{NodeId, Uuid};
use shore_broker::{CONTROLLERS, Durability, NodeAddress, NodeConfig, default_configs, node_directory};

pub const FIRST_BROKER: NodeId = NodeId(1);
/// The default port of the first broker.
const FIRST_PORT: u16 = 9092;

/// The nodes of a cluster whose brokers are numbered from 1.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Layout {
    /// The number of brokers.
    pub brokers: i32,
    /// The voters of the metadata quorum.
    pub controllers: Vec<NodeId>,
}

impl Layout {
    /// The layout of a new cluster.
    pub fn new(brokers: i32) -> Self {
        Self::restore(brokers, &[])
    }

    /// The layout of a cluster whose store has the files of the `stored` nodes.
    pub fn restore(brokers: i32, stored: &[NodeId]) -> Self {
        let ids: Vec<NodeId> = (1..=brokers).map(NodeId).collect();
        Self { brokers, controllers: choose_controllers(&ids, stored) }
    }

    /// All nodes that may have files in a store: the brokers and every possible dedicated controller.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.brokers).map(NodeId).chain(CONTROLLERS)
    }

    /// Lists the brokers with an addressing scheme: [`on_localhost`] or [`on_own_host`].
    pub fn addresses(&self, address: fn(NodeId) -> NodeAddress) -> Vec<NodeAddress> {
        (1..=self.brokers).map(NodeId).map(address).collect()
    }

    /// Derives the config of each node from `base`. Dedicated controllers come first. Even a single broker is
    /// configured as a voter, so that more brokers can join while it runs.
    pub fn node_configs(&self, base: &NodeConfig, address: fn(NodeId) -> NodeAddress) -> Vec<NodeConfig> {
        base.cluster(&self.addresses(address), &NodeAddress::of_controllers(&self.controllers))
    }
}

/// Like [`Layout::node_configs`], for a cluster that does not grow while it runs. A single broker runs standalone.
pub fn fixed_node_configs(base: NodeConfig, brokers: &[NodeAddress], controllers: &[NodeId]) -> Vec<NodeConfig> {
    match brokers {
        [only] => vec![NodeConfig { advertised_host: only.host.clone(), advertised_port: only.port, ..base }],
        _ => base.cluster(brokers, &NodeAddress::of_controllers(controllers)),
    }
}

/// Chooses the controllers. In a new cluster, a single broker is its own controller, and several brokers get dedicated
/// ones. An existing cluster keeps its controllers: `stored` lists the nodes that have files, in ascending order.
pub fn choose_controllers(brokers: &[NodeId], stored: &[NodeId]) -> Vec<NodeId> {
    let dedicated: Vec<NodeId> = stored.iter().copied().filter(|id| CONTROLLERS.contains(id)).collect();
    match stored.first() {
        None if brokers.len() == 1 => brokers.to_vec(),
        None => CONTROLLERS.to_vec(),
        // The cluster began with a single broker.
        Some(&first) if dedicated.is_empty() => vec![first],
        Some(_) => dedicated,
    }
}

/// The default config of the first broker, in a cluster with this many brokers. Hosts override individual fields.
pub fn base_config(cluster_id: Uuid, brokers: usize, seed: u64) -> NodeConfig {
    let NodeAddress { id, host, port } = on_localhost(FIRST_BROKER);
    NodeConfig {
        node_id: id,
        cluster_id,
        directory: node_directory(id),
        advertised_host: host,
        advertised_port: port,
        static_configs: default_configs(brokers),
        durability: Durability::Written,
        cache_bytes: u64::MAX,
        memory_ceiling_bytes: None,
        seed,
    }
}

/// `localhost:9092`, `localhost:9093` and so on.
pub fn on_localhost(id: NodeId) -> NodeAddress {
    NodeAddress { id, host: "localhost".to_owned(), port: FIRST_PORT + (id.0 - 1) as u16 }
}

/// `n1:9092`, `n2:9092` and so on.
pub fn on_own_host(id: NodeId) -> NodeAddress {
    NodeAddress { id, host: format!("n{id}"), port: FIRST_PORT }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_new_cluster_with_several_brokers_gets_dedicated_controllers() {
        assert_eq!(Layout::new(1).controllers, [FIRST_BROKER]);
        assert_eq!(Layout::new(2).controllers, CONTROLLERS);
    }

    #[test]
    fn an_existing_cluster_keeps_its_controllers() {
        assert_eq!(Layout::restore(3, &[NodeId(1), NodeId(2)]).controllers, [FIRST_BROKER]);
        assert_eq!(Layout::restore(3, &[NodeId(1), NodeId(2), CONTROLLERS[0]]).controllers, CONTROLLERS[..1]);
    }
}
