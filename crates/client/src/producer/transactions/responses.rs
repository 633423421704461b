//! Handles the responses of coordinators, with the same decisions as Kafka's `TransactionManager`.

use bytes::Bytes;
use core::time::Duration;
use shore_base::Instant;
use shore_wire::error::ErrorCode;
use shore_wire::messages::{
    AddOffsetsToTxnResponse, AddPartitionsToTxnResponse, EndTxnResponse, InitProducerIdResponse,
    TxnOffsetCommitResponse,
};

use super::super::Producer;
use super::super::identity::ProducerIdentity;
use super::{CoordinatorStep, PartitionStatus, TransactionState, Transactions};
use crate::cluster::TopicPartition;
use crate::coordinator::decode_coordinator;
use crate::error::ClientError;
use crate::network::decode;

/// The backoff before the first partition is added again, while the previous transaction is still ending.
const ADD_PARTITIONS_BACKOFF: Duration = Duration::from_millis(20);

/// How to continue after an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ErrorAction {
    /// Retry after `retry.backoff.ms`.
    Retry,
    /// Find the coordinator again, then retry.
    FindCoordinator,
    /// The transaction has to be aborted.
    Abortable,
    /// The transaction has to be aborted. If the producer cannot get a new epoch, the error is fatal.
    Recoverable,
    /// The producer is not authorized to use its id. The owner may initialize it again.
    NotAuthorized,
    Fatal,
}

fn error_action(step: &CoordinatorStep, code: ErrorCode) -> ErrorAction {
    use CoordinatorStep::*;
    use ErrorCode::*;
    let is_init = matches!(step, InitProducerId | BumpEpoch(..));
    match (code, step) {
        (CoordinatorNotAvailable | NotCoordinator, step) if !step.finds_coordinator() => ErrorAction::FindCoordinator,
        (RequestTimedOut, CommitOffsets(_)) => ErrorAction::FindCoordinator,
        _ if code.is_retriable() => ErrorAction::Retry,
        (TransactionalIdAuthorizationFailed | ClusterAuthorizationFailed, _) if is_init => ErrorAction::NotAuthorized,
        (UnknownProducerId, AddPartitions | AddOffsets(_) | End { .. }) => ErrorAction::Recoverable,
        // Another abort would fail in the same way.
        (TransactionAbortable, End { commit: false, .. }) => ErrorAction::Fatal,
        (TransactionAbortable, _) => ErrorAction::Abortable,
        (GroupAuthorizationFailed, FindGroupCoordinator(_) | AddOffsets(_) | CommitOffsets(_)) => {
            ErrorAction::Abortable
        }
        // In Java this is fatal, but kafkajs can abort.
        (TopicAuthorizationFailed, CommitOffsets(_)) => ErrorAction::Abortable,
        (FencedInstanceId | UnknownMemberId | IllegalGeneration, CommitOffsets(_)) => ErrorAction::Abortable,
        (
            InvalidProducerEpoch
            | ProducerFenced
            | TransactionalIdAuthorizationFailed
            | InvalidTxnState
            | InvalidProducerIdMapping,
            AddPartitions,
        ) => ErrorAction::Fatal,
        // A partition could not be added.
        (_, AddPartitions) => ErrorAction::Abortable,
        _ => ErrorAction::Fatal,
    }
}

impl Producer {
    /// Repeats a step whose connection closed before the response.
    pub(in crate::producer) fn handle_lost_step(&mut self, step: CoordinatorStep) {
        let not_before = self.now + self.config.client.retry_backoff.initial;
        let Some(transactions) = self.finish_step() else { return };
        if !step.finds_coordinator() {
            transactions.rediscover_coordinator(&step, Instant::ZERO);
        }
        transactions.enqueue(step, not_before);
    }

