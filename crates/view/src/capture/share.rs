//! The script in a link to a cluster. It starts another cluster with the same topics, clients and faults.

use shore_base::{Collect, Duration};
use shore_broker::broker_config_default;
use shore_history::faults::fault_actions;
use shore_sim::{
    Action, AddressedAction, AdminAction, ClientSpec, ClusterAction, Replicas, ScriptLine, Side, World, format_script,
};

use super::{Observer, security};
use crate::message::{Partition, Topic};

/// Faults are injected after the clients have started.
const FAULT_DELAY: Duration = Duration::from_secs(5);

/// Brokers restart when they get a rack.
const RESTART_TIME: Duration = Duration::from_secs(10);

const MIN_IN_SYNC: &str = "min.insync.replicas";

/// Writes the script for a world. Its first line states its length, for [`is_truncated`].
pub fn script(world: &World, observer: &Observer) -> String {
    let racks = world.broker_config_actions();
    let restarts_brokers = racks.iter().any(|action| matches!(action, Action::Node(..)));
    let start = if restarts_brokers { RESTART_TIME } else { Duration::ZERO };
    let of_nodes = world.node_config_action().into_iter().chain(racks);
    let mut lines: Vec<_> = of_nodes.map(|action| ScriptLine::new(Duration::ZERO, action)).collect();
    lines.extend(content_actions(world, observer).into_iter().map(|addressed| ScriptLine { at: start, addressed }));
    for (side, own) in world.sides() {
        let faults = fault_actions(own).into_iter().map(|action| world.address_to(side, action));
        lines.extend(faults.map(|addressed| ScriptLine { at: start + FAULT_DELAY, addressed }));
    }
    let script = controllers_comment(has_one_controller(world)).to_owned() + &format_script(&lines);
    format!("# {} bytes\n{script}", script.len())
}

/// The line of a script that asks for one dedicated controller instead of three.
pub const ONE_CONTROLLER: &str = "# Controllers: 1\n";

pub fn controllers_comment(has_one_controller: bool) -> &'static str {
    if has_one_controller { ONE_CONTROLLER } else { "" }
}

/// Whether the cluster has exactly one dedicated controller.
pub fn has_one_controller(world: &World) -> bool {
    world.node_snapshots().iter().filter(|node| !node.is_broker).count() == 1
}

/// The brokers that a cluster needs for [`script`] and [`content_actions`].
pub fn broker_count(world: &World) -> i32 {
    world.node_snapshots().iter().filter(|node| node.is_broker).count() as i32
}

/// The actions that give a cluster with the same brokers the same topics, configs, ACLs and clients, and the same second
/// cluster. [`LEFT_OUT`](crate::message::LEFT_OUT) says what they lack. The observer also knows the topics of a cluster that is down.
pub fn content_actions(world: &World, observer: &Observer) -> Vec<AddressedAction> {
    let of_first = world.second_cluster_actions().into_iter().chain(own_actions(world, observer));
    let mut actions: Vec<_> = of_first.map(AddressedAction::from).collect();
    if let Some(second) = world.second() {
        let of_second =
            second.broker_config_actions().into_iter().chain(own_actions(second, observer.side(Side::Second)));
        actions.extend(of_second.map(|action| world.address_to(Side::Second, action)));
    }
    let mirror_maker = world.mirror_properties().map(|config| ClusterAction::StartMirrorMaker { config });
    actions.extend(mirror_maker.map(|action| Action::Cluster(action).into()));
    actions
}

fn own_actions(world: &World, observer: &Observer) -> Vec<Action> {
    let (_, screen) = observer.capture(world, false);
    let is_mirror_maker = |action: &Action| matches!(action, Action::Add(ClientSpec::Worker(it)) if it.flow.is_some());
    let topics = screen.topics.iter().filter(|topic| !topic.internal).flat_map(|topic| topic_actions(topic));
    topics
        .chain(config_actions(world))
        .chain(security::set_up_actions(world))
        .chain(world.client_actions().into_iter().filter(|action| !is_mirror_maker(action)))
        .chain(world.connect_actions())
        .collect()
}

