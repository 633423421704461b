//! Measures how fast a node appends: from the Produce request to its response, with a store in memory.

use std::collections::VecDeque;
use std::future::Future;
use std::pin::pin;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use bytes::Bytes;
use shore_base::{ConnId, NodeId, Uuid};
use shore_broker::{Durability, NodeConfig};
use shore_log::memory::MemoryStore;
use shore_log::storage::{StoreCall, StoreReply};
use shore_sim::{Disk, World, WorldOutput};
use shore_wire::compress::Codec;
use shore_wire::frame::{Frame, decode_response, encode_request};
use shore_wire::messages::create_partitions_request::CreatePartitionsTopic;
use shore_wire::messages::create_topics_request::CreatableTopic;
use shore_wire::messages::{
    CreatePartitionsRequest, CreatePartitionsResponse, CreateTopicsRequest, CreateTopicsResponse, ProduceResponse,
    StrBytes,
};

use crate::Measured;
use crate::wire::{PRODUCE_VERSION, TOPIC, batch, produce};

/// How much each node appends.
const BYTES_PER_NODE: usize = 64 << 20;
/// The cache of the page's node.
const CACHE_BYTES: u64 = 32 << 20;
/// How many nodes run before the measurement. V8 compiles hot code while it runs, some of it only after two nodes.
const WARMUP_NODES: usize = 3;
const CREATE_TOPICS_VERSION: i16 = 7;
const CREATE_PARTITIONS_VERSION: i16 = 3;
/// The controller rejects requests that write more than 10,000 records.
const MAX_NEW_PARTITIONS: i32 = 5_000;
const NODE: NodeId = NodeId(1);
/// The virtual time between two requests.
const REQUEST_INTERVAL: Duration = Duration::from_micros(100);

/// Executes the node's store calls in order.
pub trait Store {
    fn execute(&mut self, calls: Vec<StoreCall>) -> impl Future<Output = Vec<StoreReply>>;
}

impl Store for MemoryStore {
    async fn execute(&mut self, calls: Vec<StoreCall>) -> Vec<StoreReply> {
        calls.into_iter().map(|call| MemoryStore::execute(self, call)).collect()
    }
}

/// Appends batches of 100-byte records to a node in memory.
pub fn round(now: &dyn Fn() -> f64) -> Vec<Measured> {
    let case = |(label, size): (&str, usize)| {
        let batch = batch(size, Codec::None);
        let count = BYTES_PER_NODE / batch.len();
        for _ in 0..WARMUP_NODES {
            run_ready(fill(&batch, count, now));
        }
        let millis = run_ready(fill(&batch, count, now));
        Measured {
            name: format!("a node appends batches of {label}"),
            megabytes_per_second: (count * batch.len()) as f64 / millis / 1e3,
        }
    };
    [("16 KiB", 16 << 10), ("1 MiB", 1 << 20)].map(case).into()
}

/// Returns how many milliseconds a new node takes to acknowledge `count` batches.
async fn fill(batch: &Bytes, count: usize, now: &dyn Fn() -> f64) -> f64 {
    let mut node = Node::boot(MemoryStore::new()).await;
    let frame = produce(batch);
    let start = now();
    let mut response = node.call(frame.clone()).await;
    let records = {
        assert_eq!(base_offset(&response), 0);
        i64::from(i32::from_be_bytes(batch[57..61].try_into().expect("a batch has a header")))
    };
    for _ in 1..count {
        response = node.call(frame.clone()).await;
    }
    let millis = now() - start;
    assert_eq!(base_offset(&response), (count as i64 - 1) * records, "every batch is appended once");
    millis
}

/// A world of one node with one topic.
pub struct Node<S> {
    world: World,
    conn: ConnId,
    store: S,
    calls: Vec<StoreCall>,
    responses: VecDeque<(ConnId, Frame)>,
    is_ready: bool,
}

impl<S: Store> Node<S> {
    /// A new node like that of the page. Its topic has one partition.
    pub async fn boot(store: S) -> Self {
        Self::with_partitions(store, 1, CACHE_BYTES).await
    }

    /// A new node whose topic has this many partitions.
    pub async fn with_partitions(store: S, partitions: i32, cache_bytes: u64) -> Self {
        let mut node = Self::start(store, cache_bytes).await;
        node.create_topic(partitions).await;
        node
    }

    /// Starts a node on the store of this one, with an empty cache.
    pub async fn restarted(self) -> Self {
        Self::start(self.store, CACHE_BYTES).await
    }

    async fn start(store: S, cache_bytes: u64) -> Self {
        let config = NodeConfig {
            node_id: NODE,
            cluster_id: Uuid([1; 16]),
            directory: "n1/d0".into(),
            advertised_host: "localhost".into(),
            advertised_port: 9092,
            static_configs: [("offsets.topic.replication.factor".to_owned(), "1".to_owned())].into_iter().collect(),
            durability: Durability::Written,
            cache_bytes,
            memory_ceiling_bytes: None,
            seed: 1,
            secret: Default::default(),
        };
        let mut world = World::new(1);
        world.boot(config, Disk::External);
        let mut node =
            Self { world, conn: ConnId(0), store, calls: Vec::new(), responses: VecDeque::new(), is_ready: false };
        while !node.is_ready {
            node.advance_to_next_timer().await;
        }
        node.conn = node.connect();
        node
    }

