//! The connections between the clients of one world and the brokers of another. The engine only turns them into
//! [`Packet`]s. Whoever owns both worlds carries these across, and decides how long that takes.

use bytes::Bytes;
use shore_app::{OtherCluster, ProcessEvent};
use shore_base::{ConnId, SmallMap};
use shore_broker::{Origin, Peer};
use shore_client::Input;

use super::{Engine, WorldOutput};
use crate::actor::{ActorId, Process};
use crate::links::{Endpoint, LocalId, Transport};

/// A message on a connection between two worlds.
#[derive(Clone, Debug)]
pub struct Packet {
    /// The id of the connection in the world of its client.
    pub conn: ConnId,
    pub payload: Payload,
}

/// The first three are sent by the client, and the others by the broker.
#[derive(Clone, Debug)]
pub enum Payload {
    Dial { host: String, port: u16, certificate: Option<String> },
    Request(Bytes),
    Disconnect,
    Accepted,
    Response(Bytes),
    Closed,
}

/// What a world knows about the other one.
#[derive(Clone)]
pub(crate) struct Gateway {
    pub cluster: OtherCluster,
    /// The listeners of the other cluster's brokers.
    addresses: Vec<(String, u16)>,
    /// The host cannot run the programs of its editor in this world.
    refuses_programs: bool,
    /// The connections of this world's clients.
    outbound: SmallMap<ConnId, (ActorId, LocalId)>,
    /// The connections to this world's brokers, each with its id in the other world.
    inbound: SmallMap<ConnId, ConnId>,
    outbox: Vec<Packet>,
}

/// The user as which applications log in to the other cluster.
pub const REMOTE_USER: &str = "mirror-maker";
/// The address from which brokers see all clients of the other world.
const GATEWAY_ADDRESS: &str = "10.2.0.1";

impl Engine {
    /// Lets the clients of this world connect to the brokers of `other`. Call this again when those have changed.
    pub fn introduce(&mut self, other: &Self, [own_name, name]: [&str; 2], refuses_programs: bool) {
        let cluster =
            OtherCluster { name: name.into(), own_name: own_name.into(), client: other.client_config(REMOTE_USER) };
        let listeners = other.nodes.values().filter(|slot| slot.is_broker()).flat_map(|slot| slot.config.listeners());
        let addresses = listeners.map(|listener| (listener.advertised_host, listener.advertised_port)).collect();
        match &mut self.gateway {
            Some(gateway) => {
                gateway.cluster = cluster;
                gateway.addresses = addresses;
            }
            None => {
                self.gateway = Some(Box::new(Gateway {
                    cluster,
                    addresses,
                    refuses_programs,
                    outbound: SmallMap::new(),
                    inbound: SmallMap::new(),
                    outbox: Vec::new(),
                }));
            }
        }
    }

    /// Takes the packets for the other world, oldest first.
    pub fn take_packets(&mut self) -> Vec<Packet> {
        self.gateway.as_mut().map(|gateway| std::mem::take(&mut gateway.outbox)).unwrap_or_default()
    }

    /// Handles a packet from the other world, as one simulation step.
    pub fn receive_packet(&mut self, Packet { conn, payload }: Packet) {
        self.steps += 1;
        match payload {
            Payload::Dial { host, port, certificate } => self.accept_from_other_cluster(conn, &host, port, certificate),
            Payload::Request(frame) => {
                if let Some(inbound) = self.inbound_connection(conn) {
                    self.receive(inbound, frame);
                }
            }
            Payload::Disconnect => {
                if let Some((inbound, gateway)) = self.inbound_connection(conn).zip(self.gateway.as_mut()) {
                    gateway.inbound.remove(&inbound);
                    self.disconnect(inbound);
                }
            }
            Payload::Accepted => self.deliver_from_other_cluster(conn, |conn| Input::Connected { conn }),
            Payload::Response(frame) => self.deliver_from_other_cluster(conn, |conn| Input::Response { conn, frame }),
            Payload::Closed => self.deliver_from_other_cluster(conn, |conn| Input::Closed { conn }),
        }
        self.recorder.cause = None;
        self.finish_observed_step();
    }

