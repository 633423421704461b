//! Keeps the runs of a project as files, which the page stores in the same transaction as the disks.
//!
//! Each run is complete by itself, so one that cannot be replayed does not affect the others. Run 3 has these files:
//!
//! - `3.start`: a recording with its initial state and no inputs. A cluster from before there were projects has none.
//! - `3.inputs`: all its inputs. This only grows.
//! - `3.state`: where it ends, and its outcome.
//! - `3.txt`: its [`RunLog`], which any version can read.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use shore_base::{Collect, Duration, Instant, SmallMap, WallTime};
use shore_history::recording::{InitialState, Recording, VERSION, encode_inputs};
use shore_history::timeline::{Input, Position, Timeline, Watcher};
use shore_log::memory::MemoryStore;
use shore_log::storage::{FileName, ReadRange, StoreOp};
use shore_sim::{Value, World};
use shore_view::capture::clusters::failover_losses;
use shore_view::capture::ledger;

use super::DIRECTORY;
use crate::ExperimentError;
use crate::scenario::{RunLog, Step, clock, comments};

/// Replaying this many steps takes one or two minutes.
const MAX_STEPS: u64 = 10_000_000;
const CURRENT: &str = "current";
const MAX_LISTED_STEPS: usize = 20;

/// The runs of a project. Clones are cheap.
#[derive(Clone, Default)]
pub struct Journal {
    files: MemoryStore,
    /// What all branches of the page's timeline have in common.
    origin: Origin,
    /// How many inputs of each branch the files have.
    written: SmallMap<u32, usize>,
    /// Increases with each change that is worth a write of its own.
    revision: u64,
}

/// The part of a run that comes before the timeline begins.
#[derive(Clone, Default)]
struct Origin {
    /// Empty if the initial state is unknown.
    start: Bytes,
    inputs: Bytes,
    version: u32,
    is_diverged: bool,
    outcome: RunOutcome,
}

/// Every version must be able to read this, so it must not change.
#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
struct State {
    /// The [`VERSION`] that began the run, or 0 if its initial state is unknown.
    version: u32,
    started_millis: i64,
    steps: u64,
    micros: u64,
    wall_millis: i64,
    /// The size of all disks at the end.
    file_bytes: u64,
    is_diverged: bool,
    outcome: RunOutcome,
}

/// What went wrong in a run. It is a part of the stored state, so it must not change either.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunOutcome {
    pub acknowledged_then_lost: u64,
    /// Sent with `acks=0`.
    pub sent_then_lost: u64,
    pub failed: u64,
    pub handled_twice: u64,
    pub write_pause_micros: u64,
}

/// Why a run cannot be replayed from its seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Obstacle {
    OtherVersion,
    TooLong,
    Diverged,
}

/// A row of the list of runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunSummary {
    pub number: u32,
    /// Unix time.
    pub started_millis: i64,
    pub length_micros: u64,
    /// Such as `acks=1`.
    pub changes: Vec<String>,
    /// The time and the description of its first steps.
    pub steps: Vec<(String, String)>,
    pub outcome: RunOutcome,
    pub obstacle: Option<Obstacle>,
}

impl Obstacle {
    /// The sentence for the visitor.
    pub fn explain(self, run: u32) -> String {
        let reason = match self {
            Self::OtherVersion => "is from another version of this page",
            Self::TooLong => "is too long to be replayed",
            Self::Diverged => "has given other results in a replay",
        };
        format!("Run {run} {reason}, so its earlier history is gone, but you can run its set-up and its faults again.")
    }
}

impl Journal {
    /// `files` are those below [`DIRECTORY`].
    pub fn new(files: MemoryStore) -> Self {
        Self { files, ..Self::default() }
    }

    /// A project without disks, whose first start replays this recording.
    pub(super) fn for_new_project(recording: &Recording) -> Result<Self, ExperimentError> {
        let mut journal = Self::default();
        journal.write("new", recording.encode().map_err(String::from)?);
        Ok(journal)
    }

    /// The recording with which a project without disks begins.
    pub fn first_recording(&self) -> Option<Recording> {
        Recording::decode(&self.read("new")?).ok()
    }

    /// How the oldest run has begun, among those whose initial state is known.
    pub fn first_initial_state(&self) -> Option<InitialState> {
        let mut numbers = self.numbers().collect_set().into_iter();
        numbers.find_map(|run| Some(Recording::decode(&self.read(&format!("{run}.start"))?).ok()?.initial_state))
    }

    /// The files below [`DIRECTORY`].
    pub fn files(&self) -> &MemoryStore {
        &self.files
    }

    pub(super) fn into_files(self) -> BTreeMap<String, Bytes> {
        let content = |file: &FileName| self.files.read(&ReadRange { file: file.clone(), position: 0, len: u64::MAX });
        let files = self.files.files().filter_map(|entry| Some((entry.file.to_string(), content(&entry.file).ok()?)));
        files.collect_map()
    }

