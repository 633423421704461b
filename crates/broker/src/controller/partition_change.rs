//! Changes of a partition's in-sync replicas, leader and replicas. The same rules apply whatever the reason for a
//! change is.

use shore_base::{SmallSort, Uuid};
use shore_wire::records::metadata::{PartitionChangeRecord, PartitionRecord};

use crate::image::assigned_directory;

/// How a change elects a leader if the partition needs one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Election {
    /// The first replica that has all committed records. The current leader stays if it can.
    Clean,
    /// Like `Clean`, but the preferred replica has precedence over the current leader.
    Preferred,
    /// Like `Clean`, but elects any live replica as a last resort, although committed records can be lost.
    Unclean,
}

/// The value of `leader_recovery_state` after an unclean election.
const RECOVERING: i8 = 1;
pub(super) const NO_LEADER: i32 = -1;

/// The target state of a partition, initialized to its current state.
pub(super) struct PartitionChange<'a> {
    pub old: &'a PartitionRecord,
    pub isr: Vec<i32>,
    pub replicas: Vec<i32>,
    pub adding: Vec<i32>,
    pub removing: Vec<i32>,
    pub recovery_state: i8,
    pub election: Election,
    /// A broker that was not shut down cleanly, and may have lost records.
    pub unclean_replica: Option<i32>,
    /// The replica to elect if no replica is known to have all committed records.
    pub best_replica: Option<i32>,
    /// A replica and its new log directory.
    pub new_directory: Option<(i32, Uuid)>,
    /// `min.insync.replicas`, but at most the replication factor.
    pub min_isr: usize,
    /// Whether eligible leader replicas are enabled (KIP-966).
    pub has_elr: bool,
}

impl<'a> PartitionChange<'a> {
    pub fn new(old: &'a PartitionRecord, min_isr: usize, has_elr: bool) -> Self {
        Self {
            old,
            isr: old.isr.clone(),
            replicas: old.replicas.clone(),
            adding: old.adding_replicas.clone(),
            removing: old.removing_replicas.clone(),
            recovery_state: old.leader_recovery_state,
            election: Election::Clean,
            unclean_replica: None,
            best_replica: None,
            new_directory: None,
            min_isr,
            has_elr,
        }
    }

    /// Returns the record that makes the change, or `None` if nothing changes. `is_live` tells whether a replica may
    /// lead, `directory_of` returns the log directory of a new replica.
    pub fn record(
        mut self,
        is_live: &dyn Fn(i32) -> bool,
        directory_of: &dyn Fn(i32) -> Uuid,
    ) -> Option<PartitionChangeRecord> {
        let old = self.old;
        let unchanged = PartitionChangeRecord {
            topic_id: old.topic_id,
            partition: old.partition,
            ..PartitionChangeRecord::default()
        };
        let mut record = unchanged.clone();
        self.complete_reassignment();
        let mut eligible = self.eligible_replicas();
        let (leader, is_unclean) = self.elect(&eligible, is_live);
        if leader != old.leader {
            record.leader = Some(leader);
            if is_unclean {
                // The other replicas truncate to the log of the new leader.
                record.isr = Some(vec![leader]);
                eligible.clear();
                if old.leader_recovery_state != RECOVERING {
                    record.leader_recovery_state = Some(RECOVERING);
                }
            } else if eligible.contains(&leader) {
                self.isr = vec![leader];
                eligible.retain(|&replica| replica != leader);
            }
        } else if old.replicas.iter().any(|replica| !self.replicas.contains(replica)) {
            // A new leader epoch stops the fetches of the removed replica.
            record.leader = Some(leader);
        }
        if eligible != old.eligible_leader_replicas.as_deref().unwrap_or_default() {
            record.eligible_leader_replicas = Some(eligible);
        }
        if record.isr.is_none() && self.isr != old.isr && (self.has_elr || !self.isr.is_empty()) {
            record.isr = Some(self.isr);
        }
        record.last_known_elr = self.has_elr.then(|| last_known_leader(old, record.leader)).flatten();
        let directory = |&replica: &i32| match self.new_directory {
            Some((moved, directory)) if moved == replica => directory,
            _ => assigned_directory(old, replica).unwrap_or_else(|| directory_of(replica)),
        };
        let directories: Vec<Uuid> = self.replicas.iter().map(directory).collect();
        record.directories = (directories != old.directories).then_some(directories);
        record.replicas = (self.replicas != old.replicas).then_some(self.replicas);
        record.removing_replicas = (self.removing != old.removing_replicas).then_some(self.removing);
        record.adding_replicas = (self.adding != old.adding_replicas).then_some(self.adding);
        if self.recovery_state != old.leader_recovery_state {
            record.leader_recovery_state = Some(self.recovery_state);
        }
        (record != unchanged).then_some(record)
    }

