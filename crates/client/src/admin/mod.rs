//! The admin client. A call sends any request along a route, and retries it while the route is out of date.
//!
//! - `requests`: one line for each API that can be called
//! - `calls`: builders for the calls that several owners need
//! - `throttled`: retries of the topics that a quota has refused

pub mod calls;
mod requests;
mod throttled;

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use core::time::Duration;
use shore_base::{Instant, MapValues, SmallMap};
use shore_wire::error::ErrorCode;
use shore_wire::messages::{FindCoordinatorRequest, KafkaMessage, StrBytes};
use shore_wire::security::sasl::Credentials;

use self::requests::AnyRequest;
pub use self::requests::{AdminRequest, Outcome, Response};
use crate::cluster::{Cluster, TopicPartition};
use crate::config::ClientConfig;
use crate::coordinator::{CoordinatorType, decode_coordinator, find_coordinator};
use crate::error::{ClientError, is_retriable, is_stale_metadata};
use crate::io::{Input, Output};
use crate::network::{Network, NetworkEvent, Reports, Target};

/// An admin client. See the [crate documentation](crate) on how to drive it.
#[derive(Clone)]
pub struct Admin {
    network: Network<Purpose>,
    calls: SmallMap<CallId, PendingCall>,
    events: VecDeque<AdminEvent>,
    next_call: u64,
    now: Instant,
    needs_pump: bool,
}

/// A request, and where to send it.
#[derive(Clone, Debug)]
pub struct Call<R> {
    pub route: Route,
    pub request: R,
}

/// The broker that must handle a request. A client that connects to controllers uses the active one, unless
/// [`Route::Broker`] has the id of another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Route {
    /// For requests that every broker can serve.
    AnyBroker,
    /// Any broker at first, because brokers forward such requests to a KRaft controller. If that broker refuses, the
    /// controller that the metadata names.
    Controller,
    /// The node with this id.
    Broker(i32),
    /// The coordinator of this group id.
    GroupCoordinator(String),
    /// The coordinator of this transactional id.
    TransactionCoordinator(String),
    /// The partition's leader, according to the client's metadata.
    Leader(TopicPartition),
}

/// A [`Call`] of any API.
#[derive(Clone)]
pub struct AnyCall {
    route: Route,
    request: Arc<dyn AnyRequest>,
}

/// Identifies a call and its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CallId(pub u64);

/// The time limits of a call.
#[derive(Clone, Copy, Debug)]
pub struct CallOptions {
    /// After this time, the call returns a response even if it has a temporary error.
    pub retry_for: Duration,
    /// `default.api.timeout.ms`: after this time without a response, the call fails.
    pub timeout: Duration,
}

/// The result of a call. A response may contain errors for individual topics, partitions or groups.
#[derive(Clone, Debug)]
pub struct AdminEvent {
    /// The id that [`Admin::call`] returned.
    pub call: CallId,
    /// An error means that the call failed as a whole.
    pub result: Result<Response, ClientError>,
}

#[derive(Clone)]
struct PendingCall {
    call: AnyCall,
    retry_until: Instant,
    deadline: Instant,
    attempts: u32,
    not_before: Instant,
    is_in_flight: bool,
    /// The coordinator, once it has been found.
    coordinator: Option<i32>,
    /// A broker has refused to forward the request.
    needs_controller: bool,
    /// The results so far, if a quota has refused some topics. `call` then has only those.
    partial: Option<Response>,
}

#[derive(Clone, Debug)]
enum Purpose {
    Coordinator(CallId),
    Call(CallId),
}

impl<R> Call<R> {
    /// For requests that have no function in [`calls`].
    pub fn new(route: Route, request: R) -> Self {
        Self { route, request }
    }

    /// The same request on another route.
    pub fn via(self, route: Route) -> Self {
        Self { route, ..self }
    }
}

impl<R: AdminRequest> From<Call<R>> for AnyCall {
    fn from(Call { route, request }: Call<R>) -> Self {
        Self { route, request: Arc::new(request) }
    }
}

impl Default for CallOptions {
    fn default() -> Self {
        Self { retry_for: Duration::from_secs(60), timeout: Duration::from_secs(60) }
    }
}

impl Admin {
    /// The client does no I/O until its owner polls it.
    pub fn new(config: ClientConfig) -> Self {
        Self {
            network: Network::new(config, "admin network"),
            calls: SmallMap::new(),
            events: VecDeque::new(),
            next_call: 0,
            now: Instant::ZERO,
            needs_pump: false,
        }
    }

