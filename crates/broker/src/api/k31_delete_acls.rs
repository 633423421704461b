//! DeleteAcls (key 31). The controller deletes the ACLs.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::messages::DeleteAclsRequest;

use super::forwarding::Forwarder;
use crate::controller::create_acls::no_authorizer;
use crate::controller::delete_acls::{filter, refusal};
use crate::env::Env;
use crate::request::{RequestContext, Served};

pub(crate) fn handle(
    env: &mut Env,
    forwarder: &mut Forwarder,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: DeleteAclsRequest = ctx.decode(body.clone())?;
    for requested in &request.filters {
        filter(requested).check()?;
    }
    if !env.authorizer.is_enabled {
        return Ok(Served::Response(ctx.encode_response(&refusal(&request, &no_authorizer()))));
    }
    Ok(forwarder.forward(env, &ctx, &body))
}
