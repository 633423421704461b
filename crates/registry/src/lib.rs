//! A schema registry with Confluent's REST API.
//!
//! A *subject* is a named list of versions. Each version has a schema, and each distinct schema has an id, which
//! producers put into their records.
//!
//! The only state is the topic `_schemas`. `store` reads it into a [`Catalog`]. `api` computes the response to a request
//! from the catalog, together with the records to write. Writes run one at a time, and each gets its response when
//! its records have been read back. Reads are served from memory, even while the brokers are down.
//!
//! The registry opens no client before its first request, so a cluster that does not use it pays nothing.

mod api;
mod catalog;
mod client;
mod decoder;
mod records;
pub mod requests;
mod store;

use std::collections::VecDeque;
use std::sync::Arc;

use shore_app::{Application, ClientId, Clients, Context, HttpRequest, HttpResponse, Output, RequestId, Signal};
use shore_base::{Duration, Instant};
use shore_client::{AnyClient, Input};

use self::api::{ApiError, Served};
pub use self::catalog::{COMPATIBILITY_LEVELS, Catalog};
pub use self::client::{RegistryClient, RegistryError};
pub use self::decoder::{DecodeError, Decoder};
use self::records::Change;
pub use self::records::Version;
use self::store::Store;
pub use shore_schema as schema;

/// The host name of the registry, and the prefix of its client ids.
pub const NAME: &str = "schema-registry";
/// The default of `schema.registry.url`.
pub const URL: &str = "http://localhost:8081";
/// The port in [`URL`].
pub const PORT: u16 = 8081;
/// The topic with all schemas and configs.
pub const TOPIC: &str = "_schemas";
/// How long a request waits for the topic.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

const RECONNECT_BACKOFF: Duration = Duration::from_millis(250);
const IDLE_RECONNECT_BACKOFF: Duration = Duration::from_secs(5);
const MAX_REJECTIONS: usize = 20;

/// The registry as an application.
#[derive(Clone, Default)]
pub struct Registry {
    clients: Clients,
    store: Option<Store>,
    /// `None` until the topic has been loaded. It outlives a failed store.
    catalog: Option<Arc<Catalog>>,
    /// The last write, until the catalog shows whether it has taken effect.
    unconfirmed: Vec<Change>,
    /// Oldest first.
    waiting: VecDeque<Waiting>,
    responses: VecDeque<(RequestId, HttpResponse)>,
    /// When to open a new store.
    connect_at: Option<Instant>,
    /// Why the last store has failed, unless a write has succeeded since.
    failure: Option<String>,
    /// The number of failed stores selects the first bootstrap server of the next store.
    failed_stores: usize,
    activity: Activity,
}

/// What the registry has done, for observers. It affects no response, and outlives a crash.
#[derive(Clone, Default)]
pub struct Activity {
    /// The number of HTTP requests.
    pub requests: u64,
    /// The last rejections, newest first.
    pub rejections: VecDeque<(Instant, Arc<Rejection>)>,
}

/// A registration that has failed the compatibility check.
pub struct Rejection {
    /// It has neither a number nor an id.
    pub rejected: Version,
    /// The subject's latest version at that time.
    pub latest: Version,
    /// The sentences of the error message.
    pub reasons: Vec<String>,
}

#[derive(Clone)]
struct Waiting {
    id: RequestId,
    request: HttpRequest,
    deadline: Instant,
    /// The response, while the store writes the records of this request. Only the oldest request can have one.
    response: Option<HttpResponse>,
}

impl Registry {
    /// Loses all memory and connections, like a process that is killed and started again.
    pub fn crash(&mut self) {
        self.clients.abort_all();
        self.store = None;
        self.connect_at = None;
        self.catalog = None;
        self.failure = None;
        for waiting in self.waiting.drain(..) {
            let error = ApiError::new(503, "The registry has crashed. The request may have been executed.");
            self.responses.push_back((waiting.id, error.into()));
        }
    }

    /// `None` until a request has made the registry load its topic.
    pub fn catalog(&self) -> Option<&Catalog> {
        self.catalog.as_deref()
    }

    /// Why the registry cannot use its topic at the moment.
    pub fn failure(&self) -> Option<&str> {
        let has_recovered = self.store.as_ref().and_then(Store::catalog_if_idle).is_some();
        let is_trying = self.store.is_some() || self.connect_at.is_some();
        self.failure.as_deref().filter(|_| is_trying && !has_recovered)
    }

    /// The requests so far.
    pub fn activity(&self) -> &Activity {
        &self.activity
    }

    /// Serves a request that needs no write, so that producers can start during an outage of `_schemas`.
    fn serve_from_memory(&self, request: &HttpRequest) -> Option<Served> {
        let catalog = self.catalog.as_deref()?;
        let served = api::serve(catalog, request);
        if !served.changes.is_empty() {
            return None;
        }
        if request.method == "GET" || self.unconfirmed.is_empty() {
            return Some(served);
        }
        // The response must hold whether or not the last write takes effect.
        let mut changed = catalog.clone();
        for Change { key, value } in &self.unconfirmed {
            changed.apply(key, value.as_deref());
        }
        let after_write = api::serve(&changed, request);
        (after_write.changes.is_empty() && after_write.response == served.response).then_some(served)
    }

