//! SyncGroup (key 14, versions 0 to 5): the leader sends the assignment, and every member receives its part.
//!
//! v3 adds group.instance.id, v5 the protocol that the member expects. From v5 on, the protocol is required.

use shore_base::{Instant, WallTime};
use shore_wire::error::ErrorCode;
use shore_wire::messages::{SyncGroupRequest, SyncGroupResponse};

use super::GroupRequest;
use crate::group::{Caller, GroupCoordinator, Topics};

const PROTOCOL_VERSION: i16 = 5;

impl GroupRequest for SyncGroupRequest {
    fn handle(self, groups: &mut GroupCoordinator, now: Instant, wall: WallTime, caller: &Caller<'_>, _: &dyn Topics) {
        if caller.version >= PROTOCOL_VERSION && (self.protocol_type.is_none() || self.protocol_name.is_none()) {
            return groups.reject_sync(caller, ErrorCode::InconsistentGroupProtocol);
        }
        groups.sync_group(now, wall, caller, &self);
    }
}

/// Removes fields that the version does not have.
pub(crate) fn adapt_to_version(mut response: SyncGroupResponse, version: i16) -> SyncGroupResponse {
    if version < PROTOCOL_VERSION {
        response.protocol_type = None;
        response.protocol_name = None;
    }
    response
}
