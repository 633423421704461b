//! A node on a memory store, driven with request frames.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use shore_base::{ConnId, Duration, Instant, NodeId, Uuid, WallTime};
use shore_broker::{Durability, Input, ListenerId, Node, NodeConfig, Output, Peer};
use shore_log::memory::MemoryStore;
use shore_log::storage::{ReadRange, StoreCall, StoreError, StoreOp, StoreReply};
use shore_wire::batch::{BatchBuilder, BatchOptions};
use shore_wire::frame;
use shore_wire::messages::{
    CreateTopicsRequest, CreateTopicsResponse, KafkaRequest, KafkaResponse, MetadataRequest, MetadataResponse,
    ProduceRequest, ProduceResponse, RequestResponsePair, create_topics_request::CreatableTopic,
    metadata_request::MetadataRequestTopic, produce_request::PartitionProduceData, produce_request::TopicProduceData,
};
use shore_wire::security::acl::Acl;

/// The state of the simulated disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disk {
    Works,
    /// Store calls are pending until the disk works again.
    Hangs,
    Fails,
}

pub struct Server {
    pub node: Node,
    pub store: MemoryStore,
    pub disk: Disk,
    pub now: Instant,
    /// The client of the next connections.
    pub peer: Peer,
    pub log: Vec<String>,
    pub events: Vec<shore_broker::event::Event>,
    pub needed_acls: Vec<Acl>,
    pub writes: usize,
    /// The number of writes after which the disk hangs.
    max_writes: usize,
    pending_calls: VecDeque<StoreCall>,
    responses: BTreeMap<ConnId, VecDeque<Bytes>>,
    pub closed: BTreeMap<ConnId, String>,
    pub is_ready: bool,
    pub boot_failures: Vec<String>,
    pub is_stopped: bool,
    next_conn: u64,
    next_correlation_id: i32,
}

pub fn config() -> NodeConfig {
    let configs = [
        ("offsets.topic.num.partitions", "4"),
        ("offsets.topic.replication.factor", "1"),
        ("transaction.state.log.num.partitions", "3"),
        ("transaction.state.log.replication.factor", "1"),
        ("share.coordinator.state.topic.replication.factor", "1"),
        ("transaction.state.log.min.isr", "1"),
        ("share.coordinator.state.topic.min.isr", "1"),
        ("group.initial.rebalance.delay.ms", "0"),
    ];
    NodeConfig {
        node_id: NodeId(1),
        cluster_id: Uuid::parse("kafkashoreAAAAAAAAAAAw").expect("a uuid"),
        directory: "n1/d0".into(),
        advertised_host: "localhost".to_owned(),
        advertised_port: 9092,
        static_configs: configs.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
        durability: Durability::Written,
        cache_bytes: 64 << 20,
        memory_ceiling_bytes: None,
        seed: 7,
        secret: Default::default(),
    }
}

pub const WALL: i64 = 1_700_000_000_000;

impl Server {
    pub fn start() -> Self {
        Self::with(config())
    }

    pub fn with(config: NodeConfig) -> Self {
        Self::on(config, MemoryStore::default())
    }

    pub fn on(config: NodeConfig, store: MemoryStore) -> Self {
        let mut server = Self::boot(config, store, Disk::Works);
        server.run();
        assert!(server.is_ready, "{:?}", server.log);
        server
    }

    pub fn boot(config: NodeConfig, store: MemoryStore, disk: Disk) -> Self {
        let now = Instant::from_millis(1_000);
        let node = Node::new(config, now, WallTime::from_millis(WALL)).expect("a valid config");
        let mut server = Self {
            node,
            store,
            disk,
            now,
            peer: Peer::outside("/127.0.0.1"),
            log: Vec::new(),
            events: Vec::new(),
            needed_acls: Vec::new(),
            writes: 0,
            max_writes: usize::MAX,
            pending_calls: VecDeque::new(),
            responses: BTreeMap::new(),
            closed: BTreeMap::new(),
            is_ready: false,
            boot_failures: Vec::new(),
            is_stopped: false,
            next_conn: 0,
            next_correlation_id: 0,
        };
        server.drain();
        server
    }

    pub fn input(&mut self, input: Input) {
        self.node.handle(self.now, input);
        self.drain();
    }

