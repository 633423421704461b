//! The client's side of SASL. Clients use it, and so do nodes that connect to other nodes.

use base64::Engine;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use bytes::Bytes;
use shore_base::Duration;

use super::jaas::JaasConfig;
use super::scram::{self, ScramCredential, ScramMechanism};
use super::{Entropy, Password, is_equal_in_constant_time};
use crate::error::ErrorCode;
use crate::frame::{self, Frame};
use crate::messages::{
    SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse, StrBytes,
};

/// The version of both requests. It is the first with session lifetimes, and every broker since Kafka 2.2 has it.
pub const VERSION: i16 = 1;

/// A SASL mechanism. Kerberos is not supported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mechanism {
    Plain,
    Scram(ScramMechanism),
    OAuthBearer,
}

impl Mechanism {
    pub const ALL: [Self; 4] =
        [Self::Plain, Self::Scram(ScramMechanism::Sha256), Self::Scram(ScramMechanism::Sha512), Self::OAuthBearer];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Plain => "PLAIN",
            Self::Scram(mechanism) => mechanism.name(),
            Self::OAuthBearer => "OAUTHBEARER",
        }
    }

    /// The inverse of [`Self::name`]. Ignores case.
    pub fn from_name(name: &str) -> Result<Self, SaslError> {
        let mechanism = Self::ALL.into_iter().find(|mechanism| mechanism.name().eq_ignore_ascii_case(name));
        mechanism.ok_or_else(|| {
            format!(
                "the SASL mechanism {name} is not supported; use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER"
            )
            .into()
        })
    }
}

shore_base::message_error! {
    /// Why the SASL settings of a client are invalid.
    pub struct SaslError;
}

/// What a client logs in with.
#[derive(Clone, Debug, PartialEq)]
pub struct Credentials {
    pub mechanism: Mechanism,
    /// OAUTHBEARER does not send it.
    pub username: String,
    /// For OAUTHBEARER, the token.
    pub password: Password,
}

impl Credentials {
    /// Reads the values of `sasl.mechanism` and `sasl.jaas.config`.
    pub fn from_jaas(mechanism: Mechanism, jaas: &JaasConfig) -> Result<Self, SaslError> {
        let option = |name: &str| {
            let missing = || format!("sasl.jaas.config needs the option {name} for {}", mechanism.name());
            jaas.option(name).ok_or_else(missing)
        };
        if mechanism == Mechanism::OAuthBearer {
            return Ok(Self::with_unsigned_token(option("unsecuredLoginStringClaim_sub")?.expose()));
        }
        Ok(Self { mechanism, username: option("username")?.expose().to_owned(), password: option("password")?.clone() })
    }

    /// An OAUTHBEARER token without a signature, which expires in the year 2100.
    pub fn with_unsigned_token(username: &str) -> Self {
        let subject = username.replace('\\', "\\\\").replace('"', "\\\"");
        let header = BASE64_URL_SAFE_NO_PAD.encode(r#"{"alg":"none"}"#);
        let claims = BASE64_URL_SAFE_NO_PAD.encode(format!(r#"{{"sub":"{subject}","exp":4102444800}}"#));
        let password = Password::new(&format!("{header}.{claims}."));
        Self { mechanism: Mechanism::OAuthBearer, username: username.to_owned(), password }
    }
}

/// Logs the connections of one client in.
#[derive(Clone, Debug)]
pub struct Authenticator {
    pub credentials: Credentials,
    entropy: Entropy,
    /// The result of the last slow hash, which all connections can use until the credential changes.
    salted: Option<SaltedPassword>,
}

#[derive(Clone)]
struct SaltedPassword {
    bytes: Vec<u8>,
    credential: ScramCredential,
}

impl std::fmt::Debug for SaltedPassword {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.credential.fmt(f)
    }
}

/// The state of the login on one connection: the response that it awaits.
#[derive(Clone, Debug)]
pub struct Login(Awaited);

#[derive(Clone, Debug)]
enum Awaited {
    Handshake,
    /// The end of PLAIN or OAUTHBEARER.
    Verdict,
    ScramChallenge {
        nonce: String,
        first_message: String,
    },
    ScramSignature(Vec<u8>),
}

/// The next step of a login.
#[derive(Clone, Debug)]
pub enum Step {
    Send(SaslRequest),
    /// The client must log in again before `session_lifetime` is over.
    Done {
        session_lifetime: Option<Duration>,
    },
}

#[derive(Clone, Debug)]
pub enum SaslRequest {
    Handshake(SaslHandshakeRequest),
    Authenticate(SaslAuthenticateRequest),
}

impl SaslRequest {
    pub fn encode(&self, correlation_id: i32, client_id: &str) -> Result<Frame, frame::EncodeError> {
        match self {
            Self::Handshake(request) => frame::encode_request(correlation_id, Some(client_id), VERSION, request),
            Self::Authenticate(request) => frame::encode_request(correlation_id, Some(client_id), VERSION, request),
        }
    }

    pub fn api_key(&self) -> crate::api::ApiKey {
        match self {
            Self::Handshake(_) => crate::api::ApiKey::SaslHandshake,
            Self::Authenticate(_) => crate::api::ApiKey::SaslAuthenticate,
        }
    }
}

/// Why a login has failed. Trying again does not help.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoginError {
    pub code: i16,
    pub message: String,
}

impl LoginError {
    fn failed(message: &str) -> Self {
        Self { code: ErrorCode::SaslAuthenticationFailed.code(), message: message.to_owned() }
    }
}

impl Authenticator {
    pub fn new(credentials: Credentials, entropy: Entropy) -> Self {
        Self { credentials, entropy, salted: None }
    }

