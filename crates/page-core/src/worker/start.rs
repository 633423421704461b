//! Starts the page's cluster. It runs at full speed until it is ready.

use std::rc::Rc;

use shore_base::{Instant, WallTime};
use shore_broker::NodeConfig;
use shore_history::recording::{Recording, Setup};
use shore_history::timeline::{CHECK_INTERVAL, Watcher};
use shore_ledger::WithLedger;
use shore_lesson::challenge::{Challenge, Change, Prepared};
use shore_lesson::incident::{Incident, IncidentStart};
use shore_lesson::{Lesson, Play};
use shore_page::protocol::StartError;
use shore_sim::layout::{Layout, base_config, on_localhost};
use shore_sim::{
    Action, Disk, DiskFault, DiskModel, Event, NodeAction, RACK_CONFIG, ScriptLine, World, configure_node, parse_script,
};
use shore_view::capture::{Observer, restore, share};
use shore_view::demo;
use shore_view::examples::Example;
use shore_web::browser::entropy;
use shore_web::host::stored_layout;
use shore_web::store::{CLUSTER_ID, OpenError, Store};

use super::cluster::PageWatcher;
use super::mirror::Mirror;
use super::port;
use super::replace::START_SCRIPT;

/// The number of brokers in a new cluster: enough to tolerate the loss of one.
const BROKERS: i32 = 3;
/// The capacity of a node's disk.
const DISK_BYTES: u64 = 160 << 20;
/// The size of a node's log cache. Its modelled disk is in memory too.
const CACHE_BYTES: u64 = 8 << 20;
/// More brokers would exceed a tab's memory.
pub const MAX_BROKERS: i32 = 16;

/// An open store and its contents.
pub struct Opened {
    pub mirror: Mirror,
    pub layout: Layout,
    /// The script that sets up a new cluster.
    pub script: Vec<ScriptLine>,
    /// Why the cluster runs in memory only. `None` for a stored cluster.
    pub memory_only: Option<Rc<str>>,
}

/// A cluster that is ready.
pub struct Started {
    pub world: World,
    pub watcher: PageWatcher,
    /// `None` if the cluster has begun from stored data, so that its run cannot be replayed.
    pub setup: Option<Setup>,
}

pub async fn open(name: &str) -> Result<Opened, StartError> {
    let failed = |reason: String| StartError::Failed { reason: reason.into() };
    match Store::open_indexed(name, &page_url()).await {
        Ok(store) => {
            let layout = if store.bytes() == 0 { Ok(Layout::new(BROKERS)) } else { stored_layout(&store, None).await };
            let layout = layout.map_err(|error| failed(error.to_string()))?;
            let mirror = Mirror::read(Rc::new(store), layout.nodes()).await;
            let mirror = mirror.map_err(|error| failed(error.to_string()))?;
            Ok(Opened { mirror, layout, script: demo::script(), memory_only: None })
        }
        Err(OpenError::Held(holder)) => Err(StartError::Locked { since_millis: holder.since_millis }),
        Err(error @ OpenError::Newer { .. }) => Err(StartError::NewerVersion { reason: error.to_string().into() }),
        Err(OpenError::Missing(reason)) => {
            Ok(open_in_memory(&format!("Browser storage is unavailable: {reason}.")).await)
        }
        Err(error @ OpenError::Failed(_)) => Err(failed(error.to_string())),
    }
}

/// Opens a cluster that is only kept in memory. `reason` is shown to the visitor.
pub async fn open_in_memory(reason: &str) -> Opened {
    let mirror = Mirror::read(Rc::new(Store::in_memory()), std::iter::empty()).await;
    let mirror = mirror.expect("an empty store can be read");
    Opened { mirror, layout: Layout::new(BROKERS), script: demo::script(), memory_only: Some(reason.into()) }
}

/// Opens the cluster of a shared link, in memory.
pub async fn open_shared(brokers: i32, script: &str) -> Result<Opened, String> {
    if !(1..=MAX_BROKERS).contains(&brokers) {
        return Err(format!("The link is invalid: it has {brokers} brokers, and a tab runs 1 to {MAX_BROKERS}."));
    }
    if share::is_truncated(script) {
        return Err("The link is invalid: its end is missing. Copy the whole link.".into());
    }
    let reason = match Example::find(script) {
        Some(example) => format!("{}: {} Your sandbox is unchanged.", example.title(), example.suggestion()),
        None => "This cluster was created from the setup in its URL. Your sandbox is unchanged.".to_owned(),
    };
    let script = parse_script(script).map_err(|error| format!("The link is invalid. In its script, {error}."))?;
    Ok(Opened { layout: Layout::new(brokers), script, ..open_in_memory(&reason).await })
}

/// Replaces the cluster in the store `name` with the cluster of `world`.
pub async fn replace_stored_cluster(name: &str, world: &World, start_script: &[u8]) -> Result<(), String> {
    let cluster_id = world.cluster_id().ok_or("the cluster has no nodes")?;
    let Opened { mirror, memory_only, .. } = open(name).await.map_err(|error| match error {
        StartError::Locked { .. } => "Your sandbox is open in another tab. Close that tab first.".to_owned(),
        StartError::NewerVersion { reason } => reason.to_string(),
        StartError::Failed { reason } => reason.text.to_string(),
    })?;
    if let Some(reason) = memory_only {
        return Err(reason.to_string());
    }
    let write = async || {
        let store = mirror.store();
        let Some(mut changes) = mirror.changes(world) else { return Ok(()) };
        changes.notes.push((CLUSTER_ID, cluster_id.to_string().into()));
        changes.notes.push((START_SCRIPT, start_script.to_vec()));
        changes.write(store).await
    };
    let written = write().await.map_err(|error| error.to_string());
    let _ = mirror.store().close().await;
    written
}

