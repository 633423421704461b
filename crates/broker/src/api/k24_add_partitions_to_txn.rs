//! AddPartitionsToTxn (key 24): adds partitions to a transaction.
//!
//! Up to version 3, clients send it for their own transaction. From version 4 on, brokers send it for transactions that
//! write to their partitions, either to add the partitions or to verify that they were added. If one partition cannot
//! be added, none is.

use std::mem::take;

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::AddPartitionsToTxnRequest;
use shore_wire::messages::add_partitions_to_txn_request::AddPartitionsToTxnTransaction;
use shore_wire::messages::add_partitions_to_txn_response::AddPartitionsToTxnResult;

use super::{RequestContext, Served};
use crate::broker::Broker;
use crate::topic_name;
use crate::txn::result_by_partition;

const BATCH_VERSION: i16 = 4;

pub(super) fn handle(broker: &mut Broker, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let mut request: AddPartitionsToTxnRequest = ctx.decode(body)?;
    if ctx.api_version < BATCH_VERSION {
        let mut transaction = AddPartitionsToTxnTransaction::default();
        transaction.transactional_id = take(&mut request.v3_and_below_transactional_id);
        transaction.producer_id = request.v3_and_below_producer_id;
        transaction.producer_epoch = request.v3_and_below_producer_epoch;
        transaction.topics = take(&mut request.v3_and_below_topics);
        request.transactions = vec![transaction];
    }
    let from_client = ctx.api_version < BATCH_VERSION;
    let rejections =
        request.transactions.iter().map(|transaction| rejection(broker, transaction, from_client)).collect();
    let caller = (ctx.id, ctx.api_version);
    broker.call_txn_coordinator(ctx, |transactions, now, wall, _| {
        transactions.add_partitions(now, wall, caller, &request.transactions, rejections);
    });
    Ok(Served::Parked)
}

/// The response for a transaction with unknown partitions or internal topics.
fn rejection(
    broker: &Broker,
    requested: &AddPartitionsToTxnTransaction,
    from_client: bool,
) -> Option<AddPartitionsToTxnResult> {
    let error = |topic: &str, partition| {
        let id = broker.image.topic_id(topic);
        if from_client && topic_name::is_internal(topic) {
            Some(ErrorCode::TopicAuthorizationFailed)
        } else if id.is_some_and(|id| broker.image.partition(id, partition).is_some()) {
            None
        } else {
            Some(ErrorCode::UnknownTopicOrPartition)
        }
    };
    let mut partitions =
        requested.topics.iter().flat_map(|topic| topic.partitions.iter().map(|&index| (&*topic.name, index)));
    if partitions.all(|(topic, partition)| error(topic, partition).is_none()) {
        return None;
    }
    Some(result_by_partition(requested, |topic, partition| {
        error(topic, partition).unwrap_or(ErrorCode::OperationNotAttempted)
    }))
}
