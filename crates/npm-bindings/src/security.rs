//! The security configs of a cluster, the logins of the package's own clients, and the ACLs that they have needed.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use shore_broker::{
    ClientCertificates, Listener, NodeConfig, Role, SecurityOptions, check_static_configs, configured_listeners,
};
use shore_cli::ClientSettings;
use shore_client::{ClientConfig, Input, TlsConfig};
use shore_wire::security::Password;
use shore_wire::security::acl::{Acl, smallest_set};
use shore_wire::security::sasl::{Credentials, Mechanism};
use tsify::{Ts, Tsify};
use wasm_bindgen::prelude::*;

use crate::cluster::Cluster;
use crate::values::{from_js, to_js};

/// Fails if an option or a config is invalid.
#[wasm_bindgen(js_name = resolveSecurity)]
pub fn resolve_security(request: Ts<SecurityRequest>) -> Result<Ts<ResolvedSecurity>, String> {
    let request: SecurityRequest = from_js(request)?;
    let options = SecurityOptions {
        has_tls: request.has_tls,
        client_certificates: request.client_certificates,
        users: request.users,
        accepts_unverified_tokens: request.accepts_unverified_tokens,
        has_acls: request.has_acls,
        super_users: request.super_users,
        exempts_registry: false,
    };
    let mut configs = options.configs(request.port, request.configs)?;
    configs.entry("listeners".to_owned()).or_insert_with(|| format!("PLAINTEXT://:{}", request.port));
    check_static_configs(&configs)?;
    let mut listeners = configured_listeners(&configs)?;
    listeners.retain(|listener| listener.role == Role::Broker);
    let listeners = listeners.into_iter().map(|listener| ListenerConfig::new(listener, &configs)).collect();
    Ok(to_js(&ResolvedSecurity { configs, listeners }))
}

/// [`SecurityOptions`], and the user's own configs.
#[derive(Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(hashmap_as_object)]
pub struct SecurityRequest {
    has_tls: bool,
    client_certificates: Vec<String>,
    users: Vec<String>,
    accepts_unverified_tokens: bool,
    has_acls: bool,
    super_users: Vec<String>,
    /// The port of the first listener, unless the configs have `listeners`.
    port: u16,
    configs: BTreeMap<String, String>,
}

#[derive(Serialize, Tsify)]
#[tsify(hashmap_as_object)]
pub struct ResolvedSecurity {
    configs: BTreeMap<String, String>,
    /// Those of the first broker.
    listeners: Vec<ListenerConfig>,
}

/// A host is empty if the configs name none.
#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct ListenerConfig {
    name: String,
    protocol: &'static str,
    has_tls: bool,
    /// Best first. Empty without SASL.
    mechanisms: Vec<&'static str>,
    #[tsify(type = "'none' | 'requested' | 'required'")]
    client_auth: &'static str,
    host: String,
    port: u16,
    advertised_host: String,
    advertised_port: u16,
}

impl ListenerConfig {
    fn new(listener: Listener, configs: &BTreeMap<String, String>) -> Self {
        let mechanisms = ClientSettings::mechanisms(&listener, configs).iter().map(|it| it.name()).collect();
        let Listener { name, protocol, host, port, advertised_host, advertised_port, .. } = listener;
        Self {
            name: name.to_string(),
            protocol: protocol.name(),
            has_tls: protocol.has_tls(),
            mechanisms,
            client_auth: match ClientCertificates::of(configs, &name, protocol) {
                ClientCertificates::Ignored => "none",
                ClientCertificates::Requested => "requested",
                ClientCertificates::Required => "required",
            },
            host,
            port,
            advertised_host,
            advertised_port,
        }
    }
}

/// `sasl.server.max.receive.size` for each listener of a broker, or `None` for one without SASL.
pub fn max_login_frame_bytes(broker: &NodeConfig) -> Vec<Option<usize>> {
    broker.listeners().iter().map(|listener| listener.max_login_frame_bytes(&broker.static_configs)).collect()
}

/// What one of the package's clients presents to the first listener.
#[derive(Deserialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Login {
    has_tls: bool,
    /// The subject of the client's certificate.
    #[tsify(optional)]
    subject: Option<String>,
    /// With OAUTHBEARER, the client asks for a token before each login.
    #[tsify(optional)]
    mechanism: Option<String>,
    username: String,
    password: String,
}

impl Login {
    pub fn apply(&self, config: ClientConfig) -> ClientConfig {
        let mechanism = self.mechanism.as_deref().and_then(|name| Mechanism::from_name(name).ok());
        let password = Password::new(&self.password);
        ClientConfig {
            tls: self.has_tls.then(|| Arc::new(TlsConfig { subject: self.subject.clone(), ..TlsConfig::default() })),
            sasl: mechanism.map(|mechanism| Credentials { mechanism, username: self.username.clone(), password }),
            asks_for_credentials: mechanism == Some(Mechanism::OAuthBearer),
            ..config
        }
    }
}

#[wasm_bindgen]
impl Cluster {
    /// The reply to the event `needsToken`.
    #[wasm_bindgen(js_name = provideToken)]
    pub fn provide_token(&self, client: u32, token: &str) {
        let password = Password::new(token);
        self.with_client(client, |client, clock| {
            client.set_credentials(Credentials {
                mechanism: Mechanism::OAuthBearer,
                username: String::new(),
                password,
            });
            client.handle(clock.now, Input::Wake);
            Some(())
        });
    }

    /// Whether all running nodes have applied the same metadata, and so know the same users and ACLs.
    #[wasm_bindgen(js_name = isMetadataInSync)]
    pub fn is_metadata_in_sync(&self) -> Result<bool, String> {
        self.with_host(|host| {
            let mut offsets = host.cluster().running_nodes().map(|node| node.committed_metadata_end());
            let first = offsets.next();
            offsets.all(|offset| Some(offset) == first)
        })
    }

    /// The smallest set of ACLs for all requests since `forgetNeededAcls`, sorted by principal.
    #[wasm_bindgen(js_name = neededAcls)]
    pub fn needed_acls(&self) -> Ts<NeededAcls> {
        self.collect_needed_acls();
        to_js(&NeededAcls(smallest_set(&self.needed_acls.borrow()).iter().map(NeededAcl::from).collect()))
    }

    /// Call this while the cluster is not running.
    #[wasm_bindgen(js_name = forgetNeededAcls)]
    pub fn forget_needed_acls(&self) {
        self.needed_acls.take();
    }
}

impl Cluster {
    /// Copies the needed ACLs from the world, because a restart replaces the world.
    pub(crate) fn collect_needed_acls(&self) {
        if let Some(host) = &self.state.borrow().host {
            self.needed_acls.borrow_mut().extend(host.cluster().needed_acls());
        }
    }
}

#[derive(Serialize, Tsify)]
pub struct NeededAcls(Vec<NeededAcl>);

/// Allows an operation on one resource, from all hosts.
#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct NeededAcl {
    principal: String,
    operation: i8,
    resource_type: i8,
    resource_name: String,
    command: String,
}

impl From<&Acl> for NeededAcl {
    fn from(acl: &Acl) -> Self {
        Self {
            principal: acl.principal.clone(),
            operation: acl.operation.code(),
            resource_type: acl.resource_type.code(),
            resource_name: acl.resource_name.clone(),
            command: acl.add_command(),
        }
    }
}
