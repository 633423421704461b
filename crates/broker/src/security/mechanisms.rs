//! The server's side of the SASL mechanisms. The messages for clients are those of Apache Kafka.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use shore_base::{Duration, Instant, WallTime};
use shore_wire::security::sasl::Mechanism;
use shore_wire::security::scram::{self, ScramCredential, ScramMechanism};
use shore_wire::security::{Entropy, Password, Secret};

use super::policy::ListenerPolicy;
use super::{Origin, issued_password, tokens};
use crate::image::MetadataImage;

const OTHER_AUTHORIZATION_ID: &str =
    "Authentication failed: Client requested an authorization id that is different from username";

/// What a login needs from its node.
pub(crate) struct Context<'a> {
    pub now: Instant,
    pub wall: WallTime,
    /// Has the SCRAM credentials.
    pub image: &'a MetadataImage,
    pub secret: Secret,
    pub entropy: &'a mut Entropy,
}

/// The exchange of one login.
#[derive(Clone)]
pub(super) struct Exchange {
    pub mechanism: Mechanism,
    origin: Origin,
    awaited: Awaited,
}

#[derive(Clone)]
enum Awaited {
    FirstMessage,
    ScramProof(ScramChallenge),
    /// The client acknowledges that its token was rejected.
    Acknowledgement(Rejection),
}

#[derive(Clone)]
struct ScramChallenge {
    user: String,
    credential: ScramCredential,
    nonce: String,
    /// The first two messages, with which the signed text begins.
    messages: String,
}

pub(super) enum Progress {
    Challenge(String),
    /// `lifetime` is what remains of the lifetime of a token.
    Complete {
        user: String,
        message: String,
        lifetime: Option<Duration>,
    },
}

/// Why a login has failed.
#[derive(Clone)]
pub(super) struct Rejection {
    pub mechanism: Mechanism,
    pub user: Option<String>,
    pub reason: String,
    /// Whether the client may read `reason`.
    pub is_public: bool,
    /// A better reason for the log.
    pub detail: Option<String>,
}

impl Rejection {
    pub fn public(mechanism: Mechanism, user: Option<String>, reason: String) -> Self {
        Self { mechanism, user, reason, is_public: true, detail: None }
    }
}

impl Exchange {
    pub fn new(mechanism: Mechanism, origin: Origin) -> Self {
        Self { mechanism, origin, awaited: Awaited::FirstMessage }
    }

    /// Handles the client's next message.
    pub fn step(
        &mut self,
        policy: &ListenerPolicy,
        context: &mut Context<'_>,
        message: &[u8],
    ) -> Result<Progress, Rejection> {
        let message = String::from_utf8_lossy(message);
        match (std::mem::replace(&mut self.awaited, Awaited::FirstMessage), self.mechanism) {
            (Awaited::Acknowledgement(rejection), _) if message == "\x01" => Err(rejection),
            (Awaited::ScramProof(challenge), _) => self.check_scram_proof(challenge, &message),
            (_, Mechanism::Plain) => self.check_plain(policy, context, &message),
            (_, Mechanism::Scram(mechanism)) => self.challenge_scram(mechanism, context, &message),
            (_, Mechanism::OAuthBearer) => self.check_token(policy, context.wall, &message),
        }
    }

    fn check_plain(
        &self,
        policy: &ListenerPolicy,
        context: &Context<'_>,
        message: &str,
    ) -> Result<Progress, Rejection> {
        let parts: Vec<&str> = message.split('\0').take(4).collect();
        let [authorization_id, user, password] = parts[..] else {
            let count = parts.len();
            return Err(self.public(None, &format!("Invalid SASL/PLAIN response: expected 3 tokens, got {count}")));
        };
        if user.is_empty() {
            return Err(self.public(None, "Authentication failed: username not specified"));
        }
        if password.is_empty() {
            return Err(self.public(Some(user), "Authentication failed: password not specified"));
        }
        let password = Password::new(password);
        let is_issued = self.origin == Origin::World && password == issued_password(context.secret, user);
        if !is_issued && !policy.mechanisms().any(|mechanism| mechanism == Mechanism::Plain) {
            return Err(self.public(Some(user), &policy.unsupported_mechanism(Mechanism::Plain.name())));
        }
        if !is_issued && !is_plain_password(policy, context.image, user, &password) {
            return Err(self.public(Some(user), "Authentication failed: Invalid username or password"));
        }
        if !authorization_id.is_empty() && authorization_id != user {
            return Err(self.public(Some(user), OTHER_AUTHORIZATION_ID));
        }
        Ok(Progress::Complete { user: user.to_owned(), message: String::new(), lifetime: None })
    }

    fn challenge_scram(
        &mut self,
        mechanism: ScramMechanism,
        context: &mut Context<'_>,
        message: &str,
    ) -> Result<Progress, Rejection> {
        let first = ScramFirstMessage::parse(message).ok_or_else(|| self.private(None, "malformed first message"))?;
        let Some(credential) = find_credential(context.image, &first.user, mechanism) else {
            return Err(self.private(Some(&first.user), "the user has no credential for this mechanism"));
        };
        if first.authorization_id.is_some_and(|id| id != first.user) {
            return Err(self.public(Some(&first.user), OTHER_AUTHORIZATION_ID));
        }
        let nonce = format!("{}{}", first.nonce, context.entropy.next_nonce());
        let challenge = format!("r={nonce},s={},i={}", BASE64_STANDARD.encode(&credential.salt), credential.iterations);
        self.awaited = Awaited::ScramProof(ScramChallenge {
            messages: format!("{},{challenge}", first.without_header),
            user: first.user,
            credential: credential.clone(),
            nonce,
        });
        Ok(Progress::Challenge(challenge))
    }