    /// Differs from that of an earlier clone if the files must be written, even though the disks are unchanged.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// The run whose disks the store has.
    pub fn current(&self) -> Option<u32> {
        str::from_utf8(&self.read(CURRENT)?).ok()?.parse().ok().filter(|run| self.state(*run).is_some())
    }

    /// The number for a new run.
    pub fn next_number(&self) -> u32 {
        self.numbers().max().map_or(1, |last| last.saturating_add(1))
    }

    /// Where the current run ends, and the wall clock there.
    pub fn end(&self) -> (Position, WallTime) {
        let state = self.current().and_then(|run| self.state(run)).unwrap_or_default();
        (state.end(), WallTime::from_millis(state.wall_millis))
    }

    /// Follows a timeline that begins with this initial state.
    pub fn follow_from_start(&mut self, initial_state: &InitialState) {
        let recording = Recording::of_initial_state(initial_state.clone());
        let start = recording.encode().map_or(Bytes::new(), Bytes::from);
        self.origin = Origin { start, version: VERSION, ..Origin::default() };
        self.written = SmallMap::new();
    }

    /// Follows a timeline that continues the current run after this reload. Returns the number of that run.
    pub fn follow_after_reload(&mut self, reload: Input) -> u32 {
        let run = self.current().unwrap_or_else(|| self.next_number());
        let State { version, is_diverged, outcome, .. } = self.state(run).unwrap_or_default();
        let reload = encode_inputs(&[(self.end().0, reload)]).expect("a reload can always be encoded");
        self.append(&format!("{run}.inputs"), reload);
        let [start, inputs] = ["start", "inputs"].map(|part| self.read(&format!("{run}.{part}")).unwrap_or_default());
        self.origin = Origin { start, inputs, version, is_diverged, outcome };
        self.written = SmallMap::new();
        self.written.insert(run, 0);
        self.write(&format!("{run}.start"), self.origin.start.clone());
        run
    }

    /// Follows a timeline that has replayed a stored run. Returns false if it has not reached the same end.
    pub fn follow_replay<W: Watcher>(
        &mut self,
        run: u32,
        initial_state: &InitialState,
        timeline: &Timeline<W>,
    ) -> bool {
        self.follow_from_start(initial_state);
        let is_same =
            |state: State| (state.end(), state.file_bytes) == (timeline.end(), timeline.last_world().file_bytes());
        let has_same_end = self.state(run).is_some_and(is_same);
        if has_same_end {
            self.written.insert(run, timeline.inputs().len());
        }
        has_same_end
    }

    /// Forgets the inputs that a timeline has rolled back.
    pub fn roll_back<W: Watcher>(&mut self, timeline: &Timeline<W>) {
        // The next update writes the whole run again.
        self.written.remove(&timeline.branch_number());
    }

    /// Notes that a replay of this run has given other results.
    pub fn mark_diverged(&mut self, run: u32) {
        self.origin.is_diverged |= self.written.contains_key(&run);
        if let Some(state) = self.state(run) {
            self.write_state(run, State { is_diverged: true, ..state });
            self.revision += 1;
        }
    }

    /// Brings the run of the timeline's current branch up to date. `now` is the real time.
    pub fn update<W: Watcher>(&mut self, timeline: &Timeline<W>, now: WallTime) {
        let run = timeline.branch_number();
        if self.current() != Some(run) {
            self.write(CURRENT, run.to_string());
            self.write("new", Bytes::new());
        }
        let written = self.written.insert(run, timeline.inputs().len()).unwrap_or_else(|| {
            self.write(&format!("{run}.start"), self.origin.start.clone());
            self.write(&format!("{run}.inputs"), self.origin.inputs.clone());
            0
        });
        match encode_inputs(timeline.inputs().get(written..).unwrap_or_default()) {
            Ok(bytes) if bytes.is_empty() => {}
            Ok(bytes) => self.append(&format!("{run}.inputs"), bytes),
            Err(_) => self.origin.is_diverged = true,
        }
        let old = self.state(run).unwrap_or(State { started_millis: now.as_millis(), ..State::default() });
        let world = timeline.last_world();
        let Position { steps, at } = timeline.end();
        let new = State {
            version: self.origin.version,
            steps,
            micros: at.as_micros(),
            wall_millis: world.wall().as_millis(),
            file_bytes: world.file_bytes(),
            is_diverged: self.origin.is_diverged,
            ..old
        };
        // An idle cluster writes nothing, but its clock should not go back by more than a second.
        self.revision += u64::from(new.micros / 1_000_000 != old.micros / 1_000_000);
        if new != old {
            self.write_state(run, new);
        }
    }

