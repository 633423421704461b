//! Runs the cluster in a Web Worker: opens the store that the page names, and then serves the page.
//!
//! In each iteration of its event loop, the worker writes the changes of the disks to IndexedDB
//! (`stored_copy.rs`). It sends messages only after that write, so whatever a visitor has seen survives a killed
//! tab. If IndexedDB has no space, the worker rolls the iteration back and marks the world's disks as full.
//!
//! Beside the disks, the worker stores the applications (`crates/sim/src/saved`), the actions that recreate the racks
//! and the faults, and the project's runs (`crates/experiment/src/project`). `crates/history/src/reload.rs` restores
//! them after a reload. Each project has a store, which only one tab can own. Another tab can ask the owner to end its
//! worker (`src/ui/other_tabs.rs`).
//!
//! While the visitor is in a lesson, the Sandbox's worker stays alive with its clock stopped (`src/ui/worker_link.rs`).

#![cfg(target_arch = "wasm32")]

mod cluster;
mod first_visits;
mod port;
mod projects;
mod runs;
mod start;
mod stored_copy;

// This crate is empty, and only selects features. Without this line, Cargo warns that it is unused.
use kafka_shore as _;
// Links the exports of the npm package, which the editor calls.
use shore_npm_bindings as _;

use std::cell::RefCell;
use std::rc::Rc;

use shore_lesson::Kind;
use shore_page_model::protocol::{Command, FromWorker, ProjectCommand, Start, StartError, ToWorker};
use shore_sim::Action;
use shore_view::message::{Details, ErrorText};
use wasm_bindgen::prelude::wasm_bindgen;
use wasm_bindgen_futures::spawn_local;

use cluster::Cluster;

const NO_CLUSTER: &str = "No cluster is running.";

/// The cluster of the `store` starts at once, while the page still loads its UI.
#[wasm_bindgen(js_name = runWorker)]
pub fn start(store: Option<String>) {
    std::panic::set_hook(Box::new(|panic| {
        let trace = format!("{panic}\n{}", stack());
        port::post(&FromWorker::Crashed { trace: trace.into() });
    }));
    let worker = Rc::new(Worker::default());
    let add_program = {
        let worker = worker.clone();
        move |port| {
            if let Some(cluster) = &*worker.cluster.borrow() {
                cluster.add_program(port);
            }
        }
    };
    if let Some(store) = store {
        worker.receive(ToWorker::Start { store: store.into(), start: Start::Stored });
    }
    port::listen(move |message| worker.receive(message), add_program);
    port::post(&FromWorker::Ready);
}

#[derive(Default)]
struct Worker {
    /// The name of the store.
    store: RefCell<Rc<str>>,
    cluster: RefCell<Option<Cluster>>,
    /// The cluster that waits while `cluster` replays a run of its test or of its comparison.
    waiting: RefCell<Option<Cluster>>,
}

