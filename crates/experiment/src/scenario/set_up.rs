//! The brokers, topics and clients of a cluster, without its records and faults.

use std::collections::BTreeMap;

use shore_base::{Duration, Uuid, WallTime};
use shore_broker::NodeConfig;
use shore_history::recording::InitialState;
use shore_history::reload::set_rack;
use shore_sim::layout::{Layout, base_config, on_localhost};
use shore_sim::{
    Action, AdminAction, ClientAction, ClientSpec, ClusterAction, ConnectAction, ConsumerSpec, GroupAction,
    GroupProtocol, NodeAction, ProducerSpec, ScriptLine, SecurityAction, Value, World, format_script,
};
use shore_view::capture::{Observer, share};
use shore_view::text;

use super::{FIRST_STEP, Step};

/// The capacity of a node's disk in the Sandbox.
pub const DISK_BYTES: u64 = 160 << 20;
/// The size of a node's log cache. Its modelled disk is in memory too.
const CACHE_BYTES: u64 = 8 << 20;
/// Kafka's default for the intervals at which MirrorMaker translates offsets.
const MIRROR_INTERVAL_SECONDS: u64 = 60;
/// A scenario does not wait for longer intervals, because its length has a limit.
const MAX_MIRROR_INTERVAL_SECONDS: u64 = 300;
/// The suffixes of the `mm2.properties` keys that affect a failover. A report shows only these, because a pasted file
/// can have passwords. The list is fixed, because asking the connectors for their keys would link Kafka Connect into
/// the UI's wasm.
const REPORTED_MIRROR_KEYS: [&str; 9] = [
    "topics",
    "groups",
    ".exclude",
    ".interval.seconds",
    ".offset.flush.interval.ms",
    "offset.lag.max",
    "sync.group.offsets.enabled",
    "isolation.level",
    "replication.policy.class",
];

/// What a new cluster needs to be like another one.
#[derive(Clone, Debug, PartialEq)]
pub struct SetUp {
    pub brokers: i32,
    pub actions: Vec<Action>,
}

impl Default for SetUp {
    /// Enough brokers to tolerate the loss of one.
    fn default() -> Self {
        Self { brokers: 3, actions: Vec::new() }
    }
}

impl SetUp {
    /// The set-up of a world.
    pub fn of(world: &World, observer: &Observer) -> Self {
        let mut actions = Vec::from_iter(world.node_config_action());
        actions.extend(world.broker_config_actions());
        actions.extend(share::content_actions(world, observer));
        // A paused consumer is a fault.
        actions.retain(|action| !matches!(action, Action::Client(_, ClientAction::Pause)));
        Self { brokers: share::broker_count(world), actions }
    }

    /// The text of a script with these actions.
    pub fn script(&self) -> String {
        format_script(&self.lines())
    }

    fn lines(&self) -> Vec<ScriptLine> {
        self.actions.iter().map(|action| ScriptLine { at: Duration::ZERO, action: action.clone() }).collect()
    }

    /// How a world with this set-up begins.
    pub fn to_start(&self, cluster_id: Uuid, seed: u64, wall: WallTime) -> InitialState {
        let mut nodes = node_configs(&Layout::new(self.brokers), cluster_id, seed);
        for node in &mut nodes {
            set_rack(node, &self.actions);
        }
        InitialState { seed, wall, nodes, disk_capacity: Some(DISK_BYTES), script: self.lines() }
    }

    /// The names of the first and the second cluster, and the brokers of the second.
    pub fn second_cluster(&self) -> Option<(&str, &str, i32)> {
        self.actions.iter().find_map(|action| match action {
            Action::Cluster(ClusterAction::Add { name, first, brokers }) => Some((&**first, &**name, *brokers)),
            _ => None,
        })
    }

    pub(crate) fn mirror_properties(&self) -> Option<&BTreeMap<String, String>> {
        self.actions.iter().find_map(|action| match action {
            Action::Cluster(ClusterAction::StartMirrorMaker { config }) => Some(config),
            _ => None,
        })
    }

    /// The sentence that lists the important settings of MirrorMaker. `None` without MirrorMaker.
    pub(crate) fn mirror_maker_note(&self) -> Option<String> {
        let mut settings = Vec::new();
        for (key, value) in self.mirror_properties()? {
            if REPORTED_MIRROR_KEYS.iter().any(|suffix| key.ends_with(suffix)) {
                settings.push(format!("{key}={value}"));
            }
        }
        let listed = if settings.is_empty() { "Kafka's defaults".to_owned() } else { settings.join(", ") };
        Some(format!("MirrorMaker is set up with {listed}."))
    }

