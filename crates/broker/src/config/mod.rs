//! Configs: the tables of all configs (`broker`, `topic`, `group`), the checks of their values, and the values that
//! apply.

pub(crate) mod alter;
mod broker;
mod check;
mod check_broker;
mod double;
pub(crate) mod dynamic;
mod group;
mod topic;

pub use check_broker::{RACK_AWARE_SELECTOR, SELECTOR_CONFIG, STANDARD_AUTHORIZER};
pub(crate) use check_broker::{super_users, unknown_inter_broker_listener};

use shore_base::Collect;
use shore_log::{CleanupPolicy, Compression, LogConfig};
use shore_wire::batch::TimestampType;
use std::collections::BTreeMap;

pub(crate) use broker::{BROKER_CONFIGS, THROTTLES};
pub(crate) use check::{Check, check_client_metrics, check_group_configs, check_topic_configs};
pub(crate) use group::{CLIENT_METRICS_CONFIGS, CLIENT_METRICS_MATCHES, GROUP_CONFIGS};
pub(crate) use topic::TOPIC_CONFIGS;

/// The type of a config, with its number in DescribeConfigs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Boolean = 1,
    Text = 2,
    Int = 3,
    Short = 4,
    Long = 5,
    Double = 6,
    List = 7,
    Class = 8,
    Password = 9,
}

impl Kind {
    /// Normalizes a valid value as Kafka's DescribeConfigs does: `+05` is `5`.
    pub fn normalize(self, text: &str) -> String {
        let text = text.trim();
        match self {
            Self::Boolean => text.to_ascii_lowercase(),
            Self::List => text.split(',').map(str::trim).collect::<Vec<_>>().join(","),
            Self::Double => double::parse(text).map_or_else(|| text.to_owned(), double::format),
            Self::Int | Self::Short | Self::Long => {
                text.parse::<i64>().map_or_else(|_| text.to_owned(), |number| number.to_string())
            }
            Self::Text | Self::Class | Self::Password => text.to_owned(),
        }
    }
}

/// What a config does here. `cargo xtask docs` writes docs/limits/configs.md from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    /// The node or its host reads the config.
    Used,
    /// The config is checked, stored and described, and nothing reads it.
    Ignored,
    /// Values that the node does not support are rejected.
    Rejected,
}

#[derive(Debug)]
pub(crate) struct BrokerConfig {
    pub name: &'static str,
    pub kind: Kind,
    pub default: Option<&'static str>,
    /// Whether the config can change while the broker runs.
    pub dynamic: bool,
    pub effect: Effect,
    pub check: Check,
    pub documentation: &'static str,
}

#[derive(Debug)]
pub(crate) struct TopicConfig {
    pub name: &'static str,
    pub kind: Kind,
    pub default: &'static str,
    /// The broker config that applies to topics without an override, as DescribeConfigs names it.
    pub synonym: Option<&'static str>,
    pub effect: Effect,
    pub check: Check,
    pub documentation: &'static str,
}

impl TopicConfig {
    /// Returns the broker config that applies to topics without an override. Four broker configs exist in several time
    /// units. For those, `synonym` is `None`, because their defaults are in another unit.
    pub fn broker_name(&self) -> Option<&'static str> {
        match self.name {
            "retention.ms" => Some("log.retention.ms"),
            "segment.ms" => Some("log.roll.ms"),
            "segment.jitter.ms" => Some("log.roll.jitter.ms"),
            "flush.ms" => Some("log.flush.interval.ms"),
            _ => self.synonym,
        }
    }
}

/// A config of a group or of a client metrics subscription.
#[derive(Debug)]
pub(crate) struct GroupConfig {
    pub name: &'static str,
    pub kind: Kind,
    pub default: &'static str,
    /// The broker config that applies to groups without an override. Both have the same default.
    pub synonym: Option<&'static str>,
    pub effect: Effect,
    pub documentation: &'static str,
}

/// Where the value of a config comes from, with its number in DescribeConfigs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    DynamicTopic = 1,
    DynamicBroker = 2,
    DynamicDefaultBroker = 3,
    StaticBroker = 4,
    Default = 5,
    DynamicClientMetrics = 7,
    DynamicGroup = 8,
}

/// The config values that are set on one resource, by name.
pub type ConfigMap = BTreeMap<String, String>;

