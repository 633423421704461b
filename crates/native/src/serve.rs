//! `shore serve`: sets up the nodes, and runs them until a signal stops them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::io::Write;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use mio::Poll;
use shore_base::{Instant, NodeId, Random, Uuid};
use shore_broker::{
    CONTROLLERS, Node, NodeAddress, NodeConfig, Role, check_static_configs, default_configs, node_directory,
};
use shore_cli::ServeOptions;
use shore_client::calls::NewTopic;
use shore_sim::layout::{FIRST_BROKER, choose_controllers, fixed_node_configs};
use shore_sim::{CONNECT_SERVICE, Disk, World};
use shore_tools::rest::Credentials;
use shore_tools::rest::http::Access;

use crate::actions::Actions;
use crate::application_files::ApplicationFiles;
use crate::buffers::Buffers;
use crate::directory::{Directory, Owner};
use crate::host::{Host, Limits, Listeners, Resources};
use crate::http::{Http, Service};
use crate::join::ExternalCluster;
use crate::store::Store;
use crate::{clock, join, listener, log_line, supervisor};

/// The default node id.
pub const NODE: NodeId = FIRST_BROKER;

/// Limits that protect the memory of the process. `--config` overrides them.
const DEFAULT_LIMITS: [(&str, &str); 3] =
    [("connections.max.idle.ms", "600000"), ("max.connections", "10000"), ("queued.max.request.bytes", "268435456")];

/// Configs that `--config` rejects, and the option to use instead.
const UNSUPPORTED_CONFIGS: [(&str, &str); 5] = [
    ("advertised.listeners", "--advertise"),
    ("listeners", "--port and --listen"),
    ("log.dir", "--data"),
    ("log.dirs", "--data"),
    ("metadata.log.dir", "--data"),
];

/// Why the process ends with an error.
#[derive(Debug)]
pub enum Failure {
    Usage(String),
    Listen(String),
    Directory(String),
    Locked(String),
    Crash(String),
}

impl Failure {
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::Crash(_) => 1,
            Self::Usage(_) => 2,
            Self::Listen(_) => 3,
            Self::Directory(_) => 4,
            Self::Locked(_) => 5,
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Usage(reason)
        | Self::Listen(reason)
        | Self::Directory(reason)
        | Self::Locked(reason)
        | Self::Crash(reason)) = self;
        f.write_str(reason)
    }
}

pub fn run(options: &ServeOptions) -> Result<(), Failure> {
    let directory = options.data.as_deref().map(Directory::open).transpose()?;
    let directory = directory.as_ref();
    let brokers = brokers(options, directory)?;
    let configs = static_configs(options, brokers.len()).map_err(Failure::Usage)?;
    let limits = limits(&configs).map_err(Failure::Usage)?;
    // The usual limit on open files is lower than `max.connections`.
    let _ = rlimit::increase_nofile_limit(limits.max_connections as u64 + 1_000);

    let (cluster, listeners) = Cluster::open(options, directory, &brokers)?;
    let credentials = options.http_credentials.clone().unwrap_or_else(|| Credentials {
        user: "shore".to_owned(),
        password: format!("{:016x}{:016x}", random_seed(), random_seed()),
    });
    let mut resources = open_resources(options, &cluster, listeners, limits, &credentials)?;
    let mut listen_addresses = options.listen.iter().chain([&options.http_listen]);
    if let Some(public_address) = listen_addresses.find(|address| !address.is_loopback()) {
        log_line(format_args!(
            "listening on {public_address} without authentication or encryption: \
             everybody who can connect can read and write"
        ));
    }
    let nodes = cluster.node_configs(options, configs)?;
    for node in &nodes {
        Node::new(node.clone(), Instant::ZERO, clock::wall()).map_err(|error| Failure::Usage(error.into()))?;
    }
    if let Some(directory) = directory {
        directory.save_brokers(&cluster.broker_ids())?;
    }

    let ready_line = ready_line(options, &cluster, &resources.http, &credentials);
    let ready = move || {
        let _ = std::io::stdout().write_all(ready_line.as_bytes());
    };
    let trace_directory = options.data.clone().unwrap_or_else(std::env::temp_dir);
    run_nodes(&mut resources, &nodes, &options.topics, &trace_directory, ready).map_err(Failure::Crash)
}

