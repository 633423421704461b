//! Produce: acks, checks of batches, idempotence, durability and disk failures.

use bytes::Bytes;
use shore_base::Duration;
use shore_broker::{Durability, Input};
use shore_wire::batch::BatchOptions;
use shore_wire::compress::Codec;
use shore_wire::error::ErrorCode;
use shore_wire::messages::{
    CreateTopicsRequest, CreateTopicsResponse, InitProducerIdRequest, MetadataRequest, MetadataResponse,
    ProduceResponse, produce_request::PartitionProduceData,
};

use crate::fetch::fetch_values;
use crate::harness::{Disk, Server, batch, batch_with, config, new_topic, produce_request, produced};

#[test]
fn offsets_are_consecutive_and_records_can_be_read() {
    let mut server = Server::start();
    server.create_topic("t", 2, &[]);
    assert_eq!(server.produce("t", 0, &["a", "b"]), (0, 0));
    assert_eq!(server.produce("t", 0, &["c"]), (2, 0));
    assert_eq!(server.produce("t", 1, &["d"]), (0, 0));
    assert_eq!(fetch_values(&mut server, "t", 0, 0), ["a", "b", "c"]);
    assert_eq!(fetch_values(&mut server, "t", 0, 2), ["c"]);
}

#[test]
fn invalid_produce_requests_fail_with_kafkas_codes() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[("max.message.bytes", "100")]);
    server.create_topic("__consumer_offsets", 1, &[]);
    let mut damaged = batch(&["a"]).to_vec();
    *damaged.last_mut().expect("bytes") ^= 1;
    let zstd = batch_with(BatchOptions { codec: Codec::Zstd, ..BatchOptions::default() }, &["a"]);
    let transactional = BatchOptions {
        producer_id: 5,
        producer_epoch: 0,
        base_sequence: 0,
        transactional: true,
        ..BatchOptions::default()
    };
    let cases = [
        (9, "nowhere", 0, -1, batch(&["a"]), ErrorCode::UnknownTopicOrPartition),
        (9, "t", 7, -1, batch(&["a"]), ErrorCode::UnknownTopicOrPartition),
        (9, "t", 0, 2, batch(&["a"]), ErrorCode::InvalidRequiredAcks),
        (9, "t", 0, -1, Bytes::from(damaged), ErrorCode::CorruptMessage),
        (9, "t", 0, -1, batch(&["a".repeat(200).as_str()]), ErrorCode::MessageTooLarge),
        (6, "t", 0, 1, zstd.clone(), ErrorCode::UnsupportedCompressionType),
        (7, "t", 0, 1, zstd, ErrorCode::None),
        (9, "__consumer_offsets", 0, -1, batch(&["a"]), ErrorCode::InvalidTopicException),
        (9, "t", 0, -1, batch_with(transactional, &["a"]), ErrorCode::TransactionalIdAuthorizationFailed),
        (9, "t", 0, -1, Bytes::new(), ErrorCode::InvalidRecord),
        (9, "t", 0, -1, [batch(&["a"]), batch(&["b"])].concat().into(), ErrorCode::InvalidRecord),
        // A missing partition is reported before an invalid batch.
        (9, "t", 7, -1, Bytes::new(), ErrorCode::UnknownTopicOrPartition),
    ];
    for (version, topic, partition, acks, records, error) in cases {
        let response = server.call(version, &produce_request(topic, partition, acks, records));
        assert_eq!(produced(&response).1, error.code(), "{topic} {partition} acks={acks} v{version}");
    }
}

#[test]
fn a_truncated_batch_is_rejected_before_it_reaches_the_log() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    let mut short = batch(&["a"]).to_vec();
    short[8..12].copy_from_slice(&10_i32.to_be_bytes());
    let torn = batch(&["a"]).slice(..40);
    let cases = [
        (Bytes::from(short), ErrorCode::CorruptMessage, "Record size 10 is less than the minimum record overhead (14)"),
        (torn, ErrorCode::InvalidRecord, ""),
    ];
    for (records, error, message) in cases {
        let response = server.call(9, &produce_request("t", 0, -1, records));
        let refused = &response.responses[0].partition_responses[0];
        let text = refused.error_message.as_ref().map_or("", |text| text.as_str());
        assert_eq!((refused.error_code, text, refused.log_start_offset), (error.code(), message, -1));
    }
}

