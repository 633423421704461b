//! Requests that a node sends: to the controller, to other nodes, and to itself.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_base::SmallMap;
use shore_wire::frame;
use shore_wire::messages::KafkaResponse;

use crate::replica::PartitionId;
use crate::replica::position::Position;
use crate::request::RequestId;

/// What a request is for. This determines what happens with its response.
#[derive(Clone, Debug)]
pub(crate) enum Purpose {
    /// The quorum handles the response.
    Quorum(RequestTag),
    Registration,
    Heartbeat,
    ProducerIds,
    /// A client's request. The client gets the response.
    Forwarded(RequestId),
    /// Topics that a client's request creates.
    AutoCreation {
        topics: Vec<String>,
    },
    /// Transaction markers, for the leader of their partitions.
    Markers {
        leader: i32,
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
    /// The state of share groups, for a share coordinator.
    ShareState {
        coordinator: i32,
    },
    /// A ListOffsets request on behalf of this DescribeShareGroupOffsets request.
    ShareLag(RequestId),
    /// An AssignReplicasToDirs request.
    DirectoryAssignment,
    /// Partitions that the transaction coordinator verifies.
    Verification {
        coordinator: i32,
    },
}

/// Identifies a request to another voter. The number distinguishes a stale response from the expected one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RequestTag {
    pub voter: i32,
    pub number: u32,
}

/// Batches items for other nodes. At most one request to each node is in flight; the items that arrive meanwhile share
/// the next request.
#[derive(Clone, Debug)]
pub(crate) struct Batcher<T> {
    waiting: SmallMap<i32, Vec<T>>,
    in_flight: SmallMap<i32, Vec<T>>,
}

impl<T> Default for Batcher<T> {
    fn default() -> Self {
        Self { waiting: SmallMap::new(), in_flight: SmallMap::new() }
    }
}

impl<T> Batcher<T> {
    /// The items of the next request to a node.
    pub fn waiting_for(&mut self, node: i32) -> &mut Vec<T> {
        self.waiting.entry(node).or_default()
    }

    /// Takes the items of the next request to a node, unless a request to that node is in flight.
    pub fn take_next(&mut self, node: i32) -> Option<Vec<T>> {
        if self.in_flight.contains_key(&node) { None } else { self.waiting.remove(&node) }
    }

    /// Notes the items of a request that has been sent.
    pub fn start(&mut self, node: i32, items: Vec<T>) {
        self.in_flight.insert(node, items);
    }

    /// Returns the items of a request that has ended.
    pub fn finish(&mut self, node: i32) -> Vec<T> {
        self.in_flight.remove(&node).unwrap_or_default()
    }
}

/// `None` if the request was lost, or its response is unreadable.
pub(crate) fn decode<M: KafkaResponse>(version: i16, response: Option<Bytes>) -> Option<M> {
    frame::decode_response(response?, version).ok().map(|(_, response)| response)
}
