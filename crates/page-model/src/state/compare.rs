//! The state of the Compare view.

use std::rc::Rc;

use shore_experiment::compare::{Comparison, Limits, Results, RunResult, VERSION};
use shore_experiment::scenario::Scenario;
use shore_sim::{Action, ClientAction, GroupAction};
use shore_view::message::{Pricing, decode, encode};

use crate::protocol::{ComparisonSelection, RunScenario, RunUpdate, SavedComparison, SavedResults};

/// The comparisons of a project.
#[derive(Clone, Debug, Default)]
pub struct CompareState {
    /// Oldest first.
    pub entries: Vec<Rc<CompareEntry>>,
    /// The ids of those that the visitor has deleted.
    pub deleted: Vec<u32>,
    /// The workers run while it is set, also if another comparison is shown.
    pub attempt: Option<Attempt>,
    /// Why the comparison of a link cannot be read.
    pub link_error: Option<Rc<str>>,
    /// The run on the stage.
    pub open_run: Option<Rc<RunResult>>,
    /// The id of the one that is shown.
    current: u32,
    /// It starts as soon as its set-up is known.
    starts_by_itself: bool,
    /// Counts the changes. The page compares its state in each frame, and the results are large.
    pub revision: u32,
}

/// A comparison with its results.
#[derive(Clone, Debug, Default)]
pub struct CompareEntry {
    pub id: u32,
    pub comparison: Rc<Comparison>,
    /// The set-up is from a run, a link or a file, so it does not follow the stage.
    pub has_own_set_up: bool,
    pub results: Rc<Results>,
    /// The comparison that has given the results. An edit of its runs makes them outdated.
    pub played: Option<Rc<Comparison>>,
    /// Why its runs have ended early.
    pub error: Option<Rc<str>>,
    /// Its link, its file or its stored results are from a version that plays other runs.
    pub is_from_other_version: bool,
    /// The revision of its last change. 0 while it is as the project has stored it.
    pub revision: u32,
    /// The [`VERSION`] that has played the results.
    played_version: u32,
    /// The titles of the charts that the visitor has chosen.
    charts: Vec<String>,
}

/// One start of the runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Attempt {
    /// Differs from that of all earlier attempts.
    pub number: u32,
    /// The id of the comparison.
    pub id: u32,
    /// The seconds of the scenario that all workers have played.
    pub played_seconds: u32,
}

/// A change of the Compare view. Most apply to the comparison that is shown.
#[derive(Clone, Debug)]
pub enum CompareMsg {
    /// Takes the set-up of the stage, unless the comparison has its own. The first one also takes the run's steps.
    FollowStage(RunScenario),
    /// Adds a comparison with the scenario of a run, and shows it.
    TakeRun(RunScenario),
    /// Shows the comparison of an example or of a link, and starts it.
    Present {
        script: Rc<str>,
        is_link: bool,
    },
    Add {
        comparison: Rc<Comparison>,
        has_own_set_up: bool,
        is_from_other_version: bool,
    },
    Show(u32),
    Delete,
    Edit(Rc<Comparison>),
    /// Lets the set-up follow the stage, and shows the stage.
    EditOnStage,
    Start,
    Stop,
    /// From a worker of the attempt with this number.
    Update(u32, RunUpdate),
    ChooseCharts(Vec<String>),
    SetOpenRun(Option<Rc<RunResult>>),
}

impl PartialEq for CompareState {
    fn eq(&self, other: &Self) -> bool {
        self.revision == other.revision
    }
}

impl CompareState {
    /// The comparison that is shown. `None` until the project has one.
    pub fn current(&self) -> Option<&Rc<CompareEntry>> {
        self.entry(self.current)
    }

    pub fn entry(&self, id: u32) -> Option<&Rc<CompareEntry>> {
        self.entries.iter().find(|entry| entry.id == id)
    }

    /// The attempt of the comparison that is shown.
    pub fn current_attempt(&self) -> Option<Attempt> {
        self.attempt.filter(|attempt| attempt.id == self.current)
    }

