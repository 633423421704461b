//! Turns a draft into records, and applies records to a group.

use std::sync::Arc;

use shore_base::Collect;
use shore_wire::records::group::GroupRecord;
use shore_wire::records::modern_group::{GroupKind, ModernRecord, ShareTopics};

use super::{Draft, ModernGroup, ModernMember};
use crate::group::classic::state::StateName;
use crate::group::effects::Effects;
use crate::group::event::{GroupEvent, RemovalReason};
use crate::group::shard::{FollowUp, Proposal, Shard};
use crate::group::types::Group;

impl Shard {
    /// Writes the changes of a draft. It replaces a classic group with the same id.
    /// `reason` applies to the removed members.
    pub(super) fn write_draft(&mut self, fx: &mut Effects, draft: &Draft, reason: RemovalReason, follow_up: FollowUp) {
        let mut records = Vec::new();
        let old = match self.state.groups.latest_mut(&draft.id) {
            Some(Group::Modern(old)) if Arc::ptr_eq(old, &draft.0) => return self.after_writes(fx, follow_up),
            Some(Group::Modern(old)) => Some(&**old),
            Some(Group::Classic(classic)) => {
                classic.suspend(fx);
                records.push(classic.tombstone());
                None
            }
            None => None,
        };
        if fx.observed {
            emit_changes(fx, old, draft, reason);
        }
        records.extend(draft.with_key(changes(old, draft)));
        self.write_group(fx, &draft.id, Proposal { records, follow_up });
    }

    /// Writes records that can add or remove members, or change the type of their group.
    pub(super) fn write_group(&mut self, fx: &mut Effects, group: &Arc<str>, proposal: Proposal) {
        let follow_up = FollowUp::ResumeOnFailure { group: group.clone(), then: Box::new(proposal.follow_up) };
        self.write(fx, proposal.records, None, follow_up);
    }
}

impl ModernGroup {
    /// The records that delete the group, in the order that Apache Kafka requires.
    pub fn tombstones(&self) -> Vec<GroupRecord> {
        let mut records: Vec<_> = self.members.keys().flat_map(member_tombstones).collect();
        records.push(ModernRecord::TargetEpoch(None));
        records.extend(self.regexes.keys().map(|regex| ModernRecord::Regex(regex.clone(), None)));
        records.push(match self.kind {
            GroupKind::Consumer => ModernRecord::PartitionMetadata,
            GroupKind::Share => ModernRecord::ShareTopics(None),
        });
        records.push(ModernRecord::GroupEpoch(None));
        self.with_key(records).collect()
    }

    fn with_key(&self, records: Vec<ModernRecord>) -> impl Iterator<Item = GroupRecord> {
        records.into_iter().map(|record| GroupRecord::Modern { kind: self.kind, group: self.id.clone(), record })
    }

    fn apply(&mut self, record: ModernRecord) {
        self.checked_metadata = None;
        let members = &mut self.members;
        match record {
            ModernRecord::GroupEpoch(Some(epoch)) => self.epoch = epoch,
            ModernRecord::TargetEpoch(Some(epoch)) => self.target_epoch = epoch,
            // After compaction, any of a member's records can be its first.
            ModernRecord::Member(id, Some(value)) => Arc::make_mut(members.entry(id).or_default()).subscription = value,
            ModernRecord::Target(id, Some(value)) => Arc::make_mut(members.entry(id).or_default()).target = Some(value),
            ModernRecord::Current(id, Some(value)) => Arc::make_mut(members.entry(id).or_default()).current = value,
            // The three tombstones of a member are always written together.
            ModernRecord::Member(id, None) | ModernRecord::Target(id, None) | ModernRecord::Current(id, None) => {
                members.remove(&id);
            }
            ModernRecord::Regex(regex, Some(resolved)) => {
                self.regexes.insert(regex, resolved);
            }
            ModernRecord::Regex(regex, None) => {
                self.regexes.remove(&regex);
            }
            ModernRecord::ShareTopics(topics) => self.share_topics = Arc::new(topics.unwrap_or_default()),
            ModernRecord::GroupEpoch(None) | ModernRecord::TargetEpoch(None) | ModernRecord::PartitionMetadata => {}
        }
    }
}

/// Applies a record to the group with its id. After compaction, that can still be a group of another type.
pub fn apply(slot: &mut Option<Group>, id: &Arc<str>, kind: GroupKind, record: ModernRecord) {
    match slot {
        Some(Group::Modern(group)) if group.kind == kind => match record {
            ModernRecord::GroupEpoch(None) => *slot = None,
            record => Arc::make_mut(group).apply(record),
        },
        _ if record.is_tombstone() => {}
        _ => {
            let mut group = ModernGroup::new(id.clone(), kind);
            group.apply(record);
            *slot = Some(Group::Modern(Arc::new(group)));
        }
    }
}

