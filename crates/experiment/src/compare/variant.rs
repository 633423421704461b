//! A variant: some settings that differ from the set-up, such as `acks=all, request.timeout.ms=5000`.
//!
//! A setting applies to all producers, groups or topics that have it. A prefix limits it to one: `billing:members=6`.

use std::collections::BTreeMap;

use shore_base::Duration;
use shore_broker::{
    RACK_AWARE_SELECTOR, SELECTOR_CONFIG, is_valid_broker_config, is_valid_topic_config, used_broker_configs,
    used_topic_configs,
};
use shore_sim::{
    Action, AdminAction, ClientSpec, ClusterAction, ConsumerSpec, GroupAction, GroupProtocol, Replicas, SecurityAction,
    Value,
};

use crate::scenario::{Scenario, SetUp, Step};
use crate::{ExperimentError, MAX_BROKERS};

const MAX_PARTITIONS: i32 = 500;
const MIN_SESSION_TIMEOUT: &str = "group.min.session.timeout.ms";
/// Stands for the `client.rack` of each consumer, and for the selector that it needs on the brokers.
const FETCH_FROM_FOLLOWERS: &str = "fetch.from.followers";
const MAX_COMPLETIONS: usize = 40;

/// The settings of a variant.
pub struct Variant(Vec<Assignment>);

struct Assignment {
    /// The name of a producer, a group or a topic.
    owner: Option<String>,
    name: String,
    value: String,
}