    /// Handles all outputs of the node.
    pub fn drain(&mut self) {
        while let Some(output) = self.node.poll() {
            match output {
                Output::Respond { conn, frame } => self.responses.entry(conn).or_default().push_back(frame.body()),
                Output::Close { conn, reason } => {
                    self.closed.insert(conn, reason);
                }
                // The brokers that tests register do not listen.
                Output::Dial { conn, .. } => self.node.handle(self.now, Input::ChannelClosed { conn }),
                Output::Send { .. } | Output::Disconnect { .. } => {}
                Output::Store(request) => {
                    self.pending_calls.push_back(request);
                    if self.disk != Disk::Hangs {
                        self.complete_store_calls();
                    }
                }
                Output::Event(event) => self.events.push(event),
                Output::AclNeeded(acl) => self.needed_acls.push(acl),
                Output::Log(line) => self.log.push(line),
                Output::Ready => self.is_ready = true,
                Output::BootFailed { reason } => self.boot_failures.push(reason),
                Output::Stopped => self.is_stopped = true,
            }
        }
    }

    pub fn complete_store_calls(&mut self) {
        while self.complete_store_call() {}
        self.drain();
    }

    /// Makes the disk hang after this many writes in total.
    pub fn hang_disk_after(&mut self, writes: usize) {
        self.max_writes = writes;
    }

    /// Returns the ops of the oldest pending store call.
    pub fn pending_ops(&self) -> &[StoreOp] {
        match self.pending_calls.front() {
            Some(StoreCall::Store { ops, .. }) => ops,
            _ => &[],
        }
    }

    /// Returns the reads of the oldest pending store call.
    pub fn pending_reads(&self) -> &[ReadRange] {
        match self.pending_calls.front() {
            Some(StoreCall::Load { reads, .. }) => reads,
            _ => &[],
        }
    }

    /// Completes the oldest pending store call. Returns false if there is none or if the disk hangs from now on.
    pub fn complete_store_call(&mut self) -> bool {
        let is_write = !self.pending_ops().is_empty();
        if is_write && self.writes >= self.max_writes {
            self.disk = Disk::Hangs;
            return false;
        }
        let Some(request) = self.pending_calls.pop_front() else { return false };
        self.writes += usize::from(is_write);
        let reply = match request {
            StoreCall::Store { token, .. } if self.disk == Disk::Fails => {
                StoreReply::Stored { token, result: Err(StoreError::Full("the test's disk".to_owned())) }
            }
            request => self.store.execute(request),
        };
        self.node.handle(self.now, Input::Store(reply));
        true
    }

    /// Executes the oldest pending store call.
    pub fn execute_next_store_call(&mut self) {
        let request = self.pending_calls.pop_front().expect("a pending store call");
        let reply = self.store.execute(request);
        self.node.handle(self.now, Input::Store(reply));
        self.drain();
    }

    pub fn set_disk(&mut self, disk: Disk) {
        self.disk = disk;
        if disk != Disk::Hangs {
            self.complete_store_calls();
        }
    }

