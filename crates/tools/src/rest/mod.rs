//! A REST proxy with the API that the npm package `@upstash/kafka` calls.
//!
//! - `request`: turns HTTP requests into operations
//! - `queries`: the operations that only send admin calls
//! - `instances`: the consumers, which live between requests
//! - `messages`: the responses with records
//! - `http`: HTTP for hosts with a TCP port
//!
//! Requests reach the proxy from `--http`, from `curl` in a terminal, and from the `fetch` of a program. Each host with
//! an HTTP port must call `rest::http::Access::check`, which refuses cross-site requests and wrong credentials.

pub mod http;
mod instances;
pub mod limits;
mod messages;
mod queries;
mod request;

pub use shore_app::{HttpRequest, HttpResponse};

use std::collections::{BTreeMap, VecDeque};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use serde::Serialize;
use shore_app::{Application, ClientId, Clients, Environment, Output, RequestId, Signal};
use shore_base::{Duration, Instant, MapValues, SmallMap};
use shore_client::{
    AnyClient, AnyEvent, CallOptions, ClientConfig, ClientError, Input, ProducerConfig, ProducerEvent, Record, SendId,
};

use self::instances::Instances;
use self::request::{InstanceCall, NewRecord, Operation};
use crate::failure::{Failure, Stop};
use crate::script::Journal;

/// The REST proxy, as an application. It opens its clients when a request needs them.
#[derive(Clone)]
pub struct RestProxy {
    context: Context,
    /// The requests whose admin calls are under way.
    queries: SmallMap<RequestId, (Operation, Journal)>,
    /// The fetches that have found no records, and when they are retried.
    sleeping: BTreeMap<RequestId, (Operation, Instant)>,
    /// The results of each pending produce request. A record has no offset until it is acknowledged.
    produced: SmallMap<RequestId, Vec<Produced>>,
    /// Maps each unacknowledged record to its request, and to its index in that request.
    sent: BTreeMap<SendId, (RequestId, usize)>,
    admin: Option<ClientId>,
    producer: Option<ClientId>,
    instances: Instances,
}

/// The user and the password for HTTP's basic authentication.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Credentials {
    pub user: String,
    pub password: String,
}

const MAX_PENDING_REQUESTS: usize = 1_000;
/// Limits the partitions in all pending fetches together, because each partition can return a megabyte.
const MAX_FETCHED_PARTITIONS: usize = 128;
/// The pause before an empty fetch is repeated. Waiting in the broker would block all other calls on the connection.
const FETCH_INTERVAL: Duration = Duration::from_millis(200);
/// A record of this size fits into a batch of Kafka's default limit.
const MAX_RECORD_BYTES: usize = 1_000_000;
/// How long the proxy waits for the cluster.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The state that the queries, the producer and the consumer instances share.
#[derive(Clone)]
struct Context {
    now: Instant,
    environment: Environment,
    clients: Clients,
    responses: VecDeque<(RequestId, HttpResponse)>,
}

#[derive(Clone, Serialize)]
struct Produced {
    topic: String,
    partition: i32,
    offset: Option<i64>,
    timestamp: i64,
}

impl RestProxy {
    /// Creates a proxy that opens its clients when requests need them.
    pub fn new(environment: Environment) -> Self {
        let context =
            Context { now: environment.now, environment, clients: Clients::default(), responses: VecDeque::new() };
        Self {
            context,
            queries: SmallMap::new(),
            sleeping: BTreeMap::new(),
            produced: SmallMap::new(),
            sent: BTreeMap::new(),
            admin: None,
            producer: None,
            instances: Instances::default(),
        }
    }

    fn start_query(&mut self, id: RequestId, operation: Operation) {
        let options = CallOptions { retry_for: TIMEOUT / 2, timeout: TIMEOUT };
        self.queries.insert(id, (operation, Journal::new(self.context.wall_millis(), options)));
    }

    fn has_room_for(&self, operation: &Operation) -> bool {
        let fetches = |operation: &Operation| {
            if let Operation::Fetch { positions, .. } = operation { positions.len() } else { 0 }
        };
        let pending =
            self.queries.values().map(|(pending, _)| pending).chain(self.sleeping.values().map(|(pending, _)| pending));
        self.queries.len() + self.produced.len() + self.instances.pending_requests() < MAX_PENDING_REQUESTS
            && pending.chain([operation]).map(fetches).sum::<usize>() <= MAX_FETCHED_PARTITIONS
    }

