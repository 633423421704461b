//! A parked request must not retain its frame: a frame can be a megabyte, and many requests can wait.

use bytes::Bytes;
use shore_broker::Input;
use shore_wire::frame::encode_request;
use shore_wire::messages::fetch_request::{FetchPartition, FetchTopic};
use shore_wire::messages::join_group_request::JoinGroupRequestProtocol;
use shore_wire::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use shore_wire::messages::{FetchRequest, JoinGroupRequest, KafkaRequest, OffsetCommitRequest};

use crate::harness::{Disk, Server, batch, metadata_request, new_topic, produce_request};
use shore_wire::messages::CreateTopicsRequest;

/// Sends a request that has to wait. Returns whether the node keeps its frame.
fn keeps_frame<M: KafkaRequest>(server: &mut Server, version: i16, request: &M) -> bool {
    let conn = server.connect();
    let frame = encode_request(1, Some("a client id"), version, request).expect("encodes").body();
    let frame = Bytes::copy_from_slice(&frame);
    server.input(Input::Request { conn, frame: frame.clone() });
    assert!(server.take_raw_response(conn).is_none(), "the request completed at once");
    !frame.is_unique()
}

#[test]
fn requests_that_wait_for_the_store_release_their_frames() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    // Creates the offsets topic.
    server.call(2, &find_coordinator());
    server.set_disk(Disk::Hangs);
    for version in [3, 8, 9, 12] {
        assert!(!keeps_frame(&mut server, version, &produce_request("t", 0, -1, batch(&["a"]))), "Produce {version}");
    }
    let mut partition = FetchPartition::default();
    partition.fetch_offset = 0;
    partition.partition_max_bytes = 1 << 20;
    let mut topic = FetchTopic::default();
    topic.topic = "t".into();
    topic.partitions = vec![partition];
    let mut fetch = FetchRequest::default();
    fetch.max_wait_ms = 30_000;
    fetch.min_bytes = 1;
    fetch.max_bytes = 1 << 20;
    fetch.topics = vec![topic];
    for version in [4, 11, 12] {
        assert!(!keeps_frame(&mut server, version, &fetch), "Fetch {version}");
    }
    let mut partition = OffsetCommitRequestPartition::default();
    partition.committed_metadata = Some("metadata of the client".into());
    let mut topic = OffsetCommitRequestTopic::default();
    topic.name = "t".into();
    topic.partitions = vec![partition];
    let mut commit = OffsetCommitRequest::default();
    commit.group_id = "g".into();
    commit.topics = vec![topic];
    assert!(!keeps_frame(&mut server, 7, &commit), "OffsetCommit");
    let mut create = CreateTopicsRequest::default();
    create.topics = vec![new_topic("u")];
    create.timeout_ms = 30_000;
    assert!(!keeps_frame(&mut server, 5, &create), "CreateTopics");
}

#[test]
fn requests_that_wait_for_new_topics_release_their_frames() {
    let mut server = Server::start();
    server.set_disk(Disk::Hangs);
    assert!(!keeps_frame(&mut server, 2, &find_coordinator()), "FindCoordinator");
    assert!(!keeps_frame(&mut server, 9, &metadata_request(&["t"])), "Metadata");
}

#[test]
fn waiting_join_group_requests_release_their_frames() {
    let mut server = Server::start();
    server.call(2, &find_coordinator());
    server.set_disk(Disk::Hangs);
    let mut protocol = JoinGroupRequestProtocol::default();
    protocol.name = "range".into();
    protocol.metadata = Bytes::from(vec![7; 500]);
    let mut join = JoinGroupRequest::default();
    join.group_id = "g".into();
    join.session_timeout_ms = 10_000;
    join.rebalance_timeout_ms = 30_000;
    join.protocol_type = "consumer".into();
    join.protocols = vec![protocol];
    assert!(!keeps_frame(&mut server, 3, &join), "JoinGroup");
}

fn find_coordinator() -> shore_wire::messages::FindCoordinatorRequest {
    let mut request = shore_wire::messages::FindCoordinatorRequest::default();
    request.key = "g".into();
    request
}
