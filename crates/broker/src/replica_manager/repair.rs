//! Replicas whose logs are damaged, or whose disks were replaced.
//!
//! A damaged replica fetches its records again. It must not be elected while it lacks them, so it takes four steps:
//! 1. It assigns itself to the directory [`LOST_DIRECTORY`]. The controller removes it from the ISR and from the
//!    eligible leader replicas, and elects another leader if necessary.
//! 2. Once the metadata log shows the assignment and the leader responds, the replica sets its segments aside as kept
//!    files, from the first damaged one on. If the leader is damaged too, `salvage` takes the batches from these files.
//! 3. It assigns itself to its real directory, and joins the ISR when it has caught up.
//! 4. It deletes the kept files if it has their records again. Otherwise it keeps them permanently, and logs a message.
//!
//! A replica on a new disk only takes the third step. If no other replica is in sync, a damaged one stays as it is,
//! unless it has lost the end of its log or some of its leader epochs.

use std::collections::BTreeSet;
use std::ops::Range;

use shore_base::{Duration, Uuid};
use shore_log::Log;
use shore_wire::messages::AssignReplicasToDirsRequest;
use shore_wire::messages::assign_replicas_to_dirs_request::{DirectoryData, PartitionData, TopicData};
use shore_wire::records::metadata::PartitionRecord;

use super::ReplicaManager;
use super::replicas::Replicas;
use super::strays::move_to_stray_directory;
use crate::channels::{Destination, Lane};
use crate::env::{Env, Timer};
use crate::image::{LOST_DIRECTORY, assigned_directory};
use crate::outgoing::Purpose;
use crate::protocol::to_wire;
use crate::replica::PartitionId;
use crate::replica::session::RequestedPartition;

const ASSIGNMENT_VERSION: i16 = 0;
/// How long the broker waits for an assignment to appear in the metadata log before it sends the request again.
const BACKOFF: Duration = Duration::from_millis(200);
/// Kafka's limit for one request.
const MAX_ASSIGNMENTS: usize = 2_250;

#[derive(Clone, Debug, Default)]
pub(crate) struct Repairs {
    /// The partitions with a step to take.
    partitions: BTreeSet<PartitionId>,
    /// Whether an AssignReplicasToDirs request is in flight.
    is_assigning: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RepairStep {
    Assign(Uuid),
    SetAside,
    Finish,
}

impl ReplicaManager {
    /// Takes the next step for each replica that has one.
    pub fn repair_replicas(&mut self, env: &mut Env) {
        let Some(epoch) = env.epoch().filter(|_| !self.repairs.is_assigning) else { return };
        let mut request = AssignReplicasToDirsRequest::default();
        request.broker_id = env.id();
        request.broker_epoch = epoch;
        for id in std::mem::take(&mut self.repairs.partitions) {
            match next_repair_step(env, &self.replicas, id) {
                // The leader would take the old fetch offset as proof that the truncated replica is in sync.
                Some(RepairStep::Assign(directory))
                    if directory != LOST_DIRECTORY && self.is_fetching_beyond_end(id) =>
                {
                    self.repairs.partitions.insert(id);
                    env.set_timer(env.now + BACKOFF, Timer::Repair);
                }
                Some(RepairStep::Assign(directory)) => {
                    self.repairs.partitions.insert(id);
                    if self.repairs.partitions.len() <= MAX_ASSIGNMENTS {
                        add_assignment(&mut request, directory, id);
                    }
                }
                Some(RepairStep::SetAside) => self.set_aside(env, id),
                Some(RepairStep::Finish) => finish_repair(env, &mut self.replicas, id),
                None => {}
            }
        }
        if !request.directories.is_empty() {
            self.repairs.is_assigning = true;
            let to = (Destination::Controller, Lane::InSyncReplicas);
            env.send(to, ASSIGNMENT_VERSION, &request, Purpose::DirectoryAssignment);
        }
        self.continue_fetches(env);
    }

