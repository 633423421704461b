//! Actions on connectors and on the systems that they connect.

use shore_app::ActionId;
use shore_app::external::{External, HOME, SharedFiles};
use shore_connect::{Config, Connector, ConnectorView, Settings, System, Worker, put_config_request, request};

use super::verbs::actions;
use crate::apps::admin::AdminApp;
use crate::{Action, ClientSpec, World};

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
    /// The files of the terminals, the database and the object store.
    pub fn external(&self) -> &External {
        &self.external
    }

    /// Continues with the external systems of an earlier world.
    pub fn restore_external(&mut self, external: External) {
        self.external = external;
    }

    /// The workers of Kafka Connect, oldest first.
    pub fn workers(&self) -> impl Iterator<Item = &Worker> {
        self.actors.iter().filter_map(|(_, actor)| actor.app())
    }

    /// The connectors that the running workers know.
    pub fn connectors(&self) -> Vec<ConnectorView> {
        ConnectorView::all(&self.workers().collect::<Vec<_>>(), &self.external)
    }

    /// Whether workers keep their state in this topic, or would by default.
    pub fn is_connect_storage(&self, topic: &str) -> bool {
        ["connect-configs", "connect-offsets", "connect-status"].contains(&topic)
            || self.workers().any(|worker| worker.is_storage_topic(topic))
    }

    /// The actions that give another cluster the same connectors, and the tables and files that they read.
    pub fn connect_actions(&self) -> Vec<Action> {
        let text = self.external.stores.database.dump();
        let mut actions = Vec::from_iter((!text.is_empty()).then_some(ConnectAction::Sql { text }));
        let connectors = self.connectors();
        let sources = connectors.iter().filter(|connector| connector.is_source);
        for (file, content) in &self.external.files.by_path {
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

    pub(super) fn act_on_connect(&mut self, action: ConnectAction) -> Result<Option<ActionId>, String> {
        let now = self.wall();
        let (name, mut request, outcome) = match &action {
            ConnectAction::Sql { text } => {
                return Ok(self.external.stores.database.execute(text, now).map(|()| None)?);
            }
            ConnectAction::AppendLine { file, line } => {
                self.external.files.write(&SharedFiles::resolve(HOME, file), format!("{line}\n").as_bytes(), true)?;
                return Ok(None);
            }
            ConnectAction::Put { name, config } => {
                Connector::check(name, config)?;
                self.ensure_worker()?;
                (name, put_config_request(name, config), "is configured")
            }
            ConnectAction::Pause { name } => (name, request("PUT", name, "/pause"), "is paused"),
            ConnectAction::Resume { name } => (name, request("PUT", name, "/resume"), "is resumed"),
            ConnectAction::Restart { name } => (name, request("POST", name, "/restart?includeTasks=true"), "restarts"),
            ConnectAction::Delete { name } => (name, request("DELETE", name, ""), "is deleted"),
        };
        let worker = self.workers().min_by_key(|worker| (worker.is_stopping(), !worker.has_connector(name)));
        request.address_to(worker.ok_or("no worker of Kafka Connect is running; add one")?.address());
        let id = self.next_action_id();
        let admin = self.find_or_add_admin();
        self.with_app(admin, |admin: &mut AdminApp| {
            admin.send_http(request, id, format!("connector {name} {outcome}"))
        });
        Ok(Some(id))
    }

    /// A worker without configs inherits the previous worker's. Otherwise a failover could change a task's converters.
    pub(super) fn share_worker_configs(&mut self, settings: &mut Settings) {
        if settings.standalone.is_some() {
            return;
        }
        if settings.configs.is_empty() {
            settings.configs = self.worker_configs.clone();
        } else {
            self.worker_configs = settings.configs.clone();
            self.worker_configs.remove("listeners");
        }
    }

    fn ensure_worker(&mut self) -> Result<(), String> {
        if self.workers().any(|worker| !worker.is_stopping()) {
            return Ok(());
        }
        let mut worker = ClientSpec::from(Settings::default());
        self.name_client(&mut worker);
        self.add_client(worker)
    }
}
