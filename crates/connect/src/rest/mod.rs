//! The REST API.
//!
//! Most reads are served from memory at once. All other requests run one at a time, between two syncs of the storage:
//! they see all earlier writes, and the next request sees theirs. A follower forwards writes to the leader.

mod connectors;
mod offsets;
mod plugins;

use std::collections::VecDeque;

use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use shore_app::{HttpRequest, HttpResponse, Output, RequestId};
use shore_base::{Duration, Instant};
use shore_client::{AdminEvent, AnyCall, CallId, Response, calls};
use shore_wire::messages::MetadataResponse;

use crate::data::{Value, object};
use crate::worker::{CALL_OPTIONS, Leader, SyncTicket, Target};
use crate::{Config, VERSION, Worker};

const TIMEOUT: Duration = Duration::from_secs(90);
/// A config must fit into a record, and each of its names into a string of Kafka's protocol.
const MAX_BODY_BYTES: usize = 30_000;

/// The method, the path with `*` for each parameter, what the request needs, and its handler.
const ROUTES: [(&str, &str, Needs, Handler); 25] = [
    ("GET", "", Needs::Sync, |_, _| Ok(Reply::Call(vec![calls::metadata(Some(&[])).into()], describe_worker))),
    ("GET", "health", Needs::Memory, |_, _| ok(object! { "status": "healthy", "message": HEALTHY })),
    ("GET", "connector-plugins", Needs::Memory, plugins::list),
    ("GET", "connector-plugins/*/config", Needs::Memory, plugins::describe),
    ("PUT", "connector-plugins/*/config/validate", Needs::Memory, plugins::validate),
    ("GET", "connectors", Needs::Memory, connectors::list),
    ("POST", "connectors", Needs::Leader, connectors::create),
    ("GET", "connectors/*", Needs::Memory, connectors::get),
    ("DELETE", "connectors/*", Needs::Leader, connectors::delete),
    ("GET", "connectors/*/config", Needs::Memory, connectors::get_config),
    ("PUT", "connectors/*/config", Needs::Leader, connectors::put_config),
    ("PATCH", "connectors/*/config", Needs::Leader, connectors::patch_config),
    ("GET", "connectors/*/status", Needs::Memory, connectors::get_status),
    ("GET", "connectors/*/tasks", Needs::Memory, connectors::list_tasks),
    ("GET", "connectors/*/tasks/*/status", Needs::Memory, connectors::get_task_status),
    ("POST", "connectors/*/tasks/*/restart", Needs::Group, connectors::restart_task),
    ("POST", "connectors/*/restart", Needs::Leader, connectors::restart),
    ("PUT", "connectors/*/pause", Needs::Sync, |worker, call| connectors::set_target(worker, call, Target::Paused)),
    ("PUT", "connectors/*/resume", Needs::Sync, |worker, call| connectors::set_target(worker, call, Target::Running)),
    ("PUT", "connectors/*/stop", Needs::Leader, |worker, call| connectors::set_target(worker, call, Target::Stopped)),
    ("GET", "connectors/*/topics", Needs::Memory, connectors::list_topics),
    ("PUT", "connectors/*/topics/reset", Needs::Sync, connectors::reset_topics),
    ("GET", "connectors/*/offsets", Needs::Sync, offsets::get),
    ("PATCH", "connectors/*/offsets", Needs::Leader, offsets::alter),
    ("DELETE", "connectors/*/offsets", Needs::Leader, offsets::reset),
];
const HEALTHY: &str = "Worker has completed startup and is ready to handle requests.";

/// Each level includes those before it.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Needs {
    Memory,
    Sync,
    /// No rebalance is under way, and no task is stopping.
    Group,
    Leader,
}

type Handler = fn(&mut Worker, &Call) -> Handled;
type Handled = Result<Reply, HttpResponse>;

enum Reply {
    Done(HttpResponse),
    /// The worker with this id has to serve the request.
    Forward(String),
    /// Requests to Kafka, and the function that turns their responses into the HTTP response.
    Call(Vec<AnyCall>, Finish),
}

type Finish = fn(Vec<Response>) -> HttpResponse;

/// A request with its route.
#[derive(Clone)]
struct Call {
    request: HttpRequest,
    parameters: Vec<String>,
    needs: Needs,
    handler: Handler,
}

