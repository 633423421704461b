//! Consumer instances. The first `consume` request creates one, and it stays in its group between requests.

use std::collections::{BTreeMap, VecDeque};

use serde_json::json;
use shore_app::{ClientId, HttpResponse, RequestId, Signal};
use shore_base::{Duration, Instant, MapValues, SmallMap};
use shore_client::{AnyClient, Commit, Consumer, ConsumerConfig, ConsumerEvent, TopicPartition, calls};

use super::messages::Messages;
use super::request::{InstanceCall, InstanceName};
use super::{Context, TIMEOUT};
use crate::failure::Failure;

#[derive(Clone, Default)]
pub(super) struct Instances(SmallMap<InstanceName, Instance>);

#[derive(Clone)]
struct Instance {
    consumer: ClientId,
    topics: Vec<String>,
    auto_commit: Option<Duration>,
    next_auto_commit: Option<Instant>,
    /// The offsets after the records that requests have returned, until the coordinator has confirmed their commit.
    consumed: BTreeMap<TopicPartition, i64>,
    /// A rebalance has taken partitions with uncommitted records since the last `consume`.
    has_lost_offsets: bool,
    /// The `consume` requests that wait for records, with their deadlines.
    waiting: Vec<(RequestId, Instant)>,
    /// The pending commits with their deadlines, oldest first. An automatic commit has no request.
    commits: VecDeque<Option<(RequestId, Instant)>>,
    last_request_at: Instant,
}

const MAX_INSTANCES: usize = 64;
const MAX_BUFFERED_BYTES: usize = 32 << 20;
const COMMIT_RETRY_INTERVAL: Duration = Duration::from_secs(1);
const IDLE_TIMEOUT: Duration = Duration::from_secs(300);

impl Instances {
    pub fn call(&mut self, context: &mut Context, id: RequestId, name: InstanceName, call: InstanceCall) {
        let now = context.now;
        if let InstanceCall::Consume { auto_commit, reset, .. } = call
            && !self.0.contains_key(&name)
        {
            if self.0.len() >= MAX_INSTANCES {
                let message =
                    format!("There are {MAX_INSTANCES} consumer instances already. Remove one with /delete-consumer.");
                return context.responses.push_back((id, HttpResponse::error(429, &message)));
            }
            let client = context.client_config(&name.1);
            let group_id = Some(name.0.clone());
            let config = ConsumerConfig {
                client,
                group_id,
                auto_offset_reset: reset,
                auto_commit: None,
                max_buffered_bytes: Some(MAX_BUFFERED_BYTES),
                ..ConsumerConfig::default()
            };
            let instance = Instance {
                consumer: context.clients.open_consumer(config),
                topics: Vec::new(),
                auto_commit,
                next_auto_commit: None,
                consumed: BTreeMap::new(),
                has_lost_offsets: false,
                waiting: Vec::new(),
                commits: VecDeque::new(),
                last_request_at: now,
            };
            self.0.insert(name.clone(), instance);
        }
        let Some(instance) = self.0.get_mut(&name) else {
            let message = format!("The group {} has no instance {}. A request to /consume creates it.", name.0, name.1);
            return context.responses.push_back((id, HttpResponse::error(404, &message)));
        };
        instance.last_request_at = now;
        match call {
            InstanceCall::Consume { topics, timeout, .. } => {
                if topics != instance.topics {
                    context.clients.consumer(instance.consumer).subscribe(now, &topics);
                    instance.topics = topics;
                }
                instance.has_lost_offsets = false;
                instance.waiting.push((id, now + timeout));
            }
            InstanceCall::Commit(positions) if positions.is_empty() && instance.has_lost_offsets => {
                let message = "The group has rebalanced, so the consumed records can no longer be committed. \
                               Consume them again.";
                context.responses.push_back((id, HttpResponse::error(409, message)));
            }
            InstanceCall::Commit(positions) if positions.is_empty() => instance.commit_consumed(context, Some(id)),
            InstanceCall::Commit(positions) if positions.iter().any(|position| position.offset < 0) => {
                context.responses.push_back((id, HttpResponse::error(400, "An offset must not be negative.")));
            }
            InstanceCall::Commit(positions) => {
                for position in &positions {
                    instance.skip_to(context, &position.tp(), position.offset);
                }
                instance.commit(context, positions.iter().map(|position| (position.tp(), position.offset)), Some(id))
            }
            InstanceCall::Delete => {
                self.remove(context, &name, &HttpResponse::error(410, "The instance was deleted."));
                context.responses.push_back((id, HttpResponse::success()));
            }
        }
    }

