//! The kinds of faults in a run. [`draw_faults`] decides which of them a seed has.
//!
//! Independent faults rarely meet, so about half of them begin during an earlier one, often on the same node.

use std::fmt;
use std::ops::Range;

use core::time::Duration;
use shore_base::{NodeId, Random};
use shore_fault_search::search::draw_faults;
use shore_sim::{Action, AdminAction, LinkAction, LinkEnd, NodeAction, Speed};

use super::access::{Intrusion, VAULT};
use super::blueprint::{Blueprint, CHANGING, CLIENTS, COPY, PARTITIONS, SINGLE_NODE, SOURCE, ZONES, one_of, shuffle};
use super::registry::RegistryRequest;
use super::requests::Request;
use crate::checker::modern_groups::MIXED_GROUP;

/// All faults begin within this time.
pub(super) const TIME_WITH_FAULTS: Duration = Duration::from_secs(25);

/// A fault kind: its name, the percentage of seeds that enable it, the most faults in one run, and how to plan one.
type Kind = (&'static str, u64, u64, fn(&mut Swarm<'_>));

/// Later kinds are aimed at the faults of earlier ones.
const KINDS: [Kind; 37] = [
    ("bursts", 70, 6, |swarm| swarm.burst()),
    ("crashes", 45, 5, |swarm| swarm.crash()),
    ("stops", 30, 4, |swarm| swarm.stop()),
    ("isolated nodes", 25, 3, |swarm| swarm.isolate()),
    ("links to the controllers", 30, 4, |swarm| swarm.cut_off_controllers()),
    ("split quorums", 25, 3, |swarm| swarm.split_quorum()),
    ("links between nodes", 30, 6, |swarm| swarm.cut_node_link()),
    ("failing disks", 25, 3, |swarm| swarm.fail_disk()),
    ("slow disks", 30, 3, |swarm| swarm.slow_disk()),
    ("replaced disks", 20, 2, |swarm| swarm.replace_disk()),
    ("power losses", 20, 3, |swarm| swarm.lose_power()),
    ("links to clients", 20, 4, |swarm| swarm.cut_client_link()),
    ("dropped connections", 30, 20, |swarm| swarm.drop_connections()),
    ("slow links", 20, 3, |swarm| swarm.slow_links()),
    ("clock drift", 20, 6, |swarm| swarm.drift_clock()),
    ("elections", 40, 5, |swarm| swarm.elect()),
    ("reassignments", 35, 10, |swarm| swarm.move_replicas()),
    ("topics", 40, 12, |swarm| swarm.create_topic()),
    ("large requests", 10, 2, |swarm| swarm.send_large_request()),
    ("flipped bits", 25, 3, |swarm| swarm.flip_bits()),
    ("recreated topics", 70, 2, |swarm| swarm.recreate_topic()),
    ("deleted records", 50, 6, |swarm| swarm.delete_records()),
    ("added partitions", 40, 2, |swarm| swarm.add_partitions()),
    ("rules", 25, 6, |swarm| swarm.add_rule()),
    ("racks", 10, 3, |swarm| swarm.set_rack()),
    ("admin actions", 25, 6, |swarm| swarm.administer()),
    ("isolated nodes, by action", 10, 2, |swarm| swarm.isolate_by_action()),
    ("reassignments below the minimum ISR", 10, 1, |swarm| swarm.replace_last_in_sync_replica()),
    ("overlapping flipped bits", 10, 1, |swarm| swarm.flip_overlapping_bits()),
    ("replication throttles", 15, 2, |swarm| swarm.throttle_replication()),
    ("client quotas", 15, 3, |swarm| swarm.throttle_client()),
    ("intrusions", 100, 20, |swarm| swarm.intrude()),
    ("changing ACLs", 70, 8, |swarm| swarm.change_acl()),
    ("changing users", 30, 2, |swarm| swarm.change_user()),
    ("elections after a downgrade", 25, 1, |swarm| swarm.elect_after_downgrade()),
    ("isolated zones", 50, 2, |swarm| swarm.isolate_zone()),
    ("moves between zones", 50, 4, |swarm| swarm.change_zones()),
];

/// A single node has fewer kinds of faults, so each is more frequent. It crashes only if its records survive a crash.
const SINGLE_NODE_CRASHES: [Kind; 3] = [
    ("crashes at any store call", 60, 2, |swarm| swarm.crash_at_any_call()),
    ("crashes with a slow disk", 60, 3, |swarm| swarm.crash_with_slow_disk()),
    ("crashes", 20, 2, |swarm| swarm.crash()),
];

