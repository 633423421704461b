//! The configs of an instance.

use std::collections::BTreeMap;

use shore_base::Duration;
use shore_client::{Isolation, OffsetReset};
use shore_java_interpreter::{Exception, Position};

use crate::{Serde, Serdes};

/// The supported configs, each with its default and the values that it takes. The defaults are Kafka's, except for the
/// serdes and the cache.
pub const CONFIGS: &[(&str, &str, Values)] = &[
    ("processing.guarantee", "at_least_once", Values::Words(&["at_least_once", "exactly_once_v2"])),
    ("num.standby.replicas", "0", Values::From(0)),
    ("commit.interval.ms", "30000", Values::From(0)),
    ("replication.factor", "-1", Values::From(-1)),
    ("default.key.serde", "StringSerde", SERDES),
    ("default.value.serde", "StringSerde", SERDES),
    (
        "deserialization.exception.handler",
        "LogAndFailExceptionHandler",
        Values::Classes(ERRORS, &["LogAndFailExceptionHandler", "LogAndContinueExceptionHandler"]),
    ),
    (
        "processing.exception.handler",
        "LogAndFailProcessingExceptionHandler",
        Values::Classes(ERRORS, &["LogAndFailProcessingExceptionHandler", "LogAndContinueProcessingExceptionHandler"]),
    ),
    ("errors.dead.letter.queue.topic.name", "", Values::Topic),
    ("max.task.idle.ms", "0", Values::From(-1)),
    ("auto.offset.reset", "earliest", Values::Words(&["earliest", "latest"])),
    ("isolation.level", "read_uncommitted", Values::Words(&["read_uncommitted", "read_committed"])),
    ("session.timeout.ms", "45000", Values::From(1)),
    ("heartbeat.interval.ms", "3000", Values::From(1)),
    ("linger.ms", "100", Values::From(0)),
    ("transaction.timeout.ms", "10000", Values::From(1)),
    ("repartition.purge.interval.ms", "30000", Values::From(0)),
    ("statestore.cache.max.bytes", "0", Values::Words(&["0"])),
    ("num.stream.threads", "1", Values::Words(&["1"])),
    ("group.protocol", "classic", Values::Words(&["classic"])),
];

const ERRORS: &str = "org.apache.kafka.streams.errors.";
const SERDES: Values = Values::Classes(
    "org.apache.kafka.common.serialization.Serdes$",
    &["StringSerde", "LongSerde", "IntegerSerde", "DoubleSerde", "BooleanSerde", "ByteArraySerde"],
);

pub enum Values {
    Words(&'static [&'static str]),
    /// Classes of a package. The package can be left out.
    Classes(&'static str, &'static [&'static str]),
    /// A number from this minimum.
    From(i32),
    Topic,
}

#[derive(Clone)]
pub struct Config {
    pub application_id: String,
    pub is_exactly_once: bool,
    pub standby_replicas: usize,
    pub commit_interval: Duration,
    pub(crate) replication_factor: i16,
    pub(crate) default_serdes: Serdes,
    pub(crate) skips_unreadable_records: bool,
    pub(crate) skips_failed_records: bool,
    pub(crate) dead_letter_topic: Option<String>,
    /// `None` if a task never waits for another input.
    pub(crate) max_task_idle: Option<Duration>,
    pub(crate) offset_reset: OffsetReset,
    pub(crate) isolation: Isolation,
    pub(crate) session_timeout: Duration,
    pub(crate) heartbeat_interval: Duration,
    pub(crate) linger: Duration,
    pub(crate) transaction_timeout: Duration,
    pub(crate) purge_interval: Duration,
    /// The configs of an exported application: the overrides, and our defaults that differ from Kafka's.
    pub(crate) properties: BTreeMap<&'static str, String>,
}

impl Config {
    pub fn new(application_id: &str, overrides: &BTreeMap<String, String>) -> shore_java_interpreter::Result<Self> {
        check_name("the application id", application_id).map_err(Exception::invalid)?;
        let ours = [
            ("default.key.serde", "StringSerde"),
            ("default.value.serde", "StringSerde"),
            ("statestore.cache.max.bytes", "0"),
        ];
        let given = ours.into_iter().chain(overrides.iter().map(|(key, value)| (key.as_str(), value.as_str())));
        let normalized = given.map(|(key, value)| normalize(key, value).map_err(Exception::invalid));
        let properties = normalized.collect::<Result<BTreeMap<_, _>, _>>()?;
        let default = |key| CONFIGS.iter().find(|(known, ..)| *known == key).map_or("", |(_, default, _)| default);
        let text = |key| properties.get(key).map_or_else(|| default(key), String::as_str);
        let number = |key| text(key).parse::<i32>().unwrap_or_default();
        let duration = |key| Duration::from_millis(number(key).unsigned_abs().into());
        let serde = |key| text(key).rsplit('$').next().and_then(|class| Serde::named(class.strip_suffix("Serde")?));
        let is_exactly_once = text("processing.guarantee") == "exactly_once_v2";
        let has_short_interval = is_exactly_once && !properties.contains_key("commit.interval.ms");
        let reads_committed = is_exactly_once || text("isolation.level") == "read_committed";
        let config = Self {
            application_id: application_id.to_owned(),
            is_exactly_once,
            standby_replicas: number("num.standby.replicas") as usize,
            commit_interval: if has_short_interval {
                Duration::from_millis(100)
            } else {
                duration("commit.interval.ms")
            },
            replication_factor: number("replication.factor").try_into().unwrap_or(i16::MAX),
            default_serdes: Serdes {
                key: serde("default.key.serde").unwrap_or(Serde::String),
                value: serde("default.value.serde").unwrap_or(Serde::String),
            },
            skips_unreadable_records: text("deserialization.exception.handler").contains("Continue"),
            skips_failed_records: text("processing.exception.handler").contains("Continue"),
            dead_letter_topic: properties.get("errors.dead.letter.queue.topic.name").cloned(),
            max_task_idle: (number("max.task.idle.ms") >= 0).then(|| duration("max.task.idle.ms")),
            offset_reset: if text("auto.offset.reset") == "latest" {
                OffsetReset::Latest
            } else {
                OffsetReset::Earliest
            },
            isolation: if reads_committed { Isolation::ReadCommitted } else { Isolation::ReadUncommitted },
            session_timeout: duration("session.timeout.ms"),
            heartbeat_interval: duration("heartbeat.interval.ms"),
            linger: duration("linger.ms"),
            transaction_timeout: duration("transaction.timeout.ms"),
            purge_interval: duration("repartition.purge.interval.ms"),
            properties,
        };
        config.check_combination().map(|()| config).map_err(Exception::invalid)
    }

    fn check_combination(&self) -> Result<(), &'static str> {
        if self.heartbeat_interval >= self.session_timeout {
            return Err("heartbeat.interval.ms must be less than session.timeout.ms");
        }
        if self.is_exactly_once && self.commit_interval >= self.transaction_timeout {
            return Err(
                "with exactly_once_v2, commit.interval.ms must be less than transaction.timeout.ms (default 10000)",
            );
        }
        if self.is_exactly_once && self.properties.get("isolation.level").is_some_and(|level| level != "read_committed")
        {
            return Err("exactly_once_v2 always reads committed records; remove isolation.level");
        }
        Ok(())
    }
}

