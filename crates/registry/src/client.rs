//! A client of the registry's REST API, for serializers within an application.

use std::fmt;
use std::sync::Arc;
use std::task::{Poll, ready};

use serde::Deserialize;
use serde_json::Value;
use shore_app::{HttpRequest, HttpResponse};
use shore_base::SmallMap;
use shore_schema::{Format, Import, Schema};

use crate::catalog::MAX_IMPORTS;
use crate::records::Reference;
use crate::requests::{build, escape, schema_body};

/// Registers and fetches schemas, and caches them forever.
///
/// When a call is pending, the application sends the request of [`Self::next_request`], passes the response to
/// [`Self::handle_response`], and repeats the call. At most one request is in flight. An error is returned once, so the
/// next call is a retry. Backoff and timeouts are up to the application, which can pass in an error as the response.
#[derive(Clone)]
pub struct RegistryClient {
    address: String,
    format: Format,
    schemas: SmallMap<i32, Arc<Schema>>,
    responses: SmallMap<Call, Result<Arc<Body>, RegistryError>>,
    pending: Option<Call>,
    is_sent: bool,
}

/// Why a call has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegistryError {
    /// Whether the registry was unavailable, so that a retry can succeed.
    pub is_retriable: bool,
    /// Includes the registry's error code.
    pub message: String,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Call {
    path: String,
    /// The schema to post. Without one, the method is GET.
    schema: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Body {
    #[serde(default)]
    id: i32,
    schema: String,
    #[serde(default)]
    schema_type: Format,
    #[serde(default)]
    references: Vec<Reference>,
}

type Lookup<T> = Poll<Result<T, RegistryError>>;

impl RegistryClient {
    /// `url` is the value of `schema.registry.url`. Of a list, only the first URL is used.
    pub fn new(url: &str) -> Self {
        let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
        let address = rest.split(['/', ',']).next().unwrap_or_default().trim().to_owned();
        Self {
            address,
            format: Format::Avro,
            schemas: SmallMap::new(),
            responses: SmallMap::new(),
            pending: None,
            is_sent: false,
        }
    }

    /// Sets the format of the schemas to register, which is Avro otherwise.
    pub fn with_format(self, format: Format) -> Self {
        Self { format, ..self }
    }

    /// Registers a schema under a subject, and returns its id. Then [`Self::fetch`] needs no request for it.
    pub fn register(&mut self, subject: &str, schema: &str) -> Lookup<i32> {
        self.find_id(Call { path: format!("{}/versions", subject_path(subject)), schema: Some(schema.to_owned()) })
    }

    /// Like [`Self::register`], but fails unless the subject has the schema already.
    pub fn look_up(&mut self, subject: &str, schema: &str) -> Lookup<i32> {
        self.find_id(Call { path: subject_path(subject), schema: Some(schema.to_owned()) })
    }

    /// Returns the schema with this id, including its references.
    pub fn fetch(&mut self, id: i32) -> Lookup<Arc<Schema>> {
        if !self.schemas.contains_key(&id) {
            let body = ready!(self.call(Call::get_schema(id)))?;
            let mut found = Vec::new();
            ready!(self.fetch_references(&body, &mut Vec::new(), &mut found))?;
            let imports: Vec<_> = found.iter().map(|(name, body)| Import { name, text: &body.schema }).collect();
            let schema = Schema::parse(body.schema_type, &body.schema, &imports)
                .map_err(|reason| RegistryError::permanent(format!("schema {id} is invalid: {reason}")))?;
            self.schemas.insert(id, Arc::new(schema));
        }
        Poll::Ready(Ok(self.schemas[&id].clone()))
    }

    /// Returns each request once.
    pub fn next_request(&mut self) -> Option<HttpRequest> {
        let Call { path, schema } = self.pending.as_ref().filter(|_| !self.is_sent)?;
        self.is_sent = true;
        Some(match schema {
            Some(schema) => build(&self.address, "POST", path.clone(), schema_body(self.format, schema)),
            None => build(&self.address, "GET", path.clone(), String::new()),
        })
    }

    /// Handles the response to the last request.
    pub fn handle_response(&mut self, response: &HttpResponse) {
        let Some(call) = self.pending.take() else { return };
        self.is_sent = false;
        let body = serde_json::from_str(&response.body).ok().filter(|_| response.status == 200);
        self.responses.insert(call, body.ok_or_else(|| self.describe_error(response)));
    }

    fn find_id(&mut self, call: Call) -> Lookup<i32> {
        let body = ready!(self.call(call))?;
        let id = body.id;
        self.responses.insert(Call::get_schema(id), Ok(body));
        Poll::Ready(Ok(id))
    }

    /// Adds each reference after those that it uses.
    fn fetch_references(
        &mut self,
        body: &Body,
        names: &mut Vec<String>,
        found: &mut Vec<(String, Arc<Body>)>,
    ) -> Lookup<()> {
        for Reference { name, subject, version } in &body.references {
            // Beyond the limit, the parser reports the missing type.
            if names.contains(name) || names.len() == MAX_IMPORTS {
                continue;
            }
            names.push(name.clone());
            let path = format!("{}/versions/{version}?deleted=true", subject_path(subject));
            let imported = ready!(self.call(Call { path, schema: None }))?;
            ready!(self.fetch_references(&imported, names, found))?;
            found.push((name.clone(), imported));
        }
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, call: Call) -> Lookup<Arc<Body>> {
        let Some(result) = self.responses.get(&call).cloned() else {
            self.pending.get_or_insert(call);
            return Poll::Pending;
        };
        if result.is_err() {
            self.responses.remove(&call);
        }
        Poll::Ready(result)
    }

    fn describe_error(&self, response: &HttpResponse) -> RegistryError {
        let body: Value = serde_json::from_str(&response.body).unwrap_or_default();
        let is_retriable = matches!(response.status, 408 | 429 | 500..);
        let message = match (body["message"].as_str(), body["error"].as_str()) {
            (Some(message), _) => format!("{message} (error code {})", body["error_code"]),
            (None, Some(message)) if is_retriable => message.to_owned(),
            _ => format!("{} is not a schema registry; set schema.registry.url to {}", self.address, crate::URL),
        };
        RegistryError { is_retriable, message }
    }
}

impl Call {
    fn get_schema(id: i32) -> Self {
        Self { path: format!("/schemas/ids/{id}"), schema: None }
    }
}

impl RegistryError {
    /// An error that a retry does not fix.
    pub fn permanent(message: impl Into<String>) -> Self {
        Self { is_retriable: false, message: message.into() }
    }
}

impl fmt::Display for RegistryError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

fn subject_path(subject: &str) -> String {
    format!("/subjects/{}", escape(subject))
}
