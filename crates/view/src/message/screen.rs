//! The state of the cluster on the page. The worker builds a [`Screen`] from a snapshot and sends only the changes.

use std::collections::BTreeMap;
use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_sim::{Action, ClientSpec, ConsumerSpec};
use shore_tools::shell::TerminalView;

use super::{
    Group, GroupLag, GroupType, History, LagOrigin, Member, Node, NodeState, Partition, Producer, Rebalance,
    RegistryCard, Subject, Topic, Transaction,
};
use crate::names;

/// Everything that is always drawn. The page asks for details with a [`Query`](super::Query).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Screen {
    pub clock: Clock,
    pub cluster_id: Rc<str>,
    /// Whether the nodes check ACLs, or a listener has TLS or SASL.
    pub is_secured: bool,
    /// Those of the first broker.
    pub listeners: Vec<super::ClientListener>,
    /// The counters of clients and nodes began at a reload, so the logs have more records than they count.
    pub counts_since_reload: bool,
    /// Sorted by id.
    pub nodes: Vec<Rc<Node>>,
    pub zones: Vec<super::Zone>,
    /// Whether the brokers send consumers to followers in their zones.
    pub has_replica_selector: bool,
    pub timing: Timing,
    /// `None` without a second cluster.
    pub clusters: Option<Rc<super::Clusters>>,
    pub topics: Vec<Rc<Topic>>,
    pub producers: Vec<Rc<Producer>>,
    /// `None` if the cluster does not use the schema registry.
    pub registry: Option<RegistryCard>,
    pub groups: Vec<Rc<Group>>,
    pub transactions: Vec<Rc<Transaction>>,
    /// The last rebalances of each group, oldest first.
    pub rebalances: Vec<Rc<Rebalance>>,
    pub terminals: Vec<Rc<TerminalView>>,
    pub storage: Rc<Storage>,
    pub history: Rc<History>,
    pub tasks: Rc<BackgroundTasks>,
    /// `None` unless a running broker serves the page.
    pub live: Option<Rc<super::LiveStatus>>,
}

impl Screen {
    /// Finds a node by its id, even if the node is down.
    pub fn node(&self, id: i32) -> Option<&Rc<Node>> {
        self.nodes.iter().find(|node| node.id == id)
    }

    /// A node as the subject of an event. The node may be newer than this screen.
    pub fn node_subject(&self, id: i32) -> Subject {
        Subject::Node(id, self.node(id).map_or_else(|| format!("Node {id}"), |node| node.name()).into())
    }

    /// All nodes except for the dedicated controllers, sorted by id.
    pub fn brokers(&self) -> impl Iterator<Item = &Rc<Node>> {
        self.nodes.iter().filter(|node| node.is_broker)
    }

    pub fn zone_names(&self) -> Vec<Rc<str>> {
        self.zones.iter().map(|zone| zone.name.clone()).collect()
    }

    /// Whether a broker serves clients.
    pub fn is_ready(&self) -> bool {
        self.brokers().any(|broker| broker.state == NodeState::Running)
    }

    /// Why no broker serves clients. `None` if one does.
    pub fn outage(&self) -> Option<Outage> {
        let is_starting = self.brokers().any(|broker| broker.state == NodeState::Starting);
        if self.is_ready() {
            None
        } else if self.nodes.is_empty() {
            Some(Outage::Starting)
        } else if !is_starting {
            Some(Outage::NoBroker)
        } else if self.has_controller_majority() {
            Some(Outage::Starting)
        } else {
            Some(Outage::NoQuorum)
        }
    }

    /// Whether most controllers are up. Otherwise leaders and ISRs stay as they were, even if their brokers fail.
    pub fn has_controller_majority(&self) -> bool {
        let controllers = self.nodes.iter().filter(|node| node.is_controller);
        controllers.clone().filter(|node| node.state != NodeState::Down).count() * 2 > controllers.count()
    }

    /// Finds a topic by its name, including internal topics.
    pub fn topic(&self, name: &str) -> Option<&Rc<Topic>> {
        self.topics.iter().find(|topic| &*topic.name == name)
    }

    /// The topic of a retry or dead-letter topic, or the application of an internal topic of Kafka Streams. `None`
    /// unless that exists.
    pub fn owner_of<'a>(&'a self, topic: &'a str) -> Option<&'a str> {
        match names::split_error_topic(topic) {
            Some((_, original)) => self.topic(original).map(|_| self.owner_of(original).unwrap_or(original)),
            None => names::application_of(topic, self.groups.iter().map(|group| &*group.id)),
        }
    }

    /// Finds a member by its [`Member::name`].
    pub fn member(&self, group: &str, name: &str) -> Option<&Rc<Member>> {
        let group = self.groups.iter().find(|candidate| &*candidate.id == group)?;
        group.members.iter().find(|member| &**member.name() == name)
    }

