//! Exchanges the worker's messages with the broker that serves the page. `crates/live/src/pages.rs` is the other side.

use std::cell::{Cell, RefCell};
use std::rc::{Rc, Weak};

use gloo::timers::future::TimeoutFuture;
use js_sys::{Math, Uint8Array};
use shore_page_model::protocol::{FromWorker, ToWorker};
use shore_page_model::state::{Msg, WorkerState};
use shore_view::message::{Details, LiveRequest, LiveResponse, ToBroker, decode, encode};
use wasm_bindgen::prelude::*;

use super::clock;
use crate::ui::browser;
use crate::ui::worker_link::WorkerLink;

const NO_RESPONSE: &str = "The broker did not respond. It may have executed the command.";
const TOO_LARGE: &str = "This is too large for one request, so nothing was sent. Send less, or use a Kafka client.";
const RETRY_MILLIS: u32 = 1_000;

/// How often a pause checks whether the visitor has done something.
const TICK_MILLIS: u32 = 25;

#[derive(Default)]
pub struct BrokerLink {
    /// For the next request.
    queue: RefCell<Vec<ToBroker>>,
    wants_frame: Cell<bool>,
    pub is_frozen: Cell<bool>,
}

impl BrokerLink {
    pub fn send(&self, message: &ToWorker) {
        match message {
            ToWorker::RequestFrame => self.wants_frame.set(true),
            _ => self.queue.borrow_mut().extend(message.clone().for_broker()),
        }
    }

    /// Sends one request after the other, for as long as the page exists.
    pub async fn run(self: Rc<Self>, page: Weak<WorkerLink>) {
        let mut session = new_session();
        loop {
            let mut messages = self.queue.take();
            if !self.is_frozen.get() && self.wants_frame.take() {
                messages.push(ToBroker::RequestFrame);
            }
            let request = LiveRequest { session, messages };
            let result = post(&request).await;
            let Some(link) = page.upgrade() else { return };
            match result {
                Ok(response) => {
                    for message in response.messages {
                        deliver(&link, message.into());
                    }
                    drop(link);
                    self.pause(response.pause_millis).await;
                }
                Err(Failure::TooLarge) => {
                    fail_commands(&link, &request.messages, TOO_LARGE);
                    // The broker has read nothing, so the session is intact.
                    self.wants_frame.set(self.wants_frame.get() || request.messages.contains(&ToBroker::RequestFrame));
                }
                Err(failure) => {
                    let is_refused = failure == Failure::Refused;
                    // A lost delta would leave the screen wrong for ever.
                    session = new_session();
                    fail_commands(&link, &request.messages, NO_RESPONSE);
                    link.deliver(Msg::WorkerState(WorkerState::Disconnected { is_refused }));
                    drop(link);
                    TimeoutFuture::new(RETRY_MILLIS).await;
                }
            }
        }
    }

    /// A command ends the pause. Most queries are repetitions, so they wait unless a pause is long.
    async fn pause(&self, millis: u32) {
        const QUERY_DELAY_MILLIS: f64 = 100.0;
        let start = browser::now_millis();
        loop {
            TimeoutFuture::new(TICK_MILLIS).await;
            let elapsed = browser::now_millis() - start;
            let is_urgent = |message: &ToBroker| command_id(message).is_some() || elapsed >= QUERY_DELAY_MILLIS;
            if elapsed >= f64::from(millis) || self.queue.borrow().iter().any(is_urgent) {
                return;
            }
        }
    }
}

fn deliver(link: &WorkerLink, message: FromWorker) {
    match message {
        FromWorker::Exported { name, bytes } => return browser::download(&name, &bytes),
        FromWorker::Delta(ref delta) => {
            clock::synchronize(delta.clock);
            if let Some(live) = &delta.live {
                super::BOOTSTRAP.set(Some(live.address.bootstrap.clone()));
            }
        }
        _ => {}
    }
    link.deliver(Msg::FromWorker(message));
}

/// Also ends the queries, because components wait for their results.
fn fail_commands(link: &WorkerLink, messages: &[ToBroker], reason: &str) {
    for message in messages {
        if let ToBroker::Query { id, .. } = *message {
            let details = Box::new(Details::Unavailable { reason: reason.into() });
            link.deliver(Msg::FromWorker(FromWorker::Details { id, details }));
        }
        let Some(id) = command_id(message) else { continue };
        let result = Err(reason.into());
        link.deliver(Msg::FromWorker(FromWorker::CommandResult { id, result }));
    }
}

fn command_id(message: &ToBroker) -> Option<u32> {
    if let ToBroker::Act { id, .. } | ToBroker::Dismiss { id, .. } = message { Some(*id) } else { None }
}

#[derive(Clone, Copy, PartialEq)]
enum Failure {
    NoResponse,
    /// The broker has another token or another version.
    Refused,
    TooLarge,
}

async fn post(request: &LiveRequest) -> Result<LiveResponse, Failure> {
    let body = post_to_broker(Uint8Array::from(encode(request).as_slice())).await.map_err(|_| Failure::NoResponse)?;
    let body = body.as_string().ok_or(if body.is_null() { Failure::Refused } else { Failure::TooLarge })?;
    decode(&browser::from_base64(&body)).ok_or(Failure::NoResponse)
}

fn new_session() -> u64 {
    (Math::random() * 2_f64.powi(53)) as u64
}

#[wasm_bindgen]
extern "C" {
    /// Defined in `www/live.js`.
    #[wasm_bindgen(js_name = postToBroker, catch)]
    async fn post_to_broker(body: Uint8Array) -> Result<JsValue, JsValue>;
}
