//! The memory ceiling of a node whose store is in memory.

use shore_base::Duration;
use shore_wire::batch::{BatchBuilder, BatchOptions};
use shore_wire::error::ErrorCode;
use shore_wire::messages::DeleteTopicsRequest;

use crate::brokers::Cluster;
use crate::fetch::{fetch_request, fetch_values, values};
use crate::groups::{commit, committed, find_coordinator};
use crate::harness::{Server, WALL, batch, config, produce_request, produced};

const CEILING: u64 = 2 << 20;
const REFUSED: i16 = ErrorCode::KafkaStorageError.code();

/// A server with a committed offset, the topic `t`, and the compacted topic `table`.
fn server() -> Server {
    let mut server = server_without_topics();
    server.create_topic("t", 1, &[]);
    server.create_topic("table", 1, &[("cleanup.policy", "compact"), ("segment.bytes", "1073741824")]);
    find_coordinator(&mut server);
    assert_eq!(commit(&mut server, "", -1, 7), 0);
    server
}

fn server_without_topics() -> Server {
    let mut config = config();
    config.memory_ceiling_bytes = Some(CEILING);
    Server::with(config)
}

/// Writes 100 KB to `table`. Returns the error code and message.
fn put(server: &mut Server, key: &str) -> (i16, String) {
    let mut batch = BatchBuilder::new(BatchOptions::default());
    batch.append(WALL, Some(key.as_bytes()), Some(&[b'x'; 100_000]), []);
    let response = server.call(9, &produce_request("table", 0, -1, batch.finish()));
    let partition = &response.responses[0].partition_responses[0];
    (partition.error_code, partition.error_message.as_deref().unwrap_or_default().to_owned())
}

#[test]
fn the_ceiling_keeps_committed_offsets_and_compacted_topics() {
    let mut server = server();
    assert_eq!(put(&mut server, "k").0, 0);
    for _ in 0..50 {
        // These records are newer than all others.
        let mut batch = BatchBuilder::new(BatchOptions::default());
        batch.append(WALL + 60_000, None, Some(&[b'x'; 100_000]), []);
        assert_eq!(produced(&server.call(9, &produce_request("t", 0, -1, batch.finish()))).1, 0);
    }
    assert!(server.store.size_bytes() < CEILING * 9 / 8, "{}", server.store.size_bytes());
    let mut server = server.crash();
    assert_eq!(committed(&mut server), (0, 7));
    assert_eq!(fetch_values(&mut server, "table", 0, 0).len(), 1);
}

#[test]
fn compacted_topics_above_the_ceiling_stop_producers_but_not_commits_and_deletions() {
    let mut server = server();
    let refusal = (0..30).map(|key| put(&mut server, &key.to_string())).find(|(code, _)| *code != 0);
    let (code, message) = refusal.expect("a refusal");
    assert_eq!(code, REFUSED);
    assert!(message.contains("memory ceiling of 2097152 bytes") && message.contains("compacted topics"), "{message}");
    assert!(server.log.contains(&message), "{:?}", server.log);
    server.advance(Duration::from_secs(20));
    assert_eq!(server.produce("t", 0, &["a"]).1, REFUSED);
    assert_eq!(commit(&mut server, "", -1, 8), 0);
    let mut request = DeleteTopicsRequest::default();
    request.topic_names = vec!["table".into()];
    request.timeout_ms = 1_000;
    assert_eq!(server.call(5, &request).responses[0].error_code, 0);
    assert_eq!(server.produce("t", 0, &["a"]), (0, 0));
    assert_eq!(committed(&mut server.crash()), (0, 8));
}

#[test]
fn compaction_makes_room_before_the_active_segment_is_full() {
    let mut server = server();
    assert!((0..30).any(|_| put(&mut server, "k").0 == REFUSED));
    server.advance(Duration::from_secs(20));
    assert_eq!(put(&mut server, "k").0, 0);
    assert!(server.store.size_bytes() < CEILING / 4, "{}", server.store.size_bytes());
}

#[test]
fn producers_wait_while_a_follower_lacks_all_records_within_the_ceiling() {
    let mut cluster = Cluster::on(server_without_topics(), &[1, 2]);
    let request = produce_request("orders", 0, 1, batch(&[&"x".repeat(100_000)]));
    let accepted = (0..30).take_while(|_| produced(&cluster.server.call(9, &request)).1 == 0).count() as i64;
    assert_eq!(accepted, 21);
    cluster.fetch_as(2, accepted, 0);
    assert_eq!(produced(&cluster.server.call(9, &request)), (accepted, 0));
}

#[test]
fn a_fetch_response_is_small_compared_with_the_cache() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    for _ in 0..12 {
        server.produce("t", 0, &[&"x".repeat(1_000_000)]);
    }
    let mut request = fetch_request("t", 0, 0);
    request.max_bytes = i32::MAX;
    request.topics[0].partitions[0].partition_max_bytes = i32::MAX;
    assert_eq!(values(&server.call(12, &request)).len(), 8);
}
