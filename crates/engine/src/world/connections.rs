//! The node's side of connections: accepting and closing them, and carrying requests and responses.

use bytes::Bytes;
use shore_base::{ConnId, NodeId};
use shore_broker::{Input, ListenerId, Origin, Peer};
use shore_wire::frame::Frame;

use super::security::address_of_actor;
use super::{Engine, WorldOutput};
use crate::actor::ActorId;
use crate::event::{Direction, EventKind};
use crate::links::{Client, Connection, Endpoint, Transport};
use crate::node::NodeSlot;
use crate::program::ProgramApp;
use crate::queue::Pending;
use crate::trace::EntryKind;

impl Engine {
    /// Opens a connection to a broker for the host's own requests. Link faults do not affect it.
    pub fn connect(&mut self, node: NodeId) -> ConnId {
        self.open_from_outside((node, ListenerId::FIRST), Client::Host)
    }

    /// Opens a connection for an outside client. If the listener has TLS, the host has completed the handshake.
    pub fn connect_client(&mut self, listener: (NodeId, ListenerId), peer: Peer) -> ConnId {
        self.open_from_outside(listener, Client::External(peer))
    }

    fn open_from_outside(&mut self, (node, listener): (NodeId, ListenerId), client: Client) -> ConnId {
        let conn = self.links.open((node, listener), client);
        if self.is_down(node) {
            self.close_node_side(conn, format!("node {node} is down"));
        } else {
            self.accept_connection(conn);
        }
        conn
    }

    /// Delivers a request, without its length prefix, on a connection from outside.
    pub fn receive(&mut self, conn: ConnId, frame: Bytes) {
        let is_external = |connection: &Connection| matches!(connection.client, Client::External(_));
        if self.recorder.is_enabled() && self.links.get(conn).is_some_and(is_external) {
            // The cause of the previous event may still be set.
            self.recorder.cause = None;
            self.recorder.add(self.now, || EventKind::RequestSent { conn, frame: frame.clone() });
        }
        match self.links.get(conn) {
            Some(connection) if self.links.is_direct(connection) => self.deliver_request(connection.node, conn, frame),
            Some(_) => {
                self.links.begin_transit(conn, frame.len());
                self.send_over(conn, Direction::ToNode, Pending::Request { conn, frame });
            }
            None => {}
        }
    }

    /// Whether the host should stop reading from a connection for now: its link is full, or its node has a store
    /// backlog. The host's own limits miss requests with `acks=0`, because those have no response.
    pub fn has_backlog(&self, conn: ConnId) -> bool {
        let Some(id) = self.links.get(conn).map(|connection| connection.node) else { return false };
        self.links.is_full(id) || self.node(id).is_some_and(|node| node.has_store_backlog())
    }

    /// Closes a connection from outside, after its client did.
    pub fn disconnect(&mut self, conn: ConnId) {
        if !self.is_direct(conn) {
            self.close_client_side(conn);
        } else if let Some(connection) = self.links.remove(conn) {
            let reason = "closed by the client";
            self.recorder.add(self.now, || EventKind::Closed { conn, reason: reason.into(), is_by_client: true });
            self.drive_node(connection.node, Input::Disconnected { conn });
        }
    }

    /// The actor that has opened a connection.
    pub fn actor_of_connection(&self, conn: ConnId) -> Option<ActorId> {
        match self.links.get(conn)?.client {
            Client::Inside { endpoint: Endpoint::Actor(id), .. } => Some(id),
            _ => None,
        }
    }

    /// The node that a connection leads to.
    pub fn node_of_connection(&self, conn: ConnId) -> Option<NodeId> {
        Some(self.links.get(conn)?.node)
    }

    /// Whether requests on a connection still reach its node.
    pub fn reaches_node(&self, conn: ConnId) -> bool {
        self.links.get(conn).is_some_and(|connection| !connection.is_node_closed && !connection.dropped)
    }

    fn is_direct(&self, conn: ConnId) -> bool {
        self.links.get(conn).is_some_and(|connection| self.links.is_direct(connection))
    }

    pub(super) fn is_down(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_none_or(NodeSlot::is_down)
    }

    /// Sends a message over the link of a connection.
    pub(super) fn send_over(&mut self, conn: ConnId, direction: Direction, pending: Pending) {
        self.links.send(&mut self.queue, self.now, conn, direction, pending, self.recorder.cause);
    }

    /// Delivers a simulated connection attempt to its node. A node that is down refuses it.
    pub(super) fn handle_dial(&mut self, conn: ConnId) {
        let Some(connection) = self.links.get(conn).filter(|connection| !connection.dropped) else { return };
        let node = connection.node;
        self.trace.record(self.now, EntryKind::Dialled, &[conn.0, node.0 as u64], &[]);
        if self.is_down(node) {
            if let Some(connection) = self.links.get_mut(conn) {
                connection.is_node_closed = true;
            }
            self.send_over(conn, Direction::ToClient, Pending::ClosedForClient { conn });
            return;
        }
        self.accept_connection(conn);
        self.send_over(conn, Direction::ToClient, Pending::Accepted { conn });
    }

