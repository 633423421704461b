//! A reload of the page: all nodes restart on their files, and the faults and the applications are restored.
//!
//! A reload is an input like any other. The page performs it on what its store has, and a replay on the world that has
//! written that store. Both must give the same world, so the new world gets nothing but a [`Reload`] and a [`Kept`].

use std::collections::BTreeMap;

use shore_base::{Collect, Duration, Instant, NodeId, WallTime};
use shore_broker::NodeConfig;
use shore_ledger::WithLedger;
use shore_log::memory::MemoryStore;
use shore_sim::saved::SavedApplications;
use shore_sim::snapshot::NodeState;
use shore_sim::{
    Action, ActionError, ActorEvent, ClusterAction, Disk, DiskFault, DiskModel, Event, EventKind, LinkAction, LinkEnd,
    NodeAction, Side, StartError, World, WorldOutput, ZoneAction, configure_node,
};

use crate::faults::fault_actions;
use crate::recording::allow_second_cluster;
use crate::timeline::{Position, Watcher};

/// What the page chooses in a reload.
#[derive(Clone, Debug)]
pub struct Reload {
    pub seed: u64,
    pub wall: WallTime,
    pub nodes: Vec<NodeConfig>,
    /// The capacity of each disk, in bytes.
    pub disk_capacity: u64,
    /// The browser has no space, so the disks accept no writes.
    pub is_full: bool,
}

/// What a reload keeps of a world.
#[derive(Clone, Default)]
pub struct Kept {
    pub disks: BTreeMap<NodeId, MemoryStore>,
    /// The result of [`actions`], one on each line.
    pub actions: String,
    pub applications: SavedApplications,
    /// The same for a second cluster.
    pub second: Option<Box<Self>>,
}

/// What a reload could not restore.
pub struct Problems {
    /// The errors of the actions.
    pub errors: Vec<ActionError>,
    /// A message for each application whose results the reload changes.
    pub crashes: Vec<String>,
}

/// A cluster that is restarting, and what is left to do for it.
struct Restart {
    actions: Vec<Action>,
    /// The brokers that have started without links to the others.
    cut_off: Vec<NodeId>,
    crashes: Vec<String>,
}

impl Reload {
    /// Starts the world that continues at `position`. Without the `old` world, the counts of the ledger begin again.
    /// Fails if a node cannot start.
    pub fn start(
        &self,
        kept: &Kept,
        position: Position,
        old: Option<&World>,
        watcher: &mut impl Watcher,
    ) -> Result<(World, Problems), StartError> {
        let mut world = World::new(self.seed);
        world.begin_at(position.at, position.steps);
        world.set_wall(self.wall);
        allow_second_cluster(&mut world, Some(self.disk_capacity));
        let mut first = self.restart(&mut world, self.nodes.clone(), kept, old)?;
        let is_addition = |action: &mut Action| matches!(action, Action::Cluster(ClusterAction::Add { .. }));
        let addition = first.actions.extract_if(.., is_addition).next();
        let mut restarts = vec![first];
        if let (Some(Action::Cluster(ClusterAction::Add { name, first, brokers })), Some(kept)) =
            (addition, &kept.second)
        {
            let (mut second, nodes) = world.new_second_world(&name, brokers);
            restarts.push(self.restart(&mut second, nodes, kept, old.and_then(World::second))?);
            world.join([first, name], second);
        }
        watcher.restart(&world, old.is_some());
        let problems = resume(&mut world, restarts, watcher)?;
        Ok((world, problems))
    }

    /// Starts the nodes of one cluster on their old disks, and finishes the pending work of its applications.
    fn restart(
        &self,
        world: &mut World,
        nodes: Vec<NodeConfig>,
        kept: &Kept,
        old: Option<&World>,
    ) -> Result<Restart, StartError> {
        match old.and_then(|old| old.ledger()) {
            Some(ledger) => world.continue_ledger(ledger),
            None => world.keep_ledger(),
        }
        // Another release may have stored actions that this one lacks.
        let actions: Vec<Action> = kept.actions.lines().filter_map(|line| line.parse().ok()).collect();
        let fault = self.is_full.then_some(DiskFault::Full);
        let model = DiskModel { capacity: Some(self.disk_capacity), fault, ..DiskModel::default() };
        for mut config in nodes {
            configure_node(&mut config, &actions);
            set_rack(&mut config, &actions);
            let files = kept.disks.get(&config.node_id).cloned().unwrap_or_default();
            world.boot(config, Disk::Files(model.clone(), files));
        }
        world.load_applications(kept.applications.through_files());
        let cut_off = start_absent_brokers_last(world, &absent_brokers(world, &actions))?;
        world.start(&[], |_, _| {})?;
        wait_for_coordinators(world);
        if let Some(old) = old {
            world.continue_failover(old);
        }
        if actions.iter().any(is_restored_fault) {
            wait_for_full_isrs(world, &cut_off);
        }
        Ok(Restart { actions, cut_off, crashes: finish_pending_work(world) })
    }
}

