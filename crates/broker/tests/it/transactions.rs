//! Transactions on a whole node: coordinators, verification, markers, read_committed consumers and recovery.

use bytes::Bytes;
use shore_base::{ConnId, Duration};
use shore_broker::Input;
use shore_broker::group::partition_for;
use shore_wire::batch::{BatchBuilder, BatchOptions, BatchView, batches};
use shore_wire::error::ErrorCode;
use shore_wire::frame::encode_request;
use shore_wire::messages::add_partitions_to_txn_request::{AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction};
use shore_wire::messages::describe_producers_request::TopicRequest;
use shore_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use shore_wire::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use shore_wire::messages::txn_offset_commit_request::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic};
use shore_wire::messages::txn_offset_commit_response::TxnOffsetCommitResponseTopic;
use shore_wire::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use shore_wire::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, DescribeProducersRequest, DescribeTransactionsRequest,
    EndTxnRequest, EndTxnResponse, FetchResponse, FindCoordinatorRequest, InitProducerIdRequest, ListOffsetsRequest,
    ListTransactionsRequest, OffsetFetchRequest, ProduceRequest, ProduceResponse, TxnOffsetCommitRequest,
    WriteTxnMarkersRequest,
};
use shore_wire::records::transaction::{TransactionRecord, TransactionValue};

use crate::fetch::{fetch_request, values};
use crate::harness::{Disk, Server, WALL, batch_with, config, produce_request, produced};

/// A producer's id and epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Producer {
    id: i64,
    epoch: i16,
}

fn find_coordinator(server: &mut Server, key: &str, key_type: i8) -> i16 {
    let mut request = FindCoordinatorRequest::default();
    request.key = key.into();
    request.key_type = key_type;
    server.call(2, &request).error_code
}

/// Starts a server with a topic of two partitions and both coordinators.
fn server() -> Server {
    with_coordinators(Server::with(config()))
}

fn with_coordinators(mut server: Server) -> Server {
    server.create_topic("t", 2, &[]);
    for key_type in [0, 1] {
        assert_eq!(find_coordinator(&mut server, "g", key_type), 0);
    }
    server
}

fn init_request(id: &str) -> InitProducerIdRequest {
    let mut request = InitProducerIdRequest::default();
    request.transactional_id = Some(id.into());
    request.transaction_timeout_ms = 60_000;
    request.producer_id = -1;
    request.producer_epoch = -1;
    request
}

fn init(server: &mut Server, id: &str) -> Result<Producer, i16> {
    let response = server.call(5, &init_request(id));
    match response.error_code {
        0 => Ok(Producer { id: response.producer_id, epoch: response.producer_epoch }),
        error => Err(error),
    }
}

fn transactional(producer: Producer, sequence: i32, values: &[&str]) -> Bytes {
    let options = BatchOptions {
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        base_sequence: sequence,
        transactional: true,
        ..BatchOptions::default()
    };
    batch_with(options, values)
}

fn transactional_produce_request(partition: i32, producer: Producer, sequence: i32, values: &[&str]) -> ProduceRequest {
    let mut request = produce_request("t", partition, -1, transactional(producer, sequence, values));
    request.transactional_id = Some("x".into());
    request
}

/// Produces like a client with KIP-890, which does not add the partition first.
fn produce(server: &mut Server, partition: i32, producer: Producer, sequence: i32, values: &[&str]) -> (i64, i16) {
    produced(&server.call(12, &transactional_produce_request(partition, producer, sequence, values)))
}

fn add(server: &mut Server, version: i16, producer: Producer, partition: i32) -> i16 {
    let mut topic = AddPartitionsToTxnTopic::default();
    topic.name = "t".into();
    topic.partitions = vec![partition];
    let mut request = AddPartitionsToTxnRequest::default();
    request.v3_and_below_transactional_id = "x".into();
    request.v3_and_below_producer_id = producer.id;
    request.v3_and_below_producer_epoch = producer.epoch;
    request.v3_and_below_topics = vec![topic];
    server.call(version, &request).results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code
}

fn end_request(producer: Producer, commit: bool) -> EndTxnRequest {
    let mut request = EndTxnRequest::default();
    request.transactional_id = "x".into();
    request.producer_id = producer.id;
    request.producer_epoch = producer.epoch;
    request.committed = commit;
    request
}

fn end(server: &mut Server, producer: Producer, commit: bool) -> Result<Producer, i16> {
    let response: EndTxnResponse = server.call(5, &end_request(producer, commit));
    match response.error_code {
        0 => Ok(Producer { id: response.producer_id, epoch: response.producer_epoch }),
        error => Err(error),
    }
}

/// The result of a read_committed fetch: values, aborted transactions and the last stable offset.
type CommittedRead = (Vec<String>, Vec<(i64, i64)>, i64);

fn read(server: &mut Server, partition: i32, offset: i64) -> CommittedRead {
    let mut request = fetch_request("t", partition, offset);
    request.max_wait_ms = 0;
    request.isolation_level = 1;
    committed_read(&server.call(12, &request))
}

