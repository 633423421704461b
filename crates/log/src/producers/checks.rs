//! Decides whether a producer may append a batch: epochs, sequence numbers and open transactions.

use shore_wire::error::ErrorCode;

use super::{EndMarker, ProducerEntry, ProducerStates};
use crate::append::Origin;
use crate::header::BatchHeader;

/// Why a batch of a producer was rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProducerError {
    /// The error for the Produce response.
    pub code: ErrorCode,
    /// The reason in words.
    pub message: String,
}

impl ProducerStates {
    /// Checks whether a batch may be appended. It must not be a retry.
    pub(crate) fn check(
        &self,
        batch: &BatchHeader,
        marker: Option<EndMarker>,
        origin: Origin,
        verify: bool,
    ) -> Result<(), ProducerError> {
        let (guard, transaction_version) = match origin {
            Origin::Client { guard, .. } | Origin::Coordinator { guard, .. } => (guard, 0),
            Origin::Marker { transaction_version, .. } => (None, transaction_version),
            Origin::Replica => return Ok(()),
        };
        let entry = self.get(batch.producer_id);
        if let Some(marker) = marker {
            self.check_marker_epoch(batch, transaction_version)?;
            return self.check_coordinator(batch.producer_id, marker);
        }
        self.check_producer_epoch(batch.producer_id, batch.producer_epoch)?;
        let is_open =
            entry.is_some_and(|entry| entry.transaction_start.is_some() && entry.epoch == batch.producer_epoch);
        let is_data = batch.is_transactional() && !batch.is_control();
        if verify && is_data && !is_open && !self.verifications.allows(batch.producer_id, guard) {
            return Err(ProducerError {
                code: ErrorCode::InvalidTxnState,
                message: "Record was not part of an ongoing transaction".to_owned(),
            });
        }
        if matches!(origin, Origin::Client { .. }) {
            self.check_sequence(batch)?;
        }
        if entry.is_some_and(|entry| entry.transaction_start.is_some()) && !batch.is_transactional() {
            return Err(ProducerError {
                code: ErrorCode::InvalidTxnState,
                message: format!("Expected transactional write from producer {}", batch.producer_id),
            });
        }
        Ok(())
    }

    /// Rejects producers that were fenced by a newer epoch.
    pub(crate) fn check_producer_epoch(&self, producer_id: i64, epoch: i16) -> Result<(), ProducerError> {
        match self.get(producer_id) {
            Some(entry) if epoch < entry.epoch => Err(old_epoch(producer_id, epoch, "smaller than", entry.epoch)),
            _ => Ok(()),
        }
    }

    /// In transaction version 2, a marker must have a larger epoch than the records of its transaction. A retried
    /// marker finds no open transaction and is appended again.
    fn check_marker_epoch(&self, batch: &BatchHeader, transaction_version: i16) -> Result<(), ProducerError> {
        let id = batch.producer_id;
        let epoch = batch.producer_epoch;
        let Some(entry) = self.get(id).filter(|entry| transaction_version >= 2 && epoch == entry.epoch) else {
            return self.check_producer_epoch(id, epoch);
        };
        if entry.transaction_start.is_none() || epoch == i16::MAX {
            return Ok(());
        }
        Err(old_epoch(id, epoch, "<=", entry.epoch))
    }

    /// Rejects markers of coordinators that were fenced by a newer epoch.
    fn check_coordinator(&self, producer_id: i64, marker: EndMarker) -> Result<(), ProducerError> {
        match self.get(producer_id) {
            Some(entry) if entry.coordinator_epoch > marker.coordinator_epoch => Err(ProducerError {
                code: ErrorCode::TransactionCoordinatorFenced,
                message: format!(
                    "Invalid coordinator epoch for producer {producer_id}: {} (zombie), {} (current)",
                    marker.coordinator_epoch, entry.coordinator_epoch
                ),
            }),
            _ => Ok(()),
        }
    }

    /// Checks whether the sequence numbers of a batch follow those of the previous batch of its producer.
    pub(super) fn check_sequence(&self, batch: &BatchHeader) -> Result<(), ProducerError> {
        let error = |message| Err(ProducerError { code: ErrorCode::OutOfOrderSequenceNumber, message });
        let id = batch.producer_id;
        let epoch = batch.producer_epoch;
        let first = batch.base_sequence;
        if let Some(verification) = self.verifications.get(id) {
            let is_new = self.get(id).and_then(ProducerEntry::last_batch).is_none();
            verification.check_sequence(id, first, is_new)?;
        }
        let Some(entry) = self.get(id) else {
            // An unknown producer may begin with any sequence number, because its state may have expired.
            return match self.rolled_back.get(&id) {
                Some(expected) if expected.epoch == epoch && expected.sequence != first => error(format!(
                    "Out of order sequence number for producer {id}: {first} (incoming seq. number), {} could not be stored",
                    expected.sequence
                )),
                _ => Ok(()),
            };
        };
        if epoch != entry.epoch {
            if first != 0 {
                return error(format!(
                    "Invalid sequence number for new epoch of producer {id}: {epoch} (request epoch), {first} (seq. number), {} (current producer epoch)",
                    entry.epoch
                ));
            }
        } else {
            let last = entry.last_sequence();
            let follows = i64::from(first) == i64::from(last) + 1 || (first == 0 && last == i32::MAX);
            if !follows {
                return error(format!(
                    "Out of order sequence number for producer {id}: {first} (incoming seq. number), {last} (current end sequence number)"
                ));
            }
        }
        Ok(())
    }
}

fn old_epoch(producer_id: i64, epoch: i16, relation: &str, last: i16) -> ProducerError {
    ProducerError {
        code: ErrorCode::InvalidProducerEpoch,
        message: format!("Epoch of producer {producer_id} is {epoch}, which is {relation} the last seen epoch {last}"),
    }
}
