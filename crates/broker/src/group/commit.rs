//! OffsetCommit.

use shore_base::Uuid;
use shore_wire::error::ErrorCode;
use shore_wire::messages::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use shore_wire::messages::{self, OffsetCommitRequest, OffsetCommitResponse, StrBytes};
use shore_wire::records::group::{GroupRecord, OffsetCommitValue};

use super::classic::ClassicGroup;
use super::classic::state::StateName;
use super::copy_string;
use super::effects::Effects;
use super::event::GroupEvent;
use super::input::Caller;
use super::response::GroupResponse;
use super::shard::{FollowUp, Proposal, Shard};
use super::state_machine::GroupCoordinator;
use crate::protocol::merge_by_key;

/// From this version on, an unknown group gets GROUP_ID_NOT_FOUND.
const GROUP_ID_NOT_FOUND_VERSION: i16 = 9;

pub const TOPIC_ID_VERSION: i16 = 10;

impl GroupCoordinator {
    /// Handles OffsetCommit. `request` has both the name and the id of each topic, whatever its version, and only
    /// partitions that exist. `response` already has the errors of the unknown partitions.
    pub fn commit_offsets(
        &mut self,
        caller: &Caller<'_>,
        request: &OffsetCommitRequest,
        mut response: OffsetCommitResponse,
    ) {
        if request.topics.is_empty() {
            // Nothing is left to commit, so the group is not checked.
            return self.fx.respond(caller.request, group_response(response, caller.version));
        }
        match self.shard_mut(&request.group_id) {
            Ok((shard, fx)) => shard.commit(fx, caller, request, response),
            Err(error) => {
                reject_all(&mut response, request, error);
                self.fx.respond(caller.request, group_response(response, caller.version));
            }
        }
    }
}

impl Shard {
    fn commit(
        &mut self,
        fx: &mut Effects,
        caller: &Caller<'_>,
        request: &OffsetCommitRequest,
        mut response: OffsetCommitResponse,
    ) {
        let allowed = match self.state.groups.latest_mut(request.group_id.as_str()) {
            Some(group) => group.check_commit(fx, request, caller.version),
            // The client does not use group membership. The commit creates the group.
            None if request.generation_id_or_member_epoch < 0 => Ok(()),
            None if caller.version >= GROUP_ID_NOT_FOUND_VERSION => Err(ErrorCode::GroupIdNotFound),
            None => Err(ErrorCode::IllegalGeneration),
        };
        if let Err(error) = allowed {
            reject_all(&mut response, request, error);
            return fx.respond(caller.request, group_response(response, caller.version));
        }
        let records = commit_records(fx, request, &mut response);
        let partitions = records.len() as u32;
        fx.emit(|| GroupEvent::OffsetsCommitted {
            group: copy_string(&request.group_id),
            member: copy_string(&request.member_id),
            partitions,
        });
        let response = group_response(response, caller.version);
        let follow_up = FollowUp::Respond { request: caller.request, response, on_failure: add_write_error };
        self.propose(fx, Proposal { records, follow_up });
    }
}

impl ClassicGroup {
    /// Checks that the client may commit: members of the current generation may, once the assignment is available, and
    /// anyone while the group is empty. A commit keeps the member's session alive.
    pub fn check_commit(&mut self, fx: &mut Effects, request: &OffsetCommitRequest) -> Result<(), ErrorCode> {
        let generation = request.generation_id_or_member_epoch;
        let instance = request.group_instance_id.as_deref();
        if generation < 0 && self.is(StateName::Empty) {
            return Ok(());
        }
        if generation < 0 && request.member_id.is_empty() && instance.is_none() {
            return Err(ErrorCode::UnknownMemberId);
        }
        self.validate_member(&request.member_id, instance)?;
        if generation != self.generation {
            return Err(ErrorCode::IllegalGeneration);
        }
        if self.is(StateName::CompletingRebalance) {
            return Err(ErrorCode::RebalanceInProgress);
        }
        self.reset_session(fx, &request.member_id);
        Ok(())
    }
}

