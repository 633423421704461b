//! Transactions: the calls of the owner, and the requests to coordinators that carry them out. The counterpart of
//! Kafka's `TransactionManager`.
//!
//! One request to a coordinator is in flight at a time, and no records are sent meanwhile. A transaction ends when all
//! its records have a result. With `transaction.version` 2, brokers add a partition to the transaction when they
//! receive its records, and each transaction ends with a new epoch. Before version 2, the producer adds partitions
//! itself, and requests a new epoch only after errors.

mod calls;
mod responses;
mod state;
mod steps;

use std::collections::BTreeMap;

use core::time::Duration;
use shore_base::Instant;
use shore_wire::error::ErrorCode;
use shore_wire::messages::StrBytes;

use super::{Producer, ProducerEvent};
use crate::cluster::TopicPartition;
use crate::error::ClientError;
use crate::network::Features;
pub use state::{TransactionCall, TransactionError, TransactionState};
pub(super) use steps::CoordinatorStep;
use steps::PendingStep;

#[derive(Clone, Debug)]
pub(super) struct Transactions {
    id: StrBytes,
    timeout: Duration,
    state: TransactionState,
    /// The call that has not finished.
    pub call: Option<TransactionCall>,
    /// The next steps, ordered by priority and then by age.
    steps: Vec<PendingStep>,
    in_flight: bool,
    coordinator: Option<i32>,
    group_coordinator: Option<i32>,
    /// The partitions of the transaction.
    partitions: BTreeMap<TopicPartition, PartitionStatus>,
    /// Offsets to commit in the transaction, without those that are confirmed.
    offsets: BTreeMap<TopicPartition, i64>,
    /// Whether the transaction may have begun on the coordinator, so that the producer has to send EndTxn.
    started: bool,
    /// Whether the producer requests a new epoch after the transaction.
    bump_after_end: bool,
    /// Whether `transaction.version` is 2 or newer, as of `features_epoch`.
    version_2: bool,
    features_epoch: i64,
    /// Whether the coordinator bumps epochs on request (InitProducerId version 3).
    coordinator_can_bump: bool,
}

/// Whether a partition is part of the transaction: Pending -> Requested -> Added.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PartitionStatus {
    Pending,
    Requested,
    Added,
}

impl Transactions {
    pub fn new(id: &str, timeout: Duration) -> Self {
        Self {
            id: StrBytes::from(id),
            timeout,
            state: TransactionState::Uninitialized,
            call: None,
            steps: Vec::new(),
            in_flight: false,
            coordinator: None,
            group_coordinator: None,
            partitions: BTreeMap::new(),
            offsets: BTreeMap::new(),
            started: false,
            bump_after_end: false,
            version_2: false,
            features_epoch: -1,
            coordinator_can_bump: false,
        }
    }

    pub fn id(&self) -> StrBytes {
        self.id.clone()
    }

    /// Whether brokers add partitions when they receive records (KIP-890).
    pub fn adds_implicitly(&self) -> bool {
        self.version_2
    }

    pub fn has_partition(&self, topic: &str, partition: i32) -> bool {
        self.partitions.get(&TopicPartition::new(topic, partition)) == Some(&PartitionStatus::Added)
    }

    pub fn is_completing(&self) -> bool {
        matches!(self.state, TransactionState::Committing | TransactionState::Aborting)
    }

    /// Whether a transaction is open, so that `close` has to end it.
    pub fn is_ongoing(&self) -> bool {
        use TransactionState::*;
        matches!(self.state, InTransaction | Committing | Aborting | AbortableError(_))
    }

    pub fn next_retry(&self) -> Option<Instant> {
        self.steps.first().filter(|_| !self.in_flight).map(|pending| pending.not_before)
    }

    /// Adds a partition that records are sent to.
    pub fn add_partition(&mut self, tp: TopicPartition) {
        if self.version_2 {
            self.partitions.insert(tp, PartitionStatus::Added);
            self.started = true;
        } else {
            self.partitions.entry(tp).or_insert(PartitionStatus::Pending);
        }
    }

