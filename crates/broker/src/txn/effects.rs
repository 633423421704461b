//! What all shards of the transaction coordinator share.

use std::sync::Arc;

use shore_base::{Duration, Instant, SmallMap};

use super::add::GatheredAdd;
use super::output::Markers;
use super::producer_ids::ProducerIds;
use super::shard::Transactions;
use crate::coordinator;
use crate::outgoing::Batcher;
use crate::request::RequestId;

/// The delay before failed markers or a failed completion record are sent again.
const RETRY_DELAY: Duration = Duration::from_millis(50);

pub type Effects = coordinator::Effects<Transactions>;

#[derive(Clone, Debug, Default)]
pub struct Shared {
    /// AddPartitionsToTxn responses that wait for the result of some transactions.
    pub gathered: SmallMap<RequestId, GatheredAdd>,
    pub producer_ids: ProducerIds,
    /// Transaction markers, by the leader of their partitions.
    pub markers: Batcher<Markers>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// Abort transactions that exceeded their timeout.
    AbortTimedOut,
    /// Delete transactional ids that have expired.
    ExpireIds,
    /// Send failed markers again, or write the record of a completed transaction again.
    RetryMarkers { partition: i32, transactional_id: Arc<str> },
}

impl Effects {
    /// The wall clock in Unix milliseconds, as in the records.
    pub fn now_ms(&self) -> i64 {
        self.wall.as_millis()
    }

    /// Schedules the next check for transactions that exceeded their timeout.
    pub fn schedule_abort(&mut self) {
        self.schedule(Timer::AbortTimedOut, self.config.abort_interval);
    }

    /// Schedules the next check for unused transactional ids.
    pub fn schedule_expiry(&mut self) {
        self.schedule(Timer::ExpireIds, self.config.expire_interval);
    }

    /// Schedules a check for the next multiple of its interval. Checks run only while there is something to check.
    fn schedule(&mut self, timer: Timer, interval: Duration) {
        let step = u64::try_from(interval.as_millis()).unwrap_or(u64::MAX).max(1);
        let next = (self.now.as_millis() / step + 1).saturating_mul(step);
        self.timers.set_once(Instant::from_millis(next), timer);
    }

    /// Schedules the next attempt to complete a transaction.
    pub fn schedule_retry(&mut self, partition: i32, id: &Arc<str>) {
        let timer = Timer::RetryMarkers { partition, transactional_id: id.clone() };
        self.timers.set_once(self.now + RETRY_DELAY, timer);
    }
}
