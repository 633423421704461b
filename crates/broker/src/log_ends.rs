//! The log ends that a broker reports for its leaderless partitions, so that the controller can elect the most complete
//! replica (`controller/best_replica.rs`).
//!
//! Kafka's protocol has no message for this. The report is a tagged field of BrokerHeartbeat, which Apache Kafka skips.

use std::collections::BTreeMap;

use shore_wire::codec::{DecodeError, Reader, Writer};
use shore_wire::messages::{TaggedField, TaggedFields};

use crate::replica::PartitionId;

pub(crate) type LogEnds = BTreeMap<PartitionId, LogEnd>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LogEnd {
    /// The partition's current leader epoch. It has no leader, so the log cannot change during this epoch.
    pub leader_epoch: i32,
    /// The leader epoch of the last record, or -1 if the log has no records.
    pub last_epoch: i32,
    pub offset: i64,
    /// The log knows that it has lost the batches from `offset` on. As the leader, it does not use their offsets again.
    pub has_lost_end: bool,
    pub is_damaged: bool,
}

/// Apache Kafka numbers its tags from 0.
const TAG: u32 = 10_000;

pub(crate) fn encode(ends: &LogEnds) -> TaggedFields {
    let mut writer = Writer::new();
    for (id, end) in ends {
        writer.uuid(id.topic);
        writer.i32(id.partition);
        writer.i32(end.leader_epoch);
        writer.i32(end.last_epoch);
        writer.i64(end.offset);
        writer.bool(end.has_lost_end);
        writer.bool(end.is_damaged);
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
        has_lost_end: reader.bool()?,
        is_damaged: reader.bool()?,
    };
    Ok((id, end))
}
