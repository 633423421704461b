//! A node with both listeners, a store in memory and three topics.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use shore_base::{ConnId, Instant, NodeId, Uuid, WallTime};
use shore_broker::NodeView;
use shore_broker::{Durability, Input, ListenerId, Node, NodeConfig, Output, Peer};
use shore_log::memory::MemoryStore;
use shore_wire::batch::{BatchBuilder, BatchOptions};
use shore_wire::error::ErrorCode;
use shore_wire::frame::{FrameSplitter, decode_response, encode_request};
use shore_wire::messages::create_topics_request::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig};
use shore_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
use shore_wire::messages::{
    CreateTopicsRequest, CreateTopicsResponse, FindCoordinatorRequest, FindCoordinatorResponse, KafkaRequest,
    KafkaResponse, ProduceRequest, ProduceResponse, StrBytes,
};

/// Smaller than Kafka's default for `socket.request.max.bytes`, so that fuzzing reaches the limit.
const MAX_FRAME: usize = 1 << 20;
pub const WALL: i64 = 1_700_000_000_000;

#[derive(Clone)]
pub struct Server {
    pub now: Instant,
    node: Node,
    store: MemoryStore,
    is_stopped: bool,
    last_connection: u64,
    /// The open connections, each with the responses that were not taken yet.
    responses: BTreeMap<ConnId, Vec<Bytes>>,
}

impl Server {
    pub fn boot() -> Self {
        Self::with_configs(&[])
    }

    pub fn with_configs(extra_configs: &[(&str, &str)]) -> Self {
        let configs = [
            ("controller.quorum.voters", "1@localhost:9093"),
            ("group.initial.rebalance.delay.ms", "0"),
            ("offsets.topic.num.partitions", "2"),
            ("offsets.topic.replication.factor", "1"),
            ("transaction.state.log.min.isr", "1"),
            ("share.coordinator.state.topic.min.isr", "1"),
            ("transaction.state.log.num.partitions", "2"),
            ("transaction.state.log.replication.factor", "1"),
            ("share.coordinator.state.topic.replication.factor", "1"),
        ];
        let config = NodeConfig {
            node_id: NodeId(1),
            cluster_id: Uuid::parse("kafkashoreAAAAAAAAAAAw").expect("the id is valid"),
            directory: "n1/d0".into(),
            advertised_host: "localhost".to_owned(),
            advertised_port: 9092,
            static_configs: configs
                .iter()
                .chain(extra_configs)
                .map(|&(name, value)| (name.into(), value.into()))
                .collect(),
            durability: Durability::Written,
            cache_bytes: 64 << 20,
            memory_ceiling_bytes: None,
            seed: 7,
            secret: Default::default(),
        };
        let mut server = Self::start(config, MemoryStore::new(), Instant::from_millis(1_000));
        let mut create = CreateTopicsRequest::default();
        create.timeout_ms = 1_000;
        // The recorded clients use the first two names, and Kafka's own messages the third (tests/wire/messages).
        for name in ["life", "orders", "name"] {
            let mut topic = CreatableTopic::default();
            topic.name = StrBytes::from(name);
            topic.num_partitions = 3;
            topic.replication_factor = 1;
            create.topics.push(topic);
        }
        let created: CreateTopicsResponse = server.request(7, &create);
        assert!(created.topics.iter().all(|topic| topic.error_code == ErrorCode::None.code()));
        for key_type in [0, 1] {
            let mut find = FindCoordinatorRequest::default();
            find.key_type = key_type;
            assert_eq!(server.request::<_, FindCoordinatorResponse>(2, &find).node_id, 1);
        }
        server
    }

    fn start(config: NodeConfig, store: MemoryStore, now: Instant) -> Self {
        let node = Node::new(config, now, WallTime::from_millis(WALL)).expect("the config is valid");
        let mut server = Self { now, node, store, is_stopped: false, last_connection: 0, responses: BTreeMap::new() };
        server.handle_outputs();
        server.advance(Duration::from_secs(5));
        server
    }

    /// Starts the node again from its store, and checks that it creates a topic and stores a record.
    pub fn restart_and_check(mut self, is_clean: bool) {
        if is_clean {
            self.input(Input::Stop);
            self.advance(Duration::from_secs(40));
            assert!(self.is_stopped, "the node does not stop");
        }
        let config = NodeConfig { seed: 8, ..self.node.config().clone() };
        let mut server = Self::start(config, self.store, self.now);
        assert!(server.view().is_ready, "the node is not ready after its restart");

        let mut topic = CreatableTopic::default();
        topic.name = "after-the-restart".into();
        topic.num_partitions = -1;
        topic.replication_factor = -1;
        topic.assignments = vec![CreatableReplicaAssignment::default()];
        topic.assignments[0].broker_ids = vec![1];
        // The requests may have set cluster-wide defaults that reject the record.
        for (name, value) in [("max.message.bytes", "1000"), ("message.timestamp.type", "LogAppendTime")] {
            let mut config = CreatableTopicConfig::default();
            config.name = name.into();
            config.value = Some(value.into());
            topic.configs.push(config);
        }
        let mut batch = BatchBuilder::new(BatchOptions::default());
        batch.append(WALL, Some(b"key"), Some(b"value"), []);
        let mut produce = ProduceRequest::default();
        produce.acks = 1;
        produce.timeout_ms = 1_000;
        produce.topic_data = vec![TopicProduceData::default()];
        produce.topic_data[0].name = topic.name.clone();
        produce.topic_data[0].partition_data = vec![PartitionProduceData::default()];
        produce.topic_data[0].partition_data[0].records = Some(batch.finish());
        let mut create = CreateTopicsRequest::default();
        create.topics = vec![topic];
        let created = server.request::<_, CreateTopicsResponse>(4, &create).topics;
        assert_eq!(created[0].error_code, 0, "{created:?}");
        let produced = server.request::<_, ProduceResponse>(9, &produce).responses;
        assert_eq!(produced[0].partition_responses[0].error_code, 0, "{produced:?}");
    }

