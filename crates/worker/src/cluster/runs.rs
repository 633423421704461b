//! The runs of a project: keeps the journal up to date, rebuilds the history after a reload, and begins other runs.

use gloo::timers::future::TimeoutFuture;
use shore_base::Collect;
use shore_base::Instant;
use shore_experiment::project::{Journal, Obstacle};
use shore_experiment::scenario::{Scenario, SetUp};
use shore_history::rebuild::{Progress, Rebuild};
use shore_history::recording::{InitialState, Recording};
use shore_page_model::protocol::{FromWorker, ProjectCommand, ProjectDetails, ProjectUpdate, RunChoice, RunScenario};
use shore_view::capture::history::EventMarks;
use shore_view::capture::queries;
use shore_view::capture::records::RecoveredLogs;
use shore_view::message::{Details, LEFT_OUT, decode};
use shore_wasm_storage::browser::now_micros;

use super::{Cluster, Inner, PageWatcher, new_timeline};
use crate::{port, start};

/// The file of the journal with the first encoded `SavedComparison`. The others have a dot and their id after it.
pub const COMPARISON_FILE: &str = "comparison";
/// The file of the journal that is not empty during a rolling restart, so that a reload can say that it has ended it.
pub(super) const RESTART_FILE: &str = "rolling-restart";
/// The first frames after a reload come before the rebuild.
const REBUILD_DELAY_MICROS: u64 = 400_000;
/// Longer than an iteration, so that the rebuild catches up with a cluster that uses all its time.
const REBUILD_SLICE_MICROS: u64 = 30_000;
/// How often the outcome and the set-up of the run are stored while the clock runs.
const DESCRIBE_INTERVAL_MICROS: u64 = 1_000_000;

/// The rebuild of the history from before a reload.
pub(super) enum Rebuilding {
    /// `journal` ends with the reload.
    Waiting {
        journal: Journal,
        since_micros: u64,
    },
    Running {
        rebuild: Box<Rebuild<PageWatcher>>,
        initial_state: InitialState,
        marks: EventMarks,
    },
}

impl Cluster {
    /// Returns the recording of a run that must begin in a new project.
    pub fn project_command(&self, id: u32, command: ProjectCommand) -> Result<Option<Recording>, String> {
        let mut inner = self.0.borrow_mut();
        inner.update_journal(true);
        let current = inner.timeline.branch_number();
        let message = match command {
            ProjectCommand::ListRuns => {
                FromWorker::ProjectDetails { id, details: ProjectDetails::Runs(inner.journal.summaries().into()) }
            }
            ProjectCommand::ShareRun(run) => {
                let set_up = Scenario::parse(&inner.journal.log(run))?.set_up;
                let share = queries::share(inner.journal.recording(run), set_up.brokers, set_up.script());
                FromWorker::Details { id, details: Box::new(Details::Share(share)) }
            }
            ProjectCommand::ReadScenario(number) => {
                let stage = Scenario { set_up: inner.shown_set_up(), ..Scenario::default() }.to_string().into();
                let run = inner.journal.log(number.unwrap_or(current)).into();
                FromWorker::ProjectDetails { id, details: ProjectDetails::Scenario(RunScenario { stage, run }) }
            }
            ProjectCommand::KeepComparison(id, bytes) => {
                inner.journal.write(&comparison_file(id), bytes);
                self.schedule_iteration(inner, shore_base::Duration::ZERO);
                return Ok(None);
            }
            ProjectCommand::Begin(choice) => {
                let elsewhere = inner.choose_run(choice)?;
                self.schedule_iteration(inner, shore_base::Duration::ZERO);
                return Ok(elsewhere);
            }
            ProjectCommand::Create { .. } | ProjectCommand::SaveFile { .. } => unreachable!("the worker handles these"),
        };
        port::post(&message);
        Ok(None)
    }

    /// Another run replaces the disks, and only the rebuild can show that the current run can be replayed without them.
    pub async fn wait_for_rebuild(&self) {
        if self.0.borrow().rebuilding.is_some() {
            self.0.borrow_mut().respond(0, Ok("The run starts when the history has been rebuilt.".to_owned()));
        }
        while self.0.borrow().rebuilding.is_some() {
            TimeoutFuture::new(20).await;
        }
    }

