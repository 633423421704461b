//! Converts message sets of old clients to record batches, as Apache Kafka 3.9 did. Kafka 4 no longer accepts them.

use bytes::Bytes;
use shore_base::WallTime;
use shore_wire::batch::{self, BatchBuilder, BatchError, BatchOptions};
use shore_wire::compress::MAX_DECOMPRESSED;
use shore_wire::error::ErrorCode;
use shore_wire::message_set::{MessageSet, messages};

use super::records::{CheckedRecords, RejectedRecords, SentTimestampType};
use super::{target_codec, too_large, unreadable_error};
use crate::append::AppendError;
use crate::config::LogConfig;

/// Checks a message set and converts all of its messages to one batch, with new offsets. The batch keeps the codec of
/// the messages unless the topic's `compression.type` sets another.
pub(super) fn convert(
    config: &LogConfig,
    records: &[u8],
    partition: &str,
    now: WallTime,
) -> Result<(Bytes, CheckedRecords), AppendError> {
    let reject = |error: BatchError| message_error(&error, partition);
    for message in messages(records) {
        let size = message.map_err(reject)?.size();
        if size as u64 > u64::from(config.max_message_bytes) {
            return Err(too_large(size as u32, partition, config.max_message_bytes));
        }
    }
    let set = MessageSet::open(records, MAX_DECOMPRESSED).map_err(reject)?;
    let (codec, level) = target_codec(config.compression, set.codec);
    let mut batch = BatchBuilder::new(BatchOptions { codec, level, ..BatchOptions::default() });
    let mut checked = CheckedRecords { count: 0, max_timestamp: -1, has_consecutive_offsets: true, marker: None };
    let mut rejected = RejectedRecords::default();
    let sent_type = SentTimestampType::new(set.timestamp_type, false);
    for record in set.records() {
        let record = record.map_err(reject)?;
        rejected.check(config, &record, checked.count, sent_type, partition, now);
        if !set.is_compressed() && !rejected.errors.is_empty() {
            // Kafka treats each uncompressed message as a separate batch and stops at the first invalid one.
            break;
        }
        if record.timestamp < -1 {
            let message = format!("Invalid negative timestamp {} in topic partition {partition}", record.timestamp);
            return Err(AppendError::new(ErrorCode::UnknownServerError, message));
        }
        batch.append(record.timestamp, record.key, record.value, []);
        checked.max_timestamp = checked.max_timestamp.max(record.timestamp);
        checked.count += 1;
    }
    rejected.finish()?;
    Ok((batch.finish(), checked))
}

/// The error for messages that cannot be read. Damaged messages get CORRUPT_MESSAGE, whereas damaged batches get
/// INVALID_RECORD.
fn message_error(error: &BatchError, partition: &str) -> AppendError {
    let mut result = unreadable_error(error, partition);
    result.code = match error {
        BatchError::Crc { .. } | BatchError::BadLength { .. } => ErrorCode::CorruptMessage,
        // A record batch within a message set gets INVALID_RECORD, an unknown format CORRUPT_MESSAGE.
        BatchError::Magic { magic } if *magic != batch::MAGIC => ErrorCode::CorruptMessage,
        _ => result.code,
    };
    result
}
