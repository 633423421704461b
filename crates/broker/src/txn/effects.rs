//! What all shards of the transaction coordinator share.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use shore_base::{Duration, Instant, WallTime};

use super::add::GatheredAdd;
use super::config::TxnConfig;
use super::event::TxnEvent;
use super::output::{TxnOutput, TxnResponse};
use crate::api::RequestId;
use crate::group::WriteId;

/// What all shards share: config, time, timers, and the queue of outputs.
#[derive(Clone, Debug)]
pub(super) struct Effects {
    pub config: TxnConfig,
    pub now: Instant,
    pub wall: WallTime,
    pub outputs: VecDeque<TxnOutput>,
    /// Whether to emit events.
    pub observed: bool,
    pub timers: BTreeSet<(Instant, Timer)>,
    /// AddPartitionsToTxn responses that wait for the result of some transactions.
    pub gathered: BTreeMap<RequestId, GatheredAdd>,
    next_write: u64,
}

/// The delay before failed markers or a failed completion record are sent again.
const RETRY_DELAY: Duration = Duration::from_millis(50);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Timer {
    /// Abort transactions that exceeded their timeout.
    AbortTimedOut,
    /// Delete transactional ids that have expired.
    ExpireIds,
    /// Send failed markers again, or write the record of a completed transaction again.
    RetryMarkers { partition: i32, transactional_id: Arc<str> },
}

impl Effects {
    pub fn new(config: TxnConfig) -> Self {
        Self {
            config,
            now: Instant::ZERO,
            wall: WallTime::default(),
            outputs: VecDeque::new(),
            observed: false,
            timers: BTreeSet::new(),
            gathered: BTreeMap::new(),
            next_write: 0,
        }
    }

    pub fn respond(&mut self, request: RequestId, response: TxnResponse) {
        self.outputs.push_back(TxnOutput::Respond { request, response });
    }

    /// Emits an event. `event` is not called while nobody observes the coordinator.
    pub fn emit(&mut self, event: impl FnOnce() -> TxnEvent) {
        if self.observed {
            self.outputs.push_back(TxnOutput::Event(event()));
        }
    }

    pub fn new_write_id(&mut self, partition: i32) -> WriteId {
        let number = self.next_write;
        self.next_write += 1;
        WriteId { partition, number }
    }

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

    /// Checks run at multiples of their interval, and only while there is something to check.
    fn schedule(&mut self, timer: Timer, interval: Duration) {
        let step = u64::try_from(interval.as_millis()).unwrap_or(u64::MAX).max(1);
        let next = (self.now.as_millis() / step + 1).saturating_mul(step);
        self.timers.insert((Instant::from_millis(next), timer));
    }

    /// Schedules the next attempt to complete a transaction.
    pub fn schedule_retry(&mut self, partition: i32, id: &Arc<str>) {
        let timer = Timer::RetryMarkers { partition, transactional_id: id.clone() };
        self.timers.insert((self.now + RETRY_DELAY, timer));
    }
}
