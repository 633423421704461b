//! ListTransactions (key 66): lists the transactional ids that this broker coordinates.
//!
//! Requests can filter by state and producer id, v1 adds the duration of the transaction, v2 a pattern for the id.

use bytes::Bytes;
use shore_wire::codec::DecodeError;

use crate::coordinator::Coordinator;
use crate::env::Env;
use crate::request::{RequestContext, Served};
use crate::txn::Transactions;

pub(crate) fn handle(
    env: &Env,
    transactions: &Coordinator<Transactions>,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request = ctx.decode(body)?;
    Ok(Served::Response(ctx.encode_response(&transactions.runtime().list(env.wall, &request))))
}
