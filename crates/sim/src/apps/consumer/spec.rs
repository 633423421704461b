//! The settings of a simulated consumer, and their text form.

use shore_app::{LocalFiles, Rate};
use shore_base::{Duration, Instant};
use shore_client::GroupProtocol::{self, Classic, Consumer, Share};
use shore_client::{Assignor, ClientConfig, ConsumerConfig, Isolation, OffsetReset};
use shore_engine::action::syntax::{Fields, Line, ParseActionError};
use shore_engine::action::values::{Value, ValueError};

use super::ConsumerApp;
use super::deserializer::Deserializer;
use crate::apps::login::Login;
use crate::apps::spec::{AppSpec, check_timeout, read_name, unless_default};

/// A client that reads as a member of a group.
#[derive(Clone, Debug, PartialEq)]
pub struct ConsumerSpec {
    /// The `client.id`, by which actions find the consumer.
    pub name: String,
    /// `group.id`
    pub group: String,
    /// The topics to subscribe to.
    pub topics: Vec<String>,
    /// `group.protocol`, or a share consumer. Each protocol has only some of the other settings.
    pub protocol: GroupProtocol,
    /// `group.remote.assignor`
    pub remote_assignor: Option<String>,
    /// The number of records that the application processes in a second; 0 for no limit.
    pub pace: Rate,
    /// `partition.assignment.strategy`, in order of preference.
    pub assignors: Vec<Assignor>,
    /// `auto.offset.reset`
    pub reset: OffsetReset,
    /// `isolation.level`
    pub isolation: Isolation,
    /// `auto.commit.interval.ms`. Without this or a setting below, only [`crate::ClientAction::Commit`] commits.
    pub auto_commit: Option<Duration>,
    /// Commits the records of every poll. Replaces automatic commits.
    pub commit: Option<CommitTime>,
    /// The application itself commits at this interval. Replaces automatic commits.
    pub commit_every: Option<Duration>,
    /// The application has a rebalance listener that commits when partitions are revoked.
    pub commits_on_revoke: bool,
    /// `fetch.min.bytes`
    pub fetch_min_bytes: u32,
    /// `fetch.max.wait.ms`
    pub fetch_max_wait: Duration,
    /// `client.rack` is the zone of the consumer.
    pub is_rack_aware: bool,
    /// `max.poll.records`. With `None`, it depends on the pace, and is at most Kafka's default.
    pub max_poll_records: Option<u32>,
    /// `max.poll.interval.ms`
    pub max_poll_interval: Duration,
    /// `session.timeout.ms`
    pub session_timeout: Duration,
    /// `group.instance.id`, which makes the consumer a static member.
    pub instance_id: Option<String>,
    /// The application fails on records whose value contains this string.
    pub fails_on: Option<String>,
    /// An Avro reader schema. The application fails on the values that it cannot read.
    pub schema: Option<String>,
    /// What happens to the records on which the application fails.
    pub on_error: OnError,
    /// A share consumer fails on this percentage of its deliveries.
    pub fail_percent: u64,
    /// A share consumer holds each record until [`crate::ClientAction::Acknowledge`].
    pub is_manual: bool,
    /// A share consumer renews the locks of its records while it holds them.
    pub renews: bool,
    pub login: Login,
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
    /// Retries the record forever. A share consumer releases it.
    Retry,
    /// Continues with the next record. A share consumer rejects this one.
    Skip,
    /// Sends the record to the topic `NAME-dead`, and continues.
    DeadLetter,
}

