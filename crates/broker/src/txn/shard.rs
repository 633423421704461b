//! The transactional ids of one partition of `__transaction_state`, and their transitions.

use std::collections::BTreeSet;
use std::sync::Arc;

use shore_wire::error::ErrorCode;

use super::add::AddRequest;
use super::effects::Effects;
use super::end::EndCause;
use super::event::TxnEvent;
use super::init::init_response;
use super::metadata::TransactionMetadata;
use super::state::TransactionState;
use crate::coordinator;
use crate::coordinator::timeline::{TimelineMap, Versioned};
use crate::request::RequestId;

pub type Shard = coordinator::Shard<Transactions>;

/// The state of one partition of `__transaction_state`, by transactional id.
pub type Transactions = TimelineMap<Arc<str>, Versioned<Transaction>>;

/// A transactional id and its current transaction, if any.
#[derive(Clone, Debug)]
pub struct Transaction {
    pub metadata: TransactionMetadata,
    /// The next state, while a record or the markers for it are being written.
    pub pending: Option<TransactionState>,
    pub completion: Option<Completion>,
}

/// The completion of a transaction, while its markers are being written.
#[derive(Clone, Debug)]
pub struct Completion {
    /// The metadata to write once all partitions have their marker.
    pub next: TransactionMetadata,
    /// Partitions whose marker failed and must be sent again.
    pub retry: BTreeSet<(Arc<str>, i32)>,
}

/// What a write in flight changes.
#[derive(Clone, Debug)]
pub enum Change {
    Transition(Transition),
    /// These transactional ids are deleted.
    Expiry(Vec<Arc<str>>),
}

#[derive(Clone, Debug)]
pub struct Transition {
    id: Arc<str>,
    /// `None` if the transactional id is new.
    from: Option<TransactionState>,
    next: TransactionMetadata,
    follow_up: FollowUp,
}

/// What happens when a transition succeeds or fails.
#[derive(Clone, Debug)]
pub enum FollowUp {
    RespondInit {
        request: RequestId,
        version: i16,
    },
    RespondAdd(AddRequest),
    /// Respond to the request that ends the transaction, and send the markers.
    SendMarkers(EndCause),
    /// If the write fails, try it again: the markers are already written.
    RetryCompletion,
}

impl Transaction {
    pub fn new(metadata: TransactionMetadata) -> Self {
        Self { metadata, pending: None, completion: None }
    }
}

impl Shard {
    /// A transactional id that is known to exist.
    pub fn transaction(&self, id: &str) -> &Transaction {
        self.state.committed(id).expect("a known transactional id")
    }

    /// Writes the record of a transition. When the write succeeds, the transition takes effect and `follow_up` runs.
    pub fn propose(&mut self, fx: &mut Effects, id: &Arc<str>, next: TransactionMetadata, follow_up: FollowUp) {
        let TransactionMetadata { state, producer_epoch, .. } = self.transaction(id).metadata;
        assert!(state.can_transition_to(next.state), "{id}: {state:?} cannot become {:?}", next.state);
        self.set_pending(id, Some(next.state));
        let records = vec![(id.clone(), Some(next.clone()))];
        let transition = Transition { id: id.clone(), from: (producer_epoch >= 0).then_some(state), next, follow_up };
        self.write(fx, records, None, Change::Transition(transition));
    }

    /// Writes tombstones, which delete the transactional ids when the write succeeds.
    pub fn propose_tombstones(&mut self, fx: &mut Effects, ids: &[Arc<str>]) {
        for id in ids {
            self.set_pending(id, Some(TransactionState::Dead));
        }
        let records = ids.iter().map(|id| (id.clone(), None)).collect();
        self.write(fx, records, None, Change::Expiry(ids.to_vec()));
    }

    pub(super) fn finish_change(&mut self, fx: &mut Effects, change: Change, result: Result<(), ErrorCode>) {
        match (change, result) {
            (Change::Transition(transition), Ok(())) => self.finish_transition(fx, transition),
            (Change::Transition(transition), Err(error)) => self.fail_transition(fx, transition, response_error(error)),
            (Change::Expiry(ids), Ok(())) => {
                for transactional_id in ids {
                    fx.emit(|| TxnEvent::Expired { transactional_id });
                }
            }
            (Change::Expiry(ids), Err(_)) => {
                for id in ids {
                    self.set_pending(&id, None);
                }
            }
        }
    }

    fn finish_transition(&mut self, fx: &mut Effects, transition: Transition) {
        let Transition { id, from, next, follow_up } = transition;
        fx.emit(|| TxnEvent::StateChanged {
            transactional_id: id.clone(),
            from,
            to: next.state,
            producer_id: next.producer_id,
            producer_epoch: next.producer_epoch,
            partitions: next.partitions.values().map(|partitions| partitions.len() as u32).sum(),
        });
        match follow_up {
            FollowUp::RespondInit { request, version } => {
                fx.respond(request, init_response(version, Ok((next.producer_id, next.producer_epoch))));
            }
            FollowUp::RespondAdd(add) => fx.respond_add(add, ErrorCode::None),
            FollowUp::SendMarkers(cause) => self.finish_prepare(fx, &id, cause),
            FollowUp::RetryCompletion => {}
        }
        if next.state == TransactionState::Ongoing {
            fx.schedule_abort();
        }
        fx.schedule_expiry();
    }

    fn fail_transition(&mut self, fx: &mut Effects, transition: Transition, error: ErrorCode) {
        self.set_pending(&transition.id, None);
        match transition.follow_up {
            FollowUp::RespondInit { request, version } => fx.respond(request, init_response(version, Err(error))),
            FollowUp::RespondAdd(add) => fx.respond_add(add, error),
            FollowUp::SendMarkers(cause) => fx.reject_end(cause, error),
            FollowUp::RetryCompletion => self.retry_completion(fx, transition.id, transition.next),
        }
    }

    fn set_pending(&mut self, id: &str, pending: Option<TransactionState>) {
        if let Some(transaction) = self.state.committed_mut(id) {
            transaction.pending = pending;
        }
    }
}

/// The error that clients get for a failed append.
fn response_error(append: ErrorCode) -> ErrorCode {
    match append {
        ErrorCode::UnknownTopicOrPartition
        | ErrorCode::NotEnoughReplicas
        | ErrorCode::NotEnoughReplicasAfterAppend
        | ErrorCode::RequestTimedOut => ErrorCode::CoordinatorNotAvailable,
        ErrorCode::NotLeaderOrFollower | ErrorCode::KafkaStorageError => ErrorCode::NotCoordinator,
        ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => ErrorCode::UnknownServerError,
        other => other,
    }
}
