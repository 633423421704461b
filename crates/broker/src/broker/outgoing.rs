//! Requests that the broker sends: to the controller, to other brokers, and to itself.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use shore_base::Duration;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{self, Frame};
use shore_wire::messages::{EnvelopeResponse, KafkaRequest, KafkaResponse};

use super::replication::Position;
use super::{Broker, BrokerOutput, Parked, Verification};
use crate::api::{PreparedAlteration, RequestContext, Served};
use crate::channels::{Completion, Destination, Lane, Outgoing};
use crate::quorum::RequestTag;
use crate::replica::PartitionId;
use crate::reply::envelope;
use crate::txn::Markers;

/// What a request is for. This determines what happens with its response.
#[derive(Clone, Debug)]
pub(crate) enum Purpose {
    /// The quorum handles the response.
    Quorum(RequestTag),
    Registration,
    Heartbeat,
    ProducerIds,
    /// A client's request. The client gets the response.
    Forwarded(RequestContext),
    /// A client's AlterConfigs or IncrementalAlterConfigs. The broker has already rejected some of its resources.
    ConfigChange(RequestContext, PreparedAlteration),
    /// Topics that a client's request creates.
    AutoCreation {
        topics: Vec<String>,
    },
    /// Transaction markers, for the leader of their partitions.
    Markers {
        leader: i32,
        markers: Vec<Markers>,
    },
    /// A follower's fetch.
    ReplicaFetch {
        leader: i32,
    },
    /// A Fetch request to another follower, for batches that the leader cannot read.
    PeerFetch {
        peer: i32,
        id: PartitionId,
        position: Position,
    },
    /// A ListOffsets request for the leader's log start or end offset.
    LeaderOffset {
        leader: i32,
        id: PartitionId,
        epoch: i32,
        timestamp: i64,
    },
    /// AlterPartition requests, which change the ISR.
    InSyncReplicas {
        changed: BTreeMap<PartitionId, (i32, i32)>,
    },
    /// An AssignReplicasToDirs request.
    DirectoryAssignment,
    /// Partitions that the transaction coordinator verifies.
    Verification {
        coordinator: i32,
        verifications: Vec<Verification>,
    },
}

/// Batches items for other nodes. One request to each node is in flight; the items that arrive meanwhile share the next
/// one.
#[derive(Clone, Debug)]
pub(super) struct Batcher<T> {
    waiting: BTreeMap<i32, Vec<T>>,
    in_flight: BTreeSet<i32>,
}

impl<T> Default for Batcher<T> {
    fn default() -> Self {
        Self { waiting: BTreeMap::new(), in_flight: BTreeSet::new() }
    }
}

impl<T> Batcher<T> {
    /// The items of the next request to a node.
    pub fn waiting_for(&mut self, node: i32) -> &mut Vec<T> {
        self.waiting.entry(node).or_default()
    }

    /// Takes the items of the next request, unless one is in flight. [`Batcher::finish`] must follow.
    pub fn start(&mut self, node: i32) -> Option<Vec<T>> {
        if self.in_flight.contains(&node) {
            return None;
        }
        let items = self.waiting.remove(&node)?;
        self.in_flight.insert(node);
        Some(items)
    }

    pub fn finish(&mut self, node: i32) {
        self.in_flight.remove(&node);
    }
}

const ENVELOPE_VERSION: i16 = 0;

impl Broker {
    /// Forwards a client's request to the controller. The client gets the controller's response.
    pub fn forward(&mut self, ctx: &RequestContext, body: &[u8]) -> Served {
        let request =
            frame::request_with_body(ctx.api, ctx.correlation_id, Some(ctx.client_id()), ctx.api_version, body)
                .unwrap_or_else(|error| panic!("cannot forward a request that was readable: {error}"));
        self.send_envelope(ctx, &request, Purpose::Forwarded(ctx.clone()))
    }

    /// Forwards a part of a client's request to the controller.
    pub fn forward_part<M: KafkaRequest>(&mut self, ctx: &RequestContext, part: &M, purpose: Purpose) -> Served {
        let request = frame::encode_request(ctx.correlation_id, Some(ctx.client_id()), ctx.api_version, part)
            .unwrap_or_else(|error| panic!("cannot forward a part of a readable request: {error}"));
        self.send_envelope(ctx, &request, purpose)
    }