    /// Tells a page that has just opened the cluster which comparisons it has.
    pub(super) fn send_comparison(&self) {
        let inner = self.0.borrow();
        if !inner.challenge.is_replay {
            let id_of = |name: &str| name.strip_prefix(COMPARISON_FILE)?.strip_prefix('.')?.parse().ok();
            let ids = inner.journal.files().files().filter_map(|entry| id_of(entry.file.base_name())).chain([0]);
            let read = |id| Some((id, decode(&inner.journal.read(&comparison_file(id))?)?));
            let saved = ids.collect_set().into_iter().filter_map(read).collect();
            port::post(&FromWorker::Project(ProjectUpdate::Comparisons(saved)));
        }
    }
}

fn comparison_file(id: u32) -> String {
    if id == 0 { COMPARISON_FILE.to_owned() } else { format!("{COMPARISON_FILE}.{id}") }
}

impl Inner {
    /// With `is_exact`, the outcome and the set-up are updated however recent they are.
    pub(super) fn update_journal(&mut self, is_exact: bool) {
        // A replay has not reached its end, and a test run belongs to no project.
        if self.replay.is_some() || self.challenge.is_replay {
            return;
        }
        let before = (self.journal.revision(), self.journal.end().0);
        self.journal.update(&self.timeline, start::wall_time_now());
        let has_changed = before != (self.journal.revision(), self.journal.end().0);
        let has_stopped = self.is_paused && (has_changed || self.described_at.1 != self.timeline.end());
        if has_stopped {
            self.journal.request_write();
        }
        if is_exact || has_stopped || now_micros() - self.described_at.0 > DESCRIBE_INTERVAL_MICROS {
            self.described_at = (now_micros(), self.timeline.end());
            let world = self.timeline.last_world();
            let PageWatcher { observer, log, .. } = self.timeline.last_watcher();
            let status = world.rolling_restart_status().unwrap_or_default();
            if self.journal.read(RESTART_FILE).unwrap_or_default() != status {
                self.journal.write(RESTART_FILE, status.to_owned());
            }
            self.journal.describe(world, log.to_text(|| SetUp::of(world, observer)));
        }
    }

    fn shown_set_up(&self) -> SetUp {
        SetUp::of(self.timeline.world(), &self.timeline.watcher().observer)
    }

    /// Returns the recording if the run cannot begin in this project.
    fn choose_run(&mut self, choice: RunChoice) -> Result<Option<Recording>, String> {
        if self.replay.is_some() {
            return Err("A run is being replayed. Try again when that has ended.".to_owned());
        }
        let current = self.timeline.branch_number();
        let recording = match choice {
            RunChoice::Stored(run) if self.timeline.branches().iter().any(|branch| branch.number == run) => {
                self.commands.push((0, shore_page_model::protocol::Command::ShowBranch(run)));
                self.resumes_at_end = false;
                self.commands.push((0, shore_page_model::protocol::Command::GoTo { micros: u64::MAX }));
                return Ok(None);
            }
            RunChoice::Stored(run) => {
                let obstacle = self.journal.obstacle(run);
                let recording = self.journal.recording(run).filter(|_| obstacle.is_none());
                recording.ok_or_else(|| obstacle.unwrap_or(Obstacle::OtherVersion).explain(run))?
            }
            RunChoice::Again(run) => {
                let Scenario { set_up, steps, end, .. } = Scenario::parse(&self.journal.log(run))?.of_run();
                let actions: Vec<_> =
                    steps.iter().map(|step| (Instant::ZERO + step.at, step.addressed_action())).collect();
                let end = if actions.is_empty() { Instant::ZERO } else { Instant::ZERO + end };
                Recording::of_actions(start::initial_state_of(&set_up), actions, end, end)
            }
            RunChoice::SameSetUp(ref settings) => {
                Recording::of_initial_state(start::initial_state_of(&self.shown_set_up().with_settings(settings)?))
            }
            RunChoice::FromStart => Recording::of_initial_state(
                self.journal.first_initial_state().map_or_else(start::demo_initial_state, start::renewed),
            ),
        };
        // The disks of a run that cannot be replayed are the only copy of its records.
        if self.journal.obstacle(current).is_some() {
            return Ok(Some(recording));
        }
        let started = start::start_world(recording.initial_state.clone())?;
        let stored = if let RunChoice::Stored(run) = choice { Some(run) } else { None };
        let is_from_set_up = matches!(choice, RunChoice::SameSetUp(_));
        self.next_run = Some(NextRun { started, recording, stored, is_from_set_up });
        Ok(None)
    }

