//! The client side of TLS: for the tools, and for connections to the brokers of other processes.

use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{Resumption, verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{ClientConfig, ClientConnection, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use shore_client::TlsConfig;

use super::Session;
use super::pem::Pem;
use super::settings::{Identity, Settings, root_store};
use crate::buffers::Buffers;

/// Where Debian, Red Hat, SUSE, and Alpine and macOS have the CAs that the system trusts.
const SYSTEM_TRUSTSTORES: [&str; 4] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

pub struct Client(Arc<ClientConfig>);

impl Client {
    pub fn of_tool(config: &TlsConfig) -> Result<Self, String> {
        let get = |name: &str| config.properties.get(name).map(|value| value.expose());
        let settings = Settings(&get);
        let trusted = settings.truststore()?.map_or_else(system_truststore, Ok)?.certificates()?;
        Self::new(&settings, settings.identity()?, trusted)
    }

    pub(super) fn new(
        settings: &Settings<'_>,
        identity: Option<Identity>,
        trusted: Vec<CertificateDer<'static>>,
    ) -> Result<Self, String> {
        let provider = settings.provider()?;
        let checks_chain = settings.get("enable.ssl.certificate.verification") != Some("false");
        let skips_name = matches!(settings.get("ssl.endpoint.identification.algorithm"), Some("" | "none"));
        let verifier = Verifier {
            roots: root_store(&trusted)?,
            trusted,
            checks_chain,
            checks_name: checks_chain && !skips_name,
            algorithms: provider.signature_verification_algorithms,
        };
        let builder = ClientConfig::builder_with_provider(provider).with_protocol_versions(&settings.versions()?);
        let builder = builder.map_err(|error| error.to_string())?;
        let builder = builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier));
        let mut config = match identity {
            Some(identity) => builder.with_client_cert_resolver(identity),
            None => builder.with_no_client_auth(),
        };
        config.resumption = Resumption::disabled();
        Ok(Self(Arc::new(config)))
    }

    pub fn connect(&self, host: &str, buffers: &Buffers) -> io::Result<Session> {
        let name = ServerName::try_from(host.to_owned())
            .map_err(|_| io::Error::new(ErrorKind::InvalidData, format!("TLS does not allow the host name {host}")))?;
        let connection = ClientConnection::new(self.0.clone(), name).map_err(io::Error::other)?;
        Ok(Session::new(connection.into(), buffers))
    }
}

pub(super) fn system_truststore() -> Result<Pem, String> {
    let usual = || SYSTEM_TRUSTSTORES.iter().map(PathBuf::from).find(|path| path.exists());
    let path = std::env::var_os("SSL_CERT_FILE").map(PathBuf::from).or_else(usual);
    Pem::read(&path.ok_or("the system has no file of trusted CAs; set ssl.truststore.location or SSL_CERT_FILE")?)
}

/// Unlike the verifier of rustls, it can skip checks as Kafka's clients can.
#[derive(Debug)]
struct Verifier {
    roots: RootCertStore,
    trusted: Vec<CertificateDer<'static>>,
    checks_chain: bool,
    checks_name: bool,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let parsed = ParsedCertificate::try_from(certificate)?;
        // As in Java, the truststore can have the broker's own certificate, which is often self-signed.
        if self.checks_chain && !self.trusted.contains(certificate) {
            verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots, intermediates, now, self.algorithms.all)?;
        }
        if self.checks_name {
            verify_server_name(&parsed, name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
