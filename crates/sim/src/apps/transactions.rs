//! The transactions of a simulated application: when it begins one, and how it ends it.

use std::collections::VecDeque;

use shore_app::{ActorEvent, TransactionStep, TransactionsSnapshot};
use shore_base::{Duration, Instant, Random};
use shore_client::{
    ClientError, GroupMetadata, Producer, TopicPartition, TransactionCall, TransactionError, TransactionState,
};
use shore_engine::action::syntax::{Fields, Line, ParseActionError};
use shore_engine::action::values::Percent;

use super::spec::{check_timeout, settings};

#[derive(Clone)]
pub(crate) struct TransactionDriver {
    pub spec: TransactionSpec,
    random: Random,
    /// The call whose result the application waits for.
    pending_call: Option<TransactionCall>,
    /// The group and the offsets of the last call to [`Self::send_offsets`].
    sent_offsets: (String, Vec<(TopicPartition, i64)>),
    /// The transaction will be aborted on purpose, once all its records are in the log.
    will_abort: bool,
    /// The number of records in the open transaction, or else in the last one.
    pub records: u64,
    pub committed: u64,
    pub aborted: u64,
    has_failed: bool,
}

/// Whether the application can send records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Readiness {
    /// The producer has not finished its last call.
    Waiting,
    /// `open` if there is a transaction. Otherwise the application must begin one.
    Ready { open: bool },
    /// The producer can no longer be used.
    Failed,
}

impl TransactionDriver {
    pub fn new(spec: TransactionSpec, seed: u64) -> Self {
        let random = Random::stream(seed, "transactions");
        Self {
            spec,
            random,
            pending_call: None,
            sent_offsets: Default::default(),
            will_abort: false,
            records: 0,
            committed: 0,
            aborted: 0,
            has_failed: false,
        }
    }

    /// Requests a producer id if there is none, and aborts a failed transaction.
    pub fn prepare(&mut self, producer: &mut Producer, now: Instant, events: &mut VecDeque<ActorEvent>) -> Readiness {
        let state = producer.transaction_state().cloned().unwrap_or(TransactionState::Uninitialized);
        match state {
            _ if self.pending_call.is_some() => return Readiness::Waiting,
            TransactionState::Ready => return Readiness::Ready { open: false },
            TransactionState::InTransaction if self.will_abort => {
                if producer.unfinished() == 0 {
                    self.abort(producer, now, events);
                }
            }
            TransactionState::InTransaction => return Readiness::Ready { open: true },
            TransactionState::FatalError(error) => {
                if !core::mem::replace(&mut self.has_failed, true) {
                    events.push_back(ActorEvent::Transaction(TransactionStep::Fatal { error: error.to_string() }));
                }
                return Readiness::Failed;
            }
            TransactionState::Uninitialized => {
                let result = producer.init_transactions(now);
                self.track_call(TransactionCall::Init, result, events);
            }
            TransactionState::AbortableError(_) => self.abort(producer, now, events),
            TransactionState::Initializing | TransactionState::Committing | TransactionState::Aborting => {}
        }
        Readiness::Waiting
    }

    pub fn snapshot(&self, producer: &Producer) -> TransactionsSnapshot {
        TransactionsSnapshot {
            transactional_id: self.spec.id.clone(),
            state: producer.transaction_state().cloned().unwrap_or(TransactionState::Uninitialized),
            records: self.records,
            committed: self.committed,
            aborted: self.aborted,
        }
    }

    /// Whether the producer has failed for good or is still initializing, so that it has no transaction to end.
    pub fn can_close(&self) -> bool {
        self.has_failed || self.pending_call == Some(TransactionCall::Init)
    }