/// The identity of the cluster, and its nodes in this process.
struct Cluster {
    id: Uuid,
    seed: u64,
    /// `None` without `--data`.
    owner: Option<Owner>,
    /// The cluster of `--join`.
    external: Option<ExternalCluster>,
    brokers: Vec<NodeAddress>,
    controller_ids: Vec<NodeId>,
    /// Empty without `--controller-port`.
    controller_addresses: Vec<NodeAddress>,
}

impl Cluster {
    /// Finds the cluster id and the controllers, and opens the ports of all nodes.
    fn open(
        options: &ServeOptions,
        directory: Option<&Directory>,
        brokers: &[(NodeId, u16)],
    ) -> Result<(Self, Listeners), Failure> {
        let seed = random_seed();
        let external = match &options.join {
            Some((host, port)) => Some(join::discover_cluster(host, *port).map_err(Failure::Usage)?),
            None => None,
        };
        let new_cluster_id = match &external {
            Some(cluster) => cluster.cluster_id,
            None => Uuid::random(&mut Random::stream(seed, "cluster id")),
        };
        let owner = directory.map(|directory| directory.owner(new_cluster_id, brokers[0].0)).transpose()?;
        if let (Some(directory), Some(owner), Some(cluster)) = (directory, &owner, &external) {
            check_joining_directory(directory, owner.cluster_id, cluster.cluster_id)?;
        }
        let (mut listeners, addresses) = listen(options, Role::Broker, brokers)?;
        let controller_ids = if external.is_some() { Vec::new() } else { controllers(directory, brokers)? };
        let controller_ports: Vec<_> = match options.controller_port {
            Some(port) => controller_ids.iter().enumerate().map(|(index, id)| (*id, nth_port(port, index))).collect(),
            None => Vec::new(),
        };
        let (controller_listeners, controller_addresses) = listen(options, Role::Controller, &controller_ports)?;
        listeners.extend(controller_listeners);
        let id = owner.as_ref().map_or(new_cluster_id, |owner| owner.cluster_id);
        Ok((Self { id, seed, owner, external, brokers: addresses, controller_ids, controller_addresses }, listeners))
    }

    fn broker_ids(&self) -> Vec<NodeId> {
        self.brokers.iter().map(|broker| broker.id).collect()
    }

    fn node_configs(
        &self,
        options: &ServeOptions,
        static_configs: BTreeMap<String, String>,
    ) -> Result<Vec<NodeConfig>, Failure> {
        let first = &self.brokers[0];
        let is_in_memory = self.owner.is_none();
        let base = NodeConfig {
            node_id: first.id,
            cluster_id: self.id,
            directory: self.owner.as_ref().map_or_else(|| node_directory(first.id), |owner| owner.directory.clone()),
            advertised_host: first.host.clone(),
            advertised_port: first.port,
            static_configs,
            durability: options.durability,
            // With an in-memory store the cache needs no limit, because it shares its bytes with the store.
            cache_bytes: if is_in_memory { u64::MAX } else { options.memory_ceiling },
            memory_ceiling_bytes: is_in_memory.then_some(options.memory_ceiling),
            seed: self.seed,
        };
        match &self.external {
            Some(ExternalCluster { controllers, .. }) => {
                if let Some(id) = controllers.iter().map(|node| node.id).find(|id| options.has_broker(*id)) {
                    return Err(Failure::Usage(format!("--broker {id}: a controller of the cluster has this id")));
                }
                Ok(base.join(&self.brokers, controllers))
            }
            // Other processes can join through these listeners, so the cluster may grow.
            None if options.controller_port.is_some() => Ok(base.cluster(&self.brokers, &self.controller_addresses)),
            None => Ok(fixed_node_configs(base, &self.brokers, &self.controller_ids)),
        }
    }
}

