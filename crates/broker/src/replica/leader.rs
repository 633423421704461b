//! The leader of a partition tracks the progress of its followers. From that it knows which records are committed, and
//! which replicas are in sync.
//!
//! A follower has stored all records before the offset of its last fetch. It is caught up if it recently had all
//! records that the leader had.

use std::collections::BTreeMap;

use shore_base::{Collect, Duration, Instant, SmallMap};
use shore_wire::records::metadata::PartitionRecord;

use crate::image::{BrokerRegistration, MetadataImage};

#[derive(Clone, Debug)]
pub(crate) struct Leadership {
    /// The end of the log when the leader epoch began.
    epoch_start: i64,
    /// The version of `isr`. The controller increases it with each change.
    partition_epoch: i32,
    isr: Vec<i32>,
    /// The in-sync replicas that the controller has not confirmed yet, each with the epoch that its broker had when the
    /// leader chose it. A broker that has restarted since then may lack records, so the controller must refuse it.
    pending: Option<BTreeMap<i32, i64>>,
    /// Whether the controller has refused `pending`, because this broker does not know the newest metadata yet.
    awaits_metadata: bool,
    /// All replicas but the leader.
    followers: SmallMap<i32, Follower>,
    /// The offsets of damaged or missing batches that no follower has either, each with the offset at which the kept
    /// files of a follower continue, or `i64::MAX`.
    lost_batches: BTreeMap<i64, i64>,
}

#[derive(Clone, Debug, Default)]
struct Follower {
    /// The broker epoch in the follower's last fetch. -1 before the first fetch, or if the fetch had no epoch.
    broker_epoch: i64,
    /// The offset of the last fetch. -1 until the follower has fetched from this leader.
    end_offset: i64,
    /// The start of the follower's log. -1 if this leader does not know it.
    log_start: i64,
    /// The time of the last fetch, and the end of the leader's log at that time.
    fetched_at: Option<Instant>,
    leader_end: i64,
    caught_up_at: Option<Instant>,
    /// The offset of the last fetch that has failed because the leader's batch is damaged.
    blocked_at: Option<i64>,
    /// How many fetches in a row have failed at `blocked_at`.
    blocked_fetches: u32,
    /// Where the follower's kept files continue after the batch at `blocked_at`.
    next_kept_offset: Option<i64>,
}

/// After this many failed fetches of a damaged batch, the leader assumes that the follower lacks the batch too. A
/// follower searches its kept files after the first failure.
const MAX_BLOCKED_FETCHES: u32 = 3;

/// The time, config and metadata that decide which followers are in sync.
#[derive(Clone, Copy)]
pub(crate) struct IsrContext<'a> {
    pub now: Instant,
    /// `replica.lag.time.max.ms`.
    pub max_lag: Duration,
    pub image: &'a MetadataImage,
}

/// A follower as its leader sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FollowerView {
    pub id: i32,
    /// When the follower was last caught up with the leader.
    pub caught_up_at: Option<Instant>,
}

impl IsrContext<'_> {
    /// Whether a follower can be an in-sync replica.
    fn is_eligible(&self, id: i32, follower: &Follower) -> bool {
        let is_current =
            |broker: &BrokerRegistration| follower.broker_epoch < 0 || follower.broker_epoch == broker.epoch;
        self.image.is_active(id) && self.image.brokers.get(&id).is_some_and(is_current)
    }
}

impl Leadership {
    /// Begins a leader epoch. `before` is this broker's leadership in the epoch directly before it. Older offsets
    /// of followers are not valid, because the followers may have truncated their logs for another leader since.
    pub fn new(record: &PartitionRecord, log_end: i64, now: Instant, before: Option<Self>) -> Self {
        let mut leadership = Self {
            epoch_start: log_end,
            partition_epoch: record.partition_epoch,
            isr: record.isr.clone(),
            pending: None,
            awaits_metadata: false,
            followers: before.map(|before| before.followers).unwrap_or_default(),
            lost_batches: BTreeMap::new(),
        };
        leadership.set_followers(record);
        for (id, follower) in &mut leadership.followers {
            follower.fetched_at = Some(now);
            follower.leader_end = log_end;
            follower.caught_up_at = record.isr.contains(id).then_some(now);
        }
        leadership
    }