    /// Starts a call. An [`AdminEvent`] reports its result.
    pub fn call(&mut self, now: Instant, call: AnyCall, options: CallOptions) -> CallId {
        self.now = now;
        self.needs_pump = true;
        let id = CallId(self.next_call);
        self.next_call += 1;
        if let Route::Leader(tp) = &call.route {
            self.network.track_topic(&tp.topic);
        }
        let pending = PendingCall {
            call,
            retry_until: now + options.retry_for,
            deadline: now + options.timeout.max(options.retry_for),
            attempts: 0,
            not_before: now,
            is_in_flight: false,
            coordinator: None,
            needs_controller: false,
            partial: None,
        };
        self.calls.insert(id, pending);
        id
    }

    /// Uses these credentials for all later logins and re-authentications.
    pub fn set_credentials(&mut self, credentials: Credentials) {
        self.network.set_credentials(credentials);
    }

    /// The client's cached metadata, which may be stale.
    pub fn cluster(&self) -> &Cluster {
        &self.network.cluster
    }

    /// Lets the owner turn on reports about requests and connections, and take them.
    pub fn reports(&mut self) -> &mut Reports {
        &mut self.network.reports
    }

    /// How many calls have no result yet.
    pub fn pending_calls(&self) -> usize {
        self.calls.len()
    }

    /// Closes all connections. Pending calls get no result.
    pub fn close(&mut self, now: Instant) {
        self.now = now;
        self.calls.clear();
        self.network.close();
    }

    /// Takes an input from the owner, who must then call [`Self::poll`].
    pub fn handle(&mut self, now: Instant, input: Input) {
        self.now = now;
        self.network.handle(now, input);
        while let Some(event) = self.network.next_event() {
            match event {
                NetworkEvent::Disconnected(target) => self.mark_coordinator_unknown(target),
                NetworkEvent::Unlisted(id) => self.mark_coordinator_unknown(Target::Broker(id)),
                NetworkEvent::ClusterChanged => {}
                NetworkEvent::AuthenticationFailed(error) => self.fail_unsent_calls(&error),
                NetworkEvent::Response { purpose: Purpose::Coordinator(id), version, frame } => {
                    self.handle_coordinator(id, version, frame);
                }
                NetworkEvent::Response { purpose: Purpose::Call(id), version, frame } => {
                    self.handle_response(id, version, frame);
                }
                NetworkEvent::Failed { purpose: Purpose::Coordinator(id) | Purpose::Call(id) } => self.retry_later(id),
            }
        }
        self.needs_pump = true;
    }

    /// The next thing that the owner has to do. Call this until it returns `None`.
    pub fn poll(&mut self) -> Option<Output<AdminEvent>> {
        if core::mem::take(&mut self.needs_pump) {
            self.pump();
        }
        self.network.poll(&mut self.events)
    }

    /// When the client needs [`Input::Wake`], and the name of that timer.
    pub fn next_wake(&self) -> Option<(Instant, &'static str)> {
        let deadlines = self.calls.values().map(|pending| (pending.deadline, "default.api.timeout.ms"));
        let retries = self.calls.values().filter(|pending| !pending.is_in_flight && pending.not_before > self.now);
        let retries = retries.map(|pending| (pending.not_before, "retry a call"));
        deadlines.chain(retries).chain(self.network.next_wake()).min_by_key(|(due, _)| *due)
    }

    fn pump(&mut self) {
        let now = self.now;
        if !self.calls.is_empty() {
            self.network.resume();
        }
        let is_due = |call: &PendingCall| call.deadline <= now || (!call.is_in_flight && call.not_before <= now);
        let due: Vec<CallId> = self.calls.iter().filter(|(_, call)| is_due(call)).map(|(id, _)| *id).collect();
        for id in due {
            if self.calls[&id].deadline <= now {
                let partial = self.calls[&id].partial.clone();
                self.finish(id, partial.ok_or(ClientError::Timeout("default.api.timeout.ms")));
            } else if let Err(error) = self.send_request(id) {
                self.finish(id, Err(error));
            }
        }
        self.network.fetch_metadata_if_needed(now);
    }

    /// Sends the next request of a call, if its broker is known and ready.
    fn send_request(&mut self, id: CallId) -> Result<(), ClientError> {
        let PendingCall { call: AnyCall { route, request }, coordinator, needs_controller, .. } =
            self.calls[&id].clone();
        let cluster = &self.network.cluster;
        let broker = match (route, coordinator) {
            (route, _) if self.network.config.connects_to_controllers => {
                cluster.controllers_error.clone().map_or(Ok(()), Err)?;
                let named = if let Route::Broker(id) = route { id } else { cluster.controller };
                let known = [named, cluster.controller].into_iter().find(|id| cluster.brokers.contains_key(id));
                if known.is_none() {
                    self.network.refresh_metadata();
                    return Ok(());
                }
                known
            }
            (Route::Broker(broker), _) | (_, Some(broker)) => Some(broker),
            (Route::Controller, _) if needs_controller => {
                Some(cluster.controller).filter(|id| cluster.brokers.contains_key(id))
            }
            (Route::AnyBroker | Route::Controller, _) => None,
            (Route::GroupCoordinator(group), _) => return self.find_coordinator(id, CoordinatorType::Group, group),
            (Route::TransactionCoordinator(name), _) => {
                return self.find_coordinator(id, CoordinatorType::Transaction, name);
            }
            (Route::Leader(tp), _) => match cluster.leader(&tp.topic, tp.partition) {
                Some(partition) => Some(partition.leader),
                None => {
                    cluster.permanent_error(&tp.topic).filter(ClientError::is_denial).map_or(Ok(()), Err)?;
                    self.network.refresh_metadata();
                    return Ok(());
                }
            },
        };
        let target = match broker.map(Target::Broker) {
            Some(target) => self.network.ensure_ready(self.now, target).then_some(target),
            None => self.network.any_ready_target(self.now),
        };
        if let Some(target) = target {
            request.send(&mut self.network, self.now, target, Purpose::Call(id))?;
            self.calls.entry(id).and_modify(|pending| pending.is_in_flight = true);
        }
        Ok(())
    }

