//! The steps of a transaction: requests to coordinators, in order of priority.

use std::collections::BTreeMap;

use shore_base::Instant;
use shore_wire::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use shore_wire::messages::txn_offset_commit_request::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic};
use shore_wire::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, EndTxnRequest, FindCoordinatorRequest, InitProducerIdRequest,
    KafkaRequest, StrBytes, TxnOffsetCommitRequest,
};

use super::super::{Producer, Purpose};
use super::{PartitionStatus, Transactions};
use crate::cluster::TopicPartition;
use crate::consumer::GroupMetadata;
use crate::coordinator::{CoordinatorType, find_coordinator};
use crate::error::ClientError;
use crate::network::Target;

/// A step that was not sent yet.
#[derive(Clone, Debug)]
pub(super) struct PendingStep {
    pub step: CoordinatorStep,
    pub not_before: Instant,
}

/// A request to a coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::producer) enum CoordinatorStep {
    FindCoordinator,
    FindGroupCoordinator(StrBytes),
    InitProducerId,
    AddPartitions,
    AddOffsets(GroupMetadata),
    CommitOffsets(GroupMetadata),
    /// EndTxn, in the protocol version that the transaction began with.
    End {
        commit: bool,
        version_2: bool,
    },
    /// InitProducerId with the current id and epoch, to get the next epoch.
    BumpEpoch(i64, i16),
}

impl CoordinatorStep {
    /// Kafka's priorities. Lower values come first.
    pub(super) fn priority(&self) -> u8 {
        match self {
            Self::FindCoordinator | Self::FindGroupCoordinator(_) => 0,
            Self::InitProducerId => 1,
            Self::AddPartitions | Self::AddOffsets(_) | Self::CommitOffsets(_) => 2,
            Self::End { .. } => 3,
            Self::BumpEpoch(..) => 4,
        }
    }

    pub(super) fn finds_coordinator(&self) -> bool {
        matches!(self, Self::FindCoordinator | Self::FindGroupCoordinator(_))
    }

    /// Whether the owner's call fails if this step fails.
    pub(super) fn ends_call(&self) -> bool {
        !self.finds_coordinator() && !matches!(self, Self::AddPartitions)
    }
}

impl Transactions {
    pub(super) fn enqueue(&mut self, step: CoordinatorStep, not_before: Instant) {
        let priority = step.priority();
        let index = self.steps.iter().position(|pending| pending.step.priority() > priority);
        self.steps.insert(index.unwrap_or(self.steps.len()), PendingStep { step, not_before });
    }

    /// Marks the partitions that are not part of the transaction yet as requested, and returns them by topic.
    fn request_partitions(&mut self) -> Vec<AddPartitionsToTxnTopic> {
        let mut topics: Vec<AddPartitionsToTxnTopic> = Vec::new();
        for (tp, status) in self.partitions.iter_mut().filter(|(_, status)| **status != PartitionStatus::Added) {
            *status = PartitionStatus::Requested;
            match topics.last_mut().filter(|topic| *topic.name == *tp.topic) {
                Some(topic) => topic.partitions.push(tp.partition),
                None => {
                    let mut topic = AddPartitionsToTxnTopic::default();
                    topic.name = StrBytes::from(tp.topic.as_str());
                    topic.partitions = vec![tp.partition];
                    topics.push(topic);
                }
            }
        }
        topics
    }

    pub(super) fn coordinator_of(&mut self, step: &CoordinatorStep) -> &mut Option<i32> {
        match step {
            CoordinatorStep::CommitOffsets(_) => &mut self.group_coordinator,
            _ => &mut self.coordinator,
        }
    }

    /// Stops using this broker as a coordinator. The next step that needs that coordinator finds it again.
    pub(in crate::producer) fn forget_coordinator(&mut self, broker: i32) {
        self.coordinator.take_if(|id| *id == broker);
        self.group_coordinator.take_if(|id| *id == broker);
    }

    /// Adds a step that finds the coordinator for another step.
    pub(super) fn rediscover_coordinator(&mut self, step: &CoordinatorStep, not_before: Instant) {
        *self.coordinator_of(step) = None;
        let find = match step {
            CoordinatorStep::CommitOffsets(group) => {
                CoordinatorStep::FindGroupCoordinator(StrBytes::from(group.group_id.as_str()))
            }
            _ => CoordinatorStep::FindCoordinator,
        };
        if !self.steps.iter().any(|pending| pending.step == find) {
            self.enqueue(find, not_before);
        }
    }
}

impl Producer {
    /// Sends a step to its coordinator. Returns false if the step has to wait.
    pub(super) fn send_step(&mut self, step: &CoordinatorStep) -> bool {
        let Some(transactions) = &mut self.transactions else { return false };
        let target = if step.finds_coordinator() {
            self.network.any_ready_target(self.now)
        } else if let Some(id) = *transactions.coordinator_of(step) {
            let target = Target::Broker(id);
            let ready = self.network.ensure_ready_below(self.now, target, self.config.max_in_flight);
            if !ready && self.network.is_failing(target) {
                // Another broker may be the coordinator by now.
                let not_before = self.now + self.config.client.retry_backoff.initial;
                transactions.rediscover_coordinator(step, not_before);
                return true;
            }
            ready.then_some(target)
        } else {
            transactions.rediscover_coordinator(step, Instant::ZERO);
            return true;
        };
        let Some(target) = target else { return false };
        if goes_to_transaction_coordinator(step) {
            let max_version = self.network.version::<InitProducerIdRequest>(target, i16::MAX);
            transactions.coordinator_can_bump = max_version.is_some_and(|version| version >= 3);
        }
        transactions.steps.remove(0);
        match self.send_step_request(target, step) {
            Ok(()) => {
                if let Some(transactions) = &mut self.transactions {
                    transactions.in_flight = true;
                }
            }
            Err(error) => self.fail_fatally(error),
        }
        true
    }

