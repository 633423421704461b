//! Runs a set-up through the faults of a challenge, and measures its guarantees.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_base::{Duration, Instant, Random, SmallSort};
use shore_experiment::runner::{Probe, Runner};
use shore_experiment::scenario::Step;
use shore_ledger::MAX_DETAILED;
use shore_sim::{Action, ClientSpec, Event, World};

use super::fault::Faults;
use super::{Challenge, ChallengeError, Change, Observation, Prepared, ProgramException, ProgramLine};
use crate::goal::{ClusterState, History, all_hold};

/// The number of runs in a test on the page. The first run is 1.
pub const RUNS: u32 = 20;
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// A set-up that is ready for its runs.
pub struct Test<'a> {
    challenge: &'a Challenge,
    prepared: Prepared,
    history: History,
}

/// The result of one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunReport {
    /// The seed of the run's faults.
    pub number: u32,
    /// The value of each guarantee.
    pub values: Vec<i64>,
    /// The value of each cost.
    pub costs: Vec<i64>,
    /// What has happened, oldest first.
    pub steps: Vec<RunStep>,
    /// What a program has printed and done, oldest first. Empty for a set-up.
    pub lines: Vec<ProgramLine>,
    /// The first exception of a program.
    pub exception: Option<ProgramException>,
    /// An encoded [`Recording`](shore_history::recording::Recording), which opens where the first guarantee broke.
    pub recording: Rc<[u8]>,
}

/// A line in the report of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RunStep {
    pub at_micros: u64,
    pub kind: StepKind,
    /// CommonMark.
    pub text: String,
}

/// The kind of a line in a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StepKind {
    Fault,
    Note,
    BrokenGuarantee,
}

impl RunReport {
    /// How many guarantees the run has broken. It has passed if there are none.
    pub fn broken_count(&self) -> usize {
        self.steps.iter().filter(|step| step.kind == StepKind::BrokenGuarantee).count()
    }
}

impl<'a> Test<'a> {
    /// Applies changes to the start state.
    pub fn new(challenge: &'a Challenge, changes: &[Change]) -> Result<Self, ChallengeError> {
        let mut history = History::default();
        let prepared = challenge.prepare(changes, |_, events| {
            for event in events {
                history.observe(event);
            }
        })?;
        history.forget_actions();
        history.reference = challenge.reference.iter().find_map(|line| match line.local_action()? {
            Action::Restart(ClientSpec::Streams(spec)) => Some(Rc::new(spec.clone())),
            _ => None,
        });
        Ok(Self { challenge, prepared, history })
    }

    /// The same number gives the same run. Fails if the challenge has a mistake, not if a guarantee is broken.
    pub fn run(&self, number: u32) -> Result<RunReport, ChallengeError> {
        let challenge = self.challenge;
        let Faults { steps, reports } = self.draw_faults(number)?;
        let mut runner = Runner::new(self.prepared.world.clone());
        let begin = runner.world.now();
        let end = begin + challenge.duration;
        let mut judge = Judge {
            challenge,
            end,
            history: self.history.clone(),
            pending_observations: challenge.observations.clone(),
            report: RunReport {
                number,
                values: vec![0; challenge.guarantees.len()],
                costs: vec![0; challenge.costs.len()],
                ..RunReport::default()
            },
        };
        for (at, text) in reports {
            judge.report.steps.push(RunStep { at_micros: (begin + at).as_micros(), kind: StepKind::Fault, text });
        }
        runner.play(&steps, begin, end, &mut judge).map_err(String::from)?;
        let mut report = judge.report;
        report.steps.small_sort_by_key(|step| step.at_micros);
        let first_failure = report.steps.iter().find(|step| step.kind == StepKind::BrokenGuarantee);
        let shown = first_failure.map_or(end, |step| Instant::from_micros(step.at_micros));
        let recording = runner.into_recording(self.prepared.initial_state.clone(), shown).map_err(String::from)?;
        Ok(RunReport { recording: recording.into(), ..report })
    }

    fn draw_faults(&self, number: u32) -> Result<Faults, String> {
        let clients: Vec<_> = self.prepared.world.actor_snapshots().filter_map(|actor| actor.spec).collect();
        let mut faults = Faults::default();
        for (index, fault) in self.challenge.faults.iter().enumerate() {
            fault.draw(Random::stream(number.into(), &format!("fault {index}")), &clients, &mut faults)?;
        }
        faults.steps.small_sort_by_key(|step| step.at);
        let mut times = faults.steps.iter().map(|step| step.at).chain(faults.reports.iter().map(|(at, _)| *at));
        if times.any(|at| at > self.challenge.duration) {
            return Err(format!("a fault of run {number} continues after its end; raise \"seconds:\""));
        }
        Ok(faults)
    }
}

/// Measures the guarantees and the costs of a run.
struct Judge<'a> {
    challenge: &'a Challenge,
    end: Instant,
    history: History,
    pending_observations: Vec<Observation>,
    report: RunReport,
}

impl Probe for Judge<'_> {
    fn interval(&self) -> Duration {
        SAMPLE_INTERVAL
    }

    fn observe(&mut self, _: &World, events: &[Event]) -> Result<(), String> {
        for event in events {
            self.history.observe(event);
        }
        Ok(())
    }

    /// A run must not pass without its fault. If the run has already failed, a refused fault does not matter.
    fn handle_refusal(&mut self, _: &Step, reason: &str) -> Result<(), String> {
        match self.report.broken_count() {
            0 => Err(format!("a fault of run {} is not possible: {reason}", self.report.number)),
            _ => Ok(()),
        }
    }

    fn sample(&mut self, world: &World) -> Result<(), String> {
        let is_end = world.now() >= self.end;
        let cluster = ClusterState::new(world, &self.history);
        if cluster.ledger.records().counts(|_| true).sent > MAX_DETAILED {
            return Err(format!("a run can follow {MAX_DETAILED} records at most; lower the load or shorten the run"));
        }
        let RunReport { values, costs, steps, .. } = &mut self.report;
        let at_micros = world.now().as_micros();
        for observation in
            self.pending_observations.extract_if(.., |observation| all_hold(&mut observation.when, &cluster))
        {
            steps.push(RunStep { at_micros, kind: StepKind::Note, text: observation.text.fill(&cluster) });
        }
        let measures = self.challenge.guarantees.iter().zip(values).chain(self.challenge.costs.iter().zip(costs));
        for (measure, highest) in measures.filter(|(measure, _)| is_end || !measure.is_final) {
            let value = measure.evaluate(&cluster)?;
            if measure.text.is_broken_by(value) && !measure.text.is_broken_by(*highest) {
                steps.push(RunStep { at_micros, kind: StepKind::BrokenGuarantee, text: measure.broken.fill(&cluster) });
            }
            *highest = value.max(*highest);
        }
        Ok(())
    }
}
