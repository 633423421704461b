//! The environment in which all parts of the broker run.

mod metadata_cache;
mod notice;
mod output;
mod registration;
mod timer;

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use shore_base::{Duration, Instant, WallTime};
use shore_log::LogConfig;
use shore_log::storage::{FileName, StoreOp};
use shore_wire::frame::Frame;
use shore_wire::messages::KafkaRequest;

use crate::channels::{Destination, Lane, Outgoing};
use crate::config::alter::GROUP;
use crate::config::{Settings, group_value, log_config, topic_config, topic_value};
use crate::event::Event;
use crate::node_config::NodeConfig;
use crate::outgoing::Purpose;
use crate::rate::{Rate, Sensors};
use crate::replica::directory_name;
use crate::request::{RequestContext, RequestId, Served};
use crate::security::authorizer::{Access, Authorizer};

pub(crate) use metadata_cache::{Changes, MetadataCache};
pub(crate) use notice::{CoordinatorNotice, Notice, Unverified};
pub(crate) use output::{BrokerOutput, CoordinatorLoad, LOAD_BACKOFF, LoadFor};
pub(crate) use registration::{Lifecycle, Registration};
pub(crate) use timer::Timer;

/// What each part of the broker can read (configs, time, metadata), and where it puts its timers and outputs.
#[derive(Clone)]
pub(crate) struct Env {
    pub node: Arc<NodeConfig>,
    pub settings: Arc<Settings>,
    pub now: Instant,
    pub wall: WallTime,
    /// Whether to emit events.
    pub observed: bool,
    pub authorizer: Authorizer,
    pub metadata: MetadataCache,
    pub registration: Registration,
    pub timers: BTreeSet<(Instant, Timer)>,
    /// The bytes of the clients that have a quota.
    pub byte_rates: Sensors<Rate>,
    outputs: VecDeque<BrokerOutput>,
    notices: Vec<QueuedNotice>,
}

#[derive(Clone)]
pub(crate) struct QueuedNotice {
    pub notice: Notice,
    /// The outputs between this notice and the next. They wait until this notice is handled, so that all outputs leave
    /// the broker in the order of their causes.
    pub later_outputs: Vec<BrokerOutput>,
}

impl Env {
    pub fn new(
        node: Arc<NodeConfig>,
        settings: Arc<Settings>,
        metadata: MetadataCache,
        registration: Registration,
        now: Instant,
        wall: WallTime,
    ) -> Self {
        Self {
            authorizer: Authorizer::new(&settings),
            node,
            settings,
            now,
            wall,
            observed: false,
            metadata,
            registration,
            timers: BTreeSet::new(),
            byte_rates: Sensors::default(),
            outputs: VecDeque::new(),
            notices: Vec::new(),
        }
    }

    pub fn id(&self) -> i32 {
        self.node.node_id.0
    }

    /// The broker epoch. `None` until the broker is registered, and while it registers again.
    pub fn epoch(&self) -> Option<i64> {
        self.registration.lifecycle.epoch()
    }

    pub fn is_running(&self) -> bool {
        matches!(self.registration.lifecycle, Lifecycle::Running { .. })
    }

    /// Whether another process has registered with this broker's id, so that the metadata refers to that process.
    pub fn is_replaced(&self) -> bool {
        let registration = self.metadata.brokers.get(&self.id()).filter(|_| self.registration.has_caught_up);
        let is_other_process =
            registration.is_some_and(|broker| broker.incarnation_id != self.registration.incarnation_id);
        is_other_process || self.registration.duplicate_since.is_some()
    }

    pub fn directory_of(&self, topic: &str, partition: i32) -> FileName {
        self.node.directory.join(&directory_name(topic, partition))
    }

    pub fn log_config(&self, topic: &str) -> LogConfig {
        log_config(self.metadata.topic_configs(topic), self.metadata.dynamic_configs(self.id()), &self.settings)
    }

    pub fn min_insync_replicas(&self, topic: &str) -> usize {
        let config = topic_config("min.insync.replicas").expect("a topic config");
        let dynamic = self.metadata.dynamic_configs(self.id());
        let (value, _) = topic_value(config, self.metadata.topic_configs(topic), dynamic, &self.settings);
        value.trim().parse().unwrap_or(1)
    }

