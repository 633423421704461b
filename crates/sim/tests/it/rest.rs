//! The REST proxy with faults and with extreme records. `packages/npm/test/rest.test.mjs` tests its API and its port.

use bytes::Bytes;
use shore_app::{HttpRequest, HttpResponse};
use shore_base::{Duration, NodeId};
use shore_broker::Durability;
use shore_sim::testing::node_config;
use shore_sim::{Disk, DiskModel, World, WorldOutput};
use shore_wire::batch::{BatchBuilder, BatchOptions};
use shore_wire::frame::encode_request;
use shore_wire::messages::ProduceRequest;

const PARTITION: &str = r#"{"topic": "t", "partition": 0}"#;
const FAIL_COMMIT: &str = "fail-request api=OffsetCommit error=OFFSET_METADATA_TOO_LARGE";

#[test]
fn a_commit_that_has_failed_can_be_repeated() {
    let mut world = cluster_with_one_record();
    assert!(consume(&mut world, false).body.contains("tea"));
    act(&mut world, FAIL_COMMIT);
    assert_eq!(post(&mut world, "/commit/g/i", "").status, 400);
    assert_eq!(post(&mut world, "/commit/g/i", "").status, 200);
    assert!(post(&mut world, "/committed/g/i", PARTITION).body.contains(r#""offset":1"#));
}

#[test]
fn an_automatic_commit_that_has_failed_is_repeated() {
    let mut world = cluster_with_one_record();
    act(&mut world, FAIL_COMMIT);
    assert!(consume(&mut world, true).body.contains("tea"));
    world.advance(world.now() + Duration::from_secs(15));
    assert_eq!(world.rules()[0].hits, 1);
    assert!(post(&mut world, "/committed/g/i", PARTITION).body.contains(r#""offset":1"#));
}

#[test]
fn no_commit_succeeds_for_records_whose_partition_was_lost() {
    let mut world = cluster_with_one_record();
    assert!(consume(&mut world, false).body.contains("tea"));
    act(&mut world, "fail-request api=OffsetCommit error=UNKNOWN_MEMBER_ID");
    for _ in 0..2 {
        assert_eq!(post(&mut world, "/commit/g/i", "").status, 409);
    }
    // The coordinator keeps the old member until its session has expired.
    world.advance(world.now() + Duration::from_secs(60));
    assert!(consume(&mut world, false).body.contains("tea"));
    assert_eq!(post(&mut world, "/commit/g/i", "").status, 200);
}

#[test]
fn compressed_records_cannot_make_a_response_large() {
    let mut world = cluster();
    act(&mut world, "add-producer name=p topic=t rate=0 compression=lz4");
    for _ in 0..12 {
        act(&mut world, &format!("send topic=t by=p value={}", "x".repeat(900_000)));
    }
    let position = r#"{"topic": "t", "partition": 0, "offset": 0}"#;
    let fetch = format!(r#"{{"topicPartitionOffsets": [{}]}}"#, [position; 4].join(","));
    assert_eq!(offsets(&post(&mut world, "/fetch", &fetch)), [0, 1, 2, 3]);
    for first in [0, 4, 8] {
        assert_eq!(offsets(&consume(&mut world, false)), Vec::from_iter(first..first + 4));
    }
}

#[test]
fn a_commit_skips_a_record_that_is_too_large_for_a_response() {
    let mut world = cluster_with_one_record();
    act(&mut world, "alter-configs topic=t config.max.message.bytes=10000000");
    // JSON needs six bytes for each of these.
    let value = vec![1; 3 << 20];
    let mut batch = BatchBuilder::new(BatchOptions::default());
    batch.append(world.wall().as_millis(), None, Some(&value[..]), []);
    let conn = world.connect(NodeId(1));
    world.receive(conn, produce_frame(batch.finish()));
    act(&mut world, "send topic=t value=milk");
    assert_eq!(offsets(&consume(&mut world, true)), [0]);
    assert_eq!(consume(&mut world, true).status, 413);
    assert_eq!(post(&mut world, "/commit/g/i", r#"{"topic": "t", "partition": 0, "offset": 2}"#).status, 200);
    assert_eq!(offsets(&consume(&mut world, true)), [2]);
}

#[test]
fn an_instance_reads_a_recreated_topic_from_its_start() {
    let mut world = cluster_with_one_record();
    assert!(consume(&mut world, false).body.contains("tea"));
    for action in ["delete-topic name=t", "create-topic name=t partitions=1", "send topic=t value=milk"] {
        act(&mut world, action);
    }
    assert_eq!(post(&mut world, "/commit/g/i", "").status, 200);
    assert!(!post(&mut world, "/committed/g/i", PARTITION).body.contains(r#""offset":1"#));
    assert!(consume(&mut world, false).body.contains("milk"));
}

#[test]
fn names_that_exceed_the_protocol_are_refused() {
    let mut world = cluster();
    let long = "a".repeat(40_000);
    for (path, body) in [
        (format!("/produce/{long}/x"), ""),
        (format!("/fetch/{long}/0/0"), ""),
        (format!("/consume/g/i/{long}"), ""),
        (format!("/committed/{long}/i"), PARTITION),
    ] {
        assert!(post(&mut world, &path, body).status >= 400, "{}", &path[..20]);
    }
}

fn cluster() -> World {
    let mut world = World::new(1);
    world.boot(node_config(1, Durability::Written), Disk::Model(DiskModel::default()));
    act(&mut world, "create-topic name=t partitions=1");
    world
}

fn cluster_with_one_record() -> World {
    let mut world = cluster();
    act(&mut world, "send topic=t value=tea");
    world
}

fn produce_frame(batch: impl Into<Bytes>) -> Bytes {
    let mut request = ProduceRequest::default();
    request.acks = 1;
    let topic = request.topic_data.push_mut(Default::default());
    topic.name = "t".into();
    topic.partition_data.push_mut(Default::default()).records = Some(batch.into());
    encode_request(1, None, 9, &request).unwrap().body()
}

fn act(world: &mut World, action: &str) {
    world.act(action.parse().unwrap()).unwrap();
    world.advance(world.now() + Duration::from_secs(1));
}

fn consume(world: &mut World, commits_automatically: bool) -> HttpResponse {
    let headers =
        [("Kafka-Auto-Offset-Reset", "earliest"), ("Kafka-Enable-Auto-Commit", &commits_automatically.to_string())];
    request(world, "/consume/g/i/t?timeout=20000", &headers, "")
}

fn post(world: &mut World, path: &str, body: &str) -> HttpResponse {
    request(world, path, &[], body)
}

fn request(world: &mut World, path: &str, headers: &[(&str, &str)], body: &str) -> HttpResponse {
    let headers = headers.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect();
    let body = body.to_owned().into();
    world.request_http(1, HttpRequest { method: "POST".to_owned(), path: path.to_owned(), headers, body });
    for _ in 0..600 {
        world.advance(world.now() + Duration::from_millis(100));
        while let Some(output) = world.poll() {
            if let WorldOutput::Http { response, .. } = output {
                return response;
            }
        }
    }
    panic!("the request has no response");
}

fn offsets(response: &HttpResponse) -> Vec<i64> {
    let after_key = response.body.split(r#""offset":"#).skip(1);
    after_key.map(|text| text.split(',').next().unwrap().parse().unwrap()).collect()
}
