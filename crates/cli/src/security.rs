//! The options for TLS, users and ACLs.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::{Args, ValueHint};
use shore_broker::{ClientCertificates, Listener, NODE_USER, SecurityOptions, broker_config_names};
use shore_wire::security::{Password, Principal};

use crate::listeners::controller_listener;

// Values with passwords are plain strings, because clap would quote an invalid one in its error.
#[derive(Args)]
pub(crate) struct SecurityArgs {
    /// Encrypt connections with TLS. Creates a CA and a certificate, and prints
    /// the settings for clients
    #[arg(long, verbatim_doc_comment)]
    tls: bool,

    /// Require a login with SASL PLAIN or SCRAM, and create this user; can be
    /// repeated
    #[arg(long = "user", value_name = "NAME:PASSWORD", verbatim_doc_comment)]
    users: Vec<String>,

    /// Deny everything that no ACL allows, except to super users
    #[arg(long)]
    acls: bool,

    /// Exempt this user from the ACLs; can be repeated [default: the first
    /// --user, or else the first --client-certificate]
    #[arg(long = "super-user", value_name = "NAME", requires = "acls", verbatim_doc_comment)]
    super_users: Vec<String>,

    /// Require TLS with client certificates, and issue one with the subject
    /// CN=NAME; can be repeated
    #[arg(long = "client-certificate", value_name = "NAME", verbatim_doc_comment)]
    client_certificates: Vec<String>,

    /// Require a login, and accept any OAUTHBEARER token without checking its
    /// signature, so that each client can claim to be any user
    #[arg(long, verbatim_doc_comment)]
    oauth_without_signature_check: bool,

    /// Use TLS with the certificate chain in this PEM file
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, requires = "tls_key")]
    tls_cert: Option<PathBuf>,

    /// The PEM file with the private key of --tls-cert, not encrypted
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, requires = "tls_cert")]
    tls_key: Option<PathBuf>,

    /// The PEM file with the CA of --tls-cert. Clients need a certificate of
    /// this CA with --config listener.name.LISTENER.ssl.client.auth=required
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, requires = "tls_cert", verbatim_doc_comment)]
    tls_ca: Option<PathBuf>,
}

/// The user's own PEM files.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TlsFiles {
    pub certificate_and_key: Option<(PathBuf, PathBuf)>,
    pub ca: Option<PathBuf>,
}

/// The validated [`SecurityArgs`].
pub(crate) struct Security {
    pub options: SecurityOptions,
    pub users: Vec<(String, Password)>,
    pub client_certificates: Vec<String>,
    pub tls_files: TlsFiles,
}

impl SecurityArgs {
    pub fn validate(self, has_registry: bool) -> Result<Security, String> {
        let mut users: Vec<(String, Password)> = Vec::new();
        for text in &self.users {
            let (name, password) = parse_user(text)?;
            if users.iter().any(|(other, _)| other == name) {
                return Err(format!("--user {name} is given twice; give each user one password"));
            }
            users.push((name.to_owned(), password));
        }
        for name in &self.client_certificates {
            check_certificate_name(name)?;
        }
        let mut options = SecurityOptions {
            has_tls: self.tls || self.tls_cert.is_some(),
            needs_client_certificates: !self.client_certificates.is_empty(),
            has_users: !users.is_empty(),
            accepts_unverified_tokens: self.oauth_without_signature_check,
            has_acls: self.acls,
            super_users: self.super_users,
        };
        // With SASL, the login names the principal. Otherwise the subject of the certificate does.
        let subjects = if options.protocol().has_sasl() { &[] } else { &self.client_certificates[..] };
        if self.acls && options.super_users.is_empty() {
            options.super_users.extend(users.first().map(|(name, _)| name).or(subjects.first()).cloned());
        }
        for name in &mut options.super_users {
            if name.is_empty() || name.contains(';') || name.starts_with("User:") {
                return Err("--super-user needs the name of one user, without `User:`".to_owned());
            }
            if subjects.contains(name) {
                name.insert_str(0, "CN=");
            }
        }
        // The registry uses only its own topic, and its port has a password.
        if self.acls && has_registry {
            let prefix = if options.protocol().has_sasl() { "" } else { "CN=" };
            let name = format!("{prefix}{}", shore_registry::NAME);
            options.super_users.retain(|other| *other != name);
            options.super_users.push(name);
        }
        let tls_files = TlsFiles { certificate_and_key: self.tls_cert.zip(self.tls_key), ca: self.tls_ca };
        Ok(Security { options, users, client_certificates: self.client_certificates, tls_files })
    }
}

