//! Runs a set-up through the faults of a challenge, and measures its guarantees.

use std::collections::VecDeque;
use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_base::{Duration, Instant, Random};
use shore_history::recording::Recording;
use shore_ledger::MAX_DETAILED;
use shore_sim::{Action, AddressedAction, ClientSpec, World};

use super::fault::Effect;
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
    /// An encoded [`Recording`], which opens where the first guarantee broke.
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
        let mut run = Run {
            challenge,
            world: self.prepared.world.clone(),
            history: self.history.clone(),
            pending_observations: challenge.observations.clone(),
            actions: Vec::new(),
            report: RunReport {
                number,
                values: vec![0; challenge.guarantees.len()],
                costs: vec![0; challenge.costs.len()],
                ..RunReport::default()
            },
        };
        let begin = run.world.now();
        let end = begin + challenge.duration;
        let mut effects = self.draw_effects(number)?;
        while run.world.now() < end {
            let sample_at = run.world.now() + SAMPLE_INTERVAL;
            while let Some((at, effect)) = effects.pop_front_if(|(at, _)| begin + *at <= sample_at) {
                run.advance(begin + at);
                run.apply(effect)?;
            }
            run.advance(sample_at);
            run.sample(sample_at >= end)?;
        }
        if !effects.is_empty() {
            return Err(format!("a fault of run {number} continues after its end; raise \"seconds:\"").into());
        }
        let first_failure = run.report.steps.iter().find(|step| step.kind == StepKind::BrokenGuarantee);
        let shown = first_failure.map_or(end, |step| Instant::from_micros(step.at_micros));
        let recording = Recording::of_actions(self.prepared.initial_state.clone(), run.actions, end, shown);
        Ok(RunReport { recording: recording.encode().map_err(String::from)?.into(), ..run.report })
    }

    fn draw_effects(&self, number: u32) -> Result<VecDeque<(Duration, Effect)>, String> {
        let clients: Vec<_> = self.prepared.world.actor_snapshots().filter_map(|actor| actor.spec).collect();
        let mut effects = Vec::new();
        for (index, fault) in self.challenge.faults.iter().enumerate() {
            effects.extend(fault.draw(Random::stream(number.into(), &format!("fault {index}")), &clients)?);
        }
        effects.sort_by_key(|(at, _)| *at);
        Ok(effects.into())
    }
}

struct Run<'a> {
    challenge: &'a Challenge,
    world: World,
    history: History,
    pending_observations: Vec<Observation>,
    actions: Vec<(Instant, AddressedAction)>,
    report: RunReport,
}

impl Run<'_> {
    fn advance(&mut self, to: Instant) {
        self.world.advance(to);
        // The disks are modelled, so no output needs handling.
        while self.world.poll().is_some() {}
        for event in self.world.events() {
            self.history.observe(&event);
        }
    }

    fn apply(&mut self, effect: Effect) -> Result<(), String> {
        let now = self.world.now();
        match effect {
            Effect::Report(text) => {
                self.report.steps.push(RunStep { at_micros: now.as_micros(), kind: StepKind::Fault, text })
            }
            Effect::Act(action) => {
                self.actions.push((now, (*action.clone()).into()));
                let result = self.world.act(*action);
                // A run must not pass without its fault. If the run has already failed, ignore a refused fault.
                if self.report.broken_count() == 0 {
                    result
                        .map_err(|reason| format!("a fault of run {} is not possible: {reason}", self.report.number))?;
                }
            }
        }
        Ok(())
    }

    fn sample(&mut self, is_end: bool) -> Result<(), String> {
        let cluster = ClusterState::new(&self.world, &self.history);
        if cluster.ledger.records().counts(|_| true).sent > MAX_DETAILED {
            return Err(format!("a run can follow {MAX_DETAILED} records at most; lower the load or shorten the run"));
        }
        let RunReport { values, costs, steps, .. } = &mut self.report;
        let at_micros = self.world.now().as_micros();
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