/// The fields that only some protocols have, and what to do with the other protocols.
const LIMITED_FIELDS: &[(&str, &[GroupProtocol], &str)] = &[
    ("assignors", &[Classic], "the coordinator assigns the partitions"),
    ("session-timeout", &[Classic], "set it for the whole group with configure-group"),
    ("remote-assignor", &[Consumer], "use protocol=consumer"),
    ("reset", &[Classic, Consumer], "set share.auto.offset.reset with configure-group"),
    ("isolation", &[Classic, Consumer], "set share.isolation.level with configure-group"),
    ("auto-commit", &[Classic, Consumer], "it acknowledges each record"),
    ("commit", &[Classic, Consumer], "it acknowledges each record"),
    ("commit-every", &[Classic, Consumer], "it acknowledges each record"),
    ("commit-on-revoke", &[Classic, Consumer], "it acknowledges each record"),
    ("fetch-min-bytes", &[Classic, Consumer], "use another protocol"),
    ("fetch-max-wait", &[Classic, Consumer], "use another protocol"),
    ("rack-aware", &[Classic, Consumer], "share consumers always fetch from the leader"),
    ("max-poll-records", &[Classic, Consumer], "use another protocol"),
    ("max-poll-interval", &[Classic, Consumer], "use another protocol"),
    ("instance", &[Classic, Consumer], "share groups have no static members"),
    ("schema", &[Classic, Consumer], "use another protocol, or fails-on"),
    ("fail-percent", &[Share], "use fails-on, or protocol=share"),
    ("manual", &[Share], "use protocol=share"),
    ("renew", &[Share], "use protocol=share"),
];

impl ConsumerSpec {
    /// The time that the application needs for this many records.
    pub fn processing_time(&self, records: u64) -> Duration {
        Duration::from_micros((records * 1_000_000_000).checked_div(self.pace.in_1000_seconds()).unwrap_or(0))
    }

    /// The `max.poll.records` in effect. A slow application takes few records at a time, so that it polls often enough.
    pub fn records_per_poll(&self) -> u32 {
        self.max_poll_records.unwrap_or(match self.pace.in_1000_seconds() {
            _ if self.is_manual => 1,
            0 => 500,
            pace => (pace / 5_000).clamp(1, 500) as u32,
        })
    }

    /// The roundest time for each record that gives this pace, in milliseconds. So 15 ms do not become 14.999.
    pub fn millis_per_record(&self) -> f64 {
        let exact = self.processing_time(1).as_micros() as u64;
        let rounded = [1_000_000, 100_000, 10_000, 1_000, 100, 10].map(|unit| (exact + unit / 2) / unit * unit);
        let has_same_pace = |micros: &u64| Self::pace_for(Duration::from_micros(*micros)) == self.pace;
        rounded.into_iter().find(has_same_pace).unwrap_or(exact) as f64 / 1_000.0
    }

    /// The pace of an application that needs this time for each record. Without a time, it has no limit.
    pub fn pace_for(time_per_record: Duration) -> Rate {
        let micros = time_per_record.as_micros() as u64;
        Rate::per_1000_seconds((1_000_000_000 + micros / 2).checked_div(micros).map_or(0, |pace| pace.max(1)))
    }

    /// The same settings for another member. Static members must not share an instance id.
    pub fn for_member(&self, name: &str) -> Self {
        let instance_id = self.instance_id.as_ref().map(|_| name.to_owned());
        Self { name: name.to_owned(), instance_id, ..self.clone() }
    }

    /// Whether the application's own commits replace the automatic ones.
    pub fn has_manual_commits(&self) -> bool {
        self.commit.is_some() || self.commit_every.is_some()
    }

    /// Whether the field of `add-consumer` with this name applies to the consumer's protocol.
    pub fn has_field(&self, name: &str) -> bool {
        LIMITED_FIELDS.iter().all(|(limited, protocols, _)| *limited != name || protocols.contains(&self.protocol))
    }

    /// Reads everything from the start. Everything else is Kafka's default.
    pub fn new(name: impl Into<String>, group: impl Into<String>, topic: impl Into<String>) -> Self {
        let defaults = ConsumerConfig::default();
        Self {
            name: name.into(),
            group: group.into(),
            topics: vec![topic.into()],
            protocol: GroupProtocol::Classic,
            remote_assignor: None,
            pace: Rate::default(),
            assignors: vec![Assignor::Range, Assignor::CooperativeSticky],
            reset: OffsetReset::Earliest,
            isolation: Isolation::ReadUncommitted,
            auto_commit: Some(Duration::from_secs(5)),
            session_timeout: Duration::from_secs(45),
            instance_id: None,
            commit: None,
            commit_every: None,
            commits_on_revoke: false,
            fetch_min_bytes: defaults.fetch_min_bytes.unsigned_abs(),
            fetch_max_wait: defaults.fetch_max_wait,
            is_rack_aware: false,
            max_poll_records: None,
            max_poll_interval: defaults.max_poll_interval,
            fails_on: None,
            schema: None,
            on_error: OnError::Retry,
            fail_percent: 0,
            is_manual: false,
            renews: false,
            login: Login::default(),
        }
    }

