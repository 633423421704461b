//! The short form of the usual security configs: options such as `--tls --user alice:secret --acls`, and the option
//! `security` of the npm package. All their rules are here, so the errors name neither spelling.

use shore_wire::security::sasl::Mechanism;
use shore_wire::security::scram::ScramMechanism;
use shore_wire::security::{Principal, SecurityProtocol};

use super::listeners::{
    Listener, MAP, application_index, configured_listeners, controller_listener, controller_names, inter_broker_index,
    mapped_protocol, prefixed_name,
};
use super::principal_mapping::PrincipalMapping;
use super::{NODE_USER, REGISTRY_USER, is_reserved_user};
use crate::config::{ConfigMap, SKIP_SIGNATURE_CHECK, STANDARD_AUTHORIZER};
use crate::node_config::{ConfigError, Role};

const DEFAULT_PROTOCOLS: &str = "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL";
const INTER_BROKER_LISTENER: &str = "inter.broker.listener.name";
const SUPER_USERS: &str = "super.users";

/// How a cluster is secured. The default is no security.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SecurityOptions {
    pub has_tls: bool,
    /// The common names of the certificates that the host issues. With any, each client needs a certificate. Without
    /// SASL, its subject is the principal.
    pub client_certificates: Vec<String>,
    /// The users that the host creates. They log in with PLAIN or SCRAM.
    pub users: Vec<String>,
    /// Clients can log in with OAUTHBEARER. Signatures are not checked, so each client can claim to be anybody.
    pub accepts_unverified_tokens: bool,
    pub has_acls: bool,
    /// The users or the client certificates to which ACLs do not apply.
    pub super_users: Vec<String>,
    /// ACLs do not apply to the schema registry either.
    pub exempts_registry: bool,
}

impl SecurityOptions {
    /// Checks the options, and returns their broker configs with the user's `own` ones on top. `port` is that of the
    /// first broker, unless `own` has listeners.
    pub fn configs(&self, port: u16, own: ConfigMap) -> Result<ConfigMap, ConfigError> {
        self.check_names()?;
        let mut configs = self.default_configs(port)?;
        if let Some(listeners) = own.get("listeners") {
            self.secure_own_listeners(listeners, &mut configs);
        }
        configs.extend(own);
        if self.protocol() == SecurityProtocol::Plaintext {
            return Ok(configs);
        }
        self.secure_controller_listeners(&mut configs);
        let mut listeners = configured_listeners(&configs)?;
        listeners.retain(|listener| listener.role == Role::Broker);
        self.check_listeners(&listeners)?;
        if self.has_acls {
            self.add_super_users(&listeners, &mut configs)?;
            self.choose_inter_broker_listener(&listeners, &mut configs)?;
            self.check_controller_listener(&configs)?;
        }
        Ok(configs)
    }

    /// The protocol of all listeners, unless the user has configured them.
    pub fn protocol(&self) -> SecurityProtocol {
        let has_tls = self.has_tls || self.needs_client_certificates();
        SecurityProtocol::new(has_tls, !self.users.is_empty() || self.accepts_unverified_tokens)
    }

    fn needs_client_certificates(&self) -> bool {
        !self.client_certificates.is_empty()
    }

    fn check_names(&self) -> Result<(), String> {
        for (index, name) in self.users.iter().enumerate() {
            if name.is_empty() || !name.bytes().all(|byte| byte.is_ascii_graphic()) {
                return Err("a user needs a name of ASCII characters without spaces".to_owned());
            }
            if self.users[..index].contains(name) {
                return Err(format!("the user {name} is given twice; give each user one password"));
            }
        }
        if !self.client_certificates.iter().all(|name| is_certificate_name(name)) {
            let allowed = "up to 64 letters, digits, `.`, `_`, `-` and `@`";
            return Err(format!("a client certificate needs a name of {allowed}"));
        }
        if let Some(name) = self.users.iter().chain(&self.client_certificates).find(|name| is_reserved_user(name)) {
            return Err(format!("the name {name} is reserved; choose another"));
        }
        if self.super_users.iter().any(|name| name.is_empty() || name.contains(';') || name.starts_with("User:")) {
            return Err("a super user needs the name of one user, without `User:`".to_owned());
        }
        Ok(())
    }

