//! The list of all checks.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Check {
    DuplicatesFromRetries,
    KeyInTwoPartitions,
    LongTransaction,
    ProducerPerRecord,
    TinyBatches,
    HotPartition,
    RepeatedRebalances,
    SessionTimeout,
    PollTimeout,
    ConsumerNotClosed,
    UnknownTopic,
    CommitPerRecord,
    IdleMembers,
    StuckConsumer,
    NeverCommits,
    GrowingLag,
    MistypedTopic,
}

pub struct CheckInfo {
    /// Tests compare it, so it must not change.
    pub name: &'static str,
    /// The mistake causes duplicates, loss or downtime.
    pub is_warning: bool,
    /// The name and the title.
    pub lesson: (&'static str, &'static str),
    /// What is the case if no client makes the mistake.
    pub passed: &'static str,
}

impl Check {
    pub const ALL: [Self; 17] = [
        Self::DuplicatesFromRetries,
        Self::KeyInTwoPartitions,
        Self::LongTransaction,
        Self::ProducerPerRecord,
        Self::TinyBatches,
        Self::HotPartition,
        Self::RepeatedRebalances,
        Self::SessionTimeout,
        Self::PollTimeout,
        Self::ConsumerNotClosed,
        Self::UnknownTopic,
        Self::CommitPerRecord,
        Self::IdleMembers,
        Self::StuckConsumer,
        Self::NeverCommits,
        Self::GrowingLag,
        Self::MistypedTopic,
    ];

    /// A group with this finding does not do its work, although Kafka calls it stable.
    pub fn group_state(self) -> Option<&'static str> {
        match self {
            Self::StuckConsumer => Some("stuck"),
            Self::NeverCommits => Some("not committing"),
            Self::GrowingLag => Some("falling behind"),
            _ => None,
        }
    }

    pub fn info(self) -> CheckInfo {
        const BATCHING: (&str, &str) = ("batching-and-compression", "Batching and compression");
        const COMMITS: (&str, &str) = ("committed-offsets", "Committed offsets and replay");
        const SESSIONS: (&str, &str) = ("session-timeouts", "Consumer failure and session timeouts");
        let warning = |name, lesson, passed| CheckInfo { name, is_warning: true, lesson, passed };
        let info = |name, lesson, passed| CheckInfo { name, is_warning: false, lesson, passed };
        match self {
            Self::DuplicatesFromRetries => warning(
                "duplicates-from-retries",
                ("idempotent-producers", "Idempotent producers"),
                "No retry wrote duplicates",
            ),
            Self::KeyInTwoPartitions => {
                warning("key-in-two-partitions", ("partitioners", "Partitioners"), "Each key stays in one partition")
            }
            Self::LongTransaction => warning(
                "long-transaction",
                ("transactions", "Transactions and isolation levels"),
                "No transaction stays open for long",
            ),
            Self::ProducerPerRecord => info("producer-per-record", BATCHING, "Producers are reused"),
            Self::TinyBatches => info("tiny-batches", BATCHING, "Fast producers send batches"),
            Self::HotPartition => {
                info("hot-partition", ("hot-keys", "Hot keys"), "No partition gets most keyed records")
            }
            Self::RepeatedRebalances => warning(
                "repeated-rebalances",
                ("cooperative-rebalancing", "Eager and cooperative rebalancing"),
                "No group rebalances again and again",
            ),
            Self::SessionTimeout => warning("session-timeout", SESSIONS, "No consumer missed its session timeout"),
            Self::PollTimeout => {
                warning("poll-timeout", ("fetching-and-polling", "Fetching and polling"), "Consumers poll in time")
            }
            Self::ConsumerNotClosed => warning("consumer-not-closed", SESSIONS, "Consumers leave their groups"),
            Self::UnknownTopic => warning("unknown-topic", ("consumers", "Consumers"), "All subscribed topics exist"),
            Self::CommitPerRecord => info("commit-per-record", COMMITS, "No consumer commits after every record"),
            Self::StuckConsumer => warning(
                "stuck-consumer",
                ("poison-records", "Poison records and dead letter topics"),
                "No consumer is stuck at a record",
            ),
            Self::NeverCommits => warning("never-commits", COMMITS, "Groups commit what they read"),
            Self::GrowingLag => warning("growing-lag", ("consumer-lag", "Consumer lag"), "No lag keeps growing"),
            Self::MistypedTopic => warning(
                "mistyped-topic",
                ("records-and-offsets", "Records and offsets"),
                "No producer writes to a mistyped topic",
            ),
            Self::IdleMembers => {
                info("idle-members", ("consumer-groups", "Consumer groups"), "Each member has a partition")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use super::*;

    #[test]
    fn each_check_is_documented_and_names_a_lesson_with_its_title() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let document = fs::read_to_string(root.join("docs/features/advice.md")).unwrap();
        for CheckInfo { name, lesson: (lesson, title), .. } in Check::ALL.map(Check::info) {
            assert!(document.contains(&format!("| `{name}` |")), "docs/features/advice.md lacks {name}");
            let mut chapters = fs::read_dir(root.join("lessons")).unwrap().flatten();
            let text =
                chapters.find_map(|chapter| fs::read_to_string(chapter.path().join(format!("{lesson}.md"))).ok());
            assert_eq!(text.expect(lesson).lines().next(), Some(&*format!("# {title}")));
        }
    }
}
