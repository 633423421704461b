//! The records of consumer groups (KIP-848) and share groups (KIP-932) in `__consumer_offsets`. Like Kafka, we call
//! both *modern* groups. They have separate record types, and those of share groups lack some fields.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{Collect, Uuid};

use super::group::{TooLong, put_string};
use super::{decode_value, encode_value, read_tag, write_tag};
use crate::codec::{DecodeError, Reader, Writer};

/// A record of a modern group, without the group's id. A string is the rest of the key, and `None` is a tombstone.
#[derive(Clone, Debug, PartialEq)]
pub enum ModernRecord {
    /// Its tombstone deletes the group.
    GroupEpoch(Option<GroupEpoch>),
    /// The subscribed topics, as Apache Kafka 4.0 stored them. We ignore the value, and only write tombstones.
    PartitionMetadata,
    /// Its tombstone removes the member.
    Member(Arc<str>, Option<Subscription>),
    /// Completes a target assignment.
    TargetEpoch(Option<TargetEpoch>),
    /// The partitions that a member should have.
    Target(Arc<str>, Option<Partitions>),
    /// The partitions that a member has.
    Current(Arc<str>, Option<CurrentAssignment>),
    /// The topics that match a regular expression. Only in consumer groups.
    Regex(Arc<str>, Option<ResolvedRegex>),
    /// Only in share groups.
    ShareTopics(Option<ShareTopics>),
}

/// The type of a modern group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupKind {
    /// Each partition has one owner.
    Consumer,
    /// Members can share a partition.
    Share,
}

/// Topic ids and partition numbers.
pub type Partitions = BTreeSet<(Uuid, i32)>;

/// Partitions, each with the epoch in which a member got it. The epochs are 0 in share groups.
pub type PartitionEpochs = BTreeMap<(Uuid, i32), i32>;

/// The version of a group's members and subscriptions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupEpoch {
    /// Increases whenever the group needs a new target assignment.
    pub epoch: i32,
    /// A hash of the subscribed topics, which shows when they change.
    pub metadata_hash: i64,
}

/// The version of a target assignment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TargetEpoch {
    /// The group epoch for which it was computed.
    pub assignment_epoch: i32,
    /// When it was computed, or 0.
    pub assignment_timestamp: i64,
}

/// A member's identity, subscribed topics and settings.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Subscription {
    pub instance_id: Option<Arc<str>>,
    pub rack_id: Option<Arc<str>>,
    pub client_id: Arc<str>,
    pub client_host: Arc<str>,
    pub topics: BTreeSet<Arc<str>>,
    /// An empty expression counts as none.
    pub regex: Option<Arc<str>>,
    pub rebalance_timeout_ms: i32,
    pub server_assignor: Option<Arc<str>>,
    pub classic: Option<ClassicMember>,
}

/// A member of a consumer group that uses JoinGroup and SyncGroup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClassicMember {
    /// Classic members choose their own timeout.
    pub session_timeout_ms: i32,
    /// The names of its assignors, each with its metadata.
    pub protocols: Vec<(Arc<str>, Bytes)>,
}

/// How far a member has moved towards its target assignment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CurrentAssignment {
    pub member_epoch: i32,
    pub previous_member_epoch: i32,
    /// One of the constants of this type.
    pub state: i8,
    pub assigned: PartitionEpochs,
    /// The member must give these up, and has not confirmed that yet.
    pub revoking: PartitionEpochs,
}

/// The topics that match a regular expression.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResolvedRegex {
    pub topics: BTreeSet<Arc<str>>,
    /// The offset in the metadata log.
    pub version: i64,
    pub timestamp: i64,
}

/// The partitions for which the share coordinators have state of a share group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShareTopics {
    pub initializing: Partitions,
    pub initialized: Partitions,
    pub deleting: BTreeSet<Uuid>,
    /// The names of all these topics.
    pub names: BTreeMap<Uuid, Arc<str>>,
}

impl GroupKind {
    /// The name in responses and configs.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Consumer => "consumer",
            Self::Share => "share",
        }
    }

    pub(super) const fn of_record_type(record_type: i16) -> Option<Self> {
        match record_type {
            3..=8 | 16 => Some(Self::Consumer),
            10..=15 => Some(Self::Share),
            _ => None,
        }
    }
}

