//! A request that a node serves: its id, its header and its outcome.

use std::sync::Arc;

use bytes::Bytes;
use shore_base::{ConnId, Instant};
use shore_wire::api::ApiKey;
use shore_wire::codec::DecodeError;
use shore_wire::frame::{self, Frame};
use shore_wire::messages::{KafkaRequest, KafkaResponse, StrBytes};

use crate::security::Session;

/// The id of a request. It is never used twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId(pub u64);

/// The header of a request, and its connection.
#[derive(Clone, Debug)]
pub(crate) struct RequestContext {
    pub id: RequestId,
    pub conn: ConnId,
    pub api: ApiKey,
    pub api_version: i16,
    pub correlation_id: i32,
    pub client_id: Option<StrBytes>,
    pub session: Arc<Session>,
    pub received_at: Instant,
    /// Whether the request has already waited for missing topics. It must not wait again.
    pub has_waited: bool,
    /// For the response of a Produce or ShareFetch request that has exceeded its quota when it arrived.
    pub throttle_ms: i32,
}

impl RequestContext {
    /// Encodes the response. A response that does not fit its version is a bug.
    pub fn encode_response<M: KafkaResponse>(&self, response: &M) -> Frame {
        frame::encode_response(self.correlation_id, self.api_version, response)
            .unwrap_or_else(|error| panic!("{} v{}: {error}", self.api, self.api_version))
    }

    pub fn client_id(&self) -> &str {
        self.client_id.as_ref().map_or("", |id| id.as_str())
    }

    /// Whether a Produce or Fetch request identifies topics by id. Earlier versions use names.
    pub fn has_topic_ids(&self) -> bool {
        self.api_version >= 13
    }

    pub fn decode<M: KafkaRequest>(&self, body: Bytes) -> Result<M, DecodeError> {
        frame::decode_request(body, self.api_version)
    }

    /// Decodes a copy of a request that will wait. Decoded strings are slices of their buffer. Without the copy, they
    /// would keep the whole frame in memory.
    pub fn decode_detached<M: KafkaRequest>(&self, body: &[u8]) -> Result<M, DecodeError> {
        self.decode(Bytes::copy_from_slice(body))
    }
}

/// The outcome of a request.
#[derive(Debug)]
pub(crate) enum Served {
    Response(Frame),
    /// The broker keeps the request and responds later.
    Parked,
    /// No response: a Produce request with acks=0.
    NoResponse,
    /// Close the connection for this reason.
    Close(String),
}
