//! Tests of the checker: every invariant must report violations, and accept valid behaviour.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use shore_base::{ConnId, Instant, NodeId, Uuid, WallTime};
use shore_broker::event::Event as NodeEvent;
use shore_broker::group::{GroupEvent, GroupView, MemberView, OffsetView, RemovalReason, StateName};
use shore_broker::txn::{TransactionState, TxnEvent};
use shore_broker::view::{BrokerView, LogView, PartitionView, ProducerView, TopicView};
use shore_broker::{Node, NodeView};
use shore_check::{Checker, ReadRecords};
use shore_client::TopicPartition;
use shore_client::consumer::protocol::{Subscription, encode_assignment};
use shore_log::BatchHeader;
use shore_sim::testing::node_config;
use shore_sim::{ActorEvent, ActorId, Event, EventId, EventKind};
use shore_wire::api::ApiKey;
use shore_wire::batch::{BatchBuilder, BatchOptions, ControlKind, end_transaction_marker};
use shore_wire::error::ErrorCode;
use shore_wire::frame::{encode_request, encode_response};
use shore_wire::messages::delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult};
use shore_wire::messages::fetch_request::{FetchPartition, FetchTopic};
use shore_wire::messages::fetch_response::{AbortedTransaction, FetchableTopicResponse, PartitionData};
use shore_wire::messages::join_group_request::JoinGroupRequestProtocol;
use shore_wire::messages::metadata_response::{MetadataResponsePartition, MetadataResponseTopic};
use shore_wire::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use shore_wire::messages::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use shore_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
use shore_wire::messages::produce_response::{PartitionProduceResponse, TopicProduceResponse};
use shore_wire::messages::sync_group_request::SyncGroupRequestAssignment;
use shore_wire::messages::{
    DeleteRecordsRequest, DeleteRecordsResponse, EndTxnRequest, EndTxnResponse, FetchRequest, FetchResponse,
    HeartbeatRequest, HeartbeatResponse, InitProducerIdRequest, InitProducerIdResponse, JoinGroupRequest,
    JoinGroupResponse, KafkaRequest, KafkaResponse, LeaveGroupRequest, MetadataRequest, MetadataResponse,
    OffsetCommitRequest, OffsetCommitResponse, ProduceRequest, ProduceResponse, SyncGroupRequest, SyncGroupResponse,
};
use std::collections::{BTreeMap, BTreeSet};

const CONN: ConnId = ConnId(7);
const NODE: NodeId = NodeId(1);

/// Sends synthetic events to a checker, as if a cluster had the topic `t` with one partition and the group `g`.
#[derive(Default)]
struct Fixture {
    checker: Checker,
    now: Instant,
    correlation_id: i32,
}

impl Fixture {
    fn advance(&mut self, seconds: u64) {
        self.now = self.now + Duration::from_secs(seconds);
    }

    fn observe(&mut self, kind: EventKind) {
        self.checker.observe(&Event { id: EventId(0), at: self.now, cause: None, kind });
    }

    /// An action in its text form.
    fn act(&mut self, action: &str) {
        let action: shore_sim::Action = action.parse().expect("the action is valid");
        self.observe(EventKind::Acted(std::sync::Arc::new(action)));
    }

    fn observe_node(&mut self, event: NodeEvent) {
        self.observe(EventKind::Node { node: NODE, event });
    }

    fn send_request<M: KafkaRequest>(&mut self, version: i16, request: &M) {
        self.correlation_id += 1;
        let frame = encode_request(self.correlation_id, None, version, request).expect("encodes").body();
        self.observe(EventKind::Connected {
            conn: CONN,
            node: NODE,
            from: None,
            host: String::new(),
            is_of_user: false,
        });
        self.observe(EventKind::Request { conn: CONN, frame });
    }

    fn send_response<M: KafkaResponse>(&mut self, version: i16, response: &M) {
        let frame = encode_response(self.correlation_id, version, response).expect("encodes");
        self.observe(EventKind::Response { conn: CONN, frame });
    }

    /// The node creates the topic `t`.
    fn create_topic(&mut self, id: u8) {
        self.observe_node(NodeEvent::TopicCreated { topic: "t".into(), id: Uuid([id; 16]), partitions: 1 });
    }

