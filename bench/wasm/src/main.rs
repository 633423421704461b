//! Prints rows for the table of `cargo xtask bench`: each case as WebAssembly in Node, natively, and their ratio.
//!
//! `bench-wasm [--rounds N] [wire|wasm|growth|heartbeats]...` needs the WebAssembly in `target/bench-wasm/node`. The
//! two sides alternate, and each round of the WebAssembly runs in a new process. `growth` and `heartbeats` are only
//! measured natively.

use std::process::Command;
use std::time::Instant;

use bench_wasm::cluster;
use bench_wasm::growth::{self, Growth};
use bench_wasm::{Measured, round};

/// The allocator of `shore`.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The goals for a node, compared with native speed: for small batches and for large ones.
const GOALS: [&str; 2] = [">= 0.6x", ">= 0.45x"];

/// The goal for exponents.
const FLAT: &str = "about 0";

fn main() {
    let mut arguments: Vec<String> = std::env::args().skip(1).collect();
    let mut rounds = 7;
    if let Some(at) = arguments.iter().position(|argument| argument == "--rounds") {
        let number = arguments.get(at + 1).and_then(|text| text.parse().ok()).filter(|&number| number > 0);
        rounds = number.unwrap_or_else(|| exit("--rounds takes a number above 0"));
        arguments.drain(at..at + 2);
    }
    for bench in &arguments {
        match bench.as_str() {
            "growth" => {
                simulate(rounds);
                measure_growth(rounds);
            }
            "heartbeats" => measure_heartbeats(rounds),
            bench => compare(bench, rounds),
        }
    }
}

/// Prints how much faster than real time simulated clusters run.
fn simulate(rounds: usize) {
    let cases: [(fn() -> cluster::Cost, _, _); _] = [
        (|| cluster::run(3, 0), "idle", ">= 1000x"),
        (|| cluster::run(3, cluster::RATE), "100 records per second", ">= 200x"),
        (|| cluster::run_with_ledger(3, cluster::RATE), "100 records per second and a ledger", ""),
    ];
    for (run, load, goal) in cases {
        let second = median(&mut (0..rounds).map(|_| run().second).collect::<Vec<_>>());
        let speed = 1e3 / second;
        println!(
            "| a simulated second of 3 brokers and 3 controllers, {load} | {second:.2} ms | 1000 ms | {speed:.0}x | {goal} |"
        );
    }
}

/// Prints a row for each cost, from the round with the median exponent.
fn measure_growth(rounds: usize) {
    let start = Instant::now();
    let mut kinds: Vec<Vec<Growth>> = Vec::new();
    for number in 1..=rounds {
        eprintln!("growth: round {number} of {rounds}");
        for (index, growth) in growth::round(&|| start.elapsed().as_secs_f64() * 1e3).into_iter().enumerate() {
            if kinds.len() == index {
                kinds.push(Vec::new());
            }
            kinds[index].push(growth);
        }
    }
    for mut kind in kinds {
        kind.sort_by(|one, other| one.exponent().total_cmp(&other.exponent()));
        let Growth { name, of, .. } = &kind[kind.len() / 2];
        let exponent = kind[kind.len() / 2].exponent();
        let factor = kind[kind.len() / 2].factor();
        let goal = if *name == growth::COPIED { "" } else { FLAT };
        println!("| cost of {name}, from {of}: exponent, last to first | {exponent:.2} | | {factor:.2}x | {goal} |");
    }
}

fn measure_heartbeats(rounds: usize) {
    let start = Instant::now();
    let micros = |members| bench_wasm::heartbeats::cost(members, &|| start.elapsed().as_secs_f64() * 1e3) * 1e3;
    let (mut large, mut small): (Vec<_>, Vec<_>) = (0..rounds).map(|_| (micros(500), micros(5))).unzip();
    let large = median(&mut large);
    let small = median(&mut small);
    println!("| a heartbeat: 500 members to 5 | {large:.2} us | {small:.2} us | {:.2}x | <= 2x |", large / small);
}

fn compare(bench: &str, rounds: usize) {
    let start = Instant::now();
    let mut cases: Vec<(String, Vec<f64>, Vec<f64>)> = Vec::new();
    for number in 1..=rounds {
        eprintln!("{bench}: round {number} of {rounds}");
        let wasm = in_node(bench).unwrap_or_else(|error| exit(&error));
        let native = round(bench, &|| start.elapsed().as_secs_f64() * 1e3);
        for (index, (wasm, native)) in wasm.into_iter().zip(native).enumerate() {
            assert_eq!(wasm.name, native.name, "both sides run the same cases");
            if cases.len() == index {
                cases.push((native.name, Vec::new(), Vec::new()));
            }
            cases[index].1.push(wasm.megabytes_per_second);
            cases[index].2.push(native.megabytes_per_second);
        }
    }
    let goals: &[&str] = if bench == "wasm" { &GOALS } else { &[] };
    let goals = goals.iter().copied().chain(std::iter::repeat(""));
    for ((name, mut wasm, mut native), goal) in cases.into_iter().zip(goals) {
        let wasm = median(&mut wasm);
        let native = median(&mut native);
        let ratio = wasm / native;
        println!("| {name}: wasm in Node to native | {wasm:.0} MB/s | {native:.0} MB/s | {ratio:.2}x | {goal} |");
    }
}

fn in_node(bench: &str) -> Result<Vec<Measured>, String> {
    let script = format!("process.stdout.write(require('./target/bench-wasm/node/bench_wasm.js').round('{bench}'))");
    let node = Command::new("node").args(["-e", &script]).output();
    let output = node.map_err(|error| format!("node: {error}"))?;
    if !output.status.success() {
        return Err(format!("node: {}", String::from_utf8_lossy(&output.stderr)));
    }
    let text = String::from_utf8_lossy(&output.stdout);
    let line = |line: &str| {
        let (name, rate) = line.split_once(';')?;
        Some(Measured { name: name.to_owned(), megabytes_per_second: rate.parse().ok()? })
    };
    text.lines().map(|text| line(text).ok_or(format!("not a measurement: {text}"))).collect()
}

fn median(values: &mut [f64]) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

fn exit(error: &str) -> ! {
    eprintln!("bench: {error}");
    std::process::exit(2)
}
