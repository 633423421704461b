//! The faults of a world that outlast a reload, and that a link to a new cluster has.

use shore_base::{Duration, NodeId};
use shore_sim::snapshot::{NodeSnapshot, NodeState};
use shore_sim::{Action, ClusterAction, DiskFault, LinkAction, LinkEnd, NodeAction, World, ZoneAction};

pub use shore_sim::SLOW_LINK;

/// The actions that give another cluster the same disk faults, killed nodes, cut or slow links between nodes, and
/// faults of zones and of the link to a second cluster. They omit clock drift, jitter, rules and the links of clients.
pub fn fault_actions(world: &World) -> Vec<Action> {
    let nodes = world.snapshot().nodes;
    let mut actions: Vec<Action> = nodes.iter().flat_map(|node| faults(node, &nodes)).collect();
    for zone in world.zone_snapshots() {
        let name = || zone.name.to_string();
        actions.extend(zone.is_isolated.then(|| Action::Zone(ZoneAction::Isolate { zone: name() })));
        actions.extend(zone.is_down.then(|| Action::Zone(ZoneAction::Kill { zone: name() })));
    }
    let is_link_cut = world.cluster_link().is_some_and(|link| link.is_cut);
    actions.extend(is_link_cut.then_some(Action::Cluster(ClusterAction::CutLink)));
    actions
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
        zone: _,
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
