//! Decides when the page gets its next update, and captures that update as a delta.

use std::rc::Rc;

use shore_base::Duration;
use shore_sim::{Side, Speed, World};

use super::exchanges::SentExchanges;
use super::stored_batches::StoredBatches;
use super::{Observer, key_hues, ledger};
use crate::message::{
    BackgroundTasks, Delta, EventEntry, EventType, Faults, Finding, History, LiveStatus, Screen, Storage,
};

/// The shortest time between two updates, however fast the page draws.
const MIN_INTERVAL: Duration = Duration::from_millis(45);

/// What one page has received so far. The host provides the real time and sends the deltas.
pub struct ScreenUpdates {
    /// The page is ready to draw and has received no update since.
    pub is_requested: bool,
    /// A timer for the next update is set.
    pub is_scheduled: bool,
    /// The page shows the partitions of internal topics.
    pub show_internal: bool,
    /// The cluster that the page wants to see, if there are two.
    pub side: Side,
    /// The page must not learn which faults were injected, because the learner has to find them.
    pub hides_faults: bool,
    /// The state of the store. The host keeps it up to date.
    pub storage: Storage,
    /// The replay or rolling restart in progress. The host keeps it up to date.
    pub tasks: BackgroundTasks,
    /// Set by a running broker that serves the page. The host keeps it up to date.
    pub live: Option<Rc<LiveStatus>>,
    /// The screen that was last sent to the page.
    sent: Screen,
    exchanges: SentExchanges,
    stored_batches: StoredBatches,
    shows_node_requests: bool,
    event_revision: u64,
    has_jumped: bool,
    sent_at_micros: u64,
}

impl ScreenUpdates {
    /// Starts with a page that knows nothing, so the first delta contains the whole screen and needs no request.
    pub fn new(storage: Storage) -> Self {
        Self {
            is_requested: true,
            is_scheduled: false,
            show_internal: false,
            side: Side::First,
            hides_faults: false,
            storage,
            tasks: BackgroundTasks::default(),
            live: None,
            sent: Screen::default(),
            exchanges: SentExchanges::default(),
            stored_batches: StoredBatches::default(),
            shows_node_requests: false,
            event_revision: 0,
            has_jumped: false,
            sent_at_micros: 0,
        }
    }

    /// Marks the next update as a jump to another point in time.
    pub fn jump(&mut self) {
        self.has_jumped = true;
        self.exchanges = SentExchanges::default();
        self.stored_batches = StoredBatches::default();
        self.event_revision = 0;
        self.sent_at_micros = 0;
    }

    /// Includes or excludes the requests between nodes. After a change, the page gets a new list.
    pub fn show_node_requests(&mut self, shown: bool) {
        if std::mem::replace(&mut self.shows_node_requests, shown) != shown {
            self.jump();
        }
    }

    /// The cluster that the page shows. Before the second one was added, that is the first.
    pub fn shown_side(&self, world: &World) -> Side {
        if world.second().is_some() { self.side } else { Side::First }
    }

    /// How long to wait before the next update. `None` if the page has not requested one.
    pub fn next_update(&self, now_micros: u64) -> Option<Duration> {
        let since = Duration::from_micros(now_micros.saturating_sub(self.sent_at_micros));
        self.is_requested.then(|| MIN_INTERVAL.saturating_sub(since))
    }

    /// Captures what has changed since the last call. The page must apply every delta, in order.
    pub fn take_delta(
        &mut self,
        world: &World,
        observer: &Observer,
        history: Rc<History>,
        speed: Speed,
        is_paused: bool,
    ) -> Delta {
        let side = self.shown_side(world);
        if side != self.sent.clusters.as_ref().map_or(Side::First, |clusters| clusters.shown) {
            self.jump();
        }
        let clusters = super::clusters::capture(world, observer, side);
        let world = world.side(side);
        let observer = observer.side(side);
        let (nodes, mut next) = observer.capture(world, self.show_internal);
        next.clusters = clusters.map(Rc::new);
        self.stored_batches.add_to_screen(&mut next, &nodes, world);
        next.clock.paused = is_paused;
        next.clock.percent = speed.0;
        next.storage = Rc::new(self.storage.clone());
        next.history = history;
        next.tasks = Rc::new(self.tasks.clone());
        if let Some(live) = &self.live {
            count_findings(&mut next, &live.findings);
            next.live = Some(live.clone());
        }
        key_hues::add_to_screen(&mut next, ledger(world));
        next.terminals = world.shell().views().into_iter().map(Rc::new).collect();
        if self.hides_faults {
            for node in &mut next.nodes {
                let node = Rc::make_mut(node);
                node.faults = Faults::default();
                node.session_end_micros = None;
            }
            Rc::make_mut(&mut next.history).marks.clear();
        }
        let mut delta = self.sent.delta_to(&next);
        delta.has_jumped = std::mem::take(&mut self.has_jumped);
        delta.exchanges = self.exchanges.take(&observer.exchanges, ledger(world), self.shows_node_requests);
        delta.events = observer.events.take_changes(&mut self.event_revision);
        if self.hides_faults {
            keep_logged_events(&mut delta.events);
        }
        self.sent = next;
        delta
    }

    /// Starts the wait for the next update. The time of the capture does not count towards it.
    pub fn mark_sent(&mut self, now_micros: u64) {
        self.sent_at_micros = now_micros;
        self.is_requested = false;
    }
}

/// Puts the number of open findings on the cards of their clients and groups.
fn count_findings(screen: &mut Screen, findings: &[Finding]) {
    let count = |is_about: &dyn Fn(&Finding) -> bool| {
        findings.iter().filter(|it| !it.is_resolved && is_about(it)).count() as u32
    };
    for producer in screen.producers.iter_mut().map(Rc::make_mut) {
        let own = count(&|it| it.group.is_none() && it.client.as_ref().is_some_and(|name| producer.includes(name)));
        if let Some(live) = &mut producer.live {
            Rc::make_mut(live).findings = own;
        }
    }
    for group in screen.groups.iter_mut().map(Rc::make_mut) {
        if let Some(live) = &mut group.live {
            let is_about = |finding: &Finding| finding.group.as_ref() == Some(&group.id);
            let live = Rc::make_mut(live);
            live.findings = count(&is_about);
            live.problem =
                findings.iter().filter(|it| !it.is_resolved && is_about(it)).find_map(|it| it.group_state.clone());
        }
    }
}

/// Keeps only what the logs of a real cluster would say.
fn keep_logged_events(events: &mut Vec<EventEntry>) {
    use EventType::{ClientCrashed, ClientStopped, ConsumerAdded, FaultCleared, FaultSet, Killed};
    events.retain(|event| !matches!(event.kind, FaultSet { .. } | FaultCleared { .. } | Killed));
    events.retain(|event| !matches!(event.kind, ClientCrashed | ClientStopped | ConsumerAdded));
    for event in events {
        event.cause = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_update_waits_for_a_request_and_for_the_minimum_interval() {
        let mut updates = ScreenUpdates::new(Storage::default());
        assert_eq!(updates.next_update(1_000_000), Some(Duration::ZERO));
        updates.mark_sent(1_000_000);
        assert_eq!(updates.next_update(2_000_000), None);
        updates.is_requested = true;
        assert_eq!(updates.next_update(1_000_000), Some(MIN_INTERVAL));
        updates.jump();
        assert_eq!(updates.next_update(1_000_000), Some(Duration::ZERO), "a jump is sent at once");
    }
}