    fn send_step_request(&mut self, target: Target, step: &CoordinatorStep) -> Result<(), ClientError> {
        let Some(transactions) = &mut self.transactions else { return Ok(()) };
        let id = transactions.id();
        let (producer_id, producer_epoch) = self.identity.known().unwrap_or((-1, -1));
        match step {
            CoordinatorStep::FindCoordinator => {
                self.send_find_coordinator(target, step, CoordinatorType::Transaction, id)
            }
            CoordinatorStep::FindGroupCoordinator(group) => {
                let group = group.clone();
                self.send_find_coordinator(target, step, CoordinatorType::Group, group)
            }
            CoordinatorStep::InitProducerId | CoordinatorStep::BumpEpoch(..) => {
                let mut request = InitProducerIdRequest::default();
                request.transactional_id = Some(id);
                request.transaction_timeout_ms = transactions.timeout.as_millis() as i32;
                if let CoordinatorStep::BumpEpoch(producer_id, epoch) = *step {
                    request.producer_id = producer_id;
                    request.producer_epoch = epoch;
                }
                self.send_request(target, step, &request, 5)
            }
            CoordinatorStep::AddPartitions => {
                let mut request = AddPartitionsToTxnRequest::default();
                request.v3_and_below_transactional_id = id;
                request.v3_and_below_producer_id = producer_id;
                request.v3_and_below_producer_epoch = producer_epoch;
                request.v3_and_below_topics = transactions.request_partitions();
                // Later versions are for brokers only.
                self.send_request(target, step, &request, 3)
            }
            CoordinatorStep::AddOffsets(group) => {
                let mut request = AddOffsetsToTxnRequest::default();
                request.transactional_id = id;
                request.producer_id = producer_id;
                request.producer_epoch = producer_epoch;
                request.group_id = StrBytes::from(group.group_id.as_str());
                self.send_request(target, step, &request, 4)
            }
            CoordinatorStep::CommitOffsets(group) => {
                let mut request = TxnOffsetCommitRequest::default();
                request.transactional_id = id;
                request.producer_id = producer_id;
                request.producer_epoch = producer_epoch;
                request.group_id = StrBytes::from(group.group_id.as_str());
                request.generation_id_or_member_epoch = group.generation;
                request.member_id = StrBytes::from(group.member_id.as_str());
                request.group_instance_id = group.instance_id.as_deref().map(StrBytes::from);
                request.topics = offsets_by_topic(&transactions.offsets);
                let max_version = if transactions.version_2 { 5 } else { 4 };
                self.send_request(target, step, &request, max_version)
            }
            CoordinatorStep::End { commit, version_2 } => {
                let mut request = EndTxnRequest::default();
                request.transactional_id = id;
                request.producer_id = producer_id;
                request.producer_epoch = producer_epoch;
                request.committed = *commit;
                self.send_request(target, step, &request, if *version_2 { 5 } else { 4 })
            }
        }
    }

    fn send_find_coordinator(
        &mut self,
        target: Target,
        step: &CoordinatorStep,
        kind: CoordinatorType,
        id: StrBytes,
    ) -> Result<(), ClientError> {
        let version = self.network.version::<FindCoordinatorRequest>(target, 6).unwrap_or_default();
        self.send_request(target, step, &find_coordinator(kind, id, version), 6)
    }

    fn send_request<M: KafkaRequest>(
        &mut self,
        target: Target,
        step: &CoordinatorStep,
        request: &M,
        max_version: i16,
    ) -> Result<(), ClientError> {
        let version = self.network.version::<M>(target, max_version).ok_or(ClientError::Unsupported(M::NAME))?;
        self.network.send(self.now, target, version, request, Purpose::Transaction(step.clone()))
    }
}

/// Whether the step goes to the transaction coordinator.
fn goes_to_transaction_coordinator(step: &CoordinatorStep) -> bool {
    !step.finds_coordinator() && !matches!(step, CoordinatorStep::CommitOffsets(_))
}

fn offsets_by_topic(offsets: &BTreeMap<TopicPartition, i64>) -> Vec<TxnOffsetCommitRequestTopic> {
    let mut topics: Vec<TxnOffsetCommitRequestTopic> = Vec::new();
    for (tp, offset) in offsets {
        let mut partition = TxnOffsetCommitRequestPartition::default();
        partition.partition_index = tp.partition;
        partition.committed_offset = *offset;
        partition.committed_metadata = Some(StrBytes::from(""));
        match topics.last_mut().filter(|topic| *topic.name == *tp.topic) {
            Some(topic) => topic.partitions.push(partition),
            None => {
                let mut topic = TxnOffsetCommitRequestTopic::default();
                topic.name = StrBytes::from(tp.topic.as_str());
                topic.partitions.push(partition);
                topics.push(topic);
            }
        }
    }
    topics
}
