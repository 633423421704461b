//! The authentication of inbound connections. Every frame passes [`Authentication::check`] before it is served.
//!
//! On a listener with SASL, a client may send one ApiVersions request, then SaslHandshake, and then the messages of its
//! mechanism. They are bare frames after version 0 of the handshake, and SaslAuthenticate requests after version 1.

use std::sync::Arc;

use bytes::Bytes;
use shore_base::{Duration, Instant};
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{self, Frame, RequestHead};
use shore_wire::messages::{
    ApiVersionsResponse, KafkaResponse, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest,
    SaslHandshakeResponse,
};
use shore_wire::security::Principal;
use shore_wire::security::sasl::Mechanism;

use super::mechanisms::{Context, Exchange, Progress, Rejection};
use super::policy::ListenerPolicy;
use super::{Origin, Peer, Session, host_principal};
use crate::protocol::{MAX_API_VERSIONS_VERSION, has_valid_software_name, text};

/// How long a login may take. Apache Kafka waits until the connection is idle, which is ten minutes by default.
pub(crate) const LOGIN_TIMEOUT: Duration = Duration::from_secs(30);
const MIN_REAUTHENTICATION_INTERVAL: Duration = Duration::from_secs(1);
const MAX_HANDSHAKE_VERSION: i16 = 1;
const MAX_AUTHENTICATE_VERSION: i16 = 2;

/// The authentication state of one connection.
#[derive(Clone)]
pub(crate) struct Authentication {
    policy: Arc<ListenerPolicy>,
    origin: Origin,
    state: State,
    /// Until the first login, the principal is `User:ANONYMOUS`, and only ApiVersions is served.
    session: Arc<Session>,
    /// The mechanism of the first login, which a re-authentication has to use too.
    mechanism: Option<Mechanism>,
    expires_at: Option<Instant>,
    last_reauthentication: Option<Instant>,
}

/// Handshake -> Exchange -> Authenticated. A re-authentication returns to Exchange. Each state can lead to Failed.
#[derive(Clone)]
enum State {
    Handshake {
        may_ask_for_versions: bool,
    },
    Exchange {
        exchange: Box<Exchange>,
        has_headers: bool,
    },
    Authenticated,
    /// The next frame ends the connection.
    Failed(String),
}

/// What happens with a frame.
pub(crate) enum Verdict {
    /// The frame is a request for the broker or the controller.
    Serve(Arc<Session>),
    /// The login continues, or has succeeded.
    Respond(Frame),
    Fail(LoginFailure),
    /// The frame is not allowed now. The connection closes at once, for this reason.
    Close(String),
}

/// After `connection.failed.authentication.delay.ms`, the client gets the response, and the connection closes.
#[derive(Clone)]
pub(crate) struct LoginFailure {
    pub response: Option<Frame>,
    /// The name that the client has claimed.
    pub user: Option<String>,
    /// For the log, which may know more than the client. It never contains a password.
    pub reason: String,
}

impl Authentication {
    /// Begins the authentication of a new connection. Fails if the client's certificate is missing or has no principal.
    pub fn new(policy: Arc<ListenerPolicy>, peer: &Peer) -> Result<Self, String> {
        let is_host = peer.origin == Origin::Host;
        let principal = if is_host { host_principal() } else { policy.certificate_principal(peer)? };
        let needs_login = policy.protocol.has_sasl() && !is_host;
        let session = Session {
            principal,
            host: peer.host.as_str().into(),
            listener: policy.name.clone(),
            protocol: policy.protocol,
        };
        Ok(Self {
            policy,
            origin: peer.origin,
            state: if needs_login { State::Handshake { may_ask_for_versions: true } } else { State::Authenticated },
            session: Arc::new(session),
            mechanism: None,
            expires_at: None,
            last_reauthentication: None,
        })
    }

    pub fn session(&self) -> &Session {
        &self.session
    }

    pub fn failure_delay(&self) -> Duration {
        self.policy.failure_delay
    }

    /// Whether the connection has its principal. This stays true during a re-authentication.
    pub fn has_principal(&self) -> bool {
        self.mechanism.is_some() || matches!(self.state, State::Authenticated)
    }

    /// The session, unless the next frame may belong to a login. This is the path of nearly all requests.
    pub fn session_without_expiry(&self) -> Option<Arc<Session>> {
        (matches!(self.state, State::Authenticated) && self.expires_at.is_none()).then(|| self.session.clone())
    }

