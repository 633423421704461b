//! Logs connections in with SASL, and again before their sessions expire (KIP-368).

use bytes::Bytes;
use core::time::Duration;
use shore_base::{ConnId, Instant};
use shore_wire::api::ApiKey;
use shore_wire::frame::Frame;
use shore_wire::security::Entropy;
use shore_wire::security::sasl::{self, Authenticator, Credentials, Login, LoginError, SaslRequest, Step};

use super::{ConnOutput, InFlight, Network, NetworkEvent, ReportKind, RequestInfo, RequestKind, Target};
use crate::error::ClientError;

/// The SASL session of a connection.
#[derive(Clone)]
pub(super) enum Session {
    /// The connection has logged in, or needs no login. The first request after `renew_at` starts a re-authentication.
    Open { renew_at: Option<Instant> },
    /// The first login. The connection is not ready.
    Opening(Login),
    /// The broker accepts no other request during a re-authentication, so `held` waits for its end.
    Renewing { login: Login, held: Vec<Frame> },
}

/// The logins that wait for the owner's credentials, each with the response to its handshake.
#[derive(Clone, Default)]
pub(super) struct WaitingLogins {
    responses: Vec<(ConnId, Bytes)>,
    has_credentials: bool,
}

impl<T> Network<T> {
    /// Uses these credentials for all later logins. Open sessions continue until they have to be renewed.
    pub fn set_credentials(&mut self, credentials: Credentials) {
        self.config.sasl = Some(credentials.clone());
        self.waiting_logins.has_credentials = !self.waiting_logins.responses.is_empty();
        match &mut self.authenticator {
            Some(authenticator) => authenticator.set_credentials(credentials),
            None => {
                let entropy = Entropy::new(self.config.secret, self.config.seed);
                self.authenticator = Some(Authenticator::new(credentials, entropy));
            }
        }
    }

    /// Lets the client connect again after a failed login, because it has new work.
    pub fn resume(&mut self) {
        self.is_suspended = false;
    }

    /// Starts the first login of a connection. Returns false if the client does not use SASL.
    pub(super) fn begin_login(&mut self, now: Instant, conn: ConnId) -> bool {
        let (Some(authenticator), Some(connection)) = (&self.authenticator, self.conns.get_mut(&conn)) else {
            return false;
        };
        let (login, request) = authenticator.begin();
        connection.session = Session::Opening(login);
        self.send_login_request(now, conn, &request);
        true
    }

    /// Writes a request, after a re-authentication if one is due. Call this before the request is added to `in_flight`.
    pub(super) fn write(&mut self, now: Instant, conn: ConnId, frame: Frame) {
        let Some(connection) = self.conns.get_mut(&conn) else { return };
        match (&mut connection.session, &self.authenticator) {
            (Session::Renewing { held, .. }, _) => held.push(frame),
            (Session::Open { renew_at: Some(due) }, Some(authenticator)) if *due <= now => {
                let (login, request) = authenticator.begin();
                connection.session = Session::Renewing { login, held: vec![frame] };
                self.send_login_request(now, conn, &request);
            }
            _ => self.outputs.push_back(ConnOutput::Send(conn, frame)),
        }
    }

    fn send_login_request(&mut self, now: Instant, conn: ConnId, request: &SaslRequest) {
        let frame = request.encode(self.next_correlation, &self.config.client_id);
        let frame = frame.expect("ApiVersions was encoded with the same client id");
        let target = self.conns[&conn].target;
        let info = self.begin_request(now, target, request.api_key().key(), sasl::VERSION);
        let sent = InFlight { request: info, deadline: now + self.config.request_timeout, purpose: RequestKind::Login };
        let in_flight = &mut self.conns.get_mut(&conn).expect("the connection is open").in_flight;
        match request {
            SaslRequest::Handshake(_) => in_flight.push_back(sent),
            // All requests before the handshake have their responses, and the others are held.
            SaslRequest::Authenticate(_) => in_flight.push_front(sent),
        }
        self.outputs.push_back(ConnOutput::Send(conn, frame));
    }

    pub(super) fn needs_credentials(&self, completed: RequestInfo) -> bool {
        self.config.asks_for_credentials && completed.api_key == ApiKey::SaslHandshake.key()
    }

