//! Timeouts and failed writes in groups of the consumer protocol. The transcripts in tests/oracle cover the rest.

use bytes::Bytes;
use shore_base::Duration;
use shore_wire::message;
use shore_wire::messages::consumer_group_heartbeat_request::TopicPartitions;
use shore_wire::messages::join_group_request::JoinGroupRequestProtocol;
use shore_wire::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, FindCoordinatorRequest, HeartbeatRequest,
    JoinGroupRequest, JoinGroupResponse,
};

use crate::harness::{Server, config};

#[test]
fn each_revocation_has_the_whole_rebalance_timeout() {
    let mut server = start();
    let mut response = server.call(1, &join("a"));
    for (newcomer, kept) in [("b", 3), ("c", 2)] {
        server.advance(Duration::from_secs(6));
        server.call(1, &join(newcomer));
        response = server.call(1, &confirm(&response));
        assert_eq!(response.assignment.as_ref().expect("a revocation").topic_partitions[0].partitions.len(), kept);
    }
    server.advance(Duration::from_secs(6));
    assert_eq!(server.call(1, &confirm(&response)).error_code, 0);
}

#[test]
fn a_failed_upgrade_during_the_first_rebalance_can_be_repeated() {
    let mut server = start();
    let conn = server.connect();
    server.send(conn, 3, &classic_join());
    fail_to_upgrade(&mut server);
    assert_eq!(server.call(1, &join("a")).error_code, 0);
}

#[test]
fn a_downgrade_waits_for_a_static_member_without_a_rebalance_timeout() {
    let mut server = start();
    server.call(1, &join("a"));
    let mut classic = classic_join();
    classic.group_instance_id = Some("i".into());
    classic.rebalance_timeout_ms = 0;
    assert_eq!(server.call(9, &classic).error_code, 0);
    let mut leave = join("a");
    leave.member_epoch = -1;
    assert_eq!(server.call(1, &leave).error_code, 0);
    server.advance(Duration::from_secs(1));
    assert_eq!(server.call(9, &classic).error_code, 0);
}

#[test]
fn a_failed_upgrade_does_not_shorten_the_sessions_after_the_next_one() {
    let mut server = start();
    let conn = server.connect();
    server.send(conn, 3, &classic_join());
    server.advance(Duration::from_secs(4));
    let (_, joined) = server.take_response::<JoinGroupResponse>(conn, 3).expect("a response");
    let member_id = joined.member_id;
    let heartbeat = message!(HeartbeatRequest { group_id: "g".into(), member_id, generation_id: joined.generation_id });
    fail_to_upgrade(&mut server);
    server.advance(Duration::from_secs(25));
    server.call(3, &heartbeat);
    assert_eq!(server.call(1, &join("a")).error_code, 0);
    server.advance(Duration::from_secs(10));
    assert_eq!(server.node.view().groups[0].members.len(), 2);
}

/// The new member's record is too large for the log.
fn fail_to_upgrade(server: &mut Server) {
    let mut too_large = join("a");
    too_large.subscribed_topic_names = Some((0..6_000).map(|number| format!("{number:0200}").into()).collect());
    assert_ne!(server.call(1, &too_large).error_code, 0);
}

fn start() -> Server {
    let mut config = config();
    config.static_configs.insert("group.initial.rebalance.delay.ms".into(), "3000".into());
    let mut server = Server::with(config);
    server.create_topic("t", 6, &[]);
    server.call(3, &message!(FindCoordinatorRequest { key: "g".into() }));
    server.advance(Duration::from_secs(1));
    server
}

fn classic_join() -> JoinGroupRequest {
    let metadata = Bytes::from_static(b"\0\0\0\0\0\x01\0\x01t\xff\xff\xff\xff");
    message!(JoinGroupRequest {
        group_id: "g".into(),
        session_timeout_ms: 30_000,
        rebalance_timeout_ms: 30_000,
        protocol_type: "consumer".into(),
        protocols: vec![message!(JoinGroupRequestProtocol { name: "range".into(), metadata })],
    })
}

fn join(member: &str) -> ConsumerGroupHeartbeatRequest {
    message!(ConsumerGroupHeartbeatRequest {
        group_id: "g".into(),
        member_id: member.into(),
        rebalance_timeout_ms: 10_000,
        subscribed_topic_names: Some(vec!["t".into()]),
        topic_partitions: Some(Vec::new()),
    })
}

/// The heartbeat with which the member `a` says that it owns the partitions of a response.
fn confirm(response: &ConsumerGroupHeartbeatResponse) -> ConsumerGroupHeartbeatRequest {
    let topics = response.assignment.iter().flat_map(|assignment| &assignment.topic_partitions);
    let owned = topics.map(|it| message!(TopicPartitions { topic_id: it.topic_id, partitions: it.partitions.clone() }));
    let mut request = join("a");
    request.member_epoch = response.member_epoch;
    request.topic_partitions = Some(owned.collect());
    request
}
