//! ListTransactions (key 66): lists the transactional ids that this broker coordinates.
//!
//! Requests can filter by state and producer id, v1 adds the duration of the transaction, v2 a pattern for the id.

use bytes::Bytes;
use shore_wire::codec::DecodeError;

use super::{RequestContext, Served};
use crate::broker::Broker;

pub(super) fn handle(broker: &mut Broker, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let request = ctx.decode(body)?;
    Ok(Served::Response(ctx.encode_response(&broker.transactions.list(broker.wall, &request))))
}