    pub fn check(&mut self, context: &mut Context<'_>, frame: &Bytes) -> Verdict {
        let max_bytes = self.policy.max_login_frame_bytes;
        let verdict = match self.state {
            State::Authenticated => self.check_authenticated(context, frame),
            State::Failed(ref reason) => fail(None, reason.clone()),
            _ if frame.len() > max_bytes => {
                fail(None, format!("a frame before the login exceeds {max_bytes} bytes (sasl.server.max.receive.size)"))
            }
            State::Handshake { may_ask_for_versions } => self.check_handshake(frame, may_ask_for_versions),
            State::Exchange { has_headers: true, .. } => self.check_authenticate(context, frame),
            State::Exchange { has_headers: false, .. } => match self.continue_exchange(context, frame) {
                Ok(reply) => Verdict::Respond(Frame::from_body(reply.message)),
                Err(rejection) => reject(None, rejection),
            },
        };
        if let Verdict::Fail(LoginFailure { reason, .. }) | Verdict::Close(reason) = &verdict {
            self.state = State::Failed(reason.clone());
        }
        verdict
    }

    fn check_authenticated(&mut self, context: &Context<'_>, frame: &Bytes) -> Verdict {
        let now = context.now;
        let Some(expires_at) = self.expires_at else { return Verdict::Serve(self.session.clone()) };
        let is_handshake = frame.starts_with(&ApiKey::SaslHandshake.key().to_be_bytes());
        let is_too_soon = self.last_reauthentication.is_some_and(|at| now < at + MIN_REAUTHENTICATION_INTERVAL);
        if is_handshake && !is_too_soon {
            self.last_reauthentication = Some(now);
            self.check_handshake(frame, false)
        } else if now > expires_at {
            Verdict::Close(format!("the session of {} has expired without a re-authentication", self.session.principal))
        } else {
            Verdict::Serve(self.session.clone())
        }
    }

    fn check_handshake(&mut self, frame: &Bytes, may_ask_for_versions: bool) -> Verdict {
        let (head, body) = match frame::decode_request_head(frame) {
            Ok(request) => request,
            Err(_) => return Verdict::Close("unreadable request before the SASL handshake".to_owned()),
        };
        match ApiKey::from_key(head.api_key) {
            Some(ApiKey::ApiVersions) if may_ask_for_versions => {
                // After an error, such as that for an unknown version, the client asks again.
                let is_valid = is_valid_api_versions_request(head.api_version, body);
                self.state = State::Handshake { may_ask_for_versions: !is_valid };
                Verdict::Serve(self.session.clone())
            }
            Some(ApiKey::SaslHandshake) if head.api_version <= MAX_HANDSHAKE_VERSION => {
                match frame::decode_request(body, head.api_version) {
                    Ok(request) => self.begin_exchange(&head, &request),
                    Err(_) => Verdict::Close("unreadable SaslHandshake request".to_owned()),
                }
            }
            api => Verdict::Close(format!(
                "{} arrived before the login; the client needs security.protocol={} for the listener {}",
                api.map_or("a request", ApiKey::name),
                self.policy.protocol,
                self.policy.name
            )),
        }
    }

    fn begin_exchange(&mut self, head: &RequestHead, request: &SaslHandshakeRequest) -> Verdict {
        let mut response = SaslHandshakeResponse::default();
        response.mechanisms = self.policy.mechanisms().map(|mechanism| text(mechanism.name())).collect();
        // The clients of the world may always try the passwords that their host has issued.
        let for_issued_passwords = (self.origin == Origin::World).then_some(Mechanism::Plain);
        let mut offered = self.policy.mechanisms().chain(for_issued_passwords);
        let Some(mechanism) = offered.find(|mechanism| mechanism.name() == request.mechanism.as_str()) else {
            response.error_code = ErrorCode::UnsupportedSaslMechanism.code();
            return fail(Some(encode(head, &response)), self.policy.unsupported_mechanism(&request.mechanism));
        };
        self.state = match self.mechanism.filter(|first| *first != mechanism) {
            Some(first) => State::Failed(format!("the client has changed its SASL mechanism from {}", first.name())),
            None => {
                let exchange = Box::new(Exchange::new(mechanism, self.origin));
                State::Exchange { exchange, has_headers: head.api_version >= 1 }
            }
        };
        Verdict::Respond(encode(head, &response))
    }