/// Starts the stored cluster or, if the store is empty and the browser has space, a new cluster with its script.
/// Also returns [`restore::Resumed::crashes`].
pub fn start(opened: &Opened, is_full: bool) -> Result<(Started, Vec<String>), String> {
    let Opened { mirror, layout, script, .. } = opened;
    if mirror.store().bytes() > 0 || is_full {
        return start_stored(opened, is_full);
    }
    let nodes = configs(layout, mirror.store());
    let script = script.clone();
    let setup = Setup { seed: entropy(), wall: wall_time_now(), nodes, disk_capacity: Some(DISK_BYTES), script };
    Ok((start_setup(setup)?, Vec::new()))
}

pub fn start_setup(setup: Setup) -> Result<Started, String> {
    let mut observer = Observer::default();
    let world = setup.start(observe(&mut observer))?;
    Ok(Started { world, watcher: PageWatcher::new(observer), setup: Some(setup) })
}

/// Starts the nodes on their stored files, and then restores the faults and the clients.
fn start_stored(Opened { mirror, layout, .. }: &Opened, is_full: bool) -> Result<(Started, Vec<String>), String> {
    let mut world = World::new(entropy());
    world.keep_ledger();
    world.set_wall(mirror.resumed_wall_time());
    let actions = mirror.actions();
    for mut config in configs(layout, mirror.store()) {
        // Put the rack into the config, so that the restored `SetRack` action does not restart the broker.
        config.static_configs.extend(actions.iter().filter_map(|action| match action {
            Action::Node(node, NodeAction::SetRack { rack }) if *node == config.node_id => {
                Some((RACK_CONFIG.to_owned(), rack.clone()?))
            }
            _ => None,
        }));
        configure_node(&mut config, &actions);
        let disk = Disk::Files(disk_model(is_full), mirror.disk(config.node_id));
        world.boot(config, disk);
    }
    world.load_applications(mirror.applications());
    let restore::Resumed { observer, errors, crashes } = restore::resume(&mut world, actions)?;
    for error in errors {
        gloo::console::warn!(error.to_string());
    }
    Ok((Started { world, watcher: PageWatcher::new(observer), setup: None }, crashes))
}

/// Starts the cluster of a lesson, and runs its start script.
pub fn start_lesson(lesson: Rc<Lesson>, setup: Setup) -> Result<Started, String> {
    let mut observer = Observer::default();
    let Play { world, progress } = Play::start(lesson, &setup, observe(&mut observer))?;
    Ok(Started {
        world,
        watcher: PageWatcher { progress: Some(progress), ..PageWatcher::new(observer) },
        setup: Some(setup),
    })
}

/// Starts the cluster of a challenge, and applies the learner's changes.
pub fn start_challenge(challenge: &Challenge, changes: &[Change]) -> Result<Started, String> {
    let mut observer = Observer::default();
    let Prepared { world, setup, workbench } = challenge.prepare(changes, observe(&mut observer))?;
    // If the solution is a program, the learner may do anything to the cluster, and nothing of it counts.
    let workbench = challenge.text.program.is_none().then_some(workbench);
    Ok(Started { world, watcher: PageWatcher { workbench, ..PageWatcher::new(observer) }, setup: Some(setup) })
}

/// Starts the healthy cluster of an incident. The recording leads to the learner's arrival.
pub fn start_incident(incident: &Rc<Incident>) -> Result<(Started, Recording), String> {
    let mut observer = Observer::default();
    let IncidentStart { world, monitor, recording } = incident.begin(observe(&mut observer))?;
    let watcher = PageWatcher { monitor: Some(monitor), ..PageWatcher::new(observer) };
    Ok((Started { world, watcher, setup: Some(recording.setup.clone()) }, recording))
}

/// Passes the events of a starting world to an observer. A full check is slow, so it runs only at intervals.
fn observe(observer: &mut Observer) -> impl FnMut(&World, &[Event]) {
    let mut next_check = Instant::ZERO;
    move |world, events| {
        observer.observe(world, events);
        if world.now() >= next_check {
            observer.check(world);
            next_check = world.now() + CHECK_INTERVAL;
        }
    }
}

/// The node configs of a cluster whose disks and clients are simulated.
pub fn configs(layout: &Layout, store: &Store) -> Vec<NodeConfig> {
    let base = base_config(store.cluster_id(), layout.brokers as usize, entropy());
    layout.node_configs(&NodeConfig { cache_bytes: CACHE_BYTES, ..base }, on_localhost)
}

pub fn disk_model(is_full: bool) -> DiskModel {
    DiskModel { capacity: Some(DISK_BYTES), fault: is_full.then_some(DiskFault::Full), ..DiskModel::default() }
}

pub fn wall_time_now() -> WallTime {
    WallTime::from_millis(js_sys::Date::now() as i64)
}

/// The URL of the page's directory. A worker only knows the URL of its own script: `DIRECTORY/assets/SCRIPT`.
fn page_url() -> String {
    let url = port::scope().location().href();
    format!("{}/", url.rsplitn(3, '/').last().unwrap_or_default())
}
