//! Producers and transactions.

use std::rc::Rc;

use serde::{Deserialize, Serialize};

use super::{ClientAccess, Counts, SentRecord};

/// A simulated producer, a program's producer, or a real one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Producer {
    pub name: Rc<str>,
    /// The topic that its card names. Empty for the producer that sends the visitor's own records.
    pub topic: Rc<str>,
    /// All existing topics that it writes or has written.
    pub topics: Vec<Rc<str>>,
    /// The rate, in thousandths of a record per second.
    pub rate_milli: u32,
    /// Its rate is above 0, or it belongs to a program.
    pub running: bool,
    /// `0`, `1` or `all`. `None` for a program that has not sent a request yet.
    pub acks: Option<Rc<str>>,
    /// The record counts of all producers that have had this name.
    pub counts: Counts,
    /// The records in an average batch, and the batches per second, both rounded.
    pub batching: (u32, u32),
    /// How much of `buffer.memory` is in use.
    pub buffer_percent: u64,
    /// For how long the current `send` has waited for space in the buffer.
    pub blocked_seconds: u64,
    /// The records that found no space within `max.block.ms`.
    pub buffer_timeouts: u64,
    /// For a producer that only sends the records of actions: its newest record, and the hash of its key.
    pub last_sent: Option<(SentRecord, Option<i32>)>,
    /// Cleared by the producer's next success.
    pub last_error: Option<Rc<str>>,
    pub access: ClientAccess,
    pub zone: Option<Rc<str>>,
    /// `None` if the producer does not use transactions.
    pub transactions: Option<TransactionStats>,
    /// The action that adds this client, as text. Empty if it belongs to a program.
    pub settings: Rc<str>,
    /// The producer still sends its last records, and then restarts with `settings`.
    pub is_restarting: bool,
    /// Set on the page of a running broker.
    pub live: Option<Rc<super::LiveClient>>,
}

impl Producer {
    /// Whether this is the card of the client with this name.
    pub fn includes(&self, name: &Rc<str>) -> bool {
        self.name == *name || self.live.as_ref().is_some_and(|live| live.pool.contains(name))
    }

    /// Whether a task of Kafka Connect has created the producer.
    pub fn belongs_to_connector(&self) -> bool {
        self.belongs_to_program()
            && ["connector-producer-", "connector-dlq-producer-"].iter().any(|prefix| self.name.starts_with(prefix))
    }

    /// Whether a program has created the client. The page cannot change its settings then.
    pub fn belongs_to_program(&self) -> bool {
        self.settings.is_empty()
    }

    /// Whether more records wait for their result than a healthy producer has in flight.
    pub fn is_stalled(&self) -> bool {
        self.counts.pending >= i64::from(self.rate_milli / 1_000).max(5)
    }

    /// With `acks=0`, nothing is ever acknowledged.
    pub fn expects_acks(&self) -> bool {
        self.acks.as_deref() != Some("0")
    }
}

/// The transactions of a producer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TransactionStats {
    /// The transactional id.
    pub id: Rc<str>,
    /// Records in the open transaction, or else in the last one.
    pub records: u64,
    /// Counts transactions, not records.
    pub committed: u64,
    /// Counts transactions, not records.
    pub aborted: u64,
}

/// The coordinator's state of a transactional id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transaction {
    pub id: Rc<str>,
    /// Kafka's name of the state, such as `Ongoing`.
    pub state: Rc<str>,
    /// The next state, while it is being stored.
    pub pending: Option<Rc<str>>,
    pub producer_id: i64,
    pub producer_epoch: i16,
    pub timeout_millis: i32,
    /// The start of the last transaction, in milliseconds since 1970.
    pub started_millis: Option<i64>,
    /// The partitions of the transaction. While it ends, only those without a marker.
    pub partitions: Vec<(Rc<str>, i32)>,
}