    /// Updates what the list shows of the current run. This is slower than [`Self::update`], which must come first.
    pub fn describe(&mut self, world: &World, log: String) {
        let Some((run, old)) = self.current().and_then(|run| Some((run, self.state(run)?))) else { return };
        let mut outcome = self.origin.outcome;
        for (_, own) in world.sides() {
            let ledger = ledger(own);
            let counts = ledger.records().counts(|_| true);
            outcome.acknowledged_then_lost += counts.acknowledged_then_lost as u64;
            outcome.sent_then_lost += (counts.sent_then_lost + counts.never_stored) as u64;
            outcome.failed += counts.failed as u64;
            outcome.handled_twice += ledger.all_group_counts().map(|it| it.handled_twice).sum::<u64>();
            let pause = ledger.longest_write_pause(world.now()).as_micros() as u64;
            outcome.write_pause_micros = outcome.write_pause_micros.max(pause);
        }
        let (never_copied, handled_in_both) = failover_losses(world);
        outcome.acknowledged_then_lost += never_copied;
        outcome.handled_twice += handled_in_both;
        self.write_state(run, State { outcome, ..old });
        let name = format!("{run}.txt");
        if self.read(&name).as_deref() != Some(log.as_bytes()) {
            self.write(&name, log);
        }
    }

    /// Makes the next write include the exact end, as for a clock that has stopped.
    pub fn request_write(&mut self) {
        self.revision += 1;
    }

    /// Why a run cannot be replayed.
    pub fn obstacle(&self, run: u32) -> Option<Obstacle> {
        let state = self.state(run).unwrap_or_default();
        if state.version != VERSION {
            Some(Obstacle::OtherVersion)
        } else if state.is_diverged {
            Some(Obstacle::Diverged)
        } else {
            (state.steps > MAX_STEPS).then_some(Obstacle::TooLong)
        }
    }

    /// The initial state and the inputs of a run, unless a replay would give another run.
    pub fn recording(&self, run: u32) -> Option<Recording> {
        self.obstacle(run).is_none_or(|obstacle| obstacle == Obstacle::TooLong).then_some(())?;
        let inputs = self.read(&format!("{run}.inputs"))?;
        Recording::join(&self.read(&format!("{run}.start"))?, &inputs, self.state(run)?.end()).ok()
    }

    /// The text of a run's [`RunLog`].
    pub fn log(&self, run: u32) -> String {
        String::from_utf8_lossy(&self.read(&format!("{run}.txt")).unwrap_or_default()).into_owned()
    }

    /// The log with which the current run continues.
    pub fn current_log(&self) -> RunLog {
        self.current().map(|run| RunLog::parse(&self.log(run))).unwrap_or_default()
    }

    /// All runs, newest first.
    pub fn summaries(&self) -> Vec<RunSummary> {
        let summary = |number: u32| {
            let State { started_millis, micros, outcome, .. } = self.state(number)?;
            let log = self.log(number);
            let describe = |line: &str| {
                let (at, action) = line.split_once(' ')?;
                let step = Step::new(Duration::parse(at).ok()?, action).ok()?;
                Some((clock(Duration::from_secs(step.at.as_secs())), step.describe()))
            };
            Some(RunSummary {
                number,
                started_millis,
                length_micros: micros,
                changes: comments(&log, "Changed").map(str::to_owned).collect(),
                steps: comments(&log, "Step").take(MAX_LISTED_STEPS).filter_map(describe).collect(),
                outcome,
                obstacle: self.obstacle(number),
            })
        };
        self.numbers().collect_set().into_iter().rev().filter_map(summary).collect()
    }

    /// Reads a file of the project. Those that do not begin with a digit are free for other uses.
    pub fn read(&self, name: &str) -> Option<Bytes> {
        self.files.read(&ReadRange { file: path(name), position: 0, len: u64::MAX }).ok()
    }

    /// Replaces a file of the project.
    pub fn write(&mut self, name: &str, bytes: impl Into<Bytes>) {
        self.revision += 1;
        self.apply(StoreOp::Replace { file: path(name), bytes: bytes.into() });
    }

    fn append(&mut self, name: &str, bytes: Vec<u8>) {
        self.revision += 1;
        let file = path(name);
        self.apply(StoreOp::Append { position: self.files.len_of(&file), file, bytes: bytes.into() });
    }

    fn numbers(&self) -> impl Iterator<Item = u32> {
        self.files.files().filter_map(|entry| entry.file.base_name().strip_suffix(".state")?.parse().ok())
    }

    fn state(&self, run: u32) -> Option<State> {
        postcard::from_bytes(&self.read(&format!("{run}.state"))?).ok().filter(State::is_valid)
    }

    fn write_state(&mut self, run: u32, state: State) {
        let bytes = postcard::to_vec(&state).expect("plain data can always be encoded");
        self.apply(StoreOp::Replace { file: path(&format!("{run}.state")), bytes: bytes.into() });
    }

    fn apply(&mut self, op: StoreOp) {
        self.files.apply(op).expect("the names are valid, and appends are at the end");
    }
}

impl State {
    fn end(&self) -> Position {
        Position { steps: self.steps, at: Instant::from_micros(self.micros) }
    }

    /// A project can come from a stranger's file. Larger times could overflow.
    fn is_valid(&self) -> bool {
        self.steps.max(self.micros).max(self.wall_millis.unsigned_abs()) < 1 << 50
    }
}

fn path(name: &str) -> FileName {
    FileName::from(DIRECTORY).join(name)
}
