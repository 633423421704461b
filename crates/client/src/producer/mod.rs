//! The producer. It collects records in a batch per partition and sends the batches to the leaders. With idempotence,
//! retries keep the order and do not duplicate records.
//!
//! - `partitioner`, `batch`, `queue`, `undelivered`: the records that are not delivered yet
//! - `sender`, `results`: requests to the leaders, and the handling of their responses
//! - `identity`, `transactions`: producer ids, epochs and transactions

mod batch;
mod config;
mod identity;
mod partitioner;
mod queue;
mod results;
mod sender;
mod transactions;
mod undelivered;

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;
use core::fmt;
use shore_base::{Instant, Random, earlier};
use shore_wire::security::sasl::Credentials;

pub use config::{Acks, ProducerConfig, SendOptions};
pub use partitioner::key_hash;
use partitioner::partition_for_key;
pub use transactions::{TransactionCall, TransactionError, TransactionState};
pub use undelivered::Undelivered;

use crate::cluster::{Cluster, TopicPartition};
use crate::error::ClientError;
use crate::io::{Input, Output};
use crate::network::{Network, NetworkEvent, Reports};
use batch::{Batch, BatchId, QueuedRecord};
use identity::ProducerIdentity;
use partitioner::Sticky;
use queue::PartitionQueue;
use sender::InFlightBatch;
use transactions::{CoordinatorStep, Transactions};

/// A record to send.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Record {
    /// `None` lets the partitioner choose.
    pub partition: Option<i32>,
    /// In Unix milliseconds.
    pub timestamp: i64,
    pub key: Option<Bytes>,
    /// `None` for a tombstone.
    pub value: Option<Bytes>,
    pub headers: Vec<(String, Option<Bytes>)>,
}

/// Identifies a record of this producer. Ids increase with each `send`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SendId(pub u64);

/// Reports the result of sent records and of transactions.
#[derive(Clone, Debug, PartialEq)]
pub enum ProducerEvent {
    /// The record `records[i]` has the offset `base_offset + i`. The offsets are -1 if the broker did not report them:
    /// with `acks=0`, and after DUPLICATE_SEQUENCE_NUMBER.
    Delivered {
        topic: String,
        partition: i32,
        base_offset: i64,
        log_append_time: i64,
        log_start_offset: i64,
        records: Vec<SendId>,
    },
    /// The producer has given up on these records. After a timeout, they may still be in the log.
    Failed { topic: String, partition: i32, error: ClientError, records: Vec<SendId> },
    /// A transaction call has finished. After an error, [`Producer::transaction_state`] shows how to continue.
    Transaction { call: TransactionCall, result: Result<(), ClientError> },
    /// Only with [`ClientConfig::tracks_records`](crate::ClientConfig::tracks_records).
    Progress(SendProgress),
}

/// The progress of records that have not been delivered or failed yet.
#[derive(Clone, Debug, PartialEq)]
pub enum SendProgress {
    /// The application has called `send`. `contents` has their keys and values, or is empty if these are unknown.
    Queued { topic: String, records: Vec<SendId>, contents: Vec<(Option<Bytes>, Option<Bytes>)> },
    /// The request with this correlation id contains a batch of these records.
    Transmitted { partition: TopicPartition, records: Vec<SendId>, correlation_id: i32, acks: Acks },
}

/// Why the producer rejected a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SendError {
    /// `buffer.memory` is full. Send again after some deliveries.
    BufferFull,
    /// The record exceeds `max.request.size`.
    TooLarge {
        size: u64,
        limit: u64,
    },
    /// The partition number is negative.
    BadPartition(i32),
    /// No transaction is open, or the open one has to be aborted.
    Transaction(TransactionError),
    Closed,
}

impl fmt::Display for SendError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::BufferFull => f.write_str("the producer's buffer is full; send again after some deliveries"),
            Self::TooLarge { size, limit } => write!(f, "the record has {size} bytes, but max.request.size is {limit}"),
            Self::BadPartition(partition) => write!(f, "{partition} is not a partition number"),
            Self::Transaction(error) => error.fmt(f),
            Self::Closed => f.write_str("the producer is closed"),
        }
    }
}