fn committed_read(response: &FetchResponse) -> CommittedRead {
    let partition = &response.responses[0].partitions[0];
    let aborted = partition.aborted_transactions.as_deref().unwrap_or_default();
    let aborted: Vec<(i64, i64)> = aborted.iter().map(|aborted| (aborted.producer_id, aborted.first_offset)).collect();
    let mut open: Vec<(i64, i64)> = aborted.clone();
    // Like a consumer, drop the records of an aborted transaction up to its marker.
    let mut found = Vec::new();
    let mut dropped = Vec::new();
    for batch in batches(partition.records.as_deref().unwrap_or_default()) {
        let batch: BatchView<'_> = batch.expect("a batch");
        open.retain(|&(producer, first)| {
            let begins = first <= batch.last_offset();
            if begins {
                dropped.push(producer);
            }
            !begins
        });
        if batch.is_control() {
            dropped.retain(|producer| *producer != batch.producer_id());
        } else if !(batch.is_transactional() && dropped.contains(&batch.producer_id())) {
            let records = batch.records(1 << 20).expect("records");
            found.extend(
                records.iter().map(|record| {
                    String::from_utf8_lossy(record.expect("a record").value.expect("a value")).into_owned()
                }),
            );
        }
    }
    (found, aborted, partition.last_stable_offset)
}

fn state_of(server: &mut Server) -> String {
    let mut request = DescribeTransactionsRequest::default();
    request.transactional_ids = vec!["x".into()];
    server.call(0, &request).transaction_states[0].transaction_state.as_str().to_owned()
}

#[test]
fn the_transaction_topic_has_kafkas_configs() {
    let mut server = server();
    let metadata = server.metadata(9, Some(&["__transaction_state"]));
    assert_eq!(metadata.topics[0].partitions.len(), 3);
    assert!(metadata.topics[0].is_internal);
    let view = server.node.view();
    let topic = view.topics.iter().find(|topic| &*topic.name == "__transaction_state").expect("the topic");
    let configs: Vec<(&str, &str)> =
        topic.configs.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
    assert_eq!(
        configs,
        [
            ("cleanup.policy", "compact"),
            ("compression.type", "uncompressed"),
            ("min.insync.replicas", "1"),
            ("segment.bytes", "104857600"),
            ("unclean.leader.election.enable", "false"),
        ]
    );
}

#[test]
fn committed_records_are_visible_and_aborted_ones_are_not() {
    let mut server = server();
    let producer = init(&mut server, "x").expect("a producer");
    assert_eq!(produce(&mut server, 0, producer, 0, &["a", "b"]), (0, 0));
    assert_eq!(produce(&mut server, 1, producer, 0, &["c"]), (0, 0));
    assert_eq!(produce(&mut server, 0, producer, 2, &["d"]), (2, 0));
    // The open transaction holds back later records.
    assert_eq!(read(&mut server, 0, 0), (vec![], vec![], 0));
    let next = end(&mut server, producer, true).expect("a commit");
    assert_eq!(next, Producer { epoch: producer.epoch + 1, ..producer });
    assert_eq!(read(&mut server, 0, 0), (vec!["a".into(), "b".into(), "d".into()], vec![], 4));
    assert_eq!(read(&mut server, 1, 0), (vec!["c".into()], vec![], 2));
    assert_eq!(state_of(&mut server), "CompleteCommit");

    assert_eq!(produce(&mut server, 0, next, 0, &["e"]), (4, 0));
    let last = end(&mut server, next, false).expect("an abort");
    assert_eq!(read(&mut server, 0, 0), (vec!["a".into(), "b".into(), "d".into()], vec![(next.id, 4)], 6));
    assert_eq!(server.produce("t", 0, &["f"]), (6, 0));
    assert_eq!(read(&mut server, 0, 4), (vec!["f".into()], vec![(next.id, 4)], 7));
    assert_eq!(last.epoch, 2);
    // A read_uncommitted fetch gets no list of aborted transactions.
    let mut request = fetch_request("t", 0, 0);
    request.max_wait_ms = 0;
    let response = server.call(12, &request);
    assert!(response.responses[0].partitions[0].aborted_transactions.is_none());
}

#[test]
fn clients_of_the_old_protocol_add_their_partitions_first() {
    let mut server = server();
    let producer = init(&mut server, "x").expect("a producer");
    // A partition that was not added is rejected. Old clients get INVALID_TXN_STATE.
    for (version, error) in [(9, ErrorCode::InvalidTxnState), (11, ErrorCode::TransactionAbortable)] {
        let response = server.call(version, &transactional_produce_request(0, producer, 0, &["a"]));
        assert_eq!(produced(&response).1, error.code(), "v{version}");
        let message = response.responses[0].partition_responses[0].error_message.clone();
        let expected = (version == 9).then_some("Partition was not added to the transaction");
        assert_eq!(message.as_ref().map(|message| message.as_str()), expected);
    }
    assert_eq!(add(&mut server, 3, producer, 0), 0);
    assert_eq!(add(&mut server, 3, producer, 9), ErrorCode::UnknownTopicOrPartition.code());
    // Clients cannot write to internal topics.
    let mut topic = AddPartitionsToTxnTopic::default();
    topic.name = "__consumer_offsets".into();
    topic.partitions = vec![0];
    let mut request = AddPartitionsToTxnRequest::default();
    request.v3_and_below_transactional_id = "x".into();
    request.v3_and_below_topics = vec![topic];
    let result = server.call(3, &request).results_by_topic_v3_and_below.remove(0);
    let error = result.results_by_partition[0].partition_error_code;
    assert_eq!(error, ErrorCode::TopicAuthorizationFailed.code());
    assert_eq!(produced(&server.call(9, &transactional_produce_request(0, producer, 0, &["a"]))), (0, 0));
    // The transaction is verified before acks is checked.
    let mut invalid_acks = transactional_produce_request(1, producer, 0, &["a"]);
    invalid_acks.acks = 2;
    assert_eq!(produced(&server.call(9, &invalid_acks)).1, ErrorCode::InvalidTxnState.code());
    assert_eq!(server.call(4, &end_request(producer, true)).error_code, 0);
    assert_eq!(read(&mut server, 0, 0), (vec!["a".into()], vec![], 2));
    // The epoch does not change, and the next transaction begins without partitions.
    assert_eq!(
        produced(&server.call(9, &transactional_produce_request(0, producer, 1, &["b"]))).1,
        ErrorCode::InvalidTxnState.code()
    );
    assert_eq!(add(&mut server, 0, producer, 0), 0);
    assert_eq!(produced(&server.call(9, &transactional_produce_request(0, producer, 1, &["b"]))), (2, 0));
    assert_eq!(server.call(0, &end_request(producer, false)).error_code, 0);
    assert_eq!(read(&mut server, 0, 0), (vec!["a".into()], vec![(producer.id, 2)], 4));
}

