//! What all shards of the group coordinator share.

use std::sync::Arc;

use shore_base::{Random, SmallMap, Uuid};
use shore_wire::error::ErrorCode;
use shore_wire::frame::MAX_STRING_BYTES;
use shore_wire::messages::{JoinGroupResponse, SyncGroupResponse};

use super::classic::join::{adapt_join_response, join_error};
use super::classic::member::Waiting;
use super::classic::sync::adapt_sync_response;
use super::gather::GatheredResponse;
use super::response::GroupResponse;
use super::shard::{FollowUp, Groups, response_error};
use super::state_machine::Command;
use super::timer::Timer;
use crate::coordinator;
use crate::limits::truncate;
use crate::request::RequestId;

pub type Effects = coordinator::Effects<Groups>;

#[derive(Clone, Debug)]
pub struct Shared {
    /// Responses that wait for writes of several shards.
    pub gathered: SmallMap<RequestId, GatheredResponse>,
    /// The checks of the offset retention begin when the first partition is loaded.
    pub is_retention_scheduled: bool,
    /// The number of the last state change of a share group.
    pub last_ticket: u64,
    random: Random,
}

impl Shared {
    /// `random` generates the ids of new members.
    pub fn new(random: Random) -> Self {
        Self { gathered: SmallMap::new(), is_retention_scheduled: false, last_ticket: 0, random }
    }
}

impl Effects {
    pub fn schedule_retention(&mut self) {
        self.shared.is_retention_scheduled = true;
        self.timers.set(self.now + self.config.offsets_retention_check_interval, Timer::Retention);
    }

    pub fn respond_join(&mut self, waiting: Waiting, response: JoinGroupResponse) {
        let response = adapt_join_response(response, waiting.version);
        self.respond(waiting.request, GroupResponse::JoinGroup(response));
    }

    pub fn respond_sync(&mut self, waiting: Waiting, response: SyncGroupResponse) {
        let response = adapt_sync_response(response, waiting.version);
        self.respond(waiting.request, GroupResponse::SyncGroup(response));
    }

    /// Runs a follow-up that needs no shard.
    pub fn finish(&mut self, follow_up: FollowUp, result: Result<(), ErrorCode>) {
        match (follow_up, result.map_err(response_error)) {
            (FollowUp::Respond { request, response, .. }, Ok(())) => self.respond(request, response),
            (FollowUp::Respond { request, response, on_failure }, Err(error)) => {
                self.respond(request, on_failure(response, error))
            }
            (FollowUp::Join(waiting, response), Ok(())) => self.respond_join(waiting, response),
            (FollowUp::Join(waiting, _), Err(error)) => self.respond_join(waiting, join_error("", error)),
            (FollowUp::Gather { request, groups }, _) => self.finish_gathered_shard(request, &groups, result),
            (FollowUp::MarkerWritten { request, slot }, _) => {
                self.submit(Command::MarkerWritten { request, slot, result })
            }
            (follow_up, _) => debug_assert!(matches!(follow_up, FollowUp::Nothing), "{follow_up:?} needs its shard"),
        }
    }

    /// Creates the id of a member of a consumer group.
    pub fn new_uuid(&mut self) -> Arc<str> {
        Uuid::random(&mut self.shared.random).to_string().into()
    }

    /// Creates a member id like Kafka's: the client id or instance id, a dash, and a random UUID.
    pub fn new_member_id(&mut self, prefix: &str) -> Arc<str> {
        let mut bytes = [0; 16];
        self.shared.random.fill(&mut bytes);
        bytes[6] = (bytes[6] & 0x0f) | 0x40;
        bytes[8] = (bytes[8] & 0x3f) | 0x80;
        let uuid = format!("{:032x}", u128::from_be_bytes(bytes));
        let first = &uuid[..8];
        let second = &uuid[8..12];
        let third = &uuid[12..16];
        // The id must fit into a string of the protocol, with the UUID and its five dashes.
        let prefix = truncate(prefix, MAX_STRING_BYTES - uuid.len() - 5);
        Arc::from(format!("{prefix}-{first}-{second}-{third}-{}-{}", &uuid[16..20], &uuid[20..]))
    }
}
