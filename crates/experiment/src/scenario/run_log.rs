//! Divides what the visitor does in a run into a set-up and steps, so that the run can become a scenario.
//!
//! The steps begin with the first fault, or with the changes of load just before it. All that comes earlier is set-up.
//! They begin again when the system gets zones, a second cluster or MirrorMaker, because a variant needs those in the
//! set-up.

use std::rc::Rc;

use shore_base::{Duration, Instant};
use shore_sim::{
    Action, AddressedAction, AdminAction, ClientAction, ClientSpec, ClusterAction, GroupAction, NodeAction,
    RestartAction, World,
};
use shore_view::capture::Observer;

use super::{Scenario, SetUp, Step, comments};

/// A visitor reaches a rate with several clicks, which become one step.
const MERGE_TIME: Duration = Duration::from_secs(2);
const MAX_STEPS: usize = 200;
const MAX_CHANGES: usize = 20;

/// The steps of a run so far. It is part of the timeline's watcher, so it rewinds with the world.
#[derive(Clone, Default)]
pub struct RunLog(Rc<Log>);

#[derive(Clone, Default)]
struct Log {
    /// The set-up just before the first step.
    set_up: Option<SetUp>,
    steps: Vec<Step>,
    /// The settings that the visitor has changed, each with its last value.
    changes: Vec<(String, String)>,
}

/// What an action means for a scenario.
#[derive(PartialEq)]
enum Role {
    SetUp,
    Load,
    Fault,
    None,
}

impl RunLog {
    /// Continues the log whose [`Self::to_text`] has given this text.
    pub fn parse(text: &str) -> Self {
        let Scenario { set_up, steps, .. } = Scenario::parse(text).unwrap_or_default();
        let changes = comments(text, "Changed").filter_map(|change| change.split_once('='));
        let changes = changes.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        Self(Rc::new(Log { set_up: (!steps.is_empty()).then_some(set_up), steps, changes }))
    }

    /// The text of a [`Scenario`] with the steps at their times in the run. `current` is for a run without steps.
    pub fn to_text(&self, current: impl FnOnce() -> SetUp) -> String {
        let Log { set_up, steps, changes } = &*self.0;
        let set_up = set_up.clone().unwrap_or_else(current);
        let scenario = Scenario { set_up, steps: steps.clone(), ..Scenario::default() };
        let changes = changes.iter().map(|(name, value)| format!("# Changed: {name}={}\n", value.replace('\n', " ")));
        changes.chain([scenario.to_string()]).collect()
    }

    /// Call this before the world performs the action.
    pub fn prepare(&mut self, world: &World, observer: &Observer, addressed: &AddressedAction) {
        let action = &addressed.action;
        let cluster = world.side(world.recipient(addressed));
        let role = role_of(action, cluster);
        if role == Role::None {
            return;
        }
        let log = Rc::make_mut(&mut self.0);
        log.add_changes(cluster, action);
        let is_load = |step: &Step| role_of(&step.action(), world) == Role::Load;
        let adds_part = log.set_up.as_ref().is_some_and(|set_up| adds_missing_part(addressed, set_up, world));
        if role == Role::SetUp && (adds_part || log.steps.iter().all(is_load)) {
            log.set_up = None;
            log.steps.clear();
            return;
        }
        log.set_up.get_or_insert_with(|| SetUp::of(world, observer));
        let at = Duration::from_millis(world.now().since(Instant::ZERO).as_millis() as u64);
        if let Action::Client(name, ClientAction::SetRate { .. }) = action {
            let is_replaced = |last: &mut Step| {
                let AddressedAction { cluster, action } = last.addressed_action();
                let is_same = matches!(action, Action::Client(other, ClientAction::SetRate { .. }) if other == *name);
                is_same && cluster == addressed.cluster && at < last.at + MERGE_TIME
            };
            log.steps.pop_if(is_replaced);
        }
        if log.steps.len() < MAX_STEPS {
            log.steps.push(Step::of(at, addressed));
        }
    }
}

