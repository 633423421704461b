//! Requests and broker changes whose records exceed one batch. The error codes are those of Apache Kafka 4.3.1.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_base::Duration;
use shore_log::storage::{FileName, ReadRange, StoreOp};
use shore_wire::batch::{BatchBuilder, BatchOptions, batches};
use shore_wire::error::ErrorCode;
use shore_wire::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use shore_wire::messages::create_topics_request::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig};
use shore_wire::messages::{
    AlterClientQuotasRequest, AlterPartitionReassignmentsRequest, CreateTopicsRequest, DeleteTopicsRequest,
    ElectLeadersRequest, IncrementalAlterConfigsRequest, UnregisterBrokerRequest, alter_client_quotas_request,
    incremental_alter_configs_request,
};
use shore_wire::records::metadata::{ConfigRecord, MetadataRecord};

use crate::brokers::Cluster;
use crate::fetch::fetch_values;
use crate::harness::{Server, WALL, new_topic};

const POLICY_VIOLATION: i16 = ErrorCode::PolicyViolation.code();
const UNKNOWN_SERVER_ERROR: i16 = ErrorCode::UnknownServerError.code();
const METADATA_LOG: &str = "n1/d0/__cluster_metadata-0/00000000000000000000.log";

#[test]
fn a_request_that_exceeds_a_batch_is_refused_and_changes_nothing() {
    type Send = fn(&mut Server, usize, usize) -> Vec<(i16, usize)>;
    let mut server = Server::start();
    for (name, send, entries, bytes, error) in [
        ("quotas", set_quotas as Send, 300, 32_000, UNKNOWN_SERVER_ERROR),
        ("quotas", set_quotas, 10_001, 8, POLICY_VIOLATION),
        ("configs", set_configs, 300, 32_000, UNKNOWN_SERVER_ERROR),
        ("configs", set_configs, 10_001, 8, POLICY_VIOLATION),
        ("topics", create_topics, 300, 32_000, UNKNOWN_SERVER_ERROR),
        ("topics", create_topics, 3_334, 8, POLICY_VIOLATION),
    ] {
        let end = server.node.view().metadata_end;
        assert_eq!(send(&mut server, entries, bytes), [(error, entries)], "{entries} {name}");
        assert_eq!(server.node.view().metadata_end, end, "{entries} {name}");
    }
    assert_eq!(set_quotas(&mut server, 260, 32_000), [(0, 260)]);
    assert_eq!(set_configs(&mut server, 10_000, 8), [(0, 10_000)]);
    server.crash();
}

#[test]
fn requests_for_more_than_10000_partitions_are_refused_or_cut_short() {
    let mut cluster = cluster_with_partitions(&[2, 3], 10_002);
    let server = &mut cluster.server;
    let mut unregister = UnregisterBrokerRequest::default();
    unregister.broker_id = 2;
    assert_eq!(server.call(0, &unregister).error_code, POLICY_VIOLATION);

    let mut reassign = AlterPartitionReassignmentsRequest::default();
    for name in ["t0", "t1"] {
        let mut topic = ReassignableTopic::default();
        topic.name = name.into();
        for index in 0..5_001 {
            let mut partition = ReassignablePartition::default();
            partition.partition_index = index;
            partition.replicas = Some(vec![3, 2]);
            topic.partitions.push(partition);
        }
        reassign.topics.push(topic);
    }
    for expected in [&[(UNKNOWN_SERVER_ERROR, 2), (0, 10_000)][..], &[(0, 10_002)]] {
        let topics = server.call(1, &reassign).responses;
        assert_eq!(count(topics.iter().flat_map(|topic| &topic.partitions).map(|result| result.error_code)), expected);
    }

    let mut elect = ElectLeadersRequest::default();
    elect.topic_partitions = None;
    assert_eq!(server.call(2, &elect).error_code, POLICY_VIOLATION);
}

