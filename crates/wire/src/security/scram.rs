//! The keys and message attributes of SCRAM (RFC 5802). As in Kafka, passwords are not normalized, and there is no
//! channel binding.

use std::fmt;
use std::ops::RangeInclusive;

use hmac::{Hmac, Mac};
use sha2::{Digest, Sha256, Sha512};

use super::{Password, is_equal_in_constant_time};

/// The numbers of iterations that Kafka accepts.
pub const ITERATIONS: RangeInclusive<i32> = 4096..=16384;

coded_enum! {
    ScramMechanism {
        Sha256 = 1 "SCRAM-SHA-256",
        Sha512 = 2 "SCRAM-SHA-512",
    }
}

/// What the cluster stores for a user. It suffices to check a login, but not to log in.
#[derive(Clone, PartialEq, Eq)]
pub struct ScramCredential {
    pub mechanism: ScramMechanism,
    pub salt: Vec<u8>,
    pub stored_key: Vec<u8>,
    pub server_key: Vec<u8>,
    pub iterations: i32,
}

impl ScramCredential {
    pub fn new(mechanism: ScramMechanism, salted_password: &[u8], salt: Vec<u8>, iterations: i32) -> Self {
        let stored_key = mechanism.hash(&mechanism.client_key(salted_password));
        let server_key = mechanism.hmac(salted_password, b"Server Key");
        Self { mechanism, salt, stored_key, server_key, iterations }
    }

    /// Whether the credential was derived from this password.
    pub fn has_password(&self, password: &Password) -> bool {
        let salted_password = self.mechanism.salt_password(password, &self.salt, self.iterations);
        self.has_client_key(&self.mechanism.client_key(&salted_password))
    }

    /// Whether the client that has sent this proof knows the password.
    pub fn is_valid_proof(&self, auth_message: &str, proof: &[u8]) -> bool {
        let signature = self.mechanism.hmac(&self.stored_key, auth_message.as_bytes());
        proof.len() == signature.len() && self.has_client_key(&xor(proof, &signature))
    }

    /// The proof of a client that knows the salted password of this credential.
    pub fn client_proof(&self, salted_password: &[u8], auth_message: &str) -> Vec<u8> {
        let signature = self.mechanism.hmac(&self.stored_key, auth_message.as_bytes());
        xor(&self.mechanism.client_key(salted_password), &signature)
    }

    /// Proves to the client that the server has its credential.
    pub fn server_signature(&self, auth_message: &str) -> Vec<u8> {
        self.mechanism.hmac(&self.server_key, auth_message.as_bytes())
    }

    fn has_client_key(&self, client_key: &[u8]) -> bool {
        is_equal_in_constant_time(&self.mechanism.hash(client_key), &self.stored_key)
    }
}

/// The keys would allow guessing the password offline, so they are left out.
impl fmt::Debug for ScramCredential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} with {} iterations", self.mechanism, self.iterations)
    }
}

impl ScramMechanism {
    /// The slow hash of a password. It takes milliseconds.
    pub fn salt_password(self, password: &Password, salt: &[u8], iterations: i32) -> Vec<u8> {
        let password = password.expose().as_bytes();
        let iterations = iterations.cast_unsigned();
        match self {
            Self::Sha256 => pbkdf2::pbkdf2_hmac_array::<Sha256, 32>(password, salt, iterations).to_vec(),
            Self::Sha512 => pbkdf2::pbkdf2_hmac_array::<Sha512, 64>(password, salt, iterations).to_vec(),
        }
    }

    fn client_key(self, salted_password: &[u8]) -> Vec<u8> {
        self.hmac(salted_password, b"Client Key")
    }

    pub(super) fn hash(self, bytes: &[u8]) -> Vec<u8> {
        match self {
            Self::Sha256 => Sha256::digest(bytes).to_vec(),
            Self::Sha512 => Sha512::digest(bytes).to_vec(),
        }
    }

    pub(super) fn hmac(self, key: &[u8], message: &[u8]) -> Vec<u8> {
        fn sign<M: Mac + hmac::digest::KeyInit>(key: &[u8], message: &[u8]) -> Vec<u8> {
            let mac = M::new_from_slice(key).expect("HMAC accepts keys of any length");
            mac.chain_update(message).finalize().into_bytes().to_vec()
        }
        match self {
            Self::Sha256 => sign::<Hmac<Sha256>>(key, message),
            Self::Sha512 => sign::<Hmac<Sha512>>(key, message),
        }
    }
}

/// Escapes a user name for a message.
pub fn escape_name(name: &str) -> String {
    name.replace('=', "=3D").replace(',', "=2C")
}

/// The inverse of [`escape_name`]. `None` if the name is empty or has an invalid escape. Like Kafka, accepts only ASCII.
pub fn unescape_name(text: &str) -> Option<String> {
    let name = text.replace("=2C", ",").replace("=3D", "=");
    let is_valid = !name.is_empty() && name.is_ascii() && !name.contains('\0') && escape_name(&name) == text;
    is_valid.then_some(name)
}

fn xor(one: &[u8], other: &[u8]) -> Vec<u8> {
    one.iter().zip(other).map(|(one, other)| one ^ other).collect()
}
