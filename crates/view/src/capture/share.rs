//! The script in a link to a cluster. It starts another cluster with the same topics, clients and faults.

use shore_base::{Collect, Duration, NodeId};
use shore_sim::snapshot::{NodeSnapshot, NodeState};
use shore_sim::{Action, AdminAction, DiskFault, LinkAction, LinkEnd, NodeAction, ScriptLine, World, format_script};

use super::screen::SLOW_LINK;
use super::security;
use crate::message::{Screen, Topic};

/// Faults are injected after the clients have started.
const FAULT_DELAY: Duration = Duration::from_secs(5);

/// Brokers restart when they get a rack.
const RESTART_TIME: Duration = Duration::from_secs(10);

/// Writes the script for a world. Its first line states its length, for [`is_truncated`].
pub fn script(world: &World, screen: &Screen) -> String {
    let topics = screen.topics.iter().filter(|topic| !topic.internal).flat_map(|topic| topic_actions(topic));
    let racks = world.broker_config_actions().into_iter().map(|action| ScriptLine { at: Duration::ZERO, action });
    let start = if racks.len() == 0 { Duration::ZERO } else { RESTART_TIME };
    let actions = topics
        .chain(group_config_actions(world))
        .chain(security::setup_actions(world))
        .chain(world.client_actions())
        .chain(world.connect_actions());
    let configs = world.node_config_action().map(|action| ScriptLine { at: Duration::ZERO, action });
    let setup = configs.into_iter().chain(racks).chain(actions.map(|action| ScriptLine { at: start, action }));
    let faults = fault_actions(world).into_iter().map(|action| ScriptLine { at: start + FAULT_DELAY, action });
    let script = format_script(&setup.chain(faults).collect::<Vec<_>>());
    format!("# {} bytes\n{script}", script.len())
}

/// Whether a script is shorter than its first line says. A script that is cut between two words is still valid.
pub fn is_truncated(script: &str) -> bool {
    let declared = script.strip_prefix("# ").and_then(|rest| rest.split_once(" bytes\n"));
    declared.is_some_and(|(len, rest)| len.parse().is_ok_and(|len: usize| rest.len() < len))
}

fn group_config_actions(world: &World) -> impl Iterator<Item = Action> {
    let newest = world.running_nodes().map(|node| node.view_with(false)).max_by_key(|view| view.metadata_end);
    let configs = newest.into_iter().flat_map(|view| view.group_configs);
    configs.map(|(group, config)| Action::Admin(AdminAction::ConfigureGroup { group, config, reset: Vec::new() }))
}

/// Creates a topic, and reassigns the partitions that have fewer replicas than the others.
fn topic_actions(topic: &Topic) -> Vec<Action> {
    let most_replicas = topic.partitions.iter().map(|partition| partition.replicas.len()).max();
    let create = AdminAction::CreateTopic {
        name: topic.name.to_string(),
        partitions: topic.partitions.len() as i32,
        replication: most_replicas.map_or(-1, |count| count as i16),
        config: topic.configs.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect_map(),
    };
    let smaller = topic.partitions.iter().filter(|partition| Some(partition.replicas.len()) < most_replicas);
    let reassignments = smaller.map(|partition| AdminAction::Reassign {
        topic: topic.name.to_string(),
        partition: partition.index,
        replicas: partition.replicas.iter().map(|replica| replica.broker).collect(),
    });
    [create].into_iter().chain(reassignments).map(Action::Admin).collect()
}

/// The actions that give another cluster the same disk faults, killed nodes, and cut or slow links between nodes.
/// They omit clock drift, jitter, rules and the links of clients.
pub fn fault_actions(world: &World) -> Vec<Action> {
    let nodes = world.snapshot().nodes;
    nodes.iter().flat_map(|node| faults(node, &nodes)).collect()
}

fn faults(node: &NodeSnapshot, nodes: &[NodeSnapshot]) -> Vec<Action> {
    // The pattern has no `..`, so that the field of a new fault cannot be overlooked.
    let &NodeSnapshot {
        id,
        state,
        disk_fault,
        ref cut_off,
        latency,
        is_broker: _,
        is_controller: _,
        rack: _,
        advertised_address: _,
        write_latency: _,
    } = node;
    let disk = disk_fault.map(|fault| match fault {
        DiskFault::Slow { latency } => NodeAction::SlowDisk { latency },
        DiskFault::Full => NodeAction::FillDisk,
        DiskFault::Failing => NodeAction::FailDisk,
        DiskFault::Locked => NodeAction::LockDisk,
    });
    let end = LinkEnd::Node;
    let is_cut = |from: NodeId, to| nodes.iter().any(|node| node.id == from && node.cut_off.contains(&to));
    let cut = cut_off.iter().filter_map(|&to| match is_cut(to, id) {
        // The other node's action already cuts both directions.
        true if to < id => None,
        is_two_way => Some(LinkAction::Cut { from: end(id), to: end(to), oneway: !is_two_way }),
    });
    let slow = LinkAction::SetLatency { of: Some(end(id)), latency, jitter: Duration::ZERO };
    let links = cut.chain((latency >= SLOW_LINK).then_some(slow));
    let kill = (state == NodeState::Down).then_some(NodeAction::Kill);
    let node_actions = disk.into_iter().chain(kill).map(|action| Action::Node(id, action));
    links.map(Action::Link).chain(node_actions).collect()
}

#[cfg(test)]
mod tests {
    use shore_sim::parse_script;

    use super::*;
    use crate::capture::Observer;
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
        let script_of = |world: &World| script(world, &Observer::for_existing_cluster(world).capture(world, true).1);
        let script = script_of(&start_world(text));
        let lines: Vec<&str> =
            script.lines().skip(1).map(|line| line.split(" rate").next().unwrap_or_default()).collect();
        assert!(lines[1].starts_with("@0s create-topic name=orders partitions=2 replication=1"), "{script}");
        assert_eq!(lines[2], "@0s add-producer name=shop topic=orders");
        assert_eq!(lines.last(), Some(&"@5s slow-disk node=1 latency=40ms"));
        assert_eq!(script_of(&start_world(&script)), script);
        assert!(!is_truncated(&script) && is_truncated(&script[..script.len() - 2]));
    }
}
