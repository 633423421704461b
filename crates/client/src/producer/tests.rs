//! A producer with a scripted broker: which requests the producer sends, and how it handles each error.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use core::time::Duration;
use shore_base::{ConnId, Instant};
use shore_wire::api::ApiKey;
use shore_wire::batch::BatchView;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{Frame, decode_request, decode_request_head, encode_response};
use shore_wire::message;
use shore_wire::messages::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnTopicResult,
};
use shore_wire::messages::api_versions_response::{ApiVersion, FinalizedFeatureKey};
use shore_wire::messages::find_coordinator_response::Coordinator;
use shore_wire::messages::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use shore_wire::messages::produce_response::{PartitionProduceResponse, TopicProduceResponse};
use shore_wire::messages::txn_offset_commit_response::{
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use shore_wire::messages::*;
use shore_wire::security::Password;
use shore_wire::security::sasl::Mechanism;

use super::*;
use crate::consumer::GroupMetadata;

/// A producer and a broker that leads both partitions of topic `t`.
struct Fixture {
    producer: Producer,
    now: Instant,
    transaction_version: i16,
    /// Errors for the next requests, by API key. Without an entry, a request succeeds.
    errors: BTreeMap<i16, VecDeque<ErrorCode>>,
    /// All requests except ApiVersions and Metadata, as `name version`.
    requests: Vec<String>,
    events: Vec<ProducerEvent>,
    /// Partition, epoch and sequence number of all received batches, in order.
    sequences: Vec<(i32, i16, i32)>,
    /// The offsets of all TxnOffsetCommit requests, in order.
    offsets: Vec<i64>,
    epoch: i16,
}

impl Fixture {
    fn new(transaction_version: i16, config: ProducerConfig) -> Self {
        let bootstrap = vec![("b".to_owned(), 1)];
        let config = ProducerConfig { client: crate::ClientConfig { bootstrap, ..config.client }, ..config };
        Self {
            producer: Producer::new(config),
            now: Instant::ZERO,
            transaction_version,
            errors: BTreeMap::new(),
            requests: Vec::new(),
            events: Vec::new(),
            sequences: Vec::new(),
            epoch: -1,
            offsets: Vec::new(),
        }
    }

    fn transactional(transaction_version: i16) -> Self {
        let config = ProducerConfig { transactional_id: Some("bank".into()), ..ProducerConfig::default() };
        let mut fixture = Self::new(transaction_version, config);
        fixture.producer.init_transactions(fixture.now).expect("the producer is new");
        fixture.settle();
        fixture.expect_result(TransactionCall::Init, Ok(()));
        fixture.requests.clear();
        fixture
    }

    fn fail_next(&mut self, api: ApiKey, error: ErrorCode) {
        self.errors.entry(api.key()).or_default().push_back(error);
    }

    fn send(&mut self, partition: i32) {
        let record = Record { partition: Some(partition), value: Some(Bytes::from_static(b"x")), ..Record::default() };
        self.producer.send(self.now, "t", record).expect("the record is accepted");
    }

    /// Runs everything that is due within one minute of the call. Later timers stay pending.
    fn settle(&mut self) {
        let end = self.now + Duration::from_secs(60);
        loop {
            while let Some(output) = self.producer.poll() {
                match output {
                    Output::Dial { conn, .. } => self.producer.handle(self.now, Input::Connected { conn }),
                    Output::Send { conn, frame } => self.respond(conn, &frame),
                    Output::Disconnect { .. } => {}
                    Output::Event(event) => self.events.push(event),
                }
            }
            match self.producer.next_wake() {
                Some((due, _)) if due <= end => {
                    self.now = self.now.max(due);
                    self.producer.handle(self.now, Input::Wake);
                }
                _ => return,
            }
        }
    }

    /// Takes the errors of the failed records.
    fn failures(&mut self) -> Vec<ClientError> {
        let error = |event| if let ProducerEvent::Failed { error, .. } = event { Some(error) } else { None };
        self.events.drain(..).filter_map(error).collect()
    }

    /// Takes the requests that the producer has written, without responding to them.
    fn written(&mut self) -> Vec<(ConnId, Frame)> {
        let outputs = core::iter::from_fn(|| self.producer.poll());
        outputs
            .filter_map(|output| if let Output::Send { conn, frame } = output { Some((conn, frame)) } else { None })
            .collect()
    }

    fn set_password(&mut self, password: &str) {
        let password = Password::new(password);
        self.producer.set_credentials(Credentials { mechanism: Mechanism::Plain, username: "alice".into(), password });
    }

    fn expect_result(&mut self, call: TransactionCall, expected: Result<(), ClientError>) {
        let event = self.events.iter().position(|event| matches!(event, ProducerEvent::Transaction { .. }));
        let event = event.map(|index| self.events.remove(index));
        assert_eq!(event, Some(ProducerEvent::Transaction { call, result: expected }), "requests: {:?}", self.requests);
    }

    fn respond(&mut self, conn: ConnId, frame: &Frame) {
        let (head, body) = decode_request_head(&frame.body()).expect("our own frame");
        let api = ApiKey::from_key(head.api_key).expect("a known api");
        let version = head.api_version;
        let is_discovery = matches!(api, ApiKey::ApiVersions | ApiKey::Metadata);
        if !is_discovery {
            self.requests.push(format!("{} {version}", api.name()));
        }
        let code = self.errors.get_mut(&api.key()).and_then(VecDeque::pop_front).map_or(0, ErrorCode::code);
        let id = head.correlation_id;
        let response = match api {
            ApiKey::ApiVersions => encode_response(id, version, &self.api_versions()),
            ApiKey::Metadata => encode_response(id, version, &metadata(code)),
            ApiKey::SaslHandshake => {
                encode_response(id, version, &message!(SaslHandshakeResponse { error_code: code }))
            }
            ApiKey::SaslAuthenticate => {
                let request = decode_request::<SaslAuthenticateRequest>(body, version).expect("our own request");
                let response = match request.auth_bytes.ends_with(b"\0right") {
                    true => message!(SaslAuthenticateResponse { session_lifetime_ms: 100_000 }),
                    false => message!(SaslAuthenticateResponse {
                        error_code: ErrorCode::SaslAuthenticationFailed.code(),
                        error_message: Some("wrong".into()),
                    }),
                };
                encode_response(id, version, &response)
            }
            ApiKey::FindCoordinator => {
                let mut response = FindCoordinatorResponse::default();
                let mut coordinator = Coordinator::default();
                coordinator.node_id = 1;
                coordinator.error_code = code;
                response.coordinators.push(coordinator);
                encode_response(id, version, &response)
            }
            ApiKey::InitProducerId => {
                self.epoch += i16::from(code == 0);
                let mut response = InitProducerIdResponse::default();
                response.error_code = code;
                response.producer_id = 7;
                response.producer_epoch = self.epoch;
                encode_response(id, version, &response)
            }
            ApiKey::AddPartitionsToTxn => encode_response(id, version, &partitions_added(body, version, code)),
            ApiKey::AddOffsetsToTxn => {
                let mut response = AddOffsetsToTxnResponse::default();
                response.error_code = code;
                encode_response(id, version, &response)
            }
            ApiKey::TxnOffsetCommit => {
                let request = decode_request::<TxnOffsetCommitRequest>(body, version).expect("our own request");
                let partitions = request.topics.iter().flat_map(|topic| &topic.partitions);
                self.offsets.extend(partitions.map(|partition| partition.committed_offset));
                let mut response = TxnOffsetCommitResponse::default();
                let mut topic = TxnOffsetCommitResponseTopic::default();
                let mut partition = TxnOffsetCommitResponsePartition::default();
                partition.error_code = code;
                topic.name = StrBytes::from("in");
                topic.partitions.push(partition);
                response.topics.push(topic);
                encode_response(id, version, &response)
            }
            ApiKey::EndTxn => {
                let mut response = EndTxnResponse::default();
                response.error_code = code;
                if version >= 5 && code == 0 {
                    self.epoch += 1;
                    response.producer_id = 7;
                    response.producer_epoch = self.epoch;
                }
                encode_response(id, version, &response)
            }
            ApiKey::Produce => encode_response(id, version, &self.handle_produce(body, version, code)),
            other => panic!("unexpected request {}", other.name()),
        };
        let frame = response.expect("the response encodes").body();
        self.producer.handle(self.now, Input::Response { conn, frame });
    }

    fn api_versions(&self) -> ApiVersionsResponse {
        let mut response = ApiVersionsResponse::default();
        for api in ApiKey::ALL {
            let mut version = ApiVersion::default();
            version.api_key = api.key();
            version.max_version = 30;
            response.api_keys.push(version);
        }
        let mut feature = FinalizedFeatureKey::default();
        feature.name = StrBytes::from("transaction.version");
        feature.max_version_level = self.transaction_version;
        response.finalized_features.push(feature);
        response.finalized_features_epoch = 1;
        response
    }

    fn handle_produce(&mut self, body: Bytes, version: i16, code: i16) -> ProduceResponse {
        let request = decode_request::<ProduceRequest>(body, version).expect("our own request");
        let mut response = ProduceResponse::default();
        for data in request.topic_data {
            let mut topic = TopicProduceResponse::default();
            topic.name = data.name;
            topic.topic_id = data.topic_id;
            for partition in data.partition_data {
                let records = partition.records.unwrap_or_default();
                let batch = BatchView::parse(&records).expect("a batch");
                self.sequences.push((partition.index, batch.producer_epoch(), batch.base_sequence()));
                let mut result = PartitionProduceResponse::default();
                result.index = partition.index;
                result.error_code = code;
                result.base_offset = if code == 0 { self.sequences.len() as i64 } else { -1 };
                topic.partition_responses.push(result);
            }
            response.responses.push(topic);
        }
        response
    }
}

fn metadata(topic_error: i16) -> MetadataResponse {
    let mut response = MetadataResponse::default();
    let mut broker = MetadataResponseBroker::default();
    broker.node_id = 1;
    broker.host = StrBytes::from("b");
    broker.port = 1;
    response.brokers.push(broker);
    let mut topic = MetadataResponseTopic::default();
    topic.name = Some(StrBytes::from("t"));
    topic.topic_id = Uuid::from_bytes([7; 16]);
    topic.error_code = topic_error;
    for index in 0..2 {
        let mut partition = MetadataResponsePartition::default();
        partition.partition_index = index;
        partition.leader_id = 1;
        partition.leader_epoch = 0;
        topic.partitions.push(partition);
    }
    response.topics.push(topic);
    response
}

fn partitions_added(body: Bytes, version: i16, code: i16) -> AddPartitionsToTxnResponse {
    let request = decode_request::<AddPartitionsToTxnRequest>(body, version).expect("our own request");
    let mut response = AddPartitionsToTxnResponse::default();
    for topic in request.v3_and_below_topics {
        let mut result = AddPartitionsToTxnTopicResult::default();
        result.name = topic.name;
        for index in topic.partitions {
            let mut partition = AddPartitionsToTxnPartitionResult::default();
            partition.partition_index = index;
            partition.partition_error_code = code;
            result.results_by_partition.push(partition);
        }
        response.results_by_topic_v3_and_below.push(result);
    }
    response
}

fn group() -> GroupMetadata {
    GroupMetadata { group_id: "g".into(), generation: 3, member_id: "m".into(), instance_id: None }
}

const COMMIT: TransactionCall = TransactionCall::Commit;
const ABORT: TransactionCall = TransactionCall::Abort;

/// Runs a transaction that sends a record, commits an offset, and is committed.
fn transaction(fixture: &mut Fixture) {
    fixture.producer.begin_transaction(fixture.now).expect("the producer is ready");
    fixture.send(0);
    fixture.settle();
    let offsets = vec![(TopicPartition::new("in", 0), 5)];
    fixture.producer.send_offsets_to_transaction(fixture.now, offsets, group()).expect("a transaction is open");
    fixture.settle();
    fixture.expect_result(TransactionCall::SendOffsets, Ok(()));
    fixture.producer.commit_transaction(fixture.now).expect("a transaction is open");
    fixture.settle();
    fixture.expect_result(COMMIT, Ok(()));
}

#[test]
fn the_offsets_of_an_aborted_transaction_do_not_pass_to_the_next_one() {
    let mut fixture = Fixture::transactional(1);
    fixture.fail_next(ApiKey::AddOffsetsToTxn, ErrorCode::GroupAuthorizationFailed);
    fixture.producer.begin_transaction(fixture.now).expect("the producer is ready");
    let offsets = vec![(TopicPartition::new("in", 1), 99)];
    fixture.producer.send_offsets_to_transaction(fixture.now, offsets, group()).expect("a transaction is open");
    fixture.settle();
    fixture.producer.abort_transaction(fixture.now).expect("the error is abortable");
    fixture.settle();
    fixture.events.clear();
    transaction(&mut fixture);
    assert_eq!(fixture.offsets, [5]);
}

#[test]
fn before_version_2_the_producer_adds_partitions_and_keeps_its_epoch() {
    let mut fixture = Fixture::transactional(1);
    transaction(&mut fixture);
    let requests = [
        "AddPartitionsToTxn 3",
        "Produce 11",
        "AddOffsetsToTxn 4",
        "FindCoordinator 6",
        "TxnOffsetCommit 4",
        "EndTxn 4",
    ];
    assert_eq!(fixture.requests, requests);
    transaction(&mut fixture);
    assert_eq!(fixture.sequences, [(0, 0, 0), (0, 0, 1)]);
}

#[test]
fn with_version_2_brokers_add_partitions_and_each_transaction_bumps_the_epoch() {
    let mut fixture = Fixture::transactional(2);
    transaction(&mut fixture);
    assert_eq!(fixture.requests, ["Produce 13", "FindCoordinator 6", "TxnOffsetCommit 5", "EndTxn 5"]);
    transaction(&mut fixture);
    assert_eq!(fixture.sequences, [(0, 0, 0), (0, 1, 0)]);
}

#[test]
fn an_empty_transaction_sends_no_requests() {
    for version in [1, 2] {
        let mut fixture = Fixture::transactional(version);
        fixture.producer.begin_transaction(fixture.now).expect("the producer is ready");
        fixture.producer.commit_transaction(fixture.now).expect("a transaction is open");
        fixture.settle();
        fixture.expect_result(COMMIT, Ok(()));
        assert_eq!(fixture.requests, [""; 0]);
    }
}

#[test]
fn calls_in_the_wrong_state_are_rejected() {
    let mut fixture = Fixture::transactional(2);
    assert_eq!(fixture.producer.commit_transaction(fixture.now), Err(TransactionError::State("ready")));
    let rejected = fixture.producer.send(fixture.now, "t", Record::default());
    assert_eq!(rejected, Err(SendError::Transaction(TransactionError::State("ready"))));
    fixture.producer.begin_transaction(fixture.now).expect("the producer is ready");
    assert_eq!(fixture.producer.begin_transaction(fixture.now), Err(TransactionError::State("in a transaction")));
    fixture.producer.commit_transaction(fixture.now).expect("a transaction is open");
    assert_eq!(fixture.producer.abort_transaction(fixture.now), Err(TransactionError::Busy(COMMIT)));
    let mut plain = Fixture::new(2, ProducerConfig::default());
    assert_eq!(plain.producer.init_transactions(plain.now), Err(TransactionError::NotTransactional));
}

/// The state after one request of a transaction has failed with an error.
#[test]
fn errors_are_retried_abortable_or_fatal_as_in_java() {
    use ApiKey::*;
    use ErrorCode::*;
    const READY: &str = "ready";
    const ABORTABLE: &str = "waiting for an abort";
    const FATAL: &str = "failed";
    let cases = [
        (InitProducerId, CoordinatorNotAvailable, READY),
        (InitProducerId, NotCoordinator, READY),
        (InitProducerId, ConcurrentTransactions, READY),
        (InitProducerId, CoordinatorLoadInProgress, READY),
        (InitProducerId, ProducerFenced, FATAL),
        (InitProducerId, InvalidProducerEpoch, FATAL),
        (InitProducerId, InvalidTransactionTimeout, FATAL),
        (InitProducerId, TransactionalIdAuthorizationFailed, "uninitialized"),
        (FindCoordinator, CoordinatorNotAvailable, READY),
        (FindCoordinator, TransactionalIdAuthorizationFailed, FATAL),
        (AddPartitionsToTxn, ConcurrentTransactions, READY),
        (AddPartitionsToTxn, NotCoordinator, READY),
        (AddPartitionsToTxn, UnknownTopicOrPartition, READY),
        (AddPartitionsToTxn, ProducerFenced, FATAL),
        (AddPartitionsToTxn, InvalidTxnState, FATAL),
        (AddPartitionsToTxn, InvalidProducerIdMapping, FATAL),
        (AddPartitionsToTxn, TopicAuthorizationFailed, ABORTABLE),
        (AddPartitionsToTxn, UnknownProducerId, ABORTABLE),
        (AddPartitionsToTxn, TransactionAbortable, ABORTABLE),
        (AddOffsetsToTxn, ConcurrentTransactions, READY),
        (AddOffsetsToTxn, GroupAuthorizationFailed, ABORTABLE),
        (AddOffsetsToTxn, UnknownProducerId, ABORTABLE),
        (AddOffsetsToTxn, InvalidProducerEpoch, FATAL),
        (TxnOffsetCommit, UnknownTopicOrPartition, READY),
        (TxnOffsetCommit, NotCoordinator, READY),
        (TxnOffsetCommit, RequestTimedOut, READY),
        (TxnOffsetCommit, IllegalGeneration, ABORTABLE),
        (TxnOffsetCommit, UnknownMemberId, ABORTABLE),
        (TxnOffsetCommit, FencedInstanceId, ABORTABLE),
        (TxnOffsetCommit, ProducerFenced, FATAL),
        (TxnOffsetCommit, InvalidTxnState, FATAL),
        (Produce, ConcurrentTransactions, READY),
        (Produce, NotLeaderOrFollower, READY),
        (Produce, InvalidProducerEpoch, ABORTABLE),
        (Produce, InvalidTxnState, ABORTABLE),
        (Produce, OutOfOrderSequenceNumber, ABORTABLE),
        (Produce, InvalidRecord, ABORTABLE),
        (Produce, TransactionAbortable, ABORTABLE),
        (Produce, ProducerFenced, FATAL),
        (Produce, InvalidProducerIdMapping, FATAL),
        (EndTxn, ConcurrentTransactions, READY),
        (EndTxn, CoordinatorLoadInProgress, READY),
        (EndTxn, TransactionAbortable, ABORTABLE),
        (EndTxn, UnknownProducerId, ABORTABLE),
        (EndTxn, InvalidTxnState, FATAL),
        (EndTxn, ProducerFenced, FATAL),
        (EndTxn, InvalidProducerEpoch, FATAL),
    ];
    for (api, error, expected) in cases {
        let config = ProducerConfig { transactional_id: Some("bank".into()), ..ProducerConfig::default() };
        // With version 1, the producer sends all kinds of requests.
        let mut fixture = Fixture::new(1, config);
        fixture.fail_next(api, error);
        let _ = fixture.producer.init_transactions(fixture.now);
        fixture.settle();
        if fixture.producer.begin_transaction(fixture.now).is_ok() {
            fixture.send(0);
            fixture.settle();
            let offsets = vec![(TopicPartition::new("in", 0), 5)];
            let _ = fixture.producer.send_offsets_to_transaction(fixture.now, offsets, group());
            fixture.settle();
            let _ = fixture.producer.commit_transaction(fixture.now);
            fixture.settle();
        }
        let state = fixture.producer.transaction_state().expect("the producer is transactional").clone();
        assert_eq!(state.name(), expected, "{} {}: {:?}", api.name(), error.name(), fixture.requests);
        if expected == ABORTABLE {
            fixture.producer.abort_transaction(fixture.now).expect("the transaction can be aborted");
            fixture.settle();
            let state = fixture.producer.transaction_state().expect("the producer is transactional").name();
            assert_eq!(state, READY, "{} {}: aborted: {:?}", api.name(), error.name(), fixture.requests);
            fixture.events.clear();
            transaction(&mut fixture);
        }
        let transactions = fixture.producer.transactions.as_ref().expect("the producer is transactional");
        assert_eq!(transactions.call, Option::None, "{} {}", api.name(), error.name());
    }
}

#[test]
fn an_abort_after_a_failure_sends_init_producer_id_only_before_version_2() {
    for (version, expects_init) in [(1, true), (2, false)] {
        let mut fixture = Fixture::transactional(version);
        fixture.fail_next(ApiKey::Produce, ErrorCode::InvalidRecord);
        fixture.producer.begin_transaction(fixture.now).expect("the producer is ready");
        fixture.send(0);
        fixture.settle();
        fixture.producer.abort_transaction(fixture.now).expect("the transaction can be aborted");
        fixture.settle();
        fixture.expect_result(ABORT, Ok(()));
        let has_sent_init = fixture.requests.iter().any(|request| request.starts_with("InitProducerId"));
        assert_eq!(has_sent_init, expects_init, "{:?}", fixture.requests);
        transaction(&mut fixture);
        assert_eq!(fixture.sequences.last(), Some(&(0, 1, 0)), "sequence numbers restart with the next transaction");
    }
}

#[test]
fn the_first_partition_is_retried_after_20_ms_while_the_previous_transaction_ends() {
    let mut fixture = Fixture::transactional(1);
    transaction(&mut fixture);
    fixture.requests.clear();
    fixture.fail_next(ApiKey::AddPartitionsToTxn, ErrorCode::ConcurrentTransactions);
    fixture.producer.begin_transaction(fixture.now).expect("the producer is ready");
    let before = fixture.now;
    fixture.send(0);
    fixture.producer.flush(fixture.now);
    for _ in 0..20 {
        while let Some(output) = fixture.producer.poll() {
            if let Output::Send { conn, frame } = output {
                fixture.respond(conn, &frame);
            }
        }
        if fixture.requests.len() > 1 {
            break;
        }
        let (due, _) = fixture.producer.next_wake().expect("a retry is scheduled");
        fixture.now = fixture.now.max(due);
        fixture.producer.handle(fixture.now, Input::Wake);
    }
    assert_eq!(fixture.requests[..2], ["AddPartitionsToTxn 3", "AddPartitionsToTxn 3"]);
    assert_eq!(fixture.now.since(before), Duration::from_millis(20));
}

#[test]
fn closing_a_producer_aborts_its_transaction() {
    let mut fixture = Fixture::transactional(2);
    fixture.producer.begin_transaction(fixture.now).expect("the producer is ready");
    fixture.send(0);
    fixture.producer.close(fixture.now);
    fixture.settle();
    assert!(fixture.producer.is_closed());
    fixture.expect_result(ABORT, Ok(()));
}

#[test]
fn a_record_for_an_invalid_topic_fails_with_the_first_metadata() {
    let mut fixture = Fixture::new(2, ProducerConfig::default());
    fixture.fail_next(ApiKey::Metadata, ErrorCode::InvalidTopicException);
    fixture.send(0);
    fixture.settle();
    let [ProducerEvent::Failed { error, .. }] = &fixture.events[..] else { panic!("{:?}", fixture.events) };
    assert_eq!(error.code(), Some(ErrorCode::InvalidTopicException));
}

#[test]
fn an_idempotent_producer_bumps_its_epoch_after_a_rejected_batch() {
    let mut fixture = Fixture::new(2, ProducerConfig::default());
    fixture.fail_next(ApiKey::Produce, ErrorCode::InvalidRecord);
    for _ in 0..2 {
        fixture.send(0);
        fixture.send(1);
        fixture.settle();
    }
    // The first batches of both partitions were in one request, which was rejected.
    assert_eq!(fixture.sequences, [(0, 0, 0), (1, 0, 0), (0, 1, 0), (1, 1, 0)]);
    let failed = |event: &&ProducerEvent| matches!(event, ProducerEvent::Failed { .. });
    assert_eq!(fixture.events.iter().filter(failed).count(), 2);
}

#[test]
fn a_batch_with_a_lost_response_keeps_its_sequence_number_when_another_partition_bumps_the_epoch() {
    let mut fixture = Fixture::new(2, ProducerConfig::default());
    fixture.send(1);
    fixture.settle();
    // The response to the next batch of partition 1 is lost. The batch of partition 0 is rejected with a non-retriable
    // error.
    fixture.fail_next(ApiKey::Produce, ErrorCode::NetworkException);
    fixture.fail_next(ApiKey::Produce, ErrorCode::InvalidRecord);
    fixture.send(1);
    fixture.producer.flush(fixture.now);
    while let Some(output) = fixture.producer.poll() {
        if let Output::Send { conn, frame } = output {
            fixture.respond(conn, &frame);
        }
    }
    fixture.send(0);
    fixture.settle();
    fixture.send(1);
    fixture.settle();
    // The batch may already be in the log. With a new epoch it would be duplicated.
    assert_eq!(fixture.sequences, [(1, 0, 0), (1, 0, 1), (0, 0, 0), (1, 0, 1), (1, 1, 0)]);
}

fn wrong_password() -> ClientError {
    ClientError::Authentication { code: Some(ErrorCode::SaslAuthenticationFailed.code()), message: "wrong".into() }
}

#[test]
fn a_failed_login_fails_the_records_and_is_repeated_only_for_new_ones() {
    let mut fixture = Fixture::new(2, ProducerConfig::default());
    fixture.set_password("wrong");
    fixture.send(0);
    fixture.settle();
    assert_eq!(fixture.failures(), [wrong_password()]);
    assert_eq!(fixture.requests, ["SaslHandshake 1", "SaslAuthenticate 1"]);
    assert_eq!(fixture.producer.next_wake(), None);
    fixture.set_password("right");
    fixture.send(0);
    fixture.settle();
    assert!(matches!(fixture.events[..], [ProducerEvent::Delivered { .. }]), "{:?}", fixture.events);
}

#[test]
fn a_failed_tls_handshake_fails_the_records() {
    let mut fixture = Fixture::new(2, ProducerConfig::default());
    fixture.send(0);
    let Some(Output::Dial { conn, .. }) = fixture.producer.poll() else { panic!("the producer connects") };
    fixture.producer.handle(fixture.now, Input::Refused { conn, reason: "unknown issuer".into() });
    fixture.settle();
    assert_eq!(fixture.failures(), [ClientError::Authentication { code: None, message: "unknown issuer".into() }]);
}

#[test]
fn transactions_can_be_initialized_again_after_a_failed_login() {
    let config = ProducerConfig { transactional_id: Some("bank".into()), ..ProducerConfig::default() };
    let mut fixture = Fixture::new(2, config);
    for (password, result) in [("wrong", Err(wrong_password())), ("right", Ok(()))] {
        fixture.set_password(password);
        fixture.producer.init_transactions(fixture.now).expect("the producer is uninitialized");
        fixture.settle();
        fixture.expect_result(TransactionCall::Init, result);
    }
}

#[test]
fn a_re_authentication_holds_new_requests_and_delivers_earlier_responses() {
    let mut fixture = Fixture::new(2, ProducerConfig { linger: Duration::ZERO, ..ProducerConfig::default() });
    fixture.set_password("right");
    fixture.send(0);
    fixture.settle();
    fixture.requests.clear();
    fixture.events.clear();
    let mut written = Vec::new();
    // The session lasts 100 seconds.
    for (seconds, count) in [(84, 1), (96, 2), (97, 2)] {
        fixture.now = Instant::from_millis(seconds * 1_000);
        fixture.send(0);
        written.extend(fixture.written());
        assert_eq!(written.len(), count, "after {seconds} s");
    }
    for (conn, frame) in written {
        fixture.respond(conn, &frame);
    }
    fixture.settle();
    assert_eq!(fixture.requests, ["Produce 13", "SaslHandshake 1", "SaslAuthenticate 1", "Produce 13", "Produce 13"]);
    assert_eq!(fixture.events.iter().filter(|event| matches!(event, ProducerEvent::Delivered { .. })).count(), 3);
}

#[test]
fn a_denial_fails_the_records_at_once_and_later_ones_are_delivered() {
    for (api, code) in [
        (ApiKey::Metadata, ErrorCode::TopicAuthorizationFailed),
        (ApiKey::InitProducerId, ErrorCode::ClusterAuthorizationFailed),
        (ApiKey::Produce, ErrorCode::TopicAuthorizationFailed),
    ] {
        let mut fixture = Fixture::new(2, ProducerConfig::default());
        fixture.fail_next(api, code);
        fixture.send(0);
        fixture.settle();
        assert_eq!(fixture.failures(), [ClientError::Broker(code)], "{api:?}");
        fixture.send(0);
        fixture.settle();
        assert!(matches!(fixture.events[..], [ProducerEvent::Delivered { .. }]), "{api:?}: {:?}", fixture.events);
    }
}
