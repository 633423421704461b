//! OffsetDelete (key 47, version 0): deletes committed offsets of a group, except for topics to which the group
//! subscribes.

use shore_wire::messages::OffsetDeleteRequest;

use super::group_request::GroupRequest;
use crate::group::{Caller, ClusterMetadata, GroupCoordinator};
use crate::security::authorizer::Access;

impl GroupRequest for OffsetDeleteRequest {
    fn handle(
        self,
        groups: &mut GroupCoordinator,
        caller: &Caller<'_>,
        access: &mut Access,
        topics: &dyn ClusterMetadata,
    ) {
        groups.delete_offsets(caller, access, &self, topics);
    }
}
