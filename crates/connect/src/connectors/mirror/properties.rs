//! Reads an `mm2.properties`. As in Kafka, each direction is a *flow*: a worker in the target, with its connectors.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use shore_base::Collect;

use super::{CHECKPOINT_CONNECTOR, HEARTBEAT_CONNECTOR, Policy, SOURCE_CONNECTOR};
use crate::config::{ConfigError, Reader};
use crate::connectors::Plugin;
use crate::{Config, Settings};

const PACKAGE: &str = "org.apache.kafka.connect.mirror";
const BYTE_CONVERTER: &str = "org.apache.kafka.connect.converters.ByteArrayConverter";
const EXACTLY_ONCE: &str = "exactly.once.source.support";
/// The port of the worker's REST API, which leaves the usual one to other workers.
const LISTENER: &str = "http://:8093";
/// The keys that reach a worker without the prefix of its cluster.
const STORAGE_PREFIXES: [&str; 3] = ["config.storage.", "offset.storage.", "status.storage."];

/// The configs of MirrorMaker 2 for two clusters.
pub struct MirrorProperties<'a> {
    config: &'a Config,
    /// In the order of the key `clusters`.
    pub aliases: [String; 2],
}

/// One direction, by the aliases of its clusters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Flow {
    pub source: String,
    pub target: String,
    group: String,
}

/// A config of a worker or a connector, with the key of the properties that each entry is from.
type Derived = BTreeMap<String, (String, String)>;

impl<'a> MirrorProperties<'a> {
    /// Refuses properties that copy nothing, or that a worker or a connector would refuse.
    pub fn read(config: &'a Config) -> Result<Self, ConfigError> {
        let listed = config.get("clusters").map_or("", String::as_str).split(',').map(str::trim);
        let aliases: Vec<String> = listed.filter(|alias| !alias.is_empty()).map(str::to_owned).collect();
        let is_alias = |alias: &String| alias.chars().all(|ch| ch.is_ascii_alphanumeric() || "-_".contains(ch));
        let aliases = <[String; 2]>::try_from(aliases).ok().filter(|it| it[0] != it[1] && it.iter().all(is_alias));
        let aliases = aliases.ok_or("the key clusters must have two different names, as in clusters=east,west")?;
        let properties = Self { config, aliases };
        if config.iter().any(|(key, value)| key.ends_with(EXACTLY_ONCE) && value != "disabled") {
            return Err(format!("the exactly-once mode is not simulated; remove {EXACTLY_ONCE}").into());
        }
        let [first, _] = properties.directions();
        if !properties.directions().iter().any(|flow| properties.is_enabled(flow)) {
            return Err(format!("no direction is enabled; add {first}.enabled=true").into());
        }
        Ok(properties)
    }

    /// The directions that need a worker. One that is not enabled still writes heartbeats.
    pub fn flows(&self) -> Vec<Flow> {
        self.directions().into_iter().filter(|flow| !self.connector_names(flow).is_empty()).collect()
    }

    /// Whether a direction copies records.
    pub fn is_enabled(&self, flow: &Flow) -> bool {
        self.config.get(&format!("{flow}.enabled")).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    /// The names of the copies in a direction.
    pub fn policy(&self, flow: &Flow) -> Policy {
        Policy::of_connector(&values(&self.connector_entries(flow, SOURCE_CONNECTOR)))
    }

    /// The value that the connectors of a direction get for a key.
    pub fn connector_value(&self, flow: &Flow, key: &str) -> Option<String> {
        self.connector_entries(flow, SOURCE_CONNECTOR).remove(key).map(|(value, _)| value)
    }

    /// The keys that neither a worker nor a connector reads.
    pub(crate) fn unused_keys(&self) -> Vec<&'a str> {
        let mut used = BTreeSet::from(["clusters".to_owned()]);
        for flow in self.directions() {
            used.insert(format!("{flow}.enabled"));
            used.extend(self.worker_entries(&flow).into_values().map(|(_, key)| key));
            for name in [SOURCE_CONNECTOR, CHECKPOINT_CONNECTOR, HEARTBEAT_CONNECTOR] {
                let mut entries = self.used_entries(&flow, name);
                // Each connector has one task.
                entries.remove("tasks.max");
                used.extend(entries.into_values().map(|(_, key)| key));
            }
        }
        let is_overridden = |key: &str| used.iter().any(|it| it.contains("->") && it.ends_with(&format!(".{key}")));
        self.config.keys().map(String::as_str).filter(|key| !used.contains(*key) && !is_overridden(key)).collect()
    }

