//! A lesson that is being played: its cluster, the learner's progress, and the solution.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_base::{Duration, Instant, WallTime};
use shore_history::recording::InitialState;
use shore_history::timeline::Watcher;
use shore_sim::{Action, AddressedAction, Event, EventKind, StartError, World};

use crate::goal::{ClusterState, Goal, History, all_hold};
use crate::lesson::{Failure, Lesson, Task, TaskText};
use crate::near_miss::find_near_miss;
use crate::target;

/// A lesson after its start script.
pub struct Play {
    /// The cluster after the lesson's start script.
    pub world: World,
    /// Watches the world, and rewinds with it.
    pub progress: Progress,
}

/// Checks the tasks of a lesson, one after the other. A task that is done stays done.
#[derive(Clone)]
pub struct Progress {
    lesson: Rc<Lesson>,
    history: History,
    /// The goals of the current task, and those that make it fail. They remember what has held so far.
    until: Vec<Goal>,
    task_failures: Vec<Failure>,
    lesson_failures: Vec<Failure>,
    /// The time of the learner's last action during the current task.
    acted_at: Option<Instant>,
    /// The feedback on the learner's last action, if it had a typing error.
    near_miss: Option<String>,
    report: ProgressReport,
    step_started_at: Instant,
    task_started_at: Instant,
}

/// The progress as the page shows it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProgressReport {
    /// The index of the current step, or the number of steps at the end.
    pub step: usize,
    /// The index of the current task.
    pub task: usize,
    /// The pages up to the current step. Each has the figures of the moment at which its step began.
    pub pages: Vec<Rc<Page>>,
    /// The `status:` of the current task, with its figures filled in.
    pub status: String,
    /// The controls of the current task. The page highlights the last one that it shows.
    pub highlights: Vec<String>,
    /// Why the current task can no longer be done.
    pub failure: Option<String>,
}

/// The text of a step or of "What happened", with the figures of this run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page {
    /// CommonMark.
    pub text: String,
    /// The targets, or `None` for one that is not in the cluster.
    pub callouts: Vec<Option<String>>,
}

/// Takes the actions of the solution.
#[derive(Default)]
pub struct Solver {
    /// The step and the task, and how many of that task's actions were taken.
    taken: ((usize, usize), usize),
}

/// The real time after which a task counts as stalled, probably by a change that the lesson does not expect.
const STALL_TIME: Duration = Duration::from_secs(45);
const STALL_NOTICE: &str = "If you have done this and nothing happens, check your values. *Reset* undoes other changes that may be in the way.";

shore_base::message_error! {
    /// Why a challenge or an incident does not let the learner do something.
    pub struct NotPermitted;
}

impl Play {
    /// The cluster of a lesson. `wall` is the time of day at its start.
    pub fn initial_state(lesson: &Lesson, seed: u64, wall: WallTime) -> InitialState {
        InitialState { script: lesson.start.clone(), ..lesson.text.header.empty_initial_state(seed, wall) }
    }

    /// Starts the cluster and runs the start script. `on_events` gets all events.
    pub fn start(
        lesson: Rc<Lesson>,
        initial_state: &InitialState,
        mut on_events: impl FnMut(&World, &[Event]),
    ) -> Result<Self, StartError> {
        let mut history = History::default();
        let world = initial_state.start(|world, events| {
            for event in events {
                history.observe(event);
            }
            on_events(world, events);
        })?;
        history.forget_actions();
        let now = world.now();
        let mut progress = Progress {
            lesson_failures: lesson.failures.clone(),
            lesson,
            history,
            until: Vec::new(),
            task_failures: Vec::new(),
            acted_at: None,
            near_miss: None,
            report: ProgressReport::default(),
            step_started_at: now,
            task_started_at: now,
        };
        progress.begin_task(&world);
        progress.update_status(&ClusterState::new(&world, &progress.history.clone()));
        Ok(Self { world, progress })
    }
}

impl Watcher for Progress {
    fn observe(&mut self, world: &World, events: &[Event]) {
        for event in events {
            self.history.observe(event);
            let EventKind::Acted(action) = &event.kind else { continue };
            // An action on the second cluster has another type.
            let own_action = action.downcast_ref();
            if !matches!(own_action, Some(Action::Clock(_))) {
                self.acted_at = Some(world.now());
                self.near_miss = own_action.and_then(|action| find_near_miss(action, &self.until));
            }
        }
    }

    fn check(&mut self, world: &World) {
        while !self.is_done() && self.report.failure.is_none() {
            let history = std::mem::take(&mut self.history);
            let is_task_done = self.check_task(&ClusterState::new(world, &history));
            self.history = history;
            if !is_task_done {
                return;
            }
            self.finish_task(world);
        }
    }
}