    /// Runs the admin calls with which operations begin, such as the check that their topics exist. Once the calls of
    /// an operation are done, responds or continues the operation.
    fn run_queries(&mut self) {
        for (id, (operation, mut journal)) in core::mem::take(&mut self.queries) {
            let context = &mut self.context;
            match journal.execute(|script| queries::run(&operation, script), |_, _| {}) {
                // The operation needs the responses of these calls first.
                Err(calls) => {
                    let config = context.client_config("rest-proxy");
                    let admin = *self.admin.get_or_insert_with(|| context.clients.open_admin(config));
                    journal.send(context.clients.admin(admin), context.now, calls);
                    self.queries.insert(id, (operation, journal));
                }
                Ok(Ok(Some(response))) => context.responses.push_back((id, response)),
                Ok(Ok(None)) => match operation {
                    Operation::Produce(records) => self.produce(id, records),
                    Operation::Fetch { positions, timeout } => {
                        let pause = timeout.min(FETCH_INTERVAL);
                        let retry = Operation::Fetch { positions, timeout: timeout - pause };
                        self.sleeping.insert(id, (retry, context.now + pause));
                    }
                    Operation::Instance(name, call) => self.instances.call(context, id, name, call),
                    _ => context.responses.push_back((id, self.instances.list(context))),
                },
                Ok(Err(Stop::Failed(failure))) => context.responses.push_back((id, (*failure).into())),
                Ok(Err(stop)) => unreachable!("a query has no command line, but stopped with {stop:?}"),
            }
        }
    }

    fn produce(&mut self, id: RequestId, records: Vec<NewRecord>) {
        let context = &mut self.context;
        let mut results = Vec::new();
        // Clients repeat a request that has failed, so it should fail before any of its records is sent.
        if let Some(index) = records.iter().position(|record| record.size() > MAX_RECORD_BYTES) {
            let message = format!("Record {index} has more than {MAX_RECORD_BYTES} bytes. No record was sent.");
            return context.responses.push_back((id, HttpResponse::error(413, &message)));
        }
        let client = context.client_config("rest-proxy");
        let config = ProducerConfig {
            client,
            linger: Duration::ZERO,
            delivery_timeout: TIMEOUT,
            max_block: TIMEOUT,
            ..ProducerConfig::default()
        };
        let producer = *self.producer.get_or_insert_with(|| context.clients.open_producer(config));
        for NewRecord { topic, value, key, partition, timestamp, headers } in records {
            let topic = topic.unwrap_or_default();
            let timestamp = timestamp.unwrap_or(context.wall_millis());
            let headers = headers.into_iter().map(|header| (header.key, header.value.map(Bytes::from))).collect();
            let record =
                Record { partition, timestamp, key: key.map(Bytes::from), value: value.map(Bytes::from), headers };
            match context.clients.producer(producer).send(context.now, &topic, record) {
                Ok(sent) => self.sent.insert(sent, (id, results.len())),
                Err(error) => {
                    let status = if error == shore_client::SendError::BufferFull { 503 } else { 413 };
                    let message = format!("Record {} was not sent, nor any later one: {error}", results.len());
                    return context.responses.push_back((id, HttpResponse::error(status, &message)));
                }
            };
            results.push(Produced { topic, partition: -1, offset: None, timestamp });
        }
        self.produced.insert(id, results);
        self.finish_produce(id);
    }

    fn finish_produce(&mut self, id: RequestId) {
        if self.produced.get(&id).is_some_and(|results| results.iter().rev().all(|result| result.offset.is_some())) {
            self.context.responses.push_back((id, HttpResponse::json(&self.produced.remove(&id))));
        }
    }

    fn handle_event(&mut self, client: ClientId, event: AnyEvent) {
        match event {
            AnyEvent::Admin(event) => {
                let wall_millis = self.context.wall_millis();
                for (_, journal) in self.queries.values_mut() {
                    journal.record(&event, wall_millis);
                }
            }
            AnyEvent::Consumer(event) => self.instances.handle_event(&mut self.context, client, event),
            AnyEvent::Producer(ProducerEvent::Delivered {
                partition, base_offset, log_append_time, records, ..
            }) => {
                for (offset, record) in (base_offset..).zip(records) {
                    let Some((id, index)) = self.sent.remove(&record) else { continue };
                    let Some(result) = self.produced.get_mut(&id).map(|results| &mut results[index]) else { continue };
                    result.partition = partition;
                    result.offset = Some(if base_offset < 0 { -1 } else { offset });
                    if log_append_time >= 0 {
                        result.timestamp = log_append_time;
                    }
                    self.finish_produce(id);
                }
            }
            AnyEvent::Producer(ProducerEvent::Failed { error, records, .. }) => {
                for (id, index) in records.iter().filter_map(|record| self.sent.remove(record)) {
                    let Some(results) = self.produced.remove(&id) else { continue };
                    let mut failure = Failure::from(error.clone());
                    if results.len() > 1 {
                        failure.message = format!(
                            "The batch with record {index} has failed, but others may be stored: {}",
                            failure.message
                        );
                    }
                    self.context.responses.push_back((id, failure.into()));
                }
            }
            AnyEvent::Producer(_) => {}
        }
    }
}

