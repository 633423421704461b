//! The log ends that a broker reports for its leaderless partitions, so that the controller can elect the most complete
//! replica (`controller/best_replica.rs`).
//!
//! Kafka's protocol has no message for this. The report is a tagged field of BrokerHeartbeat, which Apache Kafka skips.

use std::collections::BTreeMap;

use shore_wire::codec::{DecodeError, Reader, Writer};
use shore_wire::messages::{TaggedField, TaggedFields};

use crate::replica::PartitionId;

pub(crate) type LogEnds = BTreeMap<PartitionId, LogEnd>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LogEnd {
    /// The partition's current leader epoch. The partition has no leader, so the log cannot change during this epoch.
    pub leader_epoch: i32,
    /// The leader epoch of the last record, or -1 if the log has no records.
    pub last_epoch: i32,
    pub offset: i64,
    /// The log may have lost committed records that its followers would then truncate.
    pub is_incomplete: bool,
    /// The log is known to have lost the batches from `offset` on. If this replica leads, it does not reuse their
    /// offsets.
    pub has_lost_end: bool,
    pub is_damaged: bool,
    /// The leader epochs that begin at or after the replica's high watermark, with their start offsets.
    pub uncommitted_epochs: Vec<(i32, i64)>,
}

impl LogEnd {
    /// Whether this log has begun a later epoch at an offset where `other` still has records of an earlier one.
    pub fn diverges_from(&self, other: &LogEnd) -> bool {
        let overlaps = |&(epoch, start): &(i32, i64)| epoch > other.last_epoch && start < other.offset;
        other.last_epoch >= 0 && self.uncommitted_epochs.iter().any(overlaps)
    }
}

/// The tag of the report. It is far above Apache Kafka's tags, which are numbered from 0.
const TAG: u32 = 10_000;

pub(crate) fn encode(ends: &LogEnds) -> TaggedFields {
    let mut writer = Writer::new();
    for (id, end) in ends {
        writer.uuid(id.topic);
        writer.i32(id.partition);
        writer.i32(end.leader_epoch);
        writer.i32(end.last_epoch);
        writer.i64(end.offset);
        writer.bool(end.is_incomplete);
        writer.bool(end.has_lost_end);
        writer.bool(end.is_damaged);
        writer.i32(end.uncommitted_epochs.len() as i32);
        for &(epoch, start) in &end.uncommitted_epochs {
            writer.i32(epoch);
            writer.i64(start);
        }
    }
    TaggedFields::from_sorted(vec![TaggedField::new(TAG, writer.into_bytes())]).expect("one field is sorted")
}

/// Returns `None` if the heartbeat has no valid report, as with a broker of Apache Kafka.
pub(crate) fn decode(fields: &TaggedFields) -> Option<LogEnds> {
    let mut reader = Reader::new(fields.iter().find(|field| field.tag() == TAG)?.data());
    std::iter::from_fn(|| (!reader.is_empty()).then(|| read_entry(&mut reader).ok())).collect()
}

fn read_entry(reader: &mut Reader<'_>) -> Result<(PartitionId, LogEnd), DecodeError> {
    let id = PartitionId { topic: reader.uuid()?, partition: reader.i32()? };
    let end = LogEnd {
        leader_epoch: reader.i32()?,
        last_epoch: reader.i32()?,
        offset: reader.i64()?,
        is_incomplete: reader.bool()?,
        has_lost_end: reader.bool()?,
        is_damaged: reader.bool()?,
        uncommitted_epochs: read_epochs(reader)?,
    };
    Ok((id, end))
}

fn read_epochs(reader: &mut Reader<'_>) -> Result<Vec<(i32, i64)>, DecodeError> {
    let count = reader.i32()?;
    (0..count).map(|_| Ok((reader.i32()?, reader.i64()?))).collect()
}
