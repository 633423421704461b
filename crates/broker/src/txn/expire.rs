//! Aborts transactions that take too long, and deletes transactional ids that are no longer used.

use std::sync::Arc;

use shore_base::MapValues;

use super::effects::Effects;
use super::end::EndCause;
use super::event::TxnEvent;
use super::shard::{Shard, Transaction};
use super::state::TransactionState;
use super::state_machine::TxnCoordinator;
use crate::coordinator::record_batches;

impl TxnCoordinator {
    pub(super) fn abort_timed_out(&mut self) {
        let mut is_any_ongoing = false;
        for shard in self.shards.values_mut().filter(|shard| !shard.is_loading) {
            let ongoing = |transaction: &Transaction| transaction.metadata.state == TransactionState::Ongoing;
            is_any_ongoing |= shard.state.iter_committed().any(|(_, transaction)| ongoing(transaction));
            for id in shard.timed_out(&self.fx) {
                let shard = Arc::make_mut(shard);
                let metadata = &shard.transaction(&id).metadata;
                let producer_id = metadata.producer_id;
                let producer_epoch = metadata.producer_epoch;
                self.fx.emit(|| TxnEvent::TimedOut { transactional_id: id.clone(), producer_id, producer_epoch });
                shard.fence(&mut self.fx, &id, EndCause::Timeout);
            }
        }
        if is_any_ongoing {
            self.fx.schedule_abort();
        }
    }

    pub(super) fn expire(&mut self) {
        let mut is_any_left = false;
        for shard in self.shards.values_mut().filter(|shard| !shard.is_loading) {
            is_any_left |= !shard.state.entries().is_empty();
            for ids in record_batches(&shard.expired(&self.fx), |id| id.len()) {
                Arc::make_mut(shard).propose_tombstones(&mut self.fx, ids);
            }
        }
        if is_any_left {
            self.fx.schedule_expiry();
        }
    }
}

impl Shard {
    fn timed_out(&self, fx: &Effects) -> Vec<Arc<str>> {
        self.find(|transaction| {
            let metadata = &transaction.metadata;
            // `i32::MAX` marks a two-phase commit, which never times out.
            metadata.state == TransactionState::Ongoing
                && metadata.timeout_ms != i32::MAX
                && metadata.start_timestamp.saturating_add(i64::from(metadata.timeout_ms)) < fx.now_ms()
        })
    }

    fn expired(&self, fx: &Effects) -> Vec<Arc<str>> {
        let age = i64::try_from(fx.config.id_expiration.as_millis()).unwrap_or(i64::MAX);
        let cutoff = fx.now_ms().saturating_sub(age);
        self.find(|transaction| {
            transaction.metadata.state.is_idle() && transaction.metadata.last_update_timestamp <= cutoff
        })
    }

    /// Transactional ids that match and have no pending transition.
    fn find(&self, is_match: impl Fn(&Transaction) -> bool) -> Vec<Arc<str>> {
        let unchanged = self.state.iter_committed().filter(|(_, transaction)| transaction.pending.is_none());
        unchanged.filter(|(_, transaction)| is_match(transaction)).map(|(id, _)| id.clone()).collect()
    }
}