fn commit_records(
    fx: &Effects,
    request: &OffsetCommitRequest,
    response: &mut OffsetCommitResponse,
) -> Vec<GroupRecord> {
    let now = fx.wall.as_millis();
    // -1 means that the broker's retention applies. An overflow wraps, as in Kafka.
    let expire_timestamp =
        if request.retention_time_ms == -1 { -1 } else { now.wrapping_add(request.retention_time_ms) };
    let mut records = Vec::new();
    for topic in &request.topics {
        for partition in &topic.partitions {
            let value = OffsetCommitValue {
                offset: partition.committed_offset,
                leader_epoch: partition.committed_leader_epoch,
                metadata: partition.committed_metadata.clone().unwrap_or_default(),
                commit_timestamp: now,
                expire_timestamp,
                topic_id: Uuid(topic.topic_id.to_bytes()),
            };
            let index = partition.partition_index;
            let error = add_record(fx, &mut records, (&request.group_id, &topic.name, index), value);
            add_commit_result(response, &topic.name, topic.topic_id, index, error);
        }
    }
    records
}

/// Adds the record of a committed offset, unless its metadata is too long.
pub(super) fn add_record(
    fx: &Effects,
    records: &mut Vec<GroupRecord>,
    (group, topic, partition): (&StrBytes, &StrBytes, i32),
    value: OffsetCommitValue,
) -> ErrorCode {
    // `offset.metadata.max.bytes` limits the length of a Java string, which counts UTF-16 units.
    if value.metadata.encode_utf16().count() > fx.config.offset_metadata_max_bytes {
        return ErrorCode::OffsetMetadataTooLarge;
    }
    let group = group.clone();
    let topic = topic.clone();
    records.push(GroupRecord::OffsetCommit { group, topic, partition, value: Some(value) });
    ErrorCode::None
}

fn reject_all(response: &mut OffsetCommitResponse, request: &OffsetCommitRequest, error: ErrorCode) {
    for topic in &request.topics {
        for partition in &topic.partitions {
            add_commit_result(response, &topic.name, topic.topic_id, partition.partition_index, error);
        }
    }
}

/// Adds the result of one partition.
pub(crate) fn add_commit_result(
    response: &mut OffsetCommitResponse,
    name: &StrBytes,
    id: messages::Uuid,
    partition: i32,
    error: ErrorCode,
) {
    let topics = &mut response.topics;
    if topics.last().is_none_or(|last| last.name != *name || last.topic_id != id) {
        let mut topic = OffsetCommitResponseTopic::default();
        // The response waits for a write. A slice would keep the request's whole frame in memory until then.
        topic.name = StrBytes::from(name.as_str());
        topic.topic_id = id;
        topics.push(topic);
    }
    let mut result = OffsetCommitResponsePartition::default();
    result.partition_index = partition;
    result.error_code = error.code();
    topics.last_mut().expect("one was pushed").partitions.push(result);
}

/// Adapts the response to the request's version, which identifies topics by name or by id.
fn group_response(response: OffsetCommitResponse, version: i16) -> GroupResponse {
    GroupResponse::OffsetCommit(adapt_commit_response(response, version))
}

/// Reports a failed write for all partitions that have no other error.
fn add_write_error(response: GroupResponse, error: ErrorCode) -> GroupResponse {
    let GroupResponse::OffsetCommit(mut response) = response else { return response };
    for partition in response.topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
        if partition.error_code == ErrorCode::None.code() {
            partition.error_code = error.code();
        }
    }
    GroupResponse::OffsetCommit(response)
}

/// Merges the results of each topic, and removes the name or the id, whichever the version lacks.
pub(crate) fn adapt_commit_response(mut response: OffsetCommitResponse, version: i16) -> OffsetCommitResponse {
    response.topics = merge_by_key(
        response.topics,
        |topic| (topic.name.clone(), *topic.topic_id.as_bytes()),
        |first, mut duplicate| first.partitions.append(&mut duplicate.partitions),
    );
    for topic in &mut response.topics {
        if version >= TOPIC_ID_VERSION {
            topic.name = Default::default();
        } else {
            topic.topic_id = messages::Uuid::ZERO;
        }
    }
    response
}
