//! Reads batches that another replica has accepted before, or that are on the disk.

use shore_wire::batch::{self, BatchError, BatchView, ControlKind, Record};
use shore_wire::compress::MAX_DECOMPRESSED;
use shore_wire::error::ErrorCode;

use super::header_of;
use crate::append::AppendError;
use crate::header::BatchHeader;
use crate::producers::EndMarker;

/// Checks the batches that a follower fetched from its leader. They must be undamaged and in order, beginning at or
/// after `end_offset`.
pub(crate) fn check_replica_batches(
    records: &[u8],
    end_offset: i64,
) -> Result<Vec<(BatchHeader, Option<EndMarker>)>, AppendError> {
    let mut batches = Vec::new();
    let mut next = end_offset;
    for view in batch::batches(records) {
        let view = match view {
            Ok(view) => view,
            // The last batch of a fetch may be truncated.
            Err(BatchError::Torn { .. }) => break,
            Err(error) => return Err(AppendError::new(ErrorCode::CorruptMessage, error.to_string())),
        };
        let Some(batch) = read_stored_batch(view.bytes(), next) else {
            return Err(AppendError::new(
                ErrorCode::CorruptMessage,
                format!("Batch at offset {} is corrupt or not above offset {next}", view.base_offset()),
            ));
        };
        next = batch.0.last_offset + 1;
        batches.push(batch);
    }
    Ok(batches)
}

/// Reads a batch from the disk or from another replica. Returns `None` if it is damaged or begins below `min_offset`.
pub(crate) fn read_stored_batch(bytes: &[u8], min_offset: i64) -> Option<(BatchHeader, Option<EndMarker>)> {
    let view = BatchView::parse(bytes).ok()?;
    let header = header_of(view.bytes())?;
    if header.base_offset < min_offset || !view.crc_matches() {
        return None;
    }
    let marker = if header.is_control() { read_marker(&view) } else { None };
    Some((header, marker))
}

/// Returns offset and timestamp of the first record with at least this timestamp and offset.
pub(crate) fn find_record_in_batch(
    bytes: &[u8],
    timestamp: i64,
    offset: i64,
) -> Result<Option<(i64, i64)>, BatchError> {
    for record in &BatchView::parse(bytes)?.records(MAX_DECOMPRESSED)? {
        let record = record?;
        if record.timestamp >= timestamp && record.offset >= offset {
            return Ok(Some((record.offset, record.timestamp)));
        }
    }
    Ok(None)
}

/// Returns the marker of a control batch, or `None` if it has another type of control record.
pub(crate) fn read_marker(view: &BatchView<'_>) -> Option<EndMarker> {
    let records = view.records(MAX_DECOMPRESSED).ok()?;
    parse_marker(&records.iter().next()?.ok()?)
}

/// Parses a control record that ends a transaction. Its value consists of a version and the epoch of the coordinator.
pub(super) fn parse_marker(record: &Record<'_>) -> Option<EndMarker> {
    let commit = match ControlKind::of(record)? {
        ControlKind::Commit => true,
        ControlKind::Abort => false,
        _ => return None,
    };
    let coordinator_epoch = i32::from_be_bytes(record.value?.get(2..6)?.try_into().ok()?);
    Some(EndMarker { commit, coordinator_epoch })
}
