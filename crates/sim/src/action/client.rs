//! Actions that add, control and stop simulated clients.

use shore_app::{ClientId, Rate, Signal};
use shore_client::{Acknowledgement, GroupProtocol, TopicPartition};
use shore_tools::shell::ProcessId;
use shore_wire::api::ApiKey;

use super::Action;
use super::verbs::actions;
use crate::actor::{ActorId, Body};
use crate::apps::ClientSpec;
use crate::apps::consumer::ConsumerApp;
use crate::apps::producer::ProducerApp;
use crate::world::{ADMIN, CONSOLE, World};

actions! {
    /// Actions on a client.
    pub enum ClientAction {
        /// Limits the versions of an API that clients of this name use, as in older clients. Applies only to clients
        /// that are added later.
        "limit-version" => LimitVersion { api: ApiKey, newest: i16 },
        /// Changes the rate of a producer.
        "set-rate" => SetRate { rate: Rate },
        /// Changes how many records a consumer's application processes in a second; 0 for no limit.
        "set-pace" => SetPace { pace: u64 },
        /// Makes a consumer stop fetching. It stays in its group.
        "pause-consumer" => Pause,
        /// Makes a paused consumer fetch again.
        "resume-consumer" => Resume,
        /// Sets the next offset that a consumer reads in a partition.
        "seek" => Seek { topic: String, partition: i32, offset: i64 },
        /// Commits a consumer's positions.
        "commit" => Commit,
        /// Accepts, releases or rejects the record that a share consumer is working on, or renews its lock.
        "acknowledge" => Acknowledge { with: Acknowledgement },
        /// Closes the client cleanly: a producer sends its buffered records, a consumer leaves its group.
        "stop" => Stop,
        /// Kills the client's process. Its connections close, but a consumer does not leave its group.
        /// With `actor=schema-registry`, the registry crashes, and the next HTTP request restarts it.
        "vanish" => Vanish,
    }
}

impl World {
    /// Gives a client without a name the first free one: `orders-producer-1`.
    pub(crate) fn name_client(&self, client: &mut ClientSpec) {
        if client.name().is_empty() {
            let prefix = client.name_prefix();
            let mut names = (1..).map(|number| format!("{prefix}-{number}"));
            client.set_name(names.find(|name| self.actors.find(name).is_none()).expect("numbers do not run out"));
        }
    }

    pub(crate) fn add_client(&mut self, client: ClientSpec) -> Result<(), String> {
        self.start_client(client, None)
    }

    pub(super) fn start_client(&mut self, mut client: ClientSpec, process: Option<ProcessId>) -> Result<(), String> {
        check_spec(&client)?;
        let name = client.name().to_owned();
        if self.actors.find(&name).is_some() {
            return Err(format!("there is a client called {name} already"));
        }
        if let ClientSpec::Worker(settings) = &mut client {
            self.share_worker_configs(settings);
        }
        let files = self.actors.orphaned_files.remove(&name).unwrap_or_default();
        let app = client.start(self.client_config(&name), &files, self.now);
        self.add_actor(name, Body::of_app(app, files, process));
        Ok(())
    }

    pub(super) fn restart_client(&mut self, client: ClientSpec) -> Result<(), String> {
        let id = self.find_actor(client.name())?;
        check_spec(&client)?;
        let Some(running) = self.actors.running_mut(id) else {
            return Err(format!("{} belongs to a program or a command; restart that instead", client.name()));
        };
        running.successor = Some(client);
        self.stop_actor(id);
        Ok(())
    }

    pub(super) fn with_producer<T>(
        &mut self,
        name: &str,
        call: impl FnOnce(&mut ProducerApp) -> T,
    ) -> Result<T, String> {
        self.with_app(self.find_actor(name)?, call).ok_or_else(|| format!("{name} is not a producer"))
    }

    fn with_consumer<T>(&mut self, name: &str, call: impl FnOnce(&mut ConsumerApp) -> T) -> Result<T, String> {
        self.with_app(self.find_actor(name)?, call).ok_or_else(|| format!("{name} is not a consumer"))
    }

