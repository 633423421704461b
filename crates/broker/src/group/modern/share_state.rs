//! Creates, resets and deletes the state that the share coordinators have for a share group.
//!
//! A *state change* has three steps. The group first stores its intent, so that a deletion finds all state after a
//! failover. Then the share coordinators do the work, and the group stores the result. Members get only initialized
//! partitions. A group has one state change at a time.
//!
//! An initialization first asks what the share coordinators have. After damage to `__consumer_offsets`, they can have
//! state that the group has forgotten.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use shore_base::{Collect, MapValues, Uuid};
use shore_wire::error::ErrorCode;
use shore_wire::records::modern_group::{GroupKind, Partitions, ShareTopics};
use shore_wire::records::share::ShareState;

use super::Draft;
use crate::group::effects::Effects;
use crate::group::event::{GroupEvent, RemovalReason};
use crate::group::input::ClusterMetadata;
use crate::group::shard::{FollowUp, Groups, Proposal, Shard};
use crate::group::state_machine::GroupCoordinator;
use crate::group::types::Group;
use crate::protocol::ResponseError;
use crate::replica::PartitionId;
use crate::share_state::{Job, Operation, Requester, StateRequest, StateResults};

#[derive(Clone, Debug)]
pub enum StateChange {
    /// Sets the start offsets of partitions. With -1, the leader applies `share.auto.offset.reset`.
    Initialize(BTreeMap<(Uuid, i32), i64>),
    DeleteTopics(BTreeSet<Uuid>),
    DeleteGroup,
}

#[derive(Clone, Debug)]
pub struct PendingChange {
    change: StateChange,
    /// Distinguishes the results of changes from before the partition was last loaded.
    ticket: u64,
    /// For an initialization, the summaries of the existing states, once they have arrived.
    existing: Option<StateResults>,
    /// Responds to the admin client that has asked for the change.
    pub then: FollowUp,
}

impl GroupCoordinator {
    /// Handles AlterShareGroupOffsets, which creates the group if it is missing.
    pub fn alter_share_offsets(
        &mut self,
        group: &str,
        offsets: BTreeMap<(Uuid, i32), i64>,
        then: FollowUp,
        metadata: &dyn ClusterMetadata,
    ) -> Result<(), ResponseError> {
        check_request(group, metadata)?;
        let (shard, fx) = self.shard_mut(group)?;
        let draft = match shard.state.groups.latest(group) {
            Some(_) => shard.state.idle_share_group(group)?,
            None => Draft::new(group, GroupKind::Share),
        };
        if offsets.is_empty() {
            shard.after_writes(fx, then);
        } else {
            shard.change_state(fx, draft, StateChange::Initialize(offsets), then, metadata);
        }
        Ok(())
    }

    /// The topics that a share group has state for, if an admin client may delete that state now.
    pub fn deletable_share_topics(
        &self,
        group: &str,
        metadata: &dyn ClusterMetadata,
    ) -> Result<BTreeSet<Uuid>, ResponseError> {
        check_request(group, metadata)?;
        Ok(self.shard(group)?.state.idle_share_group(group)?.share_topics.names.keys().copied().collect_set())
    }

    /// Deletes state of a group that has passed [`Groups::idle_share_group`].
    pub fn delete_share_state(
        &mut self,
        group: &str,
        change: StateChange,
        then: FollowUp,
        metadata: &dyn ClusterMetadata,
    ) {
        let (shard, fx) = self.shard_mut(group).expect("the caller has found the group");
        let draft = shard.state.any_draft(group).expect("the caller has found the group");
        shard.change_state(fx, draft, change, then, metadata);
    }

    pub fn initialized_share_partitions(&self, group: &str) -> Result<Partitions, ErrorCode> {
        let draft = self.shard(group)?.state.any_draft(group);
        Ok(draft.map(|draft| draft.share_topics.initialized.clone()).unwrap_or_default())
    }

    /// The work for the share coordinators, once the intent of a state change is stored.
    pub fn share_job(&self, group: &Arc<str>, metadata: &dyn ClusterMetadata) -> Option<Job> {
        let state = &self.shard(group).ok()?.state;
        let pending = state.state_changes.get(group)?;
        let draft = state.any_draft(group)?;
        let deletions = |topics: &BTreeSet<Uuid>| {
            let partitions = |&topic| (0..metadata.partition_count(topic)).map(move |number| (topic, number));
            topics.iter().flat_map(partitions).map(|partition| (partition.into(), ShareState::default())).collect_map()
        };
        let (operation, partitions) = match &pending.change {
            StateChange::Initialize(offsets) => pending.initialization_step(offsets, draft.epoch.epoch),
            StateChange::DeleteTopics(topics) => (Operation::Delete, deletions(topics)),
            StateChange::DeleteGroup => (Operation::Delete, deletions(&draft.share_topics.deleting)),
        };
        let request = StateRequest { operation, group: group.clone(), partitions };
        Some(Job { requester: Requester::Group { ticket: pending.ticket }, request })
    }

