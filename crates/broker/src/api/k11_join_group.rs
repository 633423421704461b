//! JoinGroup (key 11, versions 0 to 9): joins a group, or rejoins it in a rebalance.
//!
//! v1 adds the rebalance timeout. From v4 on, a dynamic member joins twice: the first time it gets MEMBER_ID_REQUIRED
//! with its id. v5 adds group.instance.id, v7 the protocol type in the response, v8 a reason, v9 lets a returning
//! leader skip the assignment.

use shore_wire::messages::JoinGroupRequest;

use super::group_request::GroupRequest;
use crate::group::{Caller, ClusterMetadata, GroupCoordinator};
use crate::security::authorizer::Access;

impl GroupRequest for JoinGroupRequest {
    fn handle(
        mut self,
        groups: &mut GroupCoordinator,
        caller: &Caller<'_>,
        _: &mut Access,
        metadata: &dyn ClusterMetadata,
    ) {
        if caller.version == 0 {
            self.rebalance_timeout_ms = self.session_timeout_ms;
        }
        groups.join_group(caller, &self, metadata);
    }
}
