//! MirrorMaker 2: three source connectors that copy from the other cluster to that of their worker.
//!
//! - `source` creates the topics and copies their records. It reports which offset each got, in *offset syncs*.
//! - `checkpoint` translates the offsets of groups with these syncs, and can commit the results.
//! - `heartbeat` writes a timestamp at an interval.
//! - `policy` names the copies and the internal topics, `records` has their formats, and `offset_syncs` the translation.
//! - `properties` turns an `mm2.properties` into workers with these connectors.

pub(super) mod checkpoint;
mod clusters;
pub(super) mod heartbeat;
mod offset_syncs;
mod policy;
mod properties;
mod records;
pub(super) mod source;

use regex_lite::Regex;
use shore_base::Duration;
use shore_client::calls::NewTopic;

use self::clusters::Location;
pub use self::offset_syncs::OffsetSyncStore;
pub use self::policy::Policy;
pub use self::properties::{Flow, MirrorProperties};
use super::SourceRecord;
use crate::config::{MAX_INT, Reader};
use crate::data::{Kind, Record, Value};

pub const SOURCE_CONNECTOR: &str = "MirrorSourceConnector";
pub const CHECKPOINT_CONNECTOR: &str = "MirrorCheckpointConnector";
pub const HEARTBEAT_CONNECTOR: &str = "MirrorHeartbeatConnector";

/// The time until a failed request to one of the clusters is repeated.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);

/// The configs that the connectors for records and for checkpoints share.
#[derive(Clone)]
struct Common {
    policy: Policy,
    topics: Filter,
    syncs_location: Location,
    syncs_replication: Replication,
}

impl Common {
    fn read(config: &mut Reader) -> Self {
        let location = config.choice("offset-syncs.topic.location", &["source", "target"]);
        Self {
            policy: Policy::read(config),
            topics: Filter::read(config, "topics", r"mm2.*\.internal, .*\.replica, __.*"),
            syncs_location: if location == "source" { Location::Source } else { Location::Target },
            syncs_replication: Replication::read(config, "offset-syncs.topic.replication.factor", 3),
        }
    }

    /// The topic is named after the cluster that does not have it.
    fn syncs_topic(&self) -> String {
        match self.syncs_location {
            Location::Source => self.policy.offset_syncs_topic(&self.policy.target),
            Location::Target => self.policy.offset_syncs_topic(&self.policy.source),
        }
    }
}

/// Selects names by two lists of regular expressions.
#[derive(Clone)]
struct Filter {
    include: Option<Regex>,
    exclude: Option<Regex>,
}

impl Filter {
    fn read(config: &mut Reader, key: &str, default_exclusions: &str) -> Self {
        let include = read_patterns(config, key, ".*");
        Self { include, exclude: read_patterns(config, &format!("{key}.exclude"), default_exclusions) }
    }

    fn accepts(&self, name: &str) -> bool {
        let matches = |regex: &Option<Regex>| regex.as_ref().is_some_and(|regex| regex.is_match(name));
        matches(&self.include) && !matches(&self.exclude)
    }
}

/// `None` for an empty list, which matches nothing.
fn read_patterns(config: &mut Reader, key: &str, default: &str) -> Option<Regex> {
    let text = config.text(key, default);
    let patterns: Vec<&str> = text.split(',').map(str::trim).filter(|pattern| !pattern.is_empty()).collect();
    if patterns.is_empty() { None } else { config.compile(key, &patterns.join("|")) }
}

/// The period of some work, from `NAME.enabled` and `NAME.interval.seconds`. `None` if it is turned off.
fn read_schedule(config: &mut Reader, name: &str, is_enabled: bool, default_seconds: i64) -> Option<Duration> {
    let is_enabled = config.flag(&format!("{name}.enabled"), is_enabled);
    let seconds = config.number(&format!("{name}.interval.seconds"), default_seconds, -1..=MAX_INT);
    (is_enabled && seconds >= 0).then(|| Duration::from_secs(seconds.max(1) as u64))
}

/// The replication factor of new topics. Unlike Kafka's, the default shrinks to fit a small cluster.
#[derive(Clone, Copy)]
struct Replication {
    factor: i16,
    is_default: bool,
}

impl Replication {
    fn read(config: &mut Reader, key: &str, default: i64) -> Self {
        let is_default = config.optional(key).is_none();
        Self { factor: config.number(key, default, -1..=i16::MAX.into()) as i16, is_default }
    }

    fn for_brokers(self, brokers: usize) -> i16 {
        if self.is_default { self.factor.min(brokers as i16) } else { self.factor }
    }

    fn internal_topic(self, name: String, brokers: usize) -> NewTopic {
        let configs = vec![("cleanup.policy".to_owned(), "compact".to_owned())];
        NewTopic { replication: self.for_brokers(brokers), configs, ..NewTopic::new(name, 1) }
    }
}

/// A record for the only partition of an internal topic.
fn internal_record(topic: &str, (key, value): records::KeyAndValue) -> SourceRecord {
    let key = Kind::Bytes.of(Value::Bytes(key));
    let value = Kind::Bytes.of(Value::Bytes(value));
    let record = Record { topic: topic.to_owned(), partition: Some(0), key, value, ..Record::default() };
    SourceRecord { record: Some(record), position: None }
}

/// Checkpoints and heartbeats resume from no offset.
fn refuse_offset() -> Result<(), String> {
    Err("This connector keeps no offsets".to_owned())
}
