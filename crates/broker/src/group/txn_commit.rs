//! TxnOffsetCommit, and the markers that end its transactions.

use std::sync::Arc;

use shore_base::{Instant, Uuid, WallTime};
use shore_wire::error::ErrorCode;
use shore_wire::messages::{TxnOffsetCommitRequest, TxnOffsetCommitResponse};
use shore_wire::records::group::{GroupRecord, OffsetCommitValue};

use super::classic::Group;
use super::commit::add_record;
use super::coordinator::GroupCoordinator;
use super::copy_string;
use super::effects::Effects;
use super::event::GroupEvent;
use super::input::{Caller, Producer, Topics};
use super::output::{GroupMarker, GroupOutput, GroupResponse};
use super::shard::{FollowUp, Proposal, Shard};
use super::state::StateName;
use crate::api::RequestId;
use crate::api::k28_txn_offset_commit::{adapt_to_version, add_partition, refuse_all};

impl GroupCoordinator {
    /// Handles TxnOffsetCommit. `request` has only partitions that exist. `response` contains the results of the
    /// others.
    pub fn commit_offsets_in_transaction(
        &mut self,
        now: Instant,
        wall: WallTime,
        caller: &Caller<'_>,
        (request, producer): (&TxnOffsetCommitRequest, Producer),
        topics: &dyn Topics,
        mut response: TxnOffsetCommitResponse,
    ) {
        self.set_time(now, wall);
        match self.shard_mut(&request.group_id) {
            Ok((shard, fx)) => shard.commit_in_transaction(fx, caller, request, producer, topics, response),
            Err(error) => {
                refuse_all(&mut response, request, error);
                self.fx.respond(caller.request, group_response(response, caller.version));
            }
        }
    }

    /// Writes the marker that ends a transaction in a partition of `__consumer_offsets`. [`MarkerWritten`] reports the
    /// result.
    ///
    /// [`MarkerWritten`]: super::GroupOutput::MarkerWritten
    pub fn complete_transaction(
        &mut self,
        now: Instant,
        wall: WallTime,
        partition: i32,
        marker: GroupMarker,
        (request, slot): (RequestId, usize),
    ) {
        self.set_time(now, wall);
        let follow_up = FollowUp::MarkerWritten { request, slot };
        match self.shards.get_mut(&partition).filter(|shard| !shard.loading) {
            Some(shard) => Arc::make_mut(shard).propose_marker(&mut self.fx, marker, follow_up),
            None => {
                // The transaction coordinator retries this error.
                let result = Err(ErrorCode::NotLeaderOrFollower);
                self.fx.outputs.push_back(GroupOutput::MarkerWritten { request, slot, result });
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
        topics: &dyn Topics,
        mut response: TxnOffsetCommitResponse,
    ) {
        let allowed = match self.groups.get(request.group_id.as_str()) {
            Some(group) => group.check_txn_commit(request),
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
        self.propose_for(fx, Proposal { records, follow_up }, Some(producer));
    }
}

impl Group {
    /// Checks that the client may commit: members of the current generation may, in any state of the group, and clients
    /// that send no member information, as before version 3.
    fn check_txn_commit(&self, request: &TxnOffsetCommitRequest) -> Result<(), ErrorCode> {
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
    topics: &dyn Topics,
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
    GroupResponse::TxnOffsetCommit(adapt_to_version(response, version))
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
