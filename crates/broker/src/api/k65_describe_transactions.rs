//! DescribeTransactions (key 65): describes transactional ids: their producers, states and partitions.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::messages::{DescribeTransactionsRequest, DescribeTransactionsResponse};

use crate::coordinator::Coordinator;
use crate::limits::check_repeats;
use crate::request::{RequestContext, Served};
use crate::txn::Transactions;

pub(crate) fn handle(
    transactions: &Coordinator<Transactions>,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: DescribeTransactionsRequest = ctx.decode(body)?;
    check_repeats(request.transactional_ids.iter())?;
    let mut response = DescribeTransactionsResponse::default();
    response.transaction_states =
        request.transactional_ids.iter().map(|id| transactions.runtime().describe(id)).collect();
    Ok(Served::Response(ctx.encode_response(&response)))
}
