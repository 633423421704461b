//! Parses the command line of `npx kafka-shore` for `packages/npm/src/cli.ts`.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use shore_base::Collect;
use shore_broker::{Durability, Listener};
use shore_cli::{ClientFiles, ClientSettings, DataDirectory, ErrorKind, Host, Pem};
use shore_wire::security::SecurityProtocol;
use shore_wire::security::sasl::Mechanism;
use tsify::{Ts, Tsify};
use wasm_bindgen::prelude::*;

use crate::values::{from_js, to_js};

#[wasm_bindgen(js_name = parseCommandLine)]
pub fn parse_command_line(args: Vec<String>) -> Ts<Command> {
    let command = match Host::Npm.parse(&args) {
        Ok(options) => Command::Serve { options: Box::new(options.into()) },
        Err(error) => match error.kind() {
            ErrorKind::DisplayHelp => Command::Help { text: error.to_string() },
            ErrorKind::DisplayVersion => Command::Version,
            _ => Command::Invalid { text: error.to_string() },
        },
    };
    to_js(&command)
}

#[derive(Serialize, Tsify)]
#[serde(tag = "type", rename_all = "camelCase")]
pub enum Command {
    Serve { options: Box<ServeOptions> },
    Help { text: String },
    Version,
    Invalid { text: String },
}

/// The part of [`shore_cli::ServeOptions`] that the package supports.
#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null, hashmap_as_object)]
pub struct ServeOptions {
    port: u16,
    listen: Option<String>,
    advertise: Option<(String, u16)>,
    broker_count: Option<u16>,
    data: Option<String>,
    #[tsify(type = "'memory' | 'written' | 'synced'")]
    durability: &'static str,
    memory_bytes: f64,
    topics: Vec<(String, u32)>,
    config: BTreeMap<String, String>,
    reads_actions: bool,
    stops_at_eof: bool,
    ui_port: Option<u16>,
    registry_port: Option<u16>,
    connect_port: Option<u16>,
    http_listen: String,
    allowed_hosts: Vec<String>,
    http_port: Option<u16>,
    http_credentials: Option<HttpCredentials>,
    protects_all_http_ports: bool,
    /// Names and passwords.
    users: Vec<(String, String)>,
    client_certificates: Vec<String>,
    tls_cert: Option<String>,
    tls_key: Option<String>,
    tls_ca: Option<String>,
}

#[derive(Serialize, Tsify)]
struct HttpCredentials {
    user: String,
    password: String,
}

impl From<shore_cli::ServeOptions> for ServeOptions {
    fn from(options: shore_cli::ServeOptions) -> Self {
        let credentials = options.http_credentials;
        let text_of = |path: PathBuf| path.display().to_string();
        let (tls_cert, tls_key) = options.tls_files.certificate_and_key.unzip();
        Self {
            port: options.port,
            listen: options.listen.first().map(ToString::to_string).or(options.listen_name),
            advertise: options.advertise,
            broker_count: (!options.brokers.is_empty()).then_some(options.brokers.len() as u16),
            data: options.data.map(text_of),
            durability: match options.durability {
                Durability::Memory => "memory",
                Durability::Written => "written",
                Durability::Synced => "synced",
            },
            memory_bytes: options.memory_ceiling as f64,
            topics: options.topics,
            config: options.configs,
            reads_actions: options.reads_actions,
            stops_at_eof: options.stops_at_eof,
            ui_port: options.ui_port,
            registry_port: options.registry_port,
            connect_port: options.connect_port,
            http_listen: options.http_listen.to_string(),
            allowed_hosts: options.allowed_hosts,
            http_port: options.http_port,
            http_credentials: credentials.map(|given| HttpCredentials { user: given.user, password: given.password }),
            protects_all_http_ports: options.protects_all_http_ports,
            users: options.users.into_iter().map(|(name, password)| (name, password.expose().to_owned())).collect(),
            client_certificates: options.client_certificates,
            tls_cert: tls_cert.map(text_of),
            tls_key: tls_key.map(text_of),
            tls_ca: options.tls_files.ca.map(text_of),
        }
    }
}

/// The lines in which `shore serve` logs who can get in. `mode` has the permissions of the directory of `--data`.
#[wasm_bindgen(js_name = accessLog)]
pub fn access_log(args: Vec<String>, has_tls_files: bool, mode: u32) -> Result<Vec<String>, String> {
    let options = Host::Npm.parse(&args).map_err(|error| error.to_string())?;
    let outside_address = |listener: &Listener| {
        let own_host = Some(listener.host.clone()).filter(|host| !host.is_empty());
        let host = own_host.or(options.listen.first().map(ToString::to_string)).or(options.listen_name.clone())?;
        let is_loopback = host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.is_loopback());
        (!is_loopback).then_some(host)
    };
    Ok(options.access_log(DataDirectory { has_tls_files, mode }, outside_address))
}

/// The settings for the clients of a listener.
#[wasm_bindgen(js_name = describeClientSettings)]
pub fn describe_client_settings(request: Ts<ClientSettingsRequest>) -> Result<Ts<DescribedSettings>, String> {
    let request: ClientSettingsRequest = from_js(request)?;
    let settings = ClientSettings {
        brokers: request.brokers,
        protocol: SecurityProtocol::from_name(&request.protocol).ok_or("there is no such protocol")?,
        files: ClientFiles {
            ca: request.ca_file.map(PathBuf::from),
            keystore: request.keystore_file.map(PathBuf::from),
        },
        pem: Pem { ca: request.ca, certificate_and_key: request.cert.zip(request.key) },
        mechanism: request.mechanism.and_then(|name| Mechanism::from_name(&name).ok()),
        user: request.user.as_deref().unwrap_or("USER"),
    };
    let password = request.password.as_deref();
    let to_map =
        |configs: Vec<(&str, String)>| configs.into_iter().map(|(name, value)| (name.to_owned(), value)).collect_map();
    Ok(to_js(&DescribedSettings {
        text: settings.describe(),
        properties: settings.properties_file(password),
        java: to_map(settings.java(password)),
        librdkafka: to_map(settings.librdkafka(password)),
    }))
}

#[derive(Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct ClientSettingsRequest {
    brokers: Vec<String>,
    protocol: String,
    #[tsify(optional)]
    mechanism: Option<String>,
    #[tsify(optional)]
    user: Option<String>,
    #[tsify(optional)]
    password: Option<String>,
    #[tsify(optional)]
    ca_file: Option<String>,
    #[tsify(optional)]
    keystore_file: Option<String>,
    /// PEM text, like `cert` and `key`.
    #[tsify(optional)]
    ca: Option<String>,
    #[tsify(optional)]
    cert: Option<String>,
    #[tsify(optional)]
    key: Option<String>,
}

#[derive(Serialize, Tsify)]
#[tsify(hashmap_as_object)]
pub struct DescribedSettings {
    /// For the log, without the password.
    text: String,
    /// The file for `--command-config`.
    properties: String,
    java: BTreeMap<String, String>,
    librdkafka: BTreeMap<String, String>,
}
