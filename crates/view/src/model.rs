//! The state of the cluster on the page. The worker builds a [`Screen`] from a snapshot and sends only the changes.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_sim::shell::TerminalView;
use shore_sim::{Action, ClientSpec};
use shore_wire::api::ApiKey;

use crate::event::{EventEntry, Subject};
use crate::history::History;
use crate::key_hues::KeyHues;
use crate::rebalance::Rebalance;
use crate::sent::{Counts, RecordText, SentRecord};
use crate::text;

/// Everything that is always drawn. The page asks for details with a [`crate::message::Query`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Screen {
    pub clock: Clock,
    pub cluster_id: Rc<str>,
    /// Sorted by id.
    pub nodes: Vec<Rc<Node>>,
    pub topics: Vec<Rc<Topic>>,
    pub producers: Vec<Rc<Producer>>,
    pub groups: Vec<Rc<Group>>,
    pub transactions: Vec<Rc<Transaction>>,
    /// The last rebalances of each group, oldest first.
    pub rebalances: Vec<Rc<Rebalance>>,
    pub terminals: Vec<Rc<TerminalView>>,
    pub storage: Rc<Storage>,
    pub history: Rc<History>,
    pub tasks: Rc<Tasks>,
}

/// What is being done for the visitor, if it takes a while.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tasks {
    /// The time at which a shared run ends, while it is being replayed.
    pub replay_end_micros: Option<u64>,
    /// What a rolling restart is waiting for.
    pub rolling_restart: Option<Rc<str>>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Clock {
    pub now_micros: u64,
    pub wall_millis: i64,
    pub paused: bool,
    pub percent: u32,
}

/// A broker or a controller, or both.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Node {
    pub id: i32,
    pub is_broker: bool,
    pub is_controller: bool,
    pub state: NodeState,
    pub rack: Option<Rc<str>>,
    /// Whether this controller leads the quorum, in which epoch, and the end of its metadata log.
    pub is_active: bool,
    pub epoch: i32,
    pub metadata_end: i64,
    /// The controller has fenced the broker: it has missed its heartbeats, or it has just started.
    pub is_fenced: bool,
    pub down_since_micros: Option<u64>,
    /// Connections and requests of clients.
    pub connections: u32,
    pub requests: u64,
    pub faults: Faults,
}

/// The faults that were injected into a node's disk and links.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Faults {
    pub disk: DiskState,
    /// The nodes that it cannot reach.
    pub cut_off: Vec<i32>,
    /// It cannot reach any other node.
    pub is_isolated: bool,
    pub has_slow_links: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum DiskState {
    #[default]
    Normal,
    Slow,
    Full,
    Failing,
    Locked,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum NodeState {
    #[default]
    Down,
    Starting,
    Running,
    Stopping,
}

impl Faults {
    /// `slow disk, 1 link cut`, or an empty string.
    pub fn text(&self) -> String {
        let disk = self.disk.text();
        let disk = if self.disk == DiskState::Normal { String::new() } else { format!("{disk} disk") };
        text::join_non_empty([&disk, &self.links_text()])
    }

    /// `1 link cut, slow links`, or an empty string.
    pub fn links_text(&self) -> String {
        let cut = match self.cut_off.len() {
            0 => String::new(),
            _ if self.is_isolated => "isolated".to_owned(),
            count => format!("{} cut", text::count(count, "link")),
        };
        let slow = if self.has_slow_links { "slow links" } else { "" };
        text::join_non_empty([&cut, slow])
    }
}

impl DiskState {
    pub fn text(self) -> &'static str {
        match self {
            Self::Normal => "normal",
            Self::Slow => "slow",
            Self::Full => "full",
            Self::Failing => "failing",
            Self::Locked => "read-only",
        }
    }
}

impl Node {
    pub fn name(&self) -> String {
        format!("{} {}", if self.is_broker { "Broker" } else { "Controller" }, self.id)
    }

