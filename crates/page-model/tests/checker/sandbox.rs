//! A project of the Sandbox, as `crates/worker/src` runs it.
//!
//! After each reload, the history is rebuilt from the journal alone, and must lead to the files of the running cluster.

use std::rc::Rc;

use shore_base::{Duration, Instant, Random, Uuid, WallTime};
use shore_experiment::project::Journal;
use shore_experiment::scenario::{DISK_BYTES, SetUp};
use shore_history::rebuild::{Progress, Rebuild, has_same_files};
use shore_history::recording::InitialState;
use shore_history::reload::{Kept, Reload};
use shore_history::timeline::{Input, Timeline, Watcher};
use shore_page_model::protocol::FromWorker;
use shore_page_model::state::{App, Msg};
use shore_sim::{Speed, World};
use shore_view::capture::queries::{Sources, respond};
use shore_view::capture::records::RecoveredLogs;
use shore_view::capture::{Observer, ScreenUpdates};
use shore_view::demo;
use shore_view::message::{Details, FromCluster, Query, Storage};

use crate::Host;
use crate::scenario::Scenario;

pub struct Sandbox {
    seed: u64,
    timeline: Timeline<Observer>,
    journal: Journal,
    /// The history from before the last reload is not rebuilt yet.
    lacks_history: bool,
    updates: ScreenUpdates,
    recovered: RecoveredLogs,
    app: App,
}

fn initial_state(seed: u64) -> InitialState {
    InitialState {
        script: demo::script(),
        ..SetUp::default().to_start(Uuid([1; 16]), seed, WallTime::from_millis(1 << 40))
    }
}

fn start_timeline(initial_state: &InitialState) -> Timeline<Observer> {
    let mut observer = Observer::default();
    let world = initial_state.start(|world, events| observer.observe(world, events)).expect("the nodes start");
    Timeline::new(world, observer, u64::MAX, || 0)
}

impl Sandbox {
    fn store(&mut self) {
        self.journal.update(&self.timeline, WallTime::from_millis(0));
    }

    /// The page outlives the timeline.
    fn show(&mut self, timeline: Timeline<Observer>) {
        self.timeline = timeline;
        self.updates.jump();
        self.recovered = RecoveredLogs::default();
    }

    fn rebuild_history(&mut self) {
        self.store();
        let run = self.timeline.branch_number();
        let mut recording = self.journal.recording(run).expect("the run can be replayed");
        let initial_state = recording.initial_state.clone();
        let mut replay = start_timeline(&initial_state);
        while recording.replay(&mut replay, Duration::from_mins(60)) {}
        assert!(has_same_files(replay.world(), self.timeline.last_world()), "seed {}: the replay differs", self.seed);
        replay.set_numbers(run, self.journal.next_number());
        assert!(self.journal.follow_replay(run, &initial_state, &replay));
        self.show(replay);
        self.lacks_history = false;
    }

    /// The page follows the live timeline while it rebuilds, so the recording ends with the reload.
    fn reload_and_rebuild(&mut self) {
        self.restart();
        let run = self.timeline.branch_number();
        let recording = self.journal.recording(run).expect("the run can be replayed");
        let initial_state = recording.initial_state.clone();
        let mut rebuild = Rebuild::new(start_timeline(&initial_state), recording);
        self.act("kill-node node=2");
        self.advance(Duration::from_millis(700));
        self.act("start-node node=2");
        let progress = std::iter::repeat_with(|| rebuild.advance(&self.timeline)).find(|it| *it != Progress::Working);
        assert_eq!(progress, Some(Progress::CaughtUp), "seed {}", self.seed);
        self.store();
        let rebuilt = rebuild.finish(&self.timeline);
        assert!(self.journal.follow_replay(run, &initial_state, &rebuilt));
        self.show(rebuilt);
        self.lacks_history = false;
    }
}

impl Host for Sandbox {
    fn start(seed: u64) -> Self {
        let mut journal = Journal::default();
        journal.follow_from_start(&initial_state(seed));
        Self {
            seed,
            timeline: start_timeline(&initial_state(seed)),
            journal,
            lacks_history: false,
            updates: ScreenUpdates::new(Storage::default()),
            recovered: RecoveredLogs::default(),
            app: App::default(),
        }
    }

    fn act(&mut self, action: &str) {
        // A change to the past starts a new run, and the journal must have the end of the old one.
        self.store();
        let _ = self.timeline.input(Input::Act(action.parse().expect("an action")));
    }

    fn advance(&mut self, time: Duration) {
        self.timeline.advance(self.timeline.world().now() + time);
    }

    fn restart(&mut self) {
        self.store();
        let old = self.timeline.last_world();
        let seed = self.seed + self.timeline.end().steps;
        let reload = Reload {
            seed,
            wall: old.wall(),
            nodes: initial_state(seed).nodes,
            disk_capacity: DISK_BYTES,
            is_full: false,
        };
        self.journal = Journal::new(self.journal.files().clone());
        let mut observer = Observer::default();
        let (world, _) = reload.start(&Kept::of(old), self.journal.end().0, None, &mut observer).expect("nodes start");
        let run = self.journal.follow_after_reload(Input::Reload(reload.into()));
        let mut timeline = Timeline::new(world, observer, u64::MAX, || 0);
        timeline.set_numbers(run, self.journal.next_number());
        self.show(timeline);
        self.app = App::default().reduce(Msg::FromWorker(FromWorker::Opened));
        self.updates = ScreenUpdates::new(Storage::default());
        self.lacks_history = true;
    }

    fn take_own_step(&mut self, random: &mut Random, _: &Scenario) -> String {
        if self.lacks_history && random.percent(30) {
            self.rebuild_history();
            return "open the stored run".to_owned();
        }
        if random.percent(10) {
            self.reload_and_rebuild();
            return "reload, restart broker 2, and rebuild the history".to_owned();
        }
        self.store();
        let end = self.timeline.end().at.as_micros();
        let target = Instant::from_micros(end.saturating_sub(random.below(8_000_000)));
        self.timeline.go_to(target.max(self.timeline.beginning()));
        self.updates.jump();
        format!("rewind by {} ms", (end - target.as_micros()) / 1_000)
    }

    fn capture(&mut self) -> (&World, &App) {
        let world = self.timeline.world();
        let delta = self.updates.take_delta(world, self.timeline.watcher(), Rc::default(), Speed::REAL_TIME, false);
        self.app = self.app.reduce(Msg::FromWorker(FromWorker::Delta(Box::new(delta))));
        (world, &self.app)
    }

    fn query(&mut self, query: Query) -> Details {
        let sources = Sources {
            world: self.timeline.world(),
            last_world: self.timeline.last_world(),
            observer: self.timeline.watcher(),
            side: Default::default(),
            recovered: &mut self.recovered,
            record: &|| None,
        };
        let FromCluster::Details { details, .. } = respond(0, &query, sources) else { panic!("{query:?}") };
        *details
    }
}