    /// Ends a reassignment once all new replicas are in sync.
    fn complete_reassignment(&mut self) {
        if self.adding.is_empty() && self.removing.is_empty() {
            return;
        }
        let isr = without(&self.isr, &self.removing);
        let replicas = without(&self.replicas, &self.removing);
        let are_in_sync = |required: &[i32]| required.iter().all(|replica| isr.contains(replica));
        // If the replication factor falls, all remaining replicas must be in sync. Otherwise the change would make the
        // ISR smaller than necessary.
        let is_complete = !isr.is_empty()
            && are_in_sync(&self.adding)
            && (self.adding.len() >= self.removing.len() || are_in_sync(&replicas));
        if is_complete {
            self.isr = isr;
            self.replicas = replicas;
            self.adding = Vec::new();
            self.removing = Vec::new();
        }
    }

    /// Returns the replicas that are not in sync, but have all committed records: those that left the ISR while it was
    /// below `min.insync.replicas`.
    fn eligible_replicas(&self) -> Vec<i32> {
        if !self.has_elr || self.isr.len() >= self.min_isr {
            return Vec::new();
        }
        let old = self.old.eligible_leader_replicas.iter().flatten().chain(&self.old.isr).copied();
        let mut eligible: Vec<i32> =
            old.filter(|replica| !self.isr.contains(replica) && self.unclean_replica != Some(*replica)).collect();
        // A removed replica deletes its log, so it would be empty if a reassignment added it again.
        eligible.retain(|replica| self.replicas.contains(replica));
        eligible.small_sort();
        eligible.dedup();
        eligible
    }

    /// Returns the leader, or -1, and whether it may lack committed records.
    fn elect(&self, eligible: &[i32], is_live: &dyn Fn(i32) -> bool) -> (i32, bool) {
        let is_complete =
            |replica: i32| self.isr.contains(&replica) || (self.isr.is_empty() && eligible.contains(&replica));
        let is_valid = |replica: &i32| is_complete(*replica) && is_live(*replica);
        let preferred = self.replicas.first().filter(|_| self.election == Election::Preferred);
        let candidates = preferred.into_iter().chain([&self.old.leader]).chain(&self.replicas);
        if let Some(&leader) = candidates.into_iter().find(|replica| is_valid(replica)) {
            return (leader, false);
        }
        if self.has_elr
            && self.isr.is_empty()
            && eligible.is_empty()
            && let Some(leader) = self.best_replica
        {
            return (leader, true);
        }
        let any = self.replicas.iter().find(|&&replica| is_live(replica));
        match any.filter(|_| self.election == Election::Unclean) {
            Some(&leader) => (leader, true),
            None => (NO_LEADER, false),
        }
    }
}

pub(super) fn without(replicas: &[i32], removed: &[i32]) -> Vec<i32> {
    replicas.iter().copied().filter(|replica| !removed.contains(replica)).collect()
}