impl std::error::Error for SendError {}

/// A producer. See the [crate documentation](crate) on how to drive it.
#[derive(Clone)]
pub struct Producer {
    config: ProducerConfig,
    network: Network<Purpose>,
    topics: BTreeMap<String, TopicQueue>,
    identity: ProducerIdentity,
    /// Partitions whose sequence numbers have to restart with a new epoch.
    needs_new_epoch: BTreeSet<TopicPartition>,
    transactions: Option<Transactions>,
    random: Random,
    events: VecDeque<ProducerEvent>,
    now: Instant,
    next_id: u64,
    next_batch: u64,
    /// Bytes of records that are neither delivered nor failed.
    buffered: u64,
    /// Records that are neither delivered nor failed.
    unfinished: u64,
    flushing: bool,
    closing: bool,
    /// Whether `pump` has to run.
    needs_pump: bool,
    wake: Option<(Instant, &'static str)>,
}

/// Identifies the request that a response belongs to.
#[derive(Clone, Debug)]
enum Purpose {
    InitProducerId,
    Produce(Vec<InFlightBatch>),
    Transaction(CoordinatorStep),
}

/// What a Produce response reports about an appended batch.
#[derive(Clone, Copy, Debug)]
struct AppendInfo {
    base_offset: i64,
    log_append_time: i64,
    log_start_offset: i64,
}

impl AppendInfo {
    /// The batch was appended, but its offsets and timestamp are unknown.
    const NONE: Self = Self { base_offset: -1, log_append_time: -1, log_start_offset: -1 };
}

/// The undelivered records of a topic.
#[derive(Clone, Debug, Default)]
struct TopicQueue {
    /// Records that wait for the topic's metadata, with their deadlines.
    waiting: VecDeque<(Instant, QueuedRecord)>,
    partitions: Vec<PartitionQueue>,
    sticky: Sticky,
}

impl Producer {
    /// Panics if the configs break the conditions of `idempotence` or `transactional_id`.
    pub fn new(config: ProducerConfig) -> Self {
        assert!(
            !config.idempotence || (config.acks == Acks::All && config.max_in_flight <= 5),
            "idempotence needs acks=all and at most 5 requests in flight"
        );
        let transactions = config.transactional_id.as_deref().map(|id| {
            assert!(config.idempotence, "transactions need idempotence");
            Transactions::new(id, config.transaction_timeout)
        });
        Self {
            network: Network::new(config.client.clone(), "producer network"),
            random: Random::stream(config.client.seed, "partitioner"),
            identity: ProducerIdentity::None,
            needs_new_epoch: BTreeSet::new(),
            transactions,
            config,
            topics: BTreeMap::new(),
            events: VecDeque::new(),
            now: Instant::ZERO,
            next_id: 0,
            next_batch: 0,
            buffered: 0,
            unfinished: 0,
            flushing: false,
            closing: false,
            needs_pump: false,
            wake: None,
        }
    }

    /// Queues a record for sending. An event reports the result.
    pub fn send(&mut self, now: Instant, topic: &str, record: Record) -> Result<SendId, SendError> {
        self.send_with_hash(now, topic, record, None)
    }

    /// Like [`Self::send`], for an owner with its own partitioner. The remainder of `key_hash`, read as
    /// an unsigned number, selects the partition.
    pub fn send_with_hash(
        &mut self,
        now: Instant,
        topic: &str,
        record: Record,
        key_hash: Option<i32>,
    ) -> Result<SendId, SendError> {
        self.now = now;
        if self.closing {
            return Err(SendError::Closed);
        }
        if let Some(partition) = record.partition.filter(|partition| *partition < 0) {
            return Err(SendError::BadPartition(partition));
        }
        self.check_send().map_err(SendError::Transaction)?;
        let id = SendId(self.next_id);
        let queued = QueuedRecord { key_hash, ..QueuedRecord::new(id, record) };
        let size = batch::OVERHEAD + queued.size;
        if size > u64::from(self.config.max_request_size) {
            return Err(SendError::TooLarge { size, limit: u64::from(self.config.max_request_size) });
        }
        if self.buffered + queued.size > self.config.buffer_memory {
            return Err(SendError::BufferFull);
        }
        self.report_queued(topic, &queued);
        self.next_id += 1;
        self.unfinished += 1;
        self.buffered += queued.size;
        if !self.topics.contains_key(topic) {
            self.topics.insert(topic.to_owned(), TopicQueue::default());
            self.network.track_topic(topic);
        }
        if let Some(queued) = self.add_record(topic, queued) {
            let queue = self.topics.get_mut(topic).expect("just added");
            queue.waiting.push_back((now + self.config.max_block, queued));
        }
        self.needs_pump = true;
        Ok(id)
    }