#[test]
fn a_request_deletes_at_most_10000_topics() {
    let mut cluster = Cluster::start(&[2]);
    let names: Vec<String> = (0..10_002).map(|n| format!("t{n}")).collect();
    for names in names.chunks(5_000) {
        let mut request = CreateTopicsRequest::default();
        request.topics = names.iter().map(|name| assigned_topic(name, &[2], 1)).collect();
        cluster.server.call(4, &request);
    }
    let mut request = DeleteTopicsRequest::default();
    request.topic_names = names.iter().map(|name| name.as_str().into()).collect();
    request.timeout_ms = 1_000;
    let results = cluster.server.call(5, &request).responses;
    assert_eq!(count(results.iter().map(|result| result.error_code)), [(UNKNOWN_SERVER_ERROR, 2), (0, 10_000)]);
}

/// In one batch, the records of each change would exceed 8 MiB.
#[test]
fn a_broker_with_200000_partitions_stops_and_registers_again() {
    let mut cluster = cluster_with_partitions(&[2], 200_000);
    assert!(!cluster.heartbeat(2, true).is_fenced);
    assert_eq!(cluster.partition(), "2 leader=-1 eligible=2 last=2");
    cluster.server.advance(Duration::from_secs(10));
    assert_eq!(cluster.register(2, 2, -1), 0);
    assert!(!cluster.heartbeat(2, false).is_fenced);
    assert_eq!(cluster.partition(), "2 leader=2 isr=2");
    assert_eq!(batch_sizes(&cluster.server).iter().map(|&(records, _)| records).max(), Some(10_000));
}

#[test]
fn a_new_controller_elects_the_leaders_that_a_split_write_left_out() {
    for is_unfenced in [false, true] {
        let mut cluster = cluster_with_partitions(&[2], 10_002);
        // Broker 2 is the last one to be fenced.
        cluster.server.advance(Duration::from_secs(1));
        cluster.heartbeat(2, false);
        cluster.server.advance(Duration::from_secs(10));
        if is_unfenced {
            cluster.heartbeat(2, false);
        }
        let mut server = cluster.server;
        let sizes = batch_sizes(&server);
        let (last, earlier) = sizes.split_last().expect("batches");
        assert_eq!((earlier[earlier.len() - 1].0, last.0), (10_000, 4));
        let len = earlier.iter().map(|&(_, bytes)| bytes as u64).sum();
        server.store.apply(StoreOp::Truncate { file: METADATA_LOG.into(), len }).expect("a truncation");
        let topics = server.crash().metadata(12, None).topics;
        let leaders = topics.iter().flat_map(|topic| &topic.partitions).map(|partition| partition.leader_id as i16);
        assert_eq!(count(leaders), [(2, 10_003)], "unfenced: {is_unfenced}");
    }
}

#[test]
fn a_metadata_transaction_takes_effect_at_its_end() {
    use MetadataRecord::{AbortTransaction, BeginTransaction, EndTransaction, RemoveTopic};
    for (end, is_deleted) in
        [(None, false), (Some(AbortTransaction { reason: None }), false), (Some(EndTransaction), true)]
    {
        let mut server = Server::start();
        let topic_id = shore_base::Uuid(server.create_topic("t", 1, &[]).topics[0].topic_id.to_bytes());
        server.produce("t", 0, &["a"]);
        // A broker applies about 1 MiB of metadata at a time, so the padding separates the steps.
        let value = Some("x".repeat(1 << 20));
        let padding = MetadataRecord::Config(ConfigRecord { resource_type: 32, value, ..ConfigRecord::default() });
        let records = [padding.clone(), BeginTransaction { name: None }, RemoveTopic { topic_id }, padding];
        let view = server.node.view();
        for (base_offset, record) in (view.metadata_end..).zip(records.iter().chain(&end)) {
            let options = BatchOptions { base_offset, leader_epoch: view.controller.epoch, ..BatchOptions::default() };
            let mut batch = BatchBuilder::new(options);
            batch.append(WALL, None, Some(&record.encode()), []);
            let file = FileName::from(METADATA_LOG);
            let append = StoreOp::Append { position: server.store.len_of(&file), file, bytes: batch.finish() };
            server.store.apply(append).expect("an append");
        }
        let mut server = server.crash();
        if is_deleted {
            assert!(server.metadata(12, None).topics.is_empty());
        } else {
            assert_eq!(fetch_values(&mut server, "t", 0, 0), ["a"], "{end:?}");
        }
    }
}

