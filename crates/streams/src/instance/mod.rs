//! An instance of an application: one stream thread with its four clients.
//!
//! - `topics` checks the inputs and creates the internal topics, before each rebalance
//! - `group` joins the group and takes the tasks that `assignor` has given to this instance
//! - `restoration` reads changelogs into the stores of new tasks, standbys and global tables
//! - `processing` runs the tasks and sends their output, and `commit` commits the offsets of their input
//! - `local_state` keeps the stores over a clean restart
//!
//! There is one way to recover from anything that makes a commit impossible: the instance discards its running tasks,
//! replaces its producer and joins the group again. The tasks are then restored like any new ones.

mod assignor;
mod commit;
mod group;
mod local_state;
mod processing;
mod restoration;
mod topics;

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_app::{
    ActorEvent, ActorState, Application, ClientId, Context, LocalFiles, Output, PendingWork, Source,
    assigned_partitions,
};
use shore_base::{Collect, Duration, Instant, SmallMap};
use shore_client::{Admin, ClientConfig, Consumer, ConsumerConfig, Input, OffsetReset, Producer, TopicPartition};

use self::commit::{Commits, new_producer};
use self::restoration::Changelog;
use self::topics::Topics;
use crate::config::with_configs_of_source;
use crate::task::{Failure, Outgoing, Stores, Task, global_stores, streams_exception};
use crate::topology::TopicId;
use crate::{Config, Topology, compile};

pub use self::restoration::Progress;

const CONSUMER: ClientId = ClientId::MAIN;
const RESTORE_CONSUMER: ClientId = ClientId(1);
const ADMIN: ClientId = ClientId(2);
/// Each producer that replaces it gets the next id.
const FIRST_PRODUCER: ClientId = ClientId(3);

const CLOSE_TIMEOUT: Duration = Duration::from_secs(30);
const MAX_LOG_LINES: usize = 50;

/// A line of [`Instance::log`].
#[derive(Clone, Debug)]
pub struct LogLine {
    pub at: Instant,
    pub text: Rc<str>,
    /// Whether the line reports [`Instance::failure`].
    pub is_failure: bool,
}

#[derive(Clone)]
pub struct Instance {
    pub settings: Rc<Settings>,
    pub topology: Rc<Topology>,
    pub config: Rc<Config>,
    pub tasks: BTreeMap<TaskId, AssignedTask>,
    pub globals: Stores,
    /// Why the instance has shut down.
    pub failure: Option<Rc<Failure>>,
    /// The last lines that the code has printed, and the last warnings.
    pub log: VecDeque<LogLine>,
    pub counts: Counts,
    phase: Phase,
    /// The deadline of a clean shutdown.
    stop_by: Option<Instant>,
    topics: Topics,
    changelogs: BTreeMap<Partition, Changelog>,
    commits: Commits,
    /// The output for which the producer has no room yet.
    unsent: VecDeque<Outgoing>,
    /// The sources of records that the producer has not reported as queued yet.
    lineage: Vec<(u64, Source)>,
    /// Work takes virtual time.
    processing_until: Instant,
    restoring_until: Instant,
    /// The tasks take turns.
    last_task: Option<TaskId>,
    client: ClientConfig,
    consumer: Consumer,
    restore_consumer: Consumer,
    admin: Admin,
    producer: Producer,
    producer_id: ClientId,
    outputs: VecDeque<Output>,
    now: Instant,
}

/// The name, the source and the configs of an instance.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    /// The `client.id`, by which actions find the instance.
    pub name: String,
    /// Instances with the same id share the work.
    pub application_id: String,
    pub source: std::sync::Arc<str>,
    pub configs: BTreeMap<String, String>,
    /// The records that the instance processes in a second; 0 for no limit.
    pub pace: u64,
    /// The changelog records that it restores in a second; 0 for no limit.
    pub restore_pace: u64,
}

