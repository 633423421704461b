//! How the controller's records become batches of the metadata log, within Apache Kafka's limits for a batch.
//!
//! The records of a client's request are normally one batch, so they are committed together or not at all. A request
//! whose records do not fit is refused. Changes that the cluster cannot do without, such as fencing a broker, are split
//! into as many batches as they need. After a failover, the log can end between any two of these batches.

use shore_wire::batch::{BATCH_HEADER, BatchBuilder, BatchOptions};
use shore_wire::error::ErrorCode;
use shore_wire::records::metadata::MetadataRecord;

use super::{ApiError, Controller};
use crate::quorum::MAX_BATCH_BYTES;

pub(super) const MAX_RECORDS_PER_BATCH: usize = 10_000;
/// An upper bound for the bytes of a record besides its value.
const RECORD_OVERHEAD: usize = 16;

impl Controller {
    /// Proposes records as one batch and applies them, unless they do not fit. As in Apache Kafka, `validate_only`
    /// checks their number but not their size.
    pub(super) fn propose_atomically(
        &mut self,
        records: &[MetadataRecord],
        validate_only: bool,
    ) -> Result<(), ApiError> {
        if records.len() > MAX_RECORDS_PER_BATCH {
            return Err(too_many_records());
        }
        if !validate_only {
            check_size(records)?;
            self.propose(records);
        }
        Ok(())
    }

    /// Proposes records in as many batches as they need, and applies them. Each record must fit into a batch.
    pub(super) fn propose(&mut self, records: &[MetadataRecord]) {
        let mut values = records.iter().map(MetadataRecord::encode).peekable();
        while values.peek().is_some() {
            let mut batch = BatchBuilder::new(BatchOptions::default());
            let has_room = |batch: &BatchBuilder, value: &[u8]| {
                (batch.count() as usize) < MAX_RECORDS_PER_BATCH
                    && !is_too_large(batch.estimated_size() + RECORD_OVERHEAD + value.len())
            };
            while let Some(value) = values.next_if(|value| batch.is_empty() || has_room(&batch, value)) {
                batch.append(self.wall.as_millis(), None, Some(&value), []);
            }
            let count = batch.count() as usize;
            self.propose_batch(batch.finish(), count);
        }
        for record in records {
            self.image.apply(record);
            self.emit_event(record);
        }
    }
}

/// Fails if the records are too large for one batch. Apache Kafka returns the same error code.
pub(super) fn check_size(records: &[MetadataRecord]) -> Result<(), ApiError> {
    let bytes = BATCH_HEADER + records.iter().map(|record| RECORD_OVERHEAD + record.encode().len()).sum::<usize>();
    if is_too_large(bytes) {
        let message = format!(
            "The request needs {bytes} bytes of metadata records, but the limit is {MAX_BATCH_BYTES}. Split it into \
             smaller requests."
        );
        return Err((ErrorCode::UnknownServerError, message));
    }
    Ok(())
}

fn is_too_large(batch_bytes: usize) -> bool {
    batch_bytes > MAX_BATCH_BYTES as usize
}

pub(super) fn too_many_records() -> ApiError {
    (ErrorCode::PolicyViolation, "Unable to perform excessively large batch operation.".to_owned())
}
