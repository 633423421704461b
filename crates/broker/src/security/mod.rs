//! Who a client is, and what it may do.
//!
//! A connection arrives at a *listener*, whose security protocol decides how the client authenticates. The result is
//! the connection's [`Session`]. Without security configs, a node has one PLAINTEXT listener, and all clients are
//! `User:ANONYMOUS`.
//!
//! Nobody should have to create users for the nodes and the applications of a world. So its host *issues* a password
//! for each name, which SASL listeners accept with PLAIN, but only on connections from within that world.

pub(crate) mod acls;
pub(crate) mod authentication;
pub(crate) mod authorizer;
pub(crate) mod listeners;
pub(crate) mod mechanisms;
pub(crate) mod options;
pub(crate) mod policy;
mod principal_mapping;
pub(crate) mod requirements;
mod tokens;

use std::sync::Arc;

use shore_wire::security::sasl::{Credentials, Mechanism};
use shore_wire::security::{Password, Principal, Secret, SecurityProtocol};

use crate::limits::truncate;

/// The user that nodes log in as, unless their configs have credentials.
pub const NODE_USER: &str = "shore-broker";
/// The subject of the certificate that nodes present within a world.
pub const NODE_SUBJECT: &str = "CN=shore-broker";
/// The user of the schema registry, which `--acls` makes a super user.
pub const REGISTRY_USER: &str = "schema-registry";

/// Whether a name belongs to the nodes, the registry or anonymous clients. These can be super users, so no user or
/// client certificate may have such a name.
pub fn is_reserved_user(name: &str) -> bool {
    let common_name = name.strip_prefix("CN=").unwrap_or(name);
    [NODE_USER, REGISTRY_USER].contains(&common_name) || name == Principal::anonymous().name()
}

/// The client of a connection, after it has authenticated.
#[derive(Clone, Debug)]
pub(crate) struct Session {
    pub principal: Principal,
    /// The client's address, such as `127.0.0.1`.
    pub host: Arc<str>,
    /// The name of the listener. Responses have the brokers' addresses for the listener of this name.
    pub listener: Arc<str>,
    pub protocol: SecurityProtocol,
}

/// What the host knows about the client of a new connection.
#[derive(Clone, Debug)]
pub struct Peer {
    /// The IP address.
    pub host: String,
    /// The subject of the client's TLS certificate, in the form of RFC 2253. The host has verified the certificate.
    pub certificate: Option<String>,
    pub origin: Origin,
}

/// Where a connection comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// A client outside the world, such as one over TCP.
    Outside,
    /// A node or an actor of the same world.
    World,
    /// The host, on behalf of its user: for options such as `--topic`, and for actions. It needs no login, and its
    /// principal is [`host_principal`].
    Host,
}

impl Peer {
    /// A client outside the world, without a certificate.
    pub fn outside(host: &str) -> Self {
        Self { host: host.to_owned(), certificate: None, origin: Origin::Outside }
    }

    /// A node of the same world.
    pub fn of_node(host: String) -> Self {
        Self { host, certificate: Some(NODE_SUBJECT.to_owned()), origin: Origin::World }
    }
}

/// The principal of [`Origin::Host`], which is always a super user. No client can log in as it, because its type is not
/// `User`.
pub fn host_principal() -> Principal {
    Principal::new("Shore", "host")
}

/// The login of a node or an application that has no credentials of its own.
pub fn issued_credentials(secret: Secret, user: &str) -> Credentials {
    Credentials { mechanism: Mechanism::Plain, username: user.to_owned(), password: issued_password(secret, user) }
}

fn issued_password(secret: Secret, user: &str) -> Password {
    secret.derive(&format!("password of {user}")).to_password()
}

/// Makes text from an unauthenticated client safe for a log line.
pub(crate) fn printable(text: &str) -> String {
    const MAX_BYTES: usize = 200;
    truncate(text, MAX_BYTES).replace(char::is_control, "?")
}
