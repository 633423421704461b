//! Connections, API versions and metadata, for all clients. The counterpart of Kafka's `NetworkClient`.

mod login;
mod metadata;
mod reports;
mod throttle;
mod versions;

use std::collections::{BTreeSet, VecDeque};

use bytes::Bytes;
use core::time::Duration;
use shore_base::{ConnId, Instant, Random, SmallMap, earlier};
use shore_wire::frame::{
    Frame, MAX_STRING_BYTES, decode_request, decode_request_head, decode_response, encode_request,
    response_correlation_id,
};
use shore_wire::messages::{KafkaRequest, KafkaResponse, ProduceRequest};
use shore_wire::security::sasl::Authenticator;

use crate::cluster::Cluster;
use crate::config::{Backoff, ClientConfig};
use crate::error::ClientError;
use crate::io::{Input, Output};
use login::{Session, WaitingLogins};
use metadata::Metadata;
pub use reports::{NetworkReport, ReportKind, ReportLevel, Reports, RequestInfo};
pub(crate) use versions::Features;

/// The endpoint of a connection. The coordinator has its own connection, so that a long fetch does not delay
/// heartbeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Target {
    Bootstrap(u32),
    Broker(i32),
    Coordinator(i32),
}

/// What the network reports to its client.
#[derive(Clone, Debug)]
pub(crate) enum NetworkEvent<T> {
    /// The response to a request. `purpose` is what the client passed to `send`.
    Response { purpose: T, version: i16, frame: Bytes },
    /// The request gets no response, because its connection closed or timed out.
    Failed { purpose: T },
    /// A connection has closed, or could not be opened. `ClusterChanged` follows.
    Disconnected(Target),
    /// The client needs a broker that even fresh metadata does not list, for example because the broker is fenced.
    Unlisted(i32),
    /// The metadata or a connection changed. Requests that had to wait may be possible now.
    ClusterChanged,
    /// A login or a TLS handshake has failed. The network fetches no metadata until [`Network::resume`].
    AuthenticationFailed(ClientError),
}

#[derive(Clone)]
pub(crate) struct Network<T> {
    pub config: ClientConfig,
    pub cluster: Cluster,
    conns: SmallMap<ConnId, Connection<T>>,
    targets: SmallMap<Target, TargetState>,
    /// The brokers whose addresses the client has needed since the last metadata response, but did not know.
    unknown_brokers: BTreeSet<i32>,
    next_conn: u64,
    next_correlation: i32,
    next_bootstrap: u32,
    /// The broker with the latest timeout, and until when others are preferred to it.
    suspect: Option<(i32, Instant)>,
    outputs: VecDeque<ConnOutput>,
    events: VecDeque<NetworkEvent<T>>,
    metadata: Metadata,
    /// The newest features that a broker has reported.
    pub features: Features,
    pub reports: Reports,
    random: Random,
    authenticator: Option<Authenticator>,
    waiting_logins: WaitingLogins,
    /// A login has failed, and the client has had no work since. An idle client must not repeat a wrong password.
    is_suspended: bool,
    closed: bool,
}

#[derive(Clone, Debug)]
enum ConnOutput {
    Dial(ConnId, String, u16),
    Send(ConnId, Frame),
    Disconnect(ConnId),
}

/// The connection to a target, or the state of the attempts to connect.
#[derive(Clone, Debug, Default)]
struct TargetState {
    conn: Option<ConnId>,
    failures: u32,
    /// Backoff: do not dial before this time.
    not_before: Instant,
    /// The client needs this connection. Otherwise it does not dial again after the backoff.
    needed: bool,
}

#[derive(Clone)]
struct Connection<T> {
    target: Target,
    state: ConnState,
    session: Session,
    /// A response to a request other than ApiVersions has arrived.
    has_served: bool,
    /// In the order of the responses. Includes the requests that the session holds.
    in_flight: VecDeque<InFlight<T>>,
    throttled_until: Option<Instant>,
}

