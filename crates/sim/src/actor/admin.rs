//! The cluster's admin client.

use std::collections::BTreeMap;

use shore_base::Instant;
use shore_client::{Admin, AdminCall, AdminEvent, AdminResult, CallId, ClientConfig, ClientError, Output};
use shore_wire::error::ErrorCode;

use super::map_event;
use crate::action::ActionId;
use crate::event::ActorEvent;

#[derive(Clone)]
pub(crate) struct AdminActor {
    pub admin: Admin,
    /// The action that started each pending call, and its success message.
    pending_actions: BTreeMap<CallId, (ActionId, String)>,
}

impl AdminActor {
    pub fn new(client: ClientConfig) -> Self {
        Self { admin: Admin::new(client), pending_actions: BTreeMap::new() }
    }

    pub fn call(&mut self, now: Instant, call: AdminCall, action: ActionId, success_message: String) {
        let id = self.admin.call(now, call);
        self.pending_actions.insert(id, (action, success_message));
    }

    pub(super) fn poll(&mut self) -> Option<Output<ActorEvent>> {
        let output = self.admin.poll()?;
        Some(map_event(output, |AdminEvent { call, result }| {
            let (action, success_message) = self.pending_actions.remove(&call).expect("every call has an action");
            ActorEvent::Done { action, result: find_error(result).map_or(Ok(success_message), Err) }
        }))
    }
}

/// Returns the error of a failed call.
fn find_error(result: Result<AdminResult, ClientError>) -> Option<String> {
    let errors: Vec<(i16, Option<&str>)> = match &result {
        Err(error) => return Some(error.to_string()),
        Ok(AdminResult::CreateTopics(response)) => {
            response.topics.iter().map(|topic| (topic.error_code, topic.error_message.as_deref())).collect()
        }
        Ok(AdminResult::DeleteTopics(response)) => {
            response.responses.iter().map(|topic| (topic.error_code, topic.error_message.as_deref())).collect()
        }
        Ok(AdminResult::AlterConfigs(response)) => {
            response.responses.iter().map(|config| (config.error_code, config.error_message.as_deref())).collect()
        }
        Ok(AdminResult::CreatePartitions(response)) => {
            response.results.iter().map(|topic| (topic.error_code, topic.error_message.as_deref())).collect()
        }
        Ok(AdminResult::DeleteRecords(response)) => {
            let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
            partitions.map(|partition| (partition.error_code, None)).collect()
        }
        Ok(AdminResult::AlterGroupOffsets(response)) => {
            let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions).peekable();
            if partitions.peek().is_none() {
                return Some("the topic has no partition with a leader".to_owned());
            }
            let code = partitions.map(|partition| partition.error_code).find(|code| *code != 0)?;
            if code == ErrorCode::UnknownMemberId.code() {
                return Some("the group has members; remove them first".to_owned());
            }
            vec![(code, None)]
        }
        Ok(AdminResult::Reassign(response)) => {
            let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
            let errors = partitions.map(|partition| (partition.error_code, partition.error_message.as_deref()));
            [(response.error_code, response.error_message.as_deref())].into_iter().chain(errors).collect()
        }
        Ok(AdminResult::ElectLeader(response)) => {
            let partitions = response.replica_election_results.iter().flat_map(|topic| &topic.partition_result);
            let errors = partitions.map(|partition| (partition.error_code, partition.error_message.as_deref()));
            [(response.error_code, None)].into_iter().chain(errors).collect()
        }
        Ok(_) => return None,
    };
    let (code, message) = errors.into_iter().find(|(code, _)| *code != 0)?;
    let name = ErrorCode::from_code(code).map_or("UNKNOWN", ErrorCode::name);
    Some(message.map_or(name.to_owned(), |message| format!("{name}: {message}")))
}
