//! Computes the figures of a run without the ledger. It knows a record by its value, which is unique.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use bytes::Bytes;
use shore_base::{Duration, Instant, NodeId, Uuid};
use shore_broker::event::Event as NodeEvent;
use shore_experiment::compare::{Measure, RunResult};
use shore_experiment::scenario::{PRODUCERS_START, Scenario};
use shore_history::recording::Recording;
use shore_history::timeline::{Timeline, Watcher};
use shore_sim::{Action, ActorEvent, ActorId, ClientAction, Event, EventKind, LinkAction, LinkEnd, Side, World};
use shore_wire::records::metadata::MetadataRecord;

/// The tracker of a run samples at this interval.
const SAMPLE_MICROS: u64 = 100_000;

#[derive(Clone, Default)]
struct Events(Vec<(Side, Event)>);

impl Watcher for Events {
    fn observe(&mut self, world: &World, events: &[Event]) {
        for (side, events) in [(Side::First, events), (Side::Second, world.second_events())] {
            self.0.extend(events.iter().map(|event| (side, event.clone())));
        }
    }

    fn check(&mut self, _: &World) {}
}

/// Each figure with its value, and by how much the table may differ from that.
pub fn recount(scenario: &Scenario, run: &RunResult) -> Vec<(Measure, u64, u64)> {
    let mut recording = Recording::decode(&run.recording).unwrap();
    let mut events = Events::default();
    let world = recording.initial_state.start(|world, new| events.observe(world, new)).unwrap();
    let mut timeline = Timeline::new(world, events, u64::MAX, || 0);
    while recording.replay(&mut timeline, Duration::from_secs(100)) {}
    let mut events = timeline.watcher().0.clone();
    events.sort_by_key(|(_, event)| event.at);

    let world = timeline.world();
    let (consumer, _) = scenario.set_up.groups().remove(0);
    let start = Instant::ZERO + run.lead() + PRODUCERS_START;
    let mut count =
        Count { start, time_per_record: consumer.processing_time(1), takeover: consumer.takeover, ..Count::default() };
    for (side, event) in &events {
        count.pass_time(event.at);
        count.apply(*side, event);
    }
    count.pass_time(world.now());
    let mut figures = count.record_figures(world, scenario.has_failover());
    if !scenario.has_failover() {
        figures.extend(count.cluster_figures(world));
    }
    figures
}

#[derive(Default)]
struct Count {
    start: Instant,
    now: Instant,
    time_per_record: Duration,
    takeover: Duration,
    names: BTreeMap<(Side, ActorId), String>,
    /// The value of each record, by its producer and its number there.
    values: BTreeMap<((Side, ActorId), u64), Bytes>,
    records: BTreeMap<Bytes, Record>,
    /// The last acknowledgement, by producer and partition.
    last_writes: BTreeMap<(String, i32), Instant>,
    write_pause: Duration,
    killed_producers: BTreeMap<String, Instant>,
    downtime: Duration,
    members: BTreeMap<String, Member>,
    /// The generation of the group when the producers start, and the later ones that members have seen.
    generations: BTreeSet<i32>,
    not_read: Duration,
    /// How often the number of partitions that are not read has changed, and its last value.
    not_read_changes: (u64, usize),
    topics: BTreeMap<(Side, String), Uuid>,
    /// The replicas, the ISR and the leader of each partition of the first cluster's `orders`.
    partitions: BTreeMap<i32, (Vec<i32>, Vec<i32>, NodeId)>,
    running: BTreeSet<NodeId>,
    ready: BTreeSet<NodeId>,
    isolated: Option<NodeId>,
    first_out_of_sync: Option<Instant>,
    recovery: Duration,
    smallest_isr: Option<usize>,
    network_bytes: u64,
    /// The bytes appended to each partition in the first 5 s.
    steady_bytes: BTreeMap<i32, u64>,
}

#[derive(Default)]
struct Record {
    sent_at: Instant,
    acknowledged_at: Option<Instant>,
    has_failed: bool,
    /// When a member was done with it.
    handled_at: Vec<Instant>,
}

#[derive(Default)]
struct Member {
    partitions: BTreeSet<i32>,
    is_paused: bool,
    busy_until: Instant,
    taking_over_until: Instant,
    /// Each with the time at which it is done.
    received: Vec<(Bytes, Instant)>,
}

