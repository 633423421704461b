//! What the clients of a run do. A seed selects some of these workloads, and they share one node.
//!
//! A workload plans its topics, its clients and their actions for the first 20 seconds. The scenario does the rest: it
//! waits until all producers have finished and all groups have no lag, and checks the logs.

mod groups;
mod orders;
mod topics;
mod transactions;
pub(crate) mod versions;

use core::ops::Range;
use core::time::Duration;
use shore_base::{Instant, Random};
use shore_client::{Acks, Assignor};
use shore_sim::{Action, AdminAction, ClientAction, ConsumerSpec, Generator, ProducerSpec, Rate};
use shore_wire::compress::Codec;
use std::collections::BTreeMap;

use versions::ClientKind;

pub(crate) struct Workload {
    /// Names the workload's random stream.
    pub name: &'static str,
    /// The percentage of seeds that select this workload.
    pub percent: u64,
    pub plan: fn(&mut Plan<'_>),
}

pub(crate) const WORKLOADS: [Workload; 4] = [
    Workload { name: "orders", percent: 100, plan: orders::plan },
    Workload { name: "groups", percent: 50, plan: groups::plan },
    Workload { name: "topics", percent: 50, plan: topics::plan },
    Workload { name: "transactions", percent: 50, plan: transactions::plan },
];

pub(crate) type Script = Vec<(Instant, Action)>;

/// Builds a script of random actions and times.
pub(crate) struct Plan<'a> {
    pub script: Script,
    pub random: Random,
    /// All planned clients, which the faults choose from.
    pub clients: &'a mut Vec<String>,
    /// Set if topics are deleted and created again. Clients that do not know topic ids then keep the old topic's leader
    /// epochs for ever, as Java's clients do.
    pub needs_topic_ids: bool,
}

impl Plan<'_> {
    /// A random number below the limit.
    pub fn below(&mut self, limit: u64) -> u64 {
        self.random.below(limit)
    }

    /// True with this probability.
    pub fn percent(&mut self, percent: u64) -> bool {
        self.random.percent(percent)
    }

    pub fn one_of<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.random.below(choices.len() as u64) as usize]
    }

    /// A random number of milliseconds from this range.
    pub fn millis(&mut self, range: Range<u64>) -> Duration {
        Duration::from_millis(range.start + self.random.below(range.end - range.start))
    }

    /// Schedules an action. The time counts from the start of the run.
    pub fn at(&mut self, time: Duration, action: Action) {
        if let Action::Add(client) = &action
            && !self.clients.iter().any(|name| name == client.name())
        {
            self.clients.push(client.name().to_owned());
            versions::limit_versions(self, client.name(), ClientKind::of(client));
        }
        self.script.push((Instant::ZERO + time, action));
    }

    /// Schedules an action at a random time, given in milliseconds from the start of the run.
    pub fn within(&mut self, range: Range<u64>, action: Action) {
        let time = self.millis(range);
        self.at(time, action);
    }

    /// Schedules an action at the start of the run.
    pub fn at_start(&mut self, action: Action) {
        self.script.push((Instant::ZERO, action));
    }

    /// The action that creates a topic.
    pub fn create_topic(&self, topic: &str, partitions: i32, configs: &[(&str, &str)]) -> Action {
        let config = configs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        Action::Admin(AdminAction::CreateTopic { name: topic.to_owned(), partitions, replication: 1, config })
    }

    /// The action that sets a config of a topic.
    pub fn set_config(&self, topic: &str, name: &str, value: &str) -> Action {
        let config = BTreeMap::from([(name.to_owned(), value.to_owned())]);
        Action::Admin(AdminAction::AlterConfigs { topic: topic.to_owned(), config, reset: Vec::new() })
    }

    /// An idempotent producer that sends a few hundred numbered records. Its rate and batches are random.
    pub fn producer(&mut self, name: &str, topic: &str) -> ProducerSpec {
        let codecs = [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];
        ProducerSpec {
            rate: Rate::per_1000_seconds(20_000 + self.below(80_000)),
            generator: Generator::Numbered,
            keys: self.one_of(&[0, 7]),
            limit: Some(200 + self.below(300)),
            acks: Acks::All,
            idempotence: true,
            linger: Duration::from_millis(self.below(20)),
            batch_bytes: self.one_of(&[200, 1_000, 16_384]),
            compression: self.one_of(&codecs),
            ..ProducerSpec::new(name, topic)
        }
    }

    /// A consumer with a random speed, commit interval and session timeout.
    pub fn consumer(&mut self, name: &str, group: &str, topic: &str, assignor: Assignor) -> ConsumerSpec {
        ConsumerSpec {
            records_per_second: self.one_of(&[0, 50, 400]),
            assignors: vec![assignor],
            auto_commit: Some(self.millis(200..2_200)),
            session_timeout: Duration::from_secs(6 + self.below(10)),
            ..ConsumerSpec::new(name, group, topic)
        }
    }

    pub fn assignor(&mut self) -> Assignor {
        self.one_of(&Assignor::ALL)
    }

    /// How a client leaves: it stops cleanly with this probability, or its process is killed.
    pub fn stop_or_vanish(&mut self, client: &str, stop_percent: u64) -> Action {
        let action = if self.percent(stop_percent) { ClientAction::Stop } else { ClientAction::Vanish };
        Action::Client(client.to_owned(), action)
    }
}
