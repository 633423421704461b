//! Restarts clients as their operators would: transactional clients that stopped or failed, and fenced static members.

use core::time::Duration;
use shore_base::{Instant, Random, SmallMap};
use shore_sim::{Action, ActorEvent, ActorId, Event, EventKind, TransactionStep, World};
use shore_sim::{ClientAction, ClientSpec, ConsumerSpec, ProcessorSpec, ProducerSpec};
use shore_wire::error::ErrorCode;

use crate::checker::modern_groups::is_modern;

pub(crate) struct Supervisor {
    /// All consumers so far, by name.
    consumers: SmallMap<String, ConsumerSpec>,
    /// The client that uses each transactional id, by client name. Fenced clients are left out.
    transactional: SmallMap<String, TransactionalClient>,
    /// How many transactional clients were replaced.
    replacements: u64,
    random: Random,
    /// The time of the last scheduled action.
    busy_until: Instant,
}

#[derive(Clone)]
pub(crate) enum TransactionalClient {
    Producer(ProducerSpec),
    Processor(ProcessorSpec),
}

impl Supervisor {
    pub fn new(random: Random) -> Self {
        let consumers = SmallMap::new();
        let transactional = SmallMap::new();
        Self { consumers, transactional, replacements: 0, random, busy_until: Instant::ZERO }
    }

    pub fn is_idle(&self, now: Instant) -> bool {
        self.busy_until < now
    }

    pub fn observe(&mut self, world: &mut World, event: &Event) {
        match &event.kind {
            EventKind::Acted(action) => match action.downcast_ref() {
                Some(Action::Add(spec)) => self.add_spec(spec),
                Some(Action::Client(name, ClientAction::Vanish | ClientAction::Stop)) => {
                    self.replace_transactional(world, name);
                }
                _ => {}
            },
            EventKind::Actor { actor, event: ActorEvent::Transaction(TransactionStep::Fatal { .. }) } => {
                let name = name(world, *actor);
                self.schedule(world, Duration::from_millis(100), Action::Client(name, ClientAction::Vanish));
            }
            EventKind::Actor { actor, event: ActorEvent::ConsumerFailed { error, .. } }
                if error.code() == Some(ErrorCode::FencedInstanceId) =>
            {
                self.restart_consumer(world, &name(world, *actor));
            }
            _ => {}
        }
    }

    fn add_spec(&mut self, spec: &ClientSpec) {
        match spec {
            ClientSpec::Consumer(spec) => {
                self.consumers.insert(spec.name.clone(), spec.clone());
            }
            ClientSpec::Producer(spec) if spec.transactions.is_some() => {
                self.add_transactional(TransactionalClient::Producer(spec.clone()));
            }
            ClientSpec::Processor(spec) => self.add_transactional(TransactionalClient::Processor(spec.clone())),
            ClientSpec::Producer(_) | ClientSpec::Streams(_) | ClientSpec::Worker(_) => {}
        }
    }

    /// The client fences an earlier one with the same transactional id. The earlier one is not replaced when it stops.
    fn add_transactional(&mut self, client: TransactionalClient) {
        self.transactional.retain(|_, other| other.transactional_id() != client.transactional_id());
        self.transactional.insert(client.name().to_owned(), client);
    }

    /// Starts another client with the transactional id of the one that stopped.
    fn replace_transactional(&mut self, world: &mut World, stopped: &str) {
        let Some(client) = self.transactional.remove(stopped) else { return };
        self.replacements += 1;
        let mut client = client.with_suffix(&self.replacements.to_string());
        if let TransactionalClient::Producer(spec) = &mut client {
            spec.limit = Some(40);
        }
        let delay = Duration::from_millis(1 + self.random.below(2_000));
        self.schedule(world, delay, client.start());
    }

    /// A static member knows its member id when it has joined, but the coordinator stores the id only after the leader
    /// has sent the assignment. If the node crashes in between, the previous member id returns and fences the member.
    /// Apache Kafka behaves the same.
    fn restart_consumer(&mut self, world: &mut World, fenced: &str) {
        // Members of the mixed group share instance ids on purpose. With restarts, they would fence each other forever.
        if is_modern(fenced) {
            return;
        }
        let Some(spec) = self.consumers.get(fenced).cloned() else { return };
        self.schedule(world, Duration::from_millis(200), Action::Client(spec.name.clone(), ClientAction::Vanish));
        self.schedule(world, Duration::from_millis(1_000), Action::add(spec));
    }

    /// Adds a member to a group, which starts a rebalance. Does so only once for each group.
    pub fn add_member(&mut self, world: &mut World, group: &str) {
        let name = format!("{group}-newcomer");
        if self.consumers.contains_key(&name) {
            return;
        }
        let Some(spec) = self.consumers.values().find(|spec| spec.group == group).cloned() else { return };
        let spec = ConsumerSpec { name, instance_id: None, ..spec };
        self.schedule(world, Duration::ZERO, Action::add(spec));
    }

    fn schedule(&mut self, world: &mut World, after: Duration, action: Action) {
        let at = world.now() + after;
        self.busy_until = self.busy_until.max(at);
        world.act_at(at, action);
    }
}

fn name(world: &World, actor: ActorId) -> String {
    let actors = world.snapshot().actors;
    actors.into_iter().find(|other| other.id == actor).map(|actor| actor.name).unwrap_or_default()
}

impl TransactionalClient {
    /// Renames the client from `bank` or `bank.1` to `bank.SUFFIX`. The transactional id stays.
    pub fn with_suffix(mut self, suffix: &str) -> Self {
        let name = match &mut self {
            Self::Producer(spec) => &mut spec.name,
            Self::Processor(spec) => &mut spec.name,
        };
        let base = name.split('.').next().unwrap_or_default();
        *name = format!("{base}.{suffix}");
        self
    }

    pub fn name(&self) -> &str {
        match self {
            Self::Producer(spec) => &spec.name,
            Self::Processor(spec) => &spec.name,
        }
    }

    /// The action that starts this client.
    pub fn start(self) -> Action {
        match self {
            Self::Producer(spec) => Action::add(spec),
            Self::Processor(spec) => Action::add(spec),
        }
    }

    fn transactional_id(&self) -> Option<&str> {
        match self {
            Self::Producer(spec) => spec.transactions.as_ref().map(|transactions| transactions.id.as_str()),
            Self::Processor(spec) => Some(&spec.transactions.id),
        }
    }
}
