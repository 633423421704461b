//! The life of a task: it starts from the stored offsets, runs until it fails or must stop, and then commits.

mod pipeline;
mod sink;
mod source;
mod writer;

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::rc::Rc;

use shore_app::external::External;
use shore_app::{ClientId, Clients, Clock, OtherCluster, Output, PendingWork};
use shore_base::{Duration, Instant, Random};
use shore_client::{AnyEvent, ClientConfig};

pub(crate) use self::pipeline::Pipeline;
use self::sink::SinkTask;
pub(crate) use self::sink::{ConsumerOverrides, SinkConfig};
pub(crate) use self::source::SourceConfig;
use self::source::SourceTask;
use self::writer::Writer;
use crate::connectors::{Connector, Direction, Source};
use crate::data::Value;
use crate::error::{Error, Result};
use crate::worker::{Storage, SyncTicket, WorkerConfig};

/// How long a stopping task waits for acknowledgements, and then for its last commit.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Clone)]
pub(crate) struct Task {
    pub connector: Rc<Connector>,
    pub common: Common,
    pub phase: Phase,
    /// The task stays failed until it is replaced.
    pub error: Option<Error>,
    /// The worker removes the task when it has ended.
    pub is_cancelled: bool,
    work: Work,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TaskId {
    pub connector: String,
    pub number: u32,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Phase {
    /// It waits for the offsets of its predecessor.
    Starting(SyncTicket),
    Running,
    Flushing {
        deadline: Instant,
    },
    Closing {
        deadline: Instant,
    },
    Ended,
}

#[derive(Clone)]
enum Work {
    Source(Box<SourceTask>),
    Sink(Box<SinkTask>),
}

/// The state that is common to source and sink tasks.
#[derive(Clone)]
pub(crate) struct Common {
    pub id: TaskId,
    pub is_paused: bool,
    pub pipeline: Pipeline,
    /// The records that have reached Kafka or the sink.
    pub copied: u64,
    /// Writes the records of a source, or the dead letters of a sink.
    writer: Writer,
}

/// The worker's resources that a running task can use.
pub(crate) struct TaskContext<'a> {
    pub clock: Clock,
    pub clients: &'a mut Clients,
    pub external: &'a mut External,
    pub storage: &'a mut Storage,
    pub outputs: &'a mut VecDeque<Output>,
    pub worker: &'a WorkerConfig,
    /// All topics, if a sink has `topics.regex`.
    pub cluster_topics: &'a [String],
    pub other_cluster: Option<&'a OtherCluster>,
}

impl Task {
    pub fn new(id: TaskId, connector: Rc<Connector>, worker: &WorkerConfig, storage: &mut Storage) -> Self {
        let (work, producer) = match connector.direction.clone() {
            Direction::Source(source, config) => (Work::Source(Box::new(SourceTask::new(source, config))), "producer"),
            Direction::Sink(sink, config) => (Work::Sink(Box::new(SinkTask::new(sink, config))), "dlq-producer"),
        };
        let is_visible = !matches!(&work, Work::Source(task) if !task.source.has_visible_records());
        let writer = Writer::new(format!("connector-{producer}-{id}"), is_visible);
        let common =
            Common { id, is_paused: false, pipeline: connector.pipeline.with_defaults(worker), copied: 0, writer };
        Self { connector, common, phase: Phase::Starting(storage.sync()), error: None, is_cancelled: false, work }
    }

    pub fn run(&mut self, context: &mut TaskContext<'_>) {
        let now = context.clock.now;
        if matches!(self.phase, Phase::Starting(ticket) if context.storage.is_synced(ticket)) {
            self.phase = Phase::Running;
        }
        if self.phase == Phase::Running {
            let result = match &mut self.work {
                Work::Source(source) => source.run(&mut self.common, context),
                Work::Sink(sink) => sink.run(&mut self.common, context),
            };
            self.check(result, context);
        }
        if matches!(self.phase, Phase::Flushing { deadline } if deadline <= now || self.common.writer.is_idle()) {
            match &mut self.work {
                Work::Source(task) => {
                    task.commit(&mut self.common, context);
                    task.source.close(context.clients);
                }
                Work::Sink(sink) => sink.close(&self.common, context),
            }
            self.common.writer.abort(context.clients);
            self.phase = Phase::Closing { deadline: now + STOP_TIMEOUT };
        }
        if let Phase::Closing { deadline } = self.phase {
            match self.consumer().filter(|consumer| context.clients.get(*consumer).is_some()) {
                Some(_) if now < deadline => return,
                Some(consumer) => context.clients.abort(consumer),
                None => {}
            }
            self.phase = Phase::Ended;
        }
    }

