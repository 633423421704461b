//! The page's cluster. Its disks and clients are inside one world, so any point in its history can be replayed.
//!
//! One iteration of the event loop has three steps:
//! 1. Advance the world by the real time since the last iteration, and execute the page's commands.
//! 2. Write the changes of the disks to the store.
//! 3. Send the results: screen updates, command results, and responses for programs. This comes last, so that
//!    everything a visitor has seen survives a killed tab.

mod challenge;
mod commands;
mod incident;
mod lesson;
mod programs;
mod replay;
mod space;
mod streams;
mod watcher;

use std::cell::{RefCell, RefMut};
use std::collections::BTreeMap;
use std::rc::Rc;

use cap::Cap;
use gloo::timers::future::TimeoutFuture;
use shore_base::{Duration, Instant, WallTime};
use shore_history::recording::{Recording, Setup};
use shore_history::timeline::{Input, Position, Timeline};
use shore_lesson::goal::Condition;
use shore_lesson::incident::IncidentReport;
use shore_page::protocol::{Command, FromWorker};
use shore_sim::layout::Layout;
use shore_sim::pace::Pace;
use shore_sim::{Action, ActionId, ActorEvent, ClockAction, Event, EventKind, Speed, World};
use shore_view::capture::history::{EventMarks, throughput};
use shore_view::capture::records::RecoveredLogs;
use shore_view::capture::{ScreenUpdates, ledger, queries};
use shore_view::message::{BackgroundTasks, Branch, ErrorText, History, Query, Storage};
use shore_web::browser::{now_micros, reserve_memory};
use shore_web::store::Store;
use talc::wasm::{WasmDynamicTalc, new_wasm_dynamic_allocator};
use wasm_bindgen_futures::spawn_local;

use self::challenge::ChallengeRun;
use self::lesson::LessonRun;
use self::programs::Programs;
pub use self::watcher::PageWatcher;
use super::mirror::Mirror;
use super::port;
use super::start::{self, Opened, Started};

#[global_allocator]
static MEMORY: Cap<WasmDynamicTalc> = Cap::new(new_wasm_dynamic_allocator(), usize::MAX);

/// The memory budget of the history.
const HISTORY_BYTES: u64 = 128 << 20;
/// The minimum interval between two iterations: about one display frame.
const MIN_ITERATION_INTERVAL: Duration = Duration::from_millis(16);
/// The wall-clock budget of one iteration. If it is exceeded, the cluster runs slower than the chosen speed.
const MAX_ITERATION_MICROS: u64 = 20_000;
/// How much virtual time may pass between checks of the wall clock.
const CLOCK_CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// How often the page gets an updated summary of the history.
const HISTORY_INTERVAL_MICROS: u64 = 500_000;

#[derive(Clone)]
pub struct Cluster(Rc<RefCell<Inner>>);

struct Inner {
    timeline: Timeline<PageWatcher>,
    /// `None` if the run cannot be recorded.
    setup: Option<Setup>,
    /// The rest of a shared run. Commands wait until it has been replayed.
    replay: Option<Recording>,
    pace: Pace,
    speed: Speed,
    is_paused: bool,
    /// The page does not show this cluster, so its clock is stopped.
    is_suspended: bool,
    /// The cluster runs at full speed until these goals are reached.
    until: Option<Condition>,
    /// The cluster was running before the user rewound, so resume it at the live end.
    resumes_at_end: bool,
    mirror: Mirror,
    layout: Layout,
    /// When the store ran out of space. While this is set, the modelled disks are full too.
    full_since_micros: Option<u64>,
    /// The time of the last failed write.
    last_full_micros: u64,
    /// Everything up to this position is in the store, and may have been sent to the page.
    persisted: Position,
    /// The changes of the last iteration are being written. No time passes until the write completes.
    is_writing: bool,
    /// An iteration was due while the store was writing.
    has_missed_iteration: bool,
    /// The commands for the next iteration, with their ids.
    commands: Vec<(u32, Command)>,
    /// The messages to send at the end of this iteration.
    messages: Vec<FromWorker>,
    /// The ids of the commands that wait for the result of an action.
    pending_commands: BTreeMap<ActionId, u32>,
    /// The events of each branch, for the time bar.
    marks: BTreeMap<u32, EventMarks>,
    branch: u32,
    history: Rc<History>,
    history_updated_micros: u64,
    screen: ScreenUpdates,
    programs: Programs,
    /// For queries about brokers that are down.
    recovered: RecoveredLogs,
    lesson: LessonRun,
    challenge: ChallengeRun,
    /// The report of an incident that the page has.
    sent_report: Option<Rc<IncidentReport>>,
    /// The generation of the newest timer. Timers of older generations do nothing.
    timer_generation: u64,
    is_stopped: bool,
}

