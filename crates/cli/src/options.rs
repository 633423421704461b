//! The options, and the checks and defaults that depend on several of them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use clap::Parser;
use shore_base::{Collect, NodeId};
use shore_broker::{Durability, Listener, Role};
use shore_tools::rest::Credentials;
use shore_wire::security::{Password, SecurityProtocol};

use crate::listeners::{self, Addresses, DEFAULT_PORT};
use crate::security::{self, SecurityArgs, TlsFiles};
use crate::values::{
    ListenAddress, durability_parser, parse_address, parse_broker, parse_bytes, parse_config, parse_count,
    parse_credentials, parse_host_port, parse_port, parse_topic,
};
use crate::{AFTER_HELP, Host};

const DEFAULT_UI_PORT: u16 = 9080;

// The doc comments are the help text. They keep their line breaks, because clap needs another dependency to wrap lines.
/// Start a cluster and serve it until Ctrl-C
#[derive(Parser)]
#[command(args_override_self = true, after_help = AFTER_HELP)]
pub struct ServeArgs {
    /// The port to listen on; 0 picks a free one [default: 9092]
    #[arg(long, value_parser = parse_port)]
    port: Option<u16>,

    /// The IP address to listen on; `shore serve` accepts several
    /// [default: 127.0.0.1, and in `shore serve` also ::1]
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address, verbatim_doc_comment)]
    listen: Vec<ListenAddress>,

    /// The address that clients are told to connect to
    /// [default: the address of --listen or the local host, and the port]
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_host_port, verbatim_doc_comment)]
    advertise: Option<(String, u16)>,

    /// Store the cluster in this directory instead of in memory. In `shore serve`,
    /// it can be the log directory of a single-node Apache Kafka cluster
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath, verbatim_doc_comment)]
    #[arg(allow_hyphen_values = true)]
    data: Option<PathBuf>,

    /// What acknowledged records survive: nothing (memory), a killed process
    /// (written) or a power loss (synced) [default: written with --data,
    /// otherwise memory]
    #[arg(long, value_name = "LEVEL", value_parser = durability_parser(), hide_possible_values = true)]
    #[arg(verbatim_doc_comment)]
    durability: Option<Durability>,

    /// Without --data, the maximum size of all logs; above it, the oldest
    /// segments are deleted, except those of internal and compacted topics.
    /// With --data, the size of the cache. Accepts the suffixes K, M and G
    /// [default: 256M with --data, otherwise 1G]
    #[arg(long, value_name = "BYTES", value_parser = parse_bytes, verbatim_doc_comment)]
    memory_ceiling: Option<u64>,

    /// Start this many brokers, with the ids 1 to COUNT, on consecutive ports
    /// [default: 1, or as many as --data has]
    #[arg(long = "brokers", value_name = "COUNT", value_parser = parse_count, conflicts_with = "brokers")]
    #[arg(verbatim_doc_comment)]
    broker_count: Option<u16>,

    /// Start this broker; can be repeated (only in `shore serve`)
    #[arg(long = "broker", value_name = "ID:PORT", value_parser = parse_broker)]
    brokers: Vec<(NodeId, u16)>,

    /// Let the brokers of --broker join the cluster of this controller, which
    /// can be an Apache Kafka controller (only in `shore serve`)
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_host_port, conflicts_with = "controller_port")]
    #[arg(verbatim_doc_comment)]
    join: Option<(String, u16)>,

    /// Let brokers of other processes, including Apache Kafka's, join this
    /// cluster. The controllers listen on this port and the following ones
    /// (only in `shore serve`)
    #[arg(long, value_name = "PORT", value_parser = parse_port, verbatim_doc_comment)]
    controller_port: Option<u16>,

    /// Create this topic if it does not exist; can be repeated
    #[arg(long = "topic", value_name = "NAME:PARTITIONS", value_parser = parse_topic, allow_hyphen_values = true)]
    topics: Vec<(String, u32)>,

    #[command(flatten)]
    security: SecurityArgs,

    /// Read actions from standard input, one per line, such as `kill-node node=2`
    /// or `cut-link from=outside to=2`, and print `ok` or `error: REASON` for each
    /// when it is done, or after 60 s. Then the next action begins
    #[arg(long, value_name = "-", value_parser = ["-"], hide_possible_values = true, verbatim_doc_comment)]
    actions: Option<String>,

    /// Stop when standard input is closed. With a pipe, the cluster then ends with
    /// the test process that has started it, even if that is killed
    #[arg(long, conflicts_with = "actions", verbatim_doc_comment)]
    stop_at_eof: bool,

    /// Serve the page, which shows this cluster and its clients, and gives
    /// advice; 0 picks a free port [default: 9080, or 0 with --port 0]
    #[arg(long, value_name = "PORT", value_parser = parse_port, verbatim_doc_comment)]
    ui: Option<Option<u16>>,

    /// Serve a REST proxy with the API of @upstash/kafka on this port, and
    /// /actions, /rules, /records, /lag, /advice and /reset for tests; 0 picks a
    /// free one
    #[arg(long, value_name = "PORT", value_parser = parse_port, verbatim_doc_comment)]
    http: Option<u16>,

    /// The credentials for --http. --schema-registry and --connect need them too
    /// if the cluster has logins or ACLs, or if --http is missing
    /// [default: random ones, which the ready line shows]
    #[arg(long, value_name = "USER:PASSWORD", allow_hyphen_values = true, verbatim_doc_comment)]
    http_auth: Option<String>,

    /// Serve a schema registry with Confluent's API on this port; 0 picks a
    /// free one
    #[arg(long, value_name = "PORT", value_parser = parse_port, verbatim_doc_comment)]
    schema_registry: Option<u16>,

    /// Run a worker of Kafka Connect, and serve its REST API on this port;
    /// 0 picks a free one
    #[arg(long, value_name = "PORT", value_parser = parse_port, verbatim_doc_comment)]
    connect: Option<u16>,

    /// The IP address on which --ui, --http, --schema-registry and --connect
    /// listen [default: 127.0.0.1]
    #[arg(long, value_name = "ADDRESS", verbatim_doc_comment)]
    http_listen: Option<IpAddr>,

    /// Let HTTP clients use this host name, such as that of a container; can be
    /// repeated [default: only local names, and the address of --http-listen]
    #[arg(long = "allow-host", value_name = "NAME", verbatim_doc_comment)]
    allowed_hosts: Vec<String>,

    /// Set a broker config, as in server.properties; can be repeated
    #[arg(long = "config", value_name = "KEY=VALUE")]
    configs: Vec<String>,
}

