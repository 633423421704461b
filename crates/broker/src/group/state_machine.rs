//! The group coordinator's implementation of `StateMachine`.

use std::sync::Arc;

use bytes::Bytes;
use shore_base::Uuid;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{EncodeError, Frame};
use shore_wire::records::group::{GroupRecord, TooLong};

use super::config::GroupConfig;
use super::effects::{Effects, Shared};
use super::event::GroupEvent;
use super::modern::timeouts::MemberTimerKey;
use super::pending_offsets::PendingOffsets;
use super::response::GroupResponse;
use super::shard::{FollowUp, Groups, Shard, response_error};
use super::timer::{GroupTimer, Timer, TimerId};
use super::types::Group;
use crate::coordinator::{Origin, Runtime, StateMachine};
use crate::coordinator_topic::CoordinatorTopic;
use crate::env::{Env, Notice};
use crate::replica::{Waiter, WriteId};
use crate::replica_manager::Replicas;
use crate::request::RequestId;

/// Holds the groups of all `__consumer_offsets` partitions that this broker leads.
pub type GroupCoordinator = Runtime<Groups>;

/// Work that needs the broker or its metadata.
#[derive(Clone, Debug)]
pub enum Command {
    /// Report the result for the marker at position `slot` of a WriteTxnMarkers request.
    MarkerWritten {
        request: RequestId,
        slot: usize,
        result: Result<(), ErrorCode>,
    },
    /// Start the missing timers of a modern group.
    StartTimers(Arc<str>),
    HandleTimeout(MemberTimerKey),
    /// See [`FollowUp::ChangeShareState`].
    ChangeShareState(Arc<str>),
}

impl StateMachine for Groups {
    const TOPIC: &'static CoordinatorTopic = CoordinatorTopic::GROUPS;
    const LOADS_COMMITTED_STATE: bool = false;
    const CHECKS_ISR_AFTER_APPEND: bool = false;
    const BASE_SEQUENCE: i32 = 0;

    type Config = GroupConfig;
    type Shared = Shared;
    type Record = GroupRecord;
    type FollowUp = FollowUp;
    type Timer = Timer;
    type Response = GroupResponse;
    type Event = GroupEvent;
    type Command = Command;

    fn decode_record(key: &[u8], value: Option<&[u8]>) -> Result<Option<GroupRecord>, DecodeError> {
        GroupRecord::decode(key, value).map(Some)
    }

    fn encode_record(record: &GroupRecord) -> Result<(Bytes, Option<Bytes>), TooLong> {
        record.encode()
    }

    fn encode_response(response: &GroupResponse, correlation_id: i32, version: i16) -> Result<Frame, EncodeError> {
        response.encode(correlation_id, version)
    }

    fn apply(shard: &mut Shard, fx: &mut Effects, record: GroupRecord, origin: Origin) {
        shard.apply(fx, record, origin);
    }

    fn apply_marker(&mut self, producer_id: i64, commit: bool, write: Option<WriteId>) {
        for (key, value) in self.pending.take(producer_id, write) {
            // Do not overwrite a newer offset that was committed outside the transaction.
            let latest = self.offsets.latest(&key.group, &key.topic, key.partition);
            if commit && latest.is_none_or(|latest| latest.order < value.order) {
                self.offsets.set(&key, Some(value), write);
            }
        }
    }

    fn follow_up(shard: &mut Shard, fx: &mut Effects, follow_up: FollowUp, result: Result<(), ErrorCode>) {
        match follow_up {
            FollowUp::StaticMemberReplaced(replacement) => shard.finish_replacement(fx, replacement, result),
            FollowUp::Assign { group, generation, leader, assignment } => {
                shard.finish_assignment(fx, &group, generation, &leader, assignment, result);
            }
            FollowUp::ResumeOnFailure { group, then } => {
                match shard.state.groups.latest_mut(&group).filter(|_| result.is_err()) {
                    Some(Group::Classic(classic)) => {
                        classic.resume_after_upgrade(fx);
                        for (_, timer) in shard.state.member_timers.extract_if(.., |(id, ..), _| *id == group) {
                            fx.timers.cancel(&mut Some(timer));
                        }
                    }
                    Some(Group::Modern(_)) => fx.submit(Command::StartTimers(group)),
                    None => {}
                }
                fx.finish(*then, result);
            }
            FollowUp::ChangeShareState(group) => match result {
                Ok(()) => fx.submit(Command::ChangeShareState(group)),
                Err(error) => shard.fail_state_change(fx, &group, error),
            },
            other => fx.finish(other, result),
        }
    }

