//! A world whose past can be visited.
//!
//! A world is determined by its seed and its inputs. A timeline records the inputs, each with its place in the order of
//! events, and keeps clones of the world. Any moment is reached again from the nearest earlier clone, by repeating the inputs.

use std::rc::Rc;

use shore_base::{Duration, Instant, Wall};
use shore_broker::NodeConfig;

use crate::action::{Action, ActionId};
use crate::disk::Disk;
use crate::event::Event;
use crate::remote::{ProgramId, Reports};
use crate::world::World;

/// Something that changes a world from outside.
#[derive(Clone, Debug)]
pub enum Input {
    Act(Action),
    SetWall(Wall),
    Boot(Box<NodeConfig>, Disk),
    Reports(ProgramId, Rc<Reports>),
    EndProgram(ProgramId),
}

/// Follows a world. It belongs to each moment, so it is always as it was then.
pub trait Watcher: Clone {
    /// Called before an input.
    fn prepare(&mut self, _world: &World, _input: &Input) {}

    fn note(&mut self, world: &World, events: &[Event]);

    /// Called once in [`CHECK_INTERVAL`] of virtual time, always at the same times.
    fn check(&mut self, world: &World);
}

impl Watcher for () {
    fn note(&mut self, _: &World, _: &[Event]) {}
    fn check(&mut self, _: &World) {}
}

pub const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// A place in the order of events: the number of things that were done, and the time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    steps: u64,
    pub at: Instant,
}

/// A clone is kept after this many steps. It takes about 50 ms to repeat them.
const STEPS_BETWEEN_CLONES: u64 = 5_000;
/// This many clones are kept even without memory for them, so that the past can still be visited.
const MIN_CLONES: usize = 10;

pub struct Timeline<W> {
    now: Moment<W>,
    runs: Vec<Run<W>>,
    current: usize,
    /// The bytes that may be in use beside the files of the disks. Clones share most of what they have with each other, so
    /// nobody can say how much a single one takes.
    budget: u64,
    /// Returns the memory in use, in bytes.
    memory_in_use: fn() -> u64,
}

/// One course of events. A change in the past begins another one.
#[derive(Clone)]
struct Run<W> {
    number: u32,
    /// The run that it left, and when.
    left: Option<(u32, Instant)>,
    inputs: Vec<(Position, Input)>,
    /// Oldest first. The run cannot be visited before the first one.
    kept: Vec<Rc<Moment<W>>>,
    end: Position,
}

#[derive(Clone)]
struct Moment<W> {
    world: World,
    watcher: W,
    next_check: Instant,
    /// The number of the run's inputs that have happened.
    inputs: usize,
}

/// A run, as the page lists it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunSummary {
    pub number: u32,
    /// The run that it left, and when.
    pub left: Option<(u32, Instant)>,
    pub end: Instant,
}

impl<W: Watcher> Timeline<W> {
    /// The past begins with `world`. Its nodes must have modelled disks, because others cannot be taken back.
    pub fn new(world: World, watcher: W, budget: u64, memory_in_use: fn() -> u64) -> Self {
        let next_check = world.now() + CHECK_INTERVAL;
        let now = Moment { world, watcher, next_check, inputs: 0 };
        let run = Run { number: 1, left: None, inputs: Vec::new(), kept: Vec::new(), end: now.position() };
        let mut timeline = Self { now, runs: vec![run], current: 0, budget, memory_in_use };
        timeline.keep();
        timeline
    }

    pub fn world(&self) -> &World {
        &self.now.world
    }

    pub fn watcher(&self) -> &W {
        &self.now.watcher
    }

    /// The world at the end of the current run.
    pub fn last_world(&self) -> &World {
        // `leave_end` has kept a clone of the end.
        match self.run().kept.last() {
            Some(kept) if !self.is_live() => &kept.world,
            _ => &self.now.world,
        }
    }

    pub fn position(&self) -> Position {
        self.now.position()
    }

    /// The end of the current run.
    pub fn end(&self) -> Position {
        self.run().end
    }

    /// The first moment that can be visited.
    pub fn beginning(&self) -> Instant {
        self.run().kept.first().map_or(Instant::ZERO, |kept| kept.world.now())
    }

    /// Whether what happens now happens for the first time.
    pub fn is_live(&self) -> bool {
        self.now.position() == self.end() && self.now.inputs == self.run().inputs.len()
    }

