//! The listeners of a node, from the configs `listeners`, `advertised.listeners` and `listener.security.protocol.map`.
//!
//! All brokers of a host share one set of configs, which describes the first broker. For the others,
//! [`NodeConfig::listeners`] moves all ports by the same distance as the port of the first listener.

use std::sync::Arc;

use shore_wire::security::SecurityProtocol;

use super::policy::ClientCertificates;
use crate::config::{ConfigMap, broker_config_default, unknown_inter_broker_listener};
use crate::node_config::{ConfigError, NodeConfig, Role};

/// One of the listeners of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ListenerId {
    /// An index into [`NodeConfig::listeners`].
    Broker(u8),
    Controller,
}

impl ListenerId {
    /// The broker's first listener, which the clients of the world use by default.
    pub const FIRST: Self = Self::Broker(0);

    pub fn role(self) -> Role {
        match self {
            Self::Broker(_) => Role::Broker,
            Self::Controller => Role::Controller,
        }
    }
}

/// An entry of `listeners`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listener {
    /// In upper case.
    pub name: Arc<str>,
    pub role: Role,
    pub protocol: SecurityProtocol,
    /// The address to listen on. Empty if the config names none.
    pub host: String,
    pub port: u16,
    /// Empty if neither config names a host, until [`NodeConfig::listeners`] fills it in.
    pub advertised_host: String,
    pub advertised_port: u16,
}

pub(super) const MAP: &str = "listener.security.protocol.map";
const MAX_LISTENERS: usize = 32;

impl Listener {
    /// The limit on a frame before the login: `sasl.server.max.receive.size`. `None` without SASL.
    pub fn max_login_frame_bytes(&self, configs: &ConfigMap) -> Option<usize> {
        const LIMIT: &str = "sasl.server.max.receive.size";
        let limit = listener_config(configs, &self.name, LIMIT).or(broker_config_default(LIMIT));
        limit.filter(|_| self.protocol.has_sasl())?.parse().ok()
    }

    /// Whether a login or a certificate gives the clients of this listener their principals.
    pub fn authenticates(&self, configs: &ConfigMap) -> bool {
        let certificates = ClientCertificates::of(configs, &self.name, self.protocol);
        self.protocol.has_sasl() || certificates != ClientCertificates::Ignored
    }

    /// The names in `sasl.enabled.mechanisms`, in upper case. Empty without SASL.
    pub fn mechanism_names(&self, configs: &ConfigMap) -> Vec<String> {
        const MECHANISMS: &str = "sasl.enabled.mechanisms";
        let names = listener_config(configs, &self.name, MECHANISMS).or(broker_config_default(MECHANISMS));
        items(names.filter(|_| self.protocol.has_sasl()).unwrap_or_default()).map(str::to_ascii_uppercase).collect()
    }
}

impl NodeConfig {
    /// The listeners of the broker. The first has the node's advertised address. The configs must be valid.
    pub fn listeners(&self) -> Vec<Listener> {
        let mut listeners = configured_listeners(&self.static_configs).unwrap_or_default();
        listeners.retain(|listener| listener.role == Role::Broker);
        if listeners.is_empty() {
            listeners.push(default_listener(&self.static_configs, "PLAINTEXT", Role::Broker, self.advertised_port));
        }
        let distance = self.advertised_port.wrapping_sub(listeners[0].advertised_port);
        for (index, listener) in listeners.iter_mut().enumerate() {
            listener.port = listener.port.wrapping_add(distance);
            listener.advertised_port = listener.advertised_port.wrapping_add(distance);
            if index == 0 || listener.advertised_host.is_empty() {
                listener.advertised_host.clone_from(&self.advertised_host);
            }
        }
        listeners
    }

    /// Gives this broker its own listeners, for example with the ports that its host has found free.
    pub fn set_listeners(&mut self, listeners: &[Listener]) {
        let Some(first) = listeners.first() else { return };
        self.advertised_host.clone_from(&first.advertised_host);
        self.advertised_port = first.advertised_port;
        if self.static_configs.contains_key("listeners") {
            self.static_configs.extend(listener_configs(listeners));
        }
    }

    /// The controllers' listener, without addresses. Those are in `controller.quorum.voters`.
    pub fn controller_listener(&self) -> Listener {
        controller_listener(&self.static_configs)
    }

    /// The listener to which other brokers connect.
    pub fn inter_broker_listener(&self) -> ListenerId {
        ListenerId::Broker(inter_broker_index(&self.static_configs, &self.listeners()) as u8)
    }

