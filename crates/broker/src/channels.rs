//! Outbound connections to other nodes and to this node itself, and the requests that it sends over them.
//!
//! There is one connection for each destination and lane. It carries one request at a time, and the other requests of
//! the lane wait. Every request ends exactly once: it gets a response, or it is lost. A lost request may or may not
//! have been served.
//!
//! Requests to the controller survive a broken connection: they are sent again until their deadline, like those of
//! Apache Kafka's brokers. Any other request is lost if the connection breaks while the request is in flight, or if the
//! connection cannot be opened.
//!
//! On a listener with SASL, a connection logs in before its first request, and again before its session expires.

use std::collections::VecDeque;
use std::fmt;

use bytes::{Bytes, BytesMut};
use shore_base::{ConnId, Duration, Instant, SmallMap};
use shore_wire::frame;
use shore_wire::messages::KafkaRequest;
use shore_wire::security::sasl::{Authenticator, Login, SaslRequest, Step};

/// The receiver of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Destination {
    /// The active controller, which is the current quorum leader.
    Controller,
    /// A voter's controller listener.
    Voter(i32),
    /// A broker.
    Node(i32),
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Controller => f.write_str("the active controller"),
            Self::Voter(id) => write!(f, "controller {id}"),
            Self::Node(id) => write!(f, "broker {id}"),
        }
    }
}

/// Requests in different lanes do not wait for each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Lane {
    /// Registrations and heartbeats of a broker.
    Lifecycle,
    /// Requests of clients, and other requests to the controller.
    Forwarding,
    /// The quorum's fetches of the metadata log.
    Metadata,
    /// Vote, BeginQuorumEpoch and EndQuorumEpoch requests.
    Elections,
    /// AlterPartition and AssignReplicasToDirs requests, which change the ISR.
    InSyncReplicas,
    /// A follower's fetches.
    Replication,
    /// Transactions: partitions to verify or to add.
    Verification,
    /// Transactions: markers.
    Markers,
    /// Requests for share groups.
    ShareState,
}

/// A request to send. `T` says what to do with the response.
#[derive(Clone, Debug)]
pub(crate) struct Outgoing<T> {
    pub to: Destination,
    pub lane: Lane,
    pub version: i16,
    pub deadline: Instant,
    pub purpose: T,
    /// Without length prefix. The correlation id is set when the request is sent.
    pub frame: Bytes,
}

impl<T> Outgoing<T> {
    /// `node` is the sender, whose id is the client id.
    pub fn new<M: KafkaRequest>(
        node: i32,
        (to, lane): (Destination, Lane),
        version: i16,
        request: &M,
        deadline: Instant,
        purpose: T,
    ) -> Self {
        let frame = frame::encode_request(0, Some(&node.to_string()), version, request)
            .unwrap_or_else(|error| panic!("cannot encode a node's own request: {error}"));
        Self { to, lane, version, deadline, purpose, frame: frame.body() }
    }

    fn with_correlation_id(&self, id: i32) -> Bytes {
        let mut frame = BytesMut::from(&*self.frame);
        frame[4..8].copy_from_slice(&id.to_be_bytes());
        frame.freeze()
    }
}

/// A request that got its response or was lost.
#[derive(Clone, Debug)]
pub(crate) struct Completion<T> {
    pub request: Outgoing<T>,
    /// Without length prefix. `None` if the request was lost.
    pub response: Option<Bytes>,
}

