//! Ending a transaction: by EndTxn, by a new producer, or by a timeout.

use std::sync::Arc;

use shore_wire::error::ErrorCode;
use shore_wire::messages::{EndTxnRequest, EndTxnResponse};

use super::effects::Effects;
use super::init::{error_for_version, init_response};
use super::metadata::{NO_PRODUCER_EPOCH, NO_PRODUCER_ID, TransactionMetadata, TransactionVersion};
use super::output::{Command, TxnResponse};
use super::shard::{FollowUp, Shard};
use super::state::TransactionState;
use super::state_machine::TxnCoordinator;
use crate::request::RequestId;

/// The first version whose clients support PRODUCER_FENCED.
const FENCED_ERROR_VERSION: i16 = 2;
/// The first version in which the epoch is bumped with each transaction, and the response contains the new one.
const EPOCH_BUMP_VERSION: i16 = 5;

/// Why a transaction ends, and which request gets a response.
#[derive(Clone, Copy, Debug)]
pub enum EndCause {
    EndTxn {
        request: RequestId,
        version: i16,
    },
    /// A new producer fences the old one. The request gets CONCURRENT_TRANSACTIONS, and the client retries.
    InitProducerId {
        request: RequestId,
        version: i16,
    },
    Timeout,
}

/// How to handle an EndTxn request.
enum Decision {
    /// Go to `state`, PrepareCommit or PrepareAbort. `is_empty` means that no transaction is open, so that the abort
    /// only bumps the epoch.
    Prepare {
        state: TransactionState,
        is_empty: bool,
    },
    /// The request is a retry, and its transaction has already ended.
    AlreadyDone,
    Reject(ErrorCode),
}

impl TxnCoordinator {
    /// Handles EndTxn.
    pub fn end_txn(&mut self, (request_id, version): (RequestId, i16), request: &EndTxnRequest) {
        let cause = EndCause::EndTxn { request: request_id, version };
        let id = request.transactional_id.as_str();
        let result = if id.is_empty() {
            Err(ErrorCode::InvalidRequest)
        } else {
            self.shard_mut(id).and_then(|(shard, fx)| shard.end(fx, request, version, cause))
        };
        if let Err(error) = result {
            self.fx.reject_end(cause, error);
        }
        self.fx.submit(Command::RefillProducerIds);
    }
}

impl Shard {
    fn end(
        &mut self,
        fx: &mut Effects,
        request: &EndTxnRequest,
        version: i16,
        cause: EndCause,
    ) -> Result<(), ErrorCode> {
        let id: Arc<str> = Arc::from(request.transactional_id.as_str());
        let transaction = self.state.committed(&id).ok_or(ErrorCode::InvalidProducerIdMapping)?;
        let client = if version >= EPOCH_BUMP_VERSION { TransactionVersion::V2 } else { TransactionVersion::V0 };
        let metadata = &transaction.metadata;
        let is_pending = transaction.pending.is_some();
        let decision = if client.bumps_epoch() {
            metadata.end_v2(is_pending, request)
        } else {
            metadata.end_v1(is_pending, request)
        };
        match decision {
            Decision::Reject(error) => return Err(error),
            Decision::AlreadyDone => {
                let producer = client.bumps_epoch().then_some((metadata.producer_id, metadata.producer_epoch));
                fx.respond_end(cause, producer);
            }
            Decision::Prepare { state, is_empty } => {
                let next_producer_id = next_producer_id(fx, metadata, client)?;
                let next = metadata.prepare_end(state, client, next_producer_id, is_empty, fx.now_ms());
                self.propose(fx, &id, next, FollowUp::SendMarkers(cause));
            }
        }
        Ok(())
    }

    /// Aborts the open transaction and bumps the epoch, which fences the producer.
    pub fn fence(&mut self, fx: &mut Effects, id: &Arc<str>, cause: EndCause) {
        let metadata = &self.transaction(id).metadata;
        // Fencing always uses the newest transaction version, whatever the client uses.
        let version = TransactionVersion::V2;
        match next_producer_id(fx, metadata, version) {
            Ok(next_producer_id) => {
                let state = TransactionState::PrepareAbort;
                let next = metadata.prepare_end(state, version, next_producer_id, false, fx.now_ms());
                self.propose(fx, id, next, FollowUp::SendMarkers(cause));
            }
            Err(error) => fx.reject_end(cause, error),
        }
    }

    /// Continues once the Prepare state is in the log: responds to the request, and sends the markers.
    pub fn finish_prepare(&mut self, fx: &mut Effects, id: &Arc<str>, cause: EndCause) {
        let next_producer = self.begin_completion(fx, id);
        let is_v2 = matches!(cause, EndCause::EndTxn { version, .. } if version >= EPOCH_BUMP_VERSION);
        fx.respond_end(cause, is_v2.then_some(next_producer));
        self.send_markers(fx, id);
    }
}

/// A new producer id if `version` bumps the epoch and the current id has no epochs left. Otherwise -1.
fn next_producer_id(
    fx: &mut Effects,
    metadata: &TransactionMetadata,
    version: TransactionVersion,
) -> Result<i64, ErrorCode> {
    if version.bumps_epoch() && metadata.is_epoch_exhausted() {
        fx.shared.producer_ids.take()
    } else {
        Ok(NO_PRODUCER_ID)
    }
}

