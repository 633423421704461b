//! The live ledger: what the brokers see of their clients.
//!
//! Real clients report nothing, and can send millions of records per second. So a live ledger follows batches and not
//! records, and reads only the events of the brokers. It never knows when an application has sent a record, or whether
//! a consumer has processed it. Everything in it has a limit.
//!
//! - `clients`: who is connected, and what each client has done in the last minute
//! - `steps`: what has happened to ranges of offsets, which gives the history of a record
//! - `appends`: what producers write, their retries, and a sample of their keys
//! - `groups`: the members, commits and rebalances of consumer groups
//! - `counting`: the offsets without a record, for exact counts and lags

mod appends;
mod clients;
mod counting;
mod groups;
mod steps;

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{ConnId, Duration, Instant, NodeId};
use shore_broker::event::Event as NodeEvent;
use shore_broker::is_internal_topic;
use shore_broker::share::{Change, ShareEvent};
use shore_broker::txn::{TransactionState, TxnEvent};
use shore_engine::Engine;
use shore_engine::event::{Event, EventKind};
use shore_wire::api::ApiKey;
use shore_wire::frame::{decode_request, decode_request_head};
use shore_wire::messages::KafkaRequest;

pub use self::appends::{Duplicates, LiveTopic, SplitKey};
pub use self::clients::{
    Activity, CLIENT_RETENTION, LiveClient, Producing, Reading, Refetch, Software, WINDOW, is_same_host,
};
pub use self::groups::{Departure, DepartureKind, LiveGroup, LiveMember, LiveRebalance};
pub use self::steps::{Step, StepKind};

use self::appends::KeySample;
use self::clients::{ClientNumber, Connection};
use self::groups::Commit;
use crate::{Ledger, ShareStep};

/// What the brokers have seen of their clients. [`Ledger::live`] returns it.
#[derive(Clone, Default)]
pub struct LiveLedger {
    connections: BTreeMap<ConnId, Connection>,
    clients: BTreeMap<ClientNumber, LiveClient>,
    last_client: ClientNumber,
    /// Whether a client of the user has ever connected.
    pub has_had_clients: bool,
    topics: BTreeMap<Arc<str>, LiveTopic>,
    groups: BTreeMap<Arc<str>, LiveGroup>,
    /// Oldest first.
    steps: VecDeque<Step>,
    step_count: u64,
    key_sample: KeySample,
    /// The offsets that take effect with the open transaction of a transactional id.
    transactional_commits: BTreeMap<String, Vec<Commit>>,
    /// The newest transactions that a coordinator has aborted after their timeout, with their producer ids. Leaves out
    /// those that follow a fault.
    pub timed_out_transactions: VecDeque<(Instant, Arc<str>, i64)>,
    /// When the cluster has last failed its clients, by itself or by an injected fault. A fault of one client can block
    /// the others of its service, so this does not tell the clients apart.
    last_fault_at: Option<Instant>,
    /// The request that a broker is serving. The broker's next events are its effects.
    serving: Option<Request>,
    /// Whether the metrics include the lag and the ISRs, which only a page shows.
    samples_gauges: bool,
}

#[derive(Clone)]
struct Request {
    conn: ConnId,
    api: ApiKey,
    version: i16,
    frame: Bytes,
}

const MAX_TIMED_OUT_TRANSACTIONS: usize = 20;

/// A timeout can expire this long after the fault that has caused it. The usual timeouts of sessions and transactions
/// are not longer.
const FAULT_AFTERMATH: Duration = Duration::from_secs(60);

impl Request {
    fn decode<M: KafkaRequest>(&self) -> Option<M> {
        let (_, body) = decode_request_head(&self.frame).ok()?;
        decode_request(body, self.version).ok()
    }
}

impl Ledger {
    /// Lets a live ledger sample the lag and the ISRs once a second.
    pub fn sample_gauges(&mut self) {
        if let Some(live) = &mut self.live {
            live.samples_gauges = true;
        }
    }

    pub(crate) fn observe_live(&mut self, engine: &Engine, events: &[Event]) {
        let Some(mut live) = self.live.take() else { return };
        for event in events {
            live.record_event(self, engine, event);
        }
        // The frame is a part of the host's receive buffer, which the host wants to reuse.
        live.serving = None;
        self.live = Some(live);
    }

    pub(crate) fn sample_live(&mut self, engine: &Engine) {
        let now = engine.now();
        let Some(live) = &mut self.live else { return };
        live.forget_closed_clients(now);
        if engine.has_lasting_fault() {
            live.last_fault_at = Some(now);
        }
        if !live.samples_gauges {
            return self.metrics.skip_sample(now);
        }
        let lags = self.lags(engine);
        let mut under_replicated = self.under_replicated(engine);
        // An hour of zeros for each of a thousand idle topics would take too much memory.
        under_replicated.retain(|(topic, count)| *count > 0 || lags.iter().any(|lag| lag.topic == *topic));
        self.metrics.add_sample(now, &lags, &under_replicated);
    }
}

