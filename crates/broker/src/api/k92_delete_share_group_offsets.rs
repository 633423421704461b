//! DeleteShareGroupOffsets (key 92, version 0): deletes the state of topics in a share group without members.

use std::collections::BTreeSet;

use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic as TopicResult;
use shore_wire::messages::{DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse};

use super::group_request::GroupRequest;
use crate::group::modern::share_state::StateChange;
use crate::group::{Caller, ClusterMetadata, FollowUp, GroupCoordinator, GroupResponse};
use crate::protocol::{ResponseError, to_wire};
use crate::security::authorizer::{Access, Operation, Resource};

impl GroupRequest for DeleteShareGroupOffsetsRequest {
    fn handle(
        self,
        groups: &mut GroupCoordinator,
        caller: &Caller<'_>,
        access: &mut Access,
        metadata: &dyn ClusterMetadata,
    ) {
        let deletable = match groups.deletable_share_topics(&self.group_id, metadata) {
            Ok(topics) => topics,
            Err(error) => return groups.fx.respond(caller.request, error_response(&error)),
        };
        let mut response = DeleteShareGroupOffsetsResponse::default();
        let mut deleted = BTreeSet::new();
        let mut results = Vec::new();
        for topic in self.topics {
            // As in Kafka, denied topics come first.
            if let Err(error) = access.check(Operation::Read, Resource::topic(&topic.topic_name)) {
                let error_message = Some(error.message().into());
                let topic_name = topic.topic_name;
                response.responses.push(message!(TopicResult { topic_name, error_code: error.code(), error_message }));
                continue;
            }
            let mut result = message!(TopicResult { topic_name: topic.topic_name });
            match metadata.topic_id(&result.topic_name) {
                Some(id) if deletable.contains(&id) => {
                    result.topic_id = to_wire(id);
                    deleted.insert(id);
                }
                id => {
                    let error = ErrorCode::UnknownTopicOrPartition;
                    let message =
                        if id.is_some() { "There is no offset information to delete." } else { error.message() };
                    result.error_code = error.code();
                    result.error_message = Some(message.into());
                }
            }
            results.push(result);
        }
        response.responses.append(&mut results);
        let then = FollowUp::Respond {
            request: caller.request,
            response: GroupResponse::DeleteShareOffsets(response),
            on_failure: |_, error| error_response(&error.into()),
        };
        groups.delete_share_state(&self.group_id, StateChange::DeleteTopics(deleted), then, metadata);
    }
}

fn error_response(error: &ResponseError) -> GroupResponse {
    let error_code = error.code.code();
    let response = message!(DeleteShareGroupOffsetsResponse { error_code, error_message: Some(error.text()) });
    GroupResponse::DeleteShareOffsets(response)
}
