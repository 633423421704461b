//! Checks batches by Kafka's rules before they are appended, and converts them if necessary.

mod messages;
mod records;
mod stored;

use bytes::Bytes;
use shore_base::WallTime;
use shore_wire::batch::{self, BatchBuilder, BatchError, BatchOptions, BatchView, TimestampType};
use shore_wire::compress::{Codec, MAX_DECOMPRESSED};
use shore_wire::error::ErrorCode;
use shore_wire::message_set;

use crate::append::AppendError;
use crate::config::{Compression, LogConfig};
use crate::header::BatchHeader;
use crate::log::Log;
use crate::producers::EndMarker;
use records::{CheckedRecords, check_records};

pub(crate) use stored::{check_replica_batches, find_record_in_batch, read_marker, read_stored_batch};

/// A valid batch that a leader can append.
pub(crate) struct ValidBatch<'a> {
    pub bytes: BatchBytes<'a>,
    /// The header that the batch will have in the log.
    pub header: BatchHeader,
    pub change: Change,
    pub marker: Option<EndMarker>,
    /// The timestamp that the broker gives to the records, or -1 if they keep their own.
    pub log_append_time: i64,
}

pub(crate) enum BatchBytes<'a> {
    /// The batch as the producer sent it.
    Original(&'a [u8]),
    /// The batch after recompression or format conversion.
    Rebuilt(Bytes),
}

impl std::ops::Deref for BatchBytes<'_> {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        match self {
            Self::Original(bytes) => bytes,
            Self::Rebuilt(bytes) => bytes,
        }
    }
}

/// A change to the log's copy of a batch, in addition to base offset and leader epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    None,
    MaxTimestamp,
    LogAppendTime,
}

impl Change {
    /// Changes the copy. Updates the CRC if necessary.
    pub fn apply(self, copy: &mut [u8], header: &BatchHeader) {
        batch::patch(copy, header.base_offset, header.leader_epoch);
        match self {
            Self::None => {}
            Self::MaxTimestamp => batch::set_max_timestamp(copy, header.max_timestamp),
            Self::LogAppendTime => batch::set_log_append_time(copy, header.max_timestamp),
        }
    }
}

/// Checks the batch of a request to a leader and prepares it for the log.
pub(crate) fn check_leader_batch<'a>(
    log: &Log,
    records: &'a [u8],
    leader_epoch: i32,
    from_client: bool,
    now: WallTime,
) -> Result<ValidBatch<'a>, AppendError> {
    let partition = log.dir.base_name();
    if from_client && let Some(0 | 1) = message_set::first_magic(records) {
        let (batch, checked) = messages::convert(&log.config, records, partition, now)?;
        return prepare(log, BatchBytes::Rebuilt(batch), checked, leader_epoch, now);
    }
    let view = single_batch(records, partition)?;
    check_header(&log.config, &view, from_client, partition)?;
    let checked = check_records(&log.config, &view, partition, now)?;

    let unknown = || unreadable_error(&BatchError::UnknownCodec { id: view.attributes() & 0x07 }, partition);
    let source = view.codec().ok_or_else(unknown)?;
    let (target, level) = target_codec(log.config.compression, source);
    let is_newly_compressed = source == Codec::None && target != Codec::None;
    if is_newly_compressed && view.payload().len() > MAX_DECOMPRESSED {
        // The cleaner could not decompress it again.
        return Err(too_large(view.size() as u32, partition, MAX_DECOMPRESSED as u32));
    }
    // Some old clients write wrong offsets into compressed batches. Rebuilding the batch corrects them.
    let rebuild =
        (source != target && !view.is_control()) || (source != Codec::None && !checked.has_consecutive_offsets);
    let bytes = if rebuild {
        BatchBytes::Rebuilt(rebuild_batch(&view, target, level).map_err(|error| unreadable_error(&error, partition))?)
    } else {
        BatchBytes::Original(view.bytes())
    };
    prepare(log, bytes, checked, leader_epoch, now)
}

/// Assigns the offsets of a valid batch and determines the changes to the log's copy.
fn prepare<'a>(
    log: &Log,
    bytes: BatchBytes<'a>,
    checked: CheckedRecords,
    leader_epoch: i32,
    now: WallTime,
) -> Result<ValidBatch<'a>, AppendError> {
    let partition = log.dir.base_name();
    let mut header = header_of(&bytes).ok_or_else(|| corrupt(partition))?;
    if matches!(bytes, BatchBytes::Rebuilt(_)) && header.size > log.config.max_message_bytes {
        return Err(too_large(header.size, partition, log.config.max_message_bytes));
    }
    let is_log_append_time = log.config.timestamp_type == TimestampType::LogAppendTime;
    let max_timestamp = if is_log_append_time { now.as_millis() } else { checked.max_timestamp };
    let change = if is_log_append_time {
        Change::LogAppendTime
    } else if header.max_timestamp != max_timestamp || header.has_log_append_time() {
        Change::MaxTimestamp
    } else {
        Change::None
    };
    header.leader_epoch = leader_epoch;
    header.base_offset = log.end_offset;
    header.last_offset = log.end_offset + i64::from(checked.count) - 1;
    header.max_timestamp = max_timestamp;
    header.set_log_append_time(is_log_append_time);
    let log_append_time = if is_log_append_time { now.as_millis() } else { -1 };
    Ok(ValidBatch { bytes, header, change, marker: checked.marker, log_append_time })
}

