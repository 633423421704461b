//! The settings of a simulated consumer, and their text form.

use shore_app::{LocalFiles, Rate};
use shore_base::{Duration, Instant};
use shore_client::GroupProtocol::{self, Classic, Consumer, Share};
use shore_client::{Assignor, ClientConfig, ConsumerConfig, Isolation, OffsetReset};
use shore_engine::action::syntax::{Fields, Line, ParseActionError};
use shore_engine::action::values::{Field, Value, ValueError};

use super::ConsumerApp;
use super::deserializer::Deserializer;
use crate::apps::login::Login;
use crate::apps::spec::{AppSpec, check_timeout, read_name, settings};

settings! {
    /// A client that reads as a member of a group. [`crate::settings`] has Kafka's names of its configs.
    pub struct ConsumerSpec {
        name: String = String::new(),
        group: String = String::new() => required "group",
        /// The topics to subscribe to.
        topics: Vec<String> = Vec::new() => required "topics",
        /// The number of records that the application processes in a second; 0 for no limit.
        pace: Rate = Rate::default() => usual "pace",
        /// The time that the application needs to load its cache or state for a partition that the group has read before.
        takeover: Duration = Duration::ZERO => rare "takeover",
        /// Each protocol has only some of the other settings.
        protocol: GroupProtocol = Classic => rare "protocol",
        remote_assignor: Option<String> = None => rare "remote-assignor",
        /// A share consumer fails on this percentage of its deliveries.
        fail_percent: u64 = 0 => rare "fail-percent",
        /// A share consumer holds each record until [`crate::ClientAction::Acknowledge`].
        is_manual: bool = false => rare "manual",
        /// A share consumer renews the locks of its records while it holds them.
        renews: bool = false => rare "renew",
        /// In order of preference.
        assignors: Vec<Assignor> = vec![Assignor::Range, Assignor::CooperativeSticky] => usual "assignors",
        /// Unlike Kafka's consumer, it reads everything from the start by default.
        reset: OffsetReset = OffsetReset::Earliest => usual "reset",
        isolation: Isolation = Isolation::ReadUncommitted => usual "isolation",
        /// Without this, `commit` or `commit_every`, only [`crate::ClientAction::Commit`] commits.
        auto_commit: Option<Duration> = Some(Duration::from_secs(5)) => usual "auto-commit" as AutoCommit,
        /// Commits the records of every poll. Replaces automatic commits.
        commit: Option<CommitTime> = None => rare "commit",
        session_timeout: Duration = Duration::from_secs(45) => usual "session-timeout",
        /// It makes the consumer a static member.
        instance_id: Option<String> = None => rare "instance",
        /// The application fails on records whose value contains this string.
        fails_on: Option<String> = None => rare "fails-on",
        /// An Avro reader schema. The application fails on the values that it cannot read.
        schema: Option<String> = None => rare "schema",
        /// What happens to the records on which the application fails.
        on_error: OnError = OnError::Retry => usual "on-error",
        /// The application itself commits at this interval. Replaces automatic commits.
        commit_every: Option<Duration> = None => rare "commit-every",
        /// The application has a rebalance listener that commits when partitions are revoked.
        commits_on_revoke: bool = false => rare "commit-on-revoke",
        fetch_min_bytes: u32 = ConsumerConfig::default().fetch_min_bytes.unsigned_abs() => rare "fetch-min-bytes",
        fetch_max_wait: Duration = ConsumerConfig::default().fetch_max_wait => rare "fetch-max-wait",
        /// `client.rack` is the zone of the consumer.
        is_rack_aware: bool = false => rare "rack-aware",
        /// With `None`, it depends on the pace, and is at most Kafka's default.
        max_poll_records: Option<u32> = None => rare "max-poll-records",
        max_poll_interval: Duration = ConsumerConfig::default().max_poll_interval => rare "max-poll-interval",
        login: Login = Login::default(),
    }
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
    ("takeover", &[Classic, Consumer], "its members share all partitions"),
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

    pub fn new(name: impl Into<String>, group: impl Into<String>, topic: impl Into<String>) -> Self {
        Self { name: name.into(), group: group.into(), topics: vec![topic.into()], ..Self::default() }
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
        check_timeout("takeover", self.takeover)?;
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
        `commit-on-revoke` adds a rebalance listener that commits. With `rack-aware`, its `client.rack` is its zone. \
        `takeover` is how long its rebalance listener blocks for each assigned partition that the group has read before.";
    const EXAMPLES: &'static [&'static str] = &[
        "add-consumer name=a group=g topics=x,y pace=50 assignors=range,cooperative-sticky reset=earliest isolation=read_committed auto-commit=off commit=before session-timeout=45s instance=i1 fails-on=broken on-error=dead-letter",
        "add-consumer name=a group=g topics=x pace=0 protocol=consumer remote-assignor=range reset=earliest isolation=read_uncommitted auto-commit=5s on-error=retry",
        "add-consumer name=a group=g topics=x pace=2 protocol=share fail-percent=10 manual=true renew=true on-error=retry",
        "restart-consumer name=a group=g topics=x pace=0 assignors=cooperative-sticky reset=earliest isolation=read_uncommitted auto-commit=5s session-timeout=45s on-error=retry",
    ];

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
        Ok(Self { name: read_name(fields)?, ..*fields.require::<Box<Self>>("settings")? })
    }

    fn write(&self, line: Line) -> Line {
        line.field("name", &self.name).field("settings", &Box::new(self.clone()))
    }
}

/// All fields but the name, which `set-group` does not have.
impl Field for Box<ConsumerSpec> {
    fn read(fields: &mut Fields, _: &'static str) -> Result<Option<Self>, ParseActionError> {
        let limited: Vec<_> = LIMITED_FIELDS.iter().filter(|(name, ..)| fields.contains(name)).collect();
        let mut spec = ConsumerSpec::default().read_fields(fields)?;
        spec.login = Login::default().read_fields(fields)?;
        match limited.into_iter().find(|(name, ..)| !spec.has_field(name)) {
            Some((name, _, remedy)) => Err(fields.error(format!("protocol={} has no {name}; {remedy}", spec.protocol))),
            None => Ok(Some(Self::new(spec))),
        }
    }

    fn write(&self, _: &str, line: &mut Line) {
        line.omitted = LIMITED_FIELDS.iter().map(|(name, ..)| *name).filter(|name| !self.has_field(name)).collect();
        *line = self.login.write_fields(self.write_fields(std::mem::take(line)));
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
