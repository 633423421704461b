//! Runs one seed: 20 seconds with faults, the recovery, and a check of all logs.

use std::fmt;

use core::time::Duration;
use shore_base::{Instant, NodeId, Random};
use shore_broker::{Durability, NodeView};
use shore_sim::search::shrink;
use shore_sim::snapshot::NodeState;
use shore_sim::testing::node_config;
use shore_sim::{Action, ClientSpec, Disk, DiskModel, Event, EventKind, LinkAction, NodeAction, World};
use std::collections::{BTreeMap, BTreeSet};

use crate::auditor::Auditor;
use crate::checker::{Checker, ReadRecords, Violation};
use crate::counts::Counts;
use crate::faults::{self, ADMIN};
use crate::idle::{self, GroupTopics};
use crate::supervisor::Supervisor;
use crate::workloads::versions::{self, ClientKind};
use crate::workloads::{Plan, Script, WORKLOADS};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The disk call at which the first crash happens; 1 is the first call. `None` picks a random one. Later crashes
    /// happen at random calls.
    pub crash_at_call: Option<u64>,
    pub durability: Durability,
    pub crash: Crash,
    /// Adds the trace and the events to the report.
    pub keeps_trace: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Crash {
    /// The node's process is killed.
    Kill,
    /// The machine loses its power. The disk loses everything that was not synced.
    Power,
    /// The node never crashes. It restarts once, after all faults are repaired.
    Never,
}

/// For each seed N below this limit, the first crash happens at disk call N + 1.
const SEEDS_WITH_FIXED_CRASH: u64 = 150;

impl Settings {
    /// The settings that the command line uses. Durability and crash fit together: even seeds acknowledge written
    /// records and kill the process, odd seeds acknowledge synced records and lose power.
    pub fn of_seed(seed: u64) -> Self {
        let power = seed % 2 == 1;
        Self {
            crash_at_call: (seed < SEEDS_WITH_FIXED_CRASH).then_some(seed + 1),
            durability: if power { Durability::Synced } else { Durability::Written },
            crash: if power { Crash::Power } else { Crash::Kill },
            keeps_trace: false,
        }
    }
}

#[derive(Clone, Debug)]
pub struct Report {
    pub seed: u64,
    pub settings: Settings,
    /// The hash of the trace. Runs with the same hash are identical.
    pub hash: u64,
    pub virtual_time: Instant,
    pub event_count: u64,
    pub disk_calls: u64,
    pub counts: Counts,
    pub violations: Vec<Violation>,
    /// All records that were in the logs at the end, as a consumer with `read_uncommitted` read them.
    pub all_records: ReadRecords,
    /// The same for a consumer with `read_committed`.
    pub committed_records: ReadRecords,
    /// The trace and the events are empty unless `keeps_trace` is set.
    pub trace: Vec<String>,
    pub events: Vec<Event>,
}

impl Report {
    /// The command that reproduces this run. Tests may use settings that the command line does not have.
    fn replay_command(&self) -> String {
        let Self { seed, settings, .. } = self;
        match *settings == (Settings { keeps_trace: settings.keeps_trace, ..Settings::of_seed(*seed) }) {
            true => format!("replay it with: cargo xtask sim seed {seed}"),
            false => format!("replay it with: run({seed}, {settings:?})"),
        }
    }
}

/// The maximum number of violations that a report prints.
const MAX_PRINTED_VIOLATIONS: usize = 10;

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut violations = self.violations.iter().take(MAX_PRINTED_VIOLATIONS);
        match violations.next() {
            Some(first) => write!(f, "seed {} failed {first}; {}", self.seed, self.replay_command())?,
            None => write!(f, "seed {} passed", self.seed)?,
        }
        for violation in violations {
            write!(f, "\n  then {violation}")?;
        }
        write!(
            f,
            "\n  {} of virtual time, {} events, {} disk calls, trace hash {:016x}; {}",
            self.virtual_time, self.event_count, self.disk_calls, self.hash, self.counts
        )
    }
}

pub(crate) const NODE: NodeId = NodeId(1);

const TIME_WITH_FAULTS: Duration = Duration::from_secs(20);
/// The cluster must become idle within this time after the faults. Consumers notice new partitions only when their
/// metadata expires (`metadata.max.age.ms`, 300 s).
const MAX_RECOVERY_TIME: Duration = Duration::from_secs(600);

