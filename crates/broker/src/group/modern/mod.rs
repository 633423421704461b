//! Consumer groups (KIP-848) and share groups (KIP-932). Like Kafka, we call both *modern* groups.
//!
//! Members only send heartbeats. Each change of the members or their topics increases the *group epoch*. The
//! coordinator then computes a *target assignment*, and each member *reconciles* its current assignment with it.
//!
//! A request changes a *draft*, which is a copy of the group. The differences become records, and applying these
//! records changes the group itself. A draft shares its memory with the group until its first change, so the heartbeat
//! of a stable member does no work for the other members.
//!
//! - `heartbeat`: both heartbeat APIs; `target`, `assignor`, `reconcile`: their steps
//! - `records`: from a draft to records, and back; `timeouts`: members that are too slow
//! - `classic_member`, `migration`: classic clients in a consumer group, and changes of the group's type
//! - `share_state`: creating, resetting and deleting a share group's state at the share coordinators
//! - `describe`: both describe APIs

mod assignor;
mod classic_member;
mod describe;
mod heartbeat;
mod migration;
mod reconcile;
pub mod records;
pub mod share_state;
mod target;
pub mod timeouts;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use shore_base::{Collect, SmallMap, Uuid};
use shore_wire::error::ErrorCode;
use shore_wire::messages::{OffsetCommitRequest, TxnOffsetCommitRequest};
use shore_wire::records::modern_group::{
    CurrentAssignment, GroupEpoch, GroupKind, Partitions, ResolvedRegex, ShareTopics, Subscription, TargetEpoch,
};

use super::classic::state::StateName;
use super::input::ClusterMetadata;
use super::shard::Groups;
use super::types::Group;
use crate::protocol::{ResponseError, from_wire};

/// The member epoch with which a client joins.
const JOIN_EPOCH: i32 = 0;
/// The member epoch of a static member that has left and will return.
const STATIC_LEAVE_EPOCH: i32 = -2;
/// The first version of OffsetCommit that members with the consumer protocol may use.
const MEMBER_EPOCH_COMMIT_VERSION: i16 = 9;

#[derive(Clone, Debug)]
pub struct ModernGroup {
    pub id: Arc<str>,
    pub kind: GroupKind,
    pub epoch: GroupEpoch,
    pub target_epoch: TargetEpoch,
    pub members: BTreeMap<Arc<str>, Arc<ModernMember>>,
    pub regexes: SmallMap<Arc<str>, ResolvedRegex>,
    pub share_topics: Arc<ShareTopics>,
    /// The metadata version with which the group is up to date. It is not stored, and each record clears it.
    checked_metadata: Option<i64>,
}

#[derive(Clone, Debug, Default)]
pub struct ModernMember {
    pub subscription: Subscription,
    /// `None` until the first target assignment after the member has joined.
    pub target: Option<Partitions>,
    pub current: CurrentAssignment,
}

/// A copy of a group that a request changes.
#[derive(Clone, Debug)]
pub struct Draft(Arc<ModernGroup>);

impl ModernGroup {
    fn new(id: Arc<str>, kind: GroupKind) -> Self {
        Self {
            id,
            kind,
            epoch: GroupEpoch { epoch: 1, metadata_hash: 0 },
            target_epoch: TargetEpoch { assignment_epoch: 1, assignment_timestamp: 0 },
            members: BTreeMap::new(),
            regexes: SmallMap::new(),
            share_topics: Arc::default(),
            checked_metadata: None,
        }
    }

    pub fn state(&self) -> StateName {
        if self.members.is_empty() {
            StateName::Empty
        } else if self.kind == GroupKind::Share {
            StateName::Stable
        } else if self.needs_target() {
            StateName::Assigning
        } else if self.members.values().all(|member| self.is_reconciled(member)) {
            StateName::Stable
        } else {
            StateName::Reconciling
        }
    }

    const fn needs_target(&self) -> bool {
        self.epoch.epoch > self.target_epoch.assignment_epoch
    }

    const fn is_reconciled(&self, member: &ModernMember) -> bool {
        member.current.state == CurrentAssignment::STABLE
            && member.current.member_epoch == self.target_epoch.assignment_epoch
    }

    /// The topics that a member subscribes to, by name or by its regular expression. A topic can occur twice.
    pub fn topics_of<'a>(&'a self, member: &'a ModernMember) -> impl Iterator<Item = &'a Arc<str>> {
        let resolved = member.subscription.pattern().and_then(|regex| self.regexes.get(regex));
        member.subscription.topics.iter().chain(resolved.into_iter().flat_map(|resolved| &resolved.topics))
    }

    fn topic_ids_of(&self, member: &ModernMember, metadata: &dyn ClusterMetadata) -> BTreeSet<Uuid> {
        self.topics_of(member).filter_map(|name| metadata.topic_id(name)).collect_set()
    }

    fn subscribed_topics(&self) -> BTreeSet<&Arc<str>> {
        self.members.values().flat_map(|member| self.topics_of(member)).collect_set()
    }

    pub fn is_subscribed_to(&self, topic: &str) -> bool {
        self.members.values().any(|member| member.subscription.topics.contains(topic))
            || self.regexes.values().any(|resolved| resolved.topics.contains(topic))
    }

    fn static_member(&self, instance: &str) -> Option<(&Arc<str>, &Arc<ModernMember>)> {
        self.members.iter().find(|(_, member)| member.subscription.instance_id.as_deref() == Some(instance))
    }

