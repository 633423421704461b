//! Starts the worker that runs the cluster, exchanges messages with it, and restarts it after a crash.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};

use js_sys::{Array, ArrayBuffer, Uint8Array};

use shore_page_model::protocol::{Command, FromWorker, ProjectCommand, ProjectDetails, RunScenario, Start, ToWorker};
use shore_page_model::state::{Msg, Source, WorkerState};
use shore_sim::Action;
use shore_view::message::{Details, Query, RecordPage, decode, encode};
use wasm_bindgen::prelude::*;
use web_sys::{ErrorEvent, Event, MessageEvent, Worker};
use yew::platform::pinned::oneshot;

use super::browser;
use super::editor;
use super::live::link::BrokerLink;
use super::live::source;
use super::other_tabs::{OtherTabs, TabMessage};
use super::projects;

/// The maximum number of automatic restarts after crashes. Only the visitor can start the cluster after that.
const MAX_RESTARTS: u32 = 3;

const INTERRUPTED: &str = "The connection to the cluster was interrupted.";

thread_local! {
    /// The Sandbox, while the visitor is in a lesson. Its worker keeps the clock, the branches and the faults.
    static SUSPENDED: RefCell<Option<Rc<WorkerLink>>> = const { RefCell::new(None) };
}

pub struct WorkerLink {
    weak_self: Weak<Self>,
    store: Rc<str>,
    worker: RefCell<Option<RunningWorker>>,
    /// Takes the place of the worker on the page of a running broker.
    broker: Option<Rc<BrokerLink>>,
    restarts: Cell<u32>,
    next_id: Cell<u32>,
    on_message: RefCell<Box<dyn Fn(Msg)>>,
    other_tabs: Option<OtherTabs>,
    /// The visitor has asked for the cluster of another tab.
    is_taking_over: Cell<bool>,
    /// Where the responses to [`Self::ask`] and [`Self::execute`] go, by their ids.
    awaited: RefCell<BTreeMap<u32, oneshot::Sender<FromWorker>>>,
}

struct RunningWorker {
    worker: Worker,
    start: Start,
    phase: Phase,
    /// Commands and queries that the worker cannot handle yet, oldest first.
    deferred: Vec<ToWorker>,
    _on_message: Closure<dyn Fn(MessageEvent)>,
    _on_error: Closure<dyn Fn(Event)>,
}

#[derive(Clone, Copy, PartialEq)]
enum Phase {
    /// The worker's program is loading, and would miss any message.
    Loading,
    StartingCluster,
    ClusterOpen,
    WithoutCluster,
}

impl RunningWorker {
    fn is_open(&self) -> bool {
        self.phase == Phase::ClusterOpen
    }

    fn send(&mut self, message: &ToWorker) {
        let must_wait = match message {
            // These must also work if the cluster never starts.
            ToWorker::Command {
                command:
                    Command::Export | Command::Project(ProjectCommand::Create { .. } | ProjectCommand::SaveFile { .. }),
                ..
            } => self.phase == Phase::Loading,
            ToWorker::Command { .. } | ToWorker::Act { .. } | ToWorker::Query { .. } => {
                matches!(self.phase, Phase::Loading | Phase::StartingCluster)
            }
            // The page repeats its settings when the cluster is open.
            _ => false,
        };
        if must_wait {
            self.deferred.push(message.clone());
        } else {
            let buffer = Uint8Array::from(encode(message).as_slice()).buffer();
            let _ = self.worker.post_message_with_transfer(&buffer, &Array::of1(&buffer));
        }
    }
}

impl WorkerLink {
    /// The link to the suspended Sandbox if `start` is its project. Otherwise a new link.
    pub fn for_cluster(store: &str, start: &Start) -> Rc<Self> {
        match SUSPENDED.with_borrow_mut(|link| link.take_if(|_| *start == Start::Stored)) {
            Some(suspended) if *suspended.store == *store => return suspended,
            Some(other_project) => other_project.stop(),
            None => {}
        }
        Rc::new_cyclic(|weak_self: &Weak<Self>| Self {
            weak_self: weak_self.clone(),
            store: store.into(),
            worker: RefCell::new(None),
            broker: (source() == Source::Broker).then(Rc::default),
            restarts: Cell::new(0),
            next_id: Cell::new(1),
            on_message: RefCell::new(Box::new(|_| {})),
            other_tabs: OtherTabs::listen(store, {
                let link = weak_self.clone();
                move |message| {
                    if let Some(link) = link.upgrade() {
                        link.handle_other_tab(message);
                    }
                }
            }),
            is_taking_over: Cell::new(false),
            awaited: RefCell::default(),
        })
    }

