//! Snapshots of the metadata log: when they are written and deleted, and how nodes start from them and fetch them.

use shore_base::Duration;
use shore_broker::NodeConfig;
use shore_log::memory::MemoryStore;
use shore_log::storage::{FileEntry, ReadRange, StoreOp};
use shore_wire::batch::{BatchBuilder, BatchOptions, batches};
use shore_wire::error::ErrorCode;
use shore_wire::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use shore_wire::messages::create_topics_request::CreatableReplicaAssignment;
use shore_wire::messages::fetch_request::{FetchPartition, FetchTopic};
use shore_wire::messages::fetch_snapshot_request::{PartitionSnapshot, TopicSnapshot};
use shore_wire::messages::update_features_request::FeatureUpdateKey;
use shore_wire::messages::{
    AlterClientQuotasRequest, CreateTopicsRequest, DeleteTopicsRequest, DescribeClientQuotasRequest, FetchRequest,
    FetchSnapshotRequest, InitProducerIdRequest, UpdateFeaturesRequest,
};
use shore_wire::records::metadata::MetadataRecord;

use crate::harness::{Disk, Server, WALL, batch, config, new_topic, produce_request, produced};
use crate::network::Network;

type Configs<'a> = &'a [(&'a str, &'a str)];

const BYTES_BETWEEN: &str = "metadata.log.max.record.bytes.between.snapshots";
const INTERVAL: &str = "metadata.log.max.snapshot.interval.ms";
const RETENTION_BYTES: &str = "metadata.max.retention.bytes";
const RETENTION_MS: &str = "metadata.max.retention.ms";
/// A snapshot after every change, which soon replaces the log.
const EAGER: [(&str, &str); 3] =
    [(BYTES_BETWEEN, "1"), (RETENTION_BYTES, "0"), ("controller.quorum.fetch.snapshot.max.bytes", "200")];

fn config_with(configs: &[(&str, &str)]) -> NodeConfig {
    let mut config = config();
    config.static_configs.extend(configs.iter().map(|&(name, value)| (name.into(), value.into())));
    config
}

/// The files of a node's metadata log with this suffix.
fn files(store: &MemoryStore, node: i32, suffix: &str) -> Vec<FileEntry> {
    let mut files = store.list(&format!("n{node}/d0/__cluster_metadata-0").as_str().into());
    files.retain(|entry| entry.file.as_str().ends_with(suffix));
    files
}

fn is_trimmed(store: &MemoryStore, node: i32) -> bool {
    !files(store, node, ".log")[0].file.as_str().ends_with("/00000000000000000000.log")
}

