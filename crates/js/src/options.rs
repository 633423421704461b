//! The options of a cluster.

use std::collections::BTreeMap;

use serde::Deserialize;
use shore_base::NodeId;
use shore_broker::{NodeAddress, NodeConfig, check_static_configs};
use shore_web::host;
use shore_web::store::Store;
use wasm_bindgen::prelude::*;

#[wasm_bindgen(typescript_custom_section)]
const NODE_OPTIONS: &str = "
export interface NodeOptions {
    /** The addresses of the brokers, whose ids are 1 and up. */
    readonly addresses: readonly { readonly host: string; readonly port: number }[];
    readonly controllers: Int32Array;
    readonly durability?: 'memory' | 'written' | 'synced' | undefined;
    readonly memoryBytes?: number | undefined;
    readonly seed?: number | undefined;
    /** Broker configs, as in `server.properties`. */
    readonly configs: Readonly<Record<string, string>>;
}
";

/// See the TypeScript interface above.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NodeOptions {
    pub seed: Option<u64>,
    addresses: Vec<Address>,
    controllers: Vec<i32>,
    durability: Option<String>,
    memory_bytes: Option<u64>,
    configs: BTreeMap<String, String>,
}

#[derive(Deserialize)]
struct Address {
    host: String,
    port: u16,
}

impl NodeOptions {
    /// Returns the nodes of the cluster. Fails if an option or a broker config is invalid.
    pub fn node_configs(self, store: &Store) -> Result<Vec<NodeConfig>, String> {
        let mut config = host::node_config(store, self.addresses.len());
        config.seed = self.seed.unwrap_or(config.seed);
        config.static_configs.extend(self.configs);
        check_static_configs(&config.static_configs)?;
        if let Some(durability) = self.durability {
            config.durability = durability.parse()?;
        }
        if let Some(bytes) = self.memory_bytes {
            config.cache_bytes = bytes;
            config.memory_ceiling_bytes = config.memory_ceiling_bytes.map(|_| bytes);
        }
        let address = |(id, Address { host, port }): (i32, Address)| NodeAddress { id: NodeId(id), host, port };
        let addresses: Vec<NodeAddress> = (1..).zip(self.addresses).map(address).collect();
        if let [NodeAddress { host, port, .. }] = &addresses[..] {
            (config.advertised_host, config.advertised_port) = (host.clone(), *port);
            return Ok(vec![config]);
        }
        let controllers: Vec<NodeId> = self.controllers.into_iter().map(NodeId).collect();
        Ok(config.cluster(&addresses, &NodeAddress::of_controllers(&controllers)))
    }
}
