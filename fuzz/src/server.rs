//! A broker with a store in memory and three topics.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use shore_base::{ConnId, Instant, NodeId, Uuid, WallTime};
use shore_broker::node::{Durability, Input, Node, NodeConfig, Output, Role};
use shore_log::memory::MemoryStore;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{FrameSplitter, decode_response, encode_request};
use shore_wire::messages::{
    CreateTopicsRequest, CreateTopicsResponse, KafkaRequest, KafkaResponse, StrBytes,
    create_topics_request::CreatableTopic,
};

/// Smaller than Kafka's default for `socket.request.max.bytes`, so that fuzzing reaches the limit.
const MAX_FRAME: usize = 1 << 20;

#[derive(Clone)]
pub struct Server {
    pub now: Instant,
    node: Node,
    store: MemoryStore,
    last_connection: u64,
    /// The open connections, each with the responses that were not taken yet.
    responses: BTreeMap<ConnId, Vec<Bytes>>,
}

impl Server {
    pub fn boot() -> Self {
        let configs = [("offsets.topic.num.partitions", "2"), ("group.initial.rebalance.delay.ms", "0")];
        let config = NodeConfig {
            node_id: NodeId(1),
            cluster_id: Uuid::parse("kafkashoreAAAAAAAAAAAw").expect("the id is valid"),
            directory: "n1/d0".into(),
            advertised_host: "localhost".to_owned(),
            advertised_port: 9092,
            static_configs: configs.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
            durability: Durability::Written,
            cache_bytes: 64 << 20,
            memory_ceiling_bytes: None,
            seed: 7,
        };
        let now = Instant::from_millis(1_000);
        let node = Node::new(config, now, WallTime::from_millis(1_700_000_000_000)).expect("the config is valid");
        let mut server = Self { now, node, store: MemoryStore::new(), last_connection: 0, responses: BTreeMap::new() };
        server.handle_outputs();
        server.advance(Duration::from_secs(5));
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
        server
    }

    pub fn connect(&mut self) -> ConnId {
        self.last_connection += 1;
        let conn = ConnId(self.last_connection);
        self.responses.insert(conn, Vec::new());
        self.input(Input::Connected { conn, role: Role::Broker, client_host: "/127.0.0.1".to_owned() });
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

    /// Sends a stream in chunks of this size over a new connection, until the broker closes it.
    pub fn send_stream(&mut self, stream: &[u8], chunk_size: usize) {
        let conn = self.connect();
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
        while let Some((at, _)) = self.node.next_wake().filter(|(at, _)| *at <= end) {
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
                Output::Event(_) | Output::Log(_) | Output::Ready | Output::Stopped => {}
                // A node that is alone has nobody to talk to.
                Output::Dial { .. } | Output::Send { .. } | Output::Disconnect { .. } => {}
            }
        }
    }
}
