//! Records of `__consumer_offsets`: committed offsets and groups.
//!
//! A key consists of the record type and its fields, a value of its version and its fields. A null value is a
//! tombstone. [`OffsetCommitValue`] is written as version 4, or as version 1 if the client chose a retention time, and
//! [`GroupMetadataValue`] as version 3. All versions can be read. Records of streams groups
//! are returned as [`GroupRecord::Other`].

use std::sync::Arc;

use bytes::Bytes;
use kafka_wire_core::StrBytes;
use shore_base::Uuid;

use super::modern_group::{GroupKind, ModernRecord};
use super::{read_tag, write_tag};
use crate::codec::{DecodeError, Reader, Writer};

const OFFSET_COMMIT: i16 = 1;
const GROUP_METADATA: i16 = 2;
const OFFSET_COMMIT_VALUE: i16 = 4;
const OFFSET_COMMIT_VALUE_WITH_EXPIRY: i16 = 1;
const GROUP_METADATA_VALUE: i16 = 3;
/// The latest version of both values, and the only flexible one.
const FIRST_FLEXIBLE_VERSION: i16 = 4;

/// The key and value of a record in `__consumer_offsets`. Without a value, it is a tombstone.
#[derive(Clone, Debug, PartialEq)]
pub enum GroupRecord {
    OffsetCommit {
        group: StrBytes,
        topic: StrBytes,
        partition: i32,
        value: Option<OffsetCommitValue>,
    },
    GroupMetadata {
        group: StrBytes,
        value: Option<GroupMetadataValue>,
    },
    Modern {
        kind: GroupKind,
        group: Arc<str>,
        record: ModernRecord,
    },
    /// A record of a group protocol that is not supported.
    Other {
        record_type: i16,
    },
}

/// The value of a committed offset.
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetCommitValue {
    pub offset: i64,
    /// -1 if the client sent none.
    pub leader_epoch: i32,
    pub metadata: StrBytes,
    pub commit_timestamp: i64,
    /// -1 unless the client chose a retention time, which is possible in OffsetCommit versions 2 to 4.
    pub expire_timestamp: i64,
    /// Zero in versions before 4.
    pub topic_id: Uuid,
}

/// The state of a classic group in its latest generation.
#[derive(Clone, Debug, PartialEq)]
pub struct GroupMetadataValue {
    pub protocol_type: StrBytes,
    pub generation: i32,
    pub protocol: Option<StrBytes>,
    pub leader: Option<StrBytes>,
    /// -1 in versions before 2.
    pub current_state_timestamp: i64,
    pub members: Vec<MemberMetadata>,
}

/// A member of a classic group, as the coordinator stores it.
#[derive(Clone, Debug, PartialEq)]
pub struct MemberMetadata {
    pub member_id: StrBytes,
    pub group_instance_id: Option<StrBytes>,
    pub client_id: StrBytes,
    pub client_host: StrBytes,
    /// In milliseconds. -1 in version 0.
    pub rebalance_timeout: i32,
    /// In milliseconds.
    pub session_timeout: i32,
    pub subscription: Bytes,
    pub assignment: Bytes,
}

/// A string is longer than the 32767 bytes that the record format allows. Requests in flexible versions can contain
/// such strings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TooLong {
    /// The name of the string that does not fit.
    pub field: &'static str,
}

impl GroupRecord {
    /// Decodes a record. An unknown record type is not an error.
    pub fn decode(key: &[u8], value: Option<&[u8]>) -> Result<Self, DecodeError> {
        let mut key = Reader::new(key);
        let record_type = key.i16()?;
        let record = match record_type {
            // The oldest brokers wrote type 0, with the same fields.
            0 | OFFSET_COMMIT => Self::OffsetCommit {
                group: key.string()?.into(),
                topic: key.string()?.into(),
                partition: key.i32()?,
                value: value.map(OffsetCommitValue::decode).transpose()?,
            },
            GROUP_METADATA => Self::GroupMetadata {
                group: key.string()?.into(),
                value: value.map(GroupMetadataValue::decode).transpose()?,
            },
            _ => {
                let Some(kind) = GroupKind::of_record_type(record_type) else { return Ok(Self::Other { record_type }) };
                let group = key.string()?.into();
                Self::Modern { kind, group, record: ModernRecord::decode(kind, record_type, &mut key, value)? }
            }
        };
        key.finish()?;
        Ok(record)
    }