    pub(in crate::producer) fn handle_step_response(&mut self, step: CoordinatorStep, version: i16, frame: Bytes) {
        if self.finish_step().is_none() {
            return;
        }
        let result = match &step {
            CoordinatorStep::FindCoordinator | CoordinatorStep::FindGroupCoordinator(_) => {
                self.handle_coordinator(&step, version, frame)
            }
            CoordinatorStep::InitProducerId | CoordinatorStep::BumpEpoch(..) => {
                self.handle_init_producer_id(&step, version, frame)
            }
            CoordinatorStep::AddPartitions => self.handle_add_partitions(version, frame),
            CoordinatorStep::AddOffsets(_) => self.handle_add_offsets(&step, version, frame),
            CoordinatorStep::CommitOffsets(_) => self.handle_commit_offsets(&step, version, frame),
            CoordinatorStep::End { .. } => self.handle_end(&step, version, frame),
        };
        if let Err(error) = result {
            self.fail_fatally(error);
        }
    }

    /// Records that the step in flight is finished. Returns `None` after a fatal error, when its result no longer
    /// matters.
    fn finish_step(&mut self) -> Option<&mut Transactions> {
        let transactions = self.transactions.as_mut()?;
        transactions.in_flight = false;
        (!matches!(transactions.state, TransactionState::FatalError(_))).then_some(transactions)
    }

    fn handle_coordinator(&mut self, step: &CoordinatorStep, version: i16, frame: Bytes) -> Result<(), ClientError> {
        let (code, node) = decode_coordinator(version, frame)?;
        if code != 0 {
            self.handle_error(step, code);
            return Ok(());
        }
        if let Some(transactions) = &mut self.transactions {
            match step {
                CoordinatorStep::FindGroupCoordinator(_) => transactions.group_coordinator = Some(node),
                _ => transactions.coordinator = Some(node),
            }
        }
        if !self.network.cluster.brokers.contains_key(&node) {
            self.network.refresh_metadata();
        }
        Ok(())
    }

    fn handle_init_producer_id(
        &mut self,
        step: &CoordinatorStep,
        version: i16,
        frame: Bytes,
    ) -> Result<(), ClientError> {
        let response = decode::<InitProducerIdResponse>(version, frame)?;
        if response.error_code != 0 {
            self.handle_error(step, response.error_code);
            return Ok(());
        }
        self.identity = ProducerIdentity::Known { producer_id: response.producer_id, epoch: response.producer_epoch };
        let features = self.network.features;
        if let Some(transactions) = &mut self.transactions {
            transactions.transition_to(TransactionState::Ready);
            if *step == CoordinatorStep::InitProducerId {
                transactions.update_version(features, true);
            }
        }
        self.end_call(Ok(()));
        Ok(())
    }

    fn handle_add_partitions(&mut self, version: i16, frame: Bytes) -> Result<(), ClientError> {
        let response = decode::<AddPartitionsToTxnResponse>(version, frame)?;
        let results = response.results_by_topic_v3_and_below.iter();
        let codes = results.flat_map(|topic| &topic.results_by_partition).map(|result| result.partition_error_code);
        let mut failed = None;
        for code in codes.filter(|code| *code != 0) {
            let is_decisive = ErrorCode::from_code(code).is_none_or(|code| {
                !matches!(error_action(&CoordinatorStep::AddPartitions, code), ErrorAction::Abortable)
                    || code == ErrorCode::TransactionAbortable
            });
            if is_decisive {
                self.handle_error(&CoordinatorStep::AddPartitions, code);
                return Ok(());
            }
            // OPERATION_NOT_ATTEMPTED only means that another partition failed. Report that one's error.
            if failed.is_none_or(|failed| failed == ErrorCode::OperationNotAttempted.code()) {
                failed = Some(code);
            }
        }
        let Some(transactions) = &mut self.transactions else { return Ok(()) };
        match failed {
            Some(code) => self.require_abort(ClientError::from_code(code)),
            None => {
                for status in
                    transactions.partitions.values_mut().filter(|status| **status == PartitionStatus::Requested)
                {
                    *status = PartitionStatus::Added;
                }
                transactions.started = true;
            }
        }
        Ok(())
    }

    fn handle_add_offsets(&mut self, step: &CoordinatorStep, version: i16, frame: Bytes) -> Result<(), ClientError> {
        let response = decode::<AddOffsetsToTxnResponse>(version, frame)?;
        if response.error_code != 0 {
            self.handle_error(step, response.error_code);
        } else if let (Some(transactions), CoordinatorStep::AddOffsets(group)) = (&mut self.transactions, step) {
            transactions.started = true;
            transactions.enqueue(CoordinatorStep::CommitOffsets(group.clone()), Instant::ZERO);
        }
        Ok(())
    }