    /// Ends the run. An auditor read these records of `t-0`, and the group `g` has no lag.
    fn finish(&mut self, read: &[(i64, &'static str)]) {
        let log: BTreeMap<i64, Bytes> = read.iter().map(|(offset, value)| (*offset, Bytes::from(*value))).collect();
        let finished = [("g".to_owned(), BTreeSet::from(["t".to_owned()]))];
        let read = ReadRecords::from([(("t".to_owned(), 0), log)]);
        self.checker.finish(self.now, &read, &read, &finished);
    }

    fn check_node(&mut self, view: &NodeView) {
        let wall = WallTime::from_millis(1_700_000_000_000).at(self.now);
        self.checker.check_node(self.now, wall, view);
    }

    /// The numbers of the invariants that were broken.
    fn broken_invariants(&self) -> Vec<&str> {
        self.checker.violations().iter().filter_map(|violation| violation.invariant.split(':').next()).collect()
    }
}

/// A message with default values, except those that `change` sets.
fn with<M: Default>(change: impl FnOnce(&mut M)) -> M {
    let mut message = M::default();
    change(&mut message);
    message
}

fn batch() -> Bytes {
    let mut batch = BatchBuilder::new(BatchOptions::default());
    batch.append(1, None, Some(b"value"), []);
    batch.finish()
}

fn appended(last_offset: i64) -> NodeEvent {
    NodeEvent::Appended {
        topic: "t".into(),
        partition: 0,
        base_offset: last_offset,
        last_offset,
        bytes: 70,
        request: None,
        sent: Default::default(),
    }
}

/// A client sends a batch to `t-0`. The node appends it or not, and responds without an offset.
fn produce(fixture: &mut Fixture, appends: bool, error: ErrorCode) {
    produce_at(fixture, &["value"], appends.then_some(0), -1, error);
}

/// A client sends records to `t-0`. The node appends them at `appended_at` and responds with the offset `base_offset`.
fn produce_at(fixture: &mut Fixture, values: &[&str], appended_at: Option<i64>, base_offset: i64, error: ErrorCode) {
    let mut batch = BatchBuilder::new(BatchOptions::default());
    for value in values {
        batch.append(1, None, Some(value.as_bytes()), []);
    }
    let data = with(|data: &mut PartitionProduceData| data.records = Some(batch.finish()));
    let topic = with(|topic: &mut TopicProduceData| {
        topic.name = "t".into();
        topic.partition_data = vec![data];
    });
    fixture.send_request(
        9,
        &with(|request: &mut ProduceRequest| {
            request.acks = -1;
            request.topic_data = vec![topic];
        }),
    );
    let correlation_id = fixture.correlation_id;
    let api = ApiKey::Produce;
    fixture.observe_node(NodeEvent::RequestReceived {
        conn: CONN,
        api,
        version: 9,
        correlation_id,
        frame: Default::default(),
    });
    if let Some(offset) = appended_at {
        fixture.observe_node(appended(offset + values.len() as i64 - 1));
    }
    if error == ErrorCode::None {
        let to = base_offset + values.len() as i64;
        fixture.observe_node(NodeEvent::HighWatermarkMoved { topic: "t".into(), partition: 0, from: 0, to });
    }
    let partition_response = with(|partition: &mut PartitionProduceResponse| {
        partition.error_code = error.code();
        partition.base_offset = base_offset;
    });
    let topic = with(|topic: &mut TopicProduceResponse| {
        topic.name = "t".into();
        topic.partition_responses = vec![partition_response];
    });
    fixture.send_response(9, &with(|response: &mut ProduceResponse| response.responses = vec![topic]));
}

#[test]
fn invariant_2_each_offset_is_used_once() {
    for (second, expected) in [(1, &[][..]), (0, &["2"])] {
        let mut fixture = Fixture::default();
        fixture.create_topic(1);
        produce_at(&mut fixture, &["a"], Some(0), 0, ErrorCode::None);
        // A retry of the same record gets the same offset.
        produce_at(&mut fixture, &["a"], None, 0, ErrorCode::None);
        produce_at(&mut fixture, &["b"], Some(second), second, ErrorCode::None);
        assert_eq!(fixture.broken_invariants(), expected);
    }
}

#[test]
fn invariant_2_a_recreated_topic_uses_its_offsets_again() {
    let mut fixture = Fixture::default();
    fixture.create_topic(1);
    produce_at(&mut fixture, &["a"], Some(0), 0, ErrorCode::None);
    fixture.act("delete-topic name=t");
    fixture.observe_node(NodeEvent::TopicDeleted { topic: "t".into(), id: Uuid([1; 16]) });
    fixture.create_topic(2);
    produce_at(&mut fixture, &["b"], Some(0), 0, ErrorCode::None);
    fixture.finish(&[(0, "b")]);
    assert_eq!(fixture.broken_invariants(), [""; 0]);
}

#[test]
fn invariant_6_acknowledged_records_are_kept() {
    for (read, expected) in
        [(&[(0, "a"), (1, "b")][..], &[][..]), (&[(0, "a")], &["6", "39"]), (&[(0, "a"), (1, "c")], &["6"])]
    {
        let mut fixture = Fixture::default();
        fixture.create_topic(1);
        produce_at(&mut fixture, &["a", "b"], Some(0), 0, ErrorCode::None);
        consume(&mut fixture, read);
        fixture.finish(read);
        assert_eq!(fixture.broken_invariants(), expected, "{read:?}");
    }
}

#[test]
fn invariant_6_topics_exist_until_they_are_deleted() {
    for (deletes, expected) in [(true, &[][..]), (false, &["6"])] {
        let mut fixture = Fixture::default();
        fixture.create_topic(1);
        if deletes {
            fixture.act("delete-topic name=t");
        }
        fixture.check_node(&empty_node());
        assert_eq!(fixture.broken_invariants(), expected);
    }
}

#[test]
fn invariant_48_the_memory_ceiling_deletes_no_records_of_internal_and_compacted_topics() {
    for (topic, expected) in [("t", &[][..]), ("compacted", &["48"]), ("__consumer_offsets", &["48"])] {
        let mut fixture = Fixture::default();
        fixture.checker.allow_memory_ceiling();
        fixture.act("create-topic name=compacted config.cleanup.policy=compact");
        fixture.observe_node(NodeEvent::LogStartMoved { topic: topic.into(), partition: 0, from: 0, to: 5 });
        assert_eq!(fixture.broken_invariants(), expected, "{topic}");
    }
}

/// A member of `g` gets these records of `t-0`.
fn consume(fixture: &mut Fixture, records: &[(i64, &'static str)]) {
    let actor = ActorId(1);
    let t0 = ("t".to_owned(), 0);
    fixture.act("add-consumer name=m group=g topics=t");
    fixture.observe(EventKind::ActorAdded { actor, name: "m".into() });
    let records: Vec<(i64, Option<Bytes>)> =
        records.iter().map(|(at, value)| (*at, Some(Bytes::from(*value)))).collect();
    for event in [
        ActorEvent::Assigned { generation: 1, partitions: vec![t0] },
        ActorEvent::Positioned { topic: "t".into(), partition: 0, offset: 0, committed: false },
        ActorEvent::Consumed { topic: "t".into(), partition: 0, records },
    ] {
        fixture.observe(EventKind::Actor { actor, event });
    }
}

#[test]
fn invariant_39_consumers_get_every_acknowledged_record() {
    for (consumed, expected) in [(&[(0, "a"), (1, "b")][..], &[][..]), (&[(0, "a")], &["39"]), (&[], &["39", "39"])] {
        let mut fixture = Fixture::default();
        fixture.create_topic(1);
        produce_at(&mut fixture, &["a", "b"], Some(0), 0, ErrorCode::None);
        consume(&mut fixture, consumed);
        fixture.finish(&[(0, "a"), (1, "b")]);
        assert_eq!(fixture.broken_invariants(), expected, "{consumed:?}");
    }
}

#[test]
fn invariant_48_compaction_keeps_the_last_record_of_each_key() {
    for (remaining, expected) in
        [(&[(2, "n-2")][..], &[][..]), (&[(1, "n-1"), (2, "n-2")], &[]), (&[(1, "n-1")], &["48"])]
    {
        let mut fixture = Fixture::default();
        fixture.act("create-topic name=t partitions=1 config.cleanup.policy=compact");
        fixture.create_topic(1);
        let values = ["n-0", "n-1", "n-2"];
        let event = ActorEvent::Produced {
            topic: "t".into(),
            first: 0,
            values: values.map(Bytes::from).to_vec(),
            keys: vec![Some(Bytes::from("key")); 3],
        };
        fixture.observe(EventKind::Actor { actor: ActorId(9), event });
        produce_at(&mut fixture, &values, Some(0), 0, ErrorCode::None);
        fixture.finish(remaining);
        assert_eq!(fixture.broken_invariants(), expected, "{remaining:?}");
    }
}

/// A node that leads `t-0`. The log has these leader epochs with their start offsets, and one batch: its offset and its
/// leader epoch.
fn leader(leader_epoch: i32, epochs: &[(i32, i64)], batch: (i64, i32)) -> NodeView {
    let batch = BatchHeader {
        base_offset: batch.0,
        size: 70,
        leader_epoch: batch.1,
        attributes: 0,
        last_offset: batch.0,
        base_timestamp: 0,
        max_timestamp: 0,
        producer_id: -1,
        producer_epoch: -1,
        base_sequence: -1,
        count: 1,
    };
    let log = LogView {
        start_offset: 0,
        high_watermark: 90,
        last_stable_offset: 90,
        durable_end: 90,
        end_offset: 90,
        epochs: epochs.to_vec(),
        size_bytes: 70,
        cached_bytes: 70,
        segments: Vec::new(),
        batches: vec![batch],
        producers: Vec::new(),
        snapshots: Vec::new(),
        aborted: Vec::new(),
        cleaning: None,
        waiting_fetches: 0,
        is_damaged: false,
    };
    let partition = PartitionView {
        partition: 0,
        leader: 1,
        leader_epoch,
        replicas: vec![1],
        isr: vec![1],
        followers: Vec::new(),
        log: Some(log),
    };
    NodeView { topics: vec![TopicView { partitions: vec![partition], ..topic() }], ..empty_node() }
}

#[test]
fn invariant_4_leader_epochs_never_fall() {
    for (next_epoch, expected) in [(3, &[][..]), (2, &["4"])] {
        let mut fixture = Fixture::default();
        fixture.check_node(&leader(3, &[(2, 0)], (5, 2)));
        fixture.check_node(&leader(next_epoch, &[(2, 0)], (5, 2)));
        assert_eq!(fixture.broken_invariants(), expected);
    }
}

#[test]
fn invariant_17_each_batch_has_the_leader_epoch_of_its_offset() {
    type Case<'a> = (i32, &'a [(i32, i64)], (i64, i32), &'a [&'a str]);
    let cases: [Case<'_>; 8] = [
        (3, &[(1, 0), (3, 10)], (9, 1), &[]),
        (3, &[(1, 0), (3, 10)], (10, 3), &[]),
        (3, &[(1, 0), (3, 10)], (10, 1), &["17"]),
        (3, &[(1, 5)], (4, 1), &[]),
        (3, &[(1, 5)], (5, 3), &["17"]),
        (2, &[(1, 0), (3, 10)], (9, 1), &["17"]),
        (3, &[(1, 0), (1, 10)], (9, 1), &["17"]),
        (3, &[(1, 10), (3, 10)], (9, 1), &["17"]),
    ];
    for (leader_epoch, epochs, batch, expected) in cases {
        let mut fixture = Fixture::default();
        fixture.check_node(&leader(leader_epoch, epochs, batch));
        assert_eq!(fixture.broken_invariants(), expected, "{epochs:?} with {batch:?}");
    }
}

#[test]
fn invariant_18_clients_with_a_stale_leader_epoch_get_no_records() {
    for (request_epoch, has_records, diverging_epoch, expected) in [
        (3, true, -1, &[][..]),
        (-1, true, -1, &[]),
        (2, false, -1, &[]),
        (2, true, -1, &["18"]),
        (3, false, 2, &[]),
        (3, true, 2, &["18"]),
    ] {
        let mut fixture = Fixture::default();
        fixture.check_node(&leader(3, &[(1, 0)], (5, 1)));
        let topic = with(|topic: &mut FetchTopic| {
            topic.topic = "t".into();
            topic.partitions =
                vec![with(|partition: &mut FetchPartition| partition.current_leader_epoch = request_epoch)];
        });
        fixture.send_request(12, &with(|request: &mut FetchRequest| request.topics = vec![topic]));
        let partition_response = with(|partition_response: &mut PartitionData| {
            partition_response.records = Some(if has_records { batch() } else { Bytes::new() });
            partition_response.diverging_epoch.epoch = diverging_epoch;
        });
        let topic = with(|topic: &mut FetchableTopicResponse| {
            topic.topic = "t".into();
            topic.partitions = vec![partition_response];
        });
        fixture.send_response(12, &with(|response: &mut FetchResponse| response.responses = vec![topic]));
        assert_eq!(
            fixture.broken_invariants(),
            expected,
            "a request with epoch {request_epoch}, diverging epoch {diverging_epoch}"
        );
    }
}

#[test]
fn invariant_24_broker_epochs_rise_with_each_start() {
    let registered = |epoch| {
        let broker = BrokerView { id: 1, epoch, host: "n1".into(), port: 9092, is_fenced: false };
        NodeView { brokers: vec![broker], ..empty_node() }
    };
    for (restarts, epoch, expected) in
        [(false, 4, &[][..]), (false, 3, &["24"]), (true, 5, &[]), (true, 4, &["24"]), (true, 3, &["24"])]
    {
        let mut fixture = Fixture::default();
        fixture.observe(EventKind::NodeStarted { node: NODE });
        fixture.check_node(&registered(4));
        if restarts {
            fixture.observe(EventKind::NodeStarted { node: NODE });
        }
        fixture.check_node(&registered(epoch));
        assert_eq!(fixture.broken_invariants(), expected, "epoch {epoch} after 4, restarted: {restarts}");
    }
}

#[test]
fn invariant_49_deleted_records_stay_deleted() {
    for (error, expected) in [(ErrorCode::None, &["49"][..]), (ErrorCode::OffsetOutOfRange, &[])] {
        let mut fixture = Fixture::default();
        fixture.check_node(&leader(1, &[(1, 0)], (5, 1)));
        fixture.send_request(2, &DeleteRecordsRequest::default());
        let partition = with(|partition: &mut DeleteRecordsPartitionResult| {
            partition.low_watermark = 7;
            partition.error_code = error.code();
        });
        let topic = with(|topic: &mut DeleteRecordsTopicResult| {
            topic.name = "t".into();
            topic.partitions = vec![partition];
        });
        fixture.send_response(2, &with(|response: &mut DeleteRecordsResponse| response.topics = vec![topic]));
        // The log still starts at 0.
        fixture.check_node(&leader(1, &[(1, 0)], (5, 1)));
        assert_eq!(fixture.broken_invariants(), expected);
    }
}

#[test]
fn invariant_49_only_a_crash_may_bring_deleted_records_back() {
    for (crashes, expected) in [(true, &[][..]), (false, &["49"])] {
        let mut fixture = Fixture::default();
        fixture.check_node(&leader(1, &[(1, 0)], (5, 1)));
        fixture.send_request(2, &DeleteRecordsRequest::default());
        let partition = with(|partition: &mut DeleteRecordsPartitionResult| partition.low_watermark = 7);
        let topic = with(|topic: &mut DeleteRecordsTopicResult| {
            topic.name = "t".into();
            topic.partitions = vec![partition];
        });
        fixture.send_response(2, &with(|response: &mut DeleteRecordsResponse| response.topics = vec![topic]));
        fixture.observe(match crashes {
            true => EventKind::NodeKilled { node: NODE, is_power_loss: false },
            false => EventKind::NodeStopped { node: NODE },
        });
        fixture.check_node(&leader(1, &[(1, 0)], (5, 1)));
        assert_eq!(fixture.broken_invariants(), expected);
    }
}

#[test]
fn invariant_11_an_error_tells_whether_the_records_are_in_the_log() {
    let cases: [(bool, ErrorCode, &[&str]); 6] = [
        (true, ErrorCode::RequestTimedOut, &[]),
        (false, ErrorCode::RequestTimedOut, &["11"]),
        (true, ErrorCode::NotEnoughReplicasAfterAppend, &[]),
        (false, ErrorCode::NotEnoughReplicas, &[]),
        (true, ErrorCode::NotEnoughReplicas, &["11"]),
        (true, ErrorCode::KafkaStorageError, &[]),
    ];
    for (appends, error, expected) in cases {
        let mut fixture = Fixture::default();
        produce(&mut fixture, appends, error);
        assert_eq!(fixture.broken_invariants(), expected, "{}, appended: {appends}", error.name());
    }
}

#[test]
fn invariant_12_the_leader_is_in_the_isr_and_the_isr_consists_of_replicas() {
    for (leader, isr, broken) in
        [(1, vec![1], 0), (1, vec![], 1), (2, vec![1], 1), (1, vec![1, 3], 1), (-1, vec![1], 0)]
    {
        let mut fixture = Fixture::default();
        fixture.send_request(9, &MetadataRequest::default());
        let partition = with(|partition: &mut MetadataResponsePartition| {
            partition.leader_id = leader;
            partition.isr_nodes = isr;
            partition.replica_nodes = vec![1, 2];
        });
        let topic = with(|topic: &mut MetadataResponseTopic| {
            topic.name = Some("t".into());
            topic.partitions = vec![partition];
        });
        fixture.send_response(9, &with(|response: &mut MetadataResponse| response.topics = vec![topic]));
        assert_eq!(fixture.broken_invariants(), vec!["12"; broken]);
    }
}

#[test]
fn invariant_49_no_fetch_returns_records_from_before_the_logs_start() {
    let cases: [(i64, ErrorCode, bool, &[&str]); 5] = [
        (5, ErrorCode::None, false, &[]),
        (4, ErrorCode::OffsetOutOfRange, false, &[]),
        (4, ErrorCode::None, false, &["49"]),
        // The response has the batch at offset 0.
        (5, ErrorCode::None, true, &["49"]),
        (4, ErrorCode::None, true, &["49", "49"]),
    ];
    for (offset, error, has_records, expected) in cases {
        let mut fixture = Fixture::default();
        fixture.create_topic(1);
        fixture.observe_node(NodeEvent::HighWatermarkMoved { topic: "t".into(), partition: 0, from: 0, to: 9 });
        fixture.observe_node(NodeEvent::LogStartMoved { topic: "t".into(), partition: 0, from: 0, to: 5 });
        let topic = with(|topic: &mut FetchTopic| {
            topic.topic = "t".into();
            topic.partitions = vec![with(|partition: &mut FetchPartition| partition.fetch_offset = offset)];
        });
        fixture.send_request(11, &with(|request: &mut FetchRequest| request.topics = vec![topic]));
        let partition_response = with(|partition_response: &mut PartitionData| {
            partition_response.error_code = error.code();
            partition_response.records = Some(if has_records { batch() } else { Bytes::new() });
        });
        let topic = with(|topic: &mut FetchableTopicResponse| {
            topic.topic = "t".into();
            topic.partitions = vec![partition_response];
        });
        fixture.send_response(11, &with(|response: &mut FetchResponse| response.responses = vec![topic]));
        assert_eq!(fixture.broken_invariants(), expected, "a fetch from {offset}, {}", error.name());
    }
}

/// A node with the topic `t` and the group `g`, whose members have these partitions.
fn group(state: StateName, protocol: &str, members: &[(&str, &[i32])]) -> NodeView {
    let member = |(id, partitions): &(&str, &[i32])| MemberView {
        epoch: 1,
        target: Vec::new(),
        member: Arc::from(*id),
        client_id: "c".into(),
        client_host: "/h".into(),
        instance: None,
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 30_000,
        protocols: vec![protocol.into()],
        subscribed: vec!["t".into()],
        assignment: partitions.iter().map(|partition| (Arc::from("t"), *partition)).collect(),
        awaits_join: false,
        awaits_sync: false,
    };
    let group = GroupView {
        kind: None,
        assignment_epoch: 1,
        group: "g".into(),
        partition: 0,
        state,
        since: None,
        generation: 3,
        protocol_type: Some("consumer".into()),
        protocol: Some(protocol.into()),
        leader: None,
        members: members.iter().map(member).collect(),
        pending: 0,
        offsets: Vec::new(),
    };
    NodeView { groups: vec![group], topics: vec![topic()], ..empty_node() }
}

fn empty_node() -> NodeView {
    let node =
        Node::new(node_config(0, shore_broker::Durability::Memory), Instant::ZERO, WallTime::from_millis(0)).unwrap();
    NodeView { is_ready: true, ..node.view() }
}

fn topic() -> TopicView {
    TopicView {
        name: "t".into(),
        id: Uuid([1; 16]),
        is_internal: false,
        min_isr: 1,
        configs: BTreeMap::new(),
        partitions: Vec::new(),
    }
}

#[test]
fn invariant_32_assignments_are_complete_and_even() {
    type Members<'a> = &'a [(&'a str, &'a [i32])];
    let cases: [(&str, Members<'_>, &[&str]); 6] = [
        ("range", &[("a", &[0, 1, 2, 3]), ("b", &[])], &[]),
        ("range", &[("a", &[0, 1]), ("b", &[1, 2, 3])], &["32"]),
        ("range", &[("a", &[0, 1]), ("b", &[3])], &["32"]),
        ("roundrobin", &[("a", &[0, 2]), ("b", &[1, 3])], &[]),
        ("roundrobin", &[("a", &[0, 2, 3]), ("b", &[1])], &["32"]),
        ("sticky", &[("a", &[0, 1, 2, 3]), ("b", &[])], &["32"]),
    ];
    for (protocol, members, expected) in cases {
        let mut fixture = Fixture::default();
        fixture.check_node(&group(StateName::Stable, "range", &[("a", &[0, 1, 2, 3])]));
        fixture.check_node(&group(StateName::CompletingRebalance, protocol, &[("a", &[]), ("b", &[])]));
        assert_eq!(fixture.broken_invariants(), [""; 0], "during a rebalance, members may have no partitions");
        fixture.check_node(&group(StateName::Stable, protocol, members));
        assert_eq!(fixture.broken_invariants(), expected, "{protocol} {members:?}");
    }
}

#[test]
fn invariant_32_partitions_that_move_in_a_cooperative_group_have_no_owner_for_a_while() {
    let replaced =
        || GroupEvent::MemberReplaced { group: "g".into(), instance: "i".into(), old: "a".into(), new: "b".into() };
    let started =
        || GroupEvent::GenerationStarted { group: "g".into(), generation: 3, protocol: None, leader: None, members: 1 };
    type Case<'a> = (u64, &'a [GroupEvent], &'a [&'a str], bool);
    let cases: [Case<'_>; 4] = [
        (59, &[], &[], false),
        (61, &[], &["32"], false),
        // A new client replaced the member that gave up the partition.
        (61, &[started(), replaced()], &[], true),
        (61, &[replaced(), started()], &["32"], false),
    ];
    for (seconds, events, expected, is_stuck) in cases {
        let mut fixture = Fixture::default();
        fixture.check_node(&group(StateName::Stable, "range", &[("a", &[0, 1, 2, 3])]));
        for event in events {
            fixture.observe_node(NodeEvent::Group(event.clone()));
        }
        for _ in 0..2 {
            let mut node = group(StateName::Stable, "cooperative-sticky", &[("b", &[0, 1, 2])]);
            // A member with a pending request does not time out.
            node.groups[0].members[0].awaits_sync = true;
            fixture.check_node(&node);
            fixture.advance(seconds);
        }
        assert_eq!(fixture.broken_invariants(), expected, "after {seconds} s, {events:?}");
        assert_eq!(!fixture.checker.stuck_groups().is_empty(), is_stuck);
    }
}

/// The member `m` joins generation 3 of `g`. Its session timeout is 10 s, its rebalance timeout 30 s.
fn join(fixture: &mut Fixture) {
    fixture.send_request(
        5,
        &with(|request: &mut JoinGroupRequest| {
            request.group_id = "g".into();
            request.member_id = "m".into();
            request.session_timeout_ms = 10_000;
            request.rebalance_timeout_ms = 30_000;
        }),
    );
    fixture.send_response(
        5,
        &with(|response: &mut JoinGroupResponse| {
            response.generation_id = 3;
            response.member_id = "m".into();
        }),
    );
}

fn send_heartbeat(fixture: &mut Fixture) {
    fixture.send_request(
        3,
        &with(|request: &mut HeartbeatRequest| {
            request.group_id = "g".into();
            request.member_id = "m".into();
        }),
    );
    fixture.send_response(3, &HeartbeatResponse::default());
}

fn remove_member(fixture: &mut Fixture, reason: RemovalReason) {
    fixture.observe_node(NodeEvent::Group(GroupEvent::MemberRemoved { group: "g".into(), member: "m".into(), reason }));
}

#[test]
fn invariant_34_members_are_not_removed_before_their_timeout() {
    for (seconds, expected) in [(10, &[][..]), (9, &["34"])] {
        let mut fixture = Fixture::default();
        join(&mut fixture);
        fixture.advance(5);
        send_heartbeat(&mut fixture);
        fixture.advance(seconds);
        remove_member(&mut fixture, RemovalReason::SessionTimeout);
        assert_eq!(fixture.broken_invariants(), expected, "{seconds} s after a heartbeat");
    }
    for (seconds, removal_reason, expected) in [
        (30, RemovalReason::RebalanceTimeout, &[][..]),
        (29, RemovalReason::RebalanceTimeout, &["34"]),
        (29, RemovalReason::SyncTimeout, &["34"]),
    ] {
        let mut fixture = Fixture::default();
        join(&mut fixture);
        let from = StateName::Stable;
        let to = StateName::PreparingRebalance;
        let reason = String::new();
        fixture.observe_node(NodeEvent::Group(GroupEvent::StateChanged { group: "g".into(), from, to, reason }));
        fixture.advance(seconds);
        remove_member(&mut fixture, removal_reason);
        assert_eq!(fixture.broken_invariants(), expected, "{removal_reason:?} after {seconds} s");
    }
    for (asks_to_leave, expected) in [(true, &[][..]), (false, &["34"])] {
        let mut fixture = Fixture::default();
        join(&mut fixture);
        if asks_to_leave {
            fixture.send_request(
                2,
                &with(|request: &mut LeaveGroupRequest| {
                    request.group_id = "g".into();
                    request.member_id = "m".into();
                }),
            );
        }
        remove_member(&mut fixture, RemovalReason::Left);
        assert_eq!(fixture.broken_invariants(), expected);
    }
}

#[test]
fn invariant_34_silent_members_are_removed() {
    let stable = group(StateName::Stable, "range", &[("m", &[0])]);
    let mut fixture = Fixture::default();
    join(&mut fixture);
    fixture.check_node(&stable);
    fixture.advance(9);
    send_heartbeat(&mut fixture);
    fixture.advance(9);
    fixture.check_node(&stable);
    assert_eq!(fixture.broken_invariants(), [""; 0]);
    fixture.advance(4);
    fixture.check_node(&stable);
    assert_eq!(fixture.broken_invariants(), ["34"]);
}

#[test]
fn invariant_35_only_current_members_commit_offsets() {
    for (generation, error, expected) in [
        (3, ErrorCode::None, &[][..]),
        (2, ErrorCode::IllegalGeneration, &[]),
        (2, ErrorCode::None, &["35"]),
        (-1, ErrorCode::None, &[]),
    ] {
        let mut fixture = Fixture::default();
        join(&mut fixture);
        let topic = with(|topic: &mut OffsetCommitRequestTopic| {
            topic.name = "t".into();
            topic.partitions =
                vec![with(|partition: &mut OffsetCommitRequestPartition| partition.committed_offset = 4)];
        });
        fixture.send_request(
            6,
            &with(|request: &mut OffsetCommitRequest| {
                request.group_id = "g".into();
                request.member_id = "m".into();
                request.generation_id_or_member_epoch = generation;
                request.topics = vec![topic];
            }),
        );
        let topic = with(|topic: &mut OffsetCommitResponseTopic| {
            topic.name = "t".into();
            let partition = with(|partition: &mut OffsetCommitResponsePartition| partition.error_code = error.code());
            topic.partitions = vec![partition];
        });
        fixture.send_response(6, &with(|response: &mut OffsetCommitResponse| response.topics = vec![topic]));
        assert_eq!(fixture.broken_invariants(), expected, "generation {generation}, {}", error.name());
    }
}

/// Adds an offset to the group. It was committed at the start of the run.
fn with_offset(mut view: NodeView) -> NodeView {
    view.groups[0].offsets = vec![OffsetView {
        topic: "t".into(),
        partition: 0,
        offset: 4,
        leader_epoch: 0,
        metadata: "".into(),
        committed_at: WallTime::from_millis(1_700_000_000_000),
    }];
    view
}

#[test]
fn invariant_37_offsets_are_kept_for_their_retention_and_then_expire() {
    /// In seconds.
    const RETENTION: u64 = 60;
    const CHECK_INTERVAL: u64 = 10;
    let new_fixture = || {
        let mut fixture = Fixture::default();
        fixture.checker.set_offsets_retention(Duration::from_secs(RETENTION), Duration::from_secs(CHECK_INTERVAL));
        fixture
    };
    let empty = group(StateName::Empty, "range", &[]);
    for (after, expected) in [(RETENTION - 1, &["37"][..]), (RETENTION, &[])] {
        let mut fixture = new_fixture();
        fixture.check_node(&with_offset(empty.clone()));
        fixture.advance(after);
        fixture.check_node(&empty);
        assert_eq!(fixture.broken_invariants(), expected, "an empty group's offset is missing after {after} s");
    }
    for (after, expected) in [(RETENTION + CHECK_INTERVAL, &[][..]), (RETENTION + CHECK_INTERVAL + 3, &["37"])] {
        let mut fixture = new_fixture();
        fixture.advance(after);
        fixture.check_node(&with_offset(empty.clone()));
        assert_eq!(fixture.broken_invariants(), expected, "an empty group still has its offset after {after} s");
    }
    // The offsets of a stable group never expire.
    let stable = group(StateName::Stable, "range", &[("m", &[0])]);
    let mut fixture = new_fixture();
    fixture.advance(2 * RETENTION);
    fixture.check_node(&with_offset(stable.clone()));
    fixture.check_node(&stable);
    assert_eq!(fixture.broken_invariants(), ["37"]);
}

#[test]
fn invariant_31_generations_rise_by_one_and_members_join_the_newest() {
    let started = |generation| {
        let protocol = None;
        let leader = None;
        NodeEvent::Group(GroupEvent::GenerationStarted { group: "g".into(), generation, protocol, leader, members: 1 })
    };
    // `join` joins generation 3.
    for (generations, expected) in [(&[2, 3][..], &[][..]), (&[1, 3], &["31"]), (&[3, 4], &["31"]), (&[], &[])] {
        let mut fixture = Fixture::default();
        for generation in generations {
            fixture.observe_node(started(*generation));
        }
        join(&mut fixture);
        assert_eq!(fixture.broken_invariants(), expected, "{generations:?}");
    }
}

/// A cooperative member joins generation 3 of `g` and says that it owns these partitions since an earlier generation.
fn join_with(fixture: &mut Fixture, member: &'static str, generation: i32, owned: &[i32]) {
    let owned = owned.iter().map(|index| TopicPartition::new("t", *index)).collect();
    let subscription = Subscription { topics: vec!["t".into()], owned, generation, ..Subscription::default() };
    let protocol = with(|protocol: &mut JoinGroupRequestProtocol| {
        protocol.name = "cooperative-sticky".into();
        protocol.metadata = subscription.encode();
    });
    fixture.send_request(
        9,
        &with(|request: &mut JoinGroupRequest| {
            request.group_id = "g".into();
            request.protocols = vec![protocol];
        }),
    );
    fixture.send_response(
        9,
        &with(|response: &mut JoinGroupResponse| {
            response.generation_id = 3;
            response.member_id = member.into();
        }),
    );
}

#[test]
fn invariant_33_a_partition_is_given_up_before_another_member_gets_it() {
    // What `a` owns and since which generation, what `b` owns since generation 2, and what the leader assigns to `b`.
    type Case<'a> = (&'a [i32], i32, &'a [i32], &'a [i32], ErrorCode, &'a [&'a str]);
    let cases: [Case<'_>; 6] = [
        (&[0, 1], 2, &[], &[], ErrorCode::None, &[]),
        (&[0, 1], 2, &[], &[1], ErrorCode::None, &["33"]),
        (&[0], 2, &[], &[1], ErrorCode::None, &[]),
        // `a` missed generation 2.
        (&[0, 1], 1, &[], &[1], ErrorCode::None, &[]),
        (&[0, 1], 2, &[1], &[1], ErrorCode::None, &[]),
        // The coordinator rejected the assignment.
        (&[0, 1], 2, &[], &[1], ErrorCode::RebalanceInProgress, &[]),
    ];
    for (owned_by_a, since, owned_by_b, assigned_to_b, error, expected) in cases {
        let mut fixture = Fixture::default();
        join_with(&mut fixture, "a", since, owned_by_a);
        join_with(&mut fixture, "b", 2, owned_by_b);
        let partitions: Vec<TopicPartition> =
            assigned_to_b.iter().map(|index| TopicPartition::new("t", *index)).collect();
        let assignment = with(|assignment: &mut SyncGroupRequestAssignment| {
            assignment.member_id = "b".into();
            assignment.assignment = encode_assignment(&partitions);
        });
        fixture.send_request(
            5,
            &with(|request: &mut SyncGroupRequest| {
                request.group_id = "g".into();
                request.generation_id = 3;
                request.assignments = vec![assignment];
            }),
        );
        fixture.send_response(5, &with(|response: &mut SyncGroupResponse| response.error_code = error.code()));
        assert_eq!(
            fixture.broken_invariants(),
            expected,
            "a owns {owned_by_a:?} since {since}, b gets {assigned_to_b:?}"
        );
    }
}

