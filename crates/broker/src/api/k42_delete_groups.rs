//! DeleteGroups (key 42, versions 0 to 2): deletes groups without members, and their offsets.

use shore_wire::messages::DeleteGroupsRequest;

use super::group_request::GroupRequest;
use crate::group::{Caller, ClusterMetadata, GroupCoordinator};
use crate::security::authorizer::Access;

impl GroupRequest for DeleteGroupsRequest {
    fn handle(
        self,
        groups: &mut GroupCoordinator,
        caller: &Caller<'_>,
        access: &mut Access,
        metadata: &dyn ClusterMetadata,
    ) {
        groups.delete_groups(caller, access, &self, metadata);
    }
}