    pub fn run(&mut self, context: &mut Context) {
        for instance in self.0.values_mut() {
            instance.run(context);
        }
        let idle = self.0.iter().filter(|(_, instance)| instance.last_request_at + IDLE_TIMEOUT <= context.now);
        for name in idle.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            self.remove(context, &name, &HttpResponse::error(410, "The instance was idle."));
        }
    }

    pub fn handle_event(&mut self, context: &mut Context, client: ClientId, event: ConsumerEvent) {
        let Some((name, instance)) = self.0.iter_mut().find(|(_, instance)| instance.consumer == client) else {
            return;
        };
        let mut finish_commit =
            |response| context.responses.extend(instance.commits.pop_front().flatten().map(|(id, _)| (id, response)));
        let error = match event {
            ConsumerEvent::Committed { offsets } => {
                finish_commit(HttpResponse::success());
                return instance.consumed.retain(|tp, offset| !offsets.contains(&(tp.clone(), *offset)));
            }
            ConsumerEvent::CommitFailed { error } => {
                finish_commit(Failure::from(error).into());
                let retry_at = instance.auto_commit.map(|interval| context.now + interval.max(COMMIT_RETRY_INTERVAL));
                instance.next_auto_commit = instance.next_auto_commit.or(retry_at);
                return;
            }
            ConsumerEvent::Revoked { partitions } | ConsumerEvent::Lost { partitions } => {
                instance.has_lost_offsets |= partitions.iter().any(|tp| instance.consumed.contains_key(tp));
                return instance.consumed.retain(|tp, _| !partitions.contains(tp));
            }
            ConsumerEvent::Positioned { tp, .. } => {
                instance.consumed.remove(&tp);
                return;
            }
            ConsumerEvent::Failed { error, .. } => Failure::from(error).into(),
            ConsumerEvent::NoOffset { tp } => HttpResponse::error(
                400,
                &format!("The group has no offset for {tp}, and Kafka-Auto-Offset-Reset is none."),
            ),
            _ => return,
        };
        let name = name.clone();
        self.remove(context, &name, &error);
    }

    /// Removes a `consume` request that waits for records. Returns whether `id` was such a request.
    pub fn cancel(&mut self, id: RequestId) -> bool {
        self.0.values_mut().any(|instance| instance.waiting.extract_if(.., |(waiting, _)| *waiting == id).count() > 0)
    }

    pub fn signal(&mut self, context: &mut Context, client: ClientId, signal: Signal) -> bool {
        let Some(name) = self.0.iter().find(|(_, instance)| instance.consumer == client).map(|(name, _)| name.clone())
        else {
            return false;
        };
        match signal {
            Signal::Stop => self.remove(context, &name, &HttpResponse::error(503, "The instance was stopped.")),
            Signal::Kill => {
                self.remove(context, &name, &HttpResponse::error(503, "The instance has crashed."));
                context.clients.abort(client);
            }
        }
        true
    }

    fn remove(&mut self, context: &mut Context, name: &InstanceName, error: &HttpResponse) {
        let Some(mut instance) = self.0.remove(name) else { return };
        if instance.auto_commit.is_some() {
            instance.commit_consumed(context, None);
        }
        let pending = instance.waiting.into_iter().chain(instance.commits.into_iter().flatten());
        context.responses.extend(pending.map(|(id, _)| (id, error.clone())));
        context.clients.close(context.now, instance.consumer);
    }

    pub fn list(&self, context: &Context) -> HttpResponse {
        let mut groups: BTreeMap<&str, Vec<_>> = BTreeMap::new();
        for ((group, name), instance) in &self.0 {
            let Some(AnyClient::Consumer(consumer)) = context.clients.get(instance.consumer) else { continue };
            let topics = calls::by_topic(consumer.assignment().map(|tp| (tp.clone(), ())), |number, ()| number);
            let topics: Vec<_> = topics
                .map(|(topic, partitions)| json!({ "topic": topic.as_str(), "partitions": partitions }))
                .collect();
            groups.entry(group).or_default().push(json!({ "name": name, "topics": topics }));
        }
        HttpResponse::json(
            &groups
                .into_iter()
                .map(|(name, instances)| json!({ "name": name, "instances": instances }))
                .collect::<Vec<_>>(),
        )
    }

    pub fn pending_requests(&self) -> usize {
        self.0.values().map(|instance| instance.waiting.len() + instance.commits.len()).sum()
    }

    pub fn next_wake(&self) -> Option<Instant> {
        let wakes = self.0.values().flat_map(|instance| {
            let deadlines =
                instance.waiting.iter().chain(instance.commits.iter().flatten()).map(|(_, deadline)| *deadline);
            deadlines.chain(instance.next_auto_commit).chain([instance.last_request_at + IDLE_TIMEOUT])
        });
        wakes.min()
    }
}

