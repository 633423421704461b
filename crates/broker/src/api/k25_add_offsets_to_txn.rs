//! AddOffsetsToTxn (key 25): adds the offsets of a group to a transaction.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::messages::AddOffsetsToTxnRequest;

use super::{RequestContext, Served};
use crate::broker::{Broker, Coordinator};
use crate::group::partition_for;

pub(super) fn handle(broker: &mut Broker, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let request: AddOffsetsToTxnRequest = ctx.decode(body)?;
    let partition = partition_for(&request.group_id, broker.partition_count(Coordinator::Groups));
    let caller = (ctx.id, ctx.api_version);
    let producer = (request.producer_id, request.producer_epoch);
    broker.call_txn_coordinator(ctx, |transactions, now, wall, _| {
        let offsets = (Coordinator::Groups.topic(), partition);
        transactions.add_offsets(now, wall, caller, &request.transactional_id, producer, offsets);
    });
    Ok(Served::Parked)
}