#[test]
fn the_configs_decide_which_snapshots_and_segments_exist() {
    // Configs, then the numbers of snapshots and segments after 10 topics in 100 seconds.
    let cases: [(Configs<'_>, (usize, usize)); 7] = [
        (&[], (0, 1)),
        (&[("metadata.log.segment.ms", "25000")], (0, 4)),
        (&[(BYTES_BETWEEN, "800")], (3, 3)),
        (&[(INTERVAL, "24000")], (4, 4)),
        (&[(INTERVAL, "24000"), (RETENTION_MS, "40000")], (2, 1)),
        (&[(INTERVAL, "24000"), (RETENTION_BYTES, "0")], (1, 1)),
        (&[(INTERVAL, "0"), (RETENTION_BYTES, "0"), (RETENTION_MS, "0")], (0, 1)),
    ];
    let count = |configs| {
        let mut server = Server::with(config_with(configs));
        for number in 0..10 {
            server.create_topic(&format!("t{number}"), 1, &[]);
            server.advance(Duration::from_secs(10));
        }
        let counts = (files(&server.store, 1, ".checkpoint").len(), files(&server.store, 1, ".log").len());
        assert_eq!(server.crash().node.view().topics.len(), 10, "{configs:?}");
        counts
    };
    assert_eq!(cases.map(|(configs, _)| count(configs)), cases.map(|(_, counts)| counts));
}

#[test]
fn a_snapshot_has_the_whole_state() {
    let mut server = Server::with(config_with(&EAGER));
    server.create_topic("t", 2, &[("retention.ms", "123456789")]);
    let mut update = FeatureUpdateKey::default();
    update.feature = "kraft.version".into();
    update.max_version_level = 1;
    let mut features = UpdateFeaturesRequest::default();
    features.feature_updates = vec![update];
    assert_eq!(server.call(1, &features).error_code, 0);
    let mut entity = EntityData::default();
    let mut op = OpData::default();
    let mut entry = EntryData::default();
    entity.entity_type = "user".into();
    op.key = "producer_byte_rate".into();
    op.value = 1000.0;
    entity.entity_name = None;
    entry.entity = vec![entity];
    entry.ops = vec![op];
    let mut quotas = AlterClientQuotasRequest::default();
    quotas.entries = vec![entry];
    assert_eq!(server.call(1, &quotas).entries[0].error_code, 0);
    let mut init = InitProducerIdRequest::default();
    init.transactional_id = None;
    assert_eq!(server.call(4, &init).producer_id, 0);
    server.create_topic("last", 1, &[]);
    server.advance(Duration::from_secs(2));
    assert!(is_trimmed(&server.store, 1));

    let state = |server: &mut Server| {
        let view = server.node.view();
        let topics: Vec<_> =
            view.topics.into_iter().map(|topic| (topic.id, topic.partitions.len(), topic.configs)).collect();
        (view.features, topics, server.call(1, &DescribeClientQuotasRequest::default()))
    };
    let before = state(&mut server);
    let mut server = server.crash();
    assert_eq!(state(&mut server), before);
    assert_eq!(server.call(4, &init).producer_id, 1000);
}

#[test]
fn no_snapshot_is_taken_inside_a_transaction() {
    let mut store = Server::start().store;
    let FileEntry { file, len } = files(&store, 1, ".log").remove(0);
    let log = store.read(&ReadRange { file: file.clone(), position: 0, len }).unwrap();
    let last = batches(&log).last().unwrap().unwrap();
    let base_offset = last.next_offset();
    let leader_epoch = last.leader_epoch();
    let mut open = BatchBuilder::new(BatchOptions { base_offset, leader_epoch, ..BatchOptions::default() });
    let feature = MetadataRecord::FeatureLevel { name: "group.version".to_owned(), level: 0 };
    for record in [MetadataRecord::BeginTransaction { name: None }, feature] {
        open.append(WALL, None, Some(&record.encode()), []);
    }
    store.apply(StoreOp::Append { file, position: len, bytes: open.finish() }).unwrap();
    let server = Server::on(config_with(&[(BYTES_BETWEEN, "1")]), store);
    let inside = format!("{:020}-{leader_epoch:010}.checkpoint", base_offset + 2);
    assert_eq!(files(&server.store, 1, &inside), []);
    assert_eq!(server.crash().node.view().features.get("group.version"), Some(&1));
}

#[test]
fn a_damaged_snapshot_is_refused() {
    let store = Server::with(config_with(&EAGER)).store;
    let FileEntry { file, len } = files(&store, 1, ".checkpoint").pop().unwrap();
    let bytes = store.read(&ReadRange { file: file.clone(), position: 0, len }).unwrap();
    let footer = batches(&bytes).last().unwrap().unwrap().size();
    let mut flipped = bytes.to_vec();
    flipped[200] ^= 1;
    for bytes in [bytes.slice(..bytes.len() - footer), flipped.into()] {
        let mut store = store.clone();
        store.apply(StoreOp::Replace { file: file.clone(), bytes }).unwrap();
        let failures = Server::boot(config(), store.clone(), Disk::Works).boot_failures;
        assert!(failures[0].starts_with(&format!("{file}: the snapshot is damaged")), "{failures:?}");
        store.apply(StoreOp::Delete { file: file.clone() }).unwrap();
        Server::on(config(), store);
    }
}

impl Network {
    fn create_on(&mut self, topic: &str, brokers: &[i32]) {
        let mut assignment = CreatableReplicaAssignment::default();
        assignment.broker_ids = brokers.to_vec();
        let mut request = CreateTopicsRequest::default();
        request.topics = vec![new_topic(topic)];
        request.topics[0].assignments = vec![assignment];
        request.timeout_ms = 1_000;
        assert_eq!(self.call(1, 7, &request).topics[0].error_code, 0);
        self.advance(1);
    }

    fn delete(&mut self, topic: &str) {
        let mut request = DeleteTopicsRequest::default();
        request.topic_names = vec![topic.into()];
        request.timeout_ms = 1_000;
        assert_eq!(self.call(1, 5, &request).responses[0].error_code, 0);
    }

    fn produce(&mut self, broker: i32, topic: &str) -> (i64, i16) {
        produced(&self.call(broker, 9, &produce_request(topic, 0, -1, batch(&["value"]))))
    }

    /// The names and end offsets of a broker's logs.
    fn logs(&self, broker: i32) -> String {
        let topics = self.node(broker).view().topics;
        let logs = topics
            .iter()
            .map(|topic| format!("{}:{}", topic.name, topic.partitions[0].log.as_ref().unwrap().end_offset));
        logs.collect::<Vec<_>>().join(" ")
    }
}

#[test]
fn a_broker_that_fetches_a_snapshot_updates_its_partitions() {
    let mut network = Network::start(&[1, 2], &EAGER);
    for topic in ["deleted", "moved", "recreated"] {
        network.create_on(topic, &[2, 1]);
        assert_eq!(network.produce(2, topic), (0, 0));
    }
    network.isolate(2);
    network.advance(15);
    network.delete("deleted");
    network.delete("recreated");
    network.create_on("recreated", &[1, 2]);
    network.create_on("new", &[1, 2]);
    assert_eq!(network.produce(1, "moved"), (1, 0));
    network.advance(2);
    network.heal();
    network.advance(15);
    assert!(network.members[&2].log.iter().any(|line| line.ends_with("with a snapshot of the leader")));
    assert_eq!(network.logs(2), "moved:2 new:0 recreated:0");
    assert_eq!(network.members[&2].store.list(&"n2/d0/deleted-0".into()), []);
    assert_eq!(network.produce(2, "moved").1, ErrorCode::NotLeaderOrFollower.code());
    assert_eq!(network.produce(1, "recreated"), (0, 0));
    assert_eq!(network.logs(2), "moved:2 new:0 recreated:1");
}

#[test]
fn deleted_topics_leave_no_fetch_sessions_behind() {
    let mut network = Network::start(&[1, 2], &[("max.incremental.fetch.session.cache.slots", "2")]);
    for _ in 0..3 {
        network.create_on("t", &[1, 2]);
        network.delete("t");
        network.advance(2);
    }
    let mut topic = FetchTopic::default();
    topic.topic = "t".into();
    topic.partitions = vec![FetchPartition::default()];
    let mut request = FetchRequest::default();
    request.session_epoch = 0;
    request.topics = vec![topic];
    assert_ne!(network.call(1, 12, &request).session_id, 0, "a consumer finds a free slot");
}

/// The old leader fetches a snapshot, writes its own and trims its log.
#[test]
fn a_controller_survives_a_kill_at_any_store_op() {
    for ops in 0.. {
        let mut network = Network::start(&[1], &EAGER);
        assert_eq!(network.node(101).view().controller.leader, Some(101));
        network.check_progress("first");
        network.isolate(101);
        network.advance(6);
        network.check_progress_of("second", &[1, 102, 103]);
        network.advance(2);
        network.member(101).ops_until_kill = Some(ops);
        network.heal();
        network.advance(5);
        network.check_progress_of("third", &[1, 102, 103]);
        network.advance(2);
        let has_survived = network.member(101).ops_until_kill.take().is_some();
        network.restart(101);
        network.advance(5);
        network.check_progress("fourth");

        // Only node 101 has all records, so the new cluster state comes from its files.
        network.kill(102);
        network.kill(103);
        network.member(102).store = MemoryStore::default();
        network
            .member(1)
            .store
            .apply(StoreOp::DeleteDirectory { directory: "n1/d0/__cluster_metadata-0".into() })
            .unwrap();
        for id in [101, 102, 1] {
            network.restart(id);
        }
        network.advance(20);
        assert_eq!(network.logs(1), "first:0 fourth:0 second:0 third:0", "killed after {ops} ops");
        if has_survived {
            assert!(network.members[&101].log.iter().any(|line| line.ends_with("with a snapshot of the leader")));
            assert!(is_trimmed(&network.members[&101].store, 101));
            break;
        }
    }
}

#[test]
fn fetch_snapshot_checks_its_request() {
    let mut network = Network::start(&[1], &EAGER);
    let view = network.node(101).view().controller;
    let end = view.end_offset;
    let epoch = view.epoch;
    // The receiver, the leader epoch, the snapshot's end, the position and the limit; then the error and the length.
    for (to, leader_epoch, end_offset, position, max_bytes, error, len) in [
        (101, epoch, end, 0, 10, ErrorCode::None, 10),
        (101, epoch, end, 0, i32::MIN, ErrorCode::None, 0),
        (101, epoch, end, -1, 10, ErrorCode::PositionOutOfRange, 0),
        (101, epoch, end, i64::MAX, i32::MAX, ErrorCode::PositionOutOfRange, 0),
        (101, epoch, i64::MAX, 0, 10, ErrorCode::SnapshotNotFound, 0),
        (101, i32::MAX, end, 0, 10, ErrorCode::UnknownLeaderEpoch, 0),
        (101, i32::MIN, end, 0, 10, ErrorCode::FencedLeaderEpoch, 0),
        (102, epoch, end, 0, 10, ErrorCode::NotLeaderOrFollower, 0),
    ] {
        let mut partition = PartitionSnapshot::default();
        partition.current_leader_epoch = leader_epoch;
        partition.snapshot_id.end_offset = end_offset;
        partition.snapshot_id.epoch = epoch;
        partition.position = position;
        let mut topic = TopicSnapshot::default();
        topic.name = "__cluster_metadata".into();
        topic.partitions = vec![partition];
        let mut request = FetchSnapshotRequest::default();
        request.max_bytes = max_bytes;
        request.topics = vec![topic];
        let chunk = network.call(to, 1, &request).topics.remove(0).partitions.remove(0);
        assert_eq!((chunk.error_code, chunk.unaligned_records.len()), (error.code(), len), "{request:?}");
    }
    assert_eq!(network.call(101, 1, &FetchSnapshotRequest::default()).error_code, ErrorCode::InvalidRequest.code());
    assert_eq!(network.node(101).view().controller, view);
}