impl Cluster {
    /// Runs the cluster of a store.
    pub async fn start(mut opened: Opened) -> Result<Self, ErrorText> {
        let (mut started, crashes) = start::start(&opened, false)?;
        let mut write_error = None;
        // If the store is full, start with full disks, so that the cluster can still be viewed and exported.
        let store = opened.mirror.store().clone();
        if let Some(mut changes) = opened.mirror.changes(&started.world) {
            match changes.write(&store).await {
                Ok(()) => opened.mirror.mark_written(changes),
                Err(error) => {
                    (started, _) = start::start(&opened, true)?;
                    write_error = Some(error);
                }
            }
        }
        let wall = if started.setup.is_none() { opened.mirror.resumed_wall_time() } else { start::wall_time_now() };
        let is_restored = started.setup.is_none() && write_error.is_none();
        let cluster = Self::new(opened, started);
        if is_restored {
            let notice = "Restored the cluster, but not its history, request faults, running commands or rolling \
                restart. To share an experiment, first start a new run under Share.";
            let result =
                if crashes.is_empty() { Ok(notice.to_owned()) } else { Err(format!("{notice} {}", crashes.join(" "))) };
            cluster.0.borrow_mut().respond(0, result);
        }
        // Starting has taken more virtual time than real time.
        let _ = cluster.0.borrow_mut().timeline.input(Input::SetWall(wall));
        if let Some(error) = &write_error {
            cluster.0.borrow_mut().mark_store_full(error);
        }
        Ok(cluster)
    }

    fn new(Opened { mirror, layout, memory_only, .. }: Opened, started: Started) -> Self {
        let Started { mut world, watcher, setup } = started;
        let speed = world.speed();
        let is_paused = world.is_paused();
        if is_paused {
            // Pausing is handled by `is_paused`. The world's own clock must keep running.
            let _ = world.act(Action::Clock(ClockAction::Resume));
        }
        let kind = if mirror.store().is_in_memory() { "memory" } else { "IndexedDB" };

        let storage = Storage {
            kind: kind.into(),
            memory_only: memory_only.filter(|_| !watcher.is_for_learner()),
            ..Storage::default()
        };
        let mut marks = EventMarks::default();
        marks.record(&watcher.observer);
        let timeline = Timeline::new(world, watcher, HISTORY_BYTES, || MEMORY.allocated() as u64);
        Self(Rc::new(RefCell::new(Inner {
            persisted: timeline.position(),
            timeline,
            setup,
            replay: None,
            pace: Pace::new(now_micros()),
            speed,
            is_paused,
            is_suspended: false,
            until: None,
            resumes_at_end: false,
            mirror,
            layout,
            full_since_micros: None,
            last_full_micros: 0,
            is_writing: false,
            has_missed_iteration: false,
            commands: Vec::new(),
            messages: Vec::new(),
            pending_commands: BTreeMap::new(),
            marks: [(1, marks)].into(),
            branch: 1,
            history: Rc::default(),
            history_updated_micros: 0,
            screen: ScreenUpdates::new(storage),
            programs: Programs::default(),
            recovered: RecoveredLogs::default(),
            lesson: LessonRun::default(),
            challenge: ChallengeRun::default(),
            sent_report: None,
            timer_generation: 0,
            is_stopped: false,
        })))
    }