/// Returns the validated broker configs: those of `--config` on top of the defaults.
fn static_configs(options: &ServeOptions, broker_count: usize) -> Result<BTreeMap<String, String>, String> {
    let mut configs = default_configs(broker_count);
    configs.extend(DEFAULT_LIMITS.map(|(name, value)| (name.to_owned(), value.to_owned())));
    if let Some(largest) =
        options.configs.get("socket.request.max.bytes").and_then(|text| text.trim().parse::<i64>().ok())
    {
        // As in Kafka, the request queue must be able to hold the largest request.
        let queued = configs.entry("queued.max.request.bytes".to_owned()).or_default();
        *queued = queued.parse().unwrap_or(0).max(largest).to_string();
    }
    configs.extend(options.configs.clone());
    if let Some((name, option)) = UNSUPPORTED_CONFIGS.iter().find(|(name, _)| configs.contains_key(*name)) {
        return Err(format!("--config {name} is not supported; use {option}"));
    }
    check_static_configs(&configs)?;
    Ok(configs)
}

/// Sets up everything that the event loop waits for: sockets, signals, standard input, HTTP and the store.
fn open_resources(
    options: &ServeOptions,
    cluster: &Cluster,
    listeners: Listeners,
    limits: Limits,
    credentials: &Credentials,
) -> Result<Resources, Failure> {
    let crash = |error: std::io::Error| Failure::Crash(error.to_string());
    let poll = Poll::new().map_err(crash)?;
    let waker = Resources::waker(&poll).map_err(crash)?;
    let stop = stop_on_signal(waker.clone()).map_err(Failure::Crash)?;
    let actions = options.reads_actions.then(|| Actions::from_stdin(waker.clone())).transpose().map_err(crash)?;
    let mut http = Http::new();
    let services = [
        (options.registry_port, shore_registry::NAME, "schema-registry", None),
        (options.connect_port, CONNECT_SERVICE, "connect", None),
        (options.http_port, "rest", "http", Some(credentials.clone())),
    ];
    for (port, name, option, credentials) in services {
        let Some(port) = port else { continue };
        let access = Access { credentials, allowed_hosts: options.allowed_hosts.clone() };
        let address = (options.http_listen, port).into();
        http.listen(address, Service { name, option, access }, waker.clone()).map_err(Failure::Listen)?;
    }
    let buffers = Buffers::default();
    let store = match &cluster.owner {
        Some(owner) => {
            let nodes: BTreeSet<NodeId> = cluster.broker_ids().iter().chain(&cluster.controller_ids).copied().collect();
            Store::files(&owner.root, &nodes, &buffers, &waker).map_err(crash)?
        }
        None => Store::memory(),
    };
    let mut resources = Resources::new(poll, listeners, store, buffers, stop, limits).map_err(crash)?;
    resources.actions = actions;
    resources.http = http;
    resources.needs_connect_worker = options.connect_port.is_some();
    if let Some(directory) = &options.data {
        let files = ApplicationFiles::read(directory, options.durability).map_err(Failure::Directory)?;
        resources.application_files = Some(files);
    }
    Ok(resources)
}

fn ready_line(options: &ServeOptions, cluster: &Cluster, http: &Http, credentials: &Credentials) -> String {
    let data = options.data.as_ref().map_or("memory".to_owned(), |path| path.display().to_string());
    let mut line = format!("shore ready: {} cluster={} data={data}", join_addresses(&cluster.brokers), cluster.id);
    if options.controller_port.is_some() {
        line += &format!(" controllers={}", join_addresses(&cluster.controller_addresses));
    }
    line += &http.addresses;
    if options.http_port.is_some() && options.http_credentials.is_none() {
        line += &format!(" http-auth={}:{}", credentials.user, credentials.password);
    }
    line + "\n"
}

