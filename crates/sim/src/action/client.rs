//! Actions that add, control and stop simulated clients.

use std::sync::Arc;

use shore_app::{Rate, Signal};
use shore_client::ClientConfig;
use shore_client::{Acknowledgement, GroupProtocol, TopicPartition};
use shore_engine::action::ActionError;
use shore_engine::{Actor, ActorId, AnyAction, Engine, Process, actions};
use shore_wire::api::ApiKey;

use super::Action;
use crate::apps::ClientSpec;
use crate::apps::consumer::ConsumerApp;
use crate::apps::producer::ProducerApp;
use crate::world::{ADMIN, Applications, CONSOLE, REGISTRY, World};

actions! {
    /// Actions on a client.
    pub enum ClientAction {
        /// Limits the versions of an API that clients of this name use, as in older clients. Applies only to clients
        /// that are added later.
        "limit-version" => LimitVersion { api: ApiKey, newest: i16 },
        /// Changes the rate of a producer.
        "set-rate" => SetRate { rate: Rate },
        /// Changes how many records a consumer's application processes in a second; 0 for no limit.
        "set-pace" => SetPace { pace: Rate },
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

impl ClientAction {
    pub(super) fn perform(self, engine: &mut Engine, name: String) -> Result<(), ActionError> {
        let Some(id) = engine.find_actor(&name) else {
            if name == shore_registry::NAME && self == Self::Vanish {
                engine.with_app(REGISTRY, shore_registry::Registry::crash);
                return Ok(());
            }
            return self.act_on_app(engine, name);
        };
        if let Some(program) = engine.actor(id).and_then(Actor::program) {
            if self != Self::Vanish {
                return Err(format!("{name} belongs to a program; change or stop it in the editor").into());
            }
            engine.crash_program(program);
            return Ok(());
        }
        let Some(owner) = engine.actor(id).and_then(Actor::owner) else { return self.act_on_app(engine, name) };
        let is_supported = match self {
            Self::Stop => engine.signal_client(id, Signal::Stop),
            Self::Vanish => engine.signal_client(id, Signal::Kill),
            _ => false,
        };
        if is_supported {
            return Ok(());
        }
        let app = engine.actor(owner).and_then(Actor::application).expect("clients end with their application");
        Err(format!("{name} belongs to {}", app.describe_client_owner()).into())
    }

    fn act_on_app(self, engine: &mut Engine, name: String) -> Result<(), ActionError> {
        let now = engine.now();
        match self {
            Self::LimitVersion { api, newest } => engine.limit_version(name, api, newest),
            Self::SetRate { rate } => with_producer(engine, &name, |producer| producer.set_rate(now, rate))?,
            Self::SetPace { pace } => {
                with_consumer(engine, &name, |consumer| consumer.spec.pace = pace)?;
            }
            Self::Pause => with_consumer(engine, &name, |consumer| consumer.set_paused(now, true))?,
            Self::Resume => with_consumer(engine, &name, |consumer| consumer.set_paused(now, false))?,
            Self::Acknowledge { with } => with_consumer(engine, &name, |consumer| consumer.acknowledge(now, with))??,
            Self::Seek { .. } | Self::Commit
                if with_consumer(engine, &name, |consumer| consumer.spec.protocol == GroupProtocol::Share)? =>
            {
                return Err(format!("{name} is in a share group, whose members have no offsets of their own").into());
            }
            Self::Seek { topic, partition, offset } => {
                let at = TopicPartition::new(topic, partition);
                if !with_consumer(engine, &name, |consumer| consumer.consumer.seek(now, &at, offset))? {
                    return Err(format!("{name} is not assigned {at}").into());
                }
            }
            Self::Commit => with_consumer(engine, &name, |consumer| consumer.consumer.commit(now))?,
            Self::Stop if name == ADMIN => {
                return Err(format!("{ADMIN} sends the requests of actions, so it cannot be stopped").into());
            }
            Self::Stop => {
                let id = find_actor(engine, &name)?;
                engine.stop_actor(id);
            }
            Self::Vanish => {
                let id = find_actor(engine, &name)?;
                engine.remove_actor(id);
            }
        }
        Ok(())
    }
}

/// Adds a client like [`Action::Add`], but without an event of its own: for a restart, or for a command.
#[derive(Debug)]
pub(crate) struct Launch {
    pub client: ClientSpec,
    pub process: Option<Process>,
}

impl AnyAction for Launch {
    fn carry_out(&self, engine: &mut Engine) -> Result<(), ActionError> {
        add_client(engine, self.client.clone(), self.process)
    }
}

pub(super) fn add_client(
    engine: &mut Engine,
    mut client: ClientSpec,
    process: Option<Process>,
) -> Result<(), ActionError> {
    name_client(engine, &mut client);
    check_spec(&client)?;
    let name = client.name().to_owned();
    if let Some(existing) = engine.find_actor(&name) {
        // A script can add its applications at each start, whether the store has restored them or not.
        let was_restored = Applications::of(engine).restored.contains(&existing);
        if was_restored && engine.actor(existing).and_then(ClientSpec::of_actor).as_ref() == Some(&client) {
            return Ok(());
        }
        let way_out = format!("choose another name, or replace it with {}", client.restart_verb());
        return Err(format!("there is a client called {name} already; {way_out}").into());
    }
    if awaits_zone(engine, &name) {
        return Err(format!("there is a client called {name} already, in a zone that is down").into());
    }
    if let ClientSpec::Worker(settings) = &mut client {
        Applications::of(engine).share_worker_configs(settings);
    }
    let config = client_config(engine, &client)?;
    if process.is_none() && engine.zone_of_application(&name).is_some_and(|zone| engine.is_zone_down(&zone)) {
        Applications::of(engine).awaiting_zone.push(client);
        return Ok(());
    }
    let now = engine.now();
    engine.start_app(name, process, |files| client.start(config, files, now));
    Ok(())
}

fn awaits_zone(engine: &Engine, name: &str) -> bool {
    engine.catalogue::<Applications>().is_some_and(|it| it.awaiting_zone.iter().any(|client| client.name() == name))
}

fn client_config(engine: &Engine, client: &ClientSpec) -> Result<ClientConfig, String> {
    match client.login() {
        Some(login) => login.client_config(engine, client.name()),
        None => Ok(engine.client_config(client.name())),
    }
}

/// Gives a client without a name the first free one: `orders-producer-1`.
pub(super) fn name_client(engine: &Engine, client: &mut ClientSpec) {
    if client.name().is_empty() {
        let prefix = client.name_prefix();
        let mut names = (1..).map(|number| format!("{prefix}-{number}"));
        let is_free = |name: &String| engine.find_actor(name).is_none() && !awaits_zone(engine, name);
        client.set_name(names.find(is_free).expect("numbers do not run out"));
    }
}

pub(super) fn restart_client(engine: &mut Engine, client: ClientSpec) -> Result<(), ActionError> {
    let name = client.name().to_owned();
    let id = find_actor(engine, &name)?;
    check_client(engine, &client)?;
    if !engine.replace_actor(id, Arc::new(Launch { client, process: None })) {
        return Err(format!("{name} belongs to a program or a command; restart that instead").into());
    }
    Ok(())
}

impl ClientSpec {
    /// The settings with which an actor restarts when it has stopped.
    pub(crate) fn of_successor(actor: &Actor) -> Option<Self> {
        Some(actor.successor()?.downcast_ref::<Launch>()?.client.clone())
    }
}

impl World {
    /// Whether a simulated consumer is loading the state of partitions that it has got.
    pub fn is_taking_over(&self, actor: ActorId) -> bool {
        let consumer = self.actor(actor).and_then(Actor::app::<ConsumerApp>);
        consumer.is_some_and(|consumer| consumer.taking_over_until > self.now())
    }

    /// Returns the actions that recreate the current clients in another cluster. Skips clients that are stopping.
    pub fn client_actions(&self) -> Vec<Action> {
        let limits = self.version_limits().iter().flat_map(|(name, limits)| {
            let limit = |&(api, newest)| Action::Client(name.clone(), ClientAction::LimitVersion { api, newest });
            limits.iter().map(limit)
        });
        let mut actions: Vec<Action> = limits.collect();
        // A command ends with its terminal.
        for (_, actor) in self.actors().filter(|(_, actor)| actor.name != CONSOLE && actor.process().is_none()) {
            if actor.is_stopping() {
                actions.extend(ClientSpec::of_successor(actor).map(Action::Add));
                continue;
            }
            let is_paused = actor.app::<ConsumerApp>().is_some_and(|consumer| consumer.paused);
            actions.extend(ClientSpec::of_actor(actor).map(Action::Add));
            actions.extend(is_paused.then(|| Action::Client(actor.name.clone(), ClientAction::Pause)));
        }
        let redeployed = self.catalogue::<Applications>().into_iter().flat_map(|it| &it.redeployed);
        actions.extend(redeployed.cloned().map(Action::add));
        let waiting = self.clients_awaiting_zone().iter().chain(self.clients_awaiting_failover());
        actions.extend(waiting.cloned().map(Action::Add));
        actions
    }
}

/// Checks a client before its predecessor is stopped.
pub(super) fn check_client(engine: &Engine, client: &ClientSpec) -> Result<(), String> {
    check_spec(client)?;
    client_config(engine, client).map(drop)
}

fn check_spec(client: &ClientSpec) -> Result<(), String> {
    if [ADMIN, CONSOLE].contains(&client.name()) {
        return Err(format!("there is a client called {} already", client.name()));
    }
    client.check()
}

pub(super) fn with_producer<T>(
    engine: &mut Engine,
    name: &str,
    call: impl FnOnce(&mut ProducerApp) -> T,
) -> Result<T, String> {
    engine.with_app(find_actor(engine, name)?, call).ok_or_else(|| format!("{name} is not a producer"))
}

fn with_consumer<T>(engine: &mut Engine, name: &str, call: impl FnOnce(&mut ConsumerApp) -> T) -> Result<T, String> {
    engine.with_app(find_actor(engine, name)?, call).ok_or_else(|| format!("{name} is not a consumer"))
}

pub(super) fn find_actor(engine: &Engine, name: &str) -> Result<ActorId, String> {
    engine.find_actor(name).ok_or_else(|| match awaits_zone(engine, name) {
        true => format!("{name} is in a zone that is down; start the zone first"),
        false => format!("there is no client called {name}"),
    })
}
