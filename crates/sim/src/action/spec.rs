//! The clients that can be added to a cluster.

use core::time::Duration;
use shore_client::{Acks, Assignor, Isolation, OffsetReset, ProducerConfig};
use shore_wire::compress::Codec;

use super::syntax::{Fields, Line, ParseActionError};
use super::values::{Percent, Value};
use super::verbs::Verbs;
use crate::actor::Generator;

/// A client to add. If its name is empty, a name is derived from its topic or group, such as `orders-producer-1`.
#[derive(Clone, Debug, PartialEq)]
pub enum ClientSpec {
    Producer(ProducerSpec),
    Consumer(ConsumerSpec),
    Processor(ProcessorSpec),
}

/// A client that produces generated records.
#[derive(Clone, Debug, PartialEq)]
pub struct ProducerSpec {
    pub name: String,
    pub topic: String,
    pub rate: Rate,
    pub generator: Generator,
    /// The number of different keys; 0 for records without a key.
    pub keys: u32,
    /// The producer stops after this many records.
    pub limit: Option<u64>,
    pub acks: Acks,
    pub idempotence: bool,
    pub linger: Duration,
    pub batch_bytes: u32,
    pub compression: Codec,
    /// `request.timeout.ms`
    pub request_timeout: Duration,
    /// `delivery.timeout.ms`
    pub delivery_timeout: Duration,
    pub retries: u32,
    /// `max.in.flight.requests.per.connection`
    pub max_in_flight: u32,
    /// Needs idempotence and `acks=all`.
    pub transactions: Option<TransactionSpec>,
}

/// How a client uses transactions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionSpec {
    /// `transactional.id`. If two producers use the same id, the newer one fences the older.
    pub id: String,
    /// The number of records in each transaction.
    pub records: u32,
    /// The percentage of transactions that are aborted on purpose.
    pub abort_percent: u32,
    /// `transaction.timeout.ms`
    pub timeout: Duration,
}

/// A client that reads as a member of a group.
#[derive(Clone, Debug, PartialEq)]
pub struct ConsumerSpec {
    pub name: String,
    pub group: String,
    pub topics: Vec<String>,
    /// The number of records that the application processes in a second; 0 for no limit.
    pub records_per_second: u64,
    /// `partition.assignment.strategy`, in order of preference.
    pub assignors: Vec<Assignor>,
    pub reset: OffsetReset,
    pub isolation: Isolation,
    /// `auto.commit.interval.ms`. With `None`, only [`super::ClientAction::Commit`] commits.
    pub auto_commit: Option<Duration>,
    /// Commits the records of every poll. Replaces automatic commits.
    pub commit: Option<CommitTime>,
    pub session_timeout: Duration,
    /// `group.instance.id`, which makes the consumer a static member.
    pub instance_id: Option<String>,
    /// The application fails on records whose value contains this string.
    pub fails_on: Option<String>,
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
    Skip,
    /// Sends the record to the topic `NAME-dead`, and continues.
    DeadLetter,
}

/// A client that reads one topic and writes another, each record exactly once: the records and the consumed offsets are
/// part of the same transaction.
#[derive(Clone, Debug, PartialEq)]
pub struct ProcessorSpec {
    pub name: String,
    pub group: String,
    pub from: String,
    pub to: String,
    /// `records` is the maximum per transaction. The default `id` is the client's name.
    pub transactions: TransactionSpec,
    /// The number of records that the application processes in a second, with its transaction open; 0 for no limit.
    pub records_per_second: u64,
    pub session_timeout: Duration,
}

/// Records per second, with a precision of 0.001.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rate {
    per_1000_seconds: u64,
}

impl Rate {
    const MAX_PER_SECOND: u64 = 10_000_000;

    pub const fn per_second(records: u64) -> Self {
        Self::per_1000_seconds(records * 1_000)
    }

    pub const fn per_1000_seconds(records: u64) -> Self {
        Self { per_1000_seconds: records }
    }

    pub const fn in_1000_seconds(self) -> u64 {
        self.per_1000_seconds
    }
}

impl ClientSpec {
    /// In the order of [`Self::VERBS`].
    pub(super) const RESTART_VERBS: &'static [&'static str] =
        &["restart-producer", "restart-consumer", "restart-processor"];

    pub fn name(&self) -> &str {
        match self {
            Self::Producer(spec) => &spec.name,
            Self::Consumer(spec) => &spec.name,
            Self::Processor(spec) => &spec.name,
        }
    }

    /// Reads the action that restarts a client. Returns `None` if the line has another verb.
    pub(super) fn read_restart(fields: &mut Fields) -> Result<Option<Self>, ParseActionError> {
        let index = Self::RESTART_VERBS.iter().position(|verb| *verb == fields.verb());
        index.map(|index| Self::read_kind(Self::VERBS[index], fields)).transpose()
    }

    pub(super) fn restart_verb(&self) -> &'static str {
        let index = Self::VERBS.iter().position(|verb| *verb == self.verb());
        Self::RESTART_VERBS[index.expect("every client has a verb")]
    }

    pub fn set_name(&mut self, name: String) {
        match self {
            Self::Producer(spec) => spec.name = name,
            Self::Consumer(spec) => spec.name = name,
            Self::Processor(spec) => {
                if spec.transactions.id.is_empty() {
                    spec.transactions.id.clone_from(&name);
                }
                spec.name = name;
            }
        }
    }

    /// The prefix of the generated name for an unnamed client.
    pub(super) fn name_prefix(&self) -> String {
        match self {
            Self::Producer(spec) => format!("{}-producer", spec.topic),
            Self::Consumer(spec) => spec.group.clone(),
            Self::Processor(spec) => format!("{}-processor", spec.from),
        }
    }
}

