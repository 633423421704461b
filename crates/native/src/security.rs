//! The host's part of security: TLS and the limits before a login, the settings for clients, and warnings.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use shore_broker::{ClientCertificates, Listener, ListenerId, NodeAddress, NodeConfig, Role};
use shore_cli::{ClientFiles, ClientSettings, ServeOptions};
use shore_wire::security::SecurityProtocol;
use shore_wire::security::sasl::Mechanism;

use crate::ports::Port;
use crate::private_directory::PrivateDirectory;
use crate::{log_line, tls};

/// The directory of our CA, below `--data`.
const TLS_DIRECTORY: &str = "tls";

/// What the event loop needs for secured connections. The default has none.
#[derive(Default)]
pub struct Security {
    pub tls_servers: BTreeMap<ListenerId, tls::Server>,
    /// `sasl.server.max.receive.size` of each listener with SASL.
    pub max_login_frame_bytes: BTreeMap<ListenerId, usize>,
    /// The files for the clients of the first listener, as a part of the ready line.
    pub ready_line_suffix: String,
    /// What the clients of the first listener need: their mechanism, and the file of the CA.
    pub client_settings: (Option<Mechanism>, Option<PathBuf>),
    /// For connections to the brokers of other processes.
    inter_broker_client: Option<tls::Client>,
    /// The controllers of `--join`, which have no TLS.
    controllers: Vec<NodeAddress>,
    /// Dropping it deletes the files.
    _temporary: Option<PrivateDirectory>,
}

impl Security {
    /// Sets up TLS, and logs the settings for clients. `broker` is any of the brokers. Our CA is stored in `data`, or
    /// else lasts as long as the process.
    pub fn new(
        options: &ServeOptions,
        ports: &[Port],
        broker: &NodeConfig,
        data: Option<&Path>,
    ) -> Result<Self, String> {
        let temporary = PrivateDirectory::temporary();
        let mut certificates = None;
        if ports.iter().any(|port| port.listener.protocol.has_tls()) {
            let stored = data.map(|data| PrivateDirectory::at(&data.join(TLS_DIRECTORY)));
            let hosts = ports.iter().map(|port| port.listener.advertised_host.clone()).collect();
            certificates = Some(tls::Certificates::new(options, hosts, stored.as_ref().unwrap_or(&temporary))?);
        }
        let has_other_processes = options.join.is_some() || ports.iter().any(|port| port.id == ListenerId::Controller);
        let mut security = Self { controllers: broker.voters(), ..Self::default() };
        let listeners: BTreeMap<ListenerId, &Listener> = ports.iter().map(|port| (port.id, &port.listener)).collect();
        for (id, listener) in listeners {
            let mut files = ClientFiles::default();
            if let Some(certificates) = certificates.as_ref().filter(|_| listener.protocol.has_tls()) {
                let server;
                (server, files) = certificates.server(options, listener)?;
                security.tls_servers.insert(id, server);
                if has_other_processes && id == broker.inter_broker_listener() {
                    security.inter_broker_client = Some(certificates.inter_broker_client(options, listener)?);
                }
            }
            if let Some(limit) = listener.max_login_frame_bytes(&options.configs) {
                security.max_login_frame_bytes.insert(id, limit);
            }
            if listener.role == Role::Broker && listener.protocol != SecurityProtocol::Plaintext {
                let of_brokers = ports.iter().filter(|port| port.id == id);
                let brokers = of_brokers.map(|port| format_address(&port.listener)).collect();
                let ca = files.ca.clone();
                let words = publish_settings(options, listener, brokers, files, &temporary)?;
                if id == ListenerId::FIRST {
                    security.ready_line_suffix = words;
                    security.client_settings = (ClientSettings::choose_mechanism(&mechanisms(options, listener)), ca);
                }
            }
        }
        Ok(Self { _temporary: Some(temporary), ..security })
    }

