//! The calls of the owner: begin, commit and abort transactions.

use shore_base::Instant;

use super::super::Producer;
use super::{CoordinatorStep, TransactionCall, TransactionError, TransactionState, Transactions};
use crate::cluster::TopicPartition;
use crate::consumer::GroupMetadata;

impl Producer {
    /// Requests the producer id of the `transactional.id`. The coordinator aborts an open transaction of the previous
    /// producer and fences it. An event reports the result.
    pub fn init_transactions(&mut self, now: Instant) -> Result<(), TransactionError> {
        self.call(now, TransactionCall::Init, |transactions| {
            transactions.check_state(&TransactionState::Uninitialized)?;
            transactions.transition_to(TransactionState::Initializing);
            transactions.enqueue(CoordinatorStep::InitProducerId, Instant::ZERO);
            Ok(())
        })
    }

    /// Needs the state [`TransactionState::Ready`]. It sends no request, so no event follows.
    pub fn begin_transaction(&mut self, now: Instant) -> Result<(), TransactionError> {
        self.check_call(now)?;
        let transactions = self.transactions.as_mut().ok_or(TransactionError::NotTransactional)?;
        transactions.check_state(&TransactionState::Ready)?;
        transactions.transition_to(TransactionState::InTransaction);
        Ok(())
    }

    /// Commits a group's offsets as part of the transaction. `offsets` has the next offset of each partition.
    pub fn send_offsets_to_transaction(
        &mut self,
        now: Instant,
        offsets: Vec<(TopicPartition, i64)>,
        group: GroupMetadata,
    ) -> Result<(), TransactionError> {
        self.call(now, TransactionCall::SendOffsets, |transactions| {
            transactions.check_state(&TransactionState::InTransaction)?;
            transactions.offsets.extend(offsets);
            if transactions.version_2 {
                transactions.started = true;
                transactions.enqueue(CoordinatorStep::CommitOffsets(group), Instant::ZERO);
            } else {
                transactions.enqueue(CoordinatorStep::AddOffsets(group), Instant::ZERO);
            }
            Ok(())
        })
    }

    /// Commits the transaction once all its records are acknowledged. An event reports the result.
    pub fn commit_transaction(&mut self, now: Instant) -> Result<(), TransactionError> {
        let features = self.network.features;
        self.call(now, TransactionCall::Commit, |transactions| {
            transactions.check_state(&TransactionState::InTransaction)?;
            transactions.transition_to(TransactionState::Committing);
            transactions.enqueue_end(true, features);
            Ok(())
        })
    }

    /// Aborts the transaction. Unsent records fail, and consumers with `read_committed` skip the others. An event
    /// reports the result.
    pub fn abort_transaction(&mut self, now: Instant) -> Result<(), TransactionError> {
        let features = self.network.features;
        self.call(now, TransactionCall::Abort, |transactions| {
            if !matches!(transactions.state, TransactionState::AbortableError(_)) {
                transactions.check_state(&TransactionState::InTransaction)?;
            }
            transactions.begin_abort(features);
            Ok(())
        })
    }

    /// The state of the producer's transactions, or `None` without a `transactional.id`.
    pub fn transaction_state(&self) -> Option<&TransactionState> {
        self.transactions.as_ref().map(|transactions| &transactions.state)
    }

    /// Checks that the producer can accept a call.
    fn check_call(&mut self, now: Instant) -> Result<(), TransactionError> {
        self.now = now;
        let transactions = self.transactions.as_ref().ok_or(TransactionError::NotTransactional)?;
        match (transactions.call, &transactions.state) {
            _ if self.closing => Err(TransactionError::Closed),
            (_, TransactionState::FatalError(error)) => Err(TransactionError::Fatal(error.clone())),
            (Some(call), _) => Err(TransactionError::Busy(call)),
            _ => Ok(()),
        }
    }

    /// Begins a call whose result is reported by an event.
    fn call(
        &mut self,
        now: Instant,
        call: TransactionCall,
        begin: impl FnOnce(&mut Transactions) -> Result<(), TransactionError>,
    ) -> Result<(), TransactionError> {
        self.check_call(now)?;
        let transactions = self.transactions.as_mut().ok_or(TransactionError::NotTransactional)?;
        if let TransactionState::AbortableError(error) = &transactions.state
            && call != TransactionCall::Abort
        {
            return Err(TransactionError::Abortable(error.clone()));
        }
        begin(transactions)?;
        transactions.call = Some(call);
        self.needs_pump = true;
        Ok(())
    }

    /// Checks that records may be sent now.
    pub(in crate::producer) fn check_send(&self) -> Result<(), TransactionError> {
        let Some(transactions) = &self.transactions else { return Ok(()) };
        match &transactions.state {
            TransactionState::InTransaction => Ok(()),
            TransactionState::AbortableError(error) => Err(TransactionError::Abortable(error.clone())),
            TransactionState::FatalError(error) => Err(TransactionError::Fatal(error.clone())),
            other => Err(TransactionError::State(other.name())),
        }
    }
}

impl Transactions {
    fn check_state(&self, expected: &TransactionState) -> Result<(), TransactionError> {
        if self.state == *expected { Ok(()) } else { Err(TransactionError::State(self.state.name())) }
    }
}