    /// Starts or resumes the worker, and passes its messages to `on_message`.
    pub fn start(&self, start: Start, on_message: impl Fn(Msg) + 'static) {
        *self.on_message.borrow_mut() = Box::new(on_message);
        match &self.broker {
            Some(broker) => wasm_bindgen_futures::spawn_local(broker.clone().run(self.weak_self.clone())),
            None if self.has_open_cluster() => self.send(&ToWorker::Resume),
            None => self.spawn(start),
        }
    }

    /// Stops or resumes the updates from a running broker.
    pub fn freeze(&self, is_frozen: bool) {
        if let Some(broker) = &self.broker {
            broker.is_frozen.set(is_frozen);
        }
    }

    /// Whether the worker has a cluster for [`Self::start`] to resume.
    pub fn has_open_cluster(&self) -> bool {
        self.worker.borrow().as_ref().is_some_and(RunningWorker::is_open)
    }

    /// Whether this tab holds the lock of a store.
    pub fn owns_store(&self, store: &str) -> bool {
        let owns = |link: &Self| *link.store == *store && link.is_owner();
        owns(self) || SUSPENDED.with_borrow(|link| link.as_deref().is_some_and(owns))
    }

    fn is_owner(&self) -> bool {
        self.worker.borrow().as_ref().is_some_and(|it| it.is_open() && it.start == Start::Stored)
    }

    /// The page no longer shows this cluster. The tab's project is suspended, and any other cluster ends.
    pub fn leave(&self) {
        *self.on_message.borrow_mut() = Box::new(|_| {});
        self.awaited.borrow_mut().clear();
        self.is_taking_over.set(false);
        let is_sandbox =
            |running: &RunningWorker| running.is_open() && matches!(running.start, Start::Stored | Start::InMemory);
        if self.worker.borrow().as_ref().is_some_and(is_sandbox) && *self.store == *projects::current() {
            editor::set_cluster(None);
            self.send(&ToWorker::Suspend);
            SUSPENDED.set(self.weak_self.upgrade());
        } else {
            self.stop();
        }
    }

    /// Replaces the worker with a new one.
    pub fn restart(&self, start: Start) {
        self.deliver(Msg::WorkerState(WorkerState::Starting));
        self.spawn(start);
    }

    /// Asks the tab that has the stored cluster to stop it, and starts it here.
    pub fn take_over(&self) {
        self.is_taking_over.set(true);
        self.tell_other_tabs(TabMessage::TakeOver);
        // The other tab may have been closed, so do not wait for its reply.
        self.restart(Start::Stored);
    }

    fn handle_other_tab(&self, message: TabMessage) {
        let is_owner = self.is_owner();
        match message {
            // Everything that the visitor has seen is stored, so the worker can end at any time.
            TabMessage::TakeOver if is_owner => {
                self.stop();
                self.deliver(Msg::SetDialog(None));
                self.deliver(Msg::WorkerState(WorkerState::TakenOver));
                self.tell_other_tabs(TabMessage::Released);
            }
            // A busy owner can reply after the first attempt has given up.
            TabMessage::Released if self.is_taking_over.take() && !is_owner => self.restart(Start::Stored),
            TabMessage::TakeOver | TabMessage::Released => {}
        }
    }

    fn tell_other_tabs(&self, message: TabMessage) {
        if let Some(other_tabs) = &self.other_tabs {
            other_tabs.send(message);
        }
    }

    /// Sends a command. Returns the id that its response will have.
    pub fn command(&self, command: Command) -> u32 {
        let id = self.allocate_id();
        self.send(&command.into_message(id));
        id
    }

    /// Sends a query. Returns the id that its response will have.
    pub fn query(&self, query: Query) -> u32 {
        let id = self.allocate_id();
        self.send(&ToWorker::Query { id, query });
        id
    }

    /// Sends a query, and waits for its result.
    pub async fn ask(&self, query: Query) -> Result<Details, String> {
        self.details_of(self.query(query)).await
    }

    /// Waits for the result of the query or the command with this id.
    pub async fn details_of(&self, id: u32) -> Result<Details, String> {
        match self.response_to(id).await? {
            FromWorker::Details { details, .. } => Ok(*details),
            FromWorker::CommandResult { result: Err(error), .. } => Err(error.text.to_string()),
            _ => Err(INTERRUPTED.to_owned()),
        }
    }

    /// `None` if no cluster runs.
    pub async fn ask_project(&self, command: ProjectCommand) -> Option<ProjectDetails> {
        match self.response_to(self.command(command.into())).await {
            Ok(FromWorker::ProjectDetails { details, .. }) => Some(details),
            _ => None,
        }
    }

