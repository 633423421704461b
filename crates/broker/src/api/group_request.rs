//! Passes requests to the group coordinator.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::messages::KafkaRequest;

use crate::coordinator::Coordinator;
use crate::env::Env;
use crate::group::{Caller, ClusterMetadata, GroupCoordinator, Groups};
use crate::replica_manager::Replicas;
use crate::request::{RequestContext, Served};
use crate::security::authorizer::Access;

/// A request that the group coordinator handles.
pub(crate) trait GroupRequest: KafkaRequest {
    /// Checks that the request cannot cause a huge response. An error closes the connection.
    fn check_limits(&self) -> Result<(), DecodeError> {
        Ok(())
    }

    fn handle(
        self,
        groups: &mut GroupCoordinator,
        caller: &Caller<'_>,
        access: &mut Access,
        topics: &dyn ClusterMetadata,
    );
}

/// Passes a request to the group coordinator, which responds later.
pub(crate) fn call_group_coordinator<M: GroupRequest>(
    env: &mut Env,
    replicas: &mut Replicas,
    groups: &mut Coordinator<Groups>,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: M = ctx.decode_detached(&body)?;
    request.check_limits()?;
    Ok(groups.serve(env, replicas, &ctx, |groups, env| request.handle(groups, &Caller::of(&ctx), access, env)))
}
