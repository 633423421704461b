//! The host's part of security: TLS and the limits before a login, the settings for clients, and warnings.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use shore_broker::{Listener, ListenerId, NodeAddress, NodeConfig, Role};
use shore_cli::{ClientFiles, ClientSettings, DataDirectory, Pem, ServeOptions};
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
                    security.client_settings = (best_mechanism(options, listener), ca);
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
    let settings = ClientSettings {
        brokers,
        protocol: listener.protocol,
        files,
        pem: Pem::default(),
        mechanism: best_mechanism(options, listener),
        user: user.map_or("USER", |(name, _)| name),
    };
    // The file has a password, so it is never stored in the data directory.
    let name = format!("{}.properties", listener.name.to_lowercase().replace(['/', '\\'], "_"));
    directory.write(&name, &settings.properties_file(user.map(|(_, password)| password.expose())))?;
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

/// `None` without SASL.
fn best_mechanism(options: &ServeOptions, listener: &Listener) -> Option<Mechanism> {
    ClientSettings::mechanisms(listener, &options.configs).first().copied()
}

/// Logs who can get in, and warns of ways around the logins.
pub fn log_access(options: &ServeOptions, ports: &[Port]) {
    let outside_address = |listener: &Listener| {
        let port = ports.iter().find(|port| port.listener.name == listener.name)?;
        port.addresses.iter().find(|address| !address.is_loopback()).map(ToString::to_string)
    };
    let directory = options.data.as_deref().map(inspect_directory).unwrap_or_default();
    for line in options.access_log(directory, outside_address) {
        log_line(format_args!("{line}"));
    }
}

fn inspect_directory(data: &Path) -> DataDirectory {
    #[cfg(unix)]
    let mode = data.metadata().map_or(0, |metadata| std::os::unix::fs::MetadataExt::mode(&metadata));
    #[cfg(not(unix))]
    let mode = 0;
    DataDirectory { has_tls_files: data.join(TLS_DIRECTORY).exists(), mode }
}
