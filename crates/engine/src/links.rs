//! Connections and the links they run over.
//!
//! Messages are delayed by the latency of their link, and stay in order within their connection. The host's own
//! connections have no link. Outside clients bypass their link until the first link fault or rule.

use std::collections::{BTreeMap, BTreeSet};

use core::time::Duration;
use shore_app::ClientId;
use shore_base::{ConnId, Instant, NodeId, Random, SmallMap};
use shore_broker::{ListenerId, Peer};
use shore_client::TlsConfig;
use shore_wire::security::SecurityProtocol;

use crate::actor::ActorId;
use crate::event::{Direction, EventId};
use crate::queue::{Pending, Queue};
use crate::rules::Interception;
use crate::zones::Zones;

/// One end of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Endpoint {
    Actor(ActorId),
    Node(NodeId),
    /// All clients outside the world, such as those over TCP.
    External,
}

/// One connection to a node.
#[derive(Clone, Debug)]
pub(crate) struct Connection {
    pub node: NodeId,
    /// The listener that the client connected to.
    pub listener: ListenerId,
    pub client: Client,
    /// The client has closed its side. The node may not have noticed yet.
    pub is_client_closed: bool,
    /// The node has closed its side, or is down. The client may not have noticed yet.
    pub is_node_closed: bool,
    /// The connection is broken. Only the disconnect notices are still delivered.
    pub dropped: bool,
    /// Why the node has closed its side.
    pub close_reason: Option<String>,
    pub interception: Interception,
    last_arrival_at_node: Instant,
    last_arrival_at_client: Instant,
}

/// The client's end of a connection.
#[derive(Clone, Debug)]
pub(crate) enum Client {
    /// The host's own connection. It has no link, so link faults do not affect it.
    Host,
    /// A client outside the world.
    External(Peer),
    /// An actor or a node of the world. Its connection runs over the links of `link_owner`.
    Inside { endpoint: Endpoint, local_id: LocalId, link_owner: Endpoint, transport: Transport },
}

/// Whether a client of the world uses TLS. The world only models it: nothing is encrypted.
#[derive(Clone, Debug)]
pub(crate) enum Transport {
    Plaintext,
    /// With the subject of the client's certificate, if it has one.
    Tls(Option<String>),
    /// The client uses what the listener needs.
    Matching,
    /// The same, for a client that acts for the host's user.
    Host,
}

impl Transport {
    pub fn of_client(tls: Option<&TlsConfig>) -> Self {
        tls.map_or(Self::Plaintext, |tls| Self::Tls(tls.subject.clone()))
    }

    /// Why a client cannot connect to a listener with this protocol.
    pub fn mismatch(&self, protocol: SecurityProtocol) -> Option<String> {
        let client = match self {
            Self::Plaintext if protocol.has_tls() => "does not use TLS",
            Self::Tls(_) if !protocol.has_tls() => "uses TLS",
            _ => return None,
        };
        Some(format!("the client {client}, but the listener needs security.protocol={protocol}"))
    }
}

/// How an actor or a node identifies one of its connections. Each client numbers its connections separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LocalId {
    pub conn: ConnId,
    pub client: ClientId,
}

impl From<ConnId> for LocalId {
    fn from(conn: ConnId) -> Self {
        Self { conn, client: ClientId::MAIN }
    }
}

/// How messages travel from one endpoint to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Link {
    pub latency: Duration,
    /// The maximum random delay on top of the latency.
    pub jitter: Duration,
    pub cut: bool,
}

const MAX_BYTES_IN_TRANSIT: usize = 32 << 20;
/// The latency of all links in a new world.
pub const USUAL_LATENCY: Duration = Duration::from_millis(1);

/// A shorter latency models a normal network, and is no fault.
const SLOW_LATENCY: Duration = Duration::from_millis(100);

/// Sender and receiver of messages.
pub(crate) type Route = (Endpoint, Endpoint);
/// A message that a cut link holds back, with its direction and its cause. An HTTP message has no direction.
type HeldMessage = (Option<Direction>, Pending, Option<EventId>);

