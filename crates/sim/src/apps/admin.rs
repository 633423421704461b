//! The cluster's admin client.

use std::collections::VecDeque;

use shore_app::{ActionId, ActorEvent, ActorState, Application, ClientId, HttpRequest, HttpResponse, Output};
use shore_base::{Instant, SmallMap};
use shore_client::{Admin, AdminEvent, AnyCall, CallId, CallOptions, ClientConfig, ClientError, Input, Response};
use shore_registry::requests;
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;

#[derive(Clone)]
pub(crate) struct AdminApp {
    pub admin: Admin,
    /// The action that started each pending call, and its success message.
    pending_actions: SmallMap<CallId, (ActionId, String)>,
    /// The same for HTTP requests, by their numbers.
    pending_requests: SmallMap<u32, (ActionId, String)>,
    outputs: VecDeque<Output>,
}

impl AdminApp {
    pub fn new(client: ClientConfig) -> Self {
        Self {
            admin: Admin::new(client),
            pending_actions: SmallMap::new(),
            pending_requests: SmallMap::new(),
            outputs: VecDeque::new(),
        }
    }

    /// The action is done when all calls have succeeded, or one has failed.
    pub fn call(&mut self, now: Instant, calls: Vec<AnyCall>, action: ActionId, success_message: &str) {
        for call in calls {
            let id = self.admin.call(now, call, CallOptions::default());
            self.pending_actions.insert(id, (action, success_message.to_owned()));
        }
    }

    /// Returns the outcome of the call's action, unless that action has failed before or waits for other calls.
    fn finish_call(&mut self, AdminEvent { call, result }: AdminEvent) -> Option<ActorEvent> {
        let (action, success_message) = self.pending_actions.remove(&call)?;
        let error = find_error(result);
        if error.is_none() && self.pending_actions.values().any(|(other, _)| *other == action) {
            return None;
        }
        self.pending_actions.retain(|_, (other, _)| *other != action);
        Some(ActorEvent::Done { action, result: error.map_or(Ok(success_message), Err) })
    }

    pub fn send_http(&mut self, request: HttpRequest, action: ActionId, success_message: String) {
        let number = action.0 as u32;
        self.pending_requests.insert(number, (action, success_message));
        self.outputs.push_back(Output::HttpRequest(number, request));
    }
}

impl Application for AdminApp {
    fn handle(&mut self, now: Instant, _: ClientId, input: Input) {
        self.admin.handle(now, input);
    }

    fn wake(&mut self, now: Instant) {
        self.admin.handle(now, Input::Wake);
    }

    fn handle_http_response(&mut self, number: u32, response: &HttpResponse) {
        let Some((action, success_message)) = self.pending_requests.remove(&number) else { return };
        let result = requests::find_error(response).map_or(Ok(success_message), Err);
        self.outputs.push_back(Output::Event(ActorEvent::Done { action, result }));
    }

    fn poll(&mut self) -> Option<Output> {
        if let Some(output) = self.outputs.pop_front() {
            return Some(output);
        }
        loop {
            let output = match self.admin.poll()?.split_event() {
                Ok(event) => self.finish_call(event).map(shore_client::Output::Event),
                Err(output) => Some(output),
            };
            if let Some(output) = output {
                return Some(Output::of_client(ClientId::MAIN, output));
            }
        }
    }

    fn next_wake(&self) -> Option<(Instant, &'static str)> {
        self.admin.next_wake()
    }

    fn state(&self) -> ActorState {
        ActorState::Admin { pending_calls: self.admin.pending_calls() as u64 + self.pending_requests.len() as u64 }
    }
}

/// Returns the error of a failed call.
fn find_error(result: Result<Response, ClientError>) -> Option<String> {
    let response = match result {
        Ok(response) => response,
        Err(error) => return Some(error.to_string()),
    };
    let is_commit = response.api == ApiKey::OffsetCommit;
    if is_commit && response.outcomes.is_empty() {
        return Some("the topic has no partition with a leader".to_owned());
    }
    let error = response.first_error()?;
    if is_commit && error.code == ErrorCode::UnknownMemberId.code() {
        return Some("the group has members; remove them first".to_owned());
    }
    let name = ErrorCode::from_code(error.code).map_or("UNKNOWN", ErrorCode::name);
    Some(error.message.as_ref().map_or(name.to_owned(), |message| format!("{name}: {message}")))
}
