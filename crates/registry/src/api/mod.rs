//! The REST API. A handler reads the catalog, and lists the records that its response depends on.
//!
//! Clients probe for newer features, so unknown paths get the status 404, and unknown parameters are ignored.

mod deletion;
mod queries;
mod registration;
mod settings;

use percent_encoding::percent_decode_str;
use serde::Serialize;
use serde_json::{Value, json};
use shore_app::{Host, HttpRequest, HttpResponse};

use crate::Rejection;
use crate::catalog::{Catalog, Setting};
use crate::records::{Change, Version};

pub(crate) fn serve(catalog: &Catalog, request: &HttpRequest) -> Served {
    let (path, query) = request.path.split_once('?').unwrap_or((&request.path, ""));
    let segments: Vec<String> = path.trim_start_matches('/').split_terminator('/').map(decode).collect();
    let segments: Vec<&str> = segments.iter().map(String::as_str).collect();
    let mut call = Call { catalog, query, body: &request.body, changes: Vec::new(), rejection: None };
    match call.route(&request.method, &segments) {
        Ok(response) => Served { response, changes: call.changes, rejection: None },
        Err(error) => Served { response: error.into(), changes: Vec::new(), rejection: call.rejection },
    }
}

/// Serves `/v1/metadata`, which needs no catalog.
pub(crate) fn serve_metadata(request: &HttpRequest, host: &dyn Host) -> Option<HttpResponse> {
    let body = match (request.method.as_str(), request.path.strip_prefix("/v1/metadata/")?) {
        ("GET", "id") => {
            let kafka = host.cluster_id()?.to_string();
            let clusters = json!({ "kafka-cluster": kafka, "schema-registry-cluster": crate::NAME });
            json!({ "scope": { "path": [], "clusters": clusters }, "id": "" })
        }
        ("GET", "version") => json!({ "version": env!("CARGO_PKG_VERSION"), "commitId": "kafka-shore" }),
        ("GET", "deployment") => json!({ "attributes": [] }),
        _ => return None,
    };
    Some(HttpResponse::json(&body))
}

pub(crate) struct Served {
    pub response: HttpResponse,
    /// The records to write before the response is sent.
    pub changes: Vec<Change>,
    pub rejection: Option<Rejection>,
}

struct Call<'a> {
    catalog: &'a Catalog,
    query: &'a str,
    body: &'a [u8],
    changes: Vec<Change>,
    rejection: Option<Rejection>,
}

/// The first three digits of the code are the HTTP status.
#[derive(Serialize)]
pub(crate) struct ApiError {
    error_code: u16,
    message: String,
}

type Outcome<T = HttpResponse> = Result<T, ApiError>;

impl<'a> Call<'a> {
    fn route(&mut self, method: &str, path: &[&str]) -> Outcome {
        match (method, path) {
            _ if path.iter().any(|segment| segment.is_empty() || segment.contains(char::REPLACEMENT_CHARACTER)) => {
                Err(ApiError::new(404, "A part of the path is empty, or is not UTF-8. Check the name of the subject."))
            }
            ("GET" | "POST", []) => ok(&json!({})),
            ("GET", ["contexts"]) => ok(&["."]),
            ("GET", ["schemas"]) => self.list_schemas(),
            ("GET", ["schemas", "types"]) => ok(&["JSON", "PROTOBUF", "AVRO"]),
            ("GET", ["schemas", "guids", guid]) => self.get_schema(self.find_guid(guid)?),
            ("GET", ["schemas", "ids", id]) => self.get_schema(self.find_id(id)?),
            ("GET", ["schemas", "ids", id, "schema"]) => self.get_text(self.find_id(id)?),
            ("GET", ["schemas", "ids", id, "subjects"]) => self.list_subjects_of(id),
            ("GET", ["schemas", "ids", id, "versions"]) => self.list_versions_of(id),
            ("GET", ["subjects"]) => self.list_subjects(),
            ("POST", ["subjects", subject]) => self.look_up(subject),
            ("DELETE", ["subjects", subject]) => self.delete_subject(subject),
            ("GET", ["subjects", subject, "versions"]) => self.list_versions(subject),
            ("POST", ["subjects", subject, "versions"]) => self.register(subject),
            ("GET", ["subjects", subject, "versions", number]) => self.get_version(self.find_visible(subject, number)?),
            ("DELETE", ["subjects", subject, "versions", number]) => self.delete_version(subject, number),
            ("GET", ["subjects", subject, "versions", number, "schema"]) => {
                self.get_text(self.find_visible(subject, number)?)
            }
            ("GET", ["subjects", subject, "versions", number, "referencedby"]) => self.list_referrers(subject, number),
            ("POST", ["compatibility", "subjects", subject, "versions"]) => self.test_compatibility(subject, None),
            ("POST", ["compatibility", "subjects", subject, "versions", number]) => {
                self.test_compatibility(subject, Some(number))
            }
            (_, ["config"] | ["config", _]) => self.serve_setting(method, Setting::Compatibility, path.get(1).copied()),
            (_, ["mode"] | ["mode", _]) => self.serve_setting(method, Setting::Mode, path.get(1).copied()),
            (_, ["subjects"] | ["subjects", _] | ["subjects", _, "versions"] | ["subjects", _, "versions", _]) => Err(
                ApiError::new(405, format!("{method} is not allowed here. Try GET or POST /subjects/NAME/versions.")),
            ),
            _ => Err(ApiError::new(404, format!("There is no {method} /{}. Try GET /subjects.", path.join("/")))),
        }
    }