#[derive(Clone)]
pub(crate) struct Links {
    conns: BTreeMap<ConnId, Connection>,
    next_conn: u64,
    /// The default latency and jitter.
    default: (Duration, Duration),
    /// The latency and jitter of the links that override the default.
    latencies: SmallMap<Route, (Duration, Duration)>,
    cuts: BTreeSet<Route>,
    pub zones: Zones,
    /// Messages sent over a cut link, in order. They are delivered when the link is healed.
    held: SmallMap<Route, Vec<HeldMessage>>,
    /// The number of responses until a connection breaks: 1 is the next response. By client and node, or `None` for the
    /// responses of all nodes.
    responses_left: SmallMap<(Endpoint, Option<Endpoint>), u64>,
    /// The size of the requests from outside that have not reached their node yet. Has no entries of 0.
    bytes_in_transit: BTreeMap<ConnId, usize>,
    /// Whether there has ever been a link fault or a rule. Until then, messages of outside clients skip the queue,
    /// which saves a copy of each response.
    pub has_had_faults: bool,
    random: Random,
}

impl Links {
    pub fn new(seed: u64) -> Self {
        Self {
            conns: BTreeMap::new(),
            next_conn: 1,
            default: (USUAL_LATENCY, Duration::ZERO),
            latencies: SmallMap::new(),
            cuts: BTreeSet::new(),
            zones: Zones::default(),
            held: SmallMap::new(),
            responses_left: SmallMap::new(),
            bytes_in_transit: BTreeMap::new(),
            has_had_faults: false,
            random: Random::stream(seed, "links"),
        }
    }

    pub fn new_conn(&mut self) -> ConnId {
        self.next_conn += 1;
        ConnId(self.next_conn - 1)
    }

    pub fn open(&mut self, (node, listener): (NodeId, ListenerId), client: Client) -> ConnId {
        let conn = self.new_conn();
        let connection = Connection {
            node,
            listener,
            client,
            is_client_closed: false,
            is_node_closed: false,
            dropped: false,
            close_reason: None,
            interception: Interception::default(),
            last_arrival_at_node: Instant::ZERO,
            last_arrival_at_client: Instant::ZERO,
        };
        self.conns.insert(conn, connection);
        conn
    }

    pub fn get(&self, conn: ConnId) -> Option<&Connection> {
        self.conns.get(&conn)
    }

    pub fn get_mut(&mut self, conn: ConnId) -> Option<&mut Connection> {
        self.conns.get_mut(&conn)
    }

    pub fn remove(&mut self, conn: ConnId) -> Option<Connection> {
        self.bytes_in_transit.remove(&conn);
        self.conns.remove(&conn)
    }

    /// Counts a request from outside until [`Self::end_transit`].
    pub fn begin_transit(&mut self, conn: ConnId, bytes: usize) {
        *self.bytes_in_transit.entry(conn).or_default() += bytes;
    }

    pub fn end_transit(&mut self, conn: ConnId, bytes: usize) {
        let Some(total) = self.bytes_in_transit.get_mut(&conn) else { return };
        *total = total.saturating_sub(bytes);
        if *total == 0 {
            self.bytes_in_transit.remove(&conn);
        }
    }

    /// Whether the link from outside to a node holds as many requests as it may, like a full TCP window.
    pub fn is_full(&self, node: NodeId) -> bool {
        let is_to_node = |conn: &ConnId| self.conns.get(conn).is_some_and(|connection| connection.node == node);
        let in_transit = self.bytes_in_transit.iter().filter(|(conn, _)| is_to_node(conn));
        in_transit.map(|(_, bytes)| bytes).sum::<usize>() >= MAX_BYTES_IN_TRANSIT
    }

    pub fn iter(&self) -> impl Iterator<Item = (ConnId, &Connection)> {
        self.conns.iter().map(|(conn, connection)| (*conn, connection))
    }

