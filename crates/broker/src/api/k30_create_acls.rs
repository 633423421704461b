//! CreateAcls (key 30). The controller creates the ACLs.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::messages::CreateAclsRequest;

use super::forwarding::Forwarder;
use crate::controller::create_acls::{no_authorizer, refusal};
use crate::env::Env;
use crate::request::{RequestContext, Served};
use crate::security::acls::check_codes;

pub(crate) fn handle(
    env: &mut Env,
    forwarder: &mut Forwarder,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: CreateAclsRequest = ctx.decode(body.clone())?;
    for acl in &request.creations {
        check_codes([acl.resource_type, acl.resource_pattern_type, acl.operation, acl.permission_type])?;
    }
    if !env.authorizer.is_enabled {
        return Ok(Served::Response(ctx.encode_response(&refusal(&request, &no_authorizer()))));
    }
    Ok(forwarder.forward(env, &ctx, &body))
}
