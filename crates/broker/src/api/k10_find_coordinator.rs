//! FindCoordinator (key 10, versions 0 to 6): finds the broker that coordinates a group or a transactional id.
//!
//! v1 adds the type of the coordinator, v4 several keys per request, v6 share groups.

use bytes::Bytes;
use shore_base::Uuid;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::find_coordinator_response::Coordinator as CoordinatorResult;
use shore_wire::messages::{FindCoordinatorRequest, FindCoordinatorResponse, StrBytes};

use super::topic_creation::TopicCreator;
use crate::coordinator_topic::CoordinatorTopic;
use crate::env::Env;
use crate::image::MetadataImage;
use crate::protocol::text;
use crate::request::{RequestContext, Served};
use crate::security::authorizer::{Access, Operation, Resource};

const BATCH_VERSION: i16 = 4;
const SHARE_VERSION: i16 = 6;

/// The key types.
const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;
const SHARE: i8 = 2;

/// Finds coordinators. The first request for a type of coordinator creates its topic, and waits until the topic exists.
pub(crate) fn handle(
    env: &mut Env,
    topic_creator: &mut TopicCreator,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: FindCoordinatorRequest = ctx.decode(body.clone())?;
    let keys =
        if ctx.api_version < BATCH_VERSION { std::slice::from_ref(&request.key) } else { &request.coordinator_keys };
    let checked: Vec<_> = keys.iter().map(|key| check_key(access, ctx.api_version, request.key_type, key)).collect();
    let missing = topic_of(request.key_type).filter(|topic| env.metadata.topic_id(topic.name).is_none());
    if let Some(missing) = missing
        && checked.iter().any(Result::is_ok)
        && !ctx.has_waited
    {
        return Ok(topic_creator.create_and_wait(env, ctx, &body, vec![missing.name.to_owned()]));
    }
    let find = |(key, checked)| find(request.key_type, key, checked, &ctx.session.listener, &env.metadata);
    let coordinators = keys.iter().zip(checked).map(find).collect();
    Ok(Served::Response(ctx.encode_response(&build_response(ctx.api_version, coordinators))))
}

fn check_key(access: &mut Access, version: i16, key_type: i8, key: &str) -> Result<(), ErrorCode> {
    match key_type {
        GROUP => access.check(Operation::Describe, Resource::group(key)),
        TRANSACTION => access.check(Operation::Describe, Resource::transactional_id(key)),
        SHARE if version >= SHARE_VERSION => {
            access.check(Operation::ClusterAction, Resource::CLUSTER)?;
            if is_share_key(key) { Ok(()) } else { Err(ErrorCode::InvalidRequest) }
        }
        _ => Err(ErrorCode::InvalidRequest),
    }
}

/// Before version 4, there is exactly one coordinator.
fn build_response(version: i16, mut coordinators: Vec<CoordinatorResult>) -> FindCoordinatorResponse {
    let mut response = FindCoordinatorResponse::default();
    if version >= BATCH_VERSION {
        response.coordinators = coordinators;
        return response;
    }
    let found = coordinators.remove(0);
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

fn find(
    key_type: i8,
    key: &StrBytes,
    checked: Result<(), ErrorCode>,
    listener: &str,
    image: &MetadataImage,
) -> CoordinatorResult {
    let mut found = CoordinatorResult::default();
    found.key = key.clone();
    found.node_id = -1;
    found.port = -1;
    let topic = topic_of(key_type);
    let leader = || leader_for(topic?, key, listener, image);
    match checked.and_then(|()| leader().ok_or(ErrorCode::CoordinatorNotAvailable)) {
        Ok((id, host, port)) => {
            found.node_id = id;
            found.host = host;
            found.port = port;
        }
        Err(error) => {
            found.error_code = error.code();
            // Kafka has a message only for errors that fail the whole request.
            if topic.is_none() || error == ErrorCode::ClusterAuthorizationFailed {
                found.error_message = Some(error.message().into());
            }
        }
    }
    found
}

fn topic_of(key_type: i8) -> Option<&'static CoordinatorTopic> {
    CoordinatorTopic::ALL.iter().copied().find(|topic| topic.key_type == key_type)
}

/// The id, host and port of the broker that coordinates a key.
fn leader_for(
    topic: &CoordinatorTopic,
    key: &str,
    listener: &str,
    image: &MetadataImage,
) -> Option<(i32, StrBytes, i32)> {
    let leader = topic.coordinator_of(image, key)?;
    let end_point = image.end_point(leader, listener)?;
    Some((leader, text(&end_point.host), end_point.port.into()))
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

    fn respond(version: i16, key_type: i8, key: &str) -> FindCoordinatorResponse {
        let checked = check_key(&mut Access::default(), version, key_type, key);
        build_response(version, vec![find(key_type, &key.into(), checked, "", &five_partitions())])
    }

    /// Both topics have five partitions, whose leaders have consecutive ids. The first leader is not registered.
    fn five_partitions() -> MetadataImage {
        use shore_wire::records::metadata as records;
        let mut image = MetadataImage::default();
        let end_point =
            records::EndPoint { name: String::new(), host: "host".into(), port: 9092, security_protocol: 0 };
        for (topic, first_leader) in [(CoordinatorTopic::GROUPS, 0), (CoordinatorTopic::TRANSACTIONS, 10)] {
            let topic_id = Uuid([first_leader as u8 + 1; 16]);
            image.apply(&records::MetadataRecord::Topic { name: topic.name.to_owned(), topic_id });
            for partition in 0..5 {
                let leader = first_leader + partition;
                let record = records::PartitionRecord { topic_id, partition, leader, ..Default::default() };
                image.apply(&records::MetadataRecord::Partition(record));
                let broker = records::RegisterBrokerRecord {
                    broker_id: leader,
                    end_points: vec![end_point.clone()],
                    ..Default::default()
                };
                if partition > 0 {
                    image.apply(&records::MetadataRecord::RegisterBroker(broker));
                }
            }
        }
        image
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
            let response = respond(version, key_type, key);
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
                let response = respond(version, GROUP, key);
                shore_wire::frame::encode_response(1, version, &response)
                    .unwrap_or_else(|error| panic!("v{version}: {error}"));
            }
        }
    }
}