/// The validated options, with their defaults filled in.
#[derive(Clone, Debug, PartialEq)]
pub struct ServeOptions {
    /// The port of the first broker. 0 picks a free one.
    pub port: u16,
    /// The listeners of the first broker, and then that of the first controller if other processes may connect to it.
    /// Port 0 picks a free one, and the advertised port 0 means the real one. An empty host means `listen`.
    pub listeners: Vec<Listener>,
    /// Whether `--config` has `listeners`.
    pub has_own_listeners: bool,
    /// Empty for localhost. [`Host::Npm`] gets at most one.
    pub listen: Vec<IpAddr>,
    /// A host name to listen on instead. Only [`Host::Npm`] gets one.
    pub listen_name: Option<String>,
    /// The host and port that clients are told for the first broker.
    pub advertise: Option<(String, u16)>,
    /// Ids and ports. If this is empty, the brokers stored in the directory start, or else a single broker.
    pub brokers: Vec<(NodeId, u16)>,
    /// A controller of the external cluster that the brokers join.
    pub join: Option<(String, u16)>,
    /// `None` keeps the cluster in memory.
    pub data: Option<PathBuf>,
    /// Always `Memory` without `data`.
    pub durability: Durability,
    /// In bytes: the size of the cache with `data`, and otherwise that of all logs.
    pub memory_ceiling: u64,
    /// Unique names, each with its number of partitions.
    pub topics: Vec<(String, u32)>,
    /// Unique names with their passwords. The host creates these users at each start.
    pub users: Vec<(String, Password)>,
    /// The names for which the host issues client certificates.
    pub client_certificates: Vec<String>,
    pub tls_files: TlsFiles,
    /// Broker configs, which the host still has to check.
    pub configs: BTreeMap<String, String>,
    /// Whether to read actions from standard input.
    pub reads_actions: bool,
    pub stops_at_eof: bool,
    /// `None` without `--ui`.
    pub ui_port: Option<u16>,
    /// `None` for no REST proxy.
    pub http_port: Option<u16>,
    /// `None` lets the host choose random ones.
    pub http_credentials: Option<Credentials>,
    /// Whether the schema registry and Kafka Connect need the credentials too, and not only the REST proxy.
    pub protects_all_http_ports: bool,
    /// `None` without `--schema-registry`.
    pub registry_port: Option<u16>,
    /// `None` without `--connect`.
    pub connect_port: Option<u16>,
    /// The address of all HTTP ports.
    pub http_listen: IpAddr,
    /// The names that the Host header of an HTTP request may have, beside the local ones.
    pub allowed_hosts: Vec<String>,
}

