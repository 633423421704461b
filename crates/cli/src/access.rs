//! Tells the user who can get into a cluster. A config that does not do what they meant shows up here.

use shore_broker::{ClientCertificates, Listener, NODE_SUBJECT, NODE_USER, Role, listener_config, prefixed_name};
use shore_wire::security::SecurityProtocol;

use crate::ServeOptions;

/// What the host has found in the directory of `--data`.
#[derive(Clone, Copy, Debug, Default)]
pub struct DataDirectory {
    /// An earlier start has stored a CA there.
    pub has_tls_files: bool,
    /// Its Unix permissions. 0 on other systems.
    pub mode: u32,
}

impl ServeOptions {
    /// Lines for the log: who can get in, and warnings about ways around the logins. `outside_address` returns an
    /// address of a listener that other machines can reach.
    pub fn access_log(
        &self,
        directory: DataDirectory,
        outside_address: impl Fn(&Listener) -> Option<String>,
    ) -> Vec<String> {
        let mut lines = Vec::new();
        if self.has_security() || directory.has_tls_files {
            lines = self.describe_access();
        }
        for listener in &self.listeners {
            lines.extend(outside_address(listener).and_then(|address| self.warn_of_open_listener(listener, &address)));
        }
        lines.extend(self.warn_of_open_http_port());
        lines.extend(self.warn_of_readable_directory(directory));
        lines
    }

    fn warn_of_open_listener(&self, listener: &Listener, address: &str) -> Option<String> {
        let Listener { name, protocol, role, .. } = listener;
        let has_tokens = self.accepts_tokens(listener);
        let needs_certificate = ClientCertificates::of(&self.configs, name, *protocol) == ClientCertificates::Required;
        if needs_certificate || (protocol.has_sasl() && !has_tokens) {
            return None;
        }
        let missing = if protocol.has_tls() { "authentication" } else { "authentication or encryption" };
        let consequence = match role {
            _ if has_tokens => "can be any user, because OAUTHBEARER tokens are not verified",
            _ if self.has_authorizer() => "has the permissions of User:ANONYMOUS",
            Role::Broker => "can read and write",
            Role::Controller => "can pose as a broker or a controller",
        };
        Some(format!(
            "listening on {address} without {missing}: everybody who can connect to listener {name} {consequence}"
        ))
    }

    fn warn_of_open_http_port(&self) -> Option<String> {
        let has_open_port = self.registry_port.or(self.connect_port).is_some() && !self.protects_all_http_ports;
        let consequence = "everybody who can connect can change schemas or connectors";
        let warning = format!("listening on {} without authentication or encryption: {consequence}", self.http_listen);
        (has_open_port && !self.http_listen.is_loopback()).then_some(warning)
    }

    /// A directory that a secured cluster creates is private, but an existing one keeps its permissions.
    fn warn_of_readable_directory(&self, directory: DataDirectory) -> Option<String> {
        const ENTERED_BY_OTHERS: u32 = 0o011;
        let path = self.data.as_ref()?.display();
        let warning = format!(
            "other users of this machine can read the credentials and the records in {path}; run `chmod 700 {path}`"
        );
        (self.is_restricted() && directory.mode & ENTERED_BY_OTHERS != 0).then_some(warning)
    }

    fn accepts_tokens(&self, listener: &Listener) -> bool {
        listener.mechanism_names(&self.configs).iter().any(|name| name == "OAUTHBEARER")
    }

    /// Who can connect to each listener, and what they may do.
    fn describe_access(&self) -> Vec<String> {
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
    fn has_security(&self) -> bool {
        self.has_authorizer() || self.listeners.iter().any(|listener| listener.protocol != SecurityProtocol::Plaintext)
    }

    fn admitted_clients(&self, listener: &Listener) -> String {
        let Listener { name, protocol, .. } = listener;
        let needs_certificate = ClientCertificates::of(&self.configs, name, *protocol) == ClientCertificates::Required;
        let has_tokens = self.accepts_tokens(listener);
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
