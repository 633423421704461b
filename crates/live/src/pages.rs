//! The broker's side of the page.
//!
//! A page sends its messages in an HTTP request, and the response has those of the
//! broker. So the broker captures its state only when a page asks, and keeps nothing for a slow one.

use std::collections::BTreeMap;
use std::rc::Rc;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use shore_app::HttpResponse;
use shore_base::{Duration, Instant, MapValues, SmallMap};
use shore_history::timeline::{CHECK_INTERVAL, Input, Watcher};
use shore_ledger::{Ledger, RATE_WINDOW};
use shore_sim::{Action, ActionId, ActorEvent, Event, EventKind, ParseActionError, Side, Speed, TerminalAction, World};
use shore_view::capture::history::{EventMarks, throughput};
use shore_view::capture::queries::{self, Sources};
use shore_view::capture::records::RecoveredLogs;
use shore_view::capture::{Observer, ScreenUpdates, ledger};
use shore_view::message::{
    Address, FromCluster, History, LiveRequest, LiveResponse, LiveStatus, Query, Storage, ToBroker, decode, encode,
};

use crate::advice::Advisor;

/// A further page ends the session that has been quiet for the longest time. That page then starts a new one.
const MAX_SESSIONS: usize = 8;
const SESSION_TIMEOUT: Duration = Duration::from_secs(120);
const MAX_PENDING_COMMANDS: usize = 100;

/// The shortest pause between two requests of a page.
const MIN_PAUSE: Duration = Duration::from_millis(100);

/// A capture takes about a twentieth of this for each replica, so large clusters are captured less often.
const PAUSE_PER_REPLICA: Duration = Duration::from_micros(400);

/// How much of its logs the broker reads for each request of a page, until all records are counted.
const COUNTED_BYTES: usize = 8 << 20;

/// What the time bar covers.
const HISTORY_LENGTH: Duration = Duration::from_secs(300);

const NO_PROGRAMS: &str = "This terminal runs in the broker, which has no JavaScript. Use a terminal of your own.";

pub struct Pages {
    observer: Observer,
    next_check: Instant,
    marks: EventMarks,
    address: Rc<Address>,
    sessions: SmallMap<u64, Session>,
    /// The replicas of the cluster at the last check.
    replicas: u32,
}

/// One open page.
struct Session {
    screen: ScreenUpdates,
    last_request: Instant,
    /// For the next response.
    messages: Vec<FromCluster>,
    /// The ids of the commands that wait for the result of an action.
    pending_commands: BTreeMap<ActionId, u32>,
}

impl Pages {
    pub fn new(world: &mut World) -> Self {
        world.with_observer(|ledger: &mut Ledger, _| ledger.sample_gauges());
        Self {
            observer: Observer::default(),
            next_check: world.now(),
            marks: EventMarks::default(),
            address: Rc::default(),
            sessions: SmallMap::new(),
            replicas: 0,
        }
    }

    pub fn set_address(&mut self, address: Address) {
        self.address = Rc::new(address);
    }

    pub fn observe(&mut self, world: &mut World, events: &[Event]) {
        self.observer.observe(world, events);
        for event in events {
            match &event.kind {
                EventKind::Actor { event: ActorEvent::Done { action, result }, .. } => {
                    for session in self.sessions.values_mut() {
                        if let Some(id) = session.pending_commands.remove(action) {
                            session.respond(id, result.clone());
                        }
                    }
                }
                EventKind::TerminalProgram { process, file: Some(_) } => {
                    let line = Some(NO_PROGRAMS.to_owned());
                    let output =
                        TerminalAction::ProgramOutput { process: process.0, line, error: true, status: Some(1) };
                    let _ = world.act(Action::Terminal(output));
                }
                _ => {}
            }
        }
        if world.now() >= self.next_check {
            self.check(world);
        }
    }

    fn check(&mut self, world: &World) {
        let now = world.now();
        self.observer.check(world);
        self.replicas = self.observer.replica_count();
        self.next_check = now + CHECK_INTERVAL.max(4 * PAUSE_PER_REPLICA * self.replicas);
        self.marks.record(&self.observer);
        self.marks.forget_before((now - HISTORY_LENGTH).as_micros());
        self.sessions.retain(|_, session| now.since(session.last_request) < SESSION_TIMEOUT);
    }

    /// The body of the response is a JSON string with the encoded [`LiveResponse`] in base64.
    pub fn serve(&mut self, world: &mut World, advisor: &mut Advisor, body: &[u8]) -> HttpResponse {
        let Some(request) = decode::<LiveRequest>(body) else {
            return HttpResponse::error(400, "The page and the broker have different versions. Reload the page.");
        };
        let mut session = self.sessions.remove(&request.session).unwrap_or_else(|| self.open_session(world));
        session.last_request = world.now();
        world.with_observer(|ledger: &mut Ledger, engine| ledger.count_records(engine, COUNTED_BYTES));
        for message in request.messages {
            self.handle_message(world, advisor, &mut session, message);
        }
        if std::mem::take(&mut session.screen.is_requested) {
            self.add_delta(world, advisor, &mut session);
        }
        let pause_millis = MIN_PAUSE.max(PAUSE_PER_REPLICA * self.replicas).as_millis() as u32;
        let response = LiveResponse { messages: std::mem::take(&mut session.messages), pause_millis };
        self.sessions.insert(request.session, session);
        HttpResponse::json(&BASE64_STANDARD.encode(encode(&response)))
    }

