//! Collects the statistics about a cluster's history that goals need.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;
use shore_base::{ConnId, Duration, Instant};
use shore_sim::{Action, ActorEvent, ActorId, ClientAction, ClientSpec, Event, EventKind, TransactionStep};
use shore_wire::api::ApiKey;
use shore_wire::batch::batches;
use shore_wire::frame::{decode_request, decode_request_head, decode_response, response_correlation_id};
use shore_wire::messages::{ProduceRequest, ProduceResponse};

/// Rates are averages over this sliding window.
pub(crate) const RATE_WINDOW: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, Default)]
pub(crate) struct Facts {
    names: BTreeMap<ActorId, String>,
    /// The group of each consumer and processor, by client name.
    groups: BTreeMap<String, String>,
    /// The records that rate-limited consumers are still processing.
    in_progress: BTreeMap<String, Backlog>,
    sent: BTreeMap<(ActorId, u64), SentRecord>,
    pub handled: BTreeMap<String, HandledRecords>,
    /// The recently finished records, by client or group name.
    recent: BTreeMap<String, VecDeque<Completion>>,
    /// The number of crashes, by client name.
    pub crashes: BTreeMap<String, u64>,
    /// The number of starts since the lesson began, by node id.
    pub starts: BTreeMap<i32, u64>,
    /// The versions of Produce requests without a response.
    pending_produces: BTreeMap<(ConnId, i32), i16>,
    /// How often Produce responses had each error code.
    pub produce_errors: BTreeMap<i16, u64>,
    /// Partitions that were revoked since a member last joined or left, by group.
    pub revoked_partitions: BTreeMap<String, u64>,
    /// The checksums of the batches that each client has sent.
    batches: BTreeMap<String, BTreeSet<u32>>,
    /// How often each client has retried a batch.
    pub retried: BTreeMap<String, u64>,
    /// The values of the open transaction of each client.
    open: BTreeMap<ActorId, Vec<Bytes>>,
    aborted: BTreeSet<Bytes>,
}

/// A record that an application has given to its producer.
#[derive(Clone, Debug)]
pub(crate) struct SentRecord {
    pub client: String,
    pub topic: String,
    pub value: Bytes,
    /// When the record was acknowledged.
    pub acknowledged_at: Option<Instant>,
}

/// A topic, a partition and an offset.
pub(crate) type RecordPosition = (String, i32, i64);

/// The records that the members of a group have handled.
#[derive(Clone, Debug, Default)]
pub(crate) struct HandledRecords {
    positions: BTreeSet<RecordPosition>,
    /// How often a record was handled again.
    pub repeated: u64,
    /// The records whose consumer crashed while it handled them, and that nobody has handled since.
    pub unhandled: BTreeSet<RecordPosition>,
    /// The newest records, oldest first: the value, and whether a later step of the same order came first.
    newest: VecDeque<(Bytes, bool)>,
    /// The last step of each order.
    steps: BTreeMap<String, u32>,
}

impl HandledRecords {
    pub fn count(&self) -> u64 {
        self.positions.len() as u64
    }

    /// How many of the newest records came after a later step of their order.
    pub fn out_of_order_count(&self) -> usize {
        self.newest.iter().filter(|(_, is_out_of_order)| *is_out_of_order).count()
    }

    /// Records a handled record. Returns whether it was handled for the first time.
    fn add(&mut self, position: RecordPosition, value: Bytes) -> bool {
        self.unhandled.remove(&position);
        let is_new = self.positions.insert(position);
        self.repeated += u64::from(!is_new);
        let is_out_of_order = step(&value).is_some_and(|(order, step)| {
            let last = self.steps.entry(order).or_default();
            let is_late = step < *last;
            *last = step.max(*last);
            is_late
        });
        self.newest.push_back((value, is_out_of_order));
        if self.newest.len() > RECENT_RECORDS {
            self.newest.pop_front();
        }
        is_new
    }
}

/// How many of a group's newest records `among` looks at.
const RECENT_RECORDS: usize = 50;

