//! The action that adds a worker of Kafka Connect.

use shore_app::LocalFiles;
use shore_base::Instant;
use shore_client::ClientConfig;
use shore_connect::mirror::Flow;
use shore_connect::{Settings, Worker};
use shore_engine::action::syntax::{Fields, Line, ParseActionError};

use super::spec::{AppSpec, read_name};

impl AppSpec for Settings {
    type App = Worker;

    const DOC: &'static str = "Starts a distributed worker of Kafka Connect. Its REST API is at `NAME:8083`, and that of \
        the oldest worker also at `localhost:8083`. Without configs, it gets those of the previous worker. \
        `start-mirror-maker` adds workers with a `flow`.";
    const EXAMPLES: &'static [&'static str] = &[
        "add-connect-worker name=worker-1 config.offset.flush.interval.ms=1000",
        "restart-connect-worker name=worker-1 config.group.id=other",
    ];

    fn name_prefix(&self) -> String {
        "worker".to_owned()
    }

    fn start(self, client: ClientConfig, _files: &LocalFiles, now: Instant) -> Worker {
        Worker::start(self, client, now).expect("the settings are checked")
    }

    fn of(app: &Worker) -> &Self {
        &app.settings
    }

    fn check(&self) -> Result<(), String> {
        Ok(Settings::check(self)?)
    }

    fn read(fields: &mut Fields) -> Result<Self, ParseActionError> {
        let name = read_name(fields)?;
        let parse_flow = |text: String| Flow::parse(&text).ok_or("write flow=SOURCE->TARGET".to_owned());
        let flow = fields.get("flow")?.map(parse_flow).transpose().map_err(|reason| fields.error(reason))?;
        Ok(Self { name, configs: fields.require("config")?, standalone: None, flow })
    }

    fn write(&self, line: Line) -> Line {
        line.field("name", &self.name)
            .field("flow", &self.flow.as_ref().map(Flow::to_string))
            .field("config", &self.configs)
    }
}
