//! AddOffsetsToTxn (key 25): adds the offsets of a group to a transaction.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::messages::AddOffsetsToTxnRequest;

use crate::coordinator::Coordinator;
use crate::coordinator_topic::{CoordinatorTopic, partition_for};
use crate::env::Env;
use crate::replica_manager::Replicas;
use crate::request::{RequestContext, Served};
use crate::topic_name::OFFSETS_TOPIC;
use crate::txn::Transactions;

pub(crate) fn handle(
    env: &mut Env,
    replicas: &mut Replicas,
    transactions: &mut Coordinator<Transactions>,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: AddOffsetsToTxnRequest = ctx.decode(body)?;
    let partition =
        partition_for(&request.group_id, CoordinatorTopic::GROUPS.partition_count(&env.metadata, &env.settings));
    let caller = (ctx.id, ctx.api_version);
    let producer = (request.producer_id, request.producer_epoch);
    Ok(transactions.serve(env, replicas, &ctx, |runtime, _| {
        let offsets = (OFFSETS_TOPIC, partition);
        runtime.add_offsets(caller, &request.transactional_id, producer, offsets);
    }))
}
