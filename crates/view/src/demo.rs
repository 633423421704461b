//! The topic and the clients of a new cluster.

use shore_base::Duration;
use shore_sim::{Action, AdminAction, ConsumerSpec, ProducerSpec, Rate, ScriptLine};

const TOPIC: &str = "orders";

/// Short, so that visitors see how a group notices a lost member.
pub const SESSION_TIMEOUT: Duration = Duration::from_secs(6);

/// Short, so that visitors see the commits.
pub const COMMIT_INTERVAL: Duration = Duration::from_secs(3);

/// The broker configs whose values in the page are shorter than Kafka's defaults.
pub const SHORTENED_CONFIGS: [&str; 2] =
    ["group.initial.rebalance.delay.ms", "leader.imbalance.check.interval.seconds"];

/// A consumer that commits often and has a short session timeout, so that visitors can watch both.
pub fn consumer(name: &str, group: &str, topic: &str) -> ConsumerSpec {
    ConsumerSpec {
        auto_commit: Some(COMMIT_INTERVAL),
        session_timeout: SESSION_TIMEOUT,
        ..ConsumerSpec::new(name, group, topic)
    }
}

/// Creates the first topic, and adds a producer and a group of two consumers.
pub fn script() -> Vec<ScriptLine> {
    // An open tab must not fill the disk.
    let config = [("min.insync.replicas", "2"), ("retention.bytes", "4194304"), ("segment.bytes", "1048576")];
    let config = config.map(|(name, value)| (name.to_owned(), value.to_owned()));
    let topic = Action::Admin(AdminAction::create_topic(TOPIC, 3, -1, config.into()));
    let clients = [
        Action::add(ProducerSpec { rate: Rate::per_second(2), keys: 6, ..ProducerSpec::new("shop", TOPIC) }),
        Action::add(consumer("billing-1", "billing", TOPIC)),
        Action::add(consumer("billing-2", "billing", TOPIC)),
    ];
    [topic].into_iter().chain(clients).map(|action| ScriptLine::new(Duration::ZERO, action)).collect()
}