    fn accept_connection(&mut self, conn: ConnId) {
        let Some(connection) = self.links.get(conn) else { return };
        let node = connection.node;
        let listener = connection.listener;
        let peer = match &connection.client {
            Client::External(peer) => peer.clone(),
            Client::Inside { endpoint: Endpoint::Actor(actor), transport, .. } => {
                let certificate = match transport {
                    Transport::Tls(subject) => subject.clone(),
                    Transport::Plaintext | Transport::Matching | Transport::Host => None,
                };
                let origin = if matches!(transport, Transport::Host) { Origin::Host } else { Origin::World };
                Peer { host: address_of_actor(*actor), certificate, origin }
            }
            Client::Inside { endpoint: Endpoint::Node(node), .. } => {
                Peer::of_node(format!("10.1.{}.{}", node.0 / 250, node.0 % 250 + 1))
            }
            Client::Inside { endpoint: Endpoint::External, .. } => Peer::outside("127.0.0.1"),
            Client::Host => Peer { origin: Origin::Host, ..Peer::outside("127.0.0.1") },
        };
        let from = match connection.client {
            Client::Inside { endpoint: Endpoint::Node(from), .. } => Some(from),
            _ => None,
        };
        let actor = self.actor_of_connection(conn).and_then(|actor| self.actors.get(actor));
        let is_of_user = peer.origin == Origin::Outside || actor.is_some_and(|it| it.app::<ProgramApp>().is_some());
        self.recorder.add(self.now, || EventKind::Connected { conn, node, from, host: peer.host.clone(), is_of_user });
        self.drive_node(node, Input::Connected { conn, listener, peer });
    }

    /// Delivers a request that has crossed its link, unless the connection has closed meanwhile.
    pub(crate) fn deliver_sent_request(&mut self, conn: ConnId, frame: Bytes) {
        self.links.end_transit(conn, frame.len());
        let Some(connection) = self.links.get(conn) else { return };
        let node = connection.node;
        let is_open = !connection.is_node_closed && !connection.dropped;
        if is_open && let Some(frame) = self.apply_rules_to_request(conn, frame) {
            self.deliver_request(node, conn, frame);
        }
    }

    pub(crate) fn deliver_request(&mut self, node: NodeId, conn: ConnId, frame: Bytes) {
        self.trace.record(self.now, EntryKind::Request, &[conn.0], &[&frame]);
        if self.recorder.is_enabled() {
            let cause = self.recorder.add(self.now, || EventKind::Request { conn, frame: frame.clone() });
            self.recorder.cause = cause;
        }
        self.drive_node(node, Input::Request { conn, frame });
    }

    /// Sends a node's response to its client.
    pub(super) fn send_response(&mut self, conn: ConnId, frame: Frame) {
        if self.trace.is_enabled() {
            let parts: Vec<&[u8]> = frame.parts().iter().map(AsRef::as_ref).collect();
            // The trace must not depend on how a frame is split into parts.
            self.trace.record(self.now, EntryKind::Response, &[conn.0, frame.len() as u64], &[&parts.concat()]);
        }
        let Some(connection) = self.links.get(conn).filter(|connection| !connection.is_node_closed) else { return };
        if self.links.is_direct(connection) {
            self.recorder.add(self.now, || EventKind::Response { conn, frame: frame.clone() });
            self.send_to_outside_client(WorldOutput::Respond { conn, frame });
            return;
        }
        let Some(frame) = self.apply_rules_to_response(conn, frame) else { return };
        if !self.count_response(conn, frame.len()) {
            return self.drop_connection(conn);
        }
        self.send_over(conn, Direction::ToClient, Pending::Response { conn, frame: frame.body() });
        self.recorder.add(self.now, || EventKind::Response { conn, frame });
        if self.links.breaks_with_response(conn) {
            self.drop_connection(conn);
        }
    }

    /// Closes the node's side of a connection and notifies the client.
    pub(super) fn close_node_side(&mut self, conn: ConnId, reason: String) {
        let Some(connection) = self.links.get_mut(conn).filter(|connection| !connection.is_node_closed) else { return };
        connection.is_node_closed = true;
        connection.close_reason = Some(reason.clone());
        self.recorder.add(self.now, || EventKind::Closed { conn, reason: reason.clone(), is_by_client: false });
        if self.is_direct(conn) {
            self.links.remove(conn);
            self.send_to_outside_client(WorldOutput::Close { conn, reason });
        } else {
            self.send_over(conn, Direction::ToClient, Pending::ClosedForClient { conn });
        }
    }

    /// Notifies the node that a connection was closed or dropped.
    pub(crate) fn notify_node_of_close(&mut self, conn: ConnId) {
        if self.defer_close(conn) {
            return;
        }
        let Some(connection) = self.links.get_mut(conn) else { return };
        let node = connection.node;
        let was_dropped = connection.dropped;
        let was_closed = core::mem::replace(&mut connection.is_node_closed, true);
        // The connection stays until the client has noticed the close too.
        if connection.is_client_closed {
            self.links.remove(conn);
        }
        self.trace.record(self.now, EntryKind::Closed, &[0, conn.0], &[]);
        if !was_closed {
            let reason = if was_dropped { "the connection broke" } else { "closed by the client" };
            let is_by_client = !was_dropped;
            self.recorder.add(self.now, || EventKind::Closed { conn, reason: reason.into(), is_by_client });
            self.drive_node(node, Input::Disconnected { conn });
        }
    }

    pub(super) fn is_dropped(&self, conn: ConnId) -> bool {
        self.links.get(conn).is_some_and(|connection| connection.dropped)
    }

    /// Breaks a connection. Messages in flight are lost, and both sides notice.
    pub(crate) fn drop_connection(&mut self, conn: ConnId) {
        let is_open = |c: &&mut Connection| !c.is_node_closed && !c.is_client_closed && !c.dropped;
        let Some(connection) = self.links.get_mut(conn).filter(is_open) else { return };
        connection.dropped = true;
        self.trace.record(self.now, EntryKind::Dropped, &[conn.0], &[]);
        self.recorder.add(self.now, || EventKind::Dropped { conn });
        self.send_over(conn, Direction::ToClient, Pending::ClosedForClient { conn });
        self.send_over(conn, Direction::ToNode, Pending::ClosedForNode { conn });
    }
}