pub(crate) fn broker_config(name: &str) -> Option<&'static BrokerConfig> {
    BROKER_CONFIGS.binary_search_by(|config| config.name.cmp(name)).ok().map(|index| &BROKER_CONFIGS[index])
}

/// The names of all broker configs: those that DescribeConfigs lists, and those of the authorizer and of OAUTHBEARER.
pub fn broker_config_names() -> impl Iterator<Item = &'static str> {
    BROKER_CONFIGS.iter().map(|config| config.name).chain(PLUGIN_CONFIGS)
}

const PLUGIN_CONFIGS: [&str; 3] = ["super.users", "allow.everyone.if.no.acl.found", SKIP_SIGNATURE_CHECK];

/// Not a config of Apache Kafka. With `true`, OAUTHBEARER accepts signed tokens without checking their signatures.
pub(crate) const SKIP_SIGNATURE_CHECK: &str = "sasl.oauthbearer.insecure.skip.signature.check";

/// Apache Kafka's default, which is empty if the config has none. `None` if there is no such config.
pub fn broker_config_default(name: &str) -> Option<&'static str> {
    broker_config(name).map(|config| config.default.unwrap_or_default())
}

/// Like [`broker_config_default`].
pub fn topic_config_default(name: &str) -> Option<&'static str> {
    topic_config(name).map(|config| config.default)
}

/// Like [`broker_config_default`].
pub fn group_config_default(name: &str) -> Option<&'static str> {
    GROUP_CONFIGS.iter().find(|config| config.name == name).map(|config| config.default)
}

/// The names of the topic configs that have an effect here.
pub fn used_topic_configs() -> impl Iterator<Item = &'static str> {
    TOPIC_CONFIGS.iter().filter(|config| config.effect == Effect::Used).map(|config| config.name)
}

/// The names of the broker configs that have an effect here.
pub fn used_broker_configs() -> impl Iterator<Item = &'static str> {
    BROKER_CONFIGS.iter().filter(|config| config.effect == Effect::Used).map(|config| config.name)
}

/// Whether a new topic can have this config with this value.
pub fn is_valid_topic_config(name: &str, value: &str) -> bool {
    check_topic_configs(&[(name.to_owned(), value.to_owned())].into()).is_ok()
}

/// Whether a broker accepts this value, regardless of its other configs.
pub fn is_valid_broker_config(name: &str, value: &str) -> bool {
    check_broker_config(name, value).is_ok()
}

/// Checks the value of a broker config. Unknown configs can have any value.
pub(crate) fn check_broker_config(name: &str, value: &str) -> Result<(), String> {
    broker_config(name).map_or(Ok(()), |config| check_broker::check_config(config, value))
}

pub(crate) fn topic_config(name: &str) -> Option<&'static TopicConfig> {
    TOPIC_CONFIGS.binary_search_by(|config| config.name.cmp(name)).ok().map(|index| &TOPIC_CONFIGS[index])
}

/// The dynamic configs of a broker.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Dynamic<'a> {
    /// Set on this broker.
    pub per_broker: Option<&'a ConfigMap>,
    /// Set for all brokers; `per_broker` has precedence.
    pub cluster_wide: Option<&'a ConfigMap>,
}

impl<'a> Dynamic<'a> {
    /// Returns the dynamic value of a config and its source. Skips invalid values, which Apache Kafka's controller
    /// stores if a request bypasses the brokers.
    pub fn get(self, name: &str) -> Option<(&'a str, Source)> {
        let lookup = |configs: Option<&'a ConfigMap>, source| {
            let value = configs?.get(name).filter(|value| check_broker_config(name, value).is_ok())?;
            Some((value.as_str(), source))
        };
        lookup(self.per_broker, Source::DynamicBroker)
            .or_else(|| lookup(self.cluster_wide, Source::DynamicDefaultBroker))
    }
}

/// The configs of a broker. Dynamic configs have precedence over static ones (`server.properties`), and static ones
/// over Kafka's defaults.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    values: ConfigMap,
    dynamic: ConfigMap,
}

