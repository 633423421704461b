//! Listeners, TLS and logins, with our own tools as clients.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;

use shore_wire::messages::{MetadataRequest, MetadataResponse};

use crate::broker::{Broker, TempDir, start_and_fail};
use crate::client::Client;

/// The value of `NAME=` in the ready line.
/// Runs a tool with the broker's properties file, and more properties. Returns all its output, as an error if it fails.
fn tool(broker: &Broker, line: &str, properties: &str) -> Result<String, String> {
    let directory = TempDir::new();
    let file = directory.path().join("client.properties");
    fs::write(&file, fs::read_to_string(broker.ready_value("command-config")).unwrap() + properties).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_shore"));
    command.args(line.split(' ')).args(["--bootstrap-server", &broker.address, "--command-config"]).arg(file);
    let output = command.output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    if output.status.success() { Ok(text) } else { Err(text) }
}

#[track_caller]
fn assert_refused(broker: &Broker, properties: &str, reason: &str) {
    let error = tool(broker, "topics --list", properties).unwrap_err();
    assert!(error.contains(reason), "{properties}: {error}");
}

#[test]
fn each_listener_has_its_own_ports_and_addresses() {
    let listeners = "listeners=PLAINTEXT://:9092,OTHER://127.0.0.1:9192";
    let protocols = "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OTHER:PLAINTEXT";
    let broker = Broker::start(&["--brokers", "2", "--config", listeners, "--config", protocols]);
    for addresses in [broker.ready_line.split(' ').nth(2).unwrap(), broker.ready_value("listener.OTHER")] {
        let mut client = Client::connect(addresses.split(',').nth(1).unwrap());
        let mut metadata: MetadataResponse = client.call(12, &MetadataRequest::default());
        metadata.brokers.sort_by_key(|broker| broker.node_id);
        let found: Vec<_> =
            metadata.brokers.iter().map(|node| format!("{}:{}", node.host.as_str(), node.port)).collect();
        assert_eq!(found.join(","), addresses);
    }
}

#[test]
fn records_pass_over_sasl_ssl_with_the_generated_settings() {
    let broker = Broker::start(&["--tls", "--user", r#"alice:hunter2 "\ä"#, "--topic", "t", "--schema-registry", "0"]);
    let produce = "producer-perf-test --topic t --num-records 4 --record-size 600000 --throughput -1";
    assert!(tool(&broker, produce, "").unwrap().contains("4 records sent"));
    let consumed = tool(&broker, "console-consumer --topic t --partition 0 --offset 0 --max-messages 4", "").unwrap();
    assert_eq!(consumed.lines().filter(|line| line.len() == 600_000).count(), 4);
    assert_eq!(tool(&broker, "topics --list --topic t", "ssl.enabled.protocols=TLSv1.2").unwrap(), "t\n");

    let mut registry = TcpStream::connect(&broker.ready_value("schema-registry")["http://".len()..]).unwrap();
    registry.write_all(b"GET /subjects HTTP/1.1\r\n\r\n").unwrap();
    let mut status = [0; 12];
    registry.read_exact(&mut status).unwrap();
    assert_eq!(&status, b"HTTP/1.1 401");
    assert!(broker.ready_value("http-auth").starts_with("shore:"));

    let mut plaintext = broker.connect();
    plaintext.send_request(12, &MetadataRequest::default());
    let _ = plaintext.socket.read_to_end(&mut Vec::new());
    let properties = broker.ready_value("command-config").to_owned();
    let (_, log) = broker.stop();
    assert!(log.contains("the client does not speak TLS") && log.contains("sasl.password=PASSWORD"), "{log}");
    assert!(!log.contains("hunter2"), "{log}");
    assert!(!fs::exists(properties).unwrap());
}

#[test]
fn both_sides_verify_certificates() {
    let directory = TempDir::new();
    let data = format!("{}/new", directory.as_str());
    let file = |name: &str| format!("{data}/tls/{name}.pem");
    let options = ["--data", &data, "--client-certificate", "alice"];
    Broker::start(&options).stop();
    let first_keystore = fs::read(file("client-alice")).unwrap();
    #[cfg(unix)]
    for (path, mode) in [(data.clone(), 0o700), (file("ca-key"), 0o600), (file("client-alice"), 0o600)] {
        use std::os::unix::fs::PermissionsExt;
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, mode, "{path}");
    }
    // A subject without a rule is refused, which shows that the node gets the subject.
    let rules = ["--config", "ssl.principal.mapping.rules=RULE:^CN=(alice|shore-broker)$/$1/"];
    let broker = Broker::start(&[&options[..], &rules].concat());
    assert_eq!(fs::read(file("client-alice")).unwrap(), first_keystore);
    tool(&broker, "topics --list", "").unwrap();
    assert_refused(&broker, "ssl.keystore.location=", "requires a client certificate");

    // This broker has a certificate of the first CA without host names, and its clients have another CA.
    let alice = file("client-alice");
    let other =
        Broker::start(&["--tls-cert", &alice, "--tls-key", &alice, "--tls-ca", &alice, "--client-certificate", "bob"]);
    assert_refused(&other, "", "an empty ssl.endpoint.identification.algorithm skips this check");
    tool(&other, "topics --list", "ssl.endpoint.identification.algorithm=").unwrap();
    assert_refused(&broker, &format!("ssl.truststore.location={alice}"), "the truststore needs the CA");
    let of_other = fs::read_to_string(other.ready_value("command-config")).unwrap();
    let bob = of_other.lines().find(|line| line.starts_with("ssl.keystore.location")).unwrap();
    assert_refused(&broker, bob, "received fatal alert");
    other.stop();
    broker.stop();
}

#[test]
#[cfg(unix)]
fn an_existing_directory_that_others_can_read_gets_a_warning() {
    let directory = TempDir::new();
    fs::set_permissions(directory.path(), std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    let (_, log) = Broker::start(&["--data", directory.as_str(), "--user", "alice:secret"]).stop();
    assert!(log.contains("other users of this machine can read the credentials"), "{log}");
}

#[test]
fn a_client_cannot_send_large_frames_before_its_login() {
    let broker = Broker::start(&["--oauth-without-signature-check", "--listen", "0.0.0.0"]);
    let mut client = broker.connect();
    client.send(&524_289_i32.to_be_bytes());
    assert!(client.is_closed());
    let (_, log) = broker.stop();
    assert!(log.contains("524289 bytes before its login"), "{log}");
    assert!(log.contains("can be any user, because OAUTHBEARER tokens are not verified"), "{log}");
}

#[test]
fn an_unusable_keystore_is_refused_with_the_way_out() {
    let directory = TempDir::new();
    let file = directory.path().join("keystore");
    let block = |label: &str, body: &str| format!("-----BEGIN {label}----- {body} -----END {label}-----\n");
    let cases = [
        (vec![0xfe, 0xed, 0xfe, 0xed], "keytool -importkeystore"),
        (vec![0x30, 0x82], "openssl pkcs12"),
        ((block("CERTIFICATE", "AAAA") + &block("ENCRYPTED PRIVATE KEY", "AAAA")).into(), "openssl pkey"),
        // A certificate that begins with its serial number.
        (block("CERTIFICATE", "MAUwAwIBAQ==").into(), "is X.509 v1"),
    ];
    for (contents, way_out) in cases {
        fs::write(&file, contents).unwrap();
        let keystore = format!("listener.name.ssl.ssl.keystore.location={}", file.display());
        let (code, log) = start_and_fail(&["--tls", "--config", &keystore]);
        assert!(code == Some(2) && log.contains(way_out), "{log}");
    }
}