    /// When the application must run next, and why. `next` is the time of its next record.
    pub fn next_wake(
        &self,
        producer: &Producer,
        stopping: bool,
        next: Option<(Instant, &'static str)>,
    ) -> Option<(Instant, &'static str)> {
        const NOW: Option<(Instant, &str)> = Some((Instant::ZERO, "a transaction continues"));
        if producer.is_closing() || self.pending_call.is_some() {
            return None;
        }
        match producer.transaction_state()? {
            TransactionState::InTransaction if self.will_abort && producer.unfinished() > 0 => None,
            TransactionState::InTransaction if self.will_abort => NOW,
            TransactionState::Ready | TransactionState::InTransaction if !stopping => next,
            TransactionState::Ready | TransactionState::InTransaction => NOW,
            TransactionState::AbortableError(_) | TransactionState::Uninitialized => NOW,
            TransactionState::FatalError(_) if !self.has_failed => NOW,
            _ => None,
        }
    }

    pub fn begin(&mut self, producer: &mut Producer, now: Instant, events: &mut VecDeque<ActorEvent>) {
        self.records = 0;
        match producer.begin_transaction(now) {
            Ok(()) => events.push_back(ActorEvent::Transaction(TransactionStep::Began)),
            Err(error) => events.push_back(ActorEvent::Problem(error.to_string())),
        }
    }

    /// Commits the transaction, or aborts it on purpose in [`TransactionSpec::abort_percent`] of the cases.
    pub fn commit_or_abort(&mut self, producer: &mut Producer, now: Instant, events: &mut VecDeque<ActorEvent>) {
        if self.random.percent(self.spec.abort_percent.into()) {
            self.will_abort = true;
            producer.flush(now);
        } else {
            self.commit(producer, now, events);
        }
    }

    fn commit(&mut self, producer: &mut Producer, now: Instant, events: &mut VecDeque<ActorEvent>) {
        let result = producer.commit_transaction(now);
        self.track_end_call(TransactionCall::Commit, result, TransactionStep::Committing, events);
    }

    pub fn abort(&mut self, producer: &mut Producer, now: Instant, events: &mut VecDeque<ActorEvent>) {
        let error = producer.transaction_state().and_then(TransactionState::error).map(ToString::to_string);
        let result = producer.abort_transaction(now);
        self.track_end_call(TransactionCall::Abort, result, TransactionStep::Aborting { error }, events);
    }

    fn track_end_call(
        &mut self,
        call: TransactionCall,
        result: Result<(), TransactionError>,
        step: TransactionStep,
        events: &mut VecDeque<ActorEvent>,
    ) {
        self.will_abort = false;
        if result.is_ok() {
            events.push_back(ActorEvent::Transaction(step));
        }
        self.track_call(call, result, events);
    }

    pub fn send_offsets(
        &mut self,
        producer: &mut Producer,
        now: Instant,
        offsets: Vec<(TopicPartition, i64)>,
        group: GroupMetadata,
        events: &mut VecDeque<ActorEvent>,
    ) {
        self.sent_offsets = (group.group_id.clone(), offsets.clone());
        let result = producer.send_offsets_to_transaction(now, offsets, group);
        self.track_call(TransactionCall::SendOffsets, result, events);
    }

    fn track_call(
        &mut self,
        call: TransactionCall,
        result: Result<(), TransactionError>,
        events: &mut VecDeque<ActorEvent>,
    ) {
        match result {
            Ok(()) => self.pending_call = Some(call),
            // `prepare` recovers from the error, based on the producer's state.
            Err(error) => events.push_back(ActorEvent::Problem(error.to_string())),
        }
    }

    /// Handles the result of a call. Returns the event to report.
    pub fn handle_result(
        &mut self,
        producer: &Producer,
        call: TransactionCall,
        result: Result<(), ClientError>,
    ) -> ActorEvent {
        self.pending_call = None;
        ActorEvent::Transaction(match (call, result) {
            (call, Err(error)) => TransactionStep::Failed { call, error: error.to_string() },
            (TransactionCall::Init, Ok(())) => {
                let (producer_id, epoch) = producer.producer_id().unwrap_or((-1, -1));
                TransactionStep::Ready { producer_id, epoch }
            }
            (TransactionCall::SendOffsets, Ok(())) => {
                let (group, offsets) = core::mem::take(&mut self.sent_offsets);
                let offsets = offsets.into_iter().map(|(at, offset)| (at.topic, at.partition, offset)).collect();
                TransactionStep::OffsetsSent { group, offsets }
            }
            (TransactionCall::Commit, Ok(())) => {
                self.committed += 1;
                TransactionStep::Committed
            }
            (TransactionCall::Abort, Ok(())) => {
                self.aborted += 1;
                TransactionStep::Aborted
            }
        })
    }
}

settings! {
    /// How a client uses transactions.
    pub struct TransactionSpec {
        /// If two producers use the same id, the newer one fences the older.
        id: String = String::new(),
        /// The number of records in each transaction.
        records: u32 = 5 => usual "transaction-records",
        /// The percentage of transactions that are aborted on purpose.
        abort_percent: u32 = 0 => usual "transaction-aborts" as Percent,
        timeout: Duration = Duration::from_secs(60) => usual "transaction-timeout",
    }
}

impl TransactionSpec {
    pub fn new(id: impl Into<String>) -> Self {
        Self { id: id.into(), ..Self::default() }
    }

    pub(super) fn check(&self) -> Result<(), String> {
        check_timeout("transaction-timeout", self.timeout)
    }
}