    /// The scenario of a stored run, or else of the current one.
    pub async fn ask_for_scenario(&self, run: Option<u32>) -> Option<RunScenario> {
        match self.ask_project(ProjectCommand::ReadScenario(run)).await? {
            ProjectDetails::Scenario(scenario) => Some(scenario),
            ProjectDetails::Runs(_) => None,
        }
    }

    /// Fails if any of the records cannot be read.
    pub async fn ask_for_records(&self, query: Query) -> Result<RecordPage, String> {
        match self.ask(query).await? {
            Details::Records(RecordPage { error: Some(error), .. }) => Err(error.to_string()),
            Details::Records(page) if !page.ends.is_empty() => Ok(page),
            _ => Err("No running broker knows this topic.".to_owned()),
        }
    }

    /// Like [`Self::command`], but the result goes to the caller.
    pub async fn execute(&self, command: Command) -> Result<(), String> {
        match self.response_to(self.command(command)).await? {
            FromWorker::CommandResult { result, .. } => result.map(drop).map_err(|error| error.text.to_string()),
            _ => Err(INTERRUPTED.to_owned()),
        }
    }

    async fn response_to(&self, id: u32) -> Result<FromWorker, String> {
        let (sender, receiver) = oneshot::channel();
        self.awaited.borrow_mut().insert(id, sender);
        receiver.await.map_err(|_| INTERRUPTED.to_owned())
    }

    pub fn send(&self, message: &ToWorker) {
        if let Some(broker) = &self.broker {
            return broker.send(message);
        }
        if let Some(running) = &mut *self.worker.borrow_mut() {
            running.send(message);
        }
    }

    /// Sets the phase, and sends the deferred messages that the worker can now handle.
    fn enter(&self, phase: Phase) {
        if let Some(running) = &mut *self.worker.borrow_mut() {
            running.phase = phase;
            for message in std::mem::take(&mut running.deferred) {
                running.send(&message);
            }
        }
    }

    fn spawn(&self, start: Start) {
        self.stop();
        let store = (start == Start::Stored).then_some(&*self.store);
        let Ok(spawned) = start_worker(store, is_headless(&start)) else {
            return self.deliver(Msg::WorkerState(WorkerState::NotLoaded));
        };
        let worker = spawned.worker();
        let link = self.weak_self.clone();
        let on_message = Closure::<dyn Fn(MessageEvent)>::new(move |event: MessageEvent| {
            let Some(link) = link.upgrade() else { return };
            let Ok(buffer) = event.data().dyn_into::<ArrayBuffer>() else { return };
            link.receive(&Uint8Array::new(&buffer).to_vec());
        });
        let link = self.weak_self.clone();
        let on_error = Closure::<dyn Fn(Event)>::new(move |event: Event| {
            // If the script cannot be loaded, the event is not an `ErrorEvent`.
            let message = event.dyn_ref::<ErrorEvent>().map(ErrorEvent::message);
            if let Some(link) = link.upgrade() {
                link.handle_error(&message.unwrap_or_default());
            }
        });
        worker.set_onmessage(Some(on_message.as_ref().unchecked_ref()));
        worker.set_onerror(Some(on_error.as_ref().unchecked_ref()));
        *self.worker.borrow_mut() = Some(RunningWorker {
            worker: worker.clone(),
            start,
            phase: Phase::Loading,
            deferred: Vec::new(),
            _on_message: on_message,
            _on_error: on_error,
        });
        for event in spawned.events().iter() {
            let _ = worker.dispatch_event(event.unchecked_ref());
        }
    }

    fn stop(&self) {
        if let Some(running) = self.worker.borrow_mut().take() {
            // Headless workers have no cluster, and must leave the programs of the page running.
            if running.is_open() {
                editor::set_cluster(None);
            }
            running.worker.set_onmessage(None);
            running.worker.set_onerror(None);
            running.worker.terminate();
            // One of the worker's callbacks may be running now, so drop them later.
            wasm_bindgen_futures::spawn_local(async move { drop(running) });
        }
    }