    /// Replaces the credentials, such as a token that is about to expire.
    pub fn set_credentials(&mut self, credentials: Credentials) {
        self.credentials = credentials;
        self.salted = None;
    }

    /// Begins a login, or a re-authentication.
    pub fn begin(&self) -> (Login, SaslRequest) {
        let mut request = SaslHandshakeRequest::default();
        request.mechanism = self.credentials.mechanism.name().into();
        (Login(Awaited::Handshake), SaslRequest::Handshake(request))
    }

    /// Handles the response to the last request of a login. `response` has no length prefix.
    pub fn handle_response(&mut self, login: &mut Login, response: Bytes) -> Result<Step, LoginError> {
        let unreadable = |_| LoginError::failed("The broker's SASL response is unreadable");
        if matches!(login.0, Awaited::Handshake) {
            let (_, response) = frame::decode_response(response, VERSION).map_err(unreadable)?;
            self.check_handshake(&response)?;
            return Ok(send(self.first_message(login)));
        }
        let (_, response): (_, SaslAuthenticateResponse) =
            frame::decode_response(response, VERSION).map_err(unreadable)?;
        if response.error_code != 0 {
            let message = response.error_message.map(StrBytes::into_string).unwrap_or_default();
            return Err(LoginError { code: response.error_code, message });
        }
        let message = String::from_utf8_lossy(&response.auth_bytes);
        match std::mem::replace(&mut login.0, Awaited::Verdict) {
            Awaited::ScramChallenge { nonce, first_message } => {
                let proof = self.scram_proof(login, &nonce, &first_message, &message);
                return proof.map(send).ok_or_else(|| LoginError::failed("Invalid SCRAM server first message"));
            }
            Awaited::ScramSignature(expected) => {
                let signature = attribute(&message, "v=").and_then(|text| BASE64_STANDARD.decode(text).ok());
                if !signature.is_some_and(|signature| is_equal_in_constant_time(&signature, &expected)) {
                    return Err(LoginError::failed("Invalid server signature in server final message"));
                }
            }
            // A broker that rejects a token sends the reason first, and the error after an acknowledgement.
            Awaited::Verdict if !message.is_empty() => return Ok(send("\x01".to_owned())),
            Awaited::Verdict | Awaited::Handshake => {}
        }
        let lifetime = u64::try_from(response.session_lifetime_ms).ok().filter(|&millis| millis > 0);
        Ok(Step::Done { session_lifetime: lifetime.map(Duration::from_millis) })
    }

