//! Runs the cluster in a Web Worker: opens the store that the page names, and then serves the page.
//!
//! In each iteration of its event loop, the worker writes the changes of the disks to IndexedDB
//! (`mirror.rs`). It sends messages only after that write, so whatever a visitor has seen survives a killed
//! tab. If IndexedDB has no space, the worker rolls the iteration back and marks the world's disks as full.
//!
//! Beside the disks, the worker stores the applications (`crates/sim/src/saved`), the actions that recreate the racks
//! and the faults, and the wall clock. `crates/view/src/capture/restore.rs` restores them after a reload. Only one tab
//! can own the store. Another tab can ask the owner to end its worker (`src/ui/other_tabs.rs`).
//!
//! While the visitor is in a lesson, the Sandbox's worker stays alive with its clock stopped (`src/ui/worker_link.rs`).

mod cluster;
mod export;
mod first_visits;
mod mirror;
mod port;
mod replace;
mod start;
mod test;

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use shore_lesson::Kind;
use shore_page::protocol::{Command, FromWorker, STORE, Start, StartError, ToWorker};
use shore_sim::ScriptLine;
use shore_view::message::{Details, ErrorText};
use shore_web::store::IndexedStore;
use wasm_bindgen::prelude::wasm_bindgen;
use wasm_bindgen_futures::spawn_local;

use cluster::Cluster;
use replace::Replaced;

const NO_CLUSTER: &str = "No cluster is running.";

/// With `opens_sandbox`, the stored cluster starts at once, while the page still loads its UI.
#[wasm_bindgen(js_name = runWorker)]
pub fn start(opens_sandbox: bool) {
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
    if opens_sandbox {
        worker.receive(ToWorker::Start { store: STORE.into(), start: Start::Stored });
    }
    port::listen(move |message| worker.receive(message), add_program);
    port::post(&FromWorker::Ready);
}

#[derive(Default)]
struct Worker {
    /// The name of the store.
    store: RefCell<Rc<str>>,
    /// The worker was started for a lesson or a link. It must not delete the store, even if that start has failed.
    is_temporary: Cell<bool>,
    cluster: RefCell<Option<Cluster>>,
    /// The cluster of a challenge, while `cluster` replays one of its test runs.
    waiting: RefCell<Option<Cluster>>,
    /// The earlier clusters of the store, oldest first.
    replaced: RefCell<Vec<Replaced>>,
}

impl Worker {
    fn receive(self: &Rc<Self>, message: ToWorker) {
        let cluster = self.cluster.borrow().clone();
        match (message, cluster) {
            // The worker has started without this message.
            (ToWorker::Start { .. }, _) if !self.store.borrow().is_empty() => {}
            (ToWorker::Start { store, start }, _) => {
                *self.store.borrow_mut() = store;
                self.is_temporary.set(matches!(
                    start,
                    Start::Incident { .. } | Start::Lesson { .. } | Start::Shared { .. } | Start::Recorded(_)
                ));
                let worker = self.clone();
                match start {
                    Start::Stored => spawn_local(worker.open(None)),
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
                    Start::Test { file, solution, runs } => test::run(&file, solution, &runs),
                    Start::WithoutCluster | Start::Live => {}
                }
            }
            (ToWorker::Command { command: Command::Export, .. }, cluster) => {
                let name = self.store.borrow().clone();
                spawn_local(async move { export::export(&name, cluster).await });
            }
            (ToWorker::Command { id, command: Command::SaveToSandbox }, Some(cluster)) => {
                let name = self.store.borrow().clone();
                spawn_local(async move {
                    port::post(&match start::replace_stored_cluster(&name, &cluster.world(), &[]).await {
                        Ok(()) => FromWorker::SavedToSandbox,
                        Err(reason) => FromWorker::CommandResult { id, result: Err(reason.into()) },
                    });
                });
            }
            (ToWorker::Command { id, command: Command::Reset }, _) => spawn_local(self.clone().reset(id)),
            (ToWorker::Command { command: Command::Replace(script), .. }, Some(cluster)) => {
                self.cluster.take();
                spawn_local(self.clone().replace(cluster, script));
            }
            (ToWorker::Command { command: Command::UndoReplacement, .. }, Some(cluster)) => {
                self.cluster.take();
                spawn_local(self.clone().undo_replacement(cluster));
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
            (ToWorker::OpenRun(recording), Some(shown)) => spawn_local(self.clone().open_run(shown, recording)),
            (ToWorker::CloseRun, Some(replay)) => spawn_local(self.clone().close_run(replay)),
            (ToWorker::RevealFaults, Some(cluster)) => cluster.reveal_faults(),
            (ToWorker::Suspend, Some(cluster)) => cluster.suspend(),
            (ToWorker::Resume, Some(cluster)) => cluster.resume(),
            (ToWorker::StorageEstimate { used, quota, persisted }, Some(cluster)) => {
                cluster.set_storage_estimate(used, quota, persisted);
            }
            (
                ToWorker::RequestFrame
                | ToWorker::ShowInternal(_)
                | ToWorker::ShowNodeRequests(_)
                | ToWorker::OpenRun(_)
                | ToWorker::CloseRun
                | ToWorker::RevealFaults
                | ToWorker::Suspend
                | ToWorker::Resume
                | ToWorker::StorageEstimate { .. },
                None,
            ) => {}
        }
    }

    /// If the store is empty, `script` sets up the cluster instead of the usual one.
    async fn open(self: Rc<Self>, script: Option<Vec<ScriptLine>>) {
        let store = self.store.borrow().clone();
        match start::open(&store).await {
            Ok(mut opened) => {
                opened.script = script.unwrap_or(opened.script);
                let store = opened.mirror.store().clone();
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

    async fn open_run(self: Rc<Self>, shown: Cluster, recording: Rc<[u8]>) {
        if self.waiting.borrow().is_some() {
            shown.stop().await;
        } else {
            shown.suspend();
            *self.waiting.borrow_mut() = Some(shown);
        }
        self.run(Cluster::start_test_run(&recording).await);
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
                port::post(&FromWorker::Opened);
                cluster.set_can_undo_replacement(!self.replaced.borrow().is_empty());
                *self.cluster.borrow_mut() = Some(cluster.clone());
                cluster.run_iteration();
            }
            Err(reason) => port::post(&FromWorker::StartFailed(StartError::Failed { reason })),
        }
    }

    /// Deletes the cluster. The page then starts another worker.
    async fn reset(self: Rc<Self>, id: u32) {
        let cluster = self.cluster.borrow_mut().take();
        let mut is_in_memory = self.is_temporary.get();
        if let Some(cluster) = cluster {
            is_in_memory = cluster.store().is_in_memory();
            cluster.stop().await;
        }
        let name = self.store.borrow().clone();
        let deleted = if is_in_memory { Ok(()) } else { IndexedStore::delete(&name).await };
        port::post(&match deleted {
            Ok(()) => FromWorker::StoreDeleted,
            Err(error) => {
                FromWorker::CommandResult { id, result: Err(format!("cannot delete the store: {error}").into()) }
            }
        });
    }
}

/// The JavaScript stack of the caller.
fn stack() -> String {
    let error = js_sys::Error::new("");
    let stack = js_sys::Reflect::get(&error, &"stack".into()).ok().and_then(|stack| stack.as_string());
    stack.unwrap_or_default()
}