#[test]
fn a_fenced_producer_is_rejected_everywhere() {
    let mut server = server();
    let zombie = init(&mut server, "x").expect("a producer");
    assert_eq!(produce(&mut server, 0, zombie, 0, &["a"]), (0, 0));
    // The coordinator aborts the first producer's transaction; the second producer retries for its epoch.
    assert_eq!(init(&mut server, "x"), Err(ErrorCode::ConcurrentTransactions.code()));
    let producer = init(&mut server, "x").expect("a producer");
    assert_eq!(producer, Producer { epoch: zombie.epoch + 2, ..zombie });
    assert_eq!(produce(&mut server, 0, zombie, 1, &["b"]).1, ErrorCode::InvalidProducerEpoch.code());
    assert_eq!(produce(&mut server, 1, zombie, 0, &["b"]).1, ErrorCode::InvalidProducerEpoch.code());
    assert_eq!(end(&mut server, zombie, true), Err(ErrorCode::ProducerFenced.code()));
    assert_eq!(server.call(1, &end_request(zombie, true)).error_code, ErrorCode::InvalidProducerEpoch.code());
    assert_eq!(add(&mut server, 3, zombie, 0), ErrorCode::ProducerFenced.code());
    assert_eq!(read(&mut server, 0, 0), (vec![], vec![(zombie.id, 0)], 2));
}

#[test]
fn batches_outside_the_producers_transaction_are_rejected() {
    let mut server = server();
    let producer = init(&mut server, "x").expect("a producer");
    let unknown_producer = Producer { id: producer.id + 500, ..producer };
    assert_eq!(produce(&mut server, 0, unknown_producer, 0, &["a"]).1, ErrorCode::InvalidProducerIdMapping.code());
    let future = Producer { epoch: producer.epoch + 1, ..producer };
    assert_eq!(produce(&mut server, 0, future, 0, &["a"]).1, ErrorCode::InvalidProducerEpoch.code());
    // An unknown producer must begin with sequence 0, because every transaction does.
    assert_eq!(produce(&mut server, 0, producer, 5, &["a"]).1, ErrorCode::OutOfOrderSequenceNumber.code());
    assert_eq!(produce(&mut server, 0, producer, 0, &["a"]), (0, 0));
    // During a transaction, every batch must be transactional.
    let plain = BatchOptions {
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        base_sequence: 1,
        ..BatchOptions::default()
    };
    let response = server.call(12, &produce_request("t", 0, -1, batch_with(plain, &["b"])));
    assert_eq!(produced(&response).1, ErrorCode::InvalidTxnState.code());
    // A transactional batch needs a transactional id, and all batches of a request need the same producer.
    let response = server.call(12, &produce_request("t", 0, -1, transactional(producer, 1, &["b"])));
    assert_eq!(produced(&response).1, ErrorCode::TransactionalIdAuthorizationFailed.code());
    let mut both = transactional_produce_request(0, producer, 1, &["b"]);
    let other =
        transactional_produce_request(1, unknown_producer, 0, &["b"]).topic_data.remove(0).partition_data.remove(0);
    both.topic_data[0].partition_data.push(other);
    let response = server.call(12, &both);
    let errors: Vec<i16> =
        response.responses[0].partition_responses.iter().map(|partition| partition.error_code).collect();
    assert_eq!(errors, [ErrorCode::InvalidProducerIdMapping.code(); 2]);
    let message = response.responses[0].partition_responses[0].error_message.as_ref().map(|text| text.as_str());
    assert_eq!(message, Some("Transactional records contained more than one producer ID"));
}

#[test]
fn a_request_does_not_overtake_one_that_is_being_verified() {
    let mut server = server();
    let producer = init(&mut server, "x").expect("a producer");
    server.set_disk(Disk::Hangs);
    let conn = server.connect();
    for sequence in 0..4 {
        server.send(conn, 12, &transactional_produce_request(0, producer, sequence, &["a"]));
    }
    assert!(server.take_response::<ProduceResponse>(conn, 12).is_none());
    server.set_disk(Disk::Works);
    for sequence in 0..4 {
        let (_, response) = server.take_response::<ProduceResponse>(conn, 12).expect("a response");
        assert_eq!(produced(&response), (sequence, 0));
    }
}

