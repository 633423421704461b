//! Tells the user who can get into a cluster. A config that does not do what they meant shows up here.

use shore_broker::{ClientCertificates, Listener, NODE_SUBJECT, NODE_USER, listener_config, prefixed_name};
use shore_wire::security::SecurityProtocol;

use crate::ServeOptions;

impl ServeOptions {
    /// Lines for the log: who can connect to each listener, and what they may do.
    pub fn describe_access(&self) -> Vec<String> {
        let describe = |listener: &Listener| {
            format!("listener {} ({}) admits {}", listener.name, listener.protocol, self.admitted_clients(listener))
        };
        let mut lines: Vec<String> = self.listeners.iter().map(describe).collect();
        lines.push(self.describe_permissions());
        if !self.users.is_empty() {
            lines.push(
                "each --user has credentials for SCRAM-SHA-256 and SCRAM-SHA-512; change or delete both, one by one"
                    .into(),
            );
        }
        lines
    }

    /// Whether a listener has TLS or SASL, or ACLs are on.
    pub fn has_security(&self) -> bool {
        self.has_authorizer() || self.listeners.iter().any(|listener| listener.protocol != SecurityProtocol::Plaintext)
    }

    fn admitted_clients(&self, listener: &Listener) -> String {
        let Listener { name, protocol, .. } = listener;
        let needs_certificate = ClientCertificates::of(&self.configs, name, *protocol) == ClientCertificates::Required;
        let has_tokens = listener.mechanism_names(&self.configs).iter().any(|name| name == "OAUTHBEARER");
        let clients = match (needs_certificate, protocol.has_sasl()) {
            (false, false) => "ANYBODY, without authentication",
            (false, true) if has_tokens => "ANYBODY as any user, because OAUTHBEARER tokens are not verified",
            (false, true) => "clients with a password",
            (true, false) => "clients with any certificate of a trusted CA",
            (true, true) => "clients with a login, and any certificate of a trusted CA",
        };
        let is_meant_to_need_certificate = listener_config(&self.configs, name, "ssl.client.auth") == Some("required");
        if *protocol == SecurityProtocol::SaslSsl && is_meant_to_need_certificate && !needs_certificate {
            let config = prefixed_name(name, "ssl.client.auth");
            return format!("{clients}, and WITHOUT a certificate; with SASL, only {config} counts");
        }
        clients.to_owned()
    }

    fn describe_permissions(&self) -> String {
        if !self.has_authorizer() {
            return "ACLs are off, so each admitted client may do everything".to_owned();
        }
        let is_node = |user: &str| user.strip_prefix("User:").is_some_and(|it| [NODE_USER, NODE_SUBJECT].contains(&it));
        let all = self.configs.get("super.users").map_or("", String::as_str).split(';');
        let users: Vec<&str> = all.filter(|user| !user.is_empty() && !is_node(user)).collect();
        let users = if users.is_empty() { "nobody".to_owned() } else { users.join(" and ") };
        let allows_without_acls = self.configs.get("allow.everyone.if.no.acl.found");
        if allows_without_acls.is_some_and(|value| value.trim().eq_ignore_ascii_case("true")) {
            return "ACLs are on, but EACH admitted client may do everything with a resource without ACLs, including the \
                    cluster and its users"
                .to_owned();
        }
        format!("ACLs are on, and {users} may do everything; choose super users with --super-user")
    }
}