#[derive(Clone, Copy, Debug, Default)]
pub struct Counts {
    pub processed: u64,
    /// The records that an exception handler has skipped.
    pub skipped: u64,
    /// The changelog records for which tasks had to wait.
    pub restored: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct TaskId {
    pub subtopology: usize,
    pub partition: i32,
}

#[derive(Clone)]
pub struct AssignedTask {
    pub task: Task,
    pub role: Role,
    pub was_standby: bool,
    /// The input partitions. A topic can have fewer partitions than the others.
    inputs: SmallMap<TopicId, TopicPartition>,
    /// The end of the wait for an empty input.
    idle_until: Option<Instant>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Active, but its stores are not complete yet.
    Restoring,
    Running,
    /// It was active, and waits for the end of a rebalance.
    Suspended,
    Standby,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    Starting,
    Rebalancing,
    Restoring,
    Running,
    /// The group's leader runs another topology, so this instance has no tasks.
    Excluded,
    Stopping,
    Failed,
}

#[derive(Clone)]
enum Phase {
    /// The instance checks its topics. The consumer has not subscribed yet.
    Starting,
    /// A rebalance has begun. The instance commits its work, checks its topics, and joins.
    Preparing,
    Joining,
    Assigned,
    Excluded,
    Closing,
}

type Partition = (TopicId, i32);

impl Settings {
    pub fn compile(&self) -> Result<(Topology, Config), Box<shore_java_interpreter::Exception>> {
        let config = Config::new(&self.application_id, &with_configs_of_source(&self.configs, &self.source)?)?;
        Ok((compile(&self.source, &config)?, config))
    }
}

impl Instance {
    /// `files` are those that the last instance with this name has left.
    pub fn start(
        settings: Settings,
        client: ClientConfig,
        files: &LocalFiles,
        now: Instant,
    ) -> Result<Self, Box<shore_java_interpreter::Exception>> {
        let (topology, config) = settings.compile()?;
        let reader = ConsumerConfig {
            client: ClientConfig { allow_auto_create_topics: false, ..client.clone() },
            auto_offset_reset: OffsetReset::Earliest,
            isolation: config.isolation,
            auto_commit: None,
            max_poll_records: 1_000,
            ..ConsumerConfig::default()
        };
        let external = topology.topics.iter().filter(|topic| topic.kind == crate::topology::TopicKind::External);
        let member = ConsumerConfig {
            group_id: Some(config.application_id.clone()),
            topic_offset_resets: external
                .map(|topic| (topic.name.to_string(), config.offset_reset))
                .collect_small_map(),
            session_timeout: config.session_timeout,
            heartbeat_interval: config.heartbeat_interval,
            assignors: Vec::new(),
            ..reader.clone()
        };
        let restore_batch =
            if settings.restore_pace == 0 { 1_000 } else { (settings.restore_pace / 10).clamp(1, 1_000) };
        let mut instance = Self {
            tasks: BTreeMap::new(),
            globals: global_stores(&topology),
            failure: None,
            log: VecDeque::new(),
            counts: Counts::default(),
            phase: Phase::Starting,
            stop_by: None,
            topics: Topics::new(&topology),
            changelogs: BTreeMap::new(),
            commits: Commits::new(&config, now),
            unsent: VecDeque::new(),
            lineage: Vec::new(),
            processing_until: now,
            restoring_until: now,
            last_task: None,
            consumer: Consumer::new(member),
            admin: Admin::new(reader.client.clone()),
            restore_consumer: Consumer::new(ConsumerConfig { max_poll_records: restore_batch as u32, ..reader }),
            producer: new_producer(&client, &config, now),
            producer_id: FIRST_PRODUCER,
            outputs: VecDeque::new(),
            settings: Rc::new(settings),
            topology: Rc::new(topology),
            config: Rc::new(config),
            client,
            now,
        };
        for line in &instance.topology.clone().printed {
            instance.print(line);
        }
        instance.load_local_state(files);
        Ok(instance)
    }

    pub fn status(&self) -> Status {
        match self.phase {
            _ if self.failure.is_some() => Status::Failed,
            _ if self.stop_by.is_some() => Status::Stopping,
            Phase::Starting => Status::Starting,
            Phase::Preparing | Phase::Joining | Phase::Closing => Status::Rebalancing,
            Phase::Excluded => Status::Excluded,
            Phase::Assigned if self.tasks.values().any(|task| task.role == Role::Restoring) => Status::Restoring,
            Phase::Assigned => Status::Running,
        }
    }

