//! OffsetFetch.

use shore_base::{SmallMap, Uuid};
use shore_wire::error::ErrorCode;
use shore_wire::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use shore_wire::messages::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions, OffsetFetchResponseTopic,
    OffsetFetchResponseTopics,
};
use shore_wire::messages::{self, OffsetFetchRequest, OffsetFetchResponse, StrBytes};

use super::gather::GroupResults;
use super::input::{Caller, ClusterMetadata};
use super::offset_store::StoredOffset;
use super::shard::Shard;
use super::state_machine::GroupCoordinator;
use super::types::Group;
use crate::coordinator::timeline::Versioned;
use crate::security::authorizer::{Access, Operation, Resource};

const GROUP_ERROR_VERSION: i16 = 2;
const LEADER_EPOCH_VERSION: i16 = 5;
pub const BATCH_VERSION: i16 = 8;
pub const TOPIC_ID_VERSION: i16 = 10;

impl GroupCoordinator {
    /// Handles OffsetFetch. `request` has the form of version 8, whatever its version, and contains the names of all
    /// known topics.
    ///
    /// A normal fetch returns offsets whose writes have succeeded. A fetch with `require_stable` returns the newest
    /// offsets and waits for writes in flight.
    pub fn fetch_offsets(
        &mut self,
        caller: &Caller<'_>,
        access: &mut Access,
        request: &OffsetFetchRequest,
        topics: &dyn ClusterMetadata,
    ) {
        let stable = request.require_stable;
        let mut groups = Vec::with_capacity(request.groups.len());
        let mut shards: SmallMap<i32, Vec<usize>> = SmallMap::new();
        for (index, group) in request.groups.iter().enumerate() {
            let allowed = access.check(Operation::Describe, Resource::group(&group.group_id));
            groups.push(match allowed.and_then(|()| self.shard(&group.group_id)) {
                Ok(shard) => {
                    shards.entry(shard.partition).or_default().push(index);
                    shard.fetch(group, access, caller.version, stable, topics)
                }
                Err(error) => group_error(group, error),
            });
        }
        if !stable {
            shards.clear();
        }
        self.gather(caller, GroupResults::Offsets(groups), shards, 0);
    }
}

impl Shard {
    fn fetch(
        &self,
        request: &OffsetFetchRequestGroup,
        access: &mut Access,
        version: i16,
        stable: bool,
        metadata: &dyn ClusterMetadata,
    ) -> OffsetFetchResponseGroup {
        let id = request.group_id.as_str();
        let group = if stable { self.state.groups.latest(id) } else { self.state.groups.committed(id) };
        if let Some(Group::Modern(group)) = group
            && let Err(error) = group.check_offset_fetch(request.member_id.as_deref(), request.member_epoch)
        {
            return group_error(request, error);
        }
        let offsets = VisibleOffsets { shard: self, group: &request.group_id, stable, metadata };
        let uses_ids = version >= TOPIC_ID_VERSION;
        let mut response = OffsetFetchResponseGroup::default();
        response.group_id = request.group_id.clone();
        response.topics = match &request.topics {
            Some(topics) => offsets.of_topics(topics, access, uses_ids),
            None => offsets.all(access, uses_ids),
        };
        response
    }
}

/// The offsets of a group, as one request may see them.
struct VisibleOffsets<'a> {
    shard: &'a Shard,
    group: &'a str,
    /// The value of `require_stable`.
    stable: bool,
    metadata: &'a dyn ClusterMetadata,
}

