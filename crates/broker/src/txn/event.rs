//! Events about transactions, for observers.

use std::sync::Arc;

use super::state::TransactionState;

/// Something that happened to a transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TxnEvent {
    /// A transition took effect. `from` is `None` for a new transactional id.
    StateChanged {
        transactional_id: Arc<str>,
        from: Option<TransactionState>,
        to: TransactionState,
        producer_id: i64,
        producer_epoch: i16,
        partitions: u32,
    },
    /// A transaction exceeded its producer's `transaction.timeout.ms` and is aborted.
    TimedOut { transactional_id: Arc<str>, producer_id: i64, producer_epoch: i16 },
    /// The transactional id was unused for `transactional.id.expiration.ms` and is deleted.
    Expired { transactional_id: Arc<str> },
}
