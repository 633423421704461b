//! The brokers, topics and clients of a cluster, without its records and faults.

use std::collections::BTreeMap;

use shore_base::{Duration, Uuid, WallTime};
use shore_broker::NodeConfig;
use shore_history::recording::InitialState;
use shore_history::reload::set_rack;
use shore_sim::layout::{Layout, base_config, on_localhost};
use shore_sim::{
    Action, AddressedAction, AdminAction, ClientAction, ClientSpec, ClusterAction, ConnectAction, ConsumerSpec,
    GroupAction, GroupProtocol, Isolation, LinkAction, LinkEnd, NodeAction, ProducerSpec, ScriptLine, SecurityAction,
    Side, Value, World, ZoneAction, format_script,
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
    /// Several brokers usually have three dedicated controllers. A single broker is always its own.
    pub has_one_controller: bool,
    /// The actions on this cluster. The first cluster also has those on both, such as `add-cluster`.
    pub actions: Vec<Action>,
    /// The set-up of the second cluster. It is nested like the second world (docs/decisions/0005).
    pub second: Option<Box<Self>>,
}

impl Default for SetUp {
    /// Enough brokers to tolerate the loss of one.
    fn default() -> Self {
        Self::empty(3)
    }
}

impl SetUp {
    /// The set-up of a world.
    pub fn of(world: &World, observer: &Observer) -> Self {
        let of_nodes = world.node_config_action().into_iter().chain(world.broker_config_actions());
        let mut actions: Vec<_> = of_nodes.map(AddressedAction::from).collect();
        actions.extend(share::content_actions(world, observer));
        // A paused consumer is a fault.
        actions.retain(|addressed| !matches!(addressed.action, Action::Client(_, ClientAction::Pause)));
        let set_up =
            Self::of_actions(share::broker_count(world), actions).expect("a world names only its own clusters");
        Self { has_one_controller: share::has_one_controller(world), ..set_up }
    }

    /// Brokers without topics and clients.
    pub fn empty(brokers: i32) -> Self {
        Self { brokers, has_one_controller: false, actions: Vec::new(), second: None }
    }

    /// Gives each cluster its actions.
    pub(super) fn of_actions(brokers: i32, actions: Vec<AddressedAction>) -> Result<Self, String> {
        let mut set_up = Self::empty(brokers);
        for addressed in actions {
            if let Action::Cluster(ClusterAction::Add { brokers, .. }) = addressed.action {
                set_up.second.get_or_insert_with(|| Box::new(Self::empty(brokers)));
            }
            match (set_up.recipient(&addressed)?, &mut set_up.second) {
                (Side::Second, Some(second)) => second.actions.push(addressed.action),
                _ => set_up.actions.push(addressed.action),
            }
        }
        Ok(set_up)
    }

    /// The cluster that an action applies to.
    fn recipient(&self, addressed: &AddressedAction) -> Result<Side, String> {
        let Some(name) = addressed.cluster.as_deref() else { return Ok(Side::First) };
        match self.second_cluster() {
            Some((_, second, _)) if name == second && addressed.action.applies_to_one_cluster() => Ok(Side::Second),
            Some((first, second, _)) if name == first || name == second => Ok(Side::First),
            _ => Err(format!("the set-up has no cluster called {name}")),
        }
    }

    /// The set-up of the cluster that an action applies to. `None` if only a step adds that cluster.
    pub(crate) fn cluster_of(&self, addressed: &AddressedAction) -> Option<&Self> {
        match self.recipient(addressed).ok()? {
            Side::First => Some(self),
            Side::Second => self.second.as_deref(),
        }
    }

    /// The set-up of each cluster.
    pub(crate) fn clusters(&self) -> impl Iterator<Item = &Self> {
        [self].into_iter().chain(self.second.as_deref())
    }

    /// Changes each cluster. Returns whether `change` has accepted one.
    pub(crate) fn change_clusters(
        &mut self,
        change: &dyn Fn(&mut Self) -> Result<bool, String>,
    ) -> Result<bool, String> {
        Ok(change(self)? | self.second.as_deref_mut().map_or(Ok(false), change)?)
    }

    /// Removes some actions from both clusters, and returns them.
    pub(crate) fn take_actions(&mut self, is_taken: fn(&Action) -> bool) -> Vec<AddressedAction> {
        let mut taken: Vec<_> = self.actions.extract_if(.., |it| is_taken(it)).map(AddressedAction::from).collect();
        let cluster = self.second_name();
        for action in self.second.iter_mut().flat_map(|second| second.take_actions(is_taken)) {
            taken.push(AddressedAction { cluster: cluster.clone(), ..action });
        }
        taken
    }

    fn second_name(&self) -> Option<String> {
        self.second_cluster().map(|(_, name, _)| name.to_owned())
    }

    /// The text of a script with these actions.
    pub fn script(&self) -> String {
        share::controllers_comment(self.has_one_controller).to_owned() + &format_script(&self.lines())
    }

