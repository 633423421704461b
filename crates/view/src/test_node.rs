//! A cluster of one node for tests.

use shore_base::{NodeId, Uuid};
use shore_broker::{Durability, NodeConfig};
use shore_ledger::WithLedger;
use shore_sim::{Disk, DiskModel, World};

pub const NODE: NodeId = NodeId(1);

pub fn world() -> World {
    let mut world = World::new(7);
    world.keep_ledger();
    let config = NodeConfig {
        node_id: NODE,
        cluster_id: Uuid([1; 16]),
        directory: "n1/d0".into(),
        advertised_host: "localhost".into(),
        advertised_port: 9092,
        static_configs: [("offsets.topic.replication.factor".to_owned(), "1".to_owned())].into(),
        durability: Durability::Written,
        cache_bytes: 1 << 20,
        memory_ceiling_bytes: None,
        seed: 3,
        secret: Default::default(),
    };
    world.boot(config, Disk::Model(DiskModel::default()));
    world
}
