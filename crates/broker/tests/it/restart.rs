//! State that survives a restart, and files that a node refuses.

use bytes::Bytes;
use shore_base::{Duration, NodeId, Uuid};
use shore_broker::event::Event;
use shore_broker::{Input, NodeConfig};
use shore_log::memory::MemoryStore;
use shore_log::storage::{FileName, ReadRange, StoreCall, StoreOp, Token};
use shore_wire::batch::{BatchBuilder, BatchOptions, ControlKind};
use shore_wire::messages::{ApiVersionsRequest, DeleteTopicsRequest};
use shore_wire::records::metadata::MetadataRecord;

use crate::fetch::fetch_values;
use crate::harness::{Disk, Server, config};

#[test]
fn topics_and_records_survive_restarts_and_kills() {
    let mut server = Server::start();
    let id = server.create_topic("t", 2, &[("retention.ms", "123456789")]).topics[0].topic_id;
    server.produce("t", 0, &["a", "b"]);
    server.produce("t", 1, &["c"]);
    let epoch = server.node.view().controller.epoch;
    for round in 1..4 {
        server = if round % 2 == 0 { server.restart() } else { server.crash() };
        let metadata = server.metadata(12, Some(&["t"]));
        assert_eq!(metadata.topics[0].topic_id, id);
        assert!(metadata.topics[0].partitions.iter().all(|partition| partition.leader_id == 1));
        assert_eq!(fetch_values(&mut server, "t", 0, 0)[..2], ["a", "b"]);
        assert_eq!(fetch_values(&mut server, "t", 1, 0), ["c"]);
        assert_eq!(server.produce("t", 0, &["more"]), (1 + round, 0));
        let view = server.node.view();
        assert_eq!(view.controller.epoch, epoch + round as i32);
        assert_eq!(view.topics[0].configs["retention.ms"], "123456789");
    }
}

#[test]
fn replaying_the_deletion_of_a_topic_spares_its_successor() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    // The broker applies a megabyte of the metadata log at a time, so it sees the first topic before its deletion.
    let replicas = vec!["0:1"; 8_000].join(",");
    for index in 0..40 {
        server.create_topic(&format!("large-{index}"), 1, &[("leader.replication.throttled.replicas", &replicas)]);
    }
    let mut request = DeleteTopicsRequest::default();
    request.topic_names = vec!["t".into()];
    request.timeout_ms = 1_000;
    assert_eq!(server.call(5, &request).responses[0].error_code, 0);
    server.create_topic("t", 1, &[]);
    server.produce("t", 0, &["kept"]);
    assert_eq!(fetch_values(&mut server.restart(), "t", 0, 0), ["kept"]);
}

#[test]
fn leader_epochs_increase_with_each_start() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    let epoch = |server: &Server| server.node.view().topics[0].partitions[0].leader_epoch;
    assert_eq!(epoch(&server), 0);
    server = server.crash();
    assert_eq!(epoch(&server), 2);
    server = server.restart();
    assert_eq!(epoch(&server), 4);
}

#[test]
fn the_last_leader_stays_eligible_and_is_reelected() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    server.node.observe(true);
    server.input(shore_broker::Input::Stop);
    assert_eq!(partition_changes(&server), [(Some(vec![]), Some(-1), Some(vec![1]), Some(vec![1]))]);
    let mut server = server.restart();
    server.node.observe(true);
    server = server.crash();
    let metadata = server.metadata(12, Some(&["t"]));
    assert_eq!(
        (metadata.topics[0].partitions[0].leader_id, &*metadata.topics[0].partitions[0].isr_nodes),
        (1, &[1][..])
    );
}

type Ids = Option<Vec<i32>>;