    pub fn of_node(&self, node: NodeId) -> Vec<ConnId> {
        self.iter().filter(|(_, connection)| connection.node == node).map(|(conn, _)| conn).collect()
    }

    /// Whether the messages of a connection are delivered at once, without [`Self::send`].
    pub fn is_direct(&self, connection: &Connection) -> bool {
        match connection.client {
            Client::Host => true,
            Client::External(_) => !self.has_had_faults,
            Client::Inside { .. } => false,
        }
    }

    /// Sends a message over a connection. It arrives after the latency of the link, and after all
    /// earlier messages in the same direction. A cut link holds it back.
    pub fn send(
        &mut self,
        queue: &mut Queue,
        now: Instant,
        conn: ConnId,
        direction: Direction,
        pending: Pending,
        cause: Option<EventId>,
    ) {
        let Some((client, node)) = self.conns.get(&conn).and_then(Connection::endpoints) else { return };
        let route = match direction {
            Direction::ToNode => (client, node),
            Direction::ToClient => (node, client),
        };
        let Some(delay) = self.next_delay(route) else {
            return self.held.entry(route).or_default().push((Some(direction), pending, cause));
        };
        let Some(connection) = self.conns.get_mut(&conn) else { return };
        let last_arrival = match direction {
            Direction::ToNode => &mut connection.last_arrival_at_node,
            Direction::ToClient => &mut connection.last_arrival_at_client,
        };
        *last_arrival = (now + delay).max(*last_arrival);
        queue.push(*last_arrival, pending, cause);
    }

    /// Like [`Self::send`], for an HTTP message. Each has its own connection, so it may overtake earlier ones.
    pub fn send_unordered(
        &mut self,
        queue: &mut Queue,
        now: Instant,
        route: Route,
        pending: Pending,
        cause: Option<EventId>,
    ) {
        match self.next_delay(route) {
            Some(delay) => queue.push(now + delay, pending, cause),
            None => self.held.entry(route).or_default().push((None, pending, cause)),
        }
    }

    /// How long the next message takes, or `None` if the link is cut.
    fn next_delay(&mut self, route: Route) -> Option<Duration> {
        let Link { latency, jitter, cut: false } = self.link(route) else { return None };
        Some(latency + Duration::from_micros(self.random.below(jitter.as_micros() as u64 + 1)))
    }

    /// Sets the latency of all links that do not override it.
    pub fn set_default_latency(&mut self, latency: Duration, jitter: Duration) {
        self.default = (latency, jitter);
    }

    pub fn default_latency(&self) -> Duration {
        self.default.0
    }

    pub fn set_latency(&mut self, one: Endpoint, other: Endpoint, latency: Duration, jitter: Duration) {
        for route in [(one, other), (other, one)] {
            // A repaired link follows later changes of the default.
            if (latency, jitter) == self.default {
                self.latencies.remove(&route);
            } else {
                self.latencies.insert(route, (latency, jitter));
            }
        }
    }

    /// Holds back the messages from one endpoint to another.
    pub fn cut(&mut self, route: Route) {
        self.cuts.insert(route);
    }

    pub fn is_cut(&self, route: Route) -> bool {
        self.cuts.contains(&route) || self.zones.separates(route)
    }

    /// Whether a link is cut or slow, or a rule blocks a connection.
    pub fn has_fault(&self) -> bool {
        let mut latencies = self.latencies.values().chain([&self.default]);
        !self.cuts.is_empty()
            || latencies.any(|(latency, jitter)| *latency + *jitter >= SLOW_LATENCY)
            || self.conns.values().any(|connection| connection.interception.is_blocking())
    }

    /// Ends a cut and delivers the messages that were held back, as TCP retransmits lost packets.
    pub fn heal(&mut self, queue: &mut Queue, now: Instant, route: Route) {
        self.cuts.remove(&route);
        self.resend(queue, now, route);
    }

