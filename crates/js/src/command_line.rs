//! Parses the command line of `npx kafka-shore` for `js/src/cli.ts`.

use std::collections::BTreeMap;

use serde::Serialize;
use shore_broker::Durability;
use shore_cli::{ErrorKind, Host};
use tsify::{Ts, Tsify};
use wasm_bindgen::prelude::*;

use crate::values::to_js;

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
    registry_port: Option<u16>,
    connect_port: Option<u16>,
    http_listen: String,
    allowed_hosts: Vec<String>,
    http_port: Option<u16>,
    http_credentials: Option<HttpCredentials>,
}

#[derive(Serialize, Tsify)]
struct HttpCredentials {
    user: String,
    password: String,
}

impl From<shore_cli::ServeOptions> for ServeOptions {
    fn from(options: shore_cli::ServeOptions) -> Self {
        let credentials = options.http_credentials;
        Self {
            port: options.port,
            listen: options.listen.first().map(ToString::to_string).or(options.listen_name),
            advertise: options.advertise,
            broker_count: (!options.brokers.is_empty()).then_some(options.brokers.len() as u16),
            data: options.data.map(|path| path.display().to_string()),
            durability: match options.durability {
                Durability::Memory => "memory",
                Durability::Written => "written",
                Durability::Synced => "synced",
            },
            memory_bytes: options.memory_ceiling as f64,
            topics: options.topics,
            config: options.configs,
            reads_actions: options.reads_actions,
            registry_port: options.registry_port,
            connect_port: options.connect_port,
            http_listen: options.http_listen.to_string(),
            allowed_hosts: options.allowed_hosts,
            http_port: options.http_port,
            http_credentials: credentials.map(|given| HttpCredentials { user: given.user, password: given.password }),
        }
    }
}
