//! The broker. It applies the committed metadata, and serves clients from the partitions that it leads.
//!
//! - `lifecycle`, `metadata`: registration, heartbeats, and the partitions and configs that the metadata log describes
//! - `outgoing`: requests to the controller and to brokers
//! - `replication`, `in_sync`: the two sides of a partition with several replicas, follower and leader
//! - `repair`, `salvage`: replicas that are damaged, or on a new disk
//! - `strays`: directories of partitions that the broker no longer has
//! - `serving`: the store replies that parked requests wait for
//! - `coordinators`, `groups`, `transactions`, `verification`: what the two coordinators need from the broker
//! - `retention`, `cleaner`, `loads`: what is deleted, compacted, and dropped from memory
//! - `topic_creation`: topics that are created because a client needs them

mod cleaner;
mod coordinators;
mod groups;
mod in_sync;
mod lifecycle;
mod loads;
mod metadata;
mod outgoing;
mod repair;
mod replication;
mod retention;
mod salvage;
mod serving;
mod strays;
mod topic_creation;
mod transactions;
mod verification;

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{ConnId, Duration, Instant, Random, Uuid, WallTime};
use shore_log::storage::{FileEntry, FileName, ReadRange, StoreOp};
use shore_log::{OffsetCheckpoint, Recovery};
use shore_wire::error::ErrorCode;
use shore_wire::frame::Frame;

use crate::api::{
    self, ParkedDeletion, ParkedFetch, ParkedListOffsets, ParkedMarkers, ParkedProduce, ParkedProducerId,
    RequestContext, RequestId, Served, UnverifiedOffsets, UnverifiedProduce,
};
use crate::channels::Outgoing;
use crate::config::Settings;
use crate::event::Event;
use crate::group::GroupCoordinator;
use crate::image::MetadataImage;
use crate::node::NodeConfig;
use crate::quorum::MetadataReplay;
use crate::replica::session::FetchSessions;
use crate::replica::{Partition, PartitionId, Replicas};
use crate::txn::{Markers, TxnCoordinator};

pub(crate) use cleaner::Cleaner;
pub(crate) use coordinators::Coordinator;
pub(crate) use lifecycle::Lifecycle;
pub(crate) use outgoing::Purpose;
pub(crate) use verification::{TransactionSupport, Unverified, Verification};

