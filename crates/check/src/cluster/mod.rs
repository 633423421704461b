//! Runs one seed with several brokers: 25 seconds of producers, transactions and groups while nodes, disks and links
//! fail and clocks drift.
//!
//! Then all faults are repaired, and the cluster must become available. All replicas must be equal, and no acknowledged
//! record may be lost, duplicated or reordered. The `rules` are checked during the whole run.

mod rules;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;

use bytes::Bytes;
use core::time::Duration;
use shore_base::{Instant, NodeId, Random};
use shore_broker::event::Event as NodeEvent;
use shore_broker::view::{LogView, NodeView, PartitionView, TopicView};
use shore_broker::{CONTROLLERS, Durability};
use shore_sim::snapshot::{ActorState, NodeState};
use shore_sim::testing::cluster_config;
use shore_sim::{
    Action, ActorEvent, ConsumerSpec, Disk, DiskModel, Event, EventKind, Generator, LinkAction, LinkEnd, NodeAction,
    ProcessorSpec, ProducerSpec, Rate, Speed, World, WorldOutput,
};
use shore_wire::error::ErrorCode;
use shore_wire::records::metadata::MetadataRecord;

use crate::auditor::Auditor;
use crate::checker::BrokenRule;
use crate::shrink::shrink;
use crate::supervisor::Supervisor;
use rules::Rules;

/// The result of a run.
#[derive(Clone, Debug)]
pub struct ClusterReport {
    pub seed: u64,
    pub virtual_time: Instant,
    /// The first broken rule.
    pub problem: Option<String>,
    /// The lines that the nodes have logged.
    pub log: Vec<String>,
    pub counts: ClusterCounts,
}

#[derive(Clone, Copy, Debug, Default)]
pub struct ClusterCounts {
    pub acknowledged: u64,
    pub crashes: u64,
    pub truncations: u64,
}

impl fmt::Display for ClusterReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ClusterCounts { acknowledged, crashes, truncations } = self.counts;
        match &self.problem {
            None => write!(f, "cluster seed {} passed", self.seed)?,
            Some(problem) => {
                let seed = self.seed;
                write!(f, "cluster seed {seed} failed: {problem}; replay it with: cargo xtask sim cluster {seed}")?;
            }
        }
        let time = self.virtual_time;
        write!(
            f,
            "\n  {time} of virtual time, {acknowledged} records acknowledged, {crashes} crashes, {truncations} truncations"
        )
    }
}

const TIME_WITH_FAULTS: Duration = Duration::from_secs(25);
const MAX_RECOVERY_TIME: Duration = Duration::from_secs(300);
/// How often the state of all nodes is checked.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
const RECORDS: u64 = 500;
/// The topic that producers write, and the one to which the processor copies it.
const SOURCE: &str = "source";
const COPY: &str = "copy";
const PARTITIONS: i32 = 3;

pub fn run_cluster(seed: u64) -> ClusterReport {
    run_with(seed, |_| true)
}

/// The shortest script that makes a seed fail: its planned actions, without those that the failure does not need.
pub fn shortest_script(seed: u64) -> Vec<String> {
    let plan = Run::start(seed).plan;
    let fails = |kept: &[usize]| run_with(seed, |index| kept.contains(&index)).problem.is_some();
    let mut kept = shrink((0..plan.len()).collect(), fails);
    kept.sort_by_key(|index| plan[*index].0);
    kept.into_iter().map(|index| format!("@{} {}", plan[index].0, plan[index].1)).collect()
}

/// Runs a seed with some of its planned actions.
fn run_with(seed: u64, is_kept: impl Fn(usize) -> bool) -> ClusterReport {
    let mut run = Run::start(seed);
    for (_, (at, action)) in run.plan.drain(..).enumerate().filter(|(index, _)| is_kept(*index)) {
        run.world.act_at(at, action);
    }
    run.advance(TIME_WITH_FAULTS);
    run.repair();
    let problem = run.finish();
    let truncations = run.log.iter().filter(|line| line.contains("truncating")).count() as u64;
    ClusterReport {
        seed,
        virtual_time: run.world.now(),
        problem,
        log: run.log,
        counts: ClusterCounts { truncations, ..run.counts },
    }
}