#[test]
fn invariant_40_a_transaction_changes_its_state_only_as_apache_kafka_allows() {
    use TransactionState::{CompleteCommit, Empty, Ongoing, PrepareAbort, PrepareCommit};
    let cases: [(&[TransactionState], &[&str]); 5] = [
        (&[Empty, Ongoing, PrepareCommit, CompleteCommit, Ongoing, PrepareAbort], &[]),
        (&[Empty, PrepareAbort], &[]),
        (&[Empty, PrepareCommit], &["40"]),
        (&[Empty, Ongoing, CompleteCommit], &["40"]),
        (&[Empty, Ongoing, PrepareCommit, PrepareAbort], &["40"]),
    ];
    let changed = |from, to| {
        NodeEvent::Transaction(TxnEvent::StateChanged {
            transactional_id: "x".into(),
            from,
            to,
            producer_id: 7,
            producer_epoch: 0,
            partitions: 1,
        })
    };
    for (states, expected) in cases {
        let mut fixture = Fixture::default();
        let mut from = None;
        for state in states {
            fixture.observe_node(changed(from, *state));
            from = Some(*state);
        }
        assert_eq!(fixture.broken_invariants(), expected, "{states:?}");
    }
    // The event's previous state differs from the last known one.
    let mut fixture = Fixture::default();
    fixture.observe_node(changed(None, Ongoing));
    fixture.observe_node(changed(Some(Empty), Ongoing));
    assert_eq!(fixture.broken_invariants(), ["40"]);
}

