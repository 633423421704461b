//! What producers write: their batches, their retries, and a sample of their keys.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{ConnId, Duration, Instant, NodeId};
use shore_wire::batch::BatchView;
use shore_wire::checksum::{crc32, crc32c, crc32c_append};
use shore_wire::compress::Codec;
use shore_wire::frame::{decode_response, response_correlation_id};
use shore_wire::messages::ProduceResponse;

use super::clients::second_of;
use super::{LiveLedger, StepKind, is_recent, push_bounded};
use crate::{KeyHue, Ledger, Preview};

/// Reading keys costs time for each record, so the ledger reads only this much in each second.
const SAMPLED_RECORDS: u32 = 1_000;
const SAMPLED_BYTES: usize = 256 << 10;

/// Batches that decompress to more bytes are not sampled.
const MAX_DECOMPRESSED_BYTES: usize = 2 << 20;

const MAX_SAMPLED_KEYS: usize = 50_000;

/// A partition remembers as many batches as the page shows.
const MAX_RECENT_BATCHES: usize = 64;
const HUES_PER_BATCH: usize = 4;

/// A producer retries a batch before it has written this many others.
const MAX_WRITTEN_BATCHES: usize = 32;

const MAX_TRANSACTIONAL_PRODUCERS: usize = 32;

/// Java's `delivery.timeout.ms` is two minutes, and librdkafka's five.
const RETRY_TIME: Duration = Duration::from_secs(300);

/// The counts of keyed records start again after this time.
const DISTRIBUTION_TIME: Duration = Duration::from_secs(120);

/// A batch that a broker has appended, or has found in its log.
pub(super) struct Append<'a> {
    pub topic: &'a Arc<str>,
    pub partition: i32,
    pub offsets: Range<i64>,
    pub node: NodeId,
    /// The connection and the correlation id.
    pub request: (ConnId, i32),
    pub sent: &'a Bytes,
}

/// What producers have written to a topic.
#[derive(Clone, Debug, Default)]
pub struct LiveTopic {
    /// The newest batches of each partition, oldest first.
    batches: BTreeMap<i32, VecDeque<RecentBatch>>,
    /// The times of the first and of the last record.
    pub written_time: Option<(Instant, Instant)>,
    pub records: u64,
    /// The records of producers that set keys, by partition.
    pub keyed_records: BTreeMap<i32, u64>,
    /// The times of the first and of the last record in `keyed_records`.
    pub keyed_time: (Instant, Instant),
    /// The client that has written the last of them.
    pub keyed_client: Rc<str>,
    /// The newest key that was written to two partitions.
    pub split_key: Option<SplitKey>,
}

#[derive(Clone, Debug)]
struct RecentBatch {
    offsets: Range<i64>,
    at: Instant,
    hues: [KeyHue; HUES_PER_BATCH],
}

/// A key with records in two partitions.
#[derive(Clone, Debug)]
pub struct SplitKey {
    pub at: Instant,
    pub key: Preview,
    /// The partition and the name of the client, for the earlier record and for the later one.
    pub writes: [(i32, Rc<str>); 2],
    /// The topic has got more partitions between the two records.
    pub has_grown: bool,
}

/// The records that a client's retries have written twice.
#[derive(Clone, Debug)]
pub struct Duplicates {
    pub records: u64,
    pub last_at: Instant,
    /// The topic and the partition of the last one, and its two offsets.
    pub example: (Arc<str>, i32, i64, i64),
}

#[derive(Clone)]
pub(super) struct PendingProduce {
    at: Instant,
    correlation_id: i32,
    version: i16,
    /// The topic of its last appended batch.
    topic: Option<Arc<str>>,
    /// Whether one of its batches is a [`WrittenBatch`].
    is_watched: bool,
}

/// A batch without a producer id. If its producer gets no response, a retry writes it again.
#[derive(Clone, Debug)]
pub(super) struct WrittenBatch {
    at: Instant,
    request: (ConnId, i32),
    topic: Arc<str>,
    partition: i32,
    offsets: Range<i64>,
    fingerprint: u32,
    timestamp: i64,
    /// `None` until the broker has responded.
    has_succeeded: Option<bool>,
}

#[derive(Clone, Default)]
pub(super) struct KeySample {
    second: u64,
    /// What has been read in this second.
    records: u32,
    bytes: usize,
    /// By a hash of the topic and the key.
    keys: BTreeMap<u64, SampledKey>,
}