/// The requests without a response, oldest first.
#[derive(Clone, Default)]
pub(crate) struct Requests {
    waiting: VecDeque<Waiting>,
}

#[derive(Clone)]
struct Waiting {
    id: RequestId,
    deadline: Instant,
    step: Step,
}

#[derive(Clone)]
enum Step {
    New(Call),
    Syncing(Call, SyncTicket),
    Forwarded(u32),
    Calling { calls: Vec<CallId>, responses: Vec<Response>, finish: Finish },
    Executed(HttpResponse),
    Responding(HttpResponse, SyncTicket),
}

impl Worker {
    pub(crate) fn serve_requests(&mut self) {
        let mut is_busy = false;
        for Waiting { id, deadline, step } in core::mem::take(&mut self.requests.waiting) {
            let response = match self.continue_request(step, is_busy) {
                Step::Responding(response, ticket) if self.storage.is_synced(ticket) => response,
                _ if deadline <= self.clock.now => {
                    let reason = self.problem().unwrap_or("the brokers or the leader do not respond");
                    error(500, format!("Request timed out, but may still take effect: {reason}"))
                }
                step => {
                    // Two workers can forward requests to each other.
                    is_busy |= !matches!(step, Step::Forwarded(_));
                    self.requests.waiting.push_back(Waiting { id, deadline, step });
                    continue;
                }
            };
            self.outputs.push_back(Output::HttpResponse(id, response));
        }
    }

    fn continue_request(&mut self, step: Step, is_busy: bool) -> Step {
        let has_group = |call: &Call| call.needs < Needs::Group || self.is_settled();
        match step {
            _ if !self.storage.is_loaded() => step,
            Step::New(call) if call.needs == Needs::Memory => self.execute(&call),
            Step::New(call) if !is_busy && has_group(&call) => Step::Syncing(call, self.storage.sync()),
            Step::Syncing(call, _) if !has_group(&call) => Step::New(call),
            Step::Syncing(call, ticket) if self.storage.is_synced(ticket) => self.execute(&call),
            Step::Executed(response) => Step::Responding(response, self.storage.sync()),
            _ => step,
        }
    }

    fn execute(&mut self, call: &Call) -> Step {
        let reply = match self.leader() {
            Leader::Other(leader) if call.needs == Needs::Leader => Ok(Reply::Forward(leader.to_owned())),
            _ => (call.handler)(self, call),
        };
        match reply {
            Ok(Reply::Done(response)) if call.needs > Needs::Memory => Step::Responding(response, self.storage.sync()),
            Ok(Reply::Done(response)) | Err(response) => Step::respond(response),
            Ok(Reply::Forward(_)) if call.has_query("forward=false") => Step::respond(error(
                409,
                "Cannot complete request because of a conflicting operation (e.g. worker rebalance)",
            )),
            Ok(Reply::Forward(worker)) => {
                let mut request = call.request.clone();
                request.address_to(&worker);
                request.path += if request.path.contains('?') { "&forward=false" } else { "?forward=false" };
                Step::Forwarded(self.send_http(request))
            }
            Ok(Reply::Call(calls, finish)) => {
                let admin = self.clients.admin(self.admin);
                let calls = calls.into_iter().map(|call| admin.call(self.clock.now, call, CALL_OPTIONS)).collect();
                Step::Calling { calls, responses: Vec::new(), finish }
            }
        }
    }
}

impl Requests {
    pub fn add(&mut self, id: RequestId, request: HttpRequest, now: Instant) {
        let step = Call::route(request).map_or_else(Step::respond, Step::New);
        self.waiting.push_back(Waiting { id, deadline: now + TIMEOUT, step });
    }

    /// Responds with 403 to the requests that have had no effect yet.
    pub fn refuse_waiting(&mut self, reason: &str) {
        for Waiting { step, .. } in &mut self.waiting {
            if matches!(step, Step::New(_) | Step::Syncing(..)) {
                *step = Step::respond(error(403, reason));
            }
        }
    }

    pub fn deadline(&self) -> Option<Instant> {
        Some(self.waiting.front()?.deadline)
    }

    pub fn handle_http_response(&mut self, number: u32, response: &HttpResponse) {
        for Waiting { step, .. } in &mut self.waiting {
            if matches!(step, Step::Forwarded(awaited) if *awaited == number) {
                *step = Step::Executed(response.clone());
            }
        }
    }

