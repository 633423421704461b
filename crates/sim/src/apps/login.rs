//! How a simulated client connects and logs in.

use shore_client::ClientConfig;
use shore_engine::Engine;
use shore_engine::action::syntax::{Fields, Line, ParseActionError};
use shore_wire::security::sasl::{Credentials, Mechanism};
use shore_wire::security::scram::ScramMechanism;
use shore_wire::security::{Password, SecurityProtocol};

use super::spec::settings;

settings! {
    /// By default, a client uses the first listener, and logs in under its own name with what that listener needs.
    pub struct Login {
        /// The name of the listener in `bootstrap.servers`.
        listener: Option<String> = None => rare "listener",
        /// `security.protocol`, if it is not that of the listener.
        protocol: Option<SecurityProtocol> = None => rare "security",
        user: Option<String> = None => rare "user",
        /// Without one, the client has the password that the host has issued for its user.
        password: Option<Password> = None => rare "password",
        /// `sasl.mechanism`, for a client with a password. The default is SCRAM-SHA-256.
        mechanism: Option<Mechanism> = None => rare "mechanism",
    }
}

impl Login {
    /// The config of a client with this name and this login.
    pub(crate) fn client_config(&self, engine: &Engine, name: &str) -> Result<ClientConfig, String> {
        let user = self.user.as_deref().unwrap_or(name);
        let mut config = engine.client_config_as(name, user, self.listener.as_deref(), self.protocol)?;
        if config.sasl.is_none() && (self.password.is_some() || self.mechanism.is_some()) {
            return Err(format!("{name} does not use SASL on this listener, so it takes no password and no mechanism"));
        }
        if config.sasl.is_none() && config.tls.is_none() && self.user.is_some() {
            return Err(format!("{name} has neither SASL nor TLS on this listener, so it cannot be a user"));
        }
        match (self.mechanism, &self.password) {
            (Some(Mechanism::OAuthBearer), None) => config.sasl = Some(Credentials::with_unsigned_token(user)),
            (Some(mechanism), None) => return Err(format!("{} needs password=", mechanism.name())),
            (mechanism, Some(password)) => {
                let mechanism = mechanism.unwrap_or(Mechanism::Scram(ScramMechanism::Sha256));
                config.sasl = Some(Credentials { mechanism, username: user.to_owned(), password: password.clone() });
            }
            (None, None) => {}
        }
        Ok(config)
    }
}