    /// Encodes key and value. A value of `None` is a tombstone.
    pub fn encode(&self) -> Result<(Bytes, Option<Bytes>), TooLong> {
        let mut key = Writer::new();
        let value = match self {
            Self::OffsetCommit { group, topic, partition, value } => {
                key.i16(OFFSET_COMMIT);
                put_string(&mut key, "group", group)?;
                put_string(&mut key, "topic", topic)?;
                key.i32(*partition);
                value.as_ref().map(OffsetCommitValue::encode).transpose()?
            }
            Self::GroupMetadata { group, value } => {
                key.i16(GROUP_METADATA);
                put_string(&mut key, "group", group)?;
                value.as_ref().map(GroupMetadataValue::encode).transpose()?
            }
            Self::Modern { kind, group, record } => {
                key.i16(record.record_type(*kind));
                put_string(&mut key, "group", group)?;
                record.encode(*kind, &mut key)?
            }
            Self::Other { record_type } => {
                key.i16(*record_type);
                None
            }
        };
        Ok((key.into_bytes(), value))
    }
}

impl OffsetCommitValue {
    fn encode(&self) -> Result<Bytes, TooLong> {
        let mut out = Writer::with_capacity(48 + self.metadata.len());
        if self.expire_timestamp == -1 {
            out.i16(OFFSET_COMMIT_VALUE);
            out.i64(self.offset);
            out.i32(self.leader_epoch);
            out.compact_string(&self.metadata);
            out.i64(self.commit_timestamp);
            write_tag(&mut out, (self.topic_id != Uuid::ZERO).then_some(self.topic_id), Writer::uuid);
        } else {
            out.i16(OFFSET_COMMIT_VALUE_WITH_EXPIRY);
            out.i64(self.offset);
            put_string(&mut out, "metadata", &self.metadata)?;
            out.i64(self.commit_timestamp);
            out.i64(self.expire_timestamp);
        }
        Ok(out.into_bytes())
    }

    fn decode(value: &[u8]) -> Result<Self, DecodeError> {
        let mut value = Reader::new(value);
        let version = read_version(&mut value)?;
        let mut record = Self {
            offset: value.i64()?,
            leader_epoch: if version >= 3 { value.i32()? } else { -1 },
            metadata: if version >= FIRST_FLEXIBLE_VERSION { value.compact_string()? } else { value.string()? }.into(),
            commit_timestamp: value.i64()?,
            expire_timestamp: if version == 1 { value.i64()? } else { -1 },
            topic_id: Uuid::ZERO,
        };
        if version >= FIRST_FLEXIBLE_VERSION {
            record.topic_id = read_tag(&mut value, Reader::uuid)?.unwrap_or(Uuid::ZERO);
        }
        value.finish()?;
        Ok(record)
    }
}

impl GroupMetadataValue {
    fn encode(&self) -> Result<Bytes, TooLong> {
        let mut out =
            Writer::with_capacity(64 + self.members.iter().map(MemberMetadata::estimated_size).sum::<usize>());
        out.i16(GROUP_METADATA_VALUE);
        put_string(&mut out, "protocolType", &self.protocol_type)?;
        out.i32(self.generation);
        put_nullable_string(&mut out, "protocol", self.protocol.as_deref())?;
        put_nullable_string(&mut out, "leader", self.leader.as_deref())?;
        out.i64(self.current_state_timestamp);
        out.array_len(self.members.len());
        for member in &self.members {
            member.encode(&mut out)?;
        }
        Ok(out.into_bytes())
    }