impl LiveLedger {
    /// Whether the cluster has had a fault within this time before `now`.
    pub fn has_recent_fault(&self, within: Duration, now: Instant) -> bool {
        self.last_fault_at.is_some_and(|at| is_recent(at, within, now))
    }

    /// Whether a fault can be the cause of a timeout that expires now.
    fn follows_fault(&self, now: Instant) -> bool {
        self.has_recent_fault(FAULT_AFTERMATH, now)
    }

    /// `ledger` has the parts that all ledgers share: the partitions, the metrics and the colours of keys.
    fn record_event(&mut self, ledger: &mut Ledger, engine: &Engine, event: &Event) {
        let now = event.at;
        if is_fault(&event.kind) {
            self.last_fault_at = Some(now);
        }
        match &event.kind {
            EventKind::Connected { conn, from: None, host, is_of_user, .. } => {
                // Within a world, each client has its own simulated address.
                let host = if engine.actor_of_connection(*conn).is_some() { "this process" } else { host };
                self.connections.insert(*conn, Connection::new(host, *is_of_user));
            }
            // A broker responds to ApiVersions before a login, and then reports no event of its own.
            EventKind::Request { conn, frame } if frame.starts_with(&ApiKey::ApiVersions.key().to_be_bytes()) => {
                self.record_software(*conn, frame);
            }
            EventKind::Response { conn, frame } => self.record_response(ledger, now, *conn, frame),
            EventKind::Closed { conn, is_by_client, .. } => self.close_connection(now, *conn, *is_by_client),
            EventKind::Dropped { conn } => self.mark_dropped(*conn),
            EventKind::Node { node, event } => self.record_node_event(ledger, engine, now, *node, event),
            _ => {}
        }
    }

    fn record_node_event(
        &mut self,
        ledger: &mut Ledger,
        engine: &Engine,
        now: Instant,
        node: NodeId,
        event: &NodeEvent,
    ) {
        match event {
            NodeEvent::RequestReceived { conn, api, version, correlation_id, frame } => {
                let request = Request { conn: *conn, api: *api, version: *version, frame: frame.clone() };
                self.record_request(engine, now, &request, *correlation_id);
                self.record_group_request(now, &request);
                if *api == ApiKey::Metadata {
                    self.record_topic_creation(ledger, &request);
                }
                self.serving = Some(request);
            }
            NodeEvent::Appended { topic, .. } if is_internal_topic(topic) => {}
            NodeEvent::Appended { topic, partition, base_offset, last_offset, bytes, request: Some(request), sent } => {
                let offsets = *base_offset..*last_offset + 1;
                let append = appends::Append { topic, partition: *partition, offsets, node, request: *request, sent };
                match bytes {
                    0 => self.record_retry(now, &append),
                    _ => self.record_append(ledger, now, &append),
                }
            }
            NodeEvent::Appended { topic, partition, base_offset, request: None, .. } => {
                let ended = ledger.count_marker(engine, node, (topic, *partition), *base_offset);
                if let Some((offsets, is_committed)) = ended {
                    for range in offsets.within(0..i64::MAX) {
                        self.add_step(now, topic, *partition, range, StepKind::TransactionEnded { is_committed });
                    }
                }
            }
            NodeEvent::HighWatermarkMoved { topic, partition, from, to } if !is_internal_topic(topic) => {
                ledger.record_high_watermark(now, node, (topic, *partition), *to);
                let record = engine.node(node).and_then(|node| node.partition(topic, *partition));
                if let Some(record) = record.filter(|record| record.replicas.len() > 1) {
                    let followers = record.isr.iter().copied().filter(|id| *id != node.0).collect();
                    self.add_step(now, topic, *partition, *from..*to, StepKind::Replicated { followers });
                }
            }
            NodeEvent::Fetched { conn, topic, partition, offsets, is_read_committed } => {
                self.record_fetch(ledger, now, *conn, (topic, *partition), offsets.clone(), *is_read_committed);
            }
            NodeEvent::BecameLeader { topic, partition, leader_epoch, .. } => {
                self.record_leader(ledger, engine, now, node, (topic, *partition), *leader_epoch);
            }
            NodeEvent::LogStartMoved { topic, partition, from, to } if ledger.is_leader(node, (topic, *partition)) => {
                ledger.record_log_start(now, (topic, *partition), *to);
                self.add_step(now, topic, *partition, *from..*to, StepKind::Deleted);
            }
            NodeEvent::LogCleaned { topic, partition, .. } if ledger.is_leader(node, (topic, *partition)) => {
                ledger.find_gaps(engine, now, (topic, *partition));
            }
            NodeEvent::TopicDeleted { topic, id } => {
                ledger.record_deleted_topic(now, topic, *id);
                if !ledger.topics.contains_key(&**topic) {
                    self.forget_topic(topic);
                }
            }
            NodeEvent::Group(event) => self.record_group_event(ledger, now, event),
            NodeEvent::Transaction(event) => self.record_transaction(now, event),
            NodeEvent::Share(event) => self.record_share_event(ledger, now, event),
            _ => {}
        }
    }

