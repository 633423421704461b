//! ConsumerGroupDescribe and ShareGroupDescribe.

use shore_base::Uuid;
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::{
    ConsumerGroupDescribeResponse, ShareGroupDescribeResponse, StrBytes, consumer_group_describe_response as consumer,
    share_group_describe_response as share,
};
use shore_wire::records::modern_group::{GroupKind, by_topic};

use super::of_kind;
use crate::group::input::{Caller, ClusterMetadata};
use crate::group::response::GroupResponse;
use crate::group::state_machine::GroupCoordinator;
use crate::protocol::{ResponseError, text, to_wire};
use crate::security::authorizer::{Access, Operation, Resource};

impl GroupCoordinator {
    pub fn describe_modern_groups(
        &mut self,
        caller: &Caller<'_>,
        access: &mut Access,
        kind: GroupKind,
        ids: &[StrBytes],
        includes_operations: bool,
        metadata: &dyn ClusterMetadata,
    ) {
        // As in Kafka, denied groups come first.
        let mut denied = Vec::new();
        let mut allowed = Vec::new();
        for id in ids {
            if let Err(error) = access.check(Operation::Describe, Resource::group(id)) {
                denied.push(message!(consumer::DescribedGroup { group_id: id.clone(), error_code: error.code() }));
                continue;
            }
            let described = self.describe_modern(id, kind, caller.version, metadata);
            let mut described = described.and_then(|group| check_topics(access, kind, group)).unwrap_or_else(|error| {
                message!(consumer::DescribedGroup { error_code: error.code.code(), error_message: error.message })
            });
            described.group_id = id.clone();
            if includes_operations && described.error_code == 0 {
                described.authorized_operations = access.operations(Resource::group(id));
            }
            allowed.push(described);
        }
        let groups = denied.into_iter().chain(allowed);
        let response = match kind {
            GroupKind::Consumer => {
                GroupResponse::ConsumerDescribe(message!(ConsumerGroupDescribeResponse { groups: groups.collect() }))
            }
            GroupKind::Share => {
                let groups = groups.map(as_share_group).collect();
                GroupResponse::ShareDescribe(message!(ShareGroupDescribeResponse { groups }))
            }
        };
        self.fx.respond(caller.request, response);
    }

    fn describe_modern(
        &self,
        id: &str,
        kind: GroupKind,
        version: i16,
        metadata: &dyn ClusterMetadata,
    ) -> Result<consumer::DescribedGroup, ResponseError> {
        if !metadata.supports(kind) {
            return Err(ErrorCode::UnsupportedVersion.into());
        }
        if id.is_empty() {
            return Err(ErrorCode::InvalidGroupId.into());
        }
        let group = of_kind(self.shard(id)?.state.groups.committed(id), id, kind)?;
        let members = group.members.iter().map(|(id, member)| {
            let subscription = &member.subscription;
            message!(consumer::Member {
                member_id: text(id),
                instance_id: subscription.instance_id.as_deref().map(text),
                rack_id: subscription.rack_id.as_deref().map(text),
                member_epoch: member.current.member_epoch,
                client_id: text(&subscription.client_id),
                client_host: text(&subscription.client_host),
                subscribed_topic_names: subscription.topics.iter().map(|name| text(name)).collect(),
                subscribed_topic_regex: subscription.regex.as_deref().map(text),
                assignment: assignment(member.current.owned(), metadata),
                target_assignment: assignment(member.target.iter().flatten(), metadata),
                member_type: if version == 0 { -1 } else { i8::from(!member.is_classic()) },
            })
        });
        Ok(message!(consumer::DescribedGroup {
            group_state: group.state().as_str().into(),
            group_epoch: group.epoch.epoch,
            assignment_epoch: group.target_epoch.assignment_epoch,
            assignor_name: group.assignor(&self.fx.config).into(),
            members: members.collect(),
        }))
    }
}

/// Fails if the description names a topic that the client may not describe.
fn check_topics(
    access: &mut Access,
    kind: GroupKind,
    group: consumer::DescribedGroup,
) -> Result<consumer::DescribedGroup, ResponseError> {
    let message = "The group has described topic(s) that the client is not authorized to describe.";
    for member in &group.members {
        let target = member.target_assignment.topic_partitions.iter().filter(|_| kind == GroupKind::Consumer);
        for topic in member.assignment.topic_partitions.iter().chain(target) {
            let allowed = access.check(Operation::Describe, Resource::topic(&topic.topic_name));
            allowed.map_err(|error| ResponseError::new(error, message))?;
        }
    }
    Ok(group)
}

fn assignment<'a>(
    partitions: impl Iterator<Item = &'a (Uuid, i32)>,
    metadata: &dyn ClusterMetadata,
) -> consumer::Assignment {
    let topics = by_topic(partitions.copied()).into_iter().filter_map(|(id, partitions)| {
        let topic_name = text(metadata.topic_name(id)?);
        Some(message!(consumer::TopicPartitions { topic_id: to_wire(id), topic_name, partitions }))
    });
    message!(consumer::Assignment { topic_partitions: topics.collect() })
}

fn as_share_group(group: consumer::DescribedGroup) -> share::DescribedGroup {
    let topic = |consumer::TopicPartitions { topic_id, topic_name, partitions, .. }| {
        message!(share::TopicPartitions { topic_id, topic_name, partitions })
    };
    let member = |member: consumer::Member| {
        let topic_partitions = member.assignment.topic_partitions.into_iter().map(topic).collect();
        message!(share::Member {
            member_id: member.member_id,
            rack_id: member.rack_id,
            member_epoch: member.member_epoch,
            client_id: member.client_id,
            client_host: member.client_host,
            subscribed_topic_names: member.subscribed_topic_names,
            assignment: message!(share::Assignment { topic_partitions }),
        })
    };
    message!(share::DescribedGroup {
        error_code: group.error_code,
        error_message: group.error_message,
        group_id: group.group_id,
        group_state: group.group_state,
        group_epoch: group.group_epoch,
        assignment_epoch: group.assignment_epoch,
        assignor_name: group.assignor_name,
        members: group.members.into_iter().map(member).collect(),
        authorized_operations: group.authorized_operations,
    })
}
