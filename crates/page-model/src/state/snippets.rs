//! Programs that send one record to a running broker, with its address and its security settings.

use shore_view::message::Address;

/// A program in one language.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snippet {
    pub language: &'static str,
    pub library: &'static str,
    pub code: String,
}

/// One program for each language.
pub fn snippets(address: &Address) -> [Snippet; 5] {
    let snippet = |language, library, code| Snippet { language, library, code };
    [
        snippet("Python", "confluent-kafka", python(address)),
        snippet("Java", "kafka-clients", java(address)),
        snippet("Node.js", "kafkajs", node(address)),
        snippet("Go", "franz-go", go(address)),
        snippet("Shell", "kcat", shell(address)),
    ]
}

fn python(address: &Address) -> String {
    let settings: String =
        librdkafka_settings(address).map(|(name, value)| format!("    '{name}': '{value}',\n")).collect();
    format!(
        "from confluent_kafka import Producer\n\n\
         producer = Producer({{\n    'bootstrap.servers': '{}',\n{settings}}})\n\
         producer.produce('orders', value='created')\nproducer.flush()",
        address.bootstrap
    )
}

fn shell(address: &Address) -> String {
    let settings: String =
        librdkafka_settings(address).map(|(name, value)| format!(" \\\n    -X {name}={value}")).collect();
    format!("echo created | kcat -P -b {} -t orders{settings}", address.bootstrap)
}

fn librdkafka_settings(address: &Address) -> impl Iterator<Item = (&str, &str)> {
    let mut settings = vec![("client.id", "shop")];
    if address.protocol != "PLAINTEXT" {
        settings.push(("security.protocol", &address.protocol));
    }
    if let Some(path) = ca_file(address) {
        settings.push(("ssl.ca.location", path));
    }
    if let Some(mechanism) = &address.mechanism {
        settings.extend([("sasl.mechanism", &**mechanism), ("sasl.username", "USER"), ("sasl.password", "PASSWORD")]);
    }
    settings.into_iter()
}

fn java(address: &Address) -> String {
    let mut settings = vec![("bootstrap.servers", address.bootstrap.clone()), ("client.id", "shop".to_owned())];
    if address.protocol != "PLAINTEXT" {
        settings.push(("security.protocol", address.protocol.clone()));
    }
    if let Some(path) = ca_file(address) {
        settings.extend([("ssl.truststore.type", "PEM".to_owned()), ("ssl.truststore.location", path.to_owned())]);
    }
    if let Some(mechanism) = &address.mechanism {
        let module = if mechanism == "PLAIN" { "plain.Plain" } else { "scram.Scram" };
        let login = format!(
            "org.apache.kafka.common.security.{module}LoginModule required username='USER' password='PASSWORD';"
        );
        settings.extend([("sasl.mechanism", mechanism.clone()), ("sasl.jaas.config", login)]);
    }
    let lines: String =
        settings.iter().map(|(name, value)| format!("config.put(\"{name}\", \"{value}\");\n")).collect();
    format!(
        "var config = new Properties();\n{lines}var strings = new StringSerializer();\n\
         try (var producer = new KafkaProducer<>(config, strings, strings)) {{\n    \
         producer.send(new ProducerRecord<>(\"orders\", \"created\"));\n}}"
    )
}

fn node(address: &Address) -> String {
    let mut imports = "import { Kafka } from 'kafkajs'\n".to_owned();
    let mut settings = format!("  clientId: 'shop',\n  brokers: ['{}'],\n", address.bootstrap);
    if let Some(path) = ca_file(address) {
        imports += "import { readFileSync } from 'node:fs'\n";
        settings += &format!("  ssl: {{ ca: readFileSync('{path}') }},\n");
    }
    if let Some(mechanism) = &address.mechanism {
        let mechanism = mechanism.to_lowercase();
        settings += &format!("  sasl: {{ mechanism: '{mechanism}', username: 'USER', password: 'PASSWORD' }},\n");
    }
    format!(
        "{imports}\nconst producer = new Kafka({{\n{settings}}}).producer()\nawait producer.connect()\n\
         await producer.send({{ topic: 'orders', messages: [{{ value: 'created' }}] }})\nawait producer.disconnect()"
    )
}

fn go(address: &Address) -> String {
    let mut setup = String::new();
    let mut options = format!("    kgo.SeedBrokers(\"{}\"),\n    kgo.ClientID(\"shop\"),\n", address.bootstrap);
    if let Some(path) = ca_file(address) {
        setup =
            format!("ca, _ := os.ReadFile(\"{path}\")\nroots := x509.NewCertPool()\nroots.AppendCertsFromPEM(ca)\n");
        options += "    kgo.DialTLSConfig(&tls.Config{RootCAs: roots}),\n";
    }
    if let Some(mechanism) = &address.mechanism {
        let (package, kind) = match &**mechanism {
            "PLAIN" => ("plain", ""),
            "SCRAM-SHA-256" => ("scram", "Sha256"),
            _ => ("scram", "Sha512"),
        };
        options +=
            &format!("    kgo.SASL({package}.Auth{{User: \"USER\", Pass: \"PASSWORD\"}}.As{kind}Mechanism()),\n");
    }
    format!(
        "{setup}client, err := kgo.NewClient(\n{options}    kgo.AllowAutoTopicCreation(),\n)\n\
         if err != nil {{\n    log.Fatal(err)\n}}\n\
         record := &kgo.Record{{Topic: \"orders\", Value: []byte(\"created\")}}\n\
         err = client.ProduceSync(ctx, record).FirstErr()"
    )
}

/// `None` without TLS.
fn ca_file(address: &Address) -> Option<&str> {
    address.protocol.ends_with("SSL").then(|| address.ca_file.as_deref().unwrap_or("ca.pem"))
}