    /// Waits until the store is idle, and closes it.
    pub async fn stop(self) {
        self.0.borrow_mut().is_stopped = true;
        while self.0.borrow().is_writing {
            TimeoutFuture::new(5).await;
        }
        let store = self.0.borrow().mirror.store().clone();
        let _ = store.close().await;
    }

    pub fn run_iteration(&self) {
        let mut inner = self.0.borrow_mut();
        inner.has_missed_iteration = inner.is_writing;
        if inner.is_stopped || inner.is_writing {
            return;
        }
        if inner.replay.is_some() {
            inner.continue_replay();
        } else {
            inner.apply_program_responses();
            inner.advance_time();
            for (id, command) in std::mem::take(&mut inner.commands) {
                inner.execute(id, command);
            }
            inner.apply_terminal_output();
            inner.remove_ended_programs();
        }
        inner.retry_full_store();
        let Some(mut changes) = inner.mirror.changes(inner.timeline.last_world()) else {
            return self.finish_iteration(inner);
        };
        inner.is_writing = true;
        let cluster = self.clone();
        let store = inner.mirror.store().clone();
        drop(inner);
        spawn_local(async move {
            let result = changes.write(&store).await;
            let mut inner = cluster.0.borrow_mut();
            inner.is_writing = false;
            match result {
                Ok(()) => {
                    inner.mirror.mark_written(changes);
                    inner.clear_store_full();
                }
                Err(error) => inner.handle_failed_write(&error),
            }
            cluster.finish_iteration(inner);
        });
    }

    /// Sends the results of this iteration, and schedules the next one.
    fn finish_iteration(&self, mut inner: RefMut<'_, Inner>) {
        inner.persisted = inner.timeline.position();
        inner.send_progress();
        inner.send_changes();
        inner.send_incident_report();
        inner.send_ticks();
        for message in std::mem::take(&mut inner.messages) {
            port::post(&message);
        }
        let sleep = if inner.commands.is_empty() && !inner.has_missed_iteration && inner.replay.is_none() {
            inner.next_delay()
        } else {
            Some(Duration::ZERO)
        };
        if let Some(sleep) = sleep {
            self.schedule_iteration(inner, sleep);
        } else {
            drop(inner);
        }
        self.update_screen();
    }

    fn schedule_iteration(&self, mut inner: RefMut<'_, Inner>, sleep: Duration) {
        inner.timer_generation += 1;
        let cluster = self.clone();
        let timer_generation = inner.timer_generation;
        port::after(sleep, move || {
            if cluster.0.borrow().timer_generation == timer_generation {
                cluster.run_iteration();
            }
        });
    }

    /// Records that the page is ready to draw, and sends it an update when one is due.
    pub fn request_frame(&self) {
        self.0.borrow_mut().screen.is_requested = true;
        self.update_screen();
    }

    /// Sends the page what has changed, if it is ready and has not received an update just now.
    fn update_screen(&self) {
        let mut inner = self.0.borrow_mut();
        if inner.is_writing || inner.is_suspended || inner.is_stopped {
            return;
        }
        match inner.screen.next_update(now_micros()) {
            Some(Duration::ZERO) => inner.send_screen(),
            Some(wait) if !inner.screen.is_scheduled => {
                inner.screen.is_scheduled = true;
                let cluster = self.clone();
                port::after(wait, move || {
                    cluster.0.borrow_mut().screen.is_scheduled = false;
                    cluster.update_screen();
                });
            }
            _ => {}
        }
    }

    pub fn show_internal(&self, shown: bool) {
        self.0.borrow_mut().screen.show_internal = shown;
    }

    pub fn show_node_requests(&self, shown: bool) {
        self.0.borrow_mut().screen.show_node_requests(shown);
    }

