//! A world with a history that can be rewound and replayed.
//!
//! A world is determined by its seed and its inputs. A timeline records the inputs, each with its position in the order
//! of events, and keeps clones of the world as checkpoints. To reach a point in time, it restores the nearest earlier
//! checkpoint and replays the inputs.

use std::rc::Rc;

use shore_base::{Duration, Instant, WallTime};
use shore_broker::NodeConfig;
use shore_sim::remote::{ProgramId, Reports};
use shore_sim::{Action, ActionError, ActionId, AddressedAction, Disk, Event, Ticket, World};

use crate::reload::{Kept, Reload};

/// Something that changes a world from outside.
#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "actions are the usual input, and callers match on them")]
pub enum Input {
    /// Performs an action.
    Act(AddressedAction),
    /// Sets the wall clock.
    SetWall(WallTime),
    /// Adds a node and starts it. Only stored runs from before the action `add-broker` have this.
    Boot(Box<NodeConfig>, Disk),
    /// Applies what the clients of a program have done.
    Reports(ProgramId, Rc<Reports>),
    /// Removes the clients of a program.
    EndProgram(ProgramId),
    /// Replaces the world with one that restarts on its files. This takes some virtual time.
    Reload(Rc<Reload>),
}

/// Observes a world. Checkpoints include the watcher, so it rewinds together with the world.
pub trait Watcher: Clone {
    /// Called before an input is applied.
    fn prepare(&mut self, _world: &World, _input: &Input) {}

    /// Handles new events. `world` is in the state after them.
    fn observe(&mut self, world: &World, events: &[Event]);

    /// Called when the nodes of a reload are ready. `world` is the new world.
    fn restart(&mut self, _world: &World, _continues_ledger: bool) {}

    /// Called once per [`CHECK_INTERVAL`] of virtual time, always at the same times.
    fn check(&mut self, world: &World);
}

impl Watcher for () {
    fn observe(&mut self, _: &World, _: &[Event]) {}
    fn check(&mut self, _: &World) {}
}

impl<W: Watcher> Watcher for Option<W> {
    fn prepare(&mut self, world: &World, input: &Input) {
        if let Some(watcher) = self {
            watcher.prepare(world, input);
        }
    }

    fn observe(&mut self, world: &World, events: &[Event]) {
        if let Some(watcher) = self {
            watcher.observe(world, events);
        }
    }

    fn restart(&mut self, world: &World, continues_ledger: bool) {
        if let Some(watcher) = self {
            watcher.restart(world, continues_ledger);
        }
    }

    fn check(&mut self, world: &World) {
        if let Some(watcher) = self {
            watcher.check(world);
        }
    }
}

/// The virtual time between two calls of [`Watcher::check`].
pub const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// A position in the order of events: the number of simulation steps so far, and the time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    pub steps: u64,
    /// Several steps can have the same time.
    pub at: Instant,
}

/// Replaying this many steps takes about 50 ms.
const STEPS_BETWEEN_CHECKPOINTS: u64 = 5_000;
/// This many checkpoints are kept even above the memory budget, so that rewinding still works.
const MIN_CHECKPOINTS: usize = 10;

/// A world with its inputs and checkpoints, so that it can be rewound. The watcher `W` rewinds with it.
pub struct Timeline<W> {
    state: State<W>,
    branches: Vec<Branch<W>>,
    current: usize,
    /// The number of the next new branch.
    next_number: u32,
    /// The memory limit in bytes, not counting the files on the disks. It applies to the whole heap: checkpoints share
    /// most of their data, so the size of a single one is unknown.
    budget: u64,
    /// Returns the memory in use, in bytes.
    memory_in_use: fn() -> u64,
}

/// One sequence of events. An input before the live end forks a new branch.
#[derive(Clone)]
struct Branch<W> {
    number: u32,
    /// The parent branch and the time of the fork.
    forked_from: Option<(u32, Instant)>,
    inputs: Vec<(Position, Input)>,
    /// Oldest first. The history of the branch begins at the first one.
    checkpoints: Vec<Rc<State<W>>>,
    end: Position,
}

#[derive(Clone)]
struct State<W> {
    world: World,
    watcher: W,
    next_check: Instant,
    /// How many of the branch's inputs have been applied.
    inputs: usize,
}

/// A branch, as the page lists it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BranchSummary {
    pub number: u32,
    /// The parent branch and the time of the fork.
    pub forked_from: Option<(u32, Instant)>,
    pub end: Instant,
}

