//! The TLS config of each listener.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use rustls::pki_types::CertificateDer;
use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use rustls::{ServerConfig, ServerConnection};
use shore_broker::{ClientCertificates, Listener, listener_config};
use shore_cli::{ClientFiles, ServeOptions};

use super::authority::Authority;
use super::client::system_truststore;
use super::pem::Pem;
use super::settings::{Identity, Settings, identity, root_store};
use super::{Client, Session};
use crate::buffers::Buffers;
use crate::private_directory::PrivateDirectory;

pub struct Server(Arc<ServerConfig>);

impl Server {
    pub fn accept(&self, buffers: &Buffers) -> io::Result<Session> {
        let connection = ServerConnection::new(self.0.clone()).map_err(io::Error::other)?;
        Ok(Session::new(connection.into(), buffers))
    }
}

/// The certificates of the options, for the listeners whose configs name none.
pub struct Certificates {
    /// `None` if the configs of all listeners have one.
    identity: Option<Identity>,
    /// The file that clients need to trust `identity`.
    ca: Option<PathBuf>,
    /// The certificate of our own CA, if it has issued anything.
    authority: Option<CertificateDer<'static>>,
    /// The file of the first `--client-certificate`.
    client_certificate: Option<PathBuf>,
}

impl Certificates {
    /// Reads the user's files. What is missing comes from our own CA, which is stored in `directory`.
    pub fn new(options: &ServeOptions, hosts: Vec<String>, directory: &PrivateDirectory) -> Result<Self, String> {
        let files = &options.tls_files;
        let mut own = Self { identity: None, ca: files.ca.clone(), authority: None, client_certificate: None };
        if let Some((chain, key)) = &files.certificate_and_key {
            own.identity = Some(identity(&Pem::read(chain)?, &Pem::read(key)?)?);
        }
        let mut needs_identity = false;
        for listener in options.listeners.iter().filter(|listener| listener.protocol.has_tls()) {
            let has_keystore = with_settings(options, listener, |settings| settings.identity())?.is_some();
            needs_identity |= !has_keystore && own.identity.is_none();
        }
        if !needs_identity && options.client_certificates.is_empty() {
            return Ok(own);
        }
        let authority = Authority::open(directory)?;
        if needs_identity {
            let pem = authority.issue_for_brokers(hosts)?;
            own.identity = Some(identity(&pem, &pem)?);
            own.ca = Some(authority.certificate_file());
        }
        for name in &options.client_certificates {
            let file = authority.issue_for_client(name)?;
            own.client_certificate.get_or_insert(file);
        }
        own.authority = Some(authority.certificate);
        Ok(own)
    }

    /// Also returns the files that the clients of this listener need.
    pub fn server(&self, options: &ServeOptions, listener: &Listener) -> Result<(Server, ClientFiles), String> {
        with_settings(options, listener, |settings| {
            let provider = settings.provider()?;
            let client_auth = ClientCertificates::of(&options.configs, &listener.name, listener.protocol);
            let trusted = self.trusted(options, settings)?;
            let verifier = if client_auth == ClientCertificates::Ignored {
                WebPkiClientVerifier::no_client_auth()
            } else if trusted.is_empty() {
                return Err(
                    "ssl.client.auth needs the CA of the clients; set --tls-ca or ssl.truststore.location".into()
                );
            } else {
                let roots = Arc::new(root_store(&trusted)?);
                let mut builder = WebPkiClientVerifier::builder_with_provider(roots, provider.clone());
                if client_auth == ClientCertificates::Requested {
                    builder = builder.allow_unauthenticated();
                }
                builder.build().map_err(|error| error.to_string())?
            };
            let (identity, ca) = match settings.identity()? {
                Some(identity) => (identity, settings.get("ssl.truststore.location").map(PathBuf::from)),
                None => (self.identity.clone().ok_or("the keystore is missing")?, self.ca.clone()),
            };
            let builder = ServerConfig::builder_with_provider(provider).with_protocol_versions(&settings.versions()?);
            let builder = builder.map_err(|error| error.to_string())?;
            let mut config = builder.with_client_cert_verifier(verifier).with_cert_resolver(identity);
            // Kafka's connections last long, so resuming sessions is not worth their memory.
            config.session_storage = Arc::new(NoServerSessionStorage {});
            config.send_tls13_tickets = 0;
            let placeholder =
                || (client_auth == ClientCertificates::Required).then(|| "KEY_AND_CERTIFICATE.pem".into());
            let keystore = self.client_certificate.clone().or_else(placeholder);
            Ok((Server(Arc::new(config)), ClientFiles { ca, keystore }))
        })
    }

    /// As in Kafka, a broker connects to others with the keystore and the truststore of its inter-broker listener.
    pub fn inter_broker_client(&self, options: &ServeOptions, listener: &Listener) -> Result<Client, String> {
        with_settings(options, listener, |settings| {
            let mut trusted = self.trusted(options, settings)?;
            if trusted.is_empty() {
                trusted = system_truststore()?.certificates()?;
            }
            Client::new(settings, settings.identity()?.or_else(|| self.identity.clone()), trusted)
        })
    }

    fn trusted(&self, options: &ServeOptions, settings: &Settings<'_>) -> Result<Vec<CertificateDer<'static>>, String> {
        let truststore = match settings.truststore()? {
            Some(truststore) => Some(truststore),
            None => options.tls_files.ca.as_deref().map(Pem::read).transpose()?,
        };
        let mut trusted = truststore.as_ref().map(Pem::certificates).transpose()?.unwrap_or_default();
        if trusted.is_empty() || self.client_certificate.is_some() {
            trusted.extend(self.authority.clone());
        }
        Ok(trusted)
    }
}

/// Calls `read` with the configs of a listener, and adds the listener's name to its error.
fn with_settings<T>(
    options: &ServeOptions,
    listener: &Listener,
    read: impl FnOnce(&Settings<'_>) -> Result<T, String>,
) -> Result<T, String> {
    let get = |name: &str| listener_config(&options.configs, &listener.name, name);
    read(&Settings(&get)).map_err(|error| format!("listener {}: {error}", listener.name))
}
