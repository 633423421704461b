//! The state of an application as plain data, for its card and for tests.

use shore_base::Instant;
use shore_client::{Consumer, TopicPartition, TransactionState};

/// The state of an actor, by its kind. Counters are zero when the actor starts.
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
        /// `None` unless the producer is simulated.
        buffer: Option<BufferSnapshot>,
        /// The id and the epoch, once an idempotent producer has them.
        producer_id: Option<(i64, i16)>,
        /// `None` without a `transactional.id`.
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
    /// Copies records from the topic `from` to the topic `to`, in transactions.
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
    /// An instance of a Kafka Streams application.
    Streams {
        /// The `application.id`.
        group: String,
        /// The state of the group member.
        state: &'static str,
        member_id: String,
        processed: u64,
        partitions: Vec<PartitionSnapshot>,
    },
    /// A worker of Kafka Connect.
    Worker {
        /// Empty for a standalone worker.
        group: String,
        /// The state of the group member.
        state: &'static str,
        member_id: String,
        /// Such as `orders-source-0`.
        tasks: Vec<String>,
    },
    Admin {
        /// The number of calls without a result.
        pending_calls: u64,
    },
    /// An actor without a state to show, such as the client of a program outside of the world.
    Program,
}

/// What all kinds of group members have.
pub struct Membership<'a> {
    pub group: &'a str,
    pub member_id: &'a str,
    pub partitions: &'a [PartitionSnapshot],
}

impl ActorState {
    /// Whether the actor is a consumer that has stopped fetching on purpose.
    pub fn is_paused(&self) -> bool {
        matches!(self, Self::Consumer { paused: true, .. })
    }

    /// `None` unless the actor reads topics or joins a group.
    pub fn membership(&self) -> Option<Membership<'_>> {
        match self {
            Self::Consumer { group, member_id, partitions, .. }
            | Self::Processor { group, member_id, partitions, .. }
            | Self::Streams { group, member_id, partitions, .. } => Some(Membership { group, member_id, partitions }),
            Self::Worker { group, member_id, .. } if !group.is_empty() => {
                Some(Membership { group, member_id, partitions: &[] })
            }
            Self::Worker { .. } | Self::Producer { .. } | Self::Admin { .. } | Self::Program => None,
        }
    }
}

/// The state of a transactional producer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionsSnapshot {
    pub transactional_id: String,
    pub state: TransactionState,
    /// Records in the open transaction, or else in the last one.
    pub records: u64,
    /// The number of committed transactions.
    pub committed: u64,
    /// The number of aborted transactions.
    pub aborted: u64,
}

/// A partition that is assigned to a consumer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionSnapshot {
    pub topic: String,
    pub partition: i32,
    /// The next offset to read. `None` until the consumer knows it.
    pub position: Option<i64>,
    /// How many offsets are left to read. `None` while the consumer does not know its lag.
    pub lag: Option<i64>,
    /// The follower from which the consumer fetches. `None` stands for the leader.
    pub read_replica: Option<i32>,
}

/// The position and the lag of each partition that is assigned to a consumer.
pub fn assigned_partitions(consumer: &Consumer) -> Vec<PartitionSnapshot> {
    let partition = |at: &TopicPartition| PartitionSnapshot {
        topic: at.topic.clone(),
        partition: at.partition,
        position: consumer.position(at),
        lag: consumer.lag(at),
        read_replica: consumer.read_replica(at),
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

    /// This rate multiplied by the number that `factor` has per second.
    pub fn times(self, factor: Self) -> Self {
        let product = self.per_1000_seconds.saturating_mul(factor.per_1000_seconds) / 1_000;
        Self { per_1000_seconds: product.min(Self::MAX_PER_SECOND * 1_000) }
    }

    /// A whole number of records per second.
    pub const fn per_second(records: u64) -> Self {
        Self::per_1000_seconds(records * 1_000)
    }

    /// A rate with a fraction: 500 is one record every two seconds.
    pub const fn per_1000_seconds(records: u64) -> Self {
        Self { per_1000_seconds: records }
    }

    /// The inverse of [`Self::per_1000_seconds`].
    pub const fn in_1000_seconds(self) -> u64 {
        self.per_1000_seconds
    }
}

/// The state of a producer's `buffer.memory`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BufferSnapshot {
    /// 100 while a `send` waits for space.
    pub used_percent: u64,
    /// When the current `send` began to wait for space.
    pub blocked_since: Option<Instant>,
    /// The records that found no space within `max.block.ms`. They do not count as sent.
    pub timed_out: u64,
}

impl BufferSnapshot {
    /// For how many whole seconds the current `send` has waited.
    pub fn blocked_seconds(&self, now: Instant) -> u64 {
        self.blocked_since.map_or(0, |since| now.since(since).as_secs())
    }
}