struct Run {
    world: World,
    brokers: Vec<NodeId>,
    controllers: &'static [NodeId],
    random: Random,
    crash: NodeAction,
    /// Replaces the processor after a fatal error, such as one from a coordinator that has not learned of its
    /// successor.
    supervisor: Supervisor,
    auditors: [Auditor; 2],
    rules: Rules,
    next_check: Instant,
    /// The first broken rule. The run ends with it.
    first_violation: Option<String>,
    /// The numbers of the acknowledged records of each producer.
    acknowledged: BTreeMap<String, BTreeSet<u64>>,
    /// The partitions of the source that rejected a sequence number after a broker started again. As in Apache Kafka, a
    /// snapshot has only the last batch of each producer, so the retry of an earlier batch is rejected. Like Java's
    /// producer, ours then sends the batch again with a new epoch, and the partition may get it twice.
    lost_sequences: BTreeSet<i32>,
    has_stopped_node: bool,
    names: BTreeMap<shore_sim::ActorId, String>,
    /// The faults and the changes of metadata, with their times.
    plan: Vec<(Instant, Action)>,
    log: Vec<String>,
    counts: ClusterCounts,
}

impl Run {
    fn start(seed: u64) -> Self {
        let mut random = Random::stream(seed, "cluster run");
        let count = if seed % 16 == 8 { 2 } else { 3 + random.below(3) as i32 };
        // As with one node, records survive either a kill or a power loss.
        let (durability, crash) = match seed % 2 {
            0 => (Durability::Written, NodeAction::Kill),
            _ => (Durability::Synced, NodeAction::LosePower),
        };
        let mut world = World::new(seed);
        world.subscribe();
        // With small responses, a follower needs many fetches to catch up. With a short timeout, more brokers are
        // replaced.
        let (response_bytes, session_timeout) = (["1024", "10485760"], ["4000", "9000"]);
        let configs = [
            ("replica.fetch.response.max.bytes", response_bytes[random.below(2) as usize]),
            ("broker.session.timeout.ms", session_timeout[random.below(2) as usize]),
            ("broker.heartbeat.interval.ms", "1000"),
        ];
        let controllers = if random.percent(25) { &CONTROLLERS[..1] } else { &CONTROLLERS[..] };
        for mut config in cluster_config(seed, durability, count, controllers) {
            config.static_configs.extend(configs.map(|(name, value)| (name.to_owned(), value.to_owned())));
            world.boot(config, Disk::Model(DiskModel::default()));
        }
        let mut run = Self {
            world,
            brokers: (1..=count).map(NodeId).collect(),
            controllers,
            random,
            crash,
            supervisor: Supervisor::new(Random::stream(seed, "supervisor")),
            auditors: [Auditor::read_uncommitted(), Auditor::read_committed()],
            rules: Rules::default(),
            next_check: Instant::ZERO,
            first_violation: None,
            acknowledged: BTreeMap::new(),
            lost_sequences: BTreeSet::new(),
            has_stopped_node: false,
            names: BTreeMap::new(),
            plan: Vec::new(),
            log: Vec::new(),
            counts: ClusterCounts::default(),
        };
        run.advance(Duration::from_secs(2));
        for topic in [SOURCE, COPY] {
            run.act(format!("create-topic name={topic} partitions={PARTITIONS}").parse().expect("an action"));
        }
        run.advance(Duration::from_secs(1));
        for name in ["north", "south"] {
            let (rate, limit) = (Rate::per_second(40), Some(RECORDS));
            run.act(Action::add(ProducerSpec {
                rate,
                limit,
                generator: Generator::Numbered,
                ..ProducerSpec::new(name, SOURCE)
            }));
        }
        run.act(Action::add(ProcessorSpec::new("copier", "copiers", SOURCE, COPY)));
        run.rules.mark_transactional(COPY);
        for name in ["one", "two"] {
            let auto_commit = Some(Duration::from_millis(300));
            run.act(Action::add(ConsumerSpec { auto_commit, ..ConsumerSpec::new(name, "readers", SOURCE) }));
        }
        run.plan_faults();
        if seed % 8 >= 6 {
            run.plan_drift();
        }
        run
    }

    fn act(&mut self, action: Action) {
        self.world.act(action.clone()).unwrap_or_else(|error| panic!("{action}: {error}"));
    }

    fn act_after(&mut self, delay: Duration, action: Action) {
        self.plan.push((self.world.now() + delay, action));
    }

    fn random_millis(&mut self, range: std::ops::Range<u64>) -> Duration {
        Duration::from_millis(range.start + self.random.below(range.end - range.start))
    }

    fn nodes(&self) -> Vec<NodeId> {
        self.brokers.iter().chain(self.controllers).copied().collect()
    }

    fn random_node(&mut self) -> NodeId {
        let nodes = self.nodes();
        nodes[self.random.below(nodes.len() as u64) as usize]
    }

