//! The clients with which a task reaches both clusters. They are a part of the worker, so they have no cards.

use shore_app::{ClientId, Clients};
use shore_base::{Instant, Random, SmallMap};
use shore_client::calls::{self, NewTopic};
use shore_client::{AdminEvent, AnyCall, CallId, ClientConfig, ConsumerConfig, Isolation, OffsetReset, Response};
use shore_wire::error::ErrorCode;

use super::{RETRY_BACKOFF, Replication};
use crate::error::{Error, Result};
use crate::task::TaskContext;
use crate::worker::{CALL_OPTIONS, patient_producer};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Location {
    Source,
    Target,
}

/// `P` says what the task does with the response to a call.
#[derive(Clone)]
pub(super) struct Clusters<P> {
    /// Why the task's last requests have failed.
    pub problem: Option<String>,
    client_id: &'static str,
    opened: Vec<ClientId>,
    admins: SmallMap<Location, ClientId>,
    calls: SmallMap<(ClientId, CallId), Purpose<P>>,
    /// The internal topics that the task has created, or has found.
    topics: Vec<String>,
    /// No topic is created before this time.
    retry_at: Instant,
}

#[derive(Clone)]
enum Purpose<P> {
    InternalTopic(String),
    OfTask(P),
}

impl<P> Clusters<P> {
    pub fn new(client_id: &'static str) -> Self {
        Self {
            problem: None,
            client_id,
            opened: Vec::new(),
            admins: SmallMap::new(),
            calls: SmallMap::new(),
            topics: Vec::new(),
            retry_at: Instant::ZERO,
        }
    }

    /// The consumer has no group, and starts at the earliest offset.
    pub fn open_consumer(&mut self, at: Location, isolation: Isolation, context: &mut TaskContext<'_>) -> ClientId {
        let id = context.clients.open_consumer(ConsumerConfig {
            client: self.config(at, context),
            auto_commit: None,
            auto_offset_reset: OffsetReset::Earliest,
            isolation,
            ..ConsumerConfig::default()
        });
        self.adopt(id, context.clients)
    }

    pub fn open_producer(&mut self, at: Location, context: &mut TaskContext<'_>) -> ClientId {
        let id = context.clients.open_producer(patient_producer(self.config(at, context)));
        self.adopt(id, context.clients)
    }

    pub fn call(&mut self, at: Location, call: impl Into<AnyCall>, purpose: P, context: &mut TaskContext<'_>) {
        self.send(at, call.into(), Purpose::OfTask(purpose), context);
    }

    /// Creates an internal topic unless it exists. Returns false until that is done.
    pub fn ensure_topic(
        &mut self,
        (at, name): (Location, &str),
        replication: Replication,
        context: &mut TaskContext<'_>,
    ) -> bool {
        let exists = self.topics.iter().any(|topic| topic == name);
        if !exists && self.is_idle() && self.retry_at <= context.clock.now {
            let topic: NewTopic = replication.internal_topic(name.to_owned(), brokers(at, context));
            self.send(at, calls::create_topics(vec![topic]).into(), Purpose::InternalTopic(name.to_owned()), context);
        }
        exists
    }

    /// Returns the purpose of a task's call, and its response.
    pub fn handle_event(
        &mut self,
        client: ClientId,
        event: AdminEvent,
        now: Instant,
    ) -> Option<(P, Result<Response, String>)> {
        let result = event.result.map_err(|error| error.to_string());
        let name = match self.calls.remove(&(client, event.call))? {
            Purpose::OfTask(purpose) => return Some((purpose, result)),
            Purpose::InternalTopic(name) => name,
        };
        // As in Kafka, a task that may not create its topic assumes that it exists.
        let harmless = [ErrorCode::TopicAlreadyExists, ErrorCode::TopicAuthorizationFailed];
        let failure = result.and_then(|response| check(response, &harmless)).err();
        self.problem = failure.map(|reason| format!("Cannot create the topic {name}: {reason}"));
        match self.problem {
            Some(_) => self.retry_at = now + RETRY_BACKOFF,
            None => self.topics.push(name),
        }
        None
    }

    pub fn is_idle(&self) -> bool {
        self.calls.is_empty()
    }

    pub fn retry_at(&self) -> Option<Instant> {
        Some(self.retry_at)
    }

    pub fn owns(&self, client: ClientId) -> bool {
        self.opened.contains(&client)
    }

    pub fn close(&mut self, clients: &mut Clients) {
        for client in self.opened.drain(..) {
            clients.abort(client);
        }
    }

    fn send(&mut self, at: Location, call: AnyCall, purpose: Purpose<P>, context: &mut TaskContext<'_>) {
        if !self.admins.contains_key(&at) {
            let admin = context.clients.open_admin(self.config(at, context));
            self.admins.insert(at, admin);
            self.adopt(admin, context.clients);
        }
        let admin = self.admins[&at];
        let call = context.clients.admin(admin).call(context.clock.now, call, CALL_OPTIONS);
        self.calls.insert((admin, call), purpose);
    }

    fn adopt(&mut self, client: ClientId, clients: &mut Clients) -> ClientId {
        clients.hide(client);
        self.opened.push(client);
        client
    }

    fn config(&self, at: Location, context: &TaskContext<'_>) -> ClientConfig {
        let defaults = defaults(at, context).clone();
        let stream = format!("{} {}", self.client_id, self.opened.len());
        ClientConfig {
            client_id: self.client_id.to_owned(),
            seed: Random::stream(defaults.seed ^ context.clock.now.as_micros(), &stream).next_u64(),
            allow_auto_create_topics: false,
            tracks_records: false,
            ..defaults
        }
    }
}

/// Fails unless there is a cluster to copy from.
pub(super) fn require_source(context: &TaskContext<'_>) -> Result<()> {
    const NO_SOURCE: &str = "There is no second cluster to copy from. In the Sandbox, add one with the Add menu. \
        Between two running brokers, use Apache Kafka's own MirrorMaker (docs/features/mirroring.md).";
    context.other_cluster.map(drop).ok_or_else(|| Error::connect(NO_SOURCE))
}

pub(super) fn brokers(at: Location, context: &TaskContext<'_>) -> usize {
    defaults(at, context).bootstrap.len()
}

fn defaults<'a>(at: Location, context: &TaskContext<'a>) -> &'a ClientConfig {
    match at {
        Location::Source => &context.other_cluster.expect("the task has called require_source").client,
        Location::Target => &context.worker.client,
    }
}

/// Fails for the first error of a response that is not harmless.
pub(super) fn check(response: Response, harmless: &[ErrorCode]) -> Result<Response, String> {
    let is_error = |code| code != 0 && !harmless.iter().any(|error| error.code() == code);
    match response.outcomes.iter().find(|outcome| is_error(outcome.code)) {
        Some(error) if error.name.is_empty() => Err(error.text().to_owned()),
        Some(error) => Err(format!("{}: {}", error.name, error.text())),
        None => Ok(response),
    }
}
