//! A timed action of a scenario.
//!
//! Variants can place their partitions differently, so a step can name a broker as `leader:orders-0`. That is the leader
//! at the time of the step. In a repair, such as `start-node`, it is the broker that the earlier fault has hit.

use shore_base::Duration;
use shore_sim::{
    Action, AddressedAction, AdminAction, ClientAction, ClientSpec, ClusterAction, GroupAction, LinkAction, LinkEnd,
    NodeAction, ParseActionError, RestartAction, Side, Value, World, ZoneAction,
};
use shore_view::text;

use super::SetUp;
use super::set_up::format_rate;
use crate::ExperimentError;

/// What a broker needs to hand over its partitions and to catch up, with some room.
const BROKER_RESTART_TIME: Duration = Duration::from_secs(5);
const LEADER: &str = "=leader:";
/// Stands for the first leader in a step that is not resolved yet. Further ones count down from here.
const PLACEHOLDER: i32 = i32::MAX;

/// An action and its time on the cluster's clock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    pub at: Duration,
    /// A valid action once its leaders are replaced.
    text: String,
}

impl Step {
    /// Checks the text of the action.
    pub fn new(at: Duration, text: &str) -> Result<Self, ExperimentError> {
        let step = Self { at, text: text.trim().to_owned() };
        if step.text.is_empty() || step.text.contains('\n') {
            return Err("a step needs one action, such as kill-node node=1".into());
        }
        if let Some(name) = step.leaders().into_iter().find(|name| split_partition(name).is_none()) {
            return Err(format!("\"{name}\" is not a partition; write leader:TOPIC-NUMBER").into());
        }
        match step.with_placeholders().map_err(|error| error.message)?.action {
            Action::Clock(_) => Err("a step cannot change the clock".into()),
            _ => Ok(step),
        }
    }

    /// A step whose brokers have numbers.
    pub fn of(at: Duration, action: &AddressedAction) -> Self {
        Self { at, text: action.to_string() }
    }

    /// The action as the visitor has written it.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The action, in which impossible broker ids stand for the leaders.
    pub fn addressed_action(&self) -> AddressedAction {
        self.with_placeholders().expect("the constructors have checked the text")
    }

    /// The action without the name of its cluster.
    pub fn action(&self) -> Action {
        self.addressed_action().action
    }

    /// The names of the partitions whose leaders the step names.
    pub(super) fn leaders(&self) -> Vec<&str> {
        let words = self.text.split(' ');
        words.filter_map(|word| Some(word.split_once(LEADER)?.1)).collect()
    }

    fn with_placeholders(&self) -> Result<AddressedAction, ParseActionError> {
        self.with_brokers((0..).map(|index| PLACEHOLDER - index))
    }

    fn with_brokers(&self, mut brokers: impl Iterator<Item = i32>) -> Result<AddressedAction, ParseActionError> {
        let replace = |word: &str| match word.split_once(LEADER) {
            Some((field, _)) => format!("{field}={}", brokers.next().unwrap_or(PLACEHOLDER)),
            None => word.to_owned(),
        };
        self.text.split(' ').map(replace).collect::<Vec<_>>().join(" ").parse()
    }

    /// When the step has ended. For a rolling restart, that is an estimate.
    pub(crate) fn end(&self, set_up: &SetUp) -> Duration {
        let addressed = self.addressed_action();
        let set_up = set_up.cluster_of(&addressed).unwrap_or(set_up);
        let length = match addressed.action {
            Action::RollingRestart(RestartAction::All { downtime }) => {
                downtime.unwrap_or_default().saturating_add(BROKER_RESTART_TIME).saturating_mul(set_up.brokers as u32)
            }
            Action::Group(GroupAction::Restart { group, downtime, pause }) => {
                let members = set_up.consumers().filter(|member| member.group == group).count();
                downtime.saturating_add(pause).saturating_mul(members as u32).saturating_sub(pause)
            }
            Action::Group(GroupAction::ScaleLoad { duration, .. }) => duration,
            _ => Duration::ZERO,
        };
        self.at.saturating_add(length)
    }