    pub(super) fn act_on_client(&mut self, name: String, action: ClientAction) -> Result<(), String> {
        let actor = self.actors.find(&name).and_then(|id| self.actors.get(id));
        match actor.map(|actor| &actor.body) {
            Some(Body::Proxy(proxy)) if action == ClientAction::Vanish => {
                self.crash_program(proxy.program);
                Ok(())
            }
            Some(Body::Proxy(_)) => Err(format!("{name} belongs to a program; change or stop it in the Code tab")),
            Some(Body::Client(card)) => self.act_on_owned_client(&name, card.owner, card.client, &action),
            None if name == shore_registry::NAME && action == ClientAction::Vanish => {
                self.with_app(ActorId::REGISTRY, shore_registry::Registry::crash);
                Ok(())
            }
            Some(Body::App(_)) | None => self.act_on_app(name, action),
        }
    }

    fn act_on_owned_client(
        &mut self,
        name: &str,
        owner: ActorId,
        client: ClientId,
        action: &ClientAction,
    ) -> Result<(), String> {
        let app = &mut self.actors.running_mut(owner).expect("clients end with their application").app;
        let is_supported = match action {
            ClientAction::Stop => app.signal_client(self.now, client, Signal::Stop),
            ClientAction::Vanish => app.signal_client(self.now, client, Signal::Kill),
            _ => false,
        };
        if !is_supported {
            return Err(format!("{name} belongs to {}", app.describe_client_owner()));
        }
        self.drive_actor(owner);
        Ok(())
    }

    fn act_on_app(&mut self, name: String, action: ClientAction) -> Result<(), String> {
        let now = self.now;
        match action {
            ClientAction::LimitVersion { api, newest } => {
                self.version_limits.entry(name).or_default().push((api, newest));
            }
            ClientAction::SetRate { rate } => self.with_producer(&name, |producer| producer.set_rate(now, rate))?,
            ClientAction::SetPace { pace } => {
                self.with_consumer(&name, |consumer| consumer.spec.records_per_second = pace)?;
            }
            ClientAction::Pause => self.with_consumer(&name, |consumer| consumer.set_paused(now, true))?,
            ClientAction::Resume => self.with_consumer(&name, |consumer| consumer.set_paused(now, false))?,
            ClientAction::Acknowledge { with } => {
                self.with_consumer(&name, |consumer| consumer.acknowledge(now, with))??
            }
            ClientAction::Seek { .. } | ClientAction::Commit
                if self.with_consumer(&name, |consumer| consumer.spec.protocol == GroupProtocol::Share)? =>
            {
                return Err(format!("{name} is in a share group, whose members have no offsets of their own"));
            }
            ClientAction::Seek { topic, partition, offset } => {
                let at = TopicPartition::new(topic, partition);
                if !self.with_consumer(&name, |consumer| consumer.consumer.seek(now, &at, offset))? {
                    return Err(format!("{name} is not assigned {at}"));
                }
            }
            ClientAction::Commit => self.with_consumer(&name, |consumer| consumer.consumer.commit(now))?,
            ClientAction::Stop if name == ADMIN => {
                return Err(format!("{ADMIN} sends the requests of actions, so it cannot be stopped"));
            }
            ClientAction::Stop => {
                let id = self.find_actor(&name)?;
                self.stop_actor(id);
            }
            ClientAction::Vanish => {
                let id = self.find_actor(&name)?;
                self.remove_actor(id);
            }
        }
        Ok(())
    }

    /// Returns the actions that recreate the current clients in another cluster. Skips clients that are stopping.
    pub fn client_actions(&self) -> Vec<Action> {
        let limits = self.version_limits.iter().flat_map(|(name, limits)| {
            let limit = |&(api, newest)| Action::Client(name.clone(), ClientAction::LimitVersion { api, newest });
            limits.iter().map(limit)
        });
        let mut actions: Vec<Action> = limits.collect();
        for (_, actor) in self.actors.iter().filter(|(_, actor)| actor.name != CONSOLE) {
            // A command ends with its terminal.
            if actor.running().is_some_and(|running| running.process.is_some()) {
                continue;
            }
            if let Some(running) = actor.running().filter(|running| running.is_stopping) {
                actions.extend(running.successor.clone().map(Action::Add));
                continue;
            }
            let is_paused = actor.app::<ConsumerApp>().is_some_and(|consumer| consumer.paused);
            actions.extend(actor.spec().map(Action::Add));
            actions.extend(is_paused.then(|| Action::Client(actor.name.clone(), ClientAction::Pause)));
        }
        actions
    }
}

/// Checks a client before it is added, or before its predecessor is stopped.
fn check_spec(client: &ClientSpec) -> Result<(), String> {
    if [ADMIN, CONSOLE].contains(&client.name()) {
        return Err(format!("there is a client called {} already", client.name()));
    }
    client.check()
}