    /// Stops the clock while the page shows another cluster.
    pub fn suspend(&self) {
        self.0.borrow_mut().is_suspended = true;
    }

    /// Continues for a page that knows nothing about the cluster.
    pub fn resume(&self) {
        let mut inner = self.0.borrow_mut();
        inner.is_suspended = false;
        inner.screen = ScreenUpdates::new(inner.screen.storage.clone());
        port::post(&FromWorker::Opened);
        self.schedule_iteration(inner, Duration::ZERO);
    }

    pub fn set_can_undo_replacement(&self, can_undo: bool) {
        self.0.borrow_mut().screen.storage.can_undo_replacement = can_undo;
    }

    /// Takes the browser's estimate of this site's storage, unless the cluster is in memory only.
    pub fn set_storage_estimate(&self, used: u64, quota: u64, persisted: bool) {
        let storage = &mut self.0.borrow_mut().screen.storage;
        if storage.memory_only.is_none() {
            storage.used = used;
            storage.quota = quota;
            storage.persisted = persisted;
        }
    }

    /// The world at the point in time that is shown.
    pub fn world(&self) -> World {
        self.0.borrow().timeline.world().clone()
    }

    /// The world that the store holds, also while history is shown.
    pub fn last_world(&self) -> World {
        self.0.borrow().timeline.last_world().clone()
    }

    pub fn store(&self) -> Rc<Store> {
        self.0.borrow().mirror.store().clone()
    }

    pub fn command(&self, id: u32, command: Command) {
        let mut inner = self.0.borrow_mut();
        // While a visitor drags the knob of the time bar, only the latest target matters.
        if let (Command::GoTo { .. }, Some((_, Command::GoTo { .. }))) = (&command, inner.commands.last()) {
            inner.commands.pop();
        }
        inner.commands.push((id, command));
        self.schedule_iteration(inner, Duration::ZERO);
    }

    pub fn handle_query(&self, id: u32, query: &Query) {
        let mut inner = self.0.borrow_mut();
        let Inner { timeline, setup, recovered, .. } = &mut *inner;
        let world = timeline.world();
        let last_world = timeline.last_world();
        let observer = &timeline.watcher().observer;
        let record = &|| Some(Recording::new(setup.clone()?, timeline));
        let message =
            queries::respond(id, query, queries::Sources { world, last_world, observer, recovered, record }).into();
        if inner.is_writing { inner.messages.push(message) } else { port::post(&message) }
    }
}

impl Inner {
    /// Advances the world by the real time since the last iteration, scaled by the speed.
    fn advance_time(&mut self) {
        reserve_memory();
        let begin = now_micros();
        let step = self.pace.step(begin);
        if self.is_paused || self.is_suspended {
            return;
        }
        let until = match self.until {
            Some(_) => Instant::MAX,
            None => self.timeline.world().now() + self.speed.scale(step.passed),
        };
        let limit = self.programs.time_limit().max(self.timeline.world().now());
        self.programs.is_limiting_clock = limit < until;
        let until = until.min(limit);
        while !self.is_paused {
            let slice_end = until.min(self.timeline.world().now() + CLOCK_CHECK_INTERVAL);
            // A lesson pauses exactly where its check has taken the figures.
            let slice_end = slice_end.min(self.timeline.after_next_check());
            let is_at_end = self.timeline.is_at_end();
            let events = self.timeline.advance(slice_end);
            self.handle_events(&events, is_at_end);
            self.follow_lesson();
            if self.timeline.world().now() >= until || now_micros() - begin > MAX_ITERATION_MICROS {
                break;
            }
        }
        if step.skipped > Duration::ZERO && self.timeline.is_at_end() {
            // Advance the wall clock by the time that the cluster skipped, so that record timestamps match the real
            // time.
            let wall = self.timeline.world().wall().as_millis() + step.skipped.as_millis() as i64;
            let _ = self.timeline.input(Input::SetWall(WallTime::from_millis(wall)));
        }
    }

