//! LeaveGroup (key 13, versions 0 to 5): removes a member from its group; from v3 on, any number of members.
//!
//! v3 adds group.instance.id, v5 a reason per member.

use shore_base::{Instant, WallTime};
use shore_wire::error::ErrorCode;
use shore_wire::messages::leave_group_request::MemberIdentity;
use shore_wire::messages::{LeaveGroupRequest, LeaveGroupResponse};

use super::GroupRequest;
use crate::group::{Caller, GroupCoordinator, Topics};

const BATCH_VERSION: i16 = 3;

impl GroupRequest for LeaveGroupRequest {
    fn handle(
        mut self,
        groups: &mut GroupCoordinator,
        now: Instant,
        wall: WallTime,
        caller: &Caller<'_>,
        _: &dyn Topics,
    ) {
        if caller.version < BATCH_VERSION {
            let mut member = MemberIdentity::default();
            member.member_id = std::mem::take(&mut self.member_id);
            self.members = vec![member];
        }
        groups.leave_group(now, wall, caller, &self);
    }
}

/// Before v3, the member's error is the error of the response.
pub(crate) fn adapt_to_version(mut response: LeaveGroupResponse, version: i16) -> LeaveGroupResponse {
    if version < BATCH_VERSION {
        let members = std::mem::take(&mut response.members);
        if response.error_code == ErrorCode::None.code()
            && let Some(member) = members.first()
        {
            response.error_code = member.error_code;
        }
    }
    response
}
