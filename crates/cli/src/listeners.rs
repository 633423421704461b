//! Combines the config `listeners` with the options that also name addresses.

use std::collections::BTreeMap;

use shore_broker::{Listener, Role, configured_listeners};

pub(crate) const DEFAULT_PORT: u16 = 9092;

/// The options that name addresses.
pub(crate) struct Addresses<'a> {
    pub port: Option<u16>,
    pub controller_port: Option<u16>,
    pub advertise: Option<&'a (String, u16)>,
    pub has_listen: bool,
    pub has_join: bool,
}

/// Returns the value of [`crate::ServeOptions::listeners`].
pub(crate) fn resolve(configs: &BTreeMap<String, String>, options: &Addresses<'_>) -> Result<Vec<Listener>, String> {
    let mut configs = configs.clone();
    let default = format!("PLAINTEXT://:{}", options.port.unwrap_or(DEFAULT_PORT));
    configs.entry("listeners".to_owned()).or_insert(default);
    let mut listeners = configured_listeners(&configs)?;
    listeners.sort_by_key(|listener| listener.role);
    check_conflicts(&configs, &listeners, options)?;
    for listener in &mut listeners {
        if listener.advertised_port == listener.port {
            listener.advertised_port = 0;
        }
        if options.port == Some(0) {
            listener.port = 0;
        }
    }
    if let Some(port) = options.controller_port {
        listeners.push(Listener { port, ..controller_listener(&configs)? });
    }
    if let Some((host, port)) = options.advertise {
        listeners[0].advertised_port = *port;
        for listener in &mut listeners {
            listener.advertised_host.clone_from(host);
        }
    }
    Ok(listeners)
}

/// The name and the protocol that the configs give to the listener of the controllers.
pub(crate) fn controller_listener(configs: &BTreeMap<String, String>) -> Result<Listener, String> {
    let names = configs.get("controller.listener.names").and_then(|names| names.split(',').next());
    let name = names.unwrap_or("CONTROLLER").trim();
    let of_brokers = configs.get("listeners").map_or("PLAINTEXT://:0", String::as_str);
    let mut configs = configs.clone();
    configs.insert("listeners".to_owned(), format!("{of_brokers},{name}://:0"));
    Ok(configured_listeners(&configs)?.pop().expect("the config has an entry"))
}

fn check_conflicts(
    configs: &BTreeMap<String, String>,
    listeners: &[Listener],
    options: &Addresses<'_>,
) -> Result<(), &'static str> {
    let count = |role| listeners.iter().filter(|listener| listener.role == role).count();
    let Some(first) = listeners.first() else { return Err("--config listeners is empty; leave it out") };
    if options.port.is_some_and(|port| port != 0 && port != first.port) {
        return Err("--config listeners has the ports; leave out --port, or use --port 0 for free ones");
    }
    if options.advertise.is_some() && (count(Role::Broker) > 1 || configs.contains_key("advertised.listeners")) {
        return Err("--advertise is for a single listener; put all addresses into --config advertised.listeners");
    }
    if options.has_listen && listeners.iter().all(|listener| !listener.host.is_empty()) {
        return Err("--config listeners has a host for each listener; leave out --listen");
    }
    match count(Role::Controller) {
        2.. => Err("--config listeners has several listeners for the controllers; keep one"),
        1 if options.controller_port.is_some() => {
            Err("--config listeners has the port of the controllers; leave out --controller-port")
        }
        1 if options.has_join => Err("--join starts no controller; remove its entry from --config listeners"),
        _ => Ok(()),
    }
}