impl Application for RestProxy {
    fn http_port(&self) -> Option<u16> {
        Some(8082)
    }

    fn serve_http(&mut self, context: &mut shore_app::Context<'_>, id: RequestId, request: &HttpRequest) {
        self.context.now = context.clock.now;
        self.context.environment = context.host.environment("tools");
        match Operation::parse(request) {
            Err(error) => self.context.responses.push_back((id, error)),
            Ok(operation) if !self.has_room_for(&operation) => {
                self.context
                    .responses
                    .push_back((id, HttpResponse::error(429, "Too many requests are pending; try again later.")));
            }
            Ok(operation) => self.start_query(id, operation),
        }
    }

    /// The caller has gone. A `consume` must then take no records, because they would count as delivered.
    fn cancel_http(&mut self, id: RequestId) {
        let is_consume = |(operation, _): &(Operation, Journal)| {
            matches!(operation, Operation::Instance(_, InstanceCall::Consume { .. }))
        };
        let was_starting = self.queries.get(&id).is_some_and(is_consume) && self.queries.remove(&id).is_some();
        if was_starting || self.sleeping.remove(&id).is_some() || self.instances.cancel(id) {
            self.context.responses.push_back((id, HttpResponse::json(&[(); 0])));
        }
    }

    fn handle(&mut self, now: Instant, client: ClientId, input: Input) {
        self.context.now = now;
        self.context.clients.handle(now, client, input);
    }

    fn wake(&mut self, now: Instant) {
        self.context.now = now;
        self.context.clients.wake(now);
        for (id, (operation, _)) in Vec::from_iter(self.sleeping.extract_if(.., |_, (_, at)| *at <= now)) {
            self.start_query(id, operation);
        }
    }

    fn poll(&mut self) -> Option<Output> {
        if let Some(output) = self.context.next_output() {
            return Some(output);
        }
        loop {
            self.run_queries();
            self.instances.run(&mut self.context);
            self.context.clients.collect();
            let events: Vec<_> = core::iter::from_fn(|| self.context.clients.next_event()).collect();
            if events.is_empty() {
                return self.context.next_output();
            }
            for (client, event) in events {
                self.handle_event(client, event);
            }
        }
    }

    fn next_wake(&self) -> Option<(Instant, &'static str)> {
        let fetches = self.sleeping.values().map(|(_, at)| *at);
        let due = fetches.chain(self.context.clients.next_wake()).chain(self.instances.next_wake()).min()?;
        Some((due, "a timer of a tool"))
    }

    fn client(&self, id: ClientId) -> Option<&AnyClient> {
        self.context.clients.get(id)
    }

    /// Only a consumer instance can stop or crash.
    fn signal_client(&mut self, now: Instant, id: ClientId, signal: Signal) -> bool {
        self.context.now = now;
        self.instances.signal(&mut self.context, id, signal)
    }

    fn describe_client_owner(&self) -> &'static str {
        "the REST proxy, which only HTTP requests control"
    }
}

impl Context {
    fn wall_millis(&self) -> i64 {
        self.environment.wall.as_millis() + self.now.since(self.environment.now).as_millis() as i64
    }

    fn client_config(&self, client_id: &str) -> ClientConfig {
        ClientConfig {
            client_id: client_id.to_owned(),
            allow_auto_create_topics: false,
            ..self.environment.client.clone()
        }
    }

    fn next_output(&mut self) -> Option<Output> {
        let response = || self.responses.pop_front().map(|(id, response)| Output::HttpResponse(id, response));
        self.clients.next_output().map(Output::Client).or_else(response)
    }
}

impl From<Failure> for HttpResponse {
    fn from(failure: Failure) -> Self {
        use shore_wire::error::ErrorCode;
        let status = match failure.code {
            Some(code) if ClientError::Broker(code).is_denial() => 403,
            Some(ErrorCode::UnknownTopicOrPartition) => 404,
            Some(ErrorCode::MessageTooLarge) => 413,
            Some(ErrorCode::RebalanceInProgress | ErrorCode::IllegalGeneration | ErrorCode::UnknownMemberId) => 409,
            Some(code) if code.is_retriable() => 503,
            _ => 400,
        };
        Self::error(status, &failure.message)
    }
}

impl Credentials {
    /// Compares the value of a request's `Authorization` header with these credentials.
    fn check(&self, authorization: Option<&str>) -> Result<(), HttpResponse> {
        let (scheme, token) = authorization.and_then(|value| value.split_once(' ')).unwrap_or_default();
        let given = BASE64_STANDARD.decode(token.trim()).unwrap_or_default();
        let expected = format!("{}:{}", self.user, self.password);
        match scheme.eq_ignore_ascii_case("Basic") && http::is_secret(&given, &expected) {
            true => Ok(()),
            false => Err(HttpResponse::error(401, "Unauthorized: the user or the password is wrong.")),
        }
    }
}
