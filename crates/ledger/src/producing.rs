//! Follows records from a producer's `send` to a broker, and the result back to the producer.
//!
//! The producer reports which records are in a request, and the broker reports which request it has appended. The
//! correlation id connects the two.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use bytes::Bytes;
use shore_base::{ConnId, Duration, Instant, NodeId, SmallMap};
use shore_client::{Acks, SendProgress};
use shore_wire::api::ApiKey;
use shore_wire::batch::BatchView;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{Frame, decode_request, decode_request_head, decode_response, response_correlation_id};
use shore_wire::messages::{ProduceRequest, ProduceResponse};

use crate::records::SendResult;
use crate::shared_map::SharedMap;
use crate::{Details, Ledger, Outcome, PartitionName, Preview, RateOwner, RecordEntry, RecordEvent, RecordId};
use shore_app::SendFailure;
use shore_engine::{ActorId, Engine};

/// A producer's unfinished sends.
#[derive(Clone, Default)]
pub(crate) struct Sends {
    /// The records without a result, by the producer's number for them.
    unfinished: SharedMap<RecordId>,
    /// The batches of the requests that the producer is about to send, by correlation id.
    unsent: BTreeMap<i32, Vec<Batch>>,
}

#[derive(Clone)]
struct Batch {
    topic: Rc<str>,
    partition: i32,
    acks: Acks,
    records: Rc<[RecordId]>,
    has_reached_log: bool,
}

#[derive(Clone)]
pub(crate) struct Connection {
    broker: NodeId,
    /// The Produce requests whose outcome is not yet known, oldest first.
    requests: VecDeque<Request>,
    closed_at: Option<Instant>,
}

#[derive(Clone)]
struct Request {
    correlation_id: i32,
    version: i16,
    batches: Vec<Batch>,
    has_response: bool,
}

/// A broker still serves the requests that it has received before their connection closed.
const CLOSED_CONNECTION_RETENTION: Duration = Duration::from_secs(60);
/// The contents of batches that decompress to more bytes stay unknown.
const MAX_DECOMPRESSED_BYTES: usize = 4 << 20;

impl Ledger {
    pub(crate) fn record_progress(&mut self, now: Instant, actor: ActorId, progress: &SendProgress) {
        let Some(client) = self.clients.get_mut(&actor) else { return };
        match progress {
            SendProgress::Queued { topic, records, contents } => {
                for (index, number) in records.iter().enumerate() {
                    let preview = |bytes: &Option<Bytes>| bytes.as_deref().map(Preview::new);
                    let content = contents.get(index).map(|(key, value)| (preview(key), preview(value)));
                    let id = self.records.add(now, &client.name, topic, Details { content, ..Details::default() });
                    client.sends.unfinished.insert(number.0 as i64, id);
                }
            }
            SendProgress::Transmitted { partition, records, correlation_id, acks } => {
                let ids = records.iter().filter_map(|number| client.sends.unfinished.get(number.0 as i64));
                let records: Rc<[RecordId]> = ids.copied().collect();
                for &id in records.iter() {
                    self.records.set_acks(id, *acks);
                    self.records.update(id, |entry| {
                        entry.partition = Some(partition.partition);
                        entry.attempts = entry.attempts.saturating_add(1);
                        entry.is_in_transit = *acks == Acks::None;
                    });
                }
                let topic = partition.topic.as_str().into();
                let partition = partition.partition;
                let batch = Batch { topic, partition, acks: *acks, records, has_reached_log: false };
                client.sends.unsent.entry(*correlation_id).or_default().push(batch);
            }
        }
    }

    pub(crate) fn record_request(&mut self, engine: &Engine, now: Instant, conn: ConnId, frame: &Bytes) {
        if !frame.starts_with(&ApiKey::Produce.key().to_be_bytes()) {
            return;
        }
        let Some(broker) = engine.node_of_connection(conn) else { return };
        let Ok((head, body)) = decode_request_head(frame) else { return };
        let client = engine.actor_of_connection(conn).and_then(|actor| self.clients.get_mut(&actor));
        let Some(batches) = client.and_then(|client| client.sends.unsent.remove(&head.correlation_id)) else { return };
        self.add_missing_contents(&batches, body, head.api_version);
        for batch in &batches {
            self.records.add_event(&batch.records, now, &RecordEvent::Transmitted { broker });
        }
        let request =
            Request { correlation_id: head.correlation_id, version: head.api_version, batches, has_response: false };
        let connection = Connection { broker, requests: VecDeque::new(), closed_at: None };
        let connection = self.connections.entry(conn).or_insert(connection);
        // The client learns of the end of a connection later than the ledger.
        if connection.closed_at.is_some() || !engine.reaches_node(conn) {
            connection.closed_at.get_or_insert(now);
            self.abandon_request(now, broker, &request);
        } else {
            connection.requests.push_back(request);
        }
    }