    fn check_handshake(&self, response: &SaslHandshakeResponse) -> Result<(), LoginError> {
        let mechanism = self.credentials.mechanism.name();
        let enabled: Vec<&str> = response.mechanisms.iter().map(StrBytes::as_str).collect();
        let message = match ErrorCode::from_code(response.error_code) {
            Some(ErrorCode::None) => return Ok(()),
            Some(ErrorCode::UnsupportedSaslMechanism) => format!(
                "Client SASL mechanism '{mechanism}' not enabled in the server, enabled mechanisms are [{}]",
                enabled.join(", ")
            ),
            _ => format!("Unexpected handshake request with client mechanism {mechanism}: the listener has no SASL"),
        };
        Err(LoginError { code: response.error_code, message })
    }

    fn first_message(&mut self, login: &mut Login) -> String {
        let Credentials { mechanism, username, password } = &self.credentials;
        login.0 = Awaited::Verdict;
        match mechanism {
            Mechanism::Plain => format!("\0{username}\0{}", password.expose()),
            Mechanism::OAuthBearer => format!("n,,\x01auth=Bearer {}\x01\x01", password.expose()),
            Mechanism::Scram(_) => {
                let nonce = self.entropy.next_nonce();
                let first_message = format!("n={},r={nonce}", scram::escape_name(username));
                let message = format!("n,,{first_message}");
                login.0 = Awaited::ScramChallenge { nonce, first_message };
                message
            }
        }
    }

    /// The client's final message. `None` if the challenge is invalid.
    fn scram_proof(&mut self, login: &mut Login, nonce: &str, first_message: &str, challenge: &str) -> Option<String> {
        let Mechanism::Scram(mechanism) = self.credentials.mechanism else { return None };
        let full_nonce = attribute(challenge, "r=").filter(|full_nonce| full_nonce.starts_with(nonce))?;
        let salt = BASE64_STANDARD.decode(attribute(challenge, "s=")?).ok()?;
        let iterations = attribute(challenge, "i=")?.parse().ok().filter(|count| scram::ITERATIONS.contains(count))?;
        self.salted.take_if(|old| old.credential.salt != salt || old.credential.iterations != iterations);
        let salted = self.salted.get_or_insert_with(|| {
            let bytes = mechanism.salt_password(&self.credentials.password, &salt, iterations);
            SaltedPassword { credential: ScramCredential::new(mechanism, &bytes, salt, iterations), bytes }
        });
        // `biws` is `n,,` in Base64: no channel binding.
        let without_proof = format!("c=biws,r={full_nonce}");
        let auth_message = format!("{first_message},{challenge},{without_proof}");
        login.0 = Awaited::ScramSignature(salted.credential.server_signature(&auth_message));
        let proof = salted.credential.client_proof(&salted.bytes, &auth_message);
        Some(format!("{without_proof},p={}", BASE64_STANDARD.encode(proof)))
    }
}

fn send(message: String) -> Step {
    let mut request = SaslAuthenticateRequest::default();
    request.auth_bytes = message.into();
    Step::Send(SaslRequest::Authenticate(request))
}

/// The value of an attribute of a SCRAM message. `prefix` is its name with the equals sign.
fn attribute<'a>(message: &'a str, prefix: &str) -> Option<&'a str> {
    message.split(',').find_map(|part| part.strip_prefix(prefix))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::security::Secret;

    /// The example of RFC 7677, section 3.
    #[test]
    fn scram_messages_match_the_rfc() {
        let mechanism = Mechanism::Scram(ScramMechanism::Sha256);
        let credentials = Credentials { mechanism, username: "user".into(), password: Password::new("pencil") };
        let mut client = Authenticator::new(credentials, Entropy::new(Secret::default(), 1));
        let (mut login, _) = client.begin();
        let nonce = "rOprNGfwEbeRWgbNEkqO";
        let full_nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
        let challenge = format!("r={full_nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096");
        let proof = client.scram_proof(&mut login, nonce, &format!("n=user,r={nonce}"), &challenge);
        assert_eq!(proof.unwrap(), format!("c=biws,r={full_nonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="));
        let Awaited::ScramSignature(signature) = &login.0 else { panic!("{login:?}") };
        assert_eq!(BASE64_STANDARD.encode(signature), "6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
        assert_eq!(client.scram_proof(&mut login, "another nonce", "", &challenge), None);
    }
}
