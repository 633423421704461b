//! Finds the records that a replica has and its leader does not. A follower truncates them when it returns.

use shore_broker::view::LogView;

/// The first offset at which a replica's log differs from the leader's. `None` if the leader has all records of the
/// replica.
pub fn diverges_at(leader: &LogView, replica: &LogView) -> Option<i64> {
    let common = leader.epochs.iter().rev().find(|(epoch, _)| replica.epochs.iter().any(|(other, _)| other == epoch));
    let offset = match common {
        Some(&(epoch, _)) => epoch_end_offset(leader, epoch).min(epoch_end_offset(replica, epoch)),
        // The leader is empty, or has deleted all records that the replica has.
        None => leader.start_offset,
    };
    (offset < replica.end_offset).then_some(offset)
}

/// The end offset of a leader epoch.
fn epoch_end_offset(log: &LogView, epoch: i32) -> i64 {
    let next = log.epochs.iter().find(|(other, _)| *other > epoch);
    next.map_or(log.end_offset, |&(_, start)| start)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(epochs: &[(i32, i64)], start_offset: i64, end_offset: i64) -> LogView {
        LogView {
            epochs: epochs.to_vec(),
            start_offset,
            end_offset,
            high_watermark: end_offset,
            last_stable_offset: end_offset,
            durable_end: end_offset,
            size_bytes: 0,
            cached_bytes: 0,
            segments: Vec::new(),
            batches: Vec::new(),
            producers: Vec::new(),
            snapshots: Vec::new(),
            aborted: Vec::new(),
            cleaning: None,
            waiting_fetches: 0,
            is_damaged: false,
        }
    }

    #[test]
    fn logs_diverge_after_their_last_common_epoch() {
        let leader = log(&[(0, 0), (2, 40)], 0, 45);
        let cases = [
            (log(&[(0, 0)], 0, 38), None),
            (log(&[(0, 0)], 0, 40), None),
            (log(&[(0, 0), (2, 40)], 0, 43), None),
            (log(&[(0, 0)], 0, 42), Some(40)),
            (log(&[(0, 0), (1, 39)], 0, 50), Some(39)),
            (log(&[], 0, 0), None),
        ];
        for (replica, expected) in cases {
            assert_eq!(diverges_at(&leader, &replica), expected, "{:?}", replica.epochs);
        }
        assert_eq!(diverges_at(&log(&[], 0, 0), &log(&[(0, 0)], 0, 3)), Some(0), "an empty leader");
        assert_eq!(diverges_at(&log(&[(3, 90)], 90, 95), &log(&[(0, 0)], 0, 50)), None, "only old records");
    }
}