/// Reads the order and its step from a value of the generator `steps`.
fn step(value: &[u8]) -> Option<(String, u32)> {
    let text = str::from_utf8(value).ok()?;
    let (order, rest) = text.strip_prefix(r#"{"order":""#)?.split_once(r#"","step":"#)?;
    let digits = rest.split(|ch: char| !ch.is_ascii_digit()).next()?;
    Some((order.to_owned(), digits.parse().ok()?))
}

/// The records that a consumer has polled, with the time at which it finishes each. `None` for a record that was
/// handled before.
#[derive(Clone, Debug, Default)]
struct Backlog {
    /// 0 for no limit.
    records_per_second: u64,
    records: VecDeque<(Instant, Option<RecordPosition>)>,
}

impl Backlog {
    /// Adds a record, which the consumer handles after all others.
    fn add(&mut self, now: Instant, position: Option<RecordPosition>) {
        while self.records.front().is_some_and(|(end, _)| *end <= now) {
            self.records.pop_front();
        }
        if let Some(micros) = 1_000_000_u64.checked_div(self.records_per_second) {
            let start = self.records.back().map_or(now, |(end, _)| *end);
            self.records.push_back((start + Duration::from_micros(micros), position));
        }
    }
}

/// A batch of records that was acknowledged or consumed.
#[derive(Clone, Copy, Debug)]
struct Completion {
    at: Instant,
    records: u64,
}

impl Facts {
    pub fn observe(&mut self, event: &Event) {
        match &event.kind {
            EventKind::Acted(action) => self.on_action(event.at, action),
            EventKind::NodeStarted { node } => *self.starts.entry(node.0).or_default() += 1,
            EventKind::ProgramConsumerAdded { name, group } => {
                self.groups.insert(name.clone(), group.clone());
                self.revoked_partitions.insert(group.clone(), 0);
            }
            EventKind::ActorAdded { actor, name } => {
                self.names.insert(*actor, name.clone());
            }
            EventKind::Actor { actor, event: actor_event } => self.on_client_event(event.at, *actor, actor_event),
            EventKind::RequestSent { conn, frame } => {
                if let Ok((head, body)) = decode_request_head(frame)
                    && head.api_key == ApiKey::Produce.key()
                {
                    self.pending_produces.insert((*conn, head.correlation_id), head.api_version);
                    let client = head.client_id.map(|id| id.to_string()).unwrap_or_default();
                    self.count_retried_batches(client, body, head.api_version);
                }
            }
            EventKind::ResponseArrived { conn, frame } => self.on_response(*conn, frame),
            _ => {}
        }
    }

    fn on_action(&mut self, now: Instant, action: &Action) {
        let group = match action {
            Action::Add(ClientSpec::Consumer(spec)) | Action::Restart(ClientSpec::Consumer(spec)) => {
                self.groups.insert(spec.name.clone(), spec.group.clone());
                let backlog = Backlog { records_per_second: spec.records_per_second, records: VecDeque::new() };
                self.in_progress.insert(spec.name.clone(), backlog);
                Some(spec.group.clone())
            }
            Action::Add(ClientSpec::Processor(spec)) | Action::Restart(ClientSpec::Processor(spec)) => {
                self.groups.insert(spec.name.clone(), spec.group.clone());
                Some(spec.group.clone())
            }
            Action::Client(name, ClientAction::SetPace { pace }) => {
                self.in_progress.entry(name.clone()).or_default().records_per_second = *pace;
                None
            }
            Action::Client(name, change @ (ClientAction::Vanish | ClientAction::Stop)) => {
                if *change == ClientAction::Vanish {
                    *self.crashes.entry(name.clone()).or_default() += 1;
                    self.mark_unhandled(now, name);
                }
                self.groups.get(name).cloned()
            }
            _ => None,
        };
        if let Some(group) = group {
            self.revoked_partitions.insert(group, 0);
        }
    }

    /// Marks the records that a crashed client was still processing as unhandled.
    fn mark_unhandled(&mut self, now: Instant, name: &str) {
        let Some(backlog) = self.in_progress.remove(name) else { return };
        let Some(handled) = self.groups.get(name).and_then(|group| self.handled.get_mut(group)) else { return };
        for position in backlog.records.into_iter().filter(|(end, _)| *end > now).filter_map(|(_, position)| position) {
            handled.positions.remove(&position);
            handled.unhandled.insert(position);
        }
    }

    /// Counts the batches of a Produce request that its client has sent before.
    fn count_retried_batches(&mut self, client: String, body: Bytes, version: i16) {
        let Ok(request) = decode_request::<ProduceRequest>(body, version) else { return };
        let checksums = self.batches.entry(client.clone()).or_default();
        let partitions = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
        let sent = partitions.filter_map(|partition| partition.records.as_ref());
        let repeated =
            sent.flat_map(|records| batches(records)).flatten().filter(|batch| !checksums.insert(batch.crc()));
        *self.retried.entry(client).or_default() += repeated.count() as u64;
    }

    fn on_client_event(&mut self, at: Instant, actor: ActorId, event: &ActorEvent) {
        let Some(name) = self.names.get(&actor).cloned() else { return };
        match event {
            ActorEvent::Produced { topic, first, values, .. } => {
                if let Some(open) = self.open.get_mut(&actor) {
                    open.extend(values.iter().cloned());
                }
                for (number, value) in (*first..).zip(values) {
                    let (client, topic, value) = (name.clone(), topic.clone(), value.clone());
                    self.sent.insert((actor, number), SentRecord { client, topic, value, acknowledged_at: None });
                }
            }
            ActorEvent::Acknowledged { numbers, .. } => {
                for number in numbers {
                    if let Some(sent) = self.sent.get_mut(&(actor, *number)) {
                        sent.acknowledged_at = Some(at);
                    }
                }
                self.record_completion(at, &name, numbers.len());
            }
            ActorEvent::Consumed { topic, partition, records } => {
                let Some(group) = self.groups.get(&name).cloned() else { return };
                let handled = self.handled.entry(group.clone()).or_default();
                for (offset, value) in records {
                    let position = (topic.clone(), *partition, *offset);
                    let is_new = handled.add(position.clone(), value.clone().unwrap_or_default());
                    if let Some(backlog) = self.in_progress.get_mut(&name) {
                        backlog.add(at, is_new.then_some(position));
                    }
                }
                self.record_completion(at, &name, records.len());
                self.record_completion(at, &group, records.len());
            }
            ActorEvent::Transaction(TransactionStep::Began) => {
                self.open.insert(actor, Vec::new());
            }
            ActorEvent::Transaction(TransactionStep::Committed) => {
                self.open.remove(&actor);
            }
            ActorEvent::Transaction(TransactionStep::Aborted) => {
                self.aborted.extend(self.open.remove(&actor).unwrap_or_default());
            }
            ActorEvent::Revoked { partitions } => {
                if let Some(group) = self.groups.get(&name) {
                    *self.revoked_partitions.entry(group.clone()).or_default() += partitions.len() as u64;
                }
            }
            _ => {}
        }
    }

    fn record_completion(&mut self, at: Instant, name: &str, records: usize) {
        let recent = self.recent.entry(name.to_owned()).or_default();
        recent.push_back(Completion { at, records: records as u64 });
        while recent.front().is_some_and(|completion| completion.at + RATE_WINDOW < at) {
            recent.pop_front();
        }
    }

    fn on_response(&mut self, conn: ConnId, frame: &Bytes) {
        let Some(correlation_id) = response_correlation_id(frame) else { return };
        let Some(version) = self.pending_produces.remove(&(conn, correlation_id)) else { return };
        let Ok((_, response)) = decode_response::<ProduceResponse>(frame.clone(), version) else { return };
        for partition in response.responses.iter().flat_map(|topic| &topic.partition_responses) {
            if partition.error_code != 0 {
                *self.produce_errors.entry(partition.error_code).or_default() += 1;
            }
        }
    }

    /// Whether a client with this id has sent the batch with this checksum.
    pub fn has_sent(&self, client: &str, batch_crc: u32) -> bool {
        self.batches.get(client).is_some_and(|sent| sent.contains(&batch_crc))
    }

    /// The records that clients have sent to a topic.
    pub fn sent_to<'a>(&'a self, topic: &'a str) -> impl Iterator<Item = &'a SentRecord> {
        self.sent.values().filter(move |sent| sent.topic == topic)
    }

    /// How many of the newest records of a group are from aborted transactions.
    pub fn aborted_among(&self, group: &str) -> usize {
        let newest = self.handled.get(group).into_iter().flat_map(|handled| &handled.newest);
        newest.filter(|(value, _)| self.aborted.contains(value)).count()
    }

    fn recent(&self, name: &str, now: Instant) -> impl Iterator<Item = u64> {
        let recent = self.recent.get(name).into_iter().flatten();
        recent.filter(move |completion| completion.at + RATE_WINDOW > now).map(|completion| completion.records)
    }

    /// Records that a client or a group has finished per second.
    pub fn rate(&self, name: &str, now: Instant) -> f64 {
        self.recent(name, now).sum::<u64>() as f64 / RATE_WINDOW.as_secs_f64()
    }

    /// A producer's average number of records per batch.
    pub fn records_per_batch(&self, name: &str, now: Instant) -> f64 {
        let batches = self.recent(name, now).count();
        if batches == 0 { 0.0 } else { self.recent(name, now).sum::<u64>() as f64 / batches as f64 }
    }
}