    /// The index of the listener that the applications of a world use, unless they name another one.
    pub fn application_listener(&self) -> usize {
        application_index(&self.static_configs, &self.listeners())
    }
}

pub(super) fn controller_listener(configs: &ConfigMap) -> Listener {
    default_listener(configs, &controller_names(configs)[0], Role::Controller, 0)
}

/// A listener that needs no entry in `listeners`.
fn default_listener(configs: &ConfigMap, name: &str, role: Role, port: u16) -> Listener {
    Listener {
        name: name.into(),
        role,
        protocol: protocol_of(configs, name).unwrap_or(SecurityProtocol::Plaintext),
        host: String::new(),
        port,
        advertised_host: String::new(),
        advertised_port: port,
    }
}

pub(super) fn inter_broker_index(configs: &ConfigMap, of_broker: &[Listener]) -> usize {
    let name = inter_broker_name(configs);
    of_broker.iter().position(|listener| Some(&*listener.name) == name.as_deref()).unwrap_or(0)
}

/// The first listener. Under ACLs an application needs a principal of its own, so it is the first that authenticates.
pub(super) fn application_index(configs: &ConfigMap, of_broker: &[Listener]) -> usize {
    let authenticating = of_broker.iter().position(|listener| listener.authenticates(configs));
    authenticating.filter(|_| has_authorizer(configs)).unwrap_or(0)
}

/// Whether these static configs turn ACLs on.
pub fn has_authorizer(configs: &ConfigMap) -> bool {
    configs.get("authorizer.class.name").is_some_and(|class| !class.trim().is_empty())
}

/// The values of `listeners` and `advertised.listeners`.
pub(crate) fn listener_configs(listeners: &[Listener]) -> [(String, String); 2] {
    let join = |address: fn(&Listener) -> (&str, u16)| {
        let entries = listeners.iter().map(|listener| match address(listener) {
            (host, port) if host.contains(':') => format!("{}://[{host}]:{port}", listener.name),
            (host, port) => format!("{}://{host}:{port}", listener.name),
        });
        entries.collect::<Vec<_>>().join(",")
    };
    [
        ("listeners".to_owned(), join(|listener| (&listener.host, listener.port))),
        ("advertised.listeners".to_owned(), join(|listener| (&listener.advertised_host, listener.advertised_port))),
    ]
}

/// Reads and checks the listeners of these static configs, including that of the controller. Empty without the config
/// `listeners`.
pub fn configured_listeners(configs: &ConfigMap) -> Result<Vec<Listener>, ConfigError> {
    let controllers = controller_names(configs);
    let mut listeners: Vec<Listener> = Vec::new();
    for (name, host, port) in addresses(configs, "listeners")? {
        if listeners.iter().any(|other| port != 0 && other.port == port) {
            return Err(format!("listeners has the port {port} twice; each listener needs its own port").into());
        }
        let is_wildcard = matches!(&*host, "0.0.0.0" | "::");
        listeners.push(Listener {
            role: if controllers.contains(&name) { Role::Controller } else { Role::Broker },
            protocol: protocol_of(configs, &name)?,
            name: name.into(),
            advertised_host: if is_wildcard { String::new() } else { host.clone() },
            advertised_port: port,
            host,
            port,
        });
    }
    for (name, host, port) in addresses(configs, "advertised.listeners")? {
        let Some(listener) = listeners.iter_mut().find(|listener| *listener.name == name) else {
            return Err(format!("advertised.listeners has {name}, which is not in listeners; add it there").into());
        };
        if host == "0.0.0.0" {
            return Err("advertised.listeners cannot have the address 0.0.0.0; use one that clients can reach".into());
        }
        listener.advertised_host = host;
        listener.advertised_port = port;
    }
    if !listeners.is_empty() {
        check_broker_listeners(configs, &listeners)?;
        check_controller_listeners(configs, &listeners)?;
    }
    Ok(listeners)
}

/// In a secured cluster, the map must name the protocol of a controller's port. The default is PLAINTEXT, which would
/// let anybody create a user.
fn check_controller_listeners(configs: &ConfigMap, listeners: &[Listener]) -> Result<(), ConfigError> {
    let is_secured = listeners.iter().any(|listener| listener.protocol != SecurityProtocol::Plaintext);
    match listeners.iter().find(|listener| mapped_protocol(configs, &listener.name).is_none()) {
        Some(Listener { name, .. }) if is_secured => {
            Err(format!("No security protocol defined for the controller listener {name}; add it to {MAP}").into())
        }
        _ => Ok(()),
    }
}

