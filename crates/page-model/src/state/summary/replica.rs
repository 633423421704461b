//! The status of replicas and partitions on the stage, with their labels. A healthy partition has no label.

use std::rc::Rc;

use shore_view::message::{Node, NodeState, Partition, Replica, Topic};
use shore_view::text::{count, format_number};

/// Decides how the stage draws a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaStatus {
    /// Leads, and its broker runs.
    Leader,
    /// Leads after an unclean election that has lost records.
    Lossy,
    /// The leader is down, but the controller has not noticed yet.
    Silent,
    /// In sync.
    Follower,
    /// Running, but not in sync.
    OutOfSync,
    /// Has records that the leader does not have.
    Diverged,
    /// There is no leader.
    Leaderless,
    /// The broker is down. Its log is still on its disk.
    Offline,
}

impl ReplicaStatus {
    /// The name that CSS classes use.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Leader => "leader",
            Self::Lossy => "leader lossy",
            Self::Silent => "leader silent",
            Self::Follower => "follower",
            Self::OutOfSync => "out-of-sync",
            Self::Diverged => "diverged",
            Self::Leaderless => "out-of-sync leaderless",
            Self::Offline => "offline",
        }
    }
}

/// Returns the status of a replica on `node`, and its text.
pub fn describe(partition: &Partition, replica: &Replica, node: &Node) -> (ReplicaStatus, String) {
    let is_leader = partition.leader == replica.broker;
    let Some(log_end) = replica.log_end else { return (ReplicaStatus::Offline, "loading".into()) };
    let behind = partition.log_end - log_end;
    let describe_lag = |if_caught_up: &str| match (replica.diverges_at, behind) {
        (Some(at), _) => format!("{} to truncate", format_number(log_end - at)),
        (None, 1..) => format!("{} behind", format_number(behind)),
        (None, _) => if_caught_up.to_owned(),
    };
    match node.state {
        NodeState::Running | NodeState::Stopping if is_leader => match partition.lost {
            Some((from, to)) => (ReplicaStatus::Lossy, format!("Leader, {} lost", format_number(to - from))),
            None => (ReplicaStatus::Leader, "Leader".into()),
        },
        _ if is_leader => (ReplicaStatus::Silent, "Leader, down".to_owned()),
        NodeState::Down | NodeState::Starting => (ReplicaStatus::Offline, describe_lag("complete")),
        _ if replica.diverges_at.is_some() => (ReplicaStatus::Diverged, describe_lag("")),
        _ if partition.leader < 0 && behind == 0 => (ReplicaStatus::Leaderless, "cannot lead".into()),
        _ if partition.leader < 0 => (ReplicaStatus::Leaderless, format!("cannot lead, {}", describe_lag(""))),
        _ if !replica.is_in_sync => (ReplicaStatus::OutOfSync, describe_lag("not in the ISR")),
        _ if replica.is_lagging && behind > 0 => (ReplicaStatus::Follower, format!("{}, in sync", describe_lag(""))),
        _ => (ReplicaStatus::Follower, "in sync".into()),
    }
}

/// The state of a partition, as a producer with `acks=all` experiences it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Health {
    /// All replicas are in sync.
    Good,
    /// Accepts records, but some replicas are out of sync.
    UnderReplicated,
    /// Rejects records.
    Failing,
}

impl Health {
    /// The name that CSS classes use.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Good => "good",
            Self::UnderReplicated => "under-replicated",
            Self::Failing => "failing",
        }
    }
}

/// Returns the health of a partition, and a text that is empty if it is healthy.
pub fn health(topic: &Topic, partition: &Partition) -> (Health, String) {
    let in_sync = partition.replicas.iter().filter(|replica| replica.is_in_sync).count();
    let total = partition.replicas.len();
    let required = topic.min_isr.min(total);
    if partition.leader < 0 {
        (Health::Failing, "no leader".into())
    } else if in_sync < required {
        (Health::Failing, format!("{in_sync} in sync, needs {required}"))
    } else if in_sync < total {
        (Health::UnderReplicated, format!("{in_sync} of {total} in sync"))
    } else {
        (Health::Good, String::new())
    }
}