#[test]
fn invariant_43_the_last_stable_offset_is_the_start_of_the_first_open_transaction() {
    let producer = |transaction_start| ProducerView {
        producer_id: 7,
        epoch: 0,
        last_sequence: 0,
        last_offset: 60,
        last_timestamp: 0,
        transaction_start,
    };
    // The high watermark is 90.
    type Case<'a> = (&'a [Option<i64>], i64, i64, &'a [&'a str]);
    let cases: [Case<'_>; 6] = [
        (&[], 90, 90, &[]),
        (&[], 89, 90, &["43"]),
        (&[Some(40), None, Some(50)], 40, 90, &[]),
        (&[Some(40)], 41, 90, &["43"]),
        // A transaction from offset 30 has ended, but its marker is not committed yet.
        (&[Some(40)], 30, 95, &[]),
        (&[Some(40)], 50, 95, &["43"]),
    ];
    for (open, stable, end, expected) in cases {
        let mut fixture = Fixture::default();
        let mut node = leader(1, &[(1, 0)], (5, 1));
        let log = node.topics[0].partitions[0].log.as_mut().expect("the node leads");
        log.producers = open.iter().map(|start| producer(*start)).collect();
        log.last_stable_offset = stable;
        log.end_offset = end;
        fixture.check_node(&node);
        assert_eq!(fixture.broken_invariants(), expected, "{open:?}, {stable}");
    }
}