impl<W: Watcher> Timeline<W> {
    /// The history begins with `world`. Its nodes must have modelled disks, because external ones cannot be rolled
    /// back.
    pub fn new(world: World, watcher: W, budget: u64, memory_in_use: fn() -> u64) -> Self {
        let next_check = world.now() + CHECK_INTERVAL;
        let state = State { world, watcher, next_check, inputs: 0 };
        let branch =
            Branch { number: 1, forked_from: None, inputs: Vec::new(), checkpoints: Vec::new(), end: state.position() };
        let mut timeline = Self { state, branches: vec![branch], current: 0, next_number: 2, budget, memory_in_use };
        timeline.add_checkpoint();
        timeline
    }

    /// Renumbers the current branch. New branches get numbers from `next` on.
    pub fn set_numbers(&mut self, current: u32, next: u32) {
        self.branches[self.current].number = current;
        self.next_number = next;
    }

    /// The number of the next new branch.
    pub fn next_number(&self) -> u32 {
        self.next_number
    }

    /// The world at [`Self::position`]. Only inputs may change it, or a replay would differ.
    pub fn world(&self) -> &World {
        &self.state.world
    }

    /// The watcher at [`Self::position`].
    pub fn watcher(&self) -> &W {
        &self.state.watcher
    }

    /// The world at the end of the current branch.
    pub fn last_world(&self) -> &World {
        &self.last_state().world
    }

    /// The watcher at the end of the current branch.
    pub fn last_watcher(&self) -> &W {
        &self.last_state().watcher
    }

    fn last_state(&self) -> &State<W> {
        // While history is shown, the last checkpoint is the live end: see `checkpoint_end`.
        match self.branch().checkpoints.last() {
            Some(checkpoint) if !self.is_at_end() => checkpoint,
            _ => &self.state,
        }
    }

    /// The current point in time. After a rewind, it is before the end of the branch.
    pub fn position(&self) -> Position {
        self.state.position()
    }

    /// The earliest time at which the watcher's next check has happened.
    pub fn after_next_check(&self) -> Instant {
        self.state.next_check + Duration::from_micros(1)
    }

    /// The end of the current branch.
    pub fn end(&self) -> Position {
        self.branch().end
    }

    /// The earliest point in time in the history.
    pub fn beginning(&self) -> Instant {
        self.branch().checkpoints.first().map_or(Instant::ZERO, |checkpoint| checkpoint.world.now())
    }

    /// Whether the world is at the end of its branch, rather than replaying history.
    pub fn is_at_end(&self) -> bool {
        self.state.position() == self.end() && self.state.inputs == self.branch().inputs.len()
    }

    /// Lists all branches, including the current one.
    pub fn branches(&self) -> Vec<BranchSummary> {
        let summary = |branch: &Branch<W>| BranchSummary {
            number: branch.number,
            forked_from: branch.forked_from,
            end: branch.end.at,
        };
        self.branches.iter().map(summary).collect()
    }

    /// The number of the current branch.
    pub fn branch_number(&self) -> u32 {
        self.branch().number
    }

    fn branch(&self) -> &Branch<W> {
        &self.branches[self.current]
    }

    /// Advances the clock and returns the events. A replay stops at the end of the branch.
    pub fn advance(&mut self, until: Instant) -> Vec<Event> {
        if !self.is_at_end() {
            let end = self.end();
            return self.replay(if until < end.at { Position { steps: u64::MAX, at: until } } else { end });
        }
        self.advance_to(Position { steps: u64::MAX, at: until })
    }

    /// Passes the events of the last inputs to the watcher, and returns them. A host with a paused clock calls this,
    /// because nothing else would.
    pub fn flush_events(&mut self) -> Vec<Event> {
        let mut events = Vec::new();
        self.state.collect_events(&mut events);
        events
    }

    /// Advances from the live end.
    pub(crate) fn advance_to(&mut self, position: Position) -> Vec<Event> {
        let events = self.state.advance(position);
        self.extend_branch();
        events
    }

    /// The inputs of the current branch.
    pub fn inputs(&self) -> &[(Position, Input)] {
        &self.branch().inputs
    }