/// Dialling -> Negotiating -> Ready.
#[derive(Clone, Debug)]
enum ConnState {
    Dialling { until: Instant },
    Negotiating,
    Ready { versions: SmallMap<i16, (i16, i16)> },
}

#[derive(Clone)]
struct InFlight<T> {
    request: RequestInfo,
    deadline: Instant,
    purpose: RequestKind<T>,
}

#[derive(Clone)]
enum RequestKind<T> {
    ApiVersions,
    Login,
    Metadata,
    Client(T),
}

impl<T> Network<T> {
    pub fn new(config: ClientConfig, stream: &str) -> Self {
        let random = Random::stream(config.seed, stream);
        let credentials = config.sasl.clone();
        let mut network = Self {
            config,
            cluster: Cluster::default(),
            conns: SmallMap::new(),
            targets: SmallMap::new(),
            unknown_brokers: BTreeSet::new(),
            next_conn: 1,
            next_correlation: 0,
            next_bootstrap: 0,
            suspect: None,
            outputs: VecDeque::new(),
            events: VecDeque::new(),
            metadata: Metadata::default(),
            features: Features::default(),
            reports: Reports::default(),
            random,
            authenticator: None,
            waiting_logins: WaitingLogins::default(),
            is_suspended: false,
            closed: false,
        };
        if let Some(credentials) = credentials {
            network.set_credentials(credentials);
        }
        network
    }

    /// Whether the last connection to a target failed.
    pub fn is_failing(&self, target: Target) -> bool {
        self.targets.get(&target).is_some_and(|target_state| target_state.failures > 0)
    }

    /// Returns whether a request can be sent to a target now. If not, connects to it.
    pub fn ensure_ready(&mut self, now: Instant, target: Target) -> bool {
        self.ensure_ready_below(now, target, u32::MAX)
    }

    /// Like [`Self::ensure_ready`], but only with fewer than `limit` requests in flight.
    pub fn ensure_ready_below(&mut self, now: Instant, target: Target, limit: u32) -> bool {
        if self.closed {
            return false;
        }
        let target_state = self.targets.entry(target).or_default();
        target_state.needed = true;
        let Some(conn) = target_state.conn else {
            if target_state.not_before <= now {
                self.dial(now, target);
            }
            return false;
        };
        self.conns
            .get(&conn)
            .is_some_and(|connection| connection.can_send() && (connection.in_flight.len() as u64) < u64::from(limit))
    }

    /// Returns the ready broker with the fewest requests in flight. If there is none, connects to one.
    ///
    /// An isolated broker lets requests time out, and its metadata never names its successor. So after a timeout, that
    /// broker comes last. So do the bootstrap servers, because it may be one of them.
    pub fn any_ready_target(&mut self, now: Instant) -> Option<Target> {
        let suspect = self.suspect.filter(|(_, until)| now < *until).map(|(broker, _)| broker);
        let is_suspect = |target: Target| match target {
            Target::Bootstrap(_) => suspect.is_some(),
            Target::Broker(id) | Target::Coordinator(id) => suspect == Some(id),
        };
        let ready = self.conns.values().filter(|connection| connection.can_send());
        let least_loaded = ready.min_by_key(|connection| (is_suspect(connection.target), connection.in_flight.len()));
        if let Some(connection) = least_loaded {
            return Some(connection.target);
        }
        // Each open connection is either not ready yet or throttled, so the client only has to wait.
        if self.conns.is_empty()
            && let Some(target) = self.next_target(now)
        {
            self.ensure_ready(now, target);
        }
        None
    }

    /// Sends a request to a target that is ready. `purpose` is returned with the response.
    pub fn send<M: KafkaRequest>(
        &mut self,
        now: Instant,
        target: Target,
        version: i16,
        request: &M,
        purpose: T,
    ) -> Result<(), ClientError> {
        self.send_with_timeout(now, target, version, request, purpose, self.config.request_timeout)
    }