    fn prepare_rollback(&self, fx: &mut Effects, write: WriteId, error: ErrorCode) {
        for group in self.groups.values_set_by(write) {
            group.clone().close(fx, response_error(error), "the write that creates the group failed");
        }
    }

    fn skip_damaged_records(&mut self) -> &'static str {
        // The damaged batch may have been an abort marker, so drop all pending transactional offsets.
        self.pending = PendingOffsets::default();
        "groups may consume records again"
    }

    fn resume(shard: &mut Shard, fx: &mut Effects) {
        for group in shard.state.groups.latest_values_mut() {
            group.resume(fx);
        }
        if !fx.shared.is_retention_scheduled {
            fx.schedule_retention();
        }
    }

    fn unload(mut self, fx: &mut Effects, _: i32) {
        for group in self.groups.latest_values_mut() {
            group.close(fx, ErrorCode::NotCoordinator, "another broker is now the coordinator");
        }
        for timer in self.member_timers.into_values() {
            fx.timers.cancel(&mut Some(timer));
        }
        for pending in self.state_changes.into_values() {
            fx.finish(pending.then, Err(ErrorCode::NotCoordinator));
        }
    }

    fn forget_topic(groups: &mut GroupCoordinator, name: &str, id: Uuid, env: &Env) {
        groups.delete_topic_offsets(name, id);
        groups.forget_share_topic(id, env);
    }

    fn forget_missing_topics(groups: &mut GroupCoordinator, partition: i32, env: &Env) {
        groups.delete_orphaned_offsets(partition, env);
    }

    fn wake(groups: &mut GroupCoordinator) {
        while let Some(due) = groups.fx.timers.pop_due(groups.fx.now) {
            match &due.timer {
                Timer::Group { partition, group, kind } => {
                    if let Some((shard, fx)) = groups.partition_mut(*partition) {
                        handle_timeout(shard, fx, &due, group, kind);
                    }
                }
                Timer::Member(key) => groups.fx.submit(Command::HandleTimeout(key.clone())),
                Timer::Retention => groups.expire(),
            }
        }
    }

    fn describe_timer(timer: &Timer) -> &'static str {
        timer.reason()
    }

    fn execute(groups: &mut GroupCoordinator, env: &mut Env, _: &mut Replicas, command: Command) {
        match command {
            Command::MarkerWritten { request, slot, result } => {
                env.notify(Notice::AppendFinished { waiter: Waiter::Marker { request, slot }, result });
            }
            Command::StartTimers(id) => {
                if let Ok((shard, fx)) = groups.shard_mut(&id)
                    && let Some(group) = shard.state.any_draft(&id)
                {
                    shard.start_missing_timers(fx, &group, env);
                }
            }
            Command::HandleTimeout(key) => {
                if let Ok((shard, fx)) = groups.shard_mut(&key.0) {
                    shard.handle_member_timeout(fx, key, env);
                }
            }
            Command::ChangeShareState(id) => {
                if let Some(job) = groups.share_job(&id, env) {
                    env.notify(Notice::ShareJob(job));
                }
            }
        }
    }
}

fn handle_timeout(shard: &mut Shard, fx: &mut Effects, id: &TimerId, group: &str, kind: &GroupTimer) {
    let Some(group) = shard.state.classic_group_mut(group) else { return };
    let proposal = match kind {
        GroupTimer::Session { member } => group.handle_session_timeout(fx, id, member),
        GroupTimer::Join => group.handle_join_timeout(fx),
        GroupTimer::Sync => group.handle_sync_timeout(fx),
    };
    if let Some(proposal) = proposal {
        shard.propose(fx, proposal);
    }
}
