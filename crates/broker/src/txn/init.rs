//! InitProducerId with a transactional id: gives a new producer its id and epoch, and fences the previous producer.

use std::sync::Arc;

use shore_wire::error::ErrorCode;
use shore_wire::messages::{InitProducerIdRequest, InitProducerIdResponse};

use super::effects::Effects;
use super::end::EndCause;
use super::metadata::{NO_PRODUCER_EPOCH, NO_PRODUCER_ID, TransactionMetadata, is_exhausted};
use super::output::TxnResponse;
use super::shard::{FollowUp, Shard, Transaction};
use super::state::TransactionState;
use super::state_machine::TxnCoordinator;
use crate::request::RequestId;

/// The first version whose clients support PRODUCER_FENCED.
const FENCED_ERROR_VERSION: i16 = 4;

impl TxnCoordinator {
    /// Handles InitProducerId.
    pub fn init_producer_id(&mut self, (request_id, version): (RequestId, i16), request: &InitProducerIdRequest) {
        let id = request.transactional_id.as_deref().unwrap_or_default();
        let result = if id.is_empty() {
            Err(ErrorCode::InvalidRequest)
        } else if !(1..=self.fx.config.max_timeout_ms).contains(&request.transaction_timeout_ms) {
            Err(ErrorCode::InvalidTransactionTimeout)
        } else {
            self.shard_mut(id).and_then(|(shard, fx)| shard.init(fx, (request_id, version), id, request))
        };
        if let Err(error) = result {
            self.fx.respond(request_id, init_response(version, Err(error)));
        }
    }
}

impl Shard {
    fn init(
        &mut self,
        fx: &mut Effects,
        (request_id, version): (RequestId, i16),
        id: &str,
        request: &InitProducerIdRequest,
    ) -> Result<(), ErrorCode> {
        let timeout_ms = request.transaction_timeout_ms;
        let now = fx.now_ms();
        let id: Arc<str> = Arc::from(id);
        if self.state.committed(&id).is_none() {
            // As in Kafka, the id keeps its producer id in memory even if its first write fails.
            let metadata = TransactionMetadata::new(fx.shared.producer_ids.take()?, timeout_ms, now);
            self.state.set(&id, Some(Transaction::new(metadata)), None);
        }
        let transaction = self.transaction(&id);
        let metadata = &transaction.metadata;
        // A producer that recovers from an error sends its current id and epoch.
        let expected = (request.producer_id != NO_PRODUCER_ID || request.producer_epoch != NO_PRODUCER_EPOCH)
            .then_some((request.producer_id, request.producer_epoch));
        if transaction.pending.is_some() {
            return Err(ErrorCode::ConcurrentTransactions);
        }
        if expected.is_some_and(|(producer_id, epoch)| !metadata.may_belong_to(producer_id, epoch)) {
            return Err(ErrorCode::ProducerFenced);
        }
        match metadata.state {
            TransactionState::PrepareAbort | TransactionState::PrepareCommit => Err(ErrorCode::ConcurrentTransactions),
            TransactionState::Ongoing => {
                // Abort the open transaction first. The client gets CONCURRENT_TRANSACTIONS and retries.
                self.fence(fx, &id, EndCause::InitProducerId { request: request_id, version });
                Ok(())
            }
            _ => {
                let expected = expected.map(|(_, epoch)| epoch);
                let is_current = expected.is_none_or(|epoch| epoch == metadata.producer_epoch);
                let next = if metadata.is_epoch_exhausted() && is_current {
                    let producer_id = fx.shared.producer_ids.take()?;
                    metadata.rotate_producer_id(producer_id, timeout_ms, now, expected.is_some())
                } else {
                    metadata.increment_epoch(timeout_ms, expected, now)?
                };
                self.propose(fx, &id, next, FollowUp::RespondInit { request: request_id, version });
                Ok(())
            }
        }
    }
}

impl TransactionMetadata {
    /// Whether the request can come from the current producer. The epoch is checked later, when it is bumped. A
    /// producer that used up its epochs may not have received its new id yet.
    fn may_belong_to(&self, producer_id: i64, epoch: i16) -> bool {
        self.producer_epoch == NO_PRODUCER_EPOCH
            || producer_id == self.producer_id
            || (producer_id == self.previous_producer_id && is_exhausted(epoch))
    }
}

/// The response with the producer's id and epoch, or with an error.
pub(super) fn init_response(version: i16, result: Result<(i64, i16), ErrorCode>) -> TxnResponse {
    let mut response = InitProducerIdResponse::default();
    match result {
        Ok((producer_id, epoch)) => {
            response.producer_id = producer_id;
            response.producer_epoch = epoch;
        }
        Err(error) => {
            response.error_code = error_for_version(error, version, FENCED_ERROR_VERSION).code();
            response.producer_id = NO_PRODUCER_ID;
            response.producer_epoch = NO_PRODUCER_EPOCH;
        }
    }
    TxnResponse::InitProducerId(response)
}

/// Clients before `min_version` get INVALID_PRODUCER_EPOCH instead of PRODUCER_FENCED, and handle it in the same way.
pub(super) fn error_for_version(error: ErrorCode, version: i16, min_version: i16) -> ErrorCode {
    if error == ErrorCode::ProducerFenced && version < min_version { ErrorCode::InvalidProducerEpoch } else { error }
}
