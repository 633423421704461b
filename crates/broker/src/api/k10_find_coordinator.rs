//! FindCoordinator (key 10, versions 0 to 6): finds the broker that coordinates a group or a transactional id.
//!
//! v1 adds the type of the coordinator, v4 several keys per request, v6 share groups.

use bytes::Bytes;
use shore_base::Uuid;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::find_coordinator_response::Coordinator as CoordinatorResult;
use shore_wire::messages::{FindCoordinatorRequest, FindCoordinatorResponse, StrBytes};

use super::{RequestContext, Served};
use crate::broker::{Broker, Coordinator};
use crate::group::partition_for;

const BATCH_VERSION: i16 = 4;
const SHARE_VERSION: i16 = 6;

const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;
const SHARE: i8 = 2;

/// What FindCoordinator needs from the metadata image.
pub(crate) trait Coordinators {
    /// The number of partitions of a coordinator's topic, if the topic exists.
    fn partitions(&self, coordinator: Coordinator) -> Option<i32>;
    /// The id, host and port of the live leader of a partition.
    fn leader(&self, coordinator: Coordinator, partition: i32) -> Option<(i32, StrBytes, i32)>;
}

/// Finds coordinators. The first request for a type of coordinator creates its topic, and waits until the topic exists.
pub(super) fn handle(broker: &mut Broker, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let request: FindCoordinatorRequest = ctx.decode(body.clone())?;
    let coordinator = match request.key_type {
        GROUP => Some(Coordinator::Groups),
        TRANSACTION => Some(Coordinator::Transactions),
        _ => None,
    };
    let has_keys = ctx.api_version < BATCH_VERSION || !request.coordinator_keys.is_empty();
    if let Some(missing) = coordinator
        .filter(|&coordinator_type| has_keys && !ctx.has_waited && broker.partitions(coordinator_type).is_none())
    {
        return Ok(broker.create_and_wait(ctx, &body, vec![missing.topic().to_owned()]));
    }
    Ok(Served::Response(ctx.encode_response(&build_response(ctx.api_version, &request, broker))))
}

fn build_response(
    version: i16,
    request: &FindCoordinatorRequest,
    coordinators: &dyn Coordinators,
) -> FindCoordinatorResponse {
    let mut response = FindCoordinatorResponse::default();
    if version >= BATCH_VERSION {
        for key in &request.coordinator_keys {
            response.coordinators.push(find(version, request.key_type, key, coordinators));
        }
        return response;
    }
    let found = find(version, request.key_type, &request.key, coordinators);
    response.error_code = found.error_code;
    if version >= 1 {
        let message = ErrorCode::from_code(found.error_code).unwrap_or(ErrorCode::UnknownServerError).message();
        response.error_message = Some(message.into());
    }
    response.node_id = found.node_id;
    response.host = found.host;
    response.port = found.port;
    response
}

fn find(version: i16, key_type: i8, key: &StrBytes, coordinators: &dyn Coordinators) -> CoordinatorResult {
    let mut found = CoordinatorResult::default();
    found.key = key.clone();
    found.node_id = -1;
    found.port = -1;
    let leader = match key_type {
        GROUP => leader_for(Coordinator::Groups, key, coordinators),
        TRANSACTION => leader_for(Coordinator::Transactions, key, coordinators),
        // Share groups are not supported yet: docs/FIDELITY.md.
        SHARE if version >= SHARE_VERSION && is_share_key(key) => Err(ErrorCode::CoordinatorNotAvailable),
        SHARE => Err(ErrorCode::InvalidRequest),
        _ => {
            found.error_message = Some(ErrorCode::InvalidRequest.message().into());
            Err(ErrorCode::InvalidRequest)
        }
    };
    match leader {
        Ok((id, host, port)) => {
            found.node_id = id;
            found.host = host;
            found.port = port;
        }
        Err(error) => found.error_code = error.code(),
    }
    found
}

fn leader_for(
    coordinator: Coordinator,
    key: &str,
    coordinators: &dyn Coordinators,
) -> Result<(i32, StrBytes, i32), ErrorCode> {
    let partitions = coordinators.partitions(coordinator).ok_or(ErrorCode::CoordinatorNotAvailable)?;
    let partition = partition_for(key, partitions);
    coordinators.leader(coordinator, partition).ok_or(ErrorCode::CoordinatorNotAvailable)
}

/// Whether the key has the form `group:topic id:partition`.
fn is_share_key(key: &str) -> bool {
    let mut parts = key.rsplitn(3, ':');
    let partition = parts.next().is_some_and(|partition| partition.parse::<i32>().is_ok());
    let topic = parts.next().and_then(Uuid::parse).is_some();
    partition && topic && parts.next().is_some_and(|group| !group.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A topic with five partitions. The first one has no leader.
    struct FivePartitions;

    impl Coordinators for FivePartitions {
        fn partitions(&self, _: Coordinator) -> Option<i32> {
            Some(5)
        }

        fn leader(&self, coordinator: Coordinator, partition: i32) -> Option<(i32, StrBytes, i32)> {
            let first = if coordinator == Coordinator::Groups { 0 } else { 10 };
            (partition != 0).then(|| (first + partition, "host".into(), 9092))
        }
    }

    /// The expected values are those of Apache Kafka 4.3.1, except for share groups.
    #[test]
    fn a_key_maps_to_the_leader_of_its_partition() {
        let cases: &[(i16, i8, &str, i16, i32)] = &[
            // The hash of "g" is 103, which leads to partition 3. The hash of the empty name is 0.
            (0, GROUP, "g", 0, 3),
            (3, GROUP, "g", 0, 3),
            (4, GROUP, "g", 0, 3),
            (6, GROUP, "", 15, -1),
            (1, TRANSACTION, "g", 0, 13),
            (6, TRANSACTION, "", 15, -1),
            (5, SHARE, "g:AAAAAAAAAAAAAAAAAAAABQ:0", 42, -1),
            (6, SHARE, "g", 42, -1),
            (6, SHARE, "g:AAAAAAAAAAAAAAAAAAAABQ:0", 15, -1),
            (1, 3, "g", 42, -1),
            (4, -1, "g", 42, -1),
        ];
        for &(version, key_type, key, error, node) in cases {
            let mut request = FindCoordinatorRequest::default();
            request.key_type = key_type;
            if version >= BATCH_VERSION {
                request.coordinator_keys = vec![key.into()];
            } else {
                request.key = key.into();
            }
            let response = build_response(version, &request, &FivePartitions);
            let found = match response.coordinators.first() {
                Some(found) => (found.error_code, found.node_id),
                None => (response.error_code, response.node_id),
            };
            assert_eq!(found, (error, node), "version {version}, type {key_type}, key {key:?}");
        }
    }

    #[test]
    fn responses_can_be_encoded_in_every_version() {
        for version in 0..=6 {
            for key in ["g", ""] {
                let mut request = FindCoordinatorRequest::default();
                request.key = key.into();
                request.coordinator_keys = vec![key.into()];
                let response = build_response(version, &request, &FivePartitions);
                shore_wire::frame::encode_response(1, version, &response)
                    .unwrap_or_else(|error| panic!("v{version}: {error}"));
            }
        }
    }
}