#[test]
fn invariant_43_the_batches_tell_which_transactions_are_open() {
    const TRANSACTIONAL: i16 = 0x10;
    const CONTROL: i16 = 0x20;
    let data = |base_offset, producer_id| BatchHeader {
        base_offset,
        last_offset: base_offset,
        producer_id,
        attributes: TRANSACTIONAL,
        ..leader(1, &[(1, 0)], (0, 1)).topics[0].partitions[0].log.as_ref().expect("the node leads").batches[0]
    };
    let marker = |offset, producer_id| BatchHeader { attributes: TRANSACTIONAL | CONTROL, ..data(offset, producer_id) };
    // The transactions start at the offsets 0 and 1. The log does not know that.
    for (rest, high_watermark, stable, expected) in [
        (vec![], 2, 0, &[][..]),
        (vec![], 2, 2, &["43"]),
        (vec![marker(2, 7)], 3, 1, &[]),
        (vec![marker(2, 7)], 3, 0, &["43"]),
        // The marker is not committed.
        (vec![marker(2, 7)], 2, 0, &[]),
        (vec![marker(2, 7), marker(3, 8)], 4, 4, &[]),
    ] {
        let mut fixture = Fixture::default();
        let mut node = leader(1, &[(1, 0)], (0, 1));
        let log = node.topics[0].partitions[0].log.as_mut().expect("the node leads");
        log.batches = [vec![data(0, 7), data(1, 8)], rest].concat();
        log.end_offset = log.batches.len() as i64;
        log.durable_end = log.end_offset;
        log.high_watermark = high_watermark;
        log.last_stable_offset = stable;
        fixture.check_node(&node);
        assert_eq!(fixture.broken_invariants(), expected, "{:?}, {high_watermark}, {stable}", batch_offsets(&node));
    }
}

