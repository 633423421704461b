//! The listener of the controllers: requests of other nodes, and requests of clients that brokers forward.
//!
//! Every controller handles the quorum's own requests, ApiVersions and DescribeCluster. Only the active controller
//! handles the rest.

use bytes::Bytes;
use shore_wire::api::{ApiKey, Versions};
use shore_wire::codec::DecodeError;
use shore_wire::frame;
use shore_wire::messages::describe_cluster_response::DescribeClusterBroker;
use shore_wire::messages::{DescribeClusterRequest, DescribeClusterResponse};

use super::Machines;
use crate::api::k18_api_versions::{api_versions, unsupported_version};
use crate::api::k60_describe_cluster::{CONTROLLER_ENDPOINT, refuse_endpoint_type};
use crate::connection::End;
use crate::node_config::{NodeAddress, NodeConfig};
use crate::protocol::text;
use crate::quorum::Quorum;
use crate::reply::Received;
use crate::request::RequestId;

const fn api(key: ApiKey, min: i16, max: i16) -> (ApiKey, Versions) {
    (key, Versions::new(min, max))
}

/// Sorted by key. Brokers forward requests in all versions that they serve themselves.
const APIS: &[(ApiKey, Versions)] = &[
    api(ApiKey::Fetch, 4, 18),
    api(ApiKey::ApiVersions, 0, 4),
    api(ApiKey::CreateTopics, 0, 7),
    api(ApiKey::DeleteTopics, 0, 6),
    api(ApiKey::AlterConfigs, 0, 2),
    api(ApiKey::CreatePartitions, 0, 3),
    api(ApiKey::ElectLeaders, 0, 2),
    api(ApiKey::IncrementalAlterConfigs, 0, 1),
    api(ApiKey::AlterPartitionReassignments, 0, 1),
    api(ApiKey::ListPartitionReassignments, 0, 0),
    api(ApiKey::AlterClientQuotas, 0, 1),
    api(ApiKey::Vote, 0, 2),
    api(ApiKey::BeginQuorumEpoch, 0, 1),
    api(ApiKey::EndQuorumEpoch, 0, 1),
    api(ApiKey::DescribeQuorum, 0, 2),
    api(ApiKey::AlterPartition, 2, 3),
    api(ApiKey::UpdateFeatures, 0, 2),
    api(ApiKey::Envelope, 0, 0),
    api(ApiKey::FetchSnapshot, 0, 1),
    api(ApiKey::DescribeCluster, 0, 2),
    api(ApiKey::BrokerRegistration, 0, 4),
    api(ApiKey::BrokerHeartbeat, 0, 2),
    api(ApiKey::UnregisterBroker, 0, 0),
    api(ApiKey::AllocateProducerIds, 0, 0),
    api(ApiKey::AssignReplicasToDirs, 0, 0),
];

/// Serves a request. Returns how it ends, unless the quorum or the controller responds later.
pub(super) fn serve(machines: &mut Machines, node: &NodeConfig, id: RequestId, frame: &Bytes) -> Option<End> {
    let received = match Received::read(id, frame) {
        Ok(received) => received,
        Err(end) => return Some(end),
    };
    let reply_to = received.reply_to;
    serve_received(machines, node, received).unwrap_or_else(|error| Some(reply_to.refuse_unreadable(&error)))
}

fn serve_received(
    Machines { quorum, controller, .. }: &mut Machines,
    node: &NodeConfig,
    received: Received,
) -> Result<Option<End>, DecodeError> {
    let Received { api, body, reply_to: mut to } = received.clone();
    let (_, versions) = APIS.iter().find(|(key, _)| *key == api).ok_or(DecodeError::UnknownApiKey(api.key()))?;
    let is_supported = versions.contains(to.version);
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
            let request = frame::decode_request(body, to.version)?;
            let response = api_versions(&request, to.version, APIS.iter().copied(), features, end - 1);
            return Ok(Some(End::Response(to.frame(&response))));
        }
        (ApiKey::DescribeCluster, _) => {
            let request = frame::decode_request(body, to.version)?;
            return Ok(Some(End::Response(to.frame(&describe_cluster(quorum, node, &request)))));
        }
        (
            ApiKey::Fetch | ApiKey::FetchSnapshot | ApiKey::Vote | ApiKey::BeginQuorumEpoch | ApiKey::EndQuorumEpoch,
            _,
        ) => {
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