    pub fn connect(&mut self) -> ConnId {
        self.world.connect(NODE)
    }

    /// Sends a request and returns its response.
    pub async fn call(&mut self, frame: Bytes) -> Frame {
        self.send(self.conn, frame).await;
        self.next_response().await.1
    }

    /// Sends a request and lets the node work until it waits.
    pub async fn send(&mut self, conn: ConnId, frame: Bytes) {
        self.world.advance(self.world.now() + REQUEST_INTERVAL);
        self.world.receive(conn, frame);
        self.drain().await;
    }

    /// Waits for the next response on any connection.
    pub async fn next_response(&mut self) -> (ConnId, Frame) {
        loop {
            if let Some(response) = self.responses.pop_front() {
                return response;
            }
            self.advance_to_next_timer().await;
        }
    }

    async fn create_topic(&mut self, partitions: i32) {
        let mut topic = CreatableTopic::default();
        topic.name = StrBytes::from(TOPIC);
        topic.num_partitions = partitions.min(MAX_NEW_PARTITIONS);
        topic.replication_factor = 1;
        let mut request = CreateTopicsRequest::default();
        request.timeout_ms = 30_000;
        request.topics.push(topic);
        let request = encode_request(0, Some("bench"), CREATE_TOPICS_VERSION, &request).expect("our own request");
        let response = self.call(request.body()).await;
        let (_, response) = decode_response::<CreateTopicsResponse>(response.body(), CREATE_TOPICS_VERSION)
            .expect("a response in the requested version");
        assert_eq!(response.topics[0].error_code, 0);
        if partitions > MAX_NEW_PARTITIONS {
            self.create_partitions(partitions).await;
        }
    }

    async fn create_partitions(&mut self, partitions: i32) {
        let mut topic = CreatePartitionsTopic::default();
        topic.name = StrBytes::from(TOPIC);
        topic.count = partitions;
        topic.assignments = None;
        let mut request = CreatePartitionsRequest::default();
        request.timeout_ms = 30_000;
        request.topics.push(topic);
        let request = encode_request(0, Some("bench"), CREATE_PARTITIONS_VERSION, &request).expect("our own request");
        let response = self.call(request.body()).await;
        let (_, response) = decode_response::<CreatePartitionsResponse>(response.body(), CREATE_PARTITIONS_VERSION)
            .expect("a response in the requested version");
        assert_eq!(response.results[0].error_code, 0);
    }

    async fn advance_to_next_timer(&mut self) {
        self.drain().await;
        let (due, _) = self.world.next_due().expect("a running node has timers");
        self.world.advance(due);
        self.drain().await;
    }

    /// Lets the node and its store work until both wait.
    async fn drain(&mut self) {
        loop {
            while let Some(output) = self.world.poll() {
                match output {
                    WorldOutput::Store { call, .. } => self.calls.push(call),
                    WorldOutput::Respond { conn, frame } => self.responses.push_back((conn, frame)),
                    WorldOutput::Ready { .. } => self.is_ready = true,
                    WorldOutput::Close { reason, .. } => panic!("the node closed the connection: {reason}"),
                    WorldOutput::Log { line, .. } | WorldOutput::ApplicationLog(line) => {
                        panic!("unexpected log line: {line}")
                    }
                    WorldOutput::BootFailed { reason, .. } => panic!("the node does not start: {reason}"),
                    WorldOutput::Stopped { .. } | WorldOutput::ShutDown => panic!("the node stopped"),
                    WorldOutput::Http { .. } => panic!("there are no HTTP requests"),
                    WorldOutput::Dial { .. } | WorldOutput::SendRequest { .. } | WorldOutput::Disconnect { .. } => {
                        panic!("there are no other nodes")
                    }
                    WorldOutput::Program { .. } | WorldOutput::Timer(_) => panic!("there are no clients"),
                }
            }
            if self.calls.is_empty() {
                return;
            }
            for reply in self.store.execute(std::mem::take(&mut self.calls)).await {
                self.world.store_reply(NODE, reply);
            }
        }
    }
}

/// Returns the base offset of an acknowledged batch.
pub fn base_offset(response: &Frame) -> i64 {
    let (_, response) =
        decode_response::<ProduceResponse>(response.body(), PRODUCE_VERSION).expect("a Produce response");
    let partition = &response.responses[0].partition_responses[0];
    assert_eq!(partition.error_code, 0, "the batch was rejected");
    partition.base_offset
}

/// Runs a future that never waits.
pub fn run_ready<T>(work: impl Future<Output = T>) -> T {
    match pin!(work).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(done) => done,
        Poll::Pending => unreachable!("a store in memory never waits"),
    }
}
