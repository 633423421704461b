//! The settings of a simulated processor, and their text form.

use shore_app::LocalFiles;
use shore_base::{Duration, Instant};
use shore_client::ClientConfig;
use shore_engine::action::syntax::{Fields, Line, ParseActionError};

use super::ProcessorApp;
use crate::apps::login::Login;
use crate::apps::spec::{AppSpec, check_timeout, read_name};
use crate::apps::transactions::TransactionSpec;

/// A client that reads one topic and writes another, each record exactly once: the records and the consumed offsets are
/// part of the same transaction.
#[derive(Clone, Debug, PartialEq)]
pub struct ProcessorSpec {
    /// The `client.id`, by which actions find the processor.
    pub name: String,
    /// `group.id`
    pub group: String,
    /// The topic to read.
    pub from: String,
    /// The topic to write. It must differ from `from`.
    pub to: String,
    /// `records` is the maximum per transaction. The default `id` is the client's name.
    pub transactions: TransactionSpec,
    /// The number of records that the application processes in a second, with its transaction open; 0 for no limit.
    pub records_per_second: u64,
    /// `session.timeout.ms`
    pub session_timeout: Duration,
    pub login: Login,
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
            login: Login::default(),
        }
    }
}

impl AppSpec for ProcessorSpec {
    type App = ProcessorApp;

    const DOC: &'static str = "Adds a simulated client that copies records to another topic, in transactions.";
    const EXAMPLES: &'static [&'static str] = &[
        "add-processor name=c group=g from=x to=y transactional-id=c-1 transaction-records=50 transaction-aborts=0% transaction-timeout=10s pace=100 session-timeout=45s",
        "restart-processor name=c group=g from=x to=y transactional-id=c-1 transaction-records=50 transaction-aborts=0% transaction-timeout=10s pace=100 session-timeout=45s",
    ];

    fn name(&self) -> &str {
        &self.name
    }

    fn set_name(&mut self, name: String) {
        if self.transactions.id.is_empty() {
            self.transactions.id.clone_from(&name);
        }
        self.name = name;
    }

    fn name_prefix(&self) -> String {
        format!("{}-processor", self.from)
    }

    fn start(self, client: ClientConfig, _: &LocalFiles, now: Instant) -> ProcessorApp {
        ProcessorApp::new(client, self, now)
    }

    fn of(app: &ProcessorApp) -> &Self {
        &app.spec
    }

    fn check(&self) -> Result<(), String> {
        check_timeout("session-timeout", self.session_timeout)?;
        self.transactions.check()?;
        if self.from == self.to {
            return Err(format!("a processor cannot write to {}, the topic that it reads", self.to));
        }
        Ok(())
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
        spec.login = Login::read(fields)?;
        Ok(spec)
    }

    fn write(&self, line: Line) -> Line {
        let line = line.field("name", &self.name).field("group", &self.group);
        let line = self.transactions.write(line.field("from", &self.from).field("to", &self.to));
        self.login.write(line.field("pace", &self.records_per_second).field("session-timeout", &self.session_timeout))
    }
}
