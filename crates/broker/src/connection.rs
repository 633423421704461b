//! Connections. Each connection serves its requests in order, and gets the responses in the same order.
//!
//! As in Kafka, a connection serves one request at a time. There is one exception, which clients cannot notice:
//! consecutive Produce requests are served together, so that one write stores them all. A Produce request that has to
//! wait before it appends blocks the requests behind it.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use shore_base::ConnId;
use shore_wire::frame::Frame;

use crate::node_config::Role;
use crate::request::{RequestContext, RequestId};
use crate::security::authentication::Authentication;

/// The maximum number of Produce requests that a connection serves together.
const MAX_PIPELINED: usize = 64;
/// The API key of Produce: the first two bytes of its requests.
const PRODUCE_KEY: [u8; 2] = [0, 0];

#[derive(Clone, Default)]
pub(crate) struct Connections {
    all: BTreeMap<ConnId, Connection>,
    /// The connection of each request in service. Invariant: the request is in that connection's `in_service`.
    owners: BTreeMap<RequestId, ConnId>,
    /// Connections that may have a request to serve, in the order of arrival.
    ready: VecDeque<ConnId>,
    /// Like `ready`, for client connections, whose requests have to wait until the broker is ready.
    ready_clients: VecDeque<ConnId>,
    next_request: u64,
}

#[derive(Clone)]
struct Connection {
    role: Role,
    authentication: Authentication,
    is_client: bool,
    /// Whether the client is throttled, so that its requests have to wait.
    is_muted: bool,
    waiting: VecDeque<Bytes>,
    /// The memory of `waiting`.
    waiting_bytes: usize,
    /// Oldest first.
    in_service: VecDeque<InService>,
}

#[derive(Clone)]
struct InService {
    id: RequestId,
    is_produce: bool,
    /// Whether the requests behind this one have to wait.
    is_blocking: bool,
    /// For the event [`Event::ResponseSent`](crate::event::Event::ResponseSent).
    ctx: Option<RequestContext>,
    /// Set while the response waits for the responses of earlier requests.
    end: Option<End>,
}

/// How a request ends.
#[derive(Clone, Debug)]
pub(crate) enum End {
    Response(Frame),
    /// Without a response.
    NoResponse,
    Close(String),
}

/// A request to serve.
pub(crate) struct Next {
    pub id: RequestId,
    pub conn: ConnId,
    pub role: Role,
    pub frame: Bytes,
}

/// A connection to one of the node's listeners.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConnectionView {
    pub conn: ConnId,
    pub role: Role,
    pub client_host: Arc<str>,
    /// The number of requests that are not in service yet.
    pub waiting: usize,
    /// Whether a request is in service.
    pub is_serving: bool,
}

impl Connection {
    /// Whether the connection has another request and can serve it now.
    fn can_serve_next(&self) -> bool {
        let Some(next) = self.waiting.front().filter(|_| !self.is_muted) else { return false };
        let pipelined = || {
            next.starts_with(&PRODUCE_KEY)
                && self.in_service.iter().all(|request| request.is_produce && !request.is_blocking)
        };
        self.in_service.is_empty()
            || (self.in_service.len() < MAX_PIPELINED && self.role == Role::Broker && pipelined())
    }
}

impl Connections {
    /// Opens a connection. The requests of clients have to wait until the broker is ready.
    pub fn open(&mut self, conn: ConnId, role: Role, authentication: Authentication, is_client: bool) {
        let waiting = VecDeque::new();
        let in_service = VecDeque::new();
        self.all.insert(
            conn,
            Connection { role, authentication, is_client, is_muted: false, waiting, waiting_bytes: 0, in_service },
        );
    }

    pub fn has(&self, conn: ConnId) -> bool {
        self.all.contains_key(&conn)
    }

    pub fn authentication(&self, conn: ConnId) -> Option<&Authentication> {
        Some(&self.all.get(&conn)?.authentication)
    }

    pub fn authentication_mut(&mut self, conn: ConnId) -> Option<&mut Authentication> {
        Some(&mut self.all.get_mut(&conn)?.authentication)
    }

    /// Queues a request. Does nothing if the connection is closed.
    pub fn push(&mut self, conn: ConnId, frame: Bytes) {
        if let Some(connection) = self.all.get_mut(&conn) {
            connection.waiting_bytes += memory_of(&frame);
            connection.waiting.push_back(frame);
            if connection.waiting.len() == 1 {
                self.queue(conn);
            }
        }
    }

