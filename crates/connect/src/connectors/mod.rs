//! The connector plugins, and the configs that all connectors have.

mod bucket_sink;
mod cdc_source;
mod columns;
mod file;
pub mod mirror;
mod polling_source;
mod table_sink;

use std::rc::Rc;

use dyn_clone::DynClone;
use shore_app::external::External;
use shore_app::{ClientId, Clients, Clock};
use shore_base::{Duration, Instant};
use shore_client::{AnyEvent, TopicPartition};

use crate::config::{ConfigError, MAX_INT, Reader, simple_name};
use crate::data::{Record, Value};
use crate::error::Result;
use crate::task::{Pipeline, SinkConfig, SourceConfig, TaskContext};
use crate::{Config, VERSION};

pub(crate) const PLUGINS: [Plugin; 9] = [
    Plugin::new("io.confluent.connect.jdbc.JdbcSinkConnector", "sink.JdbcSinkTask", Read::Sink(table_sink::read)),
    Plugin::new("io.confluent.connect.s3.S3SinkConnector", "S3SinkTask", Read::Sink(bucket_sink::read)),
    Plugin::new(
        "org.apache.kafka.connect.file.FileStreamSinkConnector",
        "FileStreamSinkTask",
        Read::Sink(file::read_sink),
    ),
    Plugin::new(
        "io.confluent.connect.jdbc.JdbcSourceConnector",
        "source.JdbcSourceTask",
        Read::Source(polling_source::read),
    ),
    Plugin {
        version: cdc_source::VERSION,
        ..Plugin::new(
            "io.debezium.connector.postgresql.PostgresConnector",
            "PostgresConnectorTask",
            Read::Source(cdc_source::read),
        )
    },
    Plugin::new(
        "org.apache.kafka.connect.file.FileStreamSourceConnector",
        "FileStreamSourceTask",
        Read::Source(file::read_source),
    ),
    Plugin::new(
        "org.apache.kafka.connect.mirror.MirrorCheckpointConnector",
        "MirrorCheckpointTask",
        Read::Source(mirror::checkpoint::read),
    ),
    Plugin::new(
        "org.apache.kafka.connect.mirror.MirrorHeartbeatConnector",
        "MirrorHeartbeatTask",
        Read::Source(mirror::heartbeat::read),
    ),
    Plugin::new(
        "org.apache.kafka.connect.mirror.MirrorSourceConnector",
        "MirrorSourceTask",
        Read::Source(mirror::source::read),
    ),
];

/// `tasks.max` is only an upper limit.
const MAX_TASKS: i64 = 8;
const MAX_NAME_BYTES: usize = 200;
/// The most records that a task handles at one instant.
pub(crate) const MAX_BATCH: usize = 200;

/// The valid config of a connector.
#[derive(Clone)]
pub struct Connector {
    pub(crate) plugin: &'static Plugin,
    pub(crate) task_count: u32,
    pub(crate) pipeline: Pipeline,
    pub(crate) direction: Direction,
    /// Names the configs that have no effect.
    pub(crate) warning: Option<String>,
}

/// Each task starts with a clone of the plugin's object.
#[derive(Clone)]
pub(crate) enum Direction {
    Source(Box<dyn Source>, SourceConfig),
    Sink(Box<dyn Sink>, SinkConfig),
}

pub(crate) struct Plugin {
    pub class: &'static str,
    pub version: &'static str,
    /// Relative to the package of `class`.
    task_class: &'static str,
    read: Read,
}

enum Read {
    Source(fn(&mut Reader) -> Box<dyn Source>),
    Sink(fn(&mut Reader) -> Box<dyn Sink>),
}

