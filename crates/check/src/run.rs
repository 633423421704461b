//! The run loop. It advances a world, shows all events and the state of the nodes to the [`Checker`], and stops at the
//! first violation. A [`Scenario`] decides what happens in the world.

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};

use core::time::Duration;
use shore_app::HttpResponse;
use shore_base::{Instant, NodeId, Random};
use shore_broker::NodeView;
use shore_broker::event::Event as NodeEvent;
use shore_sim::{Action, ClientSpec, Event, EventKind, NodeAction, World, WorldOutput};

use crate::auditor::Auditor;
use crate::checker::{BrokenInvariant, Checker, Violation};
use crate::counts::Counts;
use crate::idle::{self, GroupTopics};
use crate::report::RunReport;
use crate::spec::RunSpec;
use crate::supervisor::Supervisor;

/// One kind of run: its nodes and clients, its faults, and the invariants that it adds to those of the [`Checker`].
pub(crate) trait Scenario: Sized {
    /// Begins or ends a fault.
    type Fault: Clone + fmt::Display;

    /// How often the state of the nodes is checked. A check costs as much as a few hundred events.
    const CHECK_INTERVAL: Duration;
    /// Whether each run computes the hash of its trace, which takes time.
    const HASHES_TRACE: bool;

    /// Draws the faults from the seed, each with its time.
    fn plan_faults(&self) -> Vec<(Instant, Self::Fault)>;

    /// Whether any run would fail without this part of the plan, so that shrinking must keep it.
    fn is_required(_fault: &Self::Fault) -> bool {
        false
    }

    /// Starts the nodes and clients, injects these faults, repairs them, and audits the logs.
    fn play(run: &mut Run<Self>, faults: &[(Instant, Self::Fault)]) -> Outcome;

    /// Called for each event, after the checker has seen it.
    fn on_event(run: &mut Run<Self>, event: &Event) -> Outcome;

    /// Called for each response to an HTTP request of the scenario.
    fn on_http_response(&mut self, _number: u32, _response: &HttpResponse) {}

    /// The views of the running nodes.
    fn node_views(&self, world: &World) -> Vec<NodeView>;

    /// Checks the scenario's own invariants about the state of the nodes.
    fn check_views(&mut self, _world: &World, _views: &[NodeView]) -> Vec<BrokenInvariant> {
        Vec::new()
    }

    /// Whether records were lost in a way that Apache Kafka's design allows.
    fn has_allowed_loss(&self) -> bool {
        false
    }
}

/// An error ends the run.
pub(crate) type Outcome<T = ()> = Result<T, Vec<Violation>>;

pub(crate) const BECOMES_IDLE: &str = "55: the cluster becomes idle after all faults are repaired";

pub(crate) struct Run<S> {
    pub scenario: S,
    pub world: World,
    pub checker: Checker,
    pub supervisor: Supervisor,
    pub check_interval: Duration,
    pub next_check: Instant,
    spec: RunSpec,
    uncommitted_auditor: Auditor,
    pub committed_auditor: Auditor,
    /// How many records each producer sends, by name.
    record_limits: BTreeMap<String, u64>,
    log: Vec<String>,
    event_count: u64,
    events: Vec<Event>,
}

impl<S: Scenario> Run<S> {
    pub fn new(spec: RunSpec, scenario: S) -> Self {
        let mut world = World::new(spec.seed);
        if spec.keeps_trace {
            world.keep_trace_lines();
        } else if S::HASHES_TRACE {
            world.start_trace();
        }
        world.subscribe();
        Self {
            scenario,
            world,
            checker: Checker::default(),
            supervisor: Supervisor::new(Random::stream(spec.seed, "supervisor")),
            check_interval: S::CHECK_INTERVAL,
            next_check: Instant::ZERO,
            spec,
            uncommitted_auditor: Auditor::read_uncommitted(),
            committed_auditor: Auditor::read_committed(),
            record_limits: BTreeMap::new(),
            log: Vec::new(),
            event_count: 0,
            events: Vec::new(),
        }
    }

    /// Plays the scenario with these faults, until its end or the first violation.
    pub fn execute(mut self, faults: &[(Instant, S::Fault)]) -> RunReport {
        // A panic is a violation like any other, so that its faults can be shrunk.
        let outcome = catch_unwind(AssertUnwindSafe(|| S::play(&mut self, faults)))
            .unwrap_or_else(|panic| self.fail("nothing panics", panic_message(&*panic)));
        let has_trace = S::HASHES_TRACE || self.spec.keeps_trace;
        let disk_calls = self.world.files().map(|(node, _)| self.world.disk_calls(node)).sum();
        RunReport {
            spec: self.spec,
            violations: outcome.err().unwrap_or_default(),
            trace_hash: has_trace.then(|| self.world.trace_hash()),
            virtual_time: self.world.now(),
            event_count: self.event_count,
            disk_calls,
            counts: Counts { allowed_losses: self.scenario.has_allowed_loss().into(), ..self.checker.counts },
            all_records: self.uncommitted_auditor.read,
            committed_records: self.committed_auditor.read,
            log: self.log,
            trace: self.world.take_trace_lines(),
            events: self.events,
        }
    }

