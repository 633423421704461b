//! Verifies partitions of a transaction before records are appended to them. The broker asks the transaction
//! coordinator whether the partitions are in the transaction, or asks it to add them.

use std::sync::Arc;

use shore_base::Collect;
use shore_log::VerificationGuard;
use shore_wire::error::ErrorCode;
use shore_wire::messages::add_partitions_to_txn_request::{AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction};
use shore_wire::messages::{AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, StrBytes};

use crate::channels::{Destination, Lane};
use crate::coordinator_topic::CoordinatorTopic;
use crate::env::{Env, Notice, Unverified};
use crate::outgoing::{Batcher, Purpose};
use crate::protocol::text;
use crate::replica::PartitionId;
use crate::replica_manager::Replicas;
use crate::request::RequestId;

const VERIFICATION_VERSION: i16 = 5;

#[derive(Clone, Debug, Default)]
pub(crate) struct Verifier {
    /// The queued and in-flight verifications, by the broker id of their transaction coordinator.
    verifications: Batcher<Verification>,
}

/// How far a client supports KIP-890, according to the version of its request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TransactionSupport {
    /// The client adds partitions itself, and does not support TRANSACTION_ABORTABLE.
    Old,
    /// The client adds partitions itself, and supports TRANSACTION_ABORTABLE.
    Abortable,
    /// The broker adds partitions for the client.
    AddsPartitions,
}

impl TransactionSupport {
    pub fn adds_partitions(self) -> bool {
        self == Self::AddsPartitions
    }
}

/// A request that waits for the verification of its partitions.
#[derive(Clone, Debug)]
pub(crate) struct Verification {
    pub request: RequestId,
    pub transactional_id: StrBytes,
    pub producer_id: i64,
    pub producer_epoch: i16,
    pub support: TransactionSupport,
    pub partitions: Vec<(Arc<str>, i32)>,
}

impl Verifier {
    /// Starts a verification. [`Notice::Verified`] follows.
    pub fn verify(&mut self, env: &mut Env, verification: Verification) {
        let leader = CoordinatorTopic::TRANSACTIONS.coordinator_of(&env.metadata, &verification.transactional_id);
        let Some(coordinator) = leader else {
            return finish_verification(env, &verification, verification.fail_all(ErrorCode::CoordinatorNotAvailable));
        };
        let waiting = self.verifications.waiting_for(coordinator);
        // At most one verification per transaction is queued. A newer producer epoch or a retry replaces it.
        if let Some(index) = waiting.iter().position(|other| other.transactional_id == verification.transactional_id) {
            let queued_epoch = waiting[index].producer_epoch;
            if verification.producer_epoch < queued_epoch {
                return finish_verification(env, &verification, verification.fail_all(ErrorCode::InvalidProducerEpoch));
            }
            let error = if queued_epoch < verification.producer_epoch {
                ErrorCode::InvalidProducerEpoch
            } else {
                ErrorCode::NetworkException
            };
            let replaced = std::mem::replace(&mut waiting[index], verification);
            finish_verification(env, &replaced, replaced.fail_all(error));
        } else {
            waiting.push(verification);
        }
        self.send_next(env, coordinator);
    }

    fn send_next(&mut self, env: &mut Env, coordinator: i32) {
        let Some(verifications) = self.verifications.take_next(coordinator) else { return };
        let mut request = AddPartitionsToTxnRequest::default();
        request.transactions = verifications.iter().map(Verification::to_wire).collect();
        let to = (Destination::Node(coordinator), Lane::Verification);
        env.send(to, VERIFICATION_VERSION, &request, Purpose::Verification { coordinator });
        self.verifications.start(coordinator, verifications);
    }

    /// Continues the verified requests. Without a readable response, all partitions fail with NETWORK_EXCEPTION and the
    /// producers retry.
    pub fn handle_response(&mut self, env: &mut Env, coordinator: i32, response: Option<AddPartitionsToTxnResponse>) {
        let verifications = self.verifications.finish(coordinator);
        let results = response.unwrap_or_default().results_by_transaction;
        for verification in verifications {
            let mut unverified = verification.fail_all(ErrorCode::NetworkException);
            let result = results.iter().find(|result| result.transactional_id == verification.transactional_id);
            for topic in result.iter().flat_map(|result| &result.topic_results) {
                let name: Arc<str> = topic.name.as_str().into();
                for partition in &topic.results_by_partition {
                    let key = (name.clone(), partition.partition_index);
                    match ErrorCode::from_code(partition.partition_error_code) {
                        Some(ErrorCode::None) => {
                            unverified.remove(&key);
                        }
                        error => {
                            let error = error.unwrap_or(ErrorCode::UnknownServerError);
                            unverified.insert(key, verification.supported_error(error));
                        }
                    }
                }
            }
            finish_verification(env, &verification, unverified);
        }
        self.send_next(env, coordinator);
    }
}

/// Begins to verify a transaction of a producer (id and epoch) in a partition. Returns the guard that the append
/// needs after [`Verifier::verify`], or `None` if the transaction is already open in the partition.
pub(super) fn begin_verification(
    env: &Env,
    replicas: &mut Replicas,
    id: PartitionId,
    (producer_id, producer_epoch): (i64, i16),
    base_sequence: i32,
    support: TransactionSupport,
) -> Result<Option<VerificationGuard>, ErrorCode> {
    replicas.leader_partition(env, id)?;
    let partition = replicas.get_mut_in_memory(id).ok_or(ErrorCode::NotLeaderOrFollower)?;
    let adds_partitions = support.adds_partitions();
    partition
        .log
        .begin_verification(producer_id, producer_epoch, base_sequence, adds_partitions, env.wall)
        .map_err(|error| error.code)
}

/// Continues the request with the verified partitions.
fn finish_verification(env: &mut Env, verification: &Verification, unverified: Unverified) {
    env.notify(Notice::Verified { request: verification.request, unverified });
}

impl Verification {
    fn fail_all(&self, error: ErrorCode) -> Unverified {
        self.partitions.iter().map(|partition| (partition.clone(), error)).collect_map()
    }

    /// Replaces errors that the client does not support.
    fn supported_error(&self, error: ErrorCode) -> ErrorCode {
        match error {
            ErrorCode::ProducerFenced => ErrorCode::InvalidProducerEpoch,
            ErrorCode::TransactionAbortable if self.support == TransactionSupport::Old => ErrorCode::InvalidTxnState,
            other => other,
        }
    }

    fn to_wire(&self) -> AddPartitionsToTxnTransaction {
        let mut transaction = AddPartitionsToTxnTransaction::default();
        transaction.transactional_id = self.transactional_id.clone();
        transaction.producer_id = self.producer_id;
        transaction.producer_epoch = self.producer_epoch;
        transaction.verify_only = !self.support.adds_partitions();
        for (topic, partition) in &self.partitions {
            match transaction.topics.iter_mut().find(|existing| existing.name.as_str() == &**topic) {
                Some(existing) => existing.partitions.push(*partition),
                None => {
                    let mut new_topic = AddPartitionsToTxnTopic::default();
                    new_topic.name = text(topic);
                    new_topic.partitions.push(*partition);
                    transaction.topics.push(new_topic);
                }
            }
        }
        transaction
    }
}
