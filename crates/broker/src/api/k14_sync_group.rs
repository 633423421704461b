//! SyncGroup (key 14, versions 0 to 5): the leader sends the assignment, and every member receives its part.
//!
//! v3 adds group.instance.id, v5 the protocol that the member expects. From v5 on, the protocol is required.

use shore_wire::error::ErrorCode;
use shore_wire::messages::SyncGroupRequest;

use super::group_request::GroupRequest;
use crate::group::classic::sync::PROTOCOL_VERSION;
use crate::group::{Caller, ClusterMetadata, GroupCoordinator};
use crate::security::authorizer::Access;

impl GroupRequest for SyncGroupRequest {
    fn handle(
        self,
        groups: &mut GroupCoordinator,
        caller: &Caller<'_>,
        _: &mut Access,
        metadata: &dyn ClusterMetadata,
    ) {
        if caller.version >= PROTOCOL_VERSION && (self.protocol_type.is_none() || self.protocol_name.is_none()) {
            return groups.reject_sync(caller, ErrorCode::InconsistentGroupProtocol);
        }
        groups.sync_group(caller, &self, metadata);
    }
}