    /// Runs one simulation step. Returns `None` if nothing is scheduled.
    pub fn step(&mut self) -> Option<Vec<Event>> {
        let is_at_end = self.is_at_end();
        let mut events = Vec::new();
        while let Some((position, _)) = self.branch().inputs.get(self.state.inputs)
            && position.steps <= self.state.world.steps()
        {
            events.append(&mut self.replay(*position));
        }
        let next = self.state.next();
        if is_at_end {
            events.append(&mut self.state.advance(next?));
            self.extend_branch();
        } else {
            let end = self.end();
            events.append(&mut self.state.advance(next.map_or(end, |next| next.min(end))));
        }
        Some(events)
    }

    /// Moves the end of the branch to the current position, and adds a checkpoint if one is due.
    fn extend_branch(&mut self) {
        self.branches[self.current].end = self.state.position();
        let last = self.branch().checkpoints.last().map_or(0, |checkpoint| checkpoint.world.steps());
        if self.state.world.steps() >= last + STEPS_BETWEEN_CHECKPOINTS {
            self.add_checkpoint();
        }
    }

    /// Changes the world. Before the live end, this forks a new branch.
    pub fn input(&mut self, input: Input) -> Result<Option<ActionId>, ActionError> {
        self.fork();
        let position = self.state.position();
        let result = self.state.apply(input.clone());
        self.branches[self.current].inputs.push((position, input));
        self.branches[self.current].end = self.state.position();
        result
    }

    /// Like [`Self::input`] with an action, for a host that waits for [`Self::take_action_result`].
    pub fn act_and_track(&mut self, action: Action) -> Ticket {
        self.fork();
        self.branches[self.current].inputs.push((self.state.position(), Input::Act(action.clone().into())));
        self.state.inputs += 1;
        self.state.world.act_and_track(action)
    }

    /// See [`shore_sim::Engine::take_action_result`].
    pub fn take_action_result(&mut self, ticket: Ticket) -> Option<Result<(), ActionError>> {
        self.state.world.take_action_result(ticket)
    }

    /// Forks a new branch here, unless the world is at the live end. Returns whether it forked.
    pub fn fork(&mut self) -> bool {
        if self.is_at_end() {
            return false;
        }
        let mut branch = self.branch().clone();
        branch.forked_from = Some((branch.number, self.state.world.now()));
        branch.number = self.next_number;
        self.next_number += 1;
        branch.truncate(&self.state);
        self.branches.push(branch);
        self.current = self.branches.len() - 1;
        true
    }

    /// Rewinds to a position and discards the history after it.
    pub fn roll_back(&mut self, to: Position) {
        self.seek(to);
        self.branches[self.current].truncate(&self.state);
    }

    /// Goes to a point in time on the current branch.
    pub fn go_to(&mut self, at: Instant) {
        let end = self.end();
        self.seek(if at < end.at { Position { steps: u64::MAX, at } } else { end });
    }

    /// Goes to the state before the last step that emitted events.
    pub fn step_back(&mut self) {
        let current_position = self.state.position();
        self.checkpoint_end();
        let earlier: Vec<_> = self
            .branch()
            .checkpoints
            .iter()
            .filter(|checkpoint| checkpoint.position() < current_position)
            .cloned()
            .collect();
        for checkpoint in earlier.into_iter().rev() {
            self.state = State::clone(&checkpoint);
            let mut last = None;
            while let Some(events) = self.step()
                && self.state.position() < current_position
            {
                if !events.is_empty() || !self.state.world.second_events().is_empty() {
                    last = Some(self.state.position());
                }
            }
            if let Some(last) = last {
                return self.seek(last);
            }
        }
        self.go_to(self.beginning());
    }

    /// Switches to another branch, at the same point in time or else at its end.
    pub fn switch_branch(&mut self, number: u32) {
        let Some(index) = self.branches.iter().position(|branch| branch.number == number) else { return };
        let at = self.state.world.now();
        self.checkpoint_end();
        self.current = index;
        let Some(first) = self.branch().checkpoints.first() else { return };
        self.state = State::clone(first);
        self.go_to(at);
    }

    /// Goes to a position on the current branch.
    pub fn seek(&mut self, to: Position) {
        self.checkpoint_end();
        let is_before = |state: &State<W>| state.position() <= to && state.world.now() <= to.at;
        let nearest = self
            .branch()
            .checkpoints
            .iter()
            .rfind(|checkpoint| is_before(checkpoint))
            .or(self.branch().checkpoints.first())
            .cloned();
        if let Some(nearest) = nearest
            && (!is_before(&self.state) || self.state.position() < nearest.position())
        {
            self.state = State::clone(&nearest);
        }
        self.replay(to);
    }

