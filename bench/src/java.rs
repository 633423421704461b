//! Measures with Apache Kafka's tools ProducerPerformance and ConsumerPerformance, and the defaults of its clients.
//! Each round starts a new JVM and does not count its warm-up.

use std::process::Command;

use crate::brokers::{self, Broker, Kind};
use crate::report::Case;
use crate::{Options, rotated};

/// The first 1/WARMUP of the records warms up the JVM of the producer.
const WARMUP: usize = 5;

/// Produces to brokers with files, then consumes the records.
pub fn bench(options: &Options) -> Result<(), String> {
    let brokers = brokers::with_files()?;
    for record in crate::RECORDS {
        let count = options.megabytes * 1_000_000 / record;
        let mut producing = Case::new(format!("ProducerPerformance, {record} B records"), "MB/s", &brokers);
        let mut consuming = Case::new(format!("ConsumerPerformance, {record} B records"), "MB/s", &brokers);
        for round in 0..=options.rounds {
            for (index, broker) in rotated(&brokers, round) {
                let topic = format!("java-{record}-{round}");
                broker.create_topic(&topic);
                let produced = produce(broker, &topic, record, count)?;
                let consumed = consume(broker, &topic, record, count)?;
                broker.delete_topic(&topic);
                let name = broker.kind.name();
                eprintln!("java: {record} B, round {round}: {name} {produced:.0} MB/s in, {consumed:.0} MB/s out");
                if round > 0 {
                    producing.add(index, produced);
                    consuming.add(index, consumed);
                }
            }
        }
        producing.print(&[(Kind::Files, Kind::Kafka, "> 1x")]);
        consuming.print(&[(Kind::Files, Kind::Kafka, "> 1x")]);
    }
    Ok(())
}

/// Returns the throughput after the warm-up, in MB/s.
fn produce(broker: &Broker, topic: &str, record: usize, count: usize) -> Result<f64, String> {
    let number = count.to_string();
    let warmup = (count / WARMUP).to_string();
    let size = record.to_string();
    let output = tool(&[
        "org.apache.kafka.tools.ProducerPerformance",
        "--bootstrap-server",
        &broker.bootstrap,
        "--topic",
        topic,
        "--num-records",
        &number,
        "--warmup-records",
        &warmup,
        "--record-size",
        &size,
        "--throughput",
        "-1",
        "--command-property",
        "acks=all",
    ])?;
    produced_per_second(&output).map(|records| records * record as f64 / 1e6).ok_or(output)
}

/// Returns the throughput in MB/s, without the time until the consumer has its partitions.
fn consume(broker: &Broker, topic: &str, record: usize, count: usize) -> Result<f64, String> {
    let number = count.to_string();
    let output = tool(&[
        "org.apache.kafka.tools.ConsumerPerformance",
        "--bootstrap-server",
        &broker.bootstrap,
        "--topic",
        topic,
        "--num-records",
        &number,
        // On a busy machine it takes long until a member has its partitions.
        "--timeout",
        "60000",
    ])?;
    consumed_per_second(&output).map(|records| records * record as f64 / 1e6).ok_or(output)
}

fn tool(arguments: &[&str]) -> Result<String, String> {
    let jars = brokers::kafka_jars()?;
    let class_path = format!("{}/*", jars.display());
    let java = Command::new("java").args(["-Xms256m", "-Xmx512m", "-cp", &class_path]).args(arguments).output();
    let output = java.map_err(|error| format!("java: {error}"))?;
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() { Ok(stdout) } else { Err(stdout + &String::from_utf8_lossy(&output.stderr)) }
}

/// `80000 steady state records sent, 40322.580645 records/sec (...`
fn produced_per_second(stdout: &str) -> Option<f64> {
    let line = stdout.lines().find(|line| line.contains(" steady state records sent, "))?;
    line.split(", ").nth(1)?.split(' ').next()?.parse().ok()
}

/// The last column, `fetch.nMsg.sec`, of the line below the header.
fn consumed_per_second(stdout: &str) -> Option<f64> {
    let mut lines = stdout.lines().skip_while(|line| !line.contains("fetch.nMsg.sec"));
    lines.nth(1)?.rsplit(", ").next()?.parse().ok()
}
