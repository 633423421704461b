//! OffsetFetch (key 9, versions 0 to 10): returns the committed offsets of groups.
//!
//! v0 used ZooKeeper, which does not exist here. v2 can ask for all topics and has an error for the whole group, v5
//! adds leader epochs, v7 stable offsets, v8 several groups, v9 the requesting member, v10 topic ids.

use bytes::Bytes;
use shore_base::Uuid;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use shore_wire::messages::{OffsetFetchRequest, OffsetFetchResponse, StrBytes};

use super::group_request::{GroupRequest, call_group_coordinator};
use crate::coordinator::Coordinator;
use crate::env::Env;
use crate::group::fetch::{BATCH_VERSION, TOPIC_ID_VERSION, adapt_fetch_response, group_error};
use crate::group::{Caller, ClusterMetadata, GroupCoordinator, Groups};
use crate::limits::check_repeats;
use crate::replica_manager::Replicas;
use crate::request::{RequestContext, Served};
use crate::security::authorizer::Access;

pub(crate) fn handle(
    env: &mut Env,
    replicas: &mut Replicas,
    groups: &mut Coordinator<Groups>,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    if ctx.api_version == 0 {
        return Ok(Served::Response(ctx.encode_response(&without_zookeeper(ctx.decode(body)?))));
    }
    call_group_coordinator::<OffsetFetchRequest>(env, replicas, groups, access, ctx, body)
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
        caller: &Caller<'_>,
        access: &mut Access,
        topics: &dyn ClusterMetadata,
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
        groups.fetch_offsets(caller, access, &self, topics);
    }
}

/// Handles version 0, whose offsets were in ZooKeeper.
fn without_zookeeper(mut request: OffsetFetchRequest) -> OffsetFetchResponse {
    let mut response = OffsetFetchResponse::default();
    let mut group = group_error(&as_group(&mut request), ErrorCode::UnsupportedVersion);
    group.topics.retain(|topic| !topic.partitions.is_empty());
    response.groups = vec![group];
    adapt_fetch_response(response, 0)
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
