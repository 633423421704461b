//! Heartbeat (key 12, versions 0 to 4): keeps a member in its group. The response reports a rebalance.
//!
//! v3 adds group.instance.id.

use shore_wire::messages::HeartbeatRequest;

use super::group_request::GroupRequest;
use crate::group::{Caller, ClusterMetadata, GroupCoordinator};
use crate::security::authorizer::Access;

impl GroupRequest for HeartbeatRequest {
    fn handle(
        self,
        groups: &mut GroupCoordinator,
        caller: &Caller<'_>,
        _: &mut Access,
        metadata: &dyn ClusterMetadata,
    ) {
        groups.heartbeat(caller, &self, metadata);
    }
}