    /// The settings of an ordinary worker for a flow, and the connectors that it creates.
    pub(crate) fn worker(&self, flow: &Flow, name: &str) -> (Settings, Vec<Config>) {
        let source = &flow.source;
        let defaults = [
            ("group.id", flow.group.clone()),
            ("config.storage.topic", format!("mm2-configs.{source}.internal")),
            ("offset.storage.topic", format!("mm2-offsets.{source}.internal")),
            ("status.storage.topic", format!("mm2-status.{source}.internal")),
            ("key.converter", BYTE_CONVERTER.to_owned()),
            ("value.converter", BYTE_CONVERTER.to_owned()),
            ("offset.flush.interval.ms", "60000".to_owned()),
            ("listeners", LISTENER.to_owned()),
        ];
        let mut configs = defaults.into_iter().map(|(key, value)| (key.to_owned(), value)).collect_map();
        configs.extend(values(&self.worker_entries(flow)));
        let connectors = self.connector_names(flow).into_iter().map(|name| values(&self.used_entries(flow, name)));
        (Settings { name: name.to_owned(), configs, ..Settings::default() }, connectors.collect())
    }

    fn directions(&self) -> [Flow; 2] {
        let flow = |source: usize| Flow::new(&self.aliases[source], &self.aliases[1 - source]);
        [flow(0), flow(1)]
    }

    fn connector_names(&self, flow: &Flow) -> Vec<&'static str> {
        let is_on = |key| self.connector_value(flow, key).is_none_or(|value| !value.eq_ignore_ascii_case("false"));
        let mut names = Vec::from_iter(self.is_enabled(flow).then_some(SOURCE_CONNECTOR));
        names.extend((self.is_enabled(flow) && is_on("emit.checkpoints.enabled")).then_some(CHECKPOINT_CONNECTOR));
        names.extend(is_on("emit.heartbeats.enabled").then_some(HEARTBEAT_CONNECTOR));
        names
    }

    fn worker_entries(&self, flow: &Flow) -> Derived {
        let is_storage = |key: &str| STORAGE_PREFIXES.iter().any(|prefix| key.starts_with(prefix));
        let mut entries = Derived::new();
        self.add_entries(&mut entries, &format!("{}.", flow.target), |key| {
            (is_storage(key) || [EXACTLY_ONCE, "offset.flush.interval.ms"].contains(&key)).then(|| key.to_owned())
        });
        self.add_entries(&mut entries, "", |key| is_storage(key).then(|| key.to_owned()));
        entries
    }

    /// Like [`Self::connector_entries`], with only the keys that the connector reads.
    fn used_entries(&self, flow: &Flow, name: &str) -> Derived {
        let mut entries = self.connector_entries(flow, name);
        let config = values(&entries);
        let mut reader = Reader::new(&config);
        Plugin::find(name).expect("the three connectors are plugins").read(&mut reader);
        entries.retain(|key, _| reader.definitions.iter().any(|definition| definition.name == *key));
        entries
    }

    /// Later entries replace earlier ones: those for all flows, for one of the clusters, and for this flow.
    fn connector_entries(&self, flow: &Flow, name: &str) -> Derived {
        let mut entries = Derived::new();
        self.add_entries(&mut entries, "", |key| Some(key.to_owned()));
        for (alias, role) in [(&flow.source, "source"), (&flow.target, "target")] {
            self.add_entries(&mut entries, &format!("{alias}."), |key| {
                let is_for_client = ["consumer.", "producer.", "admin."].iter().any(|kind| key.starts_with(kind));
                Some(if is_for_client { format!("{role}.{key}") } else { format!("{role}.cluster.{key}") })
            });
        }
        self.add_entries(&mut entries, &format!("{flow}."), |key| Some(key.to_owned()));
        let fixed = [
            ("name", name.to_owned()),
            ("connector.class", format!("{PACKAGE}.{name}")),
            ("source.cluster.alias", flow.source.clone()),
            ("target.cluster.alias", flow.target.clone()),
        ];
        entries.extend(fixed.map(|(key, value)| (key.to_owned(), (value, String::new()))));
        entries
    }

    /// `rename` gets each key with this prefix, without it.
    fn add_entries(&self, entries: &mut Derived, prefix: &str, rename: impl Fn(&str) -> Option<String>) {
        for (key, value) in self.config {
            if let Some(name) = key.strip_prefix(prefix).and_then(&rename) {
                entries.insert(name, (value.clone(), key.clone()));
            }
        }
    }
}

fn values(entries: &Derived) -> Config {
    entries.iter().map(|(key, (value, _))| (key.clone(), value.clone())).collect_map()
}

impl Flow {
    /// Reads `SOURCE->TARGET`.
    pub fn parse(text: &str) -> Option<Self> {
        let (source, target) = text.split_once("->")?;
        Some(Self::new(source, target))
    }

    fn new(source: &str, target: &str) -> Self {
        Self { source: source.to_owned(), target: target.to_owned(), group: format!("{source}-mm2") }
    }

    /// The `group.id` of the flow's worker.
    pub(crate) fn group(&self) -> &str {
        &self.group
    }
}

impl fmt::Display for Flow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}->{}", self.source, self.target)
    }
}
