//! AlterShareGroupOffsets (key 91, version 0): sets the start offsets of a share group without members.

use std::collections::BTreeMap;

use shore_base::Uuid;
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::alter_share_group_offsets_response::{
    AlterShareGroupOffsetsResponsePartition as PartitionResult, AlterShareGroupOffsetsResponseTopic as TopicResult,
};
use shore_wire::messages::{AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse};

use super::group_request::GroupRequest;
use crate::group::{Caller, ClusterMetadata, FollowUp, GroupCoordinator, GroupResponse};
use crate::protocol::{ResponseError, to_wire};
use crate::security::authorizer::{Access, Operation, Resource};

impl GroupRequest for AlterShareGroupOffsetsRequest {
    fn handle(
        self,
        groups: &mut GroupCoordinator,
        caller: &Caller<'_>,
        access: &mut Access,
        metadata: &dyn ClusterMetadata,
    ) {
        let mut response = AlterShareGroupOffsetsResponse::default();
        let mut offsets = BTreeMap::new();
        for topic in self.topics {
            let id = metadata.topic_id(&topic.topic_name).unwrap_or(Uuid::ZERO);
            let allowed = access.check(Operation::Read, Resource::topic(&topic.topic_name));
            let mut partitions = Vec::new();
            for requested in topic.partitions {
                let mut result = message!(PartitionResult { partition_index: requested.partition_index });
                if allowed.is_ok() && metadata.has_partition(&topic.topic_name, requested.partition_index) {
                    offsets.insert((id, requested.partition_index), requested.start_offset);
                } else {
                    let error = allowed.err().unwrap_or(ErrorCode::UnknownTopicOrPartition);
                    result.error_code = error.code();
                    result.error_message = Some(error.message().into());
                }
                partitions.push(result);
            }
            if id != Uuid::ZERO || !partitions.is_empty() {
                let topic_name = topic.topic_name;
                response.responses.push(message!(TopicResult { topic_name, topic_id: to_wire(id), partitions }));
            }
        }
        let then = FollowUp::Respond {
            request: caller.request,
            response: GroupResponse::AlterShareOffsets(response),
            on_failure: |_, error| error_response(&error.into()),
        };
        if let Err(error) = groups.alter_share_offsets(&self.group_id, offsets, then, metadata) {
            groups.fx.respond(caller.request, error_response(&error));
        }
    }
}

fn error_response(error: &ResponseError) -> GroupResponse {
    let error_code = error.code.code();
    let response = message!(AlterShareGroupOffsetsResponse { error_code, error_message: Some(error.text()) });
    GroupResponse::AlterShareOffsets(response)
}