impl<T> Completion<T> {
    fn lost(request: Outgoing<T>) -> Self {
        Self { request, response: None }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ChannelOutput {
    /// Open a connection. [`Channels::opened`] or [`Channels::closed`] follows.
    Dial {
        conn: ConnId,
        to: Destination,
    },
    Send {
        conn: ConnId,
        frame: Bytes,
    },
    Disconnect {
        conn: ConnId,
    },
    /// Only the first of consecutive failures is reported.
    LoginFailed {
        to: Destination,
        reason: String,
    },
}

type Key = (Destination, Lane);

#[derive(Clone, Debug)]
pub(crate) struct Channels<T> {
    channels: SmallMap<Key, Channel<T>>,
    /// The channel of each connection.
    owners: SmallMap<ConnId, Key>,
    next_conn: u64,
    next_correlation_id: i32,
    outputs: VecDeque<ChannelOutput>,
    completions: VecDeque<Completion<T>>,
    /// `None` if the inter-broker listener has no SASL.
    broker_authenticator: Option<Authenticator>,
    /// `None` if the controllers' listener has no SASL.
    controller_authenticator: Option<Authenticator>,
}

#[derive(Clone, Debug)]
struct Channel<T> {
    state: State,
    /// Oldest first. In the state `Busy`, the first one is in flight.
    requests: VecDeque<Outgoing<T>>,
    /// The number of consecutive connection failures.
    failures: u32,
    /// Set in the state `LoggingIn`.
    login: Option<Login>,
    /// From this time on, the open connection has to log in before it sends a request.
    login_due: Option<Instant>,
    has_failed_login: bool,
}

/// Closed -> Connecting -> Idle <-> Busy, or Idle <-> LoggingIn. A broken connection leads back to Closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// The next connection may be opened at this time.
    Closed {
        retry_at: Instant,
    },
    Connecting {
        conn: ConnId,
    },
    Idle {
        conn: ConnId,
    },
    /// A SASL request is in flight.
    LoggingIn {
        conn: ConnId,
    },
    /// The first request is in flight.
    Busy {
        conn: ConnId,
        correlation_id: i32,
    },
}

impl State {
    fn conn(self) -> Option<ConnId> {
        match self {
            Self::Closed { .. } => None,
            Self::Connecting { conn } | Self::Idle { conn } | Self::LoggingIn { conn } | Self::Busy { conn, .. } => {
                Some(conn)
            }
        }
    }
}

const INITIAL_BACKOFF: Duration = Duration::from_millis(50);
const MAX_BACKOFF: Duration = Duration::from_secs(1);

/// The part of a session's lifetime after which the connection logs in again.
const REAUTHENTICATION_PERCENT: u32 = 85;

impl<T> Channels<T> {
    pub fn new(broker_authenticator: Option<Authenticator>, controller_authenticator: Option<Authenticator>) -> Self {
        Self {
            channels: SmallMap::new(),
            owners: SmallMap::new(),
            next_conn: 0,
            next_correlation_id: 0,
            outputs: VecDeque::new(),
            completions: VecDeque::new(),
            broker_authenticator,
            controller_authenticator,
        }
    }

    pub fn send(&mut self, now: Instant, request: Outgoing<T>) {
        let key = (request.to, request.lane);
        let closed = || Channel {
            state: State::Closed { retry_at: now },
            requests: VecDeque::new(),
            failures: 0,
            login: None,
            login_due: None,
            has_failed_login: false,
        };
        self.channels.entry(key).or_insert_with(closed).requests.push_back(request);
        self.advance_channel(now, key);
    }

    pub fn opened(&mut self, now: Instant, conn: ConnId) {
        let Some(&key) = self.owners.get(&conn) else { return };
        let needs_login = self.authenticator(key.0).is_some();
        if let Some(channel) = self.channels.get_mut(&key) {
            channel.state = State::Idle { conn };
            channel.login_due = needs_login.then_some(now);
            if !needs_login {
                channel.failures = 0;
            }
        }
        self.advance_channel(now, key);
    }

    pub fn handle_response(&mut self, now: Instant, conn: ConnId, response: Bytes) {
        let Some(&key) = self.owners.get(&conn) else { return };
        let Some(channel) = self.channels.get_mut(&key) else { return };
        if let Some(login) = channel.login.take() {
            return self.continue_login(now, key, conn, login, response);
        }
        let State::Busy { correlation_id, .. } = channel.state else { return };
        if frame::response_correlation_id(&response) != Some(correlation_id) {
            return self.disconnect(now, key);
        }
        channel.state = State::Idle { conn };
        if let Some(request) = channel.requests.pop_front() {
            self.completions.push_back(Completion { request, response: Some(response) });
        }
        self.advance_channel(now, key);
    }

