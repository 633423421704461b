//! DescribeGroups (key 15, versions 0 to 6): describes classic groups and their members.
//!
//! v3 adds authorized operations, v4 group.instance.id. For unknown groups, v6 has GROUP_ID_NOT_FOUND with a message,
//! earlier versions the state Dead.

use shore_wire::codec::DecodeError;
use shore_wire::messages::DescribeGroupsRequest;

use super::group_request::GroupRequest;
use crate::group::{Caller, ClusterMetadata, GroupCoordinator};
use crate::limits::check_repeats;
use crate::security::authorizer::Access;

impl GroupRequest for DescribeGroupsRequest {
    fn check_limits(&self) -> Result<(), DecodeError> {
        check_repeats(self.groups.iter())
    }

    fn handle(self, groups: &mut GroupCoordinator, caller: &Caller<'_>, access: &mut Access, _: &dyn ClusterMetadata) {
        groups.describe_groups(caller, access, &self);
    }
}
