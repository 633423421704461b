//! The summary of a request and its response, for the request list and the animation.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_wire::api::ApiKey;

use super::KeyHues;
use crate::text;

/// A request and its response.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exchange {
    /// Increases in the order in which the requests were sent.
    pub id: u64,
    pub sent_micros: u64,
    /// The broker that receives the request.
    pub broker: i32,
    /// The sender: its client id, the name of a program's client, or `node N`.
    pub client: Rc<str>,
    /// The sender is a broker or a controller, not a client.
    pub is_from_node: bool,
    pub api_key: i16,
    pub version: i16,
    /// The correlation id.
    pub correlation: i32,
    pub request_bytes: u32,
    pub response: Option<Response>,
    /// Why no response is expected any more.
    pub no_response: Option<NoResponse>,
    /// A short summary: partitions, a group or a topic.
    pub summary: Rc<str>,
    /// The size of the records in the request or the response.
    pub record_bytes: u32,
    /// The colours of the records' keys.
    pub hues: KeyHues,
}

impl Exchange {
    /// The latency, or why there is none.
    pub fn latency_text(&self) -> String {
        let reason = match (&self.response, self.no_response) {
            (Some(response), _) => return text::duration(response.micros),
            (None, None) => "in flight",
            (None, Some(NoResponse::NoAcks)) => "no response: acks=0",
            (None, Some(NoResponse::RequestLost)) => "request lost",
            (None, Some(NoResponse::ResponseLost)) => "response lost",
            (None, Some(NoResponse::ConnectionClosed)) => "connection closed",
        };
        reason.to_owned()
    }

    /// Whether this is a heartbeat or a fetch without records, and nothing went wrong.
    pub fn is_routine(&self) -> bool {
        let is_normal = self.response.as_ref().map_or(self.no_response.is_none(), |response| response.error.is_none());
        let api = ApiKey::from_key(self.api_key);
        is_normal
            && self.record_bytes == 0
            && matches!(api, Some(ApiKey::Fetch | ApiKey::Heartbeat | ApiKey::BrokerHeartbeat))
    }
}

/// Why a request has no response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NoResponse {
    /// A broker does not respond to a Produce request with `acks=0`.
    NoAcks,
    /// The connection ended before the request arrived.
    RequestLost,
    /// The connection broke after the request had arrived.
    ResponseLost,
    /// One side closed the connection after the request had arrived.
    ConnectionClosed,
}

/// A response that has reached its client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Response {
    /// The latency, as the client sees it.
    pub micros: u64,
    /// The size of the frame.
    pub bytes: u32,
    /// The name of the first error code.
    pub error: Option<Rc<str>>,
}
