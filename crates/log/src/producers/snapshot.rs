//! The `.snapshot` files, which hold the state of the producers at an offset.

use std::sync::Arc;

use bytes::{BufMut, Bytes, BytesMut};
use shore_wire::checksum::crc32c;

use super::{BatchMetadata, ProducerEntry, ProducerStates};

const SNAPSHOT_VERSION: i16 = 1;
const SNAPSHOT_ENTRY_LEN: usize = 46;

impl ProducerStates {
    /// Encodes the `.snapshot` file: version, CRC-32C of the rest, and one entry per producer.
    pub fn encode(&self) -> Bytes {
        let mut body = BytesMut::with_capacity(4 + self.entries.len() * SNAPSHOT_ENTRY_LEN);
        body.put_i32(self.entries.len() as i32);
        for (&id, entry) in self.entries.iter() {
            let last = entry.last_batch();
            body.put_i64(id);
            body.put_i16(entry.epoch);
            body.put_i32(entry.last_sequence());
            body.put_i64(last.map_or(-1, |batch| batch.last_offset));
            body.put_i32(last.map_or(0, |batch| batch.offset_delta));
            body.put_i64(entry.last_timestamp);
            body.put_i32(entry.coordinator_epoch);
            body.put_i64(entry.transaction_start.unwrap_or(-1));
        }
        let mut file = BytesMut::with_capacity(6 + body.len());
        file.put_i16(SNAPSHOT_VERSION);
        file.put_u32(crc32c(&body));
        file.extend_from_slice(&body);
        file.freeze()
    }

    /// Returns `None` if the file is damaged or has an unknown version.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (head, body) = bytes.split_at_checked(6)?;
        let version = i16::from_be_bytes(head[..2].try_into().ok()?);
        let crc = u32::from_be_bytes(head[2..].try_into().ok()?);
        if version != SNAPSHOT_VERSION || crc32c(body) != crc {
            return None;
        }
        let (count, entries) = body.split_at_checked(4)?;
        let count = u32::from_be_bytes(count.try_into().ok()?) as usize;
        if entries.len() != count.checked_mul(SNAPSHOT_ENTRY_LEN)? {
            return None;
        }
        let mut states = Self::default();
        let map = Arc::make_mut(&mut states.entries);
        for bytes in entries.as_chunks::<SNAPSHOT_ENTRY_LEN>().0 {
            let (id, entry) = decode_entry(bytes)?;
            if let Some(start) = entry.transaction_start {
                states.open.insert(start, id);
            }
            map.insert(id, entry);
        }
        Some(states)
    }
}

fn decode_entry(bytes: &[u8]) -> Option<(i64, ProducerEntry)> {
    let i32_at = |at: usize| Some(i32::from_be_bytes(bytes.get(at..at + 4)?.try_into().ok()?));
    let i64_at = |at: usize| Some(i64::from_be_bytes(bytes.get(at..at + 8)?.try_into().ok()?));
    let epoch = i16::from_be_bytes(bytes.get(8..10)?.try_into().ok()?);
    let mut entry = ProducerEntry::new(epoch);
    entry.last_timestamp = i64_at(26)?;
    entry.coordinator_epoch = i32_at(34)?;
    entry.transaction_start = Some(i64_at(38)?).filter(|&start| start >= 0);
    let last_offset = i64_at(14)?;
    if last_offset >= 0 {
        let last_sequence = i32_at(10)?;
        let offset_delta = i32_at(22)?;
        entry.add(BatchMetadata { last_sequence, last_offset, offset_delta, timestamp: entry.last_timestamp });
    }
    Some((i64_at(0)?, entry))
}
