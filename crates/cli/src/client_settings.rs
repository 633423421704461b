//! The settings with which Java, librdkafka and kafkajs connect to a secured listener.

use std::path::{Path, PathBuf};

use shore_wire::security::SecurityProtocol;
use shore_wire::security::jaas::quote;
use shore_wire::security::sasl::Mechanism;

/// Stands for the password in the log.
const PASSWORD: &str = "PASSWORD";

/// The PEM files that a client needs.
#[derive(Default)]
pub struct ClientFiles {
    /// `None` without TLS, or if the CA is unknown.
    pub ca: Option<PathBuf>,
    /// Has the client's key and certificate.
    pub keystore: Option<PathBuf>,
}

/// What a client of one listener needs.
pub struct ClientSettings<'a> {
    /// `HOST:PORT` of each broker.
    pub brokers: Vec<String>,
    pub protocol: SecurityProtocol,
    pub files: ClientFiles,
    /// `None` without SASL.
    pub mechanism: Option<Mechanism>,
    pub user: &'a str,
}

impl ClientSettings<'_> {
    /// Prefers SCRAM, because it does not reveal the password on a listener without TLS.
    pub fn choose_mechanism(enabled: &[Mechanism]) -> Option<Mechanism> {
        enabled.iter().rfind(|mechanism| matches!(mechanism, Mechanism::Scram(_))).or(enabled.first()).copied()
    }

    /// The settings for all three clients, without a password.
    pub fn describe(&self) -> String {
        let sections = [("Java", self.java(None)), ("librdkafka", self.librdkafka()), ("kafkajs", self.kafkajs())];
        let mut text = String::new();
        for (client, lines) in sections {
            text += &format!("\n  {client}:");
            text.extend(lines.iter().map(|line| format!("\n    {line}")));
        }
        text
    }

    /// The lines of a properties file.
    pub fn java(&self, password: Option<&str>) -> Vec<String> {
        let mut properties = self.common_properties();
        for (store, file) in [("truststore", &self.files.ca), ("keystore", &self.files.keystore)] {
            if let Some(file) = file {
                properties.push(format!("ssl.{store}.type=PEM"));
                properties.push(format!("ssl.{store}.location={}", file.display()));
            }
        }
        if let Some(mechanism) = self.mechanism {
            let user = quote(self.user);
            let credentials = format!("username={user} password={}", quote(password.unwrap_or(PASSWORD)));
            let (module, options) = match mechanism {
                Mechanism::Plain => ("plain.PlainLoginModule", credentials),
                Mechanism::Scram(_) => ("scram.ScramLoginModule", credentials),
                Mechanism::OAuthBearer => {
                    ("oauthbearer.OAuthBearerLoginModule", format!("unsecuredLoginStringClaim_sub={user}"))
                }
            };
            properties.push(format!("sasl.jaas.config=org.apache.kafka.common.security.{module} required {options};"));
        }
        properties.iter().map(|line| escape_property(line)).collect()
    }

    fn librdkafka(&self) -> Vec<String> {
        let mut properties = self.common_properties();
        for (name, file) in
            [("ca", &self.files.ca), ("certificate", &self.files.keystore), ("key", &self.files.keystore)]
        {
            properties.extend(file.as_ref().map(|file| format!("ssl.{name}.location={}", file.display())));
        }
        match self.mechanism {
            Some(Mechanism::OAuthBearer) => {
                properties.push("enable.sasl.oauthbearer.unsecure.jwt=true".to_owned());
                properties.push(format!("sasl.oauthbearer.config=principal={}", self.user));
            }
            Some(_) => {
                properties.push(format!("sasl.username={}", self.user));
                properties.push(format!("sasl.password={PASSWORD}"));
            }
            None => {}
        }
        properties
    }

    fn common_properties(&self) -> Vec<String> {
        let mut properties = vec![
            format!("bootstrap.servers={}", self.brokers.join(",")),
            format!("security.protocol={}", self.protocol),
        ];
        properties.extend(self.mechanism.map(|mechanism| format!("sasl.mechanism={}", mechanism.name())));
        properties
    }

    fn kafkajs(&self) -> Vec<String> {
        let brokers: Vec<String> = self.brokers.iter().map(|broker| quote(broker)).collect();
        let mut lines = vec![format!("brokers: [{}],", brokers.join(", "))];
        if self.protocol.has_tls() {
            let read = |name: &str, file: &Path| format!("{name}: fs.readFileSync({})", quote(&file.to_string_lossy()));
            let files = [("ca", &self.files.ca), ("cert", &self.files.keystore), ("key", &self.files.keystore)];
            let fields: Vec<String> =
                files.iter().filter_map(|(name, file)| Some(read(name, file.as_ref()?))).collect();
            lines.push(if fields.is_empty() {
                "ssl: true,".to_owned()
            } else {
                format!("ssl: {{ {} }},", fields.join(", "))
            });
        }
        if let Some(mechanism) = self.mechanism {
            let credentials = match mechanism {
                Mechanism::OAuthBearer => "oauthBearerProvider: async () => ({ value: TOKEN })".to_owned(),
                _ => format!("username: {}, password: {}", quote(self.user), quote(PASSWORD)),
            };
            lines.push(format!("sasl: {{ mechanism: {}, {credentials} }},", quote(&mechanism.name().to_lowercase())));
        }
        lines
    }
}

/// Java reads properties as Latin-1, with backslash escapes.
fn escape_property(line: &str) -> String {
    let escape = |unit: u16| match u8::try_from(unit) {
        Ok(b'\\') => r"\\".to_owned(),
        Ok(byte @ b' '..=b'~') => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    };
    line.encode_utf16().map(escape).collect()
}