/// Returns the only batch of a request. Like Kafka, ignores invalid bytes after it.
fn single_batch<'a>(records: &'a [u8], partition: &str) -> Result<BatchView<'a>, AppendError> {
    let invalid = |message: String| AppendError::new(ErrorCode::InvalidRecord, message);
    let mut batches = batch::batches(records);
    let first = match batches.next() {
        Some(Ok(view)) => view,
        None | Some(Err(BatchError::Torn { .. })) => return Err(invalid("Record batch has no batches at all".into())),
        Some(Err(BatchError::Magic { magic: magic @ 0..=1 })) => {
            return Err(invalid(format!("Magic {magic} in topic partition {partition} where only 2 is taken")));
        }
        Some(Err(_)) => return Err(corrupt(partition)),
    };
    match batches.next() {
        Some(Ok(_)) => Err(invalid("Compressed outer record has more than one batch".into())),
        _ => Ok(first),
    }
}

fn check_header(
    config: &LogConfig,
    view: &BatchView<'_>,
    from_client: bool,
    partition: &str,
) -> Result<(), AppendError> {
    let invalid = |message: String| Err(AppendError::new(ErrorCode::InvalidRecord, message));
    if from_client && view.base_offset() != 0 {
        return invalid(format!(
            "The baseOffset of the record batch in the append to {partition} should be 0, but it is {}",
            view.base_offset()
        ));
    }
    if view.size() as u64 > u64::from(config.max_message_bytes) {
        return Err(too_large(view.size() as u32, partition, config.max_message_bytes));
    }
    if !view.crc_matches() {
        return Err(AppendError::new(
            ErrorCode::CorruptMessage,
            format!("Record is corrupt (stored crc = {}) in topic partition {partition}.", view.crc()),
        ));
    }
    if !from_client {
        return Ok(());
    }
    let delta = view.last_offset_delta();
    let count = view.count();
    if delta < 0 {
        return invalid(format!("Batch has an invalid offset range: [0, {delta}] in topic partition {partition}"));
    }
    if count <= 0 {
        return invalid(format!("Invalid reported count for record batch: {count} in topic partition {partition}"));
    }
    if i64::from(delta) + 1 != i64::from(count) {
        return invalid(format!(
            "Inconsistent batch offset range [0, {delta}] and count of records {count} in topic partition {partition}"
        ));
    }
    if view.is_control() {
        return invalid(format!("Clients are not allowed to write control records in topic partition {partition}"));
    }
    if view.producer_id() >= 0 && view.base_sequence() < 0 {
        return invalid(format!(
            "Invalid sequence number {} in record batch with producerId {} in topic partition {partition}",
            view.base_sequence(),
            view.producer_id()
        ));
    }
    Ok(())
}

/// Returns the codec and the compression level with which a batch is stored.
fn target_codec(compression: Compression, source: Codec) -> (Codec, Option<i32>) {
    match compression {
        Compression::Producer => (source, None),
        Compression::Uncompressed => (Codec::None, None),
        Compression::Gzip { level } => (Codec::Gzip, Some(level)),
        Compression::Snappy => (Codec::Snappy, None),
        Compression::Lz4 { level } => (Codec::Lz4, Some(level)),
        Compression::Zstd { level } => (Codec::Zstd, Some(level)),
    }
}

/// Rebuilds the batch with another codec and consecutive offsets.
fn rebuild_batch(view: &BatchView<'_>, codec: Codec, level: Option<i32>) -> Result<Bytes, BatchError> {
    let mut builder = BatchBuilder::new(BatchOptions {
        codec,
        level,
        producer_id: view.producer_id(),
        producer_epoch: view.producer_epoch(),
        base_sequence: view.base_sequence(),
        transactional: view.is_transactional(),
        control: view.is_control(),
        ..BatchOptions::default()
    });
    for record in &view.records(MAX_DECOMPRESSED)? {
        let record = record?;
        builder.append(record.timestamp, record.key, record.value, record.headers);
    }
    Ok(builder.finish())
}

fn header_of(bytes: &[u8]) -> Option<BatchHeader> {
    BatchHeader::parse(bytes.first_chunk()?)
}

fn too_large(size: u32, partition: &str, max: u32) -> AppendError {
    AppendError::new(
        ErrorCode::MessageTooLarge,
        format!(
            "The record batch size in the append to {partition} is {size} bytes which exceeds the maximum configured value of {max}."
        ),
    )
}

fn corrupt(partition: &str) -> AppendError {
    AppendError::new(ErrorCode::CorruptMessage, format!("Record is corrupt in topic partition {partition}."))
}

/// The error for records that cannot be read. As in Kafka, unknown codecs and decompression errors are unexpected
/// server errors.
fn unreadable_error(error: &BatchError, partition: &str) -> AppendError {
    let code = match error {
        BatchError::UnknownCodec { .. } | BatchError::Compression(_) => ErrorCode::UnknownServerError,
        _ => ErrorCode::InvalidRecord,
    };
    AppendError::new(code, format!("{error} in topic partition {partition}"))
}
