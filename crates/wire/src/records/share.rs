//! Records of `__share_group_state`: how far a share group has processed a partition.

use std::sync::Arc;

use bytes::Bytes;
use shore_base::Uuid;

use super::group::{TooLong, put_string};
use super::{decode_value, encode_value, read_tag, write_tag};
use crate::codec::{DecodeError, Reader, Writer};

const SNAPSHOT: i16 = 0;
const UPDATE: i16 = 1;

/// A snapshot, which replaces the state of a key, or an update, which is merged into it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareRecord {
    pub key: ShareKey,
    pub is_snapshot: bool,
    /// `None` is a tombstone.
    pub value: Option<ShareState>,
}

/// A partition in a share group. Its text form is the key for FindCoordinator.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ShareKey {
    pub group_id: Arc<str>,
    pub topic_id: Uuid,
    pub partition: i32,
}

/// The value of a record. An update has no state epoch and no timestamps.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShareState {
    pub snapshot_epoch: i32,
    /// The group epoch at the last reset of the state.
    pub state_epoch: i32,
    pub leader_epoch: i32,
    /// The group is done with all earlier records. -1 until a leader has applied `share.auto.offset.reset`.
    pub start_offset: i64,
    /// How many records from the start offset on are acknowledged or archived, or -1.
    pub delivery_complete_count: i32,
    pub create_timestamp: i64,
    pub write_timestamp: i64,
    pub state_batches: Vec<StateBatch>,
}

/// Consecutive offsets with the same state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StateBatch {
    pub first_offset: i64,
    pub last_offset: i64,
    /// One of the constants of this type. Locks are not stored.
    pub delivery_state: i8,
    pub delivery_count: i16,
}

impl StateBatch {
    /// The records will be delivered again.
    pub const AVAILABLE: i8 = 0;
    /// A consumer has accepted the records.
    pub const ACKNOWLEDGED: i8 = 2;
    /// The group has given up on the records.
    pub const ARCHIVED: i8 = 4;
}

impl std::fmt::Display for ShareKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}:{}", self.group_id, self.topic_id, self.partition)
    }
}

impl ShareRecord {
    /// Returns `None` for an unknown record type.
    pub fn decode(key: &[u8], value: Option<&[u8]>) -> Result<Option<Self>, DecodeError> {
        let mut r = Reader::new(key);
        let is_snapshot = match r.i16()? {
            SNAPSHOT => true,
            UPDATE => false,
            _ => return Ok(None),
        };
        let key = ShareKey { group_id: r.string()?.into(), topic_id: r.uuid()?, partition: r.i32()? };
        r.finish()?;
        let value = decode_value(value, |r| ShareState::read(r, is_snapshot))?;
        Ok(Some(Self { key, is_snapshot, value }))
    }

    /// Encodes key and value.
    pub fn encode(&self) -> Result<(Bytes, Option<Bytes>), TooLong> {
        let mut key = Writer::new();
        key.i16(if self.is_snapshot { SNAPSHOT } else { UPDATE });
        put_string(&mut key, "groupId", &self.key.group_id)?;
        key.uuid(self.key.topic_id);
        key.i32(self.key.partition);
        Ok((key.into_bytes(), encode_value(self.value.as_ref(), |value, w| value.write(w, self.is_snapshot))))
    }
}

impl ShareState {
    fn read(r: &mut Reader<'_>, is_snapshot: bool) -> Result<Self, DecodeError> {
        Ok(Self {
            snapshot_epoch: r.i32()?,
            state_epoch: if is_snapshot { r.i32()? } else { 0 },
            leader_epoch: r.i32()?,
            start_offset: r.i64()?,
            create_timestamp: if is_snapshot { r.i64()? } else { 0 },
            write_timestamp: if is_snapshot { r.i64()? } else { 0 },
            state_batches: r.compact_array(|r| {
                let batch = StateBatch {
                    first_offset: r.i64()?,
                    last_offset: r.i64()?,
                    delivery_state: r.i8()?,
                    delivery_count: r.i16()?,
                };
                r.skip_tagged_fields()?;
                Ok(batch)
            })?,
            delivery_complete_count: read_tag(r, Reader::i32)?.unwrap_or(-1),
        })
    }

    fn write(&self, w: &mut Writer, is_snapshot: bool) {
        w.i32(self.snapshot_epoch);
        if is_snapshot {
            w.i32(self.state_epoch);
        }
        w.i32(self.leader_epoch);
        w.i64(self.start_offset);
        if is_snapshot {
            w.i64(self.create_timestamp);
            w.i64(self.write_timestamp);
        }
        w.compact_array(&self.state_batches, |w, batch| {
            w.i64(batch.first_offset);
            w.i64(batch.last_offset);
            w.i8(batch.delivery_state);
            w.i16(batch.delivery_count);
            w.no_tagged_fields();
        });
        write_tag(w, Some(self.delivery_complete_count).filter(|count| *count != -1), Writer::i32);
    }
}
