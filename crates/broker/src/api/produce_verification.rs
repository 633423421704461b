//! Verifies a Produce request with the transaction coordinator, before the first batch of a transaction is appended to
//! a partition.

use std::collections::BTreeMap;
use std::sync::Arc;

use shore_base::{Duration, Instant};
use shore_log::VerificationGuard;
use shore_wire::batch::BatchView;
use shore_wire::error::ErrorCode;
use shore_wire::messages::ProduceRequest;

use super::k00_produce::{Produces, batches_of, check_batch, find_topic, produce};
use super::verification::{TransactionSupport, Verification, Verifier, begin_verification};
use crate::env::{Env, Timer, Unverified};
use crate::protocol::from_wire;
use crate::replica::PartitionId;
use crate::replica_manager::Replicas;
use crate::request::{RequestContext, RequestId, Served};
use crate::security::authorizer::Access;

/// The state of partitions with transactional batches: a guard for the append, `None` if the transaction is already
/// open in the partition, or an error.
pub(super) type Verified = BTreeMap<PartitionId, Result<Option<VerificationGuard>, (ErrorCode, Option<String>)>>;

/// The Produce requests that wait for the transaction coordinator.
#[derive(Clone, Debug, Default)]
pub(crate) struct UnverifiedProduces {
    parked: BTreeMap<RequestId, UnverifiedProduce>,
}

/// A Produce request that waits for the verification of its partitions.
#[derive(Clone, Debug)]
pub(crate) struct UnverifiedProduce {
    pub ctx: RequestContext,
    pub request: ProduceRequest,
    pub started: Instant,
    pub verified: Verified,
}

impl UnverifiedProduces {
    /// Verifies the partitions of a request. If the coordinator is not needed for that, appends at once.
    pub(super) fn verify(
        &mut self,
        env: &mut Env,
        replicas: &mut Replicas,
        verifier: &mut Verifier,
        produces: &mut Produces,
        mut parked: UnverifiedProduce,
    ) -> Served {
        let support = support(parked.ctx.api_version);
        // The handler has reported the checks already.
        let access = &mut env.access(&parked.ctx);
        let batches = transactional_batches(env, access, &parked.ctx, &parked.request).unwrap_or_default();
        let is_needed = support.adds_partitions() || env.settings.flag("transaction.partition.verification.enable");
        let mut partitions = Vec::new();
        let mut producer = None;
        for batch in batches.into_iter().filter(|_| is_needed) {
            let result = begin_verification(env, replicas, batch.id, batch.producer, batch.base_sequence, support);
            if let Ok(Some(_)) = result {
                partitions.push((batch.topic, batch.id.partition));
                producer = Some(batch.producer);
            }
            parked.verified.insert(batch.id, result.map_err(|error| (error, None)));
        }
        let Some((producer_id, producer_epoch)) = producer else {
            return produce(env, replicas, produces, access, parked.ctx, &parked.request, &parked.verified);
        };
        let request = parked.ctx.id;
        let transactional_id = parked.request.transactional_id.clone().unwrap_or_default();
        self.parked.insert(request, parked);
        env.set_blocking(request, true);
        verifier
            .verify(env, Verification { request, transactional_id, producer_id, producer_epoch, support, partitions });
        Served::Parked
    }

    /// Appends the verified batches, or retries the verification.
    pub fn resume(
        &mut self,
        env: &mut Env,
        replicas: &mut Replicas,
        produces: &mut Produces,
        request: RequestId,
        unverified: Unverified,
    ) {
        let Some(mut parked) = self.parked.remove(&request) else { return };
        let support = support(parked.ctx.api_version);
        // The coordinator is still completing the previous transaction. Waiting here is usually faster than a client
        // retry.
        let is_concurrent = unverified.values().any(|error| *error == ErrorCode::ConcurrentTransactions);
        if support.adds_partitions() && is_concurrent && env.now.since(parked.started) < verification_retry_timeout(env)
        {
            let backoff = env.settings.millis("add.partitions.to.txn.retry.backoff.ms");
            env.set_timer(env.now + backoff, Timer::Request(request));
            self.parked.insert(request, parked);
            return;
        }
        for ((topic, partition), error) in unverified {
            let Some(topic) = env.metadata.topic_id(&topic) else { continue };
            parked.verified.insert(PartitionId { topic, partition }, Err(append_error(error, support)));
        }
        let access = &mut env.access(&parked.ctx);
        let served = produce(env, replicas, produces, access, parked.ctx, &parked.request, &parked.verified);
        env.set_blocking(request, false);
        env.finish_request(request, served);
    }

    pub fn retry(
        &mut self,
        env: &mut Env,
        replicas: &mut Replicas,
        verifier: &mut Verifier,
        produces: &mut Produces,
        request: RequestId,
    ) {
        let Some(mut parked) = self.parked.remove(&request) else { return };
        parked.verified.clear();
        match self.verify(env, replicas, verifier, produces, parked) {
            Served::Parked => {}
            served => {
                env.set_blocking(request, false);
                env.finish_request(request, served);
            }
        }
    }

    /// Drops a request whose connection is closed.
    pub fn drop_request(&mut self, request: RequestId) {
        self.parked.remove(&request);
    }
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
    env: &Env,
    access: &mut Access,
    ctx: &RequestContext,
    request: &ProduceRequest,
) -> Result<Vec<TransactionalBatch>, (ErrorCode, &'static str)> {
    let mut found: Vec<TransactionalBatch> = Vec::new();
    if request.transactional_id.is_none() || !batches_of(request).any(|batch| batch.is_transactional()) {
        return Ok(found);
    }
    for data in &request.topic_data {
        let Ok(topic) = find_topic(env, access, ctx, &data.name, from_wire(data.topic_id)) else { continue };
        let name = &env.metadata.topics[&topic].name;
        for partition in &data.partition_data {
            let records = partition.records.as_deref().unwrap_or_default();
            let Ok(batch) = BatchView::parse(records) else { continue };
            let exists = env.metadata.partition(topic, partition.index).is_some();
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

fn verification_retry_timeout(env: &Env) -> Duration {
    let max_backoff = env.settings.millis("add.partitions.to.txn.retry.backoff.max.ms");
    max_backoff.min(env.settings.millis("request.timeout.ms"))
}

/// Converts a verification error for the Produce response. Most transient errors become NOT_ENOUGH_REPLICAS, which even
/// old clients retry.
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