#[derive(Clone)]
pub(crate) struct Broker {
    pub node: Arc<NodeConfig>,
    pub settings: Arc<Settings>,
    pub directory_id: Uuid,
    incarnation_id: Uuid,
    /// The epoch of the last registration before a clean shutdown, or -1.
    clean_epoch: i64,
    pub now: Instant,
    pub wall: WallTime,
    pub observed: bool,
    replication: replication::ReplicationConfig,
    lifecycle: Lifecycle,
    /// Since when the controller refuses the registration, because another process has this broker's id.
    duplicate_since: Option<Instant>,
    /// The result of applying the metadata records before `image_end`.
    pub image: Arc<MetadataImage>,
    image_end: i64,
    metadata_transaction: metadata::MetadataTransaction,
    pub replicas: Replicas,
    /// Whether the broker has applied the metadata log up to its registration. Until then it opens no partition: an
    /// old image could make it delete the files of a newer topic with the same name, or lead in an old epoch.
    has_caught_up: bool,
    repairs: repair::Repairs,
    salvages: BTreeMap<PartitionId, salvage::Salvage>,
    /// The files of partition directories that existed at the start, until their partitions are opened.
    unopened: BTreeMap<String, Vec<FileEntry>>,
    /// Topics with directories in `unopened` whose deletion the broker has seen while it caught up.
    deleted_topics: BTreeSet<Uuid>,
    /// See [`DiskState::topic_ids`].
    topic_ids_at_start: BTreeMap<Arc<str>, Uuid>,
    /// Partitions whose logs are being recovered.
    opening: BTreeMap<PartitionId, Recovery>,
    /// Partitions whose logs will be truncated, once the store has listed their files.
    reopening: BTreeMap<PartitionId, replication::Reopening>,
    /// The replica fetchers, by leader id.
    fetchers: BTreeMap<i32, replication::Fetcher>,
    /// Whether the last write to the store has failed.
    is_store_failing: bool,
    /// Whether the timer of [`Timer::InSyncReplicas`] is set.
    is_isr_check_scheduled: bool,
    /// Whether the timer of [`Timer::HighWatermarks`] is set.
    is_checkpoint_scheduled: bool,
    /// Whether an AlterPartition request is in flight.
    is_altering_partitions: bool,
    /// Whether a load for `opening` is in flight.
    is_recovering: bool,
    cleaner: Cleaner,
    pub groups: GroupCoordinator,
    pub transactions: TxnCoordinator,
    /// Loads of coordinators that wait until their records are committed, or for a retry.
    paused_loads: BTreeMap<PartitionId, coordinators::CoordinatorLoad>,
    /// Partition verifications, batched by transaction coordinator.
    verifications: outgoing::Batcher<Verification>,
    /// Transaction markers, by the leader of their partitions.
    markers: outgoing::Batcher<Markers>,
    pub sessions: FetchSessions,
    pub parked: BTreeMap<RequestId, Parked>,
    /// The parked fetches of followers. There are few, and each waits for stored records of many partitions.
    pub follower_fetches: BTreeSet<RequestId>,
    timers: BTreeSet<(Instant, Timer)>,
    /// Producer ids that the controller allocated to this broker.
    pub producer_ids: std::ops::Range<i64>,
    /// Whether a request for more producer ids is in flight.
    pub is_requesting_producer_ids: bool,
    /// Topics that the broker is creating for clients, until the metadata log has them.
    creating: BTreeSet<String>,
    recent_deletions: topic_creation::RecentDeletions,
    /// The partition that retention checked last. `None` between rounds.
    last_maintained: Option<PartitionId>,
    /// Bytes stored since the last check of the memory limits.
    unchecked_bytes: u64,
    /// Whether the logs exceeded the memory ceiling at the last check, although everything possible was deleted.
    is_memory_full: bool,
    /// Records that were loaded and are still in memory.
    loads: loads::Loads,
    outputs: VecDeque<BrokerOutput>,
}

/// What the boot has read from the disk.
pub(crate) struct DiskState {
    pub directory_id: Uuid,
    /// The topics in the node's own metadata log. It is synced before their directories are created.
    pub topic_ids: BTreeMap<Arc<str>, Uuid>,
    pub clean_epoch: i64,
    /// The files of each partition directory.
    pub partition_files: BTreeMap<String, Vec<FileEntry>>,
    /// Start offsets of logs that start within a segment.
    pub start_offsets: OffsetCheckpoint,
    /// The last known high watermarks of partitions with several replicas.
    pub high_watermarks: OffsetCheckpoint,
    /// The offset up to which each log is clean.
    pub cleaned_offsets: OffsetCheckpoint,
}