    fn receive(&self, bytes: &[u8]) {
        match decode::<FromWorker>(bytes) {
            Some(FromWorker::Ready) => {
                let Some(start) = self.worker.borrow().as_ref().map(|running| running.start.clone()) else { return };
                self.send(&ToWorker::Start { store: self.store.clone(), start: start.clone() });
                if start == Start::WithoutCluster {
                    self.enter(Phase::WithoutCluster);
                    self.deliver(Msg::WorkerState(WorkerState::CrashLoop));
                } else {
                    self.enter(Phase::StartingCluster);
                }
            }
            Some(failure @ FromWorker::StartFailed(_)) => {
                // If only the replay of a test run has failed, the worker still has the challenge's cluster.
                if !self.has_open_cluster() {
                    self.enter(Phase::WithoutCluster);
                }
                self.deliver(Msg::FromWorker(failure));
            }
            None => self.handle_crash("the worker sent a malformed message".into()),
            Some(FromWorker::Opened) => {
                self.enter(Phase::ClusterOpen);
                self.is_taking_over.set(false);
                editor::set_cluster(self.worker.borrow().as_ref().map(|running| &running.worker));
                self.deliver(Msg::FromWorker(FromWorker::Opened));
            }
            Some(FromWorker::Crashed { trace }) => self.handle_crash(trace),
            Some(FromWorker::Exported { name, bytes }) => browser::download(&name, &bytes),
            Some(FromWorker::Program { process, file }) => {
                let link = self.weak_self.clone();
                editor::run_in_terminal(process, file.as_deref(), move |output| {
                    if let Some(link) = link.upgrade().filter(|link| link.has_open_cluster()) {
                        link.command(Action::Terminal(output).into());
                    }
                });
            }
            Some(FromWorker::LessonRun(run)) => {
                self.remember_run(&run);
                self.deliver(Msg::FromWorker(FromWorker::LessonRun(run)));
            }
            Some(message) => self.deliver(Msg::FromWorker(message)),
        }
    }

    /// After a crash, the worker must start with the learner's latest progress.
    fn remember_run(&self, run: &[u8]) {
        if let Some(running) = &mut *self.worker.borrow_mut()
            && let Start::Lesson { saved, .. } | Start::Incident { saved, .. } = &mut running.start
        {
            *saved = Some(run.into());
        }
    }

    /// The worker threw an error, or its script could not be loaded.
    fn handle_error(&self, reason: &str) {
        let Some(phase) = self.worker.borrow().as_ref().map(|running| running.phase) else { return };
        if phase == Phase::Loading {
            self.stop();
            self.deliver(Msg::SetDialog(None));
            self.deliver(Msg::WorkerState(WorkerState::NotLoaded));
        } else {
            self.handle_crash(reason.into());
        }
    }

    fn handle_crash(&self, trace: Rc<str>) {
        if SUSPENDED.with_borrow_mut(|link| link.take_if(|link| std::ptr::eq(&**link, self))).is_some() {
            return self.stop();
        }
        let Some(start) = self.worker.borrow().as_ref().map(|running| running.start.clone()) else { return };
        self.deliver(Msg::FromWorker(FromWorker::Crashed { trace }));
        self.restarts.set(self.restarts.get() + 1);
        match start {
            _ if is_headless(&start) => self.stop(),
            _ if self.restarts.get() > MAX_RESTARTS => self.spawn(Start::WithoutCluster),
            _ => self.spawn(start),
        }
    }

    /// Queues a message for the page, after those that the worker has already sent.
    pub fn deliver(&self, message: Msg) {
        (self.on_message.borrow())(message);
    }

    /// Gives a response to the caller that awaits it. Returns any other message, which is for the page's state.
    pub fn pass_to_caller(&self, message: Msg) -> Option<Msg> {
        let mut awaited = self.awaited.borrow_mut();
        let sender = match &message {
            Msg::FromWorker(
                FromWorker::Details { id, .. }
                | FromWorker::ProjectDetails { id, .. }
                | FromWorker::CommandResult { id, .. },
            ) => awaited.remove(id),
            Msg::FromWorker(FromWorker::Crashed { .. }) | Msg::WorkerState(_) => {
                awaited.clear();
                None
            }
            _ => None,
        };
        drop(awaited);
        match (sender, message) {
            (Some(sender), Msg::FromWorker(response)) => {
                let _ = sender.send(response);
                None
            }
            (_, message) => Some(message),
        }
    }

    fn allocate_id(&self) -> u32 {
        self.next_id.replace(self.next_id.get().wrapping_add(1))
    }
}

/// Whether the worker only plays runs and reports their results.
fn is_headless(start: &Start) -> bool {
    matches!(start, Start::Runs { .. })
}

// Defined in www/workers.js.
#[wasm_bindgen]
extern "C" {
    type SpawnedWorker;

    #[wasm_bindgen(js_name = startWorker, catch)]
    fn start_worker(store: Option<&str>, is_headless: bool) -> Result<SpawnedWorker, JsValue>;

    #[wasm_bindgen(method, getter)]
    fn worker(this: &SpawnedWorker) -> Worker;

    /// The events that the worker has sent before the page took it over.
    #[wasm_bindgen(method, getter)]
    fn events(this: &SpawnedWorker) -> Array;
}