#[derive(Clone)]
struct SampledKey {
    partition: i32,
    partition_count: usize,
    client: Rc<str>,
}

impl LiveLedger {
    /// The topics that producers have written.
    pub fn topics(&self) -> impl Iterator<Item = (&Arc<str>, &LiveTopic)> {
        self.topics.iter()
    }

    /// The colours of the first keys in a recent batch.
    pub fn batch_hues(&self, topic: &str, partition: i32, offset: i64) -> &[KeyHue] {
        self.recent_batch(topic, partition, offset).map_or(&[], |batch| &batch.hues)
    }

    pub(super) fn appended_at(&self, topic: &str, partition: i32, offset: i64) -> Option<Instant> {
        Some(self.recent_batch(topic, partition, offset)?.at)
    }

    /// The offset after the last batch that a producer has written. 0 if there is none.
    pub(super) fn written_end(&self, topic: &str, partition: i32) -> i64 {
        let last = self.topics.get(topic).and_then(|topic| topic.batches.get(&partition)?.back());
        last.map_or(0, |batch| batch.offsets.end)
    }

    fn recent_batch(&self, topic: &str, partition: i32, offset: i64) -> Option<&RecentBatch> {
        self.topics.get(topic)?.batches.get(&partition)?.iter().rfind(|batch| batch.offsets.contains(&offset))
    }

    pub(super) fn record_retry(&mut self, now: Instant, append: &Append<'_>) {
        let Some(client) = self.client_of_mut(append.request.0) else { return };
        client.producing.deduplicated += append.records();
        let kind = StepKind::Deduplicated { broker: append.node, client: client.name.clone() };
        self.add_step(now, append.topic, append.partition, append.offsets.clone(), kind);
    }

    pub(super) fn record_append(&mut self, ledger: &mut Ledger, now: Instant, append: &Append<'_>) {
        // The message sets of old clients have no batch header.
        let batch = BatchView::parse(append.sent).ok();
        let traffic = ledger.metrics.traffic_at(now, append.topic);
        traffic.written += append.records();
        traffic.written_bytes += append.sent.len() as u64;
        if let Some(batch) = batch.as_ref().filter(|batch| batch.is_transactional()) {
            ledger.add_to_transaction((append.topic, append.partition), batch.producer_id(), append.offsets.clone());
        }
        let Some((client, acks)) = self.count_append(now, append, batch.as_ref()) else { return };
        let unprotected = batch.as_ref().filter(|batch| !batch.has_producer_id() && acks != 0);
        let duplicate_of = unprotected.and_then(|batch| self.find_earlier_attempt(now, append, batch));
        let hues = batch.and_then(|batch| self.sample_keys(ledger, now, append, &batch, &client));
        let has_keys = self.client_of(append.request.0).is_some_and(|client| client.producing.has_keys);
        let topic = self.topics.entry(append.topic.clone()).or_default();
        topic.written_time.get_or_insert((now, now)).1 = now;
        topic.records += append.records();
        if has_keys {
            topic.count_keyed_records(now, append, &client);
        }
        let hues = hues.unwrap_or([KeyHue::Unknown; HUES_PER_BATCH]);
        let recent = RecentBatch { offsets: append.offsets.clone(), at: now, hues };
        push_bounded(topic.batches.entry(append.partition).or_default(), recent, MAX_RECENT_BATCHES);
        let kind = StepKind::Appended { broker: append.node, client, acks, duplicate_of };
        self.add_step(now, append.topic, append.partition, append.offsets.clone(), kind);
    }

    /// Adds a batch to the figures of its client. Returns the client's name, and `acks`.
    fn count_append(
        &mut self,
        now: Instant,
        append: &Append<'_>,
        batch: Option<&BatchView<'_>>,
    ) -> Option<(Rc<str>, i16)> {
        let (conn, correlation_id) = append.request;
        let records = append.records();
        let producer_id = batch.filter(|batch| batch.has_producer_id()).map(BatchView::producer_id);
        let connection = self.connections.get_mut(&conn)?;
        let acks = connection.acks;
        let earlier_records = connection.appended_records;
        connection.appended_records += records;
        if let Some(pending) = connection.produces.iter_mut().rfind(|it| it.correlation_id == correlation_id) {
            pending.topic = Some(append.topic.clone());
            pending.is_watched |= producer_id.is_none();
        }
        let client = self.client_of_mut(conn)?;
        let activity = client.activity_mut(now);
        activity.batches += 1;
        activity.records += records;
        activity.bytes += append.sent.len() as u64;
        activity.single_batches += u64::from(records == 1);
        let bit = crc32c(append.topic.as_bytes()).wrapping_add(append.partition as u32) % u64::BITS;
        activity.partitions |= 1 << bit;
        let producing = &mut client.producing;
        producing.acks = Some(acks);
        producing.producer_id = producer_id;
        producing.is_transactional = batch.is_some_and(BatchView::is_transactional);
        if let Some(id) =
            producer_id.filter(|id| producing.is_transactional && !producing.transactional_producers.contains(id))
        {
            push_bounded(&mut producing.transactional_producers, id, MAX_TRANSACTIONAL_PRODUCERS);
        }
        producing.codec = batch.and_then(BatchView::codec);
        producing.last_topic = Some(append.topic.clone());
        *producing.topics.entry(append.topic.clone()).or_default() += records;
        producing.count_use(now, conn, earlier_records, earlier_records + records);
        Some((client.name.clone(), acks))
    }

