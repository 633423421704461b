//! A worker. A standalone one is a leader without a group, whose storage is its memory.
//!
//! - `storage`, `topics`, `state`: the configs, offsets and statuses
//! - `group`, `assignor`, `protocol`: which jobs this worker has
//! - `reconcile`: starts and stops tasks, and writes what follows from the state
//! - `view`: the connectors for observers

mod assignor;
mod config;
mod group;
mod protocol;
mod reconcile;
mod state;
mod storage;
mod topics;
mod view;

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use shore_app::external::External;
use shore_app::{
    ActorEvent, ActorState, Application, ClientId, ClientOutput, Clients, Clock, Context, HttpRequest, HttpResponse,
    OtherCluster, Output, PendingWork, RequestId,
};
use shore_base::{Duration, Instant, SmallMap, SmallSort, WallTime, calendar};
use shore_client::{
    AdminEvent, AnyClient, AnyEvent, CallId, CallOptions, ClientConfig, ConsumerEvent, Input, ProducerConfig,
    ProducerEvent, calls,
};
use shore_wire::messages::MetadataResponse;

use self::config::Mode;
pub use self::config::Settings;
pub(crate) use self::config::WorkerConfig;
use self::group::{Group, Phase};
pub(crate) use self::state::{Job, StoredConnector, Target, Topic, offset_key};
use self::storage::Backend;
pub(crate) use self::storage::{Storage, SyncTicket};
use self::topics::{Topics, storage_record};
pub use self::view::{ConnectorView, TaskFailure, TaskView};
use crate::config::ConfigError;
use crate::connectors::Direction;
use crate::data::Value;
use crate::rest::Requests;
use crate::task::{Task, TaskContext, TaskId};

pub(crate) const CALL_OPTIONS: CallOptions =
    CallOptions { retry_for: Duration::from_secs(10), timeout: Duration::from_secs(10) };
/// Kafka's default of 5 minutes would look like a broken connector.
pub(crate) const TOPIC_DISCOVERY_INTERVAL: Duration = Duration::from_secs(5);
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(20);

/// A Kafka Connect worker. Each Kafka client of its tasks is a separate actor.
#[derive(Clone)]
pub struct Worker {
    /// The settings with which the worker has started.
    pub settings: Settings,
    pub(crate) config: Rc<WorkerConfig>,
    pub(crate) clock: Clock,
    pub(crate) clients: Clients,
    pub(crate) admin: ClientId,
    pub(crate) storage: Storage,
    pub(crate) tasks: BTreeMap<TaskId, Task>,
    pub(crate) requests: Requests,
    pub(crate) outputs: VecDeque<Output>,
    group: Option<Group>,
    life: Life,
    shutdown_deadline: Option<Instant>,
    /// The last status that this worker has written for each of its jobs.
    reported: SmallMap<Job, Value>,
    /// Covers the writes of `reconcile`.
    last_write: SyncTicket,
    last_http_request: u32,
    /// All topics, for `topics.regex`.
    cluster_topics: Vec<String>,
    discovery_call: Option<CallId>,
    discover_at: Instant,
    other_cluster: Option<Rc<OtherCluster>>,
    /// A worker of MirrorMaker writes its connectors once, when it first leads the group.
    has_written_connectors: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum Life {
    New,
    Running,
    StoppingTasks,
    Flushing(SyncTicket),
    Closing,
}

/// The leader of the worker group, which writes the connector and task configs.
pub(crate) enum Leader<'a> {
    This,
    Other(&'a str),
    Unknown,
}

impl Worker {
    /// Fails for settings that [`Settings::check`] refuses.
    pub fn start(settings: Settings, client: ClientConfig, now: Instant) -> Result<Self, ConfigError> {
        let own_client = ClientConfig { tracks_records: false, ..client.clone() };
        let config = WorkerConfig::read(&settings, client)?;
        let mut clients = Clients::default();
        let admin = clients.open_admin(own_client.clone());
        let (backend, group) = match &config.mode {
            Mode::Standalone { offsets_file } => {
                (Backend::File { path: offsets_file.clone(), is_loaded: false, is_saved: true }, None)
            }
            Mode::Distributed(distributed) => {
                let topics = Topics::open(distributed.topics.clone(), admin, &own_client, &mut clients);
                (
                    Backend::Topics(Box::new(topics)),
                    Some(Group::join(distributed, &config.id, &own_client, &mut clients, now)),
                )
            }
        };
        // Without their announcements, these clients are a part of the worker's own actor.
        while let Some(ClientOutput::Opened { .. }) = clients.next_output() {}
        let mut storage = Storage::new(backend);
        for connector in settings.standalone.iter().flatten() {
            storage.put_connector(connector.get("name").ok_or("a connector has no name")?, Some(connector));
        }
        Ok(Self {
            settings,
            config: Rc::new(config),
            clock: Clock { now, wall: WallTime::from_millis(0) },
            clients,
            admin,
            storage,
            tasks: BTreeMap::new(),
            requests: Requests::default(),
            outputs: VecDeque::new(),
            group,
            life: Life::New,
            shutdown_deadline: None,
            reported: SmallMap::new(),
            last_write: SyncTicket::default(),
            last_http_request: 0,
            cluster_topics: Vec::new(),
            discovery_call: None,
            discover_at: now,
            other_cluster: None,
            has_written_connectors: false,
        })
    }