/// A request that waits, and what it waits for.
#[derive(Clone, Debug)]
pub(crate) enum Parked {
    /// Its batches are not durable yet.
    Produce(ParkedProduce),
    /// There are too few records, or some must be loaded.
    Fetch(ParkedFetch),
    /// Records must be loaded.
    ListOffsets(ParkedListOffsets),
    /// Followers have not deleted the records of DeleteRecords yet.
    Deletion(ParkedDeletion),
    /// The transaction coordinator verifies the partitions.
    UnverifiedProduce(UnverifiedProduce),
    UnverifiedOffsets(UnverifiedOffsets),
    /// The markers of WriteTxnMarkers are not durable yet.
    Markers(ParkedMarkers),
    /// The controller allocates producer ids for InitProducerId.
    ProducerId(ParkedProducerId),
    /// The controller creates missing topics.
    Topics(topic_creation::AwaitedTopics),
    /// The controller will respond.
    Forwarded,
    /// The group coordinator will respond.
    Group(RequestContext),
    /// The transaction coordinator will respond.
    Transaction(RequestContext),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Timer {
    Register,
    Heartbeat,
    Maintenance,
    /// Delete the files of a partition's deleted segments.
    Deletion(PartitionId),
    /// Run the log cleaner's next tick.
    Cleaner,
    /// Open partitions again after a failed load.
    Recovery,
    /// Take the next steps for damaged replicas.
    Repair,
    /// Continue a search in kept files after a failed load.
    Salvage(PartitionId),
    /// Continue the load of a coordinator's partition after a failure.
    CoordinatorLoad(PartitionId),
    /// Continue fetches from leaders.
    Replication,
    /// Look for followers that have fallen behind.
    InSyncReplicas,
    /// Retry the AlterPartition request.
    AlterPartition,
    /// Write the high watermarks of partitions with several replicas.
    HighWatermarks,
    /// A parked request has reached its deadline.
    Request(RequestId),
}

/// The purpose of a load, which decides how the loaded bytes are used.
#[derive(Clone, Debug)]
pub(crate) enum LoadFor {
    Cleaner {
        call: u64,
    },
    Recovery(Vec<(PartitionId, usize)>),
    /// The files of a log that is being truncated. The store lists them.
    Reopening(PartitionId),
    /// The topic ids in the directories with these names.
    StrayDirectories(Vec<String>),
    /// A search in the kept files of a partition.
    Salvage {
        id: PartitionId,
        range: ReadRange,
    },
    /// A parked request that needs ranges of these partitions.
    Request {
        request: RequestId,
        ranges: Vec<(PartitionId, ReadRange)>,
    },
    Coordinator {
        load: coordinators::CoordinatorLoad,
        ranges: Vec<ReadRange>,
    },
}

#[derive(Clone, Debug)]
pub(crate) enum BrokerOutput {
    Respond {
        request: RequestId,
        frame: Frame,
    },
    Close {
        request: RequestId,
        reason: String,
    },
    /// The request has no response.
    NoResponse {
        request: RequestId,
    },
    /// Whether the requests behind this one on its connection have to wait.
    Block {
        request: RequestId,
        is_blocking: bool,
    },
    Load {
        purpose: LoadFor,
        reads: Vec<ReadRange>,
    },
    /// List the files of a partition, once the earlier [`BrokerOutput::Store`] ops on them have succeeded.
    List {
        id: PartitionId,
        directory: FileName,
    },
    Store(StoreOp),
    /// The cleaner's writes. The node passes `call` back when they complete.
    Clean {
        ops: Vec<StoreOp>,
        call: u64,
    },
    /// A request to another node, or to this one.
    Send(Outgoing<Purpose>),
    /// Send a request again: the node that received it does not lead the quorum.
    Retry(Outgoing<Purpose>),
    Event(Event),
    Log(String),
    /// The broker cannot be part of the cluster, for this reason.
    Fail(String),
    Ready,
    /// The broker can stop. After a clean shutdown, `clean_epoch` is the epoch of its registration.
    ShutDown {
        clean_epoch: Option<i64>,
    },
}

/// The pause after the store has failed to load something that no request waits for.
const LOAD_BACKOFF: Duration = Duration::from_secs(1);

impl Broker {
    pub fn new(
        node: Arc<NodeConfig>,
        settings: Arc<Settings>,
        disk: DiskState,
        base: MetadataReplay,
        epoch: i32,
        now: Instant,
        wall: WallTime,
    ) -> Self {
        let mut random = Random::stream(node.seed, &format!("incarnation {epoch}"));
        let slots = settings.long("max.incremental.fetch.session.cache.slots").max(0) as usize;
        let DiskState {
            directory_id,
            topic_ids,
            clean_epoch,
            partition_files,
            start_offsets,
            high_watermarks,
            cleaned_offsets,
        } = disk;
        let mut broker = Self {
            directory_id,
            incarnation_id: Uuid::random(&mut random),
            clean_epoch,
            now,
            wall,
            observed: false,
            replication: replication::ReplicationConfig::new(&settings),
            lifecycle: Lifecycle::Starting,
            duplicate_since: None,
            image: Arc::new(base.image),
            image_end: base.next_offset,
            metadata_transaction: metadata::MetadataTransaction::default(),
            replicas: Replicas::new(node.directory.clone(), start_offsets, high_watermarks),
            has_caught_up: false,
            repairs: repair::Repairs::default(),
            salvages: BTreeMap::new(),
            unopened: partition_files,
            deleted_topics: BTreeSet::new(),
            topic_ids_at_start: topic_ids,
            recent_deletions: topic_creation::RecentDeletions::default(),
            opening: BTreeMap::new(),
            reopening: BTreeMap::new(),
            fetchers: BTreeMap::new(),
            is_store_failing: false,
            is_isr_check_scheduled: false,
            is_checkpoint_scheduled: false,
            is_altering_partitions: false,
            is_recovering: false,
            cleaner: Cleaner::new(cleaned_offsets),
            groups: GroupCoordinator::new(
                groups::group_config(&settings),
                Random::stream(node.seed, &format!("members of epoch {epoch}")),
            ),
            transactions: TxnCoordinator::new(transactions::txn_config(&settings)),
            paused_loads: BTreeMap::new(),
            verifications: outgoing::Batcher::default(),
            markers: outgoing::Batcher::default(),
            sessions: FetchSessions::new(slots, Random::stream(node.seed, &format!("fetch sessions of epoch {epoch}"))),
            parked: BTreeMap::new(),
            follower_fetches: BTreeSet::new(),
            timers: BTreeSet::new(),
            producer_ids: 0..0,
            is_requesting_producer_ids: false,
            creating: BTreeSet::new(),
            last_maintained: None,
            unchecked_bytes: 0,
            is_memory_full: false,
            loads: loads::Loads::default(),
            outputs: VecDeque::new(),
            node,
            settings,
        };
        broker.apply_image();
        broker
    }