    fn handle_commit_offsets(&mut self, step: &CoordinatorStep, version: i16, frame: Bytes) -> Result<(), ClientError> {
        let response = decode::<TxnOffsetCommitResponse>(version, frame)?;
        let Some(transactions) = &mut self.transactions else { return Ok(()) };
        let mut retry_code = None;
        for topic in &response.topics {
            for partition in &topic.partitions {
                let tp = TopicPartition::new(topic.name.as_str(), partition.partition_index);
                match ErrorCode::from_code(partition.error_code) {
                    Some(ErrorCode::None) => {
                        transactions.offsets.remove(&tp);
                    }
                    Some(code) if error_action(step, code) == ErrorAction::FindCoordinator => retry_code = Some(code),
                    Some(code) if error_action(step, code) == ErrorAction::Retry => {
                        retry_code = retry_code.or(Some(code))
                    }
                    _ => {
                        transactions.offsets.clear();
                        self.handle_error(step, partition.error_code);
                        return Ok(());
                    }
                }
            }
        }
        match retry_code {
            _ if transactions.offsets.is_empty() => self.end_call(Ok(())),
            Some(code) => self.handle_error(step, code.code()),
            None => self.handle_error(step, ErrorCode::NetworkException.code()),
        }
        Ok(())
    }

    fn handle_end(&mut self, step: &CoordinatorStep, version: i16, frame: Bytes) -> Result<(), ClientError> {
        let response = decode::<EndTxnResponse>(version, frame)?;
        if response.error_code != 0 {
            self.handle_error(step, response.error_code);
            return Ok(());
        }
        if response.producer_id >= 0 {
            self.identity =
                ProducerIdentity::Known { producer_id: response.producer_id, epoch: response.producer_epoch };
        }
        self.finish_transaction();
        Ok(())
    }

    /// Handles an error code in a coordinator's response.
    fn handle_error(&mut self, step: &CoordinatorStep, code: i16) {
        let error = ClientError::from_code(code);
        let Some(code) = ErrorCode::from_code(code) else { return self.fail_fatally(error) };
        let mut backoff = self.config.client.retry_backoff.initial;
        let Some(transactions) = &mut self.transactions else { return };
        let action = error_action(step, code);
        match action {
            ErrorAction::Retry | ErrorAction::FindCoordinator => {
                let is_first = transactions.partitions.values().all(|status| *status != PartitionStatus::Added);
                if code == ErrorCode::ConcurrentTransactions && *step == CoordinatorStep::AddPartitions && is_first {
                    backoff = backoff.min(ADD_PARTITIONS_BACKOFF);
                }
                if action == ErrorAction::FindCoordinator {
                    transactions.rediscover_coordinator(step, Instant::ZERO);
                }
                transactions.enqueue(step.clone(), self.now + backoff);
            }
            ErrorAction::Abortable => self.fail_step(step, error),
            ErrorAction::Recoverable => {
                self.require_abort_or_fail(error.clone());
                self.end_failed_call(step, error);
            }
            ErrorAction::NotAuthorized => {
                self.fail_step(step, error);
                if let Some(transactions) = &mut self.transactions {
                    transactions.transition_to(TransactionState::Uninitialized);
                }
            }
            ErrorAction::Fatal => self.fail_fatally(match code {
                // Old coordinators send INVALID_PRODUCER_EPOCH instead of PRODUCER_FENCED.
                ErrorCode::InvalidProducerEpoch => ClientError::Broker(ErrorCode::ProducerFenced),
                _ => error,
            }),
        }
    }

    fn fail_step(&mut self, step: &CoordinatorStep, error: ClientError) {
        self.require_abort(error.clone());
        self.end_failed_call(step, error);
    }

    fn end_failed_call(&mut self, step: &CoordinatorStep, error: ClientError) {
        if step.ends_call() {
            self.end_call(Err(error));
        }
    }
}