    /// The TLS settings for a connection to a node of another process.
    pub fn tls_client(&self, host: &str, port: u16) -> Option<&tls::Client> {
        let is_controller = self.controllers.iter().any(|node| node.host == host && node.port == port);
        self.inter_broker_client.as_ref().filter(|_| !is_controller)
    }
}

/// Logs the settings for the clients of a listener, and writes those for Java to a file. Returns words for the ready
/// line.
fn publish_settings(
    options: &ServeOptions,
    listener: &Listener,
    brokers: Vec<String>,
    files: ClientFiles,
    directory: &PrivateDirectory,
) -> Result<String, String> {
    let user = options.users.first();
    let mechanisms = mechanisms(options, listener);
    let settings = ClientSettings {
        brokers,
        protocol: listener.protocol,
        files,
        mechanism: ClientSettings::choose_mechanism(&mechanisms),
        user: user.map_or("USER", |(name, _)| name),
    };
    // The file has a password, so it is never stored in the data directory.
    let name = format!("{}.properties", listener.name.to_lowercase().replace(['/', '\\'], "_"));
    let lines = settings.java(user.map(|(_, password)| password.expose()));
    directory.write(&name, &(lines.join("\n") + "\n"))?;
    let file = directory.file(&name);
    log_line(format_args!(
        "settings for the clients of listener {}:{}\n  Kafka's tools:\n    --command-config {}",
        listener.name,
        settings.describe(),
        file.display()
    ));
    let ca = settings.files.ca.map(|ca| format!(" ca={}", ca.display()));
    Ok(format!("{} command-config={}", ca.unwrap_or_default(), file.display()))
}

fn format_address(listener: &Listener) -> String {
    match &listener.advertised_host {
        host if host.contains(':') => format!("[{host}]:{}", listener.advertised_port),
        host => format!("{host}:{}", listener.advertised_port),
    }
}

/// Empty without SASL.
fn mechanisms(options: &ServeOptions, listener: &Listener) -> Vec<Mechanism> {
    let names = listener.mechanism_names(&options.configs);
    names.iter().filter_map(|name| Mechanism::from_name(name).ok()).collect()
}

/// Logs who can get in, and warns of each listener that lets other machines in without authentication.
pub fn log_access(options: &ServeOptions, ports: &[Port]) {
    let had_tls = options.data.as_ref().is_some_and(|data| data.join(TLS_DIRECTORY).exists());
    if options.has_security() || had_tls {
        for line in options.describe_access() {
            log_line(format_args!("{line}"));
        }
    }
    let listeners: BTreeMap<ListenerId, &Port> = ports.iter().map(|port| (port.id, port)).collect();
    for Port { listener, addresses, .. } in listeners.into_values() {
        let Some(address) = addresses.iter().find(|address| !address.is_loopback()) else { continue };
        let has_tokens = mechanisms(options, listener).contains(&Mechanism::OAuthBearer);
        let client_auth = ClientCertificates::of(&options.configs, &listener.name, listener.protocol);
        if client_auth == ClientCertificates::Required || (listener.protocol.has_sasl() && !has_tokens) {
            continue;
        }
        let missing = if listener.protocol.has_tls() { "authentication" } else { "authentication or encryption" };
        let consequence = match listener.role {
            _ if has_tokens => "can be any user, because OAUTHBEARER tokens are not verified",
            _ if options.has_authorizer() => "has the permissions of User:ANONYMOUS",
            Role::Broker => "can read and write",
            Role::Controller => "can pose as a broker or a controller",
        };
        log_line(format_args!(
            "listening on {address} without {missing}: everybody who can connect to listener {} {consequence}",
            listener.name
        ));
    }
    let has_open_http_port =
        options.registry_port.or(options.connect_port).is_some() && !options.protects_all_http_ports;
    if has_open_http_port && !options.http_listen.is_loopback() {
        log_line(format_args!(
            "listening on {} without authentication or encryption: everybody who can connect can change schemas or \
             connectors",
            options.http_listen
        ));
    }
}