    /// Like [`Self::send`], for requests that a broker may hold longer than the usual timeout.
    pub fn send_with_timeout<M: KafkaRequest>(
        &mut self,
        now: Instant,
        target: Target,
        version: i16,
        request: &M,
        purpose: T,
        timeout: Duration,
    ) -> Result<(), ClientError> {
        let frame = self.encode(version, request)?;
        check_limits::<M>(&frame, version)?;
        self.enqueue::<M>(now, target, version, frame, RequestKind::Client(purpose), timeout);
        Ok(())
    }

    /// The correlation id that the next request gets.
    pub fn next_correlation_id(&self) -> i32 {
        self.next_correlation
    }

    /// Sends a request that gets no response (`acks=0`).
    pub fn send_without_response<M: KafkaRequest>(
        &mut self,
        now: Instant,
        target: Target,
        version: i16,
        request: &M,
    ) -> Result<(), ClientError> {
        let frame = self.encode(version, request)?;
        let request = self.begin_request(now, target, M::API_KEY.value(), version);
        self.report(target, ReportKind::Completed { request, size: 0 });
        if let Some(conn) = self.targets.get(&target).and_then(|target_state| target_state.conn) {
            self.write(now, conn, frame);
        }
        Ok(())
    }

    pub fn handle(&mut self, now: Instant, input: Input) {
        self.end_throttles(now);
        match input {
            Input::Connected { conn } => self.handle_connected(now, conn),
            Input::Response { conn, frame } => self.handle_response(now, conn, frame),
            Input::Closed { conn } => {
                self.suspect_security_protocol(conn);
                self.handle_closed(now, conn);
            }
            Input::Refused { conn, reason } => {
                self.fail_authentication(now, conn, ClientError::Authentication { code: None, message: reason });
            }
            Input::Wake => self.continue_logins(now),
        }
        self.handle_timeouts(now);
        self.fetch_metadata_if_needed(now);
    }

    pub fn next_event(&mut self) -> Option<NetworkEvent<T>> {
        self.events.pop_front()
    }

    /// Returns the next output: events first, then connections and requests.
    pub fn poll<E>(&mut self, events: &mut VecDeque<E>) -> Option<Output<E>> {
        if let Some(event) = events.pop_front() {
            return Some(Output::Event(event));
        }
        Some(match self.outputs.pop_front()? {
            ConnOutput::Dial(conn, host, port) => Output::Dial { conn, host, port, tls: self.config.tls.clone() },
            ConnOutput::Send(conn, frame) => Output::Send { conn, frame },
            ConnOutput::Disconnect(conn) => Output::Disconnect { conn },
        })
    }

    pub fn next_wake(&self) -> Option<(Instant, &'static str)> {
        let mut next = None;
        for connection in self.conns.values() {
            if let ConnState::Dialling { until } = connection.state {
                next = earlier(next, Some((until, "connection timeout")));
            }
            next = earlier(next, connection.throttled_until.map(|until| (until, "end of a throttle")));
            for sent in &connection.in_flight {
                next = earlier(next, Some((sent.deadline, "request timeout")));
            }
        }
        for target in self.targets.values().filter(|target| target.needed && target.conn.is_none()) {
            next = earlier(next, Some((target.not_before, "reconnect")));
        }
        let metadata = match &self.metadata {
            metadata if metadata.in_flight || self.closed || self.is_suspended => None,
            metadata if metadata.stale => {
                self.next_connect_time().map(|due| (due.max(metadata.not_before), "fetch metadata"))
            }
            metadata => metadata.refresh_at.map(|due| (due.max(self.first_unthrottled_time()), "metadata.max.age.ms")),
        };
        earlier(next, metadata)
    }

    /// Closes all connections. Nothing is sent after that.
    pub fn close(&mut self) {
        self.closed = true;
        for (conn, _) in core::mem::take(&mut self.conns) {
            self.outputs.push_back(ConnOutput::Disconnect(conn));
        }
        self.targets.clear();
    }

    /// The backoff before a retry. `attempts` counts from 1.
    pub fn backoff(&mut self, attempts: u32) -> Duration {
        self.backoff_with(self.config.retry_backoff, attempts)
    }

    pub fn backoff_with(&mut self, backoff: Backoff, attempts: u32) -> Duration {
        backoff.after(attempts, &mut self.random)
    }