impl Kept {
    /// What a reload at this point in time would find.
    pub fn of(world: &World) -> Self {
        Self::with_applications(world, World::save_applications_with_pending_work)
    }

    /// Like [`Self::of`], but faster, because it leaves out the pending work of the applications.
    pub fn without_pending_work(world: &World) -> Self {
        Self::with_applications(world, World::save_applications)
    }

    fn with_applications(world: &World, save: fn(&World) -> SavedApplications) -> Self {
        Self {
            disks: world.files().map(|(node, files)| (node, files.clone())).collect_map(),
            actions: actions(world).iter().map(|action| format!("{action}\n")).collect(),
            applications: save(world),
            second: world.second().map(|second| Box::new(Self::with_applications(second, save))),
        }
    }
}

/// Puts a broker's rack into its config, so that its `set-rack` among these actions does not restart it.
pub fn set_rack<'a>(config: &mut NodeConfig, actions: impl IntoIterator<Item = &'a Action>) {
    for action in actions {
        if let Action::Node(node, NodeAction::SetRack { rack: Some(rack) }) = action
            && *node == config.node_id
        {
            config.static_configs.insert(shore_sim::RACK_CONFIG.to_owned(), rack.clone());
        }
    }
}

const STEP: Duration = Duration::from_millis(50);
/// The longest wait in one phase of [`resume`], which then continues with the next phase.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Longer than the broker session timeout, so a partition that still has no leader needs an absent broker.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(12);
const ELECTION_STEP: Duration = Duration::from_millis(250);
/// The time that a new coordinator gets to load its groups.
const LOAD_TIME: Duration = Duration::from_millis(300);
const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// The actions that give a restarted cluster the same configs, racks and faults.
pub fn actions(world: &World) -> Vec<Action> {
    // While the browser's storage is full, the page fills all disks that have no other fault. Do not save those faults:
    // the next visit detects a full storage again.
    let may_be_full_store = world.snapshot().nodes.iter().all(|node| node.disk_fault.is_some());
    let mut faults = fault_actions(world);
    faults.retain(|action| !(may_be_full_store && matches!(action, Action::Node(_, NodeAction::FillDisk))));
    [Vec::from_iter(world.node_config_action()), world.broker_config_actions(), world.second_cluster_actions(), faults]
        .concat()
}

/// Applies the [`actions`] of each cluster, and starts the applications that it has loaded.
fn resume(world: &mut World, restarts: Vec<Restart>, watcher: &mut impl Watcher) -> Result<Problems, StartError> {
    for (side, restart) in Side::BOTH.into_iter().zip(&restarts) {
        stop_killed_brokers(world, side, &restart.actions, watcher);
    }
    for (side, restart) in Side::BOTH.into_iter().zip(&restarts) {
        for (from, to) in links_to_other_brokers(world.side(side), &restart.cut_off) {
            world.with_side(side, |world| world.act(Action::Link(LinkAction::Heal { from, to })))?;
        }
    }
    // Discard the events: the user has not healed these links, so the Events tab must not list the healing.
    world.events();
    let mut problems = Problems { errors: Vec::new(), crashes: Vec::new() };
    for (side, Restart { actions, crashes, .. }) in Side::BOTH.into_iter().zip(restarts) {
        problems.crashes.extend(crashes);
        world.with_side(side, |world| restore(world, actions, &mut problems));
    }
    Ok(problems)
}

fn restore(world: &mut World, actions: Vec<Action>, problems: &mut Problems) {
    for action in actions {
        let is_done = matches!(action, Action::Node(node, NodeAction::Kill) if world.node(node).is_none());
        if !is_done {
            problems.errors.extend(world.act(action).err());
        }
    }
    world.start_loaded_applications();
    problems.crashes.extend(world.streams_instances().filter_map(|instance| {
        let store = instance.topology.stores.iter().find(|store| store.changelog.is_none())?;
        let name = &instance.settings.name;
        Some(format!("For {name}, the reload was a crash: its store {} has no changelog, and is empty.", store.name))
    }));
}

