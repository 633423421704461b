//! Runs one seed with several brokers: 25 seconds of producers, transactions and groups (`setup`) under a swarm of
//! faults (`swarm`).
//!
//! Then all faults are repaired, and the cluster must become idle, with all replicas in sync. The [`Checker`] watches
//! the whole run, as it does with one node. `rules`, `in_sync` and `bit_flips` compare the nodes with each other.

mod bit_flips;
mod in_sync;
mod ledger;
mod requests;
mod rules;
mod setup;
mod swarm;

use std::collections::BTreeMap;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};

use core::time::Duration;
use shore_base::{Instant, NodeId, Random, Uuid};
use shore_broker::event::Event as NodeEvent;
use shore_broker::view::{LogView, NodeView, PartitionView, TopicView};
use shore_sim::search::shrink;
use shore_sim::snapshot::NodeState;
use shore_sim::{Action, ClientSpec, Disk, DiskModel, Event, EventKind, FaultAction, World};
use shore_sim::{LinkAction, LinkEnd, NodeAction, Speed};

use crate::auditor::Auditor;
use crate::checker::{BrokenRule, Checker};
use crate::counts::Counts;
use crate::idle;
use crate::supervisor::Supervisor;
use bit_flips::BitFlips;
use in_sync::InSyncChecker;
use rules::Rules;
use setup::{PARTITIONS, Setup};
use swarm::{Step, TIME_WITH_FAULTS};

/// The result of a run.
#[derive(Clone, Debug)]
pub struct ClusterReport {
    pub seed: u64,
    pub virtual_time: Instant,
    /// The first broken rule, or a panic.
    pub problem: Option<String>,
    /// The setup, the steps, the changes of partitions, and the lines that the nodes have logged.
    pub log: Vec<String>,
    pub counts: Counts,
}

impl fmt::Display for ClusterReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seed = self.seed;
        match &self.problem {
            None => write!(f, "cluster seed {seed} passed")?,
            Some(problem) => {
                write!(f, "cluster seed {seed} failed: {problem}; replay it with: cargo xtask sim cluster {seed}")?;
            }
        }
        write!(f, "\n  {} of virtual time; {}", self.virtual_time, self.counts)
    }
}

/// A partition, by the id of its topic.
type Partition = (Uuid, i32);

/// The clients start at this time, and the faults are planned from here.
const START: Duration = Duration::from_secs(3);
/// Clients notice some changes only when their metadata expires (`metadata.max.age.ms`, 300 s).
const MAX_RECOVERY_TIME: Duration = Duration::from_secs(400);
/// How often the state of all nodes is checked.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

pub fn run_cluster(seed: u64) -> ClusterReport {
    watch_cluster(seed, |_| ())
}

/// Like [`run_cluster`], and passes each event to `on_event`.
pub fn watch_cluster(seed: u64, on_event: fn(&Event)) -> ClusterReport {
    run_plan(seed, &swarm::plan(seed, &Setup::of_seed(seed)), on_event)
}

/// The shortest script that makes a seed fail: its planned steps, without those that the failure does not need.
pub fn shortest_script(seed: u64) -> Vec<String> {
    let plan = swarm::plan(seed, &Setup::of_seed(seed));
    let kept = shrink(plan, |kept| run_plan(seed, kept, |_| ()).problem.is_some());
    kept.into_iter().map(|(at, step)| format!("@{} {step}", Instant::ZERO + START + at)).collect()
}

fn run_plan(seed: u64, plan: &[(Duration, Step)], on_event: fn(&Event)) -> ClusterReport {
    let mut run = Run::new(seed, on_event);
    // A panic is a result like any other, so that its seed can be shrunk.
    let outcome = catch_unwind(AssertUnwindSafe(|| run.run(plan)));
    let problem = match outcome {
        Ok(result) => result.err(),
        Err(panic) => {
            let message = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref::<&str>().copied());
            Some(format!("at {}: panicked: {}", run.world.now(), message.unwrap_or_default()))
        }
    };
    let allowed_losses = u64::from(run.has_allowed_loss());
    let counts = Counts { allowed_losses, ..run.checker.counts };
    ClusterReport { seed, virtual_time: run.world.now(), problem, log: run.log, counts }
}

/// The error is the first problem, which ends the run.
type Outcome = Result<(), String>;

struct Run {
    world: World,
    setup: Setup,
    /// Replaces transactional clients after a fatal error, such as one from a coordinator that has not learned of its
    /// successor.
    supervisor: Supervisor,
    auditors: [Auditor; 2],
    checker: Checker,
    rules: Rules,
    in_sync: InSyncChecker,
    bit_flips: BitFlips,
    next_check: Instant,
    /// How many records each producer sends, by name.
    record_limits: BTreeMap<String, u64>,
    log: Vec<String>,
    on_event: fn(&Event),
}

