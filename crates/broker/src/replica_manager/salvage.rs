//! A follower that is being repaired takes batches from its kept files, or from the other followers, if the leader
//! cannot supply them.
//!
//! So a partition heals even if every replica is damaged, as long as each batch is intact somewhere. The next fetch has
//! the leader epoch of the last salvaged batch, so the leader checks these batches like any other end of a log.
//!
//! If no follower finds a batch, the leader sends an empty one in its place. Each follower reports where its kept files
//! continue, so that the empty batch ends there, and all replicas skip the same offsets.

use std::ops::Range;

use bytes::Bytes;
use shore_log::storage::ReadRange;
use shore_log::{Appended, KeptSearch};
use shore_wire::batch::batches;
use shore_wire::messages::fetch_request::FetchTopic;
use shore_wire::messages::{FetchRequest, FetchResponse};

use super::ReplicaManager;
use super::fetch::FUTURE_REPLICA;
use super::replication::FETCH_VERSION;
use crate::channels::{Destination, Lane};
use crate::env::{Env, LOAD_BACKOFF, LoadFor, Timer};
use crate::outgoing::Purpose;
use crate::protocol::to_wire;
use crate::replica::position::Position;
use crate::replica::{Partition, PartitionId};

/// After this many failed loads, the search assumes that the file is gone.
const MAX_FAILED_LOADS: u32 = 30;

/// The latest search in the kept files of a partition.
#[derive(Clone, Debug)]
pub(super) struct Salvage {
    search: KeptSearch,
    /// The follower does not fetch the partition until the search has ended.
    pub is_running: bool,
    failed_loads: u32,
}

impl Salvage {
    /// Where the kept files continue, if the search for the batch at `offset` has failed.
    pub fn next_kept_offset(&self, offset: i64) -> Option<i64> {
        self.search.next_kept_offset.filter(|_| self.search.offset == offset)
    }
}

impl ReplicaManager {
    /// Handles a fetch that has failed because the leader cannot read its next batch.
    pub(super) fn salvage_next_batch(&mut self, env: &mut Env, id: PartitionId) {
        if !self.start_salvage(env, id) {
            self.fetch_from_peers(env, id);
        }
    }

    /// Asks the other followers for the next batch, which one of them may have salvaged. That follower cannot become
    /// the leader and pass the batch on while it waits for a later batch that only this replica has.
    fn fetch_from_peers(&self, env: &mut Env, id: PartitionId) {
        let Some(record) = env.metadata.partition(id.topic, id.partition) else { return };
        let Some(position) = self.replicas.get(id).map(Position::of) else { return };
        let mut request = FetchRequest::default();
        request.replica_state.replica_id = FUTURE_REPLICA;
        let topic = request.topics.push_mut(FetchTopic::default());
        topic.topic_id = to_wire(id.topic);
        topic.partitions = vec![position.to_request(id, self.config.partition_max_bytes)];
        let mut peers = record.replicas.clone();
        peers.retain(|&replica| replica != env.id() && replica != record.leader && env.metadata.is_active(replica));
        for peer in peers {
            let to = (Destination::Node(peer), Lane::Replication);
            env.send(to, FETCH_VERSION, &request, Purpose::PeerFetch { peer, id, position });
        }
    }

    pub fn handle_peer_fetch(
        &mut self,
        env: &mut Env,
        peer: i32,
        id: PartitionId,
        position: Position,
        response: Option<FetchResponse>,
    ) {
        let fetched = response.and_then(|response| response.responses.into_iter().next()?.partitions.pop());
        let Some(records) = fetched.and_then(|fetched| fetched.records).filter(|records| !records.is_empty()) else {
            return;
        };
        let is_waiting =
            |partition: &Partition| Position::of(partition) == position && partition.log.damaged_from().is_none();
        if !self.replicas.get(id).is_some_and(is_waiting) {
            return;
        }
        self.check_for_skipped_batches(env, id, &records);
        if self.append_salvaged(env, id, position.offset, &records, &format!("broker {peer}")) {
            self.resume_following(env, id);
        }
    }

    /// Permanently keeps the `.repair` files if the fetched records skip offsets, which only these files may have.
    pub(super) fn check_for_skipped_batches(&mut self, env: &mut Env, id: PartitionId, records: &[u8]) {
        let Some(log) = self.replicas.get(id).map(|partition| &partition.log) else { return };
        if !log.has_repair_files() {
            return;
        }
        let Some(skipped) = first_skipped_offsets(log.end_offset(), records) else { return };
        let Some(log) = self.replicas.get_mut_in_memory(id).map(|partition| &mut partition.log) else { return };
        let ops = log.mark_repair_incomplete();
        if ops.is_empty() {
            return;
        }
        env.store(ops);
        // Nothing distinguishes the gaps of compaction from a segment that the leader has lost.
        let hint = if log.config().cleanup_policy.compact { " (compaction may have removed them)" } else { "" };
        let directory = log.directory();
        let first = skipped.start;
        let last = skipped.end - 1;
        env.log_line(format!("{directory}: no replica has supplied intact records at offsets {first} to {last}{hint}"));
    }