impl Count {
    fn pass_time(&mut self, to: Instant) {
        let elapsed = to.since(self.now.max(self.start));
        let now = std::mem::replace(&mut self.now, to);
        if elapsed.is_zero() {
            return;
        }
        let is_read = |partition: &i32, leader: &NodeId| {
            let is_reading =
                |it: &Member| it.partitions.contains(partition) && !it.is_paused && it.taking_over_until <= now;
            self.running.contains(leader) && self.members.values().any(is_reading)
        };
        let not_read = self.partitions.iter().filter(|(partition, (.., leader))| !is_read(partition, leader)).count();
        self.not_read += elapsed * not_read as u32;
        self.not_read_changes = (self.not_read_changes.0 + not_read.abs_diff(self.not_read_changes.1) as u64, not_read);
        let sizes = self.partitions.values().map(|(replicas, isr, _)| {
            (
                replicas.len(),
                isr.iter()
                    .map(|id| NodeId(*id))
                    .filter(|id| self.ready.contains(id) && self.isolated != Some(*id))
                    .count(),
            )
        });
        let smallest = sizes.filter(|(replicas, in_sync)| in_sync < replicas).map(|(_, in_sync)| in_sync).min();
        if smallest.is_some() {
            self.recovery = to.since(*self.first_out_of_sync.get_or_insert(now));
        }
        self.smallest_isr = self.smallest_isr.into_iter().chain(smallest).min();
    }

    fn apply(&mut self, side: Side, event: &Event) {
        let is_measured = event.at >= self.start;
        match &event.kind {
            EventKind::ActorAdded { actor, name } => {
                self.names.insert((side, *actor), name.clone());
            }
            EventKind::Actor { actor, event } => self.apply_client_event((side, *actor), event),
            EventKind::Acted(action) if let Some(Action::Client(name, action)) = action.downcast_ref() => {
                match action {
                    ClientAction::Vanish => self.kill(name),
                    ClientAction::Pause | ClientAction::Resume => {
                        self.members.get_mut(name).unwrap().is_paused = *action == ClientAction::Pause;
                    }
                    _ => {}
                }
            }
            EventKind::Node {
                event: NodeEvent::MetadataRecord { record: MetadataRecord::Topic { name, topic_id } },
                ..
            } => {
                self.topics.insert((side, name.clone()), *topic_id);
            }
            _ if side == Side::Second => {}
            EventKind::Acted(action) if let Some(Action::Link(action)) = action.downcast_ref() => {
                self.isolated =
                    if let LinkAction::Isolate { of: LinkEnd::Node(node) } = action { Some(*node) } else { None };
            }
            EventKind::Node { node, event } => self.apply_node_event(*node, event),
            EventKind::NodeStarted { node } => {
                self.running.insert(*node);
            }
            EventKind::NodeReady { node } => {
                self.ready.insert(*node);
            }
            EventKind::NodeKilled { node, .. } | EventKind::NodeStopped { node } => {
                self.running.remove(node);
                self.ready.remove(node);
            }
            EventKind::RequestSent { frame, .. } if is_measured => self.network_bytes += 4 + frame.len() as u64,
            EventKind::Response { frame, .. } if is_measured => self.network_bytes += frame.len() as u64,
            _ => {}
        }
    }

    fn kill(&mut self, name: &str) {
        if name.starts_with("shop") {
            self.killed_producers.insert(name.to_owned(), self.now);
        }
        let unfinished = self.members.remove(name).into_iter().flat_map(|member| member.received);
        for (value, done_at) in unfinished.filter(|(_, done_at)| *done_at > self.now) {
            self.records.get_mut(&value).unwrap().handled_at.retain(|at| *at != done_at);
        }
    }

    fn apply_client_event(&mut self, actor: (Side, ActorId), event: &ActorEvent) {
        let now = self.now;
        let Some(name) = self.names.get(&actor).cloned() else { return };
        if name.starts_with("billing") {
            return self.apply_member_event(name, event);
        }
        match event {
            _ if !name.starts_with("shop") => {}
            ActorEvent::Produced { first, values, .. } => {
                for (number, value) in (*first..).zip(values) {
                    self.values.insert((actor, number), value.clone());
                    assert!(self.records.insert(value.clone(), Record { sent_at: now, ..Record::default() }).is_none());
                }
            }
            ActorEvent::Acknowledged { partition, numbers, .. } => {
                let killed_at = self.killed_producers.remove(&name).unwrap_or(now);
                self.downtime = self.downtime.max(now.since(killed_at));
                let last_write = self.last_writes.insert((name, *partition), now).unwrap_or_default();
                for number in numbers {
                    let record = self.records.get_mut(&self.values[&(actor, *number)]).unwrap();
                    record.acknowledged_at = Some(now);
                    self.write_pause = self.write_pause.max(now.since(last_write.max(record.sent_at)));
                }
            }
            ActorEvent::Failed { .. } | ActorEvent::Gone => {
                let has_failed =
                    |number: &u64| !matches!(event, ActorEvent::Failed { numbers, .. } if !numbers.contains(number));
                for (_, value) in self.values.iter().filter(|((own, number), _)| *own == actor && has_failed(number)) {
                    let record = self.records.get_mut(value).unwrap();
                    record.has_failed = record.acknowledged_at.is_none();
                }
            }
            _ => {}
        }
    }

