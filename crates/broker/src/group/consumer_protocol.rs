//! Decodes the metadata that consumers send in JoinGroup (their subscription) and SyncGroup (their assignment). All
//! versions begin with the fields of version 0.

use std::sync::Arc;

use bytes::Bytes;
use shore_base::{Collect, Uuid};
use shore_wire::codec::{DecodeError, Reader, Writer};
use shore_wire::records::modern_group::{ClassicMember, Partitions, Subscription, by_topic};

use super::input::ClusterMetadata;

/// The protocol type of consumer groups.
pub(super) const TYPE: &str = "consumer";
const LATEST_VERSION: i16 = 3;

/// The topics of a subscription.
pub(super) fn subscribed_topics(metadata: &[u8]) -> Result<Vec<&str>, DecodeError> {
    let mut reader = versioned(metadata)?;
    reader.array(Reader::string)
}

/// The partitions of an assignment.
pub(super) fn assigned_partitions(assignment: &[u8]) -> Result<Vec<(Arc<str>, i32)>, DecodeError> {
    read_partitions(&mut versioned(assignment)?)
}

/// The partitions of an assignment, without those of deleted topics, and whether it has user data.
pub(super) fn decode_assignment(
    assignment: &[u8],
    metadata: &dyn ClusterMetadata,
) -> Result<(Partitions, bool), DecodeError> {
    if assignment.is_empty() {
        return Ok((Partitions::new(), false));
    }
    let mut reader = versioned(assignment)?;
    let partitions = with_ids(&read_partitions(&mut reader)?, metadata);
    Ok((partitions, reader.nullable_bytes()?.is_some_and(|data| !data.is_empty())))
}

/// Encodes an assignment in the version of the member's subscription.
pub(super) fn encode_assignment<'a>(
    member: &ClassicMember,
    partitions: impl Iterator<Item = &'a (Uuid, i32)>,
    metadata: &dyn ClusterMetadata,
) -> Bytes {
    let topics = by_topic(partitions.copied()).into_iter();
    let topics: Vec<_> = topics.filter_map(|(id, numbers)| Some((metadata.topic_name(id)?, numbers))).collect();
    let mut writer = Writer::new();
    writer.i16(Reader::new(preferred_metadata(member)).i16().unwrap_or(0).min(LATEST_VERSION));
    writer.array(&topics, |writer, (name, numbers)| {
        writer.string(name);
        writer.array(numbers, |writer, number| writer.i32(*number));
    });
    writer.nullable_bytes(None);
    writer.into_bytes()
}

/// The subscription and the owned partitions in a classic member's JoinGroup metadata.
pub(super) struct EmbeddedSubscription {
    /// Without the fields that come from the JoinGroup request itself.
    pub subscription: Subscription,
    pub owned: Partitions,
}

impl EmbeddedSubscription {
    pub fn of(member: &ClassicMember, metadata: &dyn ClusterMetadata) -> Result<Self, DecodeError> {
        let bytes = preferred_metadata(member);
        let version = Reader::new(bytes).i16()?;
        let mut reader = versioned(bytes)?;
        let topics = reader.array(Reader::string)?.into_iter().map(Arc::from).collect_set();
        let _user_data = reader.nullable_bytes()?;
        let owned = if version >= 1 { read_partitions(&mut reader)? } else { Vec::new() };
        let _generation = if version >= 2 { reader.i32()? } else { -1 };
        let rack = if version >= 3 { reader.nullable_string()? } else { None };
        let subscription = Subscription {
            topics,
            rack_id: rack.filter(|rack| !rack.is_empty()).map(Arc::from),
            regex: Some(Arc::default()),
            classic: Some(member.clone()),
            ..Subscription::default()
        };
        Ok(Self { subscription, owned: with_ids(&owned, metadata) })
    }
}

fn preferred_metadata(member: &ClassicMember) -> &[u8] {
    member.protocols.first().map_or(&[], |(_, metadata)| metadata)
}

fn with_ids(partitions: &[(Arc<str>, i32)], metadata: &dyn ClusterMetadata) -> Partitions {
    partitions.iter().filter_map(|(name, number)| Some((metadata.topic_id(name)?, *number))).collect_set()
}

fn read_partitions(reader: &mut Reader<'_>) -> Result<Vec<(Arc<str>, i32)>, DecodeError> {
    let mut assigned = Vec::new();
    for _ in 0..reader.array_len()? {
        let topic: Arc<str> = Arc::from(reader.string()?);
        for _ in 0..reader.array_len()? {
            assigned.push((topic.clone(), reader.i32()?));
        }
    }
    Ok(assigned)
}

fn versioned(bytes: &[u8]) -> Result<Reader<'_>, DecodeError> {
    let mut reader = Reader::new(bytes);
    let version = reader.i16()?;
    if version < 0 {
        return Err(DecodeError::Invalid { what: "version of the consumer protocol", value: i64::from(version) });
    }
    Ok(reader)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_versions_decode_like_version_0() {
        let subscription =
            b"\x00\x03\x00\x00\x00\x02\x00\x01a\x00\x02bc\xff\xff\xff\xff\x00\x00\x00\x00\x00\x00\x00\x07\xff\xff";
        assert_eq!(subscribed_topics(subscription), Ok(vec!["a", "bc"]));
        let assignment =
            b"\x00\x01\x00\x00\x00\x01\x00\x01a\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x05\xff\xff\xff\xff";
        assert_eq!(assigned_partitions(assignment), Ok(vec![(Arc::from("a"), 0), (Arc::from("a"), 5)]));
    }

    #[test]
    fn truncated_or_malformed_metadata_is_rejected() {
        for bytes in [
            &b""[..],
            b"\x00",
            b"\xff\xff\x00\x00\x00\x00",
            b"\x00\x00\x7f\xff\xff\xff",
            b"\x00\x00\x00\x00\x00\x01\x00\x01\xff",
        ] {
            assert!(subscribed_topics(bytes).is_err(), "{bytes:?}");
        }
    }
}
