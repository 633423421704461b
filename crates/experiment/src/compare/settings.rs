//! The settings of a variant: those that differ from the set-up, such as `acks=all, request.timeout.ms=5000`.
//!
//! A setting applies to all producers, groups or topics that have it. A prefix limits it to one: `billing:members=6`.

use std::num::NonZeroU64;

use shore_base::NodeId;
use shore_broker::{
    RACK_AWARE_SELECTOR, SELECTOR_CONFIG, is_valid_broker_config, is_valid_topic_config, used_broker_configs,
    used_topic_configs,
};
use shore_sim::settings::{Kind, SETTINGS, Setting, Unit};
use shore_sim::{
    Action, AdminAction, ClientSpec, ClusterAction, ConsumerSpec, GroupAction, GroupProtocol, NodeAction, ProducerSpec,
    Value,
};
use shore_streams::Values;
use shore_view::text;

use crate::scenario::{Scenario, SetUp, Step};
use crate::{ExperimentError, MAX_BROKERS};

const MAX_PARTITIONS: i32 = 500;
const MIN_SESSION_TIMEOUT: &str = "group.min.session.timeout.ms";
/// Stands for the `client.rack` of each consumer, and for the selector that it needs on the brokers.
const FETCH_FROM_FOLLOWERS: &str = "fetch.from.followers";
const MAX_COMPLETIONS: usize = 40;

/// The settings of a variant.
pub(super) struct Settings(Vec<Assignment>);

struct Assignment {
    /// The name of a producer, a group or a topic.
    owner: Option<String>,
    name: String,
    value: String,
}

#[derive(Clone, Copy, PartialEq)]
enum Target {
    /// One of [`SETTINGS`], or a config of Kafka Streams, or both.
    Client,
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
    /// The rate for these sides of replication.
    Throttle(&'static [&'static str]),
    StoredData,
}

const FLAG: &[&str] = &["true", "false"];

/// The settings that only a variant has, with the values that completion offers.
const OWN_SETTINGS: &[(&str, Target, &[&str])] = &[
    ("partitions", Target::Partitions, &[]),
    ("members", Target::Members, &[]),
    ("replication.factor", Target::Replication, &[]),
    ("brokers", Target::Brokers, &[]),
    ("replication.throttled.rate", Target::Throttle(&["leader", "follower"]), &[]),
    ("leader.replication.throttled.rate", Target::Throttle(&["leader"]), &[]),
    ("follower.replication.throttled.rate", Target::Throttle(&["follower"]), &[]),
    ("stored.bytes", Target::StoredData, &[]),
    ("static.membership", Target::StaticMembers, FLAG),
    (FETCH_FROM_FOLLOWERS, Target::Client, FLAG),
    ("offset.lag.max", Target::MirrorMaker, &[]),
    ("offset.flush.interval.ms", Target::MirrorMaker, &[]),
    ("emit.checkpoints.interval.seconds", Target::MirrorMaker, &[]),
    ("sync.group.offsets.interval.seconds", Target::MirrorMaker, &[]),
    ("sync.group.offsets.enabled", Target::MirrorMaker, FLAG),
    ("cluster.link.latency.ms", Target::Link("latency"), &[]),
    ("cluster.link.bytes.per.second", Target::Link("bandwidth"), &[]),
];

