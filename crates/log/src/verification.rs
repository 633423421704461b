//! Verification of transactions. Before a partition accepts the first records of a transaction, the coordinator must
//! confirm that the transaction is open. Otherwise a delayed request could begin a transaction that never ends.

use std::collections::BTreeMap;

use shore_base::WallTime;
use shore_wire::error::ErrorCode;

use crate::header::BatchHeader;
use crate::log::Log;
use crate::producers::ProducerError;

/// Proves that an append was verified. Each verification has its own guard, so a confirmation that arrives after the
/// transaction ended cannot be used for the next one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VerificationGuard(u64);

#[derive(Clone, Copy, Debug)]
pub(crate) struct Verification {
    guard: VerificationGuard,
    since_ms: i64,
    epoch: i16,
    /// The lowest sequence number of the requests that wait for this verification. It must be appended first.
    lowest_sequence: i32,
    /// The producer uses transactions of version 2, which increase the epoch with each transaction.
    supports_epoch_bump: bool,
}

/// The verifications in progress. They are not persisted: after a restart, producers are verified again.
#[derive(Clone, Debug, Default)]
pub(crate) struct Verifications {
    /// By producer id.
    entries: BTreeMap<i64, Verification>,
    /// The number of the latest guard.
    last_guard: u64,
}

impl Verifications {
    fn begin(&mut self, producer_id: i64, new: Verification) -> VerificationGuard {
        let last_guard = &mut self.last_guard;
        let entry = self.entries.entry(producer_id).or_insert_with(|| {
            *last_guard += 1;
            Verification { guard: VerificationGuard(*last_guard), ..new }
        });
        if new.epoch == entry.epoch {
            entry.lowest_sequence = entry.lowest_sequence.min(new.lowest_sequence);
        } else if new.epoch > entry.epoch {
            entry.epoch = new.epoch;
            entry.lowest_sequence = new.lowest_sequence;
        }
        entry.guard
    }

    pub fn get(&self, producer_id: i64) -> Option<&Verification> {
        self.entries.get(&producer_id)
    }

    /// Whether `guard` belongs to the running verification of this producer.
    pub fn allows(&self, producer_id: i64, guard: Option<VerificationGuard>) -> bool {
        guard.is_some() && self.get(producer_id).map(|entry| entry.guard) == guard
    }

    /// Removes the verification of a producer after one of its transactional batches was appended.
    pub fn remove_after_append(&mut self, batch: &BatchHeader) {
        // In version 2, the marker of a transaction has the epoch of the next one, whose verification must stay.
        let is_next = |entry: &Verification| {
            entry.supports_epoch_bump && batch.is_control() && batch.producer_epoch == entry.epoch
        };
        if !self.get(batch.producer_id).is_some_and(is_next) {
            self.entries.remove(&batch.producer_id);
        }
    }

    pub fn expire(&mut self, now_ms: i64, expiration_ms: i64) {
        self.entries.retain(|_, entry| now_ms.saturating_sub(entry.since_ms) < expiration_ms);
    }
}

impl Verification {
    /// Checks whether a batch with this sequence number may be appended first. `is_new` means that the partition has no
    /// batch of this producer.
    pub fn check_sequence(&self, producer_id: i64, sequence: i32, is_new: bool) -> Result<(), ProducerError> {
        let error = |message| Err(ProducerError { code: ErrorCode::OutOfOrderSequenceNumber, message });
        if self.supports_epoch_bump && sequence != 0 && is_new {
            return error(format!(
                "Invalid sequence number for producer {producer_id}: {sequence} (incoming seq. number). Expected sequence 0 for transactions v2 idempotent producer with no existing state."
            ));
        }
        if sequence > self.lowest_sequence {
            return error(format!(
                "Out of order sequence number for producer {producer_id}: {sequence} (incoming seq. number), {} (earliest seen sequence)",
                self.lowest_sequence
            ));
        }
        Ok(())
    }
}

impl Log {
    /// Begins the verification of a transaction. Returns the guard that the append needs after the coordinator has
    /// confirmed the transaction, or `None` if the partition already has records of the transaction.
    pub fn begin_verification(
        &mut self,
        producer_id: i64,
        producer_epoch: i16,
        sequence: i32,
        supports_epoch_bump: bool,
        now: WallTime,
    ) -> Result<Option<VerificationGuard>, ProducerError> {
        self.producers.check_producer_epoch(producer_id, producer_epoch)?;
        if self.has_open_transaction(producer_id, producer_epoch) {
            return Ok(None);
        }
        let new = Verification {
            guard: VerificationGuard(0),
            since_ms: now.as_millis(),
            epoch: producer_epoch,
            lowest_sequence: sequence,
            supports_epoch_bump,
        };
        Ok(Some(self.producers.verifications.begin(producer_id, new)))
    }

    /// Whether this partition has records of an open transaction with this producer id and epoch.
    pub fn has_open_transaction(&self, producer_id: i64, producer_epoch: i16) -> bool {
        let entry = self.producers.get(producer_id);
        entry.is_some_and(|entry| entry.transaction_start.is_some() && entry.epoch == producer_epoch)
    }
}
