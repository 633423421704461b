//! The cluster of the page. Its disks and clients are within one world, so any moment of it can be reached again.
//!
//! One turn is:
//! 1. The real time since the last turn passes in the world, and the commands of the page are carried out.
//! 2. What the disks hold now is written to the store.
//! 3. What has happened leaves the worker: updates of the screen, the outcome of commands, and responses for programs. So
//!    whatever anyone has seen survives a killed tab.

mod commands;
mod programs;
mod space;
mod watch;

use std::cell::{RefCell, RefMut};
use std::collections::BTreeMap;
use std::rc::Rc;

use cap::Cap;
use shore_base::{Duration, Instant, Wall};
use shore_lesson::Progress;
use shore_sim::timeline::{Input, Position, Timeline};
use shore_sim::{Action, ActionId, ActorEvent, ClockAction, Event, EventKind, Speed, World};
use shore_view::message::{Command, FromWorker, Question};
use shore_view::model::Storage;
use shore_view::past::{Course, Past, Run};
use shore_view::records::RecoveredLogs;
use shore_web::browser::now_micros;
use shore_web::host::Layout;
use shore_web::pace::Pace;
use shore_web::store::Store;
use wasm_bindgen_futures::spawn_local;

use self::programs::Programs;
use self::watch::Watch;
use super::mirror::Mirror;
use super::screen::ScreenUpdates;
use super::start::{self, Opened, Started};
use super::{lesson, port, questions};

#[global_allocator]
static MEMORY: Cap<std::alloc::System> = Cap::new(std::alloc::System, usize::MAX);

/// The memory that the past may take.
const PAST_BYTES: u64 = 128 << 20;
/// The shortest time between two turns. Nobody sees what happens in between.
const MIN_TURN: Duration = Duration::from_millis(16);
/// The longest turn, in microseconds. Above it, the cluster is slower than its speed says.
const MAX_TURN_MICROS: u64 = 20_000;
/// After this much time in the cluster, a turn looks at the clock.
const PART_OF_TURN: Duration = Duration::from_millis(100);
/// How often the page learns how long the past is.
const PAST_INTERVAL_MICROS: u64 = 500_000;

#[derive(Clone)]
pub struct Cluster(Rc<RefCell<Inner>>);

struct Inner {
    timeline: Timeline<Watch>,
    pace: Pace,
    speed: Speed,
    is_paused: bool,
    /// Time passes as fast as it can until these goals are reached.
    until: Option<Progress>,
    /// The cluster ran when the page left its end, so it goes on there.
    resumes_at_end: bool,
    mirror: Mirror,
    layout: Layout,
    /// When the store had no space. Since then, the modelled disks are full too.
    full_since_micros: Option<u64>,
    /// Until here, everything is in the store and may have been seen.
    settled: Position,
    /// The store writes the changes of the last turn. Until that is done, no time passes.
    is_writing: bool,
    /// A turn was due while the store was writing.
    has_missed_turn: bool,
    /// What the page wants to have done in the next turn.
    commands: Vec<(u32, Command)>,
    /// What leaves the worker at the end of this turn.
    messages: Vec<FromWorker>,
    /// Commands whose outcome follows, by their actions.
    awaited: BTreeMap<ActionId, u32>,
    /// What each run has for the time bar.
    courses: BTreeMap<u32, Course>,
    run: u32,
    past: Rc<Past>,
    past_micros: u64,
    screen: ScreenUpdates,
    programs: Programs,
    /// For questions about brokers that are down.
    recovered: RecoveredLogs,
    /// How far the learner has come, as the page knows it.
    progress: Option<shore_view::message::Progress>,
    /// The number of the newest timer. Older ones do nothing.
    timer: u64,
    is_stopped: bool,
}