    /// When a request can be sent to any broker. `None` while that depends on a connection that is being opened.
    fn next_connect_time(&self) -> Option<Instant> {
        if self.conns.values().any(Connection::is_ready) {
            return Some(self.first_unthrottled_time());
        }
        if !self.conns.is_empty() {
            return None;
        }
        let target_state =
            |target: Target| self.targets.get(&target).map_or(Instant::ZERO, |target_state| target_state.not_before);
        let brokers = self.cluster.brokers.keys().map(|id| Target::Broker(*id));
        brokers.chain((0..self.config.bootstrap.len() as u32).map(Target::Bootstrap)).map(target_state).min()
    }

    fn encode<M: KafkaRequest>(&self, version: i16, request: &M) -> Result<Frame, ClientError> {
        Ok(encode_request(self.next_correlation, Some(&self.config.client_id), version, request)?)
    }

    fn enqueue<M: KafkaRequest>(
        &mut self,
        now: Instant,
        target: Target,
        version: i16,
        frame: Frame,
        purpose: RequestKind<T>,
        timeout: Duration,
    ) {
        let request = self.begin_request(now, target, M::API_KEY.value(), version);
        let conn = self.targets.get(&target).and_then(|target_state| target_state.conn).expect("the target is ready");
        self.write(now, conn, frame);
        let connection = self.conns.get_mut(&conn).expect("a target has a connection");
        let deadline = connection.throttled_until.map_or(now, |until| until.max(now)) + timeout;
        connection.in_flight.push_back(InFlight { request, deadline, purpose });
    }

    /// Consumes the correlation id with which a request was encoded.
    fn begin_request(&mut self, now: Instant, target: Target, api_key: i16, version: i16) -> RequestInfo {
        let request = RequestInfo { api_key, version, correlation_id: self.next_correlation, sent_at: now };
        self.next_correlation = self.next_correlation.wrapping_add(1) & i32::MAX;
        self.report(target, ReportKind::Sent(request));
        request
    }

    fn address(&self, target: Target) -> Option<&(String, u16)> {
        match target {
            Target::Bootstrap(index) => self.config.bootstrap.get(index as usize),
            Target::Broker(id) | Target::Coordinator(id) => self.cluster.brokers.get(&id),
        }
    }

    fn dial(&mut self, now: Instant, target: Target) {
        let Some((host, port)) = self.address(target).cloned() else {
            // The address is unknown. The client tries again after the metadata is updated.
            self.targets.remove(&target);
            self.metadata.stale = true;
            if let Target::Broker(id) | Target::Coordinator(id) = target {
                self.unknown_brokers.insert(id);
            }
            return;
        };
        let conn = ConnId(self.next_conn);
        self.next_conn += 1;
        let state = ConnState::Dialling { until: now + self.config.connection_setup_timeout };
        let session = Session::Open { renew_at: None };
        self.conns.insert(
            conn,
            Connection { target, state, session, has_served: false, in_flight: VecDeque::new(), throttled_until: None },
        );
        self.targets.entry(target).or_default().conn = Some(conn);
        self.outputs.push_back(ConnOutput::Dial(conn, host, port));
    }

    /// The next target to connect to: a known broker, or else the next bootstrap address, round-robin.
    fn next_target(&mut self, now: Instant) -> Option<Target> {
        let brokers: Vec<Target> = self.cluster.brokers.keys().map(|id| Target::Broker(*id)).collect();
        let can_dial = |target: &Target| {
            self.targets
                .get(target)
                .is_none_or(|target_state| target_state.conn.is_none() && target_state.not_before <= now)
        };
        if let Some(target) = brokers.into_iter().find(can_dial) {
            return Some(target);
        }
        let count = self.config.bootstrap.len() as u32;
        let candidates = (0..count).map(|step| Target::Bootstrap((self.next_bootstrap + step) % count));
        let target = candidates.into_iter().find(can_dial)?;
        self.next_bootstrap = (self.next_bootstrap + 1) % count;
        Some(target)
    }

