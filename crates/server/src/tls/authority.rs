//! Our own certificate authority. Its certificates do not expire in practice, because they are for tests.

use std::path::PathBuf;

use rcgen::ExtendedKeyUsagePurpose::{ClientAuth, ServerAuth};
use rcgen::{BasicConstraints, CertificateParams, DistinguishedName, DnType, IsCa, Issuer, KeyPair, KeyUsagePurpose};
use rustls::pki_types::CertificateDer;
use shore_broker::NODE_USER;

use super::pem::{self, Pem};
use crate::private_directory::PrivateDirectory;

const CERTIFICATE_FILE: &str = "ca.pem";
const KEY_FILE: &str = "ca-key.pem";
const LOCAL_HOSTS: [&str; 3] = ["localhost", "127.0.0.1", "::1"];

pub struct Authority<'a> {
    pub certificate: CertificateDer<'static>,
    issuer: Issuer<'static, KeyPair>,
    directory: &'a PrivateDirectory,
    is_new: bool,
}

impl<'a> Authority<'a> {
    /// Reads the CA of this directory, or creates one.
    pub fn open(directory: &'a PrivateDirectory) -> Result<Self, String> {
        let mut params = params("kafka-shore CA", Vec::new())?;
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        // The certificate is written last, so a crash cannot leave it without its key.
        let is_new = !directory.file(CERTIFICATE_FILE).exists();
        if is_new {
            let key = KeyPair::generate().map_err(describe)?;
            let certificate = params.self_signed(&key).map_err(describe)?;
            directory.write(KEY_FILE, &pem::encode("PRIVATE KEY", key.serialized_der()))?;
            directory.write(CERTIFICATE_FILE, &pem::encode("CERTIFICATE", certificate.der()))?;
        }
        let read = || {
            let certificate = Pem::read(&directory.file(CERTIFICATE_FILE))?.certificates()?.swap_remove(0);
            let key = KeyPair::try_from(&Pem::read(&directory.file(KEY_FILE))?.key()?).map_err(describe)?;
            Ok(Self { certificate, issuer: Issuer::new(params, key), directory, is_new })
        };
        read().map_err(|error: String| format!("{error}; delete {CERTIFICATE_FILE} there to get a new CA"))
    }

    pub fn certificate_file(&self) -> PathBuf {
        self.directory.file(CERTIFICATE_FILE)
    }

    /// Returns a key and its certificate. They are not stored, because the hosts can differ at the next start.
    pub fn issue_for_brokers(&self, mut hosts: Vec<String>) -> Result<Pem, String> {
        hosts.extend(LOCAL_HOSTS.map(str::to_owned));
        hosts.sort();
        hosts.dedup();
        let mut params = params(NODE_USER, hosts)?;
        params.extended_key_usages = vec![ServerAuth, ClientAuth];
        Ok(Pem { origin: "the generated keystore".to_owned(), text: self.issue(params)? })
    }

    /// Returns the file with the client's key and certificate.
    pub fn issue_for_client(&self, name: &str) -> Result<PathBuf, String> {
        let file = format!("client-{name}.pem");
        if self.is_new || !self.directory.file(&file).exists() {
            let mut params = params(name, Vec::new())?;
            params.extended_key_usages = vec![ClientAuth];
            self.directory.write(&file, &self.issue(params)?)?;
        }
        Ok(self.directory.file(&file))
    }

    fn issue(&self, mut params: CertificateParams) -> Result<String, String> {
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.use_authority_key_identifier_extension = true;
        let key = KeyPair::generate().map_err(describe)?;
        let certificate = params.signed_by(&key, &self.issuer).map_err(describe)?;
        Ok(pem::encode("PRIVATE KEY", key.serialized_der()) + &pem::encode("CERTIFICATE", certificate.der()))
    }
}

fn params(common_name: &str, hosts: Vec<String>) -> Result<CertificateParams, String> {
    let mut params = CertificateParams::new(hosts).map_err(describe)?;
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, common_name);
    Ok(params)
}

fn describe(error: rcgen::Error) -> String {
    format!("cannot create a certificate: {error}")
}