impl ModernRecord {
    /// The number with which the key begins.
    pub fn record_type(&self, kind: GroupKind) -> i16 {
        let by_kind = |consumer, share| if kind == GroupKind::Consumer { consumer } else { share };
        match self {
            Self::GroupEpoch(_) => by_kind(3, 11),
            Self::PartitionMetadata => 4,
            Self::Member(..) => by_kind(5, 10),
            Self::TargetEpoch(_) => by_kind(6, 12),
            Self::Target(..) => by_kind(7, 13),
            Self::Current(..) => by_kind(8, 14),
            Self::ShareTopics(_) => 15,
            Self::Regex(..) => 16,
        }
    }

    /// Whether the record has no value.
    pub const fn is_tombstone(&self) -> bool {
        matches!(
            self,
            Self::GroupEpoch(None)
                | Self::PartitionMetadata
                | Self::Member(_, None)
                | Self::TargetEpoch(None)
                | Self::Target(_, None)
                | Self::Current(_, None)
                | Self::Regex(_, None)
                | Self::ShareTopics(None)
        )
    }

    /// `key` continues after the group id.
    pub(super) fn decode(
        kind: GroupKind,
        record_type: i16,
        key: &mut Reader<'_>,
        value: Option<&[u8]>,
    ) -> Result<Self, DecodeError> {
        Ok(match record_type {
            3 | 11 => Self::GroupEpoch(decode_value(value, |r| GroupEpoch::read(r, kind))?),
            5 | 10 => Self::Member(key.string()?.into(), decode_value(value, |r| Subscription::read(r, kind))?),
            6 | 12 => Self::TargetEpoch(decode_value(value, TargetEpoch::read)?),
            7 | 13 => Self::Target(key.string()?.into(), decode_value(value, read_target)?),
            8 | 14 => Self::Current(key.string()?.into(), decode_value(value, |r| CurrentAssignment::read(r, kind))?),
            15 => Self::ShareTopics(decode_value(value, ShareTopics::read)?),
            16 => Self::Regex(key.string()?.into(), decode_value(value, ResolvedRegex::read)?),
            _ => Self::PartitionMetadata,
        })
    }

    /// Completes the key, and returns the value.
    pub(super) fn encode(&self, kind: GroupKind, key: &mut Writer) -> Result<Option<Bytes>, TooLong> {
        match self {
            Self::Member(id, _) | Self::Target(id, _) | Self::Current(id, _) => put_string(key, "memberId", id)?,
            Self::Regex(regex, _) => put_string(key, "regularExpression", regex)?,
            _ => {}
        }
        Ok(match self {
            Self::GroupEpoch(value) => encode_value(value.as_ref(), |value, w| value.write(w, kind)),
            Self::PartitionMetadata => None,
            Self::Member(_, value) => encode_value(value.as_ref(), |value, w| value.write(w, kind)),
            Self::TargetEpoch(value) => encode_value(value.as_ref(), TargetEpoch::write),
            Self::Target(_, value) => encode_value(value.as_ref(), write_target),
            Self::Current(_, value) => encode_value(value.as_ref(), |value, w| value.write(w, kind)),
            Self::Regex(_, value) => encode_value(value.as_ref(), ResolvedRegex::write),
            Self::ShareTopics(value) => encode_value(value.as_ref(), ShareTopics::write),
        })
    }
}

impl GroupEpoch {
    fn read(r: &mut Reader<'_>, kind: GroupKind) -> Result<Self, DecodeError> {
        let epoch = r.i32()?;
        let untagged_hash = if kind == GroupKind::Share { r.i64()? } else { 0 };
        Ok(Self { epoch, metadata_hash: read_tag(r, Reader::i64)?.unwrap_or(untagged_hash) })
    }

    fn write(&self, w: &mut Writer, kind: GroupKind) {
        w.i32(self.epoch);
        if kind == GroupKind::Share {
            w.i64(self.metadata_hash);
            w.no_tagged_fields();
        } else {
            write_tag(w, Some(self.metadata_hash).filter(|hash| *hash != 0), Writer::i64);
        }
    }
}

impl TargetEpoch {
    fn read(r: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self { assignment_epoch: r.i32()?, assignment_timestamp: read_tag(r, Reader::i64)?.unwrap_or(0) })
    }

    fn write(&self, w: &mut Writer) {
        w.i32(self.assignment_epoch);
        write_tag(w, Some(self.assignment_timestamp).filter(|timestamp| *timestamp != 0), Writer::i64);
    }
}

