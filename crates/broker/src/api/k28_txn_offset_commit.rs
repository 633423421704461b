//! TxnOffsetCommit (key 28): commits offsets of a group as part of a transaction. They take effect when the transaction
//! commits.
//!
//! v2 adds leader epochs, v3 the member, v4 TRANSACTION_ABORTABLE. From v5 on, the request also adds the group's
//! partition to the transaction.

use bytes::Bytes;
use shore_log::VerificationGuard;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::txn_offset_commit_response::{
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use shore_wire::messages::{StrBytes, TxnOffsetCommitRequest, TxnOffsetCommitResponse};

use super::{RequestContext, RequestId, Served, merge_by_key};
use crate::broker::{Broker, Coordinator, Parked, TransactionSupport, Verification};
use crate::group::{Producer, partition_for};

/// A request that waits for the transaction coordinator.
#[derive(Clone, Debug)]
pub(crate) struct UnverifiedOffsets {
    ctx: RequestContext,
    /// Without unknown partitions, whose errors are already in `response`.
    request: TxnOffsetCommitRequest,
    response: TxnOffsetCommitResponse,
    guard: Option<VerificationGuard>,
}

pub(super) fn handle(broker: &mut Broker, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let mut request: TxnOffsetCommitRequest = ctx.decode_detached(&body)?;
    let mut response = TxnOffsetCommitResponse::default();
    for topic in &mut request.topics {
        let id = broker.image.topic_id(&topic.name);
        let name = topic.name.clone();
        // The response has an unknown topic even if it has no partitions.
        if id.is_none() {
            topic_of(&mut response, &name);
        }
        topic.partitions.retain(|partition| {
            let index = partition.partition_index;
            let exists = id.is_some_and(|id| broker.image.partition(id, index).is_some());
            if !exists {
                add_partition(&mut response, &name, index, ErrorCode::UnknownTopicOrPartition);
            }
            exists
        });
    }
    request.topics.retain(|topic| !topic.partitions.is_empty());
    if request.topics.is_empty() {
        return Ok(Served::Response(ctx.encode_response(&adapt_to_version(response, ctx.api_version))));
    }
    let unverified = UnverifiedOffsets { ctx, request, response, guard: None };
    if unverified.request.group_id.is_empty() {
        return Ok(unverified.refuse(ErrorCode::InvalidGroupId));
    }
    Ok(broker.verify_offsets(unverified))
}

impl Broker {
    fn verify_offsets(&mut self, mut parked: UnverifiedOffsets) -> Served {
        let request = &parked.request;
        let version = parked.ctx.api_version;
        let support = match version {
            5.. => TransactionSupport::AddsPartitions,
            4 => TransactionSupport::Abortable,
            _ => TransactionSupport::Old,
        };
        if !support.adds_partitions() && !self.settings.flag("transaction.partition.verification.enable") {
            return self.commit_offsets_in_transaction(parked);
        }
        let partition = partition_for(&request.group_id, self.partition_count(Coordinator::Groups));
        let producer_id = request.producer_id;
        let producer_epoch = request.producer_epoch;
        let guard = self
            .internal_partition(Coordinator::Groups, partition)
            .ok_or(ErrorCode::UnknownTopicOrPartition)
            .and_then(|id| self.begin_verification(id, (producer_id, producer_epoch), -1, support));
        match guard {
            Err(error) => parked.refuse(error),
            // The transaction has already written to this partition.
            Ok(None) => self.commit_offsets_in_transaction(parked),
            Ok(guard) => {
                parked.guard = guard;
                let request = parked.ctx.id;
                let transactional_id = parked.request.transactional_id.clone();
                let partitions = vec![(Coordinator::Groups.topic().into(), partition)];
                self.parked.insert(request, Parked::UnverifiedOffsets(parked));
                self.verify(Verification {
                    request,
                    transactional_id,
                    producer_id,
                    producer_epoch,
                    support,
                    partitions,
                });
                Served::Parked
            }
        }
    }

    /// Continues a request after its verification.
    pub(crate) fn continue_offset_commit(&mut self, request: RequestId, error: Option<ErrorCode>) {
        let Some(Parked::UnverifiedOffsets(parked)) = self.parked.remove(&request) else { return };
        let served = match error {
            Some(error) => parked.refuse(error),
            None => self.commit_offsets_in_transaction(parked),
        };
        self.finish_request(request, served);
    }

    fn commit_offsets_in_transaction(&mut self, parked: UnverifiedOffsets) -> Served {
        let UnverifiedOffsets { ctx, request, response, guard } = parked;
        let now = self.now;
        let wall = self.wall;
        let producer = Producer { id: request.producer_id, epoch: request.producer_epoch, guard };
        self.call_group_coordinator(ctx, |groups, caller, image| {
            groups.commit_offsets_in_transaction(now, wall, caller, (&request, producer), image, response);
        });
        Served::Parked
    }
}

impl UnverifiedOffsets {
    fn refuse(mut self, error: ErrorCode) -> Served {
        refuse_all(&mut self.response, &self.request, response_error(error));
        Served::Response(self.ctx.encode_response(&adapt_to_version(self.response, self.ctx.api_version)))
    }
}

/// The error code of the group coordinator for an error of the log or of the verification.
pub(crate) fn response_error(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::NetworkException => ErrorCode::CoordinatorLoadInProgress,
        other => crate::group::response_error(other),
    }
}

pub(crate) fn refuse_all(response: &mut TxnOffsetCommitResponse, request: &TxnOffsetCommitRequest, error: ErrorCode) {
    for topic in &request.topics {
        for partition in &topic.partitions {
            add_partition(response, &topic.name, partition.partition_index, error);
        }
    }
}

/// Adds the result for a partition. [`adapt_to_version`] merges the results of each topic.
pub(crate) fn add_partition(response: &mut TxnOffsetCommitResponse, name: &StrBytes, partition: i32, error: ErrorCode) {
    let mut result = TxnOffsetCommitResponsePartition::default();
    result.partition_index = partition;
    result.error_code = error.code();
    topic_of(response, name).partitions.push(result);
}

fn topic_of<'a>(response: &'a mut TxnOffsetCommitResponse, name: &StrBytes) -> &'a mut TxnOffsetCommitResponseTopic {
    let topics = &mut response.topics;
    if topics.last().is_none_or(|last| last.name != *name) {
        let mut topic = TxnOffsetCommitResponseTopic::default();
        topic.name = name.clone();
        topics.push(topic);
    }
    topics.last_mut().expect("one was pushed")
}

/// Merges the results of each topic. Before v2, clients do not support COORDINATOR_LOAD_IN_PROGRESS.
pub(crate) fn adapt_to_version(mut response: TxnOffsetCommitResponse, version: i16) -> TxnOffsetCommitResponse {
    response.topics = merge_by_key(
        response.topics,
        |topic| topic.name.clone(),
        |first, mut duplicate| first.partitions.append(&mut duplicate.partitions),
    );
    if version < 2 {
        for partition in response.topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
            if partition.error_code == ErrorCode::CoordinatorLoadInProgress.code() {
                partition.error_code = ErrorCode::CoordinatorNotAvailable.code();
            }
        }
    }
    response
}
