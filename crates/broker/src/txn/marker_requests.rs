//! The WriteTxnMarkers requests that the coordinator sends to the leaders of a transaction's partitions.

use std::collections::BTreeMap;
use std::sync::Arc;

use shore_base::{Collect, SmallMap};
use shore_wire::error::ErrorCode;
use shore_wire::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use shore_wire::messages::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};

use super::output::Markers;
use super::shard::Transactions;
use super::state_machine::TxnCoordinator;
use crate::channels::{Destination, Lane};
use crate::coordinator::Coordinator;
use crate::env::Env;
use crate::outgoing::Purpose;
use crate::protocol::text;
use crate::replica_manager::Replicas;

const MARKERS_VERSION: i16 = 2;

impl Coordinator<Transactions> {
    pub fn handle_marker_response(
        &mut self,
        env: &mut Env,
        replicas: &mut Replicas,
        leader: i32,
        response: Option<WriteTxnMarkersResponse>,
    ) {
        let sent = self.run(env, replicas, |runtime, _| runtime.fx.shared.markers.finish(leader));
        for markers in &sent {
            let results = marker_results(markers, response.as_ref());
            self.run(env, replicas, |runtime, _| runtime.handle_marker_results(markers, results));
        }
        self.run(env, replicas, |runtime, env| runtime.send_markers_to(env, leader));
    }
}

impl TxnCoordinator {
    /// Sends markers to the leaders of their partitions. Deleted partitions need no markers. Markers for partitions
    /// without a leader are sent again later.
    pub(super) fn send_markers(&mut self, env: &mut Env, markers: Markers) {
        let mut by_leader: SmallMap<i32, Markers> = SmallMap::new();
        let mut immediate_results = Vec::new();
        for (topic, partition) in &markers.partitions {
            let record = env.metadata.topic_id(topic).and_then(|id| env.metadata.partition(id, *partition));
            match record {
                None => immediate_results.push((topic.clone(), *partition, ErrorCode::None)),
                Some(record) if !env.metadata.brokers.contains_key(&record.leader) => {
                    immediate_results.push((topic.clone(), *partition, ErrorCode::NotLeaderOrFollower));
                }
                Some(record) => by_leader
                    .entry(record.leader)
                    .or_insert_with(|| Markers { partitions: Vec::new(), ..markers.clone() })
                    .partitions
                    .push((topic.clone(), *partition)),
            }
        }
        for (leader, markers) in by_leader {
            self.fx.shared.markers.waiting_for(leader).push(markers);
            self.send_markers_to(env, leader);
        }
        if !immediate_results.is_empty() {
            self.handle_marker_results(&markers, immediate_results);
        }
    }

    fn send_markers_to(&mut self, env: &mut Env, leader: i32) {
        let Some(mut markers) = self.fx.shared.markers.take_next(leader) else { return };
        // A response has one result for each producer and partition. If a request also had markers of an earlier
        // coordinator epoch, their TRANSACTION_COORDINATOR_FENCED would cancel the current ones.
        markers.retain(|markers| self.is_current(markers));
        if markers.is_empty() {
            return;
        }
        let mut request = WriteTxnMarkersRequest::default();
        request.markers = markers.iter().map(to_wire).collect();
        let to = (Destination::Node(leader), Lane::Markers);
        env.send(to, MARKERS_VERSION, &request, Purpose::Markers { leader });
        self.fx.shared.markers.start(leader, markers);
    }
}

/// The result for each partition of `markers`. A partition gets NETWORK_EXCEPTION if the response is lost or omits it,
/// so that its marker is sent again.
fn marker_results(markers: &Markers, response: Option<&WriteTxnMarkersResponse>) -> Vec<(Arc<str>, i32, ErrorCode)> {
    let missing = markers.partitions.iter().map(|partition| (partition.clone(), ErrorCode::NetworkException));
    let mut results: BTreeMap<(Arc<str>, i32), ErrorCode> = missing.collect_map();
    let reported = response.into_iter().flat_map(|response| &response.markers);
    let reported = reported.filter(|marker| marker.producer_id == markers.producer_id);
    for topic in reported.flat_map(|marker| &marker.topics) {
        let name: Arc<str> = topic.name.as_str().into();
        for partition in &topic.partitions {
            let error = ErrorCode::from_code(partition.error_code).unwrap_or(ErrorCode::UnknownServerError);
            results.insert((name.clone(), partition.partition_index), error);
        }
    }
    results.into_iter().map(|((topic, partition), error)| (topic, partition, error)).collect()
}

fn to_wire(markers: &Markers) -> WritableTxnMarker {
    let mut marker = WritableTxnMarker::default();
    marker.producer_id = markers.producer_id;
    marker.producer_epoch = markers.producer_epoch;
    marker.transaction_result = markers.commit;
    marker.coordinator_epoch = markers.coordinator_epoch;
    marker.transaction_version = markers.version.0 as i8;
    for (topic, partition) in &markers.partitions {
        match marker.topics.last_mut().filter(|last| last.name.as_str() == &**topic) {
            Some(last) => last.partition_indexes.push(*partition),
            None => {
                let mut marker_topic = WritableTxnMarkerTopic::default();
                marker_topic.name = text(topic);
                marker_topic.partition_indexes.push(*partition);
                marker.topics.push(marker_topic);
            }
        }
    }
    marker
}