    fn check_scram_proof(&self, challenge: ScramChallenge, message: &str) -> Result<Progress, Rejection> {
        let ScramChallenge { user, credential, nonce, messages } = challenge;
        let parse = || {
            let (without_proof, proof) = message.rsplit_once(",p=")?;
            let nonce = without_proof.strip_prefix("c=")?.split(',').nth(1)?.strip_prefix("r=")?;
            Some((without_proof, nonce, BASE64_STANDARD.decode(proof).ok()?))
        };
        let Some((without_proof, final_nonce, proof)) = parse() else {
            return Err(self.private(Some(&user), "malformed final message"));
        };
        if final_nonce != nonce {
            return Err(self.private(Some(&user), "the final message has another nonce"));
        }
        let auth_message = format!("{messages},{without_proof}");
        if !credential.is_valid_proof(&auth_message, &proof) {
            return Err(self.private(Some(&user), "wrong password"));
        }
        let message = format!("v={}", BASE64_STANDARD.encode(credential.server_signature(&auth_message)));
        Ok(Progress::Complete { user, message, lifetime: None })
    }

    fn check_token(&mut self, policy: &ListenerPolicy, wall: WallTime, message: &str) -> Result<Progress, Rejection> {
        let parse = || {
            let (authorization_id, rest) = split_header(message)?;
            let mut pairs = rest.strip_prefix('\x01')?.strip_suffix("\x01\x01")?.split('\x01');
            let (scheme, token) = pairs.find_map(|pair| pair.strip_prefix("auth="))?.split_once(' ')?;
            scheme.eq_ignore_ascii_case("bearer").then_some((authorization_id, token.trim_start()))
        };
        let (authorization_id, token) = parse().ok_or_else(|| self.private(None, "malformed first message"))?;
        let token = match tokens::validate(&policy.tokens, token, wall) {
            Ok(token) => token,
            Err(error) => {
                let rejection = Rejection { detail: Some(error.reason), ..self.public(None, &error.status) };
                self.awaited = Awaited::Acknowledgement(rejection);
                return Ok(Progress::Challenge(error.status));
            }
        };
        if let Some(id) = authorization_id.filter(|id| *id != token.subject) {
            let message = format!(
                "Authentication failed: Client requested an authorization id ({id}) that is different from the \
                 token's principal name ({})",
                token.subject
            );
            return Err(self.public(Some(&token.subject), &message));
        }
        Ok(Progress::Complete { user: token.subject, message: String::new(), lifetime: Some(token.lifetime) })
    }

    fn public(&self, user: Option<&str>, reason: &str) -> Rejection {
        Rejection::public(self.mechanism, user.map(str::to_owned), reason.to_owned())
    }

    fn private(&self, user: Option<&str>, reason: &str) -> Rejection {
        Rejection { is_public: false, ..self.public(user, reason) }
    }
}

/// PLAIN has the users of its JAAS config. Without one, Apache Kafka does not start, and we use the SCRAM credentials.
fn is_plain_password(policy: &ListenerPolicy, image: &MetadataImage, user: &str, password: &Password) -> bool {
    if let Some(jaas) = &policy.plain_users {
        return jaas.option(&format!("user_{user}")) == Some(password);
    }
    let find = |mechanism: &ScramMechanism| find_credential(image, user, *mechanism);
    // The SCRAM-SHA-512 credential has precedence, because the printed client settings use it.
    ScramMechanism::ALL.iter().rev().find_map(find).is_some_and(|credential| credential.has_password(password))
}

/// The metadata log can have a credential with a reserved name if Apache Kafka has written it.
fn find_credential<'a>(image: &'a MetadataImage, user: &str, mechanism: ScramMechanism) -> Option<&'a ScramCredential> {
    image.scram_credentials.get(&(user.to_owned(), mechanism)).filter(|_| !super::is_reserved_user(user))
}

struct ScramFirstMessage<'a> {
    authorization_id: Option<&'a str>,
    user: String,
    nonce: &'a str,
    without_header: &'a str,
}

impl<'a> ScramFirstMessage<'a> {
    fn parse(message: &'a str) -> Option<Self> {
        let (authorization_id, without_header) = split_header(message)?;
        let mut attributes = without_header.split(',');
        let user = scram::unescape_name(attributes.next()?.strip_prefix("n=")?)?;
        let nonce = attributes.next()?.strip_prefix("r=")?;
        let has_valid_nonce = !nonce.is_empty() && nonce.bytes().all(|byte| byte.is_ascii_graphic());
        // This extension would make the user name the id of a delegation token.
        let has_valid_extensions = attributes.all(|extension| extension.contains('=') && extension != "tokenauth=true");
        (has_valid_nonce && has_valid_extensions).then_some(Self { authorization_id, user, nonce, without_header })
    }
}

/// Splits a message into the authorization id of its GS2 header, and the rest. Channel binding is not supported.
fn split_header(message: &str) -> Option<(Option<&str>, &str)> {
    match message.strip_prefix("n,")?.split_once(',')? {
        ("", rest) => Some((None, rest)),
        (id, rest) => Some((Some(id.strip_prefix("a=")?), rest)),
    }
}
