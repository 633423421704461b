//! The scenario with one node: 20 seconds of `workloads` with crashes and other `faults`, the recovery, and a check of
//! all logs.

mod faults;
mod settings;
mod workloads;

use std::collections::BTreeSet;

use core::time::Duration;
use shore_base::{Instant, NodeId, Random};
use shore_broker::NodeView;
use shore_sim::snapshot::NodeState;
use shore_sim::testing::node_config;
use shore_sim::{Action, Disk, DiskModel, Event, EventKind, LinkAction, NodeAction, World};

use crate::idle;
use crate::run::{BECOMES_IDLE, Outcome, Run, Scenario};
use faults::ADMIN;
use workloads::versions::{self, ClientKind};
use workloads::{Plan, Script, WORKLOADS};

pub use settings::{Crash, Settings};

const NODE: NodeId = NodeId(1);

const TIME_WITH_FAULTS: Duration = Duration::from_secs(20);
/// The cluster must become idle within this time after the faults. Consumers notice new partitions only when their
/// metadata expires (`metadata.max.age.ms`, 300 s).
const MAX_RECOVERY_TIME: Duration = Duration::from_secs(600);
/// The check interval after the faults, when little happens.
const RECOVERY_CHECK_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct SingleNode {
    seed: u64,
    settings: Settings,
    workloads: Script,
    /// Crashes are not planned in advance, so shrinking leaves them unchanged.
    faults: Script,
    crashes_left: u64,
    random: Random,
}

impl SingleNode {
    pub fn new(seed: u64, settings: Settings) -> Self {
        let (workloads, faults) = generate_scripts(seed);
        let mut random = Random::stream(seed, "run");
        let crashes_left = 1 + random.below(3);
        Self { seed, settings, workloads, faults, crashes_left, random }
    }
}

impl Scenario for SingleNode {
    type Fault = Action;

    const CHECK_INTERVAL: Duration = Duration::from_millis(250);
    const HASHES_TRACE: bool = true;

    fn plan_faults(&self) -> Script {
        self.faults.clone()
    }

    fn is_required(fault: &Action) -> bool {
        matches!(fault, Action::Link(LinkAction::Heal { .. }))
    }

    fn play(run: &mut Run<Self>, faults: &[(Instant, Action)]) -> Outcome {
        run.start_node()?;
        for (at, action) in run.scenario.workloads.iter().chain(faults) {
            run.world.act_at(*at, action.clone());
        }
        run.run_phase(Instant::ZERO + TIME_WITH_FAULTS, |_, _| false)?;
        run.repair()?;
        run.wait_until_idle()?;
        run.audit()
    }

    fn on_event(run: &mut Run<Self>, event: &Event) -> Outcome {
        match event.kind {
            // Records that were committed before a crash have no event of their own. They are in the node's view.
            EventKind::NodeReady { .. } => {
                run.check_nodes()?;
            }
            EventKind::NodeKilled { .. } => {
                let downtime = Duration::from_millis(1 + run.scenario.random.below(3_000));
                run.world.act_at(run.world.now() + downtime, Action::Node(NODE, NodeAction::Start));
            }
            EventKind::NodeStarted { .. } if run.checker.counts.crashes > 0 => run.plan_crash()?,
            _ => {}
        }
        Ok(())
    }

    fn node_views(&self, world: &World) -> Vec<NodeView> {
        world.node(NODE).iter().map(|node| node.view()).collect()
    }
}

impl Run<SingleNode> {
    fn start_node(&mut self) -> Outcome {
        self.log(format!("{:?}", self.scenario.settings));
        let mut random = Random::stream(self.scenario.seed, "node");
        let mut config = node_config(self.scenario.seed, self.scenario.settings.durability);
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
        self.plan_crash()
    }

    fn has_short_offsets_retention(&self) -> bool {
        self.scenario.seed % 5 == 4
    }

    fn plan_crash(&mut self) -> Outcome {
        let scenario = &mut self.scenario;
        if scenario.crashes_left == 0 {
            return Ok(());
        }
        scenario.crashes_left -= 1;
        let calls = match scenario.settings.crash_at_call {
            Some(calls) if self.checker.counts.crashes == 0 => calls,
            _ => 1 + scenario.random.below(400),
        };
        let power = match scenario.settings.crash {
            Crash::Kill => false,
            Crash::Power => true,
            Crash::Never => return Ok(()),
        };
        self.act(Action::Node(NODE, NodeAction::CrashInCalls { calls, power }))
    }

