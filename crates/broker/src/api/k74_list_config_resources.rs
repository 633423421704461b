//! ListConfigResources (key 74): lists resources with configs, by type. Version 0 only lists client metrics.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::list_config_resources_response::ConfigResource;
use shore_wire::messages::{ListConfigResourcesRequest, ListConfigResourcesResponse};

use crate::config::alter::{BROKER, BROKER_LOGGER, CLIENT_METRICS, GROUP, TOPIC};
use crate::env::Env;
use crate::protocol::text;
use crate::request::{RequestContext, Served};

pub(crate) fn handle(env: &Env, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let request: ListConfigResourcesRequest = ctx.decode(body)?;
    let mut response = ListConfigResourcesResponse::default();
    let supported: &[i8] = match ctx.api_version {
        0 => &[CLIENT_METRICS],
        _ => &[GROUP, CLIENT_METRICS, BROKER_LOGGER, BROKER, TOPIC],
    };
    if request.resource_types.iter().any(|resource_type| !supported.contains(resource_type)) {
        response.error_code = ErrorCode::UnsupportedVersion.code();
        return Ok(Served::Response(ctx.encode_response(&response)));
    }
    let is_requested = |kind: &i8| request.resource_types.is_empty() || request.resource_types.contains(kind);
    for &kind in supported.iter().filter(|kind| is_requested(kind)) {
        let mut list = |name: &str| {
            let mut resource = ConfigResource::default();
            resource.resource_name = text(name);
            if ctx.api_version >= 1 {
                resource.resource_type = kind;
            }
            response.config_resources.push(resource);
        };
        match kind {
            TOPIC => {
                for (name, ..) in env.metadata.named_topics() {
                    list(name);
                }
            }
            BROKER | BROKER_LOGGER => {
                for (id, _) in env.metadata.live_brokers() {
                    list(&id.to_string());
                }
            }
            _ => {
                for name in env.metadata.configured_resources(kind) {
                    list(name);
                }
            }
        }
    }
    Ok(Served::Response(ctx.encode_response(&response)))
}