/// Returns the changes of in-sync replicas, leader, eligible replicas and last known eligible replicas.
fn partition_changes(server: &Server) -> Vec<(Ids, Option<i32>, Ids, Ids)> {
    let changes = server.events.iter().filter_map(|event| match event {
        Event::MetadataRecord { record: MetadataRecord::PartitionChange(change) } => {
            let change = change.clone();
            Some((change.isr, change.leader, change.eligible_leader_replicas, change.last_known_elr))
        }
        _ => None,
    });
    changes.collect()
}

#[test]
fn a_node_has_kafkas_files() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    let files: Vec<String> =
        server.store.list(&"n1/d0".into()).into_iter().map(|entry| entry.file.as_str().to_owned()).collect();
    for file in [
        "n1/d0/meta.properties",
        "n1/d0/bootstrap.checkpoint",
        "n1/d0/__cluster_metadata-0/00000000000000000000.log",
        "n1/d0/__cluster_metadata-0/partition.metadata",
        "n1/d0/__cluster_metadata-0/quorum-state",
        "n1/d0/t-0/00000000000000000000.log",
        "n1/d0/t-0/partition.metadata",
    ] {
        assert!(files.iter().any(|name| name == file), "{file} is missing from {files:?}");
    }
    let text = read(&server, "n1/d0/meta.properties");
    let text = String::from_utf8_lossy(&text);
    assert!(text.contains("node.id=1\n") && text.contains("cluster.id=kafkashoreAAAAAAAAAAAw\n"), "{text}");
}

fn read(server: &Server, file: &str) -> Bytes {
    server.store.read(&ReadRange { file: FileName::new(file), position: 0, len: 1 << 20 }).expect("the file")
}

const META_PROPERTIES: &str = "n1/d0/meta.properties";
const FORMATTED_SNAPSHOT: &str = "n1/d0/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint";

fn replace_file(store: &mut MemoryStore, file: &str, bytes: Bytes) {
    let ops = vec![StoreOp::Replace { file: FileName::new(file), bytes }];
    store.execute(StoreCall::Store { token: Token(0), ops });
}

/// Boots a node that must refuse its files, and returns the reason.
fn boot_failure(config: NodeConfig, store: MemoryStore) -> String {
    let mut server = Server::boot(config, store, Disk::Works);
    server.advance(Duration::from_secs(10));
    assert!(!server.is_ready);
    assert_eq!(server.boot_failures.len(), 1, "a refused boot is reported once: {:?}", server.boot_failures);
    server.boot_failures.remove(0)
}

#[test]
fn a_node_refuses_the_files_of_another_cluster_or_node() {
    let store = Server::start().store;
    let other_cluster = NodeConfig { cluster_id: Uuid([9; 16]), ..config() };
    assert_eq!(
        boot_failure(other_cluster, store.clone()),
        "n1/d0/meta.properties has cluster.id=kafkashoreAAAAAAAAAAAw, but this node has cluster.id=CQkJCQkJCQkJCQkJCQkJCQ"
    );
    let other_node = NodeConfig { node_id: NodeId(2), ..config() };
    assert_eq!(boot_failure(other_node, store), "n1/d0/meta.properties has node.id=1, but this node has node.id=2");
}

#[test]
fn a_node_refuses_files_of_a_newer_format() {
    let mut store = Server::start().store;
    let newer = "node.id=1\nversion=2\ncluster.id=kafkashoreAAAAAAAAAAAw\n";
    replace_file(&mut store, META_PROPERTIES, Bytes::from_static(newer.as_bytes()));
    assert_eq!(
        boot_failure(config(), store),
        "n1/d0/meta.properties has version=2; this release reads versions 0 and 1"
    );
}

#[test]
fn a_node_refuses_a_cluster_at_a_newer_feature_level() {
    let mut store = Server::start().store;
    let mut batch = BatchBuilder::new(BatchOptions { control: true, ..BatchOptions::default() });
    batch.append(0, Some(&ControlKind::KRaftVersion.key()), Some(&[0, 0, 0, 2, 0]), []);
    replace_file(&mut store, FORMATTED_SNAPSHOT, batch.finish());
    assert_eq!(boot_failure(config(), store), "the cluster is at kraft.version=2; this release supports it up to 1");
}