#[test]
fn the_broker_waits_briefly_for_the_previous_transaction() {
    let mut server = server();
    let producer = init(&mut server, "x").expect("a producer");
    assert_eq!(produce(&mut server, 0, producer, 0, &["a"]), (0, 0));
    // The decision is stored, but the markers are not.
    server.set_disk(Disk::Hangs);
    let ending = server.connect();
    server.send(ending, 5, &end_request(producer, true));
    let next = Producer { epoch: producer.epoch + 1, ..producer };
    let producing = server.connect();
    server.send(producing, 12, &transactional_produce_request(0, next, 0, &["b"]));
    server.advance(Duration::from_millis(60));
    assert!(server.take_response::<ProduceResponse>(producing, 12).is_none());
    server.set_disk(Disk::Works);
    server.advance(Duration::from_millis(20));
    let (_, response) = server.take_response::<ProduceResponse>(producing, 12).expect("a response");
    assert_eq!(produced(&response), (2, 0));
    // After 100 ms the client has to retry.
    server.set_disk(Disk::Hangs);
    server.send(ending, 5, &end_request(next, true));
    let last = Producer { epoch: next.epoch + 1, ..next };
    server.send(producing, 12, &transactional_produce_request(0, last, 0, &["c"]));
    server.advance(Duration::from_millis(120));
    let (_, response) = server.take_response::<ProduceResponse>(producing, 12).expect("a response");
    assert_eq!(produced(&response).1, ErrorCode::ConcurrentTransactions.code());
}

fn take_committed_read(server: &mut Server, conn: ConnId) -> Option<CommittedRead> {
    server.take_response::<FetchResponse>(conn, 12).map(|(_, response)| committed_read(&response))
}

#[test]
fn a_read_committed_fetch_waits_for_the_marker() {
    let mut server = server();
    let producer = init(&mut server, "x").expect("a producer");
    assert_eq!(produce(&mut server, 0, producer, 0, &["a"]), (0, 0));
    let mut request = fetch_request("t", 0, 0);
    request.max_wait_ms = 10_000;
    request.isolation_level = 1;
    let conn = server.connect();
    server.send(conn, 12, &request);
    assert_eq!(take_committed_read(&mut server, conn), None);
    // More records change nothing, whether they belong to the transaction or not.
    assert_eq!(produce(&mut server, 0, producer, 1, &["b"]), (1, 0));
    assert_eq!(server.produce("t", 0, &["plain"]), (2, 0));
    assert_eq!(take_committed_read(&mut server, conn), None);
    end(&mut server, producer, true).expect("a commit");
    let expected = ["a", "b", "plain"].map(String::from).to_vec();
    assert_eq!(take_committed_read(&mut server, conn), Some((expected, vec![], 4)));
    // With read_committed, the latest offset is the last stable offset.
    let next = Producer { epoch: producer.epoch + 1, ..producer };
    assert_eq!(produce(&mut server, 0, next, 0, &["c"]), (4, 0));
    for (isolation, latest) in [(0, 5), (1, 4)] {
        let mut partition = ListOffsetsPartition::default();
        partition.timestamp = -1;
        partition.current_leader_epoch = -1;
        let mut topic = ListOffsetsTopic::default();
        topic.name = "t".into();
        topic.partitions = vec![partition];
        let mut request = ListOffsetsRequest::default();
        request.replica_id = -1;
        request.isolation_level = isolation;
        request.topics = vec![topic];
        assert_eq!(server.call(7, &request).topics[0].partitions[0].offset, latest);
    }
}

fn offset_commit_request(producer: Producer, offset: i64) -> TxnOffsetCommitRequest {
    let mut partition = TxnOffsetCommitRequestPartition::default();
    partition.committed_offset = offset;
    let mut topic = TxnOffsetCommitRequestTopic::default();
    topic.name = "t".into();
    topic.partitions = vec![partition];
    let mut request = TxnOffsetCommitRequest::default();
    request.transactional_id = "x".into();
    request.group_id = "g".into();
    request.producer_id = producer.id;
    request.producer_epoch = producer.epoch;
    request.topics = vec![topic];
    request
}

#[test]
fn transactional_commit_results_are_grouped_by_topic() {
    let mut server = server();
    let producer = init(&mut server, "x").expect("a producer");
    let mut request = offset_commit_request(producer, 7);
    let existing = request.topics.remove(0);
    let unknown_topic = |name: String| {
        let mut topic = existing.clone();
        topic.name = name.into();
        topic
    };
    request.topics.push(unknown_topic("gone".to_owned()));
    request.topics.push(existing.clone());
    request.topics.extend((0..30_000).map(|n| unknown_topic(format!("gone-{n}"))));
    request.topics.push(unknown_topic("gone".to_owned()));
    let response = server.call(5, &request);
    let results = |at: usize| {
        let topic: &TxnOffsetCommitResponseTopic = &response.topics[at];
        (topic.name.to_string(), topic.partitions.iter().map(|partition| partition.error_code).collect::<Vec<_>>())
    };
    let unknown = ErrorCode::UnknownTopicOrPartition.code();
    assert_eq!(results(0), ("gone".to_owned(), vec![unknown, unknown]));
    assert_eq!(results(1), ("gone-0".to_owned(), vec![unknown]));
    assert_eq!(results(30_001), ("t".to_owned(), vec![0]));
    assert_eq!(response.topics.len(), 30_002);
}