    fn record_leader(
        &mut self,
        ledger: &mut Ledger,
        engine: &Engine,
        now: Instant,
        node: NodeId,
        (topic, partition): (&Arc<str>, i32),
        epoch: i32,
    ) {
        ledger.record_leader(engine, now, node, (topic, partition), epoch, true);
        let log = ledger.partition(topic, partition).and_then(|known| known.leader_log(engine, partition));
        let Some((leader, log)) = log.filter(|(leader, _)| *leader == node) else { return };
        let lost = log.end_offset()..self.written_end(topic, partition);
        if !lost.is_empty() {
            self.add_step(now, topic, partition, lost, StepKind::Lost { leader });
        }
    }

    fn record_fetch(
        &mut self,
        ledger: &mut Ledger,
        now: Instant,
        conn: ConnId,
        (topic, partition): (&Arc<str>, i32),
        offsets: Range<i64>,
        is_read_committed: bool,
    ) {
        let Some(log) = ledger.partition(topic, partition) else { return };
        let records = (offsets.end - offsets.start - log.gaps.count_within(offsets.clone())).max(0) as u64;
        let appended_at = self.appended_at(topic, partition, offsets.start);
        let Some(client) = self.client_of_mut(conn) else { return };
        client.record_fetch(now, (topic, partition), offsets.clone(), records, is_read_committed).conn = Some(conn);
        let group = client.only_group().cloned();
        let kind = StepKind::Fetched { client: client.name.clone(), group: group.clone(), from: offsets.start };
        let traffic = ledger.metrics.traffic_at(now, topic);
        traffic.handled += records;
        if let Some((group, appended_at)) = group.as_ref().zip(appended_at) {
            traffic.add_end_to_end_latency(group, now.since(appended_at));
        }
        if let Some(group) = group.and_then(|group| self.groups.get_mut(&group)) {
            group.is_read_committed = is_read_committed;
        }
        self.add_step(now, topic, partition, offsets, kind);
    }

    fn record_transaction(&mut self, now: Instant, event: &TxnEvent) {
        match event {
            TxnEvent::StateChanged { transactional_id, to: TransactionState::CompleteCommit, .. } => {
                for commit in self.transactional_commits.remove(&**transactional_id).unwrap_or_default() {
                    self.apply_commit(now, &commit);
                }
            }
            TxnEvent::StateChanged { transactional_id, to: TransactionState::CompleteAbort, .. } => {
                self.transactional_commits.remove(&**transactional_id);
            }
            TxnEvent::TimedOut { transactional_id, producer_id, .. } if !self.follows_fault(now) => {
                let entry = (now, transactional_id.clone(), *producer_id);
                push_bounded(&mut self.timed_out_transactions, entry, MAX_TIMED_OUT_TRANSACTIONS);
            }
            TxnEvent::StateChanged { .. } | TxnEvent::TimedOut { .. } | TxnEvent::Expired { .. } => {}
        }
    }

    fn record_share_event(&mut self, ledger: &mut Ledger, now: Instant, event: &ShareEvent) {
        let Some(step) = ShareStep::of(event) else { return };
        let offsets = event.span.offsets.clone();
        if event.change == Change::Acquired {
            let records = event.span.count() as u64;
            ledger.metrics.traffic_at(now, &event.topic).handled += records;
            if let Some(client) = self.clients.values_mut().find(|client| client.id == step.consumer) {
                client.record_fetch(now, (&event.topic, event.partition), offsets.clone(), records, false);
            }
        }
        self.add_step(now, &event.topic, event.partition, offsets, StepKind::Shared(Rc::new(step)));
    }

    /// A new topic may reuse the name.
    fn forget_topic(&mut self, topic: &str) {
        self.topics.remove(topic);
        self.steps.retain(|step| *step.topic != *topic);
        for client in self.clients.values_mut() {
            client.readings.retain(|(name, _), _| **name != *topic);
            client.producing.topics.remove(topic);
        }
        for group in self.groups.values_mut() {
            group.committed.retain(|(name, _), _| **name != *topic);
        }
    }
}

fn is_fault(event: &EventKind) -> bool {
    matches!(
        event,
        EventKind::RuleHit { .. }
            | EventKind::Dropped { .. }
            | EventKind::NodeKilled { .. }
            | EventKind::NodeStopped { .. }
            | EventKind::Node { event: NodeEvent::StoreFailed { .. } | NodeEvent::AccessDenied { .. }, .. }
    )
}

/// Appends an entry, and drops the oldest one if there are too many.
fn push_bounded<T>(entries: &mut VecDeque<T>, entry: T, max_len: usize) {
    if entries.len() >= max_len {
        entries.pop_front();
    }
    entries.push_back(entry);
}

/// Whether something has happened within this time before `now`.
pub fn is_recent(at: Instant, within: Duration, now: Instant) -> bool {
    now.since(at) < within
}