/// Whether a script is shorter than its first line says. A script that is cut between two words is still valid.
pub fn is_truncated(script: &str) -> bool {
    let declared = script.strip_prefix("# ").and_then(|rest| rest.split_once(" bytes\n"));
    declared.is_some_and(|(len, rest)| len.parse().is_ok_and(|len: usize| rest.len() < len))
}

/// The dynamic configs of the brokers, and the configs of groups.
fn config_actions(world: &World) -> Vec<Action> {
    let newest = world.running_nodes().map(|node| node.view_with(false)).max_by_key(|view| view.metadata_end);
    let Some(view) = newest else { return Vec::new() };
    let mut actions = Vec::new();
    // The controller of each new cluster copies its own value of this config to the defaults of all brokers.
    let initial =
        world.shared_node_configs().get(MIN_IN_SYNC).map(String::as_str).or(broker_config_default(MIN_IN_SYNC));
    for (id, mut config) in view.broker_configs {
        config.retain(|name, value| name != MIN_IN_SYNC || Some(value.as_str()) != initial);
        if !config.is_empty() {
            actions.push(AdminAction::ConfigureBrokers { broker: id.parse().ok(), config, reset: Vec::new() });
        }
    }
    for (group, config) in view.group_configs {
        actions.push(AdminAction::ConfigureGroup { group, config, reset: Vec::new() });
    }
    actions.into_iter().map(Action::Admin).collect()
}

/// Creates a topic with its replicas on the same brokers.
fn topic_actions(topic: &Topic) -> Vec<Action> {
    let brokers = |partition: &Partition| Replicas(partition.replicas.iter().map(|replica| replica.broker).collect());
    let mut assignment: Vec<Replicas> = topic.partitions.iter().map(|partition| brokers(partition)).collect();
    // All partitions of a new topic have the same number of replicas. The others are reassigned afterwards.
    let fewest = assignment.iter().map(|replicas| replicas.0.len()).min().unwrap_or_default();
    let name = topic.name.to_string();
    let mut reassignments = Vec::new();
    for (partition, Replicas(replicas)) in (0..).zip(&mut assignment).filter(|(_, it)| it.0.len() > fewest) {
        reassignments.push(AdminAction::Reassign { topic: name.clone(), partition, replicas: replicas.clone() });
        replicas.truncate(fewest);
    }
    let config = topic.configs.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect_map();
    let create = AdminAction::CreateTopic { name, partitions: -1, replication: -1, assignment, config };
    [create].into_iter().chain(reassignments).map(Action::Admin).collect()
}

#[cfg(test)]
mod tests {
    use shore_sim::parse_script;

    use super::*;
    use crate::test_node;

    #[test]
    fn a_script_recreates_the_same_topics_clients_and_faults() {
        let text = "shore-script 1\n\
            create-topic name=orders partitions=2 replication=1 config.retention.ms=60000\n\
            add-producer name=shop topic=orders rate=7 keys=3\n\
            add-consumer name=books group=accounts topics=orders\n\
            slow-disk node=1 latency=40ms\n";
        let start_world = |text: &str| {
            let mut world = test_node::world();
            world.start(&parse_script(text).expect("a script"), |_, _| {}).expect("the script runs");
            world
        };
        let script_of = |world: &World| script(world, &Observer::for_existing_cluster(world));
        let script = script_of(&start_world(text));
        let lines: Vec<&str> =
            script.lines().skip(1).map(|line| line.split(" rate").next().unwrap_or_default()).collect();
        assert!(lines[1].contains("name=orders partitions=-1 replication=-1 assignment=1,1 "), "{script}");
        assert_eq!(lines[2], "@0s add-producer name=shop topic=orders");
        assert_eq!(lines.last(), Some(&"@5s slow-disk node=1 latency=40ms"));
        assert_eq!(script_of(&start_world(&script)), script);
        assert!(!is_truncated(&script) && is_truncated(&script[..script.len() - 2]));
    }
}
