//! What a world gives to its applications.

use std::sync::Arc;

use bytes::Bytes;
use shore_app::{Application, Clock, Context, Environment, Host, LogDirectories, OtherCluster};
use shore_base::{NodeId, Random, SmallMap, Uuid};
use shore_broker::{issued_credentials, node_directory};
use shore_client::{ClientConfig, TlsConfig};
use shore_log::storage::ReadRange;
use shore_wire::api::ApiKey;
use shore_wire::security::SecurityProtocol;

use super::Engine;
use crate::action::ActionError;
use crate::actor::{Actor, ActorId, Body};
use crate::links::Endpoint;
use crate::node::NodeSlot;
use crate::remote::Uplink;

/// The newest API versions that clients may use, by the clients' names.
pub(crate) type VersionLimits = SmallMap<String, Vec<(ApiKey, i16)>>;

impl Engine {
    /// Calls the application of an actor, if it has one. [`Engine::drive_actor`] carries out the outputs.
    pub(super) fn with_context(&mut self, id: ActorId, call: impl FnOnce(&mut dyn Application, &mut Context<'_>)) {
        let AppHost { clock, seed, tracks_records, .. } = self.app_host();
        let Some(Actor { name, body: Body::App(running), .. }) = self.actors.get_mut(id) else { return };
        // `app_host` borrows the whole world. This host leaves the application free for the mutable borrow below.
        let host = AppHost {
            clock,
            seed,
            tracks_records,
            user: Some(name),
            zone: self.links.zones.of(Endpoint::Actor(id)).map(|zone| &**zone),
            nodes: &self.nodes,
            version_limits: &self.version_limits,
            uplink: self.uplink.as_ref(),
            other_cluster: self.gateway.as_ref().map(|gateway| &gateway.cluster),
        };
        let mut context = Context { clock, files: &mut running.files, external: &mut self.external, host: &host };
        call(&mut *running.app, &mut context);
    }

    /// The view of the cluster that applications get.
    pub fn host(&self) -> impl Host {
        self.app_host()
    }

    /// The config of a client that logs in as `user`, at a listener with this name or at that of the applications.
    pub fn client_config_as(
        &self,
        name: &str,
        user: &str,
        listener: Option<&str>,
        protocol: Option<SecurityProtocol>,
    ) -> Result<ClientConfig, ActionError> {
        let mut index = None;
        if let Some(wanted) = listener {
            let listeners = self.listeners();
            let names: Vec<&str> = listeners.iter().map(|listener| &*listener.name).collect();
            let found = names.iter().position(|name| name.eq_ignore_ascii_case(wanted));
            index = Some(found.ok_or_else(|| format!("there is no listener {wanted}; use {}", names.join(" or ")))?);
        }
        Ok(self.app_host().client_config_as(name, user, index, protocol))
    }

    /// The config of a client that needs no login, because it is added with [`Self::add_host_app`].
    pub fn host_client_config(&self, name: &str) -> ClientConfig {
        self.app_host().anonymous_client_config(name)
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
            tracks_records: self.observer.as_ref().is_some_and(|it| it.tracks_records()) || self.uplink.is_some(),
            user: None,
            zone: None,
            nodes: &self.nodes,
            version_limits: &self.version_limits,
            uplink: self.uplink.as_ref(),
            other_cluster: self.gateway.as_ref().map(|gateway| &gateway.cluster),
        }
    }
}

pub(crate) struct AppHost<'a> {
    clock: Clock,
    seed: u64,
    tracks_records: bool,
    /// The name of the running application. All its clients log in as this user, whatever their client ids are.
    user: Option<&'a str>,
    zone: Option<&'a str>,
    nodes: &'a SmallMap<NodeId, NodeSlot>,
    version_limits: &'a VersionLimits,
    uplink: Option<&'a Uplink>,
    other_cluster: Option<&'a OtherCluster>,
}

impl AppHost<'_> {
    /// The config of a client that logs in as its application.
    pub fn client_config(&self, name: &str) -> ClientConfig {
        self.client_config_as(name, self.user.unwrap_or(name), None, None)
    }

    /// The config of a client that has what a listener needs, or what `protocol` needs: an issued password, and a
    /// certificate for `CN=USER`.
    fn client_config_as(
        &self,
        name: &str,
        user: &str,
        listener: Option<usize>,
        protocol: Option<SecurityProtocol>,
    ) -> ClientConfig {
        let mut config = self.anonymous_client_config(name);
        let brokers = || self.nodes.values().filter(|slot| slot.is_broker()).map(|slot| &slot.config);
        let Some(broker) = brokers().next() else { return config };
        let listener = listener.unwrap_or_else(|| broker.application_listener());
        if listener > 0 {
            let listeners = brokers().filter_map(|broker| broker.listeners().into_iter().nth(listener));
            config.bootstrap = listeners.map(|listener| (listener.advertised_host, listener.advertised_port)).collect();
        }
        let protocol = protocol.unwrap_or_else(|| broker.listeners()[listener].protocol);
        if protocol.has_tls() {
            config.tls = Some(Arc::new(TlsConfig { subject: Some(format!("CN={user}")), ..TlsConfig::default() }));
        }
        if protocol.has_sasl() {
            config.sasl = Some(issued_credentials(broker.secret, user));
        }
        config
    }

    /// The config of a client without TLS and SASL.
    pub fn anonymous_client_config(&self, name: &str) -> ClientConfig {
        let secret = self.nodes.values().next().map(|slot| slot.config.secret).unwrap_or_default();
        ClientConfig {
            // The time keeps a restarted client from repeating its nonces and salts.
            secret: secret.derive(&format!("client {name} at {}", self.clock.now.as_micros())),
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
    fn zone(&self) -> Option<&str> {
        self.zone
    }

    fn other_cluster(&self) -> Option<&OtherCluster> {
        self.other_cluster
    }

    fn environment(&self, name: &str) -> Environment {
        let voters = self.nodes.values().next().map(|slot| slot.config.voters()).unwrap_or_default();
        Environment {
            now: self.clock.now,
            wall: self.clock.wall,
            client: self.client_config(name),
            controllers: voters.into_iter().map(|voter| (voter.host, voter.port)).collect(),
            other_cluster: self.other_cluster.cloned(),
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
