//! The `ssl.*` configs that brokers and clients share.

use std::path::Path;
use std::sync::Arc;

use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::CertificateDer;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{RootCertStore, SupportedCipherSuite, SupportedProtocolVersion, version};

use super::pem::Pem;
use super::x509;

/// Looks up a config.
pub struct Settings<'a>(pub &'a dyn Fn(&str) -> Option<&'a str>);

// Java's names come first, and then librdkafka's. Those that end with `location` name a file.
const CHAIN: [&str; 4] =
    ["ssl.keystore.certificate.chain", "ssl.keystore.location", "ssl.certificate.pem", "ssl.certificate.location"];
const KEY: [&str; 4] = ["ssl.keystore.key", "ssl.keystore.location", "ssl.key.pem", "ssl.key.location"];
const TRUSTSTORE: [&str; 4] =
    ["ssl.truststore.certificates", "ssl.truststore.location", "ssl.ca.pem", "ssl.ca.location"];

/// A certificate chain with its private key.
pub type Identity = Arc<SingleCertAndKey>;

impl Settings<'_> {
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0(name).map(str::trim)
    }

    pub fn identity(&self) -> Result<Option<Identity>, String> {
        match (self.pem(&CHAIN, "ssl.keystore.type")?, self.pem(&KEY, "ssl.keystore.type")?) {
            (Some(chain), Some(key)) => identity(&chain, &key).map(Some),
            (None, None) => Ok(None),
            (Some(chain), None) => Err(format!("the certificate in {} needs its key; set {}", chain.origin, KEY[0])),
            (None, Some(key)) => Err(format!("the key in {} needs its certificate; set {}", key.origin, CHAIN[0])),
        }
    }

    pub fn truststore(&self) -> Result<Option<Pem>, String> {
        self.pem(&TRUSTSTORE, "ssl.truststore.type")
    }

    fn pem(&self, names: &[&str], type_config: &str) -> Result<Option<Pem>, String> {
        let found = names.iter().find_map(|&name| Some((name, self.get(name).filter(|value| !value.is_empty())?)));
        let pem = match found {
            None => return Ok(None),
            Some((name, path)) if name.ends_with("location") => Pem::read(Path::new(path))?,
            Some((name, text)) => Pem { origin: name.to_owned(), text: text.to_owned() },
        };
        match self.get(type_config) {
            Some(kind) if !kind.eq_ignore_ascii_case("PEM") => Err(format!("{type_config} is {kind}; set it to PEM")),
            _ => Ok(Some(pem)),
        }
    }

    pub fn versions(&self) -> Result<Vec<&'static SupportedProtocolVersion>, String> {
        let mut versions = vec![("TLSv1.3", &version::TLS13), ("TLSv1.2", &version::TLS12)];
        versions.retain(|(name, _)| self.allows("ssl.enabled.protocols", name));
        if versions.is_empty() {
            return Err("ssl.enabled.protocols needs TLSv1.2 or TLSv1.3".to_owned());
        }
        Ok(versions.into_iter().map(|(_, version)| version).collect())
    }

    pub fn provider(&self) -> Result<Arc<CryptoProvider>, String> {
        let name = |suite: &SupportedCipherSuite| suite.suite().as_str().unwrap_or_default().replace("TLS13", "TLS");
        let mut provider = default_provider();
        provider.cipher_suites.retain(|suite| self.allows("ssl.cipher.suites", &name(suite)));
        if provider.cipher_suites.is_empty() {
            let names: Vec<String> = ring::DEFAULT_CIPHER_SUITES.iter().map(name).collect();
            return Err(format!("ssl.cipher.suites needs one of {}", names.join(", ")));
        }
        Ok(Arc::new(provider))
    }

    /// An empty list allows everything.
    fn allows(&self, list: &str, item: &str) -> bool {
        self.get(list).is_none_or(|list| list.is_empty() || list.split(',').any(|listed| listed.trim() == item))
    }
}

pub fn identity(chain: &Pem, key: &Pem) -> Result<Identity, String> {
    let certificates = chain.certificates()?;
    if x509::is_version_1(&certificates[0]) {
        return Err(format!(
            "the certificate in {} is X.509 v1; sign it again as v3, with `openssl x509 -req -in REQUEST -CA CA -CAkey \
             CA_KEY -extfile <(echo subjectAltName=DNS:HOST)`",
            chain.origin
        ));
    }
    let certified = CertifiedKey::from_der(certificates, key.key()?, &default_provider()).map_err(|error| {
        format!("cannot use the key in {} with the first certificate in {}: {error}", key.origin, chain.origin)
    })?;
    Ok(Arc::new(certified.into()))
}

#[allow(deprecated, reason = "ring has no post-quantum key exchange, but the alternative takes far longer to build")]
fn default_provider() -> CryptoProvider {
    ring::default_provider()
}

pub fn root_store(certificates: &[CertificateDer<'static>]) -> Result<RootCertStore, String> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates.iter().cloned());
    if roots.is_empty() {
        return Err("the truststore has no valid certificate".to_owned());
    }
    Ok(roots)
}
