//! ConsumerGroupHeartbeat (key 68, versions 0 and 1): joins a consumer group, stays in it, or leaves it.
//!
//! v1 adds regular expressions, and requires that the client chooses its member id.

use shore_wire::messages::ConsumerGroupHeartbeatRequest;
use shore_wire::records::modern_group::GroupKind;

use super::group_request::GroupRequest;
use crate::group::{Caller, ClusterMetadata, GroupCoordinator};
use crate::security::authorizer::Access;

impl GroupRequest for ConsumerGroupHeartbeatRequest {
    fn handle(
        self,
        groups: &mut GroupCoordinator,
        caller: &Caller<'_>,
        access: &mut Access,
        metadata: &dyn ClusterMetadata,
    ) {
        groups.modern_heartbeat(caller, access, GroupKind::Consumer, &self, metadata);
    }
}