/// How often the node's state is checked. A check costs as much as a few hundred events.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// The same after the faults, when little happens.
const RECOVERY_CHECK_INTERVAL: Duration = Duration::from_millis(1_000);

pub fn run(seed: u64, settings: Settings) -> Report {
    let (workloads, faults) = generate_scripts(seed);
    run_script(seed, settings, [workloads, faults].concat())
}

/// Shrinks the faults of a failing seed to a minimal set. Workloads and crashes stay unchanged.
pub fn shortest_script(seed: u64) -> Vec<String> {
    let (workloads, faults) = generate_scripts(seed);
    // A link that stays cut would fail any run.
    let is_repair = |index: usize| matches!(faults[index].1, Action::Link(LinkAction::Heal { .. }));
    let script_of = |kept: &[usize]| -> Script {
        let indexes = (0..faults.len()).filter(|index| kept.contains(index) || is_repair(*index));
        indexes.map(|index| faults[index].clone()).collect()
    };
    let fails = |kept: &[usize]| {
        let script = [workloads.clone(), script_of(kept)].concat();
        !run_script(seed, Settings::of_seed(seed), script).violations.is_empty()
    };
    let mut script = script_of(&shrink((0..faults.len()).collect(), fails));
    script.sort_by_key(|(at, _)| *at);
    script.iter().map(|(at, action)| format!("@{at} {action}")).collect()
}

/// The workloads and the faults of a seed. Each part has a random stream of its own, so that a change to one does not
/// change the others.
fn generate_scripts(seed: u64) -> (Script, Script) {
    let mut clients = Vec::new();
    let mut generate = |stream: &str, fill: &dyn Fn(&mut Plan<'_>)| {
        let random = Random::stream(seed, stream);
        let mut plan = Plan { script: Vec::new(), random, clients: &mut clients, needs_topic_ids: false };
        fill(&mut plan);
        plan.script
    };
    let mut workloads = generate(ADMIN, &|plan| versions::limit_versions(plan, ADMIN, ClientKind::Admin));
    for workload in &WORKLOADS {
        workloads.extend(generate(workload.name, &|plan| {
            if plan.percent(workload.percent) {
                (workload.plan)(plan);
            }
        }));
    }
    (workloads, generate("faults", &|plan| faults::plan(plan, NODE)))
}

fn run_script(seed: u64, settings: Settings, script: Script) -> Report {
    let mut random = Random::stream(seed, "run");
    let mut run = Run {
        world: World::new(seed),
        checker: Checker::default(),
        auditors: [Auditor::read_uncommitted(), Auditor::read_committed()],
        supervisor: Supervisor::new(Random::stream(seed, "supervisor")),
        event_count: 0,
        record_limits: BTreeMap::new(),
        events: Vec::new(),
        crashes_left: 1 + random.below(3),
        random,
        seed,
        settings,
    };
    if settings.keeps_trace {
        run.world.keep_trace_lines();
    } else {
        run.world.start_trace();
    }
    run.world.subscribe();
    run.start_node();
    for (at, action) in script {
        run.world.act_at(at, action);
    }
    run.run_until(Instant::ZERO + TIME_WITH_FAULTS, |_, _| false);
    let recovery = run.recover();
    let at = run.world.now();
    if run.checker.violations().is_empty() {
        match recovery {
            Ok(groups) => run.checker.finish(at, &run.auditors[0].read, &run.auditors[1].read, &groups),
            Err(details) => {
                run.checker.report(at, [("55: the cluster becomes idle after all faults are repaired", details)])
            }
        }
    }
    let [all, committed] = run.auditors;
    Report {
        seed,
        settings,
        hash: run.world.trace_hash(),
        virtual_time: at,
        event_count: run.event_count,
        disk_calls: run.world.disk_calls(NODE),
        counts: run.checker.counts,
        violations: run.checker.violations().to_vec(),
        all_records: all.read,
        committed_records: committed.read,
        trace: run.world.take_trace_lines(),
        events: run.events,
    }
}