    /// Applies newer metadata of the same leader epoch.
    pub fn update(&mut self, record: &PartitionRecord) {
        if record.partition_epoch > self.partition_epoch {
            self.set_followers(record);
            self.confirm(record.partition_epoch, record.isr.clone());
        }
    }

    fn set_followers(&mut self, record: &PartitionRecord) {
        let followers = record.replicas.iter().filter(|&&id| id != record.leader);
        let follower = |&id: &i32| {
            let new = || Follower { broker_epoch: -1, end_offset: -1, log_start: -1, ..Follower::default() };
            (id, self.followers.get(&id).cloned().unwrap_or_else(new))
        };
        self.followers = followers.map(follower).collect_small_map();
    }

    /// The controller has confirmed these in-sync replicas.
    pub fn confirm(&mut self, partition_epoch: i32, isr: Vec<i32>) {
        if partition_epoch >= self.partition_epoch {
            self.partition_epoch = partition_epoch;
            self.isr = isr;
            self.discard_pending_isr();
        }
    }

    /// Reverts to the in-sync replicas that the controller has confirmed.
    pub fn discard_pending_isr(&mut self) {
        self.pending = None;
        self.awaits_metadata = false;
    }

    /// Keeps the pending ISR without sending it again, until newer metadata arrives.
    pub fn await_metadata(&mut self) {
        self.awaits_metadata = true;
    }

    /// Handles the loss of the records from `log_end` on, for example after a failed write. If some of them precede
    /// this epoch, the epoch start moves back, because no follower could reach it otherwise.
    pub fn roll_back(&mut self, log_end: i64) {
        self.epoch_start = self.epoch_start.min(log_end);
    }

    pub fn partition_epoch(&self) -> i32 {
        self.partition_epoch
    }

    pub fn epoch_start(&self) -> i64 {
        self.epoch_start
    }

    pub fn isr(&self) -> &[i32] {
        &self.isr
    }

    pub fn has_followers(&self) -> bool {
        !self.followers.is_empty()
    }

    pub fn has_follower(&self, replica: i32) -> bool {
        self.followers.contains_key(&replica)
    }

    pub fn followers(&self) -> impl Iterator<Item = FollowerView> {
        self.followers.iter().map(|(&id, follower)| FollowerView { id, caught_up_at: follower.caught_up_at })
    }

    /// The most up-to-date of the in-sync followers that are candidates and whose logs cover an offset.
    pub fn best_follower_with(&self, offset: i64, is_candidate: impl Fn(i32) -> bool) -> Option<i32> {
        let can_serve = |(id, follower): &(&i32, &Follower)| {
            self.isr.contains(id) && (follower.log_start..=follower.end_offset).contains(&offset) && is_candidate(**id)
        };
        let rank = |(id, follower): &(&i32, &Follower)| (follower.end_offset, follower.caught_up_at, **id);
        self.followers.iter().filter(can_serve).max_by_key(rank).map(|(id, _)| *id)
    }

    /// The in-sync replicas that the controller has to confirm, each with the epoch of its broker. Sorted, which
    /// matches the iteration order of Apache Kafka's sets for small ids.
    pub fn pending(&self) -> Option<BTreeMap<i32, i64>> {
        self.pending.as_ref().filter(|_| !self.awaits_metadata).cloned()
    }

    /// Records the offset of a follower's fetch. `leader_end` is the end of the leader's log. Returns false if the
    /// broker is not a follower, or if a newer broker with the same id has fetched before.
    pub fn record_fetch(
        &mut self,
        (replica, broker_epoch): (i32, i64),
        offset: i64,
        leader_end: i64,
        now: Instant,
    ) -> bool {
        let Some(follower) = self.followers.get_mut(&replica) else { return false };
        if broker_epoch >= 0 && broker_epoch < follower.broker_epoch {
            return false;
        }
        if offset >= leader_end {
            follower.caught_up_at = Some(now);
        } else if offset >= follower.leader_end {
            follower.caught_up_at = follower.caught_up_at.max(follower.fetched_at);
        }
        follower.broker_epoch = broker_epoch;
        follower.blocked_at = None;
        follower.end_offset = offset;
        follower.fetched_at = Some(now);
        follower.leader_end = leader_end.max(follower.leader_end);
        true
    }

