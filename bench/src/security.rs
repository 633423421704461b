//! The cost of ACLs, and the throughput over TLS.

use std::path::Path;
use std::process::{Command, Stdio};

use crate::brokers::{self, Broker, Kind, Storage};
use crate::{BATCHES, Options, RECORDS, compare_consuming, compare_producing};

/// The user of the clients, and the password of all users.
pub const USER: &str = "bench";
pub const PASSWORD: &str = "secret";
/// Half of them are literal, and half are prefixed.
const ACLS: usize = 1_000;

pub fn bench(options: &Options) -> Result<(), String> {
    // In memory, nothing else hides the cost of a check.
    let storage = Storage::Memory { ceiling_mib: Some(20) };
    let brokers = [shore_with_acls(storage)?, Broker::shore(storage)?];
    for record in RECORDS {
        compare_producing(options, &brokers, (record, BATCHES[0]), "").print(&[(Kind::Acls, Kind::Memory, ">= 0.95x")]);
    }
    drop(brokers);

    let brokers = brokers_with_tls()?;
    let goals = [(Kind::Files, Kind::Kafka, ">= 1x")];
    for batch in BATCHES {
        compare_producing(options, &brokers, (RECORDS[1], batch), " over TLS").print(&goals);
    }
    compare_consuming(options, &brokers, (RECORDS[1], BATCHES[1]), " over TLS").print(&goals);
    Ok(())
}

fn shore_with_acls(storage: Storage) -> Result<Broker, String> {
    let users = ["--user", &format!("admin:{PASSWORD}"), "--user", &format!("{USER}:{PASSWORD}"), "--acls"];
    let mut broker = Broker::shore_with(storage, &users)?;
    let login = broker.scratch_file("admin.properties");
    let jaas = format!("PlainLoginModule required username=admin password={PASSWORD};");
    let properties = format!("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={jaas}\n");
    std::fs::write(&login, properties).map_err(|error| error.to_string())?;
    for pattern in ["literal", "prefixed"] {
        let mut command = Command::new(brokers::shore_binary());
        command.args(["acls", "--bootstrap-server", &broker.bootstrap, "--command-config"]).arg(&login);
        command.args(["--add", "--allow-principal", &format!("User:{USER}"), "--operation", "All"]);
        command.args(["--resource-pattern-type", pattern, "--topic", "produce-"]);
        // These names begin like those of the measured topics.
        command.args((1..ACLS / 2).flat_map(|number| ["--topic".to_owned(), format!("produce-0{number}")]));
        run(&mut command)?;
    }
    broker.kind = Kind::Acls;
    broker.bootstrap.insert_str(0, "sasl_plaintext://");
    Ok(broker)
}

fn brokers_with_tls() -> Result<[Broker; 2], String> {
    let mut shore = Broker::shore_with(Storage::Files, &["--tls"])?;
    let keystore = shore.scratch_file("keystore.pem");
    let certificate = keystore.with_file_name("certificate.pem");
    create_keystore(&keystore, &certificate)?;
    let configs = format!(
        "ssl.keystore.type=PEM\nssl.keystore.location={}\nssl.truststore.type=PEM\nssl.truststore.location={}\n\
         ssl.endpoint.identification.algorithm=\n",
        keystore.display(),
        certificate.display()
    );
    let mut brokers = [shore, Broker::kafka_with(1, "SSL", &configs)?];
    for broker in &mut brokers {
        broker.bootstrap.insert_str(0, "ssl://");
    }
    Ok(brokers)
}

fn create_keystore(keystore: &Path, certificate: &Path) -> Result<(), String> {
    let mut command = Command::new("openssl");
    command.args("req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout".split(' '));
    run(command.arg(keystore).arg("-out").arg(certificate))?;
    let read = |file| std::fs::read_to_string(file).map_err(|error| error.to_string());
    std::fs::write(keystore, read(keystore)? + &read(certificate)?).map_err(|error| error.to_string())
}

fn run(command: &mut Command) -> Result<(), String> {
    let program = command.get_program().display().to_string();
    let ended = command.stdout(Stdio::null()).output().map_err(|error| format!("{program}: {error}"))?;
    if ended.status.success() { Ok(()) } else { Err(format!("{program}: {}", String::from_utf8_lossy(&ended.stderr))) }
}
