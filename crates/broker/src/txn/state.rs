//! The states of a transactional id.

/// Empty -> Ongoing -> PrepareCommit -> CompleteCommit, or Ongoing -> PrepareAbort -> CompleteAbort. From either
/// Complete state, a new producer leads to Empty and a new transaction to Ongoing. With KIP-890 a client may abort
/// without a transaction: Empty and the Complete states may become PrepareAbort.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TransactionState {
    /// A producer has an id but no transaction.
    Empty,
    /// A transaction is open, and the producer can add partitions to it.
    Ongoing,
    /// The transaction will be committed. Markers are being written.
    PrepareCommit,
    /// The transaction will be aborted. Markers are being written.
    PrepareAbort,
    /// All partitions have a commit marker.
    CompleteCommit,
    /// All partitions have an abort marker.
    CompleteAbort,
    /// The transactional id has expired, and its tombstone is being written. Never in the log.
    Dead,
    /// Apache Kafka's state while it fences a producer. This coordinator never enters it.
    PrepareEpochFence,
}

use TransactionState::{
    CompleteAbort, CompleteCommit, Dead, Empty, Ongoing, PrepareAbort, PrepareCommit, PrepareEpochFence,
};

impl TransactionState {
    const ALL: [Self; 8] =
        [Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteCommit, CompleteAbort, Dead, PrepareEpochFence];

    /// The state's number in the log.
    pub const fn id(self) -> i8 {
        self as i8
    }

    /// The inverse of [`Self::id`].
    pub fn from_id(id: i8) -> Option<Self> {
        Self::ALL.into_iter().find(|state| state.id() == id)
    }

    /// Kafka's name of the state, as in DescribeTransactions.
    pub const fn name(self) -> &'static str {
        match self {
            Empty => "Empty",
            Ongoing => "Ongoing",
            PrepareCommit => "PrepareCommit",
            PrepareAbort => "PrepareAbort",
            CompleteCommit => "CompleteCommit",
            CompleteAbort => "CompleteAbort",
            Dead => "Dead",
            PrepareEpochFence => "PrepareEpochFence",
        }
    }

    /// The inverse of [`Self::name`].
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|state| state.name() == name)
    }

    /// Whether Kafka's state machine allows this transition.
    pub fn can_transition_to(self, next: Self) -> bool {
        let is_idle = self.is_idle();
        match next {
            Empty | Dead => is_idle,
            Ongoing => is_idle || self == Ongoing,
            PrepareCommit => self == Ongoing,
            PrepareAbort => is_idle || matches!(self, Ongoing | PrepareEpochFence),
            CompleteCommit => self == PrepareCommit,
            CompleteAbort => self == PrepareAbort,
            PrepareEpochFence => self == Ongoing,
        }
    }

    /// No transaction is open or ending, so the transactional id may expire.
    pub(super) const fn is_idle(self) -> bool {
        matches!(self, Empty | CompleteCommit | CompleteAbort)
    }

    /// The outcome is decided, but some partitions may still need their marker.
    pub(super) const fn is_prepared(self) -> bool {
        matches!(self, PrepareCommit | PrepareAbort)
    }
}