/// Returns the new `last_known_elr`, if it changes: the old leader when a partition loses its leader, and an empty list
/// when the partition has a leader again.
fn last_known_leader(old: &PartitionRecord, new_leader: Option<i32>) -> Option<Vec<i32>> {
    let has_last_known = old.last_known_elr.as_ref().is_some_and(|replicas| !replicas.is_empty());
    match new_leader? {
        NO_LEADER if !has_last_known => Some(vec![old.leader]),
        0.. if has_last_known => Some(Vec::new()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partition(leader: i32, isr: &[i32], eligible: &[i32], last_known: &[i32]) -> PartitionRecord {
        PartitionRecord {
            replicas: vec![1, 2, 3],
            isr: isr.to_vec(),
            leader,
            directories: vec![Uuid([1; 16]); 3],
            eligible_leader_replicas: Some(eligible.to_vec()),
            last_known_elr: Some(last_known.to_vec()),
            ..PartitionRecord::default()
        }
    }

    /// Describes the changed fields: `leader=2 isr=2,3`.
    fn describe(record: Option<PartitionChangeRecord>) -> String {
        let Some(record) = record else { return "nothing".to_owned() };
        let ids = |ids: &Vec<i32>| ids.iter().map(i32::to_string).collect::<Vec<_>>().join(",");
        let fields = [
            ("leader", record.leader.map(|leader| leader.to_string())),
            ("isr", record.isr.as_ref().map(ids)),
            ("eligible", record.eligible_leader_replicas.as_ref().map(ids)),
            ("last", record.last_known_elr.as_ref().map(ids)),
            ("replicas", record.replicas.as_ref().map(ids)),
            ("adding", record.adding_replicas.as_ref().map(ids)),
            ("removing", record.removing_replicas.as_ref().map(ids)),
            ("recovery", record.leader_recovery_state.map(|state| state.to_string())),
        ];
        let changed = fields.into_iter().filter_map(|(name, value)| Some(format!("{name}={}", value?)));
        changed.collect::<Vec<_>>().join(" ")
    }

    type Ids = &'static [i32];
    /// Leader, ISR, eligible replicas and last known leader.
    type Before = (i32, Ids, Ids, Ids);
    /// Replicas, those that are added and removed, and the ISR.
    type Target = (Ids, Ids, Ids, Ids);

    /// A broker leaves the in-sync replicas, or returns. `min.insync.replicas` is 2.
    #[test]
    fn a_partition_keeps_a_leader_that_has_all_committed_records() {
        use Election::{Clean, Preferred, Unclean};
        // The partition; the new ISR, live brokers, election; the change.
        let cases: [(Before, Ids, Ids, Election, &str); 13] = [
            ((1, &[1, 2, 3], &[], &[]), &[1, 2, 3], &[1, 2, 3], Clean, "nothing"),
            ((1, &[1, 2, 3], &[], &[]), &[2, 3], &[2, 3], Clean, "leader=2 isr=2,3"),
            ((1, &[1, 2, 3], &[], &[]), &[1, 2], &[1, 2], Clean, "isr=1,2"),
            ((2, &[2, 3], &[], &[]), &[3], &[3], Clean, "leader=3 isr=3 eligible=2"),
            ((3, &[3], &[2], &[]), &[], &[], Clean, "leader=-1 isr= eligible=2,3 last=3"),
            ((-1, &[], &[2, 3], &[3]), &[], &[1], Clean, "nothing"),
            ((-1, &[], &[2, 3], &[3]), &[], &[1, 2], Clean, "leader=2 isr=2 eligible=3 last="),
            ((2, &[2], &[3], &[]), &[2, 1], &[1, 2], Clean, "isr=2,1 eligible="),
            ((2, &[2, 1], &[], &[]), &[2, 1], &[1, 2], Preferred, "leader=1"),
            ((2, &[2, 3], &[], &[]), &[2, 3], &[1, 2, 3], Preferred, "nothing"),
            ((-1, &[], &[], &[3]), &[], &[1, 3], Clean, "leader=3 isr=3 last= recovery=1"),
            ((-1, &[], &[2], &[3]), &[], &[1, 3], Unclean, "leader=1 isr=1 eligible= last= recovery=1"),
            ((-1, &[], &[2], &[3]), &[], &[], Unclean, "nothing"),
        ];
        for ((leader, isr, eligible, last), new_isr, live, election, expected) in cases {
            let old = partition(leader, isr, eligible, last);
            let mut change = PartitionChange::new(&old, 2, true);
            change.isr = new_isr.to_vec();
            change.election = election;
            change.best_replica = last.first().copied().filter(|last| live.contains(last));
            let record = change.record(&|id| live.contains(&id), &|_| Uuid::ZERO);
            assert_eq!(describe(record), expected, "{leader} {isr:?} {eligible:?} -> {new_isr:?}, live {live:?}");
        }
    }

    #[test]
    fn a_broker_that_was_killed_is_not_eligible() {
        let old = partition(3, &[3], &[2], &[]);
        let mut change = PartitionChange::new(&old, 2, true);
        change.isr = Vec::new();
        change.unclean_replica = Some(3);
        assert_eq!(describe(change.record(&|id| id == 1, &|_| Uuid::ZERO)), "leader=-1 isr= last=3");
    }

    #[test]
    fn without_elr_the_isr_never_becomes_empty() {
        let old = partition(3, &[3], &[], &[]);
        let mut change = PartitionChange::new(&old, 1, false);
        change.isr = Vec::new();
        assert_eq!(describe(change.record(&|_| false, &|_| Uuid::ZERO)), "leader=-1");
    }

    #[test]
    fn a_reassignment_ends_when_the_new_replicas_are_in_sync() {
        // The old replicas and ISR, of which the first one leads; the target assignment; the expected change.
        let cases: [((Ids, Ids), Target, &str); 5] = [
            ((&[1, 2], &[1, 2]), (&[4, 2, 1], &[4], &[1], &[1, 2]), "replicas=4,2,1 adding=4 removing=1"),
            ((&[4, 2, 1], &[2, 1]), (&[4, 2, 1], &[4], &[1], &[2, 1, 4]), "leader=2 isr=2,4 replicas=4,2"),
            ((&[1, 2], &[1, 2]), (&[2, 1], &[], &[], &[1, 2]), "replicas=2,1"),
            ((&[1, 2, 3], &[1, 2, 3]), (&[1, 2, 3], &[], &[2, 3], &[1, 2, 3]), "leader=1 isr=1 replicas=1"),
            ((&[1, 2, 3], &[1]), (&[3, 1, 2], &[], &[1, 2], &[1]), "replicas=3,1,2 removing=1,2"),
        ];
        for ((old_replicas, old_isr), (replicas, adding, removing, isr), expected) in cases {
            let mut old = partition(old_isr[0], old_isr, &[], &[]);
            old.replicas = old_replicas.to_vec();
            old.directories = vec![Uuid([1; 16]); old_replicas.len()];
            let mut change = PartitionChange::new(&old, 1, true);
            change.replicas = replicas.to_vec();
            change.adding = adding.to_vec();
            change.removing = removing.to_vec();
            change.isr = isr.to_vec();
            let record = describe(change.record(&|_| true, &|_| Uuid::ZERO));
            assert_eq!(record, expected, "{old_replicas:?} -> {replicas:?} +{adding:?} -{removing:?}");
        }
    }
}
