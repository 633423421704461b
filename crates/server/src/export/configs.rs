//! The files that start Apache Kafka on exported logs. A node has one `server.properties`, for this machine. The
//! Compose file overrides only its addresses and its path.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use shore_base::NodeId;
use shore_broker::{STANDARD_AUTHORIZER, default_configs};

use super::ExportArgs;

/// Each listener has a range of this many ports.
pub const MAX_BROKERS: usize = 100;
const IMAGE: &str = "apache/kafka:4.3.1";
/// The configs that depend on [`Place`].
const ADDRESS_CONFIGS: [&str; 4] = ["log.dirs", "controller.quorum.voters", "listeners", "advertised.listeners"];

pub struct Cluster<'a> {
    pub args: &'a ExportArgs,
    /// An absolute path.
    pub output: &'a Path,
    pub brokers: Vec<NodeId>,
    pub controllers: Vec<NodeId>,
    pub users: BTreeSet<String>,
    pub acls: usize,
    pub has_schemas: bool,
    pub owner: Option<String>,
}

#[derive(Clone, Copy, PartialEq)]
enum Place {
    Machine,
    Container,
}

impl Cluster<'_> {
    pub fn nodes(&self) -> BTreeSet<NodeId> {
        self.brokers.iter().chain(&self.controllers).copied().collect()
    }

    pub fn server_properties(&self, id: NodeId) -> String {
        let mut configs = BTreeMap::from([
            ("node.id", id.to_string()),
            ("process.roles", self.roles(id).to_owned()),
            ("controller.listener.names", "CONTROLLER".to_owned()),
        ]);
        configs.extend(self.addresses(id, Place::Machine));
        let client_protocol = if self.users.is_empty() { "PLAINTEXT" } else { "SASL_PLAINTEXT" };
        let protocols = format!("CLIENT:{client_protocol},INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT");
        configs.insert("listener.security.protocol.map", protocols);
        if self.brokers.contains(&id) {
            configs.insert("inter.broker.listener.name", "INTERNAL".to_owned());
            configs.extend(self.login_configs());
        }
        if self.acls > 0 || !self.args.super_users.is_empty() {
            // The nodes do not log in to each other.
            let users = ["ANONYMOUS"].into_iter().chain(self.args.super_users.iter().map(String::as_str));
            configs.insert("super.users", users.map(|name| format!("User:{name}")).collect::<Vec<_>>().join(";"));
            configs.insert("authorizer.class.name", STANDARD_AUTHORIZER.to_owned());
        }
        // With fewer than three brokers, Kafka could not create its internal topics.
        let defaults = default_configs(self.brokers.len());
        let replication = defaults.iter().filter(|(name, _)| name.ends_with("factor") || name.ends_with("min.isr"));
        let own = self.args.configs.iter().map(|(name, value)| (name, value));
        configs.extend(replication.chain(own).map(|(name, value)| (name.as_str(), value.clone())));
        configs.iter().map(|(name, value)| format!("{name}={}\n", escape_property(value))).collect()
    }

    pub fn compose_file(&self) -> String {
        let mut text =
            "# Apache Kafka on the exported logs. Start it with `docker compose up`.\nservices:\n".to_owned();
        for id in self.nodes() {
            let mut lines = vec![format!("image: {IMAGE}"), format!("hostname: node-{id}")];
            lines.extend(self.owner.iter().map(|owner| format!("user: \"{owner}\"")));
            lines.push(format!("volumes: [\"./node-{id}:/mnt/node\"]"));
            if let Some(port) = self.port(&self.brokers, id, 0) {
                lines.push(format!("ports: [\"127.0.0.1:{port}:{port}\"]"));
                // A broker needs the controllers for a clean shutdown.
                let others = self.controllers.iter().filter(|other| **other != id);
                let others: Vec<String> = others.map(|other| format!("node-{other}")).collect();
                lines.extend((!others.is_empty()).then(|| format!("depends_on: [{}]", others.join(", "))));
            }
            let heap = if self.brokers.contains(&id) { "1g" } else { "256m" };
            lines.push(format!("environment: {{ KAFKA_HEAP_OPTS: -Xmx{heap}, LOG_DIR: /tmp/logs }}"));
            lines.push("stop_grace_period: 1m".to_owned());
            lines.push("command:".to_owned());
            lines.push("  - /opt/kafka/bin/kafka-server-start.sh".to_owned());
            lines.push("  - /mnt/node/server.properties".to_owned());
            let overrides = self.addresses(id, Place::Container).into_iter();
            lines.extend(overrides.map(|(name, value)| format!("  - --override={name}={value}")));
            text += &format!("  node-{id}:\n");
            text.extend(lines.iter().map(|line| format!("    {line}\n")));
        }
        text
    }

    /// Says what was exported, how to start it, and who can get in.
    pub fn summary(&self) -> String {
        let output = self.args.output.display();
        let nodes: Vec<String> =
            self.nodes().into_iter().map(|id| format!("  node-{id}: {}", self.roles(id))).collect();
        let port = self.args.port;
        let mut lines = vec![
            format!("Exported the cluster to {output}:\n{}\n", nodes.join("\n")),
            format!("Start Apache Kafka with\n  docker compose -f {output}/compose.yaml up"),
            format!("or run this for each node:\n  kafka-server-start.sh {output}/node-ID/server.properties\n"),
            format!("Clients connect to localhost:{port}, without TLS."),
        ];
        if !self.users.is_empty() {
            let users: Vec<&str> = self.users.iter().map(String::as_str).collect();
            lines.push(format!("They log in with SCRAM and their passwords. The users are {}.", users.join(", ")));
        }
        lines.extend(self.describe_permissions());
        if !self.users.is_empty() {
            lines.push("The listeners INTERNAL and CONTROLLER admit ANYBODY who can reach them.".to_owned());
        }
        if self.has_schemas {
            lines.push("The schemas are in the topic _schemas, but no schema registry is set up.".to_owned());
        }
        lines.join("\n") + "\n"
    }

    fn describe_permissions(&self) -> Option<String> {
        let super_users = self.args.super_users.join(" and ");
        let text = match (self.users.is_empty(), self.acls) {
            _ if !super_users.is_empty() => &format!("The ACLs apply, except to {super_users}."),
            (true, 0) => return None,
            (true, _) => "The ACLs are kept, but nobody logs in, so each client may do everything.",
            (false, 0) => "There are no ACLs, so each user may do everything. --super-user turns the authorizer on.",
            (false, _) => "The ACLs apply to all of these users. To exempt one, export with --super-user.",
        };
        Some(text.to_owned())
    }

    fn roles(&self, id: NodeId) -> &'static str {
        match (self.brokers.contains(&id), self.controllers.contains(&id)) {
            (true, true) => "broker,controller",
            (true, false) => "broker",
            (false, _) => "controller",
        }
    }

    /// The port of a node in the range with this index, if it is one of `nodes`.
    fn port(&self, nodes: &[NodeId], id: NodeId, range: usize) -> Option<usize> {
        Some(usize::from(self.args.port) + range * MAX_BROKERS + nodes.iter().position(|node| *node == id)?)
    }

    /// The values of [`ADDRESS_CONFIGS`].
    fn addresses(&self, id: NodeId, place: Place) -> Vec<(&'static str, String)> {
        let host = |id: NodeId| if place == Place::Machine { "localhost".to_owned() } else { format!("node-{id}") };
        let controller = |id: NodeId| Some(format!("{}:{}", host(id), self.port(&self.controllers, id, 2)?));
        let mut listeners = Vec::new();
        let mut advertised = Vec::new();
        if let Some((client, internal)) = self.port(&self.brokers, id, 0).zip(self.port(&self.brokers, id, 1)) {
            let internal = format!("INTERNAL://{}:{internal}", host(id));
            // Docker forwards a published port to an address that the container does not know.
            let bound = if place == Place::Machine { "localhost" } else { "0.0.0.0" };
            listeners.extend([format!("CLIENT://{bound}:{client}"), internal.clone()]);
            advertised.extend([format!("CLIENT://localhost:{client}"), internal]);
        }
        for list in [&mut listeners, &mut advertised] {
            list.extend(controller(id).map(|address| format!("CONTROLLER://{address}")));
        }
        let voters = self.controllers.iter().filter_map(|&id| Some(format!("{id}@{}", controller(id)?)));
        let logs = match place {
            Place::Machine => self.output.join(format!("node-{id}")).join("logs").display().to_string(),
            Place::Container => "/mnt/node/logs".to_owned(),
        };
        let values = [logs, voters.collect::<Vec<_>>().join(","), listeners.join(","), advertised.join(",")];
        ADDRESS_CONFIGS.into_iter().zip(values).collect()
    }

    fn login_configs(&self) -> Vec<(&'static str, String)> {
        const MODULE: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required;";
        let configs = [
            ("sasl.enabled.mechanisms", "SCRAM-SHA-256,SCRAM-SHA-512"),
            ("listener.name.client.scram-sha-256.sasl.jaas.config", MODULE),
            ("listener.name.client.scram-sha-512.sasl.jaas.config", MODULE),
        ];
        configs.into_iter().filter(|_| !self.users.is_empty()).map(|(name, value)| (name, value.to_owned())).collect()
    }
}

pub fn parse_config(text: &str) -> Result<(String, String), String> {
    let is_name =
        |name: &str| !name.is_empty() && name.bytes().all(|it| it.is_ascii_alphanumeric() || b"._-".contains(&it));
    let (name, value) = text.split_once('=').filter(|(name, _)| is_name(name)).ok_or("write it as KEY=VALUE")?;
    if ADDRESS_CONFIGS.contains(&name) || ["node.id", "process.roles"].contains(&name) {
        return Err(format!("{name} differs between the nodes; change it in the exported files"));
    }
    Ok((name.to_owned(), value.to_owned()))
}

/// Java reads a properties file as Latin-1.
fn escape_property(value: &str) -> String {
    let escape = |unit: u16| match u8::try_from(unit) {
        Ok(b'\\') => r"\\".to_owned(),
        Ok(byte @ b' '..=b'~') => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    };
    value.encode_utf16().map(escape).collect()
}