    pub(crate) fn fails_broker(&self) -> bool {
        matches!(
            self.action(),
            Action::Node(_, NodeAction::Kill | NodeAction::LosePower | NodeAction::ReplaceDisk)
                | Action::Link(LinkAction::Isolate { .. })
                | Action::Zone(ZoneAction::Kill { .. } | ZoneAction::Isolate { .. })
        )
    }

    /// Whether the step can put a replica out of sync.
    pub(crate) fn affects_replicas(&self) -> bool {
        matches!(
            self.action(),
            Action::Node(..)
                | Action::Link(_)
                | Action::Zone(_)
                | Action::RollingRestart(_)
                | Action::Admin(AdminAction::Reassign { .. } | AdminAction::SpreadPartitions)
        )
    }

    pub(crate) fn fails_over(&self) -> bool {
        matches!(self.action(), Action::Cluster(ClusterAction::FailOver { .. }))
    }

    /// A short sentence such as "Isolate broker 2". A rare action appears as it is written.
    pub fn describe(&self) -> String {
        let AddressedAction { cluster, action } = self.addressed_action();
        let leaders = self.leaders();
        let node = |id: i32| match leaders.get(PLACEHOLDER.abs_diff(id) as usize) {
            Some(partition) if is_repair(&action) => format!("the former leader of {partition}"),
            Some(partition) => format!("the leader of {partition}"),
            None if shore_broker::CONTROLLERS.iter().any(|controller| controller.0 == id) => format!("controller {id}"),
            None => format!("broker {id}"),
        };
        let description = match &action {
            Action::Node(id, action) => describe_node_action(action, &node(id.0)),
            Action::Link(action) => describe_link_action(action, &node),
            other => describe_other_action(other),
        };
        match (description, cluster) {
            (Some(description), Some(cluster)) => format!("In {cluster}: {description}"),
            (Some(description), None) => description,
            (None, _) => text::shorten(&self.text, 120),
        }
    }
}

fn describe_node_action(action: &NodeAction, node: &str) -> Option<String> {
    Some(match action {
        NodeAction::Kill => format!("Kill {node}"),
        NodeAction::LosePower => format!("Cut the power of {node}"),
        NodeAction::Stop => format!("Stop {node}"),
        NodeAction::Start => format!("Start {node}"),
        NodeAction::SlowDisk { latency } => format!("Slow the disk of {node} to {}", span(*latency)),
        NodeAction::FillDisk => format!("Fill the disk of {node}"),
        NodeAction::FailDisk => format!("Fail the disk of {node}"),
        NodeAction::HealDisk => format!("Heal the disk of {node}"),
        NodeAction::ReplaceDisk => format!("Kill {node} and replace its disk"),
        _ => return None,
    })
}

fn describe_link_action(action: &LinkAction, node: &dyn Fn(i32) -> String) -> Option<String> {
    let end = |end: &LinkEnd| match end {
        LinkEnd::Node(id) => node(id.0),
        LinkEnd::Client(name) => name.clone(),
    };
    Some(match action {
        LinkAction::Isolate { of } => format!("Isolate {}", end(of)),
        LinkAction::Reconnect { of } => format!("Reconnect {}", end(of)),
        LinkAction::Cut { from, to, .. } => format!("Cut the link from {} to {}", end(from), end(to)),
        LinkAction::Heal { from, to } => format!("Heal the link from {} to {}", end(from), end(to)),
        LinkAction::SetLatency { of, latency, .. } => {
            format!("Set the latency of {} to {}", of.as_ref().map_or("all links".to_owned(), end), span(*latency))
        }
        LinkAction::DropConnections { .. } => return None,
    })
}

