//! Completing a transaction: markers for all its partitions, then the record of its completion.

use std::collections::BTreeSet;
use std::sync::Arc;

use shore_wire::error::ErrorCode;

use super::effects::Effects;
use super::metadata::TransactionMetadata;
use super::output::{Command, Markers};
use super::shard::{Completion, FollowUp, Shard};
use super::state::TransactionState;
use super::state_machine::TxnCoordinator;

impl TxnCoordinator {
    /// Handles the results of [`Command::SendMarkers`] for some or all of its partitions.
    pub fn handle_marker_results(
        &mut self,
        markers: &Markers,
        results: impl IntoIterator<Item = (Arc<str>, i32, ErrorCode)>,
    ) {
        if self.is_current(markers)
            && let Some(shard) = self.shards.get_mut(&markers.partition)
        {
            Arc::make_mut(shard).handle_marker_results(&mut self.fx, markers, results);
        }
    }

    /// Whether this broker is still the coordinator, in the leader epoch in which it made the markers.
    pub fn is_current(&self, markers: &Markers) -> bool {
        let shard = self.shards.get(&markers.partition);
        shard.is_some_and(|shard| shard.epoch == markers.coordinator_epoch && !shard.is_loading)
    }
}

impl Shard {
    /// Starts timers after a load, and sends the markers of transactions that were in a Prepare state.
    pub fn resume(&mut self, fx: &mut Effects) {
        let states = self.state.iter_committed().map(|(id, transaction)| (id.clone(), transaction.metadata.state));
        let states: Vec<(Arc<str>, TransactionState)> = states.collect();
        if states.iter().any(|(_, state)| *state == TransactionState::Ongoing) {
            fx.schedule_abort();
        }
        if !states.is_empty() {
            fx.schedule_expiry();
        }
        for (id, _) in states.into_iter().filter(|(_, state)| state.is_prepared()) {
            self.begin_completion(fx, &id);
            self.send_markers(fx, &id);
        }
    }

    /// Prepares the completion. Returns the id and epoch for the producer's next transaction.
    pub fn begin_completion(&mut self, fx: &Effects, id: &Arc<str>) -> (i64, i16) {
        let transaction =
            self.state.committed_mut(id).expect("the record of the transaction was just written or loaded");
        let next = transaction.metadata.complete(fx.now_ms());
        let next_producer = (next.producer_id, next.producer_epoch);
        transaction.pending = Some(next.state);
        transaction.completion = Some(Completion { next, retry: BTreeSet::new() });
        next_producer
    }

    pub fn send_markers(&mut self, fx: &mut Effects, id: &Arc<str>) {
        let metadata = &self.transaction(id).metadata;
        let partitions = metadata.topic_partitions();
        if partitions.is_empty() {
            return self.complete(fx, id);
        }
        fx.submit(Command::SendMarkers(self.markers(id, metadata, partitions)));
    }

    fn markers(&self, id: &Arc<str>, metadata: &TransactionMetadata, partitions: Vec<(Arc<str>, i32)>) -> Markers {
        Markers {
            partition: self.partition,
            transactional_id: id.clone(),
            coordinator_epoch: self.epoch,
            producer_id: metadata.producer_id,
            producer_epoch: metadata.producer_epoch,
            commit: metadata.state == TransactionState::PrepareCommit,
            version: metadata.client_version,
            partitions,
        }
    }

    fn handle_marker_results(
        &mut self,
        fx: &mut Effects,
        markers: &Markers,
        results: impl IntoIterator<Item = (Arc<str>, i32, ErrorCode)>,
    ) {
        let id = &markers.transactional_id;
        let Some(transaction) = self.state.committed_mut(id) else { return };
        let is_same = (transaction.metadata.producer_id, transaction.metadata.producer_epoch)
            == (markers.producer_id, markers.producer_epoch);
        let Some(completion) = transaction.completion.as_mut().filter(|_| is_same) else { return };
        let mut is_fenced = false;
        for (topic, partition, error) in results {
            match error {
                // The partition has seen a newer producer epoch or coordinator, which ends the transaction.
                ErrorCode::InvalidProducerEpoch | ErrorCode::TransactionCoordinatorFenced => is_fenced = true,
                ErrorCode::None | ErrorCode::UnsupportedForMessageFormat | ErrorCode::UnsupportedVersion => {
                    transaction.metadata.remove_partition(&topic, partition);
                }
                _ => {
                    completion.retry.insert((topic, partition));
                }
            }
        }
        if is_fenced {
            transaction.completion = None;
        } else if !completion.retry.is_empty() {
            fx.schedule_retry(self.partition, id);
        } else if transaction.metadata.partitions.is_empty() {
            self.complete(fx, id);
        }
    }

    /// Sends failed markers again, or the completion record if all markers are written.
    pub fn retry_markers(&mut self, fx: &mut Effects, id: &Arc<str>) {
        let Some(transaction) = self.state.committed_mut(id) else { return };
        let Some(completion) = &mut transaction.completion else { return };
        let partitions: Vec<(Arc<str>, i32)> = std::mem::take(&mut completion.retry).into_iter().collect();
        if !partitions.is_empty() {
            let metadata = &self.transaction(id).metadata;
            fx.submit(Command::SendMarkers(self.markers(id, metadata, partitions)));
        } else if transaction.metadata.partitions.is_empty() {
            self.complete(fx, id);
        }
    }

    /// Writes the completion record, once all partitions have their marker.
    fn complete(&mut self, fx: &mut Effects, id: &Arc<str>) {
        let transaction = self.state.committed_mut(id).expect("the transaction is being completed");
        if let Some(Completion { next, .. }) = transaction.completion.take() {
            self.propose(fx, id, next, FollowUp::RetryCompletion);
        }
    }

    /// Schedules another write of the completion record after one failed.
    pub fn retry_completion(&mut self, fx: &mut Effects, id: Arc<str>, next: TransactionMetadata) {
        let Some(transaction) = self.state.committed_mut(&id) else { return };
        transaction.pending = Some(next.state);
        transaction.completion = Some(Completion { next, retry: BTreeSet::new() });
        fx.schedule_retry(self.partition, &id);
    }
}
