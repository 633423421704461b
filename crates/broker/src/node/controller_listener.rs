//! The listener of the controllers: requests of other nodes, and requests of clients that brokers forward.
//!
//! Every controller handles the quorum's own requests, ApiVersions and DescribeCluster. Only the active controller
//! handles the rest.

use shore_wire::api::ApiKey;
use shore_wire::codec::DecodeError;
use shore_wire::frame;
use shore_wire::messages::describe_cluster_response::DescribeClusterBroker;
use shore_wire::messages::{DescribeClusterRequest, DescribeClusterResponse};

use super::Machines;
use crate::api::k18_api_versions::{api_versions, unsupported_version};
use crate::api::k60_describe_cluster::{CONTROLLER_ENDPOINT, refuse_endpoint_type};
use crate::connection::End;
use crate::controller::apis;
use crate::node_config::{NodeAddress, NodeConfig};
use crate::protocol::text;
use crate::quorum::Quorum;
use crate::reply::Received;
use crate::security::authorizer::Check;

/// Serves a request. Returns how it ends, unless the quorum or the controller responds later. Adds the authorizer's
/// reports to `reports`.
pub(super) fn serve(
    machines: &mut Machines,
    node: &NodeConfig,
    received: Received,
    reports: &mut Vec<Check>,
) -> Option<End> {
    let reply_to = received.reply_to;
    serve_received(machines, node, received, reports).unwrap_or_else(|error| Some(reply_to.refuse_unreadable(&error)))
}

fn serve_received(
    Machines { quorum, controller, authorizer, .. }: &mut Machines,
    node: &NodeConfig,
    received: Received,
    reports: &mut Vec<Check>,
) -> Result<Option<End>, DecodeError> {
    let Received { api, reply_to: mut to, .. } = received;
    let is_supported = apis::find(api).ok_or(DecodeError::UnknownApiKey(api.key()))?.versions.contains(to.version);
    match (api, controller) {
        (ApiKey::ApiVersions, _) if !is_supported => {
            to.version = 0;
            return Ok(Some(End::Response(to.frame(&unsupported_version()))));
        }
        (_, _) if !is_supported => {
            return Err(DecodeError::UnsupportedVersion { api: api.name(), version: to.version });
        }
        (ApiKey::ApiVersions, _) => {
            let features = &quorum.committed().image.features;
            let end = quorum.committed().next_offset;
            let request = frame::decode_request(received.body, to.version)?;
            let served = apis::APIS.iter().map(|api| (api.key, api.versions));
            let response = api_versions(&request, to.version, served, features, end - 1);
            return Ok(Some(End::Response(to.frame(&response))));
        }
        (
            ApiKey::DescribeCluster
            | ApiKey::Fetch
            | ApiKey::FetchSnapshot
            | ApiKey::Vote
            | ApiKey::BeginQuorumEpoch
            | ApiKey::EndQuorumEpoch,
            _,
        ) => {
            // These requests cannot wait for the ACLs, because the quorum needs them to commit anything.
            let acls = quorum.has_caught_up().then(|| &quorum.committed().image.acls);
            let (access, denial) = received.authorize(authorizer, acls)?;
            reports.extend(access.into_reports());
            if denial.is_some() {
                return Ok(denial);
            }
            if api == ApiKey::DescribeCluster {
                let request = frame::decode_request(received.body, to.version)?;
                return Ok(Some(End::Response(to.frame(&describe_cluster(quorum, node, &request)))));
            }
            quorum.handle(received)?;
        }
        (_, Some(controller)) => controller.handle(quorum, received)?,
        (_, None) => return Ok(Some(to.refuse(api))),
    }
    Ok(None)
}

/// Describes the controllers. Brokers and tools use the response to find the active controller.
fn describe_cluster(quorum: &Quorum, node: &NodeConfig, request: &DescribeClusterRequest) -> DescribeClusterResponse {
    if let Some(refusal) = refuse_endpoint_type(request.endpoint_type, CONTROLLER_ENDPOINT) {
        return refusal;
    }
    let mut response = DescribeClusterResponse::default();
    response.cluster_id = text(&node.cluster_id.to_string());
    response.controller_id = quorum.leader().unwrap_or(-1);
    let controller = |address: &NodeAddress| {
        let mut controller = DescribeClusterBroker::default();
        controller.broker_id = address.id.0;
        controller.host = text(&address.host);
        controller.port = address.port.into();
        controller
    };
    response.endpoint_type = CONTROLLER_ENDPOINT;
    response.brokers = node.voters().iter().map(controller).collect();
    response
}
