//! The learner's changes in a challenge, and the results of the last test.

use std::cmp::Reverse;
use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_base::SmallMap;
use shore_lesson::challenge::{
    ChallengeText, Change, CrashedClient, ProgramException, ProgramLine, RUNS, RunReport, SourceFile,
};

use crate::protocol::{ChallengeUpdate, RunUpdate, Solution};

/// What the page knows about a challenge.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ChallengeState {
    /// The parts of the file that are shown.
    pub text: Rc<ChallengeText>,
    /// The actions that have added the consumers of the start state.
    pub consumers: Vec<String>,
    /// How the learner's cluster differs from the start state.
    pub changes: Rc<[Change]>,
    /// The learner's program. `None` for a set-up, and until the editor has loaded.
    pub source: Option<Rc<SourceFile>>,
    /// What the outside system has done since the learner last pressed Run.
    pub live_rows: Vec<ProgramLine>,
    /// The clients of the set-up that are not running.
    pub crashed: Vec<CrashedClient>,
    /// The topics that were deleted, and exist again.
    pub recreated_topics: Vec<String>,
    /// The last test of the learner's set-up.
    pub test: Option<TestState>,
    /// The test of the reference solution. It begins when the learner's set-up has passed.
    pub reference: Option<TestState>,
    /// The run whose report is shown.
    pub selected_run: Option<u32>,
    /// The run that the stage replays.
    pub open_run: Option<u32>,
    /// The column shows the explanation of a solved challenge.
    pub shows_explanation: bool,
    pub pane: ChallengePane,
}

/// The part of a challenge that a phone shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ChallengePane {
    #[default]
    Task,
    Cluster,
    Code,
}

impl ChallengePane {
    /// The label of its tab. The style sheets use it too.
    pub fn name(self) -> &'static str {
        match self {
            Self::Task => "Task",
            Self::Cluster => "Cluster",
            Self::Code => "Code",
        }
    }
}

/// A test that is running or has ended.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TestState {
    /// The set-up that is tested.
    pub changes: Rc<[Change]>,
    /// The program that is tested.
    pub source: Option<Rc<SourceFile>>,
    /// The finished runs, by number.
    pub runs: SmallMap<u32, Rc<RunReport>>,
    /// Why the test could not continue.
    pub error: Option<Rc<str>>,
    is_stopped: bool,
}

/// A test that has ended, as the browser stores it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SavedTest {
    changes: Rc<[Change]>,
    source: Option<Rc<SourceFile>>,
    pub runs: Vec<RunReport>,
}

/// A change of a [`ChallengeState`].
#[derive(Clone, Debug)]
pub enum ChallengeMsg {
    StartTest,
    StopTest,
    /// Shows the test from before a reload.
    RestoreTest(SavedTest),
    Tested(Solution, RunUpdate),
    SelectRun(u32),
    SetOpenRun(Option<u32>),
    ShowExplanation(bool),
    ShowPane(ChallengePane),
    SetSource(Rc<SourceFile>),
    AddLiveRow(ProgramLine),
    ClearLiveRows,
}

const MAX_LIVE_ROWS: usize = 100;

impl ChallengeState {
    /// The solution that workers should be testing now.
    pub fn solution_under_test(&self) -> Option<Solution> {
        match (&self.test, &self.reference) {
            (Some(test), _) if test.is_running() => {
                Some(test.source.clone().map_or(Solution::Own(test.changes.clone()), Solution::Program))
            }
            (_, Some(reference)) if reference.is_running() => Some(Solution::Reference),
            _ => None,
        }
    }

    /// Whether the learner has changed the set-up since the last test began.
    pub fn is_test_outdated(&self) -> bool {
        self.test.as_ref().is_some_and(|test| test.changes != self.changes || test.source != self.source)
    }

    /// Whether the current set-up has passed all runs.
    pub fn is_solved(&self) -> bool {
        self.test.as_ref().is_some_and(TestState::has_passed) && !self.is_test_outdated()
    }

    /// A finished run of the last test.
    pub fn run(&self, number: Option<u32>) -> Option<&Rc<RunReport>> {
        self.test.as_ref()?.runs.get(&number?)
    }

    pub(super) fn apply(&mut self, update: ChallengeUpdate) {
        match update {
            ChallengeUpdate::Began { text, consumers } => {
                self.text = text;
                self.consumers = consumers;
                self.live_rows.clear();
                self.open_run = None;
            }
            ChallengeUpdate::SetUp { changes, crashed, recreated_topics } => {
                self.recreated_topics = recreated_topics;
                self.crashed = crashed;
                self.changes = changes;
                self.shows_explanation &= self.is_solved();
            }
        }
    }

