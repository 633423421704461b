//! HTTP requests and responses between applications.

use bytes::Bytes;
use serde::Serialize;

/// A request whose body has arrived completely.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpRequest {
    pub method: String,
    /// With the query.
    pub path: String,
    pub headers: Vec<(String, String)>,
    pub body: Bytes,
}

/// The body is JSON, except for the text of a Protobuf schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpResponse {
    pub status: u16,
    pub body: String,
}

/// Identifies an HTTP request that an endpoint serves. The host chooses it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RequestId(pub u64);

impl HttpRequest {
    /// The name and the port in the `Host` header.
    pub fn address(&self) -> (&str, Option<u16>) {
        let host = self.header("Host").unwrap_or_default();
        match host.rsplit_once(':') {
            Some((name, port)) => (name, port.parse().ok()),
            None => (host, None),
        }
    }

    /// Replaces the `Host` header, so that the client of a host's port cannot choose another service.
    pub fn address_to(&mut self, service: &str) {
        self.headers.retain(|(name, _)| !name.eq_ignore_ascii_case("Host"));
        self.headers.push(("Host".to_owned(), service.to_owned()));
    }

    /// The trimmed value of the first header with this name, in upper or lower case.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value.trim())
    }
}

impl HttpResponse {
    /// A response whose body has the fields `error` and `status`.
    pub fn error(status: u16, message: &str) -> Self {
        Self { status, body: serde_json::json!({ "error": message, "status": status }).to_string() }
    }

    /// A response with the status 200 and `value` as its body.
    pub fn json(value: &impl Serialize) -> Self {
        Self { status: 200, body: serde_json::to_string(value).expect("plain data can always be encoded") }
    }

    /// The response to a successful request that returns no data.
    pub fn success() -> Self {
        Self { status: 200, body: r#"{"result":"Success","error":"","status":200}"#.to_owned() }
    }

    /// The status line and the headers of HTTP/1.1.
    pub fn head(&self) -> String {
        let reason = match self.status {
            200 => "OK",
            201 => "Created",
            202 => "Accepted",
            204 => "No Content",
            401 => "Unauthorized\r\nWWW-Authenticate: Basic realm=\"kafka-shore\"",
            403 => "Forbidden",
            404 => "Not Found",
            405 => "Method Not Allowed",
            409 => "Conflict",
            413 => "Content Too Large",
            415 => "Unsupported Media Type",
            422 => "Unprocessable Entity",
            431 => "Request Header Fields Too Large",
            400..500 => "Bad Request",
            500 => "Internal Server Error",
            _ => "Service Unavailable",
        };
        format!(
            "HTTP/1.1 {} {reason}\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n",
            self.status,
            self.body.len()
        )
    }
}
