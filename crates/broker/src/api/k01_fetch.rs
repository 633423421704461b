//! Fetch (key 1): reads records of partitions, and waits if there are too few.
//!
//! The response waits for `min_bytes`, an error, or the end of `max_wait_ms`. From version 3 on, the first batch of the
//! response is complete even if it exceeds the limits. From version 11 on, followers serve consumers too. From version
//! 13 on, requests have topic ids.
//!
//! Versions 0 and 1 get message sets of format 0, versions 2 and 3 of format 1. They are converted when the response is
//! written, one partition after the other.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::fetch::{FetchResponseBuilder, FetchedPartition, FetchedTopic};
use shore_wire::frame::Frame;
use shore_wire::messages::FetchRequest;

use crate::env::Env;
use crate::replica_manager::{ReplicaManager, error_result};
use crate::request::{RequestContext, Served};
use crate::security::authorizer::Access;

pub(crate) fn handle(
    env: &mut Env,
    manager: &mut ReplicaManager,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: FetchRequest = ctx.decode(body)?;
    if !matches!(request.isolation_level, 0 | 1) {
        return Ok(Served::Response(refuse_all(&ctx, &request, ErrorCode::UnknownServerError)));
    }
    manager.fetch(env, access, ctx, &request);
    Ok(Served::Parked)
}

/// The response if the whole request fails. Up to version 12, every partition has the error too.
fn refuse_all(ctx: &RequestContext, request: &FetchRequest, error: ErrorCode) -> Frame {
    let mut response =
        FetchResponseBuilder { error, session_id: request.session_id, ..FetchResponseBuilder::default() };
    if !ctx.has_topic_ids() {
        for topic in &request.topics {
            let partitions = topic.partitions.iter();
            response.topics.push(FetchedTopic {
                name: topic.topic.clone(),
                partitions: partitions
                    .map(|requested| FetchedPartition {
                        aborted_transactions: Some(Vec::new()),
                        ..error_result(requested.partition, error)
                    })
                    .collect(),
                ..FetchedTopic::default()
            });
        }
    }
    response.finish(ctx.correlation_id, ctx.api_version)
}
