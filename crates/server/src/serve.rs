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
    CONTROLLERS, ListenerId, Node, NodeAddress, NodeConfig, Role, check_static_configs, default_configs, node_directory,
};
use shore_cli::ServeOptions;
use shore_client::calls::NewTopic;
use shore_live::{Address, Live, PAGE_SERVICE};
use shore_sim::layout::{FIRST_BROKER, choose_controllers, fixed_node_configs};
use shore_sim::{CONNECT_SERVICE, Disk, World};
use shore_tools::rest::Credentials;
use shore_tools::rest::http::{Access, PageAccess};
use shore_wire::security::Secret;

use crate::actions::Actions;
use crate::application_files::ApplicationFiles;
use crate::buffers::Buffers;
use crate::directory::{Directory, Owner};
use crate::host::{Host, Limits, Listeners, Resources};
use crate::http::Service;
use crate::join::ExternalCluster;
use crate::page::{self, Page};
use crate::ports::{self, Port};
use crate::private_directory::create_private;
use crate::security::{self, Security};
use crate::store::Store;
use crate::{clock, join, log_line, supervisor};

/// The default node id.
pub const NODE: NodeId = FIRST_BROKER;

/// Limits that protect the memory of the process. `--config` overrides them.
const DEFAULT_LIMITS: [(&str, &str); 3] =
    [("connections.max.idle.ms", "600000"), ("max.connections", "10000"), ("queued.max.request.bytes", "268435456")];

/// Configs that `--config` rejects, and the option to use instead.
const UNSUPPORTED_CONFIGS: [(&str, &str); 3] =
    [("log.dir", "--data"), ("log.dirs", "--data"), ("metadata.log.dir", "--data")];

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
    if let Some(data) = options.data.as_deref().filter(|_| options.is_restricted()) {
        // Readable log files would bypass the logins and ACLs. If this fails, `Directory::open` reports why.
        let _ = create_private(data);
    }
    let page = options.ui_port.map(|_| Page::find()).transpose().map_err(Failure::Usage)?;
    let directory = options.data.as_deref().map(Directory::open).transpose()?;
    let directory = directory.as_ref();
    let brokers = brokers(options, directory)?;
    let configs = static_configs(options, brokers.len()).map_err(Failure::Usage)?;
    let limits = limits(&configs).map_err(Failure::Usage)?;
    // The usual limit on open files is lower than `max.connections`.
    let _ = rlimit::increase_nofile_limit(limits.max_connections as u64 + 1_000);

    let (cluster, listeners) = Cluster::open(options, directory, &brokers)?;
    let credentials = options
        .http_credentials
        .clone()
        .unwrap_or_else(|| Credentials { user: "shore".to_owned(), password: random_token() });
    let mut resources = open_resources(options, &cluster, listeners, limits)?;
    let http_words = open_http_ports(options, &mut resources, &credentials, page)?;
    let nodes = cluster.node_configs(options, configs)?;
    for node in &nodes {
        Node::new(node.clone(), Instant::ZERO, clock::wall()).map_err(|error| Failure::Usage(error.into()))?;
    }
    if let Some(directory) = directory {
        directory.save_brokers(&cluster.broker_ids())?;
    }

    // Apache Kafka refuses a log directory with a folder that is not a partition.
    let own_directory = directory.filter(|directory| !directory.is_of_apache_kafka()).map(Directory::path);
    let broker = nodes.last().expect("a cluster has a broker");
    resources.security = Security::new(options, &cluster.ports, broker, own_directory).map_err(Failure::Usage)?;
    security::log_access(options, &cluster.ports);

    resources.page_address = options.ui_port.map(|_| page_address(&cluster, &resources.security));
    let ready_line = ready_line(options, &cluster, &resources.security) + &http_words + "\n";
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
    ports: Vec<Port>,
    /// The addresses of the first listener.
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
        let controller_ids = if external.is_some() { Vec::new() } else { controllers(directory, brokers)? };
        let (ports, listeners) = ports::open(options, brokers, &controller_ids)?;
        let brokers = advertised(&ports, ListenerId::FIRST);
        let controller_addresses = advertised(&ports, ListenerId::Controller);
        let id = owner.as_ref().map_or(new_cluster_id, |owner| owner.cluster_id);
        Ok((Self { id, seed, owner, external, ports, brokers, controller_ids, controller_addresses }, listeners))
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
            secret: random_secret(),
        };
        let mut nodes = match &self.external {
            Some(ExternalCluster { controllers, .. }) => {
                if let Some(id) = controllers.iter().map(|node| node.id).find(|id| options.has_broker(*id)) {
                    return Err(Failure::Usage(format!("--broker {id}: a controller of the cluster has this id")));
                }
                base.join(&self.brokers, controllers)
            }
            // Other processes can join through these listeners, so the cluster may grow.
            None if !self.controller_addresses.is_empty() => base.cluster(&self.brokers, &self.controller_addresses),
            None => fixed_node_configs(base, &self.brokers, &self.controller_ids),
        };
        for node in &mut nodes {
            let own = self.ports.iter().filter(|port| port.node == node.node_id && port.id.role() == Role::Broker);
            let listeners: Vec<_> = own.map(|port| port.listener.clone()).collect();
            node.set_listeners(&listeners);
        }
        Ok(nodes)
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

