//! The state of the Compare view.

use std::rc::Rc;

use shore_experiment::compare::{Comparison, Results};
use shore_experiment::scenario::Scenario;
use shore_history::recording::VERSION;
use shore_sim::{Action, ClientAction};
use shore_view::message::{Pricing, decode, encode};

use crate::protocol::{CompareUpdate, RunScenario, SavedComparison, SavedResults};

/// The comparison of a project, and its results.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CompareState {
    /// `None` until the project has one.
    pub comparison: Option<Rc<Comparison>>,
    /// The set-up is from a run or a link, so it does not follow the stage.
    pub has_own_set_up: bool,
    pub results: Rc<Results>,
    /// The comparison that has given the results. An edit makes them outdated.
    pub played: Option<Rc<Comparison>>,
    /// Counts the starts. The workers run while it is set.
    pub attempt: Option<u32>,
    /// The seconds of the cluster's time that all workers have played.
    pub played_seconds: u32,
    pub error: Option<Rc<str>>,
    /// The charts that the visitor has chosen.
    pub charts: Option<[usize; 2]>,
    /// The variant and the number of the run on the stage.
    pub open_run: Option<(usize, u32)>,
    /// The link or the stored results are from a version that plays other runs.
    pub is_from_other_version: bool,
    /// It starts as soon as its set-up is known.
    starts_by_itself: bool,
    attempts: u32,
}

/// A change of the Compare view.
#[derive(Clone, Debug)]
pub enum CompareMsg {
    /// Takes the set-up of the stage, unless the comparison has its own. A new comparison also takes the run's steps.
    FollowStage(RunScenario),
    /// Replaces the scenario with that of a run, and shows it.
    TakeRun(RunScenario),
    /// Shows the comparison of an example or of a link, and starts it.
    Present {
        script: Rc<str>,
        is_link: bool,
    },
    Edit(Rc<Comparison>),
    /// Lets the set-up follow the stage, and shows the stage.
    EditOnStage,
    Start,
    Stop,
    Update(CompareUpdate),
    ChooseCharts([usize; 2]),
    SetOpenRun(Option<(usize, u32)>),
}

impl CompareState {
    /// Whether the results are those of an earlier edit.
    pub fn is_outdated(&self) -> bool {
        let is_same = |(played, edited): (&Rc<Comparison>, &Rc<Comparison>)| {
            (&played.scenario, &played.variants) == (&edited.scenario, &edited.variants)
        };
        !self.played.as_ref().zip(self.comparison.as_ref()).is_none_or(is_same)
    }

    /// The indexes of the two charts.
    pub fn shown_charts(&self) -> [usize; 2] {
        let count = self.results.chart_titles().len();
        self.charts.filter(|charts| charts.iter().all(|chart| *chart < count)).unwrap_or(self.results.default_charts())
    }

    /// What the project stores. `None` while it has no comparison.
    pub fn to_saved(&self, is_shown: bool) -> Option<SavedComparison> {
        let encode_results = |played: &Rc<Comparison>| {
            encode::<SavedResults>(&(VERSION, played.to_string().into(), Results::clone(&self.results)))
        };
        Some(SavedComparison {
            text: self.comparison.as_ref()?.to_string().into(),
            has_own_set_up: self.has_own_set_up,
            is_shown,
            results: self.played.as_ref().map(encode_results).unwrap_or_default(),
        })
    }

    /// Whether [`CompareMsg::TakeRun`] would discard steps or a set-up that only this comparison has.
    pub fn would_lose_work(&self, scenario: &RunScenario) -> bool {
        let Some(comparison) = &self.comparison else { return false };
        let own = &comparison.scenario;
        let run = Scenario::parse(&scenario.run).unwrap_or_default().of_run();
        let loses_steps = own.steps.iter().any(|step| !run.steps.contains(step));
        loses_steps || (self.has_own_set_up && !own.set_up.is_same_system(&run.set_up))
    }

    pub(super) fn restore(&mut self, saved: &SavedComparison) {
        self.comparison = Comparison::parse(&saved.text).ok().map(Rc::new);
        self.has_own_set_up = saved.has_own_set_up;
        let results = decode::<SavedResults>(&saved.results).filter(|(version, ..)| *version == VERSION);
        if let Some((_, text, results)) = results
            && let Ok(played) = Comparison::parse(&text)
            && results.belong_to(&played)
        {
            self.played = Some(Rc::new(played));
            self.results = Rc::new(results);
        }
    }

