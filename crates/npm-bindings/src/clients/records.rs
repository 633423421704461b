//! The format in which records cross between JavaScript and wasm. `packages/npm/src/kafka/records.ts` is the other side.
//!
//! Numbers are little-endian. Byte strings have a length prefix, which is -1 for null.

use std::collections::BTreeMap;

use bytes::{Buf, BufMut, Bytes};
use shore_client::{ConsumedRecord, Record, Records};

/// Reads the records of a `send`, by partition. A record without a timestamp gets `now`, in milliseconds since 1970.
pub fn decode(buffer: Vec<u8>, now: i64) -> BTreeMap<i32, Vec<Record>> {
    let mut buffer = Bytes::from(buffer);
    let mut partitions: BTreeMap<i32, Vec<Record>> = BTreeMap::new();
    while !buffer.is_empty() {
        let partition = buffer.get_i32_le();
        let timestamp = buffer.get_f64_le();
        partitions.entry(partition).or_default().push(Record {
            partition: Some(partition),
            timestamp: if timestamp.is_nan() { now } else { timestamp as i64 },
            key: get_bytes(&mut buffer),
            value: get_bytes(&mut buffer),
            headers: (0..buffer.get_u32_le())
                .map(|_| {
                    let name = get_bytes(&mut buffer).unwrap_or_default();
                    (String::from_utf8_lossy(&name).into_owned(), get_bytes(&mut buffer))
                })
                .collect(),
        });
    }
    partitions
}

fn get_bytes(buffer: &mut Bytes) -> Option<Bytes> {
    let len = usize::try_from(buffer.get_i32_le()).ok()?;
    Some(buffer.split_to(len))
}

/// Appends the records of a partition. `position` is the offset after them.
pub fn encode(buffer: &mut Vec<u8>, Records { tp, records }: &Records, position: i64, high_watermark: i64) {
    let len = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len);
    buffer.reserve(records.iter().map(|record| 40 + len(&record.key) + len(&record.value)).sum());
    put_bytes(buffer, Some(tp.topic.as_bytes()));
    buffer.put_i32_le(tp.partition);
    buffer.put_f64_le(position as f64);
    buffer.put_f64_le(high_watermark as f64);
    buffer.put_u32_le(records.len() as u32);
    for batch in records.chunk_by(|one, next| one.batch_header.as_ptr() == next.batch_header.as_ptr()) {
        buffer.put_slice(&batch[0].batch_header);
        buffer.put_u32_le(batch.len() as u32);
        for record in batch {
            put_record(buffer, record);
        }
    }
}

fn put_record(buffer: &mut Vec<u8>, record: &ConsumedRecord) {
    buffer.put_f64_le(record.offset as f64);
    buffer.put_f64_le(record.timestamp as f64);
    put_bytes(buffer, record.key.as_deref());
    put_bytes(buffer, record.value.as_deref());
    buffer.put_u32_le(record.headers.len() as u32);
    for (name, value) in &record.headers {
        put_bytes(buffer, Some(name.as_bytes()));
        put_bytes(buffer, value.as_deref());
    }
}

fn put_bytes(buffer: &mut Vec<u8>, bytes: Option<&[u8]>) {
    match bytes {
        Some(bytes) => {
            buffer.put_i32_le(bytes.len() as i32);
            buffer.put_slice(bytes);
        }
        None => buffer.put_i32_le(-1),
    }
}
