//! Which records MirrorMaker has copied from which. The ledger of the target keeps this, and knows the originals only
//! by their offsets.

use std::collections::VecDeque;
use std::ops::Range;
use std::rc::Rc;

use shore_app::CopiedRange;
use shore_base::Instant;
use shore_engine::{ActorId, Engine};

use crate::{Lag, Ledger, OffsetSet, PartitionName};

/// The copies of one partition of the other cluster.
#[derive(Clone)]
pub struct Copies {
    /// The topic of the copies. Their partition has the number of the original one.
    pub topic: Rc<str>,
    /// The source has been copied up to this offset.
    pub next_original: i64,
    /// In the order of the copies. After a crash of MirrorMaker, several can have the same originals.
    runs: Rc<VecDeque<Run>>,
}

/// Consecutive copies of consecutive originals.
#[derive(Clone)]
struct Run {
    copies: Range<i64>,
    /// The offset of an original minus that of its copy.
    shift: i64,
}

/// Each transaction in the source begins a run.
const MAX_RUNS: usize = 20_000;

impl Copies {
    /// The offsets of the originals that have a copy among these offsets.
    pub fn originals_of(&self, copies: Range<i64>) -> impl Iterator<Item = Range<i64>> {
        let first = self.runs.partition_point(|run| run.copies.end <= copies.start);
        let runs = self.runs.range(first..).take_while(move |run| run.copies.start < copies.end);
        runs.map(move |run| run.copies.start.max(copies.start) + run.shift..run.copies.end.min(copies.end) + run.shift)
    }

    /// Like [`Self::originals_of`], for a set of copies.
    pub fn originals_of_all(&self, copies: &OffsetSet) -> OffsetSet {
        copies.ranges().flat_map(|range| self.originals_of(range)).collect()
    }

    /// The offsets of all copies of a record.
    pub fn copies_of(&self, original: i64) -> impl Iterator<Item = i64> {
        self.runs.iter().filter_map(move |run| Some(original - run.shift).filter(|copy| run.copies.contains(copy)))
    }
}

impl Ledger {
    /// The partitions of the other cluster that are copied to this one, sorted by their topics and numbers.
    pub fn copies(&self) -> impl Iterator<Item = (&Rc<str>, i32, &Copies)> {
        let all = self.copies.iter().map(|((topic, partition), copies)| (topic, *partition, copies));
        all.filter(|(_, partition, copies)| self.partition(&copies.topic, *partition).is_some())
    }

    /// Like [`Self::lags`], without the groups that only stand by: MirrorMaker commits offsets for them in the copies.
    pub fn lags_of_readers(&self, engine: &Engine) -> Vec<Lag> {
        let mut lags = self.lags(engine);
        lags.retain(|lag| !self.stands_by(&lag.group, (&lag.topic, lag.partition)));
        lags
    }

    /// Records a group's backlog when it first reads a copied partition, starting at `offset`. Until then the group
    /// stands by and is not sampled, and after a failover it can read the whole backlog before the next sample.
    pub(crate) fn record_first_lag(&mut self, now: Instant, actor: ActorId, partition: PartitionName, offset: i64) {
        let Some(consumption) = self.clients.get(&actor).and_then(|client| client.consumption.as_ref()) else { return };
        let group = &consumption.group;
        if self.stands_by(group, partition)
            && let Some(lag) = self.group_lag(group, partition, offset)
        {
            let (topic, _) = partition;
            self.metrics.traffic_at(now, topic).add_lag(group, lag);
        }
    }

    /// Whether the partition is a copy from which the group has not read yet.
    fn stands_by(&self, group: &str, (topic, partition): PartitionName) -> bool {
        let is_copy = self.copies.values().any(|copies| *copies.topic == *topic);
        is_copy && self.handled(group, topic, partition).is_none()
    }

    pub(crate) fn record_copies(&mut self, ranges: &[CopiedRange]) {
        for CopiedRange { source, originals, topic, first_offset } in ranges {
            let new = || Copies { topic: topic.as_str().into(), next_original: 0, runs: Rc::default() };
            let known = self.copies.entry((source.topic.as_str().into(), source.partition)).or_insert_with(new);
            let run = Run {
                copies: *first_offset..first_offset + (originals.end - originals.start),
                shift: originals.start - first_offset,
            };
            // The policy has changed, or the topic of the copies was deleted and created again.
            let is_other_log =
                *known.topic != **topic || known.runs.back().is_some_and(|it| it.copies.end > *first_offset);
            if is_other_log && !originals.is_empty() {
                *known = new();
            }
            known.next_original = known.next_original.max(originals.end);
            if originals.is_empty() {
                continue;
            }
            let runs = Rc::make_mut(&mut known.runs);
            match runs.back_mut() {
                Some(last) if (last.copies.end, last.shift) == (run.copies.start, run.shift) => {
                    last.copies.end = run.copies.end;
                }
                _ => runs.push_back(run),
            }
            runs.drain(..runs.len().saturating_sub(MAX_RUNS));
        }
    }
}