/// The offsets of the batches of `t-0`.
fn batch_offsets(node: &NodeView) -> Vec<i64> {
    let log = node.topics[0].partitions[0].log.iter();
    log.flat_map(|log| &log.batches).map(|batch| batch.base_offset).collect()
}

/// A transactional batch of producer 7.
fn transactional(base_offset: i64, producer_epoch: i16) -> Bytes {
    let options = BatchOptions {
        base_offset,
        producer_id: 7,
        producer_epoch,
        transactional: true,
        base_sequence: 0,
        ..BatchOptions::default()
    };
    let mut batch = BatchBuilder::new(options);
    batch.append(1, None, Some(b"value"), []);
    batch.finish()
}

/// A marker that ends a transaction of producer 7.
fn marker(base_offset: i64, producer_epoch: i16, kind: ControlKind) -> Bytes {
    let mut bytes = end_transaction_marker(kind, 7, producer_epoch, 0, 1).to_vec();
    bytes[..8].copy_from_slice(&base_offset.to_be_bytes());
    bytes.into()
}

/// A client fetches these batches of `t-0`. The response lists the first offsets of the aborted transactions.
fn fetch(fixture: &mut Fixture, batches: &[Bytes], aborted: Option<&[i64]>) {
    let topic = with(|topic: &mut FetchTopic| {
        topic.topic = "t".into();
        topic.partitions = vec![FetchPartition::default()];
    });
    fixture.send_request(11, &with(|request: &mut FetchRequest| request.topics = vec![topic]));
    let transaction = |first: &i64| {
        with(|aborted: &mut AbortedTransaction| {
            aborted.producer_id = 7;
            aborted.first_offset = *first;
        })
    };
    let partition_response = with(|partition_response: &mut PartitionData| {
        partition_response.records = Some(batches.concat().into());
        partition_response.aborted_transactions = aborted.map(|aborted| aborted.iter().map(transaction).collect());
    });
    let topic = with(|topic: &mut FetchableTopicResponse| {
        topic.topic = "t".into();
        topic.partitions = vec![partition_response];
    });
    fixture.send_response(11, &with(|response: &mut FetchResponse| response.responses = vec![topic]));
}