#[test]
fn a_malformed_batch_fails_the_whole_request() {
    let mut server = Server::start();
    server.create_topic("t", 2, &[]);
    let mut unknown = batch(&["a"]).to_vec();
    unknown[16] = 9;
    let mut request = produce_request("t", 0, -1, batch(&["a"]));
    request.topic_data.extend(produce_request("t", 1, -1, unknown.into()).topic_data);
    let response = server.call(9, &request);
    let refused: Vec<(i16, &str)> = response
        .responses
        .iter()
        .flat_map(|topic| &topic.partition_responses)
        .map(|partition| (partition.error_code, partition.error_message.as_ref().map_or("", |text| text.as_str())))
        .collect();
    assert_eq!(refused, [(ErrorCode::CorruptMessage.code(), "Invalid magic found in record: 9"); 2]);
    assert!(fetch_values(&mut server, "t", 0, 0).is_empty());
}

#[test]
fn a_topic_without_partitions_is_left_out_of_the_response() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    let mut request = produce_request("t", 0, -1, batch(&["a"]));
    request.topic_data[0].partition_data.clear();
    assert!(server.call(9, &request).responses.is_empty());
}

#[test]
fn acks_0_gets_no_response_and_an_error_closes_the_connection() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    let conn = server.connect();
    server.send(conn, 9, &produce_request("t", 0, 0, batch(&["a"])));
    assert!(server.take_response::<ProduceResponse>(conn, 9).is_none());
    assert_eq!(fetch_values(&mut server, "t", 0, 0), ["a"]);
    server.send(conn, 9, &produce_request("nowhere", 0, 0, batch(&["a"])));
    assert!(server.closed.contains_key(&conn));
}

#[test]
fn an_acknowledgement_waits_for_the_store_and_delays_later_responses_of_its_connection() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    server.set_disk(Disk::Hangs);
    let conn = server.connect();
    server.send(conn, 9, &produce_request("t", 0, 1, batch(&["a"])));
    server.send(conn, 9, &MetadataRequest::default());
    assert!(server.take_response::<ProduceResponse>(conn, 9).is_none());
    // Consumers do not see records that a kill could lose.
    assert!(fetch_values(&mut server, "t", 0, 0).is_empty());
    server.set_disk(Disk::Works);
    let (_, response) = server.take_response::<ProduceResponse>(conn, 9).expect("a response");
    assert_eq!(produced(&response), (0, 0));
    assert!(server.take_response::<MetadataResponse>(conn, 9).is_some());
    assert_eq!(fetch_values(&mut server, "t", 0, 0), ["a"]);
}

#[test]
fn writes_are_combined_while_a_store_call_is_in_flight() {
    let mut server = Server::start();
    server.create_topic("t", 8, &[]);
    server.set_disk(Disk::Hangs);
    let before = server.writes;
    let conns: Vec<_> = (0..8).map(|_| server.connect()).collect();
    for (partition, &conn) in conns.iter().enumerate() {
        server.send(conn, 9, &produce_request("t", partition as i32, -1, batch(&["a"])));
    }
    server.set_disk(Disk::Works);
    assert_eq!(server.writes - before, 2);
    assert!(conns.iter().all(|&conn| server.take_response::<ProduceResponse>(conn, 9).is_some()));
}

#[test]
fn pipelined_produce_requests_share_a_store_call_and_complete_in_order() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    server.set_disk(Disk::Hangs);
    let before = server.writes;
    let conn = server.connect();
    let sent: Vec<i32> = (0..10).map(|_| server.send(conn, 9, &produce_request("t", 0, -1, batch(&["a"])))).collect();
    // The node rejects this request at once, but its response keeps its position in the order.
    let refused = server.send(conn, 9, &produce_request("nowhere", 0, -1, batch(&["a"])));
    assert!(server.take_response::<ProduceResponse>(conn, 9).is_none());
    server.set_disk(Disk::Works);
    assert_eq!(server.writes - before, 2);
    for (offset, id) in sent.into_iter().enumerate() {
        let (correlation_id, response) = server.take_response::<ProduceResponse>(conn, 9).expect("a response");
        assert_eq!((correlation_id, produced(&response)), (id, (offset as i64, 0)));
    }
    assert_eq!(server.take_response::<ProduceResponse>(conn, 9).expect("a response").0, refused);
}

#[test]
fn memory_durability_acknowledges_without_the_store() {
    let mut config = config();
    config.durability = Durability::Memory;
    let mut server = Server::with(config);
    server.create_topic("t", 1, &[]);
    server.set_disk(Disk::Hangs);
    assert_eq!(server.produce("t", 0, &["a"]), (0, 0));
    assert_eq!(fetch_values(&mut server, "t", 0, 0), ["a"]);
}

