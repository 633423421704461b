//! `shore compare`: plays a comparison on all cores, and prints its results.

use std::io::{IsTerminal, Read, Write};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::rc::Rc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use clap::Args;
use serde_json::{Value, json};
use shore_experiment::compare::{self, Comparison, Cost, Limits, Measure, Quantity, Results};

use crate::log_line;

const GOALS_MISSED: u8 = 1;
const CANNOT_RUN: u8 = 2;
/// Without `--jobs`, the runs that play at the same time stay within this.
const MEMORY_BYTES: u64 = 8_000_000_000;
const MAX_FILE_BYTES: u64 = 10_000_000;
/// How often the progress is shown in a terminal, and in the log of a CI job.
const TERMINAL_INTERVAL: Duration = Duration::from_millis(250);
const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// Run a comparison that the page has saved, and print its results
#[derive(Args)]
#[command(
    after_help = "The exit code is 0 if the goals are met, 1 if they are missed, and 2 if the comparison cannot run."
)]
pub struct CompareArgs {
    /// The file from "Save as a file" in Compare, or - for the standard input
    file: PathBuf,
    /// Print JSON with all figures of each run, instead of Markdown
    #[arg(long)]
    json: bool,
    /// How many runs play at the same time [default: one for each core, within 8 GB of memory]
    #[arg(long, value_name = "COUNT")]
    jobs: Option<NonZeroUsize>,
}

pub fn run(args: &CompareArgs) -> ExitCode {
    match compare_and_print(args) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => {
            log_line(format_args!("the goals are missed"));
            ExitCode::from(GOALS_MISSED)
        }
        Err(error) => {
            log_line(format_args!("{}: {error}", args.file.display()));
            ExitCode::from(CANNOT_RUN)
        }
    }
}

/// Returns whether the goals are met.
fn compare_and_print(args: &CompareArgs) -> Result<bool, String> {
    let text = read(&args.file)?;
    let comparison = Comparison::parse_file(&text)?;
    let costs = comparison.check(Limits::CommandLine)?;
    if Comparison::is_from_other_version(&text) {
        log_line(format_args!("another version of kafka-shore has saved this file, so the figures can differ"));
    }
    let results = play(&comparison, &text, args.jobs.map_or_else(|| default_jobs(&costs), NonZeroUsize::get))?;
    let output = if args.json {
        format!("{:#}\n", to_json(&comparison, &results))
    } else {
        let title = comparison.title(Comparison::project_in(&text).unwrap_or_default());
        results.report(&comparison, &title, &[]).to_markdown(None)
    };
    match std::io::stdout().write_all(output.as_bytes()) {
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => {
            Err(format!("cannot print the results: {error}"))
        }
        _ => Ok(results.meets_goals(&comparison)),
    }
}