fn describe_other_action(action: &Action) -> Option<String> {
    Some(match action {
        Action::Client(name, ClientAction::SetRate { rate }) => {
            format!("{name} sends {} records/s", format_rate(*rate))
        }
        Action::Client(name, ClientAction::Vanish) => format!("Kill {name}"),
        Action::Client(name, ClientAction::Stop) => format!("Stop {name}"),
        Action::Client(name, ClientAction::Pause) => format!("Pause {name}"),
        Action::Client(name, ClientAction::Resume) => format!("Resume {name}"),
        Action::Add(ClientSpec::Consumer(spec)) => format!("Add a member to {}", spec.group),
        Action::Add(ClientSpec::Producer(spec)) => format!("Add a producer to {}", spec.topic),
        Action::Restart(client) => format!("Restart {}", client.name()),
        Action::Group(GroupAction::Set { members, settings }) => {
            format!("Set {} to {}", settings.group, text::count(*members, "member"))
        }
        Action::Group(GroupAction::Restart { group, downtime, .. }) => {
            format!("Restart the members of {group} in turn, each down for {}", span(*downtime))
        }
        Action::Group(GroupAction::ScaleLoad { factor, duration }) => {
            format!("{} times the load for {}", factor.text(), span(*duration))
        }
        Action::Cluster(ClusterAction::AddBroker { rack: None }) => "Add a broker".to_owned(),
        Action::Cluster(ClusterAction::AddBroker { rack: Some(zone) }) => format!("Add a broker in zone {zone}"),
        Action::Admin(AdminAction::SpreadPartitions) => "Spread the replicas over all brokers".to_owned(),
        Action::Admin(AdminAction::Reassign { topic, partition, replicas }) => {
            format!("Move {topic}-{partition} to the brokers {}", text::list(replicas))
        }
        Action::RollingRestart(RestartAction::All { downtime }) => {
            format!("Restart the brokers in turn, each down for {}", span(downtime.unwrap_or_default()))
        }
        Action::Zone(ZoneAction::Kill { zone }) => format!("Kill zone {zone}"),
        Action::Zone(ZoneAction::Start { zone }) => format!("Start zone {zone}"),
        Action::Zone(ZoneAction::Isolate { zone }) => format!("Isolate zone {zone}"),
        Action::Zone(ZoneAction::Reconnect { zone }) => format!("Reconnect zone {zone}"),
        Action::Cluster(ClusterAction::FailOver { from, delay }) => {
            format!("Fail over from {from}, with {} of downtime", span(*delay))
        }
        Action::Cluster(ClusterAction::Start { name }) => format!("Start {name}"),
        Action::Cluster(ClusterAction::StartMirrorMaker { .. }) => "Start MirrorMaker".to_owned(),
        Action::Cluster(ClusterAction::StopMirrorMaker) => "Stop MirrorMaker".to_owned(),
        Action::Cluster(ClusterAction::CutLink) => "Cut the link between the clusters".to_owned(),
        Action::Cluster(ClusterAction::HealLink) => "Heal the link between the clusters".to_owned(),
        Action::Admin(AdminAction::CreatePartitions { topic, total }) => format!("Grow {topic} to {total} partitions"),
        _ => return None,
    })
}

fn span(time: Duration) -> String {
    text::time_span(time.as_millis() as i64)
}

/// The brokers that faults have hit as leaders, and that no step has repaired yet.
#[derive(Default)]
pub(crate) struct FaultedLeaders(Vec<(Side, String, i32)>);

impl FaultedLeaders {
    /// The action of a step that is due in this world.
    pub fn resolve(&mut self, step: &Step, world: &World) -> Result<AddressedAction, ExperimentError> {
        let action = step.action();
        let side = world.recipient(&step.addressed_action());
        let world = world.side(side);
        // The same action slows links down and restores them.
        let may_repair = is_repair(&action) || matches!(action, Action::Link(LinkAction::SetLatency { .. }));
        let mut brokers = Vec::new();
        for name in step.leaders() {
            let hit = self.0.iter().position(|(cluster, partition, _)| *cluster == side && partition == name);
            if let Some(index) = hit.filter(|_| may_repair) {
                brokers.push(self.0.remove(index).2);
                continue;
            }
            if is_repair(&action) {
                return Err(format!("no earlier step has hit the leader of {name}").into());
            }
            let (topic, partition) = split_partition(name).expect("the constructor has checked the name");
            let leader = world.leaders(topic).get(partition).copied();
            let leader = leader.ok_or_else(|| format!("there is no partition {name}"))?;
            if leader < 0 {
                return Err(format!("{name} has no leader").into());
            }
            self.0.push((side, name.to_owned(), leader));
            brokers.push(leader);
        }
        Ok(step.with_brokers(brokers.into_iter()).map_err(|error| error.message)?)
    }
}