/// Adds the configs of the lines `// config: KEY=VALUE`. The editor turns the properties of a program into these.
pub(crate) fn with_configs_of_source(
    overrides: &BTreeMap<String, String>,
    source: &str,
) -> shore_java_interpreter::Result<BTreeMap<String, String>> {
    let mut configs = overrides.clone();
    for (line, text) in (1..).zip(source.lines()) {
        let Some((key, value)) = text.trim().strip_prefix("// config:").and_then(|rest| rest.split_once('=')) else {
            continue;
        };
        let invalid = |message| Exception::invalid(message).at(Position { line, column: 1 });
        let (key, value) = normalize(key.trim(), value.trim()).map_err(invalid)?;
        if let Some(other) = overrides.get(key).filter(|other| normalize(key, other) != Ok((key, value.clone()))) {
            return Err(invalid(format!("{key} is {other} in the application's configs; remove it there or here")));
        }
        configs.insert(key.to_owned(), value);
    }
    Ok(configs)
}

/// Checks a config, and returns it as Kafka spells it.
fn normalize(key: &str, value: &str) -> Result<(&'static str, String), String> {
    let Some((key, _, values)) = CONFIGS.iter().find(|(known, ..)| *known == key) else {
        let similar = CONFIGS.iter().find(|(known, ..)| key.ends_with(known) || strsim::osa_distance(key, known) <= 3);
        return Err(match similar {
            Some((known, ..)) => format!("the config {key} is not supported; did you mean {known}?"),
            None => format!(
                "the config {key} is not supported; remove it, or see the list in docs/reference/streams-api.md"
            ),
        });
    };
    let normalized = match values {
        Values::Words(words) => words.contains(&value).then(|| value.to_owned()),
        Values::Classes(package, classes) => {
            let class = value.strip_prefix(package).unwrap_or(value);
            classes.contains(&class).then(|| format!("{package}{class}"))
        }
        Values::From(minimum) => {
            value.parse::<i32>().ok().filter(|number| number >= minimum).map(|number| number.to_string())
        }
        Values::Topic => check_name(key, value).map(|()| Some(value.to_owned()))?,
    };
    Ok((key, normalized.ok_or_else(|| format!("{key} cannot be \"{value}\" here; use {values}"))?))
}

/// Kafka's rule for the name of a topic, and for everything that becomes a part of one.
pub(crate) fn check_name(what: &str, name: &str) -> Result<(), String> {
    let has_valid_characters = name.chars().all(|next| next.is_ascii_alphanumeric() || "._-".contains(next));
    if !has_valid_characters || name.len() > 249 || ["", ".", ".."].contains(&name) {
        return Err(format!("{what} \"{name}\" is not valid; use 1 to 249 letters, digits, '.', '_' and '-'"));
    }
    Ok(())
}

impl std::fmt::Display for Values {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Words(words) | Self::Classes(_, words) => f.write_str(&words.join(" or ")),
            Self::From(minimum) => write!(f, "a number from {minimum} to {}", i32::MAX),
            Self::Topic => f.write_str("the name of a topic"),
        }
    }
}