    fn handle_connected(&mut self, now: Instant, conn: ConnId) {
        let Some(connection) = self.conns.get_mut(&conn) else { return };
        connection.state = ConnState::Negotiating;
        let target = connection.target;
        // With SASL, the backoff keeps growing until a login succeeds.
        if let Some(target_state) = self.targets.get_mut(&target).filter(|_| self.authenticator.is_none()) {
            target_state.failures = 0;
        }
        self.negotiate_versions(now, target);
    }

    fn handle_response(&mut self, now: Instant, conn: ConnId, frame: Bytes) {
        let Some(connection) = self.conns.get_mut(&conn) else { return };
        let target = connection.target;
        let expected = connection.in_flight.front().map(|sent| sent.request.correlation_id);
        if expected.is_none() || response_correlation_id(&frame) != expected {
            // The broker has violated the protocol.
            self.close_connection(now, conn);
            return;
        }
        let Some(sent) = connection.in_flight.pop_front() else { return };
        if !matches!(sent.purpose, RequestKind::ApiVersions) {
            connection.has_served = true;
            self.reports.hint = None;
        }
        connection.apply_throttle(now, sent.request, &frame);
        self.report(target, ReportKind::Completed { request: sent.request, size: frame.len() as u32 });
        match sent.purpose {
            RequestKind::Client(purpose) => {
                self.events.push_back(NetworkEvent::Response { purpose, version: sent.request.version, frame });
            }
            RequestKind::ApiVersions => self.handle_versions(now, conn, target, sent.request.version, frame),
            RequestKind::Login if self.needs_credentials(sent.request) => self.ask_for_credentials(conn, target, frame),
            RequestKind::Login => self.handle_login_response(now, conn, frame),
            RequestKind::Metadata => self.handle_metadata(now, conn, sent.request.version, frame),
        }
    }

    fn handle_timeouts(&mut self, now: Instant) {
        let timed_out = |connection: &Connection<T>| match connection.state {
            ConnState::Dialling { until } => until <= now,
            _ => connection.in_flight.iter().any(|sent| sent.deadline <= now),
        };
        let timed_out: Vec<ConnId> = self.conns.iter().filter(|(_, c)| timed_out(c)).map(|(conn, _)| *conn).collect();
        for conn in timed_out {
            if let Some(Target::Broker(id) | Target::Coordinator(id)) = self.conns.get(&conn).map(|it| it.target) {
                self.suspect = Some((id, now + self.config.request_timeout));
            }
            self.close_connection(now, conn);
        }
        // Connect again to targets that the client still needs.
        let is_due = |target_state: &TargetState| {
            target_state.needed && target_state.conn.is_none() && target_state.not_before <= now
        };
        let due: Vec<Target> =
            self.targets.iter().filter(|(_, target_state)| is_due(target_state)).map(|(target, _)| *target).collect();
        for target in due {
            self.dial(now, target);
        }
    }

    fn close_connection(&mut self, now: Instant, conn: ConnId) {
        self.outputs.push_back(ConnOutput::Disconnect(conn));
        self.handle_closed(now, conn);
    }

    fn handle_closed(&mut self, now: Instant, conn: ConnId) {
        let Some(connection) = self.conns.remove(&conn) else { return };
        let failures = self.targets.get(&connection.target).map_or(0, |target_state| target_state.failures) + 1;
        let backoff = self.backoff_with(self.config.reconnect_backoff, failures);
        if let Some(target_state) = self.targets.get_mut(&connection.target) {
            *target_state = TargetState { conn: None, failures, not_before: now + backoff, needed: false };
        }
        if !connection.is_ready() && !self.is_suspended && self.is_blocked_by(connection.target) {
            self.report(connection.target, ReportKind::Unreachable);
        }
        for sent in connection.in_flight {
            if sent.deadline <= now {
                self.report(connection.target, ReportKind::TimedOut(sent.request));
            }
            match sent.purpose {
                RequestKind::Client(purpose) => self.events.push_back(NetworkEvent::Failed { purpose }),
                RequestKind::Metadata => {
                    self.metadata.in_flight = false;
                    self.retry_metadata(now);
                }
                RequestKind::ApiVersions | RequestKind::Login => {}
            }
        }
        // The broker may have left the cluster.
        self.metadata.stale = true;
        self.events.extend([NetworkEvent::Disconnected(connection.target), NetworkEvent::ClusterChanged]);
    }

