//! Requests to the controller's listener, and where their responses go.

use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::ConnId;
use shore_wire::api::ApiKey;
use shore_wire::codec::{DecodeError, Reader, Writer};
use shore_wire::error::ErrorCode;
use shore_wire::frame::{self, Frame};
use shore_wire::messages::{
    AllocateProducerIdsResponse, AlterPartitionResponse, AssignReplicasToDirsResponse, BrokerHeartbeatResponse,
    BrokerRegistrationResponse, EnvelopeRequest, EnvelopeResponse, KafkaResponse, StrBytes,
};
use shore_wire::security::Principal;

use crate::connection::End;
use crate::controller::apis;
use crate::request::RequestId;
use crate::security::Session;
use crate::security::acls::Acls;
use crate::security::authorizer::{Access, Authorizer, Operation, Resource};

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
    pub conn: ConnId,
    pub client_id: StrBytes,
    /// The client. For a forwarded request, it has the principal and the host from the envelope.
    pub session: Arc<Session>,
    /// The broker that has forwarded the request.
    forwarder: Option<Arc<Session>>,
}

impl Received {
    /// Whether a broker has sent the request on behalf of a client.
    pub fn is_forwarded(&self) -> bool {
        self.forwarder.is_some()
    }

    /// Reads the header of a request, and takes a forwarded request out of its envelope. On failure, returns the error
    /// response or the reason to close the connection.
    pub fn read(request: RequestId, conn: ConnId, session: &Arc<Session>, frame: &Bytes) -> Result<Self, End> {
        let close = |error: DecodeError| End::Close(error.to_string());
        let (api, client_id, body, reply_to) = read_header(request, frame, None).map_err(close)?;
        if api != ApiKey::Envelope {
            return Ok(Self { api, body, reply_to, conn, client_id, session: session.clone(), forwarder: None });
        }
        let ReplyTo { version, correlation_id, .. } = reply_to;
        let contents: EnvelopeRequest = frame::decode_request(body, version).map_err(close)?;
        let envelope = Envelope { version, correlation_id };
        let principal = contents.request_principal.and_then(|bytes| decode_principal(&bytes).ok());
        let principal = principal.ok_or_else(|| envelope.refuse(ErrorCode::PrincipalDeserializationFailure))?;
        let host = decode_host(&contents.client_host_address);
        let host = host.ok_or_else(|| envelope.refuse(ErrorCode::InvalidRequest))?.to_string().into();
        let (api, client_id, body, reply_to) = read_header(request, &contents.request_data, Some(envelope))
            .map_err(|_| envelope.refuse(ErrorCode::UnsupportedVersion))?;
        if NEVER_FORWARDED.contains(&api) {
            return Err(envelope.refuse(ErrorCode::InvalidRequest));
        }
        let client = Session { principal, host, ..Session::clone(session) };
        Ok(Self { api, body, reply_to, conn, client_id, session: Arc::new(client), forwarder: Some(session.clone()) })
    }

    /// Checks the sender of an envelope, and then what the whole request needs. Returns the access for the remaining
    /// checks, and the response if the request is denied.
    pub fn authorize(
        &self,
        authorizer: &Authorizer,
        acls: Option<&Arc<Acls>>,
    ) -> Result<(Access, Option<End>), DecodeError> {
        let to = self.reply_to;
        if let Some((forwarder, envelope)) = self.forwarder.as_ref().zip(to.envelope) {
            let mut access = authorizer.access(acls, forwarder, self.conn, ApiKey::Envelope);
            if let Err(error) = access.check(Operation::ClusterAction, Resource::CLUSTER) {
                return Ok((access, Some(envelope.refuse(error))));
            }
        }
        let api = apis::find(self.api).ok_or(DecodeError::UnknownApiKey(self.api.key()))?;
        let mut access = authorizer.access(acls, &self.session, self.conn, self.api);
        let denial = api.requirements.check(&mut access, to.version, to.correlation_id, &self.body)?;
        Ok((access, denial.map(|frame| End::Response(to.wrap(frame)))))
    }
}

fn read_header(
    request: RequestId,
    frame: &Bytes,
    envelope: Option<Envelope>,
) -> Result<(ApiKey, StrBytes, Bytes, ReplyTo), DecodeError> {
    let (head, body) = frame::decode_request_head(frame)?;
    let api = ApiKey::from_key(head.api_key).ok_or(DecodeError::UnknownApiKey(head.api_key))?;
    let reply_to = ReplyTo { request, version: head.api_version, correlation_id: head.correlation_id, envelope };
    Ok((api, head.client_id.unwrap_or_default(), body, reply_to))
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
pub(crate) fn envelope(request: Bytes, client: &Session) -> EnvelopeRequest {
    let mut envelope = EnvelopeRequest::default();
    envelope.request_data = request;
    envelope.request_principal = Some(encode_principal(&client.principal));
    envelope.client_host_address = match client.host.trim_start_matches('/').parse() {
        Ok(IpAddr::V6(address)) => Bytes::copy_from_slice(&address.octets()),
        Ok(IpAddr::V4(address)) => Bytes::copy_from_slice(&address.octets()),
        Err(_) => Bytes::from_static(&[127, 0, 0, 1]),
    };
    envelope
}

fn decode_host(address: &[u8]) -> Option<IpAddr> {
    <[u8; 4]>::try_from(address).map(IpAddr::from).or_else(|_| <[u8; 16]>::try_from(address).map(IpAddr::from)).ok()
}

const PRINCIPAL_VERSION: i16 = 0;

/// Kafka's default format.
fn encode_principal(principal: &Principal) -> Bytes {
    let mut writer = Writer::new();
    writer.i16(PRINCIPAL_VERSION);
    writer.compact_string(principal.kind());
    writer.compact_string(principal.name());
    // Whether the client has used a delegation token.
    writer.bool(false);
    writer.no_tagged_fields();
    writer.into_bytes()
}

fn decode_principal(bytes: &[u8]) -> Result<Principal, DecodeError> {
    let mut reader = Reader::new(bytes);
    let version = reader.i16()?;
    if version != PRINCIPAL_VERSION {
        return Err(DecodeError::Invalid { what: "version of a principal", value: version.into() });
    }
    let principal = Principal::new(reader.compact_string()?, reader.compact_string()?);
    reader.bool()?;
    reader.skip_tagged_fields()?;
    Ok(principal)
}