    /// Queues a connection if it can serve its next request now.
    fn queue(&mut self, conn: ConnId) {
        match self.all.get(&conn).filter(|connection| connection.can_serve_next()) {
            Some(connection) if connection.is_client => self.ready_clients.push_back(conn),
            Some(_) => self.ready.push_back(conn),
            None => {}
        }
    }

    /// Takes the next request of a connection that can serve one.
    pub fn next(&mut self, accepts_clients: bool) -> Option<Next> {
        let next_client = |clients: &mut VecDeque<ConnId>| if accepts_clients { clients.pop_front() } else { None };
        while let Some(conn) = self.ready.pop_front().or_else(|| next_client(&mut self.ready_clients)) {
            let Some(connection) = self.all.get_mut(&conn).filter(|connection| connection.can_serve_next()) else {
                continue;
            };
            let frame = connection.waiting.pop_front().expect("a request is waiting");
            connection.waiting_bytes -= memory_of(&frame);
            self.next_request += 1;
            let id = RequestId(self.next_request);
            let is_produce = frame.starts_with(&PRODUCE_KEY);
            connection.in_service.push_back(InService { id, is_produce, is_blocking: false, ctx: None, end: None });
            self.owners.insert(id, conn);
            let role = connection.role;
            self.queue(conn);
            return Some(Next { id, conn, role, frame });
        }
        None
    }

    /// Keeps the context of a request, for its `ResponseSent` event.
    pub fn set_context(&mut self, request: RequestId, ctx: RequestContext) {
        if let Some((_, in_service)) = self.in_service(request) {
            in_service.ctx = Some(ctx);
        }
    }

    /// Sets whether the requests behind this one have to wait.
    pub fn set_blocking(&mut self, request: RequestId, is_blocking: bool) {
        let Some((conn, in_service)) = self.in_service(request) else { return };
        in_service.is_blocking = is_blocking;
        self.queue(conn);
    }

    /// Returns whether the connection is open.
    pub fn set_muted(&mut self, conn: ConnId, is_muted: bool) -> bool {
        let Some(connection) = self.all.get_mut(&conn) else { return false };
        connection.is_muted = is_muted;
        self.queue(conn);
        true
    }

    /// The memory of the requests that wait because the connection is muted.
    pub fn muted_bytes(&self, conn: ConnId) -> usize {
        self.all.get(&conn).filter(|connection| connection.is_muted).map_or(0, |connection| connection.waiting_bytes)
    }

    fn in_service(&mut self, request: RequestId) -> Option<(ConnId, &mut InService)> {
        let conn = *self.owners.get(&request)?;
        let connection = self.all.get_mut(&conn).expect("requests in service have a connection");
        let in_service = connection.in_service.iter_mut().find(|in_service| in_service.id == request);
        Some((conn, in_service.expect("the request is in service")))
    }

    /// Marks a request as ended. [`Connections::next_ended`] then returns the ended requests in order.
    pub fn end(&mut self, request: RequestId, end: End) -> Option<ConnId> {
        let (conn, in_service) = self.in_service(request)?;
        in_service.end = Some(end);
        self.owners.remove(&request);
        Some(conn)
    }

    /// Removes the oldest request of a connection, if it has ended.
    pub fn next_ended(&mut self, conn: ConnId) -> Option<(End, Option<RequestContext>)> {
        let connection = self.all.get_mut(&conn)?;
        connection.in_service.front()?.end.as_ref()?;
        let InService { ctx, end, .. } = connection.in_service.pop_front().expect("the queue is not empty");
        self.queue(conn);
        end.map(|end| (end, ctx))
    }

    /// Removes a connection and returns its pending requests.
    pub fn close(&mut self, conn: ConnId) -> Vec<RequestId> {
        let Some(connection) = self.all.remove(&conn) else { return Vec::new() };
        let pending = connection.in_service.into_iter().filter(|request| request.end.is_none());
        let pending: Vec<RequestId> = pending.map(|request| request.id).collect();
        for request in &pending {
            self.owners.remove(request);
        }
        pending
    }

    pub fn view(&self) -> Vec<ConnectionView> {
        let view = |(&conn, connection): (&ConnId, &Connection)| ConnectionView {
            conn,
            role: connection.role,
            client_host: connection.authentication.session().host.clone(),
            waiting: connection.waiting.len(),
            is_serving: !connection.in_service.is_empty(),
        };
        self.all.iter().map(view).collect()
    }
}

/// Includes an estimate of the overhead, which matters for small requests.
fn memory_of(frame: &Bytes) -> usize {
    frame.len() + 64
}
