//! Share groups where they differ from Apache Kafka. The transcripts in tests/oracle cover the rest.

use shore_base::Duration;
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use shore_wire::messages::share_fetch_request::{FetchPartition, FetchTopic};
use shore_wire::messages::write_share_group_state_request::{PartitionData, StateBatch, WriteStateData};
use shore_wire::messages::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, FindCoordinatorRequest, ShareFetchRequest,
    ShareFetchResponse, Uuid, WriteShareGroupStateRequest,
};

use crate::harness::Server;

#[test]
fn the_session_of_a_former_member_does_not_hide_a_reset() {
    let (mut server, topic) = start_at(3);
    assert_eq!(fetch(&mut server, topic, "former"), []);
    reset(&mut server, 1);
    assert_eq!(fetch(&mut server, topic, "new"), [(1, 2)]);
}

#[test]
fn a_start_offset_past_the_log_is_reported() {
    let (mut server, topic) = start_at(9);
    fetch(&mut server, topic, "a");
    assert!(server.log.iter().any(|line| line.contains("offset 9 of t-0, but the log ends at 3")), "{:?}", server.log);
}

#[test]
fn a_state_cannot_outgrow_its_snapshot() {
    let (mut server, topic_id) = start_at(0);
    let codes = [0, 60_000].map(|first: i64| {
        let batch = |offset| message!(StateBatch { first_offset: offset, last_offset: offset, delivery_count: 1 });
        let state_batches = (first..first + 60_000).step_by(2).map(batch).collect();
        let partitions = vec![message!(PartitionData { state_epoch: -1, leader_epoch: -1, state_batches })];
        let topics = vec![message!(WriteStateData { topic_id, partitions })];
        let response = server.call(1, &message!(WriteShareGroupStateRequest { group_id: "g".into(), topics }));
        response.results[0].partitions[0].error_code
    });
    assert_eq!(codes, [0, ErrorCode::InvalidRequest.code()]);
}

/// A topic with three records, and a share group with this start offset.
fn start_at(offset: i64) -> (Server, Uuid) {
    let mut server = Server::start();
    let topic = server.create_topic("t", 1, &[]).topics[0].topic_id;
    server.produce("t", 0, &["a", "b", "c"]);
    server.call(3, &message!(FindCoordinatorRequest { key: "g".into() }));
    server.advance(Duration::from_secs(1));
    reset(&mut server, offset);
    (server, topic)
}

fn reset(server: &mut Server, start_offset: i64) {
    let partitions = vec![message!(AlterShareGroupOffsetsRequestPartition { start_offset })];
    let topics = vec![message!(AlterShareGroupOffsetsRequestTopic { topic_name: "t".into(), partitions })];
    let conn = server.connect();
    server.send(conn, 0, &message!(AlterShareGroupOffsetsRequest { group_id: "g".into(), topics }));
    server.advance(Duration::from_secs(5));
    let (_, response) = server.take_response::<AlterShareGroupOffsetsResponse>(conn, 0).expect("a response");
    assert_eq!(response.error_code, 0);
}

/// Opens a session that stays open. Returns the first and the last offsets of what it has acquired.
fn fetch(server: &mut Server, topic_id: Uuid, member: &str) -> Vec<(i64, i64)> {
    let request = message!(ShareFetchRequest {
        group_id: Some("g".into()),
        member_id: Some(member.into()),
        max_wait_ms: 500,
        max_records: 10,
        batch_size: 10,
        topics: vec![message!(FetchTopic { topic_id, partitions: vec![FetchPartition::default()] })],
    });
    let conn = server.connect();
    server.send(conn, 2, &request);
    server.advance(Duration::from_secs(1));
    let (_, response) = server.take_response::<ShareFetchResponse>(conn, 2).expect("a response");
    response.responses[0].partitions[0].acquired_records.iter().map(|it| (it.first_offset, it.last_offset)).collect()
}