    pub(super) fn ask_for_credentials(&mut self, conn: ConnId, target: Target, response: Bytes) {
        let responses = &mut self.waiting_logins.responses;
        responses.retain(|(conn, _)| self.conns.contains_key(conn));
        responses.push((conn, response));
        self.report(target, ReportKind::NeedsCredentials);
    }

    pub(super) fn continue_logins(&mut self, now: Instant) {
        if self.waiting_logins.has_credentials {
            for (conn, response) in core::mem::take(&mut self.waiting_logins).responses {
                self.handle_login_response(now, conn, response);
            }
        }
    }

    pub(super) fn handle_login_response(&mut self, now: Instant, conn: ConnId, frame: Bytes) {
        let (Some(authenticator), Some(connection)) = (&mut self.authenticator, self.conns.get_mut(&conn)) else {
            return;
        };
        let (Session::Opening(login) | Session::Renewing { login, .. }) = &mut connection.session else { return };
        match authenticator.handle_response(login, frame) {
            Ok(Step::Send(request)) => self.send_login_request(now, conn, &request),
            Ok(Step::Done { session_lifetime }) => self.open_session(now, conn, session_lifetime),
            Err(LoginError { code, message }) => {
                self.outputs.push_back(ConnOutput::Disconnect(conn));
                self.fail_authentication(now, conn, ClientError::Authentication { code: Some(code), message });
            }
        }
    }

    fn open_session(&mut self, now: Instant, conn: ConnId, lifetime: Option<Duration>) {
        // As in Java, the margin allows for latency, and the jitter keeps connections from renewing at the same time.
        let renew_at = lifetime.map(|lifetime| {
            let millis = lifetime.min(MAX_SESSION_LIFETIME).as_millis() as u64;
            now + Duration::from_micros(millis * (850 + self.random.below(101)))
        });
        let Some(connection) = self.conns.get_mut(&conn) else { return };
        if let Some(target_state) = self.targets.get_mut(&connection.target) {
            target_state.failures = 0;
        }
        match core::mem::replace(&mut connection.session, Session::Open { renew_at }) {
            Session::Renewing { held, .. } => {
                self.outputs.extend(held.into_iter().map(|frame| ConnOutput::Send(conn, frame)));
            }
            _ => self.events.push_back(NetworkEvent::ClusterChanged),
        }
    }

    /// Forgets a connection whose login or TLS handshake has failed, and reports the error.
    pub(super) fn fail_authentication(&mut self, now: Instant, conn: ConnId, error: ClientError) {
        if !self.conns.contains_key(&conn) {
            return;
        }
        self.is_suspended = true;
        self.handle_closed(now, conn);
        self.retry_metadata(now);
        self.events.push_back(NetworkEvent::AuthenticationFailed(error));
    }

    /// Remembers a hint if a broker has closed a connection in the way of a listener with another security protocol.
    pub(super) fn suspect_security_protocol(&mut self, conn: ConnId) {
        // A client that has received metadata has the right protocol.
        let Some(connection) = self.conns.get(&conn).filter(|_| self.cluster.brokers.is_empty()) else { return };
        if connection.has_served {
            return;
        }
        self.reports.hint = match connection.in_flight.front().map(|sent| &sent.purpose) {
            Some(RequestKind::ApiVersions) if self.config.tls.is_none() => Some(NEEDS_TLS),
            Some(RequestKind::Metadata | RequestKind::Client(_)) if self.authenticator.is_none() => Some(NEEDS_SASL),
            _ => return,
        };
    }
}

/// A longer session is renewed early, so that no lifetime from a broker overflows the clock.
const MAX_SESSION_LIFETIME: Duration = Duration::from_secs(365 * 24 * 3600);

const NEEDS_TLS: &str = "The broker closed the connection before its first response. If its listener uses TLS, set \
                         security.protocol to SSL or SASL_SSL.";
const NEEDS_SASL: &str = "The broker closed the connection after ApiVersions. If its listener needs a login, set \
                          security.protocol to SASL_PLAINTEXT or SASL_SSL, and set sasl.mechanism and the credentials.";