impl TransactionMetadata {
    /// Validates EndTxn from clients before KIP-890. They keep their epoch between transactions, so the state shows
    /// whether a request is a retry.
    fn end_v1(&self, is_pending: bool, request: &EndTxnRequest) -> Decision {
        if self.producer_id != request.producer_id {
            return Decision::Reject(ErrorCode::InvalidProducerIdMapping);
        }
        if self.producer_epoch != request.producer_epoch {
            return Decision::Reject(ErrorCode::ProducerFenced);
        }
        if is_pending {
            return Decision::Reject(ErrorCode::ConcurrentTransactions);
        }
        match (self.state, request.committed) {
            (TransactionState::Ongoing, commit) => Decision::Prepare { state: prepared(commit), is_empty: false },
            (TransactionState::CompleteCommit, true) | (TransactionState::CompleteAbort, false) => {
                Decision::AlreadyDone
            }
            (TransactionState::PrepareCommit, true) | (TransactionState::PrepareAbort, false) => {
                Decision::Reject(ErrorCode::ConcurrentTransactions)
            }
            _ => Decision::Reject(ErrorCode::InvalidTxnState),
        }
    }

    /// Validates EndTxn from clients with KIP-890. A retry has the epoch before the last bump, a new request the
    /// current epoch. An abort needs no open transaction, because the client may be unsure whether its transaction
    /// began.
    fn end_v2(&self, is_pending: bool, request: &EndTxnRequest) -> Decision {
        use TransactionState::{
            CompleteAbort, CompleteCommit, Dead, Empty, Ongoing, PrepareAbort, PrepareCommit, PrepareEpochFence,
        };
        let epoch = request.producer_epoch;
        let commit = request.committed;
        // The request is a retry, and ending the transaction gave the producer a new id that it has not received yet.
        let is_previous_id =
            self.previous_producer_id == request.producer_id && epoch == i16::MAX - 1 && self.producer_epoch == 0;
        let is_previous_epoch = i32::from(self.producer_epoch) == i32::from(epoch) + 1;
        let is_current = epoch == self.producer_epoch;
        let is_valid_epoch = match self.state {
            Ongoing | Empty | Dead | PrepareEpochFence => is_current,
            PrepareCommit | PrepareAbort => is_previous_epoch,
            CompleteCommit | CompleteAbort => is_previous_epoch || is_previous_id || is_current,
        };
        // Check this before the producer id, which the pending transition may change.
        if is_pending {
            return Decision::Reject(ErrorCode::ConcurrentTransactions);
        }
        if self.producer_id != request.producer_id && !is_previous_id {
            return Decision::Reject(ErrorCode::InvalidProducerIdMapping);
        }
        if !is_valid_epoch {
            return Decision::Reject(ErrorCode::ProducerFenced);
        }
        let is_retry = is_previous_epoch || is_previous_id;
        match (self.state, commit) {
            (Ongoing, commit) => Decision::Prepare { state: prepared(commit), is_empty: false },
            (CompleteCommit, true) | (CompleteAbort, false) if is_retry => Decision::AlreadyDone,
            (CompleteCommit | CompleteAbort, false) if !is_retry => {
                Decision::Prepare { state: PrepareAbort, is_empty: true }
            }
            (Empty, false) => Decision::Prepare { state: PrepareAbort, is_empty: true },
            (PrepareCommit, true) | (PrepareAbort, false) => Decision::Reject(ErrorCode::ConcurrentTransactions),
            _ => Decision::Reject(ErrorCode::InvalidTxnState),
        }
    }
}

const fn prepared(commit: bool) -> TransactionState {
    if commit { TransactionState::PrepareCommit } else { TransactionState::PrepareAbort }
}

impl Effects {
    /// Responds once the outcome is decided. `producer` is the id and epoch for the client's next transaction.
    fn respond_end(&mut self, cause: EndCause, producer: Option<(i64, i16)>) {
        match cause {
            EndCause::EndTxn { request, version } => {
                self.respond(request, end_response(version, ErrorCode::None, producer));
            }
            EndCause::InitProducerId { request, version } => {
                self.respond(request, init_response(version, Err(ErrorCode::ConcurrentTransactions)));
            }
            EndCause::Timeout => {}
        }
    }

    pub fn reject_end(&mut self, cause: EndCause, error: ErrorCode) {
        match cause {
            EndCause::EndTxn { request, version } => self.respond(request, end_response(version, error, None)),
            EndCause::InitProducerId { request, version } => {
                self.respond(request, init_response(version, Err(error)));
            }
            EndCause::Timeout => {}
        }
    }
}

fn end_response(version: i16, error: ErrorCode, producer: Option<(i64, i16)>) -> TxnResponse {
    let mut response = EndTxnResponse::default();
    response.error_code = error_for_version(error, version, FENCED_ERROR_VERSION).code();
    if version >= EPOCH_BUMP_VERSION {
        (response.producer_id, response.producer_epoch) = producer.unwrap_or((NO_PRODUCER_ID, NO_PRODUCER_EPOCH));
    }
    TxnResponse::EndTxn(response)
}
