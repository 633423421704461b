//! A node's inbound and outbound requests. A channel to the node itself is a loopback connection that the host does not
//! see.

use bytes::Bytes;
use shore_base::ConnId;

use super::{Machines, Node, Output, Phase, controller_listener};
use crate::channels::{ChannelOutput, Completion, Destination};
use crate::connection::{End, Next};
use crate::event::Event;
use crate::node_config::Role;
use crate::outgoing::Purpose;
use crate::reply::Received;
use crate::request::{RequestContext, RequestId};
use crate::security::Peer;
use crate::security::listeners::ListenerId;

/// The client host of loopback connections.
const LOOPBACK_HOST: &str = "127.0.0.1";

/// The resolved address of a destination.
enum Address {
    Loopback(ListenerId),
    Remote(String, u16),
    /// The broker is not registered, or the voter or the quorum leader is not known.
    Unknown,
}

impl Node {
    pub(super) fn handle_channel_output(&mut self, output: ChannelOutput) {
        match output {
            ChannelOutput::Dial { conn, to } => match self.address(to) {
                Address::Loopback(listener) => {
                    let peer = Peer::of_node(LOOPBACK_HOST.to_owned());
                    self.open_connection(loopback_connection(conn), listener, &peer, false);
                    self.channels.opened(self.now, conn);
                }
                Address::Remote(host, port) => self.outputs.push_back(Output::Dial { conn, host, port }),
                Address::Unknown => self.channels.closed(self.now, conn),
            },
            ChannelOutput::Send { conn, frame } if self.connections.has(loopback_connection(conn)) => {
                self.connections.push(loopback_connection(conn), frame);
            }
            ChannelOutput::Send { conn, frame } => self.outputs.push_back(Output::Send { conn, frame }),
            ChannelOutput::Disconnect { conn } if self.connections.has(loopback_connection(conn)) => {
                self.drop_connection(loopback_connection(conn));
            }
            ChannelOutput::Disconnect { conn } => self.outputs.push_back(Output::Disconnect { conn }),
            ChannelOutput::LoginFailed { to, reason } => {
                self.outputs.push_back(Output::Log(format!("cannot log in at {to}: {reason}")));
            }
        }
    }

    fn address(&self, to: Destination) -> Address {
        let Some(Machines { quorum, broker, .. }) = self.phase.machines() else { return Address::Unknown };
        match to {
            Destination::Controller if quorum.is_leader() => Address::Loopback(ListenerId::Controller),
            Destination::Controller => match quorum.leader().filter(|&leader| leader != quorum.id()) {
                Some(leader) => self.address(Destination::Voter(leader)),
                None => Address::Unknown,
            },
            Destination::Voter(id) => {
                quorum.address(id).map_or(Address::Unknown, |voter| Address::Remote(voter.host.clone(), voter.port))
            }
            Destination::Node(id) if id == self.config.node_id.0 => {
                Address::Loopback(self.logins.policies.inter_broker)
            }
            Destination::Node(id) => {
                let listener = &self.logins.policies.get(self.logins.policies.inter_broker).name;
                match broker.as_ref().and_then(|broker| broker.env.metadata.end_point(id, listener)) {
                    Some(end_point) => Address::Remote(end_point.host.clone(), end_point.port),
                    None => Address::Unknown,
                }
            }
        }
    }

    /// Dispatches a completed or lost request to the quorum or the broker.
    pub(super) fn handle_completion(&mut self, completion: Completion<Purpose>) {
        let Some(Machines { quorum, broker, .. }) = self.phase.machines_mut() else { return };
        if let Purpose::Quorum(tag) = completion.request.purpose {
            if let Err(reason) = quorum.handle_completion(tag, completion) {
                self.fail(reason);
            }
        } else if let Some(broker) = broker {
            broker.handle_completion(completion);
        }
    }

