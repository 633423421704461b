//! Verifies a Produce request with the transaction coordinator, before the first batch of a transaction is appended to
//! a partition.

use std::sync::Arc;

use shore_base::{Duration, Instant};
use shore_log::VerificationGuard;
use shore_wire::batch::BatchView;
use shore_wire::error::ErrorCode;
use shore_wire::messages::ProduceRequest;
use std::collections::BTreeMap;

use super::k00_produce::{batches_of, check_batch, produce};
use super::{RequestContext, RequestId, Served, from_wire};
use crate::broker::{Broker, Parked, Timer, TransactionSupport, Unverified, Verification};
use crate::replica::PartitionId;

/// The state of partitions with transactional batches: a guard for the append, `None` if the transaction is already
/// open in the partition, or an error.
pub(super) type Verified = BTreeMap<PartitionId, Result<Option<VerificationGuard>, (ErrorCode, Option<String>)>>;

/// A Produce request that waits for the verification of its partitions.
#[derive(Clone, Debug)]
pub(crate) struct UnverifiedProduce {
    pub ctx: RequestContext,
    pub request: ProduceRequest,
    pub started: Instant,
    pub verified: Verified,
}

/// A valid transactional batch of a Produce request.
pub(super) struct TransactionalBatch {
    id: PartitionId,
    topic: Arc<str>,
    producer: (i64, i16),
    base_sequence: i32,
}

/// Returns the transactional batches of a request. All of them must have the same producer.
pub(super) fn transactional_batches(
    broker: &Broker,
    ctx: &RequestContext,
    request: &ProduceRequest,
) -> Result<Vec<TransactionalBatch>, (ErrorCode, &'static str)> {
    let mut found: Vec<TransactionalBatch> = Vec::new();
    if request.transactional_id.is_none() || !batches_of(request).any(|batch| batch.is_transactional()) {
        return Ok(found);
    }
    for data in &request.topic_data {
        let Ok(topic) = broker.find_topic(ctx, &data.name, from_wire(data.topic_id)) else { continue };
        let name = &broker.image.topics[&topic].name;
        for partition in &data.partition_data {
            let records = partition.records.as_deref().unwrap_or_default();
            let Ok(batch) = BatchView::parse(records) else { continue };
            let exists = broker.image.partition(topic, partition.index).is_some();
            let is_valid = check_batch(ctx, records).is_ok();
            if exists && is_valid && batch.is_transactional() && batch.producer_id() >= 0 {
                found.push(TransactionalBatch {
                    id: PartitionId { topic, partition: partition.index },
                    topic: name.clone(),
                    producer: (batch.producer_id(), batch.producer_epoch()),
                    base_sequence: batch.base_sequence(),
                });
            }
        }
    }
    match found.iter().all(|other| other.producer == found[0].producer) {
        true => Ok(found),
        false => {
            Err((ErrorCode::InvalidProducerIdMapping, "Transactional records contained more than one producer ID"))
        }
    }
}

fn support(version: i16) -> TransactionSupport {
    match version {
        12.. => TransactionSupport::AddsPartitions,
        11 => TransactionSupport::Abortable,
        _ => TransactionSupport::Old,
    }
}

impl Broker {
    /// Verifies the partitions of a request. If the coordinator is not needed for that, appends at once.
    pub(super) fn verify_produce(&mut self, mut parked: UnverifiedProduce) -> Served {
        let support = support(parked.ctx.api_version);
        let batches = transactional_batches(self, &parked.ctx, &parked.request).unwrap_or_default();
        let is_needed = support.adds_partitions() || self.settings.flag("transaction.partition.verification.enable");
        let mut partitions = Vec::new();
        let mut producer = None;
        for batch in batches.into_iter().filter(|_| is_needed) {
            let result = self.begin_verification(batch.id, batch.producer, batch.base_sequence, support);
            if let Ok(Some(_)) = result {
                partitions.push((batch.topic, batch.id.partition));
                producer = Some(batch.producer);
            }
            parked.verified.insert(batch.id, result.map_err(|error| (error, None)));
        }
        let Some((producer_id, producer_epoch)) = producer else {
            return produce(self, parked.ctx, &parked.request, &parked.verified);
        };
        let request = parked.ctx.id;
        let transactional_id = parked.request.transactional_id.clone().unwrap_or_default();
        self.parked.insert(request, Parked::UnverifiedProduce(parked));
        self.set_blocking(request, true);
        self.verify(Verification { request, transactional_id, producer_id, producer_epoch, support, partitions });
        Served::Parked
    }

    /// Appends the verified batches, or retries the verification.
    pub(crate) fn continue_produce(&mut self, request: RequestId, unverified: Unverified) {
        let Some(Parked::UnverifiedProduce(mut parked)) = self.parked.remove(&request) else { return };
        let support = support(parked.ctx.api_version);
        // The coordinator is still completing the previous transaction. Waiting here is usually faster than a client
        // retry.
        let is_concurrent = unverified.values().any(|error| *error == ErrorCode::ConcurrentTransactions);
        if support.adds_partitions()
            && is_concurrent
            && self.now.since(parked.started) < self.verification_retry_timeout()
        {
            let backoff = self.settings.millis("add.partitions.to.txn.retry.backoff.ms");
            self.set_timer(self.now + backoff, Timer::Request(request));
            self.parked.insert(request, Parked::UnverifiedProduce(parked));
            return;
        }
        for ((topic, partition), error) in unverified {
            let Some(topic) = self.image.topic_id(&topic) else { continue };
            parked.verified.insert(PartitionId { topic, partition }, Err(append_error(error, support)));
        }
        let served = produce(self, parked.ctx, &parked.request, &parked.verified);
        self.set_blocking(request, false);
        self.finish_request(request, served);
    }

    pub(crate) fn retry_produce_verification(&mut self, request: RequestId) {
        let Some(Parked::UnverifiedProduce(mut parked)) = self.parked.remove(&request) else { return };
        parked.verified.clear();
        match self.verify_produce(parked) {
            Served::Parked => {}
            served => {
                self.set_blocking(request, false);
                self.finish_request(request, served);
            }
        }
    }

    fn verification_retry_timeout(&self) -> Duration {
        let max_backoff = self.settings.millis("add.partitions.to.txn.retry.backoff.max.ms");
        max_backoff.min(self.settings.millis("request.timeout.ms"))
    }
}

/// The error code for the Produce response. Old clients get NOT_ENOUGH_REPLICAS for transient errors, because they
/// retry it.
fn append_error(error: ErrorCode, support: TransactionSupport) -> (ErrorCode, Option<String>) {
    match error {
        ErrorCode::InvalidTxnState => (error, Some("Partition was not added to the transaction".to_owned())),
        ErrorCode::ConcurrentTransactions if support.adds_partitions() => (error, None),
        ErrorCode::NetworkException
        | ErrorCode::CoordinatorLoadInProgress
        | ErrorCode::CoordinatorNotAvailable
        | ErrorCode::NotCoordinator
        | ErrorCode::ConcurrentTransactions => {
            let message = "Unable to verify the partition has been added to the transaction. Underlying error";
            (ErrorCode::NotEnoughReplicas, Some(format!("{message}: {}", error.name())))
        }
        _ => (error, None),
    }
}