    /// Whether the client cannot continue without this target, which has refused a connection.
    fn is_blocked_by(&self, target: Target) -> bool {
        // With an open connection, the client dials only brokers that it needs.
        let is_needed = !matches!(target, Target::Bootstrap(_)) && self.conns.values().any(Connection::is_ready);
        let has_failed =
            |address| self.targets.keys().any(|&other| self.is_failing(other) && self.address(other) == Some(address));
        is_needed || self.config.bootstrap.iter().all(has_failed)
    }
}

impl<T> Connection<T> {
    fn is_ready(&self) -> bool {
        matches!(self.state, ConnState::Ready { .. }) && !matches!(self.session, Session::Opening(_))
    }
}

/// Fails if a broker could not decode the request. The broker would disconnect, and the client would retry for ever.
fn check_limits<M: KafkaRequest>(frame: &Frame, version: i16) -> Result<(), ClientError> {
    // The size of a Produce request comes from its records, which are too many to read twice.
    if frame.len() <= MAX_STRING_BYTES || M::API_KEY == ProduceRequest::API_KEY {
        return Ok(());
    }
    let decoded = decode_request_head(&frame.body()).and_then(|(_, body)| decode_request::<M>(body, version));
    decoded.map(drop).map_err(|error| ClientError::BadRequest(error.to_string()))
}

/// Decodes the body of a response.
pub(crate) fn decode<M: KafkaResponse>(version: i16, frame: Bytes) -> Result<M, ClientError> {
    let decoded = decode_response::<M>(frame, version);
    decoded.map(|(_, response)| response).map_err(|error| ClientError::BadResponse(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Starts to connect to the only bootstrap address.
    fn dial(now: Instant) -> (Network<()>, ConnId) {
        let bootstrap = vec![("localhost".to_owned(), 9092)];
        let mut network = Network::new(ClientConfig { bootstrap, ..ClientConfig::default() }, "test");
        assert_eq!(network.any_ready_target(now), None);
        let dialled = network.poll::<()>(&mut VecDeque::new());
        let Some(Output::Dial { conn, .. }) = dialled else { panic!("{dialled:?}") };
        (network, conn)
    }

    /// In a simulation, a busy loop would stop virtual time from advancing.
    #[test]
    fn an_unknown_broker_does_not_cause_a_busy_loop() {
        let now = Instant::from_millis(1_000);
        let (mut network, conn) = dial(now);
        network.handle(now, Input::Connected { conn });
        for _ in 0..3 {
            assert!(!network.ensure_ready(now, Target::Broker(7)));
            network.fetch_metadata_if_needed(now);
            let (due, reason) = network.next_wake().expect("a request is in flight");
            assert!(due > now, "{reason}");
            network.handle(now, Input::Wake);
        }
    }

    #[test]
    fn a_broker_without_metadata_api_is_disconnected_and_retried_later() {
        let now = Instant::from_millis(1_000);
        let (mut network, conn) = dial(now);
        network.refresh_metadata();
        network.handle(now, Input::Connected { conn });
        let sent = network.poll::<()>(&mut VecDeque::new());
        let Some(Output::Send { frame, .. }) = sent else { panic!("{sent:?}") };
        // ApiVersions 4 without an error, and without an API.
        let response = [&frame.body()[4..8], &[0, 0, 1, 0, 0, 0, 0, 0]].concat();
        network.handle(now, Input::Response { conn, frame: response.into() });
        let closed = network.poll::<()>(&mut VecDeque::new());
        assert!(matches!(closed, Some(Output::Disconnect { conn: closed }) if closed == conn), "{closed:?}");
        let (due, reason) = network.next_wake().expect("a retry is scheduled");
        assert!(due > now, "{reason}");
    }
}
