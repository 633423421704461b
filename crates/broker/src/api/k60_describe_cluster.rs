//! DescribeCluster (key 60): describes the cluster's id and brokers, and the broker that takes requests for the
//! controller.
//!
//! Version 1 adds the endpoint type, which is always broker here. Version 2 can include fenced brokers.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::describe_cluster_response::DescribeClusterBroker;
use shore_wire::messages::{DescribeClusterRequest, DescribeClusterResponse};

use crate::env::Env;
use crate::protocol::text;
use crate::request::{RequestContext, Served};
use crate::security::authorizer::Access;

const BROKER_ENDPOINT: i8 = 1;
pub(crate) const CONTROLLER_ENDPOINT: i8 = 2;

pub(crate) fn handle(env: &Env, access: &mut Access, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let request: DescribeClusterRequest = ctx.decode(body)?;
    if let Some(refusal) = refuse_endpoint_type(request.endpoint_type, BROKER_ENDPOINT) {
        return Ok(Served::Response(ctx.encode_response(&refusal)));
    }
    let mut response = DescribeClusterResponse::default();
    response.cluster_id = text(&env.node.cluster_id.to_string());
    response.controller_id = env.metadata.live_brokers().next().map_or(-1, |(id, _)| id);
    if request.include_cluster_authorized_operations {
        response.cluster_authorized_operations = access.cluster_operations();
    }
    for (&id, registration) in &env.metadata.brokers {
        if registration.fenced && !request.include_fenced_brokers {
            continue;
        }
        let Some(end_point) = registration.end_point(&ctx.session.listener) else { continue };
        let mut described = DescribeClusterBroker::default();
        described.broker_id = id;
        described.host = text(&end_point.host);
        described.port = i32::from(end_point.port);
        described.rack = registration.rack.as_deref().map(text);
        if ctx.api_version >= 2 {
            described.is_fenced = registration.fenced;
        }
        response.brokers.push(described);
    }
    Ok(Served::Response(ctx.encode_response(&response)))
}

/// Returns an error response if the requested endpoint type is not this listener's.
pub(crate) fn refuse_endpoint_type(requested: i8, actual: i8) -> Option<DescribeClusterResponse> {
    let name = |endpoint| if endpoint == BROKER_ENDPOINT { "BROKER" } else { "CONTROLLER" };
    let (error, message) = match requested {
        _ if requested == actual => return None,
        BROKER_ENDPOINT | CONTROLLER_ENDPOINT => {
            let actual = name(actual);
            let requested = name(requested);
            (
                ErrorCode::MismatchedEndpointType,
                format!(
                    "The request was sent to an endpoint of type {actual}, but we wanted an endpoint of type \
                     {requested}"
                ),
            )
        }
        other => (ErrorCode::UnsupportedEndpointType, format!("Unsupported endpoint type {other}")),
    };
    let mut refusal = DescribeClusterResponse::default();
    refusal.error_code = error.code();
    refusal.error_message = Some(text(&message));
    Some(refusal)
}