    fn decode(value: &[u8]) -> Result<Self, DecodeError> {
        let mut value = Reader::new(value);
        let version = read_version(&mut value)?;
        let record = if version >= FIRST_FLEXIBLE_VERSION {
            let record = Self {
                protocol_type: value.compact_string()?.into(),
                generation: value.i32()?,
                protocol: value.compact_nullable_string()?.map(StrBytes::from),
                leader: value.compact_nullable_string()?.map(StrBytes::from),
                current_state_timestamp: value.i64()?,
                members: value.compact_array(MemberMetadata::decode_flexible)?,
            };
            value.skip_tagged_fields()?;
            record
        } else {
            Self {
                protocol_type: value.string()?.into(),
                generation: value.i32()?,
                protocol: value.nullable_string()?.map(StrBytes::from),
                leader: value.nullable_string()?.map(StrBytes::from),
                current_state_timestamp: if version >= 2 { value.i64()? } else { -1 },
                members: value.array(|value| MemberMetadata::decode(value, version))?,
            }
        };
        value.finish()?;
        Ok(record)
    }
}

impl MemberMetadata {
    fn encode(&self, out: &mut Writer) -> Result<(), TooLong> {
        put_string(out, "memberId", &self.member_id)?;
        put_nullable_string(out, "groupInstanceId", self.group_instance_id.as_deref())?;
        put_string(out, "clientId", &self.client_id)?;
        put_string(out, "clientHost", &self.client_host)?;
        out.i32(self.rebalance_timeout);
        out.i32(self.session_timeout);
        out.bytes(&self.subscription);
        out.bytes(&self.assignment);
        Ok(())
    }

    fn decode(value: &mut Reader<'_>, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            member_id: value.string()?.into(),
            group_instance_id: if version >= 3 { value.nullable_string()?.map(StrBytes::from) } else { None },
            client_id: value.string()?.into(),
            client_host: value.string()?.into(),
            rebalance_timeout: if version >= 1 { value.i32()? } else { -1 },
            session_timeout: value.i32()?,
            subscription: Bytes::copy_from_slice(value.bytes()?),
            assignment: Bytes::copy_from_slice(value.bytes()?),
        })
    }

    fn decode_flexible(value: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let member = Self {
            member_id: value.compact_string()?.into(),
            group_instance_id: value.compact_nullable_string()?.map(StrBytes::from),
            client_id: value.compact_string()?.into(),
            client_host: value.compact_string()?.into(),
            rebalance_timeout: value.i32()?,
            session_timeout: value.i32()?,
            subscription: Bytes::copy_from_slice(value.compact_bytes()?),
            assignment: Bytes::copy_from_slice(value.compact_bytes()?),
        };
        value.skip_tagged_fields()?;
        Ok(member)
    }

    /// The approximate encoded size in bytes.
    fn estimated_size(&self) -> usize {
        32 + self.member_id.len()
            + self.group_instance_id.as_ref().map_or(0, StrBytes::len)
            + self.client_id.len()
            + self.client_host.len()
            + self.subscription.len()
            + self.assignment.len()
    }
}

fn read_version(value: &mut Reader<'_>) -> Result<i16, DecodeError> {
    let version = value.i16()?;
    if (0..=FIRST_FLEXIBLE_VERSION).contains(&version) {
        Ok(version)
    } else {
        Err(DecodeError::Invalid { what: "version of a group record", value: i64::from(version) })
    }
}

pub(super) fn put_string(out: &mut Writer, field: &'static str, text: &str) -> Result<(), TooLong> {
    put_nullable_string(out, field, Some(text))
}

