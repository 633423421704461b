//! Runs a lesson: controls the clock as its tasks are done, plays solutions, and saves the run for a reload.

use std::rc::Rc;

use shore_base::{Duration, Instant};
use shore_history::recording::{Recording, VERSION};
use shore_history::timeline::Input;
use shore_lesson::{Lesson, Play, Solver};
use shore_page_model::protocol::{FromWorker, LessonProgress};
use shore_sim::Speed;
use shore_view::message::ErrorText;
use shore_wasm_storage::browser::entropy;

use super::{Cluster, Inner};
use crate::start;

#[derive(Default)]
pub(super) struct LessonRun {
    /// The step and the task that the clock was last set for, and whether that task had failed.
    task: (usize, usize, bool),
    task_speed: Option<u32>,
    /// The lesson has paused the clock, not the learner.
    pub is_pausing: bool,
    solver: Option<Solver>,
    pub has_unsaved_changes: bool,
    acted_at: Option<Instant>,
    saved_at: Instant,
    sent: Option<Rc<LessonProgress>>,
}

/// The time to read a task before "Show me" does it.
const SOLUTION_DELAY: Duration = Duration::from_secs(2);
const ONE_MICROSECOND: Duration = Duration::from_micros(1);
/// Programs can make a run too large for local storage. A reload then continues from an earlier point.
const MAX_SAVED_BYTES: usize = 100_000;
/// Saving continues for this long after an action, so that a reload shows its effects.
/// It then stops, because a reload has to replay all the saved time.
const EFFECT_TIME: Duration = Duration::from_secs(30);
const SAVE_INTERVAL: Duration = Duration::from_millis(500);

impl Cluster {
    /// Runs the cluster of a lesson in memory. Ignores a saved run with another version or another start script.
    pub async fn start_lesson(file: &str, saved: Option<&[u8]>) -> Result<Self, ErrorText> {
        let lesson = Rc::new(Lesson::parse(file)?);
        let saved = saved.and_then(|bytes| Recording::decode(bytes).ok());
        let saved = saved.filter(|saved| saved.version == VERSION && saved.initial_state.script == lesson.start);
        let new_initial_state = || Play::initial_state(&lesson, entropy(), start::wall_time_now());
        let initial_state = saved.as_ref().map_or_else(new_initial_state, |saved| saved.initial_state.clone());
        let started =
            start::start_lesson(lesson.clone(), initial_state).map_err(|reason| format!("in its start, {reason}"))?;
        let cluster = Self::new(start::open_in_memory("").await, started);
        let mut inner = cluster.0.borrow_mut();
        // A rewind to the start of the first step must land before the learner's first action.
        let begin = inner.timeline.world().now() + ONE_MICROSECOND;
        inner.timeline.advance(begin);
        inner.messages.push(FromWorker::Lesson(Rc::new(lesson.text.clone())));
        inner.lesson.is_pausing = inner.is_paused || saved.is_some();
        inner.replay = saved;
        inner.follow_lesson();
        drop(inner);
        Ok(cluster)
    }
}

impl Inner {
    /// Sets the clock for the current task, and takes the due actions of "Show me".
    pub(super) fn follow_lesson(&mut self) {
        let Some(progress) = &self.timeline.watcher().progress else { return };
        let report = progress.report();
        let run = &mut self.lesson;
        let (old_step, _, had_failed) = run.task;
        let task = (report.step, report.task, report.failure.is_some());
        run.has_unsaved_changes |= std::mem::replace(&mut run.task, task) != task;
        if report.step > old_step || (report.failure.is_some() && !had_failed) {
            run.is_pausing = true;
            run.solver = None;
            self.is_paused = true;
            self.until = None;
            self.history_updated_micros = 0;
        }
        let speed = progress.task_text().and_then(|task| task.speed);
        if std::mem::replace(&mut run.task_speed, speed) != speed {
            self.speed = Speed(speed.unwrap_or(1) * 100);
        }
        let now = self.timeline.world().now();
        let solver = run.solver.as_mut();
        if let Some(action) = solver.and_then(|solver| solver.next_action(progress, now, SOLUTION_DELAY))
            && let Err(reason) = self.timeline.input(Input::Act(action))
        {
            self.lesson.solver = None;
            self.respond(0, Err(reason.into()));
        }
    }

    /// The learner has acted, so a clock that the lesson has paused must run again.
    pub(super) fn resume_lesson(&mut self) {
        self.lesson.acted_at = Some(self.timeline.world().now());
        self.lesson.has_unsaved_changes = true;
        if std::mem::take(&mut self.lesson.is_pausing) {
            self.is_paused = false;
        }
    }

    /// Rewinds to the start of the current step, in a new branch.
    pub(super) fn reset_step(&mut self, shows_solution: bool) -> Result<(), String> {
        let begin = self.timeline.watcher().progress.as_ref().ok_or("this is not a lesson")?.step_started_at();
        self.timeline.go_to(begin);
        self.timeline.fork();
        // The check that begins the step comes just after this time.
        self.timeline.advance(begin + ONE_MICROSECOND);
        self.follow_lesson();
        let task = self.timeline.watcher().progress.as_ref().and_then(|progress| progress.task_text());
        self.is_paused = !shows_solution && task.is_some_and(|task| !task.solution.is_empty());
        self.lesson.is_pausing = self.is_paused;
        self.lesson.solver = shows_solution.then(Solver::default);
        self.lesson.has_unsaved_changes = true;
        self.until = None;
        self.screen.jump();
        Ok(())
    }

    /// Gives the learner control of the clock: a pause no longer counts as the lesson's, and "Show me" stops.
    pub(super) fn release_clock(&mut self) {
        self.lesson.is_pausing = false;
        self.lesson.solver = None;
    }

    /// Sends the progress and the run to the page, if they have changed.
    pub(super) fn send_progress(&mut self) {
        let Some(progress) = self.timeline.watcher().progress.as_ref().filter(|_| self.replay.is_none()) else {
            return;
        };
        let report = progress.report().clone();
        let run = &mut self.lesson;
        let progress = Rc::new(LessonProgress { report, is_pausing: run.is_pausing, is_solving: run.solver.is_some() });
        if run.sent.replace(progress.clone()).as_ref() != Some(&progress) {
            self.messages.push(FromWorker::Progress(progress));
        }
        let now = self.timeline.world().now();
        let expects_effects = self.timeline.is_at_end() && run.acted_at.is_some_and(|at| now < at + EFFECT_TIME);
        let is_due = now >= run.saved_at + SAVE_INTERVAL || (self.is_paused && now > run.saved_at);
        run.has_unsaved_changes |= expects_effects && is_due;
        self.save_run();
    }

    /// Sends the page a recording from which a reload continues.
    pub(super) fn save_run(&mut self) {
        if let Some(initial_state) =
            self.initial_state.as_ref().filter(|_| std::mem::take(&mut self.lesson.has_unsaved_changes))
        {
            self.lesson.saved_at = self.timeline.world().now();
            let bytes = Recording::new(initial_state.clone(), &self.timeline).encode().ok();
            self.messages.extend(bytes.filter(|bytes| bytes.len() <= MAX_SAVED_BYTES).map(FromWorker::LessonRun));
        }
    }
}