    /// Whether the producer has to request a new epoch after an error. With version 2, each EndTxn bumps the epoch.
    fn needs_epoch_bump(&self) -> bool {
        self.coordinator_can_bump && !self.version_2
    }

    fn transition_to(&mut self, next: TransactionState) {
        assert!(self.state.can_transition_to(&next), "{:?} cannot become {next:?}", self.state);
        self.state = next;
    }
}

impl Producer {
    /// Sends the next step to its coordinator. Returns true while records have to wait.
    pub(super) fn pump_transactions(&mut self) -> bool {
        self.abort_on_close();
        loop {
            let Some(transactions) = &mut self.transactions else { return false };
            if transactions.in_flight {
                return true;
            }
            match transactions.state.clone() {
                TransactionState::FatalError(error) => {
                    self.fail_all(&error);
                    return true;
                }
                TransactionState::AbortableError(error) => self.fail_unsent(&error),
                TransactionState::Aborting => self.fail_unsent(&ClientError::Aborted),
                _ => {}
            }
            let Some(pending) = self.next_step() else { return false };
            if pending.not_before > self.now {
                return true;
            }
            if !self.send_step(&pending.step) {
                return true;
            }
        }
    }

    /// Aborts the open transaction when the producer is closed, as in Java's producer.
    fn abort_on_close(&mut self) {
        let features = self.network.features;
        let Some(transactions) = self.transactions.as_mut().filter(|_| self.closing && self.unfinished == 0) else {
            return;
        };
        let idle = transactions.call.is_none() && transactions.steps.is_empty() && !transactions.in_flight;
        if idle && transactions.is_ongoing() && !transactions.is_completing() {
            transactions.begin_abort(features);
            transactions.call = Some(TransactionCall::Abort);
        }
    }

    /// The next step. EndTxn waits until all records have a result.
    fn next_step(&mut self) -> Option<PendingStep> {
        loop {
            let unfinished = self.unfinished > 0;
            let transactions = self.transactions.as_mut()?;
            let has_new = transactions.partitions.values().any(|status| *status == PartitionStatus::Pending);
            let is_add_partitions = |pending: &PendingStep| pending.step == CoordinatorStep::AddPartitions;
            if has_new && transactions.state.error().is_none() && !transactions.steps.iter().any(is_add_partitions) {
                transactions.enqueue(CoordinatorStep::AddPartitions, Instant::ZERO);
            }
            let pending = transactions.steps.first()?.clone();
            let is_end = matches!(pending.step, CoordinatorStep::End { .. });
            if is_end && unfinished {
                return None;
            }
            if let TransactionState::AbortableError(error) = &transactions.state
                && !pending.step.finds_coordinator()
            {
                // The transaction is going to be aborted, so the step is not needed.
                let error = error.clone();
                transactions.steps.remove(0);
                if pending.step.ends_call() {
                    self.end_call(Err(error));
                }
                continue;
            }
            if is_end && !transactions.started {
                transactions.steps.remove(0);
                self.finish_transaction();
                continue;
            }
            return Some(pending);
        }
    }

    /// Updates the transaction after a batch failed or a record could not be sent.
    pub(super) fn handle_failed_send(&mut self, error: &ClientError) {
        use ErrorCode::*;
        const FATAL: [ErrorCode; 5] = [
            ClusterAuthorizationFailed,
            TransactionalIdAuthorizationFailed,
            ProducerFenced,
            UnsupportedVersion,
            InvalidProducerIdMapping,
        ];
        let Some(transactions) = &mut self.transactions else { return };
        let fatal = error.code().is_some_and(|code| FATAL.contains(&code));
        if fatal || matches!(error, ClientError::Unsupported(_)) {
            return self.fail_fatally(error.clone());
        }
        if transactions.needs_epoch_bump() && !transactions.is_completing() {
            transactions.bump_after_end = true;
        }
        self.require_abort(error.clone());
    }

