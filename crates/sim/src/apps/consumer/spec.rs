//! The settings of a simulated consumer, and their text form.

use shore_app::LocalFiles;
use shore_base::{Duration, Instant};
use shore_client::{Assignor, ClientConfig, Isolation, OffsetReset};

use super::ConsumerApp;
use crate::action::ParseActionError;
use crate::action::syntax::{Fields, Line};
use crate::action::values::Value;
use crate::apps::spec::{AppSpec, check_timeout, read_name};

/// A client that reads as a member of a group.
#[derive(Clone, Debug, PartialEq)]
pub struct ConsumerSpec {
    /// The `client.id`, by which actions find the consumer.
    pub name: String,
    /// `group.id`
    pub group: String,
    /// The topics to subscribe to.
    pub topics: Vec<String>,
    /// The number of records that the application processes in a second; 0 for no limit.
    pub records_per_second: u64,
    /// `partition.assignment.strategy`, in order of preference.
    pub assignors: Vec<Assignor>,
    /// `auto.offset.reset`
    pub reset: OffsetReset,
    /// `isolation.level`
    pub isolation: Isolation,
    /// `auto.commit.interval.ms`. If this and `commit` are `None`, only [`crate::ClientAction::Commit`] commits.
    pub auto_commit: Option<Duration>,
    /// Commits the records of every poll. Replaces automatic commits.
    pub commit: Option<CommitTime>,
    /// `session.timeout.ms`
    pub session_timeout: Duration,
    /// `group.instance.id`, which makes the consumer a static member.
    pub instance_id: Option<String>,
    /// The application fails on records whose value contains this string.
    pub fails_on: Option<String>,
    /// What happens to the records that match `fails_on`.
    pub on_error: OnError,
}

/// When an application commits the records that it has polled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommitTime {
    /// Before it handles them: a crash can lose work.
    Before,
    /// After it has handled them: a crash can repeat work.
    After,
}

/// What an application does with a record that it cannot handle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnError {
    /// Retries the record forever.
    Retry,
    /// Continues with the next record.
    Skip,
    /// Sends the record to the topic `NAME-dead`, and continues.
    DeadLetter,
}

impl ConsumerSpec {
    /// Reads everything from the start. Everything else is Kafka's default.
    pub fn new(name: impl Into<String>, group: impl Into<String>, topic: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            group: group.into(),
            topics: vec![topic.into()],
            records_per_second: 0,
            assignors: vec![Assignor::Range, Assignor::CooperativeSticky],
            reset: OffsetReset::Earliest,
            isolation: Isolation::ReadUncommitted,
            auto_commit: Some(Duration::from_secs(5)),
            session_timeout: Duration::from_secs(45),
            instance_id: None,
            commit: None,
            fails_on: None,
            on_error: OnError::Retry,
        }
    }
}

impl AppSpec for ConsumerSpec {
    type App = ConsumerApp;

    const DOC: &'static str = "Adds a simulated consumer that processes `pace` records per second.";
    const EXAMPLES: &'static [&'static str] = &[
        "add-consumer name=a group=g topics=x,y pace=50 assignors=range,cooperative-sticky reset=earliest isolation=read_committed auto-commit=off commit=before session-timeout=45s instance=i1 fails-on=broken on-error=dead-letter",
        "restart-consumer name=a group=g topics=x pace=0 assignors=cooperative-sticky reset=earliest isolation=read_uncommitted auto-commit=5s session-timeout=45s on-error=retry",
    ];

    fn name(&self) -> &str {
        &self.name
    }

    fn set_name(&mut self, name: String) {
        self.name = name;
    }

    fn name_prefix(&self) -> String {
        self.group.clone()
    }

    fn start(self, client: ClientConfig, _: &LocalFiles, now: Instant) -> ConsumerApp {
        ConsumerApp::new(client, self, now)
    }

    fn of(app: &ConsumerApp) -> &Self {
        &app.spec
    }

    fn check(&self) -> Result<(), String> {
        check_timeout("session-timeout", self.session_timeout)
    }

    fn read(fields: &mut Fields) -> Result<Self, ParseActionError> {
        let mut spec = Self::new(read_name(fields)?, fields.require::<String>("group")?, "");
        spec.topics = fields.require("topics")?;
        fields.set("pace", &mut spec.records_per_second)?;
        fields.set("assignors", &mut spec.assignors)?;
        fields.set("reset", &mut spec.reset)?;
        fields.set("isolation", &mut spec.isolation)?;
        if let Some(AutoCommit(interval)) = fields.get("auto-commit")? {
            spec.auto_commit = interval;
        }
        fields.set("commit", &mut spec.commit)?;
        fields.set("session-timeout", &mut spec.session_timeout)?;
        fields.set("instance", &mut spec.instance_id)?;
        fields.set("fails-on", &mut spec.fails_on)?;
        fields.set("on-error", &mut spec.on_error)?;
        Ok(spec)
    }

    fn write(&self, line: Line) -> Line {
        line.field("name", &self.name)
            .field("group", &self.group)
            .field("topics", &self.topics)
            .field("pace", &self.records_per_second)
            .field("assignors", &self.assignors)
            .field("reset", &self.reset)
            .field("isolation", &self.isolation)
            .field("auto-commit", &AutoCommit(self.auto_commit))
            .field("commit", &self.commit)
            .field("session-timeout", &self.session_timeout)
            .field("instance", &self.instance_id)
            .field("fails-on", &self.fails_on)
            .field("on-error", &self.on_error)
    }
}

/// An interval, or `off`.
struct AutoCommit(Option<Duration>);

impl Value for AutoCommit {
    const KIND: &'static str = "interval";

    fn parse(text: &str) -> Result<Self, String> {
        match text {
            "off" => Ok(Self(None)),
            _ => Duration::parse(text).map(Some).map(Self),
        }
    }

    fn text(&self) -> String {
        self.0.map_or("off".to_owned(), |interval| interval.text())
    }
}