#[test]
fn a_node_refuses_partitions_of_another_log_directory() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    let mut store = server.store;
    let other = "node.id=1\ndirectory.id=BQUFBQUFBQUFBQUFBQUFBQ\nversion=1\ncluster.id=kafkashoreAAAAAAAAAAAw\n";
    replace_file(&mut store, META_PROPERTIES, Bytes::from_static(other.as_bytes()));
    let reason = boot_failure(config(), store);
    assert!(reason.starts_with("t-0 is in the log directory"), "{reason}");
}

#[test]
fn damage_to_the_metadata_log_deletes_no_records() {
    let segment = FileName::new("n1/d0/__cluster_metadata-0/00000000000000000000.log");
    let mut server = Server::start();
    let before_the_topic = server.store.len_of(&segment);
    server.create_topic("t", 1, &[]);
    server.produce("t", 0, &["a"]);
    let damage = |mut store: MemoryStore| {
        store.apply(StoreOp::Truncate { file: segment.clone(), len: before_the_topic }).unwrap();
        store
    };
    // After a kill, the node cannot know that records are missing.
    let restarted = Server::on(config(), damage(server.store.clone()));
    assert!(restarted.store.len_of(&"n1/d0/t-0/00000000000000000000.log".into()) > 0);
    assert!(restarted.log.iter().any(|line| line.contains("the metadata log has no topic t")), "{:?}", restarted.log);

    server.input(Input::Stop);
    server.run();
    let reason = boot_failure(config(), damage(server.store));
    assert!(reason.starts_with("n1/d0/__cluster_metadata-0 is damaged at offset"), "{reason}");
}

#[test]
fn a_damaged_length_before_intact_metadata_is_no_interrupted_write() {
    let file = FileName::new("n1/d0/__cluster_metadata-0/00000000000000000000.log");
    let mut server = Server::start();
    let batch = server.store.len_of(&file) as usize;
    server.create_topic("first", 1, &[]);
    server.create_topic("second", 1, &[]);
    let mut bytes = server.store.read(&ReadRange { file: file.clone(), position: 0, len: u64::MAX }).unwrap().to_vec();
    // The length, and a timestamp.
    bytes[batch + 9] ^= 1;
    bytes[batch + 30] ^= 1;
    server.store.apply(StoreOp::Replace { file, bytes: bytes.into() }).unwrap();
    let reason = boot_failure(config(), server.store);
    assert!(reason.starts_with("n1/d0/__cluster_metadata-0 is damaged at offset"), "{reason}");
}

#[test]
fn large_damaged_segments_are_loaded_one_at_a_time() {
    const SEGMENT_BYTES: u64 = 64 << 20;
    let mut server = Server::start();
    server.create_topic("t", 3, &[]);
    let zeros = Bytes::from(vec![0; SEGMENT_BYTES as usize]);
    for partition in 0..3 {
        replace_file(&mut server.store, &format!("n1/d0/t-{partition}/00000000000000000000.log"), zeros.clone());
    }
    let mut server = Server::boot(config(), server.store, Disk::Hangs);
    let whole_segments = |server: &Server| {
        server
            .pending_reads()
            .iter()
            .filter(|read| read.len == SEGMENT_BYTES && read.file.as_str().contains("/t-"))
            .count()
    };
    while whole_segments(&server) == 0 && !server.is_ready {
        server.complete_store_call();
        server.advance(Duration::from_millis(10));
    }
    assert_eq!(whole_segments(&server), 1);
}

/// Returns the level of `kraft.version` from ApiVersions.
fn kraft_version(server: &mut Server) -> i16 {
    let mut request = ApiVersionsRequest::default();
    request.client_software_name = "it".into();
    request.client_software_version = "1".into();
    let response = server.call(4, &request);
    let finalized = response.finalized_features.iter().find(|feature| feature.name.as_str() == "kraft.version");
    finalized.map_or(0, |feature| feature.max_version_level)
}

