//! Finds the topics to copy, and gives their copies the same partitions and configs.
//!
//! One *round* lists the topics of the source, reads their configs and the topics of the target, and then makes the
//! changes. Each of these steps waits for all calls of the previous one.

use std::collections::BTreeMap;

use regex_lite::Regex;
use shore_base::{Collect, Duration, Instant};
use shore_client::calls::{self, ConfigResource, NewTopic};
use shore_client::{Response, TopicPartition};
use shore_wire::error::ErrorCode;
use shore_wire::messages::{DescribeConfigsResponse, MetadataResponse};

use super::super::clusters::{Clusters, Location, brokers, check};
use super::super::{Common, RETRY_BACKOFF, Replication, read_patterns, read_schedule};
use crate::config::Reader;
use crate::task::TaskContext;

const EXCLUDED_CONFIGS: &str = "follower.replication.throttled.replicas, leader.replication.throttled.replicas, \
    message.timestamp.difference.max.ms, log.message.timestamp.before.max.ms, log.message.timestamp.after.max.ms, \
    message.timestamp.type, unclean.leader.election.enable, min.insync.replicas";

// The sources of a config in DescribeConfigs.
const STATIC_BROKER_CONFIG: i8 = 4;
const DEFAULT_CONFIG: i8 = 5;

#[derive(Clone)]
pub(super) struct Topics {
    /// The source partitions whose copies exist.
    pub partitions: Vec<TopicPartition>,
    replication: Replication,
    copies_heartbeats: bool,
    excluded_configs: Option<Regex>,
    copies_defaults: bool,
    refresh_interval: Option<Duration>,
    config_interval: Option<Duration>,
    refresh_at: Option<Instant>,
    sync_configs_at: Option<Instant>,
    round: Option<Round>,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Call {
    SourceTopics,
    SourceConfigs,
    TargetTopics,
    Change,
}

#[derive(Clone)]
struct Round {
    /// One of the calls of the current step.
    step: Call,
    /// Otherwise the round is only for the configs of known topics.
    finds_new_topics: bool,
    syncs_configs: bool,
    originals: BTreeMap<String, Original>,
    /// The number of partitions of each topic in the target.
    existing: BTreeMap<String, i32>,
    failure: Option<String>,
}

#[derive(Clone, Default)]
struct Original {
    partitions: i32,
    /// `None` leaves a config to the target's default.
    configs: Vec<(String, Option<String>)>,
}

impl Topics {
    pub fn read(config: &mut Reader) -> Self {
        let config_interval = read_schedule(config, "sync.topic.configs", true, 600);
        Self {
            partitions: Vec::new(),
            replication: Replication::read(config, "replication.factor", 2),
            copies_heartbeats: config.flag("heartbeats.replication.enabled", true),
            excluded_configs: read_patterns(config, "config.properties.exclude", EXCLUDED_CONFIGS),
            copies_defaults: config.choice("use.defaults.from", &["target", "source"]) == "source",
            refresh_interval: read_schedule(config, "refresh.topics", true, 600),
            config_interval,
            refresh_at: Some(Instant::ZERO),
            sync_configs_at: config_interval.map(|_| Instant::ZERO),
            round: None,
        }
    }

    pub fn timers(&self) -> [Option<Instant>; 2] {
        [self.refresh_at, self.sync_configs_at]
    }

    pub fn run(&mut self, common: &Common, clusters: &mut Clusters<Call>, context: &mut TaskContext<'_>) {
        let now = context.clock.now;
        while clusters.is_idle() {
            let Some(mut round) = self.round.take() else {
                let [finds_new_topics, syncs_configs] = self.timers().map(|at| at.is_some_and(|at| at <= now));
                if finds_new_topics || syncs_configs {
                    clusters.call(Location::Source, calls::metadata(None), Call::SourceTopics, context);
                    self.round = Some(Round {
                        step: Call::SourceTopics,
                        finds_new_topics,
                        syncs_configs,
                        originals: BTreeMap::new(),
                        existing: BTreeMap::new(),
                        failure: None,
                    });
                }
                return;
            };
            match round.step {
                Call::SourceTopics if round.failure.is_none() => round.describe(clusters, context),
                Call::SourceConfigs if round.failure.is_none() => self.change(&mut round, common, clusters, context),
                _ => {
                    clusters.problem = round.failure.clone();
                    self.finish(&round, now);
                    continue;
                }
            }
            self.round = Some(round);
        }
    }