/// Reads from an external system. The methods with defaults are for a source that has Kafka clients of its own.
pub(crate) trait Source: DynClone {
    /// Returns the next records, and the time until the next call. Without a time, only [`Self::run`] causes one.
    fn poll(&mut self, context: &mut SourceContext<'_>) -> Result<(Vec<SourceRecord>, Option<Duration>)>;

    /// Checks an offset that a user wants to set.
    fn check_offset(&self, offset: &Value) -> Result<(), String>;

    fn systems(&self, external: &External) -> Vec<System>;

    /// Does the work that is due. Returns whether a poll may have records now.
    fn run(&mut self, _context: &mut TaskContext<'_>) -> Result<bool> {
        Ok(false)
    }

    /// When to call [`Self::run`].
    fn timers(&self) -> Vec<Option<Instant>> {
        Vec::new()
    }

    /// Called for each polled record, in their order. `None` if a transform has dropped it.
    fn acknowledge(&mut self, _stored: Option<Stored>) {}

    /// Called when the task commits its offsets.
    fn flush(&mut self, _context: &mut TaskContext<'_>) {}

    fn owns(&self, _client: ClientId) -> bool {
        false
    }

    /// Handles an event of a client that the source owns.
    fn handle_event(&mut self, _client: ClientId, _event: AnyEvent, _context: &mut TaskContext<'_>) {}

    fn close(&mut self, _clients: &mut Clients) {}

    /// What keeps the source from working, while it tries again.
    fn problem(&self) -> Option<&str> {
        None
    }

    /// When periodic work has last succeeded.
    fn last_success(&self) -> Option<Instant> {
        None
    }

    /// Whether the producer has a card, and its records have histories.
    fn has_visible_records(&self) -> bool {
        true
    }
}

/// Where Kafka has stored a record of a source.
#[derive(Clone)]
pub(crate) struct Stored {
    pub topic: Rc<str>,
    pub offset: i64,
}

pub(crate) struct SourceContext<'a> {
    pub clock: Clock,
    pub external: &'a mut External,
    pub clients: &'a mut Clients,
    /// Returns the committed offset of a source partition, or null.
    pub offset_of: &'a dyn Fn(&Value) -> Value,
}

#[derive(Clone)]
pub(crate) struct SourceRecord {
    /// `None` only advances the position.
    pub record: Option<Record>,
    /// The source partition, and the offset from which to continue once this record is in Kafka.
    pub position: Option<(Value, Value)>,
}

/// Writes to an external system.
pub(crate) trait Sink: DynClone {
    /// Writes or buffers records. After a retriable error, none of them is written. At the time of [`Self::next_wake`],
    /// it is called even without records.
    fn put(&mut self, records: &[Record], external: &mut External, clock: Clock) -> Result<()>;

    /// The offset of the first record that is only in memory. The task does not commit beyond it.
    fn first_buffered(&self, _partition: &TopicPartition) -> Option<i64> {
        None
    }

    /// Drops the buffered records of a partition, which will be read again.
    fn discard(&mut self, _partition: &TopicPartition) {}

    /// How many records are only in memory.
    fn buffered(&self) -> usize {
        0
    }

    fn next_wake(&self) -> Option<Instant> {
        None
    }

    /// How often to repeat a failed write, and after which time.
    fn retries(&self) -> (u32, Duration) {
        (0, Duration::ZERO)
    }

    /// Where the records of a topic go.
    fn system(&self, topic: &str) -> Option<System>;
}

dyn_clone::clone_trait_object!(Source);
dyn_clone::clone_trait_object!(Sink);

/// What a connector reads or writes outside of Kafka.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum System {
    /// A table of the database.
    Table(String),
    /// A file, by its absolute path.
    File(String),
    /// A bucket of the object store.
    Bucket(String),
}

impl Connector {
    /// Validates a config that has no name. Returns the warning, or one line for each error.
    pub fn check(name: &str, config: &Config) -> Result<Option<String>, ConfigError> {
        let mut config = config.clone();
        config.insert("name".to_owned(), name.to_owned());
        let mut reader = Reader::new(&config);
        let connector = Plugin::of(&config)?.read(&mut reader);
        let mut errors = reader.errors();
        errors.dedup();
        if errors.is_empty() { Ok(connector.warning) } else { Err(ConfigError(errors.join("\n"))) }
    }

    /// Validates a config. The error has the text of the REST API.
    pub(crate) fn parse(config: &Config) -> Result<Self, String> {
        let mut reader = Reader::new(config);
        let connector = Plugin::of(config)?.read(&mut reader);
        let errors = reader.errors();
        if errors.is_empty() {
            return Ok(connector);
        }
        Err(format!(
            "Connector configuration is invalid and contains the following {} error(s):\n{}\nYou can also find the above \
             list of errors at the endpoint `/connector-plugins/{{connectorType}}/config/validate`",
            errors.len(),
            errors.join("\n")
        ))
    }
}

impl Plugin {
    const fn new(class: &'static str, task_class: &'static str, read: Read) -> Self {
        Self { class, version: VERSION, task_class, read }
    }

    pub(crate) fn of(config: &Config) -> Result<&'static Self, String> {
        let Some(class) = config.get("connector.class") else {
            let pairs: Vec<String> = config.iter().map(|(key, value)| format!("{key}={value}")).collect();
            return Err(format!("Connector config {{{}}} contains no connector type", pairs.join(", ")));
        };
        Self::find(class.trim())
    }

    pub(crate) fn find(name: &str) -> Result<&'static Self, String> {
        let has_name = |plugin: &&Self| {
            let simple = simple_name(plugin.class);
            [plugin.class, simple, simple.trim_end_matches("Connector")].contains(&name)
        };
        PLUGINS.iter().find(has_name).ok_or_else(|| {
            let known = PLUGINS.map(|plugin| plugin.class).join(", ");
            format!("Failed to find any class that implements Connector and which name matches {name}, available connectors are: {known}")
        })
    }

    pub fn read(&'static self, config: &mut Reader) -> Connector {
        let name = config.required("name");
        if name.len() > MAX_NAME_BYTES || name.contains(char::is_control) {
            config
                .invalid("name", &format!("A name can have at most {MAX_NAME_BYTES} bytes, and no control characters"));
        }
        config.require("connector.class");
        let max_tasks = config.number("tasks.max", 1, 1..=MAX_INT).min(MAX_TASKS) as u32;
        let (task_count, direction) = match self.read {
            Read::Source(read) => (1, Direction::Source(read(config), SourceConfig::read(config))),
            Read::Sink(read) => (max_tasks, Direction::Sink(read(config), SinkConfig::read(config))),
        };
        let pipeline = Pipeline::read(config);
        Connector { plugin: self, task_count, pipeline, direction, warning: config.describe_unused() }
    }

    /// "source" or "sink".
    pub fn kind(&self) -> &'static str {
        if matches!(self.read, Read::Source(_)) { "source" } else { "sink" }
    }

    pub fn task_class(&self) -> String {
        self.class.replace(simple_name(self.class), self.task_class)
    }
}

/// Checks that an offset has a number that is not negative.
fn check_offset_field(offset: &Value, key: &str) -> Result<(), String> {
    match offset.get(key).as_int() {
        Some(0..) => Ok(()),
        _ => Err(format!("The value for the '{key}' key in the offset should be a non-negative value")),
    }
}
