//! The transactional ids of one partition of `__transaction_state`, and the writes to it that are in flight.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use shore_wire::error::ErrorCode;
use shore_wire::records::group::TooLong;
use shore_wire::records::transaction::TransactionRecord;

use super::add::AddRequest;
use super::effects::{Effects, Timer};
use super::end::EndCause;
use super::event::TxnEvent;
use super::init::init_response;
use super::metadata::TransactionMetadata;
use super::output::TxnOutput;
use super::state::TransactionState;
use crate::api::RequestId;
use crate::group::{Records, WriteId};

/// One partition of `__transaction_state`.
#[derive(Clone, Debug)]
pub(super) struct Shard {
    pub partition: i32,
    /// The leader epoch of the partition. Markers carry it, so that partitions can reject an old coordinator.
    pub epoch: i32,
    pub loading: bool,
    pub transactions: BTreeMap<Arc<str>, Transaction>,
    /// Writes in flight, oldest first.
    writes: VecDeque<Write>,
}

/// A transactional id and its current transaction, if any.
#[derive(Clone, Debug)]
pub(super) struct Transaction {
    pub metadata: TransactionMetadata,
    /// The next state, while a record or the markers for it are being written.
    pub pending: Option<TransactionState>,
    pub completion: Option<Completion>,
}

/// The completion of a transaction, while its markers are being written.
#[derive(Clone, Debug)]
pub(super) struct Completion {
    /// The metadata to write once all partitions have their marker.
    pub next: TransactionMetadata,
    /// Partitions whose marker failed and must be sent again.
    pub retry: BTreeSet<(Arc<str>, i32)>,
}

/// A write in flight.
#[derive(Clone, Debug)]
struct Write {
    id: WriteId,
    /// The new metadata of each transactional id in the write. `None` deletes the id.
    changes: Vec<(Arc<str>, Option<TransactionMetadata>)>,
    follow_up: FollowUp,
}

/// What happens when a write succeeds or fails.
#[derive(Clone, Debug)]
pub(super) enum FollowUp {
    Nothing,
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
    /// A shard that has to be loaded.
    pub fn new(partition: i32, epoch: i32) -> Self {
        Self { partition, epoch, loading: true, transactions: BTreeMap::new(), writes: VecDeque::new() }
    }

    /// Writes the record of a transition. When the write succeeds, the transition takes effect and `follow_up` runs.
    pub fn propose(&mut self, fx: &mut Effects, id: &Arc<str>, next: TransactionMetadata, follow_up: FollowUp) {
        let transaction = self.transactions.get_mut(id).expect("a transition of a known transactional id");
        let state = transaction.metadata.state;
        assert!(state.can_transition_to(next.state), "{id}: {state:?} cannot become {:?}", next.state);
        transaction.pending = Some(next.state);
        let record = next.record(id);
        self.write(fx, &[record], vec![(id.clone(), Some(next))], follow_up);
    }

    /// Writes tombstones, which delete the transactional ids when the write succeeds.
    pub fn propose_tombstones(&mut self, fx: &mut Effects, ids: &[Arc<str>]) {
        let tombstone =
            |id: &Arc<str>| TransactionRecord::Transaction { transactional_id: (&**id).into(), value: None };
        let records: Vec<TransactionRecord> = ids.iter().map(tombstone).collect();
        for id in ids {
            self.transactions.get_mut(id).expect("an expired transactional id is known").pending =
                Some(TransactionState::Dead);
        }
        self.write(fx, &records, ids.iter().map(|id| (id.clone(), None)).collect(), FollowUp::Nothing);
    }

    fn write(
        &mut self,
        fx: &mut Effects,
        records: &[TransactionRecord],
        changes: Vec<(Arc<str>, Option<TransactionMetadata>)>,
        follow_up: FollowUp,
    ) {
        let id = fx.new_write_id(self.partition);
        let write = Write { id, changes, follow_up };
        match records.iter().map(TransactionRecord::encode).collect::<Result<Records, TooLong>>() {
            Ok(records) => {
                self.writes.push_back(write);
                fx.outputs.push_back(TxnOutput::Append { records, write: id });
            }
            Err(_) => self.fail_write(fx, write, ErrorCode::UnknownServerError),
        }
    }

