//! The overview of two clusters. It reads the ledgers, which also know a cluster that is down.

mod accounting;
pub(super) mod history;

use std::collections::BTreeMap;
use std::rc::Rc;

use shore_connect::mirror::{CHECKPOINT_CONNECTOR, MirrorProperties, SOURCE_CONNECTOR};
use shore_sim::snapshot::NodeState;
use shore_sim::{ClientSpec, Side, World};

pub use self::accounting::{failover_losses, failover_report, mirrored_topics, unmirrored_topics};
use super::{Nodes, Observer, ledger, sent};
use crate::message::{Clusters, MirrorConnector, MirroredTopic, Site, SiteClient, SiteRecord, SiteTopic};
use crate::text;

const MAX_LANES: usize = 3;
const MAX_RECORDS: usize = 4;
/// How far a lane looks back for records. The other offsets are transaction markers.
const SEARCHED_OFFSETS: i64 = 12;

/// `None` without a second cluster.
pub(super) fn capture(world: &World, observer: &Observer, shown: Side) -> Option<Clusters> {
    let link = world.cluster_link()?;
    let topics = mirrored_topics(world);
    let sites = Side::BOTH.map(|side| site(world, side, observer.side(side).last_nodes(), &topics));
    let problem_of = |source: Side| {
        let is_reachable = !link.is_cut && sites[source as usize].running_brokers > 0;
        (!is_reachable).then(|| format!("Cannot reach {}", sites[source as usize].name))
    };
    let connectors = Side::BOTH.into_iter().flat_map(|source| connectors(world, source, problem_of(source), &topics));
    Some(Clusters {
        shown,
        link,
        properties: world.mirror_properties(),
        connectors: connectors.collect(),
        warnings: warnings(world),
        failover: failover_report(world, &topics),
        topics,
        unmirrored: unmirrored_topics(world),
        sites,
    })
}

fn site(both: &World, side: Side, nodes: &Nodes, mirrored: &[MirroredTopic]) -> Site {
    let world = both.side(side);
    let ledger = ledger(world);
    let mut brokers = world.node_snapshots();
    brokers.retain(|node| node.is_broker);
    let topic = |name: &Rc<str>| {
        let original = mirrored.iter().find(|topic| topic.source == side && topic.name == *name);
        let lane = |index: i32| {
            let end = ledger.partition(name, index).map_or(0, |log| log.high_watermark);
            let copies = self::ledger(both.side(side.other())).copies();
            let mut copies =
                copies.filter(|(topic, number, _)| (*topic, *number) == (name, index) && original.is_some());
            let copied_to = copies.next().map_or(i64::MAX, |(.., copies)| copies.next_original);
            let record = |offset| {
                let (id, entry) = ledger.record_at(name, index, offset)?;
                let text = sent::entry_text(entry, ledger, nodes)?;
                Some(SiteRecord { id, offset, text, is_aborted: entry.is_aborted, awaits_copy: offset >= copied_to })
            };
            let newest = (end - SEARCHED_OFFSETS..end).rev().filter_map(record).take(MAX_RECORDS);
            newest.collect::<Vec<_>>().into_iter().rev().collect()
        };
        SiteTopic {
            name: name.clone(),
            is_copy: mirrored.iter().any(|topic| topic.source != side && topic.copy == *name),
            partitions: ledger.partitions_of(name).count(),
            lanes: ledger.partitions_of(name).take(MAX_LANES).map(lane).collect(),
        }
    };
    let topics = ledger.topics().filter(|name| !name.starts_with('_') && !world.is_connect_storage(name));
    Site {
        name: both.cluster_name(side).unwrap_or_default().into(),
        running_brokers: brokers.iter().filter(|node| node.state == NodeState::Ready).count(),
        brokers: brokers.len(),
        topics: topics.map(topic).collect(),
        clients: clients(both, side),
    }
}