/// Returns a message for each application whose work cannot be finished.
fn finish_pending_work(world: &mut World) -> Vec<String> {
    // All consumers have ended with the previous page, including those of programs and of the terminal.
    let groups = world.running_nodes().flat_map(|node| node.groups()).filter(|group| !group.members.is_empty());
    let abandoned_groups: Vec<String> = groups.map(|group| group.group.to_string()).collect();
    let finisher = world.finish_pending_work(&abandoned_groups);
    let mut events = world.events();
    while finisher.is_some_and(|id| world.actor(id).is_some()) {
        events.extend(step(world));
    }
    let problem = |event: Event| match event.kind {
        EventKind::Actor { event: ActorEvent::Problem(problem), .. } => Some(problem),
        _ => None,
    };
    events.into_iter().filter_map(problem).collect()
}

/// The brokers that were down, or cut off from a controller.
fn absent_brokers(world: &World, actions: &[Action]) -> Vec<NodeId> {
    let (controllers, brokers): (Vec<_>, Vec<_>) = world.snapshot().nodes.into_iter().partition(|it| it.is_controller);
    let is_controller = |id: &NodeId| controllers.iter().any(|controller| controller.id == *id);
    let makes_absent = |action: &Action, broker: &NodeId| match action {
        Action::Node(node, NodeAction::Kill) => node == broker,
        Action::Link(LinkAction::Cut { from: LinkEnd::Node(from), to: LinkEnd::Node(to), .. }) => {
            (from == broker && is_controller(to)) || (to == broker && is_controller(from))
        }
        _ => false,
    };
    let ids = brokers.iter().map(|broker| broker.id);
    ids.filter(|id| actions.iter().any(|action| makes_absent(action, id))).collect()
}

/// Starts the absent brokers after the others. After a crash of all brokers, the longest log wins the election, so an
/// absent broker could become the leader with records that the cluster has already lost.
///
/// Returns the absent brokers that were fenced. They start cut off from the other brokers, so they cannot replicate.
fn start_absent_brokers_last(world: &mut World, absent: &[NodeId]) -> Result<Vec<NodeId>, StartError> {
    if absent.is_empty() {
        return Ok(Vec::new());
    }
    for &broker in absent {
        world.act(Action::Node(broker, NodeAction::Kill))?;
    }
    let deadline = world.now() + ELECTION_TIMEOUT;
    run_until(world, deadline, |world| fenced_brokers(world).is_some())?;
    let mut fenced = fenced_brokers(world).unwrap_or_default();
    fenced.retain(|broker| absent.contains(broker));
    let present = brokers(world).into_iter().find(|broker| !absent.contains(broker));
    let has_all_leaders = |world: &World| {
        let Some(view) = present.and_then(|id| world.node(id)).map(|node| node.view()) else { return true };
        let mut leaders = view.topics.iter().flat_map(|topic| &topic.partitions).map(|partition| partition.leader);
        view.is_ready && leaders.all(|leader| leader >= 0 && !absent.contains(&NodeId(leader)))
    };
    run_until(world, deadline, has_all_leaders)?;
    for (from, to) in links_to_other_brokers(world, &fenced) {
        world.act(Action::Link(LinkAction::Cut { from, to, oneway: false }))?;
    }
    for &broker in absent {
        world.act(Action::Node(broker, NodeAction::Start))?;
    }
    Ok(fenced)
}

/// `None` until a controller is active.
fn fenced_brokers(world: &World) -> Option<Vec<NodeId>> {
    let mut views = world.files().filter_map(|(node, _)| Some(world.node(node)?.view_with(false)));
    let controller = views.find(|view| view.controller.leader == Some(view.node_id.0) && !view.brokers.is_empty())?;
    Some(controller.brokers.iter().filter(|broker| broker.is_fenced).map(|broker| NodeId(broker.id)).collect())
}

fn brokers(world: &World) -> Vec<NodeId> {
    world.snapshot().nodes.iter().filter(|node| node.is_broker).map(|node| node.id).collect()
}

