//! DeleteGroups and OffsetDelete.

use std::collections::BTreeSet;

use shore_base::SmallMap;
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::delete_groups_response::DeletableGroupResult;
use shore_wire::messages::offset_delete_request::OffsetDeleteRequestTopic;
use shore_wire::messages::offset_delete_response::{OffsetDeleteResponsePartition, OffsetDeleteResponseTopic};
use shore_wire::messages::{DeleteGroupsRequest, OffsetDeleteRequest, OffsetDeleteResponse, StrBytes};
use shore_wire::records::group::GroupRecord;

use super::classic::ClassicGroup;
use super::classic::state::StateName;
use super::copy_string;
use super::effects::Effects;
use super::event::GroupEvent;
use super::expire::propose_tombstones;
use super::gather::GroupResults;
use super::input::{Caller, ClusterMetadata};
use super::modern::share_state::StateChange;
use super::response::GroupResponse;
use super::shard::{FollowUp, Proposal, Shard};
use super::state_machine::GroupCoordinator;
use super::types::Group;
use crate::security::authorizer::{Access, Operation, Resource};

impl GroupCoordinator {
    /// Handles DeleteGroups. A group that is named twice gets one result.
    pub fn delete_groups(
        &mut self,
        caller: &Caller<'_>,
        access: &mut Access,
        request: &DeleteGroupsRequest,
        metadata: &dyn ClusterMetadata,
    ) {
        let mut seen = BTreeSet::new();
        let mut results: Vec<DeletableGroupResult> = Vec::new();
        let mut shards: SmallMap<i32, Vec<usize>> = SmallMap::new();
        let mut tombstones: SmallMap<i32, Vec<GroupRecord>> = SmallMap::new();
        let mut share_groups = Vec::new();
        let mut denied = Vec::new();
        for id in request.groups_names.iter().filter(|id| seen.insert(id.as_str())) {
            if let Err(error) = access.check(Operation::Delete, Resource::group(id)) {
                denied.push(message!(DeletableGroupResult { group_id: id.as_str().into(), error_code: error.code() }));
                continue;
            }
            let deleted = self.shard(id).and_then(|shard| {
                if shard.state.groups.latest(id.as_str()).is_some_and(Group::is_share_group) {
                    shard.state.idle_share_group(id).map_err(|error| error.code)?;
                    share_groups.push((id, results.len()));
                    return Ok(());
                }
                shards.entry(shard.partition).or_default().push(results.len());
                shard.add_group_tombstones(id, tombstones.entry(shard.partition).or_default())
            });
            let mut result = DeletableGroupResult::default();
            // The response waits for a write. A slice would keep the request's whole frame in memory until then.
            result.group_id = StrBytes::from(id.as_str());
            result.error_code = deleted.err().map_or(0, ErrorCode::code);
            results.push(result);
        }
        results.append(&mut denied);
        for (partition, tombstones) in tombstones {
            if let Some(shard) = self.shards.get_mut(&partition) {
                propose_tombstones(shard, &mut self.fx, &tombstones);
            }
        }
        self.gather(caller, GroupResults::Deletions(results), shards, share_groups.len());
        for (id, index) in share_groups {
            let then = FollowUp::Gather { request: caller.request, groups: vec![index] };
            self.delete_share_state(id, StateChange::DeleteGroup, then, metadata);
        }
    }

    pub fn delete_offsets(
        &mut self,
        caller: &Caller<'_>,
        access: &mut Access,
        request: &OffsetDeleteRequest,
        topics: &dyn ClusterMetadata,
    ) {
        let error = if request.group_id.is_empty() {
            ErrorCode::InvalidGroupId
        } else {
            match self.shard_mut(&request.group_id) {
                Ok((shard, fx)) => return shard.delete_offsets(fx, caller, access, request, topics),
                Err(error) => error,
            }
        };
        self.fx.respond(caller.request, error_response(error));
    }
}

impl Shard {
    /// Adds the tombstones for a group and its offsets. The group's own tombstone is the last, so that a deletion that
    /// was written only in part can be repeated.
    fn add_group_tombstones(&self, id: &StrBytes, tombstones: &mut Vec<GroupRecord>) -> Result<(), ErrorCode> {
        let group = self.state.groups.latest(id.as_str()).ok_or(ErrorCode::GroupIdNotFound)?;
        if !group.is_empty() {
            return Err(ErrorCode::NonEmptyGroup);
        }
        for (topic, partition, _) in self.state.offsets.iter_group(group.id()) {
            tombstones.push(offset_tombstone(group.id(), topic, partition));
        }
        for (topic, partition) in self.state.pending.of_group(group.id()) {
            if self.state.offsets.latest(group.id(), topic, partition).is_none() {
                tombstones.push(offset_tombstone(group.id(), topic, partition));
            }
        }
        tombstones.extend(group.tombstones());
        Ok(())
    }

