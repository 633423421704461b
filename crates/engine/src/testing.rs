//! Node configs for tests. The known trace hashes of `shore-check` depend on them.

use shore_base::{Collect, NodeId, Random, Uuid};
use shore_broker::{Durability, NodeConfig};

use crate::layout::{FIRST_BROKER, Layout, on_own_host};

/// The config of a cluster with one node. It has few partitions for offsets, so that it starts fast.
pub fn node_config(seed: u64, durability: Durability) -> NodeConfig {
    let configs = [
        ("num.partitions", "3"),
        ("offsets.topic.replication.factor", "1"),
        ("offsets.topic.num.partitions", "3"),
        ("transaction.state.log.replication.factor", "1"),
        ("share.coordinator.state.topic.replication.factor", "1"),
        ("transaction.state.log.min.isr", "1"),
        ("share.coordinator.state.topic.min.isr", "1"),
        ("group.initial.rebalance.delay.ms", "100"),
    ];
    NodeConfig {
        node_id: FIRST_BROKER,
        cluster_id: Uuid::random(&mut Random::stream(seed, "cluster")),
        directory: "n1/d0".into(),
        advertised_host: "n1".into(),
        advertised_port: 9092,
        static_configs: configs.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect_map(),
        durability,
        cache_bytes: 64 << 20,
        memory_ceiling_bytes: None,
        seed,
        secret: Default::default(),
    }
}

/// The nodes of a cluster: controllers, and `brokers` brokers whose partitions have up to three replicas.
pub fn cluster_config(seed: u64, durability: Durability, brokers: i32, controllers: &[NodeId]) -> Vec<NodeConfig> {
    let mut base = node_config(seed, durability);
    let replicas = &*brokers.min(3).to_string();
    for (name, value) in [
        ("default.replication.factor", replicas),
        ("min.insync.replicas", "2"),
        ("offsets.topic.replication.factor", replicas),
        ("transaction.state.log.replication.factor", replicas),
        ("share.coordinator.state.topic.replication.factor", replicas),
        ("transaction.state.log.min.isr", "2"),
        ("share.coordinator.state.topic.min.isr", "2"),
    ] {
        base.static_configs.insert(name.to_owned(), value.to_owned());
    }
    Layout { brokers, controllers: controllers.to_vec() }.node_configs(&base, on_own_host)
}
