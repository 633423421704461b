//! DescribeShareGroupOffsets (key 90, versions 0 and 1): the start offsets of share groups. v1 adds the lag.
//!
//! The broker first asks the share coordinators for the states, and then the leaders for the ends of their logs.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_base::{Collect, SmallMap, Uuid};
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup as RequestedGroup;
use shore_wire::messages::describe_share_group_offsets_response::{
    DescribeShareGroupOffsetsResponseGroup as DescribedGroup,
    DescribeShareGroupOffsetsResponsePartition as DescribedPartition,
    DescribeShareGroupOffsetsResponseTopic as DescribedTopic,
};
use shore_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use shore_wire::messages::{
    self, DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse, ListOffsetsRequest, ListOffsetsResponse,
};
use shore_wire::records::modern_group::{GroupKind, Partitions, by_topic};
use shore_wire::records::share::ShareState;

use crate::channels::{Destination, Lane};
use crate::coordinator::Coordinator;
use crate::env::{Env, Notice};
use crate::group::{ClusterMetadata, GroupCoordinator, Groups};
use crate::limits::check_repeats;
use crate::outgoing::Purpose;
use crate::protocol::{ResponseError, from_wire, text, to_wire};
use crate::replica::PartitionId;
use crate::request::{RequestContext, RequestId, Served};
use crate::security::authorizer::{Access, Operation as AclOperation, Resource};
use crate::share_state::{Job, Operation, Requester, StateRequest, StateResults};

const LAG_VERSION: i16 = 1;
const LIST_OFFSETS_VERSION: i16 = 7;
const LATEST_TIMESTAMP: i64 = -1;

/// The requests that wait for other nodes.
#[derive(Clone, Default)]
pub(crate) struct ShareDescriptions(SmallMap<RequestId, Description>);

#[derive(Clone)]
struct Description {
    ctx: RequestContext,
    /// Each group with its states. Its partitions get their offsets at the end.
    groups: Vec<(DescribedGroup, StateResults)>,
    high_watermarks: BTreeMap<PartitionId, i64>,
    /// The number of jobs, and later of leaders, that have not responded.
    missing: usize,
}

pub(crate) fn handle(
    env: &mut Env,
    groups: &mut Coordinator<Groups>,
    descriptions: &mut ShareDescriptions,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: DescribeShareGroupOffsetsRequest = ctx.decode_detached(&body)?;
    check_repeats(request.groups.iter().map(|group| &group.group_id))?;
    let id = ctx.id;
    let missing = request.groups.len();
    let mut description = Description { ctx, groups: Vec::new(), high_watermarks: BTreeMap::new(), missing };
    for (index, requested) in request.groups.iter().enumerate() {
        let mut group = message!(DescribedGroup { group_id: requested.group_id.clone() });
        match list_topics(env, groups.runtime(), access, requested) {
            Ok(topics) => group.topics = topics,
            Err(error) => {
                group.error_code = error.code();
                group.error_message =
                    (!matches!(error, ErrorCode::UnsupportedVersion | ErrorCode::GroupAuthorizationFailed))
                        .then(|| error.message().into());
            }
        }
        let ids =
            group.topics.iter().flat_map(|topic| topic.partitions.iter().map(|it| partition_id(topic.topic_id, it)));
        let existing =
            ids.filter(|id| !group.group_id.is_empty() && env.metadata.partition(id.topic, id.partition).is_some());
        let partitions = existing.map(|id| (id, ShareState::default())).collect_map();
        let request =
            StateRequest { operation: Operation::Summarize, group: group.group_id.as_str().into(), partitions };
        env.notify(Notice::ShareJob(Job { requester: Requester::Description { request: id, index }, request }));
        description.groups.push((group, StateResults::new()));
    }
    descriptions.respond_or_park(env, description);
    Ok(Served::Parked)
}

fn list_topics(
    env: &Env,
    groups: &GroupCoordinator,
    access: &mut Access,
    group: &RequestedGroup,
) -> Result<Vec<DescribedTopic>, ErrorCode> {
    if !env.supports(GroupKind::Share) {
        return Err(ErrorCode::UnsupportedVersion);
    }
    access.check(AclOperation::Describe, Resource::group(&group.group_id))?;
    let topic = |name: &str, numbers: &[i32]| {
        let partition = |&partition_index| message!(DescribedPartition { partition_index, start_offset: -1 });
        let topic_id = to_wire(env.metadata.topic_id(name).unwrap_or(Uuid::ZERO));
        message!(DescribedTopic {
            topic_name: text(name),
            topic_id,
            partitions: numbers.iter().map(partition).collect()
        })
    };
    if let Some(topics) = &group.topics {
        let mut allowed = Vec::new();
        let mut denied = Vec::new();
        for requested in topics {
            let described = topic(&requested.topic_name, &requested.partitions);
            match access.check(AclOperation::Describe, Resource::topic(&requested.topic_name)) {
                Ok(()) => allowed.push(described),
                Err(error) => denied.push(deny(described, error)),
            }
        }
        allowed.append(&mut denied);
        return Ok(allowed);
    }
    let topics = by_topic(groups.initialized_share_partitions(&group.group_id)?);
    let visible_name =
        |id| env.topic_name(id).filter(|name| access.allows(AclOperation::Describe, Resource::topic(name)));
    Ok(topics.iter().filter_map(|(id, numbers)| Some(topic(visible_name(*id)?, numbers))).collect())
}

