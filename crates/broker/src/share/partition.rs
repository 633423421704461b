//! A partition in a share group at its leader, which loads its window from the share coordinator and stores changes.
//!
//! One write is in flight at a time, and the changes that arrive meanwhile share the next one. A failed write is
//! repeated until it succeeds or the coordinator refuses it for good. Nothing is rolled back, because a write whose
//! response is lost may have been stored.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use shore_base::Instant;
use shore_wire::error::ErrorCode;
use shore_wire::records::share::{ShareKey, ShareState};

use super::config::ShareConfig;
use super::event::{ShareEvent, SharePartitionView};
use super::window::{Span, Window};
use crate::env::{Env, Notice, Timer};
use crate::event::Event;
use crate::protocol::ResponseError;
use crate::replica::PartitionId;
use crate::replica_manager::Replicas;
use crate::request::RequestId;
use crate::share_state::{Job, Operation, Requester, StateRequest};

#[derive(Clone, Debug)]
pub struct SharePartition {
    pub group: Arc<str>,
    pub id: PartitionId,
    pub leader_epoch: i32,
    /// Distinguishes the results for an earlier copy of the same partition.
    pub ticket: u64,
    /// `None` until the state is loaded.
    pub state_epoch: Option<i32>,
    /// `None` until the start offset is known.
    pub window: Option<Window>,
    /// Whether the coordinator has a start offset. Until then, another leader could choose a later one.
    pub has_stored_start: bool,
    /// Whether the start offset must be written even if no record changes.
    pub has_unsent_start: bool,
    pub finished_writes: u64,
    is_writing: bool,
    /// When the timer for the locks fires.
    pub timer: Option<Instant>,
    /// The requests that wait for records or for a write.
    pub waiters: BTreeSet<RequestId>,
}

impl SharePartition {
    pub fn load(env: &mut Env, group: Arc<str>, id: PartitionId, leader_epoch: i32, ticket: u64) -> Self {
        let partition = Self {
            group,
            id,
            leader_epoch,
            ticket,
            state_epoch: None,
            window: None,
            has_stored_start: false,
            has_unsent_start: false,
            finished_writes: 0,
            is_writing: false,
            timer: None,
            waiters: BTreeSet::new(),
        };
        partition.call(env, Operation::Read, ShareState::default());
        partition
    }

    /// Handles the coordinator's result. After an error, the partition must be dropped, and clients get that error.
    pub fn handle_result(
        &mut self,
        env: &mut Env,
        result: Result<ShareState, ResponseError>,
    ) -> Result<(), ResponseError> {
        match (result, &mut self.window) {
            (Ok(state), None) => {
                self.state_epoch = Some(state.state_epoch);
                self.has_stored_start = state.start_offset >= 0;
                self.window = self.has_stored_start.then(|| Window::load(state.start_offset, &state.state_batches));
            }
            (Ok(_), Some(window)) => {
                window.finish_write();
                self.is_writing = false;
                self.has_stored_start = true;
                self.finished_writes += 1;
            }
            (Err(error), None) if error.code == ErrorCode::CoordinatorNotAvailable => {
                self.call(env, Operation::Read, ShareState::default());
            }
            (Err(error), Some(_)) if error.code == ErrorCode::CoordinatorNotAvailable => self.write(env),
            (Err(error), _) => {
                let code = match error.code {
                    ErrorCode::FencedLeaderEpoch | ErrorCode::FencedStateEpoch => ErrorCode::NotLeaderOrFollower,
                    ErrorCode::UnknownTopicOrPartition => error.code,
                    _ => ErrorCode::UnknownServerError,
                };
                return Err(ResponseError { code, ..error });
            }
        }
        self.publish(env);
        Ok(())
    }