    fn set_aside(&mut self, env: &mut Env, id: PartitionId) {
        let Some(log) = self.replicas.get(id).map(|partition| &partition.log) else { return };
        if log.topic_id().is_none() {
            return self.remove_unidentified_log(env, id);
        }
        let Some(set_aside) = log.plan_set_aside() else { return };
        // If nothing is left, the leader says where the log starts. The local start offset may be wrong too.
        let start = log.start_offset();
        let offsets = if start < set_aside.from { start..set_aside.from } else { 0..0 };
        self.salvages.remove(&id);
        self.reopen(env, id, offsets, Some(set_aside));
    }

    /// Moves the segments of a log without a topic id to a stray directory, and reopens the log empty. The records may
    /// belong to a deleted topic, so no repair may take a batch from them.
    fn remove_unidentified_log(&mut self, env: &mut Env, id: PartitionId) {
        let Some(log) = self.replicas.get(id).map(|partition| &partition.log) else { return };
        let directory = log.directory().clone();
        let files = log.irreplaceable_files();
        let stray = move_to_stray_directory(env, &directory, id.topic, files);
        env.log_line(format!(
            "{directory}: its segments stay in {stray} until you delete them; without partition.metadata a repair cannot \
             use them, although they may have records that no other replica has"
        ));
        self.salvages.remove(&id);
        self.reopen(env, id, 0..0, None);
    }
}

impl Repairs {
    /// Records that the batches at `offset` cannot be read.
    pub fn handle_unreadable_batch(&mut self, env: &mut Env, replicas: &mut Replicas, id: PartitionId, offset: i64) {
        let Some(partition) = replicas.get_mut_in_memory(id) else { return };
        // Gaps are reported when the log is opened.
        if partition.log.gap_at(offset).is_none() && partition.log.mark_damaged(offset) {
            let problem = format!("a batch near offset {offset} is missing or has a wrong checksum or header");
            log_and_store_damage(env, replicas, id, &[problem]);
            self.check_replica(env, replicas, id);
        }
    }

    /// Records that the leader has responded to a fetch as the leader of the current epoch.
    pub(super) fn confirm_leader(&mut self, env: &mut Env, replicas: &mut Replicas, id: PartitionId) {
        if replicas.get(id).is_some_and(|partition| partition.confirmed_leader_epoch != partition.leader_epoch)
            && let Some(partition) = replicas.get_mut_in_memory(id)
        {
            partition.confirmed_leader_epoch = partition.leader_epoch;
            self.check_replica(env, replicas, id);
        }
    }

    /// Reports a batch from a leader epoch that has not begun yet. The checksum does not cover a batch's epoch.
    pub(super) fn check_epochs(&mut self, env: &mut Env, replicas: &mut Replicas, id: PartitionId) {
        let Some(record) = env.metadata.partition(id.topic, id.partition) else { return };
        let epochs = replicas.get(id).map_or(&[][..], |partition| partition.log.epochs());
        if let Some(&(_, offset)) = epochs.iter().find(|(epoch, _)| *epoch > record.leader_epoch)
            && replicas.get_mut_in_memory(id).is_some_and(|partition| partition.log.mark_untrusted(offset))
        {
            log_and_store_damage(env, replicas, id, &[untrusted_batches(offset)]);
            self.check_replica(env, replicas, id);
        }
    }

    /// Schedules a replica's next repair step, if it needs repair. Called when its damage, leader or metadata changes.
    pub(super) fn check_replica(&mut self, env: &mut Env, replicas: &Replicas, id: PartitionId) {
        if next_repair_step(env, replicas, id).is_some() && self.partitions.insert(id) {
            env.set_timer(env.now, Timer::Repair);
        }
    }

    pub fn has_any_unreported_damage(&self, env: &Env, replicas: &Replicas) -> bool {
        self.partitions.iter().any(|&id| has_unreported_damage(env, replicas, id))
    }