/// The other kinds of a single node.
const SINGLE_NODE_KINDS: [Kind; 5] = [
    ("failing disks", 40, 2, |swarm| swarm.fail_disk()),
    ("slow disks", 40, 2, |swarm| swarm.slow_disk()),
    ("links to clients", 50, 2, |swarm| swarm.cut_client_link()),
    ("slow clients", 40, 1, |swarm| swarm.slow_client_links()),
    ("dropped connections", 75, 24, |swarm| swarm.drop_connections()),
];

#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "most values are actions")]
pub(crate) enum FaultStep {
    Act(Action),
    Registry(RegistryRequest),
    ReloadConnect,
    Send(NodeId, Request),
    Intrude(NodeId, Intrusion),
    /// Flips a bit in a segment of a partition, such as `source-0`, if the broker is down. Flips with the same seed
    /// prefer the same batch.
    FlipBit {
        node: NodeId,
        partition: String,
        seed: u64,
    },
}

impl fmt::Display for FaultStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Act(action) => action.fmt(f),
            Self::ReloadConnect => f.write_str("end the Connect workers, and finish their pending work"),
            Self::Send(node, request) => write!(f, "send {request} to broker {node}"),
            Self::Intrude(node, intrusion) => write!(f, "write to {VAULT} on broker {node}, {intrusion}"),
            Self::Registry(request) => write!(f, "send {request:?} to the registry"),
            Self::FlipBit { node, partition, seed } => write!(f, "flip a bit of {partition} on {node} (seed {seed})"),
        }
    }
}

/// The steps of a run in order, each with its time since the clients started.
pub(super) type Plan = Vec<(Duration, FaultStep)>;

pub(super) fn plan(seed: u64, blueprint: &Blueprint) -> Plan {
    let mut swarm = Swarm { blueprint, random: Random::stream(seed, "swarm"), plan: Vec::new(), faults: Vec::new() };
    for (name, percent, max_faults, plan_fault) in kinds_of(blueprint) {
        let count;
        (count, swarm.random) = draw_faults(seed, name, percent, max_faults);
        for _ in 0..count {
            plan_fault(&mut swarm);
        }
    }
    swarm.plan.retain(|(at, _)| *at < TIME_WITH_FAULTS);
    swarm.plan.sort_by_key(|(at, _)| *at);
    swarm.plan
}

fn kinds_of(blueprint: &Blueprint) -> Vec<Kind> {
    if !blueprint.is_single_node() {
        return KINDS.to_vec();
    }
    let crashes = SINGLE_NODE_CRASHES.into_iter().filter(|_| blueprint.is_crash_safe());
    crashes.chain(SINGLE_NODE_KINDS).collect()
}

struct Swarm<'a> {
    blueprint: &'a Blueprint,
    random: Random,
    plan: Plan,
    /// The node and the time of each fault so far.
    faults: Vec<(NodeId, Range<Duration>)>,
}