    fn delete_offsets(
        &mut self,
        fx: &mut Effects,
        caller: &Caller<'_>,
        access: &mut Access,
        request: &OffsetDeleteRequest,
        metadata: &dyn ClusterMetadata,
    ) {
        let group = self.state.groups.latest(request.group_id.as_str()).ok_or(ErrorCode::GroupIdNotFound);
        let group = match group.and_then(|group| group.check_offset_delete().map(|()| group)) {
            Ok(group) => group,
            Err(error) => return fx.respond(caller.request, error_response(error)),
        };
        let mut records = Vec::new();
        // As in Kafka, topics that are denied or have missing partitions come first.
        let mut topics = Vec::new();
        let mut complete = Vec::new();
        for requested in &request.topics {
            if let Err(error) = access.check(Operation::Read, Resource::topic(&requested.name)) {
                let partitions = requested.partitions.iter().map(|it| result(it.partition_index, error)).collect();
                topics.push(message!(OffsetDeleteResponseTopic { name: requested.name.as_str().into(), partitions }));
                continue;
            }
            let (topic, all_exist) = self.add_offset_tombstones(group, requested, metadata, &mut records);
            if !all_exist {
                topics.push(topic);
            } else if !topic.partitions.is_empty() {
                complete.push(topic);
            }
        }
        topics.append(&mut complete);
        let mut response = OffsetDeleteResponse::default();
        response.topics = topics;
        if !records.is_empty() {
            let partitions = records.len() as u32;
            fx.emit(|| GroupEvent::OffsetsDeleted { group: copy_string(&request.group_id), partitions });
        }
        let follow_up = FollowUp::Respond {
            request: caller.request,
            response: GroupResponse::OffsetDelete(response),
            on_failure: |_, error| error_response(error),
        };
        self.propose(fx, Proposal { records, follow_up });
    }

    /// Adds tombstones for the offsets of one topic. Returns the topic's result, and whether the topic and all its
    /// partitions exist.
    fn add_offset_tombstones(
        &self,
        group: &Group,
        requested: &OffsetDeleteRequestTopic,
        metadata: &dyn ClusterMetadata,
        records: &mut Vec<GroupRecord>,
    ) -> (OffsetDeleteResponseTopic, bool) {
        let name = requested.name.as_str();
        let subscribed = group.is_subscribed_to(name);
        let mut missing = Vec::new();
        let mut existing = Vec::new();
        for partition in &requested.partitions {
            let index = partition.partition_index;
            if !metadata.has_partition(name, index) {
                missing.push(result(index, ErrorCode::UnknownTopicOrPartition));
            } else if subscribed {
                existing.push(result(index, ErrorCode::GroupSubscribedToTopic));
            } else {
                if self.state.offsets.latest(group.id(), name, index).is_some()
                    || self.state.pending.has(group.id(), name, index)
                {
                    records.push(offset_tombstone(group.id(), name, index));
                }
                existing.push(result(index, ErrorCode::None));
            }
        }
        let all_exist = missing.is_empty() && metadata.topic_id(name).is_some();
        missing.append(&mut existing);
        let mut topic = OffsetDeleteResponseTopic::default();
        topic.name = StrBytes::from(name);
        topic.partitions = missing;
        (topic, all_exist)
    }
}

impl ClassicGroup {
    /// Checks that offsets may be deleted: either the group is empty, or its members are consumers, whose subscriptions
    /// show which offsets they need.
    pub fn check_offset_delete(&self) -> Result<(), ErrorCode> {
        if self.is(StateName::Empty) || self.uses_consumer_protocol() { Ok(()) } else { Err(ErrorCode::NonEmptyGroup) }
    }
}

pub(super) fn offset_tombstone(group: &str, topic: &str, partition: i32) -> GroupRecord {
    GroupRecord::OffsetCommit { group: group.into(), topic: topic.into(), partition, value: None }
}

fn result(index: i32, error: ErrorCode) -> OffsetDeleteResponsePartition {
    let mut result = OffsetDeleteResponsePartition::default();
    result.partition_index = index;
    result.error_code = error.code();
    result
}

fn error_response(error: ErrorCode) -> GroupResponse {
    let mut response = OffsetDeleteResponse::default();
    response.error_code = error.code();
    GroupResponse::OffsetDelete(response)
}