    /// Plans faults that end by themselves, or with [`Run::repair`]. Meanwhile the metadata changes.
    fn plan_faults(&mut self) {
        for number in 0..self.random.below(20) {
            let at = self.random_millis(0..25_000);
            self.act_after(at, format!("create-topic name=extra-{number} partitions=1").parse().expect("an action"));
        }
        for _ in 0..self.random.below(4) {
            let (at, partition) = (self.random_millis(0..25_000), self.random.below(PARTITIONS as u64));
            let first = self.random.below(self.brokers.len() as u64) as usize;
            let replicas = self.brokers.iter().cycle().skip(first).take(self.brokers.len().min(3));
            let replicas: Vec<String> = replicas.map(ToString::to_string).collect();
            let action = format!("reassign topic={SOURCE} partition={partition} replicas={}", replicas.join(","));
            self.act_after(at, action.parse().expect("an action"));
        }
        for _ in 0..2 + self.random.below(7) {
            let (node, from) = (self.random_node(), self.random_millis(500..20_000));
            let until = from + self.random_millis(100..12_000);
            match self.random.below(10) {
                0..=2 => {
                    self.act_after(from, Action::Node(node, self.crash.clone()));
                    self.act_after(until, Action::Node(node, NodeAction::Start));
                }
                3 => {
                    self.act_after(from, Action::Node(node, NodeAction::Stop));
                    self.act_after(until, Action::Node(node, NodeAction::Start));
                }
                4 => {
                    let faults = [NodeAction::FillDisk, NodeAction::FailDisk, NodeAction::LockDisk];
                    let fault = faults[self.random.below(3) as usize].clone();
                    self.act_after(from, Action::Node(node, fault));
                    self.act_after(until, Action::Node(node, NodeAction::HealDisk));
                }
                5 => {
                    let latency = self.random_millis(1..100);
                    self.act_after(from, Action::Node(node, NodeAction::SlowDisk { latency }));
                }
                // Clients still reach the node, but no other node does.
                6 => self.isolate(node, &self.nodes(), from..until),
                // A controller reaches the brokers, but not the other controllers.
                7 => {
                    let one = self.controllers[self.random.below(self.controllers.len() as u64) as usize];
                    self.isolate(one, self.controllers, from..until);
                }
                _ => {
                    let (other, oneway) = (self.random_node(), self.random.percent(30));
                    self.cut_link((node, other), oneway, from..until);
                }
            }
        }
    }

    /// Gives each node's clock a random speed. After the repair, the clocks still show different times.
    fn plan_drift(&mut self) {
        for node in self.nodes() {
            let (at, speed) = (self.random_millis(0..10_000), Speed(70 + self.random.below(61) as u32));
            self.act_after(at, Action::Node(node, NodeAction::DriftClock { speed }));
        }
    }

    fn isolate(&mut self, node: NodeId, others: &[NodeId], time: Range<Duration>) {
        for &other in others.iter().filter(|other| **other != node) {
            self.cut_link((node, other), false, time.clone());
        }
    }

    fn cut_link(&mut self, (one, other): (NodeId, NodeId), oneway: bool, time: Range<Duration>) {
        let (from, to) = (LinkEnd::Node(one), LinkEnd::Node(other));
        self.act_after(time.start, Action::Link(LinkAction::Cut { from: from.clone(), to: to.clone(), oneway }));
        self.act_after(time.end, Action::Link(LinkAction::Heal { from, to }));
    }

    /// Ends all faults and starts all nodes.
    fn repair(&mut self) {
        let nodes = self.nodes();
        for &node in &nodes {
            self.act(Action::Node(node, NodeAction::HealDisk));
            self.act(Action::Node(node, NodeAction::DriftClock { speed: Speed::REAL_TIME }));
            for &other in &nodes {
                let link = LinkAction::Heal { from: LinkEnd::Node(node), to: LinkEnd::Node(other) };
                self.world.act(Action::Link(link)).expect("both nodes exist");
            }
        }
        // A node may still be stopping, or have a scheduled start.
        for seconds in [0, 35, 70] {
            for &node in &nodes {
                self.world
                    .act_at(self.world.now() + Duration::from_secs(seconds), Action::Node(node, NodeAction::Start));
            }
        }
    }