    /// Sends exactly one batch to each of these partitions, regardless of its size, so that a partition gets all its
    /// records or none. Returns the id of the first record of each non-empty batch. One event per batch reports its
    /// result.
    pub fn send_batches(
        &mut self,
        now: Instant,
        batches: impl IntoIterator<Item = (TopicPartition, Vec<Record>)>,
        options: SendOptions,
    ) -> Result<Vec<SendId>, SendError> {
        assert!(!self.config.idempotence || options.acks == Acks::All, "idempotence needs acks=all");
        self.now = now;
        if self.closing {
            return Err(SendError::Closed);
        }
        self.check_send().map_err(SendError::Transaction)?;
        self.needs_pump = true;
        Ok(batches.into_iter().filter_map(|(tp, records)| self.add_batch(tp, records, options)).collect())
    }

    fn add_batch(&mut self, tp: TopicPartition, records: Vec<Record>, options: SendOptions) -> Option<SendId> {
        let index = usize::try_from(tp.partition).expect("the partition is not negative");
        let first = self.next_id;
        let count = records.len();
        let mut queued = (first..).zip(records).map(|(id, record)| QueuedRecord::new(SendId(id), record));
        self.next_batch += 1;
        let mut batch = Batch::new(BatchId(self.next_batch), self.now, queued.next()?);
        batch.records.reserve(count - 1);
        for queued in queued {
            batch.push(queued);
        }
        for queued in &batch.records {
            self.report_queued(&tp.topic, queued);
        }
        batch.full = true;
        batch.options = Some(options);
        self.next_id += count as u64;
        self.unfinished += count as u64;
        self.buffered += batch.size - batch::OVERHEAD;
        self.network.track_topic(&tp.topic);
        let partitions = &mut self.topics.entry(tp.topic.clone()).or_default().partitions;
        partitions.resize_with(partitions.len().max(index + 1), PartitionQueue::default);
        partitions[index].batches.push_back(batch);
        if let Some(transactions) = &mut self.transactions {
            transactions.add_partition(tp);
        }
        Some(SendId(first))
    }

    fn report_queued(&mut self, topic: &str, queued: &QueuedRecord) {
        if !self.config.client.tracks_records {
            return;
        }
        let content = (queued.record.key.clone(), queued.record.value.clone());
        match self.events.back_mut() {
            Some(ProducerEvent::Progress(SendProgress::Queued { topic: last, records, contents })) if last == topic => {
                records.push(queued.id);
                contents.push(content);
            }
            _ => {
                let topic = topic.to_owned();
                let records = vec![queued.id];
                let contents = vec![content];
                self.events.push_back(ProducerEvent::Progress(SendProgress::Queued { topic, records, contents }));
            }
        }
    }

    /// Sends all records without waiting for `linger`. Finished when [`Producer::unfinished`] is 0.
    pub fn flush(&mut self, now: Instant) {
        self.now = now;
        self.flushing = true;
        self.needs_pump = true;
    }

    /// Closes the producer: sends all records, aborts the open transaction, and closes the connections.
    pub fn close(&mut self, now: Instant) {
        self.closing = true;
        self.flush(now);
    }

    /// Drops the producer without another request. Returns its last outputs, which fail the records that have no result
    /// and close the connections.
    pub fn abandon(mut self) -> impl Iterator<Item = Output<ProducerEvent>> {
        self.fail_all(&ClientError::Aborted);
        self.network.close();
        core::iter::from_fn(move || self.network.poll(&mut self.events))
    }