    /// Saves the live end before a rewind, so that returning there needs no replay.
    fn checkpoint_end(&mut self) {
        let is_end = |state: &Rc<State<W>>| state.position() == self.end() && state.inputs == self.state.inputs;
        let has_checkpoint = self.branch().checkpoints.last().is_some_and(is_end);
        if self.is_at_end() && !has_checkpoint {
            self.add_checkpoint();
        }
    }

    /// Replays the history from the current position to `to`.
    fn replay(&mut self, to: Position) -> Vec<Event> {
        let mut events = Vec::new();
        while let Some((position, input)) = self.branches[self.current].inputs.get(self.state.inputs)
            && *position <= to
            && position.at <= to.at
        {
            events.append(&mut self.state.advance(*position));
            // An input that was refused is refused again.
            let _ = self.state.apply(input.clone());
        }
        events.append(&mut self.state.advance(to));
        events
    }

    fn add_checkpoint(&mut self) {
        let state = Rc::new(self.state.clone());
        self.branches[self.current].checkpoints.push(state);
        let limit = self.budget.saturating_add(self.state.world.file_bytes());
        while (self.memory_in_use)() > limit
            && self.branches.iter().map(|branch| branch.checkpoints.len()).sum::<usize>() > MIN_CHECKPOINTS
        {
            self.evict_checkpoint();
        }
    }

    /// Evicts the checkpoint whose neighbours are closest together. If no checkpoint has two neighbours, evicts the
    /// oldest branch other than the current one.
    fn evict_checkpoint(&mut self) {
        let gaps = self.branches.iter().enumerate().flat_map(|(branch, Branch { checkpoints, .. })| {
            let steps = |index: usize| checkpoints[index].world.steps();
            (1..checkpoints.len().saturating_sub(1))
                .map(move |index| (steps(index + 1) - steps(index - 1), branch, index))
        });
        if let Some((_, branch, index)) = gaps.min() {
            self.branches[branch].checkpoints.remove(index);
        } else {
            let oldest = usize::from(self.current == 0);
            self.branches.remove(oldest);
            self.current -= usize::from(oldest < self.current);
        }
    }
}

impl<W: Watcher> Branch<W> {
    /// Discards everything after `end`, which must be on this branch.
    fn truncate(&mut self, end: &State<W>) {
        self.inputs.truncate(end.inputs);
        self.end = end.position();
        let end = self.end;
        self.checkpoints.retain(|checkpoint| checkpoint.position() <= end);
    }
}

impl<W: Watcher> State<W> {
    fn position(&self) -> Position {
        Position { steps: self.world.steps(), at: self.world.now() }
    }

    /// The position after the next simulation step.
    fn next(&self) -> Option<Position> {
        let (due, _) = self.world.next_due()?;
        Some(Position { steps: self.world.steps() + 1, at: due.max(self.world.now()) })
    }

    fn apply(&mut self, input: Input) -> Result<Option<ActionId>, ActionError> {
        self.inputs += 1;
        self.watcher.prepare(&self.world, &input);
        match input {
            Input::Act(action) => return self.world.act_addressed(action),
            Input::SetWall(wall) => self.world.set_wall(wall),
            Input::Boot(config, disk) => self.world.boot(*config, disk),
            Input::Reports(program, reports) => self.world.apply_reports(program, &reports)?,
            Input::EndProgram(program) => self.world.end_program(program),
            Input::Reload(reload) => {
                let kept = Kept::of(&self.world);
                let started = reload.start(&kept, self.position(), Some(&self.world), &mut self.watcher);
                (self.world, _) = started.map_err(String::from)?;
                self.next_check = self.world.now() + CHECK_INTERVAL;
            }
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
        self.collect_events(&mut events);
        events
    }

    fn check_until(&mut self, at: Instant, events: &mut Vec<Event>) {
        while self.next_check < at {
            self.world.wait(self.next_check);
            self.collect_events(events);
            self.watcher.check(&self.world);
            self.next_check = self.next_check + CHECK_INTERVAL;
        }
    }

    fn collect_events(&mut self, events: &mut Vec<Event>) {
        // The disks are modelled, so no output needs handling.
        while self.world.poll().is_some() {}
        let mut new = self.world.events();
        self.watcher.observe(&self.world, &new);
        if events.is_empty() {
            *events = new;
        } else {
            events.append(&mut new);
        }
    }
}