    /// Records that a follower needs the damaged batch at `offset`. Returns true if the batch newly counts as lost,
    /// because all followers keep asking for it.
    pub fn record_blocked_fetch(&mut self, replica: i32, offset: i64, next_kept_offset: Option<i64>) -> bool {
        let Some(follower) = self.followers.get_mut(&replica) else { return false };
        if follower.blocked_at.replace(offset) != Some(offset) {
            follower.blocked_fetches = 0;
        }
        follower.blocked_fetches = follower.blocked_fetches.saturating_add(1);
        follower.next_kept_offset = next_kept_offset.filter(|next| *next > offset);
        let lacks_batch = |follower: &Follower| {
            follower.blocked_at == Some(offset) && follower.blocked_fetches >= MAX_BLOCKED_FETCHES
        };
        if !self.followers.values().all(lacks_batch) {
            return false;
        }
        let end = self.followers.values().filter_map(|follower| follower.next_kept_offset).min();
        self.lost_batches.insert(offset, end.unwrap_or(i64::MAX)).is_none()
    }

    /// How far a follower at `offset` may skip the damage that begins at `damaged_from`. `None` if it must not skip.
    pub fn skip_limit(&self, damaged_from: i64, offset: i64) -> Option<i64> {
        let (_, &end) = self.lost_batches.range(damaged_from..=offset).next_back()?;
        (offset < end).then_some(end)
    }

    /// Records that a follower has fetched at `offset`, the end of the log, until `at` while the partition was idle.
    pub fn record_idle_fetch(&mut self, replica: i32, offset: i64, at: Instant) {
        if let Some(follower) = self.followers.get_mut(&replica).filter(|follower| follower.end_offset == offset) {
            follower.fetched_at = follower.fetched_at.max(Some(at));
            follower.caught_up_at = follower.caught_up_at.max(Some(at));
        }
    }

    /// Whether another fetch of a follower with these offsets would change nothing but the time of its last fetch.
    pub fn is_settled(&self, replica: i32, offset: i64, log_start: i64) -> bool {
        let has_recorded = |follower: &Follower| (follower.end_offset, follower.log_start) == (offset, log_start);
        self.pending.is_none() && self.isr.contains(&replica) && self.followers.get(&replica).is_some_and(has_recorded)
    }

    /// Whether an in-sync replica is no longer caught up.
    pub fn has_lagging_replica(&self, leader_end: i64, conditions: &IsrContext<'_>) -> bool {
        self.isr.iter().any(|&id| self.is_lagging(id, leader_end, conditions))
    }

    /// Records a follower's log start offset. Returns whether that has changed.
    pub fn record_log_start(&mut self, replica: i32, start: i64) -> bool {
        let follower = self.followers.get_mut(&replica).filter(|follower| follower.log_start != start);
        follower.map(|follower| follower.log_start = start).is_some()
    }

    /// The log start offsets of the followers.
    pub fn log_starts(&self) -> impl Iterator<Item = (i32, i64)> {
        self.followers.iter().map(|(&id, follower)| (id, follower.log_start))
    }

    /// Returns the offset to which the high watermark can advance. `None` while there are too few in-sync replicas.
    pub fn next_high_watermark(&self, leader_end: i64, min_isr: usize, conditions: &IsrContext<'_>) -> Option<i64> {
        if self.isr.len() < min_isr {
            return None;
        }
        // A replica that is about to join counts already, so the high watermark cannot pass it meanwhile.
        let is_required = |(id, follower): &(&i32, &Follower)| {
            self.isr.contains(id)
                || self.pending.as_ref().is_some_and(|pending| pending.contains_key(id))
                || (follower.is_caught_up(leader_end, conditions) && conditions.is_eligible(**id, follower))
        };
        let ends = self.followers.iter().filter(is_required).map(|(_, follower)| follower.end_offset);
        Some(ends.fold(leader_end, i64::min))
    }

    /// Adds a follower to the in-sync replicas if it has all committed records. Returns whether the controller has to
    /// confirm a change.
    pub fn maybe_expand_isr(&mut self, replica: i32, high_watermark: i64, conditions: &IsrContext<'_>) -> bool {
        let Some(follower) = self.followers.get(&replica) else { return false };
        let is_in_sync = follower.end_offset >= high_watermark.max(self.epoch_start);
        let can_join = self.pending.is_none() && !self.isr.contains(&replica);
        if !can_join || !is_in_sync || !conditions.is_eligible(replica, follower) {
            return false;
        }
        self.pending = Some(self.with_broker_epochs(self.isr.iter().copied().chain([replica])));
        true
    }