    /// Whether `close` was called.
    pub fn is_closing(&self) -> bool {
        self.closing
    }

    /// Whether closing has finished.
    pub fn is_closed(&self) -> bool {
        let open = self.transactions.as_ref().is_some_and(Transactions::is_ongoing);
        self.closing && self.unfinished == 0 && !open
    }

    /// Records that are neither delivered nor failed.
    pub fn unfinished(&self) -> u64 {
        self.unfinished
    }

    /// How much of `buffer.memory` the unfinished records take.
    pub fn buffered_bytes(&self) -> u64 {
        self.buffered
    }

    /// Uses these credentials for all later logins and re-authentications.
    pub fn set_credentials(&mut self, credentials: Credentials) {
        self.network.set_credentials(credentials);
    }

    /// The client's cached metadata, which may be stale.
    pub fn cluster(&self) -> &Cluster {
        &self.network.cluster
    }

    /// The reports about requests and connections, which the owner can enable and drain.
    pub fn reports(&mut self) -> &mut Reports {
        &mut self.network.reports
    }

    /// The producer id and epoch, once the broker has assigned them.
    pub fn producer_id(&self) -> Option<(i64, i16)> {
        self.identity.known()
    }

    /// Takes an input from the owner, who must then call [`Self::poll`].
    pub fn handle(&mut self, now: Instant, input: Input) {
        self.now = now;
        self.network.handle(now, input);
        while let Some(event) = self.network.next_event() {
            match event {
                NetworkEvent::Disconnected(_) => {}
                NetworkEvent::Unlisted(id) => {
                    if let Some(transactions) = &mut self.transactions {
                        transactions.forget_coordinator(id);
                    }
                }
                NetworkEvent::AuthenticationFailed(error) => {
                    self.fail_waiting_steps(&error);
                    self.give_up(Some(&error));
                }
                NetworkEvent::ClusterChanged => self.add_waiting_records(),
                NetworkEvent::Response { purpose: Purpose::InitProducerId, version, frame } => {
                    self.handle_producer_id(version, frame);
                }
                NetworkEvent::Failed { purpose: Purpose::InitProducerId } => self.retry_producer_id(),
                NetworkEvent::Response { purpose: Purpose::Produce(sent), version, frame } => {
                    self.handle_produce(sent, version, frame);
                }
                NetworkEvent::Failed { purpose: Purpose::Produce(sent) } => self.handle_lost_produce(sent),
                NetworkEvent::Response { purpose: Purpose::Transaction(step), version, frame } => {
                    self.handle_step_response(step, version, frame);
                }
                NetworkEvent::Failed { purpose: Purpose::Transaction(step) } => self.handle_lost_step(step),
            }
        }
        self.needs_pump = true;
    }

    /// The next thing that the owner has to do. Call this until it returns `None`.
    pub fn poll(&mut self) -> Option<Output<ProducerEvent>> {
        if core::mem::take(&mut self.needs_pump) {
            self.pump();
        }
        self.network.poll(&mut self.events)
    }

    /// When the client needs [`Input::Wake`], and the name of that timer.
    pub fn next_wake(&self) -> Option<(Instant, &'static str)> {
        earlier(self.wake, self.network.next_wake())
    }

    /// Does all work that is due.
    fn pump(&mut self) {
        self.give_up(None);
        if self.unfinished > 0 || self.transactions.as_ref().is_some_and(|transactions| transactions.call.is_some()) {
            self.network.resume();
        }
        self.resolve_sequences();
        self.network.fetch_metadata_if_needed(self.now);
        let must_wait = self.pump_transactions();
        if self.unfinished == 0 {
            self.flushing = self.closing;
        } else if !must_wait {
            if self.transactions.is_none() && self.config.idempotence {
                self.begin_epoch();
                self.request_producer_id();
            }
            if !self.config.idempotence || self.identity.known().is_some() {
                self.send_ready();
            }
        }
        if self.is_closed() {
            self.network.close();
        }
        self.wake = self.next_due();
    }