    /// Reads the missing keys and values from a Produce request. Programs do not report them separately.
    fn add_missing_contents(&mut self, batches: &[Batch], body: Bytes, version: i16) {
        let lacks_content = |id: &RecordId| {
            let details = self.records.get(*id).and_then(|entry| entry.details.as_ref());
            details.is_some_and(|details| details.content.is_none())
        };
        if !batches.iter().filter_map(|batch| batch.records.last()).any(lacks_content) {
            return;
        }
        let Ok(request) = decode_request::<ProduceRequest>(body, version) else { return };
        for (batch, data) in batches.iter().zip(request.topic_data.iter().flat_map(|topic| &topic.partition_data)) {
            let view = BatchView::parse(data.records.as_deref().unwrap_or_default());
            let Ok(records) = view.and_then(|view| view.records(MAX_DECOMPRESSED_BYTES)) else { continue };
            for (&id, record) in batch.records.iter().zip(records.iter().map_while(Result::ok)) {
                self.records.update(id, |entry| {
                    if let Some(details) = &mut entry.details {
                        Rc::make_mut(details).content =
                            Some((record.key.map(Preview::new), record.value.map(Preview::new)));
                    }
                });
            }
        }
    }

    /// Returns the records of a batch that a broker has appended, or has found in its log.
    pub(crate) fn take_transmitted(
        &mut self,
        (conn, correlation_id): (ConnId, i32),
        name: PartitionName,
    ) -> Rc<[RecordId]> {
        let request = self.connections.get_mut(&conn).and_then(|connection| connection.find(correlation_id));
        let is_awaiting_append =
            |batch: &&mut Batch| (&*batch.topic, batch.partition) == name && !batch.has_reached_log;
        let Some(batch) = request.and_then(|request| request.batches.iter_mut().find(is_awaiting_append)) else {
            return Rc::default();
        };
        batch.has_reached_log = true;
        batch.records.clone()
    }

    /// Forgets a request with `acks=0` once all its batches are appended, because it gets no response.
    pub(crate) fn finish_if_unconfirmed(
        &mut self,
        now: Instant,
        (conn, correlation_id): (ConnId, i32),
        ids: &[RecordId],
    ) {
        let is_done = |batch: &Batch| batch.acks == Acks::None && batch.has_reached_log;
        if let Some(connection) = self.connections.get_mut(&conn) {
            let is_finished =
                |request: &mut Request| request.correlation_id == correlation_id && request.batches.iter().all(is_done);
            connection.requests.pop_front_if(is_finished);
        }
        self.end_transit(now, ids);
    }

    /// Notes the errors of a response that a broker has sent.
    pub(crate) fn record_response(&mut self, now: Instant, conn: ConnId, frame: &Frame) {
        let Some(connection) = self.connections.get_mut(&conn).filter(|connection| !connection.requests.is_empty())
        else {
            return;
        };
        let broker = connection.broker;
        let frame = frame.body();
        let Some(request) = response_correlation_id(&frame).and_then(|id| connection.find(id)) else { return };
        request.has_response = true;
        let Ok((_, response)) = decode_response::<ProduceResponse>(frame, request.version) else { return };
        let results = response.responses.iter().flat_map(|topic| &topic.partition_responses);
        for (batch, result) in request.batches.iter().zip(results).filter(|(_, result)| result.error_code != 0) {
            let error = ErrorCode::from_code(result.error_code).map_or("an unknown error", ErrorCode::name);
            self.records.add_event(&batch.records, now, &RecordEvent::Rejected { broker, error });
        }
    }

    /// Forgets a request once its response has reached the client.
    pub(crate) fn record_arrival(&mut self, conn: ConnId, frame: &Bytes) {
        if let Some(connection) = self.connections.get_mut(&conn) {
            connection.requests.retain(|request| Some(request.correlation_id) != response_correlation_id(frame));
        }
    }

    /// Abandons the pending requests of a connection. A response in flight still arrives, unless `is_dropped`.
    pub(crate) fn break_connection(&mut self, now: Instant, conn: ConnId, is_dropped: bool) {
        let Some(connection) = self.connections.get_mut(&conn).filter(|connection| connection.closed_at.is_none())
        else {
            return;
        };
        connection.closed_at = Some(now);
        let broker = connection.broker;
        let requests = connection.requests.clone();
        for request in requests.iter().filter(|request| is_dropped || !request.has_response) {
            self.abandon_request(now, broker, request);
        }
    }