    fn default_configs(&self, port: u16) -> Result<ConfigMap, ConfigError> {
        let protocol = self.protocol();
        if self.has_acls && !protocol.has_sasl() && !self.needs_client_certificates() {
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
        if self.needs_client_certificates() {
            // On a listener with SASL, only the config with the listener's prefix counts.
            for listener in [protocol.name(), "CONTROLLER"] {
                set(&prefixed_name(listener, "ssl.client.auth"), "required".to_owned());
            }
        }
        if self.has_acls {
            set("authorizer.class.name", STANDARD_AUTHORIZER.to_owned());
        }
        Ok(configs)
    }

    /// The user's listeners can have any of the default names, and need client certificates under any name.
    fn secure_own_listeners(&self, listeners: &str, configs: &mut ConfigMap) {
        if let Some(map) = configs.get_mut(MAP) {
            *map = format!("{DEFAULT_PROTOCOLS},CONTROLLER:{}", self.protocol());
        }
        let names = listeners.split(',').filter_map(|entry| entry.split_once("://"));
        for (name, _) in names.filter(|_| self.needs_client_certificates()) {
            configs.insert(prefixed_name(name.trim(), "ssl.client.auth"), "required".to_owned());
        }
    }

    /// The user's configs can rename the controllers' listener, or leave it out of the map.
    fn secure_controller_listeners(&self, configs: &mut ConfigMap) {
        for name in controller_names(configs) {
            if mapped_protocol(configs, &name).is_none() {
                configs.entry(MAP.to_owned()).or_default().push_str(&format!(",{name}:{}", self.protocol()));
            }
            if self.needs_client_certificates() {
                let config = prefixed_name(&name, "ssl.client.auth");
                configs.entry(config).or_insert_with(|| "required".to_owned());
            }
        }
    }

    /// Refuses an option that the user's own listeners would make ineffective.
    fn check_listeners(&self, listeners: &[Listener]) -> Result<(), &'static str> {
        let wanted = self.protocol();
        if wanted.has_tls() && !listeners.iter().any(|listener| listener.protocol.has_tls()) {
            return Err("the options ask for TLS, but the config listeners has no listener with SSL or SASL_SSL");
        }
        if wanted.has_sasl() && !listeners.iter().any(|listener| listener.protocol.has_sasl()) {
            return Err("the options ask for a login, but the config listeners has no listener with SASL");
        }
        Ok(())
    }

    /// Adds the super users of the options and the nodes to those of the user's own config.
    fn add_super_users(&self, listeners: &[Listener], configs: &mut ConfigMap) -> Result<(), ConfigError> {
        let has_sasl = self.protocol().has_sasl();
        let mut principals: Vec<String> = configs.get(SUPER_USERS).cloned().into_iter().collect();
        for name in &self.super_users {
            let is_common_name = !has_sasl && self.client_certificates.contains(name);
            let subject = if is_common_name { format!("CN={name}") } else { name.clone() };
            principals.push(map_subject(&subject, configs)?);
        }
        let application_listener = &listeners[application_index(configs, listeners)];
        if self.exempts_registry && application_listener.authenticates(configs) {
            principals.push(own_principal(REGISTRY_USER, application_listener.protocol.has_sasl(), configs)?);
        }
        principals.push(own_principal(NODE_USER, has_sasl, configs)?);
        configs.insert(SUPER_USERS.to_owned(), principals.join(";"));
        Ok(())
    }