    /// Moves waiting records to their partitions, once the topic's metadata is known.
    fn add_waiting_records(&mut self) {
        let topics: Vec<String> =
            self.topics.iter().filter(|(_, queue)| !queue.waiting.is_empty()).map(|(topic, _)| topic.clone()).collect();
        for topic in topics {
            let queue = self.topics.get_mut(&topic).expect("the topic exists");
            let mut waiting = core::mem::take(&mut queue.waiting);
            while let Some((deadline, queued)) = waiting.pop_front() {
                if let Some(queued) = self.add_record(&topic, queued) {
                    waiting.push_front((deadline, queued));
                    break;
                }
            }
            self.topics.get_mut(&topic).expect("the topic exists").waiting = waiting;
        }
    }

    /// Adds a record to a batch of its partition. Returns the record if the partitions are not known yet.
    fn add_record(&mut self, topic: &str, queued: QueuedRecord) -> Option<QueuedRecord> {
        let Self { topics, network, random, config, now, next_batch, .. } = self;
        let queue = topics.get_mut(topic)?;
        let next_id = || {
            *next_batch += 1;
            BatchId(*next_batch)
        };
        match append(queue, (&network.cluster, topic), random, config, *now, queued, next_id) {
            Ok(partition) => {
                if let Some(transactions) = &mut self.transactions {
                    transactions.add_partition(TopicPartition::new(topic, partition));
                }
                None
            }
            Err(queued) => {
                // The partition may be newer than the metadata.
                network.refresh_metadata();
                Some(*queued)
            }
        }
    }

    fn finish(&mut self, tp: &TopicPartition, batch: Batch, result: Result<AppendInfo, ClientError>) {
        self.buffered -= batch.records.iter().map(|record| record.size).sum::<u64>();
        self.unfinished -= batch.records.len() as u64;
        let records = batch.records.iter().map(|record| record.id).collect();
        let topic = tp.topic.clone();
        let partition = tp.partition;
        self.events.push_back(match result {
            Ok(AppendInfo { base_offset, log_append_time, log_start_offset }) => {
                ProducerEvent::Delivered { topic, partition, base_offset, log_append_time, log_start_offset, records }
            }
            Err(error) => ProducerEvent::Failed { topic, partition, error, records },
        });
    }
}

/// Adds a record to a batch of its partition, and returns the partition. Returns the record if the partitions are not
/// known yet.
fn append(
    queue: &mut TopicQueue,
    (cluster, topic): (&Cluster, &str),
    random: &mut Random,
    config: &ProducerConfig,
    now: Instant,
    queued: QueuedRecord,
    next_id: impl FnOnce() -> BatchId,
) -> Result<i32, Box<QueuedRecord>> {
    let Some(count) = cluster.partition_count(topic).filter(|count| *count > 0) else { return Err(Box::new(queued)) };
    let batch_size = u64::from(config.batch_size);
    let partition = match (queued.record.partition, &queued.record.key) {
        // As in Kafka, the record waits until the partition exists.
        (Some(partition), _) if partition >= count => return Err(Box::new(queued)),
        (Some(partition), _) => partition,
        (None, _) if let Some(hash) = queued.key_hash => (hash.cast_unsigned() % count.cast_unsigned()).cast_signed(),
        (None, Some(key)) => partition_for_key(key, count),
        (None, None) => {
            let mut available: Vec<i32> = (0..count).filter(|index| cluster.leader(topic, *index).is_some()).collect();
            if available.is_empty() {
                available = (0..count).collect();
            }
            let partition = queue.sticky.choose(random, &available);
            queue.sticky.add_bytes(queued.size, batch_size);
            partition
        }
    };
    if queue.partitions.len() <= partition as usize {
        queue.partitions.resize_with(count as usize, PartitionQueue::default);
    }
    let batches = &mut queue.partitions[partition as usize].batches;
    match batches.back_mut() {
        Some(batch) if batch.has_room_for(&queued, batch_size) => batch.push(queued),
        last => {
            if let Some(last) = last {
                last.full = true;
            }
            batches.push_back(Batch::new(next_id(), now, queued));
        }
    }
    Ok(partition)
}