impl Settings {
    /// Commas or spaces separate the settings. A word without `=` is a unit, or continues a list.
    pub fn parse(text: &str) -> Result<Self, ExperimentError> {
        let text = text.split('=').map(str::trim).collect::<Vec<_>>().join("=");
        let mut assignments: Vec<Assignment> = Vec::new();
        for word in text.split([',', ' ']).filter(|word| !word.is_empty()) {
            let Some((name, value)) = word.split_once('=') else {
                if let Some(last) = assignments.last_mut().filter(|_| Unit::is_symbol(word.trim_end_matches("/s"))) {
                    last.value += word;
                    continue;
                }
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
        for assignment in &mut assignments {
            if let Some(unit) = unit_of(&assignment.name) {
                let value = unit.convert(assignment.value.trim_end_matches("/s"));
                assignment.value = value.map_err(|error| assignment.invalid(error))?;
            }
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
        for cluster in scenario.set_up.clusters() {
            self.check(cluster, &scenario.set_up)?;
        }
        Ok(scenario)
    }

    /// Refuses what Kafka would refuse in one cluster. The brokers of both have the static configs of the `first`.
    fn check(&self, set_up: &SetUp, first: &SetUp) -> Result<(), ExperimentError> {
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
        let min_session_timeout = first.broker_config(MIN_SESSION_TIMEOUT).and_then(|text| text.parse().ok());
        for consumer in set_up.consumers() {
            if let Some(least) = min_session_timeout.filter(|least| consumer.session_timeout.as_millis() < *least) {
                return Err(format!("brokers refuse a session timeout below {MIN_SESSION_TIMEOUT}={least}").into());
            }
            consumer.check_settings().map_err(|problem| format!("for {}, {problem}", consumer.name))?;
        }
        if let Some((topic, _, replicas)) = set_up.topics().find(|(.., replicas)| *replicas as i32 > set_up.brokers) {
            return Err(format!("{replicas} replicas of {topic} need as many brokers").into());
        }
        Ok(())
    }
}

impl Assignment {
    fn apply(&self, scenario: &mut Scenario) -> Result<(), String> {
        let target = self.find_target(&scenario.set_up)?;
        let set_up = &mut scenario.set_up;
        match target {
            Target::Brokers | Target::BrokerConfig | Target::Throttle(_) | Target::StoredData
                if self.owner.is_some() =>
            {
                return Err(format!("{} applies to all brokers; remove the prefix", self.name));
            }
            Target::MirrorMaker | Target::Link(_) if self.owner.is_some() => {
                return Err(format!("{} applies to both directions; remove the prefix", self.name));
            }
            Target::MirrorMaker => return self.change_mirror_maker(scenario),
            Target::Link(field) => return self.set_link(field, set_up),
            Target::Throttle(sides) => return self.set_throttle(sides, set_up),
            Target::StoredData => {
                scenario.stored_bytes = self.value.parse().map_err(|_| self.invalid("write a size such as 100MB"))?;
                return Ok(());
            }
            Target::Brokers => return self.set_brokers(set_up),
            Target::BrokerConfig => return self.set_broker_config(set_up),
            _ if self.name == FETCH_FROM_FOLLOWERS && self.value == "true" => self.set_replica_selector(set_up)?,
            _ => {}
        }
        let is_used = match target {
            Target::Members => set_up.change_clusters(&|cluster| self.set_members(cluster))?,
            Target::Partitions | Target::Replication | Target::TopicConfig => {
                set_up.change_clusters(&|cluster| self.change_topics(target, cluster))?
            }
            _ => change_actions(scenario, |action| self.change_action(action))?,
        };
        let is_of = |client: ClientSpec| self.setting().is_some_and(|setting| setting.value(&client).is_some());
        let kind = match target {
            _ if is_used => return Ok(()),
            Target::Client if is_of(ProducerSpec::new("", "").into()) => "producer",
            Target::Client if self.setting().is_none() => "Kafka Streams application",
            Target::Client if !is_of(ConsumerSpec::new("", "", "").into()) => "transactional producer",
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
        let own = OWN_SETTINGS.iter().find(|(known, ..)| *known == name).map(|(_, target, _)| *target);
        let of_client = client_settings().any(|(known, _)| known == name).then_some(Target::Client);
        match own.or(of_client).filter(|_| !(is_topic_config && names_topic)) {
            Some(target) => Ok(target),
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

    fn setting(&self) -> Option<&'static Setting> {
        Setting::find(if self.name == FETCH_FROM_FOLLOWERS { "client.rack" } else { &self.name })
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
        let brokers = self.number(MAX_BROKERS)?;
        let racks: Vec<String> = set_up.racks().into_iter().map(str::to_owned).collect();
        if racks.len() > brokers as usize {
            return Err(self.invalid(format!("{} zones need as many brokers", racks.len())));
        }
        let topics: Vec<_> =
            set_up.topics().map(|(name, count, replicas)| (name.to_owned(), count, replicas)).collect();
        for (name, partitions, replicas) in topics {
            place_again(set_up, &name, partitions, replicas);
        }
        if brokers == set_up.brokers {
            return Ok(());
        }
        // The brokers take turns among the zones.
        let sets_rack = |action: &Action| matches!(action, Action::Node(_, NodeAction::SetRack { .. }));
        let first = set_up.actions.iter().position(sets_rack).unwrap_or(0);
        set_up.actions.retain(|action| !sets_rack(action));
        let set_rack =
            |(id, rack): (i32, &String)| Action::Node(NodeId(id), NodeAction::SetRack { rack: Some(rack.clone()) });
        set_up.actions.splice(first..first, (1..=brokers).zip(racks.iter().cycle()).map(set_rack));
        // A request to a broker that does not exist would delay the set-up until it times out.
        set_up.actions.retain(|action| {
            !matches!(action, Action::Admin(AdminAction::ConfigureBrokers { broker: Some(id), .. }) if *id > brokers)
        });
        set_up.brokers = brokers;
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
        let link = link.ok_or_else(|| self.invalid("the set-up has no link to a second cluster"))?;
        let symbol = if field == "latency" { "ms" } else { "" };
        let changed = link.with_field(field, Some(&format!("{}{symbol}", self.value)));
        *link = changed.map_err(|_| self.invalid("write a whole number"))?;
        Ok(())
    }

    /// Kafka throttles only the replicas that their topic lists, and takes the rate only as a dynamic config.
    fn set_throttle(&self, sides: &[&str], set_up: &mut SetUp) -> Result<(), String> {
        self.value.parse::<NonZeroU64>().map_err(|_| self.invalid("write the bytes per second, such as 5MB"))?;
        for side in sides {
            let rate =
                Self { owner: None, name: format!("{side}.replication.throttled.rate"), value: self.value.clone() };
            let replicas =
                Self { owner: None, name: format!("{side}.replication.throttled.replicas"), value: "*".into() };
            rate.remove_dynamic_config(set_up);
            let config = [(rate.name, rate.value)].into();
            set_up.actions.push(Action::Admin(AdminAction::ConfigureBrokers {
                broker: None,
                config,
                reset: Vec::new(),
            }));
            replicas.change_topics(Target::TopicConfig, set_up)?;
        }
        Ok(())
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
        set_up.set_static_config(&self.name, Some(&self.value));
        set_up.change_clusters(&|cluster| Ok(self.remove_dynamic_config(cluster))).map(drop)
    }

    /// A dynamic config would override the static one of the variant. Returns whether there was any.
    fn remove_dynamic_config(&self, set_up: &mut SetUp) -> bool {
        let mut is_removed = false;
        for action in &mut set_up.actions {
            if let Action::Admin(AdminAction::ConfigureBrokers { config, .. }) = action {
                is_removed |= config.remove(&self.name).is_some();
            }
        }
        is_removed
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
            // The partitions of the set-up would favour the variant that happens to keep them.
            if target != Target::TopicConfig {
                place_again(set_up, topic, new.0, new.1);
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
            set_up.actions.retain(|action| consumer_in(action).is_none_or(|it| it.group != first.group));
            set_up.actions.extend(members.into_iter().map(Action::add));
        }
        Ok(!groups.is_empty())
    }

    /// Returns whether the action has a client to which this setting applies.
    fn change_action(&self, action: &mut Action) -> Result<bool, String> {
        match action {
            Action::Add(client) | Action::Restart(client) => self.change_client(client),
            Action::Group(GroupAction::Set { settings, .. }) => {
                let mut client = ClientSpec::Consumer(*settings.clone());
                let is_changed = self.change_client(&mut client)?;
                if let ClientSpec::Consumer(changed) = client {
                    **settings = changed;
                }
                Ok(is_changed)
            }
            _ => Ok(false),
        }
    }

    fn change_client(&self, client: &mut ClientSpec) -> Result<bool, String> {
        if !self.applies_to(client.group().unwrap_or(client.name())) {
            return Ok(false);
        }
        match client {
            ClientSpec::Streams(spec) if streams_configs().any(|(name, _)| name == self.name) => {
                spec.configs.insert(self.name.clone(), self.value.clone());
                shore_streams::Config::new(&spec.application_id, &spec.configs).map_err(|error| self.invalid(error))?;
                return Ok(true);
            }
            ClientSpec::Consumer(spec) if self.name == "static.membership" => {
                let is_static = bool::parse(&self.value).map_err(|error| self.invalid(error))?;
                // The members of `set-group` have no name yet, and each gets its own.
                spec.instance_id =
                    is_static.then(|| if spec.name.is_empty() { &spec.group } else { &spec.name }.clone());
                return Ok(true);
            }
            ClientSpec::Consumer(spec) => self.check_consumer(spec)?,
            _ => {}
        }
        let Some(setting) = self.setting().filter(|setting| setting.applies_to(client)) else { return Ok(false) };
        *client = setting.set(client, &self.value).map_err(|error| self.invalid(error))?;
        Ok(true)
    }

    /// Refuses a setting of consumers that would have no effect on this one.
    fn check_consumer(&self, spec: &ConsumerSpec) -> Result<(), String> {
        let reason = match self.setting().map_or("", |setting| setting.field) {
            "session-timeout" if spec.protocol == GroupProtocol::Consumer => {
                "with the consumer protocol, set group.consumer.session.timeout.ms".to_owned()
            }
            "auto-commit" if spec.has_manual_commits() => format!("{} commits manually", spec.group),
            field if !spec.has_field(field) => format!("{} has the {} protocol", spec.group, spec.protocol),
            _ => return Ok(()),
        };
        Err(self.invalid(reason))
    }
}

/// The unit of a setting's number. The name can have a prefix.
pub(super) fn unit_of(name: &str) -> Option<Unit> {
    let name = name.rsplit(':').next().unwrap_or(name);
    match Setting::find(name).map(|setting| setting.kind) {
        Some(Kind::Number { unit, .. }) => unit,
        _ if name.ends_with("throttled.rate") || name.ends_with("bytes.per.second") => Some(Unit::Bytes),
        _ => Unit::of_config(name),
    }
}

/// A number for a setting, exactly and with a convenient unit.
pub(super) fn format_value(name: &str, value: u64) -> String {
    let number = |value: u64| text::format_number(value as i64);
    match unit_of(name) {
        Some(Unit::Millis) => text::time_span(value as i64),
        Some(Unit::Bytes) => {
            let units = [(1_000_000_000, "GB"), (1_000_000, "MB"), (1_000, "kB")];
            let (size, symbol) =
                units.into_iter().find(|(size, _)| value >= *size && value.is_multiple_of(*size)).unwrap_or((1, "B"));
            format!("{} {symbol}", number(value / size))
        }
        _ => number(value),
    }
}

fn consumer_in(action: &Action) -> Option<&ConsumerSpec> {
    match action {
        Action::Add(ClientSpec::Consumer(spec)) | Action::Restart(ClientSpec::Consumer(spec)) => Some(spec),
        Action::Group(GroupAction::Set { settings, .. }) => Some(settings),
        _ => None,
    }
}

/// Changes the actions of the set-up and of the steps. Returns whether `change` has accepted one of the set-up.
fn change_actions(
    scenario: &mut Scenario,
    change: impl Fn(&mut Action) -> Result<bool, String>,
) -> Result<bool, String> {
    let is_used = scenario.set_up.change_clusters(&|cluster| {
        cluster.actions.iter_mut().try_fold(false, |is_used, action| Ok(is_used | change(action)?))
    })?;
    for step in &mut scenario.steps {
        let mut addressed = step.addressed_action();
        if change(&mut addressed.action)? {
            *step = Step::of(step.at, &addressed);
        }
    }
    Ok(is_used)
}

/// Lets the controller place the replicas of a topic, which it does anew for each seed.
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
    settings().map(|(name, _)| name).chain(used_topic_configs()).chain(used_broker_configs())
}

/// The names of all settings but the configs of topics and brokers, with the values that completion offers.
fn settings() -> impl Iterator<Item = (&'static str, Vec<&'static str>)> {
    OWN_SETTINGS.iter().map(|(name, _, choices)| (*name, choices.to_vec())).chain(client_settings())
}

/// Leaves out the settings whose values must differ between clients.
fn client_settings() -> impl Iterator<Item = (&'static str, Vec<&'static str>)> {
    let common = SETTINGS.iter().filter(|setting| !matches!(setting.kind, Kind::Id | Kind::Zone));
    common.map(|setting| (setting.name, setting.choices())).chain(streams_configs())
}

/// Leaves out the configs that can have only one value.
fn streams_configs() -> impl Iterator<Item = (&'static str, Vec<&'static str>)> {
    shore_streams::CONFIGS.iter().filter_map(|(name, _, values)| match values {
        Values::Words([_]) => None,
        Values::Words(choices) | Values::Classes(_, choices) => Some((*name, choices.to_vec())),
        Values::From(_) | Values::Topic => Some((*name, Vec::new())),
    })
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
        let values = settings().find(|(known, _)| *known == name).into_iter().flat_map(|(_, values)| values);
        let values = values.filter(|value| value.starts_with(typed) && *value != typed);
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
