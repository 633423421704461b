//! Topics that Metadata and FindCoordinator create: the request waits until they exist.

use shore_base::{ConnId, Duration};
use shore_broker::Input;
use shore_wire::error::ErrorCode;
use shore_wire::messages::{
    DeleteTopicsRequest, FindCoordinatorRequest, FindCoordinatorResponse, HeartbeatRequest, MetadataResponse,
};

use crate::harness::{Disk, Server, config, metadata_request};

const UNKNOWN_TOPIC: i16 = ErrorCode::UnknownTopicOrPartition.code();
const NO_COORDINATOR: i16 = ErrorCode::CoordinatorNotAvailable.code();

fn topics(response: &MetadataResponse) -> Vec<(i16, usize)> {
    response.topics.iter().map(|topic| (topic.error_code, topic.partitions.len())).collect()
}

fn metadata_response(server: &mut Server, conn: ConnId) -> Option<Vec<(i16, usize)>> {
    server.take_response::<MetadataResponse>(conn, 9).map(|(_, response)| topics(&response))
}

fn find_coordinator(key_type: i8) -> FindCoordinatorRequest {
    let mut request = FindCoordinatorRequest::default();
    request.key = "g".into();
    request.key_type = key_type;
    request
}

#[test]
fn metadata_returns_the_topic_that_it_creates() {
    let mut server = Server::start();
    let response = server.metadata(9, Some(&["fresh", "bad name", "fresh"]));
    assert_eq!(topics(&response), [(0, 1), (ErrorCode::InvalidTopicException.code(), 0)]);
    assert_eq!(response.topics[0].partitions[0].leader_id, 1);
}

#[test]
fn metadata_does_not_wait_for_a_topic_that_was_just_deleted() {
    for (pause, expected) in [(4, (UNKNOWN_TOPIC, 0)), (5, (0, 1))] {
        let mut server = Server::start();
        server.create_topic("old", 1, &[]);
        let mut request = DeleteTopicsRequest::default();
        request.topic_names = vec!["old".into()];
        request.timeout_ms = 1_000;
        assert_eq!(server.call(4, &request).responses[0].error_code, 0);
        server.advance(Duration::from_secs(pause));
        assert_eq!(topics(&server.metadata(9, Some(&["old"]))), [expected], "after {pause} s");
        // As in Apache Kafka, the request has created the topic again.
        assert_eq!(topics(&server.metadata(9, None)), [(0, 1)]);
    }
}

#[test]
fn metadata_waits_one_second_for_a_disk_that_hangs() {
    let mut server = Server::start();
    server.set_disk(Disk::Hangs);
    let conn = server.connect();
    server.send(conn, 9, &metadata_request(&["fresh"]));
    server.advance(Duration::from_millis(999));
    assert_eq!(metadata_response(&mut server, conn), None);
    server.advance(Duration::from_millis(1));
    assert_eq!(metadata_response(&mut server, conn), Some(vec![(UNKNOWN_TOPIC, 0)]));
    // The next request waits for the same creation.
    server.send(conn, 9, &metadata_request(&["fresh"]));
    assert_eq!(metadata_response(&mut server, conn), None);
    server.set_disk(Disk::Works);
    assert_eq!(metadata_response(&mut server, conn), Some(vec![(0, 1)]));
}

#[test]
fn metadata_reports_a_topic_that_cannot_be_created_as_unknown() {
    let mut config = config();
    config.static_configs.insert("default.replication.factor".to_owned(), "3".to_owned());
    let mut server = Server::with(config);
    for _ in 0..2 {
        assert_eq!(topics(&server.metadata(9, Some(&["fresh"]))), [(UNKNOWN_TOPIC, 0)]);
    }
    let mut server = Server::start();
    server.set_disk(Disk::Fails);
    assert_eq!(topics(&server.metadata(9, Some(&["fresh"]))), [(UNKNOWN_TOPIC, 0)]);
    server.set_disk(Disk::Works);
    server.advance(Duration::from_secs(2));
    assert_eq!(topics(&server.metadata(9, Some(&["fresh"]))), [(0, 1)]);
}

#[test]
fn find_coordinator_responds_once_the_coordinator_serves_requests() {
    let mut server = Server::start();
    for key_type in [0, 1] {
        let response = server.call(2, &find_coordinator(key_type));
        assert_eq!((response.error_code, response.node_id), (0, 1));
    }
    let mut heartbeat = HeartbeatRequest::default();
    heartbeat.group_id = "g".into();
    heartbeat.member_id = "m".into();
    assert_eq!(server.call(2, &heartbeat).error_code, ErrorCode::UnknownMemberId.code());
}

#[test]
fn find_coordinator_waits_one_second_for_a_disk_that_hangs() {
    let mut server = Server::start();
    server.set_disk(Disk::Hangs);
    let conn = server.connect();
    server.send(conn, 2, &find_coordinator(0));
    server.advance(Duration::from_secs(1));
    let (_, response) = server.take_response::<FindCoordinatorResponse>(conn, 2).expect("the time is up");
    assert_eq!((response.error_code, response.node_id), (NO_COORDINATOR, -1));
}

#[test]
fn a_disconnect_cancels_a_request_that_waits_for_a_topic() {
    let mut server = Server::start();
    server.set_disk(Disk::Hangs);
    let conn = server.connect();
    server.send(conn, 9, &metadata_request(&["fresh"]));
    server.input(Input::Disconnected { conn });
    server.advance(Duration::from_secs(2));
    server.set_disk(Disk::Works);
    assert_eq!(metadata_response(&mut server, conn), None);
    assert_eq!(topics(&server.metadata(9, Some(&["fresh"]))), [(0, 1)]);
}