    /// Whether the output of all processed records has been delivered, and can be read.
    pub fn is_flushed(&self) -> bool {
        let has_transaction = self.config.is_exactly_once && !self.commits.is_clean();
        self.unsent.is_empty() && self.producer.unfinished() == 0 && !has_transaction
    }

    fn step(&mut self, files: &mut LocalFiles) {
        if matches!(self.phase, Phase::Closing) {
            return;
        }
        self.send_output();
        self.commit_if_due();
        self.check_call_deadline();
        if self.stop_by.is_some() {
            if self.commits.is_clean() {
                self.save_local_state(files);
                self.close();
            }
            return;
        }
        self.join_when_ready();
        self.fetch_inputs();
        self.restore();
        self.process();
    }

    /// Passes on the outputs of all clients, and handles their events. Returns whether there was an event.
    fn poll_clients(&mut self) -> bool {
        let mut had_event = false;
        loop {
            if let Some(event) = next_event(&mut self.outputs, self.producer_id, || self.producer.poll()) {
                self.handle_producer_event(event);
            } else if !self.lineage.is_empty() {
                self.outputs.push_back(Output::Event(ActorEvent::Derived(std::mem::take(&mut self.lineage))));
            } else if let Some(event) = next_event(&mut self.outputs, CONSUMER, || self.consumer.poll()) {
                self.handle_consumer_event(event);
            } else if let Some(event) = next_event(&mut self.outputs, RESTORE_CONSUMER, || self.restore_consumer.poll())
            {
                self.handle_restore_event(event);
            } else if let Some(event) = next_event(&mut self.outputs, ADMIN, || self.admin.poll()) {
                if self.topics.awaits(event.call) {
                    self.handle_topics_response(event)
                } else {
                    self.handle_end_offset(event)
                }
            } else {
                return had_event;
            }
            had_event = true;
        }
    }

    /// Shuts down without a commit, so the next instance reads the same records again.
    fn fail(&mut self, failure: Failure) {
        if !matches!(self.phase, Phase::Closing) {
            let problem = format!("failed: {failure}");
            self.add_log_line(&problem, true);
            self.emit(ActorEvent::Problem(problem));
            self.outputs.push_back(Output::Failure(failure.to_string()));
            self.failure = Some(Rc::new(failure));
            self.close();
        }
    }

    fn fail_with(&mut self, message: String) {
        self.fail(streams_exception(message).into());
    }

    fn close(&mut self) {
        self.phase = Phase::Closing;
        self.unsent.clear();
        self.producer.close(self.now);
        self.consumer.close(self.now);
        self.restore_consumer.close(self.now);
        self.admin.close(self.now);
    }

    fn warn(&mut self, problem: String) {
        self.add_log_line(&problem, false);
        self.emit(ActorEvent::Problem(problem));
    }

    fn print(&mut self, line: &str) {
        self.add_log_line(line, false);
        self.outputs.push_back(Output::Log(line.to_owned()));
    }

    fn add_log_line(&mut self, line: &str, is_failure: bool) {
        if self.log.len() == MAX_LOG_LINES {
            self.log.pop_front();
        }
        let text = line[..line.floor_char_boundary(4_000)].into();
        self.log.push_back(LogLine { at: self.now, text, is_failure });
    }

    fn emit(&mut self, event: ActorEvent) {
        self.outputs.push_back(Output::Event(event));
    }

    fn topic_partition(&self, (topic, partition): Partition) -> TopicPartition {
        TopicPartition::new(&*self.topology.topics[topic].name, partition)
    }

    fn find_partition(&self, tp: &TopicPartition) -> Option<Partition> {
        Some((self.topology.find_topic(&tp.topic)?, tp.partition))
    }
}

impl Application for Instance {
    fn handle(&mut self, now: Instant, client: ClientId, input: Input) {
        match client {
            CONSUMER => self.consumer.handle(now, input),
            RESTORE_CONSUMER => self.restore_consumer.handle(now, input),
            ADMIN => self.admin.handle(now, input),
            _ if client == self.producer_id => self.producer.handle(now, input),
            _ => {}
        }
    }

    fn wake(&mut self, now: Instant) {
        for client in [CONSUMER, RESTORE_CONSUMER, ADMIN, self.producer_id] {
            self.handle(now, client, Input::Wake);
        }
    }

