//! The configs that all sink connectors have.

use regex_lite::Regex;
use shore_base::Duration;
use shore_client::calls::NewTopic;
use shore_client::{ConsumerConfig, Isolation, OffsetReset};

use crate::config::Reader;
use crate::connectors::MAX_BATCH;

const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";

#[derive(Clone)]
pub(crate) struct SinkConfig {
    pub group: String,
    pub topics: Vec<String>,
    pub regex: Option<Regex>,
    pub dead_letter_topic: Option<NewTopic>,
    pub has_error_headers: bool,
    pub consumer: ConsumerOverrides,
}

/// The consumer configs of a worker or of a connector.
#[derive(Clone)]
pub(crate) struct ConsumerOverrides {
    reset: Option<&'static str>,
    isolation: Option<&'static str>,
    session_timeout: Option<Duration>,
    max_poll_records: Option<i64>,
}

impl SinkConfig {
    pub fn read(config: &mut Reader) -> Self {
        let topics = config.list("topics");
        let regex = config.regex("topics.regex");
        for key in ["topics", "topics.regex"] {
            match (topics.is_empty(), config.optional("topics.regex")) {
                (true, None) => config.fail(key, "Must configure one of topics or topics.regex"),
                (false, Some(_)) => {
                    config.fail(key, "topics and topics.regex are mutually exclusive options, but both are set.")
                }
                _ => {}
            }
        }
        let dead_letter_topic = config.optional(DEAD_LETTER_TOPIC);
        if let Some(name) = &dead_letter_topic {
            let problem =
                |place| format!("The DLQ topic '{name}' may not be included in the {place} consumed by the connector");
            if topics.contains(name) {
                config.fail(DEAD_LETTER_TOPIC, problem(format!("list of topics ('topics=[{}]')", topics.join(", "))));
            } else if regex.as_ref().is_some_and(|regex| regex.is_match(name)) {
                config.fail(DEAD_LETTER_TOPIC, problem("regex matching the topics".to_owned()));
            }
        }
        let replication =
            config.number("errors.deadletterqueue.topic.replication.factor", 3, -1..=i16::MAX.into()) as i16;
        Self {
            group: config
                .optional("consumer.override.group.id")
                .unwrap_or_else(|| format!("connect-{}", config.required("name"))),
            topics,
            regex,
            dead_letter_topic: dead_letter_topic.map(|name| NewTopic { replication, ..NewTopic::new(name, 1) }),
            has_error_headers: config.flag("errors.deadletterqueue.context.headers.enable", false),
            consumer: config.within("consumer.override", ConsumerOverrides::read),
        }
    }
}

impl ConsumerOverrides {
    pub fn read(config: &mut Reader) -> Self {
        let mut choice = |key, choices| config.optional(key).map(|_| config.choice(key, choices));
        Self {
            reset: choice("auto.offset.reset", &["earliest", "latest"]),
            isolation: choice("isolation.level", &["read_uncommitted", "read_committed"]),
            session_timeout: config
                .optional("session.timeout.ms")
                .map(|_| config.interval("session.timeout.ms", 45_000)),
            max_poll_records: config
                .optional("max.poll.records")
                .map(|_| config.number("max.poll.records", 500, 1..=i64::MAX)),
        }
    }

    pub(super) fn apply_over(&self, worker: &Self) -> ConsumerConfig {
        let defaults = ConsumerConfig::default();
        let reads_committed = self.isolation.or(worker.isolation) == Some("read_committed");
        ConsumerConfig {
            auto_commit: None,
            // A task does not poll while it retries, and must not lose its count of attempts.
            max_poll_interval: Duration::from_millis(i32::MAX as u64),
            rebalance_timeout: Some(defaults.max_poll_interval),
            auto_offset_reset: if self.reset.or(worker.reset) == Some("latest") {
                OffsetReset::Latest
            } else {
                OffsetReset::Earliest
            },
            isolation: if reads_committed { Isolation::ReadCommitted } else { Isolation::ReadUncommitted },
            session_timeout: self.session_timeout.or(worker.session_timeout).unwrap_or(defaults.session_timeout),
            max_poll_records: self
                .max_poll_records
                .or(worker.max_poll_records)
                .unwrap_or(i64::MAX)
                .min(MAX_BATCH as i64) as u32,
            ..defaults
        }
    }
}
