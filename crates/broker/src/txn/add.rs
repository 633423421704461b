//! AddPartitionsToTxn and AddOffsetsToTxn: register the partitions that a transaction writes to.

use std::collections::BTreeSet;
use std::sync::Arc;

use shore_wire::error::ErrorCode;
use shore_wire::messages::add_partitions_to_txn_request::AddPartitionsToTxnTransaction;
use shore_wire::messages::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnResult, AddPartitionsToTxnTopicResult,
};
use shore_wire::messages::{AddOffsetsToTxnResponse, AddPartitionsToTxnResponse};

use super::effects::Effects;
use super::init::error_for_version;
use super::metadata::{Partitions, TransactionMetadata, TransactionVersion};
use super::output::TxnResponse;
use super::shard::{FollowUp, Shard};
use super::state::TransactionState;
use super::state_machine::TxnCoordinator;
use crate::request::RequestId;

/// The first version whose clients support PRODUCER_FENCED.
const FENCED_ERROR_VERSION: i16 = 2;
/// The first version for brokers, which send several transactions in one request.
const BATCH_VERSION: i16 = 4;

/// A request that adds partitions to a transaction.
#[derive(Clone, Copy, Debug)]
pub enum AddRequest {
    /// AddPartitionsToTxn. `slot` is the position of the transaction in the request.
    Partitions { request: RequestId, slot: usize },
    /// AddOffsetsToTxn.
    Offsets { request: RequestId, version: i16 },
}

/// A response that waits for the result of some transactions.
#[derive(Clone, Debug)]
pub struct GatheredAdd {
    version: i16,
    results: Vec<AddPartitionsToTxnResult>,
    /// How many transactions have no result yet.
    results_left: usize,
}

impl TxnCoordinator {
    /// Handles AddPartitionsToTxn. `transactions` is the request in the form of version 4, whatever its version.
    /// `results` has an entry for each transaction: its result if it was already rejected, otherwise `None`.
    pub fn add_partitions(
        &mut self,
        (request, version): (RequestId, i16),
        transactions: &[AddPartitionsToTxnTransaction],
        results: Vec<Option<AddPartitionsToTxnResult>>,
    ) {
        let undecided: Vec<usize> = (0..results.len()).filter(|&slot| results[slot].is_none()).collect();
        let results = results.into_iter().zip(transactions);
        let results = results
            .map(|(result, transaction)| result.unwrap_or_else(|| new_result(transaction, |_, _| ErrorCode::None)));
        let gathered = GatheredAdd { version, results: results.collect(), results_left: undecided.len() };
        if undecided.is_empty() {
            return self.fx.respond(request, gathered.response());
        }
        self.fx.shared.gathered.insert(request, gathered);
        let client = if version >= BATCH_VERSION { TransactionVersion::V2 } else { TransactionVersion::V0 };
        for slot in undecided {
            let transaction = &transactions[slot];
            let add = AddRequest::Partitions { request, slot };
            if transaction.verify_only {
                let result = self.verify(transaction);
                self.fx.set_result(request, slot, result);
                continue;
            }
            let partitions = partitions_of(transaction);
            let producer = (transaction.producer_id, transaction.producer_epoch);
            self.add(&transaction.transactional_id, producer, &partitions, client, add);
        }
    }

    /// Handles AddOffsetsToTxn, which adds a partition of `__consumer_offsets` to the transaction. Only clients before
    /// KIP-890 send it.
    pub fn add_offsets(
        &mut self,
        (request, version): (RequestId, i16),
        transactional_id: &str,
        producer: (i64, i16),
        (topic, partition): (&str, i32),
    ) {
        let partitions = Partitions::from([(Arc::from(topic), BTreeSet::from([partition]))]);
        let add = AddRequest::Offsets { request, version };
        self.add(transactional_id, producer, &partitions, TransactionVersion::V0, add);
    }

    fn add(
        &mut self,
        id: &str,
        producer: (i64, i16),
        partitions: &Partitions,
        client: TransactionVersion,
        add: AddRequest,
    ) {
        let result = if id.is_empty() {
            Err(ErrorCode::InvalidRequest)
        } else {
            self.shard_mut(id).and_then(|(shard, fx)| shard.add(fx, id, producer, partitions, client, add))
        };
        if let Err(error) = result {
            self.fx.respond_add(add, error);
        }
    }

    /// Checks that partitions are part of the transaction. A pending transition does not matter, because the log checks
    /// again when it appends.
    fn verify(&self, transaction: &AddPartitionsToTxnTransaction) -> AddPartitionsToTxnResult {
        let id = transaction.transactional_id.as_str();
        let found = if id.is_empty() {
            Err(ErrorCode::InvalidRequest)
        } else {
            self.shard(id).and_then(|shard| {
                let metadata = &shard.state.committed(id).ok_or(ErrorCode::InvalidProducerIdMapping)?.metadata;
                metadata.check_producer((transaction.producer_id, transaction.producer_epoch))?;
                Ok(metadata)
            })
        };
        result_by_partition(transaction, |topic, partition| match found {
            Ok(metadata) if metadata.has_partition(topic, partition) => ErrorCode::None,
            Ok(_) => ErrorCode::TransactionAbortable,
            Err(error) => error,
        })
    }
}

