//! The paths of the HTTP port with which a test in any language controls the cluster.

use serde_json::Value;
use shore_app::external::HOME;
use shore_app::external::database::{Datum, Outcome, Session, SqlError};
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
        self.engine.poll().or_else(|| self.poll_second()).or_else(|| self.take_control_response())
    }

    /// Runs a `SELECT` in the model database. Returns an object for each row.
    pub fn query(&self, select: &str) -> Result<Value, SqlError> {
        let mut copy = self.external().stores.database.clone();
        let outcome = Session::default().execute(&mut copy, select.trim_end().trim_end_matches(';'), self.wall())?;
        let Outcome::Rows(columns, rows) = outcome else {
            return Err("a query must be a SELECT; the action `sql` changes the database".into());
        };
        let to_object = |row: &Vec<Datum>| Value::from_iter(columns.iter().zip(row.iter().map(to_json)));
        Ok(rows.iter().map(to_object).collect())
    }

    /// The text of each model file by its path, and of each object by its URL.
    pub fn external_files(&self) -> Value {
        let home = format!("{HOME}/");
        let mut texts = serde_json::Map::new();
        for (path, bytes) in &self.external().files.by_path {
            texts.insert(path.strip_prefix(&home).unwrap_or(path).to_owned(), String::from_utf8_lossy(bytes).into());
        }
        for (path, object) in self.external().stores.objects.list("") {
            texts.insert(format!("s3://{path}"), String::from_utf8_lossy(&object.content).into());
        }
        texts.into()
    }

    /// Returns false for the paths of the REST proxy.
    fn serve_control_request(&mut self, number: u32, request: &HttpRequest) -> bool {
        let response = match (request.method.as_str(), request.path.as_str()) {
            (_, "/actions" | "/rules" | "/query" | "/files") if self.has_authorizer() => {
                HttpResponse::error(403, "This path would bypass the cluster's ACLs. Use the option --actions instead.")
            }
            ("POST", "/actions") => match parse_action(&request.body) {
                Ok(action) => {
                    let ticket = self.act_and_track(action);
                    self.control_requests.push((number, ticket));
                    return true;
                }
                Err(error) => HttpResponse::error(400, &error),
            },
            ("GET", "/rules") => HttpResponse::json(&self.rules()),
            ("POST", "/query") => match self.query(&String::from_utf8_lossy(&request.body)) {
                Ok(rows) => HttpResponse::json(&rows),
                Err(error) => HttpResponse::error(400, &error.to_string()),
            },
            ("GET", "/files") => HttpResponse::json(&self.external_files()),
            (_, "/actions" | "/rules" | "/query" | "/files") => {
                HttpResponse::error(405, "Use POST /actions, GET /rules, POST /query or GET /files.")
            }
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

fn to_json(datum: &Datum) -> Value {
    match datum {
        Datum::Null => Value::Null,
        Datum::Boolean(value) => (*value).into(),
        Datum::Integer(value) => (*value).into(),
        Datum::Float(value) => (*value).into(),
        Datum::Numeric(_) | Datum::Text(_) | Datum::Time(..) => datum.to_string().into(),
    }
}

fn parse_action(body: &[u8]) -> Result<Action, String> {
    let text = str::from_utf8(body).ok().map(str::trim).filter(|text| text.lines().count() == 1);
    let text = text.ok_or("The body must be one line with an action, such as: kill-node node=2")?;
    text.parse().map_err(|error: ParseActionError| error.message)
}