    fn open_session(&mut self, world: &World) -> Session {
        let quietest = self.sessions.iter().min_by_key(|(_, session)| session.last_request).map(|(id, _)| *id);
        if let Some(id) = quietest.filter(|_| self.sessions.len() >= MAX_SESSIONS) {
            self.sessions.remove(&id);
        }
        Session {
            screen: ScreenUpdates::new(Storage::default()),
            last_request: world.now(),
            messages: vec![FromCluster::Opened],
            pending_commands: BTreeMap::new(),
        }
    }

    fn handle_message(&mut self, world: &mut World, advisor: &mut Advisor, session: &mut Session, message: ToBroker) {
        match message {
            ToBroker::RequestFrame => session.screen.is_requested = true,
            ToBroker::ShowInternal(shown) => session.screen.show_internal = shown,
            ToBroker::ShowNodeRequests(shown) => session.screen.show_node_requests(shown),
            ToBroker::Query { id, query } => session.messages.push(self.query(world, id, &query)),
            ToBroker::Act { id, action } => match self.act(world, &action) {
                Ok(Some(action)) => {
                    session.pending_commands.insert(action, id);
                    if session.pending_commands.len() > MAX_PENDING_COMMANDS {
                        session.pending_commands.pop_first();
                    }
                }
                result => session.respond(id, result.map(|_| String::new())),
            },
            ToBroker::Dismiss { id, finding } => {
                advisor.dismiss(finding);
                session.respond(id, Ok(String::new()));
            }
        }
    }

    fn query(&self, world: &World, id: u32, query: &Query) -> FromCluster {
        // Only the logs on modelled disks are recovered, so there is nothing to cache.
        let recovered = &mut RecoveredLogs::default();
        let sources = Sources {
            world,
            last_world: world,
            observer: &self.observer,
            side: shore_sim::Side::First,
            recovered,
            record: &|| None,
        };
        queries::respond(id, query, sources)
    }

    fn act(&mut self, world: &mut World, text: &str) -> Result<Option<ActionId>, String> {
        let action: Action = text.parse().map_err(|error: ParseActionError| error.message)?;
        if matches!(action, Action::Clock(_)) {
            return Err("real clients do not wait for the cluster's clock, so it cannot be changed".to_owned());
        }
        self.observer.prepare(world, &Input::Act(action.clone().into()));
        Ok(world.act(action)?)
    }

    fn add_delta(&self, world: &World, advisor: &Advisor, session: &mut Session) {
        let now = world.now();
        let ledger = ledger(world);
        let rules = world.rules().iter().filter(|rule| rule.is_active);
        let describe = |state: &shore_sim::RuleState| Action::Rule(state.rule.clone()).to_string().into();
        session.screen.live = Some(Rc::new(LiveStatus {
            address: self.address.clone(),
            has_had_clients: ledger.live().is_some_and(|live| live.has_had_clients),
            is_counting: ledger.is_counting(),
            topic_rates: topic_rates(ledger, now),
            findings: advisor.findings(now),
            passed_checks: advisor.passed_checks(now),
            rules: rules.map(|state| (state.name.as_str().into(), describe(state))).collect(),
        }));
        session.screen.tasks.rolling_restart = world.rolling_restart_status().map(Into::into);
        let end = Instant::from_millis(now.as_millis() / 1_000 * 1_000);
        let begin = end - HISTORY_LENGTH;
        let history = History {
            begin_micros: begin.as_micros(),
            end_micros: end.as_micros(),
            is_at_end: true,
            throughput: throughput(world, &self.observer, begin, end - Duration::from_secs(1)),
            marks: self.marks.newest(Side::First),
            ..History::default()
        };
        let delta = session.screen.take_delta(world, &self.observer, Rc::new(history), Speed::REAL_TIME, false);
        session.messages.push(FromCluster::Delta(Box::new(delta)));
    }
}

/// The current second is not complete, so it does not count.
fn topic_rates(ledger: &Ledger, now: Instant) -> Vec<(Rc<str>, u32)> {
    let end = now.as_millis() / 1_000;
    let start = end.saturating_sub(RATE_WINDOW.as_secs());
    let rate = |records: u64| u32::try_from(records * 1_000 / (end - start).max(1)).unwrap_or(u32::MAX);
    ledger.metrics().written_by_topic(start..end).into_iter().map(|(topic, records)| (topic, rate(records))).collect()
}

impl Session {
    fn respond(&mut self, id: u32, result: Result<String, String>) {
        self.messages.push(FromCluster::CommandResult { id, result: result.map(Into::into).map_err(Into::into) });
    }
}