impl From<ProducerSpec> for ClientSpec {
    fn from(spec: ProducerSpec) -> Self {
        Self::Producer(spec)
    }
}

impl From<ConsumerSpec> for ClientSpec {
    fn from(spec: ConsumerSpec) -> Self {
        Self::Consumer(spec)
    }
}

impl From<ProcessorSpec> for ClientSpec {
    fn from(spec: ProcessorSpec) -> Self {
        Self::Processor(spec)
    }
}

impl ProducerSpec {
    /// One order a second. Everything else is Kafka's default.
    pub fn new(name: impl Into<String>, topic: impl Into<String>) -> Self {
        let defaults = ProducerConfig::default();
        Self {
            name: name.into(),
            topic: topic.into(),
            rate: Rate::per_second(1),
            generator: Generator::Orders,
            keys: 20,
            limit: None,
            acks: Acks::All,
            idempotence: true,
            linger: Duration::from_millis(5),
            batch_bytes: 16_384,
            compression: Codec::None,
            request_timeout: defaults.client.request_timeout,
            delivery_timeout: defaults.delivery_timeout,
            retries: defaults.retries,
            max_in_flight: defaults.max_in_flight,
            transactions: None,
        }
    }

    /// Idempotence is always off unless all in-sync replicas acknowledge.
    pub fn is_idempotent(&self) -> bool {
        self.idempotence && self.acks == Acks::All
    }

    /// Refuses the combinations that Kafka's producer refuses.
    pub(super) fn check(&self) -> Result<(), String> {
        let problem = if self.max_in_flight == 0 {
            "a producer needs at least 1 request in flight"
        } else if self.is_idempotent() && self.max_in_flight > 5 {
            "idempotence allows at most 5 requests in flight; use fewer, or turn idempotence off"
        } else if self.is_idempotent() && self.retries == 0 {
            "idempotence needs retries; allow at least 1, or turn idempotence off"
        } else if self.request_timeout.is_zero() {
            "the request timeout must be above 0"
        } else if self.delivery_timeout < self.linger.saturating_add(self.request_timeout) {
            "the delivery timeout must be at least the linger time plus the request timeout"
        } else {
            return Ok(());
        };
        Err(problem.to_owned())
    }

    fn read(fields: &mut Fields) -> Result<Self, ParseActionError> {
        let mut spec = Self::new(read_name(fields)?, fields.require::<String>("topic")?);
        fields.set("rate", &mut spec.rate)?;
        fields.set("generator", &mut spec.generator)?;
        fields.set("keys", &mut spec.keys)?;
        fields.set("limit", &mut spec.limit)?;
        fields.set("acks", &mut spec.acks)?;
        fields.set("idempotence", &mut spec.idempotence)?;
        fields.set("linger", &mut spec.linger)?;
        fields.set("batch", &mut spec.batch_bytes)?;
        fields.set("compression", &mut spec.compression)?;
        fields.set("request-timeout", &mut spec.request_timeout)?;
        fields.set("delivery-timeout", &mut spec.delivery_timeout)?;
        fields.set("retries", &mut spec.retries)?;
        fields.set("in-flight", &mut spec.max_in_flight)?;
        if let Some(id) = fields.get::<String>("transactional-id")? {
            spec.transactions = Some(TransactionSpec::new(id).read(fields)?);
        }
        Ok(spec)
    }

    fn write(&self, line: Line) -> Line {
        // Few producers change the last settings, and links stay shorter without them.
        let defaults = Self::new("", "");
        let line = line
            .field("name", &self.name)
            .field("topic", &self.topic)
            .field("rate", &self.rate)
            .field("generator", &self.generator)
            .field("keys", &self.keys)
            .field("limit", &self.limit)
            .field("acks", &self.acks)
            .field("idempotence", &self.idempotence)
            .field("linger", &self.linger)
            .field("batch", &self.batch_bytes)
            .field("compression", &self.compression)
            .field("request-timeout", &unless_default(self.request_timeout, defaults.request_timeout))
            .field("delivery-timeout", &unless_default(self.delivery_timeout, defaults.delivery_timeout))
            .field("retries", &unless_default(self.retries, defaults.retries))
            .field("in-flight", &unless_default(self.max_in_flight, defaults.max_in_flight));
        match &self.transactions {
            Some(transactions) => transactions.write(line),
            None => line,
        }
    }
}

impl TransactionSpec {
    /// Five records in each transaction, none aborted. Everything else is Kafka's default.
    pub fn new(id: impl Into<String>) -> Self {
        Self { id: id.into(), records: 5, abort_percent: 0, timeout: Duration::from_secs(60) }
    }

