//! ShareGroupDescribe (key 77, version 1): describes share groups.

use shore_wire::codec::DecodeError;
use shore_wire::messages::ShareGroupDescribeRequest;
use shore_wire::records::modern_group::GroupKind;

use super::group_request::GroupRequest;
use crate::group::{Caller, ClusterMetadata, GroupCoordinator};
use crate::limits::check_repeats;
use crate::security::authorizer::Access;

impl GroupRequest for ShareGroupDescribeRequest {
    fn check_limits(&self) -> Result<(), DecodeError> {
        check_repeats(self.group_ids.iter())
    }

    fn handle(
        self,
        groups: &mut GroupCoordinator,
        caller: &Caller<'_>,
        access: &mut Access,
        metadata: &dyn ClusterMetadata,
    ) {
        let Self { group_ids, include_authorized_operations, .. } = self;
        groups.describe_modern_groups(
            caller,
            access,
            GroupKind::Share,
            &group_ids,
            include_authorized_operations,
            metadata,
        );
    }
}
