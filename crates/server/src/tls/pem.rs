//! Reads and writes PEM.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

/// PEM text, and its origin for errors. They never quote the text, which can contain a key.
pub struct Pem {
    pub origin: String,
    pub text: String,
}

impl Pem {
    pub fn read(path: &std::path::Path) -> Result<Self, String> {
        let origin = path.display().to_string();
        let bytes = std::fs::read(path).map_err(|error| format!("cannot read {origin}: {error}"))?;
        let text = String::from_utf8_lossy(&bytes).into_owned();
        if text.contains("-----BEGIN ") {
            return Ok(Self { origin, text });
        }
        let to_pem = |file: &str| format!("`openssl pkcs12 -in {file} -nodes -out store.pem`");
        let commands = if bytes.starts_with(&JKS_MAGIC) {
            let to_pkcs12 = "-destkeystore store.p12 -deststoretype PKCS12";
            format!("`keytool -importkeystore -srckeystore {origin} {to_pkcs12}` and {}", to_pem("store.p12"))
        } else {
            to_pem(&origin)
        };
        Err(format!("{origin} is not a PEM file; convert a Java store with {commands}, and set its type to PEM"))
    }

    /// Never empty.
    pub fn certificates(&self) -> Result<Vec<CertificateDer<'static>>, String> {
        let blocks = self.blocks().filter(|(label, _)| *label == "CERTIFICATE");
        let certificates: Vec<_> =
            blocks.map(|(_, body)| self.decode(body).map(Into::into)).collect::<Result<_, _>>()?;
        if certificates.is_empty() {
            return Err(format!("{} has no certificate in PEM format", self.origin));
        }
        Ok(certificates)
    }

    pub fn key(&self) -> Result<PrivateKeyDer<'static>, String> {
        let origin = &self.origin;
        let block = self.blocks().find(|(label, _)| label.ends_with("PRIVATE KEY"));
        let (label, body) = block.ok_or_else(|| format!("{origin} has no private key in PEM format"))?;
        if label.starts_with("ENCRYPTED") || body.contains("Proc-Type:") {
            return Err(format!(
                "the key in {origin} is encrypted; decrypt it with `openssl pkey -in FILE -out key.pem`"
            ));
        }
        PrivateKeyDer::try_from(self.decode(body)?).map_err(|error| format!("{origin}: {error}"))
    }

    /// The labels and bodies. Line breaks are optional, because values in a properties file lose them.
    fn blocks(&self) -> impl Iterator<Item = (&str, &str)> {
        self.text.split("-----BEGIN ").skip(1).filter_map(|block| {
            let (label, rest) = block.split_once("-----")?;
            Some((label, rest.split_once("-----END ")?.0))
        })
    }

    fn decode(&self, body: &str) -> Result<Vec<u8>, String> {
        let body: String = body.split_whitespace().collect();
        BASE64_STANDARD.decode(body).map_err(|_| format!("{} has a PEM block that is not Base64", self.origin))
    }
}

const JKS_MAGIC: [u8; 4] = [0xfe, 0xed, 0xfe, 0xed];

pub fn encode(label: &str, der: &[u8]) -> String {
    // 48 bytes are the 64 characters of a line.
    let lines: String = der.chunks(48).map(|chunk| BASE64_STANDARD.encode(chunk) + "\n").collect();
    format!("-----BEGIN {label}-----\n{lines}-----END {label}-----\n")
}
