//! The broker's side of the transaction coordinator: forwards its requests, executes its writes and sends its markers.

use std::ops::Range;
use std::sync::Arc;

use shore_base::{Instant, WallTime};
use shore_wire::batch::BatchOptions;
use shore_wire::error::ErrorCode;
use shore_wire::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use shore_wire::messages::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use std::collections::BTreeMap;

use super::coordinators::Coordinator;
use super::{Broker, Parked, Purpose};
use crate::api::{RequestContext, text};
use crate::channels::{Destination, Lane};
use crate::event::Event;
use crate::group::{Records, WriteId};
use crate::replica::Waiter;
use crate::txn::{Markers, TxnConfig, TxnCoordinator, TxnOutput};

const MARKERS_VERSION: i16 = 2;

impl Broker {
    /// Passes a request to the coordinator. The response arrives as one of the coordinator's outputs.
    pub fn call_txn_coordinator(
        &mut self,
        ctx: RequestContext,
        call: impl FnOnce(&mut TxnCoordinator, Instant, WallTime, &mut Range<i64>),
    ) {
        call(&mut self.transactions, self.now, self.wall, &mut self.producer_ids);
        self.parked.insert(ctx.id, Parked::Transaction(ctx));
        self.drain_transactions();
    }

    /// Handles the coordinator's outputs.
    pub fn drain_transactions(&mut self) {
        while let Some(output) = self.transactions.poll() {
            match output {
                TxnOutput::Append { records, write } => self.write_transaction_records(&records, write),
                TxnOutput::Respond { request, response } => {
                    if let Some(Parked::Transaction(ctx)) = self.parked.remove(&request) {
                        let frame = response
                            .encode(ctx.correlation_id, ctx.api_version)
                            .unwrap_or_else(|error| panic!("{} v{}: {error}", ctx.api, ctx.api_version));
                        self.respond(request, frame);
                    }
                }
                TxnOutput::SendMarkers(markers) => self.send_markers(markers),
                TxnOutput::Event(event) => self.emit(|| Event::Transaction(event)),
            }
        }
    }

    fn write_transaction_records(&mut self, records: &Records, write: WriteId) {
        let options = (BatchOptions::default(), None);
        let waiter = Waiter::Transaction { write };
        if let Err(error) =
            self.append_coordinator_records(Coordinator::Transactions, write.partition, records, options, waiter)
        {
            self.finish_transaction_write(write, Err(error));
        }
    }

    pub(super) fn finish_transaction_write(&mut self, write: WriteId, result: Result<(), ErrorCode>) {
        self.transactions.finish_write(self.now, self.wall, write, result);
        self.drain_transactions();
    }

    pub(super) fn wake_transactions(&mut self) {
        if self.transactions.next_wake().is_some_and(|(at, _)| at <= self.now) {
            self.transactions.wake(self.now, self.wall, &mut self.producer_ids);
            self.drain_transactions();
            self.request_producer_id_block();
        }
    }

    /// Sends markers to the leaders of their partitions. Deleted partitions need no markers. Markers for partitions
    /// without a leader are sent again later.
    fn send_markers(&mut self, markers: Markers) {
        let mut by_leader: BTreeMap<i32, Markers> = BTreeMap::new();
        let mut immediate_results = Vec::new();
        for (topic, partition) in &markers.partitions {
            let record = self.image.topic_id(topic).and_then(|id| self.image.partition(id, *partition));
            match record {
                None => immediate_results.push((topic.clone(), *partition, ErrorCode::None)),
                Some(record) if !self.image.brokers.contains_key(&record.leader) => {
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
            self.markers.waiting_for(leader).push(markers);
            self.send_markers_to(leader);
        }
        if !immediate_results.is_empty() {
            self.transactions.handle_marker_results(self.now, self.wall, &markers, immediate_results);
        }
    }

    fn send_markers_to(&mut self, leader: i32) {
        let Some(mut markers) = self.markers.start(leader) else { return };
        // A response has one result for each producer and partition. If a request also had markers of an earlier
        // coordinator epoch, their TRANSACTION_COORDINATOR_FENCED would cancel the current ones.
        markers.retain(|markers| self.transactions.is_current(markers));
        if markers.is_empty() {
            return self.markers.finish(leader);
        }
        let mut request = WriteTxnMarkersRequest::default();
        request.markers = markers.iter().map(to_wire).collect();
        let to = (Destination::Node(leader), Lane::Markers);
        self.send(to, MARKERS_VERSION, &request, Purpose::Markers { leader, markers });
    }

    pub(super) fn handle_marker_response(
        &mut self,
        leader: i32,
        markers: &[Markers],
        response: Option<WriteTxnMarkersResponse>,
    ) {
        self.markers.finish(leader);
        for markers in markers {
            self.handle_marker_results(markers, response.as_ref());
        }
        self.send_markers_to(leader);
    }

    /// Partitions without a result get their markers again. Without a readable response, these are all partitions.
    fn handle_marker_results(&mut self, markers: &Markers, response: Option<&WriteTxnMarkersResponse>) {
        let missing = markers.partitions.iter().map(|partition| (partition.clone(), ErrorCode::NetworkException));
        let mut results: BTreeMap<(Arc<str>, i32), ErrorCode> = missing.collect();
        let reported = response.into_iter().flat_map(|response| &response.markers);
        let reported = reported.filter(|marker| marker.producer_id == markers.producer_id);
        for topic in reported.flat_map(|marker| &marker.topics) {
            let name: Arc<str> = topic.name.as_str().into();
            for partition in &topic.partitions {
                let error = ErrorCode::from_code(partition.error_code).unwrap_or(ErrorCode::UnknownServerError);
                results.insert((name.clone(), partition.partition_index), error);
            }
        }
        let results = results.into_iter().map(|((topic, partition), error)| (topic, partition, error));
        self.transactions.handle_marker_results(self.now, self.wall, markers, results);
        self.drain_transactions();
    }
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

pub(super) fn txn_config(settings: &crate::config::Settings) -> TxnConfig {
    TxnConfig {
        max_timeout_ms: settings.int("transaction.max.timeout.ms"),
        id_expiration: settings.millis("transactional.id.expiration.ms"),
        abort_interval: settings.millis("transaction.abort.timed.out.transaction.cleanup.interval.ms"),
        expire_interval: settings.millis("transaction.remove.expired.transaction.cleanup.interval.ms"),
        partitions: settings.int("transaction.state.log.num.partitions"),
    }
}
