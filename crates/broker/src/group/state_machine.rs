//! The group coordinator's implementation of `StateMachine`.

use bytes::Bytes;
use shore_base::Uuid;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{EncodeError, Frame};
use shore_wire::records::group::{GroupRecord, TooLong};

use super::config::GroupConfig;
use super::effects::{Effects, Shared};
use super::event::GroupEvent;
use super::pending_offsets::PendingOffsets;
use super::response::GroupResponse;
use super::shard::{FollowUp, Groups, Shard, response_error};
use super::timer::{GroupTimer, Timer, TimerId};
use crate::coordinator::{Origin, Runtime, StateMachine};
use crate::coordinator_topic::CoordinatorTopic;
use crate::env::{Env, Notice};
use crate::image::MetadataImage;
use crate::replica::{Waiter, WriteId};
use crate::request::RequestId;

/// Holds the groups of all `__consumer_offsets` partitions that this broker leads.
pub type GroupCoordinator = Runtime<Groups>;

/// The result for the marker at position `slot` of a WriteTxnMarkers request.
#[derive(Clone, Debug)]
pub struct MarkerWritten {
    pub request: RequestId,
    pub slot: usize,
    pub result: Result<(), ErrorCode>,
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
    type Command = MarkerWritten;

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
            FollowUp::Nothing => {}
            FollowUp::Respond { request, response, on_failure } => {
                let response = match result {
                    Ok(()) => response,
                    Err(error) => on_failure(response, response_error(error)),
                };
                fx.respond(request, response);
            }
            FollowUp::StaticMemberReplaced(replacement) => shard.finish_replacement(fx, replacement, result),
            FollowUp::Assign { group, generation, leader, assignment } => {
                shard.finish_assignment(fx, &group, generation, &leader, assignment, result);
            }
            FollowUp::Gather { request, groups } => fx.finish_gathered_shard(request, &groups, result),
            FollowUp::MarkerWritten { request, slot } => {
                fx.submit(MarkerWritten { request, slot, result });
            }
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
    }

    fn forget_topic(groups: &mut GroupCoordinator, name: &str, id: Uuid) {
        groups.delete_topic_offsets(name, id);
    }

    fn forget_missing_topics(groups: &mut GroupCoordinator, partition: i32, image: &MetadataImage) {
        groups.delete_orphaned_offsets(partition, image);
    }

    fn wake(groups: &mut GroupCoordinator) {
        while let Some(due) = groups.fx.timers.pop_due(groups.fx.now) {
            match &due.timer {
                Timer::Group { partition, group, kind } => {
                    if let Some((shard, fx)) = groups.partition_mut(*partition) {
                        handle_timeout(shard, fx, &due, group, kind);
                    }
                }
                Timer::Retention => groups.expire(),
            }
        }
    }

    fn describe_timer(timer: &Timer) -> &'static str {
        timer.reason()
    }

    fn execute(_: &mut GroupCoordinator, env: &mut Env, MarkerWritten { request, slot, result }: MarkerWritten) {
        env.notify(Notice::AppendFinished { waiter: Waiter::Marker { request, slot }, result });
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
