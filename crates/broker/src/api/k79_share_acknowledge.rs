//! ShareAcknowledge (key 79, versions 1 and 2): acknowledges records of a share group. v2 adds the renewal of locks.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_base::SmallMap;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::frame::Frame;
use shore_wire::message;
use shore_wire::messages::share_acknowledge_response::{
    LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareAcknowledgeTopicResponse,
};
use shore_wire::messages::{ShareAcknowledgeRequest, ShareAcknowledgeResponse};
use shore_wire::records::modern_group::by_topic;

use super::share_request::{current_leader, identify, lock_timeout_ms, parse_acknowledgements};
use crate::env::Env;
use crate::protocol::{from_wire, text, to_wire};
use crate::replica::PartitionId;
use crate::replica_manager::ReplicaManager;
use crate::request::{RequestContext, Served};
use crate::security::authorizer::Access;
use crate::share::manager::{ShareManager, ShareRequest, ShareResults};

pub(crate) fn handle(
    env: &mut Env,
    manager: &mut ReplicaManager,
    shares: &mut ShareManager,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let result =
        parse(env, access, &ctx, &ctx.decode(body)?).and_then(|request| shares.serve(env, manager, access, request));
    let Err(error) = result else { return Ok(Served::Parked) };
    Ok(Served::Response(ctx.encode_response(&message!(ShareAcknowledgeResponse { error_code: error.code() }))))
}

fn parse(
    env: &Env,
    access: &mut Access,
    ctx: &RequestContext,
    request: &ShareAcknowledgeRequest,
) -> Result<ShareRequest, ErrorCode> {
    let (group, holder) = identify(env, access, ctx, request.group_id.as_deref(), request.member_id.as_deref())?;
    let mut acknowledgements = BTreeMap::new();
    for topic in &request.topics {
        for partition in &topic.partitions {
            let batches = partition.acknowledgement_batches.iter();
            let batches = batches.map(|batch| (batch.first_offset, batch.last_offset, &batch.acknowledge_types));
            let id = PartitionId { topic: from_wire(topic.topic_id), partition: partition.partition_index };
            acknowledgements.insert(id, parse_acknowledgements(batches, request.is_renew_ack));
        }
    }
    let session_epoch = request.share_session_epoch;
    Ok(ShareRequest { ctx: ctx.clone(), group, holder, session_epoch, acknowledgements, fetch: None, encode_response })
}

fn encode_response(env: &Env, request: &ShareRequest, results: ShareResults) -> Frame {
    let mut endpoints = SmallMap::new();
    let partitions = results.into_iter().map(|(id, result)| {
        let error = result.acknowledgement_error.unwrap_or(ErrorCode::None.into());
        let (leader_id, leader_epoch) = current_leader(env, &request.ctx, id, &error, &mut endpoints);
        let data = message!(PartitionData {
            partition_index: id.partition,
            error_code: error.code.code(),
            error_message: error.message,
            current_leader: message!(LeaderIdAndEpoch { leader_id, leader_epoch }),
        });
        (id.topic, data)
    });
    let topic = |(id, partitions)| message!(ShareAcknowledgeTopicResponse { topic_id: to_wire(id), partitions });
    let responses = by_topic(partitions).into_iter().map(topic).collect();
    let endpoints = endpoints.into_iter().map(|(node_id, it)| {
        message!(NodeEndpoint { node_id, host: text(&it.host), port: it.port, rack: it.rack.as_deref().map(text) })
    });
    request.ctx.encode_response(&message!(ShareAcknowledgeResponse {
        acquisition_lock_timeout_ms: if request.ctx.api_version >= 2 { lock_timeout_ms(env, request) } else { 0 },
        responses,
        node_endpoints: endpoints.collect(),
    }))
}
