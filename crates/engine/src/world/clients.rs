//! The client's side of connections. A client is an actor, a node that connects to another node, or an external client.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_app::ActorEvent;
use shore_base::{ConnId, NodeId};
use shore_broker::ListenerId;
use shore_wire::frame::Frame;

use super::{Engine, Payload, WorldOutput};
use crate::event::{Direction, EventKind};
use crate::links::{Client, Endpoint, LocalId, Transport};
use crate::queue::Pending;

/// A connection event, as the client sees it.
enum ConnectionEvent {
    Opened,
    Response(Bytes),
    Closed,
}

impl Engine {
    /// The connections of a client: a map from the client's local ids to the world's ids.
    fn conns_of(&mut self, endpoint: Endpoint) -> Option<&mut BTreeMap<LocalId, ConnId>> {
        match endpoint {
            Endpoint::Actor(actor) => self.actors.get_mut(actor).map(|actor| &mut actor.conns),
            Endpoint::Node(node) => self.nodes.get_mut(&node).map(|slot| &mut slot.conns),
            Endpoint::External => None,
        }
    }

    /// Connects a client to the node that listens at an address.
    pub(crate) fn dial(&mut self, endpoint: Endpoint, local_id: LocalId, host: &str, port: u16, transport: Transport) {
        let listener = self.find_listener(endpoint, host, port);
        if let (Endpoint::Actor(actor), None) = (endpoint, listener)
            && self.dial_other_cluster((actor, local_id), (host, port), &transport)
        {
            return;
        }
        let mismatch = listener.and_then(|(node, listener)| transport.mismatch(self.nodes[&node].protocol(listener)));
        let listener = listener.filter(|_| mismatch.is_none());
        if let (Endpoint::Actor(actor), None) = (endpoint, listener) {
            let reason = mismatch.map(|reason| format!(": {reason}")).unwrap_or_default();
            let event = ActorEvent::Problem(format!("cannot connect to {host}:{port}{reason}"));
            self.recorder.add(self.now, || EventKind::Actor { actor, event });
        }
        if let (Endpoint::Node(node), None, Some(peers)) = (endpoint, listener, &mut self.peers) {
            let conn = self.links.new_conn();
            peers.insert(conn, (node, local_id.conn));
            self.outputs.push_back(WorldOutput::Dial { conn, host: host.to_owned(), port });
            if let Some(conns) = self.conns_of(endpoint) {
                conns.insert(local_id, conn);
            }
            return;
        }
        // Connecting to an unknown address fails like a refused connection.
        let listener = listener.unwrap_or((NodeId(-1), ListenerId::FIRST));
        let conn = self
            .links
            .open(listener, Client::Inside { endpoint, local_id, link_owner: self.link_owner(endpoint), transport });
        if let Some(conns) = self.conns_of(endpoint) {
            conns.insert(local_id, conn);
        }
        self.send_over(conn, Direction::ToNode, Pending::Dialled { conn });
    }

    pub(super) fn find_listener(&self, from: Endpoint, host: &str, port: u16) -> Option<(NodeId, ListenerId)> {
        let listener = self.nodes.iter().find_map(|(&node, slot)| Some((node, slot.listener(host, port)?)));
        if listener.is_some() || !matches!(from, Endpoint::Node(_)) {
            return listener;
        }
        // As in a Docker network, nodes resolve names that clients do not.
        let address = Some((host.to_owned(), port));
        self.nodes.iter().find(|(_, slot)| slot.advertised == address).map(|(&node, _)| (node, ListenerId::FIRST))
    }

    pub(crate) fn send_request(&mut self, endpoint: Endpoint, local_id: LocalId, frame: Bytes) {
        let Some(conn) = self.conns_of(endpoint).and_then(|conns| conns.get(&local_id)).copied() else { return };
        if self.peers.as_ref().is_some_and(|peers| peers.contains_key(&conn)) {
            return self.outputs.push_back(WorldOutput::SendRequest { conn, frame });
        }
        if self.send_to_other_cluster(conn, Payload::Request(frame.clone())) {
            return;
        }
        self.send_over(conn, Direction::ToNode, Pending::Request { conn, frame: frame.clone() });
        self.recorder.add(self.now, || EventKind::RequestSent { conn, frame });
    }

    pub(crate) fn disconnect_client(&mut self, endpoint: Endpoint, local_id: LocalId) {
        if let Some(conn) = self.conns_of(endpoint).and_then(|conns| conns.remove(&local_id)) {
            self.close_client_side(conn);
        }
    }