    /// Fails the steps that wait for a connection, after a login has failed. As in Java this is fatal, except that the
    /// owner may repeat `init_transactions`.
    pub(super) fn fail_waiting_steps(&mut self, error: &ClientError) {
        let Some(transactions) = &mut self.transactions else { return };
        if transactions.in_flight || transactions.steps.is_empty() {
            return;
        }
        if transactions.call != Some(TransactionCall::Init) {
            return self.fail_fatally(error.clone());
        }
        transactions.steps.clear();
        transactions.transition_to(TransactionState::Uninitialized);
        self.end_call(Err(error.clone()));
    }

    /// Updates the transaction after sequence numbers of a partition went missing.
    pub(super) fn handle_sequence_gap(&mut self) {
        self.require_abort_or_fail(ClientError::Timeout("an acknowledgement of sent records"));
    }

    /// Requires an abort if the producer can get a new epoch. Otherwise the error is fatal.
    fn require_abort_or_fail(&mut self, error: ClientError) {
        let Some(transactions) = &mut self.transactions else { return };
        if !transactions.coordinator_can_bump && !transactions.version_2 {
            return self.fail_fatally(error);
        }
        transactions.bump_after_end |= transactions.needs_epoch_bump();
        self.require_abort(error);
    }

    fn require_abort(&mut self, error: ClientError) {
        let Some(transactions) = &mut self.transactions else { return };
        // A transaction that is being aborted needs no second abort.
        if !matches!(transactions.state, TransactionState::Aborting | TransactionState::FatalError(_)) {
            transactions.transition_to(TransactionState::AbortableError(error));
        }
    }

    fn fail_fatally(&mut self, error: ClientError) {
        let Some(transactions) = &mut self.transactions else { return };
        transactions.transition_to(TransactionState::FatalError(error.clone()));
        transactions.steps.clear();
        self.end_call(Err(error));
    }

    fn end_call(&mut self, result: Result<(), ClientError>) {
        if let Some(call) = self.transactions.as_mut().and_then(|transactions| transactions.call.take()) {
            self.events.push_back(ProducerEvent::Transaction { call, result });
        }
    }

    /// Finishes the transaction. With `bump_after_end`, the producer requests a new epoch first.
    fn finish_transaction(&mut self) {
        let identity = self.identity.known();
        let Some(transactions) = &mut self.transactions else { return };
        let bump = core::mem::take(&mut transactions.bump_after_end);
        transactions.started = false;
        transactions.partitions.clear();
        // After an abort, the next transaction must not commit offsets that were never sent.
        transactions.offsets.clear();
        if let (true, Some((producer_id, epoch))) = (bump, identity) {
            transactions.transition_to(TransactionState::Initializing);
            transactions.enqueue(CoordinatorStep::BumpEpoch(producer_id, epoch), Instant::ZERO);
        } else {
            transactions.transition_to(TransactionState::Ready);
            self.end_call(Ok(()));
        }
    }
}

impl Transactions {
    fn begin_abort(&mut self, features: Features) {
        self.transition_to(TransactionState::Aborting);
        self.partitions.retain(|_, status| *status != PartitionStatus::Pending);
        self.enqueue_end(false, features);
    }

    fn enqueue_end(&mut self, commit: bool, features: Features) {
        // The transaction ends with the protocol version that it began with.
        let version_2 = self.version_2;
        self.update_version(features, false);
        self.enqueue(CoordinatorStep::End { commit, version_2 }, Instant::ZERO);
    }

    /// Updates `transaction.version` if these features are newer.
    fn update_version(&mut self, features: Features, at_init: bool) {
        if self.features_epoch >= features.epoch {
            return;
        }
        self.features_epoch = features.epoch;
        let before = core::mem::replace(&mut self.version_2, features.transaction_version >= 2);
        if !at_init && !before && self.version_2 {
            // Partitions that were added with the old protocol must not count for the new one.
            self.bump_after_end = true;
        }
    }
}
