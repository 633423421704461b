//! The configs of a worker.

use shore_base::Duration;
use shore_client::ClientConfig;
use shore_client::calls::NewTopic;

use crate::config::{ConfigError, Reader, describe_unused};
use crate::connectors::mirror::{Flow, MirrorProperties};
use crate::converters::{self, Converter};
use crate::task::ConsumerOverrides;
use crate::{Config, Connector, PORT};

const MAX_NAME_BYTES: usize = 200;

/// The startup settings of a worker.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Settings {
    /// Also the host name of its REST API.
    pub name: String,
    /// The defaults are those of Kafka's sample files.
    pub configs: Config,
    /// The connectors with which a standalone worker starts. `None` for a distributed worker.
    pub standalone: Option<Vec<Config>>,
    /// Makes this the worker of MirrorMaker 2 for one direction. `configs` is then the whole `mm2.properties`.
    pub flow: Option<Flow>,
}

pub(crate) struct WorkerConfig {
    /// `HOST:PORT`
    pub id: String,
    pub port: u16,
    pub client: ClientConfig,
    pub converters: [Option<Converter>; 2],
    pub flush_interval: Duration,
    pub consumer: ConsumerOverrides,
    pub mode: Mode,
    pub warning: Option<String>,
    /// The connectors that a worker of MirrorMaker creates.
    pub connectors: Vec<Config>,
}

pub(crate) enum Mode {
    Standalone { offsets_file: String },
    Distributed(Box<Distributed>),
}

pub(crate) struct Distributed {
    pub group: String,
    /// Each rebalance restarts all tasks.
    pub is_eager: bool,
    pub session_timeout: Duration,
    pub heartbeat_interval: Duration,
    /// In the order of [`super::Topic`].
    pub topics: [NewTopic; 3],
}

impl Settings {
    /// Validates the configs of the worker and of its connectors.
    pub fn check(&self) -> Result<(), ConfigError> {
        let worker = WorkerConfig::read(self, ClientConfig::default())?;
        let connectors = self.standalone.as_deref().unwrap_or(&worker.connectors);
        for (index, config) in connectors.iter().enumerate() {
            match self.flow {
                Some(_) => Connector::check(&config["name"], config).map(drop)?,
                None => Connector::parse(config).map(drop)?,
            }
            if connectors[..index].iter().any(|earlier| earlier["name"] == config["name"]) {
                return Err(format!("Connector {} already exists", config["name"]).into());
            }
        }
        Ok(())
    }

    /// The `group.id` of a distributed worker.
    pub fn group(&self) -> Option<&str> {
        let configured = || self.configs.get("group.id").map_or("connect-cluster", String::as_str);
        self.standalone.is_none().then(|| self.flow.as_ref().map_or_else(configured, Flow::group))
    }
}

impl WorkerConfig {
    pub(crate) fn read(settings: &Settings, client: ClientConfig) -> Result<Self, String> {
        if let Some(flow) = &settings.flow {
            let properties = MirrorProperties::read(&settings.configs)?;
            let (settings, connectors) = properties.worker(flow, &settings.name);
            let warning = describe_unused(&properties.unused_keys());
            return Ok(Self { connectors, warning, ..Self::read(&settings, client)? });
        }
        let mut configs = settings.configs.clone();
        for key in ["key.converter", "value.converter"] {
            configs.entry(key.to_owned()).or_insert_with(|| converters::CLASSES[0].to_owned());
        }
        let config = &mut Reader::new(&configs);
        // Any address leads to this cluster, and all plugins are built in.
        config.accept(&["bootstrap.servers", "plugin.path"]);
        config.choice("exactly.once.source.support", &["disabled"]);
        let listener = config.text("listeners", &format!("http://:{PORT}"));
        let port = listener.rsplit(':').next().and_then(|port| port.parse().ok()).unwrap_or_else(|| {
            config.invalid("listeners", "Write http://:PORT");
            PORT
        });
        if settings.name.len() > MAX_NAME_BYTES {
            return Err(format!("the name of a worker can have at most {MAX_NAME_BYTES} bytes"));
        }
        let worker = Self {
            id: format!("{}:{port}", settings.name),
            port,
            converters: ["key", "value"]
                .map(|side| Converter::read(config.require(&format!("{side}.converter")), side)),
            flush_interval: config.interval("offset.flush.interval.ms", 10_000),
            consumer: config.within("consumer", ConsumerOverrides::read),
            mode: match settings.group() {
                Some(group) => Mode::Distributed(Box::new(Distributed::read(config, group, client.bootstrap.len()))),
                None => Mode::Standalone {
                    offsets_file: config.text("offset.storage.file.filename", "/tmp/connect.offsets"),
                },
            },
            warning: config.describe_unused(),
            connectors: Vec::new(),
            client,
        };
        let errors = config.errors();
        if errors.is_empty() { Ok(worker) } else { Err(errors.join("\n")) }
    }
}

impl Distributed {
    fn read(config: &mut Reader, group: &str, brokers: usize) -> Self {
        config.accept(&["group.id"]);
        let protocol = config.choice("connect.protocol", &["sessioned", "compatible", "eager"]);
        let topics = [("config", "configs", 1), ("offset", "offsets", 50), ("status", "status", 50)];
        let topics = topics.map(|(prefix, suffix, max_partitions)| {
            config.within(&format!("{prefix}.storage"), |config| NewTopic {
                replication: config.number("replication.factor", brokers.clamp(1, 3) as i64, -1..=i16::MAX.into())
                    as i16,
                configs: vec![("cleanup.policy".to_owned(), "compact".to_owned())],
                ..NewTopic::new(
                    config.text("topic", &format!("connect-{suffix}")),
                    config.number("partitions", 1, 1..=max_partitions) as i32,
                )
            })
        });
        let [configs, offsets, status] = topics.each_ref().map(|topic| &topic.name);
        if configs == offsets || configs == status || offsets == status {
            config.fail("config.storage.topic", "The three storage topics must have different names");
        }
        Self {
            group: group.to_owned(),
            is_eager: protocol == "eager",
            session_timeout: config.interval("session.timeout.ms", 10_000),
            heartbeat_interval: config.interval("heartbeat.interval.ms", 3_000),
            topics,
        }
    }
}
