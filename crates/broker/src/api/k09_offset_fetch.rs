//! OffsetFetch (key 9, versions 0 to 10): returns the committed offsets of groups.
//!
//! v0 used ZooKeeper, which does not exist here. v2 can ask for all topics and has an error for the whole group, v5
//! adds leader epochs, v7 stable offsets, v8 several groups, v9 the requesting member, v10 topic ids.

use bytes::Bytes;
use shore_base::{Instant, Uuid, WallTime};
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use shore_wire::messages::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions, OffsetFetchResponseTopic,
    OffsetFetchResponseTopics,
};
use shore_wire::messages::{self, OffsetFetchRequest, OffsetFetchResponse, StrBytes};

use super::limits::check_repeats;
use super::{GroupRequest, RequestContext, Served, call_group_coordinator};
use crate::broker::Broker;
use crate::group::{Caller, GroupCoordinator, Topics};

const GROUP_ERROR_VERSION: i16 = 2;
const LEADER_EPOCH_VERSION: i16 = 5;
const BATCH_VERSION: i16 = 8;
pub(crate) const TOPIC_ID_VERSION: i16 = 10;

pub(super) fn handle(broker: &mut Broker, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    if ctx.api_version == 0 {
        return Ok(Served::Response(ctx.encode_response(&without_zookeeper(ctx.decode(body)?))));
    }
    call_group_coordinator::<OffsetFetchRequest>(broker, ctx, body)
}

impl GroupRequest for OffsetFetchRequest {
    fn check_limits(&self) -> Result<(), DecodeError> {
        check_repeats(self.groups.iter().map(|group| &group.group_id))?;
        for topics in self.groups.iter().filter_map(|group| group.topics.as_ref()) {
            check_repeats(topics.iter().flat_map(|topic| {
                let name = (topic.name.as_str(), topic.topic_id.to_bytes());
                topic.partition_indexes.iter().map(move |index| (index, name))
            }))?;
        }
        let topics = self.topics.iter().flatten();
        check_repeats(topics.flat_map(|topic| topic.partition_indexes.iter().map(|index| (index, topic.name.as_str()))))
    }

    fn handle(
        mut self,
        groups: &mut GroupCoordinator,
        now: Instant,
        wall: WallTime,
        caller: &Caller<'_>,
        topics: &dyn Topics,
    ) {
        if caller.version < BATCH_VERSION {
            self.groups = vec![as_group(&mut self)];
        }
        if caller.version >= TOPIC_ID_VERSION {
            for topic in self.groups.iter_mut().filter_map(|group| group.topics.as_mut()).flatten() {
                let id = Uuid(topic.topic_id.to_bytes());
                topic.name = topics.topic_name(id).map(StrBytes::from).unwrap_or_default();
            }
        }
        groups.fetch_offsets(now, wall, caller, &self, topics);
    }
}

/// Handles version 0, whose offsets were in ZooKeeper.
fn without_zookeeper(mut request: OffsetFetchRequest) -> OffsetFetchResponse {
    let mut response = OffsetFetchResponse::default();
    let mut group = group_error(&as_group(&mut request), ErrorCode::UnsupportedVersion);
    group.topics.retain(|topic| !topic.partitions.is_empty());
    response.groups = vec![group];
    adapt_to_version(response, 0)
}

/// Converts a request for a single group.
fn as_group(request: &mut OffsetFetchRequest) -> OffsetFetchRequestGroup {
    let mut group = OffsetFetchRequestGroup::default();
    group.group_id = std::mem::take(&mut request.group_id);
    group.topics = request.topics.take().map(|topics| {
        let translate = |old: OffsetFetchRequestTopic| {
            let mut topic = OffsetFetchRequestTopics::default();
            topic.name = old.name;
            topic.partition_indexes = old.partition_indexes;
            topic
        };
        topics.into_iter().map(translate).collect()
    });
    group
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
pub(crate) fn no_offset(index: i32, error: ErrorCode) -> OffsetFetchResponsePartitions {
    let mut partition = OffsetFetchResponsePartitions::default();
    partition.partition_index = index;
    partition.committed_offset = -1;
    partition.committed_leader_epoch = -1;
    partition.metadata = Some(StrBytes::default());
    partition.error_code = error.code();
    partition
}

/// Converts the response to the version of the request.
pub(crate) fn adapt_to_version(mut response: OffsetFetchResponse, version: i16) -> OffsetFetchResponse {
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
