//! Groups the instances of Kafka Streams by application, and remembers those that have ended.

use std::collections::BTreeSet;
use std::rc::Rc;

use bytes::Bytes;
use shore_base::{Collect, Instant, SmallMap, SmallSort};
use shore_ledger::Lag;
use shore_sim::{Action, ClientAction, World};
use shore_streams::instance::{Progress, Role, Status, TaskId};
use shore_streams::task::{Sample, Task};
use shore_streams::topology::{NodeId, OperatorId, StoreId};
use shore_streams::{Instance, Settings, Topology};

use super::flow::values::{pair_text, row_text};
use super::ledger;
use crate::message::{
    Application, Duty, ErrorText, Health, Operator, RecordText, Screen, StreamsCommand, StreamsInstance, StreamsTask,
};

const MAX_LOG_LINES: usize = 50;
const MAX_TASKS: usize = 64;
const MAX_PREVIEW_ROWS: usize = 3;

/// What the world no longer knows: crashed instances, and the code of stopped applications.
#[derive(Clone, Default)]
pub struct Applications {
    last_seen: SmallMap<String, Rc<Deployment>>,
    crashed: SmallMap<String, Rc<Crash>>,
}

pub(super) struct Deployment {
    pub settings: Rc<Settings>,
    pub topology: Rc<Topology>,
    pub tasks: Vec<TaskId>,
}

struct Crash {
    application: String,
    at: Instant,
    active_tasks: BTreeSet<TaskId>,
}

/// An application at the point in time that is shown.
pub(super) struct LiveApplication<'a> {
    pub id: Rc<str>,
    pub deployment: Rc<Deployment>,
    instances: Vec<&'a Instance>,
}

impl Applications {
    /// The actions that carry out a command.
    pub fn actions(&self, id: &str, command: &StreamsCommand, world: &World) -> Vec<Action> {
        let settings = self.settings(id, command, world);
        let named = |name: &str| Settings { name: name.to_owned(), ..settings.clone() };
        let instances = world.streams_instances().filter(|instance| instance.settings.application_id == id);
        let names: Vec<&str> = instances.map(|instance| &*instance.settings.name).collect();
        match command {
            StreamsCommand::Stop => {
                names.iter().map(|name| Action::Client((*name).to_owned(), ClientAction::Stop)).collect()
            }
            StreamsCommand::Start(name) if names.contains(&&**name) => vec![Action::Restart(named(name).into())],
            StreamsCommand::Start(name) => vec![Action::add(named(name))],
            StreamsCommand::Describe(_) | StreamsCommand::Export(_) => Vec::new(),
            _ if names.is_empty() => vec![Action::add(settings)],
            _ => names.iter().map(|name| Action::Restart(named(name).into())).collect(),
        }
    }

    /// The settings of an application, with the code or the configs of a command.
    pub fn settings(&self, id: &str, command: &StreamsCommand, world: &World) -> Settings {
        // While the clock is paused, an earlier restart can still be pending.
        let planned = world.client_actions().into_iter().rev().find_map(|action| match action {
            Action::Add(shore_sim::ClientSpec::Streams(settings)) if settings.application_id == id => Some(settings),
            _ => None,
        });
        let last_seen = self.last_seen.get(id).map(|deployment| Settings::clone(&deployment.settings));
        let mut settings = Settings { application_id: id.to_owned(), ..planned.or(last_seen).unwrap_or_default() };
        match command {
            StreamsCommand::Describe(source) | StreamsCommand::Export(source) => {
                settings.source = (**source).into();
            }
            StreamsCommand::Run(source, configs) => {
                if settings.source.is_empty() {
                    settings.configs.clone_from(configs);
                }
                settings.source = (**source).into();
            }
            StreamsCommand::Configure(configs) => settings.configs.clone_from(configs),
            StreamsCommand::Start(_) | StreamsCommand::Stop => {}
        }
        settings
    }

    /// Call this before an action on a client.
    pub(super) fn prepare(&mut self, name: &str, action: &ClientAction, world: &World) {
        self.remember(world);
        let instance = world.streams_instances().find(|instance| instance.settings.name == name);
        let Some(instance) = instance.filter(|_| *action == ClientAction::Vanish) else { return };
        let active = instance.tasks.iter().filter(|(_, task)| task.role != Role::Standby);
        let crash = Crash {
            application: instance.settings.application_id.clone(),
            at: world.now(),
            active_tasks: active.map(|(id, _)| *id).collect_set(),
        };
        self.crashed.insert(name.to_owned(), Rc::new(crash));
    }

