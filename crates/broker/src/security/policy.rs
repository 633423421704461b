//! The security configs of a node's listeners, and the credentials with which it connects to other nodes. They are read
//! once, when the node starts.

use std::sync::Arc;

use shore_base::Duration;
use shore_wire::security::jaas::JaasConfig;
use shore_wire::security::sasl::{Credentials, Mechanism};
use shore_wire::security::{Principal, SecurityProtocol};

use super::listeners::{Listener, ListenerId, listener_config, prefixed_name};
use super::principal_mapping::PrincipalMapping;
use super::tokens::TokenRules;
use super::{NODE_USER, Peer, issued_credentials, printable};
use crate::config::{ConfigMap, SKIP_SIGNATURE_CHECK, broker_config_default, check_broker_config};
use crate::node_config::NodeConfig;

/// The policies of all listeners of a node.
#[derive(Clone)]
pub(crate) struct Policies {
    brokers: Vec<Arc<ListenerPolicy>>,
    controller: Arc<ListenerPolicy>,
    pub inter_broker: ListenerId,
    /// `None` if the inter-broker listener has no SASL.
    pub broker_login: Option<Credentials>,
    /// `None` if the controllers' listener has no SASL.
    pub controller_login: Option<Credentials>,
}

/// How the clients of one listener authenticate.
pub(crate) struct ListenerPolicy {
    pub name: Arc<str>,
    pub protocol: SecurityProtocol,
    client_certificates: ClientCertificates,
    principal_mapping: PrincipalMapping,
    /// The enabled mechanisms, each with its `connections.max.reauth.ms`.
    mechanisms: Vec<(Mechanism, Option<Duration>)>,
    pub(super) plain_users: Option<JaasConfig>,
    pub(super) tokens: TokenRules,
    pub(super) max_login_frame_bytes: usize,
    pub failure_delay: Duration,
}

/// The values of `ssl.client.auth`.
#[derive(Clone, Copy, PartialEq)]
pub enum ClientCertificates {
    Ignored,
    Requested,
    Required,
}

impl ClientCertificates {
    /// On a listener with SASL, only the config with the listener's prefix counts.
    pub fn of(configs: &ConfigMap, listener: &str, protocol: SecurityProtocol) -> Self {
        let prefixed = prefixed_name(listener, "ssl.client.auth");
        let value = match protocol {
            SecurityProtocol::Ssl => listener_config(configs, listener, "ssl.client.auth"),
            SecurityProtocol::SaslSsl => configs.get(&prefixed).map(|value| value.trim()),
            SecurityProtocol::Plaintext | SecurityProtocol::SaslPlaintext => None,
        };
        match value {
            Some("required") => Self::Required,
            Some("requested") => Self::Requested,
            _ => Self::Ignored,
        }
    }
}

impl Policies {
    pub fn new(node: &NodeConfig) -> Result<Self, String> {
        check_listener_configs(&node.static_configs)?;
        let policy = |listener| ListenerPolicy::new(&node.static_configs, listener).map(Arc::new);
        let mut brokers = Vec::new();
        for listener in node.listeners() {
            brokers.push(policy(listener)?);
        }
        let controller = policy(node.controller_listener())?;
        let inter_broker = node.inter_broker_listener();
        let mut policies = Self { brokers, controller, inter_broker, broker_login: None, controller_login: None };
        policies.broker_login = policies.get(inter_broker).login(node, "sasl.mechanism.inter.broker.protocol")?;
        policies.controller_login = policies.controller.login(node, "sasl.mechanism.controller.protocol")?;
        Ok(policies)
    }

    pub fn get(&self, listener: ListenerId) -> &Arc<ListenerPolicy> {
        match listener {
            ListenerId::Broker(index) => &self.brokers[usize::from(index)],
            ListenerId::Controller => &self.controller,
        }
    }
}

impl ListenerPolicy {
    fn new(configs: &ConfigMap, listener: Listener) -> Result<Self, String> {
        let mechanism_names = listener.mechanism_names(configs);
        let max_login_frame_bytes = listener.max_login_frame_bytes(configs).unwrap_or(0);
        let Listener { name, protocol, .. } = listener;
        let config = |config: &str| {
            listener_config(configs, &name, config).or_else(|| broker_config_default(config)).unwrap_or_default()
        };
        let mut mechanisms = Vec::new();
        for mechanism in &mechanism_names {
            let mechanism = Mechanism::from_name(mechanism)
                .map_err(|error| format!("sasl.enabled.mechanisms of the listener {name}: {error}"))?;
            let max_session = mechanism_config(configs, &name, mechanism, "connections.max.reauth.ms");
            let max_session = max_session.and_then(|millis| millis.parse::<u32>().ok()).filter(|&millis| millis > 0);
            mechanisms.push((mechanism, max_session.map(|millis| Duration::from_millis(millis.into()))));
        }
        if protocol.has_sasl() && mechanisms.is_empty() {
            return Err(format!("the listener {name} has no SASL mechanism; set sasl.enabled.mechanisms"));
        }
        let token_jaas = jaas_config(configs, &name, Mechanism::OAuthBearer)?.unwrap_or_default();
        let failure_delay_ms = config("connection.failed.authentication.delay.ms").parse().unwrap_or(0);
        Ok(Self {
            protocol,
            client_certificates: ClientCertificates::of(configs, &name, protocol),
            principal_mapping: PrincipalMapping::parse(config("ssl.principal.mapping.rules"))?,
            mechanisms,
            plain_users: jaas_config(configs, &name, Mechanism::Plain)?,
            tokens: TokenRules::new(&token_jaas, config(SKIP_SIGNATURE_CHECK).eq_ignore_ascii_case("true"))?,
            max_login_frame_bytes,
            failure_delay: Duration::from_millis(failure_delay_ms),
            name,
        })
    }