    /// Reports and stores the changes of the window, and sets the timer for its locks.
    pub fn publish(&mut self, env: &mut Env) {
        let Some(window) = &mut self.window else { return };
        let topic = env.metadata.topics.get(&self.id.topic).map(|topic| topic.name.clone()).unwrap_or_default();
        for (change, span) in window.changes.drain(..) {
            env.emit(|| {
                Event::Share(ShareEvent {
                    group: self.group.clone(),
                    topic: topic.clone(),
                    partition: self.id.partition,
                    leader_epoch: self.leader_epoch,
                    change,
                    span,
                })
            });
        }
        let has_changes = self.has_unsent_start || window.has_unsent_states();
        let next_expiry = window.spans.iter().filter_map(Span::lock_end).min();
        self.set_timer(env, next_expiry);
        if has_changes && !self.is_writing {
            self.write(env);
        }
    }

    pub fn set_timer(&mut self, env: &mut Env, at: Option<Instant>) {
        let timer = Timer::ShareLocks { id: self.id, ticket: self.ticket };
        if let Some(old) = std::mem::replace(&mut self.timer, at) {
            env.cancel_timer(old, timer);
        }
        if let Some(at) = at {
            env.set_timer(at, timer);
        }
    }

    /// The value of `finished_writes` at which all changes so far are stored.
    pub fn write_goal(&self) -> u64 {
        let has_unsent = self.window.as_ref().is_some_and(Window::has_unsent_states);
        self.finished_writes + u64::from(self.is_writing) + u64::from(has_unsent)
    }

    /// Whether dropping the partition would lose nothing.
    pub fn is_idle(&self) -> bool {
        self.is_stored() && self.waiters.is_empty()
    }

    /// Whether there are no locks, and no changes that the coordinator lacks.
    pub fn is_stored(&self) -> bool {
        !self.is_writing && self.timer.is_none()
    }

    /// After an unclean election, the log can reuse offsets that the group has already finished.
    pub fn warn_if_past_log(&self, env: &mut Env, replicas: &Replicas) {
        let Some((window, replica)) = self.window.as_ref().zip(replicas.get(self.id)) else { return };
        if window.end() > replica.log.end_offset() {
            env.log_line(format!(
                "the share group {} has reached offset {} of {}-{}, but the log ends at {}, so the group can skip new \
                 records; reset it with kafka-share-groups --reset-offsets",
                self.group,
                window.end(),
                replica.topic,
                self.id.partition,
                replica.log.end_offset()
            ));
        }
    }

    fn write(&mut self, env: &mut Env) {
        let Some(window) = &mut self.window else { return };
        // A repeated write includes the changes for the next one, which requests may be waiting for.
        self.has_unsent_start = self.is_writing && (self.has_unsent_start || window.has_unsent_states());
        self.is_writing = true;
        let state = ShareState {
            state_epoch: self.state_epoch.unwrap_or(-1),
            start_offset: window.start,
            delivery_complete_count: i32::try_from(window.finished_count()).unwrap_or(-1),
            state_batches: window.begin_write(),
            ..ShareState::default()
        };
        self.call(env, Operation::Write, state);
    }

    fn call(&self, env: &mut Env, operation: Operation, state: ShareState) {
        let partitions = BTreeMap::from([(self.id, ShareState { leader_epoch: self.leader_epoch, ..state })]);
        let request = StateRequest { operation, group: self.group.clone(), partitions };
        env.notify(Notice::ShareJob(Job { requester: Requester::Partition { ticket: self.ticket }, request }));
    }
}

impl Window {
    pub fn view(self, env: &Env, key: &ShareKey, leader_epoch: i32, is_stored: bool) -> Option<SharePartitionView> {
        let config = ShareConfig::of(env, &key.group_id);
        Some(SharePartitionView {
            group: key.group_id.clone(),
            topic: env.metadata.topics.get(&key.topic_id)?.name.clone(),
            partition: key.partition,
            leader_epoch,
            start_offset: self.start,
            spans: self.spans,
            lock_duration: config.lock_duration,
            delivery_limit: config.delivery_limit,
            is_stored,
        })
    }
}
