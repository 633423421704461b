//! The options for TLS, users and ACLs.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::{Args, ValueHint};
use shore_broker::{SecurityOptions, broker_config_names};
use shore_wire::security::Password;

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

/// The parsed [`SecurityArgs`].
pub(crate) struct Security {
    pub options: SecurityOptions,
    pub users: Vec<(String, Password)>,
    pub tls_files: TlsFiles,
}

impl SecurityArgs {
    pub fn parse(self, has_registry: bool) -> Result<Security, String> {
        let users: Vec<_> = self.users.iter().map(|text| parse_user(text)).collect::<Result<_, _>>()?;
        let mut options = SecurityOptions {
            has_tls: self.tls || self.tls_cert.is_some(),
            client_certificates: self.client_certificates,
            users: users.iter().map(|(name, _)| name.clone()).collect(),
            accepts_unverified_tokens: self.oauth_without_signature_check,
            has_acls: self.acls,
            super_users: self.super_users,
            // The registry uses only its own topic, and its port has a password.
            exempts_registry: has_registry,
        };
        if self.acls && options.super_users.is_empty() {
            // With SASL, the login names the principal. Otherwise the subject of the certificate does.
            let names = if options.protocol().has_sasl() { &options.users } else { &options.client_certificates };
            options.super_users.extend(names.first().cloned());
        }
        let tls_files = TlsFiles { certificate_and_key: self.tls_cert.zip(self.tls_key), ca: self.tls_ca };
        Ok(Security { options, users, tls_files })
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

fn parse_user(text: &str) -> Result<(String, Password), String> {
    let parts = text.split_once(':').filter(|(name, password)| !name.is_empty() && !password.is_empty());
    let (name, password) = parts.ok_or("--user needs a name and a password, such as alice:secret")?;
    Ok((name.to_owned(), Password::new(password)))
}