impl Settings {
    /// Checks the static configs of a broker.
    pub(crate) fn new(mut values: ConfigMap) -> Result<Self, String> {
        // `node.id` and `broker.id` are synonyms, so setting one is enough.
        for (name, other) in [("node.id", "broker.id"), ("broker.id", "node.id")] {
            if let Some(id) = values.get(other).cloned() {
                values.entry(name.to_owned()).or_insert(id);
            }
        }
        for (name, value) in &values {
            check_broker_config(name, value)?;
        }
        let settings = Self { values, dynamic: ConfigMap::new() };
        check_broker::check_all(&settings)?;
        check_broker::check_startup_configs(&settings)?;
        Ok(settings)
    }

    /// Returns the same static configs with these dynamic configs. Invalid ones are left out.
    pub fn with_dynamic(&self, dynamic: Dynamic) -> Self {
        let configs = [dynamic.cluster_wide, dynamic.per_broker].into_iter().flatten().flatten();
        let valid = configs.filter(|(name, value)| {
            broker_config(name).is_some_and(|config| config.dynamic) && check_broker_config(name, value).is_ok()
        });
        let dynamic = valid.map(|(name, value)| (name.clone(), value.clone())).collect_map();
        Self { values: self.values.clone(), dynamic }
    }

    /// Returns the static value of a config. Also works for configs that are not in the table.
    pub fn static_value(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(String::as_str)
    }

    pub fn string(&self, name: &str) -> Option<&str> {
        self.dynamic
            .get(name)
            .map(String::as_str)
            .or_else(|| self.static_value(name))
            .or_else(|| broker_config(name)?.default)
    }

    /// Returns a number. The config must have a default.
    pub fn long(&self, name: &str) -> i64 {
        self.string(name).and_then(|text| text.trim().parse().ok()).unwrap_or_else(|| panic!("{name} has no number"))
    }

    /// Returns a floating-point number. The config must have a default.
    pub fn double(&self, name: &str) -> f64 {
        self.string(name).and_then(|text| double::parse(text.trim())).unwrap_or_else(|| panic!("{name} has no number"))
    }

    pub fn int(&self, name: &str) -> i32 {
        self.long(name) as i32
    }

    pub fn millis(&self, name: &str) -> std::time::Duration {
        std::time::Duration::from_millis(self.long(name).max(0) as u64)
    }

    /// Like [`Settings::millis`], but at least 1 ms. If work repeated after 0 ms, the virtual clock would never
    /// advance.
    pub fn interval(&self, name: &str) -> std::time::Duration {
        self.millis(name).max(std::time::Duration::from_millis(1))
    }

    pub fn flag(&self, name: &str) -> bool {
        self.string(name).is_some_and(|text| text.trim().eq_ignore_ascii_case("true"))
    }

    /// Returns the static value that topics use for a config, in the unit of the topic config.
    fn topic_default(&self, config: &TopicConfig) -> Option<String> {
        let scaled = |name: &str, unit: i64| {
            let value: i64 = self.static_value(name)?.trim().parse().ok()?;
            Some(if value < 0 { -1 } else { value.saturating_mul(unit) }.to_string())
        };
        const MINUTE: i64 = 60_000;
        const HOUR: i64 = 60 * MINUTE;
        match config.name {
            "retention.ms" => scaled("log.retention.ms", 1)
                .or_else(|| scaled("log.retention.minutes", MINUTE))
                .or_else(|| scaled("log.retention.hours", HOUR)),
            "segment.ms" => scaled("log.roll.ms", 1).or_else(|| scaled("log.roll.hours", HOUR)),
            "segment.jitter.ms" => scaled("log.roll.jitter.ms", 1).or_else(|| scaled("log.roll.jitter.hours", HOUR)),
            "flush.ms" => scaled("log.flush.interval.ms", 1).or_else(|| scaled("log.flush.scheduler.interval.ms", 1)),
            _ => self.static_value(config.synonym?).map(str::to_owned),
        }
    }
}

/// Returns the value of a topic config: the topic's own, the broker's dynamic, the broker's static or Kafka's default.
pub(crate) fn topic_value(
    config: &TopicConfig,
    topic: Option<&ConfigMap>,
    dynamic: Dynamic,
    settings: &Settings,
) -> (String, Source) {
    if let Some(value) = topic.and_then(|configs| configs.get(config.name)) {
        return (value.clone(), Source::DynamicTopic);
    }
    if let Some((value, source)) = config.broker_name().and_then(|name| dynamic.get(name)) {
        return (value.to_owned(), source);
    }
    match settings.topic_default(config) {
        Some(value) => (value, Source::StaticBroker),
        None => (config.default.to_owned(), Source::Default),
    }
}

