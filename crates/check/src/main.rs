//! `cargo xtask sim`: runs seeds from the command line.
//!
//! `seed N` runs one seed and `seeds COUNT [FROM]` many, `cluster` and `clusters` do so with several brokers.
//! `trace N`, `events N` and `cluster-events N` print one run line by line. `hunt COUNT` runs seeds of both kinds until
//! one fails. `hashes` prints the table that the replay tests compare with.

#![expect(clippy::disallowed_macros, reason = "a command prints")]

use std::process::ExitCode;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc;
use std::{panic, thread};

use shore_check::{Counts, Report, Settings, cluster, run, run_cluster};
use shore_sim::Event;
use std::collections::BTreeMap;

const USAGE: &str = "usage: cargo xtask sim seed N | seeds COUNT [FROM] | cluster N | clusters COUNT [FROM] | hunt COUNT | \
                     trace N | events N | cluster-events N | hashes";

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

/// Returns whether all runs passed.
fn run_command(arguments: &[&str]) -> Result<bool, String> {
    let number = |text: &str| text.parse::<u64>().map_err(|_| format!("\"{text}\" is not a whole number\n{USAGE}"));
    match *arguments {
        ["seed", seed] => {
            let seed = number(seed)?;
            Ok(run_seeds(seed, seed + 1, true))
        }
        ["seeds", count] => Ok(run_seeds(0, number(count)?, false)),
        ["seeds", count, from] => {
            let from = number(from)?;
            Ok(run_seeds(from, from + number(count)?, false))
        }
        ["cluster", seed] => {
            let report = run_cluster(number(seed)?);
            for line in &report.log {
                println!("{line}");
            }
            println!("{report}");
            if report.problem.is_some() {
                print_script(&cluster::shortest_script(report.seed));
            }
            Ok(report.problem.is_none())
        }
        ["cluster-events", seed] => {
            let report = cluster::watch_cluster(number(seed)?, |event| println!("{}", event_line(event)));
            println!("{report}");
            Ok(report.problem.is_none())
        }
        ["clusters", count] => Ok(run_clusters(0, number(count)?)),
        ["clusters", count, from] => {
            let from = number(from)?;
            Ok(run_clusters(from, from + number(count)?))
        }
        ["hunt", count] => {
            println!("{}", find_first_failure(number(count)?).unwrap_or_else(|| "nothing found".to_owned()));
            Ok(true)
        }
        ["trace", seed] => Ok(print_run(number(seed)?, |report| report.trace.clone())),
        ["events", seed] => Ok(print_run(number(seed)?, |report| report.events.iter().map(event_line).collect())),
        ["hashes"] => {
            print_hashes();
            Ok(true)
        }
        _ => Err(USAGE.to_owned()),
    }
}

/// Runs the seeds from `from` to `to` and prints the failed runs, or every run. Returns whether all passed.
fn run_seeds(from: u64, to: u64, prints_all: bool) -> bool {
    let mut failed = 0;
    let mut counts = Counts::default();
    let run_one = |seed| run(seed, Settings::of_seed(seed));
    run_in_parallel(from, to, run_one, |seed, report| {
        let Some(report) = report else {
            failed += 1;
            return println!("seed {seed} panicked, see above; replay it with: cargo xtask sim seed {seed}");
        };
        counts.add(&report.counts);
        if prints_all || !report.violations.is_empty() {
            println!("{report}");
        }
        if failed == 0 && !report.violations.is_empty() {
            print_script(&run::shortest_script(seed));
        }
        failed += u64::from(!report.violations.is_empty());
    });
    println!("{} runs: {counts}\n{failed} runs failed", to - from);
    failed == 0
}

