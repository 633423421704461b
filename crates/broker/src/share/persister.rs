//! Sends this broker's jobs to the share coordinators of their partitions, and retries them for a while.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use shore_base::{Duration, Instant};
use shore_wire::error::ErrorCode;
use shore_wire::records::share::ShareState;

use crate::coordinator_topic::CoordinatorTopic;
use crate::env::{BrokerOutput, Env, Notice, Timer};
use crate::outgoing::Batcher;
use crate::protocol::ResponseError;
use crate::replica::PartitionId;
use crate::share_state::{Job, Requester, StateRequest, StateResults, share_key};

/// After this time, the unfinished partitions of a job fail with COORDINATOR_NOT_AVAILABLE.
const JOB_TIMEOUT: Duration = Duration::from_secs(15);
const RETRY_BACKOFF: Duration = Duration::from_millis(100);

#[derive(Clone, Default)]
pub struct Persister {
    jobs: BTreeMap<u64, RunningJob>,
    last_job: u64,
    calls: Batcher<Call>,
    /// The calls that wait for the timer.
    retries: Vec<Call>,
}

#[derive(Clone)]
struct RunningJob {
    job: Job,
    results: StateResults,
    deadline: Instant,
}

/// One partition of a job.
#[derive(Clone, Copy)]
struct Call {
    job: u64,
    id: PartitionId,
}

impl Persister {
    /// [`Notice::ShareJobDone`] reports the results.
    pub fn submit(&mut self, env: &mut Env, job: Job) {
        self.last_job += 1;
        let calls = job.request.partitions.keys().map(|&id| Call { job: self.last_job, id }).collect();
        self.jobs.insert(self.last_job, RunningJob { job, results: BTreeMap::new(), deadline: env.now + JOB_TIMEOUT });
        self.report_if_done(env, self.last_job);
        self.route(env, calls);
    }

    pub fn retry(&mut self, env: &mut Env) {
        let calls = std::mem::take(&mut self.retries);
        self.route(env, calls);
    }

    pub fn handle_response(&mut self, env: &mut Env, coordinator: i32, response: Option<Bytes>) {
        let calls = self.calls.finish(coordinator);
        let Some(first) = calls.first() else { return };
        let mut results = self.jobs[&first.job].job.request.operation.decode_response(response);
        for call in calls {
            let is_temporary = |error: &ResponseError| match error.code {
                ErrorCode::NotCoordinator
                | ErrorCode::CoordinatorNotAvailable
                | ErrorCode::CoordinatorLoadInProgress => true,
                // The coordinator's metadata can be behind ours.
                ErrorCode::UnknownTopicOrPartition => {
                    env.metadata.partition(call.id.topic, call.id.partition).is_some()
                }
                _ => false,
            };
            match results.remove(&call.id).filter(|result| !result.as_ref().is_err_and(is_temporary)) {
                Some(result) => self.finish(env, call, result),
                None => self.retry_later(env, call),
            }
        }
        // Their coordinator may have changed while they were waiting.
        let waiting = self.calls.take_next(coordinator).unwrap_or_default();
        self.route(env, waiting);
    }

    fn route(&mut self, env: &mut Env, calls: Vec<Call>) {
        let topic = CoordinatorTopic::SHARE_STATE;
        if !calls.is_empty() && env.metadata.topic_id(topic.name).is_none() {
            env.notify(Notice::TopicNeeded(topic.name));
        }
        let mut coordinators = BTreeSet::new();
        for call in calls {
            let RunningJob { job, deadline, .. } = &self.jobs[&call.job];
            let group = &job.request.group;
            // A former group coordinator must not reset or delete state that its successor relies on.
            let is_deposed = matches!(job.requester, Requester::Group { .. })
                && CoordinatorTopic::GROUPS.coordinator_of(&env.metadata, group) != Some(env.id());
            if env.now >= *deadline || is_deposed {
                self.finish(env, call, Err(ErrorCode::CoordinatorNotAvailable.into()));
            } else if let Some(coordinator) =
                topic.coordinator_of(&env.metadata, &share_key(group, call.id).to_string())
            {
                self.calls.waiting_for(coordinator).push(call);
                coordinators.insert(coordinator);
            } else {
                self.retry_later(env, call);
            }
        }
        for coordinator in coordinators {
            self.send(env, coordinator);
        }
    }

    /// Sends the oldest call, together with those for the same group and operation.
    fn send(&mut self, env: &mut Env, coordinator: i32) {
        let Some(calls) = self.calls.take_next(coordinator) else { return };
        let StateRequest { operation, group, .. } = &self.jobs[&calls[0].job].job.request;
        let mut request = StateRequest { operation: *operation, group: group.clone(), partitions: BTreeMap::new() };
        let mut sent = Vec::new();
        for call in calls {
            let own = &self.jobs[&call.job].job.request;
            if own.operation == *operation && own.group == *group && !request.partitions.contains_key(&call.id) {
                request.partitions.insert(call.id, own.partitions[&call.id].clone());
                sent.push(call);
            } else {
                self.calls.waiting_for(coordinator).push(call);
            }
        }
        let deadline = env.now + env.settings.interval("share.coordinator.write.timeout.ms");
        env.output(BrokerOutput::Send(operation.outgoing(&request, env.id(), coordinator, deadline)));
        self.calls.start(coordinator, sent);
    }

    fn retry_later(&mut self, env: &mut Env, call: Call) {
        if self.retries.is_empty() {
            env.set_timer(env.now + RETRY_BACKOFF, Timer::ShareJobs);
        }
        self.retries.push(call);
    }

    fn finish(&mut self, env: &mut Env, call: Call, result: Result<ShareState, ResponseError>) {
        self.jobs.get_mut(&call.job).expect("a job outlives its calls").results.insert(call.id, result);
        self.report_if_done(env, call.job);
    }

    fn report_if_done(&mut self, env: &mut Env, number: u64) {
        let running = &self.jobs[&number];
        if running.results.len() == running.job.request.partitions.len()
            && let Some(RunningJob { job, results, .. }) = self.jobs.remove(&number)
        {
            env.notify(Notice::ShareJobDone { requester: job.requester, group: job.request.group, results });
        }
    }
}
