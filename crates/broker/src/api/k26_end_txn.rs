//! EndTxn (key 26): commits or aborts a transaction. From version 5 on, it also increases the producer epoch, and the
//! response has the id and epoch for the next transaction.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::messages::EndTxnRequest;

use super::{RequestContext, Served};
use crate::broker::Broker;

pub(super) fn handle(broker: &mut Broker, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let request: EndTxnRequest = ctx.decode(body)?;
    let caller = (ctx.id, ctx.api_version);
    broker.call_txn_coordinator(ctx, |transactions, now, wall, ids| {
        transactions.end_txn(now, wall, caller, &request, ids);
    });
    broker.request_producer_id_block();
    Ok(Served::Parked)
}