/// Sets up everything that the event loop waits for: sockets, signals, standard input and the store.
fn open_resources(
    options: &ServeOptions,
    cluster: &Cluster,
    listeners: Listeners,
    limits: Limits,
) -> Result<Resources, Failure> {
    let crash = |error: std::io::Error| Failure::Crash(error.to_string());
    let poll = Poll::new().map_err(crash)?;
    let waker = Resources::waker(&poll).map_err(crash)?;
    let stop = stop_on_signal(waker.clone()).map_err(Failure::Crash)?;
    if options.stops_at_eof {
        stop_at_end_of_input(stop.clone(), waker.clone());
    }
    let actions = options.reads_actions.then(|| Actions::from_stdin(waker.clone())).transpose().map_err(crash)?;
    let buffers = Buffers::default();
    let store = match &cluster.owner {
        Some(owner) => {
            let nodes: BTreeSet<NodeId> = cluster.broker_ids().iter().chain(&cluster.controller_ids).copied().collect();
            Store::files(&owner.root, &nodes, &buffers, &waker).map_err(crash)?
        }
        None => Store::memory(),
    };
    let mut resources = Resources::new(poll, waker, listeners, store, buffers, stop, limits).map_err(crash)?;
    resources.actions = actions;
    resources.store_root = cluster.owner.as_ref().map(|owner| owner.root.clone());
    resources.gives_advice = options.ui_port.or(options.http_port).is_some();
    resources.users.clone_from(&options.users);
    resources.needs_connect_worker = options.connect_port.is_some();
    if let Some(directory) = &options.data {
        let files = ApplicationFiles::read(directory, options.durability).map_err(Failure::Directory)?;
        resources.application_files = Some(files);
    }
    Ok(resources)
}

/// Returns their part of the ready line.
fn open_http_ports(
    options: &ServeOptions,
    resources: &mut Resources,
    credentials: &Credentials,
    page: Option<Page>,
) -> Result<String, Failure> {
    let access = Access { allowed_hosts: options.allowed_hosts.clone(), ..Access::default() };
    let mut listen = |port: u16, service: Service| {
        resources
            .http
            .listen((options.http_listen, port).into(), service, resources.waker.clone())
            .map_err(Failure::Listen)
    };
    let shared_credentials = options.protects_all_http_ports.then(|| credentials.clone());
    let services = [
        (options.registry_port, shore_registry::NAME, "schema-registry", shared_credentials.clone()),
        (options.connect_port, CONNECT_SERVICE, "connect", shared_credentials),
        (options.http_port, "rest", "http", Some(credentials.clone())),
    ];
    let mut words = String::new();
    let mut needs_credentials = false;
    for (port, name, option, credentials) in services {
        let Some(port) = port else { continue };
        needs_credentials |= credentials.is_some();
        let url = listen(port, Service { name, option, access: Access { credentials, ..access.clone() }, page: None })?;
        words += &format!(" {option}={url}");
    }
    if needs_credentials && options.http_credentials.is_none() {
        words += &format!(" http-auth={}:{}", credentials.user, credentials.password);
    }
    if let Some(port) = options.ui_port {
        let token = page::token(port);
        let access = Access { page: Some(PageAccess { token: token.clone(), start_id: random_token() }), ..access };
        let url = listen(port, Service { name: PAGE_SERVICE, option: "ui", access, page })?;
        log_line(format_args!("open the page at {url}/?token={token}"));
        words += &format!(" ui={url}/?token={token}");
    }
    Ok(words)
}