#[test]
fn responses_include_topics_without_partitions_as_in_kafka() {
    let mut server = server();
    let producer = init(&mut server, "x").expect("a producer");
    let mut request = offset_commit_request(producer, 7);
    for (name, topic_count) in [("t", 0), ("nowhere", 1)] {
        request.topics[0].name = name.into();
        request.topics[0].partitions.clear();
        assert_eq!(server.call(3, &request).topics.len(), topic_count, "{name}");
    }
    let topic = |name: &str, partitions: &[i32]| {
        let mut topic = AddPartitionsToTxnTopic::default();
        topic.name = name.into();
        topic.partitions = partitions.to_vec();
        topic
    };
    let mut requested = AddPartitionsToTxnTransaction::default();
    requested.transactional_id = "x".into();
    requested.producer_id = producer.id;
    requested.producer_epoch = producer.epoch;
    for (topics, verify_only, topic_count) in [
        (vec![topic("t", &[])], false, 1),
        (vec![topic("t", &[])], true, 0),
        (vec![topic("t", &[]), topic("nowhere", &[0])], false, 1),
    ] {
        requested.topics = topics;
        requested.verify_only = verify_only;
        let mut request = AddPartitionsToTxnRequest::default();
        request.transactions = vec![requested.clone()];
        let response = server.call(4, &request);
        assert_eq!(response.results_by_transaction[0].topic_results.len(), topic_count, "{:?}", requested.topics);
    }
}

fn commit_offsets(server: &mut Server, version: i16, producer: Producer, offset: i64) -> i16 {
    server.call(version, &offset_commit_request(producer, offset)).topics[0].partitions[0].error_code
}

/// Returns the error code and the stable committed offset of the group.
fn committed(server: &mut Server) -> (i16, i64) {
    let mut topic = OffsetFetchRequestTopics::default();
    topic.name = "t".into();
    topic.partition_indexes = vec![0];
    let mut group = OffsetFetchRequestGroup::default();
    group.group_id = "g".into();
    group.topics = Some(vec![topic]);
    let mut request = OffsetFetchRequest::default();
    request.groups = vec![group];
    request.require_stable = true;
    let response = server.call(8, &request);
    let partition = &response.groups[0].topics[0].partitions[0];
    (partition.error_code, partition.committed_offset)
}

#[test]
fn group_offsets_are_committed_with_the_transaction() {
    let mut server = server();
    let producer = init(&mut server, "x").expect("a producer");
    assert_eq!(commit_offsets(&mut server, 5, producer, 7), 0);
    assert_eq!(committed(&mut server), (ErrorCode::UnstableOffsetCommit.code(), -1));
    assert_eq!(produce(&mut server, 0, producer, 0, &["a"]), (0, 0));
    let mut server = server.crash();
    assert_eq!(committed(&mut server), (ErrorCode::UnstableOffsetCommit.code(), -1));
    let next = end(&mut server, producer, true).expect("a commit");
    assert_eq!(committed(&mut server), (0, 7));
    assert_eq!(commit_offsets(&mut server, 5, next, 9), 0);
    end(&mut server, next, false).expect("an abort");
    assert_eq!(committed(&mut server), (0, 7));
    let mut server = server.crash();
    assert_eq!(committed(&mut server), (0, 7));
    // Offsets of a fenced producer are rejected.
    assert_eq!(commit_offsets(&mut server, 5, producer, 11), ErrorCode::InvalidProducerEpoch.code());
}

#[test]
fn each_transactional_commit_begins_at_sequence_0() {
    let mut server = server();
    let producer = init(&mut server, "x").expect("a producer");
    for offset in [7, 8] {
        assert_eq!(commit_offsets(&mut server, 5, producer, offset), 0);
    }
    let mut topic = TopicRequest::default();
    topic.name = "__consumer_offsets".into();
    topic.partition_indexes = (0..50).collect();
    let mut request = DescribeProducersRequest::default();
    request.topics = vec![topic];
    let described = server.call(0, &request);
    let producers: Vec<_> =
        described.topics[0].partitions.iter().flat_map(|partition| &partition.active_producers).collect();
    let [state] = producers[..] else { panic!("{producers:?}") };
    assert_eq!((state.producer_id, state.last_sequence, state.current_txn_start_offset), (producer.id, 0, 0));
}

