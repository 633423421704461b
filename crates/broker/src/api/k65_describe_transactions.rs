//! DescribeTransactions (key 65): describes transactional ids: their producers, states and partitions.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::message;
use shore_wire::messages::describe_transactions_response::TransactionState;
use shore_wire::messages::{DescribeTransactionsRequest, DescribeTransactionsResponse};

use crate::coordinator::Coordinator;
use crate::limits::check_repeats;
use crate::request::{RequestContext, Served};
use crate::security::authorizer::{Access, Operation, Resource};
use crate::txn::Transactions;

pub(crate) fn handle(
    transactions: &Coordinator<Transactions>,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: DescribeTransactionsRequest = ctx.decode(body)?;
    check_repeats(request.transactional_ids.iter())?;
    let mut response = DescribeTransactionsResponse::default();
    for id in request.transactional_ids {
        let mut state = match access.check(Operation::Describe, Resource::transactional_id(&id)) {
            Ok(()) => transactions.runtime().describe(&id),
            Err(error) => message!(TransactionState { transactional_id: id, error_code: error.code() }),
        };
        state.topics.retain(|topic| access.allows(Operation::Describe, Resource::topic(&topic.topic)));
        response.transaction_states.push(state);
    }
    Ok(Served::Response(ctx.encode_response(&response)))
}