    pub fn id(&self) -> i32 {
        self.node.node_id.0
    }

    /// The offset after the last applied record of the metadata log.
    pub fn image_end(&self) -> i64 {
        self.image_end
    }

    /// Serves one request. If the request has to wait, it is parked under `id`.
    pub fn serve(
        &mut self,
        id: RequestId,
        conn: ConnId,
        client_host: &Arc<str>,
        request: &Bytes,
    ) -> Option<RequestContext> {
        let (ctx, served) = api::serve(self, id, conn, client_host, request);
        self.finish_request(id, served);
        ctx
    }

    /// Responds to a request or closes its connection, unless the request is parked.
    pub fn finish_request(&mut self, id: RequestId, served: Served) {
        match served {
            Served::Response(frame) => self.respond(id, frame),
            Served::Parked => {}
            Served::NoResponse => self.outputs.push_back(BrokerOutput::NoResponse { request: id }),
            Served::Close(reason) => self.close(id, reason),
        }
    }

    /// A partition that this broker leads.
    pub fn leader_partition(&self, id: PartitionId) -> Result<&Partition, ErrorCode> {
        self.check_leadership(id)?;
        self.replicas.get(id).ok_or(ErrorCode::NotLeaderOrFollower)
    }

    /// A partition that this broker leads or follows, checked against the client's leader epoch (-1 skips the check).
    pub fn replica(&self, id: PartitionId, leader_epoch: i32) -> Result<&Partition, ErrorCode> {
        let Some(partition) = self.replicas.get(id) else {
            let exists = self.image.partition(id.topic, id.partition).is_some();
            return Err(if exists { ErrorCode::NotLeaderOrFollower } else { ErrorCode::UnknownTopicOrPartition });
        };
        partition.check_epoch(leader_epoch)?;
        Ok(partition)
    }

    /// A partition that this broker leads, for an append.
    pub fn leader_partition_mut(&mut self, id: PartitionId) -> Result<&mut Partition, ErrorCode> {
        self.check_leadership(id)?;
        self.replicas.get_mut(id).ok_or(ErrorCode::NotLeaderOrFollower)
    }

