//! Requests to the controller's listener, and where their responses go.

use std::net::IpAddr;

use bytes::Bytes;
use shore_wire::api::ApiKey;
use shore_wire::codec::{DecodeError, Writer};
use shore_wire::error::ErrorCode;
use shore_wire::frame::{self, Frame};
use shore_wire::messages::{
    AllocateProducerIdsResponse, AlterPartitionResponse, AssignReplicasToDirsResponse, BrokerHeartbeatResponse,
    BrokerRegistrationResponse, EnvelopeRequest, EnvelopeResponse, KafkaResponse,
};

use crate::connection::End;
use crate::request::RequestId;

/// Where the response of a request goes, and in which version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ReplyTo {
    pub request: RequestId,
    pub version: i16,
    pub correlation_id: i32,
    /// Set if a broker has forwarded the request of a client. The response then returns in an envelope too.
    envelope: Option<Envelope>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Envelope {
    version: i16,
    correlation_id: i32,
}

/// A request to the controller's listener.
#[derive(Clone, Debug)]
pub(crate) struct Received {
    pub api: ApiKey,
    pub body: Bytes,
    pub reply_to: ReplyTo,
}

impl Received {
    /// Reads the header of a request, and takes a forwarded request out of its envelope. On failure, returns the error
    /// response or the reason to close the connection.
    pub fn read(request: RequestId, frame: &Bytes) -> Result<Self, End> {
        let close = |error: DecodeError| End::Close(error.to_string());
        let outer = Self::read_header(request, frame, None).map_err(close)?;
        if outer.api != ApiKey::Envelope {
            return Ok(outer);
        }
        let ReplyTo { version, correlation_id, .. } = outer.reply_to;
        let contents: EnvelopeRequest = frame::decode_request(outer.body, version).map_err(close)?;
        let envelope = Envelope { version, correlation_id };
        match Self::read_header(request, &contents.request_data, Some(envelope)) {
            _ if contents.request_principal.is_none() => Err(ErrorCode::PrincipalDeserializationFailure),
            _ if ![4, 16].contains(&contents.client_host_address.len()) => Err(ErrorCode::InvalidRequest),
            Ok(inner) if NEVER_FORWARDED.contains(&inner.api) => Err(ErrorCode::InvalidRequest),
            inner => inner.map_err(|_| ErrorCode::UnsupportedVersion),
        }
        .map_err(|error| envelope.refuse(error))
    }

    fn read_header(request: RequestId, frame: &Bytes, envelope: Option<Envelope>) -> Result<Self, DecodeError> {
        let (head, body) = frame::decode_request_head(frame)?;
        let api = ApiKey::from_key(head.api_key).ok_or(DecodeError::UnknownApiKey(head.api_key))?;
        let version = head.api_version;
        let correlation_id = head.correlation_id;
        Ok(Self { api, body, reply_to: ReplyTo { request, version, correlation_id, envelope } })
    }
}

/// The controller APIs that nodes call directly, never on behalf of a client.
const NEVER_FORWARDED: &[ApiKey] = &[
    ApiKey::Fetch,
    ApiKey::ApiVersions,
    ApiKey::Vote,
    ApiKey::BeginQuorumEpoch,
    ApiKey::EndQuorumEpoch,
    ApiKey::AlterPartition,
    ApiKey::Envelope,
    ApiKey::FetchSnapshot,
    ApiKey::DescribeCluster,
    ApiKey::BrokerRegistration,
    ApiKey::BrokerHeartbeat,
];

impl ReplyTo {
    /// Encodes a response. A response that does not fit its version is a bug.
    pub fn frame<M: KafkaResponse>(self, response: &M) -> Frame {
        let frame = frame::encode_response(self.correlation_id, self.version, response)
            .unwrap_or_else(|error| panic!("a controller's response: {error}"));
        self.wrap(frame)
    }

    /// Puts a response into an envelope if its request came in one.
    pub fn wrap(self, response: Frame) -> Frame {
        let Some(envelope) = self.envelope else { return response };
        let mut contents = EnvelopeResponse::default();
        contents.response_data = Some(response.body());
        envelope.frame(&contents)
    }

    /// Ends a request that cannot be decoded. If a broker forwarded it, the connection stays open: after a disconnect,
    /// the broker would retry the request and block the requests of other clients.
    pub fn refuse_unreadable(self, error: &DecodeError) -> End {
        match self.envelope {
            Some(envelope) => envelope.refuse(ErrorCode::UnsupportedVersion),
            None => End::Close(error.to_string()),
        }
    }

    /// Rejects a forwarded request, or a broker's own request, with NOT_CONTROLLER. Other requests close the
    /// connection.
    pub fn refuse(self, api: ApiKey) -> End {
        macro_rules! refusal {
            ($Response:ty) => {{
                let mut refusal = <$Response>::default();
                refusal.error_code = ErrorCode::NotController.code();
                refusal
            }};
        }
        if let Some(envelope) = self.envelope {
            return envelope.refuse(ErrorCode::NotController);
        }
        End::Response(match api {
            ApiKey::BrokerRegistration => self.frame(&refusal!(BrokerRegistrationResponse)),
            ApiKey::BrokerHeartbeat => self.frame(&refusal!(BrokerHeartbeatResponse)),
            ApiKey::AlterPartition => self.frame(&refusal!(AlterPartitionResponse)),
            ApiKey::AllocateProducerIds => self.frame(&refusal!(AllocateProducerIdsResponse)),
            ApiKey::AssignReplicasToDirs => self.frame(&refusal!(AssignReplicasToDirsResponse)),
            _ => return End::Close("this node does not lead the quorum".to_owned()),
        })
    }
}

impl Envelope {
    fn refuse(self, error: ErrorCode) -> End {
        let mut refusal = EnvelopeResponse::default();
        refusal.error_code = error.code();
        End::Response(self.frame(&refusal))
    }

    fn frame(self, response: &EnvelopeResponse) -> Frame {
        frame::encode_response(self.correlation_id, self.version, response).expect("an envelope has no invalid fields")
    }
}

/// Puts the request of a client into an envelope for the controller.
pub(crate) fn envelope(request: Bytes, client_host: &str) -> EnvelopeRequest {
    let mut envelope = EnvelopeRequest::default();
    envelope.request_data = request;
    envelope.request_principal = Some(anonymous());
    envelope.client_host_address = match client_host.trim_start_matches('/').parse() {
        Ok(IpAddr::V6(address)) => Bytes::copy_from_slice(&address.octets()),
        Ok(IpAddr::V4(address)) => Bytes::copy_from_slice(&address.octets()),
        Err(_) => Bytes::from_static(&[127, 0, 0, 1]),
    };
    envelope
}

/// The principal of clients without authentication, in Kafka's default format.
fn anonymous() -> Bytes {
    let mut principal = Writer::new();
    principal.i16(0);
    principal.compact_string("User");
    principal.compact_string("ANONYMOUS");
    principal.bool(false);
    principal.no_tagged_fields();
    principal.into_bytes()
}
