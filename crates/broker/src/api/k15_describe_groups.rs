//! DescribeGroups (key 15, versions 0 to 6): describes classic groups and their members.
//!
//! v3 adds authorized operations, v4 group.instance.id. For unknown groups, v6 has GROUP_ID_NOT_FOUND with a message,
//! earlier versions the state Dead.

use shore_base::{Instant, WallTime};
use shore_wire::codec::DecodeError;
use shore_wire::messages::describe_groups_response::DescribedGroup;
use shore_wire::messages::{DescribeGroupsRequest, DescribeGroupsResponse};

use super::GroupRequest;
use super::limits::check_repeats;
use crate::group::{Caller, GroupCoordinator, Topics};

pub(crate) const NOT_FOUND_VERSION: i16 = 6;
const OPERATIONS_VERSION: i16 = 3;
/// All operations on groups, as a bit set: read, delete, describe, describe configs and alter configs. Without an
/// authorizer, all of them are allowed.
const ALL_GROUP_OPERATIONS: i32 = 1 << 3 | 1 << 6 | 1 << 8 | 1 << 10 | 1 << 11;

impl GroupRequest for DescribeGroupsRequest {
    fn check_limits(&self) -> Result<(), DecodeError> {
        check_repeats(self.groups.iter())
    }

    fn handle(self, groups: &mut GroupCoordinator, now: Instant, wall: WallTime, caller: &Caller<'_>, _: &dyn Topics) {
        groups.describe_groups(now, wall, caller, &self);
    }
}

/// Adds the requested operations, and removes fields that the version does not have.
pub(crate) fn adapt_to_version(
    mut groups: Vec<DescribedGroup>,
    request: &DescribeGroupsRequest,
    version: i16,
) -> DescribeGroupsResponse {
    for group in &mut groups {
        if version >= OPERATIONS_VERSION && request.include_authorized_operations && group.error_code == 0 {
            group.authorized_operations = ALL_GROUP_OPERATIONS;
        }
        if version < 4 {
            for member in &mut group.members {
                member.group_instance_id = None;
            }
        }
    }
    let mut response = DescribeGroupsResponse::default();
    response.groups = groups;
    response
}
