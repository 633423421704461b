//! The settings of a simulated processor, and their text form.

use shore_app::LocalFiles;
use shore_base::{Duration, Instant};
use shore_client::ClientConfig;
use shore_engine::action::syntax::{Fields, Line, ParseActionError};

use super::ProcessorApp;
use crate::apps::login::Login;
use crate::apps::spec::{AppSpec, check_timeout, settings};
use crate::apps::transactions::TransactionSpec;

settings! {
    /// A client that reads one topic and writes another, each record exactly once: the records and the consumed offsets
    /// are part of the same transaction.
    pub struct ProcessorSpec {
        name: String = String::new() => usual "name",
        group: String = String::new() => required "group",
        /// The topic to read.
        from: String = String::new() => required "from",
        /// The topic to write. It must differ from `from`.
        to: String = String::new() => required "to",
        /// The number of records that the application processes in a second, with its transaction open; 0 for no limit.
        records_per_second: u64 = 0 => usual "pace",
        session_timeout: Duration = Duration::from_secs(45) => usual "session-timeout",
        /// `records` is the maximum per transaction. The default `id` is the client's name.
        transactions: TransactionSpec = TransactionSpec { records: 100, ..TransactionSpec::default() },
        login: Login = Login::default(),
    }
}

impl ProcessorSpec {
    pub fn new(name: &str, group: &str, from: &str, to: &str) -> Self {
        let mut spec =
            Self { name: name.into(), group: group.into(), from: from.into(), to: to.into(), ..Self::default() };
        spec.apply_name();
        spec
    }
}

impl AppSpec for ProcessorSpec {
    type App = ProcessorApp;

    const DOC: &'static str = "Adds a simulated client that copies records to another topic, in transactions.";
    const EXAMPLES: &'static [&'static str] = &[
        "add-processor name=c group=g from=x to=y pace=100 session-timeout=45s transactional-id=c-1 transaction-records=50 transaction-aborts=0% transaction-timeout=10s",
        "restart-processor name=c group=g from=x to=y pace=100 session-timeout=45s transactional-id=c-1 transaction-records=50 transaction-aborts=0% transaction-timeout=10s",
    ];

    fn apply_name(&mut self) {
        if self.transactions.id.is_empty() {
            self.transactions.id.clone_from(&self.name);
        }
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
        let mut spec = Self::default().read_fields(fields)?;
        fields.set("transactional-id", &mut spec.transactions.id)?;
        spec.apply_name();
        spec.transactions = spec.transactions.read_fields(fields)?;
        spec.login = Login::default().read_fields(fields)?;
        Ok(spec)
    }

    fn write(&self, line: Line) -> Line {
        let line = self.write_fields(line).field("transactional-id", &self.transactions.id);
        self.login.write_fields(self.transactions.write_fields(line))
    }
}