impl Shard {
    fn add(
        &mut self,
        fx: &mut Effects,
        id: &str,
        producer: (i64, i16),
        partitions: &Partitions,
        client: TransactionVersion,
        add: AddRequest,
    ) -> Result<(), ErrorCode> {
        let id: Arc<str> = Arc::from(id);
        let transaction = self.state.committed(&id).ok_or(ErrorCode::InvalidProducerIdMapping)?;
        let metadata = &transaction.metadata;
        // Check this before the producer id, which the pending transition may change.
        if transaction.pending.is_some() {
            return Err(ErrorCode::ConcurrentTransactions);
        }
        metadata.check_producer(producer)?;
        if metadata.state == TransactionState::Ongoing && metadata.has_partitions(partitions) {
            fx.respond_add(add, ErrorCode::None);
        } else {
            let next = metadata.add_partitions(partitions, client, fx.now_ms());
            self.propose(fx, &id, next, FollowUp::RespondAdd(add));
        }
        Ok(())
    }
}

impl TransactionMetadata {
    fn check_producer(&self, (producer_id, epoch): (i64, i16)) -> Result<(), ErrorCode> {
        if self.producer_id != producer_id {
            return Err(ErrorCode::InvalidProducerIdMapping);
        }
        if self.producer_epoch != epoch {
            return Err(ErrorCode::ProducerFenced);
        }
        if self.state.is_prepared() { Err(ErrorCode::ConcurrentTransactions) } else { Ok(()) }
    }
}

impl Effects {
    /// Responds to a request that adds partitions.
    pub fn respond_add(&mut self, add: AddRequest, error: ErrorCode) {
        match add {
            AddRequest::Offsets { request, version } => {
                let mut response = AddOffsetsToTxnResponse::default();
                response.error_code = error_for_version(error, version, FENCED_ERROR_VERSION).code();
                self.respond(request, TxnResponse::AddOffsetsToTxn(response));
            }
            AddRequest::Partitions { request, slot } => {
                let Some(gathered) = self.shared.gathered.get_mut(&request) else { return };
                let code = error_for_version(error, gathered.version, FENCED_ERROR_VERSION).code();
                let mut result = std::mem::take(&mut gathered.results[slot]);
                for partition in result.topic_results.iter_mut().flat_map(|topic| &mut topic.results_by_partition) {
                    partition.partition_error_code = code;
                }
                self.set_result(request, slot, result);
            }
        }
    }

    fn set_result(&mut self, request: RequestId, slot: usize, result: AddPartitionsToTxnResult) {
        let Some(gathered) = self.shared.gathered.get_mut(&request) else { return };
        gathered.results[slot] = result;
        gathered.results_left -= 1;
        if gathered.results_left == 0
            && let Some(done) = self.shared.gathered.remove(&request)
        {
            self.respond(request, done.response());
        }
    }
}

impl GatheredAdd {
    fn response(self) -> TxnResponse {
        let mut response = AddPartitionsToTxnResponse::default();
        if self.version >= BATCH_VERSION {
            response.results_by_transaction = self.results;
        } else {
            response.results_by_topic_v3_and_below =
                self.results.into_iter().flat_map(|result| result.topic_results).collect();
        }
        TxnResponse::AddPartitionsToTxn(response)
    }
}

fn partitions_of(transaction: &AddPartitionsToTxnTransaction) -> Partitions {
    let mut partitions = Partitions::new();
    for topic in &transaction.topics {
        partitions.entry(Arc::from(topic.name.as_str())).or_default().extend(topic.partitions.iter().copied());
    }
    partitions
}

/// Like [`new_result`], for errors that differ by partition. Topics without partitions are left out.
pub(crate) fn result_by_partition(
    transaction: &AddPartitionsToTxnTransaction,
    error: impl Fn(&str, i32) -> ErrorCode,
) -> AddPartitionsToTxnResult {
    let mut result = new_result(transaction, error);
    result.topic_results.retain(|topic| !topic.results_by_partition.is_empty());
    result
}

/// The result of a transaction, with one error code for each partition in the request.
fn new_result(
    transaction: &AddPartitionsToTxnTransaction,
    error: impl Fn(&str, i32) -> ErrorCode,
) -> AddPartitionsToTxnResult {
    let mut result = AddPartitionsToTxnResult::default();
    result.transactional_id = transaction.transactional_id.clone();
    for topic in &transaction.topics {
        let mut topic_result = AddPartitionsToTxnTopicResult::default();
        topic_result.name = topic.name.clone();
        for &index in &topic.partitions {
            let mut partition = AddPartitionsToTxnPartitionResult::default();
            partition.partition_index = index;
            partition.partition_error_code = error(&topic.name, index).code();
            topic_result.results_by_partition.push(partition);
        }
        result.topic_results.push(topic_result);
    }
    result
}