    pub fn runs(&self) -> Vec<RunSummary> {
        let summary = |run: &Run<W>| RunSummary { number: run.number, left: run.left, end: run.end.at };
        self.runs.iter().map(summary).collect()
    }

    /// The number of the current run.
    pub fn run_number(&self) -> u32 {
        self.run().number
    }

    fn run(&self) -> &Run<W> {
        &self.runs[self.current]
    }

    /// Lets time pass, in the past until its end at most. Returns what has happened.
    pub fn advance(&mut self, until: Instant) -> Vec<Event> {
        if !self.is_live() {
            let end = self.end();
            return self.repeat(if until < end.at { Position { steps: u64::MAX, at: until } } else { end });
        }
        let events = self.now.advance(Position { steps: u64::MAX, at: until });
        self.extend();
        events
    }

    /// Does the next thing that is due. Returns `None` if there is none.
    pub fn step(&mut self) -> Option<Vec<Event>> {
        let is_live = self.is_live();
        let mut events = Vec::new();
        while let Some((position, _)) = self.run().inputs.get(self.now.inputs)
            && position.steps <= self.now.world.steps()
        {
            events.append(&mut self.repeat(*position));
        }
        let next = self.now.next();
        if is_live {
            events.append(&mut self.now.advance(next?));
            self.extend();
        } else {
            let end = self.end();
            events.append(&mut self.now.advance(next.map_or(end, |next| next.min(end))));
        }
        Some(events)
    }

    /// The end of the run has moved.
    fn extend(&mut self) {
        self.runs[self.current].end = self.now.position();
        let last = self.run().kept.last().map_or(0, |kept| kept.world.steps());
        if self.now.world.steps() >= last + STEPS_BETWEEN_CLONES {
            self.keep();
        }
    }

    /// Changes the world. In the past, this begins a new run.
    pub fn input(&mut self, input: Input) -> Result<Option<ActionId>, String> {
        self.fork();
        let position = self.now.position();
        let result = self.now.apply(input.clone());
        self.runs[self.current].inputs.push((position, input));
        result
    }

    /// Begins a new run here, unless this is the end of one. Returns whether it has.
    pub fn fork(&mut self) -> bool {
        if self.is_live() {
            return false;
        }
        let mut run = self.run().clone();
        run.left = Some((run.number, self.now.world.now()));
        run.number = self.runs.iter().map(|run| run.number).max().unwrap_or(0) + 1;
        run.cut(&self.now);
        self.runs.push(run);
        self.current = self.runs.len() - 1;
        true
    }

    /// Goes back to a position and forgets what came after it.
    pub fn take_back(&mut self, to: Position) {
        self.travel(to);
        self.runs[self.current].cut(&self.now);
    }

    /// Goes to a moment of the current run.
    pub fn go_to(&mut self, at: Instant) {
        let end = self.end();
        self.travel(if at < end.at { Position { steps: u64::MAX, at } } else { end });
    }

    /// Goes to the state before the last thing that has happened.
    pub fn step_back(&mut self) {
        let here = self.now.position();
        self.leave_end();
        let earlier: Vec<_> = self.run().kept.iter().filter(|kept| kept.position() < here).cloned().collect();
        for kept in earlier.into_iter().rev() {
            self.now = Moment::clone(&kept);
            let mut last = None;
            while let Some(events) = self.step()
                && self.now.position() < here
            {
                if !events.is_empty() {
                    last = Some(self.now.position());
                }
            }
            if let Some(last) = last {
                return self.travel(last);
            }
        }
        self.go_to(self.beginning());
    }

    /// Shows another run, at the same time if it lasts as long.
    pub fn show_run(&mut self, number: u32) {
        let Some(index) = self.runs.iter().position(|run| run.number == number) else { return };
        let at = self.now.world.now();
        self.leave_end();
        self.current = index;
        let Some(first) = self.run().kept.first() else { return };
        self.now = Moment::clone(first);
        self.go_to(at);
    }

    fn travel(&mut self, to: Position) {
        self.leave_end();
        let is_before = |moment: &Moment<W>| moment.position() <= to && moment.world.now() <= to.at;
        let nearest = self.run().kept.iter().rfind(|kept| is_before(kept)).or(self.run().kept.first()).cloned();
        if let Some(nearest) = nearest
            && (!is_before(&self.now) || self.now.position() < nearest.position())
        {
            self.now = Moment::clone(&nearest);
        }
        self.repeat(to);
    }