    pub(super) fn update(&mut self, message: ChallengeMsg) {
        match message {
            ChallengeMsg::StartTest | ChallengeMsg::ShowExplanation(_) => self.pane = ChallengePane::Task,
            ChallengeMsg::SetOpenRun(Some(_)) => self.pane = ChallengePane::Cluster,
            _ => {}
        }
        match message {
            ChallengeMsg::ShowPane(pane) => self.pane = pane,
            ChallengeMsg::StartTest => {
                self.test = Some(TestState {
                    changes: self.changes.clone(),
                    source: self.source.clone(),
                    ..TestState::default()
                });
                self.selected_run = None;
            }
            ChallengeMsg::RestoreTest(SavedTest { changes, source, runs }) => {
                self.test = Some(TestState { changes, source, ..TestState::default() });
                for run in runs {
                    self.apply_to_own_test(RunUpdate::Tested(run.into()));
                }
                self.update(ChallengeMsg::StopTest);
            }
            ChallengeMsg::StopTest => {
                if let Some(test) = &mut self.test {
                    test.is_stopped = true;
                }
            }
            ChallengeMsg::Tested(solution, _) if self.solution_under_test().as_ref() != Some(&solution) => {}
            ChallengeMsg::Tested(Solution::Reference, update) => self.reference.get_or_insert_default().apply(update),
            ChallengeMsg::Tested(_, update) => self.apply_to_own_test(update),
            ChallengeMsg::SetSource(source) => {
                self.source = Some(source);
                self.shows_explanation &= self.is_solved();
            }
            ChallengeMsg::AddLiveRow(row) => {
                if self.live_rows.len() == MAX_LIVE_ROWS {
                    self.live_rows.remove(0);
                }
                self.live_rows.push(row);
            }
            ChallengeMsg::ClearLiveRows => self.live_rows.clear(),
            ChallengeMsg::SelectRun(number) => self.selected_run = Some(number),
            ChallengeMsg::SetOpenRun(number) => {
                self.open_run = number;
                self.selected_run = number.or(self.selected_run);
            }
            ChallengeMsg::ShowExplanation(is_shown) => self.shows_explanation = is_shown,
        }
    }

    fn apply_to_own_test(&mut self, update: RunUpdate) {
        let Some(test) = &mut self.test else { return };
        test.apply(update);
        if test.has_passed() {
            // A program has no costs to compare.
            if self.text.program.is_none() {
                self.reference.get_or_insert_default();
            }
            self.shows_explanation = self.is_solved() && self.open_run.is_none();
        } else if !test.is_running() {
            let worst = test.failed_runs().min_by_key(|run| Reverse(run.broken_count()));
            self.selected_run = self.selected_run.or(worst.map(|run| run.number));
        }
    }
}

impl TestState {
    /// `None` while the test runs, and if it has no results.
    pub fn save(&self) -> Option<SavedTest> {
        let runs = self.runs.values().map(|run| RunReport::clone(run));
        let has_results = !self.is_running() && !self.runs.is_empty();
        has_results.then(|| SavedTest {
            changes: self.changes.clone(),
            source: self.source.clone(),
            runs: runs.collect(),
        })
    }

    /// Whether more runs will finish.
    pub fn is_running(&self) -> bool {
        !self.is_complete() && !self.is_stopped && self.error.is_none()
    }

    /// Whether all runs have finished.
    pub fn is_complete(&self) -> bool {
        self.runs.len() == RUNS as usize
    }

    /// Whether all runs have kept all guarantees.
    pub fn has_passed(&self) -> bool {
        self.is_complete() && self.failed_runs().next().is_none()
    }

    /// In the order of their numbers.
    pub fn failed_runs(&self) -> impl Iterator<Item = &Rc<RunReport>> {
        self.runs.values().filter(|run| run.broken_count() > 0)
    }

    /// The first exception in the failed runs, and the number of failed runs with an exception on the same line.
    pub fn exception(&self) -> Option<(&ProgramException, usize)> {
        let exceptions = || self.failed_runs().filter_map(|run| run.exception.as_ref());
        let first = exceptions().next()?;
        Some((first, exceptions().filter(|other| other.line == first.line).count()))
    }

    /// The highest value of a cost in any run. `None` until all runs have finished.
    pub fn cost(&self, index: usize) -> Option<i64> {
        self.runs.values().map(|run| run.costs[index]).max().filter(|_| self.is_complete())
    }

    fn apply(&mut self, update: RunUpdate) {
        match update {
            RunUpdate::Prepared(changes) => self.changes = changes,
            RunUpdate::Tested(run) => {
                self.runs.insert(run.number, run);
            }
            RunUpdate::Failed(reason) => self.error = Some(reason),
            RunUpdate::Progress(_) | RunUpdate::Compared(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use shore_lesson::challenge::{RunStep, Setting, StepKind};

    use super::*;

    /// `broken` says how many guarantees a run breaks.
    fn finish_runs(state: &mut ChallengeState, broken: impl Fn(u32) -> usize) {
        let step = RunStep { at_micros: 0, kind: StepKind::BrokenGuarantee, text: String::new() };
        for number in (1..=RUNS).rev() {
            let run = RunReport { number, steps: vec![step.clone(); broken(number)], ..RunReport::default() };
            state.update(ChallengeMsg::Tested(Solution::Own(Rc::default()), RunUpdate::Tested(Rc::new(run))));
        }
    }

    fn testing() -> ChallengeState {
        let mut state = ChallengeState::default();
        state.update(ChallengeMsg::StartTest);
        state
    }

    #[test]
    fn the_first_run_with_the_most_broken_guarantees_is_selected() {
        let mut state = testing();
        finish_runs(&mut state, |number| number as usize % 3);
        assert_eq!(state.selected_run, Some(2));
        assert_eq!(state.solution_under_test(), None);
    }

    #[test]
    fn a_stopped_test_ignores_late_runs() {
        let mut state = testing();
        state.update(ChallengeMsg::StopTest);
        finish_runs(&mut state, |_| 0);
        assert!(!state.is_solved());
    }

    #[test]
    fn a_change_outdates_a_passed_test() {
        let mut state = testing();
        finish_runs(&mut state, |_| 0);
        assert!(state.is_solved() && state.shows_explanation);
        assert_eq!(state.solution_under_test(), Some(Solution::Reference));
        let change = Change { setting: Setting::Topic { topic: "new".into() }, from: None, to: Some("1".into()) };
        state.apply(ChallengeUpdate::SetUp {
            changes: [change].into(),
            crashed: Vec::new(),
            recreated_topics: Vec::new(),
        });
        assert!(state.is_test_outdated() && !state.is_solved() && !state.shows_explanation);
    }
}