    fn accept_from_other_cluster(&mut self, conn: ConnId, host: &str, port: u16, certificate: Option<String>) {
        let listener = self.find_listener(Endpoint::External, host, port).filter(|(node, _)| !self.is_down(*node));
        let peer = Peer { host: GATEWAY_ADDRESS.to_owned(), certificate, origin: Origin::World };
        let inbound = listener.map(|listener| self.connect_client(listener, peer));
        // A broker that is still starting closes the connection at once.
        let inbound = inbound.filter(|inbound| self.reaches_node(*inbound));
        let Some(gateway) = &mut self.gateway else { return };
        gateway.inbound.extend(inbound.map(|inbound| (inbound, conn)));
        let payload = if inbound.is_some() { Payload::Accepted } else { Payload::Closed };
        gateway.outbox.push(Packet { conn, payload });
    }

    fn inbound_connection(&self, remote: ConnId) -> Option<ConnId> {
        let (inbound, _) = self.gateway.as_ref()?.inbound.iter().find(|(_, conn)| **conn == remote)?;
        Some(*inbound)
    }

    fn deliver_from_other_cluster(&mut self, conn: ConnId, input: impl FnOnce(ConnId) -> Input) {
        let Some(gateway) = &mut self.gateway else { return };
        let Some(&(actor, local_id)) = gateway.outbound.get(&conn) else { return };
        let input = input(local_id.conn);
        if matches!(input, Input::Closed { .. }) {
            gateway.outbound.remove(&conn);
            if let Some(actor) = self.actors.get_mut(actor) {
                actor.conns.remove(&local_id);
            }
        }
        self.deliver_to_actor(actor, local_id.client, input);
    }

    /// Returns false unless the address is that of a broker in the other cluster.
    pub(super) fn dial_other_cluster(
        &mut self,
        (actor, local_id): (ActorId, LocalId),
        (host, port): (&str, u16),
        transport: &Transport,
    ) -> bool {
        let address = (host.to_owned(), port);
        let Some(gateway) = self.gateway.as_mut().filter(|it| it.addresses.contains(&address)) else { return false };
        let conn = self.links.new_conn();
        let certificate = if let Transport::Tls(subject) = transport { subject.clone() } else { None };
        gateway.outbound.insert(conn, (actor, local_id));
        gateway.outbox.push(Packet { conn, payload: Payload::Dial { host: address.0, port, certificate } });
        if let Some(actor) = self.actors.get_mut(actor) {
            actor.conns.insert(local_id, conn);
        }
        true
    }

    /// Returns false unless the connection leads to the other cluster.
    pub(super) fn send_to_other_cluster(&mut self, conn: ConnId, payload: Payload) -> bool {
        let Some(gateway) = self.gateway.as_mut().filter(|it| it.outbound.contains_key(&conn)) else { return false };
        if matches!(payload, Payload::Disconnect) {
            gateway.outbound.remove(&conn);
        }
        gateway.outbox.push(Packet { conn, payload });
        true
    }

    /// Passes a response or a close to a client outside this world: in the other cluster, or else at the host.
    pub(super) fn send_to_outside_client(&mut self, output: WorldOutput) {
        let Some(gateway) = &mut self.gateway else { return self.outputs.push_back(output) };
        match output {
            WorldOutput::Respond { conn, frame } if let Some(&conn) = gateway.inbound.get(&conn) => {
                gateway.outbox.push(Packet { conn, payload: Payload::Response(frame.body()) });
            }
            WorldOutput::Close { conn, .. } if let Some(conn) = gateway.inbound.remove(&conn) => {
                gateway.outbox.push(Packet { conn, payload: Payload::Closed });
            }
            output => self.outputs.push_back(output),
        }
    }

    /// Fails a process if it is a program that cannot run in this world. Returns whether it has done so.
    pub(super) fn refuse_program(&mut self, process: Process) -> bool {
        let Some(gateway) = self.gateway.as_ref().filter(|gateway| gateway.refuses_programs) else { return false };
        let reason = format!("Programs of the editor run only in {}. Use its terminal.", gateway.cluster.name);
        self.notify_parent(process, ProcessEvent::Failed(&reason));
        true
    }
}