/// Returns the ids and ports of the brokers: from the command line, or else from the data directory.
fn brokers(options: &ServeOptions, directory: Option<&Directory>) -> Result<Vec<(NodeId, u16)>, Failure> {
    let configured = node_id(&options.configs);
    if configured.is_some() && options.brokers.len() > 1 {
        return Err(Failure::Usage("--config node.id needs a single broker; use --broker ID:PORT".to_owned()));
    }
    if let Some(id) = configured.filter(|id| CONTROLLERS.contains(id)) {
        return Err(Failure::Usage(format!(
            "--config node.id={id}: this id is reserved for a controller; choose another"
        )));
    }
    let mut stored = directory.map(Directory::nodes).transpose()?.unwrap_or_default();
    stored.retain(|id| !CONTROLLERS.contains(id));
    let path = || directory.map_or_else(String::new, |directory| directory.path().display().to_string());
    if let (Some(configured_id), Some(found)) = (configured, stored.first())
        && !stored.contains(&configured_id)
    {
        return Err(Failure::Directory(format!(
            "Stored node id {found} doesn't match previous node id {configured_id} in {}",
            path()
        )));
    }
    if let Some(missing) = stored.iter().find(|&id| !options.brokers.is_empty() && !options.has_broker(*id)) {
        return Err(Failure::Directory(format!(
            "{} has the files of broker {missing}, which is not started: leave out --broker and --brokers",
            path()
        )));
    }
    if !options.brokers.is_empty() {
        return Ok(options.brokers.clone());
    }
    for id in directory.filter(|_| configured.is_none()).map(Directory::last_brokers).unwrap_or_default() {
        if let Err(index) = stored.binary_search(&id) {
            log_line(format_args!(
                "{}/n{id} is missing, so broker {id} starts with an empty disk; to leave it out, list the other \
                     brokers with --broker",
                path()
            ));
            stored.insert(index, id);
        }
    }
    if stored.is_empty() {
        stored.push(configured.unwrap_or(NODE));
    }
    Ok(stored.into_iter().enumerate().map(|(index, id)| (id, nth_port(options.port, index))).collect())
}

/// Returns the port of the node at `index`, counting up from `first`. Port 0 stays 0, which means any free port.
fn nth_port(first: u16, index: usize) -> u16 {
    if first == 0 { 0 } else { first.saturating_add(index as u16) }
}

fn join_addresses(addresses: &[NodeAddress]) -> String {
    let strings: Vec<String> = addresses.iter().map(|address| format!("{}:{}", address.host, address.port)).collect();
    strings.join(",")
}

/// Returns the controllers of a cluster. An existing cluster keeps its controllers. If it began with a single broker,
/// that broker is the controller.
fn controllers(directory: Option<&Directory>, brokers: &[(NodeId, u16)]) -> Result<Vec<NodeId>, Failure> {
    let stored = directory.map(Directory::stored_nodes).transpose()?.unwrap_or_default();
    let brokers: Vec<NodeId> = brokers.iter().map(|(id, _)| *id).collect();
    let path = directory.map_or_else(String::new, |directory| directory.path().display().to_string());
    let controllers = choose_controllers(&brokers, &stored).map_err(|problem| {
        Failure::Directory(format!(
            "{path}: {problem}; restore them, or use --join if the controllers are in another process"
        ))
    })?;
    for id in &controllers {
        if !stored.is_empty() && !stored.iter().any(|node| node.id == *id) {
            log_line(format_args!("{path}/n{id} is missing, so controller {id} starts with an empty disk"));
        }
    }
    Ok(controllers)
}

/// Refuses a directory of another quorum, because a join would overwrite its list of voters.
fn check_joining_directory(directory: &Directory, stored_id: Uuid, joined_id: Uuid) -> Result<(), Failure> {
    let problem = if stored_id != joined_id {
        format!("it belongs to the cluster {stored_id}, but --join names a controller of {joined_id}")
    } else if let Some(node) = directory.stored_nodes()?.iter().find(|node| node.is_controller()) {
        format!(
            "node {} has run as a controller, so it can join only after you move its __cluster_metadata-0 away \
             (keep it: it may be a copy that the quorum needs)",
            node.id
        )
    } else {
        return Ok(());
    };
    let path = directory.path().display();
    Err(Failure::Directory(format!("{path}: {problem}; leave out --join, or use an empty directory")))
}

