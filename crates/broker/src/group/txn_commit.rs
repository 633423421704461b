//! TxnOffsetCommit, and the markers that end its transactions.

use std::sync::Arc;

use shore_base::Uuid;
use shore_wire::error::ErrorCode;
use shore_wire::messages::txn_offset_commit_response::{
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use shore_wire::messages::{StrBytes, TxnOffsetCommitRequest, TxnOffsetCommitResponse};
use shore_wire::records::group::{GroupRecord, OffsetCommitValue};

use super::classic::ClassicGroup;
use super::classic::state::StateName;
use super::commit::add_record;
use super::copy_string;
use super::effects::Effects;
use super::event::GroupEvent;
use super::input::{Caller, ClusterMetadata};
use super::response::GroupResponse;
use super::shard::{FollowUp, Shard};
use super::state_machine::{Command, GroupCoordinator};
use crate::coordinator::{Marker, Producer};
use crate::protocol::merge_by_key;
use crate::request::RequestId;

impl GroupCoordinator {
    /// Handles TxnOffsetCommit. `request` has only partitions that exist. `response` already has the errors of the
    /// unknown partitions.
    pub fn commit_offsets_in_transaction(
        &mut self,
        caller: &Caller<'_>,
        request: &TxnOffsetCommitRequest,
        producer: Producer,
        topics: &dyn ClusterMetadata,
        mut response: TxnOffsetCommitResponse,
    ) {
        match self.shard_mut(&request.group_id) {
            Ok((shard, fx)) => shard.commit_in_transaction(fx, caller, request, producer, topics, response),
            Err(error) => {
                refuse_all(&mut response, request, error);
                self.fx.respond(caller.request, group_response(response, caller.version));
            }
        }
    }

    /// Writes the marker that ends a transaction in a partition of `__consumer_offsets`.
    /// [`Command::MarkerWritten`] reports the result.
    pub fn complete_transaction(&mut self, partition: i32, marker: Marker, request: RequestId, slot: usize) {
        let follow_up = FollowUp::MarkerWritten { request, slot };
        match self.shards.get_mut(&partition).filter(|shard| !shard.is_loading) {
            Some(shard) => Arc::make_mut(shard).write_marker(&mut self.fx, marker, follow_up),
            None => {
                // The transaction coordinator retries this error.
                let result = Err(ErrorCode::NotLeaderOrFollower);
                self.fx.submit(Command::MarkerWritten { request, slot, result });
            }
        }
    }
}

impl Shard {
    fn commit_in_transaction(
        &mut self,
        fx: &mut Effects,
        caller: &Caller<'_>,
        request: &TxnOffsetCommitRequest,
        producer: Producer,
        topics: &dyn ClusterMetadata,
        mut response: TxnOffsetCommitResponse,
    ) {
        let allowed = match self.state.groups.latest(request.group_id.as_str()) {
            Some(group) => group.check_txn_commit(request, topics),
            // The client does not use group membership. The commit creates the group.
            None if request.generation_id_or_member_epoch < 0 => Ok(()),
            None => Err(ErrorCode::IllegalGeneration),
        };
        if let Err(error) = allowed {
            refuse_all(&mut response, request, error);
            return fx.respond(caller.request, group_response(response, caller.version));
        }
        let records = commit_records(fx, request, topics, &mut response);
        let partitions = records.len() as u32;
        fx.emit(|| GroupEvent::OffsetsPending {
            group: copy_string(&request.group_id),
            producer_id: producer.id,
            partitions,
        });
        let response = group_response(response, caller.version);
        let follow_up = FollowUp::Respond { request: caller.request, response, on_failure: add_write_error };
        self.write(fx, records, Some(producer), follow_up);
    }
}

impl ClassicGroup {
    /// Checks that the client may commit: members of the current generation may, in any state of the group, and clients
    /// that send no member information, as before version 3.
    pub fn check_txn_commit(&self, request: &TxnOffsetCommitRequest) -> Result<(), ErrorCode> {
        let generation = request.generation_id_or_member_epoch;
        let instance = request.group_instance_id.as_deref();
        if generation < 0 && self.is(StateName::Empty) {
            return Ok(());
        }
        if generation >= 0 || !request.member_id.is_empty() || instance.is_some() {
            self.validate_member(&request.member_id, instance)?;
            if generation != self.generation {
                return Err(ErrorCode::IllegalGeneration);
            }
        }
        Ok(())
    }
}

fn commit_records(
    fx: &Effects,
    request: &TxnOffsetCommitRequest,
    topics: &dyn ClusterMetadata,
    response: &mut TxnOffsetCommitResponse,
) -> Vec<GroupRecord> {
    let mut records = Vec::new();
    for topic in &request.topics {
        for partition in &topic.partitions {
            let value = OffsetCommitValue {
                offset: partition.committed_offset,
                leader_epoch: partition.committed_leader_epoch,
                metadata: partition.committed_metadata.clone().unwrap_or_default(),
                commit_timestamp: fx.wall.as_millis(),
                expire_timestamp: -1,
                // Apache Kafka stores no id here, so its offsets can pass to a new topic with the same name.
                topic_id: topics.topic_id(&topic.name).unwrap_or(Uuid::ZERO),
            };
            let index = partition.partition_index;
            let error = add_record(fx, &mut records, (&request.group_id, &topic.name, index), value);
            add_partition(response, &topic.name, index, error);
        }
    }
    records
}

fn group_response(response: TxnOffsetCommitResponse, version: i16) -> GroupResponse {
    GroupResponse::TxnOffsetCommit(adapt_txn_commit_response(response, version))
}

/// Reports a failed write for all partitions that have no other error.
fn add_write_error(response: GroupResponse, error: ErrorCode) -> GroupResponse {
    let GroupResponse::TxnOffsetCommit(mut response) = response else { return response };
    for partition in response.topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
        if partition.error_code == ErrorCode::None.code() {
            partition.error_code = error.code();
        }
    }
    GroupResponse::TxnOffsetCommit(response)
}

/// Merges the results of each topic. Before v2, clients do not support COORDINATOR_LOAD_IN_PROGRESS.
pub(crate) fn adapt_txn_commit_response(
    mut response: TxnOffsetCommitResponse,
    version: i16,
) -> TxnOffsetCommitResponse {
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

pub(crate) fn refuse_all(response: &mut TxnOffsetCommitResponse, request: &TxnOffsetCommitRequest, error: ErrorCode) {
    for topic in &request.topics {
        for partition in &topic.partitions {
            add_partition(response, &topic.name, partition.partition_index, error);
        }
    }
}

/// Adds the result for a partition. [`adapt_txn_commit_response`] merges the results of each topic.
pub(crate) fn add_partition(response: &mut TxnOffsetCommitResponse, name: &StrBytes, partition: i32, error: ErrorCode) {
    let mut result = TxnOffsetCommitResponsePartition::default();
    result.partition_index = partition;
    result.error_code = error.code();
    topic_of(response, name).partitions.push(result);
}

pub(crate) fn topic_of<'a>(
    response: &'a mut TxnOffsetCommitResponse,
    name: &StrBytes,
) -> &'a mut TxnOffsetCommitResponseTopic {
    let topics = &mut response.topics;
    if topics.last().is_none_or(|last| last.name != *name) {
        let mut topic = TxnOffsetCommitResponseTopic::default();
        topic.name = name.clone();
        topics.push(topic);
    }
    topics.last_mut().expect("one was pushed")
}