    /// Keeps the end of a run, to which a visitor of the past wants to return at once.
    fn leave_end(&mut self) {
        let is_kept = self.run().kept.last().is_some_and(|kept| kept.position() == self.end());
        if self.is_live() && !is_kept {
            self.keep();
        }
    }

    /// Repeats everything between now and an end of the past.
    fn repeat(&mut self, to: Position) -> Vec<Event> {
        let mut events = Vec::new();
        while let Some((position, input)) = self.runs[self.current].inputs.get(self.now.inputs)
            && *position <= to
            && position.at <= to.at
        {
            events.append(&mut self.now.advance(*position));
            // An input that was refused is refused again.
            let _ = self.now.apply(input.clone());
        }
        events.append(&mut self.now.advance(to));
        events
    }

    fn keep(&mut self) {
        let moment = Rc::new(self.now.clone());
        self.runs[self.current].kept.push(moment);
        let limit = self.budget.saturating_add(self.now.world.file_bytes());
        while (self.memory_in_use)() > limit && self.runs.iter().map(|run| run.kept.len()).sum::<usize>() > MIN_CLONES {
            self.forget_one();
        }
    }

    /// Forgets the clone that leaves the shortest way between its neighbours, or else the oldest run.
    fn forget_one(&mut self) {
        let gaps = self.runs.iter().enumerate().flat_map(|(run, Run { kept, .. })| {
            let steps = |index: usize| kept[index].world.steps();
            (1..kept.len().saturating_sub(1)).map(move |index| (steps(index + 1) - steps(index - 1), run, index))
        });
        if let Some((_, run, index)) = gaps.min() {
            self.runs[run].kept.remove(index);
        } else {
            let oldest = usize::from(self.current == 0);
            self.runs.remove(oldest);
            self.current -= usize::from(oldest < self.current);
        }
    }
}

impl<W: Watcher> Run<W> {
    /// Ends the run at a moment of it.
    fn cut(&mut self, end: &Moment<W>) {
        self.inputs.truncate(end.inputs);
        self.end = end.position();
        let end = self.end;
        self.kept.retain(|kept| kept.position() <= end);
    }
}

impl<W: Watcher> Moment<W> {
    fn position(&self) -> Position {
        Position { steps: self.world.steps(), at: self.world.now() }
    }

    /// The position after the next thing that is due.
    fn next(&self) -> Option<Position> {
        let (due, _) = self.world.next_due()?;
        Some(Position { steps: self.world.steps() + 1, at: due.max(self.world.now()) })
    }

    fn apply(&mut self, input: Input) -> Result<Option<ActionId>, String> {
        self.inputs += 1;
        self.watcher.prepare(&self.world, &input);
        match input {
            Input::Act(action) => return self.world.act(action),
            Input::SetWall(wall) => self.world.set_wall(wall),
            Input::Boot(config, disk) => self.world.boot(*config, disk),
            Input::Reports(program, reports) => self.world.repeat_reports(program, &reports)?,
            Input::EndProgram(program) => self.world.end_program(program),
        }
        Ok(None)
    }

    fn advance(&mut self, to: Position) -> Vec<Event> {
        let mut events = Vec::new();
        while let Some(next) = self.next().filter(|next| next.steps <= to.steps && next.at <= to.at) {
            self.check_until(next.at, &mut events);
            self.world.step();
        }
        self.check_until(to.at, &mut events);
        self.world.wait(to.at);
        self.note_events(&mut events);
        events
    }

    fn check_until(&mut self, at: Instant, events: &mut Vec<Event>) {
        while self.next_check < at {
            self.world.wait(self.next_check);
            self.note_events(events);
            self.watcher.check(&self.world);
            self.next_check = self.next_check + CHECK_INTERVAL;
        }
    }

    fn note_events(&mut self, events: &mut Vec<Event>) {
        // The disks are modelled, so the nodes want nothing from outside.
        while self.world.poll().is_some() {}
        let mut new = self.world.events();
        self.watcher.note(&self.world, &new);
        events.append(&mut new);
    }
}
