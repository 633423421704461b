//! The layout of a cluster: which nodes are brokers and controllers, and the config of each node. All hosts share it.

use bytes::Bytes;
use shore_base::{NodeId, Uuid};
use shore_broker::{CONTROLLERS, Durability, NodeAddress, NodeConfig, default_configs, node_directory};
use shore_log::storage::{FileEntry, FileName, ReadRange};
use shore_wire::batch::BatchView;

/// Brokers are numbered from this id on.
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

shore_base::message_error! {
    /// Names the controllers whose metadata logs are lost, if the others are not a majority.
    pub struct MissingMetadata;
}

impl Layout {
    /// The layout of a new cluster.
    pub fn new(brokers: i32) -> Self {
        Self::restore(brokers, &[]).expect("a new cluster has lost no files")
    }

    /// The layout of a cluster whose store has the files of the `stored` nodes.
    pub fn restore(brokers: i32, stored: &[StoredNode]) -> Result<Self, MissingMetadata> {
        let ids: Vec<NodeId> = (1..=brokers).map(NodeId).collect();
        Ok(Self { brokers, controllers: choose_controllers(&ids, stored)? })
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

/// Like [`Layout::node_configs`], for a cluster that does not grow while it runs. A single broker that is its own
/// controller runs standalone.
pub fn fixed_node_configs(base: NodeConfig, brokers: &[NodeAddress], controllers: &[NodeId]) -> Vec<NodeConfig> {
    match brokers {
        [only] if controllers == [only.id] => {
            vec![NodeConfig { advertised_host: only.host.clone(), advertised_port: only.port, ..base }]
        }
        _ => base.cluster(brokers, &NodeAddress::of_controllers(controllers)),
    }
}

/// One node's stored files.
#[derive(Clone, Debug)]
pub struct StoredNode {
    pub id: NodeId,
    /// The contents of [`quorum_state_file`], which lists the voters. Empty if the file is missing.
    pub quorum_state: String,
    /// The bytes of [`first_metadata_range`]. Empty if the file is missing.
    pub first_metadata: Bytes,
    pub files: Vec<FileEntry>,
}

impl StoredNode {
    /// Whether the node's files list it as a voter.
    pub fn is_controller(&self) -> bool {
        stored_voters(std::slice::from_ref(self)).is_some_and(|voters| voters.contains(&self.id))
    }

    /// Whether the metadata log has a record or a snapshot.
    fn has_metadata(&self) -> bool {
        let directory = metadata_directory(self.id);
        let is_snapshot = |file: &FileName| file.is_below(&directory) && file.as_str().ends_with(".checkpoint");
        BatchView::parse(&self.first_metadata).is_ok() || self.files.iter().any(|entry| is_snapshot(&entry.file))
    }

    fn has_partitions(&self) -> bool {
        let directory = metadata_directory(self.id);
        self.files.iter().any(|entry| entry.file.as_str().ends_with(".log") && !entry.file.is_below(&directory))
    }
}

fn metadata_directory(node: NodeId) -> FileName {
    node_directory(node).join("__cluster_metadata-0")
}

/// The file in which a node stores its view of the quorum.
pub fn quorum_state_file(node: NodeId) -> FileName {
    metadata_directory(node).join("quorum-state")
}

/// A range that contains the first batch of a metadata log that has not been trimmed.
pub fn first_metadata_range(node: NodeId) -> ReadRange {
    ReadRange { file: metadata_directory(node).join("00000000000000000000.log"), position: 0, len: 64 << 10 }
}

/// Chooses the controllers. In a new cluster, a single broker is its own controller, and several brokers get dedicated
/// ones. An existing cluster keeps the voters that its nodes have stored, also those whose files are lost.
pub fn choose_controllers(brokers: &[NodeId], stored: &[StoredNode]) -> Result<Vec<NodeId>, MissingMetadata> {
    let has_files = |id: &NodeId| stored.iter().any(|node| node.id == *id);
    let listed = stored_voters(stored);
    let voters = listed.clone().unwrap_or_else(|| match stored.first() {
        None if brokers.len() == 1 => brokers.to_vec(),
        Some(first) if !CONTROLLERS.iter().any(has_files) => vec![first.id],
        _ => CONTROLLERS.to_vec(),
    });
    if listed.is_none() && !stored.iter().any(StoredNode::has_metadata) {
        // No quorum has formed yet, or all metadata logs are lost.
        return Ok(voters);
    }
    // A new cluster may have been killed before its first metadata commit. A partition proves such a commit.
    let may_be_new = !stored.iter().any(StoredNode::has_partitions);
    let has_state = |node: &StoredNode| listed.is_none() || !node.quorum_state.is_empty();
    let is_intact = |node: &StoredNode| has_state(node) && (may_be_new || node.has_metadata());
    let has_log = |id: &NodeId| stored.iter().any(|node| node.id == *id && is_intact(node));
    let missing: Vec<String> = voters.iter().filter(|id| !has_log(id)).map(|id| format!("n{id}")).collect();
    // Controllers with empty disks could elect one of themselves, and the others would lose the metadata too.
    if missing.len() * 2 >= voters.len() {
        return Err(format!(
            "the cluster needs __cluster_metadata-0 with its quorum-state from a majority of its controllers, \
             but these are missing, damaged or empty: {}",
            missing.join(", ")
        )
        .into());
    }
    Ok(voters)
}

/// The most common list of voters in the `quorum-state` files. They have no checksum, so one may be damaged.
fn stored_voters(stored: &[StoredNode]) -> Option<Vec<NodeId>> {
    let parse = |node: &StoredNode| -> Option<Vec<NodeId>> {
        let entries = node.quorum_state.split(r#""voterId":"#).skip(1);
        let voters = entries.map(|entry| entry.split('}').next()?.parse().ok().map(NodeId));
        let has_elected = !node.quorum_state.contains(r#""leaderEpoch":0,"#);
        voters.collect::<Option<Vec<_>>>().filter(|voters| has_elected && !voters.is_empty())
    };
    let lists: Vec<Vec<NodeId>> = stored.iter().filter_map(parse).collect();
    lists.iter().max_by_key(|list| lists.iter().filter(|other| other == list).count()).cloned()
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
        secret: Default::default(),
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
        type Ids = &'static [i32];
        // The nodes with files, the voters in their `quorum-state`, and the controllers or a part of the error.
        let cases: [(Ids, Ids, Result<Ids, &str>); 7] = [
            (&[1, 2, 3], &[2], Ok(&[2])),
            (&[1, 2, 3, 101, 103], &[101, 102, 103], Ok(&[101, 102, 103])),
            (&[1, 2, 101], &[101], Ok(&[101])),
            (&[1, 2], &[], Ok(&[1])),
            (&[1, 2, 102], &[], Ok(&[101, 102, 103])),
            (&[1, 2, 3, 102], &[101, 102, 103], Err("empty: n101, n103")),
            (&[1, 3], &[2], Err("empty: n2")),
        ];
        for (nodes, voters, expected) in cases {
            let voters: Vec<String> = voters.iter().map(|id| format!(r#"{{"voterId":{id}}}"#)).collect();
            let quorum_state = format!(r#"{{"leaderEpoch":4,"currentVoters":[{}]}}"#, voters.join(","));
            let stored = |&id: &i32| StoredNode {
                id: NodeId(id),
                quorum_state: quorum_state.clone(),
                first_metadata: Bytes::new(),
                files: Vec::new(),
            };
            match (Layout::restore(3, &nodes.iter().map(stored).collect::<Vec<_>>()), expected) {
                (Ok(layout), Ok(ids)) => assert!(layout.controllers.iter().map(|id| &id.0).eq(ids), "{nodes:?}"),
                (Err(error), Err(part)) => assert!(error.0.contains(part), "{error}"),
                (found, _) => panic!("{nodes:?}: {found:?}"),
            }
        }
    }
}