    /// How long the node has been down.
    pub fn down_seconds(&self, now_micros: u64) -> u64 {
        self.down_since_micros.map_or(0, |since| now_micros.saturating_sub(since) / 1_000_000)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Topic {
    pub name: Rc<str>,
    pub id: Rc<str>,
    pub internal: bool,
    /// `min.insync.replicas`.
    pub min_isr: usize,
    /// The topic's overrides, by name.
    pub configs: Vec<(Rc<str>, Rc<str>)>,
    pub partitions: Vec<Rc<Partition>>,
}

impl Topic {
    /// Whether `next` is this topic with the same configs and the same partition count.
    fn differs_only_in_partitions(&self, next: &Self) -> bool {
        self.id == next.id
            && self.name == next.name
            && self.min_isr == next.min_isr
            && self.configs == next.configs
            && self.partitions.len() == next.partitions.len()
    }
}

/// A partition. Its offsets and batches are those of the leader.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Partition {
    pub index: i32,
    /// -1 if there is no leader. The offsets are then those of the longest log.
    pub leader: i32,
    pub replicas: Vec<Replica>,
    pub log_start: i64,
    /// The last stable offset: all earlier transactions have ended.
    pub last_stable: i64,
    pub high_watermark: i64,
    pub durable_end: i64,
    pub log_end: i64,
    pub bytes: u64,
    /// The records below the high watermark. Compaction and transaction markers leave offsets without one.
    pub records: i64,
    pub leader_epoch: i32,
    /// The newest batches, oldest first.
    pub batches: Vec<Batch>,
    /// Batches past the end of the leader's log, from a diverged replica that has to truncate them.
    pub diverged: Vec<Batch>,
    /// The offsets below the old high watermark that an unclean election has lost, as a half-open range. Known only
    /// while the disk of an earlier leader has them.
    pub lost: Option<(i64, i64)>,
    /// The producer and the first offset of each open transaction.
    pub open_transactions: Vec<(i64, i64)>,
    /// `None` for a log that is not compacted.
    pub cleaning: Option<Cleaning>,
}

impl Partition {
    pub fn offsets_text(&self) -> String {
        format!(
            "Log start offset {}, last stable offset {}, high watermark {}, log end offset {}",
            self.log_start, self.last_stable, self.high_watermark, self.log_end
        )
    }
}

/// The state of one replica of a partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replica {
    pub broker: i32,
    /// `None` while the broker reads its logs after a start.
    pub log_end: Option<i64>,
    /// The first offset at which the replica's log differs from the leader's. The follower will truncate to it.
    pub diverges_at: Option<i64>,
    pub is_in_sync: bool,
    /// The replica has not caught up with the leader recently.
    pub is_lagging: bool,
}

/// The progress of the log cleaner in a compacted log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cleaning {
    /// Earlier offsets are clean.
    pub first_dirty: i64,
    /// This offset and later ones must not be cleaned yet.
    pub first_uncleanable: i64,
    pub clean_bytes: u64,
    pub dirty_bytes: u64,
    pub is_running: bool,
}

