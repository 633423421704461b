//! The paths of the HTTP port with which a test in any language controls the cluster.

use shore_app::{HttpRequest, HttpResponse};

use super::{World, WorldOutput};
use crate::action::{Action, ParseActionError};

impl World {
    /// Serves `POST /actions` and `GET /rules`. Returns false for other paths.
    pub(super) fn serve_control_request(&mut self, number: u32, request: &HttpRequest) -> bool {
        let response = match (request.method.as_str(), request.path.as_str()) {
            ("POST", "/actions") => match parse_action(&request.body) {
                Ok(action) => {
                    let ticket = self.act_and_track(action);
                    self.http.actions.push((number, ticket));
                    return true;
                }
                Err(error) => HttpResponse::error(400, &error),
            },
            ("GET", "/rules") => HttpResponse::json(&self.rules()),
            (_, "/actions" | "/rules") => HttpResponse::error(405, "Use POST /actions, or GET /rules."),
            _ => return false,
        };
        self.outputs.push_back(WorldOutput::Http { number, response });
        true
    }

    /// The response for an action that is done.
    pub(super) fn take_control_response(&mut self) -> Option<WorldOutput> {
        let (index, result) = (0..self.http.actions.len())
            .find_map(|index| Some((index, self.take_action_result(self.http.actions[index].1)?)))?;
        let response = result.map_or_else(|error| HttpResponse::error(400, &error), |()| HttpResponse::success());
        Some(WorldOutput::Http { number: self.http.actions.remove(index).0, response })
    }
}

fn parse_action(body: &[u8]) -> Result<Action, String> {
    let text = str::from_utf8(body).ok().map(str::trim).filter(|text| text.lines().count() == 1);
    let text = text.ok_or("The body must be one line with an action, such as: kill-node node=2")?;
    text.parse().map_err(|error: ParseActionError| error.message)
}