fn check_broker_listeners(configs: &ConfigMap, listeners: &[Listener]) -> Result<(), ConfigError> {
    let of_broker = listeners.iter().filter(|listener| listener.role == Role::Broker);
    let names: Vec<&str> = of_broker.map(|listener| &*listener.name).collect();
    if names.is_empty() {
        return Err("listeners has only the controller's listener; add one for clients".into());
    }
    if listeners.len() > MAX_LISTENERS {
        return Err(format!("listeners can have at most {MAX_LISTENERS} entries").into());
    }
    match inter_broker_name(configs) {
        Some(name) if !names.contains(&&*name) => Err(unknown_inter_broker_listener(&names.join(",")).into()),
        _ => Ok(()),
    }
}

/// Reads a list such as `PLAINTEXT://:9092,SSL://[::1]:9093`.
fn addresses(configs: &ConfigMap, config: &str) -> Result<Vec<(String, String, u16)>, ConfigError> {
    let mut addresses: Vec<(String, String, u16)> = Vec::new();
    for entry in items(configs.get(config).map_or("", String::as_str)) {
        let parse = || {
            let (name, address) = entry.split_once("://").filter(|(name, _)| !name.is_empty())?;
            let (host, port) = address.rsplit_once(':')?;
            Some((name.to_ascii_uppercase(), host.trim_matches(['[', ']']).to_owned(), port.parse().ok()?))
        };
        let address = parse().ok_or_else(|| format!("{config} cannot have `{entry}`; write NAME://HOST:PORT"))?;
        if addresses.iter().any(|(name, ..)| *name == address.0) {
            return Err(format!("{config} has {} twice; each listener needs its own name", address.0).into());
        }
        addresses.push(address);
    }
    Ok(addresses)
}

fn protocol_of(configs: &ConfigMap, listener: &str) -> Result<SecurityProtocol, ConfigError> {
    match mapped_protocol(configs, listener) {
        Some(protocol) => SecurityProtocol::from_name(protocol).ok_or_else(|| {
            format!("{MAP} has the protocol {protocol}; use PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL").into()
        }),
        None if controller_names(configs).iter().any(|name| name == listener) => Ok(SecurityProtocol::Plaintext),
        None => Err(format!("No security protocol defined for listener {listener}; add it to {MAP}").into()),
    }
}

/// The listener's entry in `listener.security.protocol.map`.
pub(super) fn mapped_protocol<'a>(configs: &'a ConfigMap, listener: &str) -> Option<&'a str> {
    let map = configs.get(MAP).map(String::as_str).or(broker_config_default(MAP))?;
    let mut pairs = items(map).filter_map(|pair| pair.split_once(':'));
    pairs.find(|(name, _)| name.trim().eq_ignore_ascii_case(listener)).map(|(_, protocol)| protocol.trim())
}

/// Never empty.
pub(super) fn controller_names(configs: &ConfigMap) -> Vec<String> {
    let names = items(configs.get("controller.listener.names").map_or("", String::as_str));
    let names: Vec<String> = names.map(str::to_ascii_uppercase).collect();
    if names.is_empty() { vec!["CONTROLLER".to_owned()] } else { names }
}

/// `None` if the configs name no listener. Brokers then use the one named PLAINTEXT as in Kafka, or else the first.
fn inter_broker_name(configs: &ConfigMap) -> Option<String> {
    let name = configs.get("inter.broker.listener.name").or_else(|| configs.get("security.inter.broker.protocol"));
    let has_plaintext = || addresses(configs, "listeners").ok()?.into_iter().find(|(name, ..)| name == "PLAINTEXT");
    name.map(|name| name.trim().to_ascii_uppercase()).or_else(|| has_plaintext().map(|(name, ..)| name))
}

/// The value of a config for one listener: that of `listener.name.LISTENER.NAME`, or else that of `NAME`.
pub fn listener_config<'a>(configs: &'a ConfigMap, listener: &str, name: &str) -> Option<&'a str> {
    configs.get(&prefixed_name(listener, name)).or_else(|| configs.get(name)).map(|value| value.trim())
}

/// The name of a config that applies to one listener.
pub fn prefixed_name(listener: &str, name: &str) -> String {
    format!("listener.name.{}.{name}", listener.to_ascii_lowercase())
}

/// The items of a list that is separated by commas.
pub(crate) fn items(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|item| !item.is_empty())
}