    /// Serves requests until one of them waits for the store.
    fn run_store(&mut self, context: &Context<'_>) -> Result<(), String> {
        let Some(store) = &mut self.store else { return Ok(()) };
        loop {
            store.run(&mut self.clients, context.clock)?;
            let Some(catalog) = store.catalog_if_idle() else { return Ok(()) };
            self.catalog = Some(catalog.clone());
            self.unconfirmed.clear();
            let Some(mut waiting) = self.waiting.pop_front() else { return Ok(()) };
            if let Some(response) = waiting.response {
                self.failure = None;
                self.responses.push_back((waiting.id, response));
                continue;
            }
            let Served { response, changes, rejection } = api::serve(catalog, &waiting.request);
            self.activity.add_rejection(context.clock.now, rejection);
            if changes.is_empty() {
                self.responses.push_back((waiting.id, response));
                continue;
            }
            waiting.response = Some(response);
            self.waiting.push_front(waiting);
            self.unconfirmed.clone_from(&changes);
            store.write(&mut self.clients, context.clock, changes)?;
        }
    }

    fn drop_store(&mut self, now: Instant, reason: String) {
        let Some(store) = self.store.take() else { return };
        if store.has_lost_records {
            self.catalog = None;
        }
        self.clients.abort_all();
        if let Some(waiting) =
            self.waiting.pop_front_if(|waiting| store.is_write_too_large && waiting.response.is_some())
        {
            let message = format!("The schema is too large for the topic {TOPIC}. Raise its max.message.bytes.");
            self.responses.push_back((waiting.id, ApiError::new(42209, message).into()));
        }
        if let Some(waiting) = self.waiting.front_mut()
            && waiting.response.take().is_some()
            && store.is_committing()
        {
            // A second attempt could give a wrong response, such as "already deleted".
            waiting.deadline = now;
        }
        self.failure = Some(reason);
        self.failed_stores += 1;
        self.connect_at = match (self.waiting.is_empty(), &self.catalog) {
            (false, _) => Some(now + RECONNECT_BACKOFF),
            // Without a store, the catalog would become stale.
            (true, Some(_)) => Some(now + IDLE_RECONNECT_BACKOFF),
            (true, None) => None,
        };
    }

    fn expire_requests(&mut self, now: Instant) {
        while let Some(waiting) = self.waiting.pop_front_if(|waiting| waiting.deadline <= now) {
            let (code, problem) = match &self.failure {
                Some(reason) => (50001, format!("Error in the backend data store ({reason})")),
                None => (50002, "Operation timed out".to_owned()),
            };
            let warning = if waiting.request.method == "GET" { "" } else { " It may still take effect." };
            let message =
                format!("{problem}: the request needs the topic {TOPIC}.{warning} Check the brokers, and try again.");
            self.responses.push_back((waiting.id, ApiError::new(code, message).into()));
        }
    }
}

impl Activity {
    fn add_rejection(&mut self, now: Instant, rejection: Option<Rejection>) {
        if let Some(rejection) = rejection {
            self.rejections.push_front((now, Arc::new(rejection)));
            self.rejections.truncate(MAX_REJECTIONS);
        }
    }
}

impl Application for Registry {
    fn http_port(&self) -> Option<u16> {
        Some(PORT)
    }

    fn serve_http(&mut self, context: &mut Context<'_>, id: RequestId, request: &HttpRequest) {
        let now = context.clock.now;
        if self.store.is_none() {
            self.connect_at = Some(now);
        }
        self.activity.requests += 1;
        if let Some(response) = api::serve_metadata(request, context.host) {
            self.responses.push_back((id, response));
        } else if let Some(served) = self.serve_from_memory(request) {
            self.activity.add_rejection(now, served.rejection);
            self.responses.push_back((id, served.response));
        } else {
            let deadline = now + REQUEST_TIMEOUT;
            self.waiting.push_back(Waiting { id, request: request.clone(), deadline, response: None });
        }
    }

    fn run(&mut self, context: &mut Context<'_>) {
        let now = context.clock.now;
        if self.connect_at.take_if(|at| *at <= now).is_some() {
            let mut config = context.host.environment(NAME).client;
            // Clients keep asking the first server that responds. If that one is isolated, its metadata stays stale.
            let first_server = self.failed_stores % config.bootstrap.len().max(1);
            config.bootstrap.rotate_left(first_server);
            self.store = Some(Store::open(&mut self.clients, now, config));
        }
        if let Err(reason) = self.run_store(context) {
            self.drop_store(now, reason);
        }
        self.expire_requests(now);
    }

    fn handle(&mut self, now: Instant, client: ClientId, input: Input) {
        self.clients.handle(now, client, input);
    }

    fn wake(&mut self, now: Instant) {
        self.clients.wake(now);
    }

    fn poll(&mut self) -> Option<Output> {
        let response = || self.responses.pop_front().map(|(id, response)| Output::HttpResponse(id, response));
        self.clients.next_output().map(Output::Client).or_else(response)
    }

    fn next_wake(&self) -> Option<(Instant, &'static str)> {
        let request_deadline = self.waiting.front().map(|waiting| waiting.deadline);
        let store_deadline = self.store.as_ref().and_then(Store::deadline);
        let timers = [self.clients.next_wake(), self.connect_at, request_deadline, store_deadline];
        Some((timers.into_iter().flatten().min()?, "a timer of the schema registry"))
    }

    fn client(&self, id: ClientId) -> Option<&AnyClient> {
        self.clients.get(id)
    }

    fn signal_client(&mut self, _now: Instant, _id: ClientId, _signal: Signal) -> bool {
        self.crash();
        true
    }

    fn describe_client_owner(&self) -> &'static str {
        "the schema registry, which only HTTP requests control"
    }
}