    fn check_authenticate(&mut self, context: &mut Context<'_>, frame: &Bytes) -> Verdict {
        let unreadable = || Verdict::Close("unreadable request during the SASL exchange".to_owned());
        let Ok((head, body)) = frame::decode_request_head(frame) else { return unreadable() };
        if head.api_key != ApiKey::SaslAuthenticate.key() || head.api_version > MAX_AUTHENTICATE_VERSION {
            return fail(illegal_state(&head), "another request arrived during the SASL exchange".to_owned());
        }
        let Ok(request) = frame::decode_request::<SaslAuthenticateRequest>(body, head.api_version) else {
            return unreadable();
        };
        let mut response = SaslAuthenticateResponse::default();
        match self.continue_exchange(context, &request.auth_bytes) {
            Ok(Reply { message, session_lifetime }) => {
                response.auth_bytes = message;
                if head.api_version >= 1 {
                    response.session_lifetime_ms = session_lifetime.map_or(0, |lifetime| lifetime.as_millis() as i64);
                }
                response.error_message = Some(text(""));
                Verdict::Respond(encode(&head, &response))
            }
            Err(rejection) => {
                response.error_code = ErrorCode::SaslAuthenticationFailed.code();
                response.error_message = Some(text(&self.message_for_client(&rejection)));
                reject(Some(encode(&head, &response)), rejection)
            }
        }
    }

    /// Passes a message to the mechanism.
    fn continue_exchange(&mut self, context: &mut Context<'_>, message: &[u8]) -> Result<Reply, Rejection> {
        let State::Exchange { exchange, .. } = &mut self.state else {
            unreachable!("the caller has checked the state")
        };
        let mechanism = exchange.mechanism;
        let (user, message, token_lifetime) = match exchange.step(&self.policy, context, message)? {
            Progress::Challenge(message) => return Ok(Reply { message: message.into(), session_lifetime: None }),
            Progress::Complete { user, message, lifetime } => (user, message, lifetime),
        };
        let principal = Principal::user(&user);
        if self.mechanism.is_some() && principal != self.session.principal {
            let first = self.session.principal.name();
            let message = format!("Cannot change principals during re-authentication from User.{first}: User.{user}");
            return Err(Rejection::public(mechanism, Some(user), message));
        }
        let session_lifetime = [token_lifetime, self.policy.max_session(mechanism)].into_iter().flatten().min();
        self.session = Arc::new(Session { principal, ..Session::clone(&self.session) });
        self.mechanism = Some(mechanism);
        self.expires_at = session_lifetime.map(|lifetime| context.now + lifetime);
        self.state = State::Authenticated;
        Ok(Reply { message: message.into(), session_lifetime })
    }

    fn message_for_client(&self, rejection: &Rejection) -> String {
        if rejection.is_public {
            return rejection.reason.clone();
        }
        let phase = if self.mechanism.is_some() { "re-authentication" } else { "authentication" };
        let mechanism = rejection.mechanism.name();
        format!("Authentication failed during {phase} due to invalid credentials with SASL mechanism {mechanism}")
    }
}

/// The server's next message.
struct Reply {
    message: Bytes,
    session_lifetime: Option<Duration>,
}

fn is_valid_api_versions_request(version: i16, body: Bytes) -> bool {
    let has_valid_name = || frame::decode_request(body, version).is_ok_and(|request| has_valid_software_name(&request));
    (0..=MAX_API_VERSIONS_VERSION).contains(&version) && (version < 3 || has_valid_name())
}

fn fail(response: Option<Frame>, reason: String) -> Verdict {
    Verdict::Fail(LoginFailure { response, user: None, reason })
}

fn reject(response: Option<Frame>, rejection: Rejection) -> Verdict {
    let Rejection { mechanism, user, reason, detail, .. } = rejection;
    let reason = detail.unwrap_or(reason);
    let reason = format!("{}: {}", mechanism.name(), reason.trim_start_matches("Authentication failed: "));
    Verdict::Fail(LoginFailure { response, user, reason })
}

/// The response to a request that interrupts an exchange. Apache Kafka has one for every API, but no client needs it.
fn illegal_state(head: &RequestHead) -> Option<Frame> {
    let error_code = ErrorCode::IllegalSaslState.code();
    match ApiKey::from_key(head.api_key)? {
        ApiKey::SaslHandshake if head.api_version <= MAX_HANDSHAKE_VERSION => {
            Some(encode(head, &shore_wire::message!(SaslHandshakeResponse { error_code })))
        }
        ApiKey::ApiVersions if (0..=MAX_API_VERSIONS_VERSION).contains(&head.api_version) => {
            Some(encode(head, &shore_wire::message!(ApiVersionsResponse { error_code })))
        }
        _ => None,
    }
}

fn encode<M: KafkaResponse>(head: &RequestHead, response: &M) -> Frame {
    frame::encode_response(head.correlation_id, head.api_version, response).expect("the version is supported")
}