fn read(path: &Path) -> Result<String, String> {
    let source: Box<dyn Read> = match path.to_str() {
        Some("-") => Box::new(std::io::stdin()),
        _ => Box::new(std::fs::File::open(path).map_err(|error| error.to_string())?),
    };
    let mut bytes = Vec::new();
    source.take(MAX_FILE_BYTES).read_to_end(&mut bytes).map_err(|error| error.to_string())?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

fn default_jobs(costs: &[Cost]) -> usize {
    let cores = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    let largest = costs.iter().map(Cost::memory_bytes).max().unwrap_or(1);
    ((MEMORY_BYTES / largest) as usize).clamp(1, cores)
}

fn play(comparison: &Comparison, text: &str, jobs: usize) -> Result<Results, String> {
    let schedule = comparison.schedule();
    let next = AtomicUsize::new(0);
    let played_seconds = AtomicU64::new(0);
    let (sender, receiver) = mpsc::channel();
    let mut progress = Progress::new(comparison);
    std::thread::scope(|scope| {
        for sender in vec![sender; jobs.min(schedule.len())] {
            scope.spawn(|| {
                // Only the sender moves to the thread. The channel closes when the last thread has ended.
                let sender = sender;
                // A comparison shares parts by `Rc`, so each thread needs its own.
                let comparison = Comparison::parse(text).expect("the text was parsed before");
                let mut on_progress = |seconds: u32| {
                    played_seconds.fetch_add(seconds.into(), Ordering::Relaxed);
                };
                while let Some(&run) = schedule.get(next.fetch_add(1, Ordering::Relaxed)) {
                    let result = compare::run(&comparison, run, Limits::CommandLine, &mut on_progress);
                    if result.is_err() {
                        next.store(schedule.len(), Ordering::Relaxed);
                    }
                    let _ = sender.send(result);
                }
            });
        }
        let mut results = Results::default();
        loop {
            match receiver.recv_timeout(TERMINAL_INTERVAL) {
                Ok(run) => results.runs.push(Rc::new(run?)),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return Ok(results),
            }
            progress.show(results.runs.len(), played_seconds.load(Ordering::Relaxed));
        }
    })
}

/// A line on stderr. In a terminal it is replaced, and removed at the end.
struct Progress {
    runs: usize,
    total_seconds: u64,
    started_at: Instant,
    logged_at: Instant,
    is_terminal: bool,
}

impl Progress {
    const CLEAR_LINE: &str = "\r\x1b[K";

    fn new(comparison: &Comparison) -> Self {
        let runs = comparison.schedule().len();
        Self {
            runs,
            total_seconds: runs as u64 * comparison.scenario.measured_seconds(),
            started_at: Instant::now(),
            logged_at: Instant::now(),
            is_terminal: std::io::stderr().is_terminal(),
        }
    }

    fn show(&mut self, finished: usize, played_seconds: u64) {
        let done = played_seconds as f64 / self.total_seconds as f64;
        let mut line = format!("{finished} of {} runs, {:.0} %", self.runs, done * 100.0);
        if done > 0.02 {
            line += &format!(", about {:.0} s left", self.started_at.elapsed().as_secs_f64() * (1.0 - done) / done);
        }
        if self.is_terminal {
            let _ = write!(std::io::stderr(), "{}{line}", Self::CLEAR_LINE);
        } else if self.logged_at.elapsed() >= LOG_INTERVAL {
            self.logged_at = Instant::now();
            log_line(format_args!("{line}"));
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if self.is_terminal {
            let _ = write!(std::io::stderr(), "{}", Self::CLEAR_LINE);
        }
    }
}

fn to_json(comparison: &Comparison, results: &Results) -> Value {
    let verdicts = results.verdicts(comparison);
    let variants = comparison.played_variants().into_iter().enumerate().map(|(index, variant)| {
        let figures =
            Measure::ALL.iter().map(|it| (it.id().to_owned(), figure_to_json(comparison, results, index, *it)));
        json!({
            "name": variant.name,
            "settings": variant.settings,
            "meetsGoals": verdicts.get(index).map(|verdict| verdict.is_met()),
            "figures": figures.collect::<serde_json::Map<_, _>>(),
            "diskBytesByBroker": results.median(index, Measure::FullestDisk).map(|run| &run.disk_bytes),
        })
    });
    let smallest = verdicts.iter().position(|verdict| verdict.is_met()).filter(|_| comparison.search.is_some());
    json!({
        "name": comparison.name,
        "version": compare::VERSION,
        "goals": Vec::from_iter(comparison.goals.iter().map(ToString::to_string)),
        "meetsGoals": results.meets_goals(comparison),
        "smallest": smallest.map(|index| comparison.played_variants().swap_remove(index).settings),
        "conclusion": results.conclusion(comparison),
        "variants": Vec::from_iter(variants),
        "notes": ([results.warnings(comparison), results.notes(comparison)].concat()),
    })
}

fn figure_to_json(comparison: &Comparison, results: &Results, variant: usize, measure: Measure) -> Value {
    let mut runs: Vec<_> = results.runs.iter().filter(|run| run.variant == variant).collect();
    runs.sort_by_key(|run| run.number);
    let value = |run: &compare::RunResult| run.priced_figure(measure, comparison.pricing).value;
    let values: Vec<u64> = runs.iter().map(|run| value(run)).collect();
    let row = results.row(comparison, measure);
    json!({
        "detail": row.detail,
        "label": measure.label(),
        "unit": match (measure, measure.quantity()) {
            (Measure::ZoneRate, _) => "bytes per second",
            (_, Quantity::Count) => "count",
            (_, Quantity::Time) => "microseconds",
            (_, Quantity::Bytes) => "bytes",
            (_, Quantity::Dollars) => "cents",
        },
        "median": row.cells[variant].as_ref().map(|cell| cell.median.figure.value),
        "min": values.iter().min(),
        "max": values.iter().max(),
        "runs": values,
        "isLowerBound": runs.iter().any(|run| run.figure(measure).is_lower_bound),
    })
}
