//! The run loop. It advances a world, shows all events and the state of the nodes to the [`Checker`], and stops at the
//! first violation. The scenario in `cluster` decides what happens in the world.

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};

use shore_base::{Instant, NodeId, Random};
use shore_broker::NodeView;
use shore_broker::event::Event as NodeEvent;
use shore_sim::{Action, ClientSpec, Event, EventKind, World, WorldOutput};

use crate::auditor::Auditor;
use crate::checker::{Checker, Violation};
use crate::cluster::{Cluster, FaultStep};
use crate::counts::Counts;
use crate::idle::{self, GroupTopics};
use crate::report::RunReport;
use crate::spec::RunSpec;
use crate::supervisor::Supervisor;

/// An error ends the run.
pub(crate) type Outcome = Result<(), Vec<Violation>>;

pub(crate) struct Run {
    pub scenario: Cluster,
    pub world: World,
    pub checker: Checker,
    pub supervisor: Supervisor,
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

impl Run {
    pub fn new(spec: RunSpec, scenario: Cluster) -> Self {
        let mut world = World::new(spec.seed);
        if spec.keeps_trace {
            world.keep_trace_lines();
        } else if spec.has_trace_hash() {
            world.start_trace();
        }
        world.subscribe();
        Self {
            scenario,
            world,
            checker: Checker::default(),
            supervisor: Supervisor::new(Random::stream(spec.seed, "supervisor")),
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
    pub fn execute(mut self, faults: &[(Instant, FaultStep)]) -> RunReport {
        // A panic is a violation like any other, so that its faults can be shrunk.
        let outcome = catch_unwind(AssertUnwindSafe(|| self.play(faults)))
            .unwrap_or_else(|panic| self.fail("nothing panics", panic_message(&*panic)));
        let disk_calls = self.world.files().map(|(node, _)| self.world.disk_calls(node)).sum();
        RunReport {
            spec: self.spec,
            violations: outcome.err().unwrap_or_default(),
            trace_hash: self.spec.has_trace_hash().then(|| self.world.trace_hash()),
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

    /// Runs the world until `end`, and checks the nodes periodically.
    pub fn advance_to(&mut self, end: Instant) -> Outcome {
        while self.world.next_due().is_some_and(|(at, _)| at <= end) {
            self.world.step();
            self.observe_events()?;
            if self.next_check <= self.world.now() {
                self.next_check = self.world.now() + self.scenario.check_interval(self.world.now());
                self.check_nodes()?;
            }
        }
        self.world.advance(end);
        Ok(())
    }

    /// Takes an action that the world must accept.
    pub fn act(&mut self, action: Action) -> Outcome {
        self.world.act(action.clone()).unwrap_or_else(|error| panic!("{action}: {error}"));
        self.observe_events()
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
        self.on_event(event);
        Ok(())
    }

    /// Checks the state of the running nodes.
    fn check_nodes(&mut self) -> Outcome {
        let views = self.scenario.node_views(&self.world);
        for view in &views {
            self.checker.check_node(self.world.now(), self.world.wall(), view);
        }
        let broken = self.scenario.check_views(&self.world, &views);
        self.checker.report(self.world.now(), broken);
        self.stop_at_violation()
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

pub(crate) fn panic_message(panic: &(dyn Any + Send)) -> String {
    let formatted = panic.downcast_ref::<String>().map(String::as_str);
    let literal = panic.downcast_ref::<&str>().copied();
    formatted.or(literal).unwrap_or_default().to_owned()
}