    /// Delivers the messages that were held back between zones that are no longer separated.
    pub fn resend_held(&mut self, queue: &mut Queue, now: Instant) {
        for route in self.held.keys().copied().collect::<Vec<_>>() {
            self.resend(queue, now, route);
        }
    }

    /// If the link is still cut, it holds the messages back again.
    fn resend(&mut self, queue: &mut Queue, now: Instant, route: Route) {
        for (direction, pending, cause) in self.held.remove(&route).unwrap_or_default() {
            match pending.conn().zip(direction) {
                Some((conn, direction)) => self.send(queue, now, conn, direction, pending, cause),
                None => self.send_unordered(queue, now, route, pending, cause),
            }
        }
    }

    /// The connections between two endpoints, whichever opened them. Without `other`, all connections of `one`.
    pub fn between(&self, one: Endpoint, other: Option<Endpoint>) -> Vec<ConnId> {
        let is_match =
            |connection: &Connection| connection.endpoints().is_some_and(|route| connects(route, one, other));
        self.iter().filter(|(_, connection)| is_match(connection)).map(|(conn, _)| conn).collect()
    }

    /// Breaks the connection that carries a later response to a client: 1 is the next one.
    pub fn drop_at_response(&mut self, client: Endpoint, node: Option<Endpoint>, responses: u64) {
        self.responses_left.insert((client, node), responses);
    }

    /// Counts a response. Returns whether its connection breaks now.
    pub fn breaks_with_response(&mut self, conn: ConnId) -> bool {
        let route = self.conns.get(&conn).and_then(Connection::endpoints);
        route.is_some_and(|route| self.count_response(route))
    }

    /// Counts a response on this route. Returns whether its connection breaks, as set by [`Self::drop_at_response`].
    pub fn count_response(&mut self, (client, server): Route) -> bool {
        let breaks_for_server = self.count_down(client, Some(server));
        let breaks_for_all = self.count_down(client, None);
        breaks_for_server || breaks_for_all
    }

    fn count_down(&mut self, client: Endpoint, server: Option<Endpoint>) -> bool {
        let Some(remaining) = self.responses_left.remove(&(client, server)) else { return false };
        if remaining > 1 {
            self.responses_left.insert((client, server), remaining - 1);
        }
        remaining <= 1
    }

    /// The link over which a node sends messages to another. It leaves out the latency between zones, which is no
    /// fault.
    pub fn between_nodes(&self, one: NodeId, other: NodeId) -> Link {
        self.link_without_distance((Endpoint::Node(one), Endpoint::Node(other)))
    }

    /// A slow link is no faster for crossing zones, and its repair leaves the latency of the zones.
    fn link(&self, route: Route) -> Link {
        let link = self.link_without_distance(route);
        match self.zones.crossed_by(route).and_then(|zones| self.zones.latency(zones)) {
            Some(distance) if self.latencies.contains_key(&route) => {
                Link { latency: link.latency.max(distance), ..link }
            }
            Some(latency) => Link { latency, ..link },
            None => link,
        }
    }

    fn link_without_distance(&self, route: Route) -> Link {
        let (latency, jitter) = self.latencies.get(&route).copied().unwrap_or(self.default);
        Link { latency, jitter, cut: self.is_cut(route) }
    }
}

impl Connection {
    /// The client and the node. `None` for the host.
    pub fn endpoints(&self) -> Option<(Endpoint, Endpoint)> {
        match self.client {
            Client::Host => None,
            Client::External(_) => Some((Endpoint::External, Endpoint::Node(self.node))),
            Client::Inside { link_owner, .. } => Some((link_owner, Endpoint::Node(self.node))),
        }
    }
}

/// Whether a route joins two endpoints in either direction. Without `other`, whether it has `one` at either end.
pub(crate) fn connects(route: Route, one: Endpoint, other: Option<Endpoint>) -> bool {
    match other {
        Some(other) => route == (one, other) || route == (other, one),
        None => route.0 == one || route.1 == one,
    }
}
