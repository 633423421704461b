//! `--join`: finds the cluster of a controller in another process, so that our brokers can join it.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use bytes::Bytes;
use shore_base::{NodeId, Uuid};
use shore_broker::NodeAddress;
use shore_wire::frame;
use shore_wire::messages::{DescribeClusterRequest, DescribeClusterResponse};

/// A cluster in another process.
pub struct ExternalCluster {
    pub cluster_id: Uuid,
    pub controllers: Vec<NodeAddress>,
}

const VERSION: i16 = 2;
/// The endpoint type that lists the controllers instead of the brokers.
const CONTROLLER_ENDPOINT_TYPE: i8 = 2;
const TIMEOUT: Duration = Duration::from_secs(10);
const MAX_RESPONSE_BYTES: usize = 1 << 20;

/// Asks a controller for the cluster id and the addresses of all controllers.
pub fn discover_cluster(host: &str, port: u16) -> Result<ExternalCluster, String> {
    let response = describe_cluster(host, port).map_err(|error| format!("--join {host}:{port}: {error}"))?;
    let controller = |node: &shore_wire::messages::describe_cluster_response::DescribeClusterBroker| NodeAddress {
        id: NodeId(node.broker_id),
        host: node.host.as_str().to_owned(),
        port: node.port as u16,
    };
    match Uuid::parse(response.cluster_id.as_str()) {
        Some(cluster_id) if response.error_code == 0 && !response.brokers.is_empty() => {
            Ok(ExternalCluster { cluster_id, controllers: response.brokers.iter().map(controller).collect() })
        }
        _ => Err(format!("--join {host}:{port} is not the listener of a controller")),
    }
}

fn describe_cluster(host: &str, port: u16) -> Result<DescribeClusterResponse, String> {
    let mut request = DescribeClusterRequest::default();
    request.endpoint_type = CONTROLLER_ENDPOINT_TYPE;
    let request = frame::encode_request(0, Some("shore"), VERSION, &request).map_err(|error| error.to_string())?;
    let exchange = || -> std::io::Result<Bytes> {
        let mut socket = TcpStream::connect((host, port))?;
        socket.set_read_timeout(Some(TIMEOUT))?;
        for part in request.parts() {
            socket.write_all(part)?;
        }
        let mut len = [0; 4];
        socket.read_exact(&mut len)?;
        let mut response = vec![0; (u32::from_be_bytes(len) as usize).min(MAX_RESPONSE_BYTES)];
        socket.read_exact(&mut response)?;
        Ok(response.into())
    };
    let response = exchange().map_err(|error| error.to_string())?;
    frame::decode_response(response, VERSION).map(|(_, response)| response).map_err(|error| error.to_string())
}
