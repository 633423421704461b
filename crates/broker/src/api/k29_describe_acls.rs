//! DescribeAcls (key 29): the ACLs that match a filter, grouped by resource pattern.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::describe_acls_response::{AclDescription, DescribeAclsResource};
use shore_wire::messages::{DescribeAclsRequest, DescribeAclsResponse};
use shore_wire::security::acl::Acl;

use crate::env::Env;
use crate::protocol::text;
use crate::request::{RequestContext, Served};
use crate::security::acls::AclFilter;

pub(crate) fn handle(env: &Env, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let request: DescribeAclsRequest = ctx.decode(body)?;
    let filter = AclFilter {
        resource_type: request.resource_type_filter,
        resource_name: request.resource_name_filter.as_deref(),
        pattern_type: request.pattern_type_filter,
        principal: request.principal_filter.as_deref(),
        host: request.host_filter.as_deref(),
        operation: request.operation,
        permission: request.permission_type,
    };
    filter.check()?;
    let mut response = DescribeAclsResponse::default();
    if env.authorizer.is_enabled {
        for acl in env.metadata.acls.iter().filter(|acl| filter.matches(acl)) {
            add(&mut response.resources, acl);
        }
    } else {
        response.error_code = ErrorCode::SecurityDisabled.code();
        response.error_message = Some(text("No Authorizer is configured on the broker"));
    }
    Ok(Served::Response(ctx.encode_response(&response)))
}

/// Adds an ACL to the entry of its pattern. ACLs must arrive in the order of their resource names.
fn add(resources: &mut Vec<DescribeAclsResource>, acl: &Acl) {
    let resource_type = acl.resource_type.code();
    let pattern_type = acl.pattern_type.code();
    let description = message!(AclDescription {
        principal: text(&acl.principal),
        host: text(&acl.host),
        operation: acl.operation.code(),
        permission_type: acl.permission.code(),
    });
    let mut same_name = resources.iter_mut().rev().take_while(|other| *other.resource_name == *acl.resource_name);
    match same_name.find(|other| other.resource_type == resource_type && other.pattern_type == pattern_type) {
        Some(resource) => resource.acls.push(description),
        None => resources.push(message!(DescribeAclsResource {
            resource_type,
            resource_name: text(&acl.resource_name),
            pattern_type,
            acls: vec![description],
        })),
    }
}