    /// Takes the set-up of the stage. The run becomes the scenario if the visitor has chosen it, or if there is none.
    /// A new comparison begins with `pricing`.
    fn read_scenario(&mut self, RunScenario { stage, run }: &RunScenario, is_chosen: bool, pricing: Pricing) {
        let Ok(mut stage) = Scenario::parse(stage) else { return };
        let mut comparison =
            self.comparison.as_deref().cloned().unwrap_or_else(|| Comparison { pricing, ..Comparison::default() });
        let bursts = stage.clone().of_run().steps;
        stage.set_up.take_bursts();
        let run = Scenario::parse(run).unwrap_or_default().of_run();
        let have_producers_left = run.has_failover() && stage.set_up.producers().next().is_none();
        if is_chosen || self.comparison.is_none() {
            comparison.scenario = run;
            let has_steps = !comparison.scenario.steps.is_empty();
            self.has_own_set_up = (is_chosen || has_steps) && !comparison.scenario.set_up.is_same_system(&stage.set_up);
        } else if have_producers_left && !self.has_own_set_up {
            // The stage shows the result of the failover. The system to compare is the one before it.
            comparison.scenario.set_up = run.set_up;
            self.has_own_set_up = true;
        }
        if !self.has_own_set_up {
            let scenario = &mut comparison.scenario;
            scenario.set_up = stage.set_up;
            let mut actions = scenario.steps.iter().map(|step| step.action());
            if !actions.any(|action| matches!(action, Action::Client(_, ClientAction::SetRate { .. }))) {
                for step in bursts {
                    scenario.insert(step);
                }
            }
        }
        self.edit(Rc::new(comparison));
        if std::mem::take(&mut self.starts_by_itself) {
            self.update(CompareMsg::Start, pricing);
        }
    }

    /// The results stay valid, and running workers continue.
    pub(super) fn set_pricing(&mut self, pricing: Pricing) {
        for comparison in self.comparison.iter_mut().chain(&mut self.played) {
            Rc::make_mut(comparison).pricing = pricing;
        }
    }

    fn edit(&mut self, comparison: Rc<Comparison>) {
        if self.comparison.as_ref() != Some(&comparison) {
            self.comparison = Some(comparison);
            self.attempt = None;
            self.error = None;
        }
    }

    pub(super) fn update(&mut self, message: CompareMsg, pricing: Pricing) {
        match message {
            CompareMsg::FollowStage(scenario) => self.read_scenario(&scenario, false, pricing),
            CompareMsg::TakeRun(scenario) => self.read_scenario(&scenario, true, pricing),
            CompareMsg::Present { script, is_link } => {
                self.comparison = Comparison::parse(&script)
                    .map_err(|error| self.error = Some(error.to_string().into()))
                    .ok()
                    .map(Rc::new);
                self.has_own_set_up = is_link;
                self.is_from_other_version = Comparison::is_from_other_version(&script);
                self.starts_by_itself = self.comparison.is_some();
            }
            CompareMsg::Edit(comparison) => self.edit(comparison),
            CompareMsg::EditOnStage => self.has_own_set_up = false,
            CompareMsg::Start if self.comparison.as_ref().is_some_and(|comparison| comparison.check().is_ok()) => {
                self.attempts += 1;
                self.attempt = Some(self.attempts);
                self.played = self.comparison.clone();
                self.results = Rc::default();
                self.played_seconds = 0;
                self.error = None;
            }
            CompareMsg::Start | CompareMsg::Stop => self.attempt = None,
            // A worker that was stopped may have sent it.
            CompareMsg::Update(_) if self.attempt.is_none() => {}
            CompareMsg::Update(CompareUpdate::Progress(seconds)) => self.played_seconds += seconds,
            CompareMsg::Update(CompareUpdate::Run(run)) => {
                Rc::make_mut(&mut self.results).runs.push(run);
                let total = self.played.as_ref().map_or(0, |played| played.schedule().len());
                self.attempt.take_if(|_| self.results.runs.len() >= total);
            }
            CompareMsg::Update(CompareUpdate::Failed(reason)) => {
                self.attempt = None;
                self.error = Some(reason);
            }
            CompareMsg::ChooseCharts(charts) => self.charts = Some(charts),
            CompareMsg::SetOpenRun(run) => self.open_run = run,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scenario(stage: &str, run: &str) -> RunScenario {
        RunScenario { stage: stage.into(), run: run.into() }
    }

    #[test]
    fn after_a_failover_an_earlier_comparison_takes_the_set_up_from_before_it() {
        let single = "shore-script 1\nadd-producer name=shop topic=orders\n";
        let run = format!("# Step: 70s fail-over from=east\n{single}add-cluster\n");
        let mut state = CompareState::default();
        state.read_scenario(&scenario(single, single), false, Pricing::default());
        state.read_scenario(&scenario("shore-script 1\nadd-cluster\n", &run), false, Pricing::default());
        assert_eq!(state.comparison.unwrap().scenario.set_up, Scenario::parse(&run).unwrap().set_up);
    }
}