/// Returns the reason of the first failure that holds.
fn find_failure(failures: &mut [Failure], cluster: &ClusterState) -> Option<String> {
    failures.iter_mut().find_map(|failure| all_hold(&mut failure.goals, cluster).then(|| failure.reason.clone()))
}

impl Progress {
    /// The result of the latest check.
    pub fn report(&self) -> &ProgressReport {
        &self.report
    }

    /// Whether the learner has finished all steps.
    pub fn is_done(&self) -> bool {
        self.report.step == self.lesson.tasks.len()
    }

    /// The time of the check that has finished the previous step.
    pub fn step_started_at(&self) -> Instant {
        self.step_started_at
    }

    /// The current task, or `None` at the end of the lesson.
    pub fn task_text(&self) -> Option<&TaskText> {
        self.lesson.text.steps.get(self.report.step)?.tasks.get(self.report.task)
    }

    fn task(&self) -> Option<&Task> {
        self.lesson.tasks.get(self.report.step)?.get(self.report.task)
    }

    /// Returns whether the current task is done. Otherwise it updates the status and the failure.
    fn check_task(&mut self, cluster: &ClusterState) -> bool {
        let is_met = all_hold(&mut self.until, cluster);
        self.report.failure = find_failure(&mut self.lesson_failures, cluster).or_else(|| match is_met {
            true => self.failure_of_next_step(cluster),
            false => find_failure(&mut self.task_failures, cluster),
        });
        let is_done = is_met && self.report.failure.is_none();
        if !is_done {
            self.update_status(cluster);
        }
        is_done
    }

    /// During a step's last task, the failure with which the next step would begin. It must be reported now, because
    /// rewinding to the start of the next step would only repeat it.
    fn failure_of_next_step(&self, cluster: &ClusterState) -> Option<String> {
        let is_last_task = self.report.task + 1 == self.lesson.tasks[self.report.step].len();
        let mut next = self.lesson.tasks.get(self.report.step + 1).filter(|_| is_last_task)?[0].clone();
        if all_hold(&mut next.until, cluster) { None } else { find_failure(&mut next.failures, cluster) }
    }

    fn is_stalled(&self, now: Instant) -> bool {
        let Some(task) = self.task_text() else { return false };
        let waiting_since = self.acted_at.or(task.solution.is_empty().then_some(self.task_started_at));
        waiting_since.is_some_and(|since| now.since(since) >= STALL_TIME * task.speed.unwrap_or(1))
    }

    fn finish_task(&mut self, world: &World) {
        self.history.waited = world.now().since(self.task_started_at);
        self.task_started_at = world.now();
        self.report.task += 1;
        if self.task().is_none() {
            self.report.step += 1;
            self.report.task = 0;
            self.step_started_at = world.now();
        }
        self.begin_task(world);
    }

    fn begin_task(&mut self, world: &World) {
        let task = self.task().cloned().unwrap_or_default();
        self.until = task.until;
        self.task_failures = task.failures;
        self.acted_at = None;
        self.near_miss = None;
        self.report.status.clear();
        self.report.highlights.clear();
        if self.report.task == 0 {
            let cluster = ClusterState::new(world, &self.history);
            let page = &self.lesson.pages[self.report.step];
            let targets = page.callouts.iter().map(|callout| callout.fill(&cluster));
            let callouts = targets.map(|name| target::exists(&name, &cluster).then_some(name)).collect();
            self.report.pages.push(Rc::new(Page { text: page.text.fill(&cluster), callouts }));
        }
    }

    fn update_status(&mut self, cluster: &ClusterState) {
        let Some(task) = self.lesson.tasks.get(self.report.step).map(|tasks| &tasks[self.report.task]) else { return };
        // A failed task is not checked again, so its figures would become stale.
        let status = task.status.as_ref().filter(|_| self.report.failure.is_none()).map(|status| status.fill(cluster));
        let is_stalled = self.report.failure.is_none() && self.is_stalled(cluster.world.now());
        let feedback = self.near_miss.clone().or(is_stalled.then(|| STALL_NOTICE.to_owned()));
        self.report.status = Vec::from_iter(status.into_iter().chain(feedback)).join(" ");
        self.report.highlights = task.highlights.iter().map(|highlight| highlight.fill(cluster)).collect();
    }
}

impl Solver {
    /// The next action that is due. The first one of each task comes `delay` after the task has begun.
    pub fn next_action(&mut self, progress: &Progress, now: Instant, delay: Duration) -> Option<AddressedAction> {
        let task = (progress.report.step, progress.report.task);
        let taken = if self.taken.0 == task { self.taken.1 } else { 0 };
        let line =
            progress.task()?.solution.get(taken).filter(|line| progress.task_started_at + delay + line.at <= now)?;
        self.taken = (task, taken + 1);
        Some(line.addressed.clone())
    }
}
