//! The parts of Kafka's security that brokers and clients share: protocols, principals, ACLs and SASL.
//!
//! TLS belongs to the hosts. The core only knows that a connection uses it, and the subject of the client's certificate.

/// The value of a config or a field is secret if its name ends with one of these.
pub const SECRET_NAMES: [&str; 4] = ["password", "jaas.config", "keystore.key", "secret"];

/// Declares an enum whose variants have a number in the protocol and a name in configs and tools.
macro_rules! coded_enum {
    ($(#[$doc:meta])* $name:ident { $($(#[$variant_doc:meta])* $variant:ident = $code:literal $text:literal,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum $name {
            $($(#[$variant_doc])* $variant = $code,)*
        }

        impl $name {
            pub const ALL: &'static [Self] = &[$(Self::$variant,)*];

            /// The number in requests and records.
            pub const fn code(self) -> i8 {
                self as i8
            }

            pub fn from_code(code: i8) -> Option<Self> {
                Self::ALL.iter().copied().find(|variant| variant.code() == code)
            }

            /// Kafka's name, in upper case.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $text,)*
                }
            }

            /// The inverse of [`Self::name`]. Ignores case.
            pub fn from_name(name: &str) -> Option<Self> {
                Self::ALL.iter().copied().find(|variant| variant.name().eq_ignore_ascii_case(name))
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad(self.name())
            }
        }
    };
}

pub mod acl;
pub mod jaas;
pub mod sasl;
pub mod scram;
mod secret;

use std::fmt;
use std::sync::Arc;

pub use secret::{Entropy, Password, Secret, is_equal_in_constant_time};

coded_enum! {
    /// How the connections of a listener are protected.
    SecurityProtocol {
        Plaintext = 0 "PLAINTEXT",
        Ssl = 1 "SSL",
        SaslPlaintext = 2 "SASL_PLAINTEXT",
        SaslSsl = 3 "SASL_SSL",
    }
}

impl SecurityProtocol {
    pub const fn new(has_tls: bool, has_sasl: bool) -> Self {
        match (has_tls, has_sasl) {
            (false, false) => Self::Plaintext,
            (true, false) => Self::Ssl,
            (false, true) => Self::SaslPlaintext,
            (true, true) => Self::SaslSsl,
        }
    }

    pub const fn has_tls(self) -> bool {
        matches!(self, Self::Ssl | Self::SaslSsl)
    }

    pub const fn has_sasl(self) -> bool {
        matches!(self, Self::SaslPlaintext | Self::SaslSsl)
    }
}

/// The identity of a client, such as `User:alice`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Principal(Arc<str>);

impl Principal {
    pub fn new(kind: &str, name: &str) -> Self {
        Self(format!("{kind}:{name}").into())
    }

    pub fn user(name: &str) -> Self {
        Self::new("User", name)
    }

    /// The principal of a client that has not authenticated.
    pub fn anonymous() -> Self {
        Self::user("ANONYMOUS")
    }

    /// The type: `User` for clients, and `Shore` for the host.
    pub fn kind(&self) -> &str {
        self.0.split_once(':').map_or("", |(kind, _)| kind)
    }

    pub fn name(&self) -> &str {
        self.0.split_once(':').map_or("", |(_, name)| name)
    }

    /// The type and the name, as in an ACL.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}