    pub(super) fn restore(&mut self, saved: &[(u32, SavedComparison)]) {
        self.revision += 1;
        self.entries.extend(saved.iter().filter_map(|(id, saved)| CompareEntry::restore(*id, saved)).map(Rc::new));
        let shown = saved
            .iter()
            .filter(|(id, _)| self.entry(*id).is_some())
            .max_by_key(|(id, it)| (it.selection != ComparisonSelection::Other, *id));
        self.current = shown.map_or(0, |(id, _)| *id);
    }

    /// The results stay valid, and running workers continue.
    pub(super) fn set_pricing(&mut self, pricing: Pricing) {
        self.revision += 1;
        if let Some(entry) = self.current() {
            self.edit(Comparison { pricing, ..Comparison::clone(&entry.comparison) });
        }
    }

    /// A new comparison begins with `pricing`.
    pub(super) fn update(&mut self, message: CompareMsg, pricing: Pricing) {
        self.revision += 1;
        match message {
            CompareMsg::FollowStage(scenario) => self.read_scenario(&scenario, false, pricing),
            CompareMsg::TakeRun(scenario) => self.read_scenario(&scenario, true, pricing),
            CompareMsg::Present { script, is_link } => match Comparison::parse(&script) {
                Ok(comparison) => {
                    // The project of an example has stored the same comparison.
                    self.entries.clear();
                    self.add(comparison.into(), is_link, Comparison::is_from_other_version(&script));
                    self.starts_by_itself = true;
                }
                Err(error) => self.link_error = Some(error.to_string().into()),
            },
            CompareMsg::Add { comparison, has_own_set_up, is_from_other_version } => {
                self.add(comparison, has_own_set_up, is_from_other_version);
            }
            CompareMsg::Show(id) => self.current = id,
            CompareMsg::Delete => {
                self.attempt.take_if(|attempt| attempt.id == self.current);
                self.entries.retain(|entry| entry.id != self.current);
                self.deleted.push(self.current);
                self.current = self.entries.last().map_or(self.current, |last| last.id);
            }
            CompareMsg::Edit(comparison) => self.edit(Rc::unwrap_or_clone(comparison)),
            CompareMsg::EditOnStage => self.change(self.current, |entry| entry.has_own_set_up = false),
            CompareMsg::Start => self.start(),
            CompareMsg::Stop => self.attempt = None,
            CompareMsg::Update(number, update) => self.apply(number, update),
            CompareMsg::ChooseCharts(charts) => self.change(self.current, |entry| entry.charts = charts),
            CompareMsg::SetOpenRun(run) => self.open_run = run,
        }
    }

    fn add(&mut self, comparison: Rc<Comparison>, has_own_set_up: bool, is_from_other_version: bool) {
        let ids = self.entries.iter().map(|entry| entry.id).chain(self.deleted.iter().copied());
        let id = ids.max().map_or(0, |last| last.saturating_add(1));
        let revision = self.revision;
        let entry =
            CompareEntry { id, comparison, has_own_set_up, is_from_other_version, revision, ..Default::default() };
        self.entries.push(Rc::new(entry));
        self.current = id;
    }

    fn change(&mut self, id: u32, change: impl FnOnce(&mut CompareEntry)) {
        if let Some(entry) = self.entries.iter_mut().find(|entry| entry.id == id).map(Rc::make_mut) {
            entry.revision = self.revision;
            change(entry);
        }
    }

    fn edit(&mut self, edited: Comparison) {
        if self.current().is_none_or(|entry| *entry.comparison == edited) {
            return;
        }
        self.change(self.current, |entry| {
            if let Some(played) = entry.played.as_mut().map(Rc::make_mut) {
                // A limit that is being typed must not turn the verdicts around.
                if played.has_same_runs(&edited) && edited.goals.iter().all(|goal| goal.limit().is_ok()) {
                    *played = Comparison { runs: played.runs, ..edited.clone() };
                }
                played.name.clone_from(&edited.name);
                played.pricing = edited.pricing;
                played.has_all_rows = edited.has_all_rows;
            }
            entry.comparison = Rc::new(edited);
            entry.error = None;
        });
        if self.current_attempt().is_some() && self.current().is_some_and(|entry| entry.is_outdated()) {
            self.attempt = None;
        }
    }