    fn parameter(&self, name: &str) -> Option<String> {
        let value = self.query.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))?;
        Some(decode(&value.replace('+', " ")))
    }

    fn has_flag(&self, name: &str) -> bool {
        self.parameter(name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    fn json_body(&self) -> Outcome<Value> {
        let object = serde_json::from_slice(self.body).map(Value::Object);
        object.map_err(|error| ApiError::new(400, format!("The body must be a JSON object: {error}")))
    }

    /// The versions of a subject, oldest first. There is at least one.
    fn find_subject(&self, subject: &str, includes_deleted: bool) -> Outcome<Vec<&'a Version>> {
        let versions = self.catalog.versions_of(subject).filter(|version| includes_deleted || !version.deleted);
        let versions: Vec<_> = versions.collect();
        if versions.is_empty() {
            return Err(ApiError::new(40401, format!("Subject '{subject}' not found.")));
        }
        Ok(versions)
    }

    fn find_version(&self, subject: &str, number: &str, includes_deleted: bool) -> Outcome<&'a Version> {
        let wanted = parse_version(number)?;
        let versions = self.find_subject(subject, includes_deleted)?;
        let found = versions.into_iter().rfind(|version| wanted.is_none_or(|wanted| wanted == version.version));
        found.ok_or_else(|| ApiError::new(40402, format!("Version {number} not found.")))
    }

    fn find_visible(&self, subject: &str, number: &str) -> Outcome<&'a Version> {
        self.find_version(subject, number, self.has_flag("deleted"))
    }

    fn check_capacity(&self) -> Outcome<()> {
        const MAX_MIB: usize = 64;
        if self.catalog.size_in_bytes() > MAX_MIB << 20 {
            let message = format!("The registry is full ({MAX_MIB} MiB). Delete some subjects permanently.");
            return Err(ApiError::new(42205, message));
        }
        Ok(())
    }

    /// A request is served in one step, during which the brokers wait.
    fn check_workload(&self, versions: &[&Version], advice: &str) -> Outcome<()> {
        const MAX_MIB: usize = 4;
        // Even a tiny schema can import built-in files.
        const MIN_BYTES: usize = 2_000;
        let mut bytes = 0;
        for version in versions {
            bytes += self.catalog.size_with_imports(version).max(MIN_BYTES);
            if bytes > MAX_MIB << 20 {
                return Err(ApiError::new(
                    42205,
                    format!(
                        "The request needs more than {MAX_MIB} MiB of schemas and references, or too many versions. {advice}"
                    ),
                ));
            }
        }
        Ok(())
    }

    fn check_writable(&self, subject: Option<&str>) -> Outcome<()> {
        if self.catalog.effective(Setting::Mode, subject) == "READONLY" {
            return Err(ApiError::new(42205, "The mode is READONLY. Change it with PUT /mode or PUT /mode/SUBJECT."));
        }
        Ok(())
    }
}

impl ApiError {
    pub fn new(error_code: u16, message: impl Into<String>) -> Self {
        Self { error_code, message: message.into() }
    }

    fn invalid_schema(reason: impl Into<String>) -> Self {
        Self::new(42201, format!("Invalid schema: {:.1000}", reason.into()))
    }
}

impl From<ApiError> for HttpResponse {
    fn from(error: ApiError) -> Self {
        let status = if error.error_code < 1_000 { error.error_code } else { error.error_code / 100 };
        Self { status, ..Self::json(&error) }
    }
}

fn ok(value: &impl Serialize) -> Outcome {
    Ok(HttpResponse::json(value))
}

/// Returns `None` for the latest version.
fn parse_version(text: &str) -> Outcome<Option<i32>> {
    match (text, text.parse()) {
        ("latest" | "-1", _) => Ok(None),
        (_, Ok(number @ 1..)) => Ok(Some(number)),
        // The tests of clients compare this message.
        _ => Err(ApiError::new(
            42202,
            format!(
                "The specified version '{text}' is not a valid version id. \
                 Allowed values are between [1, 2^31-1] and the string \"latest\""
            ),
        )),
    }
}

fn check_subject_name(subject: &str) -> Outcome<()> {
    if subject.len() > 1_000 || subject.contains(char::is_control) {
        return Err(ApiError::new(42208, "A subject can have at most 1000 bytes, and no control characters."));
    }
    if subject.starts_with(":.") {
        return Err(ApiError::new(42208, "Contexts are not supported. Leave out the prefix ':.CONTEXT:'."));
    }
    Ok(())
}

/// Refuses features that we lack, because the client would rely on them.
fn check_unsupported(body: &Value, fields: &[&str]) -> Outcome<()> {
    match fields.iter().find(|field| !is_blank(&body[field])) {
        Some(field) => Err(ApiError::new(42205, format!("This registry does not support '{field}'. Leave it out."))),
        None => Ok(()),
    }
}

fn is_blank(value: &Value) -> bool {
    match value {
        Value::Object(fields) => fields.values().all(is_blank),
        Value::Array(items) => items.is_empty(),
        _ => value.is_null(),
    }
}

fn decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}