/// Returns the value of a group config: the group's own, the broker's or Kafka's default.
pub(crate) fn group_value<'a>(name: &str, group: Option<&'a ConfigMap>, settings: &'a Settings) -> &'a str {
    let config = GROUP_CONFIGS.iter().find(|config| config.name == name).expect("a group config");
    let own = group.and_then(|configs| configs.get(name)).map(String::as_str);
    own.or_else(|| settings.string(config.synonym?)).unwrap_or(config.default).trim()
}

/// Returns the configs for the logs of a topic.
pub(crate) fn log_config(topic: Option<&ConfigMap>, dynamic: Dynamic, settings: &Settings) -> LogConfig {
    let text = |name: &str| {
        let config = topic_config(name).unwrap_or_else(|| panic!("{name} is a topic config"));
        config.kind.normalize(&topic_value(config, topic, dynamic, settings).0)
    };
    let long = |name: &str| text(name).parse::<i64>().unwrap_or_else(|_| panic!("{name} was checked"));
    let policy = text("cleanup.policy");
    let has_policy = |expected: &str| policy.split(',').any(|policy| policy == expected);
    LogConfig {
        segment_bytes: long("segment.bytes") as u32,
        segment_ms: long("segment.ms"),
        segment_jitter_ms: long("segment.jitter.ms"),
        segment_index_bytes: long("segment.index.bytes") as u32,
        index_interval_bytes: long("index.interval.bytes") as u32,
        retention_ms: long("retention.ms"),
        retention_bytes: long("retention.bytes"),
        file_delete_delay_ms: long("file.delete.delay.ms"),
        max_message_bytes: long("max.message.bytes") as u32,
        timestamp_type: match text("message.timestamp.type").as_str() {
            "LogAppendTime" => TimestampType::LogAppendTime,
            _ => TimestampType::CreateTime,
        },
        timestamp_before_max_ms: long("message.timestamp.before.max.ms"),
        timestamp_after_max_ms: long("message.timestamp.after.max.ms"),
        compression: match text("compression.type").as_str() {
            "uncompressed" => Compression::Uncompressed,
            "gzip" => Compression::Gzip { level: long("compression.gzip.level") as i32 },
            "snappy" => Compression::Snappy,
            "lz4" => Compression::Lz4 { level: long("compression.lz4.level") as i32 },
            "zstd" => Compression::Zstd { level: long("compression.zstd.level") as i32 },
            _ => Compression::Producer,
        },
        cleanup_policy: CleanupPolicy { delete: has_policy("delete"), compact: has_policy("compact") },
        min_cleanable_dirty_ratio: billionths(double::parse(&text("min.cleanable.dirty.ratio")).unwrap_or(1.0)),
        min_compaction_lag_ms: long("min.compaction.lag.ms"),
        max_compaction_lag_ms: long("max.compaction.lag.ms"),
        delete_retention_ms: long("delete.retention.ms"),
        producer_id_expiration_ms: settings.long("producer.id.expiration.ms"),
        transaction_verification: settings.flag("transaction.partition.verification.enable"),
    }
}

/// Converts a fraction to billionths, because logs and the cleaner use integer arithmetic.
pub(crate) fn billionths(fraction: f64) -> u64 {
    (fraction * 1e9).round() as u64
}

