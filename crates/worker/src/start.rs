//! Starts the page's cluster. It runs at full speed until it is ready.

use std::rc::Rc;

use shore_base::{Instant, WallTime};
use shore_experiment::MAX_BROKERS;
use shore_experiment::project::Journal;
use shore_experiment::scenario::{DISK_BYTES, SetUp, node_configs};
use shore_history::recording::{InitialState, Recording};
use shore_history::reload::Reload;
use shore_history::timeline::{CHECK_INTERVAL, Input, Watcher};
use shore_lesson::challenge::{Challenge, Change, Prepared};
use shore_lesson::incident::{Incident, IncidentStart};
use shore_lesson::{Lesson, Play};
use shore_page_model::protocol::StartError;
use shore_sim::layout::Layout;
use shore_sim::{Event, World, parse_script};
use shore_view::capture::{Observer, share};
use shore_view::demo;
use shore_view::examples::Example;
use shore_wasm_storage::browser::entropy;
use shore_wasm_storage::layout::stored_layout;
use shore_wasm_storage::store::{OpenError, Store, cluster_id_of};

use super::cluster::PageWatcher;
use super::port;
use super::stored_copy::StoredCopy;

/// An open store and its contents.
#[derive(Clone)]
pub struct Opened {
    pub stored_copy: StoredCopy,
    pub layout: Layout,
    /// How a shared link sets up its cluster.
    pub initial_state: Option<InitialState>,
    /// Why the cluster runs in memory only. `None` for a stored cluster.
    pub memory_only: Option<Rc<str>>,
}

/// A cluster that is ready.
pub struct Started {
    pub world: World,
    pub watcher: PageWatcher,
    /// `None` if the cluster has begun from stored data, until its history has been rebuilt.
    pub initial_state: Option<InitialState>,
}

pub async fn open(name: &str) -> Result<Opened, StartError> {
    let failed = |reason: String| StartError::Failed { reason: reason.into() };
    match Store::open_indexed(name, &page_url()).await {
        Ok(store) => {
            let has_disks = !store.list(&shore_broker::node_directory(shore_sim::layout::FIRST_BROKER)).is_empty();
            let layout = if has_disks { stored_layout(&store, None).await } else { Ok(default_layout()) };
            let layout = layout.map_err(|error| failed(error.to_string()))?;
            let stored_copy = StoredCopy::read(Rc::new(store), layout.nodes()).await;
            let stored_copy = stored_copy.map_err(|error| failed(error.to_string()))?;
            Ok(Opened { stored_copy, layout, initial_state: None, memory_only: None })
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
    let stored_copy = StoredCopy::read(Rc::new(Store::in_memory()), std::iter::empty()).await;
    let stored_copy = stored_copy.expect("an empty store can be read");
    Opened { stored_copy, layout: default_layout(), initial_state: None, memory_only: Some(reason.into()) }
}

fn default_layout() -> Layout {
    Layout::new(SetUp::default().brokers)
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
        Some(example) => format!("This is the example {}. Your projects are unchanged.", example.title()),
        None => "This cluster was created from the setup in its URL. Your projects are unchanged.".to_owned(),
    };
    let initial_state =
        new_initial_state(brokers, script).map_err(|error| format!("The link is invalid. In its script, {error}."))?;
    Ok(Opened { initial_state: Some(initial_state), ..open_in_memory(&reason).await })
}

/// How a cluster begins that runs this script now.
pub fn new_initial_state(brokers: i32, script: &str) -> Result<InitialState, String> {
    let set_up = SetUp { has_one_controller: script.contains(share::ONE_CONTROLLER), ..SetUp::empty(brokers) };
    let script = parse_script(script).map_err(|error| error.to_string())?;
    Ok(InitialState { script, ..initial_state_of(&set_up) })
}

pub fn initial_state_of(set_up: &SetUp) -> InitialState {
    set_up.to_start(cluster_id_of(entropy()), entropy(), wall_time_now())
}

pub fn demo_initial_state() -> InitialState {
    InitialState { script: demo::script(), ..initial_state_of(&SetUp::default()) }
}

/// The same initial state with another seed, and at the current time.
pub fn renewed(initial_state: InitialState) -> InitialState {
    InitialState { seed: entropy(), wall: wall_time_now(), ..initial_state }
}

pub fn start_world(initial_state: InitialState) -> Result<Started, String> {
    let mut observer = Observer::default();
    let world = initial_state.start(observe(&mut observer))?;
    Ok(Started { world, watcher: PageWatcher::new(observer), initial_state: Some(initial_state) })
}

/// Starts the nodes on their stored files, and adds the reload to the journal. Also returns the number of the run, and
/// a message for each application whose results the reload changes.
pub fn reload(opened: &Opened, journal: &mut Journal, is_full: bool) -> Result<(Started, u32, Vec<String>), String> {
    let Opened { stored_copy, layout, .. } = opened;
    let nodes = node_configs(layout, stored_copy.store().cluster_id(), entropy());
    let reload =
        Reload { seed: entropy(), wall: stored_copy.resumed_wall_time(), nodes, disk_capacity: DISK_BYTES, is_full };
    let mut watcher = PageWatcher { log: journal.current_log(), ..PageWatcher::new(Observer::default()) };
    let (world, problems) = reload.start(stored_copy.kept(), journal.end().0, None, &mut watcher)?;
    for error in problems.errors {
        gloo::console::warn!(error.to_string());
    }
    let run = journal.follow_after_reload(Input::Reload(reload.into()));
    Ok((Started { world, watcher, initial_state: None }, run, problems.crashes))
}

/// Starts the cluster of a lesson, and runs its start script.
pub fn start_lesson(lesson: Rc<Lesson>, initial_state: InitialState) -> Result<Started, String> {
    let mut observer = Observer::default();
    let Play { world, progress } = Play::start(lesson, &initial_state, observe(&mut observer))?;
    Ok(Started {
        world,
        watcher: PageWatcher { progress: Some(progress), ..PageWatcher::new(observer) },
        initial_state: Some(initial_state),
    })
}

/// Starts the cluster of a challenge, and applies the learner's changes.
pub fn start_challenge(challenge: &Challenge, changes: &[Change]) -> Result<Started, String> {
    let mut observer = Observer::default();
    let Prepared { world, initial_state, workbench } = challenge.prepare(changes, observe(&mut observer))?;
    // If the solution is a program, the learner may do anything to the cluster, and nothing of it counts.
    let workbench = challenge.text.program.is_none().then_some(workbench);
    Ok(Started {
        world,
        watcher: PageWatcher { workbench, ..PageWatcher::new(observer) },
        initial_state: Some(initial_state),
    })
}

/// Starts the healthy cluster of an incident. The recording leads to the learner's arrival.
pub fn start_incident(incident: &Rc<Incident>) -> Result<(Started, Recording), String> {
    let mut observer = Observer::default();
    let IncidentStart { world, monitor, recording } = incident.begin(observe(&mut observer))?;
    let watcher = PageWatcher { monitor: Some(monitor), ..PageWatcher::new(observer) };
    Ok((Started { world, watcher, initial_state: Some(recording.initial_state.clone()) }, recording))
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

pub fn wall_time_now() -> WallTime {
    WallTime::from_millis(js_sys::Date::now() as i64)
}

/// The URL of the page's directory. A worker only knows the URL of its own script: `DIRECTORY/assets/SCRIPT`.
fn page_url() -> String {
    let url = port::scope().location().href();
    format!("{}/", url.rsplitn(3, '/').last().unwrap_or_default())
}