    /// Works until everything waits. An error ends the worker.
    fn work(&mut self, external: &mut External) -> Result<(), String> {
        loop {
            self.storage.run(&mut self.clients, &mut external.files, self.clock)?;
            if core::mem::take(&mut self.storage.has_changed) {
                self.reconcile();
            }
            self.discover_topics();
            self.serve_requests();
            self.for_each_task(external, Task::run);
            self.send_registry_requests();
            self.continue_shutdown();
            let open_before = self.clients.all().count();
            self.clients.collect();
            if self.life == Life::Closing {
                return Ok(());
            }
            let mut has_progress = self.clients.all().count() != open_before;
            while let Some((client, event)) = self.clients.next_event() {
                // Only observed worlds have this event, and they must not behave differently.
                if !matches!(event, AnyEvent::Producer(ProducerEvent::Progress(_))) {
                    self.handle_event(client, event, external)?;
                    has_progress = true;
                }
            }
            if !has_progress && !self.storage.has_changed {
                return Ok(());
            }
        }
    }

    fn for_each_task(&mut self, external: &mut External, mut call: impl FnMut(&mut Task, &mut TaskContext<'_>)) {
        let Self { clock, clients, storage, outputs, config, cluster_topics, other_cluster, .. } = self;
        let context = &mut TaskContext {
            clock: *clock,
            clients,
            external,
            storage,
            outputs,
            worker: config,
            cluster_topics,
            other_cluster: other_cluster.as_deref(),
        };
        for task in self.tasks.values_mut() {
            let phase = task.phase;
            call(task, context);
            context.storage.has_changed |= task.phase != phase;
        }
    }

    fn handle_event(&mut self, client: ClientId, event: AnyEvent, external: &mut External) -> Result<(), String> {
        let is_own_consumer = self.group.as_ref().is_some_and(|group| client == group.member)
            || self.storage.topics().is_some_and(|topics| client == topics.consumer);
        if is_own_consumer
            && matches!(&event, AnyEvent::Consumer(ConsumerEvent::Failed { error, .. }) if error.is_denial())
        {
            self.report_denial();
        }
        match (event, &mut self.group, &mut self.storage.backend) {
            (AnyEvent::Admin(event), ..) if client == self.admin => self.handle_admin_event(event),
            (AnyEvent::Producer(event), _, Backend::Topics(topics)) if client == topics.producer => {
                topics.handle_producer_event(event)?
            }
            (AnyEvent::Consumer(event), Some(group), _) if client == group.member => {
                self.storage.has_changed = true;
                group.handle_event(event, &self.storage, &mut self.clients, self.clock.now)?;
            }
            (event, ..) => self.for_each_task(external, |task, context| {
                if task.owns(client) {
                    task.handle_event(client, event.clone(), context);
                }
            }),
        }
        Ok(())
    }

    fn handle_admin_event(&mut self, event: AdminEvent) {
        if let Backend::Topics(topics) = &mut self.storage.backend
            && topics.handle_admin_event(&event, &mut self.clients, self.clock.now)
        {
            self.report_denial();
        }
        if self.discovery_call.take_if(|call| *call == event.call).is_none() {
            self.requests.handle_admin_event(event);
        } else if let Ok(response) = event.result {
            let topics =
                response.into_message::<MetadataResponse>().topics.into_iter().filter(|topic| !topic.is_internal);
            self.cluster_topics = topics.filter_map(|topic| Some(topic.name?.into_string())).collect();
            self.cluster_topics.small_sort();
        }
    }

    /// Fails the waiting HTTP requests, which would otherwise time out. The worker's clients keep trying.
    fn report_denial(&mut self) {
        let topics = self.storage.topics().map(|topics| topics.names().join(", ")).unwrap_or_default();
        let group = self.settings.group().unwrap_or_default();
        self.requests.refuse_waiting(&format!(
            "The worker lacks ACLs. Its user needs Create, Read and Write on the topics {topics}, and Read on the \
             group {group}. The broker's log has the commands."
        ));
    }

    fn discover_topics(&mut self) {
        let now = self.clock.now;
        let has_regex =
            |task: &Task| matches!(&task.connector.direction, Direction::Sink(_, config) if config.regex.is_some());
        if self.discovery_call.is_none() && self.discover_at <= now && self.tasks.values().any(has_regex) {
            let call = self.clients.admin(self.admin).call(now, calls::metadata(None).into(), CALL_OPTIONS);
            self.discovery_call = Some(call);
            self.discover_at = now + TOPIC_DISCOVERY_INTERVAL;
        }
    }

    fn send_registry_requests(&mut self) {
        for pipeline in self.tasks.values_mut().map(|task| &mut task.common.pipeline) {
            for (converter, number) in pipeline.converters.iter_mut().flatten().zip(&mut pipeline.requests) {
                if let Some(request) = converter.registry().and_then(|registry| registry.next_request()) {
                    self.last_http_request += 1;
                    *number = Some(self.last_http_request);
                    self.outputs.push_back(Output::HttpRequest(self.last_http_request, request));
                }
            }
        }
    }

    pub(crate) fn send_http(&mut self, request: HttpRequest) -> u32 {
        self.last_http_request += 1;
        self.outputs.push_back(Output::HttpRequest(self.last_http_request, request));
        self.last_http_request
    }

    fn continue_shutdown(&mut self) {
        match self.life {
            Life::StoppingTasks if self.tasks.is_empty() => self.life = Life::Flushing(self.storage.sync()),
            Life::Flushing(ticket) if self.storage.is_synced(ticket) || !self.storage.is_loaded() => {
                self.log("INFO", "Kafka Connect stopped");
                self.clients.close_all(self.clock.now);
                self.life = Life::Closing;
            }
            _ => {}
        }
    }

    fn abort(&mut self) {
        self.clients.abort_all();
        self.life = Life::Closing;
    }

    pub(crate) fn leader(&self) -> Leader<'_> {
        match self.group.as_ref().map(|group| &group.phase) {
            _ if self.life != Life::Running => Leader::Unknown,
            None | Some(Phase::Stable { leader: None, .. }) => Leader::This,
            Some(Phase::Stable { leader: Some(leader), .. }) => Leader::Other(leader),
            Some(_) => Leader::Unknown,
        }
    }

