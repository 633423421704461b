//! The ACL requests.

use shore_wire::messages::create_acls_request::AclCreation;
use shore_wire::messages::delete_acls_request::DeleteAclsFilter;
use shore_wire::messages::{CreateAclsRequest, DeleteAclsRequest, DescribeAclsRequest, StrBytes};

/// An ACL, or a filter for ACLs in which `None` matches everything. The numbers are those of Kafka's protocol.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Acl {
    pub resource_type: i8,
    pub resource_name: Option<String>,
    pub resource_pattern_type: i8,
    pub principal: Option<String>,
    pub host: Option<String>,
    pub operation: i8,
    pub permission_type: i8,
}

impl Acl {
    fn codes(&self) -> [i8; 4] {
        [self.resource_type, self.resource_pattern_type, self.operation, self.permission_type]
    }

    fn names(&self) -> [Option<StrBytes>; 3] {
        [&self.resource_name, &self.principal, &self.host].map(|name| name.as_deref().map(StrBytes::from))
    }
}

pub(super) fn create_acls(acls: &[Acl]) -> CreateAclsRequest {
    let mut request = CreateAclsRequest::default();
    for acl in acls {
        let mut creation = AclCreation::default();
        [creation.resource_type, creation.resource_pattern_type, creation.operation, creation.permission_type] =
            acl.codes();
        [creation.resource_name, creation.principal, creation.host] = acl.names().map(Option::unwrap_or_default);
        request.creations.push(creation);
    }
    request
}

pub(super) fn describe_acls(acl: &Acl) -> DescribeAclsRequest {
    let mut request = DescribeAclsRequest::default();
    [request.resource_type_filter, request.pattern_type_filter, request.operation, request.permission_type] =
        acl.codes();
    [request.resource_name_filter, request.principal_filter, request.host_filter] = acl.names();
    request
}

pub(super) fn delete_acls(acls: &[Acl]) -> DeleteAclsRequest {
    let mut request = DeleteAclsRequest::default();
    for acl in acls {
        let mut filter = DeleteAclsFilter::default();
        [filter.resource_type_filter, filter.pattern_type_filter, filter.operation, filter.permission_type] =
            acl.codes();
        [filter.resource_name_filter, filter.principal_filter, filter.host_filter] = acl.names();
        request.filters.push(filter);
    }
    request
}