    /// Removes the followers that are no longer caught up from the in-sync replicas. Returns whether the controller has
    /// to confirm a change.
    pub fn maybe_shrink_isr(&mut self, leader_end: i64, conditions: &IsrContext<'_>) -> bool {
        if self.pending.is_some() || !self.has_lagging_replica(leader_end, conditions) {
            return false;
        }
        let remaining = self.isr.iter().copied().filter(|&id| !self.is_lagging(id, leader_end, conditions));
        self.pending = Some(self.with_broker_epochs(remaining));
        true
    }

    fn is_lagging(&self, replica: i32, leader_end: i64, conditions: &IsrContext<'_>) -> bool {
        self.followers.get(&replica).is_some_and(|follower| !follower.is_caught_up(leader_end, conditions))
    }

    fn with_broker_epochs(&self, replicas: impl Iterator<Item = i32>) -> BTreeMap<i32, i64> {
        replicas.map(|id| (id, self.followers.get(&id).map_or(-1, |follower| follower.broker_epoch))).collect_map()
    }
}

impl Follower {
    fn is_caught_up(&self, leader_end: i64, conditions: &IsrContext<'_>) -> bool {
        self.end_offset == leader_end || self.caught_up_at.is_some_and(|at| at + conditions.max_lag >= conditions.now)
    }
}

#[cfg(test)]
mod tests {
    use shore_wire::records::metadata::{MetadataRecord, RegisterBrokerRecord};

    use super::*;

    const LEADER: i32 = 1;

    /// A leadership, the end of the leader's log, its high watermark and the time in seconds.
    struct Fixture {
        leadership: Leadership,
        end: i64,
        high_watermark: i64,
        now: u64,
        image: MetadataImage,
    }

    impl Fixture {
        fn start(isr: &[i32]) -> Self {
            let record = PartitionRecord {
                replicas: vec![1, 2, 3],
                isr: isr.to_vec(),
                leader: LEADER,
                ..PartitionRecord::default()
            };
            let leadership = Leadership::new(&record, 10, Instant::ZERO, None);
            let mut image = MetadataImage::default();
            for broker_id in 1..=3 {
                let broker = RegisterBrokerRecord { broker_id, broker_epoch: 7, ..RegisterBrokerRecord::default() };
                image.apply(&MetadataRecord::RegisterBroker(broker));
            }
            Self { leadership, end: 10, high_watermark: 5, now: 0, image }
        }

        /// Runs steps such as `end=12 2@10 wait=5 shrink confirm`: the leader appends, a follower fetches, time passes,
        /// the ISR shrinks, the controller confirms. Returns the high watermark and the in-sync replicas, with `?` if
        /// they are not confirmed.
        fn run(&mut self, steps: &str) -> String {
            for step in steps.split(' ') {
                let number = || step.split(['=', '@']).nth(1).expect("a number").parse::<i64>().expect("a number");
                let now = Instant::ZERO + Duration::from_secs(self.now);
                let max_lag = Duration::from_secs(30);
                let conditions = IsrContext { now, max_lag, image: &self.image };
                match step.split(['=', '@']).next().expect("a step") {
                    "end" => self.end = number(),
                    "rollback" => {
                        self.end = number();
                        self.leadership.roll_back(self.end);
                    }
                    "wait" => self.now += number() as u64,
                    "shrink" => {
                        self.leadership.maybe_shrink_isr(self.end, &conditions);
                    }
                    "confirm" => {
                        let isr = self.leadership.pending.clone().expect("a change").into_keys().collect();
                        self.leadership.confirm(self.leadership.partition_epoch + 1, isr);
                    }
                    replica => {
                        let replica = replica.parse().expect("a replica");
                        assert!(self.leadership.record_fetch((replica, 7), number(), self.end, now));
                        self.leadership.maybe_expand_isr(replica, self.high_watermark, &conditions);
                    }
                }
                let committed = self.leadership.next_high_watermark(self.end, 2, &conditions);
                self.high_watermark = committed.unwrap_or(0).max(self.high_watermark);
            }
            let text = |isr: &[i32]| isr.iter().map(i32::to_string).collect::<Vec<_>>().join(",");
            match &self.leadership.pending {
                Some(pending) => {
                    format!("{} isr={}?", self.high_watermark, text(&Vec::from_iter(pending.keys().copied())))
                }
                None => format!("{} isr={}", self.high_watermark, text(&self.leadership.isr)),
            }
        }
    }