    pub fn cancel(&mut self, now: Instant) {
        self.is_cancelled = true;
        self.stop(now);
    }

    /// Returns the uncommitted offsets of a source, by their keys, because the worker knows where they belong.
    pub fn collect_pending_work(&self, clients: &Clients, work: &mut PendingWork) -> BTreeMap<String, Value> {
        let is_writing = self.error.is_none() && matches!(self.phase, Phase::Running | Phase::Flushing { .. });
        if is_writing {
            self.common.writer.collect_pending_work(clients, work);
        }
        match &self.work {
            Work::Source(source) if is_writing => return source.uncommitted_offsets(&self.common),
            Work::Sink(sink) if self.phase != Phase::Ended => sink.collect_pending_work(is_writing, work),
            Work::Source(_) | Work::Sink(_) => {}
        }
        BTreeMap::new()
    }

    /// The consumer group of a sink.
    pub fn group(&self) -> Option<&str> {
        match &self.connector.direction {
            Direction::Sink(_, config) => Some(&config.group),
            Direction::Source(..) => None,
        }
    }

    pub fn owns(&self, client: ClientId) -> bool {
        self.common.writer.owns(client)
            || self.consumer() == Some(client)
            || self.source().is_some_and(|it| it.owns(client))
    }

    pub fn handle_event(&mut self, client: ClientId, event: AnyEvent, context: &mut TaskContext<'_>) {
        let result = match (event, &mut self.work) {
            (AnyEvent::Consumer(event), Work::Sink(sink)) if self.phase == Phase::Running => {
                sink.handle_event(event, context)
            }
            (event, Work::Source(task)) if task.source.owns(client) => {
                return task.source.handle_event(client, event, context);
            }
            (AnyEvent::Producer(event), Work::Source(task)) => {
                task.handle_producer_event(&event);
                self.common.writer.handle_event(AnyEvent::Producer(event))
            }
            (event, _) => self.common.writer.handle_event(event),
        };
        self.check(result, context);
    }

    pub fn timers(&self) -> Vec<Option<Instant>> {
        match (self.phase, &self.work) {
            (Phase::Running, Work::Source(source)) => source.timers(&self.common),
            (Phase::Running, Work::Sink(sink)) => sink.timers(&self.common),
            (Phase::Flushing { deadline } | Phase::Closing { deadline }, _) => vec![Some(deadline)],
            (Phase::Starting(_) | Phase::Ended, _) => Vec::new(),
        }
    }

    pub fn sink(&self) -> Option<&SinkTask> {
        if let Work::Sink(sink) = &self.work { Some(sink) } else { None }
    }

    pub fn source(&self) -> Option<&dyn Source> {
        if let Work::Source(task) = &self.work { Some(&*task.source) } else { None }
    }

    fn consumer(&self) -> Option<ClientId> {
        self.sink()?.consumer
    }

    fn check(&mut self, result: Result<()>, context: &mut TaskContext<'_>) {
        if let (Err(error), None) = (result, &self.error) {
            context.log("ERROR", &format!("Task {} has failed, and needs a restart: {error}", self.common.id));
            context.outputs.push_back(Output::Failure(format!("task {}: {error}", self.common.id)));
            self.error = Some(error);
            self.stop(context.clock.now);
        }
    }

    fn stop(&mut self, now: Instant) {
        if matches!(self.phase, Phase::Starting(_) | Phase::Running) {
            self.phase = Phase::Flushing { deadline: now + STOP_TIMEOUT };
        }
    }
}

impl TaskContext<'_> {
    fn client_config(&self, client_id: &str) -> ClientConfig {
        let defaults = self.worker.client.clone();
        let seed = Random::stream(defaults.seed ^ self.clock.now.as_micros(), client_id).next_u64();
        ClientConfig { client_id: client_id.to_owned(), seed, ..defaults }
    }

    fn log(&mut self, level: &str, message: &str) {
        self.outputs.push_back(crate::worker::log_line(self.clock, level, message));
    }
}

impl fmt::Display for TaskId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.connector, self.number)
    }
}