    /// Stores the result of a state change.
    pub fn finish_share_job(&mut self, group: &str, ticket: u64, results: &StateResults) {
        let Ok((shard, fx)) = self.shard_mut(group) else { return };
        let Some(pending) = shard.state.state_changes.get_mut(group).filter(|pending| pending.ticket == ticket) else {
            return;
        };
        if let Some(error) = results.values().find_map(|result| result.as_ref().err()) {
            return shard.fail_state_change(fx, group, error.code);
        }
        if matches!(pending.change, StateChange::Initialize(_)) && pending.existing.is_none() {
            pending.existing = Some(results.clone());
            if pending.is_by_admin() {
                shard.pass_state_epochs(fx, group, results);
            }
            return shard.after_writes(fx, FollowUp::ChangeShareState(group.into()));
        }
        let Some(PendingChange { change, then, .. }) = shard.state.state_changes.remove(group) else { return };
        let Some(mut draft) = shard.state.any_draft(group) else { return fx.finish(then, Ok(())) };
        let topics = Arc::make_mut(&mut draft.edit().share_topics);
        match change {
            StateChange::Initialize(offsets) => {
                topics.initialized.extend(topics.initializing.extract_if(.., |it| offsets.contains_key(it)));
            }
            StateChange::DeleteTopics(deleted) => forget_topics(topics, |topic| deleted.contains(topic)),
            StateChange::DeleteGroup => {
                fx.emit(|| GroupEvent::GroupDeleted { group: draft.id.clone() });
                return shard.propose(fx, Proposal { records: draft.tombstones(), follow_up: then });
            }
        }
        shard.write_draft(fx, &draft, RemovalReason::Left, then);
    }

    /// Removes a deleted topic from all share groups. The share coordinators delete its state on their own.
    pub fn forget_share_topic(&mut self, topic: Uuid, metadata: &dyn ClusterMetadata) {
        // Each record lists all topics of its group, so topics that were deleted together must share one.
        let is_deleted = |other: &Uuid| metadata.topic_name(*other).is_none();
        for shard in self.shards.values_mut().filter(|shard| !shard.is_loading) {
            let groups = shard.state.groups.latest_values().filter_map(Group::as_modern);
            let affected = groups.filter(|group| group.share_topics.names.contains_key(&topic));
            for mut draft in affected.cloned().map(Draft).collect::<Vec<_>>() {
                forget_topics(Arc::make_mut(&mut draft.edit().share_topics), is_deleted);
                Arc::make_mut(shard).write_draft(&mut self.fx, &draft, RemovalReason::Left, FollowUp::Nothing);
            }
        }
    }
}

impl PendingChange {
    const fn is_by_admin(&self) -> bool {
        !matches!(self.then, FollowUp::Nothing)
    }

    fn initialization_step(
        &self,
        offsets: &BTreeMap<(Uuid, i32), i64>,
        group_epoch: i32,
    ) -> (Operation, BTreeMap<PartitionId, ShareState>) {
        let Some(existing) = &self.existing else {
            return (
                Operation::Summarize,
                offsets.keys().map(|id| ((*id).into(), ShareState::default())).collect_map(),
            );
        };
        let states = offsets.iter().filter_map(|(&id, &start_offset)| {
            let old = existing.get(&id.into())?.as_ref().ok()?;
            let state_epoch = group_epoch.max(old.state_epoch);
            let may_overwrite = self.is_by_admin() || old.start_offset < 0;
            may_overwrite.then(|| (id.into(), ShareState { state_epoch, start_offset, ..ShareState::default() }))
        });
        (Operation::Initialize, states.collect_map())
    }
}

impl Shard {
    /// Adds the intent to initialize the subscribed partitions that have no state yet.
    pub(super) fn plan_initialization(&self, draft: &mut Draft, metadata: &dyn ClusterMetadata) -> Option<StateChange> {
        if draft.kind != GroupKind::Share || self.state.state_changes.contains_key(&draft.id) {
            return None;
        }
        let subscribed = draft.subscribed_partitions(metadata);
        let missing = subscribed.difference(&draft.share_topics.initialized);
        let offsets: BTreeMap<_, _> = missing.map(|partition| (*partition, -1)).collect_map();
        let change = (!offsets.is_empty()).then_some(StateChange::Initialize(offsets))?;
        draft.add_intent(&change, metadata);
        Some(change)
    }

