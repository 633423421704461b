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
mod runs;
mod space;
mod streams;
mod watcher;

use std::cell::{RefCell, RefMut};
use std::collections::BTreeMap;
use std::rc::Rc;

use cap::Cap;
use gloo::timers::future::TimeoutFuture;
use shore_base::{Duration, Instant, Uuid, WallTime};
use shore_experiment::project::Journal;
use shore_history::recording::{InitialState, Recording};
use shore_history::timeline::{Input, Position, Timeline};
use shore_lesson::goal::Condition;
use shore_lesson::incident::IncidentReport;
use shore_page_model::protocol::{Command, FromWorker};
use shore_sim::pace::Pace;
use shore_sim::{Action, ActionId, ActorEvent, ClockAction, Event, EventKind, Side, Speed, World};
use shore_view::capture::history::{EventMarks, throughput};
use shore_view::capture::records::RecoveredLogs;
use shore_view::capture::{ScreenUpdates, queries};
use shore_view::message::{BackgroundTasks, Branch, ErrorText, History, Query, Storage};
use shore_wasm_storage::browser::{now_micros, reserve_memory};
use talc::wasm::{WasmDynamicTalc, new_wasm_dynamic_allocator};
use wasm_bindgen_futures::spawn_local;

use self::challenge::ChallengeRun;
use self::lesson::LessonRun;
use self::programs::Programs;
pub use self::runs::COMPARISON_FILE;
use self::runs::{NextRun, Rebuilding};
pub use self::watcher::PageWatcher;
use super::port;
use super::start::{self, Opened, Started};
use super::stored_copy::{Changes, StoredCopy, Urgency};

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
    /// How the timeline begins. `None` if it begins with a reload.
    initial_state: Option<InitialState>,
    /// The rest of a shared or stored run. Commands wait until it has been replayed.
    replay: Option<Recording>,
    /// The number of the stored run that is being replayed.
    replayed_run: Option<u32>,
    next_run: Option<NextRun>,
    rebuilding: Option<Rebuilding>,
    journal: Journal,
    /// The real time and the end of the run when the journal has last described it.
    described_at: (u64, Position),
    /// The next write prepares a copy of the store.
    is_flushing: bool,
    pace: Pace,
    speed: Speed,
    is_paused: bool,
    /// The page does not show this cluster, so its clock is stopped.
    is_suspended: bool,
    /// The cluster runs at full speed until these goals are reached.
    until: Option<Condition>,
    /// The cluster was running before the user rewound, so resume it at the live end.
    resumes_at_end: bool,
    stored_copy: StoredCopy,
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
    pub async fn start(opened: Opened) -> Result<Self, ErrorText> {
        let cluster = Self::begin(opened.clone(), false)?;
        let Some(mut changes) = cluster.0.borrow_mut().take_changes() else { return Ok(cluster) };
        let Err(error) = changes.write(opened.stored_copy.store()).await else {
            cluster.0.borrow_mut().stored_copy.mark_written(changes);
            return Ok(cluster);
        };
        // If the store is full, start with full disks, so that the cluster can still be viewed and saved.
        let cluster = Self::begin(opened, true)?;
        cluster.0.borrow_mut().mark_store_full(&error);
        Ok(cluster)
    }

    fn begin(opened: Opened, is_full: bool) -> Result<Self, ErrorText> {
        let mut journal = opened.stored_copy.journal().clone();
        if opened.stored_copy.kept().disks.is_empty() && !is_full {
            let of_link = opened.initial_state.clone().map(Recording::of_initial_state);
            let recording = of_link
                .or(journal.first_recording())
                .unwrap_or_else(|| Recording::of_initial_state(start::demo_initial_state()));
            let cluster = Self::new(opened, start::start_world(recording.initial_state.clone())?);
            if recording.has_history() {
                cluster.0.borrow_mut().replay = Some(recording);
            } else {
                cluster.set_wall_after_start(start::wall_time_now());
            }
            return Ok(cluster);
        }
        let (started, run, crashes) = start::reload(&opened, &mut journal, is_full)?;
        let wall = opened.stored_copy.resumed_wall_time();
        let cluster = Self::new(opened, started);
        let mut inner = cluster.0.borrow_mut();
        inner.timeline.set_numbers(run, journal.next_number().max(run + 1));
        inner.branch = run;
        inner.marks = [(run, inner.marks.remove(&1).unwrap_or_default())].into();
        match journal.obstacle(run) {
            Some(obstacle) => inner.respond(0, Ok(obstacle.explain(run))),
            None => {
                inner.rebuilding = Some(Rebuilding::Waiting { journal: journal.clone(), since_micros: now_micros() })
            }
        }
        if journal.read(runs::RESTART_FILE).is_some_and(|status| !status.is_empty()) {
            inner.respond(0, Ok("The reload has ended the rolling restart.".to_owned()));
        }
        if !crashes.is_empty() {
            inner.respond(0, Err(crashes.join(" ")));
        }
        inner.journal = journal;
        drop(inner);
        cluster.set_wall_after_start(wall);
        Ok(cluster)
    }

    /// Starting has taken more virtual time than real time.
    fn set_wall_after_start(&self, wall: WallTime) {
        let _ = self.0.borrow_mut().timeline.input(Input::SetWall(wall));
    }

    fn new(Opened { stored_copy, memory_only, .. }: Opened, started: Started) -> Self {
        let Started { world, watcher, initial_state } = started;
        let speed = world.speed();
        let is_paused = world.is_paused();
        let mut journal = stored_copy.journal().clone();
        if let Some(initial_state) = &initial_state {
            journal.follow_from_start(initial_state);
        }
        let kind = if stored_copy.store().is_in_memory() { "memory" } else { "IndexedDB" };

        let storage = Storage {
            kind: kind.into(),
            memory_only: memory_only.filter(|_| !watcher.is_for_learner()),
            ..Storage::default()
        };
        let mut marks = EventMarks::default();
        marks.record(&watcher.observer);
        let timeline = new_timeline(world, watcher);
        Self(Rc::new(RefCell::new(Inner {
            persisted: timeline.position(),
            timeline,
            initial_state,
            replay: None,
            replayed_run: None,
            next_run: None,
            rebuilding: None,
            journal,
            described_at: (0, Position::default()),
            is_flushing: false,
            pace: Pace::new(now_micros()),
            speed,
            is_paused,
            is_suspended: false,
            until: None,
            resumes_at_end: false,
            stored_copy,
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
        let store = self.0.borrow().stored_copy.store().clone();
        let _ = store.close().await;
    }

    /// Tells the page that the cluster runs.
    pub fn announce(&self) {
        port::post(&FromWorker::Opened);
        self.send_comparison();
    }

    /// Waits until the store has everything. Returns the cluster id and the files if they are in memory.
    pub async fn flush(&self) -> Option<(Option<Uuid>, BTreeMap<String, Vec<u8>>)> {
        self.0.borrow_mut().is_flushing = true;
        // The clock waits, so that no later write replaces the complete one before it is copied.
        let was_suspended = std::mem::replace(&mut self.0.borrow_mut().is_suspended, true);
        self.run_iteration();
        while self.0.borrow().is_busy_with_store() {
            TimeoutFuture::new(5).await;
        }
        self.0.borrow_mut().is_suspended = was_suspended;
        self.schedule_iteration(self.0.borrow_mut(), Duration::ZERO);
        let inner = self.0.borrow();
        Some((inner.timeline.last_world().cluster_id(), inner.stored_copy.store().memory_files()?))
    }

    pub fn run_iteration(&self) {
        let mut inner = self.0.borrow_mut();
        inner.has_missed_iteration = inner.is_writing;
        if inner.is_stopped || inner.is_writing {
            return;
        }
        inner.begin_next_run();
        if inner.replay.is_some() {
            inner.continue_replay();
        } else {
            inner.apply_program_responses();
            inner.advance_time();
            for (id, command) in std::mem::take(&mut inner.commands) {
                inner.execute(id, command);
            }
            if inner.is_paused && inner.timeline.is_at_end() {
                let events = inner.timeline.flush_events();
                inner.handle_events(&events, true);
            }
            inner.apply_terminal_output();
            inner.remove_ended_programs();
        }
        inner.retry_full_store();
        let Some(mut changes) = inner.take_changes() else {
            return self.finish_iteration(inner);
        };
        inner.is_writing = true;
        let cluster = self.clone();
        let store = inner.stored_copy.store().clone();
        drop(inner);
        spawn_local(async move {
            let result = changes.write(&store).await;
            let mut inner = cluster.0.borrow_mut();
            inner.is_writing = false;
            match result {
                Ok(()) => {
                    inner.stored_copy.mark_written(changes);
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
        inner.continue_rebuild();
        inner.send_progress();
        inner.send_changes();
        inner.send_incident_report();
        inner.send_ticks();
        for message in std::mem::take(&mut inner.messages) {
            port::post(&message);
        }
        let is_rebuilding = inner.rebuilding.is_some() && !inner.is_suspended;
        let has_work = !inner.commands.is_empty() || inner.has_missed_iteration || inner.replay.is_some();
        let sleep = match inner.rebuilding {
            _ if has_work || inner.next_run.is_some() => Some(Duration::ZERO),
            Some(Rebuilding::Waiting { .. }) if is_rebuilding => Some(MIN_ITERATION_INTERVAL),
            _ if is_rebuilding => Some(Duration::ZERO),
            _ => inner.next_delay(),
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

    pub fn show_side(&self, side: Side) {
        let mut inner = self.0.borrow_mut();
        inner.screen.side = side;
        inner.recovered = RecoveredLogs::default();
        inner.history_updated_micros = 0;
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
        self.schedule_iteration(inner, Duration::ZERO);
        self.announce();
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
        let side = inner.side();
        let Inner { timeline, initial_state, recovered, journal, .. } = &mut *inner;
        let initial_state = &*initial_state;
        let world = timeline.world();
        let last_world = timeline.last_world();
        let observer = &timeline.watcher().observer;
        let record = &|| match initial_state {
            Some(initial_state) => Some(Recording::new(initial_state.clone(), timeline)),
            None => Some(journal.recording(timeline.branch_number())?.shown_at(world.now())),
        };
        let message =
            queries::respond(id, query, queries::Sources { world, last_world, observer, side, recovered, record })
                .into();
        if inner.is_writing { inner.messages.push(message) } else { port::post(&message) }
    }
}

impl Inner {
    /// The cluster that the page shows.
    fn side(&self) -> Side {
        self.screen.shown_side(self.timeline.world())
    }

    fn shown_world(&self) -> &World {
        self.timeline.world().side(self.side())
    }

    fn is_busy_with_store(&self) -> bool {
        !self.is_stopped && (self.is_flushing || self.is_writing)
    }

    /// What the store must get before the results of this iteration are sent.
    fn take_changes(&mut self) -> Option<Changes> {
        // The store keeps the previous run until a replay is complete.
        if self.replay.is_some() || self.challenge.is_replay {
            return None;
        }
        self.update_journal(self.is_flushing);
        let urgency = match std::mem::take(&mut self.is_flushing) {
            _ if self.full_since_micros.is_some() => Urgency::StoreIsFull,
            true => Urgency::Copy,
            false => Urgency::Usual,
        };
        self.stored_copy.changes(self.timeline.last_world(), &mut self.journal, urgency)
    }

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
        self.screen.storage.own_bytes = self.stored_copy.store().bytes();
        self.screen.storage.used = self.screen.storage.used.max(self.stored_copy.store().bytes());
        self.screen.tasks = BackgroundTasks {
            replay_end_micros: self.replay.as_ref().map(|recording| recording.end().as_micros()),
            rebuilt_percent: self.rebuilt_percent(),
            rolling_restart: self.shown_world().rolling_restart_status().map(Into::into),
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
            throughput: throughput(
                timeline.last_world().side(self.side()),
                timeline.last_watcher().observer.side(self.side()),
                begin,
                end,
            ),
            marks: self.marks.get(&branch).map(|marks| marks.newest(self.side())).unwrap_or_default(),
        }
    }
}

fn new_timeline(mut world: World, watcher: PageWatcher) -> Timeline<PageWatcher> {
    if world.is_paused() {
        // Pausing is handled by `Inner::is_paused`. The world's own clock must keep running.
        let _ = world.act(Action::Clock(ClockAction::Resume));
    }
    Timeline::new(world, watcher, HISTORY_BYTES, || MEMORY.allocated() as u64)
}