    fn find_coordinator(&mut self, id: CallId, kind: CoordinatorType, key: String) -> Result<(), ClientError> {
        let Some(target) = self.network.any_ready_target(self.now) else { return Ok(()) };
        let version = self.network.version::<FindCoordinatorRequest>(target, 6);
        let version = version.ok_or(ClientError::Unsupported(FindCoordinatorRequest::NAME))?;
        let request = find_coordinator(kind, StrBytes::from(key), version);
        self.network.send(self.now, target, version, &request, Purpose::Coordinator(id))?;
        self.calls.entry(id).and_modify(|pending| pending.is_in_flight = true);
        Ok(())
    }

    fn handle_coordinator(&mut self, id: CallId, version: i16, frame: Bytes) {
        let Some(pending) = self.calls.get_mut(&id) else { return };
        pending.is_in_flight = false;
        match decode_coordinator(version, frame) {
            Ok((0, node)) => pending.coordinator = Some(node),
            Ok((code, _)) if is_retriable(code) => self.retry_later(id),
            Ok((code, _)) => self.finish(id, Err(ClientError::from_code(code))),
            Err(error) => self.finish(id, Err(error)),
        }
    }

    fn handle_response(&mut self, id: CallId, version: i16, frame: Bytes) {
        let Some(pending) = self.calls.get_mut(&id) else { return };
        let AnyCall { route, request } = &pending.call;
        let result = request.decode(version, frame);
        let is_temporary = |code: &i16| match route {
            _ if *code == throttled::THROTTLED => false,
            Route::Leader(_) => is_retriable(*code),
            _ => ErrorCode::from_code(*code).is_some_and(|code| request.is_temporary(code)),
        };
        let mut codes = result.iter().flat_map(|response| &response.outcomes).map(|outcome| outcome.code);
        match codes.find(is_temporary).filter(|_| self.now < pending.retry_until) {
            Some(code) => {
                pending.coordinator = None;
                pending.needs_controller = code == ErrorCode::NotController.code();
                if is_stale_metadata(code) || pending.needs_controller {
                    self.network.refresh_metadata();
                }
                self.retry_later(id);
            }
            None => match result {
                Ok(response) => self.finish_unless_throttled(id, response),
                Err(error) => self.finish(id, Err(error)),
            },
        }
    }

    fn finish_unless_throttled(&mut self, id: CallId, mut response: Response) {
        let Some(pending) = self.calls.get_mut(&id) else { return };
        if let Some(earlier) = pending.partial.take() {
            response = throttled::merge(earlier, response);
        }
        match throttled::refused_part(&*pending.call.request, &response).filter(|_| self.now < pending.retry_until) {
            Some(request) => {
                pending.call.request = request;
                pending.partial = Some(response);
                self.retry_later(id);
            }
            None => self.finish(id, Ok(response)),
        }
    }

    /// After a disconnect, the coordinator may have moved to another broker.
    fn mark_coordinator_unknown(&mut self, target: Target) {
        for pending in self.calls.values_mut() {
            pending.coordinator.take_if(|node| target == Target::Broker(*node));
        }
    }

    /// Calls in flight continue, because their connections have logged in.
    fn fail_unsent_calls(&mut self, error: &ClientError) {
        let unsent: Vec<CallId> = self.calls.iter().filter(|(_, call)| !call.is_in_flight).map(|(id, _)| *id).collect();
        for id in unsent {
            self.finish(id, Err(error.clone()));
        }
    }

    fn retry_later(&mut self, id: CallId) {
        let Some(pending) = self.calls.get_mut(&id) else { return };
        pending.is_in_flight = false;
        pending.attempts += 1;
        pending.not_before = self.now + self.network.backoff(pending.attempts);
    }

    fn finish(&mut self, call: CallId, result: Result<Response, ClientError>) {
        self.calls.remove(&call);
        self.events.push_back(AdminEvent { call, result });
    }
}