    fn authenticator(&mut self, to: Destination) -> Option<&mut Authenticator> {
        match to {
            Destination::Node(_) => self.broker_authenticator.as_mut(),
            Destination::Controller | Destination::Voter(_) => self.controller_authenticator.as_mut(),
        }
    }

    fn continue_login(&mut self, now: Instant, key: Key, conn: ConnId, mut login: Login, response: Bytes) {
        let Some(authenticator) = self.authenticator(key.0) else { return };
        let step = authenticator.handle_response(&mut login, response);
        let Some(channel) = self.channels.get_mut(&key) else { return };
        match step {
            Ok(Step::Send(request)) => self.send_login_request(key, conn, login, &request),
            Ok(Step::Done { session_lifetime }) => {
                channel.state = State::Idle { conn };
                channel.failures = 0;
                channel.has_failed_login = false;
                channel.login_due = session_lifetime.map(|lifetime| now + lifetime / 100 * REAUTHENTICATION_PERCENT);
                self.send_next_request(key, conn);
            }
            Err(error) => {
                if !std::mem::replace(&mut channel.has_failed_login, true) {
                    self.outputs.push_back(ChannelOutput::LoginFailed { to: key.0, reason: error.message });
                }
                self.outputs.push_back(ChannelOutput::Disconnect { conn });
                self.closed(now, conn);
            }
        }
    }

    fn send_login_request(&mut self, key: Key, conn: ConnId, login: Login, request: &SaslRequest) {
        let Some(channel) = self.channels.get_mut(&key) else { return };
        channel.state = State::LoggingIn { conn };
        channel.login = Some(login);
        let frame = request.encode(0, "node").expect("a SASL request has no invalid fields");
        self.outputs.push_back(ChannelOutput::Send { conn, frame: frame.body() });
    }

    /// The connection broke, or could not be opened.
    pub fn closed(&mut self, now: Instant, conn: ConnId) {
        let Some(key) = self.owners.remove(&conn) else { return };
        let Some(channel) = self.channels.get_mut(&key) else { return };
        let lost = match channel.state {
            State::Connecting { .. } | State::LoggingIn { .. } => channel.requests.len(),
            State::Busy { .. } => 1,
            State::Idle { .. } | State::Closed { .. } => 0,
        };
        let backoff = INITIAL_BACKOFF.saturating_mul(1 << channel.failures.min(5)).min(MAX_BACKOFF);
        channel.failures += 1;
        channel.login = None;
        channel.state = State::Closed { retry_at: now + backoff };
        if key.0 != Destination::Controller {
            self.completions.extend(channel.requests.drain(..lost).map(Completion::lost));
        }
        self.advance_channel(now, key);
    }

    /// Sends a request again after a backoff, because the node at the other end does not lead the quorum.
    pub fn retry(&mut self, now: Instant, request: Outgoing<T>) {
        let key = (request.to, request.lane);
        let Some(channel) = self.channels.get_mut(&key) else { return };
        if let Some(conn) = channel.state.conn() {
            self.outputs.push_back(ChannelOutput::Disconnect { conn });
            self.closed(now, conn);
        }
        if let Some(channel) = self.channels.get_mut(&key) {
            channel.requests.push_front(request);
        }
    }

    /// Redirects controller requests to the new quorum leader.
    pub fn change_controller(&mut self, now: Instant) {
        for key in self.channels.keys().copied().filter(|key| key.0 == Destination::Controller).collect::<Vec<_>>() {
            self.disconnect(now, key);
        }
    }

    /// Closes the connection and resets the reconnect backoff.
    fn disconnect(&mut self, now: Instant, key: Key) {
        let Some(channel) = self.channels.get_mut(&key) else { return };
        if let Some(conn) = channel.state.conn() {
            self.outputs.push_back(ChannelOutput::Disconnect { conn });
            self.closed(now, conn);
        }
        if let Some(channel) = self.channels.get_mut(&key) {
            channel.state = State::Closed { retry_at: now };
            channel.failures = 0;
        }
        self.advance_channel(now, key);
    }