/// The links from the brokers in `of` to all other nodes except controllers, without which a broker cannot start.
fn links_to_other_brokers(world: &World, of: &[NodeId]) -> Vec<(LinkEnd, LinkEnd)> {
    let mut links = Vec::new();
    for other in world.snapshot().nodes.iter().filter(|node| !node.is_controller) {
        let brokers = of.iter().filter(|broker| **broker != other.id);
        links.extend(brokers.map(|broker| (LinkEnd::Node(*broker), LinkEnd::Node(other.id))));
    }
    links
}

fn run_until(world: &mut World, deadline: Instant, is_done: impl Fn(&World) -> bool) -> Result<(), StartError> {
    while world.now() < deadline && !is_done(world) {
        world.advance(world.now() + ELECTION_STEP);
        while let Some(output) = world.poll() {
            if let WorldOutput::BootFailed { reason, .. } = output {
                return Err(reason.into());
            }
        }
        world.events();
    }
    Ok(())
}

/// Whether an action causes a fault that survives a reload. The matches list every node and link action, so that a new
/// one needs a decision. To restore its fault, add a field to `NodeSnapshot`, and read it in [`fault_actions`].
fn is_restored_fault(action: &Action) -> bool {
    match action {
        Action::Node(_, action) => match action {
            NodeAction::Kill
            | NodeAction::LosePower
            | NodeAction::Stop
            | NodeAction::ReplaceDisk
            | NodeAction::SlowDisk { .. }
            | NodeAction::FillDisk
            | NodeAction::FailDisk
            | NodeAction::LockDisk => true,
            // A reload ends the first two faults. The other actions are repairs and configs.
            NodeAction::CrashInCalls { .. }
            | NodeAction::DriftClock { .. }
            | NodeAction::Start
            | NodeAction::HealDisk
            | NodeAction::SetRack { .. }
            | NodeAction::Advertise { .. } => false,
        },
        Action::Link(action) => match action {
            LinkAction::Cut { .. } | LinkAction::Isolate { .. } | LinkAction::SetLatency { .. } => true,
            LinkAction::DropConnections { .. } | LinkAction::Heal { .. } | LinkAction::Reconnect { .. } => false,
        },
        Action::Zone(action) => matches!(action, ZoneAction::Kill { .. } | ZoneAction::Isolate { .. }),
        _ => false,
    }
}

/// After a crash of all brokers, an ISR has only its leader. A fault of that broker would take the partition offline.
fn wait_for_full_isrs(world: &mut World, cut_off: &[NodeId]) {
    let is_under_replicated = |world: &World| {
        let views = world.files().filter_map(|(node, _)| Some(world.node(node)?.view()));
        let mut partitions = views.flat_map(|view| view.topics).flat_map(|topic| topic.partitions);
        let can_fetch = |broker: i32| !cut_off.contains(&NodeId(broker));
        partitions.any(|partition| {
            let mut missing = partition.replicas.iter().filter(|replica| !partition.isr.contains(replica));
            can_fetch(partition.leader) && missing.any(|replica| can_fetch(*replica))
        })
    };
    let deadline = world.now() + TIMEOUT;
    while world.now() < deadline && is_under_replicated(world) {
        step(world);
    }
}

/// Waits until the coordinators have loaded their groups.
fn wait_for_coordinators(world: &mut World) {
    let deadline = world.now() + TIMEOUT;
    let mut loaded_at = world.now() + LOAD_TIME;
    while world.now() < loaded_at.min(deadline) {
        if world.leaders(OFFSETS_TOPIC).contains(&-1) {
            loaded_at = world.now() + LOAD_TIME;
        }
        step(world);
    }
}

/// The page can show the logs of a broker only if it has started once. A clean stop then hands over its partitions, so
/// that the reload does not cause a second outage.
fn stop_killed_brokers(world: &mut World, side: Side, actions: &[Action], watcher: &mut impl Watcher) {
    for node in world.side(side).node_snapshots() {
        if node.is_broker && actions.contains(&Action::Node(node.id, NodeAction::Kill)) {
            // A broker that could not start is down already.
            let _ = world.with_side(side, |world| world.act(Action::Node(node.id, NodeAction::Stop)));
        }
    }
    let deadline = world.now() + TIMEOUT;
    let is_stopping = |world: &World| world.node_snapshots().iter().any(|node| node.state == NodeState::Stopping);
    while world.now() < deadline && is_stopping(world.side(side)) {
        let events = step(world);
        watcher.observe(world, &events);
    }
}

fn step(world: &mut World) -> Vec<Event> {
    world.advance(world.now() + STEP);
    while world.poll().is_some() {}
    world.events()
}