/// The records that turn one version of a group into another. Removals come first, because Apache Kafka refuses to load
/// a partition with two owners.
fn changes(old: Option<&ModernGroup>, new: &ModernGroup) -> Vec<ModernRecord> {
    let is_new = old.is_none();
    let empty = ModernGroup::new(new.id.clone(), new.kind);
    let old = old.unwrap_or(&empty);
    let removed = old.members.keys().filter(|id| !new.members.contains_key(*id));
    let mut records: Vec<_> = removed.flat_map(member_tombstones).collect();
    let mut targets = Vec::new();
    let mut assignments = Vec::new();
    for (id, before, member) in changed_members(old, new) {
        if before.is_none_or(|before| before.subscription != member.subscription) {
            records.push(ModernRecord::Member(id.clone(), Some(member.subscription.clone())));
        }
        if before.and_then(|before| before.target.as_ref()) != member.target.as_ref() {
            targets.push(ModernRecord::Target(id.clone(), member.target.clone()));
        }
        if before.is_none_or(|before| before.current != member.current) {
            assignments.push(ModernRecord::Current(id.clone(), Some(member.current.clone())));
        }
    }
    for regex in old.regexes.keys().chain(new.regexes.keys()).collect_set() {
        if old.regexes.get(regex) != new.regexes.get(regex) {
            records.push(ModernRecord::Regex(regex.clone(), new.regexes.get(regex).cloned()));
        }
    }
    if is_new || old.epoch != new.epoch {
        records.push(ModernRecord::GroupEpoch(Some(new.epoch)));
    }
    records.append(&mut targets);
    if old.target_epoch != new.target_epoch {
        records.push(ModernRecord::TargetEpoch(Some(new.target_epoch)));
    }
    records.append(&mut assignments);
    if old.share_topics != new.share_topics {
        records.push(ModernRecord::ShareTopics(Some(ShareTopics::clone(&new.share_topics))));
    }
    records
}

/// The new and the edited members, each with its old version.
fn changed_members<'a>(
    old: &'a ModernGroup,
    new: &'a ModernGroup,
) -> impl Iterator<Item = (&'a Arc<str>, Option<&'a Arc<ModernMember>>, &'a Arc<ModernMember>)> {
    let members = new.members.iter().map(|(id, member)| (id, old.members.get(id), member));
    members.filter(|(_, before, member)| !before.is_some_and(|before| Arc::ptr_eq(before, member)))
}

fn member_tombstones(id: &Arc<str>) -> [ModernRecord; 3] {
    [
        ModernRecord::Current(id.clone(), None),
        ModernRecord::Target(id.clone(), None),
        ModernRecord::Member(id.clone(), None),
    ]
}

pub(super) fn emit_changes(fx: &mut Effects, old: Option<&ModernGroup>, new: &ModernGroup, reason: RemovalReason) {
    let group = || new.id.clone();
    let is_new = old.is_none();
    let empty = ModernGroup::new(group(), new.kind);
    let old = old.unwrap_or(&empty);
    for (id, member) in old.members.iter().filter(|(id, _)| !new.members.contains_key(*id)) {
        let instance = member.subscription.instance_id.clone();
        let successor = instance.as_ref().and_then(|instance| new.static_member(instance));
        fx.emit(|| match instance.zip(successor) {
            Some((instance, (successor, _))) => {
                GroupEvent::MemberReplaced { group: group(), instance, old: id.clone(), new: successor.clone() }
            }
            None => GroupEvent::MemberRemoved { group: group(), member: id.clone(), reason },
        });
    }
    for (id, _, member) in changed_members(old, new).filter(|(_, before, _)| before.is_none()) {
        let instance = member.subscription.instance_id.clone();
        let is_replacement = instance.as_ref().is_some_and(|instance| old.static_member(instance).is_some());
        let is_migrated = is_new && member.is_classic();
        if !is_replacement && !is_migrated {
            let client_id = member.subscription.client_id.clone();
            fx.emit(|| GroupEvent::MemberJoined { group: group(), member: id.clone(), client_id, instance });
        }
    }
    if old.target_epoch != new.target_epoch {
        let epoch = new.target_epoch.assignment_epoch;
        fx.emit(|| GroupEvent::TargetAssigned { group: group(), epoch, members: new.members.len() as u32 });
    }
    let from = old.state();
    let to = new.state();
    if from != to {
        let reason = match to {
            StateName::Empty => "no members are left",
            StateName::Assigning => "the members or their topics have changed",
            StateName::Reconciling => "members are moving to the target assignment",
            _ if new.kind == GroupKind::Share => "a member has joined",
            _ => "all members have their target assignment",
        };
        fx.emit(|| GroupEvent::StateChanged { group: group(), from, to, reason: reason.to_owned() });
    }
}
