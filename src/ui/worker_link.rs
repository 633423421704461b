//! Starts the worker that runs the cluster, exchanges messages with it, and restarts it after a crash.

use std::cell::{Cell, RefCell};
use std::rc::{Rc, Weak};

use js_sys::{Array, ArrayBuffer, Reflect, Uint8Array};
use shore_view::message::{Command, FromWorker, Query, Start, ToWorker, decode, encode};
use shore_view::state::{Msg, WorkerState};
use wasm_bindgen::prelude::*;
use web_sys::{ErrorEvent, MessageEvent, Worker};

use super::browser;
use super::drawer::code;
use crate::BUILD;

/// After this many crashes the cluster is not started again until the visitor asks for it.
const MAX_RESTARTS: u32 = 3;

pub struct WorkerLink {
    myself: Weak<Self>,
    store: Rc<str>,
    worker: RefCell<Option<Running>>,
    restarts: Cell<u32>,
    next_id: Cell<u32>,
    on_message: RefCell<Box<dyn Fn(Msg)>>,
}

struct Running {
    worker: Worker,
    start: Start,
    ready: bool,
    /// Its crash was reported. Further errors are ignored.
    crashed: bool,
    _on_message: Closure<dyn Fn(MessageEvent)>,
    _on_error: Closure<dyn Fn(ErrorEvent)>,
}

impl WorkerLink {
    pub fn new(store: &str) -> Rc<Self> {
        Rc::new_cyclic(|myself| Self {
            myself: myself.clone(),
            store: store.into(),
            worker: RefCell::new(None),
            restarts: Cell::new(0),
            next_id: Cell::new(1),
            on_message: RefCell::new(Box::new(|_| {})),
        })
    }

    /// Starts the worker and passes its messages to `on_message`.
    pub fn start(&self, start: Start, on_message: impl Fn(Msg) + 'static) {
        *self.on_message.borrow_mut() = Box::new(on_message);
        self.spawn(start);
    }

    /// Ends the worker, because the page no longer shows its cluster.
    pub fn end(&self) {
        self.stop();
        *self.on_message.borrow_mut() = Box::new(|_| {});
    }

    /// Replaces the worker with a new one.
    pub fn restart(&self, start: Start) {
        self.deliver(Msg::WorkerState(WorkerState::Starting));
        self.spawn(start);
    }

    /// Sends a command. Returns the id that its response will have.
    pub fn command(&self, command: Command) -> u32 {
        let id = self.take_id();
        self.send(&ToWorker::Do { id, command });
        id
    }

    /// Sends a query. Returns the id that its response will have.
    pub fn query(&self, query: Query) -> u32 {
        let id = self.take_id();
        self.send(&ToWorker::Query { id, query });
        id
    }

    pub fn send(&self, message: &ToWorker) {
        let worker = self.worker.borrow();
        let Some(running) = worker.as_ref().filter(|running| running.ready) else { return };
        let bytes = Uint8Array::from(encode(message).as_slice());
        let buffer = bytes.buffer();
        let _ = running.worker.post_message_with_transfer(&buffer, &Array::of1(&buffer));
    }

    fn spawn(&self, start: Start) {
        self.stop();
        let (worker, missed) = match take_first_worker() {
            Some(first) => first,
            // The files have the same names in every build. The query string keeps a cache from mixing two builds.
            None => match Worker::new(&format!("./worker_loader.js?{BUILD}")) {
                Ok(worker) => (worker, Array::new()),
                Err(_) => return self.deliver(Msg::WorkerState(WorkerState::NotLoaded)),
            },
        };
        let link = self.myself.clone();
        let on_message = Closure::<dyn Fn(MessageEvent)>::new(move |event: MessageEvent| {
            let Some(link) = link.upgrade() else { return };
            let Ok(buffer) = event.data().dyn_into::<ArrayBuffer>() else { return };
            link.receive(&Uint8Array::new(&buffer).to_vec());
        });
        let link = self.myself.clone();
        let on_error = Closure::<dyn Fn(ErrorEvent)>::new(move |event: ErrorEvent| {
            if let Some(link) = link.upgrade() {
                link.handle_error(&event.message());
            }
        });
        worker.set_onmessage(Some(on_message.as_ref().unchecked_ref()));
        worker.set_onerror(Some(on_error.as_ref().unchecked_ref()));
        *self.worker.borrow_mut() = Some(Running {
            worker: worker.clone(),
            start,
            ready: false,
            crashed: false,
            _on_message: on_message,
            _on_error: on_error,
        });
        for event in missed.iter() {
            let _ = worker.dispatch_event(event.unchecked_ref());
        }
    }