    /// A stopping task can still commit, which would undo a change of its offsets.
    pub(crate) fn is_settled(&self) -> bool {
        self.is_assigned() && self.tasks.values().all(|task| !task.is_cancelled)
    }

    fn is_leader(&self) -> bool {
        matches!(self.leader(), Leader::This)
    }

    fn log(&mut self, level: &str, message: &str) {
        self.outputs.push_back(log_line(self.clock, level, message));
    }
}

impl Application for Worker {
    fn run(&mut self, context: &mut Context<'_>) {
        self.clock = context.clock;
        if self.other_cluster.is_none() {
            self.other_cluster = context.host.other_cluster().cloned().map(Rc::new);
        }
        if self.life == Life::New {
            self.life = Life::Running;
            let port = self.config.port;
            self.log(
                "INFO",
                &format!("Kafka Connect started. Within the cluster, its REST API is at http://localhost:{port}"),
            );
            self.log(
                "INFO",
                "Connectors use simulated files, tables and buckets, never real ones (docs/features/connect.md)",
            );
            if let Some(warning) = self.config.warning.clone() {
                self.log("WARN", &warning);
            }
        }
        if self.shutdown_deadline.is_some_and(|deadline| deadline <= self.clock.now) {
            self.abort();
        }
        if self.life == Life::Closing {
            self.clients.collect();
        } else if let Err(reason) = self.work(context.external) {
            self.outputs.push_back(Output::Event(ActorEvent::Problem(format!("The worker exits. {reason}"))));
            self.outputs.push_back(Output::Failure(reason));
            self.abort();
        }
    }