impl Log {
    fn add_changes(&mut self, world: &World, action: &Action) {
        let mut running = world.actors().filter_map(|(_, actor)| ClientSpec::of_actor(actor));
        let differences = |old: Option<ClientSpec>, mut new: ClientSpec| {
            let Some(old) = old else { return Vec::new() };
            new.set_name(old.name().to_owned());
            let old = Action::Add(old).fields();
            let fields = Action::Add(new).fields().into_iter();
            fields.filter(|(name, value)| old.get(name) != Some(value) && !is_long_or_secret(name)).collect()
        };
        let changes: Vec<(String, String)> = match action {
            Action::Restart(new) => differences(running.find(|old| old.name() == new.name()), new.clone()),
            Action::Group(GroupAction::Set { members, settings }) => {
                let old: Vec<_> = running.filter(|old| old.group() == Some(&settings.group)).collect();
                let is_resized = !old.is_empty() && old.len() != *members as usize;
                let mut changes = differences(old.into_iter().next(), ClientSpec::Consumer(*settings.clone()));
                changes.extend(is_resized.then(|| ("members".to_owned(), members.to_string())));
                changes
            }
            Action::Admin(AdminAction::AlterConfigs { config, .. }) => config.clone().into_iter().collect(),
            Action::Admin(AdminAction::CreatePartitions { total, .. }) => {
                vec![("partitions".into(), total.to_string())]
            }
            _ => return,
        };
        for (name, value) in changes {
            self.changes.retain(|(known, _)| *known != name);
            self.changes.push((name, value));
        }
        self.changes.drain(..self.changes.len().saturating_sub(MAX_CHANGES));
    }
}

fn adds_missing_part(addressed: &AddressedAction, set_up: &SetUp, world: &World) -> bool {
    match addressed.action {
        // After a failover, the world no longer has the clients of the set-up.
        _ if world.failover().is_some() => false,
        Action::RollingRestart(RestartAction::AssignRacks { .. }) => {
            set_up.cluster_of(addressed).is_some_and(|cluster| cluster.racks().is_empty())
        }
        Action::Cluster(ClusterAction::Add { .. }) => set_up.second_cluster().is_none(),
        Action::Cluster(ClusterAction::StartMirrorMaker { .. }) => set_up.mirror_properties().is_none(),
        _ => false,
    }
}

fn is_long_or_secret(field: &str) -> bool {
    ["schema", "source", "password", "instance"].contains(&field)
}

fn role_of(action: &Action, world: &World) -> Role {
    match action {
        Action::Node(_, NodeAction::SetRack { .. }) | Action::RollingRestart(RestartAction::AssignRacks { .. }) => {
            Role::SetUp
        }
        Action::Cluster(action) if action.is_fault_or_repair() => Role::Fault,
        Action::Zone(action) if action.is_fault_or_repair() => Role::Fault,
        Action::Client(_, ClientAction::SetRate { .. } | ClientAction::SetPace { .. })
        | Action::Group(GroupAction::ScaleLoad { .. }) => Role::Load,
        Action::Client(_, ClientAction::Vanish | ClientAction::Pause)
        | Action::Group(GroupAction::Restart { .. })
        | Action::Node(..)
        | Action::RollingRestart(_)
        | Action::Link(_)
        | Action::Rule(_)
        | Action::Fault(_) => Role::Fault,
        // A scenario has neither terminals nor the clients of programs.
        Action::Client(name, _) if !is_simulated(name, world) => Role::None,
        Action::Terminal(_) | Action::Clock(_) | Action::Send(_) | Action::Records(_) => Role::None,
        Action::Admin(_)
        | Action::Security(_)
        | Action::Registry(_)
        | Action::Add(_)
        | Action::Restart(_)
        | Action::Client(..)
        | Action::Group(_)
        | Action::Zone(_)
        | Action::Cluster(_)
        | Action::Connect(_) => Role::SetUp,
    }
}

fn is_simulated(client: &str, world: &World) -> bool {
    world.find_actor(client).and_then(|id| ClientSpec::of_actor(world.actor(id)?)).is_some()
}