    /// The lag of a group in all its partitions. Each counts from the position of its consumer, or else from the
    /// committed offset. `None` if neither is known for any partition.
    pub fn lag(&self, group: &Group) -> Option<GroupLag> {
        if group.kind == GroupType::Share {
            let records = group.share_partitions.iter().map(|shared| shared.lag).reduce(i64::saturating_add)?;
            return Some(GroupLag { records, origin: LagOrigin::ShareStart });
        }
        if let Some(live) = &group.live {
            return live.lag;
        }
        // A removed member can still read the partition of another one. The later position counts.
        let mut lags: BTreeMap<(&str, i32), i64> = BTreeMap::new();
        for assigned in group.members.iter().flat_map(|member| &member.assignment) {
            let Some(lag) = assigned.lag else { continue };
            let least = lags.entry((&assigned.topic, assigned.partition)).or_insert(lag);
            *least = lag.min(*least);
        }
        let origin = if lags.is_empty() { LagOrigin::CommittedOffset } else { LagOrigin::Position };
        for committed in &group.committed {
            let Some(partition) = self.partition(&committed.topic, committed.partition) else { continue };
            let lag = partition.high_watermark - committed.offset.max(partition.log_start);
            lags.entry((&committed.topic, committed.partition)).or_insert(lag.max(0));
        }
        Some(GroupLag { records: lags.into_values().reduce(i64::saturating_add)?, origin })
    }

    /// The settings of a simulated client.
    pub fn client(&self, name: &str) -> Option<Rc<ClientSpec>> {
        let producers = self.producers.iter().filter(|producer| &*producer.name == name);
        let members = self.groups.iter().flat_map(|group| &group.members);
        let members = members.filter(|member| member.actor.as_deref() == Some(name));
        let found = producers.map(|producer| &producer.settings).chain(members.map(|member| &member.settings)).next();
        match found?.parse() {
            Ok(Action::Add(client)) => Some(Rc::new(client)),
            _ => None,
        }
    }

    /// The settings of a group's simulated consumers.
    pub fn consumers_of(&self, group: &Group) -> Vec<ConsumerSpec> {
        let consumer = |member: &Rc<Member>| match member.settings.parse() {
            Ok(Action::Add(ClientSpec::Consumer(spec))) => Some(spec),
            _ => None,
        };
        group.members.iter().filter_map(consumer).collect()
    }

    /// Finds a partition. The partitions of internal topics are missing, unless the page has asked for them.
    pub fn partition(&self, topic: &str, index: i32) -> Option<&Rc<Partition>> {
        self.topic(topic)?.partitions.iter().find(|partition| partition.index == index)
    }
}

/// The settings of a cluster that decide how long things take.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timing {
    /// The time that a message needs over a link without a fault.
    pub latency_micros: u64,
    /// The cluster uses Kafka's defaults instead of the page's short timeouts.
    pub has_kafka_timeouts: bool,
}

/// Why no broker serves clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outage {
    /// A broker is starting.
    Starting,
    /// All brokers are down or stopping.
    NoBroker,
    /// A broker is starting, but too many controllers are down for it to register.
    NoQuorum,
}

impl Outage {
    /// What is the case, and what the visitor can do.
    pub fn text(self) -> &'static str {
        match self {
            Self::Starting => "Starting. A broker reads its logs, and then registers with the controller.",
            Self::NoBroker => "No broker is running. Start one.",
            Self::NoQuorum => "The brokers need a majority of the controllers. Start the controllers.",
        }
    }
}

/// What is being done for the visitor, if it takes a while.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackgroundTasks {
    /// The time at which a shared run ends, while it is being replayed.
    pub replay_end_micros: Option<u64>,
    /// How far the history from before a reload has been rebuilt, while that is in progress.
    pub rebuilt_percent: Option<u32>,
    /// What a rolling restart is waiting for.
    pub rolling_restart: Option<Rc<str>>,
}

/// The cluster's clock at the point in time that is shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Clock {
    /// Virtual time since the start of the cluster.
    pub now_micros: u64,
    /// The Unix time that new records get as their timestamp.
    pub wall_millis: i64,
    /// No virtual time passes, except by single steps.
    pub paused: bool,
    /// The chosen speed. 100 is real time.
    pub percent: u32,
}

/// Where the cluster's files are, and how much room they have.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Storage {
    /// "IndexedDB" or "memory".
    pub kind: Rc<str>,
    /// Why the cluster runs in memory only. Closing the tab deletes it.
    pub memory_only: Option<Rc<str>>,
    /// In bytes, like `quota`.
    pub used: u64,
    /// The browser's limit for this site; 0 if unknown.
    pub quota: u64,
    /// The browser has granted persistent storage, so it does not evict the data.
    pub persisted: bool,
    /// Why the last write failed. `None` after a successful one.
    pub full: Option<Rc<str>>,
    /// The size of this cluster's files in bytes.
    pub own_bytes: u64,
}

#[cfg(test)]
mod tests {
    use super::NodeState::{Down, Running, Starting, Stopping};
    use super::*;

    #[test]
    fn an_outage_names_what_is_missing() {
        for (broker, controller, expected) in [
            (Running, Down, None),
            (Starting, Starting, Some(Outage::Starting)),
            (Starting, Down, Some(Outage::NoQuorum)),
            (Stopping, Running, Some(Outage::NoBroker)),
            (Down, Down, Some(Outage::NoBroker)),
        ] {
            let broker = Rc::new(Node { is_broker: true, state: broker, ..Node::default() });
            let controller = Rc::new(Node { is_controller: true, state: controller, ..Node::default() });
            assert_eq!(Screen { nodes: vec![broker, controller], ..Screen::default() }.outage(), expected);
        }
    }
}