    fn read(mut self, fields: &mut Fields) -> Result<Self, ParseActionError> {
        let mut aborts = Percent(self.abort_percent);
        fields.set("transaction-records", &mut self.records)?;
        fields.set("transaction-aborts", &mut aborts)?;
        fields.set("transaction-timeout", &mut self.timeout)?;
        Ok(Self { abort_percent: aborts.0, ..self })
    }

    fn write(&self, line: Line) -> Line {
        line.field("transactional-id", &self.id)
            .field("transaction-records", &self.records)
            .field("transaction-aborts", &Percent(self.abort_percent))
            .field("transaction-timeout", &self.timeout)
    }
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

impl ProcessorSpec {
    /// Processes everything from the start, up to 100 records in a transaction. Everything else is Kafka's default.
    pub fn new(
        name: impl Into<String>,
        group: impl Into<String>,
        from: impl Into<String>,
        to: impl Into<String>,
    ) -> Self {
        let name = name.into();
        Self {
            transactions: TransactionSpec { records: 100, ..TransactionSpec::new(name.clone()) },
            name,
            group: group.into(),
            from: from.into(),
            to: to.into(),
            records_per_second: 0,
            session_timeout: Duration::from_secs(45),
        }
    }

    fn read(fields: &mut Fields) -> Result<Self, ParseActionError> {
        let mut spec = Self::new(
            read_name(fields)?,
            fields.require::<String>("group")?,
            fields.require::<String>("from")?,
            fields.require::<String>("to")?,
        );
        fields.set("transactional-id", &mut spec.transactions.id)?;
        if spec.transactions.id.is_empty() {
            spec.transactions.id.clone_from(&spec.name);
        }
        spec.transactions = spec.transactions.read(fields)?;
        fields.set("pace", &mut spec.records_per_second)?;
        fields.set("session-timeout", &mut spec.session_timeout)?;
        Ok(spec)
    }

    fn write(&self, line: Line) -> Line {
        let line = line.field("name", &self.name).field("group", &self.group);
        let line = self.transactions.write(line.field("from", &self.from).field("to", &self.to));
        line.field("pace", &self.records_per_second).field("session-timeout", &self.session_timeout)
    }
}

impl ClientSpec {
    fn read_kind(verb: &str, fields: &mut Fields) -> Result<Self, ParseActionError> {
        Ok(match verb {
            "add-producer" => Self::Producer(ProducerSpec::read(fields)?),
            "add-consumer" => Self::Consumer(ConsumerSpec::read(fields)?),
            _ => Self::Processor(ProcessorSpec::read(fields)?),
        })
    }
}

fn unless_default<T: PartialEq>(value: T, default: T) -> Option<T> {
    (value != default).then_some(value)
}

fn read_name(fields: &mut Fields) -> Result<String, ParseActionError> {
    Ok(fields.get("name")?.unwrap_or_default())
}

impl Verbs for ClientSpec {
    const VERBS: &'static [&'static str] = &["add-producer", "add-consumer", "add-processor"];
    const DOCS: &'static [&'static str] = &[
        "Adds a simulated producer that sends `rate` generated records per second.",
        "Adds a simulated consumer that processes `pace` records per second.",
        "Adds a simulated client that copies records to another topic, in transactions.",
    ];

    fn verb(&self) -> &'static str {
        match self {
            Self::Producer(_) => "add-producer",
            Self::Consumer(_) => "add-consumer",
            Self::Processor(_) => "add-processor",
        }
    }

    fn read(fields: &mut Fields) -> Result<Option<Self>, ParseActionError> {
        let verb = Self::VERBS.iter().find(|verb| **verb == fields.verb());
        verb.map(|verb| Self::read_kind(verb, fields)).transpose()
    }

    fn write(&self, line: Line) -> Line {
        match self {
            Self::Producer(spec) => spec.write(line),
            Self::Consumer(spec) => spec.write(line),
            Self::Processor(spec) => spec.write(line),
        }
    }
}

impl Value for Rate {
    const KIND: &'static str = "number";

    fn parse(text: &str) -> Result<Self, String> {
        let (whole, decimals) = text.split_once('.').unwrap_or((text, ""));
        let thousandths = format!("{decimals:0<3}");
        let has_valid_decimals = thousandths.len() == 3 && thousandths.bytes().all(|byte| byte.is_ascii_digit());
        match (whole.parse::<u64>(), thousandths.parse::<u64>()) {
            (Ok(whole), Ok(thousandths)) if has_valid_decimals && whole <= Self::MAX_PER_SECOND => {
                Ok(Self::per_1000_seconds(whole * 1_000 + thousandths))
            }
            _ => Err(format!(
                "\"{text}\" is not records per second: a number up to {} with at most three decimals",
                Self::MAX_PER_SECOND
            )),
        }
    }

    fn text(&self) -> String {
        let whole = self.per_1000_seconds / 1_000;
        let thousandths = self.per_1000_seconds % 1_000;
        let text = format!("{whole}.{thousandths:03}");
        text.trim_end_matches('0').trim_end_matches('.').to_owned()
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
