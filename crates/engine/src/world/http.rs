//! Carries HTTP requests to the applications that have an endpoint, and their responses back. Each request has its
//! own connection, over the link between its sender and the service.

use shore_app::{HttpRequest, HttpResponse, RequestId};
use shore_base::SmallMap;

use super::{Engine, WorldOutput};
use crate::action::HttpEffect;
use crate::actor::{Actor, ActorId};
use crate::event::EventKind;
use crate::links::{Endpoint, Route, connects};
use crate::queue::Pending;
use crate::remote::{Arrival, ProgramId};

/// Limits the requests that wait on slow or cut links. A service limits those that it has received.
const MAX_EXCHANGES: usize = 2_000;

#[derive(Clone, Default)]
pub(super) struct Http {
    exchanges: SmallMap<RequestId, Exchange>,
    last_id: u64,
}

/// A request whose sender has no response yet.
#[derive(Clone)]
struct Exchange {
    sender: Sender,
    /// The sender's number for the request.
    number: u32,
    service: ActorId,
    phase: Phase,
    /// The sender has given up. A request that is already on the link still arrives.
    is_cancelled: bool,
}

#[derive(Clone)]
enum Phase {
    Requesting(HttpRequest),
    /// A rule holds the request back.
    Delayed(HttpRequest),
    Serving,
    Responding(HttpResponse),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sender {
    /// A client of the host's HTTP port.
    Host,
    App(ActorId),
    Program(ProgramId),
}

impl Engine {
    /// Serves a request of the HTTP port. [`WorldOutput::Http`] has the response, with the same number.
    pub fn request_http(&mut self, number: u32, request: HttpRequest) {
        if let Some(uplink) = &mut self.uplink {
            uplink.report_http(number, request);
            return;
        }
        self.send_http(Sender::Host, number, request);
    }

    /// Responds to a request that the caller serves in place of [`Self::request_http`].
    pub fn respond_http(&mut self, number: u32, response: HttpResponse) {
        self.outputs.push_back(WorldOutput::Http { number, response });
    }

    /// The applications that have an HTTP endpoint: the built-in ones, and then the others, oldest first.
    pub fn services(&self) -> impl Iterator<Item = (ActorId, &Actor)> {
        self.actors.built_in().chain(self.actors.iter()).filter(|(_, actor)| actor.http_port().is_some())
    }

    /// Cancels a request whose client has disconnected. The host still gets a response for it.
    pub fn cancel_http(&mut self, number: u32) {
        self.cancel_requests(Sender::Host, Some(number));
    }

    pub(crate) fn send_http(&mut self, sender: Sender, number: u32, request: HttpRequest) {
        self.http.last_id += 1;
        let id = RequestId(self.http.last_id);
        let service = if self.http.exchanges.len() < MAX_EXCHANGES {
            self.catalogue.find_service(self, &request)
        } else {
            Err(HttpResponse::error(429, "Too many requests are pending; try again later."))
        };
        match service {
            Ok(service) => {
                let phase = Phase::Requesting(request);
                self.http.exchanges.insert(id, Exchange { sender, number, service, phase, is_cancelled: false });
                self.transmit(id);
            }
            Err(response) => self.respond_to(sender, number, response),
        }
    }

    pub(super) fn send_http_response(&mut self, id: RequestId, response: HttpResponse) {
        let Some(exchange) = self.http.exchanges.get_mut(&id) else { return };
        exchange.phase = Phase::Responding(response);
        if self.links.count_response(exchange.route()) {
            self.break_exchange(id);
        } else {
            self.transmit(id);
        }
    }

    /// Sends the request or the response of an exchange over its link.
    fn transmit(&mut self, id: RequestId) {
        let exchange = &self.http.exchanges[&id];
        // Like Kafka requests from outside, the host's HTTP messages bypass the link until a link fault or a rule.
        if exchange.sender == Sender::Host && !self.links.has_had_faults {
            return self.deliver_http(id);
        }
        let (sender, service) = exchange.route();
        let route = if matches!(exchange.phase, Phase::Requesting(_)) { (sender, service) } else { (service, sender) };
        self.links.send_unordered(&mut self.queue, self.now, route, Pending::Http(id), self.recorder.cause);
    }

