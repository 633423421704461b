//! The short form of the usual security configs, for options such as `--tls --user alice:secret --acls`.

use shore_wire::security::sasl::Mechanism;
use shore_wire::security::scram::ScramMechanism;
use shore_wire::security::{Principal, SecurityProtocol};

use super::listeners::{MAP, controller_names, mapped_protocol, prefixed_name};
use super::principal_mapping::PrincipalMapping;
use super::{NODE_SUBJECT, NODE_USER};
use crate::config::{ConfigMap, SKIP_SIGNATURE_CHECK, STANDARD_AUTHORIZER};
use crate::node_config::ConfigError;

const DEFAULT_PROTOCOLS: &str = "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL";

/// How a cluster is secured. The default is no security.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SecurityOptions {
    pub has_tls: bool,
    /// Each client needs a certificate. Without SASL, its subject is the principal.
    pub needs_client_certificates: bool,
    /// Clients log in with PLAIN or SCRAM. The host creates the users.
    pub has_users: bool,
    /// Clients can log in with OAUTHBEARER. Signatures are not checked, so each client can claim to be anybody.
    pub accepts_unverified_tokens: bool,
    pub has_acls: bool,
    /// The names of the users to which ACLs do not apply.
    pub super_users: Vec<String>,
}

impl SecurityOptions {
    /// The protocol of all listeners.
    pub fn protocol(&self) -> SecurityProtocol {
        let has_tls = self.has_tls || self.needs_client_certificates;
        SecurityProtocol::new(has_tls, self.has_users || self.accepts_unverified_tokens)
    }

    /// The broker configs for these options. `port` is that of the first broker. Empty without security.
    pub fn configs(&self, port: u16) -> Result<ConfigMap, ConfigError> {
        let protocol = self.protocol();
        if self.has_acls && !protocol.has_sasl() && !self.needs_client_certificates {
            return Err("ACLs need clients with names, so add a user or require client certificates".into());
        }
        if !self.has_acls && !self.super_users.is_empty() {
            return Err("without ACLs, every user may do everything; turn ACLs on, or name no super user".into());
        }
        let mut configs = ConfigMap::new();
        let mut set = |name: &str, value: String| configs.insert(name.to_owned(), value);
        if protocol != SecurityProtocol::Plaintext {
            set("listeners", format!("{protocol}://:{port}"));
            set(MAP, format!("{protocol}:{protocol},CONTROLLER:{protocol}"));
        }
        if protocol.has_sasl() {
            set("sasl.enabled.mechanisms", self.mechanisms().join(","));
        }
        if self.accepts_unverified_tokens {
            set(SKIP_SIGNATURE_CHECK, "true".to_owned());
        }
        if self.needs_client_certificates {
            // On a listener with SASL, only the config with the listener's prefix counts.
            for listener in [protocol.name(), "CONTROLLER"] {
                set(&prefixed_name(listener, "ssl.client.auth"), "required".to_owned());
            }
        }
        if self.has_acls {
            let node = if protocol.has_sasl() { NODE_USER } else { NODE_SUBJECT };
            let names = self.super_users.iter().map(String::as_str).chain([node]);
            let principals: Vec<String> = names.map(|name| Principal::user(name).to_string()).collect();
            set("authorizer.class.name", STANDARD_AUTHORIZER.to_owned());
            set("super.users", principals.join(";"));
        }
        Ok(configs)
    }

    /// Returns the user's own configs on top of [`Self::configs`].
    pub fn merge_configs(&self, port: u16, own: ConfigMap) -> Result<ConfigMap, ConfigError> {
        let mut configs = self.configs(port)?;
        if let Some((super_users, rules)) = configs.get_mut("super.users").zip(own.get("ssl.principal.mapping.rules")) {
            *super_users = map_subjects(super_users, &PrincipalMapping::parse(rules)?);
        }
        if own.contains_key("listeners") {
            // The user's listeners can have any of the default names, and need client certificates under any name.
            if let Some(map) = configs.get_mut(MAP) {
                *map = format!("{DEFAULT_PROTOCOLS},CONTROLLER:{}", self.protocol());
            }
            let names = own["listeners"].split(',').filter_map(|entry| entry.split_once("://"));
            for (name, _) in names.filter(|_| self.needs_client_certificates) {
                let config = prefixed_name(name.trim(), "ssl.client.auth");
                configs.insert(config, "required".to_owned());
            }
        }
        // Nodes must stay super users, or they could not reach each other.
        let super_users = configs.get("super.users").zip(own.get("super.users"));
        let super_users =
            super_users.map(|(of_options, own)| ("super.users".to_owned(), format!("{own};{of_options}")));
        configs.extend(own.into_iter().chain(super_users));
        self.secure_controller_listeners(&mut configs);
        Ok(configs)
    }

    /// The user's configs can rename the controllers' listener, or leave it out of the map.
    fn secure_controller_listeners(&self, configs: &mut ConfigMap) {
        if self.protocol() == SecurityProtocol::Plaintext {
            return;
        }
        for name in controller_names(configs) {
            if mapped_protocol(configs, &name).is_none() {
                configs.entry(MAP.to_owned()).or_default().push_str(&format!(",{name}:{}", self.protocol()));
            }
            if self.needs_client_certificates {
                let config = prefixed_name(&name, "ssl.client.auth");
                configs.entry(config).or_insert_with(|| "required".to_owned());
            }
        }
    }

    fn mechanisms(&self) -> Vec<&'static str> {
        let mut mechanisms = Vec::new();
        if self.has_users {
            mechanisms.push(Mechanism::Plain.name());
            mechanisms.extend(ScramMechanism::ALL.iter().map(|mechanism| mechanism.name()));
        }
        if self.accepts_unverified_tokens {
            mechanisms.push(Mechanism::OAuthBearer.name());
        }
        mechanisms
    }
}

/// Applies `ssl.principal.mapping.rules` to the super users whose names are certificate subjects.
fn map_subjects(super_users: &str, mapping: &PrincipalMapping) -> String {
    let map = |principal: &str| {
        let subject = principal.strip_prefix("User:").filter(|name| name.starts_with("CN="));
        let name = subject.and_then(|subject| mapping.apply(subject));
        name.map_or_else(|| principal.to_owned(), |name| Principal::user(&name).to_string())
    };
    super_users.split(';').map(map).collect::<Vec<_>>().join(";")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_controllers_listener_stays_secured_under_the_users_own_configs() {
        let cases = [
            (MAP, "EXT:SASL_PLAINTEXT", "CONTROLLER:SASL_PLAINTEXT"),
            (MAP, "EXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "CONTROLLER:PLAINTEXT"),
            ("controller.listener.names", "CTRL", "CTRL:SASL_PLAINTEXT"),
        ];
        let options = SecurityOptions { has_users: true, ..SecurityOptions::default() };
        for (name, value, last_entry) in cases {
            let configs = options.merge_configs(9092, [(name.to_owned(), value.to_owned())].into()).unwrap();
            assert_eq!(configs[MAP].rsplit(',').next(), Some(last_entry), "{name}={value}");
        }
    }
}
