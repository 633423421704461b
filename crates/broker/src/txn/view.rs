//! Snapshots of transactional ids for the UI and tests.

use std::sync::Arc;

use shore_base::WallTime;

use super::shard::{Shard, Transaction};
use super::state::TransactionState;
use super::state_machine::TxnCoordinator;

/// A transactional id as of its last successful write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionView {
    pub transactional_id: Arc<str>,
    /// The partition of `__transaction_state` that holds the id.
    pub partition: i32,
    pub state: TransactionState,
    /// The next state, while a record or the markers for it are being written.
    pub pending: Option<TransactionState>,
    pub producer_id: i64,
    pub producer_epoch: i16,
    pub timeout_ms: i32,
    /// When the last transaction began.
    pub started: Option<WallTime>,
    pub last_update: WallTime,
    /// Topic and partition. While the transaction ends, only those that still need a marker.
    pub partitions: Vec<(Arc<str>, i32)>,
}

impl TxnCoordinator {
    /// All transactional ids, by partition and id.
    pub fn view(&self) -> Vec<TransactionView> {
        let of_shard = |shard: &Arc<Shard>| {
            let view = |(id, transaction): (&Arc<str>, &Transaction)| transaction.view(shard.partition, id);
            shard.state.iter_committed().map(view).collect::<Vec<_>>()
        };
        self.shards.values().flat_map(of_shard).collect()
    }
}

impl Transaction {
    fn view(&self, partition: i32, id: &Arc<str>) -> TransactionView {
        let metadata = &self.metadata;
        TransactionView {
            transactional_id: id.clone(),
            partition,
            state: metadata.state,
            pending: self.pending,
            producer_id: metadata.producer_id,
            producer_epoch: metadata.producer_epoch,
            timeout_ms: metadata.timeout_ms,
            started: (metadata.start_timestamp >= 0).then(|| WallTime::from_millis(metadata.start_timestamp)),
            last_update: WallTime::from_millis(metadata.last_update_timestamp),
            partitions: metadata.topic_partitions(),
        }
    }
}