    /// MirrorMaker would create the topics of the second cluster itself, so that cluster is set up before it starts.
    fn lines(&self) -> Vec<ScriptLine> {
        let starts_mirror_maker = |action| matches!(action, &Action::Cluster(ClusterAction::StartMirrorMaker { .. }));
        let index = self.actions.iter().position(starts_mirror_maker).unwrap_or(self.actions.len());
        let (before, after) = self.actions.split_at(index);
        let of_second = self.second.as_ref().map_or(&[][..], |second| &second.actions);
        let mut lines = Vec::new();
        for (cluster, actions) in [(None, before), (self.second_name(), of_second), (None, after)] {
            let address = |action: &Action| AddressedAction { cluster: cluster.clone(), action: action.clone() };
            lines.extend(actions.iter().map(|action| ScriptLine { at: Duration::ZERO, addressed: address(action) }));
        }
        lines
    }

    /// Whether both have the same actions. A restart changes the order of the clients, which does not matter.
    pub fn is_same_system(&self, other: &Self) -> bool {
        let [lines, other_lines] = [self, other].map(Self::lines);
        let has_same_size = (self.brokers, lines.len()) == (other.brokers, other_lines.len());
        let has_same_quorum = self.has_one_controller == other.has_one_controller;
        has_same_size && has_same_quorum && lines.iter().all(|line| other_lines.contains(line))
    }