#[test]
fn invariant_44_fetch_responses_list_the_aborted_transactions() {
    let log = [
        transactional(0, 0),
        marker(1, 0, ControlKind::Abort),
        transactional(2, 1),
        marker(3, 1, ControlKind::Commit),
        transactional(4, 2),
        marker(5, 2, ControlKind::Abort),
    ];
    type Case<'a> = (core::ops::Range<usize>, Option<&'a [i64]>, &'a [&'a str]);
    let cases: [Case<'_>; 9] = [
        (0..6, Some(&[0, 4]), &[]),
        (0..6, Some(&[0]), &["44"]),
        (0..6, Some(&[0, 2, 4]), &["44"]),
        (0..3, Some(&[0]), &[]),
        // The list may have later transactions.
        (0..3, Some(&[0, 4]), &[]),
        (1..3, Some(&[0]), &[]),
        (2..4, Some(&[]), &[]),
        (2..4, Some(&[0]), &["44"]),
        // Clients with `read_uncommitted` get no list.
        (0..6, None, &[]),
    ];
    for (range, aborted, expected) in cases {
        let mut fixture = Fixture::default();
        fixture.create_topic(1);
        fetch(&mut fixture, &log, None);
        fetch(&mut fixture, &log[range.clone()], aborted);
        fixture.finish(&[]);
        assert_eq!(fixture.broken_invariants(), expected, "{range:?}, {aborted:?}");
    }
}