    /// Connects if the backoff has expired, or sends the next request if the connection is idle.
    fn advance_channel(&mut self, now: Instant, key: Key) {
        let Some(channel) = self.channels.get_mut(&key) else { return };
        if channel.requests.is_empty() {
            return;
        }
        match channel.state {
            State::Closed { retry_at } if retry_at <= now => {
                let conn = ConnId(self.next_conn);
                self.next_conn += 1;
                self.owners.insert(conn, key);
                channel.state = State::Connecting { conn };
                self.outputs.push_back(ChannelOutput::Dial { conn, to: key.0 });
            }
            State::Idle { conn } if channel.login_due.is_some_and(|due| due <= now) => {
                let Some((login, request)) = self.authenticator(key.0).map(|client| client.begin()) else { return };
                self.send_login_request(key, conn, login, &request);
            }
            State::Idle { conn } => self.send_next_request(key, conn),
            State::Closed { .. } | State::Connecting { .. } | State::LoggingIn { .. } | State::Busy { .. } => {}
        }
    }

    fn send_next_request(&mut self, key: Key, conn: ConnId) {
        let Some(channel) = self.channels.get_mut(&key) else { return };
        let Some(request) = channel.requests.front() else { return };
        let correlation_id = self.next_correlation_id;
        self.next_correlation_id = correlation_id.wrapping_add(1) & i32::MAX;
        channel.state = State::Busy { conn, correlation_id };
        self.outputs.push_back(ChannelOutput::Send { conn, frame: request.with_correlation_id(correlation_id) });
    }

    /// Fails the requests whose deadline has passed, and opens connections whose backoff is over.
    pub fn wake(&mut self, now: Instant) {
        if self.next_wake().is_none_or(|at| at > now) {
            return;
        }
        for key in self.channels.keys().copied().collect::<Vec<_>>() {
            let Some(channel) = self.channels.get_mut(&key) else { continue };
            let is_expired = |request: &Outgoing<T>| request.deadline <= now;
            // The response may still come, so the connection cannot be used any more.
            let is_stuck = matches!(channel.state, State::Busy { .. } | State::LoggingIn { .. })
                && channel.requests.front().is_some_and(is_expired);
            let (expired, pending): (VecDeque<_>, VecDeque<_>) = channel.requests.drain(..).partition(is_expired);
            channel.requests = pending;
            self.completions.extend(expired.into_iter().map(Completion::lost));
            if is_stuck {
                let Some(conn) = channel.state.conn() else { continue };
                // The expired request is already removed. In `Busy`, `closed` would fail the next one too.
                channel.state = State::Idle { conn };
                self.disconnect(now, key);
            }
            self.advance_channel(now, key);
        }
    }

    pub fn next_wake(&self) -> Option<Instant> {
        let mut earliest = Instant::MAX;
        for channel in self.channels.values().filter(|channel| !channel.requests.is_empty()) {
            if let State::Closed { retry_at } = channel.state {
                earliest = earliest.min(retry_at);
            }
            for request in &channel.requests {
                earliest = earliest.min(request.deadline);
            }
        }
        (earliest != Instant::MAX).then_some(earliest)
    }

    pub fn poll(&mut self) -> Option<ChannelOutput> {
        self.outputs.pop_front()
    }

    pub fn next_completion(&mut self) -> Option<Completion<T>> {
        self.completions.pop_front()
    }
}

#[cfg(test)]
mod tests {
    use shore_wire::messages::ApiVersionsRequest;

    use super::*;

    const CONTROLLER: Destination = Destination::Controller;
    const BROKER: Destination = Destination::Node(2);

    /// Channels whose requests are identified by a number.
    struct Fixture {
        channels: Channels<u32>,
        now: Instant,
    }

    impl Fixture {
        fn new() -> Self {
            Self { channels: Channels::new(None, None), now: Instant::ZERO }
        }