    /// When the system has reached its usual state, so that the first fault can happen.
    pub fn first_step_at(&self) -> Duration {
        let Some(properties) = self.mirror_properties() else { return FIRST_STEP };
        let seconds = |name: &str| {
            let values = properties.iter().filter(|(key, _)| key.ends_with(name));
            values.filter_map(|(_, value)| value.parse().ok()).max().unwrap_or(MIRROR_INTERVAL_SECONDS)
        };
        // An offset reaches the other cluster with a checkpoint, and then with a commit.
        let intervals = ["emit.checkpoints.interval.seconds", "sync.group.offsets.interval.seconds"].map(seconds);
        FIRST_STEP + Duration::from_secs(intervals.iter().map(|it| MAX_MIRROR_INTERVAL_SECONDS.min(*it)).sum())
    }

    /// The simulated producers of the first cluster.
    pub fn producers(&self) -> impl Iterator<Item = &ProducerSpec> {
        self.actions.iter().filter_map(|action| match action {
            Action::Add(ClientSpec::Producer(spec)) => Some(spec),
            _ => None,
        })
    }

    /// The settings of the first consumer of each group, and the names of all its consumers.
    pub fn groups(&self) -> Vec<(ConsumerSpec, Vec<String>)> {
        let mut groups: Vec<(ConsumerSpec, Vec<String>)> = Vec::new();
        for spec in self.consumers() {
            match groups.iter_mut().find(|(first, _)| first.group == spec.group) {
                Some((_, names)) => names.push(spec.name),
                None => groups.push((spec.clone(), vec![spec.name])),
            }
        }
        groups
    }

    pub(crate) fn consumers(&self) -> impl Iterator<Item = ConsumerSpec> {
        self.actions.iter().flat_map(consumers_of)
    }

    /// The name of each topic, with the numbers of its partitions and of its replicas.
    pub fn topics(&self) -> impl Iterator<Item = (&str, usize, usize)> {
        self.actions.iter().filter_map(|action| {
            let Action::Admin(AdminAction::CreateTopic { name, partitions, replication, assignment, .. }) = action
            else {
                return None;
            };
            let partitions = usize::try_from(*partitions).unwrap_or(assignment.len().max(1));
            let usual = assignment.first().map_or(self.brokers.min(3) as usize, |first| first.0.len());
            Some((name.as_str(), partitions, usize::try_from(*replication).unwrap_or(usual)))
        })
    }

    /// Removes the bursts of the producers, and returns the steps that do the same.
    pub fn take_bursts(&mut self) -> Vec<Step> {
        let mut steps = Vec::new();
        for action in &mut self.actions {
            if let Action::Add(ClientSpec::Producer(spec)) = action
                && let Some(burst) = spec.burst.take()
            {
                let set_rate = |rate| Action::Client(spec.name.clone(), ClientAction::SetRate { rate });
                steps.push(Step::of(burst.start, &set_rate(burst.rate)));
                steps.push(Step::of(burst.start + burst.length, &set_rate(spec.rate)));
            }
        }
        steps
    }