    fn start(&mut self) {
        if self.current().is_some_and(|entry| entry.comparison.check(Limits::Tab).is_ok()) {
            self.attempt = Some(Attempt { number: self.revision, id: self.current, played_seconds: 0 });
            self.change(self.current, |entry| {
                entry.is_from_other_version &= entry.played.is_none();
                entry.played = Some(entry.comparison.clone());
                entry.played_version = VERSION;
                entry.results = Rc::default();
                entry.error = None;
            });
        }
    }

    fn apply(&mut self, number: u32, update: RunUpdate) {
        // A worker that was stopped may have sent it.
        let Some(attempt) = self.attempt.as_mut().filter(|attempt| attempt.number == number) else { return };
        let id = attempt.id;
        match update {
            RunUpdate::Progress(seconds) => attempt.played_seconds += seconds,
            RunUpdate::Compared(run) => {
                self.change(id, |entry| Rc::make_mut(&mut entry.results).runs.push(run));
                let is_complete =
                    |entry: &Rc<CompareEntry>| entry.played.iter().all(|it| entry.results.is_complete(it));
                if self.entry(id).is_none_or(is_complete) {
                    self.attempt = None;
                }
            }
            RunUpdate::Failed(reason) => {
                self.attempt = None;
                self.change(id, |entry| entry.error = Some(reason));
            }
            RunUpdate::Prepared(_) | RunUpdate::Tested(_) => {}
        }
    }

    /// Takes the set-up of the stage. The run becomes a comparison if the visitor has chosen it, or if there is none.
    fn read_scenario(&mut self, RunScenario { stage, run }: &RunScenario, is_chosen: bool, pricing: Pricing) {
        let Ok(mut stage) = Scenario::parse(stage) else { return };
        if self.link_error.is_some() && !is_chosen {
            return;
        }
        let bursts = stage.clone().of_run().steps;
        stage.set_up.take_bursts();
        let run = Scenario::parse(run).unwrap_or_default().of_run();
        let have_producers_left = run.has_failover() && stage.set_up.producers().next().is_none();
        if is_chosen || self.current().is_none() {
            let has_own_set_up = (is_chosen || !run.steps.is_empty()) && !run.set_up.is_same_system(&stage.set_up);
            self.add(
                Rc::new(Comparison { scenario: run.clone(), pricing, ..Comparison::default() }),
                has_own_set_up,
                false,
            );
        }
        if let Some(entry) = self.current().filter(|entry| !entry.has_own_set_up) {
            let mut comparison = Comparison::clone(&entry.comparison);
            let scenario = &mut comparison.scenario;
            if have_producers_left {
                // The stage shows the result of the failover. The system to compare is the one before it.
                scenario.set_up = run.set_up;
                self.change(self.current, |entry| entry.has_own_set_up = true);
            } else if entry.played.is_none() || !scenario.set_up.is_same_system(&stage.set_up) {
                // A reload changes the order of the clients, which must not make the results outdated.
                scenario.set_up = stage.set_up;
                if !scenario.steps.iter().any(|step| changes_load(&step.action())) {
                    for step in bursts {
                        scenario.insert(step);
                    }
                }
            }
            self.edit(comparison);
        }
        if std::mem::take(&mut self.starts_by_itself) {
            self.start();
        }
    }
}

fn changes_load(action: &Action) -> bool {
    matches!(action, Action::Client(_, ClientAction::SetRate { .. }) | Action::Group(GroupAction::ScaleLoad { .. }))
}

impl CompareEntry {
    /// Its name, or a number.
    pub fn title(&self) -> String {
        match self.comparison.name.trim() {
            "" => format!("Comparison {}", self.id.saturating_add(1)),
            name => name.to_owned(),
        }
    }

    /// Whether the results are those of an earlier edit.
    pub fn is_outdated(&self) -> bool {
        self.played.as_ref().is_some_and(|played| !played.has_same_runs(&self.comparison))
    }

    /// Whether a run opens with the figures of the table.
    pub fn can_replay(&self) -> bool {
        self.played_version == VERSION
    }

    /// The titles of the charts.
    pub fn shown_charts(&self) -> Vec<String> {
        let Some(played) = &self.played else { return Vec::new() };
        let titles = self.results.chart_titles(played);
        let is_valid = !self.charts.is_empty() && self.charts.iter().all(|chart| titles.contains(chart));
        if is_valid { self.charts.clone() } else { self.results.default_charts(played) }
    }

