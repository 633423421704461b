//! ShareFetch (key 78, versions 1 and 2): acknowledges records of a share group, and acquires others.
//!
//! v2 adds an exact limit of records, and the renewal of locks.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_base::{Duration, SmallMap};
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::frame::Frame;
use shore_wire::message;
use shore_wire::messages::share_fetch_response::{
    AcquiredRecords, LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareFetchableTopicResponse,
};
use shore_wire::messages::{ShareFetchRequest, ShareFetchResponse};
use shore_wire::records::modern_group::by_topic;

use super::share_request::{current_leader, identify, lock_timeout_ms, parse_acknowledgements};
use crate::env::Env;
use crate::protocol::{from_wire, text, to_wire};
use crate::quota::{CONSUMER_BYTE_RATE, ClientQuota};
use crate::replica::PartitionId;
use crate::replica_manager::ReplicaManager;
use crate::request::{RequestContext, Served};
use crate::security::authorizer::Access;
use crate::share::manager::{FetchOptions, ShareManager, ShareRequest, ShareResults};
use crate::share::{Demand, Span};

const RECORD_LIMIT_MODE: i8 = 1;

pub(crate) fn handle(
    env: &mut Env,
    manager: &mut ReplicaManager,
    shares: &mut ShareManager,
    access: &mut Access,
    mut ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request = ctx.decode(body)?;
    let quota = env.client_quota(CONSUMER_BYTE_RATE, &ctx);
    // The quota is checked before the read. Records that were acquired but not sent would stay locked.
    ctx.throttle_ms = quota.as_ref().map_or(0, |quota| env.throttle_above_quota(&ctx, quota, 0));
    let request = parse(env, access, &ctx, &request, quota, manager.max_fetch_bytes);
    Ok(match request.and_then(|request| shares.serve(env, manager, access, request)) {
        Ok(()) => Served::Parked,
        Err(error) => Served::Response(ctx.encode_response(&message!(ShareFetchResponse {
            error_code: error.code(),
            throttle_time_ms: ctx.throttle_ms
        }))),
    })
}

fn parse(
    env: &Env,
    access: &mut Access,
    ctx: &RequestContext,
    request: &ShareFetchRequest,
    quota: Option<ClientQuota>,
    limit: i32,
) -> Result<ShareRequest, ErrorCode> {
    let (group, holder) = identify(env, access, ctx, request.group_id.as_deref(), request.member_id.as_deref())?;
    // A renewal must not wait for records, during which its locks could expire.
    if request.is_renew_ack
        && [request.max_bytes, request.min_bytes, request.max_records, request.max_wait_ms] != [0; 4]
    {
        return Err(ErrorCode::InvalidRequest);
    }
    let mut acknowledgements = BTreeMap::new();
    for topic in &request.topics {
        for partition in &topic.partitions {
            let batches = partition.acknowledgement_batches.iter();
            let batches = batches.map(|batch| (batch.first_offset, batch.last_offset, &batch.acknowledge_types));
            let id = PartitionId { topic: from_wire(topic.topic_id), partition: partition.partition_index };
            acknowledgements.insert(id, parse_acknowledgements(batches, request.is_renew_ack));
        }
    }
    let forgotten = request.forgotten_topics_data.iter().flat_map(|topic| {
        topic.partitions.iter().map(|&partition| PartitionId { topic: from_wire(topic.topic_id), partition })
    });
    let max_bytes = request.max_bytes.clamp(0, env.limit_fetch_bytes(quota.as_ref(), limit));
    let (max_records, max_wait_ms) =
        if ctx.throttle_ms > 0 { (0, 0) } else { (request.max_records, request.max_wait_ms) };
    let fetch = Some(FetchOptions {
        demand: Demand {
            max_records: max_records.into(),
            is_strict: request.share_acquire_mode == RECORD_LIMIT_MODE,
            batch_size: request.batch_size.into(),
        },
        min_bytes: request.min_bytes.clamp(0, max_bytes) as usize,
        max_bytes: max_bytes as usize,
        deadline: env.now + Duration::from_millis(max_wait_ms.max(0) as u64),
        forgotten: forgotten.collect(),
        quota,
    });
    let session_epoch = request.share_session_epoch;
    Ok(ShareRequest { ctx: ctx.clone(), group, holder, session_epoch, acknowledgements, fetch, encode_response })
}

fn encode_response(env: &Env, request: &ShareRequest, results: ShareResults) -> Frame {
    let mut endpoints = SmallMap::new();
    let partitions = results.into_iter().map(|(id, result)| {
        let error = result.fetch_error.unwrap_or(ErrorCode::None.into());
        let acknowledgement_error = result.acknowledgement_error.unwrap_or(ErrorCode::None.into());
        let (leader_id, leader_epoch) = current_leader(env, &request.ctx, id, &error, &mut endpoints);
        let acquired = result.acquired.into_iter().map(|Span { offsets, delivery_count, .. }| {
            message!(AcquiredRecords { first_offset: offsets.start, last_offset: offsets.end - 1, delivery_count })
        });
        let data = message!(PartitionData {
            partition_index: id.partition,
            error_code: error.code.code(),
            acknowledge_error_code: acknowledgement_error.code.code(),
            acknowledge_error_message: acknowledgement_error.message,
            current_leader: message!(LeaderIdAndEpoch { leader_id, leader_epoch }),
            records: result.records,
            acquired_records: acquired.collect(),
        });
        (id.topic, data)
    });
    let topic = |(id, partitions)| message!(ShareFetchableTopicResponse { topic_id: to_wire(id), partitions });
    let responses = by_topic(partitions).into_iter().map(topic).collect();
    let endpoints = endpoints.into_iter().map(|(node_id, it)| {
        message!(NodeEndpoint { node_id, host: text(&it.host), port: it.port, rack: it.rack.as_deref().map(text) })
    });
    request.ctx.encode_response(&message!(ShareFetchResponse {
        throttle_time_ms: request.ctx.throttle_ms,
        acquisition_lock_timeout_ms: lock_timeout_ms(env, request),
        responses,
        node_endpoints: endpoints.collect(),
    }))
}