/// Runs seeds with several brokers, and prints the failed runs. Returns whether all passed. `cluster N` shrinks one of
/// them, which takes dozens of runs.
fn run_clusters(from: u64, to: u64) -> bool {
    let mut failed = 0;
    let mut counts = Counts::default();
    run_in_parallel(from, to, run_cluster, |_, report| {
        let report = report.expect("a cluster run reports its panics");
        if report.problem.is_some() {
            failed += 1;
            println!("{report}");
        }
        counts.add(&report.counts);
    });
    println!("{} cluster runs: {counts}\n{failed} cluster runs failed", to - from);
    failed == 0
}

fn print_script(script: &[String]) {
    println!("  The failure needs {} of the planned actions:", script.len());
    for line in script {
        println!("    {line}");
    }
}

/// Runs seeds with one broker and with several until one fails. Returns the problem.
fn find_first_failure(count: u64) -> Option<String> {
    const BATCH_SIZE: u64 = 10;
    for from in (0..count).step_by(BATCH_SIZE as usize) {
        let mut found = None;
        let mut record_problem = |name: &str, seed, problem: Option<Option<String>>| {
            let problem = problem.unwrap_or_else(|| Some("panicked".to_owned()));
            if let Some(problem) = problem.filter(|_| found.is_none()) {
                found = Some(format!("{name} {seed}: {problem}"));
            }
        };
        let run_one = |seed| run(seed, Settings::of_seed(seed)).violations.first().map(ToString::to_string);
        run_in_parallel(from, from + BATCH_SIZE, run_one, |seed, problem| record_problem("seed", seed, problem));
        run_in_parallel(
            from,
            from + BATCH_SIZE,
            |seed| run_cluster(seed).problem,
            |seed, problem| {
                record_problem("cluster", seed, problem);
            },
        );
        if found.is_some() {
            return found;
        }
    }
    None
}

/// Runs one seed on each core at a time. Reports are delivered in the order of their seeds, so that the output does not
/// depend on the number of cores. There is no report if the run panicked.
fn run_in_parallel<T: Send>(
    from: u64,
    to: u64,
    run: impl Fn(u64) -> T + Sync + panic::RefUnwindSafe,
    mut handle_report: impl FnMut(u64, Option<T>),
) {
    let next_seed = AtomicU64::new(from);
    let (sender, reports) = mpsc::channel();
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            let next_seed = &next_seed;
            let run = &run;
            let sender = sender.clone();
            scope.spawn(move || {
                loop {
                    let seed = next_seed.fetch_add(1, Ordering::Relaxed);
                    if seed >= to {
                        return;
                    }
                    let report = panic::catch_unwind(|| run(seed)).ok();
                    if sender.send((seed, report)).is_err() {
                        return;
                    }
                }
            });
        }
        drop(sender);
        let mut out_of_order = BTreeMap::new();
        let mut next = from;
        for (seed, report) in reports {
            out_of_order.insert(seed, report);
            while let Some(report) = out_of_order.remove(&next) {
                handle_report(next, report);
                next += 1;
            }
        }
    });
}

/// Prints the contents of `tests/hashes/table.txt`. The seeds have early and late crashes of both kinds.
fn print_hashes() {
    for seed in [3, 40, 151, 160] {
        println!("{seed} {:016x}", run(seed, Settings::of_seed(seed)).hash);
    }
}

/// Runs a seed and prints these lines of its report. Returns whether it passed.
fn print_run(seed: u64, lines: fn(&Report) -> Vec<String>) -> bool {
    let report = run(seed, Settings { keeps_trace: true, ..Settings::of_seed(seed) });
    for line in lines(&report) {
        println!("{line}");
    }
    println!("{report}");
    report.violations.is_empty()
}

fn event_line(event: &Event) -> String {
    let cause = event.cause.map_or(String::new(), |cause| format!(" caused by #{}", cause.0));
    let mut line = format!("{} #{}{cause} {:?}", event.at, event.id.0, event.kind);
    if let Some((end, _)) = line.char_indices().nth(MAX_LINE) {
        line.truncate(end);
    }
    line
}
