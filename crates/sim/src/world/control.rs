//! The paths of the HTTP port with which a test in any language controls the cluster.

use shore_app::{HttpRequest, HttpResponse};

use super::catalogue::find_service;
use super::{REST_PROXY, World};
use crate::{Action, ParseActionError, WorldOutput};

impl World {
    /// Serves a request of the HTTP port. [`WorldOutput::Http`] has the response, with the same number.
    pub fn request_http(&mut self, number: u32, request: HttpRequest) {
        // Only the port of the REST proxy has a password, so only that port may control the cluster.
        let may_control = !self.has_uplink() && find_service(self, &request) == Some(REST_PROXY);
        if !(may_control && self.serve_control_request(number, &request)) {
            self.engine.request_http(number, request);
        }
    }

    /// Returns the next output for the host: one of the engine, or else the response to a `POST /actions`.
    pub fn poll(&mut self) -> Option<WorldOutput> {
        self.engine.poll().or_else(|| self.take_control_response())
    }

    /// Serves `POST /actions` and `GET /rules`. Returns false for other paths.
    fn serve_control_request(&mut self, number: u32, request: &HttpRequest) -> bool {
        let response = match (request.method.as_str(), request.path.as_str()) {
            ("POST", "/actions") => match parse_action(&request.body) {
                Ok(action) => {
                    let ticket = self.act_and_track(action);
                    self.control_requests.push((number, ticket));
                    return true;
                }
                Err(error) => HttpResponse::error(400, &error),
            },
            ("GET", "/rules") => HttpResponse::json(&self.rules()),
            (_, "/actions" | "/rules") => HttpResponse::error(405, "Use POST /actions, or GET /rules."),
            _ => return false,
        };
        self.respond_http(number, response);
        true
    }

    /// Removes the first request whose action is done, and returns its response.
    fn take_control_response(&mut self) -> Option<WorldOutput> {
        for (index, &(number, ticket)) in self.control_requests.iter().enumerate() {
            let Some(result) = self.engine.take_action_result(ticket) else { continue };
            self.control_requests.remove(index);
            let response = match result {
                Ok(()) => HttpResponse::success(),
                Err(error) => HttpResponse::error(400, &error.0),
            };
            return Some(WorldOutput::Http { number, response });
        }
        None
    }
}

fn parse_action(body: &[u8]) -> Result<Action, String> {
    let text = str::from_utf8(body).ok().map(str::trim).filter(|text| text.lines().count() == 1);
    let text = text.ok_or("The body must be one line with an action, such as: kill-node node=2")?;
    text.parse().map_err(|error: ParseActionError| error.message)
}