    fn stop(&self) {
        if let Some(running) = self.worker.borrow_mut().take() {
            code::set_cluster(None);
            running.worker.set_onmessage(None);
            running.worker.set_onerror(None);
            running.worker.terminate();
            // One of its closures may be running now, so drop them later.
            wasm_bindgen_futures::spawn_local(async move { drop(running) });
        }
    }

    fn receive(&self, bytes: &[u8]) {
        match decode::<FromWorker>(bytes) {
            Some(FromWorker::Ready { build }) if *build == *BUILD => {
                let Some(start) = self.worker.borrow_mut().as_mut().map(|running| {
                    running.ready = true;
                    running.start.clone()
                }) else {
                    return;
                };
                self.send(&ToWorker::Start { store: self.store.clone(), start: start.clone() });
                if start == Start::WithoutCluster {
                    self.deliver(Msg::WorkerState(WorkerState::KeepsCrashing));
                }
            }
            // The worker is from another build, whose message format may differ.
            Some(FromWorker::Ready { .. }) | None => {
                self.stop();
                self.deliver(Msg::WorkerState(WorkerState::Outdated));
            }
            Some(FromWorker::Opened) => {
                code::set_cluster(self.worker.borrow().as_ref().map(|running| &running.worker));
                self.deliver(Msg::FromWorker(FromWorker::Opened));
            }
            Some(FromWorker::Crashed { trace }) => self.handle_crash(trace),
            Some(FromWorker::Exported { name, bytes }) => browser::download(&name, &bytes),
            Some(FromWorker::StoreDeleted) => {
                self.deliver(Msg::FromWorker(FromWorker::StoreDeleted));
                let start = self.worker.borrow().as_ref().map(|running| running.start.clone());
                self.restart(start.filter(|start| *start != Start::WithoutCluster).unwrap_or(Start::Stored));
            }
            Some(message) => self.deliver(Msg::FromWorker(message)),
        }
    }

    /// The worker threw an error, or its script could not be loaded.
    fn handle_error(&self, why: &str) {
        let Some((ready, crashed)) = self.worker.borrow().as_ref().map(|running| (running.ready, running.crashed))
        else {
            return;
        };
        if ready && !crashed {
            self.handle_crash(why.into());
        } else if !ready {
            self.stop();
            self.deliver(Msg::WorkerState(WorkerState::NotLoaded));
        }
    }

    fn handle_crash(&self, trace: Rc<str>) {
        let Some(start) = self.worker.borrow_mut().as_mut().map(|running| {
            running.crashed = true;
            running.start.clone()
        }) else {
            return;
        };
        self.deliver(Msg::FromWorker(FromWorker::Crashed { trace }));
        self.restarts.set(self.restarts.get() + 1);
        match start {
            Start::WithoutCluster => {
                self.stop();
                self.deliver(Msg::WorkerState(WorkerState::NotLoaded));
            }
            _ if self.restarts.get() > MAX_RESTARTS => self.spawn(Start::WithoutCluster),
            _ => self.spawn(start),
        }
    }

    /// Queues a message for the page, after those that the worker has already sent.
    pub fn deliver(&self, message: Msg) {
        (self.on_message.borrow())(message);
    }

    fn take_id(&self) -> u32 {
        self.next_id.replace(self.next_id.get().wrapping_add(1))
    }
}

/// Returns the worker that `first_worker.js` has started, and its events so far. `None` if it was taken before.
fn take_first_worker() -> Option<(Worker, Array)> {
    let first = Reflect::get(&js_sys::global(), &"firstWorker".into()).ok()?;
    let _ = Reflect::delete_property(&js_sys::global(), &"firstWorker".into());
    let worker = Reflect::get(&first, &"worker".into()).ok()?.dyn_into().ok()?;
    let events = Reflect::get(&first, &"events".into()).ok()?.dyn_into().ok()?;
    Some((worker, events))
}
