//! The ledger: what has happened to each record of a simulated client or of a program.
//!
//! Cards, lists, metrics and the goals of lessons all read it, so they cannot disagree. It is the world's observer, so
//! it rewinds with the clock, and clones of the world share most of its memory. It is off until
//! [`WithLedger::keep_ledger`].
//!
//! - `records`: the state and the history of each record, and the counts of each producer
//! - `producing`: from a producer's `send` to the leader's log, and back
//! - `partitions`: which records are in the leader's log, through elections, retention and compaction
//! - `groups`: what consumers have handled, and their lag
//! - `order`: which records a group has handled out of order
//! - `lineage`: which records were computed from which
//! - `copies`: which records MirrorMaker has copied from which of the other cluster
//! - `shares`: the deliveries in share groups
//! - `write_pauses`: how long a partition has accepted no records
//! - `metrics`: throughput, latency and lag over time
//! - `zones`: the bytes between zones
//! - `live`: replaces the reports of clients with what the brokers see, for real clients
//!
//! A producer reports which records are in a request, and a broker reports which request it has appended. The
//! correlation id connects the two. After each election, the ledger compares its entries with the new leader's log, by
//! offset and leader epoch.

mod copies;
mod groups;
mod keys;
mod lineage;
pub mod live;
mod metrics;
mod offset_set;
mod order;
mod partitions;
mod producing;
mod records;
mod shared_map;
mod shares;
mod write_pauses;
mod zones;

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use shore_app::ActorEvent;
use shore_base::{ConnId, Duration, Instant, NodeId, SmallMap, Uuid};
use shore_broker::event::Event as NodeEvent;
use shore_engine::event::{Event, EventKind};
use shore_engine::{ActorId, Engine, Observer};

use self::groups::{Consumption, GroupLedger};
use self::keys::Keys;
use self::live::LiveLedger;
use self::producing::{Connection, Sends};
use self::write_pauses::WritePauses;

pub use self::copies::Copies;
pub use self::groups::{GroupCounts, HandledRecord, Lag};
pub use self::keys::{HUES, KeyHue};
pub use self::metrics::{Histogram, Metrics, Traffic};
pub use self::offset_set::OffsetSet;
pub use self::partitions::{Loss, PartitionLedger};
pub use self::records::{
    Counts, Details, Handling, MAX_DETAILED, Outcome, Preview, RecordEntry, RecordEvent, RecordId, Records, Stream,
};
pub use self::shares::{ShareStep, share_partitions};
pub use self::zones::{Purpose, ZoneTraffic};

/// Tracks the records of a world from their producers through the logs to their consumers.
#[derive(Clone, Default)]
pub struct Ledger {
    records: Records,
    topics: BTreeMap<Rc<str>, TopicLedger>,
    /// The ids of recently deleted topics. A broker with old metadata can still become a leader of their partitions.
    deleted_topics: VecDeque<Uuid>,
    keys: Rc<Keys>,
    groups: BTreeMap<Rc<str>, GroupLedger>,
    /// By the topic and the partition of the originals, in the other cluster.
    copies: BTreeMap<(Rc<str>, i32), Copies>,
    clients: SmallMap<ActorId, Client>,
    /// The connections on which producers have sent records.
    connections: BTreeMap<ConnId, Connection>,
    /// The newest losses, oldest first.
    losses: VecDeque<Loss>,
    /// When each node last went down.
    last_down_at: SmallMap<NodeId, Instant>,
    /// The batches that each client or group has finished within the [`RATE_WINDOW`].
    recent: BTreeMap<RateOwner, VecDeque<RecentBatches>>,
    metrics: Metrics,
    write_pauses: WritePauses,
    /// Set after [`WithLedger::keep_live_ledger`].
    live: Option<Box<LiveLedger>>,
}

#[derive(Clone, Default)]
struct TopicLedger {
    partitions: BTreeMap<i32, PartitionLedger>,
}