    /// Refuses settings with which a consumer cannot run.
    /// This leaves out the schema, so that the page's UI can call it without downloading the parsers of schemas.
    pub fn check_settings(&self) -> Result<(), String> {
        if self.fail_percent > 100 {
            return Err("fail-percent must be between 0 and 100".to_owned());
        }
        // Without network latency, fetches that never wait would keep the clock from advancing.
        if self.fetch_min_bytes == 0 || self.fetch_max_wait.as_millis() == 0 {
            return Err("fetch-min-bytes must be at least 1, and fetch-max-wait at least 1ms".to_owned());
        }
        if self.max_poll_records == Some(0) || self.max_poll_interval.is_zero() {
            return Err("max-poll-records and max-poll-interval must be above 0".to_owned());
        }
        let request_timeout = ClientConfig::default().request_timeout;
        if self.fetch_max_wait >= request_timeout {
            return Err(format!("fetch-max-wait must be below the request timeout of {}", request_timeout.text()));
        }
        check_timeout("max-poll-interval", self.max_poll_interval)?;
        check_timeout("commit-every", self.commit_every.unwrap_or_default())?;
        check_timeout("session-timeout", self.session_timeout)
    }
}

shore_engine::names! {
    CommitTime: [CommitTime::Before, CommitTime::After], |time| match time {
        CommitTime::Before => "before",
        CommitTime::After => "after",
    };
    OnError: [OnError::Retry, OnError::Skip, OnError::DeadLetter], |reaction| match reaction {
        OnError::Retry => "retry",
        OnError::Skip => "skip",
        OnError::DeadLetter => "dead-letter",
    };
}

impl AppSpec for ConsumerSpec {
    type App = ConsumerApp;

    const DOC: &'static str = "Adds a simulated consumer that processes `pace` records per second. With `protocol=consumer` \
        or `protocol=share`, the configs of its group replace some fields. With an Avro `schema`, it fails on the values \
        that this schema cannot read. `commit` and `commit-every` replace automatic commits with manual ones, and \
        `commit-on-revoke` adds a rebalance listener that commits. With `rack-aware`, its `client.rack` is its zone.";
    const EXAMPLES: &'static [&'static str] = &[
        "add-consumer name=a group=g topics=x,y pace=50 assignors=range,cooperative-sticky reset=earliest isolation=read_committed auto-commit=off commit=before session-timeout=45s instance=i1 fails-on=broken on-error=dead-letter",
        "add-consumer name=a group=g topics=x pace=0 protocol=consumer remote-assignor=range reset=earliest isolation=read_uncommitted auto-commit=5s on-error=retry",
        "add-consumer name=a group=g topics=x pace=2 protocol=share fail-percent=10 manual=true renew=true on-error=retry",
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
        if let Some(schema) = &self.schema {
            Deserializer::new(schema)?;
        }
        self.check_settings()
    }

    fn read(fields: &mut Fields) -> Result<Self, ParseActionError> {
        Self::read_settings(read_name(fields)?, fields)
    }

    fn write(&self, line: Line) -> Line {
        self.write_settings(line.field("name", &self.name))
    }
}