    /// A config of a group: its override, or else the value of the broker.
    pub fn group_config(&self, group: &str, name: &str) -> &str {
        group_value(name, self.metadata.configs(GROUP, group), &self.settings)
    }

    pub fn group_number(&self, group: &str, name: &str) -> i32 {
        self.group_config(group, name).parse().unwrap_or(0).max(0)
    }

    /// What the client of a request may do now. A broker serves clients only after it has caught up with the metadata
    /// log, so it has the ACLs.
    pub fn access(&self, ctx: &RequestContext) -> Access {
        self.authorizer.access(Some(&self.metadata.acls), &ctx.session, ctx.conn, ctx.api)
    }

    pub fn output(&mut self, output: BrokerOutput) {
        match self.notices.last_mut() {
            Some(queued) => queued.later_outputs.push(output),
            None => self.outputs.push_back(output),
        }
    }

    /// Adds operations to the next store call.
    pub fn store(&mut self, ops: impl IntoIterator<Item = StoreOp>) {
        for op in ops {
            self.output(BrokerOutput::Store(op));
        }
    }

    pub fn poll(&mut self) -> Option<BrokerOutput> {
        debug_assert!(self.notices.is_empty(), "each entry point of the broker handles its notices");
        self.outputs.pop_front()
    }

    pub fn notify(&mut self, notice: Notice) {
        self.notices.push(QueuedNotice { notice, later_outputs: Vec::new() });
    }

    pub fn has_notices(&self) -> bool {
        !self.notices.is_empty()
    }

    pub fn take_notices(&mut self) -> Vec<QueuedNotice> {
        std::mem::take(&mut self.notices)
    }

    /// Sends a request that times out after `request.timeout.ms`.
    pub fn send<M: KafkaRequest>(&mut self, to: (Destination, Lane), version: i16, request: &M, purpose: Purpose) {
        let timeout = self.settings.interval("request.timeout.ms");
        self.send_with_timeout(timeout, to, version, request, purpose);
    }

    pub fn send_with_timeout<M: KafkaRequest>(
        &mut self,
        timeout: Duration,
        to: (Destination, Lane),
        version: i16,
        request: &M,
        purpose: Purpose,
    ) {
        let request = Outgoing::new(self.id(), to, version, request, self.now + timeout, purpose);
        self.output(BrokerOutput::Send(request));
    }

    /// Responds to a request or closes its connection, unless the request is parked.
    pub fn finish_request(&mut self, id: RequestId, served: Served) {
        match served {
            Served::Response(frame) => self.respond(id, frame),
            Served::Parked => {}
            Served::NoResponse => self.output(BrokerOutput::NoResponse { request: id }),
            Served::Close(reason) => self.close(id, reason),
        }
    }

    pub fn respond(&mut self, request: RequestId, frame: Frame) {
        self.output(BrokerOutput::Respond { request, frame });
    }

    pub fn close(&mut self, request: RequestId, reason: String) {
        self.output(BrokerOutput::Close { request, reason });
    }

    /// Sets whether the requests behind this one on its connection have to wait.
    pub fn set_blocking(&mut self, request: RequestId, is_blocking: bool) {
        self.output(BrokerOutput::Block { request, is_blocking });
    }

    pub fn emit(&mut self, event: impl FnOnce() -> Event) {
        if self.observed {
            self.output(BrokerOutput::Event(event()));
        }
    }

    pub fn log_line(&mut self, line: String) {
        self.output(BrokerOutput::Log(line));
    }

    pub fn set_timer(&mut self, at: Instant, timer: Timer) {
        self.timers.insert((at, timer));
    }

    pub fn cancel_timer(&mut self, at: Instant, timer: Timer) {
        self.timers.remove(&(at, timer));
    }

    pub fn pop_due_timer(&mut self) -> Option<Timer> {
        self.timers.first().filter(|(due, _)| *due <= self.now)?;
        self.timers.pop_first().map(|(_, timer)| timer)
    }
}