    /// Serves one queued request. Returns false if there is none. Clients have to wait
    /// until the broker is ready.
    pub(super) fn serve_next(&mut self) -> bool {
        // During a controlled shutdown, clients must learn from error responses that their partitions have moved.
        let accepts_clients = matches!(&self.phase,
            Phase::Running(machines) | Phase::Stopping { machines, is_fenced: false } if machines.is_ready);
        if self.phase.machines().is_none() {
            return false;
        }
        let Some(Next { id, conn, role, frame }) = self.connections.next(accepts_clients) else { return false };
        let Some(session) = self.authenticate(id, conn, &frame) else { return true };
        let Some(machines) = self.phase.machines_mut() else { return false };
        match (role, &mut machines.broker) {
            (Role::Controller, _) => {
                let mut reports = Vec::new();
                let end = match Received::read(id, conn, &session, &frame) {
                    Ok(received) => controller_listener::serve(machines, &self.config, received, &mut reports),
                    Err(end) => Some(end),
                };
                for check in reports {
                    self.report_access(check);
                }
                if let Some(end) = end {
                    self.end_request(id, end);
                }
            }
            (Role::Broker, Some(broker)) => {
                let ctx = broker.serve(id, conn, &session, &frame);
                if let Some(ctx) = ctx.filter(|_| self.observed && !is_loopback(conn)) {
                    self.outputs.push_back(Output::Event(request_event(&ctx, frame)));
                    self.connections.set_context(id, ctx);
                }
            }
            (Role::Broker, None) => self.end_request(id, End::Close("this node is not a broker".to_owned())),
        }
        true
    }

    /// Ends a request, and emits its response. Responses keep the order of the requests: this one may have to wait for
    /// earlier ones, and later ones may have waited for this one.
    pub(super) fn end_request(&mut self, request: RequestId, end: End) {
        let Some(conn) = self.connections.end(request, end) else { return };
        while let Some((end, ctx)) = self.connections.next_ended(conn) {
            match end {
                End::Response(frame) if is_loopback(conn) => {
                    self.channels.handle_response(self.now, channel_of(conn), frame.body())
                }
                End::Response(frame) => {
                    if let Some(ctx) = ctx.filter(|_| self.observed) {
                        self.outputs.push_back(Output::Event(response_event(&ctx, frame.len())));
                    }
                    self.outputs.push_back(Output::Respond { conn, frame });
                }
                End::NoResponse => {}
                End::Close(reason) => self.close_connection(conn, reason),
            }
        }
    }

    /// Closes an inbound connection.
    pub(super) fn close_connection(&mut self, conn: ConnId, reason: String) {
        self.drop_connection(conn);
        if is_loopback(conn) {
            self.channels.closed(self.now, channel_of(conn));
        } else {
            self.outputs.push_back(Output::Close { conn, reason });
        }
    }

    pub(super) fn drop_connection(&mut self, conn: ConnId) {
        self.throttles.drop_connection(conn);
        for request in self.connections.close(conn) {
            if let Some(Machines { quorum, controller, broker, .. }) = self.phase.machines_mut() {
                if let Some(broker) = broker {
                    broker.drop_request(request);
                }
                if let Some(controller) = controller {
                    controller.drop_request(request);
                }
                quorum.drop_request(request);
            }
        }
        if let Some(Machines { broker: Some(broker), .. }) = self.phase.machines_mut() {
            broker.drop_connection(conn);
        }
    }
}

/// The bit that marks the ids of loopback connections.
const LOOPBACK_BIT: u64 = 1 << 63;

/// The inbound end of a channel from this node to itself.
fn loopback_connection(channel: ConnId) -> ConnId {
    ConnId(channel.0 | LOOPBACK_BIT)
}

fn channel_of(loopback_connection: ConnId) -> ConnId {
    ConnId(loopback_connection.0 & !LOOPBACK_BIT)
}

fn is_loopback(conn: ConnId) -> bool {
    conn.0 & LOOPBACK_BIT != 0
}

fn response_event(ctx: &RequestContext, bytes: usize) -> Event {
    Event::ResponseSent {
        conn: ctx.conn,
        api: ctx.api,
        version: ctx.api_version,
        correlation_id: ctx.correlation_id,
        bytes,
    }
}

fn request_event(ctx: &RequestContext, frame: Bytes) -> Event {
    Event::RequestReceived {
        conn: ctx.conn,
        api: ctx.api,
        version: ctx.api_version,
        correlation_id: ctx.correlation_id,
        frame,
    }
}
