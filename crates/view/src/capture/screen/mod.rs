//! Builds a [`Screen`] from a snapshot of the world and the views of its nodes.

mod clients;
mod divergence;
pub mod topics;

use std::rc::Rc;

use shore_base::SmallMap;
use shore_history::faults::SLOW_LINK;
use shore_ledger::Ledger;
use shore_sim::snapshot::{self, NodeSnapshot, Snapshot};
use shore_sim::{DiskFault, Speed};

use super::Nodes;
use crate::message::{Clock, DiskState, Faults, MachineMetrics, Node, NodeState, Screen};

/// The last error of each client, until its next success.
pub type Errors = SmallMap<String, Rc<str>>;

/// Builds the screen. The observer then adds request counts, rebalances and node downtimes, and
/// [`ScreenUpdates`](super::ScreenUpdates) adds what only the host knows.
pub fn screen(snapshot: &Snapshot, nodes: &Nodes, ledger: &Ledger, errors: &Errors) -> Screen {
    let metadata = nodes.metadata();
    let topics = metadata.map_or(&[][..], |view| &view.topics);
    Screen {
        clock: Clock {
            now_micros: snapshot.now.as_micros(),
            wall_millis: snapshot.wall.as_millis(),
            paused: snapshot.is_paused,
            percent: snapshot.speed.unwrap_or(Speed::REAL_TIME).0,
        },
        terminals: Vec::new(),
        is_secured: false,
        listeners: Vec::new(),
        counts_since_reload: false,
        cluster_id: metadata.map_or("".into(), |view| view.cluster_id.to_string().into()),
        nodes: snapshot.nodes.iter().map(|node| Rc::new(self::node(node, nodes, snapshot.nodes.len()))).collect(),
        zones: Vec::new(),
        has_replica_selector: false,
        timing: Default::default(),
        clusters: None,
        topics: topics.iter().map(|view| Rc::new(topics::topic(view, nodes, ledger, snapshot.now))).collect(),
        producers: snapshot
            .actors
            .iter()
            .filter_map(|actor| clients::producer(actor, snapshot.now, ledger, nodes, errors))
            .map(Rc::new)
            .collect(),
        registry: None,
        groups: clients::groups(snapshot, nodes, ledger, errors),
        transactions: nodes.transactions().into_iter().map(|view| Rc::new(clients::transaction(view))).collect(),
        rebalances: Vec::new(),
        storage: Rc::default(),
        history: Rc::default(),
        tasks: Rc::default(),
        live: None,
    }
}

fn node(node: &NodeSnapshot, nodes: &Nodes, node_count: usize) -> Node {
    let quorum = nodes.quorum(node.id).filter(|_| node.is_controller).unwrap_or_default();
    let registered = nodes.metadata().and_then(|view| view.brokers.iter().find(|broker| broker.id == node.id.0));
    Node {
        id: node.id.0,
        is_broker: node.is_broker,
        is_controller: node.is_controller,
        state: match node.state {
            snapshot::NodeState::Down => NodeState::Down,
            snapshot::NodeState::Starting => NodeState::Starting,
            snapshot::NodeState::Ready => NodeState::Running,
            snapshot::NodeState::Stopping => NodeState::Stopping,
        },
        is_active: node.state == snapshot::NodeState::Ready && quorum.leader == Some(node.id.0),
        zone: node.zone.as_deref().map(Into::into),
        epoch: quorum.epoch,
        metadata_end: quorum.end_offset,
        is_fenced: node.is_broker && registered.is_none_or(|broker| broker.is_fenced),
        advertised_address: node.advertised_address.as_str().into(),
        machine: MachineMetrics {
            write_micros: node.write_latency.map(|latency| latency.as_micros() as u64),
            ping_micros: 2 * node.latency.as_micros() as u64,
            unreachable: node.cut_off.iter().map(|other| other.0).collect(),
        },
        faults: Faults {
            disk: match node.disk_fault {
                None => DiskState::Normal,
                Some(DiskFault::Slow { .. }) => DiskState::Slow,
                Some(DiskFault::Full) => DiskState::Full,
                Some(DiskFault::Failing) => DiskState::Failing,
                Some(DiskFault::Locked) => DiskState::Locked,
            },
            cut_off: node.cut_off.iter().map(|other| other.0).collect(),
            is_isolated: node_count > 1 && node.cut_off.len() + 1 == node_count,
            has_slow_links: node.latency >= SLOW_LINK,
        },
        ..Node::default()
    }
}

#[cfg(test)]
mod tests {
    use shore_base::Duration;
    use shore_sim::World;

    use super::*;
    use crate::message::Group;
    use crate::test_node;

    fn groups_after(world: &mut World, millis: u64) -> Vec<Rc<Group>> {
        world.advance(world.now() + Duration::from_millis(millis));
        let snapshot = world.snapshot();
        let mut nodes = Nodes::default();
        nodes.update(&snapshot, world, true);
        screen(&snapshot, &nodes, &Ledger::default(), &Errors::default()).groups
    }

    #[test]
    fn the_name_of_a_member_never_changes() {
        let mut world = test_node::world();
        groups_after(&mut world, 2_000);
        let mut act = |action: &str| {
            let action = action.parse().expect("an action");
            world.act(action).expect("a valid action");
        };
        act("create-topic name=orders partitions=4 replication=1");
        act("add-consumer name=a group=billing topics=orders");
        act("add-consumer name=b group=billing topics=orders instance=desk");
        act("add-consumer name=c group=audit topics=orders");
        let mut without_id = 0;
        for _ in 0..2_000 {
            let groups = groups_after(&mut world, 5);
            let all: Vec<_> = groups.iter().flat_map(|group| &group.members).collect();
            let names: Vec<_> = all.iter().map(|member| &**member.name()).collect();
            assert_eq!(names, ["c", "a", "b"], "{groups:?}");
            without_id += all.iter().filter(|member| member.member_id.is_empty()).count();
        }
        assert!(without_id > 0, "some screens must be from before the members joined");
        let groups = groups_after(&mut world, 0);
        assert!(groups.iter().flat_map(|group| &group.members).all(|member| !member.member_id.is_empty()));
    }
}
