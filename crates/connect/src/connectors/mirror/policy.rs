//! Kafka's two replication policies: the names of copies and of internal topics, and the detection of cycles.

use crate::Config;
use crate::config::Reader;

const CLASSES: [&str; 2] = [
    "org.apache.kafka.connect.mirror.DefaultReplicationPolicy",
    "org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
];
pub(super) const HEARTBEATS: &str = "heartbeats";

/// The names in one direction of mirroring.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Policy {
    /// The alias of the cluster that has the originals.
    pub source: String,
    /// The alias of the cluster that gets the copies.
    pub target: String,
    /// A copy has the name of its original, so nothing tells that it is a copy.
    keeps_names: bool,
    separator: String,
}

impl Policy {
    /// Kafka's default policy.
    pub fn new(source: &str, target: &str) -> Self {
        Self { source: source.to_owned(), target: target.to_owned(), keeps_names: false, separator: ".".to_owned() }
    }

    /// The policy in the config of one of the connectors.
    pub(super) fn of_connector(config: &Config) -> Self {
        Self::read(&mut Reader::new(config))
    }

    pub(super) fn read(config: &mut Reader) -> Self {
        // The source is always the other cluster, and the target that of the worker.
        config.accept(&["source.cluster.bootstrap.servers", "target.cluster.bootstrap.servers"]);
        Self {
            source: config.required("source.cluster.alias"),
            target: config.text("target.cluster.alias", "target"),
            keeps_names: config.class("replication.policy.class", &CLASSES) == Some(1),
            separator: config.optional("replication.policy.separator").unwrap_or_else(|| ".".to_owned()),
        }
    }

    /// The name of a topic's copy.
    pub(super) fn copy_of(&self, topic: &str) -> String {
        if self.has_prefixes(topic) { [&self.source, topic].join(&self.separator) } else { topic.to_owned() }
    }

    /// The topic of the target that has the same records: the copy, or the original if this topic is itself a copy.
    pub fn counterpart(&self, topic: &str) -> String {
        match self.split(topic) {
            Some((alias, _)) if alias == self.target => self.original_name(topic).to_owned(),
            _ => self.copy_of(topic),
        }
    }

    /// Whether the records of a topic have been in the target already.
    pub fn is_cycle(&self, topic: &str) -> bool {
        self.split(topic).is_some_and(|(alias, upstream)| alias == self.target || self.is_cycle(upstream))
    }

    /// Whether MirrorMaker writes heartbeats to this topic, or has copied them there.
    pub(super) fn is_heartbeats(&self, topic: &str) -> bool {
        self.original_name(topic) == HEARTBEATS
    }

    /// Whether MirrorMaker has filled this topic with its own records, under the default names.
    pub fn is_bookkeeping(topic: &str) -> bool {
        let is_internal = topic.starts_with("mm2-") && topic.ends_with(".internal");
        is_internal || topic.ends_with(".checkpoints.internal") || topic.rsplit('.').next() == Some(HEARTBEATS)
    }

    /// Whether Kafka or MirrorMaker keeps its own state in this topic, which is never copied.
    pub(super) fn is_internal(&self, topic: &str) -> bool {
        let is_of_mirror_maker = topic.starts_with("mm2") && topic.ends_with(&self.internal_name(&[""]));
        let has_checkpoints = topic.ends_with(&self.internal_name(&["", "checkpoints"]));
        is_of_mirror_maker || has_checkpoints || topic.starts_with("__") || topic.starts_with('.')
    }

    pub(super) fn offset_syncs_topic(&self, alias: &str) -> String {
        self.internal_name(&["mm2-offset-syncs", alias])
    }

    pub(super) fn checkpoints_topic(&self) -> String {
        self.internal_name(&[&self.source, "checkpoints"])
    }

    fn internal_name(&self, parts: &[&str]) -> String {
        [parts, &["internal"]].concat().join(&self.separator)
    }

    /// Heartbeats get prefixes under both policies, because the prefixes record their route.
    fn has_prefixes(&self, topic: &str) -> bool {
        !self.keeps_names || topic.ends_with(HEARTBEATS)
    }

    /// The alias of the cluster from which a topic was copied, and its name there.
    fn split<'a>(&self, topic: &'a str) -> Option<(&'a str, &'a str)> {
        topic.split_once(&self.separator).filter(|_| self.has_prefixes(topic))
    }

    fn original_name<'a>(&self, topic: &'a str) -> &'a str {
        self.split(topic).map_or(topic, |(_, upstream)| self.original_name(upstream))
    }
}
