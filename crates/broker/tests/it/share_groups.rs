//! Share groups where they differ from Apache Kafka. The transcripts in tests/oracle cover the rest.

use std::ops::Range;

use shore_base::Duration;
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use shore_wire::messages::share_fetch_request::{FetchPartition, FetchTopic};
use shore_wire::messages::write_share_group_state_request::{PartitionData, StateBatch, WriteStateData};
use shore_wire::messages::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, DeleteTopicsRequest, FindCoordinatorRequest,
    InitializeShareGroupStateRequest, ShareFetchRequest, ShareFetchResponse, ShareGroupHeartbeatRequest, StrBytes,
    Uuid, WriteShareGroupStateRequest, initialize_share_group_state_request as initialize,
};

use crate::harness::{Server, config};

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
        write_state(&mut server, topic_id, message!(PartitionData { state_epoch: -1, leader_epoch: -1, state_batches }))
    });
    assert_eq!(codes, [0, ErrorCode::InvalidRequest.code()]);
}

#[test]
fn a_write_with_the_state_epoch_of_a_deleted_group_is_fenced() {
    let (mut server, topic) = start_at(0);
    let code = write_state(&mut server, topic, message!(PartitionData { state_epoch: 5, start_offset: 3 }));
    assert_eq!(code, ErrorCode::FencedStateEpoch.code());
    assert_eq!(fetch(&mut server, topic, "a"), [(0, 2)]);
}

#[test]
fn a_second_reset_fences_the_state_of_the_first() {
    let (mut server, topic) = start_at(3);
    let old_state = message!(PartitionData { state_epoch: 1, start_offset: 3 });
    assert_eq!(write_state(&mut server, topic, old_state.clone()), 0);
    reset(&mut server, 0);
    assert_eq!(write_state(&mut server, topic, old_state), ErrorCode::FencedStateEpoch.code());
}

#[test]
fn a_session_does_not_collect_unknown_partitions() {
    let (mut server, topic) = start_at(0);
    assert_eq!(fetch_partitions(&mut server, topic, "a", 20_000).responses[0].partitions.len(), 1);
}

#[test]
fn a_group_that_has_lost_its_records_keeps_its_state() {
    let (mut server, topic_id) = start();
    server.call(
        6,
        &message!(FindCoordinatorRequest { key_type: 2, coordinator_keys: vec!["g:AAAAAAAAAAAAAAAAAAAAAg:0".into()] }),
    );
    server.advance(Duration::from_secs(1));
    let partitions = vec![message!(initialize::PartitionData { state_epoch: 1, start_offset: 1 })];
    let topics = vec![message!(initialize::InitializeStateData { topic_id, partitions })];
    server.call(0, &message!(InitializeShareGroupStateRequest { group_id: "g".into(), topics }));

    join(&mut server, vec!["t".into()]);
    assert_eq!(fetch(&mut server, topic_id, "a"), [(1, 2)]);
}

#[test]
fn obsolete_states_do_not_displace_records_under_a_memory_ceiling() {
    let (mut server, topic) = start_at(0);
    for _ in 0..5_000 {
        assert_eq!(write_state(&mut server, topic, message!(PartitionData { state_epoch: -1 })), 0);
        server.advance(Duration::from_millis(1));
    }
    assert_eq!(fetch(&mut server, topic, "a"), [(0, 2)]);
}

#[test]
fn states_are_pruned_with_a_low_limit_for_batches() {
    let mut config = config();
    config.static_configs.insert("message.max.bytes".into(), "4000".into());
    config.static_configs.insert("share.coordinator.state.topic.num.partitions".into(), "1".into());
    let mut server = Server::with(config);
    let topic = server.create_topic("t", 200, &[]).topics[0].topic_id;
    join(&mut server, vec!["t".into()]);
    assert_eq!(write_state(&mut server, topic, message!(PartitionData { state_epoch: -1 })), 0);
    server.advance(Duration::from_mins(6));
    assert!(offsets(&server, "__share_group_state").start > 200);
}

#[test]
fn topics_that_are_deleted_together_leave_their_group_together() {
    let mut server = Server::start();
    let topic_names: Vec<StrBytes> = (0..30).map(|number| format!("t{number}").into()).collect();
    for name in &topic_names {
        server.create_topic(name, 1, &[]);
    }
    join(&mut server, topic_names.clone());
    let before = offsets(&server, "__consumer_offsets").end;
    server.call(5, &message!(DeleteTopicsRequest { topic_names, timeout_ms: 1_000 }));
    server.advance(Duration::from_secs(1));
    assert_eq!(offsets(&server, "__consumer_offsets").end, before + 1);
}

pub fn join(server: &mut Server, topics: Vec<StrBytes>) {
    server.call(3, &message!(FindCoordinatorRequest { key: "g".into() }));
    server.advance(Duration::from_secs(1));
    let subscribed_topic_names = Some(topics);
    let join =
        message!(ShareGroupHeartbeatRequest { group_id: "g".into(), member_id: "a".into(), subscribed_topic_names });
    assert_eq!(server.call(1, &join).error_code, 0);
    server.advance(Duration::from_secs(5));
}

/// The offsets of the longest log of a topic.
fn offsets(server: &Server, topic: &str) -> Range<i64> {
    let topic = server.node.view().topics.into_iter().find(|it| &*it.name == topic).expect("the topic");
    let logs = topic.partitions.iter().filter_map(|partition| partition.log.as_ref());
    logs.map(|log| log.start_offset..log.high_watermark).max_by_key(|offsets| offsets.end).expect("a log")
}

/// Returns the error code.
fn write_state(server: &mut Server, topic_id: Uuid, state: PartitionData) -> i16 {
    let topics = vec![message!(WriteStateData { topic_id, partitions: vec![state] })];
    let response = server.call(1, &message!(WriteShareGroupStateRequest { group_id: "g".into(), topics }));
    response.results[0].partitions[0].error_code
}

/// A share group with this start offset.
fn start_at(offset: i64) -> (Server, Uuid) {
    let (mut server, topic) = start();
    reset(&mut server, offset);
    (server, topic)
}

/// A topic with three records.
fn start() -> (Server, Uuid) {
    let mut config = config();
    config.memory_ceiling_bytes = Some(1 << 20);
    let mut server = Server::with(config);
    let topic = server.create_topic("t", 1, &[]).topics[0].topic_id;
    server.produce("t", 0, &["a", "b", "c"]);
    server.call(3, &message!(FindCoordinatorRequest { key: "g".into() }));
    server.advance(Duration::from_secs(1));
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
    let response = fetch_partitions(server, topic_id, member, 1);
    response.responses[0].partitions[0].acquired_records.iter().map(|it| (it.first_offset, it.last_offset)).collect()
}

/// Opens a session for the first `count` partitions.
pub fn fetch_request(topic_id: Uuid, member: &str, count: i32) -> ShareFetchRequest {
    let partitions = (0..count).map(|partition_index| message!(FetchPartition { partition_index })).collect();
    message!(ShareFetchRequest {
        group_id: Some("g".into()),
        member_id: Some(member.into()),
        max_wait_ms: 500,
        max_records: 10,
        batch_size: 10,
        topics: vec![message!(FetchTopic { topic_id, partitions })],
    })
}

fn fetch_partitions(server: &mut Server, topic_id: Uuid, member: &str, count: i32) -> ShareFetchResponse {
    let conn = server.connect();
    server.send(conn, 2, &fetch_request(topic_id, member, count));
    server.advance(Duration::from_secs(1));
    let (_, response) = server.take_response::<ShareFetchResponse>(conn, 2).expect("a response");
    response
}