    /// Advances the clock until the node is ready or nothing is due within a second.
    pub fn run(&mut self) {
        for _ in 0..50 {
            match self.node.next_wake() {
                Some((at, _)) if !self.is_ready && at <= self.now + Duration::from_secs(1) => {
                    self.now = self.now.max(at);
                    self.input(Input::Wake);
                }
                _ => return,
            }
        }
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

    pub fn connect(&mut self) -> ConnId {
        self.connect_to(ListenerId::FIRST)
    }

    pub fn connect_to(&mut self, listener: ListenerId) -> ConnId {
        self.next_conn += 1;
        let conn = ConnId(self.next_conn);
        self.input(Input::Connected { conn, listener, peer: self.peer.clone() });
        conn
    }

    /// Sends a request without waiting for the response.
    pub fn send<M: KafkaRequest>(&mut self, conn: ConnId, version: i16, request: &M) -> i32 {
        self.next_correlation_id += 1;
        let id = self.next_correlation_id;
        let frame = frame::encode_request(id, Some("test"), version, request)
            .unwrap_or_else(|error| panic!("request {} v{version}: {error}", M::API_KEY.value()));
        self.input(Input::Request { conn, frame: frame.body() });
        id
    }

    /// Returns the next response on a connection, if there is one.
    pub fn take_response<R: KafkaResponse>(&mut self, conn: ConnId, version: i16) -> Option<(i32, R)> {
        let bytes = self.responses.get_mut(&conn)?.pop_front()?;
        let decoded = frame::decode_response(bytes, version)
            .unwrap_or_else(|error| panic!("response {} v{version}: {error}", R::API_KEY.value()));
        Some(decoded)
    }

    pub fn take_raw_response(&mut self, conn: ConnId) -> Option<Bytes> {
        self.responses.get_mut(&conn)?.pop_front()
    }

    pub fn call<M>(&mut self, version: i16, request: &M) -> M::Response
    where
        M: KafkaRequest + RequestResponsePair,
        M::Response: KafkaResponse,
    {
        let conn = self.connect();
        let response = self.call_on(conn, version, request);
        self.input(Input::Disconnected { conn });
        response
    }

    pub fn call_on<M>(&mut self, conn: ConnId, version: i16, request: &M) -> M::Response
    where
        M: KafkaRequest + RequestResponsePair,
        M::Response: KafkaResponse,
    {
        let sent = self.send(conn, version, request);
        let (id, response) = self.take_response(conn, version).unwrap_or_else(|| {
            panic!("no response to {} v{version}: {:?}", M::API_KEY.value(), self.closed.get(&conn))
        });
        assert_eq!(id, sent);
        response
    }

    /// Stops the node cleanly and starts it again on the same store.
    pub fn restart(mut self) -> Self {
        let config = self.node.config().clone();
        self.input(Input::Stop);
        assert!(self.is_stopped);
        Self::on(config, self.store)
    }

    /// Starts the node again on the same store as after a kill.
    pub fn crash(self) -> Self {
        let config = self.node.config().clone();
        Self::on(config, self.store)
    }

    pub fn create_topic(&mut self, name: &str, partitions: i32, configs: &[(&str, &str)]) -> CreateTopicsResponse {
        let mut topic = new_topic(name);
        topic.num_partitions = partitions;
        for (name, value) in configs {
            let mut config = shore_wire::messages::create_topics_request::CreatableTopicConfig::default();
            config.name = (*name).into();
            config.value = Some((*value).into());
            topic.configs.push(config);
        }
        let mut request = CreateTopicsRequest::default();
        request.topics = vec![topic];
        request.timeout_ms = 1_000;
        self.call(7, &request)
    }

    pub fn metadata(&mut self, version: i16, topics: Option<&[&str]>) -> MetadataResponse {
        let mut request = metadata_request(topics.unwrap_or_default());
        // In version 0 an empty list asks for all topics.
        if topics.is_none() && version > 0 {
            request.topics = None;
        }
        self.call(version, &request)
    }

    /// Produces one batch of these values and returns its base offset and error code.
    pub fn produce(&mut self, topic: &str, partition: i32, values: &[&str]) -> (i64, i16) {
        let response = self.call(9, &produce_request(topic, partition, -1, batch(values)));
        produced(&response)
    }
}

/// Returns a Metadata request for these topics, with auto-creation allowed.
pub fn metadata_request(topics: &[&str]) -> MetadataRequest {
    let named = |name: &&str| {
        let mut topic = MetadataRequestTopic::default();
        topic.name = Some((*name).into());
        topic
    };
    let mut request = MetadataRequest::default();
    request.topics = Some(topics.iter().map(named).collect());
    request.allow_auto_topic_creation = true;
    request
}

/// Returns a topic that uses the broker's defaults.
pub fn new_topic(name: &str) -> CreatableTopic {
    let mut topic = CreatableTopic::default();
    topic.name = name.into();
    topic.num_partitions = -1;
    topic.replication_factor = -1;
    topic
}

pub fn produced(response: &ProduceResponse) -> (i64, i16) {
    let partition = &response.responses[0].partition_responses[0];
    (partition.base_offset, partition.error_code)
}

pub fn batch(values: &[&str]) -> Bytes {
    batch_with(BatchOptions::default(), values)
}

pub fn batch_with(options: BatchOptions, values: &[&str]) -> Bytes {
    let mut batch = BatchBuilder::new(options);
    for value in values {
        batch.append(WALL, None, Some(value.as_bytes()), []);
    }
    batch.finish()
}

pub fn produce_request(topic: &str, partition: i32, acks: i16, records: Bytes) -> ProduceRequest {
    let mut data = PartitionProduceData::default();
    data.index = partition;
    data.records = Some(records);
    let mut topic_data = TopicProduceData::default();
    topic_data.name = topic.into();
    topic_data.partition_data = vec![data];
    let mut request = ProduceRequest::default();
    request.acks = acks;
    request.timeout_ms = 30_000;
    request.topic_data = vec![topic_data];
    request
}