impl Run {
    fn new(seed: u64, on_event: fn(&Event)) -> Self {
        let setup = Setup::of_seed(seed);
        let mut checker = Checker::default();
        if setup.memory_ceiling_bytes.is_some() {
            checker.allow_memory_ceiling();
        }
        Self {
            world: World::new(seed),
            supervisor: Supervisor::new(Random::stream(seed, "supervisor")),
            auditors: [Auditor::read_uncommitted(), Auditor::read_committed()],
            checker,
            rules: Rules::default(),
            in_sync: InSyncChecker::new(setup.durability, setup.controllers[0]),
            bit_flips: BitFlips::default(),
            next_check: Instant::ZERO,
            record_limits: BTreeMap::new(),
            log: vec![setup.to_string()],
            setup,
            on_event,
        }
    }

    fn run(&mut self, plan: &[(Duration, Step)]) -> Outcome {
        self.start()?;
        for (at, step) in plan {
            self.run_until(Instant::ZERO + START + *at)?;
            self.log.push(format!("{} {step}", self.world.now()));
            self.take_step(step)?;
        }
        self.run_until(Instant::ZERO + START + TIME_WITH_FAULTS)?;
        self.repair(plan)?;
        self.wait_until(|_, views| find_unequal_replicas(views))?;
        self.audit()?;
        // The ledger does not learn that the followers have skipped a batch.
        if self.bit_flips.has_allowed_loss {
            return Ok(());
        }
        let compared = ledger::compare(&self.world, &self.setup.topics(), &self.checker.counts);
        compared.map_err(|details| format!("{details} (rule \"the ledger agrees with the checker and the logs\")"))
    }

    fn start(&mut self) -> Outcome {
        self.world.keep_ledger();
        for config in self.setup.node_configs() {
            self.world.boot(config, Disk::Model(DiskModel::default()));
        }
        self.run_until(Instant::ZERO + START - Duration::from_millis(500))?;
        for topic in self.setup.topics() {
            self.act(format!("create-topic name={topic} partitions={PARTITIONS}").parse().expect("an action"))?;
        }
        self.run_until(Instant::ZERO + START)?;
        for client in self.setup.clients() {
            self.act(client)?;
        }
        Ok(())
    }

    fn take_step(&mut self, step: &Step) -> Outcome {
        match step {
            // Faults overlap, so an action may be refused: a node that is down cannot be killed.
            Step::Act(action) => {
                let _ = self.world.act(action.clone());
            }
            Step::Send(node, request) => {
                let topics = self.world.node(*node).map(|node| node.view().topics).unwrap_or_default();
                let conn = self.world.connect(*node);
                for frame in request.frames(&topics) {
                    self.world.receive(conn, frame);
                }
            }
            Step::FlipBit { node, partition, seed } => self.flip_bit(*node, partition, *seed),
        }
        self.observe_events()
    }

    fn flip_bit(&mut self, node: NodeId, partition: &str, seed: u64) {
        // The memory ceiling deletes batches at any time.
        if self.world.node(node).is_some() || self.setup.memory_ceiling_bytes.is_some() {
            return;
        }
        let Some(committed) = self.in_sync.committed(partition) else { return };
        let brokers = &self.setup.brokers;
        if let Some(offset) = self.bit_flips.flip(&mut self.world, (node, brokers), partition, &committed, seed) {
            self.in_sync.on_bit_flipped(node, partition);
            self.checker.counts.flipped_bits += 1;
            self.log.push(format!("{} node {node}: the batch at {offset} of {partition} is damaged", self.world.now()));
        }
    }

    fn act(&mut self, action: Action) -> Outcome {
        self.world.act(action.clone()).map_err(|error| format!("{action}: {error}"))?;
        self.observe_events()
    }

    /// Ends all faults. [`Self::wait_until`] starts the nodes, because some may still be stopping.
    fn repair(&mut self, plan: &[(Duration, Step)]) -> Outcome {
        for (_, step) in plan {
            let repair = match step.clone() {
                Step::Act(Action::Link(LinkAction::Cut { from, to, .. })) => LinkAction::Heal { from, to },
                Step::Act(Action::Link(LinkAction::Isolate { of })) => LinkAction::Reconnect { of },
                Step::Act(Action::Link(LinkAction::SetLatency { of: of @ Some(LinkEnd::Node(_)), .. })) => {
                    LinkAction::SetLatency { of, latency: Duration::from_millis(1), jitter: Duration::ZERO }
                }
                _ => continue,
            };
            self.take_step(&Step::Act(Action::Link(repair)))?;
        }
        self.act(Action::Fault(FaultAction::RemoveRule { name: None }))?;
        for node in self.setup.nodes() {
            self.act(Action::Node(node, NodeAction::HealDisk))?;
            self.act(Action::Node(node, NodeAction::DriftClock { speed: Speed::REAL_TIME }))?;
            // Postpones a planned crash until after the run.
            self.act(Action::Node(node, NodeAction::CrashInCalls { calls: u64::MAX / 2, power: false }))?;
        }
        Ok(())
    }