    /// Continues until the time is over or a rule is broken.
    fn advance(&mut self, time: Duration) {
        let end = self.world.now() + time;
        while self.first_violation.is_none() && self.world.next_due().is_some_and(|(at, _)| at <= end) {
            self.world.step();
            self.observe_events();
            if self.next_check <= self.world.now() {
                self.next_check = self.world.now() + CHECK_INTERVAL;
                let views = self.views(&self.nodes());
                let broken = self.rules.check(&views);
                self.report(broken);
            }
        }
        if self.first_violation.is_none() {
            self.world.advance(end);
        }
    }

    fn report(&mut self, broken: Vec<BrokenRule>) {
        if let Some((rule, details)) = broken.into_iter().next().filter(|_| self.first_violation.is_none()) {
            self.first_violation = Some(format!("at {}: {details} (rule \"{rule}\")", self.world.now()));
        }
    }

    fn observe_events(&mut self) {
        for event in self.world.events() {
            self.supervisor.observe(&mut self.world, &event);
            self.auditors.iter_mut().for_each(|auditor| auditor.observe(&event));
            let broken = self.rules.observe(&event);
            self.report(broken);
            self.observe(&event);
        }
        while let Some(output) = self.world.poll() {
            match output {
                WorldOutput::Log { node, line } => self.log.push(format!("{} node {node}: {line}", self.world.now())),
                WorldOutput::BootFailed { node, reason } => {
                    self.log.push(format!("node {node} cannot start: {reason}"))
                }
                _ => {}
            }
        }
    }

    fn observe(&mut self, event: &Event) {
        if let EventKind::Node { node, event: NodeEvent::AppendRefused { topic, partition, error, message } } =
            &event.kind
        {
            self.log.push(format!("{} node {node}: {topic}-{partition} refused {error:?}: {message}", event.at));
        }
        match &event.kind {
            EventKind::NodeKilled { .. } => {
                self.counts.crashes += 1;
                self.has_stopped_node = true;
            }
            EventKind::NodeStopped { .. } => self.has_stopped_node = true,
            // The leader knows the new in-sync replicas shortly afterwards.
            EventKind::Node {
                event: NodeEvent::MetadataRecord { record: MetadataRecord::PartitionChange(_) }, ..
            } => {
                self.next_check = self.next_check.min(self.world.now() + Duration::from_millis(5));
            }
            EventKind::Node {
                event: NodeEvent::AppendRefused { topic, partition, error: ErrorCode::OutOfOrderSequenceNumber, .. },
                ..
            } if self.has_stopped_node && &**topic == SOURCE => {
                self.lost_sequences.insert(*partition);
            }
            EventKind::ActorAdded { actor, name } => {
                self.names.insert(*actor, name.clone());
            }
            EventKind::Actor { actor, event: ActorEvent::Acknowledged { topic, numbers, .. } } if topic == SOURCE => {
                self.counts.acknowledged += numbers.len() as u64;
                self.acknowledged.entry(self.names[actor].clone()).or_default().extend(numbers);
            }
            _ => {}
        }
    }

    fn views(&self, nodes: &[NodeId]) -> Vec<NodeView> {
        nodes.iter().filter_map(|&node| Some(self.world.node(node)?.view())).collect()
    }

    /// Waits until the cluster is available again, and reads all records. Returns the first problem.
    fn finish(&mut self) -> Option<String> {
        let end = self.world.now() + MAX_RECOVERY_TIME;
        loop {
            self.advance(Duration::from_secs(5));
            if self.first_violation.is_some() {
                return self.first_violation.take();
            }
            match self.audit_blocker() {
                Some(problem) if self.world.now() >= end => return Some(problem),
                Some(_) => {}
                None => return self.audit(),
            }
        }
    }

    /// Returns why the cluster is not ready to be audited.
    fn audit_blocker(&self) -> Option<String> {
        let snapshot = self.world.snapshot();
        if let Some(node) = snapshot.nodes.iter().find(|node| node.state != NodeState::Ready) {
            return Some(format!("node {} is {:?}", node.id, node.state));
        }
        for actor in &snapshot.actors {
            if let ActorState::Producer { sent, unfinished, .. } = actor.state
                && (unfinished > 0 || sent < RECORDS)
            {
                return Some(format!("{} has sent {sent} records, {unfinished} are unfinished", actor.name));
            }
        }
        let views = self.views(&self.brokers);
        for (topic, partition) in partitions_of(&views[0]) {
            let partition_name = format!("{}-{}", topic.name, partition.partition);
            if partition.isr.len() < partition.replicas.len() || partition.leader < 0 {
                let PartitionView { leader, isr, replicas, .. } = partition;
                let logs = replicas_of(&views, &topic.name, partition.partition);
                let ends: Vec<i64> = logs.iter().map(|log| log.end_offset).collect();
                return Some(format!(
                    "{partition_name} has leader {leader} and ISR {isr:?} of {replicas:?}; the logs end at {ends:?}"
                ));
            }
            let replicas = replicas_of(&views, &topic.name, partition.partition);
            let ends: Vec<(i64, i64)> = replicas.iter().map(|log| (log.high_watermark, log.end_offset)).collect();
            if ends.iter().any(|&end| end != (ends[0].1, ends[0].1)) {
                return Some(format!("the replicas of {partition_name} have these high watermarks and ends: {ends:?}"));
            }
            if replicas.iter().any(|log| log.last_stable_offset < log.end_offset) {
                return Some(format!("{partition_name} has an open transaction"));
            }
        }
        None
    }