fn is_repair(action: &Action) -> bool {
    matches!(
        action,
        Action::Node(_, NodeAction::Start | NodeAction::HealDisk)
            | Action::Link(LinkAction::Reconnect { .. } | LinkAction::Heal { .. })
    )
}

pub(super) fn split_partition(name: &str) -> Option<(&str, usize)> {
    let (topic, partition) = name.rsplit_once('-')?;
    Some((topic, partition.parse().ok()?))
}

/// The usual steps for a set-up, in groups with titles. The visitor can edit their texts.
pub fn suggestions(set_up: &SetUp) -> Vec<(String, Vec<Step>)> {
    let steps = |lines: Vec<String>| lines.iter().filter_map(|line| Step::new(Duration::ZERO, line).ok()).collect();
    let of_broker = |broker: &str| {
        let verbs =
            ["kill-node node", "stop-node node", "replace-disk node", "start-node node", "isolate of", "reconnect of"];
        let mut lines = verbs.map(|verb| format!("{verb}={broker}")).to_vec();
        lines.extend([format!("slow-disk node={broker} latency=200ms"), format!("heal-disk node={broker}")]);
        lines
    };
    let mut groups = vec![("All producers".to_owned(), steps(vec!["scale-load factor=5 duration=30s".to_owned()]))];
    for (topic, ..) in set_up.topics() {
        groups.push((format!("The leader of {topic}-0"), steps(of_broker(&format!("leader:{topic}-0")))));
    }
    let mut of_brokers = of_broker("1");
    of_brokers.extend(["rolling-restart downtime=10s", "set-latency latency=20ms"].map(str::to_owned));
    of_brokers.extend(["add-broker", "spread-partitions"].map(str::to_owned));
    groups.push(("Brokers".to_owned(), steps(of_brokers)));
    for zone in set_up.zones() {
        let verbs = ["kill-zone", "start-zone", "isolate-zone", "reconnect-zone"];
        let lines = verbs.map(|verb| format!("{verb} zone={zone}")).to_vec();
        groups.push((format!("Zone {zone}"), steps(lines)));
    }
    if let Some((first, ..)) = set_up.second_cluster() {
        let of_link = ["cut-cluster-link", "heal-cluster-link"].map(str::to_owned);
        let of_first = [format!("fail-over from={first} delay=5s"), format!("start-cluster name={first}")];
        groups.push(("Clusters".to_owned(), steps([of_first, of_link].concat())));
    }
    for spec in set_up.producers() {
        let burst = shore_sim::Rate::per_1000_seconds(spec.rate.in_1000_seconds() * 5);
        let set_rate = |rate: shore_sim::Rate| format!("set-rate actor={} rate={}", spec.name, rate.text());
        groups.push((format!("The load of {}", spec.name), steps(vec![set_rate(burst), set_rate(spec.rate)])));
    }
    for (first, names) in set_up.groups() {
        let mut lines = ["vanish", "stop"].map(|verb| format!("{verb} actor={}", first.name)).to_vec();
        lines.push(format!("restart-group group={} downtime=2s pause=5s", first.group));
        let title = format!("The group {}", first.group);
        let members = names.len() as u32 + 1;
        lines.push(Action::Group(GroupAction::Set { members, settings: Box::new(first) }).to_string());
        groups.push((title, steps(lines)));
    }
    groups
}