    /// Waits until the clients are done, then reads all records and checks them.
    fn audit(&mut self) -> Outcome {
        self.wait_for_clients(|run, view| {
            run.supervisor.is_idle(run.world.now())
                && run.checker.unfinished_records() == 0
                && idle::is_idle(&run.world, view, &run.record_limits)
        })?;
        let groups = idle::subscriptions(&self.world);
        let topics: Vec<String> = self.setup.topics().into_iter().map(str::to_owned).collect();
        for index in 0..self.auditors.len() {
            self.act(self.auditors[index].start(&topics))?;
        }
        self.wait_for_clients(|run, view| idle::has_no_lag(&run.world, view))?;
        let [all, committed] = &self.auditors;
        self.checker.finish(self.world.now(), &all.read, &committed.read, &groups);
        self.first_violation()
    }

    /// After an allowed loss, clients may wait for ever, such as for a transaction that the coordinator has forgotten.
    fn wait_for_clients(&mut self, is_done: fn(&Self, &NodeView) -> bool) -> Outcome {
        self.wait_until(|run, views| {
            let view = view_of_leaders(views);
            let is_done = run.has_allowed_loss() || is_done(run, &view);
            (!is_done).then(|| idle::describe(&run.world, Some(&view)))
        })
    }

    /// Runs until all nodes are ready and `find_obstacle` finds nothing in the views of the brokers.
    fn wait_until(&mut self, find_obstacle: impl Fn(&Self, &[NodeView]) -> Option<String>) -> Outcome {
        let end = self.world.now() + MAX_RECOVERY_TIME;
        loop {
            for node in self.setup.nodes() {
                if self.world.node(node).is_none() {
                    self.act(Action::Node(node, NodeAction::Start))?;
                }
            }
            self.run_until(self.world.now() + Duration::from_secs(1))?;
            let obstacle = match self.world.snapshot().nodes.iter().find(|node| node.state != NodeState::Ready) {
                Some(node) => Some(format!("node {} is {:?}", node.id, node.state)),
                None => find_obstacle(self, &self.views(&self.setup.brokers)),
            };
            match obstacle {
                None => return Ok(()),
                Some(details) if self.world.now() >= end => {
                    return Err(format!(
                        "{details} (rule \"55: the cluster becomes idle after all faults are repaired\")"
                    ));
                }
                Some(_) => {}
            }
        }
    }

    fn run_until(&mut self, end: Instant) -> Outcome {
        while self.world.next_due().is_some_and(|(at, _)| at <= end) {
            self.world.step();
            self.observe_events()?;
            if self.next_check <= self.world.now() {
                self.next_check = self.world.now() + CHECK_INTERVAL;
                self.check_nodes()?;
            }
        }
        self.world.advance(end);
        Ok(())
    }

    fn check_nodes(&mut self) -> Outcome {
        let views = self.views(&self.setup.nodes());
        for view in &views {
            self.checker.check_node(self.world.now(), self.world.wall(), view);
        }
        let mut broken = self.rules.check(&views);
        broken.extend(self.in_sync.check_all(&self.world));
        broken.extend(self.in_sync.check_starts(&self.world));
        broken.extend(self.bit_flips.check(&self.world, &self.in_sync, &self.setup.brokers, None));
        self.report(broken)
    }

    fn observe_events(&mut self) -> Outcome {
        let mut broken = Vec::new();
        for event in self.world.events() {
            (self.on_event)(&event);
            self.supervisor.observe(&mut self.world, &event);
            for auditor in &mut self.auditors {
                auditor.observe(&event);
            }
            self.checker.observe(&event);
            broken.extend(self.rules.observe(&event));
            broken.extend(self.in_sync.observe(&self.world, &event));
            if let Some(node) = self.in_sync.node_that_loses_files(&event) {
                broken.extend(self.bit_flips.check(&self.world, &self.in_sync, &self.setup.brokers, Some(node)));
            }
            for (leader, partition, end) in self.checker.take_acknowledged() {
                broken.extend(self.in_sync.check_commit(&self.world, leader, partition, end));
            }
            self.observe(&event)?;
        }
        while self.world.poll().is_some() {}
        self.report(broken)
    }