impl ServeOptions {
    /// Whether `--broker` or `--brokers` starts this broker.
    pub fn has_broker(&self, id: NodeId) -> bool {
        self.brokers.iter().any(|(broker, _)| *broker == id)
    }

    /// Whether ACLs are on.
    pub fn has_authorizer(&self) -> bool {
        shore_broker::has_authorizer(&self.configs)
    }

    /// Whether clients need logins, certificates or permissions.
    pub fn is_restricted(&self) -> bool {
        self.has_authorizer() || self.listeners.iter().any(|listener| listener.authenticates(&self.configs))
    }
}

impl ServeArgs {
    pub(crate) fn into_options(self, host: Host) -> Result<ServeOptions, String> {
        match host {
            Host::Native => self.check_native_support()?,
            Host::Npm => self.check_npm_support()?,
        }
        let security = self.security.parse(self.schema_registry.is_some())?;
        let configs: Vec<_> = self.configs.iter().map(|text| parse_config(text)).collect::<Result<_, _>>()?;
        let configs = configs.into_iter().collect_map();
        security::check_config_names(&configs)?;
        let has_own_listeners = configs.contains_key("listeners");
        let mut configs = security.options.configs(self.port.unwrap_or(DEFAULT_PORT), configs)?;
        let addresses = Addresses {
            port: self.port,
            controller_port: self.controller_port,
            advertise: self.advertise.as_ref(),
            has_listen: !self.listen.is_empty(),
            has_join: self.join.is_some(),
        };
        let listeners = listeners::resolve(&configs, &addresses)?;
        if host == Host::Npm && listeners.iter().any(|listener| listener.role == Role::Controller) {
            return Err("the npm package does not support a port for the controller; use `shore serve`".to_owned());
        }
        let port = listeners[0].port;
        if configs.contains_key("advertised.listeners") {
            configs.entry("listeners".to_owned()).or_insert_with(|| format!("PLAINTEXT://:{port}"));
        }
        let brokers = match self.broker_count {
            Some(count) => consecutive_brokers(count, port)?,
            None => self.brokers,
        };
        let mut ids = BTreeSet::new();
        if let Some((id, _)) = brokers.iter().find(|(id, _)| !ids.insert(*id)) {
            return Err(format!("--broker {id} is given twice; give each broker its own id"));
        }
        // The first --topic with a name creates the topic, so it exists for the later ones.
        let mut names = BTreeSet::new();
        let topics = self.topics.into_iter().filter(|(name, _)| names.insert(name.clone())).collect();
        if self.join.is_some() && brokers.is_empty() {
            return Err("--join needs --broker ID:PORT with an id that the cluster does not have".to_owned());
        }
        if self.join.is_some() && listeners::controller_listener(&configs)?.protocol != SecurityProtocol::Plaintext {
            let way_out = "give it CONTROLLER:PLAINTEXT in --config listener.security.protocol.map";
            return Err(format!("--join supports only a controller without TLS and SASL; {way_out}"));
        }
        let has_data = self.data.is_some();
        let durability = self.durability.unwrap_or(if has_data { Durability::Written } else { Durability::Memory });
        if !has_data && durability != Durability::Memory {
            return Err("--durability written and synced need --data".to_owned());
        }
        let has_http_port = self.http.or(self.schema_registry).or(self.connect).is_some();
        if !has_http_port && self.ui.is_none() && (self.http_listen.is_some() || !self.allowed_hosts.is_empty()) {
            return Err("--http-listen and --allow-host need --ui, --http, --schema-registry or --connect".to_owned());
        }
        if !has_http_port && self.http_auth.is_some() {
            return Err("--http-auth needs --http, --schema-registry or --connect".to_owned());
        }
        let mut allowed_hosts = self.allowed_hosts;
        let own_address = self.http_listen.filter(|address| !address.is_unspecified());
        allowed_hosts.extend(own_address.map(|address| SocketAddr::new(address, 0).to_string()));
        let mut options = ServeOptions {
            port,
            listeners,
            has_own_listeners,
            listen: self.listen.iter().filter_map(ListenAddress::ip).collect(),
            listen_name: self.listen.iter().find_map(ListenAddress::name).map(str::to_owned),
            advertise: self.advertise,
            brokers,
            join: self.join,
            data: self.data,
            durability,
            memory_ceiling: self.memory_ceiling.unwrap_or(if has_data { 256 << 20 } else { 1 << 30 }),
            topics,
            users: security.users,
            client_certificates: security.options.client_certificates,
            tls_files: security.tls_files,
            configs,
            reads_actions: self.actions.is_some(),
            stops_at_eof: self.stop_at_eof,
            ui_port: self.ui.map(|given| given.unwrap_or(if port == 0 { 0 } else { DEFAULT_UI_PORT })),
            http_port: self.http,
            http_credentials: self.http_auth.as_deref().map(parse_credentials).transpose()?,
            protects_all_http_ports: self.http_auth.is_some() && self.http.is_none(),
            registry_port: self.schema_registry,
            connect_port: self.connect,
            http_listen: self.http_listen.unwrap_or(Ipv4Addr::LOCALHOST.into()),
            allowed_hosts,
        };
        // Otherwise these ports would be a way around the logins and the ACLs.
        options.protects_all_http_ports |= options.is_restricted();
        Ok(options)
    }