    fn send_envelope(&mut self, ctx: &RequestContext, request: &Frame, purpose: Purpose) -> Served {
        self.parked.insert(ctx.id, Parked::Forwarded);
        let request = envelope(request.body(), &ctx.client_host);
        self.send((Destination::Controller, Lane::Forwarding), ENVELOPE_VERSION, &request, purpose);
        Served::Parked
    }

    /// Sends a request that times out after `request.timeout.ms`.
    pub fn send<M: KafkaRequest>(&mut self, to: (Destination, Lane), version: i16, request: &M, purpose: Purpose) {
        let timeout = self.settings.interval("request.timeout.ms");
        self.send_with_timeout(timeout, to, version, request, purpose);
    }

    pub(super) fn send_with_timeout<M: KafkaRequest>(
        &mut self,
        timeout: Duration,
        to: (Destination, Lane),
        version: i16,
        request: &M,
        purpose: Purpose,
    ) {
        let request = Outgoing::new(self.id(), to, version, request, self.now + timeout, purpose);
        self.outputs.push_back(BrokerOutput::Send(request));
    }

    /// Handles the response to one of this broker's requests, or its loss.
    pub fn handle_completion(&mut self, completion: Completion<Purpose>) {
        let Completion { request, response } = completion;
        let version = request.version;
        match request.purpose {
            Purpose::Quorum(_) => {}
            Purpose::Registration => self.handle_registration(decode(version, response)),
            Purpose::Heartbeat => self.handle_heartbeat_response(decode(version, response)),
            Purpose::DirectoryAssignment => self.handle_assignment_response(),
            Purpose::ProducerIds => self.handle_producer_ids(decode(version, response)),
            Purpose::AutoCreation { topics } => self.handle_created_topics(decode(version, response), &topics),
            Purpose::Markers { leader, markers } => {
                self.handle_marker_response(leader, &markers, decode(version, response))
            }
            Purpose::ReplicaFetch { leader } => self.handle_replica_fetch(leader, decode(version, response)),
            Purpose::PeerFetch { peer, id, position } => {
                self.handle_peer_fetch(peer, id, position, decode(version, response));
            }
            Purpose::LeaderOffset { leader, id, epoch, timestamp } => {
                self.handle_leader_offset((leader, epoch), id, timestamp, decode(version, response));
            }
            Purpose::InSyncReplicas { changed } => {
                self.handle_alter_partition_response(&changed, decode(version, response));
            }
            Purpose::Verification { coordinator, verifications } => {
                self.handle_verification_response(coordinator, verifications, decode(version, response));
            }
            Purpose::Forwarded(ref ctx) | Purpose::ConfigChange(ref ctx, _) => {
                let ctx = ctx.clone();
                if !self.parked.contains_key(&ctx.id) {
                    return;
                }
                let envelope = decode::<EnvelopeResponse>(version, response);
                match envelope.map(|envelope| (ErrorCode::from_code(envelope.error_code), envelope.response_data)) {
                    Some((Some(ErrorCode::NotController), _)) => {
                        self.outputs.push_back(BrokerOutput::Retry(request));
                    }
                    Some((Some(ErrorCode::None), Some(response))) => {
                        self.relay_response(&ctx, request.purpose, response)
                    }
                    _ => {
                        self.parked.remove(&ctx.id);
                        self.close(ctx.id, "the controller did not respond".to_owned());
                    }
                }
            }
        }
    }

    /// Relays the controller's response to the client.
    fn relay_response(&mut self, ctx: &RequestContext, purpose: Purpose, response: Bytes) {
        self.parked.remove(&ctx.id);
        let frame = match purpose {
            Purpose::ConfigChange(_, prepared) => prepared.complete(ctx, response),
            _ => Ok(Frame::from_body(response)),
        };
        match frame {
            Ok(frame) => self.respond(ctx.id, frame),
            Err(error) => self.close(ctx.id, format!("the controller's response cannot be read: {error}")),
        }
    }
}

/// `None` if the request was lost, or its response is unreadable.
fn decode<M: KafkaResponse>(version: i16, response: Option<Bytes>) -> Option<M> {
    frame::decode_response(response?, version).ok().map(|(_, response)| response)
}
