//! `cargo xtask sim`: runs seeds from the command line.

#![expect(clippy::disallowed_macros, reason = "a command prints")]

use std::collections::BTreeMap;
use std::ops::Range;
use std::process::ExitCode;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc;
use std::thread;

use shore_check::{Counts, RunReport, RunSpec};
use shore_sim::Event;

const USAGE: &str = "\
usage: cargo xtask sim COMMAND

  with one node       with several brokers
  seed N              cluster N              replays a run, and shrinks its faults if it fails
  seeds COUNT [FROM]  clusters COUNT [FROM]  runs many seeds, and prints those that fail
  trace N             cluster-trace N        prints the trace of a run
  events N            cluster-events N       prints the events of a run
                      cluster-hunt COUNT     runs seeds until one fails

With `pipeline` in place of `cluster`, the brokers also serve a Kafka Streams application.
With `registry-run`, they serve the schema registry, and with `connect-run` Kafka Connect.
A `failover-run` has two clusters and MirrorMaker.

  hunt COUNT  runs seeds with one node and with several brokers until one fails
  hashes      prints the table that the replay tests compare with";

/// The longest line that `events` prints, in characters.
const MAX_LINE: usize = 400;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    match run_command(&arguments) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::from(2)
        }
    }
}

/// Returns whether all runs passed. `hunt` and `hashes` always return true.
fn run_command(arguments: &[&str]) -> Result<bool, String> {
    let (command, numbers) = arguments.split_first().ok_or(USAGE)?;
    let parse = |text: &&str| text.parse().map_err(|_| format!("\"{text}\" is not a whole number\n{USAGE}"));
    let numbers: Vec<u64> = numbers.iter().map(parse).collect::<Result<_, _>>()?;
    let scenario = match command {
        _ if command.starts_with("cluster") => RunSpec::cluster,
        _ if command.starts_with("pipeline") => RunSpec::pipeline,
        _ if command.starts_with("registry-run") => RunSpec::registry,
        _ if command.starts_with("connect-run") => RunSpec::connect,
        _ if command.starts_with("failover-run") => RunSpec::failover,
        _ => RunSpec::single_node,
    };
    let kinds = ["pipeline", "registry-run", "connect-run", "failover-run"];
    let command = kinds.iter().fold(command.to_string(), |command, kind| command.replace(kind, "cluster"));
    match (command.as_str(), numbers.as_slice()) {
        ("seed" | "cluster", &[seed]) => Ok(replay(scenario(seed))),
        ("seeds" | "clusters", &[count]) => Ok(run_seeds(scenario, 0..count)),
        ("seeds" | "clusters", &[count, from]) => Ok(run_seeds(scenario, from..from + count)),
        ("trace" | "cluster-trace", &[seed]) => {
            let report = scenario(seed).with_trace().run();
            print_report(&report.trace, &report);
            Ok(report.has_passed())
        }
        ("events" | "cluster-events", &[seed]) => {
            let report = scenario(seed).with_trace().run();
            let lines: Vec<String> = report.events.iter().map(event_line).collect();
            print_report(&lines, &report);
            Ok(report.has_passed())
        }
        ("hunt", &[count]) => {
            hunt(&[RunSpec::single_node, RunSpec::cluster], count);
            Ok(true)
        }
        ("cluster-hunt", &[count]) => {
            hunt(&[scenario], count);
            Ok(true)
        }
        ("hashes", []) => {
            print_hashes();
            Ok(true)
        }
        _ => Err(USAGE.to_owned()),
    }
}

/// Returns whether the run passed.
fn replay(spec: RunSpec) -> bool {
    let report = spec.run();
    print_report(&report.log, &report);
    if !report.has_passed() {
        let script = spec.shortest_script();
        println!("  The failure needs {} of the planned actions:", script.len());
        for line in script {
            println!("    {line}");
        }
    }
    report.has_passed()
}

/// Returns whether all runs passed.
fn run_seeds(scenario: fn(u64) -> RunSpec, seeds: Range<u64>) -> bool {
    let mut failed = 0;
    let mut counts = Counts::default();
    run_in_parallel(scenario, seeds.clone(), |report| {
        counts.add(&report.counts);
        if !report.has_passed() {
            failed += 1;
            println!("{report}");
        }
    });
    println!("{} runs: {counts}\n{failed} runs failed", seeds.count());
    failed == 0
}

/// Prints the first failure. Alternates between the kinds of runs, because many bugs show in only one of them.
fn hunt(scenarios: &[fn(u64) -> RunSpec], count: u64) {
    const BATCH_SIZE: u64 = 10;
    for from in (0..count).step_by(BATCH_SIZE as usize) {
        for &scenario in scenarios {
            let mut reports = Vec::new();
            run_in_parallel(scenario, from..from + BATCH_SIZE, |report| reports.push(report));
            if let Some(failure) = reports.into_iter().find(|report| !report.has_passed()) {
                println!("{}: {}", failure.spec, failure.violations[0]);
                return;
            }
        }
    }
    println!("nothing found");
}

/// Runs one seed on each core at a time. Reports are delivered in the order of their seeds, so that the output does not
/// depend on the number of cores.
fn run_in_parallel(scenario: fn(u64) -> RunSpec, seeds: Range<u64>, mut handle_report: impl FnMut(RunReport)) {
    let next_seed = &AtomicU64::new(seeds.start);
    let (sender, reports) = mpsc::channel();
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            let sender = sender.clone();
            scope.spawn(move || {
                loop {
                    let seed = next_seed.fetch_add(1, Ordering::Relaxed);
                    if seed >= seeds.end {
                        return;
                    }
                    let report = scenario(seed).run();
                    if sender.send((seed, report)).is_err() {
                        return;
                    }
                }
            });
        }
        drop(sender);
        let mut out_of_order = BTreeMap::new();
        let mut next = seeds.start;
        for (seed, report) in reports {
            out_of_order.insert(seed, report);
            while let Some(report) = out_of_order.remove(&next) {
                handle_report(report);
                next += 1;
            }
        }
    });
}

/// Prints the contents of `tests/hashes/table.txt`. The seeds have early and late crashes of both kinds.
fn print_hashes() {
    for seed in [3, 40, 151, 160] {
        let hash = RunSpec::single_node(seed).run().trace_hash.expect("runs with one node have a hash");
        println!("{seed} {hash:016x}");
    }
}

fn print_report(lines: &[String], report: &RunReport) {
    for line in lines {
        println!("{line}");
    }
    println!("{report}");
}

fn event_line(event: &Event) -> String {
    let cause = event.cause.map_or(String::new(), |cause| format!(" caused by #{}", cause.0));
    let mut line = format!("{} #{}{cause} {:?}", event.at, event.id.0, event.kind);
    if let Some((end, _)) = line.char_indices().nth(MAX_LINE) {
        line.truncate(end);
    }
    line
}