    fn observe(&mut self, event: &Event) -> Outcome {
        let (node, line) = match &event.kind {
            EventKind::Acted(Action::Add(ClientSpec::Producer(spec))) => {
                self.record_limits.extend(spec.limit.map(|limit| (spec.name.clone(), limit)));
                return Ok(());
            }
            EventKind::NodeBootFailed { node, reason } => return Err(format!("node {node} cannot start: {reason}")),
            EventKind::NodeKilled { node, reason } => (node, (*reason).to_owned()),
            EventKind::NodeReady { node } => {
                // A broker has no events for the topics that it learns of while it starts.
                self.next_check = event.at;
                (node, "ready".to_owned())
            }
            EventKind::Log { node, line } => (node, line.clone()),
            EventKind::Node { node, event } => match event {
                NodeEvent::AppendRefused { topic, partition, error, message } => {
                    (node, format!("{topic}-{partition} refused {error:?}: {message}"))
                }
                NodeEvent::BecameLeader { topic, partition, leader_epoch, .. } => {
                    (node, format!("{topic}-{partition}: leads epoch {leader_epoch}"))
                }
                NodeEvent::ControllerElected { epoch } => (node, format!("leads epoch {epoch} of the quorum")),
                NodeEvent::MetadataRecord { record } => {
                    let Some(line) = self.in_sync.describe(record) else { return Ok(()) };
                    (node, line)
                }
                _ => return Ok(()),
            },
            _ => return Ok(()),
        };
        self.log.push(format!("{} node {node}: {line}", event.at));
        Ok(())
    }

    fn report(&mut self, broken: Vec<BrokenRule>) -> Outcome {
        self.checker.report(self.world.now(), broken);
        self.first_violation()
    }

    /// The rules assume that committed records stay. After an allowed loss, the nodes must only start, not panic, and
    /// bring their replicas in sync.
    fn first_violation(&self) -> Outcome {
        let violation = self.checker.violations().first().filter(|_| !self.has_allowed_loss());
        violation.map_or(Ok(()), |violation| Err(violation.to_string()))
    }

    fn has_allowed_loss(&self) -> bool {
        self.in_sync.has_allowed_loss || self.bit_flips.has_allowed_loss
    }

    fn views(&self, nodes: &[NodeId]) -> Vec<NodeView> {
        let views = nodes.iter().filter_map(|&node| Some(self.world.node(node)?.view()));
        views.map(|view| self.bit_flips.hide_flipped_headers(view)).collect()
    }
}

/// Describes a partition whose replicas are not all in sync and equal.
fn find_unequal_replicas(views: &[NodeView]) -> Option<String> {
    for (topic, partition) in partitions_of(&views[0]) {
        let PartitionView { partition, leader, isr, replicas, .. } = partition;
        let name = format!("{}-{partition}", topic.name);
        let logs: Vec<&LogView> = views.iter().filter_map(|view| log_of(view, topic.id, *partition)).collect();
        let ends: Vec<(i64, i64)> = logs.iter().map(|log| (log.high_watermark, log.end_offset)).collect();
        let is_in_sync = *leader >= 0 && isr.len() == replicas.len() && logs.len() == replicas.len();
        if !is_in_sync || ends.iter().any(|&end| end != (ends[0].1, ends[0].1)) {
            return Some(format!(
                "{name} has leader {leader} and ISR {isr:?} of {replicas:?}, with the high watermarks and ends {ends:?}"
            ));
        }
        // The view lists only cached batches, and compaction rewrites those of the internal topics.
        for batch in logs.iter().filter(|_| !topic.is_internal).flat_map(|log| &log.batches) {
            let first = logs[0].batches.iter().find(|first| first.base_offset == batch.base_offset);
            if first.is_some_and(|first| first != batch) {
                return Some(format!("two replicas of {name} differ: {first:?} and {batch:?}"));
            }
        }
    }
    None
}

/// The view of the first broker, with each partition's log as its leader has it.
fn view_of_leaders(views: &[NodeView]) -> NodeView {
    let mut merged = views[0].clone();
    for topic in &mut merged.topics {
        for partition in &mut topic.partitions {
            let leader = views.iter().find(|view| view.node_id.0 == partition.leader);
            partition.log = leader.and_then(|view| log_of(view, topic.id, partition.partition)).cloned();
        }
    }
    merged
}

fn partitions_of(view: &NodeView) -> impl Iterator<Item = (&TopicView, &PartitionView)> {
    view.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |partition| (topic, partition)))
}

fn log_of(view: &NodeView, topic: Uuid, partition: i32) -> Option<&LogView> {
    view.topics.iter().find(|found| found.id == topic)?.partitions.get(partition as usize)?.log.as_ref()
}
