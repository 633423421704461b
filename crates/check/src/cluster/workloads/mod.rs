//! The workloads of single-node runs. Each seed selects some of them.
//!
//! A workload plans its topics, its clients and their actions for about 20 seconds. The scenario does the rest: it
//! waits until all producers have finished and all groups have no lag, and checks the logs.

mod groups;
mod orders;
mod topics;
mod transactions;
mod versions;

use core::ops::Range;
use core::time::Duration;
use shore_base::Random;
use shore_client::{Acks, Assignor};
use shore_sim::{Action, AdminAction, ClientAction, ConsumerSpec, Generator, LinkAction, LinkEnd, ProducerSpec, Rate};
use shore_wire::compress::Codec;
use std::collections::BTreeMap;

use super::blueprint::SINGLE_NODE;
use versions::ClientKind;

/// The name of the cluster's admin client, which sends the requests of [`Action::Admin`].
const ADMIN: &str = "admin";

struct Workload {
    /// Names the workload's random stream, so that a change to one workload does not change the others.
    name: &'static str,
    /// The percentage of seeds that select this workload.
    percent: u64,
    plan: fn(&mut Plan<'_>),
}

const WORKLOADS: [Workload; 6] = [
    Workload { name: "basics", percent: 100, plan: plan_basics },
    Workload { name: "orders", percent: 100, plan: orders::plan },
    Workload { name: "groups", percent: 50, plan: groups::plan },
    Workload { name: "topics", percent: 50, plan: topics::plan },
    Workload { name: "transactions", percent: 50, plan: transactions::plan },
    Workload { name: "long outage", percent: 5, plan: plan_long_outage },
];

/// Actions, each with its time since the clients started.
pub(super) type Script = Vec<(Duration, Action)>;

/// Returns the actions of the seed's workloads, and the names of their clients.
pub(super) fn plan(seed: u64) -> (Script, Vec<String>) {
    let mut script = Script::new();
    let mut clients = vec![ADMIN.to_owned()];
    for workload in &WORKLOADS {
        let random = Random::stream(seed, workload.name);
        let mut plan = Plan { script: &mut script, random, clients: &mut clients, needs_topic_ids: false };
        if plan.percent(workload.percent) {
            (workload.plan)(&mut plan);
        }
    }
    (script, clients)
}

/// Gives all links some latency, so that clients have several requests in flight. The admin client may be an old one.
fn plan_basics(plan: &mut Plan<'_>) {
    let latency = Duration::from_micros(plan.below(20_000));
    let jitter = Duration::from_micros(plan.below(10_000));
    plan.at_start(Action::Link(LinkAction::SetLatency { of: None, latency, jitter }));
    versions::limit_versions(plan, ADMIN, ClientKind::Admin);
}

/// Cuts a client off for longer than the request timeout, so that responses arrive after the client gave up. The swarm
/// heals its links before a request can time out.
fn plan_long_outage(plan: &mut Plan<'_>) {
    let index = plan.below(plan.clients.len() as u64) as usize;
    let from = LinkEnd::Client(plan.clients[index].clone());
    let to = LinkEnd::Node(SINGLE_NODE);
    let start = plan.millis(2_000..12_000);
    let end = start + plan.millis(25_000..45_000);
    plan.at(start, Action::Link(LinkAction::Cut { from: from.clone(), to: to.clone(), oneway: false }));
    plan.at(end, Action::Link(LinkAction::Heal { from, to }));
}

/// Builds a script of random actions and times.
struct Plan<'a> {
    script: &'a mut Script,
    random: Random,
    /// All planned clients, which the faults choose from.
    clients: &'a mut Vec<String>,
    /// Set if topics are deleted and created again. Clients that do not know topic ids then keep the old topic's leader
    /// epochs for ever, as Java's clients do.
    needs_topic_ids: bool,
}

impl Plan<'_> {
    /// A random number below the limit.
    fn below(&mut self, limit: u64) -> u64 {
        self.random.below(limit)
    }

    /// True with this probability.
    fn percent(&mut self, percent: u64) -> bool {
        self.random.percent(percent)
    }

    fn one_of<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.random.below(choices.len() as u64) as usize]
    }

    /// A random number of milliseconds from this range.
    fn millis(&mut self, range: Range<u64>) -> Duration {
        Duration::from_millis(range.start + self.random.below(range.end - range.start))
    }

    /// Schedules an action.
    fn at(&mut self, time: Duration, action: Action) {
        if let Action::Add(client) = &action
            && !self.clients.iter().any(|name| name == client.name())
        {
            self.clients.push(client.name().to_owned());
            versions::limit_versions(self, client.name(), ClientKind::of(client));
        }
        self.script.push((time, action));
    }

    /// Schedules an action at a random time, given in milliseconds.
    fn within(&mut self, range: Range<u64>, action: Action) {
        let time = self.millis(range);
        self.at(time, action);
    }

    /// Schedules an action before the first client starts.
    fn at_start(&mut self, action: Action) {
        self.script.push((Duration::ZERO, action));
    }

    /// The action that creates a topic.
    fn create_topic(&self, topic: &str, partitions: i32, configs: &[(&str, &str)]) -> Action {
        let config = configs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        Action::Admin(AdminAction::create_topic(topic, partitions, 1, config))
    }

    /// The action that sets a config of a topic.
    fn set_config(&self, topic: &str, name: &str, value: &str) -> Action {
        let config = BTreeMap::from([(name.to_owned(), value.to_owned())]);
        Action::Admin(AdminAction::AlterConfigs { topic: topic.to_owned(), config, reset: Vec::new() })
    }

    /// An idempotent producer that sends a few hundred numbered records. Its rate and batches are random.
    fn producer(&mut self, name: &str, topic: &str) -> ProducerSpec {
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
    fn consumer(&mut self, name: &str, group: &str, topic: &str, assignor: Assignor) -> ConsumerSpec {
        ConsumerSpec {
            pace: Rate::per_second(self.one_of(&[0, 50, 400])),
            assignors: vec![assignor],
            auto_commit: Some(self.millis(200..2_200)),
            session_timeout: Duration::from_secs(6 + self.below(10)),
            ..ConsumerSpec::new(name, group, topic)
        }
    }

    fn assignor(&mut self) -> Assignor {
        self.one_of(&Assignor::ALL)
    }

    /// How a client leaves: it stops cleanly with this probability, or its process is killed.
    fn stop_or_vanish(&mut self, client: &str, stop_percent: u64) -> Action {
        let action = if self.percent(stop_percent) { ClientAction::Stop } else { ClientAction::Vanish };
        Action::Client(client.to_owned(), action)
    }
}