    /// Encodes the comparison and its results for the project's store.
    pub fn to_saved(&self, selection: ComparisonSelection) -> SavedComparison {
        let encode_results = |played: &Rc<Comparison>| {
            encode::<SavedResults>(&(self.played_version, played.to_string().into(), Results::clone(&self.results)))
        };
        SavedComparison {
            text: self.comparison.to_string().into(),
            has_own_set_up: self.has_own_set_up,
            selection,
            results: self.played.as_ref().map(encode_results).unwrap_or_default(),
        }
    }

    fn restore(id: u32, saved: &SavedComparison) -> Option<Self> {
        let comparison = Rc::new(Comparison::parse(&saved.text).ok().filter(|_| !saved.text.is_empty())?);
        let mut entry = Self { id, comparison, has_own_set_up: saved.has_own_set_up, ..Self::default() };
        if let Some((version, text, results)) = decode::<SavedResults>(&saved.results)
            && let Ok(played) = Comparison::parse(&text)
            && results.belong_to(&played)
        {
            entry.played = Some(Rc::new(played));
            entry.played_version = version;
            entry.is_from_other_version = version != VERSION;
            entry.results = Rc::new(results);
        }
        Some(entry)
    }
}

#[cfg(test)]
mod tests {
    use shore_experiment::compare::{Goal, Measure};

    use super::*;

    const STAGE: &str = "shore-script 1\ncreate-topic name=orders\nadd-producer name=shop topic=orders\n";

    fn scenario(stage: &str, run: &str) -> RunScenario {
        RunScenario { stage: stage.into(), run: run.into() }
    }

    fn started() -> CompareState {
        let mut state = CompareState::default();
        let script = format!("# Variant: acks=1\n{STAGE}").into();
        state.update(CompareMsg::Present { script, is_link: false }, Pricing::default());
        state.update(CompareMsg::FollowStage(scenario(STAGE, STAGE)), Pricing::default());
        state
    }

    #[test]
    fn after_a_failover_an_earlier_comparison_takes_the_set_up_from_before_it() {
        let run = format!("# Step: 70s fail-over from=east\n{STAGE}add-cluster\n");
        let mut state = started();
        state.read_scenario(&scenario("shore-script 1\nadd-cluster\n", &run), false, Pricing::default());
        assert_eq!(state.current().unwrap().comparison.scenario.set_up, Scenario::parse(&run).unwrap().set_up);
    }

    #[test]
    fn only_an_edit_of_the_runs_stops_them() {
        type Edit = fn(&mut Comparison);
        let cases: [(Edit, bool); 5] = [
            (|it| it.name = "Peak".into(), true),
            (|it| it.variants[0].name = "Fast".into(), true),
            (|it| it.goals.push(Goal::new(Measure::Lost)), true),
            (|it| it.variants[0].settings = "acks=0".into(), false),
            (|it| it.scenario.stored_bytes = 1, false),
        ];
        for (index, (edit, continues)) in cases.into_iter().enumerate() {
            let mut state = started();
            let mut comparison = Comparison::clone(&state.current().unwrap().comparison);
            edit(&mut comparison);
            state.edit(comparison.clone());
            let entry = state.current().unwrap();
            assert_eq!((state.attempt.is_some(), !entry.is_outdated()), (continues, continues), "{index}");
            assert_eq!(entry.played.as_deref() == Some(&comparison), continues, "{index}");
        }
    }

    #[test]
    fn a_run_becomes_a_new_comparison_while_the_first_one_continues() {
        let mut state = started();
        let run = format!("# Step: 70s kill-node node=1\n{STAGE}");
        state.update(CompareMsg::TakeRun(scenario(STAGE, &run)), Pricing::default());
        let steps = Vec::from_iter(state.entries.iter().map(|entry| entry.comparison.scenario.steps.len()));
        assert_eq!((steps, state.current().unwrap().title()), (vec![0, 1], "Comparison 2".to_owned()));
        assert_eq!((state.attempt.map(|attempt| attempt.id), state.current_attempt()), (Some(0), None));
    }
}
