//! Compares `shore serve` with reference brokers: librdkafka's mock broker, tansu and Apache Kafka.
//!
//! `bench [--rounds N] [--megabytes N] [start|produce|consume|send|java|share|security|ui|cluster|scale]...` prints rows
//! for the table of `cargo xtask bench`. Each round measures all brokers, so that other load on the machine affects all of
//! them. A figure is the median of all rounds but the first, which warms up the JVM.

mod brokers;
mod client;
mod disk;
mod java;
mod report;
mod scale;
mod security;
mod share;
mod ui;

use std::time::Instant;

use brokers::{Broker, Kind, Storage};
use report::Case;

/// Record sizes and the batch sizes that they are sent in.
const RECORDS: [usize; 2] = [100, 1_000];
const BATCHES: [usize; 2] = [16 << 10, 1 << 20];
/// How many times `start` starts the broker.
const STARTS: usize = 11;

struct Options {
    rounds: usize,
    megabytes: usize,
}

fn main() {
    let mut args: Vec<String> = std::env::args().skip(1).collect();
    if args.first().is_some_and(|arg| arg == "mock") {
        return client::serve_mock();
    }
    let mut number = |name: &str| {
        let at = args.iter().position(|arg| arg == name)?;
        let value = args.get(at + 1).and_then(|text| text.parse().ok()).filter(|&value| value > 0);
        args.drain(at..(at + 2).min(args.len()));
        Some(value.unwrap_or_else(|| exit(&format!("{name} takes a number above 0"))))
    };
    let rounds = number("--rounds");
    let megabytes = number("--megabytes");
    let options = Options { rounds: rounds.unwrap_or(7), megabytes: megabytes.unwrap_or(200) };
    for what in &args {
        match what.as_str() {
            "start" => start(),
            "produce" => produce(&options),
            "consume" => consume(&options),
            "send" => send(&options),
            "java" => java::bench(&options).unwrap_or_else(|error| exit(&error)),
            "share" => share::bench(&options).unwrap_or_else(|error| exit(&error)),
            "ui" => ui::bench(&options).unwrap_or_else(|error| exit(&error)),
            "security" => security::bench(&options).unwrap_or_else(|error| exit(&error)),
            // With less data, the page cache hides the disk.
            "cluster" => cluster(&Options { rounds: rounds.unwrap_or(3), megabytes: megabytes.unwrap_or(2_000) }),
            "scale" => scale::bench().unwrap_or_else(|error| exit(&error)),
            unknown => exit(&format!(
                "there is no benchmark `{unknown}`; there are start, produce, consume, send, java, share, security, ui, cluster and scale"
            )),
        }
    }
}

fn exit(error: &str) -> ! {
    eprintln!("bench: {error}");
    std::process::exit(2)
}

/// Measures the time from the start of the process to its ready line, and its resident memory at that point.
fn start() {
    for (storage, name) in [(Storage::Memory { ceiling_mib: None }, "in memory"), (Storage::Files, "with files")] {
        let mut times = Vec::new();
        let mut memory = 0;
        for _ in 0..STARTS {
            let begin = Instant::now();
            let broker = Broker::shore(storage).unwrap_or_else(|error| exit(&error));
            times.push(begin.elapsed().as_secs_f64() * 1e3);
            memory = memory.max(broker.resident_bytes().unwrap_or(0));
        }
        println!(
            "| `shore serve` {name}: time until it is ready | {:.1} ms | | | <= 40 ms |",
            report::median(&mut times)
        );
        println!("| `shore serve` {name}: idle memory | {:.1} MB | | | <= 10 MB |", memory as f64 / 1e6);
    }
}

fn produce(options: &Options) {
    let brokers = brokers::for_producing().unwrap_or_else(|error| exit(&error));
    for case in cases() {
        compare_producing(options, &brokers, case, "").print(&[
            (Kind::Memory, Kind::Mock, ">= 0.75x"),
            (Kind::Memory, Kind::Tansu, goal_against_tansu(case.0)),
            (Kind::Files, Kind::Kafka, "> 1x"),
        ]);
    }
}

/// How many times the failover is measured.
const FAILOVERS: usize = 3;

/// Compares clusters of three brokers: producing to three replicas, and the time until a killed broker is replaced.
fn cluster(options: &Options) {
    let start = || brokers::clusters().unwrap_or_else(|error| exit(&error));
    let clusters = start();
    for record in RECORDS {
        let mut case = compare_producing(options, &clusters, (record, BATCHES[1]), " to three replicas");
        if record == RECORDS[1] {
            case.add_reference(Kind::Disk, (0..options.rounds).map(|_| disk::write_rate(options.megabytes)).collect());
        }
        case.print(&[(Kind::Files, Kind::Kafka, ">= 2x"), (Kind::Files, Kind::Disk, "")]);
    }
    let mut case = Case::new("leader failover time after a broker is killed".to_owned(), "ms", &clusters);
    drop(clusters);
    for round in 0..FAILOVERS {
        for (index, mut cluster) in start().into_iter().enumerate() {
            cluster.create_topic("failover");
            client::produce(&cluster.bootstrap, "failover", RECORDS[0], BATCHES[0], 4_000);
            cluster.kill_first();
            let time = client::produce(&cluster.bootstrap, "failover", RECORDS[0], BATCHES[0], 4_000);
            eprintln!("failover: round {round}: {} {} ms", cluster.kind.name(), time.as_millis());
            case.add(index, time.as_secs_f64() * 1e3);
        }
    }
    case.print(&[(Kind::Files, Kind::Kafka, "<= 1x")]);
}