fn put_nullable_string(out: &mut Writer, field: &'static str, text: Option<&str>) -> Result<(), TooLong> {
    if text.is_some_and(|text| i16::try_from(text.len()).is_err()) {
        return Err(TooLong { field });
    }
    out.nullable_string(text);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::parse_hex;

    /// Keys and values as Apache Kafka 4.3.1 wrote them to `__consumer_offsets`.
    const KAFKA_RECORDS: &[(&str, &str)] = &[
        // A committed offset with leader epoch, metadata and topic id.
        (
            "0001000a675f35335f313237333700017400000001",
            "0004000000000000000600000003057365656e000001a1fe12c9e5010010b910f252a61442d7962d247d78cb745f",
        ),
        // A committed offset with a retention time.
        ("0001000a675f36305f313237333700017400000000", "000100000000000000050000000001a1fe12c8b5000001a1fe13b315"),
        // A group without a member so far, and a group after its last member left.
        ("00020009675f325f3132373337", "0003000000000000ffffffff000001a1fe12c7f300000000"),
        ("00020009675f325f3132373337", "00030008636f6e73756d657200000002ffffffff000001a1fe12f0c900000000"),
        // A group with one static member.
        (
            "0002000a675f34355f3137393335",
            "00030008636f6e73756d657200000001000572616e67650026692d34613565363435652d386232612d343236662d616563322d\
             346163353439353432663135000001a1fe14cf4e000000010026692d34613565363435652d386232612d343236662d61656332\
             2d346163353439353432663135000169000161000a2f3132372e302e302e310000753000002710000000000000000178",
        ),
    ];

    #[test]
    fn records_match_kafkas_encoding() {
        for (key, value) in KAFKA_RECORDS {
            let key = parse_hex(key);
            let value = parse_hex(value);
            let record = GroupRecord::decode(&key, Some(&value)).expect("Kafka's own record");
            assert_eq!(record.encode(), Ok((key.into(), Some(value.into()))), "{record:?}");
        }
    }

    #[test]
    fn fields_are_read_in_kafkas_order() {
        let (key, value) = KAFKA_RECORDS[4];
        let record = GroupRecord::decode(&parse_hex(key), Some(&parse_hex(value))).expect("Kafka's own record");
        let GroupRecord::GroupMetadata { group, value: Some(value) } = record else { panic!("{record:?}") };
        let member = &value.members[0];
        assert_eq!((&*group, &*value.protocol_type, value.generation), ("g_45_17935", "consumer", 1));
        assert_eq!((value.protocol.as_deref(), value.leader.as_ref()), (Some("range"), Some(&member.member_id)));
        assert_eq!(&*member.member_id, "i-4a5e645e-8b2a-426f-aec2-4ac549542f15");
        assert_eq!((member.group_instance_id.as_deref(), &*member.client_id), (Some("i"), "a"));
        assert_eq!((&*member.client_host, &*member.assignment), ("/127.0.0.1", &b"x"[..]));
        assert_eq!((member.rebalance_timeout, member.session_timeout), (30_000, 10_000));
    }

    #[test]
    fn all_value_versions_are_read() {
        let offset = |key: &str, value: &str| match GroupRecord::decode(&parse_hex(key), Some(&parse_hex(value))) {
            Ok(GroupRecord::OffsetCommit { value: Some(value), .. }) => value,
            other => panic!("{other:?}"),
        };
        let key = "00010001670001740000000a";
        // Versions 0 and 2 have neither expiry nor leader epoch, version 3 has a leader epoch.
        assert_eq!(offset(key, "0000000000000000000700016d0000000000000008").offset, 7);
        assert_eq!(offset(key, "0002000000000000000700016d0000000000000008").commit_timestamp, 8);
        assert_eq!(offset(key, "000300000000000000070000000500016d0000000000000008").leader_epoch, 5);
        // The flexible group value, which Kafka 4.3 can read but does not write.
        let value = parse_hex("000409636f6e73756d657200000001000000000000000000000100");
        let record = GroupRecord::decode(&parse_hex("0002000167"), Some(&value));
        assert!(matches!(record, Ok(GroupRecord::GroupMetadata { value: Some(_), .. })), "{record:?}");
    }

    #[test]
    fn unknown_types_are_accepted_and_malformed_records_rejected() {
        let other = GroupRecord::decode(&parse_hex("0011000167"), Some(b"whatever"));
        assert_eq!(other, Ok(GroupRecord::Other { record_type: 17 }));
        let good = parse_hex(KAFKA_RECORDS[4].1);
        for length in 0..good.len() {
            assert!(
                GroupRecord::decode(&parse_hex(KAFKA_RECORDS[4].0), Some(&good[..length])).is_err(),
                "{length} bytes"
            );
        }
        assert!(GroupRecord::decode(&parse_hex("0002000167"), Some(&parse_hex("0005"))).is_err());
        // The member count is larger than the input.
        let bogus_count = parse_hex("000300000000000000000000000000000000000000000000007fffffff");
        assert!(GroupRecord::decode(&parse_hex("0002000167"), Some(&bogus_count)).is_err());
    }

    #[test]
    fn strings_that_are_too_long_are_rejected() {
        let group = GroupRecord::GroupMetadata { group: "g".repeat(40_000).into(), value: None };
        assert_eq!(group.encode(), Err(TooLong { field: "group" }));
    }
}