struct Run {
    world: World,
    checker: Checker,
    auditors: [Auditor; 2],
    supervisor: Supervisor,
    event_count: u64,
    /// How many records each producer sends, by name.
    record_limits: BTreeMap<String, u64>,
    events: Vec<Event>,
    crashes_left: u64,
    random: Random,
    seed: u64,
    settings: Settings,
}

impl Run {
    fn start_node(&mut self) {
        let mut random = Random::stream(self.seed, "node");
        let mut config = node_config(self.seed, self.settings.durability);
        let mut set = |name: &str, value: &str| {
            config.static_configs.insert(name.to_owned(), value.to_owned());
        };
        // Short intervals, so that the node's periodic work happens during the run.
        set("log.retention.check.interval.ms", "1000");
        set("log.cleaner.backoff.ms", "700");
        set("offsets.retention.check.interval.ms", "5000");
        set("offsets.topic.num.partitions", ["1", "3", "5"][random.below(3) as usize]);
        set("transaction.state.log.num.partitions", ["1", "3"][random.below(2) as usize]);
        set("group.initial.rebalance.delay.ms", ["0", "100", "1000"][random.below(3) as usize]);
        // A small limit splits a log across many Fetch responses.
        set("fetch.max.bytes", ["1024", "57671680"][random.below(2) as usize]);
        set("auto.create.topics.enable", if random.percent(50) { "true" } else { "false" });
        if self.has_short_offsets_retention() {
            set("offsets.retention.minutes", "1");
        }
        let retention = if self.has_short_offsets_retention() { 60 } else { 7 * 86_400 };
        self.checker.set_offsets_retention(Duration::from_secs(retention), Duration::from_secs(5));
        self.world.boot(config, Disk::Model(DiskModel::default()));
        self.plan_crash();
    }

    fn has_short_offsets_retention(&self) -> bool {
        self.seed % 5 == 4
    }

    fn plan_crash(&mut self) {
        if self.crashes_left == 0 {
            return;
        }
        self.crashes_left -= 1;
        let calls = match self.settings.crash_at_call {
            Some(calls) if self.checker.counts.crashes == 0 => calls,
            _ => 1 + self.random.below(400),
        };
        let power = match self.settings.crash {
            Crash::Kill => false,
            Crash::Power => true,
            Crash::Never => return,
        };
        self.act(Action::Node(NODE, NodeAction::CrashInCalls { calls, power }));
    }

    fn act(&mut self, action: Action) {
        self.world.act(action.clone()).unwrap_or_else(|error| panic!("{action}: {error}"));
        self.observe_events();
    }

    /// Runs until this time or until the condition is true, whichever comes first. The condition is tested with each
    /// check of the node. Returns whether it was true.
    fn run_until(&mut self, end: Instant, condition: impl Fn(&Self, Option<&NodeView>) -> bool) -> bool {
        let has_faults = self.world.now() < Instant::ZERO + TIME_WITH_FAULTS;
        let interval = if has_faults { CHECK_INTERVAL } else { RECOVERY_CHECK_INTERVAL };
        let mut next_check = self.world.now();
        while self.checker.violations().is_empty() && self.world.next_due().is_some_and(|(at, _)| at <= end) {
            self.world.step();
            self.observe_events();
            while self.world.poll().is_some() {}
            if next_check <= self.world.now() {
                next_check = self.world.now() + interval;
                let view = self.check_node();
                if condition(self, view.as_ref()) {
                    return true;
                }
            }
        }
        false
    }

    /// Returns `None` if the node is not running.
    fn check_node(&mut self) -> Option<NodeView> {
        let view = self.world.node(NODE)?.view();
        self.checker.check_node(self.world.now(), self.world.wall(), &view);
        Some(view)
    }

    fn observe_events(&mut self) {
        for event in self.world.events() {
            self.event_count += 1;
            self.checker.observe(&event);
            for auditor in &mut self.auditors {
                auditor.observe(&event);
            }
            self.supervisor.observe(&mut self.world, &event);
            match &event.kind {
                EventKind::Acted(Action::Add(ClientSpec::Producer(spec))) => {
                    self.record_limits.extend(spec.limit.map(|limit| (spec.name.clone(), limit)));
                }
                // Records that were committed before a crash have no event of their own. They are in the node's view.
                EventKind::NodeReady { .. } => {
                    self.check_node();
                }
                EventKind::NodeKilled { .. } => {
                    let downtime = Duration::from_millis(1 + self.random.below(3_000));
                    self.world.act_at(self.world.now() + downtime, Action::Node(NODE, NodeAction::Start));
                }
                EventKind::NodeStarted { .. } if self.checker.counts.crashes > 0 => self.plan_crash(),
                _ => {}
            }
            if self.settings.keeps_trace {
                self.events.push(event);
            }
        }
    }

