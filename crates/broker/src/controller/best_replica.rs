//! Chooses a leader when no replica is known to have all committed records, as after a crash of all brokers.
//!
//! Apache Kafka elects the last leader. If the last leader has lost records, the other replicas delete them too. This
//! controller also waits for the last leader, but then compares the logs of all running replicas, as KIP-966 proposes.

use std::cmp::Reverse;

use crate::log_ends::LogEnd;

/// What the controller knows about a replica.
#[derive(Clone, Copy, Debug)]
pub(super) struct Candidate<'a> {
    pub broker: i32,
    pub is_live: bool,
    /// The broker has a new disk, so the replica has no records.
    pub is_replaced: bool,
    pub report: LogEndReport<'a>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LogEndReport<'a> {
    Known(&'a LogEnd),
    /// The broker runs, and will report when it has opened the log.
    Pending,
    /// The broker is down, or it is a broker of Apache Kafka.
    Unavailable,
}

/// Returns the replica to elect, or `None` if the election has to wait. `candidates` are in order of preference. An
/// unclean election does not wait for better replicas, so it passes `can_wait = false`.
pub(super) fn best_replica(candidates: &[Candidate<'_>], last_leader: i32, can_wait: bool) -> Option<i32> {
    let baseline = baseline(candidates, last_leader)?;
    if candidates.len() == 1 || baseline.report == LogEndReport::Unavailable {
        return Some(baseline.broker);
    }
    // The last leader cannot show that the running replicas are complete if it has lost records itself.
    let has_lost_records =
        baseline.broker != last_leader || matches!(baseline.report, LogEndReport::Known(end) if end.is_incomplete);
    let is_down = |candidate: &Candidate<'_>| !candidate.is_live && candidate.report == LogEndReport::Unavailable;
    if can_wait && has_lost_records && candidates.iter().any(|candidate| is_down(candidate) && !candidate.is_replaced) {
        return None;
    }
    let is_pending = |candidate: &Candidate<'_>| candidate.report == LogEndReport::Pending;
    let best = longest_log(candidates, last_leader).filter(|best| best.is_live && !candidates.iter().any(is_pending));
    best.or((!can_wait).then_some(baseline)).map(|candidate| candidate.broker)
}

/// The live replica that the others are compared with: normally the last leader, which has the most records unless it
/// has lost some. If the last leader's disk is new, any replica with an old disk is better.
fn baseline<'a>(candidates: &'a [Candidate<'a>], last_leader: i32) -> Option<&'a Candidate<'a>> {
    let has_old_disks = candidates.iter().any(|candidate| !candidate.is_replaced);
    let mut useful = candidates.iter().filter(|candidate| !(candidate.is_replaced && has_old_disks));
    match useful.clone().find(|candidate| candidate.broker == last_leader) {
        Some(last) => Some(last).filter(|last| last.is_live),
        None => useful.find(|candidate| candidate.is_live),
    }
}

/// Prefers the log with the later leader epoch, as Raft does. But unlike a leader of Raft, a partition's leader can
/// commit records of earlier epochs without writing one of its own. So a log that diverges from the last leader's does
/// not count.
fn longest_log<'a>(candidates: &'a [Candidate<'a>], last_leader: i32) -> Option<&'a Candidate<'a>> {
    let reported = candidates.iter().enumerate().filter_map(|(index, candidate)| match candidate.report {
        LogEndReport::Known(end) => Some((index, end)),
        LogEndReport::Pending | LogEndReport::Unavailable => None,
    });
    let last_leader_end = reported.clone().find(|&(index, _)| candidates[index].broker == last_leader);
    let reported = reported.filter(|(_, end)| last_leader_end.is_none_or(|(_, last)| !end.diverges_from(last)));
    let latest_epoch = reported.clone().map(|(_, end)| end.last_epoch).max()?;
    let (index, _) = reported.max_by_key(|&(index, end)| {
        // Retention may have deleted all records of a complete log.
        let epoch = if end.last_epoch < 0 { latest_epoch } else { end.last_epoch };
        (epoch, end.offset, end.has_lost_end, !end.is_damaged, candidates[index].is_live, Reverse(index))
    })?;
    Some(&candidates[index])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses `EPOCH:OFFSET`, followed by any of `damaged`, `gap`, `short` and `since=START_OF_THE_EPOCH`.
    fn log_end(text: &str) -> Option<LogEnd> {
        let (epoch, offset) = text.split(' ').next()?.split_once(':')?;
        let last_epoch = epoch.parse().unwrap();
        let epoch_start = text.split_once("since=").map(|(_, start)| (last_epoch, start.parse().unwrap()));
        Some(LogEnd {
            leader_epoch: 9,
            last_epoch,
            offset: offset.parse().unwrap(),
            is_incomplete: text.contains("gap") || text.contains("short"),
            has_lost_end: text.contains("gap"),
            is_damaged: text.contains("damaged"),
            uncommitted_epochs: epoch_start.into_iter().collect(),
        })
    }

    /// Parses a log end, `pending`, `kafka` or `down`, followed by any of `fenced` and `replaced`.
    fn candidate<'a>(broker: i32, text: &str, end: Option<&'a LogEnd>) -> Candidate<'a> {
        let report = match end {
            Some(end) => LogEndReport::Known(end),
            None if text.starts_with("pending") => LogEndReport::Pending,
            None => LogEndReport::Unavailable,
        };
        let is_live = !text.starts_with("down") && !text.contains("fenced");
        Candidate { broker, is_live, is_replaced: text.contains("replaced"), report }
    }

    #[test]
    fn the_longest_log_of_the_latest_epoch_is_elected() {
        // Brokers 1 to 3, of which 3 was the last leader; the result of a clean and of an unclean election.
        let cases = [
            (["2:50", "2:50", "2:50"], Some(1), Some(1)),
            (["2:40", "2:50", "2:45"], Some(2), Some(2)),
            (["1:60", "1:60", "2:50"], Some(3), Some(3)),
            (["2:55 since=48", "1:48", "1:50"], Some(3), Some(3)),
            (["2:55 since=48", "1:52", "1:50"], Some(2), Some(2)),
            (["2:55 since=50", "1:48", "1:50"], Some(1), Some(1)),
            (["2:55 since=48", "2:55 since=48", "-1:50"], Some(1), Some(1)),
            (["2:40", "-1:50", "2:45"], Some(2), Some(2)),
            (["2:50 damaged", "2:50", "2:50"], Some(2), Some(2)),
            (["2:50", "2:50 damaged gap", "2:50"], Some(2), Some(2)),
            (["2:51", "2:50 damaged gap", "2:50"], Some(1), Some(1)),
            (["down", "2:40", "2:30 damaged gap"], None, Some(2)),
            (["2:50 fenced", "2:50", "2:50"], Some(2), Some(2)),
            (["2:60 fenced", "2:50", "2:50"], None, Some(3)),
            (["pending fenced", "2:50", "2:40"], None, Some(3)),
            (["down", "kafka", "2:40"], Some(3), Some(3)),
            (["2:50", "pending", "kafka"], Some(3), Some(3)),
            (["2:50", "2:50", "down"], None, None),
            (["down", "down", "-1:0 replaced"], None, None),
            (["down", "2:40", "down replaced"], None, Some(2)),
            (["2:30", "2:40", "down replaced"], Some(2), Some(2)),
            (["down", "2:40", "2:30 short"], None, Some(2)),
            (["down replaced", "down replaced", "-1:0 replaced"], Some(3), Some(3)),
        ];
        for (texts, clean, unclean) in cases {
            let ends = texts.map(log_end);
            let candidates = [0, 1, 2].map(|index| candidate(index as i32 + 1, texts[index], ends[index].as_ref()));
            let elected = [true, false].map(|can_wait| best_replica(&candidates, 3, can_wait));
            assert_eq!(elected, [clean, unclean], "{texts:?}");
        }
    }
}
