//! Actions on connectors and on the systems that they connect.

use shore_app::external::{HOME, SharedFiles};
use shore_app::{ActionId, Host};
use shore_connect::mirror::Policy;
use shore_connect::{Config, Connector, ConnectorView, Settings, System, Worker, put_config_request, request};
use shore_engine::action::ActionError;
use shore_engine::{Engine, actions};

use super::admin::send_http;
use super::client::add_client;
use crate::{Action, World};

actions! {
    /// A request to the REST API of Kafka Connect, or a change of an external system.
    pub enum ConnectAction {
        /// Creates a connector, or replaces its config. Adds a worker if none is running.
        "put-connector" => Put { name: String, config: Config },
        /// Pauses the tasks of a connector.
        "pause-connector" => Pause { name: String },
        /// Resumes a paused or stopped connector.
        "resume-connector" => Resume { name: String },
        /// Restarts the tasks of a connector.
        "restart-connector" => Restart { name: String },
        /// Deletes a connector. Its offsets stay.
        "delete-connector" => Delete { name: String },
        /// Runs statements in the model database. If one fails, none has an effect.
        "sql" => Sql { text: String },
        /// Adds a line to a file of the terminals.
        "append-line" => AppendLine { file: String, line: String },
    }
}

impl World {
    /// The workers of Kafka Connect, oldest first.
    pub fn workers(&self) -> impl Iterator<Item = &Worker> {
        workers(self)
    }

    /// Adds a worker with the default configs, unless one is running.
    pub fn ensure_connect_worker(&mut self) {
        ensure_worker(self).expect("the default configs are valid");
    }

    /// The connectors that the running workers know.
    pub fn connectors(&self) -> Vec<ConnectorView> {
        ConnectorView::all(&self.workers().collect::<Vec<_>>(), self.external())
    }

    /// Whether workers or MirrorMaker keep their state in this topic, or would by default.
    pub fn is_connect_storage(&self, topic: &str) -> bool {
        ["connect-configs", "connect-offsets", "connect-status"].contains(&topic)
            || self.workers().any(|worker| worker.is_storage_topic(topic))
            || (self.host().other_cluster().is_some() && Policy::is_bookkeeping(topic))
    }

    /// The actions that give another cluster the same connectors, and the tables and files that they read.
    pub fn connect_actions(&self) -> Vec<Action> {
        let text = self.external().stores.database.dump();
        let mut actions = Vec::from_iter((!text.is_empty()).then_some(ConnectAction::Sql { text }));
        // A worker of MirrorMaker creates its own connectors.
        let ordinary: Vec<&Worker> = self.workers().filter(|worker| worker.settings.flow.is_none()).collect();
        let connectors = ConnectorView::all(&ordinary, self.external());
        let sources = connectors.iter().filter(|connector| connector.is_source);
        for (file, content) in &self.external().files.by_path {
            if !content.is_empty() && sources.clone().any(|source| source.systems.contains(&System::File(file.clone())))
            {
                let line = String::from_utf8_lossy(content.strip_suffix(b"\n").unwrap_or(content)).into_owned();
                actions.push(ConnectAction::AppendLine { file: file.clone(), line });
            }
        }
        actions.extend(
            connectors.into_iter().map(|ConnectorView { name, config, .. }| ConnectAction::Put { name, config }),
        );
        actions.into_iter().map(Action::Connect).collect()
    }
}

impl ConnectAction {
    pub(super) fn perform(self, engine: &mut Engine) -> Result<Option<ActionId>, String> {
        let now = engine.wall();
        let (name, mut request, outcome) = match &self {
            Self::Sql { text } => {
                engine.external_mut().stores.database.execute(text, now)?;
                return Ok(None);
            }
            Self::AppendLine { file, line } => {
                let path = SharedFiles::resolve(HOME, file);
                engine.external_mut().files.write(&path, format!("{line}\n").as_bytes(), true)?;
                return Ok(None);
            }
            Self::Put { name, config } => {
                Connector::check(name, config)?;
                ensure_worker(engine)?;
                (name, put_config_request(name, config), "is configured")
            }
            Self::Pause { name } => (name, request("PUT", name, "/pause"), "is paused"),
            Self::Resume { name } => (name, request("PUT", name, "/resume"), "is resumed"),
            Self::Restart { name } => (name, request("POST", name, "/restart?includeTasks=true"), "restarts"),
            Self::Delete { name } => (name, request("DELETE", name, ""), "is deleted"),
        };
        let rank = |it: &&Worker| (it.is_stopping(), !it.has_connector(name), it.settings.flow.is_some());
        let worker = workers(engine).min_by_key(rank);
        request.address_to(worker.ok_or("no worker of Kafka Connect is running; add one")?.address());
        Ok(Some(send_http(engine, request, format!("connector {name} {outcome}"))))
    }
}

fn ensure_worker(engine: &mut Engine) -> Result<(), ActionError> {
    if workers(engine).any(|worker| !worker.is_stopping() && worker.settings.flow.is_none()) {
        return Ok(());
    }
    add_client(engine, Settings::default().into(), None)
}

fn workers(engine: &Engine) -> impl Iterator<Item = &Worker> {
    engine.actors().filter_map(|(_, actor)| actor.app())
}