    fn run(&mut self, context: &mut Context<'_>) {
        self.now = context.clock.now;
        if matches!(self.phase, Phase::Starting) {
            local_state::invalidate(context.files);
        }
        self.poll_clients();
        loop {
            self.step(context.files);
            if !self.poll_clients() {
                return;
            }
        }
    }

    fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    fn next_wake(&self) -> Option<(Instant, &'static str)> {
        let timers = [
            (Some(self.processing_until), "the application is done"),
            (Some(self.restoring_until), "restoration continues"),
            (
                self.tasks.values().filter_map(|task| task.idle_until).filter(|at| *at > self.now).min(),
                "max.task.idle.ms",
            ),
            (self.commits.next_due(), "commit.interval.ms"),
            (self.commits.call_deadline, "max.block.ms"),
            (self.topics.next_due(), "check the topics"),
            (self.stop_by, "close timeout"),
        ];
        // Work that is due but not done waits for a response.
        let own = timers.map(|(at, reason)| Some((at.filter(|at| *at > self.now)?, reason)));
        let clients = [
            self.consumer.next_wake(),
            self.restore_consumer.next_wake(),
            self.admin.next_wake(),
            self.producer.next_wake(),
        ];
        own.into_iter().chain(clients).flatten().min_by_key(|(at, _)| *at)
    }

    fn stop(&mut self, now: Instant) {
        self.stop_by.get_or_insert(now + CLOSE_TIMEOUT);
    }

    fn collect_pending_work(&self, work: &mut PendingWork) {
        if self.config.is_exactly_once || matches!(self.phase, Phase::Closing) {
            return;
        }
        work.add_producer(&self.producer);
        for outgoing in &self.unsent {
            work.add_record(&self.topology.topics[outgoing.topic].name, &outgoing.record, outgoing.key_hash);
        }
        for (tp, offset) in self.uncommitted_offsets() {
            work.add_offset(&self.config.application_id, tp, offset);
        }
    }

    fn is_starting(&self) -> bool {
        self.status() == Status::Starting
    }

    /// A failed instance stays until it is stopped, so that its error can be seen.
    fn is_done(&self) -> bool {
        let is_closed = self.consumer.is_closed() && self.producer.is_closed();
        self.stop_by.is_some_and(|deadline| is_closed || deadline <= self.now)
    }

    fn state(&self) -> ActorState {
        let mut partitions = assigned_partitions(&self.consumer);
        for assigned in &mut partitions {
            // The consumer is ahead by the records that wait in the task.
            let queued = self
                .topology
                .find_topic(&assigned.topic)
                .and_then(|topic| self.next_queued((topic, assigned.partition)));
            if let (Some(next), Some(fetched)) = (queued, assigned.position) {
                assigned.position = Some(next);
                assigned.lag = assigned.lag.map(|lag| lag + fetched - next);
            }
        }
        ActorState::Streams {
            group: self.config.application_id.clone(),
            state: if self.failure.is_some() { "fatal" } else { self.consumer.state() },
            member_id: self.consumer.member_id().to_owned(),
            processed: self.counts.processed,
            partitions,
        }
    }
}

/// Polls a client up to its next event.
fn next_event<E>(
    outputs: &mut VecDeque<Output>,
    client: ClientId,
    mut poll: impl FnMut() -> Option<shore_client::Output<E>>,
) -> Option<E> {
    loop {
        match poll()?.split_event() {
            Ok(event) => return Some(event),
            Err(output) => outputs.push_back(Output::of_client(client, output)),
        }
    }
}

/// The virtual time for some records, at a pace where 0 is no limit.
fn time_at_pace(records: u64, pace: u64) -> Duration {
    Duration::from_micros((records * 1_000_000).checked_div(pace).unwrap_or(0))
}

impl fmt::Display for TaskId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}_{}", self.subtopology, self.partition)
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Starting => "starting",
            Self::Rebalancing => "rebalancing",
            Self::Restoring => "restoring",
            Self::Running => "running",
            Self::Excluded => "idle, as the group runs other code",
            Self::Stopping => "stopping",
            Self::Failed => "failed",
        })
    }
}
