//! LeaveGroup (key 13, versions 0 to 5): removes a member from its group; from v3 on, any number of members.
//!
//! v3 adds group.instance.id, v5 a reason per member.

use shore_wire::messages::LeaveGroupRequest;
use shore_wire::messages::leave_group_request::MemberIdentity;

use super::group_request::GroupRequest;
use crate::group::classic::leave::BATCH_VERSION;
use crate::group::{Caller, ClusterMetadata, GroupCoordinator};
use crate::security::authorizer::Access;

impl GroupRequest for LeaveGroupRequest {
    fn handle(
        mut self,
        groups: &mut GroupCoordinator,
        caller: &Caller<'_>,
        _: &mut Access,
        metadata: &dyn ClusterMetadata,
    ) {
        if caller.version < BATCH_VERSION {
            let mut member = MemberIdentity::default();
            member.member_id = std::mem::take(&mut self.member_id);
            self.members = vec![member];
        }
        groups.leave_group(caller, &self, metadata);
    }
}