impl Cleaning {
    /// The dirty share of the log in percent. The cleaner compares it with `min.cleanable.dirty.ratio`.
    pub fn dirty_percent(&self) -> u64 {
        (self.dirty_bytes * 100).checked_div(self.clean_bytes + self.dirty_bytes).unwrap_or(0)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Batch {
    pub base_offset: i64,
    pub last_offset: i64,
    pub records: u32,
    pub bytes: u32,
    /// -1 if the producer is not idempotent.
    pub producer_id: i64,
    pub state: BatchState,
    pub hues: KeyHues,
}

/// The state of a batch's transaction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum BatchState {
    /// Not transactional.
    #[default]
    Plain,
    /// Consumers with `read_committed` wait for its end.
    Open,
    Committed,
    /// Consumers with `read_committed` skip it.
    Aborted,
    /// The batch is the marker that committed a transaction.
    CommitMarker,
    AbortMarker,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Producer {
    pub name: Rc<str>,
    pub topic: Rc<str>,
    /// The rate, in thousandths of a record per second.
    pub rate_milli: u32,
    pub running: bool,
    /// `0`, `1` or `all`. `None` for a program that has not sent a request yet.
    pub acks: Option<Rc<str>>,
    /// Of all producers that have had this name.
    pub counts: Counts,
    /// The records in an average batch, and the batches per second, both rounded.
    pub batching: (u32, u32),
    /// For a producer that only sends the records of actions: its newest record, and the hash of its key.
    pub last_sent: Option<(SentRecord, Option<i32>)>,
    pub last_error: Option<Rc<str>>,
    /// `None` if the producer does not use transactions.
    pub transactions: Option<Transactions>,
    /// The action that adds this client, as text. Empty if it belongs to a program.
    pub settings: Rc<str>,
}

impl Producer {
    pub fn belongs_to_program(&self) -> bool {
        self.settings.is_empty()
    }

    /// Whether more records wait for their result than a healthy producer has in flight.
    pub fn is_stalled(&self) -> bool {
        self.counts.pending >= i64::from(self.rate_milli / 1_000).max(5)
    }

    /// With `acks=0`, nothing is ever acknowledged.
    pub fn expects_acks(&self) -> bool {
        self.acks.as_deref() != Some("0")
    }
}

/// The transactions of a producer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transactions {
    pub id: Rc<str>,
    /// Records in the open transaction, or else in the last one.
    pub records: u64,
    pub committed: u64,
    pub aborted: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Group {
    pub id: Rc<str>,
    pub state: Rc<str>,
    pub protocol: Rc<str>,
    /// All members keep their partitions during a rebalance.
    pub cooperative: bool,
    pub generation: i32,
    /// The time of the last change of state, in milliseconds since 1970.
    pub since_millis: Option<i64>,
    pub members: Vec<Rc<Member>>,
    pub committed: Vec<Committed>,
    /// The number of records that the group has handled more than once.
    pub handled_twice: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The name of the client, if it is one of the cluster's simulated clients.
    pub actor: Option<Rc<str>>,
    /// Empty until the coordinator has assigned one.
    pub member_id: Rc<str>,
    pub client_id: Rc<str>,
    /// `group.instance.id` of a static member.
    pub instance: Option<Rc<str>>,
    pub state: Rc<str>,
    pub leader: bool,
    pub running: bool,
    pub last_error: Option<Rc<str>>,
    pub read: u64,
    /// `None` for a plain consumer.
    pub processing: Option<Processing>,
    /// The action that adds this client, as text. Empty if it is not a simulated client.
    pub settings: Rc<str>,
    pub assignment: Vec<Assigned>,
    /// The offsets and contents of the records that the member has received last, oldest first.
    pub last_handled: Vec<(i64, Option<RecordText>)>,
    /// Set if the member's process is gone, and the coordinator has not noticed yet.
    pub silence: Option<Silence>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Silence {
    /// The time since the crash. `None` if the process has ended in another way.
    pub seconds: Option<u64>,
    pub session_timeout_seconds: u64,
}

impl Silence {
    pub fn text(self) -> String {
        let cause = self.seconds.map_or("Process ended".to_owned(), |seconds| format!("Crashed {seconds} s ago"));
        format!("{cause}. Stays a member until its session timeout of {} s", self.session_timeout_seconds)
    }
}

impl Member {
    pub fn belongs_to_program(&self) -> bool {
        self.actor.is_some() && self.settings.is_empty()
    }

    /// A name that never changes. The member id is different: the coordinator assigns it, and assigns a new one to a
    /// member that it had removed.
    pub fn name(&self) -> &Rc<str> {
        self.actor.as_ref().unwrap_or(&self.member_id)
    }
}

/// The topics and counters of a processor.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Processing {
    pub from: Rc<str>,
    pub to: Rc<str>,
    /// The number of records in committed transactions.
    pub processed: u64,
    /// A transaction is open.
    pub is_open: bool,
    pub transactions: Transactions,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assigned {
    pub topic: Rc<str>,
    pub partition: i32,
    /// The next offset that the member reads, if known.
    pub position: Option<i64>,
    /// The offsets from the position to the high watermark.
    pub lag: Option<i64>,
    pub ownership: Ownership,
}

/// A member's ownership of a partition, during and after rebalances.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Ownership {
    #[default]
    Owned,
    /// The member still reads the partition, but has to revoke it.
    Revoking,
    /// The member read the partition until this rebalance. `to` is the new owner.
    Revoked { to: Option<Rc<str>> },
    /// The partition is assigned to the member, which does not know yet.
    Pending,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Committed {
    pub topic: Rc<str>,
    pub partition: i32,
    pub offset: i64,
}

/// The coordinator's state of a transactional id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transaction {
    pub id: Rc<str>,
    pub state: Rc<str>,
    /// The next state, while it is being stored.
    pub pending: Option<Rc<str>>,
    pub producer_id: i64,
    pub producer_epoch: i16,
    pub timeout_millis: i32,
    /// The start of the last transaction, in milliseconds since 1970.
    pub started_millis: Option<i64>,
    /// The partitions of the transaction. While it ends, only those without a marker.
    pub partitions: Vec<(Rc<str>, i32)>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Storage {
    /// "IndexedDB" or "memory".
    pub kind: Rc<str>,
    /// Why the cluster runs in memory only. Closing the tab deletes it.
    pub memory_only: Option<Rc<str>>,
    pub used: u64,
    /// The browser's limit for this site; 0 if unknown.
    pub quota: u64,
    pub persisted: bool,
    /// Why the last write failed. `None` after a successful one.
    pub full: Option<Rc<str>>,
}

/// A request and its response.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exchange {
    pub id: u64,
    pub sent_micros: u64,
    /// The broker that receives the request.
    pub broker: i32,
    /// The client id of the sender.
    pub client: Rc<str>,
    pub is_from_node: bool,
    pub api_key: i16,
    pub version: i16,
    pub correlation: i32,
    pub request_bytes: u32,
    pub response: Option<Response>,
    /// Why no response is expected any more.
    pub no_response: Option<NoResponse>,
    /// A short summary: partitions, a group or a topic.
    pub summary: Rc<str>,
    /// The size of the records in the request or the response.
    pub record_bytes: u32,
    pub hues: KeyHues,
}

impl Exchange {
    /// The latency, or why there is none.
    pub fn latency_text(&self) -> String {
        let reason = match (&self.response, self.no_response) {
            (Some(response), _) => return text::duration(response.micros),
            (None, None) => "in flight",
            (None, Some(NoResponse::NoAcks)) => "no response: acks=0",
            (None, Some(NoResponse::RequestLost)) => "request lost",
            (None, Some(NoResponse::ResponseLost)) => "response lost",
            (None, Some(NoResponse::ConnectionClosed)) => "connection closed",
        };
        reason.to_owned()
    }

    /// Whether this is a heartbeat or a fetch without records, and nothing went wrong.
    pub fn is_routine(&self) -> bool {
        let is_normal = self.response.as_ref().map_or(self.no_response.is_none(), |response| response.error.is_none());
        let api = ApiKey::from_key(self.api_key);
        is_normal
            && self.record_bytes == 0
            && matches!(api, Some(ApiKey::Fetch | ApiKey::Heartbeat | ApiKey::BrokerHeartbeat))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NoResponse {
    NoAcks,
    /// The connection ended before the request arrived.
    RequestLost,
    /// The connection broke after that.
    ResponseLost,
    ConnectionClosed,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Response {
    pub micros: u64,
    pub bytes: u32,
    /// The name of the first error code.
    pub error: Option<Rc<str>>,
}

/// The changes from one [`Screen`] to the next.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Delta {
    pub clock: Clock,
    pub cluster_id: Option<Rc<str>>,
    pub nodes: Option<ListDelta<Node>>,
    pub topics: Option<Vec<TopicChange>>,
    pub producers: Option<ListDelta<Producer>>,
    pub groups: Option<ListDelta<Group>>,
    pub transactions: Option<ListDelta<Transaction>>,
    pub rebalances: Option<ListDelta<Rebalance>>,
    pub terminals: Option<ListDelta<TerminalView>>,
    pub storage: Option<Rc<Storage>>,
    pub history: Option<Rc<History>>,
    pub tasks: Option<Rc<Tasks>>,
    /// The cluster has jumped in time. The page must replace its requests and events with those in this delta.
    pub has_jumped: bool,
    /// New exchanges, and earlier ones that have received their response.
    pub exchanges: Vec<Exchange>,
    /// New events, and earlier ones that have changed.
    pub events: Vec<EventEntry>,
}

/// A topic of the new screen.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum TopicChange {
    /// The topic at this index of the old screen.
    Unchanged(u32),
    /// The topic with this name, in which only these partitions have changed.
    Partitions(Rc<str>, Vec<PartitionChange>),
    New(Rc<Topic>),
}

/// A partition of the new screen. It is sent without the batches that the old screen has.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PartitionChange {
    partition: Partition,
    /// How many of the old screen's newest batches precede the batches in `partition`.
    shared_batches: u32,
}

impl PartitionChange {
    /// Returns `None` if nothing has changed.
    fn between(old: &Rc<Partition>, new: &Rc<Partition>) -> Option<Self> {
        if old == new {
            return None;
        }
        let first = new.batches.first().map_or(i64::MAX, |batch| batch.base_offset);
        let shared = &old.batches[old.batches.partition_point(|batch| batch.base_offset < first)..];
        let shared = if new.batches.starts_with(shared) { shared.len() } else { 0 };
        let partition = Partition { batches: new.batches[shared..].to_vec(), ..Partition::clone(new) };
        Some(Self { partition, shared_batches: shared as u32 })
    }

    fn apply_to(mut self, old: &Partition) -> Partition {
        let dropped = old.batches.len().saturating_sub(self.shared_batches as usize);
        self.partition.batches.splice(..0, old.batches[dropped..].iter().copied());
        self.partition
    }
}

impl TopicChange {
    /// Returns the changes between two lists of topics. `None` if there are none.
    fn between(old: &[Rc<Topic>], new: &[Rc<Topic>]) -> Option<Vec<Self>> {
        let change = |topic: &Rc<Topic>| {
            let index = old.iter().position(|old_topic| old_topic.differs_only_in_partitions(topic));
            let Some(index) = index else { return Self::New(topic.clone()) };
            let pairs = old[index].partitions.iter().zip(&topic.partitions);
            let changed: Vec<_> = pairs.filter_map(|(old, new)| PartitionChange::between(old, new)).collect();
            if changed.is_empty() {
                Self::Unchanged(index as u32)
            } else {
                Self::Partitions(topic.name.clone(), changed)
            }
        };
        let changes: Vec<_> = new.iter().map(change).collect();
        let is_unchanged = |(index, change): (usize, &Self)| *change == Self::Unchanged(index as u32);
        let is_same = old.len() == new.len() && changes.iter().enumerate().all(is_unchanged);
        (!is_same).then_some(changes)
    }

    /// The name of an existing topic, and its changed partitions. They contain only their new batches.
    pub fn changed_partitions(&self) -> Option<(&Rc<str>, impl Iterator<Item = &Partition>)> {
        let Self::Partitions(name, changes) = self else { return None };
        Some((name, changes.iter().map(|change| &change.partition)))
    }

    fn apply_to(self, old: &[Rc<Topic>]) -> Option<Rc<Topic>> {
        match self {
            Self::Unchanged(index) => old.get(index as usize).cloned(),
            Self::Partitions(name, changes) => {
                let mut topic = Topic::clone(old.iter().find(|old_topic| old_topic.name == name)?);
                for change in changes {
                    let partition =
                        topic.partitions.iter_mut().find(|partition| partition.index == change.partition.index)?;
                    *partition = Rc::new(change.apply_to(partition));
                }
                Some(Rc::new(topic))
            }
            Self::New(topic) => Some(topic),
        }
    }
}

/// The changes of a list in which most entries stay the same.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ListDelta<T> {
    entries: Vec<Entry<T>>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Entry<T> {
    /// The entry at this index of the old list.
    Unchanged(u32),
    New(Rc<T>),
}

impl<T: PartialEq> ListDelta<T> {
    fn between(old: &[Rc<T>], new: &[Rc<T>]) -> Option<Self> {
        if old == new {
            return None;
        }
        let entry = |item: &Rc<T>| match old.iter().position(|old_item| old_item == item) {
            Some(index) => Entry::Unchanged(index as u32),
            None => Entry::New(item.clone()),
        };
        Some(Self { entries: new.iter().map(entry).collect() })
    }

    fn apply_to(self, old: &[Rc<T>]) -> Vec<Rc<T>> {
        let entries = self.entries.into_iter();
        entries
            .filter_map(|entry| match entry {
                Entry::Unchanged(index) => old.get(index as usize).cloned(),
                Entry::New(item) => Some(item),
            })
            .collect()
    }
}

impl Screen {
    pub fn delta_to(&self, next: &Self) -> Delta {
        Delta {
            clock: next.clock,
            cluster_id: (self.cluster_id != next.cluster_id).then(|| next.cluster_id.clone()),
            nodes: ListDelta::between(&self.nodes, &next.nodes),
            topics: TopicChange::between(&self.topics, &next.topics),
            producers: ListDelta::between(&self.producers, &next.producers),
            groups: ListDelta::between(&self.groups, &next.groups),
            transactions: ListDelta::between(&self.transactions, &next.transactions),
            rebalances: ListDelta::between(&self.rebalances, &next.rebalances),
            terminals: ListDelta::between(&self.terminals, &next.terminals),
            storage: (self.storage != next.storage).then(|| next.storage.clone()),
            history: (self.history != next.history).then(|| next.history.clone()),
            tasks: (self.tasks != next.tasks).then(|| next.tasks.clone()),
            has_jumped: false,
            exchanges: Vec::new(),
            events: Vec::new(),
        }
    }

    pub fn apply(&mut self, delta: Delta) {
        self.clock = delta.clock;
        if let Some(id) = delta.cluster_id {
            self.cluster_id = id;
        }
        if let Some(nodes) = delta.nodes {
            self.nodes = nodes.apply_to(&self.nodes);
        }
        if let Some(topics) = delta.topics {
            self.topics = topics.into_iter().filter_map(|change| change.apply_to(&self.topics)).collect();
        }
        if let Some(producers) = delta.producers {
            self.producers = producers.apply_to(&self.producers);
        }
        if let Some(groups) = delta.groups {
            self.groups = groups.apply_to(&self.groups);
        }
        if let Some(transactions) = delta.transactions {
            self.transactions = transactions.apply_to(&self.transactions);
        }
        if let Some(rebalances) = delta.rebalances {
            self.rebalances = rebalances.apply_to(&self.rebalances);
        }
        if let Some(terminals) = delta.terminals {
            self.terminals = terminals.apply_to(&self.terminals);
        }
        if let Some(storage) = delta.storage {
            self.storage = storage;
        }
        if let Some(history) = delta.history {
            self.history = history;
        }
        if let Some(tasks) = delta.tasks {
            self.tasks = tasks;
        }
    }

    pub fn node(&self, id: i32) -> Option<&Rc<Node>> {
        self.nodes.iter().find(|node| node.id == id)
    }

    pub fn node_subject(&self, id: i32) -> Subject {
        Subject::Node(id, self.node(id).map_or_else(|| format!("Node {id}"), |node| node.name()).into())
    }

    pub fn brokers(&self) -> impl Iterator<Item = &Rc<Node>> {
        self.nodes.iter().filter(|node| node.is_broker)
    }

    /// Whether a broker serves clients.
    pub fn is_ready(&self) -> bool {
        self.brokers().any(|broker| broker.state == NodeState::Running)
    }

    pub fn topic(&self, name: &str) -> Option<&Rc<Topic>> {
        self.topics.iter().find(|topic| &*topic.name == name)
    }

    pub fn member(&self, group: &str, name: &str) -> Option<&Rc<Member>> {
        let group = self.groups.iter().find(|candidate| &*candidate.id == group)?;
        group.members.iter().find(|member| &**member.name() == name)
    }

    /// The records after a group's committed offsets.
    pub fn committed_lag(&self, group: &Group) -> i64 {
        let lag = |committed: &Committed| {
            let partition = self.partition(&committed.topic, committed.partition)?;
            Some((partition.high_watermark - committed.offset.max(partition.log_start)).max(0))
        };
        group.committed.iter().filter_map(lag).sum()
    }

    /// The settings of a simulated client.
    pub fn client(&self, name: &str) -> Option<Rc<ClientSpec>> {
        let producers = self.producers.iter().filter(|producer| &*producer.name == name);
        let members = self.groups.iter().flat_map(|group| &group.members);
        let members = members.filter(|member| member.actor.as_deref() == Some(name));
        let found = producers.map(|producer| &producer.settings).chain(members.map(|member| &member.settings)).next();
        match found?.parse() {
            Ok(Action::Add(client)) => Some(Rc::new(client)),
            _ => None,
        }
    }

    pub fn partition(&self, topic: &str, index: i32) -> Option<&Rc<Partition>> {
        self.topic(topic)?.partitions.iter().find(|partition| partition.index == index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn topic(name: &str, log_end: i64) -> Rc<Topic> {
        let partition = Rc::new(Partition { log_end, ..Partition::default() });
        Rc::new(Topic { name: name.into(), partitions: vec![partition], ..Topic::default() })
    }

    #[test]
    fn faults_are_described_as_text() {
        let slow = Faults { disk: DiskState::Slow, cut_off: vec![2], ..Faults::default() };
        assert_eq!(slow.text(), "slow disk, 1 link cut");
        let links = Faults { cut_off: vec![1, 2], has_slow_links: true, ..Faults::default() };
        assert_eq!(links.text(), "2 links cut, slow links");
        assert_eq!(Faults::default().text(), "");
    }

    #[test]
    fn applying_a_delta_gives_the_new_screen() {
        let old = Screen { topics: vec![topic("a", 1), topic("b", 2)], ..Screen::default() };
        let mut new = Screen { topics: vec![topic("b", 2), topic("c", 0), topic("a", 9)], ..old.clone() };
        new.clock.now_micros = 7;
        let mut applied = old.clone();
        applied.apply(old.delta_to(&new));
        assert_eq!(applied, new);
        assert!(
            Rc::ptr_eq(&applied.topics[0], &old.topics[1]),
            "unchanged entries are shared, so they are not drawn again"
        );
        assert_eq!(new.delta_to(&new), Delta { clock: new.clock, ..Delta::default() });
    }

    #[test]
    fn a_delta_contains_only_new_batches_of_changed_partitions() {
        let screen = |logs: &[std::ops::Range<i64>]| {
            let batch = |base_offset| Batch { base_offset, last_offset: base_offset, ..Batch::default() };
            let partition = |(index, offsets): (usize, &std::ops::Range<i64>)| {
                let index = index as i32;
                let batches = offsets.clone().map(batch).collect();
                Rc::new(Partition { index, log_end: offsets.end, batches, ..Partition::default() })
            };
            let partitions = logs.iter().enumerate().map(partition).collect();
            Screen { topics: vec![Rc::new(Topic { partitions, ..Topic::default() })], ..Screen::default() }
        };
        // The log advances, is truncated, and becomes empty.
        for (next, sent) in [(12..16, 2), (10..12, 2), (20..22, 2), (0..0, 0)] {
            let old = screen(&[0..5, 10..14]);
            let new = screen(&[0..5, next]);
            let delta = old.delta_to(&new);
            let changes: Vec<_> = delta.topics.iter().flatten().filter_map(TopicChange::changed_partitions).collect();
            let batches =
                changes.into_iter().flat_map(|(_, partitions)| partitions.map(|partition| partition.batches.len()));
            assert_eq!(batches.collect::<Vec<_>>(), [sent]);
            let mut applied = old.clone();
            applied.apply(delta);
            assert_eq!(applied, new);
            assert!(Rc::ptr_eq(&applied.topics[0].partitions[0], &old.topics[0].partitions[0]));
        }
        let mut applied = screen(&[0..5, 10..14]);
        let fewer = screen(&[]);
        applied.apply(applied.delta_to(&fewer));
        assert_eq!(applied, fewer);
    }
}