    pub fn mechanisms(&self) -> impl Iterator<Item = Mechanism> {
        self.mechanisms.iter().map(|(mechanism, _)| *mechanism)
    }

    /// How long a session lasts. `None` for no limit.
    pub fn max_session(&self, mechanism: Mechanism) -> Option<Duration> {
        self.mechanisms.iter().find(|(enabled, _)| *enabled == mechanism)?.1
    }

    pub fn unsupported_mechanism(&self, name: &str) -> String {
        let enabled: Vec<&str> = self.mechanisms().map(Mechanism::name).collect();
        format!("the SASL mechanism {} is not enabled; use {}", printable(name), enabled.join(" or "))
    }

    /// The principal of a connection before any SASL login.
    pub fn certificate_principal(&self, peer: &Peer) -> Result<Principal, String> {
        match (self.client_certificates, &peer.certificate) {
            (ClientCertificates::Required, None) => {
                Err(format!("the listener {} requires a client certificate (ssl.client.auth)", self.name))
            }
            (ClientCertificates::Requested | ClientCertificates::Required, Some(subject))
                if !self.protocol.has_sasl() =>
            {
                let no_rule = || format!("no rule of ssl.principal.mapping.rules applies to {}", printable(subject));
                Ok(Principal::user(&self.principal_mapping.apply(subject).ok_or_else(no_rule)?))
            }
            _ => Ok(Principal::anonymous()),
        }
    }

    /// The credentials with which a node connects to this listener of other nodes. Without a configured mechanism,
    /// they are those that the host has issued, which only the nodes of the same world accept.
    fn login(&self, node: &NodeConfig, mechanism_config: &str) -> Result<Option<Credentials>, String> {
        if !self.protocol.has_sasl() {
            let with_context = |error| format!("{error}, which is the subject of the nodes' own certificates");
            self.certificate_principal(&Peer::of_node(String::new())).map_err(with_context)?;
            return Ok(None);
        }
        let Some(mechanism) = node.static_configs.get(mechanism_config) else {
            return Ok(Some(issued_credentials(node.secret, NODE_USER)));
        };
        let with_context = |error| format!("{mechanism_config}: {error}");
        let mechanism = Mechanism::from_name(mechanism.trim()).map_err(with_context)?;
        if !self.mechanisms().any(|enabled| enabled == mechanism) {
            return Err(format!("{mechanism_config} must be in sasl.enabled.mechanisms of the listener {}", self.name));
        }
        let jaas = jaas_config(&node.static_configs, &self.name, mechanism)?.unwrap_or_default();
        Credentials::from_jaas(mechanism, &jaas).map(Some).map_err(with_context)
    }
}

/// The value of `listener.name.LISTENER.MECHANISM.NAME`, or else that of the listener.
fn mechanism_config<'a>(configs: &'a ConfigMap, listener: &str, mechanism: Mechanism, name: &str) -> Option<&'a str> {
    let prefixed = format!("{}.{name}", mechanism.name().to_ascii_lowercase());
    listener_config(configs, listener, &prefixed).or_else(|| listener_config(configs, listener, name))
}

fn jaas_config(configs: &ConfigMap, listener: &str, mechanism: Mechanism) -> Result<Option<JaasConfig>, String> {
    let jaas = mechanism_config(configs, listener, mechanism, "sasl.jaas.config").map(JaasConfig::parse).transpose();
    jaas.map_err(|error| format!("sasl.jaas.config of the listener {listener} for {}: {error}", mechanism.name()))
}

/// Checks the values of configs with a listener's prefix. A class that would check passwords or tokens is refused
/// there too, because ignoring it would let the wrong clients in.
fn check_listener_configs(configs: &ConfigMap) -> Result<(), String> {
    for (prefixed, value) in configs {
        let Some((_, name)) = prefixed.strip_prefix("listener.name.").and_then(|rest| rest.split_once('.')) else {
            continue;
        };
        let without_mechanism = name.split_once('.').filter(|(first, _)| Mechanism::from_name(first).is_ok());
        check_broker_config(without_mechanism.map_or(name, |(_, name)| name), value)?;
    }
    Ok(())
}