    /// How long to sleep until something is due. `None` if only the page can make progress.
    fn next_delay(&mut self) -> Option<Duration> {
        if self.is_paused || self.is_suspended {
            return None;
        }
        if self.until.is_some() {
            return Some(self.pace.sleep(Duration::ZERO, true));
        }
        if !self.programs.is_empty() || self.timeline.watcher().is_for_learner() {
            // Only the programs know when their timers are due, and a lesson checks its tasks even in an idle cluster.
            return Some(self.pace.sleep(MIN_ITERATION_INTERVAL, true));
        }
        const MAX_SLEEP: Duration = Duration::from_secs(1_000);
        let now = self.timeline.world().now();
        let wait = self.timeline.world().next_due().map_or(MAX_SLEEP, |(due, _)| due.since(now).min(MAX_SLEEP));
        Some(self.pace.sleep(self.speed.unscale(wait).max(MIN_ITERATION_INTERVAL), true))
    }

    /// Processes the world's events. `is_at_end` is false during a replay.
    fn handle_events(&mut self, events: &[Event], is_at_end: bool) {
        if let Some(until) = self.until.take_if(|until| until.holds(self.timeline.world(), events)) {
            self.is_paused = true;
            self.respond(0, Ok(format!("Paused, because {}", until.text)));
        }
        if !is_at_end {
            return;
        }
        if let Some(marks) = self.marks.get_mut(&self.timeline.branch_number()) {
            marks.record(&self.timeline.watcher().observer);
        }
        for event in events {
            self.programs.handle_event(event);
            match &event.kind {
                EventKind::Actor { event: ActorEvent::Done { action, result }, .. } => {
                    let id = self.pending_commands.remove(action).unwrap_or(0);
                    self.respond(id, result.clone());
                }
                EventKind::TerminalProgram { process, file } => {
                    self.messages.push(FromWorker::Program { process: process.0, file: file.clone() });
                }
                _ => {}
            }
        }
    }

    fn respond(&mut self, id: u32, result: Result<String, String>) {
        self.messages.push(FromWorker::CommandResult { id, result: result.map(Into::into).map_err(Into::into) });
    }

    fn send_screen(&mut self) {
        if now_micros() - self.history_updated_micros > HISTORY_INTERVAL_MICROS {
            self.history_updated_micros = now_micros();
            self.history = Rc::new(self.summarize_history());
        }
        self.screen.storage.used = self.screen.storage.used.max(self.mirror.store().bytes());
        self.screen.tasks = BackgroundTasks {
            replay_end_micros: self.replay.as_ref().map(|recording| recording.end().as_micros()),
            rolling_restart: self.timeline.world().rolling_restart_status().map(Into::into),
        };
        let PageWatcher { observer, .. } = self.timeline.watcher();
        let world = self.timeline.world();
        let delta = self.screen.take_delta(world, observer, self.history.clone(), self.speed, self.is_paused);
        self.screen.mark_sent(now_micros());
        port::post(&FromWorker::Delta(Box::new(delta)));
    }

    fn summarize_history(&self) -> History {
        let timeline = &self.timeline;
        let branch = self.timeline.branch_number();
        let begin = timeline.beginning();
        let end = timeline.end().at;
        let summary = |branch: shore_history::timeline::BranchSummary| Branch {
            number: branch.number,
            parent: branch.forked_from.map(|(branch, at)| (branch, at.as_micros())),
            end_micros: branch.end.as_micros(),
        };
        History {
            begin_micros: begin.as_micros(),
            end_micros: end.as_micros(),
            is_at_end: timeline.is_at_end(),
            branch,
            branches: timeline.branches().into_iter().map(summary).collect(),
            throughput: throughput(ledger(timeline.last_world()).metrics(), begin, end),
            marks: self.marks.get(&branch).map(EventMarks::newest).unwrap_or_default(),
        }
    }
}