/// Opens the ports of nodes. Also returns their advertised addresses.
fn listen(
    options: &ServeOptions,
    role: Role,
    nodes: &[(NodeId, u16)],
) -> Result<(Listeners, Vec<NodeAddress>), Failure> {
    let mut listeners = Vec::new();
    let mut addresses = Vec::new();
    for (index, &(id, port)) in nodes.iter().enumerate() {
        let opened = listener::listen(&options.listen, port).map_err(Failure::Listen)?;
        let port = opened[0].local_addr().map_err(|error| Failure::Listen(error.to_string()))?.port();
        let (host, port) = match &options.advertise {
            Some((host, first)) if role == Role::Broker => (host.clone(), first.saturating_add(index as u16)),
            Some((host, _)) => (host.clone(), port),
            None => (listener::advertised_host(&options.listen), port),
        };
        listeners.extend(opened.into_iter().map(|listener| ((id, role), listener)));
        addresses.push(NodeAddress { id, host, port });
    }
    Ok((listeners, addresses))
}

/// Runs nodes until they are stopped. Restarts them from their store after a crash.
pub fn run_nodes(
    resources: &mut Resources,
    nodes: &[NodeConfig],
    topics: &[(String, u32)],
    trace_directory: &Path,
    ready: impl Fn() + Clone + 'static,
) -> Result<(), String> {
    let mut attempt = 0;
    let result = supervisor::supervise(trace_directory, || {
        attempt += 1;
        if let Some(actions) = &mut resources.actions {
            actions.abandon();
        }
        resources.http.abandon();
        resources.store.abandon_calls();
        let mut world = World::new(nodes[0].seed.wrapping_add(attempt));
        world.set_wall(clock::wall());
        // The cluster can have nodes in other processes.
        world.allow_peers();
        for node in nodes {
            // A new seed gives the restarted node new random ids.
            world.boot(NodeConfig { seed: node.seed.wrapping_add(attempt), ..node.clone() }, Disk::External);
        }
        let topics = topics.iter().map(|(name, partitions)| NewTopic::new(name, *partitions as i32)).collect();
        Host::new(resources, world, topics, ready.clone()).run()
    });
    if let Some(actions) = &mut resources.actions {
        actions.abandon();
    }
    result
}

/// The node id in the configs.
fn node_id(configs: &BTreeMap<String, String>) -> Option<NodeId> {
    let value = configs.get("node.id").or_else(|| configs.get("broker.id"))?;
    value.trim().parse().ok().map(NodeId)
}

/// Reads the connection limits from configs that have been validated.
fn limits(configs: &BTreeMap<String, String>) -> Result<Limits, String> {
    let number = |key: &str, default: i64| {
        configs.get(key).map_or(default, |text| text.trim().parse().expect("the config is valid"))
    };
    let max_connections = number("max.connections", i64::from(i32::MAX));
    if max_connections == 0 {
        return Err("--config max.connections must be at least 1".to_owned());
    }
    Ok(Limits {
        max_request_bytes: number("socket.request.max.bytes", 100 << 20) as usize,
        max_connections: max_connections as usize,
        max_idle: u64::try_from(number("connections.max.idle.ms", 600_000)).ok().map(Duration::from_millis),
        max_queued_bytes: usize::try_from(number("queued.max.request.bytes", -1)).unwrap_or(usize::MAX),
    })
}

/// The first signal stops the node cleanly, the second one ends the process.
fn stop_on_signal(waker: Arc<mio::Waker>) -> Result<Arc<AtomicBool>, String> {
    let stop = Arc::new(AtomicBool::new(false));
    let is_stopping = stop.clone();
    ctrlc::set_handler(move || {
        if is_stopping.swap(true, Ordering::Relaxed) {
            std::process::exit(130);
        }
        let _ = waker.wake();
    })
    .map_err(|error| format!("cannot handle signals: {error}"))?;
    Ok(stop)
}

/// Returns a random seed without a dependency: the standard library seeds `RandomState` from the operating system.
pub fn random_seed() -> u64 {
    use std::hash::{BuildHasher, RandomState};
    RandomState::new().hash_one(clock::wall())
}
