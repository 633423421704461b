//! The Sandbox, as `crates/page-core/src/worker` runs it.

use std::rc::Rc;

use shore_base::{Duration, Instant, Random};
use shore_history::timeline::{Input, Timeline, Watcher};
use shore_ledger::WithLedger;
use shore_page::protocol::FromWorker;
use shore_page::state::{App, Msg};
use shore_sim::{Speed, World};
use shore_view::capture::queries::{Sources, respond};
use shore_view::capture::records::RecoveredLogs;
use shore_view::capture::{Observer, ScreenUpdates, restore};
use shore_view::demo;
use shore_view::message::{Details, FromCluster, Query, Storage};

use crate::Host;
use crate::scenario::{Scenario, boot};

pub struct Sandbox {
    seed: u64,
    timeline: Timeline<Observer>,
    updates: ScreenUpdates,
    recovered: RecoveredLogs,
    app: App,
}

impl Sandbox {
    fn new(seed: u64, world: World, observer: Observer) -> Self {
        let timeline = Timeline::new(world, observer, u64::MAX, || 0);
        let updates = ScreenUpdates::new(Storage::default());
        Self { seed, timeline, updates, recovered: RecoveredLogs::default(), app: App::default() }
    }

    /// The page outlives the cluster, as it does in an Undo.
    fn replace(&mut self, other: Self) {
        let app = self.app.reduce(Msg::FromWorker(FromWorker::Opened));
        *self = Self { app, ..other };
    }

    fn restore(seed: u64, old: &World) -> Self {
        let mut world = World::new(seed);
        world.keep_ledger();
        boot(&mut world, seed, Some(old));
        world.load_applications(old.save_applications_with_pending_work());
        let resumed = restore::resume(&mut world, restore::actions(old)).expect("the nodes start");
        Self::new(seed, world, resumed.observer)
    }
}

impl Host for Sandbox {
    fn start(seed: u64) -> Self {
        let mut world = World::new(seed);
        world.keep_ledger();
        boot(&mut world, seed, None);
        let mut observer = Observer::default();
        world.start(&demo::script(), |world, events| observer.observe(world, events)).expect("the nodes start");
        Self::new(seed, world, observer)
    }

    fn act(&mut self, action: &str) {
        let _ = self.timeline.input(Input::Act(action.parse().expect("an action")));
    }

    fn advance(&mut self, time: Duration) {
        self.timeline.advance(self.timeline.world().now() + time);
    }

    fn restart(&mut self) {
        self.replace(Self::restore(self.seed + 1, self.timeline.last_world()));
    }

    fn take_own_step(&mut self, random: &mut Random, _: &Scenario) -> String {
        if random.percent(15) {
            let previous = self.timeline.last_world().clone();
            self.replace(Self::start(self.seed + 1));
            self.capture();
            self.replace(Self::restore(self.seed + 1, &previous));
            return "open an example, and undo".to_owned();
        }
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
            recovered: &mut self.recovered,
            record: &|| None,
        };
        let FromCluster::Details { details, .. } = respond(0, &query, sources) else { panic!("{query:?}") };
        *details
    }
}
