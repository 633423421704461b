//! The action that adds an instance of a Kafka Streams application.

use shore_app::LocalFiles;
use shore_base::Instant;
use shore_client::ClientConfig;
use shore_engine::action::syntax::{Fields, Line, ParseActionError};
use shore_streams::Instance;

use super::spec::{AppSpec, read_name};
use crate::World;

pub use shore_streams::Settings as StreamsSpec;

impl AppSpec for StreamsSpec {
    type App = Instance;

    const DOC: &'static str = "Starts an instance of a Kafka Streams application. `source` has the Java statements that \
        build its topology (docs/features/streams.md). Instances with the same `application-id` share the work; its default is \
        the name.";
    const EXAMPLES: &'static [&'static str] = &[
        r#"add-streams-app name=copy-1 application-id=copy source="builder.stream(\"x\").to(\"y\");" config.linger.ms=0 pace=100 restore-pace=1000"#,
        r#"restart-streams-app name=copy-1 application-id=copy source="builder.stream(\"x\").to(\"y\");" config.linger.ms=0 pace=0 restore-pace=0"#,
    ];

    fn apply_name(&mut self) {
        if self.application_id.is_empty() {
            self.application_id.clone_from(&self.name);
        }
    }

    fn name_prefix(&self) -> String {
        if self.application_id.is_empty() { "streams".to_owned() } else { self.application_id.clone() }
    }

    fn start(self, client: ClientConfig, files: &LocalFiles, now: Instant) -> Instance {
        Instance::start(self, client, files, now).expect("the settings are checked")
    }

    fn of(app: &Instance) -> &Self {
        &app.settings
    }

    fn check(&self) -> Result<(), String> {
        self.compile().map(drop).map_err(|exception| exception.to_string())
    }

    fn read(fields: &mut Fields) -> Result<Self, ParseActionError> {
        let mut spec = Self {
            name: read_name(fields)?,
            application_id: fields.get("application-id")?.unwrap_or_default(),
            source: fields.require::<String>("source")?.into(),
            configs: fields.require("config")?,
            pace: fields.get("pace")?.unwrap_or(0),
            restore_pace: fields.get("restore-pace")?.unwrap_or(0),
        };
        spec.apply_name();
        Ok(spec)
    }

    fn write(&self, line: Line) -> Line {
        line.field("name", &self.name)
            .field("application-id", &self.application_id)
            .field("source", &self.source.to_string())
            .field("config", &self.configs)
            .field("pace", &self.pace)
            .field("restore-pace", &self.restore_pace)
    }
}

impl World {
    /// The instances of all Kafka Streams applications, oldest first.
    pub fn streams_instances(&self) -> impl Iterator<Item = &Instance> {
        self.actors().filter_map(|(_, actor)| actor.app())
    }
}