/// The brokers 2, 3 and 4, the topic `orders`, and further partitions in the topics `t0`, `t1` and so on.
fn cluster_with_partitions(replicas: &[i32], partitions: i32) -> Cluster {
    let mut cluster = Cluster::start(replicas);
    for (number, first) in (0..partitions).step_by(5_001).enumerate() {
        let mut request = CreateTopicsRequest::default();
        request.topics = vec![assigned_topic(&format!("t{number}"), replicas, (partitions - first).min(5_001))];
        assert_eq!(cluster.server.call(7, &request).topics[0].error_code, 0);
    }
    cluster
}

fn assigned_topic(name: &str, replicas: &[i32], partitions: i32) -> CreatableTopic {
    let mut topic = new_topic(name);
    for index in 0..partitions {
        let mut assignment = CreatableReplicaAssignment::default();
        assignment.partition_index = index;
        assignment.broker_ids = replicas.to_vec();
        topic.assignments.push(assignment);
    }
    topic
}

/// The number of records and of bytes of each batch in the metadata log's first segment.
fn batch_sizes(server: &Server) -> Vec<(i32, usize)> {
    let range = ReadRange { file: METADATA_LOG.into(), position: 0, len: u64::MAX };
    let log: Bytes = server.store.read(&range).expect("the metadata log");
    batches(&log).map(|batch| batch.expect("a batch")).map(|batch| (batch.count(), batch.bytes().len())).collect()
}

/// How often each value occurs.
fn count(values: impl Iterator<Item = i16>) -> Vec<(i16, usize)> {
    let mut counts = BTreeMap::new();
    for value in values {
        *counts.entry(value).or_default() += 1;
    }
    counts.into_iter().collect()
}

fn set_quotas(server: &mut Server, entries: usize, bytes: usize) -> Vec<(i16, usize)> {
    let mut request = AlterClientQuotasRequest::default();
    for number in 0..entries {
        let mut entity = alter_client_quotas_request::EntityData::default();
        entity.entity_type = "user".into();
        entity.entity_name = Some(format!("{number:0bytes$}").into());
        let mut op = alter_client_quotas_request::OpData::default();
        op.key = "producer_byte_rate".into();
        op.value = 1.0;
        let mut entry = alter_client_quotas_request::EntryData::default();
        entry.entity = vec![entity];
        entry.ops = vec![op];
        request.entries.push(entry);
    }
    count(server.call(1, &request).entries.iter().map(|entry| entry.error_code))
}

fn set_configs(server: &mut Server, entries: usize, bytes: usize) -> Vec<(i16, usize)> {
    let mut request = IncrementalAlterConfigsRequest::default();
    for number in 0..entries {
        let mut config = incremental_alter_configs_request::AlterableConfig::default();
        config.name = "metrics".into();
        config.value = Some("m".repeat(bytes).into());
        let mut subscription = incremental_alter_configs_request::AlterConfigsResource::default();
        subscription.resource_type = 16;
        subscription.resource_name = number.to_string().into();
        subscription.configs = vec![config];
        request.resources.push(subscription);
    }
    count(server.call(1, &request).responses.iter().map(|resource| resource.error_code))
}

fn create_topics(server: &mut Server, entries: usize, bytes: usize) -> Vec<(i16, usize)> {
    let mut config = CreatableTopicConfig::default();
    config.name = "leader.replication.throttled.replicas".into();
    config.value = Some(format!("0:{}", "0".repeat(bytes)).into());
    let mut request = CreateTopicsRequest::default();
    for number in 0..entries {
        let mut topic = new_topic(&format!("t{number}"));
        topic.configs = vec![config.clone()];
        request.topics.push(topic);
    }
    count(server.call(4, &request).topics.iter().map(|topic| topic.error_code))
}
