//! The requests that change a subject, for clients without a cache.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};
use shore_app::{HttpRequest, HttpResponse};
use shore_schema::Format;

/// Adds a version to a subject.
pub fn register(subject: &str, format: Format, schema: &str) -> HttpRequest {
    build(crate::NAME, "POST", format!("/subjects/{}/versions", escape(subject)), schema_body(format, schema))
}

/// Sets the compatibility level of a subject.
pub fn set_compatibility(subject: &str, level: &str) -> HttpRequest {
    build(crate::NAME, "PUT", format!("/config/{}", escape(subject)), json!({ "compatibility": level }).to_string())
}

/// The message of a failed request, from the registry or from the connection to it.
pub fn find_error(response: &HttpResponse) -> Option<String> {
    let body: Value = serde_json::from_str(&response.body).unwrap_or_default();
    let message = body["message"].as_str().or(body["error"].as_str()).unwrap_or(&response.body);
    (response.status >= 300).then(|| message.to_owned())
}

pub(crate) fn build(address: &str, method: &str, path: String, body: String) -> HttpRequest {
    let headers = vec![("Host".to_owned(), address.to_owned())];
    HttpRequest { method: method.to_owned(), path, headers, body: body.into() }
}

pub(crate) fn schema_body(format: Format, schema: &str) -> String {
    json!({ "schema": schema, "schemaType": format }).to_string()
}

pub(crate) fn escape(subject: &str) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
    utf8_percent_encode(subject, ESCAPED).to_string()
}
