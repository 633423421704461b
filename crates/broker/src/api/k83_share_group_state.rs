//! InitializeShareGroupState, ReadShareGroupState, WriteShareGroupState, DeleteShareGroupState and
//! ReadShareGroupStateSummary (keys 83 to 87), which brokers send to the share coordinator.
//!
//! v1 of the write and of the summary adds the number of finished records, for the lag.

use bytes::Bytes;
use shore_base::Collect;
use shore_wire::api::ApiKey;
use shore_wire::codec::DecodeError;

use crate::coordinator::Coordinator;
use crate::env::Env;
use crate::replica_manager::Replicas;
use crate::request::{RequestContext, Served};
use crate::security::authorizer::{Access, Operation as AclOperation, Resource};
use crate::share::coordinator::ShareStates;
use crate::share_state::Operation;

pub(crate) fn handle(
    env: &mut Env,
    replicas: &mut Replicas,
    states: &mut Coordinator<ShareStates>,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let operation = match ctx.api {
        ApiKey::InitializeShareGroupState => Operation::Initialize,
        ApiKey::ReadShareGroupState => Operation::Read,
        ApiKey::WriteShareGroupState => Operation::Write,
        ApiKey::DeleteShareGroupState => Operation::Delete,
        _ => Operation::Summarize,
    };
    let request = operation.decode_request(&ctx, body)?;
    if let Err(error) = access.check(AclOperation::ClusterAction, Resource::CLUSTER) {
        let results = request.partitions.keys().map(|&id| (id, Err(error.into()))).collect_map();
        let response = operation.encode_response(&results, ctx.correlation_id, ctx.api_version);
        return Ok(Served::Response(response.expect("errors fit all versions")));
    }
    Ok(states.serve(env, replicas, &ctx, |states, env| states.serve_state(&ctx, request, &env.metadata)))
}
