//! The settings with which Java, librdkafka and kafkajs connect to a secured listener.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use shore_broker::Listener;
use shore_wire::security::SecurityProtocol;
use shore_wire::security::jaas::quote;
use shore_wire::security::sasl::Mechanism;
use shore_wire::security::scram::ScramMechanism;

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

/// The contents of PEM files, for a client that gets its settings in code.
#[derive(Default)]
pub struct Pem {
    pub ca: Option<String>,
    pub certificate_and_key: Option<(String, String)>,
}

type Properties = Vec<(&'static str, String)>;

/// What a client of one listener needs.
pub struct ClientSettings<'a> {
    /// `HOST:PORT` of each broker.
    pub brokers: Vec<String>,
    pub protocol: SecurityProtocol,
    pub files: ClientFiles,
    pub pem: Pem,
    /// `None` without SASL.
    pub mechanism: Option<Mechanism>,
    pub user: &'a str,
}

impl ClientSettings<'_> {
    /// The mechanisms of a listener, best first. SCRAM does not reveal the password on a listener without TLS.
    pub fn mechanisms(listener: &Listener, configs: &BTreeMap<String, String>) -> Vec<Mechanism> {
        let enabled = listener.mechanism_names(configs);
        let scram = ScramMechanism::ALL.iter().copied().rev().map(Mechanism::Scram);
        let all = scram.chain([Mechanism::Plain, Mechanism::OAuthBearer]);
        all.filter(|mechanism| enabled.iter().any(|name| name == mechanism.name())).collect()
    }

    /// The settings for all three clients, without a password.
    pub fn describe(&self) -> String {
        let librdkafka = self.librdkafka(None).into_iter().map(|(name, value)| format!("{name}={value}")).collect();
        let sections = [("Java", self.java_lines(None)), ("librdkafka", librdkafka), ("kafkajs", self.kafkajs())];
        let mut text = String::new();
        for (client, lines) in sections {
            text += &format!("\n  {client}:");
            text.extend(lines.iter().map(|line| format!("\n    {line}")));
        }
        text
    }

    /// The contents of a properties file for Java and for Kafka's tools.
    pub fn properties_file(&self, password: Option<&str>) -> String {
        self.java_lines(password).join("\n") + "\n"
    }

    fn java_lines(&self, password: Option<&str>) -> Vec<String> {
        self.java(password).iter().map(|(name, value)| escape_property(&format!("{name}={value}"))).collect()
    }

    /// The configs of a Java client.
    pub fn java(&self, password: Option<&str>) -> Properties {
        let mut properties = self.common_properties();
        let mut add = |name, value: &str| properties.push((name, value.to_owned()));
        if let Some(file) = &self.files.ca {
            add("ssl.truststore.type", "PEM");
            add("ssl.truststore.location", &file.to_string_lossy());
        } else if let Some(ca) = &self.pem.ca {
            add("ssl.truststore.type", "PEM");
            add("ssl.truststore.certificates", ca);
        }
        if let Some(file) = &self.files.keystore {
            add("ssl.keystore.type", "PEM");
            add("ssl.keystore.location", &file.to_string_lossy());
        } else if let Some((certificate, key)) = &self.pem.certificate_and_key {
            add("ssl.keystore.type", "PEM");
            add("ssl.keystore.certificate.chain", certificate);
            add("ssl.keystore.key", key);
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
            add("sasl.jaas.config", &format!("org.apache.kafka.common.security.{module} required {options};"));
        }
        properties
    }

    /// The configs of librdkafka, and of the clients that are built on it.
    pub fn librdkafka(&self, password: Option<&str>) -> Properties {
        let mut properties = self.common_properties();
        let mut add = |name, value: &str| properties.push((name, value.to_owned()));
        if let Some(file) = &self.files.ca {
            add("ssl.ca.location", &file.to_string_lossy());
        } else if let Some(ca) = &self.pem.ca {
            add("ssl.ca.pem", ca);
        }
        if let Some(file) = &self.files.keystore {
            add("ssl.certificate.location", &file.to_string_lossy());
            add("ssl.key.location", &file.to_string_lossy());
        } else if let Some((certificate, key)) = &self.pem.certificate_and_key {
            add("ssl.certificate.pem", certificate);
            add("ssl.key.pem", key);
        }
        match self.mechanism {
            Some(Mechanism::OAuthBearer) => {
                add("enable.sasl.oauthbearer.unsecure.jwt", "true");
                add("sasl.oauthbearer.config", &format!("principal={}", self.user));
            }
            Some(_) => {
                add("sasl.username", self.user);
                add("sasl.password", password.unwrap_or(PASSWORD));
            }
            None => {}
        }
        properties
    }

    fn common_properties(&self) -> Properties {
        let mut properties =
            vec![("bootstrap.servers", self.brokers.join(",")), ("security.protocol", self.protocol.to_string())];
        properties.extend(self.mechanism.map(|mechanism| ("sasl.mechanism", mechanism.name().to_owned())));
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
