//! WriteTxnMarkers (key 27): ends transactions in partitions that this broker leads. Transaction coordinators send it,
//! and administrators to abort a transaction. Version 2 adds the transaction version (KIP-1228).

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::SmallMap;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::frame::Frame;
use shore_wire::messages::write_txn_markers_request::WritableTxnMarker;
use shore_wire::messages::write_txn_markers_response::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
};
use shore_wire::messages::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};

use crate::coordinator::{Coordinator, Marker};
use crate::coordinator_topic::CoordinatorTopic;
use crate::env::Env;
use crate::group::Groups;
use crate::protocol::text;
use crate::replica::{PartitionId, Waiter};
use crate::replica_manager::Replicas;
use crate::request::{RequestContext, RequestId, Served};
use crate::security::authorizer::{Access, Operation, Resource};

/// The WriteTxnMarkers requests that wait until their markers are durable.
#[derive(Clone, Debug, Default)]
pub(crate) struct MarkerWrites {
    parked: SmallMap<RequestId, ParkedMarkers>,
}

#[derive(Clone, Debug)]
struct ParkedMarkers {
    ctx: RequestContext,
    slots: Vec<Slot>,
    waiting: usize,
}

/// A marker for one partition.
#[derive(Clone, Debug)]
struct Slot {
    producer_id: i64,
    topic: Arc<str>,
    partition: i32,
    /// The partition, while the request waits for this marker.
    id: Option<PartitionId>,
    error: ErrorCode,
}

pub(crate) fn handle(
    env: &mut Env,
    replicas: &mut Replicas,
    groups: &mut Coordinator<Groups>,
    marker_writes: &mut MarkerWrites,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: WriteTxnMarkersRequest = ctx.decode(body)?;
    let is_admin = access.allows(Operation::Alter, Resource::CLUSTER);
    let allowed = access.check_unless(is_admin, Operation::ClusterAction, Resource::CLUSTER);
    let id = ctx.id;
    let mut writes = Vec::new();
    let mut slots = Vec::new();
    for marker in &request.markers {
        for topic in &marker.topics {
            let name: Arc<str> = topic.name.as_str().into();
            for &partition in &topic.partition_indexes {
                let partition_id = env.metadata.topic_id(&name).map(|topic| PartitionId { topic, partition });
                let partition_id = partition_id.filter(|id| allowed.is_ok() && replicas.get(*id).is_some());
                let error = if partition_id.is_some() {
                    ErrorCode::None
                } else {
                    allowed.err().unwrap_or(ErrorCode::UnknownTopicOrPartition)
                };
                if let Some(partition_id) = partition_id {
                    writes.push((marker, partition_id, slots.len()));
                }
                slots.push(Slot {
                    producer_id: marker.producer_id,
                    topic: name.clone(),
                    partition,
                    id: partition_id,
                    error,
                });
            }
        }
    }
    let waiting = writes.len();
    let parked = ParkedMarkers { ctx, slots, waiting };
    if waiting == 0 {
        return Ok(Served::Response(parked.into_response()));
    }
    marker_writes.parked.insert(id, parked);
    for (marker, partition, slot) in writes {
        marker_writes.write_marker(env, replicas, groups, (id, slot), partition, marker);
    }
    Ok(Served::Parked)
}

impl MarkerWrites {
    fn write_marker(
        &mut self,
        env: &mut Env,
        replicas: &mut Replicas,
        groups: &mut Coordinator<Groups>,
        (request, slot): (RequestId, usize),
        id: PartitionId,
        marker: &WritableTxnMarker,
    ) {
        let wall = env.wall;
        let marker = Marker {
            producer_id: marker.producer_id,
            producer_epoch: marker.producer_epoch,
            coordinator_epoch: marker.coordinator_epoch,
            commit: marker.transaction_result,
            transaction_version: marker.transaction_version.into(),
        };
        if CoordinatorTopic::GROUPS.contains(&env.metadata, id) {
            // The group coordinator keeps offsets that the transaction commits, so it writes the marker.
            return groups
                .run(env, replicas, |groups, _| groups.complete_transaction(id.partition, marker, request, slot));
        }
        let waiter = Waiter::Marker { request, slot };
        if let Err(error) =
            replicas.append_and_await_commit(env, id, waiter, |partition| marker.append_to(partition, wall))
        {
            self.complete_slot(env, request, slot, Some(error));
        }
    }

    /// Handles a marker that is now durable, or has failed.
    pub fn complete_slot(&mut self, env: &mut Env, request: RequestId, slot: usize, error: Option<ErrorCode>) {
        let Some(parked) = self.parked.get_mut(&request) else { return };
        if let Some(error) = error {
            parked.slots[slot].error = error;
        }
        parked.slots[slot].id = None;
        parked.waiting -= 1;
        if parked.waiting == 0
            && let Some(parked) = self.parked.remove(&request)
        {
            env.respond(request, parked.into_response());
        }
    }

    /// Drops a request whose connection is closed.
    pub fn drop_request(&mut self, replicas: &mut Replicas, request: RequestId) {
        let Some(parked) = self.parked.remove(&request) else { return };
        for id in parked.partitions() {
            if let Some(partition) = replicas.get_mut_in_memory(id) {
                partition.drop_request(request);
            }
        }
    }
}

impl ParkedMarkers {
    /// The partitions that the request may still wait for.
    fn partitions(&self) -> impl Iterator<Item = PartitionId> {
        self.slots.iter().filter_map(|slot| slot.id)
    }

    /// Returns one result per producer and partition. If a partition has several markers, the last one counts.
    fn into_response(self) -> Frame {
        let mut producers: BTreeMap<i64, BTreeMap<Arc<str>, BTreeMap<i32, ErrorCode>>> = BTreeMap::new();
        for slot in self.slots {
            producers
                .entry(slot.producer_id)
                .or_default()
                .entry(slot.topic)
                .or_default()
                .insert(slot.partition, slot.error);
        }
        let mut response = WriteTxnMarkersResponse::default();
        for (producer_id, topics) in producers {
            let mut marker = WritableTxnMarkerResult::default();
            marker.producer_id = producer_id;
            for (name, partitions) in topics {
                let mut topic = WritableTxnMarkerTopicResult::default();
                topic.name = text(&name);
                for (index, error) in partitions {
                    let mut partition = WritableTxnMarkerPartitionResult::default();
                    partition.partition_index = index;
                    partition.error_code = error.code();
                    topic.partitions.push(partition);
                }
                marker.topics.push(topic);
            }
            response.markers.push(marker);
        }
        self.ctx.encode_response(&response)
    }
}
