//! DescribeTransactions (key 65): describes transactional ids: their producers, states and partitions.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::messages::{DescribeTransactionsRequest, DescribeTransactionsResponse};

use super::limits::check_repeats;
use super::{RequestContext, Served};
use crate::broker::Broker;

pub(super) fn handle(broker: &mut Broker, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let request: DescribeTransactionsRequest = ctx.decode(body)?;
    check_repeats(request.transactional_ids.iter())?;
    let mut response = DescribeTransactionsResponse::default();
    response.transaction_states = request.transactional_ids.iter().map(|id| broker.transactions.describe(id)).collect();
    Ok(Served::Response(ctx.encode_response(&response)))
}