#[test]
fn kraft_version_can_be_raised_but_not_lowered() {
    use shore_wire::error::ErrorCode;
    use shore_wire::messages::UpdateFeaturesRequest;
    use shore_wire::messages::update_features_request::FeatureUpdateKey;

    let mut server = Server::start();
    let raise = |server: &mut Server, level: i16, upgrade_type: i8, validate_only: bool| {
        let mut update = FeatureUpdateKey::default();
        update.feature = "kraft.version".into();
        update.max_version_level = level;
        update.upgrade_type = upgrade_type;
        let mut request = UpdateFeaturesRequest::default();
        request.feature_updates = vec![update];
        request.validate_only = validate_only;
        server.call(1, &request).error_code
    };
    assert_eq!((raise(&mut server, 1, 1, true), kraft_version(&mut server)), (0, 0));
    assert_eq!((raise(&mut server, 1, 1, false), kraft_version(&mut server)), (0, 1));
    for upgrade_type in 1..=3 {
        assert_eq!(raise(&mut server, 0, upgrade_type, false), ErrorCode::InvalidUpdateVersion.code());
    }
    let mut server = server.restart();
    assert_eq!((raise(&mut server, 1, 1, false), kraft_version(&mut server)), (0, 1));
}

/// `kafka-storage.sh format --standalone` writes the voters into the first snapshot.
#[test]
fn the_voters_are_read_from_the_snapshot_of_a_formatted_cluster() {
    let with_voters = |count: u8| {
        let version: &[u8] = &[0, 0, 0, 1, 0];
        // The node reads only the number of voters.
        let voters = [0, 0, count + 1];
        let mut batch = BatchBuilder::new(BatchOptions { control: true, ..BatchOptions::default() });
        batch.append(0, Some(&ControlKind::KRaftVersion.key()), Some(version), []);
        batch.append(0, Some(&ControlKind::KRaftVoters.key()), Some(&voters), []);
        let mut store = Server::start().store;
        replace_file(&mut store, FORMATTED_SNAPSHOT, batch.finish());
        store
    };
    let mut server = Server::boot(config(), with_voters(1), Disk::Works);
    server.run();
    assert!(server.is_ready, "{:?}", server.log);
    assert_eq!(kraft_version(&mut server), 1);
    let reason = boot_failure(config(), with_voters(3));
    assert!(reason.ends_with("the quorum has several voters: only a cluster of one node can be opened"), "{reason}");
}

#[test]
fn a_node_starts_as_soon_as_its_disk_works() {
    let mut server = Server::boot(config(), Default::default(), Disk::Fails);
    server.advance(shore_base::Duration::from_secs(2));
    assert!(!server.is_ready);
    server.set_disk(Disk::Works);
    server.advance(shore_base::Duration::from_secs(2));
    assert!(server.is_ready, "{:?}", server.log);
    assert_eq!(server.create_topic("t", 1, &[]).topics[0].error_code, 0);
}

#[test]
fn events_are_emitted_only_while_observed() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    assert!(server.events.is_empty());
    server.node.observe(true);
    server.produce("t", 0, &["a"]);
    let kinds: Vec<&str> = server
        .events
        .iter()
        .map(|event| match event {
            Event::RequestReceived { .. } => "received",
            Event::Appended { .. } => "appended",
            Event::HighWatermarkMoved { .. } => "high watermark",
            Event::ResponseSent { .. } => "responded",
            _ => "other",
        })
        .collect();
    assert_eq!(kinds, ["received", "appended", "high watermark", "responded"]);
}

#[test]
fn a_clone_of_a_node_is_independent() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    server.produce("t", 0, &["a"]);
    let clone = server.node.clone();
    let before = clone.view();
    server.produce("t", 0, &["b"]);
    assert_eq!(clone.view(), before);
    assert_ne!(server.node.view().topics, before.topics);
}
