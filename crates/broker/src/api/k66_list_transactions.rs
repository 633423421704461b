//! ListTransactions (key 66): lists the transactional ids that this broker coordinates.
//!
//! Requests can filter by state and producer id, v1 adds the duration of the transaction, v2 a pattern for the id.

use bytes::Bytes;
use shore_wire::codec::DecodeError;

use crate::coordinator::Coordinator;
use crate::env::Env;
use crate::request::{RequestContext, Served};
use crate::security::authorizer::{Access, Operation, Resource};
use crate::txn::Transactions;

pub(crate) fn handle(
    env: &Env,
    transactions: &Coordinator<Transactions>,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request = ctx.decode(body)?;
    let mut response = transactions.runtime().list(env.wall, &request);
    let is_visible = |id: &str| access.allows(Operation::Describe, Resource::transactional_id(id));
    response.transaction_states.retain(|state| is_visible(&state.transactional_id));
    Ok(Served::Response(ctx.encode_response(&response)))
}
