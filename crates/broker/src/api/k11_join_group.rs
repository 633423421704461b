//! JoinGroup (key 11, versions 0 to 9): joins a group, or rejoins it in a rebalance.
//!
//! v1 adds the rebalance timeout. From v4 on, a dynamic member joins twice: the first time it gets MEMBER_ID_REQUIRED
//! with its id. v5 adds group.instance.id, v7 the protocol type in the response, v8 a reason, v9 lets a returning
//! leader skip the assignment.

use shore_base::{Instant, WallTime};
use shore_wire::messages::{JoinGroupRequest, JoinGroupResponse};

use super::GroupRequest;
use crate::group::{Caller, GroupCoordinator, Topics};

impl GroupRequest for JoinGroupRequest {
    fn handle(
        mut self,
        groups: &mut GroupCoordinator,
        now: Instant,
        wall: WallTime,
        caller: &Caller<'_>,
        _: &dyn Topics,
    ) {
        if caller.version == 0 {
            self.rebalance_timeout_ms = self.session_timeout_ms;
        }
        groups.join_group(now, wall, caller, &self);
    }
}

/// Removes fields that the version does not have.
pub(crate) fn adapt_to_version(mut response: JoinGroupResponse, version: i16) -> JoinGroupResponse {
    if version < 9 {
        response.skip_assignment = false;
    }
    if version >= 7 {
        response.protocol_name = response.protocol_name.filter(|name| !name.is_empty());
    } else {
        response.protocol_type = None;
        response.protocol_name.get_or_insert_default();
    }
    if version < 5 {
        for member in &mut response.members {
            member.group_instance_id = None;
        }
    }
    response
}