    /// Delivers the request or the response of an exchange, unless its connection has broken.
    pub(super) fn deliver_http(&mut self, id: RequestId) {
        let Some(exchange) = self.http.exchanges.get_mut(&id) else { return };
        let service = exchange.service;
        match core::mem::replace(&mut exchange.phase, Phase::Serving) {
            Phase::Requesting(request) => match self.find_http_hit(service, &request) {
                None => self.pass_to_service(id, &request),
                Some(HttpEffect::Status(status)) => self.send_http_response(id, injected_error(status)),
                Some(HttpEffect::Delay(delay)) => {
                    self.http.exchanges.entry(id).and_modify(|exchange| exchange.phase = Phase::Delayed(request));
                    self.queue.push(self.now + delay, Pending::Http(id), self.recorder.cause);
                }
            },
            Phase::Delayed(request) => self.pass_to_service(id, &request),
            Phase::Serving => {}
            Phase::Responding(response) => self.finish_exchange(id, response),
        }
    }

    fn pass_to_service(&mut self, id: RequestId, request: &HttpRequest) {
        let Exchange { service, is_cancelled, .. } = self.http.exchanges[&id];
        self.with_context(service, |app, context| app.serve_http(context, id, request));
        if is_cancelled {
            self.cancel_in_service(service, id);
        } else {
            self.drive_actor(service);
        }
    }

    fn finish_exchange(&mut self, id: RequestId, response: HttpResponse) {
        if let Some(Exchange { sender, number, .. }) = self.http.exchanges.remove(&id) {
            self.respond_to(sender, number, response);
        }
    }

    fn respond_to(&mut self, sender: Sender, number: u32, response: HttpResponse) {
        match sender {
            Sender::Host => self.respond_http(number, response),
            Sender::App(actor) => {
                if let Some(running) = self.actors.running_mut(actor) {
                    running.app.handle_http_response(number, &response);
                }
                self.drive_actor(actor);
            }
            Sender::Program(program) => {
                let arrival = Arrival::Http { status: response.status, body: response.body };
                self.recorder.add(self.now, || EventKind::Arrived { program, client: number, arrival });
            }
        }
    }

    /// Cancels one request of a sender, or all of them. Otherwise a waiting `consume` would take records that nobody
    /// receives.
    pub(crate) fn cancel_requests(&mut self, sender: Sender, number: Option<u32>) {
        let is_cancelled =
            |exchange: &Exchange| exchange.sender == sender && number.is_none_or(|number| number == exchange.number);
        for id in self.http.find(is_cancelled) {
            let Some(exchange) = self.http.exchanges.get_mut(&id) else { continue };
            exchange.is_cancelled = true;
            let service = exchange.service;
            let (from, to) = exchange.route();
            // The host keeps a connection until it has a response, so the response must not wait for a link to heal.
            if self.links.is_cut((from, to)) || self.links.is_cut((to, from)) {
                self.break_exchange(id);
            } else {
                self.cancel_in_service(service, id);
            }
        }
    }

    fn cancel_in_service(&mut self, service: ActorId, id: RequestId) {
        if let Some(running) = self.actors.running_mut(service) {
            running.app.cancel_http(id);
        }
        self.drive_actor(service);
    }

    /// Fails the exchanges between two endpoints. Without `other`, fails all exchanges of `one`.
    pub(crate) fn break_http_connections(&mut self, one: Endpoint, other: Option<Endpoint>) {
        for id in self.http.find(|exchange| connects(exchange.route(), one, other)) {
            self.break_exchange(id);
        }
    }

    fn break_exchange(&mut self, id: RequestId) {
        let Some(service) = self.http.exchanges.get(&id).map(|exchange| exchange.service) else { return };
        self.finish_exchange(id, HttpResponse::error(503, "The connection broke. The request may have been executed."));
        self.cancel_in_service(service, id);
    }
}

/// Has the fields that the clients of the registry and those of the REST proxy read.
fn injected_error(status: u16) -> HttpResponse {
    const TEXT: &str = "A fault rule has failed this request.";
    HttpResponse { status, body: format!(r#"{{"error_code":{status},"message":"{TEXT}","error":"{TEXT}"}}"#) }
}

impl Http {
    fn find(&self, is_match: impl Fn(&Exchange) -> bool) -> Vec<RequestId> {
        self.exchanges.iter().filter(|(_, exchange)| is_match(exchange)).map(|(id, _)| *id).collect()
    }
}

impl Exchange {
    /// The route of the request.
    fn route(&self) -> Route {
        let from = match self.sender {
            Sender::App(actor) => Endpoint::Actor(actor),
            Sender::Host | Sender::Program(_) => Endpoint::External,
        };
        (from, Endpoint::Actor(self.service))
    }
}