    fn apply_member_event(&mut self, name: String, event: &ActorEvent) {
        let now = self.now;
        let member = self.members.entry(name.clone()).or_default();
        match event {
            ActorEvent::Assigned { generation, partitions } => {
                member.partitions = partitions.iter().map(|(_, partition)| *partition).collect();
                self.generations.insert(*generation);
                if now < self.start {
                    self.generations = self.generations.pop_last().into_iter().collect();
                }
            }
            ActorEvent::Revoked { partitions } | ActorEvent::Lost { partitions } => {
                member.partitions.retain(|own| partitions.iter().all(|(_, partition)| partition != own));
            }
            ActorEvent::Positioned { offset: 1.., committed: true, .. } if !self.takeover.is_zero() => {
                member.busy_until = member.busy_until.max(now) + self.takeover;
                member.taking_over_until = member.busy_until;
            }
            ActorEvent::Consumed { records, .. } => {
                for value in records.iter().filter_map(|(_, value)| value.clone()) {
                    member.busy_until = member.busy_until.max(now) + self.time_per_record;
                    self.records.get_mut(&value).unwrap().handled_at.push(member.busy_until);
                    member.received.push((value, member.busy_until));
                }
            }
            ActorEvent::Gone => {
                self.members.remove(&name);
            }
            _ => {}
        }
    }

    fn apply_node_event(&mut self, node: NodeId, event: &NodeEvent) {
        let is_steady = self.now < self.start + Duration::from_secs(5);
        let orders = self.topics.get(&(Side::First, "orders".to_owned())).copied();
        match event {
            NodeEvent::MetadataRecord { record: MetadataRecord::Partition(it) } if Some(it.topic_id) == orders => {
                self.partitions.insert(it.partition, (it.replicas.clone(), it.isr.clone(), NodeId(it.leader)));
            }
            NodeEvent::MetadataRecord { record: MetadataRecord::PartitionChange(it) }
                if Some(it.topic_id) == orders =>
            {
                let (replicas, isr, _) = self.partitions.get_mut(&it.partition).unwrap();
                *replicas = it.replicas.clone().unwrap_or(replicas.clone());
                *isr = it.isr.clone().unwrap_or(isr.clone());
            }
            NodeEvent::BecameLeader { topic, partition, .. } if **topic == *"orders" => {
                self.partitions.get_mut(partition).unwrap().2 = node;
            }
            NodeEvent::Appended { topic, partition, bytes, .. } if **topic == *"orders" && is_steady => {
                *self.steady_bytes.entry(*partition).or_default() += *bytes as u64;
            }
            _ => {}
        }
    }

    /// How often each value is in the leaders' logs of one cluster.
    fn read_logs(&self, world: &World, side: Side) -> BTreeMap<Bytes, usize> {
        let cluster = world.side(side);
        let mut copies = BTreeMap::new();
        for ((_, topic), id) in self.topics.iter().filter(|((own, topic), _)| *own == side && topic.ends_with("orders"))
        {
            for (partition, leader) in (0..).zip(cluster.leaders(topic)) {
                let log = cluster.node(NodeId(leader)).and_then(|node| node.log(*id, partition)).expect("a leader");
                cluster.read_batches(NodeId(leader), log, 0..log.end_offset(), |batch| {
                    for record in &batch.records(usize::MAX).unwrap() {
                        *copies.entry(Bytes::copy_from_slice(record.unwrap().value.unwrap())).or_default() += 1;
                    }
                    ControlFlow::Continue(())
                });
            }
        }
        copies
    }