/// Summarizes the unhealthy partitions of some topics: `2 without a leader, 3 under-replicated`. Empty if there are
/// none.
pub fn health_summary<'a>(topics: impl IntoIterator<Item = &'a Rc<Topic>>) -> (Health, String) {
    let mut leaderless = 0;
    let mut below_minimum = 0;
    let mut under_replicated = 0;
    for topic in topics {
        for partition in &topic.partitions {
            match health(topic, partition).0 {
                Health::Failing if partition.leader < 0 => leaderless += 1,
                Health::Failing => below_minimum += 1,
                Health::UnderReplicated => under_replicated += 1,
                Health::Good => {}
            }
        }
    }
    let all = [
        (leaderless, "without a leader", Health::Failing),
        (below_minimum, "below min.insync.replicas", Health::Failing),
        (under_replicated, "under-replicated", Health::UnderReplicated),
    ];
    let present = all.iter().filter(|(count, ..)| *count > 0);
    let texts: Vec<_> = present.clone().map(|(count, label, _)| format!("{count} {label}")).collect();
    (present.map(|(.., health)| *health).next().unwrap_or(Health::Good), texts.join(", "))
}

/// Returns the replication settings for a topic's header. `None` if each partition has only one replica.
pub fn replication(topic: &Topic) -> Option<String> {
    let counts = topic.partitions.iter().map(|partition| partition.replicas.len());
    let fewest = counts.clone().min()?;
    let most = counts.max()?;
    let text = if fewest == most { count(most, "replica") } else { format!("{fewest} to {most} replicas") };
    (most > 1).then(|| if topic.min_isr > 1 { format!("{text}, min.insync {}", topic.min_isr) } else { text })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replicas_are_described_in_plain_words() {
        let running = |id| Node { id, state: NodeState::Running, ..Node::default() };
        let down = |id| Node { id, down_since_micros: Some(1_000_000), ..Node::default() };
        let partition = |leader| Partition { leader, log_end: 1_242, ..Partition::default() };
        let replica = |broker, log_end, is_in_sync| Replica {
            broker,
            log_end: Some(log_end),
            is_in_sync,
            is_lagging: true,
            diverges_at: None,
        };
        let diverged = |broker, log_end, at| Replica { diverges_at: Some(at), ..replica(broker, log_end, false) };
        let cases = [
            (1, replica(1, 1_242, true), running(1), ReplicaStatus::Leader, "Leader"),
            (1, replica(1, 1_242, true), down(1), ReplicaStatus::Silent, "Leader, down"),
            (1, replica(2, 1_242, true), running(2), ReplicaStatus::Follower, "in sync"),
            (1, replica(2, 1_240, true), running(2), ReplicaStatus::Follower, "2 behind, in sync"),
            (1, replica(2, 38, false), running(2), ReplicaStatus::OutOfSync, "1,204 behind"),
            (1, replica(2, 1_242, false), running(2), ReplicaStatus::OutOfSync, "not in the ISR"),
            (1, diverged(2, 1_244, 1_242), running(2), ReplicaStatus::Diverged, "2 to truncate"),
            (1, diverged(2, 1_230, 1_227), down(2), ReplicaStatus::Offline, "3 to truncate"),
            (1, replica(2, 1_239, true), down(2), ReplicaStatus::Offline, "3 behind"),
            (1, replica(2, 1_242, true), down(2), ReplicaStatus::Offline, "complete"),
            (-1, replica(2, 1_240, false), running(2), ReplicaStatus::Leaderless, "cannot lead, 2 behind"),
        ];
        for (leader, replica, node, status, status_text) in cases {
            assert_eq!(describe(&partition(leader), &replica, &node), (status, status_text.to_owned()));
        }
        let unclean = Partition { lost: Some((1_242, 1_244)), ..partition(1) };
        let status_text = describe(&unclean, &replica(1, 1_242, true), &running(1));
        assert_eq!(status_text, (ReplicaStatus::Lossy, "Leader, 2 lost".to_owned()));
    }

    #[test]
    fn a_healthy_partition_has_no_status_text() {
        let cases = [
            (1, "111", ""),
            (1, "110", "2 of 3 in sync"),
            (1, "100", "1 in sync, needs 2"),
            (-1, "100", "no leader"),
            // `min.insync.replicas` is capped at the replication factor.
            (1, "1", ""),
        ];
        for (leader, in_sync, status_text) in cases {
            let replica = |in_sync: char| Replica { is_in_sync: in_sync == '1', ..Replica::default() };
            let partition =
                Partition { leader, replicas: in_sync.chars().map(replica).collect(), ..Partition::default() };
            let topic = Topic { min_isr: 2, ..Topic::default() };
            assert_eq!(health(&topic, &partition).1, status_text);
        }
    }
}
