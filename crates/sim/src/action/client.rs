//! Actions that add, control and stop simulated clients.

use shore_client::TopicPartition;
use shore_wire::api::ApiKey;

use super::verbs::actions;
use super::{Action, ClientSpec, Rate};
use crate::actor::{ActorId, ConsumerActor, ProcessorActor, ProducerActor, Role};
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
        /// Closes the client cleanly: a producer sends its buffered records, a consumer leaves its group.
        "stop" => Stop,
        /// Kills the client's process. Its connections close, but a consumer does not leave its group.
        "vanish" => Vanish,
    }
}

impl World {
    /// Gives a client without a name the first free one: `orders-producer-1`.
    pub(super) fn name_client(&self, client: &mut ClientSpec) {
        if client.name().is_empty() {
            let prefix = client.name_prefix();
            let mut names = (1..).map(|number| format!("{prefix}-{number}"));
            client.set_name(names.find(|name| self.find_actor(name).is_err()).expect("numbers do not run out"));
        }
    }

    pub(crate) fn add_client(&mut self, client: ClientSpec) -> Result<(), String> {
        check_spec(&client)?;
        let name = client.name().to_owned();
        if self.find_actor(&name).is_ok() {
            return Err(format!("there is a client called {name} already"));
        }
        let config = self.client_config(&name);
        let first_record = self.generated_records.get(&name).copied().unwrap_or_default();
        let role = match client {
            ClientSpec::Producer(spec) => {
                Role::Producer(Box::new(ProducerActor::new(config, spec, first_record, self.now)))
            }
            ClientSpec::Consumer(spec) => Role::Consumer(Box::new(ConsumerActor::new(config, spec, self.now))),
            ClientSpec::Processor(spec) => Role::Processor(Box::new(ProcessorActor::new(config, spec, self.now))),
        };
        self.add_actor(name, role);
        Ok(())
    }

    pub(super) fn restart_client(&mut self, client: ClientSpec) -> Result<(), String> {
        let id = self.find_actor(client.name())?;
        check_spec(&client)?;
        if let Some(actor) = self.actors.get_mut(&id) {
            actor.successor = Some(client);
        }
        self.stop_actor(id);
        Ok(())
    }

    fn stop_actor(&mut self, id: ActorId) {
        let clock = self.clock();
        if let Some(actor) = self.actors.get_mut(&id) {
            actor.stop(clock);
        }
        self.drive_actor(id);
    }

    pub(super) fn act_on_client(&mut self, name: String, action: ClientAction) -> Result<(), String> {
        let now = self.now;
        if let Some(Role::Proxy(proxy)) = self.find_actor(&name).ok().and_then(|id| self.role_mut(id)) {
            if action != ClientAction::Vanish {
                return Err(format!("{name} belongs to a program; change or stop it in the Code tab"));
            }
            let program = proxy.program;
            self.crash_program(program);
            return Ok(());
        }
        if let Some(Role::Tool(tool)) = self.find_actor(&name).ok().and_then(|id| self.role_mut(id)) {
            let client = (tool.owner, tool.client);
            return self.act_on_tool(&name, client, &action);
        }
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
        for actor in self.actors.values().filter(|actor| actor.name != CONSOLE) {
            if actor.is_stopping {
                actions.extend(actor.successor.clone().map(Action::Add));
                continue;
            }
            let is_paused = matches!(&actor.role, Role::Consumer(consumer) if consumer.paused);
            actions.extend(actor.spec().map(Action::Add));
            actions.extend(is_paused.then(|| Action::Client(actor.name.clone(), ClientAction::Pause)));
        }
        actions
    }
}

/// Checks a client before it is added, or before its predecessor is stopped.
fn check_spec(client: &ClientSpec) -> Result<(), String> {
    let (session, transactions) = match client {
        ClientSpec::Producer(spec) => (None, spec.transactions.as_ref()),
        ClientSpec::Consumer(spec) => (Some(spec.session_timeout), None),
        ClientSpec::Processor(spec) => (Some(spec.session_timeout), Some(&spec.transactions)),
    };
    let timeouts = [("session-timeout", session), ("transaction-timeout", transactions.map(|spec| spec.timeout))];
    for (field, timeout) in timeouts {
        if timeout.is_some_and(|timeout| i32::try_from(timeout.as_millis()).is_err()) {
            return Err(format!("{field} is too long for Kafka's protocol; use at most {}ms", i32::MAX));
        }
    }
    match client {
        _ if [ADMIN, CONSOLE].contains(&client.name()) => {
            Err(format!("there is a client called {} already", client.name()))
        }
        ClientSpec::Processor(spec) if spec.from == spec.to => {
            Err(format!("a processor cannot write to {}, the topic that it reads", spec.to))
        }
        ClientSpec::Producer(spec) => spec.check(),
        _ => Ok(()),
    }
}