    /// Runs until nothing more is due by `end`, or until the condition is true. The condition is tested with each check
    /// of the nodes. Returns whether it was true.
    pub fn run_until(&mut self, end: Instant, condition: impl Fn(&Self, &[NodeView]) -> bool) -> Outcome<bool> {
        while self.world.next_due().is_some_and(|(at, _)| at <= end) {
            self.world.step();
            self.observe_events()?;
            if self.next_check <= self.world.now() {
                self.next_check = self.world.now() + self.check_interval;
                let views = self.check_nodes()?;
                if condition(self, &views) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Takes an action that the world must accept.
    pub fn act(&mut self, action: Action) -> Outcome {
        self.world.act(action.clone()).unwrap_or_else(|error| panic!("{action}: {error}"));
        self.observe_events()
    }

    /// Postpones a planned crash until after the run.
    pub fn cancel_crash(&mut self, node: NodeId) -> Outcome {
        self.act(Action::Node(node, NodeAction::CrashInCalls { calls: u64::MAX / 2, power: false }))
    }

    pub fn observe_events(&mut self) -> Outcome {
        for event in self.world.events() {
            self.observe(&event)?;
        }
        while let Some(output) = self.world.poll() {
            if let WorldOutput::Http { number, response } = output {
                self.scenario.on_http_response(number, &response);
            }
        }
        self.stop_at_violation()
    }

    fn observe(&mut self, event: &Event) -> Outcome {
        self.event_count += 1;
        if self.spec.keeps_trace {
            self.events.push(event.clone());
        }
        if let Some((node, line)) = log_line(event) {
            self.log(format_args!("node {node}: {line}"));
        }
        self.checker.observe(event);
        self.uncommitted_auditor.observe(event);
        self.committed_auditor.observe(event);
        self.supervisor.observe(&mut self.world, event);
        match &event.kind {
            EventKind::Acted(action) if let Some(Action::Add(ClientSpec::Producer(spec))) = action.downcast_ref() => {
                self.record_limits.extend(spec.limit.map(|limit| (spec.name.clone(), limit)));
            }
            EventKind::NodeBootFailed { node, reason } => {
                return self.fail("nodes start", format!("node {node} cannot start: {reason}"));
            }
            _ => {}
        }
        S::on_event(self, event)
    }

    /// Checks the state of the running nodes, and returns their views.
    pub fn check_nodes(&mut self) -> Outcome<Vec<NodeView>> {
        let views = self.scenario.node_views(&self.world);
        for view in &views {
            self.checker.check_node(self.world.now(), self.world.wall(), view);
        }
        let broken = self.scenario.check_views(&self.world, &views);
        self.checker.report(self.world.now(), broken);
        self.stop_at_violation()?;
        Ok(views)
    }

    /// Whether all clients have finished their work. `view` has the log of each partition's leader.
    pub fn is_idle(&self, view: &NodeView) -> bool {
        self.supervisor.is_idle(self.world.now())
            && self.checker.unfinished_records() == 0
            && idle::is_idle(&self.world, view, &self.record_limits)
    }

    pub fn start_auditors(&mut self, topics: &[String]) -> Outcome {
        self.act(self.uncommitted_auditor.start(topics))?;
        self.act(self.committed_auditor.start(topics))
    }

    /// Compares what the auditors have read with what the clients saw. `groups` had no lag when the cluster was idle.
    pub fn check_audited_records(&mut self, groups: &[GroupTopics]) -> Outcome {
        self.checker.finish(self.world.now(), &self.uncommitted_auditor.read, &self.committed_auditor.read, groups);
        self.stop_at_violation()
    }

    /// Adds a line to the report's log, with the current time.
    pub fn log(&mut self, line: impl fmt::Display) {
        self.log.push(format!("{} {line}", self.world.now()));
    }

    /// Ends the run, even after an allowed loss.
    pub fn fail(&self, invariant: &'static str, details: String) -> Outcome {
        Err(vec![Violation { at: self.world.now(), invariant, details }])
    }

    /// The checker's invariants assume that committed records stay. After an allowed loss, the nodes must only start,
    /// not panic, and bring their replicas in sync.
    fn stop_at_violation(&self) -> Outcome {
        let violations = self.checker.violations();
        if violations.is_empty() || self.scenario.has_allowed_loss() {
            return Ok(());
        }
        Err(violations.to_vec())
    }
}

/// Describes the events that help to understand a failure.
fn log_line(event: &Event) -> Option<(NodeId, String)> {
    match &event.kind {
        EventKind::NodeKilled { node, is_power_loss: true } => Some((*node, "without power".to_owned())),
        EventKind::NodeKilled { node, is_power_loss: false } => Some((*node, "killed".to_owned())),
        EventKind::NodeReady { node } => Some((*node, "ready".to_owned())),
        EventKind::Log { node, line } => Some((*node, line.clone())),
        EventKind::Node { node, event: NodeEvent::AppendRefused { topic, partition, error, message, .. } } => {
            Some((*node, format!("{topic}-{partition} refused {error:?}: {message}")))
        }
        EventKind::Node { node, event: NodeEvent::BecameLeader { topic, partition, leader_epoch, .. } } => {
            Some((*node, format!("{topic}-{partition}: leads epoch {leader_epoch}")))
        }
        EventKind::Node { node, event: NodeEvent::ControllerElected { epoch } } => {
            Some((*node, format!("leads epoch {epoch} of the quorum")))
        }
        _ => None,
    }
}

fn panic_message(panic: &(dyn Any + Send)) -> String {
    let formatted = panic.downcast_ref::<String>().map(String::as_str);
    let literal = panic.downcast_ref::<&str>().copied();
    formatted.or(literal).unwrap_or_default().to_owned()
}