    /// Applies a committed record. Persistent state changes only here.
    pub fn apply(&mut self, id: Arc<str>, metadata: Option<TransactionMetadata>) {
        match metadata {
            Some(metadata) => {
                self.transactions.insert(id, Transaction::new(metadata));
            }
            None => {
                self.transactions.remove(&id);
            }
        }
    }

    /// Handles the result of a write. A success also applies to all earlier writes, a failure to all later ones.
    pub fn finish_write(&mut self, fx: &mut Effects, write: WriteId, result: Result<(), ErrorCode>) {
        match result {
            Ok(()) => {
                while self.writes.front().is_some_and(|front| front.id <= write) {
                    let Some(done) = self.writes.pop_front() else { break };
                    self.apply_write(fx, done);
                }
            }
            Err(error) => {
                let first = self.writes.partition_point(|earlier| earlier.id < write);
                for failed_write in self.writes.split_off(first) {
                    self.fail_write(fx, failed_write, error);
                }
            }
        }
    }

    fn apply_write(&mut self, fx: &mut Effects, write: Write) {
        for (id, metadata) in &write.changes {
            self.emit_change(fx, id, metadata.as_ref());
            self.apply(id.clone(), metadata.clone());
        }
        let Some((id, Some(metadata))) = write.changes.into_iter().next() else { return };
        match write.follow_up {
            FollowUp::Nothing | FollowUp::RetryCompletion => {}
            FollowUp::RespondInit { request, version } => {
                fx.respond(request, init_response(version, Ok((metadata.producer_id, metadata.producer_epoch))));
            }
            FollowUp::RespondAdd(add) => fx.respond_add(add, ErrorCode::None),
            FollowUp::SendMarkers(cause) => self.finish_prepare(fx, &id, cause),
        }
        if metadata.state == TransactionState::Ongoing {
            fx.schedule_abort();
        }
        fx.schedule_expiry();
    }

    fn fail_write(&mut self, fx: &mut Effects, write: Write, error: ErrorCode) {
        for (id, _) in &write.changes {
            if let Some(transaction) = self.transactions.get_mut(id) {
                transaction.pending = None;
            }
        }
        let error = response_error(error);
        match write.follow_up {
            FollowUp::Nothing => {}
            FollowUp::RespondInit { request, version } => {
                fx.respond(request, init_response(version, Err(error)));
            }
            FollowUp::RespondAdd(add) => fx.respond_add(add, error),
            FollowUp::SendMarkers(cause) => fx.reject_end(cause, error),
            FollowUp::RetryCompletion => {
                if let Some((id, Some(next))) = write.changes.into_iter().next() {
                    self.retry_completion(fx, id, next);
                }
            }
        }
    }

    /// Fails all writes in flight, because this broker no longer leads the partition.
    pub fn unload(mut self, fx: &mut Effects) {
        let partition = self.partition;
        fx.timers.retain(|(_, timer)| match timer {
            Timer::RetryMarkers { partition: owner, .. } => *owner != partition,
            Timer::AbortTimedOut | Timer::ExpireIds => true,
        });
        self.transactions.clear();
        for write in std::mem::take(&mut self.writes) {
            self.fail_write(fx, write, ErrorCode::NotLeaderOrFollower);
        }
    }

    fn emit_change(&self, fx: &mut Effects, id: &Arc<str>, metadata: Option<&TransactionMetadata>) {
        let previous = self.transactions.get(id).map(|transaction| &transaction.metadata);
        fx.emit(|| match metadata {
            Some(next) => TxnEvent::StateChanged {
                transactional_id: id.clone(),
                from: previous.filter(|previous| previous.producer_epoch >= 0).map(|previous| previous.state),
                to: next.state,
                producer_id: next.producer_id,
                producer_epoch: next.producer_epoch,
                partitions: next.partitions.values().map(|partitions| partitions.len() as u32).sum(),
            },
            None => TxnEvent::Expired { transactional_id: id.clone() },
        });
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