    pub fn handle_admin_event(&mut self, event: AdminEvent) {
        for Waiting { step, .. } in &mut self.waiting {
            let Step::Calling { calls, responses, finish } = step else { continue };
            match &event.result {
                _ if !calls.contains(&event.call) => {}
                Ok(response) => {
                    responses.push(response.clone());
                    if responses.len() == calls.len() {
                        *step = Step::respond(finish(core::mem::take(responses)));
                    }
                }
                Err(reason) => *step = Step::respond(error(500, format!("A request to Kafka has failed: {reason}"))),
            }
        }
    }
}

impl Step {
    fn respond(response: HttpResponse) -> Self {
        Self::Responding(response, SyncTicket::default())
    }
}

impl Call {
    fn route(request: HttpRequest) -> Result<Self, HttpResponse> {
        if request.body.len() + request.path.len() > MAX_BODY_BYTES {
            return Err(error(400, format!("A request can have at most {MAX_BODY_BYTES} bytes here")));
        }
        let path = request.path.split('?').next().unwrap_or_default().trim_matches('/');
        let mut routes = ROUTES.iter().filter_map(|route| Some((route, match_path(route.1, path)?))).peekable();
        routes.peek().ok_or_else(|| error(404, "HTTP 404 Not Found"))?;
        let found = routes.find(|((method, ..), _)| *method == request.method);
        let (&(_, _, needs, handler), parameters) = found.ok_or_else(|| error(405, "HTTP 405 Method Not Allowed"))?;
        Ok(Self { request, parameters, needs, handler })
    }

    /// The name of the connector or the plugin.
    fn name(&self) -> &str {
        &self.parameters[0]
    }

    fn has_query(&self, pair: &str) -> bool {
        self.request.path.split(['?', '&']).skip(1).any(|given| given == pair)
    }

    fn body(&self) -> Result<Value, HttpResponse> {
        Value::parse(&self.request.body).map_err(|reason| error(400, format!("The body is not valid JSON: {reason}")))
    }
}

/// Returns the parameters.
fn match_path(pattern: &str, path: &str) -> Option<Vec<String>> {
    let mut segments = path.split('/');
    let mut parameters = Vec::new();
    for expected in pattern.split('/') {
        match segments.next()? {
            segment if expected == "*" => parameters.push(percent_decode_str(segment).decode_utf8_lossy().into_owned()),
            segment if segment == expected => {}
            _ => return None,
        }
    }
    segments.next().is_none().then_some(parameters)
}

/// Applies a JSON object to a config. Null removes a key.
fn merge_config(config: Config, json: &Value) -> Result<Config, HttpResponse> {
    shore_app::json::merge_json(config, json).map_err(|reason| error(400, reason.0))
}

fn describe_worker(mut responses: Vec<Response>) -> HttpResponse {
    let cluster = responses.remove(0).into_message::<MetadataResponse>().cluster_id;
    HttpResponse::json(&object! { "version": VERSION, "commit": "kafka-shore", "kafka_cluster_id": cluster.as_deref() })
}

fn ok(body: impl Into<Value>) -> Handled {
    respond(200, body.into())
}

/// A null body is left out.
fn respond(status: u16, body: Value) -> Handled {
    Ok(Reply::Done(HttpResponse { status, body: body.non_null().map(Value::to_json).unwrap_or_default() }))
}

fn error(status: u16, message: impl Into<Value>) -> HttpResponse {
    HttpResponse { status, body: object! { "error_code": u32::from(status), "message": message }.to_json() }
}

/// A request without a body to `/connectors/NAME`, followed by `suffix`.
pub fn request(method: &str, connector: &str, suffix: &str) -> HttpRequest {
    const ESCAPED: &percent_encoding::AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
    let path = format!("/connectors/{}{suffix}", utf8_percent_encode(connector, ESCAPED));
    HttpRequest { method: method.to_owned(), path, headers: Vec::new(), body: Default::default() }
}

/// The request that creates or changes a connector.
pub fn put_config_request(connector: &str, config: &Config) -> HttpRequest {
    let body = serde_json::to_vec_pretty(config).expect("all keys are strings");
    HttpRequest { body: body.into(), ..request("PUT", connector, "/config") }
}