impl Worker {
    fn receive(self: &Rc<Self>, message: ToWorker) {
        let cluster = self.cluster.borrow().clone();
        match (message, cluster) {
            // The worker has started without this message.
            (ToWorker::Start { .. }, _) if !self.store.borrow().is_empty() => {}
            (ToWorker::Start { store, start }, _) => {
                *self.store.borrow_mut() = store;
                let worker = self.clone();
                match start {
                    Start::Stored => spawn_local(worker.open()),
                    Start::InMemory => spawn_local(async move {
                        let opened = start::open_in_memory("You chose to run the cluster in memory.").await;
                        worker.run(Cluster::start(opened).await);
                    }),
                    Start::Shared { brokers, script } => spawn_local(async move {
                        match start::open_shared(brokers, &script).await {
                            Ok(opened) => worker.run(Cluster::start(opened).await),
                            Err(reason) => worker.run(Err(reason.into())),
                        }
                    }),
                    Start::Lesson { file, saved } if Kind::of(&file) == Kind::Challenge => {
                        spawn_local(async move { worker.run(Cluster::start_challenge(&file, saved.as_deref()).await) })
                    }
                    Start::Lesson { file, saved } => {
                        spawn_local(async move { worker.run(Cluster::start_lesson(&file, saved.as_deref()).await) })
                    }
                    Start::Incident { file, seed, saved } => {
                        spawn_local(
                            async move { worker.run(Cluster::start_incident(&file, seed, saved.as_deref()).await) },
                        )
                    }
                    Start::Recorded(bytes) => {
                        spawn_local(async move { worker.run(Cluster::start_recorded(&bytes).await) })
                    }
                    Start::Runs { job, runs } => runs::play(job, &runs),
                    Start::WithoutCluster | Start::Live => {}
                }
            }
            (ToWorker::Act { id, action }, _) => match action.parse::<Action>() {
                Ok(action) => self.receive(ToWorker::Command { id, command: action.into() }),
                Err(error) => port::post(&FromWorker::CommandResult { id, result: Err(error.message.into()) }),
            },
            (ToWorker::Command { id, command: command @ (Command::Export | Command::Project(_)) }, shown) => {
                let cluster = self.waiting.borrow().clone().or(shown);
                let source = projects::Source { store: self.store.borrow().to_string(), cluster };
                spawn_local(async move {
                    if let Err(reason) = execute_for_project(source, id, command).await {
                        port::post(&FromWorker::CommandResult { id, result: Err(reason.into()) });
                    }
                });
            }
            (ToWorker::Command { id, command }, Some(cluster)) => cluster.command(id, command),
            (ToWorker::Command { id, .. }, None) => {
                port::post(&FromWorker::CommandResult { id, result: Err(NO_CLUSTER.into()) });
            }
            (ToWorker::Query { id, query }, Some(cluster)) => cluster.handle_query(id, &query),
            (ToWorker::Query { id, .. }, None) => {
                let details = Details::Unavailable { reason: NO_CLUSTER.into() };
                port::post(&FromWorker::Details { id, details: Box::new(details) });
            }
            (ToWorker::RequestFrame, Some(cluster)) => cluster.request_frame(),
            (ToWorker::ShowInternal(shown), Some(cluster)) => cluster.show_internal(shown),
            (ToWorker::ShowNodeRequests(shown), Some(cluster)) => cluster.show_node_requests(shown),
            (ToWorker::ShowCluster(side), Some(cluster)) => cluster.show_side(side),
            (ToWorker::OpenRun { recording, shown_micros }, Some(shown)) => {
                spawn_local(self.clone().open_run(shown, recording, shown_micros));
            }
            (ToWorker::CloseRun, Some(replay)) => spawn_local(self.clone().close_run(replay)),
            (ToWorker::RevealFaults, Some(cluster)) => cluster.reveal_faults(),
            (ToWorker::Suspend, Some(cluster)) => match self.waiting.take() {
                // The page that resumes the worker knows nothing about the replay.
                Some(waiting) => {
                    spawn_local(cluster.stop());
                    self.cluster.replace(Some(waiting));
                }
                None => cluster.suspend(),
            },
            (ToWorker::Resume, Some(cluster)) => cluster.resume(),
            (ToWorker::StorageEstimate { used, quota, persisted }, Some(cluster)) => {
                cluster.set_storage_estimate(used, quota, persisted);
            }
            (
                ToWorker::RequestFrame
                | ToWorker::ShowInternal(_)
                | ToWorker::ShowNodeRequests(_)
                | ToWorker::ShowCluster(_)
                | ToWorker::OpenRun { .. }
                | ToWorker::CloseRun
                | ToWorker::RevealFaults
                | ToWorker::Suspend
                | ToWorker::Resume
                | ToWorker::StorageEstimate { .. },
                None,
            ) => {}
        }
    }

    async fn open(self: Rc<Self>) {
        let store = self.store.borrow().clone();
        match start::open(&store).await {
            Ok(opened) => {
                let store = opened.stored_copy.store().clone();
                let started = Cluster::start(opened).await;
                if started.is_err() {
                    // An open store cannot be deleted.
                    let _ = store.close().await;
                }
                self.run(started);
            }
            Err(error) => port::post(&FromWorker::StartFailed(error)),
        }
    }

    async fn open_run(self: Rc<Self>, shown: Cluster, recording: Rc<[u8]>, shown_micros: Option<u64>) {
        if self.waiting.borrow().is_some() {
            shown.stop().await;
        } else {
            shown.suspend();
            *self.waiting.borrow_mut() = Some(shown);
        }
        self.run(Cluster::start_test_run(&recording, shown_micros).await);
    }

    async fn close_run(self: Rc<Self>, replay: Cluster) {
        let Some(cluster) = self.waiting.take() else { return };
        replay.stop().await;
        *self.cluster.borrow_mut() = Some(cluster.clone());
        cluster.resume();
    }

    fn run(&self, started: Result<Cluster, ErrorText>) {
        match started {
            Ok(cluster) => {
                cluster.announce();
                *self.cluster.borrow_mut() = Some(cluster.clone());
                cluster.run_iteration();
            }
            Err(reason) => port::post(&FromWorker::StartFailed(StartError::Failed { reason })),
        }
    }
}

async fn execute_for_project(source: projects::Source, id: u32, command: Command) -> Result<(), String> {
    match command {
        Command::Project(ProjectCommand::Create { name, origin }) => projects::create(source, name, origin).await,
        Command::Project(ProjectCommand::SaveFile { name, editor }) => projects::save_file(source, name, editor).await,
        Command::Project(command) => {
            let cluster = source.cluster.ok_or(NO_CLUSTER)?;
            if matches!(command, ProjectCommand::Begin(_)) {
                cluster.wait_for_rebuild().await;
            }
            match cluster.project_command(id, command)? {
                Some(recording) => projects::create_for_run(&recording).await,
                None => Ok(()),
            }
        }
        _ => projects::export(source).await,
    }
}

/// The JavaScript stack of the caller.
fn stack() -> String {
    let error = js_sys::Error::new("");
    let stack = js_sys::Reflect::get(&error, &"stack".into()).ok().and_then(|stack| stack.as_string());
    stack.unwrap_or_default()
}