impl Instance {
    fn run(&mut self, context: &mut Context) {
        let now = context.now;
        while !self.waiting.is_empty()
            && let Some(polled) = context.clients.consumer(self.consumer).poll_records(now)
        {
            let mut messages = Messages::default();
            for mut batch in polled {
                let count = messages.add(&batch.tp, &batch.records);
                if let Some(first_unused) = batch.records.get(count) {
                    context.clients.consumer(self.consumer).seek(now, &batch.tp, first_unused.offset);
                    batch.records.truncate(count);
                }
                if let Some(last) = batch.records.last() {
                    self.consumed.insert(batch.tp.clone(), last.offset + 1);
                    context.clients.report_consumed(self.consumer, batch);
                }
            }
            let (id, _) = self.waiting.remove(0);
            context.responses.push_back((id, messages.into_response()));
            self.next_auto_commit = self.next_auto_commit.or(self.auto_commit.map(|interval| now + interval));
        }
        let late = self.waiting.extract_if(.., |(_, deadline)| *deadline <= now);
        context.responses.extend(late.map(|(id, _)| (id, HttpResponse::json(&[(); 0]))));
        let late = self.commits.iter_mut().filter_map(|commit| commit.take_if(|(_, deadline)| *deadline <= now));
        context.responses.extend(
            late.map(|(id, _)| (id, HttpResponse::error(503, "The coordinator has not confirmed the commit yet."))),
        );
        if self.next_auto_commit.take_if(|at| *at <= now).is_some() {
            self.commit_consumed(context, None);
        }
        resume_polling(context.clients.consumer(self.consumer), now);
    }

    /// Seeks to a committed offset beyond the position, so that a client can skip a record that is too large.
    fn skip_to(&mut self, context: &mut Context, tp: &TopicPartition, offset: i64) {
        let consumer = context.clients.consumer(self.consumer);
        if consumer.position(tp).is_some_and(|position| position < offset) {
            consumer.seek(context.now, tp, offset);
            self.consumed.insert(tp.clone(), offset);
        }
    }

    fn commit_consumed(&mut self, context: &mut Context, request: Option<RequestId>) {
        self.commit(context, self.consumed.clone().into_iter(), request);
    }

    fn commit(
        &mut self,
        context: &mut Context,
        offsets: impl Iterator<Item = (TopicPartition, i64)>,
        request: Option<RequestId>,
    ) {
        let commits: Vec<Commit> = offsets.map(|(tp, offset)| Commit { tp, offset, metadata: String::new() }).collect();
        if commits.is_empty() {
            return context.responses.extend(request.map(|id| (id, HttpResponse::success())));
        }
        context.clients.consumer(self.consumer).commit_offsets(context.now, commits);
        self.commits.push_back(request.map(|id| (id, context.now + TIMEOUT)));
    }
}

/// A consumer takes part in rebalances only while it polls. Polling with paused partitions takes no records.
fn resume_polling(consumer: &mut Consumer, now: Instant) {
    if consumer.is_processing() {
        let partitions: Vec<TopicPartition> = consumer.assignment().cloned().collect();
        consumer.pause(now, &partitions);
        consumer.poll_records(now);
        consumer.resume(now, &partitions);
    }
}
