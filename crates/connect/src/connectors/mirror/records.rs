//! The formats of MirrorMaker's internal topics. Numbers are big-endian, and a string has a length of two bytes.

use bytes::{Buf, BufMut, Bytes};
use shore_client::{ConsumedRecord, TopicPartition};

pub(super) type KeyAndValue = (Bytes, Bytes);

/// The first field in the values of checkpoints and heartbeats.
const VERSION: i16 = 0;

/// The offset of a record in the source, and that of its copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct OffsetPair {
    pub upstream: i64,
    pub downstream: i64,
}

/// A group's committed offset, and its translation for a partition of the target.
#[derive(Clone)]
pub(super) struct Checkpoint {
    pub group: String,
    pub partition: TopicPartition,
    pub offsets: OffsetPair,
    pub metadata: String,
}

/// `partition` is that of the source.
pub(super) fn encode_offset_sync(partition: &TopicPartition, offsets: OffsetPair) -> KeyAndValue {
    (put_partition(Vec::new(), partition).into(), put_offsets(Vec::new(), offsets).into())
}

pub(super) fn decode_offset_sync(record: &ConsumedRecord) -> Option<(TopicPartition, OffsetPair)> {
    Some((get_partition(&mut record.key.as_deref()?)?, get_offsets(&mut record.value.as_deref()?)?))
}

pub(super) fn encode_heartbeat(source: &str, target: &str, millis: i64) -> KeyAndValue {
    let key = put_string(put_string(Vec::new(), source), target);
    (key.into(), [&VERSION.to_be_bytes()[..], &millis.to_be_bytes()].concat().into())
}

impl Checkpoint {
    pub fn encode(&self) -> KeyAndValue {
        let key = put_partition(put_string(Vec::new(), &self.group), &self.partition);
        let value = put_offsets(VERSION.to_be_bytes().to_vec(), self.offsets);
        (key.into(), put_string(value, &self.metadata).into())
    }

    pub fn decode(record: &ConsumedRecord) -> Option<Self> {
        let key = &mut record.key.as_deref()?;
        let value = &mut record.value.as_deref()?.strip_prefix(&VERSION.to_be_bytes())?;
        Some(Self {
            group: get_string(key)?,
            partition: get_partition(key)?,
            offsets: get_offsets(value)?,
            metadata: get_string(value)?,
        })
    }
}

fn put_string(mut bytes: Vec<u8>, text: &str) -> Vec<u8> {
    bytes.put_i16(text.len() as i16);
    bytes.put_slice(text.as_bytes());
    bytes
}

fn put_partition(bytes: Vec<u8>, partition: &TopicPartition) -> Vec<u8> {
    let mut bytes = put_string(bytes, &partition.topic);
    bytes.put_i32(partition.partition);
    bytes
}

fn put_offsets(mut bytes: Vec<u8>, offsets: OffsetPair) -> Vec<u8> {
    bytes.put_i64(offsets.upstream);
    bytes.put_i64(offsets.downstream);
    bytes
}

fn get_string(bytes: &mut &[u8]) -> Option<String> {
    let length = usize::try_from(bytes.try_get_i16().ok()?).ok()?;
    String::from_utf8(bytes.split_off(..length)?.to_vec()).ok()
}

fn get_partition(bytes: &mut &[u8]) -> Option<TopicPartition> {
    Some(TopicPartition::new(get_string(bytes)?, bytes.try_get_i32().ok()?))
}

fn get_offsets(bytes: &mut &[u8]) -> Option<OffsetPair> {
    Some(OffsetPair { upstream: bytes.try_get_i64().ok()?, downstream: bytes.try_get_i64().ok()? })
}
