//! The parts of the page that a lesson can name: controls, tabs of the drawer, and the targets of callouts.

use serde::{Deserialize, Serialize};
use shore_app::external::{HOME, SharedFiles};
use shore_connect::System;

use shore_view::capture::ledger;

use crate::goal::ClusterState;

/// A part of the stage that a lesson shows only if it asks for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Control {
    AddProducer,
    AddConsumer,
    AddProcessor,
    AddConnector,
    NewTopic,
    SendForm,
    SendDialog,
    Rate,
    /// Kill and Start.
    Power,
    Faults,
    Controllers,
    InternalTopics,
    /// The log overview below each row of records.
    Overview,
    /// Stepping, "Run until" and forks.
    Time,
    /// The last rebalance of each group.
    Rebalances,
    /// The choice of the group protocol in the dialogs of a consumer.
    Protocol,
    /// The batch figures on the cards of producers.
    Batching,
    /// How a fetch finds the committed offset.
    Lookup,
    /// The advertised address in the panel of a broker.
    Address,
    /// The records that were handled twice or out of order, on the cards of groups.
    Handling,
    /// The dialog that starts MirrorMaker.
    Mirroring,
    Failover,
}

impl Control {
    const ALL: [(&str, Self); 22] = [
        ("add-producer", Self::AddProducer),
        ("add-consumer", Self::AddConsumer),
        ("add-processor", Self::AddProcessor),
        ("add-connector", Self::AddConnector),
        ("new-topic", Self::NewTopic),
        ("send-form", Self::SendForm),
        ("send-dialog", Self::SendDialog),
        ("rate", Self::Rate),
        ("power", Self::Power),
        ("faults", Self::Faults),
        ("controllers", Self::Controllers),
        ("internal-topics", Self::InternalTopics),
        ("overview", Self::Overview),
        ("time", Self::Time),
        ("rebalances", Self::Rebalances),
        ("protocol", Self::Protocol),
        ("batching", Self::Batching),
        ("lookup", Self::Lookup),
        ("address", Self::Address),
        ("handling", Self::Handling),
        ("mirroring", Self::Mirroring),
        ("failover", Self::Failover),
    ];

    pub(crate) fn parse(name: &str) -> Result<Self, String> {
        find(&Self::ALL, "control", name)
    }

    /// The name in a lesson's file, and in the anchor of the control.
    pub fn name(self) -> &'static str {
        let (name, _) = Self::ALL.into_iter().find(|(_, control)| *control == self).expect("all controls have names");
        name
    }
}

/// What the drawer shows.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Drawer {
    #[default]
    Closed,
    Records,
    LostRecords,
    Events,
    /// The names of the charts. Empty for all.
    Metrics(Vec<String>),
    Requests,
    Terminal,
    Code,
}

const CHARTS: [&str; 7] =
    ["between-zones", "throughput", "produce-latency", "end-to-end-latency", "lag", "under-replicated", "out-of-order"];

impl Drawer {
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        if let Some(charts) = text.strip_prefix("metrics ") {
            let chart = |name| find(&CHARTS.map(|name| (name, name)), "chart", name).map(str::to_owned);
            return charts.split_whitespace().map(chart).collect::<Result<_, _>>().map(Self::Metrics);
        }
        let all = [
            ("none", Self::Closed),
            ("records", Self::Records),
            ("lost", Self::LostRecords),
            ("events", Self::Events),
            ("metrics", Self::Metrics(Vec::new())),
            ("requests", Self::Requests),
            ("terminal", Self::Terminal),
            ("code", Self::Code),
        ];
        find(&all, "tab", text)
    }
}

/// Buttons and fields that a task can highlight, as `control:NAME`.
const BUTTONS: [&str; 32] = [
    "add-acl",
    "add-user",
    "add-quota",
    "add-connector",
    "sql",
    "add-producer",
    "add-consumer",
    "add-processor",
    "new-topic",
    "send-form",
    "send-dialog",
    "controllers",
    "registry",
    "play",
    "settings",
    "crash",
    "remove",
    "pause-fetching",
    "lose-response",
    "reject-request",
    "reset-offsets",
    "edit-configs",
    "add-partitions",
    "elect",
    "stop",
    "start",
    "kill-rack",
    "seek",
    "receipt",
    "mirroring",
    "failover",
    "cluster-link",
];

type Exists = fn(&ClusterState, &str) -> bool;