    /// A stopped application is forgotten with its group.
    pub(super) fn check(&mut self, world: &World, screen: &Screen) {
        self.last_seen.retain(|id, _| !screen.is_ready() || screen.groups.iter().any(|group| *group.id == **id));
        self.remember(world);
        self.crashed.retain(|_, crash| self.last_seen.contains_key(&crash.application));
    }

    fn remember(&mut self, world: &World) {
        let mut instances: Vec<_> = world.streams_instances().collect();
        // The last instance of an application defines its code, so idle instances come first.
        instances.small_sort_by_key(|instance| instance.status() != Status::Excluded);
        for instance in instances {
            let deployment = Deployment {
                settings: instance.settings.clone(),
                topology: instance.topology.clone(),
                tasks: instance.all_tasks().take(MAX_TASKS).collect(),
            };
            self.last_seen.insert(instance.settings.application_id.clone(), Rc::new(deployment));
            self.crashed.remove(&instance.settings.name);
        }
    }

    pub(super) fn live<'a>(&self, world: &'a World) -> Vec<LiveApplication<'a>> {
        let mut current = self.clone();
        current.remember(world);
        let live = |(id, deployment): (String, _)| LiveApplication {
            instances: world.streams_instances().filter(|instance| instance.settings.application_id == id).collect(),
            id: id.into(),
            deployment,
        };
        current.last_seen.into_iter().map(live).collect()
    }

    pub(super) fn capture(&self, world: &World) -> Vec<Application> {
        let lags = ledger(world).lags(world);
        self.live(world).iter().map(|live| self.application(live, &lags, world)).collect()
    }

    fn application(&self, live: &LiveApplication<'_>, lags: &[Lag], world: &World) -> Application {
        let Deployment { settings, topology, tasks } = &*live.deployment;
        let down = |name: &str, status, active: &BTreeSet<TaskId>| StreamsInstance {
            name: name.into(),
            health: Health::Down,
            status,
            failure: None,
            duties: tasks.iter().map(|task| active.contains(task).then_some(Duty::WasActive)).collect(),
        };
        let mut instances: Vec<_> = live.instances.iter().map(|running| instance(running, tasks)).collect();
        for (name, crash) in self.crashed.iter().filter(|(_, crash)| *crash.application == *live.id) {
            let status = format!("down for {} s", world.now().since(crash.at).as_secs());
            instances.push(down(name, status, &crash.active_tasks));
        }
        if instances.is_empty() {
            instances.push(down(&settings.name, "stopped".to_owned(), &BTreeSet::new()));
        }
        instances.small_sort_by_key(|instance| instance.name.clone());
        instances.dedup_by_key(|instance| instance.name.clone());
        let log = live.log(instances.iter().find_map(|instance| instance.failure.as_ref()));

        let task = |id: &TaskId| {
            let part = &topology.subtopologies[id.subtopology];
            let is_input = |name: &str| part.inputs.iter().any(|(topic, _)| *topology.topics[*topic].name == *name);
            let own =
                lags.iter().filter(|lag| lag.group == live.id && lag.partition == id.partition && is_input(&lag.topic));
            let stores = part.stores.iter().map(|store| topology.stores[*store].name.clone()).collect();
            StreamsTask { id: id.to_string(), stores, lag: own.map(|lag| lag.lag).reduce(i64::saturating_add) }
        };

        Application {
            id: live.id.clone(),
            source: (*settings.source).into(),
            configs: settings.configs.clone(),
            input_topics: topology.external_inputs().map(|topic| (*topology.topics[topic].name).into()).collect(),
            instances,
            tasks: tasks.iter().map(task).collect(),
            operators: (0..topology.operators.len()).map(|id| live.operator(id, world)).collect(),
            log,
        }
    }
}

impl<'a> LiveApplication<'a> {
    pub fn topology(&self) -> &Topology {
        &self.deployment.topology
    }