/// Without its id, the topic gets no offsets.
fn deny(mut topic: DescribedTopic, error: ErrorCode) -> DescribedTopic {
    topic.topic_id = messages::Uuid::ZERO;
    for partition in &mut topic.partitions {
        partition.error_code = error.code();
        partition.error_message = Some(error.message().into());
    }
    topic
}

impl ShareDescriptions {
    pub fn handle_states(&mut self, env: &mut Env, request: RequestId, index: usize, results: StateResults) {
        let Some(mut description) = self.0.remove(&request) else { return };
        description.groups[index].1 = results;
        description.missing -= 1;
        if description.missing == 0 && description.ctx.api_version >= LAG_VERSION {
            description.ask_leaders(env);
        }
        self.respond_or_park(env, description);
    }

    pub fn handle_log_ends(&mut self, env: &mut Env, request: RequestId, response: Option<ListOffsetsResponse>) {
        let Some(mut description) = self.0.remove(&request) else { return };
        for result in response.unwrap_or_default().topics {
            let Some(topic) = env.metadata.topic_id(&result.name) else { continue };
            for end in result.partitions.iter().filter(|end| end.error_code == 0) {
                description.high_watermarks.insert(PartitionId { topic, partition: end.partition_index }, end.offset);
            }
        }
        description.missing -= 1;
        self.respond_or_park(env, description);
    }

    pub fn drop_request(&mut self, request: RequestId) {
        self.0.remove(&request);
    }

    fn respond_or_park(&mut self, env: &mut Env, mut description: Description) {
        if description.missing > 0 {
            self.0.insert(description.ctx.id, description);
            return;
        }
        let mut response = DescribeShareGroupOffsetsResponse::default();
        for (mut group, states) in std::mem::take(&mut description.groups) {
            for topic in &mut group.topics {
                for partition in &mut topic.partitions {
                    let id = partition_id(topic.topic_id, partition);
                    if let Some(Err(error)) = states.get(&id).map(|state| description.fill(partition, id, state)) {
                        partition.error_code = error.code();
                        partition.error_message = Some(error.message().into());
                    }
                }
            }
            response.groups.push(group);
        }
        env.respond(description.ctx.id, description.ctx.encode_response(&response));
    }
}

impl Description {
    fn ask_leaders(&mut self, env: &mut Env) {
        let mut by_leader: SmallMap<i32, Partitions> = SmallMap::new();
        for id in self.groups.iter().flat_map(|(_, states)| states.keys()) {
            if let Some(record) = env.metadata.partition(id.topic, id.partition).filter(|record| record.leader >= 0) {
                by_leader.entry(record.leader).or_default().insert((id.topic, id.partition));
            }
        }
        self.missing = by_leader.len();
        for (leader, partitions) in by_leader {
            let partition =
                |partition_index| message!(ListOffsetsPartition { partition_index, timestamp: LATEST_TIMESTAMP });
            let topics = by_topic(partitions).into_iter().map(|(id, numbers)| {
                let name = text(env.topic_name(id).unwrap_or_default());
                message!(ListOffsetsTopic { name, partitions: numbers.into_iter().map(partition).collect() })
            });
            let request = message!(ListOffsetsRequest { replica_id: -1, topics: topics.collect() });
            let to = (Destination::Node(leader), Lane::ShareState);
            let timeout = env.settings.interval("share.coordinator.write.timeout.ms");
            env.send_with_timeout(timeout, to, LIST_OFFSETS_VERSION, &request, Purpose::ShareLag(self.ctx.id));
        }
    }

    fn fill(
        &self,
        partition: &mut DescribedPartition,
        id: PartitionId,
        state: &Result<ShareState, ResponseError>,
    ) -> Result<(), ErrorCode> {
        let state = state.as_ref().map_err(|error| error.code)?;
        partition.start_offset = state.start_offset;
        partition.leader_epoch = state.leader_epoch;
        if self.ctx.api_version >= LAG_VERSION && state.start_offset >= 0 && state.delivery_complete_count >= 0 {
            let end = self.high_watermarks.get(&id).ok_or(ErrorCode::LeaderNotAvailable)?;
            partition.lag = (end - state.start_offset).saturating_sub(state.delivery_complete_count.into()).max(0);
        }
        Ok(())
    }
}

fn partition_id(topic: messages::Uuid, partition: &DescribedPartition) -> PartitionId {
    PartitionId { topic: from_wire(topic), partition: partition.partition_index }
}