impl Subscription {
    /// The regular expression, unless it is empty.
    pub fn pattern(&self) -> Option<&Arc<str>> {
        self.regex.as_ref().filter(|regex| !regex.is_empty())
    }

    fn read(r: &mut Reader<'_>, kind: GroupKind) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        if kind == GroupKind::Consumer {
            value.instance_id = r.compact_nullable_string()?.map(Arc::from);
        }
        value.rack_id = r.compact_nullable_string()?.map(Arc::from);
        value.client_id = r.compact_string()?.into();
        value.client_host = r.compact_string()?.into();
        value.topics = read_names(r)?;
        if kind == GroupKind::Share {
            r.skip_tagged_fields()?;
            return Ok(value);
        }
        value.regex = r.compact_nullable_string()?.map(Arc::from);
        value.rebalance_timeout_ms = r.i32()?;
        value.server_assignor = r.compact_nullable_string()?.map(Arc::from);
        value.classic = read_tag(r, ClassicMember::read)?.flatten();
        Ok(value)
    }

    fn write(&self, w: &mut Writer, kind: GroupKind) {
        if kind == GroupKind::Consumer {
            w.compact_nullable_string(self.instance_id.as_deref());
        }
        w.compact_nullable_string(self.rack_id.as_deref());
        w.compact_string(&self.client_id);
        w.compact_string(&self.client_host);
        write_names(w, &self.topics);
        if kind == GroupKind::Share {
            return w.no_tagged_fields();
        }
        w.compact_nullable_string(self.regex.as_deref());
        w.i32(self.rebalance_timeout_ms);
        w.compact_nullable_string(self.server_assignor.as_deref());
        // Apache Kafka takes a missing tag for a classic member without protocols, so null is written too.
        write_tag(w, Some(self.classic.as_ref()), ClassicMember::write);
    }
}

impl ClassicMember {
    fn read(r: &mut Reader<'_>) -> Result<Option<Self>, DecodeError> {
        if !r.bool()? {
            return Ok(None);
        }
        let session_timeout_ms = r.i32()?;
        let protocols = r.compact_array(|r| {
            let protocol = (r.compact_string()?.into(), Bytes::copy_from_slice(r.compact_bytes()?));
            r.skip_tagged_fields()?;
            Ok(protocol)
        })?;
        r.skip_tagged_fields()?;
        Ok(Some(Self { session_timeout_ms, protocols }))
    }

    fn write(w: &mut Writer, member: Option<&Self>) {
        w.bool(member.is_some());
        let Some(member) = member else { return };
        w.i32(member.session_timeout_ms);
        w.compact_array(&member.protocols, |w, (name, metadata)| {
            w.compact_string(name);
            w.compact_bytes(metadata);
            w.no_tagged_fields();
        });
        w.no_tagged_fields();
    }
}

impl CurrentAssignment {
    /// The member has its target assignment of its epoch.
    pub const STABLE: i8 = 0;
    /// The member must give up partitions before it gets the next epoch.
    pub const UNREVOKED: i8 = 1;
    /// The member waits for partitions that others still own.
    pub const UNRELEASED: i8 = 2;

    /// The partitions that no other member of a consumer group may get.
    pub fn owned(&self) -> impl Iterator<Item = &(Uuid, i32)> {
        self.assigned.keys().chain(self.revoking.keys())
    }

    fn read(r: &mut Reader<'_>, kind: GroupKind) -> Result<Self, DecodeError> {
        let mut value =
            Self { member_epoch: r.i32()?, previous_member_epoch: r.i32()?, state: r.i8()?, ..Self::default() };
        if kind == GroupKind::Consumer {
            value.assigned = read_partitions(r, value.member_epoch.max(0))?;
            value.revoking = read_partitions(r, value.member_epoch.max(0))?;
        } else {
            value.assigned = read_partitions(r, 0)?;
        }
        r.skip_tagged_fields()?;
        Ok(value)
    }

    fn write(&self, w: &mut Writer, kind: GroupKind) {
        w.i32(self.member_epoch);
        w.i32(self.previous_member_epoch);
        w.i8(self.state);
        if kind == GroupKind::Consumer {
            write_partitions(w, self.assigned.keys(), Some(&self.assigned));
            write_partitions(w, self.revoking.keys(), Some(&self.revoking));
        } else {
            write_partitions(w, self.assigned.keys(), None);
        }
        w.no_tagged_fields();
    }
}