    /// Reads all records and returns the first broken rule.
    fn audit(&mut self) -> Option<String> {
        if let Some(problem) = self.compare_replicas() {
            return Some(problem);
        }
        for index in 0..self.auditors.len() {
            let start = self.auditors[index].start(&[SOURCE.to_owned(), COPY.to_owned()]);
            self.act(start);
        }
        let mut problem = None;
        // The processor may still be catching up.
        for _ in 0..12 {
            self.advance(Duration::from_secs(5));
            if self.first_violation.is_some() {
                return self.first_violation.take();
            }
            problem = self.check_records();
            problem.as_ref()?;
        }
        problem
    }

    fn compare_replicas(&self) -> Option<String> {
        let views = self.views(&self.brokers);
        for (topic, partition) in partitions_of(&views[0]) {
            let partition_name = format!("{}-{}", topic.name, partition.partition);
            let replicas = replicas_of(&views, &topic.name, partition.partition);
            let Some((first, others)) = replicas.split_first() else { continue };
            for other in others {
                for batch in &other.batches {
                    // The view lists only cached batches.
                    let matching = first.batches.iter().find(|matching| matching.base_offset == batch.base_offset);
                    if matching.is_some_and(|matching| matching != batch) {
                        return Some(format!("two replicas of {partition_name} differ: {matching:?} and {batch:?}"));
                    }
                }
            }
        }
        None
    }

    /// Every acknowledged record must be in the source once and in order, and the copy must be equal to the source.
    fn check_records(&self) -> Option<String> {
        let [all, committed] = &self.auditors;
        let mut found: BTreeSet<&str> = BTreeSet::new();
        for ((topic, partition), records) in all.read.iter().filter(|((topic, _), _)| topic == SOURCE) {
            let mut last: BTreeMap<&str, u64> = BTreeMap::new();
            for value in records.values() {
                let value = std::str::from_utf8(value).expect("a numbered record");
                let (producer, number) = value.rsplit_once('-').expect("a numbered record");
                let number = number.parse().expect("a number");
                let before = last.insert(producer, number).filter(|&before| before >= number);
                if let Some(before) = before.filter(|_| !self.lost_sequences.contains(partition)) {
                    return Some(format!("{topic}-{partition} has {value} after {producer}-{before}"));
                }
                found.insert(value);
            }
        }
        for (producer, numbers) in &self.acknowledged {
            for value in numbers.iter().map(|number| format!("{producer}-{number}")) {
                if !found.contains(&*value) {
                    return Some(format!("{value} was acknowledged and is lost"));
                }
            }
        }
        for partition in 0..PARTITIONS {
            // Markers take offsets too, so only the order counts.
            let values = |auditor: &Auditor, topic: &str| -> Vec<Bytes> {
                let records = auditor.read.get(&(topic.to_owned(), partition));
                records.into_iter().flat_map(BTreeMap::values).cloned().collect()
            };
            let (source, copy) = (values(all, SOURCE), values(committed, COPY));
            if source != copy {
                let common_len = source.iter().zip(&copy).take_while(|(source, copy)| source == copy).count();
                let (next, copied) = (source.get(common_len), copy.get(common_len));
                return Some(format!(
                    "record {common_len} of {SOURCE}-{partition} is {next:?}, and {copied:?} in {COPY}"
                ));
            }
        }
        None
    }
}

fn partitions_of(view: &NodeView) -> impl Iterator<Item = (&TopicView, &PartitionView)> {
    view.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |partition| (topic, partition)))
}

fn replicas_of<'a>(views: &'a [NodeView], topic: &str, partition: i32) -> Vec<&'a LogView> {
    let topics = views.iter().flat_map(|view| &view.topics).filter(|found| &*found.name == topic);
    topics.filter_map(|topic| topic.partitions.get(partition as usize)?.log.as_ref()).collect()
}
