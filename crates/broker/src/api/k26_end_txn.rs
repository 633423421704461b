//! EndTxn (key 26): commits or aborts a transaction. From version 5 on, it also increases the producer epoch, and the
//! response has the id and epoch for the next transaction.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::messages::EndTxnRequest;

use crate::coordinator::Coordinator;
use crate::env::Env;
use crate::replica_manager::Replicas;
use crate::request::{RequestContext, Served};
use crate::txn::Transactions;

pub(crate) fn handle(
    env: &mut Env,
    replicas: &mut Replicas,
    transactions: &mut Coordinator<Transactions>,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: EndTxnRequest = ctx.decode(body)?;
    let caller = (ctx.id, ctx.api_version);
    Ok(transactions.serve(env, replicas, &ctx, |runtime, _| {
        runtime.end_txn(caller, &request);
    }))
}