impl ConsumerSpec {
    /// Reads all fields but the name.
    pub(crate) fn read_settings(name: String, fields: &mut Fields) -> Result<Self, ParseActionError> {
        let mut spec = Self::new(name, fields.require::<String>("group")?, "");
        spec.topics = fields.require("topics")?;
        fields.set("pace", &mut spec.pace)?;
        fields.set("protocol", &mut spec.protocol)?;
        for (name, _, remedy) in LIMITED_FIELDS.iter().filter(|(name, ..)| !spec.has_field(name)) {
            if fields.contains(name) {
                return Err(fields.error(format!("protocol={} has no {name}; {remedy}", spec.protocol)));
            }
        }
        fields.set("remote-assignor", &mut spec.remote_assignor)?;
        fields.set("fail-percent", &mut spec.fail_percent)?;
        fields.set("manual", &mut spec.is_manual)?;
        fields.set("renew", &mut spec.renews)?;
        fields.set("assignors", &mut spec.assignors)?;
        fields.set("reset", &mut spec.reset)?;
        fields.set("isolation", &mut spec.isolation)?;
        if let Some(AutoCommit(interval)) = fields.get("auto-commit")? {
            spec.auto_commit = interval;
        }
        fields.set("commit", &mut spec.commit)?;
        fields.set("commit-every", &mut spec.commit_every)?;
        fields.set("commit-on-revoke", &mut spec.commits_on_revoke)?;
        fields.set("fetch-min-bytes", &mut spec.fetch_min_bytes)?;
        fields.set("fetch-max-wait", &mut spec.fetch_max_wait)?;
        fields.set("rack-aware", &mut spec.is_rack_aware)?;
        fields.set("max-poll-records", &mut spec.max_poll_records)?;
        fields.set("max-poll-interval", &mut spec.max_poll_interval)?;
        fields.set("session-timeout", &mut spec.session_timeout)?;
        fields.set("instance", &mut spec.instance_id)?;
        fields.set("fails-on", &mut spec.fails_on)?;
        fields.set("schema", &mut spec.schema)?;
        fields.set("on-error", &mut spec.on_error)?;
        spec.login = Login::read(fields)?;
        Ok(spec)
    }

    pub(crate) fn write_settings(&self, line: Line) -> Line {
        let assignors = if self.has_field("assignors") { self.assignors.clone() } else { Vec::new() };
        let line = line
            .field("group", &self.group)
            .field("topics", &self.topics)
            .field("pace", &self.pace)
            .field("protocol", &Some(self.protocol).filter(|protocol| *protocol != Classic))
            .field("remote-assignor", &self.remote_assignor.clone().filter(|_| self.has_field("remote-assignor")))
            .field(
                "fail-percent",
                &Some(self.fail_percent).filter(|percent| *percent > 0 && self.has_field("fail-percent")),
            )
            .field("manual", &(self.is_manual && self.has_field("manual")).then_some(true))
            .field("renew", &(self.renews && self.has_field("renew")).then_some(true))
            .field("assignors", &assignors)
            .field("reset", &self.has_field("reset").then_some(self.reset))
            .field("isolation", &self.has_field("isolation").then_some(self.isolation))
            .field("auto-commit", &self.has_field("auto-commit").then_some(AutoCommit(self.auto_commit)))
            .field("commit", &self.commit.filter(|_| self.has_field("commit")))
            .field("session-timeout", &self.has_field("session-timeout").then_some(self.session_timeout))
            .field("instance", &self.instance_id.clone().filter(|_| self.has_field("instance")))
            .field("fails-on", &self.fails_on)
            .field("schema", &self.schema.clone().filter(|_| self.has_field("schema")))
            .field("on-error", &self.on_error);
        let line = self.login.write(line);
        if self.protocol == Share {
            return line;
        }
        // Few consumers change these settings. Omitting their defaults keeps shared links short.
        let defaults = Self::new("", "", "");
        line.field("commit-every", &self.commit_every)
            .field("commit-on-revoke", &self.commits_on_revoke.then_some(true))
            .field("fetch-min-bytes", &unless_default(self.fetch_min_bytes, defaults.fetch_min_bytes))
            .field("fetch-max-wait", &unless_default(self.fetch_max_wait, defaults.fetch_max_wait))
            .field("rack-aware", &self.is_rack_aware.then_some(true))
            .field("max-poll-records", &self.max_poll_records)
            .field("max-poll-interval", &unless_default(self.max_poll_interval, defaults.max_poll_interval))
    }
}

/// An interval, or `off`.
struct AutoCommit(Option<Duration>);

impl Value for AutoCommit {
    const KIND: &'static str = "interval";

    fn parse(text: &str) -> Result<Self, ValueError> {
        match text {
            "off" => Ok(Self(None)),
            _ => Duration::parse(text).map(Some).map(Self),
        }
    }

    fn text(&self) -> String {
        self.0.map_or("off".to_owned(), |interval| interval.text())
    }
}