    fn record_figures(&self, world: &World, has_failover: bool) -> Vec<(Measure, u64, u64)> {
        let logs = self.read_logs(world, if has_failover { Side::Second } else { Side::First });
        let count = |is_counted: &dyn Fn(&Record, usize) -> bool| {
            self.records.iter().filter(|(value, it)| is_counted(it, logs.get(*value).copied().unwrap_or(0))).count()
                as u64
        };
        let lost = self.records.iter().filter(|(value, it)| it.acknowledged_at.is_some() && !logs.contains_key(*value));
        let lost: BTreeSet<Instant> = lost.map(|(_, record)| record.sent_at).collect();
        let mut latencies = Vec::new();
        let mut produce_latencies = Vec::new();
        let mut oldest_unread = Duration::ZERO;
        for (value, record) in &self.records {
            let is_pending = record.acknowledged_at.is_none() && !record.has_failed;
            let is_unread = record.handled_at.is_empty() && logs.contains_key(value);
            let age = |at: Instant| at.since(record.sent_at).as_micros() as u64;
            let handled_at = record.handled_at.iter().min().copied();
            latencies.extend(handled_at.or((is_pending || is_unread).then_some(self.now)).map(age));
            produce_latencies.extend(record.acknowledged_at.or(is_pending.then_some(self.now)).map(age));
            oldest_unread = oldest_unread.max(if is_unread { self.now.since(record.sent_at) } else { Duration::ZERO });
        }
        let downtime = self.killed_producers.values().map(|at| self.now.since(*at)).fold(self.downtime, Duration::max);
        let failed = count(&|it, _| it.has_failed);
        let duplicated = count(&|_, copies| copies > 1);
        // A member of a cluster that fails over can have records in progress, and records are on their way at the end.
        let in_flight = 3;
        let mut figures = vec![
            (Measure::Sent, self.records.len() as u64, 0),
            (Measure::Failed, failed, 0),
            (
                Measure::Lost,
                count(&|it, copies| it.acknowledged_at.is_some() && copies == 0),
                if has_failover { 1 } else { 0 },
            ),
            (Measure::Duplicated, duplicated, 0),
            (Measure::Unsent, count(&|it, _| it.acknowledged_at.is_none() && !it.has_failed), 0),
            percentile(Measure::ProduceLatency, &mut produce_latencies, 99),
            percentile(Measure::HighestProduceLatency, &mut produce_latencies, 100),
        ];
        // A record that is in the log twice counts as two records for its consumers.
        if duplicated == 0 {
            figures.extend([
                (Measure::HandledTwice, count(&|it, _| it.handled_at.len() > 1), in_flight),
                (Measure::FinalWait, oldest_unread.as_micros() as u64, SAMPLE_MICROS),
                percentile(Measure::Latency, &mut latencies, 99),
                percentile(Measure::HighestLatency, &mut latencies, 100),
            ]);
        }
        // A pause continues through the records that fail in it.
        if failed == 0 {
            figures.push((Measure::RunningWritePause, self.write_pause.as_micros() as u64, SAMPLE_MICROS));
            figures.push((Measure::WritePause, self.write_pause.max(downtime).as_micros() as u64, SAMPLE_MICROS));
        }
        if let Some((first, last)) = lost.first().zip(lost.last()).filter(|_| has_failover) {
            figures.push((Measure::LostTime, last.since(*first).as_micros() as u64, SAMPLE_MICROS));
        }
        figures
    }

    fn cluster_figures(&self, world: &World) -> Vec<(Measure, u64, u64)> {
        let partitions = self.partitions.len() as u64;
        let brokers = world.files().filter(|(node, _)| node.0 < 100);
        let disks: BTreeSet<u64> = brokers.map(|(_, files)| files.files().map(|file| file.len).sum()).collect();
        // The retention is 200 times as long as the steady period.
        let projected = |broker: i32| {
            let own = self.steady_bytes.iter().filter(|(partition, _)| self.partitions[partition].0.contains(&broker));
            own.map(|(_, bytes)| bytes * 200).sum::<u64>()
        };
        // The members do not see each generation. A rebalance may not have ended, and a new coordinator begins it again.
        let fewest = self.generations.len() as u64 - 1;
        let most = (self.generations.last().unwrap() - self.generations.first().unwrap()) as u64 + 2;
        let not_read_tolerance = (self.not_read_changes.0 + 1) * SAMPLE_MICROS / partitions;
        let mut figures = vec![
            (Measure::NotRead, self.not_read.as_micros() as u64 / partitions, not_read_tolerance),
            // A stopping broker serves no clients, and has no event for that.
            (Measure::Recovery, self.recovery.as_micros() as u64, 5 * SAMPLE_MICROS),
            (Measure::Rebalances, (fewest + most) / 2, (most - fewest).div_ceil(2)),
            (Measure::FullestDisk, *disks.last().unwrap(), 0),
            (Measure::EmptiestDisk, *disks.first().unwrap(), 0),
            (Measure::ProjectedDisk, (1..=4).map(projected).max().unwrap(), 0),
            (Measure::NetworkBytes, self.network_bytes, self.network_bytes / 500),
        ];
        figures.extend(self.smallest_isr.map(|size| (Measure::SmallestIsr, size as u64, 0)));
        figures
    }
}

/// A histogram rounds by 2 %. A few records more or less can also move the rank of the 99th percentile.
fn percentile(measure: Measure, micros: &mut [u64], percent: usize) -> (Measure, u64, u64) {
    micros.sort_unstable();
    let index = (micros.len() * percent).div_ceil(100) - 1;
    let neighbours = micros[(index + 1).min(micros.len() - 1)] - micros[index - 1];
    (measure, micros[index], micros[index] / 50 + if percent < 100 { neighbours } else { 0 })
}