    fn salvage_at(&self, id: PartitionId, offset: i64) -> Option<&Salvage> {
        self.salvages.get(&id).filter(|salvage| salvage.search.offset == offset)
    }

    /// Starts a search in the kept files for the next batch. Returns false if there is nothing to search, or if the
    /// search for this batch has already ended.
    fn start_salvage(&mut self, env: &mut Env, id: PartitionId) -> bool {
        let Some(partition) = self.replicas.get(id).filter(|partition| partition.log.has_repair_files()) else {
            return false;
        };
        if let Some(salvage) = self.salvage_at(id, partition.log.end_offset()) {
            return salvage.is_running;
        }
        let previous = self.salvages.remove(&id).map(|salvage| salvage.search);
        let search = KeptSearch::new(&partition.log, partition.leader_epoch, previous);
        let is_running = search.next_read().is_some();
        self.salvages.insert(id, Salvage { search, is_running, failed_loads: 0 });
        self.continue_salvage(env, id);
        is_running
    }

    /// Loads the next bytes of a running search, or ends it.
    pub fn continue_salvage(&mut self, env: &mut Env, id: PartitionId) {
        let Some(salvage) = self.salvages.get(&id).filter(|salvage| salvage.is_running) else { return };
        match salvage.search.next_read() {
            Some(range) => self.load(env, LoadFor::Salvage { id, range: range.clone() }, vec![range]),
            None => self.end_salvage(env, id),
        }
    }

    pub(crate) fn handle_salvage_load(
        &mut self,
        env: &mut Env,
        id: PartitionId,
        range: &ReadRange,
        result: Result<Vec<Bytes>, String>,
    ) {
        let is_awaited =
            |salvage: &&mut Salvage| salvage.is_running && salvage.search.next_read().as_ref() == Some(range);
        let Some(salvage) = self.salvages.get_mut(&id).filter(is_awaited) else { return };
        match result {
            Ok(loaded) => {
                // A deferred load completes without bytes.
                if let Some(batches) = loaded.first().and_then(|bytes| salvage.search.add_loaded(bytes)) {
                    let offset = salvage.search.offset;
                    self.append_salvaged(env, id, offset, &batches, range.file.as_str());
                    return self.end_salvage(env, id);
                }
            }
            Err(_) if salvage.failed_loads < MAX_FAILED_LOADS => {
                salvage.failed_loads += 1;
                return env.set_timer(env.now + LOAD_BACKOFF, Timer::Salvage(id));
            }
            Err(error) => {
                salvage.search.skip_file();
                env.log_line(format!("cannot search {} for intact batches: {error}", range.file));
            }
        }
        self.continue_salvage(env, id);
    }

    /// `offset` is where the log ended when the search began. Returns whether the batches were appended.
    fn append_salvaged(&mut self, env: &mut Env, id: PartitionId, offset: i64, batches: &[u8], source: &str) -> bool {
        let Some(partition) = self.replicas.get_mut(id) else { return false };
        // A leader and a replica in an election must not get records that the others do not expect.
        let is_following = partition.leader_id >= 0 && partition.leadership().is_none();
        if !is_following || partition.log.end_offset() != offset {
            self.salvages.remove(&id);
            return false;
        }
        let directory = partition.log.directory().clone();
        let Ok(Appended { base_offset, last_offset, .. }) = partition.append_fetched(batches, env.wall) else {
            return false;
        };
        env.log_line(format!(
            "{directory}: the leader cannot supply offset {offset}, so the offsets {base_offset} to {last_offset} are \
             taken from {source}"
        ));
        true
    }

    fn end_salvage(&mut self, env: &mut Env, id: PartitionId) {
        if let Some(salvage) = self.salvages.get_mut(&id) {
            salvage.is_running = false;
        }
        self.resume_following(env, id);
    }
}

/// The first offsets from `next_offset` on that have no batch, or an empty one.
fn first_skipped_offsets(mut next_offset: i64, records: &[u8]) -> Option<Range<i64>> {
    for batch in batches(records).map_while(Result::ok) {
        let first_record = if batch.count() == 0 { batch.next_offset() } else { batch.base_offset() };
        if first_record > next_offset {
            return Some(next_offset..first_record);
        }
        next_offset = batch.next_offset();
    }
    None
}