    #[test]
    fn records_are_committed_when_all_in_sync_replicas_have_them() {
        let mut fixture = Fixture::start(&[1, 2, 3]);
        for (steps, expected) in [
            ("end=12 2@12", "5 isr=1,2,3"),
            ("3@11", "11 isr=1,2,3"),
            ("3@12", "12 isr=1,2,3"),
            // Broker 3 stops. After 30 seconds, it no longer holds up the others.
            ("end=20 2@20", "12 isr=1,2,3"),
            ("wait=20 2@20 shrink", "12 isr=1,2,3"),
            ("wait=11 2@20 shrink", "12 isr=1,2?"),
            ("confirm", "20 isr=1,2"),
            ("end=30 2@30", "30 isr=1,2"),
            // It returns, and joins once it has all committed records.
            ("3@12", "30 isr=1,2"),
            ("3@29", "30 isr=1,2"),
            ("3@30", "30 isr=1,2,3?"),
            ("end=31 2@31", "30 isr=1,2,3?"),
            ("confirm 3@31", "31 isr=1,2,3"),
            // A single in-sync replica is less than min.insync.replicas.
            ("end=32 wait=31 shrink", "31 isr=1?"),
            ("confirm end=40", "31 isr=1"),
            ("2@40", "31 isr=1,2?"),
            ("confirm", "40 isr=1,2"),
        ] {
            assert_eq!(fixture.run(steps), expected, "after {steps}");
        }
    }

    #[test]
    fn a_replica_that_a_reassignment_adds_holds_up_nothing_while_it_copies_the_log() {
        let mut fixture = Fixture::start(&[1, 2]);
        for (partition_epoch, replicas) in [(1, vec![1, 2]), (2, vec![1, 2, 3])] {
            let record = PartitionRecord {
                replicas,
                isr: vec![1, 2],
                leader: LEADER,
                partition_epoch,
                ..PartitionRecord::default()
            };
            fixture.leadership.update(&record);
        }
        assert_eq!(fixture.run("3@0 end=12 2@12 3@2"), "12 isr=1,2");
    }

    #[test]
    fn a_follower_rejoins_after_a_new_leader_has_failed_to_store_its_last_fetch() {
        let mut fixture = Fixture::start(&[1]);
        assert_eq!(fixture.run("2@8"), "5 isr=1");
        assert_eq!(fixture.run("rollback=8 2@8"), "5 isr=1,2?");
    }

    #[test]
    fn a_follower_that_lags_by_less_than_the_limit_stays_in_sync() {
        let mut fixture = Fixture::start(&[1, 2]);
        // It never has all records, but always those of its previous fetch.
        for end in 1..20 {
            let steps = format!("end={} wait=10 2@{} shrink", end * 100, (end - 1) * 100);
            assert!(fixture.run(&steps).ends_with("isr=1,2"), "{steps}");
        }
    }

    #[test]
    fn a_pending_isr_keeps_the_broker_epoch_with_which_a_follower_caught_up() {
        let mut fixture = Fixture::start(&[1, 2]);
        assert_eq!(fixture.run("2@10 3@10"), "10 isr=1,2,3?");
        // Broker 3 returns without its records before the request is sent.
        assert!(fixture.leadership.record_fetch((3, 8), 0, 10, Instant::ZERO));
        assert_eq!(fixture.leadership.pending(), Some([(1, -1), (2, 7), (3, 7)].into()));
    }

    #[test]
    fn fetches_with_a_stale_broker_epoch_are_refused() {
        let mut fixture = Fixture::start(&[1, 2]);
        assert!(fixture.leadership.record_fetch((2, 8), 10, 10, Instant::ZERO));
        assert!(!fixture.leadership.record_fetch((2, 7), 0, 10, Instant::ZERO));
        assert!(!fixture.leadership.record_fetch((4, 7), 0, 10, Instant::ZERO));
    }
}