    /// The response does not matter: only the metadata log says whether an assignment has taken effect.
    pub fn handle_assignment_response(&mut self, env: &mut Env) {
        self.is_assigning = false;
        env.set_timer(env.now + BACKOFF, Timer::Repair);
    }
}

/// Records that a follower's fetch has failed at a damaged batch. Once all followers keep asking for the batch, no
/// replica has it. The followers then skip the batch, because they could otherwise never join the ISR.
pub(super) fn record_blocked_fetch(
    env: &mut Env,
    replicas: &mut Replicas,
    id: PartitionId,
    replica: i32,
    requested: &RequestedPartition,
) {
    let Some(partition) = replicas.get_mut_in_memory(id) else { return };
    let Some(leadership) = partition.leadership_mut() else { return };
    let offset = requested.fetch_offset;
    if leadership.record_blocked_fetch(replica, offset, requested.next_kept_offset) {
        let directory = partition.log.directory();
        let is_compacted = partition.log.config().cleanup_policy.compact;
        let hint = if is_compacted { " (compaction may have removed it)" } else { "" };
        env.log_line(format!(
            "{directory}: no replica has an intact batch at offset {offset}{hint}, so it is skipped; if it was a \
             transaction marker, the next marker of its producer decides that transaction too"
        ));
    }
}

/// Whether a recovered log may belong to a deleted topic with the same name: it has records, but no topic id. It
/// must then neither win an election nor join the ISR, except as a last resort.
pub(super) fn is_of_unknown_topic(env: &Env, id: PartitionId, log: &Log) -> bool {
    let has_other_replicas = |record: &PartitionRecord| record.replicas.len() > 1;
    let is_unidentified = log.topic_id().is_none() && (log.size_bytes() > 0 || log.has_kept_files());
    is_unidentified
        && !is_relied_on(env, id)
        && env.metadata.partition(id.topic, id.partition).is_some_and(has_other_replicas)
}

/// Whether the controller assumes that this replica has all committed records.
pub(super) fn is_relied_on(env: &Env, id: PartitionId) -> bool {
    let Some(record) = env.metadata.partition(id.topic, id.partition) else { return false };
    let eligible = record.eligible_leader_replicas.as_deref().unwrap_or_default();
    record.isr.contains(&env.id()) || eligible.contains(&env.id())
}

/// Whether the partition has no leader, and this broker was its last leader.
pub(super) fn is_last_leader(env: &Env, id: PartitionId) -> bool {
    let record = env.metadata.partition(id.topic, id.partition);
    record.is_some_and(|record| record.last_known_elr.as_deref() == Some(&[env.id()]))
}

/// Logs why a partition may stay offline if this broker was its last leader and may have lost records.
pub(super) fn log_waiting_election(env: &mut Env, replicas: &Replicas, id: PartitionId) {
    let partition = replicas.get(id).filter(|partition| partition.is_replicated && partition.is_incomplete());
    if let Some(partition) = partition.filter(|_| is_last_leader(env, id)) {
        env.log_line(format!(
            "{}: the last leader may have lost records, so the partition may be offline until all its replicas \
             run; an unclean election does not wait for them",
            partition.log.directory()
        ));
    }
}

/// Logs new damage, and stores it if a repair is possible.
pub(super) fn log_and_store_damage(env: &mut Env, replicas: &Replicas, id: PartitionId, problems: &[String]) {
    let Some(partition) = replicas.get(id) else { return };
    let way_out = if env.metadata.partition(id.topic, id.partition).is_some_and(|record| record.replicas.len() > 1) {
        env.store(partition.log.store_damage());
        "the records will be fetched again as soon as another replica is in sync"
    } else {
        "there is no other replica, so stop the broker and replace the directory with a backup, or do without these records"
    };
    let directory = partition.log.directory();
    for problem in problems {
        env.log_line(format!("{directory} is damaged: {problem}; {way_out}"));
    }
}

/// Whether the controller could still elect a damaged replica although there is a better one.
pub(super) fn has_unreported_damage(env: &Env, replicas: &Replicas, id: PartitionId) -> bool {
    let is_damaged = replicas.get(id).is_some_and(|partition| partition.log.damaged_from().is_some());
    is_damaged && next_repair_step(env, replicas, id) == Some(RepairStep::Assign(LOST_DIRECTORY))
}

fn next_repair_step(env: &Env, replicas: &Replicas, id: PartitionId) -> Option<RepairStep> {
    let partition = replicas.get(id)?;
    let log = &partition.log;
    let record = env.metadata.partition(id.topic, id.partition)?;
    let assigned = assigned_directory(record, env.id())?;
    let assign = |directory| (assigned != directory).then_some(RepairStep::Assign(directory));
    let is_in_sync = record.isr.contains(&env.id());
    if log.damaged_from().is_none() {
        // Until the election, the id of the old disk tells the controller that the other replicas are better.
        let awaits_election = record.leader < 0 && record.replicas.len() > 1 && assigned != LOST_DIRECTORY;
        let finish = (is_in_sync && log.has_repair_files()).then_some(RepairStep::Finish);
        return assign(env.registration.directory_id).filter(|_| !awaits_election).or(finish);
    }
    let eligible = record.eligible_leader_replicas.as_deref().unwrap_or_default();
    let candidates = if record.isr.is_empty() { eligible } else { &record.isr };
    // Replicas that have left the ISR may still have the lost records, and would delete them as followers. Without
    // a candidate, the controller compares the logs.
    let would_truncate_followers = log.has_lost_end() || log.may_lack_epochs();
    let needs_election = would_truncate_followers && record.replicas.len() > 1 && !env.is_running();
    let may_lead = candidates.iter().all(|&replica| replica == env.id() && !needs_election);
    if may_lead {
        return assign(env.registration.directory_id);
    }
    // After the death of the leader, an election may need the records that this replica would set aside.
    let has_live_leader = record.leader >= 0 && partition.confirmed_leader_epoch == record.leader_epoch;
    let can_fetch_again = has_live_leader && !is_in_sync;
    assign(LOST_DIRECTORY).or(can_fetch_again.then_some(RepairStep::SetAside))
}

fn finish_repair(env: &mut Env, replicas: &mut Replicas, id: PartitionId) {
    let Some(partition) = replicas.get_mut_in_memory(id) else { return };
    env.store(partition.log.delete_replaced_files());
    let directory = partition.log.directory().clone();
    if !partition.log.has_repair_files() {
        return env.log_line(format!("{directory} has the same records as its leader again"));
    }
    env.store(partition.log.keep_repair_files());
    env.log_line(format!(
        "{directory}: the leader may lack records that this replica had before its repair; the old segments stay in \
         files that end with .damaged until you delete them"
    ));
}

pub(super) fn missing_offsets(gap: &Range<i64>) -> String {
    match gap.end - gap.start {
        0 => "its directory is missing".to_owned(),
        _ => format!("the offsets {} to {} are missing", gap.start, gap.end - 1),
    }
}

pub(super) fn untrusted_batches(offset: i64) -> String {
    format!("from offset {offset} on, a batch header or leader-epoch-checkpoint has a wrong offset or leader epoch")
}

/// Adds a partition to the request. The partitions of a topic must be added one after the other.
fn add_assignment(request: &mut AssignReplicasToDirsRequest, directory: Uuid, id: PartitionId) {
    let directory = to_wire(directory);
    let topic_id = to_wire(id.topic);
    let index = request.directories.iter().position(|known| known.id == directory).unwrap_or_else(|| {
        request.directories.push_mut(DirectoryData::default()).id = directory;
        request.directories.len() - 1
    });
    let topics = &mut request.directories[index].topics;
    if topics.last().is_none_or(|topic| topic.topic_id != topic_id) {
        topics.push_mut(TopicData::default()).topic_id = topic_id;
    }
    let partitions = &mut topics.last_mut().expect("the topic was added").partitions;
    partitions.push_mut(PartitionData::default()).partition_index = id.partition;
}