    /// Closes the client's side of a connection and notifies the node.
    pub(super) fn close_client_side(&mut self, conn: ConnId) {
        if self.peers.as_mut().is_some_and(|peers| peers.remove(&conn).is_some()) {
            return self.outputs.push_back(WorldOutput::Disconnect { conn });
        }
        if self.send_to_other_cluster(conn, Payload::Disconnect) {
            return;
        }
        let Some(connection) = self.links.get_mut(conn).filter(|connection| !connection.is_client_closed) else {
            return;
        };
        connection.is_client_closed = true;
        self.send_over(conn, Direction::ToNode, Pending::ClosedForNode { conn });
    }

    /// Notifies a client that its connection is open.
    pub(super) fn deliver_accept(&mut self, conn: ConnId) {
        if !self.is_dropped(conn) {
            self.notify_client(conn, ConnectionEvent::Opened);
        }
    }

    /// Delivers a response to its client.
    pub(super) fn deliver_response(&mut self, conn: ConnId, frame: Bytes) {
        if self.is_dropped(conn) {
            return;
        }
        if self.recorder.is_enabled() {
            let cause = self.recorder.add(self.now, || EventKind::ResponseArrived { conn, frame: frame.clone() });
            self.recorder.cause = cause;
        }
        self.notify_client(conn, ConnectionEvent::Response(frame));
    }

    /// Notifies a client that its connection was refused, closed or dropped.
    pub(super) fn notify_client_of_close(&mut self, conn: ConnId) {
        self.notify_client(conn, ConnectionEvent::Closed);
        let Some(connection) = self.links.get(conn) else { return };
        if let Client::Inside { endpoint, local_id, .. } = connection.client
            && let Some(conns) = self.conns_of(endpoint)
        {
            conns.remove(&local_id);
        }
        let Some(connection) = self.links.get_mut(conn) else { return };
        if connection.dropped && !connection.is_node_closed {
            // The node has yet to notice that the connection broke.
            connection.is_client_closed = true;
        } else if !connection.is_client_closed {
            self.links.remove(conn);
        }
    }

    fn notify_client(&mut self, conn: ConnId, event: ConnectionEvent) {
        let Some(connection) = self.links.get(conn).filter(|connection| !connection.is_client_closed) else { return };
        let (endpoint, LocalId { conn, client }) = match connection.client {
            Client::Inside { endpoint, local_id, .. } => (endpoint, local_id),
            Client::Host | Client::External(_) => (Endpoint::External, conn.into()),
        };
        match endpoint {
            Endpoint::External => self.send_to_outside_client(match event {
                ConnectionEvent::Opened => return,
                ConnectionEvent::Response(body) => WorldOutput::Respond { conn, frame: Frame::from_body(body) },
                ConnectionEvent::Closed => {
                    let reason = connection.close_reason.as_deref().unwrap_or("the connection broke").to_owned();
                    WorldOutput::Close { conn, reason }
                }
            }),
            Endpoint::Actor(id) => {
                use shore_client::Input;
                let input = match event {
                    ConnectionEvent::Opened => Input::Connected { conn },
                    ConnectionEvent::Response(frame) => Input::Response { conn, frame },
                    ConnectionEvent::Closed => Input::Closed { conn },
                };
                self.deliver_to_actor(id, client, input);
            }
            Endpoint::Node(node) => {
                use shore_broker::Input;
                let input = match event {
                    ConnectionEvent::Opened => Input::ChannelOpened { conn },
                    ConnectionEvent::Response(frame) => Input::Response { conn, frame },
                    ConnectionEvent::Closed => Input::ChannelClosed { conn },
                };
                self.drive_node(node, input);
            }
        }
    }

    /// Lets nodes connect to addresses outside the world. For hosts that have a network.
    pub fn allow_peers(&mut self) {
        self.peers.get_or_insert_default();
    }

    /// Reports that the connection of a [`WorldOutput::Dial`] is open.
    pub fn peer_opened(&mut self, conn: ConnId) {
        if let Some(&(node, conn)) = self.peers.as_ref().and_then(|peers| peers.get(&conn)) {
            self.drive_node(node, shore_broker::Input::ChannelOpened { conn });
        }
    }

    /// Delivers the response to a [`WorldOutput::SendRequest`], without its length prefix.
    pub fn peer_responded(&mut self, conn: ConnId, frame: Bytes) {
        if let Some(&(node, conn)) = self.peers.as_ref().and_then(|peers| peers.get(&conn)) {
            self.drive_node(node, shore_broker::Input::Response { conn, frame });
        }
    }

    /// Reports that the connection of a [`WorldOutput::Dial`] broke, or could not be opened.
    pub fn peer_closed(&mut self, conn: ConnId) {
        if let Some((node, local_id)) = self.peers.as_mut().and_then(|peers| peers.remove(&conn)) {
            if let Some(conns) = self.conns_of(Endpoint::Node(node)) {
                conns.remove(&local_id.into());
            }
            self.drive_node(node, shore_broker::Input::ChannelClosed { conn: local_id });
        }
    }
}