#[test]
fn a_slow_store_times_out_the_request_but_keeps_the_batch() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    server.set_disk(Disk::Hangs);
    let conn = server.connect();
    let mut request = produce_request("t", 0, -1, batch(&["a"]));
    request.timeout_ms = 100;
    server.send(conn, 9, &request);
    server.advance(Duration::from_millis(150));
    let (_, response) = server.take_response::<ProduceResponse>(conn, 9).expect("a response");
    assert_eq!(produced(&response).1, ErrorCode::RequestTimedOut.code());
    server.set_disk(Disk::Works);
    assert_eq!(fetch_values(&mut server, "t", 0, 0), ["a"]);
}

#[test]
fn a_disk_failure_is_a_storage_error_until_the_disk_works_again() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    assert_eq!(server.produce("t", 0, &["kept"]), (0, 0));
    server.set_disk(Disk::Fails);
    assert_eq!(server.produce("t", 0, &["lost"]).1, ErrorCode::KafkaStorageError.code());
    let conn = server.connect();
    server.send(conn, 9, &produce_request("t", 0, -1, batch(&["lost too"])));
    server.advance(Duration::from_secs(2));
    let (_, response) = server.take_response::<ProduceResponse>(conn, 9).expect("a response");
    assert_eq!(produced(&response).1, ErrorCode::KafkaStorageError.code());
    let mut create = CreateTopicsRequest::default();
    create.topics = vec![new_topic("u")];
    server.send(conn, 7, &create);
    server.advance(Duration::from_secs(1));
    let (_, refused) = server.take_response::<CreateTopicsResponse>(conn, 7).expect("a response");
    assert_eq!(refused.topics[0].error_code, ErrorCode::KafkaStorageError.code());
    assert_eq!(fetch_values(&mut server, "t", 0, 0), ["kept"]);
    server.set_disk(Disk::Works);
    server.advance(Duration::from_secs(2));
    assert_eq!(server.produce("t", 0, &["again"]), (1, 0));
    assert_eq!(server.create_topic("u", 1, &[]).topics[0].error_code, 0);
    let mut server = server.crash();
    assert_eq!(fetch_values(&mut server, "t", 0, 0), ["kept", "again"]);
    assert_eq!(server.metadata(9, None).topics.len(), 2);
}

#[test]
fn idempotent_retries_are_deduplicated_and_sequence_gaps_are_rejected() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    let mut init = InitProducerIdRequest::default();
    init.transactional_id = None;
    init.producer_id = -1;
    init.producer_epoch = -1;
    let first = server.call(4, &init);
    let second = server.call(4, &init);
    assert_eq!((first.error_code, first.producer_id, first.producer_epoch), (0, 0, 0));
    assert_eq!(second.producer_id, 1);
    let send = |server: &mut Server, base_sequence| {
        let options = BatchOptions {
            producer_id: first.producer_id,
            producer_epoch: 0,
            base_sequence,
            ..BatchOptions::default()
        };
        produced(&server.call(9, &produce_request("t", 0, -1, batch_with(options, &["a", "b"]))))
    };
    assert_eq!(send(&mut server, 0), (0, 0));
    assert_eq!(send(&mut server, 2), (2, 0));
    assert_eq!(send(&mut server, 0), (0, 0));
    assert_eq!(send(&mut server, 9).1, ErrorCode::OutOfOrderSequenceNumber.code());
    let mut server = server.crash();
    assert_eq!(send(&mut server, 2), (2, 0));
    assert_eq!(send(&mut server, 4), (4, 0));
    // A restart skips the rest of the block of producer ids.
    assert!(server.call(4, &init).producer_id >= 1000);
}

#[test]
fn a_request_for_hundreds_of_partitions_is_one_store_call() {
    let mut server = Server::start();
    server.create_topic("t", 500, &[]);
    let mut request = produce_request("t", 0, -1, batch(&["a"]));
    request.topic_data[0].partition_data = (0..500)
        .map(|index| {
            let mut data = PartitionProduceData::default();
            data.index = index;
            data.records = Some(batch(&["a"]));
            data
        })
        .collect();
    let before = server.writes;
    let response = server.call(9, &request);
    assert_eq!(response.responses[0].partition_responses.len(), 500);
    assert!(response.responses[0].partition_responses.iter().all(|partition| partition.error_code == 0));
    assert_eq!(server.writes - before, 1);
}

#[test]
fn a_disconnect_drops_the_response_but_keeps_the_batch() {
    let mut server = Server::start();
    server.create_topic("t", 1, &[]);
    server.set_disk(Disk::Hangs);
    let conn = server.connect();
    server.send(conn, 9, &produce_request("t", 0, -1, batch(&["a"])));
    server.input(Input::Disconnected { conn });
    server.set_disk(Disk::Works);
    assert!(server.take_response::<ProduceResponse>(conn, 9).is_none());
    assert_eq!(fetch_values(&mut server, "t", 0, 0), ["a"]);
}
