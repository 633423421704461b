//! The requests that a node gets and sends. A channel to the node itself is an ordinary connection that the host does
//! not see.

use shore_base::ConnId;

use super::{Machines, Node, Output, Phase, Role, controller_listener};
use crate::api::{RequestContext, RequestId};
use crate::broker::Purpose;
use crate::channels::{ChannelOutput, Completion, Destination};
use crate::connection::{End, Next};
use crate::event::Event;

/// The address of the node's connections to itself.
const OWN_HOST: &str = "127.0.0.1";

/// The resolved address of a destination.
enum Address {
    Own(Role),
    Other(String, u16),
    /// The broker is not registered.
    Unknown,
}

impl Node {
    pub(super) fn handle_channel_output(&mut self, output: ChannelOutput) {
        match output {
            ChannelOutput::Dial { conn, to } => match self.address(to) {
                Address::Own(role) => {
                    self.connections.open(own_connection(conn), role, OWN_HOST, false);
                    self.channels.opened(self.now, conn);
                }
                Address::Other(host, port) => self.outputs.push_back(Output::Dial { conn, host, port }),
                Address::Unknown => self.channels.closed(self.now, conn),
            },
            ChannelOutput::Send { conn, frame } if self.connections.has(own_connection(conn)) => {
                self.connections.push(own_connection(conn), frame);
            }
            ChannelOutput::Send { conn, frame } => self.outputs.push_back(Output::Send { conn, frame }),
            ChannelOutput::Hangup { conn } if self.connections.has(own_connection(conn)) => {
                self.drop_connection(own_connection(conn));
            }
            ChannelOutput::Hangup { conn } => self.outputs.push_back(Output::HangUp { conn }),
        }
    }

    fn address(&self, to: Destination) -> Address {
        let Some(Machines { quorum, broker, .. }) = self.phase.machines() else { return Address::Unknown };
        match to {
            Destination::Controller if quorum.is_leader() => Address::Own(Role::Controller),
            Destination::Controller => match quorum.leader().filter(|&leader| leader != quorum.id()) {
                Some(leader) => self.address(Destination::Voter(leader)),
                None => Address::Unknown,
            },
            Destination::Voter(id) => {
                quorum.address(id).map_or(Address::Unknown, |voter| Address::Other(voter.host.clone(), voter.port))
            }
            Destination::Node(id) if id == self.config.node_id.0 => Address::Own(Role::Broker),
            Destination::Node(id) => match broker.as_ref().and_then(|broker| broker.image.end_point(id)) {
                Some(end_point) => Address::Other(end_point.host.clone(), end_point.port),
                None => Address::Unknown,
            },
        }
    }

    /// Dispatches a completed or lost request to the quorum or the broker.
    pub(super) fn handle_completion(&mut self, completion: Completion<Purpose>) {
        let Some(Machines { quorum, broker, .. }) = self.phase.machines_mut() else { return };
        if let Purpose::Quorum(tag) = completion.request.purpose {
            if let Err(reason) = quorum.handle_completion(tag, completion) {
                self.phase = Phase::Stopped;
                self.outputs.push_back(Output::BootFailed { reason });
            }
        } else if let Some(broker) = broker {
            broker.handle_completion(completion);
        }
    }

    /// Serves the next request of the connections, if there is one. Returns whether there was. Clients have to wait
    /// until the broker is ready.
    pub(super) fn serve_next(&mut self) -> bool {
        let accepts_clients = matches!(&self.phase, Phase::Running(machines) if machines.is_ready);
        let Some(machines) = self.phase.machines_mut() else { return false };
        let Some(Next { id, conn, role, client_host, frame }) = self.connections.next(accepts_clients) else {
            return false;
        };
        match (role, &mut machines.broker) {
            (Role::Controller, _) => {
                if let Some(end) = controller_listener::serve(machines, &self.config, id, &frame) {
                    self.end_request(id, end);
                }
            }
            (Role::Broker, Some(broker)) => {
                let ctx = broker.serve(id, conn, &client_host, &frame);
                if let Some(ctx) = ctx.filter(|_| self.observed && !is_own(conn)) {
                    self.outputs.push_back(Output::Event(request_event(&ctx, frame.len())));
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
                End::Response(frame) if is_own(conn) => {
                    self.channels.handle_response(self.now, channel_of(conn), frame.body())
                }
                End::Close(_) if is_own(conn) => {
                    self.drop_connection(conn);
                    self.channels.closed(self.now, channel_of(conn));
                }
                End::Response(frame) => {
                    if let Some(ctx) = ctx.filter(|_| self.observed) {
                        self.outputs.push_back(Output::Event(response_event(&ctx, frame.len())));
                    }
                    self.outputs.push_back(Output::Respond { conn, frame });
                }
                End::NoResponse => {}
                End::Close(reason) => {
                    self.drop_connection(conn);
                    self.outputs.push_back(Output::Close { conn, reason });
                }
            }
        }
    }

    pub(super) fn drop_connection(&mut self, conn: ConnId) {
        for request in self.connections.close(conn) {
            if let Some(Machines { quorum, controller, broker, .. }) = self.phase.machines_mut() {
                broker.iter_mut().for_each(|broker| broker.drop_request(request));
                controller.iter_mut().for_each(|controller| controller.drop_request(request));
                quorum.drop_request(request);
            }
        }
    }
}

/// Marks the ids of the node's connections to itself.
const OWN: u64 = 1 << 63;

/// The connection at the other end of a channel that leads to this node itself.
fn own_connection(channel: ConnId) -> ConnId {
    ConnId(channel.0 | OWN)
}

fn channel_of(own_connection: ConnId) -> ConnId {
    ConnId(own_connection.0 & !OWN)
}

fn is_own(conn: ConnId) -> bool {
    conn.0 & OWN != 0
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

fn request_event(ctx: &RequestContext, bytes: usize) -> Event {
    Event::RequestReceived {
        conn: ctx.conn,
        api: ctx.api,
        version: ctx.api_version,
        correlation_id: ctx.correlation_id,
        client_id: ctx.client_id().to_owned(),
        bytes,
    }
}