#[derive(Clone)]
struct Client {
    name: Rc<str>,
    sends: Sends,
    /// `None` unless the client is a member of a group.
    consumption: Option<Consumption>,
}

/// Rates are averages over this sliding window.
pub const RATE_WINDOW: Duration = Duration::from_secs(10);
const RATE_RESOLUTION: Duration = Duration::from_millis(100);

/// Whose rate is measured. A client and a group can have the same name.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum RateOwner {
    Client(Rc<str>),
    Group(Rc<str>),
}

#[derive(Clone, Copy)]
struct RecentBatches {
    at: Instant,
    batches: u64,
    records: u64,
}

/// The ledger of a world.
pub trait WithLedger {
    /// Starts the ledger, and subscribes to events. Call this before the first node boots.
    fn keep_ledger(&mut self);

    /// Like [`Self::keep_ledger`], for a ledger that knows only [what the brokers see](live).
    fn keep_live_ledger(&mut self);

    /// Lets the ledger follow every record instead of the newest ones. The caller must limit their number.
    fn track_all_records(&mut self);

    /// Continues the ledger of a world whose nodes and clients have all ended, in the world that restarts them.
    fn continue_ledger(&mut self, old: &Ledger);

    /// `None` before [`Self::keep_ledger`].
    fn ledger(&self) -> Option<&Ledger>;
}

impl WithLedger for Engine {
    fn keep_ledger(&mut self) {
        if self.ledger().is_none() {
            self.set_observer(Ledger::default());
        }
    }

    fn keep_live_ledger(&mut self) {
        self.set_observer(Ledger { live: Some(Box::default()), metrics: Metrics::of_last_hour(), ..Ledger::default() });
    }

    fn track_all_records(&mut self) {
        self.with_observer(|ledger: &mut Ledger, _| ledger.records.tracks_all = true);
    }

    fn continue_ledger(&mut self, old: &Ledger) {
        let mut ledger = old.clone();
        ledger.interrupt_all_sends(self.now());
        self.set_observer(ledger);
    }

    fn ledger(&self) -> Option<&Ledger> {
        self.observer()
    }
}

impl Observer for Ledger {
    fn observe(&mut self, engine: &Engine, events: &[Event]) {
        if self.live.is_some() {
            return self.observe_live(engine, events);
        }
        for event in events {
            self.record_event(engine, event);
        }
    }

    fn tracks_records(&self) -> bool {
        self.live.is_none()
    }

    /// Samples the lag and the ISRs once a second.
    fn finish_step(&mut self, engine: &Engine) {
        let now = engine.now();
        if !self.metrics.is_sample_due(now) {
            return;
        }
        if self.live.is_some() {
            return self.sample_live(engine);
        }
        let lags = self.lags_of_readers(engine);
        let under_replicated = self.under_replicated(engine);
        self.metrics.add_sample(now, &lags, &under_replicated);
        self.forget_closed_connections(now);
        self.forget_untracked_records();
    }
}

impl Ledger {
    /// What has happened to each record.
    pub fn records(&self) -> &Records {
        &self.records
    }

    /// What the brokers have seen of their clients. `None` unless this is a live ledger.
    pub fn live(&self) -> Option<&LiveLedger> {
        self.live.as_deref()
    }

    /// Throughput, latency and lag over time.
    pub fn metrics(&self) -> &Metrics {
        &self.metrics
    }

    /// `None` until the partition has had a leader.
    pub fn partition(&self, topic: &str, partition: i32) -> Option<&PartitionLedger> {
        self.topics.get(topic)?.partitions.get(&partition)
    }

    /// The topics that have had a leader, without Kafka's internal ones.
    pub fn topics(&self) -> impl Iterator<Item = &Rc<str>> {
        self.topics.keys()
    }