    /// Ends the crashes and disk faults. The plan itself heals the links.
    fn repair(&mut self) -> Outcome {
        self.scenario.crashes_left = 0;
        self.cancel_crash(NODE)?;
        self.act(Action::Node(NODE, NodeAction::HealDisk))
    }

    /// Runs until the cluster is idle. Adds a member to each stuck group, to start the rebalance that the group needs.
    fn wait_until_idle(&mut self) -> Outcome {
        let end = self.world.now() + MAX_RECOVERY_TIME;
        let mut rebalanced: BTreeSet<String> = BTreeSet::new();
        loop {
            let stuck_group = |run: &Self| run.checker.stuck_groups().difference(&rebalanced).next().cloned();
            let is_stuck_or_idle = self
                .run_phase(end, |run, view| stuck_group(run).is_some() || view.is_some_and(|view| run.is_idle(view)))?;
            match stuck_group(self) {
                Some(group) => {
                    self.supervisor.add_member(&mut self.world, &group);
                    rebalanced.insert(group);
                }
                None if is_stuck_or_idle => return Ok(()),
                None => return self.fail_as_busy(&format!("not idle {MAX_RECOVERY_TIME:?} after all faults")),
            }
        }
    }

    /// Reads all records and checks them.
    fn audit(&mut self) -> Outcome {
        let groups = idle::subscriptions(&self.world);
        if self.has_short_offsets_retention() {
            self.run_phase(self.world.now() + Duration::from_secs(75), |_, _| false)?;
        }
        // In most runs the auditors read what the node recovers from its files.
        match (self.scenario.settings.crash, self.scenario.random.below(3)) {
            (Crash::Never, _) | (_, 0) => self.restart_node()?,
            (crash, 1) => self.crash_node(crash)?,
            _ => {}
        }
        let views = self.check_nodes()?;
        let topics: Vec<_> = views.iter().flat_map(idle::user_topics).map(|topic| topic.name.to_string()).collect();
        self.start_auditors(&topics)?;
        let end = self.world.now() + MAX_RECOVERY_TIME;
        let has_read_all =
            self.run_phase(end, |run, view| view.is_some_and(|view| idle::has_no_lag(&run.world, view)))?;
        if !has_read_all {
            return self.fail_as_busy("the auditors could not read everything");
        }
        self.check_audited_records(&groups)
    }

    fn crash_node(&mut self, crash: Crash) -> Outcome {
        let action = if crash == Crash::Power { NodeAction::LosePower } else { NodeAction::Kill };
        self.act(Action::Node(NODE, action))?;
        self.wait_for_node(NodeState::Ready)
    }

    fn restart_node(&mut self) -> Outcome {
        self.act(Action::Node(NODE, NodeAction::Stop))?;
        self.wait_for_node(NodeState::Down)?;
        self.act(Action::Node(NODE, NodeAction::Start))?;
        self.wait_for_node(NodeState::Ready)
    }

    fn wait_for_node(&mut self, state: NodeState) -> Outcome {
        self.run_phase(self.world.now() + MAX_RECOVERY_TIME, |run, _| idle::all_nodes_are(&run.world, state))?;
        Ok(())
    }

    /// Like [`Run::run_until`], but begins with a check. The condition gets no view while the node is down.
    fn run_phase(&mut self, end: Instant, condition: impl Fn(&Self, Option<&NodeView>) -> bool) -> Outcome<bool> {
        if self.world.now() >= Instant::ZERO + TIME_WITH_FAULTS {
            self.check_interval = RECOVERY_CHECK_INTERVAL;
        }
        self.next_check = self.world.now();
        self.run_until(end, |run, views| condition(run, views.first()))
    }

    fn fail_as_busy(&self, problem: &str) -> Outcome {
        let views = self.scenario.node_views(&self.world);
        self.fail(BECOMES_IDLE, format!("{problem}: {}", idle::describe(&self.world, views.first())))
    }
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