    fn check_native_support(&self) -> Result<(), String> {
        match self.listen.iter().find_map(ListenAddress::name) {
            Some(name) => Err(format!("--listen {name}: `shore serve` does not resolve names; use an IP address")),
            None => Ok(()),
        }
    }

    fn check_npm_support(&self) -> Result<(), String> {
        let reject = |what: &str, way_out: &str| Err(format!("the npm package does not support {what}; use {way_out}"));
        if self.join.is_some() {
            return reject("--join", "`shore serve`");
        }
        if self.controller_port.is_some() {
            return reject("--controller-port", "`shore serve`");
        }
        if !self.brokers.is_empty() {
            return reject("--broker", "--brokers COUNT with --port, or `shore serve`");
        }
        if self.listen.len() > 1 {
            return reject("more than one --listen", "0.0.0.0 or :: for all addresses");
        }
        if self.memory_ceiling == Some(0) {
            return reject("--memory-ceiling 0", "a larger size");
        }
        Ok(())
    }
}

/// Returns the ids and ports for `--brokers`. With port 0, each broker picks a free port.
fn consecutive_brokers(count: u16, first_port: u16) -> Result<Vec<(NodeId, u16)>, String> {
    if first_port.checked_add(count - 1).is_none() {
        return Err(format!("--port {first_port} is too large for {count} brokers; choose a lower one"));
    }
    let port = |index| if first_port == 0 { 0 } else { first_port + index };
    Ok((0..count).map(|index| (NodeId(i32::from(index) + 1), port(index))).collect())
}
