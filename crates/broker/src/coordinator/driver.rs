//! Connects a coordinator's runtime to the broker.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_base::{Instant, WallTime};
use shore_log::{AppendError, Appended};
use shore_wire::batch::{BatchBuilder, BatchOptions};
use shore_wire::error::ErrorCode;

use super::effects::{Output, Producer, Records};
use super::runtime::Runtime;
use super::state_machine::StateMachine;
use crate::env::{CoordinatorLoad, CoordinatorNotice, Env};
use crate::replica::{Partition, PartitionId, Waiter, WriteId};
use crate::replica_manager::{ReplicaManager, Replicas};
use crate::request::{RequestContext, RequestId, Served};

/// A coordinator as a part of the broker.
#[derive(Clone)]
pub struct Coordinator<M: StateMachine> {
    pub(super) runtime: Runtime<M>,
    /// The requests to which the runtime has not responded yet.
    requests: BTreeMap<RequestId, RequestContext>,
    /// Loads that wait until their records are committed, or for a retry.
    pub(super) paused_loads: BTreeMap<PartitionId, CoordinatorLoad>,
}

/// The broker's interface to its coordinators. Each ignores the notices that are meant for another coordinator.
pub trait AnyCoordinator {
    fn handle_notice(&mut self, env: &mut Env, manager: &mut ReplicaManager, notice: &CoordinatorNotice);

    /// When to call [`Self::wake`], and the reason.
    fn next_wake(&self) -> Option<(Instant, &'static str)>;

    /// Runs the timers that are due.
    fn wake(&mut self, env: &mut Env, replicas: &mut Replicas);

    /// Drops a request whose connection is closed.
    fn drop_request(&mut self, request: RequestId);
}

impl<M: StateMachine> Coordinator<M> {
    pub fn new(runtime: Runtime<M>) -> Self {
        Self { runtime, requests: BTreeMap::new(), paused_loads: BTreeMap::new() }
    }

    pub const fn runtime(&self) -> &Runtime<M> {
        &self.runtime
    }

    /// Passes a request to the runtime, which responds now or later.
    pub fn serve(
        &mut self,
        env: &mut Env,
        replicas: &mut Replicas,
        ctx: &RequestContext,
        handle: impl FnOnce(&mut Runtime<M>, &mut Env),
    ) -> Served {
        self.requests.insert(ctx.id, ctx.clone());
        self.run(env, replicas, handle);
        Served::Parked
    }

    /// Calls the runtime, and handles its outputs.
    pub fn run<T>(
        &mut self,
        env: &mut Env,
        replicas: &mut Replicas,
        call: impl FnOnce(&mut Runtime<M>, &mut Env) -> T,
    ) -> T {
        self.update_clock(env);
        let result = call(&mut self.runtime, env);
        while let Some(output) = self.runtime.poll() {
            self.handle_output(env, replicas, output);
        }
        result
    }

    pub(super) fn update_clock(&mut self, env: &Env) {
        self.runtime.set_time(env.now, env.wall);
        self.runtime.fx.observed = env.observed;
    }

    fn handle_output(&mut self, env: &mut Env, replicas: &mut Replicas, output: Output<M>) {
        let wall = env.wall;
        match output {
            Output::Append { records, write, producer } => {
                let batch = build_batch::<M>(&records, producer, wall);
                let guard = producer.and_then(|producer| producer.guard);
                self.append(env, replicas, write, |partition| partition.append_internal(&batch, guard, wall));
            }
            Output::AppendMarker { marker, write } => {
                self.append(env, replicas, write, |partition| marker.append_to(partition, wall));
            }
            Output::Respond { request, response } => {
                let Some(ctx) = self.requests.remove(&request) else { return };
                let frame = M::encode_response(&response, ctx.correlation_id, ctx.api_version)
                    .unwrap_or_else(|error| panic!("{} v{}: {error}", ctx.api, ctx.api_version));
                env.respond(request, frame);
            }
            Output::Event(event) => env.emit(|| event.into()),
            Output::Command(command) => M::execute(&mut self.runtime, env, replicas, command),
        }
    }

    fn append(
        &mut self,
        env: &mut Env,
        replicas: &mut Replicas,
        write: WriteId,
        append: impl FnOnce(&mut Partition) -> Result<Appended, AppendError>,
    ) {
        let waiter = Waiter::Coordinator { topic: M::TOPIC.name, write, checks_isr: M::CHECKS_ISR_AFTER_APPEND };
        let result = match M::TOPIC.partition_id(&env.metadata, write.partition) {
            Some(id) => replicas.append_and_await_commit(env, id, waiter, append),
            None => Err(ErrorCode::NotCoordinator),
        };
        if result.is_err() {
            self.runtime.finish_write(write, result);
        }
    }
}

impl<M: StateMachine> AnyCoordinator for Coordinator<M> {
    fn handle_notice(&mut self, env: &mut Env, manager: &mut ReplicaManager, notice: &CoordinatorNotice) {
        let is_own = |id: PartitionId| M::TOPIC.contains(&env.metadata, id);
        let replicas = &mut manager.replicas;
        match *notice {
            CoordinatorNotice::WriteFinished { topic, write, result } if topic == M::TOPIC.name => {
                self.run(env, replicas, |runtime, _| runtime.finish_write(write, result));
            }
            CoordinatorNotice::BecameLeader { id, was_leader, high_watermark } if is_own(id) => {
                self.begin_load(env, manager, id, was_leader, high_watermark);
            }
            CoordinatorNotice::StoppedLeading(id) if is_own(id) => {
                self.paused_loads.remove(&id);
                self.run(env, replicas, |runtime, _| runtime.unload(id.partition));
            }
            CoordinatorNotice::ResumeLoad(id) => self.resume_load(env, manager, id),
            CoordinatorNotice::RecordsLoaded(load) if is_own(load.id) => self.continue_load(env, manager, load),
            CoordinatorNotice::LoadFailed { load, ref error } if is_own(load.id) => {
                self.schedule_load_retry(env, replicas, load, error);
            }
            CoordinatorNotice::TopicDeleted { ref name, .. } if **name == *M::TOPIC.name => {
                self.paused_loads.clear();
                while let Some((&partition, _)) = self.runtime.shards.first() {
                    self.run(env, replicas, |runtime, _| runtime.unload(partition));
                }
            }
            CoordinatorNotice::TopicDeleted { ref name, id } => {
                self.run(env, replicas, |runtime, env| M::forget_topic(runtime, name, id, env));
            }
            _ => {}
        }
    }

    fn next_wake(&self) -> Option<(Instant, &'static str)> {
        self.runtime.next_wake()
    }

    fn wake(&mut self, env: &mut Env, replicas: &mut Replicas) {
        if self.next_wake().is_some_and(|(due, _)| due <= env.now) {
            self.run(env, replicas, |runtime, _| runtime.wake());
        }
    }

    fn drop_request(&mut self, request: RequestId) {
        self.requests.remove(&request);
    }
}

fn build_batch<M: StateMachine>(records: &Records, producer: Option<Producer>, wall: WallTime) -> Bytes {
    let mut options = BatchOptions { base_sequence: M::BASE_SEQUENCE, ..BatchOptions::default() };
    if let Some(producer) = producer {
        options.producer_id = producer.id;
        options.producer_epoch = producer.epoch;
        options.transactional = true;
    }
    let mut batch = BatchBuilder::new(options);
    for (key, value) in records {
        batch.append(wall.as_millis(), Some(key), value.as_deref(), []);
    }
    batch.finish()
}