    /// Returns the offset at which an earlier attempt has written this batch. Equal contents alone prove nothing, so
    /// something must also have gone wrong with one of the two requests.
    fn find_earlier_attempt(&mut self, now: Instant, append: &Append<'_>, batch: &BatchView<'_>) -> Option<i64> {
        let (conn, _) = append.request;
        let new = WrittenBatch {
            at: now,
            request: append.request,
            topic: append.topic.clone(),
            partition: append.partition,
            offsets: append.offsets.clone(),
            fingerprint: fingerprint(batch),
            timestamp: batch.base_timestamp(),
            has_succeeded: None,
        };
        let is_attempt = |old: &WrittenBatch| {
            if old.fingerprint != new.fingerprint || old.partition != new.partition || old.topic != new.topic {
                return false;
            }
            let has_lost_connection = old.request.0 != conn && !self.awaits_responses(old.request.0);
            let has_failed = old.has_succeeded.map_or(has_lost_connection, |has_succeeded| !has_succeeded);
            // A producer that has timed out closes the connection, perhaps while the response is on its way.
            let is_resent = old.timestamp == new.timestamp && old.request.0 != conn && !self.is_open(old.request.0);
            (has_failed || is_resent) && is_recent(old.at, RETRY_TIME, now)
        };
        let index = self.client_of(conn)?.producing.written.iter().position(is_attempt);
        let producing = &mut self.client_of_mut(conn)?.producing;
        let earlier = index.and_then(|index| producing.written.remove(index));
        push_bounded(&mut producing.written, new, MAX_WRITTEN_BATCHES);
        let earlier = earlier?.offsets;
        let records = append.records().min((earlier.end - earlier.start) as u64);
        producing.duplicates = Some(Duplicates {
            records: records + producing.duplicates.as_ref().map_or(0, |duplicates| duplicates.records),
            last_at: now,
            example: (append.topic.clone(), append.partition, earlier.start, append.offsets.start),
        });
        Some(earlier.start)
    }

    fn is_open(&self, conn: ConnId) -> bool {
        self.connections.contains_key(&conn)
    }

    fn awaits_responses(&self, conn: ConnId) -> bool {
        self.connections.get(&conn).is_some_and(|connection| !connection.produces.is_empty())
    }

    pub(super) fn record_produce_response(&mut self, ledger: &mut Ledger, now: Instant, conn: ConnId, frame: Bytes) {
        let Some(connection) = self.connections.get_mut(&conn) else { return };
        let correlation_id = response_correlation_id(&frame);
        let index = connection.produces.iter().position(|pending| Some(pending.correlation_id) == correlation_id);
        // Responses come in order, so the requests before this one will get none.
        let Some(pending) = index.and_then(|index| connection.produces.drain(..=index).next_back()) else { return };
        if let Some(topic) = &pending.topic {
            ledger.metrics.traffic_at(now, topic).produce_latency.add(now.since(pending.at));
        }
        if !pending.is_watched {
            return;
        }
        let Ok((_, response)) = decode_response::<ProduceResponse>(frame, pending.version) else { return };
        let Some(client) = self.client_of_mut(conn) else { return };
        let results = || response.responses.iter().flat_map(|topic| &topic.partition_responses);
        let written = client.producing.written.iter_mut();
        for batch in written.filter(|batch| batch.request == (conn, pending.correlation_id)) {
            batch.has_succeeded = Some(results().all(|it| it.index != batch.partition || it.error_code == 0));
        }
    }

