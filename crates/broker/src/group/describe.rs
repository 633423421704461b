//! DescribeGroups and ListGroups.

use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::describe_groups_response::{DescribedGroup, DescribedGroupMember};
use shore_wire::messages::list_groups_response::ListedGroup;
use shore_wire::messages::{
    DescribeGroupsRequest, DescribeGroupsResponse, ListGroupsRequest, ListGroupsResponse, StrBytes,
};

use super::classic::ClassicGroup;
use super::classic::member::Member;
use super::classic::state::StateName;
use super::input::Caller;
use super::response::GroupResponse;
use super::state_machine::GroupCoordinator;
use super::types::Group;
use crate::coordinator::timeline::Versioned;
use crate::protocol::text;
use crate::security::authorizer::{Access, Operation, Resource};

/// The group type in ListGroups.
const CLASSIC: &str = "classic";

const NOT_FOUND_VERSION: i16 = 6;
const OPERATIONS_VERSION: i16 = 3;

impl GroupCoordinator {
    pub fn describe_groups(&mut self, caller: &Caller<'_>, access: &mut Access, request: &DescribeGroupsRequest) {
        // As in Kafka, denied groups come first.
        let mut groups = Vec::new();
        let mut allowed = Vec::new();
        for id in &request.groups {
            match access.check(Operation::Describe, Resource::group(id)) {
                Ok(()) => allowed.push(self.describe(id, caller.version)),
                Err(error) => groups.push(message!(DescribedGroup { group_id: id.clone(), error_code: error.code() })),
            }
        }
        groups.append(&mut allowed);
        let response = describe_response(groups, access, request, caller.version);
        self.fx.respond(caller.request, GroupResponse::DescribeGroups(response));
    }

    fn describe(&self, id: &StrBytes, version: i16) -> DescribedGroup {
        let mut described = DescribedGroup::default();
        described.group_id = id.clone();
        // A group is visible to clients once it is in the log.
        match self.shard(id).map(|shard| visible(shard.state.groups.get(id.as_str())?)) {
            Err(error) => described.error_code = error.code(),
            Ok(group @ (None | Some(Group::Modern(_)))) => {
                described.group_state = StateName::Dead.as_str().into();
                if version >= NOT_FOUND_VERSION {
                    described.error_code = ErrorCode::GroupIdNotFound.code();
                    let problem = if group.is_some() { "is not a classic group" } else { "not found" };
                    described.error_message = Some(text(&format!("Group {} {problem}.", id.as_str())));
                }
            }
            Ok(Some(Group::Classic(group))) => group.describe(&mut described),
        }
        described
    }

    pub fn list_groups(&mut self, caller: &Caller<'_>, access: &Access, request: &ListGroupsRequest) {
        let states = &request.states_filter;
        let types = &request.types_filter;
        let sees_all = access.allows(Operation::Describe, Resource::CLUSTER);
        let is_listed = |group: &ListedGroup| {
            let has_state =
                states.is_empty() || states.iter().any(|state| state.trim().eq_ignore_ascii_case(&group.group_state));
            let has_type = types.is_empty() || types.iter().any(|name| name.eq_ignore_ascii_case(&group.group_type));
            has_state && has_type && (sees_all || access.allows(Operation::Describe, Resource::group(&group.group_id)))
        };
        let mut response = ListGroupsResponse::default();
        if self.shards.values().any(|shard| shard.is_loading) {
            response.error_code = ErrorCode::CoordinatorLoadInProgress.code();
        } else {
            let groups = self.shards.values().flat_map(|shard| shard.state.groups.entries().values());
            response.groups = groups.filter_map(visible).map(Group::list).filter(is_listed).collect();
        }
        let response = adapt_list_response(response, caller.version);
        self.fx.respond(caller.request, GroupResponse::ListGroups(response));
    }
}

impl ClassicGroup {
    fn describe(&self, described: &mut DescribedGroup) {
        described.group_state = self.state.name().as_str().into();
        described.protocol_type = self.protocol_type.as_deref().unwrap_or_default().into();
        let stable = self.is(StateName::Stable);
        if stable {
            described.protocol_data = self.protocol.as_deref().unwrap_or_default().into();
        }
        let member = |member: &Member| {
            let mut described = DescribedGroupMember::default();
            described.member_id = (&*member.id).into();
            described.group_instance_id = member.instance.as_deref().map(StrBytes::from);
            described.client_id = (&*member.client_id).into();
            described.client_host = (&*member.client_host).into();
            described.member_assignment = member.assignment.clone();
            if stable {
                described.member_metadata = member.metadata(self.protocol.as_deref());
            }
            described
        };
        described.members = self.members.values().map(member).collect();
    }

    pub fn list(&self) -> ListedGroup {
        let mut listed = ListedGroup::default();
        listed.group_id = (&*self.id).into();
        listed.protocol_type = self.protocol_type.as_deref().unwrap_or_default().into();
        listed.group_state = self.state.name().as_str().into();
        listed.group_type = CLASSIC.into();
        listed
    }
}

/// The committed version of a group, unless the group is being deleted.
fn visible(versions: &Versioned<Group>) -> Option<&Group> {
    versions.latest().and(versions.committed())
}

/// Adds the requested operations, and removes fields that the version does not have.
fn describe_response(
    mut groups: Vec<DescribedGroup>,
    access: &Access,
    request: &DescribeGroupsRequest,
    version: i16,
) -> DescribeGroupsResponse {
    for group in &mut groups {
        if version >= OPERATIONS_VERSION && request.include_authorized_operations && group.error_code == 0 {
            group.authorized_operations = access.operations(Resource::group(&group.group_id));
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

/// Removes fields that the version does not have.
fn adapt_list_response(mut response: ListGroupsResponse, version: i16) -> ListGroupsResponse {
    for group in &mut response.groups {
        if version < 4 {
            group.group_state = Default::default();
        }
        if version < 5 {
            group.group_type = Default::default();
        }
    }
    response
}
