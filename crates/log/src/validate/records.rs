//! Checks the records of a batch: their keys and their timestamps.

use shore_base::WallTime;
use shore_wire::batch::{BatchView, Record, RecordSummary, TimestampType};
use shore_wire::compress::{Codec, max_decompressed_size};
use shore_wire::error::ErrorCode;

use super::stored::parse_marker;
use super::{target_codec, unreadable_error};
use crate::append::{AppendError, RecordError};
use crate::config::LogConfig;
use crate::producers::EndMarker;

/// The result of checking the records of a batch.
pub(super) struct CheckedRecords {
    pub count: i32,
    pub max_timestamp: i64,
    /// Whether the offset deltas are 0, 1, 2 and so on.
    pub has_consecutive_offsets: bool,
    pub marker: Option<EndMarker>,
}

/// The timestamp type that the producer set in its batch.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SentTimestampType {
    CreateTime,
    /// Invalid, because only brokers may set it. `stays_compressed` affects the error message.
    LogAppendTime {
        stays_compressed: bool,
    },
}

impl SentTimestampType {
    pub fn new(timestamp_type: TimestampType, stays_compressed: bool) -> Self {
        match timestamp_type {
            TimestampType::CreateTime => Self::CreateTime,
            TimestampType::LogAppendTime => Self::LogAppendTime { stays_compressed },
        }
    }
}

/// Collects the errors of all rejected records of a batch.
#[derive(Default)]
pub(super) struct RejectedRecords {
    pub errors: Vec<RecordError>,
    /// At least one record was rejected because of its timestamp.
    has_bad_timestamp: bool,
}

/// Checks each record of a batch, unless a summary shows that all are valid.
pub(super) fn check_records(
    config: &LogConfig,
    view: &BatchView<'_>,
    partition: &str,
    now: WallTime,
) -> Result<CheckedRecords, AppendError> {
    let stays_compressed =
        |codec: &Codec| *codec != Codec::None && target_codec(config.compression, *codec).0 == *codec;
    let sent_type = SentTimestampType::new(view.timestamp_type(), view.codec().as_ref().is_some_and(stays_compressed));
    let max_size = max_decompressed_size(view.payload().len());
    let records = view.records(max_size).map_err(|error| unreadable_error(&error, partition))?;
    if sent_type == SentTimestampType::CreateTime
        && !view.is_control()
        && let Some(summary) = records.summarize()
        && is_acceptable(config, &summary, now)
    {
        let RecordSummary { max_timestamp, has_consecutive_offsets, .. } = summary;
        return Ok(CheckedRecords { count: records.count(), max_timestamp, has_consecutive_offsets, marker: None });
    }
    // The summary is not sufficient to accept the batch, so check each record.
    let mut checked = CheckedRecords { count: 0, max_timestamp: -1, has_consecutive_offsets: true, marker: None };
    let mut rejected = RejectedRecords::default();
    for record in &records {
        let record = record.map_err(|error| unreadable_error(&error, partition))?;
        rejected.check(config, &record, checked.count, sent_type, partition, now);
        if view.is_control() && checked.count == 0 {
            checked.marker = parse_marker(&record);
        }
        checked.has_consecutive_offsets &= record.offset_delta == checked.count;
        checked.max_timestamp = checked.max_timestamp.max(record.timestamp);
        checked.count += 1;
    }
    rejected.finish()?;
    Ok(checked)
}

/// Whether the summary proves that all records are valid.
fn is_acceptable(config: &LogConfig, summary: &RecordSummary, now: WallTime) -> bool {
    let in_range = |timestamp| is_in_range(config, timestamp, now);
    (summary.all_have_keys || !config.cleanup_policy.compact)
        && (config.timestamp_type == TimestampType::LogAppendTime
            || summary.min_timestamp == i64::MAX
            || in_range(summary.min_timestamp) && in_range(summary.max_timestamp))
}

/// Whether a timestamp of a producer is within the limits of the topic.
fn is_in_range(config: &LogConfig, timestamp: i64, now: WallTime) -> bool {
    let age = now.as_millis().saturating_sub(timestamp);
    age <= config.timestamp_before_max_ms && age.saturating_neg() <= config.timestamp_after_max_ms
}

impl RejectedRecords {
    #[inline]
    pub fn check(
        &mut self,
        config: &LogConfig,
        record: &Record<'_>,
        index: i32,
        sent_type: SentTimestampType,
        partition: &str,
        now: WallTime,
    ) {
        if config.cleanup_policy.compact && record.key.is_none() {
            let message = format!("Compacted topic cannot accept message without key in topic partition {partition}");
            self.errors.push(RecordError { index, message });
        } else if let Some(message) = check_timestamp(config, record, sent_type, now) {
            self.has_bad_timestamp = true;
            self.errors.push(RecordError { index, message });
        }
    }

    pub fn finish(self) -> Result<(), AppendError> {
        let Self { errors, has_bad_timestamp } = self;
        if errors.is_empty() {
            return Ok(());
        }
        let (code, message) = if has_bad_timestamp {
            (ErrorCode::InvalidTimestamp, "One or more records have been rejected due to invalid timestamp".to_owned())
        } else {
            let shown: Vec<String> = errors.iter().take(3).map(RecordError::to_string).collect();
            let message = format!(
                "One or more records have been rejected due to {} record errors in total, and only showing the first three errors at most: [{}]",
                errors.len(),
                shown.join(", ")
            );
            (ErrorCode::InvalidRecord, message)
        };
        Err(AppendError { code, message, records: errors })
    }
}

/// Returns an error message if the timestamp of a record is invalid.
fn check_timestamp(
    config: &LogConfig,
    record: &Record<'_>,
    sent_type: SentTimestampType,
    now: WallTime,
) -> Option<String> {
    let timestamp = record.timestamp;
    if config.timestamp_type == TimestampType::CreateTime && timestamp != -1 {
        return (!is_in_range(config, timestamp, now)).then(|| {
            let now = now.as_millis();
            format!(
                "Timestamp {timestamp} of message with offset {} is out of range. The timestamp should be within [{}, {}]",
                record.offset,
                now.wrapping_sub(config.timestamp_before_max_ms),
                now.wrapping_add(config.timestamp_after_max_ms)
            )
        });
    }
    let SentTimestampType::LogAppendTime { stays_compressed } = sent_type else { return None };
    // Kafka's message contains the Java class of the record. If a batch stays compressed, Kafka does not read keys and
    // values.
    let (class, null_size) = if stays_compressed { ("PartialDefaultRecord", -1) } else { ("DefaultRecord", 0) };
    let size = |bytes: Option<&[u8]>| bytes.map_or(null_size, |bytes| bytes.len() as i64);
    Some(format!(
        "Invalid timestamp type in message {class}(offset={}, timestamp={timestamp}, key={} bytes, value={} bytes). \
         Producer should not set timestamp type to LogAppendTime.",
        record.offset,
        size(record.key),
        size(record.value)
    ))
}
