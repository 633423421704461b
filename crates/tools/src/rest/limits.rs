//! The limits of an HTTP port. `shore serve` and the npm package both enforce these.

use core::time::Duration;

use shore_app::HttpResponse;

/// For the path and the headers together.
pub const MAX_HEAD_BYTES: usize = 16 << 10;
pub const MAX_BODY_BYTES: usize = 4 << 20;
pub const MAX_CONNECTIONS: usize = 256;
/// Without this limit, the connections of a port could buffer a gigabyte.
pub const MAX_LARGE_REQUESTS: usize = 32;
pub const LARGE_REQUEST_BYTES: usize = 512 << 10;
/// While more bytes of responses wait for slow clients, new requests are refused.
pub const MAX_UNSENT_BYTES: usize = 128 << 20;
/// How long a client may take to send a request, and to read a response.
pub const TIMEOUT: Duration = Duration::from_secs(30);

/// A limit that a request can exceed.
#[derive(Clone, Copy, Debug)]
pub enum Limit {
    Body,
    LargeRequests,
    UnsentBytes,
}

impl Limit {
    /// The response to a request that exceeds the limit.
    pub fn refusal(self) -> HttpResponse {
        match self {
            Self::Body => port_error(413, &format!("The body has more than {MAX_BODY_BYTES} bytes.")),
            Self::LargeRequests => port_error(503, "There are too many large requests. Send fewer at a time."),
            Self::UnsentBytes => port_error(503, "Other clients have not read their responses. Try again later."),
        }
    }
}

/// An error of the port itself. It has the fields that clients of the REST proxy read, and those that clients of the
/// registry and of Kafka Connect read.
pub fn port_error(status: u16, message: &str) -> HttpResponse {
    let body = serde_json::json!({ "error": message, "status": status, "message": message, "error_code": status });
    HttpResponse { status, body: body.to_string() }
}