    /// Reads keys until the sample of this second is full. Returns the colours of the first ones.
    fn sample_keys(
        &mut self,
        ledger: &mut Ledger,
        now: Instant,
        append: &Append<'_>,
        batch: &BatchView<'_>,
        client: &Rc<str>,
    ) -> Option<[KeyHue; HUES_PER_BATCH]> {
        self.key_sample.admit(now, batch.size())?;
        let records = batch.records(MAX_DECOMPRESSED_BYTES).ok()?;
        let partitions = &ledger.topics.get(&**append.topic)?.partitions;
        let partition_count = partitions.last_key_value().map_or(0, |(index, _)| *index as usize + 1);
        let topic_id = partitions.get(&append.partition)?.topic_id;
        let mut hues = [KeyHue::Unknown; HUES_PER_BATCH];
        let mut has_keys = false;
        let room = (SAMPLED_RECORDS - self.key_sample.records) as usize;
        for (index, record) in records.iter().map_while(Result::ok).take(room).enumerate() {
            self.key_sample.records += 1;
            has_keys = record.key.is_some_and(|key| !key.is_empty());
            let Some(key) = record.key.filter(|_| has_keys) else { continue };
            let preview = Preview::new(key);
            if ledger.keys.is_new(append.topic, &preview) {
                Rc::make_mut(&mut ledger.keys).add(append.topic, preview.clone(), append.partition);
            }
            if let Some(hue) = hues.get_mut(index) {
                *hue = ledger.key_hue(append.topic, key);
            }
            let hash = (u64::from(crc32c_append(crc32c(&topic_id.0), key)) << 32) | u64::from(crc32(key));
            let new = SampledKey { partition: append.partition, partition_count, client: client.clone() };
            if let Some(old) = self.key_sample.insert(hash, new).filter(|old| old.partition != append.partition) {
                let writes = [(old.partition, old.client), (append.partition, client.clone())];
                let split =
                    SplitKey { at: now, key: preview, writes, has_grown: old.partition_count < partition_count };
                self.topics.entry(append.topic.clone()).or_default().split_key = Some(split);
            }
        }
        self.client_of_mut(append.request.0)?.producing.has_keys = has_keys;
        Some(hues)
    }
}

impl Append<'_> {
    fn records(&self) -> u64 {
        (self.offsets.end - self.offsets.start) as u64
    }
}

impl LiveTopic {
    fn count_keyed_records(&mut self, now: Instant, append: &Append<'_>, client: &Rc<str>) {
        if self.keyed_records.is_empty() || !is_recent(self.keyed_time.0, DISTRIBUTION_TIME, now) {
            self.keyed_records.clear();
            self.keyed_time.0 = now;
        }
        self.keyed_time.1 = now;
        self.keyed_client = client.clone();
        *self.keyed_records.entry(append.partition).or_default() += append.records();
    }
}

impl PendingProduce {
    pub fn new(at: Instant, correlation_id: i32, version: i16) -> Self {
        Self { at, correlation_id, version, topic: None, is_watched: false }
    }
}

impl KeySample {
    /// `None` if the sample of this second is full.
    fn admit(&mut self, now: Instant, bytes: usize) -> Option<()> {
        if self.second != second_of(now) {
            self.second = second_of(now);
            self.records = 0;
            self.bytes = 0;
        }
        (self.records < SAMPLED_RECORDS && self.bytes < SAMPLED_BYTES).then(|| self.bytes += bytes)
    }

    /// Returns the previous write of the key.
    fn insert(&mut self, hash: u64, key: SampledKey) -> Option<SampledKey> {
        if self.keys.len() >= MAX_SAMPLED_KEYS {
            self.keys.clear();
        }
        self.keys.insert(hash, key)
    }
}

/// A hash of the first record. A retry can have new timestamps and further records, but it begins with that record.
fn fingerprint(batch: &BatchView<'_>) -> u32 {
    const END_BYTES: usize = 128;
    let hash_ends = |hash, bytes: &[u8]| {
        let length = bytes.len().min(END_BYTES);
        crc32c_append(crc32c_append(hash, &bytes[..length]), &bytes[bytes.len() - length..])
    };
    let uncompressed = (batch.codec() == Some(Codec::None)).then(|| batch.records(usize::MAX).ok()).flatten();
    match uncompressed.as_ref().and_then(|records| records.iter().next()?.ok()) {
        Some(first) => hash_ends(hash_ends(0, first.key.unwrap_or_default()), first.value.unwrap_or_default()),
        None => hash_ends(0, batch.payload()),
    }
}