impl Cluster {
    /// Runs the cluster of a store.
    pub async fn start(mut opened: Opened) -> Result<Self, String> {
        let mut started = start::start(&opened, false)?;
        let mut full = None;
        // A full store can still be shown and saved.
        let store = opened.mirror.store().clone();
        if let Some(mut changes) = opened.mirror.changes(&started.world) {
            match changes.write(&store).await {
                Ok(()) => opened.mirror.note_written(changes),
                Err(error) => {
                    started = start::start(&opened, true)?;
                    full = Some(error);
                }
            }
        }
        let cluster = Self::new(opened, started);
        full.iter().for_each(|error| cluster.0.borrow_mut().note_full(error));
        Ok(cluster)
    }

    /// Runs the cluster of a lesson. Nothing is stored.
    pub async fn play(name: &str) -> Result<Self, String> {
        let lesson = lesson::find(name)?;
        let started = start::start_lesson(&lesson)?;
        let cluster = Self::new(start::in_memory("").await, started);
        cluster.0.borrow_mut().messages.push(FromWorker::Lesson(lesson::text(&lesson)));
        Ok(cluster)
    }

    fn new(Opened { mirror, layout, memory_only, .. }: Opened, started: Started) -> Self {
        let Started { mut world, observer, progress } = started;
        let (speed, is_paused) = (world.speed(), world.is_paused());
        if is_paused {
            // The timeline pauses, not its world.
            let _ = world.act(Action::Clock(ClockAction::Resume));
        }
        let kind = if mirror.store().is_in_memory() { "memory" } else { "IndexedDB" };
        let is_lesson = progress.is_some();
        let storage =
            Storage { kind: kind.into(), memory_only: memory_only.filter(|_| !is_lesson), ..Storage::default() };
        let mut course = Course::default();
        course.note(&[], &observer);
        let watch = Watch { observer, progress, step_began: world.now() };
        let timeline = Timeline::new(world, watch, PAST_BYTES, || MEMORY.allocated() as u64);
        Self(Rc::new(RefCell::new(Inner {
            settled: timeline.position(),
            timeline,
            pace: Pace::new(now_micros()),
            speed,
            is_paused,
            until: None,
            resumes_at_end: false,
            mirror,
            layout,
            full_since_micros: None,
            is_writing: false,
            has_missed_turn: false,
            commands: Vec::new(),
            messages: Vec::new(),
            awaited: BTreeMap::new(),
            courses: [(1, course)].into(),
            run: 1,
            past: Rc::default(),
            past_micros: 0,
            screen: ScreenUpdates::new(storage),
            programs: Programs::default(),
            recovered: RecoveredLogs::default(),
            progress: None,
            timer: 0,
            is_stopped: false,
        })))
    }

    /// Waits until the store is idle, and closes it.
    pub async fn stop(self) {
        self.0.borrow_mut().is_stopped = true;
        while self.0.borrow().is_writing {
            port::sleep(Duration::from_millis(5)).await;
        }
        let store = self.0.borrow().mirror.store().clone();
        let _ = store.close().await;
    }

    pub fn turn(&self) {
        let mut inner = self.0.borrow_mut();
        inner.has_missed_turn = inner.is_writing;
        if inner.is_stopped || inner.is_writing {
            return;
        }
        inner.take_answers();
        inner.pass_time();
        for (id, command) in std::mem::take(&mut inner.commands) {
            inner.carry_out(id, command);
        }
        inner.end_programs();
        inner.try_space();
        let Some(mut changes) = inner.mirror.changes(inner.timeline.last_world()) else {
            return self.settle(inner);
        };
        inner.is_writing = true;
        let (cluster, store) = (self.clone(), inner.mirror.store().clone());
        drop(inner);
        spawn_local(async move {
            let result = changes.write(&store).await;
            let mut inner = cluster.0.borrow_mut();
            inner.is_writing = false;
            match result {
                Ok(()) => {
                    inner.mirror.note_written(changes);
                    inner.screen.storage.full = None;
                }
                Err(error) => inner.handle_failed_write(&error),
            }
            cluster.settle(inner);
        });
    }