        fn send(&mut self, to: Destination, number: u32, timeout_ms: u64) {
            let deadline = self.now + Duration::from_millis(timeout_ms);
            let request = ApiVersionsRequest::default();
            self.channels.send(self.now, Outgoing::new(1, (to, Lane::Forwarding), 0, &request, deadline, number));
        }

        fn advance(&mut self, millis: u64) {
            self.now = self.now + Duration::from_millis(millis);
            self.channels.wake(self.now);
        }

        fn respond(&mut self, conn: u64, correlation_id: i32) {
            let response = Bytes::copy_from_slice(&correlation_id.to_be_bytes());
            self.channels.handle_response(self.now, ConnId(conn), response);
        }

        /// What happened since the last call: outputs with their connections, then completed requests.
        fn log(&mut self) -> String {
            let mut log = Vec::new();
            while let Some(output) = self.channels.poll() {
                log.push(match output {
                    ChannelOutput::Dial { conn, .. } => format!("dial{}", conn.0),
                    ChannelOutput::Send { conn, .. } => format!("send{}", conn.0),
                    ChannelOutput::Disconnect { conn } => format!("disconnect{}", conn.0),
                    ChannelOutput::LoginFailed { reason, .. } => reason,
                });
            }
            while let Some(Completion { request, response }) = self.channels.next_completion() {
                log.push(format!("{}{}", if response.is_some() { "response" } else { "lost" }, request.purpose));
            }
            log.join(" ")
        }
    }

    #[test]
    fn a_connection_carries_one_request_at_a_time() {
        let mut fixture = Fixture::new();
        fixture.send(BROKER, 7, 1_000);
        fixture.send(BROKER, 8, 1_000);
        assert_eq!(fixture.log(), "dial0");
        fixture.channels.opened(fixture.now, ConnId(0));
        assert_eq!(fixture.log(), "send0");
        fixture.respond(0, 0);
        assert_eq!(fixture.log(), "send0 response7");
        fixture.respond(0, 1);
        assert_eq!(fixture.log(), "response8");
    }

    #[test]
    fn requests_to_a_broker_are_lost_with_their_connection() {
        let mut fixture = Fixture::new();
        fixture.send(BROKER, 7, 1_000);
        fixture.channels.opened(fixture.now, ConnId(0));
        fixture.send(BROKER, 8, 1_000);
        fixture.channels.closed(fixture.now, ConnId(0));
        assert_eq!(fixture.log(), "dial0 send0 lost7");
        fixture.advance(50);
        assert_eq!(fixture.log(), "dial1", "after the backoff");
        fixture.channels.closed(fixture.now, ConnId(1));
        assert_eq!(fixture.log(), "lost8", "nobody listens");
    }

    #[test]
    fn controller_requests_are_retried_until_their_deadline() {
        let mut fixture = Fixture::new();
        fixture.send(CONTROLLER, 7, 1_000);
        fixture.channels.opened(fixture.now, ConnId(0));
        fixture.channels.closed(fixture.now, ConnId(0));
        assert_eq!(fixture.log(), "dial0 send0");
        fixture.advance(50);
        fixture.channels.opened(fixture.now, ConnId(1));
        assert_eq!(fixture.log(), "dial1 send1");
        fixture.advance(950);
        assert_eq!(fixture.log(), "disconnect1 lost7");
    }

    #[test]
    fn a_late_response_does_not_complete_another_request() {
        let mut fixture = Fixture::new();
        fixture.send(BROKER, 7, 100);
        fixture.send(BROKER, 8, 1_000);
        fixture.channels.opened(fixture.now, ConnId(0));
        assert_eq!(fixture.channels.next_wake(), Some(Instant::from_millis(100)));
        fixture.advance(100);
        assert_eq!(fixture.log(), "dial0 send0 disconnect0 dial1 lost7");
        fixture.respond(0, 0);
        fixture.channels.opened(fixture.now, ConnId(1));
        fixture.respond(1, 1);
        assert_eq!(fixture.log(), "send1 response8");
    }
}