/// Measures the produce throughput for one record size and one batch size.
fn compare_producing(options: &Options, brokers: &[Broker], (record, batch): (usize, usize), suffix: &str) -> Case {
    let count = options.megabytes * 1_000_000 / record;
    let mut case =
        Case::new(format!("producing {record} B records in {} KiB batches{suffix}", batch >> 10), "MB/s", brokers);
    for round in 0..=options.rounds {
        for (index, broker) in rotated(brokers, round) {
            let topic = format!("produce-{batch}-{record}-{round}");
            broker.create_topic(&topic);
            disk::settle();
            let time = client::produce(&broker.bootstrap, &topic, record, batch, count);
            broker.delete_topic(&topic);
            let rate = (count * record) as f64 / time.as_secs_f64() / 1e6;
            eprintln!("produce: {record} B in {batch} B, round {round}: {} {rate:.0} MB/s", broker.kind.name());
            if round > 0 {
                case.add(index, rate);
            }
        }
    }
    case
}

fn consume(options: &Options) {
    let brokers = brokers::for_consuming().unwrap_or_else(|error| exit(&error));
    for (record, batch) in cases() {
        compare_consuming(options, &brokers, (record, batch), "").print(&[
            (Kind::Files, Kind::Kafka, "> 1x"),
            (Kind::Memory, Kind::Kafka, "> 1x"),
            (Kind::Memory, Kind::Tansu, goal_against_tansu(record)),
        ]);
    }
}

/// Measures the consume throughput for one record size and one batch size.
fn compare_consuming(options: &Options, brokers: &[Broker], (record, batch): (usize, usize), suffix: &str) -> Case {
    let count = options.megabytes * 1_000_000 / record;
    let mut case =
        Case::new(format!("consuming {record} B records in {} KiB batches{suffix}", batch >> 10), "MB/s", brokers);
    let topic = format!("consume-{batch}-{record}");
    for broker in brokers {
        broker.create_topic(&topic);
        client::produce(&broker.bootstrap, &topic, record, batch, count);
    }
    for round in 0..=options.rounds {
        for (index, broker) in rotated(brokers, round) {
            let (time, read) = client::consume(&broker.bootstrap, &topic, count);
            let rate = (read * record) as f64 / time.as_secs_f64() / 1e6;
            eprintln!("consume: {record} B in {batch} B, round {round}: {} {rate:.0} MB/s", broker.kind.name());
            if round > 0 {
                case.add(index, rate);
            }
        }
    }
    for broker in brokers {
        broker.delete_topic(&topic);
    }
    case
}

/// Measures how long a client waits for the response to each send.
fn send(options: &Options) {
    let brokers = brokers::for_producing().unwrap_or_else(|error| exit(&error));
    let mut case = Case::new("kafkajs awaits a send of 100 B, median".to_owned(), "us", &brokers);
    for round in 0..=options.rounds {
        for (index, broker) in rotated(&brokers, round) {
            let topic = format!("send-{round}");
            broker.create_topic(&topic);
            let median = client::kafkajs_send(&broker.bootstrap, &topic).unwrap_or_else(|error| exit(&error));
            broker.delete_topic(&topic);
            eprintln!("send: round {round}: {} {median:.0} us", broker.kind.name());
            if round > 0 {
                case.add(index, median);
            }
        }
    }
    case.print(&[
        (Kind::Memory, Kind::Mock, "<= 1.3x"),
        (Kind::Memory, Kind::Tansu, "< 1x"),
        (Kind::Memory, Kind::Kafka, "< 1x"),
        (Kind::Files, Kind::Kafka, "< 1x"),
    ]);
}

/// The goal compared with tansu, which is slower the larger the records are.
fn goal_against_tansu(record: usize) -> &'static str {
    if record == RECORDS[0] { ">= 1.1x" } else { ">= 3x" }
}

/// All combinations of record size and batch size.
fn cases() -> impl Iterator<Item = (usize, usize)> {
    BATCHES.into_iter().flat_map(|batch| RECORDS.map(|record| (record, batch)))
}

/// Returns all brokers, in an order that starts with a different one in each round.
fn rotated(brokers: &[Broker], round: usize) -> impl Iterator<Item = (usize, &Broker)> {
    brokers.iter().enumerate().cycle().skip(round % brokers.len()).take(brokers.len())
}