    /// The instances whose nodes and stores have the ids of [`Self::topology`].
    pub fn current_instances(&self) -> impl Iterator<Item = &'a Instance> {
        self.instances.iter().copied().filter(|instance| {
            instance.settings.source == self.deployment.settings.source
                && instance.topology.topics.len() == self.topology().topics.len()
        })
    }

    pub fn active_tasks(&self) -> Vec<&'a Task> {
        let all = self.current_instances().flat_map(|instance| &instance.tasks);
        let active = all.filter(|(_, assigned)| assigned.role != Role::Standby);
        active.map(|(id, assigned)| (id, &assigned.task)).collect_map().into_values().collect()
    }

    /// One node of each operator that has a figure of event time.
    pub fn timed_nodes(&self) -> Vec<NodeId> {
        let nodes = &self.topology().nodes;
        let is_timed = |id: &NodeId| nodes[*id].windows().is_some() || nodes[*id].stream_join().is_some();
        let mut timed: Vec<_> = (0..nodes.len()).filter(is_timed).collect();
        timed.dedup_by_key(|id| nodes[*id].operator);
        timed
    }

    /// Leaves out the lines that repeat `shown_failure`, which the page shows beside the log.
    fn log(&self, shown_failure: Option<&ErrorText>) -> Vec<Rc<str>> {
        let mut lines = Vec::new();
        for instance in &self.instances {
            let has_shown_failure = failure_of(instance).as_ref() == shown_failure;
            let kept = instance.log.iter().filter(|line| !(line.is_failure && has_shown_failure));
            lines.extend(kept.map(|line| (line.at, &instance.settings.name, &line.text)));
        }
        lines.small_sort_by_key(|(at, ..)| *at);
        let newest = lines[lines.len().saturating_sub(MAX_LOG_LINES)..].iter();
        let needs_names = self.instances.len() > 1;
        newest
            .map(|&(_, name, line)| if needs_names { format!("{name}: {line}").into() } else { line.clone() })
            .collect()
    }

    fn operator(&self, id: OperatorId, world: &World) -> Operator {
        let Topology { nodes, operators, .. } = self.topology();
        let is_own = |node: &NodeId| nodes[*node].operator == Some(id);
        let store = nodes.iter().filter(|node| node.operator == Some(id)).find_map(|node| node.store);
        let mut operator = Operator {
            global_rows: self.current_instances().find_map(|instance| Some(instance.globals.get(&store?)?.size())),
            method: operators[id].method.clone(),
            code: operators[id].code.clone(),
            line: operators[id].position.line,
            time_figure: self.timed_nodes().iter().position(is_own),
            ..Operator::default()
        };
        let mut inputs = Vec::new();
        let mut outputs = Vec::new();
        for (node, state) in self.active_tasks().iter().flat_map(|task| &task.nodes).filter(|(node, _)| is_own(node)) {
            if !nodes[*node].parents.iter().any(is_own) {
                operator.received += state.received;
                inputs.extend(&state.last_input);
            }
            if !nodes[*node].children.iter().any(is_own) {
                operator.forwarded += state.forwarded;
                outputs.extend(&state.last_output);
            }
            if state.dropped > 0 {
                operator.dropped += state.dropped;
                operator.drop_reason = state.drop_reason.to_owned();
            }
        }
        let newest = |samples: Vec<&Sample>| {
            let sample = samples.into_iter().max_by_key(|sample| sample.at)?;
            Some(pair_text(&sample.key, &sample.value, self.topology(), ledger(world)))
        };
        let (store_rows, store_size) = store.map(|store| self.store_preview(store, world)).unwrap_or_default();
        Operator { last_input: newest(inputs), last_output: newest(outputs), store_rows, store_size, ..operator }
    }

    /// The first rows of a store, and the number of all rows.
    fn store_preview(&self, id: StoreId, world: &World) -> (Vec<RecordText>, usize) {
        let topology = self.topology();
        let partitions: Vec<_> = self.active_tasks().into_iter().filter_map(|task| task.stores.get(&id)).collect();
        let entries = partitions.iter().flat_map(|store| store.with_prefix(Bytes::new())).take(MAX_PREVIEW_ROWS);
        let rows = entries.filter_map(|(key, entry)| topology.stores[id].decode(key, Some(&entry.value)).ok());
        let texts = rows.map(|row| row_text(&row, topology, ledger(world))).collect();
        (texts, partitions.iter().map(|store| store.size()).sum())
    }
}

fn instance(instance: &Instance, tasks: &[TaskId]) -> StreamsInstance {
    let duty = |id: &TaskId| {
        let assigned = instance.tasks.get(id)?;
        let progress @ Progress { done, total } = instance.progress(*id);
        Some(match assigned.role {
            Role::Standby if progress.is_caught_up() => Duty::Standby,
            Role::Standby => Duty::CatchingUp { done, total },
            _ if instance.failure.is_some() => Duty::WasActive,
            Role::Running => Duty::Active { was_standby: assigned.was_standby },
            Role::Restoring => Duty::Restoring { done, total },
            Role::Suspended => Duty::Suspended,
        })
    };
    StreamsInstance {
        name: instance.settings.name.as_str().into(),
        health: match instance.status() {
            Status::Running => Health::Running,
            Status::Failed => Health::Failed,
            Status::Excluded => Health::Idle,
            _ => Health::Busy,
        },
        status: instance.status().to_string(),
        failure: failure_of(instance),
        duties: tasks.iter().map(duty).collect(),
    }
}

fn failure_of(instance: &Instance) -> Option<ErrorText> {
    instance.failure.as_ref().map(|failure| ErrorText {
        text: failure.to_string().into(),
        line: failure.exception.position.map(|position| position.line),
    })
}