    fn handle(&mut self, now: Instant, client: ClientId, input: Input) {
        self.clients.handle(now, client, input);
    }

    fn wake(&mut self, now: Instant) {
        self.clients.wake(now);
    }

    fn poll(&mut self) -> Option<Output> {
        self.clients.next_output().map(Output::Client).or_else(|| self.outputs.pop_front())
    }

    fn next_wake(&self) -> Option<(Instant, &'static str)> {
        let storage = self.storage.topics().and_then(|topics| topics.deadline);
        let own = [storage, self.requests.deadline(), Some(self.discover_at), self.shutdown_deadline];
        let timers = self.tasks.values().flat_map(Task::timers).chain(own).flatten();
        // Work that is due but not done waits for a response, not for time to pass.
        let next = timers.filter(|at| *at > self.clock.now).chain(self.clients.next_wake()).min()?;
        Some((next, "a timer of a Connect worker"))
    }

    fn stop(&mut self, now: Instant) {
        if self.life == Life::Running {
            self.life = Life::StoppingTasks;
            self.storage.has_changed = true;
            self.shutdown_deadline = Some(now + SHUTDOWN_TIMEOUT);
        }
    }

    fn additional_groups(&self) -> Vec<&str> {
        self.tasks.values().filter_map(Task::group).collect()
    }

    fn collect_pending_work(&self, work: &mut PendingWork) {
        let topics = self.storage.topics();
        if let Some(AnyClient::Producer(producer)) = topics.and_then(|topics| self.clients.get(topics.producer)) {
            work.add_producer(producer);
        }
        let mut source_offsets = Vec::new();
        for task in self.tasks.values() {
            source_offsets.extend(task.collect_pending_work(&self.clients, work));
        }
        match &self.storage.backend {
            Backend::Topics(topics) => {
                for (key, offset) in source_offsets {
                    let record = storage_record(key, Some(offset.to_json()), self.clock);
                    work.add_commit_record(topics.offsets_topic(), &record);
                }
            }
            Backend::File { path, .. } if !source_offsets.is_empty() => {
                work.commit_file = Some(self.storage.offsets_file_with(path, source_offsets));
            }
            Backend::File { .. } => {}
        }
    }

    fn is_done(&self) -> bool {
        self.clients.is_empty()
    }

    fn state(&self) -> ActorState {
        let (state, member_id) = match self.group.as_ref().and_then(|group| self.clients.get(group.member)) {
            Some(AnyClient::Consumer(member)) => (member.state(), member.member_id()),
            _ => ("out", ""),
        };
        let group = self.settings.group().unwrap_or_default().to_owned();
        ActorState::Worker {
            group,
            state,
            member_id: member_id.to_owned(),
            tasks: self.tasks.keys().map(TaskId::to_string).collect(),
        }
    }

    fn client(&self, id: ClientId) -> Option<&AnyClient> {
        self.clients.get(id)
    }

    fn describe_client_owner(&self) -> &'static str {
        "a task of Kafka Connect; pause its connector, or stop its worker"
    }

    fn http_port(&self) -> Option<u16> {
        Some(self.config.port)
    }

    fn serve_http(&mut self, context: &mut Context<'_>, id: RequestId, request: &HttpRequest) {
        self.requests.add(id, request.clone(), context.clock.now);
    }

    fn handle_http_response(&mut self, number: u32, response: &HttpResponse) {
        self.requests.handle_http_response(number, response);
        for pipeline in self.tasks.values_mut().map(|task| &mut task.common.pipeline) {
            for (converter, awaited) in pipeline.converters.iter_mut().flatten().zip(pipeline.requests) {
                if let Some(registry) = converter.registry().filter(|_| awaited == Some(number)) {
                    registry.handle_response(response);
                }
            }
        }
    }
}

/// As in Kafka Connect, producers wait for the brokers for as long as it takes.
pub(crate) fn patient_producer(client: ClientConfig) -> ProducerConfig {
    let for_ever = Duration::from_millis(i32::MAX as u64);
    ProducerConfig { client, delivery_timeout: for_ever, max_block: for_ever, ..ProducerConfig::default() }
}

pub(crate) fn log_line(clock: Clock, level: &str, message: &str) -> Output {
    Output::Log(format!("[{}] {level} {message}", calendar::format(clock.wall.as_millis(), ' ', ',')))
}