    fn check_leadership(&self, id: PartitionId) -> Result<(), ErrorCode> {
        match self.image.partition(id.topic, id.partition) {
            None => Err(ErrorCode::UnknownTopicOrPartition),
            Some(record) if record.leader != self.id() => Err(ErrorCode::NotLeaderOrFollower),
            Some(_) if self.is_replaced() => Err(ErrorCode::NotLeaderOrFollower),
            Some(_) => Ok(()),
        }
    }

    pub fn respond(&mut self, request: RequestId, frame: Frame) {
        self.outputs.push_back(BrokerOutput::Respond { request, frame });
    }

    pub fn close(&mut self, request: RequestId, reason: String) {
        self.outputs.push_back(BrokerOutput::Close { request, reason });
    }

    /// Sets whether the requests behind this one on its connection have to wait.
    pub fn set_blocking(&mut self, request: RequestId, is_blocking: bool) {
        self.outputs.push_back(BrokerOutput::Block { request, is_blocking });
    }

    pub fn emit(&mut self, event: impl FnOnce() -> Event) {
        if self.observed {
            self.outputs.push_back(BrokerOutput::Event(event()));
        }
    }

    pub fn log_line(&mut self, line: String) {
        self.outputs.push_back(BrokerOutput::Log(line));
    }

    pub fn load(&mut self, purpose: LoadFor, reads: Vec<ReadRange>) {
        if self.must_defer_load(&purpose, &reads) {
            self.defer_load(purpose);
        } else {
            self.outputs.push_back(BrokerOutput::Load { purpose, reads });
        }
    }

    pub fn poll(&mut self) -> Option<BrokerOutput> {
        self.outputs.pop_front()
    }

    pub fn set_timer(&mut self, at: Instant, timer: Timer) {
        self.timers.insert((at, timer));
    }

    pub fn cancel_timer(&mut self, at: Instant, timer: Timer) {
        self.timers.remove(&(at, timer));
    }

    pub fn next_wake(&self) -> Option<(Instant, &'static str)> {
        let others = [self.groups.next_wake(), self.transactions.next_wake()];
        let earliest = others.into_iter().flatten().min_by_key(|(at, _)| *at);
        let Some((at, timer)) = self.timers.first().filter(|(at, _)| earliest.is_none_or(|(due, _)| *at <= due)) else {
            return earliest;
        };
        let reason = match timer {
            Timer::Register => "retry of the registration",
            Timer::Heartbeat => "broker heartbeat",
            Timer::Maintenance => "retention",
            Timer::Deletion(_) => "deletion of old segments",
            Timer::Cleaner => "log cleaner",
            Timer::Recovery => "retry of opening partitions",
            Timer::CoordinatorLoad(_) => "retry of a coordinator's load",
            Timer::Repair | Timer::Salvage(_) => "repair of damaged replicas",
            Timer::Replication => "fetch from a leader",
            Timer::InSyncReplicas => "check of followers",
            Timer::AlterPartition => "retry of a change of in-sync replicas",
            Timer::HighWatermarks => "checkpoint of high watermarks",
            Timer::Request(_) => "deadline of a request",
        };
        Some((*at, reason))
    }

    pub fn wake(&mut self) {
        while let Some(&(at, timer)) = self.timers.first().filter(|(at, _)| *at <= self.now) {
            self.timers.remove(&(at, timer));
            match timer {
                Timer::Register => self.register(),
                Timer::Heartbeat => self.heartbeat(),
                Timer::Maintenance => self.maintain(),
                Timer::Deletion(id) => self.delete_due_files(id),
                Timer::Cleaner => self.clean(),
                Timer::Recovery => {
                    self.retry_reopening();
                    self.recover();
                }
                Timer::Repair => self.repair_replicas(),
                Timer::CoordinatorLoad(id) => self.resume_coordinator_load(id),
                Timer::Salvage(id) => self.continue_salvage(id),
                Timer::Replication => self.continue_fetches(),
                Timer::InSyncReplicas => self.shrink_isrs(),
                Timer::AlterPartition => self.send_alter_partition(),
                Timer::HighWatermarks => self.save_high_watermarks(),
                Timer::Request(id) => self.handle_deadline(id),
            }
        }
        self.wake_groups();
        self.wake_transactions();
    }
}