    /// The member that has sent a request.
    fn member(&self, id: &str, instance: Option<&str>) -> Result<&ModernMember, ResponseError> {
        let unknown = |message: String| ResponseError::new(ErrorCode::UnknownMemberId, message);
        match (self.members.get(id), instance) {
            (Some(member), None) => Ok(member),
            (Some(member), _) if member.subscription.instance_id.as_deref() == instance => Ok(member),
            (None, None) => Err(unknown(format!("Member {id} is not a member of group {}.", self.id))),
            (_, Some(instance)) => Err(match self.static_member(instance) {
                None => unknown(format!("Instance id {instance} is unknown.")),
                Some((holder, _)) => ResponseError::new(
                    ErrorCode::FencedInstanceId,
                    format!("Static member {id} with instance id {instance} was fenced by member {holder}."),
                ),
            }),
        }
    }

    pub fn check_commit(&self, request: &OffsetCommitRequest, version: i16) -> Result<(), ErrorCode> {
        let member = self.members.get(request.member_id.as_str()).filter(|_| self.kind == GroupKind::Consumer);
        if version < MEMBER_EPOCH_COMMIT_VERSION && member.is_some_and(|member| !member.is_classic()) {
            return Err(ErrorCode::UnsupportedVersion);
        }
        let partitions = request.topics.iter().flat_map(|topic| {
            topic.partitions.iter().map(|partition| (from_wire(topic.topic_id), partition.partition_index))
        });
        self.check_commit_epoch(&request.member_id, request.generation_id_or_member_epoch, partitions)
    }

    pub fn check_txn_commit(
        &self,
        request: &TxnOffsetCommitRequest,
        metadata: &dyn ClusterMetadata,
    ) -> Result<(), ErrorCode> {
        let epoch = request.generation_id_or_member_epoch;
        if epoch == -1 && request.member_id.is_empty() && request.group_instance_id.is_none() {
            return self.check_has_offsets();
        }
        let partitions = request.topics.iter().flat_map(|topic| {
            let id = metadata.topic_id(&topic.name).unwrap_or(Uuid::ZERO);
            topic.partitions.iter().map(move |partition| (id, partition.partition_index))
        });
        match self.check_commit_epoch(&request.member_id, epoch, partitions) {
            // Producers do not know this error.
            Err(ErrorCode::StaleMemberEpoch) => Err(ErrorCode::IllegalGeneration),
            other => other,
        }
    }

    /// A commit can cross a heartbeat, so an older epoch is enough for partitions that the member has owned since then.
    fn check_commit_epoch(
        &self,
        id: &str,
        epoch: i32,
        mut partitions: impl Iterator<Item = (Uuid, i32)>,
    ) -> Result<(), ErrorCode> {
        self.check_has_offsets()?;
        if epoch < 0 && self.members.is_empty() {
            return Ok(());
        }
        let member = self.members.get(id).ok_or(ErrorCode::UnknownMemberId)?;
        let CurrentAssignment { member_epoch, assigned, revoking, .. } = &member.current;
        let was_owned =
            |partition| assigned.get(&partition).or(revoking.get(&partition)).is_some_and(|since| *since <= epoch);
        let is_valid = epoch == *member_epoch || (epoch < *member_epoch && partitions.all(was_owned));
        if is_valid { Ok(()) } else { Err(member.stale_epoch_error()) }
    }

    pub fn check_offset_fetch(&self, id: Option<&str>, epoch: i32) -> Result<(), ErrorCode> {
        if self.kind == GroupKind::Share || (id.is_none() && epoch < 0) {
            return Ok(());
        }
        let member = id.and_then(|id| self.members.get(id)).ok_or(ErrorCode::UnknownMemberId)?;
        if epoch == member.current.member_epoch { Ok(()) } else { Err(member.stale_epoch_error()) }
    }

    /// Share groups have no committed offsets.
    pub fn check_has_offsets(&self) -> Result<(), ErrorCode> {
        if self.kind == GroupKind::Share { Err(ErrorCode::GroupIdNotFound) } else { Ok(()) }
    }
}

impl ModernMember {
    pub const fn is_classic(&self) -> bool {
        self.subscription.classic.is_some()
    }

    const fn stale_epoch_error(&self) -> ErrorCode {
        if self.is_classic() { ErrorCode::IllegalGeneration } else { ErrorCode::StaleMemberEpoch }
    }
}

impl Draft {
    fn new(id: &str, kind: GroupKind) -> Self {
        Self(Arc::new(ModernGroup::new(id.into(), kind)))
    }

    fn edit(&mut self) -> &mut ModernGroup {
        Arc::make_mut(&mut self.0)
    }

    /// Adds the member if it is missing.
    fn edit_member(&mut self, id: &str) -> &mut ModernMember {
        Arc::make_mut(self.edit().members.entry(id.into()).or_default())
    }
}

impl std::ops::Deref for Draft {
    type Target = ModernGroup;

    fn deref(&self) -> &ModernGroup {
        &self.0
    }
}

impl Groups {
    /// A draft of the group, if it has this type.
    pub fn draft(&self, id: &str, kind: GroupKind) -> Result<Draft, ResponseError> {
        of_kind(self.groups.latest(id), id, kind).cloned().map(Draft)
    }

    /// A draft of the group, if it is a modern one.
    pub fn any_draft(&self, id: &str) -> Option<Draft> {
        self.groups.latest(id)?.as_modern().cloned().map(Draft)
    }

    pub fn consumer_draft(&self, id: &str) -> Option<Draft> {
        self.any_draft(id).filter(|draft| draft.kind == GroupKind::Consumer)
    }
}

fn of_kind<'a>(group: Option<&'a Group>, id: &str, kind: GroupKind) -> Result<&'a Arc<ModernGroup>, ResponseError> {
    let message = match group {
        Some(Group::Modern(group)) if group.kind == kind => return Ok(group),
        Some(_) => format!("Group {id} is not a {} group.", kind.name()),
        None => format!("Group {id} not found."),
    };
    Err(ResponseError::new(ErrorCode::GroupIdNotFound, message))
}
