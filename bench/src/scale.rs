//! Thousands of partitions on three brokers with files: topics of five partitions, each with three replicas.
//!
//! The clusters run one after the other, because an idle Apache Kafka with that many partitions keeps a core busy. It
//! runs with 2,000 partitions only: 10,000 take it many minutes.

use std::time::{Duration, Instant};

use crate::brokers::Broker;
use crate::client;

const FEW: usize = 10;
const MANY: usize = 2_000;
const MOST: usize = 10_000;
/// How long a cluster gets to finish its work before it counts as idle, and how long its CPU time is measured.
const SETTLE: Duration = Duration::from_secs(6);
const IDLE: Duration = Duration::from_secs(30);

/// The figures of one cluster.
struct Measured {
    /// The median produce latency in milliseconds, with [`FEW`] partitions and with all.
    latency_with_few: f64,
    latency: f64,
    creation_seconds: f64,
    idle_cpu_percent: f64,
}

pub fn bench() -> Result<(), String> {
    let ours = measure(&Broker::shore_cluster()?, MANY)?;
    let mut cluster = Broker::shore_cluster()?;
    let most = measure(&cluster, MOST)?;
    let begin = Instant::now();
    cluster.stop()?;
    let stop = begin.elapsed().as_secs_f64();
    cluster.start_again()?;
    let start = begin.elapsed().as_secs_f64() - stop;
    drop(cluster);
    let kafka = measure(&Broker::kafka(3)?, MANY)?;

    let compare = |name: &str, unit: &str, ours: f64, reference: f64, goal: &str| {
        println!("| {name} | {ours:.2} {unit} | {reference:.2} {unit} | {:.3}x | {goal} |", ours / reference);
    };
    let show = |name: &str, unit: &str, ours: f64, goal: &str| println!("| {name} | {ours:.1} {unit} | | | {goal} |");
    let create = "create them and write a record to each";
    let name = format!("2,000 partitions: {create}: shore to Apache Kafka");
    compare(&name, "s", ours.creation_seconds, kafka.creation_seconds, "<= 0.033x");
    compare("2,000 partitions: median produce latency: shore to Apache Kafka", "ms", ours.latency, kafka.latency, "");
    compare(
        "2,000 partitions: idle CPU: shore to Apache Kafka",
        "%",
        ours.idle_cpu_percent,
        kafka.idle_cpu_percent,
        "",
    );
    show(&format!("10,000 partitions: {create}"), "s", most.creation_seconds, "<= 15 s");
    compare("median produce latency: 10,000 partitions to 10", "ms", most.latency, most.latency_with_few, "<= 2x");
    show("10,000 partitions: idle CPU", "%", most.idle_cpu_percent, "<= 2 %");
    show("10,000 partitions: clean stop", "s", stop, "<= 10 s");
    show("10,000 partitions: start", "s", start, "<= 10 s");
    Ok(())
}

fn measure(cluster: &Broker, partitions: usize) -> Result<Measured, String> {
    let create =
        |prefix: &str, count: usize| client::node("scale.mjs", &[&cluster.bootstrap, prefix, &count.to_string()]);
    let latency = || client::kafkajs_send(&cluster.bootstrap, "few-0").map(|micros| micros / 1e3);
    // This also warms up the JVMs.
    create("few", FEW)?;
    let latency_with_few = latency()?;
    let creation_seconds = create("many", partitions)?;
    std::thread::sleep(SETTLE);
    let before = cluster.cpu_time()?;
    std::thread::sleep(IDLE);
    let idle_cpu_percent = (cluster.cpu_time()? - before).div_duration_f64(IDLE) * 100.0;
    let latency = latency()?;
    eprintln!(
        "scale: {} with {partitions} partitions: {creation_seconds:.1} s, {latency:.2} ms, {idle_cpu_percent:.1} %",
        cluster.kind.name()
    );
    Ok(Measured { latency_with_few, latency, creation_seconds, idle_cpu_percent })
}