impl ResolvedRegex {
    fn read(r: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let value = Self { topics: read_names(r)?, version: r.i64()?, timestamp: r.i64()? };
        r.skip_tagged_fields()?;
        Ok(value)
    }

    fn write(&self, w: &mut Writer) {
        write_names(w, &self.topics);
        w.i64(self.version);
        w.i64(self.timestamp);
        w.no_tagged_fields();
    }
}

impl ShareTopics {
    fn read(r: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let mut value = Self::default();
        for partitions in [&mut value.initializing, &mut value.initialized] {
            r.compact_array(|r| {
                let topic = r.uuid()?;
                value.names.insert(topic, r.compact_string()?.into());
                partitions.extend(r.compact_array(|r| Ok((topic, r.i32()?)))?);
                r.skip_tagged_fields()
            })?;
        }
        r.compact_array(|r| {
            let topic = r.uuid()?;
            value.names.insert(topic, r.compact_string()?.into());
            value.deleting.insert(topic);
            r.skip_tagged_fields()
        })?;
        r.skip_tagged_fields()?;
        Ok(value)
    }

    fn write(&self, w: &mut Writer) {
        let write_topic = |w: &mut Writer, topic: &Uuid| {
            w.uuid(*topic);
            w.compact_string(self.names.get(topic).map_or("", |name| name));
        };
        for partitions in [&self.initializing, &self.initialized] {
            w.compact_array(&by_topic(partitions.iter().copied()), |w, (topic, numbers)| {
                write_topic(w, topic);
                w.compact_array(numbers, |w, number| w.i32(*number));
                w.no_tagged_fields();
            });
        }
        w.compact_array_len(self.deleting.len());
        for topic in &self.deleting {
            write_topic(w, topic);
            w.no_tagged_fields();
        }
        w.no_tagged_fields();
    }
}

/// Nests items under their topics, as messages and records do. Topics keep the order of their first items.
pub fn by_topic<T>(items: impl IntoIterator<Item = (Uuid, T)>) -> Vec<(Uuid, Vec<T>)> {
    let mut topics: Vec<(Uuid, Vec<T>)> = Vec::new();
    let mut indexes = BTreeMap::new();
    for (topic, item) in items {
        let index = *indexes.entry(topic).or_insert(topics.len());
        match topics.get_mut(index) {
            Some((_, items)) => items.push(item),
            None => topics.push((topic, vec![item])),
        }
    }
    topics
}

fn read_target(r: &mut Reader<'_>) -> Result<Partitions, DecodeError> {
    let partitions = read_partitions(r, 0)?;
    r.skip_tagged_fields()?;
    Ok(partitions.into_keys().collect_set())
}

fn write_target(partitions: &Partitions, w: &mut Writer) {
    write_partitions(w, partitions.iter(), None);
    w.no_tagged_fields();
}

fn read_partitions(r: &mut Reader<'_>, default_epoch: i32) -> Result<PartitionEpochs, DecodeError> {
    let mut partitions = PartitionEpochs::new();
    r.compact_array(|r| {
        let topic = r.uuid()?;
        let numbers = r.compact_array(Reader::i32)?;
        let epochs = read_tag(r, |r| r.compact_nullable_array(Reader::i32))?.flatten().unwrap_or_default();
        for (index, number) in numbers.into_iter().enumerate() {
            partitions.insert((topic, number), epochs.get(index).copied().unwrap_or(default_epoch));
        }
        Ok(())
    })?;
    Ok(partitions)
}

fn write_partitions<'a>(
    w: &mut Writer,
    partitions: impl Iterator<Item = &'a (Uuid, i32)>,
    epochs: Option<&PartitionEpochs>,
) {
    w.compact_array(&by_topic(partitions.copied()), |w, (topic, numbers)| {
        w.uuid(*topic);
        w.compact_array(numbers, |w, number| w.i32(*number));
        write_tag(w, epochs, |w, epochs| w.compact_array(numbers, |w, number| w.i32(epochs[&(*topic, *number)])));
    });
}

fn read_names(r: &mut Reader<'_>) -> Result<BTreeSet<Arc<str>>, DecodeError> {
    Ok(r.compact_array(Reader::compact_string)?.into_iter().map(Arc::from).collect_set())
}

fn write_names(w: &mut Writer, names: &BTreeSet<Arc<str>>) {
    w.compact_array_len(names.len());
    for name in names {
        w.compact_string(name);
    }
}
