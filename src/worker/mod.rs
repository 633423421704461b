//! Runs the cluster in a Web Worker: opens the store that the page names, and then serves the page.

mod cluster;
mod export;
mod lesson;
mod mirror;
mod port;
mod queries;
mod screen;
mod start;

use std::cell::RefCell;
use std::rc::Rc;

use shore_view::message::{Command, Details, FromWorker, Start, StartError, ToWorker};
use shore_web::store::IndexedStore;
use wasm_bindgen_futures::spawn_local;

use crate::BUILD;
use cluster::Cluster;

pub fn start() {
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
    port::listen(move |message| worker.receive(message), add_program);
    port::post(&FromWorker::Ready { build: BUILD.into() });
}

#[derive(Default)]
struct Worker {
    /// The name of the store.
    store: RefCell<Rc<str>>,
    cluster: RefCell<Option<Cluster>>,
}

impl Worker {
    fn receive(self: &Rc<Self>, message: ToWorker) {
        let cluster = self.cluster.borrow().clone();
        match (message, cluster) {
            (ToWorker::Start { store, start }, _) => {
                *self.store.borrow_mut() = store;
                let worker = self.clone();
                match start {
                    Start::Stored => spawn_local(worker.open()),
                    Start::InMemory => spawn_local(async move {
                        let opened = start::in_memory("You chose to run the cluster in memory.").await;
                        worker.run(Cluster::start(opened).await);
                    }),
                    Start::Shared { brokers, script } => spawn_local(async move {
                        match start::shared(brokers, &script).await {
                            Ok(opened) => worker.run(Cluster::start(opened).await),
                            Err(why) => worker.run(Err(why)),
                        }
                    }),
                    Start::Lesson(name) => spawn_local(async move { worker.run(Cluster::play(&name).await) }),
                    Start::WithoutCluster => {}
                }
            }
            (ToWorker::Do { command: Command::Export, .. }, cluster) => {
                let name = self.store.borrow().clone();
                spawn_local(
                    async move { export::export(&name, cluster.map(|cluster| cluster.store()).as_deref()).await },
                );
            }
            (ToWorker::Do { id, command: Command::SaveToSandbox }, Some(cluster)) => {
                let name = self.store.borrow().clone();
                spawn_local(async move {
                    port::post(&match start::replace(&name, &cluster.world()).await {
                        Ok(()) => FromWorker::SavedToSandbox,
                        Err(why) => FromWorker::Done { id, result: Err(why.into()) },
                    });
                });
            }
            (ToWorker::Do { id, command: Command::Reset }, _) => spawn_local(self.clone().reset(id)),
            (ToWorker::Do { id, command }, Some(cluster)) => cluster.command(id, command),
            (ToWorker::Query { id, query }, Some(cluster)) => cluster.handle_query(id, &query),
            (ToWorker::Query { id, .. }, None) => {
                let details = Details::Unavailable { why: "No cluster is running.".into() };
                port::post(&FromWorker::Details { id, details });
            }
            (ToWorker::Frame, Some(cluster)) => cluster.frame(),
            (ToWorker::ShowInternal(shown), Some(cluster)) => cluster.show_internal(shown),
            (ToWorker::Space { used, quota, persisted }, Some(cluster)) => cluster.set_space(used, quota, persisted),
            (ToWorker::Do { .. } | ToWorker::Frame | ToWorker::ShowInternal(_) | ToWorker::Space { .. }, None) => {}
        }
    }

    async fn open(self: Rc<Self>) {
        let store = self.store.borrow().clone();
        match start::open(&store).await {
            Ok(opened) => {
                let store = opened.mirror.store().clone();
                let started = Cluster::start(opened).await;
                if started.is_err() {
                    // Otherwise it could not be deleted.
                    let _ = store.close().await;
                }
                self.run(started);
            }
            Err(error) => port::post(&FromWorker::Refused(error)),
        }
    }

    fn run(&self, started: Result<Cluster, String>) {
        match started {
            Ok(cluster) => {
                port::post(&FromWorker::Opened);
                *self.cluster.borrow_mut() = Some(cluster.clone());
                cluster.run_iteration();
            }
            Err(why) => port::post(&FromWorker::Refused(StartError::Failed { why: why.into() })),
        }
    }

    /// Deletes the cluster. The page then starts another worker.
    async fn reset(self: Rc<Self>, id: u32) {
        let cluster = self.cluster.borrow_mut().take();
        let mut is_in_memory = false;
        if let Some(cluster) = cluster {
            is_in_memory = cluster.store().is_in_memory();
            cluster.stop().await;
        }
        let name = self.store.borrow().clone();
        let deleted = if is_in_memory { Ok(()) } else { IndexedStore::delete(&name).await };
        port::post(&match deleted {
            Ok(()) => FromWorker::StoreDeleted,
            Err(error) => FromWorker::Done { id, result: Err(format!("cannot delete the store: {error}").into()) },
        });
    }
}

/// The JavaScript stack of the caller.
fn stack() -> String {
    let error = js_sys::Error::new("");
    let stack = js_sys::Reflect::get(&error, &"stack".into()).ok().and_then(|stack| stack.as_string());
    stack.unwrap_or_default()
}