    /// Ends a turn: lets out what has happened, and plans the next turn.
    fn settle(&self, mut inner: RefMut<'_, Inner>) {
        inner.settled = inner.timeline.position();
        inner.note_progress();
        inner.send_ticks();
        std::mem::take(&mut inner.messages).iter().for_each(port::post);
        let sleep =
            if inner.commands.is_empty() && !inner.has_missed_turn { inner.sleep() } else { Some(Duration::ZERO) };
        if let Some(sleep) = sleep {
            self.plan_turn(inner, sleep);
        } else {
            drop(inner);
        }
        self.update_screen();
    }

    fn plan_turn(&self, mut inner: RefMut<'_, Inner>, sleep: Duration) {
        inner.timer += 1;
        let (cluster, timer) = (self.clone(), inner.timer);
        port::after(sleep, move || {
            if cluster.0.borrow().timer == timer {
                cluster.turn();
            }
        });
    }

    /// The page is ready to draw.
    pub fn frame(&self) {
        self.0.borrow_mut().screen.is_wanted = true;
        self.update_screen();
    }

    /// Sends the page what has changed, if it is ready and has not received an update just now.
    fn update_screen(&self) {
        let mut inner = self.0.borrow_mut();
        if inner.is_writing {
            return;
        }
        match inner.screen.next_update() {
            Some(Duration::ZERO) => inner.send_screen(),
            Some(wait) if !inner.screen.is_planned => {
                inner.screen.is_planned = true;
                let cluster = self.clone();
                port::after(wait, move || {
                    cluster.0.borrow_mut().screen.is_planned = false;
                    cluster.update_screen();
                });
            }
            _ => {}
        }
    }

    pub fn show_internal(&self, shown: bool) {
        self.0.borrow_mut().screen.internal_shown = shown;
    }

    /// The browser reports how much space this site uses.
    pub fn set_space(&self, used: u64, quota: u64, persisted: bool) {
        let storage = &mut self.0.borrow_mut().screen.storage;
        if storage.memory_only.is_none() {
            (storage.used, storage.quota, storage.persisted) = (used, quota, persisted);
        }
    }

    /// The shown moment.
    pub fn world(&self) -> World {
        self.0.borrow().timeline.world().clone()
    }

    pub fn store(&self) -> Rc<Store> {
        self.0.borrow().mirror.store().clone()
    }

    pub fn command(&self, id: u32, command: Command) {
        let mut inner = self.0.borrow_mut();
        // While a visitor drags the knob of the time bar, only the newest moment matters.
        if let (Command::GoTo { .. }, Some((_, Command::GoTo { .. }))) = (&command, inner.commands.last()) {
            inner.commands.pop();
        }
        inner.commands.push((id, command));
        self.plan_turn(inner, Duration::ZERO);
    }

    pub fn ask(&self, id: u32, question: &Question) {
        let mut inner = self.0.borrow_mut();
        let Inner { timeline, recovered, .. } = &mut *inner;
        let details = questions::answer(question, timeline.world(), &timeline.watcher().observer, recovered);
        let message = FromWorker::Details { id, details };
        if inner.is_writing { inner.messages.push(message) } else { port::post(&message) }
    }
}

impl Inner {
    /// The real time since the last turn passes.
    fn pass_time(&mut self) {
        let begin = now_micros();
        let step = self.pace.step(begin);
        if self.is_paused {
            return;
        }
        let until = match self.until {
            Some(_) => Instant::MAX,
            None => self.timeline.world().now() + self.speed.scale(step.passed),
        };
        let limit = self.programs.time_limit().max(self.timeline.world().now());
        self.programs.hold_clock = limit < until;
        let until = until.min(limit);
        while !self.is_paused {
            let part = until.min(self.timeline.world().now() + PART_OF_TURN);
            let is_live = self.timeline.is_live();
            let events = self.timeline.advance(part);
            self.handle(&events, is_live);
            if self.timeline.world().now() >= until || now_micros() - begin > MAX_TURN_MICROS {
                break;
            }
        }
        if step.lost > Duration::ZERO && self.timeline.is_live() {
            // Records carry the time of day, whatever the cluster missed.
            let wall = self.timeline.world().wall().as_millis() + step.lost.as_millis() as i64;
            let _ = self.timeline.input(Input::SetWall(Wall::from_millis(wall)));
        }
    }