fn page_address(cluster: &Cluster, security: &Security) -> Address {
    let first = cluster.ports.iter().find(|port| port.id == ListenerId::FIRST).expect("a cluster has a broker");
    let (mechanism, ca_file) = &security.client_settings;
    Address {
        bootstrap: join_addresses(&cluster.brokers[..1]),
        protocol: first.listener.protocol.to_string(),
        mechanism: mechanism.map(|mechanism| mechanism.name().to_owned()),
        ca_file: ca_file.as_ref().map(|path| path.display().to_string()),
    }
}

/// Without the part of the HTTP ports.
fn ready_line(options: &ServeOptions, cluster: &Cluster, security: &Security) -> String {
    let data = options.data.as_ref().map_or("memory".to_owned(), |path| path.display().to_string());
    let mut line = format!("shore ready: {} cluster={} data={data}", join_addresses(&cluster.brokers), cluster.id);
    for port in cluster.ports.iter().filter(|port| port.node == cluster.brokers[0].id) {
        if matches!(port.id, ListenerId::Broker(1..)) {
            let addresses = join_addresses(&advertised(&cluster.ports, port.id));
            line += &format!(" listener.{}={addresses}", port.listener.name);
        }
    }
    line += &security.ready_line_suffix;
    if !cluster.controller_addresses.is_empty() {
        line += &format!(" controllers={}", join_addresses(&cluster.controller_addresses));
    }
    line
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

/// The addresses of one listener on all nodes.
fn advertised(ports: &[Port], id: ListenerId) -> Vec<NodeAddress> {
    ports.iter().filter(|port| port.id == id).map(Port::advertised).collect()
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
        loop {
            attempt += 1;
            let (world, live) = start_world(resources, nodes, attempt);
            let topics = topics.iter().map(|(name, partitions)| NewTopic::new(name, *partitions as i32)).collect();
            Host::new(resources, world, live, topics, ready.clone()).run()?;
            if resources.reset_request.is_none() || resources.stop.load(Ordering::Relaxed) {
                return Ok(());
            }
            resources.store.clear_memory();
        }
    });
    if let Some(actions) = &mut resources.actions {
        actions.abandon();
    }
    result
}

/// Forgets the previous world, and boots the nodes in a new one.
fn start_world(resources: &mut Resources, nodes: &[NodeConfig], attempt: u64) -> (World, Option<Live>) {
    if let Some(actions) = &mut resources.actions {
        actions.abandon();
    }
    resources.http.abandon(resources.reset_request);
    resources.store.abandon_calls();
    let mut world = World::new(nodes[0].seed.wrapping_add(attempt));
    world.set_wall(clock::wall());
    // The cluster can have nodes in other processes.
    world.allow_peers();
    world.set_host_files(resources.store.reader(resources.store_root.as_deref()));
    let mut live = resources.gives_advice.then(|| Live::start(&mut world));
    if let Some((live, address)) = live.as_mut().zip(resources.page_address.clone()) {
        live.enable_page(&mut world, address);
    }
    for node in nodes {
        // A new seed gives the restarted node new random ids.
        world.boot(NodeConfig { seed: node.seed.wrapping_add(attempt), ..node.clone() }, Disk::External);
    }
    (world, live)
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

fn stop_at_end_of_input(stop: Arc<AtomicBool>, waker: Arc<mio::Waker>) {
    std::thread::spawn(move || {
        let _ = std::io::copy(&mut std::io::stdin(), &mut std::io::sink());
        stop.store(true, Ordering::Relaxed);
        let _ = waker.wake();
    });
}

pub fn random_seed() -> u64 {
    u64::from_le_bytes(*random_secret().0.first_chunk().expect("a secret has 32 bytes"))
}

/// 32 hexadecimal digits.
pub fn random_token() -> String {
    random_secret().0[..16].iter().map(|byte| format!("{byte:02x}")).collect()
}

pub fn random_secret() -> Secret {
    let mut secret = Secret::default();
    getrandom::fill(&mut secret.0).expect("the operating system has random numbers");
    secret
}