/// Returns the text of docs/limits/configs.md.
pub fn configs_markdown() -> String {
    fn list(effect: Effect, configs: impl Iterator<Item = (&'static str, Effect)>) -> String {
        configs.filter(|&(_, other)| other == effect).map(|(name, _)| format!("- `{name}`\n")).collect()
    }
    let topics = || TOPIC_CONFIGS.iter().map(|config| (config.name, config.effect));
    let brokers = || BROKER_CONFIGS.iter().chain(&THROTTLES).map(|config| (config.name, config.effect));
    let groups = GROUP_CONFIGS.iter().map(|config| (config.name, config.effect));
    let client_metrics = CLIENT_METRICS_CONFIGS.iter().map(|config| (config.name, config.effect));
    let mut text = "# Configs without effect\n\n\
        Generated from the tables in `crates/broker/src/config/` by `cargo xtask docs`; do not edit.\n\n\
        A node checks, stores and describes every config of Apache Kafka 4.3.1, but those on this page change nothing. The last\n\
        section has configs that the node or its host sets: other values are rejected. All other configs work as in Apache\n\
        Kafka.\n"
        .to_owned();
    for (title, names) in [
        ("Topics", list(Effect::Ignored, topics())),
        ("Brokers", list(Effect::Ignored, brokers())),
        ("Groups", list(Effect::Ignored, groups)),
        ("Client metrics subscriptions", list(Effect::Ignored, client_metrics)),
        ("Set by the node or its host", list(Effect::Rejected, topics().chain(brokers()))),
    ] {
        text += &format!("\n## {title}\n\n{names}");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_are_sorted_by_name() {
        assert!(BROKER_CONFIGS.is_sorted_by(|a, b| a.name < b.name));
        assert!(TOPIC_CONFIGS.is_sorted_by(|a, b| a.name < b.name));
    }

    #[test]
    fn every_default_is_valid() {
        for config in BROKER_CONFIGS {
            if let Some(default) = config.default {
                assert_eq!(check_broker::check_config(config, default), Ok(()));
            }
        }
        for config in TOPIC_CONFIGS {
            let configs = ConfigMap::from([(config.name.to_owned(), config.default.to_owned())]);
            assert_eq!(check_topic_configs(&configs), Ok(()));
        }
    }

    #[test]
    fn topic_configs_agree_with_their_broker_configs() {
        for config in TOPIC_CONFIGS {
            if let Some(synonym) = config.synonym {
                let broker = broker_config(synonym).expect(synonym);
                assert_eq!((broker.default, broker.effect), (Some(config.default), config.effect), "{synonym}");
            }
        }
    }

    #[test]
    fn every_used_config_is_read_somewhere() {
        let tables = ["config/broker.rs", "config/topic.rs"];
        let crates = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let mut directories = vec![crates.join("broker/src"), crates.join("server/src")];
        let mut code = String::new();
        while let Some(directory) = directories.pop() {
            for entry in std::fs::read_dir(directory).expect("a directory") {
                let path = entry.expect("an entry").path();
                if path.is_dir() {
                    directories.push(path);
                } else if !tables.iter().any(|table| path.ends_with(table)) {
                    code += &std::fs::read_to_string(path).expect("a source file");
                }
            }
        }
        let is_read = |name: Option<&str>| name.is_some_and(|name| code.contains(&format!("\"{name}\"")));
        for config in TOPIC_CONFIGS.iter().filter(|config| config.effect == Effect::Used) {
            assert!(is_read(Some(config.name)), "{}", config.name);
        }
        for config in BROKER_CONFIGS.iter().filter(|config| config.effect == Effect::Used) {
            let topic_config = TOPIC_CONFIGS.iter().find(|topic| topic.synonym == Some(config.name));
            // The limits of a group config are read by a name that is derived from it.
            let limited = [".min.", ".max."].map(|bound| config.name.replacen(bound, ".", 1));
            let limits_group_config =
                GROUP_CONFIGS.iter().any(|group| limited.iter().any(|name| group.synonym == Some(name)));
            assert!(
                is_read(Some(config.name)) || is_read(topic_config.map(|topic| topic.name)) || limits_group_config,
                "{}",
                config.name
            );
        }
    }

    #[test]
    fn topic_defaults_equal_the_default_log_config() {
        let settings = Settings::new(ConfigMap::new()).expect("no configs");
        assert_eq!(log_config(None, Dynamic::default(), &settings), LogConfig::default());
    }

    #[test]
    fn the_retention_config_with_the_smallest_unit_has_precedence() {
        for (configs, retention_ms) in [
            (vec![("log.retention.hours", "1")], 3_600_000),
            (vec![("log.retention.hours", "1"), ("log.retention.minutes", "2")], 120_000),
            (vec![("log.retention.minutes", "2"), ("log.retention.ms", "5")], 5),
            (vec![("log.retention.hours", "-1")], -1),
        ] {
            let configs = configs.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
            let settings = Settings::new(configs).expect("valid configs");
            assert_eq!(log_config(None, Dynamic::default(), &settings).retention_ms, retention_ms);
        }
    }
}