/// The simulated producers and groups: those that run, those that will start, and those that have left.
fn clients(both: &World, side: Side) -> Vec<SiteClient> {
    let world = both.side(side);
    let running: Vec<ClientSpec> = world.actors().filter_map(|(_, actor)| ClientSpec::of_actor(actor)).collect();
    let lags = ledger(world).lags(world);
    let mut clients = BTreeMap::new();
    let mut add = |client: &ClientSpec, is_running: bool, status: String| {
        let name: Rc<str> = client.group().unwrap_or(client.name()).into();
        let is_group = client.group().is_some();
        clients.entry((is_group, name.clone())).or_insert(SiteClient { name, is_group, is_running, status });
    };
    for client in running.iter().filter(|client| !matches!(client, ClientSpec::Worker(_))) {
        let status = match (client, client.group()) {
            (ClientSpec::Producer(spec), _) if spec.name == "console" => continue,
            (ClientSpec::Producer(spec), _) => {
                format!("{} to {}", text::records_per_second(ledger(world).rate(&spec.name, world.now())), spec.topic)
            }
            (_, group) => {
                let members = running.iter().filter(|other| other.group() == group).count();
                let lag = lags.iter().filter(|lag| Some(&*lag.group) == group).map(|lag| lag.lag).sum();
                let handled = ledger(world).group_counts(group.unwrap_or_default()).handled as i64;
                let [handled, lag] = [handled, lag].map(text::format_number);
                format!("{}, {handled} handled, lag {lag}", text::count(members, "member"))
            }
        };
        add(client, true, status);
    }
    for client in world.clients_awaiting_failover() {
        add(client, false, "About to start".to_owned());
    }
    let other_name = both.cluster_name(side.other()).unwrap_or_default();
    for client in both.failover().iter().filter(|(from, _)| *from == side).flat_map(|(_, it)| &it.clients) {
        add(client, false, format!("Moved to {other_name}"));
    }
    let mut clients: Vec<SiteClient> = clients.into_values().collect();
    for (group, ..) in world.group_offsets().keys() {
        if !group.starts_with("console-consumer-") && !clients.iter().any(|it| it.is_group && it.name == *group) {
            let status = "Has offsets, but no simulated members".to_owned();
            clients.push(SiteClient { name: group.clone(), is_group: true, is_running: false, status });
        }
    }
    clients
}

/// The connectors that copy from `source`, without the one for heartbeats.
fn connectors(world: &World, source: Side, outage: Option<String>, topics: &[MirroredTopic]) -> Vec<MirrorConnector> {
    let target = world.side(source.other());
    let topics: Vec<_> = topics.iter().filter(|topic| topic.source == source).collect();
    let is_down = target.newest_broker().is_none();
    let mut connectors = Vec::new();
    for connector in target.connectors() {
        let class = connector.config.get("connector.class").map_or("", String::as_str);
        let task = connector.tasks.first().cloned().unwrap_or_default();
        let status = match (class.rsplit('.').next().unwrap_or_default(), task.last_success) {
            (SOURCE_CONNECTOR, _) => describe_copying(&topics),
            (CHECKPOINT_CONNECTOR, Some(at)) => {
                format!("Translated the offsets {} s ago", world.now().since(at).as_secs())
            }
            (CHECKPOINT_CONNECTOR, None) => "Has translated no offsets since its start".to_owned(),
            _ => continue,
        };
        let problem = match connector.state() {
            _ if is_down => Some("Its own cluster is down".to_owned()),
            "running" => outage.clone().or(task.retry_reason),
            "failed" => task.failure.map(|failure| format!("Failed: {}", failure.root_cause)),
            "unassigned" => Some("Starting".to_owned()),
            state => Some(format!("Is {state}")),
        };
        connectors.push(MirrorConnector { name: connector.name.into(), source, problem, status });
    }
    connectors.reverse();
    connectors
}

fn describe_copying(topics: &[&MirroredTopic]) -> String {
    let uncopied: i64 = topics.iter().map(|topic| topic.uncopied()).sum();
    match topics.iter().filter_map(|topic| topic.lag_micros).max() {
        _ if topics.is_empty() => "Has found no topic to copy".to_owned(),
        _ if uncopied == 0 => format!("Is up to date in {}", text::count(topics.len(), "topic")),
        Some(lag) => format!("{} to copy, the oldest for {}", text::count(uncopied, "record"), text::duration(lag)),
        None => format!("{} to copy", text::count(uncopied, "record")),
    }
}

fn warnings(world: &World) -> Vec<String> {
    let mut warnings = Vec::new();
    for (side, target) in world.sides() {
        let Some((flow, config)) = target.mirror_flow() else { continue };
        let Some(properties) = MirrorProperties::read(&config).ok().filter(|it| it.is_enabled(&flow)) else { continue };
        let [source_name, target_name] = [side.other(), side].map(|it| world.cluster_name(it).unwrap_or_default());
        if world.side(side.other()).newest_broker().is_some_and(|broker| !broker.acls().is_empty()) {
            warnings.push(format!("The ACLs of {source_name} are not copied to {target_name}."));
        }
        if properties.connector_value(&flow, "sync.group.offsets.enabled").is_none_or(|value| value != "true") {
            warnings.push(format!("Groups get no offsets in {target_name}: sync.group.offsets.enabled is false."));
        }
        let worker = target.workers().find(|worker| worker.settings.flow.is_some());
        let problem = worker.and_then(|worker| worker.problem()).filter(|_| target.connectors().is_empty());
        warnings.extend(problem.map(|problem| format!("The worker in {target_name} cannot start: {problem}")));
        let unused = worker.and_then(|worker| worker.warning()).map(|warning| format!("{warning}."));
        warnings.extend(unused.filter(|warning| !warnings.contains(warning)));
    }
    warnings
}