    fn change_state(
        &mut self,
        fx: &mut Effects,
        mut draft: Draft,
        change: StateChange,
        then: FollowUp,
        metadata: &dyn ClusterMetadata,
    ) {
        draft.add_intent(&change, metadata);
        self.write_draft(fx, &draft, RemovalReason::Left, FollowUp::Nothing);
        self.begin_state_change(fx, &draft.id, change, then);
    }

    /// Continues with a state change once the write with its intent has succeeded.
    pub(super) fn begin_state_change(
        &mut self,
        fx: &mut Effects,
        group: &Arc<str>,
        change: StateChange,
        then: FollowUp,
    ) {
        if self.state.any_draft(group).is_none() {
            // The group id is too long for a record.
            return fx.finish(then, Err(ErrorCode::UnknownServerError));
        }
        fx.shared.last_ticket += 1;
        self.state
            .state_changes
            .insert(group.clone(), PendingChange { change, ticket: fx.shared.last_ticket, existing: None, then });
        self.after_writes(fx, FollowUp::ChangeShareState(group.clone()));
    }

    /// A reset needs a new state epoch, which fences the leaders that have loaded the old state.
    fn pass_state_epochs(&mut self, fx: &mut Effects, group: &str, existing: &StateResults) {
        let highest = existing.values().flatten().map(|state| state.state_epoch).max().unwrap_or(0);
        if let Some(mut draft) = self.state.any_draft(group).filter(|draft| draft.epoch.epoch <= highest) {
            draft.edit().epoch.epoch = highest.saturating_add(1);
            self.write_draft(fx, &draft, RemovalReason::Left, FollowUp::Nothing);
        }
    }

    pub fn fail_state_change(&mut self, fx: &mut Effects, group: &str, error: ErrorCode) {
        let Some(pending) = self.state.state_changes.remove(group) else { return };
        // The next heartbeat tries again.
        self.state.set_checked_metadata(group, None);
        fx.finish(pending.then, Err(error));
    }
}

impl Groups {
    /// A share group whose state an admin client may change.
    pub fn idle_share_group(&self, id: &str) -> Result<Draft, ResponseError> {
        let draft = self.draft(id, GroupKind::Share)?;
        if !draft.members.is_empty() {
            return Err(ErrorCode::NonEmptyGroup.into());
        }
        if self.state_changes.contains_key(id) {
            // Clients retry after this error.
            return Err(ErrorCode::CoordinatorLoadInProgress.into());
        }
        Ok(draft)
    }

    /// Whether an admin client is changing the state, so that the group must stay empty.
    pub(super) fn has_admin_change(&self, id: &str) -> bool {
        self.state_changes.get(id).is_some_and(PendingChange::is_by_admin)
    }
}

impl Draft {
    fn add_intent(&mut self, change: &StateChange, metadata: &dyn ClusterMetadata) {
        let topics = Arc::make_mut(&mut self.edit().share_topics);
        match change {
            StateChange::Initialize(offsets) => {
                for &(topic, number) in offsets.keys() {
                    topics.initializing.insert((topic, number));
                    topics.deleting.remove(&topic);
                    topics.names.entry(topic).or_insert_with(|| metadata.topic_name(topic).unwrap_or_default().into());
                }
            }
            StateChange::DeleteTopics(deleted) => topics.deleting.extend(deleted),
            StateChange::DeleteGroup => topics.deleting.extend(topics.names.keys()),
        }
        topics.initializing.retain(|(topic, _)| !topics.deleting.contains(topic));
        topics.initialized.retain(|(topic, _)| !topics.deleting.contains(topic));
    }
}

fn forget_topics(topics: &mut ShareTopics, is_gone: impl Fn(&Uuid) -> bool) {
    topics.initializing.retain(|(topic, _)| !is_gone(topic));
    topics.initialized.retain(|(topic, _)| !is_gone(topic));
    topics.deleting.retain(|topic| !is_gone(topic));
    topics.names.retain(|topic, _| !is_gone(topic));
}

fn check_request(group: &str, metadata: &dyn ClusterMetadata) -> Result<(), ErrorCode> {
    match group {
        _ if !metadata.supports(GroupKind::Share) => Err(ErrorCode::UnsupportedVersion),
        "" => Err(ErrorCode::InvalidGroupId),
        _ => Ok(()),
    }
}