    /// How a world with this set-up begins.
    pub fn to_start(&self, cluster_id: Uuid, seed: u64, wall: WallTime) -> InitialState {
        let mut layout = Layout::new(self.brokers);
        if self.has_one_controller {
            layout.controllers.truncate(1);
        }
        let mut nodes = node_configs(&layout, cluster_id, seed);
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
                steps.push(Step::of(burst.start, &set_rate(burst.rate).into()));
                steps.push(Step::of(burst.start + burst.length, &set_rate(spec.rate).into()));
            }
        }
        let cluster = self.second_name();
        for step in self.second.iter_mut().flat_map(|second| second.take_bursts()) {
            steps.push(Step::of(step.at, &AddressedAction { cluster: cluster.clone(), action: step.action() }));
        }
        steps
    }

    /// The name of each part, and a few words about it.
    pub fn describe(&self) -> Vec<(String, String)> {
        let second = self.second_cluster();
        let mut rows = vec![(second.map_or("Cluster", |(first, ..)| first).to_owned(), self.describe_cluster())];
        rows.extend(second.map(|(_, name, brokers)| (name.to_owned(), self.describe_second_cluster(brokers))));
        for ((name, partitions, replicas), (_, config)) in self.topics().zip(self.topic_configs()) {
            let mut about = format!("{}, {}", text::count(partitions, "partition"), text::count(replicas, "replica"));
            if let Some(count) = config.get("min.insync.replicas") {
                about += &format!(", min.insync {count}");
            }
            match config.get("retention.ms").and_then(|millis| millis.parse().ok()) {
                Some(millis @ 0..) => about += &format!(", kept for {}", text::time_span(millis)),
                Some(_) => about += ", kept forever",
                None => {}
            }
            if let Some(bytes) = config.get("retention.bytes").and_then(|bytes| bytes.parse().ok()) {
                about += &format!(", up to {} per partition", text::size(bytes));
            }
            about.extend(config.get("cleanup.policy").filter(|it| it.contains("compact")).map(|_| ", compacted"));
            rows.push((name.to_owned(), about));
        }
        let has_one_topic = self.topics().count() == 1;
        for spec in self.producers() {
            let mut about = format!("{} records/s", format_rate(spec.rate));
            about.extend(spec.size.map(|size| format!(" of {}", text::size(size.into()))));
            let is_topic_obvious = has_one_topic || spec.name.starts_with(&format!("{}-producer", spec.topic));
            about.extend((!is_topic_obvious).then(|| format!(" to {}", spec.topic)));
            about.extend(spec.hot_key.as_ref().map(|hot| format!(", {} % with one key", hot.percent)));
            about += &format!(", acks={}", spec.acks);
            about.extend(
                spec.transactions.as_ref().map(|it| format!(", transactions of {}", text::count(it.records, "record"))),
            );
            about.extend(self.zone_of(&spec.name).map(|zone| format!(", in zone {zone}")));
            rows.push((spec.name.clone(), about));
        }
        for (spec, names) in self.groups() {
            let mut about = text::count(names.len(), "member");
            about.extend((!has_one_topic).then(|| format!(" on {}", spec.topics.join(", "))));
            let millis = spec.millis_per_record();
            about.extend((millis > 0.0).then(|| format!(", {millis} ms per record")));
            let takeover = text::time_span(spec.takeover.as_millis() as i64);
            about.extend((!spec.takeover.is_zero()).then(|| format!(", {takeover} to take over a partition")));
            let timeout = text::time_span(spec.session_timeout.as_millis() as i64);
            about.extend(spec.has_field("session-timeout").then(|| format!(", sessions of {timeout}")));
            about.extend((spec.isolation == Isolation::ReadCommitted).then_some(", read_committed"));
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
                Action::Add(ClientSpec::Processor(spec)) => {
                    (&spec.name, format!("a processor from {} to {}", spec.from, spec.to))
                }
                Action::Add(ClientSpec::Streams(spec)) => {
                    let guarantee = spec.configs.get("processing.guarantee").map_or("at_least_once", String::as_str);
                    (&spec.name, format!("Kafka Streams, {guarantee}"))
                }
                Action::Connect(ConnectAction::Put { name, .. }) => (name, "a connector".to_owned()),
                _ => continue,
            };
            rows.push((name.clone(), kind));
        }
        if let (Some((_, cluster, _)), Some(set_up)) = (second, &self.second) {
            // The first row of the second cluster describes its brokers, which are listed above.
            let parts = set_up.describe().into_iter().skip(1);
            rows.extend(parts.map(|(name, about)| (format!("{name} in {cluster}"), about)));
        }
        rows
    }

    fn describe_cluster(&self) -> String {
        let mut about = text::count(self.brokers, "broker");
        let zones = self.racks().len();
        about.extend((zones > 0).then(|| format!(" in {}", text::count(zones, "zone"))));
        let with_rack =
            self.actions.iter().filter(|it| matches!(it, Action::Node(_, NodeAction::SetRack { rack: Some(_) })));
        let without_zone = self.brokers - with_rack.count() as i32;
        about.extend((zones > 0 && without_zone > 0).then(|| format!(", but {without_zone} in none")));
        about.extend(self.has_one_controller.then_some(", 1 controller"));
        for action in &self.actions {
            if let Action::Link(LinkAction::SetLatency { of: None, latency, .. }) = action {
                about += &format!(", links of {}", text::duration(latency.as_micros() as u64));
            }
        }
        for (broker, name, value) in self.dynamic_configs().filter(|(_, name, _)| is_worth_listing(name)) {
            about += &format!(", {name}={value}");
            about.extend(broker.map(|id| format!(" on broker {id}")));
        }
        about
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

    /// The racks, and the zones without brokers.
    pub(crate) fn zones(&self) -> Vec<&str> {
        let mut zones = self.racks();
        for (_, zone) in self.chosen_zones() {
            if !zones.contains(&zone) {
                zones.push(zone);
            }
        }
        zones
    }

    fn zone_of(&self, client: &str) -> Option<&str> {
        let chosen = self.chosen_zones().find(|(end, _)| matches!(end, LinkEnd::Client(name) if name == client));
        let racks = self.racks();
        let default = (racks.len() > 1).then(|| racks[shore_sim::zone_turn(client) % racks.len()]);
        chosen.map(|(_, zone)| zone).or(default)
    }

    fn chosen_zones(&self) -> impl Iterator<Item = (&LinkEnd, &str)> {
        self.actions.iter().filter_map(|action| match action {
            Action::Zone(ZoneAction::Set { of, zone }) => Some((of, zone.as_deref()?)),
            _ => None,
        })
    }

    /// The value of a broker config, or its default.
    pub(crate) fn broker_config(&self, name: &str) -> Option<&str> {
        let own = match self.actions.first() {
            Some(Action::Security(SecurityAction::ConfigureNodes { config })) => config.get(name),
            _ => None,
        };
        let for_all = self.dynamic_configs().filter(|(broker, ..)| broker.is_none());
        let dynamic = for_all.filter(|(_, known, _)| *known == name).map(|(.., value)| value).last();
        dynamic.or(own).map(String::as_str).or(shore_broker::broker_config_default(name))
    }

    /// The broker, the name and the value of each dynamic config. One without a broker is the default of all.
    pub(crate) fn dynamic_configs(&self) -> impl Iterator<Item = (Option<i32>, &String, &String)> {
        let of_brokers = self.actions.iter().filter_map(|action| match action {
            Action::Admin(AdminAction::ConfigureBrokers { broker, config, .. }) => Some((*broker, config)),
            _ => None,
        });
        of_brokers.flat_map(|(broker, config)| config.iter().map(move |(name, value)| (broker, name, value)))
    }

    /// The name and the configs of each topic.
    pub(crate) fn topic_configs(&self) -> impl Iterator<Item = (&str, &BTreeMap<String, String>)> {
        self.actions.iter().filter_map(|action| match action {
            Action::Admin(AdminAction::CreateTopic { name, config, .. }) => Some((name.as_str(), config)),
            _ => None,
        })
    }
}

/// Whether a broker config has an effect, and is no password.
fn is_worth_listing(config: &str) -> bool {
    let is_secret = shore_wire::security::SECRET_NAMES.iter().any(|secret| config.ends_with(secret));
    !is_secret && shore_broker::used_broker_configs().any(|used| used == config)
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
