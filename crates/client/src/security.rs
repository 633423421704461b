//! Reads `security.protocol`, `sasl.*` and `ssl.*`, as Java's clients and librdkafka spell them.

use std::collections::BTreeMap;
use std::sync::Arc;

use shore_wire::security::jaas::JaasConfig;
use shore_wire::security::sasl::{Credentials, Mechanism};
use shore_wire::security::{Password, SecurityProtocol};

use crate::config::{ClientConfig, TlsConfig};

shore_base::message_error! {
    /// Why the security configs of a client are invalid. It never quotes a password.
    pub struct SecurityConfigError;
}

impl ClientConfig {
    /// Sets [`Self::sasl`] and [`Self::tls`] from the security configs among `properties`.
    ///
    /// With `security.protocol`, both are replaced. Without it, the protocol stays, and so do the credentials and the
    /// TLS settings unless `properties` has others.
    pub fn set_security(&mut self, properties: &BTreeMap<String, String>) -> Result<(), SecurityConfigError> {
        let has_credentials = CREDENTIALS.iter().any(|name| properties.contains_key(*name));
        let Some(name) = properties.get("security.protocol") else {
            if has_credentials && self.sasl.is_none() {
                return Err("SASL credentials need security.protocol=SASL_PLAINTEXT or SASL_SSL".into());
            }
            if has_credentials {
                self.sasl = Some(read_credentials(properties)?);
            }
            let tls = read_tls(properties);
            if self.tls.is_some() && !tls.properties.is_empty() {
                self.tls = Some(tls);
            }
            return Ok(());
        };
        let protocol = SecurityProtocol::from_name(name.trim()).ok_or_else(|| {
            format!(
                "Invalid value {name} for configuration security.protocol: String must be one of (case insensitive): \
                 SASL_SSL, PLAINTEXT, SSL, SASL_PLAINTEXT"
            )
        })?;
        self.sasl = protocol.has_sasl().then(|| read_credentials(properties)).transpose()?;
        self.tls = protocol.has_tls().then(|| read_tls(properties));
        Ok(())
    }

    /// Whether a config is one that [`Self::set_security`] knows.
    pub fn is_security_property(name: &str) -> bool {
        const OTHERS: [&str; 5] = [
            "security.protocol",
            "sasl.mechanism",
            "sasl.mechanisms",
            "sasl.password",
            "enable.sasl.oauthbearer.unsecure.jwt",
        ];
        CREDENTIALS.contains(&name) || OTHERS.contains(&name) || is_tls_property(name)
    }
}

/// Each of these configs names a user.
const CREDENTIALS: [&str; 3] = ["sasl.jaas.config", "sasl.username", "sasl.oauthbearer.config"];

fn read_credentials(properties: &BTreeMap<String, String>) -> Result<Credentials, SecurityConfigError> {
    let get = |name: &str| properties.get(name).map(String::as_str);
    // The default of Kafka's clients is Kerberos.
    let mechanism = get("sasl.mechanism").or(get("sasl.mechanisms"));
    let mechanism = mechanism.ok_or("set sasl.mechanism to PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER")?;
    let mechanism = Mechanism::from_name(mechanism.trim()).map_err(|error| error.to_string())?;
    if let Some(jaas) = get("sasl.jaas.config") {
        let jaas = JaasConfig::parse(jaas).map_err(|error| error.to_string())?;
        return Ok(Credentials::from_jaas(mechanism, &jaas).map_err(|error| error.to_string())?);
    }
    if mechanism == Mechanism::OAuthBearer {
        let mut claims = get("sasl.oauthbearer.config").unwrap_or_default().split(' ');
        let user = claims.find_map(|claim| claim.strip_prefix("principal="));
        let user = user.ok_or("OAUTHBEARER needs sasl.jaas.config, or sasl.oauthbearer.config=principal=NAME")?;
        return Ok(Credentials::with_unsigned_token(user));
    }
    let (Some(username), Some(password)) = (get("sasl.username"), get("sasl.password")) else {
        return Err(format!("{} needs sasl.jaas.config, or sasl.username and sasl.password", mechanism.name()).into());
    };
    Ok(Credentials { mechanism, username: username.to_owned(), password: Password::new(password) })
}

fn read_tls(properties: &BTreeMap<String, String>) -> Arc<TlsConfig> {
    let mut tls = TlsConfig::default();
    for (name, value) in properties.iter().filter(|(name, _)| is_tls_property(name)) {
        tls.properties.insert(name.clone(), Password::new(value));
    }
    Arc::new(tls)
}

fn is_tls_property(name: &str) -> bool {
    name.starts_with("ssl.") || name == "enable.ssl.certificate.verification"
}