    /// How long to sleep until something is due. `None` if only the page can make progress.
    fn sleep(&mut self) -> Option<Duration> {
        if self.is_paused {
            return None;
        }
        if self.until.is_some() {
            return Some(self.pace.sleep(Duration::ZERO, true));
        }
        if !self.programs.is_empty() {
            // Only the programs know when their timers are due.
            return Some(self.pace.sleep(MIN_TURN, true));
        }
        const LONGEST: Duration = Duration::from_secs(1_000);
        let now = self.timeline.world().now();
        let wait = self.timeline.world().next_due().map_or(LONGEST, |(due, _)| due.since(now).min(LONGEST));
        Some(self.pace.sleep(self.speed.unscale(wait).max(MIN_TURN), true))
    }

    /// Follows what has happened. `is_new` is false if it was repeated.
    fn handle(&mut self, events: &[Event], is_new: bool) {
        if let Some(until) = &mut self.until {
            events.iter().for_each(|event| until.note(event));
            until.check(self.timeline.world());
            self.stop_if_reached();
        }
        if !is_new {
            return;
        }
        if let Some(course) = self.courses.get_mut(&self.timeline.run_number()) {
            course.note(events, &self.timeline.watcher().observer);
        }
        for event in events {
            self.programs.note(event);
            if let EventKind::Actor { event: ActorEvent::Done { action, result }, .. } = &event.kind {
                let id = self.awaited.remove(action).unwrap_or(0);
                self.answer(id, result.clone());
            }
        }
    }

    /// Pauses where the awaited condition holds.
    fn stop_if_reached(&mut self) {
        if let Some(until) = self.until.take_if(|until| until.is_done()) {
            self.is_paused = true;
            let goals: Vec<&str> = until.goals().iter().map(|goal| goal.text.as_str()).collect();
            self.answer(0, Ok(goals.join("; ")));
        }
    }

    fn answer(&mut self, id: u32, result: Result<String, String>) {
        self.messages.push(FromWorker::Done { id, result: result.map(Into::into).map_err(Into::into) });
    }

    /// Tells the page how far the learner has come.
    fn note_progress(&mut self) {
        let progress = self.timeline.watcher().progress.as_ref().map(lesson::progress);
        if progress != self.progress {
            self.messages.extend(progress.clone().map(FromWorker::Progress));
            self.progress = progress;
        }
    }

    fn send_screen(&mut self) {
        if now_micros() - self.past_micros > PAST_INTERVAL_MICROS {
            self.past_micros = now_micros();
            self.past = Rc::new(self.past());
        }
        self.screen.storage.used = self.screen.storage.used.max(self.mirror.store().bytes());
        let Watch { observer, .. } = self.timeline.watcher();
        self.screen.send(self.timeline.world(), observer, self.past.clone(), self.speed, self.is_paused);
    }

    fn past(&self) -> Past {
        let (timeline, run) = (&self.timeline, self.timeline.run_number());
        let (begin, end) = (timeline.beginning(), timeline.end().at);
        let course = self.courses.get(&run);
        let summary = |run: shore_sim::timeline::RunSummary| Run {
            number: run.number,
            left: run.left.map(|(run, at)| (run, at.as_micros())),
            end_micros: run.end.as_micros(),
        };
        Past {
            begin_micros: begin.as_micros(),
            end_micros: end.as_micros(),
            is_live: timeline.is_live(),
            run,
            runs: timeline.runs().into_iter().map(summary).collect(),
            flow: course.map(|course| course.flow(begin, end)).unwrap_or_default(),
            marks: course.map(Course::marks).unwrap_or_default(),
        }
    }
}