#[test]
fn invariant_45_fenced_producers_write_no_records() {
    for (last, expected) in [(2, &[][..]), (1, &[]), (0, &["45"])] {
        let mut fixture = Fixture::default();
        fixture.create_topic(1);
        let log = [transactional(0, 0), marker(1, 1, ControlKind::Abort), transactional(2, last)];
        fetch(&mut fixture, &log, None);
        fixture.finish(&[]);
        assert_eq!(fixture.broken_invariants(), expected, "epoch {last} after 1");
    }
}

#[test]
fn invariant_45_fenced_producers_end_no_transaction() {
    for (epoch, error, expected) in [
        (4, ErrorCode::None, &[][..]),
        (3, ErrorCode::None, &["45"]),
        (3, ErrorCode::ProducerFenced, &[]),
        (5, ErrorCode::None, &[]),
    ] {
        let mut fixture = fixture_with_producer();
        fixture.send_request(
            5,
            &with(|request: &mut EndTxnRequest| {
                request.producer_id = 7;
                request.producer_epoch = epoch;
            }),
        );
        fixture.send_response(5, &with(|response: &mut EndTxnResponse| response.error_code = error.code()));
        assert_eq!(fixture.broken_invariants(), expected, "epoch {epoch}, {}", error.name());
    }
}

/// A broker has given out producer id 7 with epoch 4.
fn fixture_with_producer() -> Fixture {
    let mut fixture = Fixture::default();
    fixture.send_request(5, &InitProducerIdRequest::default());
    fixture.send_response(
        5,
        &with(|response: &mut InitProducerIdResponse| {
            response.producer_id = 7;
            response.producer_epoch = 4;
        }),
    );
    fixture
}

#[test]
fn a_fenced_abort_may_pass_for_a_retry_if_the_successor_uses_an_old_version() {
    let mut fixture = fixture_with_producer();
    for (version, epoch) in [(4, 4), (5, 3)] {
        fixture.send_request(
            version,
            &with(|request: &mut EndTxnRequest| {
                request.producer_id = 7;
                request.producer_epoch = epoch;
            }),
        );
        fixture.send_response(version, &EndTxnResponse::default());
    }
    assert_eq!(fixture.broken_invariants(), [""; 0]);
}
