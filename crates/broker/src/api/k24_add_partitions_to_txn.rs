//! AddPartitionsToTxn (key 24): adds partitions to a transaction.
//!
//! Up to version 3, clients send it for their own transaction. From version 4 on, brokers send it for transactions that
//! write to their partitions, either to add the partitions or to verify that they were added. If one partition cannot
//! be added, none is.

use std::collections::BTreeSet;
use std::mem::take;

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::add_partitions_to_txn_request::AddPartitionsToTxnTransaction;
use shore_wire::messages::add_partitions_to_txn_response::AddPartitionsToTxnResult;
use shore_wire::messages::{AddPartitionsToTxnRequest, AddPartitionsToTxnResponse};

use crate::coordinator::Coordinator;
use crate::env::Env;
use crate::replica_manager::Replicas;
use crate::request::{RequestContext, Served};
use crate::security::authorizer::{Access, Operation, Resource};
use crate::topic_name;
use crate::txn::{Transactions, result_by_partition};

const BATCH_VERSION: i16 = 4;

pub(crate) fn handle(
    env: &mut Env,
    replicas: &mut Replicas,
    transactions: &mut Coordinator<Transactions>,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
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
    if !from_client && let Err(error) = access.check(Operation::ClusterAction, Resource::CLUSTER) {
        let response = message!(AddPartitionsToTxnResponse { error_code: error.code() });
        return Ok(Served::Response(ctx.encode_response(&response)));
    }
    let rejections =
        request.transactions.iter().map(|transaction| rejection(env, access, transaction, from_client)).collect();
    let caller = (ctx.id, ctx.api_version);
    Ok(transactions.serve(env, replicas, &ctx, |runtime, _| {
        runtime.add_partitions(caller, &request.transactions, rejections);
    }))
}

/// The response for a transaction that is denied, or has unknown partitions or internal topics.
fn rejection(
    env: &Env,
    access: &mut Access,
    requested: &AddPartitionsToTxnTransaction,
    from_client: bool,
) -> Option<AddPartitionsToTxnResult> {
    let mut denied = BTreeSet::new();
    if from_client {
        if let Err(error) = access.check(Operation::Write, Resource::transactional_id(&requested.transactional_id)) {
            return Some(result_by_partition(requested, |_, _| error));
        }
        for topic in requested.topics.iter().filter(|topic| !topic_name::is_internal(&topic.name)) {
            if access.check(Operation::Write, Resource::topic(&topic.name)).is_err() {
                denied.insert(topic.name.as_str());
            }
        }
    }
    let error = |topic: &str, partition| {
        let id = env.metadata.topic_id(topic);
        if denied.contains(topic) || (from_client && topic_name::is_internal(topic)) {
            Some(ErrorCode::TopicAuthorizationFailed)
        } else if id.is_some_and(|id| env.metadata.partition(id, partition).is_some()) {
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
