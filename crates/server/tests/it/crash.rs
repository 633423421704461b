//! Kills the broker with `kill -9`, under load and while it starts. `cargo xtask kills COUNT` does so COUNT times.

use std::collections::VecDeque;
use std::process::Stdio;

use shore_base::Random;

use crate::broker::{Broker, TempDir, shore};
use crate::client::Client;

/// The number of kills if `SHORE_KILLS` is not set.
const DEFAULT_KILLS: u64 = 10;
const PARTITIONS: i32 = 3;
/// The number of records in flight.
const WINDOW: usize = 20;
/// The size of the largest records. A kill sometimes interrupts their write.
const MAX_RECORD_BYTES: u64 = 60_000;

#[test]
fn acknowledged_records_survive_a_kill() {
    let kills =
        std::env::var("SHORE_KILLS").map_or(DEFAULT_KILLS, |count| count.parse().expect("SHORE_KILLS is a number"));
    let dir = TempDir::new();
    // Retention would delete the records, whose timestamps are in 2023.
    let small_segments = ["--config", "log.index.size.max.bytes=128", "--config", "log.retention.ms=-1"];
    let args = [&["--data", dir.as_str(), "--topic", "orders:3"][..], &small_segments].concat();
    let mut random = Random::stream(1, "kills");
    let mut acked: Acked = vec![Vec::new(); PARTITIONS as usize];
    let mut incomplete = 0;
    for run in 0..kills {
        if random.below(4) == 0 {
            kill_while_starting(&args, random.below(3_000));
        }
        let broker = Broker::start(&args);
        let mut client = broker.connect();
        expect_acknowledged(&mut client, &acked, run);
        let mut in_flight = VecDeque::new();
        for number in 0..50 + random.below(400) {
            let partition = random.below(PARTITIONS as u64) as i32;
            let max_len = if random.below(10) == 0 { MAX_RECORD_BYTES } else { 2_000 };
            let padding = vec![b'x'; random.below(max_len) as usize];
            let value = [format!("{run}/{number}/").as_bytes(), &padding].concat();
            client.send_produce("orders", partition, &value);
            in_flight.push_back((partition, value));
            while in_flight.len() >= WINDOW {
                let (partition, value) = in_flight.pop_front().unwrap();
                acked[partition as usize].push((client.receive_ack().unwrap(), value));
            }
        }
        // Kill the broker while a full window is in flight.
        let log = broker.kill();
        incomplete += log.matches("bytes of an incomplete write").count();
        while let Some(offset) = client.receive_ack() {
            let (partition, value) = in_flight.pop_front().unwrap();
            acked[partition as usize].push((offset, value));
        }
    }
    let last = Broker::start(&args);
    expect_acknowledged(&mut last.connect(), &acked, kills);
    incomplete += last.kill().matches("bytes of an incomplete write").count();
    let records: usize = acked.iter().map(Vec::len).sum();
    println!(
        "{kills} kills under load: all {records} acknowledged records survived; {incomplete} incomplete writes were removed"
    );
}

/// The offsets and values of the acknowledged records of each partition.
type Acked = Vec<Vec<(i64, Vec<u8>)>>;

fn expect_acknowledged(client: &mut Client, acked: &Acked, run: u64) {
    for (partition, acked) in acked.iter().enumerate() {
        let read = client.read_all("orders", partition as i32);
        let offsets: Vec<i64> = read.iter().map(|(offset, _)| *offset).collect();
        assert_eq!(offsets, (0..offsets.len() as i64).collect::<Vec<_>>(), "run {run}: gaps in partition {partition}");
        for record in acked {
            assert_eq!(read.get(record.0 as usize), Some(record), "run {run}: lost in partition {partition}");
        }
    }
}

/// Kills a broker while it starts, after yielding to the scheduler this many times.
fn kill_while_starting(args: &[&str], yields: u64) {
    let mut process = shore(args).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    for _ in 0..yields {
        std::thread::yield_now();
    }
    process.kill().unwrap();
    process.wait().unwrap();
}