    fn abandon_request(&mut self, now: Instant, broker: NodeId, request: &Request) {
        for batch in request.batches.iter().filter(|batch| batch.acks != Acks::None || !batch.has_reached_log) {
            self.records.add_event(&batch.records, now, &RecordEvent::Disconnected { broker });
            self.end_transit(now, &batch.records);
        }
    }

    fn end_transit(&mut self, now: Instant, ids: &[RecordId]) {
        for &id in ids {
            if self.records.get(id).is_some_and(|entry| entry.is_in_transit) {
                self.update_and_track_loss(now, id, |entry| entry.is_in_transit = false);
            }
        }
    }

    pub(crate) fn forget_closed_connections(&mut self, now: Instant) {
        self.connections
            .retain(|_, connection| connection.closed_at.is_none_or(|at| now < at + CLOSED_CONNECTION_RETENTION));
    }

    pub(crate) fn record_delivery(&mut self, now: Instant, actor: ActorId, topic: &str, numbers: &[u64]) {
        for id in self.take_unfinished(actor, numbers) {
            let Some(entry) = self.records.get(id) else { continue };
            self.write_pauses.add_success(now, entry);
            if entry.acks == Some(Acks::None) {
                self.update_and_track_loss(now, id, |entry| entry.result = SendResult::Unconfirmed);
                continue;
            }
            self.metrics.traffic_at(now, topic).produce_latency.add(now.since(entry.sent_at));
            self.update_and_track_loss(now, id, |entry| {
                entry.result = SendResult::Acknowledged;
                entry.add_event(now, RecordEvent::Acknowledged);
            });
        }
        if let Some(client) = self.clients.get(&actor) {
            self.add_recent_batch(now, RateOwner::Client(client.name.clone()), numbers.len());
        }
    }

    pub(crate) fn record_failure(
        &mut self,
        now: Instant,
        actor: ActorId,
        partition: Option<i32>,
        numbers: &[u64],
        error: &SendFailure,
    ) {
        let event = RecordEvent::Failed { error: Rc::new(error.clone()) };
        for id in self.take_unfinished(actor, numbers) {
            self.records.update(id, |entry| {
                self.write_pauses.add_failure(now, entry, partition);
                entry.result = SendResult::Failed;
                entry.add_event(now, event.clone());
            });
        }
    }

    /// Fails the unfinished records of a producer that is gone.
    pub(crate) fn abandon_sends(&mut self, now: Instant, actor: ActorId) {
        let Some(client) = self.clients.get(&actor) else { return };
        let numbers: Vec<u64> = client.sends.unfinished.iter().map(|(number, _)| number as u64).collect();
        let unsent: Vec<RecordId> =
            client.sends.unsent.values().flatten().flat_map(|batch| batch.records.iter().copied()).collect();
        let streams: Vec<u32> = client.sends.unfinished().filter_map(|id| Some(self.records.get(id)?.stream)).collect();
        self.record_failure(now, actor, None, &numbers, &SendFailure::Abandoned);
        self.write_pauses.end_pauses_of(&streams);
        self.end_transit(now, &unsent);
    }

    /// Forgets all clients and connections, whose ids the next world uses again.
    pub(crate) fn interrupt_all_sends(&mut self, now: Instant) {
        let is_open = |(_, entry): &(RecordId, &RecordEntry)| entry.outcome() == Outcome::Sending;
        let open: Vec<RecordId> = self.records.newest_first().filter(is_open).map(|(id, _)| id).collect();
        for id in open {
            self.records.update(id, |entry| {
                self.write_pauses.add_failure(now, entry, None);
                entry.result = SendResult::CutOff;
                entry.add_event(now, RecordEvent::CutOff);
            });
        }
        self.write_pauses.end_short_pauses(now);
        self.clients = SmallMap::new();
        self.connections.clear();
    }

    fn take_unfinished(&mut self, actor: ActorId, numbers: &[u64]) -> Vec<RecordId> {
        let Some(client) = self.clients.get_mut(&actor) else { return Vec::new() };
        numbers.iter().filter_map(|&number| client.sends.unfinished.remove(number as i64)).collect()
    }
}

impl Sends {
    pub fn unfinished(&self) -> impl Iterator<Item = RecordId> {
        self.unfinished.iter().map(|(_, id)| *id)
    }

    pub fn id_of(&self, number: u64) -> Option<RecordId> {
        self.unfinished.get(number as i64).copied()
    }
}

impl Connection {
    fn find(&mut self, correlation_id: i32) -> Option<&mut Request> {
        self.requests.iter_mut().find(|request| request.correlation_id == correlation_id)
    }
}