    /// Replaces the timeline. This waits for the start of an iteration, because a failed write rolls the timeline back.
    pub(super) fn begin_next_run(&mut self) {
        let Some(NextRun { started, recording, stored, is_from_set_up }) = self.next_run.take() else { return };
        self.update_journal(true);
        let number = self.journal.next_number();
        self.initial_state = started.initial_state;
        self.timeline = new_timeline(started.world, started.watcher);
        self.timeline.set_numbers(number, number + 1);
        self.replace_marks(EventMarks::default());
        self.recovered = RecoveredLogs::default();
        self.pending_commands.clear();
        self.until = None;
        self.is_paused = false;
        self.journal.follow_from_start(&recording.initial_state);
        self.replayed_run = stored;
        self.replay = Some(recording).filter(Recording::has_history);
        self.handle_branch_change();
        if self.replay.is_none() {
            let mut notice = format!("Run {number} has started. The tab Runs has the earlier ones.");
            notice.extend(is_from_set_up.then(|| format!(" {LEFT_OUT}")));
            self.respond(0, Ok(notice));
        }
    }

    /// Gives a replayed run its number back, unless the replay was cut short or has diverged.
    pub(super) fn adopt_replayed_run(&mut self, is_complete: bool) {
        let (Some(run), Some(initial_state)) = (self.replayed_run.take().filter(|_| is_complete), &self.initial_state)
        else {
            return;
        };
        if self.journal.follow_replay(run, initial_state, &self.timeline) {
            let marks = self.marks.remove(&self.branch).unwrap_or_default();
            self.timeline.set_numbers(run, self.journal.next_number());
            self.replace_marks(marks);
            self.branch = run;
        } else {
            self.journal.mark_diverged(run);
            self.respond(0, Err(Obstacle::Diverged.explain(run)));
        }
    }

    fn replace_marks(&mut self, mut marks: EventMarks) {
        marks.record(&self.timeline.last_watcher().observer);
        self.marks = [(self.timeline.branch_number(), marks)].into();
        self.screen.jump();
        self.history_updated_micros = 0;
    }

    /// Replays a slice of the earlier history. Everything in the timeline must be stored, so that it cannot roll back.
    pub(super) fn continue_rebuild(&mut self) {
        let progress = match self.rebuilding.as_mut().filter(|_| !self.is_suspended) {
            None => return,
            Some(Rebuilding::Waiting { since_micros, .. }) if now_micros() < *since_micros + REBUILD_DELAY_MICROS => {
                return;
            }
            Some(Rebuilding::Waiting { journal, .. }) => {
                self.rebuilding = start_rebuild(journal);
                if self.rebuilding.is_some() { Progress::Working } else { Progress::Diverged }
            }
            Some(Rebuilding::Running { rebuild, marks, .. }) => {
                let deadline = now_micros() + REBUILD_SLICE_MICROS;
                let mut progress = Progress::Working;
                while progress == Progress::Working && now_micros() < deadline {
                    progress = rebuild.advance(&self.timeline);
                    marks.truncate(&rebuild.timeline().watcher().observer);
                    marks.record(&rebuild.timeline().watcher().observer);
                }
                progress
            }
        };
        let run = self.timeline.branch_number();
        match (progress, self.rebuilding.take_if(|_| progress != Progress::Working)) {
            (Progress::CaughtUp, Some(Rebuilding::Running { rebuild, initial_state, marks })) => {
                self.update_journal(false);
                self.timeline = rebuild.finish(&self.timeline);
                self.journal.follow_replay(run, &initial_state, &self.timeline);
                self.initial_state = Some(initial_state);
                self.replace_marks(marks);
            }
            (Progress::Diverged, _) => {
                self.journal.mark_diverged(run);
                self.respond(0, Ok(Obstacle::Diverged.explain(run)));
            }
            _ => {}
        }
    }

    pub(super) fn rebuilt_percent(&self) -> Option<u32> {
        Some(match self.rebuilding.as_ref()? {
            Rebuilding::Waiting { .. } => 0,
            Rebuilding::Running { rebuild, .. } => {
                (rebuild.timeline().end().steps * 100 / self.timeline.end().steps.max(1)).min(99) as u32
            }
        })
    }
}

/// A run that replaces the current one in the next iteration.
pub(super) struct NextRun {
    started: start::Started,
    recording: Recording,
    /// Its number, if it is a stored run.
    stored: Option<u32>,
    /// It begins with the set-up of the stage.
    is_from_set_up: bool,
}

fn start_rebuild(journal: &Journal) -> Option<Rebuilding> {
    let recording = journal.recording(journal.current()?)?;
    let initial_state = recording.initial_state.clone();
    let started = start::start_world(initial_state.clone()).ok()?;
    let rebuild = Box::new(Rebuild::new(new_timeline(started.world, started.watcher), recording));
    Some(Rebuilding::Running { rebuild, initial_state, marks: EventMarks::default() })
}
