//! What all shards of the group coordinator share.

use std::collections::BTreeMap;
use std::sync::Arc;

use shore_base::Random;
use shore_wire::frame::MAX_STRING_BYTES;
use shore_wire::messages::{JoinGroupResponse, SyncGroupResponse};

use super::classic::join::adapt_join_response;
use super::classic::member::Waiting;
use super::classic::sync::adapt_sync_response;
use super::gather::GatheredResponse;
use super::response::GroupResponse;
use super::shard::Groups;
use super::timer::Timer;
use crate::coordinator;
use crate::limits::truncate;
use crate::request::RequestId;

pub type Effects = coordinator::Effects<Groups>;

#[derive(Clone, Debug)]
pub struct Shared {
    /// Responses that wait for writes of several shards.
    pub gathered: BTreeMap<RequestId, GatheredResponse>,
    /// The checks of the offset retention begin when the first partition is loaded.
    pub is_retention_scheduled: bool,
    random: Random,
}

impl Shared {
    /// `random` generates the ids of new members.
    pub fn new(random: Random) -> Self {
        Self { gathered: BTreeMap::new(), is_retention_scheduled: false, random }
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