    /// Ends all faults and waits until the cluster is idle. Then starts the auditors and waits until they have read
    /// everything. Returns the groups that had no lag when the cluster was idle.
    fn recover(&mut self) -> Result<Vec<GroupTopics>, String> {
        self.crashes_left = 0;
        // Postpones a planned crash until after the run.
        self.act(Action::Node(NODE, NodeAction::CrashInCalls { calls: u64::MAX / 2, power: false }));
        self.act(Action::Node(NODE, NodeAction::HealDisk));
        let is_idle = self.wait_until_idle();
        if !self.checker.violations().is_empty() {
            return Ok(Vec::new());
        }
        if !is_idle {
            return Err(format!("not idle {} s after all faults: {}", MAX_RECOVERY_TIME.as_secs(), self.describe()));
        }
        let groups = idle::subscriptions(&self.world);
        if self.has_short_offsets_retention() {
            self.run_until(self.world.now() + Duration::from_secs(75), |_, _| false);
        }
        // In most runs the auditors read what the node recovers from its files.
        match (self.settings.crash, self.random.below(3)) {
            (Crash::Never, _) | (_, 0) => self.restart_node(),
            (crash, 1) => self.crash_node(crash),
            _ => {}
        }
        let view = self.check_node();
        let topics: Vec<String> = view.iter().flat_map(idle::user_topics).map(|topic| topic.name.to_string()).collect();
        for index in 0..self.auditors.len() {
            self.act(self.auditors[index].start(&topics));
        }
        let end = self.world.now() + MAX_RECOVERY_TIME;
        let has_read_all = self.run_until(end, |run, view| view.is_some_and(|view| idle::has_no_lag(&run.world, view)));
        match has_read_all || !self.checker.violations().is_empty() {
            true => Ok(groups),
            false => Err(format!("the auditors could not read everything: {}", self.describe())),
        }
    }

    /// Adds a member to each group that waits for a rebalance. Returns false after `MAX_RECOVERY_TIME`.
    fn wait_until_idle(&mut self) -> bool {
        let end = self.world.now() + MAX_RECOVERY_TIME;
        let mut rebalanced: BTreeSet<String> = BTreeSet::new();
        loop {
            let stuck_group = |run: &Self| run.checker.stuck_groups().difference(&rebalanced).next().cloned();
            let is_idle = self.run_until(end, |run, view| stuck_group(run).is_some() || run.is_idle(view));
            let Some(group) = stuck_group(self) else { return is_idle };
            self.supervisor.add_member(&mut self.world, &group);
            rebalanced.insert(group);
        }
    }

    fn is_idle(&self, view: Option<&NodeView>) -> bool {
        self.supervisor.is_idle(self.world.now())
            && self.checker.unfinished_records() == 0
            && view.is_some_and(|view| idle::is_idle(&self.world, view, &self.record_limits))
    }

    fn describe(&self) -> String {
        idle::describe(&self.world, self.world.node(NODE).map(|node| node.view()).as_ref())
    }

    fn crash_node(&mut self, crash: Crash) {
        let action = if crash == Crash::Power { NodeAction::LosePower } else { NodeAction::Kill };
        self.act(Action::Node(NODE, action));
        self.wait_for_node(NodeState::Ready);
    }

    fn restart_node(&mut self) {
        self.act(Action::Node(NODE, NodeAction::Stop));
        self.wait_for_node(NodeState::Down);
        self.act(Action::Node(NODE, NodeAction::Start));
        self.wait_for_node(NodeState::Ready);
    }

    fn wait_for_node(&mut self, state: NodeState) {
        self.run_until(self.world.now() + MAX_RECOVERY_TIME, |run, _| idle::all_nodes_are(&run.world, state));
    }
}
