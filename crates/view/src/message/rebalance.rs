//! Which member owned which partition during a rebalance.

use std::rc::Rc;

use serde::{Deserialize, Serialize};

/// A rebalance of a group. A cooperative one takes several generations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rebalance {
    /// Later rebalances have larger ids, across all groups.
    pub id: u64,
    pub group: Rc<str>,
    pub assignor: Rc<str>,
    pub start_micros: u64,
    /// When the rebalance ended, usually because every partition had a consumer again. `None` while it is in progress.
    pub end_micros: Option<u64>,
    /// The start and the number of each generation.
    pub generations: Vec<(u64, i32)>,
    /// Sorted by topic and partition.
    pub lanes: Vec<Lane>,
}

/// The [`Rebalance::assignor`] of a group with `group.protocol=consumer`.
pub const CONSUMER_PROTOCOL: &str = "consumer protocol";

impl Rebalance {
    /// Whether the members keep the partitions that do not move.
    pub fn is_cooperative(&self) -> bool {
        &*self.assignor == "cooperative-sticky" || self.is_incremental()
    }

    /// Whether the coordinator moves the partitions, as in the consumer protocol.
    pub fn is_incremental(&self) -> bool {
        &*self.assignor == CONSUMER_PROTOCOL
    }

    /// The end time, which is `now_micros` while the rebalance is in progress.
    pub fn end(&self, now_micros: u64) -> u64 {
        self.end_micros.unwrap_or(now_micros).max(self.start_micros)
    }

    /// The intervals during the rebalance in which a partition had no consumer.
    pub fn gaps(&self, lane: &Lane, now_micros: u64) -> Vec<(u64, u64)> {
        let end = self.end(now_micros);
        let mut gaps = Vec::new();
        let mut covered_until = self.start_micros;
        for span in &lane.spans {
            if span.from_micros > covered_until {
                gaps.push((covered_until, span.from_micros.min(end)));
            }
            covered_until = covered_until.max(span.until_micros.unwrap_or(end));
        }
        if covered_until < end {
            gaps.push((covered_until, end));
        }
        gaps
    }

    /// The number of partitions that had no consumer for some time, and the longest of these times.
    pub fn interruptions(&self, now_micros: u64) -> (usize, u64) {
        let downtime = |lane| self.gaps(lane, now_micros).iter().map(|(from, to)| to - from).sum::<u64>();
        let downtimes = self.lanes.iter().map(downtime).filter(|downtime| *downtime > 0);
        downtimes.fold((0, 0), |(count, longest), downtime| (count + 1, longest.max(downtime)))
    }

    /// Whether the rebalance is over, and no partition was stopped for as long as a second.
    pub fn was_brief(&self) -> bool {
        self.end_micros.is_some_and(|end| self.interruptions(end).1 < 1_000_000)
    }
}

/// The consumers of one partition over time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lane {
    pub topic: Rc<str>,
    pub partition: i32,
    /// Oldest first. The first one may have begun long before the rebalance.
    pub spans: Vec<Span>,
}

/// The time during which one consumer has owned a partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span {
    /// The client's name.
    pub consumer: Rc<str>,
    pub from_micros: u64,
    /// `None` while the consumer still owns the partition.
    pub until_micros: Option<u64>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gap_is_the_time_between_two_consumers() {
        let span =
            |consumer: &str, from_micros, until_micros| Span { consumer: consumer.into(), from_micros, until_micros };
        let lane = Lane { spans: vec![span("a", 0, Some(120)), span("b", 150, None)], ..Lane::default() };
        let mut rebalance = Rebalance { start_micros: 100, lanes: vec![lane.clone()], ..Rebalance::default() };
        assert_eq!(rebalance.gaps(&lane, 200), [(120, 150)]);
        rebalance.end_micros = Some(150);
        assert_eq!(rebalance.interruptions(999), (1, 30));
        let left = Lane { spans: vec![span("a", 0, Some(120))], ..Lane::default() };
        assert_eq!(rebalance.gaps(&left, 999), [(120, 150)]);
    }
}