/// The kinds of targets. The page marks each element with `data-anchor="KIND:NAME"`.
const KINDS: [(&str, Exists); 29] = [
    ("site", |cluster, name| {
        let (site, topic) = name.split_once('/').unwrap_or_default();
        let world = cluster.world.find_cluster(site).map(|side| cluster.world.side(side));
        world.is_ok_and(|world| ledger(world).partitions_of(topic).count() > 0)
    }),
    ("mirror", |cluster, name| {
        cluster.world.second().is_some() && ["connectors", "offsets", "failover"].contains(&name)
    }),
    ("connector", |cluster, name| cluster.world.workers().any(|worker| worker.has_connector(name))),
    ("table", |cluster, name| cluster.world.external().stores.database.table(name).is_ok()),
    ("file", |cluster, name| has_system(cluster, &System::File(SharedFiles::resolve(HOME, name)))),
    ("bucket", |cluster, name| has_system(cluster, &System::Bucket(name.to_owned()))),
    ("application", |cluster, id| cluster.group(id).is_some()),
    ("operator", |cluster, name| {
        let (id, method) = name.split_once('/').unwrap_or_default();
        cluster.instances(id).any(|instance| instance.topology.operators.iter().any(|it| it.method == method))
    }),
    ("store", |cluster, name| {
        let (id, store) = name.split_once('/').unwrap_or_default();
        cluster.instances(id).any(|instance| instance.topology.stores.iter().any(|it| it.name == store))
    }),
    ("client", |cluster, name| cluster.has_client(name)),
    ("rate", |cluster, name| cluster.has_client(name)),
    ("group", |cluster, name| cluster.group(name).is_some()),
    ("rebalance", |cluster, name| cluster.group(name).is_some()),
    ("broker", has_node),
    ("power", has_node),
    ("disk", has_node),
    ("links", has_node),
    ("topic", |cluster, name| cluster.topic(name).is_some()),
    ("partition", has_partition),
    ("overview", has_partition),
    ("commit", has_partition),
    ("lookup", has_partition),
    ("replica", |cluster, name| {
        let Some((partition, broker)) = name.split_once('/') else { return false };
        cluster.named_partition(partition).is_some_and(|it| it.replicas.iter().any(|id| id.to_string() == broker))
    }),
    ("record", has_record),
    ("state", has_record),
    ("figure", |_, name| crate::figure::is_part(name)),
    ("chart", |_, name| CHARTS.contains(&name)),
    ("tab", |_, name| ["records", "events", "metrics", "requests", "terminal", "code"].contains(&name)),
    ("control", |_, name| BUTTONS.contains(&name)),
];

fn has_system(cluster: &ClusterState, system: &System) -> bool {
    cluster.world.connectors().iter().any(|connector| connector.systems.contains(system))
}

fn has_record(cluster: &ClusterState, name: &str) -> bool {
    let Some((partition, offset)) = name.split_once('/') else { return false };
    cluster.records(partition).iter().any(|record| record.offset.to_string() == offset)
}

fn has_node(cluster: &ClusterState, id: &str) -> bool {
    cluster.nodes.iter().any(|node| node.id.0.to_string() == id)
}

fn has_partition(cluster: &ClusterState, name: &str) -> bool {
    cluster.named_partition(name).is_some()
}

/// Checks the kind of a target. An empty prefix is valid, because a figure can be a whole target.
pub(crate) fn check_kind(prefix: &str) -> Result<(), String> {
    match prefix.split_once(':') {
        _ if prefix.is_empty() => Ok(()),
        Some(("control", name)) => find(&BUTTONS.map(|name| (name, ())), "control", name),
        parts => find(&KINDS, "target", parts.map_or(prefix, |(kind, _)| kind)).map(drop),
    }
}

pub(crate) fn exists(target: &str, cluster: &ClusterState) -> bool {
    let (kind, name) = target.split_once(':').unwrap_or_default();
    find(&KINDS, "target", kind).is_ok_and(|exists| exists(cluster, name))
}

fn find<T: Clone>(all: &[(&str, T)], what: &str, name: &str) -> Result<T, String> {
    let found = all.iter().find(|(known, _)| *known == name).map(|(_, value)| value.clone());
    found.ok_or_else(|| {
        let names: Vec<&str> = all.iter().map(|(name, _)| *name).collect();
        format!("there is no {what} \"{name}\"; use one of {}", names.join(", "))
    })
}
