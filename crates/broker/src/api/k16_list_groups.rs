//! ListGroups (key 16, versions 0 to 5): lists the groups that this broker coordinates.
//!
//! v4 adds group states and a filter for them, v5 group types and a filter for them.

use shore_wire::messages::ListGroupsRequest;

use super::group_request::GroupRequest;
use crate::group::{Caller, ClusterMetadata, GroupCoordinator};
use crate::security::authorizer::Access;

impl GroupRequest for ListGroupsRequest {
    fn handle(self, groups: &mut GroupCoordinator, caller: &Caller<'_>, access: &mut Access, _: &dyn ClusterMetadata) {
        groups.list_groups(caller, access, &self);
    }
}
