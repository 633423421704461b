//! Generates the faults of a run from its seed. Links and disks are repaired later, mostly within the first 20 seconds.

use core::time::Duration;
use shore_base::NodeId;
use shore_sim::{Action, LinkAction, LinkEnd, NodeAction};

use super::workloads::Plan;

/// The name of the cluster's admin client, which sends the requests of [`Action::Admin`].
pub(crate) const ADMIN: &str = "admin";

pub(crate) fn plan(plan: &mut Plan<'_>, node: NodeId) {
    plan_link_faults(plan, node);
    plan_dropped_connections(plan, node);
    plan_disk_faults(plan, node);
}

/// Gives all links some latency. Cuts some links and slows one down for a while.
fn plan_link_faults(plan: &mut Plan<'_>, node: NodeId) {
    let latency = Duration::from_micros(plan.below(20_000));
    let jitter = Duration::from_micros(plan.below(10_000));
    plan.at(Duration::ZERO, Action::Link(LinkAction::SetLatency { of: None, latency, jitter }));
    if plan.percent(50) {
        for _ in 0..1 + plan.below(2) {
            let client = random_client(plan);
            let from = plan.millis(2_000..12_000);
            // A few cuts last longer than the request timeout, so that responses arrive after the client gave up.
            let max_millis = if plan.percent(10) { 45_000 } else { 6_000 };
            let until = from + plan.millis(100..max_millis);
            plan.at(
                from,
                Action::Link(LinkAction::Cut { from: client.clone(), to: LinkEnd::Node(node), oneway: false }),
            );
            plan.at(until, Action::Link(LinkAction::Heal { from: client, to: LinkEnd::Node(node) }));
        }
    }
    if plan.percent(40) {
        let of = Some(random_client(plan));
        let from = plan.millis(1_000..12_000);
        let until = from + plan.millis(500..7_000);
        let slow = plan.millis(50..1_500);
        plan.at(from, Action::Link(LinkAction::SetLatency { of: of.clone(), latency: slow, jitter: slow }));
        plan.at(until, Action::Link(LinkAction::SetLatency { of, latency, jitter }));
    }
}

/// Breaks connections, most of them while a response is in flight: the node has then carried out the request, and the
/// client does not know.
fn plan_dropped_connections(plan: &mut Plan<'_>, node: NodeId) {
    if !plan.percent(60) {
        return;
    }
    for _ in 0..1 + plan.below(12) {
        let from = random_client(plan);
        let responses = if plan.percent(70) { 1 + plan.below(30) } else { 0 };
        plan.within(
            0..18_000,
            Action::Link(LinkAction::DropConnections { from, to: Some(LinkEnd::Node(node)), responses }),
        );
    }
}

fn random_client(plan: &mut Plan<'_>) -> LinkEnd {
    if plan.percent(15) {
        return LinkEnd::Client(ADMIN.to_owned());
    }
    let index = plan.below(plan.clients.len() as u64) as usize;
    LinkEnd::Client(plan.clients[index].clone())
}

/// In some runs, slows the disk down. In some runs, the disk is full, fails or accepts no writes for a while, once or
/// twice. Meanwhile responses are lost, so that clients retry what the disk may have stored.
fn plan_disk_faults(plan: &mut Plan<'_>, node: NodeId) {
    if plan.percent(40) {
        let latency = plan.millis(1..50);
        let at = plan.millis(1_000..10_000);
        plan.at(at, Action::Node(node, NodeAction::SlowDisk { latency }));
        lose_responses(plan, node, at);
    }
    if !plan.percent(40) {
        return;
    }
    let mut at = plan.millis(500..8_500);
    for _ in 0..1 + plan.below(2) {
        let faults = [NodeAction::FillDisk, NodeAction::FailDisk, NodeAction::LockDisk];
        let fault = faults[plan.below(3) as usize].clone();
        plan.at(at, Action::Node(node, fault));
        lose_responses(plan, node, at);
        at += plan.millis(20..5_020);
        plan.at(at, Action::Node(node, NodeAction::HealDisk));
        at += plan.millis(1..3_001);
    }
}

/// Breaks some connections during the seconds after a time, each with a response in flight.
fn lose_responses(plan: &mut Plan<'_>, node: NodeId, after: Duration) {
    for _ in 0..plan.below(6) {
        let from = random_client(plan);
        let responses = 1 + plan.below(4);
        let at = after + plan.millis(0..4_000);
        plan.at(at, Action::Link(LinkAction::DropConnections { from, to: Some(LinkEnd::Node(node)), responses }));
    }
}
