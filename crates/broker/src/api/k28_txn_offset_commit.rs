//! TxnOffsetCommit (key 28): commits offsets of a group as part of a transaction. They take effect when the transaction
//! commits.
//!
//! v2 adds leader epochs, v3 the member, v4 TRANSACTION_ABORTABLE. From v5 on, the request also adds the group's
//! partition to the transaction.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_log::VerificationGuard;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::{TxnOffsetCommitRequest, TxnOffsetCommitResponse};

use super::verification::{TransactionSupport, Verification, Verifier, begin_verification};
use crate::coordinator::{Coordinator, Producer};
use crate::coordinator_topic::{CoordinatorTopic, partition_for};
use crate::env::Env;
use crate::group::txn_commit::{adapt_txn_commit_response, add_partition, refuse_all, topic_of};
use crate::group::{Caller, Groups};
use crate::replica_manager::Replicas;
use crate::request::{RequestContext, RequestId, Served};
use crate::security::authorizer::{Access, Operation, Resource};
use crate::topic_name::OFFSETS_TOPIC;

/// The TxnOffsetCommit requests that wait for the transaction coordinator.
#[derive(Clone, Debug, Default)]
pub(crate) struct UnverifiedCommits {
    parked: BTreeMap<RequestId, UnverifiedCommit>,
}

#[derive(Clone, Debug)]
struct UnverifiedCommit {
    ctx: RequestContext,
    /// Without unknown partitions, whose errors are already in `response`.
    request: TxnOffsetCommitRequest,
    response: TxnOffsetCommitResponse,
    guard: Option<VerificationGuard>,
}

#[expect(clippy::too_many_arguments, reason = "the table passes each part of the broker")]
pub(crate) fn handle(
    env: &mut Env,
    replicas: &mut Replicas,
    groups: &mut Coordinator<Groups>,
    verifier: &mut Verifier,
    unverified_commits: &mut UnverifiedCommits,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let mut request: TxnOffsetCommitRequest = ctx.decode_detached(&body)?;
    let mut response = TxnOffsetCommitResponse::default();
    for topic in &mut request.topics {
        let denial = access.check(Operation::Read, Resource::topic(&topic.name)).err();
        let id = env.metadata.topic_id(&topic.name).filter(|_| denial.is_none());
        let name = topic.name.clone();
        // The response has an unknown topic even if it has no partitions.
        if id.is_none() {
            topic_of(&mut response, &name);
        }
        topic.partitions.retain(|partition| {
            let index = partition.partition_index;
            let exists = id.is_some_and(|id| env.metadata.partition(id, index).is_some());
            if !exists {
                add_partition(&mut response, &name, index, denial.unwrap_or(ErrorCode::UnknownTopicOrPartition));
            }
            exists
        });
    }
    request.topics.retain(|topic| !topic.partitions.is_empty());
    if request.topics.is_empty() {
        return Ok(Served::Response(ctx.encode_response(&adapt_txn_commit_response(response, ctx.api_version))));
    }
    let unverified = UnverifiedCommit { ctx, request, response, guard: None };
    if unverified.request.group_id.is_empty() {
        return Ok(unverified.refuse(ErrorCode::InvalidGroupId));
    }
    Ok(unverified_commits.verify(env, replicas, groups, verifier, unverified))
}

impl UnverifiedCommits {
    fn verify(
        &mut self,
        env: &mut Env,
        replicas: &mut Replicas,
        groups: &mut Coordinator<Groups>,
        verifier: &mut Verifier,
        mut parked: UnverifiedCommit,
    ) -> Served {
        let request = &parked.request;
        let version = parked.ctx.api_version;
        let support = match version {
            5.. => TransactionSupport::AddsPartitions,
            4 => TransactionSupport::Abortable,
            _ => TransactionSupport::Old,
        };
        if !support.adds_partitions() && !env.settings.flag("transaction.partition.verification.enable") {
            return commit_offsets_in_transaction(env, replicas, groups, parked);
        }
        let partition =
            partition_for(&request.group_id, CoordinatorTopic::GROUPS.partition_count(&env.metadata, &env.settings));
        let producer_id = request.producer_id;
        let producer_epoch = request.producer_epoch;
        let guard = CoordinatorTopic::GROUPS
            .partition_id(&env.metadata, partition)
            .ok_or(ErrorCode::UnknownTopicOrPartition)
            .and_then(|id| begin_verification(env, replicas, id, (producer_id, producer_epoch), -1, support));
        match guard {
            Err(error) => parked.refuse(error),
            // The transaction has already written to this partition.
            Ok(None) => commit_offsets_in_transaction(env, replicas, groups, parked),
            Ok(guard) => {
                parked.guard = guard;
                let request = parked.ctx.id;
                let transactional_id = parked.request.transactional_id.clone();
                let partitions = vec![(OFFSETS_TOPIC.into(), partition)];
                self.parked.insert(request, parked);
                verifier.verify(
                    env,
                    Verification { request, transactional_id, producer_id, producer_epoch, support, partitions },
                );
                Served::Parked
            }
        }
    }

    /// Continues a request after its verification.
    pub fn resume(
        &mut self,
        env: &mut Env,
        replicas: &mut Replicas,
        groups: &mut Coordinator<Groups>,
        request: RequestId,
        error: Option<ErrorCode>,
    ) {
        let Some(parked) = self.parked.remove(&request) else { return };
        let served = match error {
            Some(error) => parked.refuse(error),
            None => commit_offsets_in_transaction(env, replicas, groups, parked),
        };
        env.finish_request(request, served);
    }

    /// Drops a request whose connection is closed.
    pub fn drop_request(&mut self, request: RequestId) {
        self.parked.remove(&request);
    }
}

fn commit_offsets_in_transaction(
    env: &mut Env,
    replicas: &mut Replicas,
    groups: &mut Coordinator<Groups>,
    parked: UnverifiedCommit,
) -> Served {
    let UnverifiedCommit { ctx, request, response, guard } = parked;
    let producer = Producer { id: request.producer_id, epoch: request.producer_epoch, guard };
    groups.serve(env, replicas, &ctx, |groups, env| {
        groups.commit_offsets_in_transaction(&Caller::of(&ctx), &request, producer, env, response);
    })
}

impl UnverifiedCommit {
    fn refuse(mut self, error: ErrorCode) -> Served {
        refuse_all(&mut self.response, &self.request, response_error(error));
        Served::Response(self.ctx.encode_response(&adapt_txn_commit_response(self.response, self.ctx.api_version)))
    }
}

/// The error code of the group coordinator for an error of the log or of the verification.
fn response_error(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::NetworkException => ErrorCode::CoordinatorLoadInProgress,
        other => crate::group::response_error(other),
    }
}