    /// The name of each part, and a few words about it.
    pub fn describe(&self) -> Vec<(String, String)> {
        let second = self.second_cluster();
        let mut rows = vec![(second.map_or("Cluster", |(first, ..)| first).to_owned(), self.describe_cluster())];
        rows.extend(second.map(|(_, name, brokers)| (name.to_owned(), self.describe_second_cluster(brokers))));
        for (name, partitions, replicas) in self.topics() {
            let mut about = format!("{}, {}", text::count(partitions, "partition"), text::count(replicas, "replica"));
            if let Some(count) = self.topic_config(name, "min.insync.replicas") {
                about += &format!(", min.insync {count}");
            }
            rows.push((name.to_owned(), about));
        }
        let has_one_topic = self.topics().count() == 1;
        for spec in self.producers() {
            let mut about = format!("{} records/s", format_rate(spec.rate));
            about.extend(spec.size.map(|size| format!(" of {}", text::size(size.into()))));
            let is_topic_obvious = has_one_topic || spec.name.strip_suffix("-producer") == Some(&spec.topic);
            about.extend((!is_topic_obvious).then(|| format!(" to {}", spec.topic)));
            about.extend(spec.hot_key.as_ref().map(|hot| format!(", {} % with one key", hot.percent)));
            about += &format!(", acks={}", spec.acks);
            rows.push((spec.name.clone(), about));
        }
        for (spec, names) in self.groups() {
            let mut about = text::count(names.len(), "member");
            about.extend((!has_one_topic).then(|| format!(" on {}", spec.topics.join(", "))));
            let millis = spec.millis_per_record();
            about.extend((millis > 0.0).then(|| format!(", {millis} ms per record")));
            about.extend((spec.protocol != GroupProtocol::Classic).then(|| format!(", {} protocol", spec.protocol)));
            rows.push((spec.group, about));
        }
        for action in &self.actions {
            let (name, kind) = match action {
                Action::Cluster(ClusterAction::StartMirrorMaker { config }) => {
                    let is_enabled = |(_, value): &(&String, &String)| value.eq_ignore_ascii_case("true");
                    let flows = config.iter().filter(is_enabled).filter_map(|(key, _)| key.strip_suffix(".enabled"));
                    let flows: Vec<&str> = flows.filter(|flow| flow.contains("->") && !flow.contains('.')).collect();
                    rows.push(("MirrorMaker".to_owned(), flows.join(", ").replace("->", " to ")));
                    continue;
                }
                Action::Add(ClientSpec::Processor(spec)) => (&spec.name, "a processor"),
                Action::Add(ClientSpec::Streams(spec)) => (&spec.name, "an instance of Kafka Streams"),
                Action::Connect(ConnectAction::Put { name, .. }) => (name, "a connector"),
                _ => continue,
            };
            rows.push((name.clone(), kind.to_owned()));
        }
        rows
    }

    fn describe_cluster(&self) -> String {
        let brokers = text::count(self.brokers, "broker");
        match self.racks().len() {
            0 => brokers,
            count => format!("{brokers} in {}", text::count(count, "zone")),
        }
    }

    fn describe_second_cluster(&self, brokers: i32) -> String {
        let mut about = text::count(brokers, "broker");
        let link = self.actions.iter().rev().find_map(|action| match action {
            Action::Cluster(ClusterAction::SetLink { latency, bandwidth }) => Some((latency, bandwidth)),
            _ => None,
        });
        if let Some((latency, bandwidth)) = link {
            about += &format!(", {} away", text::duration(latency.as_micros() as u64));
            about.extend(bandwidth.map(|bytes| format!(", over {}/s", text::size(bytes))));
        }
        about
    }

    /// In the order of their first brokers.
    pub(crate) fn racks(&self) -> Vec<&str> {
        let mut racks = Vec::new();
        for action in &self.actions {
            if let Action::Node(_, NodeAction::SetRack { rack: Some(rack) }) = action
                && !racks.contains(&&**rack)
            {
                racks.push(rack);
            }
        }
        racks
    }

    /// The value of a broker config, or its default.
    pub(crate) fn broker_config(&self, name: &str) -> Option<&str> {
        let own = match self.actions.first() {
            Some(Action::Security(SecurityAction::ConfigureNodes { config })) => config.get(name),
            _ => None,
        };
        own.map(String::as_str).or(shore_broker::broker_config_default(name))
    }

    fn topic_config(&self, topic: &str, key: &str) -> Option<&String> {
        self.actions.iter().find_map(|action| match action {
            Action::Admin(AdminAction::CreateTopic { name, config, .. }) if name == topic => config.get(key),
            _ => None,
        })
    }
}

/// The consumers that an action adds to a new cluster.
pub(crate) fn consumers_of(action: &Action) -> Vec<ConsumerSpec> {
    match action {
        Action::Add(ClientSpec::Consumer(spec)) => vec![spec.clone()],
        Action::Group(GroupAction::Set { members, settings }) => {
            let numbers = 1..=GroupAction::MAX_MEMBERS.min(*members);
            numbers.map(|number| settings.for_member(&format!("{}-{number}", settings.group))).collect()
        }
        _ => Vec::new(),
    }
}

/// A rate with separators, such as `1,000` or `0.5`.
pub(crate) fn format_rate(rate: shore_sim::Rate) -> String {
    let thousandths = rate.in_1000_seconds();
    if thousandths.is_multiple_of(1_000) { text::format_number((thousandths / 1_000) as i64) } else { rate.text() }
}

/// The node configs of a cluster whose disks and clients are simulated.
pub fn node_configs(layout: &Layout, cluster_id: Uuid, seed: u64) -> Vec<NodeConfig> {
    let base = base_config(cluster_id, layout.brokers as usize, seed);
    layout.node_configs(&NodeConfig { cache_bytes: CACHE_BYTES, ..base }, on_localhost)
}