#[test]
fn old_clients_add_the_group_first() {
    let mut server = server();
    let producer = init(&mut server, "x").expect("a producer");
    assert_eq!(commit_offsets(&mut server, 3, producer, 7), ErrorCode::InvalidTxnState.code());
    assert_eq!(commit_offsets(&mut server, 4, producer, 7), ErrorCode::TransactionAbortable.code());
    let mut request = AddOffsetsToTxnRequest::default();
    request.transactional_id = "x".into();
    request.producer_id = producer.id;
    request.producer_epoch = producer.epoch;
    request.group_id = "g".into();
    assert_eq!(server.call(3, &request).error_code, 0);
    assert_eq!(commit_offsets(&mut server, 3, producer, 7), 0);
    assert_eq!(server.call(3, &end_request(producer, true)).error_code, 0);
    assert_eq!(committed(&mut server), (0, 7));
    // Without a group, there is no offsets topic.
    let mut nowhere = offset_commit_request(producer, 1);
    nowhere.topics[0].name = "nowhere".into();
    let error = server.call(3, &nowhere).topics[0].partitions[0].error_code;
    assert_eq!(error, ErrorCode::UnknownTopicOrPartition.code());
    let mut without_group = offset_commit_request(producer, 1);
    without_group.group_id = Default::default();
    assert_eq!(server.call(3, &without_group).topics[0].partitions[0].error_code, ErrorCode::InvalidGroupId.code());
}

#[test]
fn a_transaction_is_atomic_across_a_kill() {
    // The disk hangs after this many writes. Everything that was acknowledged before must hold.
    for stored in 0..14 {
        let mut server = server();
        let producer = init(&mut server, "x").expect("a producer");
        let before = server.writes;
        server.hang_disk_after(before + stored);
        let conn = server.connect();
        server.send(conn, 12, &transactional_produce_request(0, producer, 0, &["a"]));
        server.send(conn, 12, &transactional_produce_request(1, producer, 0, &["b"]));
        server.send(conn, 5, &end_request(producer, true));
        server.advance(Duration::from_millis(200));
        let is_produced = (0..2).all(|_| {
            server.take_response::<ProduceResponse>(conn, 12).is_some_and(|(_, response)| produced(&response).1 == 0)
        });
        let is_committed = is_produced
            && server.take_response::<EndTxnResponse>(conn, 5).is_some_and(|(_, response)| response.error_code == 0);
        let mut server = server.crash();
        server.advance(Duration::from_secs(1));
        let state = state_of(&mut server);
        if is_committed {
            assert_eq!(state, "CompleteCommit", "after {stored} writes");
        }
        // The next producer completes or aborts the open transaction.
        let mut next = init(&mut server, "x");
        for _ in 0..5 {
            if next.is_ok() {
                break;
            }
            server.advance(Duration::from_millis(100));
            next = init(&mut server, "x");
        }
        assert!(next.is_ok(), "after {stored} writes: {next:?} in {}", state_of(&mut server));
        let first = read(&mut server, 0, 0).0;
        let second = read(&mut server, 1, 0).0;
        let all = (vec!["a".to_owned()], vec!["b".to_owned()]);
        let expected = if state == "CompleteCommit" { all } else { (vec![], vec![]) };
        assert_eq!((first, second), expected, "after {stored} writes: {state}");
    }
}

#[test]
fn transactions_survive_a_disk_failure() {
    let mut server = server();
    let producer = init(&mut server, "x").expect("a producer");
    assert_eq!(produce(&mut server, 0, producer, 0, &["a"]), (0, 0));
    server.set_disk(Disk::Fails);
    assert_eq!(end(&mut server, producer, true), Err(ErrorCode::NotCoordinator.code()));
    assert_eq!(state_of(&mut server), "Ongoing");
    server.set_disk(Disk::Works);
    server.advance(Duration::from_secs(1));
    // The decision is stored, then the disk fails for a while.
    server.set_disk(Disk::Hangs);
    let conn = server.connect();
    server.send(conn, 5, &end_request(producer, true));
    server.execute_next_store_call();
    server.set_disk(Disk::Fails);
    let (_, response) = server.take_response::<EndTxnResponse>(conn, 5).expect("a response");
    assert_eq!(response.error_code, 0);
    server.advance(Duration::from_secs(5));
    assert_eq!(state_of(&mut server), "PrepareCommit");
    server.set_disk(Disk::Works);
    server.advance(Duration::from_secs(2));
    assert_eq!(state_of(&mut server), "CompleteCommit");
    assert_eq!(read(&mut server, 0, 0).0, ["a"]);
}

#[test]
fn a_transaction_that_times_out_is_aborted() {
    let mut server = server();
    let mut request = init_request("x");
    request.transaction_timeout_ms = 5_000;
    let response = server.call(5, &request);
    let producer = Producer { id: response.producer_id, epoch: response.producer_epoch };
    assert_eq!(produce(&mut server, 0, producer, 0, &["a"]), (0, 0));
    server.advance(Duration::from_secs(4));
    assert_eq!(state_of(&mut server), "Ongoing");
    server.advance(Duration::from_secs(20));
    assert_eq!(state_of(&mut server), "CompleteAbort");
    assert_eq!(produce(&mut server, 0, producer, 1, &["b"]).1, ErrorCode::InvalidProducerEpoch.code());
    assert_eq!(read(&mut server, 0, 0), (vec![], vec![(producer.id, 0)], 2));
}