impl Security {
    /// Refuses an option that the user's own listeners would make ineffective.
    pub fn check_listeners(&self, listeners: &[Listener]) -> Result<(), &'static str> {
        let wanted = self.options.protocol();
        if wanted.has_tls() && !listeners.iter().any(|listener| listener.protocol.has_tls()) {
            return Err("the options ask for TLS, but --config listeners has no listener with SSL or SASL_SSL");
        }
        if wanted.has_sasl() && !listeners.iter().any(|listener| listener.protocol.has_sasl()) {
            return Err("the options ask for a login, but --config listeners has no listener with SASL");
        }
        Ok(())
    }

    /// Refuses ACLs under which the nodes could not reach their controller.
    pub fn check_controller(&self, configs: &BTreeMap<String, String>) -> Result<(), String> {
        if !self.options.has_acls || configs["super.users"].split(';').any(|user| user == "User:ANONYMOUS") {
            return Ok(());
        }
        let Listener { name, protocol, .. } = controller_listener(configs)?;
        if protocol.has_sasl() || ClientCertificates::of(configs, &name, protocol) != ClientCertificates::Ignored {
            return Ok(());
        }
        let wanted = self.options.protocol();
        Err(format!("--acls needs nodes that authenticate; put {name}:{wanted} into listener.security.protocol.map"))
    }
}

/// Refuses a misspelled security config, which would leave the cluster open. Other unknown configs can belong to
/// plugins, as in Apache Kafka.
pub(crate) fn check_config_names(configs: &BTreeMap<String, String>) -> Result<(), String> {
    const PREFIXES: [&str; 6] = ["ssl.", "sasl.", "authorizer.", "super.", "security.", "listener"];
    for name in configs.keys() {
        // A listener's prefix can include a mechanism.
        let is_known = |known: &str| name == known || (name.starts_with("listener.name.") && name.ends_with(known));
        let is_about_security = PREFIXES.iter().any(|prefix| name.starts_with(prefix));
        if is_about_security && !broker_config_names().any(is_known) {
            return Err(format!("--config {name}: there is no such config; check its spelling"));
        }
    }
    Ok(())
}

fn parse_user(text: &str) -> Result<(&str, Password), String> {
    let parts = text.split_once(':').filter(|(name, password)| !name.is_empty() && !password.is_empty());
    let (name, password) = parts.ok_or("--user needs a name and a password, such as alice:secret")?;
    if !name.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err("--user needs a name of ASCII characters without spaces".to_owned());
    }
    if name == NODE_USER || name == Principal::anonymous().name() {
        return Err(format!("--user {name}: this name is reserved; choose another"));
    }
    Ok((name, Password::new(password)))
}

/// The name becomes a part of a file name and of a subject.
fn check_certificate_name(name: &str) -> Result<(), String> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._-@".contains(&byte);
    if !(1..=64).contains(&name.len()) || !name.bytes().all(is_allowed) {
        return Err("--client-certificate needs a name of up to 64 letters, digits, `.`, `_`, `-` and `@`".to_owned());
    }
    if name == NODE_USER {
        return Err(format!("--client-certificate {name}: this name is reserved; choose another"));
    }
    Ok(())
}