    /// As in Kafka, brokers prefer the listener PLAINTEXT. They would be anonymous there, and could not replicate.
    fn choose_inter_broker_listener(&self, listeners: &[Listener], configs: &mut ConfigMap) -> Result<(), ConfigError> {
        const MECHANISM: &str = "sasl.mechanism.inter.broker.protocol";
        let default = &listeners[inter_broker_index(configs, listeners)];
        if is_node_super_user(default, MECHANISM, configs) {
            return Ok(());
        }
        let Some(suitable) = listeners.iter().find(|listener| is_node_super_user(listener, MECHANISM, configs)) else {
            return Err(format!("ACLs need brokers that authenticate; add a listener with {}", self.protocol()).into());
        };
        let own_choice = [INTER_BROKER_LISTENER, "security.inter.broker.protocol"];
        if let Some(config) = own_choice.iter().find(|config| configs.contains_key(**config)) {
            let problem = format!("on the listener {}, the brokers are no super users", default.name);
            return Err(format!("{problem}, so ACLs would stop replication; set {config}={}", suitable.name).into());
        }
        configs.insert(INTER_BROKER_LISTENER.to_owned(), suitable.name.to_string());
        Ok(())
    }

    /// Refuses ACLs under which the nodes could not reach their controller.
    fn check_controller_listener(&self, configs: &ConfigMap) -> Result<(), String> {
        let listener = controller_listener(configs);
        if is_node_super_user(&listener, "sasl.mechanism.controller.protocol", configs) {
            return Ok(());
        }
        Err(format!("ACLs need nodes that authenticate; put {}:{} into {MAP}", listener.name, self.protocol()))
    }

    fn mechanisms(&self) -> Vec<&'static str> {
        let mut mechanisms = Vec::new();
        if !self.users.is_empty() {
            mechanisms.push(Mechanism::Plain.name());
            mechanisms.extend(ScramMechanism::ALL.iter().map(|mechanism| mechanism.name()));
        }
        if self.accepts_unverified_tokens {
            mechanisms.push(Mechanism::OAuthBearer.name());
        }
        mechanisms
    }
}

/// The name becomes a part of a file name and of a subject.
fn is_certificate_name(name: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._-@".contains(&byte);
    (1..=64).contains(&name.len()) && name.bytes().all(is_allowed)
}

/// Whether a node that connects to this listener of another node is a super user there.
fn is_node_super_user(listener: &Listener, mechanism_config: &str, configs: &ConfigMap) -> bool {
    if listener.protocol.has_sasl() && configs.contains_key(mechanism_config) {
        // The nodes log in with the user's JAAS config, and the user decides about their permissions.
        return true;
    }
    let principal = match listener.authenticates(configs) {
        true => own_principal(NODE_USER, listener.protocol.has_sasl(), configs).unwrap_or_default(),
        false => Principal::anonymous().to_string(),
    };
    configs[SUPER_USERS].split(';').any(|user| user.trim() == principal)
}

/// The principal of a node or an application. With SASL its login names it, and otherwise its certificate does.
fn own_principal(user: &str, has_sasl: bool, configs: &ConfigMap) -> Result<String, String> {
    if has_sasl { Ok(Principal::user(user).to_string()) } else { map_subject(&format!("CN={user}"), configs) }
}

/// The principal with this name. `ssl.principal.mapping.rules` applies if the name is the subject of a certificate.
fn map_subject(name: &str, configs: &ConfigMap) -> Result<String, String> {
    let rules = configs.get("ssl.principal.mapping.rules").filter(|_| name.starts_with("CN="));
    let mapping = rules.map(|rules| PrincipalMapping::parse(rules)).transpose()?;
    let mapped = mapping.and_then(|mapping| mapping.apply(name));
    Ok(Principal::user(mapped.as_deref().unwrap_or(name)).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_controllers_listener_stays_secured_under_the_users_own_configs() {
        let cases = [
            (MAP, "SASL_PLAINTEXT:SASL_PLAINTEXT", "CONTROLLER:SASL_PLAINTEXT"),
            (MAP, "SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "CONTROLLER:PLAINTEXT"),
            ("controller.listener.names", "CTRL", "CTRL:SASL_PLAINTEXT"),
        ];
        let options = SecurityOptions { users: vec!["alice".to_owned()], ..SecurityOptions::default() };
        for (name, value, last_entry) in cases {
            let configs = options.configs(9092, [(name.to_owned(), value.to_owned())].into()).unwrap();
            assert_eq!(configs[MAP].rsplit(',').next(), Some(last_entry), "{name}={value}");
        }
    }
}
