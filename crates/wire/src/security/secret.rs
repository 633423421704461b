//! Passwords, and the source of salts and nonces.

use std::fmt;
use std::sync::Arc;

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use subtle::ConstantTimeEq;

use super::scram::ScramMechanism;

/// A password or a token. `Debug` hides it, and comparisons take constant time.
#[derive(Clone, Default, Eq)]
pub struct Password(Arc<str>);

impl Password {
    pub fn new(text: &str) -> Self {
        Self(text.into())
    }

    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl PartialEq for Password {
    fn eq(&self, other: &Self) -> bool {
        // The hashes have the same length, so the time does not reveal the length of a password either.
        let hash = |password: &Self| ScramMechanism::Sha256.hash(password.0.as_bytes());
        is_equal_in_constant_time(&hash(self), &hash(other))
    }
}

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

/// The time depends only on the lengths.
pub fn is_equal_in_constant_time(one: &[u8], other: &[u8]) -> bool {
    one.ct_eq(other).into()
}

/// A key from which salts, nonces and generated passwords are derived. A host with real connections fills it from the
/// operating system. The default is public, so that a simulated run depends only on its seed.
#[derive(Clone, Copy, Default)]
pub struct Secret(pub [u8; 32]);

impl Secret {
    /// Derives an independent secret for each label. The result does not reveal this secret.
    pub fn derive(&self, label: &str) -> Self {
        let key = ScramMechanism::Sha256.hmac(&self.0, label.as_bytes());
        Self(key.try_into().expect("SHA-256 has 32 bytes"))
    }

    /// The secret as letters, digits, `-` and `_`.
    pub fn to_password(self) -> Password {
        Password::new(&BASE64_URL_SAFE_NO_PAD.encode(&self.0[..24]))
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

/// A stream of salts and nonces, which nobody can predict without its secret.
#[derive(Clone, Debug)]
pub struct Entropy {
    secret: Secret,
    seed: u64,
    count: u64,
}

impl Entropy {
    /// Streams with the same secret need different seeds.
    pub fn new(secret: Secret, seed: u64) -> Self {
        Self { secret, seed, count: 0 }
    }

    /// Returns 192 random bits as letters, digits, `-` and `_`.
    pub fn next_nonce(&mut self) -> String {
        self.count += 1;
        let label = format!("nonce {} {}", self.seed, self.count);
        self.secret.derive(&label).to_password().expose().to_owned()
    }
}