    /// The partitions of a topic that have had a leader.
    pub fn partitions_of(&self, topic: &str) -> impl Iterator<Item = i32> + use<'_> {
        self.topics.get(topic).into_iter().flat_map(|topic| topic.partitions.keys().copied())
    }

    /// The record at an offset of the leader's log. `None` if it is too old, or from before the ledger began.
    pub fn record_at(&self, topic: &str, partition: i32, offset: i64) -> Option<(RecordId, &RecordEntry)> {
        let id = self.partition(topic, partition)?.record_at(offset)?;
        Some((id, self.records.get(id)?))
    }

    /// The newest losses, oldest first. A loss grows while the same cause affects more records.
    pub fn losses(&self) -> impl DoubleEndedIterator<Item = &Loss> {
        self.losses.iter()
    }

    /// The colour in which the page shows a key of this topic.
    pub fn key_hue(&self, topic: &str, key: &[u8]) -> KeyHue {
        self.keys.hue(topic, key)
    }

    /// Whether any key of a topic has a hue.
    pub fn has_key_hues(&self, topic: &str) -> bool {
        self.keys.has_hues(topic)
    }

    /// The records per second that a producer has delivered, or that a consumer has handled.
    pub fn rate(&self, name: &str, now: Instant) -> f64 {
        if let Some(live) = &self.live {
            return live.client(name).map_or(0.0, |client| client.rate(now, |activity| activity.records));
        }
        self.rate_of(&RateOwner::Client(name.into()), now)
    }

    /// The records per second that a group has handled. `None` if it has never handled one.
    pub fn group_rate(&self, group: &str, now: Instant) -> Option<f64> {
        let owner = RateOwner::Group(group.into());
        self.recent.contains_key(&owner).then(|| self.rate_of(&owner, now))
    }

    fn rate_of(&self, owner: &RateOwner, now: Instant) -> f64 {
        let (_, records) = self.recent_totals(owner, now);
        records as f64 / RATE_WINDOW.as_secs_f64()
    }

    /// A producer's average number of records per batch, within the [`RATE_WINDOW`].
    pub fn records_per_batch(&self, name: &str, now: Instant) -> f64 {
        let (batches, records) = self.recent_totals(&RateOwner::Client(name.into()), now);
        records as f64 / batches.max(1) as f64
    }

    /// The numbers of batches and of records.
    fn recent_totals(&self, owner: &RateOwner, now: Instant) -> (u64, u64) {
        let recent = self.recent.get(owner).into_iter().flatten().filter(|recent| recent.at + RATE_WINDOW > now);
        recent.fold((0, 0), |(batches, records), recent| (batches + recent.batches, records + recent.records))
    }

    fn add_recent_batch(&mut self, now: Instant, owner: RateOwner, records: usize) {
        let recent = self.recent.entry(owner).or_default();
        while recent.pop_front_if(|oldest| oldest.at + RATE_WINDOW < now).is_some() {}
        if recent.back().is_none_or(|last| last.at + RATE_RESOLUTION <= now) {
            recent.push_back(RecentBatches { at: now, batches: 0, records: 0 });
        }
        let last = recent.back_mut().expect("an entry was added");
        last.batches += 1;
        last.records += records as u64;
    }

    fn record_event(&mut self, engine: &Engine, event: &Event) {
        let now = event.at;
        match &event.kind {
            EventKind::ActorAdded { actor, name } => {
                let consumption = Consumption::of(engine, *actor);
                self.clients
                    .insert(*actor, Client { name: name.as_str().into(), sends: Sends::default(), consumption });
            }
            EventKind::Actor { actor, event } => self.record_client_event(engine, now, *actor, event),
            EventKind::Acted(action) if let Some(name) = action.killed_actor() => self.interrupt_consumer(now, name),
            EventKind::RequestSent { conn, frame } => {
                self.metrics.add_network_bytes(now, size_of::<i32>() + frame.len());
                self.record_request(engine, now, *conn, frame);
            }
            EventKind::Response { conn, frame } => {
                self.metrics.add_network_bytes(now, frame.len());
                self.record_response(now, *conn, frame);
            }
            EventKind::Request { conn, frame } => self.record_crossing(engine, now, *conn, frame.len(), true),
            EventKind::ResponseArrived { conn, frame } => {
                self.record_crossing(engine, now, *conn, frame.len(), false);
                self.record_arrival(*conn, frame);
            }
            EventKind::Dropped { conn } => self.break_connection(now, *conn, true),
            EventKind::Closed { conn, .. } => self.break_connection(now, *conn, false),
            EventKind::NodeKilled { node, .. } | EventKind::NodeStopped { node } => {
                self.last_down_at.insert(*node, now);
            }
            EventKind::StoreDone { node, error: Some(_), .. } => self.record_failed_write(engine, now, *node),
            EventKind::Node { node, event } => self.record_node_event(engine, now, *node, event),
            _ => {}
        }
    }

    fn record_client_event(&mut self, engine: &Engine, now: Instant, actor: ActorId, event: &ActorEvent) {
        match event {
            ActorEvent::Sending(progress) => self.record_progress(now, actor, progress),
            ActorEvent::Copied(ranges) => self.record_copies(ranges),
            ActorEvent::Derived(links) => self.record_lineage(actor, links),
            ActorEvent::Acknowledged { topic, numbers, .. } => self.record_delivery(now, actor, topic, numbers),
            ActorEvent::Failed { partition, error, numbers, .. } => {
                self.record_failure(now, actor, Some(*partition).filter(|it| *it >= 0), numbers, error);
            }
            ActorEvent::Consumed { topic, partition, records } => {
                if let Some((first_offset, _)) = records.first() {
                    self.record_first_lag(now, actor, (topic, *partition), *first_offset);
                }
                let offsets = records.iter().map(|(offset, _)| *offset);
                self.record_consumed(engine, now, actor, (topic, *partition), offsets);
            }
            ActorEvent::Gone => {
                self.abandon_sends(now, actor);
                self.clients.remove(&actor);
            }
            _ => {}
        }
    }

    fn record_node_event(&mut self, engine: &Engine, now: Instant, node: NodeId, event: &NodeEvent) {
        match event {
            NodeEvent::BecameLeader { topic, partition, leader_epoch, .. } => {
                self.record_leader(engine, now, node, (topic, *partition), *leader_epoch, false);
            }
            NodeEvent::Appended { topic, partition, base_offset, request: Some(request), bytes, .. } => {
                let ids = self.take_transmitted(*request, (topic, *partition));
                self.metrics.traffic_at(now, topic).written_bytes += *bytes as u64;
                match bytes {
                    0 => self.records.add_event(&ids, now, &RecordEvent::Deduplicated { broker: node }),
                    _ => self.record_append(engine, now, node, (topic, *partition), *base_offset, &ids),
                }
                self.finish_if_unconfirmed(now, *request, &ids);
            }
            NodeEvent::Appended { topic, partition, base_offset, request: None, .. } => {
                self.record_marker(engine, now, node, (topic, *partition), *base_offset);
            }
            NodeEvent::HighWatermarkMoved { topic, partition, to, .. } => {
                self.record_high_watermark(now, node, (topic, *partition), *to);
            }
            NodeEvent::Truncated { topic, partition, to, end, epochs } => {
                self.record_truncation(now, node, (topic, *partition), *to..*end, epochs);
            }
            NodeEvent::LogStartMoved { topic, partition, to, .. } if self.is_leader(node, (topic, *partition)) => {
                self.record_log_start(now, (topic, *partition), *to);
            }
            NodeEvent::LogCleaned { topic, partition, .. } if self.is_leader(node, (topic, *partition)) => {
                self.find_gaps(engine, now, (topic, *partition));
            }
            NodeEvent::Share(event) => self.record_share_event(now, event),
            NodeEvent::TopicDeleted { topic, id } => self.record_deleted_topic(now, topic, *id),
            _ => {}
        }
    }
}

/// A topic and the number of a partition.
type PartitionName<'a> = (&'a str, i32);