#[test]
fn a_deleted_topic_does_not_block_a_transaction() {
    let mut server = server();
    server.create_topic("u", 1, &[]);
    let producer = init(&mut server, "x").expect("a producer");
    assert_eq!(produce(&mut server, 0, producer, 0, &["a"]), (0, 0));
    let mut request = transactional_produce_request(0, producer, 0, &["b"]);
    request.topic_data[0].name = "u".into();
    assert_eq!(produced(&server.call(12, &request)), (0, 0));
    let mut delete = shore_wire::messages::DeleteTopicsRequest::default();
    delete.topic_names = vec!["u".into()];
    delete.timeout_ms = 1_000;
    assert_eq!(server.call(5, &delete).responses[0].error_code, 0);
    end(&mut server, producer, true).expect("a commit");
    assert_eq!(state_of(&mut server), "CompleteCommit");
    assert_eq!(read(&mut server, 0, 0).0, ["a"]);
}

fn marker(producer: Producer, commit: bool, topics: &[(&str, &[i32])]) -> WritableTxnMarker {
    let mut marker = WritableTxnMarker::default();
    marker.producer_id = producer.id;
    marker.producer_epoch = producer.epoch;
    marker.transaction_result = commit;
    for (name, partitions) in topics {
        let mut topic = WritableTxnMarkerTopic::default();
        topic.name = (*name).into();
        topic.partition_indexes = partitions.to_vec();
        marker.topics.push(topic);
    }
    marker
}

fn write_markers(server: &mut Server, version: i16, markers: Vec<WritableTxnMarker>) -> Vec<(i64, String, i32, i16)> {
    let mut request = WriteTxnMarkersRequest::default();
    request.markers = markers;
    let response = server.call(version, &request);
    let mut results = Vec::new();
    for marker in &response.markers {
        for topic in &marker.topics {
            for partition in &topic.partitions {
                let name = topic.name.as_str().to_owned();
                results.push((marker.producer_id, name, partition.partition_index, partition.error_code));
            }
        }
    }
    results
}

#[test]
fn an_administrator_can_end_a_hanging_transaction() {
    let mut server = server();
    let producer = init(&mut server, "x").expect("a producer");
    assert_eq!(produce(&mut server, 0, producer, 0, &["a"]), (0, 0));
    let markers = vec![marker(producer, false, &[("t", &[0, 9]), ("nowhere", &[0])])];
    let unknown = ErrorCode::UnknownTopicOrPartition.code();
    assert_eq!(
        write_markers(&mut server, 1, markers),
        [
            (producer.id, "nowhere".to_owned(), 0, unknown),
            (producer.id, "t".to_owned(), 0, 0),
            (producer.id, "t".to_owned(), 9, unknown),
        ]
    );
    assert_eq!(read(&mut server, 0, 0), (vec![], vec![(producer.id, 0)], 2));
    assert!(write_markers(&mut server, 2, vec![]).is_empty());
}

#[test]
fn markers_of_transaction_version_2_have_a_larger_epoch() {
    let mut server = server();
    let producer = init(&mut server, "x").expect("a producer");
    assert_eq!(produce(&mut server, 0, producer, 0, &["a"]), (0, 0));
    let markers_with = |epoch: i16, version: i8| {
        let mut marker = marker(Producer { epoch, ..producer }, true, &[("t", &[0])]);
        marker.transaction_version = version;
        vec![marker]
    };
    let write = |server: &mut Server, epoch, version| write_markers(server, 2, markers_with(epoch, version))[0].3;
    assert_eq!(write(&mut server, producer.epoch, 2), ErrorCode::InvalidProducerEpoch.code());
    assert_eq!(write(&mut server, producer.epoch + 1, 2), 0);
    // A retried marker finds no transaction and is written again.
    assert_eq!(write(&mut server, producer.epoch + 1, 2), 0);
    assert_eq!(write(&mut server, producer.epoch, 0), ErrorCode::InvalidProducerEpoch.code());
    // A marker of an older coordinator is rejected.
    let mut newer = markers_with(producer.epoch + 2, 0);
    newer[0].coordinator_epoch = 7;
    assert_eq!(write_markers(&mut server, 2, newer)[0].3, 0);
    assert_eq!(write(&mut server, producer.epoch + 3, 0), ErrorCode::TransactionCoordinatorFenced.code());
}

#[test]
fn producers_and_transactions_can_be_described() {
    let mut server = server();
    let producer = init(&mut server, "x").expect("a producer");
    assert_eq!(produce(&mut server, 1, producer, 0, &["a", "b"]), (0, 0));
    let mut topics = Vec::new();
    for (name, partitions) in [("t", vec![0, 1, 7]), ("nowhere", vec![0]), ("not a name", vec![0])] {
        let mut topic = TopicRequest::default();
        topic.name = name.into();
        topic.partition_indexes = partitions;
        topics.push(topic);
    }
    let mut request = DescribeProducersRequest::default();
    request.topics = topics;
    let response = server.call(0, &request);
    let errors: Vec<(i16, bool)> = response
        .topics
        .iter()
        .flat_map(|topic| &topic.partitions)
        .map(|partition| (partition.error_code, partition.error_message.is_some()))
        .collect();
    assert_eq!(errors, [(0, false), (0, false), (3, false), (3, true), (17, true)]);
    let active = &response.topics[0].partitions[1].active_producers;
    let [state] = &active[..] else { panic!("{active:?}") };
    assert_eq!((state.producer_id, state.producer_epoch, state.last_sequence), (producer.id, 0, 1));
    assert_eq!((state.coordinator_epoch, state.current_txn_start_offset), (-1, 0));

    let listed = server.call(1, &ListTransactionsRequest::default());
    let [transaction] = &listed.transaction_states[..] else { panic!("{listed:?}") };
    assert_eq!((transaction.transactional_id.as_str(), transaction.transaction_state.as_str()), ("x", "Ongoing"));
    let view = server.node.view();
    assert_eq!(view.transactions[0].partitions, [("t".into(), 1)]);
}

