//! The replica manager: the partitions of this broker, and everything that reads, replicates, repairs and trims them.
//!
//! - `replicas`: the open partitions; `recovery` opens them, and `leadership` gives them their roles
//! - `high_watermark`, `in_sync`, `fetch`: the leader's side of a partition
//! - `replication`: the follower's side
//! - `repair`, `salvage`: replicas that are damaged, or on a new disk
//! - `retention`, `cleaner`, `loads`: what is deleted, compacted, and dropped from memory
//! - `strays`: directories of partitions that the broker no longer has
//!
//! A follower's fetch costs time only for partitions that have changed. `Replicas` notes each partition that is
//! modified, and both the follower's fetcher and the leader's fetch session skip all others (`replica/session.rs`).
//!
//! A replica whose files are damaged leaves the ISR, sets its segments aside as *kept files* (`crates/log/src/kept.rs`)
//! and fetches the records again (`repair.rs`). If the leader is damaged too, the replica *salvages* the batches that
//! the leader cannot supply from these files, or from the other followers (`salvage.rs`). It deletes the files when it
//! is in sync again, unless the leader has skipped offsets. `replica/damaged_read.rs` decides what a damaged leader may
//! skip.
//!
//! An empty marker file carries known damage across restarts (`crates/log/src/damage.rs`). An empty batch replaces
//! offsets that no replica can supply. A follower also keeps the committed records that it truncates. A damaged header
//! costs only its own batch, because a read finds the next one by its checksum (`crates/log/src/reader.rs`). After a
//! crash of all brokers, no replica is known to be complete. The controller then compares the ends of their logs
//! (`controller/best_replica.rs`).

mod cleaner;
mod fetch;
mod high_watermark;
mod in_sync;
mod leadership;
mod loads;
mod read_replica;
mod recovery;
mod repair;
mod replicas;
mod replication;
mod retention;
mod salvage;
mod strays;

use std::collections::{BTreeMap, BTreeSet};

use shore_base::{Random, SmallMap};
use shore_log::Recovery;
use shore_log::storage::ReadRange;

use crate::boot::DiskState;
use crate::env::{BrokerOutput, Env, LoadFor};
use crate::quota::ReplicationThrottle;
use crate::replica::PartitionId;
use crate::replica::session::FetchSessions;
use crate::request::RequestId;
use cleaner::Cleaner;
use fetch::ParkedFetch;
use loads::Loads;
use recovery::Reopening;
use repair::Repairs;
use replication::{Fetcher, ReplicationConfig};
use retention::Retention;
use salvage::Salvage;
use strays::StartupDirectories;

pub use cleaner::CleaningView;
pub(crate) use fetch::{error_result, node_endpoint};
pub(crate) use replicas::Replicas;

#[derive(Clone)]
pub(crate) struct ReplicaManager {
    pub replicas: Replicas,
    pub directories: StartupDirectories,
    pub repairs: Repairs,
    pub retention: Retention,
    pub cleaner: Cleaner,
    pub loads: Loads,
    pub sessions: FetchSessions,
    config: ReplicationConfig,
    /// The size limit of a fetch response.
    pub max_fetch_bytes: i32,
    /// Whether `replica.selector.class` is set.
    has_replica_selector: bool,
    /// Partitions whose logs are being recovered.
    opening: BTreeMap<PartitionId, Recovery>,
    /// Whether a load for `opening` is in flight.
    is_recovering: bool,
    /// Partitions whose logs will be truncated, once the store has listed their files.
    reopening: BTreeMap<PartitionId, Reopening>,
    /// The replica fetchers, by leader id.
    fetchers: SmallMap<i32, Fetcher>,
    leader_throttle: ReplicationThrottle,
    follower_throttle: ReplicationThrottle,
    salvages: BTreeMap<PartitionId, Salvage>,
    parked_fetches: BTreeMap<RequestId, Box<ParkedFetch>>,
    /// The parked fetches of followers. There are few, and each waits for stored records of many partitions.
    follower_fetches: BTreeSet<RequestId>,
    is_isr_check_scheduled: bool,
    is_checkpoint_scheduled: bool,
    /// Whether an AlterPartition request is in flight.
    is_altering_partitions: bool,
}

impl ReplicaManager {
    /// `random` generates the ids of fetch sessions.
    pub fn new(env: &Env, disk: DiskState, random: Random) -> Self {
        let session_slots = env.settings.long("max.incremental.fetch.session.cache.slots").max(0) as usize;
        Self {
            replicas: Replicas::new(env.node.directory.clone(), disk.start_offsets, disk.high_watermarks),
            directories: StartupDirectories {
                unopened: disk.partition_files,
                deleted_topics: BTreeSet::new(),
                topic_ids: disk.topic_ids,
            },
            repairs: Repairs::default(),
            retention: Retention::default(),
            cleaner: Cleaner::new(disk.cleaned_offsets),
            loads: Loads::default(),
            sessions: FetchSessions::new(session_slots, random),
            config: ReplicationConfig::new(&env.settings),
            max_fetch_bytes: retention::max_fetch_bytes(env),
            has_replica_selector: env.settings.string("replica.selector.class").is_some_and(|name| !name.is_empty()),
            opening: BTreeMap::new(),
            is_recovering: false,
            reopening: BTreeMap::new(),
            fetchers: SmallMap::new(),
            leader_throttle: ReplicationThrottle::default(),
            follower_throttle: ReplicationThrottle::default(),
            salvages: BTreeMap::new(),
            parked_fetches: BTreeMap::new(),
            follower_fetches: BTreeSet::new(),
            is_isr_check_scheduled: false,
            is_checkpoint_scheduled: false,
            is_altering_partitions: false,
        }
    }

    /// Reads the replication throttles from the metadata.
    pub fn configure_throttles(&mut self, env: &Env) {
        let Self { leader_throttle: leader, follower_throttle: follower, .. } = self;
        leader.configure(env, "leader.replication.throttled.rate", "leader.replication.throttled.replicas");
        follower.configure(env, "follower.replication.throttled.rate", "follower.replication.throttled.replicas");
    }

    /// The number of logs that are being recovered.
    pub fn recovering_logs(&self) -> usize {
        self.opening.len()
    }

    /// Applies the node's memory limits. `is_loading` tells whether a request other than a fetch waits for a load.
    pub fn limit_memory(&mut self, env: &mut Env, is_loading: impl Fn(RequestId) -> bool) {
        let is_waiting =
            |request| is_loading(request) || self.parked_fetches.get(&request).is_some_and(|fetch| fetch.is_loading());
        self.loads.evict(&mut self.replicas, env.node.cache_bytes, is_waiting);
        self.retention.limit_memory(env, &mut self.replicas);
    }

    /// Asks the store for ranges of files. Defers the load while the cleaner replaces segments of the same log.
    pub fn load(&mut self, env: &mut Env, purpose: LoadFor, reads: Vec<ReadRange>) {
        if self.cleaner.must_defer_load(&self.replicas, &reads) {
            self.cleaner.defer_load(purpose);
        } else {
            env.output(BrokerOutput::Load { purpose, reads });
        }
    }

    /// Writes the state that recovery would otherwise compute from the records.
    pub fn close_logs(&mut self, env: &mut Env) {
        self.save_high_watermarks(env);
        for id in self.replicas.ids_after(None).collect::<Vec<_>>() {
            if let Some(partition) = self.replicas.get_mut(id) {
                partition.log.close();
            }
        }
    }
}
