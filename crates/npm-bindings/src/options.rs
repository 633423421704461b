//! The options of a cluster.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_bytes::ByteBuf;
use shore_base::NodeId;
use shore_broker::{Durability, NodeAddress, NodeConfig, check_static_configs};
use shore_sim::layout::fixed_node_configs;
use shore_wasm_storage::store::Store;
use shore_wire::security::Secret;
use tsify::Tsify;
use wasm_bindgen::prelude::*;

#[wasm_bindgen(js_name = brokerConfigNames)]
pub fn broker_config_names() -> Vec<String> {
    shore_broker::broker_config_names().map(str::to_owned).collect()
}

#[derive(Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(hashmap_as_object)]
pub struct NodeOptions {
    #[tsify(optional)]
    pub seed: Option<u64>,
    /// The cluster has modelled disks, and records its run.
    pub is_sealed: bool,
    /// The cluster collects the ACLs that its clients need.
    pub is_audited: bool,
    /// 32 random bytes from the operating system. A sealed cluster ignores them, so that its run can be replayed.
    #[tsify(type = "Uint8Array")]
    secret: ByteBuf,
    /// For each broker, the advertised address of each listener. The broker ids start at 1.
    addresses: Vec<Vec<Address>>,
    controllers: Vec<i32>,
    #[tsify(optional)]
    durability: Option<String>,
    #[tsify(optional)]
    memory_bytes: Option<u64>,
    /// Broker configs, as in `server.properties`.
    pub configs: BTreeMap<String, String>,
}

#[derive(Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
struct Address {
    host: String,
    port: u16,
    /// Differs from the advertised port behind a proxy.
    listen_port: u16,
}

impl NodeOptions {
    /// Returns the nodes of the cluster. Fails if an option or a broker config is invalid.
    pub fn node_configs(self, store: &Store) -> Result<Vec<NodeConfig>, String> {
        let mut config = crate::host::node_config(store, self.addresses.len());
        config.seed = self.seed.unwrap_or(config.seed);
        config.static_configs.extend(self.configs);
        check_static_configs(&config.static_configs)?;
        if let Some(durability) = self.durability {
            config.durability = durability.parse()?;
        }
        if self.is_sealed {
            // A killed broker must keep the records that it has reported as stored.
            config.durability = Durability::Written;
        } else {
            config.secret = read_secret(&self.secret)?;
        }
        if let Some(bytes) = self.memory_bytes {
            config.cache_bytes = bytes;
            config.memory_ceiling_bytes = config.memory_ceiling_bytes.map(|_| bytes);
        }
        let first_address = |(id, addresses): (i32, &Vec<Address>)| NodeAddress {
            id: NodeId(id),
            host: addresses[0].host.clone(),
            port: addresses[0].port,
        };
        let brokers: Vec<NodeAddress> = (1..).zip(&self.addresses).map(first_address).collect();
        let controllers: Vec<NodeId> = self.controllers.into_iter().map(NodeId).collect();
        let mut nodes = fixed_node_configs(config, &brokers, &controllers);
        // Dedicated controllers come first.
        for (broker, addresses) in nodes.iter_mut().rev().zip(self.addresses.into_iter().rev()) {
            let mut listeners = broker.listeners();
            for (listener, Address { host, port, listen_port }) in listeners.iter_mut().zip(addresses) {
                listener.advertised_host = host;
                listener.advertised_port = port;
                listener.port = listen_port;
            }
            broker.set_listeners(&listeners);
        }
        Ok(nodes)
    }
}

pub fn read_secret(bytes: &[u8]) -> Result<Secret, String> {
    Ok(Secret(bytes.try_into().map_err(|_| "a secret has 32 bytes")?))
}