impl Swarm<'_> {
    /// Cuts the links of a broker one after the other, and heals them in another order. All this happens within one
    /// session timeout, so the broker stays in the cluster while it misses metadata changes and records.
    fn burst(&mut self) {
        let node = self.pick(&self.blueprint.brokers);
        let start = self.millis(500..20_000);
        let length = self.within(Duration::from_secs(1)..self.blueprint.session_timeout - Duration::from_secs(1));
        self.faults.push((node, start..start + length));
        let dedicated = self.blueprint.nodes().split_off(self.blueprint.brokers.len());
        let brokers = self.blueprint.brokers.iter().map(|broker| vec![*broker]);
        for others in brokers.chain([dedicated]) {
            let from = self.within(start..start + length / 3);
            let until = self.within(start + length * 2 / 3..start + length);
            if self.random.percent(95) {
                self.cut_links(node, &others, from..until);
            }
        }
        if self.random.percent(85) {
            self.move_leaders(node, start + length / 4..start + length * 3 / 4);
        }
    }

    /// A crash that loses no stored record. Half of them happen during a store call.
    fn crash(&mut self) {
        let (node, time) = self.fault(&self.blueprint.nodes());
        let power = self.blueprint.is_synced();
        let crash = match self.random.percent(50) {
            true => NodeAction::CrashInCalls { calls: 1 + self.random.below(5), power },
            false => self.blueprint.crash_action(),
        };
        self.act_on_node(node, time, crash, NodeAction::Start);
    }

    /// The scenario starts a single node again, so the crash may come late.
    fn crash_at_any_call(&mut self) {
        let (_, at) = self.aim(&[SINGLE_NODE]);
        let max_calls = self.pick(&[20, 200]);
        let crash =
            NodeAction::CrashInCalls { calls: 1 + self.random.below(max_calls), power: self.blueprint.is_synced() };
        self.faults.push((SINGLE_NODE, at..at + Duration::from_secs(2)));
        self.act(at, Action::Node(SINGLE_NODE, crash));
    }

    /// A slow disk makes the node put records, compacted segments and checkpoints into the same write, and lets the
    /// responses reach the clients before the next write ends. The crash comes while the producers still run.
    fn crash_with_slow_disk(&mut self) {
        let start = self.millis(1_000..9_000);
        let end = start + self.millis(500..2_000);
        let latency = self.millis(30..200);
        self.faults.push((SINGLE_NODE, start..end));
        self.act_on_node(SINGLE_NODE, start..end, NodeAction::SlowDisk { latency }, NodeAction::HealDisk);
        self.act(end, Action::Node(SINGLE_NODE, self.blueprint.crash_action()));
    }

    fn stop(&mut self) {
        let (node, time) = self.fault(&self.blueprint.nodes());
        self.act_on_node(node, time, NodeAction::Stop, NodeAction::Start);
    }

    /// Clients still reach the node, but no other node does.
    fn isolate(&mut self) {
        let (node, time) = self.fault(&self.blueprint.nodes());
        self.cut_links(node, &self.blueprint.nodes(), time);
    }

    fn isolate_by_action(&mut self) {
        let (node, time) = self.fault(&self.blueprint.nodes());
        self.act_line(time.start, &format!("isolate of={node}"));
        self.act_line(time.end, &format!("reconnect of={node}"));
    }

    /// A broker still serves clients and followers, but learns no metadata.
    fn cut_off_controllers(&mut self) {
        let (node, time) = self.fault(&self.blueprint.brokers);
        self.cut_links(node, &self.blueprint.controllers, time);
    }

    /// A controller reaches the brokers, but not the other controllers.
    fn split_quorum(&mut self) {
        let (node, time) = self.fault(&self.blueprint.controllers);
        self.cut_links(node, &self.blueprint.controllers, time);
    }

    fn cut_node_link(&mut self) {
        let (node, time) = self.fault(&self.blueprint.nodes());
        let other = self.pick(&self.blueprint.nodes());
        let oneway = self.random.percent(30);
        self.cut_link((LinkEnd::Node(node), LinkEnd::Node(other)), oneway, time);
    }

    fn fail_disk(&mut self) {
        let (node, time) = self.fault(&self.blueprint.nodes());
        let fault = self.pick(&[NodeAction::FillDisk, NodeAction::FailDisk, NodeAction::LockDisk]);
        self.act_on_node(node, time, fault, NodeAction::HealDisk);
    }

    fn slow_disk(&mut self) {
        let (node, time) = self.fault(&self.blueprint.nodes());
        let max_millis = self.pick(&[100, 1_000]);
        let latency = self.millis(1..max_millis);
        self.act_on_node(node, time, NodeAction::SlowDisk { latency }, NodeAction::HealDisk);
    }

    /// As in Apache Kafka, the quorum is not safe if a voter forgets its votes, so voters keep their disks.
    fn replace_disk(&mut self) {
        let mut brokers = self.blueprint.brokers.clone();
        brokers.retain(|broker| !self.blueprint.controllers.contains(broker));
        if brokers.is_empty() {
            return;
        }
        let (node, time) = self.fault(&brokers);
        if self.random.percent(50) {
            self.act(time.start.saturating_sub(Duration::from_millis(300)), Action::Node(node, NodeAction::Stop));
        }
        self.act_on_node(node, time, NodeAction::ReplaceDisk, NodeAction::Start);
    }

    /// Unless writes are synced, a broker can lose records that it has reported as stored.
    fn lose_power(&mut self) {
        let (node, time) = self.fault(&self.blueprint.nodes());
        self.act_on_node(node, time, NodeAction::LosePower, NodeAction::Start);
    }

    fn cut_client_link(&mut self) {
        let (node, time) = self.fault(&self.blueprint.brokers);
        let client = LinkEnd::Client(self.pick(&self.blueprint.client_names));
        self.cut_link((client, LinkEnd::Node(node)), false, time);
    }

    /// Most connections break while a response is in flight.
    fn drop_connections(&mut self) {
        let (node, at) = self.aim(&self.blueprint.nodes());
        let from = match self.blueprint.is_single_node() || self.random.percent(50) {
            true => LinkEnd::Client(self.pick(&self.blueprint.client_names)),
            false => LinkEnd::Node(self.pick(&self.blueprint.nodes())),
        };
        let to = Some(LinkEnd::Node(node));
        let responses = self.random.below(4);
        self.act(at, Action::Link(LinkAction::DropConnections { from, to, responses }));
    }

    fn slow_links(&mut self) {
        let (node, time) = self.fault(&self.blueprint.nodes());
        let slow = self.millis(5..400);
        for (at, latency) in [(time.start, slow), (time.end, Duration::from_millis(1))] {
            let of = Some(LinkEnd::Node(node));
            self.act(at, Action::Link(LinkAction::SetLatency { of, latency, jitter: latency }));
        }
    }

    /// The repair leaves the latency of clients unchanged, so this fault must end within [`TIME_WITH_FAULTS`].
    fn slow_client_links(&mut self) {
        let client = LinkEnd::Client(self.pick(&self.blueprint.client_names));
        let start = self.millis(1_000..12_000);
        let end = start + self.millis(500..7_000);
        let slow = self.millis(50..1_500);
        for (at, latency) in [(start, slow), (end, Duration::from_millis(1))] {
            let of = Some(client.clone());
            self.act(at, Action::Link(LinkAction::SetLatency { of, latency, jitter: latency }));
        }
    }

    /// After the repair, the clocks still show different times.
    fn drift_clock(&mut self) {
        let node = self.pick(&self.blueprint.nodes());
        let at = self.millis(0..10_000);
        let speed = Speed(70 + self.random.below(61) as u32);
        self.act(at, Action::Node(node, NodeAction::DriftClock { speed }));
    }

    fn elect(&mut self) {
        let (node, time) = match self.faults.is_empty() {
            true => self.fault(&self.blueprint.brokers),
            false => one_of(&mut self.random, &self.faults),
        };
        self.move_leaders(node, time);
    }

    /// The last member with the consumer protocol leaves, and the coordinator moves before the others have rebalanced.
    /// This happens late, because any later change of the members would also start a rebalance.
    fn elect_after_downgrade(&mut self) {
        if !self.blueprint.has_modern_groups {
            return;
        }
        let joins = self.millis(15_000..18_000);
        let leaves = joins + self.millis(4_000..6_000);
        let settings = "protocol=consumer isolation=read_committed auto-commit=500ms";
        self.act_line(
            joins,
            &format!("add-consumer name={MIXED_GROUP}-last group={MIXED_GROUP} topics={SOURCE} {settings}"),
        );
        self.act_line(leaves, &format!("stop actor={MIXED_GROUP}-last"));
        let broker = self.pick(&self.blueprint.brokers);
        let election = Request::MoveLeaders { seed: self.random.below(1_000) };
        let elects = leaves + self.millis(20..100);
        self.plan.push((elects, FaultStep::Send(broker, election)));
    }

    /// Moves the leaders of all partitions several times during a fault of `node`, through other brokers.
    fn move_leaders(&mut self, node: NodeId, time: Range<Duration>) {
        let others: Vec<NodeId> = self.blueprint.brokers.iter().copied().filter(|broker| *broker != node).collect();
        for _ in 0..2 + self.random.below(3) {
            let at = self.within(time.clone());
            let broker = self.pick(&others);
            self.plan.push((at, FaultStep::Send(broker, Request::MoveLeaders { seed: self.random.below(1_000) })));
        }
    }

    /// Moves a partition to other brokers, and sometimes changes its replication factor.
    fn move_replicas(&mut self) {
        let (_, at) = self.aim(&self.blueprint.brokers);
        let topic = self.pick(&[SOURCE, SOURCE, COPY, "__consumer_offsets", "__transaction_state"]).to_owned();
        let partition = self.random.below(PARTITIONS as u64) as i32;
        let mut replicas = self.shuffled_brokers();
        replicas.truncate(self.pick(&[2, 3, 3]));
        self.act(at, Action::Admin(AdminAction::Reassign { topic, partition, replicas }));
    }

    /// Replaces one of two replicas while the other one is down, so that the reassignment ends with an ISR of one.
    fn replace_last_in_sync_replica(&mut self) {
        let [stopped, removed, added, ..] = self.shuffled_brokers()[..] else { return };
        let reassign = format!("reassign topic={SOURCE} partition={}", self.random.below(PARTITIONS as u64));
        let start = self.millis(1_000..15_000);
        self.act_line(start, &format!("{reassign} replicas={stopped},{removed}"));
        let time = start + Duration::from_secs(2)..start + self.millis(4_000..8_000);
        let at = self.within(time.clone());
        self.act_line(at, &format!("{reassign} replicas={stopped},{added}"));
        self.act_on_node(NodeId(stopped), time, NodeAction::Stop, NodeAction::Start);
    }

    /// Creates a topic, and perhaps deletes it again.
    fn create_topic(&mut self) {
        let (_, at) = self.aim(&self.blueprint.brokers);
        let name = format!("extra-{}", self.plan.len());
        self.act_line(at, &format!("create-topic name={name} partitions=1"));
        if self.random.percent(50) {
            let later = at + self.millis(0..5_000);
            self.act(later, Action::Admin(AdminAction::DeleteTopic { name }));
        }
    }

    /// Damages a partition on several brokers while they are down, at the same time or one after the other.
    fn flip_bits(&mut self) {
        let topic = self.pick(&[SOURCE, SOURCE, SOURCE, COPY]);
        let partition = format!("{topic}-{}", self.random.below(PARTITIONS as u64));
        let mut brokers = self.shuffled_brokers();
        brokers.truncate(self.pick(&[1, 2, 5, 5]));
        let mut start = self.millis(5_000..19_000);
        let interval = self.pick(&[Duration::ZERO, Duration::ZERO, Duration::from_secs(2)]);
        for node in brokers.into_iter().map(NodeId) {
            let time = start..start + self.millis(1_000..2_000);
            let end = self.pick(&[NodeAction::Stop, NodeAction::Stop, NodeAction::Kill]);
            let flip = FaultStep::FlipBit { node, partition: partition.clone(), seed: self.random.below(1_000) };
            self.plan.push((time.end, flip));
            self.faults.push((node, time.clone()));
            self.act_on_node(node, time, end, NodeAction::Start);
            start += interval;
        }
    }

    /// Damages two batches on one broker, and a different one of the two on each of two other brokers. If the broker
    /// with both damaged batches leads, each follower needs a batch that only the other follower has.
    fn flip_overlapping_bits(&mut self) {
        let [first, second, last, ..] = self.shuffled_brokers()[..] else { return };
        let partition = format!("{SOURCE}-{}", self.random.below(PARTITIONS as u64));
        let seeds = [self.random.below(1_000), self.random.below(1_000)];
        let mut stop = self.millis(5_000..19_000);
        let start = stop + Duration::from_secs(3);
        for (node, seeds) in [(first, &seeds[..1]), (second, &seeds[1..]), (last, &seeds[..])] {
            let node = NodeId(node);
            for &seed in seeds {
                self.plan.push((start, FaultStep::FlipBit { node, partition: partition.clone(), seed }));
            }
            // After a crash, recovery scans the batches and so notices the damage.
            self.act_on_node(node, stop..start, NodeAction::Kill, NodeAction::Start);
            stop += self.millis(0..500);
        }
    }

    /// Deletes a topic that has records and creates it again, mostly while a broker is down and misses both.
    fn recreate_topic(&mut self) {
        if !self.blueprint.has_changing_topic {
            return;
        }
        let (node, aimed) = self.aim(&self.blueprint.brokers);
        // After an early deletion, the new topic can outgrow the old one before the broker is back.
        let early = self.millis(1_000..4_000);
        let start = self.pick(&[aimed, early]);
        if self.random.percent(70) {
            let before = self.millis(20..400);
            self.delete_all_records(start.saturating_sub(before));
        }
        let deleted = start + self.millis(100..1_500);
        let created = deleted + self.millis(0..1_000);
        self.act_line(deleted, &format!("delete-topic name={CHANGING}"));
        self.act_line(created, &format!("create-topic name={CHANGING} partitions={PARTITIONS}"));
        if self.random.percent(70) {
            // So much metadata that a snapshot replaces the deletion.
            let others: Vec<NodeId> = self.blueprint.brokers.iter().copied().filter(|broker| *broker != node).collect();
            let broker = self.pick(&others);
            self.plan.push((created, FaultStep::Send(broker, Request::AlterClientQuotas { entries: 2 })));
        }
        if self.random.percent(80) {
            let time = start..created + self.millis(0..10_000);
            let end = self.pick(&[NodeAction::Stop, NodeAction::Stop, NodeAction::Kill, NodeAction::LosePower]);
            self.faults.push((node, time.clone()));
            self.act_on_node(node, time, end, NodeAction::Start);
        }
    }

    fn delete_all_records(&mut self, at: Duration) {
        for partition in 0..PARTITIONS {
            self.act_line(at, &format!("delete-records topic={CHANGING} partition={partition}"));
        }
    }

    fn delete_records(&mut self) {
        let (_, at) = self.aim(&self.blueprint.brokers);
        let partition = self.random.below(PARTITIONS as u64);
        let offset = self.pick(&[-1, -1, 3, 10, 30]);
        if self.blueprint.has_changing_topic {
            self.act_line(at, &format!("delete-records topic={CHANGING} partition={partition} offset={offset}"));
        }
    }

    fn add_partitions(&mut self) {
        let (_, at) = self.aim(&self.blueprint.brokers);
        let total = PARTITIONS as u64 + 1 + self.random.below(3);
        if self.blueprint.has_changing_topic {
            self.act_line(at, &format!("create-partitions topic={CHANGING} total={total}"));
        }
    }

    /// Makes some requests of clients fail. The errors are those that a real fault could cause.
    fn add_rule(&mut self) {
        let (node, time) = self.fault(&self.blueprint.brokers);
        let api = self.pick(&["Produce", "Produce", "Fetch", "OffsetCommit", "Heartbeat", "JoinGroup", "EndTxn"]);
        let error = if matches!(api, "Produce" | "Fetch") { "NOT_LEADER_OR_FOLLOWER" } else { "NOT_COORDINATOR" };
        let delay = self.millis(10..3_000).as_millis();
        let effect = self.pick(&[
            format!("fail-request error={error}"),
            format!("delay-request delay={delay}ms"),
            "drop-request".to_owned(),
            "drop-response".to_owned(),
            "close-connection".to_owned(),
            "close-connection applied=true".to_owned(),
        ]);
        // A lost request costs a whole request timeout, and a producer must not run out of time.
        let times = if effect.starts_with("drop-") { 1 } else { 1 + self.random.below(6) };
        let name = format!("rule-{}", self.plan.len());
        self.act_line(time.start, &format!("{effect} api={api} node={node} times={times} name={name}"));
        self.act_line(time.end, &format!("remove-rule name={name}"));
    }

    fn set_rack(&mut self) {
        let (node, at) = self.aim(&self.blueprint.brokers);
        let rack = self.pick(&ZONES);
        self.act_line(at, &format!("set-rack node={node} rack={rack}"));
    }

    /// The consumers of the zone still reach its followers, which fall behind.
    fn isolate_zone(&mut self) {
        if !self.blueprint.has_zones {
            return;
        }
        let (node, time) = self.fault(&self.blueprint.brokers);
        let zone = ZONES[(node.0 - 1) as usize % ZONES.len()];
        self.act_line(time.start, &format!("isolate-zone zone={zone}"));
        self.act_line(time.end, &format!("reconnect-zone zone={zone}"));
    }

    fn change_zones(&mut self) {
        if !self.blueprint.has_zones {
            return;
        }
        let (_, at) = self.aim(&self.blueprint.brokers);
        let client = self.pick(&CLIENTS);
        let zone = self.pick(&ZONES[..2]);
        let millis = 1 + self.random.below(30);
        self.act_line(at, &format!("set-zone of={client} zone={zone}"));
        self.act_line(at, &format!("set-zone-latency latency={millis}ms"));
    }

    /// An action that must not disturb the clients for long.
    fn administer(&mut self) {
        let (_, at) = self.aim(&self.blueprint.brokers);
        let partition = self.random.below(PARTITIONS as u64);
        let config = self.pick(&["segment.ms=2000", "index.interval.bytes=64", "min.insync.replicas=2"]);
        let line = self.pick(&[
            format!("alter-configs topic={SOURCE} config.{config}"),
            format!("elect-leader topic={SOURCE} partition={partition}"),
            format!("reset-offsets group=archive topic={SOURCE} offset=-1"),
            "spread-partitions".to_owned(),
            "rebalance group=readers".to_owned(),
        ]);
        self.act_line(at, &line);
    }

    /// The throttle stays after the repair, so replicas must get in sync in spite of it.
    fn throttle_replication(&mut self) {
        let broker = self.pick(&self.blueprint.brokers);
        let at = self.millis(300..12_000);
        let side = self.pick(&["leader", "follower"]);
        let bytes_per_second = self.pick(&[1_000, 5_000]);
        self.plan.push((at, FaultStep::Send(broker, Request::ThrottleReplication { side, bytes_per_second })));
    }

    /// The quota stays after the repair. That of a consumer allows the largest batch of the producers.
    fn throttle_client(&mut self) {
        let (_, at) = self.aim(&self.blueprint.brokers);
        let client = self.pick(&CLIENTS);
        let (quota, bytes_per_second) = self.pick(&[("producer_byte_rate", 300), ("consumer_byte_rate", 1_500)]);
        self.act_line(at, &format!("set-quota quota={quota} limit={bytes_per_second} client={client}"));
    }

    fn intrude(&mut self) {
        let (broker, at) = self.aim(&self.blueprint.brokers);
        let intrusion = self.pick(&Intrusion::ALL);
        if self.blueprint.is_secured {
            self.plan.push((at, FaultStep::Intrude(broker, intrusion)));
        }
    }

    /// Adds an ACL and removes it later. None of these outweighs the DENY ACL, or covers the topic of another client.
    fn change_acl(&mut self) {
        let (_, added) = self.aim(&self.blueprint.brokers);
        let removed = added + self.millis(0..5_000);
        let user = self.pick(&["intruder", "*", "guest"]);
        let operations = self.pick(&["WRITE", "ALL", "READ,DESCRIBE"]);
        let pattern = self.pick(&["name=vault", "name=vault prefixed=true", "name=va prefixed=true"]);
        let acl = format!("user={user} operations={operations} resource=TOPIC {pattern}");
        if self.blueprint.is_secured {
            self.act_line(added, &format!("add-acl {acl}"));
            self.act_line(removed, &format!("remove-acl {acl}"));
        }
    }

    fn change_user(&mut self) {
        let (_, added) = self.aim(&self.blueprint.brokers);
        let removed = added + self.millis(0..15_000);
        if self.blueprint.is_secured {
            self.act_line(added, "add-user name=guest password=welcome");
            self.act_line(removed, "remove-user name=guest");
        }
    }

    /// The larger requests have more records than fit into one batch of the metadata log.
    fn send_large_request(&mut self) {
        let (broker, at) = self.aim(&self.blueprint.brokers);
        let entries = self.pick(&[40, 300]);
        let request = self.pick(&[
            Request::AlterClientQuotas { entries },
            Request::IncrementalAlterConfigs { entries },
            Request::CreateTopics { entries },
        ]);
        self.plan.push((at, FaultStep::Send(broker, request)));
    }

    /// Chooses one of these nodes, and the time of a short or a long fault.
    fn fault(&mut self, nodes: &[NodeId]) -> (NodeId, Range<Duration>) {
        let (node, from) = self.aim(nodes);
        let max_millis = self.pick(&[1_500, 12_000]);
        let time = from..from + self.millis(50..max_millis);
        self.faults.push((node, time.clone()));
        (node, time)
    }

    /// Chooses one of these nodes and a point in time. About half of the times fall within an earlier fault.
    fn aim(&mut self, nodes: &[NodeId]) -> (NodeId, Duration) {
        let node = self.pick(nodes);
        if self.faults.is_empty() || self.random.percent(50) {
            return (node, self.millis(300..22_000));
        }
        let (other, time) = one_of(&mut self.random, &self.faults);
        let is_same_node = nodes.contains(&other) && self.random.percent(40);
        // The range includes the start of the recovery from the earlier fault.
        let at = self.within(time.start..time.end + Duration::from_millis(500));
        (if is_same_node { other } else { node }, at)
    }

    fn cut_links(&mut self, node: NodeId, others: &[NodeId], time: Range<Duration>) {
        for &other in others.iter().filter(|other| **other != node) {
            self.cut_link((LinkEnd::Node(node), LinkEnd::Node(other)), false, time.clone());
        }
    }

    fn cut_link(&mut self, (from, to): (LinkEnd, LinkEnd), oneway: bool, time: Range<Duration>) {
        self.act(time.start, Action::Link(LinkAction::Cut { from: from.clone(), to: to.clone(), oneway }));
        self.act(time.end, Action::Link(LinkAction::Heal { from, to }));
    }

    fn act_on_node(&mut self, node: NodeId, time: Range<Duration>, fault: NodeAction, repair: NodeAction) {
        self.act(time.start, Action::Node(node, fault));
        self.act(time.end, Action::Node(node, repair));
    }

    fn act(&mut self, at: Duration, action: Action) {
        self.plan.push((at, FaultStep::Act(action)));
    }

    fn act_line(&mut self, at: Duration, line: &str) {
        self.act(at, line.parse().unwrap_or_else(|error| panic!("{line}: {error}")));
    }

    fn shuffled_brokers(&mut self) -> Vec<i32> {
        let mut brokers: Vec<i32> = self.blueprint.brokers.iter().map(|broker| broker.0).collect();
        shuffle(&mut self.random, &mut brokers);
        brokers
    }

    fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        one_of(&mut self.random, choices)
    }

    fn millis(&mut self, range: Range<u64>) -> Duration {
        Duration::from_millis(range.start + self.random.below(range.end - range.start))
    }

    fn within(&mut self, time: Range<Duration>) -> Duration {
        self.millis(time.start.as_millis() as u64..time.end.as_millis() as u64)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use shore_sim::reference::actions;

    use super::*;

    /// The actions that no run with several brokers has, and why.
    const EXCEPTIONS: &[(&[&str], &str)] = &[
        (&["pause", "resume", "set-speed"], "only a host reads the state of the clock"),
        (
            &["type", "interrupt", "end-input", "close-terminal", "program-output", "test-result"],
            "tools reach the cluster as ordinary clients, and transcripts test the terminal",
        ),
        (
            &["set-rate", "set-pace", "pause-consumer", "resume-consumer", "seek", "commit", "limit-version"],
            "they change only a simulated client, whose requests the cluster gets anyway",
        ),
        (&["scale-load"], "it changes only the rates of simulated producers"),
        (&["add-broker"], "the new broker starts like one whose disk was replaced, and the swarm reassigns replicas"),
        (&["set-offsets"], "it sends the same request as reset-offsets"),
        (&["send-records"], "its records take the path of those of any producer"),
        (&["acknowledge", "configure-group"], "`modern_groups` plans them"),
        (&["configure-brokers"], "it is a change of configs like `alter-configs`, and no fault"),
        (&["register-schema", "set-compatibility"], "they are HTTP requests like those that `registry` plans"),
        (&["fail-http", "delay-http"], "the service only misses a request, or gets it later"),
        (&["add-streams-app", "restart-streams-app"], "`streams` plans them"),
        (
            &["vanish", "restart-producer", "restart-consumer", "restart-processor", "set-group", "restart-group"],
            "they end a client, and the runs with one broker stop and kill clients at any time",
        ),
        (
            &["rolling-restart", "assign-racks", "cancel-rolling-restart"],
            "they consist of stop-node, set-rack and start-node, which the swarm takes without waiting for the ISR",
        ),
        (
            &["add-connect-worker", "put-connector", "pause-connector", "resume-connector", "restart-connector", "sql"],
            "`connect` plans them",
        ),
        (
            &["restart-connect-worker", "delete-connector", "append-line"],
            "transcripts test the requests and the files behind them",
        ),
        (&["kill-zone", "start-zone"], "they consist of kill-node and start-node, and end and add clients"),
        (
            &[
                "add-cluster",
                "set-cluster-link",
                "cut-cluster-link",
                "heal-cluster-link",
                "start-mirror-maker",
                "fail-over",
            ],
            "`failover` plans them",
        ),
        (&["stop-mirror-maker", "start-cluster"], "they consist of stop and start-node"),
        (&["configure-nodes"], "`blueprint` gives the nodes their configs"),
        (&["advertise"], "it consists of a restart and of links that are cut for clients"),
        (&["send"], "it is a Produce request like those of the simulated producers"),
    ];

    #[test]
    fn each_action_is_in_the_swarm_or_has_a_reason_not_to_be() {
        let mut used = BTreeSet::new();
        for seed in 0..300 {
            let blueprint = Blueprint::of_seed(seed);
            let steps = plan(seed, &blueprint).into_iter().map(|(_, step)| step);
            for step in steps.chain(blueprint.clients().into_iter().map(FaultStep::Act)) {
                used.extend(
                    step.to_string().split(' ').next().filter(|_| matches!(step, FaultStep::Act(_))).map(String::from),
                );
            }
        }
        let exceptions: Vec<&str> = EXCEPTIONS.iter().flat_map(|(verbs, _)| verbs.iter().copied()).collect();
        for verb in actions().map(|action| action.verb) {
            let is_exception = exceptions.contains(&verb);
            assert!(used.contains(verb) || is_exception, "add `{verb}` to the swarm, or to EXCEPTIONS with a reason");
            assert!(!(used.contains(verb) && is_exception), "the swarm has `{verb}`, so remove it from EXCEPTIONS");
        }
        for verb in exceptions {
            assert!(actions().any(|action| action.verb == verb), "there is no action `{verb}`");
        }
    }
}