#[derive(Clone, Copy, PartialEq)]
enum Target {
    /// A field of `add-producer`.
    Producer(&'static str),
    /// A field of `add-consumer`.
    Consumer(&'static str),
    Protocol,
    TimePerRecord,
    StaticMembers,
    Members,
    Partitions,
    Replication,
    TopicConfig,
    Brokers,
    BrokerConfig,
    /// A key of `mm2.properties`.
    MirrorMaker,
    /// A field of `set-cluster-link`.
    Link(&'static str),
}

/// The settings of clients and the sizes, with the values that completion offers. Those of Kafka have its names.
const SETTINGS: &[(&str, Target, &[&str])] = &[
    ("acks", Target::Producer("acks"), &["all", "1", "0"]),
    ("partitions", Target::Partitions, &[]),
    ("members", Target::Members, &[]),
    ("time.per.record.ms", Target::TimePerRecord, &[]),
    ("replication.factor", Target::Replication, &[]),
    ("brokers", Target::Brokers, &[]),
    ("linger.ms", Target::Producer("linger"), &[]),
    ("batch.size", Target::Producer("batch"), &[]),
    ("compression.type", Target::Producer("compression"), &["none", "gzip", "snappy", "lz4", "zstd"]),
    ("enable.idempotence", Target::Producer("idempotence"), &["true", "false"]),
    ("request.timeout.ms", Target::Producer("request-timeout"), &[]),
    ("delivery.timeout.ms", Target::Producer("delivery-timeout"), &[]),
    ("retries", Target::Producer("retries"), &[]),
    ("max.in.flight.requests.per.connection", Target::Producer("in-flight"), &[]),
    ("buffer.memory", Target::Producer("buffer"), &[]),
    ("max.block.ms", Target::Producer("max-block"), &[]),
    ("records.per.second", Target::Producer("rate"), &[]),
    ("record.size", Target::Producer("size"), &[]),
    ("keys", Target::Producer("keys"), &[]),
    ("group.protocol", Target::Protocol, &["classic", "consumer"]),
    (
        "partition.assignment.strategy",
        Target::Consumer("assignors"),
        &["range", "roundrobin", "sticky", "cooperative-sticky"],
    ),
    ("group.remote.assignor", Target::Consumer("remote-assignor"), &["uniform", "range"]),
    ("static.membership", Target::StaticMembers, &["true", "false"]),
    ("session.timeout.ms", Target::Consumer("session-timeout"), &[]),
    ("max.poll.records", Target::Consumer("max-poll-records"), &[]),
    ("max.poll.interval.ms", Target::Consumer("max-poll-interval"), &[]),
    ("auto.commit.interval.ms", Target::Consumer("auto-commit"), &[]),
    ("fetch.min.bytes", Target::Consumer("fetch-min-bytes"), &[]),
    ("fetch.max.wait.ms", Target::Consumer("fetch-max-wait"), &[]),
    (FETCH_FROM_FOLLOWERS, Target::Consumer("rack-aware"), &["true", "false"]),
    ("isolation.level", Target::Consumer("isolation"), &["read_uncommitted", "read_committed"]),
    ("offset.lag.max", Target::MirrorMaker, &[]),
    ("offset.flush.interval.ms", Target::MirrorMaker, &[]),
    ("emit.checkpoints.interval.seconds", Target::MirrorMaker, &[]),
    ("sync.group.offsets.interval.seconds", Target::MirrorMaker, &[]),
    ("sync.group.offsets.enabled", Target::MirrorMaker, &["true", "false"]),
    ("cluster.link.latency.ms", Target::Link("latency"), &[]),
    ("cluster.link.bytes.per.second", Target::Link("bandwidth"), &[]),
];

impl Variant {
    /// Commas or spaces separate the settings. A comma before a word without `=` continues a list.
    pub fn parse(text: &str) -> Result<Self, ExperimentError> {
        let text = text.split('=').map(str::trim).collect::<Vec<_>>().join("=");
        let mut assignments: Vec<Assignment> = Vec::new();
        for word in text.split([',', ' ']).filter(|word| !word.is_empty()) {
            let Some((name, value)) = word.split_once('=') else {
                let list = assignments
                    .last_mut()
                    .filter(|last| last.name.ends_with("strategy") || last.name.ends_with("policy"));
                let list =
                    list.ok_or_else(|| format!("\"{word}\" has no value; write NAME=VALUE, as in linger.ms=1000"))?;
                list.value += &format!(",{word}");
                continue;
            };
            let (owner, name) = name.rsplit_once(':').map_or((None, name), |(owner, name)| (Some(owner.into()), name));
            if value.is_empty() {
                return Err(format!("{name} needs a value").into());
            }
            if assignments.iter().any(|known| known.owner == owner && known.name == name) {
                return Err(format!("{name} is given twice").into());
            }
            assignments.push(Assignment { owner, name: name.to_owned(), value: value.to_owned() });
        }
        // These decide which other settings are possible.
        let is_first = |assignment: &mut Assignment| ["group.protocol", "brokers"].contains(&&*assignment.name);
        let mut ordered: Vec<Assignment> = assignments.extract_if(.., is_first).collect();
        ordered.append(&mut assignments);
        Ok(Self(ordered))
    }

    /// The scenario with these settings. They also apply to the clients that steps add or restart.
    pub fn apply(&self, scenario: &Scenario) -> Result<Scenario, ExperimentError> {
        let mut scenario = scenario.clone();
        for assignment in &self.0 {
            assignment.apply(&mut scenario)?;
        }
        let set_up = &scenario.set_up;
        for producer in set_up.producers() {
            // Kafka's producer turns idempotence off by itself only if the config does not ask for it.
            let asks_for_idempotence = |it: &Assignment| {
                it.name == "enable.idempotence" && it.value == "true" && it.applies_to(&producer.name)
            };
            if self.0.iter().any(asks_for_idempotence) && !producer.is_idempotent() {
                let name = &producer.name;
                return Err(format!("enable.idempotence=true needs acks=all, so Kafka would refuse {name}").into());
            }
            producer.check_settings().map_err(|problem| format!("for {}, {problem}", producer.name))?;
        }
        let min_session_timeout = set_up.broker_config(MIN_SESSION_TIMEOUT).and_then(|text| text.parse().ok());
        for consumer in set_up.consumers() {
            if let Some(least) = min_session_timeout.filter(|least| consumer.session_timeout.as_millis() < *least) {
                return Err(format!("brokers refuse a session timeout below {MIN_SESSION_TIMEOUT}={least}").into());
            }
            consumer.check_settings().map_err(|problem| format!("for {}, {problem}", consumer.name))?;
        }
        if let Some((topic, _, replicas)) = set_up.topics().find(|(.., replicas)| *replicas as i32 > set_up.brokers) {
            return Err(format!("{replicas} replicas of {topic} need as many brokers").into());
        }
        Ok(scenario)
    }
}

impl Assignment {
    fn apply(&self, scenario: &mut Scenario) -> Result<(), String> {
        let target = self.find_target(&scenario.set_up)?;
        let set_up = &mut scenario.set_up;
        match target {
            Target::Brokers | Target::BrokerConfig if self.owner.is_some() => {
                return Err(format!("{} applies to all brokers; remove the prefix", self.name));
            }
            Target::MirrorMaker | Target::Link(_) if self.owner.is_some() => {
                return Err(format!("{} applies to both directions; remove the prefix", self.name));
            }
            Target::MirrorMaker => return self.change_mirror_maker(scenario),
            Target::Link(field) => return self.set_link(field, set_up),
            Target::Brokers => return self.set_brokers(set_up),
            Target::BrokerConfig => return self.set_broker_config(set_up),
            _ if self.name == FETCH_FROM_FOLLOWERS && self.value == "true" => self.set_replica_selector(set_up)?,
            _ => {}
        }
        let is_used = match target {
            Target::Members => self.set_members(set_up)?,
            Target::Partitions | Target::Replication | Target::TopicConfig => self.change_topics(target, set_up)?,
            _ => change_actions(scenario, |action| self.change_client(target, action))?,
        };
        let kind = match target {
            _ if is_used => return Ok(()),
            Target::Producer(_) => "producer",
            Target::Partitions | Target::Replication | Target::TopicConfig => "topic",
            _ => "group",
        };
        let called = self.owner.as_ref().map_or(String::new(), |owner| format!(" called {owner}"));
        Err(format!("{} is a setting of a {kind}, and the set-up has none{called}", self.name))
    }

    /// A name that both a client and a topic have means the client's, unless the prefix is a topic.
    fn find_target(&self, set_up: &SetUp) -> Result<Target, String> {
        let name = self.name.as_str();
        let is_topic_config = used_topic_configs().any(|known| known == name);
        let names_topic = set_up.topics().any(|(topic, ..)| self.owner.as_deref() == Some(topic));
        let listed = SETTINGS.iter().find(|(known, ..)| *known == name).filter(|_| !(is_topic_config && names_topic));
        match listed {
            Some((_, target, _)) => Ok(*target),
            None if is_topic_config => Ok(Target::TopicConfig),
            None if used_broker_configs().any(|known| known == name) => Ok(Target::BrokerConfig),
            None if name == "consumers" => Err("write members for the number of consumers in a group".to_owned()),
            None if name == "client.rack" => {
                Err(format!("each consumer needs the name of its own zone; write {FETCH_FROM_FOLLOWERS}=true"))
            }
            None if name == "group.instance.id" => {
                Err("each member needs its own group.instance.id; write static.membership=true".to_owned())
            }
            None => Err(match all_names().max_by_key(|known| (similarity(known, name), usize::MAX - known.len())) {
                Some(known) if similarity(known, name) * 2 > name.len() => {
                    format!("{name} is not a setting that is simulated; did you mean {known}?")
                }
                _ => format!("{name} is not a setting that is simulated; choose one from the list"),
            }),
        }
    }

    fn applies_to(&self, name: &str) -> bool {
        self.owner.as_ref().is_none_or(|owner| owner == name)
    }

    fn number(&self, max: i32) -> Result<i32, String> {
        let number = self.value.parse().ok().filter(|number| (1..=max).contains(number));
        number.ok_or_else(|| format!("{} must be a whole number from 1 to {max}", self.name))
    }

    fn invalid(&self, reason: impl std::fmt::Display) -> String {
        format!("{}={} is not possible: {reason}", self.name, self.value)
    }

    fn set_brokers(&self, set_up: &mut SetUp) -> Result<(), String> {
        if !set_up.racks().is_empty() {
            return Err(self.invalid("the brokers have racks; change their number on the stage"));
        }
        let brokers = self.number(MAX_BROKERS)?;
        if brokers != set_up.brokers {
            let topics: Vec<_> =
                set_up.topics().map(|(name, count, replicas)| (name.to_owned(), count, replicas)).collect();
            for (name, partitions, replicas) in topics {
                place_again(set_up, &name, partitions, replicas);
            }
            set_up.brokers = brokers;
        }
        Ok(())
    }

    fn change_mirror_maker(&self, scenario: &mut Scenario) -> Result<(), String> {
        if scenario.set_up.mirror_properties().is_none() {
            return Err(self.invalid("the set-up has no MirrorMaker"));
        }
        if self.name.ends_with(".enabled") {
            bool::parse(&self.value).map_err(|error| self.invalid(error))?;
        } else {
            self.value.parse::<u32>().map_err(|_| self.invalid("write a whole number"))?;
        }
        change_actions(scenario, |action| Ok(self.set_mirror_property(action))).map(drop)
    }

    /// Sets a key for both directions. Returns whether the action starts MirrorMaker.
    fn set_mirror_property(&self, action: &mut Action) -> bool {
        let Action::Cluster(ClusterAction::StartMirrorMaker { config }) = action else { return false };
        config.retain(|key, _| !key.ends_with(&self.name));
        // A worker reads only the keys with the alias of its cluster.
        let aliases = config.get("clusters").cloned().unwrap_or_default();
        let keys = match &*self.name {
            "offset.flush.interval.ms" => aliases.split(',').map(|it| format!("{}.{}", it.trim(), self.name)).collect(),
            _ => vec![self.name.clone()],
        };
        config.extend(keys.into_iter().map(|key| (key, self.value.clone())));
        true
    }

    fn set_link(&self, field: &str, set_up: &mut SetUp) -> Result<(), String> {
        let is_link = |action: &&mut Action| matches!(action, Action::Cluster(ClusterAction::SetLink { .. }));
        let link = set_up.actions.iter_mut().find(is_link);
        self.set_field(link.ok_or_else(|| self.invalid("the set-up has no link to a second cluster"))?, field)
    }

    fn set_replica_selector(&self, set_up: &mut SetUp) -> Result<(), String> {
        if set_up.racks().len() < 2 {
            return Err(self.invalid("it needs several zones; choose Assign zones in the Cluster menu"));
        }
        let selector = Self { owner: None, name: SELECTOR_CONFIG.to_owned(), value: RACK_AWARE_SELECTOR.to_owned() };
        selector.set_broker_config(set_up)
    }

    fn set_broker_config(&self, set_up: &mut SetUp) -> Result<(), String> {
        if !is_valid_broker_config(&self.name, &self.value) {
            return Err(self.invalid("a broker does not accept this value"));
        }
        let mut config = match set_up.actions.first() {
            Some(Action::Security(SecurityAction::ConfigureNodes { config })) => config.clone(),
            _ => BTreeMap::new(),
        };
        config.insert(self.name.clone(), self.value.clone());
        set_up.actions.retain(|action| !matches!(action, Action::Security(SecurityAction::ConfigureNodes { .. })));
        set_up.actions.insert(0, Action::Security(SecurityAction::ConfigureNodes { config }));
        Ok(())
    }

    fn change_topics(&self, target: Target, set_up: &mut SetUp) -> Result<bool, String> {
        let topics = set_up.topics().filter(|(name, ..)| self.applies_to(name));
        let topics: Vec<_> = topics.map(|(name, count, replicas)| (name.to_owned(), (count, replicas))).collect();
        for (topic, old) in &topics {
            let new = match target {
                Target::Partitions => (self.number(MAX_PARTITIONS)? as usize, old.1),
                Target::Replication => (old.0, self.number(MAX_BROKERS)? as usize),
                _ if is_valid_topic_config(&self.name, &self.value) => *old,
                _ => return Err(self.invalid("a topic does not accept this value")),
            };
            if new.1 != old.1 {
                place_again(set_up, topic, new.0, new.1);
            } else if new.0 != old.0 {
                set_partitions(set_up, topic, new.0, new.1);
            }
        }
        for action in set_up.actions.iter_mut().filter(|_| target == Target::TopicConfig) {
            if let Action::Admin(AdminAction::CreateTopic { name, config, .. }) = action
                && self.applies_to(name)
            {
                config.insert(self.name.clone(), self.value.clone());
            }
        }
        Ok(!topics.is_empty())
    }

    fn set_members(&self, set_up: &mut SetUp) -> Result<bool, String> {
        let count = self.number(GroupAction::MAX_MEMBERS as i32)? as usize;
        let mut groups = set_up.groups();
        groups.retain(|(first, _)| self.applies_to(&first.group));
        for (first, names) in groups.iter().filter(|(_, names)| names.len() != count) {
            let kept = set_up.consumers().filter(|spec| spec.group == first.group);
            let new_names =
                (1..).map(|number| format!("{}-{number}", first.group)).filter(|name| !names.contains(name));
            let members: Vec<_> = kept.chain(new_names.map(|name| first.for_member(&name))).take(count).collect();
            set_up.actions.retain(|action| consumer_in(&mut action.clone()).is_none_or(|it| it.group != first.group));
            set_up.actions.extend(members.into_iter().map(Action::add));
        }
        Ok(!groups.is_empty())
    }

    /// Returns whether the action has a client to which this setting applies.
    fn change_client(&self, target: Target, action: &mut Action) -> Result<bool, String> {
        if let Action::InCluster(_, action) = action {
            return self.change_client(target, action);
        }
        if let Target::Producer(field) = target {
            let (Action::Add(ClientSpec::Producer(spec)) | Action::Restart(ClientSpec::Producer(spec))) = action else {
                return Ok(false);
            };
            let applies = self.applies_to(&spec.name);
            return if applies { self.set_field(action, field).map(|()| true) } else { Ok(false) };
        }
        let Some(spec) = consumer_in(action).filter(|spec| self.applies_to(&spec.group)) else { return Ok(false) };
        match target {
            Target::Consumer("session-timeout") if spec.protocol == GroupProtocol::Consumer => {
                return Err(self.invalid("with the consumer protocol, set group.consumer.session.timeout.ms"));
            }
            Target::Consumer("auto-commit") if spec.has_manual_commits() => {
                return Err(self.invalid(format!("{} commits manually", spec.group)));
            }
            Target::Consumer(field) if !spec.has_field(field) => {
                return Err(self.invalid(format!("{} has the {} protocol", spec.group, spec.protocol)));
            }
            Target::Consumer(field) => self.set_field(action, field)?,
            Target::Protocol => spec.protocol = Value::parse(&self.value).map_err(|error| self.invalid(error))?,
            Target::TimePerRecord => {
                let millis = self.value.parse::<f64>().ok().filter(|millis| (0.0..=1e6).contains(millis));
                let millis = millis.ok_or_else(|| self.invalid("write a number from 0 to 1000000"))?;
                spec.pace = ConsumerSpec::pace_for(Duration::from_micros((millis * 1_000.0) as u64));
            }
            _ => {
                let is_static = bool::parse(&self.value).map_err(|error| self.invalid(error))?;
                // The members of `set-group` have no name yet, and each gets its own.
                spec.instance_id =
                    is_static.then(|| if spec.name.is_empty() { &spec.group } else { &spec.name }.clone());
            }
        }
        Ok(true)
    }

    fn set_field(&self, action: &mut Action, field: &str) -> Result<(), String> {
        let value = match &*self.value {
            value if self.name.ends_with(".ms") => {
                format!("{}ms", value.parse::<u32>().map_err(|_| self.invalid("write a whole number of milliseconds"))?)
            }
            "-1" if field == "acks" => "all".to_owned(),
            value if field == "assignors" => value.split(',').map(short_assignor).collect::<Vec<_>>().join(","),
            value => value.to_owned(),
        };
        *action = action.with_field(field, &value).map_err(|error| {
            // The message begins with the name of the field, which the visitor has not written.
            self.invalid(error.message.split_once(": ").map_or(&*error.message, |(_, reason)| reason))
        })?;
        Ok(())
    }
}

/// A real config names an assignor by its Java class.
fn short_assignor(name: &str) -> &str {
    match name.rsplit('.').next().unwrap_or(name) {
        "RangeAssignor" => "range",
        "RoundRobinAssignor" => "roundrobin",
        "StickyAssignor" => "sticky",
        "CooperativeStickyAssignor" => "cooperative-sticky",
        _ => name,
    }
}

fn consumer_in(action: &mut Action) -> Option<&mut ConsumerSpec> {
    match action {
        Action::Add(ClientSpec::Consumer(spec)) | Action::Restart(ClientSpec::Consumer(spec)) => Some(spec),
        Action::Group(GroupAction::Set { settings, .. }) => Some(settings),
        _ => None,
    }
}

/// The partitions that the topic has stay on their brokers, so that a fault hits the same ones in all variants.
fn set_partitions(set_up: &mut SetUp, topic: &str, partitions: usize, replicas: usize) {
    let brokers = set_up.brokers;
    let is_reassigned =
        |action: &Action| matches!(action, Action::Admin(AdminAction::Reassign { topic: name, .. }) if name == topic);
    let has_plain_placement = !set_up.actions.iter().any(is_reassigned);
    let placement = set_up.actions.iter_mut().find_map(|action| match action {
        Action::Admin(AdminAction::CreateTopic { name, assignment, .. }) if name == topic => Some(assignment),
        _ => None,
    });
    let Some(placement) = placement.filter(|placement| has_plain_placement && !placement.is_empty()) else {
        return place_again(set_up, topic, partitions, replicas);
    };
    placement.truncate(partitions);
    // Each further partition is one broker after its predecessor.
    while let Some(last) = placement.last().filter(|_| placement.len() < partitions) {
        placement.push(Replicas(last.0.iter().map(|broker| broker.rem_euclid(brokers) + 1).collect()));
    }
}

/// Changes the actions of the set-up and of the steps. Returns whether `change` has accepted one of the set-up.
fn change_actions(
    scenario: &mut Scenario,
    change: impl Fn(&mut Action) -> Result<bool, String>,
) -> Result<bool, String> {
    let mut is_used = false;
    for action in &mut scenario.set_up.actions {
        is_used |= change(action)?;
    }
    for step in &mut scenario.steps {
        let mut action = step.action();
        if change(&mut action)? {
            *step = Step::of(step.at, &action);
        }
    }
    Ok(is_used)
}

/// Lets the controller place the replicas of a topic, because the placement of the set-up no longer fits.
fn place_again(set_up: &mut SetUp, topic: &str, partitions: usize, replicas: usize) {
    set_up
        .actions
        .retain(|action| !matches!(action, Action::Admin(AdminAction::Reassign { topic: it, .. }) if it == topic));
    for action in &mut set_up.actions {
        if let Action::Admin(AdminAction::CreateTopic { name, config, .. }) = action
            && name == topic
        {
            let config = std::mem::take(config);
            *action = Action::Admin(AdminAction::create_topic(topic, partitions as i32, replicas as i16, config));
        }
    }
}

fn all_names() -> impl Iterator<Item = &'static str> {
    SETTINGS.iter().map(|(name, ..)| *name).chain(used_topic_configs()).chain(used_broker_configs())
}

/// How many characters two names have in common at their beginnings and their ends.
fn similarity(one: &str, other: &str) -> usize {
    let prefix = one.bytes().zip(other.bytes()).take_while(|(one, other)| one == other).count();
    let suffix = one.bytes().rev().zip(other.bytes().rev()).take_while(|(one, other)| one == other).count();
    (prefix + suffix).min(one.len()).min(other.len())
}

/// The texts with which the visitor can continue the last setting of a variant.
pub fn completions(text: &str) -> Vec<String> {
    let (before, word) = text.split_at(text.rfind([',', ' ', ':']).map_or(0, |index| index + 1));
    let mut found: Vec<String> = Vec::new();
    if let Some((name, typed)) = word.split_once('=') {
        let values = SETTINGS.iter().filter(|(known, ..)| *known == name).flat_map(|(.., values)| *values);
        let values = values.filter(|value| value.starts_with(typed) && **value != typed);
        return values.map(|value| format!("{before}{name}={value}")).collect();
    }
    // Operators know fetching from followers by the consumer's config.
    let is_alias = |name: &str| name == FETCH_FROM_FOLLOWERS && ["rack", "client.rack"].contains(&word);
    for name in all_names().filter(|name| name.contains(word) || is_alias(name)) {
        let completed = format!("{before}{name}=");
        if found.len() < MAX_COMPLETIONS && !found.contains(&completed) {
            found.push(completed);
        }
    }
    found
}