    pub fn handle_response(&mut self, call: Call, response: Result<Response, String>, common: &Common) {
        let Some(mut round) = self.round.take() else { return };
        let result = match call {
            Call::SourceTopics => response.map(|response| {
                let is_known = |name: &str| self.partitions.iter().any(|partition| partition.topic == name);
                let is_wanted = |name: &str| self.is_copied(name, common) && (round.finds_new_topics || is_known(name));
                let topics = partition_counts(response).filter(|(name, _)| is_wanted(name));
                let topics = topics.map(|(name, partitions)| (name, Original { partitions, configs: Vec::new() }));
                round.originals = topics.collect_map();
            }),
            Call::TargetTopics => response.map(|response| round.existing = partition_counts(response).collect_map()),
            Call::SourceConfigs => {
                response.and_then(|it| check(it, &[])).map(|it| self.add_configs(&mut round, it.into_message()))
            }
            Call::Change => response.and_then(|it| check(it, &[ErrorCode::TopicAlreadyExists])).map(drop),
        };
        if let Err(reason) = result {
            let work = if call == Call::Change { "create or change a copy" } else { "list the topics" };
            round.failure.get_or_insert(format!("Cannot {work}: {reason}"));
        }
        self.round = Some(round);
    }

    fn is_copied(&self, topic: &str, Common { policy, topics, .. }: &Common) -> bool {
        let is_selected = topics.accepts(topic) || (self.copies_heartbeats && policy.is_heartbeats(topic));
        is_selected && !policy.is_internal(topic) && !policy.is_cycle(topic)
    }

    fn add_configs(&self, round: &mut Round, response: DescribeConfigsResponse) {
        for result in response.results {
            let Some(original) = round.originals.get_mut(&*result.resource_name) else { continue };
            for config in result.configs {
                let is_excluded = self.excluded_configs.as_ref().is_some_and(|regex| regex.is_match(&config.name));
                let is_of_broker = config.read_only || config.config_source == STATIC_BROKER_CONFIG;
                if !(is_excluded || is_of_broker || config.is_sensitive) {
                    let value = config.value.filter(|_| self.copies_defaults || config.config_source != DEFAULT_CONFIG);
                    original.configs.push((config.name.into_string(), value.map(|value| value.into_string())));
                }
            }
        }
    }

    fn change(&self, round: &mut Round, common: &Common, clusters: &mut Clusters<Call>, context: &mut TaskContext<'_>) {
        round.step = Call::Change;
        let replication = self.replication.for_brokers(brokers(Location::Target, context));
        for (name, Original { partitions, configs }) in &round.originals {
            let copy = common.policy.copy_of(name);
            let Some(existing) = round.existing.get(&copy) else {
                let configs = configs.iter().filter_map(|(name, value)| Some((name.clone(), value.clone()?))).collect();
                let topic = NewTopic { replication, configs, ..NewTopic::new(copy, *partitions) };
                clusters.call(Location::Target, calls::create_topics(vec![topic]), Call::Change, context);
                continue;
            };
            if round.finds_new_topics && existing < partitions {
                let call = calls::create_partitions(&copy, *partitions, Vec::new());
                clusters.call(Location::Target, call, Call::Change, context);
            }
            if round.syncs_configs {
                let call = calls::alter_configs(&ConfigResource::new(ConfigResource::TOPIC, copy), configs.clone());
                clusters.call(Location::Target, call, Call::Change, context);
            }
        }
    }

    fn finish(&mut self, round: &Round, now: Instant) {
        let has_failed = round.failure.is_some();
        let next = |interval: Option<Duration>| if has_failed { Some(RETRY_BACKOFF) } else { interval };
        if round.finds_new_topics {
            self.refresh_at = next(self.refresh_interval).map(|delay| now + delay);
        }
        if round.syncs_configs {
            self.sync_configs_at = next(self.config_interval).map(|delay| now + delay);
        }
        if round.finds_new_topics && !has_failed {
            let partitions = |(name, original): (&String, &Original)| {
                Vec::from_iter((0..original.partitions).map(|index| TopicPartition::new(name, index)))
            };
            self.partitions = round.originals.iter().flat_map(partitions).collect();
        }
    }
}

impl Round {
    fn describe(&mut self, clusters: &mut Clusters<Call>, context: &mut TaskContext<'_>) {
        self.step = Call::SourceConfigs;
        clusters.call(Location::Target, calls::metadata(None), Call::TargetTopics, context);
        for name in self.originals.keys() {
            let call = calls::describe_configs(&ConfigResource::new(ConfigResource::TOPIC, name));
            clusters.call(Location::Source, call, Call::SourceConfigs, context);
        }
    }
}

fn partition_counts(response: Response) -> impl Iterator<Item = (String, i32)> {
    let topics = response.into_message::<MetadataResponse>().topics.into_iter();
    topics.filter_map(|topic| Some((topic.name?.into_string(), topic.partitions.len() as i32)))
}