    pub fn view(&self) -> NodeView {
        self.node.view()
    }

    pub fn metadata_end(&self) -> Option<i64> {
        self.node.metadata_end()
    }

    pub fn has_principal(&self, conn: ConnId) -> bool {
        self.node.principal(conn).is_some()
    }

    pub fn connect(&mut self) -> ConnId {
        self.connect_to(ListenerId::FIRST)
    }

    pub fn connect_to(&mut self, listener: ListenerId) -> ConnId {
        self.last_connection += 1;
        let conn = ConnId(self.last_connection);
        self.responses.insert(conn, Vec::new());
        self.input(Input::Connected { conn, listener, peer: Peer::outside("/127.0.0.1") });
        conn
    }

    pub fn is_open(&self, conn: ConnId) -> bool {
        self.responses.contains_key(&conn)
    }

    pub fn disconnect(&mut self, conn: ConnId) {
        if self.responses.remove(&conn).is_some() {
            self.input(Input::Disconnected { conn });
        }
    }

    /// Sends a request. The frame has no length prefix.
    pub fn send(&mut self, conn: ConnId, frame: Bytes) {
        if self.is_open(conn) {
            self.input(Input::Request { conn, frame });
        }
    }

    /// Takes the responses that arrived on a connection.
    pub fn take_responses(&mut self, conn: ConnId) -> Vec<Bytes> {
        self.responses.get_mut(&conn).map(std::mem::take).unwrap_or_default()
    }

    /// Sends a stream in chunks of this size over a new connection, until the node closes it.
    pub fn send_stream(&mut self, listener: ListenerId, stream: &[u8], chunk_size: usize) {
        let conn = self.connect_to(listener);
        let mut splitter = FrameSplitter::new(MAX_FRAME);
        for chunk in stream.chunks(chunk_size) {
            splitter.push(Bytes::copy_from_slice(chunk));
            while let Ok(Some(frame)) = splitter.next() {
                self.send(conn, frame);
            }
            self.advance(Duration::from_millis(10));
        }
        self.disconnect(conn);
    }

    /// Sends a request over a new connection and returns the response.
    pub fn request<Q: KafkaRequest, S: KafkaResponse>(&mut self, version: i16, request: &Q) -> S {
        let conn = self.connect();
        self.send(conn, encode_request(9, None, version, request).expect("the request is valid").body());
        self.advance(Duration::from_secs(1));
        let response = self.take_responses(conn).pop().expect("the broker responds");
        decode_response(response, version).expect("the response is valid").1
    }

    pub fn next_wake(&self) -> Option<Instant> {
        self.node.next_wake().map(|(at, _)| at)
    }

    pub fn advance(&mut self, duration: Duration) {
        let end = self.now + duration;
        let mut repeats = 0;
        while let Some((at, reason)) = self.node.next_wake().filter(|(at, _)| *at <= end) {
            repeats = if at <= self.now { repeats + 1 } else { 0 };
            assert!(repeats < 10_000, "the node is in a busy loop: {reason}");
            self.now = self.now.max(at);
            self.input(Input::Wake);
        }
        self.now = end;
        self.input(Input::Wake);
    }

    fn input(&mut self, input: Input) {
        self.node.handle(self.now, input);
        self.handle_outputs();
    }

    fn handle_outputs(&mut self) {
        while let Some(output) = self.node.poll() {
            match output {
                Output::Respond { conn, frame, .. } => {
                    self.responses.entry(conn).and_modify(|responses| responses.push(frame.body()));
                }
                Output::Close { conn, .. } => {
                    self.responses.remove(&conn);
                }
                Output::Store(request) => {
                    let reply = self.store.execute(request);
                    self.node.handle(self.now, Input::Store(reply));
                }
                Output::BootFailed { reason } => panic!("the node does not start: {reason}"),
                Output::Event(_) | Output::AclNeeded(_) | Output::Log(_) | Output::Ready => {}
                Output::Stopped => self.is_stopped = true,
                // The brokers that requests have registered do not exist.
                Output::Dial { conn, .. } => self.node.handle(self.now, Input::ChannelClosed { conn }),
                Output::Send { .. } | Output::Disconnect { .. } => {}
            }
        }
    }
}
