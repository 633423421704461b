//! What all shards of the group coordinator share.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use shore_base::{Instant, Random, WallTime};
use shore_wire::frame::MAX_STRING_BYTES;
use shore_wire::messages::{JoinGroupResponse, SyncGroupResponse};

use super::config::GroupConfig;
use super::event::GroupEvent;
use super::gather::GatheredResponse;
use super::member::Waiting;
use super::output::{GroupOutput, GroupResponse, WriteId};
use super::timer::Timers;
use crate::api::limits::truncate;
use crate::api::{RequestId, k11_join_group, k14_sync_group};

/// What all shards share: config, time, timers, and the queue of outputs.
#[derive(Clone, Debug)]
pub(super) struct Effects {
    pub config: GroupConfig,
    pub now: Instant,
    pub wall: WallTime,
    pub timers: Timers,
    pub outputs: VecDeque<GroupOutput>,
    /// Whether to emit events.
    pub observed: bool,
    /// Responses that wait for writes of several shards.
    pub gathered: BTreeMap<RequestId, GatheredResponse>,
    random: Random,
    next_write: u64,
}

impl Effects {
    pub fn new(config: GroupConfig, random: Random) -> Self {
        Self {
            config,
            now: Instant::ZERO,
            wall: WallTime::default(),
            timers: Timers::default(),
            outputs: VecDeque::new(),
            observed: false,
            gathered: BTreeMap::new(),
            random,
            next_write: 0,
        }
    }

    pub fn respond(&mut self, request: RequestId, response: GroupResponse) {
        self.outputs.push_back(GroupOutput::Respond { request, response });
    }

    pub fn respond_join(&mut self, waiting: Waiting, response: JoinGroupResponse) {
        let response = k11_join_group::adapt_to_version(response, waiting.version);
        self.respond(waiting.request, GroupResponse::JoinGroup(response));
    }

    pub fn respond_sync(&mut self, waiting: Waiting, response: SyncGroupResponse) {
        let response = k14_sync_group::adapt_to_version(response, waiting.version);
        self.respond(waiting.request, GroupResponse::SyncGroup(response));
    }

    /// Emits an event. `event` is not called while nobody observes the coordinator.
    pub fn emit(&mut self, event: impl FnOnce() -> GroupEvent) {
        if self.observed {
            self.outputs.push_back(GroupOutput::Event(event()));
        }
    }

    pub fn new_write_id(&mut self, partition: i32) -> WriteId {
        let number = self.next_write;
        self.next_write += 1;
        WriteId { partition, number }
    }

    /// Creates a member id like Kafka's: the client id or instance id, a dash, and a random UUID.
    pub fn new_member_id(&mut self, prefix: &str) -> Arc<str> {
        let mut bytes = [0; 16];
        self.random.fill(&mut bytes);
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