impl VisibleOffsets<'_> {
    fn all(&self, access: &Access, uses_ids: bool) -> Vec<OffsetFetchResponseTopics> {
        let mut topics = Vec::new();
        for (name, slots) in self.shard.state.offsets.of_group(self.group).into_iter().flatten() {
            if !access.allows(Operation::Describe, Resource::topic(name)) {
                continue;
            }
            let mut topic = OffsetFetchResponseTopics::default();
            topic.name = StrBytes::from(&**name);
            let topic_id = self.metadata.topic_id(name);
            if uses_ids {
                // The response cannot identify a deleted topic.
                let Some(id) = topic_id else { continue };
                topic.topic_id = messages::Uuid::from_bytes(id.0);
            }
            let offset = |(index, slot): (&i32, &Versioned<StoredOffset>)| {
                Some(self.partition(name, *index, Some(self.value(slot, topic_id)?)))
            };
            topic.partitions = slots.entries().iter().filter_map(offset).collect();
            if !topic.partitions.is_empty() {
                topics.push(topic);
            }
        }
        topics
    }

    /// The offsets of the requested partitions. As in Kafka, denied topics and unknown ids come last.
    fn of_topics(
        &self,
        requested: &[OffsetFetchRequestTopics],
        access: &mut Access,
        uses_ids: bool,
    ) -> Vec<OffsetFetchResponseTopics> {
        let stored = self.shard.state.offsets.of_group(self.group);
        let mut topics = Vec::new();
        let mut failed_topics = Vec::new();
        for requested in requested {
            let mut topic = OffsetFetchResponseTopics::default();
            topic.name = requested.name.clone();
            topic.topic_id = requested.topic_id;
            let indexes = requested.partition_indexes.iter().copied();
            let allowed = match uses_ids && requested.name.is_empty() {
                true => Err(ErrorCode::UnknownTopicId),
                false => access.check(Operation::Describe, Resource::topic(&requested.name)),
            };
            if let Err(error) = allowed {
                topic.partitions = indexes.map(|index| no_offset(index, error)).collect();
                failed_topics.push(topic);
                continue;
            }
            let slots = stored.and_then(|topics| topics.get(requested.name.as_str()));
            let requested_id = Some(Uuid(requested.topic_id.to_bytes())).filter(|id| *id != Uuid::ZERO);
            let topic_id = requested_id.or_else(|| self.metadata.topic_id(&requested.name));
            let offset = |index| {
                let slot = slots.and_then(|slots| slots.get(&index));
                self.partition(&requested.name, index, slot.and_then(|slot| self.value(slot, topic_id)))
            };
            topic.partitions = indexes.map(offset).collect();
            topics.push(topic);
        }
        topics.append(&mut failed_topics);
        topics
    }

    /// The offset that the request may see. Hides the offsets of a deleted topic, which are still stored if the write
    /// of their tombstones has failed.
    fn value<'a>(&self, slot: &'a Versioned<StoredOffset>, topic_id: Option<Uuid>) -> Option<&'a StoredOffset> {
        let stored = if self.stable { slot.latest() } else { slot.committed() };
        stored.filter(|stored| stored.belongs_to(topic_id))
    }

    fn partition(&self, topic: &str, index: i32, stored: Option<&StoredOffset>) -> OffsetFetchResponsePartitions {
        // An open transaction may still change the offset. Only clients that require stable offsets get an error.
        if self.stable && self.shard.state.pending.has(self.group, topic, index) {
            return no_offset(index, ErrorCode::UnstableOffsetCommit);
        }
        let mut partition = no_offset(index, ErrorCode::None);
        if let Some(stored) = stored {
            partition.committed_offset = stored.offset;
            partition.committed_leader_epoch = stored.leader_epoch;
            partition.metadata = Some(stored.metadata());
        }
        partition
    }
}

/// Converts the response to the version of the request.
pub(crate) fn adapt_fetch_response(mut response: OffsetFetchResponse, version: i16) -> OffsetFetchResponse {
    for group in &mut response.groups {
        // A group with an error has no topics.
        if version >= GROUP_ERROR_VERSION && group.error_code != ErrorCode::None.code() {
            group.topics.clear();
        }
        for topic in &mut group.topics {
            if version >= TOPIC_ID_VERSION {
                topic.name = StrBytes::default();
            } else {
                topic.topic_id = messages::Uuid::ZERO;
            }
        }
    }
    if version < BATCH_VERSION
        && let Some(group) = std::mem::take(&mut response.groups).into_iter().next()
    {
        if version >= GROUP_ERROR_VERSION {
            response.error_code = group.error_code;
        }
        response.topics = group.topics.into_iter().map(|topic| to_legacy_topic(topic, version)).collect();
    }
    response
}

fn to_legacy_topic(topic: OffsetFetchResponseTopics, version: i16) -> OffsetFetchResponseTopic {
    let translate = |new: OffsetFetchResponsePartitions| {
        let mut partition = OffsetFetchResponsePartition::default();
        partition.partition_index = new.partition_index;
        partition.committed_offset = new.committed_offset;
        if version >= LEADER_EPOCH_VERSION {
            partition.committed_leader_epoch = new.committed_leader_epoch;
        }
        partition.metadata = new.metadata;
        partition.error_code = new.error_code;
        partition
    };
    let mut old = OffsetFetchResponseTopic::default();
    old.name = topic.name;
    old.partitions = topic.partitions.into_iter().map(translate).collect();
    old
}

/// A response with an error for the group. Before version 2 only the partitions have an error field.
pub(crate) fn group_error(request: &OffsetFetchRequestGroup, error: ErrorCode) -> OffsetFetchResponseGroup {
    let mut group = OffsetFetchResponseGroup::default();
    group.group_id = request.group_id.clone();
    group.error_code = error.code();
    for requested in request.topics.iter().flatten() {
        let mut topic = OffsetFetchResponseTopics::default();
        topic.name = requested.name.clone();
        topic.topic_id = requested.topic_id;
        topic.partitions = requested.partition_indexes.iter().map(|index| no_offset(*index, error)).collect();
        group.topics.push(topic);
    }
    group
}

/// Replaces a group's result with an error.
pub(crate) fn fail_group(group: &mut OffsetFetchResponseGroup, error: ErrorCode) {
    group.error_code = error.code();
    for partition in group.topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
        *partition = no_offset(partition.partition_index, error);
    }
}

/// A partition without a committed offset, or with an error.
fn no_offset(index: i32, error: ErrorCode) -> OffsetFetchResponsePartitions {
    let mut partition = OffsetFetchResponsePartitions::default();
    partition.partition_index = index;
    partition.committed_offset = -1;
    partition.committed_leader_epoch = -1;
    partition.metadata = Some(StrBytes::default());
    partition.error_code = error.code();
    partition
}
