//! The state of an application as plain data, for its card and for tests.

use shore_client::{Consumer, TopicPartition, TransactionState};

#[derive(Clone, Debug)]
pub enum ActorState {
    Producer {
        topic: String,
        rate: Rate,
        /// The number of records that the application has sent.
        sent: u64,
        acknowledged: u64,
        failed: u64,
        /// Records that are neither acknowledged nor failed.
        unfinished: u64,
        producer_id: Option<(i64, i16)>,
        transactions: Option<TransactionsSnapshot>,
    },
    Consumer {
        group: String,
        /// `group.instance.id`.
        instance: Option<String>,
        topics: Vec<String>,
        /// The state of the group member.
        state: &'static str,
        member_id: String,
        consumed: u64,
        paused: bool,
        partitions: Vec<PartitionSnapshot>,
    },
    Processor {
        group: String,
        from: String,
        to: String,
        /// The state of the group member.
        state: &'static str,
        member_id: String,
        /// The number of records in committed transactions.
        processed: u64,
        transactions: TransactionsSnapshot,
        partitions: Vec<PartitionSnapshot>,
    },
    Admin {
        /// The number of calls without a result.
        pending_calls: u64,
    },
    /// The client of a program outside of the world.
    Program,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionsSnapshot {
    pub transactional_id: String,
    pub state: TransactionState,
    /// Records in the open transaction, or else in the last one.
    pub records: u64,
    pub committed: u64,
    pub aborted: u64,
}

/// A partition that is assigned to a consumer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionSnapshot {
    pub topic: String,
    pub partition: i32,
    pub position: Option<i64>,
    pub lag: Option<i64>,
}

/// The position and the lag of each partition that is assigned to a consumer.
pub fn assigned_partitions(consumer: &Consumer) -> Vec<PartitionSnapshot> {
    let partition = |at: &TopicPartition| PartitionSnapshot {
        topic: at.topic.clone(),
        partition: at.partition,
        position: consumer.position(at),
        lag: consumer.lag(at),
    };
    consumer.assignment().map(partition).collect()
}

/// Records per second, with a precision of 0.001.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rate {
    per_1000_seconds: u64,
}

impl Rate {
    /// The highest rate that an action can set.
    pub const MAX_PER_SECOND: u64 = 10_000_000;

    pub const fn per_second(records: u64) -> Self {
        Self::per_1000_seconds(records * 1_000)
    }

    pub const fn per_1000_seconds(records: u64) -> Self {
        Self { per_1000_seconds: records }
    }

    pub const fn in_1000_seconds(self) -> u64 {
        self.per_1000_seconds
    }
}
