//! What a world gives to its applications.

use bytes::Bytes;
use shore_app::{Application, Clock, Context, Environment, Host, LogDirectories};
use shore_base::{NodeId, Random, SmallMap, Uuid};
use shore_broker::node_directory;
use shore_client::ClientConfig;
use shore_log::storage::ReadRange;
use shore_wire::api::ApiKey;

use super::Engine;
use crate::actor::ActorId;
use crate::node::NodeSlot;
use crate::remote::Uplink;

/// The newest API versions that clients may use, by the clients' names.
pub(crate) type VersionLimits = SmallMap<String, Vec<(ApiKey, i16)>>;

impl Engine {
    /// Calls the application of an actor, if it has one. [`Engine::drive_actor`] carries out the outputs.
    pub(super) fn with_context(&mut self, id: ActorId, call: impl FnOnce(&mut dyn Application, &mut Context<'_>)) {
        let AppHost { clock, seed, tracks_records, .. } = self.app_host();
        // `app_host` borrows the whole world. This host leaves `actors` free for the mutable borrow below.
        let host = AppHost {
            clock,
            seed,
            tracks_records,
            nodes: &self.nodes,
            version_limits: &self.version_limits,
            uplink: self.uplink.as_ref(),
        };
        if let Some(running) = self.actors.running_mut(id) {
            call(
                &mut *running.app,
                &mut Context { clock, files: &mut running.files, external: &mut self.external, host: &host },
            );
        }
    }

    /// The view of the cluster that applications get.
    pub fn host(&self) -> impl Host {
        self.app_host()
    }

    /// Limits the versions of an API for the clients with this name that are added later.
    pub fn limit_version(&mut self, name: String, api: ApiKey, newest: i16) {
        self.version_limits.entry(name).or_default().push((api, newest));
    }

    pub fn version_limits(&self) -> &VersionLimits {
        &self.version_limits
    }

    pub(crate) fn app_host(&self) -> AppHost<'_> {
        AppHost {
            clock: self.clock(),
            seed: self.seed,
            tracks_records: self.observer.is_some() || self.uplink.is_some(),
            nodes: &self.nodes,
            version_limits: &self.version_limits,
            uplink: self.uplink.as_ref(),
        }
    }
}

pub(crate) struct AppHost<'a> {
    clock: Clock,
    seed: u64,
    tracks_records: bool,
    nodes: &'a SmallMap<NodeId, NodeSlot>,
    version_limits: &'a VersionLimits,
    uplink: Option<&'a Uplink>,
}

impl AppHost<'_> {
    pub fn client_config(&self, name: &str) -> ClientConfig {
        ClientConfig {
            bootstrap: self.bootstrap_servers(),
            client_id: name.to_owned(),
            seed: Random::stream(self.seed, &format!("client {name}")).next_u64(),
            newest_versions: self.version_limits.get(name).cloned().unwrap_or_default(),
            tracks_records: self.tracks_records,
            ..ClientConfig::default()
        }
    }

    pub fn bootstrap_servers(&self) -> Vec<(String, u16)> {
        let address = |slot: &NodeSlot| (slot.config.advertised_host.clone(), slot.config.advertised_port);
        match self.uplink {
            Some(uplink) => uplink.brokers.clone(),
            None => self.nodes.values().filter(|slot| slot.is_broker()).map(address).collect(),
        }
    }
}

impl Host for AppHost<'_> {
    fn environment(&self, name: &str) -> Environment {
        let voters = self.nodes.values().next().map(|slot| slot.config.voters()).unwrap_or_default();
        Environment {
            now: self.clock.now,
            wall: self.clock.wall,
            client: self.client_config(name),
            controllers: voters.into_iter().map(|voter| (voter.host, voter.port)).collect(),
            is_interactive: false,
        }
    }

    fn cluster_id(&self) -> Option<Uuid> {
        self.nodes.values().next().map(|slot| slot.config.cluster_id)
    }
}

impl LogDirectories for AppHost<'_> {
    fn list(&self) -> Vec<(i32, Vec<String>)> {
        let mut directories = Vec::new();
        for (&node, slot) in self.nodes {
            let Some(store) = slot.files() else { continue };
            let prefix = format!("{}/", node_directory(node));
            let paths = store.files().filter_map(|entry| Some(entry.file.as_str().strip_prefix(&prefix)?.to_owned()));
            directories.push((node.0, paths.collect()));
        }
        directories
    }

    fn read(&self, node: i32, path: &str) -> Option<Bytes> {
        let files = self.nodes.get(&NodeId(node))?.files()?;
        let file = node_directory(NodeId(node)).join(path);
        let entry = files.files().find(|entry| entry.file == file)?;
        files.read(&ReadRange { file, position: 0, len: entry.len }).ok()
    }
}