#[test]
fn a_transaction_survives_a_clean_restart() {
    let mut server = server();
    let producer = init(&mut server, "x").expect("a producer");
    assert_eq!(produce(&mut server, 0, producer, 0, &["a"]), (0, 0));
    let mut server = server.restart();
    assert_eq!(state_of(&mut server), "Ongoing");
    assert_eq!(produce(&mut server, 0, producer, 1, &["b"]), (1, 0));
    end(&mut server, producer, true).expect("a commit");
    assert_eq!(read(&mut server, 0, 0).0, ["a", "b"]);
    let mut server = server.restart();
    assert_eq!(state_of(&mut server), "CompleteCommit");
    assert_eq!(read(&mut server, 0, 0).0, ["a", "b"]);
    let mut request = fetch_request("t", 0, 0);
    request.max_wait_ms = 0;
    assert_eq!(values(&server.call(12, &request)).len(), 3, "two records and a marker");
}

#[test]
fn the_coordinator_has_the_same_view_after_a_kill() {
    let mut server = server();
    init(&mut server, "idle").expect("a producer");
    let mut producer = init(&mut server, "x").expect("a producer");
    for commit in [true, false] {
        assert_eq!(produce(&mut server, 0, producer, 0, &["a"]).1, 0);
        server = assert_same_view_after_kill(server);
        producer = end(&mut server, producer, commit).expect("the transaction ends");
        server.advance(Duration::from_secs(1));
        server = assert_same_view_after_kill(server);
    }
}

fn assert_same_view_after_kill(server: Server) -> Server {
    let before = server.node.view().transactions;
    assert_eq!(before.len(), 2);
    let server = server.crash();
    assert_eq!(server.node.view().transactions, before);
    server
}

/// Writes another epoch for `x` into the coordinator's log and restarts the server.
fn forge_epoch(mut server: Server, producer: Producer) -> Server {
    let value = TransactionValue {
        producer_id: producer.id,
        previous_producer_id: producer.id,
        next_producer_id: -1,
        producer_epoch: producer.epoch,
        next_producer_epoch: -1,
        timeout_ms: 60_000,
        status: 0,
        partitions: None,
        last_update_timestamp: WALL,
        start_timestamp: -1,
        client_transaction_version: 0,
    };
    let record = TransactionRecord::Transaction { transactional_id: "x".into(), value: Some(value) };
    let (key, value) = record.encode().expect("it fits");
    let mut batch = BatchBuilder::new(BatchOptions::default());
    batch.append(WALL, Some(&key), value.as_deref(), []);
    let request = produce_request("__transaction_state", partition_for("x", 3), -1, batch.finish());
    let frame = encode_request(1, Some("__admin_client"), 9, &request).expect("a request");
    let conn = server.connect();
    server.input(Input::Request { conn, frame: frame.body() });
    assert_eq!(produced(&server.take_response::<ProduceResponse>(conn, 9).expect("a response").1).1, 0);
    server.crash()
}

#[test]
fn a_producer_with_the_largest_epoch_gets_a_new_id() {
    let mut server = server();
    let producer = init(&mut server, "x").expect("a producer");
    let producer = Producer { epoch: i16::MAX - 1, ..producer };
    let mut server = forge_epoch(server, producer);
    assert_eq!(produce(&mut server, 0, producer, 0, &["a"]), (0, 0));
    // All ids of the block are used: the client has to retry until the next block arrives.
    let mut plain = InitProducerIdRequest::default();
    plain.transactional_id = None;
    plain.producer_id = -1;
    plain.producer_epoch = -1;
    let last_id = (0..1_000).map(|_| server.call(5, &plain).producer_id).find(|id| id % 1_000 == 999);
    assert!(last_id.is_some(), "the last id of a block");
    assert_eq!(end(&mut server, producer, true), Err(ErrorCode::CoordinatorLoadInProgress.code()));
    let next = end(&mut server, producer, true).expect("a commit");
    assert_eq!((next.epoch, next.id % 1_000), (0, 0));
    assert_ne!(next.id, producer.id);
    assert_eq!(end(&mut server, producer, true), Ok(next), "a retry");
    assert_eq!(produce(&mut server, 0, next, 0, &["b"]), (2, 0));
    end(&mut server, next, true).expect("a commit");
    assert_eq!(read(&mut server, 0, 0), (vec!["a".into(), "b".into()], vec![], 4));
}

#[test]
fn transactional_ids_expire_even_if_their_tombstones_exceed_a_batch() {
    let mut config = config();
    config.static_configs.insert("transactional.id.expiration.ms".to_owned(), "1000".to_owned());
    config
        .static_configs
        .insert("transaction.remove.expired.transaction.cleanup.interval.ms".to_owned(), "5000".to_owned());
    let mut server = with_coordinators(Server::with(config));
    for number in 0..120 {
        assert!(init(&mut server, &format!("{number:032000}")).is_ok());
    }
    server.advance(Duration::from_secs(10));
    assert_eq!(server.node.view().transactions.len(), 0);
}
