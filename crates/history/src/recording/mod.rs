//! Recordings: a run as its seed and its timed inputs, for links and files.
//!
//! A world is determined by its [`InitialState`] and its inputs, so a recording replays the same run, with the same leaders
//! and offsets. That holds for all builds with the same [`VERSION`].

mod format;

use std::collections::VecDeque;

use shore_base::{Duration, Instant, WallTime};
use shore_broker::NodeConfig;
use shore_ledger::WithLedger;

pub use self::format::{RecordingError, encode_inputs};
use crate::timeline::{Input, Position, Timeline, Watcher};
use shore_sim::{AddressedAction, Disk, DiskModel, Event, ScriptLine, SecondClusterOptions, StartError, World};

/// Increases whenever the same inputs give a different run. A test with the hash of a fixed run enforces that.
pub const VERSION: u32 = 9;

/// A run that can be replayed.
#[derive(Clone, Debug)]
pub struct Recording {
    /// The [`VERSION`] that has recorded the run.
    pub version: u32,
    /// The world to which the recorded inputs apply.
    pub initial_state: InitialState,
    inputs: VecDeque<(Position, Input)>,
    end: Position,
    /// The point in time that was shown.
    shown: Position,
}

/// How a world begins, with empty disks.
#[derive(Clone, Debug)]
pub struct InitialState {
    pub seed: u64,
    pub wall: WallTime,
    pub nodes: Vec<NodeConfig>,
    /// The capacity of each disk, in bytes.
    pub disk_capacity: Option<u64>,
    /// Runs when the nodes are ready.
    pub script: Vec<ScriptLine>,
}

impl InitialState {
    /// Starts a world that keeps a ledger, and runs the script. `on_events` gets all events.
    pub fn start(&self, on_events: impl FnMut(&World, &[Event])) -> Result<World, StartError> {
        let mut world = World::new(self.seed);
        world.keep_ledger();
        world.allow_speed_changes();
        allow_second_cluster(&mut world, self.disk_capacity);
        world.set_wall(self.wall);
        for node in &self.nodes {
            let mut node = node.clone();
            shore_sim::configure_node(&mut node, self.script.iter().filter_map(ScriptLine::local_action));
            world.boot(node, empty_disk(self.disk_capacity));
        }
        world.start(&self.script, on_events)?;
        Ok(world)
    }
}

impl Recording {
    /// Records the current branch of a timeline that has begun with `initial_state`.
    pub fn new<W: Watcher>(initial_state: InitialState, timeline: &Timeline<W>) -> Self {
        let inputs = timeline.inputs().iter().cloned().collect();
        Self { version: VERSION, initial_state, inputs, end: timeline.end(), shown: timeline.position() }
    }

    /// All inputs after the initial state, oldest first.
    pub fn inputs(&self) -> impl Iterator<Item = &Input> {
        self.inputs.iter().map(|(_, input)| input)
    }

    /// Records a run in which each action has followed everything else that was due at its time. It opens at `shown`.
    pub fn of_actions(
        initial_state: InitialState,
        actions: Vec<(Instant, AddressedAction)>,
        end: Instant,
        shown: Instant,
    ) -> Self {
        let position = |at| Position { steps: u64::MAX, at };
        let inputs = actions.into_iter().map(|(at, action)| (position(at), Input::Act(action))).collect();
        Self { version: VERSION, initial_state, inputs, end: position(end), shown: position(shown) }
    }

    /// A run that has not begun yet.
    pub fn of_initial_state(initial_state: InitialState) -> Self {
        Self::of_actions(initial_state, Vec::new(), Instant::ZERO, Instant::ZERO)
    }

    /// Whether there is anything to replay after the initial state.
    pub fn has_history(&self) -> bool {
        self.end.at > Instant::ZERO
    }

    /// The time at which the run ends.
    pub fn end(&self) -> Instant {
        self.end.at
    }

    /// Opens at another point in time.
    pub fn shown_at(self, at: Instant) -> Self {
        Self { shown: if at < self.end.at { Position { steps: u64::MAX, at } } else { self.end }, ..self }
    }

    /// Lets the run continue without inputs, and shows its new end.
    pub fn extended_by(self, time: Duration) -> Self {
        let end = Position { steps: u64::MAX, at: self.end.at + time };
        Self { end, shown: end, ..self }
    }

    /// Replays up to `time` of the run, on a timeline that has begun with [`Self::initial_state`]. Returns false when the run
    /// is complete. The timeline is then at the point in time that was shown.
    pub fn replay<W: Watcher>(&mut self, timeline: &mut Timeline<W>, time: Duration) -> bool {
        let limit = timeline.world().now() + time;
        while let Some((position, input)) = self.inputs.pop_front_if(|(position, _)| position.at <= limit) {
            timeline.advance_to(position);
            // An input that was refused is refused again.
            let _ = timeline.input(input);
        }
        if limit < self.end.at {
            timeline.advance(limit);
            return true;
        }
        timeline.advance_to(self.end);
        if self.shown != self.end {
            timeline.seek(self.shown);
        }
        false
    }
}

/// Allows `add-cluster`, and gives the second cluster its own ledger.
pub(crate) fn allow_second_cluster(world: &mut World, disk_capacity: Option<u64>) {
    world.allow_second_cluster(SecondClusterOptions { disk_capacity, prepare: |world| world.keep_ledger() });
}

fn empty_disk(capacity: Option<u64>) -> Disk {
    Disk::Model(DiskModel { capacity, ..DiskModel::default() })
}
